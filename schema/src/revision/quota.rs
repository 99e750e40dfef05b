//! Counts what applications request, and finds those that the quota of their tenant has no room for.

use std::collections::BTreeMap;

use serde_json::Value;

use super::clusters::clusters_max;
use crate::documents::application::Division;
use crate::documents::tenant::Quota;
use crate::manifest::{Manifest, ObjectId, scale_target};
use crate::scheduling::requests;
use crate::units::{Bytes, Cpu};
use crate::{Application, Cluster, Tenant, kinds};

mod bounds;
mod schedule;

pub use bounds::{UNBOUNDED, Unbounded, unbounded};

/// The code of findings about quotas.
pub const OVER_QUOTA: &str = "over-quota";

/// The way out of an exceeded quota.
pub const HELP: &str = "request less, or let the owner of the tenant raise its `quota`; Jobs count with their `parallelism`, \
                        autoscalers with their maximum, DaemonSets on every declared node, and `division: all` on every cluster";

/// The most replicas of a ScaledObject of KEDA that names no maximum.
const KEDA_REPLICAS_MAX: u64 = 100;

/// Thousandths of a CPU, bytes of memory, and the number of pods.
pub type Requested = [u64; 3];

/// What an application of a tenant requests.
#[derive(Debug, Clone, Copy)]
pub struct Demand<'a> {
    pub application: &'a str,
    /// With the version that runs. `None`: the application is new.
    pub runs: Option<Requested>,
    /// With the version that it should run.
    pub wants: Requested,
}

/// The result of [`admit`].
#[derive(Debug, Default)]
pub struct Admission {
    /// The applications that have to stay as they are, each with the reason.
    pub refused: Vec<(String, String)>,
    /// Says by what the tenant exceeds its quota even so.
    pub excess: Option<String>,
}

/// Admits new versions as long as the quota has room for what they add.
///
/// What runs counts first, then what these applications add, then new applications by name. A version that adds nothing is always admitted.
pub fn admit(tenant: &Tenant, mut demands: Vec<Demand<'_>>) -> Admission {
    let mut admission = Admission::default();
    let Some(quota) = tenant.spec.quota else { return admission };
    let adds = |demand: &Demand<'_>, part: usize| demand.wants[part] > demand.runs.unwrap_or_default()[part];
    demands.sort_by_key(|demand| {
        ((0..3).any(|part| adds(demand, part)), demand.runs.is_none(), demand.application)
    });
    let running = demands.iter().filter_map(|demand| demand.runs);
    let mut used =
        [0, 1, 2].map(|part: usize| running.clone().map(|runs| u128::from(runs[part])).sum::<u128>());
    for demand in &demands {
        let runs = demand.runs.unwrap_or_default();
        let sum =
            [0, 1, 2].map(|part: usize| used[part] - u128::from(runs[part]) + u128::from(demand.wants[part]));
        match (0..3).filter(|part| adds(demand, *part)).find_map(|part| exceeded(&quota, part, sum[part])) {
            None => used = sum,
            Some(what) => {
                let message =
                    format!("with this application, the tenant `{}` would request {what}", tenant.name());
                admission.refused.push((demand.application.to_owned(), message));
            }
        }
    }
    let excess = (0..3).find_map(|part| exceeded(&quota, part, used[part]));
    admission.excess = excess.map(|what| format!("the tenant `{}` requests {what}", tenant.name()));
    admission
}

/// Returns the most that the pods of an application can request on all clusters together.
///
/// What is [`unbounded`] counts once on each cluster.
pub fn requested(
    application: &Application,
    manifests: &BTreeMap<String, Vec<Manifest>>,
    clusters: &BTreeMap<String, Cluster>,
) -> Requested {
    let scalers: Vec<_> =
        manifests.values().flatten().filter_map(|manifest| scaler(&manifest.object)).collect();
    let mut sum: Requested = [0; 3];
    for component in &application.spec.components {
        let possible = bounds::possible(application, component, clusters);
        let copies = match component.is_divided() {
            true => {
                let possible = possible.len().max(1);
                u64::from(clusters_max(component, possible)).clamp(1, possible as u64)
            }
            false => 1,
        };
        let everywhere =
            component.replicas.as_ref().is_some_and(|replicas| replicas.division == Division::All);
        for Manifest { object, .. } in manifests.get(&component.name).into_iter().flatten() {
            let (Some(template), Some(id)) = (kinds::pod_template(object), ObjectId::of(object)) else {
                continue;
            };
            let is_divided = !everywhere && kinds::divisible_replicas(object).is_some();
            let written = match bounds::is_daemon_set(&id) {
                true => bounds::daemons(template, &possible, copies),
                false => pods(&id, object).saturating_mul(if is_divided { 1 } else { copies }),
            };
            // Each cluster gets the whole autoscaler.
            let scaled =
                scalers.iter().filter(|(target, _)| target.kind == id.kind && target.name == id.name);
            let count = scaled.map(|(_, most)| most.saturating_mul(copies)).fold(written, u64::max);
            let pod = requests(&template["spec"]);
            for (part, each) in sum.iter_mut().zip([pod.cpu.0, pod.memory.0, 1]) {
                *part = part.saturating_add(each.saturating_mul(count));
            }
        }
    }
    sum
}

/// Returns the workload that an autoscaler scales, and the most replicas that it gives it.
fn scaler(object: &Value) -> Option<(ObjectId, u64)> {
    let (target, spec) = (scale_target(object)?, &object["spec"]);
    let most = spec["maxReplicas"].as_u64().or(spec["maxReplicaCount"].as_u64());
    Some((target, most.unwrap_or(KEDA_REPLICAS_MAX)))
}

/// Returns how many pods a workload runs at once.
fn pods(id: &ObjectId, object: &Value) -> u64 {
    let of_job = |spec: &Value| {
        spec["parallelism"].as_u64().unwrap_or(1).min(spec["completions"].as_u64().unwrap_or(u64::MAX))
    };
    match (id.group.as_str(), id.kind.as_str()) {
        ("batch", "Job") => of_job(&object["spec"]),
        ("batch", "CronJob") => {
            of_job(&object["spec"]["jobTemplate"]["spec"]).saturating_mul(bounds::runs(object).unwrap_or(1))
        }
        _ => kinds::replicas(object).or(object["spec"]["replicas"].as_u64()).unwrap_or(1),
    }
}

/// Says by what a sum exceeds one part of a quota. Parts have the order of [`Requested`].
fn exceeded(quota: &Quota, part: usize, sum: u128) -> Option<String> {
    let sum = u64::try_from(sum).unwrap_or(u64::MAX);
    match part {
        0 => quota
            .cpu
            .filter(|most| sum > most.0)
            .map(|most| format!("{} of cpu, and its quota is {most}", Cpu(sum))),
        1 => {
            let most = quota.memory.filter(|most| sum > most.0)?;
            Some(format!("{} of memory, and its quota is {most}", Bytes(sum)))
        }
        _ => quota
            .pods
            .filter(|most| sum > u64::from(*most))
            .map(|most| format!("{sum} pods, and its quota is {most}")),
    }
}
