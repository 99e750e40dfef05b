//! Checks the names by which components refer to each other.

use std::collections::BTreeSet;

use super::findings::{Findings, Origin};
use super::words::{did_you_mean, quoted};

/// Reports a component that the application does not have. Returns true if there is nothing to report.
///
/// Nothing is reported if the names of the components are uncertain, because a part of the document had to be repaired.
pub(super) fn expect_component(
    name: &str,
    names: &BTreeSet<&str>,
    origin: Origin<'_>,
    pointer: &str,
    findings: &mut Findings,
) -> bool {
    if names.contains(name) || findings.is_repaired(origin.file, names_components) {
        return true;
    }
    let message = format!("this application has no component {}", quoted(name));
    findings
        .error(origin, "unknown-component", pointer, message)
        .optional_help(did_you_mean(name, names.iter().copied()));
    false
}

/// Returns whether the value at this pointer contains names of components.
fn names_components(pointer: &str) -> bool {
    match pointer.strip_prefix("/spec/components") {
        // The list of components, one of them, or its name.
        Some(below) => below.split('/').nth(2).is_none_or(|field| field == "name"),
        None => "/spec".starts_with(pointer),
    }
}
