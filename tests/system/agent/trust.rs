//! What applications can do with the shipped rights: by default, and once the owner of the cluster trusts them.

use qonnect_schema::documents::snapshot::Health;
use qonnect_schema::layout::{self, POD_SECURITY};
use qonnect_schema::yaml;
use qonnect_tests::control_plane::ControlPlane;
use serde_json::{Value, json};

use super::operators::definition;
use super::world::{NAMESPACE, Wanted, World, config_map};
use super::{merge, merge_as, wanted};

const ROLE: &str = "Role.v1.rbac.authorization.k8s.io";

#[tokio::test(flavor = "multi_thread")]
async fn an_application_manages_the_cluster_only_once_its_owner_trusts_it() {
    let mut world = World::start(ControlPlane::start_api("agent-trust").await).await;
    world.expect_refusals("customresourcedefinitions");
    world.expect_refusals("rolebindings");

    check_names_missing_rights_before_the_first_apply(&mut world);
    world.start_agent();
    refused_definitions_stall_only_their_component(&mut world).await;
    roles_work_by_default_also_after_a_restart(&mut world).await;
    a_manifest_cannot_replace_the_binding_of_its_account(&mut world).await;
    a_manifest_raises_the_pod_security_but_cannot_lower_it(&mut world).await;
    a_trusted_operator_runs_beside_an_application_that_uses_it(&mut world).await;
}

/// Returns a release with the application `operator`, and with these objects in `shop`.
fn with_operator(web: Vec<Value>) -> Wanted {
    let mut objects: Vec<Value> =
        (0..25).map(|number| definition(&format!("Lamp{number}"), "Namespaced")).collect();
    let mut election = role();
    election["metadata"]["namespace"] = "kube-system".into();
    objects.push(election);
    let mut release = wanted(&[("web", web)]);
    release.components.insert(0, ("operator", "controller", objects));
    release
}

fn role() -> Value {
    let rules = json!([{"apiGroups": ["coordination.k8s.io"], "resources": ["leases"], "verbs": ["get", "create", "update"]}]);
    json!({"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "Role", "metadata": {"name": "election"}, "rules": rules})
}

fn check_names_missing_rights_before_the_first_apply(world: &mut World) {
    world.publish(&with_operator(vec![config_map("web", "1")]));
    let (status, said) = world.ask("check");
    let missing: Vec<&str> = said.lines().filter(|line| line.starts_with("MISSING")).collect();
    assert_eq!((status, missing.len()), (Some(1), 1), "{said}");
    assert!(
        missing[0]
            .contains("customresourcedefinitions.apiextensions.k8s.io of system:serviceaccount:operator:"),
        "{said}"
    );
}

async fn refused_definitions_stall_only_their_component(world: &mut World) {
    world.component("web", Health::Ready, "").await;
    let status = world.component("controller", Health::Stalled, "Forbidden").await;
    assert!(status.message.contains("--trust operator"), "{}", status.message);
}

async fn roles_work_by_default_also_after_a_restart(world: &mut World) {
    let secret = json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "key"}});
    world.publish(&with_operator(vec![config_map("web", "1"), role(), secret]));
    world.until("the Role exists", async || world.get(ROLE, "election").await.is_some()).await;
    let is_whole = |report: &qonnect_schema::api::Report| {
        let web = report.components.iter().find(|status| status.component == "web");
        web.filter(|web| web.objects == 3 && web.health == Health::Ready).map(drop).ok_or("not yet".into())
    };
    world.reported("all objects", is_whole).await;

    world.stop_agent();
    merge(world, ROLE, "election", json!({"rules": []})).await;
    world.start_agent();

    world.event("DriftCorrected", "Role.rbac.authorization.k8s.io shop/election: /rules").await;
    let events = world.lead.events();
    assert!(events.iter().all(|event| !event.message.contains("it was deleted")), "{events:#?}");
}

async fn a_manifest_cannot_replace_the_binding_of_its_account(world: &mut World) {
    let binding = json!({
        "apiVersion": "rbac.authorization.k8s.io/v1", "kind": "RoleBinding", "metadata": {"name": "qonnect"},
        "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": "qonnect-application"},
    });
    world.publish(&with_operator(vec![config_map("web", "1"), binding]));
    world.component("web", Health::Stalled, "Invalid").await;

    world.publish(&with_operator(vec![config_map("web", "1")]));
    world.component("web", Health::Ready, "").await;
    assert!(world.get("RoleBinding.v1.rbac.authorization.k8s.io", "qonnect").await.is_some());
}

/// Publishes a release in which the manifest of each namespace has this level.
fn publish_at_level(world: &mut World, release: &Wanted, level: &str) -> u64 {
    world.publish_changed(release, |spec, files| {
        for (_, text) in files.iter_mut().filter(|(path, _)| path.ends_with(layout::NAMESPACE)) {
            let mut namespace: Value = yaml::from_str(text).unwrap();
            namespace["metadata"]["labels"][POD_SECURITY] = level.into();
            *text = yaml::to_string(&namespace).unwrap();
        }
        spec.digest = layout::digest(files.iter().map(|(path, text)| (path.as_str(), text.as_bytes())));
    })
}

async fn level_of(world: &World, namespace: &str) -> Value {
    world.get(NAMESPACE, namespace).await.unwrap()["metadata"]["labels"][POD_SECURITY].clone()
}

async fn a_manifest_raises_the_pod_security_but_cannot_lower_it(world: &mut World) {
    // Older agents have set the label by a patch.
    for level in [Value::Null, "baseline".into()] {
        merge_as(world, "qonnect", NAMESPACE, "shop", json!({"metadata": {"labels": {POD_SECURITY: level}}}))
            .await;
    }
    let release = with_operator(vec![config_map("web", "1")]);
    publish_at_level(world, &release, "restricted");
    world.until("the level is raised", async || level_of(world, "shop").await == "restricted").await;

    publish_at_level(world, &release, "privileged");
    world
        .event("PodSecurityDiffers", "shop enforces `baseline`, although its manifest asks for `privileged`")
        .await;
    assert_eq!(level_of(world, "shop").await, "baseline");
}

async fn a_trusted_operator_runs_beside_an_application_that_uses_it(world: &mut World) {
    world.stop_agent();
    world.trust(&["operator"]).await;
    // A new pod has an empty folder, and sees the namespaces before it has their manifests.
    std::fs::remove_dir_all(world.path("data")).unwrap();
    world.start_agent();
    // The namespace follows the trust without a push.
    world.until("the level is lowered", async || level_of(world, "operator").await == "privileged").await;

    let mut release = with_operator(vec![config_map("web", "1")]);
    let mut certificates = definition("Certificate", "Namespaced");
    certificates["metadata"]["name"] = "certificates.cert-manager.io".into();
    certificates["spec"]["group"] = "cert-manager.io".into();
    release.components[0].2.push(certificates);
    release.components[1].2.push(
        json!({"apiVersion": "cert-manager.io/v1", "kind": "Certificate", "metadata": {"name": "web"}}),
    );
    let generation = publish_at_level(world, &release, "privileged");

    world.applied(generation).await;
    world.component("controller", Health::Ready, "").await;
    world
        .reported("no problem", |report| report.stalled.is_empty().then_some(()).ok_or("stalled".into()))
        .await;
    assert_eq!(level_of(world, "shop").await, "baseline");
    let (status, said) = world.ask("check");
    assert_eq!(status, Some(0), "{said}");
}
