//! Describes a proposal to people. The text is in the message of its commit and in its pull request.

use std::collections::{BTreeMap, BTreeSet};

use qonnect_schema::documents::fleet::Branches;
use qonnect_schema::documents::placement::ComponentPlacement;
use qonnect_schema::{layout, money};

use crate::decision::{ChangeKind, Draft, PlacementChange, words};
use crate::moves::Transition;
use crate::placement::{self, Report};
use crate::text::{name_first, table_cell};

/// The number of rows in a table. One push may place thousands of components.
const ROWS_MAX: usize = 100;

/// Returns the message of the commit with the proposal.
pub fn commit_message(draft: &Draft, id: &str, report: &Report, branches: &Branches) -> String {
    let subject = draft.message.lines().next().unwrap_or_default();
    let Draft { epoch, revision, kb_index, .. } = draft;
    format!(
        "{subject}\n\n{}\n{}\nQonnect-Revision: {revision}\nQonnect-KB-Index: {kb_index}\n\
         Qonnect-Epoch: {epoch}\n",
        description(draft, report, branches),
        layout::proposal_trailer(id)
    )
}

/// Returns Markdown that says what changes and why, what it costs, which clusters it affects, and how to approve it.
pub fn description(draft: &Draft, report: &Report, branches: &Branches) -> String {
    let mut text = String::from("| change | why |\n|---|---|\n");
    let rows: Vec<String> = draft.changes.iter().map(|change| row(draft, change)).collect();
    text.extend(rows.iter().take(ROWS_MAX).cloned());
    if let Some(more) = rows.len().checked_sub(ROWS_MAX).filter(|more| *more > 0) {
        text.push_str(&format!("| and {more} more | |\n"));
    }
    if draft.renders {
        text.push_str(&format!("| render {} anew | the new revision changes it |\n", rendered(draft)));
    }
    match draft.hides_figures {
        true => {
            text.push_str("\nScores and totals are left out, because the licence of a feed is not open.\n")
        }
        false => text.push_str(&totals(report)),
    }
    text.push_str(&affected_clusters(draft));
    text.push_str(&how_to_answer(branches));
    text
}

fn row(draft: &Draft, change: &PlacementChange) -> String {
    let (verb, item) = words(change);
    let name = &change.application;
    let colon = if item.is_empty() { "" } else { ": " };
    format!("| {verb} {name}{colon}{} | {} |\n", table_cell(&item), table_cell(&why(draft, change)))
}

/// Returns the reason for a change: the second-best cluster and why it is worse, or the constraints that exclude the others.
fn why(draft: &Draft, change: &PlacementChange) -> String {
    let from = match &change.what {
        ChangeKind::Removed => return "it was removed from the repository".into(),
        ChangeKind::Transition(Transition::Started { from, .. } | Transition::FailedOver { from, .. }) => {
            Some(from.as_str())
        }
        ChangeKind::Transition(_) => None,
    };
    let decided = draft.placements.get(&change.application).and_then(Option::as_ref);
    let placed = decided.and_then(|placement| placement.spec.components.get(&change.component));
    match (placed, decided) {
        (Some(placed), _) if draft.hides_figures && is_chosen_by_score(placed, from) => {
            "the best cluster for its objectives".into()
        }
        (Some(placed), Some(placement)) => {
            placement::reason(&ComponentPlacement::from_stored(placed), placement.spec.strategy, from)
        }
        _ => String::new(),
    }
}

/// Returns whether a component could also have stayed on the cluster that it leaves, or else have gone to another one.
fn is_chosen_by_score(placed: &ComponentPlacement, from: Option<&str>) -> bool {
    let mut possible = placed.others.iter().filter(|other| other.refused.is_none());
    possible.any(|other| from.is_none_or(|from| other.cluster == from))
}

/// Returns the components whose objects change although they stay in their places.
fn rendered(draft: &Draft) -> String {
    let decided: BTreeSet<&str> = draft.changes.iter().map(|change| change.component.as_str()).collect();
    let parts = draft.files.keys().map(|path| path.split('/').collect::<Vec<_>>());
    let rendered: BTreeSet<String> = parts
        .filter_map(|parts| match parts[..] {
            [layout::CLUSTERS, cluster, application, component, _, ..] if !decided.contains(component) => {
                Some(format!("{application}/{component} on {cluster}"))
            }
            _ => None,
        })
        .collect();
    name_first(rendered, ROWS_MAX)
}

/// Returns a table of cost, energy, carbon and latency before and after the change.
fn totals(report: &Report) -> String {
    let (before, after) = (&report.before, &report.after);
    let row = |name: &str, unit: &str, before: f64, after: f64| {
        format!("| {name} | {before:.3} {unit} | {after:.3} {unit} |\n")
    };
    let monthly = |cost| money::monthly(cost, report.currency.as_deref());
    ["\n| estimate | now | as planned |\n|---|---|---|\n".into()]
        .into_iter()
        .chain([
            format!("| cost | {} | {} |\n", monthly(before.cost), monthly(after.cost)),
            row("energy", "kWh per hour", before.energy, after.energy),
            row("carbon", "gCO2e per hour", before.carbon, after.carbon),
            row("latency of all dependencies", "ms", before.latency, after.latency),
        ])
        .chain(report.notes.iter().map(|note| format!("\n{note}\n")))
        .collect()
}

/// Returns the number of objects that change on each cluster.
fn affected_clusters(draft: &Draft) -> String {
    let mut files: BTreeMap<&str, usize> = BTreeMap::new();
    for path in draft.files.keys() {
        if let [layout::CLUSTERS, cluster, rest @ ..] = &path.split('/').collect::<Vec<_>>()[..]
            && *rest != [layout::RELEASE]
        {
            *files.entry(cluster).or_default() += 1;
        }
    }
    let clusters: Vec<_> = files.into_iter().map(|(cluster, count)| format!("{cluster} {count}")).collect();
    format!("\nObjects that change, by cluster: {}.\n", name_first(&clusters, ROWS_MAX))
}

fn how_to_answer(branches: &Branches) -> String {
    format!(
        "\nTo approve these changes, merge `{proposal}` into `{review}` as it is, by a merge commit, squashed or rebased. To \
         reject them, close its pull request or delete `{proposal}`. To get other changes, change the spec branch; the proposal \
         follows it. `qonnect explain APPLICATION/COMPONENT` compares all clusters, `qonnect plan --what-if` tries out other \
         conditions.\n",
        review = branches.review,
        proposal = branches.proposal(),
    )
}
