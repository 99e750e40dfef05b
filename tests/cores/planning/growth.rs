//! Clusters that add nodes on demand, and those that add tolerations for extended resources.

use qonnect_core::moves::next_deadline;

use crate::scenario::{decide, world};

const GROWTH: &str = "growth: {nodes: [{name: pool, count: 3, cpu: 4, memory: 8Gi}]}";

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
