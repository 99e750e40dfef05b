//! The checks that a cluster's folder of the deploy branch must pass: it is complete, meant for the cluster, and not
//! older than the last accepted one.
//!
//! Agents verify what they have read, and leads what they are about to publish, with the same function.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use crate::documents::release::{Mark, ReleaseSpec, ReleasedApplication};
use crate::manifest::{ObjectId, adopt_metadata, is_path_segment};
use crate::scope::is_namespace;
use crate::tree::{Entry, Tree};
use crate::{ComponentRef, Epoch, Release, layout, yaml};

/// The highest number of files in a cluster's folder: far more than leads render, and few enough for a small machine.
pub const FILES_MAX: usize = 20_000;
/// The most objects that one application may have on one cluster.
pub const OBJECTS_OF_ONE_MAX: usize = FILES_MAX / 4;
/// The largest file in bytes. A file holds one object, and etcd accepts 1.5 MiB.
pub const FILE_BYTES_MAX: u64 = 2 << 20;
/// The largest total size of a cluster's folder in bytes.
pub const TOTAL_BYTES_MAX: u64 = 64 << 20;

/// The application and component that an object belongs to. The namespace of an application belongs to no component.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Owner {
    pub application: Arc<str>,
    /// The name of the component. Empty for the namespace of the application.
    pub component: Arc<str>,
}

impl Owner {
    pub fn new(application: &str, component: &str) -> Self {
        Self { application: application.into(), component: component.into() }
    }

    pub fn to_ref(&self) -> ComponentRef {
        self.to_string().as_str().into()
    }

    pub fn is_namespace(&self) -> bool {
        self.component.is_empty()
    }
}

/// `bookinfo/reviews`, or `bookinfo` for its namespace.
impl fmt::Display for Owner {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.is_namespace() {
            true => f.write_str(&self.application),
            false => write!(f, "{}/{}", self.application, self.component),
        }
    }
}

/// An object that the release wants in the cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Desired {
    pub id: ObjectId,
    pub owner: Owner,
    /// Such as `v1` or `apps/v1`.
    pub api_version: Arc<str>,
    /// The object as JSON, exactly as it is sent. It is parsed only for comparisons, because the parsed form takes
    /// five times the memory.
    pub body: Arc<[u8]>,
    /// A hash of the file's bytes. For a namespace that several applications label, a hash of `body`.
    pub hash: Arc<str>,
    /// The hash of the manifest, while the agent has filled in something and so changed `hash`.
    pub unfilled: Option<Arc<str>>,
}

impl Desired {
    /// Replaces the object by one with what no release contains. `filled_in` identifies that, and is empty if there is nothing.
    pub fn fill_in(&mut self, object: &Value, filled_in: &str) {
        self.hash = self.unfilled.take().unwrap_or_else(|| self.hash.clone());
        if !filled_in.is_empty() {
            // Inventories store this form.
            let hash = format!("{}@{filled_in}", self.hash).into();
            self.unfilled = Some(std::mem::replace(&mut self.hash, hash));
        }
        self.body = object.to_string().into_bytes().into();
    }

    /// Parses the object.
    pub fn object(&self) -> Value {
        serde_json::from_slice(&self.body).expect("it was written by serde_json")
    }
}

/// A release that has passed all checks.
#[derive(Debug, Clone, PartialEq)]
pub struct Verified {
    pub spec: ReleaseSpec,
    /// The objects in the order of the release's components: called components come first.
    pub objects: Vec<Desired>,
    /// By namespace: the service account that its tenant has named.
    pub accounts: BTreeMap<String, String>,
}

impl Verified {
    /// Returns the mark that the agent keeps once it has accepted the release.
    pub fn mark(&self) -> Mark {
        Mark { epoch: self.spec.epoch, generation: self.spec.generation, digest: self.spec.digest.clone() }
    }
}

/// Why a folder is refused. The agent then changes nothing in its cluster.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    #[error("the folder of this cluster contains no release.yaml; nothing is changed")]
    Missing,
    #[error("{path} is a symlink or a submodule, which an agent never follows")]
    Link { path: String },
    #[error("{path} has {bytes} bytes, more than an agent accepts")]
    TooLarge { path: String, bytes: u64 },
    #[error("release.yaml cannot be read: {why}")]
    Unreadable { why: String },
    #[error(
        "the release is for cluster {named}, this agent serves {cluster}; check `cluster` in its configuration"
    )]
    OtherCluster { named: String, cluster: String },
    #[error(
        "the folder has digest {found}, its release says {wanted}: files are missing or were changed by hand"
    )]
    Digest { found: String, wanted: String },
    #[error("generation {found} is older than {held}, which was accepted before")]
    Generation { found: u64, held: u64 },
    #[error("generation {generation} was accepted before with another digest")]
    Ambiguous { generation: u64 },
    #[error("epoch {found} is older than {held}: a deposed leader wrote it")]
    Epoch { found: Epoch, held: Epoch },
    #[error("{path} is not a valid path for an object of this release")]
    Misplaced { path: String },
    #[error("application {application} has the namespace {namespace:?}, which cannot be part of an API path")]
    Namespace { application: String, namespace: String },
    #[error("{path} cannot be read: {why}")]
    Object { path: String, why: String },
    #[error("{id} is in the release twice, in {first} and {second}")]
    Twice { id: String, first: Owner, second: Owner },
}

/// Checks the folder of `cluster`, whose paths are relative to it, and returns the release or the reason to refuse it.
///
/// Objects whose files have not changed are taken from `before`, so that only changed ones are parsed.
///
/// An accepted folder is complete by its digest. It is not older than `held`, and has the same content if it has the
/// same generation.
pub fn verify(tree: &Tree, cluster: &str, held: &Mark, before: &[Desired]) -> Result<Verified, Refusal> {
    let files = files(tree)?;
    let release = files.get(layout::RELEASE).ok_or(Refusal::Missing)?;
    let release: Release = text(release)
        .and_then(|text| yaml::from_str(text).map_err(|error| error.to_string()))
        .map_err(|why| Refusal::Unreadable { why })?;
    if release.name() != cluster {
        return Err(Refusal::OtherCluster { named: release.metadata.name, cluster: cluster.into() });
    }
    let spec = release.spec;
    let found = layout::digest(files.iter().map(|(path, bytes)| (*path, *bytes)));
    if found != spec.digest {
        return Err(Refusal::Digest { found, wanted: spec.digest });
    }
    not_older(&spec, held)?;
    addressable(&spec)?;
    let before: BTreeMap<&str, &Desired> =
        before.iter().map(|object| (object.hash.as_ref(), object)).collect();
    let objects = objects(&files, &spec, &before)?;
    let accounts = accounts(&objects);
    Ok(Verified { spec, objects, accounts })
}

/// Reads one file of a folder in the same way as [`verify`]. The path is relative to the folder.
pub fn object(path: &str, bytes: &[u8]) -> Result<(Owner, ObjectId), Refusal> {
    let size = bytes.len() as u64;
    if size > FILE_BYTES_MAX {
        return Err(Refusal::TooLarge { path: path.into(), bytes: size });
    }
    read(path, bytes, &BTreeMap::new()).map(|desired| (desired.owner, desired.id))
}

/// Reads an object, or takes it from `before` if its file has not changed.
fn read(path: &str, bytes: &[u8], before: &BTreeMap<&str, &Desired>) -> Result<Desired, Refusal> {
    let misplaced = || Refusal::Misplaced { path: path.into() };
    let (owner, hash) = (owner(path).ok_or_else(misplaced)?, hash(bytes));
    let desired = match before.get(hash.as_str()) {
        Some(known) => Desired { owner, ..(*known).clone() },
        None => desired(bytes, owner, hash).map_err(|why| Refusal::Object { path: path.into(), why })?,
    };
    match desired.owner.is_namespace() && desired.id.kind != "Namespace" {
        true => Err(misplaced()),
        false => Ok(desired),
    }
}

fn not_older(spec: &ReleaseSpec, held: &Mark) -> Result<(), Refusal> {
    if spec.epoch < held.epoch {
        return Err(Refusal::Epoch { found: spec.epoch, held: held.epoch });
    }
    if spec.generation < held.generation {
        return Err(Refusal::Generation { found: spec.generation, held: held.generation });
    }
    if spec.generation == held.generation && spec.digest != held.digest && !held.digest.is_empty() {
        return Err(Refusal::Ambiguous { generation: spec.generation });
    }
    Ok(())
}

/// Checks that the namespaces can be part of an API path, because service accounts are addressed by them.
fn addressable(spec: &ReleaseSpec) -> Result<(), Refusal> {
    match spec.order.iter().find(|released| !is_path_segment(&released.namespace)) {
        Some(ReleasedApplication { application, namespace, .. }) => {
            Err(Refusal::Namespace { application: application.clone(), namespace: namespace.clone() })
        }
        None => Ok(()),
    }
}

fn files(tree: &Tree) -> Result<BTreeMap<&str, &[u8]>, Refusal> {
    tree.iter()
        .map(|(path, entry)| match entry {
            Entry::File(bytes) => Ok((path.as_str(), bytes.as_ref())),
            Entry::Link(_) => Err(Refusal::Link { path: path.clone() }),
            Entry::TooLarge(bytes) => Err(Refusal::TooLarge { path: path.clone(), bytes: *bytes }),
        })
        .collect()
}

fn text(bytes: &[u8]) -> Result<&str, String> {
    std::str::from_utf8(bytes).map_err(|error| error.to_string())
}

fn objects(
    files: &BTreeMap<&str, &[u8]>,
    spec: &ReleaseSpec,
    before: &BTreeMap<&str, &Desired>,
) -> Result<Vec<Desired>, Refusal> {
    let mut by_owner: BTreeMap<Owner, Vec<Desired>> = BTreeMap::new();
    for (path, bytes) in files.iter().filter(|(path, _)| **path != layout::RELEASE) {
        let desired = read(path, bytes, before)?;
        by_owner.entry(desired.owner.clone()).or_default().push(desired);
    }
    let mut all = Vec::new();
    for application in &spec.order {
        let components = application.components.iter().map(String::as_str);
        for component in std::iter::once("").chain(components) {
            let owner = Owner::new(&application.application, component);
            all.extend(by_owner.remove(&owner).unwrap_or_default());
        }
    }
    match by_owner.into_keys().next() {
        Some(owner) => Err(Refusal::Misplaced { path: format!("{owner}/") }),
        None => distinct(all),
    }
}

/// Returns the service accounts that namespaces name.
fn accounts(objects: &[Desired]) -> BTreeMap<String, String> {
    let namespaces = objects.iter().filter(|object| is_namespace(&object.id));
    let account = |namespace: &Desired| {
        let account =
            namespace.object()["metadata"]["annotations"][layout::SERVICE_ACCOUNT].as_str()?.to_owned();
        Some((namespace.id.name.clone(), account))
    };
    namespaces.filter_map(account).collect()
}

/// Checks that each object has one owner. Only a namespace may belong to several applications: the first one keeps it, with
/// the labels and annotations of all.
fn distinct(objects: Vec<Desired>) -> Result<Vec<Desired>, Refusal> {
    let mut positions: BTreeMap<ObjectId, usize> = BTreeMap::new();
    let mut kept: Vec<Desired> = Vec::with_capacity(objects.len());
    for object in objects {
        match positions.get(&object.id).map(|at| &mut kept[*at]) {
            None => {
                positions.insert(object.id.clone(), kept.len());
                kept.push(object);
            }
            Some(first) if is_namespace(&object.id) => share(first, &object),
            Some(first) => {
                let (first, second) = (first.owner.clone(), object.owner);
                return Err(Refusal::Twice { id: object.id.to_string(), first, second });
            }
        }
    }
    Ok(kept)
}

/// Adds the labels and annotations of the same namespace in another application. If both set one, the first value counts.
fn share(namespace: &mut Desired, other: &Desired) {
    if namespace.hash == other.hash {
        return;
    }
    let mut object = namespace.object();
    adopt_metadata(&mut object, &other.object());
    namespace.body = body(&object);
    namespace.hash = hash(&namespace.body).into();
}

/// Returns the owner of a file by its path: `<application>/namespace.yaml` or `<application>/<component>/<file>`.
fn owner(path: &str) -> Option<Owner> {
    let mut parts = path.split('/');
    let (application, second, third) = (parts.next()?, parts.next()?, parts.next());
    match (third, parts.next()) {
        (None, _) if second == layout::NAMESPACE => Some(Owner::new(application, "")),
        (Some(file), None) if !second.is_empty() && !file.is_empty() => Some(Owner::new(application, second)),
        _ => None,
    }
}

/// Returns sixteen hexadecimal digits, which are enough to distinguish the versions of one object.
fn hash(bytes: &[u8]) -> String {
    layout::digest([("", bytes)]).trim_start_matches("sha256:").chars().take(16).collect()
}

fn desired(bytes: &[u8], owner: Owner, hash: String) -> Result<Desired, String> {
    let mut object: Value = yaml::from_str(text(bytes)?).map_err(|error| error.to_string())?;
    let (Some(id), Some(api_version)) = (ObjectId::of(&object), object["apiVersion"].as_str()) else {
        return Err("it lacks apiVersion, kind or metadata.name".into());
    };
    if let Some(part) = parts(&id, api_version).find(|part| !is_path_segment(part)) {
        return Err(format!("{part:?} cannot be part of an API path"));
    }
    let api_version: Arc<str> = api_version.into();
    if id.group.is_empty() && id.kind == "Secret" {
        encode_string_data(&mut object);
    }
    Ok(Desired { api_version, id, owner, body: body(&object), hash: hash.into(), unfilled: None })
}

/// Turns `stringData` of a Secret into `data`, as the API server does.
///
/// Without this, the API server would keep keys of an earlier apply: `stringData` is never stored, so no field
/// manager owns its keys.
fn encode_string_data(secret: &mut Value) {
    let Some(fields) = secret.as_object_mut() else { return };
    match fields.remove("stringData") {
        Some(Value::Object(texts)) if texts.values().all(Value::is_string) => {
            let data = fields.entry("data").or_insert_with(|| Value::Object(Map::new()));
            if data.is_null() {
                *data = Value::Object(Map::new());
            }
            if let Value::Object(data) = data {
                let encoded = |text: &Value| BASE64.encode(text.as_str().unwrap_or_default()).into();
                data.extend(texts.iter().map(|(key, text)| (key.clone(), encoded(text))));
            }
        }
        // The API server reports what is wrong with it.
        Some(other) => drop(fields.insert("stringData".into(), other)),
        None => {}
    }
}

/// Returns the bytes that are sent for an object.
pub fn body(object: &Value) -> Arc<[u8]> {
    escaped(object.to_string()).into_bytes().into()
}

/// Escapes characters that JSON allows and YAML folds or refuses, because the API server reads applied objects as YAML.
fn escaped(json: String) -> String {
    let is_special = |c: char| matches!(c, '\u{7f}'..='\u{9f}' | '\u{2028}' | '\u{2029}' | '\u{feff}');
    if !json.contains(is_special) {
        return json;
    }
    json.chars().map(|c| if is_special(c) { format!("\\u{:04x}", c as u32) } else { c.into() }).collect()
}

/// Returns the parts of an object's API path that come from the manifest. The kind is left out, because the API
/// server provides its resource name.
fn parts<'a>(id: &'a ObjectId, api_version: &'a str) -> impl Iterator<Item = &'a str> {
    let namespace = Some(&*id.namespace).filter(|namespace| !namespace.is_empty());
    api_version.splitn(2, '/').chain(namespace).chain([&*id.name])
}

#[cfg(test)]
mod tests;
