//! Several agents of one cluster: one acts, and the others take over with its release.

use std::process::Command;

use k8s_openapi::api::coordination::v1::Lease;
use k8s_openapi::api::core::v1::Secret;
use kube::api::{Api, DeleteParams, Patch, PatchParams};
use qonnect_tests::control_plane::ControlPlane;
use qonnect_tests::process::{Process, send_signal};
use qonnect_tests::programs;
use qonnect_tests::proxy::Fault;
use qonnect_tests::wait::wait_for;
use serde_json::{Value, json};

use super::wanted;
use super::world::{CONFIG_MAP, PATIENCE, World, config_map};

const HOME: &str = "qonnect-system";
const COPY: &str = "qonnect-release";

/// Starts an agent with a data folder of its own, as in a pod.
fn start(world: &World, name: &str, folder: &str) -> Process {
    let mut command = Command::new(programs::agent());
    command.arg("--config").arg(world.path("agent.yaml")).arg("--data").arg(world.path(folder));
    command.args(["--elect-as", name]);
    Process::start(name, command, &world.path(&format!("{folder}.log"))).unwrap()
}

async fn logs(agent: &Process, text: &str) {
    wait_for(text, PATIENCE, async || if agent.log().contains(text) { Ok(()) } else { Err(agent.tail()) })
        .await;
}

async fn ends(agent: &mut Process) {
    wait_for("the end of an agent", PATIENCE, async || agent.ended().ok_or_else(|| agent.tail())).await;
}

/// Waits until an agent registers with a higher incarnation, and returns that.
async fn registers_after(world: &World, agent: &Process, before: u64) -> u64 {
    wait_for("a newer registration", PATIENCE, async || {
        let incarnation = world.lead.registration().map(|registration| registration.incarnation);
        incarnation.filter(|incarnation| *incarnation > before).ok_or_else(|| agent.tail())
    })
    .await
}

async fn holder(world: &World) -> Option<String> {
    let leases: Api<Lease> = Api::namespaced(world.client.clone(), HOME);
    leases.get("qonnect-agent").await.unwrap().spec.unwrap().holder_identity
}

/// Waits until the Secret has another copy of the release than `before`, and returns its data.
async fn copy_after(world: &World, agent: &Process, before: &Value) -> Value {
    let secrets: Api<Secret> = Api::namespaced(world.client.clone(), HOME);
    wait_for("a new copy in the cluster", PATIENCE, async || {
        let data = json!(secrets.get(COPY).await.unwrap().data);
        if data.is_null() || data == *before { Err(agent.tail()) } else { Ok(data) }
    })
    .await
}

#[tokio::test(flavor = "multi_thread")]
async fn the_standby_takes_over_from_an_agent_that_is_frozen() {
    let mut world = World::start(ControlPlane::start_api("agent-standby").await).await;
    let generation = world.publish(&wanted(&[("web", vec![config_map("web", "1")])]));
    let mut first = start(&world, "first", "first");
    world.applied(generation).await;
    let before = registers_after(&world, &first, 0).await;
    let mut second = start(&world, "second", "second");
    logs(&second, "this agent stands by").await;
    assert_eq!(world.lead.registration().unwrap().incarnation, before, "the standby does not register");

    send_signal(first.id(), "STOP");
    registers_after(&world, &second, before).await;
    let generation = world.publish(&wanted(&[("web", vec![config_map("web", "2")])]));
    world.applied(generation).await;

    // To the first agent, the new value looks like drift.
    send_signal(first.id(), "CONT");
    ends(&mut first).await;
    assert!(first.log().contains("another agent has taken over"), "{}", first.tail());
    assert_eq!(world.get(CONFIG_MAP, "web").await.unwrap()["data"]["key"], "2");
    assert_eq!(holder(&world).await.as_deref(), Some("second"));

    send_signal(second.id(), "TERM");
    ends(&mut second).await;
    assert_eq!(holder(&world).await, None);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_agent_that_restarts_while_the_api_server_is_away_sends_heartbeats_and_keeps_its_lease() {
    let mut world = World::start(ControlPlane::start_api("agent-standby-outage").await).await;
    let (api, _git) = world.through_proxies().await;
    let generation = world.publish(&wanted(&[("web", vec![config_map("web", "1")])]));
    let mut agent = start(&world, "only", "only");
    world.applied(generation).await;
    let before = registers_after(&world, &agent, 0).await;

    api.set(Fault::Silence);
    logs(&agent, "the Lease cannot be read or written").await;
    assert!(agent.ended().is_none(), "{}", agent.tail());
    agent.kill();
    let mut agent = start(&world, "only", "only");
    registers_after(&world, &agent, before).await;

    api.set(Fault::None);
    let generation = world.publish(&wanted(&[("web", vec![config_map("web", "2")])]));
    world.applied(generation).await;
    assert!(agent.ended().is_none(), "{}", agent.tail());
}

/// An API server that is starting refuses everybody for a moment.
#[tokio::test(flavor = "multi_thread")]
async fn an_agent_that_is_refused_for_a_moment_neither_acts_alone_nor_gives_up_the_accounts() {
    let mut world = World::start(ControlPlane::start_api("agent-standby-refused").await).await;
    let api = world.through_api_proxy().await;
    api.refuse("GET", "/leases/", 403, 2);
    api.refuse("GET", "/clusterroles/", 403, 1);
    let generation = world.publish(&wanted(&[("web", vec![config_map("web", "1")])]));
    let agent = start(&world, "only", "only");

    registers_after(&world, &agent, 0).await;
    assert_eq!(holder(&world).await.as_deref(), Some("only"));
    world.applied(generation).await;
    assert_eq!(api.refusals_left(), 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_new_pod_knows_the_release_without_git_and_leads_but_takes_no_older_one() {
    let mut world = World::start(ControlPlane::start_api("agent-stored").await).await;
    let generation = world.publish(&wanted(&[("web", vec![config_map("web", "1")])]));
    let mut first = start(&world, "first", "first");
    world.applied(generation).await;
    let older = copy_after(&world, &first, &Value::Null).await;
    let generation =
        world.publish(&wanted(&[("web", vec![config_map("web", "1"), config_map("more", "1")])]));
    world.applied(generation).await;
    copy_after(&world, &first, &older).await;
    let shop = world.plane.client_as("system:serviceaccount:shop:qonnect").await;
    assert!(Api::<Secret>::namespaced(shop, HOME).get(COPY).await.is_err(), "applications cannot read it");

    first.kill();
    world.cut_off();
    world.api(CONFIG_MAP).delete("more", &DeleteParams::default()).await.unwrap();
    let mut second = start(&world, "second", "second");
    world.until("the object is back", async || world.get(CONFIG_MAP, "more").await.is_some()).await;

    second.kill();
    let secrets: Api<Secret> = Api::namespaced(world.client.clone(), HOME);
    secrets.patch(COPY, &PatchParams::default(), &Patch::Merge(json!({"data": older}))).await.unwrap();
    let third = start(&world, "second", "third");
    logs(&third, "the copy in the cluster is not used").await;
    assert!(world.get(CONFIG_MAP, "more").await.is_some());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_release_that_is_too_large_for_the_secret_is_applied_with_a_warning() {
    let mut world = World::start(ControlPlane::start_api("agent-not-stored").await).await;
    let mut number = 1_u64;
    let mut noise = |name| {
        let mut text = String::new();
        for _ in 0..90_000 {
            number = number.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
            text += &format!("{:08x}", number >> 32);
        }
        config_map(name, &text)
    };
    let generation = world.publish(&wanted(&[("web", vec![noise("a"), noise("b"), noise("c")])]));
    let _agent = start(&world, "only", "only");
    world.applied(generation).await;
    world.event("ReleaseNotStored", "more than 1000000 bytes").await;
}
