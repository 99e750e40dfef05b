//! Claims whose volume is created for the first pod, as by most storage classes.

use super::*;

#[test]
fn a_component_at_zero_is_ready_without_a_volume() {
    let claim = json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "status": {"phase": "Pending"},
        "metadata": {"name": "album", "namespace": "shop"}});
    let workload = |replicas: u64| {
        json!({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "album", "namespace": "shop"},
            "spec": {"replicas": replicas}, "status": {"observedGeneration": 1, "replicas": replicas, "updatedReplicas": replicas,
                "readyReplicas": replicas, "availableReplicas": replicas, "conditions": [
                    {"type": "Available", "status": "True"}]}})
    };
    for (replicas, health) in [(0, Health::Ready), (1, Health::Reconciling)] {
        let mut state = State::default();
        state.adopt(release(
            1,
            vec![wanted("album", claim.clone()), wanted("album", workload(replicas))],
            &[],
        ));
        apply_all(&mut state, 1, 0);
        let status = &state.components(&Default::default())[0];
        assert_eq!(status.health, health, "{status:?}");
    }
}

#[test]
fn claims_are_unbound_until_one_of_them_has_had_a_volume() {
    let set = json!({"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": "db", "namespace": "shop"},
        "spec": {"volumeClaimTemplates": [{"metadata": {"name": "data"}}]}});
    let mut state = State::default();
    state.adopt(release(1, vec![wanted("db", set)], &[]));
    let mut unbound_with = |name: &str, claim: Value| {
        state.observe_dependent(
            &crate::lineage::core_object("PersistentVolumeClaim", "shop", name),
            Some(&claim),
        );
        state.unbound_claims().into_values().flatten().collect::<Vec<_>>()
    };
    assert_eq!(unbound_with("data-db-0", json!({"status": {"phase": "Pending"}})), ["data-db-0"]);
    assert!(
        unbound_with("data-db-1", json!({"spec": {"volumeName": "v"}, "status": {"phase": "Lost"}}))
            .is_empty()
    );
}
