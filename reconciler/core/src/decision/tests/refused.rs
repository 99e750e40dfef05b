//! An application that an agent would refuse does not hold up the others.

use super::*;

impl Fleet {
    fn held(&self) -> BTreeMap<String, String> {
        self.rendered.borrow().held().clone()
    }
}

fn map(name: &str, value: &str) -> serde_json::Value {
    json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name}, "data": {"value": value}})
}

#[test]
fn an_application_with_an_object_that_its_agent_would_refuse_stays_as_it_is_deployed() {
    let mut fleet = Fleet::running();
    let before = fleet.text("clusters/a/shop/db/00-configmap-db.yaml").to_owned();
    fleet.revision.applications.insert("shop".into(), application("shop", "2"));
    fleet.revision.applications.insert("bank".into(), application("bank", "2"));
    fleet.add("shop", map("a/b", "x"));
    fleet.publish(SAME).unwrap();
    assert_eq!(fleet.text("clusters/a/shop/db/00-configmap-db.yaml"), before);
    assert!(fleet.text("clusters/a/bank/db/00-configmap-db.yaml").contains("value: \"2\""));
    let why = fleet.held()["shop"].clone();
    assert!(why.contains("shop/db/01-configmap-a-b.yaml") && why.contains("mend this object"), "{why}");
    assert_eq!(fleet.decide(SAME), None, "that is published");

    fleet.revision.applications.insert("shop".into(), application("shop", "3"));
    fleet.publish(SAME).unwrap();
    assert_eq!(fleet.held(), BTreeMap::new());
    assert!(fleet.text("clusters/a/shop/db/00-configmap-db.yaml").contains("value: \"3\""));
}

#[test]
fn an_object_of_two_applications_stays_with_the_one_that_is_deployed() {
    let shared = |fleet: &mut Fleet, name: &str| {
        let source = Arc::make_mut(fleet.revision.applications.get_mut(name).unwrap());
        source.application.spec.namespace = Some("shared".into());
    };
    let mut fleet = Fleet::running();
    fleet.add("shop", map("one", "shop"));
    fleet.publish(SAME).unwrap();
    shared(&mut fleet, "shop");
    fleet.publish(SAME).unwrap();
    // `bank` is first by name, and its objects have the same names as those of `shop`.
    shared(&mut fleet, "bank");
    assert_eq!(fleet.decide(SAME), None);
    assert_eq!(fleet.held().keys().collect::<Vec<_>>(), ["bank"]);
    assert!(fleet.held()["bank"].contains("`shop`"), "{:?}", fleet.held());
}

#[test]
fn the_application_that_has_grown_most_stays_as_it_is_deployed_when_a_folder_is_too_large() {
    let mut fleet = Fleet::running();
    fleet.rendered.get_mut().verified.limits.bytes = 1 << 20;
    let large = "x".repeat(1 << 17);
    (0..9).for_each(|n| fleet.add("shop", map(&format!("m{n}"), &large)));
    fleet.revision.applications.insert("bank".into(), application("bank", "2"));
    fleet.publish(SAME).unwrap();
    assert!(fleet.held()["shop"].contains("a would have"), "{:?}", fleet.held());
    assert!(fleet.text("clusters/a/bank/db/00-configmap-db.yaml").contains("value: \"2\""));
    fleet.add("bank", map("huge", &"x".repeat(3 << 20)));
    fleet.decide(SAME);
    assert!(fleet.held()["bank"].contains("bytes"), "{:?}", fleet.held());
}

#[test]
fn an_application_that_is_too_large_for_the_fleet_is_held_alone() {
    let mut fleet = Fleet::running();
    fleet.rendered.get_mut().verified.limits.bytes_of_one = 1 << 20;
    let large = "x".repeat(1 << 17);
    (0..9).for_each(|n| fleet.add("shop", map(&format!("m{n}"), &large)));
    fleet.revision.applications.insert("bank".into(), application("bank", "2"));
    fleet.publish(SAME).unwrap();
    assert!(fleet.held()["shop"].contains("more than the 1 MiB"), "{:?}", fleet.held());
    assert!(fleet.text("clusters/a/bank/db/00-configmap-db.yaml").contains("value: \"2\""));
}

#[test]
fn equal_files_of_several_clusters_are_in_memory_once() {
    let mut fleet = Fleet::new();
    fleet.publish(&[("web", "a"), ("db", "b")]).unwrap();
    let namespace =
        |cluster: &str| &fleet.deployed.files[&format!("clusters/{cluster}/shop/{}", layout::NAMESPACE)];
    assert!(Arc::ptr_eq(namespace("a"), namespace("b")));
}
