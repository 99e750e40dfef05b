//! Which values can be right. Any other is in another unit, or a fault.

use qonnect_schema::FleetSpec;
use qonnect_schema::documents::catalog::{DOLLAR, EURO};
use qonnect_schema::documents::series::Varying;

/// Lignite emits about 1,200 gCO₂e per kWh.
const INTENSITY_MAX: f64 = 2000.0;

/// In dollars or euros per kWh. The European auctions end at less than half of it.
const KWH_PRICE_MAX: f64 = 20.0;

/// In dollars per hour. The largest machines of the clouds cost less than half of it.
const NODE_PRICE_MAX: f64 = 2000.0;

/// Currencies whose unit is worth about a dollar.
const LIKE_DOLLAR: [&str; 8] = [DOLLAR, EURO, "GBP", "CHF", "CAD", "AUD", "NZD", "SGD"];

/// What a dollar is taken to cost in a currency of unknown worth. It is high enough for the weakest in common use.
const PER_DOLLAR_MAX: f64 = 100_000.0;

/// Returns whether a value can be right. `per_dollar` is about what a dollar costs in the currency of a price.
pub(crate) fn is_plausible(rate: Varying, value: f64, per_dollar: f64) -> bool {
    match rate {
        // Providers write 0 where they have no value.
        Varying::GridIntensity => value > 0.0 && value <= INTENSITY_MAX,
        Varying::Electricity => value.abs() <= KWH_PRICE_MAX * per_dollar,
        Varying::Price => (0.0..=NODE_PRICE_MAX * per_dollar).contains(&value),
    }
}

/// Returns about what a dollar costs at most in a currency.
pub(crate) fn per_dollar_at_most(currency: &str) -> f64 {
    if LIKE_DOLLAR.contains(&currency) { 1.0 } else { PER_DOLLAR_MAX }
}

/// Returns about what a dollar costs in the currency of a fleet, if it names one.
pub(super) fn per_dollar(fleet: &FleetSpec) -> Option<f64> {
    let currency = fleet.currency()?;
    let known = fleet.exchange_rate(DOLLAR).or_else(|| fleet.exchange_rate(EURO));
    Some(known.unwrap_or_else(|| per_dollar_at_most(currency)))
}
