//! Replicates the Knowledge Base between the leads of a group, with Raft.
//!
//! In the data folder of a lead:
//!
//! ```text
//! knowledge/lock             locked by the process that uses the folder
//! knowledge/log.redb         the log, the vote and the committed index; every change is synced before it counts
//! knowledge/snapshot.json    the newest snapshot: a line with its checksum and place in the log, then the state
//! ```

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use jiff::Timestamp;
use qonnect_core::knowledge::{Change, Command, CommandResult, Knowledge};
use qonnect_schema::api::LeadView;
use tokio::sync::{mpsc, watch};

pub mod backup;
mod error;
mod folder;
mod group;
mod leadership;
mod raft;

pub use error::Error;
pub use group::{Group, Peer, PeerTls, Timers};
pub use leadership::{Note, RaftLeadership};
#[cfg(feature = "fuzzing")]
pub use raft::read_frame;

use folder::Folder;
use raft::{Member, MembershipChange, Raft};

/// Another name of [`RaftLeadership`].
pub type Leadership = RaftLeadership;

/// The time after which a proposal is answered with [`Error::Unknown`].
const PROPOSAL_TIMEOUT: Duration = Duration::from_secs(10);

/// How many notes of followers may wait here. A note that finds no room is refused, and its sender repeats it.
const NOTES_MAX: usize = 64;

#[derive(Debug, Clone)]
pub struct Config {
    /// The data folder of the lead.
    pub data: PathBuf,
    /// The number of this lead in its group. It never changes.
    pub node: u64,
}

/// This lead as a member of its group. Clones share one member.
#[derive(Clone)]
pub struct Consensus {
    raft: Arc<Raft>,
    notes: Arc<tokio::sync::Mutex<mpsc::Receiver<Note>>>,
    /// The prefix of all command keys of this process. No other process, and no earlier run, has the same.
    prefix: Arc<str>,
    /// The number of commands made so far, which completes their keys.
    commands: Arc<AtomicU64>,
    differs: Arc<AtomicBool>,
}

impl Consensus {
    /// Opens the data folder as a single lead. The first start in an empty folder founds a group of one.
    pub async fn start(config: Config) -> Result<Self, Error> {
        Self::open(config, None).await
    }

    /// Opens the data folder as one lead of a group. With an empty folder it waits for the others: see `raft/join.rs`.
    pub async fn join(config: Config, group: Group) -> Result<Self, Error> {
        Self::open(config, Some(group)).await
    }

    async fn open(config: Config, group: Option<Group>) -> Result<Self, Error> {
        let folder = Folder::open(&config.data)?;
        let (sender, notes) = mpsc::channel(NOTES_MAX);
        let raft = Raft::start(folder, config.node, group, sender).await?;
        let prefix = format!("{}-{}", config.node, Timestamp::now().as_nanosecond());
        Ok(Self {
            raft: Arc::new(raft),
            notes: Arc::new(notes.into()),
            prefix: prefix.into(),
            commands: Arc::default(),
            differs: Arc::default(),
        })
    }

    /// Proposes a command to the leader. When this returns, the command is durable and applied here.
    ///
    /// After [`Error::Unknown`] propose the same command again. Its key keeps it from being applied twice.
    pub async fn propose(&self, command: Command) -> Result<CommandResult, Error> {
        within_time(self.raft.propose(command)).await
    }

    /// Waits until everything is applied here that any lead acknowledged before the call.
    pub async fn linearizable(&self) -> Result<(), Error> {
        within_time(self.raft.linearizable()).await
    }

    /// Proposes a command as the leader. Fails if the given leadership is over.
    pub async fn propose_as(
        &self,
        leadership: RaftLeadership,
        command: Command,
    ) -> Result<CommandResult, Error> {
        within_time(self.raft.write(command, Some(leadership))).await
    }

    /// Returns a command with a new key and the current time.
    pub fn command(&self, change: Change) -> Command {
        let number = self.commands.fetch_add(1, Ordering::Relaxed);
        Command::new(format!("{}-{number}", self.prefix), self.now(), change)
    }

    /// Returns the time for commands and decisions: that of the wall clock, without a jump forward that is not recorded yet.
    pub fn now(&self) -> Timestamp {
        self.raft.now()
    }

    /// Returns the state after the newest command that is applied here.
    pub fn knowledge(&self) -> Arc<Knowledge> {
        self.raft.knowledge.borrow().clone()
    }

    /// Receives each new state. Commands that are applied together give one new state.
    pub fn changes(&self) -> watch::Receiver<Arc<Knowledge>> {
        self.raft.knowledge.clone()
    }

    /// Receives the leadership of this lead; `None` while it does not lead.
    ///
    /// When a leadership appears here, [`Self::knowledge`] holds everything that was acknowledged before it.
    pub fn leadership(&self) -> watch::Receiver<Option<RaftLeadership>> {
        self.raft.leadership.clone()
    }

    /// Receives the node number of the leader, as far as this lead knows it.
    pub fn leader(&self) -> watch::Receiver<Option<u64>> {
        self.raft.leader.clone()
    }

    /// Returns the group as this lead sees it. Only the leader knows how far the others are.
    pub fn leads(&self) -> Vec<LeadView> {
        self.raft.views()
    }

    /// Adds a lead to the group. It first copies the log, and votes once it has caught up.
    pub async fn add(&self, peer: &Peer) -> Result<(), Error> {
        self.raft.change(MembershipChange::Add { node: peer.node, member: Member::from(peer) }).await
    }

    /// Removes a lead from the group, even if it is the leader.
    pub async fn remove(&self, node: u64) -> Result<(), Error> {
        self.raft.change(MembershipChange::Remove { node }).await
    }

    /// Makes another voter the leader; with `None`, the one that has most of the log.
    pub async fn transfer(&self, to: Option<u64>) -> Result<(), Error> {
        self.raft.change(MembershipChange::Transfer { to }).await
    }

    /// Sends a note to the leader, which must be another lead.
    pub async fn note(&self, note: Note) -> Result<(), Error> {
        self.raft.note(note).await
    }

    /// Receives the next note of a follower. Only one task may call this.
    pub async fn noted(&self) -> Option<Note> {
        self.notes.lock().await.recv().await
    }

    /// Returns an index of the log at which the state of this lead differs from that of the leader, if there is one. Leads of version 1
    /// cannot be compared.
    pub async fn differs_from_leader(&self) -> Option<u64> {
        let leads = self.leadership().borrow().is_some();
        let differs = if leads { None } else { self.raft.differs_from_leader().await };
        self.differs.fetch_or(differs.is_some(), Ordering::Relaxed);
        differs
    }

    /// Returns whether [`Self::differs_from_leader`] has found a difference.
    pub fn is_wrong(&self) -> bool {
        self.differs.load(Ordering::Relaxed)
    }

    /// Makes another lead the leader before a planned end, if this one leads and there is another voter.
    pub async fn hand_over(&self) {
        self.raft.hand_over().await;
    }

    /// Stops the consensus and releases the folder. All clones are unusable afterwards.
    pub async fn stop(&self) {
        self.raft.stop().await;
    }
}

async fn within_time<T>(answer: impl Future<Output = Result<T, Error>>) -> Result<T, Error> {
    tokio::time::timeout(PROPOSAL_TIMEOUT, answer).await.unwrap_or(Err(Error::Unknown))
}
