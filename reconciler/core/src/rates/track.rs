//! A rate over time: which signal or feed counts at a moment, and what stands in for one that has ended.

use std::cell::OnceCell;

use jiff::{SignedDuration, Timestamp};
use qonnect_schema::SignalsSpec;
use qonnect_schema::api::Trust;
use qonnect_schema::documents::series::{FeedSeries, Series};

use super::forecast::{self, Forecast};
use super::rate::{Document, Ended, Rate, Source};

/// How long a source that has ended keeps components from moving. Afterwards the next source counts as usual.
pub const STALE_FOR: SignedDuration = SignedDuration::from_hours(24 * forecast::DAYS);

/// The most steps of one series that a forecast has. Four days of quarter hours fit.
const STEPS_MAX: usize = 400;

/// A value in a document of signals.
#[derive(Debug, Clone, Copy)]
pub(super) struct Said<'a, T> {
    pub(super) document: Document<'a>,
    pub(super) value: T,
}

#[derive(Debug, Clone, Copy)]
pub(super) enum Values<'a> {
    Plain(f64),
    Series(&'a Series),
}

/// The signals and the feed for one rate of one cluster.
#[derive(Debug, Clone, Default)]
pub(super) struct Track<'a> {
    /// The first counts first.
    pub(super) said: Vec<Said<'a, Values<'a>>>,
    /// With the factor that converts its currency.
    pub(super) feed: Option<(&'a FeedSeries, f64)>,
    /// That of the feed.
    forecast: OnceCell<Forecast>,
}

impl Document<'_> {
    pub(super) fn is_valid(&self, time: Timestamp) -> bool {
        self.spec.time <= time && self.spec.valid_until.is_none_or(|until| time < until)
    }
}

/// Returns the newest valid value. `said` has the oldest first.
pub(super) fn newest<'a, T: Copy>(said: &[Said<'a, T>], time: Timestamp) -> Option<Rate<'a, T>> {
    let said = said.iter().rev().find(|said| said.document.is_valid(time))?;
    Some(Rate::known(said.value, Source::Signal(said.document)))
}

/// Returns the signal that has ended last, if that was within [`STALE_FOR`].
pub(super) fn ended<'a, T>(said: &[Said<'a, T>], time: Timestamp) -> Option<Ended<'a>> {
    let ends = said.iter().filter_map(|said| Some((said.document, said.document.spec.valid_until?)));
    let last = ends.filter(|(_, end)| *end <= time && time < stale_until(*end)).max_by_key(|(_, end)| *end);
    last.map(|(document, end)| Ended::Signal(document, end))
}

impl<'a> Track<'a> {
    /// Returns the value at `time`, as it is expected at `now`. `typed` is what the node or its `Cluster` says.
    pub(super) fn at(&self, now: Timestamp, time: Timestamp, typed: Option<Rate<'a>>) -> Option<Rate<'a>> {
        let said = self.said.iter().find_map(|said| said.at(now, time));
        let fed = || self.fed(now, time).filter(|_| typed.is_none());
        match said {
            Some(stale) if stale.trust == Trust::Stale => {
                fed().filter(|fed| fed.trust == Trust::Known).or(said)
            }
            Some(_) => said,
            None => typed.or_else(fed),
        }
    }

    /// Returns why a value from the catalog or a default would only stand in for another one.
    pub(super) fn ended(&self, time: Timestamp) -> Option<Ended<'a>> {
        let awaited = self.feed.filter(|(feed, _)| feed.series.values.is_empty());
        ended(&self.said, time).or(awaited.map(|(feed, _)| Ended::Awaited(feed)))
    }

    fn fed(&self, now: Timestamp, time: Timestamp) -> Option<Rate<'a>> {
        let (feed, factor) = self.feed?;
        let rate = match stale_since(feed, now) {
            None => Rate::known(forecast::expected(&feed.series, time, &self.forecast)?, Source::Feed(feed)),
            Some(since) => stale(&feed.series, Source::Feed(feed), since, now)?,
        };
        Some(rate.map(|value| value * factor))
    }

    /// Returns the moments after `now` at which the value may change. Those of series end at `until`.
    pub(super) fn steps(&self, now: Timestamp, until: Timestamp) -> Vec<Timestamp> {
        let mut steps: Vec<Timestamp> = Vec::new();
        let said = self.said.iter().filter_map(|said| match said.value {
            Values::Series(series) => Some(series),
            Values::Plain(_) => None,
        });
        for series in said.chain(self.feed.map(|(feed, _)| &feed.series)).filter(|series| now < series.end())
        {
            let next = (series.index(now) + 1).max(0);
            steps.extend(
                (next..).map(|index| series.begin(index)).take(STEPS_MAX).take_while(|at| *at < until),
            );
        }
        let specs = self.said.iter().map(|said| said.document.spec);
        steps.extend(
            specs.flat_map(|spec| spec.valid_until.into_iter().chain([spec.time])).filter(|at| *at > now),
        );
        steps
    }

    /// Returns values that differ whenever the forecast may: its next step, and when the feed was fetched.
    pub(super) fn version(&self, now: Timestamp) -> (Option<Timestamp>, Option<Timestamp>) {
        let of_signals = self.said.iter().flat_map(|said| {
            let series = if let Values::Series(series) = said.value { Some(series) } else { None };
            edges(said.document.spec).chain(series.into_iter().flat_map(move |series| changes(series, now)))
        });
        let of_feed = self.feed.into_iter().flat_map(|(feed, _)| feed_changes(feed, now));
        (of_signals.chain(of_feed).filter(|at| *at > now).min(), self.feed.map(|(feed, _)| feed.fetched))
    }
}

impl<'a> Said<'a, Values<'a>> {
    fn at(&self, now: Timestamp, time: Timestamp) -> Option<Rate<'a>> {
        let (document, source) = (self.document, Source::Signal(self.document));
        let series = match self.value {
            Values::Plain(value) => return document.is_valid(time).then(|| Rate::known(value, source)),
            Values::Series(series) => series,
        };
        if document.is_valid(time) && (series.at(time).is_some() || time > now && series.at(now).is_some()) {
            return Some(Rate::known(forecast::expected(series, time, &OnceCell::new())?, source));
        }
        let since = values_end(series, time)?.min(document.spec.valid_until.unwrap_or(Timestamp::MAX));
        stale(series, source, since, time).filter(|_| document.spec.time <= time)
    }
}

/// Returns since when a feed's series is stale; `None` while it is fresh.
pub fn stale_since(feed: &FeedSeries, now: Timestamp) -> Option<Timestamp> {
    let is_fresh = now < feed.fresh_until && feed.series.at(now).is_some();
    (!is_fresh).then(|| values_end(&feed.series, now).unwrap_or(feed.fetched).min(feed.fresh_until))
}

/// Returns the end of the last value up to a time.
fn values_end(series: &Series, time: Timestamp) -> Option<Timestamp> {
    forecast::last_value(series, series.index(time)).map(|(last, _)| series.begin(last + 1))
}

fn stale<'a>(series: &Series, source: Source<'a>, since: Timestamp, time: Timestamp) -> Option<Rate<'a>> {
    if time >= stale_until(since) {
        return None;
    }
    let value = forecast::mean_before(series, since)?;
    Some(Rate { value, source, trust: Trust::Stale, ended: Some(Ended::Series(since)) })
}

fn stale_until(since: Timestamp) -> Timestamp {
    since.checked_add(STALE_FOR).unwrap_or(Timestamp::MAX)
}

/// Returns when a document begins, ends, and ceases to be stale.
pub(super) fn edges(spec: &SignalsSpec) -> impl Iterator<Item = Timestamp> + use<> {
    spec.valid_until.into_iter().flat_map(|until| [until, stale_until(until)]).chain([spec.time])
}

/// Returns the next step of a series, and when it ceases to be stale.
pub(super) fn changes(series: &Series, now: Timestamp) -> impl Iterator<Item = Timestamp> + use<> {
    let next = (now < series.end()).then(|| series.begin((series.index(now) + 1).max(0)));
    next.into_iter().chain(values_end(series, now).map(stale_until))
}

pub(super) fn feed_changes(feed: &FeedSeries, now: Timestamp) -> impl Iterator<Item = Timestamp> + use<> {
    changes(&feed.series, now).chain([feed.fresh_until, stale_until(feed.fresh_until)])
}
