//! What the fleet costs, uses and emits: now, and at earlier moments.

use std::collections::BTreeMap;
use std::fmt;

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::words::unknown_words_are;

/// What components together cost, use and emit in an hour, as their documents, reports and signals say.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct PerHour {
    /// The number of components that have a cluster.
    pub placed: u32,
    /// In the currency of the fleet.
    pub cost: f64,
    /// kWh.
    pub energy: f64,
    /// gCO₂e.
    pub carbon: f64,
}

impl PerHour {
    pub fn add(&mut self, other: &Self) {
        self.placed += other.placed;
        self.cost += other.cost;
        self.energy += other.energy;
        self.carbon += other.carbon;
    }
}

/// The sum for a part of the fleet, in the list `/totals`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct TotalView {
    pub by: Part,
    /// The name of the tier, region or application, or `APPLICATION/COMPONENT`. Empty for the whole fleet, and for clusters without a region.
    pub name: String,
    #[serde(flatten)]
    pub per_hour: PerHour,
    /// The currency of `cost`, such as `USD`. Absent: the fleet has none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub currency: Option<String>,
}

/// The part of the fleet that a sum covers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[serde(remote = "Self")]
pub enum Part {
    Fleet,
    Tier,
    Region,
    Application,
    Component,
}
unknown_words_are!(Part::Fleet);

impl fmt::Display for Part {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Fleet => "fleet",
            Self::Tier => "tier",
            Self::Region => "region",
            Self::Application => "application",
            Self::Component => "component",
        })
    }
}

/// The sums of the fleet at one moment, in the list `/samples`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Sample {
    pub time: Timestamp,
    /// The sum for each tier.
    pub tiers: BTreeMap<String, PerHour>,
    /// What the components would cost and emit if each still ran where it was first placed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unmoved: Option<PerHour>,
}
