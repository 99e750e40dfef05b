//! What agents report that changes how objects are rendered: Jobs that have succeeded, replicas that an autoscaler has
//! set, and the handover of CronJobs.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use qonnect_schema::api::ComponentDetails;
use qonnect_schema::documents::fleet::Connectivity;
use qonnect_schema::manifest::{Manifest, ObjectId, scale_target};
use qonnect_schema::revision::ApplicationSource;
use qonnect_schema::{ComponentRef, kinds, yaml};
use serde_json::Value;

use super::deployed::under;
use super::{Input, component_folder};
use crate::connectivity::access::Access;
use crate::finished::{Finished, is_finished, is_job};
use crate::moves;
use crate::moves::Copies;
use crate::moves::cron::{self, Schedule};
use crate::node_ports::{self, NodePorts};
use crate::render::startup::{self, PROBED};
use crate::render::{Live, file_name};

/// What rendering one application depends on, beside its source: the reports of agents, and the chosen node ports.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Reported {
    finished: Finished,
    /// For each component that moves: the replicas that an autoscaler has given to the workloads of its old copy.
    scaled: BTreeMap<String, BTreeMap<String, u32>>,
    /// By component that moves and name of its CronJob: its state on the copy that callers use, and on the other one.
    schedules: BTreeMap<(String, String), (Schedule, Schedule)>,
    /// The clusters of the application with an agent that guards no custom resources.
    unguarded: BTreeSet<String>,
    /// How calls lead to and out of each cluster of the application, and of its relays.
    pub(super) access: BTreeMap<String, Access>,
    node_ports: NodePorts,
    /// The node ports that others hold, for each cluster of the application.
    refused: BTreeMap<String, BTreeSet<u16>>,
    /// The clusters that proxies refuse. Empty if the fleet has no proxies.
    revoked: BTreeMap<String, Timestamp>,
}

impl Reported {
    pub(super) fn of(
        input: &Input<'_>,
        application: &str,
        copies: &BTreeMap<String, Copies>,
        node_ports: NodePorts,
    ) -> Self {
        let scaled = copies.iter().filter_map(|(component, copies)| {
            let state = input.snapshot.clusters.get(copies.old.as_ref()?)?;
            let details = state.details.components.get(&ComponentRef::new(application, component))?;
            let ComponentDetails { scaled, succeeded: _, without_address: _, addresses: _ } = details;
            (!scaled.is_empty()).then(|| (component.clone(), scaled.clone()))
        });
        let clusters = copies.values().flat_map(|copies| copies.on.iter().chain([&copies.callers_use]));
        let unguarded = clusters.clone().filter(|cluster| {
            input.snapshot.clusters.get(*cluster).is_some_and(|state| state.has_older_agent())
        });
        let refused = clusters.clone().filter_map(|cluster| {
            let refused = &input.snapshot.clusters.get(cluster)?.details.refused_node_ports;
            (!refused.is_empty()).then(|| (cluster.clone(), refused.clone()))
        });
        let clusters = clusters.filter(|_| input.revision.fleet.connectivity != Connectivity::Variables);
        let access_of =
            |cluster: &String| (cluster.clone(), Access::of(input.revision, input.snapshot, cluster));
        let mut access: BTreeMap<String, Access> = clusters.map(access_of).collect();
        let relays: Vec<String> = access.values().filter_map(|access| access.relay.clone()).collect();
        access.extend(relays.iter().map(access_of));
        Self {
            access,
            unguarded: unguarded.cloned().collect(),
            schedules: schedules(input, application, copies),
            scaled: scaled.collect(),
            node_ports,
            refused: refused.collect(),
            revoked: match input.revision.fleet.connectivity == Connectivity::Tls {
                true => input.snapshot.revoked.clone(),
                false => BTreeMap::new(),
            },
            finished: input.snapshot.finished.get(application).cloned().unwrap_or_default(),
        }
    }

    /// Returns the node ports of the components that run on a cluster.
    pub(super) fn node_ports(&self, cluster: &str) -> Cow<'_, NodePorts> {
        match self.refused.get(cluster) {
            None => Cow::Borrowed(&self.node_ports),
            Some(refused) => Cow::Owned(node_ports::on_cluster(&self.node_ports, refused)),
        }
    }

    /// Returns the reported state that changes how all objects are rendered for a cluster.
    pub(super) fn on(&self, cluster: &str) -> Live {
        Live {
            is_unguarded: self.unguarded.contains(cluster),
            revoked: self.revoked.clone(),
            ..Live::default()
        }
    }

    /// Returns the reported state that changes how one component is rendered for one cluster.
    pub(super) fn live(
        &self,
        input: &Input<'_>,
        source: &ApplicationSource,
        (component, copies): (&str, Option<&Copies>),
        cluster: &str,
    ) -> Live {
        let manifests = source.manifests_of(component);
        let mut live = self.on(cluster);
        let deployed =
            |object: &Value| deployed(input, cluster, (source.application.name(), component), object);
        let old = copies.and_then(|copies| copies.old.as_deref()).filter(|old| *old != cluster);
        let scaled = self.scaled.get(component).filter(|_| old.is_some());
        for Manifest { object, .. } in manifests {
            let Some(id) = ObjectId::of(object) else { continue };
            if let Some((used, other)) =
                self.schedules.get(&(component.into(), id.name.clone())).filter(|_| id.is_cron_job())
            {
                let is_used = copies.is_some_and(|copies| copies.callers_use == cluster);
                live.schedules.insert(id.name.clone(), if is_used { *used } else { *other });
            }
            if kinds::pod_template(object).is_some()
                && gets_probe(input, (source.application.name(), component), object, (old, cluster))
                && let Some(probe) =
                    source.component(component).and_then(|spec| startup::probe(source, spec, object))
            {
                live.probes.insert(id.short(), probe);
            }
            // A Job keeps its object on the cluster where it ran, and with it its logs.
            if is_job(&id) && is_finished(&self.finished, component, object) && deployed(object).is_none() {
                live.finished.insert(id.name);
            } else if kinds::replicas(object).is_some() {
                // The replicas that a move has set stay after it. Without them the workload would fall back to its
                // manifest until the autoscaler acts again.
                let deployed = || deployed(object).and_then(replicas);
                let kept = if scaled.is_some() || is_autoscaled(source, &id) { deployed() } else { None };
                let old_copy = scaled.and_then(|scaled| scaled.get(&id.short()).copied());
                if let Some(replicas) = old_copy.max(kept) {
                    live.replicas.insert(id.short(), replicas);
                }
            }
        }
        live
    }
}

/// Returns whether a workload without a probe gets one on a cluster, to which it may be moving from `old`.
///
/// Adding or removing the probe restarts pods. So only a new copy gets it, and keeps it. On a renamed cluster the copy is not new.
fn gets_probe(
    input: &Input<'_>,
    component: (&str, &str),
    object: &Value,
    (old, cluster): (Option<&str>, &str),
) -> bool {
    let id = |cluster: &str| input.snapshot.clusters.get(cluster)?.details.cluster_id.as_ref();
    let former_name = old.filter(|old| id(old).is_some() && id(old) == id(cluster));
    let running = deployed(input, cluster, component, object)
        .or_else(|| deployed(input, former_name?, component, object));
    running.map_or(old.is_some(), |bytes| String::from_utf8_lossy(bytes).contains(PROBED.0))
}

/// Returns the next state of the CronJobs of all components that have two copies.
fn schedules(
    input: &Input<'_>,
    application: &str,
    copies: &BTreeMap<String, Copies>,
) -> BTreeMap<(String, String), (Schedule, Schedule)> {
    let Input { revision, plan, snapshot, releases, .. } = *input;
    let mut all = BTreeMap::new();
    for (component, copies) in copies {
        let Some(other) = copies.on.iter().find(|cluster| **cluster != copies.callers_use) else { continue };
        for object in revision.applications[application].objects(component) {
            let Some(id) = ObjectId::of(object).filter(ObjectId::is_cron_job) else { continue };
            let published = [&copies.callers_use, other].map(|cluster| {
                match deployed(input, cluster, (application, component), object).and_then(parsed) {
                    None => Schedule::Absent,
                    Some(object) if object["spec"]["suspend"] == true => Schedule::Suspended,
                    Some(_) => Schedule::Active,
                }
            });
            let standby = moves::Input { revision, plan, snapshot, releases }.standby(
                other,
                application,
                component,
                Some(&id.name),
            );
            all.insert((component.clone(), id.name), cron::next(published.into(), standby));
        }
    }
    all
}

/// Returns the published file of an object on a cluster.
fn deployed<'a>(
    input: &Input<'a>,
    cluster: &str,
    (application, component): (&str, &str),
    object: &Value,
) -> Option<&'a [u8]> {
    let (folder, name) =
        (format!("{}/", component_folder(cluster, application, component)), file_name(object));
    let mut files = under(&input.deployed.files, &folder);
    files.find(|(path, _)| is_file_of(&path[folder.len()..], &name)).map(|(_, bytes)| &**bytes)
}

pub(super) fn parsed(bytes: &[u8]) -> Option<Value> {
    yaml::from_str(std::str::from_utf8(bytes).ok()?).ok()
}

/// Returns whether a file holds the object with this [`file_name`]: `01-job-migrate.yaml` holds `job-migrate`, and
/// `01-configmap-job-migrate.yaml` does not.
fn is_file_of(file: &str, name: &str) -> bool {
    file.split_once('-').and_then(|(_, rest)| rest.strip_suffix(".yaml")) == Some(name)
}

/// Returns whether the application brings an autoscaler for a workload.
fn is_autoscaled(source: &ApplicationSource, id: &ObjectId) -> bool {
    let targets = source.manifests.values().flatten().filter_map(|manifest| scale_target(&manifest.object));
    targets.into_iter().any(|target| target.short() == id.short())
}

fn replicas(bytes: &[u8]) -> Option<u32> {
    let object = parsed(bytes)?;
    object.pointer(kinds::entry(&object)?.replicas.as_ref()?)?.as_u64()?.try_into().ok()
}
