//! The pods on each cluster while a plan is made, and whether more of them fit.
//!
//! A component that runs keeps its capacity until its pods are gone, also if the plan moves it to another cluster. A move is
//! make-before-break: the old copy still runs when the new one starts.

use qonnect_schema::documents::placement::{Filter, Refusal};

use crate::placement::fleet::cluster::PlannedCluster;
use crate::placement::fleet::nodes::NO_RULES;
use crate::placement::fleet::pack::{PodSet, first_misfit, pack, place_set};
use crate::placement::fleet::resources::{Amounts, RESOURCES, holds, sum_and_largest};
use crate::placement::ids::{ClusterId, ComponentId, IdVec};
use crate::placement::problem::Problem;
use crate::placement::problem::component::PlannedComponent;
use crate::placement::problem::headroom::Headroom;

/// The pods and the free capacity of all clusters.
#[derive(Debug, Clone, Default)]
pub(crate) struct Loads {
    of: IdVec<ClusterId, Load>,
    /// For each cluster, what is free on all its open nodes together. This is checked first, for many clusters in a row.
    slack: IdVec<ClusterId, Amounts>,
    /// For each cluster and resource, the most that is free on one open node.
    widest: IdVec<ClusterId, Amounts>,
    /// For each cluster, `slack` and `widest` in a compact form.
    headroom: IdVec<ClusterId, Headroom>,
    /// A buffer that is kept between calls, so that checks allocate no memory.
    scratch: Vec<Amounts>,
}

/// The pods of one cluster.
#[derive(Debug, Clone, Default)]
struct Load {
    /// All pods on the cluster, in the order of packing.
    pod_sets: Vec<PodSet>,
    /// What these pods leave free on each node.
    free: Vec<Amounts>,
    /// The components that run here although packing finds no room for them. As long as there are any, no new component fits.
    squeezed: Vec<ComponentId>,
    /// The components that run here on nodes that take no new pods.
    left: Vec<ComponentId>,
    /// The components that are placed here and have no pods here yet.
    guests: Vec<ComponentId>,
}

impl Loads {
    /// Returns the loads of what runs, before any component is placed.
    pub(crate) fn new(problem: &Problem) -> Self {
        let count = problem.clusters.len();
        let mut loads = Self {
            of: IdVec::filled(count, Load::default()),
            slack: IdVec::filled(count, [0; RESOURCES]),
            widest: IdVec::filled(count, [0; RESOURCES]),
            headroom: IdVec::filled(count, Headroom::free(&[0; RESOURCES], &[0; RESOURCES])),
            scratch: Vec::new(),
        };
        for component in problem.live() {
            for cluster in problem.components[component].occupied() {
                loads.of[cluster].pod_sets.extend(&problem.components[component].pod_sets);
            }
        }
        for cluster in problem.clusters.ids() {
            loads.settle(problem, cluster);
        }
        loads
    }

    /// Packs the pods that run on a cluster anew, and finds the components without room. Then adds the guests again, whose
    /// pods the caller has taken out.
    fn settle(&mut self, problem: &Problem, cluster: ClusterId) {
        let Load { pod_sets, free, squeezed, left, .. } = &mut self.of[cluster];
        pod_sets.sort_unstable();
        squeezed.clear();
        left.clear();
        reset(free, &problem.clusters[cluster]);
        let nodes = &problem.clusters[cluster].sets;
        for pod_set in pod_sets.iter_mut() {
            // What ran before a taint or a label changed may stay on its node. Nothing later may push further pods there.
            pod_set.left = u32::MAX;
            let placed = place_set(free, nodes, pod_set);
            pod_set.left = placed.left;
            if placed.well + placed.left < pod_set.wanted(nodes) {
                squeezed.push(pod_set.component);
            } else if placed.left > 0 {
                left.push(pod_set.component);
            }
        }
        self.measure(problem, cluster);
        for guest in std::mem::take(&mut self.of[cluster].guests) {
            self.add(problem, guest, cluster);
        }
    }

    /// Replaces the components that run on a cluster, or whose old copy does, by `residents`. Its guests stay.
    pub(crate) fn rebuild(&mut self, problem: &Problem, cluster: ClusterId, residents: &[ComponentId]) {
        let load = &mut self.of[cluster];
        load.pod_sets.clear();
        for component in residents {
            load.pod_sets.extend(&problem.components[*component].pod_sets);
        }
        self.settle(problem, cluster);
    }

    /// Adds a component that runs on a cluster, with its present requests, or removes it if `comes` is false.
    pub(crate) fn resident(
        &mut self,
        problem: &Problem,
        component: ComponentId,
        cluster: ClusterId,
        comes: bool,
    ) {
        let load = &mut self.of[cluster];
        load.pod_sets.retain(|pod_set| pod_set.component != component);
        if comes {
            load.pod_sets.extend(&problem.components[component].pod_sets);
        }
        load.pod_sets.retain(|pod_set| !load.guests.contains(&pod_set.component));
        self.settle(problem, cluster);
    }

    /// Returns the components that are placed on a cluster and have no pods there yet.
    pub(crate) fn guests(&self, cluster: ClusterId) -> &[ComponentId] {
        &self.of[cluster].guests
    }

    /// Returns the compact form of what is free on each cluster. It rules out most full clusters before [`Self::may_fit`] is called.
    pub(crate) fn headroom(&self) -> &IdVec<ClusterId, Headroom> {
        &self.headroom
    }

    /// Returns whether a cluster may have room: in total, and on one node for the largest pod.
    ///
    /// It is also false where room could be made by moving pods to other nodes, since Kubernetes does not do that.
    pub(crate) fn may_fit(&self, component: &PlannedComponent, cluster: ClusterId) -> bool {
        let (slack, widest) = (&self.slack[cluster], &self.widest[cluster]);
        (0..RESOURCES).all(|i| component.total[i] <= slack[i] && component.largest[i] <= widest[i])
    }

    /// Returns whether a node of a cluster has room for one more pod of a component, the largest if they differ.
    pub(crate) fn has_room_for_a_pod(&self, component: &PlannedComponent, cluster: ClusterId) -> bool {
        holds(&self.widest[cluster], &component.largest)
    }

    /// Returns whether all nodes of a cluster together have enough left for a component.
    pub(crate) fn has_left(&self, component: &PlannedComponent, cluster: ClusterId) -> bool {
        holds(&self.slack[cluster], &component.total)
    }

    /// Returns whether a cluster may have room for two components together.
    pub(crate) fn may_fit_both(
        &self,
        a: &PlannedComponent,
        b: &PlannedComponent,
        cluster: ClusterId,
    ) -> bool {
        let (slack, widest) = (&self.slack[cluster], &self.widest[cluster]);
        (0..RESOURCES).all(|i| {
            a.total[i].saturating_add(b.total[i]) <= slack[i] && a.largest[i].max(b.largest[i]) <= widest[i]
        })
    }

    /// Returns what is free on all nodes of a cluster together.
    pub(crate) fn slack(&self, cluster: ClusterId) -> &Amounts {
        &self.slack[cluster]
    }

    /// Returns the capacity of a cluster for components that have no pods there. Guests do not reduce it.
    pub(crate) fn room(&self, problem: &Problem, cluster: ClusterId) -> [f64; RESOURCES] {
        let Load { guests, pod_sets, left, .. } = &self.of[cluster];
        let PlannedCluster { sum, sets, nodes, .. } = &problem.clusters[cluster];
        let mut room = sum.map(|sum| sum as f64);
        // Pods on closed nodes take nothing from the open ones.
        let on_open = |pod_set: &PodSet| pod_set.rules == NO_RULES && !left.contains(&pod_set.component);
        let takes = |pod_set: &&PodSet| {
            !guests.contains(&pod_set.component) && (sets.open == nodes.len() || on_open(pod_set))
        };
        for pod_set in pod_sets.iter().filter(takes) {
            let count = pod_set.wanted(sets) as f64;
            (0..RESOURCES).for_each(|i| room[i] = (room[i] - pod_set.pod[i] as f64 * count).max(0.0));
        }
        room
    }

    /// Returns the components that have pods on a cluster, whatever is planned for them.
    pub(crate) fn residents(&self, problem: &Problem, cluster: ClusterId) -> Vec<ComponentId> {
        let all = self.of[cluster].pod_sets.iter().map(|pod_set| pod_set.component);
        let mut residents: Vec<ComponentId> =
            all.filter(|component| problem.has_pods_on(*component, cluster)).collect();
        residents.sort_unstable();
        residents.dedup();
        residents
    }

    /// Returns whether a component would fit on a cluster if the components `gone` were not there.
    pub(crate) fn fits_without(
        &mut self,
        problem: &Problem,
        component: ComponentId,
        cluster: ClusterId,
        gone: &[ComponentId],
    ) -> bool {
        let info = &problem.components[component];
        let load = &self.of[cluster];
        let freed = |i: usize| gone.iter().map(|other| problem.components[*other].total[i]).sum::<u64>();
        let slack = |i: usize| self.slack[cluster][i].saturating_add(freed(i));
        if !load.squeezed.is_empty() || (0..RESOURCES).any(|i| info.total[i] > slack(i)) {
            return false;
        }
        reset(&mut self.scratch, &problem.clusters[cluster]);
        let rest =
            merged(&load.pod_sets, &info.pod_sets).filter(|pod_set| !gone.contains(&pod_set.component));
        first_misfit(&mut self.scratch, &problem.clusters[cluster].sets, rest).is_none()
    }

    /// Returns whether a component fits on a cluster, next to all pods that are there.
    pub(crate) fn fits(&mut self, problem: &Problem, component: ComponentId, cluster: ClusterId) -> bool {
        if problem.has_pods_on(component, cluster) {
            return self.stays(problem, component, cluster);
        }
        let info = &problem.components[component];
        let load = &self.of[cluster];
        if info.pod_sets.is_empty() {
            return true;
        }
        if !load.squeezed.is_empty() || load.free.is_empty() {
            return false;
        }
        let nodes = &problem.clusters[cluster].sets;
        let existing = nodes.existing as u64;
        let wanted = |i: usize| info.total[i].saturating_add(info.per_node[i].saturating_mul(existing));
        if (0..RESOURCES).any(|i| wanted(i) > self.slack[cluster][i]) {
            return false;
        }
        if load.pod_sets.last().is_none_or(|last| *last < info.pod_sets[0]) {
            if !holds(&self.widest[cluster], &info.largest) {
                return false;
            }
            // All pods that are there come earlier in the order of packing. So only the new ones have to be packed, into what is free.
            self.scratch.clone_from(&load.free);
            first_misfit(&mut self.scratch, nodes, info.pod_sets.iter()).is_none()
        } else {
            reset(&mut self.scratch, &problem.clusters[cluster]);
            first_misfit(&mut self.scratch, nodes, merged(&load.pod_sets, &info.pod_sets)).is_none()
        }
    }

    /// Returns whether a component can stay on the cluster that it runs on.
    ///
    /// If the cluster reports it Ready, it can stay even where packing finds no room for it, unless one of its pods needs more
    /// than any node there offers. It can also stay on nodes that take no new pods, because of a taint or a label that changed.
    pub(crate) fn stays(&self, problem: &Problem, component: ComponentId, cluster: ClusterId) -> bool {
        let Load { squeezed, left, .. } = &self.of[cluster];
        if !squeezed.contains(&component) {
            return !left.contains(&component) || problem.is_ready(component, cluster);
        }
        let PlannedCluster { nodes, sets, .. } = &problem.clusters[cluster];
        let alone = |pod_set: &PodSet| sets.may_stay(nodes, pod_set.rules, &pod_set.pod);
        problem.is_ready(component, cluster) && problem.components[component].pod_sets.iter().all(alone)
    }

    /// Adds a component to the guests of a cluster, unless it has pods there.
    pub(crate) fn add(&mut self, problem: &Problem, component: ComponentId, cluster: ClusterId) {
        if problem.has_pods_on(component, cluster) {
            return;
        }
        let pod_sets = &problem.components[component].pod_sets;
        let load = &mut self.of[cluster];
        load.guests.push(component);
        if load.pod_sets.last().zip(pod_sets.first()).is_none_or(|(last, first)| last < first) {
            load.pod_sets.extend(pod_sets);
            pack(&mut load.free, &problem.clusters[cluster].sets, pod_sets.iter());
            self.measure(problem, cluster);
            return;
        }
        load.pod_sets.extend(pod_sets);
        load.pod_sets.sort_unstable();
        self.repack(problem, cluster);
    }

    /// Removes a component from the guests of a cluster. One that has pods there keeps its capacity.
    pub(crate) fn remove(&mut self, problem: &Problem, component: ComponentId, cluster: ClusterId) {
        if !problem.has_pods_on(component, cluster) {
            let load = &mut self.of[cluster];
            load.guests.retain(|guest| *guest != component);
            load.pod_sets.retain(|pod_set| pod_set.component != component);
            self.repack(problem, cluster);
        }
    }

    /// Packs all pods of a cluster anew, those of guests included.
    fn repack(&mut self, problem: &Problem, cluster: ClusterId) {
        let load = &mut self.of[cluster];
        reset(&mut load.free, &problem.clusters[cluster]);
        pack(&mut load.free, &problem.clusters[cluster].sets, load.pod_sets.iter());
        self.measure(problem, cluster);
    }

    /// Updates `slack`, `widest` and `headroom` of a cluster.
    fn measure(&mut self, problem: &Problem, cluster: ClusterId) {
        let open = &self.of[cluster].free[..problem.clusters[cluster].sets.open];
        let (slack, widest) = sum_and_largest(open.iter());
        (self.slack[cluster], self.widest[cluster]) = (slack, widest);
        self.headroom[cluster] = Headroom::free(&slack, &widest);
    }

    /// Returns the message for people why a component does not fit on a cluster, and how much is missing.
    pub(crate) fn refusal(&self, problem: &Problem, component: ComponentId, cluster: ClusterId) -> Refusal {
        let refusal = |message| Refusal { filter: Filter::Capacity, message };
        let info = &problem.clusters[cluster];
        let mut free = self.of[cluster].free.clone();
        if problem.has_pods_on(component, cluster) {
            reset(&mut free, info);
            let others = self.of[cluster].pod_sets.iter().filter(|pod_set| pod_set.component != component);
            pack(&mut free, &info.sets, others);
        }
        let found = first_misfit(&mut free, &info.sets, problem.components[component].pod_sets.iter());
        refusal(match found {
            Some(misfit) => info.shortage(&misfit, problem.rules.of(misfit.rules), &free, &problem.extended),
            None if !self.of[cluster].squeezed.is_empty() => {
                "what runs here needs more than its nodes have".into()
            }
            None => "its pods would fit only if others moved to other nodes".into(),
        })
    }
}

/// Sets `free` to what the nodes have without any component of the plan.
fn reset(free: &mut Vec<Amounts>, cluster: &PlannedCluster) {
    free.clear();
    free.extend(cluster.nodes.iter().map(|node| node.free));
}

/// Merges two lists of pod sets that are in the order of packing.
fn merged<'x>(a: &'x [PodSet], b: &'x [PodSet]) -> impl Iterator<Item = &'x PodSet> {
    let (mut a, mut b) = (a.iter().peekable(), b.iter().peekable());
    std::iter::from_fn(move || match (a.peek(), b.peek()) {
        (Some(x), Some(y)) if y < x => b.next(),
        (Some(_), _) => a.next(),
        (None, _) => b.next(),
    })
}
