//! Prints results: tables like those of `kubectl`, documents, ages and amounts.

use std::io::{self, IsTerminal as _, Write};

use comfy_table::presets::NOTHING;
use comfy_table::{ColumnConstraint, ContentArrangement, Table, Width};
use jiff::Timestamp;
use qonnect_schema::documents::waiting::WaitingMove;
use qonnect_schema::units::Bytes;
use serde::Serialize;

/// The formats of commands that print an explanation for people.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum TextOrJson {
    Text,
    Json,
}

/// The values of `--output`.
// Doc comments at the variants would make clap print the help of each flag on four lines.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum Format {
    Table,
    Wide,
    Json,
    Yaml,
}

/// Returns a table without borders. Cells wrap if it is wider than `width`.
pub(crate) fn table(header: &[&str], rows: &[Vec<String>], width: Option<u16>) -> String {
    layout(header, rows, width, &[])
}

/// Returns a table in Markdown.
pub(crate) fn markdown_table(header: &[&str], rows: &[Vec<String>]) -> String {
    let mut text = format!("| {} |\n|{}\n", header.join(" | "), " --- |".repeat(header.len()));
    for row in rows {
        let cells: Vec<_> =
            row.iter().map(|cell| cell.replace('|', "\\|").replace(['\n', '\r'], " ")).collect();
        text.push_str(&format!("| {} |\n", cells.join(" | ")));
    }
    text
}

/// Returns more rows for a table that is already printed, aligned with its columns.
pub(crate) fn more_rows(
    printed: &[Vec<String>],
    header: &[&str],
    rows: &[Vec<String>],
    width: Option<u16>,
) -> String {
    let mut table = Table::new();
    table.set_header(header).add_rows(printed);
    let mut columns = table.column_max_content_widths();
    // Nothing follows the last column, so it needs no fixed width.
    columns.pop();
    let text = layout(header, rows, width, &columns);
    text.split_once('\n').map_or_else(String::new, |(_header, rows)| rows.to_owned())
}

/// Returns a table whose first columns have at least the widths in `columns`.
fn layout(header: &[&str], rows: &[Vec<String>], width: Option<u16>, columns: &[u16]) -> String {
    let mut table = Table::new();
    table.load_style(NOTHING);
    if let Some(width) = width {
        table.set_content_arrangement(ContentArrangement::Dynamic).set_width(width);
    }
    table.set_header(header);
    table.add_rows(rows);
    for column in table.column_iter_mut() {
        column.set_padding((0, 2));
    }
    for (column, width) in table.column_iter_mut().zip(columns) {
        column.set_constraint(ColumnConstraint::LowerBoundary(Width::Fixed(width + 2)));
    }
    table.lines().map(|line| format!("{}\n", line.trim_end())).collect()
}

/// Returns the width of the terminal. `None` if standard output is a file or a pipe.
pub(crate) fn terminal_width() -> Option<u16> {
    Table::new().width()
}

/// Returns a document as YAML, or as JSON for all other formats.
pub(crate) fn document(format: Format, document: &impl Serialize) -> anyhow::Result<String> {
    match format {
        Format::Yaml => Ok(qonnect_schema::yaml::to_string(document)?),
        Format::Json | Format::Table | Format::Wide => Ok(serde_json::to_string_pretty(document)? + "\n"),
    }
}

/// Prints to standard output. Ends the program if the reader has closed the pipe, as `head` does.
pub(crate) fn print(text: &str) -> anyhow::Result<()> {
    print_coloured(text, anstream::ColorChoice::Auto)
}

/// Prints like [`print`], with or without colours as `colours` says.
pub(crate) fn print_coloured(text: &str, colours: anstream::ColorChoice) -> anyhow::Result<()> {
    let mut out = anstream::AutoStream::new(io::stdout().lock(), colours);
    match out.write_all(text.as_bytes()).and_then(|()| out.flush()) {
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => std::process::exit(0),
        printed => Ok(printed?),
    }
}

/// Returns whether logs on standard error may contain colour codes: only a terminal shows them as colours.
pub(crate) fn colours_logs() -> bool {
    io::stderr().is_terminal() && std::env::var_os("NO_COLOR").is_none_or(|set| set.is_empty())
}

/// Prints a line that begins with a red `error:` to standard error.
pub(crate) fn print_error(message: &str) {
    anstream::eprintln!("{} {message}", owo_colors::OwoColorize::red(&"error:"));
}

/// Returns an age as `kubectl` shows it: `47s`, `3m12s`, `11h`.
pub(crate) fn age(now: Timestamp, then: Timestamp) -> String {
    let secs = now.as_second().saturating_sub(then.as_second()).max(0);
    let two = |big: i64, big_unit: &str, small: i64, small_unit: &str| match small {
        0 => format!("{big}{big_unit}"),
        small => format!("{big}{big_unit}{small}{small_unit}"),
    };
    let (minutes, hours, days) = (secs / 60, secs / 3600, secs / 86_400);
    match secs {
        secs if secs < 120 => format!("{secs}s"),
        secs if secs < 600 => two(minutes, "m", secs % 60, "s"),
        secs if secs < 10_800 => format!("{minutes}m"),
        secs if secs < 28_800 => two(hours, "h", minutes % 60, "m"),
        secs if secs < 172_800 => format!("{hours}h"),
        secs if secs < 691_200 => two(days, "d", hours % 24, "h"),
        _ => format!("{days}d"),
    }
}

/// Formats a change with its sign, and in percent if that says something, such as `-3.36 USD (-3.8 %)`.
pub(crate) fn change(before: f64, after: f64, show: &dyn Fn(f64) -> String) -> String {
    let (change, sign) = (after - before, if after > before { "+" } else { "" });
    let percent = 100.0 * change / before;
    match percent.is_finite() && percent.abs() >= 0.05 {
        true => format!("{sign}{} ({percent:+.1} %)", show(change)),
        false => format!("{sign}{}", show(change)),
    }
}

/// Describes a move that has not begun, such as `to fog, waits 9m longer: …`.
pub(crate) fn waiting_move(waiting: &WaitingMove, now: Timestamp) -> String {
    let WaitingMove { to, until, message, waits_for: _ } = waiting;
    match until {
        Some(until) => {
            format!(
                "to {to}, waits {} longer, until {}: {message}",
                age(*until, now),
                until.strftime("%F %TZ")
            )
        }
        None => format!("to {to}, waits: {message}"),
    }
}

/// Returns the age, or `-` if `then` is the epoch, which means never.
pub(crate) fn age_or_dash(now: Timestamp, then: Timestamp) -> String {
    if then == Timestamp::UNIX_EPOCH { "-".into() } else { age(now, then) }
}

/// Returns a rounded amount for people, such as `6.7Gi`.
pub(crate) fn bytes(amount: Bytes) -> String {
    let units = [(1u64 << 40, "Ti"), (1 << 30, "Gi"), (1 << 20, "Mi"), (1 << 10, "Ki")];
    match units.iter().find(|(size, _)| amount.0 >= *size) {
        Some((size, unit)) => {
            let tenths = u128::from(amount.0) * 10 / u128::from(*size);
            match tenths % 10 {
                0 => format!("{}{unit}", tenths / 10),
                rest => format!("{}.{rest}{unit}", tenths / 10),
            }
        }
        None => amount.0.to_string(),
    }
}

/// Formats a number with four significant digits.
pub(crate) fn short(value: f64) -> String {
    if value == 0.0 {
        return "0".into();
    }
    let decimals = (3 - value.abs().log10().floor() as i32).clamp(0, 9) as usize;
    let text = format!("{value:.decimals$}");
    match text.contains('.') {
        true => text.trim_end_matches('0').trim_end_matches('.').to_owned(),
        false => text,
    }
}

/// Returns the first names and the number of the others, such as `a, b, c and 2 more`.
pub(crate) fn name_first(names: &[impl AsRef<str>]) -> String {
    /// More names would hide the rest of the line.
    const NAMED_MAX: usize = 3;
    let first: Vec<&str> = names.iter().take(NAMED_MAX).map(AsRef::as_ref).collect();
    match names.len() - first.len() {
        0 => first.join(", "),
        more => format!("{} and {more} more", first.join(", ")),
    }
}

/// Returns the text, or `-` if it is missing or empty.
pub(crate) fn or_dash(text: Option<impl ToString>) -> String {
    text.map(|text| text.to_string()).filter(|text| !text.is_empty()).unwrap_or_else(|| "-".into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_table_has_no_borders_and_no_trailing_blanks() {
        let rows = [vec!["fog-cost".into(), "Ready".into()], vec!["edge".into(), "Lost".into()]];
        let text = table(&["NAME", "STATUS"], &rows, None);
        assert_eq!(text, "NAME      STATUS\nfog-cost  Ready\nedge      Lost\n");
    }

    #[test]
    fn later_rows_are_aligned_with_the_printed_columns() {
        let printed = [vec!["fog-cost".into(), "Ready".into()]];
        let later = [vec!["edge".into(), "Lost".into()]];
        assert_eq!(more_rows(&printed, &["NAME", "STATUS"], &later, None), "edge      Lost\n");
    }

    #[test]
    fn a_narrow_terminal_wraps_the_long_cell() {
        let rows = [vec!["fog".into(), "a message that does not fit into the line".into()]];
        let text = table(&["NAME", "MESSAGE"], &rows, Some(30));
        assert!(text.lines().all(|line| line.chars().count() <= 30), "{text}");
        assert!(text.lines().count() > 2, "{text}");
    }

    #[test]
    fn ages_read_as_in_kubectl() {
        let now = Timestamp::from_second(100_000_000).unwrap();
        let of = |secs: i64| age(now, Timestamp::from_second(100_000_000 - secs).unwrap());
        let ages = [0, 47, 119, 120, 192, 1_800, 12_000, 40_000, 180_000, 800_000].map(of);
        assert_eq!(ages, ["0s", "47s", "119s", "2m", "3m12s", "30m", "3h20m", "11h", "2d2h", "9d"]);
        assert_eq!(of(-5), "0s", "a time in the future, because clocks differ, counts as now");
    }

    #[test]
    fn amounts_are_short() {
        assert_eq!([0, 512, 7_160_844_288, 2 << 30].map(|b| bytes(Bytes(b))), ["0", "512", "6.6Gi", "2Gi"]);
    }
}
