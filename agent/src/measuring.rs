//! Measures what Kubernetes objects do not show: the usage, power and prices of nodes, and round trips to other clusters.

mod prometheus;
mod round_trips;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use qonnect_agent_core::measured::without_small_changes;
use qonnect_agent_core::prices::Reading;
use qonnect_net::retry::jittered;
use qonnect_schema::documents::measured::{Measured, Usage};
use qonnect_schema::units::{Latency, Span};
use tokio::sync::{mpsc, watch};
use tracing::warn;

use crate::cluster::Cluster;
use crate::config::{Measure, Price, Query};
use crate::http;
use crate::network::Network;
use crate::uplink::Uplink;
use prometheus::Prometheus;
use round_trips::{NEIGHBOURS_MAX, round_trip};

/// After so many failed rounds in a row the last value is dropped.
const FAILURES_MAX: u32 = 5;
/// How soon to ask again for the clusters to measure, if no lead has named them yet.
const FIRST_RETRY: Duration = Duration::from_secs(5);

/// Measures round after round until the receiver is dropped. Values that have hardly changed are not sent again.
pub(crate) async fn measure(
    config: Measure,
    cluster: Arc<Cluster>,
    uplink: Arc<Uplink>,
    sender: watch::Sender<Measured>,
) -> Result<(), http::Error> {
    let prometheus = config.power.as_ref().map(Prometheus::new).transpose()?;
    let mut usage = Series::<Usage>::new("usage");
    let mut watts = Series::<f64>::new("power");
    let mut round_trips = RoundTrips::default();
    let mut is_first = true;
    while !sender.is_closed() {
        usage.update(cluster.usage().await);
        if let Some(prometheus) = &prometheus {
            watts.update(prometheus.by_node().await);
        }
        if config.round_trips && !round_trips.measure(cluster.network, &uplink).await && is_first {
            // Without a first result, the leads keep the round trips of the agent's last run.
            tokio::time::sleep(FIRST_RETRY).await;
            continue;
        }
        let mut current = Measured { usage: usage.values.clone(), round_trips: round_trips.values.clone() };
        for (node, watts) in &watts.values {
            current.usage.entry(node.clone()).or_default().watts = Some(*watts);
        }
        sender.send_if_modified(|sent| {
            let next = without_small_changes(sent, current);
            let is_changed = std::mem::take(&mut is_first) || *sent != next;
            *sent = next;
            is_changed
        });
        pause(config.every).await;
    }
    Ok(())
}

/// Reads prices round after round until the receiver is dropped. The reporter judges them, because it knows the nodes.
pub(crate) async fn read_prices(price: Price, every: Span, sender: mpsc::Sender<Result<Reading, String>>) {
    let prometheus = match Prometheus::new(&price.to_query()) {
        Ok(prometheus) => prometheus,
        Err(error) => {
            warn!(%error, "no prices are read; correct the configuration and restart the agent");
            return;
        }
    };
    while sender.send(prometheus.by_node().await.map(|values| reading(&price, values))).await.is_ok() {
        pause(every).await;
    }
}

/// Returns prices that Prometheus has just given.
pub(crate) fn reading(price: &Price, values: BTreeMap<String, f64>) -> Reading {
    Reading { time: Timestamp::now(), currency: price.currency.clone(), values }
}

/// Asks Prometheus once for the value of each node.
pub(crate) async fn ask(query: &Query) -> Result<BTreeMap<String, f64>, String> {
    Prometheus::new(query).map_err(|error| error.to_string())?.by_node().await
}

/// Waits between two and four thirds of the interval, so that agents that started together spread their requests.
async fn pause(every: Span) {
    tokio::time::sleep(jittered(every.as_duration().saturating_mul(4) / 3)).await;
}

/// The last values of one measurement, by node.
struct Series<T> {
    name: &'static str,
    values: BTreeMap<String, T>,
    failures: u32,
}

impl<T> Series<T> {
    fn new(name: &'static str) -> Self {
        Self { name, values: BTreeMap::new(), failures: 0 }
    }

    fn update(&mut self, result: Result<BTreeMap<String, T>, String>) {
        match result {
            Ok(values) => {
                self.values = values;
                self.failures = 0;
            }
            Err(why) => {
                if self.failures == 0 {
                    warn!(what = self.name, why, "not measured, will retry");
                }
                self.failures += 1;
                if self.failures >= FAILURES_MAX {
                    self.values.clear();
                }
            }
        }
    }
}

/// The last round trips, by cluster.
#[derive(Default)]
struct RoundTrips {
    values: BTreeMap<String, Latency>,
    /// How many rounds in a row had no answer, by cluster.
    failures: BTreeMap<String, u32>,
}

impl RoundTrips {
    /// Measures one round. Returns false if no lead answers.
    async fn measure(&mut self, network: Network, uplink: &Uplink) -> bool {
        // The leads say which clusters to measure. While none answers, the last values stay.
        let Some(neighbours) = uplink.neighbours().await else { return false };
        self.values.retain(|name, _| neighbours.clusters.contains_key(name));
        self.failures.retain(|name, _| neighbours.clusters.contains_key(name));
        for (name, address) in neighbours.clusters.into_iter().take(NEIGHBOURS_MAX) {
            match round_trip(network, &address).await {
                Some(latency) => {
                    self.failures.remove(&name);
                    self.values.insert(name, latency);
                }
                None => {
                    let failures = self.failures.entry(name.clone()).or_default();
                    *failures += 1;
                    if *failures >= FAILURES_MAX {
                        self.values.remove(&name);
                    }
                }
            }
        }
        true
    }
}
