//! Explains the placement of an application: plans it now, and throws the plan away.

use std::sync::Arc;

use axum::Json;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use jiff::Timestamp;
use qonnect_core::knowledge::Knowledge;
use qonnect_core::placement::{self, ApplicationPlan};
use qonnect_core::rates;
use qonnect_schema::api::Explanation;
use qonnect_schema::documents::placement::Move;
use qonnect_schema::features::Feature;
use qonnect_schema::formats::{Format, v1};
use qonnect_schema::revision::Revision;
use qonnect_schema::{Placement, PlacementSpec};
use serde::Deserialize;

use super::consistency::Consistency;
use super::explanations::{Input, Planned};
use super::negotiation::Caller;
use super::problem::{HttpProblem, Query};
use super::shared::Shared;

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct ExplainQuery {
    consistency: Option<Consistency>,
    /// Plans as if no component of the application were pinned, for people who want to move one.
    #[serde(default)]
    unpinned: bool,
}

pub(super) async fn explain(
    State(shared): State<Arc<Shared>>,
    caller: Caller,
    Path(application): Path<String>,
    Query(ExplainQuery { consistency, unpinned }): Query<ExplainQuery>,
) -> Result<Response, HttpProblem> {
    shared.catch_up(consistency).await?;
    let revision = shared.require_revision()?;
    let knowledge = shared.knowledge();
    let unknown = || {
        HttpProblem::not_found(format!(
            "there is no application `{application}` in revision {}; `qonnect get apps` lists them",
            revision.commit
        ))
    };
    if !revision.applications.contains_key(&application) {
        return Err(unknown());
    }
    let input = Input { commit: revision.commit.clone(), index: knowledge.index };
    let now = Timestamp::now();
    let cell = shared.explanations.cell(input, (application.clone(), unpinned), now);
    let planned = cell.get_or_try_init(|| {
        let (revision, knowledge, name) = (revision.clone(), knowledge.clone(), application.clone());
        tokio::task::spawn_blocking(move || match unpinned {
            true => plan_running(&without_pins(&revision, &name), &knowledge, &name, now),
            false => plan_running(&revision, &knowledge, &name, now),
        })
    });
    let failed = |_| HttpProblem::new(StatusCode::INTERNAL_SERVER_ERROR, "PlanFailed", "planning failed");
    let mut planned = planned.await.map_err(failed)?.plan.clone().ok_or_else(unknown)?;
    if !caller.0.has(Feature::Filters) {
        planned.components.values_mut().for_each(|one| *one = v1::write_filters(std::mem::take(one)));
    }
    let tradeoff = placement::tradeoff(&revision, &application);
    let currency = revision.fleet.currency().map(str::to_owned);
    let placement = answer(&revision, &knowledge, application, planned);
    Ok(match caller.format() {
        Format::V1 => caller.json(placement).into_response(),
        Format::Open => Json(Explanation { placement, currency, tradeoff }).into_response(),
    })
}

/// Plans an application, with each component where it runs.
fn plan_running(revision: &Revision, knowledge: &Knowledge, name: &str, now: Timestamp) -> Planned {
    let runs_on = |component: &str| knowledge.running(name, component).cluster;
    let snapshot = knowledge.snapshot_at(now);
    let plan = placement::explain_running(revision, &snapshot, name, runs_on);
    Planned { plan, ends: rates::next_change(revision, &snapshot) }
}

fn answer(
    revision: &Revision,
    knowledge: &Knowledge,
    application: String,
    planned: ApplicationPlan,
) -> Placement {
    let mut components = planned.components;
    for (name, component) in &mut components {
        let running = knowledge.running(&application, name);
        (component.moving, component.arrived) = (running.moving, running.arrived);
        component.stranded = running.stranded;
        if let Some(Move { from, .. }) = &component.moving
            && let Some(observed) =
                knowledge.details.get(from).and_then(|details| details.observed(&application, name))
        {
            let waits = observed.cron_jobs.iter().map(|job| {
                format!("the old copy stays until the run of the CronJob {job} has ended on {from}")
            });
            component.notes.extend(waits);
        }
        // The leader knows why a move waits. Until it has decided about this input, the new plan knows only that it does.
        component.waiting_move = running.waiting_move.or(component.waiting_move.take());
    }
    let spec = PlacementSpec {
        revision: revision.commit.clone(),
        kb_index: knowledge.index,
        epoch: knowledge.epoch,
        strategy: planned.strategy,
        components,
        ..Default::default()
    };
    Placement::new(application, spec)
}

fn without_pins(revision: &Revision, application: &str) -> Revision {
    let mut revision = revision.clone();
    if let Some(source) = revision.applications.get_mut(application) {
        Arc::make_mut(source).application.spec.pin.clear();
    }
    revision
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use qonnect_schema::documents::placement::{ComponentPlacement, MovePhase};
    use qonnect_schema::documents::snapshot::{ClusterState, ClusterStatus};
    use qonnect_schema::revision::ApplicationSource;
    use qonnect_schema::{Application, Cluster};
    use serde_json::json;

    use super::*;
    use crate::api::views;

    /// Returns a revision with the clusters `cheap` and `dear`, and an application that runs on one of them.
    fn revision() -> Revision {
        let cluster = |(name, price): (&str, f64)| {
            let node = json!({"name": "n", "cpu": 4, "memory": "8Gi", "price": price});
            let spec = serde_json::from_value(json!({"tier": "cloud", "nodes": [node]})).unwrap();
            (name.to_owned(), Cluster::new(name, spec))
        };
        let spec =
            json!({"objectives": {"cost": 1}, "components": [{"name": "web", "manifests": ["web.yaml"]}]});
        let application = Application::new("shop", serde_json::from_value(spec).unwrap());
        let pod = json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "web"}, "spec": {
            "containers": [{"name": "web", "resources": {"requests": {"cpu": "1"}}}]}});
        let pod = qonnect_schema::manifest::Manifest { path: "web.yaml".into(), document: 0, object: pod };
        let manifests = Arc::new(BTreeMap::from([("web".to_owned(), vec![pod])]));
        let source = ApplicationSource { commit: "c".into(), application, manifests };
        Revision {
            commit: "c".into(),
            clusters: [("cheap", 0.004), ("dear", 0.08)].map(cluster).into(),
            applications: [("shop".into(), Arc::new(source))].into(),
            ..Revision::default()
        }
    }

    fn knowledge(placed: Option<serde_json::Value>) -> Knowledge {
        let mut knowledge = Knowledge::default();
        if let Some(placed) = placed {
            let placed: ComponentPlacement = serde_json::from_value(placed).unwrap();
            let spec = PlacementSpec { components: [("web".into(), placed)].into(), ..Default::default() };
            knowledge.placements = Arc::new([("shop".into(), Arc::new(Placement::new("shop", spec)))].into());
        }
        knowledge
    }

    /// Checks that both lists have the component at the same place, and returns its explanation.
    fn agree(revision: &Revision, knowledge: &Knowledge) -> ComponentPlacement {
        let planned = plan_running(revision, knowledge, "shop", knowledge.now).plan.unwrap();
        let mut explained = answer(revision, knowledge, "shop".into(), planned).spec.components;
        let explained = explained.remove("web").unwrap();
        if let Some(listed) = views::placements(knowledge, Some(revision)).pop() {
            assert_eq!(explained.cluster, listed.cluster);
            assert_eq!(explained.moving, listed.moving);
            assert_eq!(explained.stranded, listed.stranded);
            assert_eq!(explained.arrived, listed.arrived);
        }
        explained
    }

    #[test]
    fn a_component_whose_move_is_not_published_is_explained_where_it_runs() {
        let explained = agree(&revision(), &knowledge(Some(json!({"cluster": "dear"}))));
        assert_eq!(explained.cluster.as_deref(), Some("dear"));
        assert_eq!(explained.score.as_ref().unwrap().total, 20_000);
        let terms = &explained.score.unwrap().terms;
        assert_eq!(terms.iter().find(|term| term.name == "cost").unwrap().source, "its document's nodes");
        assert_eq!(explained.others[0].cluster, "cheap");
        assert_eq!(explained.waiting_move.unwrap().to, "cheap");
    }

    #[test]
    fn a_component_that_moves_is_explained_on_the_target_of_its_move() {
        let moving = json!({"from": "cheap", "phase": "placing", "deadline": "2026-01-01T00:00:00Z"});
        let explained = agree(&revision(), &knowledge(Some(json!({"cluster": "dear", "moving": moving}))));
        assert_eq!(explained.cluster.as_deref(), Some("dear"));
        assert_eq!(explained.moving.unwrap().phase, MovePhase::Placing);
    }

    #[test]
    fn a_component_on_a_fenced_cluster_is_explained_there_until_its_failover_is_published() {
        let mut revision = revision();
        revision.clusters.get_mut("cheap").unwrap().spec.fenced = true;
        let mut knowledge = knowledge(Some(json!({"cluster": "cheap", "stranded": true})));
        let lost =
            ClusterState { status: ClusterStatus::Lost, since: Timestamp::UNIX_EPOCH, ..Default::default() };
        knowledge.clusters = Arc::new([("cheap".into(), Arc::new(lost))].into());
        let explained = agree(&revision, &knowledge);
        assert_eq!(explained.cluster.as_deref(), Some("cheap"));
        assert_eq!(explained.waiting_move.unwrap().to, "dear");
    }

    #[test]
    fn a_new_component_has_no_cluster_until_its_placement_is_published() {
        let explained = agree(&revision(), &knowledge(None));
        assert_eq!(explained.cluster, None);
        assert_eq!(explained.waiting_move.unwrap().to, "cheap");
    }
}
