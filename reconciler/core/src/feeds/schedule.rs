//! Decides which feed is asked for which zones, and when.

use std::collections::BTreeSet;
use std::sync::Arc;

use jiff::{SignedDuration, Timestamp};
use qonnect_schema::SnapshotSpec;
use qonnect_schema::documents::series::{FeedSeries, Feeds, Varying};
use qonnect_schema::revision::Revision;
use sha2::{Digest, Sha256};

use super::config::{self, Feed, Provider};
use super::round::Round;
use super::state::{FeedState, FeedUpdate, Fetched, Status, Update};
use super::{Zone, grid, health, plausible};
use crate::rates;

/// If the last round began further in the future, the clock was set back, and the times of the schedule mean nothing.
const SKEW_MAX: SignedDuration = SignedDuration::from_mins(5);

/// No rule waits this long. Such a time was read from a clock that jumped during a round.
const WAIT_MAX: SignedDuration = SignedDuration::from_hours(25);

/// What the clusters of a fleet could use.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Zones {
    /// The grids and bidding zones that providers are asked for.
    pub asked: BTreeSet<Zone>,
    /// All names under which a `Signals` document can give a rate to a cluster.
    pub named: BTreeSet<Zone>,
    /// About what a dollar costs in the currency of the fleet. `None`: it names none, and prices are bounded like dollars.
    pub per_dollar: Option<f64>,
}

impl Zones {
    pub fn of(revision: &Revision, snapshot: &SnapshotSpec) -> Self {
        let mut zones = Self { per_dollar: plausible::per_dollar(&revision.fleet), ..Self::default() };
        for cluster in revision.clusters.values() {
            let grid = rates::grid_zone(revision, snapshot, cluster);
            zones.asked.extend(grid.map(|zone| (Varying::GridIntensity, zone)));
            for rate in [Varying::Price, Varying::Electricity, Varying::GridIntensity] {
                let names = rates::names(revision, snapshot, cluster, rate);
                zones.named.extend(names.into_iter().map(|name| (rate, name)));
            }
        }
        zones.asked.extend(zones.named.iter().filter(|zone| zone.0 == Varying::Electricity).cloned());
        zones
    }
}

/// Returns the rounds that are due, and the update that has to be in the log before they begin. It also has the events about the health
/// of feeds, and drops those that have left the configuration. `running` names the feeds whose rounds have not ended.
pub fn begin(
    feeds: &[Feed],
    zones: &Zones,
    fetched: &Fetched,
    running: &BTreeSet<String>,
    now: Timestamp,
) -> (Update, Vec<Round>) {
    let names = config::names(feeds);
    let (mut update, mut rounds) = (Update::default(), Vec::new());
    update
        .feeds
        .extend(fetched.0.keys().filter(|name| !names.contains(name)).map(|name| (name.clone(), None)));
    let unknown = FeedState::default();
    for (rank, ((name, feed), own)) in names.iter().zip(feeds).zip(shares(feeds, zones, fetched)).enumerate()
    {
        let known = fetched.0.get(name);
        let state = known.unwrap_or(&unknown);
        if known.is_none() && own.is_empty() {
            continue;
        }
        let (mut status, mut dropped) = (Status { rank, ..state.status.clone() }, Vec::<Zone>::new());
        update.notices.extend(health::check(name, state, &mut status, now));
        let asked = digest(feed, &own);
        if !running.contains(name) && is_due(&status, &asked, now) {
            status.asked = asked;
            dropped.extend(state.all().map(|(zone, _)| zone).filter(|zone| !own.contains(zone)));
            status.failing.retain(|zone| !dropped.contains(zone));
            let per_dollar = zones.per_dollar.unwrap_or(1.0);
            rounds.push(Round::begin((name.as_str(), feed), own, per_dollar, state, &mut status, now));
        }
        let series = relicensed(feed, state, &dropped);
        if status != state.status || !series.is_empty() {
            update.feeds.insert(name.clone(), Some(FeedUpdate { status, dropped, series }));
        }
    }
    (update, rounds)
}

/// Adds a series without values for each zone whose feed has not been asked for it yet, as after a restore or for a new cluster.
///
/// Otherwise the catalog would move components, and the feed would move them again seconds later.
pub(crate) fn await_first_values(feeds: &[Feed], zones: &Zones, fetched: &Fetched, series: &mut Feeds) {
    for ((name, feed), own) in config::names(feeds).iter().zip(feeds).zip(shares(feeds, zones, fetched)) {
        if fetched.0.get(name).is_some_and(|state| state.status.answered == digest(feed, &own)) {
            continue;
        }
        let awaited = Arc::new(FeedSeries { source: name.clone(), is_open: true, ..FeedSeries::default() });
        for (rate, zone) in own {
            series.entry(rate).or_default().entry(zone).or_insert_with(|| awaited.clone());
        }
    }
}

/// Returns the zones that each feed is asked for. The first feed that covers a zone gets it.
fn shares(feeds: &[Feed], zones: &Zones, fetched: &Fetched) -> Vec<BTreeSet<Zone>> {
    let mut taken = BTreeSet::<Zone>::new();
    let share = |(name, feed): (String, &Feed)| {
        let is_document = feed.provider == Provider::Signals;
        let all = if is_document { &zones.named } else { &zones.asked };
        let own: BTreeSet<Zone> =
            all.iter().filter(|zone| feed.covers(zone) && !taken.contains(*zone)).cloned().collect();
        // Only its answer shows which zones a document has.
        let has = |zone: &Zone| fetched.0.get(&name).is_some_and(|state| state.get(zone).is_some());
        taken.extend(own.iter().filter(|zone| !is_document || has(zone)).cloned());
        own
    };
    config::names(feeds).into_iter().zip(feeds).map(share).collect()
}

/// Returns the series for which `publish` has changed, without new values. That must not wait for the provider.
fn relicensed(feed: &Feed, state: &FeedState, dropped: &[Zone]) -> Vec<(Zone, FeedSeries)> {
    let changed = state.all().filter_map(|(zone, stored)| {
        let is_open = feed.origin(&zone).is_open;
        (is_open != stored.is_open && !dropped.contains(&zone)).then(|| {
            let series = grid::news(Some(&stored.series), &stored.series);
            (zone, FeedSeries { series, is_open, ..FeedSeries::clone(stored) })
        })
    });
    changed.collect()
}

fn is_due(status: &Status, asked: &str, now: Timestamp) -> bool {
    now >= status.next
        || (status.asked != asked && now >= status.earliest)
        || status.begun.duration_since(now) > SKEW_MAX
        || status.next.duration_since(now) > WAIT_MAX
}

/// Returns a text that changes with what a round asks. The path of the token is left out, because it may differ between leads.
fn digest(feed: &Feed, zones: &BTreeSet<Zone>) -> String {
    let asked = serde_json::to_vec(&(&feed.url, feed.every, feed.publish, zones));
    hex::encode(&Sha256::digest(asked.expect("texts have a JSON form"))[..4])
}
