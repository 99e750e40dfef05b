//! What reports say in money: the prices that weights pay, and what the catalog would change.

use qonnect_core::placement::{Report, WhatIfError, difference, what_if};

use crate::scenario::world;

const WEIGHTS: &str = "
    fleet: {references: {cost: 0.02}}
    clusters:
      a: {tier: fog, nodes: [{name: n, cpu: 16, memory: 64Gi}]}
    apps:
      blog: {objectives: {cost: 1, carbon: 1, energy: 0.5}, components: [{name: web, manifests: [w]}]}
      shop: {objectives: {cost: 0.5, carbon: 0.5, energy: 0.25}, components: [{name: web, manifests: [w]}]}
      cheap: {objectives: {cost: 1}, components: [{name: web, manifests: [w]}]}
      green: {objectives: {carbon: 1}, components: [{name: web, manifests: [w]}]}
";

/// Without the catalog both clusters cost the same, and the first name wins.
const CLOUDS: &str = "
    fleet: {}
    clusters:
      eks:
        tier: cloud
        nodes:
          - {name: n, type: m6i.xlarge, cpu: 4, memory: 16Gi, labels: {topology.kubernetes.io/region: eu-central-1}}
      gke:
        tier: cloud
        nodes:
          - {name: n, type: e2-standard-4, spot: true, cpu: 4, memory: 16Gi, labels: {topology.kubernetes.io/region: europe-north1}}
    apps:
      shop: {objectives: {cost: 1}, components: [{name: web, manifests: [w]}]}
";

const WITH_CATALOG: &str = "fleet: {catalog: {edition: '2026-12'}}";

fn planned(scenario: &str) -> Report {
    let (revision, snapshot) = world(scenario);
    Report::planned(&revision, &snapshot)
}

fn assuming(scenario: &str, changes: &[&str]) -> Result<Report, WhatIfError> {
    let (revision, snapshot) = world(scenario);
    let changes: Vec<_> = changes.iter().map(|change| change.parse().unwrap()).collect();
    what_if(&revision, &snapshot, &changes)
}

#[test]
fn weights_in_the_same_ratio_have_one_price_for_a_tonne_and_a_kwh() {
    let tradeoffs = planned(WEIGHTS).tradeoffs;
    assert_eq!(tradeoffs.len(), 1, "weights that are not mixed have no price");
    assert_eq!(tradeoffs[0].applications, ["blog", "shop"]);
    let prices = [tradeoffs[0].per_tonne, tradeoffs[0].per_kwh].map(|price| price.unwrap().round());
    assert_eq!(prices, [40_000.0, 10.0]);
    assert_eq!(tradeoffs[0].advice, "");
}

#[test]
fn millions_of_dollars_for_a_tonne_point_to_the_reference_but_millions_of_yen_do_not() {
    let advice = |fleet: &str| {
        planned(&WEIGHTS.replace("{references: {cost: 0.02}}", fleet)).tradeoffs[0].advice.clone()
    };
    assert_eq!(advice("{}"), "cost hardly counts: lower `references.cost` in fleet.yaml to about 0.02");
    assert_eq!(
        advice("{references: {cost: 3}, catalog: {edition: '2026-12', currency: JPY, perDollar: 150}}"),
        ""
    );
}

#[test]
fn a_plan_offers_the_catalog_only_where_it_is_off_and_knows_machines() {
    let offers = |scenario: &str| {
        planned(scenario).notes.iter().any(|note| note.contains("--what-if catalog=2026-12"))
    };
    assert!(offers(CLOUDS));
    assert!(!offers(&CLOUDS.replace("fleet: {}", WITH_CATALOG)));
    assert!(!offers(&CLOUDS.replace("m6i.xlarge", "k3s").replace("e2-standard-4", "k3s")));
}

#[test]
fn switching_the_catalog_on_is_valued_with_it_before_and_after() {
    let report = assuming(CLOUDS, &["catalog=2026-12"]).unwrap();
    let line = &report.components[0];
    assert_eq!((line.from.as_deref(), line.to.as_deref()), (Some("eks"), Some("gke")));
    assert_eq!(report.currency.as_deref(), Some("USD"));
    // A quarter of a node for about 0.23. At the default price of 1 it would be 0.25.
    assert!((0.05..0.07).contains(&report.before.cost), "{report:?}");
    assert!(report.after.cost < report.before.cost / 2.0, "{report:?}");

    let ((base, snapshot), (head, _)) = (world(CLOUDS), world(&CLOUDS.replace("fleet: {}", WITH_CATALOG)));
    assert_eq!(difference(&base, &head, &snapshot), report, "a branch that switches it on shows the same");
}

#[test]
fn the_catalog_needs_the_price_of_a_dollar_in_another_currency() {
    let euros = CLOUDS.replace("fleet: {}", "fleet: {currency: EUR}");
    assert!(matches!(assuming(&euros, &["catalog=2026-12"]), Err(WhatIfError::Exchange { .. })));
    let half = assuming(&euros, &["catalog=2026-12,perDollar=0.5"]).unwrap();
    assert_eq!(half.currency.as_deref(), Some("EUR"));
    assert!((0.025..0.035).contains(&half.before.cost), "{half:?}");
}

#[test]
fn a_grid_is_named_by_the_region_of_its_provider_or_by_its_zone() {
    let green = CLOUDS.replace("{cost: 1}", "{carbon: 1}");
    for change in ["carbon europe-north1=1900", "carbon FI=1900"] {
        let report = assuming(&green, &[change, "catalog=2026-12"]).unwrap();
        assert_eq!(report.components[0].to.as_deref(), Some("eks"), "{change}");
    }
    let report = assuming(&green, &["catalog=2026-12"]).unwrap();
    assert_eq!(report.components[0].to.as_deref(), Some("gke"));
}

#[test]
fn an_assumption_about_a_country_counts_before_the_signal_for_a_region_in_it() {
    let scenario = "
        clusters:
          a: {tier: fog, region: north, country: DE, nodes: [{name: n, cpu: 4, memory: 16Gi}]}
        signals:
          grid: {source: test, time: 2026-01-01T00:00:00Z, gridIntensity: [{region: north, gramsPerKwh: 300}]}
        apps:
          shop: {objectives: {carbon: 1}, components: [{name: web, manifests: [w]}]}
    ";
    let report = assuming(scenario, &["carbon DE=30"]).unwrap();
    assert_eq!((report.before.carbon / report.after.carbon).round(), 10.0);
}
