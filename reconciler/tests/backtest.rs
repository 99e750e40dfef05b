//! `qonnect backtest` from files to table, JSON and chart.

use std::path::Path;
use std::process::{Command, Output};

use serde_json::Value;
use tempfile::TempDir;

const WEB: &str = "\
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
        - {name: web, image: 'nginx:1.27', resources: {requests: {cpu: '1', memory: 1Gi}}}
";

/// Returns a repository with two clusters, and two days of a spreadsheet in which each is the clean one for half of the day.
fn folder() -> TempDir {
    let folder = tempfile::tempdir().expect("there is a temporary folder");
    let write = |path: &str, text: &str| {
        let path = folder.path().join(path);
        std::fs::create_dir_all(path.parent().expect("it is in a folder")).expect("it can be created");
        std::fs::write(path, text).expect("it can be written");
    };
    let document = |kind: &str, name: &str, spec: &str| {
        format!(
            "apiVersion: qonnect.io/v1alpha1\nkind: {kind}\nmetadata: {{name: {name}}}\nspec: {{{spec}}}\n"
        )
    };
    write("repository/fleet.yaml", &document("Fleet", "test", "currency: EUR, moves: {payback: 1h}"));
    for (name, country) in [("berlin", "DE"), ("paris", "FR")] {
        let spec = format!(
            "tier: edge, country: {country}, pue: 1, power: {{idleWatts: 50, maxWatts: 150}}, nodes: [{{name: node, cpu: 4, memory: 16Gi, price: 1}}]"
        );
        write(&format!("repository/clusters/{name}.yaml"), &document("Cluster", name, &spec));
    }
    let spec = "objectives: {carbon: 1}, components: [{name: web, manifests: [web.yaml]}]";
    write("repository/apps/shop/application.yaml", &document("Application", "shop", spec));
    write("repository/apps/shop/web.yaml", WEB);
    let row = |hour: u32| {
        let values = if hour % 24 < 12 { "100,0;500,0" } else { "500,0;100,0" };
        format!("{:02}.01.2024 {:02}:00;{values};7\r\n", 1 + hour / 24, hour % 24)
    };
    write(
        "grids.csv",
        &format!("Our grids\r\nZeit;DE;Frankreich;PL\r\n{}", (0..48).map(row).collect::<String>()),
    );
    folder
}

fn backtest(folder: &Path, flags: &[&str]) -> Output {
    Command::new(env!("CARGO_BIN_EXE_qonnect"))
        .args(["backtest", "repository", "--carbon", "grids.csv"])
        .args(flags)
        .current_dir(folder)
        .env("NO_COLOR", "1")
        .output()
        .expect("it is built")
}

#[test]
fn a_spreadsheet_becomes_a_table_and_a_chart() {
    let folder = folder();
    let output = backtest(folder.path(), &["--time-zone", "Europe/Berlin", "--chart", "chart.svg"]);
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let text = String::from_utf8(output.stdout).unwrap();
    for part in [
        "Estimates from 2023-12-31 23:00Z",
        "COST EUR",
        "66.67 %",
        "Frankreich of grids.csv",
        "Unused columns: PL of",
    ] {
        assert!(text.contains(part), "{part}: {text}");
    }
    let chart = std::fs::read_to_string(folder.path().join("chart.svg")).unwrap();
    assert!(chart.contains("Carbon saved") && chart.contains("present settings, 3 moves"), "{chart}");
    assert_eq!((chart.matches("<polyline").count(), chart.contains("NaN")), (4, false));
}

#[test]
fn json_lists_the_moves_within_a_period() {
    let folder = folder();
    let output = backtest(folder.path(), &["--time-zone", "UTC", "--from", "2024-01-02", "-o", "json"]);
    let result: Value = serde_json::from_slice(&output.stdout).unwrap();
    let moved = serde_json::json!([{"time": "2024-01-02T12:00:00Z", "component": "shop/web", "from": "berlin", "to": "paris"}]);
    assert_eq!(result["cases"][2]["case"], "present");
    assert_eq!(result["cases"][2]["decisions"], moved);
}

#[test]
fn a_missing_time_zone_is_named_with_file_line_and_flag() {
    let output = backtest(folder().path(), &[]);
    let error = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(2));
    assert!(error.contains("grids.csv: line 3") && error.contains("--time-zone"), "{error}");
}
