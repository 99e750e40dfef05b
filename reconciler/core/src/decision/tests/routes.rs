//! What revocations and the addresses of nodes change in the routes between clusters.

use qonnect_schema::documents::cluster::NodeAddresses;
use qonnect_schema::documents::fleet::Connectivity;
use qonnect_schema::features::Features;

use super::by_name::calling;
use super::*;

const APART: &[(&str, &str)] = &[("web", "a"), ("db", "b")];
const SLICE: &str = "clusters/a/shop/_services/endpointslice-db-qonnect.yaml";

fn details<'a>(fleet: &'a mut Fleet, cluster: &str) -> &'a mut qonnect_schema::api::Details {
    &mut fleet.snapshot.clusters.get_mut(cluster).unwrap().details
}

/// Returns a fleet in which `a` reaches `b` at its nodes.
fn at_nodes() -> Fleet {
    let mut fleet = calling(&Features::ours());
    fleet.revision.clusters.get_mut("b").unwrap().spec.ingress = None;
    details(&mut fleet, "b").node_addresses = vec!["10.1.0.1".into(), "10.1.0.2".into()];
    fleet
}

#[test]
fn calls_avoid_the_nodes_of_their_own_cluster_unless_there_are_no_others() {
    let mut fleet = at_nodes();
    details(&mut fleet, "a").node_addresses = vec!["10.1.0.1".into()];
    fleet.publish(APART).unwrap();
    assert!(!fleet.text(SLICE).contains("10.1.0.1") && fleet.text(SLICE).contains("10.1.0.2"));
    details(&mut fleet, "a").node_addresses.push("10.1.0.2".into());
    fleet.publish(APART).unwrap();
    assert!(fleet.text(SLICE).contains("10.1.0.1") && fleet.text(SLICE).contains("10.1.0.2"));
}

#[test]
fn a_cluster_can_choose_the_internal_addresses_of_its_nodes() {
    let mut fleet = at_nodes();
    fleet.revision.clusters.get_mut("b").unwrap().spec.node_addresses = Some(NodeAddresses::Internal);
    fleet.publish(APART).unwrap();
    assert!(fleet.text(SLICE).contains("10.1.0.1"), "the agent reports no others");
    details(&mut fleet, "b").internal_addresses = vec!["10.2.0.1".into()];
    fleet.publish(APART).unwrap();
    assert!(fleet.text(SLICE).contains("10.2.0.1") && !fleet.text(SLICE).contains("10.1.0.1"));
}

#[test]
fn proxies_refuse_the_older_certificates_of_a_revoked_cluster() {
    let mut fleet = calling(&Features::ours());
    fleet.revision.fleet.connectivity = Connectivity::Tls;
    fleet.publish(APART).unwrap();
    fleet.snapshot.revoked.insert("a".into(), at(7));
    let draft = fleet.publish(APART).unwrap();
    let changed = |end: &str| {
        let path = draft.files.keys().find(|path| path.ends_with(end));
        path.map_or("", |path| fleet.text(path))
    };
    let inbound = changed("configmap-db-qonnect-in.yaml");
    for line in [
        r#""action": "DENY""#,
        r#""suffix": ".a.proxy.qonnect.internal""#,
        r#""exact": "7000.a.proxy.qonnect.internal""#,
    ] {
        assert!(inbound.contains(line), "{line}:\n{inbound}");
    }
    assert_ne!(changed("deployment-db-qonnect-in.yaml"), "", "its open connections end");
    assert_eq!(changed("deployment-db-qonnect-out.yaml"), "");
    assert!(changed("secret-db-qonnect-out.yaml").contains("qonnect.io/keys-after"), "`a` needs new keys");
    assert_eq!(changed("secret-db-qonnect-in.yaml"), "");
}
