//! Certificates for the proxies between clusters: agents get them from the leads, and no branch contains a key.

use std::process::Command;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use qonnect_sim::Member;
use qonnect_tests::folder;
use qonnect_tests::process::{run, run_command};
use qonnect_tests::simulated::{PATIENCE, Simulated};
use qonnect_tests::wait::wait_for;
use qonnect_tests::world::{DEPLOY, World};
use serde_json::{Value, json};

#[tokio::test(flavor = "multi_thread")]
async fn proxies_get_certificates_of_the_leads() {
    let mut world = World::new("encrypted");
    world.sign_certificates();
    let edit = |checkout: &qonnect_tests::git::Checkout| {
        checkout.edit("fleet.yaml", "spec:\n", "spec:\n  connectivity: tls\n");
    };
    let fleet = Simulated::start_in(world, "encrypted", edit).await;
    let secrets = wait_for("certificates on both sides of a call", PATIENCE, async || {
        let all = fleet.fleet.members().iter().flat_map(|member| member.objects("secrets"));
        let filled: Vec<Value> = all.filter(|secret| secret["data"]["tls.key"].is_string()).collect();
        let has = |end: &str| {
            filled
                .iter()
                .any(|secret| secret["metadata"]["name"].as_str().is_some_and(|name| name.ends_with(end)))
        };
        if has("-qonnect-in") && has("-qonnect-out") { Ok(filled) } else { Err(fleet.world.tails()) }
    })
    .await;

    let folder = folder::fresh("keys");
    let file = |name: &str| folder.join(name).display().to_string();
    for secret in secrets {
        for name in ["ca.crt", "tls.crt", "tls.key"] {
            let text = BASE64_STANDARD.decode(secret["data"][name].as_str().unwrap()).unwrap();
            std::fs::write(file(name), text).unwrap();
        }
        run("openssl", &["verify", "-CAfile", &file("ca.crt"), &file("tls.crt")]);
        let names = run("openssl", &["x509", "-noout", "-ext", "subjectAltName", "-in", &file("tls.crt")]);
        assert!(names.contains("DNS:bookinfo.application.qonnect.internal"), "{names}");
        assert!(names.contains("DNS:0.") && names.contains(".proxy.qonnect.internal"), "{names}");
    }
    let checkout = &fleet.world.checkout;
    checkout.git(&["fetch", "--quiet", "origin", DEPLOY]);
    let mut search = Command::new("git");
    search.current_dir(checkout.folder()).args([
        "grep",
        "--quiet",
        "-e",
        "tls.key:",
        "-e",
        "PRIVATE",
        "FETCH_HEAD",
    ]);
    assert_eq!(search.status().unwrap().code(), Some(1), "the deploy branch contains a key");

    a_relay_gets_one_too(&fleet).await;

    // A cluster gets no certificate for an application that does not run there.
    let request = run_command({
        let mut openssl = Command::new("openssl");
        openssl.args(["req", "-new", "-subj", "/", "-key", &file("tls.key")]);
        openssl
    });
    let path = "/v1alpha1/clusters/cloud-cost/applications/other/certificate";
    let url = format!("{}{path}", fleet.world.url());
    let body = json!({"request": request});
    let answer = reqwest::Client::new().post(url).json(&body).send().await.unwrap();
    assert_eq!(answer.status(), 404, "{}", answer.text().await.unwrap());
}

/// Makes a cluster without components pass on the calls to one with a component that others call.
async fn a_relay_gets_one_too(fleet: &Simulated) {
    let name = |secret: &Value| secret["metadata"]["name"].as_str().unwrap_or_default().to_owned();
    let members = fleet.fleet.members();
    let names = |member: &Member| member.objects("secrets").iter().map(name).collect::<Vec<_>>();
    let takes_calls = |member: &&Member| names(member).iter().any(|name| name.ends_with("-qonnect-in"));
    let closed = members.iter().find(takes_calls).expect("a component has callers").name();
    let is_empty = |member: &&Member| !names(member).iter().any(|name| name.contains("-qonnect-"));
    let relay = members.iter().find(is_empty).expect("a cluster runs nothing");

    let document = format!("clusters/{closed}.yaml");
    let relayed = format!("spec:\n  outboundOnly: true\n  relay: {}\n", relay.name());
    fleet.world.checkout.edit(&document, "spec:\n", &relayed);
    fleet.world.push("a cluster is behind NAT").await;
    wait_for("a certificate of the relay", PATIENCE, async || {
        let of_relay = format!("-qonnect-relay-{closed}");
        let is_filled =
            |secret: &Value| name(secret).ends_with(&of_relay) && secret["data"]["tls.key"].is_string();
        match relay.objects("secrets").iter().any(is_filled) {
            true => Ok(()),
            false => Err(format!("{:?}\n{}", names(relay), fleet.world.tails())),
        }
    })
    .await;
}
