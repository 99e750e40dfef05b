//! Proxies between the agent, the API server and Git.

use std::path::Path;

use qonnect_tests::api_proxy::ApiProxy;
use qonnect_tests::proxy::Proxy;
use serde_json::{Value, json};

use super::World;

impl World {
    /// Puts proxies between the agent and both the API server and Git, from its next start on.
    pub(in super::super) async fn through_proxies(&self) -> (Proxy, Proxy) {
        let mut kubeconfig = self.kubeconfig();
        let server = &mut kubeconfig["clusters"][0]["cluster"]["server"];
        let address = server.as_str().unwrap().trim_start_matches("https://").parse().unwrap();
        let (api, git) = (Proxy::start(address).await, Proxy::start(self.address).await);
        *server = format!("https://{}", api.address).into();
        self.reach_by(&kubeconfig);
        self.configure(|config| {
            config["repository"]["url"] = format!("http://{}/fleet.git", git.address).into();
        });
        (api, git)
    }

    /// Puts a proxy that can return errors between the agent and the API server, from its next start on.
    pub(in super::super) async fn through_api_proxy(&self) -> ApiProxy {
        let api = ApiProxy::start(&self.plane.kubeconfig_path()).await;
        let mut kubeconfig = self.kubeconfig();
        kubeconfig["clusters"][0]["cluster"] = json!({"server": format!("http://{}", api.address)});
        self.reach_by(&kubeconfig);
        api
    }

    /// Returns the kubeconfig of the agent.
    pub(in super::super) fn kubeconfig(&self) -> Value {
        let read = |path: &Path| serde_json::from_slice::<Value>(&std::fs::read(path).unwrap()).unwrap();
        read(read(&self.path("agent.yaml"))["kubeconfig"].as_str().unwrap().as_ref())
    }

    /// Sets the kubeconfig of the agent for its next start.
    pub(in super::super) fn reach_by(&self, kubeconfig: &Value) {
        let path = self.folder.join("kubeconfig");
        std::fs::write(&path, kubeconfig.to_string()).unwrap();
        self.configure(|config| config["kubeconfig"] = path.to_str().into());
    }
}
