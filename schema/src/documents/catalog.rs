//! The settings of the built-in catalog of rates.

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The currency of the catalog.
pub const DOLLAR: &str = "USD";

/// The currency of the European markets of electricity.
pub const EURO: &str = "EUR";

/// Takes the rates that nobody has typed from the built-in catalog.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Catalog {
    /// The figures of an edition never change, so an upgrade moves nothing.
    pub edition: Edition,
    /// The currency of all prices, such as `EUR`. Default: `currency` of the fleet, else `USD`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(regex(pattern = r"^[A-Z]{3}$"))]
    pub currency: Option<String>,
    /// What one US dollar costs in that currency, such as `0.9`. Every currency but `USD` needs it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1e-9, max = 1e9))]
    pub per_dollar: Option<f64>,
    /// What one euro costs in that currency. Every currency but `EUR` needs it for prices of electricity from Energy-Charts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1e-9, max = 1e9))]
    pub per_euro: Option<f64>,
}

/// An edition of the catalog. A program keeps every edition that was ever released.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum Edition {
    #[default]
    #[serde(rename = "2026-12")]
    December2026,
}

impl fmt::Display for Edition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::December2026 => "2026-12",
        })
    }
}
