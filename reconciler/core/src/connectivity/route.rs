//! The entries of the table of routes.

use core::net::IpAddr;
use std::collections::BTreeMap;

use qonnect_schema::documents::application::Component;

use super::access::{Access, Nodes};
use super::service::{OpenPort, Service};

/// The routes of one application on one cluster.
#[derive(Debug, Default)]
pub(crate) struct Routes<'a> {
    /// The components with a copy on this cluster.
    pub(crate) components: Vec<&'a Component>,
    pub(crate) routes: Vec<Route<'a>>,
    /// The address of each component for callers on this cluster.
    pub(crate) endpoints: BTreeMap<&'a str, Endpoint>,
}

/// The values of `${component.<name>.host}` and `${component.<name>.port}`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Endpoint {
    pub(crate) host: String,
    /// `None` if no Service of the component has a port.
    pub(crate) port: Option<u64>,
}

/// What a cluster does with the calls of one exposed Service.
#[derive(Debug)]
pub(crate) struct Route<'a> {
    pub(crate) component: &'a Component,
    pub(crate) service: Service<'a>,
    /// The node ports that the calls pass.
    pub(super) ports: Vec<OpenPort<'a>>,
    pub(super) hop: Hop<'a>,
}

#[derive(Debug, Clone, Copy)]
pub(super) enum Hop<'a> {
    /// From other clusters to the local copy. It drains once callers use a newer copy.
    Inbound { is_draining: bool, has_tunnel: bool },
    /// From local callers to the copy that they use.
    Outbound(Upstream<'a>),
    /// From all clusters to one that they cannot connect to.
    Relay { to: &'a str },
    /// From the local copy to its relay. The calls come back through this connection.
    Tunnel { relay: Option<&'a Nodes> },
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Upstream<'a> {
    /// The cluster that gets the calls. During a move, it may be that of the old copy.
    pub(super) cluster: &'a str,
    /// `None` if the component runs nowhere, or if no node port of another cluster is in between.
    pub(super) access: Option<&'a Access>,
    /// Callers use the relay to this cluster, which runs beside them. Kubernetes would not route them through its node port.
    pub(super) local_relay: Option<&'a str>,
    pub(super) local_copy: LocalCopy,
    /// The nodes of the callers' cluster.
    pub(super) own: &'a [IpAddr],
}

/// The copy of a component on the cluster of its callers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum LocalCopy {
    Absent,
    /// Its Service selects its pods.
    Selected,
    /// Its Service sends all calls to the other copy.
    Bypassed,
}

impl Upstream<'_> {
    /// Returns the nodes that get the calls, without addresses that the callers' cluster has, too. If no other one is left, all stay: a router
    /// may forward them.
    pub(super) fn nodes(self) -> Option<Nodes> {
        let mut nodes = self.access?.nodes.clone()?;
        if let Nodes::Addresses(all) = &mut nodes
            && all.iter().any(|address| !self.own.contains(address))
        {
            all.retain(|address| !self.own.contains(address));
        }
        Some(nodes)
    }
}
