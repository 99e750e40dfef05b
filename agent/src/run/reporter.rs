//! Reports the state of the cluster to the leads whenever it has changed.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use qonnect_agent_core::prices::{Prices, Reading};
use qonnect_agent_core::state::{Lookup, Reply, State, Subject};
use qonnect_schema::api::{Details, EventSeverity, Report, ReportedEvent};
use qonnect_schema::documents::measured::Measured;
use qonnect_schema::documents::release::Mark;
use qonnect_schema::documents::snapshot::AppliedRelease;
use tokio::sync::watch;
use tokio::time::Instant;
use tracing::{debug, info, warn};

use crate::cluster::WatchEvent;
use crate::facts::{Facts, Offered};
use crate::shared::Shared;
use crate::uplink::{Uplink, replace_if_changed};

/// Changes within this time become one report.
pub(super) const REPORT_AFTER: Duration = Duration::from_millis(20);
/// Nodes, pods and measurements change in longer bursts, and their reports are not urgent.
const FACTS_AFTER: Duration = Duration::from_millis(250);
/// How often progress is reported during a pass.
pub(super) const PROGRESS_AFTER: Duration = Duration::from_millis(500);

pub(super) struct Reporter {
    uplink: Arc<Uplink>,
    shared: Shared,
    cluster: String,
    facts: Facts,
    prices: Prices,
    /// The newest answer about prices. It waits for the next report, when the nodes are known.
    reading: Option<Result<Reading, String>>,
    /// The last answer had no prices, and the log says so.
    lacks_prices: bool,
    /// What the state wants to have read.
    pub(super) lookups: watch::Sender<BTreeSet<Lookup>>,
    /// A lookup has brought news since the last report.
    has_replies: bool,
    /// An event waits that no change of the report would carry.
    has_event: bool,
    /// The newest release that was applied without an error.
    applied: Option<AppliedRelease>,
    /// The last report, without its number and its events.
    last: Option<Report>,
    at: Option<Instant>,
}

impl Reporter {
    pub(super) fn new(uplink: Arc<Uplink>, shared: Shared, cluster: String, reads_prices: bool) -> Self {
        Self {
            uplink,
            shared,
            cluster,
            facts: Facts::default(),
            prices: if reads_prices { Prices::default() } else { Prices::off() },
            reading: None,
            lacks_prices: false,
            lookups: watch::Sender::default(),
            has_replies: false,
            has_event: false,
            applied: None,
            last: None,
            at: None,
        }
    }

    pub(super) fn has_reported(&self) -> bool {
        self.last.is_some()
    }

    /// Returns when the next report is due.
    pub(super) fn due(&self) -> Option<Instant> {
        self.at
    }

    /// Plans a report after `delay`, unless an earlier one is planned.
    pub(super) fn report_within(&mut self, delay: Duration) {
        let at = Instant::now() + delay;
        self.at = Some(self.at.map_or(at, |planned| planned.min(at)));
    }

    /// Attributes pods and claims to components. Returns whether that may leave something to apply, to delete or to save.
    pub(super) fn update_usage(&mut self) -> bool {
        let mut state = self.shared.state();
        let had_retained = !state.retained().is_empty();
        state.update_usage();
        replace_if_changed(&self.lookups, &state.lookups());
        std::mem::take(&mut self.has_replies) || had_retained
    }

    pub(super) fn looked_up(&mut self, subject: Subject, reply: &Reply) {
        if self.shared.state().looked_up(subject, reply) {
            self.has_replies = true;
            self.report_within(REPORT_AFTER);
        }
    }

    /// Reports the state of the cluster, if it differs from the last report.
    ///
    /// `commit` is that of the release that is applied, and `problems` say what stands in its way.
    pub(super) fn run(&mut self, accepted: &Mark, commit: &str, problems: &[String]) {
        self.at = None;
        // The leads would move everything away from a cluster that seems to have no nodes, or no room.
        if !self.facts.is_complete() || !self.facts.knows_offers() || !self.shared.state().knows_usage() {
            return;
        }
        let now = self.shared.now();
        let late = self.shared.state().update_deadlines(now);
        if let Some(late) = late {
            self.report_within(Duration::from_millis(late - now));
        }
        let notices = self.shared.state().take_notices();
        let has_events = std::mem::take(&mut self.has_event) || !notices.is_empty();
        for notice in notices {
            let severity = if notice.warning { EventSeverity::Warning } else { EventSeverity::Normal };
            let kind = if notice.owner.is_namespace() { "application" } else { "component" };
            self.event(severity, notice.reason, format!("{kind}/{}", notice.owner), notice.message);
        }
        self.update_prices();
        let report = self.current(accepted, commit, problems);
        if !has_events && self.last.as_ref() == Some(&report) {
            return;
        }
        self.shared.metrics.report(&report);
        self.last = Some(report.clone());

        debug!(applied = ?report.release.as_ref().map(|release| release.generation), "report handed over");
        self.uplink.report(report);
    }

    /// Returns the report without its numbers and its events.
    fn current(&mut self, accepted: &Mark, commit: &str, problems: &[String]) -> Report {
        let state = self.shared.state();
        if state.is_complete() {
            let Mark { epoch, generation, digest } = state.mark();
            self.applied = Some(AppliedRelease { generation, epoch, digest, commit: commit.into() });
        }
        let components = state.components(&self.facts.troubles(&state));
        let unstarted = self.facts.unstarted(&state, &components);
        Report {
            incarnation: 0,
            seq: 0,
            nodes: self.facts.nodes(&state),
            node_changes: None,
            measured: self.facts.measured.clone().unwrap_or_default(),
            release: self.applied.clone(),
            mark: accepted.clone(),
            components,
            component_changes: None,
            stalled: problems.join("; "),
            events: Vec::new(),
            details: Details {
                node_addresses: self.facts.node_addresses(),
                internal_addresses: self.facts.internal_addresses(),
                nodes: self.facts.node_details(),
                measuring: self.facts.measured.is_none(),
                offers: self.facts.offers(&state).map(Arc::new),
                unstarted,
                prices: self.prices.report(&self.facts.node_names()),
                ..state.details()
            },
        }
    }

    /// Takes an event of the watches on nodes, pods and claims.
    pub(super) fn observe(&mut self, event: WatchEvent) {
        let missing = self.facts.missing();
        let is_news = event.kind() != "Node" && observe_dependent(&mut self.shared.state(), &event);
        if (event.kind() != "PersistentVolumeClaim" && self.facts.observe(event)) || is_news {
            self.report_within(FACTS_AFTER);
        }
        for why in self.facts.missing().difference(&missing) {
            self.cluster_event(EventSeverity::Warning, "FactsMissing", why.clone());
            self.report_within(FACTS_AFTER);
        }
    }

    pub(super) fn offered(&mut self, offered: Offered) {
        self.facts.offered(offered, &self.shared.state());
        self.report_within(REPORT_AFTER);
    }

    pub(super) fn measured(&mut self, measured: Measured) {
        self.facts.measured = Some(measured);
        self.report_within(FACTS_AFTER);
    }

    pub(super) fn priced(&mut self, reading: Result<Reading, String>) {
        self.reading = Some(reading);
        self.report_within(FACTS_AFTER);
    }

    fn update_prices(&mut self) {
        let Some(reading) = self.reading.take() else { return };
        let result = reading.and_then(|reading| self.prices.read(&reading, &self.facts.node_names()));
        match (std::mem::replace(&mut self.lacks_prices, result.is_err()), result) {
            (false, Err(why)) => warn!(why, "no prices are read, the last ones stay; will retry"),
            (true, Ok(())) => info!("prices are read again"),
            _ => {}
        }
    }

    /// Reports that the cluster has no copy of the release.
    pub(super) fn not_stored(&mut self, problem: String) {
        warn!(problem, "the release is not stored in the cluster");
        self.cluster_event(EventSeverity::Warning, "ReleaseNotStored", problem);
        self.has_event = true;
        self.report_within(REPORT_AFTER);
    }

    /// Adds an event about the whole cluster to the next report.
    pub(super) fn cluster_event(&self, severity: EventSeverity, reason: &str, message: String) {
        self.event(severity, reason, format!("cluster/{}", self.cluster), message);
    }

    fn event(&self, severity: EventSeverity, reason: &str, regarding: String, message: String) {
        self.uplink.event(ReportedEvent {
            time: Timestamp::now(),
            severity,
            reason: reason.into(),
            regarding,
            message,
        });
    }
}

/// Passes an event about pods or claims to the state. Returns whether it may change the report.
fn observe_dependent(state: &mut State, event: &WatchEvent) -> bool {
    match event {
        WatchEvent::Changed(id, object) => return state.observe_dependent(id, Some(object)),
        WatchEvent::Deleted(id, _) => return state.observe_dependent(id, None),
        WatchEvent::ListBegins { kind, .. } => state.dependents_begin(kind),
        WatchEvent::ListSkips { .. } => return false,
        WatchEvent::ListEnds { kind, .. } => state.dependents_end(kind, true),
        WatchEvent::Denied { kind, .. } => state.dependents_end(kind, false),
    }
    true
}
