use sha2::{Digest, Sha256};

use super::*;

const CPU: Cpu = Cpu(3920);
const MEMORY: Bytes = Bytes(14 << 30);

fn catalog() -> &'static Catalog {
    Catalog::of(Edition::December2026)
}

fn region(name: &str) -> &'static Region {
    catalog().region(name).unwrap()
}

fn machine(name: &str, place: &str) -> Machine {
    catalog().machine(Some(name), Some(region(place)), false, CPU, MEMORY)
}

fn spot(name: &str, place: &str) -> Machine {
    catalog().machine(Some(name), Some(region(place)), true, CPU, MEMORY)
}

#[track_caller]
fn assert_near(value: f64, expected: f64) {
    assert!((value / expected - 1.0).abs() < 0.03, "{value} is not about {expected}");
}

/// Other figures would move components at an upgrade. They belong into a new edition.
#[test]
fn an_edition_never_changes() {
    let tables::Tables { providers, regions, families, factors, shapes, grids } = tables::DECEMBER_2026;
    let hash = Sha256::digest([providers, regions, families, factors, shapes, grids].concat());
    assert_eq!(hex::encode(hash), "9a7ed36519850dddd075eed505bac3ae704ac84ea92c0d676411b112aa4b4ca6");
}

#[test]
fn names_say_family_and_size() {
    for (name, provider, family, cpus, billed) in [
        ("m6i.large", "aws", "m6i", 2.0, 2.0),
        ("c7i-flex.12xlarge", "aws", "c7i-flex", 48.0, 48.0),
        ("m7i.metal-24xl", "aws", "m7i", 96.0, 96.0),
        ("e2-standard-4", "gcp", "e2-standard", 4.0, 4.0),
        ("c4-standard-288-lssd-metal", "gcp", "c4-standard-lssd", 288.0, 288.0),
        ("n2-custom-6-16384", "gcp", "n2-custom", 6.0, 6.0),
        ("custom-2-15360-ext", "gcp", "n1-custom", 2.0, 2.0),
        ("e2-custom-small-2048", "gcp", "e2-custom", 1.0, 0.5),
        ("standard_d4s_v5", "azure", "ds_v5", 4.0, 4.0),
        ("standard_e8-4ds_v5", "azure", "eds_v5", 4.0, 8.0),
        ("standard_m176ds-44_3_v3", "azure", "mds_3_v3", 44.0, 176.0),
        ("standard_nc24ads_a100_v4", "azure", "ncads_a100_v4", 24.0, 24.0),
    ] {
        let shape = Shape::parse(name).unwrap();
        assert_eq!(
            (shape.provider, shape.family.as_str(), shape.cpus, shape.billed),
            (provider, family, cpus, billed),
            "{name}"
        );
    }
}

#[test]
fn other_names_are_estimated_by_size() {
    let strange =
        ["", "k3s", "cpx31", "m6i.", "m6i.0xlarge", "m6i.99999999xlarge", "m99z.large", "größe-ä-4"];
    let cut = ["Standard_", "Standard_D", "Standard_D0s_v5", "e2-standard-", "e2-standard-0", "custom-4"];
    for name in strange.into_iter().chain(cut) {
        assert_eq!(catalog().machine(Some(name), None, false, CPU, MEMORY).basis, Basis::Size, "{name}");
    }
}

#[test]
fn well_known_types_cost_about_their_list_price() {
    assert_near(machine("m6i.xlarge", "eu-central-1").dollars, 0.23);
    assert_near(machine("e2-standard-4", "us-central1").dollars, 0.134);
    assert_near(machine("Standard_D4s_v5", "eastus").dollars, 0.192);
}

#[test]
fn a_known_type_ignores_allocatable_and_letter_case() {
    let tiny = catalog().machine(Some("standard_d4S_V5"), Some(region("eastus")), false, Cpu(1), Bytes(1));
    assert_eq!(tiny, machine("Standard_D4s_v5", "eastus"));
    assert_eq!(tiny.basis, Basis::Type);
}

#[test]
fn irregular_sizes_relate_to_the_regular_ones() {
    for (name, other, place, ratio) in [
        ("m6i.metal", "m6i.32xlarge", "us-east-1", 1.0),
        ("t3.micro", "t3.large", "us-east-1", 0.125),
        ("g5.48xlarge", "g5.24xlarge", "us-east-1", 2.0),
        ("e2-medium", "e2-standard-4", "us-central1", 0.25),
        ("e2-custom-4-16384", "e2-standard-4", "us-central1", 1.05),
        ("Standard_DS3_v2", "Standard_DS2_v2", "eastus", 2.0),
        ("Standard_E8-4ds_v5", "Standard_E8ds_v5", "eastus", 1.0),
    ] {
        assert_near(machine(name, place).dollars / machine(other, place).dollars, ratio);
    }
}

#[test]
fn gpus_cost_more_than_their_vcpus() {
    assert!(machine("g5.xlarge", "us-east-1").dollars > 4.0 * machine("m5a.xlarge", "us-east-1").dollars);
}

#[test]
fn a_type_without_a_region_has_the_price_of_the_base_region() {
    for (name, base) in [("m6i.xlarge", "us-east-1"), ("e2-small", "us-central1"), ("Standard_B2s", "eastus")]
    {
        assert_eq!(catalog().machine(Some(name), None, false, CPU, MEMORY), machine(name, base));
    }
}

#[test]
fn a_type_of_another_provider_is_unknown_in_a_region() {
    let estimate = machine("e2-standard-4", "eu-central-1");
    assert_eq!(estimate.basis, Basis::SizeAtProvider);
    assert_eq!(estimate, catalog().machine(None, Some(region("eu-central-1")), false, CPU, MEMORY));
}

#[test]
fn estimates_follow_size_and_region_and_are_never_free() {
    let dollars = |place: &str, cpu, memory| {
        catalog().machine(None, catalog().region(place), false, cpu, memory).dollars
    };
    let known = machine("m6i.xlarge", "eu-central-1").dollars;
    assert!((dollars("eu-central-1", CPU, MEMORY) / known - 1.0).abs() < 0.15);
    assert!(dollars("us-east-1", CPU, MEMORY) < dollars("eu-central-1", CPU, MEMORY));
    assert!(dollars("", CPU, MEMORY) < dollars("", Cpu(8000), MEMORY));
    assert!(dollars("", CPU, MEMORY) < dollars("", CPU, Bytes(32 << 30)));
    assert!(dollars("", Cpu(0), Bytes(0)) > 0.0);
}

#[test]
fn spot_is_cheaper_than_on_demand_in_every_region() {
    for place in catalog().regions.keys() {
        for name in ["m6i.xlarge", "e2-standard-4", "n2-standard-4", "Standard_D4s_v5"] {
            assert!(spot(name, place).dollars < machine(name, place).dollars, "{name} in {place}");
        }
    }
}

#[test]
fn spot_in_finland_is_cheaper_and_cleaner_than_frankfurt() {
    assert!(
        4.0 * spot("e2-standard-4", "europe-north1").dollars < machine("m6i.xlarge", "eu-central-1").dollars
    );
    assert!(4.0 * region("europe-north1").intensity < region("eu-central-1").intensity);
    assert_eq!((region("europe-north1").zone, region("eu-central-1").zone), ("FI", "DE"));
}

#[test]
fn providers_in_one_place_have_the_same_grid() {
    for (code, places) in [
        ("DE", ["eu-central-1", "europe-west3", "germanywestcentral"]),
        ("CA-QC", ["ca-central-1", "northamerica-northeast1", "canadaeast"]),
    ] {
        assert_eq!(places.map(|place| Some(region(place).intensity)), [catalog().country(code); 3]);
    }
}

#[test]
fn a_subdivision_has_its_own_grid_or_that_of_its_country() {
    assert!(10.0 * catalog().country("CA-QC").unwrap() < catalog().country("CA").unwrap());
    assert_eq!(catalog().country("DE-BY"), catalog().country("DE"));
    assert_eq!(catalog().country("ZZ-1"), None);
}

#[test]
fn arm_uses_less_power_than_intel() {
    assert!(machine("m6g.xlarge", "us-east-1").max_watts < machine("m6i.xlarge", "us-east-1").max_watts);
}

#[test]
fn every_row_is_plausible() {
    for (name, Family { rates, .. }) in catalog().families.values().flatten() {
        assert!(rates.cpu + rates.gpu > 0.0, "{name}");
        assert!(
            0.0 < rates.idle_watts && rates.idle_watts < rates.max_watts && rates.max_watts < 9.0,
            "{name}"
        );
    }
    for name in catalog().shapes.keys() {
        assert_eq!(catalog().machine(Some(*name), None, false, CPU, MEMORY).basis, Basis::Type, "{name}");
    }
    for region in catalog().regions.values() {
        assert!((1.0..1.3).contains(&region.pue) && (1.0..1000.0).contains(&region.intensity), "{region:?}");
    }
}
