//! An agent behind a proxy: it reaches the API server, Git and the leads through it, except for those that `NO_PROXY` names.
//!
//! All servers run on this machine. The proxy is not used for them at 127.0.0.1, so the agent calls them at 0.0.0.0, which leads to the same place.

use kube::config::Kubeconfig;
use qonnect_tests::control_plane::ControlPlane;
use qonnect_tests::http_proxy::HttpProxy;

use super::wanted;
use super::world::{CONFIG_MAP, World, config_map};

const ELSEWHERE: &str = "0.0.0.0";

async fn is_applied(world: &World, value: &str) {
    let is_there =
        async || world.get(CONFIG_MAP, "web").await.is_some_and(|object| object["data"]["key"] == value);
    world.until(&format!("the value {value}"), is_there).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_proxy_is_used_for_all_servers_but_those_of_this_machine_and_of_no_proxy() {
    let mut world = World::start(ControlPlane::start_api("agent-proxy").await).await;
    let proxy = HttpProxy::start(&world.path("tinyproxy")).await;
    let mut kubeconfig = Kubeconfig::from_yaml(&world.kubeconfig().to_string()).unwrap();
    let cluster = kubeconfig.clusters[0].cluster.as_mut().unwrap();
    let api = cluster.server.as_ref().unwrap().rsplit(':').next().unwrap().parse().unwrap();
    cluster.server = Some(format!("https://{ELSEWHERE}:{api}"));
    cluster.tls_server_name = Some("kubernetes".into());
    std::fs::write(world.path("kubeconfig"), serde_json::to_string(&kubeconfig).unwrap()).unwrap();
    let (lead, git) = (world.lead.address.port(), world.git_port());
    let near = std::fs::read_to_string(world.path("agent.yaml")).unwrap();
    let environment = |no_proxy: &str| {
        let names = ["HTTPS_PROXY", "HTTP_PROXY"].map(|name| (name, proxy.url()));
        names.into_iter().chain([("NO_PROXY", no_proxy.to_owned())]).collect::<Vec<_>>()
    };

    // Servers on this machine are called directly.
    world.publish(&wanted(&[("web", vec![config_map("web", "1")])]));
    world.start_agent_with(&environment(""));
    is_applied(&world, "1").await;
    assert!(!proxy.log().contains("127.0.0.1:"), "{}", proxy.log());
    world.stop_agent();

    // Servers elsewhere are called directly if `NO_PROXY` names them. An empty item, as after a last comma, does no harm.
    let kubeconfig = world.path("kubeconfig");
    world.configure(|config| {
        *config = serde_json::from_str(&near.replace("127.0.0.1", ELSEWHERE)).unwrap();
        config["kubeconfig"] = kubeconfig.to_str().unwrap().into();
    });
    world.publish(&wanted(&[("web", vec![config_map("web", "2")])]));
    world.start_agent_with(&environment("example.org,0.0.0.0/8,"));
    is_applied(&world, "2").await;
    assert!(
        ![api, lead, git].into_iter().any(|port| proxy.has_seen(&format!("{ELSEWHERE}:{port}"))),
        "{}",
        proxy.log()
    );
    world.stop_agent();

    // All others are called through the proxy.
    world.publish(&wanted(&[("web", vec![config_map("web", "3")])]));
    world.start_agent_with(&environment("example.org"));
    is_applied(&world, "3").await;
    assert!(
        [api, lead, git].into_iter().all(|port| proxy.has_seen(&format!("{ELSEWHERE}:{port}"))),
        "{}",
        proxy.log()
    );
}
