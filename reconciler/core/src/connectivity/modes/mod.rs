//! Turns routes into Kubernetes objects, with one module for each value of `connectivity`.
//!
//! Callers get the same Service that the component brings when it moves to their cluster, so it keeps its cluster IP. Its selector is never
//! removed: Kubernetes would then keep the addresses of pods that are gone.

use std::collections::BTreeMap;

use jiff::Timestamp;
use qonnect_schema::FleetSpec;
use qonnect_schema::documents::application::Component;
use qonnect_schema::documents::fleet::Connectivity::{Exports, Istio, NodePorts, Tls, Variables};
use qonnect_schema::layout::whole;
use qonnect_schema::manifest::is_headless;
use qonnect_schema::revision::ApplicationSource;
use serde_json::Value;

use super::route::{Hop, LocalCopy, Route, Upstream};
use super::service::{Service, is_called, is_exposed, manifest};

pub(super) mod exports;
mod istio;
mod node_ports;
pub(crate) mod tls;
pub(super) mod variables;

/// A label that no pod has. A Service that selects it uses only its endpoints on other clusters.
const REMOTE: (&str, &str) = ("qonnect.io/runs", "elsewhere");

/// An application on one cluster.
pub(crate) struct Site<'a> {
    pub(crate) fleet: &'a FleetSpec,
    pub(crate) source: &'a ApplicationSource,
    pub(crate) cluster: &'a str,
    pub(crate) routes: &'a [Route<'a>],
    /// When clusters were revoked last.
    pub(crate) revoked: &'a BTreeMap<String, Timestamp>,
}

impl Site<'_> {
    /// Returns the objects that belong to the copy of a component, and move with it.
    pub(crate) fn component_objects(&self, component: &Component) -> Vec<Value> {
        let mut objects = Vec::new();
        for route in self.routes.iter().filter(|route| route.component.name == component.name) {
            let Route { service, ref ports, hop: Hop::Inbound { has_tunnel, .. }, .. } = *route else {
                continue;
            };
            let is_routed = !is_headless(service.object);
            match self.fleet.connectivity {
                Istio => objects.extend(is_routed.then(|| istio::inbound(service))),
                Exports => {}
                _ if ports.is_empty() => {}
                Tls if is_routed && is_called(component, self.source) => {
                    objects.extend(tls::inbound(service, ports, has_tunnel, self));
                }
                NodePorts | Tls | Variables => objects.push(node_ports::inbound(service, ports)),
            }
        }
        objects
    }

    /// Returns the other objects of a route. `placed` is its Service, with its namespace and without variables.
    pub(crate) fn shared_objects(&self, route: &Route<'_>, placed: &Value) -> Vec<Value> {
        let (service, ports) = (Service { object: placed, ..route.service }, &route.ports);
        match (route.hop, self.fleet.connectivity) {
            (Hop::Inbound { .. }, _) if is_headless(placed) => Vec::new(),
            (Hop::Inbound { .. }, Istio) => vec![istio::listener(service)],
            (Hop::Inbound { is_draining: false, .. }, Exports) => vec![exports::export(service)],
            (Hop::Inbound { .. }, _) | (_, Exports) => Vec::new(),
            (Hop::Outbound(to), Istio) => self.with_service(service, to, istio::outbound(service, to)),
            _ if ports.is_empty() => Vec::new(),
            (Hop::Outbound(to), Tls) => {
                self.with_service(service, to, tls::outbound(service, ports, to, self))
            }
            (Hop::Outbound(to), NodePorts | Variables) => {
                self.with_service(service, to, node_ports::slices(placed, ports, to.nodes().as_ref()))
            }
            (Hop::Relay { to }, _) => tls::relay(service, ports, to, self),
            (Hop::Tunnel { relay }, _) => tls::tunnel(service, ports[0].1, relay, self),
        }
    }

    /// Adapts an object of a component to the routes.
    pub(crate) fn adapt(&self, object: &mut Value, component: &Component) {
        if self.fleet.connectivity == Istio {
            istio::inject(object);
        }
        if is_exposed(component, object) {
            let mut own = self.routes.iter().filter(|it| whole(&it.component.name) == whole(&component.name));
            let bypass = own.find_map(|route| match route.hop {
                Hop::Outbound(to) if to.local_copy == LocalCopy::Bypassed => Some(to),
                _ => None,
            });
            self.adapt_service(object, bypass);
        }
    }

    /// Adds the Service that callers use, unless a local copy brings it.
    fn with_service(&self, service: Service<'_>, to: Upstream<'_>, mut objects: Vec<Value>) -> Vec<Value> {
        if to.local_copy == LocalCopy::Absent {
            let mut local = manifest(service.metadata(service.name()), service.internal_spec());
            self.adapt_service(&mut local, Some(to));
            objects.push(local);
        }
        objects
    }

    /// Adapts an exposed Service. With `bypass` it selects none of its pods, so that no call reaches one that is about to end.
    fn adapt_service(&self, service: &mut Value, bypass: Option<Upstream<'_>>) {
        if self.fleet.connectivity == Istio {
            istio::name_port(service);
        }
        let spec = &service["spec"];
        // A Service whose traffic stays on its node uses no remote endpoints, and keeps its pods.
        let is_local = spec["externalTrafficPolicy"] == "Local" || spec["internalTrafficPolicy"] == "Local";
        let Some(to) = bypass.filter(|_| !is_local) else { return };
        let Some(selector) = service["spec"]["selector"].as_object_mut() else { return };
        match self.fleet.connectivity {
            Tls => tls::select_proxy(service, to),
            NodePorts | Istio | Exports | Variables => selector.extend([(REMOTE.0.into(), REMOTE.1.into())]),
        }
    }
}
