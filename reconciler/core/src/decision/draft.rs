//! A commit of the deploy branch before it is written.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use jiff::Timestamp;
use qonnect_schema::{Epoch, Placement};
use sha2::{Digest, Sha256};

use super::trailers::APPROVED_BY;
use super::{Deployed, Input, NewRelease, Note, PlacementChange, Trailers};
use crate::knowledge::Good;

/// A planned commit with what the Knowledge Base records of it.
#[derive(Debug, Clone, PartialEq)]
pub struct Draft {
    pub intent: String,
    pub epoch: Epoch,
    /// The parent of the commit; `None` if the branch does not exist.
    pub base: Option<String>,
    /// The commit of the spec branch; empty for a barrier.
    pub revision: String,
    pub kb_index: u64,
    /// The changed files by path; `None` deletes the file.
    pub files: BTreeMap<String, Option<Arc<[u8]>>>,
    /// Unless this is the tip, `files` has all files of the leads, and none of those in `base` stays.
    pub source: Source,
    pub message: String,
    pub time: Timestamp,
    /// The changed placements by application; `None` if the application was removed.
    pub placements: BTreeMap<String, Option<Placement>>,
    /// The new releases by cluster.
    pub releases: BTreeMap<String, NewRelease>,
    /// Clusters from which components fail over. Unless they are still lost, the commit is not published.
    pub lost: BTreeSet<String>,
    /// Events that are recorded when the commit is published.
    pub notes: Vec<Note>,
    pub changes: Vec<PlacementChange>,
    /// The revision that the commit deploys as a whole, so that nothing in it waits for approval.
    pub completes: Option<Good>,
    /// True if the commit changes objects of components that are not in `changes`.
    pub renders: bool,
    /// True if the licence of a feed keeps scores and totals out of the commit and its proposal.
    pub hides_figures: bool,
}

/// Where the files of a commit come from.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum Source {
    /// Leads wrote the tip of the branch, and the commit builds on its files.
    #[default]
    Tip,
    /// Another writer has changed the branch. The commit brings back the files of this commit of the leads.
    Commit(String),
    /// No commit of the leads can be used. The commit has only files that the Knowledge Base can verify.
    Knowledge,
}

impl Source {
    /// The trailer of a barrier that does not keep the files of its parent.
    const TRAILER: &str = "Qonnect-Restores: ";
    const KNOWLEDGE: &str = "knowledge-base";

    /// Reads the source from the message of a barrier.
    pub fn parse(message: &str) -> Self {
        match message.lines().find_map(|line| line.strip_prefix(Self::TRAILER)) {
            None => Self::Tip,
            Some(Self::KNOWLEDGE) => Self::Knowledge,
            Some(commit) => Self::Commit(commit.into()),
        }
    }

    fn trailer(&self) -> String {
        match self {
            Self::Tip => String::new(),
            Self::Commit(commit) => format!("{}{commit}\n", Self::TRAILER),
            Self::Knowledge => format!("{}{}\n", Self::TRAILER, Self::KNOWLEDGE),
        }
    }
}

impl Draft {
    /// Adds the names of the people who approved the commit to its message.
    pub fn approve(&mut self, by: &str) {
        self.message.push_str(&format!("{APPROVED_BY}: {by}\n"));
    }
}

/// Returns a commit that closes the branch to every older leadership. `at`: the index and the time of the Knowledge Base.
///
/// The commit is empty if leads wrote the tip. Otherwise it brings back their files.
pub fn barrier(deployed: &Deployed, group: &str, epoch: Epoch, at: (u64, Timestamp)) -> Draft {
    let (kb_index, now) = at;
    let tip = deployed.tip.as_deref().unwrap_or_default();
    let restores = deployed.source.trailer();
    let files = deployed.files.iter().filter(|_| deployed.source != Source::Tip);
    let intent = digest(&["barrier", &format!("{tip}{restores}"), &epoch.to_string(), &kb_index.to_string()]);
    let trailers =
        Trailers { epoch, group: group.into(), revision: String::new(), kb_index, intent: intent.clone() };
    Draft {
        message: format!("begin epoch {epoch}\n\n{trailers}{restores}"),
        intent,
        epoch,
        base: deployed.tip.clone(),
        revision: String::new(),
        kb_index,
        files: files.map(|(path, bytes)| (path.clone(), Some(bytes.clone()))).collect(),
        source: deployed.source.clone(),
        time: super::commit_time(now, &[deployed.time]),
        placements: BTreeMap::new(),
        releases: BTreeMap::new(),
        lost: BTreeSet::new(),
        notes: Vec::new(),
        changes: Vec::new(),
        completes: None,
        renders: false,
        hides_figures: false,
    }
}

/// Returns the id of a decision. The same input gives the same id; each recorded outcome raises the index, so that the
/// next attempt gets another one.
pub(super) fn intent_id(input: &Input<'_>) -> String {
    digest(&[
        "decision",
        input.deployed.tip.as_deref().unwrap_or_default(),
        &input.epoch.to_string(),
        &input.revision.commit,
        &input.snapshot.index.to_string(),
    ])
}

/// Hashes to 64 bits: short enough for a trailer, and enough to keep the intents of one branch apart.
fn digest(parts: &[&str]) -> String {
    hex::encode(&Sha256::digest(parts.join("\n"))[..8])
}
