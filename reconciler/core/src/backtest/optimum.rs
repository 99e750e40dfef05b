//! The optimum in hindsight: for each component alone, the shortest path through time and the clusters that its filters admit.

use super::report::Sums;
use crate::placement::{Choices, Planner};

/// What a move costs: so many hours of the component's score in the best fixed plan.
const MOVE_HOURS: f64 = 0.5;

#[derive(Debug)]
pub(super) struct Optimum {
    /// For each component, the best path so far that ends on each of its clusters.
    components: Vec<(Choices, Vec<Path>)>,
}

#[derive(Debug, Clone, Copy, Default)]
struct Path {
    /// The score over time, with the price of the moves.
    length: f64,
    sums: Sums,
    moves: u64,
}

impl Optimum {
    pub(super) fn new(choices: Vec<Choices>) -> Self {
        let start = |choices: Choices| {
            let paths = vec![Path::default(); choices.count()];
            (choices, paths)
        };
        Self { components: choices.into_iter().map(start).collect() }
    }

    /// Extends all paths by some hours at the present rates of a planner.
    pub(super) fn step(&mut self, rates: &Planner, hours: f64) {
        for (choices, paths) in &mut self.components {
            let best = shortest(paths);
            let length = best.length + MOVE_HOURS * choices.score as f64;
            for (nth, path) in paths.iter_mut().enumerate() {
                if choices.can_move && length < path.length {
                    *path = Path { length, sums: best.sums, moves: best.moves + 1 };
                }
                let (score, per_hour) = choices.on(nth, rates);
                path.length += score as f64 * hours;
                path.sums.book(&per_hour, hours);
            }
        }
    }

    /// Returns the sums and the moves of the best paths up to now.
    pub(super) fn best(&self) -> (Sums, u64) {
        let (mut sums, mut moves) = (Sums::default(), 0);
        for best in self.components.iter().map(|(_, paths)| shortest(paths)) {
            sums.cost += best.sums.cost;
            sums.energy += best.sums.energy;
            sums.carbon += best.sums.carbon;
            moves += best.moves;
        }
        (sums, moves)
    }
}

fn shortest(paths: &[Path]) -> Path {
    let order = |a: &&Path, b: &&Path| a.length.total_cmp(&b.length).then(a.moves.cmp(&b.moves));
    paths.iter().min_by(order).copied().unwrap_or_default()
}
