//! Finds objects and node ports that several components of one revision claim.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::application::Read;
use super::findings::{Findings, Origin};
use crate::claims::{Owners, Thing};
use crate::documents::application::Expose;
use crate::layout;
use crate::scope::CLUSTER_SCOPED;

/// Reports conflicts. The error is in the application that comes later by name, or in the later component of the same
/// application.
///
/// Returns the applications that have one of their own objects or node ports twice.
pub(super) fn check(applications: &BTreeMap<String, Arc<Read>>, findings: &mut Findings) -> BTreeSet<String> {
    let mut own = BTreeSet::new();
    let mut owners = Owners::default();
    for (name, read) in applications {
        for object in &read.objects {
            let owner = (name.clone(), object.component.clone());
            let origin = Origin::manifest(&object.file, object.document, name);
            if let Some(conflict) = owners.claim(Thing::Object(object.id.clone()), &owner) {
                own.extend((conflict.first.0 == *name).then(|| name.clone()));
                let pointer = format!("{}/metadata/name", object.pointer);
                let message = match conflict.first == owner {
                    true => format!("{} is in {} twice", conflict.thing, layout::owner(&owner.1)),
                    false => conflict.to_string(),
                };
                let finding = findings.error(origin, "duplicate-object", pointer, message);
                if conflict.first.0 == owner.0 && conflict.first != owner {
                    finding.help(
                        "keep one of them, and name its file in `shared` of the application if several components need it",
                    );
                } else {
                    finding.help("an object belongs to one component: remove one of them, or rename it");
                }
            }
        }
        let file = layout::application(name);
        for (index, component) in read.application.spec.components.iter().enumerate() {
            let Some(port) = component.expose.as_ref().and_then(|expose| expose.node_port) else { continue };
            let owner = (name.clone(), component.name.clone());
            if let Some(conflict) = owners.claim(Thing::NodePort(port), &owner) {
                own.extend((conflict.first.0 == *name).then(|| name.clone()));
                let pointer = format!("/spec/components/{index}/expose/nodePort");
                let finding = findings.error(
                    Origin::document(&file, Some(name)),
                    "duplicate-node-port",
                    pointer,
                    conflict.to_string(),
                );
                finding.help("node ports are unique in the fleet: write only the name of the Service, such as `expose: [web]`, and the leads choose one");
            }
        }
    }
    twins(applications, &owners, findings);
    namespaces(applications, &owners, findings);
    foreign_kinds(applications, findings);
    own
}

/// Reports Namespaces that belong to another application, for which QONNECT creates them.
fn namespaces(applications: &BTreeMap<String, Arc<Read>>, owners: &Owners, findings: &mut Findings) {
    for (name, read) in applications {
        let application = &read.application;
        let own = Thing::namespace(application.spec.namespace.as_deref().unwrap_or(application.name()));
        let owner = (name.clone(), layout::OWN_NAMESPACE.to_owned());
        let Some((other, _)) = owners.meet(&own, &owner).map(|conflict| conflict.first) else { continue };
        let objects = applications.get(&other).into_iter().flat_map(|read| &read.objects);
        for object in objects.filter(|object| Thing::Object(object.id.clone()) == own) {
            let message = format!("the namespace `{}` is that of the application `{name}`", object.id.name);
            let origin = Origin::manifest(&object.file, object.document, &other);
            findings
                .error(origin, "duplicate-object", format!("{}/metadata/name", object.pointer), message)
                .help("remove this object: each application creates its own namespace");
        }
    }
}

/// Reports objects of cluster-scoped kinds that another application defines, unless `fleet.yaml` allows these kinds.
fn foreign_kinds(applications: &BTreeMap<String, Arc<Read>>, findings: &mut Findings) {
    let defined = |(name, read): (&'_ String, &'_ Arc<Read>)| {
        read.defined.iter().map(|kind| (kind.clone(), name.clone())).collect::<Vec<_>>()
    };
    let defined: BTreeMap<String, String> = applications.iter().flat_map(defined).collect();
    if defined.is_empty() {
        return;
    }
    for (name, read) in applications {
        // The objects whose kind was known to be cluster-scoped have no namespace.
        for object in read.objects.iter().filter(|object| !object.id.namespace.is_empty()) {
            let kind = format!("{}.{}", object.id.kind, object.id.group);
            let Some(definer) = defined.get(&kind) else { continue };
            let message = format!("`{}` is cluster-scoped, as `{definer}` defines it", object.id.kind);
            let origin = Origin::manifest(&object.file, object.document, name);
            findings.error(origin, CLUSTER_SCOPED, format!("{}/kind", object.pointer), message).help(
                format!("allow it for all applications with `clusterScoped: [{kind}]` in `fleet.yaml`"),
            );
        }
    }
}

/// Reports objects with the name of a Service that QONNECT creates for an exposed one.
fn twins(applications: &BTreeMap<String, Arc<Read>>, owners: &Owners, findings: &mut Findings) {
    for (name, read) in applications {
        let file = layout::application(name);
        let spec = &read.application.spec;
        let namespace = spec.namespace.as_deref().unwrap_or(read.application.name());
        for (index, component) in spec.components.iter().enumerate() {
            let Some(expose) = &component.expose else { continue };
            let owner = (name.clone(), component.name.clone());
            for (nth, service) in expose.services.iter().enumerate() {
                let Some(conflict) = owners.meet(&Thing::node_port_service(service, namespace), &owner)
                else {
                    continue;
                };
                let pointer = format!("/spec/components/{index}/expose/{}", expose.pointer(nth));
                let twin = Expose::node_port_service(service);
                let help = format!("`expose` creates a Service `{twin}`: rename the other one");
                let origin = Origin::document(&file, Some(name));
                findings.error(origin, "duplicate-object", pointer, conflict.to_string()).help(help);
            }
        }
    }
}
