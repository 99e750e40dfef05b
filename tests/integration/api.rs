//! The HTTP API of a lead over real sockets, with a Knowledge Base on disk.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::StreamExt;
use futures::future::join_all;
use jiff::Timestamp;
use qonnect::api::client::{Error, Options};
use qonnect::consensus::{self, Consensus};
use qonnect_core::knowledge::Change;
use qonnect_schema::api::{ClusterView, Event, Grant, NodeView, Registration, Report};
use qonnect_schema::documents::fleet::Lease;
use qonnect_schema::documents::snapshot::{ClusterStatus, Node};
use qonnect_schema::units::Span;
use qonnect_tests::folder::fresh;
use qonnect_tests::idle_lead::{Lead, open, report};
use qonnect_tests::wait::wait_for;
use reqwest::Method;

mod certificates;
mod description;
mod rates;
mod refusals;
mod reports;
mod updates;

const PATIENCE: Duration = Duration::from_secs(30);

fn refusal(result: Result<Grant, Error>) -> (u16, String, String) {
    match result {
        Err(Error::Refused { status, reason, message }) => (status, reason, message),
        other => panic!("expected a refusal, got {other:?}"),
    }
}

#[tokio::test]
async fn registrations_and_reports_of_an_agent_are_visible_to_readers() {
    let lead = Lead::start().await;
    assert!(lead.heartbeat("fog", 0, "0s").await.unwrap().register, "an unknown cluster must register");
    assert!(!lead.register("fog", 1).await.unwrap().register);
    assert!(!lead.heartbeat("fog", 0, "0s").await.unwrap().register);
    lead.report("fog", &report(1)).await.unwrap();

    let clusters = lead.client.list::<ClusterView>().await.unwrap().items;
    let seen: Vec<_> = clusters.iter().map(|view| (&*view.name, view.status, view.nodes)).collect();
    assert_eq!(seen, [("edge", ClusterStatus::Unknown, 0), ("fog", ClusterStatus::Ready, 1)]);
    let nodes = lead.client.list::<NodeView>().await.unwrap().items;
    assert_eq!(nodes[0].node.name, "worker-1");
    let snapshot = lead.client.snapshot().await.unwrap();
    assert_eq!(snapshot.spec.clusters["fog"].seq, 1);
}

#[tokio::test]
async fn a_report_without_changes_is_not_logged() {
    let lead = Lead::start().await;
    lead.register("fog", 1).await.unwrap();
    lead.report("fog", &report(1)).await.unwrap();
    let index = lead.consensus.knowledge().index;
    lead.report("fog", &Report { seq: 2, ..report(1) }).await.unwrap();
    lead.heartbeat("fog", 0, "0s").await.unwrap();
    assert_eq!(lead.consensus.knowledge().index, index);
}

#[tokio::test]
async fn a_request_to_reconcile_reaches_the_agent() {
    let lead = Lead::start().await;
    let unknown = lead.client.reconcile("fog").await.unwrap_err().to_string();
    assert!(unknown.contains("no agent has registered for `fog`"), "{unknown}");
    lead.register("fog", 1).await.unwrap();
    assert_eq!(lead.heartbeat("fog", 0, "0s").await.unwrap().reconcile, None);
    lead.client.reconcile("fog").await.unwrap();
    let asked = lead.heartbeat("fog", 0, "0s").await.unwrap().reconcile;
    assert!(asked.is_some());
    lead.client.reconcile("fog").await.unwrap();
    assert!(lead.heartbeat("fog", 0, "0s").await.unwrap().reconcile > asked);
}

#[tokio::test]
async fn an_unknown_cluster_gets_an_error_with_instructions() {
    let lead = Lead::start().await;
    let (status, reason, message) = refusal(lead.register("moon", 1).await);
    assert_eq!((status, &*reason), (404, "NotFound"));
    assert!(message.contains("clusters/moon.yaml"), "{message}");

    lead.register("fog", 5).await.unwrap();
    for old in [
        lead.register("fog", 4).await,
        lead.heartbeat("fog", 0, "0s").await,
        lead.report("fog", &report(1)).await,
    ] {
        assert_eq!(refusal(old).1, "Superseded");
    }
    let unknown = lead.client.explain("nothing").await.unwrap_err().to_string();
    assert!(unknown.contains("no application `nothing`"), "{unknown}");
}

#[tokio::test]
async fn a_registration_cannot_fill_the_log_or_shut_out_later_agents() {
    let lead = Lead::start().await;
    assert_eq!(refusal(lead.register("fog", u64::MAX).await).0, 400);
    let long =
        Registration { incarnation: 1, agent_version: "1".repeat(20_000), kubernetes_version: String::new() };
    for (method, path) in [
        (Method::PUT, "/v1alpha1/clusters/fog/registration"),
        (Method::POST, "/v1alpha1/clusters/fog/heartbeat"),
        (Method::POST, "/v1alpha1/certificates"),
    ] {
        assert_eq!(refusal(lead.client.call(method, path, &long).await).1, "TooLarge", "{path}");
    }
}

#[tokio::test]
async fn a_waiting_heartbeat_is_answered_as_soon_as_the_release_changes() {
    let lease = Lease {
        heartbeat: Span::from_secs(600),
        suspect_after: Span::from_secs(1200),
        lost_after: Span::from_secs(1800),
    };
    let lead = Lead::listen(open(), &Options::default(), lease).await;
    lead.register("fog", 1).await.unwrap();
    lead.release(1).await;
    let known = lead.heartbeat("fog", 0, "25s").await.unwrap();
    assert_eq!(known.release.unwrap().generation, 1, "an existing difference is reported at once");

    let waiting = tokio::time::timeout(Duration::from_secs(20), lead.heartbeat("fog", 1, "25s"));
    let (told, ()) = tokio::join!(waiting, async {
        // News of another cluster or a report must not end the wait.
        lead.report("fog", &report(1)).await.unwrap();
        lead.release(2).await;
    });
    assert_eq!(told.expect("the release ends the wait").unwrap().release.unwrap().generation, 2);
}

#[tokio::test]
async fn a_heartbeat_waits_no_longer_than_its_interval() {
    let lease = Lease { heartbeat: Span(200), ..Default::default() };
    let lead = Lead::listen(open(), &Options::default(), lease).await;
    lead.register("fog", 1).await.unwrap();
    let answer = tokio::time::timeout(Duration::from_secs(20), lead.heartbeat("fog", 0, "25s")).await;
    assert_eq!(answer.expect("an answer after 200 ms").unwrap().heartbeat_ms, 200);
}

#[tokio::test]
async fn a_silent_cluster_becomes_suspect_then_lost_and_a_heartbeat_makes_it_ready() {
    let lease = Lease { heartbeat: Span(100), suspect_after: Span(1_000), lost_after: Span(3_000) };
    let lead = Lead::listen(open(), &Options::default(), lease).await;
    lead.register("fog", 1).await.unwrap();
    let mut changes = lead.consensus.changes();
    let mut seen = Vec::new();
    while seen.last() != Some(&ClusterStatus::Lost) {
        let status = changes.borrow_and_update().clusters["fog"].status;
        if seen.last() != Some(&status) {
            seen.push(status);
        }
        if status != ClusterStatus::Lost {
            tokio::time::timeout(PATIENCE, changes.changed()).await.unwrap().unwrap();
        }
    }
    assert_eq!(seen, [ClusterStatus::Ready, ClusterStatus::Suspect, ClusterStatus::Lost]);
    wait_for("the cluster to be Ready again", PATIENCE, async || {
        lead.heartbeat("fog", 0, "0s").await.unwrap();
        let status = lead.consensus.knowledge().clusters["fog"].status;
        if status == ClusterStatus::Ready { Ok(()) } else { Err(format!("{status:?}")) }
    })
    .await;
}

#[tokio::test]
async fn a_watch_sends_the_list_at_once_and_after_each_change() {
    let lead = Lead::start().await;
    let mut events = lead.client.watch::<Event>().await.unwrap();
    let mut clusters = lead.client.watch::<ClusterView>().await.unwrap();
    assert_eq!(events.next().await.unwrap().unwrap().items, []);
    assert_eq!(clusters.next().await.unwrap().unwrap().items.len(), 2);
    lead.tell("hello").await;
    let told = tokio::time::timeout(PATIENCE, events.next()).await.unwrap().unwrap().unwrap();
    assert_eq!(told.items[0].message, "hello");
    // The event changed no cluster, so the next line of this watch shows the next change.
    lead.register("edge", 1).await.unwrap();
    let told = tokio::time::timeout(PATIENCE, clusters.next()).await.unwrap().unwrap().unwrap();
    assert_eq!(told.items[0].status, ClusterStatus::Ready);
}

#[tokio::test]
async fn a_burst_of_reports_is_accepted() {
    let lead = Lead::start().await;
    for cluster in ["fog", "edge"] {
        lead.register(cluster, 1).await.unwrap();
    }
    let mut all = Vec::new();
    for seq in 1..=50 {
        all.extend(["fog", "edge"].map(|cluster| (cluster, report(seq))));
    }
    let answers = join_all(all.iter().map(|(cluster, report)| lead.report(cluster, report))).await;
    assert!(answers.iter().all(Result::is_ok), "{answers:?}");
    let knowledge = lead.consensus.knowledge();
    assert_eq!((knowledge.clusters["fog"].seq, knowledge.clusters["edge"].seq), (50, 50));
}

#[tokio::test]
async fn a_call_of_the_hook_triggers_a_fetch_of_the_spec_branch() {
    let lead = Lead::start().await;
    lead.client.hook().await.unwrap();
    tokio::time::timeout(PATIENCE, lead.fetch.notified()).await.expect("the lead was told");
}
