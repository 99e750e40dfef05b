//! What a `Cluster` says about machines that no catalog knows: their power, and the price of their electricity.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::units::Money;

/// The power that a node draws: idleWatts + CPU share × (maxWatts − idleWatts).
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct NodePower {
    /// Watts of an idle node.
    #[schemars(range(min = 0.0))]
    pub idle_watts: f64,
    /// Watts of a node that is fully used.
    #[schemars(range(min = 0.0))]
    pub max_watts: f64,
}

/// A fixed price of electricity, or that of a market.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Electricity {
    /// Currency per kWh, with all taxes and fees, such as `0.32`. Beside `zone` it counts while the market's price is unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub price: Option<Money>,
    /// The bidding zone whose price a feed or a signal gives, such as `DE-LU`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(regex(pattern = r"^[A-Za-z0-9][-A-Za-z0-9_]{0,31}$"))]
    pub zone: Option<String>,
    /// Currency per kWh that taxes and fees add to the price of the zone, such as `0.18`. Default: `0`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub surcharge: Option<Money>,
}
