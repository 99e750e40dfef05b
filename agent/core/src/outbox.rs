//! Reports and events that wait to be sent to a lead.

use std::collections::VecDeque;
use std::sync::Arc;

use qonnect_schema::Epoch;
use qonnect_schema::api::{ComponentChanges, NodeChanges, Report, ReportedEvent};
use qonnect_schema::documents::details::MeasuredPrices;
use qonnect_schema::documents::offers::Offers;
use qonnect_schema::documents::snapshot::{ComponentStatus, Node};
use qonnect_schema::features::Features;
use qonnect_schema::formats::Format;

/// The largest number of waiting events. If there are more, the oldest are dropped, as new events matter more.
pub const EVENTS_MAX: usize = 256;

#[derive(Debug, Default)]
pub struct Outbox {
    /// The newest report.
    report: Option<Report>,
    /// A lead has acknowledged the newest report.
    is_acknowledged: bool,
    /// The lists of the last report that a lead acknowledged. Later reports contain only the changes since then.
    acknowledged: ReportedLists,
    /// The lists of the last report that was sent.
    sent: ReportedLists,
    events: VecDeque<ReportedEvent>,
    /// The number of events that were acknowledged or dropped before the first of these.
    removed: u64,
    /// The features of the lead that answered last. A failed call says nothing about them.
    features: Features,
    /// The newest leadership that a lead has named.
    epoch: Epoch,
}

/// The lists that are sent as changes; `None` if no report contained them.
#[derive(Debug, Default)]
struct ReportedLists {
    nodes: Option<Vec<Node>>,
    components: Option<Vec<ComponentStatus>>,
    offers: Option<Arc<Offers>>,
    prices: Option<Arc<MeasuredPrices>>,
}

impl Outbox {
    /// Returns the format of messages for leads: the oldest one before the first answer.
    pub fn format(&self) -> Format {
        Format::of(&self.features)
    }

    /// Takes the features that a lead has named. If they are new, it gets a full report, with what was left out before.
    pub fn learn_features(&mut self, features: Features) {
        if self.features != features {
            self.features = features;
            self.tell_all();
        }
    }

    /// Takes the leadership that a lead has named. A new leader gets the observations, offers and prices again, as it may have been too old to
    /// store them.
    pub fn learn_epoch(&mut self, epoch: Epoch) {
        if let Some(report) = self.report.as_mut().filter(|_| epoch > self.epoch) {
            if report.details.has_observations() {
                self.tell_all();
            } else if report.details.offers.is_some() || report.details.prices.is_some() {
                report.seq += 1;
                (self.sent.offers, self.acknowledged.offers, self.is_acknowledged) = (None, None, false);
                (self.sent.prices, self.acknowledged.prices) = (None, None);
            }
        }
        self.epoch = self.epoch.max(epoch);
    }

    /// Replaces the report to send, and gives it the next number.
    pub fn put(&mut self, mut report: Report) {
        report.seq = self.report.as_ref().map_or(0, |last| last.seq) + 1;
        self.report = Some(report);
        self.is_acknowledged = false;
    }

    pub fn event(&mut self, event: ReportedEvent) {
        if self.events.len() == EVENTS_MAX {
            self.events.pop_front();
            self.removed += 1;
        }
        self.events.push_back(event);
    }

    /// Sends the newest report again, with complete lists, because a lead does not know the earlier ones.
    ///
    /// It gets a new number, because leads ignore a number that they know.
    pub fn tell_all(&mut self) {
        if let Some(report) = &mut self.report {
            report.seq += 1;
        }
        self.sent = ReportedLists::default();
        self.is_acknowledged = false;
        self.acknowledged = ReportedLists::default();
    }

    /// Returns the report to send with all waiting events, and the number of the last event. Returns `None` if a lead has the
    /// newest report.
    pub fn to_send(&mut self) -> Option<(Report, u64)> {
        let newest = self.report.as_ref().filter(|_| !self.is_acknowledged)?;
        let mut report = Report { events: self.events.iter().cloned().collect(), ..newest.clone() };
        self.sent = ReportedLists {
            nodes: report.nodes.clone(),
            components: Some(report.components.clone()),
            offers: report.details.offers.clone(),
            prices: report.details.prices.clone(),
        };
        if self.acknowledged.offers == report.details.offers {
            report.details.offers = None;
        } else {
            // This report may arrive although its answer does not.
            self.acknowledged.offers = None;
        }
        if self.acknowledged.prices == report.details.prices {
            report.details.prices = None;
        } else {
            self.acknowledged.prices = None;
        }
        if let (Some(known), Some(nodes)) = (&self.acknowledged.nodes, &report.nodes) {
            report.node_changes = Some(NodeChanges::between(known, nodes));
            report.nodes = None;
        }
        if let Some(known) = &self.acknowledged.components {
            report.component_changes = Some(ComponentChanges::between(known, &report.components));
            report.components.clear();
        }
        Some((report, self.removed + self.events.len() as u64))
    }

    /// Records that a lead has acknowledged the report `seq`, with the events up to the number `last`.
    pub fn arrived(&mut self, seq: u64, last: u64) {
        // Some of these events may have been dropped since the report was sent.
        let acknowledged = last.saturating_sub(self.removed) as usize;
        self.events.drain(..acknowledged);
        self.removed = self.removed.max(last);
        let ReportedLists { nodes, components, offers, prices } = std::mem::take(&mut self.sent);
        self.acknowledged.offers = offers;
        self.acknowledged.prices = prices;
        self.acknowledged.nodes = nodes.or(self.acknowledged.nodes.take());
        self.acknowledged.components = components.or(self.acknowledged.components.take());
        self.is_acknowledged = self.report.as_ref().is_some_and(|report| report.seq == seq);
    }
}

#[cfg(test)]
mod tests {
    use jiff::Timestamp;
    use qonnect_schema::api::EventSeverity;
    use qonnect_schema::documents::snapshot::Health;

    use super::*;

    fn report(seq: u64) -> Report {
        Report { seq, ..Report::default() }
    }

    fn event(number: usize) -> ReportedEvent {
        ReportedEvent {
            time: Timestamp::UNIX_EPOCH,
            severity: EventSeverity::Normal,
            reason: "Test".into(),
            regarding: String::new(),
            message: number.to_string(),
        }
    }

    #[test]
    fn only_the_newest_report_is_sent_and_only_once() {
        let mut outbox = Outbox::default();
        outbox.put(report(1));
        outbox.put(report(2));
        let (sent, last) = outbox.to_send().unwrap();
        assert_eq!(sent.seq, 2);
        outbox.put(report(3));
        outbox.arrived(2, last);
        assert_eq!(outbox.to_send().unwrap().0.seq, 3, "it came while the other was on its way");
        outbox.arrived(3, last);
        assert!(outbox.to_send().is_none());
        outbox.tell_all();
        assert_eq!(outbox.to_send().unwrap().0.seq, 4);
    }

    #[test]
    fn nodes_are_told_once_and_then_what_changes_of_them() {
        let node = |name: &str, ready| Node { name: name.into(), ready, ..Node::default() };
        let report =
            |seq, ready| Report { seq, nodes: Some(vec![node("a", true), node("b", ready)]), ..report(seq) };
        let mut outbox = Outbox::default();
        outbox.put(report(1, true));
        let (sent, last) = outbox.to_send().unwrap();
        assert_eq!((sent.nodes.unwrap().len(), sent.node_changes), (2, None));
        // Lost on its way: what a lead has is not known, so it counts from nothing.
        outbox.put(report(2, true));
        assert!(outbox.to_send().unwrap().0.nodes.is_some());
        outbox.arrived(2, last);
        outbox.put(report(3, false));
        let (sent, last) = outbox.to_send().unwrap();
        assert_eq!((sent.nodes, sent.node_changes.unwrap().changed), (None, vec![node("b", false)]));
        outbox.arrived(3, last);
        outbox.put(report(4, false));
        assert!(outbox.to_send().unwrap().0.node_changes.unwrap().changed.is_empty());
        outbox.tell_all();
        assert_eq!(outbox.to_send().unwrap().0.nodes.unwrap().len(), 2);
    }

    #[test]
    fn components_are_told_once_and_then_what_changes_of_them() {
        let status = |component: &str, health| ComponentStatus {
            application: "shop".into(),
            component: component.into(),
            generation: 1,
            health,
            reason: String::new(),
            message: String::new(),
            objects: 1,
        };
        let told = |seq, health| Report {
            components: vec![status("db", Health::Ready), status("web", health)],
            ..report(seq)
        };
        let mut outbox = Outbox::default();
        outbox.put(told(1, Health::Reconciling));
        let (sent, last) = outbox.to_send().unwrap();
        assert_eq!((sent.components.len(), sent.component_changes), (2, None));
        outbox.arrived(1, last);
        outbox.put(told(2, Health::Ready));
        let (sent, last) = outbox.to_send().unwrap();
        assert!(sent.components.is_empty());
        assert_eq!(sent.component_changes.unwrap().changed, [status("web", Health::Ready)]);
        outbox.arrived(2, last);
        outbox.put(report(3));
        assert_eq!(outbox.to_send().unwrap().0.component_changes.unwrap().gone, ["shop/db", "shop/web"]);
        outbox.tell_all();
        assert_eq!(outbox.to_send().unwrap().0.component_changes, None, "all of none");
    }

    #[test]
    fn offers_are_told_when_they_change_and_to_each_new_leader() {
        let mut outbox = Outbox::default();
        let mut tells = |trusted: &str, term: u64| {
            let mut report = Report::default();
            report.details.offers =
                Some(Arc::new(Offers { trusted: [trusted.to_owned()].into(), ..Offers::default() }));
            outbox.put(report);
            outbox.learn_epoch(Epoch { term, ..Epoch::default() });
            let (sent, last) = outbox.to_send().unwrap();
            outbox.arrived(sent.seq, last);
            sent.details.offers.is_some()
        };
        assert_eq!([tells("a", 1), tells("a", 1), tells("b", 1), tells("b", 2)], [true, false, true, true]);
    }

    #[test]
    fn prices_are_told_when_they_change_and_to_each_new_leader() {
        let mut outbox = Outbox::default();
        let mut tells = |price: u64, term: u64| {
            let mut report = Report::default();
            let prices =
                MeasuredPrices { nodes: [("a".to_owned(), price)].into(), ..MeasuredPrices::default() };
            report.details.prices = Some(Arc::new(prices));
            outbox.put(report);
            outbox.learn_epoch(Epoch { term, ..Epoch::default() });
            let (sent, last) = outbox.to_send().unwrap();
            outbox.arrived(sent.seq, last);
            sent.details.prices.is_some()
        };
        assert_eq!([tells(1, 1), tells(1, 1), tells(2, 1), tells(2, 2)], [true, false, true, true]);
    }

    #[test]
    fn events_wait_for_a_lead_are_bounded_and_go_out_once() {
        let mut outbox = Outbox::default();
        outbox.put(report(1));
        outbox.event(event(0));
        let (_, last) = outbox.to_send().unwrap();
        (1..=EVENTS_MAX).for_each(|number| outbox.event(event(number)));
        outbox.arrived(1, last);
        outbox.put(report(2));
        let (sent, last) = outbox.to_send().unwrap();
        assert_eq!((sent.events.len(), sent.events[0].message.as_str()), (EVENTS_MAX, "1"));
        outbox.arrived(2, last);
        outbox.put(report(3));
        assert!(outbox.to_send().unwrap().0.events.is_empty());
    }

    #[test]
    fn a_lead_with_other_features_gets_the_report_again_under_a_new_number() {
        let mut outbox = Outbox::default();
        outbox.put(Report::default());
        let (first, events) = outbox.to_send().unwrap();

        outbox.learn_features(Features::ours());
        outbox.arrived(first.seq, events);

        let (second, events) = outbox.to_send().unwrap();
        assert!(second.seq > first.seq && second.component_changes.is_none());
        outbox.learn_features(Features::ours());
        outbox.arrived(second.seq, events);
        assert_eq!(outbox.to_send(), None);
    }
}
