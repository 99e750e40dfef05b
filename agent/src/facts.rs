//! The nodes, pods and offers of the cluster. Only what reports need of them is kept.

mod objects;
mod offers;

use std::collections::{BTreeMap, BTreeSet};

use qonnect_agent_core::external::{internal_address, node_address};
use qonnect_agent_core::facts::{self, Pod};
use qonnect_agent_core::state::{PodTroubles, State};
use qonnect_schema::ComponentRef;
use qonnect_schema::api::NodeDetails;
use qonnect_schema::documents::details::Unstarted;
use qonnect_schema::documents::measured::Measured;
use qonnect_schema::documents::offers::{Offers, Quota};
use qonnect_schema::documents::snapshot::{ComponentStatus, Health, Node};
use qonnect_schema::folder::Owner;
use qonnect_schema::manifest::ObjectId;

use crate::cluster::WatchEvent;
use objects::Objects;
pub(crate) use offers::{Offered, follow_offers};

#[derive(Default)]
pub(crate) struct Facts {
    nodes: Objects<KnownNode>,
    pods: Objects<Pod>,
    /// `None` until the first round of measurements has ended.
    pub(crate) measured: Option<Measured>,
    /// The offers, with the whole quotas. `None` until they were read, or that has taken too long.
    offers: Option<Offers>,
}

#[derive(PartialEq)]
struct KnownNode {
    node: Node,
    details: NodeDetails,
    /// The address for callers from outside the cluster.
    address: Option<String>,
    internal: Option<String>,
}

/// The highest number of nodes whose address is reported. Callers need one, and a second one while it fails.
const ADDRESSES_MAX: usize = 3;

impl Facts {
    /// Takes an event of a watch. Returns whether the next report would differ because of it.
    pub(crate) fn observe(&mut self, event: WatchEvent) -> bool {
        if event.kind() != "Node" {
            return self.pods.observe(event, Pod::of);
        }
        self.nodes.observe(event, |object| {
            let address = node_address(object).map(Into::into);
            let internal = internal_address(object).map(Into::into);
            Some(KnownNode { node: facts::node(object), details: facts::details(object), address, internal })
        })
    }

    /// Returns the internal addresses of the first nodes that are ready; none if [`Self::node_addresses`] are the same.
    pub(crate) fn internal_addresses(&self) -> Vec<String> {
        let ready = self.nodes.known.values().filter(|known| known.node.ready);
        let all: Vec<String> = ready.filter_map(|known| known.internal.clone()).take(ADDRESSES_MAX).collect();
        if all == self.node_addresses() { Vec::new() } else { all }
    }

    /// Returns the addresses of the first nodes that are ready.
    pub(crate) fn node_addresses(&self) -> Vec<String> {
        let ready = self.nodes.known.values().filter(|known| known.node.ready);
        ready.filter_map(|known| known.address.clone()).take(ADDRESSES_MAX).collect()
    }

    /// Returns whether nodes and pods were listed, or may not be listed. A report before that would show only a part of
    /// the cluster.
    pub(crate) fn is_complete(&self) -> bool {
        self.nodes.is_settled() && self.pods.is_settled()
    }

    /// Says for nodes and for pods, if the agent may not list them, what follows from that and how to change it.
    pub(crate) fn missing(&self) -> BTreeSet<String> {
        let nodes = self.nodes.denied.iter().map(|why| {
            format!("nodes cannot be listed, so the leads keep what they last knew of them: {why}; grant get, list and watch on nodes to the agent")
        });
        let pods = self.pods.denied.iter().map(|why| {
            format!("pods cannot be listed, so it is unknown how much other workloads use and why pods do not start: {why}; grant get, list and watch on pods to the agent")
        });
        nodes.chain(pods).collect()
    }

    /// Returns the nodes; `None` if they were never listed, because the leads would move everything away from a cluster
    /// without nodes.
    pub(crate) fn nodes(&self, state: &State) -> Option<Vec<Node>> {
        let all = self.nodes.known.values().map(|known| &known.node);
        self.nodes.complete.then(|| facts::with_pods(all, self.unplanned(state).map(|(_, pod)| pod)))
    }

    pub(crate) fn node_names(&self) -> BTreeSet<&str> {
        self.nodes.known.values().map(|known| known.node.name.as_str()).collect()
    }

    /// Returns all pods except those of custom resources that plans count.
    fn unplanned<'a>(&'a self, state: &'a State) -> impl Iterator<Item = (&'a ObjectId, &'a Pod)> {
        self.pods.known.iter().filter(move |(id, _)| !matches!(state.operated_pod(id), Some((_, true))))
    }

    pub(crate) fn offered(
        &mut self,
        Offered { discovery, classes, granted, quotas }: Offered,
        state: &State,
    ) {
        let [storage_classes, ingress_classes, gateway_classes] = classes;
        let kinds = discovery.map(|discovery| state.offers(&discovery)).unwrap_or_default();
        self.offers =
            Some(Offers { storage_classes, ingress_classes, gateway_classes, granted, quotas, ..kinds });
    }

    pub(crate) fn knows_offers(&self) -> bool {
        self.offers.is_some()
    }

    /// Returns the offers, without what the pods of others request of quotas.
    pub(crate) fn offers(&self, state: &State) -> Option<Offers> {
        let mut offers = self.offers.clone()?;
        for (id, pod) in self.unplanned(state).filter(|(_, pod)| pod.owner.is_none()) {
            if let Some(quota) = offers.quotas.get_mut(&id.namespace) {
                quota.deduct(&Quota::requested(&pod.requests));
            }
        }
        Some(offers)
    }

    /// Returns what has not started of each component.
    pub(crate) fn unstarted(
        &self,
        state: &State,
        components: &[ComponentStatus],
    ) -> BTreeMap<ComponentRef, Unstarted> {
        let mut all: BTreeMap<ComponentRef, Unstarted> = BTreeMap::new();
        for (owner, unbound) in state.unbound_claims() {
            all.entry(owner.to_ref()).or_default().unbound = unbound;
        }
        let Some(pods) = self.pods.current() else { return all };
        let (mut on_nodes, mut waiting) = (BTreeSet::new(), BTreeSet::new());
        for (id, pod) in pods {
            let Some(owner) = pod.owner.as_ref().or(state.operated_pod(id).map(|(owner, _)| owner)) else {
                continue;
            };
            if pod.node.is_some() {
                on_nodes.insert(owner);
            } else if pod.trouble.as_ref().is_some_and(|(reason, _)| reason == "Unschedulable") {
                waiting.insert(owner);
            }
        }
        for status in components.iter().filter(|status| status.health != Health::Ready) {
            let owner = Owner::new(&status.application, &status.component);
            let unschedulable = waiting.contains(&owner);
            let is_refused = status.health == Health::Stalled || status.reason == "FailedCreate";
            let stuck = (unschedulable || is_refused) && !on_nodes.contains(&owner);
            if unschedulable || stuck {
                let unstarted = all.entry(owner.to_ref()).or_default();
                (unstarted.unschedulable, unstarted.stuck) = (unschedulable, stuck);
            }
        }
        all
    }

    /// Returns the details of the nodes that have any; `None` if the nodes were never listed.
    pub(crate) fn node_details(&self) -> Option<BTreeMap<String, NodeDetails>> {
        let all = self.nodes.known.values().filter(|known| known.details != NodeDetails::default());
        let named = all.map(|known| (known.node.name.clone(), known.details.clone()));
        self.nodes.complete.then(|| named.collect())
    }

    /// Returns for each component why its pods do not start; of several reasons, that of the first pod.
    pub(crate) fn troubles(&self, state: &State) -> PodTroubles {
        let mut troubles = PodTroubles::new();
        for (id, pod) in &self.pods.known {
            let owner = pod.owner.as_ref().or(state.operated_pod(id).map(|(owner, _)| owner));
            if let (Some(owner), Some(trouble)) = (owner, &pod.trouble) {
                troubles.entry(owner.clone()).or_insert_with(|| trouble.clone());
            }
        }
        troubles
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn id(kind: &str, name: &str) -> ObjectId {
        ObjectId { group: String::new(), kind: kind.into(), namespace: String::new(), name: name.into() }
    }

    fn border(begins: bool, kind: &str) -> WatchEvent {
        let (api_version, kind) = ("v1".into(), kind.to_string());
        if begins {
            WatchEvent::ListBegins { api_version, kind }
        } else {
            WatchEvent::ListEnds { api_version, kind }
        }
    }

    fn node(name: &str, ready: &str) -> WatchEvent {
        let object = json!({"metadata": {"name": name}, "status": {"conditions": [{"type": "Ready", "status": ready}]}});
        WatchEvent::Changed(id("Node", name), object)
    }

    #[test]
    fn a_list_replaces_what_was_known_when_it_ends() {
        let mut facts = Facts::default();
        for event in [border(true, "Node"), node("a", "True"), node("b", "True"), border(false, "Node")] {
            facts.observe(event);
        }
        assert!(!facts.is_complete(), "the pods are missing");
        facts.observe(border(true, "Pod"));
        facts.observe(border(false, "Pod"));
        assert!(facts.is_complete());
        facts.observe(border(true, "Node"));
        facts.observe(node("b", "True"));
        assert_eq!(facts.nodes(&State::default()).unwrap().len(), 2, "a list under way takes nothing away");
        assert!(facts.observe(border(false, "Node")));
        assert_eq!(facts.nodes(&State::default()).unwrap().len(), 1);
    }

    #[test]
    fn what_may_not_be_seen_is_named_and_the_rest_is_told() {
        let mut facts = Facts::default();
        let denied = |kind: &str| WatchEvent::Denied { kind: kind.into(), message: "no".into() };
        for event in [border(true, "Node"), node("a", "True"), border(false, "Node")] {
            facts.observe(event);
        }
        assert!(facts.observe(denied("Pod")) && !facts.observe(denied("Pod")));
        assert!(facts.is_complete() && facts.nodes(&State::default()).unwrap().len() == 1);
        assert!(facts.missing().iter().next().unwrap().contains("grant get, list and watch on pods"));
        facts.observe(border(true, "Pod"));
        assert!(facts.observe(border(false, "Pod")) && facts.missing().is_empty());

        let mut blind = Facts::default();
        blind.observe(denied("Node"));
        blind.observe(denied("Pod"));
        assert!(blind.is_complete() && blind.nodes(&State::default()).is_none(), "unknown is not none");
    }

    #[test]
    fn the_addresses_of_ready_nodes_are_reported() {
        let mut facts = Facts::default();
        let with_address = |name: &str, ready: &str| {
            let WatchEvent::Changed(id, mut object) = node(name, ready) else { unreachable!() };
            object["status"]["addresses"] =
                json!([{"type": "InternalIP", "address": format!("ip-of-{name}")}]);
            WatchEvent::Changed(id, object)
        };
        for event in [with_address("a", "False"), with_address("b", "True"), node("c", "True")] {
            assert!(facts.observe(event));
        }
        assert_eq!(facts.node_addresses(), ["ip-of-b"]);
        assert!(facts.observe(with_address("c", "True")), "the address is new");
        assert_eq!(facts.node_addresses(), ["ip-of-b", "ip-of-c"]);
        assert!(facts.observe(WatchEvent::Deleted(id("Node", "b"), json!({}))));
        assert_eq!(facts.node_addresses(), ["ip-of-c"]);
    }

    #[test]
    fn a_component_is_stuck_only_while_none_of_its_pods_has_a_node() {
        let mut facts = Facts::default();
        facts.observe(border(true, "Pod"));
        facts.observe(border(false, "Pod"));
        let status = [ComponentStatus {
            application: "shop".into(),
            component: "web".into(),
            generation: 1,
            health: Health::Reconciling,
            reason: String::new(),
            message: String::new(),
            objects: 1,
        }];
        let metadata = json!({"labels": {"qonnect.io/application": "shop", "qonnect.io/component": "web"}});
        let refused = json!({"type": "PodScheduled", "status": "False", "reason": "Unschedulable"});
        let waiting = json!({"metadata": metadata, "status": {"conditions": [refused]}});
        let running = json!({"metadata": metadata, "spec": {"nodeName": "a"}});
        for (name, pod, stuck) in [("one", waiting, true), ("two", running, false)] {
            facts.observe(WatchEvent::Changed(id("Pod", name), pod));
            let found: Vec<_> = facts.unstarted(&State::default(), &status).into_values().collect();
            assert_eq!(found, [Unstarted { unschedulable: true, stuck, ..Unstarted::default() }]);
        }
    }

    #[test]
    fn only_a_change_is_news() {
        let mut facts = Facts::default();
        assert!(facts.observe(node("a", "True")));
        assert!(!facts.observe(node("a", "True")));
        assert!(facts.observe(node("a", "False")));
        assert!(facts.observe(WatchEvent::Deleted(id("Node", "a"), json!({}))));
    }
}
