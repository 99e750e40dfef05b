//! Sets the time of the Knowledge Base back or forward to the clock of this lead, while it leads.

use std::time::Duration;

use jiff::Timestamp;
use qonnect_core::knowledge::{AHEAD_MAX, Change};

use crate::consensus::Consensus;

/// The time between two comparisons. A failover waits at most this much longer after a clock was corrected.
const PAUSE: Duration = Duration::from_secs(5);

pub(super) async fn run(consensus: Consensus) {
    let mut is_logged = false;
    loop {
        tokio::time::sleep(PAUSE).await;
        let leadership = *consensus.leadership().borrow();
        let Some(leadership) = leadership else { continue };
        let (knowledge, to) = (consensus.knowledge(), Timestamp::now());
        let change = if knowledge.is_ahead_of(to) || knowledge.has_returned(to) {
            Change::SetClock { to }
        } else if to.duration_since(consensus.now()) > AHEAD_MAX {
            Change::SkipTime { to }
        } else {
            continue;
        };
        let result = consensus.propose_as(leadership, consensus.command(change)).await;
        if let Some(error) = result.as_ref().err().filter(|_| !is_logged) {
            tracing::warn!(%error, "the time of the leads differs from this clock and cannot be corrected, will retry");
        }
        is_logged = result.is_err();
    }
}
