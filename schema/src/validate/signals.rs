//! Checks the values in `signals/`, and the names that they are for.

use std::collections::BTreeSet;

use super::findings::{Findings, Origin};
use super::fleet::Declared;
use super::rates::{is_unlikely_for_kwh, warn_of_unit};
use super::words::{did_you_mean, quoted};
use crate::documents::series::Varying;
use crate::documents::signals::{Egress, SignalSeries};
use crate::units::Span;
use crate::{FleetSpec, SignalsSpec};

/// Leads plan at each step of a series.
const STEP_MIN: Span = Span(1_000);
/// The largest value, as for other rates: sums over the largest fleet stay finite.
const VALUE_MAX: f64 = 1e9;

/// The entries of one list, and the names that clusters have for them.
struct Table<'a> {
    code: &'static str,
    /// What the names are, such as `region`.
    what: &'static str,
    /// The pointer and the name of each entry.
    entries: Vec<(String, &'a str)>,
    known: BTreeSet<&'a str>,
    /// True if the labels of nodes may give further names, which validation cannot see.
    is_open: bool,
}

pub(super) fn check(declared: &Declared, findings: &mut Findings) {
    for (path, signals) in &declared.signals {
        let (spec, origin) = (&signals.spec, Origin::document(path, None));
        check_entries(spec, declared, origin, findings);
        check_electricity(spec, &declared.spec, origin, findings);
        check_series(spec, &declared.spec, origin, findings);
        if declared.complete {
            for table in tables(spec, declared) {
                table.check(origin, findings);
            }
        }
    }
}

fn check_entries(spec: &SignalsSpec, declared: &Declared, origin: Origin<'_>, findings: &mut Findings) {
    if spec.valid_until.is_some_and(|end| end <= spec.time) {
        findings.error(origin, "out-of-range", "/spec/validUntil", "it ends before its `time`");
    }
    let of_clusters = [
        ("prices", spec.prices.iter().map(|price| &price.cluster).collect::<Vec<_>>()),
        ("powerModels", spec.power_models.iter().map(|model| &model.cluster).collect()),
        ("pue", spec.pue.iter().map(|pue| &pue.cluster).collect()),
    ];
    for (field, names) in of_clusters {
        let mut seen = BTreeSet::new();
        for (index, name) in names.into_iter().enumerate() {
            let pointer = format!("/spec/{field}/{index}/cluster");
            if !seen.insert(name) {
                let message = format!("a second entry for {}", quoted(name));
                findings.error(origin, "duplicate-name", &pointer, message);
            }
            declared.expect_cluster(name, origin, pointer, findings);
        }
    }
    for (index, model) in spec.power_models.iter().enumerate() {
        if model.max_watts < model.idle_watts {
            let message =
                format!("{} is less than `idleWatts`, which is {}", model.max_watts, model.idle_watts);
            findings.error(origin, "out-of-range", format!("/spec/powerModels/{index}/maxWatts"), message);
        }
    }
    let known = places(declared);
    let mut seen = BTreeSet::new();
    for (index, Egress { from, .. }) in spec.egress.iter().enumerate() {
        let pointer = format!("/spec/egress/{index}/from");
        if !seen.insert(from) {
            let message = format!("a second entry for {}", quoted(from));
            findings.error(origin, "duplicate-name", &pointer, message);
        }
        declared.expect_known("name", from, &known, origin, pointer, findings);
    }
}

fn check_electricity(spec: &SignalsSpec, fleet: &FleetSpec, origin: Origin<'_>, findings: &mut Findings) {
    let mut seen = BTreeSet::new();
    for (index, entry) in spec.electricity.iter().enumerate() {
        let at = format!("/spec/electricity/{index}");
        if !seen.insert(&entry.zone) {
            let message = format!("a second entry for {}", quoted(&entry.zone));
            findings.error(origin, "duplicate-name", format!("{at}/zone"), message);
        }
        let pointer = |_: usize| format!("{at}/price");
        check_values(Varying::Electricity, &[Some(entry.price)], &pointer, fleet, origin, findings);
    }
}

fn check_series(spec: &SignalsSpec, fleet: &FleetSpec, origin: Origin<'_>, findings: &mut Findings) {
    let mut sorted: Vec<(usize, &SignalSeries)> = spec.series.iter().enumerate().collect();
    sorted.sort_by_key(|&(_, one)| (one.rate, &one.name, one.series.start));
    let mut before: Option<&SignalSeries> = None;
    for (index, one) in sorted {
        let SignalSeries { rate, name, series } = one;
        let at = format!("/spec/series/{index}");
        // Findings about a placeholder would mislead.
        if findings.is_repaired(origin.file, |pointer| format!("{pointer}/").starts_with(&format!("{at}/"))) {
            continue;
        }
        if series.step < STEP_MIN {
            findings
                .error(origin, "out-of-range", format!("{at}/step"), format!("must be at least {STEP_MIN}"))
                .help("write how long each value holds, such as `1h`");
        }
        if let Some(other) = before.replace(one).filter(|other| other.rate == *rate && other.name == *name)
            && series.start < other.series.end()
        {
            let message =
                format!("overlaps another series for {}, which ends at {}", quoted(name), other.series.end());
            findings
                .error(origin, "duplicate-name", format!("{at}/start"), message)
                .help("join the two, or let this one begin later");
        }
        if spec.valid_until.is_some_and(|end| end <= series.start) {
            findings
                .warning(origin, "no-effect", format!("{at}/start"), "begins when the document has ended")
                .help("remove `validUntil`, or make it later");
        }
        if !series.values.is_empty() && series.values.iter().all(Option::is_none) {
            findings
                .warning(origin, "no-effect", format!("{at}/values"), "has only gaps")
                .help("write a number, or remove the series");
        }
        check_values(*rate, &series.values, &|nth| format!("{at}/values/{nth}"), fleet, origin, findings);
    }
}

/// Reports one value at most, because a wrong unit or sign repeats itself thousands of times.
fn check_values(
    rate: Varying,
    values: &[Option<f64>],
    pointer: &dyn Fn(usize) -> String,
    fleet: &FleetSpec,
    origin: Origin<'_>,
    findings: &mut Findings,
) {
    let is_electricity = rate == Varying::Electricity;
    let least = if is_electricity { -VALUE_MAX } else { 0.0 };
    let numbers = || values.iter().enumerate().filter_map(|(nth, value)| Some((nth, (*value)?)));
    if let Some((nth, _)) = numbers().find(|(_, value)| !(least..=VALUE_MAX).contains(value)) {
        findings
            .error(
                origin,
                "out-of-range",
                pointer(nth),
                format!("is out of range, expected {least} to {VALUE_MAX}"),
            )
            .help("in a series, write `null` for a value that is not known");
    } else if is_electricity
        && let Some((nth, price)) = numbers().find(|(_, price)| is_unlikely_for_kwh(*price, Some(fleet)))
    {
        warn_of_unit(price, pointer(nth), origin, findings);
    }
}

/// Returns the names and regions of the clusters.
fn places(declared: &Declared) -> BTreeSet<&str> {
    declared.clusters.keys().map(String::as_str).chain(declared.regions()).collect()
}

fn tables<'a>(spec: &'a SignalsSpec, declared: &'a Declared) -> [Table<'a>; 4] {
    let is_open = declared.spec.catalog.is_some();
    let series = |rate: Varying| -> Vec<(String, &'a str)> {
        let all = spec.series.iter().enumerate().filter(|(_, one)| one.rate == rate);
        all.map(|(index, one)| (format!("/spec/series/{index}/for"), one.name.as_str())).collect()
    };
    let mut intensities = series(Varying::GridIntensity);
    for (index, entry) in spec.grid_intensity.iter().enumerate() {
        intensities.push((format!("/spec/gridIntensity/{index}/region"), entry.region.as_str()));
    }
    let mut electricity = series(Varying::Electricity);
    for (index, entry) in spec.electricity.iter().enumerate() {
        electricity.push((format!("/spec/electricity/{index}/zone"), entry.zone.as_str()));
    }
    let mut ends = Vec::new();
    for (index, trip) in spec.round_trips.iter().enumerate() {
        for (end, name) in trip.between.iter().enumerate() {
            ends.push((format!("/spec/roundTrips/{index}/between/{end}"), name.as_str()));
        }
    }
    let (mut grids, mut zones) = (declared.regions(), BTreeSet::new());
    for cluster in declared.clusters.values() {
        grids.extend(cluster.spec.grid_zone.as_deref());
        grids.extend(cluster.spec.country.as_deref());
        zones.extend(cluster.spec.electricity.as_ref().and_then(|electricity| electricity.zone.as_deref()));
    }
    let (prices, known) = (series(Varying::Price), places(declared));
    [
        Table {
            code: "unknown-region",
            what: "region, grid zone or country",
            entries: intensities,
            known: grids,
            is_open,
        },
        Table {
            code: "unknown-name",
            what: "bidding zone",
            entries: electricity,
            known: zones,
            is_open: false,
        },
        Table {
            code: "unknown-name",
            what: "name or region",
            entries: prices,
            known: known.clone(),
            is_open,
        },
        Table { code: "unknown-name", what: "name or region", entries: ends, known, is_open: false },
    ]
}

impl Table<'_> {
    /// Reports one unused name at most. People copy whole tables, so several unused names beside a used one are no mistake.
    fn check(&self, origin: Origin<'_>, findings: &mut Findings) {
        let given: BTreeSet<&str> = self.entries.iter().map(|(_, name)| *name).collect();
        let unused = given.difference(&self.known).count();
        let without_entry: Vec<&str> = self.known.difference(&given).copied().collect();
        let others = || self.entries.iter().filter(|(_, name)| !self.known.contains(name));
        let slip =
            others().find_map(|entry| Some((entry, did_you_mean(entry.1, without_entry.iter().copied())?)));
        let Some((pointer, name)) = slip.as_ref().map(|(entry, _)| *entry).or_else(|| others().next()) else {
            return;
        };
        let help = slip.map(|(_, help)| help);
        let mut message = format!("no cluster has the {} {}", self.what, quoted(name));
        if !self.is_open && unused == 1 {
            let help = help.or_else(|| did_you_mean(name, self.known.iter().copied()));
            findings.warning(origin, self.code, pointer.clone(), message).optional_help(help);
        } else if !self.is_open && unused == given.len() {
            message.push_str(", nor any other of this list");
            let help = help.unwrap_or_else(|| format!("write the {} in the files of `clusters/`", self.what));
            findings.warning(origin, self.code, pointer.clone(), message).help(help);
        } else if let Some(help) = help {
            findings.note(origin, self.code, pointer.clone(), message).help(help);
        }
    }
}
