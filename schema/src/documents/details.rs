//! Details of components that agents report beyond version 1 of the formats.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::external::ExternalAddress;
use super::offers::Offers;
use crate::ComponentRef;
use crate::features::Features;

/// The part of a report beyond version 1 of the formats. It is small, because most components have nothing to add.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct Details {
    /// The features of releases that the agent understands. They decide how calls between clusters are rendered.
    pub features: Features,
    /// Details by `application/component`. Components without any are left out.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub components: BTreeMap<ComponentRef, ComponentDetails>,
    /// The PersistentVolumeClaims and other objects that components have left behind, sorted.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub kept_claims: Vec<KeptClaim>,
    /// The addresses of the first nodes that are ready, at which node ports answer: the public one, if a node has one.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub node_addresses: Vec<String>,
    /// The internal addresses of the first nodes that are ready. Empty if `nodeAddresses` are the same.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub internal_addresses: Vec<String>,
    /// The node ports that a Service of the fleet cannot have in this cluster, because others hold them.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub refused_node_ports: BTreeSet<u16>,
    /// Details of nodes by name. Nodes without any are left out. Absent: the agent does not report them, so nothing is known of the
    /// taints of its nodes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub nodes: Option<BTreeMap<String, NodeDetails>>,
    /// The UID of the namespace `kube-system`, which identifies the cluster whatever its name is. Absent: unknown.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cluster_id: Option<String>,
    /// What the agent has observed, by `application/component`. Components without anything are left out.
    /// Absent: the agent is older, or has not read the claims and pods of its cluster yet.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub observed: Option<BTreeMap<ComponentRef, Observed>>,
    /// True if the agent has started and has not measured its round trips yet.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub measuring: bool,
    /// The kinds, classes and quotas of the cluster. Absent: unknown, or unchanged in a report that has only changes of components.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub offers: Option<Arc<Offers>>,
    /// What has not started, by `application/component`. Components without anything are left out.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub unstarted: BTreeMap<ComponentRef, Unstarted>,
    /// What the nodes really cost. Absent: the agent is older, or has not read the prices yet.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub prices: Option<Arc<MeasuredPrices>>,
}

impl Details {
    /// Returns the public and the internal addresses of the first nodes.
    pub fn all_addresses(&self) -> BTreeSet<&String> {
        self.node_addresses.iter().chain(&self.internal_addresses).collect()
    }

    /// Returns whether a lead of version 2 would lose something that protects data or work.
    pub fn has_observations(&self) -> bool {
        self.observed.as_ref().is_some_and(|observed| !observed.is_empty())
            || self.kept_claims.iter().any(|kept| !kept.kind.is_empty())
    }

    /// Returns what the agent has observed of a component, if anything.
    pub fn observed(&self, application: &str, component: &str) -> Option<&Observed> {
        self.observed.as_ref().filter(|all| !all.is_empty())?.get(&ComponentRef::new(application, component))
    }
}

/// The prices of nodes that an agent has read, for example those of OpenCost.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct MeasuredPrices {
    /// When they were read. An agent confirms prices that do not change every few hours.
    pub time: Timestamp,
    /// Such as `USD`.
    pub currency: String,
    /// Millionths of the currency per hour, by name of the node. Empty if the agent is not set to read prices.
    pub nodes: BTreeMap<String, u64>,
}

/// What a component has on its cluster that its manifests do not show.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct Observed {
    /// The bound claims that its objects own or its pods mount, and the host paths that pods of its custom resources write.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub data: BTreeSet<String>,
    /// For an operator: the components that have its custom resources here, as `application/component`.
    /// Of its own application, only those with data count.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub operates: BTreeSet<ComponentRef>,
    /// True while a Job of the component runs, also one of a CronJob.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub runs_job: bool,
    /// The names of its CronJobs that have such a Job, or whose state is not known yet.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub cron_jobs: BTreeSet<String>,
    /// Its custom resources that count as Ready only because they have no conditions, such as `Queue.example.org jobs`.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub without_status: BTreeSet<String>,
    /// True if it has `onLost: afterLease`, and the agent holds an object of it that it cannot scale to zero.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub outlives_lease: bool,
}

/// The claims and pods of a component that have not started.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct Unstarted {
    /// The names of its claims, if none of them was ever bound.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub unbound: BTreeSet<String>,
    /// True if none of its pods is on a node, and it is Stalled, or its pods are refused or unschedulable.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub stuck: bool,
    /// True if it is not Ready, and the scheduler finds no node for one of its pods.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub unschedulable: bool,
    /// Since when it is unschedulable. The leads set this, by their own clock.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub since: Option<Timestamp>,
}

/// Details of a node that the scheduler of its cluster takes into account.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct NodeDetails {
    /// The taints that keep pods off the node, such as `gpu=a100:NoSchedule`. Those that Kubernetes adds for the state of the node are left
    /// out, because the state is reported.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub taints: Vec<String>,
    /// True if the node has more labels than the agent reports.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub more_labels: bool,
}

/// Details of one component on one cluster.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct ComponentDetails {
    /// The number of replicas that an autoscaler wants, by the workload that it scales, such as `Deployment.apps web`.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub scaled: BTreeMap<String, u32>,
    /// The Jobs that have succeeded, by name, each with the hash of what it ran.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub succeeded: BTreeMap<String, String>,
    /// The Services of type LoadBalancer, Ingresses and Gateways that have no address yet, and the Services of type NodePort whose pods have
    /// just become Ready, as `Kind name`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub without_address: Vec<String>,
    /// Where callers from outside the cluster reach its Services, Ingresses and Gateways. The node port of `expose` is left
    /// out, because the leads know it.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub addresses: Vec<ExternalAddress>,
}

/// A PersistentVolumeClaim or another object whose component no longer runs on the cluster.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct KeptClaim {
    pub application: String,
    pub component: String,
    pub namespace: String,
    pub name: String,
    /// Identifies this claim, so that a newer claim of the same name is never deleted in its place.
    pub uid: String,
    /// The requested size, such as `20Gi`.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub size: String,
    /// The kind, such as `Cluster.postgresql.cnpg.io`. Empty for a PersistentVolumeClaim.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub kind: String,
    /// Why an object of another kind stays.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub reason: String,
}

impl KeptClaim {
    /// Returns the name of a claim, or `KIND/NAME` for another object, as `kubectl` takes it.
    pub fn title(&self) -> String {
        if self.kind.is_empty() { self.name.clone() } else { format!("{}/{}", self.kind, self.name) }
    }
}
