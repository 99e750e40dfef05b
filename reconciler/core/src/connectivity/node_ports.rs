//! Chooses the node ports of exposed Services.
//!
//! A node port is the same on all clusters, so a component keeps it when it moves.

use std::collections::{BTreeMap, BTreeSet};

use qonnect_schema::api::ReleaseHint;
use qonnect_schema::documents::application::{Component, Expose};
pub(crate) use qonnect_schema::documents::node_ports::NodePorts;
use qonnect_schema::documents::node_ports::{NodePort, ServicePort, State};
use qonnect_schema::documents::snapshot::{ClusterStatus, Health};
use qonnect_schema::documents::tenant::Ports;
use qonnect_schema::manifest::Manifest;
use qonnect_schema::revision::{ApplicationSource, Revision};
use qonnect_schema::{ComponentRef, SnapshotSpec};

use super::service::{self, Service, exposed};
use super::table::{Relayed, relayed};
use crate::copies::AllCopies;

/// The range of node ports in Kubernetes. Its API server takes the first ones last for Services that ask for any port.
const DEFAULT: Ports = Ports { from: 30000, to: 32767 };

pub(crate) struct Input<'a> {
    pub(crate) revision: &'a Revision,
    pub(crate) snapshot: &'a SnapshotSpec,
    pub(crate) releases: &'a BTreeMap<String, ReleaseHint>,
    pub(crate) frozen: &'a BTreeSet<String>,
    pub(crate) copies: &'a AllCopies,
}

/// Returns the node ports of a component as users see them, by names such as `reviews:9080`.
pub fn numbers(component: &Component, manifests: &[Manifest], chosen: &NodePorts) -> BTreeMap<String, u16> {
    let mut numbers = BTreeMap::new();
    for service in exposed(component, manifests) {
        for (port, node_port) in service.open_ports(chosen, None) {
            numbers.insert(service.port_name(port, None).to_string(), node_port.number);
        }
    }
    numbers
}

/// Returns the chosen node ports by application, or the applications that cannot have theirs, with the reasons.
pub(crate) fn choose(input: &Input<'_>) -> Result<BTreeMap<String, NodePorts>, BTreeMap<String, String>> {
    let Input { revision, snapshot, frozen, .. } = *input;
    if !revision.fleet.connectivity.uses_node_ports() {
        return Ok(BTreeMap::new());
    }
    let known: BTreeMap<_, _> =
        snapshot.placements.iter().map(|(name, it)| (name, it.node_ports())).collect();
    let mut owners = BTreeMap::new();
    for (name, ports) in &known {
        let open = ports.values().flat_map(|port| port.old().into_iter().chain([port.number]));
        owners.extend(open.map(|number| (number, *name)));
    }
    // Finding the taken ports reads all manifests, and most decisions need no new port.
    let mut taken = None;
    let (mut all, mut refused) = (BTreeMap::<String, NodePorts>::new(), BTreeMap::new());
    for (name, source) in revision.applications.iter().filter(|(name, _)| !frozen.contains(*name)) {
        for number in fixed(source) {
            if let Some(owner) = owners.get(&number).filter(|owner| **owner != name) {
                let message = format!(
                    "the node port {number} belongs to `{owner}`; choose another one, or write only the names of the Services in `expose`"
                );
                refused.insert(name.clone(), message);
            }
        }
        let foreign = foreign(input, name, source);
        for (port, fixed) in wanted(input, name, source) {
            let before = known.get(name).and_then(|known| known.get(&port)).copied();
            let old = before.map(|before| before.number);
            let kept = fixed.or(old.filter(|old| !foreign.contains(old)));
            let number = kept.map(Ok).unwrap_or_else(|| {
                let in_use = owners.keys().copied().chain(written(revision));
                let taken = taken.get_or_insert_with(|| in_use.collect());
                allocate(revision, name, taken, &foreign).or_else(|reason| old.ok_or(reason))
            });
            match number {
                Ok(number) => {
                    let state =
                        before.map_or(State::Settled, |it| next_state(input, name, &port, it, number));
                    all.entry(name.clone()).or_default().insert(port, NodePort { number, state });
                }
                Err(reason) => drop(refused.insert(name.clone(), format!("{reason} for {port}"))),
            }
        }
    }
    if refused.is_empty() { Ok(all) } else { Err(refused) }
}

/// Returns whether a placement names all node ports that it has to. Those that users have fixed can wait until it changes for another reason.
pub(crate) fn are_recorded(
    known: &NodePorts,
    chosen: &NodePorts,
    source: Option<&ApplicationSource>,
) -> bool {
    let mut new = chosen.iter().filter(|(port, _)| !known.contains_key(port));
    known.iter().all(|(port, known)| chosen.get(port) == Some(known))
        && new.all(|(_, new)| source.into_iter().flat_map(fixed).any(|fixed| fixed == new.number))
}

/// Returns the node ports as a cluster opens them that refuses some. An old node port that it refuses never reached pods there.
pub(crate) fn on_cluster(chosen: &NodePorts, refused: &BTreeSet<u16>) -> NodePorts {
    let mut opened = chosen.clone();
    for port in opened.values_mut().filter(|port| port.old().is_some_and(|old| refused.contains(&old))) {
        port.state = State::Settled;
    }
    opened
}

/// Returns the node ports that others hold on the clusters that open those of an application. What other clusters report does not count.
fn foreign(input: &Input<'_>, name: &str, source: &ApplicationSource) -> BTreeSet<u16> {
    let exposing = source.application.spec.components.iter().filter(|one| one.expose.is_some());
    let own = exposing.filter_map(|one| input.copies.get(name)?.get(&one.name)).flat_map(|copies| &copies.on);
    let relays = own.clone().filter_map(|cluster| input.revision.clusters.get(cluster)?.spec.relay.as_ref());
    let states = own.chain(relays).filter_map(|cluster| input.snapshot.clusters.get(cluster));
    states.flat_map(|state| &state.details.refused_node_ports).copied().collect()
}

/// Returns the ports that need a node port, in the order in which they get one, with the numbers that users have fixed.
fn wanted(input: &Input<'_>, name: &str, source: &ApplicationSource) -> Vec<(ServicePort, Option<u16>)> {
    // The parts of a divided component share their ports.
    let mut own = BTreeMap::new();
    for component in &source.application.spec.components {
        for service in exposed(component, source.manifests_of(&component.name)) {
            own.extend(names(service, None).map(|port| (port.to_string(), (port, service.fixed))));
        }
    }
    let mut all: Vec<_> = own.into_values().collect();
    let Some(copies) = input.copies.get(name) else { return all };
    for Relayed { component, cluster, .. } in relayed(input.revision, input.snapshot, source, copies) {
        for service in exposed(component, source.manifests_of(&component.name)) {
            all.extend(names(service, Some(cluster)).map(|port| (port, None)));
        }
    }
    all
}

fn names(service: Service<'_>, relayed_to: Option<&str>) -> impl Iterator<Item = ServicePort> {
    service.exposed_ports(relayed_to).map(move |port| service.port_name(port, relayed_to))
}

/// Takes the first free node port that an application may use on all clusters, or says why there is none.
fn allocate(
    revision: &Revision,
    application: &str,
    taken: &mut BTreeSet<u16>,
    foreign: &BTreeSet<u16>,
) -> Result<u16, String> {
    let (own, others): (Vec<_>, Vec<_>) =
        revision.tenants.values().partition(|tenant| tenant.has_application(application));
    let others: Vec<Ports> = others.iter().filter_map(|tenant| tenant.spec.node_ports).collect();
    let clusters = revision.clusters.values().map(|cluster| cluster.spec.node_ports.unwrap_or(DEFAULT));
    let ranges = clusters.chain(own.iter().filter_map(|tenant| tenant.spec.node_ports));
    let common = ranges.reduce(|a, b| Ports { from: a.from.max(b.from), to: a.to.min(b.to) });
    let Ports { from, to } = common.unwrap_or(DEFAULT);
    if from > to {
        return Err("the `nodePorts` of the clusters and the tenant do not overlap, so none is free".into());
    }
    let mut allowed = (from..=to).filter(|port| !others.iter().any(|other| other.contains((*port).into())));
    allowed
        .find(|port| !foreign.contains(port) && taken.insert(*port))
        .ok_or_else(|| format!("no node port from {from} to {to} is free"))
}

/// Returns the state of a node port that has `number` from now on.
fn next_state(input: &Input<'_>, application: &str, port: &ServicePort, was: NodePort, number: u16) -> State {
    match was.state {
        _ if port.relayed_to.is_some() => State::Settled,
        // The change is taken back before callers have followed it.
        State::Opening { old } if old == number => State::Settled,
        // The number has changed, maybe again.
        _ if was.number != number => State::Opening { old: was.used() },
        State::Opening { old } if is_applied(input, application, port) => State::Closing { old },
        State::Closing { .. } if is_applied(input, application, port) => State::Settled,
        unchanged => unchanged,
    }
}

/// Returns whether all clusters that answer have applied their newest release to an application, its components have stopped to restart, and
/// kube-proxy has followed the node port of this port and the calls to it.
fn is_applied(input: &Input<'_>, application: &str, port: &ServicePort) -> bool {
    // The Service with the node port has this name, and the names of the EndpointSlices begin with it.
    let prefix = Expose::node_port_service(&port.service);
    let mut ready = input.snapshot.clusters.iter().filter(|(_, state)| state.status == ClusterStatus::Ready);
    ready.all(|(cluster, state)| {
        let newest = input.releases.get(cluster).map_or(0, |release| release.generation);
        state.components.iter().filter(|one| one.application == application).all(|one| {
            let details = state.details.components.get(&ComponentRef::new(application, &one.component));
            let lags = details.is_some_and(|it| it.pending().any(|object| object.name.starts_with(&prefix)));
            one.generation >= newest && one.health != Health::Reconciling && !lags
        })
    })
}

/// Returns the node ports that `expose` of an application fixes.
fn fixed(source: &ApplicationSource) -> impl Iterator<Item = u16> {
    source.application.spec.components.iter().filter_map(|component| component.expose.as_ref()?.node_port)
}

/// Returns all node ports that users have written, in `expose` or in the manifests of Services.
fn written(revision: &Revision) -> impl Iterator<Item = u16> {
    revision.applications.values().flat_map(|source| {
        let ports = source.manifests.values().flat_map(|all| service::all(all)).flat_map(Service::ports);
        ports.filter_map(|port| port.0["nodePort"].as_u64()?.try_into().ok()).chain(fixed(source))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_change_that_is_taken_back_leaves_one_port_open() {
        let input = Input {
            revision: &Revision::default(),
            snapshot: &SnapshotSpec::default(),
            releases: &[].into(),
            frozen: &[].into(),
            copies: &[].into(),
        };
        let port = ServicePort { service: "db".into(), port: 1, protocol: "TCP".into(), relayed_to: None };
        let was = NodePort { number: 30001, state: State::Opening { old: 30000 } };
        assert_eq!(next_state(&input, "shop", &port, was, 30000), State::Settled);
        assert_eq!(next_state(&input, "shop", &port, was, 30002), was.state);
    }
}
