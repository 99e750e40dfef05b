//! Draws as SVG what each case has saved against the best fixed plan over time, in one panel for each quantity that differs.

use jiff::Timestamp;
use qonnect_core::backtest::{Backtest, Case, Outcome, Sums};

use super::text;

const WIDTH: f64 = 900.0;
const LEFT: f64 = 80.0;
const RIGHT: f64 = WIDTH - 50.0;
/// The height of the title and the legend.
const HEAD: f64 = 92.0;
/// The height of a panel with its title and its axis.
const PANEL: f64 = 270.0;
const PLOT: f64 = 200.0;
const TIME_TICKS: i64 = 6;

/// A panel: its title, and the saving of each case at each time.
struct Panel {
    title: String,
    lines: Vec<Vec<f64>>,
    low: f64,
    high: f64,
}

pub(super) fn draw(result: &Backtest) -> String {
    let currency = result.currency.as_deref().unwrap_or("the currency of the fleet");
    let currency: String = currency.chars().filter(|c| c.is_alphanumeric() || *c == ' ').collect();
    let mut panels = vec![
        Panel::new(result, "Carbon saved, in kg CO₂e".into(), |sums| sums.carbon / 1000.0),
        Panel::new(result, format!("Cost saved, in {currency}"), |sums| sums.cost),
        Panel::new(result, "Energy saved, in kWh".into(), |sums| sums.energy),
    ];
    let differs = |panel: &Panel| panel.high > panel.low;
    match panels.iter().any(differs) {
        true => panels.retain(differs),
        false => panels.truncate(1),
    }
    let height = HEAD + PANEL * panels.len() as f64;
    let mut svg = vec![
        format!(
            r#"<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{height}" viewBox="0 0 {WIDTH} {height}" font-family="sans-serif" font-size="12">"#
        ),
        format!(r#"<rect width="{WIDTH}" height="{height}" fill="white"/>"#),
        format!(
            r#"<text x="{LEFT}" y="28" font-size="17" font-weight="bold">Estimated savings against the best fixed plan, added up over time</text>"#
        ),
    ];
    for (nth, outcome) in result.cases.iter().enumerate() {
        let (x, y) = (LEFT + 270.0 * (nth % 3) as f64, 52.0 + 20.0 * (nth / 3) as f64);
        svg.push(format!(r#"<path d="M{x} {y}h26" {}/>"#, stroke(outcome.case)));
        svg.push(label(
            x + 32.0,
            y + 4.0,
            "start",
            &format!("{}, {} moves", text::name(outcome), outcome.moves),
        ));
    }
    for (nth, panel) in panels.iter().enumerate() {
        panel.draw(result, HEAD + PANEL * nth as f64 + 24.0, &mut svg);
    }
    svg.join("\n") + "\n</svg>\n"
}

impl Panel {
    fn new(result: &Backtest, title: String, of: fn(&Sums) -> f64) -> Self {
        let fixed: &[Sums] =
            result.case(Case::BestFixed).map(|fixed| fixed.history.as_slice()).unwrap_or_default();
        let saved = |(fixed, own): (&Sums, &Sums)| {
            let saved = of(fixed) - of(own);
            // Sums in another order differ by rounding.
            if saved.abs() > of(fixed) * 1e-9 { saved } else { 0.0 }
        };
        let line = |outcome: &Outcome| fixed.iter().zip(&outcome.history).map(saved).collect::<Vec<f64>>();
        let lines: Vec<Vec<f64>> = result.cases.iter().map(line).collect();
        let low = lines.iter().flatten().copied().fold(0.0, f64::min);
        let high = lines.iter().flatten().copied().fold(0.0, f64::max);
        Self { title, lines, low, high }
    }

    fn draw(&self, result: &Backtest, top: f64, svg: &mut Vec<String>) {
        let high = if self.high > self.low { self.high } else { 1.0 };
        let step = round_step((high - self.low) / 6.0);
        let (first, last) = ((self.low / step).floor(), (high / step).ceil());
        let y = |value: f64| top + PLOT * (last - value / step) / (last - first);
        let (from, length) = (result.from.as_second(), result.to.as_second() - result.from.as_second());
        let x = |time: Timestamp| LEFT + (RIGHT - LEFT) * (time.as_second() - from) as f64 / length as f64;
        let bottom = top + PLOT;

        svg.push(format!(r#"<text x="{LEFT}" y="{}" font-weight="bold">{}</text>"#, top - 10.0, self.title));
        let decimals = (-step.log10().floor()).max(0.0) as usize;
        for value in (first as i64..=last as i64).map(|tick| tick as f64 * step) {
            svg.push(format!(r#"<path d="M{LEFT} {:.1}H{RIGHT}" stroke="gainsboro"/>"#, y(value)));
            svg.push(label(LEFT - 8.0, y(value) + 4.0, "end", &format!("{value:.decimals$}")));
        }
        let form = if length < 14 * 86_400 { "%b %d %H:%M" } else { "%Y-%m-%d" };
        for tick in 0..=TIME_TICKS {
            let time = Timestamp::from_second(from + length * tick / TIME_TICKS).unwrap_or(result.to);
            svg.push(format!(r#"<path d="M{:.1} {bottom}v5" stroke="gray"/>"#, x(time)));
            svg.push(label(x(time), bottom + 18.0, "middle", &time.strftime(form).to_string()));
        }
        svg.push(label(RIGHT, bottom + 34.0, "end", "time in UTC"));
        svg.push(format!(r#"<path d="M{LEFT} {top}V{bottom}H{RIGHT}" fill="none" stroke="gray"/>"#));
        for (outcome, line) in result.cases.iter().zip(&self.lines) {
            let points = result
                .times
                .iter()
                .zip(line)
                .map(|(time, value)| format!("{:.1},{:.1}", x(*time), y(*value)));
            let points = points.collect::<Vec<_>>().join(" ");
            svg.push(format!(r#"<polyline points="{points}" {}/>"#, stroke(outcome.case)));
        }
    }
}

/// Returns the next larger number that is 1, 2 or 5 times a power of ten.
fn round_step(least: f64) -> f64 {
    let power = 10f64.powf(least.log10().floor());
    [1.0, 2.0, 5.0]
        .into_iter()
        .map(|factor| factor * power)
        .find(|step| *step >= least)
        .unwrap_or(10.0 * power)
}

fn label(x: f64, y: f64, anchor: &str, text: &str) -> String {
    format!(r#"<text x="{x:.1}" y="{y:.1}" text-anchor="{anchor}">{text}</text>"#)
}

/// Returns the attributes of a line. The dashes tell the lines apart without colours, too.
fn stroke(case: Case) -> String {
    let (colour, dashes) = match case {
        Case::NeverMoving => ("#d55e00", "2 3"),
        Case::BestFixed => ("#555555", "8 3 2 3"),
        Case::Present => ("#0072b2", "none"),
        Case::OtherPayback => ("#cc79a7", "12 3"),
        Case::Optimum => ("#009e73", "5 4"),
    };
    format!(r#"fill="none" stroke="{colour}" stroke-width="2" stroke-dasharray="{dashes}""#)
}
