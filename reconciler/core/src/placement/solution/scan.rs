//! Lists the clusters that a component could move to, with its cost on each.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use super::field::Field;
use super::state::State;
use crate::placement::ids::{ClusterId, ComponentId};
use crate::placement::problem::feasible::Scope;
use crate::placement::problem::headroom::Headroom;

impl State<'_> {
    /// Calls `tell(cost, cluster)` for each cluster where a component costs less than `below`, in no particular order.
    ///
    /// Filters, latency limits and rules between components are respected. Capacity is checked only with `room`, and only roughly.
    pub(crate) fn scan(
        &self,
        component: ComponentId,
        field: &Field,
        below: i64,
        room: bool,
        mut tell: impl FnMut(i64, ClusterId),
    ) {
        self.scan_at(component, field, below, (room, Scope::All), |score, cluster| {
            tell(score, cluster);
            below
        });
    }

    /// Like [`Self::scan`], for the clusters in `look`. `tell` returns the value of `below` for the clusters after it.
    fn scan_at(
        &self,
        component: ComponentId,
        field: &Field,
        mut below: i64,
        (room, look): (bool, Scope<'_>),
        mut tell: impl FnMut(i64, ClusterId) -> i64,
    ) {
        let problem = self.problem;
        let info = &problem.components[component];
        // Checks a single cluster. The cluster that the component runs on and those of its neighbours need this, since the costs
        // that all clusters of a site share do not apply there.
        let mut apart = |cluster: ClusterId| {
            // Checking for room is cheaper than looking up the cost.
            if room && !self.may_take(component, cluster) {
                return None;
            }
            let score = self.own(component, cluster)?.saturating_add(field.at(problem, cluster));
            if score < below {
                below = tell(score, cluster);
            }
            Some(())
        };
        if let Scope::Only(clusters) = look {
            clusters.iter().for_each(|cluster| _ = apart(*cluster));
            return;
        }
        let here = info.home.into_iter().chain(info.leaving);
        let mut known: Vec<ClusterId> = here.chain(field.near()).collect();
        known.sort_unstable();
        known.dedup();
        known.iter().filter(|cluster| look.contains(**cluster)).for_each(|cluster| _ = apart(*cluster));
        if info.pinned {
            return;
        }
        let moving = self.moving(component);
        let asked = if room { Headroom::requested(info) } else { Headroom::default() };
        // On every other cluster, the dependencies cost at least this much. Clusters that would be too expensive with it are skipped.
        let least = field.least_away();
        let seems_worth = |below: i64| below.saturating_sub(least);
        let mut below = below - moving;
        let room_for = (self.solution.loads.headroom(), asked);
        problem.feasible.of(info.feasible).visit(seems_worth(below), room_for, look, |cluster, own| {
            let score = own.saturating_add(field.away(problem, cluster));
            if score < below {
                let may_fit = || !room || self.may_take(component, cluster);
                let barred = || problem.is_barred(component, cluster) || field.bars(problem, cluster);
                if may_fit() && known.binary_search(&cluster).is_err() && !barred() {
                    let score = score + problem.uncertain_gain(component, cluster);
                    if score < below {
                        below = tell(score + moving, cluster) - moving;
                    }
                }
            }
            seems_worth(below)
        });
    }

    /// Returns the clusters that [`Self::scan`] finds, with their costs.
    pub(crate) fn candidates(
        &self,
        component: ComponentId,
        field: &Field,
        below: i64,
        room: bool,
    ) -> Vec<(i64, ClusterId)> {
        let feasible = self.problem.feasible.of(self.problem.components[component].feasible);
        let mut found = Vec::with_capacity(feasible.clusters.len());
        self.scan(component, field, below, room, |score, cluster| found.push((score, cluster)));
        found
    }

    /// Returns at most `most` clusters in `look` that may have room: those with the lowest costs, the best first.
    pub(crate) fn few(
        &self,
        component: ComponentId,
        field: &Field,
        below: i64,
        look: Scope<'_>,
        most: usize,
    ) -> Vec<(i64, ClusterId)> {
        let mut few: Vec<(i64, ClusterId)> = Vec::with_capacity(most + 1);
        self.scan_at(component, field, below, (true, look), |score, cluster| {
            let found = (score, cluster);
            if few.len() < most || few.last().is_some_and(|last| found < *last) {
                few.insert(few.partition_point(|known| *known < found), found);
                few.truncate(most);
            }
            // Of clusters with equal costs the first by name counts, and it may be visited later. So equal costs are still of interest.
            few.get(most - 1).map_or(below, |last| below.min(last.0.saturating_add(1)))
        });
        few
    }

    /// Returns the best cluster in `look` that can take a component now, if it costs less than `below` there.
    pub(crate) fn best(
        &mut self,
        component: ComponentId,
        field: &Field,
        below: i64,
        look: Scope<'_>,
    ) -> Option<ClusterId> {
        // Usually one of the first few clusters can take the component. Only if none can, all others are collected.
        const LOOKS_MAX: usize = 4;
        let few = self.few(component, field, below, look, LOOKS_MAX);
        for (_, cluster) in &few {
            if self.can(component, *cluster) {
                return Some(*cluster);
            }
        }
        let last = few.get(LOOKS_MAX - 1)?;
        let mut rest = Vec::new();
        self.scan_at(component, field, below, (true, look), |score, cluster| {
            if (score, cluster) > *last {
                rest.push((score, cluster));
            }
            below
        });
        best_first(rest).map(|(_, cluster)| cluster).find(|cluster| self.can(component, *cluster))
    }
}

/// Returns candidates one by one, the best first. Clusters with equal costs come in the order of their names.
pub(crate) fn best_first(candidates: Vec<(i64, ClusterId)>) -> impl Iterator<Item = (i64, ClusterId)> {
    let mut heap: BinaryHeap<Reverse<(i64, ClusterId)>> = candidates.into_iter().map(Reverse).collect();
    std::iter::from_fn(move || heap.pop().map(|Reverse(found)| found))
}
