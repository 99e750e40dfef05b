//! Tells which changes of the Knowledge Base are a reason to plan again.
//!
//! All structs are taken apart without `..`: a new field does not compile until it is compared or ignored here.

use std::sync::Arc;

use qonnect_schema::api::Details;
use qonnect_schema::documents::measured::Measured;
use qonnect_schema::documents::snapshot::ClusterState;

use super::super::Knowledge;

impl Knowledge {
    /// Returns whether a decision on this state can differ from the last one, which was made on `planned_on`.
    pub(crate) fn calls_for_plan(&self, planned_on: &Self) -> bool {
        let Self {
            brake,
            approved,
            proposal,
            finished,
            revoked,
            feeds,
            clusters,
            details,
            // The leader changes these itself when it publishes, and plans again then if something still moves.
            placements: _,
            releases: _,
            // A new leadership or a new revision is planned anyway.
            epoch: _,
            group: _,
            succeeds: _,
            blocked: _,
            good: _,
            // Moments at which time alone changes a decision have a timer: see `moves::next_deadline`.
            index: _,
            now: _,
            // These are for readers, or only for the state machine.
            level: _,
            latest: _,
            set_backs: _,
            invitations: _,
            waiting: _,
            delete_claims: _,
            stalled: _,
            settled: _,
            consents: _,
            revisions: _,
            intents: _,
            events: _,
            told: _,
            renewed: _,
            keys: _,
            hashes: _,
            history: _,
        } = self;
        if *brake != planned_on.brake
            || *approved != planned_on.approved
            || *proposal != planned_on.proposal
            || *finished != planned_on.finished
            || *revoked != planned_on.revoked
            || (!Arc::ptr_eq(feeds, &planned_on.feeds) && feeds.plans_differ(&planned_on.feeds))
        {
            return true;
        }
        // An operator may fail over once the components that need it have done so.
        let mut observed = details.values().flat_map(|details| details.observed.iter().flatten());
        if !Arc::ptr_eq(&self.placements, &planned_on.placements)
            && observed.any(|(_, one)| !one.operates.is_empty())
        {
            return true;
        }
        let before = &planned_on.clusters;
        if Arc::ptr_eq(before, clusters) {
            return false;
        }
        let is_moving = self.is_moving();
        // A move compares the replicas and addresses of both copies.
        if is_moving && *details != planned_on.details {
            return true;
        }
        let differ = |name: &String| inputs(self, name) != inputs(planned_on, name);
        if !Arc::ptr_eq(details, &planned_on.details) && clusters.keys().any(differ) {
            return true;
        }
        before.len() != clusters.len()
            || before.iter().zip(&**clusters).any(|((old_name, old), (name, new))| {
                old_name != name
                    || !Arc::ptr_eq(old, new)
                        && (differs(old, new, is_moving) || self.needs_release(name, new))
            })
    }

    /// Returns whether a component is on its way to another cluster, or to another node port.
    pub(crate) fn is_moving(&self) -> bool {
        self.placements.values().any(|placement| {
            let mut components = placement.spec.components.values();
            components.any(|component| component.moving.is_some()) || placement.changes_node_ports()
        })
    }

    /// Returns whether an agent has accepted a later release than the leads know. The cluster then needs a new release
    /// with a higher generation.
    fn needs_release(&self, cluster: &str, state: &ClusterState) -> bool {
        let known =
            self.releases.get(cluster).map_or((0, ""), |release| (release.generation, &*release.digest));
        state.mark.outruns(known.0, known.1)
    }
}

/// Returns the details of a cluster that planning or rendering reads while nothing moves.
fn inputs<'a>(knowledge: &'a Knowledge, cluster: &str) -> Option<impl PartialEq + use<'a>> {
    let Details {
        features,
        node_addresses,
        internal_addresses,
        refused_node_ports,
        nodes,
        observed,
        offers,
        unstarted,
        prices,
        // These count only for moves.
        components: _,
        // These are for readers.
        kept_claims: _,
        cluster_id: _,
        measuring: _,
    } = &**knowledge.details.get(cluster)?;
    Some((
        features,
        node_addresses,
        internal_addresses,
        refused_node_ports,
        nodes,
        observed,
        offers,
        unstarted,
        prices,
    ))
}

fn differs(old: &ClusterState, new: &ClusterState, is_moving: bool) -> bool {
    let ClusterState {
        status,
        since,
        back,
        expired,
        nodes,
        measured: Measured { round_trips, usage: _ },
        failing,
        // These count only for moves.
        components,
        release,
        mark,
        // These describe the agent and its reports.
        reported: _,
        asked: _,
        incarnation: _,
        seq: _,
        agent_version: _,
        kubernetes_version: _,
        // Always empty here: the Knowledge Base keeps the details apart.
        details: _,
    } = new;
    old.status != *status
        || old.since != *since
        || old.back != *back
        || old.expired != *expired
        || old.nodes != *nodes
        || old.measured.round_trips != *round_trips
        || old.failing != *failing
        || is_moving && (old.components != *components || old.release != *release || old.mark != *mark)
}

#[cfg(test)]
mod tests;
