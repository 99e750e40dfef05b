//! Turns items of a list into rows of a table.

use jiff::Timestamp;
use serde::Serialize;

use crate::api::client::Listed;
use crate::cli::shared::output;

/// An item that `qonnect get` shows as a row.
pub(super) trait Row: Listed + Serialize + Clone + PartialEq {
    /// The name of an item in error messages.
    const SINGULAR: &'static str;
    const COLUMNS: &'static [&'static str];
    /// The additional columns of `-o wide`.
    const WIDE_COLUMNS: &'static [&'static str];
    /// True if items are only added to the list. Then `--watch` appends new items and does not clear the terminal.
    const ONLY_GROWS: bool = false;

    /// Returns whether the item belongs to this kind. Some kinds show only a part of what the API returns.
    fn is_listed(&self) -> bool {
        true
    }

    /// Returns whether the user selects the item with `name`.
    fn matches(&self, name: &str) -> bool;
    /// Returns the cells of `COLUMNS`.
    fn cells(&self, now: Timestamp) -> Vec<String>;
    /// Returns the cells of `WIDE_COLUMNS`.
    fn wide_cells(&self, now: Timestamp) -> Vec<String>;

    /// Returns lines to print below the table if the user selected the item by name.
    fn details(&self, _: Timestamp) -> Vec<String> {
        Vec::new()
    }

    /// Returns text about all items, to print below the table.
    fn footer(_: &[Self]) -> String {
        String::new()
    }
}

pub(super) fn table<T: Row>(items: &[T], wide: bool, now: Timestamp, width: Option<u16>) -> String {
    output::table(&header::<T>(wide), &rows(items, wide, now), width)
}

/// Returns rows for the items that are new or have changed since `before` was printed.
pub(super) fn changes<T: Row>(
    before: &[T],
    items: &[T],
    wide: bool,
    now: Timestamp,
    width: Option<u16>,
) -> String {
    let changed: Vec<T> = items.iter().filter(|item| !before.contains(item)).cloned().collect();
    output::more_rows(&rows(before, wide, now), &header::<T>(wide), &rows(&changed, wide, now), width)
}

fn header<T: Row>(wide: bool) -> Vec<&'static str> {
    T::COLUMNS.iter().chain(if wide { T::WIDE_COLUMNS } else { &[] }).copied().collect()
}

fn rows<T: Row>(items: &[T], wide: bool, now: Timestamp) -> Vec<Vec<String>> {
    let row = |item: &T| {
        let mut cells = item.cells(now);
        cells.extend(if wide { item.wide_cells(now) } else { Vec::new() });
        cells
    };
    items.iter().map(row).collect()
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    /// Returns a time five minutes after midnight, when most test data begins.
    fn now() -> Timestamp {
        "2026-01-01T00:05:00Z".parse().unwrap()
    }

    /// Returns the table of items in JSON, and checks that each row has a cell for each column.
    pub(in super::super) fn show<T: Row>(items: serde_json::Value, wide: bool) -> String {
        let items: Vec<T> = serde_json::from_value(items).unwrap();
        assert!(items.iter().all(|item| item.cells(now()).len() == T::COLUMNS.len()));
        assert!(items.iter().all(|item| item.wide_cells(now()).len() == T::WIDE_COLUMNS.len()));
        table(&items, wide, now(), None)
    }
}
