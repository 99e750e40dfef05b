//! What is expected of a series where it has no value: its daily pattern, and the last deviation from it, which fades.

use std::cell::OnceCell;

use jiff::{SignedDuration, Timestamp};
use qonnect_schema::documents::series::Series;

const HOUR_MS: i64 = 3_600_000;
const DAY_MS: i64 = 24 * HOUR_MS;

/// How many days the pattern and the mean look back.
pub(super) const DAYS: i64 = 7;

/// The least and the largest share of a deviation that is left after an hour. Prices return to their pattern within hours, and the wind
/// within days.
const PERSISTENCE: (f64, f64) = (0.5, 0.99);

/// What a series is expected to do after its last value.
#[derive(Debug, Clone)]
pub(super) struct Forecast {
    /// The step of the last value.
    last: i64,
    /// For that hour and the 23 after it: the mean of the same hour in the days before.
    pattern: [f64; 24],
    deviation: f64,
    /// The share of the deviation that is left after an hour.
    persistence: f64,
}

/// Returns the value at a time. In a gap the value before it holds, and after the end `forecast` counts.
pub(super) fn expected(series: &Series, time: Timestamp, forecast: &OnceCell<Forecast>) -> Option<f64> {
    let index = series.index(time);
    if index < series.values.len() as i64 {
        return last_value(series, index).map(|(_, value)| value);
    }
    let last = last_value(series, index)?;
    let Forecast { last, pattern, deviation, persistence } =
        forecast.get_or_init(|| Forecast::fit(series, last));
    let hours = ((index - last).saturating_mul(series.step_ms()) / HOUR_MS) as usize;
    // `powf` may differ between machines.
    let left = (0..hours.min(24 * DAYS as usize)).fold(*deviation, |deviation, _| deviation * persistence);
    Some(pattern[hours % 24] + left)
}

impl Forecast {
    fn fit(series: &Series, (last, value): (i64, f64)) -> Self {
        let hours_ago = |hours: i64| series.value(last + (-hours * HOUR_MS).div_euclid(series.step_ms()));
        let week: Vec<Option<f64>> = (0..=DAYS * 24).map(hours_ago).collect();
        let pattern: [f64; 24] = std::array::from_fn(|hour| {
            mean(week[24 - hour..].iter().step_by(24).flatten().copied()).unwrap_or(value)
        });
        let deviation = |ago: usize| Some(week[ago]? - pattern[(24 - ago % 24) % 24]);
        // Regresses each deviation on that of two hours before, which is less noisy than the last hour.
        let pairs = (2..week.len()).filter_map(|ago| deviation(ago - 2).zip(deviation(ago)));
        let (product, square) = pairs.fold((0.0, 0.0), |(product, square), (later, earlier)| {
            (product + later * earlier, square + earlier * earlier)
        });
        let fitted = if square > 1e-18 { f64::max(product / square, 0.0).sqrt() } else { 1.0 };
        Self {
            last,
            pattern,
            deviation: value - pattern[0],
            persistence: fitted.clamp(PERSISTENCE.0, PERSISTENCE.1),
        }
    }
}

/// Returns the last step up to `index` that has a value.
pub(super) fn last_value(series: &Series, index: i64) -> Option<(i64, f64)> {
    let last = index.min(series.values.len() as i64 - 1);
    (0..=last).rev().find_map(|index| Some((index, series.value(index)?)))
}

/// Returns the mean of the week before a time.
pub(super) fn mean_before(series: &Series, end: Timestamp) -> Option<f64> {
    let last = series.index(end.checked_sub(SignedDuration::from_millis(1)).ok()?);
    let first = (last - DAYS * DAY_MS / series.step_ms()).max(-1) + 1;
    mean((first.min(last)..=last).filter_map(|index| series.value(index)))
}

fn mean(values: impl Iterator<Item = f64>) -> Option<f64> {
    let (sum, count) = values.fold((0.0, 0.0), |(sum, count), value| (sum + value, count + 1.0));
    (count > 0.0).then(|| sum / count)
}

#[cfg(test)]
mod tests {
    use qonnect_schema::units::Span;

    use super::*;

    fn hourly(values: impl Iterator<Item = f64>) -> Series {
        Series {
            start: Timestamp::UNIX_EPOCH,
            step: Span::from_secs(3600),
            values: values.map(Some).collect(),
        }
    }

    fn after(series: &Series, hours: i64) -> Option<f64> {
        expected(series, series.begin(series.values.len() as i64 - 1 + hours), &OnceCell::new())
    }

    #[test]
    fn a_daily_pattern_goes_on() {
        let series = hourly((0..=8 * 24).map(|hour| f64::from(100 + hour % 24)));
        assert_eq!([0, 1, 23, 24].map(|hours| after(&series, hours).unwrap()), [100.0, 101.0, 123.0, 100.0]);
    }

    #[test]
    fn a_deviation_fades_as_fast_as_those_of_the_last_week() {
        let with =
            |high: fn(i32) -> bool| hourly((0..=8 * 24).map(|hour| if high(hour) { 200.0 } else { 100.0 }));
        let (spikes, calm) = (with(|hour| hour % 32 == 0), with(|hour| hour > 7 * 24));
        assert!(after(&spikes, 3).unwrap() < 120.0 && after(&calm, 3).unwrap() > 180.0);
    }

    #[test]
    fn without_a_day_of_history_the_last_value_holds() {
        let series = hourly([5.0, 7.0].into_iter());
        assert_eq!((after(&series, 4), after(&series, -2)), (Some(7.0), None));
    }

    #[test]
    fn the_mean_covers_the_last_week_only() {
        let series = hourly((0..14 * 24).map(|hour| if hour < 7 * 24 { 900.0 } else { 100.0 }));
        assert_eq!(mean_before(&series, series.end()), Some(100.0));
    }
}
