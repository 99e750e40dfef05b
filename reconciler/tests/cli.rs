//! The command line of `qonnect`. For these tests, `cargo test` also builds the program, which other tests start.

use std::process::{Command, Output};

fn qonnect(arguments: &[&str]) -> Output {
    Command::new(env!("CARGO_BIN_EXE_qonnect"))
        .args(arguments)
        .env("NO_COLOR", "1")
        .output()
        .expect("it is built")
}

#[test]
fn a_misspelt_command_is_corrected() {
    let output = qonnect(&["valdate"]);
    assert_eq!(output.status.code(), Some(2));
    assert!(String::from_utf8_lossy(&output.stderr).contains("validate"));
}

#[test]
fn the_help_groups_commands_by_task() {
    let help = String::from_utf8(qonnect(&["--help"]).stdout).unwrap();
    let group_of = |command: &str| {
        help.split("\n\n").find(|group| group.contains(&format!("\n  {command} ")))?.lines().next()
    };
    assert_eq!(group_of("validate"), Some("Repository Commands:"), "{help}");
    assert_eq!(group_of("drain"), Some("Cluster Commands:"));
    assert_eq!(help.matches(" Commands:").count(), 7, "a group begins at the name of its first command");
    assert_eq!(group_of("man"), None);
}

#[test]
fn the_rates_of_a_checkout_are_listed_without_a_lead() {
    let folder = tempfile::tempdir().unwrap();
    let header = "apiVersion: qonnect.io/v1alpha1";
    let node = "{name: node, cpu: 4, memory: 8Gi, price: 0.2}";
    let fleet = format!("{header}\nkind: Fleet\nmetadata: {{name: fleet}}\nspec: {{currency: EUR}}\n");
    let home =
        format!("{header}\nkind: Cluster\nmetadata: {{name: home}}\nspec: {{tier: edge, nodes: [{node}]}}\n");
    std::fs::create_dir(folder.path().join("clusters")).unwrap();
    std::fs::write(folder.path().join("fleet.yaml"), fleet).unwrap();
    std::fs::write(folder.path().join("clusters/home.yaml"), home).unwrap();
    let output = qonnect(&["plan", "--rates", folder.path().to_str().unwrap()]);
    assert!(output.status.success(), "{output:?}");
    let text = String::from_utf8(output.stdout).unwrap();
    assert!(text.contains("0.2 EUR/h (146.00/month)"), "{text}");
}

#[test]
fn a_plan_without_declared_nodes_points_to_the_snapshot() {
    let folder = tempfile::tempdir().unwrap();
    let header = "apiVersion: qonnect.io/v1alpha1";
    let spec = "{objectives: {cost: 1}, components: [{name: web, manifests: [web.yaml]}]}";
    let pods = "{metadata: {labels: {app: web}}, spec: {containers: [{name: web, image: 'web:1'}]}}";
    let web = format!("{{selector: {{matchLabels: {{app: web}}}}, template: {pods}}}");
    for (path, header, kind, name, spec) in [
        ("fleet.yaml", header, "Fleet", "fleet", "{}"),
        ("clusters/home.yaml", header, "Cluster", "home", "{tier: edge}"),
        ("apps/shop/application.yaml", header, "Application", "shop", spec),
        ("apps/shop/web.yaml", "apiVersion: apps/v1", "Deployment", "web", web.as_str()),
    ] {
        let path = folder.path().join(path);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, format!("{header}\nkind: {kind}\nmetadata: {{name: {name}}}\nspec: {spec}\n"))
            .unwrap();
    }
    let output = qonnect(&["plan", folder.path().to_str().unwrap()]);
    let text = String::from_utf8_lossy(&output.stdout);
    assert!(text.contains("no nodes are declared for home: add `--snapshot URL`"), "{output:?}");
}
