//! Finds the components whose calls to another cluster cannot arrive.
//!
//! Only readers are shown this. No decision depends on it, because the calls may arrive although the agent's do not.

use std::collections::BTreeMap;

use qonnect_schema::documents::snapshot::{ComponentStatus, Health};
use qonnect_schema::layout::{CLUSTERS, SERVICES, whole};
use qonnect_schema::revision::Revision;
use qonnect_schema::routes::{ROUTE_BROKEN, is_real};

use super::access::node_addresses;
use crate::copies::copies;
use crate::knowledge::Knowledge;

/// A component that its agent reports as Ready, and whose route is broken.
#[derive(Debug)]
pub struct Caller<'a> {
    pub cluster: &'a str,
    pub reported: &'a ComponentStatus,
    why: String,
}

impl Caller<'_> {
    /// Returns the status that readers get instead of the reported one.
    pub fn status(&self) -> ComponentStatus {
        let (reason, message) = (ROUTE_BROKEN.into(), self.why.clone());
        ComponentStatus { health: Health::Stalled, reason, message, ..self.reported.clone() }
    }
}

/// Returns the components that call another cluster, if a route of their application on their cluster is broken.
pub fn callers<'a>(knowledge: &'a Knowledge, revision: &Revision) -> Vec<Caller<'a>> {
    let mut counts: BTreeMap<&String, usize> = BTreeMap::new();
    for address in knowledge.details.values().flat_map(|details| details.all_addresses()) {
        *counts.entry(address).or_default() += 1;
    }
    let mut all = Vec::new();
    for (cluster, state) in &*knowledge.clusters {
        let own = knowledge.details.get(cluster).map(|details| details.all_addresses()).unwrap_or_default();
        let shares_address = own.iter().any(|address| counts[*address] > 1 && is_real(address));
        let routes =
            state.components.iter().filter(|it| it.component == SERVICES && it.reason == ROUTE_BROKEN);
        let unanswered: BTreeMap<&String, &String> =
            routes.map(|it| (&it.application, &it.message)).collect();
        for reported in state.components.iter().filter(|it| it.health == Health::Ready) {
            let unanswered = unanswered.get(&reported.application).copied();
            if unanswered.is_none() && !shares_address {
                continue;
            }
            let called = called_clusters(knowledge, revision, cluster, reported).unwrap_or_default();
            let to_itself = called.iter().find_map(|other| {
                let document = revision.clusters.get(other)?;
                let nodes = node_addresses(Some(document), knowledge.details.get(other)?);
                let uses_nodes = document.spec.ingress.is_none() && !document.spec.outbound_only;
                let first = nodes.first().filter(|_| uses_nodes && nodes.iter().all(|it| own.contains(it)))?;
                Some(format!(
                    "its calls to {other} go to {first}, which is also a node of {cluster}; write an address that only \
                     {other} has to `ingress: {{address: …}}` in {CLUSTERS}/{other}.yaml"
                ))
            });
            let why = to_itself.or_else(|| unanswered.filter(|_| !called.is_empty()).cloned());
            all.extend(why.map(|why| Caller { cluster, reported, why }));
        }
    }
    all
}

/// Returns the other clusters to which routes lead the calls of a component.
fn called_clusters(
    knowledge: &Knowledge,
    revision: &Revision,
    cluster: &str,
    caller: &ComponentStatus,
) -> Option<Vec<String>> {
    let source = revision
        .applications
        .get(&caller.application)
        .filter(|_| revision.fleet.connectivity.is_by_name())?;
    let placed = &knowledge.placements.get(&caller.application)?.spec.components;
    let calls = source.component(whole(&caller.component))?.depends_on.iter();
    let exposed =
        calls.filter(|call| source.component(&call.component).is_some_and(|it| it.expose.is_some()));
    let elsewhere = exposed.filter_map(|call| {
        let parts = placed.iter().filter(|(name, _)| whole(name) == call.component);
        let used: Vec<String> = parts.filter_map(|(_, part)| Some(copies(part)?.callers_use)).collect();
        used.first().filter(|_| used.iter().all(|one| one != cluster)).cloned()
    });
    Some(elsewhere.collect())
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use qonnect_schema::api::Details;
    use qonnect_schema::documents::application::Expose;
    use qonnect_schema::documents::placement::ComponentPlacement;
    use qonnect_schema::documents::snapshot::ClusterState;
    use qonnect_schema::{Placement, PlacementSpec};

    use super::*;
    use crate::testing::{self, status};

    /// Returns the broken callers, while `api` on `a` calls `web` on `b`. The routes on `a` have the status `reason`.
    fn broken(nodes: [&str; 2], reason: &str) -> Vec<ComponentStatus> {
        let mut revision = testing::revision();
        let shop = Arc::make_mut(revision.applications.get_mut("shop").unwrap());
        shop.application.spec.components[0].expose =
            Some(Expose { services: vec!["web".into()], node_port: None });
        let routes = ComponentStatus {
            reason: reason.into(),
            message: "why".into(),
            ..status(SERVICES, Health::Ready)
        };
        let (mut knowledge, mut spec) = (Knowledge::default(), PlacementSpec::default());
        for ((cluster, component), node) in [("a", "api"), ("b", "web")].into_iter().zip(nodes) {
            let components = vec![routes.clone(), status(component, Health::Ready)];
            let state = ClusterState { components, ..ClusterState::default() };
            Arc::make_mut(&mut knowledge.clusters).insert(cluster.into(), Arc::new(state));
            let details = Details { node_addresses: vec![node.into()], ..Details::default() };
            Arc::make_mut(&mut knowledge.details).insert(cluster.into(), Arc::new(details));
            let placed = ComponentPlacement { cluster: Some(cluster.into()), ..Default::default() };
            spec.components.insert(component.into(), placed);
        }
        Arc::make_mut(&mut knowledge.placements)
            .insert("shop".into(), Arc::new(Placement::new("shop", spec)));
        callers(&knowledge, &revision).iter().map(Caller::status).collect()
    }

    #[test]
    fn a_caller_whose_route_has_never_answered_is_not_ready() {
        assert!(broken(["10.0.0.1", "10.0.0.2"], "").is_empty());
        let (reason, message) = (ROUTE_BROKEN.into(), "why".into());
        let expected = ComponentStatus { reason, message, ..status("api", Health::Stalled) };
        assert_eq!(broken(["10.0.0.1", "10.0.0.2"], ROUTE_BROKEN), [expected]);
    }

    #[test]
    fn a_caller_whose_route_leads_to_its_own_node_is_not_ready() {
        let found = broken(["10.224.0.4"; 2], "");
        assert_eq!(found.len(), 1);
        assert!(found[0].message.starts_with("its calls to b go to 10.224.0.4"), "{found:?}");
        assert!(broken(["192.0.2.1"; 2], "").is_empty(), "simulated nodes");
    }
}
