//! The pods of components, with what they request and which nodes they may use, read from manifests.

use std::collections::BTreeMap;

use qonnect_schema::documents::snapshot::Resources;
use qonnect_schema::manifest::{Manifest, ObjectId};
use qonnect_schema::revision::ApplicationSource;
use qonnect_schema::scheduling::{self, NodeRules};
use qonnect_schema::{FleetSpec, kinds, volumes};
use serde_json::{Value, json};

use crate::connectivity::modes::tls;

/// The pods of one workload.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PodGroup {
    pub count: PodCount,
    /// The requests of one pod; its `pods` is 1.
    pub pod: Resources,
    /// The nodes that they may use.
    pub rules: NodeRules,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum PodCount {
    Replicas(u32),
    /// One on every node, for a DaemonSet.
    PerNode,
}

/// Returns the pods of each component of an application, in the order of its manifests.
pub fn requests(source: &ApplicationSource) -> BTreeMap<String, Vec<PodGroup>> {
    let spec = &source.application.spec;
    let pods = |name: &str| pods_of(source.manifests_of(name));
    spec.components.iter().map(|component| (component.name.clone(), pods(&component.name))).collect()
}

/// Returns the pods of the proxies that run beside the component at a position.
pub(crate) fn proxies(fleet: &FleetSpec, source: &ApplicationSource, position: usize) -> Option<PodGroup> {
    let count = tls::planned_pods(fleet, source, &source.application.spec.components[position]);
    (count > 0).then(|| PodGroup {
        count: PodCount::Replicas(count),
        pod: scheduling::requests(&json!({"containers": [{"resources": tls::resources()}]})),
        rules: NodeRules::default(),
    })
}

fn pods_of(manifests: &[Manifest]) -> Vec<PodGroup> {
    let mut volumes =
        manifests.iter().map(|manifest| &manifest.object).filter(|object| object["kind"] == VOLUME);
    // Few components bring volumes of their own.
    let has_volumes = volumes.next().is_some();
    let group = |manifest: &Manifest| {
        let mut group = workload(&manifest.object)?;
        if has_volumes {
            mounted(&manifest.object, manifests).for_each(|volume| group.rules.mount(volume));
        }
        Some(group)
    };
    manifests.iter().filter_map(group).collect()
}

const VOLUME: &str = "PersistentVolume";

/// Returns the PersistentVolumes among the manifests that the pods of a workload mount. Volume and claim must name each other: which volume
/// another claim gets is not known before.
fn mounted<'a>(workload: &'a Value, manifests: &'a [Manifest]) -> impl Iterator<Item = &'a Value> {
    let claims = volumes::claims([workload]);
    let objects = || manifests.iter().map(|manifest| &manifest.object);
    objects().filter(move |volume| {
        let named = volume["spec"]["claimRef"]["name"].as_str();
        let is_claimed = |claim: &Value| {
            claim["kind"] == "PersistentVolumeClaim"
                && claim["spec"]["volumeName"] == volume["metadata"]["name"]
        };
        let by_claim = objects()
            .filter(|claim| is_claimed(claim))
            .filter_map(|claim| claim["metadata"]["name"].as_str());
        volume["kind"] == VOLUME
            && named.into_iter().chain(by_claim).any(|name| claims.iter().any(|claim| claim.is(name)))
    })
}

/// Returns the pods of an object, if it is a workload with any.
pub(super) fn workload(object: &Value) -> Option<PodGroup> {
    let id = ObjectId::of(object)?;
    let number = |pointer, default| {
        object
            .pointer(pointer)
            .and_then(Value::as_u64)
            .map_or(default, |n| u32::try_from(n).unwrap_or(u32::MAX))
    };
    let count = match (id.group.as_str(), id.kind.as_str()) {
        ("apps", "DaemonSet") => PodCount::PerNode,
        ("batch", "Job") => {
            PodCount::Replicas(number("/spec/parallelism", 1).min(number("/spec/completions", u32::MAX)))
        }
        ("batch", "CronJob") => PodCount::Replicas(
            number("/spec/jobTemplate/spec/parallelism", 1)
                .min(number("/spec/jobTemplate/spec/completions", u32::MAX)),
        ),
        ("", "ReplicationController") => PodCount::Replicas(number("/spec/replicas", 1)),
        _ => PodCount::Replicas(kinds::replicas(object).map_or(1, |n| u32::try_from(n).unwrap_or(u32::MAX))),
    };
    let template = kinds::pod_template(object).or(id.runs_pods().then_some(&Value::Null))?;
    let pods =
        || PodGroup { count, pod: scheduling::requests(&template["spec"]), rules: NodeRules::of(template) };
    (count != PodCount::Replicas(0)).then(pods)
}

#[cfg(test)]
mod tests {
    use qonnect_schema::documents::snapshot::Node;
    use qonnect_schema::scheduling::Labels;

    use super::*;

    #[test]
    fn pods_go_where_their_volumes_are() {
        let manifest = |object: Value| Manifest { path: "a.yaml".into(), document: 0, object };
        let mounts =
            |claim: &str| json!({"volumes": [{"name": "a", "persistentVolumeClaim": {"claimName": claim}}]});
        let workload = |claim: &str| {
            manifest(
                json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "db"}, "spec": mounts(claim)}),
            )
        };
        let on = |node: &str| {
            let name = json!({"key": "kubernetes.io/hostname", "operator": "In", "values": [node]});
            json!({"required": {"nodeSelectorTerms": [{"matchExpressions": [name]}]}})
        };
        let volume = |name: &str, claim: Value| {
            manifest(json!({"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": name},
                "spec": {"nodeAffinity": on(name), "claimRef": claim}}))
        };
        let claim = manifest(
            json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "by-claim"},
            "spec": {"volumeName": "n2"}}),
        );
        let rules = |claimed: &str| {
            let all = [
                workload(claimed),
                volume("n1", json!({"name": "by-volume"})),
                volume("n2", Value::Null),
                claim.clone(),
            ];
            pods_of(&all)[0].rules.clone()
        };
        let node = |name: &str| Node {
            name: name.into(),
            labels: [("kubernetes.io/hostname".into(), name.into())].into(),
            ..Node::default()
        };
        let takes = |claim: &str| ["n1", "n2"].map(|name| rules(claim).select(&Labels::all(&node(name))));
        assert_eq!(takes("by-volume"), [true, false]);
        assert_eq!(takes("by-claim"), [false, true]);
        assert_eq!(takes("dynamic"), [true, true]);
    }

    #[test]
    fn each_kind_of_workload_counts_its_pods() {
        let count = |version: &str, kind: &str, spec: Value| {
            let object =
                json!({ "apiVersion": version, "kind": kind, "metadata": { "name": "x" }, "spec": spec });
            workload(&object).map(|group| group.count)
        };
        assert_eq!(count("apps/v1", "Deployment", json!({})), Some(PodCount::Replicas(1)));
        assert_eq!(count("apps/v1", "StatefulSet", json!({ "replicas": 3 })), Some(PodCount::Replicas(3)));
        assert_eq!(count("apps/v1", "ReplicaSet", json!({ "replicas": 0 })), None);
        assert_eq!(count("apps/v1", "DaemonSet", json!({})), Some(PodCount::PerNode));
        assert_eq!(
            count("batch/v1", "Job", json!({ "parallelism": 4, "completions": 2 })),
            Some(PodCount::Replicas(2))
        );
        assert_eq!(
            count("batch/v1", "CronJob", json!({ "jobTemplate": { "spec": { "parallelism": 2 } } })),
            Some(PodCount::Replicas(2))
        );
        assert_eq!(count("v1", "Pod", json!({})), Some(PodCount::Replicas(1)));
        assert_eq!(count("v1", "Service", json!({})), None);
        assert_eq!(count("example.com/v1", "Deployment", json!({})), None);
    }
}
