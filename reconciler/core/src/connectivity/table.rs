//! Computes the routes of an application on all its clusters.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use qonnect_schema::documents::application::Component;
use qonnect_schema::documents::node_ports::NodePorts;
use qonnect_schema::layout::whole;
use qonnect_schema::revision::{ApplicationSource, Revision};
use qonnect_schema::{Cluster, SnapshotSpec};

use super::access::{Access, Via};
use super::modes::{exports, variables};
use super::route::{Endpoint, Hop, LocalCopy, Route, Routes, Upstream};
use super::service::{exposed, is_called, routed};
use crate::copies::Copies;

/// Everything that the routes of an application depend on.
pub(crate) struct Input<'a> {
    pub(crate) clusters: &'a BTreeMap<String, Cluster>,
    pub(crate) source: &'a ApplicationSource,
    pub(crate) copies: &'a BTreeMap<String, Copies>,
    /// For the clusters of the copies, and for their relays. A cluster without an entry uses variables.
    pub(crate) access: &'a BTreeMap<String, Access>,
    /// Returns the node ports as a cluster opens them.
    pub(crate) node_ports: &'a dyn Fn(&str) -> Cow<'a, NodePorts>,
}

/// The routes of each cluster that has a copy of a component, or a relay for one.
pub(crate) type Table<'a> = BTreeMap<&'a str, Routes<'a>>;

/// A copy of a component whose calls a relay forwards.
pub(crate) struct Relayed<'a> {
    pub(super) component: &'a Component,
    pub(super) cluster: &'a str,
    pub(crate) relay: &'a str,
}

pub(crate) fn compute<'a>(input: &Input<'a>) -> Table<'a> {
    let mut table = Table::new();
    for component in &input.source.application.spec.components {
        let Some(copies) = input.copies.get(&component.name) else { continue };
        for cluster in &copies.on {
            table.entry(cluster).or_default().components.push(component);
            input.add_inbound(&mut table, component, copies, cluster);
        }
    }
    for (cluster, routes) in &mut table {
        input.add_outbound(routes, cluster);
    }
    table
}

/// Returns the copies that get a [`Hop::Relay`], without the cost of the whole table.
pub(crate) fn relayed<'a>(
    revision: &'a Revision,
    snapshot: &SnapshotSpec,
    source: &'a ApplicationSource,
    copies: &'a BTreeMap<String, Copies>,
) -> Vec<Relayed<'a>> {
    let mut all = Vec::new();
    for component in source.application.spec.components.iter().filter(|one| one.expose.is_some()) {
        for cluster in copies.get(&component.name).into_iter().flat_map(|copies| &copies.on) {
            if let Some(relay) = revision.clusters.get(cluster).and_then(|it| it.spec.relay.as_ref())
                && Access::of(revision, snapshot, cluster).has_tunnel
                && is_called(component, source)
            {
                all.push(Relayed { component, cluster, relay });
            }
        }
    }
    all
}

impl<'a> Input<'a> {
    /// Adds the routes to a copy, on its cluster and on that of its relay.
    fn add_inbound(&self, table: &mut Table<'a>, component: &'a Component, copies: &Copies, on: &'a str) {
        let is_draining = copies.callers_use != on && copies.is_old(on);
        let tunnel = self.access.get(on).filter(|it| it.has_tunnel && is_called(component, self.source));
        let mut hops = vec![(on, None, Hop::Inbound { is_draining, has_tunnel: tunnel.is_some() })];
        if let Some(Access { relay: Some(relay), nodes, .. }) = tunnel {
            hops.push((on, Some(on), Hop::Tunnel { relay: nodes.as_ref() }));
            hops.push((relay, Some(on), Hop::Relay { to: on }));
        }
        for service in exposed(component, self.source.manifests_of(&component.name)) {
            for &(cluster, relayed_to, hop) in &hops {
                let ports = service.open_ports(&(self.node_ports)(cluster), relayed_to);
                table.entry(cluster).or_default().routes.push(Route { component, service, ports, hop });
            }
        }
    }

    /// Adds the routes and the variables of the callers on a cluster.
    fn add_outbound(&self, here: &mut Routes<'a>, cluster: &'a str) {
        let components = &self.source.application.spec.components;
        let calls = here.components.iter().flat_map(|caller| &caller.depends_on);
        let called: BTreeSet<&String> = calls.map(|call| &call.component).collect();
        // The parts of a divided component have the same Services, so only one of them gets routes.
        let mut seen = BTreeSet::new();
        for callee in components {
            let is_routed = called.contains(&callee.name) && !routed(callee, self.source).is_empty();
            let via = self.access.get(cluster).filter(|_| is_routed).map_or(Via::Variable, |it| it.calls);
            here.endpoints.insert(&callee.name, self.endpoint(callee, cluster, via));
            if via != Via::Variable
                && seen.insert(whole(&callee.name))
                && let Some(upstream) = self.upstream(callee, cluster, via)
            {
                let relay = upstream.access.and_then(|access| access.relay.as_deref());
                let chosen = (self.node_ports)(relay.unwrap_or(upstream.cluster));
                for service in routed(callee, self.source) {
                    let ports = service.open_ports(&chosen, relay.and(Some(upstream.cluster)));
                    here.routes.push(Route {
                        component: callee,
                        service,
                        ports,
                        hop: Hop::Outbound(upstream),
                    });
                }
            }
        }
        // The whole name of a divided component stands for the part on this cluster, or else for the first part.
        for part in components.iter().filter(|part| self.used(part) == cluster).chain(components) {
            if !here.endpoints.contains_key(whole(&part.name)) {
                here.endpoints.insert(whole(&part.name), here.endpoints[part.name.as_str()].clone());
            }
        }
    }

    /// Returns where the calls from a cluster go; `None` if the Service of the local copy is enough.
    fn upstream(&self, callee: &Component, from: &'a str, via: Via) -> Option<Upstream<'a>> {
        let components = self.source.application.spec.components.iter();
        let parts = components.filter(|part| whole(&part.name) == whole(&callee.name));
        let parts: Vec<&Copies> = parts.filter_map(|part| self.copies.get(&part.name)).collect();
        let is_local = parts.iter().any(|copies| copies.callers_use == from);
        // Proxies run all the time. One that started only when the component leaves would not be Ready in time.
        if is_local && via != Via::Proxy {
            return None;
        }
        let used = if is_local { from } else { self.used(callee) };
        let local_relay = self.is_relay(from, used).then_some(used);
        // The outbound proxy gets calls until the Service has left it. So it keeps the old copy until that goes.
        let old = parts.iter().find_map(|copies| copies.old.as_deref());
        let cluster = if is_local || local_relay.is_some() { old.unwrap_or(from) } else { used };
        let access = self.access.get(cluster).filter(|_| cluster != from && !self.is_relay(from, cluster));
        let is_reachable = local_relay.is_some() || access.is_some_and(|access| access.nodes.is_some());
        let local_copy = match parts.iter().find(|copies| copies.on.contains(from)) {
            None => LocalCopy::Absent,
            Some(_) if is_local || !is_reachable => LocalCopy::Selected,
            // A Service selects either the proxy or the pods, so a new copy gets no calls before callers shall use it.
            Some(copies) if copies.is_old(from) || via == Via::Proxy => LocalCopy::Bypassed,
            Some(_) => LocalCopy::Selected,
        };
        let own = self.access.get(from).map(|access| access.own.as_slice()).unwrap_or_default();
        Some(Upstream { cluster, access, local_relay, local_copy, own })
    }

    /// Returns the address of a component. One that cannot be reached keeps the name of its Service, so that its callers can start.
    fn endpoint(&self, callee: &Component, from: &str, via: Via) -> Endpoint {
        let local = variables::local(callee, self.source);
        let used = self.used(callee);
        match (via, self.clusters.get(used)) {
            (Via::Export, _) => {
                Endpoint { host: exports::host(&local.host, self.source.namespace()), ..local }
            }
            (Via::Variable, Some(cluster)) if used != from => {
                variables::remote(callee, self.source, cluster, &(self.node_ports)(used)).unwrap_or(local)
            }
            (Via::Variable | Via::Service | Via::Proxy, _) => local,
        }
    }

    /// Returns the cluster whose copy callers use; empty if the component runs nowhere.
    fn used(&self, callee: &Component) -> &'a str {
        self.copies.get(&callee.name).map_or("", |copies| &copies.callers_use)
    }

    fn is_relay(&self, relay: &str, to: &str) -> bool {
        self.access.get(to).is_some_and(|access| access.relay.as_deref() == Some(relay))
    }
}
