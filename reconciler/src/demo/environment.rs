//! Starts the fleet of the demo: a Git server, simulated clusters, leads, and an agent for each cluster.

use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::Context as _;
use futures::StreamExt as _;
use qonnect_schema::api::{ClusterView, List};
use qonnect_schema::documents::snapshot::ClusterStatus;
use qonnect_schema::units::Span;
use qonnect_schema::{Fleet, yaml};
use serde_json::{Value, json};

use super::agents::Agents;
use super::clusters::Clusters;
use super::files::{as_text, write_yaml};
use super::leads::{Leads, free_port};
use super::page::Page;
use super::processes::Process;
use super::proxy;
use super::repository::Clone;
use super::terminal;
use super::timeline::{Measured, Timeline};
use crate::api::client::{self, Client, Listed};
use crate::console::{self, Console};
use crate::git_server::GitServer;

/// The time limit for each state that the demo waits for.
pub(super) const TIMEOUT: Duration = Duration::from_secs(60);

/// How long a day lasts in the demo.
pub(super) const DAY: Span = Span(12_000);

/// The running fleet. All its processes end when this value is dropped.
pub(super) struct Environment {
    pub(super) client: Client,
    pub(super) clone: Clone,
    pub(super) clusters: Clusters,
    pub(super) page: Page,
    console: Console,
    pub(super) example: PathBuf,
    pub(super) leads: Leads,
    repository: String,
    kubeconfigs: PathBuf,
    sim: Process,
    pub(super) agents: Agents,
    /// The cluster that the demo has stopped and not started again.
    pub(super) stopped_cluster: Option<String>,
    /// True if the example has `moves.payback`.
    pub(super) looks_ahead: bool,
    _git: GitServer,
}

const REPOSITORY: &str = "fleet.git";

impl Environment {
    /// Starts everything in `folder`, and waits until all agents have reported.
    pub(super) async fn start(
        example: &Path,
        folder: &Path,
        timeline: &mut Timeline,
    ) -> anyhow::Result<Self> {
        let started = Instant::now();
        terminal::title("Start three leads and nine clusters");
        let (qonnect, agent) = find_programs()?;
        let logs = folder.join("logs");
        let kubeconfigs = folder.join("kubeconfigs");
        for path in [&logs, &kubeconfigs] {
            std::fs::create_dir_all(path).with_context(|| format!("cannot create {}", path.display()))?;
        }

        let mut leads = Leads::new(folder, &qonnect, &logs)?;
        let git = serve_git(&folder.join("git"), &leads.urls()).await?;
        let repository = git.url(REPOSITORY);
        let clone = Clone::new(&repository, &folder.join("clone")).await?;
        clone.copy(example, |path| !path.starts_with("apps/") && !path.starts_with("testbed/"))?;
        let looks_ahead = shorten_times(&clone)?;
        clone.push("Add nine clusters").await?;
        terminal::done("Git repository", &repository);

        let names = cluster_names(example)?;
        let (control, checkout) = (free_port()?, folder.join("clone"));
        let port = control.to_string();
        let arguments = ["sim", "--repository", as_text(&checkout)?, "--out", as_text(&kubeconfigs)?];
        let arguments = [&arguments[..], &["--control", &port]].concat();
        let mut sim = Process::start("sim", &qonnect, &arguments, &logs)?;
        for name in &names {
            wait_for_file(&kubeconfigs.join(format!("{name}.kubeconfig")), &mut sim).await?;
        }
        terminal::done("Simulated clusters", &format!("{} Kubernetes APIs on this machine", names.len()));

        leads.start_all(&repository)?;
        for (number, name) in names.iter().enumerate() {
            let config = folder.join(format!("agent-{name}.yaml"));
            let kubeconfig = kubeconfigs.join(format!("{name}.kubeconfig"));
            // The agents try the leads in different orders, so that each lead serves some of them.
            let mut urls = leads.urls();
            let first = number % urls.len();
            urls.rotate_left(first);
            write_yaml(&config, &agent_config(name, folder, &repository, &urls, &kubeconfig))?;
        }
        let mut agents = Agents::new(&agent, folder, &logs);
        names.iter().try_for_each(|name| agents.start(name))?;

        let clusters = Clusters::read(&kubeconfigs, &names, control)?;
        let client = Client::new(&client::Options { leads: leads.urls(), ..Default::default() })?;
        let options = console::Options { listen: (Ipv4Addr::LOCALHOST, 0).into(), behind_proxy: false };
        let mut environment = Self {
            console: console::start(client.clone(), &options).await?,
            client,
            clone,
            page: Page::open(clusters.clone()).await.context("cannot serve the page of Bookinfo")?,
            clusters,
            example: example.to_owned(),
            leads,
            repository,
            kubeconfigs,
            sim,
            agents,
            stopped_cluster: None,
            looks_ahead,
            _git: git,
        };
        let all_ready = |list: &List<ClusterView>| {
            list.items.len() == names.len()
                && list.items.iter().all(|item| item.status == ClusterStatus::Ready)
        };
        environment.until("all agents to report", all_ready).await?;
        terminal::done("Leads", &environment.leads.urls().join(" "));
        terminal::done("Agents", &format!("{} have reported", names.len()));
        terminal::done("Page of Bookinfo", &environment.page.url);
        terminal::done("Console", &environment.console.url);
        timeline.add("start", vec![Measured::new("ready", started.elapsed())]);
        Ok(environment)
    }

    /// Watches a list of the API until `condition` is true, and returns the list. The terminal shows `description`
    /// meanwhile. Fails if a process of the demo has ended.
    pub(super) async fn until<T: Listed>(
        &mut self,
        description: &str,
        condition: impl Fn(&List<T>) -> bool,
    ) -> anyhow::Result<List<T>> {
        let progress = terminal::waiting(description);
        let deadline = Instant::now() + TIMEOUT;
        loop {
            self.leads.check()?;
            self.sim.check()?;
            self.agents.check()?;
            anyhow::ensure!(Instant::now() < deadline, "waited {} s for {description}", TIMEOUT.as_secs());
            // A watch that ends, or receives nothing for a second, starts again after the processes are checked.
            let Ok(stream) = self.client.watch::<T>().await else {
                tokio::time::sleep(Duration::from_millis(50)).await;
                continue;
            };
            let mut stream = std::pin::pin!(stream);
            while let Ok(Some(Ok(list))) = tokio::time::timeout(Duration::from_secs(1), stream.next()).await {
                if condition(&list) {
                    progress.finish_and_clear();
                    return Ok(list);
                }
            }
        }
    }

    /// Prints commands with which the user can explore the running fleet.
    pub(super) fn print_hints(&self) {
        terminal::title("The fleet keeps running. Open its console in a browser:");
        terminal::hint(&self.console.url, "shows what runs where, and why");
        terminal::title("Or try these commands in another terminal:");
        if proxy::is_set() {
            terminal::hint("export no_proxy=$no_proxy,127.0.0.1", "your proxy does not reach this machine");
        }
        terminal::hint(&format!("git clone {}", self.repository), "then edit, commit and push");
        terminal::hint(
            &format!("export QONNECT_LEAD={}", self.leads.urls().join(",")),
            "needed by the commands below",
        );
        terminal::hint("qonnect get clusters", "also nodes, apps, placements, revisions and events");
        terminal::hint(
            "qonnect get rates",
            "shows prices, watts and carbon intensities, each with its source",
        );
        terminal::hint("qonnect raft status", "shows the leads and the leader");
        terminal::hint("qonnect explain bookinfo", "works after you have pushed apps/bookinfo again");
        let cluster = self.clusters.names().next().unwrap_or_default();
        terminal::hint(
            &format!("kubectl --kubeconfig {}/{cluster}.kubeconfig get all -A", self.kubeconfigs.display()),
            "shows the objects in a cluster",
        );
        terminal::hint(
            &self.page.url,
            "shows where Bookinfo runs, after you have pushed apps/bookinfo again",
        );
        terminal::hint("Ctrl-C", "stops the demo");
    }
}

/// Shortens the times in `fleet.yaml`, so that lost clusters are detected and components move within seconds. Returns whether the fleet
/// looks ahead.
fn shorten_times(clone: &Clone) -> anyhow::Result<bool> {
    const NOTE: &str =
        "# The times in `lease` and `moves` are short for the demo. Do not copy them to a real fleet.\n";
    let text = clone.read("fleet.yaml")?;
    let moves = yaml::from_str::<Fleet>(&text).context("the example's fleet.yaml is not valid")?.spec.moves;
    let shorten = |span: Span| Span((span.as_hours() * DAY.0 as f64 / 24.0).ceil() as u64);
    let mut fleet: Value = yaml::from_str(&text)?;
    fleet["spec"]["lease"] = json!({"heartbeat": "1s", "suspectAfter": "4s", "lostAfter": "8s"});
    fleet["spec"]["moves"] = match moves.payback {
        Some(payback) => json!({
            "residence": "0s",
            "payback": shorten(payback),
            "overlap": shorten(moves.overlap),
            "horizon": shorten(moves.horizon),
        }),
        // The clusters of the paper's testbed differ by 6 % in energy, which is too little for a move by default.
        None => json!({"residence": "0s", "price": 0}),
    };
    clone.write("fleet.yaml", format!("{NOTE}{}", yaml::to_string(&fleet)?).as_bytes())?;
    Ok(moves.payback.is_some())
}

/// Returns the paths of the running program, and of `qonnect-agent` in its folder.
fn find_programs() -> anyhow::Result<(PathBuf, PathBuf)> {
    let qonnect = std::env::current_exe().context("cannot find this program")?;
    let agent = qonnect.with_file_name("qonnect-agent");
    anyhow::ensure!(
        agent.is_file(),
        "there is no qonnect-agent beside {}; install both programs",
        qonnect.display()
    );
    Ok((qonnect, agent))
}

/// Starts the Git server. It calls the leads after each push.
async fn serve_git(folder: &Path, leads: &[String]) -> anyhow::Result<GitServer> {
    let hooks: Vec<_> = leads.iter().map(|lead| format!("{lead}/hooks/git")).collect();
    let http = proxy::client()?;
    let runtime = tokio::runtime::Handle::current();
    let notify_leads = move |_repository: &str| {
        for hook in &hooks {
            let call = http.post(hook).send();
            // Errors do not matter: a lead that does not run fetches the branch when it starts.
            runtime.spawn(async move { call.await.map(drop).ok() });
        }
    };
    std::fs::create_dir_all(folder).context("cannot create the folder of the Git server")?;
    crate::git_server::create(folder, REPOSITORY).await.context("cannot create the repository")?;
    Ok(GitServer::start(folder, "127.0.0.1:0".parse().expect("the address is valid"), notify_leads).await?)
}

fn cluster_names(example: &Path) -> anyhow::Result<Vec<String>> {
    let folder = example.join("clusters");
    let entries = std::fs::read_dir(&folder).with_context(|| {
        format!("cannot read the example repository {}; set it with --example DIR", example.display())
    })?;
    let mut names = Vec::new();
    for entry in entries {
        let path = entry?.path();
        if path.extension().is_some_and(|extension| extension == "yaml") {
            names.extend(path.file_stem().and_then(|stem| stem.to_str()).map(str::to_owned));
        }
    }
    names.sort();
    Ok(names)
}

fn agent_config(name: &str, folder: &Path, repository: &str, leads: &[String], kubeconfig: &Path) -> Value {
    json!({
        "cluster": name,
        "data": folder.join(format!("agent-{name}")),
        "repository": {"url": repository, "branch": "qonnect/deploy"},
        "leads": leads,
        "kubeconfig": kubeconfig,
    })
}

async fn wait_for_file(path: &Path, process: &mut Process) -> anyhow::Result<()> {
    let deadline = Instant::now() + TIMEOUT;
    while !path.is_file() {
        process.check()?;
        anyhow::ensure!(Instant::now() < deadline, "waited {} s for {}", TIMEOUT.as_secs(), path.display());
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    Ok(())
}
