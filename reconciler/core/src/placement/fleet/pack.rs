//! Checks whether components fit on the nodes of a cluster. Their pods are packed, the largest first, each on the first node
//! that has room for it.
//!
//! The result depends on nothing but the set of components, not on the order in which they were placed.
//! So a plan that fits also fits when it is planned again.

use std::cmp::Reverse;

use qonnect_schema::scheduling::NodeRules;

use super::nodes::{NO_RULES, NodeSets, Placed};
use super::resources::{self, Amounts, ExtendedResources, NATIVE, RESOURCES, take};
use crate::placement::ids::{ComponentId, RulesId};

/// Equal pods of one component. The order of pod sets is the order of packing, which is the same on every cluster: first the pods
/// that run on every node, then the largest. Equal pods of different components are ordered by component.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct PodSet {
    replicated: bool,
    choice: Choice,
    size: Reverse<u64>,
    pub(crate) pod: Amounts,
    /// The number of pods; `None` for one on every node.
    pub(crate) count: Option<u32>,
    pub(crate) component: ComponentId,
    pub(crate) rules: RulesId,
    /// The number of pods that run on nodes which take no new ones, and may stay there.
    pub(crate) left: u32,
}

/// How many nodes pods can choose from. Those with the least choice are packed first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Choice {
    /// Some nodes, by their labels or by rules between the pods.
    Some,
    /// All open nodes.
    Open,
    /// Also nodes with taints.
    Tainted,
}

impl PodSet {
    /// Returns the pods of a component that does not run yet. `rules` have the id `id`.
    pub(crate) fn new(
        component: ComponentId,
        count: Option<u32>,
        pod: Amounts,
        (id, rules): (RulesId, &NodeRules),
    ) -> Self {
        // Sizes are compared in fixed units, so that no cluster changes the order on another.
        const ONE_VCPU: [u64; 3] = [1, (4 << 30) / 1000, (10 << 30) / 1000];
        let size = (0..3).map(|i| pod[i] / ONE_VCPU[i]).max().unwrap_or(0);
        let choice = match () {
            () if rules.has_requirements() => Choice::Some,
            () if rules.has_tolerations() => Choice::Tainted,
            () => Choice::Open,
        };
        let replicated = count.is_some();
        Self { replicated, choice, size: Reverse(size), pod, count, component, rules: id, left: 0 }
    }

    /// Returns the number of pods on a cluster with these nodes. A DaemonSet that no node takes still needs one.
    pub(crate) fn wanted(&self, nodes: &NodeSets) -> u32 {
        self.count.unwrap_or_else(|| nodes.count(self.rules).max(1) as u32)
    }
}

/// A pod that fits on no node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Misfit {
    pub(crate) component: ComponentId,
    pub(crate) pod: Amounts,
    /// The number of pods of the set that found room.
    pub(crate) placed: u32,
    /// The number of pods in the set.
    pub(crate) wanted: u32,
    pub(crate) rules: RulesId,
}

/// Packs sorted pod sets onto nodes, and reduces what is free there. Pods that find no room are left out.
pub(crate) fn pack<'p>(free: &mut [Amounts], nodes: &NodeSets, pod_sets: impl Iterator<Item = &'p PodSet>) {
    for pod_set in pod_sets {
        place_set(free, nodes, pod_set);
    }
}

/// Like [`pack`], but stops at the first set with pods that find no room, and returns it.
pub(crate) fn first_misfit<'p>(
    free: &mut [Amounts],
    nodes: &NodeSets,
    mut pod_sets: impl Iterator<Item = &'p PodSet>,
) -> Option<Misfit> {
    pod_sets.find_map(|pod_set| {
        let Placed { well, left } = place_set(free, nodes, pod_set);
        let (placed, wanted) = (well + left, pod_set.wanted(nodes));
        let PodSet { component, pod, rules, .. } = *pod_set;
        (placed < wanted).then_some(Misfit { component, pod, placed, wanted, rules })
    })
}

/// Places the pods of one set.
pub(crate) fn place_set(free: &mut [Amounts], nodes: &NodeSets, pod_set: &PodSet) -> Placed {
    let PodSet { pod, count, rules, left: left_max, .. } = pod_set;
    // The size of a pool is what its DaemonSets leave. So they need room on an added node only if no other node takes them.
    let count = count.or_else(|| (nodes.count(*rules) == 0).then_some(1));
    let left_max = if pod_set.count.is_some() { *left_max } else { 0 };
    match (count, *rules == NO_RULES) {
        (None, true) => Placed { well: place_on_each(&mut free[..nodes.existing], pod), left: 0 },
        (None, false) => {
            let set = nodes.of(*rules);
            let on = set.takes[..set.existing].iter();
            let well = on.filter(|at| take::<RESOURCES>(&mut free[**at as usize], pod)).count() as u32;
            Placed { well, left: 0 }
        }
        (Some(count), true) => {
            let (open, closed) = free[..nodes.kept].split_at_mut(nodes.open);
            let well = place(open, pod, count);
            let left = if left_max > 0 { place(closed, pod, (count - well).min(left_max)) } else { 0 };
            Placed { well, left }
        }
        (Some(count), false) => nodes.of(*rules).place(free, pod, count, left_max),
    }
}

fn place(free: &mut [Amounts], pod: &Amounts, count: u32) -> u32 {
    // Few pods request extended resources.
    match pod[NATIVE..].iter().any(|asked| *asked > 0) {
        false => place_by::<NATIVE>(free, pod, count),
        true => place_by::<RESOURCES>(free, pod, count),
    }
}

/// Places pods as `place` does, but considers only the first `KINDS` resources.
fn place_by<const KINDS: usize>(free: &mut [Amounts], pod: &Amounts, count: u32) -> u32 {
    let mut left = count;
    for node in free {
        while left > 0 && take::<KINDS>(node, pod) {
            left -= 1;
        }
        if left == 0 {
            break;
        }
    }
    count - left
}

fn place_on_each(free: &mut [Amounts], pod: &Amounts) -> u32 {
    free.iter_mut().map(|node| u32::from(take::<RESOURCES>(node, pod))).sum()
}

impl Misfit {
    /// Returns the message that says how much is missing, given what is free on the nodes that take such pods, each with its name.
    pub(crate) fn message(&self, nodes: &[(&str, Amounts)], names: &ExtendedResources) -> String {
        let Self { pod, placed, wanted, .. } = self;
        if pod[RESOURCES - 1] == resources::NEVER {
            return resources::too_many();
        }
        // The best node lacks the fewest resources, and then the smallest share of the request.
        let lack = |node: &Amounts| {
            let lacking = (0..RESOURCES).filter(|i| pod[*i] > node[*i]);
            let shares = lacking.map(|i| ((pod[i] - node[i]) as u128 * 1_000_000 / u128::from(pod[i]), i));
            let worst = shares.clone().max().unwrap_or((0, 0));
            (shares.count(), worst)
        };
        // The nodes that already have the pod of a DaemonSet lack nothing, so they are left out.
        let closest = nodes.iter().filter(|(_, node)| lack(node).0 > 0).min_by_key(|(_, node)| lack(node));
        let Some((name, node)) = closest else {
            return format!("has room for {placed} of {wanted} pods");
        };
        let (_, (_, i)) = lack(node);
        let need = format!(
            "needs {} {} on one node, {} free on {}",
            plain(pod[i], i),
            names.name(i),
            plain(node[i], i),
            name
        );
        match placed {
            0 => need,
            _ => format!("has room for {placed} of {wanted} pods: {need}"),
        }
    }
}

/// Formats an amount of a resource: CPU in cores, memory and storage with a binary unit.
pub(crate) fn plain(value: u64, resource: usize) -> String {
    match resource {
        0 => format!("{}", value as f64 / 1000.0),
        1 | 2 => {
            let units = [(30, "Gi"), (20, "Mi"), (10, "Ki")];
            match units.iter().find(|(shift, _)| value >> shift > 0) {
                // Rounded down, so that a message never shows more free than there is.
                Some((shift, unit)) => {
                    let tenths = (u128::from(value) * 10) >> shift;
                    match tenths % 10 {
                        0 => format!("{}{unit}", tenths / 10),
                        _ => format!("{}.{}{unit}", tenths / 10, tenths % 10),
                    }
                }
                None => value.to_string(),
            }
        }
        _ => value.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::placement::ids::Id;

    const GI: u64 = 1 << 30;

    fn amounts(milli: u64, memory: u64, storage: u64, pods: u64) -> Amounts {
        [milli, memory, storage, pods, 0, 0, 0, 0]
    }

    fn id(position: usize) -> ComponentId {
        Id::new(position)
    }

    fn cpu(component: usize, milli: u64, count: Option<u32>) -> PodSet {
        PodSet::new(id(component), count, amounts(milli, 0, 0, 1), (NO_RULES, &NodeRules::default()))
    }

    fn misfits(nodes: &[u64], mut pod_sets: Vec<PodSet>) -> Vec<Misfit> {
        let mut free: Vec<Amounts> = nodes.iter().map(|milli| amounts(*milli, GI, GI, 10)).collect();
        let sets = NodeSets::open(nodes.len());
        pod_sets.sort();
        pod_sets.chunks(1).filter_map(|one| first_misfit(&mut free, &sets, one.iter())).collect()
    }

    #[test]
    fn the_largest_pods_come_first_so_that_small_ones_fill_the_gaps() {
        assert_eq!(misfits(&[1000, 1000], vec![cpu(0, 300, Some(2)), cpu(1, 700, Some(2))]), []);
    }

    #[test]
    fn a_sum_that_is_free_does_not_help_a_pod_that_fits_on_no_node() {
        let pod = amounts(1200, 0, 0, 1);
        let misfit = Misfit { component: id(0), pod, placed: 0, wanted: 1, rules: NO_RULES };
        assert_eq!(misfits(&[1000, 1000], vec![cpu(0, 1200, Some(1))]), [misfit]);
    }

    #[test]
    fn a_daemon_needs_room_on_every_node() {
        assert_eq!(misfits(&[1000, 500], vec![cpu(0, 500, None)]), []);
        assert_eq!(misfits(&[1000, 400], vec![cpu(0, 500, None)]).len(), 1);
        assert_eq!(misfits(&[], vec![cpu(0, 500, None)]).len(), 1);
    }

    #[test]
    fn a_misfit_says_by_how_much() {
        let misfit = |pod, placed| Misfit { component: id(0), pod, placed, wanted: 3, rules: NO_RULES };
        let nodes = [("worker", amounts(1500, 3 * GI / 2, GI, 10))];
        let names = ExtendedResources::default();
        assert_eq!(
            misfit(amounts(2000, 0, 0, 1), 0).message(&nodes, &names),
            "needs 2 CPU on one node, 1.5 free on worker"
        );
        assert_eq!(
            misfit(amounts(0, 2 * GI, 0, 1), 1).message(&nodes, &names),
            "has room for 1 of 3 pods: needs 2Gi memory on one node, 1.5Gi free on worker"
        );
    }
}
