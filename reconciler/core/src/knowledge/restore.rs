//! Takes over from a backup what a new group can learn neither from the deploy branch nor from the agents.
//!
//! ```text
//! deploy branch ─▶ placements, releases      agents ─▶ nodes, health      backup ─▶ everything else
//! ```
//!
//! *Guarantees:* The new group begins an era above all that the backup, the deploy branch and the agents know, as after
//! `qonnect raft recover`. So nothing that the old group still sends can be published or applied. The placements come from the
//! branch, which may be newer than the backup, so that no component moves.

use std::sync::Arc;

use jiff::Timestamp;
use qonnect_schema::ComponentRef;
use qonnect_schema::api::EventSeverity;
use qonnect_schema::documents::snapshot::ClusterState;

use super::{CommandResult, Knowledge};

impl Knowledge {
    /// Returns the part of this state that a backup brings back.
    ///
    /// The rest is older than the deploy branch and the spec branch, from which the leads read it again: placements, releases,
    /// decisions, and the last good and approved revisions.
    #[must_use]
    pub fn kept_by_backup(&self) -> Self {
        Self {
            index: self.index,
            level: self.level,
            now: self.now,
            latest: self.latest,
            set_backs: self.set_backs.clone(),
            epoch: self.epoch,
            group: self.group.clone(),
            succeeds: self.succeeds.clone(),
            clusters: self.clusters.clone(),
            brake: self.brake.clone(),
            details: self.details.clone(),
            delete_claims: self.delete_claims.clone(),
            finished: self.finished.clone(),
            stalled: self.stalled.clone(),
            revoked: self.revoked.clone(),
            settled: self.settled.clone(),
            consents: self.consents.clone(),
            revisions: self.revisions.clone(),
            events: self.events.clone(),
            told: self.told.clone(),
            history: self.history.clone(),
            // Not every provider gives the last week again, and the schedule keeps its quota.
            feeds: self.feeds.clone(),
            blocked: None,
            // A used token must not become valid again.
            invitations: Arc::default(),
            placements: Arc::default(),
            waiting: Arc::default(),
            releases: Arc::default(),
            good: None,
            approved: None,
            proposal: None,
            intents: Arc::default(),
            renewed: 0,
            keys: Default::default(),
            hashes: Default::default(),
        }
    }

    /// Takes over a backup, and begins a new era. Only a new group can do this, once it has found the deploy branch of the group that
    /// the backup is from. With `adopt`, the branch may also belong to that other group.
    pub(super) fn restore(&mut self, backup: &Self, adopt: Option<&str>) -> CommandResult {
        if !self.intents.is_empty() || !self.placements.is_empty() {
            return CommandResult::Superseded;
        }
        let Some(owner) = self.blocked.as_ref().map(|origin| origin.group.clone()) else {
            return CommandResult::NotFound;
        };
        if !backup.follows(&owner) && adopt != Some(&owner) {
            return CommandResult::NotFound;
        }
        let Self { clusters, details, stalled, revoked, .. } = self.clone();
        let mut kept = backup.kept_by_backup();
        kept.advance_to(self.now);
        kept.set_backs.append(&mut self.set_backs);
        if kept.feeds.is_empty() {
            kept.feeds = self.feeds.clone();
        }
        *self = Self {
            index: self.index,
            level: self.level.max(backup.level),
            latest: self.latest.max(backup.latest),
            group: std::mem::take(&mut self.group),
            blocked: self.blocked.take(),
            keys: std::mem::take(&mut self.keys),
            hashes: std::mem::take(&mut self.hashes),
            epoch: self.epoch,
            ..kept
        };
        self.epoch.era = self.epoch.era.max(backup.epoch.era);
        Arc::make_mut(&mut self.succeeds).insert(backup.group.clone());
        // What agents have reported to the new group is newer than the backup.
        for (name, state) in &*clusters {
            let merged = match self.clusters.get(name) {
                Some(before) => Arc::new(with_memory(state, before)),
                None => state.clone(),
            };
            Arc::make_mut(&mut self.clusters).insert(name.clone(), merged);
            Arc::make_mut(&mut self.stalled).remove(name);
            Arc::make_mut(&mut self.details).remove(name);
        }
        Arc::make_mut(&mut self.stalled).extend((*stalled).clone());
        Arc::make_mut(&mut self.details).extend((*details).clone());
        for (owner, until) in &*revoked {
            let known = Arc::make_mut(&mut self.revoked).entry(owner.clone()).or_insert(*until);
            *known = (*known).max(*until);
        }
        let time = backup.now;
        let message = format!(
            "a backup of {time} was restored; what happened later is known only from Git and the agents"
        );
        self.tell(EventSeverity::Warning, "Restored", "repository".into(), message);
        self.recover(Some(&owner))
    }
}

/// Returns the newer state of a cluster, with what only the Knowledge Base remembers of the older one.
fn with_memory(newer: &ClusterState, older: &ClusterState) -> ClusterState {
    let since = |(component, since): (&ComponentRef, &Timestamp)| {
        (component.clone(), older.failing.get(component).map_or(*since, |before| (*since).min(*before)))
    };
    ClusterState {
        back: newer.back.max(older.back),
        asked: newer.asked.max(older.asked),
        // The cluster may still run components by a lease that were started elsewhere in the meantime.
        expired: newer.expired || older.expired,
        failing: newer.failing.iter().map(since).collect(),
        ..newer.clone()
    }
}

#[cfg(test)]
mod tests;
