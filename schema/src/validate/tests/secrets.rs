//! No finding shows a value of a Secret.

use super::*;

#[test]
fn no_value_of_a_secret_is_in_a_finding_or_its_excerpt() {
    let secret = |rest: &str| format!("apiVersion: v1\nkind: Secret\nmetadata: {{name: x}}\n{rest}\n");
    for file in [
        secret("stringData:\n  password: !hunter2"),
        secret("stringData:\n  password: @hunter2"),
        secret("stringData:\n  password: \"hunter2"),
        secret("stringData:\n  password: hunter2\n  password: hunter2"),
        secret("stringData:\n  password: a${cluster.hunter2"),
        secret("stringData:\n  password: a${clustr.hunter2}"),
        secret("stringData:\n  password: a${component.hunter2.host}"),
        secret("stringData:\n  password: {hunter2: a, hunter2: b}"),
        secret("stringData:\n  password: {hunter2: \"${cluster.x}\"}"),
        secret("data:\n  password: hunter2"),
        secret("data:\n---\npassword: hunter2"),
        secret("stringData:\n  config: |\n---\nkind: Config\ntoken: hunter2: x"),
        "{apiVersion: v1, kind: Secret, metadata: {name: x}, data: {password: aGk=hunter2}}\n".into(),
        "data:\n  password: hunter2: x\nkind: Secret\n".into(),
    ] {
        let repository = Repository::good().write("apps/shop/db/x.yaml", &file);
        let findings = repository.check().findings;
        let shown = format!("{findings:?}{}", crate::diagnostic::text(&findings, &repository.0, false));
        assert!(shown.contains("--> apps/shop/db/x.yaml:"), "{file}{shown}");
        assert!(!shown.contains("hunter2") && !shown.contains('@'), "{file}{shown}");
    }
}

#[test]
fn the_lines_of_other_objects_in_the_file_of_a_secret_are_shown() {
    let secret = "---\napiVersion: v1\nkind: Secret\nmetadata: {name: x}\n";
    let repository = Repository::good().replace(WEB, "\ndata:\n", "\ndta:\n").append(WEB, secret);
    let shown = crate::diagnostic::text(&repository.check().findings, &repository.0, false);
    assert!(shown.contains("4 | dta:"), "{shown}");
}
