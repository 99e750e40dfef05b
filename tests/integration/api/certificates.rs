//! Certificates that a lead signs while it waits for a restore, and after its clock was wrong.

use std::process::Command;

use jiff::SignedDuration;
use qonnect::api::{Config, Tls};
use qonnect_net::enrol::{self, Credential, Enrolled, NewKey};
use qonnect_schema::{Epoch, Origin};
use qonnect_tests::process::run_command;
use qonnect_tests::programs;
use serde_json::json;

use super::*;

const FOG: &str = "cluster/fog";

/// A lead that signs certificates, with the client of an administrator.
struct Signer {
    lead: Lead,
    authority: String,
}

impl Signer {
    async fn start() -> Self {
        rustls::crypto::aws_lc_rs::default_provider().install_default().ok();
        let folder = fresh("certs");
        let mut certs = Command::new(programs::qonnect());
        certs.args(["certs", "--lead", "lead=127.0.0.1", "--out"]).arg(&folder);
        run_command(certs);
        let at = |name: &str| folder.join(name);
        let tls =
            Tls { certificate: at("lead.pem"), key: at("lead.key"), client_authority: Some(at("ca.pem")) };
        let authority =
            serde_json::from_value(json!({"certificate": at("ca.pem"), "key": at("ca.key")})).unwrap();
        let config = Config { tls: Some(tls), authority: Some(authority), ..open() };
        let certificate = Some((at("admin.pem"), at("admin.key")));
        let options = Options { authority: Some(at("ca.pem")), certificate, ..Options::default() };
        let lead = Lead::listen(config, &options, Lease::default()).await;
        Self { lead, authority: std::fs::read_to_string(at("ca.pem")).unwrap() }
    }

    async fn propose(&self, change: Change) {
        self.lead.consensus.propose(self.lead.consensus.command(change)).await.unwrap();
    }

    async fn sign(&self, credential: Credential<'_>) -> Result<Enrolled, String> {
        let (leads, key) = ([self.lead.server.url()], NewKey::generate("fog").unwrap());
        enrol::certificate(&leads, &self.authority, credential, key)
            .await
            .map_err(|error| format!("{error:#}"))
    }

    async fn enrol(&self) -> Enrolled {
        let token = self.lead.client.invite(FOG).await.unwrap().token;
        self.sign(Credential::Token(&token)).await.unwrap()
    }

    async fn renew(&self, old: &Enrolled) -> Result<(), String> {
        self.sign(Credential::Certificate { certificate: &old.signed.certificate, key: &old.key })
            .await
            .map(drop)
    }
}

#[tokio::test]
async fn leads_that_wait_for_a_restore_renew_no_certificate() {
    let signer = Signer::start().await;
    let first = signer.enrol().await;
    let origin = Some(Origin { group: "lost".into(), epoch: Epoch::default() });
    signer.propose(Change::Blocked { origin }).await;
    let refused = signer.renew(&first).await.unwrap_err();
    assert!(refused.contains("renew no certificate"), "{refused}");
    signer.propose(Change::Blocked { origin: None }).await;
    signer.renew(&first).await.unwrap();
}

#[tokio::test]
async fn a_cluster_that_was_revoked_while_the_clock_was_ahead_can_join_again() {
    let signer = Signer::start().await;
    let first = signer.enrol().await;
    let mut revoke = signer.lead.consensus.command(Change::Revoke { owner: FOG.into() });
    revoke.now += SignedDuration::from_hours(2);
    signer.lead.consensus.propose(revoke).await.unwrap();
    signer.propose(Change::SetClock { to: Timestamp::now() }).await;

    let second = signer.enrol().await;
    signer.renew(&second).await.unwrap();
    assert!(signer.renew(&first).await.is_err());
    signer.propose(Change::Revoke { owner: FOG.into() }).await;
    assert!(signer.renew(&second).await.is_err());
}
