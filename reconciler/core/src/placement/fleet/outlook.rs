//! How far the rates of a cluster can be relied on, and how they are expected to change.

use jiff::Timestamp;
use qonnect_schema::api::{RateKind, Trust};
use qonnect_schema::documents::series::Varying;

use super::nodes::SeenNode;
use crate::rates::{ClusterRates, MOMENTS_MAX, Rate, RateKinds};

/// The most types of nodes whose prices make up the forecast of a cluster.
const TYPES_MAX: usize = 16;

/// The rates of a cluster that are not known, on any of its nodes.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Doubts {
    pub(crate) estimated: RateKinds,
    pub(crate) guessed: RateKinds,
    pub(crate) stale: RateKinds,
    /// The guessed and stale ones that users have to be told about.
    pub(crate) unknown: RateKinds,
}

/// The rates that are expected from a time on.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Moment {
    /// In milliseconds since 1970.
    pub(crate) from: i64,
    /// The mean price of the nodes.
    pub(crate) price: f64,
    pub(crate) electricity: f64,
    pub(crate) intensity: f64,
    /// The rates that are guessed or stale then.
    pub(crate) unsure: RateKinds,
}

impl Doubts {
    /// Notes how far a rate can be relied on, and returns its value.
    pub(crate) fn note<T>(&mut self, kind: RateKind, rate: Rate<'_, T>) -> T {
        let add = |kinds: &mut RateKinds| *kinds = *kinds | RateKinds::of([kind]);
        match rate.trust {
            Trust::Known => {}
            Trust::Estimate => add(&mut self.estimated),
            Trust::Guess => add(&mut self.guessed),
            Trust::Stale => add(&mut self.stale),
        }
        if rate.is_unknown() {
            add(&mut self.unknown);
        }
        rate.value
    }

    /// Returns the rates that may cause no move.
    pub(crate) fn unsure(&self) -> RateKinds {
        self.guessed | self.stale
    }
}

/// Returns by how much the last known mean price, price of electricity and intensity were above those that stand in for them.
pub(crate) fn lapses(rates: &ClusterRates<'_>, types: &[(&SeenNode, u32)]) -> [f64; 3] {
    let (mut sum, mut nodes) = (0.0, 0.0);
    for (seen, count) in types.iter().take(TYPES_MAX) {
        let count = f64::from((*count).max(1));
        sum += count * rates.lapse(|then| Some(then.price(&seen.node, seen.is_declared, then.now)));
        nodes += count;
    }
    [
        sum / f64::max(nodes, 1.0),
        rates.lapse(|then| then.electricity(then.now)),
        rates.lapse(|then| Some(then.intensity(then.now))),
    ]
}

/// Returns the present rates and all that are expected; nothing if no change is. `types` has one node of each type, with their number.
pub(crate) fn outlook(rates: &ClusterRates<'_>, types: &[(&SeenNode, u32)]) -> Vec<Moment> {
    let steps = rates.steps(&[Varying::Price, Varying::Electricity, Varying::GridIntensity]);
    if steps.is_empty() {
        return Vec::new();
    }
    let price = |time: Timestamp| {
        let (mut doubts, mut sum, mut nodes) = (Doubts::default(), 0.0, 0.0);
        for (seen, count) in types.iter().take(TYPES_MAX) {
            let count = f64::from((*count).max(1));
            sum += count * doubts.note(RateKind::Price, rates.price(&seen.node, seen.is_declared, time));
            nodes += count;
        }
        (doubts, sum / f64::max(nodes, 1.0))
    };
    let fixed_price = rates.steps(&[Varying::Price]).is_empty().then(|| price(rates.now));
    let moment = |time: Timestamp| {
        let (mut doubts, price) = fixed_price.unwrap_or_else(|| price(time));
        let electricity =
            rates.electricity(time).map_or(0.0, |rate| doubts.note(RateKind::Electricity, rate));
        let intensity = doubts.note(RateKind::GridIntensity, rates.intensity(time));
        Moment { from: time.as_millisecond(), price, electricity, intensity, unsure: doubts.unsure() }
    };
    let mut moments: Vec<Moment> = std::iter::once(rates.now).chain(steps).map(moment).collect();
    // Later steps are cut off, so no gain may count on them.
    if let Some(last) = moments.get_mut(MOMENTS_MAX) {
        last.unsure = RateKinds::of(RateKind::ALL);
    }
    moments
}
