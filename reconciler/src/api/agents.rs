//! Serves agents: registration, heartbeats, reports and releases. Also passes on what people ask of an agent.

use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::extract::{Path, State};
use axum::http::header::CONTENT_LENGTH;
use axum::http::{HeaderMap, StatusCode};
use jiff::Timestamp;
use qonnect_core::knowledge::{Change, CommandResult, Received, attribute_events};
use qonnect_schema::api::{
    DeleteClaims, Grant, Heartbeat, Neighbours, Registration, ReleaseFolder, ReleaseHint, Report,
};
use qonnect_schema::documents::snapshot::{ClusterState, ClusterStatus};
use qonnect_schema::layout::LEASE;
use qonnect_schema::units::Span;
use serde::Deserialize;

use super::negotiation::{Caller, Reply};
use super::neighbours;
use super::problem::{BODY_BYTES_MAX, Body, HttpProblem, Query};
use super::shared::Shared;

/// Leaves room for the incarnations of later agents.
const INCARNATION_MAX: u64 = 1 << 53;

/// How far the clock of an agent may be ahead of this lead's without being wrong.
const CLOCK_DIFFERENCE_MS: i64 = 10_000;

#[derive(Debug, Deserialize)]
pub(super) struct HeartbeatQuery {
    /// How long to wait for a new release before the response.
    wait: Option<Span>,
}

pub(super) async fn register(
    State(shared): State<Arc<Shared>>,
    caller: Caller,
    Path(cluster): Path<String>,
    headers: HeaderMap,
    Body(registration): Body<Registration>,
) -> Reply<Grant> {
    shared.heard(&cluster, registration.incarnation)?;
    let known = shared.knowledge().clusters.get(&cluster).map_or(0, |state| state.incarnation);
    if registration.incarnation > INCARNATION_MAX.max(known.saturating_add(1)) {
        let message = "`incarnation` is too large; send the time of the agent's start, in milliseconds";
        return Err(HttpProblem::new(StatusCode::BAD_REQUEST, "BadBody", message));
    }
    shared.charge(&cluster, &headers).await?;
    let change = Change::Register { cluster: cluster.clone(), registration };
    match shared.propose(change).await? {
        CommandResult::Superseded => Err(superseded(&cluster)),
        _ => Ok(caller.json(shared.grant(&cluster, false))),
    }
}

/// Records a sign of life and answers with the current release.
///
/// Heartbeats are frequent, so they are not written to the log.
pub(super) async fn heartbeat(
    State(shared): State<Arc<Shared>>,
    caller: Caller,
    Path(cluster): Path<String>,
    query: Result<Query<HeartbeatQuery>, HttpProblem>,
    Body(heartbeat): Body<Heartbeat>,
) -> Reply<Grant> {
    let Query(HeartbeatQuery { wait }) = query?;
    shared.heard(&cluster, heartbeat.incarnation)?;
    let registered = shared
        .knowledge()
        .clusters
        .get(&cluster)
        .is_some_and(|state| state.incarnation == heartbeat.incarnation);
    let is_new = |release: Option<&ReleaseHint>| {
        release.is_some_and(|release| {
            heartbeat.digest.as_ref() != Some(&release.digest) || heartbeat.generation != release.generation
        })
    };
    // Waits at most one heartbeat interval, because the agent sends no other heartbeat meanwhile.
    let wait = wait.map_or(Duration::ZERO, Span::as_duration).min(shared.lease().heartbeat.as_duration());
    if registered && !wait.is_zero() {
        let mut releases = shared.releases.clone();
        let released = releases.wait_for(|releases| is_new(releases.get(&cluster)));
        // The response holds the current release, also after a timeout.
        tokio::time::timeout(wait, released).await.ok();
    }
    let lease_ms = if registered && heartbeat.leased { shared.vouch(&cluster).await } else { None };
    Ok(caller.json(Grant { lease_ms, ..shared.grant(&cluster, !registered) }))
}

/// Returns the folder of a cluster on the deploy branch, so that the agent does not have to ask Git.
pub(super) async fn release(
    State(shared): State<Arc<Shared>>,
    caller: Caller,
    Path(cluster): Path<String>,
) -> Reply<ReleaseFolder> {
    let known = shared.knowledge().releases.get(&cluster).cloned();
    let release = known.ok_or_else(|| {
        HttpProblem::not_found(format!("nothing was published for cluster `{cluster}` yet"))
    })?;
    let revision = shared.require_revision()?;
    let branch = &revision.fleet.branches.deploy;
    let folder = shared.parts.relay.folder(branch, &cluster, &release.commit).await;
    folder.map(|folder| caller.json(folder)).ok_or_else(|| {
        HttpProblem::not_ready("this lead cannot read the folder in time; fetch the deploy branch from Git")
    })
}

pub(super) async fn neighbours(
    State(shared): State<Arc<Shared>>,
    caller: Caller,
    Path(cluster): Path<String>,
) -> Reply<Neighbours> {
    let revision = shared.require_revision()?;
    Ok(caller.json(neighbours::neighbours(&cluster, &revision.clusters, &shared.knowledge())))
}

/// Makes the agent fetch and retry at once. It learns of this with its next heartbeat.
pub(super) async fn reconcile(
    State(shared): State<Arc<Shared>>,
    Path(cluster): Path<String>,
) -> Result<StatusCode, HttpProblem> {
    let change = Change::Reconcile { cluster: cluster.clone() };
    match shared.propose(change).await? {
        CommandResult::NotFound => Err(HttpProblem::not_found(format!(
            "no agent has registered for `{cluster}`; `qonnect get clusters` lists the clusters"
        ))),
        _ => Ok(StatusCode::NO_CONTENT),
    }
}

/// Makes the agent delete claims and other objects that components have left behind.
pub(super) async fn delete_claims(
    State(shared): State<Arc<Shared>>,
    Path(cluster): Path<String>,
    Body(DeleteClaims { uids }): Body<DeleteClaims>,
) -> Result<StatusCode, HttpProblem> {
    let nothing = || {
        HttpProblem::not_found(format!(
            "none of these claims was left behind on `{cluster}`; `qonnect get data` lists those that were"
        ))
    };
    if uids.is_empty() {
        return Err(nothing());
    }
    let knowledge = shared.knowledge();
    let mut left = knowledge.details.get(&cluster).into_iter().flat_map(|details| &details.kept_claims);
    let change = if left.any(|one| uids.contains(&one.uid) && !one.kind.is_empty()) {
        Change::DeleteLeftovers { cluster: cluster.clone(), uids }
    } else {
        Change::DeleteClaims { cluster: cluster.clone(), uids }
    };
    match shared.propose(change).await? {
        CommandResult::NotFound => Err(nothing()),
        _ => Ok(StatusCode::NO_CONTENT),
    }
}

pub(super) async fn report(
    State(shared): State<Arc<Shared>>,
    caller: Caller,
    Path(cluster): Path<String>,
    headers: HeaderMap,
    Body(mut report): Body<Report>,
) -> Reply<Grant> {
    shared.heard(&cluster, report.incarnation)?;
    attribute_events(&cluster, &mut report.events, Timestamp::now());
    let incarnation = report.incarnation;
    let change = match shared.knowledge().receive(&cluster, report, &caller.0) {
        Received::Known => return Ok(caller.json(shared.grant(&cluster, false))),
        Received::Incomplete => {
            return Ok(caller.json(Grant { repeat: true, ..shared.grant(&cluster, false) }));
        }
        Received::Record(change) => change,
    };
    shared.charge(&cluster, &headers).await?;
    let answer = shared.propose(change).await?;
    let knowledge = shared.knowledge();
    let later = knowledge.clusters.get(&cluster).is_some_and(|state| state.incarnation > incarnation);
    match answer {
        CommandResult::Superseded if later => Err(superseded(&cluster)),
        answer => {
            let grant = shared.grant(&cluster, answer == CommandResult::Unregistered);
            Ok(caller.json(Grant { repeat: answer == CommandResult::Differs, ..grant }))
        }
    }
}

impl Shared {
    /// Charges a report or a registration to the budget of its cluster, and waits for its turn.
    async fn charge(&self, cluster: &str, headers: &HeaderMap) -> Result<(), HttpProblem> {
        let length = headers.get(CONTENT_LENGTH).and_then(|value| value.to_str().ok()?.parse().ok());
        let bytes = length.unwrap_or(BODY_BYTES_MAX as u64);
        let wait = self.budgets.charge(cluster, bytes, Instant::now()).map_err(|seconds| {
            tracing::warn!(cluster, "the cluster reports too much; its reports are delayed");
            let message = format!("cluster `{cluster}` reports too much; try again in {seconds} s");
            HttpProblem::new(StatusCode::TOO_MANY_REQUESTS, "TooManyReports", message)
        })?;
        tokio::time::sleep(wait).await;
        Ok(())
    }

    /// Records a sign of life of a cluster. Returns a problem if the cluster does not belong to the fleet, or if a newer agent has replaced
    /// the caller.
    fn heard(&self, cluster: &str, incarnation: u64) -> Result<(), HttpProblem> {
        self.check_leader()?;
        let knowledge = self.knowledge();
        if let Some(state) = knowledge.clusters.get(cluster).filter(|state| state.incarnation > incarnation) {
            return Err(superseded(cluster).with_successor(successor(state)));
        }
        match self.parts.revision.borrow().as_ref() {
            Some(revision) if revision.clusters.contains_key(cluster) => {}
            // A cluster that was removed from the fleet still reports until its components are gone.
            Some(_) if knowledge.releases.contains_key(cluster) => {}
            Some(_) => {
                return Err(HttpProblem::not_found(format!(
                    "the fleet has no cluster `{cluster}`: add clusters/{cluster}.yaml to the spec branch, or \
                     correct `cluster` in the agent's configuration"
                )));
            }
            // Git may be unreachable for long. The known clusters must not count as silent because of that.
            None if knowledge.clusters.contains_key(cluster) => {}
            None => return Err(HttpProblem::no_revision()),
        }
        self.parts.liveness.heard(cluster);
        Ok(())
    }

    /// Returns the response to an agent. `register` asks it to register again.
    fn grant(&self, cluster: &str, register: bool) -> Grant {
        let knowledge = self.knowledge();
        Grant {
            epoch: knowledge.epoch,
            heartbeat_ms: self.lease().heartbeat.0,
            register,
            repeat: false,
            release: knowledge.releases.get(cluster).cloned(),
            lease_ms: None,
            reconcile: knowledge.clusters.get(cluster).and_then(|state| state.asked),
            delete_claims: knowledge.delete_claims.get(cluster).cloned().unwrap_or_default(),
        }
    }

    /// Returns how many milliseconds a component with a lease may run, counted from when the agent sent its request.
    async fn vouch(&self, cluster: &str) -> Option<u64> {
        // Makes sure that the state of this lead is the newest one, as another lead may have moved the component.
        self.parts.consensus.linearizable().await.ok()?;
        let lease = u64::try_from(LEASE.as_millis()).ok();
        lease.filter(|_| self.knowledge().vouches_for(cluster))
    }
}

/// Returns the incarnation that replaces a silent agent which claims to have started in the future. An agent that is really newer is never
/// replaced: its cluster may have taken the name over from the caller's.
fn successor(state: &ClusterState) -> Option<u64> {
    let latest = u64::try_from(Timestamp::now().as_millisecond() + CLOCK_DIFFERENCE_MS).ok()?;
    state
        .incarnation
        .checked_add(1)
        .filter(|_| state.status != ClusterStatus::Ready && state.incarnation > latest)
}

fn superseded(cluster: &str) -> HttpProblem {
    HttpProblem::new(
        StatusCode::CONFLICT,
        "Superseded",
        format!(
            "a newer agent has registered for `{cluster}`: end one of the two, or correct the clock of this one and restart it"
        ),
    )
}
