//! A new release replaces the one before.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use qonnect_schema::folder::{Desired, Owner, Verified};
use qonnect_schema::manifest::{ObjectId, scale_target};

use super::State;
use super::actions::ObjectFailure;
use super::claims::claim_templates;
use super::custom::CustomResources;
use super::deadline::ready_within;
use super::dependencies::Dependencies;
use super::tracked::{Deadline, Failure, NEVER};
use crate::health::Rules;

/// Changes the API version of a ServiceExport, which has the same fields in all versions.
fn export_as(desired: &mut Desired, version: &Arc<str>) {
    if desired.api_version == *version {
        return;
    }
    let mut object = desired.object();
    object["apiVersion"] = (**version).into();
    desired.id.group = version.split_once('/').map_or("", |(group, _)| group).into();
    desired.api_version = version.clone();
    desired.body = object.to_string().into_bytes().into();
}

impl State {
    /// Remembers the manifests of an older release, which the agent may have applied. They show which keys of a Secret the
    /// agent has written, and has to remove when the new manifest lacks them.
    pub fn remember(&mut self, older: Verified) {
        for object in older.objects {
            self.objects.update(&object.id, |tracked| tracked.previous = Some(object.body));
        }
    }

    /// Replaces the release, no matter how far the one before was applied. Earlier failures do not delay the new one.
    pub fn adopt(&mut self, release: Verified) {
        let (mut release, unleased) = self.without_leases(release);
        for desired in &mut release.objects {
            self.fill_in(desired);
            if let Some(version) = self.exports.as_ref().filter(|_| desired.id.kind == "ServiceExport") {
                export_as(desired, version);
            }
        }
        let changed = release.objects.iter().filter(|object| self.desired(&object.id) != Some(*object));
        let changed: BTreeSet<Owner> = changed.map(|object| object.owner.clone()).collect();
        self.dependencies = Dependencies::of(&release, &self.dependencies, &changed);
        if self.release.is_some() {
            for new in &release.objects {
                if self.desired(&new.id).is_none_or(|old| old.hash != new.hash) {
                    self.doubt(new);
                }
            }
        }
        if let Some(old) = self.release.take() {
            self.remember(old);
        }
        let positions = release.objects.iter().enumerate();
        let wanted: BTreeMap<ObjectId, usize> =
            positions.map(|(at, object)| (object.id.clone(), at)).collect();
        let mut scaled = Vec::new();
        self.objects.update_all(|id, tracked| {
            scaled.extend(tracked.autoscaled.then(|| id.clone()));
            tracked.adopt(wanted.get(id).map(|at| &release.objects[*at]));
        });
        for desired in unleased {
            let id = desired.id.clone();
            self.objects.update(&id, |tracked| tracked.unleased = Some(Box::new(desired)));
        }
        for desired in &release.objects {
            if self.objects.get(&desired.id).deadline.is_none()
                && let Some(limit) = ready_within(desired)
            {
                let deadline = Deadline { hash: desired.hash.clone(), limit, since: None, is_missed: false };
                self.objects.update(&desired.id, |tracked| tracked.deadline = Some(deadline));
            }
            if let Some(message) = self.allowed.refusal(&desired.id) {
                let problem = ObjectFailure { reason: "NotAllowed".into(), message, transient: false };
                let failure = Failure { problem, attempts: 1, retry_at: NEVER };
                self.objects.update(&desired.id, |tracked| tracked.failure = Some(failure));
            }
        }
        let scalers = release.objects.iter().filter(|desired| desired.id.is_autoscaler());
        for target in scalers.filter_map(|desired| scale_target(&desired.object())) {
            self.objects.update(&target, |tracked| tracked.autoscaled = true);
        }
        self.hooks.adopt(&release.objects, &self.inventory);
        self.completion.adopt(&release.objects, &self.inventory);
        self.claim_templates = claim_templates(&release.objects);
        self.rules = Rules::default();
        self.custom = CustomResources::of(&release.objects);
        self.wanted = wanted;
        self.release = Some(release);
        self.find_renamed();
        self.announce_unmanaged();
        self.forget_hosts();
        self.forget_keys();
        scaled.iter().for_each(|id| self.compare_replicas(id));
    }

    /// Has a manifest applied again that the inventory takes for applied, because the live object was compared with another one.
    ///
    /// An agent may have applied that other one, and ended before it saved the inventory. No watch shows the object again.
    pub(super) fn doubt(&mut self, new: &Desired) {
        if self.applied_hash(new) == Some(&new.hash) && self.live(&new.id).is_some() {
            // Without any hash the component would count as new, and its hooks for an installation would run.
            self.record(new, Some("unknown".into()));
        }
    }

    /// Compares the replicas of an object that had an autoscaler in the last release with its manifest. If it has none any more,
    /// other replicas are drift. Watches may never show the object again, so this cannot wait for them.
    fn compare_replicas(&mut self, id: &ObjectId) {
        let wanted = self.desired(id).and_then(|desired| desired.object()["spec"]["replicas"].as_u64());
        if wanted.is_none() || self.is_autoscaled(id) {
            return;
        }
        self.objects.update(id, |tracked| {
            if let Some(live) = &mut tracked.live
                && live.replicas.map(u64::from) != wanted
                && !live.drift.iter().any(|pointer| pointer == "/spec/replicas")
            {
                live.drift.push("/spec/replicas".into());
            }
        });
    }
}
