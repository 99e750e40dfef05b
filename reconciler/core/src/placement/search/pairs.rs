//! Moves a caller and a callee together to one cluster, where neither would move alone.

use super::group;
use crate::placement::ids::{ClusterId, ComponentId};
use crate::placement::problem::feasible::Scope;
use crate::placement::problem::headroom::Headroom;
use crate::placement::solution::scan::best_first;
use crate::placement::solution::state::State;

/// The most clusters that are tried for a pair in one pass, the best first.
const TRIED_MAX: usize = 8;

/// Moves a component together with one of its callees to a cluster in `look`, if both together cost less there. Tries this for
/// each callee, and returns whether any pair moved.
pub(super) fn join(state: &mut State<'_>, component: ComponentId, look: Scope<'_>) -> bool {
    let problem = state.problem;
    let mut improved = false;
    for call in problem.components[component].calls.iter().filter(|call| call.outgoing) {
        let other = call.other;
        let (Some(from), Some(others_from)) = (state.place(component), state.place(other)) else { continue };
        if let Scope::Only(clusters) = look
            && !clusters.iter().any(|cluster| may_take_both(state, [component, other], *cluster))
        {
            continue;
        }
        let before =
            state.present(component).saturating_add(state.present(other)) - between(state, component, other);
        let candidates = together(state, [component, other], before, look);
        improved |= best_first(candidates).take(TRIED_MAX).any(|(_, cluster)| {
            if cluster == from && cluster == others_from {
                return false;
            }
            // Checking for room is cheaper than moving both and undoing that.
            let room = (cluster == from || state.fits(component, cluster))
                && (cluster == others_from || state.fits(other, cluster));
            room && put_both(state, [component, other], cluster)
        });
    }
    improved
}

/// Returns whether a cluster may have room for each of two components, also if pods had to be packed on other nodes.
fn may_take_both(state: &State<'_>, pair: [ComponentId; 2], cluster: ClusterId) -> bool {
    pair.into_iter().all(|component| {
        let is_there =
            state.place(component) == Some(cluster) || state.problem.has_pods_on(component, cluster);
        is_there || state.solution.loads.has_left(&state.problem.components[component], cluster)
    })
}

/// Places both components on a cluster, or changes nothing. Returns whether the cluster took them.
fn put_both(state: &mut State<'_>, pair: [ComponentId; 2], cluster: ClusterId) -> bool {
    let moves = state.solution.moves();
    pair.iter().for_each(|component| state.put(*component, None));
    let taken = group::put_all(state, &pair, cluster);
    if !taken {
        state.back_to(moves);
    }
    taken
}

/// Returns the clusters in `look` where both components together cost less than `below`.
fn together(
    state: &State<'_>,
    [component, other]: [ComponentId; 2],
    below: i64,
    look: Scope<'_>,
) -> Vec<(i64, ClusterId)> {
    let problem = state.problem;
    let least = |component: ComponentId| {
        let info = &problem.components[component];
        problem.feasible.of(info.feasible).least.min(info.home_cost.unwrap_or(i64::MAX))
    };
    if least(component).saturating_add(least(other)) >= below {
        return Vec::new();
    }
    let (ours, theirs) =
        (state.field(component, Some(other), true), state.field(other, Some(component), true));
    let below_ours = below.saturating_sub(least(other).saturating_add(theirs.least()));
    if least(component).saturating_add(ours.least()) >= below_ours {
        return Vec::new();
    }
    let (a, b) = (&problem.components[component], &problem.components[other]);
    let mut found = Vec::new();
    let mut weigh = |cluster: ClusterId| {
        let own = state.own(component, cluster)?.saturating_add(ours.at(problem, cluster));
        if own >= below_ours {
            return None;
        }
        let their = state.own(other, cluster)?.saturating_add(theirs.at(problem, cluster));
        let sum = own.saturating_add(their);
        if sum < below {
            found.push((sum, cluster));
        }
        Some(())
    };
    if let Scope::Only(clusters) = look {
        clusters.iter().for_each(|cluster| _ = weigh(*cluster));
        return found;
    }
    // These clusters are checked one by one. Where one of the two runs or is placed, it has room, and its cost differs from that
    // of a new component. On the clusters of neighbours, dependencies cost less than on others of the same site.
    let here = [a.home, b.home, state.place(component), state.place(other)].into_iter().flatten();
    let mut known: Vec<ClusterId> = here.chain(ours.near()).chain(theirs.near()).collect();
    known.sort_unstable();
    known.dedup();
    known.iter().filter(|cluster| look.contains(**cluster)).for_each(|cluster| _ = weigh(*cluster));
    if a.pinned || b.pinned {
        return found;
    }
    let (first, second) = (problem.feasible.of(a.feasible), problem.feasible.of(b.feasible));
    let (loads, asked) = (&state.solution.loads, Headroom::requested_by_both(a, b));
    let moving = state.moving(component) + state.moving(other);
    let below_ours = below_ours - state.moving(component);
    let seems_worth = below_ours.saturating_sub(ours.least_away());
    first.visit(seems_worth, (loads.headroom(), asked), look, |cluster, own| {
        let own = own.saturating_add(ours.away(problem, cluster));
        if own < below_ours
            && loads.may_fit_both(a, b, cluster)
            && let Some(their) = second.cost(cluster)
        {
            let both = own.saturating_add(their + moving).saturating_add(theirs.away(problem, cluster));
            let barred = || {
                let by_one = problem.is_barred(component, cluster) || problem.is_barred(other, cluster);
                by_one || ours.bars(problem, cluster) || theirs.bars(problem, cluster)
            };
            if both < below && known.binary_search(&cluster).is_err() && !barred() {
                let both = both
                    + problem.uncertain_gain(component, cluster)
                    + problem.uncertain_gain(other, cluster);
                found.extend((both < below).then_some((both, cluster)));
            }
        }
        seems_worth
    });
    found
}

/// Returns the cost of the dependencies between two placed components, which is part of the cost of both.
fn between(state: &State<'_>, a: ComponentId, b: ComponentId) -> i64 {
    let (Some(at), Some(there)) = (state.place(a), state.place(b)) else { return 0 };
    let problem = state.problem;
    let edges = problem.components[a].calls.iter().filter(|call| call.other == b);
    edges.map(|call| problem.communication(a, call, at, there)).sum()
}
