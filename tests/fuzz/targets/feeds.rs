//! Answers of providers: whatever the leader takes from them has a bounded size, and can be read from the log again.

#![no_main]

use std::collections::BTreeSet;

use jiff::Timestamp;
use libfuzzer_sys::fuzz_target;
use qonnect_core::feeds::{Answer, Feed, Fetched, Provider, Update, Zones, begin};
use qonnect_schema::documents::series::Varying;

fuzz_target!(|bytes: &[u8]| {
    let now = Timestamp::from_second(1_800_000_000).expect("it is in 2027");
    let grids = ["DE", "GB", "GB-RG10"].map(|zone| (Varying::GridIntensity, zone.to_owned()));
    let asked: BTreeSet<_> = grids.into_iter().chain([(Varying::Electricity, "DE-LU".to_owned())]).collect();
    let zones = Zones { named: asked.clone(), asked, per_dollar: None };
    for provider in [Provider::EnergyCharts, Provider::GreatBritain, Provider::ElectricityMaps, Provider::Signals] {
        let mut fetched = Fetched::default();
        let (update, rounds) = begin(&[Feed::new(provider)], &zones, &fetched, &BTreeSet::new(), now);
        fetched.apply(&update);
        for mut round in rounds {
            while let Some(request) = round.next_request() {
                round.answered(&request, Answer::Body(bytes.to_vec()), now);
            }
            let update = round.end(&fetched, now);
            let written = serde_json::to_vec(&update).expect("an update has a JSON form");
            assert_eq!(serde_json::from_slice::<Update>(&written).expect("it can be read again"), update);
            fetched.apply(&update);
        }
        assert!(fetched.series().values().flat_map(|named| named.values()).all(|feed| feed.series.values.len() < 1_003));
    }
});
