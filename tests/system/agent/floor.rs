//! The admission policy holds the floor of pod security, whatever is done with the agent's account.

use k8s_openapi::api::core::v1::Namespace;
use kube::api::{Api, Patch, PatchParams};
use qonnect_schema::layout::POD_SECURITY;
use qonnect_tests::control_plane::ControlPlane;
use serde_json::json;

use super::world::World;

/// Applies a namespace of the agent with a level, or without one. Returns whether the API server accepts that.
async fn sets(namespaces: &Api<Namespace>, name: &str, level: Option<&str>, params: &PatchParams) -> bool {
    let mut labels = json!({"app.kubernetes.io/managed-by": "qonnect"});
    if let Some(level) = level {
        labels[POD_SECURITY] = level.into();
    }
    let namespace =
        json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name, "labels": labels}});
    namespaces.patch(name, params, &Patch::Apply(namespace)).await.is_ok()
}

#[tokio::test(flavor = "multi_thread")]
async fn the_account_of_the_agent_cannot_lower_pod_security() {
    let mut world = World::start(ControlPlane::start_api("agent-floor").await).await;
    world.expect_refusals("namespaces");
    let agent: Api<Namespace> =
        Api::all(world.plane.client_as("system:serviceaccount:qonnect-system:agent").await);
    let (real, dry) = (PatchParams::apply("qonnect"), PatchParams::apply("qonnect").dry_run());
    // An API server applies new rights and policies after some seconds only.
    world.until("the rights are in force", async || sets(&agent, "new", Some("baseline"), &dry).await).await;
    world
        .until("the policy is in force", async || !sets(&agent, "new", Some("privileged"), &dry).await)
        .await;
    assert!(!sets(&agent, "new", None, &real).await);

    // A namespace from before the policy may stay as it is, and may rise.
    assert!(sets(&Api::all(world.client.clone()), "old", Some("privileged"), &real).await);
    for (level, is_accepted) in [
        (Some("privileged"), true),
        (None, true),
        (Some("restricted"), true),
        (Some("baseline"), true),
        (Some("privileged"), false),
        (None, false),
    ] {
        assert_eq!(sets(&agent, "old", level, &real).await, is_accepted, "{level:?}");
    }
}
