//! Verifies the folder of each cluster before it is published, with the rules of the agents.
//!
//! An agent refuses a whole folder for one object in it. So an application with such an object stays as it is deployed, and
//! the others are published.
//!
//! An application is verified again only when its files change. The limits on a whole folder are checked with sums over all
//! applications, which are kept up to date.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};

use qonnect_schema::folder::OBJECTS_OF_ONE_MAX;
use qonnect_schema::{folder, layout};

use super::deployed::under;
use super::{Deployed, RenderedFiles};

/// The verified applications, with the owners of all objects and the size of each cluster's folder.
#[derive(Debug, Default)]
pub(super) struct Verified {
    applications: BTreeMap<String, Known>,
    /// By the hash of an object and its cluster: the applications that have the object. Only one may have it.
    owners: BTreeMap<u64, BTreeSet<String>>,
    /// The hashes of the objects that more than one application has.
    twice: BTreeSet<u64>,
    /// The size of each cluster's folder.
    sizes: BTreeMap<String, Size>,
    pub(super) limits: Limits,
}

/// The most bytes that an application may have on all clusters together. Every push of it writes them into the deploy branch.
const BYTES_OF_ONE_MAX: usize = 128 << 20;

/// The largest folder that an agent accepts, without `release.yaml`, and the largest application.
#[derive(Debug, Clone, Copy)]
pub(super) struct Limits {
    files: usize,
    pub(super) bytes: u64,
    pub(super) bytes_of_one: usize,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            files: folder::FILES_MAX - 1,
            bytes: folder::TOTAL_BYTES_MAX - folder::FILE_BYTES_MAX,
            bytes_of_one: BYTES_OF_ONE_MAX,
        }
    }
}

#[derive(Debug)]
struct Known {
    files: RenderedFiles,
    /// The reason why the application cannot be published, with the remedy.
    fault: Option<String>,
    /// By the hash of an object and its cluster: the position of its file.
    objects: BTreeMap<u64, usize>,
    sizes: BTreeMap<String, Size>,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
struct Size {
    files: usize,
    bytes: u64,
}

impl Verified {
    /// Verifies the files of an application if they have changed.
    pub(super) fn take(&mut self, name: &str, files: &RenderedFiles) {
        let known = self.applications.get(name);
        if known.is_some_and(|known| std::sync::Arc::ptr_eq(&known.files, files) || known.files == *files) {
            return;
        }
        self.forget(name);
        let known = Known::read(files);
        for object in known.objects.keys() {
            let owners = self.owners.entry(*object).or_default();
            owners.insert(name.into());
            if owners.len() > 1 {
                self.twice.insert(*object);
            }
        }
        for (cluster, size) in &known.sizes {
            let sum = self.sizes.entry(cluster.clone()).or_default();
            (sum.files, sum.bytes) = (sum.files + size.files, sum.bytes + size.bytes);
        }
        self.applications.insert(name.into(), known);
    }

    /// Forgets the applications for which `keeps` is false.
    pub(super) fn retain(&mut self, keeps: impl Fn(&str) -> bool) {
        let gone: Vec<String> = self.applications.keys().filter(|name| !keeps(name)).cloned().collect();
        gone.iter().for_each(|name| self.forget(name));
    }

    fn forget(&mut self, name: &str) {
        let Some(known) = self.applications.remove(name) else { return };
        for object in known.objects.keys() {
            if let Some(owners) = self.owners.get_mut(object) {
                owners.remove(name);
                if owners.len() < 2 {
                    self.twice.remove(object);
                }
                if owners.is_empty() {
                    self.owners.remove(object);
                }
            }
        }
        for (cluster, size) in &known.sizes {
            if let Some(sum) = self.sizes.get_mut(cluster) {
                (sum.files, sum.bytes) = (sum.files - size.files, sum.bytes - size.bytes);
            }
        }
    }

    /// Returns the applications that must not be published, each with the reason and the remedy.
    ///
    /// Frozen applications are never among them: they stay as they are deployed anyway.
    pub(super) fn refused(&self, frozen: &BTreeSet<String>, deployed: &Deployed) -> BTreeMap<String, String> {
        let faults = self.applications.iter().filter_map(|(name, known)| {
            let fault = known.fault.as_ref().filter(|_| !frozen.contains(name))?;
            Some((name.clone(), fault.clone()))
        });
        // A faulty application is left out of the next attempt. Only then are the sums those that would be published.
        let mut refused: BTreeMap<String, String> = faults.collect();
        if !refused.is_empty() {
            return refused;
        }
        for object in &self.twice {
            refused.extend(self.clash(*object, frozen, deployed));
        }
        if !refused.is_empty() {
            return refused;
        }
        for (cluster, size) in &self.sizes {
            if size.files > self.limits.files || size.bytes > self.limits.bytes {
                refused.extend(self.too_much(cluster, *size, frozen, deployed));
            }
        }
        refused
    }

    /// Refuses one of the applications that have the same object. The application from which the object is deployed keeps
    /// it, or else the first by name.
    fn clash(&self, object: u64, frozen: &BTreeSet<String>, deployed: &Deployed) -> Option<(String, String)> {
        let file = |name: &String| {
            let known = &self.applications[name];
            let (path, bytes) = &known.files[known.objects[&object]];
            (path.as_str(), &**bytes)
        };
        let is_deployed = |name: &String| {
            let (path, bytes) = file(name);
            deployed.file(path) == Some(bytes)
        };
        let mut owners: Vec<&String> = self.owners.get(&object)?.iter().collect();
        owners.sort_by_key(|name| (!frozen.contains(*name), !is_deployed(name)));
        let (keeps, held) = (owners.first()?, owners.last()?);
        let (cluster, _) = split(file(held).0)?;
        let why = format!(
            "its object {} is on {cluster} already, as one of `{keeps}`; remove it from one of them, or rename it",
            file(held).0.rsplit('/').next().unwrap_or_default()
        );
        (!frozen.contains(*held)).then(|| ((*held).clone(), why))
    }

    /// Refuses the application that has grown most on a cluster whose folder is too large.
    fn too_much(
        &self,
        cluster: &str,
        size: Size,
        frozen: &BTreeSet<String>,
        deployed: &Deployed,
    ) -> Option<(String, String)> {
        let grown =
            self.applications.iter().filter(|(name, _)| !frozen.contains(*name)).map(|(name, known)| {
                let now = known.sizes.get(cluster).copied().unwrap_or_default();
                let folder = format!("{}/{name}/", layout::cluster_folder(cluster));
                let before = under(&deployed.files, &folder).fold(Size::default(), |sum, (_, bytes)| Size {
                    files: sum.files + 1,
                    bytes: sum.bytes + bytes.len() as u64,
                });
                let files = now.files.saturating_sub(before.files) as u64;
                let growth = if size.files > self.limits.files {
                    files
                } else {
                    now.bytes.saturating_sub(before.bytes)
                };
                (growth, name)
            });
        let (growth, name) = grown.max()?;
        let why = format!(
            "{cluster} would have {} objects of {} KiB together, and its agent takes no more than {} and {} KiB; \
             make them fewer or smaller, or send some of its components to other clusters",
            size.files,
            size.bytes >> 10,
            self.limits.files,
            self.limits.bytes >> 10
        );
        (growth > 0).then(|| (name.clone(), why))
    }
}

impl Known {
    fn read(files: &RenderedFiles) -> Self {
        let mut known =
            Self { files: files.clone(), fault: None, objects: BTreeMap::new(), sizes: BTreeMap::new() };
        for (at, (path, bytes)) in files.iter().enumerate() {
            let Some((cluster, file)) = split(path) else { continue };
            let size = known.sizes.entry(cluster.into()).or_default();
            (size.files, size.bytes) = (size.files + 1, size.bytes + bytes.len() as u64);
            match folder::object(file, bytes) {
                // Applications may share a namespace.
                Ok((owner, _)) if owner.is_namespace() => {}
                Ok((_, id)) => {
                    let mut hash = DefaultHasher::new();
                    (cluster, id).hash(&mut hash);
                    if known.objects.insert(hash.finish(), at).is_some() {
                        known.fault.get_or_insert_with(|| {
                            format!("{file} stands twice on {cluster}; mend this object")
                        });
                    }
                }
                Err(refusal) => {
                    known.fault.get_or_insert_with(|| {
                        format!("the agent of {cluster} would refuse it: {refusal}; mend this object")
                    });
                }
            }
        }
        known.fault = known.fault.take().or_else(|| known.excess());
        known
    }

    /// Returns why the application has too many objects.
    fn excess(&self) -> Option<String> {
        let (cluster, size) = self.sizes.iter().max_by_key(|(_, size)| size.files)?;
        (size.files > OBJECTS_OF_ONE_MAX).then(|| {
            format!(
                "it has {} objects on {cluster}, and an application may have {OBJECTS_OF_ONE_MAX}; divide it into several applications",
                size.files
            )
        })
    }
}

/// Splits a path into the cluster and the path within its folder.
fn split(path: &str) -> Option<(&str, &str)> {
    path.strip_prefix(layout::CLUSTERS)?.strip_prefix('/')?.split_once('/')
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;

    fn fault(clusters: usize, objects: usize, bytes: usize) -> Option<String> {
        let text = "x".repeat(bytes);
        let file = |cluster: usize, number: usize| {
            let object = format!(
                "{{apiVersion: v1, kind: ConfigMap, metadata: {{name: x{number}, namespace: shop}}, data: {{x: \"{text}\"}}}}"
            );
            (format!("clusters/{cluster}/shop/web/{number}.yaml"), object.into_bytes().into())
        };
        let files = (0..clusters).flat_map(|cluster| (0..objects).map(move |number| (cluster, number)));
        Known::read(&Arc::new(files.map(|(cluster, number)| file(cluster, number)).collect())).fault
    }

    #[test]
    fn an_application_has_a_limit_of_objects() {
        assert_eq!(fault(2, 10, 10), None);
        let many = fault(1, OBJECTS_OF_ONE_MAX + 1, 1).unwrap();
        assert!(many.contains("5001 objects on 0"), "{many}");
    }
}
