//! The watches on the objects that the agent owns: one for each kind of the release and of the inventory.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use qonnect_agent_core::state::State;
use tokio::sync::mpsc;
use tokio::task::AbortHandle;
use tokio::time::Instant;

use crate::cluster::{Cluster, Selection, WatchEvent};

/// How many events may wait for the loop; a watch that is faster pauses.
pub(super) const EVENTS_MAX: usize = 256;
/// How long the first pass waits for the first list of each kind. Without the lists it would apply every object again.
const FIRST_LISTS_MAX: Duration = Duration::from_secs(15);

pub(super) struct Watches {
    cluster: Arc<Cluster>,
    /// By API version and kind.
    running: BTreeMap<(Arc<str>, String), AbortHandle>,
    sender: mpsc::Sender<WatchEvent>,
    pub(super) inbox: mpsc::Receiver<WatchEvent>,
    /// Kinds whose first list is missing.
    unlisted: BTreeSet<String>,
    /// When to go on without the lists that are still missing.
    list_until: Instant,
    /// Kinds that the agent may not watch, and the API server's reason.
    denied: BTreeMap<String, String>,
}

impl Watches {
    pub(super) fn new(cluster: Arc<Cluster>) -> Self {
        let (sender, inbox) = mpsc::channel(EVENTS_MAX);
        Self {
            cluster,
            running: BTreeMap::new(),
            sender,
            inbox,
            unlisted: BTreeSet::new(),
            list_until: Instant::now() + FIRST_LISTS_MAX,
            denied: BTreeMap::new(),
        }
    }

    /// Starts a watch for each of these kinds, and ends all others.
    pub(super) fn follow(&mut self, kinds: BTreeSet<(Arc<str>, String)>) {
        self.running.retain(|kind, watch| {
            let stays = kinds.contains(kind);
            if !stays {
                watch.abort();
            }
            stays
        });
        self.denied.retain(|denied, _| kinds.iter().any(|(_, kind)| kind == denied));
        for (api_version, kind) in kinds {
            self.running.entry((api_version.clone(), kind.clone())).or_insert_with(|| {
                let watch =
                    self.cluster.clone().watch(api_version, kind, Selection::Owned, self.sender.clone());
                tokio::spawn(watch).abort_handle()
            });
        }
    }

    /// Lists all watched kinds again.
    pub(super) fn restart(&mut self) {
        let running = std::mem::take(&mut self.running);
        running.values().for_each(AbortHandle::abort);
        self.follow(running.into_keys().collect());
    }

    /// From now on, [`Self::are_listed`] is false until each watched kind was listed once.
    pub(super) fn wait_for_lists(&mut self) {
        self.unlisted = self.running.keys().map(|(_, kind)| kind.clone()).collect();
    }

    /// Returns when to go on without the lists that are missing; `None` if there are none.
    pub(super) fn due(&self) -> Option<Instant> {
        (!self.are_listed()).then_some(self.list_until)
    }

    pub(super) fn run(&mut self, now: Instant) {
        if now >= self.list_until {
            self.unlisted.clear();
        }
    }

    pub(super) fn are_listed(&self) -> bool {
        self.unlisted.is_empty()
    }

    /// Passes an event, and all that wait behind it, to the state. Returns whether they changed anything.
    pub(super) fn observe(&mut self, first: WatchEvent, state: &mut State) -> bool {
        let mut changed = false;
        let mut next = Some(first);
        while let Some(event) = next {
            changed |= match event {
                WatchEvent::Changed(id, object) => state.observe(&id, &object),
                WatchEvent::Deleted(id, object) => state.observe_deletion(&id, &object),
                WatchEvent::ListBegins { api_version, kind } => {
                    state.list_begins(&api_version, &kind);
                    false
                }
                WatchEvent::ListSkips { api_version, kind, namespace } => {
                    state.list_skips(&api_version, &kind, &namespace);
                    false
                }
                WatchEvent::ListEnds { api_version, kind } => {
                    self.unlisted.remove(&kind);
                    self.denied.remove(&kind);
                    state.list_ends(&api_version, &kind)
                }
                WatchEvent::Denied { kind, message } => {
                    // Objects of the kind are applied all the same; only their drift and health stay unknown.
                    self.unlisted.remove(&kind);
                    // PersistentVolumeClaims are watched in every cluster, even if no component has any.
                    state.has_kind(&kind) && self.denied.insert(kind, message.clone()) != Some(message)
                }
            };
            next = self.inbox.try_recv().ok();
        }
        changed
    }

    /// Says for each kind that cannot be watched what is unknown, and why.
    pub(super) fn problems(&self) -> impl Iterator<Item = String> {
        self.denied.iter().map(|(kind, why)| format!("health and drift of {kind} objects are unknown: {why}"))
    }
}
