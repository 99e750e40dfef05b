//! How calls enter and leave each cluster, whatever runs there.

use core::net::IpAddr;
use std::collections::BTreeMap;

use qonnect_schema::documents::cluster::{ClusterSpec, NodeAddresses};
use qonnect_schema::documents::details::Details;
use qonnect_schema::documents::fleet::Connectivity;
use qonnect_schema::documents::snapshot::{ClusterState, ClusterStatus};
use qonnect_schema::features::Feature;
use qonnect_schema::revision::Revision;
use qonnect_schema::{Cluster, SnapshotSpec};

/// How many nodes of a cluster get connections from other clusters. Of more nodes, one is more often down, and the connections to that node fail.
const NODES_MAX: usize = 3;

/// The port of a load balancer in front of a gateway, and the node port of a gateway without one.
const GATEWAY_PORTS: (u16, u16) = (15443, 30443);

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Access {
    pub(super) calls: Via,
    /// The nodes that accept calls for this cluster: its own, or those of its relay. `None` if no address is known.
    pub(crate) nodes: Option<Nodes>,
    /// The port of the mesh gateway on these nodes.
    pub(super) gateway: u16,
    /// The cluster that forwards the calls, if others cannot connect to this one.
    pub(crate) relay: Option<String>,
    /// The agents of this cluster and of its relay can both run proxies.
    pub(super) has_tunnel: bool,
    /// The known addresses of its own nodes.
    pub(super) own: Vec<IpAddr>,
}

/// What directs the callers on a cluster to the right copy of a component.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Via {
    /// An address in their manifests. They restart when it changes.
    #[default]
    Variable,
    /// The endpoints of a Service on their cluster.
    Service,
    /// A proxy on their cluster.
    Proxy,
    /// The ServiceExport on the cluster of the component.
    Export,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Nodes {
    Addresses(Vec<IpAddr>),
    /// The agents of callers resolve the name.
    Host(String),
}

impl Access {
    pub(crate) fn of(revision: &Revision, snapshot: &SnapshotSpec, cluster: &str) -> Self {
        let calls = Via::of(revision, snapshot, cluster);
        let document = revision.clusters.get(cluster);
        let details = snapshot.clusters.get(cluster).map(|state| &state.details);
        let own = details.into_iter().flat_map(Details::all_addresses);
        let own: Vec<IpAddr> = own.filter_map(|address| address.parse().ok()).collect();
        if let Some(closed) = document.filter(|cluster| cluster.spec.outbound_only) {
            let Some(relay) = relay(revision.fleet.connectivity, &revision.clusters, closed) else {
                return Self { calls, own, ..Self::default() };
            };
            let of_relay = Self::of(revision, snapshot, relay.name());
            let has_tunnel = calls == Via::Proxy && of_relay.calls == Via::Proxy;
            return Self { calls, relay: Some(relay.name().into()), has_tunnel, own, ..of_relay };
        }
        let ingress = document.and_then(|cluster| cluster.spec.ingress.as_ref());
        let nodes = match ingress.map(|ingress| &ingress.address) {
            Some(name) if name.parse::<IpAddr>().is_err() => Some(Nodes::Host(name.clone())),
            Some(address) => routable(std::slice::from_ref(address)),
            None => details.and_then(|details| routable(node_addresses(document, details))),
        };
        let gateway = ingress.map_or(GATEWAY_PORTS.1, |ingress| ingress.port.unwrap_or(GATEWAY_PORTS.0));
        Self { calls, nodes, gateway, relay: None, has_tunnel: false, own }
    }
}

impl Via {
    /// Falls back to variables if the agent writes no EndpointSlices. Agents of version 1 do not, and others may lack the right.
    pub(crate) fn of(revision: &Revision, snapshot: &SnapshotSpec, cluster: &str) -> Self {
        let Some(state) = snapshot.clusters.get(cluster) else { return Self::Variable };
        match revision.fleet.connectivity {
            _ if !state.details.features.has(Feature::EndpointSlices) => Self::Variable,
            Connectivity::NodePorts | Connectivity::Istio => Self::Service,
            Connectivity::Exports => Self::Export,
            Connectivity::Tls if state.details.features.has(Feature::Keys) => Self::Proxy,
            Connectivity::Tls | Connectivity::Variables => Self::Variable,
        }
    }
}

/// Returns the reported addresses that other clusters use for the nodes of a cluster.
pub fn node_addresses<'a>(cluster: Option<&Cluster>, details: &'a Details) -> &'a [String] {
    match cluster.and_then(|cluster| cluster.spec.node_addresses) {
        Some(NodeAddresses::Internal) if !details.internal_addresses.is_empty() => {
            &details.internal_addresses
        }
        Some(NodeAddresses::Internal | NodeAddresses::Public) | None => &details.node_addresses,
    }
}

/// Returns whether no other cluster can call components on this one, not even through a relay.
pub(crate) fn is_closed(
    connectivity: Connectivity,
    clusters: &BTreeMap<String, Cluster>,
    states: &BTreeMap<String, ClusterState>,
    cluster: &Cluster,
) -> bool {
    let Some(relay) = relay(connectivity, clusters, cluster) else { return cluster.spec.outbound_only };
    states.get(relay.name()).is_some_and(|state| state.status == ClusterStatus::Lost)
}

/// Returns the cluster that forwards calls to one that others cannot connect to.
fn relay<'a>(
    mode: Connectivity,
    clusters: &'a BTreeMap<String, Cluster>,
    to: &Cluster,
) -> Option<&'a Cluster> {
    let ClusterSpec { outbound_only, relay, .. } = &to.spec;
    let relay = relay.as_ref().filter(|_| *outbound_only && mode == Connectivity::Tls)?;
    clusters.get(relay).filter(|relay| !relay.spec.outbound_only)
}

fn routable(addresses: &[String]) -> Option<Nodes> {
    let parsed = addresses.iter().filter_map(|address| address.parse().ok());
    let addresses: Vec<IpAddr> = parsed.filter(is_routable).take(NODES_MAX).collect();
    (!addresses.is_empty()).then_some(Nodes::Addresses(addresses))
}

/// Returns whether an address is the same node for all clusters. Kubernetes refuses others in EndpointSlices.
fn is_routable(address: &IpAddr) -> bool {
    let is_link_local = match address {
        IpAddr::V4(address) => address.is_link_local(),
        IpAddr::V6(address) => address.is_unicast_link_local(),
    };
    !(address.is_loopback() || address.is_unspecified() || address.is_multicast() || is_link_local)
}
