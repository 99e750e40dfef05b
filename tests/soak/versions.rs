//! Leads and agents of older versions beside those of today. Whatever is upgraded first, and also on the way back, nothing moves and nothing is
//! lost.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::process::Command;

use qonnect_schema::api::{ClusterView, PlacementView};
use qonnect_schema::documents::snapshot::{ClusterStatus, Health};
use qonnect_sim::{ClusterConfig, Fleet, FleetConfig};
use qonnect_tests::leads::{Leads, PATIENCE};
use qonnect_tests::process::{Process, run, run_command};
use qonnect_tests::programs::{Programs, VERSION_1, VERSION_2};
use qonnect_tests::simulated::clusters;
use qonnect_tests::wait::wait_for;
use qonnect_tests::world::{DEPLOY, World};
use qonnect_tests::{folder, offered};
use serde_json::{Value, json};

const APPLICATION: &str = "apps/bookinfo/application.yaml";

/// Three leads, and an agent in each simulated cluster.
struct Group {
    leads: Leads,
    fleet: Fleet,
    kubeconfigs: BTreeMap<String, PathBuf>,
    agents: BTreeMap<String, Process>,
    /// What ran after the last push.
    running: Running,
    pushes: usize,
}

/// What must not change: the cluster of each component, and the identity and generation of each Deployment.
type Running = (BTreeMap<String, Option<String>>, BTreeMap<String, (Value, Value)>);

impl Group {
    async fn start(name: &str, commit: &str) -> Self {
        let version = &Programs::of_commit(commit);
        let mut leads = Leads::new(name, 3);
        leads.checkout.copy_testbed();
        // Version 1 does not choose node ports.
        if commit == VERSION_1 {
            leads.checkout.fix_node_ports(300);
        }
        leads.checkout.edit(APPLICATION, "\nspec:\n", "\nspec:\n  pin: {details: fog-energy}\n");
        leads.checkout.push("Bookinfo");
        let config = FleetConfig::new(clusters(&leads.checkout).iter().map(ClusterConfig::from));
        let fleet = Fleet::start(config).await.expect("simulated clusters start");
        let files = fleet.write_kubeconfigs(&folder::fresh(name)).expect("kubeconfigs can be written");
        let names = fleet.members().iter().map(|member| member.name().to_owned());
        let kubeconfigs: BTreeMap<_, _> = names.zip(files).collect();
        for lead in leads.names() {
            leads.install(&lead, version.clone());
        }
        leads.start_all().await;
        let mut group = Self {
            leads,
            fleet,
            kubeconfigs,
            agents: BTreeMap::new(),
            running: Running::default(),
            pushes: 0,
        };
        for cluster in group.clusters() {
            group.run_agent(&cluster, version);
        }
        group.running = group.settled().await;
        group
    }

    fn clusters(&self) -> Vec<String> {
        self.kubeconfigs.keys().cloned().collect()
    }

    /// Ends the agent of a cluster, and starts the one of this version with its data.
    fn run_agent(&mut self, cluster: &str, version: &Programs) {
        self.agents.remove(cluster);
        let folder = self.leads.folder();
        let urls: Vec<_> = self.leads.names().iter().map(|lead| self.leads.url(lead)).collect();
        let config = json!({
            "cluster": cluster, "data": folder.join(format!("agent-{cluster}")), "leads": urls,
            "repository": {"url": self.leads.host.url(), "branch": DEPLOY},
            "kubeconfig": self.kubeconfigs[cluster],
        });
        let file = folder.join(format!("agent-{cluster}.yaml"));
        std::fs::write(&file, config.to_string()).expect("the folder of the test is writable");
        let mut command = Command::new(&version.agent);
        command.arg("--config").arg(file).env("RUST_LOG", "info").env("NO_COLOR", "1");
        let log = folder.join(format!("agent-{cluster}.log"));
        let agent = Process::start(cluster, command, &log).expect("an agent can be started");
        self.agents.insert(cluster.into(), agent);
    }

    /// Ends a lead as an upgrade does, and starts the program of this version with its data.
    async fn run_lead(&mut self, lead: &str, version: &Programs) {
        self.leads.terminate(lead).await;
        self.leads.install(lead, version.clone());
        self.leads.start(lead);
        self.leads.ready(lead).await;
        self.leads.leader().await;
    }

    /// Waits until every component is Ready on its only cluster and every cluster is Ready, and returns what runs.
    async fn settled(&self) -> Running {
        let client = self.leads.client_of_all();
        let placements = wait_for("all components to be Ready", PATIENCE * 2, async || {
            let text = |error: qonnect::api::client::Error| error.to_string();
            let clusters = client.list::<ClusterView>().await.map_err(text)?.items;
            let placements = client.list::<PlacementView>().await.map_err(text)?.items;
            let is_settled = |one: &PlacementView| {
                one.moving.is_none()
                    && one.status.as_ref().is_some_and(|status| status.health == Health::Ready)
            };
            let alive = clusters.iter().filter(|one| one.status == ClusterStatus::Ready).count();
            let settled = placements.iter().filter(|one| is_settled(one)).count();
            match alive == self.kubeconfigs.len() && settled == placements.len() && settled > 0 {
                true => Ok(placements),
                false => Err(format!("{clusters:?}\n{placements:?}\n{}", self.tails())),
            }
        })
        .await;
        let places =
            placements.into_iter().map(|one| (format!("{}/{}", one.application, one.component), one.cluster));
        let deployments = self.fleet.members().iter().flat_map(|member| {
            member.objects("deployments.apps").into_iter().map(|object| {
                let metadata = &object["metadata"];
                let name = format!("{} {}/{}", member.name(), metadata["namespace"], metadata["name"]);
                (name, (metadata["uid"].clone(), metadata["generation"].clone()))
            })
        });
        (places.collect(), deployments.collect())
    }

    /// Checks that what runs is unchanged, that the states of the leads agree, and that a push still reaches the clusters.
    async fn verify(&mut self, step: &str) {
        assert_eq!(self.settled().await, self.running, "after {step}\n{}", self.tails());
        let status = self.leads.raft(&["status"]);
        assert!(status.contains("agree at index"), "after {step}: {status}");
        self.change_image_and_move(step).await;
        self.running = self.settled().await;
        self.leads.verify_history();
    }

    /// Gives `details` another image and another cluster, and waits until it runs only there.
    async fn change_image_and_move(&mut self, step: &str) {
        let [from, to] = [self.pushes, self.pushes + 1].map(|push| ["fog-energy", "fog-cost"][push % 2]);
        let [old, new] = [self.pushes, self.pushes + 1].map(|push| format!("details-v1:1.20.{}", push + 2));
        self.pushes += 1;
        self.leads.checkout.edit(APPLICATION, &format!("details: {from}"), &format!("details: {to}"));
        self.leads.checkout.edit("apps/bookinfo/details.yaml", &old, &new);
        self.leads.checkout.push(step);
        wait_for(&format!("{new} on {to} after {step}"), PATIENCE * 2, async || {
            let [source, target] = [from, to].map(|cluster| {
                json!(self.fleet.member(cluster).expect("the example has it").objects("deployments.apps"))
                    .to_string()
            });
            (target.contains(&new) && !source.contains("details-v1"))
                .then_some(())
                .ok_or_else(|| self.tails())
        })
        .await;
    }

    fn tails(&self) -> String {
        let agents = self.agents.values().map(Process::tail).collect::<Vec<_>>().join("\n");
        format!("{}\n{agents}", self.leads.tails())
    }
}

/// Runs the calling test again in a network of its own, and returns true only in there. Agents of version 2 probe the addresses of
/// simulated nodes.
fn is_isolated() -> bool {
    if std::env::var_os("QONNECT_ISOLATED").is_some() {
        return true;
    }
    // Building them needs the network.
    for commit in [VERSION_1, VERSION_2] {
        Programs::of_commit(commit);
    }
    let mut again = Command::new("unshare");
    again.args(["--net", "sh", "-c", r#"ip link set lo up && exec "$0" --include-ignored --exact "$1""#]);
    again.arg(std::env::current_exe().expect("the test is a program")).env("QONNECT_ISOLATED", "1");
    again.arg(std::thread::current().name().expect("the thread has the name of its test"));
    assert!(run_command(again).contains("1 passed"));
    false
}

#[tokio::test(flavor = "multi_thread")]
async fn leads_are_upgraded_one_by_one_then_agents_and_all_can_go_back() {
    if !is_isolated() {
        return;
    }
    for commit in [VERSION_1, VERSION_2] {
        let mut group = Group::start("leads-first", commit).await;
        for (version, name) in
            [(Programs::current(), "today's version"), (Programs::of_commit(commit), commit)]
        {
            for lead in group.leads.names() {
                group.run_lead(&lead, &version).await;
                group.verify(&format!("{lead} of {commit} runs {name}")).await;
            }
            for cluster in group.clusters() {
                group.run_agent(&cluster, &version);
            }
            group.verify(&format!("all agents of {commit} run {name}")).await;
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn one_agent_is_upgraded_first_then_the_others_then_the_leads() {
    if !is_isolated() {
        return;
    }
    let new = Programs::current();
    for commit in [VERSION_1, VERSION_2] {
        let mut group = Group::start("agents-first", commit).await;
        group.run_agent("fog-energy", &new);
        group.verify(&format!("one agent of {commit} is upgraded")).await;
        for cluster in group.clusters() {
            group.run_agent(&cluster, &new);
        }
        group.verify(&format!("all agents of {commit} are upgraded")).await;
        for lead in group.leads.names() {
            group.run_lead(&lead, &new).await;
        }
        group.verify(&format!("all leads of {commit} are upgraded")).await;
        group.leads.client_of_all().revoke("reader").await.expect("the leads answer");
        group.verify("the level of the log has risen").await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn leads_of_version_2_agree_with_those_of_today_on_the_reports_of_new_agents() {
    if !is_isolated() {
        return;
    }
    let (old, new) = (Programs::of_commit(VERSION_2), Programs::current());
    let mut group = Group::start("version-2", VERSION_2).await;
    // From this level on, the hashes cover the details of reports.
    group.leads.client_of_all().revoke("reader").await.expect("the leads answer");
    for (version, name) in [(&new, "today"), (&old, "version 2")] {
        for lead in group.leads.names() {
            group.run_lead(&lead, version).await;
            for cluster in group.clusters() {
                group.run_agent(&cluster, &new);
            }
            group.verify(&format!("{lead} runs {name}")).await;
        }
    }
}

/// Writes the data that `make test` opens. The archive of a version never changes again. For another version, name its commit here.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "it records the data of a version, and is run by name"]
async fn record_data() {
    if !is_isolated() {
        return;
    }
    let mut world = World::new("record");
    world.programs = Programs::of_commit(VERSION_2);
    let mut simulated = qonnect_tests::simulated::Simulated::start_in(world, "record", |_| {}).await;
    simulated.world.settled(PATIENCE).await;
    simulated.world.checkout.write("apps/bookinfo/extra.yaml", "kind: [");
    simulated.world.push("A revision with an error").await;
    let client = qonnect::api::client::Client::new(&qonnect::api::client::Options {
        leads: vec![simulated.world.url()],
        ..Default::default()
    });
    // Enough reports for a snapshot with entries of the log after it.
    let client = client.expect("a client can be created");
    for _ in 0..2_100 {
        client.reconcile("fog-cost").await.expect("the lead answers");
    }
    // The log gets a higher level, reports, statuses and a decision.
    client.revoke("reader").await.expect("the lead answers");
    simulated.kill("edge-energy");
    wait_for("a failover", PATIENCE, async || {
        let clusters = simulated.world.settled(PATIENCE).await;
        (clusters["bookinfo/ratings"] != "edge-energy").then_some(()).ok_or_else(|| simulated.world.tails())
    })
    .await;
    let mut backup = Command::new(&simulated.world.programs.qonnect);
    backup.args([
        "backup",
        &format!("{}.backup", simulated.world.repository_folder()),
        "--lead",
        &simulated.world.url(),
    ]);
    run_command(backup);
    let mut answers = serde_json::Map::new();
    for kind in ["clusters", "placements", "revisions", "decisions", "events", "hashes"] {
        let mut items = simulated.world.get(&format!("/v1alpha1/{kind}")).await["items"].take();
        if kind == "events" {
            let items = items.as_array_mut().expect("a list has items");
            items.drain(..items.len().saturating_sub(20));
        }
        answers.insert(kind.into(), items);
    }
    let folder = folder::repository().join("tests/versions");
    let mut offered = offered::by(&simulated.world.programs, &simulated.world.get("/openapi.json").await);
    offered.extend(offered::chart_values(|path| run("git", &["show", &format!("{VERSION_2}:{path}")])));
    let lines: String = offered.iter().map(|line| format!("{line}\n")).collect();
    std::fs::write(folder.join(format!("{VERSION_2}.txt")), lines).expect("the repository is writable");
    let text = serde_json::to_string(&answers).expect("JSON can be written");
    std::fs::write(folder.join(format!("{VERSION_2}.json")), text).expect("the repository is writable");
    simulated.world.pack(&folder.join(format!("{VERSION_2}.tar.gz")));
}
