//! Warns of components that need something of another component, although that may run on another cluster.

use std::collections::{BTreeMap, BTreeSet};

use super::findings::{Findings, Origin};
use super::fleet::Declared;
use super::hosts::{Services, texts};
use super::objects::Object;
use super::reads::{brings, reads};
use super::{affinity, words::quoted};
use crate::documents::application::{Application, Component, Division};
use crate::manifest::Manifest;
use crate::revision::clusters::fits;

/// The objects of an application, and what decides where they are.
pub(super) struct Neighbours<'a> {
    pub(super) application: &'a Application,
    pub(super) fleet: &'a Declared,
    pub(super) manifests: &'a BTreeMap<String, Vec<Manifest>>,
    pub(super) objects: &'a [Object],
}

impl<'a> Neighbours<'a> {
    /// Warns of each object and Service of another component that a component needs, where it is first named.
    pub(super) fn check(&self, name: &str, findings: &mut Findings) {
        if self.application.spec.components.len() < 2 {
            return;
        }
        let (brought, services) = (self.brought(), self.services());
        let mut seen = BTreeSet::new();
        for object in self.objects {
            let Some(manifest) = self.manifest(object) else { continue };
            let (caller, namespace) = (object.component.as_str(), object.id.namespace.as_str());
            let origin = Origin::manifest(&object.file, object.document, name);
            for read in reads(manifest) {
                let Some(owner) = brought.get(&(read.kind, namespace, read.name.into())) else { continue };
                if self.is_present(owner, caller)
                    || !seen.insert((caller, *owner, read.kind, read.name.to_owned()))
                {
                    continue;
                }
                let message = format!(
                    "`{caller}` reads the {} {} of `{owner}`, which may run on another cluster",
                    read.kind,
                    quoted(read.name)
                );
                findings
                    .warning(origin, "object-elsewhere", format!("{}{}", object.pointer, read.pointer), message)
                    .help(match read.kind {
                        // Each cluster would have a volume of its own.
                        "PersistentVolumeClaim" => format!("add `colocate: [{owner}]` to `{caller}`"),
                        _ => format!(
                            "move it to a file of its own, and name that in `shared` of the application instead of `{owner}`; \
                             or add `colocate: [{owner}]` to `{caller}`"
                        ),
                    });
            }
            let others = |owner: &str| owner != caller && !self.reaches(caller, owner);
            for text in texts(manifest) {
                for service in text.services(namespace, &services.ports) {
                    let Some(owner) = services.owners.get(service).filter(|owner| others(owner)) else {
                        continue;
                    };
                    if self.is_present(owner, caller)
                        || !seen.insert((caller, *owner, "Service", service.to_owned()))
                    {
                        continue;
                    }
                    let message = format!(
                        "`{caller}` calls the Service `{service}` of `{owner}` by its plain name, which other clusters do not know"
                    );
                    findings
                        .warning(origin, "plain-name", format!("{}{}", object.pointer, text.pointer), message)
                        .help(self.way_to_call(caller, owner, service));
                }
            }
        }
    }

    pub(super) fn manifest(&self, object: &Object) -> Option<&'a serde_json::Value> {
        Some(&self.manifests.get(&object.component)?.get(object.at)?.object)
    }

    /// Returns the component that brings each object that others may read, by kind, namespace and name.
    fn brought(&self) -> BTreeMap<(&'static str, &'a str, String), &'a str> {
        let mut brought = BTreeMap::new();
        for object in self.objects {
            let Some(manifest) = self.manifest(object) else { continue };
            let (kind, names) = brings(&object.id, manifest);
            for name in names {
                brought
                    .entry((kind, object.id.namespace.as_str(), name))
                    .or_insert(object.component.as_str());
            }
        }
        brought
    }

    fn services(&self) -> Called<'a> {
        let mut called = Called::default();
        let is_service = |object: &&Object| object.id.group.is_empty() && object.id.kind == "Service";
        for object in self.objects.iter().filter(is_service) {
            let ports = self.manifest(object).and_then(|service| service["spec"]["ports"].as_array());
            let ports = ports.into_iter().flatten().filter_map(|port| port["port"].as_u64()).collect();
            called.ports.insert(&object.id.name, ports);
            called.owners.insert(&object.id.name, &object.component);
        }
        called
    }

    fn component(&self, name: &str) -> Option<(usize, &'a Component)> {
        self.application.spec.components.iter().enumerate().find(|(_, component)| component.name == name)
    }

    /// Returns whether a component has declared that it calls another one, so that the call leads to other clusters, or the user knows that it
    /// needs a variable.
    fn reaches(&self, caller: &str, callee: &str) -> bool {
        let caller = self.component(caller);
        caller.is_some_and(|(_, caller)| caller.depends_on.iter().any(|on| on.component == callee))
            && (!self.calls_by_name() || self.is_exposed(callee))
    }

    fn calls_by_name(&self) -> bool {
        self.fleet.spec.connectivity.is_by_name()
    }

    fn is_exposed(&self, component: &str) -> bool {
        self.component(component).is_some_and(|(_, component)| component.expose.is_some())
    }

    /// Returns whether `owner` runs on every cluster that `reader` may run on.
    fn is_present(&self, owner: &str, reader: &str) -> bool {
        if owner == reader {
            return true;
        }
        let (Some(owner), Some(reader)) = (self.component(owner), self.component(reader)) else {
            return true;
        };
        let groups = affinity::groups_of(&self.application.spec.components);
        if groups[owner.0] == groups[reader.0] {
            return true;
        }
        if !self.fleet.complete {
            return false;
        }
        let (there, here) = (self.clusters(owner.1), self.clusters(reader.1));
        let is_everywhere =
            owner.1.replicas.as_ref().is_some_and(|replicas| replicas.division == Division::All);
        here.is_subset(&there) && (is_everywhere || there.len() == 1)
    }

    /// Returns the clusters that a component may run on.
    fn clusters(&self, component: &Component) -> BTreeSet<&'a str> {
        let spec = &self.application.spec;
        let regions = &spec.constraints.regions;
        let allowed = |region: &Option<String>| {
            regions.is_empty() || region.as_ref().is_some_and(|region| regions.contains(region))
        };
        let may = |name: &str| spec.pin.get(&component.name).is_none_or(|pinned| pinned == name);
        let clusters = self.fleet.clusters.iter();
        clusters
            .filter(|(name, cluster)| may(name) && allowed(&cluster.spec.region) && fits(component, cluster))
            .map(|(name, _)| name.as_str())
            .collect()
    }

    /// Says what to write so that a call reaches another cluster.
    fn way_to_call(&self, caller: &str, owner: &str, service: &str) -> String {
        let expose = match self.is_exposed(owner) {
            true => String::new(),
            false => format!(" and `expose: [{service}]` to `{owner}`"),
        };
        let write = match self.calls_by_name() {
            true => String::new(),
            false => format!("write `${{component.{owner}.host}}:${{component.{owner}.port}}`, and "),
        };
        format!(
            "{write}add `dependsOn: [{{component: {owner}}}]` to `{caller}`{expose}; or add `colocate: [{owner}]` to `{caller}`"
        )
    }
}

/// The Services of an application, with their ports and the components that bring them.
#[derive(Default)]
struct Called<'a> {
    ports: Services<'a>,
    owners: BTreeMap<&'a str, &'a str>,
}
