//! ServiceExports on clusters that serve them in an API group of their own.

use kube::api::PostParams;
use qonnect_schema::layout::SERVICES;
use qonnect_tests::control_plane::ControlPlane;
use serde_json::json;

use super::operators::definition;
use super::wanted;
use super::world::{DEFINITION, World, config_map};

#[tokio::test(flavor = "multi_thread")]
async fn the_shipped_rights_let_an_agent_export_services_on_gke_and_azure() {
    for (cloud, group) in [("gke", "net.gke.io"), ("azure", "networking.fleet.azure.com")] {
        let mut world = World::start(ControlPlane::start_api(&format!("agent-{cloud}")).await).await;
        let mut exports = definition("ServiceExport", "Namespaced");
        exports["metadata"]["name"] = format!("serviceexports.{group}").into();
        exports["spec"]["group"] = group.into();
        let exports = serde_json::from_value(exports).unwrap();
        world.api(DEFINITION).create(&PostParams::default(), &exports).await.unwrap();
        // The agent looks for the group when it starts.
        let version = format!("{group}/v1");
        world
            .until("the kind is served", async || {
                let served = world.client.list_api_group_resources(&version).await;
                let groups = world.client.list_api_groups().await;
                served.is_ok_and(|served| !served.resources.is_empty())
                    && groups.is_ok_and(|all| all.groups.iter().any(|one| one.name == group))
            })
            .await;
        world.start_agent();

        let export = json!({"apiVersion": "multicluster.x-k8s.io/v1alpha1", "kind": "ServiceExport", "metadata": {"name": "web"}});
        let release = wanted(&[("web", vec![config_map("web", "1")]), (SERVICES, vec![export])]);
        world.publish(&release);
        let kind = format!("ServiceExport.v1.{group}");
        world.until("the export", async || world.get(&kind, "web").await.is_some()).await;
    }
}
