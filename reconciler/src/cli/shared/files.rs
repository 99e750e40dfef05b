//! Reads a folder on disk as a [`Tree`], within limits and without following symbolic links.

use std::collections::BTreeSet;
use std::fs;
use std::io::{self, Read};
use std::path::Path;

use anyhow::{Context as _, anyhow, bail, ensure};
use qonnect_schema::tree::{
    BYTES_MAX, DEPTH_MAX, Entry, FILES_MAX, LISTED_FACTOR, Tree, application_folder, leave_out,
};
use qonnect_schema::{layout, yaml};

/// The largest file that is read.
const FILE_BYTES_MAX: u64 = yaml::Limits::MANIFESTS.bytes as u64;

/// Reads the parts of a repository that QONNECT uses: the files at its root, `clusters/`, `signals/` and `apps/`.
///
/// Like the leads, it leaves out applications that are too deep or too large.
pub(crate) fn tree(root: &Path) -> anyhow::Result<Tree> {
    let meta = fs::metadata(root).with_context(|| cannot_read(root))?;
    ensure!(meta.is_dir(), "{} is not a folder; name the root of a repository", root.display());
    let mut reader = Reader { root, files: Vec::new(), too_deep: BTreeSet::new() };
    reader.folder(root, "", 0)?;
    let Reader { mut files, too_deep: mut left_out, .. } = reader;
    files.retain(|file| application_folder(&file.path).is_none_or(|folder| !left_out.contains(folder)));
    let many = leave_out(&mut files, FILES_MAX as u64, |file| (file.path.as_str(), 1));
    left_out.extend(many.ok_or_else(|| too_much(root, format!("more than {FILES_MAX} files")))?);
    let large = leave_out(&mut files, BYTES_MAX, |file| (file.path.as_str(), file.bytes));
    left_out.extend(large.ok_or_else(|| too_much(root, format!("more than {} MiB", BYTES_MAX >> 20)))?);
    let mut tree: Tree = left_out.into_iter().map(|folder| (folder, Entry::LEFT_OUT)).collect();
    for Listed { path, is_link, .. } in files {
        let full = root.join(&path);
        let entry = match is_link {
            true => {
                fs::read_link(&full).map(|target| Entry::Link(target.to_string_lossy().as_bytes().into()))
            }
            false => file(&full),
        };
        tree.insert(path, entry.with_context(|| cannot_read(&full))?);
    }
    Ok(tree)
}

struct Reader<'a> {
    root: &'a Path,
    files: Vec<Listed>,
    /// The folders of the applications that are too deep.
    too_deep: BTreeSet<String>,
}

/// A file or a link, before it is read.
struct Listed {
    path: String,
    /// Zero for a file that is too large to be read.
    bytes: u64,
    is_link: bool,
}

impl Reader<'_> {
    fn folder(&mut self, folder: &Path, prefix: &str, depth: usize) -> anyhow::Result<()> {
        if depth > DEPTH_MAX {
            let error = || too_much(self.root, format!("folders more than {DEPTH_MAX} levels deep"));
            let application = application_folder(prefix).ok_or_else(error)?;
            self.too_deep.insert(application.to_owned());
            return Ok(());
        }
        for item in fs::read_dir(folder).with_context(|| cannot_read(folder))? {
            let item = item.with_context(|| cannot_read(folder))?;
            let path = item.path();
            let Ok(name) = item.file_name().into_string() else {
                bail!("{} has a name that is not UTF-8; rename it", path.display());
            };
            let inside = format!("{prefix}{name}");
            let kind = item.file_type().with_context(|| cannot_read(&path))?;
            if kind.is_dir() {
                if prefix.is_empty() && !layout::is_read(&name) {
                    continue;
                }
                self.folder(&path, &format!("{inside}/"), depth + 1)?;
            } else if kind.is_symlink() || kind.is_file() {
                let size = item.metadata().with_context(|| cannot_read(&path))?.len();
                let bytes = if size > FILE_BYTES_MAX { 0 } else { size };
                self.files.push(Listed { path: inside, bytes, is_link: kind.is_symlink() });
                if self.files.len() > FILES_MAX * LISTED_FACTOR {
                    return Err(too_much(self.root, format!("more than {FILES_MAX} files")));
                }
            }
        }
        Ok(())
    }
}

fn too_much(root: &Path, what: String) -> anyhow::Error {
    anyhow!("{} holds {what}; name the root of a repository of documents", root.display())
}

fn cannot_read(path: &Path) -> String {
    format!("cannot read {}", path.display())
}

/// Reads a file within the size limit for manifests. The limit also holds if the file grows meanwhile.
fn file(path: &Path) -> io::Result<Entry> {
    let limit = FILE_BYTES_MAX;
    let file = fs::File::open(path)?;
    let size = file.metadata()?.len();
    if size > limit {
        return Ok(Entry::TooLarge(size));
    }
    let mut bytes = Vec::with_capacity(size as usize);
    file.take(limit + 1).read_to_end(&mut bytes)?;
    Ok(if bytes.len() as u64 > limit { Entry::TooLarge(bytes.len() as u64) } else { Entry::file(bytes) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_application_is_left_out_at_the_depth_at_which_leads_leave_it_out() {
        let root = tempfile::tempdir().unwrap();
        for (name, depth) in [("deep", DEPTH_MAX + 1), ("good", DEPTH_MAX)] {
            let folder = root.path().join(format!("apps/{name}{}", "/a".repeat(depth - 2)));
            fs::create_dir_all(&folder).unwrap();
            fs::write(folder.join("file"), "x").unwrap();
        }
        let entries: Vec<Entry> = tree(root.path()).unwrap().into_values().collect();
        assert_eq!(entries, [Entry::LEFT_OUT, Entry::file("x")]);
    }
}
