//! Backups of the Knowledge Base: new leads go on from one after all disks were lost.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

use qonnect_schema::api::{ComponentDetails, Details, Event, Grant, LeadRole, LeadView, Report, Revocation};
use qonnect_schema::{Snapshot, SnapshotSpec};
use qonnect_tests::fake_agents::register;
use qonnect_tests::leads::{Leads, PATIENCE};
use qonnect_tests::programs;
use qonnect_tests::wait::wait_for;
use qonnect_tests::world::DEPLOY;
use reqwest::Method;
use serde_json::json;

const CLUSTERS: [&str; 3] = ["cloud-cost", "fog-cost", "edge-cost"];

fn qonnect(leads: &Leads, words: &[&str]) -> Output {
    let urls: Vec<_> = leads.names().iter().map(|name| leads.url(name)).collect();
    let mut command = Command::new(programs::qonnect());
    command.args(words).args(["--lead", &urls.join(",")]).env("NO_COLOR", "1");
    command.output().unwrap()
}

fn said(output: &Output) -> String {
    let text = [&output.stdout, &output.stderr].map(|text| String::from_utf8_lossy(text).into_owned());
    format!("{}\n{}", output.status, text.concat())
}

/// Returns where the deploy branch says that each component runs.
fn placements(leads: &Leads) -> BTreeMap<String, String> {
    let files = leads.checkout.files(DEPLOY).into_iter();
    files.filter(|(path, _)| path.starts_with("placements/")).collect()
}

async fn snapshot(leads: &Leads) -> Result<SnapshotSpec, String> {
    let path = "/v1alpha1/snapshot?consistency=linearizable";
    let snapshot = leads.client_of_all().call::<_, Snapshot>(Method::GET, path, &()).await;
    snapshot.map(|snapshot| snapshot.spec).map_err(|error| error.to_string())
}

/// Gives the Knowledge Base a state that neither Git nor a cluster has.
async fn fill(leads: &Leads) {
    let client = leads.client_of_all();
    for cluster in CLUSTERS {
        register(&client, cluster, 1).await.unwrap();
    }
    let succeeded = BTreeMap::from([("migrate".to_owned(), "run-1".to_owned())]);
    let details = ComponentDetails { succeeded, ..ComponentDetails::default() };
    let components = BTreeMap::from([("bookinfo/reviews".into(), details)]);
    let details = Details { components, ..Details::default() };
    let home = snapshot(leads).await.unwrap().placements["bookinfo"].spec.components["reviews"]
        .cluster
        .clone()
        .unwrap();
    register(&client, &home, 1).await.unwrap();
    let report = Report { incarnation: 1, seq: 1, details, ..Report::default() };
    client
        .call::<_, Grant>(Method::PUT, &format!("/v1alpha1/clusters/{home}/report"), &report)
        .await
        .unwrap();
    let report = Report { seq: 2, stalled: "a test".into(), ..report };
    client.call::<_, Grant>(Method::PUT, "/v1alpha1/clusters/fog-cost/report", &report).await.unwrap();
    client.reconcile("edge-cost").await.unwrap();
    client.revoke("cluster/cloud-cost").await.unwrap();
}

/// Returns the scheduled backups of a lead.
fn scheduled(leads: &Leads, name: &str) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(leads.folder().join("backups").join(name)).into_iter().flatten();
    entries.map(|entry| entry.unwrap().path()).filter(|path| path.extension().is_some()).collect()
}

/// Replaces the disks of all leads by empty ones, and waits until the new group has found the branch of the old one.
async fn lose_all_disks(leads: &mut Leads) {
    let names = leads.names();
    names.iter().for_each(|name| leads.kill(name));
    names.iter().for_each(|name| leads.wipe(name));
    names.iter().for_each(|name| leads.start(name));
    wait_for("the new group to find the branch", PATIENCE, async || {
        let events = leads.client_of_all().list::<Event>().await.map_err(|error| error.to_string())?.items;
        let found = events.iter().any(|event| event.reason == "BranchOfOthers");
        if found { Ok(()) } else { Err(format!("{events:?}\n{}", leads.tails())) }
    })
    .await;
}

/// Checks that files that cannot be restored are refused, and that this changes nothing.
async fn refuse_wrong_files(leads: &Leads, right: &Path) {
    // Leads check a file themselves, also one that is longer than any other request.
    let long = leads.client_of_all().restore(vec![b'x'; 10 << 20].into(), None).await.unwrap_err();
    assert!(long.to_string().contains("not a backup"), "{long}");

    let bytes = std::fs::read(right).unwrap();
    let wrong = leads.folder().join("wrong.backup");
    let mut newer = String::from_utf8(bytes.clone()).unwrap();
    newer = newer.replacen("\"qonnectBackup\":1", "\"qonnectBackup\":9", 1);
    for (content, way_out) in [
        (&bytes[..bytes.len() / 2], "qonnect raft recover"),
        (b"apiVersion: v1\n".as_slice(), "`qonnect backup` writes one"),
        (newer.as_bytes(), "install that version or a later one"),
    ] {
        std::fs::write(&wrong, content).unwrap();
        let refused = qonnect(leads, &["restore", wrong.to_str().unwrap()]);
        assert!(!refused.status.success() && said(&refused).contains(way_out), "{}", said(&refused));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn new_leads_go_on_from_a_backup_after_all_disks_were_lost() {
    let mut leads = Leads::new("restored", 3);
    leads.config["backups"] =
        json!({"folder": leads.folder().join("backups/${name}"), "every": "1s", "keep": 2});
    leads.checkout.copy_testbed();
    // The clusters of this test send no heartbeats.
    let fleet = leads.checkout.read("fleet.yaml");
    let fleet: Vec<_> = fleet.lines().filter(|line| !line.trim_start().starts_with("lease:")).collect();
    let lease = "spec:\n  lease: {heartbeat: 5s, suspectAfter: 10m, lostAfter: 20m}\n";
    leads.checkout.write("fleet.yaml", (fleet.join("\n") + "\n").replacen("spec:\n", lease, 1));
    leads.checkout.push("Bookinfo");
    leads.start_all().await;
    wait_for("placements", PATIENCE, async || {
        let placed = snapshot(&leads).await?.placements;
        if placed.contains_key("bookinfo") { Ok(()) } else { Err(leads.tails()) }
    })
    .await;
    fill(&leads).await;
    let before = snapshot(&leads).await.unwrap();
    assert_eq!(before.finished["bookinfo"]["reviews/migrate"], "run-1");

    let file = leads.folder().join("fleet.backup");
    let saved = qonnect(&leads, &["backup", file.to_str().unwrap()]);
    assert!(saved.status.success(), "{}", said(&saved));
    for name in leads.names() {
        wait_for("a scheduled backup", PATIENCE, async || {
            if scheduled(&leads, &name).is_empty() { Err(leads.tails()) } else { Ok(()) }
        })
        .await;
    }
    // A running group keeps its state.
    let refused = qonnect(&leads, &["restore", file.to_str().unwrap()]);
    assert!(!refused.status.success() && said(&refused).contains("state of their own"), "{}", said(&refused));

    // The branch goes on after the backup: a new epoch, and a new release.
    let leader = leads.leader().await;
    let next = leads.names().into_iter().find(|name| *name != leader).unwrap();
    leads.raft(&["transfer", &next]);
    let manifest = "apps/bookinfo/reviews.yaml";
    let later = leads.checkout.read(manifest).replace("replicas: 1", "replicas: 2");
    leads.checkout.write(manifest, later);
    leads.published(&leads.checkout.push("A later release")).await;
    let placed = placements(&leads);
    let commits = leads.verify_history();

    lose_all_disks(&mut leads).await;
    // A Service of Kubernetes passes the restore only to leads that are ready.
    for name in leads.names() {
        leads.ready(&name).await;
    }
    refuse_wrong_files(&leads, &file).await;
    assert_eq!(leads.verify_history(), commits, "nothing is published onto the branch of the lost group");
    let restored = qonnect(&leads, &["restore", file.to_str().unwrap()]);
    assert!(said(&restored).contains("era 1 begins"), "{}\n{}", said(&restored), leads.tails());

    wait_for("the placements of the branch", PATIENCE, async || {
        let after = snapshot(&leads).await?;
        let same = |name: &String| after.placements.contains_key(name);
        if before.placements.keys().all(same) { Ok(()) } else { Err(leads.tails()) }
    })
    .await;
    for name in leads.names() {
        leads.ready(&name).await;
    }
    let after = snapshot(&leads).await.unwrap();
    assert_eq!(after.finished, before.finished);
    assert_eq!(after.clusters["edge-cost"].asked, before.clusters["edge-cost"].asked);
    assert_eq!(after.clusters["fog-cost"].reported, before.clusters["fog-cost"].reported);
    let client = leads.client_of_all();
    let revoked = client.list::<Revocation>().await.unwrap().items;
    assert_eq!(revoked[0].owner, "cluster/cloud-cost");
    let events = client.list::<Event>().await.unwrap().items;
    for reason in ["ClusterRegistered", "ReleaseStalled", "ReconcileRequested", "Restored"] {
        assert!(events.iter().any(|event| event.reason == reason), "{reason} is not among {events:?}");
    }

    // The branch goes on, with epochs that grow, and no component has moved.
    let moved = |files: BTreeMap<String, String>| -> BTreeMap<String, Vec<String>> {
        let clusters =
            |text: String| text.lines().filter(|line| line.contains("cluster:")).map(str::to_owned).collect();
        files.into_iter().map(|(path, text)| (path, clusters(text))).collect()
    };
    assert_eq!(moved(placements(&leads)), moved(placed));
    assert!(leads.verify_history() > commits);
    let log = qonnect(&leads, &["log", "--repository", leads.host.url()]);
    assert!(said(&log).contains("agree"), "{}", said(&log));
    let agreed = leads.raft(&["status"]);
    assert!(agreed.contains("agree at index"), "{agreed}");
    // An agent goes on without a restart.
    let report = Report { incarnation: 1, seq: 2, ..Report::default() };
    client.call::<_, Grant>(Method::PUT, "/v1alpha1/clusters/fog-cost/report", &report).await.unwrap();
    let group = client.list::<LeadView>().await.unwrap().items;
    assert_eq!(group.iter().filter(|lead| lead.role == LeadRole::Leader).count(), 1);
}
