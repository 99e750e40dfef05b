//! Findings as SARIF 2.1.0, the exchange format of code scanners.

use std::collections::BTreeSet;

use serde_json::{Map, Value, json};

use super::finding::{Diagnostic, Severity};

/// Returns one SARIF log with one run.
pub fn sarif(findings: &[Diagnostic], version: &str) -> Value {
    let codes: BTreeSet<&str> = findings.iter().map(|finding| finding.code.as_str()).collect();
    let rules: Vec<Value> = codes.into_iter().map(rule).collect();
    json!({
        "$schema": "https://json.schemastore.org/sarif-2.1.0.json",
        "version": "2.1.0",
        "runs": [{
            "tool": { "driver": { "name": "qonnect", "version": version, "rules": rules } },
            "columnKind": "unicodeCodePoints",
            "results": findings.iter().map(result).collect::<Vec<_>>(),
        }],
    })
}

/// Returns a rule with the texts that GitHub requires.
fn rule(code: &str) -> Value {
    let text = json!({ "text": code.replace('-', " ") });
    let help = json!({ "text": "Each result says what is wrong and how to correct it." });
    json!({ "id": code, "shortDescription": text, "fullDescription": text, "help": help })
}

fn result(finding: &Diagnostic) -> Value {
    let level = match finding.severity {
        Severity::Error => "error",
        Severity::Warning => "warning",
        Severity::Note => "note",
    };
    let help = finding.help.as_ref().map(|help| format!(" ({help})")).unwrap_or_default();
    let mut location = Map::new();
    location.insert("artifactLocation".into(), json!({ "uri": uri(&finding.file) }));
    let region = match finding.place {
        Some(place) => json!({
            "startLine": place.line,
            "startColumn": place.column,
            // A place has its end only in bytes. So the region stays in its first line, and may reach beyond the end of that line.
            "endLine": place.line,
            "endColumn": place.column.saturating_add(place.end - place.start),
            "byteOffset": place.start,
            "byteLength": place.end - place.start,
        }),
        // GitHub shows no result without a line.
        None => json!({ "startLine": 1, "startColumn": 1, "endLine": 1, "endColumn": 1 }),
    };
    location.insert("region".into(), region);
    json!({
        "ruleId": finding.code,
        "level": level,
        "message": { "text": format!("{}{help}", finding.message) },
        "locations": [{ "physicalLocation": location }],
        "properties": { "pointer": finding.pointer, "application": finding.application },
    })
}

/// Converts a path to a relative URI, with special characters escaped.
fn uri(path: &str) -> String {
    let plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-._~/".contains(&byte);
    path.bytes()
        .map(|byte| if plain(byte) { char::from(byte).to_string() } else { format!("%{byte:02X}") })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::diagnostic::finding::Place;

    #[test]
    fn a_finding_becomes_a_result_with_a_region() {
        let finding = Diagnostic {
            severity: Severity::Warning,
            code: "plain-secret".into(),
            file: "apps/a b/x.yaml".into(),
            place: Some(Place { line: 2, column: 1, start: 10, end: 14 }),
            pointer: "/kind".into(),
            message: "m".into(),
            help: None,
            application: Some("a b".into()),
        };
        let log = sarif(&[finding.clone(), Diagnostic { place: None, ..finding }], "1");
        let result = &log["runs"][0]["results"][0];
        assert_eq!(result["level"], "warning");
        assert_eq!(
            result["locations"][0]["physicalLocation"]["artifactLocation"]["uri"],
            "apps/a%20b/x.yaml"
        );
        for (at, expected) in [(0usize, [2, 1, 2, 5]), (1, [1, 1, 1, 1])] {
            let region = &log["runs"][0]["results"][at]["locations"][0]["physicalLocation"]["region"];
            let found = ["startLine", "startColumn", "endLine", "endColumn"].map(|name| region[name].clone());
            assert_eq!(found, expected.map(|number: u32| json!(number)));
        }
        let rule = &log["runs"][0]["tool"]["driver"]["rules"][0];
        assert_eq!(
            (&rule["id"], &rule["shortDescription"]["text"]),
            (&json!("plain-secret"), &json!("plain secret"))
        );
    }
}
