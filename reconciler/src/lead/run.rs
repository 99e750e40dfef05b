//! Starts a lead and connects its parts: consensus, API, Git threads, forge, and the core between them.

use std::hash::{BuildHasher, RandomState};
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, mpsc};
use std::thread;
use std::time::Duration;

use anyhow::Context as _;
use jiff::Timestamp;
use qonnect_core::knowledge::{Change, CommandResult};
use qonnect_core::lead::{Effect, Event, Lead as Core, ReviewResult};
use qonnect_git::signature::Key;
use qonnect_git::{RenewedToken, private_folder};
use qonnect_net::retry::jittered;
use tokio::runtime::Handle;
use tokio::sync::{Notify, mpsc as queue, oneshot, watch};
use tokio::task::JoinSet;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use tracing::Span;

use super::certificate::{provide_certificate, renew_certificate};
use super::config::Config;
use super::effects::{Effects, Gone};
use super::events::{ActiveLeadership, Events, Input};
use super::trace::Trace;
use super::{
    agreement, backups, clock, deploy, feeds, forge, notes, propose, samples, spec, watch as watching,
};
use crate::api;
use crate::api::liveness::Liveness;
use crate::api::relay::Relay;
use crate::consensus::{self, Consensus, RaftLeadership};

/// The pause before the epoch of a leadership is opened again.
const EPOCH_RETRY: Duration = Duration::from_millis(500);

/// A lead that runs in this process. Dropping it ends it; [`Lead::stop`] also waits for the end.
pub struct Lead {
    pub api_url: String,
    consensus: Consensus,
    server: api::Server,
    tasks: JoinSet<()>,
    core: Option<thread::JoinHandle<()>>,
    core_ended: oneshot::Receiver<()>,
}

/// Starts a lead. Its API is served when this returns, and it leads as soon as it is elected.
pub async fn start(config: Config) -> anyhow::Result<Lead> {
    provide_certificate(&config)?;
    let storage = consensus::Config { data: config.data.clone(), node: config.node };
    let consensus = match config.group() {
        Some(group) => Consensus::join(storage, group).await?,
        None => Consensus::start(storage).await?,
    };
    let lead = start_with(&config, consensus.clone()).await;
    if lead.is_err() {
        consensus.stop().await;
    }
    lead
}

async fn start_with(config: &Config, consensus: Consensus) -> anyhow::Result<Lead> {
    let (events, inputs) = Events::channel();
    let mut tasks = JoinSet::new();
    let (deploy, spec) = open_clones(config, &mut tasks, events.clone()).await?;

    let (revision, shown) = watch::channel(None);
    let (fetch, review) = (Arc::new(Notify::new()), Arc::new(Notify::new()));
    let liveness = Arc::new(Liveness::default());
    let publish_failures = Arc::new(AtomicU32::new(0));
    let parts = api::Parts {
        consensus: consensus.clone(),
        revision: shown.clone(),
        fetch: fetch.clone(),
        review: review.clone(),
        liveness: liveness.clone(),
        relay: relay(deploy.clone()),
        publish_failures: publish_failures.clone(),
    };
    let server = api::serve(&config.api(), parts).await?;

    let (proposals, proposed) = queue::unbounded_channel();
    let poll = config.repository.poll.as_duration();
    // Wakes the forge when people have done something there.
    let look_at_forge = Arc::new(Notify::new());
    if config.own_certificate().is_some() {
        tasks.spawn(renew_certificate(config.clone()));
    }
    tasks.spawn(propose::run(consensus.clone(), proposed, events.clone()));
    tasks.spawn(follow(consensus.clone(), events.clone(), poll, review.clone(), look_at_forge.clone()));
    tasks.spawn(notes::run(consensus.clone(), liveness.clone(), fetch.clone(), review));
    tasks.spawn(samples::run(consensus.clone(), shown.clone()));
    tasks.spawn(clock::run(consensus.clone()));
    tasks.spawn(feeds::run(config.feeds.clone(), consensus.clone(), shown.clone()));
    tasks.spawn(agreement::run(consensus.clone(), config.name.clone()));
    if let Some(backups) = config.backups.clone() {
        tasks.spawn(backups::run(backups, consensus.clone(), config.name.clone()));
    }
    tasks.spawn(watching::run(spec.clone(), consensus.clone(), fetch.clone(), poll));
    let for_liveness = consensus.clone();
    tasks.spawn(async move { liveness.run(for_liveness, shown).await });
    if let Some(watcher) = watching::local(&config.repository.url, fetch.clone()) {
        // The task keeps the watcher until the lead ends.
        tasks.spawn(async move {
            let _watcher = watcher;
            std::future::pending::<()>().await;
        });
    }
    let forge = config.forge.clone().map(|forge| {
        let (orders, ordered) = watch::channel(None);
        let (sender, messages) = queue::unbounded_channel();
        tasks.spawn(crate::forge::run(forge, ordered, look_at_forge, poll, sender));
        tasks.spawn(forge::run(messages, consensus.clone(), events.clone()));
        orders
    });
    let has_forge = forge.is_some();
    let effects = Effects {
        runtime: Handle::current(),
        consensus: consensus.clone(),
        events,
        deploy,
        spec,
        fetch,
        proposals,
        forge,
        revision,
        leadership: None,
        alarm: None,
        trace: Trace::default(),
    };
    let feeds = config.feeds.clone();
    let (ended, core_ended) = oneshot::channel();
    let body = move || {
        // Dropped however the core ends, also by a panic.
        let _ended: oneshot::Sender<()> = ended;
        let core = if has_forge { Core::with_forge() } else { Core::default() };
        decide(core.with_feeds(&feeds), &inputs, effects, &publish_failures);
    };
    let core = thread::Builder::new().name("lead".into()).spawn(body).context("cannot start a thread")?;
    let api_url = server.url();
    tracing::info!(name = config.name, node = config.node, api = api_url, "the lead has started");
    Ok(Lead { api_url, consensus, server, tasks, core: Some(core), core_ended })
}

/// Starts the threads of the deploy branch and of the spec branch.
async fn open_clones(
    config: &Config,
    tasks: &mut JoinSet<()>,
    events: Events,
) -> anyhow::Result<(mpsc::Sender<deploy::Task>, mpsc::Sender<spec::Work>)> {
    let lent = config.lender().cloned().map(|forge| {
        let (sender, lent) = RenewedToken::new();
        tasks.spawn(crate::forge::lend(forge, sender));
        lent
    });
    let (remote, branch) = (config.remote(lent), config.repository.branch.clone());
    let signers = config.repository.signers.clone();
    let author = config.repository.author.clone().unwrap_or_default();
    let key = config.repository.signing_key.as_deref().map(Key::open).transpose()?;
    let leads = config.repository.lead_signers.clone();
    if let Some(leads) = &leads {
        // A wrong file must not go unnoticed until a recovery needs it.
        leads.read()?;
    }
    let folder = config.data.join("git");
    // Opening a clone writes files and creates blocking HTTP clients, which async threads do not allow.
    let opened = tokio::task::spawn_blocking(move || {
        private_folder(&folder).with_context(|| format!("cannot use {}", folder.display()))?;
        let deploy =
            deploy::start(&folder.join("deploy"), remote.clone(), author, key, leads, events.clone())?;
        let spec = spec::start(&folder.join("spec"), remote, branch, signers, events)?;
        anyhow::Ok((deploy, spec))
    });
    opened.await.context("a thread ended early")?
}

/// Lets the API read folders on the thread of the deploy branch.
fn relay(deploy: mpsc::Sender<deploy::Task>) -> Relay {
    Relay::new(move |request| {
        let end = request.end.clone();
        drop(deploy.send(deploy::Task { work: deploy::Work::Folder(request), end, span: Span::none() }));
    })
}

impl Lead {
    /// Waits until a part of the lead has ended by itself, because its disk failed or because of a bug.
    pub async fn ended(&mut self) {
        tokio::select! {
            _ = &mut self.core_ended => {}
            _ = self.tasks.join_next() => {}
        }
    }

    /// Stops the lead cleanly. A decision that is recorded but not published is finished by the next leader.
    pub async fn stop(mut self) {
        self.consensus.hand_over().await;
        self.server.stop();
        self.tasks.shutdown().await;
        self.consensus.stop().await;
        if let Some(core) = self.core.take() {
            drop(tokio::task::spawn_blocking(move || core.join()).await);
        }
    }
}

/// Runs the core: gives it all inputs that have arrived, then lets it decide once.
///
/// Planning may take long, so it has this thread for itself.
fn decide(
    mut core: Core,
    inputs: &mpsc::Receiver<Input>,
    mut effects: Effects,
    publish_failures: &AtomicU32,
) {
    let mut batch = vec![Input::Event(Event::Knowledge(effects.consensus.knowledge()))];
    loop {
        for input in batch.drain(..) {
            let event = match input {
                Input::Event(event) => event,
                Input::Leading(leadership, epoch) => {
                    effects.leadership = Some(leadership);
                    Event::Leading(epoch)
                }
                Input::Stop => return,
            };
            if matches!(event, Event::Deposed) {
                effects.leadership = None;
                effects.trace.deposed();
            }
            if step(&mut effects, || core.observe(event)).is_err() {
                return;
            }
        }
        let now = effects.consensus.now();
        if step(&mut effects, || core.decide(now)).is_err() {
            return;
        }
        publish_failures.store(core.publish_failures(), Ordering::Relaxed);
        let Ok(next) = inputs.recv() else { return };
        batch.push(next);
        batch.extend(inputs.try_iter());
    }
}

/// Runs one call of the core and carries out the effects that it returns.
fn step(effects: &mut Effects, call: impl FnOnce() -> Vec<Effect>) -> Result<(), Gone> {
    let begun = Instant::now();
    let returned = call();
    effects.trace.planned(begun.elapsed());
    returned.into_iter().try_for_each(|effect| effects.carry_out(effect))
}

/// Sends the core each new state of the Knowledge Base, each change of leadership, and when to read the branches.
///
/// `review` reports that people have done something about a proposal. It also wakes the forge.
async fn follow(
    consensus: Consensus,
    events: Events,
    poll: Duration,
    review: Arc<Notify>,
    look_at_forge: Arc<Notify>,
) {
    let (mut knowledge, mut leadership) = (consensus.changes(), consensus.leadership());
    let _stop = StopOnDrop(events.clone());
    let mut led = None;
    // Cancels the Git and forge work of a leadership as soon as the leadership is over, even if the core is busy or
    // the remote hangs.
    let mut end = CancellationToken::new().drop_guard();
    let mut next_poll = Instant::now() + jittered(poll);
    loop {
        let now = *leadership.borrow_and_update();
        if led != now {
            led = now;
            let token = CancellationToken::new();
            drop(std::mem::replace(&mut end, token.clone().drop_guard()));
            match now {
                Some(raft) => lead(&consensus, ActiveLeadership { raft, end: token }, &events).await,
                None => {
                    tracing::info!("this lead does not lead any more");
                    events.send(Event::Deposed);
                }
            }
        }
        tokio::select! {
            changed = leadership.changed() => if changed.is_err() { break },
            changed = knowledge.changed() => {
                if changed.is_err() { break }
                events.send(Event::Knowledge(knowledge.borrow_and_update().clone()));
            }
            () = tokio::time::sleep_until(next_poll) => {
                next_poll = Instant::now() + jittered(poll);
                events.send(Event::Poll);
            }
            () = review.notified() => {
                events.send(Event::Review(ReviewResult::Moved));
                look_at_forge.notify_one();
            }
        }
    }
}

/// Opens the epoch of a leadership, then tells the core that it leads.
///
/// The core first gets the state of the Knowledge Base that holds the epoch. Without an epoch nothing can be published, so this
/// tries again as long as the leadership lasts.
async fn lead(consensus: &Consensus, leadership: ActiveLeadership, events: &Events) {
    let RaftLeadership { term, node } = leadership.raft;
    let lasts = || *consensus.leadership().borrow() == Some(leadership.raft);
    while lasts() {
        let open = Change::OpenEpoch { node, term, group: group_id() };
        match propose::propose(consensus, leadership.raft, open).await {
            Some(CommandResult::Epoch(epoch)) => {
                tracing::info!(%epoch, "this lead leads");
                events.send(Event::Knowledge(consensus.knowledge()));
                events.input(Input::Leading(leadership, epoch));
                return;
            }
            answer => tracing::warn!(?answer, "the epoch was not opened"),
        }
        tokio::time::sleep(EPOCH_RETRY).await;
    }
}

/// Returns 64 random bits, so that two groups of leads that meet on one branch have different ids.
fn group_id() -> String {
    format!("{:016x}", RandomState::new().hash_one(Timestamp::now().as_nanosecond()))
}

/// Stops the core when it is dropped.
///
/// The core holds senders of its own queue, so the queue never closes by itself.
struct StopOnDrop(Events);

impl Drop for StopOnDrop {
    fn drop(&mut self) {
        self.0.input(Input::Stop);
    }
}
