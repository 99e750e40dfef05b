//! `connectivity: tls`: an Envoy proxy on each side encrypts the calls between clusters.
//!
//! ```text
//! cluster of the caller                                       cluster of the component
//! Service `cart` → `cart-qonnect-out` → its EndpointSlice ═══▶ node port → `cart-qonnect-in` → pods
//! ```
//!
//! The proxies only let in those of the same application, by certificates that the agents get from the leads, and none of a revoked cluster.
//! While the component is on another cluster, `cart` selects the pods of `cart-qonnect-out`, so callers go on to call `cart`.
//!
//! A cluster that others cannot connect to has a relay. There, a third proxy takes the calls of all clusters, and passes them on through connections
//! that `cart-qonnect-in` has opened:
//!
//! ```text
//!                                       cluster of the relay
//! `cart-qonnect-out` ═══▶ node port → `cart-qonnect-relay-edge-1` ◀═══ `cart-qonnect-in` on edge-1 → pods
//! ```

use std::collections::{BTreeMap, BTreeSet};

use qonnect_schema::documents::application::{Component, Expose};
use qonnect_schema::documents::fleet::{Connectivity, FleetSpec, Proxies};
use qonnect_schema::documents::node_ports::NodePort;
use qonnect_schema::layout::{KEYS, digest};
use qonnect_schema::revision::ApplicationSource;
use qonnect_schema::routes::KEYS_AFTER;
use serde_json::{Value, json};

use super::{Site, node_ports};
use crate::connectivity::access::Nodes;
use crate::connectivity::route::Upstream;
use crate::connectivity::service::{OpenPort, Port, Service, is_called, manifest, routed};

mod envoy;

const IMAGE: &str = "envoyproxy/envoy:distroless-v1.40.0";

/// The label of a proxy's pods, with the name of the proxy.
const PROXY: &str = "qonnect.io/proxy";

/// The port at which a proxy says whether it is Ready.
const HEALTH: u64 = 15021;
/// The first port of a proxy whose number does not matter to callers.
const FIRST: u64 = 20000;
/// The first port at which a relay accepts calls from other clusters.
const FIRST_OF_RELAY: u64 = 21000;
/// Ports below need a right that pods rarely have.
const UNPRIVILEGED: u64 = 1024;

/// The user of the default image. Other images of Envoy name no user, and would start as root.
const USER: u32 = 65532;

/// The memory limit of a proxy without connections, in MiB: its heap and the pages of the program.
const IDLE_MIB: u64 = 128;
/// The memory of a forwarded connection, in KiB: the state of TLS, and full buffers in both directions.
const CONNECTION_KIB: u64 = 128;

/// Returns how many pods of inbound proxies a plan counts for a component. They carry its label. Other proxies do not, so agents report them
/// with the pods of others.
pub(crate) fn planned_pods(fleet: &FleetSpec, source: &ApplicationSource, component: &Component) -> u32 {
    let Some(size) = fleet.proxies.filter(|_| fleet.connectivity == Connectivity::Tls) else { return 0 };
    let services = routed(component, source).into_iter().filter(|_| is_called(component, source));
    services.filter(|service| service.exposed_ports(None).any(Port::is_tcp)).map(|_| size.replicas).sum()
}

/// Returns the `resources` of a proxy's container, without limits.
pub(crate) fn resources() -> Value {
    json!({"requests": {"cpu": "10m", "memory": "32Mi"}})
}

/// Lets a Service select the proxy for another cluster instead of its pods.
pub(super) fn select_proxy(service: &mut Value, to: Upstream<'_>) {
    let name = service["metadata"]["name"].as_str().unwrap_or_default();
    let [_, outbound] = Expose::proxies(name);
    let proxy = to.local_relay.map_or(outbound, |cluster| Expose::relay(name, cluster));
    service["spec"]["selector"] = json!({PROXY: proxy});
}

/// Returns the proxy that accepts encrypted calls at the node ports of a Service.
pub(super) fn inbound(
    service: Service<'_>,
    ports: &[OpenPort<'_>],
    has_tunnel: bool,
    site: &Site<'_>,
) -> Vec<Value> {
    let Some(ports) = tcp(ports) else { return Vec::new() };
    let [name, _] = Expose::proxies(service.name());
    let has_pods = service.selector().is_object();
    let host = if has_pods { &name } else { service.name() };
    let (mut entries, mut listeners) = (Vec::new(), Vec::new());
    for (at, open) in (0..).zip(&ports) {
        for mut entry in node_ports::entries(open) {
            entry["targetPort"] = (FIRST + at).into();
            entries.push(entry);
        }
        listeners.push(Listener { port: FIRST + at, name: format!("p{at}"), to: (host, open.0.number()) });
    }
    let mut front = node_ports::inbound(service, &[]);
    front["spec"]["selector"] = json!({PROXY: name});
    front["spec"]["ports"] = entries.into();
    let mut objects = vec![front];
    if has_pods {
        let ports = with_fields(&ports, &["port", "name", "targetPort"]);
        objects
            .push(manifest(service.metadata(&name), json!({"selector": service.selector(), "ports": ports})));
    }
    let relay = has_tunnel.then(|| Expose::relay(service.name(), site.cluster));
    objects.extend(Proxy { name: &name, kind: Kind::In { relay }, listeners }.objects(service, site));
    objects
}

/// Returns the proxy that sends the calls of a Service to the node ports of its component.
pub(super) fn outbound(
    service: Service<'_>,
    ports: &[OpenPort<'_>],
    to: Upstream<'_>,
    site: &Site<'_>,
) -> Vec<Value> {
    let Some(encrypted) = tcp(ports) else { return Vec::new() };
    let [_, name] = Expose::proxies(service.name());
    let remote =
        manifest(service.metadata(&name), json!({"ports": with_fields(&encrypted, &["port", "name"])}));
    let listeners = for_callers(&encrypted, |_, port| (&name, port.number()));
    let proxy = Proxy { name: &name, kind: Kind::Out, listeners };
    [node_ports::slices(&remote, ports, to.nodes().as_ref()), vec![remote], proxy.objects(service, site)]
        .concat()
}

/// Returns the proxy that forwards the calls of a Service to the cluster `to`.
pub(super) fn relay(service: Service<'_>, ports: &[OpenPort<'_>], to: &str, site: &Site<'_>) -> Vec<Value> {
    let name = Expose::relay(service.name(), to);
    let entries = (0u64..).zip(ports).map(|(at, (_, node_port))| {
        json!({"name": format!("p{at}"), "port": FIRST_OF_RELAY + at, "nodePort": node_port.number})
    });
    let spec = json!({"type": "NodePort", "selector": {PROXY: name}, "ports": entries.collect::<Value>()});
    let listeners = for_callers(ports, |at, _| ("127.0.0.1", FIRST_OF_RELAY + at));
    let proxy = Proxy { name: &name, kind: Kind::Relay { ports: ports.len() }, listeners };
    [vec![manifest(service.metadata(&name), spec)], proxy.objects(service, site)].concat()
}

/// Returns the Service through which an inbound proxy connects to its relay, with its EndpointSlices.
pub(super) fn tunnel(service: Service<'_>, at: NodePort, on: Option<&Nodes>, site: &Site<'_>) -> Vec<Value> {
    let (name, port) = (Expose::relay(service.name(), site.cluster), json!({"port": FIRST_OF_RELAY}));
    let relay = manifest(service.metadata(&name), json!({"ports": [port]}));
    [node_ports::slices(&relay, &[(Port(&port), at)], on), vec![relay]].concat()
}

/// Returns the listeners at which local callers reach a proxy instead of the pods of a component.
fn for_callers<'a>(ports: &[OpenPort<'_>], to: impl Fn(u64, Port<'_>) -> Address<'a>) -> Vec<Listener<'a>> {
    // Several ports of a Service may have the same target.
    let mut seen = BTreeSet::new();
    let distinct = (0..).zip(ports).filter(|(_, (port, _))| seen.insert(port.target().to_string()));
    let listeners = distinct.map(|(at, (port, _))| Listener {
        port: port.target().as_u64().unwrap_or(FIRST + at),
        name: port.target().as_str().map_or_else(|| format!("p{at}"), Into::into),
        to: to(at, *port),
    });
    listeners.collect()
}

/// Returns the ports that a proxy can forward, if there are any.
fn tcp<'a>(ports: &[OpenPort<'a>]) -> Option<Vec<OpenPort<'a>>> {
    let tcp: Vec<_> = ports.iter().copied().filter(|(port, _)| port.is_tcp()).collect();
    (!tcp.is_empty()).then_some(tcp)
}

/// Returns ports for another Service, with only these fields.
fn with_fields(ports: &[OpenPort<'_>], fields: &[&str]) -> Value {
    let ports = ports.iter().map(|(Port(port), _)| fields.iter().map(|field| (*field, port[field].clone())));
    ports.map(|fields| fields.filter(|(_, value)| !value.is_null()).collect::<Value>()).collect()
}

/// Larger files are written without indentation, which is most of their size. A ConfigMap holds 1 MiB.
const INDENTED_BYTES_MAX: usize = 256 << 10;

fn text(json: &Value) -> String {
    let indented = format!("{json:#}\n");
    if indented.len() > INDENTED_BYTES_MAX { format!("{json}\n") } else { indented }
}

/// A host and a port.
type Address<'a> = (&'a str, u64);

/// A port of a proxy, and where it forwards connections.
struct Listener<'a> {
    port: u64,
    name: String,
    to: Address<'a>,
}

struct Proxy<'a> {
    name: &'a str,
    kind: Kind,
    listeners: Vec<Listener<'a>>,
}

enum Kind {
    /// It takes encrypted calls, and connects to the Service `relay` if that passes them on.
    In { relay: Option<String> },
    /// It sends encrypted calls.
    Out,
    /// It passes on the encrypted calls of this many ports, and also sends those of callers on its own cluster.
    Relay { ports: usize },
}

impl Proxy<'_> {
    fn objects(self, service: Service<'_>, site: &Site<'_>) -> Vec<Value> {
        let application = site.source.application.name();
        let metadata = service.metadata(self.name);
        let mut keys = json!({"apiVersion": "v1", "kind": "Secret", "metadata": metadata});
        keys["metadata"]["annotations"] = json!({KEYS: application});
        if let Some(revoked) = site.revoked.get(site.cluster) {
            keys["metadata"]["annotations"][KEYS_AFTER] = revoked.to_string().into();
        }
        let files = [
            ("envoy.json", envoy::configuration(&self, site)),
            ("certificate.json", envoy::certificate()),
            ("authority.json", envoy::authority(application)),
        ];
        let files = BTreeMap::from(files.map(|(name, json)| (name, text(&json))));
        // The pods read it once.
        let version = digest(files.iter().map(|(name, text)| (*name, text.as_bytes())));
        vec![
            keys,
            json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": files}),
            self.deployment(&metadata, &version, site),
        ]
    }

    fn deployment(&self, metadata: &Value, version: &str, site: &Site<'_>) -> Value {
        let ports = self.listeners.iter().map(|one| json!({"name": one.name, "containerPort": one.port}));
        let mut args = vec!["--config-path", "/config/envoy.json", "--disable-hot-restart"];
        args.extend(["--concurrency", "1", "--log-level", "warning"]);
        if let Kind::Relay { .. } = self.kind {
            // It would log an error for each call that waits for a connection.
            args.extend(["--component-log-level", "filter:off"]);
        }
        let mut deployment = json!({
            "apiVersion": "apps/v1",
            "kind": "Deployment",
            "metadata": metadata,
            "spec": {
                "selector": {"matchLabels": {PROXY: self.name}},
                "strategy": {"rollingUpdate": {"maxUnavailable": 0}},
                "template": {
                    "metadata": {"labels": {PROXY: self.name}, "annotations": {"qonnect.io/configuration": version}},
                    "spec": {
                        "automountServiceAccountToken": false,
                        "securityContext": {"runAsNonRoot": true, "seccompProfile": {"type": "RuntimeDefault"}},
                        "containers": [{
                            "name": "envoy",
                            "image": site.fleet.proxy_image.as_deref().unwrap_or(IMAGE),
                            "command": ["/usr/local/bin/envoy"],
                            "args": args,
                            "ports": ports.collect::<Vec<_>>(),
                            "resources": resources(),
                            // On a busy node an answer takes long. A proxy that has really ended is not Ready anyway.
                            "readinessProbe": {
                                "httpGet": {"path": "/ready", "port": HEALTH},
                                "periodSeconds": 1, "timeoutSeconds": 5, "failureThreshold": 30,
                            },
                            // Other nodes may send connections until they know that this pod ends.
                            "lifecycle": {"preStop": {"sleep": {"seconds": 5}}},
                            "securityContext": {
                                "allowPrivilegeEscalation": false, "readOnlyRootFilesystem": true, "capabilities": {"drop": ["ALL"]},
                            },
                            "volumeMounts": [
                                {"name": "config", "mountPath": "/config", "readOnly": true},
                                {"name": "keys", "mountPath": "/keys", "readOnly": true},
                            ],
                        }],
                        "volumes": [
                            {"name": "config", "configMap": {"name": self.name}},
                            {"name": "keys", "secret": {"secretName": self.name}},
                        ],
                    },
                },
            },
        });
        let pod = &mut deployment["spec"]["template"]["spec"];
        if site.fleet.proxies.unwrap_or_default().fixed_user {
            pod["securityContext"]["runAsUser"] = USER.into();
        }
        // Only on request, because the LimitRange or the quota of a namespace might refuse them.
        if let Some(size) = site.fleet.proxies.filter(|size| size.limits) {
            pod["containers"][0]["resources"]["limits"] = self.limits(size);
        }
        if self.listeners.iter().any(|listener| listener.port < UNPRIVILEGED) {
            pod["securityContext"]["sysctls"] =
                json!([{"name": "net.ipv4.ip_unprivileged_port_start", "value": "0"}]);
        }
        // A second pod of a relay would get calls, but maybe no tunnel.
        if let (Some(size), Kind::In { .. } | Kind::Out) = (site.fleet.proxies, &self.kind) {
            deployment["spec"]["replicas"] = size.replicas.into();
        }
        deployment
    }

    /// Returns limits that leave room for all connections that the proxy accepts. It has one worker thread.
    fn limits(&self, size: Proxies) -> Value {
        let shares = match self.kind {
            Kind::Out | Kind::In { relay: None } => self.listeners.len(),
            // A call from the tunnel passes the proxy twice.
            Kind::In { relay: Some(_) } => 2 * self.listeners.len(),
            // It forwards the calls of its own cluster, and those to each pod of the inbound proxy.
            Kind::Relay { ports } => self.listeners.len() + ports * size.replicas as usize,
        };
        let kib = shares as u64 * u64::from(size.max_connections) * CONNECTION_KIB;
        json!({"cpu": "1", "memory": format!("{}Mi", IDLE_MIB + kib.div_ceil(1024))})
    }
}
