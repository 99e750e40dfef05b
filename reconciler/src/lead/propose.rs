//! Proposes changes to the Knowledge Base, one after the other, because their order matters.

use std::time::Duration;

use qonnect_core::knowledge::{Change, CommandResult};
use qonnect_core::lead::Event;
use tokio::sync::mpsc;
use tracing::{Instrument as _, Span};

use super::events::Events;
use crate::consensus::{Consensus, Error, RaftLeadership};

/// The pause before a command is proposed again. A lost quorum does not return faster than this.
const RETRY: Duration = Duration::from_millis(200);

/// A change that one leadership wants to record.
#[derive(Debug)]
pub(super) struct Proposal {
    pub(super) leadership: RaftLeadership,
    pub(super) change: Change,
    /// The trace that this proposal belongs to.
    pub(super) span: Span,
}

/// Proposes what arrives until every sender is dropped.
pub(super) async fn run(
    consensus: Consensus,
    mut proposals: mpsc::UnboundedReceiver<Proposal>,
    events: Events,
) {
    while let Some(Proposal { leadership, change, span }) = proposals.recv().await {
        let intent = match &change {
            Change::Intent(intent) => Some(intent.id.clone()),
            _ => None,
        };
        let answer = propose(&consensus, leadership, change).instrument(span).await;
        if let Some(intent) = intent {
            let accepted = answer.is_some_and(|answer| !matches!(answer, CommandResult::Superseded));
            events.send(Event::Recorded { intent, accepted });
        }
    }
}

/// Proposes a change until its answer is known; returns `None` if the leadership ended before.
pub(super) async fn propose(
    consensus: &Consensus,
    leadership: RaftLeadership,
    change: Change,
) -> Option<CommandResult> {
    let command = consensus.command(change);
    loop {
        match consensus.propose_as(leadership, command.clone()).await {
            Ok(answer) => return Some(answer),
            Err(Error::Unknown) => {
                tracing::warn!(%command, "the Knowledge Base does not answer; proposing again");
                tokio::time::sleep(RETRY).await;
            }
            // A leader refuses writes while it has not heard from a majority, and goes on leading afterwards.
            Err(Error::NotLeader { .. }) if *consensus.leadership().borrow() == Some(leadership) => {
                tracing::debug!(%command, "no majority has confirmed this leader lately; proposing again");
                tokio::time::sleep(RETRY).await;
            }
            Err(error) => {
                tracing::warn!(%command, %error, "a proposal was given up");
                return None;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;
    use std::path::Path;

    use qonnect_schema::api::EventSeverity;
    use tokio::time::timeout;

    use super::*;
    use crate::consensus::{Config, Group, Peer, Timers};

    const PATIENCE: Duration = Duration::from_secs(60);

    fn event() -> Change {
        let (reason, regarding, message) = ("Test".into(), "test".into(), "test".into());
        Change::Event { severity: EventSeverity::Normal, reason, regarding, message }
    }

    /// Starts a group of two. Returns its leader and its follower.
    async fn group(folder: &Path) -> (Consensus, Consensus) {
        let ports = [1, 2].map(|node| (node, TcpListener::bind("127.0.0.1:0").unwrap()));
        let peers = ports.map(|(node, port)| {
            let peer = port.local_addr().unwrap().to_string();
            Peer { name: format!("lead-{node}"), node, api: format!("http://{peer}"), peer }
        });
        let joins = peers.iter().map(|peer| {
            let (name, listen) = (peer.name.clone(), peer.peer.parse().unwrap());
            let group = Group { name, listen, peers: peers.to_vec(), tls: None, timers: Timers::Wan };
            Consensus::join(Config { data: folder.join(&peer.name), node: peer.node }, group)
        });
        let mut leads = futures::future::try_join_all(joins).await.unwrap();
        leads[1].propose(leads[1].command(event())).await.unwrap();
        let leader = loop {
            match leads.iter().position(|lead| lead.leadership().borrow().is_some()) {
                Some(at) => break leads.remove(at),
                None => tokio::time::sleep(RETRY).await,
            }
        };
        (leader, leads.remove(0))
    }

    /// Returns the leader of a group whose follower has stopped, once it refuses writes.
    async fn leader_without_majority(folder: &Path) -> (Consensus, RaftLeadership) {
        let (leader, follower) = group(folder).await;
        follower.stop().await;
        let leadership = leader.leadership().borrow().unwrap();
        loop {
            let answer = timeout(RETRY, leader.propose_as(leadership, leader.command(event()))).await;
            if matches!(answer, Ok(Err(Error::NotLeader { .. }))) {
                return (leader, leadership);
            }
        }
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn the_clock_of_a_follower_does_not_move_the_time_of_the_group() {
        let folder = tempfile::tempdir().unwrap();
        let (leader, follower) = timeout(PATIENCE, group(folder.path())).await.unwrap();
        let mut command = follower.command(event());
        command.now += jiff::SignedDuration::from_hours(2);
        let ahead = command.now;
        follower.propose(command).await.unwrap();
        assert!(leader.knowledge().now < ahead);
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_proposal_is_given_up_only_when_the_leadership_ends() {
        let folder = tempfile::tempdir().unwrap();
        let (leader, leadership) = timeout(PATIENCE, leader_without_majority(folder.path())).await.unwrap();
        let mut proposal = std::pin::pin!(propose(&leader, leadership, event()));
        assert!(timeout(3 * RETRY, &mut proposal).await.is_err(), "the leader gave up");
        leader.stop().await;
        assert_eq!(timeout(PATIENCE, proposal).await.unwrap(), None);
    }
}
