//! Steps that change the fleet: a higher price, a cluster that stops and starts again, a drain.

use std::time::{Duration, Instant};

use anyhow::{Context as _, ensure};
use qonnect_schema::api::{ClusterView, Event, List, RateKind};
use qonnect_schema::documents::snapshot::ClusterStatus;

use crate::demo::environment::{Environment, TIMEOUT};
use crate::demo::terminal;
use crate::demo::timeline::Measured;
use crate::demo::waits::{clusters_of, moved_from, rate, runner_up, settled};

const SIGNALS: &str = "signals/market.yaml";

/// The component that these steps watch.
const COMPONENT: &str = "reviews";

/// Raises the price of the component's cluster, and then restores it. The component moves away and back.
pub(super) async fn raise_price(demo: &mut Environment) -> anyhow::Result<Vec<Measured>> {
    let choice = runner_up(demo, COMPONENT, "cost").await?;
    let from = choice.cluster;
    let old = rate(demo, &from, RateKind::Price).await?;
    // Half as much again as the next best cluster costs, in whole cents.
    let price = (old.value * choice.ratio.max(1.0) * 150.0).ceil() / 100.0;
    let document = format!(
        "apiVersion: qonnect.io/v1alpha1\nkind: Signals\nmetadata: {{name: market}}\nspec:\n  source: the demo\n  \
         time: 2026-01-01T00:00:00Z\n  prices: [{{cluster: {from}, price: {price}}}]\n"
    );
    demo.clone.write(SIGNALS, document.as_bytes())?;
    let push = demo.clone.push(&format!("Raise the price of nodes on {from} to {price} per hour")).await?;
    terminal::line(&format!(
        "the price of a node on {from} rose from {:.3} to {price:.3} {}",
        old.value, old.unit
    ));
    let to = moved_from(demo, COMPONENT, &from).await?;
    let moved = Measured::new("price → moved, make before break", push.started.elapsed());
    terminal::line(&format!("{COMPONENT} moved from {from} to {to}"));
    demo.clone.remove_file(SIGNALS)?;
    demo.clone.push("Restore the price").await?;
    let back = moved_from(demo, COMPONENT, &to).await?;
    terminal::line(&format!("{COMPONENT} moved back to {back} after the price fell again"));
    Ok(vec![moved])
}

/// Stops the component's cluster and its agent. The component starts on another cluster.
pub(super) async fn stop_cluster(demo: &mut Environment) -> anyhow::Result<Vec<Measured>> {
    let from = cluster(demo).await?;
    let stopped = Instant::now();
    demo.clusters.kill(&from).await?;
    demo.agents.kill(&from).await?;
    terminal::line(&format!("stopped {from} and its agent"));
    let is_lost = |view: &ClusterView| view.name == from && view.status == ClusterStatus::Lost;
    demo.until("the leads to notice it", |list: &List<ClusterView>| list.items.iter().any(is_lost)).await?;
    let detected = stopped.elapsed();
    let is_failover = |event: &Event| event.reason == "ComponentFailedOver" && event.message.contains(&from);
    demo.until("a new placement", |list: &List<Event>| list.items.iter().any(is_failover)).await?;
    let placed = stopped.elapsed();
    let to = moved_from(demo, COMPONENT, &from).await?;
    let ready = stopped.elapsed();
    terminal::line(&format!("{COMPONENT} now runs on {to}"));
    terminal::line(
        "for comparison, with the settings of the QONNECT paper: detected after 30 to 40 s, placed up to 10 s later, \
         applied up to 10 s after that",
    );
    demo.stopped_cluster = Some(from);
    Ok(vec![
        Measured::new("died → detected (lease 8 s)", detected),
        Measured::new("→ placed elsewhere", placed.saturating_sub(detected)),
        Measured::new("→ Ready there", ready.saturating_sub(placed)),
    ])
}

/// Starts the stopped cluster again. It still contains the old objects, and its agent deletes them.
pub(super) async fn restart_cluster(demo: &mut Environment) -> anyhow::Result<Vec<Measured>> {
    let cluster = demo.stopped_cluster.take().context("no cluster is stopped")?;
    let started = Instant::now();
    demo.clusters.resume(&cluster).await?;
    demo.agents.start(&cluster)?;
    emptied(demo, &cluster, started).await?;
    let cleaned = Measured::new("back → cleaned up", started.elapsed());
    settled(demo).await?;
    terminal::line(&format!("{cluster} runs again without the old objects, and can take components"));
    Ok(vec![cleaned])
}

/// Drains the component's cluster, and then allows components there again.
pub(super) async fn drain(demo: &mut Environment) -> anyhow::Result<Vec<Measured>> {
    let cluster = cluster(demo).await?;
    let file = format!("clusters/{cluster}.yaml");
    let before = demo.clone.read(&file)?;
    demo.clone.write(&file, before.replacen("spec:\n", "spec:\n  drain: true\n", 1).as_bytes())?;
    let push = demo.clone.push(&format!("Drain {cluster}")).await?;
    emptied(demo, &cluster, push.started).await?;
    let drained = Measured::new("drain → empty", push.started.elapsed());
    terminal::line(&format!("all components left {cluster} without an interruption"));
    demo.clone.write(&file, before.as_bytes())?;
    demo.clone.push(&format!("Uncordon {cluster}")).await?;
    settled(demo).await?;
    Ok(vec![drained])
}

/// Returns the cluster of the component.
async fn cluster(demo: &mut Environment) -> anyhow::Result<String> {
    let clusters = clusters_of(&settled(demo).await?);
    clusters.get(COMPONENT).cloned().flatten().with_context(|| format!("{COMPONENT} has no cluster"))
}

/// Waits until a cluster contains no objects of QONNECT.
async fn emptied(demo: &Environment, cluster: &str, started: Instant) -> anyhow::Result<()> {
    while demo.clusters.count_managed_objects_on(cluster).await? > 0 {
        ensure!(started.elapsed() < TIMEOUT, "{cluster} still contains objects of QONNECT");
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    Ok(())
}
