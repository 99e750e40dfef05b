//! Bounds the pods of DaemonSets and CronJobs by the documents, and finds the objects whose pods have no bound.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use serde_json::Value;

use super::schedule::starts_within;
use crate::documents::application::Component;
use crate::documents::cluster::DeclaredNode;
use crate::layout::label::QONNECT;
use crate::manifest::{Manifest, ObjectId, items};
use crate::revision::clusters::fits;
use crate::scheduling::requests;
use crate::{Application, Cluster, Tenant, kinds};

/// The code of findings about pods that a quota cannot count.
pub const UNBOUNDED: &str = "unbounded-pods";

/// By API group: the resources whose writer can start pods, or can get the right to do so.
const STARTS_PODS: [(&str, &[&str]); 5] = [
    ("", &["pods", "pods/resize", "replicationcontrollers", "serviceaccounts/token"]),
    (
        "apps",
        &[
            "daemonsets",
            "deployments",
            "deployments/scale",
            "replicasets",
            "replicasets/scale",
            "statefulsets",
            "statefulsets/scale",
        ],
    ),
    ("autoscaling", &["horizontalpodautoscalers"]),
    ("batch", &["cronjobs", "jobs"]),
    ("rbac.authorization.k8s.io", &["rolebindings", "roles"]),
];

/// Why the documents do not tell how many pods an object leads to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Unbounded {
    pub reason: String,
    pub help: &'static str,
}

/// Returns the objects of an application whose pods the quota of its tenant cannot count.
pub fn unbounded(
    tenant: &Tenant,
    application: &Application,
    manifests: &BTreeMap<String, Vec<Manifest>>,
    clusters: &BTreeMap<String, Cluster>,
) -> BTreeMap<ObjectId, Unbounded> {
    let mut found = BTreeMap::new();
    let Some(quota) = tenant.spec.quota.filter(|quota| *quota != Default::default()) else { return found };
    let counts = |template: &Value| {
        let pod = requests(&template["spec"]);
        quota.pods.is_some()
            || (quota.cpu.is_some() && pod.cpu.0 > 0)
            || (quota.memory.is_some() && pod.memory.0 > 0)
    };
    for (name, manifests) in manifests {
        let component = application.spec.components.iter().find(|component| component.name == *name);
        let undeclared = component.and_then(|component| {
            possible(application, component, clusters)
                .into_iter()
                .find(|cluster| cluster.spec.nodes.is_empty() && cluster.spec.growth.is_none())
        });
        for Manifest { object, .. } in manifests {
            let Some(id) = ObjectId::of(object) else { continue };
            let is_counted = kinds::pod_template(object).is_some_and(counts);
            let why = match undeclared {
                _ if starts_pods(&id, object, tenant) => Some(Unbounded {
                    reason: "it lets pods start further pods through the API".into(),
                    help: "grant no right to write workloads or roles, bind no ClusterRole but `view`, and do not use the account \
                           that writes the application; or move the application to a tenant without a `quota`",
                }),
                Some(cluster) if is_counted && is_daemon_set(&id) => Some(Unbounded {
                    reason: format!("the cluster `{}` declares no nodes", cluster.name()),
                    help: "let the owner of the fleet write `nodes` in the document of each cluster that the component may run on",
                }),
                _ if is_counted && id.is_cron_job() && runs(object).is_none() => Some(Unbounded {
                    reason: "any number of its runs can overlap".into(),
                    help: "set `concurrencyPolicy` to `Forbid` or `Replace`, or give its Jobs `activeDeadlineSeconds`",
                }),
                _ => None,
            };
            found.extend(why.map(|why| (id, why)));
        }
    }
    found
}

/// Returns the clusters that the documents allow for a component.
pub(super) fn possible<'a>(
    application: &Application,
    component: &Component,
    clusters: &'a BTreeMap<String, Cluster>,
) -> Vec<&'a Cluster> {
    let regions = &application.spec.constraints.regions;
    let is_allowed = |cluster: &Cluster| {
        regions.is_empty() || cluster.spec.region.as_ref().is_some_and(|region| regions.contains(region))
    };
    clusters.values().filter(|cluster| is_allowed(cluster) && fits(component, cluster)).collect()
}

pub(super) fn is_daemon_set(id: &ObjectId) -> bool {
    id.group == "apps" && id.kind == "DaemonSet"
}

/// Returns the pods of a DaemonSet on those `copies` of the clusters that have the most nodes for it. Each counts at least one.
pub(super) fn daemons(template: &Value, clusters: &[&Cluster], copies: u64) -> u64 {
    let selector = &template["spec"]["nodeSelector"];
    // A node may have labels that its document does not name, so only another value rules it out.
    let may_run = |node: &DeclaredNode| {
        let mut labels = node.labels.iter();
        labels.all(|(key, value)| selector[key].as_str().is_none_or(|wanted| wanted == value.as_str()))
    };
    let nodes = |cluster: &Cluster| {
        let pools = cluster.spec.growth.as_ref().map(|growth| growth.nodes.as_slice()).unwrap_or_default();
        // The `count` of a pool includes the nodes that it has already.
        let is_in_pool = |node: &DeclaredNode| {
            pools
                .iter()
                .any(|pool| pool.labels.iter().all(|(key, value)| node.labels.get(key) == Some(value)))
        };
        let count = |node: &DeclaredNode| if may_run(node) { u64::from(node.count) } else { 0 };
        let declared: u64 = cluster.spec.nodes.iter().map(count).sum();
        let outside = cluster.spec.nodes.iter().filter(|node| !is_in_pool(node));
        let grown: u64 = outside.chain(pools).map(count).sum();
        declared.max(grown).max(1)
    };
    let mut counts: Vec<u64> = clusters.iter().copied().map(nodes).collect();
    counts.sort_by_key(|count| Reverse(*count));
    counts.into_iter().take(usize::try_from(copies).unwrap_or(usize::MAX)).sum::<u64>().max(copies)
}

/// Returns how many runs of a CronJob can overlap; `None` if nothing ends a run.
pub(super) fn runs(cron_job: &Value) -> Option<u64> {
    let spec = &cron_job["spec"];
    if matches!(spec["concurrencyPolicy"].as_str(), Some("Forbid" | "Replace")) {
        return Some(1);
    }
    let deadline_secs = spec["jobTemplate"]["spec"]["activeDeadlineSeconds"].as_u64()?;
    Some(starts_within(spec["schedule"].as_str().unwrap_or_default(), deadline_secs))
}

/// Returns whether an object gives pods the right to start others.
fn starts_pods(id: &ObjectId, object: &Value, tenant: &Tenant) -> bool {
    let is_writer = |account: &Value| {
        account
            .as_str()
            .is_some_and(|name| name == QONNECT || tenant.spec.service_account_name.as_deref() == Some(name))
    };
    match (id.group.as_str(), id.kind.as_str()) {
        ("rbac.authorization.k8s.io", "Role" | "ClusterRole") => {
            items(&object["rules"]).any(writes_workloads)
        }
        // The rules of a ClusterRole are not in the repository.
        ("rbac.authorization.k8s.io", "RoleBinding" | "ClusterRoleBinding") => {
            object["roleRef"]["kind"] == "ClusterRole" && object["roleRef"]["name"] != "view"
        }
        ("", "Secret") => is_writer(&object["metadata"]["annotations"]["kubernetes.io/service-account.name"]),
        _ => kinds::pod_template(object).is_some_and(|template| {
            is_writer(&template["spec"]["serviceAccountName"])
                || is_writer(&template["spec"]["serviceAccount"])
        }),
    }
}

fn writes_workloads(rule: &Value) -> bool {
    let has = |field: &str, wanted: &[&str]| {
        let mut names = items(&rule[field]).filter_map(Value::as_str);
        names.any(|name| matches!(name, "*" | "*/scale") || wanted.contains(&name))
    };
    has("verbs", &["create", "patch", "update"])
        && STARTS_PODS
            .iter()
            .any(|&(group, resources)| has("apiGroups", &[group]) && has("resources", resources))
}
