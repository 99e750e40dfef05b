//! Clusters that add nodes on demand, and those that add tolerations for extended resources.

use qonnect_core::moves::next_deadline;
use qonnect_core::placement::Touched;
use qonnect_schema::ComponentRef;

use crate::scenario::{decide, world};

const GROWTH: &str = "growth: {nodes: [{name: pool, count: 3, cpu: 4, memory: 8Gi}]}";
const SMALL: &str = "growth: {nodes: [{name: pool, count: 3, cpu: 500m, memory: 8Gi, labels: {pool: s}}]}";

/// Returns a fleet in which `a` has reported one node with 4 CPU.
fn scenario(a: &str, pods: &str, details: &str, rest: &str) -> String {
    format!(
        "
        clusters:
          a: {{tier: fog, defaults: {{price: 1}}, {a}}}
          b: {{tier: fog, defaults: {{price: 9}}, nodes: [{{name: n, count: 9, cpu: 4, memory: 8Gi}}]}}
        apps:
          shop: {{objectives: {{cost: 1}}, components: [{{name: farm, manifests: [w]}}]}}
        pods: {{shop/farm: {pods} x 3 1Gi}}
        states:
          a:
            status: Ready
            nodes: [{{name: n, ready: true, allocatable: {{cpu: 4, memory: 8Gi, pods: 110}}}}]
            details: {{{details}}}
        {rest}
        "
    )
}

fn is_on_a(scenario: &str) -> bool {
    decide(scenario).starts_with("shop/farm: a")
}

#[test]
fn a_cluster_grows_up_to_its_maximum_and_its_limits() {
    assert!(!is_on_a(&scenario("", "2", "", "")));
    assert!(is_on_a(&scenario(GROWTH, "3", "", "")));
    assert!(!is_on_a(&scenario(GROWTH, "4", "", "")), "the reported node is one of the three");
    assert!(is_on_a(&scenario(&GROWTH.replace("8Gi", "8Gi, labels: {pool: new}"), "4", "", "")));
    let limited = format!("{GROWTH}, limits: {{cpu: 11}}");
    assert!(is_on_a(&scenario(&limited, "2", "", "")) && !is_on_a(&scenario(&limited, "3", "", "")));
}

#[test]
fn room_that_exists_wins_at_the_same_price() {
    assert!(!is_on_a(&scenario(GROWTH, "3", "", "").replace("price: 9", "price: 1")));
}

#[test]
fn the_next_cluster_is_tried_if_no_node_comes_in_time() {
    let waits = |since: &str| {
        let details =
            format!("unstarted: {{shop/farm: {{unschedulable: true, since: '2026-06-01T{since}:00Z'}}}}");
        scenario(GROWTH, "3", &details, "runs: {shop/farm: a}")
    };
    assert!(is_on_a(&waits("11:55")) && !is_on_a(&waits("11:50")));
    assert!(decide(&waits("11:50")).contains("a: Failed: it has been Stalled here, or without a node"));
    let (revision, snapshot) = world(&waits("11:55"));
    assert_eq!(next_deadline(&snapshot, &revision), "2026-06-01T12:05:00Z".parse().ok());
}

#[test]
fn a_pod_tolerates_the_taint_of_its_extended_resource_only_where_the_cluster_says_so() {
    let pool = GROWTH.replace(
        "8Gi",
        "8Gi, extended: {nvidia.com/gpu: 1}, taints: [{key: nvidia.com/gpu, effect: NoSchedule}]",
    );
    let admits = format!("{pool}, extendedResourceToleration: true");
    let gpu = "templates: {shop/farm: {containers: [{resources: {limits: {nvidia.com/gpu: 1}}}]}}";
    assert!(is_on_a(&scenario(&admits, "1", "", gpu)));
    assert!(!is_on_a(&scenario(&pool, "1", "", gpu)));
    assert!(!is_on_a(&scenario(&admits, "2", "", "")), "other pods stay off these nodes");
}

#[test]
fn only_the_component_whose_wait_ends_is_planned_again_among_many_that_wait() {
    let details = "unstarted: {shop/farm: {unschedulable: true, since: '2026-06-01T11:55:00Z'}}";
    let (revision, mut before) = world(&scenario(GROWTH, "3", details, "runs: {shop/farm: a}"));
    let unstarted = &mut before.clusters.get_mut("a").unwrap().details.unstarted;
    let mut later = unstarted[&ComponentRef::new("shop", "farm")].clone();
    later.since = Some(before.now);
    unstarted
        .extend((0..20_000).map(|number| (ComponentRef::new("other", &format!("c{number}")), later.clone())));
    let mut after = before.clone();
    after.now = "2026-06-01T12:05:00Z".parse().unwrap();
    let touched = Touched::between((&revision, &before), (&revision, &after)).unwrap();
    assert_eq!(Vec::from_iter(touched.applications), ["shop"]);
}

#[test]
fn a_daemon_needs_room_on_an_added_node_only_if_no_other_takes_it() {
    let daemon = |pod: &str, cpu: &str| {
        let pod = format!("{{containers: [{{resources: {{requests: {{cpu: {cpu}}}}}}}], {pod}}}");
        let set = format!(
            "apiVersion: apps/v1, kind: DaemonSet, metadata: {{name: farm}}, spec: {{template: {{spec: {pod}}}}}"
        );
        is_on_a(&scenario(SMALL, "1", "nodes: {}", &format!("objects: {{shop/farm: {{{set}}}}}")))
    };
    assert!(daemon("", "3") && daemon("tolerations: [{operator: Exists}]", "3"));
    assert!(daemon("nodeSelector: {pool: s}", "100m") && !daemon("nodeSelector: {pool: s}", "3"));
}

#[test]
fn an_added_node_is_a_domain_only_with_a_pod() {
    let spread = |key: &str| {
        format!(
            "templates: {{shop/farm: {{topologySpreadConstraints: [{{maxSkew: 1, topologyKey: {key}, labelSelector: {{}}}}]}}}}"
        )
    };
    let by_node = spread("kubernetes.io/hostname");
    assert!(is_on_a(&scenario(SMALL, "3", "", &by_node).replace("x 3 1Gi", "x 1 1Gi")));
    assert!(is_on_a(&scenario(GROWTH, "3", "", &by_node)));
    assert!(is_on_a(&scenario(&SMALL.replace("500m", "4"), "3", "nodes: {}", &spread("pool"))));
}

#[test]
fn an_added_node_has_the_labels_of_its_pool_and_those_that_all_nodes_share() {
    for (selector, matches) in [
        ("pool: s", true),
        ("rack: r", true),
        ("kubernetes.io/os: linux", true),
        ("disk: ssd", false),
        ("kubernetes.io/arch: arm64", false),
        ("kubernetes.io/hostname: n", false),
    ] {
        let template = format!("templates: {{shop/farm: {{nodeSelector: {{{selector}}}}}}}");
        let scenario = scenario(&SMALL.replace("500m", "4"), "2", "nodes: {}", &template)
            .replace("ready: true", "ready: true, labels: {rack: r, kubernetes.io/hostname: n}");
        assert_eq!(is_on_a(&scenario), matches, "{selector}");
    }
}
