//! Formats money for people: with its currency, and by the month where the hour would be a tiny number.

/// The hours of an average month, as cloud providers count them.
pub const HOURS_PER_MONTH: f64 = 730.0;

/// Smaller costs per hour are shown by the month. The console has the same limit.
const HOURLY_MIN: f64 = 0.01;

/// The period and currency of costs that stand side by side, and so must have the same unit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Unit<'a> {
    /// `None`: the fleet has no currency, and its prices are plain numbers.
    currency: Option<&'a str>,
    is_monthly: bool,
}

impl<'a> Unit<'a> {
    /// Returns the unit for these costs per hour: the month if one of them is too small for the hour.
    pub fn of(per_hour: impl IntoIterator<Item = f64>, currency: Option<&'a str>) -> Self {
        let is_monthly = per_hour.into_iter().any(|cost| cost != 0.0 && cost.abs() < HOURLY_MIN);
        Self { currency, is_monthly }
    }

    /// Formats a cost per hour in this unit, such as `1.28 USD/month`, or `1.28/month` without a currency.
    pub fn show(self, per_hour: f64) -> String {
        match self.is_monthly {
            true => monthly(per_hour, self.currency),
            false => format!("{}/h", amount(per_hour, self.currency)),
        }
    }
}

/// Formats a cost per hour by the month, such as `1.28 USD/month`.
pub fn monthly(per_hour: f64, currency: Option<&str>) -> String {
    format!("{}/month", amount(per_hour * HOURS_PER_MONTH, currency))
}

/// Formats an amount, such as `40,000 USD`, `1.28 EUR` or `0.0042`.
pub fn amount(value: f64, currency: Option<&str>) -> String {
    // Below a tenth, cents alone would leave fewer than two significant digits.
    let steps = [(999.995, 0), (0.1, 2), (0.01, 3), (0.001, 4), (0.0001, 5), (0.000_001, 6)];
    let decimals = steps.iter().find(|(least, _)| value.abs() >= *least).map(|(_, decimals)| *decimals);
    let number = match decimals {
        None => "0".to_owned(),
        Some(0) => grouped(&format!("{:.0}", value.abs())),
        Some(decimals) => format!("{:.decimals$}", value.abs()),
    };
    let sign = if value < 0.0 && decimals.is_some() { "-" } else { "" };
    match currency {
        Some(currency) => format!("{sign}{number} {currency}"),
        None => format!("{sign}{number}"),
    }
}

/// Puts commas between the thousands.
fn grouped(digits: &str) -> String {
    let groups: Vec<_> = digits.as_bytes().rchunks(3).rev().map(String::from_utf8_lossy).collect();
    groups.join(",")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_small_cost_is_shown_by_the_month() {
        let per_hour = |cost: f64, currency: Option<&str>| Unit::of([cost, 0.0], currency).show(cost);
        assert_eq!(per_hour(0.00175, Some("USD")), "1.28 USD/month");
        assert_eq!(per_hour(-0.00175, None), "-1.28/month");
        assert_eq!(per_hour(16.3884, Some("EUR")), "16.39 EUR/h");
    }

    #[test]
    fn costs_side_by_side_have_the_same_period() {
        assert_eq!(Unit::of([0.00175, -2.0], Some("USD")).show(2.0), "1,460 USD/month");
    }

    #[test]
    fn an_amount_has_cents_or_two_significant_digits_or_thousands() {
        let shown = [0.0, -1e-12, 0.042, 20.0, 999.999, -40_000.0, 2e6].map(|value| amount(value, None));
        assert_eq!(shown, ["0", "0", "0.042", "20.00", "1,000", "-40,000", "2,000,000"]);
    }
}
