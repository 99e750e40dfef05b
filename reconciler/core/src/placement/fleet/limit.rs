//! The limits of an application: the cost, power and carbon of all its components together, and the latency of a chain of calls.

use qonnect_schema::documents::application::Constraints;
use qonnect_schema::documents::placement::{Filter, Refusal};

use super::raw::{Objective, Raw};
use crate::rates::RateKinds;

/// A limit on the sum of one objective over all components of an application.
struct Limit {
    objective: Objective,
    /// Converts the unit of the objective into the unit of the limit.
    factor: f64,
    most: fn(&Constraints) -> Option<f64>,
    /// For messages: `{uses} 3 {unit}here …, the application may {may} 2`.
    uses: &'static str,
    unit: &'static str,
    may: &'static str,
}

pub(crate) const LIMITS: usize = 3;

/// The table of all limits.
const TABLE: [Limit; LIMITS] = [
    Limit {
        objective: Objective::Cost,
        factor: 1.0,
        most: |constraints| constraints.max_cost_per_hour.map(|money| money.0),
        uses: "costs",
        unit: "per hour ",
        may: "cost",
    },
    Limit {
        objective: Objective::Energy,
        // From kWh per hour to watts.
        factor: 1000.0,
        most: |constraints| constraints.max_power,
        uses: "draws",
        unit: "W ",
        may: "draw",
    },
    Limit {
        objective: Objective::Carbon,
        factor: 1.0,
        most: |constraints| constraints.max_carbon_per_hour,
        uses: "emits",
        unit: "gCO2e per hour ",
        may: "emit",
    },
];

/// The usage of each limit, in millionths of its unit: currency per hour, watts, gCO₂e per hour.
pub(crate) type Usage = [i64; LIMITS];

/// The hard limits of one application.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Limits {
    most: [Option<i64>; LIMITS],
    /// The limit on the sum of round trips along a chain of calls, in microseconds.
    pub(crate) path: Option<u64>,
}

impl Limits {
    pub(crate) fn new(constraints: &Constraints) -> Self {
        Self {
            most: TABLE.map(|limit| (limit.most)(constraints).map(micro)),
            path: constraints.max_path_latency.map(|latency| latency.0),
        }
    }

    /// Returns whether the cost, the power or the carbon is limited.
    pub(crate) fn on_sums(&self) -> bool {
        self.most.iter().any(Option::is_some)
    }

    /// Returns the rates that the limited objectives rest on.
    pub(crate) fn rates(&self, pays_electricity: bool) -> RateKinds {
        let limited = (0..LIMITS).filter(|i| self.most[*i].is_some());
        limited.fold(RateKinds::default(), |all, i| all | TABLE[i].objective.rates(pays_electricity))
    }

    /// Raises the limits of some objectives to a usage, where they are below it.
    pub(crate) fn tolerate(&mut self, is_unsure: impl Fn(Objective) -> bool, used: impl Fn() -> Usage) {
        for (i, most) in self.most.iter_mut().enumerate() {
            if let Some(most) = most.as_mut().filter(|_| is_unsure(TABLE[i].objective)) {
                *most = used()[i].max(*most);
            }
        }
    }

    /// Returns the index of the first limit that is exceeded.
    pub(crate) fn broken(&self, used: &Usage) -> Option<usize> {
        (0..LIMITS).find(|i| self.most[*i].is_some_and(|most| used[*i] > most))
    }

    /// Returns whether a change of the usage is allowed. If a limit is already exceeded, a component that has a place may move only
    /// if the usage does not grow, and no other component gets a place.
    pub(crate) fn admit(&self, before: &Usage, after: &Usage, is_placed: bool) -> bool {
        (0..LIMITS)
            .all(|i| self.most[i].is_none_or(|most| after[i] <= most || (is_placed && after[i] <= before[i])))
    }

    /// Returns the refusal of a component that exceeds a limit together with the rest of its application.
    pub(crate) fn refusal(&self, used: &Usage, rest: &Usage) -> Option<Refusal> {
        let sum = plus(used, rest);
        let broken = self.broken(&sum)?;
        let Limit { uses, unit, may, .. } = TABLE[broken];
        let [used, rest, most] =
            [used[broken], rest[broken], self.most[broken]?].map(|micro| micro as f64 / 1e6);
        let message =
            format!("{uses} {used} {unit}here and {rest} for the rest, the application may {may} {most}");
        Some(Refusal { filter: Filter::Limit, message })
    }
}

/// Converts values of the objectives into the usage of each limit.
pub(crate) fn usage(raw: &Raw) -> Usage {
    TABLE.map(|limit| micro(raw[limit.objective] * limit.factor))
}

pub(crate) fn plus(a: &Usage, b: &Usage) -> Usage {
    std::array::from_fn(|i| a[i].saturating_add(b[i]))
}

pub(crate) fn minus(a: &Usage, b: &Usage) -> Usage {
    std::array::from_fn(|i| a[i].saturating_sub(b[i]))
}

fn micro(value: f64) -> i64 {
    (value * 1e6).clamp(0.0, 1e15).round() as i64
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_broken_already_may_stay_so_but_not_grow() {
        let constraints = Constraints { max_power: Some(2.0), ..Constraints::default() };
        let limits = Limits::new(&constraints);
        let watts = |watts: i64| [0, watts * 1_000_000, 0];
        assert!(limits.admit(&watts(0), &watts(2), false));
        assert!(!limits.admit(&watts(2), &watts(3), true));
        assert!(limits.admit(&watts(5), &watts(4), true));
        assert!(!limits.admit(&watts(5), &watts(4), false));
        assert_eq!(limits.broken(&watts(3)), Some(1));
        assert_eq!(limits.broken(&[9_000_000, 0, 9_000_000]), None);
    }
}
