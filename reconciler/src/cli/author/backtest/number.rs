//! Reads numbers with a decimal point or a decimal comma, and with separators of thousands.

/// What providers and spreadsheets write for a missing value, in lower case.
const GAPS: [&str; 15] =
    ["", "-", "--", "–", "—", ".", "n/a", "n/e", "n.a.", "na", "nan", "null", "none", "#n/a", "#nv"];

/// The mark before the fraction.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub(super) enum Decimal {
    Point,
    Comma,
}

pub(super) fn is_gap(cell: &str) -> bool {
    GAPS.iter().any(|gap| gap.eq_ignore_ascii_case(cell))
}

pub(super) fn is_number(cell: &str) -> bool {
    read(cell, Decimal::Point).or_else(|| read(cell, Decimal::Comma)).is_some()
}

/// Returns the only mark with which a cell is a number, if there is exactly one.
pub(super) fn mark(cell: &str) -> Option<Decimal> {
    match (read(cell, Decimal::Point), read(cell, Decimal::Comma)) {
        (Some(_), None) => Some(Decimal::Point),
        (None, Some(_)) => Some(Decimal::Comma),
        _ => None,
    }
}

pub(super) fn read(cell: &str, decimal: Decimal) -> Option<f64> {
    let (mark, thousands) = if decimal == Decimal::Point { ('.', ',') } else { (',', '.') };
    let separators = [thousands, ' ', '\'', '’', '\u{a0}', '\u{202f}'];
    let text = cell.replace('−', "-").replace(['€', '$', '£'], "");
    let text = text.trim();
    // Accountants write a negative number as `(5)` or `5-`.
    let negated = text.strip_prefix('(').and_then(|rest| rest.strip_suffix(')')).or(text.strip_suffix('-'));
    let text = negated.map_or_else(|| text.to_owned(), |size| format!("-{}", size.trim()));
    let whole = text.split(mark).next()?;
    let groups: Vec<&str> = whole.trim_start_matches(['-', '+']).split(separators).collect();
    if let [first, rest @ ..] = groups.as_slice()
        && !rest.is_empty()
    {
        let is_group = |group: &&str| group.len() == 3 && group.bytes().all(|byte| byte.is_ascii_digit());
        if !(1..=3).contains(&first.len()) || first.starts_with('0') || !rest.iter().all(is_group) {
            return None;
        }
    }
    let plain = whole.replace(separators, "") + &text[whole.len()..].replacen(mark, ".", 1);
    plain.parse().ok().filter(|number: &f64| number.is_finite())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_number_has_one_reading_unless_its_mark_could_separate_thousands() {
        for (cell, point, comma) in [
            ("12", Some(12.0), Some(12.0)),
            ("−12,5", None, Some(-12.5)),
            ("0.123", Some(0.123), None),
            ("1.234,5 €", None, Some(1234.5)),
            ("1,234.5", Some(1234.5), None),
            ("1 234,5", None, Some(1234.5)),
            ("1.5e3", Some(1500.0), None),
            ("1,234", Some(1234.0), Some(1.234)),
            ("(0.98)", Some(-0.98), None),
            ("0,98-", None, Some(-0.98)),
            ("inf", None, None),
            ("1.2.3", None, None),
        ] {
            assert_eq!((read(cell, Decimal::Point), read(cell, Decimal::Comma)), (point, comma), "{cell}");
        }
    }
}
