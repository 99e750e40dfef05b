//! What is kept of the objects that a watch shows.

use std::collections::BTreeMap;

use qonnect_schema::manifest::ObjectId;
use serde_json::Value;

use crate::cluster::WatchEvent;

/// The objects of one kind.
pub(super) struct Objects<T> {
    pub(super) known: BTreeMap<ObjectId, T>,
    /// The part of a running list that has arrived; it replaces `known` when the list ends.
    listed: Option<BTreeMap<ObjectId, T>>,
    /// At least one list has ended.
    pub(super) complete: bool,
    /// Why the agent may not list them.
    pub(super) denied: Option<String>,
}

impl<T> Default for Objects<T> {
    fn default() -> Self {
        Self { known: BTreeMap::new(), listed: None, complete: false, denied: None }
    }
}

impl<T: PartialEq> Objects<T> {
    /// Returns whether they were listed, or may not be listed.
    pub(super) fn is_settled(&self) -> bool {
        self.complete || self.denied.is_some()
    }

    /// Returns all objects; `None` if they are not listed, or may be out of date.
    pub(super) fn current(&self) -> Option<&BTreeMap<ObjectId, T>> {
        (self.complete && self.denied.is_none()).then_some(&self.known)
    }

    /// Takes an event of the watch on this kind. `read` returns what is kept of an object.
    pub(super) fn observe(&mut self, event: WatchEvent, read: impl Fn(&Value) -> Option<T>) -> bool {
        match event {
            WatchEvent::Changed(id, object) => self.put(&id, read(&object)),
            WatchEvent::Deleted(id, _) => self.put(&id, None),
            WatchEvent::ListBegins { .. } => {
                self.listed = Some(BTreeMap::new());
                false
            }
            WatchEvent::ListSkips { .. } => false,
            WatchEvent::ListEnds { .. } => self.list_ends(),
            WatchEvent::Denied { message, .. } => self.denied.replace(message.clone()) != Some(message),
        }
    }

    /// Replaces or removes an object. Returns whether that changes `known`.
    fn put(&mut self, id: &ObjectId, value: Option<T>) -> bool {
        let map = self.listed.as_mut().unwrap_or(&mut self.known);
        let is_changed = map.get(id) != value.as_ref();
        match value {
            Some(value) => drop(map.insert(id.clone(), value)),
            None => drop(map.remove(id)),
        }
        is_changed && self.listed.is_none()
    }

    fn list_ends(&mut self) -> bool {
        let Some(listed) = self.listed.take() else { return false };
        let was_denied = self.denied.take().is_some();
        let is_first = !std::mem::replace(&mut self.complete, true);
        let is_changed = is_first || was_denied || self.known != listed;
        self.known = listed;
        is_changed
    }
}
