//! Records what the fleet costs, uses and emits, while this lead leads.

use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use qonnect_core::knowledge::{Change, Knowledge, Sampled};
use qonnect_core::{placement, rates};
use qonnect_schema::revision::Revision;
use tokio::sync::watch;
use tokio::time::Instant;

use crate::consensus::Consensus;

/// The time between two samples in which no component was placed elsewhere and no rate changed.
const INTERVAL: Duration = Duration::from_secs(300);

/// The least time between two samples.
const PAUSE: Duration = Duration::from_secs(10);

pub(super) async fn run(consensus: Consensus, revision: watch::Receiver<Option<Arc<Revision>>>) {
    let mut last: Option<(Instant, Arc<Knowledge>)> = None;
    let mut rates_end: Option<Timestamp> = None;
    let mut look = tokio::time::interval(PAUSE);
    look.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    loop {
        look.tick().await;
        if consensus.leadership().borrow().is_none() {
            last = None;
            continue;
        }
        let (knowledge, now) = (consensus.knowledge(), consensus.now());
        let is_due = last.as_ref().is_none_or(|(at, before)| {
            at.elapsed() >= INTERVAL
                || !Arc::ptr_eq(&before.placements, &knowledge.placements)
                || rates_end.is_some_and(|end| end <= now)
        });
        let Some(revision) = revision.borrow().clone().filter(|_| is_due && !knowledge.placements.is_empty())
        else {
            continue;
        };
        last = Some((Instant::now(), knowledge.clone()));
        let sampled = tokio::task::spawn_blocking(move || sample(&revision, &knowledge, now)).await;
        let Ok((sampled, end)) = sampled else { continue };
        rates_end = end;
        let change = Change::Sample(Box::new(sampled));
        if let Err(error) = consensus.propose(consensus.command(change)).await {
            tracing::debug!(%error, "a sample was not recorded");
        }
    }
}

/// Returns the sample of this moment, and when the next rate changes.
fn sample(revision: &Revision, knowledge: &Knowledge, now: Timestamp) -> (Sampled, Option<Timestamp>) {
    let (known, snapshot) = (knowledge.first_places(), knowledge.snapshot_at(now));
    let (sample, first) = placement::sample(revision, &snapshot, known);
    (Sampled { sample, first: (first != *known).then_some(first) }, rates::next_change(revision, &snapshot))
}
