//! A planner that keeps its last plan, so that a change costs no more than what it touches.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use qonnect_schema::documents::application::Strategy;
use qonnect_schema::revision::Revision;
use qonnect_schema::{Cluster, SnapshotSpec};

use super::answers::rates::UnknownRate;
use super::ids::{ClusterId, ComponentId};
use super::outcome;
use super::plan::{ApplicationPlan, OTHERS_MAX, Plan};
use super::search::Effort;
use super::search::{self, borda, relax};
use super::touched::Touched;
use crate::placement::fleet::needs::Need;
use crate::placement::fleet::requests::requests;
use crate::placement::problem::Problem;
use crate::placement::search::bound::{self, Quality};
use crate::placement::solution::state::{Solution, State};

/// The number of large neighbourhoods that are tried for each component of a whole plan.
const EFFORT_WHOLE: usize = 128;

/// The number of large neighbourhoods that are tried for each component after a change.
const EFFORT_CHANGE: usize = 2;

/// A backtest of more components tries no large neighbourhoods, which would take four fifths of its time.
const REPLAYED_IN_FULL_MAX: usize = 20;

/// The number of components without a place that are tried again after a change. In a fleet that is full for thousands of components,
/// most changes make room for none of them.
const WAITING_MAX: usize = 256;

/// The number of components that are tried on a changed cluster because they would add less there. Few clusters have room for so many;
/// the others wait for the next plan from scratch.
const ATTRACTED_MAX: usize = 256;

/// Plans all applications together. The same input gives the same plan on every machine.
pub fn plan(revision: &Revision, snapshot: &SnapshotSpec) -> Plan {
    Planner::new(revision, snapshot).plan()
}

/// Plans applications, and plans again what a change touches.
#[derive(Debug, Clone)]
pub struct Planner {
    pub(super) problem: Problem,
    pub(super) solution: Solution,
}

impl Planner {
    /// Plans all applications together.
    pub fn new(revision: &Revision, snapshot: &SnapshotSpec) -> Self {
        Self::with(revision, snapshot, Effort::Rounds(EFFORT_WHOLE))
    }

    /// Places each component where it adds least, one after another, without any improvement. It is a baseline for measurements.
    pub fn first(revision: &Revision, snapshot: &SnapshotSpec) -> Self {
        Self::with(revision, snapshot, Effort::First)
    }

    /// Searches dozens of times longer than [`Self::new`], in another way for each seed. It is a reference for measurements.
    pub fn long(revision: &Revision, snapshot: &SnapshotSpec, seed: u64) -> Self {
        Self::with(revision, snapshot, Effort::Long(seed))
    }

    fn with(revision: &Revision, snapshot: &SnapshotSpec, effort: Effort) -> Self {
        let problem = Problem::new(revision, snapshot);
        let solution = Solution::new(&problem);
        let mut planner = Self { problem, solution };
        let components: Vec<ComponentId> = planner.problem.live().collect();
        planner.solve(&components, effort);
        planner.divide_packed(revision, snapshot, &components, effort);
        planner.solution.look();
        planner
    }

    /// Returns the plan for all applications.
    pub fn plan(&mut self) -> Plan {
        let names: Vec<String> = self.problem.names.keys().cloned().collect();
        let applications = names.into_iter().map(|name| {
            let plan = self.application(&name, OTHERS_MAX);
            (name, plan)
        });
        Plan { applications: applications.collect() }
    }

    /// Returns the plan for one application, with every other cluster for each component.
    pub fn explain(&mut self, name: &str) -> Option<ApplicationPlan> {
        self.problem.names.contains_key(name).then(|| self.application(name, usize::MAX))
    }

    /// Returns the guessed and stale rates that users have to be told about.
    pub(crate) fn unknown_rates(&self) -> BTreeSet<UnknownRate> {
        self.problem.unknown_rates()
    }

    /// Returns the value of the plan, and a bound that no plan is below.
    pub fn quality(&mut self) -> Quality {
        bound::quality(&State { problem: &self.problem, solution: &mut self.solution })
    }

    /// Plans again what a change touches. Returns the applications that were touched or whose components have another place; `None` for
    /// those that are gone.
    ///
    /// *Assumptions:* revision and snapshot differ from the last ones only in what `touched` names, and in the time.
    pub fn replan(
        &mut self,
        revision: &Revision,
        snapshot: &SnapshotSpec,
        touched: &Touched,
    ) -> BTreeMap<String, Option<ApplicationPlan>> {
        let names = self.update(revision, snapshot, touched, Effort::Rounds(EFFORT_CHANGE));
        let plan = |name: String| {
            let known = self.problem.names.contains_key(&name);
            let plan = known.then(|| self.application(&name, OTHERS_MAX));
            (name, plan)
        };
        names.into_iter().map(plan).collect()
    }

    /// Does the same as [`Self::replan`] for one of the thousands of steps of a backtest, and builds no scores.
    pub(crate) fn replay(&mut self, revision: &Revision, snapshot: &SnapshotSpec, touched: &Touched) {
        let rounds = if self.problem.components.len() <= REPLAYED_IN_FULL_MAX { EFFORT_CHANGE } else { 0 };
        self.update(revision, snapshot, touched, Effort::Rounds(rounds));
    }

    /// Plans again what a change touches, and returns the names of the applications.
    fn update(
        &mut self,
        revision: &Revision,
        snapshot: &SnapshotSpec,
        touched: &Touched,
        effort: Effort,
    ) -> BTreeSet<String> {
        self.problem.now = snapshot.now.as_millisecond();
        let mut dirty = self.postponed();
        let counted = self.newly_counted(revision, snapshot, touched);
        for name in touched.clusters.union(&counted) {
            self.update_cluster(name, revision, snapshot, &mut dirty);
        }
        let mut names = self.divided_otherwise(revision, snapshot, touched);
        names.extend(touched.applications.iter().cloned());
        let mut brought = BTreeSet::new();
        for name in &names {
            brought.extend(self.problem.brought_by(name).cloned());
            self.problem.grown.retain(|(application, _), _| application != name);
            self.reload(name, revision, snapshot, &mut dirty);
            brought.extend(self.problem.brought_by(name).cloned());
        }
        for name in self.users_of(&brought) {
            self.reload(&name, revision, snapshot, &mut dirty);
            names.insert(name);
        }
        self.solution.guard(&self.problem);
        dirty.extend(self.waiting());
        if !touched.clusters.is_empty() {
            // `Borda` ranks all nodes together, so any change of a cluster may change each of its choices.
            let ranks =
                |component: &ComponentId| self.problem.application(*component).strategy() == Strategy::Borda;
            dirty.extend(self.problem.live().filter(ranks));
        }
        self.widen(&mut dirty);
        let components: Vec<ComponentId> = dirty.into_iter().collect();
        self.solve(&components, effort);
        names.extend(components.iter().map(|component| self.problem.application(*component).name.clone()));
        names.extend(self.divide_packed(revision, snapshot, &components, effort));
        for component in self.solution.look() {
            names.insert(self.problem.application(component).name.clone());
        }
        names
    }

    pub(super) fn solve(&mut self, components: &[ComponentId], effort: Effort) {
        let by = |strategy| {
            let has = |id: &ComponentId| self.problem.application(*id).strategy() == strategy;
            components.iter().copied().filter(has).collect::<Vec<_>>()
        };
        let (ranked, optimal) = (by(Strategy::Borda), by(Strategy::Optimal));
        let mut state = State { problem: &self.problem, solution: &mut self.solution };
        borda::solve(&mut state, &ranked);
        search::solve(&mut state, &optimal, effort);
    }

    pub(super) fn application(&mut self, name: &str, others_max: usize) -> ApplicationPlan {
        let mut state = State { problem: &self.problem, solution: &mut self.solution };
        let application = &self.problem.applications[self.problem.names[name]];
        let name = |component: ComponentId| self.problem.spec(component).name.clone();
        let components = application.components.clone();
        let placements =
            components.clone().map(|id| (name(id), outcome::component(&mut state, id, others_max)));
        let placements = placements.collect();
        let is_crowded = |id: &ComponentId| {
            let component = &self.problem.components[*id];
            component.home.is_some_and(|home| !state.solution.loads.has_room_for_a_pod(component, home))
        };
        let crowded = components.clone().filter(is_crowded).map(name).collect();
        let forced = components.filter(|id| state.must_leave(*id) || state.solution.yields(*id));
        ApplicationPlan {
            strategy: application.strategy(),
            forced: forced.map(name).collect(),
            crowded,
            divided: application.divided.clone(),
            components: placements,
        }
    }

    /// Returns the components whose planned move has not begun, and rests on a forecast. Its gain may have passed meanwhile.
    fn postponed(&self) -> BTreeSet<ComponentId> {
        let looks_ahead = |cluster: ClusterId| !self.problem.clusters[cluster].outlook.is_empty();
        let waits = |id: &ComponentId| {
            let ends = self.problem.components[*id].home.zip(self.solution.place(*id));
            ends.is_some_and(|(home, to)| home != to && (looks_ahead(home) || looks_ahead(to)))
        };
        match self.problem.fleet.moves.payback {
            Some(_) => self.problem.live().filter(waits).collect(),
            None => BTreeSet::new(),
        }
    }

    /// Returns the applications that need any of these kinds and classes from others.
    fn users_of(&self, brought: &BTreeSet<Need>) -> BTreeSet<String> {
        if brought.is_empty() {
            return BTreeSet::new();
        }
        let needs = |id: &ComponentId| !self.problem.components[*id].needs.of_others.is_disjoint(brought);
        self.problem.live().filter(needs).map(|id| self.problem.application(id).name.clone()).collect()
    }

    /// Starts to count the extended resources that touched applications request. If any of them was not counted before, returns the
    /// clusters that have extended resources, because these must be read again.
    fn newly_counted(
        &mut self,
        revision: &Revision,
        snapshot: &SnapshotSpec,
        touched: &Touched,
    ) -> BTreeSet<String> {
        let sources = touched.applications.iter().filter_map(|name| revision.applications.get(name));
        let groups = sources.flat_map(|source| requests(source).into_values().flatten());
        if groups.filter(|group| self.problem.extended.add(&group.pod)).count() == 0 {
            return BTreeSet::new();
        }
        let offers = |(name, cluster): &(&String, &Cluster)| {
            let reported = snapshot.clusters.get(*name).and_then(|state| state.nodes.as_ref());
            let mut added = cluster.spec.growth.iter().flat_map(|growth| &growth.nodes);
            added.any(|node| !node.extended.is_empty())
                || match reported {
                    Some(nodes) => nodes.iter().any(|node| self.problem.extended.are_on(&node.allocatable)),
                    None => cluster.spec.nodes.iter().any(|node| !node.extended.is_empty()),
                }
        };
        let clusters = revision.clusters.iter().filter(offers);
        clusters.map(|(name, _)| name.clone()).collect()
    }

    /// Plans everything from scratch, and takes that plan if it is better: if more components have a place, or as many for a lower sum.
    /// The sum contains the price of each move, so a component moves only if it gains more than that. Returns true if the new plan was
    /// better.
    ///
    /// *Guarantees:* afterwards a plan from scratch for the same input is no better.
    pub fn review(&mut self, revision: &Revision, snapshot: &SnapshotSpec) -> bool {
        let mut whole = Self::new(revision, snapshot);
        let better = whole.worth() < self.worth();
        if better {
            *self = whole;
        }
        better
    }

    /// Returns the number of components without a place, and the sum that the others add to the objective function. Less is better.
    pub fn worth(&mut self) -> (usize, i64) {
        let (placed, lost): (Vec<ComponentId>, Vec<ComponentId>) =
            self.problem.live().partition(|component| self.solution.place(*component).is_some());
        let state = State { problem: &self.problem, solution: &mut self.solution };
        (lost.len(), relax::value(&state, &placed))
    }

    /// Returns the components that have no place, and those that gave theirs up for another one, by priority. Any change may help them.
    fn waiting(&mut self) -> Vec<ComponentId> {
        let mut waiting = self.solution.waiting(&self.problem);
        let rank = |component: ComponentId| {
            let application = self.problem.application(component);
            (Reverse(application.priority()), &application.name, component)
        };
        waiting.sort_unstable_by(|a, b| rank(*a).cmp(&rank(*b)));
        waiting.truncate(WAITING_MAX);
        waiting
    }

    /// Extends `dirty`, the components to plan again, by all others that have to be planned together with them.
    pub(super) fn widen(&self, dirty: &mut BTreeSet<ComponentId>) {
        let applications: BTreeSet<_> =
            dirty.iter().map(|id| self.problem.components[*id].application).collect();
        for application in applications.into_iter().filter(|id| self.problem.is_planned_together(*id)) {
            dirty.extend(self.problem.applications[application].components.clone());
        }
    }

    /// Reads an application again, and adds its components to those that are planned again. Components that do not run yet keep their
    /// place if that is still possible.
    pub(super) fn reload(
        &mut self,
        name: &str,
        revision: &Revision,
        snapshot: &SnapshotSpec,
        dirty: &mut BTreeSet<ComponentId>,
    ) {
        let mut places = BTreeMap::new();
        if let Some(application) = self.problem.names.get(name) {
            for id in self.problem.applications[*application].components.clone() {
                places.insert(self.problem.spec(id).name.clone(), self.solution.place(id));
                State { problem: &self.problem, solution: &mut self.solution }.put(id, None);
                for cluster in self.problem.components[id].occupied() {
                    self.solution.loads.resident(&self.problem, id, cluster, false);
                }
                dirty.remove(&id);
            }
        }
        self.problem.remove_application(name);
        let Some(source) = revision.applications.get(name) else { return };
        self.problem.add_application(name, source, snapshot);
        self.solution.grow(&self.problem);
        let application = self.problem.names[name];
        let components = self.problem.applications[application].components.clone();
        self.solution.account(&self.problem, application);
        for id in components.clone() {
            self.solution.expect(id);
            for cluster in self.problem.components[id].occupied() {
                self.solution.loads.resident(&self.problem, id, cluster, true);
            }
            dirty.insert(id);
        }
        for id in components {
            let place = places.get(&self.problem.spec(id).name).copied().flatten();
            let runs = self.problem.runs(id);
            let mut state = State { problem: &self.problem, solution: &mut self.solution };
            // A component that runs is planned from the cluster that it runs on instead.
            let place = place.filter(|place| !runs && state.own(id, *place).is_some());
            if let Some(place) = place.filter(|place| state.can(id, *place)) {
                state.put(id, Some(place));
            }
        }
    }

    /// Reads a cluster again. The components that are on it, and those that would add less there, are planned again.
    fn update_cluster(
        &mut self,
        name: &str,
        revision: &Revision,
        snapshot: &SnapshotSpec,
        dirty: &mut BTreeSet<ComponentId>,
    ) {
        let Some(cluster) = self.problem.find_cluster(name) else { return };
        let components: Vec<ComponentId> = self.problem.live().collect();
        let has_pods = |id: &ComponentId| self.problem.has_pods_on(*id, cluster);
        let is_there = |id: &ComponentId| has_pods(id) || self.solution.place(*id) == Some(cluster);
        let affected: Vec<ComponentId> = components.iter().copied().filter(is_there).collect();
        let residents: Vec<ComponentId> = affected.iter().copied().filter(has_pods).collect();
        for &id in &affected {
            State { problem: &self.problem, solution: &mut self.solution }.put(id, None);
        }
        let limited = components.iter().filter(|id| self.problem.application(**id).limits.on_sums());
        let usage: Vec<_> = limited.map(|id| (*id, self.problem.usage(*id, cluster))).collect();
        self.problem.update_cluster(cluster, revision, snapshot);
        self.solution.loads.rebuild(&self.problem, cluster, &residents);
        // The egress of the cluster is part of what its neighbours add where they run, and so of the price of their moves.
        let calls = affected.iter().flat_map(|id| &self.problem.components[*id].calls);
        let neighbours: BTreeSet<ComponentId> =
            calls.map(|call| call.other).chain(affected.iter().copied()).collect();
        for id in neighbours {
            self.problem.update_home(id);
        }
        usage.iter().for_each(|(id, before)| self.problem.update_least_usage(*id, cluster, before));
        let applications: BTreeSet<_> =
            usage.iter().map(|(id, _)| self.problem.components[*id].application).collect();
        for application in applications {
            self.problem.update_limits(application);
            self.solution.account(&self.problem, application);
        }
        dirty.extend(&affected);
        let state = State { problem: &self.problem, solution: &mut self.solution };
        let gain = |id: ComponentId| {
            let own = state.own(id, cluster)?;
            let gain = state.present(id).saturating_sub(state.score(id, cluster, own));
            (gain > 0).then_some((Reverse(gain), id))
        };
        let mut attracted: Vec<_> = components.into_iter().filter_map(gain).collect();
        if attracted.len() > ATTRACTED_MAX {
            attracted.select_nth_unstable(ATTRACTED_MAX);
            attracted.truncate(ATTRACTED_MAX);
        }
        dirty.extend(attracted.into_iter().map(|(_, id)| id));
    }
}
