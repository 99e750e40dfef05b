//! Formats plans and placements for `qonnect plan` and `qonnect explain`.

use std::fmt::Write as _;

use anyhow::Context as _;
use jiff::Timestamp;
use qonnect_core::placement::{Line, LineChange, Loss, Quality, Report, micro, reason};
use qonnect_schema::api::{Explanation, Tradeoff};
use qonnect_schema::documents::application::Strategy;
use qonnect_schema::documents::placement::{Binding, Candidate, ComponentPlacement, Score, Term};
use qonnect_schema::{Placement, money};

use super::gains::{self, MONEY, UNCERTAIN};
use super::output::{change, markdown_table, name_first, short, table, waiting_move};

/// Longer sources get a line for each of their parts.
const SOURCE_CHARS_MAX: usize = 48;

/// The number of different weights that a plan describes. JSON has all.
const TRADEOFFS_MAX: usize = 5;

/// Returns a component of an application. The error for an unknown name lists the components that exist.
pub(crate) fn component<'a>(placement: &'a Placement, name: &str) -> anyhow::Result<&'a ComponentPlacement> {
    let components = &placement.spec.components;
    components.get(name).with_context(|| {
        let known: Vec<_> = components.keys().map(String::as_str).collect();
        format!("`{}` has no component `{name}`; it has {}", placement.name(), known.join(", "))
    })
}

/// Explains for each component of an application why it runs on its cluster, and what the other clusters would cost.
pub(crate) fn explain(explained: &Explanation, width: Option<u16>) -> String {
    let (placement, currency) = (&explained.placement, explained.currency.as_deref());
    let explain = |(name, component)| {
        let title = format!("{}/{name}", placement.name());
        explain_component(&title, component, placement.spec.strategy, currency, width)
    };
    let mut parts: Vec<String> = placement.spec.components.iter().map(explain).collect();
    parts.extend(explained.tradeoff.iter().map(|one| tradeoff(one, currency) + "\n"));
    parts.join("\n")
}

fn explain_component(
    title: &str,
    placement: &ComponentPlacement,
    strategy: Strategy,
    currency: Option<&str>,
    width: Option<u16>,
) -> String {
    let cluster = match (&placement.cluster, &placement.moving) {
        (Some(cluster), None) => cluster.clone(),
        (Some(cluster), Some(moving)) => format!("{cluster}, moving from {}", moving.from),
        (None, _) if placement.waiting_move.is_some() => "no cluster yet".into(),
        (None, _) => "no cluster".into(),
    };
    let mut text = format!("{title} → {cluster}\n{}\n", reason(placement, strategy, None));
    text.push_str(&gains::costs(placement, currency));
    if let Some(waiting) = &placement.waiting_move {
        let _ = writeln!(text, "moves {}", waiting_move(waiting, Timestamp::now()));
    }
    if !placement.data.is_empty() {
        let _ = writeln!(text, "data: {}", placement.data.join(", "));
    }
    for note in &placement.notes {
        let _ = writeln!(text, "note: {note}");
    }
    if let Some(score) = &placement.score {
        let _ = write!(text, "\n{}", terms(score, strategy, currency, width));
    }
    if !placement.others.is_empty() {
        let own = placement.score.as_ref();
        let rows: Vec<_> =
            placement.others.iter().map(|other| candidate(other, own, strategy).to_vec()).collect();
        let _ = write!(text, "\n{}", table(&["CLUSTER", "SCORE", "WORSE BY", "REASON"], &rows, width));
    }
    text.push_str(&gains::footnotes(placement));
    if !placement.binding.is_empty() {
        let unit = money::Unit::of(placement.binding.iter().map(|binding| binding.cost_per_hour), currency);
        let row = |binding: &Binding| {
            let filter = format!("{:?}", binding.filter).to_lowercase();
            vec![filter, binding.cluster.clone(), micro(binding.gain), unit.show(binding.cost_per_hour)]
        };
        let rows: Vec<_> = placement.binding.iter().map(row).collect();
        let header = ["BINDING FILTER", "BEST REFUSED CLUSTER", "WOULD GAIN", "ESTIMATED SAVING"];
        let _ = write!(text, "\n{}", table(&header, &rows, width));
    }
    text
}

/// Returns the terms of the score of the chosen cluster.
fn terms(score: &Score, strategy: Strategy, currency: Option<&str>, width: Option<u16>) -> String {
    let total = match strategy {
        Strategy::Optimal => "SCORE (LESS IS BETTER)",
        Strategy::Borda => "POINTS (MORE IS BETTER)",
    };
    let costs = score.terms.iter().filter(|term| term.unit == MONEY).map(|term| term.raw);
    let unit = money::Unit::of(costs, currency);
    let row = |term: &Term| {
        let raw = match (&*term.name, &*term.unit) {
            // It is a part of the other terms, and measures nothing of its own.
            (UNCERTAIN, _) => "-".to_owned(),
            (_, MONEY) => unit.show(term.raw),
            (_, other) => format!("{} {other}", short(term.raw)),
        };
        let source = match term.source.chars().count() > SOURCE_CHARS_MAX {
            true => term.source.replace("; ", "\n"),
            false => term.source.to_string(),
        };
        vec![term.name.to_string(), micro(term.value), raw, source]
    };
    let mut rows: Vec<_> = score.terms.iter().map(row).collect();
    let header = [total, &micro(score.total), "UNWEIGHTED", "SOURCE"];
    let has_sources = score.terms.iter().any(|term| !term.source.is_empty());
    let columns = if has_sources { header.len() } else { header.len() - 1 };
    rows.iter_mut().for_each(|row| row.truncate(columns));
    table(&header[..columns], &rows, width)
}

/// Returns the row of a cluster that was not chosen: by how much it is worse, and which terms differ.
fn candidate(other: &Candidate, own: Option<&Score>, strategy: Strategy) -> [String; 4] {
    let cluster = other.cluster.clone();
    if let Some(refused) = &other.refused {
        let filter = format!("{:?}", refused.filter).to_lowercase();
        return [cluster, "refused".into(), String::new(), format!("{filter}: {}", refused.message)];
    }
    let Some(score) = &other.score else { return [cluster, String::new(), String::new(), String::new()] };
    let value =
        |score: &Score, name: &str| score.terms.iter().find(|term| term.name == name).map_or(0, |t| t.value);
    let Some(own) = own else { return [cluster, micro(score.total), String::new(), String::new()] };
    let sign = match strategy {
        Strategy::Optimal => 1,
        Strategy::Borda => -1,
    };
    let only_own = own.terms.iter().filter(|term| score.terms.iter().all(|other| other.name != term.name));
    let all = score.terms.iter().chain(only_own);
    let differences = all.map(|term| (&*term.name, value(score, &term.name) - value(own, &term.name)));
    let reasons: Vec<_> = differences
        .filter(|(_, difference)| *difference != 0)
        .map(|(name, difference)| format!("{name} {}", signed(difference)))
        .collect();
    [cluster, micro(score.total), micro(sign * (score.total - own.total)), reasons.join(", ")]
}

/// Returns the changes of a plan with their reasons, and the costs before and after.
pub(crate) fn changes(report: &Report, width: Option<u16>) -> String {
    let mut text = format!("{}\n", headline(report));
    let changed: Vec<_> = changed(report).map(|line| cells(line).to_vec()).collect();
    if !changed.is_empty() {
        let _ =
            write!(text, "\n{}", table(&["CHANGE", "COMPONENT", "FROM", "TO", "REASON"], &changed, width));
    }
    let totals = totals(report).map(|row| row.to_vec());
    let _ = write!(text, "\n{}", table(&["ESTIMATE", "BEFORE", "AFTER", "CHANGE"], &totals, width));
    if let Some(quality) = &report.quality {
        let _ = writeln!(text, "\n{}", bound(quality));
    }
    for (nth, line) in tradeoffs(report).iter().enumerate() {
        let _ = writeln!(text, "{}{line}", if nth == 0 { "\n" } else { "" });
    }
    if !report.losses.is_empty() {
        let _ = write!(text, "\n{}", losses(&report.losses, width));
    }
    for (nth, note) in report.notes.iter().enumerate() {
        let _ = writeln!(text, "{}note: {note}", if nth == 0 { "\n" } else { "" });
    }
    text
}

/// Returns a line for each of the first different weights of a plan.
fn tradeoffs(report: &Report) -> Vec<String> {
    let first = report.tradeoffs.iter().take(TRADEOFFS_MAX);
    let mut lines: Vec<String> = first.map(|one| tradeoff(one, report.currency.as_deref())).collect();
    if report.tradeoffs.len() > TRADEOFFS_MAX {
        lines.push(format!("`-o json` lists all {} different weights", report.tradeoffs.len()));
    }
    lines
}

/// Says what mixed weights pay to save carbon and energy.
fn tradeoff(tradeoff: &Tradeoff, currency: Option<&str>) -> String {
    let prices: Vec<String> = [(tradeoff.per_tonne, "a tonne of CO2e"), (tradeoff.per_kwh, "a kWh")]
        .into_iter()
        .filter_map(|(price, of)| Some(format!("{} to save {of}", money::amount(price?, currency))))
        .collect();
    let text =
        format!("the weights of {} pay up to {}", name_first(&tradeoff.applications), prices.join(" and "));
    if tradeoff.advice.is_empty() { text } else { format!("{text}; {}", tradeoff.advice) }
}

/// Returns how far the plan can be from the best one.
fn bound(quality: &Quality) -> String {
    let (value, bound) = (micro(quality.value), micro(quality.bound));
    format!(
        "objective {value}; no plan can be below {bound}, so this one is at most {} % above the best",
        short(quality.gap_pct())
    )
}

fn changed(report: &Report) -> impl Iterator<Item = &Line> {
    report.components.iter().filter(|line| line.change != LineChange::Stay)
}

/// Returns the same as [`changes`], as Markdown for a pull request.
pub(crate) fn markdown(report: &Report) -> String {
    let mut text = format!("### Placement: {}\n", headline(report));
    let changed: Vec<_> = changed(report).map(|line| cells(line).to_vec()).collect();
    if !changed.is_empty() {
        let _ =
            write!(text, "\n{}", markdown_table(&["Change", "Component", "From", "To", "Reason"], &changed));
    }
    let totals = totals(report).map(|row| row.to_vec());
    let _ = write!(text, "\n{}", markdown_table(&["Estimate", "Before", "After", "Change"], &totals));
    if let Some(quality) = &report.quality {
        let _ = writeln!(text, "\n{}", bound(quality));
    }
    if !report.losses.is_empty() {
        let _ = write!(text, "\n{}", losses_markdown(&report.losses));
    }
    for (nth, note) in tradeoffs(report).iter().chain(&report.notes).enumerate() {
        let _ = writeln!(text, "{}- {note}", if nth == 0 { "\n" } else { "" });
    }
    text
}

/// Returns for each loss which components would have no cluster.
pub(crate) fn losses(losses: &[Loss], width: Option<u16>) -> String {
    let rows: Vec<_> = losses.iter().map(|loss| loss_cells(loss).to_vec()).collect();
    table(&["LOST", "COMPONENTS", "WITHOUT A CLUSTER"], &rows, width)
}

/// Returns the same as [`losses`], as Markdown for a pull request.
pub(crate) fn losses_markdown(losses: &[Loss]) -> String {
    let mut text = String::from("| Lost | Components | Without a cluster |\n| --- | --- | --- |\n");
    for loss in losses {
        let _ = writeln!(text, "| {} |", loss_cells(loss).join(" | "));
    }
    text
}

fn loss_cells(loss: &Loss) -> [String; 3] {
    let missing = if loss.missing.is_empty() { "-".into() } else { loss.missing.join(", ") };
    [loss.lost.clone(), loss.components.to_string(), missing]
}

/// Returns the number of components by change, such as `1 is placed, 2 move, 4 stay`.
fn headline(report: &Report) -> String {
    let words = [
        (LineChange::Place, "is placed", "are placed"),
        (LineChange::Move, "moves", "move"),
        (LineChange::Remove, "is removed", "are removed"),
        (LineChange::Unplaced, "finds no cluster", "find no cluster"),
        (LineChange::Stay, "stays", "stay"),
    ];
    let parts: Vec<_> = words
        .iter()
        .map(|(change, one, many)| (report.count(*change), one, many))
        .filter(|(count, ..)| *count > 0)
        .map(|(count, one, many)| format!("{count} {}", if count == 1 { one } else { many }))
        .collect();
    match parts.is_empty() {
        true => "no components".into(),
        false => parts.join(", "),
    }
}

fn cells(line: &Line) -> [String; 5] {
    let change = match line.change {
        LineChange::Place => "place",
        LineChange::Move => "move",
        LineChange::Remove => "remove",
        LineChange::Unplaced => "no cluster",
        LineChange::Stay => "stay",
    };
    let cluster = |cluster: &Option<String>| cluster.clone().unwrap_or_else(|| "-".into());
    let component = format!("{}/{}", line.application, line.component);
    [change.into(), component, cluster(&line.from), cluster(&line.to), line.reason.clone()]
}

fn totals(report: &Report) -> [[String; 4]; 4] {
    let (before, after) = (&report.before, &report.after);
    let row = |name: &str, before: f64, after: f64, show: &dyn Fn(f64) -> String| -> [String; 4] {
        [name.into(), show(before), show(after), change(before, after, show)]
    };
    [
        row("cost", before.cost, after.cost, &|cost| money::monthly(cost, report.currency.as_deref())),
        row("energy (kWh/h)", before.energy, after.energy, &short),
        row("carbon (gCO2e/h)", before.carbon, after.carbon, &short),
        row("round trips (ms)", before.latency, after.latency, &short),
    ]
}

/// Formats millionths with their sign.
fn signed(millionths: i64) -> String {
    let sign = if millionths > 0 { "+" } else { "" };
    format!("{sign}{}", micro(millionths))
}

#[cfg(test)]
mod tests {
    use super::*;
    use qonnect_core::placement::Totals;

    #[test]
    fn numbers_have_four_significant_digits() {
        for (value, text) in [
            (0.0, "0"),
            (16.3884, "16.39"),
            (0.0042, "0.0042"),
            (0.00024042, "0.0002404"),
            (12345.6, "12346"),
            (-0.5, "-0.5"),
        ] {
            assert_eq!(short(value), text);
        }
    }

    #[test]
    fn an_explanation_shows_money_long_sources_and_uncertain_gains() {
        let source = "energy: catalog 2026-12; grid: signals/grid.yaml (the operator)";
        let cost = serde_json::json!({"name": "cost", "raw": 0.00175, "unit": MONEY, "value": 87_500, "source": source});
        let doubt = serde_json::json!({"name": UNCERTAIN, "raw": 0.0, "unit": "", "value": 50_000});
        let web = serde_json::json!({
            "cluster": "a",
            "score": {"total": 87_500, "terms": [cost]},
            "others": [{"cluster": "b", "score": {"total": 137_500, "terms": [cost, doubt]}}],
            "binding": [{"filter": "tier", "cluster": "c", "gain": 1, "costPerHour": 0.001}],
        });
        let mut placement = Placement::new("shop", Default::default());
        placement.spec.components.insert("web".into(), serde_json::from_value(web).unwrap());
        let text = explain(&Explanation { placement, currency: Some("USD".into()), tradeoff: None }, None);
        for part in [
            "1.28 USD/month  energy: catalog 2026-12\n",
            "  grid: signals/grid.yaml (the operator)\n",
            "uncertain gain +0.05\n",
            "\nuncertain gain: the part",
            "0.73 USD/month\n",
            "estimated cost on b: 1.28 USD/month",
        ] {
            assert!(text.contains(part), "{part} is missing in\n{text}");
        }
    }

    #[test]
    fn a_pull_request_shows_changes_and_totals() {
        let line = Line {
            application: "shop".into(),
            component: "web".into(),
            change: LineChange::Move,
            from: Some("a".into()),
            to: Some("b".into()),
            reason: "a would add 1 | 2".into(),
            data: Vec::new(),
        };
        let report = Report {
            components: vec![line],
            before: Totals { placed: 1, cost: 0.02, energy: 0.5, carbon: 0.0, latency: 4.0 },
            after: Totals { placed: 1, cost: 0.002, energy: 0.75, carbon: 0.0, latency: 42.0 },
            currency: Some("EUR".into()),
            tradeoffs: vec![Tradeoff {
                applications: vec!["shop".into()],
                per_tonne: Some(40_000.0),
                per_kwh: Some(20.0),
                advice: String::new(),
            }],
            quality: None,
            losses: vec![Loss { lost: "b".into(), components: 1, missing: vec!["shop/web".into()] }],
            notes: vec!["the PUE is unknown for a: the fleet's default of 1.5 counts".into()],
        };
        assert_eq!(
            markdown(&report),
            "\
### Placement: 1 moves

| Change | Component | From | To | Reason |
| --- | --- | --- | --- | --- |
| move | shop/web | a | b | a would add 1 \\| 2 |

| Estimate | Before | After | Change |
| --- | --- | --- | --- |
| cost | 14.60 EUR/month | 1.46 EUR/month | -13.14 EUR/month (-90.0 %) |
| energy (kWh/h) | 0.5 | 0.75 | +0.25 (+50.0 %) |
| carbon (gCO2e/h) | 0 | 0 | 0 |
| round trips (ms) | 4 | 42 | +38 (+950.0 %) |

| Lost | Components | Without a cluster |
| --- | --- | --- |
| b | 1 | shop/web |

- the weights of shop pay up to 40,000 EUR to save a tonne of CO2e and 20.00 EUR to save a kWh
- the PUE is unknown for a: the fleet's default of 1.5 counts
"
        );
    }
}
