//! Follows the lists of the leads once, for all browsers.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use futures::StreamExt as _;
use jiff::Timestamp;
use qonnect_schema::api::{
    ApplicationView, ClusterView, Decision, Event, Item, LeadView, PlacementView, RateView, RevisionRecord,
    TotalView, Update,
};
use qonnect_schema::documents::snapshot::Brake;
use serde::Serialize;
use serde_json::{Value, json};
use tokio::sync::broadcast;
use tokio::task::JoinSet;

use crate::api::client::{Client, Error, Listed};

/// The pause before the console asks for a list again after a failure.
const RETRY: Duration = Duration::from_secs(1);

/// How often the console asks for the group of leads, which also shows whether one of them answers.
const LEADS: Duration = Duration::from_secs(2);

/// How many messages a browser can fall behind. After that it gets all lists again.
const MESSAGES_MAX: usize = 1024;

/// A message for the page: the name of the event, and its data as JSON.
#[derive(Debug, Clone)]
pub(super) struct Message {
    pub(super) event: &'static str,
    pub(super) data: Arc<str>,
}

/// An item of any list as JSON, with its key in it.
#[derive(Debug)]
struct Shown {
    key: String,
    value: Value,
}

impl Shown {
    fn new(item: &(impl Item + Serialize)) -> Option<Self> {
        let (key, mut value) = (item.key(), serde_json::to_value(item).ok()?);
        value.as_object_mut()?.insert("key".into(), key.clone().into());
        Some(Self { key, value })
    }
}

impl Item for Shown {
    // The page sorts the other lists itself.
    const IS_LOG: bool = true;

    fn key(&self) -> String {
        self.key.clone()
    }
}

#[derive(Debug)]
pub(super) struct Mirror {
    client: Client,
    /// By name: the list as it is now.
    lists: Mutex<BTreeMap<&'static str, Vec<Shown>>>,
    connection: Mutex<Connection>,
    messages: broadcast::Sender<Message>,
}

/// Whether a lead answers.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
struct Connection {
    /// The URL of the lead that answered last.
    lead: String,
    reached: bool,
    since: Timestamp,
    /// What the console tries, while no lead answers.
    message: String,
}

impl Mirror {
    pub(super) fn new(client: Client) -> Self {
        let connection = Connection {
            lead: client.current().into(),
            reached: false,
            since: Timestamp::now(),
            message: "no lead has answered yet".into(),
        };
        let (messages, _) = broadcast::channel(MESSAGES_MAX);
        Self { client, lists: Mutex::default(), connection: Mutex::new(connection), messages }
    }

    /// Starts to follow all lists that the page shows.
    pub(super) fn follow(self: &Arc<Self>, tasks: &mut JoinSet<()>) {
        tasks.spawn(self.clone().follow_list::<ClusterView>("clusters"));
        tasks.spawn(self.clone().follow_list::<ApplicationView>("applications"));
        tasks.spawn(self.clone().follow_list::<PlacementView>("placements"));
        tasks.spawn(self.clone().follow_list::<Brake>("brakes"));
        tasks.spawn(self.clone().follow_list::<RevisionRecord>("revisions"));
        tasks.spawn(self.clone().follow_list::<Decision>("decisions"));
        tasks.spawn(self.clone().follow_list::<Event>("events"));
        tasks.spawn(self.clone().follow_list::<TotalView>("totals"));
        tasks.spawn(self.clone().follow_list::<RateView>("rates"));
        tasks.spawn(self.clone().follow_leads());
    }

    /// Returns everything that a page has to know, and then each change.
    pub(super) fn subscribe(&self) -> (Vec<Message>, broadcast::Receiver<Message>) {
        // A change that arrives in between comes twice, which does no harm.
        let changes = self.messages.subscribe();
        (self.everything(), changes)
    }

    pub(super) fn everything(&self) -> Vec<Message> {
        let connection = lock(&self.connection).clone();
        let lists = lock(&self.lists);
        let lists = lists.iter().map(|(name, items)| {
            let items: Vec<&Value> = items.iter().map(|item| &item.value).collect();
            message("list", &json!({"list": name, "complete": true, "changed": items, "deleted": []}))
        });
        std::iter::once(message("connection", &connection)).chain(lists).collect()
    }

    async fn follow_list<T: Listed + Serialize>(self: Arc<Self>, name: &'static str) {
        let mut next = String::new();
        loop {
            match self.client.follow::<T>(&next).await {
                Ok(mut updates) => {
                    while let Some(Ok(update)) = updates.next().await {
                        next.clone_from(&update.next);
                        self.update(name, update);
                    }
                }
                // An older lead does not have this list.
                Err(Error::Refused { status: 404, .. }) => self.update::<T>(name, nothing()),
                Err(error) => tracing::debug!(%error, name, "the list cannot be read"),
            }
            tokio::time::sleep(RETRY).await;
        }
    }

    /// The group of leads has no updates, because only its members know it.
    async fn follow_leads(self: Arc<Self>) {
        let mut known: Option<Vec<LeadView>> = None;
        loop {
            match self.client.group().await {
                Ok(group) => {
                    self.connect(true, String::new());
                    if known.as_ref() != Some(&group) {
                        self.update("leads", Update { complete: true, changed: group.clone(), ..nothing() });
                        known = Some(group);
                    }
                }
                Err(error) => self.connect(false, error.to_string()),
            }
            tokio::time::sleep(LEADS).await;
        }
    }

    fn connect(&self, reached: bool, message_text: String) {
        let mut connection = lock(&self.connection);
        let lead = self.client.current();
        if connection.reached != reached || connection.lead != lead || connection.message != message_text {
            let since = if connection.reached == reached { connection.since } else { Timestamp::now() };
            *connection = Connection { lead: lead.into(), reached, since, message: message_text };
            self.send(message("connection", &*connection));
        }
    }

    /// Takes over an update, and sends it to all browsers.
    fn update<T: Item + Serialize>(&self, name: &'static str, update: Update<T>) {
        let changed = update.changed.iter().filter_map(Shown::new).collect();
        let Update { index, next, complete, changed: _, deleted } = update;
        let update = Update { index, next, complete, changed, deleted };
        let values: Vec<&Value> = update.changed.iter().map(|item| &item.value).collect();
        let data = json!({"list": name, "complete": complete, "changed": values, "deleted": update.deleted});
        let mut lists = lock(&self.lists);
        update.apply(lists.entry(name).or_default());
        self.send(message("list", &data));
    }

    fn send(&self, message: Message) {
        // Without a browser, nobody receives it.
        let _ = self.messages.send(message);
    }
}

fn nothing<T>() -> Update<T> {
    Update { index: 0, next: String::new(), complete: true, changed: Vec::new(), deleted: Vec::new() }
}

fn message(event: &'static str, data: &impl Serialize) -> Message {
    let data = serde_json::to_string(data).unwrap_or_default();
    Message { event, data: data.into() }
}

fn lock<T>(mutex: &Mutex<T>) -> std::sync::MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
