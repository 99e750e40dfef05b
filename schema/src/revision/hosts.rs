//! The host names that Ingresses and routes serve.

use std::collections::BTreeSet;

use serde_json::Value;

use super::ApplicationSource;
use crate::manifest::{ObjectId, items};

/// The code of the finding that a host is not allowed because of what it matches or becomes on a cluster. Leads report it as a warning
/// for hosts that are served already.
pub const WIDE_HOST: &str = "wide-host";

/// Returns all hosts of an application, as they are written.
pub fn of(source: &ApplicationSource) -> BTreeSet<&str> {
    let objects = source.manifests.values().flatten().map(|manifest| &manifest.object);
    let all = objects.filter_map(|object| Some(served(&ObjectId::of(object)?, object))).flatten();
    all.map(|(_, host)| host.unwrap_or("*")).collect()
}

/// Returns the hosts that an Ingress or a route of the Gateway API serves, with their places. `None` stands for all hosts.
pub(crate) fn served<'a>(id: &ObjectId, object: &'a Value) -> Vec<(String, Option<&'a str>)> {
    let host = |value: &'a Value| value.as_str().filter(|text| !text.is_empty());
    let spec = &object["spec"];
    let mut found = Vec::new();
    match (id.group.as_str(), id.kind.as_str()) {
        ("networking.k8s.io", "Ingress") => {
            for (nth, rule) in items(&spec["rules"]).enumerate() {
                found.push((format!("/spec/rules/{nth}/host"), host(&rule["host"])));
            }
            // Beside rules, the default backend serves the other paths of their hosts.
            if found.is_empty() && spec["defaultBackend"].is_object() {
                found.push(("/spec/defaultBackend".to_owned(), None));
            }
            for (nth, tls) in items(&spec["tls"]).enumerate() {
                let names = items(&tls["hosts"]).enumerate();
                found.extend(names.map(|(at, name)| (format!("/spec/tls/{nth}/hosts/{at}"), host(name))));
            }
        }
        ("gateway.networking.k8s.io", kind) => {
            let names = items(&spec["hostnames"]).enumerate();
            found.extend(names.map(|(at, name)| (format!("/spec/hostnames/{at}"), host(name))));
            if found.is_empty() && matches!(kind, "HTTPRoute" | "GRPCRoute" | "TLSRoute") {
                found.push(("/spec/hostnames".to_owned(), None));
            }
        }
        _ => {}
    }
    found
}

/// Returns whether a request can match both hosts.
pub(crate) fn overlap(a: &str, b: &str) -> bool {
    covers(a, b) || covers(b, a)
}

/// Returns whether a host name of a tenant, such as `*.example.org`, includes another one.
pub(crate) fn covers(own: &str, host: &str) -> bool {
    match own.strip_prefix('*') {
        Some(domain) => host.ends_with(domain) && host.len() > domain.len(),
        None => own == host,
    }
}
