//! Checks that applications use only what belongs to their tenant or to nobody.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use super::findings::{Findings, Origin};
use super::fleet::Declared;
use super::objects::Object;
use super::words::quoted;
use crate::Cluster;
use crate::documents::application::Application;
use crate::documents::selector::ClusterSelector;
use crate::documents::tenant::Tenant;
use crate::layout::{self, OWN_NAMESPACE};
use crate::manifest::Manifest;
use crate::revision::clusters::restrict;
use crate::revision::hosts;
use crate::substitution::{self, Piece, Variable};

impl Declared {
    /// Returns the tenant of an application.
    pub(super) fn tenant(&self, application: &str) -> Option<&Tenant> {
        self.tenants.values().find(|tenant| tenant.has_application(application))
    }

    /// Returns the tenant that something belongs to, if that is not the tenant of this application.
    fn other(&self, application: &str, has: impl Fn(&Tenant) -> bool) -> Option<&Tenant> {
        let own = self.tenant(application).map(Tenant::name);
        if self.tenant(application).is_some_and(&has) {
            return None;
        }
        self.tenants.values().find(|tenant| own != Some(tenant.name()) && has(tenant))
    }
}

/// Checks an application, and gives its components the clusters of its tenant and its namespace the pod security.
pub(super) fn check(
    name: &str,
    application: &mut Application,
    objects: &[Object],
    manifests: &mut BTreeMap<String, Vec<Manifest>>,
    fleet: &Declared,
    findings: &mut Findings,
) {
    if fleet.tenants.is_empty() {
        return;
    }
    let file = layout::application(name);
    let origin = Origin::document(&file, Some(name));
    let namespace = application.spec.namespace.clone().unwrap_or_else(|| application.name().to_owned());
    if let Some(other) = fleet.other(name, |tenant| tenant.has_namespace(&namespace)) {
        let message = format!("the namespace `{namespace}` belongs to the tenant `{}`", other.name());
        findings.error(origin, "other-tenant", "/spec/namespace", message).help(help(other));
    } else if let Some(tenant) = fleet.tenant(name).filter(|tenant| !tenant.has_namespace(&namespace)) {
        let message =
            format!("the namespace `{namespace}` does not belong to the tenant `{}`", tenant.name());
        findings.warning(origin, "other-namespace", "/spec/namespace", message).help(help(tenant));
    }
    let tenant = fleet.tenant(name);
    let highest = tenant.map_or(0, |tenant| tenant.spec.max_priority);
    if application.spec.priority > highest {
        let whose = tenant.map_or("applications without a tenant".into(), |tenant| {
            format!("applications of the tenant `{}`", tenant.name())
        });
        let message =
            format!("the priority is {}, and {whose} may have {highest} at most", application.spec.priority);
        findings.error(origin, "priority-too-high", "/spec/priority", message);
    }
    for (index, component) in application.spec.components.iter().enumerate() {
        if let Some(port) = component.expose.as_ref().and_then(|expose| expose.node_port) {
            let pointer = format!("/spec/components/{index}/expose/nodePort");
            node_port(name, port.into(), fleet, origin, pointer, findings);
        }
    }
    for object in objects {
        let Some(manifest) = manifests.get(&object.component).and_then(|all| all.get(object.at)) else {
            continue;
        };
        check_object((name, &namespace), object, &manifest.object, fleet, findings);
    }
    if let Some(tenant) = tenant {
        for component in &mut application.spec.components {
            restrict(
                &mut component.cluster_selector,
                &ClusterSelector::default(),
                &tenant.spec.cluster_selector,
            );
        }
        let own = Manifest { path: file.clone(), document: 0, object: namespace_of(tenant, &namespace) };
        // Of several labels with one name, the first counts. So the application cannot replace these.
        manifests.entry(OWN_NAMESPACE.into()).or_default().insert(0, own);
    }
}

fn help(owner: &Tenant) -> String {
    format!("choose another one, or let the owner of `{}/{}.yaml` allow it", layout::TENANTS, owner.name())
}

/// Returns whether the tenant may bring EndpointSlices. Its document has to name them: a tenant without `kinds` may not.
fn allows_slices(tenant: Option<&Tenant>) -> bool {
    let kinds = tenant.and_then(|tenant| tenant.spec.kinds.as_ref());
    kinds.is_some_and(|kinds| kinds.iter().any(|kind| kind == "EndpointSlice.discovery.k8s.io"))
}

/// Checks an object of an application, whose namespace is `own`.
fn check_object(
    (name, own): (&str, &str),
    object: &Object,
    body: &Value,
    fleet: &Declared,
    findings: &mut Findings,
) {
    let origin = Origin::manifest(&object.file, object.document, name);
    let at = |pointer: &str| format!("{}{pointer}", object.pointer);
    let id = &object.id;
    if !id.namespace.is_empty()
        && id.namespace != own
        && let Some(other) = fleet.other(name, |tenant| tenant.has_namespace(&id.namespace))
    {
        let message = format!("the namespace `{}` belongs to the tenant `{}`", id.namespace, other.name());
        findings.error(origin, "other-tenant", at("/metadata/namespace"), message).help(help(other));
    }
    if id.group == "discovery.k8s.io" && id.kind == "EndpointSlice" && !allows_slices(fleet.tenant(name)) {
        let message =
            "an EndpointSlice could lead the calls of other applications anywhere, so API servers refuse it";
        findings.error(origin, "endpoint-slice", at("/kind"), message).help(format!(
            "for an address outside of the cluster, use a Service with `type: ExternalName`; or let the owner of `{}/` list \
             `EndpointSlice.discovery.k8s.io` in the `kinds` of the tenant, and add a rule to the ClusterRole `qonnect-application`",
            layout::TENANTS
        ));
    }
    if let Some(tenant) = fleet.tenant(name)
        && let Some(kinds) = &tenant.spec.kinds
    {
        let full = id.group_kind();
        if !kinds.contains(&full) {
            let message = format!("the tenant `{}` may not bring the kind `{full}`", tenant.name());
            findings.error(origin, "kind-not-allowed", at("/kind"), message).help(format!(
                "remove the object, or let the owner of `{}/{}.yaml` allow its kind",
                layout::TENANTS,
                tenant.name()
            ));
        }
    }
    for (pointer, host) in hosts::served(id, body) {
        check_host(name, host, fleet, origin, at(&pointer), findings);
    }
    if (id.group.as_str(), id.kind.as_str()) == ("", "Service") {
        for (nth, port) in body["spec"]["ports"].as_array().into_iter().flatten().enumerate() {
            if let Some(port) = port["nodePort"].as_u64() {
                let pointer = at(&format!("/spec/ports/{nth}/nodePort"));
                node_port(name, port, fleet, origin, pointer, findings);
            }
        }
        if body["spec"]["externalIPs"].as_array().is_some_and(|addresses| !addresses.is_empty()) {
            let message = "`externalIPs` would take the traffic of an address from whoever it belongs to";
            findings
                .error(origin, "external-address", at("/spec/externalIPs"), message)
                .at_key()
                .help("use `type: LoadBalancer`, or an Ingress");
        }
    }
}

fn node_port(
    name: &str,
    port: u64,
    fleet: &Declared,
    origin: Origin<'_>,
    pointer: String,
    findings: &mut Findings,
) {
    let has = |tenant: &Tenant| tenant.spec.node_ports.is_some_and(|ports| ports.contains(port));
    if let Some(other) = fleet.other(name, has) {
        let message = format!("the node port {port} belongs to the tenant `{}`", other.name());
        findings.error(origin, "other-tenant", pointer, message).help(help(other));
    } else if let Some((tenant, ports)) =
        fleet.tenant(name).and_then(|tenant| Some((tenant, tenant.spec.node_ports?)))
        && !ports.contains(port)
    {
        let (from, to) = (ports.from, ports.to);
        let message = format!("the tenant `{}` has the node ports from {from} to {to}", tenant.name());
        findings.error(origin, "other-port", pointer, message).help("choose one of these");
    }
}

/// Checks a host that an application serves. `None` stands for all hosts.
fn check_host(
    name: &str,
    host: Option<&str>,
    fleet: &Declared,
    origin: Origin<'_>,
    pointer: String,
    findings: &mut Findings,
) {
    let has =
        |tenant: &Tenant, host: &str| tenant.spec.hosts.iter().flatten().any(|own| hosts::covers(own, host));
    let own = fleet.tenant(name);
    let limited = own.filter(|tenant| tenant.spec.hosts.is_some());
    if let Some(host) = host {
        if let Some(other) = fleet.other(name, |tenant| has(tenant, host)) {
            let message = format!("the host {} belongs to the tenant `{}`", quoted(host), other.name());
            findings.error(origin, "other-tenant", pointer, message).help(help(other));
            return;
        }
        if let Some(tenant) = limited.filter(|tenant| !has(tenant, host)) {
            let message =
                format!("the host {} does not belong to the tenant `{}`", quoted(host), tenant.name());
            findings.error(origin, "other-host", pointer, message).help(help(tenant));
            return;
        }
    }
    let written = host.unwrap_or("*");
    if limited.is_some_and(|tenant| has(tenant, written)) {
        return;
    }
    let all: BTreeSet<String> = fleet.clusters.values().map(|cluster| rendered(written, cluster)).collect();
    let reached =
        fleet.tenants.values().filter(|other| own.map(Tenant::name) != Some(other.name())).find_map(
            |other| {
                let mut theirs = other.spec.hosts.iter().flatten();
                let found = theirs.find(|theirs| all.iter().any(|host| hosts::overlap(theirs, host)))?;
                Some(format!("{} of the tenant `{}`", quoted(found), other.name()))
            },
        );
    let beyond = || limited.map(|tenant| format!("hosts that the tenant `{}` does not have", tenant.name()));
    if let Some(reached) = reached.or_else(beyond) {
        let subject =
            host.map_or("a rule without a host".into(), |host| format!("the host {}", quoted(host)));
        findings
            .error(origin, hosts::WIDE_HOST, pointer, format!("{subject} can serve {reached}"))
            .help("name hosts that belong to the tenant of this application, or to no tenant");
    }
}

/// Returns a host as it is on a cluster. The address of a component is not known yet, so it becomes a wildcard.
fn rendered(host: &str, cluster: &Cluster) -> String {
    substitution::pieces(host).into_iter().fold(String::new(), |before, piece| match piece {
        Piece::Text(text) => before + text,
        Piece::Variable(Variable::ClusterName) => before + cluster.name(),
        Piece::Variable(Variable::ClusterRegion) => {
            before + cluster.spec.region.as_deref().unwrap_or_default()
        }
        Piece::Variable(Variable::ClusterTier) => before + cluster.spec.tier.as_str(),
        Piece::Variable(_) | Piece::Unknown(_) => "*".into(),
    })
}

/// Returns what the namespace of an application gets from its tenant.
fn namespace_of(tenant: &Tenant, name: &str) -> Value {
    let mut object = json!({
        "apiVersion": "v1",
        "kind": "Namespace",
        "metadata": {"name": name, "labels": {layout::POD_SECURITY: tenant.spec.pod_security.level()}},
    });
    if let Some(account) = &tenant.spec.service_account_name {
        object["metadata"]["annotations"] = json!({layout::SERVICE_ACCOUNT: account});
    }
    object
}
