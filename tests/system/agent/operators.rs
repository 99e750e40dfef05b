//! Custom resources, their claims, and causes that only events name. The agent has the shipped rights, and the test plays the operator.

use k8s_openapi::api::rbac::v1::{ClusterRole, ClusterRoleBinding, PolicyRule};
use kube::api::{Api, Patch, PatchParams, PostParams};
use qonnect_schema::documents::details::KeptClaim;
use qonnect_schema::documents::release::RemovalCause;
use qonnect_schema::documents::snapshot::Health;
use qonnect_tests::control_plane::ControlPlane;
use serde_json::{Value, json};

use super::world::{CONFIG_MAP, DEFINITION, NAMESPACE, Wanted, World, config_map, deployment};
use super::{merge, wanted};

const CLAIM: &str = "PersistentVolumeClaim.v1.";
const DATABASE: &str = "Database.v1.example.org";

#[tokio::test(flavor = "multi_thread")]
async fn an_agent_observes_data_and_deletes_it_only_for_a_person() {
    let mut world = World::start(ControlPlane::start("agent-operators").await).await;
    define_databases(&world).await;
    world.start_agent();

    a_removed_database_stays_with_its_claim(&mut world).await;
    an_unknown_kind_stays_after_a_move_and_goes_with_its_manifest(&mut world).await;
    health_is_read_after_another_application_has_left(&mut world).await;
    events_explain_refused_pods_and_waiting_claims(&mut world).await;
    an_account_reads_the_cluster_scoped_kinds_that_it_was_given(&mut world).await;
    the_owner_of_a_definition_stays_with_the_claims_of_its_kind(&mut world).await;
}

async fn a_removed_database_stays_with_its_claim(world: &mut World) {
    let generation = world.publish(&wanted(&[("db", vec![database("db"), config_map("login", "1")])]));
    world.applied(generation).await;
    let shard =
        create(world, DATABASE, owned(database("shard"), &world.get(DATABASE, "db").await.unwrap())).await;
    create(world, CLAIM, owned(claim("db-1"), &shard)).await;
    let bound = Patch::Merge(json!({"status": {"phase": "Bound"}}));
    world.api(CLAIM).patch_status("db-1", &PatchParams::default(), &bound).await.unwrap();
    world
        .reported("the claim", |report| {
            report
                .details
                .observed("shop", "db")
                .filter(|one| one.data.contains("db-1"))
                .map(drop)
                .ok_or("no data".into())
        })
        .await;

    // The next agent knows the claim from no watch when it reads the removal.
    world.stop_agent();
    world.publish(&Wanted {
        removals: vec![("shop", "db")],
        ..wanted(&[("web", vec![config_map("web", "1")])])
    });
    world.start_agent();
    let left = listed(world, &["ConfigMap/login", "db-1", "Database.example.org/db"]).await;
    world.without("db").await;
    assert!(world.get(DATABASE, "db").await.is_some() && world.get(CONFIG_MAP, "login").await.is_some());

    let unprotected = Patch::Merge(json!({"metadata": {"finalizers": null}}));
    world.api(CLAIM).patch("db-1", &PatchParams::default(), &unprotected).await.unwrap();
    world.lead.delete_claims(left.into_iter().map(|one| one.uid).collect());
    listed(world, &[]).await;
    assert!(world.get(DATABASE, "db").await.is_none() && world.get(CLAIM, "db-1").await.is_none());
}

async fn an_unknown_kind_stays_after_a_move_and_goes_with_its_manifest(world: &mut World) {
    let web = || ("web", vec![config_map("web", "1")]);
    let mut annotated = database("kept");
    annotated["metadata"]["annotations"] = json!({"helm.sh/resource-policy": "keep"});
    let generation = world.publish(&wanted(&[
        ("moved", vec![database("moved"), annotated]),
        ("removed", vec![database("removed")]),
        web(),
    ]));
    world.applied(generation).await;

    let rest = Wanted { removals: vec![("shop", "moved"), ("shop", "removed")], ..wanted(&[web()]) };
    world.publish_changed(&rest, |release, _| release.removals[0].cause = RemovalCause::Moved);

    listed(world, &["Database.example.org/kept", "Database.example.org/moved"]).await;
    world.without("removed").await;
    assert!(world.get(DATABASE, "removed").await.is_none());
    for name in ["kept", "moved"] {
        world.api(DATABASE).delete(name, &Default::default()).await.unwrap();
    }
    listed(world, &[]).await;
}

async fn health_is_read_after_another_application_has_left(world: &mut World) {
    let mut release = wanted(&[("web", vec![database("web")])]);
    release.components.push(("gone", "one", vec![config_map("one", "1")]));
    let generation = world.publish(&release);
    world.applied(generation).await;
    release.components.pop();
    world.publish(&Wanted { removals: vec![("gone", "one")], ..release });
    world.until("the namespace is gone", async || world.get(NAMESPACE, "gone").await.is_none()).await;

    let broken =
        json!({"status": {"conditions": [{"type": "Ready", "status": "False", "reason": "Broken"}]}});
    merge(world, DATABASE, "web", broken).await;

    world.component("web", Health::Reconciling, "Broken").await;
}

async fn events_explain_refused_pods_and_waiting_claims(world: &mut World) {
    let mut set = deployment("set", "1");
    set["kind"] = "StatefulSet".into();
    set["spec"]["template"]["spec"]["hostPID"] = true.into();
    let mut template = set["spec"]["template"].clone();
    template["spec"]["restartPolicy"] = "Never".into();
    let job = json!({"apiVersion": "batch/v1", "kind": "Job", "metadata": {"name": "job"}, "spec": {"template": template}});
    world.publish(&wanted(&[("set", vec![set]), ("job", vec![job]), ("web", vec![claim("dumps")])]));

    for component in ["set", "job"] {
        let status = world.component(component, Health::Reconciling, "FailedCreate").await;
        assert!(status.message.contains("PodSecurity"), "{status:?}");
    }
    world.component("web", Health::Ready, "").await;
    let uid = &world.get(CLAIM, "dumps").await.unwrap()["metadata"]["uid"];
    let event = json!({
        "apiVersion": "v1", "kind": "Event", "metadata": {"name": "dumps"}, "reason": "ProvisioningFailed",
        "involvedObject": {"namespace": "shop", "uid": uid}, "message": "no such class",
    });
    create(world, "Event.v1.", event).await;
    assert!(world.component("web", Health::Reconciling, "NotBound").await.message.ends_with("no such class"));
}

async fn an_account_reads_the_cluster_scoped_kinds_that_it_was_given(world: &mut World) {
    let binding = json!({
        "apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRoleBinding", "metadata": {"name": "shop"},
        "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": "cluster-admin"},
        "subjects": [{"kind": "ServiceAccount", "name": "qonnect", "namespace": "shop"}],
    });
    let bindings: Api<ClusterRoleBinding> = Api::all(world.client.clone());
    bindings.create(&PostParams::default(), &serde_json::from_value(binding).unwrap()).await.unwrap();
    let operator = wanted(&[("operator", vec![definition("Queue", "Namespaced")])]);
    world.publish(&operator);
    world.component("operator", Health::Ready, "").await;

    world.publish(&Wanted {
        removals: vec![("shop", "operator")],
        ..wanted(&[("web", vec![claim("dumps")])])
    });
    world.without("operator").await;
    assert!(world.get(DEFINITION, "queues.example.org").await.is_none());
}

async fn the_owner_of_a_definition_stays_with_the_claims_of_its_kind(world: &mut World) {
    create(world, DEFINITION, definition("Blueprint", "Cluster")).await;
    let blueprint = json!({"apiVersion": "example.org/v1", "kind": "Blueprint", "metadata": {"name": "pg"}});
    world.publish(&wanted(&[("blueprint", vec![blueprint])]));
    world.component("blueprint", Health::Ready, "").await;
    let blueprint = world.get("Blueprint.v1.example.org", "pg").await.unwrap();
    merge(world, DEFINITION, "databases.example.org", owned(json!({}), &blueprint)).await;
    let mut bound = claim("pg-1");
    bound["spec"]["volumeName"] = "pg-1".into();
    create(world, CLAIM, owned(bound, &create(world, DATABASE, database("pg")).await)).await;

    world.publish(&Wanted {
        removals: vec![("shop", "blueprint")],
        ..wanted(&[("web", vec![claim("dumps")])])
    });

    let left = listed(world, &["Blueprint.example.org/pg"]).await;
    assert_eq!(left[0].reason, "it owns the bound claim pg-1");
}

pub(super) fn definition(kind: &str, scope: &str) -> Value {
    let schema = json!({"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": true}});
    let plural = format!("{}s", kind.to_lowercase());
    json!({
        "apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
        "metadata": {"name": format!("{plural}.example.org")},
        "spec": {
            "group": "example.org", "scope": scope, "names": {"kind": kind, "plural": plural},
            "versions": [{"name": "v1", "served": true, "storage": true, "schema": schema}],
        },
    })
}

/// Defines the kind, and lets applications write it. The agent itself may not read it.
async fn define_databases(world: &World) {
    create(world, DEFINITION, definition("Database", "Namespaced")).await;
    let roles: Api<ClusterRole> = Api::all(world.client.clone());
    let mut role = roles.get("qonnect-application").await.unwrap();
    let rule = json!({"apiGroups": ["example.org"], "resources": ["*"], "verbs": ["*"]});
    role.rules.as_mut().unwrap().push(serde_json::from_value::<PolicyRule>(rule).unwrap());
    roles.replace("qonnect-application", &PostParams::default(), &role).await.unwrap();
}

/// Waits until the agent lists exactly these objects as left behind.
async fn listed(world: &World, titles: &[&str]) -> Vec<KeptClaim> {
    world
        .reported(&format!("{titles:?}"), |report| {
            let left = &report.details.kept_claims;
            let found: Vec<String> = left.iter().map(KeptClaim::title).collect();
            if found == titles { Ok(left.clone()) } else { Err(format!("{found:?}")) }
        })
        .await
}

async fn create(world: &World, kind: &str, object: Value) -> Value {
    json!(
        world
            .api(kind)
            .create(&PostParams::default(), &serde_json::from_value(object).unwrap())
            .await
            .unwrap()
    )
}

fn database(name: &str) -> Value {
    json!({"apiVersion": "example.org/v1", "kind": "Database", "metadata": {"name": name}})
}

fn claim(name: &str) -> Value {
    json!({
        "apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": name},
        "spec": {"storageClassName": "local", "accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}},
    })
}

fn owned(mut object: Value, owner: &Value) -> Value {
    let (name, uid) = (&owner["metadata"]["name"], &owner["metadata"]["uid"]);
    object["metadata"]["ownerReferences"] =
        json!([{"apiVersion": owner["apiVersion"], "kind": owner["kind"], "name": name, "uid": uid}]);
    object
}
