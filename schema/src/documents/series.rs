//! Rates that change with time: in `Signals` documents, and as feeds deliver them.

use std::collections::BTreeMap;
use std::sync::Arc;

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::units::Span;

/// A rate that can change with time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum Varying {
    /// The price of a node for an hour.
    Price,
    /// The price of a kWh, without the surcharge of a cluster. It may be negative.
    Electricity,
    /// gCO₂e per kWh.
    GridIntensity,
}

/// Values at equal steps of time.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Series {
    /// When the first value begins, such as `2026-11-21T18:00:00Z`.
    pub start: Timestamp,
    /// How long each value holds, such as `1h`.
    pub step: Span,
    /// `null` is a gap. Values after the present time are a forecast.
    #[schemars(length(min = 1, max = 10000))]
    pub values: Vec<Option<f64>>,
}

/// The series of feeds, by the zone, region or cluster that each is for.
pub type Feeds = BTreeMap<Varying, BTreeMap<String, Arc<FeedSeries>>>;

/// A series that the leader has fetched.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct FeedSeries {
    pub series: Series,
    /// The provider, such as `Energy-Charts`.
    pub source: String,
    /// What the licence of the values asks to be shown with them.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub credit: String,
    /// True if the values may be published.
    pub is_open: bool,
    /// The currency of prices. Absent: that of the fleet.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub currency: Option<String>,
    /// When the provider last gave values.
    pub fetched: Timestamp,
    /// The `time` of the document that the values are from.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub time: Option<Timestamp>,
    /// From this time on the series is stale, also if its forecast reaches further.
    pub fresh_until: Timestamp,
}

impl Series {
    /// Returns the number of the step that contains a time. It is negative before the start.
    pub fn index(&self, time: Timestamp) -> i64 {
        (time.as_millisecond() - self.start.as_millisecond()).div_euclid(self.step_ms())
    }

    /// Returns when a step begins.
    pub fn begin(&self, index: i64) -> Timestamp {
        let millisecond = self.start.as_millisecond().saturating_add(index.saturating_mul(self.step_ms()));
        Timestamp::from_millisecond(millisecond).unwrap_or(if index < 0 {
            Timestamp::MIN
        } else {
            Timestamp::MAX
        })
    }

    /// Returns when the last step ends.
    pub fn end(&self) -> Timestamp {
        self.begin(self.values.len() as i64)
    }

    /// Returns the value of a step, unless it is a gap or outside the series.
    pub fn value(&self, index: i64) -> Option<f64> {
        *self.values.get(usize::try_from(index).ok()?)?
    }

    /// Returns the value that holds at a time.
    pub fn at(&self, time: Timestamp) -> Option<f64> {
        self.value(self.index(time))
    }

    /// Returns the length of a step, which is never zero.
    pub fn step_ms(&self) -> i64 {
        i64::try_from(self.step.0).unwrap_or(i64::MAX).max(1)
    }
}
