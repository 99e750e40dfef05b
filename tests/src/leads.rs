//! A group of leads as real processes, with a Git server that users push to.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use qonnect::api::client::{Client, Options};
use qonnect_schema::api::{LeadRole, LeadView, RevisionRecord};
use serde_json::{Value, json};

use crate::fake_agents::{self, Acknowledged, FakeAgents};
use crate::folder;
use crate::git::{Checkout, GitHost, HistoryEntry};
use crate::network::Network;
use crate::ports::free_ports;
use crate::process::{Process, run_command, send_signal};
use crate::programs::{self, Programs};
use crate::proxy::Proxy;
use crate::wait::wait_for;
use crate::world::DEPLOY;

/// The longest wait for an election or a start of a lead, on a machine that is very busy.
pub const PATIENCE: Duration = Duration::from_secs(60);

/// The ports of leads that have an address of their own.
const PEER_PORT: u16 = 7481;
pub const API_PORT: u16 = 7480;

#[derive(Debug)]
pub struct Leads {
    folder: PathBuf,
    pub host: GitHost,
    pub checkout: Checkout,
    peers: Vec<Value>,
    secured: bool,
    /// The network, if each lead has an address of its own.
    network: Option<Network>,
    /// The proxy between the leads and the Git server. Leads with an address of their own cannot reach the Git server
    /// without it, because it listens on loopback.
    git: Option<Proxy>,
    /// The configuration of all leads, except for their names and addresses.
    pub config: Value,
    /// Environment variables of all leads.
    pub environment: BTreeMap<&'static str, String>,
    /// The programs of the leads that do not run the version under test.
    versions: BTreeMap<String, Programs>,
    running: BTreeMap<String, Process>,
}

impl Leads {
    /// Prepares a repository with the clusters of the example. No lead runs yet.
    pub fn new(name: &str, count: usize) -> Self {
        rustls::crypto::aws_lc_rs::default_provider().install_default().ok();
        let folder = folder::fresh(name);
        let repositories = folder.join("repositories");
        std::fs::create_dir(&repositories).expect("the folder of the test is writable");
        let host = GitHost::start(&repositories);
        let checkout = Checkout::new(host.url());
        checkout.copy_testbed();
        checkout.remove("apps");
        std::fs::remove_dir_all(checkout.folder().join("apps")).ok();
        checkout.push("A fleet");
        let ports = free_ports(2 * count);
        let peers = (1..=count).map(|node| {
            json!({
                "name": format!("lead-{node}"), "node": node,
                "peer": format!("127.0.0.1:{}", ports[2 * node - 2]),
                "api": format!("http://127.0.0.1:{}", ports[2 * node - 1]),
            })
        });
        let (peers, running) = (peers.collect(), BTreeMap::new());
        let config = json!({"repository": {"branch": "main", "poll": "1s"}});
        let environment = BTreeMap::new();
        let (secured, network, git) = (false, None, None);
        let versions = BTreeMap::new();
        Self { peers, folder, host, checkout, secured, network, git, config, environment, versions, running }
    }

    /// Prepares leads like [`Self::new`], with TLS between them.
    pub fn secured(name: &str, count: usize) -> Self {
        let leads = Self { secured: true, ..Self::new(name, count) };
        let mut certs = Command::new(programs::qonnect());
        certs.args(["certs", "--out"]).arg(leads.certs());
        for name in leads.names() {
            certs.args(["--lead", &name]);
        }
        run_command(certs);
        leads
    }

    /// Prepares leads like [`Self::secured`], whose API asks for certificates. These clusters get one.
    pub fn authenticating(name: &str, count: usize, clusters: &[&str]) -> Self {
        let mut leads = Self::secured(name, count);
        for peer in &mut leads.peers {
            peer["api"] = json!(text(&peer["api"]).replace("http:", "https:"));
        }
        let mut certs = Command::new(programs::qonnect());
        certs.args(["certs", "--cluster", &clusters.join(","), "--out"]).arg(leads.certs());
        run_command(certs);
        leads
    }

    fn authenticates(&self) -> bool {
        text(&self.peers[0]["api"]).starts_with("https:")
    }

    /// Prepares leads like [`Self::authenticating`], each with an address of its own. This needs root.
    pub async fn apart(name: &str, count: usize, clusters: &[&str]) -> Self {
        let mut leads = Self::new(name, count);
        let network = Network::new(&leads.names());
        for (number, peer) in leads.peers.iter_mut().enumerate() {
            let address = network.address(&format!("lead-{}", number + 1));
            peer["peer"] = json!(format!("{address}:{PEER_PORT}"));
            peer["api"] = json!(format!("https://{address}:{API_PORT}"));
        }
        let mut certs = Command::new(programs::qonnect());
        certs.args(["certs", "--cluster", &clusters.join(","), "--out"]).arg(leads.certs());
        for name in leads.names() {
            certs.args(["--lead", &format!("{name}={}", network.address(&name))]);
        }
        run_command(certs);
        leads.git = Some(Proxy::start_at(network.here(), leads.git_address()).await);
        Self { secured: true, network: Some(network), ..leads }
    }

    /// Prepares leads like [`Self::new`], with a proxy between all of them and the Git server.
    pub async fn behind_a_proxy(name: &str, count: usize) -> Self {
        let leads = Self::new(name, count);
        let git = Some(Proxy::start(leads.git_address()).await);
        Self { git, ..leads }
    }

    fn git_address(&self) -> SocketAddr {
        let host = self.host.url().split('/').nth(2).expect("a URL names its host");
        host.parse().expect("it is an address")
    }

    /// The proxy between the leads and the Git server.
    pub fn git(&self) -> &Proxy {
        self.git.as_ref().expect("these leads are behind a proxy")
    }

    pub fn network(&self) -> &Network {
        self.network.as_ref().expect("these leads have a network of their own")
    }

    /// The folder of the bare repository.
    pub fn repository_folder(&self) -> PathBuf {
        self.folder.join("repositories/fleet.git")
    }

    /// The folder of this group, for further files of a test.
    pub fn folder(&self) -> &Path {
        &self.folder
    }

    pub fn certs(&self) -> PathBuf {
        self.folder.join("certs")
    }

    /// Adds a lead to the list. The running leads do not know it yet.
    pub fn name_another(&mut self) -> LeadView {
        let (node, ports) = (self.peers.len() + 1, free_ports(2));
        let (peer, api) = (format!("127.0.0.1:{}", ports[0]), format!("http://127.0.0.1:{}", ports[1]));
        let name = format!("lead-{node}");
        self.peers.push(json!({"name": name, "node": node, "peer": peer, "api": api}));
        let (node, role) = (node as u64, LeadRole::Learner);
        LeadView { name, node, role, peer, api, term: 0, index: None, answers: None }
    }

    /// Adds this many small clusters to the spec branch, and returns their names.
    pub fn add_clusters(&self, count: usize) -> Vec<String> {
        let clusters: Vec<_> = (1..=count).map(|number| format!("small-{number}")).collect();
        for cluster in &clusters {
            let document = format!(
                "apiVersion: qonnect.io/v1alpha1\nkind: Cluster\nmetadata: {{name: {cluster}}}\nspec: {{tier: edge}}\n"
            );
            self.checkout.write(&format!("clusters/{cluster}.yaml"), document);
        }
        self.checkout.push(&format!("{count} more clusters"));
        clusters
    }

    pub fn names(&self) -> Vec<String> {
        self.peers.iter().map(|peer| text(&peer["name"])).collect()
    }

    /// Makes a lead run these programs from its next start on.
    pub fn install(&mut self, name: &str, programs: Programs) {
        self.versions.insert(name.into(), programs);
    }

    /// Starts a lead, with the data that it had before if it ran already.
    pub fn start(&mut self, name: &str) {
        let mut config = self.config.clone();
        config["data"] = json!(self.folder.join("${name}"));
        if config["repository"]["url"].is_null() {
            config["repository"]["url"] = json!(self.repository());
        }
        config["peers"] = json!(self.peers);
        if self.secured {
            config["peerTls"] = json!({
                "certificate": self.certs().join("${name}.pem"), "key": self.certs().join("${name}.key"),
                "authority": self.certs().join("ca.pem"),
            });
        }
        if self.authenticates() {
            config["tls"] = json!({
                "certificate": self.certs().join("${name}.pem"), "key": self.certs().join("${name}.key"),
                "clientAuthority": self.certs().join("ca.pem"),
            });
        }
        let file = self.folder.join(format!("{name}.yaml"));
        std::fs::write(&file, config.to_string()).expect("the folder of the test is writable");
        let version = self.versions.get(name).map(|programs| programs.qonnect.clone());
        let mut command = Command::new(version.unwrap_or_else(programs::qonnect));
        command.args(["lead", "--name", name, "--config"]).arg(file);
        command.env("RUST_LOG", std::env::var("RUST_LOG").unwrap_or("info,openraft=error".into()));
        command
            .env("NO_COLOR", "1")
            .env("GIT_CONFIG_GLOBAL", "/dev/null")
            .env("GIT_CONFIG_SYSTEM", "/dev/null")
            .envs(&self.environment);
        let command = match &self.network {
            Some(network) => network.enter(name, &command),
            None => command,
        };
        let log = self.folder.join(format!("{name}.log"));
        let process = Process::start(name, command, &log).expect("a lead can be started");
        self.running.insert(name.into(), process);
    }

    /// The URL of the repository that leads use.
    fn repository(&self) -> String {
        let url = self.host.url();
        match (&self.git, url.split('/').nth(2)) {
            (Some(git), Some(host)) => url.replacen(host, &git.address.to_string(), 1),
            _ => url.into(),
        }
    }

    /// Starts all leads, and waits until each is ready.
    pub async fn start_all(&mut self) {
        for name in self.names() {
            self.start(&name);
        }
        for name in self.names() {
            self.ready(&name).await;
        }
    }

    pub async fn ready(&self, name: &str) {
        let client = self.client(&[name]);
        wait_for(&format!("{name} to be ready"), PATIENCE, async || match client.ready().await {
            true => Ok(()),
            false => Err(self.tails()),
        })
        .await;
    }

    pub fn process(&mut self, name: &str) -> &mut Process {
        self.running.get_mut(name).expect("this lead was started")
    }

    /// Kills a lead at once.
    pub fn kill(&mut self, name: &str) {
        self.running.remove(name).expect("this lead is running");
    }

    /// Sends a signal to a lead, such as `STOP` to suspend it and `CONT` to continue it.
    pub fn signal(&self, name: &str, signal: &str) {
        let process = self.running.get(name).expect("this lead is running");
        send_signal(process.id(), signal);
    }

    /// Stops a lead with `SIGTERM`, as `systemctl stop` does, and waits until it has ended.
    pub async fn terminate(&mut self, name: &str) {
        let mut process = self.running.remove(name).expect("this lead is running");
        send_signal(process.id(), "TERM");
        wait_for("the end of the process", PATIENCE, async || process.ended().ok_or_else(|| process.tail()))
            .await;
    }

    /// Deletes the data of a lead.
    pub fn wipe(&self, name: &str) {
        std::fs::remove_dir_all(self.folder.join(name)).expect("it had a data folder");
    }

    pub fn log(&self, name: &str) -> String {
        std::fs::read_to_string(self.folder.join(format!("{name}.log"))).unwrap_or_default()
    }

    pub fn url(&self, name: &str) -> String {
        let peer = self.peers.iter().find(|peer| text(&peer["name"]) == name);
        text(&peer.expect("there is a lead with this name")["api"])
    }

    /// Creates a client for these leads, with the identity of an administrator.
    pub fn client(&self, names: &[&str]) -> Client {
        self.client_as("admin", names)
    }

    /// Creates a client with the identity `cluster-NAME`, `reader` or `admin`. It matters only if the leads use TLS.
    pub fn client_as(&self, identity: &str, names: &[&str]) -> Client {
        let leads = names.iter().map(|name| self.url(name)).collect();
        let mut options = Options { leads, ..Options::default() };
        if self.authenticates() {
            let file = |end: &str| self.certs().join(format!("{identity}.{end}"));
            options.authority = Some(self.certs().join("ca.pem"));
            options.certificate = Some((file("pem"), file("key")));
        }
        Client::new(&options).expect("a client can be created")
    }

    /// Starts a simulated agent for each cluster.
    pub fn fake_agents(&self, clusters: &[String], pause: Duration) -> FakeAgents {
        let names = self.names();
        let leads = |identity: &str| names.iter().map(|name| self.client_as(identity, &[name])).collect();
        let clusters: Vec<(String, Vec<Client>)> = match self.network {
            // Each cluster has its own certificate.
            Some(_) => {
                clusters.iter().map(|name| (name.clone(), leads(&format!("cluster-{name}")))).collect()
            }
            None => {
                let leads: Vec<_> = leads("admin");
                clusters.iter().map(|name| (name.clone(), leads.clone())).collect()
            }
        };
        FakeAgents::start(clusters, pause)
    }

    /// Panics unless every lead has all acknowledged reports.
    pub async fn verify_knowledge(&self, acknowledged: &Acknowledged) {
        for name in self.names() {
            fake_agents::known(&name, &self.client(&[&name]), acknowledged, PATIENCE).await;
        }
    }

    /// Returns the number of commits on the deploy branch. Panics unless they are linear, with epochs that never
    /// decrease.
    pub fn verify_history(&self) -> usize {
        let history = self.checkout.history(DEPLOY);
        let mut before: Option<&HistoryEntry> = None;
        for entry in &history {
            let base: Vec<_> = before.iter().map(|before| before.commit.clone()).collect();
            assert_eq!(entry.parents, base, "the history is not linear at {entry:?}");
            assert!(entry.epoch.is_some(), "a commit without an epoch: {entry:?}");
            assert!(entry.epoch >= before.and_then(|before| before.epoch), "{before:?}, then {entry:?}");
            before = Some(entry);
        }
        history.len()
    }

    /// Waits until the deploy branch holds the decision on a commit of the spec branch.
    pub async fn published(&self, revision: &str) {
        let client = self.client_of_all();
        wait_for("the revision to be published", PATIENCE, async || {
            let revisions = client.list_linearizable::<RevisionRecord>().await;
            let revisions = revisions.map_err(|error| error.to_string())?.items;
            let record = revisions.into_iter().find(|record| record.commit == revision);
            let published = record.as_ref().is_some_and(|record| record.published.is_some());
            if published { Ok(()) } else { Err(format!("{record:?}\n{}", self.tails())) }
        })
        .await;
    }

    pub fn client_of_all(&self) -> Client {
        let names = self.names();
        self.client(&names.iter().map(String::as_str).collect::<Vec<_>>())
    }

    /// Returns the leader, as soon as all running leads agree on it.
    pub async fn leader(&self) -> String {
        wait_for("all leads to agree on a leader", PATIENCE, async || {
            let leaders = self.known_leaders().await?;
            match &leaders[..] {
                [Some((first, term)), rest @ ..]
                    if rest.iter().all(|other| other.as_ref() == Some(&(first.clone(), *term)))
                        && self.running.contains_key(first) =>
                {
                    Ok(first.clone())
                }
                _ => Err(format!("{leaders:?}\n{}", self.tails())),
            }
        })
        .await
    }

    /// Asks each running lead for the leader and its term. The answers can differ while the leadership changes.
    pub async fn known_leaders(&self) -> Result<Vec<Option<(String, u64)>>, String> {
        let mut leaders = Vec::new();
        for name in self.running.keys() {
            let group = self.client(&[name]).list::<LeadView>().await.map_err(|error| error.to_string())?;
            let leader = group.items.into_iter().find(|lead| lead.role == LeadRole::Leader);
            leaders.push(leader.map(|lead| (lead.name, lead.term)));
        }
        Ok(leaders)
    }

    /// Returns the role of one lead as another one reports it.
    pub async fn role(&self, of: &str, says: &str) -> Result<LeadRole, String> {
        let group = self.client(&[says]).list::<LeadView>().await.map_err(|error| error.to_string())?;
        let lead = group.items.iter().find(|lead| lead.name == of);
        lead.map(|lead| lead.role).ok_or_else(|| format!("{says} does not know {of}: {:?}", group.items))
    }

    /// Runs `qonnect raft` with these arguments, and returns its output.
    pub fn raft(&self, words: &[&str]) -> String {
        let urls: Vec<_> = self.names().iter().map(|name| self.url(name)).collect();
        let mut command = Command::new(programs::qonnect());
        command.arg("raft").args(words).args(["--lead", &urls.join(",")]);
        if self.authenticates() {
            for (flag, file) in [("authority", "ca.pem"), ("certificate", "admin.pem"), ("key", "admin.key")]
            {
                command.arg(format!("--{flag}")).arg(self.certs().join(file));
            }
        }
        run_command(command)
    }

    /// Returns the last lines of the log of each lead.
    pub fn tails(&self) -> String {
        self.running.values().map(Process::tail).collect::<Vec<_>>().join("\n")
    }
}

fn text(value: &Value) -> String {
    value.as_str().expect("it was written as a string").to_owned()
}
