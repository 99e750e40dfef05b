//! Names the source of each value in a score: a signal, the nodes, a document, or a default.

use std::collections::{BTreeMap, BTreeSet};

use qonnect_schema::documents::application::Strategy;
use qonnect_schema::documents::node::Node;
use qonnect_schema::revision::Revision;
use qonnect_schema::{Cluster, SignalsSpec, SnapshotSpec};

use crate::placement::fleet::cluster::seen_nodes;
use crate::placement::fleet::objective::UNCERTAIN_GAIN;
use crate::placement::fleet::raw::{OBJECTIVES, Objective};
use crate::placement::plan::ApplicationPlan;
use crate::placement::planner::Planner;
use crate::rates::{ClusterRates, CurrentSignals, Rate, Source, valid};

/// The source of values that nothing else provides.
const FLEET: &str = "the fleet's defaults";

/// Returns the plan of one application with every other cluster for each component, and the source of each figure.
pub fn explain(revision: &Revision, snapshot: &SnapshotSpec, name: &str) -> Option<ApplicationPlan> {
    let mut plan = Planner::new(revision, snapshot).explain(name)?;
    name_sources(&mut plan, revision, snapshot, name);
    Some(plan)
}

/// Sets the source of each term in the score of each component.
pub(super) fn name_sources(
    plan: &mut ApplicationPlan,
    revision: &Revision,
    snapshot: &SnapshotSpec,
    application: &str,
) {
    // The points of `Borda` depend on all nodes together.
    if plan.strategy != Strategy::Optimal {
        return;
    }
    let signals = CurrentSignals::at(snapshot.now, &revision.signals);
    let sources = Sources { revision, snapshot, signals: &signals };
    let calls = calls(plan, revision, application);
    let home = |component: &str| plan.components.get(component)?.cluster.clone();
    let named: Vec<(String, Vec<String>)> = plan
        .components
        .iter()
        .filter_map(|(component, placement)| {
            let here = revision.clusters.get(placement.cluster.as_ref()?)?;
            let others = calls.iter().filter_map(|(caller, callee)| match component {
                _ if component == caller => home(callee),
                _ if component == callee => home(caller),
                _ => None,
            });
            let others: BTreeSet<String> = others.filter(|other| other != here.name()).collect();
            let there: Vec<&Cluster> =
                others.iter().filter_map(|other| revision.clusters.get(other)).collect();
            let terms = placement.score.iter().flat_map(|score| &score.terms);
            Some((component.clone(), terms.map(|term| sources.of(&term.name, here, &there)).collect()))
        })
        .collect();
    for (component, sources) in named {
        let score = plan.components.get_mut(&component).and_then(|placement| placement.score.as_mut());
        let terms = score.into_iter().flat_map(|score| &mut score.terms);
        terms.zip(sources).for_each(|(term, source)| term.source = source.into());
    }
}

/// Returns the dependencies of an application, as `(caller, callee)`.
fn calls(plan: &ApplicationPlan, revision: &Revision, application: &str) -> Vec<(String, String)> {
    let Some(source) = plan.divided.as_ref().or_else(|| revision.applications.get(application)) else {
        return Vec::new();
    };
    let components = source.application.spec.components.iter();
    let calls = components.flat_map(|caller| {
        caller.depends_on.iter().map(|callee| (caller.name.clone(), callee.component.clone()))
    });
    calls.collect()
}

struct Sources<'a> {
    revision: &'a Revision,
    snapshot: &'a SnapshotSpec,
    signals: &'a CurrentSignals<'a>,
}

impl Sources<'_> {
    /// Returns the source of one term of a score, for a component on `here` whose dependencies are on `there`.
    fn of(&self, term: &str, here: &Cluster, there: &[&Cluster]) -> String {
        let objective = OBJECTIVES.into_iter().find(|objective| objective.definition().name == term);
        if let Some(objective) = objective {
            return self.of_objective(objective, here);
        }
        let ends: Vec<_> = std::iter::once(here).chain(there.iter().copied()).collect();
        let egress = |at: usize| each(&ends, |end| dated(&self.rates(end).egress()[at]));
        let moves = &self.revision.fleet.moves;
        match term {
            "communication" => each(there, |other| self.round_trip(here, other)),
            "egress" => egress(0),
            "network energy" => egress(1),
            "network carbon" => format!("{}; grid: {}", egress(1), each(&ends, |end| self.grid(end))),
            UNCERTAIN_GAIN => {
                "the part of the gain that rests on guesses or estimates, or will not last".into()
            }
            _ if moves.price.is_none() && moves.payback.is_none() => "a fifth of its present score".into(),
            _ => "moves of the fleet".into(),
        }
    }

    fn of_objective(&self, objective: Objective, here: &Cluster) -> String {
        let (rates, now) = (self.rates(here), self.snapshot.now);
        let energy = || self.of_nodes(here, |node, is_declared| dated(&rates.power(node, is_declared)));
        match objective {
            Objective::Cost => {
                let nodes =
                    self.of_nodes(here, |node, is_declared| dated(&rates.price(node, is_declared, now)));
                let with = |electricity| format!("nodes: {nodes}; electricity: {}", dated(&electricity));
                rates.electricity(now).map(with).unwrap_or(nodes)
            }
            Objective::Energy => energy(),
            Objective::Carbon => {
                format!("energy: {}; PUE: {}; grid: {}", energy(), dated(&rates.pue()), self.grid(here))
            }
            Objective::Performance => {
                let bandwidth =
                    self.of_nodes(here, |node, is_declared| dated(&rates.bandwidth(node, is_declared)));
                let speed = self
                    .revision
                    .fleet
                    .catalog
                    .as_ref()
                    .map(|_| "; the catalog does not know how fast a vCPU is");
                format!("bandwidth: {bandwidth}{}", speed.unwrap_or_default())
            }
        }
    }

    fn rates<'a>(&'a self, cluster: &'a Cluster) -> ClusterRates<'a> {
        ClusterRates::new(&self.revision.fleet, self.signals, self.snapshot, cluster)
    }

    fn grid(&self, cluster: &Cluster) -> String {
        dated(&self.rates(cluster).intensity(self.snapshot.now))
    }

    /// Returns the sources of a rate that each node has for itself.
    fn of_nodes(&self, cluster: &Cluster, source: impl Fn(&Node, bool) -> String) -> String {
        let nodes = seen_nodes(cluster, self.snapshot.clusters.get(cluster.name()));
        let mut counts: BTreeMap<String, usize> = BTreeMap::new();
        nodes.iter().for_each(|seen| *counts.entry(source(&seen.node, seen.is_declared)).or_default() += 1);
        let Some((last, _)) = counts.pop_last() else { return "it has no nodes".into() };
        let some = counts.iter().map(|(source, count)| format!("{source} for {count} of {}, ", nodes.len()));
        if counts.is_empty() { last } else { format!("{}{last} for the others", some.collect::<String>()) }
    }

    /// Returns the newest valid document of signals that has a value.
    fn signal(&self, says: impl Fn(&SignalsSpec) -> bool) -> Option<String> {
        let mut newest_first = valid(self.snapshot.now, &self.revision.signals).into_iter().rev();
        newest_first.find(|(_, spec)| says(spec)).map(|(path, spec)| format!("{path} ({})", spec.source))
    }

    /// Returns the source of the round trip between two clusters, by the order in [`latency`](crate::placement::fleet::latency).
    fn round_trip(&self, a: &Cluster, b: &Cluster) -> String {
        let between = |one: &str, other: &str| {
            self.signal(|spec| {
                spec.round_trips.iter().any(|trip| {
                    trip.between.iter().any(|end| end == one) && trip.between.iter().any(|end| end == other)
                })
            })
        };
        let measured = |from: &Cluster, to: &Cluster| {
            let state = self.snapshot.clusters.get(from.name());
            state.is_some_and(|state| state.measured.round_trips.contains_key(to.name()))
        };
        let named = |from: &Cluster, to: &Cluster| from.spec.latency.clusters.contains_key(to.name());
        let toward = |from: &Cluster, to: &Cluster| {
            to.spec.region.as_ref().is_some_and(|region| from.spec.latency.regions.contains_key(region))
        };
        if let Some(signal) = between(a.name(), b.name()) {
            return signal;
        }
        if measured(a, b) || measured(b, a) {
            return "measured by their agents".into();
        }
        if named(a, b) || named(b, a) {
            return "their documents".into();
        }
        let regions = a.spec.region.as_deref().zip(b.spec.region.as_deref());
        let signal = regions.filter(|(a, b)| a != b).and_then(|(a, b)| between(a, b));
        let documents = (toward(a, b) || toward(b, a)).then(|| "their documents, by region".to_owned());
        signal.or(documents).unwrap_or_else(|| FLEET.into())
    }
}

/// Returns the source of a rate. That of a feed or a measurement has its time, which no document in Git shows.
fn dated<T>(rate: &Rate<'_, T>) -> String {
    match rate.time().filter(|_| rate.ended.is_none() && !matches!(rate.source, Source::Signal(_))) {
        Some(time) => format!("{}, as of {time:.0}", rate.describe()),
        None => rate.describe(),
    }
}

/// Returns one source if all clusters have the same, else one for each cluster.
fn each(clusters: &[&Cluster], source: impl Fn(&Cluster) -> String) -> String {
    let all: Vec<(String, &str)> = clusters.iter().map(|cluster| (source(cluster), cluster.name())).collect();
    let different: BTreeSet<&str> = all.iter().map(|(source, _)| source.as_str()).collect();
    match different.len() {
        0 => "no other cluster".into(),
        1 => different.into_iter().collect(),
        _ => all.iter().map(|(source, name)| format!("{name}: {source}")).collect::<Vec<_>>().join("; "),
    }
}
