//! Writes the configuration of the proxies, which are Envoy.

use qonnect_schema::documents::fleet::Proxies;
use qonnect_schema::routes::{proxy_name, proxy_suffix};
use serde_json::{Value, json};

use super::{Address, FIRST_OF_RELAY, HEALTH, Kind, Listener, Proxy, Site};

const TYPES: &str = "type.googleapis.com/envoy.extensions";

/// The name under which a relay knows the connections from the cluster of the component.
const COMPONENT: &str = "component";

/// How often both ends check these connections. Routers forget one that nobody uses, and then both ends have to notice.
const ALIVE: &str = "5s";

/// How often a proxy tries to connect before it gives up. One failure counts for all calls that wait for a connection, so this is more than one
/// call needs.
const ATTEMPTS: u32 = 40;

/// How much a proxy with a memory limit buffers in each direction of a connection. Envoy's default is 1 MiB.
const BUFFER_BYTES: u32 = 32 << 10;

/// Returns the configuration of a proxy.
pub(super) fn configuration(Proxy { name, kind, listeners }: &Proxy<'_>, site: &Site<'_>) -> Value {
    let application = site.source.application.name();
    let mut envoy = Envoy {
        application,
        size: site.fleet.proxies,
        refusal: refusal(site),
        listeners: Vec::new(),
        clusters: Vec::new(),
        extensions: Vec::new(),
    };
    if let Kind::In { relay: Some(relay) } = kind {
        envoy.answer_through(relay);
    } else {
        envoy.listen("health", HEALTH, http("health", &[], Some(answers_ready())));
    }
    for Listener { port, name, to } in listeners {
        match kind {
            Kind::In { relay } => {
                let mut chains = vec![envoy.encrypted(tcp_proxy(name, name))];
                if relay.is_some() {
                    let mut to_itself = envoy.encrypted(http("health", &[], Some(answers_ready())));
                    to_itself["filter_chain_match"] = json!({"server_names": [envoy.host("health")]});
                    chains.push(to_itself);
                }
                envoy.listen_by_name(name, *port, chains);
                envoy.connect(name, *to, None);
            }
            Kind::Out | Kind::Relay { .. } => {
                envoy.listen(name, *port, tcp_proxy(name, name));
                envoy.connect(name, *to, Some(&name_of(application)));
            }
        }
    }
    match kind {
        Kind::Out | Kind::In { relay: None } => {}
        Kind::In { relay: Some(relay) } => envoy.open_tunnels(relay, listeners),
        Kind::Relay { ports } => envoy.forward(*ports),
    }
    envoy.finish(name)
}

struct Envoy<'a> {
    application: &'a str,
    size: Option<Proxies>,
    refusal: Option<Value>,
    listeners: Vec<Value>,
    clusters: Vec<Value>,
    extensions: Vec<Value>,
}

impl Envoy<'_> {
    /// Returns a name for connections that end at a proxy.
    fn host(&self, purpose: &str) -> String {
        format!("{purpose}.{}", name_of(self.application))
    }

    /// Returns a filter chain that takes connections only from proxies of the application.
    fn encrypted(&self, filter: Value) -> Value {
        let transport = transport("DownstreamTlsContext", ("require_client_certificate", true.into()));
        let filters: Vec<Value> = self.refusal.iter().cloned().chain([filter]).collect();
        json!({"filters": filters, "transport_socket": transport})
    }

    fn listen(&mut self, name: &str, port: u64, filter: Value) {
        self.listen_by_name(name, port, vec![json!({"filters": [filter]})]);
    }

    /// Adds a listener that chooses its filter chain by the name of the server that a client wants.
    fn listen_by_name(&mut self, name: &str, port: u64, chains: Vec<Value>) {
        let address = match self.size.unwrap_or_default().ipv6 {
            true => json!({"address": "::", "port_value": port, "ipv4_compat": true}),
            false => json!({"address": "0.0.0.0", "port_value": port}),
        };
        let has_choice = chains.len() > 1;
        let mut listener = json!({
            "name": name, "address": {"socket_address": address}, "filter_chains": chains, "tcp_keepalive": keepalive(),
        });
        if has_choice {
            let inspector =
                json!({"@type": format!("{TYPES}.filters.listener.tls_inspector.v3.TlsInspector")});
            listener["listener_filters"] =
                json!([{"name": "envoy.filters.listener.tls_inspector", "typed_config": inspector}]);
        }
        if self.size.is_some_and(|size| size.limits) {
            listener["per_connection_buffer_limit_bytes"] = BUFFER_BYTES.into();
        }
        self.listeners.push(listener);
    }

    /// Adds a place to connect to, with encryption if it has the name of a server.
    fn connect(&mut self, name: &str, (host, port): Address<'_>, server: Option<&str>) {
        let mut cluster = json!({
            "name": name,
            "connect_timeout": "1s",
            "circuit_breakers": circuit_breakers(self.size.unwrap_or_default().max_connections),
            "upstream_connection_options": {"tcp_keepalive": keepalive()},
            "cluster_type": {"name": "envoy.clusters.dns", "typed_config": {
                "@type": format!("{TYPES}.clusters.dns.v3.DnsCluster"),
                "dns_failure_refresh_rate": {"base_interval": "0.2s", "max_interval": "1s"},
                // By default Envoy first tries all search domains for IPv6. A wildcard in the domain of the node would then get the calls.
                "dns_lookup_family": "ALL",
            }},
            "load_assignment": {"cluster_name": name, "endpoints": [{"lb_endpoints": [
                {"endpoint": {"address": {"socket_address": {"address": host, "port_value": port}}}},
            ]}]},
        });
        if let Some(server) = server {
            cluster["transport_socket"] = transport("UpstreamTlsContext", ("sni", server.into()));
        }
        if self.size.is_some_and(|size| size.limits) {
            cluster["per_connection_buffer_limit_bytes"] = BUFFER_BYTES.into();
        }
        self.clusters.push(cluster);
    }

    /// Makes a proxy Ready only if callers reach it: it asks itself through the relay.
    fn answer_through(&mut self, relay: &str) {
        let routes = json!([{"match": {"path": "/ready"}, "route": {"cluster": "itself", "timeout": "4s"}}]);
        self.listen(
            "health",
            HEALTH,
            http("health", &[json!({"name": "health", "domains": ["*"], "routes": routes})], None),
        );
        let server = self.host("health");
        self.connect("itself", (relay, FIRST_OF_RELAY), Some(&server));
    }

    /// Keeps connections to the relay open, and takes the calls that come back through them.
    fn open_tunnels(&mut self, relay: &str, listeners: &[Listener<'_>]) {
        let server = self.host("tunnel");
        self.connect("relay", (relay, FIRST_OF_RELAY), Some(&server));
        let mut hosts = Vec::new();
        for (at, Listener { port, name, .. }) in listeners.iter().enumerate() {
            let from = format!("from-{name}");
            self.connect(&from, ("127.0.0.1", *port), None);
            let connects = json!([{"upgrade_type": "CONNECT", "connect_config": {}}]);
            let route = json!({"cluster": from, "timeout": "0s", "upgrade_configs": connects});
            hosts.push(json!({
                "name": name, "domains": [target(at)],
                "routes": [{"match": {"connect_matcher": {}}, "route": route}],
            }));
        }
        let chain = self.encrypted(connects("tunnels", &hosts));
        self.listeners.push(json!({
            "name": "tunnels",
            "address": {"socket_address": {
                "address": format!("rc://{COMPONENT}:all:{}@relay:2", self.application),
                "port_value": 0,
                "resolver_name": "envoy.resolvers.reverse_connection",
            }},
            "listener_filters_timeout": "0s",
            "filter_chains": [chain],
        }));
        self.extensions.push(extension(
            "reverse_tunnel.downstream_socket_interface",
            "DownstreamReverseConnectionSocketInterface",
            json!({"stat_prefix": "tunnels"}),
        ));
    }

    /// Takes connections of the other cluster, and passes on calls through them. The calls stay encrypted from end to end.
    fn forward(&mut self, ports: usize) {
        let tunnel = json!({
            "name": "envoy.filters.network.reverse_tunnel",
            "typed_config": {
                "@type": format!("{TYPES}.filters.network.reverse_tunnel.v3.ReverseTunnel"), "ping_interval": ALIVE,
            },
        });
        let mut tunnel = self.encrypted(tunnel);
        tunnel["filter_chain_match"] = json!({"server_names": [self.host("tunnel")]});
        for at in 0..ports {
            let name = format!("relay-{at}");
            let mut calls = tcp_proxy(&name, "calls");
            calls["typed_config"]["tunneling_config"] = json!({"hostname": target(at)});
            let mut chains = vec![json!({"filters": [calls]})];
            chains.extend((at == 0).then(|| tunnel.clone()));
            self.listen_by_name(&name, FIRST_OF_RELAY + at as u64, chains);
        }
        // A call waits until there is a connection. The other cluster looks every ten seconds whether it has lost one.
        let retry = json!({
            "retry_on": "connect-failure,refused-stream,reset-before-request", "num_retries": 100,
            "retry_back_off": {"base_interval": "0.1s", "max_interval": "0.5s"},
        });
        let route = json!({"cluster": "tunnels", "timeout": "0s", "retry_policy": retry});
        let routes = json!([{"match": {"connect_matcher": {}}, "route": route}]);
        let host = json!({"name": "calls", "domains": ["*"], "routes": routes});
        self.listeners.push(json!({
            "name": "calls", "internal_listener": {}, "filter_chains": [{"filters": [connects("calls", &[host])]}],
        }));
        let address = json!({"envoy_internal_address": {"server_listener_name": "calls"}});
        let limits = circuit_breakers(1_000_000);
        self.clusters.push(json!({
            "name": "calls",
            "circuit_breakers": limits,
            "load_assignment": {"cluster_name": "calls", "endpoints": [{"lb_endpoints": [{"endpoint": {"address": address}}]}]},
            "typed_extension_protocol_options": http2(),
        }));
        let server = self.host("tunnel");
        self.clusters.push(json!({
            "name": "tunnels",
            "circuit_breakers": limits,
            "lb_policy": "CLUSTER_PROVIDED",
            "cluster_type": {"name": "envoy.clusters.reverse_connection", "typed_config": {
                "@type": format!("{TYPES}.clusters.reverse_connection.v3.ReverseConnectionClusterConfig"),
                "host_id_format": COMPONENT,
            }},
            "transport_socket": transport("UpstreamTlsContext", ("sni", server.into())),
            "typed_extension_protocol_options": http2(),
        }));
        self.extensions.push(extension(
            "reverse_tunnel.upstream_socket_interface",
            "UpstreamReverseConnectionSocketInterface",
            json!({"stat_prefix": "tunnels"}),
        ));
        self.extensions.push(extension("internal_listener", "InternalListener", json!({})));
    }

    fn finish(self, name: &str) -> Value {
        let mut configuration = json!({
            "node": {"id": name, "cluster": self.application},
            "static_resources": {"listeners": self.listeners, "clusters": self.clusters},
        });
        if !self.extensions.is_empty() {
            configuration["bootstrap_extensions"] = self.extensions.into();
        }
        configuration
    }
}

fn circuit_breakers(max: u32) -> Value {
    json!({"thresholds": [{"max_connections": max, "max_pending_requests": max, "max_requests": max, "max_retries": max}]})
}

/// Returns TCP keepalive that ends a dead connection after two minutes. Load balancers forget an idle one after as few as four.
fn keepalive() -> Value {
    json!({"keepalive_time": 60, "keepalive_interval": 10, "keepalive_probes": 6})
}

/// Returns the name of a port inside the connections between the clusters.
fn target(at: usize) -> String {
    format!("p{at}:1")
}

fn extension(name: &str, kind: &str, mut settings: Value) -> Value {
    settings["@type"] = format!("{TYPES}.bootstrap.{name}.v3.{kind}").into();
    json!({"name": format!("envoy.bootstrap.{name}"), "typed_config": settings})
}

fn tcp_proxy(name: &str, to: &str) -> Value {
    json!({
        "name": "envoy.filters.network.tcp_proxy",
        "typed_config": {
            "@type": format!("{TYPES}.filters.network.tcp_proxy.v3.TcpProxy"),
            "stat_prefix": name, "cluster": to, "idle_timeout": "0s",
            // A Service has its new endpoints within a second.
            "max_connect_attempts": ATTEMPTS,
            "backoff_options": {"base_interval": "0.1s", "max_interval": "0.5s"},
        },
    })
}

/// Returns a filter that closes connections whose certificate was issued to a cluster before its revocation; `None` without any revocation.
///
/// A list of the admitted clusters would have to reach all proxies before a caller moves, and would refuse certificates that name no cluster.
fn refusal(site: &Site<'_>) -> Option<Value> {
    if site.revoked.is_empty() {
        return None;
    }
    let named = |how: &str, name: String| json!({"authenticated": {"principal_name": {how: name}}});
    let revoked: Vec<Value> =
        site.revoked.keys().map(|cluster| named("suffix", proxy_suffix(cluster))).collect();
    let newer: Vec<Value> =
        site.revoked.iter().map(|(cluster, at)| named("exact", proxy_name(cluster, Some(*at)))).collect();
    let older =
        json!({"and_ids": {"ids": [{"or_ids": {"ids": revoked}}, {"not_id": {"or_ids": {"ids": newer}}}]}});
    Some(json!({
        "name": "envoy.filters.network.rbac",
        "typed_config": {
            "@type": format!("{TYPES}.filters.network.rbac.v3.RBAC"),
            "stat_prefix": "revoked",
            "rules": {"action": "DENY", "policies": {"revoked": {"permissions": [{"any": true}], "principals": [older]}}},
        },
    }))
}

fn transport(kind: &str, more: (&str, Value)) -> Value {
    let keys = json!({
        "tls_params": {"tls_minimum_protocol_version": "TLSv1_3", "tls_maximum_protocol_version": "TLSv1_3"},
        "tls_certificate_sds_secret_configs": [{"name": "certificate", "sds_config": file("/config/certificate.json")}],
        "validation_context_sds_secret_config": {"name": "authority", "sds_config": file("/config/authority.json")},
    });
    let kind = format!("{TYPES}.transport_sockets.tls.v3.{kind}");
    json!({
        "name": "envoy.transport_sockets.tls",
        "typed_config": {"@type": kind, "common_tls_context": keys, (more.0): more.1},
    })
}

/// Returns a filter for HTTP, with one that answers before the routes count.
fn http(name: &str, hosts: &[Value], first: Option<Value>) -> Value {
    let filters = format!("{TYPES}.filters");
    let router = json!({
        "name": "envoy.filters.http.router", "typed_config": {"@type": format!("{filters}.http.router.v3.Router")},
    });
    let nothing = [json!({"name": name, "domains": ["*"]})];
    json!({
        "name": "envoy.filters.network.http_connection_manager",
        "typed_config": {
            "@type": format!("{filters}.network.http_connection_manager.v3.HttpConnectionManager"),
            "stat_prefix": name,
            "route_config": {"virtual_hosts": if hosts.is_empty() { &nothing } else { hosts }},
            "http_filters": first.into_iter().chain([router]).collect::<Vec<_>>(),
        },
    })
}

/// Returns a filter for connections within HTTP/2.
fn connects(name: &str, hosts: &[Value]) -> Value {
    let mut filter = http(name, hosts, None);
    let more = json!({
        "codec_type": "HTTP2",
        "stream_idle_timeout": "0s",
        "upgrade_configs": [{"upgrade_type": "CONNECT"}],
        "http2_protocol_options": {"allow_connect": true},
    });
    if let (Some(settings), Value::Object(more)) = (filter["typed_config"].as_object_mut(), more) {
        settings.extend(more);
    }
    filter
}

fn http2() -> Value {
    json!({"envoy.extensions.upstreams.http.v3.HttpProtocolOptions": {
        "@type": format!("{TYPES}.upstreams.http.v3.HttpProtocolOptions"),
        "explicit_http_config": {"http2_protocol_options": {"connection_keepalive": {"interval": ALIVE, "timeout": ALIVE}}},
    }})
}

/// Returns what answers the questions of the kubelet. A connection to another port would reach the component.
fn answers_ready() -> Value {
    json!({"name": "envoy.filters.http.health_check", "typed_config": {
        "@type": format!("{TYPES}.filters.http.health_check.v3.HealthCheck"),
        "pass_through_mode": false, "headers": [{"name": ":path", "string_match": {"exact": "/ready"}}],
    }})
}

/// Returns the name in the certificates of an application's proxies.
fn name_of(application: &str) -> String {
    format!("{application}.application.qonnect.internal")
}

fn file(path: &str) -> Value {
    json!({"path_config_source": {"path": path}, "resource_api_version": "V3"})
}

/// Returns where the proxy finds its certificate. It reads the files again when the agent has renewed them.
pub(super) fn certificate() -> Value {
    json!({"resources": [{
        "@type": format!("{TYPES}.transport_sockets.tls.v3.Secret"),
        "name": "certificate",
        "tls_certificate": {
            "certificate_chain": {"filename": "/keys/tls.crt"}, "private_key": {"filename": "/keys/tls.key"},
            "watched_directory": {"path": "/keys"},
        },
    }]})
}

/// Returns whom the proxy trusts: the other proxies of the application.
pub(super) fn authority(application: &str) -> Value {
    json!({"resources": [{
        "@type": format!("{TYPES}.transport_sockets.tls.v3.Secret"),
        "name": "authority",
        "validation_context": {
            "trusted_ca": {"filename": "/keys/ca.crt"}, "watched_directory": {"path": "/keys"},
            "match_typed_subject_alt_names": [{"san_type": "DNS", "matcher": {"exact": name_of(application)}}],
        },
    }]})
}
