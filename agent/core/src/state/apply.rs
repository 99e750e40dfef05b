//! Decides which objects to apply, and records the results.

use qonnect_schema::folder::Desired;
use qonnect_schema::layout::SHARED_NAMESPACE;
use qonnect_schema::manifest::ObjectId;
use serde_json::Value;

use super::State;
use super::actions::{Apply, IN_USE, NOT_SERVED, ObjectFailure};
use super::suspend::namespace;
use super::tracked::{Failure, NEVER, Repairs, backoff_ms};
use crate::conflict::{self, Conflict};
use crate::{drift, order};

/// An object without drift for this long starts with a new count of repairs.
const REPAIRS_RESET_MS: u64 = 5 * 60_000;
/// The reason of the failure to use a namespace that the agent did not make.
const NAMESPACE_OF_OTHERS: &str = "NamespaceOfOthers";
/// Drift is corrected at once this many times. Further corrections are delayed, each twice as long as the one before.
const REPAIRS_AT_ONCE: u32 = 3;
/// An API server may refuse a kind this often while it takes up its definition. The delays between the attempts add up to 15 s.
const NEW_KIND_ATTEMPTS: u32 = 4;

impl State {
    /// Returns the objects to apply now, in phases. The objects of one phase can be applied in parallel.
    pub fn to_apply(&mut self, now: u64) -> Vec<Vec<Apply>> {
        self.update_progress(now);
        let due = self.wanted_objects().filter(|object| self.is_due_by(object, now));
        let applies = due.map(|desired| self.apply(desired));
        // A workload whose lease has ended is stopped first. If it never ran, it is created in the usual order, after its
        // namespace.
        let (stops, others): (Vec<_>, Vec<_>) =
            applies.partition(|apply| apply.stops && self.may_run(&apply.desired));
        let first = (!stops.is_empty()).then_some(stops);
        first.into_iter().chain(order::phases(others, |apply| &apply.desired.id)).collect()
    }

    /// Returns true if [`State::to_apply`] would return anything.
    pub fn has_to_apply(&mut self, now: u64) -> bool {
        self.update_progress(now);
        self.wanted_objects().any(|object| self.is_due_by(object, now))
    }

    /// Returns all objects of the release, for a dry run.
    pub fn trials(&self) -> Vec<Apply> {
        // Another process of the agent has the keys.
        let known = self.wanted_objects().filter(|desired| self.lacks_keys(desired).is_none());
        known.map(|desired| Apply { stops: false, ..self.apply(desired) }).collect()
    }

    fn apply(&self, desired: &Desired) -> Apply {
        let id = &desired.id;
        Apply {
            desired: desired.clone(),
            repair: (self.applied_hash(desired) == Some(&desired.hash)).then(|| self.describe_drift(id)),
            previous: self.objects.get(id).previous.clone(),
            user: self.user(&desired.owner, id),
            stops: self.is_stopped(id),
            scaled: self.is_autoscaled(id),
        }
    }

    fn is_due_by(&self, desired: &Desired, now: u64) -> bool {
        self.is_due(desired)
            && self.retry_at(&desired.id) <= now
            && !self.lacks_namespace(desired)
            && self.awaited_component(desired).is_none()
            && self.awaited_object(desired).is_none()
            && self.awaited_configuration(desired).is_none()
            && self.unresolved(desired).is_none()
            && self.lacks_keys(desired).is_none()
    }

    /// Returns true if an object has to be applied, now or after a delay.
    pub(super) fn is_due(&self, desired: &Desired) -> bool {
        let tracked = self.objects.get(&desired.id);
        if tracked.preexisting
            || self.is_object_suspended(&desired.id, tracked)
            || self.is_skipped_hook(desired)
        {
            return false;
        }
        match &tracked.live {
            // Kubernetes cleans up a Job that has succeeded, and the Job does not run again.
            None => !self.completion.has_succeeded(&desired.id),
            Some(live) if live.is_terminating() => false,
            Some(live) => !live.drift.is_empty() || self.applied_hash(desired) != Some(&desired.hash),
        }
    }

    /// Returns true if the agent does not have to apply the manifest of an object any more. Drift does not count.
    pub(super) fn is_applied(&self, desired: &Desired) -> bool {
        if self.applied_hash(desired) == Some(&desired.hash)
            || self.is_skipped_hook(desired)
            || self.keeps_keys(desired)
        {
            return true;
        }
        let tracked = self.objects.get(&desired.id);
        tracked.preexisting || (tracked.live.is_none() && self.completion.has_succeeded(&desired.id))
    }

    /// Returns true if every object of the release is applied.
    pub fn is_complete(&self) -> bool {
        let is_applied =
            |object: &Desired| self.is_applied(object) && self.objects.get(&object.id).failure.is_none();
        self.release.is_some() && self.wanted_objects().all(is_applied)
    }

    /// Returns the time before which an object is neither applied nor deleted.
    pub(super) fn retry_at(&self, id: &ObjectId) -> u64 {
        let tracked = self.objects.get(id);
        tracked.failure.as_ref().map_or(0, |failure| failure.retry_at).max(tracked.repairs.next)
    }

    /// Returns when the next delay ends; `None` if nothing is delayed.
    pub fn next_due(&self, now: u64) -> Option<u64> {
        let waiting = self.wanted_objects().filter(|object| self.is_due(object)).map(|object| {
            let late = self.awaited_component(object).and_then(|_| self.dependencies.next_late());
            self.retry_at(&object.id).max(late.unwrap_or_default())
        });
        let deletions = self.objects.iter().flat_map(|(id, tracked)| {
            let failure = tracked.failure.as_ref().filter(|_| !self.wanted.contains_key(id));
            let check = tracked.deletion.as_ref().map(|deletion| deletion.next_check);
            failure.map(|failure| failure.retry_at).into_iter().chain(check)
        });
        waiting.chain(deletions).filter(|due| *due > now && *due != NEVER).min()
    }

    /// Ends all delays, because a user asks for a reconciliation.
    pub fn retry_now(&mut self) {
        self.objects.update_all(|_, tracked| {
            tracked.repairs = Repairs::default();
            if let Some(failure) = tracked.failure.as_mut().filter(|failure| failure.retry_at != NEVER) {
                failure.retry_at = 0;
            }
        });
    }

    /// Enters objects into the inventory before they are created, so that none is ever created and forgotten. Returns
    /// true if the inventory has changed.
    pub fn register(&mut self, phases: &[Vec<Apply>]) -> bool {
        let mut changed = false;
        for apply in phases.iter().flatten() {
            if self.inventory.get(&apply.desired.owner, &apply.desired.id).is_none() {
                self.record(&apply.desired, None);
                changed = true;
            }
        }
        changed
    }

    /// Records that an apply begins. Until it is answered, it is unknown which manifest the object has.
    pub fn applying(&mut self, apply: &Apply) {
        self.objects.update(&apply.desired.id, |tracked| tracked.is_unanswered = true);
        if apply.repair.is_none() {
            self.record(&apply.desired, None);
        }
    }

    /// Records the object with which the API server answered an apply.
    pub fn applied(&mut self, apply: &Apply, object: &Value, now: u64) {
        let desired = &apply.desired;
        let id = &desired.id;
        self.objects.update(id, |tracked| tracked.is_unanswered = false);
        if self.desired(id).is_none_or(|wanted| wanted.hash != desired.hash) {
            return;
        }
        if self.is_outdated(id, object) {
            // A watch has reported the deletion before this answer arrived. The object is created again.
            self.objects.update(id, |tracked| tracked.live = None);
            return;
        }
        let server_fields = drift::differences(&desired.object(), object);
        if let Some(drift) = &apply.repair {
            // If the drift stays the same, a webhook or a default of the server causes it, and no user.
            let live = self.live(id);
            let insists = live.is_some_and(|live| live.drift == server_fields && !server_fields.is_empty());
            self.repaired(desired, drift, !insists, now);
        }
        self.record(desired, Some(desired.hash.clone()));
        self.objects.update(id, |tracked| {
            tracked.server_fields = server_fields;
            tracked.previous = None;
            tracked.failure = None;
        });
        self.accept_node_ports(object);
        // Some Jobs finish before the apply is answered.
        self.observe_success(id, object);
        self.answered(id, object);
        // A list that was read before the apply lacks the object, which exists all the same.
        self.lists.add(&desired.api_version, id);
    }

    /// Records the fields of the manifest that were not applied because controllers own them.
    pub fn fields_left_to_controllers(&mut self, desired: &Desired, fields: &[Conflict]) {
        let known = self.objects.update(&desired.id, |tracked| {
            std::mem::replace(&mut tracked.controller_fields, fields.to_vec())
        });
        if fields.iter().all(|field| known.contains(field)) {
            return;
        }
        let message = format!(
            "{} is applied except for fields that others own: {}",
            desired.id,
            conflict::explain(fields)
        );
        self.notice(false, "FieldLeftAlone", desired.owner.clone(), message);
    }

    /// Tells users that an object was deleted and created again, because a field is immutable.
    pub fn recreated(&mut self, desired: &Desired) {
        let message = format!(
            "{}: a field is immutable, so the object was deleted and created again, as its annotation allows",
            desired.id
        );
        self.notice(false, "ObjectRecreated", desired.owner.clone(), message);
    }

    /// Returns true if nobody has allowed the application to use the namespace of an object.
    fn lacks_namespace(&self, desired: &Desired) -> bool {
        let failure = &self.objects.get(&namespace(&desired.id.namespace)).failure;
        !desired.id.namespace.is_empty()
            && failure.as_ref().is_some_and(|failure| failure.problem.reason == NAMESPACE_OF_OTHERS)
    }

    /// Records that a namespace existed before. The agent uses it as it is, and never deletes it. A person has to allow this once, unless
    /// the agent already has objects there.
    pub fn namespace_existed(&mut self, desired: &Desired, is_allowed: bool, now: u64) {
        self.inventory.remove(&desired.owner, &desired.id);
        let name = &desired.id.name;
        let is_there = |object: &Desired| object.id.namespace == *name && self.applied_hash(object).is_some();
        if !is_allowed && !self.wanted_objects().any(is_there) {
            let message = format!(
                "the namespace {name} existed before, and may belong to others; to let the application use it, run `kubectl label namespace \
                 {name} {SHARED_NAMESPACE}=true`, or choose another one by `namespace` in application.yaml"
            );
            let problem = ObjectFailure { reason: NAMESPACE_OF_OTHERS.into(), message, transient: false };
            return self.failed(&desired.id, problem, now);
        }
        self.objects.update(&desired.id, |tracked| {
            tracked.failure = None;
            tracked.preexisting = true;
        });
    }

    /// Records that an object could not be applied or deleted. It is tried again after a delay.
    pub fn failed(&mut self, id: &ObjectId, mut problem: ObjectFailure, now: u64) {
        if !problem.transient {
            self.objects.update(id, |tracked| tracked.is_unanswered = false);
        }
        if problem.reason == "NotFound" && !id.namespace.is_empty() {
            // The namespace is missing, and has to be created again.
            self.objects.update(&namespace(&id.namespace), |tracked| {
                tracked.preexisting = false;
                tracked.live = None;
            });
        }
        let attempts = self.objects.get(id).failure.as_ref().map_or(0, |failure| failure.attempts) + 1;
        // No pass waits for a definition, because that would delay all other applications.
        problem.transient |=
            problem.reason == NOT_SERVED && attempts <= NEW_KIND_ATTEMPTS && self.custom.defines(id);
        if attempts > 1 && problem.reason == IN_USE {
            self.refuse_node_ports(id, &problem.message);
        }
        self.objects.update(id, |tracked| {
            tracked.failure = Some(Failure { problem, attempts, retry_at: now + backoff_ms(attempts) });
        });
    }

    /// Describes for users how an applied object was changed.
    fn describe_drift(&self, id: &ObjectId) -> String {
        let Some(live) = self.live(id) else { return "it was deleted".into() };
        let by = live.changed_by.as_ref().map(|by| format!(", last by {by}")).unwrap_or_default();
        format!("{} was changed{by}", live.drift.join(", "))
    }

    /// Counts a repair, and delays the next one if the drift keeps coming back. Tells users of it if it had an effect.
    fn repaired(&mut self, desired: &Desired, drift: &str, had_effect: bool, now: u64) {
        let count = self.objects.update(&desired.id, |tracked| {
            let before = &tracked.repairs;
            let reset = now.saturating_sub(before.last) > REPAIRS_RESET_MS;
            let count = if reset { 1 } else { before.count + 1 };
            let delay = if count < REPAIRS_AT_ONCE { 0 } else { backoff_ms(count + 1 - REPAIRS_AT_ONCE) };
            tracked.repairs = Repairs { count, last: now, next: now + delay };
            count
        });
        if !had_effect {
            return;
        }
        let (owner, id) = (desired.owner.clone(), &desired.id);
        if count == REPAIRS_AT_ONCE {
            let message = format!(
                "{id}: {drift}, for the {count}rd time within minutes; it is corrected again, but with growing delays"
            );
            self.notice(true, "DriftFight", owner, message);
        } else if count < REPAIRS_AT_ONCE {
            self.notice(false, "DriftCorrected", owner, format!("{id}: {drift}; it is corrected"));
        }
    }
}
