//! Where the objects of an application are: in its own namespace, in another one, or in none.

use serde_json::Value;

use crate::manifest::{ObjectId, is_cluster_scoped};

/// The code of the finding that `fleet.yaml` does not allow a cluster-scoped kind. If another application defines the kind, leads
/// report it as a warning for objects that exist already.
pub const CLUSTER_SCOPED: &str = "cluster-scoped";

/// Returns the identity of an object in its cluster. An object without a namespace gets `own`, the one of its
/// application, unless its kind is cluster-scoped.
///
/// `cluster_scoped` comes from [`cluster_scoped`].
pub fn placed(object: &Value, own: &str, cluster_scoped: &[String]) -> Option<ObjectId> {
    let mut id = ObjectId::of(object)?;
    if is_cluster_scoped(&id.group, &id.kind, cluster_scoped) {
        id.namespace.clear();
    } else if id.namespace.is_empty() {
        id.namespace = own.into();
    }
    Some(id)
}

/// Returns the cluster-scoped kinds for an application: those that `fleet.yaml` lists, and those that the application
/// defines.
pub fn cluster_scoped<'a>(listed: &[String], objects: impl IntoIterator<Item = &'a Value>) -> Vec<String> {
    listed.iter().cloned().chain(objects.into_iter().filter_map(defined)).collect()
}

/// Returns the cluster-scoped kind that a CustomResourceDefinition defines, as `Kind.group`.
pub fn defined(object: &Value) -> Option<String> {
    let spec = object.get("spec").filter(|spec| spec["scope"] == "Cluster")?;
    let id = ObjectId::of(object)?;
    let defines = (&*id.group, &*id.kind) == ("apiextensions.k8s.io", "CustomResourceDefinition");
    defines.then(|| Some(format!("{}.{}", spec["names"]["kind"].as_str()?, spec["group"].as_str()?)))?
}

/// Returns whether an object is a Namespace.
pub fn is_namespace(id: &ObjectId) -> bool {
    id.group.is_empty() && id.kind == "Namespace"
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn an_object_is_in_its_own_namespace_that_of_its_application_or_none() {
        let definition = json!({
            "apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition", "metadata": {"name": "issuers.pki.org"},
            "spec": {"scope": "Cluster", "group": "pki.org", "names": {"kind": "Issuer"}},
        });
        let listed = cluster_scoped(&["Zone".into()], [&definition]);
        assert_eq!(listed, ["Zone", "Issuer.pki.org"]);
        let namespace = |version: &str, kind: &str, namespace: &str| {
            let metadata = json!({"name": "a", "namespace": namespace});
            let object = json!({"apiVersion": version, "kind": kind, "metadata": metadata});
            placed(&object, "shop", &listed).unwrap().namespace
        };
        assert_eq!(namespace("v1", "Service", ""), "shop");
        assert_eq!(namespace("v1", "Service", "kube-system"), "kube-system");
        assert_eq!(namespace("pki.org/v1", "Issuer", "shop"), "");
        assert_eq!(namespace("other.org/v1", "Issuer", ""), "shop");
        assert_eq!(namespace("dns.org/v1", "Zone", ""), "");

        let mut namespaced = definition;
        namespaced["spec"]["scope"] = "Namespaced".into();
        assert_eq!(defined(&namespaced), None);
    }
}
