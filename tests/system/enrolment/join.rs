//! What `qonnect join` installs on different clusters, and an agent whose new certificates are due at once.

use super::*;
use crate::kind_clusters::{fake, with_tools};

/// Answers from the files beside it, and keeps what is applied. The agent has always used its token.
const KUBECTL: &str = r#"case "$*" in
"get nodes"*) cat "$0.nodes" ;;
api-versions) cat "$0.versions" ;;
*" get deployment "*) cat "$0.deployment" ;;
*" get secret "*) echo '{}' ;;
apply*) cat >"$0.applied" ;;
esac"#;

#[tokio::test(flavor = "multi_thread")]
async fn join_adapts_the_agent_to_the_cluster_and_writes_no_used_token() {
    let fleet = Fleet::start().await;
    fleet.log_in().await;
    let added = fleet.succeeds("ann", &["cluster", "add", "home", "--tier", "edge"]);
    let tools = folder::fresh("join");
    fake(&tools, "kubectl", KUBECTL);
    // Returns the Deployment that was applied, and whether the token was.
    let join = |nodes: &str, versions: &str, deployment: &str| {
        for (name, text) in [("nodes", nodes), ("versions", versions), ("deployment", deployment)] {
            std::fs::write(tools.join(format!("kubectl.{name}")), text).unwrap();
        }
        let mut run = with_tools(programs::qonnect(), &tools);
        run.args(command(&added, "join")).env("HOME", &tools);
        run_command(run);
        let applied = std::fs::read_to_string(tools.join("kubectl.applied")).unwrap();
        let objects: Vec<Value> =
            applied.split("\n---\n").map(|text| qonnect_schema::yaml::from_str(text).unwrap()).collect();
        let has_token = objects.iter().any(|object| object["stringData"]["token"].is_string());
        (objects.into_iter().find(|object| object["kind"] == "Deployment").unwrap(), has_token)
    };
    let users = |deployment: &Value| {
        let security = &deployment["spec"]["template"]["spec"]["securityContext"];
        ["runAsUser", "runAsGroup", "fsGroup"].map(|field| security[field].as_u64())
    };

    let (usual, has_token) = join("node/a\nnode/b\n", "v1\n", "");
    assert_eq!(
        (usual["spec"]["replicas"].as_u64(), users(&usual), has_token),
        (Some(2), [Some(65532); 3], true)
    );
    let (small, _) = join("node/a\n", "v1\n", "");
    assert_eq!(small["spec"]["replicas"], 1);
    let (openshift, _) = join("node/a\nnode/b\n", "security.openshift.io/v1\nv1\n", "");
    assert_eq!(users(&openshift), [None; 3]);
    let (_, has_token) = join("node/a\nnode/b\n", "v1\n", &usual.to_string());
    assert!(!has_token, "the same command has succeeded before");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_agent_notices_that_its_new_certificate_is_due_already() {
    let plane = ControlPlane::start_api("due-already").await;
    // The program signs for a day, and the lead wants a renewal at once. So it looks to an agent whose clock is ahead.
    let fleet = Fleet::start_with(|folder, config| {
        sign_elsewhere(folder, config);
        config["authority"]["clusters"] = "0s".into();
    })
    .await;
    fleet.log_in().await;
    let added = fleet.succeeds("ann", &["cluster", "add", "home", "--tier", "edge", "--push"]);
    let objects = fleet.succeeds("nobody", &[&command(&added, "join")[..], &["--dry-run"]].concat());
    prepare(&plane, &objects).await;
    let kubeconfig = install(&plane.kubeconfig_path(), false).await;
    let agent = agent(&fleet, &kubeconfig, &objects);
    wait_for("a pause after a renewal", PATIENCE, async || {
        if agent.log().contains("the new certificate is due already") { Ok(()) } else { Err(agent.tail()) }
    })
    .await;
}
