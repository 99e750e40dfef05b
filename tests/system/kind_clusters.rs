//! A Kubernetes API server accepts the manifests in `kind-clusters/`, and its script installs them.

use std::os::unix::fs::PermissionsExt as _;
use std::process::Command;

use kube::api::{DynamicObject, PatchParams};
use qonnect_schema::yaml::{self, Dialect, Limits, Node};
use qonnect_tests::control_plane::ControlPlane;
use qonnect_tests::folder::{self, repository};
use qonnect_tests::installed::apply;
use qonnect_tests::process::run_command;

#[test]
fn the_script_restarts_the_lead_and_the_agents_so_that_new_images_run() {
    let tools = folder::fresh("kind-script");
    // Each tool notes its arguments, and reads its input so that pipes do not break.
    for name in ["docker", "kind", "kubectl"] {
        std::fs::write(tools.join(name), "#!/bin/sh\necho \"$*\" >>\"$0.calls\"\ncat >/dev/null\n").unwrap();
        std::fs::set_permissions(tools.join(name), std::fs::Permissions::from_mode(0o755)).unwrap();
    }
    let mut create = Command::new(repository().join("kind-clusters/create.sh"));
    create.env("PATH", format!("{}:{}", tools.display(), std::env::var("PATH").unwrap()));
    create.env("REPOSITORY", "https://git.example.org/fleet.git").env("GIT_TOKEN_FILE", "/dev/null");
    create.env("QONNECT_KIND_STATE", tools.join("state")).env("ONLY", "cloud-performance");
    create.stdin(std::process::Stdio::null());
    run_command(create);
    let calls = std::fs::read_to_string(tools.join("kubectl.calls")).unwrap();
    for workload in ["statefulset/lead", "deployment/agent"] {
        assert!(calls.contains(&format!("rollout restart {workload}")), "{calls}");
    }
}

#[tokio::test]
async fn every_manifest_passes_a_server_side_dry_run() {
    let plane = ControlPlane::start_api("kind-manifests").await;
    let client = plane.client().await;
    // The namespaces are created, because a dry run needs an existing namespace.
    let (namespaces, others): (Vec<_>, Vec<_>) =
        manifests(&["lead/lead.yaml", "agent/rbac.yaml", "agent/agent.yaml"])
            .into_iter()
            .partition(|(_, object)| object.types.as_ref().unwrap().kind == "Namespace");
    assert!(others.len() > 8, "there are more manifests");
    let real = PatchParams::apply("kind-clusters");
    let dry = real.clone().dry_run();
    for (file, object) in &namespaces {
        apply(&client, object, &real).await.unwrap_or_else(|error| panic!("{file}: {error}"));
    }
    let mut refused = Vec::new();
    for (file, object) in &others {
        if let Err(error) = apply(&client, object, &dry).await {
            refused.push(format!("{file}: {error}"));
        }
    }
    assert!(refused.is_empty(), "{}", refused.join("\n"));
}

/// Applies the manifests in these files, with paths from `kind-clusters`.
pub(crate) async fn install(client: &kube::Client, files: &[&str]) {
    for (file, object) in manifests(files) {
        let how = PatchParams::apply("kind-clusters").force();
        apply(client, &object, &how).await.unwrap_or_else(|error| panic!("{file}: {error}"));
    }
}

/// Returns every object in these manifests, with its file.
fn manifests(files: &[&str]) -> Vec<(String, DynamicObject)> {
    let read = |file: &str| {
        let text = std::fs::read_to_string(repository().join("kind-clusters").join(file)).unwrap();
        let (documents, faults) = yaml::parse(text.as_bytes(), Dialect::Kubernetes, &Limits::DEFAULT);
        assert!(faults.is_empty(), "{file}: {faults:?}");
        let object = |document: Node| {
            serde_json::from_value(document.into_value()).unwrap_or_else(|error| panic!("{file}: {error}"))
        };
        let documents = documents.into_iter().map(|document| (file.to_owned(), object(document)));
        documents.collect::<Vec<_>>()
    };
    files.iter().copied().flat_map(read).collect()
}
