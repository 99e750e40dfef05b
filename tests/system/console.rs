//! The web page of `qonnect console`, in a real browser.

use std::path::PathBuf;
use std::process::Stdio;
use std::time::Duration;

use qonnect_schema::documents::snapshot::Health;
use qonnect_tests::control_plane::{Assets, ControlPlane};
use qonnect_tests::folder::{self, repository};
use qonnect_tests::leads::Leads;
use qonnect_tests::process::{run, run_command};
use qonnect_tests::programs;
use qonnect_tests::simulated::{PATIENCE, Simulated};
use qonnect_tests::wait::wait_for;
use qonnect_tests::world::World;
use serde_json::Value;
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader, Lines};
use tokio::process::{Child, ChildStdin, ChildStdout, Command};

/// Longer than a browser takes on a busy machine.
const BROWSER: Duration = Duration::from_secs(300);

fn scripts() -> PathBuf {
    repository().join("tests/console")
}

/// Runs a program to its end. Panics with its output if it fails.
async fn succeeds(program: &str, arguments: &[&str]) {
    let mut command = Command::new(program);
    command.args(arguments).current_dir(scripts()).kill_on_drop(true);
    let output = tokio::time::timeout(BROWSER, command.output()).await.expect("it ends in time").unwrap();
    let text = |bytes| String::from_utf8_lossy(bytes).into_owned();
    assert!(output.status.success(), "{arguments:?}\n{}{}", text(&output.stdout), text(&output.stderr));
}

/// A program that prints one line for each step.
struct Talk {
    _child: Child,
    input: ChildStdin,
    output: Lines<BufReader<ChildStdout>>,
}

impl Talk {
    fn start(command: &mut Command) -> Self {
        let piped = command.stdin(Stdio::piped()).stdout(Stdio::piped()).kill_on_drop(true);
        let mut child = piped.spawn().expect("the program starts");
        let input = child.stdin.take().expect("it is piped");
        let output = BufReader::new(child.stdout.take().expect("it is piped")).lines();
        Self { _child: child, input, output }
    }

    async fn line(&mut self) -> String {
        let line = tokio::time::timeout(BROWSER, self.output.next_line()).await.expect("it prints in time");
        line.unwrap().expect("the program has ended; its error stands above")
    }

    /// Waits until the page shows a text, or no longer shows it if there is a `!` before it.
    async fn shows(&mut self, text: &str) {
        self.input.write_all(format!("{text}\n").as_bytes()).await.unwrap();
        assert_eq!(self.line().await, text);
    }
}

#[tokio::test]
async fn the_page_works_with_fleets_that_a_real_one_hardly_shows() {
    let mut world = World::new("console-types");
    world.checkout.copy_testbed();
    world.checkout.push("the fleet");
    world.start_lead().await;
    let openapi = folder::fresh("console-types").join("openapi.json");
    std::fs::write(&openapi, world.get("/openapi.json").await.to_string()).unwrap();
    succeeds("node", &["types.mjs", openapi.to_str().unwrap()]).await;
    succeeds("npm", &["test"]).await;
}

#[tokio::test]
async fn a_proxy_decides_who_sees_the_page_only_if_the_console_is_told_so() {
    // No lead answers. The page is there nevertheless.
    let answers = async |flag: &str| {
        let mut console = Command::new(programs::qonnect());
        let mut console = Talk::start(console.args(["console", flag, "--lead", "http://127.0.0.1:1"]));
        let url: url::Url = console.line().await.parse().unwrap();
        let http = reqwest::Client::builder().no_proxy().build().unwrap();
        let page = url.join("/why").unwrap();
        let read = http.get(page.clone()).header("host", "console.example.org").send().await.unwrap();
        let write = http.post(page).header("host", "console.example.org").send().await.unwrap();
        [read.status().as_u16(), write.status().as_u16()]
    };
    assert_eq!(answers("--behind-proxy").await, [200, 405]);
    assert_eq!(answers("--no-open").await, [403, 405]);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_api_server_takes_the_manifest_for_a_team() {
    let plane = ControlPlane::start_api("team").await;
    let page = repository().join("reconciler/docs/console.md");
    let blocks = run(repository().join("tests/page.py"), &[page.to_str().unwrap()]);
    let blocks: Vec<Value> = serde_json::from_str(&blocks).unwrap();
    let manifest = blocks.iter().find(|block| block["language"] == "yaml").expect("the page has a manifest");
    let file = folder::fresh("team").join("console.yaml");
    std::fs::write(&file, manifest["text"].as_str().unwrap()).unwrap();
    let kubectl = |arguments: &[&str]| {
        let mut kubectl = std::process::Command::new(Assets::find().program("kubectl"));
        kubectl.env("KUBECONFIG", plane.kubeconfig_path()).args(arguments);
        run_command(kubectl)
    };
    kubectl(&["create", "namespace", "qonnect"]);
    let file = file.to_str().unwrap();
    kubectl(&["apply", "--dry-run=server", "--validate=strict", "--filename", file]);
}

#[tokio::test]
async fn the_page_shows_a_real_fleet_and_says_what_is_true_when_parts_of_it_die() {
    let mut fleet = Simulated::start("console", |_| {}).await;
    wait_for("four components", PATIENCE, async || {
        let placed = fleet.world.placements().await?;
        let ready = |status: &Health| *status == Health::Ready;
        let all = placed.iter().all(|one| one.status.as_ref().is_some_and(|status| ready(&status.health)));
        if placed.len() == 4 && all { Ok(()) } else { Err(format!("{placed:?}")) }
    })
    .await;
    let mut console = Command::new(programs::qonnect());
    let mut console = Talk::start(console.args(["console", "--no-open", "--lead", &fleet.world.url()]));
    let url = console.line().await;
    let pictures =
        std::env::var("QONNECT_PICTURES").map(|folder| repository().join(folder).display().to_string());
    let options = pictures.iter().flat_map(|folder| ["--screenshots", folder]);
    succeeds("node", &["check.mjs", &url].into_iter().chain(options).collect::<Vec<_>>()).await;

    let mut page = Talk::start(Command::new("node").args(["watch.mjs", &url]).current_dir(scripts()));
    page.shows("All is well").await;
    let lost = fleet.world.placements().await.unwrap()[0].cluster.clone().unwrap();
    fleet.kill(&lost);
    page.shows("Lost").await;
    fleet.revive(&lost).await;
    page.shows("All is well").await;

    fleet.world.kill_lead();
    page.shows("No lead answers").await;
    fleet.world.start_lead().await;
    page.shows("Live").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_page_goes_on_after_the_death_of_the_leader() {
    let mut leads = Leads::new("console-leads", 3);
    leads.start_all().await;
    let (leader, urls) =
        (leads.leader().await, leads.names().iter().map(|name| leads.url(name)).collect::<Vec<_>>());
    let mut console = Command::new(programs::qonnect());
    let mut console = Talk::start(console.args(["console", "--no-open", "--lead", &urls.join(",")]));
    let url = console.line().await;
    let mut page = Talk::start(Command::new("node").args(["watch.mjs", &url]).current_dir(scripts()));
    page.shows("Live").await;

    leads.kill(&leader);
    let silent = format!("{leader} does not answer the other leads");
    page.shows(&silent).await;
    page.shows("if one more of them fails, nothing new is decided").await;
    leads.add_clusters(1);
    page.shows("small-1").await;
    page.shows("Live").await;
    leads.start(&leader);
    page.shows(&format!("!{silent}")).await;
}
