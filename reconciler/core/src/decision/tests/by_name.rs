//! Components that call others on other clusters by the names of their Services.

use qonnect_schema::documents::application::Expose;
use qonnect_schema::documents::fleet::{Connectivity, Proxies};
use qonnect_schema::documents::node_ports::ServicePort;
use qonnect_schema::features::{Feature, Features};
use qonnect_schema::layout::SERVICES;

use super::*;

const SERVICE: &str = "clusters/a/shop/_services/service-db.yaml";
const SLICE: &str = "clusters/a/shop/_services/endpointslice-db-qonnect.yaml";

/// Returns a fleet in which `web` calls the exposed Service `db`, and whose agents have these features.
pub(super) fn calling(features: &Features) -> Fleet {
    let mut fleet = Fleet::new();
    let source = Arc::make_mut(fleet.revision.applications.get_mut("shop").unwrap());
    source.application.spec.components[1].expose =
        Some(Expose { services: vec!["db".into()], node_port: Some(30080) });
    let ports = json!([{"name": "sql", "port": 3306}]);
    let spec = json!({"type": "LoadBalancer", "selector": {"app": "db"}, "ports": ports});
    fleet.add(
        "shop",
        json!({"apiVersion": "v1", "kind": "Service", "metadata": {"name": "db"}, "spec": spec}),
    );
    for (name, address) in [("a", "10.0.0.1"), ("b", "10.0.0.2")] {
        let ingress = Ingress { address: address.into(), port: None };
        fleet.revision.clusters.get_mut(name).unwrap().spec.ingress = Some(ingress);
        let mut state = ClusterState { status: ClusterStatus::Ready, ..Default::default() };
        state.details.features = features.clone();
        fleet.snapshot.clusters.insert(name.into(), state);
    }
    fleet
}

/// Lets the time pass for which an old copy stays, and all clusters report what they were told to run.
fn report(fleet: &mut Fleet) {
    fleet.snapshot.now = fleet.snapshot.now.checked_add(jiff::SignedDuration::from_secs(30)).unwrap();
    for cluster in ["a", "b", "c"] {
        if fleet.releases.contains_key(cluster) {
            let order = fleet.release(cluster).order;
            let components = order.iter().flat_map(|application| &application.components);
            fleet.report(cluster, &components.map(String::as_str).collect::<Vec<_>>());
            fleet.snapshot.clusters.get_mut(cluster).unwrap().details.features = Features::ours();
        }
    }
}

#[test]
fn callers_keep_one_name_and_are_not_changed_while_their_callee_moves() {
    let mut fleet = calling(&Features::ours());
    let elsewhere = [("web", "a"), ("db", "b")];
    fleet.publish(&elsewhere).unwrap();
    assert_eq!(fleet.release("a").order[0].components, [SERVICES, "web"]);
    let service = fleet.text(SERVICE);
    let selects_pods = |service: &str| !service.contains("qonnect.io/runs: elsewhere");
    assert!(service.contains("app: db") && !selects_pods(service), "{service}");
    assert!(!service.contains("LoadBalancer"), "{service}");
    let slice = fleet.text(SLICE);
    for line in ["- \"10.0.0.2\"", "port: 30080", "name: sql", "kubernetes.io/service-name: db"] {
        assert!(slice.contains(line), "{line}:\n{slice}");
    }
    assert!(!fleet.deployed.files.keys().any(|path| path.starts_with("clusters/b/shop/_services/")));

    // To the cluster of its caller, and back.
    let web = "clusters/a/shop/web/00-configmap-web.yaml";
    assert!(fleet.text(web).contains("db: db"), "{}", fleet.text(web));
    let own = "clusters/a/shop/db/01-service-db.yaml";
    for (target, ends_elsewhere) in [(SAME, false), (&elsewhere, true)] {
        let mut steps = 0;
        loop {
            report(&mut fleet);
            let Some(draft) = fleet.publish(target) else { break };
            steps += 1;
            assert!(!draft.files.contains_key(web), "the caller changes: {:?}", draft.files.keys());
            let has = |path: &str| fleet.deployed.files.contains_key(path);
            assert!(has(SERVICE) != has(own), "the Service is there once");
            // The pods on this cluster get no more calls before they end.
            if has(own) {
                assert_eq!(selects_pods(fleet.text(own)), !(ends_elsewhere && steps == 2));
            }
        }
        assert_eq!(steps, 3, "it is placed, callers are led there, and the old copy goes");
        assert_eq!(fleet.deployed.files.contains_key(SLICE), ends_elsewhere);
    }
}

#[test]
fn callers_get_an_address_where_the_agent_writes_no_endpoint_slices() {
    let mut fleet = calling(&Features::ours().without(Feature::EndpointSlices));
    fleet.publish(&[("web", "a"), ("db", "b")]).unwrap();
    assert_eq!(fleet.release("a").order[0].components, ["web"]);
    assert!(fleet.text("clusters/a/shop/web/00-configmap-web.yaml").contains("db: \"10.0.0.2\""));
}

#[test]
fn a_service_without_an_ip_address_is_called_at_its_node_port() {
    let mut fleet = calling(&Features::ours());
    let source = Arc::make_mut(fleet.revision.applications.get_mut("shop").unwrap());
    let objects = Arc::make_mut(&mut source.manifests).get_mut("db").unwrap();
    for manifest in objects.iter_mut().filter(|manifest| manifest.object["kind"] == "Service") {
        manifest.object["spec"]["type"] = "ClusterIP".into();
        manifest.object["spec"]["clusterIP"] = "None".into();
    }
    for cluster in ["b", "a"] {
        let target = [("web", "a"), ("db", cluster)];
        while fleet.publish(&target).is_some() {
            report(&mut fleet);
        }
        let web = fleet.text("clusters/a/shop/web/00-configmap-web.yaml");
        let address = if cluster == "a" { "db: db" } else { "db: \"10.0.0.2\"" };
        assert!(web.contains(address), "{web}");
        assert!(!fleet.deployed.files.contains_key(SERVICE));
    }
}

#[test]
fn a_cluster_without_an_ingress_is_reached_at_its_nodes() {
    let mut fleet = calling(&Features::ours());
    fleet.revision.clusters.get_mut("b").unwrap().spec.ingress = None;
    let nodes = ["10.1.0.1", "fd00::1", "10.1.0.2", "10.1.0.3"];
    fleet.snapshot.clusters.get_mut("b").unwrap().details.node_addresses = nodes.map(Into::into).into();
    fleet.publish(&[("web", "a"), ("db", "b")]).unwrap();
    let slice = fleet.text(SLICE);
    assert!(slice.contains("10.1.0.1") && slice.contains("10.1.0.2"), "{slice}");
    assert!(!slice.contains("10.1.0.3") && !slice.contains("fd00"), "{slice}");
    let other = fleet.text("clusters/a/shop/_services/endpointslice-db-qonnect-v6.yaml");
    assert!(other.contains("addressType: IPv6") && other.contains("fd00::1"), "{other}");
}

#[test]
fn the_agents_of_callers_resolve_the_host_name_of_a_cluster() {
    let mut fleet = calling(&Features::ours());
    let ingress = Ingress { address: "fog-1.example.org".into(), port: None };
    fleet.revision.clusters.get_mut("b").unwrap().spec.ingress = Some(ingress);
    fleet.publish(&[("web", "a"), ("db", "b")]).unwrap();
    for path in [SLICE, "clusters/a/shop/_services/endpointslice-db-qonnect-v6.yaml"] {
        let slice = fleet.text(path);
        assert!(slice.contains("qonnect.io/host: fog-1.example.org"), "{slice}");
        assert!(slice.contains("endpoints: []"), "{slice}");
    }
}

/// Returns all published objects of `db`, and those that lead to it.
fn objects_of_db(fleet: &Fleet) -> String {
    objects(fleet, "db")
}

/// Returns all published objects with this text in their path.
fn objects(fleet: &Fleet, text: &str) -> String {
    let files = fleet.deployed.files.iter();
    let found = files.filter(|(path, _)| path.starts_with("clusters/") && path.contains(text));
    found.map(|(path, bytes)| format!("---\n# {path}\n{}", std::str::from_utf8(bytes).unwrap())).collect()
}

#[test]
fn calls_through_a_mesh_lead_to_the_gateway_of_the_other_cluster() {
    let mut fleet = calling(&Features::ours());
    fleet.revision.fleet.connectivity = Connectivity::Istio;
    fleet.revision.clusters.get_mut("b").unwrap().spec.ingress.as_mut().unwrap().port = Some(30443);
    fleet.add("shop", json!({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "db"}, "spec": {"template": {}}}));
    fleet.publish(&[("web", "a"), ("db", "b")]).unwrap();
    let text = objects_of_db(&fleet);
    assert!(text == include_str!("mesh.yaml"), "mesh.yaml has another text:\n{text}");
    assert_eq!(fleet.snapshot.placements["shop"].node_ports(), Default::default());
}

#[test]
fn proxies_encrypt_calls_to_another_cluster() {
    let mut fleet = calling(&Features::ours());
    fleet.revision.fleet.connectivity = Connectivity::Tls;
    fleet.publish(&[("web", "a"), ("db", "b")]).unwrap();
    let text = objects_of_db(&fleet);
    assert!(text == include_str!("proxies.yaml"), "proxies.yaml has another text:\n{text}");

    // A move changes no proxy of a caller: only the address behind it, and what the Service of the component selects.
    let mut steps = 0;
    loop {
        report(&mut fleet);
        let Some(draft) = fleet.publish(&[("web", "a"), ("db", "a")]) else { break };
        steps += 1;
        let changed = draft.files.keys().filter(|path| path.starts_with("clusters/a/shop/_services/"));
        let names: Vec<&str> = changed.filter_map(|path| path.rsplit('/').next()).collect();
        assert!(
            names
                .iter()
                .all(|name| ["endpointslice-db-qonnect-out-qonnect.yaml", "service-db.yaml"].contains(name)),
            "{names:?}"
        );
    }
    assert!(steps > 1, "it moves");

    // Callers are led to another cluster only if their proxy is Ready.
    let elsewhere = [("web", "a"), ("db", "b")];
    fleet.publish(&elsewhere).expect("it begins to move");
    report(&mut fleet);
    let statuses = &mut fleet.snapshot.clusters.get_mut("a").unwrap().components;
    let proxies = statuses.iter_mut().find(|status| status.component == SERVICES).unwrap();
    proxies.health = Health::Reconciling;
    assert_eq!(fleet.publish(&elsewhere), None);
    report(&mut fleet);
    let draft = fleet.publish(&elsewhere).expect("callers use the new copy");
    assert!(draft.message.starts_with("repoint"), "{}", draft.message);
}

#[test]
fn a_service_without_a_port_for_proxies_gets_none() {
    let mut fleet = calling(&Features::ours());
    fleet.revision.fleet.connectivity = Connectivity::Tls;
    let source = Arc::make_mut(fleet.revision.applications.get_mut("shop").unwrap());
    let objects = Arc::make_mut(&mut source.manifests).get_mut("db").unwrap();
    for manifest in objects.iter_mut().filter(|manifest| manifest.object["kind"] == "Service") {
        manifest.object["spec"]["ports"][0]["protocol"] = "UDP".into();
    }
    fleet.publish(&[("web", "a"), ("db", "b")]).unwrap();
    assert!(!objects_of_db(&fleet).contains("name: db-qonnect"), "a Service needs a port");
}

#[test]
fn both_node_ports_are_open_while_callers_change_over() {
    let mut fleet = calling(&Features::ours());
    let target = [("web", "a"), ("db", "b")];
    fleet.publish(&target).unwrap();
    report(&mut fleet);
    assert_eq!(fleet.publish(&target), None);

    let source = Arc::make_mut(fleet.revision.applications.get_mut("shop").unwrap());
    source.application.spec.components[1].expose.as_mut().unwrap().node_port = Some(30777);
    let twin = "clusters/b/shop/db/02-service-db-qonnect.yaml";
    let open = |fleet: &Fleet| {
        ["30080", "30777"].map(|port| fleet.text(twin).contains(&format!("nodePort: {port}")))
    };
    let used =
        |fleet: &Fleet| ["30080", "30777"].map(|port| fleet.text(SLICE).contains(&format!("port: {port}")));
    fleet.publish(&target).expect("the new node port is opened");
    assert_eq!((open(&fleet), used(&fleet)), ([true, true], [true, false]));
    assert_eq!(fleet.publish(&target), None, "it does not lead to the pods yet");
    report(&mut fleet);
    fleet.publish(&target).expect("callers use the new one");
    assert_eq!((open(&fleet), used(&fleet)), ([true, true], [false, true]));
    assert_eq!(fleet.publish(&target), None, "some callers may still use the old one");
    report(&mut fleet);
    fleet.publish(&target).expect("the old one is closed");
    assert_eq!((open(&fleet), used(&fleet)), ([false, true], [false, true]));
    report(&mut fleet);
    assert_eq!(fleet.publish(&target), None);
}

#[test]
fn exported_services_are_called_by_their_long_names() {
    let mut fleet = calling(&Features::ours());
    fleet.revision.fleet.connectivity = Connectivity::Exports;
    fleet.publish(&[("web", "a"), ("db", "b")]).unwrap();
    let web = "clusters/a/shop/web/00-configmap-web.yaml";
    assert!(fleet.text(web).contains("db: db.shop.svc.clusterset.local"), "{}", fleet.text(web));
    let export = |cluster: &str| format!("clusters/{cluster}/shop/_services/serviceexport-db.yaml");
    assert!(fleet.text(&export("b")).contains("kind: ServiceExport"));
    assert!(!fleet.deployed.files.contains_key(&export("a")));

    let old = "clusters/b/shop/db/01-service-db.yaml";
    let mut steps = Vec::new();
    loop {
        report(&mut fleet);
        let Some(draft) = fleet.publish(SAME) else { break };
        assert!(!draft.files.contains_key(web), "the caller changes: {:?}", draft.files.keys());
        let files = &fleet.deployed.files;
        if let Some(service) = files.get(old) {
            assert!(
                !String::from_utf8_lossy(service).contains("qonnect.io/runs: elsewhere"),
                "clients still use it"
            );
        }
        steps.push(files.contains_key(old).then(|| files.contains_key(&export("b"))));
    }
    assert_eq!(steps, [Some(true), Some(false), None], "the old copy gets no calls before it goes");
}

/// Returns a fleet in which the cluster `c` passes on all calls to `b`.
fn relaying() -> Fleet {
    let mut fleet = calling(&Features::ours());
    fleet.revision.fleet.connectivity = Connectivity::Tls;
    let closed = &mut fleet.revision.clusters.get_mut("b").unwrap().spec;
    (closed.outbound_only, closed.relay, closed.ingress) = (true, Some("c".into()), None);
    let mut relay = fleet.revision.clusters["a"].clone();
    relay.metadata.name = "c".into();
    relay.spec.ingress = Some(Ingress { address: "10.0.0.3".into(), port: None });
    fleet.revision.clusters.insert("c".into(), relay);
    let state = fleet.snapshot.clusters["a"].clone();
    fleet.snapshot.clusters.insert("c".into(), state);
    fleet
}

#[test]
fn a_relay_passes_on_calls_to_a_cluster_that_others_cannot_connect_to() {
    let mut fleet = relaying();
    fleet.publish(&[("web", "a"), ("db", "b")]).unwrap();
    let relayed = ServicePort {
        service: "db".into(),
        port: 3306,
        protocol: "TCP".into(),
        relayed_to: Some("b".into()),
    };
    let number = fleet.snapshot.placements["shop"].node_ports()[&relayed].number;
    let leads_to_relay = |slice: &str| {
        let slice = fleet.text(slice);
        assert!(slice.contains("10.0.0.3") && slice.contains(&format!("port: {number}")), "{slice}");
    };
    leads_to_relay("clusters/a/shop/_services/endpointslice-db-qonnect-out-qonnect.yaml");
    leads_to_relay("clusters/b/shop/_services/endpointslice-db-qonnect-relay-b-qonnect.yaml");
    assert_eq!(fleet.release("c").order[0].components, [SERVICES]);
    let service = fleet.text("clusters/c/shop/_services/service-db-qonnect-relay-b.yaml");
    assert!(service.contains(&format!("nodePort: {number}")), "{service}");
    let proxies = objects(&fleet, "clusters/b/shop/db/");
    assert!(proxies.contains("rc://component:all:shop@relay:2"), "they connect to the relay:\n{proxies}");
    let text = objects(&fleet, "relay");
    assert!(text == include_str!("relay.yaml"), "relay.yaml has another text:\n{text}");

    while fleet.publish(&[("web", "a"), ("db", "a")]).is_some() {
        report(&mut fleet);
    }
    assert_eq!(objects(&fleet, "relay"), "", "nobody needs it any more");
    assert_eq!(fleet.snapshot.placements["shop"].node_ports().get(&relayed), None);
}

/// No Service on the cluster of a relay may lead to the node port of that relay: Kubernetes does not follow a second one.
#[test]
fn callers_beside_a_relay_reach_it_without_a_node_port() {
    let mut fleet = relaying();
    let slice = "clusters/c/shop/_services/endpointslice-db-qonnect-out-qonnect.yaml";
    let service = "clusters/c/shop/_services/service-db.yaml";
    fleet.publish(&[("web", "c"), ("db", "a")]).unwrap();
    assert!(fleet.text(slice).contains("10.0.0.1"));
    let mut steps = 0;
    loop {
        report(&mut fleet);
        if fleet.publish(&[("web", "c"), ("db", "b")]).is_none() {
            break;
        }
        steps += 1;
        let relayed = fleet.text(service).contains("qonnect.io/proxy: db-qonnect-relay-b");
        assert_eq!(relayed, steps > 1, "callers change over in the second step");
        let old = fleet.deployed.files.get(slice).map(|slice| String::from_utf8_lossy(slice).into_owned());
        assert!(old.is_none_or(|old| old.contains("10.0.0.1")), "calls under way still reach the old copy");
    }
    assert_eq!(steps, 3);
    assert!(!fleet.deployed.files.contains_key(slice));
}

#[test]
fn proxies_get_replicas_and_limits_only_when_the_fleet_sets_them() {
    let mut fleet = relaying();
    let target = [("web", "a"), ("db", "b")];
    fleet.publish(&target).unwrap();
    assert!(!objects_of_db(&fleet).contains("replicas"));

    fleet.revision.fleet.proxies = Some(Proxies { replicas: 3, max_connections: 5000, ..Proxies::default() });
    fleet.publish(&target).expect("the proxies change");
    for (proxy, is_scaled) in [("db-qonnect-in", true), ("db-qonnect-out", true), ("db-qonnect-relay", false)]
    {
        let text = objects(&fleet, proxy);
        assert_eq!(text.contains("replicas: 3"), is_scaled, "{text}");
        assert!(text.contains(r#""max_connections": 5000"#), "{text}");
    }
}

/// Returns a field of the inbound proxy, the outbound proxy and the relay, each from its object of this kind.
fn of_proxies(proxies: Option<Proxies>, kind: &str, pointer: &str) -> [serde_json::Value; 3] {
    let mut fleet = relaying();
    fleet.revision.fleet.proxies = proxies;
    fleet.publish(&[("web", "a"), ("db", "b")]).unwrap();
    ["in", "out", "relay-b"].map(|proxy| {
        let name = format!("{kind}-db-qonnect-{proxy}.yaml");
        let path = fleet.deployed.files.keys().find(|path| path.ends_with(&name)).unwrap();
        let object: serde_json::Value = yaml::from_str(fleet.text(path)).unwrap();
        object.pointer(pointer).cloned().unwrap()
    })
}

/// Returns the `clusters` or the `listeners` of all proxies that have a socket of their own.
fn sockets(proxies: Option<Proxies>, list: &str) -> Vec<serde_json::Value> {
    let mut found = Vec::new();
    for text in of_proxies(proxies, "configmap", "/data/envoy.json") {
        let envoy: serde_json::Value = serde_json::from_str(text.as_str().unwrap()).unwrap();
        found.extend_from_slice(envoy["static_resources"][list].as_array().unwrap());
    }
    found.retain(|one| one.to_string().contains("socket_address") && one["name"] != "tunnels");
    assert!(found.len() >= 3, "{found:?}");
    found
}

#[test]
fn proxies_resolve_both_families_at_once_and_keep_many_connections_alive() {
    for cluster in sockets(None, "clusters") {
        assert_eq!(cluster["cluster_type"]["typed_config"]["dns_lookup_family"], "ALL", "{cluster}");
        assert_eq!(cluster["circuit_breakers"]["thresholds"][0]["max_connections"], 10_000, "{cluster}");
        assert_eq!(
            cluster["upstream_connection_options"]["tcp_keepalive"]["keepalive_time"], 60,
            "{cluster}"
        );
    }
    for listener in sockets(None, "listeners") {
        assert_eq!(listener["tcp_keepalive"]["keepalive_time"], 60, "{listener}");
    }
}

#[test]
fn the_memory_limit_of_a_proxy_follows_its_connections_and_plans_count_only_its_requests() {
    let resources = |size| of_proxies(size, "deployment", "/spec/template/spec/containers/0/resources");
    assert!(resources(Some(Proxies::default())).iter().all(|one| one["limits"].is_null()));
    let size = Some(Proxies { max_connections: 8000, limits: true, ..Proxies::default() });
    assert_eq!(resources(size).map(|one| one["limits"]["memory"].clone()), ["2128Mi", "1128Mi", "3128Mi"]);
    let counted = |one: serde_json::Value| {
        qonnect_schema::scheduling::requests(&json!({"containers": [{"resources": one}]}))
    };
    assert_eq!(resources(size).map(counted), resources(None).map(counted));
    for list in ["clusters", "listeners"] {
        for one in sockets(size, list) {
            assert_eq!(one["per_connection_buffer_limit_bytes"], 32_768, "{one}");
        }
    }
}

#[test]
fn proxies_can_do_without_a_fixed_user_and_without_ipv6() {
    let without = Some(Proxies { fixed_user: false, ipv6: false, ..Proxies::default() });
    for (proxies, user, address) in [(None, Some(65532), "::"), (without, None, "0.0.0.0")] {
        for context in of_proxies(proxies, "deployment", "/spec/template/spec/securityContext") {
            assert_eq!(
                (context["runAsUser"].as_u64(), context["runAsNonRoot"].as_bool()),
                (user, Some(true))
            );
        }
        for listener in sockets(proxies, "listeners") {
            assert_eq!(listener["address"]["socket_address"]["address"], address);
        }
    }
}
