//! The signals of a revision, by what they are for. Where several give the same value, the newest counts.

use std::collections::BTreeMap;

use jiff::Timestamp;
use qonnect_schema::documents::series::Varying;
use qonnect_schema::{Signals, SignalsSpec};

use super::rate::Document;
use super::track::{Said, Values};

/// What documents say about each name, the oldest first. Those that have ended or not begun are among them.
pub(super) type ByName<'a, T> = BTreeMap<&'a str, Vec<Said<'a, T>>>;

#[derive(Debug, Default)]
pub(crate) struct CurrentSignals<'a> {
    pub(super) varying: BTreeMap<Varying, ByName<'a, Values<'a>>>,
    /// The power of each node, by cluster.
    pub(super) power: ByName<'a, PowerModel>,
    /// The power of each vCPU, by processor family.
    pub(super) processors: ByName<'a, PowerModel>,
    /// PUE, by cluster.
    pub(super) pue: ByName<'a, f64>,
    /// Currency per GB of egress, by cluster or region.
    pub(super) egress_price: ByName<'a, f64>,
    /// kWh per GB of egress, by cluster or region.
    pub(super) egress_energy: ByName<'a, f64>,
    /// The valid round trips in microseconds, between two clusters or regions in the order of their names.
    pub(crate) round_trips: BTreeMap<(&'a str, &'a str), u64>,
}

/// The power that a node or a vCPU draws: it rises from idle to max with the requested CPU.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct PowerModel {
    pub(crate) idle_watts: f64,
    pub(crate) max_watts: f64,
}

impl PowerModel {
    pub(super) fn new(idle_watts: f64, max_watts: f64) -> Self {
        // With a maximum below idle, larger requests would cost less.
        Self { idle_watts, max_watts: max_watts.max(idle_watts) }
    }
}

impl<'a> CurrentSignals<'a> {
    pub(crate) fn at(now: Timestamp, signals: &'a BTreeMap<String, Signals>) -> Self {
        let mut current = Self::default();
        oldest_first(signals).into_iter().for_each(|document| current.add(document, now));
        current
    }

    fn add(&mut self, document: Document<'a>, now: Timestamp) {
        fn add<'a, T>(all: &mut ByName<'a, T>, document: Document<'a>, name: &'a str, value: T) {
            all.entry(name).or_default().push(Said { document, value });
        }
        // Names every field, so that a new kind of signal does not compile until planning reads it or not.
        let SignalsSpec {
            prices,
            power_models,
            processors,
            grid_intensity,
            electricity,
            series,
            pue,
            round_trips,
            egress,
            source: _,
            basis: _,
            time: _,
            valid_until: _,
        } = document.spec;
        let mut vary = |rate, name: &'a String, values| {
            add(self.varying.entry(rate).or_default(), document, name, values);
        };
        prices.iter().for_each(|one| vary(Varying::Price, &one.cluster, Values::Plain(one.price.0)));
        electricity.iter().for_each(|one| vary(Varying::Electricity, &one.zone, Values::Plain(one.price)));
        for one in grid_intensity {
            vary(Varying::GridIntensity, &one.region, Values::Plain(one.grams_per_kwh));
        }
        // The one that begins last counts first, so one that has ended hides none of its successors.
        let mut series: Vec<_> = series.iter().collect();
        series.sort_by_key(|one| one.series.start);
        series.into_iter().for_each(|one| vary(one.rate, &one.name, Values::Series(&one.series)));
        for one in power_models {
            add(&mut self.power, document, &one.cluster, PowerModel::new(one.idle_watts, one.max_watts));
        }
        for one in processors {
            add(&mut self.processors, document, &one.family, PowerModel::new(one.idle_watts, one.max_watts));
        }
        pue.iter().for_each(|one| add(&mut self.pue, document, &one.cluster, one.pue));
        for one in egress {
            one.price.iter().for_each(|price| add(&mut self.egress_price, document, &one.from, price.0));
            one.energy.iter().for_each(|energy| add(&mut self.egress_energy, document, &one.from, *energy));
        }
        for trip in round_trips.iter().filter(|_| document.is_valid(now)) {
            if let [a, b] = trip.between.as_slice() {
                self.round_trips.insert(pair(a, b), trip.latency.0);
            }
        }
    }

    /// Returns the round trip between two clusters or two regions, in microseconds.
    pub(crate) fn round_trip(&self, a: &str, b: &str) -> Option<u64> {
        self.round_trips.get(&pair(a, b)).copied()
    }
}

/// Returns the documents that are valid at a moment, with their paths. The newest comes last.
pub(crate) fn valid(now: Timestamp, signals: &BTreeMap<String, Signals>) -> Vec<(&str, &SignalsSpec)> {
    let valid = oldest_first(signals).into_iter().filter(|document| document.is_valid(now));
    valid.map(|document| (document.path, document.spec)).collect()
}

/// Sorts documents by their time, and those with the same time by their path.
fn oldest_first(signals: &BTreeMap<String, Signals>) -> Vec<Document<'_>> {
    let mut all: Vec<_> = signals.iter().map(|(path, one)| Document { path, spec: &one.spec }).collect();
    all.sort_by_key(|document| document.spec.time);
    all
}

/// Sorts two names, because a round trip is the same in both directions.
fn pair<'a>(a: &'a str, b: &'a str) -> (&'a str, &'a str) {
    if a <= b { (a, b) } else { (b, a) }
}
