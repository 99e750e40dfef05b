//! Waits until the fleet has reached a certain state.

use std::collections::BTreeMap;

use anyhow::{Context as _, ensure};
use qonnect_schema::api::{ClusterView, List, PlacementView, RateKind, RateView, RevisionRecord, Verdict};
use qonnect_schema::documents::placement::Score;
use qonnect_schema::documents::snapshot::Health;

use super::environment::Environment;
use super::repository::Push;
use super::timeline::Measured;

/// The cluster of a component, compared with the next best one.
pub(super) struct Choice {
    pub(super) cluster: String,
    pub(super) next: String,
    /// What the component would cost or emit on `next`, divided by what it does now.
    pub(super) ratio: f64,
}

/// Waits until a push is accepted, published and applied on all clusters.
pub(super) async fn deployed(demo: &mut Environment, push: &Push) -> anyhow::Result<Vec<Measured>> {
    let record = verdict(demo, push, "the commit on the deploy branch", |record| {
        record.published.is_some() || record.verdict != Verdict::Accepted
    })
    .await?;
    ensure!(record.verdict == Verdict::Accepted, "verdict {:?}: {}", record.verdict, record.message);
    let committed = Measured::new("push → committed", push.started.elapsed());
    applied(demo).await?;
    Ok(vec![committed, Measured::new("push → applied everywhere", push.started.elapsed())])
}

/// Waits until the leads have a verdict on a push for which `condition` is true.
pub(super) async fn verdict(
    demo: &mut Environment,
    push: &Push,
    description: &str,
    condition: impl Fn(&RevisionRecord) -> bool,
) -> anyhow::Result<RevisionRecord> {
    let matches = |record: &&RevisionRecord| record.commit == push.commit && condition(record);
    let list: List<RevisionRecord> =
        demo.until(description, |list| list.items.iter().find(matches).is_some()).await?;
    Ok(list.items.into_iter().find(|record| matches(&record)).expect("the list was just searched"))
}

/// Waits until every cluster has applied its newest release.
pub(super) async fn applied(demo: &mut Environment) -> anyhow::Result<()> {
    let is_current = |view: &ClusterView| match (&view.wanted, &view.applied) {
        (Some(wanted), Some(applied)) => {
            wanted.generation == applied.generation && wanted.digest == applied.digest
        }
        (None, _) => true,
        (Some(_), None) => false,
    };
    demo.until("all clusters to apply it", |list: &List<ClusterView>| list.items.iter().all(is_current))
        .await?;
    Ok(())
}

/// Waits until no component moves and all of them are Ready.
pub(super) async fn settled(demo: &mut Environment) -> anyhow::Result<List<PlacementView>> {
    let all = |list: &List<PlacementView>| !list.items.is_empty() && list.items.iter().all(is_settled);
    demo.until("all components to be Ready", all).await
}

/// Waits until a component is Ready on another cluster and its move is complete. Returns the new cluster.
pub(super) async fn moved_from(
    demo: &mut Environment,
    component: &str,
    from: &str,
) -> anyhow::Result<String> {
    let has_moved = |item: &PlacementView| {
        item.component == component
            && is_settled(item)
            && item.cluster.as_deref().is_some_and(|cluster| cluster != from)
    };
    let condition = |list: &List<PlacementView>| list.items.iter().any(has_moved);
    let list = demo.until(&format!("{component} to leave {from}"), condition).await?;
    let item = list.items.into_iter().find(has_moved).context("the list was just searched")?;
    item.cluster.context("the component has a cluster")
}

/// Waits until nothing moves, and compares the cluster of a component with the next best one for an objective.
pub(super) async fn runner_up(
    demo: &mut Environment,
    component: &str,
    objective: &str,
) -> anyhow::Result<Choice> {
    let raw = |score: &Score| score.terms.iter().find(|term| term.name == objective).map(|term| term.raw);
    let compare = |item: &PlacementView| {
        let others = item.others.iter().filter(|other| other.refused.is_none());
        let others = others.filter_map(|other| Some((&other.cluster, raw(other.score.as_ref()?)?)));
        let (next, there) = others.min_by(|a, b| a.1.total_cmp(&b.1))?;
        let here = raw(item.score.as_ref()?).filter(|here| *here > 0.0)?;
        Some(Choice { cluster: item.cluster.clone()?, next: next.clone(), ratio: there / here })
    };
    let list = settled(demo).await?;
    let choice = list.items.iter().find(|item| item.component == component).and_then(compare);
    choice.with_context(|| format!("the plan does not have the {objective} of {component} on two clusters"))
}

/// Waits until the leads know a rate of a cluster.
pub(super) async fn rate(demo: &mut Environment, cluster: &str, kind: RateKind) -> anyhow::Result<RateView> {
    let matches = |view: &RateView| view.cluster == cluster && view.rate == kind;
    let condition = |list: &List<RateView>| list.items.iter().any(matches);
    let list = demo.until(&format!("the {kind} of {cluster}"), condition).await?;
    list.items.into_iter().find(matches).context("the list was just searched")
}

/// Returns whether a component is Ready and does not move.
fn is_settled(item: &PlacementView) -> bool {
    item.moving.is_none() && item.status.as_ref().is_some_and(|status| status.health == Health::Ready)
}

/// Returns the cluster of each component.
pub(super) fn clusters_of(list: &List<PlacementView>) -> BTreeMap<String, Option<String>> {
    list.items.iter().map(|item| (item.component.clone(), item.cluster.clone())).collect()
}
