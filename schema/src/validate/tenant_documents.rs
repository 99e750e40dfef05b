//! Checks the documents of tenants against each other.

use std::collections::BTreeMap;

use super::findings::{Findings, Origin};
use super::words::quoted;
use crate::documents::tenant::Tenant;
use crate::layout;
use crate::revision::hosts;

/// Reports what two tenants claim.
pub(super) fn check(tenants: &BTreeMap<String, Tenant>, findings: &mut Findings) {
    for (name, tenant) in tenants {
        let path = format!("{}/{name}.yaml", layout::TENANTS);
        let origin = Origin::document(&path, None);
        let earlier = || tenants.values().take_while(|other| other.name() != tenant.name());
        let lists = [
            ("applications", "application", &tenant.spec.applications),
            ("namespaces", "namespace", &tenant.spec.namespaces),
        ];
        for (field, what, entries) in lists {
            for (at, entry) in entries.iter().enumerate() {
                let theirs = |other: &&Tenant| {
                    let entries = match field {
                        "applications" => &other.spec.applications,
                        _ => &other.spec.namespaces,
                    };
                    entries.iter().any(|other| overlap(entry, other))
                };
                if let Some(other) = earlier().find(theirs) {
                    let message =
                        format!("the {what} {} belongs to the tenant `{}`, too", quoted(entry), other.name());
                    let pointer = format!("/spec/{field}/{at}");
                    findings
                        .error(origin, "two-tenants", pointer, message)
                        .help("name it in one of the two documents only");
                }
            }
        }
        // Only warnings: an error here would refuse every commit of a repository that works.
        let mut warn = |pointer: String, what: String, other: &Tenant| {
            findings
                .warning(
                    origin,
                    "two-tenants",
                    pointer,
                    format!("{what} overlaps with the tenant `{}`", other.name()),
                )
                .help("the applications of both tenants may use it: give it to one of them only");
        };
        for (at, host) in tenant.spec.hosts.iter().flatten().enumerate() {
            let theirs =
                |other: &&Tenant| other.spec.hosts.iter().flatten().any(|one| hosts::overlap(host, one));
            if let Some(other) = earlier().find(theirs) {
                warn(format!("/spec/hosts/{at}"), format!("the host {}", quoted(host)), other);
            }
        }
        for (at, namespace) in tenant.spec.namespaces.iter().enumerate() {
            let theirs = |other: &&Tenant| {
                other.name() != tenant.name()
                    && other.spec.applications.iter().any(|one| overlap(namespace, one))
            };
            if let Some(other) = tenants.values().find(theirs) {
                warn(format!("/spec/namespaces/{at}"), format!("the namespace {}", quoted(namespace)), other);
            }
        }
        if let Some(ports) = tenant.spec.node_ports {
            if ports.to < ports.from {
                let message = format!("{} is less than `from`, which is {}", ports.to, ports.from);
                findings.error(origin, "out-of-range", "/spec/nodePorts/to", message);
            }
            let shares = |other: &&Tenant| {
                other.spec.node_ports.is_some_and(|other| ports.from <= other.to && other.from <= ports.to)
            };
            if let Some(other) = earlier().find(shares) {
                let message = format!("some of these ports belong to the tenant `{}`, too", other.name());
                findings.error(origin, "two-tenants", "/spec/nodePorts", message);
            }
        }
    }
}

/// Returns whether a name can match both entries.
fn overlap(a: &str, b: &str) -> bool {
    match (a.strip_suffix('*'), b.strip_suffix('*')) {
        (Some(a), Some(b)) => a.starts_with(b) || b.starts_with(a),
        (Some(prefix), None) => b.starts_with(prefix),
        (None, Some(prefix)) => a.starts_with(prefix),
        (None, None) => a == b,
    }
}
