//! Checks the settings that choose prices, watts and carbon intensities, in `fleet.yaml` and `clusters/`.

use super::findings::{Findings, Origin};
use super::words::quoted;
use crate::FleetSpec;
use crate::documents::catalog::{Catalog, DOLLAR, EURO, Edition};
use crate::documents::cluster::ClusterSpec;
use crate::documents::own_machines::Electricity;

/// The codes of ISO 3166-1, and the usual one for Kosovo.
const COUNTRIES: &str = "AD AE AF AG AI AL AM AO AQ AR AS AT AU AW AX AZ BA BB BD BE BF BG BH BI BJ BL BM BN BO BQ BR BS \
    BT BV BW BY BZ CA CC CD CF CG CH CI CK CL CM CN CO CR CU CV CW CX CY CZ DE DJ DK DM DO DZ EC EE \
    EG EH ER ES ET FI FJ FK FM FO FR GA GB GD GE GF GG GH GI GL GM GN GP GQ GR GS GT GU GW GY HK HM \
    HN HR HT HU ID IE IL IM IN IO IQ IR IS IT JE JM JO JP KE KG KH KI KM KN KP KR KW KY KZ LA LB LC \
    LI LK LR LS LT LU LV LY MA MC MD ME MF MG MH MK ML MM MN MO MP MQ MR MS MT MU MV MW MX MY MZ NA \
    NC NE NF NG NI NL NO NP NR NU NZ OM PA PE PF PG PH PK PL PM PN PR PS PT PW PY QA RE RO RS RU RW \
    SA SB SC SD SE SG SH SI SJ SK SL SM SN SO SR SS ST SV SX SY SZ TC TD TF TG TH TJ TK TL TM TN TO \
    TR TT TV TW TZ UA UG UM US UY UZ VA VC VE VG VI VN VU WF WS XK YE YT ZA ZM ZW";

/// Currencies in which no market allows a kWh to cost more than [`KWH_PRICE_MAX`].
const STRONG_CURRENCIES: [&str; 4] = [DOLLAR, EURO, "GBP", "CHF"];
const KWH_PRICE_MAX: f64 = 10.0;

/// The `references.cost` that `qonnect init` writes, in dollars.
const COST_REFERENCE: f64 = 0.015;

/// An exchange rate beyond this factor changes which objective decides.
const FAR: f64 = 3.0;

pub(super) fn check_fleet(fleet: &FleetSpec, origin: Origin<'_>, findings: &mut Findings) {
    if let Some(catalog) = &fleet.catalog {
        check_catalog(catalog, fleet, origin, findings);
    }
    const PAYBACK: &str = "/spec/moves/payback";
    let horizon = fleet.moves.horizon;
    match fleet.moves.payback {
        Some(payback) if payback.0 == 0 => {
            findings
                .error(origin, "out-of-range", PAYBACK, "must be longer than zero")
                .help("write a time such as `1h`, or remove `payback`");
        }
        Some(payback) if payback >= horizon => {
            let message = format!("`payback` is {payback}, expected less than `horizon`, which is {horizon}");
            findings
                .error(origin, "out-of-range", PAYBACK, message)
                .help("shorten `payback`, or lengthen `horizon`: no move could pay off in time");
        }
        _ => {}
    }
}

fn check_catalog(catalog: &Catalog, fleet: &FleetSpec, origin: Origin<'_>, findings: &mut Findings) {
    let currency = fleet.currency().unwrap_or(DOLLAR);
    // The schema has reported a code that is not valid.
    if !is_code(currency, 3) {
        return;
    }
    if let Some(other) = fleet.currency.as_deref().filter(|other| is_code(other, 3) && *other != currency) {
        let message = format!("`{currency}` differs from the `currency` of the fleet, which is `{other}`");
        findings
            .error(origin, "invalid-value", "/spec/catalog/currency", message)
            .help("a fleet has one currency: remove one of the two");
        return;
    }
    if currency != DOLLAR && catalog.per_dollar.is_none() {
        let message =
            format!("the prices of the catalog are in `USD`, and those of the fleet in `{currency}`");
        findings
            .error(origin, "missing-field", "/spec/catalog", message)
            .help(format!("add `perDollar`: what one US dollar costs in `{currency}`"));
    }
    if let Some(rate) = catalog.per_dollar.filter(|rate| currency != DOLLAR && *rate > 0.0) {
        check_cost_reference(fleet.references.cost, rate, currency, origin, findings);
    }
    for (field, rate, from) in
        [("perDollar", catalog.per_dollar, DOLLAR), ("perEuro", catalog.per_euro, EURO)]
    {
        if currency == from && rate.is_some_and(|rate| rate != 1.0) {
            let message = format!("has no effect, because prices are in `{currency}`");
            findings
                .warning(origin, "no-effect", format!("/spec/catalog/{field}"), message)
                .help(format!("name your `currency`, or remove `{field}`"));
        }
    }
}

/// Warns of a reference that is nearer to the usual one in dollars than to that in the currency of the fleet.
fn check_cost_reference(cost: f64, rate: f64, currency: &str, origin: Origin<'_>, findings: &mut Findings) {
    let distance = |usual: f64| (cost / usual).ln().abs();
    let is_in_dollars = distance(COST_REFERENCE) < distance(COST_REFERENCE * rate).min(FAR.max(rate).ln());
    if is_in_dollars && !(1.0 / FAR..=FAR).contains(&rate) {
        let fitting: f64 = format!("{:.2e}", cost * rate).parse().unwrap_or(cost * rate);
        let message = format!(
            "`references.cost` is {cost}, which fits dollars: in `{currency}`, cost weighs {rate} times as much"
        );
        findings
            .warning(origin, "out-of-range", "/spec/catalog/perDollar", message)
            .help(format!("write `cost: {fitting}` in `references`"));
    }
}

/// Checks a cluster. `fleet` is `None` if errors may have hidden a part of it.
pub(super) fn check_cluster(
    spec: &ClusterSpec,
    fleet: Option<&FleetSpec>,
    origin: Origin<'_>,
    findings: &mut Findings,
) {
    if let Some(country) = spec.country.as_deref().and_then(|country| country.split('-').next())
        && is_code(country, 2)
        && !COUNTRIES.split(' ').any(|known| known == country)
    {
        let help = match country {
            "UK" => "write `GB`",
            "EL" => "write `GR`",
            _ => "write its code of ISO 3166, such as `DE`; the name of a grid belongs to `gridZone`",
        };
        let message = format!("no country has the code {}", quoted(country));
        findings.warning(origin, "unknown-value", "/spec/country", message).help(help);
    }
    if let Some(power) = spec.power.filter(|power| power.max_watts < power.idle_watts) {
        let message = format!("{} is less than `idleWatts`, which is {}", power.max_watts, power.idle_watts);
        findings
            .error(origin, "out-of-range", "/spec/power/maxWatts", message)
            .help("write the watts of a whole node that is fully used");
    }
    if let Some(electricity) = &spec.electricity {
        check_electricity(electricity, fleet, origin, findings);
    }
    if spec.discount.is_some() && fleet.is_some_and(|fleet| fleet.catalog.is_none()) {
        let edition = Edition::default();
        findings
            .warning(
                origin,
                "no-effect",
                "/spec/discount",
                "lowers only the prices of the catalog, which is off",
            )
            .help(format!("write `catalog: {{edition: {edition}}}` in `fleet.yaml`, or remove `discount`"));
    }
}

fn check_electricity(
    Electricity { price, zone, surcharge }: &Electricity,
    fleet: Option<&FleetSpec>,
    origin: Origin<'_>,
    findings: &mut Findings,
) {
    const AT: &str = "/spec/electricity";
    if zone.is_none() && surcharge.is_some() {
        findings
            .error(origin, "missing-field", AT, "`surcharge` adds to the price of a `zone`, which is missing")
            .help("name a bidding zone, such as `zone: DE-LU`, or write the whole price as `price`");
    } else if zone.is_none() && price.is_none() {
        findings
            .error(origin, "missing-field", AT, "has neither `price` nor `zone`")
            .help("write what a kWh costs, such as `price: 0.32`, or a bidding zone, such as `zone: DE-LU`");
    }
    for (field, money) in [("price", price), ("surcharge", surcharge)] {
        if let Some(money) = money.filter(|money| is_unlikely_for_kwh(money.0, fleet)) {
            warn_of_unit(money.0, format!("{AT}/{field}"), origin, findings);
        }
    }
}

/// Returns whether a price is probably in cents, or for a MWh.
pub(super) fn is_unlikely_for_kwh(price: f64, fleet: Option<&FleetSpec>) -> bool {
    let currency = fleet.and_then(FleetSpec::currency);
    price > KWH_PRICE_MAX && currency.is_some_and(|currency| STRONG_CURRENCIES.contains(&currency))
}

pub(super) fn warn_of_unit(price: f64, pointer: String, origin: Origin<'_>, findings: &mut Findings) {
    findings
        .warning(origin, "out-of-range", pointer, format!("{price} is very much for one kWh"))
        .help("divide cents by 100, and prices for a MWh by 1000");
}

/// Returns whether a text consists of so many capital letters.
pub(super) fn is_code(text: &str, letters: usize) -> bool {
    text.len() == letters && text.bytes().all(|byte| byte.is_ascii_uppercase())
}
