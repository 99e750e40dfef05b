//! The step in which the leader is killed.

use std::time::{Duration, Instant};

use anyhow::ensure;
use qonnect_schema::api::{LeadRole, LeadView, List, PlacementView, Verdict};

use super::application::set_objectives;
use crate::demo::environment::{Environment, TIMEOUT};
use crate::demo::terminal;
use crate::demo::timeline::Measured;
use crate::demo::waits::{applied, clusters_of, settled, verdict};

/// Kills the leader while components move, and checks that the next leader finishes these moves.
pub(super) async fn kill(demo: &mut Environment) -> anyhow::Result<Vec<Measured>> {
    settled(demo).await?;
    let old = leader(demo, |_| true).await?;
    // The step with the carbon curve follows, if the fleet looks ahead.
    let objective = if demo.looks_ahead { "carbon" } else { "energy" };
    set_objectives(demo, &format!("{{{objective}: 1}}"))?;
    let push = demo.clone.push(&format!("Change the objective of Bookinfo to little {objective}")).await?;
    let has_moves = |list: &List<PlacementView>| list.items.iter().any(|item| item.moving.is_some());
    let placements = demo.until("a component to move", has_moves).await?.items;
    let killed = Instant::now();
    demo.leads.kill(&old).await?;
    terminal::line(&format!("killed the leader {old} while components move for `{objective}: 1`"));
    let new = leader(demo, |name| name != old).await?;
    let elected = Measured::new("killed → another leads", killed.elapsed());
    terminal::line(&format!("{new} is the new leader"));
    let clusters = clusters_of(&settled(demo).await?);
    applied(demo).await?;
    let finished = Measured::new("killed → the change is finished", killed.elapsed());
    for item in placements.iter().filter(|item| item.moving.is_some()) {
        let cluster = clusters.get(&item.component);
        ensure!(
            cluster == Some(&item.cluster),
            "{} was moving to {:?}, but is on {cluster:?}",
            item.component,
            item.cluster
        );
    }
    let record = verdict(demo, &push, "its verdict", |_| true).await?;
    ensure!(record.verdict == Verdict::Accepted, "verdict {:?}: {}", record.verdict, record.message);
    let restarted = Instant::now();
    demo.leads.start(&old)?;
    wait_for_follower(demo, &old).await?;
    terminal::line(&format!("{old} runs again as a follower"));
    Ok(vec![elected, finished, Measured::new("started again → follows", restarted.elapsed())])
}

/// Waits until there is a leader whose name `condition` accepts, and returns the name.
async fn leader(demo: &mut Environment, condition: impl Fn(&str) -> bool) -> anyhow::Result<String> {
    let started = Instant::now();
    loop {
        demo.leads.check()?;
        // During an election no lead may answer for a moment.
        let group = demo.client.list::<LeadView>().await.map(|list| list.items).unwrap_or_default();
        let is_leader = |lead: &LeadView| lead.role == LeadRole::Leader && condition(&lead.name);
        if let Some(lead) = group.into_iter().find(is_leader) {
            return Ok(lead.name);
        }
        ensure!(started.elapsed() < TIMEOUT, "there was no leader for {} s", TIMEOUT.as_secs());
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
}

/// Waits until a lead serves its API, and checks that it reports itself as a follower.
async fn wait_for_follower(demo: &mut Environment, name: &str) -> anyhow::Result<()> {
    let client = demo.leads.client(name)?;
    let started = Instant::now();
    while !client.ready().await {
        demo.leads.check()?;
        ensure!(started.elapsed() < TIMEOUT, "{name} was not ready after {} s", TIMEOUT.as_secs());
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    let is_follower = |lead: &LeadView| lead.name == name && lead.role == LeadRole::Follower;
    let group = client.list::<LeadView>().await?.items;
    ensure!(group.iter().any(is_follower), "{name} is not a follower: {group:?}");
    Ok(())
}
