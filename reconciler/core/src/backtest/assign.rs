//! Finds the traces of each cluster, and joins those of one name.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use qonnect_schema::documents::catalog::{DOLLAR, EURO};
use qonnect_schema::documents::series::Varying;
use qonnect_schema::revision::Revision;
use qonnect_schema::{FleetSpec, SnapshotSpec};

use super::timeline::{Timeline, moment};
use super::{Error, Trace};
use crate::rates;

/// No grid emits more, in gCO₂e per kWh. As in a feed, larger values and 0 are gaps.
const INTENSITY_MAX: f64 = 2000.0;

/// Larger prices are gaps, so that sums stay finite.
const PRICE_MAX: f64 = 1e9;

/// The number of columns that an error names.
const NAMED_MAX: usize = 12;

/// One rate of one cluster that a trace gives.
#[derive(Debug)]
pub(super) struct Fed {
    pub(super) cluster: String,
    pub(super) rate: Varying,
    /// The name of its feed, from [`key`].
    pub(super) key: String,
    /// The positions of its traces. There is at least one.
    pub(super) traces: Vec<usize>,
    /// In the currency of the fleet.
    pub(super) timeline: Arc<Timeline>,
    /// Lower values count like this one, because no price is below 0 after the surcharge.
    pub(super) floor: f64,
}

/// Returns a name for a feed or signal that counts for one cluster alone. No document can contain that of a zone.
pub(super) fn key(cluster: &str, rate: Varying) -> String {
    match rate {
        Varying::Price => cluster.to_owned(),
        Varying::Electricity | Varying::GridIntensity => format!("zone of {cluster}"),
    }
}

/// Returns the form in which names are compared. Tools write `DE-LU` as `DE_LU` or `de lu`.
fn plain(name: &str) -> String {
    name.to_lowercase().replace([' ', '_'], "-")
}

/// Returns the rates that traces give, and the currency of the result.
pub(super) fn assign(
    revision: &Revision,
    snapshot: &SnapshotSpec,
    traces: &[Trace],
) -> Result<(Vec<Fed>, Option<String>), Error> {
    let mut by_name: BTreeMap<(Varying, String), BTreeSet<usize>> = BTreeMap::new();
    for (nth, trace) in traces.iter().enumerate() {
        for name in &trace.names {
            by_name.entry((trace.rate, plain(name))).or_default().insert(nth);
        }
    }
    let mut currency = revision.fleet.currency().map(str::to_owned);
    let mut all: Vec<Fed> = Vec::new();
    for rate in traces.iter().map(|trace| trace.rate).collect::<BTreeSet<_>>() {
        for (name, cluster) in &revision.clusters {
            let mut names =
                std::iter::once(name.clone()).chain(rates::names(revision, snapshot, cluster, rate));
            let found = names.find_map(|name| Some((by_name.get(&(rate, plain(&name)))?, name)));
            let Some((own, column)) = found else { continue };
            let own: Vec<usize> = own.iter().copied().collect();
            let timeline = match all.iter().find(|fed| fed.traces == own) {
                Some(fed) => fed.timeline.clone(),
                None => {
                    let parts: Vec<&Trace> = own.iter().map(|nth| &traces[*nth]).collect();
                    Arc::new(join(&column, &parts, &revision.fleet, &mut currency)?)
                }
            };
            let surcharge = cluster.spec.electricity.as_ref().and_then(|electricity| electricity.surcharge);
            let floor = surcharge.filter(|_| rate == Varying::Electricity).map_or(0.0, |money| -money.0);
            all.push(Fed { cluster: name.clone(), rate, key: key(name, rate), traces: own, timeline, floor });
        }
        if all.iter().all(|fed| fed.rate != rate) {
            return Err(no_match(revision, traces, rate));
        }
    }
    Ok((all, currency))
}

/// Joins traces of one rate, such as those of two years. The first currency becomes that of a fleet that has none.
fn join(
    name: &str,
    traces: &[&Trace],
    fleet: &FleetSpec,
    currency: &mut Option<String>,
) -> Result<Timeline, Error> {
    let rate = traces[0].rate;
    let is_plausible = |value: &f64| match rate {
        Varying::Price => (0.0..=PRICE_MAX).contains(value),
        Varying::Electricity => value.abs() <= PRICE_MAX,
        Varying::GridIntensity => *value > 0.0 && *value <= INTENSITY_MAX,
    };
    let mut rows: BTreeMap<i64, (Option<f64>, &Trace)> = BTreeMap::new();
    for &trace in traces {
        let factor = exchange_rate(trace, fleet, currency)?;
        for (time, value) in &trace.rows {
            let value = value.filter(is_plausible).map(|value| value * factor);
            let known = rows.entry(time.as_second()).or_insert((None, trace));
            match (known.0, value) {
                (None, _) => *known = (value, trace),
                (Some(one), Some(other)) if one != other => {
                    let (first, second) = (known.1.label.clone(), trace.label.clone());
                    return Err(Error::TwoValues {
                        name: name.into(),
                        time: moment(time.as_second()),
                        first,
                        second,
                    });
                }
                _ => {}
            }
        }
    }
    let rows: Vec<_> = rows.into_iter().map(|(time, (value, _))| (time, value)).collect();
    Timeline::new(rate, &rows).ok_or_else(|| Error::NoValue(traces[0].label.clone()))
}

fn exchange_rate(trace: &Trace, fleet: &FleetSpec, currency: &mut Option<String>) -> Result<f64, Error> {
    let Some(from) = &trace.currency else { return Ok(1.0) };
    let to = currency.get_or_insert_with(|| from.clone()).clone();
    if *from == to {
        return Ok(1.0);
    }
    fleet.currency().and(fleet.exchange_rate(from)).ok_or_else(|| {
        let field =
            [(DOLLAR, "perDollar"), (EURO, "perEuro")].into_iter().find(|(code, _)| *code == from.as_str());
        let advice = match field {
            Some((_, field)) => {
                format!("write `currency: {to}` and `{field}: RATE` into `catalog` of fleet.yaml")
            }
            None => format!("give `--exchange-rate {from}=RATE`, with the price of 1 {from} in {to}"),
        };
        Error::Currency { label: trace.label.clone(), from: from.clone(), to, advice }
    })
}

fn no_match(revision: &Revision, traces: &[Trace], rate: Varying) -> Error {
    let traces: Vec<&Trace> = traces.iter().filter(|trace| trace.rate == rate).collect();
    let mut columns: Vec<&str> = traces.iter().take(NAMED_MAX).map(|trace| trace.label.as_str()).collect();
    columns.extend((traces.len() > NAMED_MAX).then_some("and more"));
    let name = traces.first().and_then(|trace| trace.names.first()).map_or("NAME", String::as_str);
    let zone = if name.contains(' ') { "ZONE" } else { name };
    let line = match rate {
        Varying::Price => format!("region: {zone}"),
        Varying::Electricity => format!("electricity: {{zone: {zone}}}"),
        Varying::GridIntensity => format!("gridZone: {zone}"),
    };
    let cluster = revision.clusters.keys().next().map_or("CLUSTER", String::as_str);
    let advice =
        format!("write `{line}` into the `spec` of a cluster, or give `--column '{name}={cluster}'`");
    Error::NoMatch { columns: columns.join(", "), advice }
}
