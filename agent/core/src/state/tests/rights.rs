//! New kinds, and the pod security of namespaces.

use qonnect_schema::documents::tenant::PodSecurity;
use qonnect_schema::layout::POD_SECURITY;

use super::*;

#[test]
fn a_kind_that_the_release_defines_may_take_a_moment() {
    let definition = json!({
        "apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition", "metadata": {"name": "lamps.example.org"},
        "spec": {"group": "example.org", "names": {"kind": "Lamp"}},
    });
    let object = |kind| json!({"apiVersion": "example.org/v1", "kind": kind, "metadata": {"name": "a", "namespace": "shop"}});
    let (lamp, robot) = (wanted("lamp", object("Lamp")), wanted("robot", object("Robot")));
    let mut state = State::default();
    state.adopt(release(1, vec![wanted("operator", definition), lamp.clone(), robot.clone()], &[]));

    state.failed(&robot.id, failure(NOT_SERVED), 0);
    assert_eq!(status_of(&state, "robot").0, Health::Stalled);
    let health = (0..5).map(|_| {
        state.failed(&lamp.id, failure(NOT_SERVED), 0);
        status_of(&state, "lamp").0
    });
    assert_eq!(health.collect::<Vec<_>>()[3..], [Health::Reconciling, Health::Stalled]);
}

#[test]
fn a_namespace_below_the_floor_causes_one_warning_after_a_restart() {
    let metadata = json!({"name": "shop", "labels": {POD_SECURITY: "privileged"}});
    let namespace = wanted("", json!({"apiVersion": "v1", "kind": "Namespace", "metadata": metadata}));
    let floor = Floor { level: Some(PodSecurity::Baseline), ..Floor::default() };
    let inventory = installed(vec![namespace.clone()]).inventory().clone();
    let mut state = State::new(inventory, Limits::default()).with_pod_security(floor);
    state.adopt(release(1, vec![namespace.clone()], &[]));

    state.observe(&namespace.id, &namespace.object());
    state.observe(&namespace.id, &namespace.object());

    let reasons: Vec<_> = state.take_notices().iter().map(|notice| notice.reason).collect();
    assert_eq!(reasons, ["PodSecurityDiffers"]);
    assert!(!state.has_to_apply(0), "what runs goes on");
}

#[test]
fn a_namespace_that_cannot_be_listed_keeps_only_its_own_objects() {
    let map = |namespace| {
        let metadata = json!({"name": namespace, "namespace": namespace});
        wanted("web", json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata}))
    };
    let mut state = installed(vec![map("closed"), map("open")]);
    state.list_begins("v1", "ConfigMap");
    state.list_skips("v1", "ConfigMap", "closed");
    state.list_ends("v1", "ConfigMap");
    assert_eq!(apply_all(&mut state, 2, 0), ["open"]);
}
