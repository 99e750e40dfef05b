//! Gets the releases of the cluster: at the start from the copy on the disk or in the cluster, then from the lead that
//! announces them, or from Git.

use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use qonnect_net::retry::{Backoff, jittered};
use qonnect_schema::api::{EventSeverity, ReleaseFolder};
use qonnect_schema::documents::release::Mark;
use qonnect_schema::folder::verify;
use tokio::time::Instant;
use tracing::{info, warn};

use super::reporter::Reporter;
use super::task::Task;
use crate::config::Config;
use crate::disk::Disk;
use crate::repository::{Error, Fetched, Repository};
use crate::shared::Shared;
use crate::uplink::Uplink;

/// How many such failures are normal. With the pauses between them, they take some ten seconds.
const UNSERVED_MAX: u32 = 4;

pub(super) struct Fetcher {
    repository: Repository,
    uplink: Arc<Uplink>,
    shared: Shared,
    cluster: String,
    /// How often to fetch from Git while no lead answers.
    poll: Duration,
    /// True if the agent has a token or key for Git.
    has_token: bool,
    /// True if the agent accepts only signed commits.
    needs_signature: bool,
    /// The mark of the newest accepted release. Older releases are refused.
    accepted: Mark,
    /// Why the newest release was not fetched, or was refused.
    error: Option<String>,
    /// How often in a row the agent, which has no token for Git, did not get a release that a lead announces.
    unserved: u32,
    pub(super) task: Task<Result<Fetched, Error>>,
    /// The commit to fetch when the running fetch has ended; `Some(None)` stands for the tip of the branch.
    next: Option<Option<String>>,
    /// When [`Self::run`] is due.
    at: Instant,
    backoff: Backoff,
}

impl Fetcher {
    pub(super) fn new(
        config: &Config,
        repository: Repository,
        uplink: Arc<Uplink>,
        shared: Shared,
        accepted: Mark,
    ) -> Self {
        Self {
            repository,
            uplink,
            shared,
            cluster: config.cluster.clone(),
            poll: config.poll.as_duration(),
            has_token: config.repository.has_credentials(),
            needs_signature: config.repository.signers.is_some(),
            accepted,
            error: None,
            unserved: 0,
            task: Task::default(),
            next: None,
            at: Instant::now(),
            backoff: Backoff::default(),
        }
    }

    pub(super) fn accepted(&self) -> &Mark {
        &self.accepted
    }

    pub(super) fn error(&self) -> Option<&String> {
        self.error.as_ref()
    }

    /// Returns the release from the copy on the disk, or else from `stored`, so that the agent can start while Git and the leads are
    /// unreachable.
    pub(super) async fn restore(
        &mut self,
        disk: &Disk,
        stored: Option<ReleaseFolder>,
    ) -> anyhow::Result<Option<Fetched>> {
        if let Some(previous) = disk.copy_before().context("the copy of the release before the last")? {
            self.remember(&previous);
        }
        if let Some(copy) = disk.copy().context("the copy of the last release")? {
            match verify(&copy.tree(), &self.cluster, &self.accepted, &[]) {
                Ok(release) => {
                    self.repository.found(release.mark()).await;
                    return Ok(Some(self.accept(Fetched { commit: copy.commit, release })));
                }
                Err(refusal) => {
                    warn!(%refusal, "the copy on the disk is not used");
                    self.remember(&copy);
                }
            }
        }
        if let Some(stored) = stored {
            match self.repository.take(stored.clone(), self.accepted.clone()).await {
                Ok(fetched) => return Ok(Some(self.accept(fetched))),
                Err(error) => {
                    warn!(%error, "the copy in the cluster is not used");
                    self.remember(&stored);
                }
            }
        }
        // Leads do not announce the release that the agent's mark names. Without a usable copy they have to, so the agent
        // reports the lowest mark.
        self.uplink.saw(Mark::default());
        Ok(None)
    }

    /// Passes the manifests of an older release to the state, which needs them to remove old keys from Secrets.
    fn remember(&self, older: &ReleaseFolder) {
        if let Ok(older) = verify(&older.tree(), &self.cluster, &Mark::default(), &[]) {
            self.shared.state().remember(older);
        }
    }

    /// Returns when to call [`Self::run`] next; `None` during a fetch.
    pub(super) fn due(&self) -> Option<Instant> {
        (!self.task.is_running()).then_some(self.at)
    }

    /// Returns the commit of the release that a lead announces, unless that release is accepted already.
    fn announced(&self) -> Option<String> {
        let hints = self.uplink.hints();
        let hint = hints.borrow();
        hint.as_ref()
            .filter(|hint| hint.generation != self.accepted.generation)
            .map(|hint| hint.commit.clone())
    }

    /// Returns whether no lead answers.
    fn is_alone(&self) -> bool {
        self.uplink.silence().is_none_or(|silence| silence > self.poll)
    }

    /// Fetches the tip of the branch if no lead answers or the last fetch failed. Otherwise the agent waits for a lead to
    /// announce a release, which keeps load off the Git host.
    pub(super) fn run(&mut self, now: Instant) {
        if self.is_alone() || self.error.is_some() || self.unserved > 0 {
            self.fetch(None);
        } else {
            self.at = now + jittered(self.poll);
        }
    }

    /// Starts to fetch a commit, or the tip of the branch if `commit` is `None`.
    ///
    /// During another fetch, the request waits until that has ended, and replaces an earlier request that waits.
    pub(super) fn fetch(&mut self, commit: Option<String>) {
        if self.task.is_running() {
            self.next = Some(commit);
            return;
        }
        // A lead sends only the files of a release. Checking the signature needs the commit itself, from Git.
        let announced = commit.clone().or_else(|| self.announced()).filter(|_| !self.needs_signature);
        let (repository, uplink) = (self.repository.clone(), self.uplink.clone());
        let accepted = self.accepted.clone();
        self.task.start(async move {
            // The lead that announced the commit has its files at hand, which saves a request to the Git host.
            if let Some(announced) = announced
                && let Some(folder) = uplink.release(&announced).await
            {
                match repository.take(folder, accepted.clone()).await {
                    Ok(fetched) => return Ok(fetched),
                    Err(error) => {
                        warn!(%error, "the release from the lead cannot be used; fetching it from Git")
                    }
                }
            }
            repository.fetch(commit, accepted).await
        });
    }

    /// Handles the result of a fetch. Returns the release if it differs from the current one.
    pub(super) fn finish(
        &mut self,
        result: Result<Fetched, Error>,
        reporter: &mut Reporter,
    ) -> Option<Fetched> {
        self.at = Instant::now() + jittered(self.poll);
        let mut replacement = None;
        match result {
            Ok(fetched) => {
                self.backoff.succeeded();
                self.unserved = 0;
                self.shared.metrics.fetched.inc();
                if self.error.take().is_some() {
                    reporter.report_within(Duration::ZERO);
                }
                let current = self.shared.state().mark();
                if fetched.release.mark() != current {
                    replacement = Some(self.accept(fetched));
                }
            }
            Err(error) => self.fail(&error, reporter),
        }
        if let Some(commit) = self.next.take() {
            self.fetch(commit);
        }
        replacement
    }

    /// Schedules the next attempt, and reports the error unless it is the same as before.
    fn fail(&mut self, error: &Error, reporter: &mut Reporter) {
        self.at = Instant::now() + self.backoff.failed();
        // A new cluster waits for its first release, which is no fault.
        if error.means_nothing_published() && self.accepted == Mark::default() {
            return;
        }
        if error.is_no_access() && !self.has_token {
            // The lead may need a moment until it has the files of a release that it announces.
            self.unserved = if self.announced().is_some() { self.unserved + 1 } else { 0 };
            if self.unserved <= UNSERVED_MAX {
                if self.error.take().is_some() {
                    reporter.report_within(Duration::ZERO);
                }
                return;
            }
        }
        self.shared.metrics.not_fetched.inc();
        let text = error.to_string();
        if self.error.as_deref() == Some(&text) {
            return;
        }
        warn!(error = text, "no release accepted, will retry");
        if error.is_refusal() {
            reporter.cluster_event(EventSeverity::Warning, "ReleaseRefused", text.clone());
        }
        self.error = Some(text);
        reporter.report_within(Duration::ZERO);
    }

    /// Records that a release is accepted: older ones are refused from then on, and leads need not announce it.
    fn accept(&mut self, fetched: Fetched) -> Fetched {
        let Fetched { commit, release } = &fetched;
        info!(generation = release.spec.generation, epoch = %release.spec.epoch, commit, objects = release.objects.len(), "release accepted");
        self.accepted = self.accepted.clone().stricter(release.mark());
        self.uplink.saw(release.mark());
        fetched
    }
}
