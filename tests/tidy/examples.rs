//! The examples that users copy are valid: the example repository has no errors, and the kind clusters match its
//! testbed.

use std::collections::BTreeSet;
use std::process::Command;

use qonnect_schema::{Cluster, Signals, yaml};
use qonnect_tests::folder::repository;
use qonnect_tests::programs;
use qonnect_tests::sources::none;

#[test]
fn the_example_repository_validates_without_a_warning() {
    let mut qonnect = Command::new(programs::qonnect());
    qonnect.current_dir(repository()).args(["validate", "--strict", "example-repo"]);
    let output = qonnect.output().expect("qonnect starts");
    let said = String::from_utf8_lossy(&output.stdout) + String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{}: {said}", output.status);
}

#[test]
fn every_schema_that_an_example_names_exists() {
    let mut findings = Vec::new();
    for source in qonnect_tests::sources::with(".yaml", &["example-repo/"]) {
        let named =
            source.text.lines().find_map(|line| line.strip_prefix("# yaml-language-server: $schema="));
        // The files of the testbed are used at the root of a repository.
        let file = repository().join(source.path.replace("/testbed/", "/"));
        let folder = file.parent().expect("a file lies in a folder");
        // The folder itself may exist only in the testbed, so `..` is not left to the file system.
        let exists = |schema: &str| {
            let up = folder.ancestors().nth(schema.matches("../").count());
            up.is_some_and(|up| up.join(schema.trim_start_matches("../")).is_file())
        };
        match named {
            Some(schema) if exists(schema) => {}
            Some(schema) => findings.push(format!("{}: {schema} is not there", source.path)),
            None if source.text.contains("apiVersion: qonnect.io/") => {
                findings.push(format!("{}: names no schema", source.path));
            }
            None => {}
        }
    }
    none("editors would not check it", findings);
}

#[test]
fn every_table_is_valid_as_a_signal() {
    let folder = repository().join("example-repo/tables");
    for file in std::fs::read_dir(folder).expect("it is there").flatten() {
        let text = std::fs::read_to_string(file.path()).expect("it is text");
        let signals: Signals = yaml::from_str(&text).unwrap_or_else(|error| panic!("{file:?}: {error}"));
        let stem = file.path().file_stem().map(|stem| stem.to_string_lossy().into_owned());
        assert_eq!(stem.as_deref(), Some(signals.name()));
        assert!(signals.spec.basis.is_some(), "{file:?} does not say how its numbers were counted");
    }
}

#[test]
fn kind_creates_the_clusters_of_the_testbed_with_the_same_rates() {
    let example = names("example-repo/testbed/clusters");
    assert_eq!(example, names("kind-clusters/clusters"));
    let settings = read("kind-clusters/settings.sh");
    for name in example {
        assert!(settings.contains(&name), "settings.sh does not know {name}");
        let cluster: Cluster =
            yaml::from_str(&read(&format!("example-repo/testbed/clusters/{name}.yaml"))).unwrap();
        let kind = read(&format!("kind-clusters/clusters/{name}.yaml"));
        let rates = cluster.spec.defaults;
        for (label, rate) in [
            ("energy", rates.energy.map(|rate| rate.to_string())),
            ("price", rates.price.map(|rate| rate.to_string())),
            ("bandwidth", rates.bandwidth.map(|rate| rate.to_string())),
        ] {
            let rate = rate.expect("the testbed declares every rate");
            let value =
                kind.lines().find_map(|line| line.trim().strip_prefix(&format!("qonnect.io/{label}: ")));
            assert_eq!(value.map(|value| value.trim_matches('"')), Some(rate.as_str()), "{label} of {name}");
        }
    }
}

fn names(folder: &str) -> BTreeSet<String> {
    let files = std::fs::read_dir(repository().join(folder)).expect("the folder exists");
    let names =
        files.map(|file| file.expect("a folder lists").file_name().into_string().expect("names are UTF-8"));
    names.map(|name| name.trim_end_matches(".yaml").to_owned()).collect()
}

fn read(path: &str) -> String {
    std::fs::read_to_string(repository().join(path)).unwrap_or_else(|error| panic!("{path}: {error}"))
}
