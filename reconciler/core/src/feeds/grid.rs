//! Turns the points of an answer into a series of bounded size, and joins it to the stored one. Times are milliseconds.

use std::collections::BTreeMap;

use jiff::Timestamp;
use qonnect_schema::documents::series::Series;
use qonnect_schema::units::Span;

pub(super) const MINUTE: i64 = 60_000;
pub(super) const HOUR: i64 = 60 * MINUTE;
pub(super) const DAY: i64 = 24 * HOUR;

/// How far a series reaches back, and in how many steps at most. The forecast needs a week, which has 672 quarter hours.
pub(super) const BACK: i64 = 7 * DAY;
const BACK_STEPS_MAX: i64 = 700;

/// How far a series reaches ahead, and in how many steps at most. No provider forecasts much further.
pub(super) const AHEAD: i64 = 2 * DAY;
const AHEAD_STEPS_MAX: i64 = 300;

/// How long ago the newest value of a provider may have ended. Measured intensities are up to two hours late.
const LAG_MAX: i64 = 3 * HOUR;

/// After this many rounds without values a series is stale.
const ROUNDS_MISSED_MAX: i64 = 3;

/// Lets the round that is due at the end of the freshness finish first.
const GRACE: i64 = 5_000;

/// The values of one zone in the answers of a round.
#[derive(Debug, Clone, Default, PartialEq)]
pub(super) struct Points {
    /// How long each value holds.
    pub(super) step: i64,
    /// By the time at which each begins.
    pub(super) values: BTreeMap<i64, f64>,
    /// When the provider says that they end.
    pub(super) until: Option<i64>,
    /// The `time` and the `source` of a document, as it has them.
    pub(super) document: Option<(Timestamp, String)>,
    /// True if a document has values that cannot be right.
    pub(super) has_implausible: bool,
}

pub(super) fn time(millisecond: i64) -> Timestamp {
    Timestamp::from_millisecond(millisecond).unwrap_or(Timestamp::MAX)
}

/// Returns the series, and until when it is fresh. `None`: the points say nothing about the present.
///
/// The newest value is held over gaps until then. Otherwise a provider without a forecast would be stale between two rounds.
pub(super) fn series(points: &Points, every: Span, now: Timestamp) -> Option<(Series, Timestamp)> {
    let (now, every) = (now.as_millisecond(), every.0 as i64);
    let own = points.step.clamp(1000, 366 * DAY);
    let (newest, mut held) = points.values.range(..=now).next_back().map(|(at, value)| (*at, *value))?;
    let too_late = newest + own + LAG_MAX;
    let until = points.until.unwrap_or(i64::MAX);
    if too_late < now || until <= now {
        return None;
    }
    let fresh_until =
        (now + ROUNDS_MISSED_MAX * every + GRACE).min(too_late + every + 10 * MINUTE).min(until);

    // Finer steps are averaged, so that the limit of steps leaves room for the time to the next rounds.
    let least = (every / 4).min(15 * MINUTE);
    let step = own * ((least + own - 1) / own).max(1);
    let origin = newest.rem_euclid(own);
    let cell = |at: i64| (at - origin).div_euclid(step);
    let first = cell(now - BACK.min(BACK_STEPS_MAX * step));
    let end = (now + AHEAD.min(AHEAD_STEPS_MAX * step)).min(until - 1);
    let mut sums: BTreeMap<i64, (f64, f64)> = BTreeMap::new();
    for (at, value) in points.values.range(origin + first * step..=end) {
        let (sum, count) = sums.entry(cell(*at)).or_default();
        *sum += value;
        *count += 1.0;
    }
    let held_over = cell(newest)..=cell(fresh_until - 1);
    let last = sums.keys().copied().fold(*held_over.end(), i64::max);
    let values = (first..=last).map(|index| {
        let value = sums.get(&index).map(|(sum, count)| rounded(sum / count));
        if !held_over.contains(&index) {
            return value;
        }
        held = value.unwrap_or(rounded(held));
        Some(held)
    });
    let values = values.collect();
    Some((Series { start: time(origin + first * step), step: Span(step as u64), values }, time(fresh_until)))
}

/// Keeps the numbers in the log short.
fn rounded(value: f64) -> f64 {
    (value * 1e6).round() / 1e6
}

/// Returns a series without its beginning that the stored one has already.
pub(super) fn news(stored: Option<&Series>, new: &Series) -> Series {
    let stored = stored.filter(|stored| stored.step == new.step);
    let is_known = |index: &i64| {
        let value = new.value(*index);
        value.is_none() || value == stored.and_then(|stored| stored.at(new.begin(*index)))
    };
    // The last value stays, because it says where the series ends.
    let known = (0..new.values.len() as i64 - 1).take_while(is_known).count();
    Series { start: new.begin(known as i64), step: new.step, values: new.values[known..].to_vec() }
}

/// Returns the new series with the stored values before it and in its gaps, as far as a series reaches back.
///
/// The state machine calls this, so all leads of a level must get the same result.
pub(super) fn merge(stored: Option<&Series>, new: &Series, now: Timestamp) -> Series {
    let back = BACK.min(BACK_STEPS_MAX.saturating_mul(new.step_ms()));
    let end = new.values.len() as i64;
    let value = |index: i64| new.value(index).or_else(|| stored?.at(new.begin(index)));
    let oldest = new.index(time(now.as_millisecond() - back)).max(end - BACK_STEPS_MAX - AHEAD_STEPS_MAX - 2);
    let first = (oldest..end).find(|index| value(*index).is_some()).unwrap_or(0);
    Series { start: new.begin(first), step: new.step, values: (first..end).map(value).collect() }
}
