//! Decides what a lead does next: it receives events and returns effects.
//!
//! ```text
//! Leading ─▶ read the tip ─▶ barrier ─▶ idle ─▶ write ─▶ record the intent ─▶ push ─▶ record the outcome ─┐
//!                               ▲         ▲                                    │                          │
//!                               │         └────────────────────────────────────┼──────────────────────────┘
//!                               └── look the tip up ◀── lost or unknown ───────┘
//! ```
//!
//! *Guarantees:*
//! - A leadership publishes nothing before its barrier, a commit that makes pushes of older leaderships fail.
//! - No file that another writer has put on the deploy branch reaches a decision.
//! - Every commit is recorded before it is pushed, and is pushed onto the tip that it was planned on.
//! - One commit is under way at a time. If the outcome of its push is unknown, the lead looks it up.
//! - A leadership starts from the last good revision in the Knowledge Base. It judges no commit before it has read the
//!   spec branch itself, because a follower may have read an older commit than the one that its leader published.
//!
//! *Assumes* that the shell applies proposals in the order of their effects.

use std::sync::Arc;

use jiff::Timestamp;
use qonnect_schema::Epoch;
use qonnect_schema::api::EventSeverity;

use crate::feeds::Feed;
use crate::hold::{Candidate, Effective};
use crate::knowledge::{Good, Knowledge};

mod approved;
mod fence;
mod forge_view;
mod intents;
mod judging;
mod leadership;
mod messages;
mod missing_branch;
pub(crate) mod planning;
mod proposal_review;
#[cfg(test)]
mod tests;
mod trusted;
mod unknown_rates;
mod waiting;

use approved::ApprovedRevision;
pub use fence::Fence;
use leadership::{Leadership, Sources};
use messages::tell;
pub use messages::{Effect, Event, Pushed, ReviewRequest, ReviewResult, Tip};
pub use missing_branch::lacks_spec_branch;

/// The state machine of a lead, as the leader or as a follower.
#[derive(Debug, Default)]
pub struct Lead {
    knowledge: Arc<Knowledge>,
    /// The good revision that this lead plans from.
    effective: Option<Effective>,
    /// The commits of `effective`. The Knowledge Base has the same, or will have it once a proposal is applied.
    good: Option<Good>,
    restoring: Restoring,
    approved: ApprovedRevision,
    /// The newest commit of the spec branch that this lead has read.
    candidate: Option<Box<Candidate>>,
    /// True if the spec branch was read under this leadership, so that `candidate` is not older than what was published.
    spec_read: bool,
    /// The name of the spec branch, if the last fetch has not found it.
    missing: Option<String>,
    /// True if `candidate` has its final verdict under this leadership.
    judged: bool,
    /// The newest epoch of this leadership. `None` while this lead follows.
    epoch: Option<Epoch>,
    /// The epoch with which this leadership began. A new era changes `epoch`, but not this.
    first_epoch: Option<Epoch>,
    /// `None` while this lead follows, and after the Knowledge Base has refused an intent of an old epoch.
    leadership: Option<Leadership>,
    /// True if a forge is configured.
    forge: bool,
    feeds: Arc<[Feed]>,
    effects: Vec<Effect>,
}

/// The progress of reading the last good revision again.
#[derive(Debug, Default)]
enum Restoring {
    #[default]
    Nothing,
    /// The shell reads it. No commit is judged until it has arrived.
    Reading(Good),
    /// It could not be read. The next poll tries it again.
    Failed(Good),
}

impl Restoring {
    fn reads(&self, good: &Good) -> bool {
        matches!(self, Self::Reading(requested) if requested == good)
    }
}

impl Lead {
    /// Returns a lead that also says what a forge should show.
    pub fn with_forge() -> Self {
        Self { forge: true, ..Self::default() }
    }

    /// Returns a lead that waits for the first values of these feeds before it moves anything because of their zones.
    pub fn with_feeds(self, feeds: &[Feed]) -> Self {
        Self { feeds: feeds.into(), ..self }
    }

    /// Takes in one event. It makes no decisions: call [`Self::decide`] after all pending events, so that they cost only
    /// one plan.
    pub fn observe(&mut self, event: Event) -> Vec<Effect> {
        match event {
            Event::Leading(epoch) => self.begin(epoch),
            Event::Deposed => (self.epoch, self.leadership) = (None, None),
            Event::Knowledge(knowledge) => self.learn(knowledge),
            Event::Candidate(candidate) => {
                self.candidate = Some(candidate);
                self.judged = false;
                if self.missing.take().is_some() {
                    self.tell_of_branch();
                }
                self.judge();
            }
            Event::SpecRead(epoch) => {
                self.spec_read |= self.first_epoch == Some(epoch);
                self.tell_of_branch();
                self.judge();
            }
            Event::SpecMissing(branch) => {
                if self.missing.replace(branch).is_none() {
                    self.tell_of_branch();
                }
            }
            Event::SpecUnreadable(why) if self.leadership.is_some() => {
                let message =
                    format!("the spec branch cannot be read: {why}; running components are not affected");
                self.effects.push(tell(EventSeverity::Warning, "SpecUnreadable", message));
            }
            Event::SpecUnreadable(_) => {}
            Event::Restored(effective) => self.restored(effective),
            Event::Approved { good, effective } => {
                self.approved.read(good, effective);
                self.request_decision();
            }
            Event::Review(told) => {
                if let Some(leadership) = &mut self.leadership {
                    leadership.proposal_review.handle(told, &self.knowledge, &mut self.effects);
                }
            }
            Event::Tick => self.request_decision(),
            Event::Tip(tip) => self.with_fence(|fence, knowledge, effects| {
                fence.read(*tip, knowledge, effects);
            }),
            Event::TipUnchanged => self.with_fence(|fence, _, _| fence.unchanged()),
            Event::TipUnreadable(why) => self.with_fence(|fence, knowledge, effects| {
                fence.unreadable(&why, knowledge, effects);
            }),
            Event::Poll => {
                if let Restoring::Failed(good) = &self.restoring {
                    let good = good.clone();
                    self.restore(good);
                }
                self.tell_of_branch();
                self.approved.poll(&mut self.effects);
                if let Some(Leadership { fence, proposal_review, .. }) = &mut self.leadership {
                    fence.poll(&self.knowledge, &mut self.effects);
                    proposal_review.poll(&self.knowledge, &mut self.effects);
                }
            }
            Event::Written { intent, commit } => self.with_fence(|fence, knowledge, effects| {
                if !fence.withdraw(&intent, knowledge) {
                    fence.written(&intent, commit, effects);
                }
            }),
            Event::NotWritten { intent } => self.with_fence(|fence, knowledge, effects| {
                fence.not_written(&intent, knowledge, effects);
            }),
            Event::Recorded { intent, accepted: true } => self.with_fence(|fence, _, effects| {
                fence.recorded(&intent, effects);
            }),
            Event::Recorded { intent, accepted: false } => self.not_recorded(&intent),
            Event::Pushed { intent, result } => self.with_fence(|fence, knowledge, effects| {
                fence.pushed(&intent, result, knowledge, effects);
            }),
        }
        std::mem::take(&mut self.effects)
    }

    /// Returns how many attempts to publish have failed since the last success. A lead that follows has none.
    pub fn publish_failures(&self) -> u32 {
        self.leadership.as_ref().map_or(0, |leadership| leadership.fence.failures())
    }

    /// Plans and starts to publish, if something has changed and no other commit is under way.
    pub fn decide(&mut self, now: Timestamp) -> Vec<Effect> {
        match (&mut self.leadership, &self.effective, &self.candidate) {
            (Some(leadership), Some(effective), _) => {
                let sources = Sources {
                    newest: effective,
                    approved: self.approved.get(self.good.as_ref(), &self.knowledge),
                };
                leadership.decide(sources, &self.knowledge, now, &mut self.effects);
            }
            // Without a good revision, the first candidate names the deploy branch. The branch is read before the candidate is
            // judged, because it may hold placements that the Knowledge Base has lost.
            (Some(leadership), None, Some(candidate)) if !candidate.refused => {
                let branch = &candidate.revision.fleet.branches.deploy;
                leadership.fence.ready(branch, &self.knowledge, &mut self.effects);
            }
            _ => {}
        }
        if let Some(leadership) = &mut self.leadership {
            leadership.forge_view.update(&self.knowledge, &mut self.effects);
        }
        std::mem::take(&mut self.effects)
    }

    /// Begins a leadership.
    fn begin(&mut self, epoch: Epoch) {
        (self.epoch, self.first_epoch) = (Some(epoch), Some(epoch));
        self.leadership = Some(Leadership::new(epoch, self.forge, self.feeds.clone()));
        // The verdict of an earlier leadership may never have reached the Knowledge Base.
        (self.judged, self.spec_read, self.missing) = (false, false, None);
        self.effects.push(Effect::ReadSpec(epoch));
        let good = self.knowledge.good.as_deref();
        if self.good.as_ref() != good {
            (self.effective, self.good) = (None, None);
            if let Some(good) = good.filter(|good| !self.restoring.reads(good)).cloned() {
                self.restore(good);
            }
        }
    }

    /// Handles an intent that the Knowledge Base has refused. If the epoch has changed, the leadership ends. Otherwise the
    /// intent was already settled, and the lead plans again.
    fn not_recorded(&mut self, intent: &str) {
        let epoch = self.knowledge.epoch;
        let over = |leadership: &mut Leadership| {
            leadership.fence.epoch() != epoch && leadership.fence.records(intent)
        };
        if self.leadership.take_if(over).is_none() {
            self.with_fence(|fence, knowledge, effects| fence.not_recorded(intent, knowledge, effects));
        }
    }

    fn with_fence(&mut self, act: impl FnOnce(&mut Fence, &Knowledge, &mut Vec<Effect>)) {
        if let Some(leadership) = &mut self.leadership {
            act(&mut leadership.fence, &self.knowledge, &mut self.effects);
        }
    }

    /// Starts over with a new barrier if a recovery has begun a new era while this lead leads.
    fn follow_era(&mut self) {
        let now = self.knowledge.epoch;
        let same = self.epoch.filter(|epoch| (epoch.term, epoch.node) == (now.term, now.node));
        if same.is_some_and(|epoch| epoch < now || self.leadership.is_none()) {
            self.epoch = Some(now);
            self.leadership = Some(Leadership::new(now, self.forge, self.feeds.clone()));
            self.judged = false;
        }
    }

    fn learn(&mut self, knowledge: Arc<Knowledge>) {
        if knowledge.now < self.knowledge.now {
            // The clock was set back, so the timer for the next decision is wrong.
            self.request_decision();
        }
        self.knowledge = knowledge;
        self.follow_era();
        if let Some(leadership) = &mut self.leadership {
            leadership.learned(&self.knowledge, &mut self.effects);
        }
        self.approved.learn(&self.knowledge, &mut self.effects);
        // A leader has the content of the good revision, because it judged that itself. A follower and a lead that starts have
        // to read it.
        let requested = match &self.restoring {
            Restoring::Nothing => None,
            Restoring::Reading(good) | Restoring::Failed(good) => Some(good),
        };
        let known = [self.good.as_ref(), requested];
        let unknown = self.knowledge.good.as_deref().filter(|good| !known.contains(&Some(good))).cloned();
        if let Some(good) = unknown.filter(|_| self.leadership.is_none() || self.good.is_none()) {
            self.restore(good);
        }
        self.judge();
    }

    fn restore(&mut self, good: Good) {
        self.restoring = Restoring::Reading(good.clone());
        self.effects.push(Effect::Restore(good));
    }

    fn restored(&mut self, effective: Option<Effective>) {
        let Restoring::Reading(good) = std::mem::take(&mut self.restoring) else { return };
        match effective {
            Some(effective) if effective.revision.commit != good.commit => {
                // This answers an earlier request. The answer to the last one is still to come.
                return self.restoring = Restoring::Reading(good);
            }
            Some(effective) => self.adopt(effective, good),
            None => {
                let message = "the last good revision cannot be read again; running components stay as they are until a \
                               new commit is accepted";
                self.effects.push(tell(EventSeverity::Warning, "RevisionUnreadable", message.into()));
                self.restoring = Restoring::Failed(good);
            }
        }
        self.judge();
    }

    /// Makes a good revision the one that this lead plans from.
    fn adopt(&mut self, effective: Effective, good: Good) {
        self.effects.push(Effect::Show(effective.revision.clone()));
        if let (Some(before), Some(was)) = (self.effective.replace(effective), self.good.replace(good)) {
            self.approved.keep(was, before, &self.knowledge);
        }
        // Any revision that is still being read is older.
        self.restoring = Restoring::Nothing;
        self.request_decision();
    }

    fn request_decision(&mut self) {
        if let Some(leadership) = &mut self.leadership {
            leadership.due = true;
        }
    }
}
