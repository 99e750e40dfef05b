//! Formats rates for `qonnect get rates` and `qonnect plan --rates`.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use jiff::Timestamp;
use qonnect_schema::api::{RateKind, RateView};
use qonnect_schema::money;

use super::output::{self, age, name_first, or_dash, short};

pub(crate) const COLUMNS: &[&str] = &["CLUSTER", "RATE", "OF", "VALUE", "TRUST", "SOURCE", "AGE"];

/// Returns the table with its notes.
pub(crate) fn text(rates: &[RateView], now: Timestamp, width: Option<u16>) -> String {
    let rows: Vec<_> = rates.iter().map(|rate| cells(rate, now)).collect();
    output::table(COLUMNS, &rows, width) + &footer(rates, "")
}

/// Returns the same as [`text`], as Markdown for a pull request.
pub(crate) fn markdown(rates: &[RateView], now: Timestamp) -> String {
    let rows: Vec<_> = rates.iter().map(|rate| cells(rate, now)).collect();
    let header = ["Cluster", "Rate", "Of", "Value", "Trust", "Source", "Age"];
    output::markdown_table(&header, &rows) + &footer(rates, "- ")
}

/// Returns the cells of [`COLUMNS`].
pub(crate) fn cells(rate: &RateView, now: Timestamp) -> Vec<String> {
    vec![
        rate.cluster.clone(),
        rate.rate.to_string(),
        or_dash(Some(&rate.of)),
        value(rate),
        rate.trust.to_string(),
        rate.source.clone(),
        or_dash(rate.time.map(|time| age(now, time))),
    ]
}

/// Returns the lines below the table: what would make rates known, and the credits. Each is there once, after a `bullet`.
pub(crate) fn footer(rates: &[RateView], bullet: &str) -> String {
    let mut advised: BTreeMap<(RateKind, &str), BTreeSet<&str>> = BTreeMap::new();
    for rate in rates.iter().filter(|rate| !rate.advice.is_empty()) {
        advised.entry((rate.rate, &rate.advice)).or_default().insert(&rate.cluster);
    }
    let mut text = String::new();
    for ((kind, advice), clusters) in advised {
        let clusters: Vec<_> = clusters.into_iter().collect();
        let _ = writeln!(text, "{bullet}{kind} of {}: {advice}", name_first(&clusters));
    }
    let credits: BTreeSet<&str> = rates.iter().map(|rate| rate.credit.as_str()).collect();
    for credit in credits.into_iter().filter(|credit| !credit.is_empty()) {
        let _ = writeln!(text, "{bullet}credit: {credit}");
    }
    if text.is_empty() { text } else { format!("\n{text}") }
}

/// Returns the range of the present and the expected values, and how soon the lowest one begins.
pub(crate) fn forecast(rate: &RateView, now: Timestamp) -> String {
    if rate.forecast.is_empty() {
        return "-".into();
    }
    let (mut at, mut lowest, mut highest) = (now, rate.value, rate.value);
    for &(time, value) in &rate.forecast {
        if value < lowest {
            (at, lowest) = (time, value);
        }
        highest = highest.max(value);
    }
    if highest == lowest {
        return short(highest);
    }
    let when = if at <= now { "now".into() } else { format!("in {}", age(at, now)) };
    format!("{} to {}, lowest {when}", short(lowest), short(highest))
}

/// Returns the value with its unit. A price of nodes is also shown by the hour, to be compared with the lists of providers.
fn value(rate: &RateView) -> String {
    // A fleet without a currency has plain numbers.
    let unit = rate.unit.strip_prefix("currency").unwrap_or(&rate.unit);
    let blank = if unit.is_empty() || unit.starts_with('/') { "" } else { " " };
    let plain = format!("{}{blank}{unit}", short(rate.value));
    match (rate.rate, rate.idle) {
        (RateKind::Price, _) => {
            format!("{plain} ({}/month)", money::amount(rate.value * money::HOURS_PER_MONTH, None))
        }
        (_, Some(idle)) => format!("{} to {plain}", short(idle)),
        (_, None) => plain,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn now() -> Timestamp {
        "2026-01-01T00:05:00Z".parse().unwrap()
    }

    fn rates() -> Vec<RateView> {
        let guess = |cluster: &str| {
            json!({"cluster": cluster, "rate": "price", "value": 1, "unit": "currency/h", "trust": "guess",
                "source": "default", "advice": "write a price"})
        };
        let power = json!({"cluster": "c", "rate": "power", "of": "m6i", "value": 15, "idle": 3, "unit": "W",
            "trust": "estimate", "source": "catalog", "credit": "Tables"});
        let grid = json!({"cluster": "c", "rate": "gridIntensity", "of": "DE", "value": 338, "unit": "gCO2e/kWh",
            "trust": "known", "source": "feed", "credit": "Tables", "time": "2026-01-01T00:00:00Z",
            "forecast": [["2026-01-01T01:05:00Z", 410], ["2026-01-01T02:05:00Z", 120]]});
        serde_json::from_value(json!([guess("a"), guess("b"), power, grid])).unwrap()
    }

    #[test]
    fn advice_and_credits_stand_once_below_the_table() {
        assert_eq!(
            text(&rates(), now(), None),
            "\
CLUSTER  RATE            OF   VALUE               TRUST     SOURCE   AGE
a        price           -    1/h (730.00/month)  guess     default  -
b        price           -    1/h (730.00/month)  guess     default  -
c        power           m6i  3 to 15 W           estimate  catalog  -
c        grid intensity  DE   338 gCO2e/kWh       known     feed     5m

price of a, b: write a price
credit: Tables
"
        );
    }

    #[test]
    fn a_forecast_names_its_range_and_its_best_time() {
        let forecasts: Vec<_> = rates().iter().map(|rate| forecast(rate, now())).collect();
        assert_eq!(forecasts[2..], ["-", "120 to 410, lowest in 120m"]);
    }
}
