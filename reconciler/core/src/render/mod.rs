//! Renders the objects of one component for one cluster, as the files that the agent applies.
//!
//! Each file holds one object. The numbers of the files keep the order of the manifests. The same input gives the same bytes.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use jiff::Timestamp;
use qonnect_schema::documents::application::{Component, MoveStrategy, OnLost};
use qonnect_schema::layout::{LEASED, NAMESPACE, OWN_NAMESPACE, READY_WITHIN, RUNS_ONCE, SHARED, label};
use qonnect_schema::manifest::{ObjectId, adopt_metadata};
use qonnect_schema::revision::ApplicationSource;
use qonnect_schema::{Cluster, FleetSpec, yaml};
use serde_json::{Value, json};

use crate::connectivity::modes::Site;
use crate::connectivity::route::Routes;
use crate::moves::cron::Schedule;

mod object;
pub(crate) mod startup;
mod substitute;

pub(crate) use object::file_name;

/// Everything that the objects depend on besides the component itself.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Context<'a> {
    pub(crate) fleet: &'a FleetSpec,
    pub(crate) cluster: &'a Cluster,
    pub(crate) source: &'a ApplicationSource,
    pub(crate) routes: &'a Routes<'a>,
    /// The cluster-scoped kinds that `fleet.yaml` lists or the application defines.
    pub(crate) cluster_scoped: &'a [String],
    pub(crate) live: &'a Live,
}

impl Context<'_> {
    fn site(&self) -> Site<'_> {
        let Self { fleet, source, cluster, routes, live, .. } = self;
        Site { fleet, source, cluster: cluster.name(), routes: &routes.routes, revoked: &live.revoked }
    }
}

/// The state of running objects that changes how the objects are rendered.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Live {
    /// Names of the Jobs that have succeeded and do not run on this cluster.
    pub finished: BTreeSet<String>,
    /// The replicas that an autoscaler has set, by [`ObjectId::short`] of the workload.
    pub replicas: BTreeMap<String, u32>,
    /// The agent would delete an object of an unknown kind together with its claims.
    pub is_unguarded: bool,
    /// The state of each CronJob during a move, by name.
    pub schedules: BTreeMap<String, Schedule>,
    /// The probes to add, by [`ObjectId::short`] of the workload.
    pub probes: BTreeMap<String, startup::Probe>,
    /// The clusters whose older certificates the proxies refuse, with the time of their revocation.
    pub revoked: BTreeMap<String, Timestamp>,
}

/// Returns the files of a component by name.
pub(crate) fn component(component: &Component, context: &Context<'_>) -> BTreeMap<String, Arc<[u8]>> {
    let written = context.source.manifests_of(&component.name);
    let mut objects: Vec<Value> = written.iter().map(|manifest| object::copy(&manifest.object)).collect();
    objects.extend(context.site().component_objects(component));
    files(objects, |object| {
        if object::is_left_out(object, context.live) {
            return false;
        }
        context.site().adapt(object, component);
        object::scale(object, context.live);
        object::schedule(object, context.live);
        if let Some(probe) = ObjectId::of(object).and_then(|id| context.live.probes.get(&id.short())) {
            startup::add(object, *probe);
        }
        substitute::strings(object, component, context);
        object::place(object, context);
        object::label(object, context.source.application.name(), &component.name);
        object::keep_data(object, context.live);
        if component.strategy == MoveStrategy::Recreate {
            object::annotate(object, RUNS_ONCE);
        }
        if component.on_lost == OnLost::AfterLease {
            object::annotate(object, LEASED);
        }
        if let Some(limit) = component.ready_within
            && object["metadata"]["annotations"][READY_WITHIN].is_null()
        {
            object::annotate(object, (READY_WITHIN, &limit.to_string()));
        }
        true
    })
}

/// Returns the files of the objects that all components of an application share.
pub(crate) fn shared(context: &Context<'_>) -> BTreeMap<String, Arc<[u8]>> {
    let written = context.source.manifests_of(SHARED).iter();
    files(written.map(|manifest| manifest.object.clone()).collect(), |object| {
        substitute::strings(object, &Component::default(), context);
        object::place(object, context);
        object::label_shared(object, context.source.application.name());
        object::keep_data(object, context.live);
        true
    })
}

/// Returns the files of the routes, without those that belong to a component.
pub(crate) fn routes(context: &Context<'_>) -> BTreeMap<String, Arc<[u8]>> {
    let mut files = BTreeMap::new();
    for route in &context.routes.routes {
        let mut service = route.service.object.clone();
        substitute::strings(&mut service, route.component, context);
        object::place(&mut service, context);
        for mut object in context.site().shared_objects(route, &service) {
            object::label_shared(&mut object, context.source.application.name());
            files.insert(format!("{}.yaml", file_name(&object)), bytes(&object));
        }
    }
    files
}

/// Adapts the objects to their cluster, and returns their files. `adapt` returns false for an object to leave out.
fn files(objects: Vec<Value>, mut adapt: impl FnMut(&mut Value) -> bool) -> BTreeMap<String, Arc<[u8]>> {
    // At least two digits, and enough that the names sort like the numbers.
    let digits = objects.len().saturating_sub(1).to_string().len().max(2);
    let mut files = BTreeMap::new();
    // Objects keep their number when others are left out, so that their files do not change.
    for (number, mut object) in objects.into_iter().enumerate() {
        if adapt(&mut object) {
            files.insert(format!("{number:0digits$}-{}.yaml", object::file_name(&object)), bytes(&object));
        }
    }
    files
}

/// Returns the file of an application's namespace, with the labels and annotations that its manifests give it. Applications
/// may share it, so it names none of them.
pub(crate) fn namespace(context: &Context<'_>) -> (String, Arc<[u8]>) {
    let source = context.source;
    let mut object = json!({
        "apiVersion": "v1",
        "kind": "Namespace",
        "metadata": { "name": source.namespace(), "labels": { label::MANAGED_BY: label::QONNECT } },
    });
    for manifest in source.manifests_of(OWN_NAMESPACE) {
        let mut manifest = manifest.object.clone();
        substitute::strings(&mut manifest, &Component::default(), context);
        adopt_metadata(&mut object, &manifest);
    }
    (NAMESPACE.into(), bytes(&object))
}

/// Larger objects are written as JSON, in which a CustomResourceDefinition takes a third of the room: most of its YAML is
/// indentation. Agents read both.
const YAML_BYTES_MAX: usize = 1 << 20;

fn bytes(object: &Value) -> Arc<[u8]> {
    let text = yaml::to_string(object).expect("a JSON value with text for keys has a YAML form");
    let text = if text.len() > YAML_BYTES_MAX { format!("{object}\n") } else { text };
    text.into_bytes().into()
}

#[cfg(test)]
mod tests;
