//! Reads dates and times as providers and spreadsheets write them.

use jiff::SignedDuration;
use jiff::civil::{Date, DateTime};
use jiff::tz::{Offset, TimeZone};

/// The names of the months in English, and in German where it differs.
const MONTHS: [&[&str]; 12] = [
    &["jan"],
    &["feb"],
    &["mar", "mär", "mrz"],
    &["apr"],
    &["may", "mai"],
    &["jun"],
    &["jul"],
    &["aug"],
    &["sep"],
    &["oct", "okt"],
    &["nov"],
    &["dec", "dez"],
];

/// The order of day and month in dates such as 01/02/2024.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub(super) enum Dates {
    DayFirst,
    MonthFirst,
}

/// A time as one cell has it.
#[derive(Debug, Clone, Copy)]
pub(super) struct Written {
    year: i16,
    /// Day and month, in the order of the cell.
    numbers: [i8; 2],
    /// `None`: the form of the date does not say it.
    pub(super) order: Option<Dates>,
    /// Since the start of that day. `None`: the cell has only a date.
    pub(super) seconds: Option<i64>,
    pub(super) offset: Option<Offset>,
}

impl Written {
    /// Returns the only order with which the date exists, if there is just one.
    pub(super) fn possible_order(&self) -> Option<Dates> {
        match self.numbers {
            [13..=31, _] => Some(Dates::DayFirst),
            [_, 13..=31] => Some(Dates::MonthFirst),
            _ => None,
        }
    }

    /// Returns the time on the clock, or `None` if there is no such date. `order` counts if the cell has none.
    pub(super) fn civil(&self, order: Dates) -> Option<DateTime> {
        let [first, second] = self.numbers;
        let date = match self.order.unwrap_or(order) {
            Dates::DayFirst => Date::new(self.year, second, first),
            Dates::MonthFirst => Date::new(self.year, first, second),
        };
        date.ok()?.at(0, 0, 0, 0).checked_add(SignedDuration::from_secs(self.seconds.unwrap_or(0))).ok()
    }
}

/// Reads a time. Of an interval it reads the start.
pub(super) fn parse(cell: &str) -> Option<Written> {
    let text = cell.to_lowercase().replace(" – ", " - ");
    let text = text.split(" - ").next()?.split('[').next()?.trim();
    if let Some(written) = digits(text.strip_suffix(".0").unwrap_or(text)) {
        return Some(written);
    }
    let Some((before, _)) = text.split_once(':') else { return date(text) };
    let day = before.trim_end_matches(|c: char| c.is_ascii_digit());
    let time = &text[day.len()..];
    let (clock, rest) =
        time.split_at(time.find(|c: char| !matches!(c, '0'..='9' | ':' | '.')).unwrap_or(time.len()));
    let parts: Vec<u8> =
        clock.split('.').next()?.split(':').map(|part| part.parse().ok()).collect::<Option<_>>()?;
    let (hour, minute, second) = match parts[..] {
        [hour @ 0..=24, minute @ 0..=59] => (hour, minute, 0),
        [hour @ 0..=24, minute @ 0..=59, second @ 0..=59] => (hour, minute, second),
        _ => return None,
    };
    let rest = rest.trim();
    let (hour, rest) = match (rest.strip_prefix("am"), rest.strip_prefix("pm")) {
        (Some(rest), _) => (hour % 12, rest),
        (_, Some(rest)) => (hour % 12 + 12, rest),
        _ => (hour, rest.trim_start_matches("uhr")),
    };
    let zone = rest.trim_matches([' ', '(', ')']);
    Some(Written {
        seconds: Some(i64::from(hour) * 3600 + i64::from(minute) * 60 + i64::from(second)),
        offset: if zone.is_empty() { None } else { Some(offset(zone)?) },
        ..date(day.strip_suffix('t').unwrap_or(day))?
    })
}

/// Returns the time zone that the header of a column names.
pub(super) fn zone_of(header: &str) -> Option<TimeZone> {
    let header = header.to_lowercase();
    let is_central = ["cet/cest", "mez/mesz"].iter().any(|name| header.contains(name));
    // SMARD exports German time, and does not say so.
    if is_central || header == "datum von" {
        return TimeZone::get("Europe/Berlin").ok();
    }
    let mut words = header.split([' ', '(', ')', '[', ']', '_']);
    words
        .find(|word| word.starts_with("utc") || word.starts_with("gmt"))
        .and_then(offset)
        .map(TimeZone::fixed)
}

/// Reads `z`, `cest`, `+01:00`, `utc-5` and the like, in lower case.
pub(super) fn offset(text: &str) -> Option<Offset> {
    let text = text.trim_start_matches("utc").trim_start_matches("gmt");
    let minutes = match text {
        "" | "z" => 0,
        "cet" | "mez" => 60,
        "cest" | "mesz" => 120,
        _ => {
            let digits = text.strip_prefix(['+', '-'])?.replace(':', "");
            let number = i32::from(digits.parse::<u16>().ok()?);
            let minutes = if digits.len() <= 2 { number * 60 } else { number / 100 * 60 + number % 100 };
            if text.starts_with('-') { -minutes } else { minutes }
        }
    };
    Offset::from_seconds(minutes * 60).ok()
}

/// Reads Unix times in seconds and milliseconds, and dates without separators such as 202401311800.
fn digits(text: &str) -> Option<Written> {
    if !text.bytes().all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    let part = |at: usize| text.get(at..at + 2).unwrap_or("00");
    let seconds: i64 = match text.len() {
        10 if text.starts_with('1') => text.parse().ok()?,
        13 if text.starts_with('1') => text[..10].parse().ok()?,
        8 if text.starts_with("20") => return date(&format!("{}-{}-{}", &text[..4], part(4), part(6))),
        10 | 12 | 14 if text.starts_with("20") => {
            return parse(&format!(
                "{}-{}-{} {}:{}:{}",
                &text[..4],
                part(4),
                part(6),
                part(8),
                part(10),
                part(12)
            ));
        }
        _ => return None,
    };
    let order = Some(Dates::MonthFirst);
    Some(Written { year: 1970, numbers: [1, 1], order, seconds: Some(seconds), offset: Some(Offset::UTC) })
}

fn date(text: &str) -> Option<Written> {
    let words: Vec<&str> = text.split(['-', '/', '.', ',', ' ']).filter(|word| !word.is_empty()).collect();
    let [a, b, c] = words[..] else { return None };
    let month = |word: &str| {
        let nth = MONTHS.iter().position(|names| names.iter().any(|name| word.starts_with(name)))?;
        i8::try_from(nth + 1).ok()
    };
    let (year, first, second, order) = if month(a).is_some() {
        (c, a, b, Some(Dates::MonthFirst))
    } else if a.len() == 4 {
        (a, b, c, Some(Dates::MonthFirst))
    } else {
        (c, a, b, (month(b).is_some() || text.contains('.')).then_some(Dates::DayFirst))
    };
    let number =
        |word: &str| month(word).or_else(|| word.parse().ok()).filter(|number| (1..=31).contains(number));
    let year = match year.len() {
        2 => 2000 + year.parse::<i16>().ok()?,
        4 => year.parse::<i16>().ok()?,
        _ => return None,
    };
    Some(Written { year, numbers: [number(first)?, number(second)?], order, seconds: None, offset: None })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_usual_forms_give_the_same_moment() {
        for cell in [
            "2024-01-31T18:00:00Z",
            "2024-01-31T18:00:00.000Z",
            "2024-01-31 19:00+01:00",
            "2024/01/31 13:00:00 -0500",
            "31.01.2024 18:00 - 31.01.2024 19:00",
            "31/01/2024 19:00:00 (CET) - 31/01/2024 20:00:00 (CET)",
            "1/31/24 6:00 PM",
            "Jan 31, 2024 6:00 PM",
            "31-Jan-2024 18:00 UTC",
            "1706724000",
            "1706724000000",
            "202401311800",
        ] {
            let written = parse(cell).unwrap_or_else(|| panic!("{cell}"));
            let civil = written.civil(written.possible_order().unwrap_or(Dates::DayFirst)).unwrap();
            let moment = written.offset.unwrap_or(Offset::UTC).to_timestamp(civil).unwrap();
            assert_eq!(moment.to_string(), "2024-01-31T18:00:00Z", "{cell}");
        }
    }

    #[test]
    fn numbers_and_titles_are_no_times() {
        for cell in [
            "",
            "310.9",
            "1.234.567",
            "18:00",
            "Export of 1 Jan 2024",
            "2024-01-31 25:00",
            "2024-01-31 18:00 XYZ",
        ] {
            assert!(parse(cell).is_none(), "{cell}");
        }
    }
}
