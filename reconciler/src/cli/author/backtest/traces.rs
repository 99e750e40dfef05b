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

use super::column::{self, Per};
use super::number::{self, Decimal};
use super::table::{self, Row, Table};
use super::time::{self, Dates, Written};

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
}

impl Reading {
    /// Fails if a `--column` has renamed nothing.
    pub(super) fn check_columns(&self, traces: &[Trace]) -> anyhow::Result<()> {
        for (column, name) in &self.column {
            let is_used = traces.iter().any(|trace| trace.names.contains(name));
            ensure!(is_used, "`--column {column}={name}`: no file has a column `{column}`");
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

pub(super) fn read(path: &Path, rate: Varying, reading: &Reading) -> anyhow::Result<Vec<Trace>> {
    let mut bytes = Vec::new();
    let read = std::fs::File::open(path).and_then(|file| file.take(BYTES_MAX + 1).read_to_end(&mut bytes));
    let size = read.with_context(|| format!("cannot read {}", path.display()))?;
    ensure!(size as u64 <= BYTES_MAX, "{} has more than {} MiB; divide it", path.display(), BYTES_MAX >> 20);
    parse(&bytes, path, rate, reading).map_err(|error| anyhow!("{}: {error}", path.display()))
}

fn parse(bytes: &[u8], path: &Path, rate: Varying, reading: &Reading) -> anyhow::Result<Vec<Trace>> {
    let table = table::read(bytes)?;
    let written = timed_rows(&table)?;
    let has_numbers = |at: usize| written.iter().any(|(_, row)| number::is_number(row.cell(at)));
    let has_times = |at: usize| written.iter().take(1).any(|(_, row)| time::parse(row.cell(at)).is_some());
    let zones = column::of_zones(&table.header).filter(|at| !has_numbers(*at));
    let numeric = (0..table.header.len()).filter(|at| !table.header[*at].is_empty() && !has_times(*at));
    let (columns, main) =
        choose(&table, numeric.filter(|at| has_numbers(*at)).collect(), zones, rate, reading)?;
    let rows = moments(&table, &written, zones, &columns, reading)?;

    let mut series: BTreeMap<(usize, &str), Vec<_>> = BTreeMap::new();
    let mut decimal = reading.decimal;
    for (moment, row) in &rows {
        decimal = decimal.or_else(|| columns.iter().find_map(|at| number::mark(row.cell(*at))));
        for &at in &columns {
            let value = value(row.cell(at), decimal, table.delimiter)
                .map_err(|why| anyhow!("line {}, column {}: {why}", row.line, table.header[at]))?;
            series.entry((at, zones.map_or("", |zones| row.cell(zones)))).or_default().push((*moment, value));
        }
    }

    let file = path.file_name().unwrap_or_default().to_string_lossy();
    // Returns the first cell of a column that says something about all rows.
    let stated = |name: &str| {
        let at = table.header.iter().position(|header| header.eq_ignore_ascii_case(name));
        let mut cells = at.into_iter().flat_map(|at| rows.iter().map(move |(_, row)| row.cell(at)));
        cells.find(|cell| !cell.is_empty()).unwrap_or_default()
    };
    let mut traces = Vec::new();
    for ((at, zone), values) in series {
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
        let sample = rows.first().map_or("", |(_, row)| row.cell(at));
        let described = format!("{header} {} {} {sample}", stated("unit"), stated("currency"));
        let currency =
            column::currency(&described).or_else(|| reading.currency.as_deref().map(str::to_uppercase));
        let currency = currency.filter(|_| rate != Varying::GridIntensity);
        let (unit, factor) = column::unit(&described, rate, currency.as_deref(), reading.electricity_per);
        traces.push(Trace {
            rate,
            names: reading.rename(names),
            label: if zone.is_empty() {
                format!("{header} of {file}")
            } else {
                format!("{zone}: {header} of {file}")
            },
            unit,
            currency,
            rows: values
                .into_iter()
                .map(|(moment, value)| (moment, value.map(|value| value * factor)))
                .collect(),
        });
    }
    ensure!(!traces.is_empty(), "no column with a header has numbers");
    Ok(traces)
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

fn pair(text: &str) -> Result<(String, String), String> {
    let (column, name) = text.rsplit_once('=').ok_or("write COLUMN=NAME, such as Germany=DE")?;
    Ok((column.trim().to_owned(), name.trim().to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns each trace as its first name and unit, and its rows in UTC, or the error.
    fn shown(bytes: &[u8], rate: Varying, reading: &Reading) -> String {
        let traces = match parse(bytes, Path::new("a.csv"), rate, reading) {
            Ok(traces) => traces,
            Err(error) => return error.to_string(),
        };
        let row = |(time, value): &(Timestamp, Option<f64>)| {
            let value = value.map_or("gap".to_owned(), |value| ((value * 1e6).round() / 1e6).to_string());
            format!("{} {value}", time.strftime("%m-%d %H:%M"))
        };
        let trace = |trace: &Trace| {
            let rows: Vec<String> = trace.rows.iter().map(row).collect();
            format!("{} in {}: {}", trace.names[0], trace.unit, rows.join(", "))
        };
        traces.iter().map(trace).collect::<Vec<_>>().join("\n")
    }

    fn carbon(text: &str) -> String {
        shown(text.as_bytes(), Varying::GridIntensity, &Reading::default())
    }

    fn electricity(text: &str) -> String {
        shown(text.as_bytes(), Varying::Electricity, &Reading::default())
    }

    #[test]
    fn the_forms_of_spreadsheets_give_the_same_trace() {
        let expected = "DE in gCO2e/kWh: 01-31 18:00 380.5, 01-31 19:00 1200.25, 01-31 20:00 gap";
        let plain = "time,DE\n2024-01-31T18:00Z,380.5\n2024-01-31T19:00Z,1200.25\n2024-01-31T20:00Z,\n";
        for text in [
            plain,
            "\u{feff}Grids;\r\n;\r\nZeit (UTC);DE\r\n31.01.2024 18:00;380,5\r\n31.01.2024 19:00;1.200,25\r\n31.01.2024 20:00;-\r\nSource: us",
            "date\thour (UTC)\tDE [g/kWh]\n1/31/2024\t20:00\tn/a\n1/31/2024\t19:00\t1,200.25\n1/31/2024\t18:00\t380.5\n",
            "\"unix\",\"DE\"\n\"1706724000\",\"380,5\"\n\"1706727600\",\"1200,25\"\n\"1706731200\",\"\"\n",
            "Date,DE\n,kg/kWh\n2024-01-31T18:00Z,0.3805\n2024-01-31T19:00Z,1.20025\n2024-01-31T20:00Z\n",
        ] {
            assert_eq!(carbon(text).replace("kg/kWh", "gCO2e/kWh"), expected, "{text}");
        }
        let wide: Vec<u8> = format!("\u{feff}{plain}").encode_utf16().flat_map(u16::to_le_bytes).collect();
        assert_eq!(shown(&wide, Varying::GridIntensity, &Reading::default()), expected);
    }

    #[test]
    fn an_export_of_smard_has_the_repeated_hour_in_either_order() {
        let header = "Datum von;Datum bis;Deutschland/Luxemburg [€/MWh] Originalauflösungen";
        let mut rows = [
            "27.10.2024 01:00;27.10.2024 02:00;10,5",
            "27.10.2024 02:00;27.10.2024 03:00;20",
            "27.10.2024 02:00;27.10.2024 03:00;-30",
            "27.10.2024 03:00;27.10.2024 04:00;1.040",
        ];
        let expected =
            "DE-LU in EUR/MWh: 10-26 23:00 0.0105, 10-27 00:00 0.02, 10-27 01:00 -0.03, 10-27 02:00 1.04";
        assert_eq!(electricity(&format!("{header}\n{}", rows.join("\n"))), expected);
        rows.reverse();
        assert_eq!(electricity(&format!("{header}\n{}", rows.join("\n"))), expected);
    }

    #[test]
    fn an_export_of_entso_e_has_an_empty_row_for_the_missing_hour() {
        let text = "\"MTU (CET/CEST)\",\"Day-ahead Price [EUR/MWh]\",\"Currency\",\"BZN|FR\"\n\
            \"31.03.2024 01:00 - 31.03.2024 02:00\",\"10.50\",\"EUR\"\n\
            \"31.03.2024 02:00 - 31.03.2024 03:00\",\"\",\"\"\n\
            \"31.03.2024 03:00 - 31.03.2024 04:00\",\"30.00\",\"EUR\"\n";
        assert_eq!(electricity(text), "FR in EUR/MWh: 03-31 00:00 0.0105, 03-31 01:00 0.03");
        let with_value = text.replace("\"\",\"\"", "\"20.00\",\"EUR\"");
        assert!(electricity(&with_value).starts_with("line 3: "), "{}", electricity(&with_value));
    }

    #[test]
    fn an_export_of_electricity_maps_gives_the_life_cycle_of_each_zone() {
        let text = "Datetime (UTC),Country,Zone Id,Carbon Intensity gCO₂eq/kWh (direct),Carbon Intensity gCO₂eq/kWh (LCA),Low Carbon Percentage\n\
            2024-01-01 00:00:00,Germany,DE,300,380,55\n\
            2024-01-01 00:00:00,France,FR,20,45,95\n";
        assert_eq!(carbon(text), "DE in gCO2e/kWh: 01-01 00:00 380\nFR in gCO2e/kWh: 01-01 00:00 45");
        let direct = Reading { values: Some("direct".into()), ..Reading::default() };
        assert!(
            shown(text.as_bytes(), Varying::GridIntensity, &direct)
                .starts_with("DE in gCO2e/kWh: 01-01 00:00 300")
        );
    }

    #[test]
    fn what_is_ambiguous_is_named_with_its_line_and_flag() {
        for (text, line, flag) in [
            ("time,DE\n01/02/2024 00:00Z,380\n", "line 2", "--dates"),
            ("time,DE\n2024-02-01 00:00,380\n", "line 2", "--time-zone"),
            (
                "time;DE\n2024-02-01T00:00Z;380\n2024-02-01T01:00Z;1,234\n2024-02-01T02:00Z;3,5\n",
                "line 3",
                "--decimal",
            ),
            ("time;DE\n2024-02-01T00:00Z;3.5\n2024-02-01T01:00Z;3,5\n", "line 3", "--decimal"),
            ("time,DE\n2024-02-01T00:00Z,380\nsoon,1\n2024-02-01T02:00Z,3\n", "line 3", "is not a time"),
            ("time,DE\n2024-02-01T00:00Z,380,5\n", "line 2", "quotes"),
        ] {
            let error = carbon(text);
            assert!(error.starts_with(line) && error.contains(flag), "{text}: {error}");
        }
        let reading = Reading {
            dates: Some(Dates::DayFirst),
            decimal: Some(Decimal::Comma),
            time_zone: Some(time_zone("America/New_York").unwrap()),
            electricity_per: Per::Kwh,
            ..Reading::default()
        };
        let read = shown(b"time;DE\n01/02/2024 00:00;1,234\n", Varying::Electricity, &reading);
        assert_eq!(read, "DE in per kWh: 02-01 05:00 1.234");
    }
}
