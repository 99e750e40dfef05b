//! What the leader takes from a `Signals` document.

use super::*;

#[test]
fn a_price_that_cannot_be_right_in_the_currency_of_the_fleet_is_a_gap_with_a_cause() {
    let series =
        json!({"rate": "electricity", "for": "FI", "start": at(START), "step": "1h", "values": [4, 110]});
    let spec = json!({
        "prices": [{"cluster": "a", "price": 5000}],
        "electricity": [{"zone": "DE-LU", "price": 110}],
        "series": [series],
    });
    let zones = [(Price, "a"), (Electricity, "DE-LU"), (Electricity, "FI")];
    for (fleet, counts) in [
        (json!({}), false),
        (json!({"currency": "EUR"}), false),
        (json!({"catalog": {"edition": "2026-12", "currency": "PLN", "perDollar": 2}}), false),
        (json!({"catalog": {"edition": "2026-12", "currency": "JPY", "perDollar": 150}}), true),
        (json!({"currency": "JPY"}), true),
    ] {
        let mut revision = revision();
        revision.fleet = serde_json::from_value(fleet.clone()).unwrap();
        let mut leader = Leader::new(&[Signals], &zones);
        leader.zones.per_dollar = Zones::of(&revision, &Default::default()).per_dollar;
        leader.run(4, &|_, _| document(spec.clone()));
        assert_eq!(zones.map(|(rate, zone)| leader.value(rate, zone).is_some()), [counts; 3], "{fleet}");
        let is_told = leader.knowledge.events.iter().any(|event| event.message.contains("not per MWh"));
        assert_eq!(is_told, !counts, "{fleet}");
    }
}

#[test]
fn the_time_and_the_source_of_a_document_are_shown_as_one_short_line_without_secrets() {
    let (mut leader, zone) = one_zone(Signals);
    let written = at(START - 30 * 24 * HOUR);
    let spec = json!({
        "source": format!("our\n<meter> {TOKEN} bearer-1 {}", "x".repeat(500)),
        "time": written,
        "gridIntensity": [{"region": "DE", "gramsPerKwh": 100}],
    });
    let all = json!({"apiVersion": "qonnect.io/v1alpha1", "kind": "Signals", "metadata": {"name": "a"}, "spec": spec});
    let mut round = leader.begin().pop().unwrap();
    round.hide("bearer-1".into());
    let request = round.next_request().unwrap();
    round.answered(&request, body(all), leader.now);
    let update = round.end(&leader.knowledge.feeds, leader.now);
    leader.record(update);
    let feed = leader.series(GridIntensity, zone).unwrap();
    assert_eq!((feed.time, feed.fetched), (Some(written), at(START)));
    assert_eq!(feed.source, format!("Signals at rates.test (our meter … … {})", "x".repeat(66)));
}
