//! Checks an application: its document, its components and their manifests.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::findings::{Findings, Origin};
use super::fleet::Declared;
use super::manifests::Manifests;
use super::objects::Object;
use super::sources::{below, is_yaml};
use super::{components, document, kubernetes, tenants};
use crate::folder::OBJECTS_OF_ONE_MAX;
use crate::json_schema::Kind;
use crate::manifest::Manifest;
use crate::tree::{BYTES_MAX, DEPTH_MAX, Entry, FILES_MAX, Tree};
use crate::{Application, layout};

/// An application whose document could be read, even if there are findings.
#[derive(Debug)]
pub(super) struct Read {
    pub(super) application: Application,
    pub(super) manifests: Arc<BTreeMap<String, Vec<Manifest>>>,
    pub(super) objects: Vec<Object>,
    /// The cluster-scoped kinds that the application defines, as `Kind.group`.
    pub(super) defined: Vec<String>,
}

pub(super) fn read(
    tree: &Tree,
    name: &str,
    entry: Option<&Entry>,
    fleet: &Declared,
    findings: &mut Findings,
) -> Option<Read> {
    let folder = format!("{}/{name}", layout::APPLICATIONS);
    if tree.get(&folder) == Some(&Entry::LEFT_OUT) {
        let message = format!(
            "this folder is not read: it goes more than {DEPTH_MAX} folders deep, or it is the largest in a repository with more than \
             {FILES_MAX} files or {} MiB",
            BYTES_MAX >> 20
        );
        findings
            .file_error(Origin::document(&folder, Some(name)), "folder-too-large", message)
            .help("keep only `application.yaml` and manifests in it");
        return None;
    }
    if let Some(entry @ (Entry::Link(_) | Entry::TooLarge(_))) = tree.get(&folder) {
        document::bytes(entry, Origin::document(&folder, Some(name)), findings);
        return None;
    }
    let file = layout::application(name);
    let origin = Origin::document(&file, Some(name));
    let Some(entry) = entry else {
        missing(tree, &folder, origin, findings);
        return None;
    };
    let mut application: Application = document::read(Kind::Application, entry, origin, findings)?;
    document::check_name(application.name(), name, origin, findings);
    components::check(&application, fleet, origin, findings);
    let mut manifests = Manifests::new(tree, &folder, name, &application, fleet, findings);
    manifests.read();
    let Manifests { mut by_component, objects, defined, .. } = manifests;
    tenants::check(name, &mut application, &objects, &mut by_component, fleet, findings);
    kubernetes::check_custom(&by_component, &objects, fleet.spec.kubernetes, findings);
    count_objects(&by_component, origin, findings);
    Some(Read { application, manifests: by_component.into(), objects, defined })
}

/// Reports more objects than an application may have on one cluster. It is only a warning if its components can run on different ones.
fn count_objects(
    by_component: &BTreeMap<String, Vec<Manifest>>,
    origin: Origin<'_>,
    findings: &mut Findings,
) {
    let counts = by_component
        .iter()
        .filter(|(name, _)| !matches!(name.as_str(), layout::OWN_NAMESPACE | layout::SHARED));
    let counts: Vec<usize> = counts.map(|(_, manifests)| manifests.len()).collect();
    // Each cluster also gets the namespace and the shared objects.
    let common = 1 + by_component.get(layout::SHARED).map_or(0, Vec::len);
    let all = common + counts.iter().sum::<usize>();
    if all > OBJECTS_OF_ONE_MAX {
        let message = format!(
            "the application has {all} objects with its namespace, and may have {OBJECTS_OF_ONE_MAX} on one cluster"
        );
        let finding = match counts.iter().any(|count| common + count > OBJECTS_OF_ONE_MAX) {
            true => findings.error(origin, "too-many-objects", "/metadata/name", message),
            false => findings.warning(origin, "too-many-objects", "/metadata/name", message),
        };
        finding.help("divide it into several applications");
    }
}

/// Reports a folder without `application.yaml`. This must be a mistake, because an application is removed by removing
/// its folder.
fn missing(tree: &Tree, folder: &str, origin: Origin<'_>, findings: &mut Findings) {
    let finding =
        findings.file_error(origin, "no-application", format!("`{folder}/` has no `application.yaml`"));
    let lookalike = below(tree, folder)
        .filter_map(|(path, _)| path.strip_prefix(folder)?.strip_prefix('/'))
        .find(|file| is_yaml(file) && file.to_lowercase().starts_with("application"));
    match lookalike {
        Some(file) => finding.help(format!("rename `{file}`")),
        None => finding.help("to remove the application, remove its whole folder"),
    };
}
