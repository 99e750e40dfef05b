//! The state of the agent: it compares the release with the cluster, and decides what to apply, to delete and to report.
//!
//! The caller passes on what happens ([`State::adopt`], [`State::observe`], [`State::applied`] …), carries out the actions
//! that it gets ([`State::to_apply`], [`State::to_delete`]) and reports the status ([`State::components`]). Times are
//! milliseconds of a monotonic clock.

mod actions;
mod apply;
mod claims;
mod completion;
mod custom;
mod deadline;
mod deletion;
mod dependencies;
mod details;
mod hooks;
mod hosts;
mod keys;
mod lease;
mod lists;
mod lookups;
mod observe;
mod ports;
mod release;
mod retention;
mod status;
mod suspend;
mod tracked;
mod usage;
mod waiting;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use qonnect_schema::api::KeptClaim;
use qonnect_schema::documents::release::Mark;
use qonnect_schema::folder::{Desired, Owner, Verified};
use qonnect_schema::manifest::ObjectId;
use qonnect_schema::volumes::Claim;

use crate::account::Accounts;
use crate::allow::Allowed;
use crate::health::Rules;
use crate::inventory::{Inventory, Record};
use crate::lineage::Lineage;
use crate::ownership::{REPLICAS, is_by_hand};
use crate::pod_security::Floor;
use crate::prune::Limits;
use crate::retained::AllRetained;

pub use crate::health::PodTroubles;
pub use crate::ownership::FIELD_MANAGER;
pub use actions::{Apply, Deleted, Deletion, IN_USE, NOT_SERVED, Notice, ObjectFailure, PendingDeletion};
use completion::Completion;
use dependencies::Dependencies;
use hooks::Hooks;
use hosts::Hosts;
pub use hosts::Targets;
use keys::Issued;
pub use keys::{Keys, WantedKeys};
use lists::Lists;
pub use lookups::{Lookup, Reply, Subject};
use ports::NodePorts;
pub use suspend::{RECONCILE, SUSPEND, is_suspended};
use tracked::{Live, Objects, Tracked};

/// What the agent knows of its release and its cluster.
#[derive(Debug, Default)]
pub struct State {
    // The agent's configuration.
    limits: Limits,
    allowed: Allowed,
    accounts: Accounts,
    pod_security: Floor,
    /// The agent has the right to write EndpointSlices.
    routes_elsewhere: bool,
    /// The API version of ServiceExports in this cluster.
    exports: Option<Arc<str>>,
    cluster_id: Option<String>,

    release: Option<Verified>,
    /// The position of each wanted object in the release.
    wanted: BTreeMap<ObjectId, usize>,
    dependencies: Dependencies,
    hooks: Hooks,
    rules: Rules,
    custom: custom::CustomResources,
    completion: Completion,

    inventory: Inventory,
    retained: AllRetained,
    /// The unmanaged objects of which users were not told yet.
    unannounced: BTreeSet<ObjectId>,
    lineage: Lineage,
    usage: usage::Usage,
    /// The newest event about each object that waits for pods or a volume, by UID.
    events: BTreeMap<String, lookups::LastEvent>,
    objects: Objects,
    lists: Lists,
    ports: NodePorts,
    /// The node ports that Services of releases could not have, because others hold them. At most all node ports of the cluster.
    refused_node_ports: BTreeSet<u16>,
    hosts: Hosts,
    keys: Issued,
    /// The number of observations so far. It tells which of two observations is newer. Resource versions do not, if the
    /// storage of the cluster was restored from a backup.
    observations: u64,

    /// All PersistentVolumeClaims with our labels, also those that no release and no inventory knows.
    claims: BTreeMap<ObjectId, KeptClaim>,
    /// The claims that StatefulSets of the release make for themselves, with their namespaces.
    claim_templates: Vec<(String, Claim)>,
    /// The UIDs of the claims and retained objects that users want deleted.
    unwanted_claims: BTreeSet<String>,

    /// The agent's own namespace suspends all changes.
    suspended: bool,
    /// A lead guarantees that components with a lease run nowhere else.
    lease_held: bool,
    /// Messages about objects that the prune guard keeps.
    kept: Vec<String>,
    /// The last warning about the pod security of each namespace.
    pod_security_warnings: BTreeMap<String, String>,
    notices: Vec<Notice>,
}

impl State {
    pub fn new(inventory: Inventory, limits: Limits) -> Self {
        let mut objects = Objects::default();
        let records = inventory.owners().flat_map(|(_, held)| &held.objects);
        for (id, _) in records.filter(|(_, record)| record.applied.is_none()) {
            objects.update(id, |tracked| tracked.is_unanswered = true);
        }
        Self { inventory, limits, objects, ..Self::default() }
    }

    /// Restricts the agent to the objects that its configuration allows.
    pub fn with_allowed(self, allowed: Allowed) -> Self {
        Self { allowed, ..self }
    }

    /// Writes the objects of each application with its service account.
    pub fn with_accounts(self, accounts: Accounts) -> Self {
        Self { accounts, ..self }
    }

    /// Warns of namespaces that admit more than the cluster should, or less than their manifests ask for.
    pub fn with_pod_security(self, pod_security: Floor) -> Self {
        Self { pod_security, ..self }
    }

    /// Lets releases contain EndpointSlices that lead to other clusters.
    pub fn with_endpoint_slices(self, has_right: bool) -> Self {
        let is_allowed = self.allowed.allows_kind("EndpointSlice.discovery.k8s.io");
        Self { routes_elsewhere: has_right && is_allowed, ..self }
    }

    /// Writes ServiceExports in the version that the cluster serves. Leads know only the oldest one.
    pub fn with_exports(self, api_version: Option<String>) -> Self {
        Self { exports: api_version.map(Into::into), ..self }
    }

    /// Reports what identifies the cluster, whatever its name is.
    pub fn with_cluster_id(self, cluster_id: Option<String>) -> Self {
        Self { cluster_id, ..self }
    }

    /// Returns the user that writes an object; `None` for the agent itself.
    pub fn user(&self, owner: &Owner, id: &ObjectId) -> Option<Arc<str>> {
        self.accounts.user(owner, id, self.release.as_ref())
    }

    /// Returns the users that have written objects, each with the namespace of the objects.
    pub fn writers(&self) -> BTreeSet<(Arc<str>, String)> {
        let owned =
            self.inventory.owners().flat_map(|(owner, held)| held.objects.keys().map(move |id| (owner, id)));
        owned.filter_map(|(owner, id)| Some((self.user(owner, id)?, id.namespace.clone()))).collect()
    }

    pub fn inventory(&self) -> &Inventory {
        &self.inventory
    }

    pub fn release(&self) -> Option<&Verified> {
        self.release.as_ref()
    }

    pub fn mark(&self) -> Mark {
        self.release.as_ref().map(Verified::mark).unwrap_or_default()
    }

    /// Returns an object as the release wants it.
    pub fn desired(&self, id: &ObjectId) -> Option<&Desired> {
        let release = self.release.as_ref()?;
        self.wanted.get(id).map(|at| &release.objects[*at])
    }

    /// Returns true if the release or the inventory contains an object of a kind.
    pub fn has_kind(&self, kind: &str) -> bool {
        let owned = self.inventory.owners().flat_map(|(_, held)| held.objects.keys());
        self.wanted.keys().chain(owned).any(|id| id.kind == kind)
    }

    /// Returns every API version and kind to watch: those of the release and the inventory, and claims.
    pub fn kinds(&self) -> BTreeSet<(Arc<str>, String)> {
        let wanted = self.wanted_objects().filter(|object| self.allowed.refusal(&object.id).is_none());
        let wanted = wanted.map(|object| (object.api_version.clone(), object.id.kind.clone()));
        let owned = self.inventory.owners().flat_map(|(_, held)| &held.objects);
        let owned = owned
            .filter(|(id, _)| !self.wanted.contains_key(id))
            .map(|(id, record)| (record.api_version.clone(), id.kind.clone()));
        // Users are also told of claims that no component needs any more.
        let claims = (Arc::from("v1"), "PersistentVolumeClaim".to_owned());
        wanted.chain(owned).chain([claims]).collect()
    }

    /// Returns the events since the last call.
    pub fn take_notices(&mut self) -> Vec<Notice> {
        std::mem::take(&mut self.notices)
    }

    /// Returns the messages about objects that the prune guard keeps, with the ways to delete them.
    pub fn kept(&self) -> &[String] {
        &self.kept
    }

    /// Suspends or resumes all changes. Returns true if that is a change.
    pub fn suspend(&mut self, suspended: bool) -> bool {
        std::mem::replace(&mut self.suspended, suspended) != suspended
    }

    /// Returns true if all changes are suspended.
    pub fn is_suspended(&self) -> bool {
        self.suspended
    }

    /// Returns true if changes of an object are suspended: on the object, on its namespace, or for all objects.
    fn is_object_suspended(&self, id: &ObjectId, tracked: &Tracked) -> bool {
        let suspended = |tracked: &Tracked| tracked.live.as_ref().is_some_and(|live| live.suspended);
        let namespace = || self.objects.get(&suspend::namespace(&id.namespace));
        self.suspended || suspended(tracked) || (!id.namespace.is_empty() && suspended(namespace()))
    }

    /// Returns true if an autoscaler sets the replicas of an object.
    ///
    /// The release may lack the autoscaler. Replicas that a user changed by hand are left as they are only if the last apply
    /// has found one.
    fn is_autoscaled(&self, id: &ObjectId) -> bool {
        let tracked = self.objects.get(id);
        let found = || {
            tracked
                .controller_fields
                .iter()
                .any(|field| field.field == REPLICAS && is_by_hand(&field.manager))
        };
        (tracked.autoscaled || found()) && !self.is_stopped(id)
    }

    /// Returns the Jobs and Pods that have succeeded, with the names of their runs, if they are wanted or owned.
    pub fn succeeded(&self) -> &BTreeMap<ObjectId, String> {
        self.completion.succeeded()
    }

    /// Restores the Jobs and Pods that had succeeded before the agent started.
    pub fn restore_succeeded(&mut self, succeeded: BTreeMap<ObjectId, String>) {
        self.completion.restore(succeeded);
    }

    /// Returns all objects of the release, in its order.
    fn wanted_objects(&self) -> impl Iterator<Item = &Desired> {
        self.release.iter().flat_map(|release| &release.objects)
    }

    fn live(&self, id: &ObjectId) -> Option<&Live> {
        self.objects.get(id).live.as_ref()
    }

    /// Returns the component to which an object belongs in the inventory.
    fn owner(&self, id: &ObjectId) -> Option<&Owner> {
        self.inventory.owners().find(|(_, held)| held.objects.contains_key(id)).map(|(owner, _)| owner)
    }

    /// Returns the hash of the manifest that was last applied.
    fn applied_hash(&self, desired: &Desired) -> Option<&str> {
        self.inventory.get(&desired.owner, &desired.id)?.applied.as_deref()
    }

    /// Enters an object into the inventory, and removes it from the component that owned it before.
    fn record(&mut self, desired: &Desired, applied: Option<Arc<str>>) {
        if self.inventory.get(&desired.owner, &desired.id).is_none()
            && let Some(former) = self.owner(&desired.id).cloned()
        {
            self.inventory.remove(&former, &desired.id);
        }
        let generation = self.release.as_ref().map_or(0, |release| release.spec.generation);
        let record = Record { api_version: desired.api_version.clone(), applied };
        self.retained.remove(&desired.id);
        self.inventory.put(&desired.owner, &desired.id, record, generation);
    }

    fn notice(&mut self, warning: bool, reason: &'static str, owner: Owner, message: String) {
        self.notices.push(Notice { warning, reason, owner, message });
    }
}

#[cfg(test)]
mod tests;
