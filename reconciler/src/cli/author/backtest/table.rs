//! Turns the bytes of a CSV file into a header and rows: finds its encoding, its delimiter, its header and its column of times.

use anyhow::{bail, ensure};

use super::{number, time};

/// In this order, because a file with semicolons also has commas.
const DELIMITERS: [char; 4] = [';', '\t', ',', '|'];

/// The first row with a value must be among so many. It alone decides the layout.
const SEARCHED_MAX: usize = 1000;

/// The most rows times columns. A year of quarter hours for 280 zones has that many.
const CELLS_MAX: usize = 10_000_000;

/// The headers of columns that count the hours of a day. With `true`, hour 1 is known to be the first; with `false`, hour 0.
const HOURS: [(&str, Option<bool>); 11] = [
    ("hour", None),
    ("hr", None),
    ("hourofday", None),
    ("deliveryhour", None),
    ("stunde", None),
    ("heure", None),
    ("hora", None),
    ("hourending", Some(true)),
    ("he", Some(true)),
    ("hourbeginning", Some(false)),
    ("hourstarting", Some(false)),
];

#[derive(Debug)]
pub(super) struct Table {
    /// The text above the header.
    pub(super) title: String,
    pub(super) delimiter: char,
    pub(super) header: Vec<String>,
    pub(super) rows: Vec<Row>,
    /// The column with the time, or with the date if there is `clock`.
    pub(super) time: usize,
    /// The column with the time of day.
    pub(super) clock: Option<usize>,
}

#[derive(Debug)]
pub(super) struct Row {
    pub(super) line: usize,
    pub(super) cells: Vec<String>,
}

impl Row {
    pub(super) fn cell(&self, column: usize) -> &str {
        self.cells.get(column).map_or("", String::as_str)
    }

    /// Returns the text of the time, which may be in two columns.
    pub(super) fn time(&self, time: usize, clock: Option<usize>) -> String {
        // The second half of `00:00-01:00` is no offset.
        match clock.and_then(|clock| self.cell(clock).split(['-', '–']).next()) {
            Some(clock) => format!("{} {}", self.cell(time), clock.trim()),
            None => self.cell(time).to_owned(),
        }
    }

    fn times(&self) -> Vec<usize> {
        (0..self.cells.len()).filter(|column| time::parse(self.cell(*column)).is_some()).collect()
    }

    fn has_time_and_value(&self) -> bool {
        let times = self.times();
        let is_value =
            |column: usize| times.binary_search(&column).is_err() && number::is_number(self.cell(column));
        !times.is_empty() && (0..self.cells.len()).any(is_value)
    }
}

pub(super) fn read(bytes: &[u8]) -> anyhow::Result<Table> {
    ensure!(!bytes.starts_with(b"PK\x03\x04"), "this is a workbook or an archive; save the sheet as CSV");
    let text = decode(bytes).replace("\r\n", "\n").replace('\r', "\n");
    for delimiter in DELIMITERS {
        let top = split(&text, delimiter, SEARCHED_MAX)?;
        let Some(sample) = top.iter().position(Row::has_time_and_value) else { continue };
        let times = top[sample].times();
        // Rows of gaps may come before the first value.
        let Some(at) = top[..sample].iter().rposition(|row| time::parse(row.cell(times[0])).is_none()) else {
            bail!(
                "line {}: there is no header above it; add one such as `time{delimiter}CLUSTER`",
                top[0].line
            );
        };
        let (mut header, mut above) = (top[at].cells.clone(), at);
        // Some exports have a second row of the header, with the units.
        if let Some(names) = top[..at].last().filter(|_| top[at].cell(times[0]).is_empty()) {
            above -= 1;
            for (column, unit) in
                header.iter_mut().enumerate().filter(|(column, _)| !names.cell(*column).is_empty())
            {
                *unit = format!("{} [{unit}]", names.cell(column)).replace(" []", "");
            }
        }
        let rows = split(&text, delimiter, usize::MAX)?.split_off(at + 1);
        ensure!(rows.len().saturating_mul(header.len()) <= CELLS_MAX, "it has more than {CELLS_MAX} cells");
        if let Some(row) =
            rows.iter().find(|row| row.cells.iter().skip(header.len()).any(|cell| !cell.is_empty()))
        {
            bail!(
                "line {}: it has more cells than the header; a value with `{delimiter}` needs quotes",
                row.line
            );
        }
        let (time, clock) = time_columns(&header, &top[sample], &times);
        let title: Vec<&str> = top[..above].iter().flat_map(|row| &row.cells).map(String::as_str).collect();
        let mut table = Table { title: title.join(" "), delimiter, header, rows, time, clock };
        if time::parse(top[sample].cell(time)).is_some_and(|written| written.seconds.is_none()) {
            count_hours(&mut table)?;
        }
        return Ok(table);
    }
    bail!(
        "none of the first {SEARCHED_MAX} rows has a time and a number; a trace has a header such as `time,DE,FR`, and rows such as `2024-01-31T18:00:00Z,380,45`"
    )
}

/// Turns a column that counts the hours of a day, if there is one, into that of the time of day.
fn count_hours(table: &mut Table) -> anyhow::Result<()> {
    let found = table.header.iter().enumerate().find_map(|(at, header)| {
        let name = header.split(['(', '[']).next()?.to_lowercase().replace([' ', '_', '-'], "");
        HOURS.iter().find(|(known, _)| *known == name).map(|(_, from_one)| (at, *from_one))
    });
    let Some((at, from_one)) = found else { return Ok(()) };
    // A time of day begins its hour, unless the header says that it ends it.
    if table.clock.is_some_and(|clock| clock != at || from_one != Some(true)) {
        return Ok(());
    }
    let dates = table.time;
    let hour = |row: &Row| row.cell(at).trim_end_matches(":00").parse::<u8>().ok();
    let shown = table.rows.iter().find_map(|row| hour(row).filter(|hour| matches!(hour, 0 | 24)));
    let Some(from_one) = from_one.or(shown.map(|hour| hour == 24)) else {
        bail!(
            "column {}: it has neither 0 nor 24, so hour 1 may begin or end at 01:00; name it `Hour beginning` or `Hour ending`",
            table.header[at]
        );
    };
    let first = u8::from(from_one);
    for row in table.rows.iter_mut().filter(|row| time::parse(row.cell(dates)).is_some()) {
        let Some(start) = hour(row).and_then(|hour| hour.checked_sub(first)).filter(|start| *start < 24)
        else {
            bail!(
                "line {}: `{}` is not an hour from {first} to {}; for a day with 25 hours, export times in UTC",
                row.line,
                row.cell(at),
                first + 23
            );
        };
        row.cells[at] = format!("{start:02}:00");
    }
    table.clock = Some(at);
    Ok(())
}

/// Returns the first column of times, or one in UTC beside local times. If it has only dates, also returns that of the time of day.
fn time_columns(header: &[String], sample: &Row, times: &[usize]) -> (usize, Option<usize>) {
    let name = |column: usize| header.get(column).map_or_else(String::new, |name| name.to_lowercase());
    let has_zone = time::zone_of(&name(times[0])).is_some()
        || time::parse(sample.cell(times[0])).is_some_and(|written| written.offset.is_some());
    let is_utc = |column: &usize| {
        let name = name(*column);
        name.contains("utc") && !["end", "update", "create"].iter().any(|word| name.contains(word))
    };
    let column = times.iter().copied().find(is_utc).filter(|_| !has_zone).unwrap_or(times[0]);
    let has_clock = time::parse(sample.cell(column)).is_some_and(|written| written.seconds.is_some());
    let is_clock = |clock: &usize| {
        sample.cell(*clock).contains(':') && time::parse(&sample.time(column, Some(*clock))).is_some()
    };
    (column, (0..sample.cells.len()).find(is_clock).filter(|_| !has_clock))
}

/// Reads UTF-8, UTF-16, and the code page that Excel uses in western Europe and America.
fn decode(bytes: &[u8]) -> String {
    let wide = |unit: fn([u8; 2]) -> u16| {
        String::from_utf16_lossy(&bytes.as_chunks::<2>().0.iter().map(|pair| unit(*pair)).collect::<Vec<_>>())
    };
    let western = |byte: &u8| match byte {
        0x80 => '€',
        0x96 => '–',
        _ => char::from(*byte),
    };
    let text = match bytes {
        [0xff, 0xfe, ..] | [_, 0, ..] => wide(u16::from_le_bytes),
        [0xfe, 0xff, ..] | [0, _, ..] => wide(u16::from_be_bytes),
        _ => std::str::from_utf8(bytes).map_or_else(|_| bytes.iter().map(western).collect(), str::to_owned),
    };
    text.replace('\u{feff}', "")
}

/// Returns the first rows that are not empty. Cells have no quotes and no blanks around them.
fn split(text: &str, delimiter: char, rows_max: usize) -> anyhow::Result<Vec<Row>> {
    let (mut rows, mut cells, mut cell) = (Vec::<Row>::new(), Vec::<String>::new(), String::new());
    let (mut line, mut first_line, mut count, mut is_quoted) = (1, 1, 0, false);
    let mut characters = text.chars().chain(['\n']).peekable();
    while let Some(character) = characters.next() {
        line += usize::from(character == '\n');
        match character {
            '"' if is_quoted && characters.next_if_eq(&'"').is_some() => cell.push('"'),
            '"' if is_quoted => is_quoted = false,
            '"' if cell.trim().is_empty() => is_quoted = true,
            _ if is_quoted || (character != delimiter && character != '\n') => cell.push(character),
            _ => {
                cells.push(cell.trim().to_owned());
                cell.clear();
                count += 1;
                ensure!(count <= CELLS_MAX, "it has more than {CELLS_MAX} cells");
            }
        }
        if character == '\n' && !is_quoted {
            let row = Row { line: first_line, cells: std::mem::take(&mut cells) };
            first_line = line;
            rows.extend(row.cells.iter().any(|cell| !cell.is_empty()).then_some(row));
            if rows.len() == rows_max {
                break;
            }
        }
    }
    // A search may have the wrong delimiter, and so see quotes in the wrong places.
    ensure!(!is_quoted || rows_max == SEARCHED_MAX, "line {first_line}: a quote is never closed");
    Ok(rows)
}
