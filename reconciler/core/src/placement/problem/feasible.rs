//! The feasible clusters of each component: those that its filters admit and that have large enough nodes, with what the component
//! adds to the objective function on each.
//!
//! They are computed once for all components with the same requirements, requests and weights.

use std::collections::BTreeMap;
use std::sync::Arc;

use qonnect_schema::documents::application::{ClusterSelector, Component, Toleration};

use super::Problem;
use super::component::PlannedComponent;
use super::filter::Requirements;
use super::headroom::Headroom;
use crate::placement::fleet::cluster::PlannedCluster;
use crate::placement::fleet::cluster_set::ClusterSet;
use crate::placement::fleet::nodes::NO_RULES;
use crate::placement::fleet::objective::{self, Scales};
use crate::placement::fleet::raw::{OBJECTIVES, Raw};
use crate::placement::fleet::requests::PodCount;
use crate::placement::fleet::resources::{Amounts, holds};
use crate::placement::ids::{ClusterId, ComponentId, IdVec, RulesId};

/// The clusters that a search looks at.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Scope<'w> {
    All,
    /// These clusters alone, in the order of their ids.
    Only(&'w [ClusterId]),
    /// The clusters that any component has left since the search had made this number of moves. For each cluster, the vector holds
    /// the number of moves after which a component last left it.
    LeftSince(&'w IdVec<ClusterId, usize>, usize),
}

impl Scope<'_> {
    #[inline]
    pub(crate) fn contains(&self, cluster: ClusterId) -> bool {
        match self {
            Scope::All => true,
            Scope::Only(clusters) => clusters.binary_search(&cluster).is_ok(),
            Scope::LeftSince(left, moves) => left[cluster] > *moves,
        }
    }
}

/// The feasible clusters that components with the same [`Key`] share. The cluster that a component already runs on is judged
/// separately, in [`PlannedComponent::home_cost`](super::component::PlannedComponent::home_cost).
#[derive(Debug, Clone, Default)]
pub(crate) struct Feasible {
    key: Key,
    /// The feasible clusters. Entries with the same clusters at other costs often share this set.
    pub(crate) clusters: Arc<ClusterSet>,
    /// For each of these clusters, what the component adds to the objective function, without a move and without dependencies.
    pub(crate) costs: Vec<i64>,
    /// The least of the costs.
    pub(crate) least: i64,
    /// The number of components that use this entry.
    users: usize,
    scales: Scales,
}

/// Components with equal keys have the same feasible clusters at the same costs.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Key {
    admission: usize,
    pods: usize,
    scales: [u64; OBJECTIVES.len()],
}

/// The number of different requests for which the values of the objectives are kept. Most fleets have fewer, and a row takes 32 bytes
/// for each cluster.
const ROWS_MAX: usize = 512;

/// The clusters that the filters from `Tier` to `Lease` admit for new components with the same requirements.
#[derive(Debug, Clone)]
struct Admission {
    component: Component,
    residency: Vec<String>,
    called: bool,
    clusters: Arc<ClusterSet>,
}

/// The requirements behind an admission: tiers, regions, residency, selector with tolerations, and whether others call the component.
type AdmissionKey = (Vec<String>, Vec<String>, Vec<String>, String, bool);

/// The pods of components: requests, and the rules by which they choose nodes. There are no rules if no pod has any.
type Pods = (Vec<(PodCount, Amounts)>, Vec<RulesId>);

/// The feasible clusters of all components.
#[derive(Debug, Clone, Default)]
pub(crate) struct FeasibleClusters {
    entries: Vec<Feasible>,
    by_key: BTreeMap<Key, usize>,
    /// Entries without users.
    vacant: Vec<usize>,
    admissions: Vec<Admission>,
    admission_by_key: BTreeMap<AdmissionKey, usize>,
    /// The different pods of components, and the index of each.
    pods: Vec<Pods>,
    pods_by_key: BTreeMap<Pods, usize>,
    /// For each cluster, the index of its rates. Clusters with the same index have the same costs.
    rates: IdVec<ClusterId, usize>,
    rates_by_key: BTreeMap<Vec<u64>, usize>,
    /// The values of the objectives on each cluster, by the index of the requests.
    rows: BTreeMap<usize, Arc<IdVec<ClusterId, Raw>>>,
}

impl Feasible {
    /// Returns what a component adds on a cluster, if that is feasible.
    pub(crate) fn cost(&self, cluster: ClusterId) -> Option<i64> {
        self.clusters.position(cluster).map(|at| self.costs[at])
    }

    /// Calls `visit(cluster, cost)` for each cluster in `scope` that may have room and costs less than `below`, in the order of their
    /// ids. `visit` returns the limit for the clusters after it.
    ///
    /// `scope` is ignored if it is [`Scope::Only`].
    pub(crate) fn visit(
        &self,
        mut below: i64,
        (free, requested): (&IdVec<ClusterId, Headroom>, Headroom),
        scope: Scope<'_>,
        mut visit: impl FnMut(ClusterId, i64) -> i64,
    ) {
        for (clusters, costs) in self.clusters.chunks(64).zip(self.costs.chunks(64)) {
            let has_room = |cluster: ClusterId| free.get(cluster).is_some_and(|free| free.holds(&requested));
            let mut found = match scope {
                Scope::LeftSince(left, moves) => select(clusters, costs, below, |cluster| {
                    has_room(cluster) & left.get(cluster).is_some_and(|left| *left > moves)
                }),
                _ => select(clusters, costs, below, has_room),
            };
            while found != 0 {
                let at = found.trailing_zeros() as usize;
                found &= found - 1;
                below = visit(clusters[at], costs[at]);
            }
        }
    }

    /// Sets the cost on a cluster; `None` if that is not feasible. `clusters` is the set after the change, if another entry has it.
    fn set(&mut self, cluster: ClusterId, cost: Option<i64>, clusters: Option<&Arc<ClusterSet>>) {
        let found = self.clusters.position(cluster);
        match (clusters, found, cost) {
            (Some(clusters), ..) => self.clusters = clusters.clone(),
            (None, Some(_), None) => _ = Arc::make_mut(&mut self.clusters).remove(cluster),
            (None, None, Some(_)) => _ = Arc::make_mut(&mut self.clusters).insert(cluster),
            _ => {}
        }
        let before = match (found, cost) {
            (Some(at), Some(cost)) => std::mem::replace(&mut self.costs[at], cost),
            (Some(at), None) => self.costs.remove(at),
            (None, Some(cost)) => {
                let at = self.clusters.partition_point(|known| *known < cluster);
                self.costs.insert(at, cost);
                i64::MAX
            }
            (None, None) => return,
        };
        self.least = match cost {
            // The least cost may be gone.
            _ if before <= self.least || self.costs.len() < 2 => {
                self.costs.iter().copied().min().unwrap_or(0)
            }
            Some(cost) => self.least.min(cost),
            None => self.least,
        };
        debug_assert_eq!(self.clusters.len(), self.costs.len());
        debug_assert_eq!(self.least, self.costs.iter().copied().min().unwrap_or(0));
    }
}

/// Returns a bit mask of the clusters, at most 64, that cost less than `below` and may have room.
///
/// Most clusters do not, and are passed over without a branch. It is a function of its own to keep its variables in registers.
#[inline(never)]
fn select(clusters: &[ClusterId], costs: &[i64], below: i64, has_room: impl Fn(ClusterId) -> bool) -> u64 {
    let mut found = 0;
    for (at, (cluster, cost)) in clusters.iter().zip(costs).enumerate() {
        found |= u64::from((*cost < below) & has_room(*cluster)) << at;
    }
    found
}

impl FeasibleClusters {
    pub(crate) fn new(clusters: &IdVec<ClusterId, PlannedCluster>) -> Self {
        let mut rates_by_key = BTreeMap::new();
        let rates = clusters.iter().map(|cluster| index_of(&mut rates_by_key, cluster.rates())).collect();
        Self { rates, rates_by_key, ..Self::default() }
    }

    /// Returns the entry with an index that [`Self::acquire`] has returned.
    pub(crate) fn of(&self, index: usize) -> &Feasible {
        &self.entries[index]
    }

    /// Returns the clusters that the filters from `Tier` to `Lease` admit, with nodes of any size, for the components of an entry.
    pub(crate) fn admitted(&self, index: usize) -> &[ClusterId] {
        self.admitted_by(self.admission_of(index))
    }

    /// Returns the index of the admission of an entry. Components with the same admission have the same requirements.
    pub(crate) fn admission_of(&self, index: usize) -> usize {
        self.entries[index].key.admission
    }

    /// Returns the clusters of an admission.
    pub(crate) fn admitted_by(&self, admission: usize) -> &[ClusterId] {
        &self.admissions[admission].clusters
    }

    /// Returns the index of the entry of a component, and counts the component as a user of it.
    pub(crate) fn acquire(problem: &mut Problem, component: ComponentId) -> usize {
        let admission = Self::admission(problem, component);
        let scales = *problem.scales(component);
        let Problem { feasible, components, clusters, .. } = problem;
        let PlannedComponent { pods: groups, rules, .. } = &components[component];
        let pods = index_of(&mut feasible.pods_by_key, (groups.clone(), rules.clone()));
        if pods == feasible.pods.len() {
            feasible.pods.push((groups.clone(), rules.clone()));
        }
        let key = Key { admission, pods, scales: scales.bits() };
        if let Some(index) = feasible.by_key.get(&key).copied() {
            feasible.entries[index].users += 1;
            return index;
        }
        let mut entry = Feasible { key: key.clone(), users: 1, scales, ..Feasible::default() };
        let admitted = feasible.admissions[admission].clusters.clone();
        let large_enough = |cluster: &ClusterId| has_large_nodes(&clusters[*cluster], (groups, rules));
        entry.clusters = match admitted.iter().all(large_enough) {
            true => admitted,
            false => Arc::new(ClusterSet::new(admitted.iter().copied().filter(large_enough).collect())),
        };
        let row = feasible.row(pods, groups, clusters);
        let cost = |cluster: &ClusterId| scales.own(&row[*cluster]) + clusters[*cluster].reluctance(groups);
        entry.costs = entry.clusters.iter().map(cost).collect();
        entry.least = entry.costs.iter().copied().min().unwrap_or(0);
        let index = feasible.vacant.pop().unwrap_or_else(|| {
            feasible.entries.push(Feasible::default());
            feasible.entries.len() - 1
        });
        feasible.entries[index] = entry;
        feasible.by_key.insert(key, index);
        index
    }

    /// Ends the use of an entry by a component. An entry without users is removed.
    pub(crate) fn release(&mut self, index: usize) {
        self.entries[index].users -= 1;
        if self.entries[index].users == 0 {
            let Feasible { key, .. } = std::mem::take(&mut self.entries[index]);
            self.by_key.remove(&key);
            self.vacant.push(index);
        }
    }

    /// Returns the index of the admission of a component.
    fn admission(problem: &mut Problem, id: ComponentId) -> usize {
        let Requirements { component, residency, called } = Requirements::of(problem, id);
        let key = (
            component.tiers.clone(),
            component.regions.clone(),
            residency.to_vec(),
            text(&component.cluster_selector, &component.tolerations),
            called,
        );
        if let Some(known) = problem.feasible.admission_by_key.get(&key) {
            return *known;
        }
        let requirements = Requirements { component, residency, called };
        let admits = |cluster: &PlannedCluster| requirements.refused(cluster, false).is_none();
        let clusters = problem.clusters.enumerate().filter(|(_, cluster)| admits(cluster)).map(|(id, _)| id);
        let admission = Admission {
            clusters: Arc::new(ClusterSet::new(clusters.collect())),
            component: component.clone(),
            residency: residency.to_vec(),
            called,
        };
        let FeasibleClusters { admissions, admission_by_key, .. } = &mut problem.feasible;
        admissions.push(admission);
        admission_by_key.insert(key, admissions.len() - 1);
        admissions.len() - 1
    }

    /// Returns the values of the objectives for some pods on each cluster.
    fn row(
        &mut self,
        pods: usize,
        groups: &[(PodCount, Amounts)],
        clusters: &IdVec<ClusterId, PlannedCluster>,
    ) -> Arc<IdVec<ClusterId, Raw>> {
        if let Some(row) = self.rows.get(&pods) {
            return row.clone();
        }
        if self.rows.len() == ROWS_MAX {
            self.rows.clear();
        }
        let mut by_rates = vec![None; self.rates_by_key.len()];
        let raw = |(rates, cluster): (&usize, &PlannedCluster)| {
            *by_rates[*rates].get_or_insert_with(|| objective::raw(groups, cluster))
        };
        let row = Arc::new(self.rates.iter().zip(clusters.iter()).map(raw).collect::<IdVec<_, _>>());
        self.rows.insert(pods, row.clone());
        row
    }

    /// Applies a change of a cluster to all entries.
    pub(crate) fn update(&mut self, id: ClusterId, cluster: &PlannedCluster) {
        // Each step of a feed brings new rates, so those that no cluster has any more are dropped.
        if self.rates_by_key.len() > 2 * self.rates.len() {
            let known = std::mem::take(&mut self.rates_by_key);
            let keys: BTreeMap<usize, _> = known.into_iter().map(|(key, index)| (index, key)).collect();
            for index in self.rates.iter_mut() {
                *index = index_of(&mut self.rates_by_key, keys[&*index].clone());
            }
        }
        self.rates[id] = index_of(&mut self.rates_by_key, cluster.rates());
        self.rows.clear();
        let before: Vec<_> = self.admissions.iter().map(|admission| admission.clusters.clone()).collect();
        for Admission { component, residency, called, clusters } in &mut self.admissions {
            let requirements = Requirements { component, residency, called: *called };
            let admits = requirements.refused(cluster, false).is_none();
            match (clusters.position(id), admits) {
                (None, true) => _ = Arc::make_mut(clusters).insert(id),
                (Some(_), false) => _ = Arc::make_mut(clusters).remove(id),
                _ => {}
            }
        }
        for entry in self.entries.iter_mut().filter(|entry| entry.users > 0) {
            let (groups, rules) = &self.pods[entry.key.pods];
            let (before, admitted) =
                (&before[entry.key.admission], &self.admissions[entry.key.admission].clusters);
            let admits = admitted.position(id).is_some();
            let cost = (admits && has_large_nodes(cluster, (groups, rules)))
                .then(|| entry.scales.own(&objective::raw(groups, cluster)) + cluster.reluctance(groups));
            // Entries that shared the set of the admission before go on sharing it.
            let shared = Arc::ptr_eq(&entry.clusters, before) && admits == cost.is_some();
            entry.set(id, cost, shared.then_some(admitted));
        }
    }
}

/// Returns whether each pod fits on a node of the cluster that takes it, if it is the only one there.
fn has_large_nodes(cluster: &PlannedCluster, (pods, rules): (&[(PodCount, Amounts)], &[RulesId])) -> bool {
    pods.iter().enumerate().all(|(at, (_, pod))| match rules.get(at) {
        Some(rules) if *rules != NO_RULES => cluster.sets.of(*rules).has_large(&cluster.nodes, pod),
        _ => holds(&cluster.largest, pod),
    })
}

/// Returns a selector with tolerations as text, which can be compared.
fn text(selector: &ClusterSelector, tolerations: &[Toleration]) -> String {
    match selector.is_empty() && tolerations.is_empty() {
        true => String::new(),
        false => format!("{selector:?}{tolerations:?}"),
    }
}

/// Returns the index of a key: the next one, if the key is new.
fn index_of<K: Ord>(known: &mut BTreeMap<K, usize>, key: K) -> usize {
    let next = known.len();
    *known.entry(key).or_insert(next)
}
