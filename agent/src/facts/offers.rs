//! Follows what the cluster offers beside its nodes: kinds, classes and quotas.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use qonnect_agent_core::facts::offers::{
    Class, Discovery, GRANTED_MAX, QUOTAS_MAX, class_of_volume, classes, granted_by,
};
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
    /// The namespaces whose accounts have further roles.
    pub(super) granted: BTreeSet<String>,
    /// By namespace.
    pub(super) quotas: BTreeMap<String, Quota>,
}

#[derive(Default)]
struct Lists {
    /// In the order of [`ClassKind::ALL`].
    classes: [Objects<Class>; 3],
    volumes: Objects<(String, Class)>,
    /// RoleBindings, and ClusterRoleBindings.
    bindings: [Objects<BTreeSet<String>>; 2],
    quotas: Objects<Quota>,
}

const RBAC: &str = "rbac.authorization.k8s.io/v1";
/// The kinds that are watched beside the classes.
const OTHERS: [(&str, &str); 4] = [
    ("v1", "ResourceQuota"),
    ("v1", "PersistentVolume"),
    (RBAC, "RoleBinding"),
    (RBAC, "ClusterRoleBinding"),
];

/// Sends what the cluster offers whenever that changes, until the receiver is dropped.
pub(crate) async fn follow_offers(cluster: Arc<Cluster>, sender: watch::Sender<Offered>) {
    let (events, mut inbox) = mpsc::channel(EVENTS_MAX);
    let kinds = ClassKind::ALL.map(|class| (format!("{}/v1", class.group()), class.kind()));
    for (version, kind) in kinds.into_iter().chain(OTHERS.map(|(version, kind)| (version.to_owned(), kind))) {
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
        if let Some(at) = ClassKind::ALL.iter().position(|class| class.kind() == event.kind()) {
            return self.classes[at].observe(event, |object| Some(Class::of(object)));
        }
        let granted = |binding: &_| Some(granted_by(binding)).filter(|namespaces| !namespaces.is_empty());
        match event.kind() {
            "PersistentVolume" => self.volumes.observe(event, |volume| Some(class_of_volume(volume))),
            "RoleBinding" => self.bindings[0].observe(event, granted),
            "ClusterRoleBinding" => self.bindings[1].observe(event, granted),
            _ => self.quotas.observe(event, |quota| Some(Quota::hard(quota)).filter(|hard| !hard.is_empty())),
        }
    }

    fn are_settled(&self) -> bool {
        self.classes.iter().all(Objects::is_settled)
            && self.bindings.iter().all(Objects::is_settled)
            && self.volumes.is_settled()
            && self.quotas.is_settled()
    }

    /// Returns the namespaces whose accounts have further roles; `None` if they are unknown.
    fn granted(&self) -> Option<BTreeSet<String>> {
        let [roles, cluster_roles] = &self.bindings;
        let all = roles.current()?.values().chain(cluster_roles.current()?.values());
        Some(all.flatten().cloned().collect::<BTreeSet<_>>()).filter(|all| all.len() <= GRANTED_MAX)
    }

    fn offered(&self, mut discovery: Option<Discovery>) -> Offered {
        let granted = self.granted();
        if let Some(discovery) = discovery.as_mut().filter(|_| granted.is_none()) {
            discovery.role = None;
        }
        let is_simulated =
            self.classes.iter().flat_map(|all| all.known.values()).any(|class| class.is_simulated);
        let classes = std::array::from_fn(|at| {
            let known = self.classes[at].current().filter(|_| !is_simulated)?;
            let is_storage = ClassKind::ALL[at] == ClassKind::Storage;
            let volumes = if is_storage { Some(self.volumes.current()?) } else { None };
            let volumes = volumes.into_iter().flatten().map(|(_, (name, class))| (name.as_str(), *class));
            classes(volumes.chain(known.iter().map(|(id, class)| (id.name.as_str(), *class))))
        });
        let mut quotas: BTreeMap<String, Quota> = BTreeMap::new();
        for (id, hard) in self.quotas.current().into_iter().flatten() {
            quotas.entry(id.namespace.clone()).or_default().tighten(hard);
        }
        Offered {
            discovery,
            classes,
            granted: granted.unwrap_or_default(),
            quotas: quotas.into_iter().take(QUOTAS_MAX).collect(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn classes_that_may_not_be_listed_are_unknown_and_an_empty_list_is_none() {
        let mut lists = Lists::default();
        for kind in ["StorageClass", "PersistentVolume"] {
            assert_eq!(lists.offered(None), Offered::default());
            lists.observe(WatchEvent::ListBegins { api_version: String::new(), kind: kind.into() });
            lists.observe(WatchEvent::ListEnds { api_version: String::new(), kind: kind.into() });
        }
        assert_eq!(lists.offered(None).classes, [Some(Classes::default()), None, None]);
        assert!(lists.observe(WatchEvent::Denied { kind: "StorageClass".into(), message: "no".into() }));
        assert_eq!(lists.offered(None), Offered::default());
    }
}
