//! Placement problems on which the quality of plans is measured, one file each in `tests/cores/planning/optima`.
//!
//! `regenerate.py` there generates them and proves their optima with HiGHS. The folder `found` holds problems that the
//! search for bad cases has found. The folder `large` holds problems that are too large for a proof, with the best
//! value that is known.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;

use jiff::Timestamp;
use qonnect_core::placement::Planner;
use qonnect_schema::documents::application::{Component, Dependency, Objectives, Traffic};
use qonnect_schema::documents::cluster::{DeclaredNode, EgressRates, LatencyTable};
use qonnect_schema::documents::fleet::Moves;
use qonnect_schema::documents::placement::{ComponentPlacement, PlacementSpec};
use qonnect_schema::revision::{ApplicationSource, Revision};
use qonnect_schema::units::{Bandwidth, Bytes, Cpu, EnergyRate, Latency, Money};
use qonnect_schema::{
    Application, ApplicationSpec, Cluster, ClusterSpec, FleetSpec, Placement, SnapshotSpec,
};
use serde::{Deserialize, Serialize};

use crate::repository;
use crate::workload::deployment;

mod variants;

/// A fleet with applications, and the lowest value that any plan for them can have.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Instance {
    /// The proved optimum, in millionths.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub optimum: Option<i64>,
    /// The lowest value of any known plan, in millionths.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub known: Option<i64>,
    /// `moves.price` of the fleet; absent for the default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    move_price: Option<f64>,
    clusters: Vec<Site>,
    apps: Vec<App>,
    /// The milliseconds between two regions, by their names.
    trips: BTreeMap<String, BTreeMap<String, u64>>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
struct Site {
    tier: String,
    region: String,
    milli: u64,
    mebi: u64,
    price_milli: u64,
    energy_micro: u64,
    bandwidth_mega: u64,
    /// The price and energy of each GB that leaves the cluster, in millionths of the currency and of a kWh. The
    /// defaults of the fleet apply if they are absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    egress_micro: Option<u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    network_micro: Option<u64>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
struct App {
    /// The weights of energy, cost and performance.
    weights: [u32; 3],
    components: Vec<Part>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
struct Part {
    tiers: Vec<String>,
    regions: Vec<String>,
    replicas: u32,
    milli: u64,
    mebi: u64,
    calls: Vec<Call>,
    home: Option<usize>,
    /// In megabytes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    state_mega: Option<u64>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
struct Call {
    to: usize,
    limit: Option<u64>,
    /// Requests per second, then the thousands of bits per second to the callee and back.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    requests: Option<u64>,
    #[serde(default, skip_serializing_if = "is_zero")]
    send_kilo: u64,
    #[serde(default, skip_serializing_if = "is_zero")]
    receive_kilo: u64,
}

fn is_zero(number: &u64) -> bool {
    *number == 0
}

/// A set of instances.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Set {
    /// Small instances, all with proved optima.
    Drawn,
    /// Small instances for which plans were bad when the search found them.
    Found,
    /// Instances from 60 components on 20 clusters to 300 components on 50 clusters.
    Large,
}

impl Set {
    pub fn folder(self) -> PathBuf {
        let folder = repository().join("tests/cores/planning/optima");
        match self {
            Self::Drawn => folder,
            Self::Found => folder.join("found"),
            Self::Large => folder.join("large"),
        }
    }

    /// Reads the instances of a set with their names, sorted by name. A missing folder is an empty set.
    pub fn read(self) -> Vec<(String, Instance)> {
        let files = std::fs::read_dir(self.folder()).into_iter().flatten().flatten().map(|file| file.path());
        let instances = files.filter(|path| path.extension().is_some_and(|end| end == "json")).map(|path| {
            let text = std::fs::read_to_string(&path).expect("it is in the repository");
            let instance = serde_json::from_str(&text).expect("instances are valid JSON");
            (path.file_stem().unwrap_or_default().to_string_lossy().into_owned(), instance)
        });
        let mut instances: Vec<_> = instances.collect();
        instances.sort_by(|a, b| a.0.cmp(&b.0));
        instances
    }
}

impl Instance {
    /// Returns the optimum, or the best value that is known.
    pub fn best(&self) -> i64 {
        self.optimum.or(self.known).expect("every instance has an optimum or a known value")
    }

    /// Returns by how many per cent a value is above the best one.
    pub fn gap_pct(&self, value: i64) -> f64 {
        (value - self.best()).max(0) as f64 / self.best() as f64 * 100.0
    }

    /// Returns whether any component declares its traffic.
    pub fn has_traffic(&self) -> bool {
        let calls = self.apps.iter().flat_map(|app| &app.components).flat_map(|part| &part.calls);
        calls.into_iter().any(|call| call.requests.is_some() || call.send_kilo + call.receive_kilo > 0)
    }

    /// Returns the value of a plan, or `None` if the plan leaves out a component.
    pub fn value(planner: &mut Planner) -> Option<i64> {
        let (lost, value) = planner.worth();
        (lost == 0).then_some(value)
    }

    fn cluster(&self, at: usize) -> Cluster {
        let site = &self.clusters[at];
        let regions = self.trips.get(&site.region).into_iter().flatten();
        let spec = ClusterSpec {
            tier: site.tier.clone(),
            region: Some(site.region.clone()),
            latency: LatencyTable {
                regions: regions.map(|(name, ms)| (name.clone(), Latency::from_ms(*ms))).collect(),
                ..LatencyTable::default()
            },
            egress: EgressRates {
                price: site.egress_micro.map(|micro| Money(micro as f64 / 1e6)),
                energy: site.network_micro.map(|micro| micro as f64 / 1e6),
            },
            nodes: vec![DeclaredNode {
                machine_type: None,
                spot: false,
                name: "node".into(),
                count: 1,
                cpu: Cpu(site.milli),
                memory: Bytes(site.mebi << 20),
                storage: Bytes(0),
                pods: 110,
                extended: BTreeMap::new(),
                labels: BTreeMap::new(),
                taints: Vec::new(),
                energy: Some(EnergyRate(site.energy_micro as f64 / 1e6)),
                price: Some(Money(site.price_milli as f64 / 1000.0)),
                bandwidth: Some(Bandwidth(site.bandwidth_mega * 1_000_000)),
            }],
            ..ClusterSpec::default()
        };
        Cluster::new(name(at), spec)
    }

    pub fn world(&self) -> (Revision, SnapshotSpec) {
        let clusters = (0..self.clusters.len()).map(|at| (name(at), self.cluster(at)));
        let mut revision = Revision {
            commit: "c0ffee".into(),
            time: Timestamp::UNIX_EPOCH,
            fleet: FleetSpec {
                moves: Moves { price: self.move_price, ..Moves::default() },
                ..FleetSpec::default()
            },
            clusters: clusters.collect(),
            signals: BTreeMap::new(),
            tenants: BTreeMap::new(),
            held: Default::default(),
            applications: BTreeMap::new(),
        };
        let mut snapshot = SnapshotSpec::default();
        for (at, app) in self.apps.iter().enumerate() {
            let application = format!("a{at}");
            snapshot.placements.insert(application.clone(), app.placement(&application));
            revision.applications.insert(application.clone(), Arc::new(app.source(&application)));
        }
        (revision, snapshot)
    }
}

impl App {
    fn source(&self, name: &str) -> ApplicationSource {
        let component = |(at, part): (usize, &Part)| Component {
            name: part_name(at),
            manifests: vec![],
            tiers: part.tiers.clone(),
            regions: part.regions.clone(),
            state: part.state_mega.map(|mega| Bytes(mega * 1_000_000)),
            depends_on: part
                .calls
                .iter()
                .map(|call| Dependency {
                    component: part_name(call.to),
                    max_latency: call.limit.map(Latency::from_ms),
                    traffic: Some(Traffic {
                        requests_per_second: call.requests.map(|requests| requests as f64),
                        sends: Bandwidth(call.send_kilo * 1000),
                        receives: Bandwidth(call.receive_kilo * 1000),
                    }),
                })
                .collect(),
            ..Component::default()
        };
        let [energy, cost, performance] = self.weights.map(|weight| f64::from(weight) / 10.0);
        let spec = ApplicationSpec {
            objectives: Objectives { energy, cost, performance, carbon: 0.0 },
            components: self.components.iter().enumerate().map(component).collect(),
            ..ApplicationSpec::default()
        };
        let pods = |part: &Part| format!("{} x {}m {}Mi", part.replicas, part.milli, part.mebi);
        let manifests = self
            .components
            .iter()
            .enumerate()
            .map(|(at, part)| (part_name(at), vec![deployment(&part_name(at), &pods(part))]));
        ApplicationSource {
            commit: "c0ffee".into(),
            manifests: Arc::new(manifests.collect()),
            application: Application::new(name, spec),
        }
    }

    fn placement(&self, application: &str) -> Placement {
        let runs = self.components.iter().enumerate().filter_map(|(at, part)| {
            let cluster = Some(name(part.home?));
            Some((part_name(at), ComponentPlacement { cluster, ..Default::default() }))
        });
        let spec = PlacementSpec {
            revision: "c0ffee".into(),
            kb_index: 1,
            epoch: Default::default(),
            strategy: Default::default(),
            components: runs.collect(),
            ..Default::default()
        };
        Placement::new(application, spec)
    }
}

fn name(at: usize) -> String {
    format!("k{at}")
}

fn part_name(at: usize) -> String {
    format!("c{at}")
}
