//! The rows of `qonnect get rates`.

use jiff::Timestamp;
use qonnect_schema::api::RateView;

use super::rows::Row;
use crate::cli::shared::output::or_dash;
use crate::cli::shared::rates;

impl Row for RateView {
    const SINGULAR: &'static str = "cluster with rates";
    const COLUMNS: &'static [&'static str] = rates::COLUMNS;
    const WIDE_COLUMNS: &'static [&'static str] = &["FORECAST", "CREDIT"];

    fn matches(&self, name: &str) -> bool {
        self.cluster == name
    }

    fn cells(&self, now: Timestamp) -> Vec<String> {
        rates::cells(self, now)
    }

    fn wide_cells(&self, now: Timestamp) -> Vec<String> {
        vec![rates::forecast(self, now), or_dash(Some(&self.credit))]
    }

    fn footer(items: &[Self]) -> String {
        rates::footer(items, "")
    }
}
