//! `connectivity: istio`: a mesh routes the calls to the gateway of the other cluster.
//!
//! ```text
//! cluster of the caller                                    cluster of the component
//! Service `cart` ← WorkloadEntry, DestinationRule  ═══▶   gateway ← ListenerSet → Service `cart-qonnect` → pods
//! ```
//!
//! The connection is encrypted from pod to pod. The gateway only reads the name `cart-qonnect` that it is for. This Service selects the pods all
//! the time, while `cart` stops to select those of a copy that is about to go: a sidecar without any Service refuses calls.

use qonnect_schema::documents::application::Expose;
use qonnect_schema::layout::HOST;
use qonnect_schema::manifest::ObjectId;
use serde_json::{Value, json};

use super::REMOTE;
use crate::connectivity::access::{Access, Nodes};
use crate::connectivity::route::Upstream;
use crate::connectivity::service::{Port, Service, manifest};

/// The Gateway that people install in each cluster, with its namespace.
const GATEWAY: (&str, &str) = ("east-west", "istio-system");

/// The port at which Gateways listen for other clusters.
const GATEWAY_PORT: u16 = 15443;

/// The name for a port that has none. An entry names the port of the gateway by it. Istio finds out the protocol as without a name.
const PORT: &str = "qonnect";

/// The label of pods that get a sidecar.
const INJECT: &str = "sidecar.istio.io/inject";

/// Lets the pods of an object get a sidecar, unless its manifest decides that.
pub(super) fn inject(object: &mut Value) {
    let Some(template) = ObjectId::of(object).and_then(|id| id.pod_template()) else { return };
    let Some(template) = object.pointer_mut(template).filter(|template| template.is_object()) else { return };
    let metadata = &template["metadata"];
    if metadata["labels"][INJECT].is_null() && metadata["annotations"][INJECT].is_null() {
        template["metadata"]["labels"][INJECT] = "true".into();
    }
}

/// Gives a name to the port of a Service that has only one.
pub(super) fn name_port(service: &mut Value) {
    let ports = service.pointer_mut("/spec/ports").and_then(Value::as_array_mut);
    for port in ports.into_iter().flatten().filter(|port| port["name"].as_str().is_none_or(str::is_empty)) {
        port["name"] = PORT.into();
    }
}

/// Returns the Service `NAME-qonnect`, under which the pods of an exposed Service are known to other clusters.
pub(super) fn inbound(service: Service<'_>) -> Value {
    let mut copy = manifest(json!({"name": remote_name(service)}), service.internal_spec());
    name_port(&mut copy);
    copy
}

/// Returns what opens the gateway of a cluster for an exposed Service there.
pub(super) fn listener(service: Service<'_>) -> Value {
    let options = json!({"gateway.istio.io/listener-protocol": "auto-passthrough"});
    let listener = json!({
        "name": service.name(), "hostname": host(&remote_name(service), service),
        "port": GATEWAY_PORT, "protocol": "TLS", "tls": {"mode": "Passthrough", "options": options},
    });
    json!({
        "apiVersion": "gateway.networking.k8s.io/v1",
        "kind": "ListenerSet",
        "metadata": service.metadata(&remote_name(service)),
        "spec": {"parentRef": {"name": GATEWAY.0, "namespace": GATEWAY.1}, "listeners": [listener]},
    })
}

/// Returns the objects that route the calls of a Service to the gateway of another cluster.
pub(super) fn outbound(service: Service<'_>, to: Upstream<'_>) -> Vec<Value> {
    let Some((Access { gateway, .. }, nodes)) = to.access.zip(to.nodes()) else { return Vec::new() };
    let name = remote_name(service);
    let ports: Value = service.ports().map(|port| (entry_port(port), *gateway)).collect();
    let mut entry = json!({
        "apiVersion": "networking.istio.io/v1",
        "kind": "WorkloadEntry",
        "metadata": service.metadata(&name),
        "spec": {"network": to.cluster, "ports": ports},
    });
    // The entry belongs to the Service if it has all labels that the Service selects, also while that selects no pods.
    entry["metadata"]["labels"] = service.selector().clone();
    entry["metadata"]["labels"][REMOTE.0] = REMOTE.1.into();
    entry["metadata"]["labels"]["security.istio.io/tlsMode"] = "istio".into();
    let mut objects = vec![rule(service)];
    match nodes {
        Nodes::Host(host) => {
            entry["metadata"]["annotations"] = json!({HOST: host});
            objects.push(entry);
        }
        Nodes::Addresses(addresses) => {
            for (number, address) in addresses.iter().enumerate() {
                if number > 0 {
                    entry["metadata"]["name"] = format!("{name}-{number}").into();
                }
                entry["spec"]["address"] = address.to_string().into();
                objects.push(entry.clone());
            }
        }
    }
    objects
}

/// Returns the name by which Istio looks up a port in a WorkloadEntry.
fn entry_port(port: Port<'_>) -> &str {
    port.target().as_str().into_iter().chain([port.name()]).find(|name| !name.is_empty()).unwrap_or(PORT)
}

/// Returns how callers use the gateways: with the name that these know, and without those that do not answer.
fn rule(service: Service<'_>) -> Value {
    let known = host(&remote_name(service), service);
    let settings = service.ports().map(Port::number).map(|number| {
        json!({
            "port": {"number": number},
            "tls": {"mode": "ISTIO_MUTUAL", "sni": format!("outbound_.{number}_._.{known}")},
            "connectionPool": {"tcp": {"connectTimeout": "1s"}},
            "outlierDetection": {
                "consecutive5xxErrors": 3, "consecutiveGatewayErrors": 3, "interval": "1s", "baseEjectionTime": "3s",
                "maxEjectionPercent": 100, "minHealthPercent": 1,
            },
        })
    });
    json!({
        "apiVersion": "networking.istio.io/v1",
        "kind": "DestinationRule",
        "metadata": service.metadata(&remote_name(service)),
        "spec": {"host": host(service.name(), service), "trafficPolicy": {"portLevelSettings": settings.collect::<Value>()}},
    })
}

fn remote_name(service: Service<'_>) -> String {
    Expose::node_port_service(service.name())
}

fn host(name: &str, service: Service<'_>) -> String {
    let namespace = service.object["metadata"]["namespace"].as_str().unwrap_or_default();
    format!("{name}.{namespace}.svc.cluster.local")
}
