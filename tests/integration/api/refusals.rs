//! Requests that a lead refuses, and what it says then.

use serde_json::json;

use super::*;

#[tokio::test]
async fn a_short_report_with_too_many_entries_is_refused() {
    let lead = Lead::start().await;
    lead.register("fog", 1).await.unwrap();
    let node = json!({"name": "", "allocatable": {}, "ready": true});
    let long = json!({"incarnation": 1, "seq": 1, "nodes": vec![node; 50_000]});
    let (status, _, message) =
        refusal(lead.client.call(Method::PUT, "/v1alpha1/clusters/fog/report", &long).await);
    assert!(status == 413 && message.contains("entries"), "{status}: {message}");
    lead.report("fog", &report(1)).await.unwrap();
}

#[tokio::test]
async fn revoking_an_application_names_the_command_that_works() {
    let lead = Lead::start().await;
    let message = lead.client.revoke("application/shop").await.unwrap_err().to_string();
    assert!(
        message.contains("nothing was revoked") && message.contains("`qonnect revoke cluster/NAME`"),
        "{message}"
    );
    assert!(lead.consensus.knowledge().revoked.is_empty());
}
