//! The example repository, for tests that begin with documents as users write them.

use std::fs;
use std::path::{Path, PathBuf};

use qonnect_schema::layout::{APPLICATIONS, CLUSTERS, SIGNALS};
use qonnect_schema::tree::{Entry, Tree};

use crate::repository;

/// Reads Bookinfo on the testbed of the paper. Its rates are typed, so they do not depend on the catalog.
pub fn tree() -> Tree {
    let root = repository().join("example-repo");
    let testbed = root.join("testbed");
    let mut tree = Tree::new();
    add_files(&root, "", &mut tree);
    add_files(&testbed, "", &mut tree);
    add_folders(&testbed, &[CLUSTERS, SIGNALS], &mut tree);
    add_folders(&root, &[APPLICATIONS], &mut tree);
    tree
}

/// Reads `example-repo` as users copy it: Bookinfo on real machine types, with the rates of the catalog.
pub fn with_catalog() -> Tree {
    let root = repository().join("example-repo");
    let mut tree = Tree::new();
    add_files(&root, "", &mut tree);
    add_folders(&root, &[CLUSTERS, APPLICATIONS], &mut tree);
    tree
}

fn add_folders(root: &Path, folders: &[&str], tree: &mut Tree) {
    for folder in folders {
        add_folder(&root.join(folder), &format!("{folder}/"), tree);
    }
}

/// Adds the files of `folder` and of all folders below it; `prefix` is the folder's path in the repository.
fn add_folder(folder: &Path, prefix: &str, tree: &mut Tree) {
    add_files(folder, prefix, tree);
    for (path, name) in entries(folder).filter(|(path, _)| path.is_dir()) {
        add_folder(&path, &format!("{prefix}{name}/"), tree);
    }
}

fn add_files(folder: &Path, prefix: &str, tree: &mut Tree) {
    for (path, name) in entries(folder).filter(|(path, _)| path.is_file()) {
        let bytes = fs::read(path).expect("the example can be read");
        tree.insert(format!("{prefix}{name}"), Entry::file(bytes));
    }
}

/// Returns the entries of a folder, with their names.
fn entries(folder: &Path) -> impl Iterator<Item = (PathBuf, String)> {
    let entries = fs::read_dir(folder).expect("the example can be listed");
    entries.map(|entry| {
        let entry = entry.expect("the example can be listed");
        (entry.path(), entry.file_name().to_string_lossy().into_owned())
    })
}
