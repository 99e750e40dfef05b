//! Takes today's fleet to the time of the traces: they win over all other sources of their rates, and today's incidents are left out.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use qonnect_schema::documents::placement::ComponentPlacement;
use qonnect_schema::documents::series::{Feeds, Varying};
use qonnect_schema::documents::signals::{GridIntensity, SignalSeries};
use qonnect_schema::documents::snapshot::ClusterStatus;
use qonnect_schema::revision::Revision;
use qonnect_schema::{Cluster, ComponentRef, SignalsSpec, SnapshotSpec};

use super::Period;
use super::assign::{Fed, key};
use super::timeline::{HOUR, feed, moment};
use crate::rates;

/// Returns the input of the replay, still without time and feeds.
pub(super) fn prepare(
    revision: &Revision,
    snapshot: &SnapshotSpec,
    fed: &[Fed],
    period: Period,
) -> (Revision, SnapshotSpec) {
    let (mut revision, mut snapshot) = (revision.clone(), snapshot.clone());
    backdate_signals(&mut revision, &snapshot, period);
    for rate in [Varying::Price, Varying::GridIntensity] {
        let traced: BTreeSet<&str> =
            fed.iter().filter(|fed| fed.rate == rate).map(|fed| fed.cluster.as_str()).collect();
        hide_signals(&mut revision, &snapshot, rate, &traced);
    }
    for fed in fed {
        let Some(cluster) = revision.clusters.get_mut(&fed.cluster) else { continue };
        listen(cluster, fed.rate);
        if fed.rate == Varying::Price {
            forget_prices(cluster, &mut snapshot);
        }
    }
    // No agent reports parts Ready here. They would move one after the other, which takes no time.
    for source in revision.applications.values_mut() {
        let components = &mut Arc::make_mut(source).application.spec.components;
        components.iter_mut().for_each(|component| component.min_available = None);
    }
    calm(&mut snapshot, period);
    (revision, snapshot)
}

/// Returns the input whose plan is the best fixed one: each trace has its mean, and only the components in `tied` run already.
///
/// A score is linear in each rate, so its mean over the period is the score at the mean rates.
pub(super) fn in_hindsight(
    revision: &Revision,
    snapshot: &SnapshotSpec,
    fed: &[Fed],
    period: Period,
    tied: &BTreeSet<ComponentRef>,
) -> (Revision, SnapshotSpec) {
    let (mut revision, mut snapshot) = (revision.clone(), snapshot.clone());
    revision.fleet.maintenance.clear();
    snapshot.now = moment(period.from);
    for fed in fed {
        let (Some(mean), _) = fed.timeline.mean(period.from, period.to, fed.floor) else { continue };
        let constant = Arc::new(feed(period.from, HOUR, vec![Some(mean)]));
        snapshot.feeds.entry(fed.rate).or_default().insert(fed.key.clone(), constant);
    }
    for (application, placement) in &mut snapshot.placements {
        placement.spec.components.retain(|name, _| tied.contains(&ComponentRef::new(application, name)));
    }
    (revision, snapshot)
}

/// Makes the signals that are valid today count for the whole period, in the same order. They hold watts and PUE, among others.
fn backdate_signals(revision: &mut Revision, today: &SnapshotSpec, period: Period) {
    let all = revision.signals.values_mut().map(|signals| &mut signals.spec);
    let is_valid = |spec: &&mut SignalsSpec| {
        spec.time <= today.now && spec.valid_until.is_none_or(|until| today.now < until)
    };
    let mut valid: Vec<&mut SignalsSpec> = all.filter(is_valid).collect();
    valid.sort_by_key(|spec| spec.time);
    for (seconds, spec) in (0..).zip(valid.into_iter().rev()) {
        (spec.time, spec.valid_until) = (moment(period.start - seconds), None);
    }
}

/// Removes the signals of a rate for the traced clusters. Other clusters that use these signals get a copy.
fn hide_signals(revision: &mut Revision, snapshot: &SnapshotSpec, rate: Varying, traced: &BTreeSet<&str>) {
    let mut hidden: BTreeSet<String> = BTreeSet::new();
    // The name of the signal that counts for each other cluster.
    let mut others: BTreeMap<String, String> = BTreeMap::new();
    for (name, cluster) in &revision.clusters {
        let names = rates::names(revision, snapshot, cluster, rate);
        let has_signal = |name: &String| {
            revision.signals.values().any(|signals| {
                signals.spec.series.iter().any(|series| series.rate == rate && series.name == *name)
                    || (rate == Varying::GridIntensity
                        && signals.spec.grid_intensity.iter().any(|grid| grid.region == *name))
            })
        };
        if traced.contains(name.as_str()) {
            hidden.extend(names);
        } else if let Some(used) = names.into_iter().find(has_signal) {
            others.insert(name.clone(), used);
        }
    }
    others.retain(|_, used| hidden.contains(used.as_str()));
    for (_, cluster) in revision.clusters.iter_mut().filter(|(name, _)| others.contains_key(*name)) {
        listen(cluster, rate);
    }
    // Returns the names that an entry has from now on.
    let renamed = |name: &String| -> Vec<String> {
        if !hidden.contains(name) {
            return vec![name.clone()];
        }
        others.iter().filter(|(_, used)| *used == name).map(|(cluster, _)| key(cluster, rate)).collect()
    };
    for spec in revision.signals.values_mut().map(|signals| &mut signals.spec) {
        for series in std::mem::take(&mut spec.series) {
            let names = if series.rate == rate { renamed(&series.name) } else { vec![series.name.clone()] };
            spec.series.extend(names.into_iter().map(|name| SignalSeries { name, ..series.clone() }));
        }
        if rate == Varying::Price {
            spec.prices.retain(|price| !traced.contains(price.cluster.as_str()));
            continue;
        }
        for GridIntensity { region, grams_per_kwh } in std::mem::take(&mut spec.grid_intensity) {
            let names = renamed(&region).into_iter();
            spec.grid_intensity.extend(names.map(|region| GridIntensity { region, grams_per_kwh }));
        }
    }
}

/// Makes a cluster take a rate from the feed or signal whose name is its [`key`].
fn listen(cluster: &mut Cluster, rate: Varying) {
    let zone = Some(key(cluster.name(), rate));
    match rate {
        Varying::Price => {}
        Varying::Electricity => cluster.spec.electricity.get_or_insert_default().zone = zone,
        Varying::GridIntensity => cluster.spec.grid_zone = zone,
    }
}

/// Removes the typed and measured prices of a cluster's nodes, which would win over a feed.
fn forget_prices(cluster: &mut Cluster, snapshot: &mut SnapshotSpec) {
    if let Some(state) = snapshot.clusters.get_mut(cluster.name()) {
        state.nodes.iter_mut().flatten().for_each(|node| node.price = None);
        state.details.prices = None;
    }
    let spec = &mut cluster.spec;
    spec.defaults.price = None;
    spec.nodes.iter_mut().for_each(|node| node.price = None);
    spec.growth.iter_mut().flat_map(|growth| &mut growth.nodes).for_each(|node| node.price = None);
}

/// Removes what is true only today, such as outages, running Jobs and moves. It would otherwise last for the whole period.
fn calm(snapshot: &mut SnapshotSpec, period: Period) {
    (snapshot.brake, snapshot.feeds) = (None, Feeds::new());
    for state in snapshot.clusters.values_mut() {
        if state.stale().is_some() {
            state.status = ClusterStatus::Ready;
        }
        (state.back, state.expired) = (None, false);
        state.failing.clear();
        state.details.unstarted.clear();
        state.details.observed.iter_mut().flatten().for_each(|(_, observed)| observed.runs_job = false);
        if let Some(prices) = &mut state.details.prices {
            // Measured prices must not grow stale.
            Arc::make_mut(prices).time = moment(period.to);
        }
    }
    for placement in snapshot.placements.values_mut() {
        placement.spec.asked.clear();
        for placed in placement.spec.components.values_mut() {
            *placed = ComponentPlacement { cluster: placed.cluster.take(), ..ComponentPlacement::default() };
        }
    }
}
