//! Decides which application keeps what several claim: an object, a node port or a namespace. Who has it keeps it, and the newcomer is held.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use qonnect_schema::claims::{Conflict, conflicts, has};
use qonnect_schema::diagnostic::{Diagnostic, Severity};
use qonnect_schema::layout;
use qonnect_schema::revision::ApplicationSource;
use qonnect_schema::revision::hosts::WIDE_HOST;
use qonnect_schema::revision::quota::{OVER_QUOTA, UNBOUNDED};
use qonnect_schema::scope::CLUSTER_SCOPED;

use super::{Candidate, Effective};
use crate::knowledge::Knowledge;

/// Returns the candidate without the applications that claim what belongs to others. These count as faulty.
pub(super) fn settle(candidate: &Candidate, before: Option<&Effective>, knowledge: &Knowledge) -> Candidate {
    let mut candidate = candidate.clone();
    let claims = Claims { before, knowledge };
    // The validation holds the later one by name. Here it is known who was first.
    let conflicting = std::mem::take(&mut candidate.conflicting);
    let is_conflict = |finding: &mut Diagnostic| {
        finding.severity == Severity::Error
            && finding.application.as_ref().is_some_and(|name| conflicting.contains_key(name))
    };
    let validated: Vec<Diagnostic> = candidate.findings.extract_if(.., is_conflict).collect();
    candidate.faulty.retain(|name| !conflicting.contains_key(name));
    let may_conflict = !conflicting.is_empty();
    candidate.revision.applications.extend(conflicting);
    let (forbidden, validated): (Vec<_>, Vec<_>) = validated
        .into_iter()
        .filter(|finding| finding.code != OVER_QUOTA)
        .partition(|finding| [WIDE_HOST, CLUSTER_SCOPED, UNBOUNDED].contains(&finding.code.as_str()));
    claims.hold_unless_running(&mut candidate, forbidden);
    // An application that is held goes back to a version with other claims. Each round holds one more, so the loop ends.
    loop {
        let held = candidate.faulty.len();
        if may_conflict || held > 0 {
            claims.hold_newcomers(&mut candidate, &validated);
        }
        claims.hold_intruders(&mut candidate);
        claims.hold_over_quota(&mut candidate, &BTreeSet::new());
        if candidate.faulty.len() == held {
            return candidate;
        }
    }
}

/// What was there before the commit.
pub(super) struct Claims<'a> {
    pub(super) before: Option<&'a Effective>,
    pub(super) knowledge: &'a Knowledge,
}

/// An application and one of its components.
type Holder = (String, String);

impl Claims<'_> {
    /// Returns the source of an application before the commit.
    pub(super) fn source(&self, name: &str) -> Option<Arc<ApplicationSource>> {
        self.before?.revision.applications.get(name).cloned()
    }

    /// Returns whether an application runs, and is taken to have what it claims: its version is not known, but it was not held.
    pub(super) fn has_its_claims(&self, name: &str) -> bool {
        self.runs_unread(name) && self.before.is_none_or(|before| !before.revision.held.contains(name))
    }

    /// Returns whether an application runs in a version that is not known.
    fn runs_unread(&self, name: &str) -> bool {
        self.knowledge.placements.contains_key(name)
            && self.before.is_none_or(|before| before.frozen.contains(name))
    }

    /// Returns which application of a conflict has to give way, and who keeps the thing. `None`: both are held already.
    fn newcomer(&self, conflict: &Conflict, candidate: &Candidate) -> Option<(String, Holder)> {
        let (first, second) = (&conflict.first, &conflict.second);
        let is_held = |name: &str| candidate.faulty.contains(name);
        let listed = &candidate.revision.fleet.cluster_scoped;
        let had = |name: &str| self.source(name).is_some_and(|source| has(&source, &conflict.thing, listed));
        let runs = |name: &str| self.knowledge.placements.contains_key(name);
        let first_keeps = match (is_held(&first.0), is_held(&second.0)) {
            (true, true) => return None,
            (true, false) => true,
            (false, true) => false,
            (false, false) => match (had(&first.0), had(&second.0)) {
                (true, false) => true,
                (false, true) => false,
                _ => runs(&first.0) || !runs(&second.0),
            },
        };
        let (holder, newcomer) = if first_keeps { (first, second) } else { (second, first) };
        Some((newcomer.0.clone(), holder.clone()))
    }

    /// Holds applications until no two claim the same. `validated` are the findings about conflicts from the validation of the commit.
    fn hold_newcomers(&self, candidate: &mut Candidate, validated: &[Diagnostic]) {
        // Each round holds at least one more application, so the loop ends.
        loop {
            let mut together = candidate.revision.applications.clone();
            together
                .extend(candidate.faulty.iter().filter_map(|name| Some((name.clone(), self.source(name)?))));
            let found = conflicts(&together, &candidate.revision.fleet.cluster_scoped);
            let mut held = BTreeMap::new();
            for conflict in &found {
                if let Some((newcomer, holder)) = self.newcomer(conflict, candidate)
                    && !held.contains_key(&holder.0)
                {
                    held.entry(newcomer).or_insert_with(|| (conflict.thing.clone(), holder));
                }
            }
            if held.is_empty() {
                return;
            }
            for (newcomer, (thing, holder)) in held {
                let known: Vec<_> = validated
                    .iter()
                    .filter(|one| one.application.as_ref() == Some(&newcomer))
                    .cloned()
                    .collect();
                match known.is_empty() {
                    true => candidate.findings.push(taken(
                        &thing,
                        &newcomer,
                        &holder,
                        candidate.faulty.contains(&holder.0),
                    )),
                    false => candidate.findings.extend(known),
                }
                candidate.revision.applications.remove(&newcomer);
                candidate.faulty.insert(newcomer);
            }
        }
    }

    /// Holds applications that enter the namespace of another one, unless a tenant has both.
    fn hold_intruders(&self, candidate: &mut Candidate) {
        // When leads read a repository for the first time, nobody was there before.
        if self.before.is_none() && self.knowledge.placements.is_empty() {
            return;
        }
        // By namespace: the applications that were there and stay, and those that come.
        let mut users: BTreeMap<String, (Vec<String>, Vec<String>)> = BTreeMap::new();
        for (name, source) in &candidate.revision.applications {
            let was_there = self.has_its_claims(name)
                || (self.runs_unread(name) && name == source.namespace())
                || self.source(name).is_some_and(|old| old.namespace() == source.namespace());
            let (residents, newcomers) = users.entry(source.namespace().to_owned()).or_default();
            let list = if was_there { residents } else { newcomers };
            list.push(name.clone());
        }
        for name in &candidate.faulty {
            let namespace = self.source(name).map(|source| source.namespace().to_owned());
            if let Some(namespace) = namespace.or_else(|| self.runs_unread(name).then(|| name.clone())) {
                users.entry(namespace).or_default().0.push(name.clone());
            }
        }
        for (namespace, (residents, newcomers)) in users {
            let may_enter = |name: &String| {
                let tenant =
                    candidate.revision.tenant(name).filter(|tenant| tenant.has_namespace(&namespace));
                (residents.is_empty() && *name == namespace)
                    || tenant
                        .is_some_and(|tenant| residents.iter().all(|other| tenant.has_application(other)))
            };
            let (guests, intruders): (Vec<String>, Vec<String>) = newcomers.into_iter().partition(may_enter);
            let Some(owner) = residents.first().or(guests.first()) else { continue };
            for name in &intruders {
                candidate.findings.push(Diagnostic {
                    severity: Severity::Error,
                    code: "other-namespace".into(),
                    file: layout::application(name),
                    place: None,
                    pointer: "/spec/namespace".into(),
                    message: format!("the namespace `{namespace}` belongs to the application `{owner}`"),
                    help: Some(format!(
                        "choose another `namespace`, or let a `Tenant` with both applications list the namespace in `{}/`",
                        layout::TENANTS
                    )),
                    application: Some(name.clone()),
                });
                candidate.revision.applications.remove(name);
                candidate.faulty.insert(name.clone());
            }
        }
    }
}

/// Returns the finding that an object or a node port belongs to another application.
fn taken(thing: &str, application: &str, holder: &Holder, is_held: bool) -> Diagnostic {
    let help = match is_held {
        true => format!("fix `{}`, which is held at an older commit", holder.0),
        false => "choose another name or port, or remove it from the other application first".into(),
    };
    Diagnostic {
        severity: Severity::Error,
        code: "duplicate-object".into(),
        file: layout::application(application),
        place: None,
        pointer: String::new(),
        message: format!("{thing} still belongs to {} of `{}`", layout::owner(&holder.1), holder.0),
        help: Some(help),
        application: Some(application.into()),
    }
}
