//! The rights that the agent's own account needs, whatever the release contains.
//!
//! `qonnect-agent check` tests them. Every test with a real API server fails if the agent uses a right that is not here.

use crate::election::{COPY, LEASE};
use crate::inventory::NAMESPACE;

/// Verbs on a resource, and what goes wrong without them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Need {
    pub when: When,
    pub group: &'static str,
    pub resource: &'static str,
    /// `None`: all namespaces.
    pub namespace: Option<&'static str>,
    /// `None`: all objects.
    pub name: Option<&'static str>,
    pub verbs: &'static [&'static str],
    pub consequence: &'static str,
}

/// The agents that need a right.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum When {
    Always,
    /// Those that make the accounts of applications.
    MakesAccounts,
    /// Those that do not, and so have to look into namespaces themselves.
    MakesNoAccounts,
    /// Those that get their certificate from the leads. The right is needed only for the Secret that holds it.
    Enrols,
    /// Those that elect the one that acts.
    Elects,
}

const COORDINATION: &str = "coordination.k8s.io";
const NO_ELECTION: &str = "no agent acts";
const READ: &[&str] = &["get", "list", "watch"];

const fn always(
    group: &'static str,
    resource: &'static str,
    verbs: &'static [&'static str],
    consequence: &'static str,
) -> Need {
    Need { when: When::Always, group, resource, namespace: None, name: None, verbs, consequence }
}

impl Need {
    const fn at_home(self) -> Self {
        Self { namespace: Some(NAMESPACE), ..self }
    }

    const fn named(self, name: &'static str) -> Self {
        Self { name: Some(name), ..self }
    }

    const fn only(self, when: When) -> Self {
        Self { when, ..self }
    }
}

pub const NEEDS: &[Need] = &[
    always("", "nodes", READ, "no capacity is known"),
    always("", "pods", READ, "the capacity that other workloads use is not known"),
    always("", "persistentvolumeclaims", READ, "it is not known which components hold data"),
    always("", "persistentvolumeclaims", &["patch"], "StatefulSets cannot be removed")
        .only(When::MakesAccounts),
    always(
        "",
        "namespaces",
        &["get", "list", "watch", "create", "patch", "delete"],
        "applications get no namespace",
    ),
    always(
        "",
        "configmaps",
        &["get", "list", "create", "patch"],
        "the inventory cannot be kept, so nothing is applied",
    )
    .at_home(),
    always(
        "apiextensions.k8s.io",
        "customresourcedefinitions",
        &["get", "list"],
        "an application cannot be removed after the definition of one of its kinds",
    ),
    always(
        "autoscaling",
        "horizontalpodautoscalers",
        &["list"],
        "autoscalers that others have made are overruled",
    ),
    always("storage.k8s.io", "storageclasses", READ, "plans do not know the storage classes"),
    always("", "persistentvolumes", READ, "plans do not know the storage classes"),
    always(
        "rbac.authorization.k8s.io",
        "rolebindings",
        READ,
        "plans do not know which kinds applications may write",
    ),
    always(
        "rbac.authorization.k8s.io",
        "clusterrolebindings",
        READ,
        "plans do not know which kinds applications may write",
    ),
    always("networking.k8s.io", "ingressclasses", READ, "plans do not know the ingress classes"),
    always("gateway.networking.k8s.io", "gatewayclasses", READ, "plans do not know the gateway classes"),
    always("", "resourcequotas", READ, "plans do not know the quotas"),
    always("metrics.k8s.io", "nodes", &["list"], "the usage of the nodes is not measured"),
    always("", "serviceaccounts", &["create", "patch"], "applications get no accounts")
        .only(When::MakesAccounts),
    always(
        "rbac.authorization.k8s.io",
        "rolebindings",
        &["create", "patch"],
        "the accounts of applications get no rights",
    )
    .only(When::MakesAccounts),
    always("*", "*", &["list"], "namespaces of removed applications are kept").only(When::MakesNoAccounts),
    always("", "secrets", &["get", "patch"], "the certificate is neither read nor renewed")
        .at_home()
        .only(When::Enrols),
    always(COORDINATION, "leases", &["create"], NO_ELECTION).at_home().only(When::Elects),
    always(COORDINATION, "leases", &["get", "update"], NO_ELECTION).at_home().named(LEASE).only(When::Elects),
    always("", "secrets", &["get", "patch"], "a new pod needs Git or a lead")
        .at_home()
        .named(COPY)
        .only(When::Elects),
];
