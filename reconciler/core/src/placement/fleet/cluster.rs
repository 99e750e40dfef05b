//! A cluster as planning reads it: its nodes with their free capacity, their prices, their energy and their speed.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use jiff::Timestamp;
use qonnect_schema::api::RateKind;
use qonnect_schema::documents::cluster::Taint;
use qonnect_schema::documents::node::INSTANCE_TYPE;
use qonnect_schema::documents::offers::Offers;
use qonnect_schema::documents::snapshot::{ClusterState, ClusterStatus, Node};
use qonnect_schema::{Cluster, ComponentRef, scheduling};

use super::maintenance::CurrentMaintenance;
use super::nodes::{KnownRules, NodeSets, PlannedNode, SeenNode};
use super::outlook::{Doubts, Moment, lapses, outlook};
use super::raw::{Objective, Raw};
use super::requests::PodCount;
use super::resources::{Amounts, ExtendedResources, RESOURCES, sum_and_largest};
use crate::rates::{ClusterRates, Power, PowerModel};

/// The most labels that added nodes take from existing ones. Each added node holds a copy.
const COMMON_LABELS_MAX: usize = 100;
/// The longest key and value of a label that Kubernetes accepts, together.
const LABEL_BYTES_MAX: usize = 317 + 63;

#[derive(Debug, Clone)]
pub(crate) struct PlannedCluster {
    pub(crate) name: String,
    pub(crate) document: Cluster,
    pub(crate) status: ClusterStatus,
    /// Components on other clusters cannot call those on this one.
    pub(crate) is_closed: bool,
    /// The end of the current maintenance, if there is one.
    pub(crate) maintenance: Option<Timestamp>,
    /// The nodes that are ready, and those that the cluster may add. Those without taints come first; of nodes that are alike in this,
    /// those that exist, in the order of names.
    pub(crate) nodes: Vec<PlannedNode>,
    /// Which of these nodes take which pods.
    pub(crate) sets: NodeSets,
    /// The names of the nodes that are not ready.
    pub(crate) unready: Vec<String>,
    /// The types of all nodes, also of those that accept no pods: costs must not change when a node becomes unhealthy.
    pub(crate) node_types: Vec<NodeType>,
    pub(crate) pue: f64,
    /// The intensity of the power grid, in gCO₂e per kWh.
    pub(crate) intensity: f64,
    /// Currency per kWh, if the price of the nodes does not cover it.
    pub(crate) electricity: Option<f64>,
    pub(crate) doubts: Doubts,
    /// By how much the last known price, price of electricity and intensity were above the stale ones.
    pub(crate) lapses: [f64; 3],
    /// With `moves.payback`: the present rates and those that are expected. Empty if no change is expected.
    pub(crate) outlook: Vec<Moment>,
    /// The value of each objective for one GB of egress.
    pub(crate) egress: Raw,
    /// For each resource, the most that is free on one open node.
    pub(crate) largest: Amounts,
    /// For each resource, what is free on all open nodes together.
    pub(crate) sum: Amounts,
    /// If the cluster may add nodes: what is free on those that exist.
    existing: Option<Amounts>,
    pub(crate) offers: Option<Arc<Offers>>,
    /// The components that cannot start here.
    pub(crate) stuck: BTreeSet<ComponentRef>,
}

/// Nodes of a cluster with the same size and the same rates.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct NodeType {
    /// Without the nodes that the cluster may add, so it may be zero.
    pub(crate) count: u32,
    pub(crate) allocatable: Amounts,
    /// Currency per node-hour.
    pub(crate) price: f64,
    pub(crate) power: Power,
    /// The kWh per vCPU-hour that `strategy: borda` ranks by.
    pub(crate) energy: f64,
    /// Bits per second.
    pub(crate) bandwidth: u64,
}

/// Returns the nodes that the agent has reported, else those of the document, in the order of names. Those that the cluster may add follow.
pub(crate) fn seen_nodes(cluster: &Cluster, state: Option<&ClusterState>) -> Vec<SeenNode> {
    let spec = &cluster.spec;
    let seen = |node: Node, taints: &[Taint], has_all_labels: bool| SeenNode {
        taints: scheduling::keeps_new_pods_off(&node, taints),
        has_all_labels,
        admits_extended: spec.extended_resource_toleration,
        is_added: false,
        is_declared: true,
        node,
    };
    let mut all = Vec::new();
    match state.and_then(|state| Some((state, state.nodes.clone()?))) {
        Some((reported, mut nodes)) => {
            nodes.sort_by(|a, b| a.name.cmp(&b.name));
            spec.limits.apply(&mut nodes);
            let details = reported.details.nodes.as_ref();
            for node in nodes {
                let own = details.and_then(|details| details.get(&node.name));
                let taints =
                    own.into_iter().flat_map(|own| &own.taints).filter_map(|taint| taint.parse().ok());
                let taints: Vec<Taint> = taints.collect();
                let has_all_labels = details.is_some() && own.is_none_or(|own| !own.more_labels);
                all.push(SeenNode { is_declared: false, ..seen(node, &taints, has_all_labels) });
            }
        }
        None => {
            for declared in &spec.nodes {
                all.extend(declared.nodes().map(|node| seen(node, &declared.taints, false)));
            }
            all.sort_by(|a, b| a.node.name.cmp(&b.node.name));
        }
    }
    if let Some(growth) = &spec.growth {
        let existing: Vec<Node> = all.iter().map(|seen| seen.node.clone()).collect();
        let common = common_labels(&existing);
        for (mut node, pool) in growth.added(&existing, &spec.limits) {
            // A pool of another size has another machine type. Nodes keep up to a quarter of their CPU for the system.
            let is_alike = |first: &Node| first.allocatable.cpu.0.abs_diff(pool.cpu.0) <= pool.cpu.0 / 4;
            let has_type = existing.first().is_some_and(is_alike);
            for (key, value) in common.iter().filter(|(key, _)| has_type || **key != INSTANCE_TYPE) {
                node.labels.entry((*key).to_owned()).or_insert_with(|| (*value).to_owned());
            }
            node.labels.insert(scheduling::HOSTNAME.into(), node.name.clone());
            // Under `ignoreRates`, a type that it has taken from reported nodes selects no rates.
            let is_declared = !spec.limits.ignore_rates || pool.machine_type.is_some();
            all.push(SeenNode { is_added: true, is_declared, ..seen(node, &pool.taints, true) });
        }
    }
    all
}

/// Returns the labels that an added node has unless its pool says otherwise: those that all existing nodes share, and Linux as its system.
fn common_labels(nodes: &[Node]) -> BTreeMap<&str, &str> {
    let mut common = BTreeMap::from([(scheduling::OS, "linux")]);
    let shared = nodes.iter().take(1).flat_map(|first| &first.labels).filter(|(key, value)| {
        key.len() + value.len() <= LABEL_BYTES_MAX
            && nodes.iter().all(|node| node.labels.get(*key) == Some(*value))
    });
    common.extend(shared.take(COMMON_LABELS_MAX).map(|(key, value)| (key.as_str(), value.as_str())));
    common
}

impl PlannedCluster {
    pub(crate) fn new(
        cluster: &Cluster,
        rates: &ClusterRates<'_>,
        state: Option<&ClusterState>,
        maintenance: &CurrentMaintenance<'_>,
        (extended, rules): (&ExtendedResources, &KnownRules),
        is_closed: bool,
    ) -> Self {
        let mut doubts = Doubts::default();
        let intensity = doubts.note(RateKind::GridIntensity, rates.intensity(rates.now));
        let mut egress = Raw::default();
        let [price, energy] = rates.egress().map(|rate| rate.value);
        egress[Objective::Cost] = price;
        egress[Objective::Energy] = energy;
        egress[Objective::Carbon] = energy * intensity;
        let unstarted = state.into_iter().flat_map(|state| state.unstarted());
        let mut info = Self {
            name: cluster.name().to_owned(),
            document: cluster.clone(),
            status: state.map_or(ClusterStatus::Unknown, |state| state.status),
            is_closed,
            maintenance: maintenance.until(cluster),
            nodes: Vec::new(),
            sets: NodeSets::default(),
            unready: Vec::new(),
            node_types: Vec::new(),
            pue: doubts.note(RateKind::Pue, rates.pue()),
            intensity,
            electricity: rates.electricity(rates.now).map(|rate| doubts.note(RateKind::Electricity, rate)),
            doubts,
            lapses: [0.0; 3],
            outlook: Vec::new(),
            egress,
            largest: [0; RESOURCES],
            sum: [0; RESOURCES],
            existing: None,
            offers: state.and_then(|state| state.details.offers.clone()),
            stuck: unstarted.filter(|(_, unstarted)| unstarted.stuck).map(|(name, _)| name.clone()).collect(),
        };
        let mut first_of_types = Vec::new();
        for seen in seen_nodes(cluster, state).into_iter().map(Arc::new) {
            let (node, is_declared) = (&seen.node, seen.is_declared);
            let node_type = NodeType {
                count: u32::from(!seen.is_added),
                allocatable: extended.amounts(&node.allocatable),
                price: info.doubts.note(RateKind::Price, rates.price(node, is_declared, rates.now)),
                power: info.doubts.note(RateKind::Power, rates.power(node, is_declared)),
                energy: rates.own_power(node, is_declared).value.per_vcpu(node),
                bandwidth: rates.bandwidth(node, is_declared).value,
            };
            info.add_node(&seen, extended, node_type);
            if first_of_types.len() < info.node_types.len() {
                first_of_types.push(seen);
            }
        }
        let types = first_of_types.iter().zip(&info.node_types).map(|(seen, nodes)| (&**seen, nodes.count));
        let types: Vec<_> = types.collect();
        if rates.looks_ahead() {
            info.outlook = outlook(rates, &types);
        }
        if !info.doubts.stale.is_empty() {
            info.lapses = lapses(rates, &types);
        }
        if info.nodes.iter().any(|node| node.seen.is_added) {
            let existing = info.nodes.iter().filter(|node| !node.seen.is_added);
            info.existing = Some(sum_and_largest(existing.map(|node| &node.free)).0);
        }
        info.sets = NodeSets::new(&mut info.nodes, rules);
        (info.sum, info.largest) = sum_and_largest(info.open_nodes().iter().map(|node| &node.free));
        info
    }

    /// Returns everything that decides what pods add to the objective function here. Clusters with equal results have equal costs for the
    /// same pods. Floating-point numbers are compared by their bits.
    ///
    /// It names every field, so that a new one does not compile until it is decided whether costs depend on it.
    pub(crate) fn rates(&self) -> Vec<u64> {
        let Self {
            node_types,
            pue,
            intensity,
            electricity,
            // Part of the price of a move, which is computed for each cluster.
            doubts: _,
            lapses: _,
            outlook: _,
            // Part of the costs of dependencies, which are computed for each cluster.
            egress: _,
            // These decide whether pods fit, not what they cost.
            name: _,
            document: _,
            status: _,
            is_closed: _,
            maintenance: _,
            nodes: _,
            sets: _,
            unready: _,
            largest: _,
            sum: _,
            existing: _,
            offers: _,
            stuck: _,
        } = self;
        let mut rates = vec![pue.to_bits(), intensity.to_bits(), electricity.unwrap_or(0.0).to_bits()];
        for NodeType { count, allocatable, price, power, energy: _, bandwidth } in node_types {
            rates.extend([u64::from(*count), price.to_bits(), *bandwidth]);
            rates.extend(match power {
                Power::Model(PowerModel { idle_watts, max_watts }) => {
                    [idle_watts.to_bits(), max_watts.to_bits()]
                }
                Power::PerVcpu(energy) => [u64::MAX, energy.to_bits()],
            });
            rates.extend(allocatable);
        }
        rates
    }

    /// Returns the nodes that take pods without tolerations.
    pub(crate) fn open_nodes(&self) -> &[PlannedNode] {
        &self.nodes[..self.sets.open]
    }

    /// Returns the millionths that break a tie in favour of room that exists: one where other components may have taken that room, and
    /// two where it is too small for these pods alone.
    pub(crate) fn reluctance(&self, pods: &[(PodCount, Amounts)]) -> i64 {
        let Some(existing) = &self.existing else { return 0 };
        let times =
            |count: &PodCount| if let PodCount::Replicas(count) = count { u64::from(*count) } else { 1 };
        let wanted = |i: usize| {
            pods.iter().map(|(count, pod)| pod[i].saturating_mul(times(count))).fold(0, u64::saturating_add)
        };
        1 + i64::from((0..RESOURCES).any(|i| wanted(i) > existing[i]))
    }

    fn add_node(&mut self, seen: &Arc<SeenNode>, extended: &ExtendedResources, node_type: NodeType) {
        let alike = |known: &NodeType| NodeType { count: node_type.count, ..*known } == node_type;
        let index = self.node_types.iter().position(alike).unwrap_or(self.node_types.len());
        match self.node_types.get_mut(index) {
            Some(known) => known.count += node_type.count,
            None => self.node_types.push(node_type),
        }
        if !seen.node.ready {
            self.unready.push(seen.node.name.clone());
            return;
        }
        let foreign = extended.amounts(&seen.node.foreign);
        let free = std::array::from_fn(|i| node_type.allocatable[i].saturating_sub(foreign[i]));
        self.nodes.push(PlannedNode { free, node_type: index, seen: seen.clone() });
    }
}
