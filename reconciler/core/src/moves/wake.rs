//! Finds the next moment at which time alone can change a decision.
//!
//! The leader plans again when a document or a report changes. Everything else that planning or moves compare with the
//! present time must be listed here, or it is noticed only at the next change. So each struct with a moment is taken apart
//! without `..`: a new field does not compile until it is listed or ignored.

use jiff::Timestamp;
use qonnect_schema::documents::application::Component;
use qonnect_schema::documents::fleet::Moves;
use qonnect_schema::documents::placement::{Arrival, ComponentPlacement, GaveUp, Move, MovePhase};
use qonnect_schema::documents::snapshot::ClusterState;
use qonnect_schema::revision::{ApplicationSource, Revision};
use qonnect_schema::{FleetSpec, SnapshotSpec, layout};

use super::fate::Fate;
use super::time::{after, hour_after};
use super::{cron, served};
use crate::placement::{next_maintenance_change, patience_ends};
use crate::rates;

/// Returns the next moment after the one of the snapshot at which the same documents and reports can lead to another
/// decision.
pub fn next_deadline(snapshot: &SnapshotSpec, revision: &Revision) -> Option<Timestamp> {
    let SnapshotSpec { now, clusters, placements, index: _, finished: _, brake: _, revoked: _, feeds: _ } =
        snapshot;
    let Revision {
        fleet,
        applications,
        signals: _,
        commit: _,
        time: _,
        clusters: documents,
        tenants: _,
        held: _,
    } = revision;

    let of_components = placements.iter().flat_map(|(name, placement)| {
        let source = applications.get(name).map(|source| &**source);
        let components = placement.spec.components.iter();
        components.flat_map(move |(part, placed)| of_component(snapshot, revision, source, part, placed))
    });
    let of_clusters = clusters.values().flat_map(|state| of_cluster(state, &fleet.moves));
    let growing = clusters.iter().filter_map(|(name, state)| Some((state, &documents.get(name)?.spec)));
    let of_growth = growing.flat_map(|(state, spec)| state.awaiting_nodes(spec)).map(|(_, end)| end);
    let of_signals = rates::next_change(revision, snapshot);
    let of_fleet = next_maintenance_change(*now, fleet);
    let all = of_components.chain(of_clusters).chain(of_growth).chain(of_signals).chain(of_fleet);
    all.filter(|at| at > now).min()
}

fn of_component<'a>(
    snapshot: &SnapshotSpec,
    revision: &Revision,
    source: Option<&ApplicationSource>,
    part: &str,
    placed: &'a ComponentPlacement,
) -> impl Iterator<Item = Timestamp> + use<'a> {
    let ComponentPlacement {
        cluster,
        moving,
        gave_up,
        arrived,
        improved,
        tries: _,
        stranded: _,
        score: _,
        others: _,
        binding: _,
        data: _,
        notes: _,
        waiting_move: _,
    } = placed;
    let moves = &revision.fleet.moves;
    let mut components = source.into_iter().flat_map(|source| &source.application.spec.components);
    let component = components.find(|component| component.name == layout::whole(part));
    let phase_ends = moving.as_ref().map(|Move { deadline, from: _, phase: _ }| *deadline);
    let old_goes =
        moving.as_ref().and_then(|moving| old_copy_goes(&revision.fleet, source?, component?, moving));
    let tried_again = gave_up.as_ref().map(|GaveUp { until, cluster: _, manifests: _ }| *until);
    let has_settled = arrived.map(|Arrival { at, cause: _ }| after(at, moves.residence));
    let fails_over = cluster.as_ref().and_then(|cluster| {
        let wait = source?.application.spec.failover_after?;
        let since = snapshot.clusters.get(cluster)?.since;
        Fate::of((revision, snapshot), cluster, source?, component?).is_lost().then(|| after(since, wait))
    });
    let hands_over = source.and_then(|source| cron::quiet_again(source, part, snapshot.now));
    let moments = [hands_over, phase_ends, old_goes, tried_again, has_settled, fails_over];
    moments.into_iter().flatten().chain(improved.iter().map(|at| hour_after(*at)))
}

fn of_cluster(state: &ClusterState, moves: &Moves) -> impl Iterator<Item = Timestamp> {
    let ClusterState {
        back,
        failing,
        // Counts for `failoverAfter` of the applications there.
        since: _,
        status: _,
        reported: _,
        asked: _,
        expired: _,
        incarnation: _,
        seq: _,
        agent_version: _,
        kubernetes_version: _,
        nodes: _,
        measured: _,
        release: _,
        mark: _,
        components: _,
        // Counts for the growth of the cluster.
        details: _,
    } = state;
    let gives_up = failing.values().map(|since| patience_ends(*since, moves));
    gives_up.chain(back.map(|back| after(back, moves.failback_after)))
}

/// Returns when the old copy of a component has been kept for long enough for clients outside the fleet.
fn old_copy_goes(
    fleet: &FleetSpec,
    source: &ApplicationSource,
    component: &Component,
    under_way: &Move,
) -> Option<Timestamp> {
    let keeps_old = served::keeps_old(fleet, source, component);
    (under_way.phase == MovePhase::Repointing).then(|| served::kept_until(under_way, keeps_old, &fleet.moves))
}
