//! `qonnect get savings`: compares the samples of the fleet with what they would be if nothing had moved, as the console does.

use jiff::Timestamp;
use qonnect_schema::api::{PerHour, Sample, TotalView};
use qonnect_schema::money::{self, HOURS_PER_MONTH};
use serde::Serialize;

use super::Args;
use crate::api::client::Client;
use crate::cli::shared::output::{self, Format};

/// The most seconds that one sample counts for. Leads keep one for each hour, so nothing was recorded in a longer gap.
const HOLDS_MAX: i64 = 2 * 3600;

/// Leads store seven digits, so a smaller share is no difference.
const NOISE: f64 = 1e-5;

const FOOTER: &str = "\
All figures are estimates, not a bill. `qonnect get rates` lists the source of each rate.
A difference that rests on a guessed or stale rate is not counted, nor one of a component that could not have stayed.
";

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct Savings {
    #[serde(skip_serializing_if = "Option::is_none")]
    currency: Option<String>,
    /// The time of the first sample.
    since: Timestamp,
    /// The time of the last sample.
    sampled: Timestamp,
    /// The hours that the samples cover.
    hours: f64,
    /// A month at the rates of the last sample.
    per_month: Amounts,
    /// The sums over `hours`.
    total: Amounts,
}

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct Amounts {
    cost: Compared,
    energy_kwh: Compared,
    carbon_grams: Compared,
}

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct Compared {
    with_moves: f64,
    unmoved: f64,
    /// Negative if moves have added to the amount.
    saved: f64,
}

/// A sample with the hours for which it counts.
#[derive(Debug, Clone, Copy)]
struct Weighed {
    time: Timestamp,
    with_moves: PerHour,
    unmoved: PerHour,
    hours: f64,
}

pub(super) async fn show(client: &Client, args: &Args) -> anyhow::Result<()> {
    anyhow::ensure!(
        args.name.is_none() && !args.watch,
        "`qonnect get savings` covers the whole fleet, and takes no name and no --watch"
    );
    let samples = client.list::<Sample>().await?.items;
    let currency = client.list::<TotalView>().await?.items.into_iter().find_map(|total| total.currency);
    let savings = Savings::of(&samples, currency, Timestamp::now());
    output::print(&match (args.output, &savings) {
        (Format::Json | Format::Yaml, _) => output::document(args.output, &savings)?,
        (_, Some(savings)) => savings.text(output::terminal_width()),
        (_, None) => "The leads have recorded no sample yet, so it is too early to name a saving.\n".into(),
    })
}

impl Savings {
    /// Returns `None` without a sample to compare. A sample holds until the next one.
    fn of(samples: &[Sample], currency: Option<String>, now: Timestamp) -> Option<Self> {
        let ends = samples.iter().skip(1).map(|next| next.time).chain([now]);
        let weighed: Vec<Weighed> = samples
            .iter()
            .zip(ends)
            .filter_map(|(sample, end)| {
                let mut with_moves = PerHour::default();
                sample.tiers.values().for_each(|tier| with_moves.add(tier));
                let hours = (end.as_second() - sample.time.as_second()).clamp(0, HOLDS_MAX) as f64 / 3600.0;
                Some(Weighed { time: sample.time, with_moves, unmoved: sample.unmoved?, hours })
            })
            .collect();
        let (first, last) = (weighed.first()?, weighed.last()?);
        Some(Self {
            currency,
            since: first.time,
            sampled: last.time,
            hours: weighed.iter().map(|one| one.hours).sum(),
            per_month: Amounts::of(&[Weighed { hours: HOURS_PER_MONTH, ..*last }]),
            total: Amounts::of(&weighed),
        })
    }

    fn text(&self, width: Option<u16>) -> String {
        let table = |amounts: &Amounts| {
            let rows = [
                amounts.cost.row("cost", 1.0, self.currency.as_deref()),
                amounts.energy_kwh.row("energy", 1.0, Some("kWh")),
                amounts.carbon_grams.row("carbon", 0.001, Some("kgCO2e")),
            ];
            output::table(&["ESTIMATE", "IF NOTHING HAD MOVED", "WITH MOVES", "CHANGE"], &rows, width)
        };
        format!(
            "A month of {HOURS_PER_MONTH} h at the rates of {}:\n{}\nSince {}, in {} recorded hours:\n{}\n{FOOTER}",
            self.sampled.strftime("%F %H:%MZ"),
            table(&self.per_month),
            self.since.strftime("%F %H:%MZ"),
            output::short(self.hours),
            table(&self.total),
        )
    }
}

impl Amounts {
    fn of(weighed: &[Weighed]) -> Self {
        let compare = |amount: fn(&PerHour) -> f64| {
            let with_moves: f64 = weighed.iter().map(|one| amount(&one.with_moves) * one.hours).sum();
            let unmoved: f64 = weighed.iter().map(|one| amount(&one.unmoved) * one.hours).sum();
            let saved = unmoved - with_moves;
            Compared { with_moves, unmoved, saved: if saved.abs() > NOISE * unmoved { saved } else { 0.0 } }
        };
        Self {
            cost: compare(|sums| sums.cost),
            energy_kwh: compare(|sums| sums.energy),
            carbon_grams: compare(|sums| sums.carbon),
        }
    }
}

impl Compared {
    fn row(&self, name: &str, scale: f64, unit: Option<&str>) -> Vec<String> {
        let show = |value: f64| money::amount(value * scale, unit);
        let change = output::change(self.unmoved, self.unmoved - self.saved, &show);
        vec![name.into(), show(self.unmoved), show(self.with_moves), change]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn hour(hour: i64) -> Timestamp {
        Timestamp::from_second(hour * 3600).unwrap()
    }

    fn sample(at: i64, cost: f64) -> Sample {
        let sums = |cost| PerHour { placed: 1, cost, energy: 0.5, carbon: 100.0 };
        Sample { time: hour(at), tiers: [("fog".to_owned(), sums(cost))].into(), unmoved: Some(sums(1.0)) }
    }

    #[test]
    fn a_saving_is_shown_by_the_month_and_summed_without_the_gaps() {
        let samples = [sample(0, 1.0), sample(1, 0.5), sample(10, 0.75)];
        let savings = Savings::of(&samples, Some("EUR".into()), hour(11)).unwrap();
        let text = savings.text(None);
        for part in [
            "-182.50 EUR (-25.0 %)",
            "Since 1970-01-01 00:00Z, in 4 recorded hours",
            "-1.25 EUR (-31.",
            "73.00 kgCO2e",
        ] {
            assert!(text.contains(part), "{part} is missing in\n{text}");
        }
        assert_eq!(serde_json::to_value(&savings).unwrap()["perMonth"]["cost"]["saved"], 182.5);
    }

    #[test]
    fn samples_without_a_comparison_name_no_saving() {
        assert!(Savings::of(&[Sample { unmoved: None, ..sample(0, 1.0) }], None, hour(1)).is_none());
    }
}
