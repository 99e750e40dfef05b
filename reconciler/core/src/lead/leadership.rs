//! One leadership: when to decide again, and what is published or proposed after a decision.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use jiff::Timestamp;
use qonnect_schema::api::EventSeverity;
use qonnect_schema::documents::approval::{Class, Request};
use qonnect_schema::documents::fleet::Branches;
use qonnect_schema::revision::{Revision, short_commit};
use qonnect_schema::{Epoch, FleetSpec, SnapshotSpec};

use super::approved::Approved;
use super::fence::Fence;
use super::forge_view::{ForgeView, ProposalText};
use super::messages::Effect;
use super::planning::Planning;
use super::proposal_review::{NewProposal, ProposalReview};
use super::unknown_rates::UnknownRates;
use super::waiting::{self, WaitingMoves};
use crate::decision::{self, Draft, Input, Rendered};
use crate::feeds::{Feed, Zones, await_first_values};
use crate::hold::Effective;
use crate::knowledge::{Change, Knowledge, Proposal, ProposalState, Reviewed};
use crate::moves;
use crate::placement::{self, Plan, Report};
use crate::review::{self, Policy};

/// The number of applications in a pull request whose constraints are explained. Each costs a look at every cluster.
const EXPLAINED_MAX: usize = 10;

/// The reason of the event about an application that is not published.
const HELD: &str = "ApplicationHeld";

/// The state that lasts as long as one leadership. Its [`Epoch`] identifies it.
#[derive(Debug)]
pub(super) struct Leadership {
    pub(super) fence: Fence,
    pub(super) proposal_review: ProposalReview,
    pub(super) forge_view: ForgeView,
    /// True if something has changed that decisions depend on.
    pub(super) due: bool,
    /// The Knowledge Base at the last decision.
    decided_on: Arc<Knowledge>,
    planning: Planning,
    feeds: Arc<[Feed]>,
    rendered: Rendered,
    /// The applications that are not published, with the reasons. Each was reported by an event.
    held: BTreeMap<String, String>,
    waiting: WaitingMoves,
    unknown_rates: UnknownRates,
}

/// The revisions that a decision is made from.
#[derive(Debug, Clone, Copy)]
pub(super) struct Sources<'a> {
    pub(super) newest: &'a Effective,
    pub(super) approved: Approved<'a>,
}

impl<'a> Sources<'a> {
    /// Returns the revision that may be deployed without asking people, if there is one.
    fn approved(&self) -> Option<&'a Effective> {
        match self.approved {
            Approved::Newest => Some(self.newest),
            Approved::Older(effective) => Some(effective),
            Approved::Never | Approved::Unreadable | Approved::Loading => None,
        }
    }

    /// Returns the settings for approvals. They come from the approved revision, if it has any, so that a commit cannot
    /// choose who approves it.
    fn approval_settings(&self) -> &'a FleetSpec {
        let approved = self.approved().filter(|approved| approved.revision.fleet.approval.is_some());
        &approved.unwrap_or(self.newest).revision.fleet
    }

    fn branches(&self) -> &'a Branches {
        &self.approval_settings().branches
    }

    /// Returns the reviewers and labels of the pull request.
    fn request(&self) -> Request {
        let approval = self.approval_settings().approval.as_ref();
        approval.map(|approval| approval.request.clone()).unwrap_or_default()
    }
}

impl Leadership {
    /// Begins a leadership. `forge` is true if a forge is configured that shows proposals.
    pub(super) fn new(epoch: Epoch, forge: bool, feeds: Arc<[Feed]>) -> Self {
        Self {
            fence: Fence::new(epoch),
            proposal_review: ProposalReview::new(epoch),
            forge_view: ForgeView::new(forge),
            due: true,
            decided_on: Arc::default(),
            planning: Planning::default(),
            feeds,
            rendered: Rendered::default(),
            held: BTreeMap::new(),
            waiting: WaitingMoves::default(),
            unknown_rates: UnknownRates::default(),
        }
    }

    /// Plans, and starts to publish or propose the changes. Does nothing while the fence is busy or nothing has changed.
    pub(super) fn decide(
        &mut self,
        sources: Sources<'_>,
        knowledge: &Arc<Knowledge>,
        now: Timestamp,
        effects: &mut Vec<Effect>,
    ) {
        let published = sources.approved().unwrap_or(sources.newest);
        if matches!(sources.approved, Approved::Loading)
            || !self.fence.ready(&published.revision.fleet.branches.deploy, knowledge, effects)
        {
            return;
        }
        self.due |= self.fence.take_due() | self.proposal_review.take_due();
        if !std::mem::take(&mut self.due) {
            return;
        }
        self.decided_on = knowledge.clone();
        let newest = sources.newest;
        let snapshot = self.snapshot(&newest.revision, knowledge, now);
        let (plan, snapshot) = self.planning.plan(&newest.revision, snapshot);
        let nothing = BTreeSet::new();
        let draft =
            make_draft(&self.fence, newest, (plan, snapshot), knowledge, &nothing, &mut self.rendered);
        let wake = moves::next_deadline(snapshot, &newest.revision).into_iter();
        let approved = sources.approved().map(|approved| &*approved.revision);
        let policy = match sources.approved {
            Approved::Unreadable => Policy::everything(),
            _ => Policy::of(&newest.revision, approved),
        };
        let asks = draft.as_ref().is_some_and(|draft| policy.asks(draft, &newest.revision, approved));
        let report = asks.then(|| Report::new(&newest.revision, snapshot, plan));
        let held = self.rendered.held().clone();
        let mut waiting = self.rendered.waiting().clone();
        waiting.extend(draft.iter().filter(|_| asks).flat_map(waiting::for_approval));
        let unchanged_by = (draft.is_none() && held.is_empty()).then_some(newest.revision.commit.as_str());
        self.forge_view.decided(sources.branches(), unchanged_by);
        effects.extend(wake.chain(self.planning.next_full_plan()).min().map(Effect::WakeAt));
        self.report_held(held, knowledge, effects);
        self.waiting.report(waiting, knowledge, effects);
        self.unknown_rates.report(&self.planning, knowledge, effects);
        match (draft, report) {
            (Some(draft), Some(report)) => {
                self.seek_approval(Unapproved { draft, report, policy }, sources, knowledge, now, effects);
            }
            (draft, _) => {
                self.proposal_review.withdraw(sources.branches(), knowledge, effects);
                let waits = knowledge.approved.is_some();
                match draft {
                    Some(draft) => {
                        let completes = waits.then(|| newest.good());
                        self.fence.submit(Draft { completes, ..draft }, effects);
                    }
                    None if waits => effects.push(Effect::Propose(Change::Settled { good: newest.good() })),
                    None => {}
                }
            }
        }
    }

    fn snapshot(&self, revision: &Revision, knowledge: &Knowledge, now: Timestamp) -> SnapshotSpec {
        let mut snapshot = knowledge.snapshot_at(now);
        if !self.feeds.is_empty() {
            let zones = Zones::of(revision, &snapshot);
            await_first_values(&self.feeds, &zones, &knowledge.feeds, &mut snapshot.feeds);
        }
        snapshot
    }

    /// Records an event for each application that keeps its deployed state because an agent would refuse the new one.
    fn report_held(
        &mut self,
        held: BTreeMap<String, String>,
        knowledge: &Knowledge,
        effects: &mut Vec<Effect>,
    ) {
        for (name, why) in held.iter().filter(|(name, why)| self.held.get(*name) != Some(*why)) {
            let regarding = format!("application/{name}");
            let message = format!("the application keeps its deployed state: {why}");
            // An earlier leader may have recorded the same event.
            let mut events = knowledge.events.iter().rev();
            let newest = events.find(|event| event.regarding == regarding && event.reason == HELD);
            if newest.is_none_or(|event| event.message != message) {
                let (severity, reason) = (EventSeverity::Warning, HELD.into());
                effects.push(Effect::Propose(Change::Event { severity, reason, regarding, message }));
            }
        }
        self.held = held;
    }

    /// Publishes the changes that need no approval. If there are none, publishes the draft if people have approved it,
    /// and otherwise proposes it.
    fn seek_approval(
        &mut self,
        Unapproved { mut draft, report, policy }: Unapproved,
        sources: Sources<'_>,
        knowledge: &Arc<Knowledge>,
        now: Timestamp,
        effects: &mut Vec<Effect>,
    ) {
        let without_approval = sources.approved().and_then(|approved| {
            let snapshot = self.snapshot(&approved.revision, knowledge, now);
            let plan = placement::plan(&approved.revision, &snapshot);
            let (withheld, rendered) = (policy.withheld(), &mut self.rendered);
            make_draft(&self.fence, approved, (&plan, &snapshot), knowledge, withheld, rendered)
        });
        if let Some(without_approval) = without_approval {
            return self.fence.submit(without_approval, effects);
        }
        let id = review::changes_id(&draft);
        let proposal = knowledge.proposal.as_deref();
        match proposal.map(|proposal| (proposal, &proposal.state)) {
            Some((proposal, ProposalState::Approved { by })) if proposal.id == id => {
                draft.approve(by);
                draft.completes = Some(sources.newest.good());
                self.fence.submit(draft, effects);
            }
            Some((Proposal { commit, .. }, ProposalState::Approved { .. })) => {
                let why = format!(
                    "{} was merged, but the plan has changed since it was proposed",
                    short_commit(commit)
                );
                let reviewed = Reviewed::Void(why);
                effects.push(Effect::Propose(Change::Reviewed { commit: commit.clone(), reviewed }));
            }
            _ => {
                let branches = sources.branches();
                let message = review::commit_message(&draft, &id, &report, branches);
                if self.forge_view.is_enabled() {
                    let title = message.lines().next().unwrap_or_default().into();
                    let body = self.pull_request_body(&draft, &report, branches);
                    let settings = sources.request();
                    self.forge_view.set_text(ProposalText { id: id.clone(), title, body, settings });
                }
                let new = NewProposal { id, draft, message };
                self.proposal_review.propose(new, branches, knowledge, effects);
            }
        }
    }

    fn pull_request_body(&mut self, draft: &Draft, report: &Report, branches: &Branches) -> String {
        let names: BTreeSet<&str> = draft.changes.iter().map(|change| change.application.as_str()).collect();
        let bindings = self.planning.bindings(names.into_iter().take(EXPLAINED_MAX));
        review::pull_request_body(draft, self.fence.deployed(), report, &bindings, branches)
    }

    /// Takes over a new state of the Knowledge Base, and checks whether it is a reason to decide again.
    pub(super) fn learned(&mut self, knowledge: &Knowledge, effects: &mut Vec<Effect>) {
        if self.fence.learned(knowledge) {
            // A published commit may end a phase of a move without a further report, and may let the next proposal go out.
            self.due |= knowledge.is_moving() || knowledge.approved.is_some() || knowledge.proposal.is_some();
        }
        self.proposal_review.learned(knowledge, effects);
        self.due = self.due || knowledge.calls_for_plan(&self.decided_on);
    }
}

/// A draft with changes that people have to approve.
struct Unapproved {
    draft: Draft,
    report: Report,
    policy: Policy,
}

fn make_draft(
    fence: &Fence,
    effective: &Effective,
    (plan, snapshot): (&Plan, &SnapshotSpec),
    knowledge: &Knowledge,
    withheld: &BTreeSet<Class>,
    rendered: &mut Rendered,
) -> Option<Draft> {
    let input = Input {
        revision: &effective.revision,
        frozen: &effective.untouched(),
        plan,
        snapshot,
        releases: &knowledge.releases,
        deployed: fence.deployed(),
        epoch: fence.epoch(),
        group: &knowledge.group,
        withheld,
    };
    decision::decide(&input, rendered)
}
