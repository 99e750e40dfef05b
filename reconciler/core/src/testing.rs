//! A small fleet for tests, and values with which they change every field of it, one after another.
//!
//! The values name all fields of their structs. So a new field does not compile until tests cover it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use jiff::Timestamp;
use qonnect_schema::api::{ComponentDetails, Details, KeptClaim, NodeDetails};
use qonnect_schema::documents::application::{ApplicationSpec, Component, Objectives};
use qonnect_schema::documents::cluster::{
    ClaimLimits, DeclaredNode, EgressRates, Growth, Ingress, LatencyTable, NodeAddresses, NodeRates, Taint,
    TaintEffect,
};
use qonnect_schema::documents::external::ExternalAddress;
use qonnect_schema::documents::measured::{Measured, Usage};
use qonnect_schema::documents::own_machines::{Electricity, NodePower};
use qonnect_schema::documents::release::Mark;
use qonnect_schema::documents::series::{Series, Varying};
use qonnect_schema::documents::signals::{
    Egress, FamilyPower, GridIntensity, PowerModel, Price, Pue, RoundTrip,
};
use qonnect_schema::documents::signals::{ElectricityPrice, SignalSeries};
use qonnect_schema::documents::snapshot::{
    AppliedRelease, ClusterState, ClusterStatus, ComponentStatus, Health, Node, Resources,
};
use qonnect_schema::documents::tenant::Ports;
use qonnect_schema::features::Features;
use qonnect_schema::manifest::Manifest;
use qonnect_schema::revision::{ApplicationSource, Revision};
use qonnect_schema::units::{Bandwidth, Bytes, Cpu, EnergyRate, Latency, Money, Span};
use qonnect_schema::{Application, Cluster, ClusterSpec, Epoch, FleetSpec, SignalsSpec};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value, json};

pub(crate) fn at(second: i64) -> Timestamp {
    Timestamp::from_second(second).unwrap()
}

/// Returns copies of `base` that each have one field of `other`, with the name of the field.
pub(crate) fn with_each_field<T: Serialize + DeserializeOwned>(base: &T, other: &T) -> Vec<(String, T)> {
    fn fields<T: Serialize>(value: &T) -> Map<String, Value> {
        let Ok(Value::Object(fields)) = serde_json::to_value(value) else { panic!("a struct has fields") };
        fields
    }
    let (base, other) = (fields(base), fields(other));
    let names: BTreeSet<&String> = base.keys().chain(other.keys()).collect();
    let changed = names.into_iter().map(|name| {
        assert_ne!(base.get(name), other.get(name), "{name} has the same value in both");
        let mut fields = base.clone();
        match other.get(name) {
            Some(value) => fields.insert(name.clone(), value.clone()),
            None => fields.remove(name),
        };
        (name.clone(), serde_json::from_value(Value::Object(fields)).unwrap())
    });
    changed.collect()
}

fn node(name: &str) -> DeclaredNode {
    DeclaredNode {
        name: name.into(),
        count: 1,
        machine_type: None,
        spot: false,
        cpu: Cpu(4000),
        memory: Bytes(8 << 30),
        storage: Bytes(8 << 30),
        pods: 110,
        extended: BTreeMap::new(),
        labels: BTreeMap::new(),
        taints: Vec::new(),
        energy: None,
        price: None,
        bandwidth: None,
    }
}

/// Returns the cluster `a` or `b`, with one node in a region of its own.
pub(crate) fn cluster(name: &str) -> Cluster {
    let spec = ClusterSpec {
        tier: "fog".into(),
        region: Some(format!("region-{name}")),
        processor: Some("family".into()),
        nodes: vec![node("n")],
        ..ClusterSpec::default()
    };
    Cluster::new(name, spec)
}

/// Returns a cluster that differs from [`cluster`] in every field.
pub(crate) fn other_cluster() -> ClusterSpec {
    ClusterSpec {
        tier: "edge".into(),
        region: Some("elsewhere".into()),
        taints: vec![Taint { key: "broken".into(), value: None, effect: TaintEffect::NoExecute }],
        ingress: Some(Ingress { address: "192.0.2.1".into(), port: None }),
        node_addresses: Some(NodeAddresses::Internal),
        outbound_only: true,
        relay: Some("b".into()),
        node_ports: Some(Ports { from: 31000, to: 31999 }),
        processor: Some("other".into()),
        country: Some("PL".into()),
        grid_zone: Some("PL".into()),
        power: Some(NodePower { idle_watts: 800.0, max_watts: 8000.0 }),
        pue: Some(8.0),
        electricity: Some(Electricity { price: Some(Money(900.0)), ..Electricity::default() }),
        discount: Some(0.5),
        defaults: NodeRates {
            energy: Some(EnergyRate(1.0)),
            price: Some(Money(5.0)),
            bandwidth: Some(Bandwidth(1000)),
        },
        latency: LatencyTable {
            clusters: BTreeMap::from([("b".into(), Latency::from_ms(70))]),
            regions: BTreeMap::new(),
        },
        egress: EgressRates { price: Some(Money(3.0)), energy: Some(1.0) },
        nodes: vec![DeclaredNode { cpu: Cpu(100), ..node("small") }],
        growth: Some(Growth { nodes: vec![DeclaredNode { count: 3, ..node("pool") }], within: None }),
        extended_resource_toleration: true,
        cordon: true,
        drain: true,
        limits: ClaimLimits { cpu: Some(Cpu(50)), ..Default::default() },
        fenced: true,
    }
}

/// Returns signals that change nothing.
pub(crate) fn signals() -> SignalsSpec {
    SignalsSpec { source: "meter".into(), time: at(0), ..SignalsSpec::default() }
}

/// Returns signals that differ from [`signals`] in every field, and make the cluster `a` worse.
pub(crate) fn other_signals() -> SignalsSpec {
    SignalsSpec {
        source: "paper".into(),
        basis: Some("yearly mean".into()),
        time: at(500),
        valid_until: Some(at(9000)),
        prices: vec![Price { cluster: "a".into(), price: Money(9.0) }],
        power_models: vec![PowerModel { cluster: "a".into(), idle_watts: 900.0, max_watts: 9000.0 }],
        processors: vec![FamilyPower { family: "family".into(), idle_watts: 90.0, max_watts: 900.0 }],
        grid_intensity: vec![GridIntensity { region: "region-a".into(), grams_per_kwh: 9000.0 }],
        electricity: vec![ElectricityPrice { zone: "PL".into(), price: 9.0 }],
        series: vec![SignalSeries {
            rate: Varying::Price,
            name: "a".into(),
            series: Series { start: at(0), step: Span::from_secs(9000), values: vec![Some(8.0)] },
        }],
        pue: vec![Pue { cluster: "a".into(), pue: 9.0 }],
        round_trips: vec![RoundTrip { between: vec!["a".into(), "b".into()], latency: Latency::from_ms(90) }],
        egress: vec![Egress { from: "a".into(), price: Some(Money(9.0)), energy: Some(9.0) }],
    }
}

/// Returns the state of a cluster that answers, with the component `web` of `shop` Ready.
pub(crate) fn state() -> ClusterState {
    ClusterState {
        status: ClusterStatus::Ready,
        nodes: Some(node("n").nodes().collect()),
        components: vec![status("web", Health::Ready)],
        ..ClusterState::default()
    }
}

/// Returns a state that differs from [`state`] in every field.
pub(crate) fn other_state() -> ClusterState {
    let small = Resources { cpu: Cpu(100), memory: Bytes(1 << 20), pods: 1, ..Resources::default() };
    ClusterState {
        status: ClusterStatus::Lost,
        since: at(900),
        back: Some(at(950)),
        reported: Some(at(990)),
        asked: Some(at(980)),
        expired: true,
        incarnation: 5,
        seq: 7,
        agent_version: "2".into(),
        kubernetes_version: "1.34".into(),
        nodes: Some(vec![Node { name: "small".into(), allocatable: small, ready: true, ..Node::default() }]),
        measured: Measured {
            usage: BTreeMap::from([("n".into(), Usage { cpu: Some(Cpu(250)), ..Usage::default() })]),
            round_trips: BTreeMap::from([("b".into(), Latency::from_ms(80))]),
        },
        release: Some(AppliedRelease {
            generation: 9,
            epoch: Epoch::default(),
            digest: "d".into(),
            commit: "c".into(),
        }),
        mark: Mark { epoch: Epoch::default(), generation: 9, digest: "d".into() },
        components: vec![status("web", Health::Stalled)],
        failing: BTreeMap::from([("shop/web".into(), at(0))]),
        details: details(),
    }
}

pub(crate) fn details() -> Details {
    let web = ComponentDetails {
        scaled: BTreeMap::from([("Deployment.apps web".into(), 7)]),
        succeeded: BTreeMap::from([("migrate".into(), "hash".into())]),
        without_address: vec!["Service web".into()],
        addresses: vec![ExternalAddress { port: 80, ..ExternalAddress::default() }],
    };
    let tainted = NodeDetails { taints: vec!["gpu:NoSchedule".into()], more_labels: true };
    Details {
        cluster_id: None,
        observed: None,
        measuring: false,
        offers: None,
        prices: None,
        unstarted: BTreeMap::new(),
        features: Features::ours(),
        components: BTreeMap::from([("shop/web".into(), web)]),
        kept_claims: vec![KeptClaim { uid: "1".into(), ..KeptClaim::default() }],
        node_addresses: vec!["10.0.0.1".into()],
        internal_addresses: vec!["10.1.0.1".into()],
        refused_node_ports: BTreeSet::from([30000]),
        nodes: Some(BTreeMap::from([("n1".into(), tainted)])),
    }
}

pub(crate) fn status(component: &str, health: Health) -> ComponentStatus {
    ComponentStatus {
        application: "shop".into(),
        component: component.into(),
        generation: 1,
        health,
        reason: String::new(),
        message: String::new(),
        objects: 1,
    }
}

/// Returns the application `shop` with the component `web`, which `api` calls. Each of them needs one CPU.
pub(crate) fn shop() -> ApplicationSource {
    let component = |value| serde_json::from_value::<Component>(value).unwrap();
    let traffic = json!({"requestsPerSecond": 10, "sends": "1M", "receives": "1M"});
    let spec = ApplicationSpec {
        objectives: Objectives { energy: 1.0, cost: 1.0, performance: 1.0, carbon: 1.0 },
        components: vec![
            component(json!({"name": "web", "manifests": ["w"]})),
            component(
                json!({"name": "api", "manifests": ["a"], "dependsOn": [{"component": "web", "traffic": traffic}]}),
            ),
        ],
        ..ApplicationSpec::default()
    };
    let deployment = |name: &str| Manifest {
        path: name.into(),
        document: 0,
        object: json!({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": name}, "spec": {
            "replicas": 1,
            "template": {"spec": {"containers": [{"name": "c", "resources": {"requests": {"cpu": "1", "memory": "64Mi"}}}]}},
        }}),
    };
    let manifests = ["web", "api"].map(|name| (name.to_owned(), vec![deployment(name)]));
    ApplicationSource {
        commit: "c".into(),
        application: Application::new("shop", spec),
        manifests: Arc::new(manifests.into()),
    }
}

/// Returns a revision with the clusters `a` and `b` and the application `shop`.
pub(crate) fn revision() -> Revision {
    Revision {
        commit: "c".into(),
        time: at(0),
        fleet: FleetSpec::default(),
        clusters: ["a", "b"].map(|name| (name.to_owned(), cluster(name))).into(),
        signals: BTreeMap::new(),
        tenants: BTreeMap::new(),
        held: Default::default(),
        applications: BTreeMap::from([("shop".into(), Arc::new(shop()))]),
    }
}
