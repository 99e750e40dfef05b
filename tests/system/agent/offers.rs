//! What an agent reports of the kinds, classes and quotas of its cluster.

use k8s_openapi::api::core::v1::ResourceQuota;
use k8s_openapi::api::storage::v1::StorageClass;
use kube::api::{Api, Patch, PatchParams};
use qonnect_schema::documents::offers::{Classes, Offers};
use qonnect_schema::documents::snapshot::Health;
use qonnect_tests::control_plane::ControlPlane;
use qonnect_tests::installed::apply;
use serde_json::json;

use super::wanted;
use super::world::{World, config_map};

#[tokio::test(flavor = "multi_thread")]
async fn kinds_classes_and_quotas_are_reported_when_they_change() {
    let mut world = World::start(ControlPlane::start_api("agent-offers").await).await;
    world.start_agent();
    offered(&world, "the kinds, and no classes", |offers| {
        let none = Some(Classes::default());
        offers.groups.as_ref().is_some_and(|groups| {
            groups.get("apps").is_some_and(|apps| apps.writable.contains("Deployment"))
                && groups
                    .get("rbac.authorization.k8s.io")
                    .is_some_and(|rbac| rbac.restricted.contains("ClusterRole"))
        }) && [&offers.storage_classes, &offers.ingress_classes, &offers.gateway_classes] == [&none; 3]
    })
    .await;

    let params = PatchParams::apply("test");
    let class = json!({"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "provisioner": "example.org/fast",
        "metadata": {"name": "fast", "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}}});
    let classes: Api<StorageClass> = Api::all(world.client.clone());
    classes.patch("fast", &params, &Patch::Apply(&class)).await.unwrap();
    let quota = json!({"apiVersion": "v1", "kind": "ResourceQuota", "metadata": {"name": "share"}, "spec": {"hard": {"cpu": "400m"}}});
    let quotas: Api<ResourceQuota> = Api::namespaced(world.client.clone(), "default");
    quotas.patch("share", &params, &Patch::Apply(&quota)).await.unwrap();
    offered(&world, "the class and the quota", |offers| {
        offers.storage_classes
            == Some(Classes { names: ["fast".to_owned()].into(), default: Some("fast".into()) })
            && offers.quotas.get("default").is_some_and(|quota| quota.get("requests.cpu") == 400)
    })
    .await;

    let volume = json!({"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": "disk"}, "spec": {
        "storageClassName": "manual", "capacity": {"storage": "1Gi"}, "accessModes": ["ReadWriteOnce"], "hostPath": {"path": "/data"}}});
    let binding = json!({"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRoleBinding", "metadata": {"name": "more"},
        "roleRef": {"kind": "ClusterRole", "name": "edit"}, "subjects": [{"kind": "ServiceAccount", "name": "qonnect", "namespace": "bank"}]});
    for object in [volume, binding] {
        apply(&world.client, &serde_json::from_value(object).unwrap(), &params).await.unwrap();
    }
    offered(&world, "what people have made by hand", |offers| {
        offers.granted.contains("bank")
            && offers.storage_classes.iter().any(|all| all.names.contains("manual"))
    })
    .await;

    let claim = json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "pages", "namespace": "shop"},
        "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}});
    world.publish(&wanted(&[("db", vec![claim]), ("web", vec![config_map("web", "1")])]));
    world.component("web", Health::Ready, "").await;
    world
        .reported("the claim that is not bound", |report| {
            let mut all = report.details.unstarted.values();
            all.any(|unstarted| unstarted.unbound.contains("pages"))
                .then_some(())
                .ok_or("not told".to_owned())
        })
        .await;
}

/// Waits until the newest offers meet a condition. Only the reports in which they have changed have them.
async fn offered(world: &World, what: &str, look: impl Fn(&Offers) -> bool) {
    world
        .until(what, async || {
            let all = world.lead.all(|report| report.details.offers.clone());
            all.into_iter().flatten().next_back().is_some_and(|offers| look(&offers))
        })
        .await;
}
