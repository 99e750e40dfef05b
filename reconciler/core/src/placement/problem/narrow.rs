//! Restrictions beside the selector of a component: a pin, a suspended application, or a failure on its cluster.

use std::sync::Arc;

use jiff::{SignedDuration, Timestamp};
use qonnect_schema::documents::application::{Component, LabelOperator, LabelRequirement};
use qonnect_schema::documents::fleet::Moves;
use qonnect_schema::documents::placement::ComponentPlacement;
use qonnect_schema::documents::snapshot::{ClusterState, ClusterStatus};
use qonnect_schema::revision::ApplicationSource;
use qonnect_schema::{ClusterSpec, ComponentRef, SnapshotSpec};

use super::Problem;
use crate::placement::fleet::labels::{CLUSTER, FAILS_ON};
use crate::ties::Ties;

/// Adds the restrictions of each component to its cluster selector. Returns the same `Arc` if there are none.
pub(crate) fn application(
    problem: &Problem,
    name: &str,
    source: &Arc<ApplicationSource>,
    snapshot: &SnapshotSpec,
) -> Arc<ApplicationSource> {
    let of = |component: &Component| requirements(problem, name, source, &component.name, snapshot);
    let narrowed: Vec<_> = source.application.spec.components.iter().map(of).collect();
    if narrowed.iter().all(Vec::is_empty) {
        return source.clone();
    }
    let mut source = ApplicationSource::clone(source);
    for (component, requirements) in source.application.spec.components.iter_mut().zip(narrowed) {
        component.cluster_selector.match_expressions.extend(requirements);
    }
    Arc::new(source)
}

/// Returns the restrictions of one component.
fn requirements(
    problem: &Problem,
    application: &str,
    source: &ApplicationSource,
    component: &str,
    snapshot: &SnapshotSpec,
) -> Vec<LabelRequirement> {
    let spec = &source.application.spec;
    let mut requirements = Vec::new();
    requirements.extend(spec.pin.get(component).map(|pin| requirement(LabelOperator::In, pin)));
    let placed =
        snapshot.placements.get(application).and_then(|placement| placement.spec.components.get(component));
    let Some(ComponentPlacement { cluster: Some(home), moving, tries, .. }) = placed else {
        return requirements;
    };
    if spec.suspend {
        return vec![requirement(LabelOperator::In, home)];
    }
    let state = snapshot.clusters.get(home).filter(|state| state.status == ClusterStatus::Ready);
    let (moves, key) = (&problem.fleet.moves, ComponentRef::new(application, component));
    let cluster = problem.find_cluster(home).map(|home| &problem.clusters[home].document.spec);
    let fails_for_too_long = state.is_some_and(|state| has_failed(state, cluster, &key, moves, snapshot.now));
    let may_try_another = moving.is_none() && *tries < moves.tries;
    if fails_for_too_long && may_try_another && !Ties::Snapshot(snapshot).has_data(source, component) {
        requirements
            .push(LabelRequirement { key: FAILS_ON.into(), ..requirement(LabelOperator::NotIn, home) });
    }
    requirements
}

/// Returns whether a component has been Stalled on a cluster for too long, or has waited there too long for a new node.
pub(crate) fn has_failed(
    state: &ClusterState,
    cluster: Option<&ClusterSpec>,
    component: &ComponentRef,
    moves: &Moves,
    now: Timestamp,
) -> bool {
    state.failing.get(component).is_some_and(|since| patience_ends(*since, moves) <= now)
        || cluster.and_then(|spec| state.node_wait_ends(spec, component)).is_some_and(|end| end <= now)
}

/// Returns the time at which a component that is Stalled since `since` is moved to another cluster.
pub(crate) fn patience_ends(since: Timestamp, moves: &Moves) -> Timestamp {
    let patience = SignedDuration::try_from(moves.deadline.as_duration()).unwrap_or(SignedDuration::MAX);
    since.checked_add(patience).unwrap_or(Timestamp::MAX)
}

fn requirement(operator: LabelOperator, cluster: &str) -> LabelRequirement {
    LabelRequirement { key: CLUSTER.into(), operator, values: vec![cluster.into()] }
}
