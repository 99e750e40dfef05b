//! `Signals`: measured or published rates of the outside world, in `signals/*.yaml`.

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::document;
use super::series::{Series, Varying};
use crate::units::{Latency, Money, Span};

document!(
    /// Prices, power models, carbon intensities, round trips and other rates from one source. They take precedence
    /// over the rates of nodes, clusters and the fleet.
    #[schemars(deny_unknown_fields)]
    Signals,
    SignalsKind,
    SignalsSpec
);

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct SignalsSpec {
    /// The source of the values: a URL, a paper or a meter. `qonnect explain` shows it.
    #[schemars(length(min = 1))]
    pub source: String,
    /// How the values were determined, such as `location-based yearly mean, at generation`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub basis: Option<String>,
    /// The time that the values are from, such as `2026-11-21T18:00:00Z`.
    pub time: Timestamp,
    /// The end of their validity. Afterwards the defaults apply. Default: valid for ever.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub valid_until: Option<Timestamp>,
    /// Prices of nodes, by cluster.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub prices: Vec<Price>,
    /// The power that nodes draw, by cluster.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub power_models: Vec<PowerModel>,
    /// The power that vCPUs draw, by processor family. It applies to clusters that have no entry in `powerModels`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub processors: Vec<FamilyPower>,
    /// The carbon intensity of the electricity, by region.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub grid_intensity: Vec<GridIntensity>,
    /// The price of electricity, by bidding zone.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub electricity: Vec<ElectricityPrice>,
    /// Prices and intensities that change with time.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub series: Vec<SignalSeries>,
    /// The power usage effectiveness of data centres, by cluster.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub pue: Vec<Pue>,
    /// Round trips between clusters or regions.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub round_trips: Vec<RoundTrip>,
    /// The price and the energy of data that leaves a cluster, by cluster or region.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub egress: Vec<Egress>,
}

/// The price of the nodes of a cluster.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Price {
    pub cluster: String,
    /// Currency per node-hour.
    pub price: Money,
}

/// The power that each node of a cluster draws: idleWatts + CPU share × (maxWatts − idleWatts).
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct PowerModel {
    pub cluster: String,
    /// Watts of an idle node.
    #[schemars(range(min = 0.0))]
    pub idle_watts: f64,
    /// Watts of a node that is fully used.
    #[schemars(range(min = 0.0))]
    pub max_watts: f64,
}

/// The power that each vCPU of a processor family draws.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct FamilyPower {
    /// The name of the family, as in `processor` of the `Cluster` documents.
    pub family: String,
    /// Watts of an idle vCPU.
    #[schemars(range(min = 0.0))]
    pub idle_watts: f64,
    /// Watts of a vCPU that is fully used.
    #[schemars(range(min = 0.0))]
    pub max_watts: f64,
}

/// The carbon intensity of the electricity in a region.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct GridIntensity {
    pub region: String,
    /// gCO₂e per kWh.
    #[schemars(range(min = 0.0))]
    pub grams_per_kwh: f64,
}

/// The price of electricity in a bidding zone.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ElectricityPrice {
    /// As in `electricity.zone` of the `Cluster` documents.
    pub zone: String,
    /// Currency per kWh, without the surcharge of a cluster. It may be negative.
    pub price: f64,
}

/// A rate that changes with time.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(from = "SignalSeriesFields", into = "SignalSeriesFields")]
pub struct SignalSeries {
    pub rate: Varying,
    /// The cluster, region or zone.
    pub name: String,
    pub series: Series,
}

/// A rate that changes with time.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[schemars(rename = "SignalSeries")]
struct SignalSeriesFields {
    rate: Varying,
    /// For `price` a cluster or a region, for `electricity` a bidding zone, for `gridIntensity` a region, a grid zone or a country.
    #[serde(rename = "for")]
    #[schemars(length(min = 1))]
    name: String,
    /// When the first value begins, such as `2026-11-21T18:00:00Z`.
    start: Timestamp,
    /// How long each value holds, such as `1h`.
    step: Span,
    /// `null` is a gap. Values after the present time are a forecast.
    #[schemars(length(min = 1, max = 10000))]
    values: Vec<Option<f64>>,
}

impl From<SignalSeriesFields> for SignalSeries {
    fn from(SignalSeriesFields { rate, name, start, step, values }: SignalSeriesFields) -> Self {
        Self { rate, name, series: Series { start, step, values } }
    }
}

impl From<SignalSeries> for SignalSeriesFields {
    fn from(SignalSeries { rate, name, series: Series { start, step, values } }: SignalSeries) -> Self {
        Self { rate, name, start, step, values }
    }
}

/// The power usage effectiveness of a cluster's data centre.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Pue {
    pub cluster: String,
    /// Total energy of the data centre divided by that of its servers: 1 or more, such as `1.2`.
    #[schemars(range(min = 1.0))]
    pub pue: f64,
}

/// A round trip between two clusters or two regions, in both directions.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct RoundTrip {
    /// The names of the two clusters or regions, such as `[fog-1, cloud-1]`.
    #[schemars(length(min = 2, max = 2))]
    pub between: Vec<String>,
    pub latency: Latency,
}

/// The price and the energy of data that leaves a cluster for another one.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Egress {
    /// The name of a cluster, or of a region for all its clusters.
    pub from: String,
    /// Currency per GB.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub price: Option<Money>,
    /// Energy that the network uses, in kWh per GB.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0.0))]
    pub energy: Option<f64>,
}
