//! What samples compare the fleet with: the same components without moves.

use qonnect_core::knowledge::FirstPlaces;
use qonnect_core::placement;

use crate::scenario::world;

/// `shop/web` uses a quarter of a node.
const SHOP: &str = "
    clusters:
      a: {tier: fog, defaults: {price: 4, energy: 0.02}, nodes: [{name: n, cpu: 4, memory: 64Gi}]}
      b: {tier: fog, defaults: {price: 2, energy: 0.01}, nodes: [{name: n, cpu: 4, memory: 64Gi}]}
    apps:
      shop: {objectives: {cost: 1}, components: [{name: web, manifests: [w]}]}
";

/// Returns the cost and the energy for an hour that the move from `a` to `b` saves.
fn saved(scenario: &str) -> (f64, f64) {
    let (revision, snapshot) = world(&format!("{SHOP}    runs: {{shop/web: a}}"));
    let (_, first) = placement::sample(&revision, &snapshot, &FirstPlaces::new());
    let (revision, snapshot) = world(&format!("{scenario}    runs: {{shop/web: b}}"));
    let (sample, next) = placement::sample(&revision, &snapshot, &first);
    assert_eq!(next, first, "the first cluster counts again later");
    let (now, unmoved) = (sample.tiers["fog"], sample.unmoved.unwrap());
    (unmoved.cost - now.cost, unmoved.energy - now.energy)
}

#[test]
fn a_move_to_a_cheaper_cluster_is_a_saving() {
    assert_eq!(saved(SHOP).0, 0.5);
}

#[test]
fn a_component_could_not_have_stayed_on_a_lost_or_drained_cluster() {
    assert_eq!(saved(&format!("{SHOP}    states: {{a: {{status: Lost}}}}\n")), (0.0, 0.0));
    assert_eq!(saved(&SHOP.replace("a: {tier: fog,", "a: {tier: fog, drain: true,")), (0.0, 0.0));
}

#[test]
fn a_guessed_price_saves_no_money_but_known_watts_still_count() {
    let (cost, energy) = saved(&SHOP.replace("price: 4, ", ""));
    assert_eq!(cost, 0.0);
    assert!(energy > 0.0, "{energy}");
}
