//! Records the live objects that the agent receives: from watches, from lists, and in responses to its own applies.
//!
//! These sources may deliver the states of an object out of order, so an older state must not replace a newer one.

use std::collections::BTreeSet;

use qonnect_schema::kinds;
use qonnect_schema::manifest::{ObjectId, runs_to_completion};
use qonnect_schema::scope::is_namespace;
use serde_json::Value;

use super::completion::{is_complete, run_name};
use super::custom::operated_groups;
use super::suspend::is_suspended;
use super::tracked::{Live, Tombstone};
use super::{State, lookups};
use crate::health::lacks_conditions;
use crate::ownership::{self, is_changed_by_hand};
use crate::{drift, external};

impl State {
    /// Records an object that a watch or a list shows. Returns true if it changes the report or has to be repaired.
    pub fn observe(&mut self, id: &ObjectId, object: &Value) -> bool {
        let api_version = object["apiVersion"].as_str().unwrap_or_default();
        if self.lists.add(api_version, id) && self.objects.get(id).tombstone.is_some() {
            // The list is newer than the deletion that a watch reported, so the object exists.
            self.objects.update(id, |tracked| tracked.tombstone = None);
        }
        if self.observe_claim(id, object) {
            return true;
        }
        // Each API version of a kind has its own watch, and each of these shows all objects of the kind. Only the version of
        // the manifest counts.
        if self.api_version(id).is_none_or(|known| *known != *api_version) || self.is_outdated(id, object) {
            return false;
        }
        let succeeded = self.observe_success(id, object);
        let live = self.view(id, object);
        if let Some(before) = self.live(id) {
            let older = matches!((before.version, live.version), (Some(before), Some(now)) if now < before);
            // If the storage of the cluster was restored from a backup, a new list shows older versions.
            let restored = self.lists.began_after(before.observation, api_version, &id.kind);
            if (older && !restored) || before.shows_the_same(&live) {
                return succeeded;
            }
        }
        let before = self.objects.update(id, |tracked| tracked.live.replace(live.clone()));
        succeeded
            || before.is_none_or(|before| {
                before.assessment != live.assessment
                    || before.drift != live.drift
                    || before.suspended != live.suspended
                    || before.replicas != live.replicas
                    || before.lacks_address != live.lacks_address
                    || before.addresses != live.addresses
                    || before.runs_job != live.runs_job
                    || before.lacks_status != live.lacks_status
                    || before.waiting_uid != live.waiting_uid
            })
    }

    /// Returns the API version of an object in the release, or in the inventory if the release lacks it.
    fn api_version(&self, id: &ObjectId) -> Option<&str> {
        if let Some(desired) = self.desired(id) {
            return Some(&desired.api_version);
        }
        let owner = self.owner(id)?;
        self.inventory.get(owner, id).map(|record| &*record.api_version)
    }

    /// Returns true if a watch has reported the deletion of this object (the same UID) at this version or a later one.
    ///
    /// A watch with a label selector also reports a deletion when an object loses the label. Such an object still exists,
    /// and its later versions are not outdated.
    pub(super) fn is_outdated(&self, id: &ObjectId, object: &Value) -> bool {
        let Some(deleted) = &self.objects.get(id).tombstone else { return false };
        let version = version(object);
        deleted.uid == uid(object)
            && version.zip(deleted.version).is_none_or(|(version, deleted)| version <= deleted)
    }

    /// Records the deletion of an object that a watch reports; `object` is its last version. Returns true if it changes the
    /// report or the object has to be created again.
    pub fn observe_deletion(&mut self, id: &ObjectId, object: &Value) -> bool {
        let claim = self.claims.remove(id).is_some();
        if self.api_version(id).is_none() {
            return claim;
        }
        self.observe_success(id, object);
        let uid = uid(object);
        if !uid.is_empty() {
            let tombstone = Tombstone { uid: uid.into(), version: version(object) };
            self.objects.update(id, |tracked| tracked.tombstone = Some(tombstone));
        }
        // Another object of the same name may exist by now.
        let another = self.live(id).is_some_and(|live| !live.uid.is_empty() && live.uid != uid);
        !another && self.disappeared(id)
    }

    /// Forgets an object that does not exist any more, or does not carry our label any more. Returns true if it was
    /// known to exist.
    pub fn disappeared(&mut self, id: &ObjectId) -> bool {
        self.objects.update(id, |tracked| tracked.disappeared())
    }

    /// Records that a list of a kind begins to arrive. Objects that are not observed before [`State::list_ends`] do not
    /// exist any more.
    pub fn list_begins(&mut self, api_version: &str, kind: &str) {
        self.lists.begin(api_version, kind, self.observations);
    }

    /// Records that a list says nothing about a namespace, so that the objects there stay as they were last seen.
    pub fn list_skips(&mut self, api_version: &str, kind: &str, namespace: &str) {
        for (id, _) in self.objects.iter().filter(|(id, _)| id.kind == kind && id.namespace == namespace) {
            self.lists.add(api_version, id);
        }
    }

    /// Records that a list of a kind is complete. Returns true if objects have disappeared.
    pub fn list_ends(&mut self, api_version: &str, kind: &str) -> bool {
        let Some(listed) = self.lists.end(api_version, kind) else { return false };
        let existing =
            self.objects.iter().filter(|(_, tracked)| tracked.live.is_some() || tracked.deletion.is_some());
        let missing = existing.map(|(id, _)| id).filter(|id| {
            id.kind == kind && !listed.contains(*id) && self.api_version(id) == Some(api_version)
        });
        let missing: BTreeSet<ObjectId> = missing.cloned().collect();
        for id in &missing {
            self.disappeared(id);
        }
        let claims = self.claims.len();
        if api_version == "v1" && kind == "PersistentVolumeClaim" {
            self.claims.retain(|id, _| listed.contains(id));
        }
        !missing.is_empty() || self.claims.len() != claims
    }

    /// Records the object in the response to an apply, unless a watch has already shown a newer version.
    pub(super) fn answered(&mut self, id: &ObjectId, object: &Value) {
        let answer = self.view(id, object);
        self.objects.update(id, |tracked| match &mut tracked.live {
            Some(shown)
                if shown.uid == answer.uid && answer.version.is_some() && shown.version > answer.version =>
            {
                // The watch event came before the response, which shows the fields that the API server itself changes.
                // These are no drift.
                shown.drift.retain(|pointer| !tracked.server_fields.contains(pointer));
            }
            live => *live = Some(answer),
        });
    }

    /// Reads a live object, and compares it with the release.
    fn view(&mut self, id: &ObjectId, object: &Value) -> Live {
        let manifest = self.desired(id).map(|desired| desired.object());
        if let Some(manifest) = manifest.as_ref().filter(|_| is_namespace(id)) {
            self.warn_of_pod_security(id, manifest, object);
        }
        // The entry comes from the release, because others can write the annotations of a live object.
        let entry = manifest.as_ref().and_then(kinds::entry);
        let mut drift =
            manifest.as_ref().map(|manifest| drift::differences(manifest, object)).unwrap_or_default();
        // These fields differed right after the apply, for example because of a webhook. Only a change by hand is drift.
        let server_fields = &self.objects.get(id).server_fields;
        drift.retain(|pointer| !server_fields.contains(pointer) || is_changed_by_hand(object, pointer));
        drift.retain(|pointer| pointer != "/spec/replicas" || !self.is_autoscaled(id));
        self.observations += 1;
        let replicas = entry.as_ref().and_then(|entry| object.pointer(entry.replicas.as_ref()?)?.as_u64());
        Live {
            version: version(object),
            uid: uid(object).into(),
            observation: self.observations,
            assessment: self.rules.assess(id, object, entry.as_deref()),
            drift,
            changed_by: ownership::last_manager(object).map(Into::into),
            suspended: is_suspended(object),
            replicas: replicas.and_then(|replicas| u32::try_from(replicas).ok()),
            lacks_address: lacks_address(id, object),
            opens_node_port: is_service(id) && object["spec"]["type"] == "NodePort",
            addresses: external::addresses(id, object),
            runs_job: lookups::runs_job(id, object),
            lacks_status: id.is_custom()
                && entry.is_none_or(|entry| entry.current.is_none())
                && lacks_conditions(object),
            operates: operated_groups(object).filter(|_| id.kind == "ClusterRole").map(Into::into).collect(),
            waiting_uid: lookups::waiting_uid(id, object),
        }
    }

    fn warn_of_pod_security(&mut self, id: &ObjectId, manifest: &Value, live: &Value) {
        let Some(owner) = self.desired(id).map(|desired| desired.owner.clone()) else { return };
        let before = self.pod_security_warnings.remove(&id.name);
        let Some(warning) = self.pod_security.warning(&owner.application, manifest, live) else { return };
        if before.as_ref() != Some(&warning) {
            self.notice(true, "PodSecurityDiffers", owner, warning.clone());
        }
        self.pod_security_warnings.insert(id.name.clone(), warning);
    }

    /// Records the run of a Job or a Pod that has succeeded. Returns true if that was not known.
    pub(super) fn observe_success(&mut self, id: &ObjectId, object: &Value) -> bool {
        if !runs_to_completion(id) || !is_complete(id, object) {
            return false;
        }
        // Without the annotation, the hash of the applied manifest identifies the run. The hash of the live object differs,
        // because the API server adds defaults.
        let applied = || {
            let desired =
                self.desired(id).filter(|desired| self.applied_hash(desired) == Some(&desired.hash))?;
            self.completion.wanted_run(&desired.id)
        };
        let Some(run) = run_name(object).or_else(applied) else { return false };
        self.completion.note(id, run)
    }
}

fn is_service(id: &ObjectId) -> bool {
    id.group.is_empty() && id.kind == "Service"
}

fn uid(object: &Value) -> &str {
    object["metadata"]["uid"].as_str().unwrap_or_default()
}

/// Returns the resource version if it is a number, which Kubernetes does not guarantee.
fn version(object: &Value) -> Option<u64> {
    object["metadata"]["resourceVersion"].as_str()?.parse().ok()
}

/// Returns true if a Service with a load balancer, an Ingress or a Gateway has no external address yet.
fn lacks_address(id: &ObjectId, object: &Value) -> bool {
    let status = &object["status"];
    let addresses = match (&*id.group, &*id.kind) {
        ("", "Service") if object["spec"]["type"] == "LoadBalancer" => &status["loadBalancer"]["ingress"],
        ("networking.k8s.io", "Ingress") => &status["loadBalancer"]["ingress"],
        ("gateway.networking.k8s.io", "Gateway") => &status["addresses"],
        _ => return false,
    };
    addresses.as_array().is_none_or(Vec::is_empty)
}
