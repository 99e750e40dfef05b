//! Checks whether a cluster can take a component now, with all other components where they are, and says why not.

use qonnect_schema::documents::placement::{Filter, Refusal};

use super::reserve::{Shift, Shortage};
use super::state::State;
use crate::placement::fleet::limit::{Usage, minus, plus};
use crate::placement::ids::{ApplicationId, ClusterId, ComponentId};
use crate::placement::problem::Problem;
use crate::placement::problem::bond::{Bond, Kind};
use crate::placement::problem::offers::Lack;

/// The reason why a cluster cannot take a component now. [`State::refusal`] returns the message for people.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Obstacle {
    /// Its pods do not fit on the nodes.
    Capacity,
    /// A quota has no room for it beside the other components of its application.
    Quota,
    Conflict(Conflict),
    /// Too little would be free after the loss of a cluster or region.
    Reserve(Shortage),
    /// A chain of calls through the component would take longer than its application allows, in microseconds.
    Path {
        path: u64,
        most: u64,
    },
    /// The application would exceed a limit: with this usage of the component, and `rest` for the other components.
    Limit {
        usage: Usage,
        rest: Usage,
    },
}

/// Another component of the application, whose cluster rules out the cluster in question.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Conflict {
    pub(crate) other: ComponentId,
    pub(crate) there: ClusterId,
    cause: Cause,
}

#[derive(Debug, Clone, Copy)]
enum Cause {
    /// The round trip is above the limit of a dependency. Both are in microseconds.
    Far { round_trip: u64, limit: u64 },
    /// A `colocate` or `separate` rule would be broken.
    Bond(Bond),
}

impl State<'_> {
    /// Returns whether the pods of a component fit on the nodes of a cluster, and into its quotas.
    pub(crate) fn fits(&mut self, component: ComponentId, cluster: ClusterId) -> bool {
        self.over_quota(component, cluster).is_none()
            && self.solution.loads.fits(self.problem, component, cluster)
    }

    /// Returns the quota that has no room for a component that is new on a cluster.
    fn over_quota(&self, component: ComponentId, cluster: ClusterId) -> Option<Lack<'_>> {
        if self.problem.has_pods_on(component, cluster) {
            return None;
        }
        self.problem.over_quota(component, cluster, |other| self.place(other) == Some(cluster))
    }

    /// Returns whether a cluster may have room for a component, or has its pods already.
    pub(crate) fn may_take(&self, component: ComponentId, cluster: ClusterId) -> bool {
        self.problem.has_pods_on(component, cluster)
            || self.solution.loads.may_fit(&self.problem.components[component], cluster)
    }

    /// Returns whether a cluster that no filter refuses can take a component now, with all others where they are.
    pub(crate) fn can(&mut self, component: ComponentId, cluster: ClusterId) -> bool {
        self.may(component, cluster) && self.spares(component, cluster)
    }

    /// Like [`Self::can`], without the check of the reserve.
    pub(crate) fn may(&mut self, component: ComponentId, cluster: ClusterId) -> bool {
        self.conflict(component, cluster).is_none()
            && self.within_limit(component, cluster)
            && self.fits(component, cluster)
    }

    /// Returns whether the reserve allows a component on a cluster.
    pub(crate) fn spares(&self, component: ComponentId, cluster: ClusterId) -> bool {
        self.solution.reserve.worse(self.problem, self.shift(component, cluster)).is_none()
    }

    fn shift(&self, component: ComponentId, cluster: ClusterId) -> Shift {
        Shift { component, from: self.place(component), to: Some(cluster) }
    }

    /// Returns the first conflict with another component: a broken `colocate` or `separate` rule, or a round trip above a limit.
    pub(crate) fn conflict(&self, component: ComponentId, cluster: ClusterId) -> Option<Conflict> {
        self.bond(component, cluster, false).or_else(|| self.too_far(component, cluster, false))
    }

    /// Like [`Self::conflict`], but only for rules and dependencies in the document of this component.
    pub(crate) fn own_conflict(&self, component: ComponentId, cluster: ClusterId) -> Option<Conflict> {
        self.bond(component, cluster, true).or_else(|| self.too_far(component, cluster, true))
    }

    /// Returns the first broken `colocate` or `separate` rule. With `own`, only rules in the document of the component count.
    fn bond(&self, component: ComponentId, cluster: ClusterId, own: bool) -> Option<Conflict> {
        let bonds = self.problem.components[component].bonds.iter().filter(|bond| bond.asks || !own);
        bonds.filter_map(|bond| Some((bond, self.place(bond.other)?))).find_map(|(bond, there)| {
            let broken = !bond.admits(self.problem, cluster, there);
            broken.then_some(Conflict { other: bond.other, there, cause: Cause::Bond(*bond) })
        })
    }

    /// Returns the first dependency with a round trip above its limit. With `own`, only calls by the component count.
    fn too_far(&self, component: ComponentId, cluster: ClusterId, own: bool) -> Option<Conflict> {
        let calls = self.problem.components[component].calls.iter().filter(|call| call.outgoing || !own);
        calls.filter_map(|call| Some((call.other, call.limit?, self.place(call.other)?))).find_map(
            |(other, limit, there)| {
                let round_trip = self.problem.latencies.between(cluster, there);
                let cause = Cause::Far { round_trip, limit };
                (round_trip > limit).then_some(Conflict { other, there, cause })
            },
        )
    }

    /// Whether another component must be on the same cluster.
    pub(crate) fn is_grouped(&self, component: ComponentId) -> bool {
        self.problem.components[component].bonds.iter().any(|bond| bond.kind == Kind::Together)
    }

    /// Returns whether the limits of the application allow a component on a cluster. A limit that is exceeded already must not be
    /// exceeded further.
    fn within_limit(&self, component: ComponentId, cluster: ClusterId) -> bool {
        let application = self.problem.components[component].application;
        let limits = self.problem.limits_of(component);
        let on_sums = || {
            let (before, after) = (&self.solution.used[application], &self.with(component, Some(cluster)));
            limits.admit(before, after, self.place(component).is_some())
        };
        let on_path = |most: u64| self.longest_path(component, cluster) <= most;
        (!limits.on_sums() || on_sums()) && limits.path.is_none_or(on_path)
    }

    /// Returns the index of the first limit that an application exceeds.
    pub(crate) fn over_limit(&self, application: ApplicationId) -> Option<usize> {
        self.problem.applications[application].limits.broken(&self.solution.used[application])
    }

    /// Returns the latency of the longest chain of calls through a component if it were on a cluster, in microseconds.
    pub(crate) fn longest_path(&self, component: ComponentId, cluster: ClusterId) -> u64 {
        self.longest(component, cluster, true).saturating_add(self.longest(component, cluster, false))
    }

    /// Returns the latency of the longest chain that starts at a component (`outgoing`), or that ends there.
    ///
    /// A call takes no time if one of its ends has no cluster.
    fn longest(&self, component: ComponentId, cluster: ClusterId, outgoing: bool) -> u64 {
        let problem = self.problem;
        let components = problem.application(component).components.clone();
        let place = |at: ComponentId| if at == component { Some(cluster) } else { self.place(at) };
        let mut reached: Vec<Option<u64>> = vec![None; components.len()];
        reached[components.offset(component)] = Some(0);
        // Each round extends the chains by one call. A chain has at most as many calls as there are components, since validation
        // refuses cycles.
        for _ in 0..components.len() {
            let mut further = false;
            for from in components.clone() {
                let Some(so_far) = reached[components.offset(from)] else { continue };
                for call in problem.components[from].calls.iter().filter(|call| call.outgoing == outgoing) {
                    let ends = place(from).zip(place(call.other));
                    let trip = ends.map_or(0, |(a, b)| problem.latencies.between(a, b));
                    let slot = &mut reached[components.offset(call.other)];
                    if slot.is_none_or(|known| known < so_far + trip) {
                        (*slot, further) = (Some(so_far + trip), true);
                    }
                }
            }
            if !further {
                break;
            }
        }
        reached.into_iter().flatten().max().unwrap_or(0)
    }

    /// Returns whether a component cannot stay on the cluster that it runs on, with all others where they run.
    ///
    /// The reason is a filter, a broken rule or latency limit between it and another component, or an exceeded limit of its application.
    pub(crate) fn must_leave(&self, component: ComponentId) -> bool {
        let (problem, info) = (self.problem, &self.problem.components[component]);
        if info.bound {
            return false;
        }
        let Some(home) = info.home else { return info.unknown_home.is_some() };
        let limits = &problem.application(component).limits;
        let at_home =
            || problem.usage_of_application(info.application, |component| problem.components[component].home);
        let over_limit = || limits.on_sums() && limits.broken(&at_home()).is_some();
        let too_far = || {
            info.calls.iter().any(|call| {
                let there = problem.components[call.other].home;
                let trip = there.map(|there| problem.latencies.between(home, there));
                call.limit.zip(trip).is_some_and(|(limit, trip)| trip > limit)
            })
        };
        let unbound = || {
            info.bonds.iter().any(|bond| {
                let there = problem.components[bond.other].home;
                there.is_some_and(|there| !bond.admits(problem, home, there))
            })
        };
        self.own(component, home).is_none() || too_far() || unbound() || over_limit()
    }

    /// Returns the first reason why a cluster that no filter refuses cannot take a component now, with all others where they are.
    pub(crate) fn obstacle(&mut self, component: ComponentId, cluster: ClusterId) -> Option<Obstacle> {
        let problem = self.problem;
        if self.place(component) == Some(cluster) && self.own(component, cluster).is_some() {
            return self.conflict(component, cluster).map(Obstacle::Conflict);
        }
        if self.over_quota(component, cluster).is_some() {
            return Some(Obstacle::Quota);
        }
        // Like the search, this does not consider moving the pods of other components to other nodes.
        if !self.may_take(component, cluster) || !self.fits(component, cluster) {
            return Some(Obstacle::Capacity);
        }
        if let Some(conflict) = self.conflict(component, cluster) {
            return Some(Obstacle::Conflict(conflict));
        }
        if let Some(lack) = self.solution.reserve.worse(problem, self.shift(component, cluster)) {
            return Some(Obstacle::Reserve(lack));
        }
        let limits = problem.limits_of(component);
        if let Some(most) = limits.path
            && let path = self.longest_path(component, cluster)
            && path > most
        {
            return Some(Obstacle::Path { path, most });
        }
        if !limits.on_sums() {
            return None;
        }
        let exceeded = |usage: Usage, rest: Usage| {
            limits.broken(&plus(&usage, &rest)).map(|_| Obstacle::Limit { usage, rest })
        };
        // The least that the application can use with the component here, wherever the other components are.
        let others = problem.application(component).components.clone().filter(|other| *other != component);
        let least = others.fold(Usage::default(), |sum, id| plus(&sum, &problem.components[id].least_usage));
        if let Some(obstacle) = exceeded(problem.usage(component, cluster), least) {
            return Some(obstacle);
        }
        if self.place(component) == Some(cluster) || self.within_limit(component, cluster) {
            return None;
        }
        exceeded(self.used(component, Some(cluster)), self.rest(component))
    }

    /// Returns the filter and the message for people that belong to [`Self::obstacle`].
    pub(crate) fn refusal(&mut self, component: ComponentId, cluster: ClusterId) -> Option<Refusal> {
        let problem = self.problem;
        Some(match self.obstacle(component, cluster)? {
            Obstacle::Capacity => self.solution.loads.refusal(problem, component, cluster),
            Obstacle::Quota => self.over_quota(component, cluster)?.refusal(),
            Obstacle::Conflict(conflict) => conflict.refusal(problem, cluster),
            Obstacle::Reserve(lack) => self.solution.reserve.refusal(problem, &lack),
            Obstacle::Path { path, most } => long(path, most),
            Obstacle::Limit { usage, rest } => {
                return problem.limits_of(component).refusal(&usage, &rest);
            }
        })
    }

    /// Returns what a component uses on a cluster, with its neighbours where they are. Without a cluster, returns its least usage.
    pub(crate) fn used(&self, component: ComponentId, at: Option<ClusterId>) -> Usage {
        let problem = self.problem;
        at.map_or(problem.components[component].least_usage, |cluster| {
            problem.usage_with_calls(component, cluster, |_| true, |other| self.place(other))
        })
    }

    /// Returns what the other components of the application use.
    fn rest(&self, component: ComponentId) -> Usage {
        minus(
            &self.solution.used[self.problem.components[component].application],
            &self.used(component, self.place(component)),
        )
    }

    /// Returns what the application would use with the component on a cluster.
    pub(crate) fn with(&self, component: ComponentId, at: Option<ClusterId>) -> Usage {
        plus(&self.rest(component), &self.used(component, at))
    }
}

impl Conflict {
    fn refusal(&self, problem: &Problem, here: ClusterId) -> Refusal {
        match self.cause {
            Cause::Bond(bond) => bond.refusal(problem, here, self.there),
            Cause::Far { round_trip, limit } => {
                let (component, cluster) =
                    (&problem.spec(self.other).name, &problem.clusters[self.there].name);
                let [round_trip, limit] = [round_trip, limit].map(|us| us as f64 / 1000.0);
                let source = if problem.latencies.is_measured(here, self.there) { " measured" } else { "" };
                let message = format!(
                    "{round_trip}ms{source} to {component} on {cluster}, at most {limit}ms are allowed"
                );
                Refusal { filter: Filter::Latency, message }
            }
        }
    }
}

/// Returns the refusal of a component through which a chain of calls would take too long.
fn long(path: u64, most: u64) -> Refusal {
    let [path, most] = [path, most].map(|us| us as f64 / 1000.0);
    let message =
        format!("the longest chain of calls through it would take {path}ms, at most {most}ms are allowed");
    Refusal { filter: Filter::Latency, message }
}
