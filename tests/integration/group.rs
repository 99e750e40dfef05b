//! Three leads as real processes, with failures, changes of the group and certificates.

use std::collections::BTreeMap;
use std::process::Command;
use std::time::Duration;

use futures::StreamExt as _;
use qonnect_schema::Snapshot;
use qonnect_schema::api::{ClusterView, Grant, Heartbeat, LeadRole, LeadView, ReleaseFolder};
use qonnect_tests::fake_agents::{FakeAgents, register};
use qonnect_tests::leads::{Leads, PATIENCE};
use qonnect_tests::process::run_command;
use qonnect_tests::programs;
use qonnect_tests::wait::wait_for;
use qonnect_tests::world::DEPLOY;
use reqwest::Method;

const CLUSTERS: [&str; 3] = ["cloud-cost", "fog-cost", "edge-cost"];

/// The time between two reports of a cluster.
const PAUSE: Duration = Duration::from_millis(20);

fn fake_agents(leads: &Leads) -> FakeAgents {
    leads.fake_agents(&CLUSTERS.map(String::from), PAUSE)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lead_with_an_empty_disk_catches_up_before_it_votes() {
    let mut leads = Leads::new("wiped", 3);
    leads.start_all().await;
    let fake_agents = fake_agents(&leads);
    fake_agents.wait_for_reports(20, PATIENCE).await;
    let leader = leads.leader().await;
    let wiped = leads.names().into_iter().find(|name| *name != leader).unwrap();
    leads.kill(&wiped);
    leads.wipe(&wiped);
    leads.start(&wiped);
    wait_for("it to vote again", PATIENCE, async || {
        let voted = leads.log(&wiped).contains("this lead votes again");
        if voted { Ok(()) } else { Err(leads.tails()) }
    })
    .await;
    assert!(
        leads
            .log(&wiped)
            .contains("the disk was lost: this lead copies the log of the others before it votes again")
    );
    // Raft relies on each number keeping what it has voted, so the lead has a new one.
    wait_for("the removal of the old number", PATIENCE, async || {
        let group = leads.client(&[&leader]).list::<LeadView>().await.map_err(|error| error.to_string())?;
        let numbers: Vec<_> =
            group.items.iter().filter(|lead| lead.name == wiped).map(|lead| lead.node).collect();
        if matches!(numbers[..], [1001..=1003]) {
            Ok(())
        } else {
            Err(format!("{numbers:?}\n{}", leads.tails()))
        }
    })
    .await;
    fake_agents.wait_for_reports(20, PATIENCE).await;
    leads.ready(&wiped).await;
    leads.verify_knowledge(&fake_agents.acknowledged()).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lead_with_an_empty_disk_votes_again_after_another_kill() {
    let mut leads = Leads::new("wiped-twice", 3);
    leads.start_all().await;
    let leader = leads.leader().await;
    let wiped = leads.names().into_iter().find(|name| *name != leader).unwrap();
    leads.kill(&wiped);
    leads.wipe(&wiped);
    leads.start(&wiped);
    wait_for("its new number", PATIENCE, async || {
        let returns = leads.log(&wiped).contains("the disk was lost");
        if returns { Ok(()) } else { Err(leads.tails()) }
    })
    .await;
    leads.kill(&wiped);
    leads.start(&wiped);
    wait_for("it to become a follower", PATIENCE, async || match leads.role(&wiped, &leader).await? {
        LeadRole::Follower => Ok(()),
        role => Err(format!("it is a {role:?}\n{}", leads.tails())),
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn leads_can_be_added_and_removed_and_hand_over_the_leadership() {
    let mut leads = Leads::new("members", 3);
    leads.start_all().await;
    let first = leads.leader().await;

    // Before a leader that is stopped ends, another lead takes over.
    leads.terminate(&first).await;
    assert!(leads.log(&first).contains("handing the leadership over"), "{}", leads.log(&first));
    let leaders = leads.known_leaders().await.unwrap();
    let handed_over = leaders.iter().flatten().any(|(leader, _)| *leader != first);
    assert!(handed_over, "{first} ended before another lead led: {leaders:?}\n{}", leads.log(&first));
    let second = leads.leader().await;
    leads.start(&first);
    leads.ready(&first).await;

    let said = leads.raft(&["transfer", &first]);
    assert!(said.contains(&format!("{first} is the leader")), "{said}");
    assert_eq!(leads.leader().await, first);

    let new = leads.name_another();
    leads.start(&new.name);
    wait_for("its instructions", PATIENCE, async || {
        let says = leads.log(&new.name).contains("add it with `qonnect raft add`");
        if says { Ok(()) } else { Err(leads.tails()) }
    })
    .await;
    leads.raft(&["add", &new.name, "--node", "4", "--peer", &new.peer, "--api", &new.api]);
    assert_eq!(leads.role(&new.name, &first).await, Ok(LeadRole::Follower));

    leads.raft(&["remove", &first]);
    leads.kill(&first);
    let third = leads.leader().await;
    let group = leads.raft(&["status"]);
    assert!(!group.contains(&format!("{first} ")), "{group}");
    assert!(group.contains(&new.name) && group.contains(&second), "{group}");
    leads.ready(&third).await;
    let registered = register(&leads.client(&[&third]), "fog-cost", 1).await;
    assert!(registered.is_ok(), "{registered:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lead_with_the_certificate_of_another_one_is_refused() {
    let mut leads = Leads::secured("secured", 3);
    let file = |name: &str| leads.certs().join(name);
    let (certificate, key) = (file("lead-2.pem"), file("lead-2.key"));
    let right = [&certificate, &key].map(|path| std::fs::read(path).unwrap());
    std::fs::copy(file("lead-1.pem"), &certificate).unwrap();
    std::fs::copy(file("lead-1.key"), &key).unwrap();
    for name in leads.names() {
        leads.start(&name);
    }
    wait_for("the wrong certificate to be refused", PATIENCE, async || {
        let refused = leads.log("lead-3").contains("the certificate does not name lead-2.lead.");
        if refused { Ok(()) } else { Err(leads.tails()) }
    })
    .await;
    // The leads read the right certificate without a restart. Then all of them are connected and form the group.
    for (path, bytes) in [&certificate, &key].into_iter().zip(right) {
        std::fs::write(path, bytes).unwrap();
    }
    leads.leader().await;
    assert_eq!(leads.log("lead-1").matches("founding the group").count(), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cluster_that_reports_to_a_follower_keeps_its_lease() {
    let mut leads = Leads::new("relayed", 3);
    // With short leases, a heartbeat that is not forwarded has a visible effect soon.
    let fleet = leads.checkout.read("fleet.yaml");
    leads.checkout.write("fleet.yaml", with_short_leases(&fleet));
    leads.checkout.push("Short leases");
    leads.start_all().await;
    let leader = leads.leader().await;
    let follower = leads.names().into_iter().find(|name| *name != leader).unwrap();
    let client = leads.client(&[&follower]);
    for cluster in ["fog-cost", "edge-cost"] {
        register(&client, cluster, 1).await.unwrap();
    }
    // One cluster continues to report, only to the follower. The other one falls silent.
    wait_for("the silent cluster to be lost", PATIENCE, async || {
        let heartbeat = Heartbeat { incarnation: 1, digest: None, generation: 0, leased: false };
        let path = "/v1alpha1/clusters/fog-cost/heartbeat";
        client.call::<_, Grant>(Method::POST, path, &heartbeat).await.map_err(|error| error.to_string())?;
        let path = "/v1alpha1/snapshot?consistency=linearizable";
        let snapshot: Snapshot =
            client.call(Method::GET, path, &()).await.map_err(|error| error.to_string())?;
        let status = |cluster: &str| format!("{:?}", snapshot.spec.clusters[cluster].status);
        assert_eq!(status("fog-cost"), "Ready", "{}", leads.tails());
        if status("edge-cost") == "Lost" { Ok(()) } else { Err(status("edge-cost")) }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn every_lead_serves_the_published_releases() {
    let mut leads = Leads::new("relaying", 3);
    leads.checkout.copy_testbed();
    leads.checkout.push("Bookinfo");
    leads.start_all().await;
    let published = wait_for("a release", PATIENCE, async || {
        leads.checkout.tip(DEPLOY).ok_or("no branch")?;
        let files = leads.checkout.files(DEPLOY);
        let cluster = files.iter().find_map(|(path, _)| path.strip_suffix("/release.yaml"));
        let folder = format!("{}/", cluster.ok_or_else(|| format!("{files:?}\n{}", leads.tails()))?);
        let own = files.iter().filter_map(|(path, text)| Some((path.strip_prefix(&folder)?, text)));
        let files: BTreeMap<_, _> = own.map(|(path, text)| (path.to_owned(), text.clone())).collect();
        Ok((folder, files))
    });
    let (folder, published) = published.await;
    let path = format!("/v1alpha1/{folder}release");
    for name in leads.names() {
        let client = leads.client(&[&name]);
        wait_for(&format!("{name} to hand it on"), PATIENCE, async || {
            let folder: ReleaseFolder =
                client.call(Method::GET, &path, &()).await.map_err(|error| error.to_string())?;
            if folder.files == published { Ok(()) } else { Err(format!("{folder:?} is not {published:?}")) }
        })
        .await;
    }
}

fn with_short_leases(fleet: &str) -> String {
    let lease = "  lease: {heartbeat: 1s, suspectAfter: 3s, lostAfter: 6s}\n";
    let kept: Vec<_> = fleet.lines().filter(|line| !line.trim_start().starts_with("lease:")).collect();
    kept.join("\n").replacen("spec:\n", &format!("spec:\n{lease}"), 1) + "\n"
}

#[tokio::test(flavor = "multi_thread")]
async fn revoked_certificates_are_refused_by_all_leads_and_their_connections_end() {
    let mut leads = Leads::authenticating("revoked", 3, &["fog-cost", "edge-cost"]);
    leads.start_all().await;
    let names = leads.names();
    let agent = leads.client_as("cluster-fog-cost", &[&names[0]]);
    register(&agent, "fog-cost", 1).await.unwrap();
    let readers: Vec<_> = names.iter().map(|name| leads.client_as("reader", &[name])).collect();
    let mut watches = Vec::new();
    for reader in &readers {
        let mut open = reader.watch::<ClusterView>().await.unwrap();
        open.next().await.unwrap().unwrap();
        watches.push(open);
    }

    // Each lead verifies connected clients again when the authorities change.
    let authority = leads.certs().join("ca.pem");
    let text = std::fs::read_to_string(&authority).unwrap();
    std::fs::write(&authority, format!("# Another authority may follow.\n{text}")).unwrap();
    for mut open in watches {
        wait_for("the end of the open connection", PATIENCE, async || match open.next().await {
            Some(Ok(list)) => Err(format!("another list: {list:?}")),
            Some(Err(_)) | None => Ok(()),
        })
        .await;
    }
    let mut open = readers[1].watch::<ClusterView>().await.unwrap();
    open.next().await.unwrap().unwrap();

    let admin = leads.client_of_all();
    for owner in ["cluster/fog-cost", "reader"] {
        admin.revoke(owner).await.unwrap();
    }
    wait_for("the end of the open connection", PATIENCE, async || match open.next().await {
        Some(Ok(list)) => Err(format!("another list: {list:?}")),
        Some(Err(_)) | None => Ok(()),
    })
    .await;
    for name in &names {
        wait_for("the certificate to be refused", PATIENCE, async || {
            let agent = leads.client_as("cluster-fog-cost", &[name]);
            match register(&agent, "fog-cost", 2).await {
                Err(error) if error.to_string().contains("is revoked") => Ok(()),
                answer => Err(format!("{answer:?}")),
            }
        })
        .await;
    }
    let other = leads.client_as("cluster-edge-cost", &[&names[0]]);
    register(&other, "edge-cost", 1).await.unwrap();

    // A certificate that is issued afterwards is valid.
    for file in ["cluster-fog-cost.pem", "cluster-fog-cost.key"] {
        std::fs::remove_file(leads.certs().join(file)).unwrap();
    }
    let mut certs = Command::new(programs::qonnect());
    certs.args(["certs", "--cluster", "fog-cost", "--out"]).arg(leads.certs());
    run_command(certs);
    register(&leads.client_as("cluster-fog-cost", &[&names[0]]), "fog-cost", 3).await.unwrap();

    // A lead whose certificate is revoked does not take part any more, although it has an open connection to each other lead.
    let leader = leads.leader().await;
    let stolen = names.iter().find(|name| **name != leader).unwrap();
    admin.revoke(&format!("lead/{stolen}")).await.unwrap();
    wait_for("the lead to be refused", PATIENCE, async || {
        let refused = leads.log(&leader).contains(&format!("the certificate of {stolen} is revoked"));
        if refused { Ok(()) } else { Err(leads.tails()) }
    })
    .await;
}
