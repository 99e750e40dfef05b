//! One round of requests to a provider, and the update that its answers give.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use jiff::Timestamp;
use jiff::fmt::rfc2822::DateTimeParser;
use qonnect_schema::backoff;
use qonnect_schema::documents::series::FeedSeries;

use super::Zone;
use super::config::{Feed, Provider};
use super::grid::{self, BACK, DAY, Points, time};
use super::providers::Request;
use super::state::{FeedState, FeedUpdate, Fetched, Status, Update};
use crate::text::name_first;

/// The most series of one feed. With the limit of steps, this keeps an entry of the log below 2 MiB.
pub(super) const ZONES_MAX: usize = 100;

/// After this many zones in a row without an answer the round ends, because each waits for its timeout.
const UNANSWERED_MAX: u32 = 3;

/// The longest `Retry-After` that counts. Quotas are by the day at most, and a wrong header must not stop a feed for ever.
const RETRY_AFTER_MAX: i64 = DAY;

/// The wait after the first failed round. It doubles up to `every`, so an outage costs five extra rounds in an hourly feed.
const RETRY_FIRST: Duration = Duration::from_secs(120);

/// The most rounds within `every` for a document that ends soon.
const ROUNDS_MAX: u32 = 4;

/// How many zones an event names.
pub(super) const NAMED_MAX: usize = 5;

/// How many characters of the `source` of a document are shown.
const SOURCE_MAX: usize = 80;

const IMPLAUSIBLE: &str = "the document has a value that cannot be right: give electricity per kWh, not per MWh, nodes per \
                           hour and intensities in g/kWh, and check the currency in `fleet.yaml`";

const NO_VALUE: &str = "the answer has no plausible value for the present: check the provider's status, the zones, and the \
                        clock of the leader";

/// What came of a request.
#[derive(Debug, Clone)]
pub enum Answer {
    /// The body of a successful response.
    Body(Vec<u8>),
    /// Any other response, with its header `Retry-After`.
    Status { code: u16, retry_after: Option<String> },
    /// Why there is no response, with the way out. It contains neither a token nor a URL.
    Failed(String),
}

/// Hands out requests and takes their answers.
pub struct Round {
    name: String,
    feed: Feed,
    zones: BTreeSet<Zone>,
    /// About what a dollar costs in the currency of the fleet.
    per_dollar: f64,
    /// What an answer may repeat, and nobody may see.
    secrets: Vec<String>,
    /// True if the round is for new zones or settings, ahead of the schedule.
    is_early: bool,
    requests: VecDeque<Request>,
    points: BTreeMap<Zone, Points>,
    /// In the order of the requests. Without a zone, a problem is one of all zones.
    problems: Vec<(Option<Zone>, String)>,
    unanswered: u32,
    /// When the provider wants to be asked again.
    retry_at: Option<Timestamp>,
}

impl Round {
    /// Plans a round, and notes in `status` that it has begun. It counts as failed until it ends, in case its leader is lost.
    pub(super) fn begin(
        (name, feed): (&str, &Feed),
        zones: BTreeSet<Zone>,
        per_dollar: f64,
        state: &FeedState,
        status: &mut Status,
        now: Timestamp,
    ) -> Self {
        let is_one_request = feed.provider == Provider::Signals;
        let asked: BTreeSet<Zone> =
            zones.iter().take(if is_one_request { usize::MAX } else { ZONES_MAX }).cloned().collect();
        let requests = feed.requests(&asked, state, now);
        let is_early = now < status.next;
        status.tries = status.tries.saturating_add(1);
        status.begun = now;
        let pauses: Duration = requests.iter().map(|request| request.pause).sum();
        status.next = after(now, pauses + retry(feed, status.tries));
        status.earliest = status.next;
        Self {
            name: name.into(),
            feed: feed.clone(),
            zones,
            per_dollar,
            secrets: feed.secrets(),
            is_early,
            requests,
            points: BTreeMap::new(),
            problems: Vec::new(),
            unanswered: 0,
            retry_at: None,
        }
    }

    pub fn name(&self) -> &str {
        &self.name
    }

    pub fn feed(&self) -> &Feed {
        &self.feed
    }

    /// Keeps the token of the requests out of the update.
    pub fn hide(&mut self, token: String) {
        self.secrets.insert(0, token);
    }

    /// Returns the next request. `None`: the round can end.
    pub fn next_request(&mut self) -> Option<Request> {
        self.requests.pop_front()
    }

    pub fn answered(&mut self, request: &Request, answer: Answer, now: Timestamp) {
        self.unanswered = if matches!(answer, Answer::Failed(_)) { self.unanswered + 1 } else { 0 };
        let problem = match answer {
            Answer::Body(body) => match request.format.parse(&body, &self.zones, self.per_dollar, now) {
                Ok(read) => return self.keep(read),
                Err(problem) => problem.into(),
            },
            Answer::Status { code, retry_after } => {
                let asked = retry_after.and_then(|header| retry_time(&header, now));
                self.retry_at = asked.or((code == 429).then(|| after(now, self.feed.every.as_duration())));
                format!("the provider answers with status {code}: {}", advice(code))
            }
            Answer::Failed(why) => {
                // One zone that hangs must not use up the patience for all others.
                self.requests.retain(|later| later.format.zone() != request.format.zone());
                why
            }
        };
        let gives_up = self.retry_at.is_some() || self.unanswered >= UNANSWERED_MAX;
        if gives_up {
            self.requests.clear();
        }
        self.problems.push((request.format.zone().filter(|_| !gives_up).cloned(), problem));
    }

    /// Adds points. Earlier answers win, because measurements are asked for before forecasts.
    fn keep(&mut self, read: Vec<(Zone, Points)>) {
        for (zone, mut points) in read {
            if let Some(mut earlier) = self.points.remove(&zone) {
                points.step = points.step.min(earlier.step);
                points.values.append(&mut earlier.values);
            }
            self.points.insert(zone, points);
        }
    }

    /// Returns the new values, and when to ask again.
    pub fn end(self, fetched: &Fetched, now: Timestamp) -> Update {
        let Some(state) = fetched.0.get(&self.name) else { return Update::default() };
        let series = self.series(state, now);
        let is_delivered = |zone: &Zone| series.iter().any(|(delivered, _)| delivered == zone);
        // A document need not have every name of every cluster. It owes those that it has had.
        let is_document = self.feed.provider == Provider::Signals;
        let mut lacking: Vec<&Zone> = self.zones.iter().filter(|zone| !is_delivered(zone)).collect();
        let has_values = !series.is_empty() || !state.series.is_empty();
        if is_document && has_values {
            lacking.retain(|zone| state.get(zone).is_some() || self.points.contains_key(*zone));
        }
        // By then the catalog counts, and an event has said so.
        let is_gone = |zone: &Zone| {
            state
                .get(zone)
                .is_some_and(|old| old.fresh_until.as_millisecond() + BACK + DAY < now.as_millisecond())
        };
        let dropped =
            lacking.iter().copied().filter(|zone| is_document && !series.is_empty() && is_gone(zone));
        let dropped: Vec<Zone> = dropped.cloned().collect();

        let mut status = state.status.clone();
        status.answered.clone_from(&state.status.asked);
        // The cause of the latest outage is the news.
        let worst = lacking.iter().copied().max_by_key(|zone| state.get(zone).map(|old| old.fetched));
        let (had, never): (Vec<&Zone>, Vec<&Zone>) =
            lacking.iter().copied().partition(|zone| state.get(zone).is_some());
        status.failing = had.into_iter().chain(never.into_iter().take(ZONES_MAX)).cloned().collect();
        status.problem = worst.map(|zone| self.problem(zone)).unwrap_or_default();
        status.failing.retain(|zone| !dropped.contains(zone));
        let missing: BTreeSet<&str> =
            lacking.iter().filter(|zone| state.get(zone).is_none()).map(|zone| zone.1.as_str()).collect();
        let since = status.missing.take().map_or(now, |(since, _)| since.min(now));
        status.missing = (!missing.is_empty()).then(|| (since, name_first(missing, NAMED_MAX)));
        self.schedule(&mut status, series.is_empty() && !lacking.is_empty(), now);
        let update = FeedUpdate { status, dropped, series };
        Update { feeds: BTreeMap::from([(self.name.clone(), Some(update))]), notices: Vec::new() }
    }

    fn series(&self, state: &FeedState, now: Timestamp) -> Vec<(Zone, FeedSeries)> {
        let mut room = ZONES_MAX.saturating_sub(state.all().count());
        let series = self.points.iter().filter_map(|(zone, points)| {
            let (series, fresh_until) = grid::series(points, self.feed.every, now)?;
            let stored = state.get(zone).map(|stored| &stored.series);
            if stored.is_none() {
                room = room.checked_sub(1)?;
            }
            let series = grid::news(stored, &series);
            let mut fed = FeedSeries { series, fetched: now, fresh_until, ..self.feed.origin(zone) };
            if let Some((written, source)) = &points.document {
                fed.time = Some(*written);
                let source = self.shown(source);
                if !source.is_empty() {
                    fed.source = format!("{} ({source})", fed.source);
                }
            }
            Some((zone.clone(), fed))
        });
        series.collect()
    }

    /// Returns a text of a document as one short line, without secrets and without what a terminal or Markdown would act on.
    fn shown(&self, text: &str) -> String {
        let secrets = self.secrets.iter().filter(|secret| !secret.is_empty());
        let text = secrets.fold(text.to_owned(), |text, secret| text.replace(secret.as_str(), "…"));
        let words = text.split(|c: char| !c.is_alphanumeric() && !".,-/'%+…".contains(c));
        let words: Vec<&str> = words.filter(|word| !word.is_empty()).collect();
        words.join(" ").chars().take(SOURCE_MAX).collect()
    }

    /// Returns why the round has no values for a zone.
    fn problem(&self, zone: &Zone) -> String {
        let mut problems = self.problems.iter();
        let own = problems.find(|(of, _)| of.as_ref().is_none_or(|of| of == zone));
        let count =
            if self.feed.provider == Provider::Signals { self.points.len() } else { self.zones.len() };
        match own {
            // A key without the forecast is refused in every round. That is not why the latest value is useless.
            Some((_, problem)) if !self.points.contains_key(zone) => problem.clone(),
            _ if self.points.get(zone).is_some_and(|points| points.has_implausible) => IMPLAUSIBLE.into(),
            _ if count > ZONES_MAX => {
                format!("a feed has at most {ZONES_MAX} zones: choose them with `zones`")
            }
            _ => NO_VALUE.into(),
        }
    }

    fn schedule(&self, status: &mut Status, has_failed: bool, now: Timestamp) {
        if !has_failed && !self.is_early {
            status.tries = 0;
        }
        let wait = if status.tries == 0 { self.feed.pause() } else { retry(&self.feed, status.tries) };
        status.earliest = after(now, wait).max(self.retry_at.unwrap_or(now));
        let every = self.feed.every.as_duration();
        // A document that ends before the next round is read again then, or it would be stale for a part of each round.
        let ends = self.points.values().filter_map(|points| points.until).min().map_or(Timestamp::MAX, time);
        let regular = ends.clamp(after(status.begun, every / ROUNDS_MAX), after(status.begun, every));
        status.next = if has_failed { status.earliest } else { status.earliest.max(regular) };
    }
}

fn retry(feed: &Feed, tries: u32) -> Duration {
    backoff::after_failures(tries, RETRY_FIRST, feed.every.as_duration())
}

fn after(now: Timestamp, wait: Duration) -> Timestamp {
    now.checked_add(wait).unwrap_or(Timestamp::MAX)
}

/// Reads the header `Retry-After`, which has seconds or a date.
fn retry_time(header: &str, now: Timestamp) -> Option<Timestamp> {
    let now = now.as_millisecond();
    let at = match header.trim().parse::<i64>() {
        Ok(seconds) => now.saturating_add(seconds.saturating_mul(1000)),
        Err(_) => DateTimeParser::new().parse_timestamp(header).ok()?.as_millisecond(),
    };
    Some(time(at.clamp(now, now + RETRY_AFTER_MAX)))
}

fn advice(code: u16) -> &'static str {
    match code {
        300..=399 => "leads follow no redirect, so set `url` to its target",
        401 | 403 => "check the token, and list the zones of your licence in `zones`",
        429 => "its rate limit is reached, so raise `every` if this lasts",
        400..=499 => "check `url` and the zones of the clusters, or list the zones that it knows in `zones`",
        _ => "the leader goes on asking",
    }
}
