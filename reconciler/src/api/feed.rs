//! Renders a list once for all who read it, in a thread of its own, so that agents do not wait for readers.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::http::StatusCode;
use jiff::Timestamp;
use qonnect_core::knowledge::Knowledge;
use qonnect_core::rates;
use qonnect_schema::SnapshotSpec;
use qonnect_schema::api::{Item, List, Update};
use qonnect_schema::formats::Format;
use qonnect_schema::revision::Revision;
use schemars::JsonSchema;
use serde::Serialize;
use tokio::sync::Mutex;

use super::gzip::Piece;
use super::problem::HttpProblem;
use super::shared::Shared;

/// The least time between two lists of a watch. The lists of a busy fleet change many times a second.
const PAUSE: Duration = Duration::from_millis(50);

/// A list that took a second is made again after ten, so that it takes at most a tenth of a processor while its readers watch.
const PAUSES_PER_RENDERING: u32 = 10;

/// How many updates a reader can fall behind before it gets the whole list again.
const HISTORY_MAX: usize = 256;

/// How many changed keys are remembered for that.
const KEYS_MAX: usize = 100_000;

/// How many forms of one list are kept. More readers who ask in ways of their own get theirs rendered again.
const RENDERED_MAX: usize = 16;

/// The longest wait for a rate to change. Timers do not follow a clock that is set, so the clock is read again after this time.
const WAIT_MAX: Duration = Duration::from_secs(60);

/// The beginning of all JSON that is rendered here.
const INDEX: &str = "{\"index\":0";

/// A function that makes a list from the Knowledge Base and the revision in effect.
pub(super) type View<T> = fn(&Knowledge, Option<&Revision>) -> Vec<T>;

/// A function that makes a list from the rates at the time of a snapshot.
pub(super) type RatedView<T> = fn(&Revision, &SnapshotSpec) -> Vec<T>;

/// How a list is made.
pub(super) enum Source<T> {
    /// It changes only with the Knowledge Base and the revision.
    State(View<T>),
    /// It also changes when a signal or feed begins, steps or ends.
    Rates(RatedView<T>),
}

impl<T> Clone for Source<T> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<T> Copy for Source<T> {}

/// A list with its newest changes.
pub(super) struct Feed<T> {
    source: Source<T>,
    /// Distinguishes the updates of this feed from those of other leads, and of this one before a restart.
    id: String,
    newest: Mutex<Option<Arc<Version<T>>>>,
    /// Held by the watcher that waits until the list may be made again.
    turn: Mutex<()>,
}

/// A list, as it was made from one state.
pub(super) struct Version<T> {
    made: Instant,
    /// The time that it took.
    took: Duration,
    /// When time alone changes the list.
    ends: Option<Timestamp>,
    knowledge: Arc<Knowledge>,
    revision: Option<Arc<Revision>>,
    content: Arc<Content<T>>,
}

/// A list that differs from the one before.
struct Content<T> {
    feed: String,
    number: u64,
    items: Vec<T>,
    keys: BTreeMap<String, usize>,
    /// The keys that have changed, by update; the newest last.
    history: VecDeque<Arc<[String]>>,
    /// What follows the index in the JSON for readers.
    rendered: Mutex<BTreeMap<Reader, Piece>>,
}

/// For whom JSON is rendered.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Reader {
    pub(super) format: Format,
    pub(super) gzip: bool,
    pub(super) reads: Reads,
}

/// What a reader wants.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Reads {
    /// A [`List`].
    List,
    /// An [`Update`] with everything.
    Everything,
    /// An [`Update`] that begins after this one.
    After(u64),
}

impl<T: Item + JsonSchema + Serialize + PartialEq + Send + Sync + 'static> Feed<T> {
    pub(super) fn new(source: Source<T>) -> Self {
        let id = format!("{:x}", Timestamp::now().as_nanosecond());
        Self { source, id, newest: Mutex::default(), turn: Mutex::default() }
    }

    /// Returns the list as it is now. With `keep`, it is there for the next reader, too.
    pub(super) async fn newest(&self, shared: &Shared, keep: bool) -> Result<Arc<Version<T>>, HttpProblem> {
        let mut newest = self.newest.lock().await;
        // Later changes are not in the list.
        let made = Instant::now();
        let (knowledge, revision) = (shared.knowledge(), shared.revision());
        if let Some(known) = &*newest
            && Arc::ptr_eq(&known.knowledge, &knowledge)
            && known.revision.as_ref().map(Arc::as_ptr) == revision.as_ref().map(Arc::as_ptr)
            && known.ends.is_none_or(|ends| Timestamp::now() < ends)
        {
            return Ok(known.clone());
        }
        let (source, feed) = (self.source, self.id.clone());
        let before = newest.as_ref().map(|version| version.content.clone());
        let make = move || {
            let (items, ends) = match (source, revision.as_deref()) {
                (Source::State(view), revision) => (view(&knowledge, revision), None),
                (Source::Rates(_), None) => (Vec::new(), None),
                (Source::Rates(view), Some(revision)) => {
                    let snapshot = knowledge.snapshot_at(Timestamp::now());
                    (view(revision, &snapshot), rates::next_change(revision, &snapshot))
                }
            };
            let content = match before {
                Some(before) if before.items == items => before,
                before => Arc::new(Content::after(before.as_deref(), feed, items)),
            };
            Version { made, took: made.elapsed(), ends, knowledge, revision, content }
        };
        let version = Arc::new(in_background(make).await?);
        if keep || newest.is_some() {
            *newest = Some(version.clone());
        }
        Ok(version)
    }

    /// Returns a list that includes what the Knowledge Base had at a moment. Watchers of a list that changes all the time share one that is
    /// made less often.
    pub(super) async fn at(&self, shared: &Shared, moment: Instant) -> Result<Arc<Version<T>>, HttpProblem> {
        let _turn = self.turn.lock().await;
        let known = self.newest.lock().await.clone();
        if let Some(known) = known {
            if known.made >= moment {
                return Ok(known);
            }
            let pause = PAUSE.max(known.took * PAUSES_PER_RENDERING);
            tokio::time::sleep(pause.saturating_sub(known.made.elapsed())).await;
        }
        self.newest(shared, true).await
    }

    /// Returns what a reader wants that has the update `since`, as an earlier response named it.
    pub(super) fn reads(&self, since: &str) -> Reads {
        let number = since.strip_prefix(&self.id).and_then(|rest| rest.strip_prefix('.')?.parse().ok());
        number.map_or(Reads::Everything, Reads::After)
    }
}

impl<T: Item + JsonSchema + Serialize + PartialEq + Send + Sync + 'static> Version<T> {
    /// Returns the number of the last update in this list. It grows with each change.
    pub(super) fn number(&self) -> u64 {
        self.content.number
    }

    /// Waits until time alone may have changed the list. For most lists that is never.
    pub(super) async fn may_have_ended(&self) {
        let Some(ends) = self.ends else { return std::future::pending().await };
        let left = Duration::try_from(ends.duration_since(Timestamp::now())).unwrap_or_default();
        tokio::time::sleep(left.min(WAIT_MAX)).await;
    }

    /// Returns the list or the update as a line of JSON.
    pub(super) async fn render(&self, reader: &Reader) -> Result<[Piece; 2], HttpProblem> {
        // The index may have changed although the items have not.
        let index = format!("{{\"index\":{}", self.knowledge.index);
        Ok([Piece::new(index.as_bytes(), reader.gzip), self.content.render(reader).await?])
    }
}

impl<T: Item + JsonSchema + Serialize + PartialEq + Send + Sync + 'static> Content<T> {
    /// Makes the content that follows another one.
    fn after(before: Option<&Self>, feed: String, items: Vec<T>) -> Self {
        let keys: BTreeMap<String, usize> =
            items.iter().enumerate().map(|(at, item)| (item.key(), at)).collect();
        let mut history = VecDeque::new();
        if let Some(before) = before {
            let is_same = |(key, at): (&String, usize)| {
                before.keys.get(key).is_some_and(|known| before.items[*known] == items[at])
            };
            let changed = keys.iter().filter(|(key, at)| !is_same((key, **at))).map(|(key, _)| key);
            let deleted = before.keys.keys().filter(|key| !keys.contains_key(*key));
            history.clone_from(&before.history);
            history.push_back(changed.chain(deleted).cloned().collect());
            while history.len() > HISTORY_MAX
                || history.iter().map(|keys| keys.len()).sum::<usize>() > KEYS_MAX
            {
                history.pop_front();
            }
        }
        let number = before.map_or(0, |before| before.number + 1);
        Self { feed, number, items, keys, history, rendered: Mutex::default() }
    }

    /// Returns the JSON without its beginning, which is the index.
    async fn render(self: &Arc<Self>, reader: &Reader) -> Result<Piece, HttpProblem> {
        let mut rendered = self.rendered.lock().await;
        if let Some(piece) = rendered.get(reader) {
            return Ok(piece.clone());
        }
        let (own, wanted) = (self.clone(), reader.clone());
        let render = move || {
            let mut json = own.json(wanted.reads, wanted.format);
            json.push(b'\n');
            Piece::new(&json[INDEX.len()..], wanted.gzip)
        };
        let piece = in_background(render).await?;
        if rendered.len() < RENDERED_MAX {
            rendered.insert(reader.clone(), piece.clone());
        }
        Ok(piece)
    }

    fn json(&self, reads: Reads, format: Format) -> Vec<u8> {
        let items = || self.items.iter().map(|item| format.apply(item)).collect();
        let json = match reads {
            Reads::List => serde_json::to_vec(&List { index: 0, items: items() }),
            Reads::Everything => serde_json::to_vec(&self.update(true, items(), Vec::new())),
            Reads::After(number) => match self.since(number) {
                None => serde_json::to_vec(&self.update(true, items(), Vec::new())),
                Some(keys) => {
                    let (known, deleted): (Vec<&String>, Vec<&String>) =
                        keys.into_iter().partition(|key| self.keys.contains_key(*key));
                    let mut changed: Vec<usize> = known.into_iter().map(|key| self.keys[key]).collect();
                    changed.sort_unstable();
                    let changed = changed.into_iter().map(|at| format.apply(&self.items[at])).collect();
                    serde_json::to_vec(&self.update(false, changed, deleted.into_iter().cloned().collect()))
                }
            },
        };
        json.expect("the items have text for keys")
    }

    fn update<I>(&self, complete: bool, changed: Vec<I>, deleted: Vec<String>) -> Update<I> {
        let next = format!("{}.{}", self.feed, self.number);
        Update { index: 0, next, complete, changed, deleted }
    }

    /// Returns the keys that have changed after an update; `None` if that is not known any more.
    fn since(&self, number: u64) -> Option<BTreeSet<&String>> {
        let updates = usize::try_from(self.number.checked_sub(number)?).ok()?;
        let first = self.history.len().checked_sub(updates)?;
        Some(self.history.iter().skip(first).flat_map(|keys| keys.iter()).collect())
    }
}

/// Runs `work` in a thread that serves no requests.
pub(super) async fn in_background<R: Send + 'static>(
    work: impl FnOnce() -> R + Send + 'static,
) -> Result<R, HttpProblem> {
    tokio::task::spawn_blocking(work).await.map_err(|_| {
        let message = "the list cannot be made; see the log of the lead";
        HttpProblem::new(StatusCode::INTERNAL_SERVER_ERROR, "Fault", message)
    })
}
