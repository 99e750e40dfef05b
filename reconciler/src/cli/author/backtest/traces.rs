//! Reads the traces of a CSV file, or says what is ambiguous in it and which flag decides.
//!
//! *Guarantees:* the value of a cell does not depend on the values of later times. Where it would, the file is refused.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Read as _;
use std::path::Path;

use anyhow::{Context, anyhow, bail, ensure};
use jiff::Timestamp;
use jiff::tz::{AmbiguousOffset, Offset, TimeZone};
use qonnect_core::backtest::Trace;
use qonnect_schema::documents::series::Varying;

use super::number::{self, Decimal};
use super::table::{self, Row, Table};
use super::time::{self, Dates, Written};
use super::unit::{self, Per, Stated};
use super::{column, doubt};

/// The largest file. A year of quarter hours for 200 zones has about 50 MiB.
const BYTES_MAX: u64 = 64 << 20;

// A doc comment here would replace the description of the command that uses these flags.
#[derive(Debug, Default, clap::Args)]
#[command(next_help_heading = "Reading traces")]
pub(super) struct Reading {
    /// Time zone of times that name none, such as Europe/Berlin or UTC
    #[arg(long, value_name = "ZONE", value_parser = time_zone)]
    pub(super) time_zone: Option<TimeZone>,
    /// Order in dates such as 01/02/2024
    #[arg(long, value_name = "ORDER", value_enum)]
    dates: Option<Dates>,
    /// Decimal mark in numbers such as 1,234
    #[arg(long, value_name = "MARK", value_enum)]
    decimal: Option<Decimal>,
    /// Use a column for a cluster, region or zone of another name; repeatable
    #[arg(long, value_name = "COLUMN=NAME", value_parser = pair)]
    column: Vec<(String, String)>,
    /// Read only the columns whose header contains this text, in files that have such a column
    #[arg(long, value_name = "TEXT")]
    values: Option<String>,
    /// What prices of electricity are for, if the header does not say it
    #[arg(long, value_name = "UNIT", value_enum, default_value_t = Per::Mwh)]
    electricity_per: Per,
    /// Currency of prices, if the file does not say it [default: that of the fleet]
    #[arg(long, value_name = "CODE")]
    currency: Option<String>,
    /// What one unit of a currency costs in that of the fleet, such as PLN=0.23; repeatable
    #[arg(long, value_name = "CODE=RATE", value_parser = exchange_rate)]
    exchange_rate: Vec<(String, f64)>,
}

/// What the files have shown besides their traces.
#[derive(Debug, Default)]
pub(super) struct Findings {
    pub(super) warnings: Vec<String>,
    /// The names of all columns before `--column`, in lower case.
    names: BTreeSet<String>,
    /// Whether `--values` has found a header.
    has_values: bool,
}

/// The value of one column in one row.
type Cell<'a> = (Timestamp, Option<f64>, &'a Row);

impl Reading {
    /// Fails if `--column` or `--values` has found no column.
    pub(super) fn check(&self, findings: &Findings) -> anyhow::Result<()> {
        for (column, name) in &self.column {
            let is_used = findings.names.contains(&column.to_lowercase());
            ensure!(is_used, "`--column {column}={name}`: no file has a column `{column}`");
        }
        if let Some(text) = &self.values {
            ensure!(findings.has_values, "`--values {text}`: no header contains this text");
        }
        Ok(())
    }

    /// Returns the names that `--column` gives to a trace, or else its own.
    fn rename(&self, names: Vec<String>) -> Vec<String> {
        let is_own = |column: &str| names.iter().any(|name| name.to_lowercase() == column.to_lowercase());
        let given: Vec<String> =
            self.column.iter().filter(|(column, _)| is_own(column)).map(|(_, name)| name.clone()).collect();
        if given.is_empty() { names } else { given }
    }
}

pub(super) fn read(
    path: &Path,
    rate: Varying,
    reading: &Reading,
    findings: &mut Findings,
) -> anyhow::Result<Vec<Trace>> {
    let mut bytes = Vec::new();
    let read = std::fs::File::open(path).and_then(|file| file.take(BYTES_MAX + 1).read_to_end(&mut bytes));
    let size = read.with_context(|| format!("cannot read {}", path.display()))?;
    ensure!(size as u64 <= BYTES_MAX, "{} has more than {} MiB; divide it", path.display(), BYTES_MAX >> 20);
    parse(&bytes, path, rate, reading, findings).map_err(|error| anyhow!("{}: {error}", path.display()))
}

fn parse(
    bytes: &[u8],
    path: &Path,
    rate: Varying,
    reading: &Reading,
    findings: &mut Findings,
) -> anyhow::Result<Vec<Trace>> {
    let table = table::read(bytes)?;
    let written = timed_rows(&table)?;
    let has_numbers = |at: usize| written.iter().any(|(_, row)| number::is_number(row.cell(at)));
    let has_times = |at: usize| written.iter().take(1).any(|(_, row)| time::parse(row.cell(at)).is_some());
    let zones = column::of_zones(&table.header).filter(|at| !has_numbers(*at));
    let numeric = (0..table.header.len()).filter(|at| !table.header[*at].is_empty() && !has_times(*at));
    let (columns, main) =
        choose(&table, numeric.filter(|at| has_numbers(*at)).collect(), zones, rate, reading)?;
    let rows = moments(&table, &written, zones, &columns, reading)?;

    let mut series: BTreeMap<(usize, &str), Vec<Cell<'_>>> = BTreeMap::new();
    let mut decimal = reading.decimal;
    for (moment, row) in &rows {
        decimal = decimal.or_else(|| columns.iter().find_map(|at| number::mark(row.cell(*at))));
        for &at in &columns {
            let value = value(row.cell(at), decimal, table.delimiter)
                .map_err(|why| anyhow!("line {}, column {}: {why}", row.line, table.header[at]))?;
            let cells = series.entry((at, zones.map_or("", |zones| row.cell(zones)))).or_default();
            match cells.last_mut().filter(|last| last.0 == *moment) {
                None => cells.push((*moment, value, *row)),
                Some(last) if last.1.is_none() => *last = (*moment, value, *row),
                Some(last) => ensure!(
                    value.is_none() || value == last.1,
                    "line {}: it has the time of line {}, {moment}, but another value; remove one, give `--time-zone` if times are local, or name the column that tells them apart `Hour` or `Zone`",
                    row.line,
                    last.2.line
                ),
            }
        }
    }

    let file = path.file_name().unwrap_or_default().to_string_lossy();
    let is_describing = |at: &usize| matches!(table.header[*at].to_lowercase().as_str(), "unit" | "currency");
    let describing: Vec<usize> = (0..table.header.len()).filter(is_describing).take(2).collect();
    let (title, given) = (Stated::new(&table.title), reading.currency.as_deref().map(str::to_uppercase));
    if let Some(text) = reading.values.as_deref().map(str::to_lowercase) {
        findings.has_values |= table.header.iter().any(|header| header.to_lowercase().contains(&text));
    }
    let (mut traces, mut sizes) = (Vec::new(), Vec::new());
    for ((at, zone), cells) in series {
        let header = &table.header[at];
        let mut names = column::names(if zones.is_some() { zone } else { header.as_str() });
        if zones.is_none() && main == Some(at) {
            // ENTSO-E names the zone in the header of an empty column. Other files of one zone are named after it.
            let named = table.header.iter().find_map(|header| header.strip_prefix("BZN|")).map(str::to_owned);
            match named {
                Some(zone) => names.insert(0, zone),
                None => names.extend(path.file_stem().map(|stem| stem.to_string_lossy().into_owned())),
            }
        }
        findings.names.extend(names.iter().map(|name| name.to_lowercase()));
        let stated = Stated::new(&format!("{header} {}", described(&cells, at, &describing)?));
        let currency = match rate {
            Varying::GridIntensity => None,
            Varying::Electricity | Varying::Price => {
                stated.currency(&title, given.as_deref()).map_err(|why| anyhow!("column {header}: {why}"))?
            }
        };
        let mut unit = stated.unit(&title, rate, currency.as_deref(), reading.electricity_per);
        let exchange = reading.exchange_rate.iter().find(|(code, _)| Some(code) == currency.as_ref());
        if let Some((_, price)) = exchange {
            unit.name = format!("{} at {price}", unit.name);
            unit.factor *= price;
        }
        let factor = unit.factor;
        let trace = Trace {
            rate,
            names: reading.rename(names),
            label: if zone.is_empty() {
                format!("{header} of {file}")
            } else {
                format!("{zone}: {header} of {file}")
            },
            unit: unit.name,
            currency: currency.filter(|_| exchange.is_none()),
            rows: cells
                .iter()
                .map(|(moment, value, _)| (*moment, value.map(|value| value * factor)))
                .collect(),
        };
        if unit.is_assumed && main.is_none_or(|main| main == at) {
            sizes.push(doubt::size(&trace, factor));
        }
        traces.push(trace);
    }
    ensure!(!traces.is_empty(), "no column with a header has numbers");
    // A few odd columns may be something else, such as volumes.
    let is_odd = 2 * sizes.iter().flatten().count() >= sizes.len();
    let doubts = sizes.into_iter().flatten().take(usize::from(is_odd)).chain(doubt::hole(&rows, rate));
    findings.warnings.extend(doubts.map(|doubt| format!("{}: {doubt}", path.display())));
    Ok(traces)
}

/// Returns what the rows of a trace say about its unit: in the `describing` columns, and by a sign beside the value.
fn described(cells: &[Cell<'_>], values: usize, describing: &[usize]) -> anyhow::Result<String> {
    let mut all = Vec::new();
    for &at in describing.iter().chain([&values]) {
        let mut first: Option<(&str, usize)> = None;
        for (_, _, row) in cells.iter().filter(|cell| cell.1.is_some()) {
            let cell = row.cell(at);
            let text = if at == values { cell.matches(unit::is_sign).next().unwrap_or("") } else { cell };
            if !text.is_empty() {
                let (known, line) = *first.get_or_insert((text, row.line));
                ensure!(
                    text.eq_ignore_ascii_case(known),
                    "line {}: it is in `{text}`, but line {line} is in `{known}`; make a file for each unit",
                    row.line
                );
            }
        }
        all.extend(first.map(|(text, _)| text));
    }
    Ok(all.join(" "))
}

/// Returns the rows that have a time. Only comments, a repeated header, and text below the last row may have none.
fn timed_rows(table: &Table) -> anyhow::Result<Vec<(Written, &Row)>> {
    // ENTSO-E lists a second auction for some zones, which does not set the price of the market.
    let sequence = table.header.iter().position(|header| header == "Sequence");
    let (mut rows, mut stray) = (Vec::new(), None);
    for row in &table.rows {
        let is_second = sequence.is_some_and(|at| row.cell(at).ends_with('2'));
        if is_second || row.cells == table.header || row.cell(0).starts_with('#') {
            continue;
        }
        let text = row.time(table.time, table.clock);
        let written = time::parse(&text);
        let is_footer = written.is_none() && !text.starts_with(|c: char| c.is_ascii_digit());
        match written {
            Some(written) if stray.is_none() => rows.push((written, row)),
            _ => {
                let (line, text) = stray.get_or_insert((row.line, text));
                ensure!(
                    is_footer,
                    "line {line}: `{text}` is not a time; write times such as 2024-01-31T18:00:00Z"
                );
            }
        }
    }
    Ok(rows)
}

/// Returns the columns to read, and the one that has the values if the file is for one zone or has a zone in each row.
fn choose(
    table: &Table,
    mut columns: Vec<usize>,
    zones: Option<usize>,
    rate: Varying,
    reading: &Reading,
) -> anyhow::Result<(Vec<usize>, Option<usize>)> {
    // Keeps the columns that pass a test, unless none does. Returns whether any does.
    let prefer = |columns: &mut Vec<usize>, test: &dyn Fn(&str) -> bool| {
        let has_any = columns.iter().any(|at| test(&table.header[*at]));
        columns.retain(|at| !has_any || test(&table.header[*at]));
        has_any
    };
    let wanted = reading.values.as_deref().map(str::to_lowercase);
    let is_wanted = |header: &str| wanted.as_deref().is_some_and(|text| header.to_lowercase().contains(text));
    let is_chosen = prefer(&mut columns, &is_wanted);
    let mut best = columns.clone();
    let is_described = prefer(&mut best, &|header: &str| column::has_values(header, rate));
    prefer(&mut best, &column::is_usual);
    match (best.as_slice(), zones) {
        (&[only], Some(_)) => Ok((vec![only], Some(only))),
        (&[only], None) => Ok((columns, (is_described || is_chosen).then_some(only))),
        (_, None) | ([], _) => Ok((columns, None)),
        (several, Some(_)) => {
            let headers: Vec<&str> = several.iter().map(|at| table.header[*at].as_str()).collect();
            bail!(
                "the values may be in any of {}; choose with `--values '{}'`",
                headers.join(", "),
                headers[0]
            )
        }
    }
}

/// Returns the moment of each row, in the order of time.
fn moments<'a>(
    table: &Table,
    written: &[(Written, &'a Row)],
    zones: Option<usize>,
    columns: &[usize],
    reading: &Reading,
) -> anyhow::Result<Vec<(Timestamp, &'a Row)>> {
    let place = |row: &Row| format!("line {}: `{}`", row.line, row.time(table.time, table.clock));
    let header = |at: usize| table.header.get(at).map_or("", String::as_str);
    let unordered = || written.iter().filter(|(written, _)| written.order.is_none());
    let order = reading.dates.or(header(table.time).starts_with("MTU").then_some(Dates::DayFirst));
    let order = order.or_else(|| unordered().find_map(|(written, _)| written.possible_order()));
    if let (None, Some((_, row))) = (order, unordered().next()) {
        bail!(
            "{} may have the day or the month first; give `--dates day-first` or `--dates month-first`",
            place(row)
        );
    }
    let mut civil = Vec::new();
    for &(written, row) in written {
        let time = written.civil(order.unwrap_or(Dates::DayFirst));
        let time = time.with_context(|| {
            format!("{} is no date, with day and month in the order of the other rows", place(row))
        })?;
        civil.push((time, written, row));
    }
    if civil.first().map(|first| first.0) > civil.last().map(|last| last.0) {
        civil.reverse();
    }
    let named = time::zone_of(header(table.time)).or_else(|| time::zone_of(header(table.clock?)));
    let zone = named.or_else(|| reading.time_zone.clone());
    let (mut rows, mut repeated) = (Vec::new(), BTreeSet::new());
    for (time, written, row) in civil {
        let local = zone.as_ref().map(|zone| zone.to_ambiguous_timestamp(time).offset());
        let offset = match (written.offset, local) {
            (Some(offset), _) | (None, Some(AmbiguousOffset::Unambiguous { offset })) => offset,
            // When summer time ends, an hour comes twice.
            (None, Some(AmbiguousOffset::Fold { before, after })) => {
                if repeated.insert((zones.map(|at| row.cell(at)), time)) { before } else { after }
            }
            (None, Some(AmbiguousOffset::Gap { before, .. })) if written.seconds.is_none() => before,
            (None, Some(AmbiguousOffset::Gap { .. })) => {
                let is_empty = columns.iter().all(|at| number::is_gap(row.cell(*at)));
                ensure!(is_empty, "{} does not exist in this time zone; check `--time-zone`", place(row));
                continue;
            }
            (None, None) if written.seconds.is_none() => Offset::UTC,
            (None, None) => bail!(
                "{} has no time zone; give `--time-zone UTC`, or a local one such as `--time-zone Europe/Berlin`",
                place(row)
            ),
        };
        rows.push((
            offset.to_timestamp(time).with_context(|| format!("{} is too far away", place(row)))?,
            row,
        ));
    }
    rows.sort_by_key(|(moment, _)| *moment);
    Ok(rows)
}

/// Reads one cell. `decimal` is the mark that the flag gives, or that the rows up to this time have shown.
fn value(cell: &str, decimal: Option<Decimal>, delimiter: char) -> anyhow::Result<Option<f64>> {
    if number::is_gap(cell) {
        return Ok(None);
    }
    ensure!(number::is_number(cell), "`{cell}` is not a number; leave the cell empty for a gap");
    // Where commas separate cells, points do not separate thousands.
    let is_clear = !cell.contains(',') && (delimiter == ',' || !cell.contains('.'));
    let Some(decimal) = decimal.or(is_clear.then_some(Decimal::Point)) else {
        bail!(
            "the mark in `{cell}` may separate thousands or decimals; give `--decimal point` or `--decimal comma`"
        );
    };
    let number = number::read(cell, decimal);
    Ok(Some(number.with_context(|| {
        format!("`{cell}` has another decimal mark than the other numbers or `--decimal`")
    })?))
}

fn time_zone(text: &str) -> Result<TimeZone, String> {
    let zone = TimeZone::get(text).ok().or_else(|| time::offset(&text.to_lowercase()).map(TimeZone::fixed));
    zone.ok_or_else(|| "write a zone such as Europe/Berlin, UTC or +01:00".to_owned())
}

fn exchange_rate(text: &str) -> Result<(String, f64), String> {
    let read = text.split_once('=').and_then(|(code, rate)| {
        let rate = rate.trim().parse::<f64>().ok().filter(|rate| rate.is_finite() && *rate > 0.0)?;
        Some((code.trim().to_uppercase(), rate))
    });
    read.ok_or_else(|| "write CODE=RATE, such as PLN=0.23".to_owned())
}

fn pair(text: &str) -> Result<(String, String), String> {
    let (column, name) = text.rsplit_once('=').ok_or("write COLUMN=NAME, such as Germany=DE")?;
    Ok((column.trim().to_owned(), name.trim().to_owned()))
}

#[cfg(test)]
mod tests;
