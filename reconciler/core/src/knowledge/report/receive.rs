//! Completes a report before it enters the log: what it leaves out is unchanged.
//!
//! The state machine cannot do this, because older leads apply the same entries and must get the same state.

use std::sync::Arc;

use qonnect_schema::api::{EventSeverity, Report, ReportedEvent};
use qonnect_schema::documents::details::Details;
use qonnect_schema::documents::placement::ComponentPlacement;
use qonnect_schema::documents::series::Varying;
use qonnect_schema::features::{Feature, Features};
use qonnect_schema::layout::is_for_all;
use qonnect_schema::{ComponentRef, Placement};

use crate::feeds::{is_plausible, per_dollar_at_most};
use crate::knowledge::{Change, Knowledge};

/// The most addresses of nodes in each list. Agents report three.
const ADDRESSES_MAX: usize = 8;

/// The largest offers as JSON. The limits of agents keep them far smaller.
const OFFERS_BYTES_MAX: usize = 512 << 10;

/// The most prices of one cluster. Kubernetes supports this many nodes.
const PRICES_MAX: usize = 5_000;

/// The longest name of a node in Kubernetes.
const NODE_NAME_BYTES_MAX: usize = 253;

/// What a lead does with a report.
#[derive(Debug, Clone, PartialEq)]
pub enum Received {
    /// The report says nothing new.
    Known,
    /// The agent took this lead for an older one, and has to send the report again.
    Incomplete,
    Record(Change),
}

impl Knowledge {
    /// Decides about a report. `features` are those that its agent names in the request.
    pub fn receive(&self, cluster: &str, mut report: Report, features: &Features) -> Received {
        let state = self.clusters.get(cluster);
        if let Some((state, known)) = state.zip(self.details.get(cluster)) {
            if report.details != Details::default() {
                keep_unknown(&mut report.details, known);
            } else if features.has(Feature::Details) {
                return Received::Incomplete;
            } else if state.incarnation == report.incarnation && state.seq > 0 {
                // Only the first report of a run can show that an agent of version 1 has taken over.
                report.details = Details::clone(known);
            }
            if std::mem::take(&mut report.details.measuring) {
                report.measured = state.measured.clone();
            }
        }
        limit(&mut report.details);
        self.drop_components_of_others(cluster, &mut report.details);
        report.events.extend(self.shared_address_event(cluster, &report.details));
        report.events.extend(self.identity_event(cluster, &report.details));
        // Another lead may lack the observations, because it was of version 2 when they entered the log.
        let is_repeated = report.component_changes.is_none()
            && report.details.has_observations()
            && state.is_some_and(|state| state.seq < report.seq);
        if is_repeated || self.learns_from(cluster, &report) {
            Received::Record(Change::report(cluster.into(), report))
        } else {
            Received::Known
        }
    }

    /// Believes only the clusters of a component that it has not started, or that its Job has succeeded and so runs nowhere again.
    fn drop_components_of_others(&self, cluster: &str, details: &mut Details) {
        // An agent can apply a commit before the leads know that it is published.
        let intents: Vec<_> = self.intents.iter().filter(|intent| !intent.placements.is_empty()).collect();
        let is_here = |name: &ComponentRef| {
            let (application, component) = name.parts();
            let published = self.placements.get(application).map(|placement| &**placement);
            let intended = intents.iter().filter_map(|intent| intent.placements.get(application)?.as_ref());
            published.into_iter().chain(intended).any(|placement| has_copy(placement, component, cluster))
        };
        details.unstarted.retain(|name, _| is_here(name));
        for (name, reported) in &mut details.components {
            if !reported.succeeded.is_empty() && !is_here(name) {
                reported.succeeded.clear();
            }
        }
    }

    /// Returns an event if a name has passed to another Kubernetes cluster, or a cluster has got another name.
    fn identity_event(&self, cluster: &str, details: &Details) -> Option<ReportedEvent> {
        let known = self.details.get(cluster).and_then(|known| known.cluster_id.as_ref());
        let id = details.cluster_id.as_ref().filter(|id| known != Some(id))?;
        let former = self.details.iter().find(|(_, other)| other.cluster_id.as_ref() == Some(id));
        let (reason, message) = match former {
            Some((former, _)) => (
                "ClusterRenamed",
                format!(
                    "it is the Kubernetes cluster that reported as {former}; `qonnect get data \
                     {cluster}` lists what {former} left there"
                ),
            ),
            None => (
                "ClusterRebuilt",
                format!(
                    "it is another Kubernetes cluster than before ({id}, was {}), so its components \
                     start with empty volumes; if the old cluster still exists, no agent manages the \
                     copies there",
                    known?
                ),
            ),
        };
        Some(ReportedEvent {
            time: self.now,
            severity: EventSeverity::Warning,
            reason: reason.into(),
            regarding: format!("cluster/{cluster}"),
            message,
        })
    }
}

fn has_copy(placement: &Placement, component: &str, cluster: &str) -> bool {
    let is_here = |placed: &ComponentPlacement| {
        placed.cluster.as_deref() == Some(cluster)
            || placed.moving.as_ref().is_some_and(|moving| moving.from == cluster)
    };
    let all = &placement.spec.components;
    // The objects that components share have no placement of their own.
    if is_for_all(component) { all.values().any(is_here) } else { all.get(component).is_some_and(is_here) }
}

/// Cuts lists of addresses and prices, drops prices that cannot be right, and makes offers unknown that are too large.
fn limit(details: &mut Details) {
    details.node_addresses.truncate(ADDRESSES_MAX);
    details.internal_addresses.truncate(ADDRESSES_MAX);
    if let Some(prices) = details.prices.as_mut().map(Arc::make_mut) {
        let per_dollar = per_dollar_at_most(&prices.currency);
        prices
            .nodes
            .retain(|_, millionths| is_plausible(Varying::Price, *millionths as f64 / 1e6, per_dollar));
        let nodes = std::mem::take(&mut prices.nodes).into_iter();
        prices.nodes = nodes.filter(|(name, _)| name.len() <= NODE_NAME_BYTES_MAX).take(PRICES_MAX).collect();
        // A text that is no code of a currency must not become one by being cut.
        if prices.currency.len() > 3 {
            prices.nodes.clear();
            prices.currency.clear();
        }
    }
    if let Some(offers) = &mut details.offers
        && !serde_json::to_vec(&**offers).is_ok_and(|json| json.len() <= OFFERS_BYTES_MAX)
    {
        // `None` would keep the former offers.
        *offers = Arc::default();
    }
}

/// Fills in the details that the agent does not know at the moment.
fn keep_unknown(details: &mut Details, known: &Details) {
    let Details {
        nodes,
        node_addresses,
        internal_addresses,
        cluster_id,
        observed,
        features,
        components: _,
        kept_claims: _,
        refused_node_ports: _,
        measuring: _,
        // The state machine completes these.
        offers: _,
        prices: _,
        unstarted: _,
    } = details;
    if nodes.is_none() {
        nodes.clone_from(&known.nodes);
    }
    // The pods of a node that is not ready may still answer.
    if node_addresses.is_empty() {
        node_addresses.clone_from(&known.node_addresses);
        internal_addresses.clone_from(&known.internal_addresses);
    }
    if cluster_id.is_none() {
        cluster_id.clone_from(&known.cluster_id);
    }
    // An older agent would never correct the observations of a newer one.
    if observed.is_none() && features.has(Feature::Observations) {
        observed.clone_from(&known.observed);
    }
}

#[cfg(test)]
mod tests {
    use jiff::Timestamp;
    use qonnect_schema::PlacementSpec;
    use qonnect_schema::api::Registration;
    use qonnect_schema::documents::details::{ComponentDetails, MeasuredPrices, Observed, Unstarted};
    use qonnect_schema::documents::offers::Offers;
    use qonnect_schema::units::Latency;

    use super::*;
    use crate::knowledge::Command;

    fn apply(knowledge: &mut Knowledge, change: Change) {
        let index = knowledge.index + 1;
        knowledge.apply(index, &Command::new(index.to_string(), Timestamp::UNIX_EPOCH, change));
    }

    fn register(knowledge: &mut Knowledge, cluster: &str, incarnation: u64) {
        let registration =
            Registration { incarnation, agent_version: String::new(), kubernetes_version: String::new() };
        apply(knowledge, Change::Register { cluster: cluster.into(), registration });
    }

    /// Sends a report with the features that its details name.
    fn send(knowledge: &mut Knowledge, cluster: &str, report: Report) {
        let features = report.details.features.clone();
        let Received::Record(change) = knowledge.receive(cluster, report, &features) else {
            panic!("no news")
        };
        apply(knowledge, change);
    }

    fn details() -> Details {
        let observed = Observed { data: ["db-1".into()].into(), ..Observed::default() };
        Details {
            features: Features::ours(),
            node_addresses: vec!["10.0.0.1".into()],
            nodes: Some([].into()),
            cluster_id: Some("one".into()),
            observed: Some([("shop/db".into(), observed)].into()),
            ..Details::default()
        }
    }

    fn report(incarnation: u64, seq: u64, details: Details) -> Report {
        Report { incarnation, seq, details, stalled: format!("{incarnation}.{seq}"), ..Report::default() }
    }

    fn reported(details: Details) -> Knowledge {
        let mut knowledge = Knowledge::default();
        // Raises the level, so that hashes cover the details.
        apply(&mut knowledge, Change::Revoke { owner: "admin".into() });
        register(&mut knowledge, "a", 1);
        let placed = ComponentPlacement { cluster: Some("a".into()), ..Default::default() };
        let spec = PlacementSpec { components: [("db".into(), placed)].into(), ..Default::default() };
        let placements = [("shop".into(), Placement::new("shop", spec))].into();
        apply(&mut knowledge, Change::Deployed { placements, releases: [].into() });
        let mut first = report(1, 1, details);
        first.measured.round_trips.insert("b".into(), Latency(5));
        send(&mut knowledge, "a", first);
        knowledge
    }

    #[test]
    fn only_a_new_agent_of_version_1_erases_details() {
        let mut knowledge = reported(details());
        let short = report(1, 2, Details::default());
        assert_eq!(knowledge.receive("a", short.clone(), &Features::ours()), Received::Incomplete);
        send(&mut knowledge, "a", short);
        assert_eq!(*knowledge.details["a"], details());

        register(&mut knowledge, "a", 2);
        send(&mut knowledge, "a", report(2, 1, Details::default()));
        assert!(knowledge.details.is_empty());
    }

    #[test]
    fn what_a_restarted_agent_does_not_know_yet_is_unchanged() {
        let mut knowledge = reported(details());
        register(&mut knowledge, "a", 2);
        let starting = Details { features: Features::ours(), measuring: true, ..Details::default() };
        send(&mut knowledge, "a", report(2, 1, starting));
        assert_eq!(*knowledge.details["a"], details());
        assert_eq!(knowledge.clusters["a"].measured.round_trips["b"], Latency(5));
    }

    #[test]
    fn every_detail_that_rendering_reads_causes_a_decision() {
        let before = reported(details());
        let decides = |details: Details| {
            let mut after = before.clone();
            send(&mut after, "a", report(1, 2, Details { measuring: true, ..details }));
            after.calls_for_plan(&before)
        };
        assert!(!decides(details()));
        assert!(decides(Details { internal_addresses: vec!["10.0.0.2".into()], ..details() }));
        assert!(decides(Details { node_addresses: vec!["10.0.0.2".into()], ..details() }));
        assert!(decides(Details { features: Features::ours().without(Feature::Keys), ..details() }));
        assert!(decides(Details { refused_node_ports: [30000].into(), ..details() }));
        assert!(decides(Details { observed: Some([].into()), ..details() }));
    }

    #[test]
    fn offers_last_until_a_full_report_lacks_them() {
        let mut knowledge = reported(Details { offers: Some(Default::default()), ..details() });
        let changes = Some(qonnect_schema::api::ComponentChanges::between(&[], &[]));
        send(&mut knowledge, "a", Report { component_changes: changes, ..report(1, 2, details()) });
        assert!(knowledge.details["a"].offers.is_some());
        send(&mut knowledge, "a", report(1, 3, details()));
        assert!(knowledge.details["a"].offers.is_none());
    }

    #[test]
    fn a_price_is_neither_from_the_future_nor_beyond_belief() {
        for (currency, kept) in [("USD", 1), ("JPY", 2)] {
            let nodes = [("a".to_owned(), 100_000), ("b".into(), 5_000_000_000), ("c".into(), u64::MAX)];
            let prices =
                MeasuredPrices { time: Timestamp::MAX, currency: currency.into(), nodes: nodes.into() };
            let knowledge = reported(Details { prices: Some(Arc::new(prices)), ..details() });
            let prices = knowledge.details["a"].prices.as_ref().unwrap();
            assert_eq!((prices.time, prices.nodes.len()), (knowledge.now, kept), "{currency}");
        }
    }

    #[test]
    fn prices_are_bounded_cause_a_decision_and_last_until_an_agent_reports_none() {
        let priced = |count: u64| {
            let nodes = (0..count).map(|number| (number.to_string(), 1)).collect();
            let prices = MeasuredPrices { currency: "USD".into(), nodes, ..MeasuredPrices::default() };
            Details { prices: Some(Arc::new(prices)), measuring: true, ..details() }
        };
        let before = reported(details());
        let mut knowledge = before.clone();
        send(&mut knowledge, "a", report(1, 2, priced(6_000)));
        assert!(knowledge.calls_for_plan(&before));
        send(&mut knowledge, "a", report(1, 3, details()));
        assert_eq!(knowledge.details["a"].prices.as_ref().unwrap().nodes.len(), PRICES_MAX);
        send(&mut knowledge, "a", report(1, 4, priced(0)));
        assert_eq!(knowledge.details["a"].prices, None);
    }

    #[test]
    fn only_the_cluster_of_a_job_can_say_that_it_has_succeeded() {
        let mut knowledge = reported(details());
        register(&mut knowledge, "b", 1);
        let job =
            ComponentDetails { succeeded: [("migrate".into(), "1".into())].into(), ..Default::default() };
        let details = Details { components: [("shop/db".into(), job)].into(), ..details() };
        send(&mut knowledge, "b", report(1, 1, details.clone()));
        assert!(knowledge.finished.is_empty());
        send(&mut knowledge, "a", report(1, 2, details));
        assert_eq!(knowledge.finished["shop"]["db/migrate"], "1");
    }

    #[test]
    fn what_a_report_has_too_much_does_not_enter_the_log() {
        let many: Vec<String> = (0..100_000).map(|number| format!("other/{number}")).collect();
        let names = many.iter().map(String::as_str).chain(["shop/_shared", "shop/db", "shop/web"]);
        let knowledge = reported(Details {
            unstarted: names.map(|name| (name.into(), Unstarted::default())).collect(),
            offers: Some(Arc::new(Offers { granted: many.iter().cloned().collect(), ..Offers::default() })),
            node_addresses: many.clone(),
            internal_addresses: many.clone(),
            ..details()
        });
        let kept = &knowledge.details["a"];
        assert!(kept.unstarted.keys().map(ComponentRef::parts).eq([("shop", "_shared"), ("shop", "db")]));
        assert_eq!(
            (kept.node_addresses.len(), kept.internal_addresses.len()),
            (ADDRESSES_MAX, ADDRESSES_MAX)
        );
        assert_eq!(kept.offers, Some(Arc::default()));
    }

    #[test]
    fn leads_of_version_2_get_the_same_hash() {
        let older = reported(Details { cluster_id: None, observed: None, ..details() });
        let waits = Unstarted { unschedulable: true, ..Unstarted::default() };
        let unstarted = [("shop/db".into(), waits)].into();
        let newer = reported(Details { offers: Some(Default::default()), unstarted, ..details() });
        assert!(newer.hashes().eq(older.hashes()));
        assert_eq!(newer.details["a"].unstarted.values().next().unwrap().since, Some(newer.now));
    }

    #[test]
    fn a_renamed_and_a_rebuilt_cluster_each_cause_one_event() {
        let mut knowledge = reported(details());
        register(&mut knowledge, "c", 1);
        for seq in 2..4 {
            send(&mut knowledge, "c", report(1, seq, details()));
            send(
                &mut knowledge,
                "a",
                report(1, seq, Details { cluster_id: Some("two".into()), ..details() }),
            );
        }
        assert_eq!((knowledge.told["ClusterRenamed"], knowledge.told["ClusterRebuilt"]), (1, 1));
    }
}
