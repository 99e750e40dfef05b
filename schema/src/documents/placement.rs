//! `Placement`: the clusters that the components of one application run on, and the reasons. Only leads write it.

use std::borrow::Cow;
use std::collections::BTreeMap;

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::application::Strategy;
use super::document;
use super::waiting::WaitingMove;
use crate::epoch::Epoch;
use crate::words::unknown_words_are;

document!(
    /// The placement of one application, in `placements/<application>.yaml` on the deploy branch. It changes only
    /// when a decision does.
    Placement,
    PlacementKind,
    PlacementSpec
);

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct PlacementSpec {
    /// The commit of the spec branch that the plan was made from.
    pub revision: String,
    /// The index of the Knowledge Base that the plan was made from.
    pub kb_index: u64,
    pub epoch: Epoch,
    pub strategy: Strategy,
    /// SHA-256 of what the `Application` asked for. A different hash means that a user has changed the application.
    /// Moves for that reason do not count towards `moves.perHour`.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub asked: String,
    /// By name of the component.
    pub components: BTreeMap<String, ComponentPlacement>,
}

/// The placement of one component, or of one part of a component that is divided over several clusters.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ComponentPlacement {
    /// The cluster that the component runs on or moves to. Absent if no cluster can run it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cluster: Option<String>,
    /// Present while the component moves here from another cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub moving: Option<Move>,
    /// The last move that failed. The same cluster is not tried again for a while.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub gave_up: Option<GaveUp>,
    /// When and why the component was placed on its cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub arrived: Option<Arrival>,
    /// When the component began to move only because another cluster was better, the oldest first. `moves.perHour` in
    /// `fleet.yaml` limits these moves. Times older than an hour are dropped with the next change.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub improved: Vec<Timestamp>,
    /// On how many clusters in a row the component has failed.
    #[serde(default, skip_serializing_if = "crate::is_default")]
    pub tries: u32,
    /// True if the cluster is lost and no other can run the component. It stays assigned to the lost cluster, and
    /// `others` holds the reasons.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub stranded: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub score: Option<Score>,
    /// The other clusters: first the possible ones from best to worst, then the refused ones by name.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub others: Vec<Candidate>,
    /// The filters that keep the component from better clusters, and what they cost. Only in answers of the API, not
    /// in Git.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub binding: Vec<Binding>,
    /// The names of the component's claims and other data. Only in answers of the API, not in Git.
    #[serde(default, skip_serializing_if = "crate::is_default")]
    pub data: Vec<String>,
    /// What is unknown about the component, and how to make it known. Only in answers of the API, not in Git.
    #[serde(default, skip_serializing_if = "crate::is_default")]
    pub notes: Vec<String>,
    /// The move that the plan wants and that has not begun. Only in answers of the API, not in Git.
    #[serde(default, skip_serializing_if = "crate::is_default")]
    pub waiting_move: Option<WaitingMove>,
}

/// A filter that refuses clusters on which the component would be better off.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Binding {
    pub filter: Filter,
    /// The best of the refused clusters.
    pub cluster: String,
    /// How much less the component would add to the objective function there, in millionths.
    pub gain: i64,
    /// How much the component would cost less there, in currency per hour. Negative if it would cost more.
    pub cost_per_hour: f64,
}

/// When and why a component was placed on its cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Arrival {
    pub at: Timestamp,
    pub cause: Cause,
}

/// Why a component was placed on its cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[serde(remote = "Self")]
pub enum Cause {
    /// It did not run anywhere before.
    New,
    /// A user changed the application.
    Asked,
    /// This cluster is better for the objectives.
    Improved,
    /// A filter or a limit no longer allows the previous cluster.
    Forced,
    /// It failed on the previous cluster.
    Failed,
    /// The previous cluster is lost.
    FailedOver,
    /// The move to another cluster failed, so it came back.
    RolledBack,
}
unknown_words_are!(Cause::New);

/// A component on its way from another cluster: it is placed on the new cluster, its callers are pointed to the new
/// copy when that is Ready, and the old copy is dropped when the callers are Ready.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Move {
    /// The previous cluster.
    pub from: String,
    pub phase: MovePhase,
    /// When this phase is given up and the move is rolled back.
    pub deadline: Timestamp,
}

/// A phase of a move.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[serde(remote = "Self")]
pub enum MovePhase {
    /// The component must not run twice. It is removed from the old cluster, and placed on the new one when it is
    /// reported gone.
    Leaving,
    /// It runs on both clusters. Callers use the old copy until the new one is Ready.
    Placing,
    /// It runs on both clusters. Callers use the new copy, and the old one is dropped when they are Ready.
    Repointing,
}
unknown_words_are!(MovePhase::Placing);

/// A cluster on which a component did not become Ready in time, so that the move was rolled back.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct GaveUp {
    pub cluster: String,
    /// The cluster is tried again after this time, or earlier if the manifests of the component change.
    pub until: Timestamp,
    /// SHA-256 of the manifests that did not become Ready there.
    pub manifests: String,
}

/// A score, with its terms, in millionths. With the strategy `optimal` it is the value of the objective function, and
/// less is better. With `borda` it is a sum of points, and more is better.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Score {
    pub total: i64,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub terms: Vec<Term>,
}

/// One summand of the objective function: weight × raw ÷ reference.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Term {
    /// `energy`, `cost`, `performance`, `carbon`, `communication`, `egress` or `move`, among others. With the
    /// strategy `borda`, one of its criteria.
    pub name: Cow<'static, str>,
    /// The value before it is weighted, in `unit`.
    pub raw: f64,
    pub unit: Cow<'static, str>,
    /// The share of the term in the score, in millionths.
    pub value: i64,
    /// The source of the rates behind the value. Only in answers of the API, not in Git.
    #[serde(default, skip_serializing_if = "str::is_empty")]
    pub source: Cow<'static, str>,
}

/// A cluster that was not chosen, and why.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Candidate {
    pub cluster: String,
    /// The score of the component on this cluster. Absent if a filter refused the cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub score: Option<Score>,
    /// The filter that refused the cluster, and why.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub refused: Option<Refusal>,
}

/// Why a filter refused a cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Refusal {
    pub filter: Filter,
    /// The reason, such as `needs 2 CPU on one node, 1.5 free on fog-cost-worker`.
    pub message: String,
}

/// The filters that a cluster must pass, in the order in which they are checked.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[serde(remote = "Self")]
pub enum Filter {
    /// The tier is not in `tiers` of the component.
    Tier,
    /// The cluster does not match `clusterSelector`.
    Selector,
    /// The component does not tolerate a taint.
    Taint,
    /// The region is not in `regions` of the component or the application.
    Residency,
    /// The cluster is cordoned or drained.
    Cordon,
    /// The cluster does not answer.
    Lease,
    /// The cluster does not serve a kind of the component, or its application may not write it there.
    Kind,
    /// The cluster lacks a StorageClass, an IngressClass or a GatewayClass.
    Class,
    /// A ResourceQuota has no room for the component.
    Quota,
    /// The component has failed there recently.
    Failed,
    /// The nodes have no room for its pods.
    Capacity,
    /// A component that must run on the same cluster runs elsewhere.
    Colocation,
    /// The component has data on another cluster.
    Data,
    /// The component has an unknown kind or a running Job, and does not move for a better score.
    Caution,
    /// All Jobs of the component have succeeded.
    Finished,
    /// A component that must be separate runs there.
    Separation,
    /// A round trip would be longer than a dependency or a chain of them allows.
    Latency,
    /// The callers of the component cannot connect to the cluster.
    Outbound,
    /// Room that is kept free for the loss of a cluster or region would be used.
    Reserve,
    /// A limit of cost, power or carbon would be exceeded.
    Limit,
}
unknown_words_are!(Filter::Limit);

impl Filter {
    /// Returns true if the filter only protects data or work of the component, so that a person may overrule it.
    pub fn is_protective(self) -> bool {
        matches!(self, Self::Data | Self::Caution)
    }
}
