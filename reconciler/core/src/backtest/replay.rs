//! A leader on a simulated clock. It plans and starts moves as a real one does, and each move is complete at once.

use std::collections::BTreeMap;

use jiff::Timestamp;
use qonnect_schema::documents::placement::{ComponentPlacement, PlacementSpec};
use qonnect_schema::documents::series::Feeds;
use qonnect_schema::revision::Revision;
use qonnect_schema::{ComponentRef, Placement, SnapshotSpec};

use super::report::Moved;
use super::timeline::moment;
use crate::moves::{self, AllProgress, Input};
use crate::placement::{Plan, Planner, Touched};

/// The most decisions in one step. Each starts as many moves as `moves.inFlight` allows; what is left waits for the next step.
const DECISIONS_MAX: usize = 64;

/// The second of a minute at which moves start. Some CronJobs are not handed over at a full minute.
const QUIET_SECOND: i64 = 10;

#[derive(Debug)]
pub(super) struct Replay {
    revision: Revision,
    snapshot: SnapshotSpec,
    /// It has always read `snapshot`.
    pub(super) planner: Planner,
}

impl Replay {
    pub(super) fn new(revision: Revision, snapshot: SnapshotSpec) -> Self {
        Self { planner: Planner::new(&revision, &snapshot), revision, snapshot }
    }

    /// Goes to a later time with other rates, and returns the moves that these cause.
    pub(super) fn step(&mut self, now: Timestamp, feeds: &Feeds) -> Vec<Moved> {
        self.observe(SnapshotSpec { now, feeds: feeds.clone(), ..self.snapshot.clone() });
        let mut moved = Vec::new();
        for _ in 0..DECISIONS_MAX {
            let plan = self.planner.wanted();
            if plan.applications.is_empty() {
                break;
            }
            let mut next = self.snapshot.clone();
            next.now = moment(now.as_second().div_euclid(60) * 60 + QUIET_SECOND);
            let (progress, _) = moves::advance(&Input {
                revision: &plan.divided(&self.revision),
                plan: &plan,
                snapshot: &next,
                releases: &BTreeMap::new(),
            });
            next.now = now;
            if !complete(&plan, progress, &mut next, &mut moved) {
                break;
            }
            self.observe(next);
        }
        moved
    }

    fn observe(&mut self, next: SnapshotSpec) {
        match Touched::between((&self.revision, &self.snapshot), (&self.revision, &next)) {
            Some(touched) => self.planner.replay(&self.revision, &next, &touched),
            None => self.planner = Planner::new(&self.revision, &next),
        }
        self.snapshot = next;
    }
}

/// Writes the placements of a decision into the snapshot as if its moves were over. Returns whether any component has another cluster.
fn complete(plan: &Plan, progress: AllProgress, snapshot: &mut SnapshotSpec, moved: &mut Vec<Moved>) -> bool {
    let mut has_changed = false;
    for (application, components) in progress {
        let Some(planned) = plan.applications.get(&application) else { continue };
        let before = snapshot.placements.remove(&application).map(|placement| placement.spec.components);
        let mut before = before.unwrap_or_default();
        let mut spec = PlacementSpec { strategy: planned.strategy, ..PlacementSpec::default() };
        for (name, progress) in components {
            let ComponentPlacement { cluster, arrived, improved, .. } = progress.placement;
            let from = before.remove(&name).and_then(|placed| placed.cluster);
            has_changed |= from != cluster;
            if let Some((from, to)) = from.zip(cluster.clone()).filter(|(from, to)| from != to) {
                let component = ComponentRef::new(&application, &name);
                moved.push(Moved { time: snapshot.now, component, from, to });
            }
            let settled = ComponentPlacement { cluster, arrived, improved, ..ComponentPlacement::default() };
            spec.components.insert(name, settled);
        }
        snapshot.placements.insert(application.clone(), Placement::new(application, spec));
    }
    has_changed
}
