//! Reads and checks `fleet.yaml`, `clusters/` and `signals/`. An error in them refuses the whole revision.

use std::collections::{BTreeMap, BTreeSet};

use super::findings::{Findings, Origin};
use super::sources::Sources;
use super::words::{did_you_mean, quoted};
use super::{document, kinds, rates, tenant_documents};
use crate::documents::cluster::{ADDED_MAX, Growth};
use crate::documents::fleet::{Connectivity, KubernetesVersions};
use crate::documents::maintenance::Maintenance;
use crate::json_schema::Kind;
use crate::pointer::escape;
use crate::{Cluster, Fleet, FleetSpec, Signals, Tenant, layout};

/// The most nodes that all pools of a cluster add to a plan. Each of them holds a copy of its pool, so that is limited, too.
const ALL_ADDED_MAX: u32 = 2000;
/// The most labels, taints and extended resources of a pool, together.
const POOL_ENTRIES_MAX: usize = 64;
/// The largest pool, as JSON.
const POOL_BYTES_MAX: usize = 8192;

/// The fleet, as the repository declares it.
#[derive(Debug, Default)]
pub(super) struct Declared {
    pub(super) spec: FleetSpec,
    pub(super) clusters: BTreeMap<String, Cluster>,
    pub(super) signals: BTreeMap<String, Signals>,
    pub(super) tenants: BTreeMap<String, Tenant>,
    /// True if the documents of the fleet have no errors. If they have errors, a cluster may be missing here, so
    /// unknown names of tiers and regions are not reported.
    pub(super) complete: bool,
}

pub(super) fn read(sources: &Sources<'_>, findings: &mut Findings) -> Declared {
    let mut declared = Declared::default();
    if let Some(entry) = sources.fleet {
        let origin = Origin::document(layout::FLEET, None);
        if let Some(fleet) = document::read::<Fleet>(Kind::Fleet, entry, origin, findings) {
            check_fleet(&fleet.spec, origin, findings);
            rates::check_fleet(&fleet.spec, origin, findings);
            kinds::check(&fleet.spec.kinds, origin, findings);
            declared.spec = fleet.spec;
        }
    }
    for (name, (path, entry)) in &sources.clusters {
        let origin = Origin::document(path, None);
        if let Some(cluster) = document::read::<Cluster>(Kind::Cluster, entry, origin, findings) {
            document::check_name(cluster.name(), name, origin, findings);
            declared.clusters.insert(name.to_string(), cluster);
        }
    }
    for (path, entry) in &sources.signals {
        let origin = Origin::document(path, None);
        if let Some(signals) = document::read::<Signals>(Kind::Signals, entry, origin, findings) {
            declared.signals.insert(path.to_string(), signals);
        }
    }
    for (name, (path, entry)) in &sources.tenants {
        let origin = Origin::document(path, None);
        if let Some(tenant) = document::read::<Tenant>(Kind::Tenant, entry, origin, findings) {
            document::check_name(tenant.name(), name, origin, findings);
            declared.tenants.insert(name.to_string(), tenant);
        }
    }
    tenant_documents::check(&declared.tenants, findings);
    declared.complete = !findings.errors().any(|error| error.application.is_none());
    for (name, cluster) in &declared.clusters {
        check_cluster(cluster, &declared, Origin::document(&format!("clusters/{name}.yaml"), None), findings);
    }
    super::node_budget::limit(&mut declared.clusters, findings);
    declared
}

impl Declared {
    pub(super) fn regions(&self) -> BTreeSet<&str> {
        self.clusters.values().filter_map(|cluster| cluster.spec.region.as_deref()).collect()
    }

    pub(super) fn tiers(&self) -> BTreeSet<&str> {
        self.clusters.values().map(|cluster| cluster.spec.tier.as_str()).collect()
    }

    /// Warns of a name that no cluster has. It may be added later, but it is more often a typing error.
    pub(super) fn expect_known(
        &self,
        what: &str,
        name: &str,
        known: &BTreeSet<&str>,
        origin: Origin<'_>,
        pointer: String,
        findings: &mut Findings,
    ) {
        if !self.complete || known.contains(name) {
            return;
        }
        let message = format!("no cluster has the {what} {}", quoted(name));
        findings
            .warning(origin, &format!("unknown-{what}"), pointer, message)
            .optional_help(did_you_mean(name, known.iter().copied()));
    }

    /// Warns of a label that no cluster has, unless it is `cluster`, `region` or `tier`.
    pub(super) fn expect_label(
        &self,
        by: &str,
        origin: Origin<'_>,
        pointer: String,
        findings: &mut Findings,
    ) {
        const PLACES: [&str; 3] = ["cluster", "region", "tier"];
        let labels = self.clusters.values().flat_map(|cluster| cluster.metadata.labels.keys());
        let known: BTreeSet<&str> = labels.map(String::as_str).chain(PLACES).collect();
        if !by.starts_with("qonnect.io/") {
            self.expect_known("label", by, &known, origin, pointer, findings);
        }
    }

    pub(super) fn expect_cluster(
        &self,
        name: &str,
        origin: Origin<'_>,
        pointer: String,
        findings: &mut Findings,
    ) {
        let known: BTreeSet<&str> = self.clusters.keys().map(String::as_str).collect();
        self.expect_known("name", name, &known, origin, pointer, findings);
    }

    fn expect_region(&self, name: &str, origin: Origin<'_>, pointer: String, findings: &mut Findings) {
        self.expect_known("region", name, &self.regions(), origin, pointer, findings);
    }
}

fn check_fleet(fleet: &FleetSpec, origin: Origin<'_>, findings: &mut Findings) {
    let lease = fleet.lease;
    if lease.heartbeat.0 == 0 {
        findings.error(origin, "out-of-range", "/spec/lease/heartbeat", "must be longer than zero");
    }
    for (field, before, after, name) in [
        ("suspectAfter", lease.heartbeat, lease.suspect_after, "heartbeat"),
        ("lostAfter", lease.suspect_after, lease.lost_after, "suspectAfter"),
    ] {
        if after <= before {
            let message = format!("`{field}` is {after}, expected more than `{name}`, which is {before}");
            findings.error(origin, "out-of-range", format!("/spec/lease/{field}"), message);
        }
    }
    let branches = &fleet.branches;
    for (field, name) in [("deploy", &branches.deploy), ("review", &branches.review)] {
        if !is_branch(name) {
            let message = format!("{} is not a valid name for a branch", quoted(name));
            findings.error(origin, "invalid-value", format!("/spec/branches/{field}"), message);
        }
    }
    if branches.deploy == branches.review || branches.deploy == branches.proposal() {
        let message =
            format!("{} would contain both proposals and published decisions", quoted(&branches.deploy));
        findings.error(origin, "invalid-value", "/spec/branches/review", message).help(
            "give `review` another name: proposals are written to it and to the same name with `-next`",
        );
    }
    if let KubernetesVersions { oldest: Some(oldest), newest: Some(newest) } = fleet.kubernetes
        && newest < oldest
    {
        let message = format!("{newest} is older than `oldest`, which is {oldest}");
        findings.error(origin, "out-of-range", "/spec/kubernetes/newest", message);
    }
    for (index, maintenance) in fleet.maintenance.iter().enumerate() {
        check_maintenance(maintenance, &format!("/spec/maintenance/{index}"), origin, findings);
    }
    for (index, name) in fleet.cluster_scoped.iter().enumerate() {
        let pointer = format!("/spec/clusterScoped/{index}");
        let kind = name.split('.').next().unwrap_or_default();
        if !kind.starts_with(|c: char| c.is_ascii_uppercase()) || name.contains('/') || name.ends_with('.') {
            findings
                .error(origin, "invalid-value", pointer, format!("{} is not a valid kind", quoted(name)))
                .help("write `Kind` or `Kind.group`, such as `ClusterRole.rbac.authorization.k8s.io`");
        } else if name == "Namespace" {
            let message = "every application may contain its own Namespace";
            findings
                .error(origin, "invalid-value", pointer, message)
                .help("remove it, and name other namespaces in `otherNamespaces`");
        }
    }
    for (index, name) in fleet.other_namespaces.iter().enumerate() {
        let prefix = name.strip_suffix('*').unwrap_or(name);
        let inner = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-';
        if name.is_empty() || prefix.starts_with('-') || !prefix.chars().all(inner) {
            let pointer = format!("/spec/otherNamespaces/{index}");
            findings
                .error(origin, "invalid-value", pointer, format!("{} is not a valid namespace", quoted(name)))
                .help("write a name such as `kube-system`, or its beginning and `*`");
        }
    }
}

fn check_maintenance(maintenance: &Maintenance, at: &str, origin: Origin<'_>, findings: &mut Findings) {
    if maintenance.cluster_selector.is_empty() {
        let pointer = format!("{at}/clusterSelector");
        findings
            .error(
                origin,
                "empty",
                pointer,
                "selects all clusters, so that components could not move anywhere",
            )
            .help("select some clusters by `matchLabels`, or by name with `matchFields`");
    }
    if maintenance.duration.0 == 0 {
        findings.error(origin, "out-of-range", format!("{at}/duration"), "must be longer than zero");
    }
    let alone = Maintenance { time_zone: None, ..maintenance.clone() };
    let five = maintenance.schedule.split_whitespace().count() == 5;
    if !five || alone.calendar().is_err() {
        let message = format!("{} is not a valid schedule", quoted(&maintenance.schedule));
        findings
            .error(origin, "invalid-value", format!("{at}/schedule"), message)
            .help("write minute, hour, day of the month, month and day of the week, such as `0 2 * * 6`");
    } else if maintenance.calendar().is_err() {
        let zone = maintenance.time_zone.as_deref().unwrap_or_default();
        let message = format!("{} is not a valid time zone", quoted(zone));
        findings
            .error(origin, "invalid-value", format!("{at}/timeZone"), message)
            .help("use a name of the IANA database, such as `Europe/Berlin`");
    }
}

/// Returns whether this is a valid branch name, by those rules of `git check-ref-format` that are easily broken.
fn is_branch(name: &str) -> bool {
    let bad = |c: char| c.is_ascii_control() || " ~^:?*[\\".contains(c);
    let parts_good =
        name.split('/').all(|part| !part.is_empty() && !part.starts_with('.') && !part.ends_with(".lock"));
    parts_good && !name.contains(bad) && !name.contains("..") && !name.contains("@{") && !name.ends_with('.')
}

fn check_cluster(cluster: &Cluster, declared: &Declared, origin: Origin<'_>, findings: &mut Findings) {
    let spec = &cluster.spec;
    if spec.tier.trim().is_empty() {
        findings
            .error(origin, "empty", "/spec/tier", "must not be empty")
            .help("write a tier, such as `cloud`, `fog` or `edge`");
    }
    rates::check_cluster(spec, declared.complete.then_some(&declared.spec), origin, findings);
    if let Some(relay) = &spec.relay {
        check_relay(cluster, relay, declared, origin, findings);
    }
    for name in spec.latency.clusters.keys() {
        let pointer = format!("/spec/latency/clusters/{}", escape(name));
        declared.expect_cluster(name, origin, pointer, findings);
    }
    for name in spec.latency.regions.keys() {
        let pointer = format!("/spec/latency/regions/{}", escape(name));
        declared.expect_region(name, origin, pointer, findings);
    }
    let mut nodes = BTreeSet::new();
    for (index, node) in spec.nodes.iter().enumerate() {
        if !nodes.insert(&node.name) {
            let message = format!("another node has the name {}, too", quoted(&node.name));
            findings.error(origin, "duplicate-name", format!("/spec/nodes/{index}/name"), message);
        }
    }
    if let Some(growth) = &spec.growth {
        check_growth(growth, origin, findings);
    }
}

fn check_growth(growth: &Growth, origin: Origin<'_>, findings: &mut Findings) {
    const AT: &str = "/spec/growth/nodes";
    let added: u32 = growth.nodes.iter().map(|pool| pool.count.min(ADDED_MAX)).sum();
    if added > ALL_ADDED_MAX {
        let message = format!("the pools add {added} nodes to a plan, and the limit is {ALL_ADDED_MAX}");
        findings
            .error(origin, "out-of-range", AT, message)
            .help(format!("lower `count`, or join similar pools: each adds at most {ADDED_MAX} nodes"));
    }
    for (index, pool) in growth.nodes.iter().enumerate() {
        let entries = pool.labels.len() + pool.taints.len() + pool.extended.len();
        let bytes = serde_json::to_string(pool).map_or(0, |text| text.len());
        if entries > POOL_ENTRIES_MAX || bytes > POOL_BYTES_MAX {
            let message = format!(
                "has {entries} labels, taints and extended resources in {bytes} bytes, and the limits are {POOL_ENTRIES_MAX} and {POOL_BYTES_MAX}"
            );
            findings
                .error(origin, "out-of-range", format!("{AT}/{index}"), message)
                .help("keep only those that tell the pool from others, or that pods ask for");
        }
    }
}

/// Checks the cluster through which others reach one that they cannot connect to.
fn check_relay(
    cluster: &Cluster,
    relay: &str,
    declared: &Declared,
    origin: Origin<'_>,
    findings: &mut Findings,
) {
    const AT: &str = "/spec/relay";
    declared.expect_cluster(relay, origin, AT.into(), findings);
    if !cluster.spec.outbound_only {
        findings
            .error(origin, "invalid-value", AT, "is only for clusters that others cannot connect to")
            .help("write `outboundOnly: true`, or remove `relay`");
    } else if declared.clusters.get(relay).is_some_and(|relay| relay.spec.outbound_only) {
        let message = format!("other clusters cannot connect to {} either", quoted(relay));
        findings.error(origin, "invalid-value", AT, message).help("name a cluster without `outboundOnly`");
    } else if declared.spec.connectivity != Connectivity::Tls {
        findings
            .warning(origin, "no-effect", AT, "has no effect without encrypted calls")
            .help("write `connectivity: tls` in `fleet.yaml`, or remove `relay`");
    }
}
