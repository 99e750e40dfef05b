//! The user that writes an object: the agent itself, or a service account that has only the permissions of its application.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use qonnect_schema::layout::SERVICES;
use qonnect_schema::manifest::ObjectId;
use serde::Deserialize;

use qonnect_schema::folder::{Owner, Verified};

/// The user that writes the objects of trusted applications. It is no service account, so no release can name it and no pod can run as it.
pub const TRUSTED: &str = "qonnect:trusted";

/// Returns the end of a message that says how the owner of a cluster trusts an application.
pub fn how_to_trust(application: &str) -> String {
    format!(
        "the owner of the cluster can trust it: `qonnect upgrade --image IMAGE --trust {application}`, or \
         `applications.trusted` of the agent's chart"
    )
}

/// The service accounts from the agent's configuration. A release cannot change them.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Accounts {
    /// The account of each application that is not in `applications`, in the application's namespace. `None`: the agent
    /// itself writes the objects.
    pub service_account_name: Option<String>,
    pub applications: BTreeMap<String, Account>,
    /// The ClusterRole that the agent binds to each of these accounts, in the namespace of its application. It then also makes the accounts.
    /// `None`: people make them and give them their rights.
    pub cluster_role: Option<String>,
    /// The applications that are written as [`TRUSTED`].
    #[serde(skip)]
    pub trusted: BTreeSet<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Account {
    pub service_account_name: String,
}

impl Accounts {
    /// The ClusterRole in `rbac.yaml`.
    pub const ROLE: &str = "qonnect-application";

    /// Returns the accounts of a configuration that names none, in a cluster that has [`Self::ROLE`].
    pub fn usual() -> Self {
        Self {
            service_account_name: Some("qonnect".into()),
            cluster_role: Some(Self::ROLE.into()),
            ..Self::default()
        }
    }

    /// Returns the name of the user that writes an object. The configuration of the agent names it for an application, then the `Tenant` of
    /// the application, then the configuration for all others. `None` for the agent itself, which writes the namespaces of all
    /// applications.
    pub fn user(&self, owner: &Owner, id: &ObjectId, release: Option<&Verified>) -> Option<Arc<str>> {
        // Who may write what leads to other clusters can reach pods of others through it. So no application gets this right, and the agent writes
        // these objects.
        if owner.is_namespace() || (*owner.component == *SERVICES && !is_proxied(&id.kind)) {
            return None;
        }
        if self.trusted.contains(&*owner.application) {
            return Some(TRUSTED.into());
        }
        // The account is in the namespace of the application, also if the object is in another one.
        let released = release.and_then(|release| namespace(release, owner));
        // A removed application is not in the release. The namespace of its object stands in for its own.
        let former = || if id.namespace.is_empty() { &*owner.application } else { &*id.namespace };
        let namespace = released.unwrap_or_else(former);
        let own = self.applications.get(&*owner.application).map(|account| &account.service_account_name);
        let of_tenant = || release.and_then(|release| release.accounts.get(namespace));
        let name = own.or_else(of_tenant).or(self.service_account_name.as_ref())?;
        Some(format!("system:serviceaccount:{namespace}:{name}").into())
    }
}

/// Returns whether an object is a Service or belongs to its proxy. All others that lead elsewhere name addresses.
fn is_proxied(kind: &str) -> bool {
    matches!(kind, "Service" | "Deployment" | "ConfigMap" | "Secret")
}

/// Returns the namespace of an application in a release.
fn namespace<'a>(release: &'a Verified, owner: &Owner) -> Option<&'a str> {
    let mut order = release.spec.order.iter();
    let found = order.find(|released| released.application == *owner.application)?;
    Some(&found.namespace)
}

#[cfg(test)]
mod tests {
    use qonnect_schema::Epoch;
    use qonnect_schema::documents::release::{ReleaseSpec, ReleasedApplication};

    use super::*;

    fn id(kind: &str, namespace: &str) -> ObjectId {
        ObjectId { group: String::new(), kind: kind.into(), namespace: namespace.into(), name: "a".into() }
    }

    #[test]
    fn the_account_of_an_application_writes_all_but_its_namespace() {
        let nobody = Accounts::default();
        let accounts = Accounts {
            service_account_name: Some("deployer".into()),
            applications: [("shop".into(), Account { service_account_name: "seller".into() })].into(),
            ..Accounts::default()
        };
        let shop = Owner::new("shop", "web");
        let map = id("ConfigMap", "shop-live");
        assert_eq!(nobody.user(&shop, &map, None), None);
        assert_eq!(
            accounts.user(&shop, &map, None).as_deref(),
            Some("system:serviceaccount:shop-live:seller")
        );
        let mail = Owner::new("mail", "web");
        assert_eq!(
            accounts.user(&mail, &id("PersistentVolume", ""), None).as_deref(),
            Some("system:serviceaccount:mail:deployer")
        );
        assert_eq!(accounts.user(&Owner::new("mail", ""), &id("Namespace", ""), None), None);
    }

    #[test]
    fn no_object_chooses_its_account_by_its_namespace() {
        let accounts = Accounts { service_account_name: Some("deployer".into()), ..Accounts::default() };
        let order = ReleasedApplication {
            application: "shop".into(),
            namespace: "shop-live".into(),
            components: vec!["web".into()],
            depends_on: Default::default(),
        };
        let spec = ReleaseSpec {
            generation: 1,
            epoch: Epoch::default(),
            revision: String::new(),
            order: vec![order],
            removals: Vec::new(),
            digest: String::new(),
            decommissioned: false,
        };
        let mut release = Verified { spec, objects: Vec::new(), accounts: BTreeMap::new() };
        fn user(accounts: &Accounts, release: &Verified) -> Option<Arc<str>> {
            accounts.user(&Owner::new("shop", "web"), &id("Secret", "kube-system"), Some(release))
        }
        assert_eq!(user(&accounts, &release).as_deref(), Some("system:serviceaccount:shop-live:deployer"));
        release.accounts.insert("shop-live".into(), "seller".into());
        for accounts in [accounts, Accounts::default()] {
            assert_eq!(user(&accounts, &release).as_deref(), Some("system:serviceaccount:shop-live:seller"));
        }
        // Trust belongs to the name of an application, which another one cannot take like a namespace.
        let trusting = |name: &str| Accounts { trusted: [name.into()].into(), ..Accounts::usual() };
        assert_eq!(user(&trusting("shop"), &release).as_deref(), Some(TRUSTED));
        assert_ne!(user(&trusting("shop-live"), &release).as_deref(), Some(TRUSTED));
    }
}
