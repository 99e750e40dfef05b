//! Reads the files of a commit directly from its objects. Nothing is checked out, and links are not followed.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use git2::{ObjectType, OdbLookupFlags, Oid, Repository};
use qonnect_schema::tree::{
    BYTES_MAX, DEPTH_MAX, Entry, FILES_MAX, LISTED_FACTOR, Tree, application_folder, leave_out,
};
use qonnect_schema::{layout, yaml};

use crate::commit::find;
use crate::error::Error;

/// Limits for reading a tree. A file above `file_bytes` is marked as too large.
///
/// At the root of a commit, an application that is too deep is left out, and so are the largest ones if there are too many files or bytes.
/// Otherwise exceeding a limit is an error.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Limits {
    pub files: usize,
    pub file_bytes: u64,
    pub total_bytes: u64,
    /// The highest number of nested folders.
    pub depth: usize,
}

impl Default for Limits {
    fn default() -> Self {
        let file_bytes = yaml::Limits::MANIFESTS.bytes as u64;
        Self { files: FILES_MAX, file_bytes, total_bytes: BYTES_MAX, depth: DEPTH_MAX }
    }
}

const LINK: i32 = 0o120_000;

/// An entry of a commit that is not a folder, before its content is read.
pub(crate) struct Found {
    path: String,
    id: Oid,
    kind: Kind,
    /// True if it is in the folder of an application on the spec branch.
    of_application: bool,
}

impl Found {
    /// Returns the path by which [`leave_out`] finds the application. Files in other folders named `apps` have none.
    fn counted_path(&self) -> &str {
        if self.of_application { &self.path } else { "" }
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    File,
    Link,
    Submodule,
    /// The folder of an application that is not read.
    LeftOut,
}

/// The contents that were read last, by the id of the object. The next tree shares them, so that it only costs what has
/// changed.
#[derive(Default)]
pub(crate) struct Contents(BTreeMap<Oid, Arc<[u8]>>);

/// Chooses files and folders by their names. A folder is chosen with all that is below it.
pub type Wanted = fn(&str) -> bool;

/// Returns the entries below `folder`, with paths relative to it. If the folder does not exist, there are none. `wanted`
/// decides about the names directly in `folder`.
pub(crate) fn list(
    repository: &Repository,
    commit: &str,
    folder: &str,
    wanted: Wanted,
    limits: &Limits,
) -> Result<Vec<Found>, Error> {
    let mut start = find(repository, commit)?.tree()?;
    // `get_path` gives the same error for a folder that the commit does not have and for one that a damaged clone lacks.
    for name in folder.split('/').filter(|name| !name.is_empty()) {
        let entry = start.get_name(name).map(|entry| (entry.kind(), entry.id()));
        let Some((Some(ObjectType::Tree), id)) = entry else { return Ok(Vec::new()) };
        start = repository.find_tree(id)?;
    }
    let mut list = List::new(repository, limits, folder.is_empty());
    list.add(&start, "", limits.depth, wanted)?;
    list.fit()?;
    let left_out = |path| Found { path, id: start.id(), kind: Kind::LeftOut, of_application: false };
    // An application may have got further files after it was left out.
    list.found.retain(|found| {
        application_folder(found.counted_path()).is_none_or(|own| !list.left_out.contains(own))
    });
    list.found.extend(list.left_out.into_iter().map(left_out));
    Ok(list.found)
}

struct List<'a> {
    repository: &'a Repository,
    limits: &'a Limits,
    /// True if paths begin at the root of the commit.
    is_root: bool,
    found: Vec<Found>,
    left_out: BTreeSet<String>,
    /// The number of applications and their files so far, with those that were left out.
    listed: usize,
}

impl<'a> List<'a> {
    fn new(repository: &'a Repository, limits: &'a Limits, is_root: bool) -> Self {
        Self { repository, limits, is_root, found: Vec::new(), left_out: BTreeSet::new(), listed: 0 }
    }

    fn add(
        &mut self,
        folder: &git2::Tree<'_>,
        prefix: &str,
        depth_left: usize,
        wanted: Wanted,
    ) -> Result<(), Error> {
        for entry in folder {
            let name = String::from_utf8_lossy(entry.name_bytes());
            if !wanted(&name) {
                continue;
            }
            let (path, id) = (format!("{prefix}{name}"), entry.id());
            let kind = match entry.kind() {
                Some(ObjectType::Tree) => {
                    match self.is_root && prefix.strip_suffix('/') == Some(layout::APPLICATIONS) {
                        true => self.add_application(id, path, depth_left)?,
                        false => self.add_folder(id, &path, depth_left)?,
                    }
                    continue;
                }
                Some(ObjectType::Blob) if entry.filemode() == LINK => Kind::Link,
                Some(ObjectType::Blob) => Kind::File,
                _ => Kind::Submodule,
            };
            self.push(Found { path, id, kind, of_application: false })?;
        }
        Ok(())
    }

    fn add_folder(&mut self, id: Oid, path: &str, depth_left: usize) -> Result<(), Error> {
        let deeper = depth_left.checked_sub(1).ok_or_else(|| Error::Limit {
            what: format!("the depth of {path}"),
            limit: self.limits.depth as u64,
        })?;
        let folder = self.repository.find_tree(id)?;
        self.add(&folder, &format!("{path}/"), deeper, |_| true)
    }

    /// Adds the folder of an application, or leaves it out if it alone exceeds a limit.
    fn add_application(&mut self, id: Oid, path: String, depth_left: usize) -> Result<(), Error> {
        let mut own = List::new(self.repository, self.limits, false);
        let result = own.add_folder(id, &path, depth_left);
        self.listed += 1 + own.found.len();
        if self.listed > self.limits.files.saturating_mul(LISTED_FACTOR) {
            return Err(self.too_many());
        }
        match result {
            Ok(()) => {
                own.found.into_iter().try_for_each(|found| self.push(Found { of_application: true, ..found }))
            }
            Err(Error::Limit { .. }) => {
                self.left_out.insert(path);
                Ok(())
            }
            Err(error) => Err(error),
        }
    }

    fn push(&mut self, found: Found) -> Result<(), Error> {
        self.found.push(found);
        // Fitting looks at all files, so it waits until there are twice too many.
        if self.found.len() > self.limits.files.saturating_mul(2) { self.fit() } else { Ok(()) }
    }

    /// Leaves out the applications with the most files until the number of files is within its limit.
    fn fit(&mut self) -> Result<(), Error> {
        let left_out =
            leave_out(&mut self.found, self.limits.files as u64, |found| (found.counted_path(), 1));
        let left_out = left_out.ok_or_else(|| self.too_many())?;
        self.left_out.extend(left_out);
        Ok(())
    }

    fn too_many(&self) -> Error {
        Error::Limit { what: "the number of files".into(), limit: self.limits.files as u64 }
    }
}

/// Returns the files and links that neither the clone nor `last` has.
pub(crate) fn missing(
    repository: &Repository,
    found: &[Found],
    last: &Contents,
) -> Result<BTreeSet<Oid>, Error> {
    let odb = repository.odb()?;
    odb.refresh()?;
    let is_there = |id: &Oid| last.0.contains_key(id) || odb.exists_ext(*id, OdbLookupFlags::NO_REFRESH);
    let files =
        found.iter().filter(|found| matches!(found.kind, Kind::File | Kind::Link)).map(|found| found.id);
    Ok(files.filter(|id| !is_there(id)).collect())
}

/// Reads the contents of entries, and shares those that `last` has. After this, `last` has exactly the contents of this tree.
pub(crate) fn read(
    repository: &Repository,
    found: Vec<Found>,
    limits: &Limits,
    last: &mut Contents,
) -> Result<Tree, Error> {
    let odb = repository.odb()?;
    let before = std::mem::take(&mut last.0);
    let (mut tree, mut files) = (Tree::new(), Vec::new());
    for found in found {
        let entry = match found.kind {
            Kind::Submodule => Entry::Link(found.id.to_string().into_bytes().into()),
            Kind::LeftOut => Entry::LEFT_OUT,
            Kind::File | Kind::Link => {
                let bytes = match before.get(&found.id) {
                    Some(content) => content.len() as u64,
                    None => odb.read_header(found.id)?.0 as u64,
                };
                if bytes <= limits.file_bytes {
                    files.push((found, bytes));
                    continue;
                }
                Entry::TooLarge(bytes)
            }
        };
        tree.insert(found.path, entry);
    }
    let limit = limits.total_bytes;
    let left_out = leave_out(&mut files, limit, |file: &(Found, u64)| (file.0.counted_path(), file.1))
        .ok_or_else(|| Error::Limit { what: "the size of all files in bytes".into(), limit })?;
    tree.extend(left_out.into_iter().map(|folder| (folder, Entry::LEFT_OUT)));
    for (Found { path, id, kind, .. }, _) in files {
        let known = last.0.get(&id).or_else(|| before.get(&id));
        let content: Arc<[u8]> = match known {
            Some(content) => content.clone(),
            None => odb.read(id)?.data().into(),
        };
        last.0.insert(id, content.clone());
        tree.insert(path, if kind == Kind::Link { Entry::Link(content) } else { Entry::File(content) });
    }
    Ok(tree)
}

#[cfg(test)]
mod tests {
    use git2::build::TreeUpdateBuilder;
    use git2::{FileMode, Signature};

    use super::*;

    #[test]
    fn an_application_that_is_too_deep_or_too_large_is_left_out_alone() {
        let limits = Limits { files: 4, file_bytes: 100, total_bytes: 100, depth: 3 };
        let many = ["1", "2", "3", "4"].map(|name| (name, 1));
        let cases: [&[(&str, usize)]; 3] = [&[("a/b/deep", 1)], &[("1", 50), ("2", 50)], &many];
        for files in cases {
            let folder = tempfile::tempdir().unwrap();
            let repository = Repository::init_bare(folder.path()).unwrap();
            let bad = files.iter().map(|(path, size)| (format!("apps/bad/{path}"), *size));
            let mut update = TreeUpdateBuilder::new();
            for (path, size) in bad.chain([("apps/good/a/file".to_owned(), 1)]) {
                update.upsert(path, repository.blob(&vec![0; size]).unwrap(), FileMode::Blob);
            }
            let empty = repository.treebuilder(None).unwrap().write().unwrap();
            let root = update.create_updated(&repository, &repository.find_tree(empty).unwrap()).unwrap();
            let (root, author) = (repository.find_tree(root).unwrap(), Signature::now("a", "a@b").unwrap());
            let commit = repository.commit(None, &author, &author, "m", &root, &[]).unwrap();

            let found = list(&repository, &commit.to_string(), "", |_| true, &limits).unwrap();
            let tree = read(&repository, found, &limits, &mut Contents::default()).unwrap();
            let wanted = [
                ("apps/bad".to_owned(), Entry::LEFT_OUT),
                ("apps/good/a/file".to_owned(), Entry::file([0u8])),
            ];
            assert_eq!(tree, Tree::from(wanted), "{files:?}");
        }
    }
}
