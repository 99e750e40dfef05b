//! A lead and agents as real processes, with a Git server and Kubernetes API servers.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use qonnect_schema::api::{ClusterView, Event, List, PlacementView, RevisionRecord};
use qonnect_schema::documents::snapshot::{Brake, ClusterStatus, Health};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use crate::folder;
use crate::git::{Checkout, GitHost};
use crate::github::{GitHub, TOKEN};
use crate::installed::Audit;
use crate::ports::free_port;
use crate::process::{Process, run, run_command};
use crate::programs::Programs;
use crate::wait::wait_for;

mod agents;

/// The default branch for the commits of leads.
pub const DEPLOY: &str = "qonnect/deploy";

/// The longest wait until a lead with an empty data folder is ready, on a busy machine.
const START: Duration = Duration::from_secs(60);

/// The longest wait for the verdict on a push. It usually takes some hundred milliseconds.
const VERDICT: Duration = Duration::from_secs(30);

#[derive(Debug)]
pub struct World {
    folder: PathBuf,
    address: String,
    host: GitHost,
    /// The clone in which the test edits the spec branch.
    pub checkout: Checkout,
    client: reqwest::Client,
    /// The programs of leads and agents that start from now on.
    pub programs: Programs,
    trust: Option<Trust>,
    /// True if the lead opens the repository on the disk instead of asking the server.
    on_disk: bool,
    /// The part of the lead's configuration that describes the forge.
    forge: Option<Value>,
    /// The authority with which the lead signs certificates.
    authority: Option<Value>,
    /// The addresses of all leads; none if there is only one.
    peers: Vec<Value>,
    /// The running leads by their number. Tests talk to the first.
    leads: BTreeMap<usize, Process>,
    agents: BTreeMap<String, Process>,
    /// The applications that agents trust from their next start on.
    pub trusted: Vec<&'static str>,
    audits: Vec<Audit>,
}

/// The keys that sign commits, and the lists of signers that are accepted.
#[derive(Debug, Clone)]
pub struct Trust {
    /// The signers that are accepted on the spec branch.
    pub people: PathBuf,
    /// The signers that are accepted on the deploy branch.
    pub leads: PathBuf,
    pub signing_key: PathBuf,
}

impl World {
    /// Serves an empty repository. No lead and no agent runs yet.
    pub fn new(name: &str) -> Self {
        Self::in_folder(folder::fresh(name))
    }

    /// Creates a world like [`Self::new`] with a group of three leads.
    pub fn with_three_leads(name: &str) -> Self {
        let world = Self::new(name);
        let peers = (1..=3).map(|node| {
            let api = if node == 1 { world.url() } else { format!("http://127.0.0.1:{}", free_port()) };
            let peer = format!("127.0.0.1:{}", free_port());
            json!({"name": format!("lead-{node}"), "node": node, "peer": peer, "api": api})
        });
        Self { peers: peers.collect(), ..world }
    }

    /// Continues a world whose folder was packed by [`Self::pack`].
    pub fn unpack(name: &str, archive: &Path) -> Self {
        let folder = folder::fresh(name);
        run("tar", &["-xzf", &archive.display().to_string(), "-C", &folder.display().to_string()]);
        Self::in_folder(folder)
    }

    /// Ends all programs, and packs the repository and the data of the lead and the agents.
    pub fn pack(mut self, archive: &Path) {
        self.leads.clear();
        self.agents.clear();
        let entries = std::fs::read_dir(&self.folder).expect("the folder of the test is readable").flatten();
        let folders = entries.filter(|entry| entry.path().is_dir());
        let names: Vec<_> = folders.map(|entry| entry.file_name().to_string_lossy().into_owned()).collect();
        let (archive, folder) = (archive.display().to_string(), self.folder.display().to_string());
        let mut arguments = vec!["-czf", &archive, "--owner=0", "--group=0", "-C", &folder];
        arguments.extend(names.iter().map(String::as_str));
        run("tar", &arguments);
    }

    fn in_folder(folder: PathBuf) -> Self {
        rustls::crypto::aws_lc_rs::default_provider().install_default().ok();
        let repositories = folder.join("repositories");
        std::fs::create_dir_all(&repositories).expect("the folder of the test is writable");
        let host = GitHost::start(&repositories);
        let checkout = Checkout::new(host.url());
        // The lead must have the same address after a restart, so the test chooses a free port for it.
        let address = format!("127.0.0.1:{}", free_port());
        let client = reqwest::Client::new();
        Self {
            folder,
            address,
            host,
            checkout,
            client,
            programs: Programs::current(),
            trust: None,
            on_disk: false,
            forge: None,
            authority: None,
            peers: Vec::new(),
            leads: BTreeMap::new(),
            agents: BTreeMap::new(),
            trusted: Vec::new(),
            audits: Vec::new(),
        }
    }

    /// Creates a world like [`Self::new`] in which commits must be signed.
    pub fn signed(name: &str, trust: Trust) -> Self {
        Self { trust: Some(trust), ..Self::new(name) }
    }

    /// Creates a world like [`Self::new`] in which the lead and the checkout use the repository on the same disk.
    pub fn on_disk(name: &str) -> Self {
        let world = Self { on_disk: true, ..Self::new(name) };
        world.checkout.git(&["remote", "set-url", "origin", &world.repository_folder()]);
        world
    }

    /// The repository on the disk of the Git server.
    pub fn repository_folder(&self) -> String {
        self.folder.join("repositories/fleet.git").display().to_string()
    }

    /// Lets the lead sign certificates, from its next start on.
    pub fn sign_certificates(&mut self) {
        let folder = self.folder.join("authority");
        let mut certs = Command::new(&self.programs.qonnect);
        run_command({
            certs.args(["certs", "--out"]).arg(&folder);
            certs
        });
        let sign = "exec openssl x509 -req -CA \"$0/ca.pem\" -CAkey \"$0/ca.key\" -days 1 -extfile /dev/fd/3 3<<END\n\
                    subjectAltName = DNS:$QONNECT_DNS_NAME${QONNECT_PROXY_NAME:+, DNS:$QONNECT_PROXY_NAME}\nextendedKeyUsage = clientAuth, serverAuth\nEND\n";
        self.authority =
            Some(json!({"certificate": folder.join("ca.pem"), "command": ["sh", "-c", sign, folder]}));
    }

    /// Starts a simulated GitHub for the repository. The lead uses it from its next start, and polls it every second.
    pub fn on_github(&mut self) -> GitHub {
        let github = GitHub::start(&self.folder.join("repositories/fleet.git"), self.host.url());
        let token = self.folder.join("token");
        std::fs::write(&token, TOKEN).expect("the folder of the test is writable");
        self.forge =
            Some(json!({"github": {"repository": "octo/fleet", "api": github.api(), "tokenFile": token}}));
        github
    }

    /// The URL of the repository.
    pub fn repository(&self) -> &str {
        self.host.url()
    }

    /// Returns the commit of a branch. It is read from the disk of the server, which is fast enough to measure times.
    pub fn tip(&self, branch: &str) -> Option<String> {
        let file = self.folder.join("repositories/fleet.git/refs/heads").join(branch);
        std::fs::read_to_string(file).ok().map(|tip| tip.trim().into())
    }

    /// The URL of the lead's API.
    pub fn url(&self) -> String {
        format!("http://{}", self.address)
    }

    /// Starts the lead, with the data that it had before if it ran already, and waits until it is ready.
    pub async fn start_lead(&mut self) {
        self.launch_lead();
        self.ready_lead().await;
    }

    /// Starts the leads that do not run, without waiting until they are ready.
    pub fn launch_lead(&mut self) {
        for node in 1..=self.peers.len().max(1) {
            if !self.leads.contains_key(&node) {
                self.launch_lead_of_group(node);
            }
        }
    }

    fn launch_lead_of_group(&mut self, node: usize) {
        let name = if node == 1 { "lead".into() } else { format!("lead-{node}") };
        let folder = self.repository_folder();
        let url = if self.on_disk { &folder } else { self.host.url() };
        let mut config = json!({
            "name": format!("lead-{node}"), "node": node, "data": self.folder.join(&name),
            "repository": {"url": url, "branch": "main"},
        });
        if self.peers.is_empty() {
            config["listen"] = json!(self.address);
        } else {
            config["peers"] = json!(self.peers);
            config["repository"]["poll"] = json!("1s");
        }
        if let Some(trust) = &self.trust {
            let repository = &mut config["repository"];
            repository["signers"] = json!({"allowed": trust.people});
            repository["signingKey"] = json!(trust.signing_key);
            repository["leadSigners"] = json!({"allowed": trust.leads});
            // The lead detects a change of the signers within this time.
            repository["poll"] = json!("1s");
        }
        if let Some(forge) = &self.forge {
            config["forge"] = forge.clone();
            // The lead detects a merge on the web page within this time.
            config["repository"]["poll"] = json!("1s");
        }
        if let Some(authority) = &self.authority {
            config["authority"] = authority.clone();
        }
        let command = configured(
            self.programs.qonnect.clone(),
            &["lead"],
            &self.folder.join(format!("{name}.yaml")),
            &config,
        );
        self.leads.insert(node, self.launch(&name, command));
        self.host.tell(&format!("{}/hooks/git", self.url()));
    }

    pub async fn ready_lead(&mut self) {
        let url = format!("{}/readyz", self.url());
        wait_for("a ready lead", START, async || {
            if let Some(status) = self.leads.get_mut(&1).and_then(Process::ended) {
                panic!("the lead ended with {status}\n{}", self.tails());
            }
            let answer = self.client.get(&url).send().await.map_err(|error| error.to_string())?;
            match answer.status().is_success() {
                true => Ok(()),
                false => Err(format!("{}\n{}", answer.status(), self.tails())),
            }
        })
        .await;
    }

    /// Kills the lead at once.
    pub fn kill_lead(&mut self) {
        self.leads.remove(&1);
    }

    pub fn kill_lead_of_group(&mut self, node: usize) {
        self.leads.remove(&node);
    }

    /// Deletes the data of the lead.
    pub fn lose_disk(&mut self) {
        assert!(self.leads.is_empty(), "a running lead uses its folder");
        std::fs::remove_dir_all(self.folder.join("lead")).expect("the lead has a data folder");
    }

    /// Deletes the lead's clones of the repository.
    pub fn lose_clones(&mut self) {
        assert!(self.leads.is_empty(), "a running lead uses its folder");
        std::fs::remove_dir_all(self.folder.join("lead/git")).expect("the lead has clones");
    }

    /// Returns the process id of the lead, which runs.
    pub fn lead_id(&self) -> u32 {
        self.leads[&1].id()
    }

    fn launch(&self, name: &str, mut command: Command) -> Process {
        command.env("RUST_LOG", std::env::var("RUST_LOG").unwrap_or("info".into())).env("NO_COLOR", "1");
        command.env("GIT_CONFIG_GLOBAL", "/dev/null").env("GIT_CONFIG_SYSTEM", "/dev/null");
        let log = self.folder.join(format!("{name}.log"));
        Process::start(name, command, &log).unwrap_or_else(|error| panic!("{name} does not start: {error}"))
    }

    /// Commits and pushes the checkout, and waits for the lead's verdict on the commit.
    pub async fn push(&self, message: &str) -> RevisionRecord {
        let commit = self.checkout.push(message);
        self.verdict(&commit).await
    }

    pub async fn verdict(&self, commit: &str) -> RevisionRecord {
        wait_for(&format!("the verdict on {commit}"), VERDICT, async || {
            let records = self.revisions().await?;
            let newest = records.iter().map(|record| record.subject.clone()).collect::<Vec<_>>();
            let found = records.into_iter().find(|record| record.commit == commit);
            found.ok_or_else(|| format!("verdicts on {newest:?}\n{}", self.tails()))
        })
        .await
    }

    pub async fn revisions(&self) -> Result<Vec<RevisionRecord>, String> {
        self.list("revisions").await
    }

    pub async fn placements(&self) -> Result<Vec<PlacementView>, String> {
        self.list("placements").await
    }

    pub async fn clusters(&self) -> Result<Vec<ClusterView>, String> {
        self.list("clusters").await
    }

    /// Waits until this many clusters are Ready and have reported their nodes.
    pub async fn clusters_are_ready(&self, count: usize, deadline: Duration) {
        wait_for("all clusters to be Ready", deadline, async || {
            let clusters = self.clusters().await?;
            let is_ready =
                |cluster: &&ClusterView| cluster.status == ClusterStatus::Ready && cluster.nodes > 0;
            let ready = clusters.iter().filter(is_ready).count();
            if ready == count { Ok(()) } else { Err(format!("{clusters:?}\n{}", self.tails())) }
        })
        .await;
    }

    pub async fn events(&self) -> Result<Vec<Event>, String> {
        self.list("events").await
    }

    pub async fn brakes(&self) -> Result<Vec<Brake>, String> {
        self.list("brakes").await
    }

    /// Releases the brake: it confirms that the clusters that caused it are lost.
    pub async fn release_brake(&self) {
        let url = format!("{}/v1alpha1/brake", self.url());
        let answer = self.client.delete(url).send().await.expect("the lead answers");
        assert!(answer.status().is_success(), "{}\n{}", answer.status(), self.tails());
    }

    /// Returns the answer of the lead to a `GET` request, as JSON.
    pub async fn get(&self, path: &str) -> Value {
        let answer = self.client.get(format!("{}{path}", self.url())).send().await.expect("the lead answers");
        answer.json().await.expect("the answer is JSON")
    }

    async fn list<T: DeserializeOwned>(&self, kind: &str) -> Result<Vec<T>, String> {
        let url = format!("{}/v1alpha1/{kind}", self.url());
        let answer = self.client.get(url).send().await.map_err(|error| error.to_string())?;
        let status = answer.status();
        let body = answer.text().await.map_err(|error| error.to_string())?;
        match status.is_success() {
            true => serde_json::from_str::<List<T>>(&body)
                .map(|list| list.items)
                .map_err(|error| format!("{kind}: {error}: {body}")),
            false => Err(format!("{kind}: {status}: {body}")),
        }
    }

    /// Waits until no component moves and all are ready. Returns the cluster of each `application/component`.
    pub async fn settled(&self, deadline: Duration) -> BTreeMap<String, String> {
        wait_for("all components to be placed and ready", deadline, async || {
            let mut settled = BTreeMap::new();
            for one in self.placements().await? {
                let name = format!("{}/{}", one.application, one.component);
                let ready = one.status.as_ref().is_some_and(|status| status.health == Health::Ready);
                match one.cluster {
                    Some(cluster) if ready && one.moving.is_none() => settled.insert(name, cluster),
                    cluster => {
                        return Err(format!(
                            "{name} on {cluster:?}, moving {:?}, {:?}\n{}",
                            one.moving,
                            one.status,
                            self.tails()
                        ));
                    }
                };
            }
            // No component moves before the first decision either.
            if settled.is_empty() { Err(format!("nothing is placed\n{}", self.tails())) } else { Ok(settled) }
        })
        .await
    }

    /// Returns the last lines of the log of each process.
    pub fn tails(&self) -> String {
        self.leads.values().chain(self.agents.values()).map(Process::tail).collect::<Vec<_>>().join("\n")
    }
}

/// Returns the command that starts a program with this configuration.
fn configured(program: PathBuf, words: &[&str], file: &Path, config: &Value) -> Command {
    std::fs::write(file, config.to_string()).expect("the folder of the test is writable");
    let mut command = Command::new(program);
    command.args(words).arg("--config").arg(file);
    command
}
