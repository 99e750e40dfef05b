//! A lead inside the test process, with a Git server.

use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

use qonnect::api::client::{Client, Options};
use qonnect::consensus::{self, Consensus};
use qonnect::lead::{Config, Lead, start};
use qonnect_core::knowledge::Change;
use qonnect_schema::api::{Event, PlacementView, RevisionRecord, Verdict};
use qonnect_tests::folder;
use qonnect_tests::git::{Checkout, GitHost};
use qonnect_tests::process::run_command;
use qonnect_tests::wait::wait_for;
use qonnect_tests::world::DEPLOY;

const PATIENCE: Duration = Duration::from_secs(60);
const BOOKINFO: &str = "apps/bookinfo/application.yaml";

struct Scene {
    data: PathBuf,
    host: GitHost,
    checkout: Checkout,
    lead: Option<Lead>,
    client: Client,
}

impl Scene {
    async fn new() -> Self {
        rustls::crypto::aws_lc_rs::default_provider().install_default().ok();
        let repositories = folder::fresh("repositories");
        let host = GitHost::start(&repositories);
        let checkout = Checkout::new(host.url());
        let data = folder::fresh("lead");
        let (lead, client) = lead(&data, host.url()).await;
        let scene = Self { data, host, checkout, lead: Some(lead), client };
        scene.tell();
        scene
    }

    fn tell(&self) {
        let lead = self.lead.as_ref().expect("the lead runs");
        self.host.tell(&format!("{}/hooks/git", lead.api_url));
    }

    async fn stop(&mut self) {
        self.lead.take().expect("the lead runs").stop().await;
    }

    async fn restart(&mut self) {
        self.stop().await;
        let (lead, client) = lead(&self.data, self.host.url()).await;
        (self.lead, self.client) = (Some(lead), client);
        self.tell();
    }

    async fn judged(&self, commit: &str) -> RevisionRecord {
        self.record(commit, "a verdict", |_| true).await
    }

    async fn published(&self, commit: &str) -> RevisionRecord {
        self.record(commit, "a commit on the deploy branch", |record| record.published.is_some()).await
    }

    async fn record(
        &self,
        commit: &str,
        what: &str,
        holds: impl Fn(&RevisionRecord) -> bool,
    ) -> RevisionRecord {
        wait_for(what, PATIENCE, async || {
            let list = self.client.list::<RevisionRecord>().await.map_err(|error| error.to_string())?;
            let record = list.items.iter().find(|record| record.commit == commit && holds(record));
            record.cloned().ok_or_else(|| format!("{:?}", list.items))
        })
        .await
    }

    async fn heard(&self, reason: &str) {
        wait_for(reason, PATIENCE, async || {
            let list = self.client.list::<Event>().await.map_err(|error| error.to_string())?;
            let heard = list.items.iter().any(|event| event.reason == reason);
            if heard { Ok(()) } else { Err(format!("{:?}", list.items)) }
        })
        .await;
    }

    async fn placements(&self) -> Vec<(String, Option<String>)> {
        let list = self.client.list::<PlacementView>().await.expect("the lead answers");
        list.items.into_iter().map(|view| (view.component, view.cluster)).collect()
    }

    /// Returns the subjects of the deploy branch, the newest first.
    fn log(&self) -> Vec<String> {
        self.checkout.files(DEPLOY);
        let log = self.checkout.git(&["log", "--format=%s", &format!("origin/{DEPLOY}")]);
        log.lines().map(str::to_owned).collect()
    }
}

async fn lead(data: &std::path::Path, url: &str) -> (Lead, Client) {
    let mut config = Config::new(data.to_owned(), url.into());
    config.listen.set_port(0);
    let lead = start(config).await.expect("the lead starts");
    let options = Options { leads: vec![lead.api_url.clone()], ..Options::default() };
    (lead, Client::new(&options).expect("a client can be created"))
}

#[tokio::test(flavor = "multi_thread")]
async fn a_push_is_validated_and_its_placement_is_committed() {
    let mut scene = Scene::new().await;
    scene.heard("SpecBranchMissing").await;
    assert!(scene.client.ready().await, "a Service would hide the event");
    scene.checkout.copy_testbed();
    let commit = scene.checkout.push("Bookinfo");
    scene.heard("SpecBranchFound").await;
    let record = scene.published(&commit).await;
    assert_eq!((record.verdict, record.findings), (Verdict::Accepted, vec![]));
    assert_eq!(record.published, scene.checkout.tip(DEPLOY));

    let placements = scene.placements().await;
    assert_eq!(placements.len(), 4);
    let files = scene.checkout.files(DEPLOY);
    for (component, cluster) in placements {
        let folder =
            format!("clusters/{}/bookinfo/{component}/", cluster.expect("every component is placed"));
        assert!(files.iter().any(|(path, _)| path.starts_with(&folder)), "nothing in {folder}");
    }
    let message = scene.checkout.git(&["log", "-1", "--format=%B", &format!("origin/{DEPLOY}")]);
    for trailer in ["Qonnect-Epoch: ", &format!("Qonnect-Revision: {commit}\n"), "Qonnect-Intent: "] {
        assert!(message.contains(trailer), "{message}");
    }
    scene.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_clock_that_was_ahead_leaves_no_date_in_later_commits() {
    let mut scene = Scene::new().await;
    scene.stop().await;
    let log = Consensus::start(consensus::Config { data: scene.data.clone(), node: 1 }).await.unwrap();
    log.leadership().wait_for(Option::is_some).await.map(drop).unwrap();
    let mut command = log.command(Change::ReleaseBrake);
    command.now += jiff::SignedDuration::from_hours(48);
    let wrong = command.now;
    log.propose(command).await.unwrap();
    log.stop().await;

    let (lead, client) = lead(&scene.data, scene.host.url()).await;
    (scene.lead, scene.client) = (Some(lead), client);
    scene.tell();
    scene.heard("ClockSetBack").await;
    scene.checkout.copy_testbed();
    scene.published(&scene.checkout.push("Bookinfo")).await;
    scene.checkout.files(DEPLOY);
    let date = scene.checkout.git(&["log", "-1", "--format=%ct", &format!("origin/{DEPLOY}")]);
    assert!(date.trim().parse::<i64>().unwrap() < wrong.as_second(), "{date}");
    scene.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_invalid_application_stays_on_hold_after_a_restart() {
    let mut scene = Scene::new().await;
    scene.checkout.copy_testbed();
    let good = scene.checkout.push("Bookinfo");
    scene.published(&good).await;
    let (before, files) = (scene.placements().await, scene.checkout.files(DEPLOY));

    scene.checkout.edit(BOOKINFO, "objectives:", "objektives:");
    let held = scene.checkout.push("A typo");
    let record = scene.judged(&held).await;
    assert_eq!((record.verdict, record.held), (Verdict::Held, vec!["bookinfo".to_owned()]));
    let finding = record.findings.first().expect("the typo is a finding");
    assert_eq!(finding.file, BOOKINFO);
    assert!(finding.place.is_some());

    scene.restart().await;
    scene.checkout.remove(BOOKINFO);
    let unreadable = scene.checkout.push("Not even a file");
    assert_eq!(scene.judged(&unreadable).await.verdict, Verdict::Held);
    assert_eq!(scene.placements().await, before);
    assert_eq!(scene.checkout.files(DEPLOY), files);
    scene.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_readme_causes_no_commit_and_a_mass_removal_needs_a_trailer() {
    let mut scene = Scene::new().await;
    scene.checkout.copy_testbed();
    let first = scene.checkout.push("Bookinfo");
    scene.published(&first).await;
    let log = scene.log();

    scene.checkout.write("NOTES.md", "nothing that matters\n");
    let notes = scene.checkout.push("Notes");
    assert_eq!(scene.judged(&notes).await.verdict, Verdict::Accepted);
    scene.checkout.remove("apps/bookinfo");
    let removal = scene.checkout.push("Remove Bookinfo");
    let record = scene.judged(&removal).await;
    assert_eq!(record.verdict, Verdict::Waiting);
    assert!(record.message.contains("Qonnect-Allow-Removals: 4"), "{}", record.message);
    assert_eq!(scene.log(), log);

    let consent = scene.checkout.push("Mean it\n\nQonnect-Allow-Removals: 4");
    scene.published(&consent).await;
    assert_eq!(scene.log()[0], "remove bookinfo");
    assert!(scene.checkout.files(DEPLOY).iter().all(|(path, _)| !path.contains("bookinfo")));
    scene.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn files_without_a_meaning_never_reach_the_lead() {
    const BYTES: usize = 3 << 20;
    let mut scene = Scene::new().await;
    let mut dice = fastrand::Rng::with_seed(7);
    let mut noise = || -> Vec<u8> { std::iter::repeat_with(|| dice.u8(..)).take(BYTES).collect() };
    scene.checkout.write("media/old", noise());
    scene.checkout.push("An old film");
    scene.checkout.remove("media/old");
    scene.checkout.write("media/film", noise());
    scene.checkout.copy_testbed();
    let first = scene.checkout.push("Bookinfo");
    scene.published(&first).await;
    scene.checkout.write("media/film", noise());
    scene.checkout.edit(BOOKINFO, "# What matters", "# A film does not matter");
    let second = scene.checkout.push("Another film");
    assert_eq!(scene.judged(&second).await.verdict, Verdict::Accepted);
    scene.stop().await;

    let mut sizes = Command::new("du");
    sizes.arg("-sk").arg(scene.data.join("git/spec"));
    let size = run_command(sizes);
    let kib: usize = size.split_whitespace().next().and_then(|size| size.parse().ok()).expect("a size");
    assert!(kib * 1024 < BYTES / 2, "{size}");
}

/// Moves the branch to an existing commit.
fn push_back(checkout: &Checkout, commit: &str) {
    checkout.reset(commit);
    checkout.git(&["push", "--quiet", "--force", "origin", "main"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_consent_to_removals_counts_for_one_push_only() {
    const CONSENT: &str = "Clean up\n\nQonnect-Allow-Removals: 9";
    let mut scene = Scene::new().await;
    scene.checkout.copy_testbed();
    scene.checkout.remove("apps/bookinfo");
    std::fs::remove_dir_all(scene.checkout.folder().join("apps")).ok();
    let empty = scene.checkout.push(CONSENT);
    scene.judged(&empty).await;
    scene.checkout.copy_testbed();
    let full = scene.checkout.push("Bookinfo");
    scene.published(&full).await;
    let before = scene.placements().await;

    let waits = async |scene: &Scene, commit: &str| {
        let waits = |record: &RevisionRecord| record.verdict == Verdict::Waiting;
        scene.record(commit, "a verdict that waits", waits).await;
        assert_eq!(scene.placements().await, before);
    };
    push_back(&scene.checkout, &empty);
    waits(&scene, &empty).await;
    // After a restart, the lead has the same verdict, also for the same commit after a rebase.
    scene.restart().await;
    scene.checkout.git(&["checkout", "--quiet", "--orphan", "copy"]);
    scene.checkout.git(&["commit", "--quiet", "--message", "Another beginning"]);
    scene.checkout.git(&["commit", "--quiet", "--allow-empty", "--reuse-message", &empty]);
    scene.checkout.git(&["branch", "--force", "--move", "copy", "main"]);
    scene.checkout.git(&["push", "--quiet", "--force", "origin", "main"]);
    let copy = scene.checkout.git(&["rev-parse", "HEAD"]).trim().to_owned();
    waits(&scene, &copy).await;

    // A new trailer is accepted.
    let consent = scene.checkout.push("Mean it\n\nQonnect-Allow-Removals: 4");
    scene.published(&consent).await;
    assert!(scene.placements().await.is_empty());
    scene.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restarted_lead_reverts_foreign_commits_on_the_deploy_branch() {
    let mut scene = Scene::new().await;
    scene.checkout.copy_testbed();
    let commit = scene.checkout.push("Bookinfo");
    scene.published(&commit).await;
    let files = scene.checkout.files(DEPLOY);
    scene.stop().await;

    let checkout = &scene.checkout;
    checkout.git(&["checkout", "--quiet", "--detach", &format!("origin/{DEPLOY}")]);
    checkout.git(&["rm", "-r", "--quiet", "placements"]);
    checkout.git(&["commit", "--quiet", "--message", "I know better"]);
    checkout.git(&["push", "--quiet", "origin", &format!("HEAD:{DEPLOY}")]);
    checkout.git(&["checkout", "--quiet", "main"]);

    let (lead, client) = lead(&scene.data, scene.host.url()).await;
    (scene.lead, scene.client) = (Some(lead), client);
    scene.heard("ForeignCommit").await;
    wait_for("the files to be restored", PATIENCE, async || {
        let now = scene.checkout.files(DEPLOY);
        if now == files { Ok(()) } else { Err(format!("{} of {} files", now.len(), files.len())) }
    })
    .await;
    let log = scene.log();
    assert_eq!(log[1], "I know better");
    assert!(log[0].starts_with("begin epoch "), "{log:?}");
    scene.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lead_without_its_repository_serves_the_api_and_stops_cleanly() {
    rustls::crypto::aws_lc_rs::default_provider().install_default().ok();
    let (lead, client) = lead(&folder::fresh("lead"), "http://127.0.0.1:9/fleet.git").await;
    assert_eq!(client.list::<RevisionRecord>().await.expect("the lead answers").items, vec![]);
    lead.stop().await;
}
