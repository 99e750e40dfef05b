//! The events that a lead receives, and the effects that it asks the shell to carry out.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use qonnect_schema::api::EventSeverity;
use qonnect_schema::documents::fleet::Branches;
use qonnect_schema::revision::Revision;
use qonnect_schema::{Epoch, Origin};

use crate::decision::{Deployed, Draft};
use crate::forge::ForgeState;
use crate::hold::{Candidate, Effective};
use crate::knowledge::{Change, Good, Intent, Knowledge};
use crate::review::ReviewBranches;

/// Something that happened outside of the core.
#[derive(Debug, Clone)]
pub enum Event {
    /// This lead has become the leader. Its epoch is already in the Knowledge Base.
    Leading(Epoch),
    /// The leadership of this lead has ended.
    Deposed,
    /// The Knowledge Base has changed.
    Knowledge(Arc<Knowledge>),
    /// The newest commit of the spec branch was read and validated.
    Candidate(Box<Candidate>),
    /// Answers [`Effect::ReadSpec`]: the last candidate is the newest commit of the spec branch.
    SpecRead(Epoch),
    /// The spec branch could not be read several times in a row, with this error.
    SpecUnreadable(String),
    /// The repository answers, and has no spec branch of this name. The next candidate ends that.
    SpecMissing(String),
    /// Answers [`Effect::Restore`]. `None`: the commits could not be read.
    Restored(Option<Effective>),
    /// Answers [`Effect::ReadApproved`]. `None`: the commits could not be read.
    Approved { good: Good, effective: Option<Effective> },
    /// Answers [`Effect::Review`], or tells what people did on the review branches.
    Review(ReviewResult),
    /// Answers [`Effect::ReadTip`].
    Tip(Box<Tip>),
    /// Answers [`Effect::ReadTip`]: the deploy branch is still at the expected commit.
    TipUnchanged,
    /// Answers [`Effect::ReadTip`]: the deploy branch could not be read, with this error.
    TipUnreadable(String),
    /// It is time to check the deploy branch and the review branches for commits of other writers.
    Poll,
    /// The moment of the last [`Effect::WakeAt`] has come.
    Tick,
    /// Answers [`Effect::Write`]: the draft is a commit in the local clone.
    Written { intent: String, commit: String },
    /// Answers [`Effect::Write`]: the draft could not be written.
    NotWritten { intent: String },
    /// Answers [`Effect::Record`]: the Knowledge Base has accepted or refused the intent.
    Recorded { intent: String, accepted: bool },
    /// Answers [`Effect::Push`].
    Pushed { intent: String, result: Pushed },
}

/// The result of a push.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Pushed {
    Published,
    /// The branch was not at the expected commit.
    Lost,
    /// The server refused the push, with this message.
    Refused(String),
    /// The push may or may not have arrived. The text says what went wrong.
    Unknown(String),
}

/// The state of the deploy branch when it was read.
#[derive(Debug, Clone, Default)]
pub struct Tip {
    /// The tip with its files, which any writer may have changed.
    pub deployed: Deployed,
    /// The origin of the newest commit in the history that leads have written. `None`: there is no such commit.
    pub origin: Option<Origin>,
    /// The commits that [`Effect::ReadTip`] asked about.
    pub asks: BTreeSet<String>,
    /// Those of `asks` that are in the history of the tip.
    pub contains: BTreeSet<String>,
    /// Those of `asks` that can still be read, on the branch or not. Not needed if the tip is one of `asks`.
    pub recorded: Vec<Deployed>,
    /// The commit that `origin` comes from. `None` if this lead signs its commits and cannot verify that a lead signed that
    /// one. Not needed if the tip is one of `asks`.
    pub authentic: Option<Deployed>,
}

/// An action for the shell. The shell starts actions in order, and answers with an [`Event`] where there is one.
#[derive(Debug, Clone)]
pub enum Effect {
    /// Proposes a change of the Knowledge Base, again and again until it is applied or the leadership has ended.
    Propose(Change),
    /// Reads the last good revision again.
    Restore(Good),
    /// Reads the approved revision again. It stays deployed while changes in a newer one wait for approval.
    ReadApproved(Good),
    /// Reads or writes the review branches.
    Review(ReviewRequest),
    /// Reads the spec branch for a new leadership. The shell retries until it succeeds.
    ReadSpec(Epoch),
    /// Makes this revision the one that the API shows.
    Show(Arc<Revision>),
    /// Reads the tip of the deploy branch after a pause.
    ReadTip {
        branch: String,
        after: Duration,
        /// The commits to look for in the history of the tip.
        asks: BTreeSet<String>,
        /// If the branch is at this commit, the shell reads nothing and answers [`Event::TipUnchanged`].
        expected: Option<String>,
    },
    /// Writes a draft as a commit into the local clone.
    Write(Box<Draft>),
    /// Records an intent in the Knowledge Base.
    Record(Box<Intent>),
    /// Pushes a commit if the branch is still at `base`.
    Push { branch: String, intent: String, commit: String, base: Option<String> },
    /// Makes the forge show this state. It replaces the previous one.
    Forge(Arc<ForgeState>),
    /// Requests an [`Event::Tick`] at this moment. It replaces the previous request.
    WakeAt(Timestamp),
}

/// An action on the review branches.
#[derive(Debug, Clone)]
pub enum ReviewRequest {
    Read {
        branches: Branches,
        /// The commits to look for in the history of each branch.
        asks: BTreeSet<String>,
    },
    /// Writes the proposal as a commit into the local clone. Its parent is a commit for the review branch with the
    /// files that are deployed.
    Write {
        draft: Box<Draft>,
        message: String,
        /// The commit that the review branch is at.
        review: Option<String>,
    },
    /// Moves both branches to these commits, if they are still where they were in `seen`.
    Push { branches: Branches, seen: Box<ReviewBranches>, review: String, commit: String },
    /// Deletes the branch of the proposal, if it is still at this commit.
    Remove { branches: Branches, commit: String },
}

/// The result of a [`ReviewRequest`], or news from the forge.
#[derive(Debug, Clone)]
pub enum ReviewResult {
    Read(Box<ReviewBranches>),
    Unreadable,
    Written {
        review: String,
        commit: String,
        tree: String,
    },
    NotWritten,
    Pushed(Pushed),
    /// A webhook says that people have changed a review branch or a pull request.
    Moved,
    /// People have closed the pull request of this commit without merging it.
    Closed {
        commit: String,
    },
}

/// Returns the effect that records an event about the repository as a whole.
pub(super) fn tell(severity: EventSeverity, reason: &str, message: String) -> Effect {
    Effect::Propose(Change::Event {
        severity,
        reason: reason.into(),
        regarding: "repository".into(),
        message,
    })
}
