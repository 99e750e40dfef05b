//! Data that older versions have stored opens whole: the Knowledge Base of a lead, the deploy branch, and the data of agents.
//!
//! `tests/versions` has the data of each format, as its programs have written it, and what their API answered last.

use std::collections::BTreeMap;
use std::process::Command;
use std::time::Duration;

use qonnect_sim::{ClusterConfig, Fleet, FleetConfig};
use qonnect_tests::leads::Leads;
use qonnect_tests::process::run;
use qonnect_tests::programs::{self, VERSION_1, VERSION_2};
use qonnect_tests::simulated::clusters;
use qonnect_tests::wait::wait_for;
use qonnect_tests::world::{DEPLOY, World};
use qonnect_tests::{folder, offered};
use serde_json::Value;

const PATIENCE: Duration = Duration::from_secs(60);

/// Returns whether `new` has everything that `old` has. Newer versions may add fields.
fn includes(new: &Value, old: &Value) -> bool {
    match (new, old) {
        (Value::Object(new), Value::Object(old)) => {
            old.iter().all(|(key, value)| new.get(key).is_some_and(|new| includes(new, value)))
        }
        _ => new == old,
    }
}

/// Checks that a list has every old item, except for the fields that depend on agents, which do not run here.
fn assert_includes(kind: &str, new: &Value, old: &Value) {
    let without = |item: &Value| {
        let mut item = item.clone();
        for field in ["status", "since", "others"] {
            item.as_object_mut().expect("an item is an object").remove(field);
        }
        item
    };
    let items = |list: &Value| list.as_array().expect("a list").iter().map(without).collect::<Vec<_>>();
    for item in items(old) {
        let found = items(new).iter().any(|new| includes(new, &item));
        assert!(found, "{kind} lacks {item}\nbut has {new}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_data_of_version_1_opens_whole() {
    data_opens(VERSION_1).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_data_of_version_2_opens_whole() {
    data_opens(VERSION_2).await;
}

async fn data_opens(commit: &str) {
    let versions = folder::repository().join("tests/versions");
    let before = std::fs::read(versions.join(format!("{commit}.json"))).unwrap();
    let before: Value = serde_json::from_slice(&before).unwrap();
    let mut world = World::unpack("stored", &versions.join(format!("{commit}.tar.gz")));
    let tip = world.tip(DEPLOY).expect("the archive has a deploy branch");
    world.start_lead().await;
    for kind in ["clusters", "placements", "revisions", "decisions", "events"] {
        let now = world.get(&format!("/v1alpha1/{kind}")).await["items"].take();
        assert_includes(kind, &now, &before[kind]);
    }
    // The log is applied again after the snapshot. Equal hashes mean that every command had the same effect as in that version.
    let hashes = |list: &Value| {
        let pairs = list.as_array().expect("a list").iter();
        pairs.map(|pair| (pair["index"].as_u64().unwrap(), pair["hash"].clone())).collect::<BTreeMap<_, _>>()
    };
    let (old, new) = (hashes(&before["hashes"]), hashes(&world.get("/v1alpha1/hashes").await["items"]));
    let both: Vec<_> = new.iter().filter(|(index, _)| old.contains_key(index)).collect();
    assert!(both.len() > 20, "{old:?}\n{new:?}");
    assert!(both.iter().all(|(index, hash)| old[index] == **hash), "{old:?}\n{new:?}");

    world.checkout.git(&["fetch", "--quiet", "origin", DEPLOY]);
    let line = world.checkout.git(&["rev-list", "FETCH_HEAD"]);
    assert!(line.contains(&tip), "the leads go on from the old commits");
}

#[tokio::test(flavor = "multi_thread")]
async fn what_version_1_offered_is_still_there() {
    offers_remain(VERSION_1).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn what_version_2_offered_is_still_there() {
    offers_remain(VERSION_2).await;
}

async fn offers_remain(commit: &str) {
    let mut world = World::new("offered");
    world.checkout.copy_testbed();
    world.checkout.push("the fleet");
    world.start_lead().await;
    let mut now = offered::by(&world.programs, &world.get("/openapi.json").await);
    now.extend(offered::chart_values(|path| {
        std::fs::read_to_string(folder::repository().join(path)).unwrap()
    }));
    let before = std::fs::read_to_string(folder::repository().join(format!("tests/versions/{commit}.txt")));
    let before = before.unwrap();
    assert!(before.lines().count() > 300 && now.len() > 300, "{now:?}");
    let missing: Vec<&str> = before.lines().filter(|line| !now.contains(*line)).collect();
    assert!(missing.is_empty(), "{missing:#?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_agent_applies_the_release_that_version_1_has_stored() {
    release_is_applied(VERSION_1).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_agent_applies_the_release_that_version_2_has_stored() {
    release_is_applied(VERSION_2).await;
}

async fn release_is_applied(commit: &str) {
    let archive = folder::repository().join(format!("tests/versions/{commit}.tar.gz"));
    let mut world = World::unpack("stored-release", &archive);
    world.checkout.git(&["pull", "--quiet", "origin", "main"]);
    // Bookinfo ran there when the data was stored.
    let (cluster, name) = ("cloud-energy", "productpage-v1");
    let clusters = clusters(&world.checkout);
    let config = clusters.iter().map(ClusterConfig::from).filter(|one| one.name == cluster);
    let fleet = Fleet::start(FleetConfig::new(config)).await.unwrap();
    let kubeconfig = fleet.write_kubeconfigs(&folder::fresh("stored-release")).unwrap().remove(0);
    // Neither a lead nor Git answers, so the agent has only its own copy.
    let nobody = "http://127.0.0.1:1";
    let agent = world.agent(cluster, &kubeconfig, nobody, &format!("{nobody}/fleet.git"));
    world.launch_agent(cluster, agent);
    wait_for("the stored release", PATIENCE, async || {
        let objects = fleet.members()[0].objects("deployments.apps");
        let found = objects.iter().any(|object| object["metadata"]["name"] == name);
        if found { Ok(()) } else { Err(format!("no {name} in {objects:?}\n{}", world.tails())) }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_backup_of_version_2_is_restored() {
    let stored = folder::repository().join("tests/versions").join(VERSION_2);
    let before: Value =
        serde_json::from_slice(&std::fs::read(stored.with_extension("json")).unwrap()).unwrap();
    let mut world = World::unpack("stored-backup", &stored.with_extension("tar.gz"));
    world.lose_disk();
    world.launch_lead();
    wait_for("the lead to find the branch of the old one", PATIENCE, async || {
        let is_found = world.events().await?.iter().any(|event| event.reason == "BranchOfOthers");
        is_found.then_some(()).ok_or_else(|| world.tails())
    })
    .await;

    run(
        programs::qonnect(),
        &["restore", &format!("{}.backup", world.repository_folder()), "--lead", &world.url()],
    );

    world.ready_lead().await;
    // A backup has no decisions: the deploy branch records them.
    assert_includes("events", &world.get("/v1alpha1/events").await["items"], &before["events"]);
    assert_eq!(world.get("/v1alpha1/revocations").await["items"][0]["owner"], "reader");
}

/// The files have the names and the form of version 2. The certificates are new, because recorded ones would expire.
#[tokio::test(flavor = "multi_thread")]
async fn a_login_of_version_2_reaches_the_leads() {
    let mut leads = Leads::authenticating("stored-login", 1, &["fog"]);
    leads.start("lead-1");
    let (home, lead) = (folder::fresh("home"), leads.url("lead-1"));
    let login = home.join(".config/qonnect");
    std::fs::create_dir_all(&login).unwrap();
    std::fs::write(
        login.join("login.json"),
        format!(r#"{{"leads":["{lead}"],"renewAt":"2099-01-01T00:00:00Z"}}"#),
    )
    .unwrap();
    for (from, to) in [("ca.pem", "ca.pem"), ("admin.pem", "certificate.pem"), ("admin.key", "key.pem")] {
        std::fs::copy(leads.certs().join(from), login.join(to)).unwrap();
    }

    let mut get = Command::new(programs::qonnect());
    get.args(["get", "events"]).env_clear().env("HOME", home);
    wait_for("an answer", PATIENCE, async || {
        let output = get.output().unwrap();
        output.status.success().then_some(()).ok_or_else(|| format!("{output:?}\n{}", leads.tails()))
    })
    .await;
}
