//! Rules between two components of an application: to run on one cluster together (`colocate`), or apart (`separate`).

use std::collections::BTreeMap;

use qonnect_schema::documents::placement::{Filter, Refusal};
use qonnect_schema::manifest::Manifest;
use qonnect_schema::revision::ApplicationSource;
use qonnect_schema::{Cluster, kinds, layout, scheduling};

use super::Problem;
use crate::placement::fleet::cluster::PlannedCluster;
use crate::placement::fleet::labels;
use crate::placement::ids::{ClusterId, ComponentId, IdVec};

/// One end of a rule between two components.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Bond {
    /// The component at the other end.
    pub(crate) other: ComponentId,
    pub(crate) kind: Kind,
    /// True if the rule is in the document of this component. If the rule is broken, this component moves, not the other one.
    pub(crate) asks: bool,
    /// True if both are parts of one component, so that they have the same objects.
    pub(crate) part: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    /// Both components must run on the same cluster.
    Together,
    /// The clusters of both components must have different values of a label. Contains the index of the [`Topology`] of this
    /// label.
    Apart(usize),
}

/// The clusters, grouped by the value of one label. Clusters without the label share a group.
#[derive(Debug, Clone)]
pub(crate) struct Topology {
    label: String,
    /// The group of each value.
    groups: BTreeMap<Option<String>, usize>,
    /// The group of each cluster.
    group: IdVec<ClusterId, usize>,
}

impl Topology {
    pub(crate) fn new(label: &str, clusters: &IdVec<ClusterId, PlannedCluster>) -> Self {
        let group = IdVec::filled(clusters.len(), 0);
        let mut topology = Self { label: label.to_owned(), groups: BTreeMap::new(), group };
        for (id, cluster) in clusters.enumerate() {
            topology.update(id, &cluster.document);
        }
        topology
    }

    /// Reads the label of a cluster again.
    pub(crate) fn update(&mut self, id: ClusterId, cluster: &Cluster) {
        let value = labels::place(cluster, &self.label).map(str::to_owned);
        let next = self.groups.len();
        self.group[id] = *self.groups.entry(value).or_insert(next);
    }

    fn same(&self, a: ClusterId, b: ClusterId) -> bool {
        self.group[a] == self.group[b]
    }
}

impl Bond {
    /// Returns whether this component may be on `here` while the other one is on `there`.
    pub(crate) fn admits(&self, problem: &Problem, here: ClusterId, there: ClusterId) -> bool {
        match self.kind {
            Kind::Together => here == there,
            Kind::Apart(topology) => !problem.topologies[topology].same(here, there),
        }
    }

    /// Returns the message for people why this component cannot be on `here` while the other one is on `there`.
    pub(crate) fn refusal(&self, problem: &Problem, here: ClusterId, there: ClusterId) -> Refusal {
        let (other, cluster) = (&problem.spec(self.other).name, &problem.clusters[there].name);
        match self.kind {
            Kind::Together => Refusal {
                filter: Filter::Colocation,
                message: format!("must be on one cluster with {other}, which is on {cluster}"),
            },
            Kind::Apart(topology) => {
                let by = &problem.topologies[topology].label;
                let message = match labels::place(&problem.clusters[here].document, by) {
                    _ if here == there => format!("must be apart from {other}, which is here"),
                    Some(value) => {
                        format!("must be apart from {other} by {by}, which is {value} here and on {cluster}")
                    }
                    None => format!(
                        "must be apart from {other} by {by}, which neither this cluster nor {cluster} has"
                    ),
                };
                Refusal { filter: Filter::Separation, message }
            }
        }
    }
}

/// Returns the components that a component must share a cluster with, because its pods require to run beside theirs (`podAffinity`). Where
/// several components have such pods, any of them may be meant, so none is returned.
fn neighbours(source: &ApplicationSource, component: &str) -> Vec<String> {
    let templates = |component: &str| {
        let manifests = source.manifests_of(component).iter();
        manifests.filter_map(|Manifest { object, .. }| kinds::pod_template(object))
    };
    let mut found = Vec::new();
    for selector in templates(component).flat_map(scheduling::neighbours) {
        let has_such = |other: &&String| templates(other).any(|pod| scheduling::selects_pods(selector, pod));
        let mut others = source.manifests.keys().filter(has_such);
        if let (Some(other), None) = (others.next(), others.next())
            && other != component
        {
            found.push(other.clone());
        }
    }
    found
}

impl Problem {
    /// Adds the colocations and separations of a component to both of their ends. `find` returns the component with a name.
    pub(crate) fn bind(&mut self, component: ComponentId, find: impl Fn(&Self, &str) -> Option<ComponentId>) {
        let spec = self.spec(component);
        let (colocate, separate) = (spec.colocate.clone(), spec.separate.clone());
        let near = neighbours(&self.application(component).source, &spec.name);
        let together = colocate.into_iter().chain(near).map(|name| (name, Kind::Together));
        let mut bonds: Vec<(String, Kind)> = together.collect();
        for separation in separate {
            let topology = self.topology(&separation.by);
            bonds.push((separation.from, Kind::Apart(topology)));
        }
        for (name, kind) in bonds {
            if let Some(other) = find(self, &name).filter(|other| *other != component) {
                let whole = |id: ComponentId| layout::whole(&self.spec(id).name);
                let part = whole(component) == whole(other);
                self.components[component].bonds.push(Bond { other, kind, asks: true, part });
                self.components[other].bonds.push(Bond { other: component, kind, asks: false, part });
            }
        }
    }

    /// Returns whether a component may not go to a cluster for now, whatever else is planned: it did not become Ready there,
    /// another part of the same component has pods there, or the cluster lacks something.
    pub(crate) fn is_barred(&self, component: ComponentId, cluster: ClusterId) -> bool {
        self.components[component].gave_up.is_some_and(|(failed, _)| failed == cluster)
            || self.part_on(component, cluster).is_some()
            || self.lack(component, cluster).is_some()
    }

    /// Returns the other part of the same component that has pods on a cluster.
    pub(crate) fn part_on(&self, component: ComponentId, cluster: ClusterId) -> Option<ComponentId> {
        let bonds = self.components[component].bonds.iter().filter(|bond| bond.part);
        bonds.map(|bond| bond.other).find(|other| self.has_pods_on(*other, cluster))
    }

    /// Returns the index of the topology of a label.
    fn topology(&mut self, label: &str) -> usize {
        if let Some(known) = self.topologies.iter().position(|topology| topology.label == label) {
            return known;
        }
        self.topologies.push(Topology::new(label, &self.clusters));
        self.topologies.len() - 1
    }

    /// Returns a component and all that must be on one cluster with it, in the order of their ids.
    pub(crate) fn group(&self, component: ComponentId) -> Vec<ComponentId> {
        let mut group = vec![component];
        let mut next = 0;
        while let Some(at) = group.get(next).copied() {
            for bond in self.components[at].bonds.iter().filter(|bond| bond.kind == Kind::Together) {
                if !group.contains(&bond.other) {
                    group.push(bond.other);
                }
            }
            next += 1;
        }
        group.sort_unstable();
        group
    }
}
