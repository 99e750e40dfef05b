//! A Kubernetes API server accepts the manifests in `kind-clusters/`, and its script installs them.

use std::ffi::OsStr;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::Command;

use kube::api::{DynamicObject, PatchParams};
use qonnect_schema::yaml::{self, Dialect, Limits, Node};
use qonnect_tests::control_plane::ControlPlane;
use qonnect_tests::folder::{self, repository};
use qonnect_tests::installed::apply;
use qonnect_tests::process::run_command;

/// Writes a shell script that stands in for a program.
pub(crate) fn fake(tools: &Path, name: &str, script: &str) {
    std::fs::write(tools.join(name), format!("#!/bin/sh\n{script}\n")).unwrap();
    std::fs::set_permissions(tools.join(name), std::fs::Permissions::from_mode(0o755)).unwrap();
}

/// Returns a command that finds the programs in `tools` first.
pub(crate) fn with_tools(program: impl AsRef<OsStr>, tools: &Path) -> Command {
    let mut command = Command::new(program);
    command.env("PATH", format!("{}:{}", tools.display(), std::env::var("PATH").unwrap()));
    command.stdin(std::process::Stdio::null());
    command
}

/// Runs `create.sh`, and returns the arguments with which it has called a tool, one call in a line.
fn calls_of_the_script(tool: &str) -> String {
    let tools = folder::fresh("kind-script");
    let note = r#"echo "$*" >>"$0.calls""#;
    // Each tool reads its input, so that pipes do not break.
    for name in ["docker", "kind", "kubectl"] {
        fake(&tools, name, &format!("{note}\ncat >/dev/null"));
    }
    fake(&tools, "openssl", &[note, "PATH=${PATH#*:}", r#"exec openssl "$@""#].join("\n"));
    let mut create = with_tools(repository().join("kind-clusters/create.sh"), &tools);
    create.env("REPOSITORY", "https://git.example.org/fleet.git").env("GIT_TOKEN_FILE", "/dev/null");
    create.env("QONNECT_KIND_STATE", tools.join("state")).env("ONLY", "cloud-performance");
    run_command(create);
    std::fs::read_to_string(tools.join(format!("{tool}.calls"))).unwrap()
}

#[test]
fn the_script_restarts_the_lead_and_the_agents_so_that_new_images_run() {
    let calls = calls_of_the_script("kubectl");
    for workload in ["statefulset/lead", "deployment/agent"] {
        assert!(calls.contains(&format!("rollout restart {workload}")), "{calls}");
    }
}

/// OpenSSL does so by default, and LibreSSL only on request.
#[test]
fn the_script_asks_for_keys_that_name_their_curve() {
    let calls = calls_of_the_script("openssl");
    let keys = calls.lines().filter(|call| call.contains("-newkey"));
    let named: Vec<bool> = keys.map(|call| call.contains("ec_param_enc:named_curve")).collect();
    assert_eq!(named, [true, true], "{calls}");
}

#[test]
fn an_absolute_link_in_a_package_brings_no_file_of_this_machine_into_an_image() {
    let tools = folder::fresh("image-files");
    fake(&tools, "apt-get", "");
    fake(
        &tools,
        "dpkg-deb",
        r#"[ "$1" != --extract ] || { mkdir -p "$3" && ln -s "$0" "$3/libgcc_s.so.1"; }"#,
    );
    let mut files = with_tools(repository().join("kind-clusters/images/files.sh"), &tools);
    let output = files.arg(tools.join("root")).arg("amd64").output().unwrap();
    assert!(
        String::from_utf8_lossy(&output.stderr).contains("no package contains libgcc_s.so.1"),
        "{output:?}"
    );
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
