//! Follows the steps of the leader's clock. The time is set back, or it would stand still, and a jump forward counts for no wait.
//!
//! The leader cannot tell whether a clock was ahead before, or its own is behind now. So this has to be safe in both cases.
//!
//! *Guarantees:* What is revoked stays revoked. A revocation covers all certificates that leads have signed before it, and none
//! that they sign after it. When a clock that was behind jumps to the right time, no wait counts that jump.

use std::sync::Arc;

use jiff::{SignedDuration, Timestamp};
use qonnect_schema::SnapshotSpec;
use qonnect_schema::api::EventSeverity;
use serde::{Deserialize, Serialize};

use super::{CommandResult, Knowledge};

/// A smaller difference passes by itself. Right clocks differ by less.
pub const AHEAD_MAX: SignedDuration = SignedDuration::from_mins(1);

/// How many steps back are remembered. That of a clock which was far ahead is never undone, so the oldest one is dropped.
const SET_BACKS_MAX: usize = 8;

/// A step back of the time, which is undone if the clock returns.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
pub(super) struct SetBack {
    from: Timestamp,
    to: Timestamp,
}

impl SetBack {
    fn is_undone_at(&self, clock: Timestamp) -> bool {
        self.from.duration_since(clock) <= AHEAD_MAX
    }
}

impl Knowledge {
    /// Returns the snapshot at the time of a clock, which may have jumped since the last command.
    pub fn snapshot_at(&self, clock: Timestamp) -> SnapshotSpec {
        let mut knowledge = self.clone();
        knowledge.advance_to(clock);
        knowledge.snapshot()
    }

    /// Returns whether the time has to be set back to this one.
    pub fn is_ahead_of(&self, clock: Timestamp) -> bool {
        self.now.duration_since(clock) > AHEAD_MAX
    }

    /// Returns whether the clock has returned to a time from which it was set back. Waits stand still until a command says so.
    pub fn has_returned(&self, clock: Timestamp) -> bool {
        clock > self.now && self.set_backs.iter().any(|back| back.is_undone_at(clock))
    }

    /// Returns the time of issue for a new certificate of `owner`. It does not depend on the clock of the lead that signs.
    pub fn issue_time(&self, owner: &str) -> Timestamp {
        self.revoked.get(owner).map_or(self.now, |revoked| just_after(*revoked).max(self.now))
    }

    /// Returns whether `owner` was revoked after a token was made at this time.
    pub fn is_token_revoked(&self, owner: &str, made: Timestamp) -> bool {
        // Once the clock was set back, times do not tell what came first. Revocations then drop the tokens.
        self.latest.is_none() && self.is_revoked(owner, Some(made))
    }

    /// Begins a revocation, and returns up to which time of issue it refuses certificates.
    pub(super) fn begin_revocation(&mut self, owner: &str) -> Timestamp {
        let Some(latest) = self.latest else { return self.now };
        Arc::make_mut(&mut self.invitations).retain(|_, known| known.owner != owner);
        let until = latest.max(self.now);
        self.latest = Some(just_after(until));
        until
    }

    /// Sets the time back. What has happened after `to` has happened at `to`, and deadlines keep the time that they have left.
    pub(super) fn set_clock(&mut self, to: Timestamp) -> CommandResult {
        if !self.is_ahead_of(to) {
            return CommandResult::Unchanged;
        }
        let from = std::mem::replace(&mut self.now, to);
        self.latest = self.latest.max(Some(just_after(from)));
        self.invitations = Arc::default();
        self.set_backs.push(SetBack { from, to });
        self.set_backs.drain(..self.set_backs.len().saturating_sub(SET_BACKS_MAX));
        self.correct_times(|time| {
            let left = time.duration_since(from).max(SignedDuration::ZERO);
            *time = (*time).min(to.checked_add(left).unwrap_or(Timestamp::MAX));
        });
        let message = format!(
            "the time of the leads was {from:.0}, and the clock of the leader says {to:.0}: check the clocks of all leads; tokens \
             have ended"
        );
        self.tell(EventSeverity::Warning, "ClockSetBack", "fleet".into(), message);
        CommandResult::Done
    }

    /// Sets the time forward, and all waits with it.
    ///
    /// Tokens keep their end: the time may really have passed, as on a machine that has slept.
    pub(super) fn skip_time(&mut self, to: Timestamp) -> CommandResult {
        if to <= self.now {
            return CommandResult::Unchanged;
        }
        let from = std::mem::replace(&mut self.now, to);
        let step = to.duration_since(from);
        self.set_backs.retain(|back| !back.is_undone_at(to));
        self.correct_times(|time| *time = time.checked_add(step).unwrap_or(Timestamp::MAX));
        // A decision that is not recorded yet has deadlines of the old time.
        self.renewed = self.index;
        let message = format!(
            "the time of the leads was {from:.0}, and the clock of the leader says {to:.0}: check the clocks of all leads; waits do \
             not count this jump"
        );
        self.tell(EventSeverity::Warning, "ClockJumped", "fleet".into(), message);
        CommandResult::Done
    }

    /// Lets the time pass. The step that returns to a time from which it was set back counts for no wait.
    ///
    /// If the clock was right to go back, that step is only the pause between two commands.
    pub(super) fn advance_to(&mut self, clock: Timestamp) {
        if clock <= self.now {
            return;
        }
        let step = clock.duration_since(std::mem::replace(&mut self.now, clock));
        let undone = self.set_backs.extract_if(.., |back| back.is_undone_at(clock));
        let Some(earliest) = undone.map(|back| back.to).min() else { return };
        self.correct_times(|time| {
            // Earlier times were neither set back nor read from the wrong clock.
            if *time >= earliest {
                *time = time.checked_add(step).unwrap_or(Timestamp::MAX);
            }
        });
    }

    /// Corrects every time at which a wait begins or ends.
    fn correct_times(&mut self, correct: impl Fn(&mut Timestamp) + Copy) {
        for state in Arc::make_mut(&mut self.clusters).values_mut().map(Arc::make_mut) {
            correct(&mut state.since);
            let others = state.back.iter_mut().chain(&mut state.reported);
            others.chain(state.failing.values_mut()).for_each(correct);
        }
        for details in Arc::make_mut(&mut self.details).values_mut().map(Arc::make_mut) {
            details.unstarted.values_mut().filter_map(|unstarted| unstarted.since.as_mut()).for_each(correct);
        }
        if let Some(brake) = self.brake.as_mut().map(Arc::make_mut) {
            correct(&mut brake.since);
            brake.released.iter_mut().for_each(correct);
        }
        let published = Arc::make_mut(&mut self.placements).values_mut().map(Arc::make_mut);
        let intents = Arc::make_mut(&mut self.intents).iter_mut().map(Arc::make_mut);
        let intended = intents.flat_map(|intent| intent.placements.values_mut().flatten());
        for placed in published.chain(intended).flat_map(|placement| placement.spec.components.values_mut()) {
            placed.improved.iter_mut().for_each(correct);
            placed.arrived.iter_mut().for_each(|arrived| correct(&mut arrived.at));
            placed.moving.iter_mut().for_each(|moving| correct(&mut moving.deadline));
            placed.gave_up.iter_mut().for_each(|gave_up| correct(&mut gave_up.until));
        }
        for record in Arc::make_mut(&mut self.revisions).iter_mut().map(Arc::make_mut) {
            correct(&mut record.seen);
        }
    }
}

/// Returns the next time that the serial number of a certificate can hold.
fn just_after(time: Timestamp) -> Timestamp {
    time.checked_add(SignedDuration::from_millis(1)).unwrap_or(time)
}

#[cfg(test)]
mod tests {
    use qonnect_schema::api::{Details, Registration, Report};
    use qonnect_schema::documents::details::Unstarted;
    use qonnect_schema::documents::placement::{Arrival, Cause, ComponentPlacement, Move, MovePhase};
    use qonnect_schema::{Epoch, Origin, Placement, PlacementSpec};

    use super::*;
    use crate::knowledge::{Change, Command};

    const FOG: &str = "cluster/fog";
    const EARLY: i64 = 1_000;
    const LATE: i64 = 9_000;

    fn at(second: i64) -> Timestamp {
        Timestamp::from_second(second).unwrap()
    }

    fn apply(knowledge: &mut Knowledge, second: i64, change: Change) -> CommandResult {
        let index = knowledge.index + 1;
        knowledge.apply(index, &Command::new(index.to_string(), at(second), change))
    }

    fn set_back(knowledge: &mut Knowledge) {
        assert_eq!(apply(knowledge, EARLY, Change::SetClock { to: at(EARLY) }), CommandResult::Done);
    }

    fn revoke() -> Change {
        Change::Revoke { owner: FOG.into() }
    }

    fn invite(until: i64) -> Change {
        Change::Invite { token: "t".into(), owner: FOG.into(), until: at(until) }
    }

    fn enrol() -> Change {
        Change::Enrol { token: "t".into(), key: "k".into() }
    }

    /// Returns a state in which waits begin at `LATE`.
    fn waiting() -> Knowledge {
        let mut knowledge = Knowledge::default();
        let registration =
            Registration { incarnation: 1, agent_version: String::new(), kubernetes_version: String::new() };
        apply(&mut knowledge, LATE, Change::Register { cluster: "fog".into(), registration });
        let placed = ComponentPlacement {
            arrived: Some(Arrival { at: at(LATE), cause: Cause::Improved }),
            moving: Some(Move { from: "edge".into(), phase: MovePhase::Placing, deadline: at(LATE + 600) }),
            improved: vec![at(5), at(LATE)],
            ..Default::default()
        };
        let spec = PlacementSpec { components: [("web".into(), placed)].into(), ..Default::default() };
        let placements = [("shop".into(), Placement::new("shop", spec))].into();
        apply(&mut knowledge, LATE, Change::Deployed { placements, releases: [].into() });
        let unstarted = [("shop/web".into(), Unstarted { unschedulable: true, ..Default::default() })].into();
        let details = Details { unstarted, ..Default::default() };
        let report = Report { incarnation: 1, seq: 1, details, ..Default::default() };
        apply(&mut knowledge, LATE, Change::report("fog".into(), report));
        knowledge
    }

    #[test]
    fn a_clock_that_was_behind_for_a_moment_ends_no_wait_early() {
        let mut knowledge = waiting();
        set_back(&mut knowledge);
        apply(&mut knowledge, EARLY + 7, Change::ReleaseBrake);
        let planned_on = knowledge.snapshot_at(at(LATE + 7));
        apply(&mut knowledge, LATE + 7, Change::ReleaseBrake);
        apply(&mut knowledge, LATE + 100, Change::ReleaseBrake);
        let before = waiting().snapshot();
        for after in [planned_on, knowledge.snapshot()] {
            assert_eq!((&after.clusters, &after.placements), (&before.clusters, &before.placements));
        }
    }

    #[test]
    fn a_jump_forward_ends_no_wait_and_neither_does_its_correction() {
        let mut knowledge = waiting();
        apply(&mut knowledge, LATE, invite(LATE + 100));
        let planned_on = knowledge.index;
        apply(&mut knowledge, LATE + 10, Change::SkipTime { to: at(2 * LATE + 10) });
        let deadline = |knowledge: &Knowledge| {
            knowledge.placements["shop"].spec.components["web"].moving.as_ref().unwrap().deadline
        };
        assert_eq!((knowledge.now, knowledge.clusters["fog"].since), (at(2 * LATE + 10), at(2 * LATE)));
        assert_eq!(deadline(&knowledge), at(2 * LATE + 600));
        assert!(planned_on < knowledge.renewed, "an older decision could still be recorded");
        assert_eq!(apply(&mut knowledge, 2 * LATE + 10, enrol()), CommandResult::NotFound);

        apply(&mut knowledge, LATE + 10, Change::SetClock { to: at(LATE + 10) });
        assert_eq!((knowledge.clusters["fog"].since, deadline(&knowledge)), (at(LATE + 10), at(LATE + 600)));
    }

    #[test]
    fn a_clock_that_was_far_ahead_does_not_hide_one_that_is_behind() {
        let mut knowledge = waiting();
        apply(&mut knowledge, 10 * LATE, Change::ReleaseBrake);
        apply(&mut knowledge, LATE, Change::SetClock { to: at(LATE) });
        set_back(&mut knowledge);
        assert_eq!(knowledge.snapshot_at(at(LATE)).clusters["fog"].since, at(LATE));
    }

    #[test]
    fn waits_go_on_from_the_corrected_time() {
        let mut knowledge = waiting();
        set_back(&mut knowledge);
        assert_eq!(knowledge.details["fog"].unstarted.values().next().unwrap().since, Some(at(EARLY)));
        assert_eq!((knowledge.now, knowledge.clusters["fog"].since), (at(EARLY), at(EARLY)));
        let placed = &knowledge.placements["shop"].spec.components["web"];
        assert_eq!(placed.arrived.unwrap().at, at(EARLY));
        assert_eq!(placed.moving.as_ref().unwrap().deadline, at(EARLY + 600));
        assert_eq!(placed.improved, [at(5), at(EARLY)]);
    }

    #[test]
    fn one_command_records_that_the_clock_has_returned() {
        let mut knowledge = Knowledge::default();
        apply(&mut knowledge, LATE, revoke());
        set_back(&mut knowledge);
        assert!(!knowledge.has_returned(at(EARLY + 5)) && knowledge.has_returned(at(LATE + 5)));
        apply(&mut knowledge, LATE + 5, Change::SetClock { to: at(LATE + 5) });
        assert!(!knowledge.has_returned(at(LATE + 10)));
    }

    #[test]
    fn revocations_keep_their_order_with_certificates_and_tokens() {
        let mut knowledge = Knowledge::default();
        apply(&mut knowledge, LATE, invite(LATE + 100));
        apply(&mut knowledge, LATE, revoke());
        set_back(&mut knowledge);
        assert!(knowledge.is_revoked(FOG, Some(at(LATE))));
        assert_eq!(apply(&mut knowledge, EARLY, enrol()), CommandResult::NotFound);
        for _ in 0..2 {
            apply(&mut knowledge, EARLY, invite(EARLY + 100));
            assert!(!knowledge.is_token_revoked(FOG, at(EARLY)));
            assert_eq!(apply(&mut knowledge, EARLY, enrol()), CommandResult::Done);
            let issued = Some(knowledge.issue_time(FOG));
            assert!(!knowledge.is_revoked(FOG, issued));
            apply(&mut knowledge, EARLY, revoke());
            assert!(knowledge.is_revoked(FOG, issued));
            assert_eq!(apply(&mut knowledge, EARLY, enrol()), CommandResult::NotFound);
        }
    }

    #[test]
    fn a_backup_brings_back_no_wrong_time_and_loses_no_revocation() {
        for is_corrected in [false, true] {
            let mut old = Knowledge::default();
            apply(&mut old, LATE, Change::OpenEpoch { node: 1, term: 1, group: "old".into() });
            let issued = Some(old.issue_time(FOG));
            if is_corrected {
                set_back(&mut old);
            }
            let mut new = Knowledge::default();
            apply(&mut new, EARLY, Change::OpenEpoch { node: 1, term: 1, group: "new".into() });
            let origin = Some(Origin { group: "old".into(), epoch: Epoch::default() });
            apply(&mut new, EARLY, Change::Blocked { origin });
            apply(&mut new, EARLY, Change::Restore { backup: Box::new(old.kept_by_backup()), adopt: None });
            if !is_corrected {
                set_back(&mut new);
            }
            apply(&mut new, EARLY, revoke());
            assert!(new.now == at(EARLY) && new.is_revoked(FOG, issued), "{is_corrected}");
        }
    }

    #[test]
    fn the_clock_of_a_follower_does_not_change_how_long_a_token_lasts() {
        let mut command = Command::new("1".into(), at(LATE), invite(LATE + 100));
        command.restamp(at(EARLY));
        assert_eq!((command.now, command.change), (at(EARLY), invite(EARLY + 100)));
    }
}
