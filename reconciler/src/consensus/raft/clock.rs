//! Keeps a jump forward of the wall clock out of commands and decisions until the Knowledge Base has recorded it.
//!
//! Each lead carries the time of its group forward by the monotonic clock. So it notices a jump of its own wall clock, and as a
//! follower also that its wall clock is ahead of the leader's.
//!
//! *Assumptions:* The wall clock is right at the start, until a new command says otherwise. Old commands cannot tell, because the
//! lead may have been down for any time.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use jiff::{SignedDuration, Timestamp};
use qonnect_core::knowledge::{AHEAD_MAX, Knowledge};
use tokio::sync::watch;

/// For this long after a change of the leader, applied commands may be old ones that this lead had missed.
const CATCH_UP: Duration = Duration::from_secs(30);

/// The time of the group as this lead knows it. Clones share it.
#[derive(Clone)]
pub(super) struct Clock(Arc<Mutex<Anchor>>);

/// The time of the group at one moment of the monotonic clock.
struct Anchor {
    time: Timestamp,
    at: Instant,
    /// False while `time` comes only from the wall clock at the start.
    is_confirmed: bool,
    /// The time of the Knowledge Base when it last changed.
    seen: Timestamp,
}

impl Default for Clock {
    fn default() -> Self {
        Self(Arc::new(Mutex::new(Anchor::new(Timestamp::now(), Instant::now()))))
    }
}

impl Clock {
    /// Returns the time for a command or a decision that follows this state.
    pub(super) fn now(&self, knowledge: &Knowledge) -> Timestamp {
        self.anchor().now(knowledge, Timestamp::now(), Instant::now())
    }

    /// Learns the time of the group from each new state. Runs until Raft ends.
    pub(super) async fn follow(
        self,
        mut knowledge: watch::Receiver<Arc<Knowledge>>,
        mut leader: watch::Receiver<Option<u64>>,
    ) {
        let mut since = Instant::now();
        loop {
            let time = knowledge.borrow_and_update().now;
            self.anchor().observe(time, since.elapsed() >= CATCH_UP, Instant::now());
            let changed = tokio::select! {
                biased;
                changed = leader.changed() => {
                    since = Instant::now();
                    changed
                }
                changed = knowledge.changed() => changed,
            };
            if changed.is_err() {
                return;
            }
        }
    }

    fn anchor(&self) -> MutexGuard<'_, Anchor> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Anchor {
    fn new(wall: Timestamp, at: Instant) -> Self {
        Self { time: wall, at, is_confirmed: false, seen: Timestamp::UNIX_EPOCH }
    }

    fn now(&self, knowledge: &Knowledge, wall: Timestamp, at: Instant) -> Timestamp {
        // The state may be newer than the last one that was observed.
        let steady = self.steady(at).max(knowledge.now);
        // The Knowledge Base itself counts the return of a clock for no wait.
        let has_jumped = wall.duration_since(steady) > AHEAD_MAX && !knowledge.has_returned(wall);
        if has_jumped { steady } else { wall }
    }

    /// Takes note of the time of the Knowledge Base. `is_new`: its last command was not missed earlier.
    fn observe(&mut self, time: Timestamp, is_new: bool, at: Instant) {
        let before = std::mem::replace(&mut self.seen, time);
        if time == before {
            return;
        }
        // A command can be applied late, but not early. So only a set-back lowers a confirmed time.
        let late = self.steady(at).duration_since(time);
        if time < before || late.is_negative() || (is_new && !self.is_confirmed) {
            (self.time, self.at) = (time, at);
        }
        self.is_confirmed |= is_new || late <= AHEAD_MAX;
    }

    fn steady(&self, at: Instant) -> Timestamp {
        let passed = SignedDuration::try_from(at.saturating_duration_since(self.at)).unwrap_or_default();
        self.time.checked_add(passed).unwrap_or(Timestamp::MAX)
    }
}

#[cfg(test)]
mod tests {
    use qonnect_core::knowledge::{Change, Command};

    use super::*;

    const START: i64 = 100_000;
    const JUMP: i64 = 7_200;

    /// A lead whose monotonic clock is given in seconds since its start.
    struct Lead {
        anchor: Anchor,
        started: Instant,
        knowledge: Knowledge,
    }

    fn at(second: i64) -> Timestamp {
        Timestamp::from_second(second).unwrap()
    }

    impl Lead {
        fn start(wall: i64) -> Self {
            let started = Instant::now();
            Self { anchor: Anchor::new(at(wall), started), started, knowledge: Knowledge::default() }
        }

        fn apply(&mut self, after: u64, stamp: i64, change: Change) {
            let (index, after) = (self.knowledge.index + 1, Duration::from_secs(after));
            self.knowledge.apply(index, &Command::new(index.to_string(), at(stamp), change));
            self.anchor.observe(self.knowledge.now, after >= CATCH_UP, self.started + after);
        }

        fn now(&self, after: u64, wall: i64) -> i64 {
            self.anchor.now(&self.knowledge, at(wall), self.started + Duration::from_secs(after)).as_second()
        }
    }

    #[test]
    fn a_jump_forward_counts_only_once_it_is_recorded() {
        let mut lead = Lead::start(START);
        assert_eq!(lead.now(10, START + 10 + JUMP), START + 10);
        lead.apply(10, START + 10, Change::SkipTime { to: at(START + 10 + JUMP) });
        assert_eq!(lead.now(20, START + 20 + JUMP), START + 20 + JUMP);
    }

    #[test]
    fn a_follower_whose_clock_was_always_ahead_goes_on_with_the_time_of_its_leader() {
        let mut lead = Lead::start(START + JUMP);
        lead.apply(60, START + 60, Change::ReleaseBrake);
        assert_eq!(lead.now(70, START + 70 + JUMP), START + 70);
    }

    #[test]
    fn an_outage_and_a_late_command_are_no_jump() {
        let mut lead = Lead::start(START);
        lead.apply(0, START - JUMP, Change::ReleaseBrake);
        assert_eq!(lead.now(5, START + 5), START + 5);
        lead.apply(5, START + 5, Change::ReleaseBrake);
        lead.apply(600, START + 10, Change::ReleaseBrake);
        assert_eq!(lead.now(700, START + 700), START + 700);
    }

    #[test]
    fn a_clock_may_go_back_and_return_but_not_jump_half_of_the_way() {
        let mut lead = Lead::start(START);
        lead.apply(0, START, Change::ReleaseBrake);
        assert_eq!(lead.now(0, START - JUMP), START - JUMP);
        lead.apply(0, START - JUMP, Change::SetClock { to: at(START - JUMP) });
        assert_eq!(lead.now(5, START - JUMP / 2), START - JUMP + 5);
        assert_eq!(lead.now(5, START + 5), START + 5);
    }
}
