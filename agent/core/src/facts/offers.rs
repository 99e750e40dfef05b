//! Decides what is reported of the kinds, classes and quotas of a cluster.

use std::collections::{BTreeMap, BTreeSet};

use qonnect_schema::documents::offers::{ApiGroup, Classes, Offers, is_default_class};
use qonnect_schema::layout::{SIMULATED, label};
use qonnect_schema::manifest::items;
use serde_json::Value;

use crate::allow::Allowed;
use crate::prune::MADE_BY_AGENT;

/// The most kinds that are reported, some 40 KB. Only clusters with the providers of Crossplane have more; their kinds are unknown.
const KINDS_MAX: usize = 2_000;

/// The most classes of one kind that are reported. If a cluster has more, they are unknown.
const CLASSES_MAX: usize = 100;

/// The most namespaces whose quotas are reported, some 50 KB. Those of further namespaces are unknown.
pub const QUOTAS_MAX: usize = 500;

/// The most namespaces with further roles that are reported. If there are more, the rights of all applications are unknown.
pub const GRANTED_MAX: usize = 500;

/// What the API server says about its kinds.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Discovery {
    pub kinds: Vec<Resource>,
    /// The API groups that did not answer.
    pub silent: BTreeSet<String>,
    /// The ClusterRole of the accounts of applications. `None`: their rights are unknown.
    pub role: Option<Value>,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Resource {
    pub group: String,
    pub kind: String,
    pub plural: String,
    pub namespaced: bool,
}

/// What is kept of a StorageClass, an IngressClass or a GatewayClass.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Class {
    is_default: bool,
    /// True for the class by which a simulated cluster says that it takes any class.
    pub is_simulated: bool,
}

impl Class {
    pub fn of(object: &Value) -> Self {
        let is_simulated = !object["metadata"]["annotations"][SIMULATED].is_null();
        Self { is_default: is_default_class(object), is_simulated }
    }
}

/// Returns the class of a PersistentVolume, which claims get although it may have no StorageClass. Those that name none get the empty one.
pub fn class_of_volume(volume: &Value) -> (String, Class) {
    let name = volume["spec"]["storageClassName"].as_str().unwrap_or_default();
    (name.into(), Class { is_default: name.is_empty(), is_simulated: false })
}

/// Returns the namespaces to whose accounts a RoleBinding or a ClusterRoleBinding of others gives a role.
pub fn granted_by(binding: &Value) -> BTreeSet<String> {
    let metadata = &binding["metadata"];
    if metadata["labels"][label::MANAGED_BY] == label::QONNECT
        || !metadata["annotations"][MADE_BY_AGENT].is_null()
    {
        return BTreeSet::new();
    }
    let namespace = |subject: &Value| {
        let name = subject["name"].as_str()?;
        let found = match subject["kind"].as_str()? {
            "ServiceAccount" => subject["namespace"].as_str().or(metadata["namespace"].as_str()),
            "Group" => name.strip_prefix("system:serviceaccounts:"),
            _ => name.strip_prefix("system:serviceaccount:")?.split(':').next(),
        };
        found.map(String::from)
    };
    items(&binding["subjects"]).filter_map(namespace).collect()
}

/// Returns the classes of one kind; `None` if they are too many.
pub fn classes<'a>(all: impl Iterator<Item = (&'a str, Class)>) -> Option<Classes> {
    let mut classes = Classes::default();
    for (name, class) in all {
        classes.names.insert(name.to_owned());
        if class.is_default {
            classes.default = Some(name.to_owned());
        }
    }
    (classes.names.len() <= CLASSES_MAX).then_some(classes)
}

impl Discovery {
    /// Returns the kinds, and which applications may write them.
    pub fn offers(&self, allowed: &Allowed, trusted: BTreeSet<String>) -> Offers {
        let mut groups: BTreeMap<String, ApiGroup> = BTreeMap::new();
        for resource in &self.kinds {
            let Resource { group, kind, .. } = resource;
            let name = if group.is_empty() { kind.clone() } else { format!("{kind}.{group}") };
            let ApiGroup { writable, restricted, forbidden, .. } = groups.entry(group.clone()).or_default();
            let kinds = match &self.role {
                _ if !allowed.allows_kind(&name) => forbidden,
                Some(role) if !may_write(role, resource) => restricted,
                _ => writable,
            };
            kinds.insert(kind.clone());
        }
        for group in &self.silent {
            groups.entry(group.clone()).or_default().incomplete = true;
        }
        Offers { groups: (self.kinds.len() <= KINDS_MAX).then_some(groups), trusted, ..Offers::default() }
    }
}

/// Returns whether a role that is bound in a namespace permits a server-side apply.
fn may_write(role: &Value, resource: &Resource) -> bool {
    let has = |names: &Value, name: &str| items(names).any(|one| one == "*" || one == name);
    let permits = |verb: &str| {
        items(&role["rules"]).any(|rule| {
            has(&rule["apiGroups"], &resource.group)
                && has(&rule["resources"], &resource.plural)
                && has(&rule["verbs"], verb)
        })
    };
    resource.namespaced && permits("create") && permits("patch")
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_bindings_of_others_grant_more() {
        let subjects = json!([
            {"kind": "ServiceAccount", "name": "qonnect"},
            {"kind": "ServiceAccount", "name": "deployer", "namespace": "b"},
            {"kind": "Group", "name": "system:serviceaccounts:c"},
            {"kind": "User", "name": "system:serviceaccount:d:qonnect"},
            {"kind": "User", "name": "admin"},
        ]);
        let mut binding = json!({"metadata": {"namespace": "a"}, "subjects": subjects});
        assert_eq!(json!(granted_by(&binding)), json!(["a", "b", "c", "d"]));
        binding["metadata"]["annotations"] = json!({MADE_BY_AGENT: "true"});
        assert!(granted_by(&binding).is_empty());
    }

    #[test]
    fn kinds_are_writable_unless_the_role_or_the_configuration_says_otherwise() {
        let kind = |kind: &str, namespaced: bool| Resource {
            group: "example.org".into(),
            kind: kind.into(),
            plural: format!("{}s", kind.to_lowercase()),
            namespaced,
        };
        let rule = json!({"apiGroups": ["*"], "resources": ["lamps", "zones"], "verbs": ["create", "patch"]});
        let mut found = Discovery {
            kinds: vec![kind("Lamp", true), kind("Robot", true), kind("Zone", false)],
            silent: ["metrics.k8s.io".to_owned()].into(),
            role: Some(json!({"rules": [rule]})),
        };
        let groups =
            |found: &Discovery, allowed: &Allowed| json!(found.offers(allowed, BTreeSet::new()).groups);
        assert_eq!(
            groups(&found, &Allowed::default()),
            json!({"example.org": {"writable": ["Lamp"], "restricted": ["Robot", "Zone"]}, "metrics.k8s.io": {"incomplete": true}})
        );
        found.role = None;
        let allowed = Allowed { namespaces: None, kinds: Some(vec!["Robot.example.org".into()]) };
        assert_eq!(
            groups(&found, &allowed)["example.org"],
            json!({"writable": ["Robot"], "forbidden": ["Lamp", "Zone"]})
        );
    }
}
