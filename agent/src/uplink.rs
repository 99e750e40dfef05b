//! The agent's connection to the leads: a long poll that announces releases and keeps the lease, and reports.

mod client;
mod leads;
mod reports;

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::{Duration, Instant};

use jiff::Timestamp;
use qonnect_agent_core::pacing::pause_after_failure;
use qonnect_net::response;
use qonnect_net::retry::{Backoff, jittered};
use qonnect_schema::api::{
    Authority, Grant, Heartbeat, Neighbours, ProxyCertificate, Registration, ReleaseFolder, ReleaseHint,
    Report, ReportedEvent, SigningRequest,
};
use qonnect_schema::documents::release::Mark;
use qonnect_schema::layout::LEASE;
use reqwest::Method;
use tokio::sync::{Notify, watch};
use tracing::{debug, info, warn};

use crate::config::Config;
use crate::http;
use crate::lease::{self, Lease};
use crate::repository::LIMITS;
pub(crate) use client::ReloadingClient;
use leads::{Error, Leads};
use reports::PendingReports;

/// How often to send a heartbeat until a lead names an interval.
const HEARTBEAT: Duration = Duration::from_secs(5);
/// The longest interval that a lead can name.
const HEARTBEAT_MAX: Duration = Duration::from_secs(60);
/// How long a call may take, beyond the time for which the lead may hold a long poll.
const CALL_TIMEOUT: Duration = Duration::from_secs(10);
/// How long to wait for documents that are useful but not needed. A lead that takes longer to hand on a release is
/// itself waiting for Git.
const OPTIONAL_TIMEOUT: Duration = Duration::from_secs(3);
/// How long the first registration waits for the version of Kubernetes, which leads name in the event about it.
const VERSION_TIMEOUT: Duration = Duration::from_secs(1);
const BACKOFF_FIRST: Duration = Duration::from_millis(200);
const BACKOFF_MAX: Duration = Duration::from_secs(30);

pub(crate) struct Uplink {
    leads: Leads,
    reports: Arc<PendingReports>,
    registration: Mutex<Registration>,
    /// Interrupts the long poll, because the next one will ask for something else.
    interrupt: Notify,
    /// The newest release that was announced or accepted.
    seen: Mutex<Mark>,
    hints: watch::Sender<Option<ReleaseHint>>,
    /// The release has components that may run only while a lease lasts.
    needs_lease: AtomicBool,
    lease: Lease,
    reconcile: watch::Sender<Option<Timestamp>>,
    delete_claims: watch::Sender<BTreeSet<String>>,
}

impl Uplink {
    /// `seen` is the mark of the last release: leads announce any other.
    pub(crate) fn new(
        config: &Config,
        registration: Registration,
        seen: Mark,
    ) -> Result<Arc<Self>, http::Error> {
        let reports = Arc::<PendingReports>::default();
        Ok(Arc::new(Self {
            leads: Leads::new(config, reports.clone())?,
            reports,
            registration: Mutex::new(registration),
            interrupt: Notify::new(),
            seen: Mutex::new(seen),
            hints: watch::Sender::new(None),
            needs_lease: AtomicBool::new(false),
            lease: Lease::open(&config.data),
            reconcile: watch::Sender::new(None),
            delete_claims: watch::Sender::new(BTreeSet::new()),
        }))
    }

    /// Returns the release that a lead announces.
    pub(crate) fn hints(&self) -> watch::Receiver<Option<ReleaseHint>> {
        self.hints.subscribe()
    }

    /// Returns when a person last asked the leads to reconcile this cluster now.
    pub(crate) fn reconcile(&self) -> watch::Receiver<Option<Timestamp>> {
        self.reconcile.subscribe()
    }

    /// Returns the UIDs of the PersistentVolumeClaims that a person has told the leads to delete.
    pub(crate) fn delete_claims(&self) -> watch::Receiver<BTreeSet<String>> {
        self.delete_claims.subscribe()
    }

    pub(crate) fn lease(&self) -> &Lease {
        &self.lease
    }

    /// Asks for a lease from now on, or no longer.
    pub(crate) fn needs_lease(&self, needed: bool) {
        if !self.needs_lease.swap(needed, Ordering::Relaxed) && needed {
            // The running long poll did not ask for a lease.
            self.interrupt.notify_one();
        }
    }

    /// Hands over the newest report. It is sent once the report before it is acknowledged.
    pub(crate) fn report(&self, report: Report) {
        self.reports.put(report);
    }

    /// Adds an event to the next report.
    pub(crate) fn event(&self, event: ReportedEvent) {
        self.reports.event(event);
    }

    /// Sets the release that leads need not announce.
    pub(crate) fn saw(&self, mark: Mark) {
        *lock(&self.seen) = mark;
    }

    pub(crate) fn set_kubernetes_version(&self, version: &str) {
        lock(&self.registration).kubernetes_version = version.into();
        self.interrupt.notify_one();
    }

    /// Returns how long no lead has answered; `None` before the first answer.
    pub(crate) fn silence(&self) -> Option<Duration> {
        self.leads.silence()
    }

    /// Asks the lead in use, and returns whether it answers in time.
    pub(crate) async fn is_answered_within(&self, time: Duration) -> bool {
        matches!(self.leads.get("neighbours", time).await, Ok(_) | Err(Error::Refused { .. }))
    }

    /// Serves the connection until the future is dropped.
    pub(crate) async fn run(self: Arc<Self>) {
        if self.leads.is_empty() {
            // No lead can grant a lease, so the agent has to learn that there is none.
            return self.lease.run().await;
        }
        futures::join!(self.poll(), self.send_reports(), self.lease.run());
    }

    /// Registers the agent, then sends heartbeats as long polls. Each response may announce a release.
    async fn poll(&self) {
        let mut backoff = Backoff::new(BACKOFF_FIRST, BACKOFF_MAX);
        let (mut interval, mut is_lost, mut is_refused) = (HEARTBEAT, false, false);
        let mut registered: Option<Registration> = None;
        let mut registered_at = None;
        if lock(&self.registration).kubernetes_version.is_empty() {
            tokio::time::timeout(VERSION_TIMEOUT, self.interrupt.notified()).await.ok();
        }
        loop {
            let start = Instant::now();
            let registration = lock(&self.registration).clone();
            let is_heartbeat = registered.as_ref() == Some(&registration);
            let call = async {
                match is_heartbeat {
                    true => self.heartbeat(self.poll_time(interval)).await,
                    false => self.leads.send(Method::PUT, "registration", &registration, CALL_TIMEOUT).await,
                }
            };
            let result = tokio::select! {
                result = call => result,
                () = self.interrupt.notified() => continue,
            };
            match result {
                Ok(grant) => {
                    backoff.succeeded();
                    is_refused = false;
                    if std::mem::take(&mut is_lost) {
                        info!("a lead answers again");
                    }
                    if !is_heartbeat {
                        registered_at = Some(start);
                        self.reports.send_in_full();
                    }
                    registered = (!grant.register).then_some(registration);
                    let longest = if self.is_lease_needed() { LEASE / 6 } else { HEARTBEAT_MAX };
                    interval = Duration::from_millis(grant.heartbeat_ms.max(200)).min(longest);
                    let is_news = self.take_hint(grant.release);
                    let since = if grant.register { registered_at } else { is_heartbeat.then_some(start) };
                    if !is_news && let Some(since) = since {
                        tokio::time::sleep(pause(interval, since.elapsed())).await;
                    }
                }
                Err(error) => {
                    if !std::mem::replace(&mut is_lost, true) {
                        warn!(%error, "lead lost, will retry");
                    }
                    if let Error::Refused { code: 401 | 403 | 409, .. } = error
                        && !std::mem::replace(&mut is_refused, true)
                    {
                        warn!(%error, "the leads do not accept this agent, will retry");
                    }
                    if let Error::Refused { successor: Some(incarnation), .. } = error {
                        info!("taking over from an agent whose clock was ahead");
                        lock(&self.registration).incarnation = incarnation;
                        backoff.succeeded();
                    }
                    let pause = pause_after_failure(backoff.failed(), jittered(interval), start.elapsed());
                    self.leads.back_off(pause).await;
                }
            }
        }
    }

    /// Returns how long a lead may hold the long poll: not at all while a lease is needed soon, as after a lead that hung.
    fn poll_time(&self, interval: Duration) -> Duration {
        if self.is_lease_needed() && self.lease.is_ending() { Duration::ZERO } else { interval }
    }

    fn is_lease_needed(&self) -> bool {
        self.needs_lease.load(Ordering::Relaxed)
    }

    /// Passes on an announced release. Returns whether it is news.
    ///
    /// The release counts as seen even if it cannot be fetched: a long poll that named the old one would return at once,
    /// again and again.
    fn take_hint(&self, hint: Option<ReleaseHint>) -> bool {
        let Some(hint) = hint else { return false };
        let mut seen = lock(&self.seen);
        let is_news = hint.generation != seen.generation || hint.digest != seen.digest;
        if is_news {
            (seen.generation, seen.digest) = (hint.generation, hint.digest.clone());
            drop(seen);
            self.hints.send_replace(Some(hint));
        }
        is_news
    }

    /// Sends one report after the other, each time the newest.
    async fn send_reports(&self) {
        let mut backoff = Backoff::new(BACKOFF_FIRST, BACKOFF_MAX);
        let mut is_failing = false;
        loop {
            self.reports.added().await;
            // Before the first answer it is unknown which fields a lead reads.
            if self.leads.silence().is_none() {
                continue;
            }
            while let Some((report, last_event)) = self.reports.next() {
                let report = Report { incarnation: lock(&self.registration).incarnation, ..report };
                match self.leads.send(Method::PUT, "report", &report, CALL_TIMEOUT).await {
                    Ok(Grant { repeat: true, .. }) => {
                        info!(
                            seq = report.seq,
                            "the changes do not fit what the leads know; reporting in full"
                        );
                        self.reports.send_in_full();
                        tokio::time::sleep(backoff.failed()).await;
                    }
                    Ok(_) => {
                        backoff.succeeded();
                        is_failing = false;
                        debug!(seq = report.seq, "report acknowledged");
                        self.reports.acknowledged(report.seq, last_event);
                    }
                    Err(error) => {
                        if !std::mem::replace(&mut is_failing, true) {
                            warn!(%error, seq = report.seq, "report not delivered, will retry with the newest");
                        }
                        self.leads.back_off(backoff.failed()).await;
                    }
                }
            }
        }
    }

    async fn heartbeat(&self, wait: Duration) -> Result<Grant, Error> {
        let incarnation = lock(&self.registration).incarnation;
        let heartbeat = {
            let seen = lock(&self.seen);
            let digest = (!seen.digest.is_empty()).then(|| seen.digest.clone());
            Heartbeat { incarnation, digest, generation: seen.generation, leased: self.is_lease_needed() }
        };
        let path = format!("heartbeat?wait={}ms", wait.as_millis());
        let asked = lease::now();
        let grant = self.leads.send(Method::POST, &path, &heartbeat, wait + CALL_TIMEOUT).await?;
        if let Some(duration) = grant.lease_ms {
            self.lease.granted(asked, Duration::from_millis(duration));
        }
        replace_if_changed(&self.reconcile, &grant.reconcile);
        replace_if_changed(&self.delete_claims, &grant.delete_claims);
        Ok(grant)
    }

    /// Returns the files of the release at a commit, if the lead in use hands them on. Git has them in any case.
    pub(crate) async fn release(&self, commit: &str) -> Option<ReleaseFolder> {
        match download(&self.leads, OPTIONAL_TIMEOUT).await {
            Ok(folder) => Some(folder).filter(|folder: &ReleaseFolder| folder.commit == commit),
            Err(error) => {
                debug!(%error, "the lead does not hand on the release; fetching it from Git");
                None
            }
        }
    }

    /// Gets a certificate for the proxies of an application.
    pub(crate) async fn proxy_certificate(
        &self,
        application: &str,
        request: &SigningRequest,
    ) -> Result<ProxyCertificate, String> {
        let path = format!("applications/{application}/certificate");
        let response =
            self.leads.post(&path, request, CALL_TIMEOUT).await.map_err(|error| error.to_string())?;
        response.json().await.map_err(|error| error.to_string())
    }

    /// Returns the authorities that the proxies of applications trust; `None` if no lead says it.
    pub(crate) async fn authorities(&self) -> Option<String> {
        let response = self.leads.get("/authority", OPTIONAL_TIMEOUT).await.ok()?;
        Some(response.json::<Authority>().await.ok()?.certificates)
    }

    /// Returns the clusters to which round trips are measured; `None` if no lead answers.
    pub(crate) async fn neighbours(&self) -> Option<Neighbours> {
        if self.leads.is_empty() {
            return None;
        }
        self.leads.get("neighbours", OPTIONAL_TIMEOUT).await.ok()?.json().await.ok()
    }
}

/// Asks one lead after the other for the newest release of the cluster. `None`: nothing is published for it.
pub(crate) async fn release_of_leads(config: &Config) -> Result<Option<ReleaseFolder>, String> {
    let mut why = "none are configured".to_owned();
    for lead in &config.leads {
        let config = Config { leads: vec![lead.clone()], ..config.clone() };
        let lead = Leads::new(&config, Arc::default()).map_err(|error| error.to_string())?;
        match download(&lead, CALL_TIMEOUT).await {
            Ok(folder) => return Ok(Some(folder)),
            Err(Error::Refused { code: 404, .. }) => return Ok(None),
            Err(error) => why = error.to_string(),
        }
    }
    Err(why)
}

async fn download(leads: &Leads, timeout: Duration) -> Result<ReleaseFolder, Error> {
    let response = leads.get("release", timeout).await?;
    let max = usize::try_from(LIMITS.total_bytes).unwrap_or(usize::MAX);
    let bytes = response::body(response, max).await.map_err(Error::Unreachable)?;
    serde_json::from_slice(&bytes).map_err(|error| Error::Unreachable(error.to_string()))
}

/// Returns how long to wait before the next call of the same kind.
///
/// A lead that does not hold the long poll, or that asks for a registration each time, must not be called in a tight
/// loop. The first long poll after a registration does not wait, because a release that is published meanwhile could
/// not be announced.
fn pause(interval: Duration, passed: Duration) -> Duration {
    interval.saturating_sub(passed).min(interval / 2)
}

pub(crate) fn replace_if_changed<T: Clone + PartialEq>(sender: &watch::Sender<T>, value: &T) {
    sender.send_if_modified(|known| {
        let is_changed = known != value;
        known.clone_from(value);
        is_changed
    });
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().expect("no thread panics while it holds this lock")
}
