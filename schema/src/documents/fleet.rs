//! `Fleet`: the settings that apply to all clusters, in `fleet.yaml`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::approval::Approval;
use super::catalog::{Catalog, DOLLAR, EURO};
use super::document;
use super::kind::KindEntry;
use super::maintenance::Maintenance;
use crate::kubernetes::Version;
use crate::units::{Bandwidth, EnergyRate, Latency, Money, Span};

document!(
    /// Settings of the whole fleet, in the file `fleet.yaml`. Every field has a default.
    #[schemars(deny_unknown_fields)]
    Fleet,
    FleetKind,
    FleetSpec
);

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct FleetSpec {
    pub branches: Branches,
    /// Which decisions wait until users approve them. Without this field, no decision waits. With `approval: {}`, all
    /// but failovers wait.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub approval: Option<Approval>,
    /// Cluster-scoped kinds that applications may contain, as `Kind` or `Kind.group`, such as
    /// `[ClusterRole.rbac.authorization.k8s.io]`. Kinds that an application defines itself need no entry. Default: none.
    pub cluster_scoped: Vec<String>,
    /// Kinds of custom resources that QONNECT does not know, such as `[{kind: Queue.example.org, data: true}]`. An entry replaces
    /// the one that QONNECT has for the same kind.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub kinds: Vec<KindEntry>,
    /// Namespaces that applications may bring objects for, besides their own, such as `[kube-system]`. A `*` at the end
    /// stands for any rest, but those that begin with `qonnect-` have to be named in full. Default: none.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub other_namespaces: Vec<String>,
    /// The versions of Kubernetes that the clusters have. Manifests are checked for them. Default: all supported versions,
    /// and a kind that only older versions have is a warning instead of an error.
    #[serde(skip_serializing_if = "KubernetesVersions::is_default")]
    pub kubernetes: KubernetesVersions,
    /// How components call each other across clusters. Default: `nodePorts`.
    #[serde(skip_serializing_if = "Connectivity::is_default")]
    pub connectivity: Connectivity,
    /// The image of Envoy for `connectivity: tls`, if clusters get it from a registry of your own. Default: `envoyproxy/envoy:distroless-v1.40.0`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub proxy_image: Option<String>,
    /// The size of the proxies for `connectivity: tls`. With this field, even as `{}`, plans reserve room for the proxies beside each component.
    /// Without it, each proxy is one pod. Adding it restarts the proxies.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub proxies: Option<Proxies>,
    /// Takes prices, watts and carbon intensities that nobody has typed from the built-in catalog, such as `{edition: 2026-12}`.
    /// Default: `defaults` count instead.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub catalog: Option<Catalog>,
    /// The currency of all prices, such as `EUR`. Default: that of `catalog`; without a catalog, prices are plain numbers.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(regex(pattern = r"^[A-Z]{3}$"))]
    pub currency: Option<String>,
    pub references: References,
    pub defaults: FleetDefaults,
    pub moves: Moves,
    /// Keeps room free on other clusters, so that all components survive the loss of one cluster or one region.
    /// Default: no room is kept free.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub survive: Option<Domain>,
    pub lease: Lease,
    pub failover: Failover,
    /// Times at which clusters are drained for maintenance.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub maintenance: Vec<Maintenance>,
}

impl FleetSpec {
    /// Returns the currency of all prices. `None`: the fleet has never named one.
    pub fn currency(&self) -> Option<&str> {
        let Some(catalog) = &self.catalog else { return self.currency.as_deref() };
        catalog.currency.as_deref().or(self.currency.as_deref()).or(Some(DOLLAR))
    }

    /// Returns what one unit of a currency costs in that of the fleet, if that is known. A fleet without a currency takes prices as they are.
    pub fn exchange_rate(&self, from: &str) -> Option<f64> {
        match from {
            _ if self.currency().is_none_or(|own| own == from) => Some(1.0),
            DOLLAR => self.catalog.as_ref()?.per_dollar,
            EURO => self.catalog.as_ref()?.per_euro,
            _ => None,
        }
    }
}

/// The oldest and the newest version of Kubernetes in the fleet.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct KubernetesVersions {
    /// Such as `1.34`. Default: the oldest supported version.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub oldest: Option<Version>,
    /// Such as `1.37`. Default: the newest supported version.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub newest: Option<Version>,
}

impl KubernetesVersions {
    fn is_default(&self) -> bool {
        *self == Self::default()
    }
}

/// What leads to components on other clusters.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum Connectivity {
    /// Components call each other by the names of their Services. On other clusters these lead to the exposed node port.
    #[default]
    NodePorts,
    /// Like `nodePorts`, but encrypted: each exposed Service gets a small proxy on its cluster and on those of its callers. The leads need an
    /// `authority`, which signs the certificates of the proxies.
    Tls,
    /// Components call each other by the names of their Services, through an Istio mesh that spans the clusters. All calls are encrypted.
    Istio,
    /// Exposed Services get a `ServiceExport` of the Multi-Cluster Services API, whose implementation you have installed. Callers use variables,
    /// which stand for the names of that API, such as `cart.shop.svc.clusterset.local`.
    Exports,
    /// Manifests name the addresses of other components by variables such as `${component.cart.host}`. When a component moves, its callers
    /// restart with the new address.
    Variables,
}

impl Connectivity {
    /// Returns whether components call each other by the plain names of their Services, on whatever cluster those run.
    pub fn is_by_name(self) -> bool {
        match self {
            Self::NodePorts | Self::Tls | Self::Istio => true,
            Self::Exports | Self::Variables => false,
        }
    }

    /// Returns whether exposed Services are reached at node ports, which leads choose.
    pub fn uses_node_ports(self) -> bool {
        match self {
            Self::NodePorts | Self::Tls | Self::Variables => true,
            Self::Istio | Self::Exports => false,
        }
    }

    fn is_default(&self) -> bool {
        *self == Self::default()
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Proxies {
    /// The pods of each proxy. A relay always has one. Default: 2.
    #[schemars(range(min = 1, max = 100))]
    pub replicas: u32,
    /// How many connections one pod forwards at once for each port. Default: 10000.
    #[schemars(range(min = 1, max = 1_000_000))]
    pub max_connections: u32,
    /// Whether the pods have limits of CPU and memory, which a ResourceQuota may require. That of memory grows with `maxConnections`.
    /// Default: `false`.
    pub limits: bool,
    /// Whether the pods run as user 65532. With `false` they run as the user that OpenShift assigns, or else as that of the image, which must
    /// not be root. Default: `true`.
    pub fixed_user: bool,
    /// Whether the pods listen on IPv6 as well as IPv4. Set it to `false` if the kernel of a node has no IPv6. Default: `true`.
    pub ipv6: bool,
}

impl Default for Proxies {
    fn default() -> Self {
        Self { replicas: 2, max_connections: 10_000, limits: false, fixed_user: true, ipv6: true }
    }
}

/// The part of the fleet that may be lost at once.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum Domain {
    /// One cluster.
    Cluster,
    /// All clusters of one region.
    Region,
}

/// The branches that the leads write to.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Branches {
    /// The branch on which leads publish their decisions, and from which agents read them. Default: `qonnect/deploy`.
    pub deploy: String,
    /// The branch on which users approve decisions, by merging the branch of the same name with `-next` into it.
    /// Agents read neither of the two. Default: `qonnect/review`.
    pub review: String,
}

impl Default for Branches {
    fn default() -> Self {
        Self { deploy: "qonnect/deploy".into(), review: "qonnect/review".into() }
    }
}

impl Branches {
    /// Returns the branch on which leads propose decisions: users merge it into `review`.
    pub fn proposal(&self) -> String {
        format!("{}-next", self.review)
    }
}

/// The amounts that count as 1 in the objective function. A smaller reference makes its goal more important. They are
/// fixed, so that a new cluster does not change the choice between other clusters.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct References {
    /// kWh per hour. Default: `0.001`.
    #[schemars(range(min = 1e-9))]
    pub energy: f64,
    /// Currency per hour. Default: `1`.
    #[schemars(range(min = 1e-9))]
    pub cost: f64,
    /// Milliseconds. Default: `100`.
    #[schemars(range(min = 1e-9))]
    pub performance: f64,
    /// gCO₂e per hour. Default: `0.5`.
    #[schemars(range(min = 1e-9))]
    pub carbon: f64,
}

impl Default for References {
    fn default() -> Self {
        Self { energy: 0.001, cost: 1.0, performance: 100.0, carbon: 0.5 }
    }
}

/// Rates that apply where no signal, no node and no cluster sets them.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct FleetDefaults {
    /// Energy in kWh per vCPU-hour. Default: `0.0026`.
    pub energy: EnergyRate,
    /// Price in currency per node-hour. Default: `1`.
    pub price: Money,
    /// The bandwidth of a node in bits per second. Default: `1G`.
    pub bandwidth: Bandwidth,
    /// The round trip between two clusters of the same region. Default: `2ms`.
    pub same_region_latency: Latency,
    /// The round trip between clusters of different regions. Default: `40ms`.
    pub other_region_latency: Latency,
    pub egress: DefaultEgress,
    /// Carbon intensity of the electricity, in gCO₂e per kWh. Default: `400`.
    #[schemars(range(min = 0.0))]
    pub grid_intensity: f64,
    /// Power usage effectiveness (PUE) of the data centres: total energy divided by that of the servers. Default:
    /// `1.5`.
    #[schemars(range(min = 1.0))]
    pub pue: f64,
}

impl Default for FleetDefaults {
    fn default() -> Self {
        Self {
            energy: EnergyRate(0.0026),
            price: Money(1.0),
            bandwidth: Bandwidth(1_000_000_000),
            same_region_latency: Latency::from_ms(2),
            other_region_latency: Latency::from_ms(40),
            egress: DefaultEgress::default(),
            grid_intensity: 400.0,
            pue: 1.5,
        }
    }
}

/// The price and the energy of data that leaves a cluster for another one.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct DefaultEgress {
    /// Currency per GB. Default: `0.02`.
    pub price: Money,
    /// Energy that the network uses, in kWh per GB. Default: `0.001`.
    #[schemars(range(min = 0.0))]
    pub energy: f64,
}

impl Default for DefaultEgress {
    fn default() -> Self {
        Self { price: Money(0.02), energy: 0.001 }
    }
}

/// When and how fast running components move to other clusters.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Moves {
    /// The price of the disturbance by a move, in the objective function. A move that gains less is not made. Default: a
    /// fifth of what the component adds where it runs.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0.0))]
    pub price: Option<f64>,
    /// Looks ahead: a component moves if its expected gain pays for running it this long, such as `1h`. Default: only the present rates
    /// count.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub payback: Option<Span>,
    /// How long both copies run during a usual move. It adds to the price of a move. Default: `1m`.
    pub overlap: Span,
    /// The time within which a move has to pay off: what it costs once is spread over this time. Default: `24h`.
    pub horizon: Span,
    /// How long a phase of a move may take before the move is rolled back, and how long a component may be Stalled
    /// before another cluster is tried. Default: `10m`.
    pub deadline: Span,
    /// How long a component stays on a cluster before it may move to a better one. Moves that a constraint or a user
    /// requires do not wait. Default: `10m`.
    pub residence: Span,
    /// How long a cluster must be Ready again after it was lost, before components move there to improve the plan.
    /// Default: `10m`.
    pub failback_after: Span,
    /// How many components of the fleet may move within an hour to improve the plan. Default: `60`.
    pub per_hour: u32,
    pub in_flight: InFlight,
    /// On how many clusters a failing component is tried before it stays where it is. Default: `3`.
    pub tries: u32,
}

impl Default for Moves {
    fn default() -> Self {
        Self {
            price: None,
            payback: None,
            overlap: Span::from_secs(60),
            horizon: Span::from_secs(24 * 3600),
            deadline: Span::from_secs(600),
            residence: Span::from_secs(600),
            failback_after: Span::from_secs(600),
            per_hour: 60,
            in_flight: InFlight::default(),
            tries: 3,
        }
    }
}

/// How many moves may be under way at once. Failovers do not wait for them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct InFlight {
    /// In the whole fleet. Default: `50`.
    #[schemars(range(min = 1))]
    pub fleet: u32,
    /// To or from one cluster. Default: `10`.
    #[schemars(range(min = 1))]
    pub cluster: u32,
    /// Of one application. Default: `10`.
    #[schemars(range(min = 1))]
    pub application: u32,
}

impl Default for InFlight {
    fn default() -> Self {
        Self { fleet: 50, cluster: 10, application: 10 }
    }
}

/// When a cluster that does not answer counts as lost. Each time must be longer than the one before.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Lease {
    /// How often an agent reports that it is alive. Default: `5s`.
    pub heartbeat: Span,
    /// After this silence the cluster is Suspect: nothing new is placed there. Default: `15s`.
    pub suspect_after: Span,
    /// After this silence the cluster is Lost: its components are placed elsewhere. Default: `30s`.
    pub lost_after: Span,
}

impl Default for Lease {
    fn default() -> Self {
        Self {
            heartbeat: Span::from_secs(5),
            suspect_after: Span::from_secs(15),
            lost_after: Span::from_secs(30),
        }
    }
}

/// How fast components leave lost clusters, and when that waits for a user.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Failover {
    pub batch: Batch,
    pub brake: BrakeRule,
}

/// How many silent clusters become Lost at a time. Each batch is one plan and one commit.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Batch {
    /// The share of all clusters, from 0 to 1. A batch has at least one cluster. Default: `0.1`.
    #[schemars(range(min = 0.0, max = 1.0))]
    pub share: f64,
    /// The time between two batches. Default: `10s`.
    pub every: Span,
}

impl Default for Batch {
    fn default() -> Self {
        Self { share: 0.1, every: Span::from_secs(10) }
    }
}

/// When the brake freezes all moves: if many clusters fall silent together, the network of the leads is a more likely
/// cause than the clusters. All three conditions must hold.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct BrakeRule {
    /// At least this share of all clusters is silent, from 0 to 1. Default: `0.3`.
    #[schemars(range(min = 0.0, max = 1.0))]
    pub share: f64,
    /// At least this number of clusters is silent. Default: `3`.
    #[schemars(range(min = 1))]
    pub clusters: u32,
    /// They fell silent within this time. Default: `1m`.
    pub within: Span,
}

impl Default for BrakeRule {
    fn default() -> Self {
        Self { share: 0.3, clusters: 3, within: Span::from_secs(60) }
    }
}
