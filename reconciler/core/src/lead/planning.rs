//! Keeps the plan of a leadership from one decision to the next, so that a change costs only what it affects.

use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use qonnect_schema::revision::Revision;
use qonnect_schema::{ComponentRef, SnapshotSpec};

use crate::knowledge::AHEAD_MAX;
use crate::placement::{Plan, Planner, Touched};
use crate::review::Bindings;

/// The time from a change to the next full plan. The change may have made room for components that it did not affect.
/// Several changes within this time share one full plan.
const FULL_PLAN_AFTER: Duration = Duration::from_secs(60);

#[derive(Debug, Default)]
pub(crate) struct Planning {
    last: Option<LastPlan>,
    /// The time of the next full plan. `None`: nothing has changed since the last one.
    full_plan_at: Option<Timestamp>,
}

#[derive(Debug)]
struct LastPlan {
    planner: Planner,
    plan: Plan,
    /// The input of the plan, together with `snapshot`.
    revision: Arc<Revision>,
    snapshot: SnapshotSpec,
}

impl Planning {
    /// Returns the plan for a revision and a snapshot. Plans again only the applications that a change affects, unless a full
    /// plan is due.
    pub(crate) fn plan(
        &mut self,
        revision: &Arc<Revision>,
        snapshot: SnapshotSpec,
    ) -> (&Plan, &SnapshotSpec) {
        let now = snapshot.now;
        // A plan from before the clock was set back has the signals and deadlines of another time.
        self.last.take_if(|last| last.snapshot.now.duration_since(now) > AHEAD_MAX);
        let full_plan_due = self.full_plan_at.is_some_and(|at| at <= now);
        let touched =
            |last: &LastPlan| Touched::between((&last.revision, &last.snapshot), (revision, &snapshot));
        let last = match self.last.take().and_then(|last| Some((touched(&last)?, last))) {
            Some((touched, mut last)) => {
                last.replan(revision, snapshot, &touched);
                if !touched.is_empty() {
                    self.full_plan_at = self.full_plan_at.or(now.checked_add(FULL_PLAN_AFTER).ok());
                }
                if full_plan_due {
                    self.full_plan_at = None;
                    last.plan_fully();
                }
                last
            }
            None => {
                self.full_plan_at = None;
                LastPlan::new(revision, snapshot)
            }
        };
        let last = self.last.insert(last);
        (&last.plan, &last.snapshot)
    }

    /// Returns the constraints that keep components of these applications from better clusters, according to the last plan.
    pub(super) fn bindings<'a>(&mut self, applications: impl Iterator<Item = &'a str>) -> Bindings {
        let Some(last) = &mut self.last else { return Bindings::new() };
        let mut bindings = Bindings::new();
        for name in applications {
            let planned = last.planner.explain(name).into_iter().flat_map(|plan| plan.components);
            let bound = planned.filter(|(_, placed)| !placed.binding.is_empty());
            bindings.extend(
                bound.map(|(component, placed)| (ComponentRef::new(name, &component), placed.binding)),
            );
        }
        bindings
    }

    /// Returns the planner of the last plan, with its input.
    pub(super) fn last(&self) -> Option<(&Planner, &Revision, &SnapshotSpec)> {
        self.last.as_ref().map(|last| (&last.planner, &*last.revision, &last.snapshot))
    }

    /// Returns when the next full plan is due.
    pub(super) fn next_full_plan(&self) -> Option<Timestamp> {
        self.full_plan_at
    }
}

impl LastPlan {
    fn new(revision: &Arc<Revision>, snapshot: SnapshotSpec) -> Self {
        let mut planner = Planner::new(revision, &snapshot);
        Self { plan: planner.plan(), planner, revision: revision.clone(), snapshot }
    }

    fn replan(&mut self, revision: &Arc<Revision>, snapshot: SnapshotSpec, touched: &Touched) {
        for (name, planned) in self.planner.replan(revision, &snapshot, touched) {
            match planned {
                Some(planned) => drop(self.plan.applications.insert(name, planned)),
                None => drop(self.plan.applications.remove(&name)),
            }
        }
        (self.revision, self.snapshot) = (revision.clone(), snapshot);
    }

    /// Plans everything from scratch, and takes that plan if it is better.
    fn plan_fully(&mut self) {
        if self.planner.review(&self.revision, &self.snapshot) {
            self.plan = self.planner.plan();
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use qonnect_schema::documents::application::{ApplicationSpec, Component, Objectives};
    use qonnect_schema::revision::ApplicationSource;
    use qonnect_schema::{Application, Cluster};

    use super::*;

    fn world() -> (Arc<Revision>, SnapshotSpec) {
        let web = Component { name: "web".into(), ..Component::default() };
        let spec = ApplicationSpec {
            objectives: Objectives { cost: 1.0, ..Objectives::default() },
            components: vec![web],
            ..ApplicationSpec::default()
        };
        let source = ApplicationSource {
            commit: "c0ffee".into(),
            application: Application::new("shop", spec),
            manifests: Arc::default(),
        };
        let revision = Revision {
            commit: "c0ffee".into(),
            clusters: BTreeMap::from([("a".into(), Cluster::new("a", Default::default()))]),
            applications: BTreeMap::from([("shop".into(), Arc::new(source))]),
            ..Revision::default()
        };
        (Arc::new(revision), SnapshotSpec::default())
    }

    #[test]
    fn a_minute_after_a_change_everything_is_planned_once() {
        let (mut revision, mut snapshot) = world();
        let mut planning = Planning::default();
        planning.plan(&revision, snapshot.clone());
        assert_eq!(planning.next_full_plan(), None, "this was a full plan");

        let shop = revision.applications["shop"].clone();
        Arc::make_mut(&mut revision).applications.insert("bank".into(), shop);
        assert_eq!(planning.plan(&revision, snapshot.clone()).0.applications.len(), 2);
        let due = planning.next_full_plan().expect("something was changed");
        assert_eq!(due.duration_since(snapshot.now).unsigned_abs(), FULL_PLAN_AFTER);

        snapshot.now = due;
        planning.plan(&revision, snapshot.clone());
        assert_eq!(planning.next_full_plan(), None);
        Arc::make_mut(&mut revision).applications.remove("bank");
        assert_eq!(planning.plan(&revision, snapshot).0.applications.len(), 1);
    }
}
