//! Finds what can be read, but is probably a mistake in the file.

use jiff::Timestamp;
use qonnect_core::backtest::Trace;
use qonnect_schema::documents::series::Varying;

use super::table::Row;

const DAY: i64 = 86_400;

/// A hole is odd if it is so many times as long as the usual interval.
const INTERVALS_MAX: i64 = 10;

/// The usual medians of electricity, per kWh. Cents that are read as a price per MWh fall below them.
const ELECTRICITY: std::ops::Range<f64> = 0.012..5.0;

/// The usual medians of intensities, in gCO₂e per kWh. Kilograms fall below them.
const INTENSITY: std::ops::Range<f64> = 2.0..2000.0;

/// Returns a warning for the longest hole between rows, if it is long enough for a mistyped month or year.
///
/// *Assumptions:* the times do not fall.
pub(super) fn hole(rows: &[(Timestamp, &Row)], rate: Varying) -> Option<String> {
    let length = |pair: &[(Timestamp, &Row)]| pair[1].0.as_second() - pair[0].0.as_second();
    let mut intervals: Vec<i64> = rows.windows(2).map(length).filter(|seconds| *seconds > 0).collect();
    intervals.sort_unstable();
    let usual = *intervals.get(intervals.len().checked_sub(1)? / 2)?;
    let pair = rows.windows(2).max_by_key(|pair| length(pair))?;
    // Lists of node prices have a row only when the price changes.
    let days_max = if rate == Varying::Price { 300 } else { 7 };
    (length(pair) > (days_max * DAY).max(INTERVALS_MAX * usual)).then(|| {
        format!(
            "line {} ({}) comes {} days after line {} ({}), and the time between them enters the sums; correct the date, or give `--from` or `--to`",
            pair[1].1.line,
            pair[1].0,
            length(pair) / DAY,
            pair[0].1.line,
            pair[0].0
        )
    })
}

/// Returns a warning if the values do not fit a unit that was only assumed. They have been multiplied by `factor`.
pub(super) fn size(trace: &Trace, factor: f64) -> Option<String> {
    let (usual, advice) = match trace.rate {
        Varying::Price => return None,
        Varying::Electricity => (
            ELECTRICITY,
            "give `--electricity-per kwh` or `mwh`, or write the unit into the header, such as `(ct/kWh)`",
        ),
        Varying::GridIntensity => (INTENSITY, "write the unit into the header, such as `(kg/kWh)`"),
    };
    let mut sizes: Vec<f64> = trace.rows.iter().filter_map(|(_, value)| value.map(f64::abs)).collect();
    sizes.sort_by(f64::total_cmp);
    let median = *sizes.get(sizes.len() / 2)?;
    (!usual.contains(&median)).then(|| {
        format!(
            "no unit is stated, and values near {:.3} are unusual when read as `{}`; {advice}",
            median / factor,
            trace.unit
        )
    })
}
