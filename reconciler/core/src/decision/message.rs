//! Describes a decision: the commit message for `git log`, and the events for readers.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use qonnect_schema::api::{EventSeverity, PlaceChange};
use qonnect_schema::documents::placement::Cause;
use qonnect_schema::layout;

use super::{ChangeKind, Input, PlacementChange, Trailers};
use crate::moves::Transition;

pub use crate::knowledge::Note;

/// How many changes the subject names. The others are counted.
const NAMED_IN_SUBJECT_MAX: usize = 3;

/// How many changes the body lists: one push may place thousands of components.
const LINES_MAX: usize = 100;

/// How many events a commit causes. One more event counts the other changes.
const NOTES_MAX: usize = 200;

/// Returns the commit message: the changes, and the trailers.
pub(super) fn message(
    input: &Input<'_>,
    intent: &str,
    changes: &[PlacementChange],
    files: &BTreeMap<String, Option<Arc<[u8]>>>,
) -> String {
    let text = match changes.split_first() {
        Some((first, rest)) => decided(first, rest),
        None => rendered(files, input.deployed.foreign),
    };
    let trailers = Trailers {
        epoch: input.epoch,
        group: input.group.into(),
        revision: input.revision.commit.clone(),
        kb_index: input.snapshot.index,
        intent: intent.into(),
    };
    format!("{text}\n\n{trailers}")
}

/// Returns a subject such as `place bookinfo: details -> fog-cost, reviews -> fog-cost, and 2 more`, and a line for each
/// change below it.
fn decided(first: &PlacementChange, rest: &[PlacementChange]) -> String {
    let (verb, item) = words(first);
    let mut subject = format!("{verb} {}", first.application);
    if !item.is_empty() {
        subject.push_str(&format!(": {item}"));
    }
    let alike =
        rest.iter().take_while(|change| change.application == first.application && words(change).0 == verb);
    let named: Vec<String> = alike.take(NAMED_IN_SUBJECT_MAX - 1).map(|change| words(change).1).collect();
    for item in &named {
        subject.push_str(&format!(", {item}"));
    }
    if let more @ 1.. = rest.len() - named.len() {
        subject.push_str(&format!(", and {more} more"));
    }
    if rest.is_empty() {
        return subject;
    }
    let lines = std::iter::once(first).chain(rest).take(LINES_MAX).map(|change| {
        let (verb, item) = words(change);
        let colon = if item.is_empty() { "" } else { ": " };
        format!("\n{verb} {}{colon}{item}", change.application)
    });
    let body: String = lines.collect();
    format!("{subject}\n{body}")
}

/// Returns the subject of a commit that changes no placement, such as `render bookinfo on fog-cost`.
///
/// Without a change of objects, the commit restores what another writer has changed (`restores`), or it notes that an application
/// was changed and needs no move.
fn rendered(files: &BTreeMap<String, Option<Arc<[u8]>>>, restores: bool) -> String {
    let (mut applications, mut clusters) = (BTreeSet::new(), BTreeSet::new());
    for path in files.keys() {
        let parts: Vec<&str> = path.split('/').collect();
        match parts[..] {
            [layout::CLUSTERS, cluster, application, _, ..] => {
                clusters.insert(cluster);
                applications.insert(application);
            }
            [layout::CLUSTERS, cluster, ..] => {
                clusters.insert(cluster);
            }
            _ => {}
        }
    }
    let list = |names: &BTreeSet<&str>| match names.len() {
        0 => String::new(),
        1..=NAMED_IN_SUBJECT_MAX => names.iter().copied().collect::<Vec<_>>().join(", "),
        many => many.to_string(),
    };
    match (applications.is_empty(), clusters.is_empty()) {
        (false, _) => format!("render {} on {}", list(&applications), list(&clusters)),
        (true, false) => format!("release {}", list(&clusters)),
        (true, true) if restores => "restore placements".into(),
        (true, true) => {
            let placed =
                files.keys().filter_map(|path| path.strip_prefix(layout::PLACEMENTS)?.strip_prefix('/'));
            let names = placed.map(|file| file.strip_suffix(".yaml").unwrap_or(file)).collect();
            format!("keep {} in place", list(&names))
        }
    }
}

/// Describes a change by a verb and its object.
pub(crate) fn words(change: &PlacementChange) -> (&'static str, String) {
    let (verb, item) = verb_and_object(change);
    match change.left_behind() {
        behind if behind.is_empty() => (verb, item),
        behind => (verb, format!("{item} (data stays: {behind})").trim_start().to_owned()),
    }
}

fn verb_and_object(change: &PlacementChange) -> (&'static str, String) {
    let name = &change.component;
    match &change.what {
        ChangeKind::Removed => ("remove", name.clone()),
        ChangeKind::Transition(transition) => match transition {
            Transition::Stayed => ("keep", name.clone()),
            Transition::Placed { to } => ("place", format!("{name} -> {to}")),
            Transition::Unplaced => ("cannot place", name.clone()),
            Transition::Started { from, to } => ("place", format!("{name} {from} -> {to}")),
            Transition::Repointed { from, to } => ("repoint", format!("callers of {name} {from} -> {to}")),
            Transition::Recreated { from, to } => ("place", format!("{name} -> {to}, gone from {from}")),
            Transition::Finished { from, .. } => ("drop", format!("{name} on {from}")),
            Transition::FailedOver { from, to } => ("fail over", format!("{name} {from} -> {to}")),
            Transition::RolledBack { from, to, why } => {
                ("roll back", format!("{name} {from} -> {to}, {why}"))
            }
            Transition::Stranded { on, .. } => ("keep", format!("{name} on {on}, which is lost")),
            Transition::Returned { on } => ("keep", format!("{name} on {on}, which is back")),
            Transition::HeldByData { on, .. } => ("keep", format!("{name} on {on} with its data")),
            Transition::AllowedAgain { on } => ("keep", format!("{name} on {on}")),
        },
    }
}

/// Reads the components that get another cluster back from a commit message.
pub(crate) fn read(message: &str) -> Vec<PlaceChange> {
    let mut paragraphs = message.split("\n\n");
    let (subject, second) = (paragraphs.next().unwrap_or_default(), paragraphs.next().unwrap_or_default());
    // A commit with a single change names it only in its subject. The last paragraph holds the trailers.
    let lines = if paragraphs.next().is_some() { second } else { subject };
    lines.lines().filter_map(read_line).collect()
}

fn read_line(line: &str) -> Option<PlaceChange> {
    let (head, item) = line.split_once(": ")?;
    let (verb, application) = head.rsplit_once(' ')?;
    let item = item.split_once(" (data stays: ").map_or(item, |(item, _)| item);
    let change = |component: &str| PlaceChange {
        application: application.into(),
        component: component.into(),
        from: None,
        to: None,
        reason: None,
    };
    if verb == "remove" {
        return Some(change(item));
    }
    if !matches!(verb, "place" | "fail over" | "roll back") {
        return None;
    }
    let (left, right) = item.split_once(" -> ")?;
    let (to, rest) = right.split_once(", ").unwrap_or((right, ""));
    // The decision before this one has chosen the cluster. Leads of version 1 name a few changes in the subject only.
    if rest.starts_with("gone from ") || rest.contains(" -> ") {
        return None;
    }
    let (component, from) = left.split_once(' ').map_or((left, None), |(name, from)| (name, Some(from)));
    let reason = (!rest.is_empty()).then(|| rest.to_owned());
    Some(PlaceChange { from: from.map(Into::into), to: Some(to.into()), reason, ..change(component) })
}

/// Describes why a component moves.
fn why(cause: Option<Cause>) -> &'static str {
    match cause {
        Some(Cause::Asked) => "the application was changed",
        Some(Cause::Improved) => "the new cluster is better",
        Some(Cause::Failed) => "it was Stalled, or without a node, for too long",
        Some(Cause::FailedOver) => "its cluster is lost",
        Some(Cause::Forced) => "it must leave its cluster",
        Some(Cause::New | Cause::RolledBack) | None => "the plan wants it there",
    }
}

/// Returns an event for each change.
pub(super) fn notes(changes: &[PlacementChange]) -> Vec<Note> {
    let mut notes: Vec<Note> = changes.iter().take(NOTES_MAX).map(note).collect();
    if let Some(more) = changes.len().checked_sub(NOTES_MAX).filter(|more| *more > 0) {
        notes.push(Note {
            severity: EventSeverity::Normal,
            reason: "ManyChanges".into(),
            regarding: "fleet".into(),
            message: format!("and {more} more changes; the commit on the deploy branch holds them all"),
        });
    }
    notes
}

fn note(change: &PlacementChange) -> Note {
    use EventSeverity::{Normal, Warning};
    let (severity, reason, message) = match &change.what {
        ChangeKind::Removed => (Normal, "Removed", "removed from the repository".to_owned()),
        ChangeKind::Transition(transition) => match transition {
            Transition::Stayed => (Normal, "ComponentStayed", String::new()),
            Transition::Placed { to } => (Normal, "ComponentPlaced", format!("on {to}")),
            Transition::Unplaced => (Warning, "ComponentUnplaced", "no cluster takes it".into()),
            Transition::Started { from, to } => {
                (Normal, "MoveStarted", format!("from {from} to {to}: {}", why(change.cause)))
            }
            Transition::Repointed { to, .. } => {
                (Normal, "CallersRepointed", format!("Ready on {to}, and its callers use it there"))
            }
            Transition::Recreated { from, to } => {
                (Normal, "ComponentLeft", format!("removed from {from}, placed on {to}"))
            }
            Transition::Finished { from, to } => (Normal, "ComponentMoved", format!("from {from} to {to}")),
            Transition::FailedOver { from, to } => {
                (Warning, "ComponentFailedOver", format!("{from} is lost, placed on {to}"))
            }
            Transition::RolledBack { from, to, why } => {
                (Warning, "MoveRolledBack", format!("from {from} to {to}: {why}"))
            }
            Transition::Stranded { on, why } => (
                Warning,
                "ComponentStranded",
                format!("{on} is lost, and the component stays assigned to it: {why}"),
            ),
            Transition::Returned { on } => (Normal, "ComponentReturned", format!("{on} answers again")),
            Transition::HeldByData { why, .. } => (Warning, "DataWaits", why.clone()),
            Transition::AllowedAgain { on } => {
                (Normal, "DataStays", format!("{on} accepts the component again"))
            }
        },
    };
    let message = match change.left_behind() {
        behind if behind.is_empty() => message,
        behind => format!("{message}; its data stays behind: {behind} (`qonnect get data`)"),
    };
    let PlacementChange { application, component, .. } = change;
    let regarding = match component.is_empty() {
        true => format!("application/{application}"),
        false => format!("component/{application}/{component}"),
    };
    Note { severity, reason: reason.into(), regarding, message }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn changes_of_places_are_read_back_from_the_message() {
        let [from, to, on] = ["fog-1", "edge", "fog-1"].map(String::from);
        let why = "it was not Ready in time".to_owned();
        let transitions = [
            Transition::Placed { to: to.clone() },
            Transition::Started { from: from.clone(), to: to.clone() },
            Transition::FailedOver { from: from.clone(), to: to.clone() },
            Transition::RolledBack { from: from.clone(), to: to.clone(), why: why.clone() },
            // These change no place.
            Transition::Repointed { from: from.clone(), to: to.clone() },
            Transition::Recreated { from: from.clone(), to: to.clone() },
            Transition::Finished { from, to },
            Transition::Returned { on },
        ];
        let change = |what| PlacementChange {
            application: "shop".into(),
            component: "web".into(),
            what,
            cause: None,
            claims_left: [("fog-1".into(), vec!["album".into()])].into(),
        };
        let mut changes: Vec<_> =
            transitions.into_iter().map(|one| change(ChangeKind::Transition(one))).collect();
        changes.push(change(ChangeKind::Removed));
        let message = format!("{}\n\nQonnect-Epoch: 1.1.1\n", decided(&changes[0], &changes[1..]));
        let expected = |from: Option<&str>, to: Option<&str>, reason: Option<&String>| PlaceChange {
            application: "shop".into(),
            component: "web".into(),
            from: from.map(Into::into),
            to: to.map(Into::into),
            reason: reason.cloned(),
        };
        let moved = expected(Some("fog-1"), Some("edge"), None);
        let all = [
            expected(None, Some("edge"), None),
            moved.clone(),
            moved.clone(),
            expected(Some("fog-1"), Some("edge"), Some(&why)),
            expected(None, None, None),
        ];
        assert_eq!(read(&message), all, "{message}");
        let single = format!("{}\n\nQonnect-Epoch: 1.1.1\n", decided(&changes[1], &[]));
        assert_eq!(read(&single), [moved]);
        assert_eq!(read("begin epoch 0.1.1\n\nQonnect-Epoch: 1.1.1\n"), []);
    }
}
