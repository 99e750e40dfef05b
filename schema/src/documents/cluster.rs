//! `Cluster`: a cluster of the fleet, with its tier, its region and the rates of its nodes.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use jiff::{SignedDuration, Timestamp};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::document;
use super::node::{INSTANCE_TYPE, Node, Resources, SPOT};
use super::own_machines::{Electricity, NodePower};
use super::tenant::Ports;
use crate::units::{Bandwidth, Bytes, Cpu, EnergyRate, Latency, Money, Span};

document!(
    /// A cluster of the fleet. Selectors match the labels in its `metadata`.
    #[schemars(deny_unknown_fields)]
    Cluster,
    ClusterKind,
    ClusterSpec
);

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ClusterSpec {
    /// The tier of the cluster: `cloud`, `fog`, `edge`, or another word that components use in `tiers`.
    pub tier: String,
    /// The region of the cluster, such as `eu-west`. Components, limits and signals refer to it by this name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub region: Option<String>,
    /// Taints keep components without a matching toleration off the cluster, as taints of Kubernetes nodes do for pods.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub taints: Vec<Taint>,
    /// The address at which other clusters reach exposed components of this one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ingress: Option<Ingress>,
    /// Which addresses of its nodes other clusters call if there is no `ingress`. Default: `public`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node_addresses: Option<NodeAddresses>,
    /// Other clusters cannot connect to this one, for example because it is behind NAT. Components that others call do not run here, unless
    /// `colocate` keeps them together with their callers, or there is a `relay`. Default: `false`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub outbound_only: bool,
    /// With `outboundOnly` and `connectivity: tls`: the cluster that passes on the calls of others. Proxies on this cluster keep connections to it
    /// open.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub relay: Option<String>,
    /// The node ports that leads may choose for exposed Services, such as `{from: 31000, to: 31999}`. Firewalls between the clusters have to let them
    /// through. A component keeps its node port when it moves, so the ranges of all clusters have to overlap. Default: 30000 to 32767.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node_ports: Option<Ports>,
    /// The processor family of the nodes. It selects the power model of `processors` in a `Signals` document.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub processor: Option<String>,
    /// Where machines of your own stand, as a code of ISO 3166, such as `DE` or `US-CA`. It selects the carbon intensity in the catalog and
    /// in feeds. Clusters of AWS, Google and Azure need none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(regex(pattern = r"^[A-Z]{2}(-[A-Z0-9]{1,3})?$"))]
    pub country: Option<String>,
    /// The name of the power grid in feeds and signals, such as `DK-DK1`. Default: `country`, or that of the provider's region.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(regex(pattern = r"^[A-Za-z0-9][-A-Za-z0-9_]{0,31}$"))]
    pub grid_zone: Option<String>,
    /// The power that each node draws, such as `{idleWatts: 3, maxWatts: 7}`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub power: Option<NodePower>,
    /// Total energy of the site divided by that of its servers, such as `1.2`. Machines without cooling have `1`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1.0))]
    pub pue: Option<f64>,
    /// What you pay for the electricity of machines of your own. It adds to the price of their nodes, which then is 0 unless you set it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub electricity: Option<Electricity>,
    /// The share that you pay less than the prices of the catalog, such as `0.3`. Spot nodes get none. Default: `0`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0.0, max = 1.0))]
    pub discount: Option<f64>,
    /// Energy, price and bandwidth of the nodes that do not set their own.
    #[serde(default)]
    pub defaults: NodeRates,
    /// Round trips from this cluster to others.
    #[serde(default)]
    pub latency: LatencyTable,
    /// The price and the energy of data that leaves this cluster for another one.
    #[serde(default, skip_serializing_if = "EgressRates::is_absent")]
    pub egress: EgressRates,
    /// The expected nodes. They count as the capacity until the agent of the cluster reports the real ones, and for
    /// `qonnect plan` without a running fleet.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub nodes: Vec<DeclaredNode>,
    /// The nodes that an autoscaler adds when pods wait for one. They count as room. Default: the cluster does not grow.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub growth: Option<Growth>,
    /// The API server runs the admission plugin ExtendedResourceToleration, as on EKS, AKS and GKE: a pod that requests an extended
    /// resource, such as `nvidia.com/gpu`, tolerates the taint of that name. Default: `false`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub extended_resource_toleration: bool,
    /// The most that the agent of this cluster may claim. What it reports beyond that does not count, so that a stolen credential draws no
    /// components to the cluster. Default: everything counts.
    #[serde(default, skip_serializing_if = "ClaimLimits::is_absent")]
    pub limits: ClaimLimits,
    /// Places nothing new on this cluster. Components that run there stay. Default: `false`.
    #[serde(default)]
    pub cordon: bool,
    /// Moves all components to other clusters, and places nothing new here. Default: `false`.
    #[serde(default)]
    pub drain: bool,
    /// Confirms that nothing runs on this cluster any more, for example because it is switched off. Its components are
    /// placed elsewhere at once, including those that must not run twice. If the cluster answers nevertheless, it is
    /// drained. Default: `false`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub fenced: bool,
}

/// The nodes that an autoscaler, such as Cluster Autoscaler or Karpenter, may add.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Growth {
    /// The node pools. `count` is the maximum of a pool, with the nodes that it has already: those that have all of its `labels`.
    #[schemars(length(min = 1, max = 32))]
    pub nodes: Vec<DeclaredNode>,
    /// How long pods may wait for a node before their component is tried on another cluster. Default: `10m`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub within: Option<Span>,
}

/// The most nodes of one pool that a plan adds. Each costs planning as much as a real one; further ones count once these have come.
pub(crate) const ADDED_MAX: u32 = 500;

impl Growth {
    /// Returns the nodes that may come beside those that exist, within the limits of the cluster, each with its pool.
    pub fn added(&self, nodes: &[Node], limits: &ClaimLimits) -> Vec<(Node, &DeclaredNode)> {
        let mut free: Vec<u32> = self.nodes.iter().map(|pool| pool.count).collect();
        let (mut cpu, mut memory) = limits.amounts();
        // A node that is still starting is no room yet, so the node that stands in for it has to stay.
        for node in nodes.iter().filter(|node| node.ready) {
            let has = |pool: &DeclaredNode| {
                pool.labels.iter().all(|(key, value)| node.labels.get(key) == Some(value))
            };
            let pools = self.nodes.iter().enumerate().filter(|(_, pool)| has(pool));
            let nearest = pools.min_by_key(|(_, pool)| {
                (Reverse(pool.labels.len()), pool.cpu.0.abs_diff(node.allocatable.cpu.0))
            });
            if let Some((at, _)) = nearest {
                free[at] = free[at].saturating_sub(1);
            }
            cpu = cpu.saturating_sub(node.allocatable.cpu.0);
            memory = memory.saturating_sub(node.allocatable.memory.0);
        }
        let mut added = Vec::new();
        for (pool, free) in self.nodes.iter().zip(free) {
            for node in pool.nodes().take(free.min(ADDED_MAX) as usize) {
                let Some(left) = cpu.checked_sub(pool.cpu.0).zip(memory.checked_sub(pool.memory.0)) else {
                    break;
                };
                (cpu, memory) = left;
                added.push((Node { name: format!("new node {}", node.name), ..node }, pool));
            }
        }
        added
    }

    /// Returns when the wait for a node ends that began at `since`.
    pub fn wait_ends(&self, since: Timestamp) -> Timestamp {
        let within = self.within.unwrap_or(Span::from_secs(600)).as_duration();
        since
            .checked_add(SignedDuration::try_from(within).unwrap_or(SignedDuration::MAX))
            .unwrap_or(Timestamp::MAX)
    }
}

/// The most that counts of what an agent reports about its cluster.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ClaimLimits {
    /// The CPU that all nodes have together for pods, such as `64`. Default: no limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cpu: Option<Cpu>,
    /// The memory that all nodes have together for pods, such as `256Gi`. Default: no limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub memory: Option<Bytes>,
    /// Ignores the rates, machine types and regions in the labels of nodes, and measured prices. This document and signals count instead. Default: `false`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub ignore_rates: bool,
}

impl ClaimLimits {
    fn is_absent(&self) -> bool {
        *self == Self::default()
    }

    fn amounts(&self) -> (u64, u64) {
        (self.cpu.map_or(u64::MAX, |cpu| cpu.0), self.memory.map_or(u64::MAX, |memory| memory.0))
    }

    /// Takes away what the nodes have beyond the limits, beginning with the last ones.
    pub fn apply(&self, nodes: &mut [Node]) {
        let (mut cpu, mut memory) = self.amounts();
        for node in nodes {
            let Resources { cpu: own_cpu, memory: own_memory, .. } = &mut node.allocatable;
            own_cpu.0 = own_cpu.0.min(cpu);
            own_memory.0 = own_memory.0.min(memory);
            cpu -= own_cpu.0;
            memory -= own_memory.0;
            if self.ignore_rates {
                (node.price, node.energy, node.bandwidth) = (None, None, None);
            }
        }
    }
}

/// Keeps components without a matching toleration off the cluster.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Taint {
    pub key: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value: Option<String>,
    pub effect: TaintEffect,
}

/// The effect of a taint on components that do not tolerate it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
pub enum TaintEffect {
    /// Places no such component here. Those that run here stay.
    NoSchedule,
    /// Places no such component here, and moves those that run here away.
    NoExecute,
}

/// The addresses at which other clusters call the nodes of a cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum NodeAddresses {
    /// The `ExternalIP` of a node that has one, and else its `InternalIP`.
    Public,
    /// The `InternalIP`, for clusters that share a network.
    Internal,
}

/// The address of the cluster for components on other clusters.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Ingress {
    /// A host name or an IP address, without scheme and port, such as `fog-1.example.org`.
    #[schemars(length(min = 1, max = 253), regex(pattern = r"^[A-Za-z0-9.:-]+$"))]
    pub address: String,
    /// The TCP port at which agents of other clusters measure the round trip. It need not be open: a refused connection
    /// is an answer, too. Default: `443`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1))]
    pub port: Option<u16>,
}

/// Rates of a node that Kubernetes does not know. A rate that is missing comes from the next wider default: the node,
/// its cluster, the fleet.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct NodeRates {
    /// Energy in kWh per vCPU-hour, such as `0.0026`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub energy: Option<EnergyRate>,
    /// Price in currency per node-hour, such as `0.12`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub price: Option<Money>,
    /// Bits per second, such as `1G`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bandwidth: Option<Bandwidth>,
}

/// Rates of data that leaves the cluster for another one. A rate that is missing comes from a signal or from
/// `defaults.egress` of `fleet.yaml`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct EgressRates {
    /// Price in currency per GB, such as `0.02`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub price: Option<Money>,
    /// Energy that the network uses, in kWh per GB, such as `0.001`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0.0))]
    pub energy: Option<f64>,
}

impl EgressRates {
    fn is_absent(&self) -> bool {
        *self == Self::default()
    }
}

/// Round trips from this cluster to others. An entry for a cluster takes precedence over one for its region.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct LatencyTable {
    /// By name of the other cluster, such as `{fog-1: 12ms}`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub clusters: BTreeMap<String, Latency>,
    /// By region of the other cluster, such as `{eu-west: 30ms}`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub regions: BTreeMap<String, Latency>,
}

/// An expected node, or several equal ones.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct DeclaredNode {
    /// The name of the node. With a `count` above 1, each node gets a number behind it, such as `worker-1`.
    pub name: String,
    /// The number of equal nodes. Default: `1`.
    #[serde(default = "one")]
    #[schemars(range(min = 1, max = 10000))]
    pub count: u32,
    /// The machine type of AWS, Google or Azure, such as `m6i.xlarge`. It selects the rates in the catalog.
    #[serde(default, rename = "type", skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 63))]
    pub machine_type: Option<String>,
    /// Whether the nodes are spot machines. Default: `false`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub spot: bool,
    /// The CPU that pods may request on each node, such as `4`.
    pub cpu: Cpu,
    /// The memory that pods may request on each node, such as `16Gi`.
    pub memory: Bytes,
    /// The ephemeral storage that pods may request on each node, such as `100Gi`. Default: `0`.
    #[serde(default)]
    pub storage: Bytes,
    /// The number of pods that fit on each node. Default: `110`.
    #[serde(default = "pods")]
    pub pods: u32,
    /// Extended resources of each node by name, such as `{nvidia.com/gpu: 1}`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub extended: BTreeMap<String, u64>,
    /// Labels of each node, such as `{kubernetes.io/arch: arm64}`. The nodes may have further ones.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub labels: BTreeMap<String, String>,
    /// The taints of each node.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub taints: Vec<Taint>,
    /// Energy in kWh per vCPU-hour. Default: that of the cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub energy: Option<EnergyRate>,
    /// Price in currency per node-hour. Default: that of the cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub price: Option<Money>,
    /// Bits per second, such as `1G`. Default: that of the cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bandwidth: Option<Bandwidth>,
}

impl DeclaredNode {
    /// Returns the nodes as an agent would report them. With a `count` above 1, their names get a number.
    pub fn nodes(&self) -> impl Iterator<Item = Node> {
        let mut labels = self.labels.clone();
        labels.extend(self.machine_type.clone().map(|name| (INSTANCE_TYPE.to_owned(), name)));
        labels.extend(self.spot.then(|| (SPOT[0].0.to_owned(), SPOT[0].1.to_owned())));
        (1..=self.count).map(move |number| Node {
            name: if self.count == 1 { self.name.clone() } else { format!("{}-{number}", self.name) },
            allocatable: Resources {
                cpu: self.cpu,
                memory: self.memory,
                storage: self.storage,
                pods: self.pods,
                extended: self.extended.clone(),
            },
            ready: true,
            labels: labels.clone(),
            energy: self.energy,
            price: self.price,
            bandwidth: self.bandwidth,
            ..Default::default()
        })
    }
}

fn one() -> u32 {
    1
}

/// Returns the highest number of pods on a node, which is the default of the kubelet.
fn pods() -> u32 {
    110
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_agent_claims_no_more_than_the_limits() {
        let node = |name: &str, cpu| Node {
            name: name.into(),
            allocatable: Resources { cpu: Cpu(cpu), memory: Bytes(10), ..Default::default() },
            price: Some(Money(0.0)),
            ..Default::default()
        };
        let claimed = [node("a", 3_000), node("b", 100_000_000), node("c", 1_000)];
        let after = |limits: ClaimLimits| {
            let mut nodes = claimed.clone();
            limits.apply(&mut nodes);
            nodes.map(|node| (node.allocatable.cpu.0, node.allocatable.memory.0, node.price.is_some()))
        };
        assert_eq!(
            after(ClaimLimits::default()),
            [(3_000, 10, true), (100_000_000, 10, true), (1_000, 10, true)]
        );
        let limits = ClaimLimits { cpu: Some(Cpu(8_000)), memory: Some(Bytes(15)), ignore_rates: true };
        assert_eq!(after(limits), [(3_000, 10, false), (5_000, 5, false), (0, 0, false)]);
    }
}
