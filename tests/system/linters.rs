//! Workflows, hooks and shell scripts pass their usual linters.

use std::process::Command;

use qonnect_tests::folder::repository;
use qonnect_tests::programs;
use qonnect_tests::sources::{self, Source, none};

/// The name of a published schema in `check-jsonschema`, and the files that must match it.
const SCHEMAS: [(&str, &str); 2] =
    [("vendor.github-workflows", "/workflows/"), ("vendor.github-actions", "/actions/")];

#[test]
fn workflows_and_actions_match_their_published_schemas() {
    for (schema, folder) in SCHEMAS {
        let found = sources::all().into_iter().filter(|source| {
            source.path.contains(&format!(".github{folder}")) && source.path.ends_with(".yml")
        });
        let found: Vec<_> = found.map(|source| source.path).collect();
        assert!(!found.is_empty(), "nothing lies in .github{folder}");
        let mut check = Command::new(programs::python("check-jsonschema"));
        check.current_dir(repository()).args(["--builtin-schema", schema, "--"]).args(&found);
        faultless(schema, check);
    }
}

/// GitHub refuses to attest for most private repositories, which would then get no release.
#[test]
fn attestations_depend_on_the_visibility_of_the_repository() {
    let release = std::fs::read_to_string(repository().join(".github/workflows/release.yml")).unwrap();
    let steps = release.split("\n      - ").filter(|step| step.starts_with("uses: actions/attest"));
    let always = steps.filter(|step| !step.contains("!github.event.repository.private"));
    none("attests in every repository", always.map(String::from).collect());
}

/// A tag can be moved to other code, a commit cannot. `OWNER` stands for whoever hosts a copy of this repository.
#[test]
fn workflows_name_the_commit_of_each_action() {
    let workflows = sources::all().into_iter().filter(|source| source.path.contains(".github/"));
    let uses: Vec<(String, String)> = workflows
        .flat_map(|source| {
            let lines = source
                .text
                .lines()
                .filter_map(|line| line.trim_start_matches([' ', '-']).strip_prefix("uses: "));
            lines.map(|action| (source.path.clone(), action.to_owned())).collect::<Vec<_>>()
        })
        .collect();
    assert!(!uses.is_empty(), "no workflow uses an action");
    let is_commit =
        |version: &str| version.len() == 40 && version.chars().all(|character| character.is_ascii_hexdigit());
    let faults = uses.iter().filter(|(_, action)| {
        let (name, rest) = action.split_once('@').unwrap_or((action, ""));
        !name.starts_with("OWNER/") && !is_commit(rest.split(' ').next().unwrap_or_default())
    });
    none("without a commit", faults.map(|(path, action)| format!("{path}: {action}")).collect());
}

#[test]
fn hooks_are_valid_for_pre_commit() {
    let mut check = Command::new(programs::python("pre-commit"));
    check.current_dir(repository()).args(["validate-manifest", ".pre-commit-hooks.yaml"]);
    faultless(".pre-commit-hooks.yaml", check);
}

fn faultless(about: &str, mut check: Command) {
    let output = check.output().expect("the object exists");
    let said = [output.stdout, output.stderr].concat();
    let said = String::from_utf8_lossy(&said);
    let faults = if output.status.success() { vec![] } else { said.lines().map(String::from).collect() };
    none(about, faults);
}

#[test]
fn shellcheck_finds_nothing() {
    let is_script =
        |source: &Source| source.text.starts_with("#!") && source.text.lines().next().is_some_and(is_shell);
    let scripts: Vec<_> = sources::all().into_iter().filter(is_script).collect();
    assert!(!scripts.is_empty(), "there are scripts");
    let mut shellcheck = Command::new("shellcheck");
    shellcheck.current_dir(repository()).args(["--format=gcc", "--external-sources"]);
    let output = shellcheck.args(scripts.iter().map(|script| &script.path)).output();
    let output = output.expect("shellcheck is installed; `make setup` does so");
    none("shellcheck", String::from_utf8_lossy(&output.stdout).lines().map(String::from).collect());
}

fn is_shell(line: &str) -> bool {
    line.ends_with("sh")
}
