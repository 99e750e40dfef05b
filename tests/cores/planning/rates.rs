//! The catalog, and rates that are guessed, stale or about to change.

use qonnect_core::placement::{self, Report};
use qonnect_schema::api::{RateKind, Trust};

use crate::scenario::world;

/// Returns the cluster that the plan has for `shop/web`.
fn place(scenario: &str) -> String {
    let (revision, snapshot) = world(scenario);
    let plan = placement::plan(&revision, &snapshot);
    plan.applications["shop"].components["web"].cluster.clone().unwrap()
}

/// Four clusters without a typed number, as their agents report them.
fn untyped(objectives: &str) -> String {
    let state = |labels: &str| {
        format!(
            "{{status: Ready, nodes: [{{name: n, ready: true, allocatable: {{cpu: 3900m, memory: 7Gi, pods: 50}}, labels: {{{labels}}}}}]}}"
        )
    };
    let (machine, region) = ("node.kubernetes.io/instance-type", "topology.kubernetes.io/region");
    let eks = state(&format!("{machine}: m6i.xlarge, {region}: eu-central-1"));
    let gke = state(&format!(
        "{machine}: e2-standard-4, {region}: europe-north1, cloud.google.com/gke-spot: 'true'"
    ));
    let hetzner = state(&format!("{machine}: cpx31, {region}: fsn1"));
    let pi = state(&format!("{machine}: k3s"));
    format!(
        "
    fleet: {{catalog: {{edition: 2026-12}}}}
    clusters: {{eks: {{tier: cloud}}, gke: {{tier: cloud}}, hetzner: {{tier: cloud}}, pi: {{tier: edge}}}}
    states: {{eks: {eks}, gke: {gke}, hetzner: {hetzner}, pi: {pi}}}
    apps: {{shop: {{objectives: {objectives}, components: [{{name: web, manifests: [w]}}]}}}}
"
    )
}

#[test]
fn labels_alone_place_a_component_where_it_costs_and_emits_least() {
    assert_eq!(place(&untyped("{cost: 1}")), "gke");
    assert_eq!(place(&untyped("{carbon: 1}")), "gke");
    assert_eq!(place(&format!("{}    runs: {{shop/web: eks}}", untyped("{carbon: 1}"))), "gke");
}

#[test]
fn without_the_catalog_labels_move_nothing() {
    let off = untyped("{cost: 1}").replace("{catalog: {edition: 2026-12}}", "{}");
    assert_eq!(place(&format!("{off}    runs: {{shop/web: eks}}")), "eks");
}

#[test]
fn ignored_labels_select_no_rate() {
    let scenario = untyped("{carbon: 1}")
        .replace("gke: {tier: cloud}", "gke: {tier: cloud, limits: {ignoreRates: true}}");
    assert_ne!(place(&scenario), "gke");
}

#[test]
fn notes_name_each_estimate_and_the_line_for_each_guess() {
    let (revision, snapshot) = world(&untyped("{carbon: 1}"));
    let notes = Report::planned(&revision, &snapshot).notes;
    for expected in [
        "the grid intensity is an estimate for eks, gke",
        "the grid intensity is unknown for hetzner, pi: write its country, such as `country: DE`, in clusters/hetzner.yaml",
    ] {
        assert!(notes.iter().any(|note| note == expected), "{notes:#?}");
    }
}

/// Two clusters, with `shop/web` on `a`. It is noon.
fn pair(fleet: &str, [a, b]: [&str; 2], signals: &str, application: &str) -> String {
    format!(
        "
    fleet: {fleet}
    clusters:
      a: {{tier: fog, region: north, nodes: [{{name: n, cpu: 4, memory: 8Gi}}], {a}}}
      b: {{tier: fog, region: south, nodes: [{{name: n, cpu: 4, memory: 8Gi}}], {b}}}
    signals: {{{signals}}}
    apps: {{shop: {{{application}, components: [{{name: web, manifests: [w]}}]}}}}
    runs: {{shop/web: a}}
"
    )
}

const COST: &str = "objectives: {cost: 1}";
const CARBON: &str = "objectives: {carbon: 1}";
const PAYBACK: &str = "{moves: {payback: 1h}}";

#[test]
fn a_guessed_price_draws_no_component_and_drives_none_out() {
    for strategy in ["optimal", "borda"] {
        let moved = |prices| place(&pair("{}", prices, "", &format!("{COST}, strategy: {strategy}")));
        assert_eq!(moved(["defaults: {price: 1.84}", ""]), "a", "{strategy}");
        assert_eq!(moved(["", "defaults: {price: 0.23}"]), "a", "{strategy}");
        assert_eq!(moved(["defaults: {price: 1.84}", "defaults: {price: 0.23}"]), "b", "{strategy}");
        assert_eq!(moved(["defaults: {price: 1.84}, drain: true", ""]), "b", "{strategy}");
    }
}

#[test]
fn a_component_without_room_beside_a_guess_goes_to_the_cheapest_cluster() {
    let cheapest =
        "      c: {tier: fog, defaults: {price: 0.1}, nodes: [{name: n, cpu: 4, memory: 8Gi}]}\n    signals:";
    let scenario = pair("{}", ["", "defaults: {price: 0.5}"], "", COST).replace("    signals:", cheapest);
    assert_eq!(place(&scenario.replacen("cpu: 4", "cpu: 500m", 1)), "c");
}

#[test]
fn a_known_gain_moves_a_component_beside_a_guess() {
    let clusters = ["defaults: {energy: 0.01}", "defaults: {energy: 0.001, price: 0.9}"];
    assert_eq!(place(&pair("{}", clusters, "", "objectives: {energy: 1, cost: 1}")), "b");
}

fn grids(north_until: &str) -> String {
    format!(
        "north: {{source: s, time: 2026-01-01T00:00:00Z, validUntil: {north_until}, gridIntensity: [{{region: north, gramsPerKwh: 57}}]}}, \
         south: {{source: s, time: 2026-01-01T00:00:00Z, gridIntensity: [{{region: south, gramsPerKwh: 200}}]}}"
    )
}

#[test]
fn a_signal_that_ends_moves_nothing_not_even_for_a_limit() {
    let ended = grids("2026-06-01T11:00:00Z");
    assert_eq!(place(&pair("{}", ["", ""], &ended, CARBON)), "a");
    let limited = format!("{CARBON}, constraints: {{maxCarbonPerHour: 1}}");
    assert_eq!(place(&pair("{}", ["", ""], &ended, &limited)), "a");
}

/// The north has 57 g/kWh, and the south 1,900 until a time.
fn dirty_south(until: &str) -> String {
    format!(
        "north: {{source: s, time: 2026-01-01T00:00:00Z, gridIntensity: [{{region: north, gramsPerKwh: 57}}]}}, \
         south: {{source: s, time: 2026-01-01T00:00:00Z, validUntil: {until}, gridIntensity: [{{region: south, gramsPerKwh: 1900}}]}}"
    )
}

#[test]
fn a_signal_that_ends_releases_no_move_that_it_has_prevented() {
    let moved = |until: &str, application: &str| {
        let prices = ["defaults: {price: 8}", "defaults: {price: 1}"];
        place(&pair("{references: {cost: 0.25, carbon: 0.4}}", prices, &dirty_south(until), application))
    };
    let weighed = "objectives: {cost: 1, carbon: 1}";
    let limited = "objectives: {cost: 1}, constraints: {maxCarbonPerHour: 2}";
    for application in [weighed, limited] {
        assert_eq!(moved("2026-06-01T13:00:00Z", application), "a", "{application}");
        assert_eq!(moved("2026-06-01T11:00:00Z", application), "a", "{application}");
        assert_eq!(moved("2026-05-01T00:00:00Z", application), "b", "{application}");
    }
    assert_eq!(moved("2026-06-01T11:00:00Z", "objectives: {cost: 1, carbon: 0.01}"), "b");
}

#[test]
fn a_limit_that_rests_on_a_guess_counts_for_a_new_component() {
    let limited = format!("{COST}, constraints: {{maxCostPerHour: 0.3}}");
    let two = "components: [{name: new, manifests: [w]}, ";
    let (revision, snapshot) = world(&pair("{}", ["", ""], "", &limited).replace("components: [", two));
    let plan = placement::plan(&revision, &snapshot);
    let cluster = |name: &str| plan.applications["shop"].components[name].cluster.as_deref();
    assert_eq!((cluster("web"), cluster("new")), (Some("a"), None));
}

#[test]
fn the_catalog_counts_a_week_after_a_signal_has_ended() {
    let moved = |end| {
        place(&pair("{catalog: {edition: 2026-12}}", ["country: PL", "country: DE"], &grids(end), CARBON))
    };
    assert_eq!(moved("2026-05-26T00:00:00Z"), "a");
    assert_eq!(moved("2026-05-25T00:00:00Z"), "b");
}

/// The north has 300 g/kWh, and the south these values from 11:00 on.
fn south(step: &str, values: &str) -> String {
    format!(
        "grid: {{source: s, time: 2026-01-01T00:00:00Z, gridIntensity: [{{region: north, gramsPerKwh: 300}}], \
         series: [{{rate: gridIntensity, for: south, start: 2026-06-01T11:00:00Z, step: {step}, values: {values}}}]}}"
    )
}

#[test]
fn a_move_has_to_pay_before_the_dip_ends() {
    let moved = |fleet, values| place(&pair(fleet, ["", ""], &south("1h", values), CARBON));
    assert_eq!(moved(PAYBACK, "[400, 100, 600, 600]"), "a");
    assert_eq!(moved(PAYBACK, "[400, 100, 100, 600]"), "b");
    assert_eq!(moved("{}", "[400, 100, 600, 600]"), "b");
}

#[test]
fn a_dip_that_outlasts_the_longest_forecast_is_still_short() {
    let values = format!("{:?}", [vec![100; 3600 + 600], vec![600; 600]].concat());
    assert_eq!(place(&pair(PAYBACK, ["", ""], &south("1s", &values), CARBON)), "a");
}

#[test]
fn a_series_that_has_ended_hides_no_later_one() {
    let earlier = "}, {rate: gridIntensity, for: south, start: 2026-06-01T10:00:00Z, step: 1h, values: [600]";
    assert_eq!(place(&pair("{}", ["", ""], &south("48h", &format!("[100]{earlier}")), CARBON)), "b");
}

#[test]
fn a_lasting_gain_below_a_fifth_pays_unless_it_is_an_estimate() {
    let signals = south("48h", "[270]");
    assert_eq!(place(&pair(PAYBACK, ["", ""], &signals, CARBON)), "b");
    assert_eq!(place(&pair("{}", ["", ""], &signals, CARBON)), "a");
    let listed = |discount: f64| {
        let b = format!("discount: {discount}");
        let scenario = pair("{moves: {payback: 1h}, catalog: {edition: 2026-12}}", ["", &b], "", COST);
        place(&scenario.replace("name: n,", "name: n, type: m6i.xlarge,"))
    };
    assert_eq!((listed(0.1), listed(0.3)), ("a".into(), "b".into()));
}

#[test]
fn a_price_that_is_known_to_return_in_seconds_moves_nothing() {
    let dip = |until: &str| {
        let signal = format!(
            "dip: {{source: s, time: 2026-06-01T12:00:00Z, validUntil: {until}, prices: [{{cluster: b, price: 0}}]}}"
        );
        place(&pair(PAYBACK, ["defaults: {price: 2}", "defaults: {price: 3}"], &signal, COST))
    };
    assert_eq!((dip("2026-06-01T12:00:15Z"), dip("2026-06-01T14:00:00Z")), ("a".into(), "b".into()));
}

#[test]
fn a_gap_in_a_series_is_stale_and_moves_nothing() {
    let scenario = pair(PAYBACK, ["", ""], &south("1h", "[50, null, 50]"), CARBON);
    assert_eq!(place(&scenario), "a");
    let (revision, snapshot) = world(&scenario);
    let mut rates = placement::rates(&revision, &snapshot).into_iter();
    let grid = rates.rfind(|rate| rate.rate == RateKind::GridIntensity).unwrap();
    assert_eq!((grid.value, grid.trust, &*grid.advice), (50.0, Trust::Stale, "renew or delete grid"));
}

#[test]
fn electricity_gets_its_surcharge_and_is_never_negative() {
    let paid = |price: f64| {
        let signal = format!(
            "market: {{source: s, time: 2026-01-01T00:00:00Z, electricity: [{{zone: DE-LU, price: {price}}}]}}"
        );
        let home =
            "electricity: {zone: DE-LU, surcharge: 0.25}, power: {idleWatts: 0, maxWatts: 4000}, pue: 2";
        let (revision, snapshot) = world(&pair("{}", [home, ""], &signal, COST));
        Report::planned(&revision, &snapshot).before.cost
    };
    assert_eq!((paid(0.25), paid(-0.5)), (1.0, 0.0));
}
