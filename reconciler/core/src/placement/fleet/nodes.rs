//! The nodes of a cluster, and which of them take the pods of a component.
//!
//! Most pods have no rules and take any *open* node: one without taints. This costs nothing extra. For each set of [`NodeRules`] that any
//! component has, a cluster keeps the nodes that meet it. The rules themselves are those of the scheduler: [`qonnect_schema::scheduling`].

use std::collections::BTreeMap;
use std::sync::Arc;

use qonnect_schema::documents::cluster::{Taint, TaintEffect};
use qonnect_schema::documents::snapshot::Node;
use qonnect_schema::scheduling::{Kind, Labels, NodeRules, PodRule, Unfit};

use super::resources::{Amounts, RESOURCES, holds, take};
use crate::placement::ids::{Id, IdVec, RulesId};

/// A node that is ready.
#[derive(Debug, Clone)]
pub(crate) struct PlannedNode {
    /// The capacity that pods of others leave free. QONNECT does not manage those pods.
    pub(crate) free: Amounts,
    /// Its position among the node types of the cluster.
    pub(crate) node_type: usize,
    pub(crate) seen: Arc<SeenNode>,
}

/// What the scheduler looks at on a node, apart from resources.
#[derive(Debug)]
pub(crate) struct SeenNode {
    pub(crate) node: Node,
    /// Its taints, with those that Kubernetes adds for its state.
    pub(crate) taints: Vec<Taint>,
    /// False if the node may have more labels than are known.
    pub(crate) has_all_labels: bool,
    /// True if its cluster lets pods tolerate the taints of the extended resources that they request.
    pub(crate) admits_extended: bool,
    /// True if the node does not exist, and its cluster would add it.
    pub(crate) is_added: bool,
    /// True if the node is from the `Cluster` document instead of a report.
    pub(crate) is_declared: bool,
}

impl SeenNode {
    pub(crate) fn labels(&self) -> Labels<'_> {
        match self.has_all_labels {
            true => Labels::all(&self.node),
            false => Labels::some(&self.node),
        }
    }

    /// Returns whether the node takes new pods with these rules, or the first reason against it.
    pub(crate) fn check(&self, rules: &NodeRules) -> Result<(), Unfit> {
        match self.admits_extended {
            true => rules.check(&rules.not_admitted(&self.taints), &self.labels()),
            false => rules.check(&self.taints, &self.labels()),
        }
    }

    /// Returns 0 for an open node, 1 if running pods stay, and 2 if pods have to leave.
    pub(crate) fn closed(&self) -> u8 {
        let evicts = |taint: &Taint| taint.effect == TaintEffect::NoExecute;
        u8::from(!self.taints.is_empty()) + u8::from(self.taints.iter().any(evicts))
    }
}

/// All rules that any component has. Each gets an id; [`NO_RULES`] stands for pods without any.
#[derive(Debug, Clone)]
pub(crate) struct KnownRules {
    by_rules: BTreeMap<NodeRules, RulesId>,
    all: IdVec<RulesId, NodeRules>,
}

/// The rules of pods that take any open node.
pub(crate) const NO_RULES: RulesId = RulesId::FIRST;

impl Default for KnownRules {
    fn default() -> Self {
        Self { by_rules: BTreeMap::new(), all: vec![NodeRules::default()].into() }
    }
}

impl KnownRules {
    /// Returns the id of some rules, and whether they are new.
    pub(crate) fn add(&mut self, rules: &NodeRules) -> (RulesId, bool) {
        if rules.is_empty() {
            return (NO_RULES, false);
        }
        if let Some(known) = self.by_rules.get(rules) {
            return (*known, false);
        }
        let id = self.all.push(rules.clone());
        self.by_rules.insert(rules.clone(), id);
        (id, true)
    }

    /// Returns rules that were added before.
    pub(crate) fn id(&self, rules: &NodeRules) -> RulesId {
        if rules.is_empty() { NO_RULES } else { self.by_rules[rules] }
    }

    pub(crate) fn of(&self, id: RulesId) -> &NodeRules {
        &self.all[id]
    }
}

/// Which nodes of a cluster take which pods. Nodes are named by their position in the cluster.
#[derive(Debug, Clone, Default)]
pub(crate) struct NodeSets {
    /// The number of open nodes, which come first.
    pub(crate) open: usize,
    /// The number of open nodes that exist. They come before those that the cluster may add.
    pub(crate) existing: usize,
    /// The number of nodes on which running pods without rules may stay. These come first, too.
    pub(crate) kept: usize,
    /// The nodes for pods with rules.
    by_rules: IdVec<RulesId, NodeSet>,
}

/// The nodes of one cluster for pods with the same rules.
#[derive(Debug, Clone, Default)]
pub(crate) struct NodeSet {
    /// The nodes that take new pods, in the order of packing: those that exist come first.
    pub(crate) takes: Vec<u32>,
    /// The number of these that exist.
    pub(crate) existing: usize,
    /// The nodes on which running pods may stay.
    keeps: Vec<u32>,
    between: Vec<Domains>,
}

/// A rule between pods, with the domain of each node.
#[derive(Debug, Clone)]
struct Domains {
    kind: Kind,
    /// For each node of the cluster, its domain; `None` if it lacks the label.
    of: Vec<Option<u32>>,
    /// For [`Kind::Spread`]: the domains that count even without a pod. A node is only added for a pod.
    counted: Vec<u32>,
}

/// How many pods of a set found room.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Placed {
    /// On nodes that take new pods.
    pub(crate) well: u32,
    /// On nodes that take no new pods, where running ones stay.
    pub(crate) left: u32,
}

impl NodeSets {
    /// Sorts the nodes of a cluster: open nodes first, and then those on which running pods may stay.
    pub(crate) fn new(nodes: &mut [PlannedNode], rules: &KnownRules) -> Self {
        nodes.sort_by_key(|node| node.seen.closed());
        let up_to = |closed: u8| nodes.partition_point(|node| node.seen.closed() <= closed);
        let open = up_to(0);
        let existing = nodes[..open].partition_point(|node| !node.seen.is_added);
        let mut sets = Self { open, existing, kept: up_to(1), by_rules: IdVec::default() };
        sets.extend(nodes, rules);
        sets
    }

    /// Returns the sets of a cluster on which all nodes are open, and no component has rules.
    #[cfg(test)]
    pub(crate) fn open(nodes: usize) -> Self {
        Self { open: nodes, existing: nodes, kept: nodes, by_rules: IdVec::default() }
    }

    /// Adds the sets for rules that are new since the last call.
    pub(crate) fn extend(&mut self, nodes: &[PlannedNode], rules: &KnownRules) {
        for at in self.by_rules.len()..rules.all.len() {
            let rules = &rules.all[RulesId::new(at)];
            self.by_rules.push(if rules.is_empty() {
                NodeSet::default()
            } else {
                NodeSet::new(nodes, rules)
            });
        }
    }

    pub(crate) fn of(&self, rules: RulesId) -> &NodeSet {
        &self.by_rules[rules]
    }

    /// Returns the number of existing nodes that take pods with these rules.
    pub(crate) fn count(&self, rules: RulesId) -> usize {
        if rules == NO_RULES { self.existing } else { self.of(rules).existing }
    }

    /// Returns whether any node that a running pod may stay on would hold it, if the pod were alone there.
    pub(crate) fn may_stay(&self, nodes: &[PlannedNode], rules: RulesId, pod: &Amounts) -> bool {
        match rules == NO_RULES {
            true => nodes[..self.kept].iter().any(|node| holds(&node.free, pod)),
            false => self.of(rules).keeps.iter().any(|at| holds(&nodes[*at as usize].free, pod)),
        }
    }
}

impl NodeSet {
    fn new(nodes: &[PlannedNode], rules: &NodeRules) -> Self {
        let that = |meets: &dyn Fn(&SeenNode) -> bool| -> Vec<u32> {
            (0..).zip(nodes).filter(|(_, node)| meets(&node.seen)).map(|(at, _)| at).collect()
        };
        let between = rules.between.iter().map(|rule| Domains::new(nodes, rules, rule));
        let mut takes = that(&|seen| !seen.is_added && seen.check(rules).is_ok());
        let existing = takes.len();
        takes.extend(that(&|seen| seen.is_added && seen.check(rules).is_ok()));
        Self { takes, existing, keeps: that(&|seen| rules.stay(&seen.taints)), between: between.collect() }
    }

    /// Returns whether any of the nodes would hold a pod, if the pod were alone there.
    pub(crate) fn has_large(&self, nodes: &[PlannedNode], pod: &Amounts) -> bool {
        self.takes.iter().any(|at| holds(&nodes[*at as usize].free, pod))
    }

    /// Places pods on nodes, and reduces what is free there. At most `left_max` of them may be on nodes that take no new ones.
    pub(crate) fn place(&self, free: &mut [Amounts], pod: &Amounts, count: u32, left_max: u32) -> Placed {
        let well = match self.between.iter().any(|domains| domains.kind == Kind::Together) && count > 1 {
            true => self.place_together(free, pod, count),
            false => self.place_in(free, pod, count, None),
        };
        let (mut left, left_max) = (0, (count - well).min(left_max));
        for at in &self.keeps {
            while left < left_max && take::<RESOURCES>(&mut free[*at as usize], pod) {
                left += 1;
            }
        }
        Placed { well, left }
    }

    /// Places pods on the nodes of one domain: the first one that takes all, or else the one that takes most.
    fn place_together(&self, free: &mut [Amounts], pod: &Amounts, count: u32) -> u32 {
        let mut best: (u32, Vec<Amounts>) = (0, free.to_vec());
        let mut tried = Vec::new();
        for first in &self.takes {
            let home = self.home(*first);
            if tried.contains(&home) {
                continue;
            }
            let mut after = free.to_vec();
            let placed = self.place_in(&mut after, pod, count, Some(*first));
            if placed > best.0 {
                best = (placed, after);
            }
            if placed == count {
                break;
            }
            tried.push(home);
        }
        free.copy_from_slice(&best.1);
        best.0
    }

    /// Returns the domains of a node for the rules that keep all pods together.
    fn home(&self, node: u32) -> Vec<Option<u32>> {
        let together = self.between.iter().filter(|domains| domains.kind == Kind::Together);
        together.map(|domains| domains.of[node as usize]).collect()
    }

    /// Places pods one after another, each on the first node that the rules between them allow. With `beside`, all of them go to the domain
    /// of that node.
    fn place_in(&self, free: &mut [Amounts], pod: &Amounts, count: u32, beside: Option<u32>) -> u32 {
        if self.between.is_empty() {
            let mut placed = 0;
            for at in &self.takes {
                while placed < count && take::<RESOURCES>(&mut free[*at as usize], pod) {
                    placed += 1;
                }
            }
            return placed;
        }
        let mut pods: Vec<BTreeMap<u32, u32>> = vec![BTreeMap::new(); self.between.len()];
        for placed in 0..count {
            let fewest: Vec<u32> =
                self.between.iter().zip(&pods).map(|(domains, pods)| domains.fewest(pods)).collect();
            let allowed = |at: &&u32| {
                let mut rules = self.between.iter().zip(&pods).zip(&fewest);
                rules.all(|((domains, pods), fewest)| domains.allows(**at, pods, *fewest, beside))
            };
            let Some(at) = self.takes.iter().filter(allowed).find(|at| holds(&free[**at as usize], pod))
            else {
                return placed;
            };
            take::<RESOURCES>(&mut free[*at as usize], pod);
            for (domains, pods) in self.between.iter().zip(&mut pods) {
                domains.of[*at as usize].into_iter().for_each(|domain| *pods.entry(domain).or_default() += 1);
            }
        }
        count
    }
}

impl Domains {
    fn new(nodes: &[PlannedNode], rules: &NodeRules, PodRule { topology, kind }: &PodRule) -> Self {
        let mut values: BTreeMap<&str, u32> = BTreeMap::new();
        let mut of = Vec::with_capacity(nodes.len());
        for PlannedNode { seen, .. } in nodes {
            let labels = seen.labels();
            // Where the label is unknown, the domains are those that allow most.
            let most = if *kind == Kind::Together { "" } else { seen.node.name.as_str() };
            let name = || labels.may_have(topology).then_some(most);
            of.push(labels.get(topology).or_else(name).map(|value| {
                let next = values.len() as u32;
                *values.entry(value).or_insert(next)
            }));
        }
        let mut counted = Vec::new();
        if let Kind::Spread { ignores_taints, ignores_selector, .. } = kind {
            let counts = |seen: &SeenNode| {
                !seen.is_added
                    && (*ignores_selector || rules.select(&seen.labels()))
                    && (*ignores_taints || seen.check(rules).is_ok())
            };
            let nodes = nodes.iter().zip(&of).filter(|(node, _)| counts(&node.seen));
            counted = nodes.filter_map(|(_, domain)| *domain).collect();
            counted.sort_unstable();
            counted.dedup();
        }
        Self { kind: *kind, of, counted }
    }

    /// Returns the number of pods from which the skew is measured. `pods` has the number of pods in each domain that has any.
    fn fewest(&self, pods: &BTreeMap<u32, u32>) -> u32 {
        let Kind::Spread { domains, .. } = self.kind else { return 0 };
        let has_empty = self.counted.iter().any(|domain| !pods.contains_key(domain));
        if has_empty || pods.len() < domains as usize { 0 } else { pods.values().copied().min().unwrap_or(0) }
    }

    /// Returns whether the rule allows another pod on a node.
    fn allows(&self, node: u32, pods: &BTreeMap<u32, u32>, fewest: u32, beside: Option<u32>) -> bool {
        let domain = self.of[node as usize];
        let there = |domain: u32| pods.get(&domain).copied().unwrap_or(0);
        match self.kind {
            // A node without the label is apart from all others.
            Kind::Apart => domain.is_none_or(|domain| there(domain) == 0),
            Kind::Together => {
                domain.is_some() && beside.is_none_or(|beside| self.of[beside as usize] == domain)
            }
            Kind::Spread { skew, .. } => {
                domain.is_some_and(|domain| there(domain) + 1 - fewest.min(there(domain)) <= skew)
            }
        }
    }
}
