//! A plan in progress: the cluster of each component, and the resulting costs.

use std::collections::BTreeSet;

use super::loads::Loads;
use super::reserve::{Reserve, Shift};
use crate::placement::fleet::limit::Usage;
use crate::placement::ids::{ApplicationId, ClusterId, ComponentId, IdVec};
use crate::placement::problem::Problem;

/// The cost of a component without a cluster. Any possible cluster is better.
pub(crate) const NOWHERE: i64 = i64::MAX / 4;

/// The cost of a broken latency limit or rule. It is above [`NOWHERE`], so that such a cluster is never chosen.
pub(crate) const FAR: i64 = i64::MAX / 2;

/// The cluster of each component. It is kept after a plan, so that the next plan starts from it.
#[derive(Debug, Clone, Default)]
pub(crate) struct Solution {
    place: IdVec<ComponentId, Option<ClusterId>>,
    /// For each application with a limit, what it uses. Components without a cluster count with their least usage.
    pub(crate) used: IdVec<ApplicationId, Usage>,
    pub(crate) loads: Loads,
    pub(crate) reserve: Reserve,
    /// The components that leave the cluster that they run on to make room for others.
    yielding: BTreeSet<ComponentId>,
    /// The components that had no cluster at the last [`Self::look`]. Some may have been placed or removed since.
    unplaced: BTreeSet<ComponentId>,
    /// The log of moves since the last [`Self::look`]: each component, and the cluster that it was on before.
    touched: Vec<(ComponentId, Option<ClusterId>)>,
}

impl Solution {
    /// Returns a solution in which no component has a cluster.
    pub(crate) fn new(problem: &Problem) -> Self {
        let mut solution = Self { loads: Loads::new(problem), ..Self::default() };
        solution.grow(problem);
        for application in problem.names.values() {
            solution.account(problem, *application);
        }
        solution.unplaced = problem.live().collect();
        solution.guard(problem);
        solution
    }

    /// Calculates the reserve anew.
    pub(crate) fn guard(&mut self, problem: &Problem) {
        self.reserve = Reserve::new(problem, |component| self.place(component));
    }

    /// Adds entries for new components and applications.
    pub(crate) fn grow(&mut self, problem: &Problem) {
        self.place.resize(problem.components.len(), None);
        self.used.resize(problem.applications.len(), Usage::default());
    }

    /// Calculates the usage of an application anew, if it has a limit.
    pub(crate) fn account(&mut self, problem: &Problem, application: ApplicationId) {
        if problem.applications[application].limits.on_sums() {
            self.used[application] =
                problem.usage_of_application(application, |component| self.place(component));
        }
    }

    /// Returns the cluster that a component is placed on.
    pub(crate) fn place(&self, component: ComponentId) -> Option<ClusterId> {
        self.place[component]
    }

    /// Returns whether a component leaves its cluster to make room for others.
    pub(crate) fn yields(&self, component: ComponentId) -> bool {
        self.yielding.contains(&component)
    }

    pub(crate) fn set_yields(&mut self, component: ComponentId, yields: bool) {
        match yields {
            true => self.yielding.insert(component),
            false => self.yielding.remove(&component),
        };
    }

    /// Registers a new component, which has no cluster yet.
    pub(crate) fn expect(&mut self, component: ComponentId) {
        self.unplaced.insert(component);
    }

    /// Returns the components that have no cluster, and those that make room for others.
    pub(crate) fn waiting(&mut self, problem: &Problem) -> Vec<ComponentId> {
        let waits = |component: &ComponentId| self.place[*component].is_none() && problem.is_live(*component);
        self.unplaced.retain(waits);
        let waiting = self.unplaced.union(&self.yielding).copied();
        waiting.filter(|component| problem.is_live(*component)).collect()
    }

    /// Returns the length of the log of moves. [`State::back_to`] returns to this point.
    pub(crate) fn moves(&self) -> usize {
        self.touched.len()
    }

    /// Returns the component of each move after the first `moves`.
    pub(crate) fn moved_since(&self, moves: usize) -> impl Iterator<Item = ComponentId> + '_ {
        self.touched[moves..].iter().map(|(component, _)| *component)
    }

    /// Returns the old cluster of each move after the first `moves`; `None` for a component that had none.
    pub(crate) fn sources_since(&self, moves: usize) -> impl Iterator<Item = Option<ClusterId>> + '_ {
        self.touched[moves..].iter().map(|(_, from)| *from)
    }

    /// Returns the components whose cluster changed since the last call, and clears the log of moves.
    pub(crate) fn look(&mut self) -> Vec<ComponentId> {
        let mut touched = std::mem::take(&mut self.touched);
        // The sort is stable. So the first entry of each component has the cluster at the last call.
        touched.sort_by_key(|(component, _)| *component);
        touched.dedup_by_key(|(component, _)| *component);
        for (component, _) in &touched {
            match self.place[*component] {
                Some(_) => self.unplaced.remove(component),
                None => self.unplaced.insert(*component),
            };
        }
        touched.retain(|(component, from)| self.place[*component] != *from);
        touched.into_iter().map(|(component, _)| component).collect()
    }
}

/// A problem, and the solution that is being worked on.
#[derive(Debug)]
pub(crate) struct State<'p> {
    pub(crate) problem: &'p Problem,
    pub(crate) solution: &'p mut Solution,
}

impl<'p> State<'p> {
    pub(crate) fn place(&self, component: ComponentId) -> Option<ClusterId> {
        self.solution.place(component)
    }

    /// Places a component on a cluster, or on none, and adds that to the log of moves.
    pub(crate) fn put(&mut self, component: ComponentId, to: Option<ClusterId>) {
        let (problem, from) = (self.problem, self.place(component));
        if from == to {
            return;
        }
        let application = problem.components[component].application;
        if problem.applications[application].limits.on_sums() {
            self.solution.used[application] = self.with(component, to);
        }
        let Solution { loads, reserve, .. } = &mut *self.solution;
        reserve.count(problem, Shift { component, from, to });
        from.into_iter().for_each(|from| loads.remove(problem, component, from));
        to.into_iter().for_each(|to| loads.add(problem, component, to));
        self.solution.place[component] = to;
        self.solution.touched.push((component, from));
    }

    /// Undoes all moves after the first `moves`, and removes them from the log.
    pub(crate) fn back_to(&mut self, moves: usize) {
        for at in (moves..self.solution.moves()).rev() {
            let (component, from) = self.solution.touched[at];
            self.put(component, from);
        }
        self.solution.touched.truncate(moves);
    }

    /// Returns the cost of a component on a cluster without its dependencies, or `None` if a filter refuses the cluster. It
    /// includes the price of the move.
    pub(crate) fn own(&self, component: ComponentId, cluster: ClusterId) -> Option<i64> {
        let info = &self.problem.components[component];
        if info.home == Some(cluster) {
            if info.bound {
                return info.home_cost;
            }
            return info.home_cost.filter(|_| self.solution.loads.stays(self.problem, component, cluster));
        }
        if info.pinned || self.problem.is_barred(component, cluster) {
            return None;
        }
        let cost = self.problem.feasible.of(info.feasible).cost(cluster)?;
        Some(cost + self.moving(component) + self.problem.uncertain_gain(component, cluster))
    }

    /// Returns the price of moving a component away from the cluster that it runs on.
    pub(crate) fn moving(&self, component: ComponentId) -> i64 {
        self.problem.components[component].move_cost
    }

    /// Returns the cost of a component on a cluster with its dependencies. `own` is its cost without them.
    pub(crate) fn score(&self, component: ComponentId, cluster: ClusterId, own: i64) -> i64 {
        own.saturating_add(self.communication(component, cluster, None, false))
    }

    /// Returns the cost of a component where it is placed. It is [`NOWHERE`] without a cluster, or if a filter refuses the cluster.
    pub(crate) fn present(&self, component: ComponentId) -> i64 {
        let own = self.place(component).and_then(|cluster| Some((cluster, self.own(component, cluster)?)));
        own.map_or(NOWHERE, |(cluster, own)| self.score(component, cluster, own))
    }

    /// Returns the cost of a component's dependencies on a cluster, with the neighbours where they are.
    ///
    /// The neighbour `without` does not count. With `limits`, a dependency costs [`FAR`] where its latency limit would be broken.
    pub(crate) fn communication(
        &self,
        component: ComponentId,
        cluster: ClusterId,
        without: Option<ComponentId>,
        limits: bool,
    ) -> i64 {
        let (problem, mut sum) = (self.problem, 0i64);
        for call in &problem.components[component].calls {
            let Some(there) = self.place(call.other).filter(|_| Some(call.other) != without) else {
                continue;
            };
            let trip = problem.latencies.between(cluster, there);
            let far = limits && call.limit.is_some_and(|limit| trip > limit);
            sum = sum.saturating_add(match far {
                true => FAR,
                false => problem.communication(component, call, cluster, there),
            });
        }
        sum
    }
}
