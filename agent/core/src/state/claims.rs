//! PersistentVolumeClaims that were never bound, and those whose components were removed. These stay until a user wants them deleted.

use std::collections::{BTreeMap, BTreeSet};

use qonnect_schema::api::KeptClaim;
use qonnect_schema::folder::{Desired, Owner};
use qonnect_schema::layout::label;
use qonnect_schema::manifest::ObjectId;
use qonnect_schema::volumes::{Claim, claims, is_claim};
use serde_json::Value;

use super::{Deletion, State};
use crate::guard::Occasion;

/// The most unbound claims that are reported for a component. Further ones count as data.
const UNBOUND_MAX: usize = 20;

/// Returns the claims that the StatefulSets of a release make for themselves, with their namespaces.
pub(super) fn claim_templates(objects: &[Desired]) -> Vec<(String, Claim)> {
    let sets =
        objects.iter().filter(|desired| desired.id.group == "apps" && desired.id.kind == "StatefulSet");
    let claims = sets.map(|desired| (desired.id.namespace.clone(), claims([&desired.object()])));
    claims
        .flat_map(|(namespace, claims)| claims.into_iter().map(move |claim| (namespace.clone(), claim)))
        .collect()
}

impl State {
    /// Records a claim with our labels. Returns true if it changes the claims that no component needs any more.
    pub(super) fn observe_claim(&mut self, id: &ObjectId, object: &Value) -> bool {
        if !is_claim(id) {
            return false;
        }
        let metadata = &object["metadata"];
        let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
        let label = |name: &str| text(&metadata["labels"][name]);
        let claim = KeptClaim {
            application: label(label::APPLICATION),
            component: label(label::COMPONENT),
            namespace: id.namespace.clone(),
            name: id.name.clone(),
            uid: text(&metadata["uid"]),
            size: text(&object["spec"]["resources"]["requests"]["storage"]),
            ..KeptClaim::default()
        };
        let unneeded = self.is_unneeded(id);
        let known = self.claims.insert(id.clone(), claim.clone());
        unneeded && known.as_ref() != Some(&claim)
    }

    /// Returns true if no component of the release or the inventory needs a claim.
    pub(super) fn is_unneeded(&self, id: &ObjectId) -> bool {
        let mut templates = self.claim_templates.iter();
        let of_a_set = templates.any(|(namespace, claim)| *namespace == id.namespace && claim.is(&id.name));
        // Before the first release it is unknown which claims are needed.
        self.release.is_some()
            && !self.wanted.contains_key(id)
            && !of_a_set
            && !self.usage.found.claims.contains(id)
            && self.owner(id).is_none()
    }

    /// Returns the claims and retained objects that no component needs any more.
    pub(super) fn kept_claims(&self) -> BTreeMap<&ObjectId, KeptClaim> {
        let unneeded = self.claims.iter().filter(|(id, _)| self.is_unneeded(id));
        unneeded.map(|(id, claim)| (id, claim.clone())).chain(self.listed_leftovers()).collect()
    }

    /// Returns the components of whose claims none was ever bound, with the names of these.
    pub fn unbound_claims(&self) -> BTreeMap<Owner, BTreeSet<String>> {
        let all = &self.lineage.claims;
        let namespaces: BTreeSet<&str> =
            all.iter().filter(|(_, claim)| !claim.has_data).map(|(id, _)| id.namespace.as_str()).collect();
        if namespaces.is_empty() {
            return BTreeMap::new();
        }
        // A component that has left the release is still known by the labels of its claims.
        let mut used: BTreeMap<Owner, BTreeSet<&ObjectId>> = BTreeMap::new();
        for (id, kept) in &self.claims {
            used.entry(Owner::new(&kept.application, &kept.component)).or_default().insert(id);
        }
        let concerned =
            self.wanted_objects().filter(|desired| namespaces.contains(desired.id.namespace.as_str()));
        let concerned: BTreeSet<&Owner> = concerned.map(|desired| &desired.owner).collect();
        for desired in self.wanted_objects().filter(|desired| concerned.contains(&desired.owner)) {
            if !is_claim(&desired.id) && !desired.id.runs_pods() {
                continue;
            }
            for claim in claims([&desired.object()]) {
                let named =
                    all.keys().filter(|id| id.namespace == desired.id.namespace && claim.is(&id.name));
                used.entry(desired.owner.clone()).or_default().extend(named);
            }
        }
        used.retain(|_, ids| {
            !ids.is_empty() && ids.iter().all(|id| all.get(*id).is_some_and(|claim| !claim.has_data))
        });
        let names = |ids: BTreeSet<&ObjectId>| -> BTreeSet<String> {
            ids.into_iter().take(UNBOUND_MAX).map(|id| id.name.clone()).collect()
        };
        used.into_iter().map(|(owner, ids)| (owner, names(ids))).collect()
    }

    /// Sets the UIDs of the claims that users want deleted. Returns true if they have changed.
    pub fn delete_claims(&mut self, uids: BTreeSet<String>) -> bool {
        let changed = uids != self.unwanted_claims;
        self.unwanted_claims = uids;
        changed
    }

    /// Returns the deletions that users have asked for, without objects that a component uses again.
    pub(super) fn requested_deletions(&self) -> Vec<Deletion> {
        if self.unwanted_claims.is_empty() {
            return Vec::new();
        }
        let unwanted =
            self.kept_claims().into_iter().filter(|(_, claim)| self.unwanted_claims.contains(&claim.uid));
        let deletions = unwanted.map(|(id, claim)| {
            let owner = Owner::new(&claim.application, &claim.component);
            let (api_version, user) = match self.retained.get(id) {
                Some(retained) => (retained.api_version.clone(), retained.user.clone()),
                // An agent that makes the accounts has no right of its own to delete claims.
                None => ("v1".into(), self.user(&owner, id).filter(|_| self.accounts.cluster_role.is_some())),
            };
            Deletion {
                owner,
                id: id.clone(),
                api_version,
                user,
                uid: Some(claim.uid),
                spared: None,
                occasion: Occasion::Removed,
            }
        });
        deletions.collect()
    }

    /// Gives up an object with data instead of deleting it, when its component is removed.
    pub(super) fn keep_data(&mut self, owner: &Owner, id: &ObjectId) {
        if self.live(id).is_some() || self.claims.contains_key(id) {
            self.data_stays(owner, id);
        }
        self.forget(owner, id);
    }

    /// Tells users that an object with data stays in the cluster.
    pub fn data_stays(&mut self, owner: &Owner, id: &ObjectId) {
        let message = format!(
            "{id} stays with its data, although {owner} does not run here any more; `qonnect delete data {owner}` deletes it"
        );
        self.notice(true, "DataKept", owner.clone(), message);
    }
}
