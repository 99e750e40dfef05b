//! Scenarios from real applications in one cluster, with changes by controllers and people. No data is lost.

use kube::api::{DeleteParams, Patch, PatchParams, PostParams};
use qonnect_schema::documents::snapshot::Health;
use qonnect_tests::control_plane::ControlPlane;
use qonnect_tests::kubelet::{Kubelets, NodeSpec};
use serde_json::{Value, json};

use super::sequences::definition;
use super::world::{CONFIG_MAP, DEFINITION, DEPLOYMENT, NAMESPACE, World, config_map, deployment};
use super::{merge, merge_as, wanted};

const BINDING: &str = "RoleBinding.v1.rbac.authorization.k8s.io";
const CLAIM: &str = "PersistentVolumeClaim.v1.";
const EVENT: &str = "Event.v1.";
const JOB: &str = "Job.v1.batch";
const LAMP: &str = "Lamp.v1.example.com";
const SCALER: &str = "HorizontalPodAutoscaler.v2.autoscaling";
const SECRET: &str = "Secret.v1.";
const SERVICE: &str = "Service.v1.";
const SET: &str = "StatefulSet.v1.apps";

#[tokio::test(flavor = "multi_thread")]
async fn real_applications_keep_their_data() {
    let plane = ControlPlane::start("agent-harm").await;
    let _kubelets =
        Kubelets::start(&plane.kubeconfig_path(), vec![NodeSpec::new("worker", "6", "6Gi")]).await;
    let mut world = World::start(plane).await;
    world.trust(&["shop"]).await;
    world.start_agent();
    fields_of_controllers_are_kept_and_manual_edits_are_reverted(&mut world).await;
    an_autoscaler_controls_the_number_of_replicas(&mut world).await;
    two_versions_of_a_kind_do_not_conflict(&mut world).await;
    objects_created_by_kubectl_are_taken_over_completely(&mut world).await;
    a_key_removed_from_a_secret_is_deleted(&mut world).await;
    a_service_gets_the_node_port_of_its_predecessor(&mut world).await;
    an_object_served_in_two_api_groups_is_not_deleted(&mut world).await;
    a_definition_is_kept_while_foreign_resources_use_it(&mut world).await;
    objects_of_a_removed_api_version_are_deleted(&mut world).await;
    the_claims_of_a_stateful_set_survive_its_deletion(&mut world).await;
    a_job_that_has_succeeded_does_not_run_again(&mut world).await;
}

fn versioned(version: &str, kind: &str, name: &str, rest: Value) -> Value {
    let mut object = json!({"apiVersion": version, "kind": kind, "metadata": {"name": name}});
    for (field, value) in rest.as_object().unwrap() {
        object[field] = value.clone();
    }
    object
}

async fn fields_of_controllers_are_kept_and_manual_edits_are_reverted(world: &mut World) {
    let subject = |name: &str| json!({"kind": "User", "name": name, "apiGroup": "rbac.authorization.k8s.io"});
    let role = json!({"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": "view"});
    let binding = versioned(
        "rbac.authorization.k8s.io/v1",
        "RoleBinding",
        "readers",
        json!({"roleRef": role, "subjects": [subject("a")]}),
    );
    let mut web = deployment("web", "10m");
    web["spec"]["paused"] = false.into();
    let generation = world.publish(&wanted(&[("web", vec![config_map("both", "1"), web, binding])]));
    world.applied(generation).await;

    // A controller sets one field, and a person edits another one of the same object.
    merge_as(
        world,
        "injector",
        DEPLOYMENT,
        "web",
        json!({"metadata": {"annotations": {"x": "y"}}, "spec": {"replicas": 3}}),
    )
    .await;
    world.event("FieldLeftAlone", ".spec.replicas belongs to injector").await;
    merge(world, DEPLOYMENT, "web", json!({"spec": {"minReadySeconds": 1, "paused": true}})).await;
    let spec = async |world: &World| world.get(DEPLOYMENT, "web").await.unwrap()["spec"].clone();
    world.until("the edit is reverted", async || spec(world).await["paused"] != true).await;
    assert_eq!(spec(world).await["replicas"], 3, "the controller keeps its field");

    // A list that the agent owns as a whole cannot be extended, so that nobody gains permissions this way.
    merge(world, BINDING, "readers", json!({"subjects": [subject("a"), subject("b")]})).await;
    world.event("DriftCorrected", "RoleBinding.rbac.authorization.k8s.io shop/readers: /subjects").await;
    let subjects = world.get(BINDING, "readers").await.unwrap()["subjects"].clone();
    assert_eq!(subjects.as_array().unwrap().len(), 1);

    // The agent applies the rest of the manifest and keeps the field of the controller, unless the force annotation is
    // set.
    let mut web = deployment("web", "20m");
    let generation = world.publish(&wanted(&[("web", vec![web.clone()])]));
    world.applied(generation).await;
    assert_eq!(spec(world).await["replicas"], 3);
    web["metadata"]["annotations"]["qonnect.io/force"] = "enabled".into();
    let generation = world.publish(&wanted(&[("web", vec![web])]));
    world.applied(generation).await;
    assert_eq!(spec(world).await["replicas"], 1);
}

fn scaler(version: &str, name: &str, spec: Value) -> Value {
    let mut object = versioned(version, "HorizontalPodAutoscaler", name, json!({"spec": spec}));
    object["spec"]["maxReplicas"] = 9.into();
    object["spec"]["scaleTargetRef"] = json!({"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"});
    object
}

async fn an_autoscaler_controls_the_number_of_replicas(world: &mut World) {
    let scaler = scaler("autoscaling/v2", "web", json!({}));
    let release = |cpu: &str| wanted(&[("web", vec![deployment("web", cpu), scaler.clone()])]);
    let generation = world.publish(&release("10m"));
    world.applied(generation).await;
    let replicas =
        async |world: &World| world.get(DEPLOYMENT, "web").await.unwrap()["spec"]["replicas"].clone();
    // Scales as an autoscaler does. The name of the manager does not matter.
    let params = PatchParams { field_manager: Some("kubectl".into()), ..PatchParams::default() };
    let scale = Patch::Merge(json!({"spec": {"replicas": 4}}));
    world.api(DEPLOYMENT).patch_scale("web", &params, &scale).await.unwrap();
    let generation = world.publish(&release("20m"));
    world.applied(generation).await;
    assert_eq!(replicas(world).await, 4, "an update also keeps the replicas");

    // An autoscaler that a person has created outside the release also counts.
    let generation = world.publish(&wanted(&[("web", vec![deployment("web", "20m")])]));
    world.applied(generation).await;
    world.until("the replicas of the manifest", async || replicas(world).await == 1).await;
    world.until("the end of the old autoscaler", async || world.get(SCALER, "web").await.is_none()).await;
    let theirs = serde_json::from_value(scaler).unwrap();
    world.api(SCALER).create(&Default::default(), &theirs).await.unwrap();
    world.api(DEPLOYMENT).patch_scale("web", &params, &scale).await.unwrap();
    world.event("FieldLeftAlone", ".spec.replicas belongs to kubectl").await;
    let generation = world.publish(&wanted(&[("web", vec![deployment("web", "30m")])]));
    world.applied(generation).await;
    assert_eq!(replicas(world).await, 4);
    world.api(SCALER).delete("web", &DeleteParams::default()).await.unwrap();
}

async fn two_versions_of_a_kind_do_not_conflict(world: &mut World) {
    let metrics = json!([{"type": "Resource", "resource": {"name": "memory", "target": {"type": "Utilization", "averageUtilization": 60}}}]);
    let generation = world.publish(&wanted(&[(
        "web",
        vec![
            deployment("web", "10m"),
            scaler("autoscaling/v1", "old", json!({"targetCPUUtilizationPercentage": 80})),
            scaler("autoscaling/v2", "new", json!({"metrics": metrics})),
        ],
    )]));
    world.applied(generation).await;
    let versions = async |world: &World| {
        let mut versions = Vec::new();
        for name in ["old", "new"] {
            versions.push(world.get(SCALER, name).await.unwrap()["metadata"]["resourceVersion"].clone());
        }
        versions
    };
    let before = versions(world).await;
    // The correction of another change shows that the agent is checking for drift in the meantime.
    merge(world, SCALER, "new", json!({"metadata": {"labels": {"qonnect.io/component": "x"}}})).await;
    world.event("DriftCorrected", "HorizontalPodAutoscaler.autoscaling shop/new: /metadata/labels").await;
    assert_eq!(versions(world).await[0], before[0]);
    let repairs =
        world.lead.events().into_iter().filter(|event| event.message.contains("HorizontalPodAutoscaler"));
    assert_eq!(repairs.count(), 1, "{:?}", world.lead.events());
}

async fn objects_created_by_kubectl_are_taken_over_completely(world: &mut World) {
    let mut made = deployment("front", "10m");
    made["spec"]["template"]["spec"]["containers"][0]["env"] = json!([{"name": "OLD", "value": "1"}]);
    let params = PostParams { field_manager: Some("kubectl-client-side-apply".into()), ..Default::default() };
    world.api(DEPLOYMENT).create(&params, &serde_json::from_value(made).unwrap()).await.unwrap();
    let mut front = deployment("front", "20m");
    world.publish(&wanted(&[("web", vec![front.clone()])]));
    let status = world.component("web", Health::Stalled, "Conflict").await;
    assert!(status.message.contains("kubectl-client-side-apply"), "{}", status.message);
    front["metadata"]["annotations"]["qonnect.io/force"] = "enabled".into();
    let generation = world.publish(&wanted(&[("web", vec![front])]));
    world.applied(generation).await;
    let container =
        world.get(DEPLOYMENT, "front").await.unwrap()["spec"]["template"]["spec"]["containers"][0].clone();
    assert_eq!(
        (&container["env"], &container["resources"]["requests"]["cpu"]),
        (&Value::Null, &json!("20m"))
    );
}

async fn a_key_removed_from_a_secret_is_deleted(world: &mut World) {
    let secret = |keys: Value| versioned("v1", "Secret", "login", json!({"stringData": keys}));
    let generation =
        world.publish(&wanted(&[("web", vec![secret(json!({"user": "a", "token": "leaked"}))])]));
    world.applied(generation).await;
    let generation = world.publish(&wanted(&[("web", vec![secret(json!({"user": "a", "apiKey": "b"}))])]));
    world.applied(generation).await;
    assert_eq!(world.get(SECRET, "login").await.unwrap()["data"], json!({"user": "YQ==", "apiKey": "Yg=="}));

    // Version 1 of the agent applied `stringData`, so that the keys in `data` had no owner.
    let old =
        versioned("v1", "Secret", "login", json!({"stringData": {"user": "a", "apiKey": "b", "older": "c"}}));
    let params = PatchParams::apply("qonnect").force();
    world.api(SECRET).patch("login", &params, &Patch::Apply(old)).await.unwrap();
    merge(world, SECRET, "login", json!({"data": {"user": "eA=="}})).await;
    world
        .until("the edit is reverted", async || {
            world.get(SECRET, "login").await.unwrap()["data"]["user"] == "YQ=="
        })
        .await;
}

async fn a_service_gets_the_node_port_of_its_predecessor(world: &mut World) {
    let service = |name: &str| {
        let ports = json!([{"port": 80, "nodePort": 30471, "protocol": "TCP"}]);
        versioned(
            "v1",
            "Service",
            name,
            json!({"spec": {"type": "NodePort", "selector": {"app": "web"}, "ports": ports}}),
        )
    };
    let generation = world.publish(&wanted(&[("web", vec![service("cart"), config_map("web", "1")])]));
    world.applied(generation).await;
    let generation = world.publish(&wanted(&[("web", vec![service("basket"), config_map("web", "1")])]));
    world.applied(generation).await;
    assert!(world.get(SERVICE, "cart").await.is_none() && world.get(SERVICE, "basket").await.is_some());
}

/// Kubernetes serves events in two API groups.
async fn an_object_served_in_two_api_groups_is_not_deleted(world: &mut World) {
    let about = json!({"kind": "ConfigMap", "name": "web", "namespace": "shop"});
    let common = json!({"reason": "Noted", "type": "Normal", "action": "Note", "reportingInstance": "a",
        "eventTime": "2026-01-01T00:00:00.000000Z"});
    let event = |version: &str, rest: Value| {
        let mut event = versioned(version, "Event", "noted", common.clone());
        event.as_object_mut().unwrap().extend(rest.as_object().unwrap().clone());
        event
    };
    let old =
        event("v1", json!({"involvedObject": about, "message": "a", "reportingComponent": "example.com/a"}));
    let new = event(
        "events.k8s.io/v1",
        json!({"regarding": about, "note": "a", "reportingController": "example.com/a"}),
    );
    let generation = world.publish(&wanted(&[("web", vec![config_map("web", "1"), old])]));
    world.applied(generation).await;
    let before = world.get(EVENT, "noted").await.unwrap()["metadata"]["uid"].clone();
    let generation = world.publish(&wanted(&[("web", vec![config_map("web", "1"), new])]));
    world.applied(generation).await;
    world.component("web", Health::Ready, "").await;
    assert_eq!(world.get(EVENT, "noted").await.map(|event| event["metadata"]["uid"].clone()), Some(before));
}

async fn a_definition_is_kept_while_foreign_resources_use_it(world: &mut World) {
    let generation =
        world.publish(&wanted(&[("web", vec![config_map("web", "1")]), ("operator", vec![definition()])]));
    world.applied(generation).await;
    let lamp = versioned("example.com/v1", "Lamp", "theirs", json!({"spec": {"on": true}}));
    world.api(LAMP).patch("theirs", &PatchParams::apply("kubectl"), &Patch::Apply(&lamp)).await.unwrap();
    let mut release = wanted(&[("web", vec![config_map("web", "1")])]);
    release.removals.push(("shop", "operator"));
    world.publish(&release);
    world.event("ObjectKept", "it defines objects that exist, such as Lamp shop/theirs").await;
    // The kept definition does not block a move: its component is gone.
    world.without("operator").await;
    assert!(world.get(LAMP, "theirs").await.is_some());
    world.api(LAMP).delete("theirs", &DeleteParams::default()).await.unwrap();
    world.api(DEFINITION).delete("lamps.example.com", &DeleteParams::default()).await.unwrap();
    world
        .until("the definition is gone", async || world.get(DEFINITION, "lamps.example.com").await.is_none())
        .await;
}

async fn objects_of_a_removed_api_version_are_deleted(world: &mut World) {
    let mut both = definition();
    let mut old = both["spec"]["versions"][0].clone();
    (old["name"], old["storage"]) = ("v1beta1".into(), false.into());
    both["spec"]["versions"].as_array_mut().unwrap().push(old);
    let params = PatchParams::apply("kubectl").force();
    world.api(DEFINITION).patch("lamps.example.com", &params, &Patch::Apply(&both)).await.unwrap();
    world.until("it is served", async || world.api(LAMP).list(&Default::default()).await.is_ok()).await;
    let lamp = versioned("example.com/v1beta1", "Lamp", "hall", json!({"spec": {"on": true}}));
    let generation = world.publish(&wanted(&[("web", vec![config_map("web", "1")]), ("light", vec![lamp])]));
    world.applied(generation).await;
    both["spec"]["versions"][1]["served"] = false.into();
    world.api(DEFINITION).patch("lamps.example.com", &params, &Patch::Apply(&both)).await.unwrap();
    let beta = "Lamp.v1beta1.example.com";
    world
        .until("it is not served any more", async || world.api(beta).list(&Default::default()).await.is_err())
        .await;
    let mut release = wanted(&[("web", vec![config_map("web", "1")])]);
    release.removals.push(("shop", "light"));
    world.publish(&release);
    world.until("the lamp is gone", async || world.get(LAMP, "hall").await.is_none()).await;
    world.without("light").await;
    world.api(DEFINITION).delete("lamps.example.com", &DeleteParams::default()).await.unwrap();
}

async fn the_claims_of_a_stateful_set_survive_its_deletion(world: &mut World) {
    let claim = json!({"metadata": {"name": "data"}, "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}});
    let template = deployment("db", "10m")["spec"]["template"].clone();
    let set = versioned(
        "apps/v1",
        "StatefulSet",
        "db",
        json!({"spec": {"serviceName": "db", "selector": {"matchLabels": {"app": "db"}}, "template": template,
            "volumeClaimTemplates": [claim],
            "persistentVolumeClaimRetentionPolicy": {"whenDeleted": "Delete", "whenScaled": "Delete"}}}),
    );
    let release = wanted(&[("web", vec![config_map("web", "1")]), ("db", vec![set])]);
    world.publish(&release);
    world.until("it has its claim", async || world.get(CLAIM, "data-db-0").await.is_some()).await;
    let uid = async |world: &World| {
        world.get(CLAIM, "data-db-0").await.map(|claim| claim["metadata"]["uid"].clone())
    };
    let before = uid(world).await;
    let mut without = wanted(&[("web", vec![config_map("web", "1")])]);
    without.removals.push(("shop", "db"));
    world.publish(&without);
    world.event("DataKept", "PersistentVolumeClaim shop/data-db-0 stays with its data").await;
    world.until("the set is gone", async || world.get(SET, "db").await.is_none()).await;
    world.without("db").await;
    assert_eq!(uid(world).await, before);
    // The component returns and uses its data again.
    world.publish(&release);
    world.until("the set is back", async || world.get(SET, "db").await.is_some()).await;
    assert_eq!(uid(world).await, before);
    world.publish(&without);
    world.without("db").await;
}

async fn a_job_that_has_succeeded_does_not_run_again(world: &mut World) {
    let mut template = deployment("migrate", "10m")["spec"]["template"].clone();
    template["spec"]["restartPolicy"] = "Never".into();
    template["metadata"] = json!({});
    let job = versioned("batch/v1", "Job", "migrate", json!({"spec": {"template": template}}));
    let release = wanted(&[("web", vec![config_map("web", "1")]), ("migrate", vec![job.clone()])]);
    let generation = world.publish(&release);
    world.applied(generation).await;
    world
        .until("it is written down", async || {
            let maps = kube::Api::<k8s_openapi::api::core::v1::ConfigMap>::namespaced(
                world.client.clone(),
                "qonnect-system",
            );
            maps.get_opt("succeeded").await.unwrap().is_some()
        })
        .await;
    // Deletes the finished Job, as Kubernetes can do by itself.
    world.api(JOB).delete("migrate", &DeleteParams::background()).await.unwrap();
    world.until("it is gone", async || world.get(JOB, "migrate").await.is_none()).await;
    world.stop_agent();
    world.start_agent();
    let generation = world.publish(&wanted(&[("web", vec![config_map("web", "2")]), ("migrate", vec![job])]));
    world.applied(generation).await;
    world.component("migrate", Health::Ready, "").await;
    assert!(world.get(JOB, "migrate").await.is_none());
    let mut end = wanted(&[]);
    end.removals = vec![("shop", "web"), ("shop", "migrate")];
    world.publish(&end);
    world
        .event("NamespaceKept", "Namespace shop stays while it holds PersistentVolumeClaim shop/data-db-0")
        .await;
    assert!(world.get(NAMESPACE, "shop").await.unwrap()["metadata"]["deletionTimestamp"].is_null());
    assert!(world.get(CONFIG_MAP, "web").await.is_none());
}
