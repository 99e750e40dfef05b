//! Backtests over generated traces: their sums, their moves, and that no decision reads a later row.

use jiff::{SignedDuration, Timestamp};
use qonnect_core::backtest::{self, Backtest, Case, Moved, Options, Outcome, Trace};
use qonnect_schema::documents::series::Varying;

use crate::scenario::world;

const WEEK: i64 = 7 * 24;
const LOOKS_AHEAD: &str = "moves: {payback: 1h}";
const SHOP: &str = "apps: {shop: {objectives: {carbon: 1}, components: [{name: web, manifests: [w]}]}}";

/// Returns two clusters, on which a pod of one CPU draws 37.5 W and has a quarter of a node.
fn scenario(fleet: &str, rest: &str) -> String {
    let cluster = |name: &str| {
        format!(
            "{{tier: edge, region: {name}, pue: 1, power: {{idleWatts: 50, maxWatts: 150}}, \
             electricity: {{zone: {name}, surcharge: 0.1}}, nodes: [{{name: n, cpu: 4, memory: 16Gi, price: 0}}]}}"
        )
    };
    format!("fleet: {{{fleet}}}\nclusters: {{a: {}, b: {}}}\n{rest}", cluster("east"), cluster("west"))
}

fn at(hour: i64) -> Timestamp {
    "2024-01-01T00:00:00Z".parse::<Timestamp>().unwrap() + SignedDuration::from_hours(hour)
}

/// Returns five weeks of hourly rows.
fn trace(rate: Varying, name: &str, value: impl Fn(i64) -> Option<f64>) -> Trace {
    let rows = (0..5 * WEEK).map(|hour| (at(hour), value(hour))).collect();
    Trace { rate, names: vec![name.into()], label: name.into(), unit: String::new(), currency: None, rows }
}

fn carbon(name: &str, value: impl Fn(i64) -> f64) -> Trace {
    trace(Varying::GridIntensity, name, |hour| Some(value(hour)))
}

/// Returns two grids of which each is the clean one for half of every day.
fn day_and_night() -> Vec<Trace> {
    let east = |hour: i64| if hour % 24 < 12 { 100.0 } else { 500.0 };
    vec![carbon("east", east), carbon("WEST", |hour| 600.0 - east(hour))]
}

fn try_run(scenario: &str, traces: &[Trace]) -> Result<Backtest, backtest::Error> {
    let (revision, snapshot) = world(scenario);
    backtest::run(&revision, &snapshot, traces, Options::default(), &mut |_| ())
}

fn run(scenario: &str, traces: &[Trace]) -> Backtest {
    try_run(scenario, traces).unwrap()
}

fn present(result: &Backtest) -> &Outcome {
    result.case(Case::Present).unwrap()
}

fn grams(result: &Backtest) -> Vec<f64> {
    result.cases.iter().map(|outcome| outcome.sums.carbon.round()).collect()
}

#[test]
fn a_component_follows_the_clean_grid_and_reaches_the_optimum() {
    let result = run(&scenario(LOOKS_AHEAD, SHOP), &day_and_night());
    assert_eq!((result.start, result.from, result.to), (at(0), at(WEEK), at(5 * WEEK)));
    // Four weeks of 37.5 W are 25.2 kWh.
    assert_eq!(grams(&result), [7560.0, 7560.0, 2520.0, 2520.0]);
    assert_eq!(result.cases.iter().map(|outcome| outcome.moves).collect::<Vec<_>>(), [0, 0, 56, 55]);
    assert_eq!(present(&result).saved_against_best_fixed.carbon.round(), 67.0);
}

#[test]
fn changing_later_rows_changes_no_earlier_decision() {
    let noise = |factor: i64| move |hour: i64| (100 + (hour / 3 * factor) % 401) as f64;
    let traces = [carbon("east", noise(97)), carbon("west", noise(163))];
    let decisions = |traces: &[Trace]| present(&run(&scenario(LOOKS_AHEAD, SHOP), traces)).decisions.clone();
    let all = decisions(&traces);
    for cut in [30, 2 * WEEK + 5] {
        let before =
            |moves: &[Moved]| moves.iter().filter(|one| one.time < at(cut)).cloned().collect::<Vec<_>>();
        let (mut other_values, mut other_steps) = (traces.clone(), traces.clone());
        other_values[0].rows[cut as usize..].iter_mut().for_each(|row| row.1 = Some(1900.0));
        for trace in &mut other_steps {
            trace.rows.truncate(cut as usize);
            let quarters = (0..99).map(|nth| at(cut) + SignedDuration::from_mins(15 * nth));
            trace.rows.extend(quarters.map(|time| (time, Some(5.0))));
        }
        assert!(!before(&all).is_empty());
        assert_eq!(before(&decisions(&other_values)), before(&all), "{cut}");
        assert_eq!(before(&decisions(&other_steps)), before(&all), "{cut}");
    }
}

#[test]
fn nothing_moves_if_one_cluster_is_always_best() {
    let traces =
        [carbon("east", |hour| (400 + hour % 24) as f64), carbon("b", |_| 200.0), carbon("north", |_| 1.0)];
    let result = run(&scenario(LOOKS_AHEAD, SHOP), &traces);
    assert_eq!(grams(&result), [5040.0; 4]);
    assert!(result.cases.iter().all(|outcome| outcome.moves == 0));
    assert_eq!(result.unused, ["north"]);
}

#[test]
fn residence_limits_the_moves_and_a_fleet_without_payback_is_shown_one() {
    let result = run(&scenario("moves: {residence: 48h}", SHOP), &day_and_night());
    for case in [Case::Present, Case::OtherPayback] {
        let moves = &result.case(case).unwrap().decisions;
        let stays = |pair: &[Moved]| pair[1].time.duration_since(pair[0].time).as_hours();
        assert!(moves.len() > 5 && moves.windows(2).all(|pair| stays(pair) >= 48), "{moves:?}");
    }
}

#[test]
fn a_gap_causes_no_move() {
    // The mean that stands in for the gap is far better than the other cluster is then.
    let gap = 2 * WEEK..2 * WEEK + 24;
    let east = carbon("east", |hour| if gap.contains(&hour) { 900.0 } else { 100.0 });
    let west = trace(Varying::GridIntensity, "west", |hour| (!gap.contains(&hour)).then_some(200.0));
    let result = run(&scenario(LOOKS_AHEAD, SHOP), &[east, west]);
    assert!(present(&result).decisions.is_empty(), "{:?}", present(&result).decisions);
    assert_eq!(result.sources[1].gap_hours, 24.0);
}

#[test]
fn a_trace_wins_over_signals_and_typed_prices_but_other_signals_count() {
    let signals = "signals: {s: {source: us, time: '2026-01-01T00:00:00Z', pue: [{cluster: a, pue: 2}], \
        prices: [{cluster: a, price: 9}], gridIntensity: [{region: east, gramsPerKwh: 1}, {region: west, gramsPerKwh: 900}]}}";
    let traces = [carbon("east", |_| 100.0), trace(Varying::Price, "east", |_| Some(4.0))];
    let result = run(&scenario(LOOKS_AHEAD, &format!("{SHOP}\n{signals}")), &traces);
    assert_eq!(grams(&result), [5040.0; 4]);
    // A quarter of the node for 672 hours, and twice 25.2 kWh at the guessed 0.2.
    assert_eq!(present(&result).sums.cost.round(), 682.0);
    assert_eq!(result.without_trace, ["b"]);
}

#[test]
fn a_component_with_data_stays_in_every_case() {
    let rest = format!("{SHOP}\nvolumes: {{shop/web: claim}}");
    let result = run(&scenario(LOOKS_AHEAD, &rest), &day_and_night());
    assert_eq!(grams(&result), [7560.0; 4]);
}

#[test]
fn the_best_fixed_plan_respects_capacity_and_the_optimum_does_not() {
    let rest = "apps: {shop: {objectives: {carbon: 1}, components: [{name: x, manifests: [w]}, {name: y, manifests: [w]}]}}\n\
        pods: {shop/x: 1 x 4 1Gi, shop/y: 1 x 4 1Gi}";
    let result = run(&scenario(LOOKS_AHEAD, rest), &[carbon("east", |_| 100.0), carbon("west", |_| 300.0)]);
    assert_eq!(grams(&result), [40320.0, 40320.0, 40320.0, 20160.0]);
}

#[test]
fn electricity_is_converted_and_never_negative() {
    let shop = SHOP.replace("carbon", "cost");
    let euros = |name: &str, price: f64| Trace {
        currency: Some("EUR".into()),
        ..trace(Varying::Electricity, name, |_| Some(price))
    };
    let fleet = "catalog: {edition: 2026-12, perEuro: 2}";
    let cost = |price: f64| {
        present(&run(&scenario(fleet, &shop), &[euros("east", price), euros("west", 9.0)])).sums.cost
    };
    assert_eq!([cost(0.2), cost(-0.2)].map(|cost| (cost * 10.0).round()), [126.0, 0.0]);
    let error = try_run(&scenario("currency: USD", &shop), &[euros("east", 0.2)]).unwrap_err().to_string();
    assert!(error.contains("perEuro"), "{error}");
}

#[test]
fn traces_that_do_not_fit_are_refused_with_a_way_out() {
    let error = |traces: &[Trace]| try_run(&scenario("", SHOP), traces).unwrap_err().to_string();
    assert!(error(&[carbon("CISO", |_| 1.0)]).contains("`gridZone: CISO`"));
    assert!(
        error(&[carbon("east", |_| 1.0), carbon("east", |_| 2.0)])
            .contains("two values at 2024-01-01T00:00:00Z")
    );
    let mut later = trace(Varying::Electricity, "east", |_| Some(0.1));
    later.rows.iter_mut().for_each(|row| row.0 += SignedDuration::from_hours(9 * WEEK));
    assert!(error(&[carbon("east", |_| 1.0), later]).contains("no period"));
}
