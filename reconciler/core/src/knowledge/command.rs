//! The commands in the replicated log, and the answers to their proposers.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use jiff::Timestamp;
use qonnect_schema::api::{EventSeverity, Registration, ReleaseHint, Report, RevisionRecord};
use qonnect_schema::documents::snapshot::ClusterStatus;
use qonnect_schema::{Epoch, Origin, Placement};
use serde::{Deserialize, Serialize};

use super::Knowledge;
use super::history::Sampled;
use super::level::Level;
use super::proposal::{Proposal, Reviewed};
use crate::feeds::Update;
use crate::moves::Waiting;

/// One entry of the replicated log.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Command {
    /// A second command with the same key changes nothing and gets the same answer.
    pub key: String,
    /// The time on the leader's clock. The state machine itself has no clock.
    pub now: Timestamp,
    #[serde(with = "super::released")]
    pub change: Change,
    /// The level of `change`.
    #[serde(default, skip_serializing_if = "Level::is_first")]
    level: Level,
}

/// A change of the Knowledge Base.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum Change {
    /// Begins a leadership. The answer holds its epoch.
    OpenEpoch {
        node: u64,
        term: u64,
        /// The id for the group, if it has none yet.
        group: String,
    },
    /// Records the origin of the commits that keep the leader from publishing, because they belong to another group or a later
    /// leadership. `None`: the leader may publish.
    Blocked { origin: Option<Origin> },
    /// Begins a new era at the request of a person, later than all known ones. With `adopt`, this group also takes over the deploy
    /// branch of that group.
    Recover { adopt: Option<String> },
    /// Takes over the backup of a lost group, and begins a new era. With `adopt`, the deploy branch may belong to that group instead of
    /// the one of the backup.
    Restore {
        /// The result of [`Knowledge::kept_by_backup`].
        backup: Box<Knowledge>,
        adopt: Option<String>,
    },
    /// Registers an agent when it starts.
    Register { cluster: String, registration: Registration },
    /// Takes over the report of an agent.
    Report { cluster: String, report: Box<Report> },
    /// Asks a cluster to reconcile at once, at the request of a person.
    Reconcile { cluster: String },
    /// Asks a cluster to delete claims that components have left behind.
    DeleteClaims { cluster: String, uids: BTreeSet<String> },
    /// Asks a cluster to delete objects that components have left behind, of which some are no claims.
    DeleteLeftovers { cluster: String, uids: BTreeSet<String> },
    /// Changes the status of clusters.
    Status { clusters: BTreeMap<String, ClusterStatus> },
    /// Replaces the list of moves that wait.
    Waiting(Waiting),
    /// Records what the fleet costs now.
    Sample(Box<Sampled>),
    /// Records the lost clusters whose components with `onLost: afterLease` have stopped.
    Expired { clusters: BTreeSet<String> },
    /// Engages the brake for these clusters, or releases it if there are none.
    Brake { clusters: BTreeSet<String> },
    /// Releases the brake because a person says that its clusters are gone.
    ReleaseBrake,
    /// Removes clusters that have left the fleet and are silent.
    Forget { clusters: BTreeSet<String> },
    /// Records the verdict on a commit of the spec branch.
    Revision {
        record: Box<RevisionRecord>,
        /// The new last good revision. `None`: the previous one stays.
        good: Option<Good>,
        /// True if changes in it may need an approval.
        #[serde(default)]
        waits: bool,
        /// The ids of the consents to removals that are used up.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        consents: Vec<String>,
    },
    /// Records that nothing in this revision needs an approval, because it changes nothing that is deployed.
    Settled { good: Good },
    /// Records a proposal before it is pushed.
    Proposed(Box<Proposal>),
    /// Records a new state of the proposal with this commit.
    Reviewed { commit: String, reviewed: Reviewed },
    /// Records the intent to publish a commit before it is pushed.
    Intent(Box<Intent>),
    /// Records the outcome of a push. `Published` takes over the placements and releases of the intent.
    Outcome { intent: String, outcome: Outcome },
    /// Replaces all placements and releases by those on the deploy branch.
    Deployed { placements: BTreeMap<String, Placement>, releases: BTreeMap<String, ReleaseHint> },
    /// Revokes the certificates of an owner, such as `cluster/fog-1`, that were issued up to now.
    Revoke { owner: String },
    /// Records a token for one use, by its SHA-256. Until it ends, `owner` gets a certificate with it.
    Invite { token: String, owner: String, until: Timestamp },
    /// Does the same, and leaves the earlier tokens of `owner` valid.
    InviteAnother { token: String, owner: String, until: Timestamp },
    /// Uses a token for the certificate of a key, both by their SHA-256.
    Enrol { token: String, key: String },
    /// Sets the time back to that of the leader, because a clock was or is wrong.
    SetClock { to: Timestamp },
    /// Sets the time forward to that of the leader, whose clock has jumped. No wait counts the step.
    SkipTime { to: Timestamp },
    /// Records that rounds of feeds begin, or what they have delivered.
    Rates(Box<Update>),
    /// Records an event for users.
    Event { severity: EventSeverity, reason: String, regarding: String, message: String },
}

/// The commits of a good revision. Any lead can read the same content from them again.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Good {
    /// The commit of `fleet.yaml`, `clusters/`, `signals/` and all applications that are not in `applications`.
    pub commit: String,
    /// The commits of the applications that are held at an older one because of an error.
    pub applications: BTreeMap<String, String>,
}

/// A planned commit, recorded before it is pushed.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Intent {
    pub id: String,
    pub epoch: Epoch,
    /// The tip of the deploy branch that the commit was planned on. `None` for the first commit.
    pub base: Option<String>,
    pub commit: String,
    pub revision: String,
    pub kb_index: u64,
    /// Always empty: `commit` names the files. Leads of version 1 wrote their content here, and need the field.
    #[serde(default)]
    pub files: BTreeMap<String, Option<String>>,
    pub message: String,
    pub time: Timestamp,
    /// The placements that the Knowledge Base takes over when the commit is published. `None` removes an application.
    /// Once the outcome is known, `placements`, `releases` and `notes` are dropped.
    pub placements: BTreeMap<String, Option<Placement>>,
    pub releases: BTreeMap<String, ReleaseHint>,
    /// The events that are recorded when the commit is published.
    pub notes: Vec<Note>,
    /// The revision that the commit deploys as a whole, so that nothing in it waits for approval.
    #[serde(default)]
    pub completes: Option<Good>,
    pub outcome: Outcome,
}

/// An event that gets its number and time when it is recorded.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Note {
    pub severity: EventSeverity,
    pub reason: String,
    pub regarding: String,
    pub message: String,
}

/// The outcome of a push.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Outcome {
    /// The push may or may not have arrived. The leader looks it up and never assumes a result.
    Unknown,
    Published,
    /// Another commit was published on the same parent.
    Lost,
    /// The server refused the push, with this message.
    Refused(String),
}

/// The answer to a command.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum CommandResult {
    Done,
    /// The command changes nothing.
    Unchanged,
    /// The epoch that has begun.
    Epoch(Epoch),
    /// The agent has to register first, because it has restarted.
    Unregistered,
    /// The command comes too late: a newer agent process, a newer leadership or another outcome is recorded.
    Superseded,
    /// The changes in a report do not fit the known state. The agent has to send a complete report.
    Differs,
    /// The cluster, intent, proposal, claim or group of the command does not exist.
    NotFound,
}

impl Command {
    pub fn new(key: String, now: Timestamp, change: Change) -> Self {
        Self { key, now, level: change.level(), change }
    }

    pub fn level(&self) -> Level {
        self.level
    }

    /// Replaces the time of a follower by that of the leader. A token lasts as long as it was meant to.
    pub fn restamp(&mut self, now: Timestamp) {
        if let Change::Invite { until, .. } | Change::InviteAnother { until, .. } = &mut self.change {
            *until = now.checked_add(until.duration_since(self.now)).unwrap_or(now);
        }
        self.now = now;
    }
}

impl Change {
    /// Returns the change that takes over a report.
    pub fn report(cluster: String, report: Report) -> Self {
        Self::Report { cluster, report: Box::new(report) }
    }
}

/// The short form for logs, without the content.
impl fmt::Display for Command {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { key, change, .. } = self;
        match change {
            Change::OpenEpoch { node, term, .. } => write!(f, "OpenEpoch({term}.{node}) {key}"),
            Change::Blocked { .. } => write!(f, "Blocked {key}"),
            Change::Recover { .. } => write!(f, "Recover {key}"),
            Change::Restore { backup, .. } => write!(f, "Restore({}) {key}", backup.group),
            Change::Register { cluster, .. } => write!(f, "Register({cluster}) {key}"),
            Change::DeleteLeftovers { cluster, .. } => write!(f, "DeleteLeftovers({cluster}) {key}"),
            Change::Reconcile { cluster, .. } => write!(f, "Reconcile({cluster}) {key}"),
            Change::Report { cluster, report, .. } => write!(f, "Report({cluster} #{}) {key}", report.seq),
            Change::DeleteClaims { cluster, .. } => write!(f, "DeleteClaims({cluster}) {key}"),
            Change::Status { clusters } => write!(f, "Status({} clusters) {key}", clusters.len()),
            Change::Waiting(moves) => write!(f, "Waiting({} moves) {key}", moves.len()),
            Change::Sample(_) => write!(f, "Sample {key}"),
            Change::Expired { clusters } => write!(f, "Expired({} clusters) {key}", clusters.len()),
            Change::Brake { clusters } => write!(f, "Brake({} clusters) {key}", clusters.len()),
            Change::ReleaseBrake => write!(f, "ReleaseBrake {key}"),
            Change::Forget { clusters } => write!(f, "Forget({} clusters) {key}", clusters.len()),
            Change::Revision { record, .. } => write!(f, "Revision({}) {key}", record.commit),
            Change::Settled { good } => write!(f, "Settled({}) {key}", good.commit),
            Change::Proposed(proposal) => write!(f, "Proposed({}) {key}", proposal.commit),
            Change::Reviewed { commit, .. } => write!(f, "Reviewed({commit}) {key}"),
            Change::Intent(intent) => write!(f, "Intent({}) {key}", intent.id),
            Change::Outcome { intent, .. } => write!(f, "Outcome({intent}) {key}"),
            Change::Deployed { .. } => write!(f, "Deployed {key}"),
            Change::Revoke { owner } => write!(f, "Revoke({owner}) {key}"),
            Change::Invite { owner, .. } | Change::InviteAnother { owner, .. } => {
                write!(f, "Invite({owner}) {key}")
            }
            Change::Enrol { .. } => write!(f, "Enrol {key}"),
            Change::SkipTime { to } => write!(f, "SkipTime({to}) {key}"),
            Change::SetClock { to } => write!(f, "SetClock({to}) {key}"),
            Change::Rates(_) => write!(f, "Rates {key}"),
            Change::Event { reason, .. } => write!(f, "Event({reason}) {key}"),
        }
    }
}
