//! Applies commands to the Knowledge Base.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use qonnect_schema::Placement;
use qonnect_schema::api::{EventSeverity, Registration, ReleaseHint, RevisionRecord, Verdict};
use qonnect_schema::documents::snapshot::{ClusterState, ClusterStatus};
use qonnect_schema::revision::short_commit;

use super::{Change, Command, CommandResult, Good, Intent, Knowledge, Outcome};

/// The number of commits of the spec branch that `qonnect get revisions` can show.
const REVISIONS_MAX: usize = 200;

/// The number of used consents to removals that are kept. Most older ones are known from the history of the spec branch.
const CONSENTS_MAX: usize = 1_000;

/// The number of intents that are kept. Those whose outcome is unknown stay, whatever their number.
const INTENTS_MAX: usize = 200;

impl Knowledge {
    /// Applies one entry of the log.
    ///
    /// *Guarantees:* The same commands in the same order give the same state and the same answers on every lead. A command whose
    /// key is remembered changes nothing.
    pub fn apply(&mut self, index: u64, command: &Command) -> CommandResult {
        self.index = index;
        self.advance_to(command.now);
        self.level = self.level.max(command.level());
        if let Some(answer) = self.keys.answer(&command.key) {
            return answer.clone();
        }
        let answer = self.apply_change(&command.change);
        if matches!(
            command.change,
            Change::Report { .. }
                | Change::Status { .. }
                | Change::Waiting(_)
                | Change::Sample(_)
                | Change::Register { .. }
                | Change::Outcome { .. }
        ) {
            self.renew_leases();
        }
        self.keys.remember(&command.key, &answer);
        self.remember_hash(command, &answer);
        answer
    }

    fn apply_change(&mut self, change: &Change) -> CommandResult {
        match change {
            Change::OpenEpoch { node, term, group } => self.open_epoch(*node, *term, group),
            Change::Blocked { origin } => self.set_blocked(origin.as_ref()),
            Change::Recover { adopt } => self.recover(adopt.as_deref()),
            Change::Restore { backup, adopt } => self.restore(backup, adopt.as_deref()),
            Change::Register { cluster, registration } => self.register(cluster, registration),
            Change::Report { cluster, report } => self.report(cluster, report),
            Change::Reconcile { cluster } => self.reconcile(cluster),
            Change::DeleteClaims { cluster, uids } => {
                self.delete_claims(cluster, uids, "PersistentVolumeClaim")
            }
            Change::DeleteLeftovers { cluster, uids } => self.delete_claims(cluster, uids, "the object"),
            Change::Status { clusters } => self.set_status(clusters),
            // Answers are hashed, and these two change nothing for the oldest leads.
            Change::Waiting(moves) => {
                self.waiting = Arc::new(moves.clone());
                CommandResult::Unchanged
            }
            Change::Sample(sample) => {
                self.record_sample(sample);
                CommandResult::Unchanged
            }
            Change::Expired { clusters } => self.expire_leases(clusters),
            Change::Brake { clusters } => self.set_brake(clusters),
            Change::ReleaseBrake => self.release_brake(),
            Change::Forget { clusters } => self.forget_clusters(clusters),
            Change::Revision { record, good, waits, consents } => {
                self.use_up_consents(consents);
                self.record_revision(record, good.as_ref(), *waits)
            }
            Change::Settled { good } => self.set_approved(good),
            Change::Proposed(proposal) => self.record_proposal(proposal),
            Change::Reviewed { commit, reviewed } => self.record_review(commit, reviewed),
            Change::Intent(intent) => self.record_intent(intent),
            Change::Outcome { intent, outcome } => self.record_outcome(intent, outcome),
            Change::Deployed { placements, releases } => self.replace_deployed(placements, releases),
            Change::Revoke { owner } => self.revoke(owner),
            Change::Invite { token, owner, until } => self.invite(token, owner, *until),
            Change::InviteAnother { token, owner, until } => self.invite_another(token, owner, *until),
            Change::Enrol { token, key } => self.enrol(token, key),
            Change::SetClock { to } => self.set_clock(*to),
            Change::SkipTime { to } => self.skip_time(*to),
            Change::Rates(update) => self.record_rates(update),
            Change::Event { severity, reason, regarding, message } => {
                self.tell(*severity, reason, regarding.clone(), message);
                CommandResult::Done
            }
        }
    }

    fn register(&mut self, cluster: &str, registration: &Registration) -> CommandResult {
        let known = self.clusters.get(cluster);
        if known.is_some_and(|state| registration.incarnation < state.incarnation) {
            return CommandResult::Superseded;
        }
        let first = known.is_none_or(|state| state.status == ClusterStatus::Unknown);
        let mut state = known.map(|state| ClusterState::clone(state)).unwrap_or_default();
        if state.incarnation != registration.incarnation {
            state.incarnation = registration.incarnation;
            state.seq = 0;
        }
        // A cluster that was forgotten and comes back may still run an old release; see `lease`.
        state.expired |= first && self.releases.contains_key(cluster);
        state.agent_version.clone_from(&registration.agent_version);
        state.kubernetes_version.clone_from(&registration.kubernetes_version);
        if known.is_some_and(|known| **known == state) {
            return CommandResult::Unchanged;
        }
        Arc::make_mut(&mut self.clusters).insert(cluster.into(), Arc::new(state));
        if first {
            let message = format!(
                "agent {} of Kubernetes {} has registered",
                registration.agent_version, registration.kubernetes_version
            );
            self.tell(EventSeverity::Normal, "ClusterRegistered", format!("cluster/{cluster}"), message);
        }
        // The registration shows that the agent is alive.
        self.set_status(&BTreeMap::from([(cluster.to_owned(), ClusterStatus::Ready)]));
        CommandResult::Done
    }

    /// Records a person's request that a cluster reconciles at once.
    fn reconcile(&mut self, cluster: &str) -> CommandResult {
        let Some(state) = self.clusters.get(cluster) else { return CommandResult::NotFound };

        let asked = ClusterState { asked: Some(self.now), ..ClusterState::clone(state) };
        Arc::make_mut(&mut self.clusters).insert(cluster.into(), Arc::new(asked));
        let message = "a person asked it to reconcile at once";
        self.tell(EventSeverity::Normal, "ReconcileRequested", format!("cluster/{cluster}"), message);
        CommandResult::Done
    }

    /// Requests the deletion of claims by their UIDs. Claims that the agent does not report as left behind are ignored.
    fn delete_claims(&mut self, cluster: &str, uids: &BTreeSet<String>, noun: &str) -> CommandResult {
        let kept = self.details.get(cluster).map(|details| details.kept_claims.clone()).unwrap_or_default();
        let requested: Vec<_> = kept.into_iter().filter(|claim| uids.contains(&claim.uid)).collect();
        if requested.is_empty() {
            return CommandResult::NotFound;
        }
        let wanted = Arc::make_mut(&mut self.delete_claims).entry(cluster.into()).or_default();
        wanted.extend(requested.iter().map(|claim| claim.uid.clone()));
        for claim in requested {
            let message = format!(
                "a person asked to delete {noun} {}/{}, which {}/{} left on {cluster}",
                claim.namespace, claim.name, claim.application, claim.component
            );
            self.tell(EventSeverity::Normal, "DataDeletionRequested", format!("cluster/{cluster}"), message);
        }
        CommandResult::Done
    }

    /// Changes the status of clusters, and records an event for each change.
    fn set_status(&mut self, changes: &BTreeMap<String, ClusterStatus>) -> CommandResult {
        let mut answer = CommandResult::Unchanged;
        for (cluster, status) in changes {
            let Some(state) = self.clusters.get(cluster).filter(|state| state.status != *status) else {
                continue;
            };
            let returns = (state.status, *status) == (ClusterStatus::Lost, ClusterStatus::Ready);
            let back = if returns { Some(self.now) } else { state.back };
            let changed =
                ClusterState { status: *status, since: self.now, back, ..ClusterState::clone(state) };
            Arc::make_mut(&mut self.clusters).insert(cluster.clone(), Arc::new(changed));
            let (severity, reason, message) = match status {
                ClusterStatus::Ready => (EventSeverity::Normal, "ClusterReady", "its agent is heard"),
                ClusterStatus::Suspect => {
                    (EventSeverity::Warning, "ClusterSuspect", "silent; nothing new goes there")
                }
                ClusterStatus::Lost => (
                    EventSeverity::Warning,
                    "ClusterLost",
                    "silent for too long; what runs there is placed elsewhere",
                ),
                ClusterStatus::Unknown => {
                    (EventSeverity::Warning, "ClusterUnknown", "no agent has registered")
                }
            };
            self.tell(severity, reason, format!("cluster/{cluster}"), message);
            answer = CommandResult::Done;
        }
        answer
    }

    /// Removes clusters that have left the fleet. Their generations are kept, and continue if the clusters come back.
    fn forget_clusters(&mut self, clusters: &BTreeSet<String>) -> CommandResult {
        let mut answer = CommandResult::Unchanged;
        for cluster in clusters {
            if Arc::make_mut(&mut self.clusters).remove(cluster).is_some() {
                Arc::make_mut(&mut self.stalled).remove(cluster);
                Arc::make_mut(&mut self.details).remove(cluster);
                Arc::make_mut(&mut self.delete_claims).remove(cluster);
                self.tell(
                    EventSeverity::Normal,
                    "ClusterForgotten",
                    format!("cluster/{cluster}"),
                    "it has left the fleet and is silent",
                );
                answer = CommandResult::Done;
            }
        }
        answer
    }

    /// Remembers consents to removals that have been used, because each counts only once.
    fn use_up_consents(&mut self, consents: &[String]) {
        let fresh = consents.iter().filter(|id| !self.consents.contains(id)).cloned();
        let fresh: Vec<String> = fresh.collect();
        if !fresh.is_empty() {
            let known = Arc::make_mut(&mut self.consents);
            known.extend(fresh);
            known.drain(..known.len().saturating_sub(CONSENTS_MAX));
        }
    }

    /// Records the verdict on a commit. With `good`, that commit becomes the last good revision.
    fn record_revision(
        &mut self,
        record: &RevisionRecord,
        good: Option<&Good>,
        waits: bool,
    ) -> CommandResult {
        let revisions = Arc::make_mut(&mut self.revisions);
        let before = revisions.iter().position(|known| known.commit == record.commit);
        let judged_otherwise = before.is_none_or(|at| revisions[at].verdict != record.verdict);
        match before {
            Some(at) => revisions[at] = Arc::new(record.clone()),
            None => revisions.push_back(Arc::new(record.clone())),
        }
        if revisions.len() > REVISIONS_MAX {
            revisions.pop_front();
        }
        if let Some(good) = good {
            let before = self.good.replace(Arc::new(good.clone())).unwrap_or_default();
            self.approved = waits.then(|| self.approved.take().unwrap_or(before));
        }
        if judged_otherwise {
            let (severity, reason) = match record.verdict {
                Verdict::Accepted => (EventSeverity::Normal, "RevisionAccepted"),
                Verdict::Held => (EventSeverity::Warning, "RevisionHeld"),
                Verdict::Refused => (EventSeverity::Warning, "RevisionRefused"),
                Verdict::Waiting => (EventSeverity::Warning, "RevisionWaiting"),
            };
            let message = if record.message.is_empty() { &record.subject } else { &record.message };
            self.tell(severity, reason, format!("revision/{}", short_commit(&record.commit)), message);
        }
        CommandResult::Done
    }

    /// Records the intent to publish a commit.
    fn record_intent(&mut self, intent: &Intent) -> CommandResult {
        // Only the current leadership may publish.
        if intent.epoch != self.epoch {
            return CommandResult::Superseded;
        }
        // The commit may assume that leases have ended on a cluster that has been allowed to renew them since, or have
        // deadlines from before a jump of the clock.
        if intent.kb_index < self.renewed {
            return CommandResult::Superseded;
        }
        if let Some(known) = self.intents.iter().find(|known| known.id == intent.id) {
            // A commit whose outcome is known must not be pushed again.
            return if known.outcome == Outcome::Unknown {
                CommandResult::Unchanged
            } else {
                CommandResult::Superseded
            };
        }
        let intents = Arc::make_mut(&mut self.intents);
        intents.push_back(Arc::new(intent.clone()));
        if intents.len() > INTENTS_MAX
            && let Some(oldest) = intents.iter().position(|known| known.outcome != Outcome::Unknown)
        {
            intents.remove(oldest);
        }
        CommandResult::Done
    }

    /// Records whether a commit was published.
    fn record_outcome(&mut self, id: &str, outcome: &Outcome) -> CommandResult {
        let Some(at) = self.intents.iter().position(|known| known.id == id) else {
            return CommandResult::NotFound;
        };
        let intent = self.intents[at].clone();
        if intent.outcome == *outcome {
            return CommandResult::Unchanged;
        }
        if intent.outcome != Outcome::Unknown {
            return CommandResult::Superseded;
        }
        let settled = Intent {
            files: BTreeMap::new(),
            placements: BTreeMap::new(),
            releases: BTreeMap::new(),
            notes: Vec::new(),
            outcome: outcome.clone(),
            ..Intent::clone(&intent)
        };
        Arc::make_mut(&mut self.intents)[at] = Arc::new(settled);
        match outcome {
            Outcome::Published => self.adopt(&intent),
            Outcome::Refused(why) => {
                let message = format!("the server refused {}: {why}", short_commit(&intent.commit));
                let regarding = format!("revision/{}", short_commit(&intent.revision));
                self.tell(EventSeverity::Warning, "PushRefused", regarding, message);
            }
            Outcome::Lost | Outcome::Unknown => {}
        }
        CommandResult::Done
    }

    /// Takes over the placements and releases of a published commit.
    fn adopt(&mut self, intent: &Intent) {
        let placements = Arc::make_mut(&mut self.placements);
        for (application, placement) in &intent.placements {
            match placement {
                Some(placement) => placements.insert(application.clone(), Arc::new(placement.clone())),
                None => placements.remove(application),
            };
        }
        self.forget_finished();
        Arc::make_mut(&mut self.releases).extend(intent.releases.clone());
        if let Some(good) = &intent.completes {
            self.set_approved(good);
            self.use_up_approval();
        }
        if let Some(at) = self.revisions.iter().position(|record| record.commit == intent.revision) {
            let record = RevisionRecord {
                published: Some(intent.commit.clone()),
                ..RevisionRecord::clone(&self.revisions[at])
            };
            Arc::make_mut(&mut self.revisions)[at] = Arc::new(record);
        }
        for note in &intent.notes {
            self.tell_decided(note, &intent.commit);
        }
        // The barrier of a leadership belongs to no revision.
        if !intent.revision.is_empty() {
            let regarding = format!("revision/{}", short_commit(&intent.revision));
            let message = format!("published as {}", short_commit(&intent.commit));
            self.tell(EventSeverity::Normal, "Published", regarding, message);
        }
    }

    /// Records that a revision is approved and deployed as a whole. A newer good revision may still wait for approval.
    fn set_approved(&mut self, good: &Good) -> CommandResult {
        if self.approved.is_none() {
            return CommandResult::Unchanged;
        }
        let newest = self.good.as_deref() == Some(good);
        self.approved = (!newest).then(|| Arc::new(good.clone()));
        CommandResult::Done
    }

    /// Replaces all placements and releases by those that were read from the deploy branch.
    fn replace_deployed(
        &mut self,
        placements: &BTreeMap<String, Placement>,
        releases: &BTreeMap<String, ReleaseHint>,
    ) -> CommandResult {
        let same = placements.len() == self.placements.len()
            && placements.iter().zip(&*self.placements).all(|(a, b)| (a.0, a.1) == (b.0, &**b.1));
        if same && *releases == *self.releases {
            return CommandResult::Unchanged;
        }
        let shared = placements.iter().map(|(name, placement)| (name.clone(), Arc::new(placement.clone())));
        self.placements = Arc::new(shared.collect());
        self.releases = Arc::new(releases.clone());
        self.forget_finished();
        CommandResult::Done
    }
}
