//! Decides which prices of nodes are reported, and when.
//!
//! Each change makes the leads plan, so prices are reported only if one has changed noticeably, or to confirm them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use jiff::{SignedDuration, Timestamp};
use qonnect_schema::documents::details::MeasuredPrices;

/// A price that has changed by at most one part in so many is no news. A move needs a gain of several percent.
const NOTICEABLE: u64 = 100;
/// Leads call prices stale after a day, so a few confirmations may fail.
const CONFIRM_AFTER: SignedDuration = SignedDuration::from_hours(6);
/// How long a node keeps its price while only other nodes have one. It shares their time, so the leads cannot see its age.
const MISSING_MAX: SignedDuration = SignedDuration::from_hours(24);
/// Prices are reported in millionths.
const MILLION: f64 = 1e6;
/// The highest price for an hour, as in documents.
const PRICE_MAX: f64 = 1e9;

/// One answer of Prometheus.
#[derive(Debug, Clone, PartialEq)]
pub struct Reading {
    pub time: Timestamp,
    pub currency: String,
    /// Currency per hour, by the label of each series.
    pub values: BTreeMap<String, f64>,
}

impl Reading {
    /// Returns the prices of these nodes in millionths, or why there is none. A price of 0 is one that the exporter does not know.
    pub fn prices(&self, nodes: &BTreeSet<&str>) -> Result<BTreeMap<String, u64>, String> {
        let usable = self.values.iter().filter(|(_, price)| (1.0 / MILLION..=PRICE_MAX).contains(*price));
        let mut prices: BTreeMap<String, u64> =
            usable.map(|(name, price)| (name.clone(), (price * MILLION).round() as u64)).collect();
        let Some(first) = prices.keys().next().cloned() else {
            return Err(
                "the query gives no price above 0; check that Prometheus collects from OpenCost".into()
            );
        };
        prices.retain(|name, _| nodes.contains(name.as_str()));
        if prices.is_empty() {
            return Err(format!(
                "no series names a node of this cluster, and the first names `{first}`; group by the label with the name of the node"
            ));
        }
        Ok(prices)
    }
}

/// The prices that an agent has read.
#[derive(Debug, Default)]
pub struct Prices {
    /// `None` until the first prices were read, so that the leads keep those of the agent's last run.
    reported: Option<Arc<MeasuredPrices>>,
    /// The last price of each node, and when it was read.
    known: BTreeMap<String, (u64, Timestamp)>,
}

impl Prices {
    /// Returns the prices of an agent that is not set to read any. They are empty, so that the leads forget former ones.
    pub fn off() -> Self {
        Self { reported: Some(Arc::default()), known: BTreeMap::new() }
    }

    /// Takes an answer. If it has no price of any of the `nodes`, the last prices stay with their time.
    pub fn read(&mut self, reading: &Reading, nodes: &BTreeSet<&str>) -> Result<(), String> {
        let now = reading.time;
        // A clock that was set back must not hold anything for longer.
        let age = |time: Timestamp| now.duration_since(time).abs();
        let prices = reading.prices(nodes)?;
        self.known.extend(prices.into_iter().map(|(node, price)| (node, (price, now))));
        self.known.retain(|node, (_, time)| nodes.contains(node.as_str()) && age(*time) < MISSING_MAX);
        let current: BTreeMap<String, u64> =
            self.known.iter().map(|(node, (price, _))| (node.clone(), *price)).collect();
        let is_steady = self.reported.as_ref().is_some_and(|last| {
            let is_near = |(was, is): (&u64, &u64)| was.abs_diff(*is) <= was / NOTICEABLE;
            age(last.time) < CONFIRM_AFTER
                && last.nodes.keys().eq(current.keys())
                && last.nodes.values().zip(current.values()).all(is_near)
        });
        if !is_steady {
            let currency = reading.currency.clone();
            self.reported = Some(Arc::new(MeasuredPrices { time: now, currency, nodes: current }));
        }
        Ok(())
    }

    /// Returns the prices for a report, without those of nodes that are gone.
    pub fn report(&mut self, nodes: &BTreeSet<&str>) -> Option<Arc<MeasuredPrices>> {
        let reported = self.reported.as_mut()?;
        if !reported.nodes.keys().all(|node| nodes.contains(node.as_str())) {
            Arc::make_mut(reported).nodes.retain(|node, _| nodes.contains(node.as_str()));
        }
        Some(reported.clone())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn nodes() -> BTreeSet<&'static str> {
        ["a", "b"].into()
    }

    fn read(prices: &mut Prices, hour: i64, values: &[(&str, f64)]) -> Result<(), String> {
        let time = Timestamp::from_second(hour * 3600).unwrap();
        let values = values.iter().map(|(node, price)| ((*node).to_owned(), *price)).collect();
        prices.read(&Reading { time, currency: "USD".into(), values }, &nodes())
    }

    /// Returns the hour and the prices of the next report.
    fn told(prices: &mut Prices) -> (i64, Vec<u64>) {
        let reported = prices.report(&nodes()).unwrap();
        (reported.time.as_second() / 3600, reported.nodes.values().copied().collect())
    }

    #[test]
    fn prices_are_unknown_until_they_are_read_and_empty_without_the_setting() {
        let mut prices = Prices::default();
        assert!(read(&mut prices, 0, &[]).is_err());
        assert_eq!(prices.report(&nodes()), None);
        assert_eq!(told(&mut Prices::off()), (0, vec![]));
    }

    #[test]
    fn prices_are_reported_when_small_changes_add_up_or_hours_have_passed() {
        let mut prices = Prices::default();
        for (hour, price, wanted) in [
            (1, 0.2, (1, 200_000)),
            (2, 0.2015, (1, 200_000)),
            (3, 0.203, (3, 203_000)),
            (8, 0.203, (3, 203_000)),
            (9, 0.203, (9, 203_000)),
        ] {
            read(&mut prices, hour, &[("a", price)]).unwrap();
            assert_eq!(told(&mut prices), (wanted.0, vec![wanted.1]), "hour {hour}");
        }
    }

    #[test]
    fn an_answer_without_a_price_leaves_the_last_prices_with_their_time() {
        let mut prices = Prices::default();
        read(&mut prices, 1, &[("a", 0.2)]).unwrap();
        for price in [f64::NAN, f64::INFINITY, 0.0, -1.0, 1e-9, 1e30] {
            assert!(read(&mut prices, 50, &[("a", price)]).unwrap_err().contains("no price"), "{price}");
        }
        assert!(read(&mut prices, 50, &[("10.0.0.1", 0.3)]).unwrap_err().contains("`10.0.0.1`"));
        assert_eq!(told(&mut prices), (1, vec![200_000]));
    }

    #[test]
    fn a_node_whose_series_is_missing_keeps_its_price_for_a_day() {
        let mut prices = Prices::default();
        read(&mut prices, 0, &[("a", 1.0), ("b", 2.0)]).unwrap();
        read(&mut prices, 23, &[("a", 1.0), ("b", 0.0)]).unwrap();
        assert_eq!(told(&mut prices), (23, vec![1_000_000, 2_000_000]));
        read(&mut prices, 24, &[("a", 1.0)]).unwrap();
        assert_eq!(told(&mut prices), (24, vec![1_000_000]));
    }

    #[test]
    fn only_nodes_that_exist_have_a_price() {
        let mut prices = Prices::default();
        read(&mut prices, 0, &[("a", 1.0), ("b", 2.0), ("elsewhere", 3.0)]).unwrap();
        read(&mut prices, 1, &[("a", 1.0), ("b", 2.0), ("another", 4.0)]).unwrap();
        assert_eq!(told(&mut prices), (0, vec![1_000_000, 2_000_000]));
        let left = prices.report(&["b"].into()).unwrap();
        assert_eq!(left.nodes.keys().collect::<Vec<_>>(), ["b"]);
    }
}
