//! A cluster as planning reads it: its nodes with their free capacity, their prices, their energy and their speed.
//!
//! A rate comes from the first of these that has it: a valid signal, the node itself (its label, or its entry in the
//! `Cluster` document until an agent has reported), the defaults of the cluster, the defaults of the fleet.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use jiff::Timestamp;
use qonnect_schema::documents::cluster::{DeclaredNode, Taint};
use qonnect_schema::documents::fleet::FleetDefaults;
use qonnect_schema::documents::offers::Offers;
use qonnect_schema::documents::snapshot::{ClusterState, ClusterStatus, Node};
use qonnect_schema::{Cluster, ComponentRef, scheduling};

use super::maintenance::CurrentMaintenance;
use super::nodes::{KnownRules, NodeSets, PlannedNode, SeenNode};
use super::raw::Raw;
use super::requests::PodCount;
use super::resources::{Amounts, ExtendedResources, RESOURCES, sum_and_largest};
use super::signals::{ClusterSignals, CurrentSignals, PowerModel};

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
    /// The power that each node draws, if a signal gives it for this cluster.
    pub(crate) power: Option<PowerModel>,
    /// The power that each vCPU draws, if a signal gives it for the processors of this cluster.
    pub(crate) processor: Option<PowerModel>,
    pub(crate) pue: f64,
    /// The intensity of the power grid, in gCO₂e per kWh.
    pub(crate) intensity: f64,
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
    /// kWh per vCPU-hour.
    pub(crate) energy: f64,
    /// Bits per second.
    pub(crate) bandwidth: u64,
}

/// Returns the nodes that the agent has reported, else those of the document.
pub(crate) fn known_nodes(cluster: &Cluster, state: Option<&ClusterState>) -> Vec<Node> {
    let reported = state.and_then(|state| state.nodes.clone());
    reported.unwrap_or_else(|| cluster.spec.nodes.iter().flat_map(DeclaredNode::nodes).collect())
}

/// Returns the known nodes in the order of names, and then those that the cluster may add.
fn seen_nodes(cluster: &Cluster, state: Option<&ClusterState>) -> Vec<SeenNode> {
    let spec = &cluster.spec;
    let seen = |node: Node, taints: &[Taint], has_all_labels: bool| SeenNode {
        taints: scheduling::keeps_new_pods_off(&node, taints),
        has_all_labels,
        admits_extended: spec.extended_resource_toleration,
        is_added: false,
        node,
    };
    let mut all = Vec::new();
    match state.filter(|state| state.nodes.is_some()) {
        Some(reported) => {
            let mut nodes = known_nodes(cluster, state);
            nodes.sort_by(|a, b| a.name.cmp(&b.name));
            spec.limits.apply(&mut nodes);
            let details = reported.details.nodes.as_ref();
            for node in nodes {
                let own = details.and_then(|details| details.get(&node.name));
                let taints =
                    own.into_iter().flat_map(|own| &own.taints).filter_map(|taint| taint.parse().ok());
                let taints: Vec<Taint> = taints.collect();
                all.push(seen(node, &taints, details.is_some() && own.is_none_or(|own| !own.more_labels)));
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
            for (key, value) in &common {
                node.labels.entry((*key).to_owned()).or_insert_with(|| (*value).to_owned());
            }
            node.labels.insert(scheduling::HOSTNAME.into(), node.name.clone());
            all.push(SeenNode { is_added: true, ..seen(node, &pool.taints, true) });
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
        signals: &CurrentSignals<'_>,
        defaults: &FleetDefaults,
        state: Option<&ClusterState>,
        maintenance: &CurrentMaintenance<'_>,
        (extended, rules): (&ExtendedResources, &KnownRules),
        is_closed: bool,
    ) -> Self {
        let ClusterSignals { price, power, processor, pue, intensity, egress } =
            signals.of(cluster, defaults);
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
            power,
            processor,
            pue,
            intensity,
            egress,
            largest: [0; RESOURCES],
            sum: [0; RESOURCES],
            existing: None,
            offers: state.and_then(|state| state.details.offers.clone()),
            stuck: unstarted.filter(|(_, unstarted)| unstarted.stuck).map(|(name, _)| name.clone()).collect(),
        };
        for seen in seen_nodes(cluster, state) {
            let (node, rates) = (&seen.node, &cluster.spec.defaults);
            let node_type = NodeType {
                count: u32::from(!seen.is_added),
                allocatable: extended.amounts(&node.allocatable),
                price: price.unwrap_or_else(|| node.price.or(rates.price).unwrap_or(defaults.price).0),
                energy: node.energy.or(rates.energy).unwrap_or(defaults.energy).0,
                bandwidth: node.bandwidth.or(rates.bandwidth).unwrap_or(defaults.bandwidth).0,
            };
            info.add_node(seen, extended, node_type);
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
            power,
            processor,
            pue,
            intensity,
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
        let bits = |power: &Option<PowerModel>| {
            power.map_or([u64::MAX; 2], |PowerModel { idle_watts, max_watts }| {
                [idle_watts.to_bits(), max_watts.to_bits()]
            })
        };
        let mut rates = vec![pue.to_bits(), intensity.to_bits()];
        rates.extend([bits(power), bits(processor)].as_flattened());
        for NodeType { count, allocatable, price, energy, bandwidth } in node_types {
            rates.extend([u64::from(*count), price.to_bits(), energy.to_bits(), *bandwidth]);
            rates.extend(allocatable);
        }
        rates
    }

    /// Returns the power that a node draws: by the model of the cluster, else by that of its processors.
    pub(crate) fn power_of(&self, node_type: &NodeType) -> Option<PowerModel> {
        let vcpus = node_type.allocatable[0] as f64 / 1000.0;
        let all = |each: PowerModel| PowerModel {
            idle_watts: each.idle_watts * vcpus,
            max_watts: each.max_watts * vcpus,
        };
        self.power.or(self.processor.map(all))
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

    fn add_node(&mut self, seen: SeenNode, extended: &ExtendedResources, node_type: NodeType) {
        let alike = |known: &NodeType| NodeType { count: node_type.count, ..*known } == node_type;
        let index = self.node_types.iter().position(alike).unwrap_or(self.node_types.len());
        match self.node_types.get_mut(index) {
            Some(known) => known.count += node_type.count,
            None => self.node_types.push(node_type),
        }
        if !seen.node.ready {
            self.unready.push(seen.node.name);
            return;
        }
        let foreign = extended.amounts(&seen.node.foreign);
        let free = std::array::from_fn(|i| node_type.allocatable[i].saturating_sub(foreign[i]));
        self.nodes.push(PlannedNode { free, node_type: index, seen: Arc::new(seen) });
    }
}
