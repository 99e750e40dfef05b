//! The values of one rate over time, and the feed that a lead would have had of them at any moment.

use jiff::Timestamp;
use qonnect_schema::documents::series::{FeedSeries, Series, Varying};
use qonnect_schema::units::Span;

pub(super) const HOUR: i64 = 3600;
pub(super) const WEEK: i64 = 7 * 24 * HOUR;

/// The shortest step, in seconds. No provider publishes more often.
pub(super) const STEP_MIN: i64 = 300;

/// The number of intervals before a row whose median is the rhythm of the trace there. Two holes do not change it.
const RHYTHM_OF: usize = 5;

/// Rows by time, in seconds since 1970. At least one has a value.
#[derive(Debug)]
pub(super) struct Timeline {
    rows: Vec<Row>,
    /// The positions of the rows with a value. Without them each step of a long gap would search all of it.
    valued: Vec<usize>,
}

/// A row with what the rows before it say. Later rows change nothing in it.
#[derive(Debug)]
struct Row {
    at: i64,
    value: Option<f64>,
    /// When a gap begins if no other row has come. `None`: the value holds until the next row.
    expires: Option<i64>,
    /// The step of a feed with this rhythm.
    step: i64,
}

impl Timeline {
    /// Returns `None` if all rows are gaps.
    ///
    /// *Assumptions:* the times rise.
    pub(super) fn new(rate: Varying, rows: &[(i64, Option<f64>)]) -> Option<Self> {
        let first = rows.iter().position(|(_, value)| value.is_some())?;
        let row = |nth: usize| {
            let (at, value) = rows[nth];
            let before = rows[nth.saturating_sub(RHYTHM_OF)..=nth].windows(2);
            let mut intervals: Vec<i64> = before.map(|pair| pair[1].0 - pair[0].0).collect();
            intervals.sort_unstable();
            let rhythm = intervals.get(intervals.len().saturating_sub(1) / 2).copied();
            let rhythm = rhythm.filter(|rhythm| *rhythm <= HOUR);
            // Lists of node prices have a row only when the price changes.
            let expires = (rhythm.is_some() && rate != Varying::Price).then_some(at + HOUR);
            let step = rhythm.map(|rhythm| rhythm.max(STEP_MIN)).filter(|step| HOUR % step == 0);
            Row { at, value, expires, step: step.unwrap_or(HOUR) }
        };
        let rows: Vec<Row> = (first..rows.len()).map(row).collect();
        let valued = (0..rows.len()).filter(|nth| rows[*nth].value.is_some()).collect();
        Some(Self { rows, valued })
    }

    /// Returns the time of the first value.
    pub(super) fn first(&self) -> i64 {
        self.rows[0].at
    }

    /// Returns the time of the last row.
    pub(super) fn last(&self) -> i64 {
        self.rows[self.rows.len() - 1].at
    }

    /// Returns when the last row ends. `None`: it holds for ever.
    pub(super) fn end(&self) -> Option<i64> {
        self.rows.last().filter(|row| row.expires.is_some()).map(|row| row.at + row.step)
    }

    pub(super) fn row_after(&self, time: i64) -> Option<i64> {
        self.rows.get(self.rows.partition_point(|row| row.at <= time)).map(|row| row.at)
    }

    /// Returns the feed that a lead would have: the newest value and the week before it. In a gap that feed is stale.
    pub(super) fn feed(&self, now: i64) -> Option<FeedSeries> {
        let known = &self.rows[..self.rows.partition_point(|row| row.at <= now)];
        let newest = *self.valued[..self.valued.partition_point(|nth| *nth < known.len())].last()?;
        let row = &known[newest];
        let gap = known.get(newest + 1).map(|gap| gap.at).into_iter().chain(row.expires).min();
        let gap = gap.unwrap_or(i64::MAX);
        let present = row.at + (now.min(gap - 1) - row.at) / row.step * row.step;
        let steps = (present - self.first()).min(WEEK) / row.step;
        let start = present - steps * row.step;
        let mut nth = known.partition_point(|row| row.at <= start) - 1;
        let mut values = Vec::with_capacity(steps as usize + 1);
        for time in (0..=steps).map(|step| start + step * row.step) {
            while known.get(nth + 1).is_some_and(|next| next.at <= time) {
                nth += 1;
            }
            values.push(known[nth].value.filter(|_| known[nth].expires.is_none_or(|end| time < end)));
        }
        Some(FeedSeries {
            fetched: moment(present),
            fresh_until: moment(gap.min(present + row.step)),
            ..feed(start, row.step, values)
        })
    }

    /// Returns the mean over a period of the values, raised to `floor`, and how many seconds have a value.
    pub(super) fn mean(&self, from: i64, to: i64, floor: f64) -> (Option<f64>, i64) {
        let (mut sum, mut covered) = (0.0, 0);
        for (nth, row) in self.rows.iter().enumerate() {
            let Some(value) = row.value else { continue };
            let next = self.rows.get(nth + 1).map_or(to, |next| next.at);
            let seconds = (next.min(row.expires.unwrap_or(to)).min(to) - row.at.max(from)).max(0);
            sum += value.max(floor) * seconds as f64;
            covered += seconds;
        }
        ((covered > 0).then(|| sum / covered as f64), covered)
    }
}

/// Returns a feed in the currency of the fleet that is fresh for its first step.
pub(super) fn feed(start: i64, step: i64, values: Vec<Option<f64>>) -> FeedSeries {
    FeedSeries {
        series: Series { start: moment(start), step: Span::from_secs(step.unsigned_abs()), values },
        source: "trace".into(),
        is_open: true,
        fetched: moment(start),
        fresh_until: moment(start + step),
        ..FeedSeries::default()
    }
}

pub(super) fn moment(second: i64) -> Timestamp {
    Timestamp::from_second(second).unwrap_or(if second < 0 { Timestamp::MIN } else { Timestamp::MAX })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn timeline(rate: Varying, rows: &[(i64, Option<f64>)]) -> Timeline {
        let rows: Vec<_> = rows.iter().map(|(hour, value)| (hour * HOUR, *value)).collect();
        Timeline::new(rate, &rows).unwrap()
    }

    #[test]
    fn a_feed_has_the_last_week_and_the_present_value() {
        let rows: Vec<_> = (0..400).map(|hour| (hour, Some(hour as f64))).collect();
        let feed = timeline(Varying::Electricity, &rows).feed(200 * HOUR).unwrap();
        assert_eq!(feed.series.values, (32..=200).map(|hour| Some(f64::from(hour))).collect::<Vec<_>>());
        assert_eq!((feed.series.end(), feed.fresh_until), (moment(201 * HOUR), moment(201 * HOUR)));
    }

    #[test]
    fn missing_hours_are_a_gap_but_prices_of_nodes_hold() {
        let rows = [(0, Some(1.0)), (1, Some(2.0)), (2, Some(3.0)), (6, Some(4.0))];
        let hourly = timeline(Varying::GridIntensity, &rows);
        assert_eq!(hourly.feed(5 * HOUR).unwrap().fresh_until, moment(3 * HOUR));
        assert_eq!(
            hourly.feed(6 * HOUR).unwrap().series.values[2..],
            [Some(3.0), None, None, None, Some(4.0)]
        );
        assert_eq!(hourly.mean(0, 7 * HOUR, 0.0), (Some(2.5), 4 * HOUR));
        let held = timeline(Varying::Price, &rows).feed(5 * HOUR).unwrap();
        assert_eq!((held.series.at(moment(5 * HOUR)), held.fresh_until), (Some(3.0), moment(6 * HOUR)));
    }

    #[test]
    fn daily_rows_hold_until_the_next_row() {
        let daily = timeline(Varying::GridIntensity, &[(0, Some(1.0)), (24, Some(2.0)), (96, None)]);
        assert_eq!(daily.feed(90 * HOUR).unwrap().series.at(moment(90 * HOUR)), Some(2.0));
        assert_eq!(daily.feed(99 * HOUR).unwrap().fresh_until, moment(96 * HOUR));
    }
}
