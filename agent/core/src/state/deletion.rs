//! Decides which objects to delete, and records the results.

use std::collections::BTreeSet;

use qonnect_schema::folder::Owner;
use qonnect_schema::manifest::ObjectId;

use super::State;
use super::actions::{Deleted, Deletion, ObjectFailure, PendingDeletion};
use super::tracked::{Live, backoff_ms};
use crate::guard::Occasion;
use crate::health::Assessment;
use crate::order::{self, Phase};
use crate::prune;

/// After this many checks, that is seven seconds, users are told which finalizers delay a deletion.
const CHECKS_BEFORE_REPORT: u32 = 4;
/// After this many checks, that is about a minute, a controller is deleted although it has not cleaned up.
const CHECKS_BEFORE_ORPHANED: u32 = 6;
/// An object with an unanswered apply is looked for this often after its deletion, that is for seven seconds. An API server
/// gives a request up when it notices that the client has gone.
const CHECKS_FOR_LATE_APPLIES: u32 = 3;
/// The reason for which it is looked for.
pub(super) const UNANSWERED: &str = "Unanswered";

impl State {
    /// Returns everything that the release removes, whether or not it can be deleted now.
    pub fn to_remove(&mut self) -> Vec<(Owner, ObjectId)> {
        let Some(plan) = self.prune_plan() else { return Vec::new() };
        self.kept = plan.kept;
        plan.delete.into_iter().chain(plan.namespaces).collect()
    }

    fn prune_plan(&self) -> Option<prune::Plan> {
        let release = self.release.as_ref()?;
        let replaced: BTreeSet<&ObjectId> = self.awaiting_disuse().map(|(_, id)| id).collect();
        let is_decided = |id: &ObjectId| self.wanted.contains_key(id) || replaced.contains(id);
        let mut plan = prune::plan(&release.spec, is_decided, &self.inventory, &self.limits);
        plan.delete.extend(self.awaiting_disuse().map(|(owner, id)| (owner.clone(), id.clone())));
        plan.namespaces
            .retain(|(_, namespace)| self.retained.keys().all(|id| id.namespace != namespace.name));
        Some(plan)
    }

    /// Returns the objects to delete now. An object stays until its component is completely applied, unless it blocks
    /// one of the new objects.
    pub fn to_delete(&mut self, now: u64) -> Vec<Deletion> {
        let plan = self.prune_plan().unwrap_or_default();
        let undecided =
            plan.delete.iter().filter(|(_, id)| id.is_custom() && self.objects.get(id).deletion.is_none());
        let undecided: Vec<_> = undecided.cloned().collect();
        let mut named = Vec::new();
        let unfinished: BTreeSet<&Owner> =
            self.wanted_objects().filter(|object| self.is_due(object)).map(|object| &object.owner).collect();
        let needed = self.needed_controllers(&plan.delete, &unfinished);
        let (mut deletions, mut kept, mut data) = (Vec::new(), plan.kept, Vec::new());
        for (owner, id) in plan.delete.into_iter().chain(plan.namespaces) {
            if let Some(why) = self.allowed.refusal(&id) {
                kept.push(format!("{id} of {owner} stays although it was removed: {why}"));
                continue;
            }
            let is_replaced_later = unfinished.contains(&owner) && !self.blocks_another(&owner, &id);
            let may_clean_up = needed.contains(&owner) && order::phase(&id) <= Phase::Workloads;
            if is_replaced_later
                || may_clean_up
                || self.is_object_suspended(&id, self.objects.get(&id))
                || self.is_delayed(&id, now)
            {
                continue;
            }
            let Some(occasion) = self.occasion(&owner, &id, &undecided) else { continue };
            let retained = self.retained.get(&id).map(|one| (one.api_version.clone(), one.user.clone()));
            let held = self
                .inventory
                .get(&owner, &id)
                .map(|record| (record.api_version.clone(), self.user(&owner, &id)));
            if prune::holds_data(&id) {
                data.push((owner, id));
            } else if !matches!(occasion, Occasion::Accompanies(_)) && self.is_named_by_pods(&id) {
                named.push((owner, id));
            } else if let Some((api_version, user)) = held.or(retained) {
                let spared = self.same_name_in_another_group(&id);
                deletions.push(Deletion { owner, id, api_version, user, uid: None, spared, occasion });
            }
        }
        deletions.extend(self.requested_deletions().into_iter().filter(|one| !self.is_delayed(&one.id, now)));
        for (owner, id) in named {
            self.retain_until_unused(&owner, &id);
            self.inventory.remove(&owner, &id);
        }
        for (owner, id) in data {
            self.keep_data(&owner, &id);
        }
        // In the reverse order of an installation.
        deletions.sort_by_key(|deletion| std::cmp::Reverse(order::phase(&deletion.id)));
        self.kept = kept;
        deletions
    }

    /// Returns the components that define custom resources which are being deleted.
    ///
    /// Their controllers may have to clean up and remove a finalizer first. Without them, the resources would hang for
    /// ever, and their definitions and namespaces with them.
    fn needed_controllers(
        &self,
        doomed: &[(Owner, ObjectId)],
        unfinished: &BTreeSet<&Owner>,
    ) -> BTreeSet<Owner> {
        let definitions: Vec<(&str, &Owner)> = doomed
            .iter()
            .filter(|(_, id)| id.kind == "CustomResourceDefinition")
            .filter_map(|(owner, id)| Some((id.name.split_once('.')?.1, owner)))
            .collect();
        let is_ending = |(owner, id): &(Owner, ObjectId)| {
            let tracked = self.objects.get(id);
            match (&tracked.deletion, &tracked.failure) {
                (Some(deletion), _) => deletion.checks < CHECKS_BEFORE_ORPHANED,
                (None, Some(failure)) => failure.attempts < CHECKS_BEFORE_ORPHANED,
                (None, None) => {
                    !unfinished.contains(owner)
                        && !self.is_object_suspended(id, tracked)
                        && self.allowed.refusal(id).is_none()
                }
            }
        };
        let mut needed = BTreeSet::new();
        for (group, owner) in definitions {
            if !needed.contains(owner) && doomed.iter().any(|one| one.1.group == group && is_ending(one)) {
                needed.insert(owner.clone());
            }
        }
        needed
    }

    /// Returns true if an object is to be deleted or checked again only later.
    fn is_delayed(&self, id: &ObjectId, now: u64) -> bool {
        let deletion = self.objects.get(id).deletion.as_ref();
        deletion.is_some_and(|deletion| deletion.next_check > now) || self.retry_at(id) > now
    }

    /// Returns true if this object may hold what a new object of the same component and kind needs: a node port, an
    /// address, a host name or a share of a quota.
    fn blocks_another(&self, owner: &Owner, id: &ObjectId) -> bool {
        self.objects.blocked().any(|new| {
            let alike = (&new.group, &new.kind, &new.namespace) == (&id.group, &id.kind, &id.namespace);
            alike && self.desired(new).is_some_and(|desired| desired.owner == *owner)
        })
    }

    /// Returns the UID of a wanted object that differs from this one only in its API group.
    fn same_name_in_another_group(&self, id: &ObjectId) -> Option<String> {
        let alike = |other: &&ObjectId| {
            (&other.kind, &other.namespace, &other.name) == (&id.kind, &id.namespace, &id.name)
        };
        let live = self.wanted.keys().find(alike).and_then(|other| self.live(other))?;
        Some(live.uid.clone()).filter(|uid| !uid.is_empty())
    }

    /// Records the result of a deletion.
    pub fn deleted(&mut self, deletion: &Deletion, outcome: Deleted, now: u64) {
        let Deletion { owner, id, .. } = deletion;
        match outcome {
            Deleted::Done => {
                self.claims.remove(id);
                self.ports.record_deletion(owner, id, now);
                self.retry_blocked(id);
                if self.may_come_back(id) {
                    self.disappeared(id);
                    let message = "an apply that got no answer may still create it".into();
                    self.failed(
                        id,
                        ObjectFailure { reason: UNANSWERED.into(), message, transient: true },
                        now,
                    );
                } else {
                    self.forget(owner, id);
                }
            }
            Deleted::Pending(ending) => self.deletion_pends(owner, id, &ending, now),
            Deleted::Retained(leftover) => self.retain(deletion, leftover),
            Deleted::Kept(why) => {
                self.forget(owner, id);
                self.notice(true, "ObjectKept", owner.clone(), format!("{id} stays: {why}"));
            }
            Deleted::Occupied(by) => {
                if self.objects.get(id).failure.is_none() && id.kind == "Namespace" {
                    let message = format!("{id} stays while it holds {by}");
                    self.notice(true, "NamespaceKept", owner.clone(), message);
                }
                // Often these objects are still being deleted themselves.
                let message = format!("it holds {by}");
                self.failed(id, ObjectFailure { reason: "Occupied".into(), message, transient: true }, now);
            }
            Deleted::Failed(problem) => {
                // The object belongs to no component any more whose status could show this.
                if deletion.uid.is_some() && self.objects.get(id).failure.is_none() {
                    self.notice(
                        true,
                        "DeletionFailed",
                        owner.clone(),
                        format!("{id} cannot be deleted: {}", problem.message),
                    );
                }
                self.failed(id, problem, now);
            }
        }
    }

    /// Returns true if a deleted object has to stay in the inventory, because a late apply would leave it behind for ever.
    fn may_come_back(&self, id: &ObjectId) -> bool {
        let tracked = self.objects.get(id);
        let checks = tracked.failure.as_ref().map_or(0, |failure| failure.attempts);
        tracked.is_unanswered && checks < CHECKS_FOR_LATE_APPLIES
    }

    /// Retries the objects of the same kind that another object blocked, as this one does not exist any more.
    fn retry_blocked(&mut self, id: &ObjectId) {
        let alike = self.objects.blocked().filter(|new| new.kind == id.kind && new.group == id.group);
        let alike: Vec<ObjectId> = alike.cloned().collect();
        for new in &alike {
            self.objects.update(new, |tracked| {
                if let Some(failure) = &mut tracked.failure {
                    failure.retry_at = 0;
                }
            });
        }
    }

    /// Records that a deletion is accepted and not done. It is checked again after a delay.
    fn deletion_pends(&mut self, owner: &Owner, id: &ObjectId, ending: &PendingDeletion, now: u64) {
        let hangs = self.objects.update(id, |tracked| {
            tracked.failure = None;
            let deletion = tracked.deletion.get_or_insert_default();
            deletion.checks += 1;
            deletion.next_check = now + backoff_ms(deletion.checks);
            let hangs = deletion.checks >= CHECKS_BEFORE_REPORT
                && !deletion.reported
                && !ending.finalizers.is_empty();
            deletion.reported |= hangs;
            // A watch may have reported the end of the object before this answer arrived.
            if tracked.tombstone.as_ref().is_some_and(|deleted| deleted.uid == ending.uid) {
                tracked.live = None;
            } else {
                let live = tracked.live.get_or_insert_with(Live::unseen);
                if !live.is_terminating() {
                    live.assessment = Assessment::terminating("it is being deleted");
                }
            }
            hangs
        });
        if hangs {
            let finalizers = ending.finalizers.join(", ");
            let message = format!(
                "{id} is being deleted and waits for {finalizers}: the controller that set this finalizer must remove it, or a user if that controller does not exist any more"
            );
            self.notice(true, "DeletionHangs", owner.clone(), message);
        }
    }

    /// Removes a deleted object from the inventory, or one that the agent gives up.
    pub(super) fn forget(&mut self, owner: &Owner, id: &ObjectId) {
        self.inventory.remove(owner, id);
        self.retained.remove(id);
        self.objects.update(id, |tracked| tracked.deleted());
        self.completion.forget(id);
    }
}
