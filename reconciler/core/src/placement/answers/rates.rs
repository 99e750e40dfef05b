//! Lists the rates of all clusters, and says which objectives rest on guesses.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use qonnect_schema::api::{RateKind, RateView, Trust};
use qonnect_schema::documents::application::ApplicationSpec;
use qonnect_schema::documents::node::INSTANCE_TYPE;
use qonnect_schema::documents::series::Varying;
use qonnect_schema::revision::Revision;
use qonnect_schema::{Cluster, SnapshotSpec};

use crate::placement::fleet::cluster::seen_nodes;
use crate::placement::fleet::nodes::SeenNode;
use crate::placement::fleet::raw::{OBJECTIVES, Objective};
use crate::placement::problem::Problem;
use crate::rates::{ClusterRates, CurrentSignals, Power, Rate, RateKinds};
use crate::text::name_first;

/// The number of clusters that a message names.
const NAMED_MAX: usize = 3;

/// A guessed or stale rate that an objective in use rests on.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct UnknownRate {
    pub(crate) objective: &'static str,
    rate: RateKind,
    is_stale: bool,
}

/// A line of the list.
pub(super) struct Row {
    pub(super) view: RateView,
    /// True if users have to be told how to make it known.
    pub(super) is_unknown: bool,
    pays_electricity: bool,
}

/// Returns all rates of all clusters.
pub fn rates(revision: &Revision, snapshot: &SnapshotSpec) -> Vec<RateView> {
    rows(revision, snapshot, true).into_iter().map(|row| row.view).collect()
}

impl Problem {
    /// Returns the rates that users have to be told about. It reads no node, so a lead can ask after each plan.
    pub(crate) fn unknown_rates(&self) -> BTreeSet<UnknownRate> {
        let specs = || self.names.values().map(|id| &self.applications[*id].source.application.spec);
        let mut unknown = BTreeSet::new();
        for objective in OBJECTIVES.into_iter().filter(|objective| specs().any(|spec| uses(spec, *objective)))
        {
            let (mut guessed, mut stale) = (RateKinds::default(), RateKinds::default());
            for cluster in self.clusters.iter().filter(|cluster| !cluster.node_types.is_empty()) {
                let told = cluster.doubts.unknown & objective.rates(cluster.electricity.is_some());
                guessed = guessed | (told & cluster.doubts.guessed);
                stale = stale | (told & cluster.doubts.stale);
            }
            for (kinds, is_stale) in [(guessed, false), (stale, true)] {
                let rates = RateKind::ALL.into_iter().filter(|rate| kinds.has(*rate));
                unknown.extend(rates.map(|rate| UnknownRate {
                    objective: objective.definition().name,
                    rate,
                    is_stale,
                }));
            }
        }
        unknown
    }
}

/// Returns the message about an objective that rests on guesses.
pub(crate) fn describe_unknown(revision: &Revision, snapshot: &SnapshotSpec, name: &str) -> Option<String> {
    let objective = OBJECTIVES.into_iter().find(|objective| objective.definition().name == name)?;
    let rows = rows(revision, snapshot, false);
    let gaps = sentences(rows.iter().filter(|row| row.is_unknown && row.counts_for(objective)));
    (!gaps.is_empty()).then(|| {
        format!(
            "`{name}` rests on guesses, which move nothing. {}. `qonnect get rates` lists all rates",
            gaps.join(". ")
        )
    })
}

/// Returns a sentence for each kind of rate that is not known, as far as any application weighs or limits what rests on it.
pub(super) fn notes(revision: &Revision, snapshot: &SnapshotSpec) -> Vec<String> {
    let specs = || revision.applications.values().map(|source| &source.application.spec);
    let used: Vec<_> =
        OBJECTIVES.into_iter().filter(|objective| specs().any(|spec| uses(spec, *objective))).collect();
    let rows = rows(revision, snapshot, false);
    sentences(rows.iter().filter(|row| used.iter().any(|objective| row.counts_for(*objective))))
}

fn sentences<'a>(rows: impl Iterator<Item = &'a Row>) -> Vec<String> {
    let mut groups: BTreeMap<(RateKind, Trust), Vec<&RateView>> = BTreeMap::new();
    for Row { view, .. } in rows.filter(|row| row.view.trust != Trust::Known) {
        groups.entry((view.rate, view.trust)).or_default().push(view);
    }
    let sentence = |((rate, trust), views): ((RateKind, Trust), Vec<&RateView>)| {
        let what = match rate {
            RateKind::Price => "the price of nodes",
            RateKind::Electricity => "the price of electricity",
            RateKind::Power => "the power of nodes",
            RateKind::Pue => "the PUE",
            RateKind::GridIntensity => "the grid intensity",
        };
        let clusters: BTreeSet<&str> = views.iter().map(|view| view.cluster.as_str()).collect();
        let (clusters, RateView { source, advice, .. }) = (name_first(clusters, NAMED_MAX), views[0]);
        match trust {
            Trust::Known | Trust::Estimate => format!("{what} is an estimate for {clusters}"),
            Trust::Guess => format!("{what} is unknown for {clusters}: {advice}"),
            Trust::Stale => format!("{what} is stale for {clusters} ({source}): {advice}"),
        }
    };
    groups.into_iter().map(sentence).collect()
}

/// Returns whether an application weighs or limits an objective.
fn uses(spec: &ApplicationSpec, objective: Objective) -> bool {
    let (weights, limits) = (&spec.objectives, &spec.constraints);
    match objective {
        Objective::Energy => weights.energy > 0.0 || limits.max_power.is_some(),
        Objective::Cost => weights.cost > 0.0 || limits.max_cost_per_hour.is_some(),
        Objective::Carbon => weights.carbon > 0.0 || limits.max_carbon_per_hour.is_some(),
        Objective::Performance => weights.performance > 0.0,
    }
}

impl Row {
    fn counts_for(&self, objective: Objective) -> bool {
        objective.rates(self.pays_electricity).has(self.view.rate)
    }
}

fn rows(revision: &Revision, snapshot: &SnapshotSpec, with_forecasts: bool) -> Vec<Row> {
    let signals = CurrentSignals::at(snapshot.now, &revision.signals);
    let currency = revision.fleet.currency().unwrap_or("currency");
    let of_cluster = |cluster: &Cluster| {
        let rates = ClusterRates::new(&revision.fleet, &signals, snapshot, cluster);
        let nodes = seen_nodes(cluster, snapshot.clusters.get(cluster.name()));
        Lister { cluster, rates: &rates, nodes: &nodes, currency, with_forecasts }.rows()
    };
    revision.clusters.values().flat_map(of_cluster).collect()
}

struct Lister<'a> {
    cluster: &'a Cluster,
    rates: &'a ClusterRates<'a>,
    nodes: &'a [SeenNode],
    currency: &'a str,
    with_forecasts: bool,
}

impl<'a> Lister<'a> {
    fn rows(&self) -> Vec<Row> {
        let (rates, now, first) = (self.rates, self.rates.now, self.nodes.first());
        let mut rows = Vec::new();
        let price = |seen: &SeenNode, time| rates.price(&seen.node, seen.is_declared, time);
        for (seen, of) in self.groups(|seen| price(seen, now), |rate| [rate.value.to_bits(), 0]) {
            let mut row = self.row(RateKind::Price, of, price(seen, now), Some(seen));
            row.view.forecast = self.forecast(Varying::Price, |time| Some(price(seen, time)));
            rows.push(row);
        }
        if let Some(rate) = rates.electricity(now) {
            let zone =
                self.cluster.spec.electricity.as_ref().and_then(|electricity| electricity.zone.clone());
            let mut row = self.row(RateKind::Electricity, zone.unwrap_or_default(), rate, None);
            row.view.forecast = self.forecast(Varying::Electricity, |time| rates.electricity(time));
            rows.push(row);
        }
        let watts = |seen: &SeenNode| {
            rates.power(&seen.node, seen.is_declared).map(|power| match power {
                Power::Model(model) => (Some(model.idle_watts), model.max_watts),
                Power::PerVcpu(energy) => (None, energy * seen.node.allocatable.cpu.0 as f64),
            })
        };
        for (seen, of) in
            self.groups(watts, |rate| [rate.value.0.unwrap_or(0.0).to_bits(), rate.value.1.to_bits()])
        {
            let rate = watts(seen);
            let mut row = self.row(RateKind::Power, of, rate.map(|(_, max)| max), Some(seen));
            row.view.idle = rate.value.0;
            rows.push(row);
        }
        rows.push(self.row(RateKind::Pue, String::new(), rates.pue(), first));
        let grid = rates.grid().unwrap_or_default().into();
        let mut row = self.row(RateKind::GridIntensity, grid, rates.intensity(now), first);
        row.view.forecast = self.forecast(Varying::GridIntensity, |time| Some(rates.intensity(time)));
        rows.push(row);
        rows
    }

    fn row(&self, kind: RateKind, of: String, rate: Rate<'a>, seen: Option<&SeenNode>) -> Row {
        let view = RateView {
            cluster: self.cluster.name().into(),
            rate: kind,
            of,
            value: rate.value,
            idle: None,
            unit: match kind {
                RateKind::Price => format!("{}/h", self.currency),
                RateKind::Electricity => format!("{}/kWh", self.currency),
                RateKind::Power => "W".into(),
                RateKind::Pue => String::new(),
                RateKind::GridIntensity => "gCO2e/kWh".into(),
            },
            trust: rate.trust,
            source: rate.describe(),
            time: rate.time(),
            credit: rate.credit(kind).into(),
            advice: self.rates.advice(kind, &rate, seen.map(|seen| &seen.node)).unwrap_or_default(),
            forecast: Vec::new(),
        };
        // A cluster without nodes runs nothing, and the labels of its first node may make all rates known.
        let is_unknown = rate.is_unknown() && !self.nodes.is_empty();
        Row { view, is_unknown, pays_electricity: self.cluster.spec.electricity.is_some() }
    }

    /// Groups the nodes by machine type, value and source. Returns the first node of each group, and what the group is called.
    fn groups<T>(
        &self,
        rate: impl Fn(&SeenNode) -> Rate<'a, T>,
        bits: impl Fn(&Rate<'a, T>) -> [u64; 2],
    ) -> Vec<(&'a SeenNode, String)> {
        let mut groups: BTreeMap<_, Vec<&SeenNode>> = BTreeMap::new();
        for seen in self.nodes {
            let (rate, node) = (rate(seen), &seen.node);
            let key = (node.labels.get(INSTANCE_TYPE), node.is_spot(), bits(&rate), rate.describe());
            groups.entry(key).or_default().push(seen);
        }
        let named = groups.into_iter().map(|((machine, is_spot, ..), nodes)| {
            let names = name_first(nodes.iter().map(|seen| &seen.node.name), 1);
            let machine: Vec<&str> =
                machine.map(String::as_str).into_iter().chain(is_spot.then_some("spot")).collect();
            (nodes[0], if machine.is_empty() { names } else { format!("{} ({names})", machine.join(", ")) })
        });
        named.collect()
    }

    /// Returns the expected values for as long as they are not guessed.
    fn forecast(&self, rate: Varying, at: impl Fn(Timestamp) -> Option<Rate<'a>>) -> Vec<(Timestamp, f64)> {
        let steps = if self.with_forecasts { self.rates.steps(&[rate]) } else { Vec::new() };
        let known = |time| at(time).filter(|rate| rate.trust < Trust::Guess).map(|rate| (time, rate.value));
        steps.into_iter().map_while(known).collect()
    }
}
