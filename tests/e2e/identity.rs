//! A cluster gets the agent of another name, is renamed, and is rebuilt. Nothing that runs is deleted without a person's word.

use std::collections::BTreeMap;

use k8s_openapi::api::apps::v1::Deployment;
use kube::{Api, ResourceExt};
use qonnect::api::client::{Client, Options};
use qonnect_schema::api::LeftClaim;
use qonnect_tests::control_plane::ControlPlane;
use qonnect_tests::folder;
use qonnect_tests::kubelet::{Kubelets, NodeSpec};
use qonnect_tests::process::Process;
use qonnect_tests::wait::wait_for;
use qonnect_tests::world::World;

use crate::fleet::{Fleet, PATIENCE, fleet};

const APPLICATION: &str = "apps/bookinfo/application.yaml";

#[tokio::test]
async fn a_cluster_keeps_its_applications_under_another_name() {
    let fleet = fleet().await;
    let mut world = fleet.world_with_bookinfo("identity").await;
    let before = deployments(&fleet, "fog-energy").await;
    world.checkout.write(
        "clusters/home.yaml",
        "apiVersion: qonnect.io/v1alpha1\nkind: Cluster\nmetadata: {name: home}\nspec: {tier: fog}\n",
    );
    world.checkout.edit(
        APPLICATION,
        "  components:\n",
        "  pin: {reviews: home, ratings: home}\n  components:\n",
    );
    world.push("fog-energy is called home").await;
    world.kill_agent("fog-energy");

    let command = || world.agent("home", &fleet.kubeconfig("fog-energy"), &world.url(), world.repository());
    let mut refused =
        Process::start("agent", command(), &folder::fresh("refused").join("agent.log")).unwrap();
    let status = wait_for("its end", PATIENCE, async || refused.ended().ok_or_else(|| refused.tail())).await;
    assert!(!status.success() && refused.log().contains("`renamedFrom: fog-energy`"), "{}", refused.tail());

    let agent = command();
    let config = agent.get_args().last().unwrap();
    let renamed =
        std::fs::read_to_string(config).unwrap().replacen('{', r#"{"renamedFrom": "fog-energy", "#, 1);
    std::fs::write(config, renamed).unwrap();
    world.launch_agent("home", agent);
    event(&world, "ClusterRenamed").await;
    // One component goes elsewhere, so that its copy is left without an agent.
    world.checkout.edit(APPLICATION, "pin: {", "pin: {details: fog-cost, ");
    world.checkout.edit("clusters/fog-energy.yaml", "\nspec:\n", "\nspec:\n  fenced: true\n");
    world.push("the old name ends").await;
    event(&world, "UnmanagedCopy").await;
    wait_for("the new places", PATIENCE, async || {
        let places = world.settled(PATIENCE).await;
        if places.values().all(|cluster| cluster != "fog-energy") {
            Ok(())
        } else {
            Err(format!("{places:?}"))
        }
    })
    .await;
    assert_eq!(deployments(&fleet, "fog-energy").await, before);

    let client = Client::new(&Options { leads: vec![world.url()], ..Options::default() }).unwrap();
    let left = client.list::<LeftClaim>().await.unwrap().items;
    assert!(left.iter().all(|one| one.claim.component == "details"), "{left:?}");
    client.delete_claims("home", left.into_iter().map(|one| one.claim.uid).collect()).await.unwrap();
    wait_for("the end of the unmanaged copy", PATIENCE, async || {
        let found = deployments(&fleet, "fog-energy").await;
        if found.contains_key("details-v1") { Err(world.tails()) } else { Ok(()) }
    })
    .await;
}

#[tokio::test]
async fn a_rebuilt_cluster_gets_its_applications_again() {
    let fleet = fleet().await;
    let mut world = fleet.world_with_bookinfo("rebuilt").await;
    let plane = ControlPlane::start_api("rebuilt").await;
    let node = NodeSpec::new("new", "8", "16Gi");
    let _kubelets = Kubelets::start(&plane.kubeconfig_path(), vec![node]).await;

    world.kill_agent("cloud-energy");
    world.lose_agent_disk("cloud-energy");
    world.join("cloud-energy", &plane.kubeconfig_path()).await;

    event(&world, "ClusterRebuilt").await;
    let deployments: Api<Deployment> = Api::namespaced(plane.client().await, "bookinfo");
    wait_for("productpage", PATIENCE, async || {
        deployments.get("productpage-v1").await.map_err(|_| world.tails())
    })
    .await;
}

/// Returns the UID and the generation of each Deployment on a control plane.
async fn deployments(fleet: &Fleet, cluster: &str) -> BTreeMap<String, (Option<String>, Option<i64>)> {
    let all = Api::<Deployment>::all(fleet.client(cluster).await).list(&Default::default()).await.unwrap();
    all.iter().map(|one| (one.name_any(), (one.uid(), one.metadata.generation))).collect()
}

async fn event(world: &World, reason: &str) {
    wait_for(reason, PATIENCE, async || {
        let events = world.events().await?;
        if events.iter().any(|event| event.reason == reason) { Ok(()) } else { Err(world.tails()) }
    })
    .await;
}
