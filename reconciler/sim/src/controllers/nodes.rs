//! Registers the nodes of a simulated cluster, and fills them with pods on request.

use std::net::Ipv4Addr;

use qonnect_schema::ClusterSpec;
use qonnect_schema::documents::cluster::DeclaredNode;
use qonnect_schema::documents::node::{INSTANCE_TYPE, REGION, SPOT};
use qonnect_schema::layout::SIMULATED;
use serde_json::{Value, json};

use super::workload::{create, delete_with, write};
use crate::objects::{self, DeleteOptions, Write};
use crate::occupancy::Amount;
use crate::pointer::text;
use crate::queue::Task;
use crate::state::{State, now};

/// The namespace of the pods that fill nodes. They stand for workloads that QONNECT does not manage.
const FILL: &str = "sim-fill";

/// Registers the nodes that a cluster declares, as their kubelets would.
pub(crate) fn register(state: &mut State, cluster: &ClusterSpec) {
    for declared in &cluster.nodes {
        for number in 1..=declared.count {
            let name = match declared.count {
                1 => declared.name.clone(),
                _ => format!("{}-{number}", declared.name),
            };
            let write = write(state, &state.key("nodes", "", &name)).expect("nodes are built in");
            let write = Write { manager: "kubelet".into(), ..write };
            let created = objects::create(state, &write, node(cluster, declared, &name));
            created.inspect_err(|error| tracing::warn!(name, ?error, "a declared node is not valid")).ok();
        }
    }
}

/// Returns the address of a simulated node. It is in a network that RFC 5737 reserves for documentation, so no agent connects to it.
pub fn node_address(name: &str) -> Ipv4Addr {
    let hash = name.bytes().fold(5381_u32, |hash, byte| hash.wrapping_mul(33) ^ u32::from(byte));
    let [a, b, c] = [[192, 0, 2], [198, 51, 100], [203, 0, 113]][(hash / 254 % 3) as usize];
    Ipv4Addr::new(a, b, c, (hash % 254 + 1) as u8)
}

fn node(cluster: &ClusterSpec, declared: &DeclaredNode, name: &str) -> Value {
    let defaults = &cluster.defaults;
    let mut capacity = json!({
        "cpu": declared.cpu.to_string(),
        "memory": declared.memory.to_string(),
        "ephemeral-storage": declared.storage.to_string(),
        "pods": declared.pods.to_string(),
    });
    for (name, amount) in &declared.extended {
        capacity[name] = amount.to_string().into();
    }
    let mut node = json!({
        "apiVersion": "v1",
        "kind": "Node",
        "metadata": {"name": name, "annotations": {SIMULATED: "true"}, "labels": {
            "kubernetes.io/hostname": name, "kubernetes.io/arch": "arm64", "kubernetes.io/os": "linux",
        }},
        "spec": {},
        "status": {
            "capacity": capacity,
            "allocatable": capacity,
            "addresses": [{"type": "InternalIP", "address": node_address(name).to_string()}, {"type": "Hostname", "address": name}],
            "nodeInfo": {
                "architecture": "arm64", "operatingSystem": "linux", "kubeletVersion": crate::VERSION,
                "kubeProxyVersion": crate::VERSION, "osImage": "simulated", "kernelVersion": "simulated",
                "containerRuntimeVersion": "sim://1", "bootID": "", "machineID": "", "systemUUID": "",
            },
        },
    });
    for (key, value) in &declared.labels {
        node["metadata"]["labels"][key] = value.as_str().into();
    }
    if declared.spot {
        let (key, value) = spot_label(declared.machine_type.as_deref());
        node["metadata"]["labels"][key] = value.into();
    }
    if !declared.taints.is_empty() {
        node["spec"]["taints"] = json!(declared.taints);
    }
    // Agents read these facts from labels or annotations.
    let facts = [
        ("qonnect.io/energy", declared.energy.or(defaults.energy).map(|rate| rate.to_string())),
        ("qonnect.io/price", declared.price.or(defaults.price).map(|price| price.to_string())),
        (
            "qonnect.io/bandwidth",
            declared.bandwidth.or(defaults.bandwidth).map(|bandwidth| bandwidth.0.to_string()),
        ),
        ("qonnect.io/region", cluster.region.clone()),
        (REGION, cluster.region.clone()),
        (INSTANCE_TYPE, declared.machine_type.clone()),
    ];
    for (name, fact) in facts {
        let Some(fact) = fact else { continue };
        // A value such as `Europe/Berlin` is not valid in a label, so it becomes an annotation.
        let plain = fact.chars().all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c));
        node["metadata"][if plain { "labels" } else { "annotations" }][name] = fact.into();
    }
    let time = now();
    let condition = |kind: &str, holds: bool, reason: &str| {
        json!({
            "type": kind, "status": if holds { "True" } else { "False" }, "reason": reason, "message": reason,
            "lastHeartbeatTime": time, "lastTransitionTime": time,
        })
    };
    node["status"]["conditions"] = json!([
        condition("MemoryPressure", false, "KubeletHasSufficientMemory"),
        condition("DiskPressure", false, "KubeletHasNoDiskPressure"),
        condition("PIDPressure", false, "KubeletHasSufficientPID"),
        condition("Ready", true, "KubeletReady"),
    ]);
    node
}

/// Returns the label that the provider of a machine type gives to spot nodes. The form of the type's name tells the provider.
fn spot_label(machine_type: Option<&str>) -> (&'static str, &'static str) {
    let domain = match machine_type {
        Some(name) if name.contains('.') => "eks.amazonaws.com/",
        Some(name) if name.contains('_') => "kubernetes.azure.com/",
        Some(name) if name.contains('-') => "cloud.google.com/",
        _ => "qonnect.io/",
    };
    SPOT.into_iter()
        .find(|(key, _)| key.starts_with(domain))
        .expect("each provider has a label for spot nodes")
}

/// Queues unschedulable pods and all DaemonSets again, after a node was added, changed or removed.
pub(super) fn changed(state: &mut State) {
    state.queue.retry_unschedulable();
    for key in state.store.keys("daemonsets.apps", "") {
        state.queue.push(Task::Object(key));
    }
}

/// Fills every node with a pod that requests this share (0 to 1) of the free resources. Replaces an earlier fill.
pub(crate) fn fill(state: &mut State, share: f64) {
    for key in state.store.keys("pods", FILL) {
        delete_with(state, &key, &DeleteOptions { grace_seconds: Some(0), ..DeleteOptions::default() });
    }
    if state.get("namespaces", "", FILL).is_none() {
        super::create_namespace(state, FILL);
    }
    let nodes: Vec<_> = state.store.list("nodes", "").cloned().collect();
    for node in nodes.iter().filter(|_| share > 0.0) {
        let name = text(&node.value, "/metadata/name");
        let free = Amount::of(&node.value["status"]["allocatable"]).minus(state.queue.occupancy.on(name));
        let part = |amount: u64| (amount as f64 * share.min(1.0)) as u64;
        let requests =
            json!({"cpu": format!("{}m", part(free.cpu)), "memory": part(free.memory).to_string()});
        let pod = json!({
            "apiVersion": "v1",
            "kind": "Pod",
            "metadata": {"name": format!("fill-{name}")},
            "spec": {"nodeName": name, "containers": [{
                "name": "load", "image": "registry.k8s.io/pause:3.10", "resources": {"requests": requests},
            }]},
        });
        create(state, "pods", FILL, pod);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ClusterConfig;

    fn labels(cluster: &str) -> Value {
        let spec = cluster.parse::<ClusterConfig>().unwrap().spec;
        node(&spec, &spec.nodes[0], "worker")["metadata"]["labels"].clone()
    }

    #[test]
    fn a_node_has_the_labels_of_its_provider() {
        for (machine_type, key, value) in [
            ("m6i.xlarge", "eks.amazonaws.com/capacityType", "SPOT"),
            ("e2-standard-4", "cloud.google.com/gke-spot", "true"),
            ("Standard_D4s_v5", "kubernetes.azure.com/scalesetpriority", "spot"),
            ("cpx31", "qonnect.io/spot", "true"),
        ] {
            let spot = labels(&format!("a:type={machine_type},spot=true,region=north"));
            let found = [INSTANCE_TYPE, REGION, key].map(|key| spot[key].as_str());
            assert_eq!(found, [machine_type, "north", value].map(Some));
            assert!(labels(&format!("a:type={machine_type}"))[key].is_null());
        }
    }
}
