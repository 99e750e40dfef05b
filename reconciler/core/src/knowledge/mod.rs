//! The Knowledge Base: the replicated state of all clusters and decisions.
//!
//! It is a deterministic state machine, so the same commands give the same state on every lead.
//!
//! ```text
//! Command ─▶ Knowledge::apply ─▶ CommandResult
//! ```

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use jiff::Timestamp;
use qonnect_schema::api::{Details, Event, ReleaseHint, RevisionRecord, Verdict};
use qonnect_schema::documents::snapshot::{Brake, ClusterState};
use qonnect_schema::{Epoch, Origin, Placement, SnapshotSpec};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use crate::feeds::Fetched;
use crate::finished::Finished;
use crate::moves::Waiting;

mod apply;
mod approval;
mod brake;
mod clock;
mod command;
mod epoch;
mod events;
mod feeds;
mod finished;
mod hashes;
mod history;
mod invitation;
mod keys;
mod lease;
mod level;
pub mod liveness;
mod proposal;
mod released;
mod report;
mod restore;
mod revocation;
mod running;
mod settled;
#[cfg(test)]
mod tests;

pub use clock::AHEAD_MAX;
pub use command::{Change, Command, CommandResult, Good, Intent, Note, Outcome};
use hashes::Hashes;
pub use history::{FirstPlaces, Sampled};
pub use invitation::Invited;
use keys::Keys;
pub use level::Level;
pub use proposal::{Proposal, ProposalState, Reviewed};
pub use report::{Received, attribute_events};
pub use running::Running;

/// The cluster of each component of an application.
pub type Places = BTreeMap<String, String>;

/// The state after one entry of the log.
///
/// Clones are cheap: they share every collection until one of them changes it. So a lead can hand each state to its readers.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Knowledge {
    /// The index of the last applied entry.
    pub index: u64,
    /// The highest level of any command.
    #[serde(default, skip_serializing_if = "Level::is_first")]
    pub level: Level,
    /// The latest time of any command since the clock was last set back.
    pub now: Timestamp,
    /// Once the clock was set back: a time that no certificate of the leads was issued after, unless `now` is later.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    latest: Option<Timestamp>,
    /// The steps back from times that `now` has not reached again, the newest last.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    set_backs: Vec<clock::SetBack>,
    /// The epoch of the newest leadership.
    pub epoch: Epoch,
    /// The id of this group of leads, chosen at random by its first leader.
    pub group: String,
    /// The groups whose deploy branch a person has handed to this one.
    pub succeeds: Arc<BTreeSet<String>>,
    /// The origin of the commits on the deploy branch that keep this group from publishing, if there are any.
    pub blocked: Option<Arc<Origin>>,
    pub clusters: Arc<BTreeMap<String, Arc<ClusterState>>>,
    /// The brake, while it is engaged or until the clusters that a person has declared gone are back.
    #[serde(default)]
    pub brake: Option<Arc<Brake>>,
    /// By cluster: the parts of the last report that version 1 does not have.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub details: Arc<BTreeMap<String, Arc<Details>>>,
    /// By cluster: the UIDs of the claims that a person wants deleted, until the agent has deleted them.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub delete_claims: Arc<BTreeMap<String, BTreeSet<String>>>,
    /// By application: the Jobs that have succeeded, as in [`SnapshotSpec::finished`].
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub finished: Arc<BTreeMap<String, Finished>>,
    /// By cluster: the reason why its newest release is not applied.
    pub stalled: Arc<BTreeMap<String, String>>,
    pub placements: Arc<BTreeMap<String, Arc<Placement>>>,
    /// The moves that the leader has not begun although its plan wants them.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub waiting: Arc<Waiting>,
    /// By cluster: its newest published release.
    pub releases: Arc<BTreeMap<String, ReleaseHint>>,
    /// By owner, such as `cluster/fog-1`: when its certificates were revoked.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub revoked: Arc<BTreeMap<String, Timestamp>>,
    /// By the SHA-256 of each token: who gets a certificate with it.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub invitations: Arc<BTreeMap<String, Invited>>,
    /// By application: the last clusters on which all its components were Ready, the newest last.
    #[serde(default)]
    pub settled: Arc<BTreeMap<String, Vec<Places>>>,
    /// The last good revision.
    pub good: Option<Arc<Good>>,
    /// The last approved revision, while changes in `good` wait for approval. Its commit is empty if none was ever approved.
    /// `None`: nothing in `good` waits.
    #[serde(default)]
    pub approved: Option<Arc<Good>>,
    /// The proposal that people are asked to approve.
    #[serde(default)]
    pub proposal: Option<Arc<Proposal>>,
    /// The ids of the newest consents to removals that are used up, the newest last.
    #[serde(default, skip_serializing_if = "VecDeque::is_empty")]
    pub consents: Arc<VecDeque<String>>,
    /// The verdicts on the newest commits of the spec branch, the newest last.
    pub revisions: Arc<VecDeque<Arc<RevisionRecord>>>,
    /// The newest intents, the newest last.
    pub intents: Arc<VecDeque<Arc<Intent>>>,
    /// What the fleet cost, used and emitted at earlier moments.
    #[serde(default, skip_serializing_if = "is_default")]
    history: Arc<history::History>,
    /// What feeds have delivered, and when they are asked again.
    #[serde(default, skip_serializing_if = "is_default")]
    pub feeds: Arc<Fetched>,
    /// The newest events, the newest last.
    pub events: Arc<VecDeque<Arc<Event>>>,
    /// By reason: the number of all events so far.
    #[serde(default)]
    pub told: Arc<BTreeMap<String, u64>>,
    /// The index of the last entry that allowed leases again on a cluster where they had ended, or that skipped time.
    #[serde(default)]
    renewed: u64,
    keys: Keys,
    hashes: Hashes,
}

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

impl Knowledge {
    /// Returns all known commits of the spec branch that are good or were good at some time, and did not wait for consent.
    pub fn good_commits(&self) -> Vec<String> {
        let goods = self.good.iter().chain(&self.approved);
        let goods = goods.flat_map(|good| good.applications.values().chain([&good.commit]));
        let waited = |commit: &String| {
            let mut records = self.revisions.iter();
            records.any(|record| record.commit == *commit && record.verdict == Verdict::Waiting)
        };
        let goods = goods.filter(|commit| !waited(commit));
        let records = self.revisions.iter();
        let records = records.filter(|record| matches!(record.verdict, Verdict::Accepted | Verdict::Held));
        let all: BTreeSet<&String> = goods.chain(records.map(|record| &record.commit)).collect();
        all.into_iter().filter(|commit| !commit.is_empty()).cloned().collect()
    }

    /// Returns the part of the state that planning uses.
    pub fn snapshot(&self) -> SnapshotSpec {
        fn copies<T: Clone>(shared: &BTreeMap<String, Arc<T>>) -> BTreeMap<String, T> {
            shared.iter().map(|(name, record)| (name.clone(), T::clone(record))).collect()
        }
        SnapshotSpec {
            index: self.index,
            now: self.now,
            clusters: self
                .clusters
                .iter()
                .map(|(name, state)| (name.clone(), self.with_details(name, state)))
                .collect(),
            placements: copies(&self.placements),
            finished: BTreeMap::clone(&self.finished),
            revoked: self.revoked_clusters(),
            brake: self.brake.as_deref().cloned(),
            feeds: self.feeds.series(),
        }
    }

    fn with_details(&self, cluster: &str, state: &ClusterState) -> ClusterState {
        let details = self.details.get(cluster).map(|details| Details::clone(details)).unwrap_or_default();
        ClusterState { details, ..state.clone() }
    }

    /// Returns the SHA-256 of the whole state in hexadecimal. It hashes the serialized form, so it covers every new field.
    pub fn hash(&self) -> String {
        let bytes = serde_json::to_vec(self).expect("the state has text for keys and no infinite number");
        hex::encode(Sha256::digest(bytes))
    }
}
