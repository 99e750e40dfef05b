//! The messages between leads and their clients – agents, the command line and other readers: JSON over HTTP below
//! `/v1alpha1`.
//!
//! | call | body | answer |
//! |---|---|---|
//! | `PUT /clusters/{name}/registration` | [`Registration`] | [`Grant`] |
//! | `POST /clusters/{name}/heartbeat?wait=25s` | [`Heartbeat`] | [`Grant`]; with `wait`, the answer comes as soon as there is a newer release than the heartbeat names, or when the next heartbeat is due |
//! | `GET /clusters/{name}/release` | | [`ReleaseFolder`]: the cluster's folder of the deploy branch |
//! | `GET /clusters/{name}/neighbours` | | [`Neighbours`]: the clusters to which its agent measures round trips |
//! | `PUT /clusters/{name}/report` | [`Report`] | [`Grant`], once the report is in the replicated log |
//! | `GET /clusters`, `/nodes`, `/applications`, `/placements`, `/revisions`, `/decisions`, `/hashes`, `/events` | | [`List`] of [`ClusterView`], [`NodeView`], [`ApplicationView`], [`PlacementView`], [`RevisionRecord`], [`Decision`], [`StateHash`], [`Event`] |
//! | `GET /addresses` | | [`List`] of [`AddressView`]: where callers from outside reach the components |
//! | `GET /claims`; `POST /clusters/{name}/claims/deletion` | [`DeleteClaims`] | [`List`] of [`LeftClaim`]; 204, and the agent deletes them |
//! | `GET /brakes` | | [`List`] of [`crate::documents::snapshot::Brake`]; empty unless moves are frozen |
//! | the same with `?watch=true` | | one [`List`] per line: the first at once, then one after each change |
//! | the same with `?since=` | | [`Update`]: everything at first, then what has changed since the `next` of an earlier answer. With `watch=true`, one a line |
//! | `GET /totals`, `/samples` | | [`List`] of [`TotalView`], [`Sample`]: cost, energy and carbon, now and at earlier moments |
//! | `GET /rates` | | [`List`] of [`RateView`]: the prices, watts and intensities that plans use |
//! | `GET /applications/{name}` | | [`ApplicationDetails`] |
//! | `GET /what-if?change=` | | what a plan would change if clusters or prices were different |
//! | `GET /snapshot` | | [`crate::Snapshot`] |
//! | `GET /explain/{application}` | | [`Explanation`]: a [`crate::Placement`] with current scores |
//! | any of these `GET` with `?consistency=linearizable` | | includes every write that any lead acknowledged before |
//! | `GET /leads` | | [`List`] of [`LeadView`] |
//! | `PUT /leads/{name}` | [`LeadAddress`] | 204, once the lead votes |
//! | `DELETE /leads/{name}`, `POST /leads/{name}/leadership` | | 204 |
//! | `DELETE /brake` | | 204; the silent clusters now count as lost, and moves go on |
//! | `GET /revocations`; `POST /revocations` | [`Revoke`] | [`List`] of [`Revocation`]; 204, and the certificates are refused |
//! | `POST /invitations` | [`Invite`] | [`Invitation`]: a token for one use |
//! | `GET /authority` | | [`Authority`], without authentication |
//! | `POST /certificates` | [`SigningRequest`] | [`SignedCertificate`], with a token or for the owner of the present certificate |
//! | `POST /recovery` | [`Recovery`] | [`Recovered`]: a new era has begun |
//! | `GET /backup`; `PUT /backup?adopt=` | a backup | a backup of the Knowledge Base; [`Recovered`]: a new group has taken it over |
//! | `POST /hooks/git` (without prefix) | anything | 202; the leads fetch the spec branch at once |
//! | `POST /hooks/github` (without prefix) | a signed delivery | 202, or 200 and the reason why it is ignored |
//! | `GET /metrics` (without prefix) | | OpenMetrics text |
//! | `GET /healthz`, `/readyz`, `/openapi.json` (without prefix) | | |
//!
//! Errors are answered with a [`Problem`].

use std::collections::BTreeMap;

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::diagnostic::Diagnostic;
use crate::documents::application::Objectives;
pub use crate::documents::details::{ComponentDetails, Details, KeptClaim, NodeDetails};
use crate::documents::measured::Usage;
use crate::documents::placement::{Arrival, Candidate, Move, Score};
use crate::documents::snapshot::{AppliedRelease, ClusterStatus, ComponentStatus, Health, Node, Resources};
use crate::documents::waiting::WaitingMove;
use crate::epoch::Epoch;
use crate::words::unknown_words_are;

mod address;
mod agent;
mod application;
mod changes;
mod enrolment;
mod events;
mod explanation;
mod folder;
mod left;
mod rates;
mod revocation;
mod totals;
mod update;
pub use address::AddressView;
pub use agent::{Grant, Heartbeat, Neighbours, Registration, ReleaseHint, Report};
pub use application::{ApplicationDetails, CallView, ComponentView};
pub use changes::{Changes, ComponentChanges, NodeChanges};
pub use enrolment::{
    AgentDefaults, Authority, Invitation, Invite, ProxyCertificate, SignedCertificate, SigningRequest,
};
pub use events::{Event, EventSeverity, ReportedEvent};
pub use explanation::{Explanation, Tradeoff};
pub use folder::ReleaseFolder;
pub use left::{DeleteClaims, LeftClaim};
pub use rates::{RateKind, RateView, Trust};
pub use revocation::{Revocation, Revoke};
pub use totals::{Part, PerHour, Sample, TotalView};
pub use update::{Item, Update};

/// A list of items, as they were at one index of the Knowledge Base.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct List<T> {
    pub index: u64,
    pub items: Vec<T>,
}

/// A cluster in the list `/clusters`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ClusterView {
    pub name: String,
    pub tier: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub region: Option<String>,
    pub status: ClusterStatus,
    pub since: Timestamp,
    /// True if nothing new is placed on the cluster, because it is cordoned, drained or fenced.
    pub cordon: bool,
    /// True if `fenced` is set, by which a user confirms that nothing runs there.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub fenced: bool,
    /// The end of the current maintenance.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub maintenance: Option<Timestamp>,
    pub nodes: u32,
    /// The allocatable resources minus the requests of pods that QONNECT did not place, summed over the nodes that
    /// accept pods without tolerations.
    pub capacity: Resources,
    pub components: u32,
    pub components_ready: u32,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub wanted: Option<ReleaseHint>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub applied: Option<AppliedRelease>,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub stalled: String,
    pub agent_version: String,
    pub kubernetes_version: String,
    /// Components with data that should leave the cluster, as `application/component`. They wait for a user to move
    /// them.
    #[serde(default, skip_serializing_if = "crate::is_default")]
    pub waits: Vec<String>,
}

/// A lead of the group that keeps the Knowledge Base.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct LeadView {
    pub name: String,
    pub node: u64,
    pub role: LeadRole,
    /// The address at which it listens for other leads, `HOST:PORT`.
    pub peer: String,
    /// The URL of its API.
    pub api: String,
    /// The Raft term that the answering lead knows.
    pub term: u64,
    /// The index up to which its log is known to be replicated. Only the leader knows it of other leads.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub index: Option<u64>,
    /// Whether it answers the leader. Only the leader knows it of other leads.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub answers: Option<bool>,
}

/// The addresses of a lead that joins the group.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct LeadAddress {
    /// The number of the lead. A number is never used again for another lead.
    pub node: u64,
    /// The address at which it listens for other leads, `HOST:PORT`.
    pub peer: String,
    /// The URL of its API.
    pub api: String,
}

/// The role of a lead in the group.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(remote = "Self")]
pub enum LeadRole {
    Leader,
    /// Votes in elections.
    Follower,
    /// Receives the log, but does not vote.
    Learner,
}
unknown_words_are!(LeadRole::Learner);

/// A node in the list `/nodes`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct NodeView {
    pub cluster: String,
    /// False if the node is only declared in the `Cluster` document, and no agent has reported it.
    pub reported: bool,
    pub node: Node,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub usage: Option<Usage>,
    /// The taints that keep pods off the node, such as `gpu=a100:NoSchedule`.
    #[serde(default, skip_serializing_if = "crate::is_default")]
    pub taints: Vec<String>,
}

/// An application in the list `/applications`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ApplicationView {
    pub name: String,
    pub namespace: String,
    pub objectives: Objectives,
    pub components: u32,
    pub components_ready: u32,
    /// The worst health of its components. Absent if none is placed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub health: Option<Health>,
    /// Since when one of its clusters has been silent, so that `health` may be out of date.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stale: Option<Timestamp>,
    /// The commit of the spec branch that the application runs at.
    pub commit: String,
    /// True if the newest commit changes the application but has an error in it, so that the change is held back.
    pub held: bool,
    /// True if `suspend` is set.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub suspended: bool,
    /// The last clusters on which all components were Ready, by component, if they differ from the current ones.
    /// `qonnect rollback` returns to them.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub ran_before: BTreeMap<String, String>,
}

/// The placement of a component in the list `/placements`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct PlacementView {
    pub application: String,
    pub component: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cluster: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub moving: Option<Move>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub arrived: Option<Arrival>,
    /// True if the cluster is lost and no other can run the component.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub stranded: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub status: Option<ComponentStatus>,
    /// Since when the cluster has been silent, so that `status` may be out of date.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stale: Option<Timestamp>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub score: Option<Score>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub others: Vec<Candidate>,
    /// The commit of the spec branch that the placement was decided from.
    pub revision: String,
    /// The names of the component's PersistentVolumeClaims.
    #[serde(default, skip_serializing_if = "crate::is_default")]
    pub data: Vec<String>,
    /// The node ports at which other clusters reach the component, by Service and port, such as `reviews:9080`.
    #[serde(default, skip_serializing_if = "crate::is_default")]
    pub node_ports: BTreeMap<String, u16>,
    /// Why a user has to move the component: it should leave its cluster, but its data is there.
    #[serde(default, skip_serializing_if = "crate::is_default")]
    pub waits: Option<String>,
    /// The move that the plan wants and that has not begun.
    #[serde(default, skip_serializing_if = "crate::is_default")]
    pub waiting_move: Option<WaitingMove>,
}

/// A hash of the Knowledge Base after one command. It must be the same on every lead.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct StateHash {
    pub index: u64,
    /// SHA-256 in hexadecimal. It includes the previous hash.
    pub hash: String,
}

/// A planned commit of the deploy branch, and its outcome.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Decision {
    pub intent: String,
    pub epoch: Epoch,
    /// The commit of the spec branch. Empty for the commit that begins a leadership.
    pub revision: String,
    pub kb_index: u64,
    /// The commit that it was planned on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub base: Option<String>,
    pub commit: String,
    /// The first line of the commit message.
    pub subject: String,
    pub outcome: DecisionOutcome,
    /// When the leader decided.
    #[serde(default, skip_serializing_if = "crate::is_default")]
    pub time: Option<Timestamp>,
    /// The components that get another cluster. The commit message describes all other changes, too.
    #[serde(default, skip_serializing_if = "crate::is_default")]
    pub changes: Vec<PlaceChange>,
}

/// A component that a decision gives another cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct PlaceChange {
    pub application: String,
    pub component: String,
    /// Absent if the component is new.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub from: Option<String>,
    /// Absent if the component was removed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub to: Option<String>,
    /// Why a move was taken back. Absent for all other changes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// The outcome of a planned commit.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[serde(remote = "Self")]
pub enum DecisionOutcome {
    /// The outcome of the push is not known: the commit may be on the branch, or may still arrive.
    Unknown,
    /// The commit is on the deploy branch.
    Published,
    /// Another commit took its place on the branch.
    Lost,
    /// The server refused the push, with this message.
    Refused(String),
}
unknown_words_are!(DecisionOutcome::Unknown);

/// Hands the deploy branch to this group of leads, after its Knowledge Base was lost or replaced.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Recovery {
    /// The group that the branch belongs to. Absent if it belongs to this group or to none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub adopt: Option<String>,
}

/// The epoch with which the new era begins.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Recovered {
    pub epoch: Epoch,
}

/// A commit of the spec branch, and what the leads decided about it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct RevisionRecord {
    pub commit: String,
    /// The first line of the commit message.
    pub subject: String,
    /// When the leads first read it.
    pub seen: Timestamp,
    pub verdict: Verdict,
    /// The applications that stay at an older commit.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub held: Vec<String>,
    /// Why the commit waits or is refused, for users.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub message: String,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub findings: Vec<Diagnostic>,
    /// The commit of the deploy branch that carries it out. Absent if it changed nothing there.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub published: Option<String>,
}

/// The decision of the leads about a commit of the spec branch.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(remote = "Self")]
pub enum Verdict {
    /// The commit has no errors and is in use.
    Accepted,
    /// Some applications have errors and stay at their last good commit. The rest is in use.
    Held,
    /// Nothing of the commit is used.
    Refused,
    /// The commit removes so many components that it waits for the trailer `Qonnect-Allow-Removals: N`.
    Waiting,
}
unknown_words_are!(Verdict::Waiting);

/// The answer of the API to a request that fails.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Problem {
    /// One word for programs, such as `NotFound`.
    pub reason: String,
    /// A description of the error, with a way to solve it.
    pub message: String,
    /// For an agent that is `Superseded` by a silent one whose clock was ahead: the incarnation with which it can register.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub successor: Option<u64>,
}
