//! What people are told while a provider fails, and what must not wait for it.

use super::*;

#[test]
fn a_zone_that_stays_stale_hides_neither_a_later_outage_nor_its_end() {
    let zones = ["DE", "FR", "PL", "SE"].map(|zone| (GridIntensity, zone));
    let mut leader = Leader::new(&[EnergyCharts], &zones);
    let without_germany: Server<'_> =
        &|url, now| if url.contains("country=de") { status(404, None) } else { healthy(url, now) };
    leader.run(30, &healthy);
    leader.run(6 * 60, without_germany);
    assert_eq!(leader.reasons(), ["FeedStale"]);
    leader.run(6 * 60, &|_, _| status(500, None));
    assert_eq!(leader.reasons(), ["FeedStale", "FeedStale"]);
    let message = &leader.knowledge.events[1].message;
    assert!(["FR", "PL", "SE", "status 500"].iter().all(|part| message.contains(part)), "{message}");
    leader.run(3 * 60, without_germany);
    assert_eq!(leader.reasons(), ["FeedStale", "FeedStale", "FeedFresh"]);
    let message = &leader.knowledge.events[2].message;
    assert!(message.contains("except for DE") && message.contains("status 404"), "{message}");
}

#[test]
fn causes_that_alternate_are_told_once_each() {
    let (mut leader, _) = one_zone(EnergyCharts);
    leader.run(30, &healthy);
    leader.run(48 * 60, &|_, now| status(if now / (2 * HOUR) % 2 == 0 { 500 } else { 401 }, None));
    assert_eq!(leader.reasons(), ["FeedStale", "FeedStale"]);
    assert_ne!(leader.knowledge.events[0].message, leader.knowledge.events[1].message);
}

#[test]
fn publish_counts_before_the_provider_answers() {
    let (mut leader, zone) = one_zone(EnergyCharts);
    leader.run(2, &healthy);
    let before = leader.series(GridIntensity, zone).unwrap();
    assert!(before.is_open);
    leader.feeds[0].publish = Some(false);
    leader.begin();
    assert_eq!(leader.series(GridIntensity, zone), Some(FeedSeries { is_open: false, ..before }));
}
