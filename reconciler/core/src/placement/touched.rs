//! Compares two inputs of planning, so that a [`Planner`](super::Planner) plans again only what is different.
//!
//! Each function takes apart the structs that it compares, and names every field. A field that is added to one of them does not compile here
//! until it is decided whether planning reads it. `tests/` compares a planner that is kept with a new one after changes of every kind.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use jiff::Timestamp;
use qonnect_schema::api::{Details, NodeDetails};
use qonnect_schema::documents::cluster::LatencyTable;
use qonnect_schema::documents::details::{MeasuredPrices, Observed, Unstarted};
use qonnect_schema::documents::measured::Measured;
use qonnect_schema::documents::offers::Offers;
use qonnect_schema::documents::placement::{Arrival, Cause, ComponentPlacement, GaveUp, Move, PlacementSpec};
use qonnect_schema::documents::snapshot::{ClusterState, ClusterStatus, ComponentStatus, Health, Node};
use qonnect_schema::revision::{ApplicationSource, Revision};
use qonnect_schema::units::Latency;
use qonnect_schema::{Cluster, ClusterSpec, ComponentRef, FleetSpec, Placement, SnapshotSpec};

use crate::connectivity::access::is_closed;
use crate::placement::fleet::maintenance::CurrentMaintenance;
use crate::placement::problem::narrow::{has_failed, patience_ends};
use crate::rates::{ClusterRates, CurrentSignals};
use crate::ties::Ties;

/// The applications and clusters that are different since the last plan.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Touched {
    /// Applications that are new, gone or changed, or whose components run elsewhere than planned.
    pub applications: BTreeSet<String>,
    /// Clusters whose document, nodes, prices or status changed. None of them is new or gone, and no round trip changed.
    pub clusters: BTreeSet<String>,
}

/// Everything that planning reads at one moment.
struct Input<'a> {
    fleet: &'a FleetSpec,
    clusters: &'a BTreeMap<String, Cluster>,
    applications: &'a BTreeMap<String, Arc<ApplicationSource>>,
    signals: CurrentSignals<'a>,
    snapshot: &'a SnapshotSpec,
    maintenance: CurrentMaintenance<'a>,
    now: Timestamp,
    states: &'a BTreeMap<String, ClusterState>,
    placements: &'a BTreeMap<String, Placement>,
    finished: &'a BTreeMap<String, BTreeMap<String, String>>,
}

impl Touched {
    /// Compares the input of the last plan with the current one. Returns `None` if everything has to be planned from scratch, because the set
    /// of clusters, a round trip, a forecast in Git or `fleet.yaml` is different.
    pub fn between(before: (&Revision, &SnapshotSpec), now: (&Revision, &SnapshotSpec)) -> Option<Self> {
        let [old, new] = [before, now].map(|(revision, snapshot)| Input::new(revision, snapshot));
        let has_other_forecasts = new.fleet.moves.payback.is_some() && before.0.signals != now.0.signals;
        if old.fleet != new.fleet || has_other_forecasts || !old.has_same_round_trips(&new) {
            return None;
        }
        let clusters =
            new.clusters.iter().filter(|(name, cluster)| old.differs_in_cluster(&new, name, cluster));
        let gone = old.applications.keys().filter(|name| !new.applications.contains_key(*name));
        let changed = new.applications.keys().filter(|name| old.differs_in_application(&new, name));
        let mut touched = Self {
            clusters: clusters.map(|(name, _)| name.clone()).collect(),
            applications: gone.chain(changed).cloned().collect(),
        };
        touched.applications.extend(old.differences_in_failures(&new));
        touched.applications.extend(old.differences_in_starts(&new));
        touched.applications.extend(differences_in_observations(before.1, now.1));
        Some(touched)
    }

    pub fn is_empty(&self) -> bool {
        self.applications.is_empty() && self.clusters.is_empty()
    }
}

impl<'a> Input<'a> {
    fn new(revision: &'a Revision, snapshot: &'a SnapshotSpec) -> Self {
        let Revision { fleet, clusters, signals, applications, commit: _, time: _, tenants: _, held: _ } =
            revision;
        // The brake holds moves back, not plans. Feeds are compared with the rates of each cluster.
        let SnapshotSpec {
            now,
            clusters: states,
            placements,
            finished,
            index: _,
            brake: _,
            revoked: _,
            feeds: _,
        } = snapshot;
        Self {
            fleet,
            clusters,
            applications,
            signals: CurrentSignals::at(*now, signals),
            snapshot,
            maintenance: CurrentMaintenance::at(*now, fleet),
            now: *now,
            states,
            placements,
            finished,
        }
    }

    /// Returns whether both inputs have the same clusters with the same round trips, which are computed for all clusters together.
    fn has_same_round_trips(&self, new: &Self) -> bool {
        self.clusters.len() == new.clusters.len()
            && self.signals.round_trips == new.signals.round_trips
            && measured(self.states).eq(measured(new.states))
            && self.clusters.iter().map(location).eq(new.clusters.iter().map(location))
    }

    /// Returns whether planning reads anything else about a cluster than before, apart from its round trips.
    fn differs_in_cluster(&self, new: &Self, name: &str, cluster: &Cluster) -> bool {
        let [old_rates, rates] = [self, new]
            .map(|input| ClusterRates::new(input.fleet, &input.signals, input.snapshot, cluster).version());
        let closed =
            |input: &Self| is_closed(input.fleet.connectivity, input.clusters, input.states, cluster);
        self.clusters[name] != *cluster
            || closed(self) != closed(new)
            || !are_alike(self.states.get(name), new.states.get(name), have_same_condition)
            || self.maintenance.until(cluster) != new.maintenance.until(cluster)
            || old_rates != rates
    }

    /// Returns whether an application is new or changed, or whether its components run elsewhere than before.
    fn differs_in_application(&self, new: &Self, name: &str) -> bool {
        let source = &new.applications[name];
        let known = self.applications.get(name);
        let is_known =
            known.is_some_and(|known| Arc::ptr_eq(known, source) || known.has_same_content(source));
        let [old_placement, placement] = [self, new].map(|input| input.placements.get(name));
        let may_try_again = |placement: &Placement| {
            let mut gave_up = placement.spec.components.values().filter_map(|placed| placed.gave_up.as_ref());
            gave_up.any(|gave_up| self.is_passed(new, gave_up.until))
        };
        !is_known
            || !are_alike(old_placement, placement, |old, new| placed(&old.spec).eq(placed(&new.spec)))
            || placement.is_some_and(may_try_again)
            || self.finished.get(name) != new.finished.get(name)
    }

    /// Returns the applications of components that began or ceased to fail, or that have failed for long enough to try another cluster.
    fn differences_in_failures(&self, new: &Self) -> BTreeSet<String> {
        let mut applications = BTreeSet::new();
        let none = ClusterState::default();
        for name in self.states.keys().chain(new.states.keys()) {
            let [old, state] = [self, new].map(|input| input.states.get(name).unwrap_or(&none));
            for key in old.failing.keys().chain(state.failing.keys()) {
                let since = state.failing.get(key);
                let over =
                    since.is_some_and(|since| self.is_passed(new, patience_ends(*since, &new.fleet.moves)));
                if over || old.status != state.status || old.failing.get(key) != since {
                    applications.insert(key.application().to_owned());
                }
            }
        }
        applications
    }

    /// Returns the applications of components that have started or ceased to, or whose wait for a node is over.
    fn differences_in_starts(&self, new: &Self) -> Vec<String> {
        let [before, after] = [self, new].map(|input| {
            let mut all = BTreeSet::new();
            for (name, state) in input.states {
                for (component, Unstarted { unbound, stuck, unschedulable: _, since: _ }) in state.unstarted()
                {
                    let spec = input.clusters.get(name).map(|cluster| &cluster.spec);
                    let has_failed = has_failed(state, spec, component, &input.fleet.moves, input.now);
                    all.insert((component, name, unbound, *stuck, has_failed));
                }
            }
            all
        });
        before
            .symmetric_difference(&after)
            .map(|(component, ..)| component.application().to_owned())
            .collect()
    }

    /// Returns whether a moment lies between the two inputs.
    fn is_passed(&self, new: &Self, moment: Timestamp) -> bool {
        self.now < moment && moment <= new.now
    }
}

/// Returns the applications of components that are tied to their cluster by other observations than before.
fn differences_in_observations(old: &SnapshotSpec, new: &SnapshotSpec) -> Vec<String> {
    let replaced = new.clusters.iter().filter(|(name, state)| {
        old.clusters.get(*name).is_some_and(ClusterState::has_older_agent) != state.has_older_agent()
    });
    let of_replaced_agents =
        replaced.flat_map(|(_, state)| &state.components).map(|status| status.application.clone());
    let [old, new] = [old, new].map(|snapshot| {
        let mut ties = BTreeSet::new();
        for (cluster, state) in &snapshot.clusters {
            for (component, observed) in state.details.observed.iter().flatten() {
                let Observed {
                    data,
                    runs_job,
                    operates: _,
                    without_status: _,
                    cron_jobs: _,
                    outlives_lease: _,
                } = observed;
                let users: Vec<_> = Ties::Snapshot(snapshot).users(cluster, observed).collect();
                ties.insert((component, cluster, data, runs_job, users));
            }
        }
        ties
    });
    old.symmetric_difference(&new)
        .map(|(component, ..)| component.application().into())
        .chain(of_replaced_agents)
        .collect()
}

/// Returns what concerns all clusters in the document of one: its round trips, and whether the rules of pods name extended resources.
fn location<'a>(
    (name, cluster): (&'a String, &'a Cluster),
) -> (&'a String, &'a Option<String>, &'a LatencyTable, bool) {
    let ClusterSpec {
        region,
        latency,
        extended_resource_toleration,
        growth: _,
        tier: _,
        taints: _,
        ingress: _,
        node_addresses: _,
        outbound_only: _,
        relay: _,
        processor: _,
        country: _,
        grid_zone: _,
        power: _,
        pue: _,
        electricity: _,
        discount: _,
        defaults: _,
        egress: _,
        nodes: _,
        cordon: _,
        drain: _,
        fenced: _,
        node_ports: _,
        limits: _,
    } = &cluster.spec;
    (name, region, latency, *extended_resource_toleration)
}

/// Returns the round trips that agents have measured, by cluster.
fn measured(
    states: &BTreeMap<String, ClusterState>,
) -> impl Iterator<Item = (&String, &BTreeMap<String, Latency>)> {
    let trips = states.iter().map(|(name, state)| {
        // Usage enters no plan: equal plans would not stay equal, and components would follow their own load.
        let Measured { round_trips, usage: _ } = &state.measured;
        (name, round_trips)
    });
    trips.filter(|(_, trips)| !trips.is_empty())
}

/// Compares two values that may both be absent.
fn are_alike<T>(old: Option<T>, new: Option<T>, alike: impl Fn(T, T) -> bool) -> bool {
    match (old, new) {
        (None, None) => true,
        (Some(old), Some(new)) => alike(old, new),
        _ => false,
    }
}

fn have_same_condition(old: &ClusterState, new: &ClusterState) -> bool {
    let (old_status, old_nodes, old_ready) = condition(old);
    let (status, nodes, ready) = condition(new);
    old_status == status && old_nodes == nodes && old_ready.eq(ready) && stuck(old).eq(stuck(new))
}

fn stuck(state: &ClusterState) -> impl Iterator<Item = &ComponentRef> {
    state.unstarted().filter(|(_, unstarted)| unstarted.stuck).map(|(component, _)| component)
}

/// The nodes of a cluster, their details, what it offers beside them, and their prices.
type ReportedNodes<'a> = (
    &'a Option<Vec<Node>>,
    &'a Option<BTreeMap<String, NodeDetails>>,
    &'a Option<Arc<Offers>>,
    &'a Option<Arc<MeasuredPrices>>,
);

/// Returns what planning reads of the state of a cluster: its status, its nodes, and the components that it reports Ready.
fn condition(state: &ClusterState) -> (ClusterStatus, ReportedNodes<'_>, impl Iterator<Item = (&str, &str)>) {
    let ClusterState {
        status,
        nodes,
        components,
        // Compared by `measured` and `differences_in_failures`.
        measured: _,
        failing: _,
        since: _,
        back: _,
        reported: _,
        asked: _,
        expired: _,
        incarnation: _,
        seq: _,
        agent_version: _,
        kubernetes_version: _,
        release: _,
        mark: _,
        details:
            Details {
                nodes: node_details,
                offers,
                prices,
                features: _,
                components: _,
                kept_claims: _,
                node_addresses: _,
                internal_addresses: _,
                refused_node_ports: _,
                cluster_id: _,
                measuring: _,
                // Compared by `differences_in_observations`.
                observed: _,
                // Compared by `stuck` and `differences_in_starts`.
                unstarted: _,
            },
    } = state;
    let ready = components.iter().filter_map(|status| {
        let ComponentStatus {
            application,
            component,
            health,
            generation: _,
            reason: _,
            message: _,
            objects: _,
        } = status;
        (*health == Health::Ready).then_some((application.as_str(), component.as_str()))
    });
    (*status, (nodes, node_details, offers, prices), ready)
}

/// The parts of a placement that planning reads: its cluster, the cluster that it is leaving, whether its move was rolled back, the
/// cluster that was given up, and the number of tries.
type Placed<'a> = (&'a Option<String>, Option<&'a String>, bool, &'a Option<GaveUp>, u32);

fn placed(spec: &PlacementSpec) -> impl Iterator<Item = (&String, Placed<'_>)> {
    let PlacementSpec { components, revision: _, kb_index: _, epoch: _, strategy: _, asked: _ } = spec;
    components.iter().map(|(name, placed)| {
        let ComponentPlacement {
            cluster,
            moving,
            gave_up,
            arrived,
            tries,
            improved: _,
            stranded: _,
            // Results of the last plan.
            score: _,
            others: _,
            binding: _,
            data: _,
            notes: _,
            waiting_move: _,
        } = placed;
        let from = moving.as_ref().map(|Move { from, phase: _, deadline: _ }| from);
        let is_rolled_back = arrived.is_some_and(|Arrival { cause, at: _ }| cause == Cause::RolledBack);
        (name, (cluster, from, is_rolled_back, gave_up, *tries))
    })
}
