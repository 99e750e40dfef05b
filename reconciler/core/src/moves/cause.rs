//! Finds out why a component goes to another cluster.

use qonnect_schema::ComponentRef;
use qonnect_schema::documents::placement::Cause;

use super::Transition;
use super::next::Rollout;
use crate::placement::has_failed;

impl Rollout<'_> {
    pub(super) fn cause(&self, transition: &Transition) -> Cause {
        let from = match transition {
            Transition::FailedOver { .. } => return Cause::FailedOver,
            Transition::RolledBack { .. } => return Cause::RolledBack,
            Transition::Started { from, .. } => from,
            _ => return Cause::New,
        };
        let is_forced = self.is_forced();
        if is_forced && self.has_failed(from) {
            Cause::Failed
        } else if self.is_asked() {
            Cause::Asked
        } else if is_forced {
            Cause::Forced
        } else {
            Cause::Improved
        }
    }

    /// Returns whether a filter or a limit drives the component out of its cluster.
    fn is_forced(&self) -> bool {
        let plan = self.input.plan.applications.get(self.application);
        plan.is_some_and(|plan| plan.forced.contains(&self.component.name))
    }

    /// Returns whether the component has been Stalled on a cluster, or without a node there, for too long.
    fn has_failed(&self, on: &str) -> bool {
        let state = self.input.snapshot.clusters.get(on);
        let key = ComponentRef::new(self.application, &self.component.name);
        let cluster = self.input.revision.clusters.get(on).map(|cluster| &cluster.spec);
        state.is_some_and(|state| {
            has_failed(state, cluster, &key, &self.input.revision.fleet.moves, self.now())
        })
    }

    /// Returns whether people have changed the application since its placement was decided.
    fn is_asked(&self) -> bool {
        let placed = self.input.snapshot.placements.get(self.application);
        placed.is_some_and(|placed| {
            !placed.spec.asked.is_empty() && placed.spec.asked != super::asked(self.source)
        })
    }
}
