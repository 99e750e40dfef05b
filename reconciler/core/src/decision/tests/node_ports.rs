//! The node ports that leads choose for exposed Services.

use qonnect_schema::documents::application::Expose;
use qonnect_schema::documents::tenant::{Ports, TenantSpec};

use super::*;

/// Exposes the Service `db`, which has two ports.
fn exposing(node_port: Option<u16>) -> Fleet {
    let mut fleet = Fleet::new();
    let ports = json!([{"name": "sql", "port": 3306}, {"name": "dns", "port": 53, "protocol": "UDP"}]);
    let spec = json!({"selector": {"app": "db"}, "ports": ports});
    fleet.add(
        "shop",
        json!({"apiVersion": "v1", "kind": "Service", "metadata": {"name": "db"}, "spec": spec}),
    );
    expose(&mut fleet, node_port);
    fleet
}

fn expose(fleet: &mut Fleet, node_port: Option<u16>) {
    let source = Arc::make_mut(fleet.revision.applications.get_mut("shop").unwrap());
    let expose = Expose { services: vec!["db".into()], node_port };
    source.application.spec.components[1].expose = Some(expose);
}

fn chosen(fleet: &Fleet) -> BTreeMap<String, u16> {
    let chosen = fleet.snapshot.placements["shop"].node_ports();
    chosen.iter().map(|(port, node_port)| (port.to_string(), node_port.number)).collect()
}

fn ports(numbers: [u16; 2]) -> BTreeMap<String, u16> {
    ["db:3306", "db:53/UDP"].map(String::from).into_iter().zip(numbers).collect()
}

const TWIN: &str = "clusters/a/shop/db/02-service-db-qonnect.yaml";

#[test]
fn all_ports_get_the_first_free_numbers_and_keep_them() {
    let mut fleet = exposing(None);
    fleet.publish(SAME).unwrap();
    assert_eq!(chosen(&fleet), ports([30000, 30001]));
    let twin = fleet.text(TWIN).to_owned();
    assert!(twin.contains("nodePort: 30000") && twin.contains("nodePort: 30001"), "{twin}");

    // A range that is set later counts for new ports only.
    let cluster = fleet.revision.clusters.get_mut("b").unwrap();
    cluster.spec.node_ports = Some(Ports { from: 31000, to: 31005 });
    assert!(fleet.publish(SAME).is_none());
    let placement = fleet.snapshot.placements.get_mut("shop").unwrap();
    let dns = placement.node_ports().into_iter().filter(|(port, _)| port.port == 53).collect();
    *placement = placement.clone().with_node_ports(&dns);
    let spec = TenantSpec { node_ports: Some(Ports { from: 31000, to: 31002 }), ..TenantSpec::default() };
    fleet.revision.tenants.insert("other".into(), qonnect_schema::Tenant::new("other", spec));
    fleet.publish(SAME).unwrap();
    assert_eq!(chosen(&fleet), ports([31003, 30001]));
}

#[test]
fn a_fixed_port_is_the_only_one_and_stays_with_its_owner() {
    let mut fleet = exposing(Some(30080));
    fleet.publish(SAME).unwrap();
    assert_eq!(chosen(&fleet), [("db:3306".into(), 30080)].into());
    assert!(fleet.text(TWIN).contains("nodePort: 30080") && !fleet.text(TWIN).contains("dns"));

    // The port stays when it is not fixed any more, and no other application gets a number of `shop`.
    expose(&mut fleet, None);
    fleet.publish(SAME).unwrap();
    assert_eq!(chosen(&fleet), ports([30080, 30000]));
    let mut bank = ApplicationSource::clone(&application("bank", "1"));
    bank.application.spec.components[1].expose =
        Some(Expose { services: vec!["db".into()], node_port: Some(30000) });
    fleet.revision.applications.insert("bank".into(), bank.into());
    assert_eq!(fleet.publish(SAME), None);
    assert_eq!(
        fleet.rendered.borrow().held()["bank"],
        "the node port 30000 belongs to `shop`; choose another one, or write only the names of the Services in `expose`"
    );
}

#[test]
fn an_application_waits_if_no_port_is_free_for_it() {
    let mut fleet = exposing(None);
    for (name, from) in [("a", 31000), ("b", 31001)] {
        let cluster = fleet.revision.clusters.get_mut(name).unwrap();
        cluster.spec.node_ports = Some(Ports { from, to: 31001 });
    }
    assert!(fleet.decide(SAME).is_none_or(|draft| !draft.placements.contains_key("shop")));
    let rendered = fleet.rendered.borrow();
    assert_eq!(rendered.held()["shop"], "no node port from 31001 to 31001 is free for db:53/UDP");
}

#[test]
fn a_port_that_others_hold_on_a_cluster_is_replaced_and_the_old_one_stays_open_elsewhere() {
    let mut fleet = exposing(None);
    fleet.publish(SAME).unwrap();
    fleet.snapshot.clusters.entry("a".into()).or_default().details.refused_node_ports = [30000, 30002].into();
    fleet.publish(SAME).unwrap();
    assert_eq!(chosen(&fleet), ports([30003, 30001]), "30002 is refused as well");
    let used = fleet.snapshot.placements["shop"].node_ports().into_values().map(|port| port.used());
    assert_eq!(used.collect::<Vec<_>>(), [30001, 30000]);
    let twin = fleet.text(TWIN);
    assert!(twin.contains("nodePort: 30003") && !twin.contains("nodePort: 30000"), "{twin}");
}

#[test]
fn a_cluster_that_refuses_all_ports_takes_none_from_an_application_elsewhere() {
    let mut fleet = exposing(None);
    fleet.snapshot.clusters.entry("b".into()).or_default().details.refused_node_ports =
        (30000..=32767).collect();
    fleet.publish(SAME).unwrap();
    assert_eq!(chosen(&fleet), ports([30000, 30001]));
}

#[test]
fn the_default_range_counts_only_for_clusters_without_one() {
    let mut fleet = exposing(None);
    let low = Some(Ports { from: 20000, to: 22767 });
    fleet.revision.clusters.get_mut("a").unwrap().spec.node_ports = low;
    fleet.decide(SAME);
    let held = fleet.rendered.borrow().held()["shop"].clone();
    fleet.revision.clusters.get_mut("b").unwrap().spec.node_ports = low;
    fleet.publish(SAME).unwrap();
    assert_eq!(chosen(&fleet), ports([20000, 20001]));
    assert!(held.contains("do not overlap"), "{held}");
}
