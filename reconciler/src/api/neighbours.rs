//! Selects the clusters to which an agent measures the round-trip time.

use std::collections::{BTreeMap, BTreeSet};

use qonnect_core::knowledge::Knowledge;
use qonnect_core::node_addresses;
use qonnect_schema::Cluster;
use qonnect_schema::api::Neighbours;

/// The most clusters for one agent, which contacts each of them once a minute. Further ones rarely share an application
/// with its cluster.
const NEIGHBOURS_MAX: usize = 16;
/// The port of an ingress whose document names none. A refused connection shows the round-trip time as well.
const PORT: u16 = 443;

/// Returns the addresses to measure, by the name of the cluster.
///
/// Clusters that share an application come first, then those that follow in the order of names. In this way some agent
/// measures each cluster. A cluster without an ingress is measured at a node, and left out if it has reported none.
pub(super) fn neighbours(
    cluster: &str,
    fleet: &BTreeMap<String, Cluster>,
    knowledge: &Knowledge,
) -> Neighbours {
    let mut shared = BTreeSet::new();
    for placement in knowledge.placements.values() {
        let clusters =
            placement.spec.components.values().filter_map(|component| component.cluster.as_deref());
        let clusters: BTreeSet<&str> = clusters.collect();
        if clusters.contains(cluster) {
            shared.extend(clusters);
        }
    }
    let names = || fleet.keys().map(String::as_str);
    let following = names().filter(|name| *name > cluster).chain(names().filter(|name| *name < cluster));
    let address = |name: &str| {
        let node = || node_addresses(fleet.get(name), knowledge.details.get(name)?).first();
        let (host, port) = match &fleet.get(name)?.spec.ingress {
            Some(ingress) => (&ingress.address, ingress.port.unwrap_or(PORT)),
            None => (node()?, PORT),
        };
        // IPv6 addresses contain colons and need brackets.
        Some(if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") })
    };
    let mut neighbours = Neighbours::default();
    for name in shared.iter().copied().filter(|name| *name != cluster).chain(following) {
        if neighbours.clusters.len() == NEIGHBOURS_MAX {
            break;
        }
        neighbours.clusters.extend(address(name).map(|address| (name.to_owned(), address)));
    }
    neighbours
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use qonnect_schema::Placement;
    use qonnect_schema::documents::cluster::{ClusterSpec, Ingress};
    use qonnect_schema::documents::details::Details;
    use qonnect_schema::documents::placement::{ComponentPlacement, PlacementSpec};

    use super::*;

    fn fleet(names: &[String]) -> BTreeMap<String, Cluster> {
        let cluster = |name: &String| {
            let ingress = Some(Ingress { address: format!("{name}.example"), port: None });
            (name.clone(), Cluster::new(name, ClusterSpec { ingress, ..Default::default() }))
        };
        names.iter().map(cluster).collect()
    }

    fn placed(clusters: &[&str]) -> Placement {
        let component = |cluster: &&str| {
            let placed = ComponentPlacement { cluster: Some((*cluster).into()), ..Default::default() };
            (format!("on-{cluster}"), placed)
        };
        let components = clusters.iter().map(component).collect();
        Placement::new("shop", PlacementSpec { components, ..Default::default() })
    }

    #[test]
    fn clusters_that_share_an_application_come_first_and_then_those_that_follow() {
        let names: Vec<String> = (10..60).map(|at| format!("c{at}")).collect();
        let mut knowledge = Knowledge::default();
        let placements = [("shop".to_owned(), Arc::new(placed(&["c12", "c50"])))];
        knowledge.placements = Arc::new(placements.into());
        let found = neighbours("c50", &fleet(&names), &knowledge).clusters;
        assert_eq!(found.len(), NEIGHBOURS_MAX);
        assert_eq!(found["c12"], "c12.example:443");
        assert!(found.contains_key("c51") && found.contains_key("c10") && !found.contains_key("c50"));
        assert!(!found.contains_key("c49"));
    }

    #[test]
    fn a_cluster_without_an_ingress_is_measured_at_a_node() {
        let mut fleet = fleet(&["a".into(), "b".into(), "c".into()]);
        fleet.get_mut("b").unwrap().spec.ingress = None;
        let ingress = Ingress { address: "2001:db8::1".into(), port: Some(8443) };
        fleet.get_mut("c").unwrap().spec.ingress = Some(ingress);
        let mut knowledge = Knowledge::default();
        let found = neighbours("a", &fleet, &knowledge).clusters;
        assert_eq!(found, [("c".to_owned(), "[2001:db8::1]:8443".to_owned())].into());
        let details = Details { node_addresses: vec!["192.0.2.7".into()], ..Default::default() };
        Arc::make_mut(&mut knowledge.details).insert("b".into(), Arc::new(details));
        assert_eq!(neighbours("a", &fleet, &knowledge).clusters["b"], "192.0.2.7:443");
    }
}
