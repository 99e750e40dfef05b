//! Bookinfo on three real clusters, with a proxy on each side of every call between them: no page fails while its components move.

use std::path::Path;
use std::time::Duration;

use qonnect_tests::bookinfo::{APPLICATION, Bookinfo, PATIENCE, Seen, Visitors};
use qonnect_tests::image::Image;
use qonnect_tests::real_cluster::RealCluster;
use qonnect_tests::wait::wait_for;
use serde_json::json;

const PAGES_PER_SECOND: u32 = 50;

/// How long pages may fail after the first answer of a new copy.
const SETTLED: Duration = Duration::from_secs(10);

/// Returns where the proxies of the callers of `reviews` connect to.
fn node_port(bookinfo: &Bookinfo) -> String {
    let (fog, path) = (bookinfo.cluster("fog"), "jsonpath={.spec.ports[0].nodePort}");
    let port = fog.kubectl(&["-n", "bookinfo", "get", "service", "reviews-qonnect", "-o", path]);
    format!("{}:{port}", fog.address())
}

/// Tries to call `reviews` from outside of the application.
async fn it_is_closed_to_others(bookinfo: &Bookinfo) {
    for scheme in ["http", "https"] {
        let client = reqwest::Client::builder().no_proxy().tls_danger_accept_invalid_certs(true).build();
        let url = format!("{scheme}://{}/reviews/0", node_port(bookinfo));
        let answer = client.expect("it has no certificate").get(url).send().await;
        assert!(answer.is_err(), "{answer:?}");
    }
}

/// Returns the certificate and the key with which `cloud` calls `reviews`, as one PEM.
fn keys_of_cloud(bookinfo: &Bookinfo) -> String {
    let both =
        r#"go-template={{index .data "tls.crt" | base64decode}}{{index .data "tls.key" | base64decode}}"#;
    bookinfo.cluster("cloud").kubectl(&["-n", "bookinfo", "get", "secret", "reviews-qonnect-out", "-o", both])
}

/// Calls `reviews` at its node port, as its callers on other clusters do.
async fn call_reviews(bookinfo: &Bookinfo, keys: &str) -> Result<(), String> {
    let identity = reqwest::Identity::from_pem(keys.as_bytes()).expect("the agent has written both");
    let client =
        reqwest::Client::builder().no_proxy().tls_danger_accept_invalid_certs(true).identity(identity);
    let client = client.timeout(Duration::from_secs(10)).build().expect("the key fits");
    let answer = client.get(format!("https://{}/health", node_port(bookinfo))).send().await;
    answer.map(drop).map_err(|error| format!("{error:?}"))
}

async fn a_revocation_shuts_out_the_older_keys_of_a_cluster(bookinfo: &Bookinfo) {
    let stolen = keys_of_cloud(bookinfo);
    call_reviews(bookinfo, &stolen).await.expect("the keys work before");
    let revoke = reqwest::Client::new().post(format!("{}/v1alpha1/revocations", bookinfo.world.url()));
    revoke
        .json(&json!({"owner": "cluster/cloud"}))
        .send()
        .await
        .and_then(reqwest::Response::error_for_status)
        .expect("the lead revokes");
    // These leads ask agents for no certificate, so the agent gets new keys like one that has joined again.
    wait_for("that only the new keys work", PATIENCE, async || {
        call_reviews(bookinfo, &keys_of_cloud(bookinfo)).await?;
        call_reviews(bookinfo, &stolen).await.err().map(drop).ok_or_else(|| "the old keys work".into())
    })
    .await;
    for cluster in &bookinfo.clusters {
        cluster.kubectl(&["-n", "bookinfo", "rollout", "status", "deployment", "--timeout=180s"]);
    }
    assert!(call_reviews(bookinfo, &stolen).await.is_err());
}

/// Lets nobody connect to the cluster of `ratings` any more. From now on `cloud` passes on the calls.
async fn put_edge_behind_nat(bookinfo: &Bookinfo) -> Visitors {
    let relayed = "tier: edge, outboundOnly: true, relay: cloud";
    bookinfo.world.checkout.edit("clusters/edge.yaml", "tier: edge", relayed);
    bookinfo.world.push("edge is behind NAT").await;
    for (cluster, proxy) in [("cloud", "ratings-qonnect-relay-edge"), ("edge", "ratings-qonnect-in")] {
        wait_for(proxy, PATIENCE, async || {
            let configuration = ["-n", "bookinfo", "get", "configmap", proxy, "-o", "yaml"];
            let text = bookinfo.cluster(cluster).try_kubectl(&configuration)?;
            if text.contains("reverse_tunnel") { Ok(()) } else { Err("it has its old configuration".into()) }
        })
        .await;
        let deployment = format!("deployment/{proxy}");
        bookinfo.cluster(cluster).kubectl(&[
            "-n",
            "bookinfo",
            "rollout",
            "status",
            &deployment,
            "--timeout=180s",
        ]);
    }
    // The proxies of the callers restart too. One with the old configuration would still call the node port of `edge`.
    for cluster in &bookinfo.clusters {
        cluster.kubectl(&["-n", "bookinfo", "rollout", "status", "deployment", "--timeout=180s"]);
    }
    bookinfo.cluster("edge").refuse_calls();
    wait_for("200 pages in a row through the relay", PATIENCE, async || {
        let visitors = bookinfo.visit(&bookinfo.page(), PAGES_PER_SECOND).await;
        visitors.load(200).await;
        let failures = visitors.seen().failures;
        if failures.is_empty() { Ok(()) } else { Err(format!("{failures:#?}")) }
    })
    .await;
    bookinfo.visit(&bookinfo.page(), PAGES_PER_SECOND).await
}

#[tokio::test]
async fn no_encrypted_page_fails_while_components_move() {
    let program = Path::new(env!("CARGO_BIN_EXE_bookinfo"));
    let envoy = Image::envoy();
    let install = |cluster: &RealCluster| cluster.import(&envoy);
    let mut bookinfo =
        Bookinfo::start("proxies", program, ("connectivity: tls, proxies: {}, ", &install)).await;
    drop(bookinfo.visit(&bookinfo.page(), PAGES_PER_SECOND).await);
    a_revocation_shuts_out_the_older_keys_of_a_cluster(&bookinfo).await;
    let visitors = bookinfo.visit(&bookinfo.page(), PAGES_PER_SECOND).await;
    visitors.load(100).await;
    it_is_closed_to_others(&bookinfo).await;
    bookinfo.survives_moves(&visitors).await;
    println!("proxied_move_failed_requests 0 of {}", visitors.seen().pages);
    drop(visitors);
    let visitors = put_edge_behind_nat(&bookinfo).await;
    bookinfo.survives_moves(&visitors).await;
    println!("relayed_move_failed_requests 0 of {}", visitors.seen().pages);

    // Nodes go on trying the address of a lost cluster for two minutes. The proxies try again at once, so pages fail for some seconds only.
    bookinfo.world.checkout.edit(APPLICATION, "reviews: fog, ", "");
    bookinfo.world.push("reviews may run anywhere").await;
    let known = visitors.seen().copies.len();
    bookinfo.world.kill_agent("fog");
    let fog = bookinfo.clusters.iter().position(|cluster| cluster.name() == "fog").expect("it runs");
    bookinfo.clusters.remove(fog).down();
    let answered = wait_for("an answer of the new copy", PATIENCE, async || {
        visitors.seen().copies.get(known).map(|(at, _)| *at).ok_or_else(|| "no copy answers".into())
    })
    .await;
    visitors.load(120 * PAGES_PER_SECOND as usize).await;
    let Seen { failures, pages, .. } = visitors.seen();
    let late: Vec<_> = failures.iter().filter(|(asked, _)| *asked >= answered + SETTLED).collect();
    assert!(late.is_empty(), "{} of {pages}: {late:#?}", late.len());
}
