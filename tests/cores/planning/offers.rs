//! The kinds, classes and quotas that clusters offer, and claims that were never bound.

use qonnect_core::placement::{self, Planner, Touched};
use qonnect_schema::documents::placement::ComponentPlacement;

use crate::scenario::{decide, world};

const CLAIM: &str =
    "{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: db}, spec: {storageClassName: fast}}";
const QUEUE: &str = "{apiVersion: example.org/v1, kind: Queue, metadata: {name: db}}";
const QUOTA: &str = "offers: {quotas: {shop: {requests.cpu: 400}}}";
const STUCK: &str = "unstarted: {shop/db: {stuck: true, unbound: [db]}}";

/// Returns a fleet whose cheaper cluster `a` reports these details. `object` replaces the Deployment of `shop/db`.
fn scenario(details: &str, object: &str, rest: &str) -> String {
    let objects = if object.is_empty() { String::new() } else { format!("shop/db: {object}") };
    format!(
        "
        clusters:
          a: {{tier: fog, defaults: {{price: 1}}, nodes: [{{name: n, cpu: 4, memory: 8Gi}}]}}
          b: {{tier: fog, defaults: {{price: 9}}, nodes: [{{name: n, cpu: 4, memory: 8Gi}}]}}
        apps:
          shop: {{objectives: {{cost: 1}}, components: [{{name: db, manifests: [w]}}]}}
        objects: {{{objects}}}
        states: {{a: {{status: Ready, details: {{{details}}}}}}}
        {rest}
        "
    )
}

#[test]
fn what_a_cluster_lacks_is_named_and_what_is_unknown_refuses_nothing() {
    let ingress = "{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: db}, spec: {ingressClassName: edge}}";
    let classless = CLAIM.replace("storageClassName: fast", "");
    for (details, object, why) in [
        ("offers: {storageClasses: {}}", CLAIM, "Class: has no StorageClass fast"),
        (
            "offers: {storageClasses: {names: [slow]}}",
            classless.as_str(),
            "Class: has no default StorageClass",
        ),
        ("offers: {ingressClasses: {}}", ingress, "Class: has no IngressClass edge"),
        ("offers: {groups: {}}", QUEUE, "Kind: has no kind Queue.example.org"),
        ("offers: {groups: {example.org: {restricted: [Queue]}}}", QUEUE, "--trust shop"),
        (QUOTA, "", "Quota: has a ResourceQuota in shop that leaves 400m of requests.cpu"),
    ] {
        let plan = decide(&scenario(details, object, ""));
        assert!(plan.starts_with("shop/db: b") && plan.contains(why), "{plan}");
        assert!(decide(&scenario("offers: {}", object, "")).starts_with("shop/db: a"), "{why}");

        let (revision, snapshot) = world(&scenario(details, object, ""));
        let placed = &placement::plan(&revision, &snapshot).applications["shop"].components["db"];
        assert_eq!(ComponentPlacement::from_stored(&placed.clone().into_stored()).others, placed.others);
    }
}

#[test]
fn a_silent_api_and_a_trusted_application_are_not_refused() {
    for offers in [
        "groups: {example.org: {incomplete: true}}",
        "groups: {example.org: {restricted: [Queue]}}, trusted: [shop]",
        "groups: {example.org: {restricted: [Queue]}}, granted: [shop]",
    ] {
        assert!(
            decide(&scenario(&format!("offers: {{{offers}}}"), QUEUE, "")).starts_with("shop/db: a"),
            "{offers}"
        );
    }
}

#[test]
fn only_a_component_that_cannot_start_leaves_for_what_its_cluster_lacks() {
    for (offers, object) in
        [("offers: {storageClasses: {}}", CLAIM), ("offers: {groups: {}}", QUEUE), (QUOTA, "")]
    {
        let [runs, stuck] = [offers.to_owned(), format!("{offers}, {STUCK}")]
            .map(|details| scenario(&details, object, "runs: {shop/db: a}"));
        assert!(decide(&runs).starts_with("shop/db: a"), "{offers}");

        let ((revision, before), (_, after)) = (world(&runs), world(&stuck));
        let touched = Touched::between((&revision, &before), (&revision, &after)).unwrap();
        let plans = Planner::new(&revision, &before).replan(&revision, &after, &touched);
        assert_eq!(
            plans["shop"].as_ref().unwrap().components["db"].cluster.as_deref(),
            Some("b"),
            "{offers}"
        );
    }
}

#[test]
fn a_claim_is_data_unless_its_cluster_says_now_that_it_was_never_bound() {
    for (details, status, has_data) in
        [("", "Ready", true), (STUCK, "Ready", false), (STUCK, "Suspect", true), (STUCK, "Lost", true)]
    {
        let (revision, snapshot) =
            world(&scenario(details, CLAIM, "runs: {shop/db: a}").replace("Ready", status));
        let plan = placement::plan(&revision, &snapshot);
        assert_eq!(plan.applications["shop"].components["db"].data.len(), usize::from(has_data), "{status}");
    }
}

#[test]
fn an_unbound_claim_does_not_hide_the_other_claims_of_its_template() {
    let set = "{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: db}, spec: {volumeClaimTemplates: [{metadata: {name: data}}]}}";
    let bound = "observed: {shop/db: {data: [data-db-0]}}";
    for (owner, observed, data) in [
        ("_shared", bound, "data-db-*"),
        ("_shared", "", "data-db-*"),
        ("db", bound, "data-db-0"),
        ("db", "", ""),
    ] {
        let details = format!("unstarted: {{shop/{owner}: {{unbound: [data-db-1]}}}}, {observed}");
        let (revision, snapshot) = world(&scenario(&details, set, "runs: {shop/db: a}"));
        let plan = placement::plan(&revision, &snapshot);
        assert_eq!(plan.applications["shop"].components["db"].data.join(", "), data, "{details}");
    }
}

#[test]
fn a_quota_counts_the_components_of_an_application_together() {
    let scenario =
        scenario(&QUOTA.replace("400", "1500"), "", "").replace("[w]}", "[w]}, {name: web, manifests: [w]}");
    let plan = decide(&scenario);
    let on = |cluster: &str| {
        plan.lines().filter(|line| line.starts_with("shop/") && line.ends_with(cluster)).count()
    };
    assert_eq!([on(": a"), on(": b")], [1, 1], "{plan}");
}

#[test]
fn a_kind_is_served_where_its_operator_is_placed() {
    let definition = "{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: q}, \
        spec: {group: example.org, names: {kind: Queue}}}";
    let objects = format!("{QUEUE}, tools/operator: {definition}");
    for (operator, expected) in [("a", "shop/db: a"), ("b", "shop/db: b")] {
        let scenario = scenario(
            "offers: {groups: {}}",
            &objects,
            &format!("runs: {{tools/operator: {operator}}}"),
        )
        .replace(
            "apps:",
            "apps:\n          tools: {objectives: {cost: 1}, components: [{name: operator, manifests: [w]}]}",
        );
        assert!(decide(&scenario).starts_with(expected), "{}", decide(&scenario));
    }
}
