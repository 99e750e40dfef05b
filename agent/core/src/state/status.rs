//! Reports the health of each component, from the states of its objects.

use std::collections::{BTreeMap, BTreeSet};

use qonnect_schema::documents::snapshot::{ComponentStatus, Health};
use qonnect_schema::folder::{Desired, Owner};
use qonnect_schema::manifest::ObjectId;
use qonnect_schema::routes::ROUTE_BROKEN;
use qonnect_schema::volumes::is_claim;

use super::State;
use super::deadline::{LATE, in_time};
use super::deletion::UNANSWERED;
use super::dependencies::ROLL_OUT_MAX_MINUTES;
use super::suspend::SUSPEND;
use super::tracked::Live;
use crate::health::{Assessment, PodTroubles};

impl State {
    /// Returns the status of every component in the release or the inventory, sorted.
    pub fn components(&self, pods: &PodTroubles) -> Vec<ComponentStatus> {
        let mut wanted: BTreeMap<&Owner, Vec<&Desired>> = BTreeMap::new();
        for object in self.wanted_objects() {
            wanted.entry(&object.owner).or_default().push(object);
        }
        let owners: BTreeSet<&Owner> = wanted
            .keys()
            .copied()
            .chain(self.inventory.owners().map(|(owner, _)| owner))
            .chain(self.usage.found.lingering.keys())
            .collect();
        let components = owners.into_iter().filter(|owner| !owner.is_namespace());
        components
            .map(|owner| self.component(owner, wanted.get(owner).map_or(&[], Vec::as_slice), pods))
            .collect()
    }

    fn component(&self, owner: &Owner, wanted: &[&Desired], pods: &PodTroubles) -> ComponentStatus {
        let held = self.inventory.held(owner);
        let unwanted =
            held.into_iter().flat_map(|held| held.objects.keys()).filter(|id| !self.wanted.contains_key(id));
        let assessments = wanted.iter().map(|object| (&object.id, self.assess_wanted(object)));
        let lingering = self.usage.found.lingering.get(owner).filter(|_| wanted.is_empty()).map(|id| {
            let message = format!(
                "it is kept and still has pods, and the component must not run twice; stop them, or run \
                 `qonnect delete data {owner}`"
            );
            (id, Assessment::terminating(message))
        });
        let worst = assessments
            .chain(lingering)
            .chain(unwanted.map(|id| (id, self.assess_removed(owner, id))))
            .reduce(|worst, next| if next.1.health > worst.1.health { next } else { worst });
        let mut assessment = worst.map_or_else(Assessment::ready, |(id, assessment)| named(id, assessment));
        match pods.get(owner) {
            Some((reason, message)) if assessment.health == Health::Reconciling => {
                assessment = Assessment::reconciling(reason, message);
            }
            Some((reason, message)) if assessment.reason == LATE => {
                assessment.message = format!("{}; {reason}: {message}", assessment.message);
            }
            _ => {}
        }
        if let Some(message) = self.broken_route(wanted).filter(|_| assessment.health == Health::Ready) {
            assessment = Assessment { reason: ROUTE_BROKEN.into(), message, ..assessment };
        }
        ComponentStatus {
            application: owner.application.to_string(),
            component: owner.component.to_string(),
            generation: self.generation(owner, wanted),
            health: assessment.health,
            reason: assessment.reason,
            message: assessment.message,
            objects: held.map_or(0, |held| held.objects.len() as u32),
        }
    }

    /// Returns the newest release from which all objects of a component are applied.
    fn generation(&self, owner: &Owner, wanted: &[&Desired]) -> u64 {
        let current = self.release.as_ref().map_or(0, |release| release.spec.generation);
        let held = self.inventory.held(owner).map_or(0, |held| held.generation);
        let complete = wanted.iter().all(|object| self.is_applied(object));
        match (wanted.is_empty(), complete) {
            (true, _) => held,
            (false, true) => current,
            (false, false) => held.min(current.saturating_sub(1)),
        }
    }

    /// Assesses an object of the release.
    fn assess_wanted(&self, desired: &Desired) -> Assessment {
        let tracked = self.objects.get(&desired.id);
        if let Some(failure) = &tracked.failure {
            let problem = &failure.problem;
            return match problem.transient {
                true => Assessment::reconciling(&problem.reason, &problem.message),
                false => Assessment::stalled(&problem.reason, &problem.message),
            };
        }
        let is_applied = self.is_applied(desired);
        if !is_applied && self.is_object_suspended(&desired.id, tracked) {
            let message = format!(
                "it is not changed while {SUSPEND} is enabled on it, on its namespace or on the agent's"
            );
            return Assessment::reconciling("Suspended", message);
        }
        if tracked.unleased.is_some() {
            let message = "it is scaled to zero: no lead has confirmed that it runs nowhere else";
            return Assessment::reconciling("NoLease", message);
        }
        if let Some(callee) = self.awaited_component(desired) {
            let message =
                format!("it waits until {callee} is Ready, for {ROLL_OUT_MAX_MINUTES} minutes at most");
            return Assessment::reconciling("WaitingForDependency", message);
        }
        if let Some(id) = self.awaited_configuration(desired) {
            let message = format!("it waits for {id}, which could not be applied yet");
            return Assessment::reconciling("WaitingForConfiguration", message);
        }
        if self.is_skipped_hook(desired) {
            return Assessment::ready();
        }
        if let Some(message) = self.unresolved(desired) {
            return Assessment::reconciling("UnresolvedHost", message);
        }
        if let Some(message) = self.lacks_keys(desired).filter(|_| !is_applied) {
            return Assessment::reconciling("NoCertificate", message);
        }
        if let Some(other) = self.awaited_object(desired) {
            return Assessment::reconciling("WaitingForHook", format!("it waits until {other} is done"));
        }
        match &tracked.live {
            Some(live) if live.is_terminating() => {
                let message = format!("{}; then it is created again", live.assessment.message);
                Assessment::terminating(message)
            }
            None if self.completion.has_succeeded(&desired.id) => Assessment::ready(),
            Some(live) if is_applied => in_time(tracked.deadline.as_ref(), self.assessment(desired, live)),
            _ => Assessment::reconciling("Applying", "it is not applied yet"),
        }
    }

    /// Returns the assessment of a live object of the release.
    ///
    /// Many storage classes create the volume of a claim for the first pod. So a claim without a volume is Ready while
    /// its component is scaled to zero.
    pub(super) fn assessment(&self, desired: &Desired, live: &Live) -> Assessment {
        let is_pending = live.assessment.health == Health::Reconciling && is_claim(&desired.id);
        if is_pending && self.is_at_zero(&desired.owner) {
            Assessment::ready()
        } else {
            self.explained(&desired.id, live).unwrap_or_else(|| live.assessment.clone())
        }
    }

    /// Returns true if all workloads of a component are scaled to zero.
    fn is_at_zero(&self, owner: &Owner) -> bool {
        let objects = self.wanted_objects();
        let mut workloads =
            objects.filter(|desired| desired.owner == *owner && desired.id.runs_pods()).peekable();
        let at_zero = |desired: &Desired| self.live(&desired.id).is_some_and(|live| live.replicas == Some(0));
        workloads.peek().is_some() && workloads.all(at_zero)
    }

    /// Assesses an object of the inventory that is not in the release.
    fn assess_removed(&self, owner: &Owner, id: &ObjectId) -> Assessment {
        let tracked = self.objects.get(id);
        if let Some(failure) = &tracked.failure {
            let problem = &failure.problem;
            return match problem.reason == UNANSWERED {
                true => Assessment::terminating(&problem.message),
                false => {
                    Assessment::stalled(&problem.reason, format!("cannot be deleted: {}", problem.message))
                }
            };
        }
        if let Some(user) = self.running_user(owner, id) {
            return Assessment::terminating(format!("it stays as long as {user} needs its operator here"));
        }
        match &tracked.live {
            // Leads list a removal until the component is Ready. Without it, the object would be deleted instead of kept.
            _ if id.is_custom()
                && !self.kept.is_empty()
                && tracked.deletion.is_none()
                && self.removal(owner).is_some() =>
            {
                Assessment::terminating("it has left the component, and the prune guard holds it")
            }
            // It is being deleted, the prune guard keeps it, or no release was read that could remove it.
            Some(live) if tracked.deletion.is_some() || !self.kept.is_empty() || self.release.is_none() => {
                live.assessment.clone()
            }
            None if self.release.is_none() => Assessment::reconciling("Unread", "no release was read yet"),
            _ => Assessment::terminating("it is about to be deleted"),
        }
    }
}

/// Adds the id of the object to a message, unless the object is Ready.
fn named(id: &ObjectId, assessment: Assessment) -> Assessment {
    match assessment.health {
        Health::Ready => assessment,
        _ => Assessment { message: format!("{id}: {}", assessment.message), ..assessment },
    }
}
