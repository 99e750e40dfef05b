//! Checks a repository, and reads the documents without errors.
//!
//! An error in `fleet.yaml`, `clusters/` or `signals/` refuses the whole revision. An error below
//! `apps/<application>/` holds back only that application.

use jiff::Timestamp;

use crate::tree::Tree;

mod affinity;
mod application;
mod checker;
mod claims;
mod components;
mod division;
mod document;
mod elsewhere;
mod exposed;
mod findings;
mod fleet;
mod hosts;
mod kinds;
mod kubernetes;
mod manifests;
mod node_budget;
mod objects;
mod quotas;
mod rates;
mod reads;
mod references;
mod repair;
mod rewrite;
mod scope;
mod shape;
mod signals;
mod sources;
mod tenant_documents;
mod tenants;
#[cfg(test)]
mod tests;
mod variables;
mod words;

pub use checker::{Checked, Checker};
pub use shape::is_dns_label;

/// Checks the tree of a commit of the spec branch.
///
/// The tree must contain symlinks as links, and large files without their content.
pub fn repository(tree: &Tree, commit: &str, time: Timestamp) -> Checked {
    Checker::default().check(tree, commit, time)
}
