//! Prints the result of a backtest for people.

use jiff::Timestamp;
use qonnect_core::backtest::{Backtest, Case, Outcome, Source, Sums};
use qonnect_schema::documents::series::Varying;

use crate::cli::shared::output;

/// The number of unused columns and of clusters without a trace that are named. JSON has all.
const NAMED_MAX: usize = 12;

pub(super) fn report(result: &Backtest, width: Option<u16>) -> String {
    let time = |time: Timestamp| time.strftime("%F %RZ").to_string();
    let mut text = format!("Estimates from {} to {}.", time(result.from), time(result.to));
    if result.start < result.from {
        text += " The week before fills the forecast, and is not counted.";
    }
    let cost =
        result.currency.as_ref().map_or_else(|| "COST".to_owned(), |currency| format!("COST {currency}"));
    let sums = |outcome: &Outcome| {
        let Sums { cost, energy, carbon } = outcome.sums;
        let (moves, weekly) = (outcome.moves.to_string(), format!("{:.2}", outcome.moves_per_week));
        vec![name(outcome), amount(cost), amount(energy), amount(carbon / 1000.0), moves, weekly]
    };
    let rows: Vec<_> = result.cases.iter().map(sums).collect();
    text += "\n\n";
    text += &output::table(&["CASE", &cost, "ENERGY kWh", "CARBON kg", "MOVES", "A WEEK"], &rows, width);

    let mut rows = Vec::new();
    for outcome in
        result.cases.iter().filter(|outcome| !matches!(outcome.case, Case::NeverMoving | Case::BestFixed))
    {
        for (against, Sums { cost, energy, carbon }) in [
            ("never moving", outcome.saved_against_never_moving),
            ("best fixed plan", outcome.saved_against_best_fixed),
        ] {
            rows.push(vec![name(outcome), against.into(), percent(cost), percent(energy), percent(carbon)]);
        }
    }
    text += "\n";
    text += &output::table(&["SAVED BY", "AGAINST", "COST", "ENERGY", "CARBON"], &rows, width);

    let rows: Vec<_> = result.sources.iter().map(source).collect();
    text += "\n";
    text += &output::table(&["CLUSTER", "RATE", "COLUMN", "READ AS", "GAPS"], &rows, width);
    text += "\n";
    for (what, names) in
        [("Unused columns", &result.unused), ("Clusters without a trace", &result.without_trace)]
    {
        if !names.is_empty() {
            let more = names.len().saturating_sub(NAMED_MAX);
            let rest = if more > 0 { format!(", and {more} more") } else { String::new() };
            text += &format!("{what}: {}{rest}.\n", names[..names.len() - more].join(", "));
        }
    }
    for note in &result.notes {
        text += &format!("{note}\n");
    }
    text + "The optimum knows all rates in advance. It ignores capacity, dependencies and limits.\n\
        A move saves cost in a cloud only if a node is then removed.\n"
}

pub(super) fn name(outcome: &Outcome) -> String {
    match outcome.case {
        Case::NeverMoving => "never moving".into(),
        Case::BestFixed => "best fixed plan in hindsight".into(),
        Case::Present => "present settings".into(),
        Case::OtherPayback => format!("with payback: {}", output::or_dash(outcome.payback)),
        Case::Optimum => "optimum in hindsight".into(),
    }
}

fn source(source: &Source) -> Vec<String> {
    let rate = match source.rate {
        Varying::Price => "price",
        Varying::Electricity => "electricity",
        Varying::GridIntensity => "grid intensity",
    };
    let gaps = output::or_dash((source.gap_hours > 0.0).then(|| format!("{:.1} h", source.gap_hours)));
    vec![source.cluster.clone(), rate.into(), source.columns.join(", "), source.unit.clone(), gaps]
}

/// Returns a number with at least four digits, so that a difference of a tenth of a percent shows.
fn amount(value: f64) -> String {
    let decimals = if value > 0.0 { (3.0 - value.log10().floor()).clamp(0.0, 9.0) as usize } else { 0 };
    format!("{value:.decimals$}")
}

fn percent(value: f64) -> String {
    // Rounding errors must not show as `-0.00`.
    format!("{:.2} %", if value.abs() < 0.005 { 0.0 } else { value })
}
