//! Turns a plan into the draft of the next commit on the deploy branch, if a commit is needed.
//!
//! ```text
//! plan ─▶ advance moves ─▶ choose node ports ─▶ routes ─▶ render objects ─▶ releases ─▶ placements ─▶ message ─▶ draft
//! ```
//!
//! *Guarantees:* the same input gives the same draft, and with it the same commit id. A file changes only when its
//! decision or its rendered bytes change; without a changed file there is no draft. Files that leads own are restored,
//! whoever changed them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use jiff::{SignedDuration, Timestamp};
use qonnect_schema::api::ReleaseHint;
use qonnect_schema::documents::approval::Class;
use qonnect_schema::revision::Revision;
use qonnect_schema::{Epoch, SnapshotSpec, layout, yaml};

use crate::connectivity::node_ports;
use crate::placement::Plan;

mod changes;
mod claims;
mod deployed;
mod draft;
mod licence;
mod live;
mod message;
mod objects;
mod order;
mod placements;
mod progress;
mod reassigned;
mod release;
mod removals;
mod rendered;
mod target;
mod trailers;
mod verify;

#[cfg(test)]
mod tests;

pub use changes::{ChangeKind, PlacementChange};
pub use deployed::Deployed;
pub use draft::{Draft, Source, barrier};
pub use message::Note;
pub(crate) use message::{read as read_message, words};
pub(crate) use progress::for_approval;
pub use release::NewRelease;
pub use rendered::Rendered;
pub use trailers::Trailers;

/// How far the date of a commit may be ahead of the Knowledge Base and still count. Clocks differ by less.
const SKEW_MAX: SignedDuration = SignedDuration::from_hours(1);

/// Everything that a decision depends on.
#[derive(Debug, Clone, Copy)]
pub struct Input<'a> {
    pub revision: &'a Revision,
    /// Applications whose deployed files stay byte by byte: their source cannot be read, or an agent would refuse them.
    pub frozen: &'a BTreeSet<String>,
    pub plan: &'a Plan,
    pub snapshot: &'a SnapshotSpec,
    /// The newest release of each cluster that the Knowledge Base knows.
    pub releases: &'a BTreeMap<String, ReleaseHint>,
    pub deployed: &'a Deployed,
    pub epoch: Epoch,
    /// The id of the group of leads that decides.
    pub group: &'a str,
    /// Kinds of changes that still need an approval. They are left out.
    pub withheld: &'a BTreeSet<Class>,
}

/// Returns the next commit, or `None` if the deploy branch already says what was decided.
///
/// `rendered` is a cache of the objects of the last decision. It only saves time: an empty cache gives the same draft.
///
/// An application that an agent would refuse is frozen, and the others are decided again without it. The reasons are in
/// [`Rendered::held`] afterwards, and the moves that do not begin yet in [`Rendered::waiting`].
pub fn decide(input: &Input<'_>, rendered: &mut Rendered) -> Option<Draft> {
    let revision = input.plan.divided(input.revision);
    let (mut frozen, mut held) = (input.frozen.clone(), BTreeMap::new());
    // Each round freezes at least one more application, so the loop ends.
    loop {
        match draft(&Input { revision: &revision, frozen: &frozen, ..*input }, rendered) {
            Ok(draft) => {
                rendered.held = held;
                return draft;
            }
            Err(refused) => {
                frozen.extend(refused.keys().cloned());
                held.extend(refused);
            }
        }
    }
}

/// Returns the draft, or the applications that an agent would refuse, with the reasons.
fn draft(input: &Input<'_>, rendered: &mut Rendered) -> Result<Option<Draft>, BTreeMap<String, String>> {
    let (progress, waiting) = progress::advance(input);
    let changes = changes::list(input, &progress);
    let copies = progress::copies(&progress);

    let Input { revision, snapshot, releases, frozen, .. } = *input;
    let node_ports =
        node_ports::choose(&node_ports::Input { revision, snapshot, releases, frozen, copies: &copies })?;
    let mut tree = objects::render(input, (&copies, &node_ports), rendered)?;
    let refused = rendered.verified.refused(input.frozen, input.deployed);
    if !refused.is_empty() {
        return Err(refused);
    }
    let intent = draft::intent_id(input);
    let releases = release::write(input, &copies, &intent, &mut tree);
    let placements = placements::write(input, (progress, node_ports), (&waiting, &mut *rendered), &mut tree);
    rendered.waiting = waiting;

    let files = input.deployed.changes(&tree);
    if files.is_empty() {
        return Ok(None);
    }
    Ok(Some(Draft {
        message: message::message(input, &intent, &changes, &files),
        intent,
        epoch: input.epoch,
        base: input.deployed.tip.clone(),
        revision: input.revision.commit.clone(),
        kb_index: input.snapshot.index,
        time: commit_time(input.snapshot.now, &[input.revision.time, input.deployed.time]),
        placements,
        releases,
        lost: changes::given_up(input, &changes),
        notes: message::notes(&changes),
        renders: changes::renders_others(&changes, &files),
        hides_figures: licence::hides_figures(snapshot),
        changes,
        completes: None,
        files,
        source: Source::Tip,
    }))
}

/// Returns the date of a new commit: `now`, but not before the commits that it follows. A date far ahead is wrong, and is not passed on.
fn commit_time(now: Timestamp, follows: &[Timestamp]) -> Timestamp {
    follows.iter().copied().filter(|time| time.duration_since(now) <= SKEW_MAX).fold(now, Ord::max)
}

/// The files of the deploy branch by path, with their bytes.
type Files = BTreeMap<String, Arc<[u8]>>;

/// The files of one application on all clusters: paths from the root of the branch, with their bytes.
type RenderedFiles = Arc<Vec<(String, Arc<[u8]>)>>;

fn document<T: serde::Serialize>(document: &T) -> Arc<[u8]> {
    yaml::to_string(document).expect("our documents have a YAML form").into_bytes().into()
}

fn component_folder(cluster: &str, application: &str, component: &str) -> String {
    format!("{}/{application}/{component}", layout::cluster_folder(cluster))
}
