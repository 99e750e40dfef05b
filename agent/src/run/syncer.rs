//! Brings the cluster to the release, one pass after the other, and knows when the next pass is due.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures::{StreamExt as _, stream};
use qonnect_agent_core::state::{SUSPEND, Targets, WantedKeys};
use qonnect_net::retry::Backoff;
use qonnect_schema::api::EventSeverity;
use tokio::sync::{Notify, watch};
use tokio::time::Instant;
use tracing::{info, warn};

use super::election::Permit;
use super::inputs::Questions;
use super::reporter::{PROGRESS_AFTER, REPORT_AFTER, Reporter};
use super::store::Store;
use super::task::Task;
use super::watches::Watches;
use crate::cluster::{Cluster, ObjectFailure, WatchEvent};
use crate::keys;
use crate::names::Answer;
use crate::repository::{Fetched, Repository};
use crate::shared::Shared;
use crate::silent::Silence;
use crate::sync::{PARALLEL, pass};
use crate::uplink::{Uplink, replace_if_changed};

pub(super) struct Syncer {
    cluster: Arc<Cluster>,
    shared: Shared,
    repository: Repository,
    uplink: Arc<Uplink>,
    permit: Permit,
    /// `None`: only the disk has a copy of the release.
    store: Option<Arc<Store>>,
    pub(super) watches: Watches,
    /// The commit of the release that is applied.
    commit: String,
    /// Why the last pass failed.
    error: Option<String>,
    /// True while a lead grants this cluster a lease; `None` for some seconds after the start, until that is known.
    pub(super) lease: watch::Receiver<Option<bool>>,
    /// The release has components that may run only while a lease lasts (`onLost: afterLease`).
    needs_lease: bool,
    pub(super) task: Task<Result<(), ObjectFailure>>,
    at: Option<Instant>,
    backoff: Backoff,
    /// The host names that the release leads to.
    names: watch::Sender<BTreeSet<String>>,
    /// The nodes of other clusters that the release leads to.
    nodes: watch::Sender<Targets>,
    /// The applications whose proxies need a certificate.
    proxies: watch::Sender<WantedKeys>,
    /// Notified by a pass as soon as the cluster holds the release, before the inventory is written.
    pub(super) in_place: Arc<Notify>,
}

impl Syncer {
    pub(super) fn new(
        cluster: Arc<Cluster>,
        shared: Shared,
        repository: Repository,
        uplink: Arc<Uplink>,
        permit: Permit,
        store: Option<Arc<Store>>,
    ) -> Self {
        Self {
            watches: Watches::new(cluster.clone()),
            cluster,
            shared,
            repository,
            permit,
            store,
            commit: String::new(),
            error: None,
            lease: uplink.lease().held(),
            uplink,
            needs_lease: false,
            task: Task::default(),
            at: None,
            backoff: Backoff::default(),
            names: watch::Sender::default(),
            nodes: watch::Sender::default(),
            proxies: watch::Sender::default(),
            in_place: Arc::default(),
        }
    }

    /// Receives what the agent has to find out for the release.
    pub(super) fn questions(&self) -> Questions {
        Questions {
            names: self.names.subscribe(),
            nodes: self.nodes.subscribe(),
            proxies: self.proxies.subscribe(),
        }
    }

    pub(super) fn commit(&self) -> &str {
        &self.commit
    }

    /// Says what keeps the release from being applied or watched as a whole.
    pub(super) fn problems(&self) -> Vec<String> {
        let state = self.shared.state();
        let suspended = state.is_suspended().then(|| {
            format!("suspended: nothing is applied or deleted; remove {SUSPEND} from the agent's namespace to resume")
        });
        let blocked = self.error.iter().chain(state.kept()).cloned();
        blocked.chain(suspended).chain(self.watches.problems()).collect()
    }

    /// Replaces the release. A running pass ends, and the next one begins at once.
    pub(super) fn adopt(&mut self, fetched: Fetched) {
        self.commit = fetched.commit;
        self.error = None;
        self.backoff.succeeded();
        if self.shared.state().release().is_none() {
            // What the watches have shown so far was compared with no manifest.
            self.watches.restart();
        }
        self.needs_lease = {
            let mut state = self.shared.state();
            state.adopt(fetched.release);
            replace_if_changed(&self.names, &state.hosts());
            replace_if_changed(&self.nodes, &state.nodes_elsewhere());
            replace_if_changed(&self.proxies, &state.applications_with_keys());
            state.is_leased()
        };
        self.uplink.needs_lease(self.needs_lease);
        self.restart();
    }

    fn restart(&mut self) {
        self.task.stop();
        self.at = Some(Instant::now());
    }

    /// Finds the accounts that have written the objects of the inventory, before the first lists need them.
    pub(super) async fn find_accounts(&self) {
        let writers = self.shared.state().writers();
        let find = |(user, namespace): (Arc<str>, String)| async move {
            self.cluster.find_account(user, &namespace).await
        };
        stream::iter(writers).for_each_concurrent(PARALLEL, find).await;
    }

    /// Watches the kinds that the release and the inventory have now.
    pub(super) fn follow(&mut self) {
        let kinds = self.shared.state().kinds();
        self.watches.follow(kinds);
    }

    /// Returns when the next pass is due, or when to stop waiting for the first lists. No pass begins before these.
    pub(super) fn due(&self) -> Option<Instant> {
        let pass =
            self.at.filter(|_| !self.task.is_running() && self.knows_lease() && self.watches.are_listed());
        pass.into_iter().chain(self.watches.due()).min()
    }

    pub(super) fn run(&mut self, now: Instant) {
        self.watches.run(now);
        let is_due = self.at.is_some_and(|at| now >= at);
        if !is_due || self.task.is_running() || !self.watches.are_listed() || !self.knows_lease() {
            return;
        }
        self.at = None;
        let (repository, in_place) = (self.repository.clone(), self.in_place.clone());
        let report = async move {
            // The copy has to be on the disk first: a report says nothing that a restarted agent would not know.
            repository.copied().await;
            in_place.notify_one();
        };
        let (shared, cluster, store) = (self.shared.clone(), self.cluster.clone(), self.store.clone());
        let mark = shared.state().mark();
        self.task.start(self.permit.clone().guard(async move {
            if let Some(store) = store {
                store.advance(mark).await?;
            }
            pass(shared, cluster, report).await
        }));
    }

    /// For some seconds after the start the lease is unknown. Until then nothing is changed that may depend on it.
    fn knows_lease(&self) -> bool {
        !self.needs_lease || self.lease.borrow().is_some()
    }

    /// Plans the next pass for the moment at which the state has something to apply or to delete.
    pub(super) fn plan(&mut self) {
        if self.task.is_running() {
            return;
        }
        let mut state = self.shared.state();
        let now = self.shared.now();
        let due_now = state.has_to_apply(now) || !state.to_delete(now).is_empty();
        let next = state.next_due(now).map(|due| due - now);
        drop(state);
        let wait = if due_now || self.shared.has_unsaved_records() { Some(0) } else { next };
        if let Some(wait) = wait {
            let at = Instant::now() + Duration::from_millis(wait);
            self.at = Some(self.at.map_or(at, |planned| planned.min(at)));
        }
    }

    /// Takes the result of a pass.
    pub(super) fn finish(&mut self, result: Result<(), ObjectFailure>, reporter: &mut Reporter) {
        match result {
            Ok(()) => {
                self.backoff.succeeded();
                self.error = None;
                self.plan();
            }
            Err(failure) => {
                warn!(reason = failure.reason, why = failure.message, "pass not finished, will retry");
                self.at = Some(Instant::now() + self.backoff.failed());
                self.error = Some(failure.message);
            }
        }
        self.follow();
        reporter.report_within(REPORT_AFTER);
    }

    /// Takes an event of the watches on the agent's objects.
    pub(super) fn observe(&mut self, event: WatchEvent, reporter: &mut Reporter) {
        let changed = self.watches.observe(event, &mut self.shared.state());
        if changed {
            self.plan();
            reporter.report_within(if self.task.is_running() { PROGRESS_AFTER } else { REPORT_AFTER });
        }
    }

    /// Takes the addresses of a host name.
    pub(super) fn resolved(&mut self, (name, answer): Answer, reporter: &mut Reporter) {
        if let Err(why) = &answer {
            warn!(name, why, "the name of another cluster cannot be resolved, will retry");
        }
        let mut state = self.shared.state();
        if state.resolved(&name, answer) {
            replace_if_changed(&self.nodes, &state.nodes_elsewhere());
            drop(state);
            self.plan();
            reporter.report_within(REPORT_AFTER);
        }
    }

    /// Takes a certificate for the proxies of an application.
    pub(super) fn issued(&mut self, (application, answer): keys::Answer, reporter: &mut Reporter) {
        if let Err(why) = &answer {
            warn!(
                application,
                why, "the proxies for calls to other clusters have no certificate, will retry"
            );
        }
        if self.shared.state().issued(&application, answer) {
            self.plan();
            reporter.report_within(REPORT_AFTER);
        }
    }

    /// Takes the nodes of other clusters, and their ports, that do not answer.
    pub(super) fn are_silent(&mut self, Silence { nodes, ports }: Silence, reporter: &mut Reporter) {
        if self.shared.state().are_unanswered(ports) {
            reporter.report_within(REPORT_AFTER);
        }
        if self.shared.state().are_silent(nodes) {
            self.plan();
        }
    }

    /// Scales components that need a lease to zero when it has ended, and up again when a lead grants a new one.
    pub(super) fn lease_changed(&mut self, reporter: &mut Reporter) {
        let Some(held) = *self.lease.borrow_and_update() else { return };
        let changed = self.shared.state().lease(held);
        match held {
            true if changed => {
                info!("a lead has granted a lease: components that must not run twice are started")
            }
            false if self.needs_lease => {
                let message =
                    "no lead has extended the lease: components that must not run twice are scaled to zero";
                warn!(message);
                reporter.cluster_event(EventSeverity::Warning, "LeaseEnded", message.into());
            }
            _ => {}
        }
        if changed {
            self.restart();
            reporter.report_within(Duration::ZERO);
        }
    }
}
