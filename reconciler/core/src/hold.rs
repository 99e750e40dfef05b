//! Judges commits of the spec branch: which of them are deployed, and which applications stay at an older commit.
//!
//! An error in `apps/<app>/` holds only that application at its last good commit. Any other error refuses the whole commit.
//! An application that is held or cannot be read never counts as removed. A commit that removes many components waits until a
//! person confirms it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use jiff::Timestamp;
use qonnect_schema::api::{RevisionRecord, Verdict};
use qonnect_schema::diagnostic::{Diagnostic, Severity};
use qonnect_schema::documents::snapshot::{ClusterStatus, ComponentStatus};
use qonnect_schema::layout;
use qonnect_schema::revision::{ApplicationSource, Revision, short_commit};
use sha2::{Digest, Sha256};

use crate::finished::is_over;
use crate::knowledge::{Good, Knowledge};
use crate::text::name_first;

mod claims;
mod tenants;
#[cfg(test)]
mod tests;

/// The trailer of a commit message that allows the removal of components. Its value is the maximum number of components.
pub const ALLOW_REMOVALS: &str = "Qonnect-Allow-Removals";

/// The number of findings that the Knowledge Base keeps of one revision. `qonnect validate` shows all.
const FINDINGS_MAX: usize = 100;

/// A commit of the spec branch that was validated but not judged.
#[derive(Debug, Clone, PartialEq)]
pub struct Candidate {
    /// The content of the commit without the applications that have errors.
    pub revision: Revision,
    pub subject: String,
    /// When the leads first read the commit.
    pub seen: Timestamp,
    pub findings: Vec<Diagnostic>,
    /// True if there is an error outside of `apps/`.
    pub refused: bool,
    /// The reason why the signature of the commit is not trusted. The files of such a commit are not read.
    pub distrust: Option<String>,
    /// The applications that have errors.
    pub faulty: BTreeSet<String>,
    /// Those whose errors depend on what ran before: about an object, a node port, a wide host, a quota, unbounded pods or a kind.
    pub conflicting: BTreeMap<String, Arc<ApplicationSource>>,
    /// The consents to removals in the history of the commit. A consent that was already in the history of an earlier good
    /// revision is used up.
    pub consents: Vec<Consent>,
}

/// A person's consent to removals, given in the message of a commit. It applies to the first good revision that contains the
/// commit.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Consent {
    /// Identifies the consent. Copies of a commit, such as those that a rebase makes, have the same id.
    pub id: String,
    /// The number of components that may be removed. Zero: the consent is used up.
    pub components: usize,
}

impl Consent {
    /// Reads the consent from the message of a commit, if it has the trailer.
    pub fn read(author: &str, authored_secs: i64, message: &str) -> Option<Self> {
        let components = allowed_removals(message);
        let hash = Sha256::digest(format!("{author}\n{authored_secs}\n{}", message.trim()));
        (components > 0).then(|| Self { id: hex::encode(&hash[..8]), components })
    }

    pub fn used_up(self) -> Self {
        Self { components: 0, ..self }
    }
}

/// The revision that the leads plan from. Some of its applications may come from older commits.
#[derive(Debug, Clone, PartialEq)]
pub struct Effective {
    pub revision: Arc<Revision>,
    /// Deployed applications whose source cannot be read. Their files on the deploy branch stay as they are.
    pub frozen: BTreeSet<String>,
}

/// The verdict on a commit, with the new revision to plan from.
#[derive(Debug, Clone, PartialEq)]
pub struct Judged {
    pub record: RevisionRecord,
    /// The new revision to plan from. `None`: the previous one stays.
    pub effective: Option<Effective>,
    /// True if the verdict may change without a new commit, once the removed clusters are empty.
    pub provisional: bool,
}

impl Effective {
    /// Returns the applications whose deployed files must not change: those that cannot be read, and those that are suspended.
    pub fn untouched(&self) -> BTreeSet<String> {
        let suspended =
            self.revision.applications.iter().filter(|(_, source)| source.application.spec.suspend);
        self.frozen.iter().chain(suspended.map(|(name, _)| name)).cloned().collect()
    }

    /// Returns the commits from which another lead can read the same content again.
    pub fn good(&self) -> Good {
        let Revision { commit, applications, .. } = &*self.revision;
        let older = applications.iter().filter(|(_, source)| source.commit != *commit);
        Good {
            commit: commit.clone(),
            applications: older.map(|(name, source)| (name.clone(), source.commit.clone())).collect(),
        }
    }

    /// Builds the content of a [`Good`] from the commits that it names.
    ///
    /// `base` is the revision at its main commit. `older` holds the applications that were read at their own, older commits.
    pub fn restored(
        mut base: Candidate,
        older: BTreeMap<String, Arc<ApplicationSource>>,
        knowledge: &Knowledge,
    ) -> Self {
        let before = Revision { applications: older.clone(), ..base.revision.clone() };
        // An application stays held if its older commit cannot be read any more.
        let record = knowledge.revisions.iter().rev().find(|record| record.commit == base.revision.commit);
        let held: BTreeSet<&String> =
            older.keys().chain(record.iter().flat_map(|record| &record.held)).collect();
        // All other applications that are placed were accepted as they are in `base`, and keep what they have there.
        let frozen = knowledge.placements.keys().filter(|name| !older.contains_key(*name)).cloned().collect();
        let before = Self { revision: Arc::new(before), frozen };
        for name in held {
            base.revision.applications.remove(name);
            base.conflicting.remove(name);
            base.faulty.insert(name.clone());
        }
        let Candidate { revision, faulty, .. } = claims::settle(&base, Some(&before), knowledge);
        combined(revision, &faulty, |name| older.get(name).cloned(), knowledge)
    }
}

/// Judges a commit. `before` is the revision that the leads plan from so far.
pub fn judge(candidate: &Candidate, before: Option<&Effective>, knowledge: &Knowledge) -> Judged {
    let mut settled = claims::settle(candidate, before, knowledge);
    let removals = Removals::count(&settled, before, knowledge);
    let waits = removals.need_consent() && allowed(&settled, knowledge) < removals.components;
    if waits && !settled.refused {
        // What is not removed yet still counts towards its quota.
        claims::Claims { before, knowledge }.hold_over_quota(&mut settled, &removals.applications);
    }
    let candidate = &settled;
    let mut record = RevisionRecord {
        commit: candidate.revision.commit.clone(),
        subject: candidate.subject.clone(),
        seen: candidate.seen,
        verdict: Verdict::Accepted,
        held: candidate.faulty.iter().cloned().collect(),
        message: String::new(),
        findings: candidate.findings.iter().take(FINDINGS_MAX).cloned().collect(),
        published: None,
    };
    let stays = before.map_or("", |before| &before.revision.commit);
    if let Some(distrust) = &candidate.distrust {
        record.verdict = Verdict::Refused;
        record.message = format!("{distrust}{}", stays_at(stays));
        return Judged { record, effective: None, provisional: false };
    }
    if candidate.refused {
        record.verdict = Verdict::Refused;
        record.message = format!("{} outside of apps/{}", errors(candidate, None), stays_at(stays));
        return Judged { record, effective: None, provisional: false };
    }
    let occupied = removed_but_occupied(candidate, before, knowledge);
    if !occupied.is_empty() {
        record.verdict = Verdict::Refused;
        record.message = format!("a cluster that is not empty was removed{}", stays_at(stays));
        record.findings.splice(0..0, occupied);
        return Judged { record, effective: None, provisional: true };
    }
    let mut stay = candidate.faulty.clone();
    if waits {
        // Only the applications that lose components wait. They stay as they are, and the rest of the commit counts.
        record.verdict = Verdict::Waiting;
        record.message = removals.request();
        stay.extend(removals.applications);
        record.held = stay.iter().cloned().collect();
    } else if !candidate.faulty.is_empty() {
        record.verdict = Verdict::Held;
        record.message = held(candidate, before);
    }
    let source = |name: &str| candidate.revision.carry_over(name, &before?.revision);
    let effective = combined(candidate.revision.clone(), &stay, source, knowledge);
    Judged { record, effective: Some(effective), provisional: false }
}

/// Returns the number of components that may be removed, according to consents that are not used up.
fn allowed(candidate: &Candidate, knowledge: &Knowledge) -> usize {
    let fresh = candidate.consents.iter().filter(|consent| !knowledge.consents.contains(&consent.id));
    fresh.map(|consent| consent.components).max().unwrap_or(0)
}

/// Returns the number in the trailer, or zero if there is none.
fn allowed_removals(message: &str) -> usize {
    let trailers = message.lines().filter_map(|line| line.trim().split_once(':'));
    let allowed = trailers.filter(|(key, _)| key.eq_ignore_ascii_case(ALLOW_REMOVALS));
    allowed.filter_map(|(_, number)| number.trim().parse().ok()).max().unwrap_or(0)
}

/// Adds the faulty applications to a revision, each from its last good source. Those that are deployed but have no such source
/// are frozen.
fn combined(
    mut revision: Revision,
    faulty: &BTreeSet<String>,
    source: impl Fn(&str) -> Option<Arc<ApplicationSource>>,
    knowledge: &Knowledge,
) -> Effective {
    revision.held.clone_from(faulty);
    let mut frozen = BTreeSet::new();
    for name in faulty {
        match source(name) {
            Some(source) => drop(revision.applications.insert(name.clone(), source)),
            None if knowledge.placements.contains_key(name) => drop(frozen.insert(name.clone())),
            None => {}
        }
    }
    Effective { revision: Arc::new(revision), frozen }
}

/// Returns a finding for each cluster that the commit removes while components still run there.
fn removed_but_occupied(
    candidate: &Candidate,
    before: Option<&Effective>,
    knowledge: &Knowledge,
) -> Vec<Diagnostic> {
    let mut occupants: BTreeMap<&str, BTreeSet<String>> = BTreeMap::new();
    // Components whose Jobs have all succeeded do not need their cluster.
    let is_over = |application: &str, component: &str| {
        let source = candidate.revision.applications.get(application);
        let manifests = source.and_then(|source| source.manifests.get(component));
        let finished = knowledge.finished.get(application);
        manifests.zip(finished).is_some_and(|(manifests, finished)| is_over(finished, component, manifests))
    };
    for (application, placement) in &*knowledge.placements {
        for (component, placed) in &placement.spec.components {
            if is_over(application, component) {
                continue;
            }
            let clusters = placed.cluster.iter().chain(placed.moving.as_ref().map(|moving| &moving.from));
            for cluster in clusters {
                occupants.entry(cluster).or_default().insert(format!("{application}/{component}"));
            }
        }
    }
    let known = before.into_iter().flat_map(|before| before.revision.clusters.keys().map(String::as_str));
    for cluster in known.collect::<Vec<_>>() {
        let Some(state) = knowledge.clusters.get(cluster) else { continue };
        if matches!(state.status, ClusterStatus::Ready | ClusterStatus::Suspect) {
            let needs_cluster = |held: &&ComponentStatus| {
                !layout::is_for_all(&held.component) && !is_over(&held.application, &held.component)
            };
            let held = state.components.iter().filter(needs_cluster);
            let held = held.map(|held| format!("{}/{}", held.application, held.component));
            occupants.entry(cluster).or_default().extend(held);
        }
    }
    let removed = occupants
        .into_iter()
        .filter(|(name, held)| !candidate.revision.clusters.contains_key(*name) && !held.is_empty());
    removed
        .map(|(cluster, held)| Diagnostic {
            severity: Severity::Error,
            code: "cluster-not-empty".into(),
            file: layout::CLUSTERS.into(),
            place: None,
            pointer: String::new(),
            message: format!("cluster `{cluster}` was removed, but it still runs {}", name_first(&held, 3)),
            help: Some(
                "set `drain: true` in its document, move components with data by `qonnect move`, and remove it when it is empty"
                    .into(),
            ),
            application: None,
        })
        .collect()
}

/// The components that are placed or were in the previous revision, and that the candidate does not have.
#[derive(Debug, Default, PartialEq, Eq)]
struct Removals {
    components: usize,
    /// The number of components before the removal.
    total: usize,
    /// The applications that lose components.
    applications: BTreeSet<String>,
    /// The number of applications that lose all their components.
    whole: usize,
}

impl Removals {
    fn count(candidate: &Candidate, before: Option<&Effective>, knowledge: &Knowledge) -> Self {
        let mut known: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
        for (name, placement) in &*knowledge.placements {
            let components = placement.spec.components.keys().map(|name| layout::whole(name));
            known.entry(name).or_default().extend(components);
        }
        for (name, source) in before.into_iter().flat_map(|before| &before.revision.applications) {
            known.entry(name).or_default().extend(names(source));
        }
        let mut removals = Self { total: known.values().map(BTreeSet::len).sum(), ..Self::default() };
        for (name, components) in known.into_iter().filter(|(name, _)| !candidate.faulty.contains(*name)) {
            let now: BTreeSet<&str> = candidate
                .revision
                .applications
                .get(name)
                .into_iter()
                .flat_map(|source| names(source))
                .collect();
            let gone = components.difference(&now).count();
            removals.components += gone;
            removals.whole += usize::from(gone == components.len() && gone > 0);
            removals.applications.extend((gone > 0).then(|| name.to_owned()));
        }
        removals
    }

    /// Returns whether the removal is so large that it may be a mistake: more than a quarter of all components, or more than one
    /// whole application.
    fn need_consent(&self) -> bool {
        self.components * 4 > self.total || self.whole > 1
    }

    fn request(&self) -> String {
        let Self { components, total, whole, .. } = self;
        let whole = match whole {
            0 => String::new(),
            1 => ", among them a whole application".into(),
            many => format!(", among them {many} whole applications"),
        };
        format!(
            "removes {components} of {total} components{whole}; to confirm this, push a commit with the trailer \
             `{ALLOW_REMOVALS}: {components}` (an empty commit is enough). Each trailer counts only once"
        )
    }
}

/// Returns the names of the components.
fn names(source: &ApplicationSource) -> impl Iterator<Item = &str> {
    source.application.spec.components.iter().map(|component| component.name.as_str())
}

/// Returns the message about the applications that are held.
fn held(candidate: &Candidate, before: Option<&Effective>) -> String {
    let each = candidate.faulty.iter().map(|name| {
        let source = before.and_then(|before| before.revision.applications.get(name));
        let at = source.map_or("", |source| &source.commit);
        format!("{name}: {}{}", errors(candidate, Some(name)), stays_at(at))
    });
    each.collect::<Vec<_>>().join("; ")
}

/// Counts the errors of an application. `None`: the errors outside of all applications.
fn errors(candidate: &Candidate, application: Option<&str>) -> String {
    let errors = candidate.findings.iter().filter(|finding| finding.severity == Severity::Error);
    match errors.filter(|finding| finding.application.as_deref() == application).count() {
        1 => "1 error".into(),
        many => format!("{many} errors"),
    }
}

fn stays_at(commit: &str) -> String {
    match short_commit(commit) {
        "" => String::new(),
        short => format!(", stays at {short}"),
    }
}
