//! The checked content of a commit of the spec branch, from which the leads plan.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use jiff::Timestamp;
use serde_json::Value;
use sha2::{Digest, Sha256};

use crate::documents::component::Component;
use crate::manifest::Manifest;
use crate::volumes::{self, Claim};
use crate::{Application, Cluster, FleetSpec, Signals, Tenant, layout};

pub(crate) mod clusters;
pub mod hosts;
pub mod quota;

/// Returns the short form of a commit id, its first seven characters, as Git shows it.
pub fn short_commit(commit: &str) -> &str {
    commit.get(..7).unwrap_or(commit)
}

/// The documents and manifests of one commit of the spec branch, without those that have errors.
///
/// The default is an empty revision. Tests set the fields that they need: `Revision { clusters, ..Default::default() }`.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Revision {
    /// The commit id in hexadecimal. Empty if the files were read from a folder without Git.
    pub commit: String,
    /// The time of the committer.
    pub time: Timestamp,
    pub fleet: FleetSpec,
    /// The documents of clusters, by name.
    pub clusters: BTreeMap<String, Cluster>,
    /// The documents of signals, by path of the file.
    pub signals: BTreeMap<String, Signals>,
    /// The documents of tenants, by name.
    pub tenants: BTreeMap<String, Tenant>,
    /// The applications by name.
    pub applications: BTreeMap<String, Arc<ApplicationSource>>,
    /// The applications whose content in this commit does not count. `applications` has an older version of them, or none.
    pub held: BTreeSet<String>,
}

impl Revision {
    /// Returns the version of an application that a cluster runs. Rendering gets all manifests from here.
    ///
    /// Every cluster runs the newest good version.
    pub fn source(&self, application: &str, _cluster: &str) -> Option<&Arc<ApplicationSource>> {
        self.applications.get(application)
    }

    /// Returns the tenant of an application.
    pub fn tenant(&self, application: &str) -> Option<&Tenant> {
        self.tenants.values().find(|tenant| tenant.has_application(application))
    }

    /// Returns the version of an application in an older revision, restricted to the clusters that its tenant has in this one.
    pub fn carry_over(&self, application: &str, older: &Self) -> Option<Arc<ApplicationSource>> {
        let mut source = older.applications.get(application)?.clone();
        // A tenant that was deleted, maybe by mistake, sets nothing free.
        if self.tenant(application).is_none() {
            return Some(source);
        }
        let [old, new] = [older, self].map(|revision| {
            revision
                .tenant(application)
                .map(|tenant| tenant.spec.cluster_selector.clone())
                .unwrap_or_default()
        });
        if old != new {
            for component in &mut Arc::make_mut(&mut source).application.spec.components {
                clusters::restrict(&mut component.cluster_selector, &old, &new);
            }
        }
        Some(source)
    }
}

/// An application with its manifests.
#[derive(Debug, Clone, PartialEq)]
pub struct ApplicationSource {
    /// The commit that the application was read from. While a faulty change is held back, it is older than the revision's.
    pub commit: String,
    pub application: Application,
    /// The manifests by component, in the order of the files and of the documents in them.
    pub manifests: Arc<BTreeMap<String, Vec<Manifest>>>,
}

impl ApplicationSource {
    /// Returns whether both have the same content, whatever their commits are.
    pub fn has_same_content(&self, other: &Self) -> bool {
        let same_files =
            || Arc::ptr_eq(&self.manifests, &other.manifests) || self.manifests == other.manifests;
        self.application == other.application && same_files()
    }

    /// Returns the PersistentVolumeClaims that a component uses. `component` may also name a part of a divided one.
    pub fn claims(&self, component: &str) -> Vec<Claim> {
        volumes::claims(self.objects(component))
    }

    /// Returns the manifests of the component with exactly this name.
    pub fn manifests_of(&self, component: &str) -> &[Manifest] {
        self.manifests.get(component).map_or(&[], Vec::as_slice)
    }

    /// Returns the objects of a component, or of a part of a divided one.
    pub fn objects<'a>(&'a self, component: &str) -> impl Iterator<Item = &'a Value> + use<'a> {
        let manifests =
            self.manifests.get(component).or_else(|| self.manifests.get(layout::whole(component)));
        manifests.into_iter().flatten().map(|manifest| &manifest.object)
    }

    /// Returns a component by its name or by that of one of its parts. If the source is divided, it returns the first part.
    pub fn component(&self, name: &str) -> Option<&Component> {
        self.application.spec.components.iter().find(|one| layout::whole(&one.name) == layout::whole(name))
    }

    /// Returns a SHA-256 over the manifests of a component and the shared ones. It changes when any of them does.
    pub fn fingerprint(&self, component: &str) -> String {
        let mut hash = Sha256::new();
        for manifest in self.manifests_of(component).iter().chain(self.manifests_of(layout::SHARED)) {
            hash.update(manifest.object.to_string());
            hash.update([0]);
        }
        format!("sha256:{:x}", hash.finalize())
    }

    /// Returns the namespace of the application's objects.
    pub fn namespace(&self) -> &str {
        self.application.spec.namespace.as_deref().unwrap_or(self.application.name())
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_short_commit_has_seven_characters() {
        assert_eq!(short_commit("1a2b3c4d5e6f"), "1a2b3c4");
        assert_eq!(short_commit("1a2b"), "1a2b");
        assert_eq!(short_commit(""), "");
    }

    #[test]
    fn a_fingerprint_changes_with_the_manifests_of_its_component_only() {
        let source = |web: &[&str], db: &str| {
            let manifest =
                |name: &&str| Manifest { path: "a.yaml".into(), document: 0, object: json!({"name": name}) };
            let manifests = [
                ("web".to_owned(), web.iter().map(manifest).collect()),
                ("db".to_owned(), vec![manifest(&db)]),
            ];
            ApplicationSource {
                commit: String::new(),
                application: Application::new("shop", Default::default()),
                manifests: Arc::new(manifests.into()),
            }
        };
        let web = source(&["a", "b"], "c").fingerprint("web");
        assert!(web.starts_with("sha256:") && web.len() == 71, "{web}");
        assert_eq!(web, source(&["a", "b"], "other").fingerprint("web"));
        assert_ne!(web, source(&["b", "a"], "c").fingerprint("web"));
        assert_ne!(web, source(&["a"], "c").fingerprint("web"));
    }
}
