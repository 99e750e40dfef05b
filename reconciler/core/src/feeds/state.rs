//! What the Knowledge Base holds of feeds, and the entries of the log that change it.
//!
//! The leader decides about schedules and events, and the log holds the result. So these rules can change without a new level.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use jiff::Timestamp;
use qonnect_schema::api::EventSeverity;
use qonnect_schema::documents::series::{FeedSeries, Feeds};
use serde::{Deserialize, Serialize};

use super::{Zone, grid};

/// The schedule and the values of each feed, by its name.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Fetched(pub(super) BTreeMap<String, FeedState>);

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct FeedState {
    pub(super) status: Status,
    pub(super) series: Feeds,
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Status {
    /// The position in the configuration.
    pub(super) rank: usize,
    /// A digest of the settings and zones of the last round.
    pub(super) asked: String,
    /// The same of the last round that has ended.
    pub(super) answered: String,
    /// When the last round began.
    pub(super) begun: Timestamp,
    /// When the next round is due.
    pub(super) next: Timestamp,
    /// No round begins before this time, not even for new zones.
    pub(super) earliest: Timestamp,
    /// The rounds since the last one that was on schedule and delivered. Each doubles the wait for an extra round.
    pub(super) tries: u32,
    /// What went wrong in the last round, with the way out.
    pub(super) problem: String,
    /// Since when there are zones for which the feed has never delivered, and their names.
    pub(super) missing: Option<(Timestamp, String)>,
    /// The zones for which the last round has given no values.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub(super) failing: BTreeSet<Zone>,
    /// What the last event has said.
    pub(super) health: Health,
    /// The zones whose outage an event has reported.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub(super) told: BTreeSet<Zone>,
    /// The causes that events have named for this outage, and when.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) causes: Vec<(Timestamp, String)>,
    /// When an event has last said that an outage has lasted so long that the catalog counts.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) given_up: Option<Timestamp>,
}

/// The state of a feed, from the best to the worst.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) enum Health {
    #[default]
    Fresh,
    /// Some zones have never had a value. This may last, and must not hide a later outage of the others.
    Missing,
    Stale,
}

/// One entry of the log.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Update {
    /// By name of the feed. `None` drops the feed.
    pub(super) feeds: BTreeMap<String, Option<FeedUpdate>>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub notices: Vec<Notice>,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(super) struct FeedUpdate {
    pub(super) status: Status,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) dropped: Vec<Zone>,
    /// Each series from its first new value on.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) series: Vec<(Zone, FeedSeries)>,
}

/// An event about a feed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Notice {
    pub severity: EventSeverity,
    pub reason: String,
    pub feed: String,
    pub message: String,
}

impl Fetched {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the series of all feeds. Where two have the same zone, the first in the configuration counts.
    pub fn series(&self) -> Feeds {
        let mut states: Vec<&FeedState> = self.0.values().collect();
        states.sort_by_key(|state| state.status.rank);
        let mut all = Feeds::new();
        for ((rate, name), series) in states.into_iter().flat_map(FeedState::all) {
            all.entry(rate).or_default().entry(name).or_insert_with(|| series.clone());
        }
        all
    }

    /// Returns whether a plan on these feeds can differ from one on the others.
    pub(crate) fn plans_differ(&self, other: &Self) -> bool {
        let [ours, theirs] = [self, other].map(|all| all.0.values().map(|state| &state.status.answered));
        !ours.eq(theirs) || self.series() != other.series()
    }

    /// Returns the name of each feed, and whether it lacks current values for a zone.
    pub fn staleness(&self) -> impl Iterator<Item = (&str, bool)> {
        self.0.iter().map(|(name, state)| (name.as_str(), state.status.health != Health::Fresh))
    }

    pub fn apply(&mut self, update: &Update) {
        for (name, update) in &update.feeds {
            match update {
                Some(update) => self.0.entry(name.clone()).or_default().apply(update),
                None => drop(self.0.remove(name)),
            }
        }
    }
}

impl FeedState {
    pub(super) fn all(&self) -> impl Iterator<Item = (Zone, &Arc<FeedSeries>)> {
        self.series
            .iter()
            .flat_map(|(rate, named)| named.iter().map(move |(name, series)| ((*rate, name.clone()), series)))
    }

    pub(super) fn get(&self, (rate, name): &Zone) -> Option<&FeedSeries> {
        self.series.get(rate)?.get(name).map(Arc::as_ref)
    }

    fn apply(&mut self, update: &FeedUpdate) {
        self.status = update.status.clone();
        for (rate, name) in &update.dropped {
            self.series.entry(*rate).or_default().remove(name);
        }
        for (zone, new) in &update.series {
            let series = grid::merge(self.get(zone).map(|old| &old.series), &new.series, new.fetched);
            let merged = Arc::new(FeedSeries { series, ..new.clone() });
            self.series.entry(zone.0).or_default().insert(zone.1.clone(), merged);
        }
        self.series.retain(|_, named| !named.is_empty());
    }
}

impl Update {
    pub fn is_empty(&self) -> bool {
        self.feeds.is_empty()
    }
}
