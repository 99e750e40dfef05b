//! The catalog, machines of one's own, and signals that change with time.

use super::*;
use crate::documents::catalog::Edition;

const CATALOG: &str = "catalog: {edition: 2026-12}";

/// Returns a repository with further fields in the fleet, in the cluster `north` and in the signals. Each may be empty.
fn with(fleet: &str, cluster: &str, signals: &str) -> Repository {
    Repository::good()
        .replace("fleet.yaml", "spec: {}", &format!("spec: {{{fleet}}}"))
        .append("clusters/north.yaml", &format!("  {cluster}\n"))
        .append("signals/prices.yaml", &format!("  {signals}\n"))
}

fn series(rate: &str, name: &str, step: &str, values: &str) -> String {
    format!("{{rate: {rate}, for: {name}, start: 2026-11-21T18:00:00Z, step: {step}, values: [{values}]}}")
}

fn grids(regions: &[&str]) -> String {
    let entries: Vec<String> =
        regions.iter().map(|name| format!("{{region: {name}, gramsPerKwh: 9}}")).collect();
    format!("gridIntensity: [{}]", entries.join(", "))
}

/// Asserts that there is one finding or note, and that its line of severity, pointer, message and help has these parts.
#[track_caller]
fn says(repository: &Repository, start: &str, words: &str) {
    let all = outside_of_applications(repository);
    let [found] = &all[..] else { panic!("expected {start}: {all:#?}") };
    let line = format!("{:?} {} {}", found.severity, found.pointer, found.line());
    assert!(line.starts_with(&format!("{start} ")) && line.contains(words), "{line}");
    assert!(found.place.is_some(), "{line}");
}

#[track_caller]
fn is_silent(repository: &Repository) {
    assert_eq!(outside_of_applications(repository), []);
}

fn outside_of_applications(repository: &Repository) -> Vec<Diagnostic> {
    let Checked { findings, notes, .. } = repository.check();
    findings.into_iter().chain(notes).filter(|found| found.application.is_none()).collect()
}

#[test]
fn all_fields_of_rates_are_read_without_quotes() {
    let repository = with(
        "catalog: {edition: 2026-12, currency: EUR, perDollar: 0.9}, currency: EUR, moves: {payback: 1h}",
        "country: NO\n  gridZone: NO-NO1\n  power: {idleWatts: 3, maxWatts: 7}\n  pue: 1\n  discount: 0.3\n  \
         electricity: {zone: NO1, surcharge: 0.18}",
        &format!(
            "electricity: [{{zone: NO1, price: -0.01}}]\n  series: [{}, {}]",
            series("electricity", "NO1", "15m", "0.1, null, -0.2"),
            series("gridIntensity", "NO", "1s", "0, 30"),
        ),
    );
    is_silent(&repository);
    let revision = repository.check().revision;
    assert_eq!(revision.fleet.catalog.unwrap().edition, Edition::December2026);
    assert_eq!(revision.clusters["north"].spec.country.as_deref(), Some("NO"));
    let values = &revision.signals["signals/prices.yaml"].spec.series[0].series.values;
    assert_eq!(*values, [Some(0.1), None, Some(-0.2)]);
}

#[test]
fn wrong_settings_of_the_fleet_say_what_to_write() {
    for (fleet, start, words) in [
        ("catalog: {edition: 2026-12, currency: EUR}", "Error /spec/catalog", "`perDollar`"),
        ("catalog: {edition: 2026-12}, currency: EUR", "Error /spec/catalog", "`perDollar`"),
        (
            "catalog: {edition: 2026-12, currency: USD}, currency: EUR",
            "Error /spec/catalog/currency",
            "`EUR`",
        ),
        ("catalog: {edition: 2026-12, perDollar: 0.9}", "Warning /spec/catalog/perDollar", "`currency`"),
        ("catalog: {edition: 2026-12, currency: usd}", "Error /spec/catalog/currency", "write `USD`"),
        ("catalog: {edition: 2027-12}", "Error /spec/catalog/edition", "upgrade"),
        ("currency: Euro", "Error /spec/currency", "such as `EUR`"),
        ("moves: {payback: 0s}", "Error /spec/moves/payback", "longer than zero"),
        ("moves: {payback: 24h}", "Error /spec/moves/payback", "`horizon`"),
    ] {
        says(&with(fleet, "", ""), start, words);
    }
}

#[test]
fn a_cost_reference_in_dollars_is_noticed_in_another_currency() {
    let fleet = |rate: &str, cost: &str| {
        let catalog = format!("catalog: {{edition: 2026-12, currency: JPY, perDollar: {rate}}}");
        with(&format!("{catalog}, references: {{cost: {cost}}}"), "", "")
    };
    says(&fleet("150", "0.015"), "Warning /spec/catalog/perDollar", "`cost: 2.25`");
    is_silent(&fleet("150", "2.25"));
    is_silent(&fleet("0.9", "0.015"));
    let found = outside_of_applications(&fleet("0,9", "0.015"));
    assert!(found.iter().any(|found| found.line().contains("decimal comma")), "{found:#?}");
}

#[test]
fn wrong_settings_of_a_cluster_say_what_to_write() {
    for (cluster, start, words) in [
        ("country: de", "Error /spec/country", "write `DE`"),
        ("country: Germany", "Error /spec/country", "such as `DE`"),
        ("country: UK", "Warning /spec/country", "`GB`"),
        ("country: EN", "Warning /spec/country", "ISO 3166"),
        ("gridZone: DK DK1", "Error /spec/gridZone", "`DK-DK1`"),
        ("power: {idleWatts: 7, maxWatts: 3}", "Error /spec/power/maxWatts", "`idleWatts`"),
        ("electricity: {}", "Error /spec/electricity", "`price: 0.32`"),
        ("electricity: {price: 0.3, surcharge: 0.1}", "Error /spec/electricity", "`zone`"),
        ("electricity: {price: 32}", "Warning /spec/electricity/price", "cents"),
        ("discount: 0.3", "Warning /spec/discount", "`catalog: {edition: 2026-12}`"),
    ] {
        says(&with("currency: EUR", cluster, ""), start, words);
    }
    is_silent(&with("currency: JPY", "electricity: {price: 32}", ""));
}

#[test]
fn wrong_series_say_what_to_write() {
    let good = series("price", "north", "1h", "1, 2");
    for (all, start, words) in [
        (series("price", "north", "500ms", "1"), "Error /spec/series/0/step", "at least 1s"),
        (series("price", "north", "1h", "1, -1, -2"), "Error /spec/series/0/values/1", "`null`"),
        (series("gridIntensity", "de", "1h", "-1"), "Error /spec/series/0/values/0", "`null`"),
        (series("electricity", "DE-LU", "1h", "-1e300"), "Error /spec/series/0/values/0", "out of range"),
        (series("electricity", "DE-LU", "1h", "8, 85"), "Warning /spec/series/0/values/1", "MWh"),
        (series("price", "north", "1h", "null"), "Warning /spec/series/0/values", "gaps"),
        (series("price", "norht", "1h", "1"), "Warning /spec/series/0/for", "did you mean `north`?"),
        (series("electricity", "de", "1h", "1"), "Warning /spec/series/0/for", "bidding zone"),
        (format!("{good}, {good}"), "Error /spec/series/1/start", "overlaps"),
    ] {
        says(&with("currency: EUR", "electricity: {zone: DE-LU}", &format!("series: [{all}]")), start, words);
    }
    let infinite = format!("series: [{}]", series("price", "north", "1h", ".inf"));
    assert!(with("", "", &infinite).check().refused);
    let later = good.replace("T18", "T20");
    is_silent(&with("", "", &format!("series: [{later}, {good}]")));
    let ended = format!("validUntil: 2026-11-21T19:00:00Z\n  series: [{later}]");
    says(&with("", "", &ended), "Warning /spec/series/0/start", "`validUntil`");
    let twice = "electricity: [{zone: FR, price: 0.1}, {zone: FR, price: 0.2}]";
    says(&with("", "electricity: {zone: FR}", twice), "Error /spec/electricity/1/zone", "second entry");
}

#[test]
fn a_table_may_have_regions_that_no_cluster_has() {
    const FIRST: &str = "Warning /spec/gridIntensity/0/region";
    is_silent(&with("", "", &grids(&["us-east-1", "de", "eu-west-1"])));
    says(&with("", "", &grids(&["us-east-1", "eu-north-1", "eu-west-1"])), FIRST, "nor any other");
    says(&with("", "", &grids(&["ess", "de"])), FIRST, "did you mean `es`?");
    let slip = with("", "", &grids(&["us-east-1", "de", "ess"]));
    says(&slip, "Note /spec/gridIntensity/2/region", "did you mean `es`?");
    let trips = "roundTrips: [{between: [de, westeurope], latency: 9ms}, {between: [de, francecentral], latency: 9ms}]";
    is_silent(&with("", "", trips));
}

#[test]
fn with_the_catalog_regions_may_come_from_labels_of_nodes() {
    is_silent(&with(CATALOG, "", &grids(&["eu-central-1"])));
    is_silent(&with(CATALOG, "", &format!("series: [{}]", series("price", "eu-central-1", "1h", "1"))));
    says(&with(CATALOG, "", &grids(&["ess"])), "Note /spec/gridIntensity/0/region", "did you mean `es`?");
    let zone = "electricity: [{zone: FR, price: 0.1}]";
    says(&with(CATALOG, "", zone), "Warning /spec/electricity/0/zone", "bidding zone");
}
