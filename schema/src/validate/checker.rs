//! Checks one revision after another, and reads only the applications that have changed.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use jiff::Timestamp;

use super::application::{self, Read};
use super::findings::Findings;
use super::fleet::{self, Declared};
use super::sources::{Sources, below};
use super::{claims, quotas, signals};
use crate::diagnostic::Diagnostic;
use crate::layout::APPLICATIONS;
use crate::revision::hosts::WIDE_HOST;
use crate::revision::{ApplicationSource, Revision};
use crate::tree::{Entry, Tree};

/// The result of checking a commit of the spec branch.
///
/// The same tree, commit and time always give the same result. Each file is read within [`crate::yaml::Limits`]. An
/// application with an unreadable file counts as faulty, never as removed.
#[derive(Debug, Clone, PartialEq)]
pub struct Checked {
    /// The documents without errors. Faulty applications are left out. For a refused revision, this is what could be
    /// understood.
    pub revision: Revision,
    /// All errors and warnings, sorted by file and position.
    pub findings: Vec<Diagnostic>,
    /// Advice about valid input, in the same order.
    pub notes: Vec<Diagnostic>,
    /// True if there is an error outside of `apps/`. Nothing of this revision may be used then.
    pub refused: bool,
    /// The applications with errors, including unreadable ones. They stay at their last good revision.
    pub faulty: BTreeSet<String>,
    /// Those faulty applications whose only errors are about an object, a node port, a wide host, a quota or the kind of another
    /// application. A single commit does not tell which application had it first.
    pub conflicting: BTreeMap<String, Arc<ApplicationSource>>,
}

/// Checks revisions and remembers the last one.
///
/// The result is always the same as that of [`super::repository`], but only changed applications are parsed. A change
/// outside of `apps/` affects all of them.
#[derive(Debug, Default)]
pub struct Checker {
    /// The files outside of `apps/`.
    around: Tree,
    /// True if the fleet had no errors. Some findings in applications depend on it.
    complete: bool,
    applications: BTreeMap<String, Known>,
}

#[derive(Debug)]
struct Known {
    files: Tree,
    read: Option<Arc<Read>>,
    findings: Findings,
}

impl Checker {
    /// Checks the tree of a commit of the spec branch.
    ///
    /// The tree must contain symlinks as links, and large files without their content.
    pub fn check(&mut self, tree: &Tree, commit: &str, time: Timestamp) -> Checked {
        let mut findings = Findings::default();
        let sources = Sources::of(tree, &mut findings);
        let fleet = fleet::read(&sources, &mut findings);
        signals::check(&fleet, &mut findings);
        self.forget_what_changed(tree, &fleet);
        let mut applications = BTreeMap::new();
        for (name, entry) in &sources.applications {
            let known = self.applications.remove(*name);
            let known = known.unwrap_or_else(|| Known::read(tree, name, *entry, &fleet));
            findings.extend(&known.findings);
            applications.insert((*name).to_owned(), known);
        }
        self.applications = applications;
        let read = |(name, known): (&String, &Known)| Some((name.clone(), known.read.clone()?));
        let applications: BTreeMap<String, Arc<Read>> = self.applications.iter().filter_map(read).collect();
        let own = findings.errors().filter(|error| error.code != WIDE_HOST);
        let mut wrong: BTreeSet<String> = own.filter_map(|error| error.application.clone()).collect();
        quotas::check(&applications, &fleet, &mut findings);
        wrong.extend(claims::check(&applications, &mut findings));
        let faulty: BTreeSet<String> =
            findings.errors().filter_map(|error| error.application.clone()).collect();
        let refused = findings.errors().any(|error| error.application.is_none());
        let (good, bad): (BTreeMap<_, _>, BTreeMap<_, _>) =
            applications.into_iter().partition(|(name, _)| !faulty.contains(name));
        let source = |read: &Read| {
            let (application, manifests) = (read.application.clone(), read.manifests.clone());
            Arc::new(ApplicationSource { commit: commit.into(), application, manifests })
        };
        let revision = Revision {
            commit: commit.into(),
            time,
            fleet: fleet.spec,
            clusters: fleet.clusters,
            signals: fleet.signals,
            tenants: fleet.tenants,
            held: Default::default(),
            applications: good.into_iter().map(|(name, read)| (name, source(&read))).collect(),
        };
        let conflicting = bad.into_iter().filter(|(name, _)| !wrong.contains(name));
        let conflicting = conflicting.map(|(name, read)| (name, source(&read))).collect();
        let [findings, notes] = findings.into_diagnostics(tree);
        Checked { revision, findings, notes, refused, faulty, conflicting }
    }

    fn forget_what_changed(&mut self, tree: &Tree, fleet: &Declared) {
        let inside = |path: &str| path.strip_prefix(APPLICATIONS).is_some_and(|rest| rest.starts_with('/'));
        let around = tree.iter().filter(|(path, _)| !inside(path));
        let same = self.complete == fleet.complete && around.clone().eq(&self.around);
        if same {
            self.applications.retain(|name, known| files(tree, name).eq(entries(&known.files)));
        } else {
            self.applications.clear();
            self.around = around.map(|(path, entry)| (path.clone(), entry.clone())).collect();
            self.complete = fleet.complete;
        }
    }
}

impl Known {
    fn read(tree: &Tree, name: &str, entry: Option<&Entry>, fleet: &Declared) -> Self {
        let mut findings = Findings::default();
        let read = application::read(tree, name, entry, fleet, &mut findings);
        let files = files(tree, name).map(|(path, entry)| (path.to_owned(), entry.clone()));
        Self { files: files.collect(), read: read.map(Arc::new), findings }
    }
}

/// Returns the files of an application's folder, or the file that is in its place.
fn files<'t>(tree: &'t Tree, name: &str) -> impl Iterator<Item = (&'t str, &'t Entry)> + use<'t> {
    let folder = format!("{APPLICATIONS}/{name}");
    let itself = tree.get_key_value(&folder).map(|(path, entry)| (path.as_str(), entry));
    itself.into_iter().chain(below(tree, &folder))
}

fn entries(tree: &Tree) -> impl Iterator<Item = (&str, &Entry)> {
    tree.iter().map(|(path, entry)| (path.as_str(), entry))
}
