//! Objects that lead to the host name of another cluster: EndpointSlices, and WorkloadEntries of Istio. They take only IP addresses, so the agent
//! fills in those of the name.

use core::net::{IpAddr, SocketAddr};
use std::collections::{BTreeMap, BTreeSet};

use qonnect_schema::folder::{Desired, Owner};
use qonnect_schema::layout::HOST;
use qonnect_schema::manifest::items;
use qonnect_schema::routes::ROUTE_BROKEN;
use serde_json::{Value, json};

use super::State;
use super::tracked::Repairs;
use crate::annotation;
use crate::prune::routes_elsewhere;

/// How many addresses of a name are used. If one of them does not answer, connections to it fail, so more are no better.
const ADDRESSES_MAX: usize = 3;

/// The nodes of other clusters that calls lead to, each with one TCP port of each route.
pub type Targets = BTreeMap<IpAddr, BTreeSet<u16>>;

/// What the agent has found out about the nodes of other clusters.
#[derive(Debug, Default)]
pub(super) struct Hosts {
    names: BTreeMap<String, Known>,
    /// The nodes that have stopped to answer.
    silent: BTreeSet<IpAddr>,
    /// The node ports that have never answered.
    unanswered: BTreeSet<SocketAddr>,
}

/// The last addresses of a host name, and why the last attempt to resolve it failed.
#[derive(Debug, Default)]
struct Known {
    addresses: Vec<IpAddr>,
    problem: Option<String>,
}

impl State {
    /// Returns the host names to resolve.
    pub fn hosts(&self) -> BTreeSet<String> {
        self.wanted_objects().filter_map(host).collect()
    }

    /// Returns the nodes of other clusters that calls lead to.
    pub fn nodes_elsewhere(&self) -> Targets {
        let mut targets = Targets::new();
        for desired in self.wanted_objects().filter(|desired| routes_elsewhere(&desired.owner, &desired.id)) {
            let slice = desired.object();
            for node in items(&slice["endpoints"]).filter_map(node) {
                targets.entry(node).or_default().extend(tcp_port(&slice));
            }
        }
        targets
    }

    /// Takes the node ports that have never answered. Calls still go there, because only the agent may be blocked. Returns true if that is news.
    pub fn are_unanswered(&mut self, ports: BTreeSet<SocketAddr>) -> bool {
        if self.hosts.unanswered == ports {
            return false;
        }
        let before = self.broken_routes();
        self.hosts.unanswered = ports;
        for (owner, message) in self.broken_routes() {
            if !before.contains_key(&owner) {
                self.notice(true, ROUTE_BROKEN, Owner::new(&owner.application, ""), message);
            }
        }
        true
    }

    fn broken_routes(&self) -> BTreeMap<Owner, String> {
        let mut slices: BTreeMap<&Owner, Vec<&Desired>> = BTreeMap::new();
        for desired in self.wanted_objects().filter(|desired| routes_elsewhere(&desired.owner, &desired.id)) {
            slices.entry(&desired.owner).or_default().push(desired);
        }
        slices
            .into_iter()
            .filter_map(|(owner, all)| Some((owner.clone(), self.broken_route(&all)?)))
            .collect()
    }

    /// Describes the first route among these objects none of whose nodes has ever answered.
    pub(super) fn broken_route(&self, objects: &[&Desired]) -> Option<String> {
        if self.hosts.unanswered.is_empty() {
            return None;
        }
        // A Service has one slice for each address family.
        let mut routes: BTreeMap<String, Vec<SocketAddr>> = BTreeMap::new();
        for desired in objects.iter().filter(|desired| routes_elsewhere(&desired.owner, &desired.id)) {
            let slice = desired.object();
            let service =
                slice["metadata"]["labels"]["kubernetes.io/service-name"].as_str().unwrap_or_default();
            let nodes = items(&slice["endpoints"]).filter_map(node);
            for target in nodes.filter_map(|node| Some(SocketAddr::new(node, tcp_port(&slice)?))) {
                routes.entry(service.into()).or_default().push(target);
            }
        }
        let (service, targets) =
            routes.into_iter().find(|(_, all)| all.iter().all(|one| self.hosts.unanswered.contains(one)))?;
        let targets: Vec<String> = targets.iter().map(ToString::to_string).collect();
        Some(format!(
            "the Service {service} leads to {}, where the agent has never got an answer; open this port in the firewall, or set \
             `nodeAddresses: internal` or `ingress` in the document of that cluster; if only the agent is blocked, set \
             `measure: {{reachability: false}}` in its configuration",
            targets.join(", ")
        ))
    }

    /// Takes the addresses of a host name. Without an answer, the last ones stay. Returns true if objects have to be applied or reported.
    pub fn resolved(&mut self, name: &str, answer: Result<Vec<IpAddr>, String>) -> bool {
        let known = self.hosts.names.entry(name.into()).or_default();
        let mut addresses = match answer {
            Ok(addresses) => {
                known.problem = None;
                addresses
            }
            Err(problem) => {
                let is_new = known.problem.as_ref() != Some(&problem);
                known.problem = Some(problem);
                return is_new;
            }
        };
        addresses.sort_unstable();
        addresses.dedup();
        if known.addresses == addresses {
            return false;
        }
        known.addresses = addresses;
        self.fill_in_all()
    }

    /// Takes the nodes of other clusters that have stopped to answer: new connections do not go there any more. Returns true if objects have to be
    /// applied.
    pub fn are_silent(&mut self, nodes: BTreeSet<IpAddr>) -> bool {
        let is_news = self.hosts.silent != nodes;
        self.hosts.silent = nodes;
        is_news && self.fill_in_all()
    }

    /// Forgets host names that the release does not contain any more.
    pub(super) fn forget_hosts(&mut self) {
        let wanted = self.hosts();
        self.hosts.names.retain(|name, _| wanted.contains(name));
    }

    /// Adapts the objects that lead to other clusters. Returns true if one of them has changed.
    pub(super) fn fill_in_all(&mut self) -> bool {
        let Some(mut release) = self.release.take() else { return false };
        let mut is_changed = false;
        for desired in &mut release.objects {
            let before = desired.hash.clone();
            self.fill_in(desired);
            if desired.hash != before {
                is_changed = true;
                self.objects.update(&desired.id, |tracked| {
                    tracked.failure = None;
                    tracked.server_fields.clear();
                    tracked.repairs = Repairs::default();
                });
            }
        }
        self.release = Some(release);
        is_changed
    }

    /// Fills in what no release contains: the keys of a Secret, or the addresses of a host name that an object leads to. Marks the nodes that do not
    /// answer.
    pub(super) fn fill_in(&self, desired: &mut Desired) {
        self.fill_in_keys(desired);
        let name = host(desired);
        let known = name.and_then(|name| self.hosts.names.get(&name)).map(|known| known.addresses.as_slice());
        let known = known.filter(|addresses| !addresses.is_empty());
        let is_slice = routes_elsewhere(&desired.owner, &desired.id);
        if known.is_none() && !(is_slice && (!self.hosts.silent.is_empty() || desired.unfilled.is_some())) {
            return;
        }
        let mut object = desired.object();
        let mut changes: Vec<String> = Vec::new();
        if let Some(known) = known {
            if desired.id.kind == "EndpointSlice" {
                let is_ipv4 = object["addressType"] == "IPv4";
                let of_family = known.iter().filter(|address| address.is_ipv4() == is_ipv4);
                changes.extend(of_family.take(ADDRESSES_MAX).map(ToString::to_string));
                let endpoint =
                    |address: &String| json!({"addresses": [address], "conditions": {"ready": true}});
                object["endpoints"] = Value::Array(changes.iter().map(endpoint).collect());
            } else {
                changes.push(known[0].to_string());
                object["spec"]["address"] = changes[0].as_str().into();
            }
        }
        if is_slice {
            for endpoint in object["endpoints"].as_array_mut().into_iter().flatten() {
                let silent = node(endpoint).filter(|node| self.hosts.silent.contains(node));
                endpoint["conditions"]["ready"] = silent.is_none().into();
                changes.extend(silent.map(|node| format!("!{node}")));
            }
        }
        desired.fill_in(&object, &changes.join(","));
    }

    /// Returns why an object cannot be applied yet: its host name has no address.
    pub(super) fn unresolved(&self, desired: &Desired) -> Option<String> {
        let name = host(desired)?;
        match self.hosts.names.get(&name) {
            Some(known) if !known.addresses.is_empty() => None,
            Some(Known { problem: Some(problem), .. }) => {
                Some(format!("{name} cannot be resolved: {problem}"))
            }
            _ => Some(format!("{name} is being resolved")),
        }
    }
}

fn node(endpoint: &Value) -> Option<IpAddr> {
    endpoint["addresses"][0].as_str()?.parse().ok()
}

/// Returns the first TCP port of an EndpointSlice.
fn tcp_port(slice: &Value) -> Option<u16> {
    let port = items(&slice["ports"]).find(|port| port["protocol"] == "TCP")?;
    port["port"].as_u64()?.try_into().ok()
}

/// Returns the host name that an object leads to.
fn host(desired: &Desired) -> Option<String> {
    if !matches!(desired.id.kind.as_str(), "EndpointSlice" | "WorkloadEntry")
        || !annotation::may_have(&desired.body, HOST)
    {
        return None;
    }
    annotation::get(&desired.object(), HOST).map(Into::into)
}
