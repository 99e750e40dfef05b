//! A component as planning reads it: its requests, the cluster that it runs on, and its relations to other components.

use std::collections::BTreeSet;

use jiff::Timestamp;

use super::bond::Bond;
use super::call::Call;
use crate::placement::fleet::limit::Usage;
use crate::placement::fleet::needs::{Need, Needs};
use crate::placement::fleet::nodes::KnownRules;
use crate::placement::fleet::pack::PodSet;
use crate::placement::fleet::requests::{PodCount, PodGroup};
use crate::placement::fleet::resources::{Amounts, ExtendedResources, RESOURCES};
use crate::placement::ids::{ApplicationId, ClusterId, ComponentId, RulesId};
use crate::ties::Caution;

/// A component, or one part of a component that runs on several clusters.
#[derive(Debug, Clone)]
pub(crate) struct PlannedComponent {
    pub(crate) application: ApplicationId,
    /// Its position in the document of the application.
    pub(crate) position: usize,
    pub(crate) pods: Vec<(PodCount, Amounts)>,
    /// For each of `pods`, the rules by which it chooses nodes. Empty if none has any.
    pub(crate) rules: Vec<RulesId>,
    /// The same pods as in `pods`, in the order in which they are packed onto nodes.
    pub(crate) pod_sets: Vec<PodSet>,
    /// The requests of all pods together, without those of DaemonSets and of pods that tolerate taints.
    pub(crate) total: Amounts,
    /// The requests of the pods of DaemonSets that run on every open node, for each of these.
    pub(crate) per_node: Amounts,
    /// For each resource, the largest request of one of these pods.
    pub(crate) largest: Amounts,
    pub(crate) needs: Needs,
    /// The kinds and classes that it brings to its cluster.
    pub(crate) brings: BTreeSet<Need>,
    /// The cluster that it runs on, or is moving to.
    pub(crate) home: Option<ClusterId>,
    /// The name of the cluster that it runs on, if the revision has no such cluster.
    pub(crate) unknown_home: Option<String>,
    /// The cluster that its old copy still runs on while it moves.
    pub(crate) leaving: Option<ClusterId>,
    /// The cluster where it did not become Ready, and the time until which it is not tried there again.
    pub(crate) gave_up: Option<(ClusterId, Timestamp)>,
    /// Its dependencies, and the components that depend on it.
    pub(crate) calls: Vec<Call>,
    /// The components that it must be on one cluster with, or apart from.
    pub(crate) bonds: Vec<Bond>,
    /// The index of its feasible clusters, for [`FeasibleClusters::of`](super::feasible::FeasibleClusters::of).
    pub(crate) feasible: usize,
    /// Its cost in the objective function where it runs; `None` if it may not stay there.
    pub(crate) home_cost: Option<i64>,
    /// The names of its data.
    pub(crate) data: Box<[String]>,
    pub(crate) caution: Option<Caution>,
    /// True if all its objects are Jobs that have succeeded, so that there is nothing to move.
    pub(crate) is_finished: bool,
    /// True if only a person can move it, for example because its data is on its cluster. No filter and no limit makes it
    /// leave.
    pub(crate) bound: bool,
    /// True if it must stay where it runs: it is bound, or nothing drives it out while it has a `caution` or its cluster does not answer.
    pub(crate) pinned: bool,
    /// The cost of a move to any other cluster in the objective function.
    pub(crate) move_cost: i64,
    /// The least that it uses of each limit of its application, on any cluster.
    pub(crate) least_usage: Usage,
}

impl PlannedComponent {
    pub(crate) fn new(
        id: ComponentId,
        application: ApplicationId,
        position: usize,
        groups: &[PodGroup],
        extended: &ExtendedResources,
        known: &KnownRules,
    ) -> Self {
        let pods: Vec<_> = groups.iter().map(|group| (group.count, extended.requests(&group.pod))).collect();
        let has_rules = groups.iter().any(|group| !group.rules.is_empty());
        let rules = groups.iter().filter(|_| has_rules).map(|group| known.id(&group.rules)).collect();
        let (mut total, mut per_node) = ([0u64; RESOURCES], [0u64; RESOURCES]);
        let mut largest = [0u64; RESOURCES];
        let mut pod_sets = Vec::with_capacity(pods.len());
        for ((count, pod), PodGroup { rules, .. }) in pods.iter().zip(groups) {
            let (sum, count) = match *count {
                PodCount::Replicas(count) => (&mut total, Some(count)),
                PodCount::PerNode => (&mut per_node, None),
            };
            pod_sets.push(PodSet::new(id, count, *pod, (known.id(rules), rules)));
            // These sums are compared with what is free on open nodes, and such pods may have others, or need fewer.
            if rules.has_tolerations() || (count.is_none() && !rules.is_empty()) {
                continue;
            }
            for i in 0..RESOURCES {
                sum[i] = sum[i].saturating_add(pod[i].saturating_mul(u64::from(count.unwrap_or(1))));
            }
            (0..RESOURCES).for_each(|i| largest[i] = largest[i].max(pod[i]));
        }
        pod_sets.sort_unstable();
        Self {
            application,
            position,
            pods,
            rules,
            pod_sets,
            total,
            per_node,
            largest,
            needs: Needs::default(),
            brings: BTreeSet::new(),
            home: None,
            unknown_home: None,
            leaving: None,
            gave_up: None,
            calls: Vec::new(),
            bonds: Vec::new(),
            feasible: 0,
            home_cost: None,
            data: Box::default(),
            caution: None,
            is_finished: false,
            bound: false,
            pinned: false,
            move_cost: 0,
            least_usage: Usage::default(),
        }
    }

    /// Returns the clusters that have pods of the component, whatever is planned: the one that it runs on, and the one that it
    /// is leaving.
    pub(crate) fn occupied(&self) -> impl Iterator<Item = ClusterId> + use<> {
        let old_copy = self.leaving.filter(|leaving| self.home != Some(*leaving));
        self.home.into_iter().chain(old_copy)
    }
}
