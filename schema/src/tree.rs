//! A tree of files, as Git stores it.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::layout::APPLICATIONS;

/// The most files that are read of a branch: enough for ten thousand applications.
pub const FILES_MAX: usize = 200_000;
/// The most bytes of these files together. Leads keep them in memory.
pub const BYTES_MAX: u64 = 512 << 20;
/// The most nested folders, which bounds the recursion of readers.
pub const DEPTH_MAX: usize = 32;
/// How many times the most files a reader may list, with those that it leaves out. A few small trees of Git can name billions of files.
pub const LISTED_FACTOR: usize = 50;

/// Files by path, `/` between names, without a leading `/`.
///
/// Code that builds a tree enforces limits on the number and size of files, and keeps symlinks as links instead of
/// following them.
pub type Tree = BTreeMap<String, Entry>;

/// A file or another entry of a tree.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Entry {
    File(Arc<[u8]>),
    /// A symlink with its target, or a submodule with its commit.
    Link(Arc<[u8]>),
    /// A file that is larger than the limit of its reader, with its size in bytes.
    TooLarge(u64),
}

impl Entry {
    /// Stands in place of the folder of an application that is too large or too deep to be read.
    pub const LEFT_OUT: Self = Self::TooLarge(0);

    pub fn file(bytes: impl AsRef<[u8]>) -> Self {
        Self::File(bytes.as_ref().into())
    }

    /// Returns the content of a file, if it was read.
    pub fn bytes(&self) -> Option<&[u8]> {
        match self {
            Self::File(bytes) => Some(bytes),
            Self::Link(_) | Self::TooLarge(_) => None,
        }
    }
}

/// Returns the folder of the application that a path is in, such as `apps/shop`.
pub fn application_folder(path: &str) -> Option<&str> {
    let (name, _) = path.strip_prefix(APPLICATIONS)?.strip_prefix('/')?.split_once('/')?;
    Some(&path[..APPLICATIONS.len() + 1 + name.len()])
}

/// Removes the files of the largest applications until the rest weighs at most `most`, and returns the folders of these applications.
///
/// `weigh` returns the path and the weight of a file. `None`: the files outside of applications alone weigh more.
pub fn leave_out<T>(
    files: &mut Vec<T>,
    most: u64,
    weigh: impl Fn(&T) -> (&str, u64),
) -> Option<BTreeSet<String>> {
    let mut total: u64 = files.iter().map(|file| weigh(file).1).sum();
    let mut left_out = BTreeSet::new();
    if total <= most {
        return Some(left_out);
    }
    let mut weights: BTreeMap<&str, u64> = BTreeMap::new();
    for file in files.iter() {
        let (path, weight) = weigh(file);
        if let Some(folder) = application_folder(path) {
            *weights.entry(folder).or_default() += weight;
        }
    }
    let mut largest: Vec<(&str, u64)> = weights.into_iter().collect();
    largest.sort_by_key(|(_, weight)| Reverse(*weight));
    for (folder, weight) in largest {
        if total > most {
            total -= weight;
            left_out.insert(folder.to_owned());
        }
    }
    files.retain(|file| application_folder(weigh(file).0).is_none_or(|folder| !left_out.contains(folder)));
    (total <= most).then_some(left_out)
}
