//! Watches on the objects of a kind.

use std::sync::Arc;
use std::time::Duration;

use futures::{StreamExt, TryStreamExt};
use kube::api::Api;
use kube::core::{ApiResource, DynamicObject, PartialObjectMeta, Status};
use kube::runtime::WatchStreamExt;
use kube::runtime::watcher::{self, Event, watcher};
use qonnect_net::retry::Backoff;
use qonnect_schema::layout::label;
use qonnect_schema::manifest::ObjectId;
use serde::Serialize;
use serde_json::Value;
use tokio::sync::mpsc;
use tracing::warn;

use super::client::{Cluster, SILENCE_MAX};
use super::failure;
use super::kinds::ServedKind;

/// How many objects a page of a list has. Small pages keep memory low, and the token for the next page expires after some
/// minutes.
const PAGE: u32 = 100;
/// After this time the server ends a watch, and the next one continues from there. A watch that lasts longer has thus lost
/// its connection. Bookmarks would show that as well, but not every server sends them in time.
const WATCH_SECS: u32 = 75;
const _: () = assert!(
    (WATCH_SECS as u64) < SILENCE_MAX.as_secs(),
    "a watch without events would count as a lost connection"
);
/// The longest pause between two looks at whether the cluster serves a kind that it did not serve before.
const UNSERVED_INTERVAL: Duration = Duration::from_secs(30);

/// The objects of a kind that are watched.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Selection {
    /// The objects with the agent's label.
    Owned,
    All,
    /// The metadata of the object with this name.
    Metadata(&'static str),
}

#[derive(Debug)]
pub(crate) enum WatchEvent {
    ListBegins {
        api_version: String,
        kind: String,
    },
    /// The list lacks the objects of a namespace that cannot be read.
    ListSkips {
        api_version: String,
        kind: String,
        namespace: String,
    },
    ListEnds {
        api_version: String,
        kind: String,
    },
    Changed(ObjectId, Value),
    /// The object in its last state.
    Deleted(ObjectId, Value),
    /// The agent may not watch the kind.
    Denied {
        kind: String,
        message: String,
    },
}

impl WatchEvent {
    pub(crate) fn kind(&self) -> &str {
        match self {
            Self::Changed(id, _) | Self::Deleted(id, _) => &id.kind,
            Self::ListBegins { kind, .. }
            | Self::ListSkips { kind, .. }
            | Self::ListEnds { kind, .. }
            | Self::Denied { kind, .. } => kind,
        }
    }
}

/// Why a watch has ended. Transient errors do not end it.
pub(super) enum End {
    ReceiverDropped,
    /// The cluster does not serve the kind any more.
    Unserved,
    /// Accounts have listed the kind, and the agent may watch it now.
    Allowed,
}

impl Cluster {
    /// Watches a kind until the receiver is dropped, also while the cluster does not serve it. Retries after errors.
    pub(crate) async fn watch(
        self: Arc<Self>,
        api_version: Arc<str>,
        kind: String,
        selection: Selection,
        events: mpsc::Sender<WatchEvent>,
    ) {
        let mut backoff = Backoff::new(Duration::from_secs(1), UNSERVED_INTERVAL);
        // A kind that was served a moment ago may only be missing because the API server is starting.
        let mut may_be_starting = false;
        loop {
            match self.kinds.find(&self.client, &api_version, &kind).await {
                Ok(Some(served)) => match self.follow(&served, selection, &events).await {
                    End::ReceiverDropped => return,
                    End::Allowed => {}
                    // Either the definition was deleted, or the server is starting and has not read its definitions yet.
                    End::Unserved => {
                        self.kinds.doubt(&api_version);
                        may_be_starting = true;
                        tokio::time::sleep(backoff.failed()).await;
                    }
                },
                // No object of the kind can exist, which an empty list expresses.
                Ok(None) => {
                    let (api_version, kind) = (api_version.to_string(), kind.clone());
                    let begins =
                        WatchEvent::ListBegins { api_version: api_version.clone(), kind: kind.clone() };
                    let ends = WatchEvent::ListEnds { api_version, kind };
                    if !std::mem::take(&mut may_be_starting)
                        && (events.send(begins).await.is_err() || events.send(ends).await.is_err())
                    {
                        return;
                    }
                    tokio::time::sleep(backoff.failed()).await;
                }
                Err(error) => {
                    warn!(kind, error = failure::message(&error), "kind not found, will retry");
                    tokio::time::sleep(backoff.failed()).await;
                }
            }
        }
    }

    /// Watches a kind for as long as the cluster serves it.
    async fn follow(
        &self,
        served: &ServedKind,
        selection: Selection,
        events: &mpsc::Sender<WatchEvent>,
    ) -> End {
        let (version, kind) = (&served.resource.api_version, &served.resource.kind);
        if self.reads_by_accounts(version, kind) {
            return self.follow_by_accounts(served, events).await;
        }
        let config = watcher::Config::default().page_size(PAGE).timeout(WATCH_SECS);
        let api = self.api(served, "");
        let mut stream = match selection {
            Selection::Owned => {
                let ours = format!("{}={}", label::MANAGED_BY, label::QONNECT);
                watcher(api, config.labels(&ours)).map_ok(values).boxed()
            }
            Selection::All => watcher(api, config).map_ok(values).boxed(),
            Selection::Metadata(name) => {
                let named = format!("metadata.name={name}");
                let api = Api::<PartialObjectMeta>::all_with(self.client.clone(), &served.resource);
                watcher(api, config.fields(&named)).map_ok(values).boxed()
            }
        }
        .default_backoff()
        .boxed();
        let mut is_denied = false;
        while let Some(event) = stream.next().await {
            let event = match event {
                Ok(Event::Init) => list_begins(served),
                Ok(Event::InitDone) => list_ends(served),
                Ok(Event::InitApply(object) | Event::Apply(object)) => {
                    WatchEvent::Changed(id(served, &object), in_version(version, object))
                }
                Ok(Event::Delete(object)) => {
                    WatchEvent::Deleted(id(served, &object), in_version(version, object))
                }
                Err(error) => match refusal(&error) {
                    Some(status) if status.code == 404 => return End::Unserved,
                    Some(status)
                        if status.code == 403
                            && selection == Selection::Owned
                            && self.accounts.are_made_by_agent() =>
                    {
                        return self.follow_by_accounts(served, events).await;
                    }
                    Some(status) if status.code == 403 => {
                        let message = status.message.clone();
                        if !std::mem::replace(&mut is_denied, true) {
                            warn!(kind, why = message, "not allowed to watch, will retry");
                        }
                        WatchEvent::Denied { kind: kind.clone(), message }
                    }
                    _ => {
                        warn!(kind, error = failure::message(&error), "watch interrupted, will retry");
                        continue;
                    }
                },
            };
            if events.send(event).await.is_err() {
                break;
            }
        }
        End::ReceiverDropped
    }
}

/// Returns the status with which the API server has refused a list or a watch.
fn refusal(error: &watcher::Error) -> Option<&Status> {
    match error {
        watcher::Error::InitialListFailed(kube::Error::Api(status))
        | watcher::Error::WatchStartFailed(kube::Error::Api(status)) => Some(status),
        _ => None,
    }
}

pub(super) fn list_begins(served: &ServedKind) -> WatchEvent {
    let ApiResource { api_version, kind, .. } = served.resource.clone();
    WatchEvent::ListBegins { api_version, kind }
}

pub(super) fn list_ends(served: &ServedKind) -> WatchEvent {
    let ApiResource { api_version, kind, .. } = served.resource.clone();
    WatchEvent::ListEnds { api_version, kind }
}

/// Returns the event for an object of a list.
pub(super) fn changed(served: &ServedKind, object: &DynamicObject) -> WatchEvent {
    let object = serde_json::to_value(object).expect("an object from JSON is JSON");
    WatchEvent::Changed(id(served, &object), in_version(&served.resource.api_version, object))
}

/// Adds the API version, which the items of a list lack.
fn in_version(api_version: &str, mut object: Value) -> Value {
    if let Some(fields) = object.as_object_mut() {
        fields.insert("apiVersion".into(), api_version.into());
    }
    object
}

fn id(served: &ServedKind, object: &Value) -> ObjectId {
    let text = |name: &str| object["metadata"][name].as_str().unwrap_or_default().to_string();
    ObjectId {
        group: served.resource.group.clone(),
        kind: served.resource.kind.clone(),
        namespace: text("namespace"),
        name: text("name"),
    }
}

fn values<K: Serialize>(event: Event<K>) -> Event<Value> {
    let value = |object: K| serde_json::to_value(object).expect("an object from JSON is JSON");
    match event {
        Event::Apply(object) => Event::Apply(value(object)),
        Event::Delete(object) => Event::Delete(value(object)),
        Event::InitApply(object) => Event::InitApply(value(object)),
        Event::Init => Event::Init,
        Event::InitDone => Event::InitDone,
    }
}
