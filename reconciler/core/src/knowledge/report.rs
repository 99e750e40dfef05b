//! Records what agents report of their clusters, and tells which reports are news.

use std::collections::BTreeMap;
use std::sync::Arc;

use jiff::Timestamp;
use qonnect_schema::ComponentRef;
use qonnect_schema::api::{ComponentChanges, Details, EventSeverity, NodeChanges, Report};
use qonnect_schema::documents::snapshot::{ClusterState, ComponentStatus, Health, Node};

use super::{CommandResult, Knowledge};

mod addresses;
mod events;
mod planning;
mod receive;
#[cfg(test)]
mod tests;

pub use events::attribute_events;
pub use receive::Received;

/// How many events one report may add, so that a single agent cannot displace the events of all others.
const EVENTS_PER_REPORT_MAX: usize = 50;

impl Knowledge {
    /// Returns whether a report says anything new. One that does not is not worth an entry of the replicated log.
    pub fn learns_from(&self, cluster: &str, report: &Report) -> bool {
        let Some(state) = self.clusters.get(cluster) else { return true };
        // Without `..`, so that a new field does not compile until it is compared or ignored here.
        let Report {
            incarnation,
            seq: _,
            nodes,
            node_changes,
            measured,
            release,
            mark,
            components,
            component_changes,
            stalled,
            events,
            details: _,
        } = report;
        let (known_details, details) = (self.details.get(cluster), &self.details_after(cluster, report));
        state.incarnation != *incarnation
            || has_new_nodes(state, nodes.as_deref(), node_changes.as_ref())
            || state.measured != *measured
            || state.release != *release
            || state.mark != *mark
            || has_new_components(state, components, component_changes.as_ref())
            || self.stalled.get(cluster).map_or("", String::as_str) != stalled
            || !events.is_empty()
            || known_details.map_or(*details != Details::default(), |known| **known != *details)
    }

    /// Records a report, with the events that follow from it.
    pub(super) fn report(&mut self, cluster: &str, report: &Report) -> CommandResult {
        let Some(before) = self.clusters.get(cluster).cloned() else { return CommandResult::Unregistered };
        if report.incarnation > before.incarnation {
            return CommandResult::Unregistered;
        }
        if report.incarnation < before.incarnation || (report.seq < before.seq) {
            return CommandResult::Superseded;
        }
        if report.seq == before.seq && before.seq != 0 {
            return CommandResult::Unchanged;
        }
        let (Some(nodes), Some(components)) = (nodes(&before, report), components(&before, report)) else {
            return CommandResult::Differs;
        };
        let after = ClusterState {
            reported: Some(self.now),
            seq: report.seq,
            nodes,
            measured: report.measured.clone(),
            release: report.release.clone(),
            mark: report.mark.clone(),
            failing: self.failing(&before, &components),
            components,
            ..ClusterState::clone(&before)
        };
        let after = Arc::new(after);
        Arc::make_mut(&mut self.clusters).insert(cluster.into(), after.clone());
        let mut details = self.details_after(cluster, report);
        // Prices from the future would never become stale. Only here is `now` the time at which the report was received.
        if let Some(prices) = details.prices.as_mut().filter(|prices| prices.time > self.now) {
            Arc::make_mut(prices).time = self.now;
        }
        self.keep_details(cluster, Some(&details).filter(|details| **details != Details::default()));
        self.remember_finished(&report.details);
        self.tell_of_components(cluster, &before.components, &after.components);
        self.remember_settled(&after.components);
        self.stalls(cluster, &report.stalled);
        for event in report.events.iter().rev().take(EVENTS_PER_REPORT_MAX).rev() {
            self.tell_at(event.time, event.severity, &event.reason, event.regarding.clone(), &event.message);
        }
        CommandResult::Done
    }

    /// Returns the details after a report: with the offers and prices that it does not repeat, and since when components are unschedulable.
    ///
    /// Older leads store none of this. So this need not happen before the report enters the log, and the log holds offers only once.
    fn details_after(&self, cluster: &str, report: &Report) -> Details {
        let known = self.details.get(cluster);
        let mut details = report.details.clone();
        if details.offers.is_none() && report.component_changes.is_some() && details != Details::default() {
            details.offers = known.and_then(|known| known.offers.clone());
        }
        if details.prices.is_none() && details != Details::default() {
            details.prices = known.and_then(|known| known.prices.clone());
        }
        // An agent that is not set to read prices reports an empty list.
        details.prices.take_if(|prices| prices.nodes.is_empty());
        for (name, unstarted) in &mut details.unstarted {
            let since = known.and_then(|known| known.unstarted.get(name)?.since);
            unstarted.since = unstarted.unschedulable.then(|| since.unwrap_or(self.now));
        }
        details
    }

    /// Records the details, which agents of version 1 do not send. A claim that the agent was asked to delete is forgotten when
    /// the agent no longer reports it.
    fn keep_details(&mut self, cluster: &str, details: Option<&Details>) {
        match details {
            Some(details) => {
                Arc::make_mut(&mut self.details).insert(cluster.into(), Arc::new(details.clone()));
            }
            None if self.details.contains_key(cluster) => {
                Arc::make_mut(&mut self.details).remove(cluster);
            }
            None => {}
        }
        if self.delete_claims.contains_key(cluster) {
            let kept = details.map(|details| details.kept_claims.as_slice()).unwrap_or_default();
            let wanted = Arc::make_mut(&mut self.delete_claims);
            if let Some(claims) = wanted.get_mut(cluster) {
                claims.retain(|uid| kept.iter().any(|claim| claim.uid == *uid));
            }
            wanted.retain(|_, claims| !claims.is_empty());
        }
    }

    /// Returns since when each Stalled component is Stalled.
    fn failing(&self, before: &ClusterState, after: &[ComponentStatus]) -> BTreeMap<ComponentRef, Timestamp> {
        let stalled = after.iter().filter(|status| status.health == Health::Stalled);
        let since = stalled.map(|status| {
            let key = ComponentRef::new(&status.application, &status.component);
            let since = before.failing.get(&key).copied().unwrap_or(self.now);
            (key, since)
        });
        since.collect()
    }

    /// Adds an event for each component whose health has changed.
    fn tell_of_components(&mut self, cluster: &str, before: &[ComponentStatus], after: &[ComponentStatus]) {
        let name = |status: &ComponentStatus| (status.application.clone(), status.component.clone());
        let before: BTreeMap<_, _> = before.iter().map(|status| (name(status), status.health)).collect();
        for status in after {
            if before.get(&name(status)) == Some(&status.health) {
                continue;
            }
            let (severity, reason) = match status.health {
                Health::Ready => (EventSeverity::Normal, "ComponentReady"),
                Health::Stalled => (EventSeverity::Warning, "ComponentStalled"),
                Health::Reconciling | Health::Terminating => continue,
            };
            let message = match (&*status.reason, &*status.message) {
                ("", "") => format!("on {cluster}"),
                (reason, message) => format!("on {cluster}: {reason} {message}").trim_end().to_owned(),
            };
            let regarding = format!("component/{}/{}", status.application, status.component);
            self.tell(severity, reason, regarding, message);
        }
    }

    /// Records why the newest release is not applied; `why` is empty if it is.
    fn stalls(&mut self, cluster: &str, why: &str) {
        if self.stalled.get(cluster).map_or("", String::as_str) == why {
            return;
        }
        let stalled = Arc::make_mut(&mut self.stalled);
        let regarding = format!("cluster/{cluster}");
        if why.is_empty() {
            stalled.remove(cluster);
            self.tell(
                EventSeverity::Normal,
                "ReleaseApplied",
                regarding,
                "the newest release is applied again",
            );
        } else {
            stalled.insert(cluster.into(), why.into());
            self.tell(EventSeverity::Warning, "ReleaseStalled", regarding, why);
        }
    }
}

fn has_new_nodes(state: &ClusterState, nodes: Option<&[Node]>, changes: Option<&NodeChanges>) -> bool {
    match (nodes, changes) {
        (Some(nodes), _) => state.nodes.as_deref() != Some(nodes),
        (None, Some(changes)) => !state.nodes.as_ref().is_some_and(|nodes| changes.are_known(nodes)),
        (None, None) => false,
    }
}

/// Returns the nodes after a report; `None` if its changes do not fit the known nodes.
fn nodes(before: &ClusterState, report: &Report) -> Option<Option<Vec<Node>>> {
    match (&report.nodes, &report.node_changes) {
        (Some(nodes), _) => Some(Some(nodes.clone())),
        (None, Some(changes)) => changes.onto(before.nodes.as_ref()?).map(Some),
        (None, None) => Some(before.nodes.clone()),
    }
}

fn has_new_components(
    state: &ClusterState,
    components: &[ComponentStatus],
    changes: Option<&ComponentChanges>,
) -> bool {
    match changes {
        Some(changes) => !changes.are_known(&state.components),
        None => state.components != components,
    }
}

/// Returns the components after a report; `None` if its changes do not fit the known components.
fn components(before: &ClusterState, report: &Report) -> Option<Vec<ComponentStatus>> {
    match &report.component_changes {
        Some(changes) => changes.onto(&before.components),
        None => Some(report.components.clone()),
    }
}
