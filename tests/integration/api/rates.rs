//! Answers that change with the clock, while the Knowledge Base stays the same.

use jiff::SignedDuration;
use qonnect_schema::api::{RateKind, RateView, TotalView};
use qonnect_schema::documents::signals::Price;
use qonnect_schema::units::Money;
use qonnect_schema::{Signals, SignalsSpec};
use qonnect_tests::idle_lead::fleet;
use serde_json::json;

use super::*;

const PATIENCE: Duration = Duration::from_secs(30);

#[tokio::test]
async fn a_signal_that_begins_reaches_watchers_and_snapshots() {
    let consensus = Consensus::start(consensus::Config { data: fresh("rates"), node: 1 }).await.unwrap();
    let mut revision = fleet(Lease::default());
    revision.fleet.currency = Some("EUR".into());
    let node = serde_json::from_value(json!({"name": "n", "cpu": 4, "memory": "8Gi", "price": 2})).unwrap();
    revision.clusters.remove("edge");
    revision.clusters.get_mut("fog").unwrap().spec.nodes = vec![node];
    let time = Timestamp::now() + SignedDuration::from_secs(2);
    let prices = vec![Price { cluster: "fog".into(), price: Money(7.0) }];
    let spec = SignalsSpec { source: "the night tariff".into(), time, prices, ..Default::default() };
    revision.signals.insert("signals/night.yaml".into(), Signals::new("night", spec));
    let lead = Lead::with(consensus, open(), &Options::default(), revision).await;

    let explained = lead.client.explain_in_money("shop").await.unwrap();
    assert_eq!(explained.currency.as_deref(), Some("EUR"));
    let mut updates = lead.client.follow::<RateView>("").await.unwrap();
    let is_new = |rate: &RateView| rate.rate == RateKind::Price && rate.value == 7.0;
    let begun = async { while !updates.next().await.unwrap().unwrap().changed.iter().any(is_new) {} };
    tokio::time::timeout(PATIENCE, begun).await.expect("the watcher gets the price of the signal");

    assert!(lead.client.snapshot().await.unwrap().spec.now >= time);
    let totals = lead.client.list::<TotalView>().await.unwrap().items;
    assert_eq!(totals[0].currency.as_deref(), Some("EUR"));
}
