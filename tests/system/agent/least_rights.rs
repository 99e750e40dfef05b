//! The agent with the shipped rights: it applies applications, and neither it nor they can take over the cluster.

use k8s_openapi::api::core::v1::{ConfigMap, Namespace, Pod, Secret, ServiceAccount};
use k8s_openapi::api::rbac::v1::RoleBinding;
use kube::api::{Api, DeleteParams, ListParams, Patch, PatchParams, PostParams};
use qonnect_schema::documents::snapshot::Health;
use qonnect_tests::control_plane::ControlPlane;
use qonnect_tests::installed::{install, log_in};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::wanted;
use super::world::{World, config_map};
use crate::kind_clusters;

const AGENT: &str = "system:serviceaccount:qonnect-system:agent";
const SHOP: &str = "system:serviceaccount:shop:qonnect";

fn object<T: DeserializeOwned>(value: Value) -> T {
    serde_json::from_value(value).unwrap()
}

/// Panics unless the API server has refused a request for lack of rights.
fn is_refused<T: std::fmt::Debug>(what: &str, answer: Result<T, kube::Error>) {
    match answer {
        Err(kube::Error::Api(status)) if matches!(status.code, 403 | 422) => {}
        answer => panic!("{what}: {answer:?}"),
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_agent_applies_applications_and_cannot_take_over_the_cluster() {
    let mut world = World::without_rights(ControlPlane::start_api("agent-least-rights").await).await;
    // No audit, because this test sends forbidden requests in the agent's name.
    let kubeconfig = install(&world.plane.kubeconfig_path(), false).await;
    world.configure(|config| config["kubeconfig"] = kubeconfig.to_str().into());
    let secret = |word: &str| json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "key"}, "stringData": {"word": word}});
    // An application may have objects in a namespace that a person has opened for agents.
    let open = json!({"metadata": {"name": "open", "labels": {"qonnect.io/allowed": "true"}}});
    let namespaces: Api<Namespace> = Api::all(world.client.clone());
    namespaces.create(&PostParams::default(), &object(open)).await.unwrap();
    let mut outside = config_map("outside", "1");
    outside["metadata"]["namespace"] = "open".into();
    world.publish(&wanted(&[("web", vec![config_map("web", "1"), secret("first"), outside])]));
    // Before the first apply, there are no accounts yet.
    let (status, said) = world.ask("check");
    assert_eq!((status, said.contains("MISSING")), (Some(0), false), "{said}");
    assert!(said.contains("qonnect-application: get, bind"), "{said}");
    let (status, said) = world.ask("diff");
    assert_eq!((status, said.contains("create  Secret shop/key")), (Some(1), true), "{said}");
    assert!(!said.contains("error"), "{said}");

    world.start_agent();
    world.component("web", Health::Ready, "").await;
    Api::<ConfigMap>::namespaced(world.client.clone(), "open").get("outside").await.unwrap();
    let labels = namespaces.get("shop").await.unwrap().metadata.labels.unwrap();
    assert_eq!(labels["pod-security.kubernetes.io/enforce"], "baseline");

    // A change by hand is corrected, although the agent may not watch Secrets.
    let secrets: Api<Secret> = Api::namespaced(world.client.clone(), "shop");
    let by_hand = Patch::Merge(json!({"stringData": {"word": "changed"}}));
    secrets.patch("key", &PatchParams::default(), &by_hand).await.unwrap();
    world
        .until("the Secret is corrected", async || {
            secrets.get("key").await.unwrap().data.unwrap()["word"].0 == b"first"
        })
        .await;

    // What the agent itself can do with its rights.
    let agent = world.plane.client_as(AGENT).await;
    let params = PostParams::default();
    let system = "kube-system";
    is_refused("all Secrets", Api::<Secret>::all(agent.clone()).list(&ListParams::default()).await);
    is_refused("a Secret", Api::<Secret>::namespaced(agent.clone(), "shop").get("key").await);
    let pod = json!({"metadata": {"name": "x"}, "spec": {"serviceAccountName": "root", "containers": [{"name": "x", "image": "x"}]}});
    is_refused(
        "a pod",
        Api::<Pod>::namespaced(agent.clone(), system).create(&params, &object(pod.clone())).await,
    );
    let binding = json!({
        "metadata": {"name": "x"},
        "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": "qonnect-application"},
        "subjects": [{"kind": "ServiceAccount", "name": "qonnect", "namespace": "shop"}],
    });
    let bindings = |namespace| Api::<RoleBinding>::namespaced(agent.clone(), namespace);
    // An API server applies a new ValidatingAdmissionPolicy after some seconds only.
    let dry = PostParams { dry_run: true, ..PostParams::default() };
    let binds = async || bindings(system).create(&dry, &object(binding.clone())).await.is_ok();
    world.until("the policies are in force", async || !binds().await).await;
    is_refused("a binding elsewhere", bindings(system).create(&params, &object(binding.clone())).await);
    let mut root = binding;
    root["roleRef"]["name"] = "cluster-admin".into();
    is_refused("another role", bindings("shop").create(&params, &object(root)).await);
    let label = Patch::Merge(json!({"metadata": {"labels": {"app.kubernetes.io/managed-by": "qonnect"}}}));
    let seen = Api::<Namespace>::all(agent.clone());
    is_refused("another namespace", seen.patch(system, &PatchParams::default(), &label).await);
    is_refused("its deletion", seen.delete(system, &Default::default()).await);

    // What it can do by way of the accounts that it can use.
    let account = |name: &str| object::<ServiceAccount>(json!({"metadata": {"name": name}}));
    let accounts = Api::<ServiceAccount>::namespaced(world.client.clone(), system);
    accounts.create(&params, &account("qonnect")).await.unwrap();
    accounts.create(&params, &account("root")).await.unwrap();
    for (user, namespace) in
        [("system:serviceaccount:kube-system:qonnect", system), (SHOP, system), (SHOP, "default")]
    {
        let other = world.plane.client_as(user).await;
        is_refused(
            user,
            Api::<Secret>::namespaced(other.clone(), namespace).list(&ListParams::default()).await,
        );
        let map = json!({"metadata": {"name": "x"}});
        is_refused(user, Api::<ConfigMap>::namespaced(other, namespace).create(&params, &object(map)).await);
    }
    let shop = world.plane.client_as(SHOP).await;
    let mut privileged = pod;
    privileged["spec"] = json!({"hostPID": true, "containers": [{"name": "x", "image": "x", "securityContext": {"privileged": true}}]});
    is_refused("the node", Api::<Pod>::namespaced(shop, "shop").create(&params, &object(privileged)).await);

    let mut release = wanted(&[]);
    release.removals = vec![("shop", "web")];
    world.publish(&release);
    world.without("web").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_installation_of_version_1_goes_on_and_gets_accounts_with_the_new_rights() {
    let mut world = World::without_rights(ControlPlane::start_api("agent-earlier-rights").await).await;
    kind_clusters::install(&world.client, &["../tests/versions/6820aab-rbac.yaml"]).await;
    world.reach_by(&log_in(&world.plane.kubeconfig_path()).await);
    world.publish(&wanted(&[("web", vec![config_map("web", "1")])]));
    world.start_agent();
    world.component("web", Health::Ready, "").await;
    assert!(world.agent_log().contains("writes the objects of all applications with its own rights"));
    world.stop_agent();

    kind_clusters::install(&world.client, &["agent/rbac.yaml"]).await;
    world.start_agent();
    world.publish(&wanted(&[("web", vec![config_map("web", "2")])]));
    world.applied(2).await;
    let shop = Api::<ConfigMap>::namespaced(world.client.clone(), "shop");
    assert_eq!(shop.get("web").await.unwrap().data.unwrap()["key"], "2");
    let accounts = Api::<ServiceAccount>::namespaced(world.client.clone(), "shop");
    accounts.get("qonnect").await.expect("the agent has made the account");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_namespace_that_was_deleted_comes_back_with_its_account_and_its_limits() {
    let mut world = World::start(ControlPlane::start("agent-namespace").await).await;
    world.publish(&wanted(&[("web", vec![config_map("web", "1")])]));
    world.start_agent();
    world.component("web", Health::Ready, "").await;
    let namespaces: Api<Namespace> = Api::all(world.client.clone());
    let before = namespaces.get("shop").await.unwrap().metadata.uid;
    namespaces.delete("shop", &DeleteParams::default()).await.unwrap();
    let configuration: Api<ConfigMap> = Api::namespaced(world.client.clone(), "shop");
    world
        .until("the namespace is there again, with its objects", async || {
            let namespace = namespaces.get_opt("shop").await.unwrap();
            namespace.is_some_and(|namespace| namespace.metadata.uid != before)
                && configuration.get_opt("web").await.unwrap().is_some()
        })
        .await;
    let labels = namespaces.get("shop").await.unwrap().metadata.labels.unwrap();
    assert_eq!(labels["pod-security.kubernetes.io/enforce"], "baseline");
    assert!(!world.agent_log().contains("cannot patch resource"), "{}", world.agent_log());
}
