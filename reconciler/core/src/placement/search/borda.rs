//! `strategy: borda`, the scorer of the original QONNECT paper: nodes are ranked, and the ranks are summed.
//!
//! For each component, all nodes of the clusters that its filters admit are ranked by energy and price (less is better) and by
//! CPU, memory, bandwidth and storage (more is better). Of n nodes, the first gets n points and the last one gets one. Equal
//! values share the mean of their points. *Capacity* is the sum of the last four.
//!
//! ```text
//! score of a node = energy × weight of energy + price × weight of cost + capacity × weight of performance
//! ```
//!
//! If all weights are under 0.1, each counts as one. Nodes with at least the mean score are kept. The cluster with the largest
//! sum of kept scores wins, then the one with the largest sum of all its scores, then the first by name. Since the filters admit
//! only the component's tiers, ranking is per tier where a component names one.
//!
//! Ranks do not depend on what else runs on a node. A cluster that is full keeps its rank and is skipped. So a new component does
//! not change which cluster wins for another one.

use std::borrow::Cow;
use std::cmp::Reverse;

use qonnect_schema::documents::application::Objectives;
use qonnect_schema::documents::placement::{Score, Term};

use crate::placement::ids::{ClusterId, ComponentId};
use crate::placement::problem::Problem;
use crate::placement::solution::state::State;

/// Points are counted in halves, since two equal values may share an odd sum.
const HALVES: i64 = 2;

/// Weights are counted in thousandths.
const WEIGHT_ONE: i64 = 1000;

/// The points of one cluster. Scores are in halves of points times thousandths of weights.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Points {
    /// The sums over the nodes that are kept.
    kept: Sums,
    /// The sum of the scores of all nodes.
    all: i64,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
struct Sums {
    energy: i64,
    cost: i64,
    capacity: i64,
    score: i64,
}

/// The points of one node.
#[derive(Debug, Clone, Copy)]
struct Ranked {
    cluster: ClusterId,
    energy: i64,
    cost: i64,
    capacity: i64,
}

/// Places the given components one after another, each on the cluster with the highest rank that takes it now.
pub(crate) fn solve(state: &mut State<'_>, components: &[ComponentId]) {
    let problem = state.problem;
    components.iter().for_each(|component| state.put(*component, None));
    for runs in [true, false] {
        let mut order: Vec<ComponentId> = components
            .iter()
            .copied()
            .filter(|component| problem.components[*component].home.is_some() == runs)
            .collect();
        order.sort_by_key(|component| Reverse(problem.application(*component).priority()));
        for component in order {
            let ranked = self::order(state, component);
            let first =
                ranked.into_iter().map(|(cluster, _)| cluster).find(|cluster| state.can(component, *cluster));
            // Without another cluster the component stays where it runs. Nothing is evicted.
            state.put(component, first.or(problem.components[component].home));
        }
    }
}

/// Returns the clusters that the filters admit for a component, the best first.
pub(crate) fn order(state: &State<'_>, component: ComponentId) -> Vec<(ClusterId, Points)> {
    let weights = Weights::of(&state.problem.application(component).source.application.spec.objectives);
    let nodes = ranked(state.problem, &admitted(state.problem, component));
    let score = |node: &Ranked| weights.score(node);
    let sum: i64 = nodes.iter().map(score).sum();
    let mut order: Vec<(ClusterId, Points)> = Vec::new();
    // The nodes of a cluster follow each other.
    for cluster in nodes.chunk_by(|a, b| a.cluster == b.cluster) {
        let mut points = Points::default();
        for node in cluster {
            points.all += score(node);
            if score(node) * nodes.len() as i64 >= sum {
                points.kept.energy += node.energy;
                points.kept.cost += node.cost;
                points.kept.capacity += node.capacity;
                points.kept.score += score(node);
            }
        }
        order.push((cluster[0].cluster, points));
    }
    // The sort is stable, so that clusters with equal scores stay in the order of their names.
    order.sort_by_key(|(_, points)| Reverse((points.kept.score, points.all)));
    // A cluster that leads only by a guess comes after the one that the component runs on.
    let info = &state.problem.components[component];
    let home = info.home.filter(|_| info.home_cost.is_some());
    if let Some((home, at)) =
        home.and_then(|home| Some((home, order.iter().position(|(one, _)| *one == home)?)))
    {
        order[..=at].sort_by_key(|(cluster, _)| {
            *cluster != home && state.problem.ranks_a_guess(component, home, *cluster)
        });
    }
    order
}

/// Returns the clusters that the filters from `Tier` to `Lease` admit for a component.
pub(crate) fn admitted(problem: &Problem, component: ComponentId) -> Vec<ClusterId> {
    let info = &problem.components[component];
    let home = info.home.filter(|_| info.home_cost.is_some());
    if info.pinned {
        return home.into_iter().collect();
    }
    let newcomers = problem.feasible.admitted(info.feasible).iter().copied();
    let newcomers = newcomers.filter(|cluster| !problem.is_barred(component, *cluster));
    let mut admitted: Vec<ClusterId> =
        newcomers.filter(|cluster| info.home != Some(*cluster)).chain(home).collect();
    admitted.sort_unstable();
    admitted
}

struct Weights {
    energy: i64,
    cost: i64,
    performance: i64,
}

impl Weights {
    fn of(objectives: &Objectives) -> Self {
        let Objectives { energy, cost, performance, .. } = *objectives;
        let thousandths = |weight: f64| (weight * WEIGHT_ONE as f64).round() as i64;
        match energy < 0.1 && cost < 0.1 && performance < 0.1 {
            true => Self { energy: WEIGHT_ONE, cost: WEIGHT_ONE, performance: WEIGHT_ONE },
            false => Self {
                energy: thousandths(energy),
                cost: thousandths(cost),
                performance: thousandths(performance),
            },
        }
    }

    fn score(&self, node: &Ranked) -> i64 {
        node.energy * self.energy + node.cost * self.cost + node.capacity * self.performance
    }
}

/// Returns all nodes of the clusters with their points.
fn ranked(problem: &Problem, clusters: &[ClusterId]) -> Vec<Ranked> {
    let mut nodes = Vec::new();
    let mut types = Vec::new();
    for &cluster in clusters {
        // Nodes that a cluster may add earn no points, except for one in a cluster that has no other.
        let open = problem.clusters[cluster].open_nodes();
        for node in open.iter().take(open.partition_point(|node| !node.seen.is_added).max(1)) {
            nodes.push(Ranked { cluster, energy: 0, cost: 0, capacity: 0 });
            types.push(problem.clusters[cluster].node_types[node.node_type]);
        }
    }
    // Less is better. Rates are never negative, and the bits of such numbers have the same order as the numbers.
    let rate = |rate: f64| u64::MAX - rate.to_bits();
    award(&mut nodes, |at| rate(types[at].energy), |node| &mut node.energy);
    award(&mut nodes, |at| rate(types[at].price), |node| &mut node.cost);
    for resource in 0..3 {
        award(&mut nodes, |at| types[at].allocatable[resource], |node| &mut node.capacity);
    }
    award(&mut nodes, |at| types[at].bandwidth, |node| &mut node.capacity);
    nodes
}

/// Gives one point to the node with the least value, two to the next, and so on. Equal values share the mean.
fn award(nodes: &mut [Ranked], value: impl Fn(usize) -> u64, criterion: impl Fn(&mut Ranked) -> &mut i64) {
    let mut order: Vec<usize> = (0..nodes.len()).collect();
    order.sort_by_key(|at| value(*at));
    let mut below = 0i64;
    for equal in order.chunk_by(|a, b| value(*a) == value(*b)) {
        let count = equal.len() as i64;
        // The mean of below+1 ..= below+count, in halves.
        let points = HALVES * below + count + 1;
        equal.iter().for_each(|at| *criterion(&mut nodes[*at]) += points);
        below += count;
    }
}

/// Returns the points of a cluster for each criterion; more is better. The points of nodes below the mean only break ties.
pub(crate) fn score(problem: &Problem, component: ComponentId, points: &Points) -> Score {
    let weights = Weights::of(&problem.application(component).source.application.spec.objectives);
    let millionths = |score: i64| score * (1_000_000 / (HALVES * WEIGHT_ONE));
    let term = |name: &'static str, halves: i64, weight: i64| Term {
        name: name.into(),
        raw: halves as f64 / HALVES as f64,
        unit: "points".into(),
        value: millionths(halves * weight),
        source: Cow::default(),
    };
    let Points { kept, all, .. } = points;
    let mut terms = vec![
        term("energy", kept.energy, weights.energy),
        term("cost", kept.cost, weights.cost),
        term("capacity", kept.capacity, weights.performance),
    ];
    let below_the_mean = all - kept.score;
    if below_the_mean > 0 {
        let raw = below_the_mean as f64 / (HALVES * WEIGHT_ONE) as f64;
        let (name, unit) = ("belowMean".into(), "points".into());
        terms.push(Term { name, raw, unit, value: 0, source: Cow::default() });
    }
    Score { total: millionths(kept.score), terms }
}
