//! A simulated lead: it offers one release and stores the reports of the agent.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use axum::extract::State;
use axum::http::{StatusCode, Uri};
use axum::middleware::map_response;
use axum::response::Response;
use axum::routing::{get, post, put};
use axum::{Json, Router};
use jiff::Timestamp;
use qonnect_schema::Epoch;
use qonnect_schema::api::{
    Grant, Heartbeat, Neighbours, Registration, ReleaseFolder, ReleaseHint, Report, ReportedEvent,
};
use qonnect_schema::documents::snapshot::ComponentStatus;
use qonnect_schema::features::{self, Features};
use tokio::sync::watch;
use tokio::task::JoinHandle;

const HEARTBEAT_MS: u64 = 1_000;

pub(super) struct Lead {
    pub(super) address: SocketAddr,
    shared: Arc<Shared>,
    task: JoinHandle<()>,
}

#[derive(Default)]
struct Shared {
    hint: watch::Sender<Option<ReleaseHint>>,
    release: Mutex<Option<ReleaseFolder>>,
    /// All reports, each completed with the nodes of earlier ones.
    reports: watch::Sender<Vec<Report>>,
    /// The number of reports that contained all nodes themselves.
    in_full: AtomicU64,
    /// The components in the newest report.
    changed: Mutex<Vec<ComponentStatus>>,
    /// True if the lead has lost its data.
    forgetful: AtomicBool,
    registration: Mutex<Option<Registration>>,
    neighbours: Mutex<Neighbours>,
    heartbeat_ms: AtomicU64,
    /// The time of the last request to reconcile.
    asked: Mutex<Option<Timestamp>>,
    /// The duration for which it confirms leases.
    lease: Mutex<Option<Duration>>,
    delete_claims: Mutex<BTreeSet<String>>,
}

impl Lead {
    pub(super) async fn start(listen: SocketAddr) -> Self {
        let listener = tokio::net::TcpListener::bind(listen).await.unwrap();
        let address = listener.local_addr().unwrap();
        let shared = Shared { heartbeat_ms: HEARTBEAT_MS.into(), ..Shared::default() };
        let shared = Arc::new(shared);
        let router = Router::new()
            .route("/v1alpha1/clusters/fog/registration", put(register))
            .route("/v1alpha1/clusters/fog/heartbeat", post(heartbeat))
            .route("/v1alpha1/clusters/fog/report", put(report))
            .route("/v1alpha1/clusters/fog/release", get(release))
            .route("/v1alpha1/clusters/fog/neighbours", get(neighbours))
            .layer(map_response(async |response: Response| {
                ([(features::HEADER, Features::ours().to_string())], response)
            }))
            .with_state(shared.clone());
        let task = tokio::spawn(async move { axum::serve(listener, router).await.unwrap() });
        Self { address, shared, task }
    }

    pub(super) fn url(&self) -> String {
        format!("http://{}", self.address)
    }

    pub(super) fn hint(&self, hint: ReleaseHint) {
        self.shared.hint.send_replace(Some(hint));
    }

    /// Sets the release that agents get from the lead.
    pub(super) fn hand_on(&self, folder: ReleaseFolder) {
        *self.shared.release.lock().unwrap() = Some(folder);
    }

    /// Asks for the deletion of objects that were left behind, as a person does.
    pub(super) fn delete_claims(&self, uids: BTreeSet<String>) {
        *self.shared.delete_claims.lock().unwrap() = uids;
    }

    /// Sets the interval of heartbeats.
    pub(super) fn beat_every(&self, interval: Duration) {
        self.shared.heartbeat_ms.store(interval.as_millis() as u64, Ordering::Relaxed);
    }

    /// Returns the number of reports with all nodes.
    pub(super) fn in_full(&self) -> u64 {
        self.shared.in_full.load(Ordering::Relaxed)
    }

    /// Returns the components that the newest report contained.
    pub(super) fn changed(&self) -> Vec<String> {
        self.shared.changed.lock().unwrap().iter().map(|status| status.component.clone()).collect()
    }

    /// Deletes all data that the agent has reported.
    pub(super) fn forget(&self) {
        self.shared.forgetful.store(true, Ordering::Relaxed);
    }

    pub(super) fn ask_to_reconcile(&self) {
        *self.shared.asked.lock().unwrap() = Some(Timestamp::now());
    }

    /// Sets the duration of confirmed leases. `None` stops the confirmation.
    pub(super) fn vouch(&self, lease: Option<Duration>) {
        *self.shared.lease.lock().unwrap() = lease;
    }

    pub(super) fn registration(&self) -> Option<Registration> {
        self.shared.registration.lock().unwrap().clone()
    }

    /// Sets the addresses to which the agent measures round trips.
    pub(super) fn neighbours(&self, places: &[(&str, String)]) {
        let clusters = places.iter().map(|(name, place)| (name.to_string(), place.clone())).collect();
        *self.shared.neighbours.lock().unwrap() = Neighbours { clusters };
    }

    /// Returns a value from each report.
    pub(super) fn all<T>(&self, of: impl Fn(&Report) -> T) -> Vec<T> {
        self.shared.reports.borrow().iter().map(of).collect()
    }

    /// Returns the newest report.
    pub(super) fn report(&self) -> Option<Report> {
        self.shared.reports.borrow().last().cloned()
    }

    /// Returns the number of reports.
    pub(super) fn reports(&self) -> usize {
        self.shared.reports.borrow().len()
    }

    /// Waits for this many more reports.
    pub(super) async fn more_reports(&self, number: usize) {
        let enough = self.reports() + number;
        let mut reports = self.shared.reports.subscribe();
        reports.wait_for(|reports| reports.len() >= enough).await.expect("the lead keeps its sender");
    }

    pub(super) fn events(&self) -> Vec<ReportedEvent> {
        let reports = self.shared.reports.borrow();
        reports.iter().flat_map(|report| report.events.clone()).collect()
    }

    pub(super) fn stop(&self) {
        self.task.abort();
    }
}

impl Drop for Lead {
    fn drop(&mut self) {
        self.stop();
    }
}

impl Shared {
    fn grant(&self) -> Json<Grant> {
        Json(Grant {
            epoch: Epoch { era: 1, term: 1, node: 1 },
            heartbeat_ms: self.heartbeat_ms.load(Ordering::Relaxed),
            register: false,
            repeat: false,
            lease_ms: None,
            reconcile: *self.asked.lock().unwrap(),
            release: self.hint.borrow().clone(),
            delete_claims: self.delete_claims.lock().unwrap().clone(),
        })
    }
}

async fn register(State(shared): State<Arc<Shared>>, Json(registration): Json<Registration>) -> Json<Grant> {
    *shared.registration.lock().unwrap() = Some(registration);
    shared.grant()
}

async fn heartbeat(
    State(shared): State<Arc<Shared>>,
    uri: Uri,
    Json(heartbeat): Json<Heartbeat>,
) -> Json<Grant> {
    let longest = shared.heartbeat_ms.load(Ordering::Relaxed);
    let asked = uri.query().and_then(|query| query.strip_prefix("wait=")?.strip_suffix("ms")?.parse().ok());
    let differs = |hint: &Option<ReleaseHint>| {
        hint.as_ref().is_some_and(|hint| {
            hint.generation != heartbeat.generation || Some(&hint.digest) != heartbeat.digest.as_ref()
        })
    };
    let mut hints = shared.hint.subscribe();
    let wait = hints.wait_for(differs);
    drop(tokio::time::timeout(Duration::from_millis(longest.min(asked.unwrap_or(0))), wait).await);
    let lease = heartbeat.leased.then(|| *shared.lease.lock().unwrap()).flatten();
    let Json(grant) = shared.grant();
    Json(Grant { lease_ms: lease.map(|lease| lease.as_millis() as u64), ..grant })
}

async fn report(State(shared): State<Arc<Shared>>, Json(mut report): Json<Report>) -> Json<Grant> {
    let last = shared.reports.borrow().last().cloned();
    let known = last.filter(|_| !shared.forgetful.swap(false, Ordering::Relaxed)).unwrap_or_default();
    let repeat = || Json(Grant { repeat: true, ..shared.grant().0 });
    match report.node_changes.take() {
        None => drop(shared.in_full.fetch_add(1, Ordering::Relaxed)),
        Some(changes) => match changes.onto(&known.nodes.unwrap_or_default()) {
            Some(nodes) => report.nodes = Some(nodes),
            None => return repeat(),
        },
    }
    if let Some(changes) = report.component_changes.take() {
        match changes.onto(&known.components) {
            Some(components) => report.components = components,
            None => return repeat(),
        }
        *shared.changed.lock().unwrap() = changes.changed;
    }
    shared.reports.send_modify(|reports| reports.push(report));
    shared.grant()
}

async fn release(State(shared): State<Arc<Shared>>) -> Result<Json<ReleaseFolder>, StatusCode> {
    shared.release.lock().unwrap().clone().map(Json).ok_or(StatusCode::NOT_FOUND)
}

async fn neighbours(State(shared): State<Arc<Shared>>) -> Json<Neighbours> {
    Json(shared.neighbours.lock().unwrap().clone())
}
