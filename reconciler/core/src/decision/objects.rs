//! Renders the objects of all components for every cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use qonnect_schema::revision::ApplicationSource;
use qonnect_schema::{layout, scope};

use super::deployed::under;
use super::live::Reported;
use super::{Files, Input, Rendered, RenderedFiles, component_folder};
use crate::connectivity::node_ports::NodePorts;
use crate::connectivity::table;
use crate::copies::{AllCopies, Copies};
use crate::render::{self, Context};

/// Returns the files below `clusters/`, without the releases. Those of frozen applications are as they are deployed.
///
/// The error names the applications that are too large, each with the reason.
pub(super) fn render(
    input: &Input<'_>,
    (copies, node_ports): (&AllCopies, &BTreeMap<String, NodePorts>),
    rendered: &mut Rendered,
) -> Result<Files, BTreeMap<String, String>> {
    rendered.fit(input.revision, input.deployed);
    let bytes_max = rendered.verified.limits.bytes_of_one;
    let (mut all, mut refused) = (frozen(input), BTreeMap::new());
    for (name, source) in &input.revision.applications {
        if let Some(copies) = copies.get(name) {
            let node_ports = node_ports.get(name).cloned().unwrap_or_default();
            let reported = Reported::of(input, name, copies, node_ports);
            let render = |reported: &Reported| application(input, source, copies, reported, bytes_max);
            match rendered.files(source, copies, reported, render) {
                Ok(files) => drop(all.insert(name.clone(), files)),
                Err(why) => drop(refused.insert(name.clone(), why)),
            }
        }
    }
    if !refused.is_empty() {
        return Err(refused);
    }
    rendered.verified.retain(|name| all.contains_key(name));
    all.iter().for_each(|(name, files)| rendered.verified.take(name, files));
    Ok(all.values().flat_map(|files| files.iter().cloned()).collect())
}

/// Renders one application for all clusters that have a copy of one of its components, or a relay for one.
///
/// Stops at the cluster with which it exceeds `bytes_max`, so that a large one does not fill the memory.
fn application(
    input: &Input<'_>,
    source: &ApplicationSource,
    copies: &BTreeMap<String, Copies>,
    reported: &Reported,
    bytes_max: usize,
) -> Result<RenderedFiles, String> {
    let mut all: Vec<(String, Arc<[u8]>)> = Vec::new();
    let (mut contents, mut size) = (BTreeSet::<Arc<[u8]>>::new(), 0);
    let name = source.application.name();
    let (clusters, access) = (&input.revision.clusters, &reported.access);
    let node_ports = &|cluster: &str| reported.node_ports(cluster);
    for (cluster, routes) in table::compute(&table::Input { clusters, source, copies, access, node_ports }) {
        let Some((target, source)) = clusters.get(cluster).zip(input.revision.source(name, cluster)) else {
            continue;
        };
        let manifests = source.manifests.values().flatten().map(|manifest| &manifest.object);
        let cluster_scoped = scope::cluster_scoped(&input.revision.fleet.cluster_scoped, manifests);
        let context = Context {
            fleet: &input.revision.fleet,
            cluster: target,
            source,
            routes: &routes,
            cluster_scoped: &cluster_scoped,
            live: &reported.on(cluster),
        };
        let first = all.len();
        let (file, bytes) = render::namespace(&context);
        all.push((format!("{}/{name}/{file}", layout::cluster_folder(cluster)), bytes));
        if !routes.components.is_empty() {
            let folder = component_folder(cluster, name, layout::SHARED);
            let shared = render::shared(&context).into_iter();
            all.extend(shared.map(|(file, bytes)| (format!("{folder}/{file}"), bytes)));
        }
        let folder = component_folder(cluster, name, layout::SERVICES);
        let services = render::routes(&context).into_iter();
        all.extend(services.map(|(file, bytes)| (format!("{folder}/{file}"), bytes)));
        for component in &routes.components {
            let folder = component_folder(cluster, name, &component.name);
            let copies = copies.get(&component.name);
            let live = reported.live(input, source, (&component.name, copies), cluster);
            let files = render::component(component, &Context { live: &live, ..context }).into_iter();
            all.extend(files.map(|(file, bytes)| (format!("{folder}/{file}"), bytes)));
        }
        for (path, bytes) in &mut all[first..] {
            size += bytes.len();
            // Equal files share their bytes, with those of other clusters and with the deployed ones.
            let deployed = input.deployed.files.get(path.as_str()).filter(|deployed| **deployed == *bytes);
            if let Some(known) = contents.get(&**bytes).or(deployed).cloned() {
                *bytes = known;
            }
            contents.insert(bytes.clone());
        }
        if size > bytes_max {
            return Err(format!(
                "its objects have more than the {} MiB that an application may have on all clusters together; make them \
                 smaller, or send them to fewer clusters",
                bytes_max >> 20
            ));
        }
    }
    Ok(all.into())
}

/// Returns the deployed files of the frozen applications.
fn frozen(input: &Input<'_>) -> BTreeMap<String, RenderedFiles> {
    let clusters = input.deployed.clusters().collect::<Vec<_>>();
    let files = |application: &String| {
        let on_cluster = |cluster: &&str| {
            let folder = format!("{}/{application}/", layout::cluster_folder(cluster));
            let files = under(&input.deployed.files, &folder);
            files.map(|(path, bytes)| (path.to_owned(), Arc::clone(bytes))).collect::<Vec<_>>()
        };
        clusters.iter().flat_map(on_cluster).collect::<Vec<_>>()
    };
    input.frozen.iter().map(|name| (name.clone(), files(name).into())).collect()
}
