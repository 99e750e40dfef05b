//! Why the components of an application run where they do, and what its weights mean in money.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::documents::placement::Placement;

/// A `Placement` with current scores, as `/explain/{application}` returns it.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Explanation {
    #[serde(flatten)]
    pub placement: Placement,
    /// What `currency` in the units of the terms stands for, such as `USD`. Absent: the fleet has none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub currency: Option<String>,
    /// Absent unless the application weighs cost against energy or carbon.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tradeoff: Option<Tradeoff>,
}

/// The most that mixed weights pay to save carbon or energy, in the currency of the fleet.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Tradeoff {
    /// The applications whose weights pay this.
    pub applications: Vec<String>,
    /// For a tonne of CO₂e. Absent: carbon has no weight.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub per_tonne: Option<f64>,
    /// For a kWh. Absent: energy has no weight.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub per_kwh: Option<f64>,
    /// What to change, if the weights pay so much that cost hardly counts.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub advice: String,
}
