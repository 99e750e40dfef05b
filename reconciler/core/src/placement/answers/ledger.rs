//! Reads from a [`Planner`] what a backtest needs: the moves that it wants, and what any placement costs at its present rates.

use std::collections::BTreeSet;

use qonnect_schema::ComponentRef;
use qonnect_schema::api::PerHour;

use crate::placement::fleet::objective::{self, Scales};
use crate::placement::fleet::raw::{Objective, Raw};
use crate::placement::fleet::requests::PodCount;
use crate::placement::fleet::resources::Amounts;
use crate::placement::ids::{ClusterId, ComponentId};
use crate::placement::plan::{OTHERS_MAX, Plan};
use crate::placement::planner::Planner;
use crate::placement::problem::call::Call;
use crate::placement::problem::filter;

type Pods = Vec<(PodCount, Amounts)>;

/// Components on fixed clusters. It has no rates: those come from a planner of the same clusters and applications.
#[derive(Debug)]
pub(crate) struct Ledger {
    entries: Vec<Entry>,
}

#[derive(Debug)]
struct Entry {
    pods: Pods,
    place: ClusterId,
    /// The dependencies of the component, each with the cluster of the other end.
    calls: Vec<(Call, ClusterId)>,
}

/// The clusters that the filters admit for one component.
#[derive(Debug)]
pub(crate) struct Choices {
    pods: Pods,
    scales: Scales,
    clusters: Vec<ClusterId>,
    /// What the component adds to the objective function on its cluster, without its dependencies.
    pub(crate) score: i64,
    /// False if it stays on the cluster that it first gets, for example because it has data.
    pub(crate) can_move: bool,
}

impl Ledger {
    /// Returns what the components cost, use and emit, with the traffic between them.
    pub(crate) fn per_hour(&self, rates: &Planner) -> PerHour {
        let mut sum = PerHour::default();
        for Entry { pods, place, calls } in &self.entries {
            let own = objective::raw(pods, &rates.problem.clusters[*place]);
            sum.add(&PerHour { placed: 1, ..per_hour(&own) });
            for (call, there) in calls {
                rates.problem.exchanged(call, *place, *there).iter().for_each(|raw| sum.add(&per_hour(raw)));
            }
        }
        sum
    }
}

impl Choices {
    pub(crate) fn count(&self) -> usize {
        self.clusters.len()
    }

    /// Returns the score of the component on one of its clusters, and what it costs, uses and emits there.
    pub(crate) fn on(&self, nth: usize, rates: &Planner) -> (i64, PerHour) {
        let raw = objective::raw(&self.pods, &rates.problem.clusters[self.clusters[nth]]);
        (self.scales.own(&raw), per_hour(&raw))
    }
}

impl Planner {
    /// Returns the plan of those applications that have a component elsewhere than planned.
    pub(crate) fn wanted(&mut self) -> Plan {
        let is_elsewhere = |id: &ComponentId| {
            self.solution.place(*id).is_some_and(|place| self.problem.components[*id].home != Some(place))
        };
        let elsewhere = self.problem.live().filter(is_elsewhere);
        let names: BTreeSet<String> = elsewhere.map(|id| self.problem.application(id).name.clone()).collect();
        let mut plan = Plan::default();
        for name in names {
            let application = self.application(&name, OTHERS_MAX);
            plan.applications.insert(name, application);
        }
        plan
    }

    /// Returns the components where they run. Those that do not run yet are where they are planned.
    pub(crate) fn ledger(&self) -> Ledger {
        let entry = |id: ComponentId| {
            let component = &self.problem.components[id];
            let calls = component.calls.iter().filter(|call| call.outgoing);
            let calls = calls.filter_map(|call| Some((*call, self.booked_on(call.other)?))).collect();
            Some(Entry { pods: component.pods.clone(), place: self.booked_on(id)?, calls })
        };
        Ledger { entries: self.problem.live().filter_map(entry).collect() }
    }

    /// Returns the choices of each component that [`Self::ledger`] has.
    pub(crate) fn choices(&self) -> Vec<Choices> {
        let problem = &self.problem;
        let choices = |id: ComponentId| {
            let (component, place) = (&problem.components[id], self.booked_on(id)?);
            let admits = |cluster: ClusterId| {
                problem.feasible.of(component.feasible).cost(cluster).is_some()
                    && filter::refused(problem, id, cluster).is_none()
            };
            Some(Choices {
                pods: component.pods.clone(),
                scales: *problem.scales(id),
                clusters: problem
                    .clusters
                    .ids()
                    .filter(|cluster| *cluster == place || admits(*cluster))
                    .collect(),
                score: problem.scales(id).own(&problem.raw(id, place)),
                can_move: component.data.is_empty() && component.caution.is_none(),
            })
        };
        problem.live().filter_map(choices).collect()
    }

    /// Returns the components that no better score takes off the cluster that they run on.
    pub(crate) fn tied(&self) -> BTreeSet<ComponentRef> {
        let tied = self.problem.live().filter(|id| self.problem.components[*id].pinned);
        tied.map(|id| self.booked_as(id)).collect()
    }

    /// Returns the components that no cluster takes.
    pub(crate) fn without_cluster(&self) -> Vec<ComponentRef> {
        let nowhere = self.problem.live().filter(|id| self.booked_on(*id).is_none());
        nowhere.map(|id| self.booked_as(id)).collect()
    }

    fn booked_on(&self, id: ComponentId) -> Option<ClusterId> {
        self.problem.components[id].home.or(self.solution.place(id))
    }

    fn booked_as(&self, id: ComponentId) -> ComponentRef {
        ComponentRef::new(&self.problem.application(id).name, &self.problem.spec(id).name)
    }
}

fn per_hour(raw: &Raw) -> PerHour {
    let (cost, energy, carbon) = (raw[Objective::Cost], raw[Objective::Energy], raw[Objective::Carbon]);
    PerHour { placed: 0, cost, energy, carbon }
}
