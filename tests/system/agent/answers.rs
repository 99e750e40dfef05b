//! An API server that is busy, broken or drops its watches: the agent retries, and loses and deletes nothing.

use kube::api::DeleteParams;
use qonnect_schema::api::Report;
use qonnect_tests::api_proxy::ApiProxy;
use qonnect_tests::control_plane::ControlPlane;
use serde_json::json;

use super::world::{CONFIG_MAP, World, config_map};
use super::{merge, wanted, world_maps};

const MAPS: &str = "/namespaces/shop/configmaps/";

#[tokio::test(flavor = "multi_thread")]
async fn invalid_responses_are_retried() {
    let mut world = World::start(ControlPlane::start_api("agent-answers").await).await;
    let api = world.through_api_proxy().await;
    // Longer pages of large pods would fill the memory of the agent.
    api.refuse("GET", "/pods?&limit=100", 500, 1);
    world.start_agent();
    world.until("a list of pods in pages of 100", async || api.refusals_left() == 0).await;
    let generation = world.publish(&wanted(&[("web", vec![config_map("web", "1"), config_map("db", "1")])]));
    world.applied(generation).await;
    refused_applies_are_retried(&mut world, &api).await;
    refused_deletions_are_retried(&mut world, &api).await;
    a_failed_write_of_the_inventory_is_retried(&mut world, &api).await;
    refused_lists_at_the_start_are_retried(&mut world, &api).await;
    a_watch_expires(&mut world, &api).await;
}

fn told_unavailable(report: &Report) -> bool {
    report.components.iter().any(|component| component.reason == "Unavailable")
}

async fn refused_applies_are_retried(world: &mut World, api: &ApiProxy) {
    for (status, value) in [(429, "2"), (500, "3"), (503, "4")] {
        let before = world.lead.reports();
        api.refuse("PATCH", MAPS, status, 3);
        let generation =
            world.publish(&wanted(&[("web", vec![config_map("web", value), config_map("db", "1")])]));
        world.applied(generation).await;
        assert_eq!(api.refusals_left(), 0, "{status}");
        assert_eq!(world.get(CONFIG_MAP, "web").await.unwrap()["data"]["key"], value);
        // The other errors name a time for the next try, so that the agent's client retries without a report.
        if status == 500 {
            let told = world.lead.all(told_unavailable);
            assert!(told[before..].contains(&true), "it must be reported as temporary");
        }
    }
}

async fn refused_deletions_are_retried(world: &mut World, api: &ApiProxy) {
    for (status, name) in [(429, "first"), (500, "second")] {
        let generation = world.publish(&wanted(&[
            ("web", vec![config_map("web", "4"), config_map("db", "1")]),
            ("gone", vec![config_map(name, "1")]),
        ]));
        world.applied(generation).await;
        api.refuse("DELETE", MAPS, status, 2);
        let mut release = wanted(&[("web", vec![config_map("web", "4"), config_map("db", "1")])]);
        release.removals.push(("shop", "gone"));
        world.publish(&release);
        world.without("gone").await;
        assert_eq!(api.refusals_left(), 0, "{status}");
        assert!(world.get(CONFIG_MAP, name).await.is_none());
    }
}

/// The agent applies nothing that it cannot record first.
async fn a_failed_write_of_the_inventory_is_retried(world: &mut World, api: &ApiProxy) {
    api.refuse("PATCH", "/configmaps/inventory-", 500, 2);
    let new = ("new", vec![config_map("new", "1")]);
    let web = ("web", vec![config_map("web", "4"), config_map("db", "1")]);
    let generation = world.publish(&wanted(&[web, new]));
    world.stalled("the inventory cannot be written").await;
    world.applied(generation).await;
    assert_eq!(api.refusals_left(), 0);
    assert!(world.get(CONFIG_MAP, "new").await.is_some());
}

async fn refused_lists_at_the_start_are_retried(world: &mut World, api: &ApiProxy) {
    let before = world_maps(world).await;
    world.stop_agent();
    merge(world, CONFIG_MAP, "web", json!({"data": {"key": "meddled"}})).await;
    api.refuse("GET", "/configmaps?", 429, 2);
    api.refuse("GET", "/configmaps?", 500, 2);
    world.start_agent();
    world
        .until("the drift is repaired", async || {
            world.get(CONFIG_MAP, "web").await.unwrap()["data"]["key"] == "4"
        })
        .await;
    assert_eq!(api.refusals_left(), 0);
    let names = |maps: Vec<(String, String)>| maps.into_iter().map(|(name, _)| name).collect::<Vec<_>>();
    assert_eq!(names(world_maps(world).await), names(before));
}

/// The agent lists again and so finds the changes that it has missed.
async fn a_watch_expires(world: &mut World, api: &ApiProxy) {
    world
        .reported("at rest", |report| report.stalled.is_empty().then_some(()).ok_or(report.stalled.clone()))
        .await;
    for round in ["once", "twice"] {
        api.hold_lists("/configmaps?");
        api.expire_watches();
        world.until("the agent lists again", async || api.lists_held() > 0).await;
        merge(world, CONFIG_MAP, "web", json!({"data": {"key": round}})).await;
        world.api(CONFIG_MAP).delete("db", &DeleteParams::default()).await.unwrap();
        api.release_lists();
        world
            .until("both are repaired", async || {
                let value =
                    async |name| world.get(CONFIG_MAP, name).await.map(|map| map["data"]["key"].clone());
                value("web").await == Some("4".into()) && value("db").await == Some("1".into())
            })
            .await;
    }
}
