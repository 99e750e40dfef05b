//! Tests of the event about objectives that rest on guesses.

use qonnect_schema::units::Money;

use super::*;

/// Returns a commit whose applications weigh only cost, on a cluster with this price.
fn priced(commit: &str, applications: &[&str], price: Option<f64>) -> Event {
    let mut candidate = candidate(commit, applications);
    for source in candidate.revision.applications.values_mut() {
        Arc::make_mut(source).application.spec.objectives =
            serde_json::from_value(json!({"cost": 1})).unwrap();
    }
    candidate.revision.clusters.get_mut("fog").unwrap().spec.defaults.price = price.map(Money);
    Event::Candidate(candidate)
}

fn told(scene: &Scene) -> Vec<&str> {
    let events = scene.knowledge.events.iter().filter(|event| event.reason == "RatesUnknown");
    events.map(|event| event.message.as_str()).collect()
}

#[test]
fn an_objective_that_rests_on_a_guess_raises_one_event_with_the_line_to_write() {
    let mut scene = Scene::new();
    scene.lead_at(ONE);
    scene.on(priced("r1", &["shop"], Some(0.1)));
    scene.settle();
    assert!(told(&scene).is_empty());

    scene.on(priced("r2", &["shop"], None));
    scene.settle();
    scene.on(priced("r3", &["shop", "bank"], None));
    scene.settle();
    scene.on(Event::Deposed);
    scene.lead_at(TWO);
    scene.settle();
    assert!(scene.pushes.last().is_some_and(|push| push.starts_with("begin epoch 0.2")));
    let [message] = told(&scene)[..] else { panic!("{:?}", told(&scene)) };
    assert!(message.contains("write `defaults: {price: PER_NODE_HOUR}` in clusters/fog.yaml"), "{message}");
}
