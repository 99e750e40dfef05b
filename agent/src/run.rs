//! The agent's loop: fetches releases, applies them and reports, each when it is due.

mod connect;
mod election;
mod fetcher;
mod inputs;
mod name;
mod reporter;
mod store;
mod syncer;
mod task;
mod watches;

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, anyhow};
use qonnect_agent_core::state::{RECONCILE, SUSPEND};
use qonnect_schema::api::{EventSeverity, Registration, ReleaseFolder};
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep_until};
use tracing::{debug, info};

use crate::cluster::WatchEvent;
use crate::config::Config;
use crate::disk::Disk;
use crate::identity::Identity;
use crate::memory::{self, QUIET};
use crate::metrics::Metrics;
use crate::probes::Probes;
use crate::repository::Repository;
use crate::shared::Shared;
use crate::uplink::Uplink;
use connect::connect;
use election::{Candidate, Permit};
use fetcher::Fetcher;
use inputs::Inputs;
use reporter::{REPORT_AFTER, Reporter};
use store::Store;
use syncer::Syncer;

/// How long the loop sleeps when nothing is planned; inputs wake it at any time.
const SLEEP_MAX: Duration = Duration::from_secs(60);

/// Serves the cluster until `stop` completes.
pub async fn run(config: Config, stop: impl Future<Output = ()>) -> anyhow::Result<()> {
    let disk = Disk::open(&config.data).context("the data folder")?;
    let metrics = Metrics::default();
    let probes = Probes::start(config.probes, metrics.clone())?;
    let candidate = Candidate::new(config.clone(), disk.clone());
    let serve = async {
        connect::refuse_other_name(&config, &disk).await?;
        tokio::select! {
            biased;
            () = candidate.compete(&probes) => {
                Err(anyhow!("another agent has taken over this cluster; started again, this one stands by"))
            }
            ended = act(config.clone(), &disk, metrics, probes.clone(), candidate.permit()) => ended,
        }
    };
    let ended: anyhow::Result<()> = tokio::select! {
        ended = serve => ended,
        () = stop => {
            info!("stopped");
            Ok(())
        }
    };
    candidate.resign().await;
    ended
}

/// Waits until this agent is elected, and then acts for the cluster.
async fn act(
    mut config: Config,
    disk: &Disk,
    metrics: Metrics,
    probes: Probes,
    mut permit: Permit,
) -> anyhow::Result<()> {
    let mark = disk.mark().context("the mark of the last release")?;
    metrics.standby.set(1);
    let incarnation = permit.incarnation().await;
    metrics.standby.set(0);
    let registration = Registration {
        incarnation,
        agent_version: env!("CARGO_PKG_VERSION").into(),
        kubernetes_version: String::new(),
    };
    if let Some(mut identity) = Identity::configure(&mut config) {
        identity.provide(&probes).await;
        tokio::spawn(identity.renew());
    }
    let uplink = Uplink::new(&config, registration, mark.clone())?;
    // Before the uplink starts, so that no hint is missed.
    let hints = uplink.hints();
    // Heartbeats begin before the API server answers: the workloads of a cluster run on without it.
    tokio::spawn(uplink.clone().run());
    permit.granted().await;
    let (cluster, state, known) = connect(&config, &uplink, &probes, disk).await?;
    let shared = Shared::new(state, metrics);
    let repository = Repository::start(config.clone(), disk.clone())
        .context("the system starts no thread for the repository")?;
    let store = config.elect_as.is_some().then(|| Arc::new(Store::new(cluster.clone(), known.clone())));
    let (problems, not_stored) = mpsc::channel(1);
    let mut stored = None;
    if let Some(store) = &store {
        stored = store.copy().await;
        tokio::spawn(store.clone().mirror(repository.clone(), disk.clone(), permit.clone(), problems));
    }
    let accepted = mark.stricter(known);
    let mut agent = Agent {
        fetcher: Fetcher::new(&config, repository.clone(), uplink.clone(), shared.clone(), accepted),
        syncer: Syncer::new(cluster.clone(), shared.clone(), repository, uplink.clone(), permit, store),
        reporter: Reporter::new(
            uplink.clone(),
            shared.clone(),
            config.cluster,
            config.measure.price.is_some(),
        ),
        shared,
        probes,
        not_stored,
        reconcile_at: None,
        trim_at: Some(Instant::now() + QUIET),
    };
    agent.restore(disk, stored).await?;
    let questions = agent.syncer.questions();
    let lookups = agent.reporter.lookups.subscribe();
    agent.serve(Inputs::start(hints, config.measure, &cluster, &uplink, questions, lookups)).await;
    Ok(())
}

struct Agent {
    fetcher: Fetcher,
    syncer: Syncer,
    reporter: Reporter,
    shared: Shared,
    probes: Probes,
    /// Why the cluster has no copy of the release.
    not_stored: mpsc::Receiver<String>,
    /// The last value of the annotation [`RECONCILE`] on the agent's namespace.
    reconcile_at: Option<String>,
    /// When to return free memory to the system; every input puts it off.
    trim_at: Option<Instant>,
}

impl Agent {
    /// Continues with the release from the copy on the disk, or from the one that is `stored` in the cluster.
    async fn restore(&mut self, disk: &Disk, stored: Option<ReleaseFolder>) -> anyhow::Result<()> {
        if let Some(release) = self.fetcher.restore(disk, stored).await? {
            self.syncer.adopt(release);
        }
        self.syncer.find_accounts().await;
        self.syncer.follow();
        self.syncer.watches.wait_for_lists();
        Ok(())
    }

    /// Runs forever.
    async fn serve(&mut self, mut inputs: Inputs) {
        let in_place = self.syncer.in_place.clone();
        loop {
            self.run_what_is_due();
            let next = self.next_due();
            tokio::select! {
                Ok(()) = inputs.hints.changed() => {
                    let commit = inputs.hints.borrow_and_update().as_ref().map(|hint| hint.commit.clone());
                    debug!(commit, "a lead announces a release");
                    self.fetcher.fetch(commit);
                }
                result = self.fetcher.task.finished() => {
                    if let Some(release) = self.fetcher.finish(result, &mut self.reporter) {
                        self.syncer.adopt(release);
                    }
                }
                result = self.syncer.task.finished() => self.syncer.finish(result, &mut self.reporter),
                () = in_place.notified() => self.reporter.report_within(Duration::ZERO),
                Some(event) = self.syncer.watches.inbox.recv() => self.syncer.observe(event, &mut self.reporter),
                Ok(()) = self.syncer.lease.changed() => self.syncer.lease_changed(&mut self.reporter),
                Some(event) = inputs.facts.recv() => self.reporter.observe(event),
                Some((subject, reply)) = inputs.replies.recv() => self.reporter.looked_up(subject, &reply),
                Ok(()) = inputs.offered.changed() => {
                    let offered = inputs.offered.borrow_and_update().clone();
                    self.reporter.offered(offered);
                }
                Ok(()) = inputs.measured.changed() => {
                    self.reporter.measured(inputs.measured.borrow_and_update().clone());
                }
                Some(reading) = inputs.prices.recv() => self.reporter.priced(reading),
                Some(answer) = inputs.names.recv() => self.syncer.resolved(answer, &mut self.reporter),
                Some(answer) = inputs.keys.recv() => self.syncer.issued(answer, &mut self.reporter),
                Ok(()) = inputs.silent.changed() => {
                    let silence = inputs.silent.borrow_and_update().clone();
                    self.syncer.are_silent(silence, &mut self.reporter);
                }
                Some(problem) = self.not_stored.recv() => self.reporter.not_stored(problem),
                Some(event) = inputs.home.recv() => self.observe_home(&event),
                Ok(()) = inputs.reconcile.changed() => self.reconcile_now(),
                Ok(()) = inputs.delete_claims.changed() => {
                    let claims = inputs.delete_claims.borrow_and_update().clone();
                    if self.shared.state().delete_claims(claims) {
                        self.syncer.plan();
                    }
                }
                () = sleep_until(next) => continue,
            }
            self.trim_at = Some(Instant::now() + QUIET);
        }
    }

    /// Returns the earliest moment at which anything is due.
    fn next_due(&self) -> Instant {
        let moments = [self.fetcher.due(), self.syncer.due(), self.reporter.due(), self.trim_at];
        moments.into_iter().flatten().min().unwrap_or_else(|| Instant::now() + SLEEP_MAX)
    }

    fn run_what_is_due(&mut self) {
        let now = Instant::now();
        let is_due = |at: Option<Instant>| at.is_some_and(|at| now >= at);
        if is_due(self.fetcher.due()) {
            self.fetcher.run(now);
        }
        if is_due(self.reporter.due()) {
            let problems: Vec<String> =
                self.fetcher.error().cloned().into_iter().chain(self.syncer.problems()).collect();
            // Pods, claims and lookups may have ended a wait. They come in bursts, so they count once for each report.
            if self.reporter.update_usage() {
                self.syncer.plan();
            }
            self.reporter.run(self.fetcher.accepted(), self.syncer.commit(), &problems);
        }
        if is_due(self.syncer.due()) {
            self.syncer.run(now);
        }
        if self.syncer.watches.are_listed() {
            self.probes.ready();
        }
        if is_due(self.trim_at) {
            self.trim_at = None;
            memory::trim();
        }
    }

    /// Reads the requests of people from the annotations of the agent's namespace.
    fn observe_home(&mut self, event: &WatchEvent) {
        let WatchEvent::Changed(_, namespace) = event else { return };
        let annotation = |name: &str| namespace["metadata"]["annotations"][name].as_str();
        let suspended = annotation(SUSPEND) == Some("enabled");
        let changed = self.shared.state().suspend(suspended);
        if changed {
            info!(suspended, "an annotation on the agent's namespace has suspended or resumed the agent");
            let (reason, message) = match suspended {
                true => (
                    "Suspended",
                    format!("{SUSPEND} is enabled on the agent's namespace: nothing is applied or deleted"),
                ),
                false => ("Resumed", "the release is applied again".to_string()),
            };
            self.reporter.cluster_event(EventSeverity::Normal, reason, message);
        }
        // A value that was there before the agent started asks for nothing.
        let is_old = self.reconcile_at.is_none() && !self.reporter.has_reported();
        let reconcile_at = annotation(RECONCILE).map(String::from);
        if reconcile_at.is_some() && reconcile_at != self.reconcile_at && !is_old {
            self.reconcile_now();
        }
        self.reconcile_at = reconcile_at;
        self.syncer.plan();
        self.reporter.report_within(REPORT_AFTER);
    }

    /// Fetches the newest release, and ends the delays before failed objects are tried again.
    fn reconcile_now(&mut self) {
        info!("asked to reconcile now");
        self.shared.state().retry_now();
        self.fetcher.fetch(None);
        self.syncer.plan();
    }
}
