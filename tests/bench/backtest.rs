//! The time of `qonnect backtest` for a year of hourly traces.

use std::f64::consts::TAU;
use std::process::Command;
use std::time::Instant;

use qonnect_tests::{folder, programs};
use serde_json::{Value, json};

use crate::figures::Figures;

const CLUSTERS: usize = 10;
const APPLICATIONS: usize = 25;
const COMPONENTS_EACH: usize = 4;
const HOURS: usize = 365 * 24;

pub(crate) fn measure(figures: &mut Figures) {
    if !figures.wants(&["backtest_year_s"]) {
        return;
    }
    let folder = folder::fresh("bench-backtest");
    for (path, text) in repository().into_iter().chain([("carbon.csv".to_owned(), carbon())]) {
        let path = folder.join(path);
        std::fs::create_dir_all(path.parent().expect("it lies in a folder")).expect("it can be created");
        std::fs::write(path, text).expect("it can be written");
    }
    let mut command = Command::new(programs::qonnect());
    command
        .args(["backtest", "-o", "json"])
        .arg(folder.join("repository"))
        .arg("--carbon")
        .arg(folder.join("carbon.csv"));
    let start = Instant::now();
    let output = command.output().expect("the command starts");
    let time = start.elapsed();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let result: Value = serde_json::from_slice(&output.stdout).expect("it prints JSON");
    let saved = &result["cases"][2]["savedAgainstBestFixed"]["carbon"];
    assert!(saved.as_f64() > Some(1.0), "a replay that moves nothing would be too easy: {saved}");
    figures.add("backtest_year_s", time.as_secs_f64(), "s");
}

/// Returns applications whose components differ in size and call each other in a chain. No cluster has room for all.
fn repository() -> Vec<(String, String)> {
    let document = |path: String, kind: &str, name: &str, spec: Value| {
        let document = json!({"apiVersion": "qonnect.io/v1alpha1", "kind": kind, "metadata": {"name": name}, "spec": spec});
        (format!("repository/{path}"), document.to_string())
    };
    let mut files =
        vec![document("fleet.yaml".into(), "Fleet", "bench", json!({"moves": {"payback": "1h"}}))];
    for name in (0..CLUSTERS).map(|nth| format!("c{nth}")) {
        let nodes = json!([{"name": "node", "count": 4, "cpu": 8, "memory": "32Gi", "price": 0.4}]);
        let spec =
            json!({"tier": "cloud", "pue": 1.2, "power": {"idleWatts": 20, "maxWatts": 80}, "nodes": nodes});
        files.push(document(format!("clusters/{name}.yaml"), "Cluster", &name, spec));
    }
    for application in 0..APPLICATIONS {
        let mut components = Vec::new();
        for nth in 0..COMPONENTS_EACH {
            let name = format!("part{nth}");
            let callee =
                (nth + 1 < COMPONENTS_EACH).then(|| json!({"component": format!("part{}", nth + 1)}));
            components.push(json!({"name": name, "manifests": [format!("{name}.yaml")], "dependsOn": Vec::from_iter(callee)}));
            let requests = json!({"cpu": format!("{}m", 200 + 7 * (application * COMPONENTS_EACH + nth)), "memory": "512Mi"});
            let pod = json!({"containers": [{"name": "main", "image": "nginx:1.27", "resources": {"requests": requests}}]});
            let labels = json!({"app": name});
            let spec = json!({"selector": {"matchLabels": labels}, "template": {"metadata": {"labels": labels}, "spec": pod}});
            let deployment = json!({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": name}, "spec": spec});
            files.push((format!("repository/apps/app{application}/{name}.yaml"), deployment.to_string()));
        }
        let (name, spec) =
            (format!("app{application}"), json!({"objectives": {"carbon": 1}, "components": components}));
        files.push(document(format!("apps/{name}/application.yaml"), "Application", &name, spec));
    }
    files
}

/// Returns grids with a daily curve, each in another time zone, and with wind that comes and goes.
fn carbon() -> String {
    let (mut dice, mut wind) = (fastrand::Rng::with_seed(1), [0f64; CLUSTERS]);
    let mut text =
        format!("time,{}\n", (0..CLUSTERS).map(|nth| format!("c{nth}")).collect::<Vec<_>>().join(","));
    for hour in 0..HOURS {
        text += &(1_704_067_200 + hour * 3600).to_string();
        for (nth, wind) in wind.iter_mut().enumerate() {
            *wind = 0.97 * *wind + 40.0 * (dice.f64() - 0.5);
            let sun = 80.0 * (TAU * (hour + nth) as f64 / 24.0).sin();
            text += &format!(",{:.1}", f64::max(330.0 + 10.0 * nth as f64 + sun + *wind, 20.0));
        }
        text.push('\n');
    }
    text
}
