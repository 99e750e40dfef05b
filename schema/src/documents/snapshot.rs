//! `Snapshot`: the state of the Knowledge Base at one index, which planning starts from.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::cluster::ClusterSpec;
use super::details::{Details, Unstarted};
use super::document;
use super::measured::Measured;
pub(crate) use super::node::HUGE_PAGES;
pub use super::node::{Node, PRESSURES, Resources, is_pressure};
use super::placement::Placement;
use super::release::Mark;
use super::series::Feeds;
use crate::ComponentRef;
use crate::epoch::Epoch;
use crate::features::Feature;
use crate::words::unknown_words_are;

document!(
    /// The state of a fleet at one moment. `qonnect export` writes it, and `qonnect plan --snapshot` reads it.
    Snapshot,
    SnapshotKind,
    SnapshotSpec
);

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct SnapshotSpec {
    /// The index of the Knowledge Base.
    pub index: u64,
    /// The time that the plan takes as the current one, in RFC 3339.
    pub now: Timestamp,
    /// By name of the cluster.
    #[serde(default)]
    pub clusters: BTreeMap<String, ClusterState>,
    /// By name of the application.
    #[serde(default)]
    pub placements: BTreeMap<String, Placement>,
    /// Jobs that have succeeded, by application and then by `component/job`, with the hash of what each one ran. They
    /// do not run again, even when their component moves to another cluster.
    #[serde(default, skip_serializing_if = "crate::is_default")]
    pub finished: BTreeMap<String, BTreeMap<String, String>>,
    /// Present if too many clusters fell silent at once.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub brake: Option<Brake>,
    /// When clusters were revoked, by name. Proxies refuse their older certificates.
    #[serde(default, skip_serializing_if = "crate::is_default")]
    pub revoked: BTreeMap<String, Timestamp>,
    /// What feeds have delivered.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub feeds: Feeds,
}

/// The brake that freezes all moves because too many clusters fell silent at once. It is released when they answer,
/// or by a user who confirms that they are lost.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Brake {
    /// When the clusters fell silent.
    pub since: Timestamp,
    /// The silent clusters.
    pub clusters: BTreeSet<String>,
    /// When a user released the brake. These clusters do not engage it again before all of them have answered.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub released: Option<Timestamp>,
}

impl Brake {
    /// Returns whether the brake is engaged, so that no move starts.
    pub fn is_engaged(&self) -> bool {
        self.released.is_none()
    }
}

/// The last report of a cluster, and how long the cluster has been silent.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct ClusterState {
    pub status: ClusterStatus,
    /// When the status changed last.
    pub since: Timestamp,
    /// When the cluster answered again after it was lost.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub back: Option<Timestamp>,
    /// The time of the last report.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reported: Option<Timestamp>,
    /// When a user last asked the agent to reconcile at once.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub asked: Option<Timestamp>,
    /// True if the cluster has been lost for so long that its components with `onLost: afterLease` have ended.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub expired: bool,
    /// Identifies the current run of the agent: the start time in milliseconds since 1970.
    pub incarnation: u64,
    /// The number of the newest report in this run of the agent.
    pub seq: u64,
    pub agent_version: String,
    pub kubernetes_version: String,
    /// Absent until the agent has reported its nodes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub nodes: Option<Vec<Node>>,
    #[serde(skip_serializing_if = "Measured::is_empty")]
    pub measured: Measured,
    /// The newest release that the agent has applied.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub release: Option<AppliedRelease>,
    /// The newest release that the agent has accepted, even if it is not applied yet.
    #[serde(skip_serializing_if = "Mark::is_unset")]
    pub mark: Mark,
    pub components: Vec<ComponentStatus>,
    /// When components became Stalled, by `application/component`.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub failing: BTreeMap<ComponentRef, Timestamp>,
    /// Details that the format of version 1 does not have. The Knowledge Base stores them separately, because leads
    /// of version 1 refuse unknown fields here.
    #[serde(skip_serializing_if = "crate::is_default")]
    pub details: Details,
}

impl ClusterState {
    /// Returns whether the agent is too old to observe claims and Jobs, and to guard them.
    pub fn has_older_agent(&self) -> bool {
        self.reported.is_some() && !self.details.features.has(Feature::Observations)
    }

    /// Returns what has not started of components. While the cluster is silent, anything may have started.
    pub fn unstarted(&self) -> impl Iterator<Item = (&ComponentRef, &Unstarted)> {
        let answers = self.status == ClusterStatus::Ready;
        self.details.unstarted.iter().filter(move |_| answers)
    }

    /// Returns the components that wait for the cluster to add a node, each with the end of its wait.
    pub fn awaiting_nodes<'a>(
        &'a self,
        spec: &'a ClusterSpec,
    ) -> impl Iterator<Item = (&'a ComponentRef, Timestamp)> {
        self.unstarted().filter_map(move |(name, _)| Some((name, self.node_wait_ends(spec, name)?)))
    }

    /// Returns the end of the wait, if a component waits for the cluster to add a node.
    pub fn node_wait_ends(&self, spec: &ClusterSpec, component: &ComponentRef) -> Option<Timestamp> {
        let growth = spec.growth.as_ref().filter(|_| self.status == ClusterStatus::Ready)?;
        Some(growth.wait_ends(self.details.unstarted.get(component)?.since?))
    }

    /// Returns the generation of the newest release that the agent has accepted, even if it is not applied yet.
    pub fn accepted(&self) -> u64 {
        let applied = self.release.as_ref().map_or(0, |release| release.generation);
        self.mark.generation.max(applied)
    }

    /// Returns since when the cluster has been silent, so that its last report may be out of date. `None` while it
    /// answers.
    pub fn stale(&self) -> Option<Timestamp> {
        matches!(self.status, ClusterStatus::Suspect | ClusterStatus::Lost).then_some(self.since)
    }
}

/// The status of a cluster, by the time since its last message.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(remote = "Self")]
pub enum ClusterStatus {
    /// No agent has registered yet.
    #[default]
    Unknown,
    /// The agent reports in time.
    Ready,
    /// The cluster has been silent for longer than `lease.suspectAfter`. Nothing new is placed there.
    Suspect,
    /// The cluster has been silent for longer than `lease.lostAfter`. Its components are placed elsewhere.
    Lost,
}
unknown_words_are!(ClusterStatus::Unknown);

/// The newest release that an agent has applied without errors.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct AppliedRelease {
    /// The number of the release, which grows with every change for the cluster.
    pub generation: u64,
    pub epoch: Epoch,
    /// The digest of the release's files.
    pub digest: String,
    /// The commit of the deploy branch that the release was read from.
    pub commit: String,
}

/// The state of a component on one cluster, as its agent reports it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ComponentStatus {
    pub application: String,
    pub component: String,
    /// The generation of the release that the objects were applied from.
    pub generation: u64,
    pub health: Health,
    /// One word for programs, such as `ProgressDeadlineExceeded`. Empty when the component is Ready, except for `RouteBroken`.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub reason: String,
    /// An explanation for users.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub message: String,
    /// The number of objects.
    pub objects: u32,
}

/// The health of an object or a component, with the meaning that kstatus gives these words. Ordered from best to worst.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(remote = "Self")]
pub enum Health {
    /// Everything runs as its manifests say.
    Ready,
    /// Still on the way to becoming Ready.
    Reconciling,
    /// Being deleted.
    Terminating,
    /// Failed, or not Ready in time.
    Stalled,
}
unknown_words_are!(Health::Reconciling);
