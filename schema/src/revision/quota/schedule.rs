//! Counts how often the schedule of a CronJob can start a run. What cannot be read counts as often as it could mean.

use std::collections::BTreeSet;

const DAY_MINUTES: u64 = 24 * 60;

/// Returns the most starts within so many seconds, both ends included. Every day counts as one on which the schedule runs.
pub(super) fn starts_within(schedule: &str, secs: u64) -> u64 {
    let fields: Vec<&str> = schedule.split_whitespace().collect();
    let (minutes, hours) = match fields[..] {
        ["@every", interval] => {
            return (secs / interval_secs(interval).unwrap_or(1).max(1)).saturating_add(1);
        }
        ["@hourly"] => ("0", "*"),
        [name] if name.starts_with('@') => ("0", "0"),
        [minutes, hours, _, _, _] => (minutes, hours),
        _ => ("*", "*"),
    };
    let all = |field: &str, count: u64| values(field, count).unwrap_or_else(|| (0..count).collect());
    let minutes = all(minutes, 60);
    let most = |hours: &str, window: u64| {
        let hours = all(hours, 24).into_iter();
        let day: Vec<u64> =
            hours.flat_map(|hour| minutes.iter().map(move |minute| hour * 60 + minute)).collect();
        most_within(&day, window)
    };
    // Summer time brings starts an hour closer, but never closer than if the schedule ran in each hour.
    most(hours, secs / 60 + 60).min(most("*", secs / 60))
}

/// Returns the most starts within `window` minutes. `day` has the minutes of a day at which they are, in order.
fn most_within(day: &[u64], window: u64) -> u64 {
    let until = |end: u64| day.partition_point(|start| *start <= end);
    let from = |(index, start): (usize, &u64)| {
        let end = start + window % DAY_MINUTES;
        until(end) - index + end.checked_sub(DAY_MINUTES).map_or(0, until)
    };
    let rest = day.iter().enumerate().map(from).max().unwrap_or(1);
    (window / DAY_MINUTES).saturating_mul(day.len() as u64).saturating_add(rest as u64)
}

/// Reads a field such as `0,30` or `9-17/2`, whose values are below `count`.
fn values(field: &str, count: u64) -> Option<BTreeSet<u64>> {
    let mut values = BTreeSet::new();
    for part in field.split(',') {
        let (range, step) = part.split_once('/').unwrap_or((part, "1"));
        let step = step.parse::<usize>().ok().filter(|step| *step > 0)?;
        let (first, last): (u64, u64) = match range.split_once('-') {
            Some((first, last)) => (first.parse().ok()?, last.parse().ok()?),
            None if range == "*" => (0, count - 1),
            None if part.contains('/') => (range.parse().ok()?, count - 1),
            None => (range.parse().ok()?, range.parse().ok()?),
        };
        if first > last || last >= count {
            return None;
        }
        values.extend((first..=last).step_by(step));
    }
    Some(values)
}

/// Reads an interval of whole hours, minutes and seconds, such as `1h30m`.
fn interval_secs(interval: &str) -> Option<u64> {
    interval.split_inclusive(['h', 'm', 's']).try_fold(0_u64, |sum, part| {
        let mut units = [('h', 3600), ('m', 60), ('s', 1)].into_iter();
        let (number, secs) = units.find_map(|(unit, secs)| Some((part.strip_suffix(unit)?, secs)))?;
        sum.checked_add(number.parse::<u64>().ok()?.checked_mul(secs)?)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_runs_that_can_start_within_the_deadline_count() {
        for (schedule, secs, runs) in [
            ("* * * * *", 600, 11),
            ("0,30 * * * *", 600, 1),
            ("0,30 9-17 * * 1-5", 1800, 2),
            ("0,1,2,3,4,5 3 * * *", 600, 6),
            ("*/7 * * * *", 240, 2),
            ("5/20 * * * *", 1200, 2),
            ("0,59 0,23 * * *", 60, 2),
            ("0 2 * * 6", 22 * 3600, 1),
            ("@daily", 23 * 3600, 2),
            ("@hourly", 48 * 3600, 49),
            ("@every 1h", 600, 1),
            ("@every 1m30s", 600, 7),
            ("@every 500ms", 600, 601),
            ("*/0 * * * *", 600, 11),
            ("every day", 600, 11),
        ] {
            assert_eq!(starts_within(schedule, secs), runs, "{schedule}");
        }
    }
}
