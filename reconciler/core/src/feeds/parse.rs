//! Reads the answers of providers. Errors are fixed texts, because an answer may repeat the token.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use qonnect_schema::documents::series::Varying;
use qonnect_schema::{Signals, yaml};
use serde_json::Value;

use super::Zone;
use super::grid::{HOUR, MINUTE, Points, time};
use super::plausible::is_plausible;

/// How many characters of the `source` of a document are searched for secrets. No server takes a longer header.
const SOURCE_READ_MAX: usize = 16 << 10;

const UNREADABLE: &str = "the answer is not in the provider's format: check `url`, and proxies on the way";
const NO_DOCUMENT: &str =
    "the answer is no `Signals` document: check `url`, and the file with `qonnect validate`";
const OTHER_UNIT: &str = "the answer has another unit than the provider documents: check `url`";
const OTHER_ZONE: &str =
    "the answer is for another zone: check the zone of the cluster, and `zones` of the feed";
const NOT_VALID: &str = "the document is not valid at this time: check its `time` and `validUntil`";

/// The format of an answer, with the zone that was asked for.
#[derive(Debug, Clone)]
pub(super) enum Format {
    EnergyCharts(Zone),
    /// With the postcode, for a region.
    GreatBritain(Zone, Option<String>),
    ElectricityMaps(Zone),
    Signals,
}

type Parsed<T> = Result<T, &'static str>;

impl Format {
    /// Returns the zone of the answer. `None`: it has all zones.
    pub(super) fn zone(&self) -> Option<&Zone> {
        match self {
            Self::EnergyCharts(zone) | Self::GreatBritain(zone, _) | Self::ElectricityMaps(zone) => {
                Some(zone)
            }
            Self::Signals => None,
        }
    }

    /// Returns the points of the wanted zones. Values that cannot be right are left out.
    pub(super) fn parse(
        &self,
        body: &[u8],
        wanted: &BTreeSet<Zone>,
        per_dollar: f64,
        now: Timestamp,
    ) -> Parsed<Vec<(Zone, Points)>> {
        let json = || serde_json::from_slice::<Value>(body).map_err(|_| UNREADABLE);
        let (zone, points) = match self {
            Self::EnergyCharts(zone) => (zone, energy_charts(&json()?, zone.0)?),
            Self::GreatBritain(zone, postcode) => (zone, great_britain(&json()?, postcode.as_deref())?),
            Self::ElectricityMaps(zone) => (zone, electricity_maps(&json()?, &zone.1)?),
            Self::Signals => return signals(body, wanted, per_dollar, now),
        };
        Ok(vec![(zone.clone(), points)])
    }
}

fn energy_charts(answer: &Value, rate: Varying) -> Parsed<Points> {
    let seconds = answer["unix_seconds"].as_array().ok_or(UNREADABLE)?;
    let times = seconds.iter().map(|second| Timestamp::from_second(second.as_i64()?).ok());
    let times: Vec<i64> =
        times.map(|at| at.map(Timestamp::as_millisecond)).collect::<Option<_>>().ok_or(UNREADABLE)?;
    let column = |name: &str| answer[name].as_array().filter(|values| values.len() == times.len());
    let values: Vec<Option<f64>> = if rate == Varying::Electricity {
        check_unit(answer, "eur", "/mwh")?;
        let prices = column("price").ok_or(UNREADABLE)?.iter();
        prices
            .map(|price| Some(price.as_f64()? / 1000.0).filter(|price| is_plausible(rate, *price, 1.0)))
            .collect()
    } else {
        check_unit(answer, "g", "/kwh")?;
        let (measured, forecast) = (column("co2eq").ok_or(UNREADABLE)?, column("co2eq_forecast"));
        let value = |(at, value): (usize, &Value)| intensity(value).or_else(|| intensity(&forecast?[at]));
        measured.iter().enumerate().map(value).collect()
    };
    let values = times.iter().zip(values).filter_map(|(at, value)| Some((*at, value?)));
    Ok(Points {
        step: shortest_step(&times).unwrap_or(15 * MINUTE),
        values: values.collect(),
        ..Points::default()
    })
}

fn great_britain(answer: &Value, postcode: Option<&str>) -> Parsed<Points> {
    // The service answers a postcode that it does not know with `null` or an error, and status 200.
    if answer.is_null() || answer["error"].is_object() {
        return Err(
            "the provider does not know the zone: `gridZone` takes an outward postcode, as in GB-RG10",
        );
    }
    let mut periods = &answer["data"];
    if let Some(postcode) = postcode {
        let region = if periods.is_array() { &periods[0] } else { periods };
        check_zone(&region["postcode"], postcode)?;
        periods = &region["data"];
    }
    let values = periods.as_array().ok_or(UNREADABLE)?.iter().filter_map(|period| {
        let grams = &period["intensity"];
        Some((millisecond(&period["from"])?, intensity(&grams["actual"]).or(intensity(&grams["forecast"]))?))
    });
    Ok(Points { step: 30 * MINUTE, values: values.collect(), ..Points::default() })
}

fn electricity_maps(answer: &Value, zone: &str) -> Parsed<Points> {
    check_zone(&answer["zone"], zone)?;
    check_unit(answer, "g", "/kwh")?;
    let rows = match answer["history"].as_array().or(answer["forecast"].as_array()) {
        Some(rows) => rows.as_slice(),
        None if answer.get("carbonIntensity").is_some() => std::slice::from_ref(answer),
        None => return Err(UNREADABLE),
    };
    let times: Vec<i64> = rows.iter().filter_map(|row| millisecond(&row["datetime"])).collect();
    let values = rows
        .iter()
        .filter_map(|row| Some((millisecond(&row["datetime"])?, intensity(&row["carbonIntensity"])?)));
    Ok(Points {
        step: shortest_step(&times).unwrap_or(HOUR).min(HOUR),
        values: values.collect(),
        ..Points::default()
    })
}

fn signals(
    body: &[u8],
    wanted: &BTreeSet<Zone>,
    per_dollar: f64,
    now: Timestamp,
) -> Parsed<Vec<(Zone, Points)>> {
    let text = std::str::from_utf8(body).map_err(|_| NO_DOCUMENT)?;
    let document = yaml::from_str::<Value>(text).map_err(|_| NO_DOCUMENT)?;
    let spec = serde_json::from_value::<Signals>(document).map_err(|_| NO_DOCUMENT)?.spec;
    let (now, until) = (now.as_millisecond(), spec.valid_until.map(Timestamp::as_millisecond));
    // A server writes the present time into its document, and its clock may be a little ahead.
    if spec.time.as_millisecond() > now + 5 * MINUTE || until.is_some_and(|until| until <= now) {
        return Err(NOT_VALID);
    }
    let source: String = spec.source.chars().take(SOURCE_READ_MAX).collect();
    let document = Some((spec.time.min(time(now)), source));
    let mut all: BTreeMap<Zone, Points> = BTreeMap::new();
    let quarter = 15 * MINUTE;
    let present = now - now.rem_euclid(quarter);
    // How near to the present the values come.
    let reach = |step: i64, values: &BTreeMap<i64, f64>| {
        values.range(..=now).next_back().map(|(at, _)| at.saturating_add(step).min(now + 1))
    };
    let mut add = |zone: Zone, step: i64, mut values: BTreeMap<i64, f64>| {
        let count = values.len();
        values.retain(|_, value| is_plausible(zone.0, *value, per_dollar));
        let has_implausible = values.len() < count;
        // In a series per MWh, the cheapest hours would pass for prices per kWh.
        if has_implausible && zone.0 == Varying::Electricity {
            values.clear();
        }
        if wanted.contains(&zone) {
            // A name may have a plain value and several series. The last one that reaches the present gives its value and the step.
            let points = all.entry(zone).or_insert_with(|| Points { step, until, ..Points::default() });
            points.document.clone_from(&document);
            points.has_implausible |= has_implausible;
            if reach(step, &values) >= reach(points.step, &points.values) {
                points.step = step;
                points.values.remove(&present);
            }
            points.values.extend(values);
        }
    };
    let prices = spec.prices.into_iter().map(|one| (Varying::Price, one.cluster, one.price.0));
    let electricity = spec.electricity.into_iter().map(|one| (Varying::Electricity, one.zone, one.price));
    let grids =
        spec.grid_intensity.into_iter().map(|one| (Varying::GridIntensity, one.region, one.grams_per_kwh));
    for (rate, name, value) in prices.chain(electricity).chain(grids) {
        add((rate, name), quarter, BTreeMap::from([(present, value)]));
    }
    for one in spec.series {
        let series = one.series;
        let indexes = 0..series.values.len() as i64;
        let values =
            indexes.filter_map(|index| Some((series.begin(index).as_millisecond(), series.value(index)?)));
        add((one.rate, one.name), series.step_ms(), values.collect());
    }
    Ok(all.into_iter().collect())
}

fn intensity(value: &Value) -> Option<f64> {
    value.as_f64().filter(|grams| is_plausible(Varying::GridIntensity, *grams, 1.0))
}

fn millisecond(value: &Value) -> Option<i64> {
    value.as_str()?.parse().ok().map(Timestamp::as_millisecond)
}

/// Takes the step from the times, because markets and providers change it.
fn shortest_step(times: &[i64]) -> Option<i64> {
    times.windows(2).map(|pair| (pair[1] - pair[0]).abs()).filter(|step| *step > 0).min()
}

/// Checks how the unit of an answer begins and ends, if it names one.
fn check_unit(answer: &Value, start: &str, end: &str) -> Parsed<()> {
    // Energy-Charts writes `EUR / MWh` or `EUR / megawatt_hour`.
    let short = |unit: &str| unit.replace([' ', '_'], "").to_lowercase().replace("megawatthour", "mwh");
    match answer["unit"].as_str().map(short) {
        Some(unit) if !(unit.starts_with(start) && unit.ends_with(end)) => Err(OTHER_UNIT),
        _ => Ok(()),
    }
}

fn check_zone(named: &Value, asked: &str) -> Parsed<()> {
    match named.as_str() {
        Some(named) if !named.eq_ignore_ascii_case(asked) => Err(OTHER_ZONE),
        _ => Ok(()),
    }
}
