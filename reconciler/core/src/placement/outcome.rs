//! Turns the place of a component into a [`ComponentPlacement`]: its cluster with the score, and the other clusters with their scores or
//! the reasons against them.

use std::collections::BTreeMap;

use qonnect_schema::documents::application::Strategy;
use qonnect_schema::documents::placement::{Binding, Candidate, ComponentPlacement, Filter, Refusal, Score};

use super::answers::notes::of_component;
use super::ids::{ClusterId, ComponentId};
use super::plan::OTHERS_MAX;
use super::problem::feasible::Scope;
use super::search::borda;
use super::solution::scan::best_first;
use crate::placement::fleet::raw::{Objective, Raw};
use crate::placement::problem::filter::{self, Refused};
use crate::placement::solution::state::State;

/// Returns the placement of one component, with at most `others_max` other clusters.
pub(super) fn component(state: &mut State<'_>, id: ComponentId, others_max: usize) -> ComponentPlacement {
    let problem = state.problem;
    let placed = state.place(id);
    let ranking = Ranking::new(state, id);
    let cluster = match placed {
        Some(cluster) => Some(&problem.clusters[cluster].name),
        None => problem.components[id].unknown_home.as_ref(),
    };

    ComponentPlacement {
        cluster: cluster.cloned(),
        score: placed.map(|cluster| ranking.score(state, cluster)),
        others: others(state, id, &ranking, others_max),
        data: problem.components[id].data.to_vec(),
        notes: if others_max == usize::MAX {
            of_component(&problem.application(id).source, problem.spec(id))
        } else {
            Vec::new()
        },
        binding: if others_max == usize::MAX { binding(state, id, &ranking) } else { Vec::new() },
        ..ComponentPlacement::default()
    }
}

/// Returns the other clusters: first those that can take the component, the best first, then those that refuse it, by name. The cluster
/// of the component is among the latter if it refuses the component, which stays only because no other one takes it.
fn others(state: &mut State<'_>, id: ComponentId, ranking: &Ranking, others_max: usize) -> Vec<Candidate> {
    let problem = state.problem;
    // Usually the first clusters are enough, so that the others need not be checked.
    let (mut best, mut obstructed) = sort_out(state, id, &ranking.first(state, others_max), others_max);
    if best.len() < others_max {
        (best, obstructed) = sort_out(state, id, &ranking.order(state), others_max);
    }
    let rest = others_max - best.len();
    obstructed.sort_unstable();
    let mut refused = Vec::new();
    // The cluster with the data of the component comes first, because people need to know what refuses the component there.
    let home = problem.components[id].home.filter(|_| problem.components[id].bound);
    let clusters = home.into_iter().chain(problem.clusters.ids().filter(|cluster| Some(*cluster) != home));
    for cluster in clusters.take_while(|_| rest > 0) {
        if obstructed.binary_search(&cluster).is_ok() || filter::refused(problem, id, cluster).is_some() {
            refused.push(cluster);
            if refused.len() == rest {
                break;
            }
        }
    }
    let name = |cluster: ClusterId| problem.clusters[cluster].name.clone();
    let mut others: Vec<Candidate> = best
        .into_iter()
        .map(|cluster| Candidate {
            cluster: name(cluster),
            score: Some(ranking.score(state, cluster)),
            refused: None,
        })
        .collect();
    for cluster in refused {
        let why = refusal(state, id, cluster);
        // People may move a component away from its data, so they get the score as well.
        let score =
            why.as_ref().filter(|why| why.filter.is_protective()).map(|_| ranking.score(state, cluster));
        others.push(Candidate { cluster: name(cluster), score, refused: why });
    }
    others
}

/// Divides clusters into those that can take the component, without its own, and those that refuse it. Stops after `others_max` of the
/// former.
fn sort_out(
    state: &mut State<'_>,
    id: ComponentId,
    order: &[ClusterId],
    others_max: usize,
) -> (Vec<ClusterId>, Vec<ClusterId>) {
    let (mut best, mut refused) = (Vec::new(), Vec::new());
    for &cluster in order {
        if best.len() == others_max {
            break;
        }
        if state.obstacle(id, cluster).is_some() {
            refused.push(cluster);
        } else if state.place(id) != Some(cluster) {
            best.push(cluster);
        }
    }
    (best, refused)
}

/// Returns the message for people why a cluster refuses a component.
fn refusal(state: &mut State<'_>, id: ComponentId, cluster: ClusterId) -> Option<Refusal> {
    match filter::refused(state.problem, id, cluster) {
        Some(why @ (Refused::Data { .. } | Refused::Caution(_))) => {
            state.refusal(id, cluster).or_else(|| Some(why.refusal()))
        }
        Some(why) => Some(why.refusal()),
        None => state.refusal(id, cluster),
    }
}

/// Returns the filters that refuse clusters where the component would add less, each with the best of these clusters.
fn binding(state: &mut State<'_>, id: ComponentId, ranking: &Ranking) -> Vec<Binding> {
    let problem = state.problem;
    let placed = state.place(id).filter(|_| problem.application(id).strategy() == Strategy::Optimal);
    let Some(placed) = placed else { return Vec::new() };
    let own = ranking.score(state, placed).total;
    let mut best: BTreeMap<Filter, (i64, ClusterId)> = BTreeMap::new();
    for (cluster, info) in problem.clusters.enumerate() {
        // A cluster without nodes has no costs, so it would always look best.
        if cluster == placed || info.open_nodes().is_empty() {
            continue;
        }
        let total = ranking.score(state, cluster).total;
        if let Some(refused) = refusal(state, id, cluster).filter(|_| total < own) {
            let known = best.entry(refused.filter).or_insert((total, cluster));
            *known = (*known).min((total, cluster));
        }
    }
    let cost = |cluster: ClusterId| {
        let cost = |raw: &Raw| raw[Objective::Cost];
        let traffic = exchanged(state, id, cluster);
        cost(&problem.raw(id, cluster)) + traffic.as_flattened().iter().map(cost).sum::<f64>()
    };
    let binding = best.into_iter().map(|(filter, (total, cluster))| Binding {
        filter,
        cluster: problem.clusters[cluster].name.clone(),
        gain: own - total,
        cost_per_hour: cost(placed) - cost(cluster),
    });
    binding.collect()
}

/// The order in which the strategy of a component prefers the clusters that its filters admit.
struct Ranking {
    component: ComponentId,
    /// For [`Strategy::Borda`]: the clusters with their points, the best first.
    points: Vec<(ClusterId, borda::Points)>,
}

impl Ranking {
    fn new(state: &State<'_>, component: ComponentId) -> Self {
        let points = match state.problem.application(component).strategy() {
            Strategy::Borda => borda::order(state, component),
            Strategy::Optimal => Vec::new(),
        };
        Self { component, points }
    }

    /// Returns the first clusters that may have room. In a fleet with enough room these are all that a plan names.
    fn first(&self, state: &State<'_>, others_max: usize) -> Vec<ClusterId> {
        if !self.points.is_empty() || others_max > OTHERS_MAX {
            return Vec::new();
        }
        let field = state.field(self.component, None, false);
        let few = state.few(self.component, &field, i64::MAX, Scope::All, 2 * OTHERS_MAX);
        few.into_iter().map(|(_, cluster)| cluster).collect()
    }

    /// Returns all clusters that the filters admit.
    fn order(&self, state: &State<'_>) -> Vec<ClusterId> {
        if !self.points.is_empty() {
            return self.points.iter().map(|(cluster, _)| *cluster).collect();
        }
        let problem = state.problem;
        let field = state.field(self.component, None, false);
        let mut candidates = state.candidates(self.component, &field, i64::MAX, false);
        // Clusters whose nodes are too small come last. They refuse the component.
        let info = &problem.components[self.component];
        let feasible = problem.feasible.of(info.feasible).clusters.len();
        if feasible < problem.feasible.admitted(info.feasible).len() || info.home.is_some() {
            let mut listed: Vec<ClusterId> = candidates.iter().map(|(_, cluster)| *cluster).collect();
            listed.sort_unstable();
            let rest = borda::admitted(problem, self.component).into_iter();
            let rest = rest.filter(|cluster| listed.binary_search(cluster).is_err());
            candidates.extend(rest.map(|cluster| (i64::MAX, cluster)));
        }
        best_first(candidates).map(|(_, cluster)| cluster).collect()
    }

    fn score(&self, state: &State<'_>, cluster: ClusterId) -> Score {
        let (problem, id) = (state.problem, self.component);
        let application = problem.application(id);
        if application.strategy() == Strategy::Borda {
            let points = self.points.iter().find(|(ranked, _)| *ranked == cluster);
            // A component that stays where its filters refuse it is on a cluster without points.
            let points = points.map(|(_, points)| *points).unwrap_or_default();
            return borda::score(problem, id, &points);
        }
        let exchanged = exchanged(state, id, cluster);
        let moving = problem.runs(id).then_some(problem.components[id].move_cost);
        application.scales.score(
            &problem.raw(id, cluster),
            &exchanged,
            moving,
            problem.would_move(id, cluster).then(|| problem.uncertain_gain(id, cluster)),
        )
    }
}

/// Returns the values of the objectives for the dependencies of a component on a cluster. Dependencies whose other end has no place are
/// left out.
fn exchanged(state: &State<'_>, id: ComponentId, cluster: ClusterId) -> Vec<[Raw; 2]> {
    let calls = state.problem.components[id].calls.iter();
    calls.filter_map(|call| Some(state.problem.exchanged(call, cluster, state.place(call.other)?))).collect()
}
