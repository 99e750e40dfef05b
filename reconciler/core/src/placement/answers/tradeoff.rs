//! Says what mixed weights mean in money: the most that a plan pays to save a tonne of carbon or a kWh.
//!
//! A unit of each objective adds weight ÷ reference to a score. The ratio of two such factors is the price of one in the other.

use std::collections::BTreeMap;

use qonnect_schema::FleetSpec;
use qonnect_schema::api::Tradeoff;
use qonnect_schema::documents::application::Strategy;
use qonnect_schema::documents::catalog::DOLLAR;
use qonnect_schema::documents::fleet::References;
use qonnect_schema::revision::Revision;

const GRAMS_PER_TONNE: f64 = 1e6;

/// The `references.cost` in dollars with which a percent of cost equals a percent of energy or carbon on an ordinary node.
const FAIR_REFERENCE: f64 = 0.02;

/// With that reference equal weights pay 40,000 dollars for a tonne and 20 for a kWh. At more than twelve times that, cost hardly counts.
const DOLLARS_PER_TONNE_MAX: f64 = 500_000.0;
const DOLLARS_PER_KWH_MAX: f64 = 250.0;

/// Returns what the weights of all applications pay, once for those that pay the same.
pub(super) fn tradeoffs(revision: &Revision) -> Vec<Tradeoff> {
    let mut by_prices: BTreeMap<[Option<u64>; 2], Tradeoff> = BTreeMap::new();
    for one in revision.applications.keys().filter_map(|name| tradeoff(revision, name)) {
        let prices = [one.per_tonne, one.per_kwh].map(|price| price.map(f64::to_bits));
        let known = by_prices.entry(prices).or_insert(Tradeoff { applications: Vec::new(), ..one.clone() });
        known.applications.extend(one.applications);
    }
    let mut all: Vec<Tradeoff> = by_prices.into_values().collect();
    // Texts show only the first ones, so those that need a change come first.
    all.sort_by_key(|one| one.advice.is_empty());
    all
}

/// Returns what the weights of an application pay. `None` unless it weighs cost against energy or carbon.
pub fn tradeoff(revision: &Revision, application: &str) -> Option<Tradeoff> {
    let spec = &revision.applications.get(application)?.application.spec;
    let (weights, references) = (&spec.objectives, &revision.fleet.references);
    // Borda adds up ranks, which have no price.
    if spec.strategy != Strategy::Optimal || weights.cost <= 0.0 {
        return None;
    }
    let price = |weight: f64, reference: f64| {
        let price = weight / weights.cost * (references.cost / reference);
        (price > 0.0).then_some(price)
    };
    let per_tonne = price(weights.carbon, references.carbon).map(|per_gram| per_gram * GRAMS_PER_TONNE);
    let per_kwh = price(weights.energy, references.energy);
    (per_tonne.is_some() || per_kwh.is_some()).then(|| Tradeoff {
        applications: vec![application.into()],
        per_tonne,
        per_kwh,
        advice: advice(&revision.fleet, per_tonne, per_kwh).unwrap_or_default(),
    })
}

/// Returns what to change if a price is absurd.
fn advice(fleet: &FleetSpec, per_tonne: Option<f64>, per_kwh: Option<f64>) -> Option<String> {
    // Millions of an unknown currency may be little. Then only a reference that no user has chosen is suspect.
    let is_default = fleet.references.cost == References::default().cost;
    let dollar = fleet.exchange_rate(DOLLAR).or(is_default.then_some(1.0))?;
    let exceeds = |price: Option<f64>, max: f64| price.is_some_and(|price| price > max * dollar);
    if !exceeds(per_tonne, DOLLARS_PER_TONNE_MAX) && !exceeds(per_kwh, DOLLARS_PER_KWH_MAX) {
        return None;
    }
    let fair = (FAIR_REFERENCE * dollar * 1e6).round() / 1e6;
    Some(match fleet.references.cost > 2.0 * fair {
        true => format!("cost hardly counts: lower `references.cost` in fleet.yaml to about {fair}"),
        false => "cost hardly counts: raise its weight, or lower `references.cost` in fleet.yaml".into(),
    })
}
