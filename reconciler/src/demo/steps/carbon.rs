//! The step that follows a day of a generated carbon curve.

use std::time::Duration;

use anyhow::{Context as _, ensure};
use jiff::{SignedDuration, Timestamp};
use qonnect_schema::api::{ClusterView, PlacementView, RateKind, Verdict};
use qonnect_schema::yaml;
use serde_json::json;

use crate::demo::environment::{DAY, Environment, TIMEOUT};
use crate::demo::terminal;
use crate::demo::timeline::Measured;
use crate::demo::waits::{clusters_of, moved_from, rate, runner_up, settled, verdict};

const SIGNALS: &str = "signals/wind.yaml";

/// The component that this step watches. It has no callers, so its moves are quick.
const COMPONENT: &str = "productpage";

/// What the component would emit on the next best cluster, divided by what it emits where it runs: one value for each second of the
/// demo's day. The dip saves a quarter for two hours, which is half of what a payback of one hour asks for.
const CURVE: [f64; DAY.0 as usize / 1000] = [1.5, 1.6, 1.4, 0.75, 1.6, 1.8, 1.5, 1.2, 0.6, 0.5, 0.5, 0.55];

/// The index of the short dip in `CURVE`.
const DIP: usize = 3;

/// The index in `CURVE` from which the next best cluster stays better.
const WIND: usize = 8;

/// The characters of the bar for a value of 1.
const BAR: f64 = 15.0;

/// Gives the grid of the next best cluster a curve. The component ignores the short dip, and moves for the lasting one.
///
/// Returns nothing if the example cannot show this.
pub(super) async fn follow_day(demo: &mut Environment) -> anyhow::Result<Vec<Measured>> {
    if !demo.looks_ahead {
        terminal::line("left out: the example has no `moves.payback`");
        return Ok(Vec::new());
    }
    let choice = runner_up(demo, COMPONENT, "carbon").await?;
    let (from, next) = (choice.cluster, choice.next);
    let clusters = demo.client.list::<ClusterView>().await?.items;
    let region_of =
        |name: &str| clusters.iter().find(|view| view.name == name).and_then(|view| view.region.clone());
    let region = region_of(&next).filter(|region| region_of(&from).as_ref() != Some(region));
    let Some(region) = region else {
        terminal::line(&format!("left out: {next} has no region of its own"));
        return Ok(Vec::new());
    };
    let even = rate(demo, &next, RateKind::GridIntensity).await?.value / choice.ratio;
    terminal::line(&format!(
        "{COMPONENT} runs on {from}; {next} emits less while its grid is below {even:.0} g/kWh"
    ));
    terminal::line(&format!(
        "the curve of {region} is generated, not measured; a second stands for two hours"
    ));

    // Commits have whole seconds, and the signal should not be younger than its commit.
    let start = Timestamp::from_second(Timestamp::now().as_second())?;
    demo.clone.write(SIGNALS, signals(&region, start, even)?.as_bytes())?;
    let push = demo.clone.push(&format!("Add a generated carbon curve of {region}")).await?;
    let record = verdict(demo, &push, "a verdict", |_| true).await?;
    let judged = Measured::new("curve → verdict", push.started.elapsed());
    ensure!(record.verdict == Verdict::Accepted, "verdict {:?}: {}", record.verdict, record.message);
    let begin = |index: usize| start + SignedDuration::from_secs(index as i64);
    for (index, share) in CURVE.into_iter().enumerate() {
        // Looks late in each value, when the leads have had time to react to it.
        let look = begin(index) + SignedDuration::from_millis(800);
        tokio::time::sleep(Duration::try_from(look.duration_since(Timestamp::now())).unwrap_or_default())
            .await;
        let placements = clusters_of(&demo.client.list::<PlacementView>().await?);
        let cluster = placements.get(COMPONENT).cloned().flatten().context("the component has no cluster")?;
        ensure!(cluster == from || Timestamp::now() >= begin(WIND), "{COMPONENT} moved before the wind rose");
        let remark = match index {
            DIP => "  a short dip does not pay for a move",
            WIND => "  the forecast says that the wind lasts",
            _ => "",
        };
        let bar = "█".repeat((share * BAR) as usize);
        terminal::line(&format!(
            "{:02}:00 {:>4.0} g/kWh {bar:<28} on {cluster}{remark}",
            2 * index,
            share * even
        ));
    }
    let to = moved_from(demo, COMPONENT, &from).await?;
    ensure!(to == next, "{COMPONENT} moved to {to}, not to {next}");

    demo.clone.remove_file(SIGNALS)?;
    let push = demo.clone.push("Remove the generated carbon curve").await?;
    let back = moved_from(demo, COMPONENT, &to).await?;
    settled(demo).await?;
    terminal::line(&format!(
        "without the curve the yearly mean counts again, and {COMPONENT} moved back to {back}"
    ));
    Ok(vec![judged, Measured::new("curve removed → moved back", push.started.elapsed())])
}

/// Returns the document with the curve. `even` is the intensity at which both clusters emit the same.
fn signals(region: &str, start: Timestamp, even: f64) -> anyhow::Result<String> {
    // The wind outlasts the day, so that the move also happens on a slow machine.
    let night = std::iter::repeat_n(CURVE[CURVE.len() - 1], TIMEOUT.as_secs() as usize);
    let values: Vec<f64> =
        CURVE.into_iter().chain(night).map(|share| (share * even * 10.0).round() / 10.0).collect();
    let series =
        json!({"rate": "gridIntensity", "for": region, "start": start, "step": "1s", "values": values});
    Ok(yaml::to_string(&json!({
        "apiVersion": "qonnect.io/v1alpha1",
        "kind": "Signals",
        "metadata": {"name": "wind"},
        "spec": {"source": "generated by the demo, not measured", "time": start, "series": [series]},
    }))?)
}
