//! Moves several components at a time where no single move helps: one makes room for another, or neighbours move closer together.

use qonnect_schema::documents::application::Strategy;

use super::place;
use crate::placement::ids::{ClusterId, ComponentId};
use crate::placement::solution::scan::best_first;
use crate::placement::solution::state::{NOWHERE, State};
use crate::placement::solution::verdict::Conflict;

/// The most components that one component tries to displace in one pass, if its better clusters are full.
const DISPLACED_MAX: usize = 64;

/// The most better clusters that are tried for one component, the best first.
const ASKED_MAX: usize = 16;

/// The most clusters that are tried for a component without a cluster, with its neighbours moving closer to each.
const GATHERED_MAX: usize = 64;

/// How many more times a component may be asked to make room in one plan.
///
/// This is enough to try everything in a small fleet. In a large fleet, it limits the time for each component to that in a small one.
#[derive(Debug)]
pub(super) struct Budget(usize);

impl Budget {
    /// The tries for each component.
    const EACH: usize = 2;
    /// The most additional tries for each component, for at most 32 components.
    pub(super) const FEW_MAX: usize = 64;
    /// The additional tries for each of these components and each round of large neighbourhoods that follows.
    const FEW_EACH: usize = 8;

    pub(super) fn new(components: usize, rounds: usize) -> Self {
        Self(Self::EACH * components + (Self::FEW_EACH * rounds).min(Self::FEW_MAX) * components.min(32))
    }
}

/// Moves a component to a better cluster that is full. For this, a component that is placed there and has no pods there yet goes
/// to another cluster. Returns whether they moved.
pub(super) fn displace(state: &mut State<'_>, component: ComponentId, budget: &mut Budget) -> bool {
    if budget.0 == 0 {
        return false;
    }
    let problem = state.problem;
    let from = state.place(component);
    let present = state.present(component);
    let mut tries = DISPLACED_MAX;
    let field = state.field(component, None, true);
    for (score, cluster) in best_first(state.candidates(component, &field, present, false)).take(ASKED_MAX) {
        let mut others: Vec<ComponentId> = state.solution.loads.guests(cluster).to_vec();
        // Components with `strategy: borda` are placed by ranks, so the objective function does not move them.
        others.retain(|other| {
            *other != component && problem.application(*other).strategy() == Strategy::Optimal
        });
        others.sort_unstable();
        for other in others {
            if tries == 0 || budget.0 == 0 {
                return false;
            }
            tries -= 1;
            budget.0 -= 1;
            if give_way(state, other, component, (from, cluster), present - score) {
                return true;
            }
        }
    }
    false
}

/// Moves `other` away from the cluster `to`, and `component` there, if `other` loses less than `component` gains. Returns whether
/// they moved.
fn give_way(
    state: &mut State<'_>,
    other: ComponentId,
    component: ComponentId,
    (from, to): (Option<ClusterId>, ClusterId),
    gain: i64,
) -> bool {
    let Some(theirs) = state.own(other, to) else { return false };
    if state.problem.has_pods_on(component, to)
        || !state.solution.loads.fits_without(state.problem, component, to, &[other])
    {
        return false;
    }
    let at_home = state.score(other, to, theirs);
    let field = state.field(other, None, true);
    let below = at_home.saturating_add(gain);
    let possible = state.candidates(other, &field, below, true);
    let could_go = possible
        .iter()
        .any(|(_, cluster)| *cluster != to && (Some(*cluster) == from || state.fits(other, *cluster)));
    if !could_go {
        return false;
    }
    let moves = state.solution.moves();
    state.put(other, None);
    if state.can(component, to) {
        state.put(component, Some(to));
        let field = state.field(other, None, true);
        let at_home = state.score(other, to, theirs);
        let mut elsewhere = state.candidates(other, &field, at_home.saturating_add(gain), true);
        elsewhere.retain(|(_, cluster)| *cluster != to);
        if let Some((_, cluster)) = best_first(elsewhere).find(|(_, cluster)| state.can(other, *cluster)) {
            state.put(other, Some(cluster));
            return true;
        }
    }
    state.back_to(moves);
    false
}

/// Places a component whose neighbours are too far from every cluster that could take it, and moves the neighbours closer.
/// Returns whether that was possible.
pub(super) fn gather(state: &mut State<'_>, component: ComponentId) -> bool {
    let field = state.field(component, None, false);
    let candidates = state.candidates(component, &field, NOWHERE, true);
    best_first(candidates).take(GATHERED_MAX).any(|(_, cluster)| gather_at(state, component, cluster))
}

/// Places a component on a cluster, and moves each neighbour that conflicts with that. Changes nothing if one of them cannot move closer.
fn gather_at(state: &mut State<'_>, component: ComponentId, cluster: ClusterId) -> bool {
    if !state.fits(component, cluster) || !state.spares(component, cluster) {
        return false;
    }
    let moves = state.solution.moves();
    let mut asked = Vec::new();
    state.put(component, Some(cluster));
    while let Some(Conflict { other, .. }) = state.conflict(component, cluster) {
        state.put(other, None);
        place::one(state, other);
        // A neighbour that conflicts again after its move cannot come closer.
        if state.place(other).is_none() || asked.contains(&other) {
            state.back_to(moves);
            return false;
        }
        asked.push(other);
    }
    let application = state.problem.components[component].application;
    let limits = state.problem.limits_of(component);
    let long = limits.path.is_some_and(|most| state.longest_path(component, cluster) > most);
    let over = long || limits.broken(&state.solution.used[application]).is_some();
    if over {
        state.back_to(moves);
    }
    !over
}
