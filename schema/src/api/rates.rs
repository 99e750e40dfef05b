//! The prices, watts and intensities that plans use, each with its source.

use std::fmt;

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::words::unknown_words_are;

/// One rate of a cluster, in the list `/rates`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct RateView {
    pub cluster: String,
    pub rate: RateKind,
    /// The nodes, region or zone that the rate is for, such as `3 × m6i.xlarge, spot`. Empty: the whole cluster.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub of: String,
    /// For `power`: that of a node that is fully used.
    pub value: f64,
    /// For `power`: that of an idle node, if it is known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub idle: Option<f64>,
    /// Such as `USD/h`, `W`, `gCO2e/kWh` or `EUR/kWh`. Empty for the PUE.
    pub unit: String,
    pub trust: Trust,
    /// Such as `catalog 2026-12` or `signals/grid.yaml (grid operator)`.
    pub source: String,
    /// The time that the value is from. Absent: it has none, like a number in a `Cluster`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub time: Option<Timestamp>,
    /// Whom the value is from, and under which licence.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub credit: String,
    /// For a guessed or stale value: what would make it known.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub advice: String,
    /// The expected values within `moves.horizon`, each with the time at which it begins.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub forecast: Vec<(Timestamp, f64)>,
}

/// What a rate measures.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[serde(remote = "Self")]
pub enum RateKind {
    /// The price of a node for an hour.
    Price,
    /// The price of a kWh, on machines of your own.
    Electricity,
    /// The watts of a node.
    Power,
    /// The energy of a site, divided by that of its servers.
    Pue,
    /// The carbon that the grid emits for a kWh.
    GridIntensity,
}
unknown_words_are!(RateKind::Price);

/// How far a rate can be relied on, from best to worst.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[serde(remote = "Self")]
pub enum Trust {
    /// A user has typed it, a feed has delivered it, or an agent has measured it.
    #[default]
    Known,
    /// It is from the catalog.
    Estimate,
    /// Nothing gives it. It causes no move.
    Guess,
    /// Its source has ended or is late. It causes no move.
    Stale,
}
unknown_words_are!(Trust::Guess);

impl RateKind {
    pub const ALL: [Self; 5] = [Self::Price, Self::Electricity, Self::Power, Self::Pue, Self::GridIntensity];
}

impl fmt::Display for RateKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Price => "price",
            Self::Electricity => "electricity",
            Self::Power => "power",
            Self::Pue => "PUE",
            Self::GridIntensity => "grid intensity",
        })
    }
}

impl fmt::Display for Trust {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Known => "known",
            Self::Estimate => "estimate",
            Self::Guess => "guess",
            Self::Stale => "stale",
        })
    }
}
