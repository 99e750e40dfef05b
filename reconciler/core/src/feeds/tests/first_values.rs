//! Tests of zones for which a feed has not been asked yet.

use qonnect_schema::api::{RateKind, Trust};
use qonnect_schema::documents::catalog::Catalog;

use super::*;
use crate::placement;

/// Returns the trust in the grid intensity of a cluster in Germany, as the leader's plan has it.
fn trust(leader: &Leader) -> Trust {
    let mut revision = revision();
    revision.fleet.catalog = Some(Catalog::default());
    revision.clusters.values_mut().for_each(|cluster| cluster.spec.country = Some("DE".into()));
    let mut snapshot = leader.knowledge.snapshot();
    await_first_values(&leader.feeds, &leader.zones, &leader.knowledge.feeds, &mut snapshot.feeds);
    let mut rates = placement::rates(&revision, &snapshot).into_iter();
    rates.find(|rate| rate.rate == RateKind::GridIntensity).unwrap().trust
}

#[test]
fn the_catalog_moves_nothing_until_the_first_round_has_ended() {
    let mut leader = Leader::new(&[EnergyCharts], &[(GridIntensity, "DE")]);
    assert_eq!(trust(&leader), Trust::Stale);
    let round = leader.begin().pop().unwrap();
    assert_eq!(trust(&leader), Trust::Stale);
    let before = leader.knowledge.clone();
    leader.record(round.end(&before.feeds, leader.now));
    assert_eq!(trust(&leader), Trust::Estimate);
    assert!(leader.knowledge.calls_for_plan(&before));
}
