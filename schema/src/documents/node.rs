//! Nodes and their resources, as agents report them and as planning counts them.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::units::{Bandwidth, Bytes, Cpu, EnergyRate, Money};

/// A node of a cluster.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Node {
    pub name: String,
    /// The resources that pods may request, as in `status.allocatable` of the Kubernetes node.
    pub allocatable: Resources,
    /// The requests of pods that QONNECT did not place.
    #[serde(default)]
    pub foreign: Resources,
    pub ready: bool,
    #[serde(default)]
    /// True if Kubernetes places no new pods on the node, for example because it is cordoned.
    pub unschedulable: bool,
    /// Pressure conditions of the node that are true, such as `MemoryPressure`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub pressures: Vec<String>,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub labels: BTreeMap<String, String>,
    /// Energy in kWh per vCPU-hour. Absent: that of the cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub energy: Option<EnergyRate>,
    /// Price in currency per node-hour. Absent: that of the cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub price: Option<Money>,
    /// Bits per second. Absent: that of the cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bandwidth: Option<Bandwidth>,
}

/// The label with the machine type of a node.
pub const INSTANCE_TYPE: &str = "node.kubernetes.io/instance-type";

/// The label with the provider's region of a node.
pub const REGION: &str = "topology.kubernetes.io/region";

/// The labels of spot machines, each with its value. Declared nodes get the first.
pub const SPOT: [(&str, &str); 6] = [
    ("qonnect.io/spot", "true"),
    ("eks.amazonaws.com/capacityType", "SPOT"),
    ("karpenter.sh/capacity-type", "spot"),
    ("cloud.google.com/gke-spot", "true"),
    ("cloud.google.com/gke-preemptible", "true"),
    ("kubernetes.azure.com/scalesetpriority", "spot"),
];

/// The conditions that keep pods off a node while they are true, each with the taint that Kubernetes adds for it. Many
/// distributions add conditions of their own that are true on healthy nodes, such as `EtcdIsVoter` on K3s and `KernelReady`
/// on EKS.
pub const PRESSURES: [(&str, &str); 4] = [
    ("MemoryPressure", "node.kubernetes.io/memory-pressure"),
    ("DiskPressure", "node.kubernetes.io/disk-pressure"),
    ("PIDPressure", "node.kubernetes.io/pid-pressure"),
    ("NetworkUnavailable", "node.kubernetes.io/network-unavailable"),
];

/// Returns whether a condition keeps pods off a node while it is true.
pub fn is_pressure(condition: &str) -> bool {
    PRESSURES.iter().any(|(pressure, _)| *pressure == condition)
}

impl Node {
    pub fn is_spot(&self) -> bool {
        SPOT.iter().any(|(key, value)| self.labels.get(*key).is_some_and(|own| own == value))
    }

    /// Returns the pressures that keep pods off the node. Agents of version 1 report every condition that is true.
    pub fn real_pressures(&self) -> impl Iterator<Item = &str> {
        self.pressures.iter().map(String::as_str).filter(|condition| is_pressure(condition))
    }
}

/// Amounts of CPU, memory and other resources.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct Resources {
    pub cpu: Cpu,
    pub memory: Bytes,
    /// Ephemeral storage.
    pub storage: Bytes,
    pub pods: u32,
    /// Extended resources by name, such as `nvidia.com/gpu`.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub extended: BTreeMap<String, u64>,
}

/// The beginning of the names of huge pages, such as `hugepages-2Mi`.
pub(crate) const HUGE_PAGES: &str = "hugepages-";

impl Resources {
    /// Returns whether this is the name of a resource that only some nodes have: one that begins with a domain, or huge pages.
    pub fn is_extended(name: &str) -> bool {
        name.contains('/') || name.starts_with(HUGE_PAGES)
    }

    /// Returns the sum of both, resource by resource.
    pub fn plus(&self, other: &Self) -> Self {
        self.each(other, u64::saturating_add)
    }

    /// Returns what is left after `other` is taken away, resource by resource. Nothing falls below zero.
    pub fn minus(&self, other: &Self) -> Self {
        self.each(other, u64::saturating_sub)
    }

    /// Returns the larger amount of each resource.
    pub fn larger(&self, other: &Self) -> Self {
        self.each(other, u64::max)
    }

    fn each(&self, other: &Self, combine: fn(u64, u64) -> u64) -> Self {
        let names = self.extended.keys().chain(other.extended.keys());
        let amount = |all: &Self, name: &String| all.extended.get(name).copied().unwrap_or(0);
        let extended = names.map(|name| (name.clone(), combine(amount(self, name), amount(other, name))));
        let pods = combine(u64::from(self.pods), u64::from(other.pods));
        Self {
            cpu: Cpu(combine(self.cpu.0, other.cpu.0)),
            memory: Bytes(combine(self.memory.0, other.memory.0)),
            storage: Bytes(combine(self.storage.0, other.storage.0)),
            pods: u32::try_from(pods).unwrap_or(u32::MAX),
            extended: extended.collect(),
        }
    }
}
