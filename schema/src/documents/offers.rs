//! What a cluster offers to components beside its nodes: kinds, classes, and the quotas of namespaces.

use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// What a cluster offers beside its nodes. What is absent is unknown, and keeps no component off the cluster.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct Offers {
    /// The kinds that the cluster serves, by API group.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub groups: Option<BTreeMap<String, ApiGroup>>,
    /// The applications that may write restricted kinds.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub trusted: BTreeSet<String>,
    /// The namespaces whose accounts have got further roles from people. Their applications may be able to write restricted kinds.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub granted: BTreeSet<String>,
    /// With the classes of volumes that people made, which need no StorageClass.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub storage_classes: Option<Classes>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ingress_classes: Option<Classes>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub gateway_classes: Option<Classes>,
    /// What the ResourceQuotas of each namespace leave to components.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub quotas: BTreeMap<String, Quota>,
}

/// The kinds of one API group, by the applications that may write them.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct ApiGroup {
    /// All applications may write these.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub writable: BTreeSet<String>,
    /// Only trusted applications may write these.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub restricted: BTreeSet<String>,
    /// The configuration of the agent allows these to no application.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub forbidden: BTreeSet<String>,
    /// True if the group did not answer, so that it may have more kinds.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub incomplete: bool,
}

/// The classes of one kind.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct Classes {
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub names: BTreeSet<String>,
    /// The class of objects that name none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub default: Option<String>,
}

/// Amounts by their names in a ResourceQuota, such as `requests.cpu`. CPU is in thousandths.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(transparent)]
pub struct Quota(pub(crate) BTreeMap<String, u64>);

/// A kind whose objects are classes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum ClassKind {
    Storage,
    Ingress,
    Gateway,
}

impl Offers {
    pub fn classes(&self, kind: ClassKind) -> Option<&Classes> {
        match kind {
            ClassKind::Storage => self.storage_classes.as_ref(),
            ClassKind::Ingress => self.ingress_classes.as_ref(),
            ClassKind::Gateway => self.gateway_classes.as_ref(),
        }
    }
}

impl ApiGroup {
    pub fn may_serve(&self, kind: &str) -> bool {
        self.incomplete
            || [&self.writable, &self.restricted, &self.forbidden].iter().any(|all| all.contains(kind))
    }
}

impl ClassKind {
    pub const ALL: [Self; 3] = [Self::Storage, Self::Ingress, Self::Gateway];

    pub fn group(self) -> &'static str {
        match self {
            Self::Storage => "storage.k8s.io",
            Self::Ingress => "networking.k8s.io",
            Self::Gateway => "gateway.networking.k8s.io",
        }
    }

    pub fn kind(self) -> &'static str {
        match self {
            Self::Storage => "StorageClass",
            Self::Ingress => "IngressClass",
            Self::Gateway => "GatewayClass",
        }
    }

    /// Returns the name of its resource in rules of RBAC.
    pub fn plural(self) -> String {
        format!("{}es", self.kind().to_lowercase())
    }
}

/// Returns whether a class is the default of its kind.
pub fn is_default_class(class: &Value) -> bool {
    const NAMES: [&str; 3] = [
        "storageclass.kubernetes.io/is-default-class",
        "storageclass.beta.kubernetes.io/is-default-class",
        "ingressclass.kubernetes.io/is-default-class",
    ];
    NAMES.iter().any(|name| class["metadata"]["annotations"][*name] == "true")
}
