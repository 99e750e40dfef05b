//! Binds PersistentVolumeClaims and assigns addresses to load balancers, both at once.

use qonnect_schema::layout::SIMULATED;
use serde_json::json;

use super::workload::{MANAGER, write};
use crate::objects;
use crate::pointer::text;
use crate::state::State;
use crate::store::Key;

/// Creates the class by which agents know that this cluster takes claims and Ingresses of any class.
pub(super) fn create_class(state: &mut State) {
    let key = state.key("storageclasses.storage.k8s.io", "", "simulated");
    let write = write(state, &key).expect("storage classes are built in");
    let class = json!({
        "apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "provisioner": SIMULATED,
        "metadata": {"name": "simulated", "annotations": {SIMULATED: "true"}},
    });
    objects::create(state, &write, class)
        .inspect_err(|error| tracing::warn!(?error, "the storage class is not valid"))
        .ok();
}

pub(super) fn bind(state: &mut State, key: &Key) {
    let Some(claim) = state.store.get(key).cloned() else { return };
    if text(&claim.value, "/status/phase") == "Bound" {
        return;
    }
    let volume = format!("pvc-{}", claim.uid());
    state.edit(key, MANAGER, "", |claim| {
        claim["spec"]["volumeName"] = volume.into();
        claim["status"] = json!({
            "phase": "Bound",
            "accessModes": claim["spec"]["accessModes"],
            "capacity": claim["spec"]["resources"]["requests"],
        });
    });
}

pub(super) fn assign_load_balancer(state: &mut State, key: &Key) {
    let Some(service) = state.store.get(key).cloned() else { return };
    let balanced = text(&service.value, "/spec/type") == "LoadBalancer";
    let ingress = &service.value["status"]["loadBalancer"];
    if balanced == ingress.get("ingress").is_some() {
        return;
    }
    // The range 203.0.113.0/24 is reserved for documentation, so that no real machine answers.
    let number = text(&service.value, "/spec/clusterIP").rsplit('.').next().unwrap_or("1").to_owned();
    let status =
        if balanced { json!({"ingress": [{"ip": format!("203.0.113.{number}")}]}) } else { json!({}) };
    state.edit(key, MANAGER, "status", |service| service["status"]["loadBalancer"] = status);
}
