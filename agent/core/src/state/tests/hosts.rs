//! EndpointSlices that lead to a host name.

use qonnect_schema::layout::{HOST, SERVICES};

use super::*;

const NAME: &str = "fog-1.example.org";

fn slice(family: &str) -> Desired {
    let metadata = json!({"name": family.to_lowercase(), "namespace": "shop", "annotations": {HOST: NAME}});
    let (version, kind) = ("discovery.k8s.io/v1", "EndpointSlice");
    let object = json!({"apiVersion": version, "kind": kind, "metadata": metadata, "addressType": family, "endpoints": []});
    wanted("web", object)
}

fn answer(addresses: &[&str]) -> Result<Vec<core::net::IpAddr>, String> {
    Ok(addresses.iter().map(|address| address.parse().unwrap()).collect())
}

fn addresses(state: &State) -> Vec<Value> {
    let release = state.release().unwrap();
    release.objects.iter().map(|desired| desired.object()["endpoints"][0]["addresses"][0].clone()).collect()
}

#[test]
fn slices_wait_for_their_name_and_follow_its_addresses() {
    let mut state = State::default();
    state.adopt(release(1, vec![slice("IPv4"), slice("IPv6")], &[]));
    assert_eq!(state.hosts(), [NAME.to_owned()].into());
    assert!(apply_all(&mut state, 1, 0).is_empty());
    assert!(state.resolved(NAME, Err("no answer".into())) && !state.resolved(NAME, Err("no answer".into())));
    let (health, reason, message) = status_of(&state, "web");
    assert_eq!((health, reason.as_str()), (Health::Reconciling, "UnresolvedHost"));
    assert!(message.ends_with("fog-1.example.org cannot be resolved: no answer"), "{message}");

    assert!(state.resolved(NAME, answer(&["fd00::1", "10.0.0.1"])));
    assert_eq!(apply_all(&mut state, 1, 1), ["ipv4", "ipv6"]);
    assert_eq!(addresses(&state), ["10.0.0.1", "fd00::1"]);

    // The last addresses stay while there is no answer, and in the next release.
    state.resolved(NAME, Err("no answer".into()));
    state.adopt(release(2, vec![slice("IPv4"), slice("IPv6")], &[]));
    assert_eq!(addresses(&state), ["10.0.0.1", "fd00::1"]);
    assert!(apply_all(&mut state, 1, 2).is_empty());
    assert!(!state.resolved(NAME, answer(&["10.0.0.1", "fd00::1"])));
    assert!(state.resolved(NAME, answer(&["10.0.0.2", "fd00::1"])));
    assert_eq!(apply_all(&mut state, 2, 3), ["ipv4"]);
}

#[test]
fn a_service_export_has_the_version_that_the_cluster_serves() {
    let object = json!({
        "apiVersion": "multicluster.x-k8s.io/v1alpha1", "kind": "ServiceExport",
        "metadata": {"name": "web", "namespace": "shop"},
    });
    for served in ["multicluster.x-k8s.io/v1beta1", "networking.fleet.azure.com/v1", "net.gke.io/v1"] {
        let mut state = State::default().with_exports(Some(served.into()));
        state.adopt(release(1, vec![wanted("web", object.clone())], &[]));
        let apply = apply_one(&mut state, 0);
        assert_eq!(apply.desired.object()["apiVersion"], served);
        assert_eq!(
            (&*apply.desired.api_version, &*apply.desired.id.group),
            (served, served.split_once('/').unwrap().0)
        );
    }
}

#[test]
fn a_route_is_reported_as_broken_and_stays_if_none_of_its_nodes_has_ever_answered() {
    let labels = json!({"kubernetes.io/service-name": "db"});
    let object = json!({
        "apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice", "addressType": "IPv4",
        "metadata": {"name": "db", "namespace": "shop", "labels": labels},
        "endpoints": [{"addresses": ["10.0.0.1"]}, {"addresses": ["10.0.0.2"]}],
        "ports": [{"port": 30053, "protocol": "UDP"}, {"port": 30080, "protocol": "TCP"}],
    });
    let mut state = State::default();
    state.adopt(release(1, vec![wanted(SERVICES, object)], &[]));
    apply_all(&mut state, 1, 0);
    let ports: [core::net::SocketAddr; 2] =
        ["10.0.0.1:30080", "10.0.0.2:30080"].map(|it| it.parse().unwrap());
    assert_eq!(state.nodes_elsewhere()[&ports[0].ip()], [30080].into());
    state.take_notices();

    assert!(state.are_unanswered([ports[0]].into()));
    assert_eq!(status_of(&state, SERVICES).1, "");
    assert!(state.are_unanswered(ports.into()) && !state.are_unanswered(ports.into()));
    let (health, reason, message) = status_of(&state, SERVICES);
    assert_eq!((health, reason.as_str()), (Health::Ready, "RouteBroken"));
    assert!(message.starts_with("the Service db leads to 10.0.0.1:30080, 10.0.0.2:30080"), "{message}");
    assert_eq!(state.take_notices().len(), 1);
    assert!(apply_all(&mut state, 2, 0).is_empty(), "calls still go there");

    assert!(state.are_unanswered([ports[1]].into()));
    assert_eq!(status_of(&state, SERVICES).1, "");
}

#[test]
fn calls_avoid_a_node_while_it_is_silent() {
    let endpoints = json!([{"addresses": ["10.0.0.1"]}, {"addresses": ["10.0.0.2"]}]);
    let object = json!({
        "apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice", "addressType": "IPv4",
        "metadata": {"name": "db", "namespace": "shop"}, "endpoints": endpoints,
    });
    let mut state = State::default();
    let slice = wanted(SERVICES, object.clone());
    state.adopt(release(1, vec![slice.clone()], &[]));
    assert_eq!(apply_all(&mut state, 1, 0), ["db"]);
    let nodes: [core::net::IpAddr; 2] = ["10.0.0.1".parse().unwrap(), "10.0.0.2".parse().unwrap()];
    assert!(state.nodes_elsewhere().into_keys().eq(nodes));
    let ready = |state: &State| {
        let slice = state.release().unwrap().objects[0].object();
        [0, 1].map(|at| slice["endpoints"][at]["conditions"]["ready"].clone())
    };

    assert!(state.are_silent([nodes[1]].into()) && !state.are_silent([nodes[1]].into()));
    assert_eq!(apply_all(&mut state, 2, 0), ["db"]);
    assert_eq!(ready(&state), [true, false]);
    state.adopt(release(2, vec![slice], &[]));
    assert_eq!(ready(&state), [true, false], "the next release changes nothing");
    assert!(apply_all(&mut state, 2, 0).is_empty());
    assert!(state.are_silent(BTreeSet::new()));
    assert_eq!(ready(&state), [true, true]);
    assert_eq!(apply_all(&mut state, 3, 0), ["db"]);
}
