//! Runs Raft. This is the only module that uses openraft and redb.

use std::collections::BTreeMap;
use std::future::Future;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use jiff::Timestamp;
use openraft::async_runtime::watch::WatchReceiver;
use openraft::type_config::alias::WatchReceiverOf;
use openraft::vote::RaftLeaderId;
use openraft::{RaftMetrics, ServerState, SnapshotPolicy};
use qonnect_core::knowledge::{Command, CommandResult, Knowledge};
use qonnect_schema::api::LeadView;
use tokio::net::TcpListener;
use tokio::runtime::{self, Runtime};
use tokio::sync::{mpsc, watch};
use tokio::task::JoinHandle;

use super::error::Error;
use super::folder::Folder;
use super::group::{Group, Timers};
use super::leadership::{Note, RaftLeadership};

mod checkpoint;
mod clock;
mod disk;
mod log;
mod machine;
mod snapshot;
mod types;

mod connections;
mod known;
mod network;
mod serve;
mod transport;
mod wire;

mod handle;
mod join;
mod leader;
mod members;
mod number;
mod write;

#[cfg(test)]
mod crash;
#[cfg(test)]
mod lost_disk;
#[cfg(test)]
mod tests;

use connections::Connections;
use handle::{Handle, stopped};
use join::FirstStart;
use log::Log;
use machine::Machine;
use network::Network;
use serve::PeerServer;
use transport::Transport;
use types::Types;
pub(super) use types::{Member, MembershipChange};
use wire::JoinState;
use write::write;

/// How many entries to apply before the next snapshot. A restart applies at most these again, in some 100 milliseconds.
const ENTRIES_PER_SNAPSHOT: u64 = 2_000;

/// How many entries before a snapshot to keep, for leads that lag a little.
const ENTRIES_BELOW_SNAPSHOT: u64 = 500;

/// How long to wait for openraft to stop.
const STOP_TIMEOUT: Duration = Duration::from_secs(5);

/// Reads the bytes of a message between leads, as each kind of message.
#[cfg(feature = "fuzzing")]
pub fn read_frame(bytes: &[u8]) {
    serde_json::from_slice::<wire::Hello>(bytes).ok();
    serde_json::from_slice::<wire::Response>(bytes).ok();
    if let Ok(request) = serde_json::from_slice::<wire::Request>(bytes) {
        serde_json::to_vec(&request).expect("a request that was read can be sent");
    }
}

/// This lead in its group.
pub(super) struct Raft {
    raft: Handle,
    log: Log,
    connections: Arc<Connections>,
    pub(super) knowledge: watch::Receiver<Arc<Knowledge>>,
    pub(super) leadership: watch::Receiver<Option<RaftLeadership>>,
    pub(super) leader: watch::Receiver<Option<u64>>,
    /// The last term in which this lead was seen to lead, and since when.
    led: Mutex<Option<(u64, Instant)>>,
    comparison: tokio::sync::Mutex<checkpoint::Comparison>,
    /// Serves the other leads; `None` if this lead is alone.
    server: Option<AbortOnDrop<()>>,
    threads: Threads,
    folder: Arc<Folder>,
}

/// The threads of Raft. They are separate so that neither planning nor Git can delay an election.
struct Threads(Option<Runtime>);

impl Threads {
    fn new(folder: &Folder) -> Result<Self, Error> {
        let mut builder = runtime::Builder::new_multi_thread();
        // With two threads, decoding a large message does not delay heartbeats.
        let built = builder.worker_threads(2).thread_name("raft").enable_all().build();
        Ok(Self(Some(built.map_err(|source| Error::Io { path: folder.log(), source })?)))
    }

    fn handle(&self) -> &runtime::Handle {
        self.0.as_ref().expect("it is taken when dropped").handle()
    }

    /// Runs work on these threads. Dropping the returned future cancels the work.
    async fn run<T: Send + 'static>(
        &self,
        work: impl Future<Output = Result<T, Error>> + Send + 'static,
    ) -> Result<T, Error> {
        let mut task = AbortOnDrop(self.handle().spawn(work));
        (&mut task.0).await.map_err(|panic| Error::Stopped(panic.to_string())).flatten()
    }
}

impl Drop for Threads {
    /// Stops the threads without waiting for them, because tokio forbids to block inside of another runtime.
    fn drop(&mut self) {
        if let Some(runtime) = self.0.take() {
            runtime.shutdown_background();
        }
    }
}

/// A task that is aborted when this is dropped.
struct AbortOnDrop<T>(JoinHandle<T>);

impl<T> Drop for AbortOnDrop<T> {
    fn drop(&mut self) {
        self.0.abort();
    }
}

/// The parts of [`Raft`] that run on its threads.
struct Opened {
    raft: Handle,
    log: Log,
    connections: Arc<Connections>,
    knowledge: watch::Receiver<Arc<Knowledge>>,
    server: Option<AbortOnDrop<()>>,
}

impl Raft {
    /// Starts Raft. With an empty disk this may wait until the other leads are up.
    pub(super) async fn start(
        folder: Folder,
        node: u64,
        group: Option<Group>,
        notes: mpsc::Sender<Note>,
    ) -> Result<Self, Error> {
        let folder = Arc::new(folder);
        let threads = Threads::new(&folder)?;
        let opened = folder.clone();
        let opening = async move {
            match group {
                Some(group) => open_in_group(&opened, node, &group, notes).await,
                None => open_alone(&opened, node).await,
            }
        };
        let Opened { raft, log, connections, knowledge, server } = threads.run(opening).await?;
        let (leadership_sender, leadership) = watch::channel(None);
        let (leader_sender, leader) = watch::channel(None);
        threads.handle().spawn(follow(raft.metrics(), leadership_sender, leader_sender));
        threads.handle().spawn(complete_changes(raft.clone(), leadership.clone()));
        threads.handle().spawn(connections.known().clock.clone().follow(knowledge.clone(), leader.clone()));
        let (led, comparison) = Default::default();
        Ok(Self {
            raft,
            log,
            connections,
            knowledge,
            leadership,
            leader,
            led,
            comparison,
            server,
            threads,
            folder,
        })
    }

    pub(super) fn now(&self) -> Timestamp {
        self.connections.known().now()
    }

    /// Writes a command as the leader; see [`write`].
    pub(super) async fn write(
        &self,
        command: Command,
        leadership: Option<RaftLeadership>,
    ) -> Result<CommandResult, Error> {
        write(&self.raft, &self.connections, Arc::new(command), leadership).await.map(|(answer, _)| answer)
    }

    /// Describes the group as this lead sees it.
    pub(super) fn views(&self) -> Vec<LeadView> {
        members::views(&self.raft, |term| {
            let mut led = self.led.lock().expect("no thread panics while it holds this lock");
            match *led {
                Some((known, since)) if known == term => since.elapsed(),
                _ => {
                    *led = Some((term, Instant::now()));
                    Duration::ZERO
                }
            }
        })
    }

    /// Makes another voter the leader if this lead leads, which saves the group the wait for an election.
    pub(super) async fn hand_over(&self) {
        if self.raft.is_leader() && members::successor(&self.raft).is_some() {
            let raft = self.raft.clone();
            let transfer =
                async move { members::change(&raft, MembershipChange::Transfer { to: None }).await };
            match self.threads.handle().spawn(transfer).await {
                Ok(wire::Response::NotLeader { .. }) => {}
                other => tracing::warn!(?other, "the leadership was not handed over"),
            }
        }
    }

    pub(super) async fn stop(&self) {
        if tokio::time::timeout(STOP_TIMEOUT, self.raft.shutdown()).await.is_err() {
            tracing::warn!("the consensus did not end in time");
        }
        if let Some(server) = &self.server {
            server.0.abort();
        }
        self.log.close().await;
        self.folder.release();
    }
}

/// Opens the log of a single lead, and founds a group of one if the log is empty.
async fn open_alone(folder: &Folder, configured: u64) -> Result<Opened, Error> {
    let log = Log::open(&folder.log(), configured)?;
    let node = log.node();
    let connections = Arc::new(Connections::new(node, String::new(), &[], Transport::new(None)?));
    let (raft, knowledge) = start_openraft(folder, Timers::Lan, &connections, &log).await?;
    let alone = |members: Vec<u64>| members == [node];
    if !raft.is_initialized().await.map_err(stopped)? {
        initialize(&raft, BTreeMap::from([(node, Member::default())])).await?;
    } else if alone(raft.voter_ids().collect()) {
        // There is no other voter, so this lead does not have to wait for an election timeout.
        raft.trigger().elect(false).await.map_err(stopped)?;
    }
    Ok(Opened { raft, log, connections, knowledge, server: None })
}

/// Opens the log of a lead in a group. If the log is empty, first finds out with the other leads how to start.
async fn open_in_group(
    folder: &Folder,
    configured: u64,
    group: &Group,
    notes: mpsc::Sender<Note>,
) -> Result<Opened, Error> {
    group.check(configured)?;
    let log = Log::open(&folder.log(), configured)?;
    let transport = Transport::new(group.tls.as_ref())?;
    let connections = Connections::new(log.node(), group.name.clone(), &group.peers, transport);
    let connections = Arc::new(connections);
    let listening = qonnect_net::listen::bind(group.listen).and_then(TcpListener::from_std);
    let listener = listening.map_err(|source| Error::Listen { address: group.listen, source })?;
    // A lead that has got a new number has found out how to start, even if its log is still empty.
    let empty = log.is_empty() && !log.lost_vote();
    let state = if empty { JoinState::Empty } else { JoinState::Member };
    let peer_server = Arc::new(PeerServer::new(connections.clone(), state, notes));
    let server = AbortOnDrop(tokio::spawn(serve::serve(listener, peer_server.clone())));
    let first_start = if empty { Some(join::first_start(&connections).await) } else { None };
    if let Some(FirstStart::Return { number }) = first_start {
        let failed = |source| Error::Io { path: folder.log(), source };
        log.renumber(number).await.map_err(failed)?;
        connections.renumber(number);
    }
    let (raft, knowledge) = start_openraft(folder, group.timers, &connections, &log).await?;
    let state = match first_start {
        Some(FirstStart::AwaitFounder) => JoinState::Ready,
        _ => JoinState::Member,
    };
    peer_server.set_raft(raft.clone(), state);
    match first_start {
        Some(FirstStart::Found(members)) => {
            tracing::info!(members = members.len(), "founding the group");
            initialize(&raft, members).await?;
        }
        Some(FirstStart::Unknown) => {
            tracing::info!("this lead does not belong to the group; add it with `qonnect raft add`");
        }
        Some(FirstStart::AwaitFounder | FirstStart::Return { .. }) | None => {}
    }
    if log.lost_vote() {
        let number = log.node();
        tracing::warn!(
            number,
            "the disk was lost: this lead copies the log of the others before it votes again"
        );
        tokio::spawn(join::return_as_voter(connections.clone(), log.clone(), raft.clone(), configured));
    }
    Ok(Opened { raft, log, connections, knowledge, server: Some(server) })
}

async fn start_openraft(
    folder: &Folder,
    timers: Timers,
    connections: &Arc<Connections>,
    log: &Log,
) -> Result<(Handle, watch::Receiver<Arc<Knowledge>>), Error> {
    let (machine, knowledge) = Machine::open(folder.snapshot(), connections.known().checkpoints.clone())?;
    let config = Arc::new(config(timers).validate().expect("the constants keep openraft's rules"));
    let network = Network(connections.clone());
    connections.known().open(knowledge.clone());
    let raft =
        openraft::Raft::new(log.node(), config, network, log.clone(), machine).await.map_err(stopped)?;
    Ok((raft, knowledge))
}

/// Writes the first entry of the log, which names the members of the group.
async fn initialize(raft: &Handle, members: BTreeMap<u64, Member>) -> Result<(), Error> {
    raft.initialize(members).await.map_err(|error| Error::Stopped(error.to_string()))
}

fn config(timers: Timers) -> openraft::Config {
    let (heartbeat, election_min, election_max) = timers.millis();
    openraft::Config {
        cluster_name: "qonnect".into(),
        heartbeat_interval: heartbeat,
        election_timeout_min: election_min,
        election_timeout_max: election_max,
        // openraft demands at least twice the longest election timeout.
        quorum_loss_probe_interval: Some(2 * election_max),
        max_payload_entries: wire::ENTRIES_MAX,
        enable_pre_vote: Some(true),
        // Without this, a restarted process could go on with the epoch that it had before.
        enable_leader_restore: Some(false),
        snapshot_policy: SnapshotPolicy::LogsSinceLast(ENTRIES_PER_SNAPSHOT),
        max_in_snapshot_log_to_keep: ENTRIES_BELOW_SNAPSHOT,
        ..Default::default()
    }
}

/// Completes the change of the group that an earlier leader has left half-done, whenever this lead becomes the leader.
async fn complete_changes(raft: Handle, mut leadership: watch::Receiver<Option<RaftLeadership>>) {
    while leadership.changed().await.is_ok() {
        if leadership.borrow_and_update().is_some()
            && let Err(why) = members::complete_change(&raft).await
        {
            tracing::warn!(?why, "the change of the group is still half-done; the next change completes it");
        }
    }
}

/// Publishes the leader and the leadership of this lead whenever they change.
///
/// A leadership is published once its own first entry is applied. Then all entries acknowledged before it are applied.
async fn follow(
    mut metrics: WatchReceiverOf<Types, RaftMetrics<Types>>,
    leadership_sender: watch::Sender<Option<RaftLeadership>>,
    leader_sender: watch::Sender<Option<u64>>,
) {
    loop {
        let (leadership, leader) = {
            let metrics = metrics.borrow_watched();
            let id = *metrics.vote.leader_id();
            let caught_up =
                metrics.last_applied.is_some_and(|applied| applied.leader_id == id.to_committed());
            let leads = metrics.state == ServerState::Leader && metrics.running_state.is_ok() && caught_up;
            (leads.then_some(RaftLeadership { term: id.term, node: id.node_id }), metrics.current_leader)
        };
        leader_sender.send_if_modified(|known| std::mem::replace(known, leader) != leader);
        leadership_sender.send_if_modified(|known| std::mem::replace(known, leadership) != leadership);
        if metrics.changed().await.is_err() {
            leadership_sender.send_replace(None);
            leader_sender.send_replace(None);
            return;
        }
    }
}
