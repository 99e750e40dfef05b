//! Caches rendered objects between decisions, so that a decision renders only what has changed.

use std::collections::BTreeMap;
use std::sync::Arc;

use qonnect_schema::documents::fleet::{Connectivity, Proxies};
use qonnect_schema::revision::{ApplicationSource, Revision};
use qonnect_schema::{Cluster, FleetSpec};

use super::live::Reported;
use super::verify::Verified;
use super::{Deployed, RenderedFiles};
use crate::moves::{self, Copies, Waiting};

/// A cache of the objects of the last decision. It only saves time: with an empty cache the next decision is the same.
#[derive(Debug, Default)]
pub struct Rendered {
    clusters: BTreeMap<String, Cluster>,
    cluster_scoped: Vec<String>,
    connectivity: Connectivity,
    proxy_image: Option<String>,
    proxies: Option<Proxies>,
    /// The last commit of another writer.
    foreign: Option<String>,
    applications: BTreeMap<String, Application>,
    pub(super) verified: Verified,
    pub(super) held: BTreeMap<String, String>,
    pub(super) waiting: Waiting,
    /// By application: its newest source, and the hash of what people wrote there.
    asked: BTreeMap<String, (Arc<ApplicationSource>, String)>,
}

/// The objects of an application, with everything that they were rendered from except the fleet.
#[derive(Debug)]
struct Application {
    source: Arc<ApplicationSource>,
    copies: BTreeMap<String, Copies>,
    reported: Reported,
    /// The error says why it is too large.
    files: Result<RenderedFiles, String>,
}

impl Rendered {
    /// Returns the applications that the last decision left as they are deployed, since an agent would refuse them. Each
    /// has a text with the reason and the remedy.
    pub fn held(&self) -> &BTreeMap<String, String> {
        &self.held
    }

    /// Returns the moves that the last decision has not begun although the plan wants them.
    pub fn waiting(&self) -> &Waiting {
        &self.waiting
    }

    /// Forgets objects that would be rendered differently for this revision, and those of removed applications.
    ///
    /// Some objects depend on the deployed ones, such as Jobs that have run. Commits of this lead agree with the kept
    /// objects, but those of other writers may not.
    pub(super) fn fit(&mut self, revision: &Revision, deployed: &Deployed) {
        // Without `..`, so that a new field does not compile until it is compared or ignored here.
        let Revision { fleet, clusters, applications, commit: _, time: _, signals: _, tenants: _, held: _ } =
            revision;
        let FleetSpec {
            cluster_scoped,
            other_namespaces: _,
            catalog: _,
            currency: _,
            // The manifests carry their entries.
            kinds: _,
            branches: _,
            approval: _,
            references: _,
            defaults: _,
            moves: _,
            survive: _,
            lease: _,
            failover: _,
            maintenance: _,
            kubernetes: _,
            connectivity,
            proxy_image,
            proxies,
        } = fleet;
        let is_rewritten = deployed.foreign && self.foreign != deployed.tip;
        let is_same = (&self.clusters, &self.cluster_scoped, &self.connectivity, &self.proxy_image)
            == (clusters, cluster_scoped, connectivity, proxy_image);
        if !is_same || self.proxies != *proxies || is_rewritten {
            self.clusters.clone_from(clusters);
            self.cluster_scoped.clone_from(cluster_scoped);
            self.connectivity = *connectivity;
            self.proxies = *proxies;
            self.proxy_image.clone_from(proxy_image);
            self.foreign.clone_from(&deployed.tip);
            self.applications.clear();
        }
        self.applications.retain(|name, _| applications.contains_key(name));
        self.asked.retain(|name, _| applications.contains_key(name));
    }

    /// Returns the same as [`moves::asked`], and hashes only changed applications.
    pub(super) fn asked(&mut self, source: &Arc<ApplicationSource>) -> &str {
        let name = source.application.name();
        let is_same = |known: &Arc<ApplicationSource>| {
            Arc::ptr_eq(known, source) || known.application == source.application
        };
        if !self.asked.get(name).is_some_and(|(known, _)| is_same(known)) {
            self.asked.insert(name.into(), (source.clone(), moves::asked(source)));
        }
        &self.asked[name].1
    }

    /// Returns the files of an application, and renders them only if something that they depend on has changed.
    pub(super) fn files(
        &mut self,
        source: &Arc<ApplicationSource>,
        copies: &BTreeMap<String, Copies>,
        reported: Reported,
        render: impl FnOnce(&Reported) -> Result<RenderedFiles, String>,
    ) -> Result<RenderedFiles, String> {
        let name = source.application.name();
        let same = |known: &Application| {
            known.copies == *copies
                && known.reported == reported
                && (Arc::ptr_eq(&known.source, source) || known.source.has_same_content(source))
        };
        if !self.applications.get(name).is_some_and(same) {
            let files = render(&reported);
            let rendered = Application { source: source.clone(), copies: copies.clone(), reported, files };
            self.applications.insert(name.into(), rendered);
        }
        self.applications[name].files.clone()
    }
}
