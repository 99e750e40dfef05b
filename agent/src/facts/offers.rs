//! Follows what the cluster offers beside its nodes: kinds, classes and quotas.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use qonnect_agent_core::facts::offers::{Class, Discovery, QUOTAS_MAX, classes};
use qonnect_schema::documents::offers::{ClassKind, Classes, Quota};
use tokio::sync::{mpsc, watch};

use super::objects::Objects;
use crate::cluster::{Cluster, Selection, WatchEvent};

/// How long the first report waits for the first lists. What is missing then is reported as unknown.
const FIRST_LISTS_MAX: Duration = Duration::from_secs(5);

/// How many events may wait; a watch that is faster pauses.
const EVENTS_MAX: usize = 64;

/// What the agent has read. `None` is unknown.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct Offered {
    pub(super) discovery: Option<Discovery>,
    /// In the order of [`ClassKind::ALL`].
    pub(super) classes: [Option<Classes>; 3],
    /// By namespace.
    pub(super) quotas: BTreeMap<String, Quota>,
}

#[derive(Default)]
struct Lists {
    /// In the order of [`ClassKind::ALL`].
    classes: [Objects<Class>; 3],
    quotas: Objects<Quota>,
}

/// Sends what the cluster offers whenever that changes, until the receiver is dropped.
pub(crate) async fn follow_offers(cluster: Arc<Cluster>, sender: watch::Sender<Offered>) {
    let (events, mut inbox) = mpsc::channel(EVENTS_MAX);
    let kinds = ClassKind::ALL.map(|class| (format!("{}/v1", class.group()), class.kind()));
    for (version, kind) in kinds.into_iter().chain([("v1".to_owned(), "ResourceQuota")]) {
        tokio::spawn(cluster.clone().watch(version.into(), kind.into(), Selection::All, events.clone()));
    }
    let (found, mut discovery) = watch::channel(None);
    tokio::spawn(cluster.discover(found));
    let (mut lists, mut has_sent) = (Lists::default(), false);
    let until = tokio::time::Instant::now() + FIRST_LISTS_MAX;
    loop {
        let is_late = tokio::select! {
            Some(event) = inbox.recv() => {
                if !lists.observe(event) {
                    continue;
                }
                false
            }
            Ok(()) = discovery.changed() => false,
            () = tokio::time::sleep_until(until), if !has_sent => true,
            () = sender.closed() => return,
        };
        let offered = lists.offered(discovery.borrow_and_update().clone());
        let is_due = match has_sent {
            true => *sender.borrow() != offered,
            false => is_late || (offered.discovery.is_some() && lists.are_settled()),
        };
        if is_due {
            sender.send_replace(offered);
            has_sent = true;
        }
    }
}

impl Lists {
    /// Takes an event of a watch. Returns whether it changes anything.
    fn observe(&mut self, event: WatchEvent) -> bool {
        match ClassKind::ALL.iter().position(|class| class.kind() == event.kind()) {
            Some(at) => self.classes[at].observe(event, |object| Some(Class::of(object))),
            None => {
                self.quotas.observe(event, |object| Some(Quota::hard(object)).filter(|hard| !hard.is_empty()))
            }
        }
    }

    fn are_settled(&self) -> bool {
        self.classes.iter().all(Objects::is_settled) && self.quotas.is_settled()
    }

    fn offered(&self, discovery: Option<Discovery>) -> Offered {
        let is_simulated =
            self.classes.iter().flat_map(|all| all.known.values()).any(|class| class.is_simulated);
        let classes = self.classes.each_ref().map(|all| {
            let known = all.current().filter(|_| !is_simulated)?;
            classes(known.iter().map(|(id, class)| (id.name.as_str(), *class)))
        });
        let mut quotas: BTreeMap<String, Quota> = BTreeMap::new();
        for (id, hard) in self.quotas.current().into_iter().flatten() {
            quotas.entry(id.namespace.clone()).or_default().tighten(hard);
        }
        Offered { discovery, classes, quotas: quotas.into_iter().take(QUOTAS_MAX).collect() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn classes_that_may_not_be_listed_are_unknown_and_an_empty_list_is_none() {
        let mut lists = Lists::default();
        let (api_version, kind) = ("storage.k8s.io/v1".to_owned(), "StorageClass".to_owned());
        lists.observe(WatchEvent::ListBegins { api_version: api_version.clone(), kind: kind.clone() });
        lists.observe(WatchEvent::ListEnds { api_version, kind: kind.clone() });
        assert_eq!(lists.offered(None).classes, [Some(Classes::default()), None, None]);
        assert!(lists.observe(WatchEvent::Denied { kind, message: "no".into() }));
        assert_eq!(lists.offered(None), Offered::default());
    }
}
