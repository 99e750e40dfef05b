//! One pass: saves in the inventory what it will create, applies objects stage by stage, then deletes.

use std::future::ready;
use std::sync::Arc;

use futures::{StreamExt, stream};
use qonnect_agent_core::retained::RETAINED;
use qonnect_agent_core::state::{Apply, Deleted, Deletion};
use tracing::{info, warn};

use crate::cluster::{Cluster, ObjectFailure, Outcome};
use crate::shared::{Shared, Unsaved};

/// How many calls run at once: eight keep an API server busy, and more would only queue there.
pub(crate) const PARALLEL: usize = 8;
/// How often a pass looks for deletions. Deleted objects free their namespaces, which takes a second round; the third is
/// a limit in case of a bug.
const DELETE_ROUNDS: usize = 3;

/// Applies and deletes what is due. A caller may drop the future at any await: the state knows what was done, and the
/// next pass continues from there.
///
/// `in_place` is awaited as soon as the cluster holds the release, before the inventory is saved.
pub(crate) async fn pass(
    shared: Shared,
    cluster: Arc<Cluster>,
    in_place: impl Future<Output = ()>,
) -> Result<(), ObjectFailure> {
    let stages = {
        let mut state = shared.state();
        let stages = state.to_apply(shared.now());
        state.register(&stages);
        stages
    };
    let applied: usize = stages.iter().map(Vec::len).sum();
    if applied > 0 {
        // Before any object is created, so that a crash leaves no object that the inventory lacks.
        save_inventory(&shared, &cluster).await?;
    }
    for mut stage in stages {
        {
            let state = shared.state();
            stage.retain(|apply| state.awaited_configuration(&apply.desired).is_none());
        }
        let apply = |apply| apply_object(&shared, &cluster, apply);
        stream::iter(stage).for_each_concurrent(PARALLEL, apply).await;
    }
    let deleted = delete(&shared, &cluster).await;
    in_place.await;
    if applied + deleted > 0 {
        let release = shared.state().release().map_or(0, |release| release.spec.generation);
        info!(generation = release, applied, deleted, "synced");
    }
    save_inventory(&shared, &cluster).await?;
    let (is_complete, mark) = {
        let state = shared.state();
        (state.is_complete(), state.mark())
    };
    if is_complete && applied + deleted > 0 {
        cluster.save_mark(&mark).await?;
    }
    Ok(())
}

async fn apply_object(shared: &Shared, cluster: &Cluster, apply: Apply) {
    shared.state().applying(&apply);
    let outcome = cluster.apply(&apply).await;
    let (mut state, now) = (shared.state(), shared.now());
    let counter = if outcome.is_ok() { &shared.metrics.applied } else { &shared.metrics.failed };
    counter.inc();
    match outcome {
        Ok(Outcome::Applied(object, left)) => {
            state.fields_left_to_controllers(&apply.desired, &left);
            state.applied(&apply, &object, now);
        }
        Ok(Outcome::Recreated(object)) => {
            state.recreated(&apply.desired);
            state.applied(&apply, &object, now);
        }
        Ok(Outcome::ForeignNamespace { is_allowed }) => {
            state.namespace_existed(&apply.desired, is_allowed, now);
        }
        Err(failure) => {
            let (object, reason, why) = (&apply.desired.id, &failure.reason, &failure.message);
            warn!(%object, reason, why, "object not applied, will retry");
            state.failed(&apply.desired.id, failure, now);
        }
    }
}

/// Deletes what is due, and returns the number of objects that are done with.
async fn delete(shared: &Shared, cluster: &Cluster) -> usize {
    let mut count = 0;
    for _ in 0..DELETE_ROUNDS {
        let deletions: Vec<Deletion> = shared.state().to_delete(shared.now());
        if deletions.is_empty() {
            break;
        }
        count += stream::iter(deletions)
            .map(|deletion| delete_object(shared, cluster, deletion))
            .buffer_unordered(PARALLEL)
            .fold(0, |count, is_done| ready(count + usize::from(is_done)))
            .await;
    }
    count
}

/// Deletes an object. Returns whether it is gone, or stays for good.
async fn delete_object(shared: &Shared, cluster: &Cluster, deletion: Deletion) -> bool {
    let outcome = match keep_claims(shared, cluster, &deletion).await {
        Ok(()) => cluster.delete(&deletion).await,
        Err(failure) => Deleted::Failed(failure),
    };
    let is_done = matches!(outcome, Deleted::Done | Deleted::Kept(_) | Deleted::Retained(_));
    if matches!(outcome, Deleted::Done) {
        shared.metrics.deleted.inc();
    }
    shared.state().deleted(&deletion, outcome, shared.now());
    is_done
}

/// Makes sure that the PersistentVolumeClaims of a StatefulSet outlive it.
async fn keep_claims(shared: &Shared, cluster: &Cluster, deletion: &Deletion) -> Result<(), ObjectFailure> {
    if deletion.id.kind == "StatefulSet" {
        for claim in cluster.keep_claims_of(deletion).await? {
            shared.state().data_stays(&deletion.owner, &claim);
        }
    }
    Ok(())
}

/// Saves the parts of the inventory that have changed.
async fn save_inventory(shared: &Shared, cluster: &Cluster) -> Result<(), ObjectFailure> {
    // An object must be recorded as retained before the inventory gives it up.
    let (retained, others) = shared.unsaved().into_iter().partition(|map| map.name == RETAINED);
    save(shared, cluster, retained).await?;
    save(shared, cluster, others).await
}

async fn save(shared: &Shared, cluster: &Cluster, maps: Vec<Unsaved>) -> Result<(), ObjectFailure> {
    let mut saves = stream::iter(maps)
        .map(|Unsaved { name, data, hash }| async move {
            let saved = cluster.save(&name, data).await;
            saved.map(|()| (name, hash))
        })
        .buffer_unordered(PARALLEL);
    while let Some(saved) = saves.next().await {
        let (name, hash) = saved.map_err(|failure| ObjectFailure {
            message: format!("the inventory cannot be written: {}", failure.message),
            ..failure
        })?;
        shared.mark_saved(name, hash);
    }
    Ok(())
}
