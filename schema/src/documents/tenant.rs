//! `Tenant`: what the applications of one team may use, in `tenants/`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::document;
use super::selector::ClusterSelector;
use crate::units::{Bytes, Cpu};

document!(
    /// What the applications of one team may use, in the file `tenants/<name>.yaml`. Who may write this file decides it, so it is outside of
    /// `apps/`.
    #[schemars(deny_unknown_fields)]
    Tenant,
    TenantKind,
    TenantSpec
);

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct TenantSpec {
    /// The applications of the tenant, by the names of their folders below `apps/`, such as `[shop, pay-*]`. A `*` at the end stands for
    /// any rest.
    #[schemars(length(min = 1))]
    pub applications: Vec<String>,
    /// The namespaces that belong to the tenant, such as `[pay-*]`. An application may always use the namespace of its own name. Default:
    /// none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub namespaces: Vec<String>,
    /// The kinds that the applications may contain, as `Kind` or `Kind.group`, such as `[Service, Deployment.apps]`. Default: all kinds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub kinds: Option<Vec<String>>,
    /// The clusters on which the applications may run. Default: all clusters.
    #[serde(default, skip_serializing_if = "ClusterSelector::is_empty")]
    pub cluster_selector: ClusterSelector,
    /// The host names that belong to the tenant, for Ingresses and routes, such as `[shop.example.org, "*.pay.example.org"]`. Default: any
    /// host that belongs to no other tenant.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hosts: Option<Vec<String>>,
    /// The node ports that belong to the tenant. Default: any port that belongs to no other tenant.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node_ports: Option<Ports>,
    /// The highest `priority` that the applications may have. Default: `0`.
    #[serde(default)]
    pub max_priority: i32,
    /// The most that all applications of the tenant may request together. Default: no limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub quota: Option<Quota>,
    /// The service account that writes the objects of each application. It has to be in the namespace of the application. Default: as the
    /// agent's configuration says.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253))]
    pub service_account_name: Option<String>,
    /// What the pods of the applications may do on their nodes, by the Pod Security Standards of Kubernetes. It applies to all pods in their
    /// namespaces. Default: `baseline`.
    #[serde(default)]
    pub pod_security: PodSecurity,
}

/// A range of node ports.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Ports {
    /// The first port, which is at least 1.
    #[schemars(range(min = 1, max = 65535))]
    pub from: u16,
    /// The last port.
    #[schemars(range(min = 1, max = 65535))]
    pub to: u16,
}

impl Ports {
    pub fn contains(&self, port: u64) -> bool {
        (u64::from(self.from)..=u64::from(self.to)).contains(&port)
    }
}

/// The sum of what pods request, with all their replicas.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Quota {
    /// Such as `20` or `500m`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cpu: Option<Cpu>,
    /// Such as `64Gi`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub memory: Option<Bytes>,
    /// The number of pods.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pods: Option<u32>,
}

/// A level of the Pod Security Standards.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum PodSecurity {
    /// No restriction.
    Privileged,
    /// Pods do not reach the node: no privileged containers, no host namespaces and no host paths.
    #[default]
    Baseline,
    /// Pods also run without root and without further rights.
    Restricted,
}

impl PodSecurity {
    /// Returns the value of the label of the namespace.
    pub fn level(self) -> &'static str {
        match self {
            Self::Privileged => "privileged",
            Self::Baseline => "baseline",
            Self::Restricted => "restricted",
        }
    }
}

/// Returns whether one of the entries matches a name. A `*` at the end of an entry stands for any rest.
pub fn matches_any(entries: &[String], name: &str) -> bool {
    entries.iter().any(|entry| match entry.strip_suffix('*') {
        Some(prefix) => name.starts_with(prefix),
        None => entry == name,
    })
}

impl Tenant {
    pub fn has_application(&self, name: &str) -> bool {
        matches_any(&self.spec.applications, name)
    }

    /// Returns whether a namespace belongs to the tenant: it is listed, or it has the name of one of its applications.
    pub fn has_namespace(&self, name: &str) -> bool {
        matches_any(&self.spec.namespaces, name) || self.has_application(name)
    }
}
