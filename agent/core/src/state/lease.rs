//! Workloads that must not run twice. They are scaled to zero unless a lead guarantees that they run nowhere else.

use std::sync::Arc;

use qonnect_schema::folder::{Desired, Verified};
use qonnect_schema::kinds;
use qonnect_schema::layout::LEASED;
use qonnect_schema::manifest::ObjectId;

use super::State;
use super::tracked::Repairs;
use crate::annotation;

impl State {
    /// Returns true if the release contains a workload that needs a lease.
    pub fn is_leased(&self) -> bool {
        self.wanted_objects().any(|desired| at_zero(desired).is_some())
    }

    /// Begins or ends the lease. Returns true if objects have to be applied for that.
    pub fn lease(&mut self, held: bool) -> bool {
        if std::mem::replace(&mut self.lease_held, held) == held {
            return false;
        }
        let Some(mut release) = self.release.take() else { return false };
        let mut changed = Vec::new();
        for desired in &mut release.objects {
            let other = match held {
                true if self.is_stopped(&desired.id) => {
                    self.objects.update(&desired.id, |tracked| tracked.unleased.take()).map(|other| *other)
                }
                true => None,
                false => at_zero(desired),
            };
            let Some(other) = other else { continue };
            changed.push(other.clone());
            let before = std::mem::replace(desired, other);
            self.objects.update(&desired.id, |tracked| {
                tracked.previous = Some(before.body.clone());
                tracked.unleased = (!held).then(|| Box::new(before));
                tracked.failure = None;
                tracked.server_fields.clear();
                tracked.repairs = Repairs::default();
            });
        }
        self.release = Some(release);
        changed.iter().for_each(|desired| self.doubt(desired));
        !changed.is_empty()
    }

    /// Returns a release with the workloads scaled to zero that must not run now, and their manifests as they were.
    pub(super) fn without_leases(&self, mut release: Verified) -> (Verified, Vec<Desired>) {
        let mut unleased = Vec::new();
        if !self.lease_held {
            for desired in &mut release.objects {
                if let Some(stopped) = at_zero(desired) {
                    unleased.push(std::mem::replace(desired, stopped));
                }
            }
        }
        (release, unleased)
    }

    /// Returns true if an object exists, or may exist because it was applied once.
    pub(super) fn may_run(&self, desired: &Desired) -> bool {
        self.live(&desired.id).is_some() || self.applied_hash(desired).is_some()
    }

    /// Returns true if an object is scaled to zero because it lacks a lease.
    pub(super) fn is_stopped(&self, id: &ObjectId) -> bool {
        self.objects.get(id).unleased.is_some()
    }
}

/// Returns true if an object needs a lease, and may run on after its end.
pub(super) fn outlives(desired: &Desired) -> bool {
    desired.id.is_custom()
        && annotation::may_have(&desired.body, LEASED.0)
        && kinds::cannot_be_stopped(&desired.object())
}

/// Returns the object scaled to zero, if it needs a lease and can be scaled.
fn at_zero(desired: &Desired) -> Option<Desired> {
    let (name, value) = LEASED;
    if !annotation::may_have(&desired.body, name) {
        return None;
    }
    let mut object = desired.object();
    if annotation::get(&object, name) != Some(value) || kinds::replicas(&object).is_none() {
        return None;
    }
    kinds::set_replicas(&mut object, 0);
    let body: Arc<[u8]> = serde_json::to_vec(&object).expect("it was JSON before").into();
    Some(Desired { body, hash: format!("{}-stopped", desired.hash).into(), ..desired.clone() })
}
