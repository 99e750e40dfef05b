//! The agents of a world.

use std::path::Path;
use std::process::Command;

use serde_json::json;

use super::{DEPLOY, World, configured};
use crate::installed::{Audit, install};

impl World {
    /// Starts the agent of a real cluster, with the rights of `qonnect join`.
    pub async fn join(&mut self, cluster: &str, administrator: &Path) {
        let kubeconfig = install(administrator, !self.trusted.is_empty()).await;
        self.start_agent(cluster, &kubeconfig);
    }

    /// Starts the agent of a cluster with this kubeconfig.
    pub fn start_agent(&mut self, cluster: &str, kubeconfig: &Path) {
        self.audits.extend(Audit::of(kubeconfig));
        let command = self.agent(cluster, kubeconfig, &self.url(), self.host.url());
        self.launch_agent(cluster, command);
    }

    /// Returns the command that starts the agent of a cluster with these addresses of the lead and the repository.
    pub fn agent(&self, cluster: &str, kubeconfig: &Path, lead: &str, repository: &str) -> Command {
        let others = self.peers.iter().skip(1).filter_map(|peer| peer["api"].as_str());
        let leads: Vec<&str> = std::iter::once(lead).chain(others).collect();
        let name = format!("agent-{cluster}");
        let mut config = json!({
            "cluster": cluster, "data": self.folder.join(&name), "leads": leads,
            "repository": {"url": repository, "branch": DEPLOY},
            "kubeconfig": kubeconfig,
        });
        if !self.trusted.is_empty() {
            config["trusted"] = json!(self.trusted);
        }
        if let Some(trust) = &self.trust {
            config["repository"]["signers"] = json!({"allowed": trust.leads});
        }
        configured(self.programs.agent.clone(), &[], &self.folder.join(format!("{name}.yaml")), &config)
    }

    /// Runs `qonnect-agent check` with the configuration of a cluster's agent. Returns whether all is well, and what it says.
    pub fn check_agent(&self, cluster: &str) -> (bool, String) {
        let config = self.folder.join(format!("agent-{cluster}.yaml"));
        let mut command = Command::new(&self.programs.agent);
        let output = command.arg("--config").arg(config).arg("check").output().expect("the agent starts");
        (output.status.success(), String::from_utf8_lossy(&output.stdout).into_owned())
    }

    pub fn launch_agent(&mut self, cluster: &str, command: Command) {
        let agent = self.launch(&format!("agent-{cluster}"), command);
        self.agents.insert(cluster.into(), agent);
    }

    /// Kills the agent of a cluster at once.
    pub fn kill_agent(&mut self, cluster: &str) {
        self.agents.remove(cluster);
    }

    /// Deletes the data of the agent of a cluster, which does not run.
    pub fn lose_agent_disk(&self, cluster: &str) {
        assert!(!self.agents.contains_key(cluster), "a running agent uses its folder");
        std::fs::remove_dir_all(self.folder.join(format!("agent-{cluster}"))).expect("it has a data folder");
    }

    /// Returns the process id of the agent of a cluster.
    pub fn agent_id(&self, cluster: &str) -> u32 {
        self.agents[cluster].id()
    }
}
