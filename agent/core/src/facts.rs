//! Reads the facts about nodes that leads plan with: their resources, their labels, and the requests of pods on them.

pub mod offers;

use std::collections::BTreeMap;

use qonnect_schema::api::NodeDetails;
use qonnect_schema::documents::cluster::{Taint, TaintEffect};
use qonnect_schema::documents::node::{INSTANCE_TYPE, REGION as PROVIDER_REGION, SPOT};
use qonnect_schema::documents::snapshot::{Node, Resources, is_pressure};
use qonnect_schema::layout::label;
use qonnect_schema::manifest::items;
use qonnect_schema::scheduling::{self, FORMER_LABELS};
use serde_json::Value;

use crate::health;
use qonnect_schema::folder::Owner;

// Labels or annotations with facts about a node that Kubernetes does not know. The second name is that of the original
// QONNECT, and counts only if the first is missing.
const ENERGY: [&str; 2] = ["qonnect.io/energy", "swarmchestrate.tu-berlin.de/energy"];
const PRICE: [&str; 2] = ["qonnect.io/price", "swarmchestrate.tu-berlin.de/price"];
const BANDWIDTH: [&str; 2] = ["qonnect.io/bandwidth", "swarmchestrate.tu-berlin.de/bandwidth"];
const REGION: [&str; 2] = ["qonnect.io/region", "swarmchestrate.tu-berlin.de/location"];

/// The most labels of a node that are reported. Nodes of clouds have about twenty, and some tools add dozens. With
/// 10,000 nodes in a fleet, 32 labels each take some 20 MB on every lead.
const LABELS_MAX: usize = 32;

/// Labels that are reported first, because plans and people use them.
const FIRST_LABELS: [&str; 5] = [
    "kubernetes.io/",
    "node-role.kubernetes.io/",
    "node.kubernetes.io/",
    "qonnect.io/",
    "topology.kubernetes.io/",
];

/// Labels that are reported last: Node Feature Discovery adds dozens to each node, and few selectors use any.
const LAST_LABELS: &str = "feature.node.kubernetes.io/";

/// The parts of a pod that count for its node and its component.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Pod {
    pub node: Option<String>,
    /// The component of the pod; `None` if QONNECT does not manage the pod.
    pub owner: Option<Owner>,
    pub requests: Resources,
    /// The reason and message if the pod does not start.
    pub trouble: Option<(String, String)>,
}

impl Pod {
    /// Reads a pod; `None` if it has ended, as it does not use any resources then.
    pub fn of(object: &Value) -> Option<Self> {
        if let Some("Succeeded" | "Failed") = object["status"]["phase"].as_str() {
            return None;
        }
        let labels = &object["metadata"]["labels"];
        let text = |value: &Value| value.as_str().map(str::to_string);
        let owner = labels[label::COMPONENT]
            .as_str()
            .map(|component| Owner::new(labels[label::APPLICATION].as_str().unwrap_or_default(), component));
        let is_load = owner.is_some() || !is_placeholder(object);
        Some(Self {
            node: text(&object["spec"]["nodeName"]),
            owner,
            requests: if is_load { scheduling::requests(&object["spec"]) } else { Resources::default() },
            trouble: health::trouble(object),
        })
    }
}

/// Returns whether a pod only holds room, and gives it up for any other pod.
fn is_placeholder(pod: &Value) -> bool {
    let is_balloon = pod["metadata"]["namespace"] == "kube-system"
        && pod["metadata"]["name"].as_str().is_some_and(|name| name.starts_with("gke-system-balloon-pod"));
    is_balloon || pod["spec"]["priority"].as_i64().is_some_and(|priority| priority < 0)
}

/// Reads a node. Its `foreign` requests stay zero until [`with_pods`] adds them.
pub fn node(object: &Value) -> Node {
    let metadata = &object["metadata"];
    let conditions =
        || items(&object["status"]["conditions"]).filter(|condition| condition["status"] == "True");
    let mut labels = labels(&metadata["labels"]).0;
    if let Some(region) = label_or_annotation(metadata, REGION) {
        labels.insert(REGION[0].into(), region.into());
    }
    let mut pressures: Vec<String> = conditions()
        .filter_map(|c| c["type"].as_str())
        .filter(|kind| is_pressure(kind))
        .map(Into::into)
        .collect();
    pressures.sort_unstable();
    Node {
        name: metadata["name"].as_str().unwrap_or_default().into(),
        allocatable: scheduling::amounts(&object["status"]["allocatable"]),
        foreign: Resources::default(),
        ready: conditions().any(|condition| condition["type"] == "Ready"),
        unschedulable: object["spec"]["unschedulable"] == true,
        pressures,
        labels,
        energy: label_or_annotation(metadata, ENERGY).and_then(|text| text.parse().ok()),
        price: label_or_annotation(metadata, PRICE).and_then(|text| text.parse().ok()),
        bandwidth: label_or_annotation(metadata, BANDWIDTH).and_then(|text| text.parse().ok()),
    }
}

/// Returns the value of the first name that a node has as a label or an annotation.
fn label_or_annotation<'a>(metadata: &'a Value, names: [&str; 2]) -> Option<&'a str> {
    names
        .iter()
        .find_map(|name| ["labels", "annotations"].iter().find_map(|place| metadata[*place][*name].as_str()))
}

/// Reads what is reported of a node beyond version 1 of the formats.
pub fn details(object: &Value) -> NodeDetails {
    let taints = taints(object).iter().map(ToString::to_string).collect();
    NodeDetails { taints, more_labels: labels(&object["metadata"]["labels"]).1 }
}

/// Returns the taints that keep pods off a node, except those for its state, which is reported anyway.
pub fn taints(object: &Value) -> Vec<Taint> {
    let taints = object["spec"]["taints"].as_array().into_iter().flatten();
    let read = |taint: &Value| {
        let effect = match taint["effect"].as_str()? {
            "NoSchedule" => TaintEffect::NoSchedule,
            "NoExecute" => TaintEffect::NoExecute,
            _ => return None,
        };
        let value = taint["value"].as_str().filter(|value| !value.is_empty()).map(Into::into);
        Some(Taint { key: taint["key"].as_str()?.into(), value, effect })
    };
    taints.filter_map(read).filter(|taint| !scheduling::is_for_state(&taint.key)).collect()
}

/// Returns the labels of a node that are reported, and whether it has more.
fn labels(labels: &Value) -> (BTreeMap<String, String>, bool) {
    let rank = |name: &str| match () {
        // These select the rates in the catalog, so no number of other labels may displace them.
        () if [INSTANCE_TYPE, PROVIDER_REGION].contains(&name)
            || SPOT.iter().any(|(key, _)| *key == name) =>
        {
            0
        }
        () if FIRST_LABELS.iter().any(|first| name.starts_with(first)) => 1,
        () if name.starts_with(LAST_LABELS) => 3,
        () => 2,
    };
    let all = labels.as_object().into_iter().flatten();
    let is_former = |name: &str| FORMER_LABELS.iter().any(|(former, _)| *former == name);
    // Timestamps change without any effect on pods.
    let mut all: Vec<(&String, &str)> = all
        .filter(|(name, _)| !name.ends_with("timestamp") && !is_former(name))
        .filter_map(|(name, value)| Some((name, value.as_str()?)))
        .collect();
    all.sort_by_key(|(name, _)| (rank(name), *name));
    let more = all.len() > LABELS_MAX;
    all.truncate(LABELS_MAX);
    (all.into_iter().map(|(name, value)| (name.clone(), value.to_owned())).collect(), more)
}

/// Returns the nodes with their `foreign` requests: the sum over all pods that QONNECT does not manage.
pub fn with_pods<'a>(
    nodes: impl IntoIterator<Item = &'a Node>,
    pods: impl IntoIterator<Item = &'a Pod>,
) -> Vec<Node> {
    let mut foreign: BTreeMap<&str, Resources> = BTreeMap::new();
    for pod in pods.into_iter().filter(|pod| pod.owner.is_none()) {
        if let Some(node) = &pod.node {
            let sum = foreign.entry(node).or_default();
            *sum = sum.plus(&pod.requests);
        }
    }
    nodes
        .into_iter()
        .map(|node| Node {
            foreign: foreign.get(node.name.as_str()).cloned().unwrap_or_default(),
            ..node.clone()
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use qonnect_schema::units::{Bandwidth, Bytes, Cpu, EnergyRate, Money};
    use serde_json::json;

    use super::*;

    fn pod(node: &str, component: Option<&str>, cpu: &str) -> Value {
        json!({
            "metadata": {"name": "p", "labels": {"qonnect.io/application": component.map(|_| "shop"), "qonnect.io/component": component}},
            "spec": {"nodeName": node, "containers": [{"resources": {"requests": {"cpu": cpu, "memory": "64Mi"}}}]},
            "status": {"phase": "Running"},
        })
    }

    #[test]
    fn a_node_is_read_with_its_conditions_and_rates() {
        let facts = node(&json!({
            "metadata": {
                "name": "n1",
                "labels": {"kubernetes.io/arch": "arm64", "qonnect.io/energy": "0.0024", "nvidia.com/gfd.timestamp": "1",
                           "swarmchestrate.tu-berlin.de/price": "16.4", "swarmchestrate.tu-berlin.de/location": "berlin"},
                "annotations": {"qonnect.io/bandwidth": "52500M"},
            },
            "spec": {"unschedulable": true},
            "status": {
                "allocatable": {"cpu": "6", "memory": "7160844288", "ephemeral-storage": "4114046976", "pods": "110", "nvidia.com/gpu": "2"},
                "conditions": [{"type": "Ready", "status": "True"}, {"type": "DiskPressure", "status": "True"},
                               {"type": "MemoryPressure", "status": "False"}],
            },
        }));
        assert_eq!(
            facts.allocatable,
            Resources {
                cpu: Cpu(6000),
                memory: Bytes(7_160_844_288),
                storage: Bytes(4_114_046_976),
                pods: 110,
                extended: BTreeMap::from([("nvidia.com/gpu".into(), 2)]),
            }
        );
        assert!(facts.ready && facts.unschedulable);
        assert_eq!(facts.pressures, ["DiskPressure"]);
        assert_eq!((facts.energy, facts.price), (Some(EnergyRate(0.0024)), Some(Money(16.4))));
        assert_eq!(facts.bandwidth, Some(Bandwidth(52_500_000_000)));
        assert_eq!(facts.labels.get("qonnect.io/region").map(String::as_str), Some("berlin"));
        assert!(!facts.labels.contains_key("nvidia.com/gfd.timestamp"));
    }

    #[test]
    fn conditions_that_are_true_on_healthy_nodes_are_no_pressure() {
        let pressures = |kinds: &[&str]| {
            let conditions: Vec<Value> =
                kinds.iter().map(|kind| json!({"type": kind, "status": "True"})).collect();
            node(&json!({"status": {"conditions": conditions}})).pressures
        };
        let healthy = [
            "Ready",
            "EtcdIsVoter",
            "KernelReady",
            "NetworkingReady",
            "StorageReady",
            "ContainerRuntimeReady",
        ];
        assert_eq!(pressures(&healthy), [""; 0]);
        assert_eq!(
            pressures(&[
                "PIDPressure",
                "EtcdIsVoter",
                "NetworkUnavailable",
                "MemoryPressure",
                "DiskPressure"
            ]),
            ["DiskPressure", "MemoryPressure", "NetworkUnavailable", "PIDPressure"]
        );
    }

    #[test]
    fn our_own_name_wins_over_its_alias() {
        let object = json!({"metadata": {"labels": {"swarmchestrate.tu-berlin.de/price": "1"}, "annotations": {"qonnect.io/price": "2"}}});
        assert_eq!(node(&object).price, Some(Money(2.0)));
    }

    #[test]
    fn only_pods_without_a_component_count_as_foreign() {
        let nodes =
            [Node { name: "n1".into(), ..Node::default() }, Node { name: "n2".into(), ..Node::default() }];
        let mut ended = pod("n1", None, "4");
        ended["status"]["phase"] = "Succeeded".into();
        let pods: Vec<Pod> =
            [pod("n1", None, "500m"), pod("n1", Some("web"), "2"), pod("n1", None, "250m"), ended]
                .iter()
                .filter_map(Pod::of)
                .collect();
        let facts = with_pods(&nodes, &pods);
        assert_eq!(
            facts[0].foreign,
            Resources { cpu: Cpu(750), memory: Bytes(128 << 20), pods: 2, ..Resources::default() }
        );
        assert_eq!(facts[1].foreign, Resources::default());
    }

    #[test]
    fn placeholders_are_no_load() {
        let (mut low, mut balloon) = (pod("n1", None, "1"), pod("n1", None, "1"));
        low["spec"]["priority"] = json!(-10);
        balloon["metadata"] = json!({"namespace": "kube-system", "name": "gke-system-balloon-pod-x7"});
        for placeholder in [low, balloon] {
            assert_eq!(Pod::of(&placeholder).unwrap().requests, Resources::default());
        }
    }

    #[test]
    fn labels_above_the_limit_are_left_out_and_that_is_said() {
        let found = |own: usize, features: usize| {
            let mut labels =
                json!({"kubernetes.io/arch": "arm64", "beta.kubernetes.io/arch": "arm64", "disk": "nvme"});
            (0..own).for_each(|n| labels[format!("example.org/{n}")] = "x".into());
            (0..features).for_each(|n| labels[format!("feature.node.kubernetes.io/{n}")] = "true".into());
            let object = json!({"metadata": {"labels": labels}});
            let names: Vec<String> = node(&object).labels.into_keys().collect();
            (names.len(), names.contains(&"disk".into()), details(&object).more_labels)
        };
        assert_eq!(found(0, 0), (2, true, false));
        assert_eq!(found(0, 60), (32, true, true));
        assert_eq!(found(30, 0), (32, true, false));
    }

    #[test]
    fn type_region_and_spot_are_reported_however_many_labels_a_node_has() {
        for others in ["karpenter.k8s.aws/instance-gpu", "kubernetes.io/role"] {
            for (spot, value) in SPOT {
                let mut labels =
                    json!({INSTANCE_TYPE: "g5.xlarge", PROVIDER_REGION: "eu-central-1", spot: value});
                (0..57).for_each(|n| labels[format!("{others}-{n}")] = "x".into());
                let node = node(&json!({"metadata": {"labels": labels}}));
                assert_eq!(node.labels.len(), 32);
                assert_eq!(node.labels[INSTANCE_TYPE], "g5.xlarge");
                assert_eq!(node.labels[PROVIDER_REGION], "eu-central-1");
                assert!(node.is_spot(), "{spot} beside {others}");
            }
        }
    }

    #[test]
    fn taints_are_reported_unless_they_only_repeat_the_state_of_the_node() {
        let object = json!({"spec": {"taints": [
            {"key": "node-role.kubernetes.io/control-plane", "effect": "NoSchedule"},
            {"key": "gpu", "value": "a100", "effect": "NoExecute", "timeAdded": "2026-01-01T00:00:00Z"},
            {"key": "soft", "effect": "PreferNoSchedule"},
            {"key": "node.kubernetes.io/unschedulable", "effect": "NoSchedule"},
        ]}});
        assert_eq!(
            details(&object).taints,
            ["node-role.kubernetes.io/control-plane:NoSchedule", "gpu=a100:NoExecute"]
        );
        assert_eq!(details(&json!({})), NodeDetails::default());
    }
}
