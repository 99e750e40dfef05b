//! The data folder: copies of the last two releases, and the mark of the last one, below which no release is accepted.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use qonnect_git::private_folder;
use qonnect_schema::api::ReleaseFolder;
use qonnect_schema::documents::release::Mark;
use serde::{Deserialize, Serialize};

/// The format of the files in the data folder. Version 1 wrote no file `format`.
const FORMAT: u32 = 1;

#[derive(Debug, thiserror::Error)]
pub(crate) enum Error {
    #[error("{path}: cannot be {action}; is the disk full or read-only?")]
    Io {
        path: PathBuf,
        /// A participle, such as `written`.
        action: &'static str,
        source: io::Error,
    },
    #[error(
        "{path}: a newer version of the agent has written it in format {format}, and this one reads format {FORMAT}: install the newer version again"
    )]
    Newer { path: PathBuf, format: u32 },
}

/// Returns the error with its cause, as the system describes it.
pub(crate) fn text(error: &Error) -> String {
    match error {
        Error::Io { source, .. } => format!("{error} ({source})"),
        Error::Newer { .. } => error.to_string(),
    }
}

#[derive(Debug, Clone)]
pub(crate) struct Disk {
    folder: PathBuf,
}

impl Disk {
    pub(crate) fn open(folder: &Path) -> Result<Self, Error> {
        let error = |source| Error::Io { path: folder.into(), action: "created", source };
        private_folder(folder).map_err(error)?;
        let disk = Self { folder: folder.into() };
        match read::<u32>(&disk.format_path())? {
            Some(FORMAT) => {}
            Some(format) if format > FORMAT => return Err(Error::Newer { path: folder.into(), format }),
            _ => disk.write(&disk.format_path(), &FORMAT)?,
        }
        Ok(disk)
    }

    fn format_path(&self) -> PathBuf {
        self.folder.join("format")
    }

    pub(crate) fn clone_folder(&self) -> PathBuf {
        self.folder.join("repository.git")
    }

    pub(crate) fn copy_path(&self) -> PathBuf {
        self.folder.join("release.json")
    }

    fn copy_before_path(&self) -> PathBuf {
        self.folder.join("release-before.json")
    }

    fn mark_path(&self) -> PathBuf {
        self.folder.join("mark.json")
    }

    fn incarnation_path(&self) -> PathBuf {
        self.folder.join("incarnation.json")
    }

    /// Returns the incarnation with which an elected agent has last acted from this folder.
    pub(crate) fn incarnation(&self) -> Option<u64> {
        read(&self.incarnation_path()).ok()?
    }

    pub(crate) fn save_incarnation(&self, incarnation: u64) -> Result<(), Error> {
        self.write(&self.incarnation_path(), &incarnation)
    }

    /// Returns the mark of the last release; the lowest mark if there is none.
    pub(crate) fn mark(&self) -> Result<Mark, Error> {
        Ok(read(&self.mark_path())?.unwrap_or_default())
    }

    /// Returns the last release; `None` if there is none, or if it is damaged. The caller has to check its digest.
    pub(crate) fn copy(&self) -> Result<Option<ReleaseFolder>, Error> {
        read(&self.copy_path())
    }

    /// Returns the release before the last; `None` if there is none, or if the file system has no hard links.
    pub(crate) fn copy_before(&self) -> Result<Option<ReleaseFolder>, Error> {
        read(&self.copy_before_path())
    }

    /// Saves the mark of a release, below which no other is accepted. Called before the release is applied.
    pub(crate) fn save_mark(&self, mark: &Mark) -> Result<(), Error> {
        self.write(&self.mark_path(), mark)
    }

    /// Saves the newest release, and keeps the one before it if the file system has hard links.
    pub(crate) fn save_copy(&self, copy: &ReleaseFolder) -> Result<(), Error> {
        fs::remove_file(self.copy_before_path()).ok();
        fs::hard_link(self.copy_path(), self.copy_before_path()).ok();
        self.write(&self.copy_path(), copy)
    }

    /// Replaces a file atomically: after a crash or a loss of power it has the old content or the new one.
    fn write(&self, path: &Path, value: &impl Serialize) -> Result<(), Error> {
        let temporary = path.with_extension("new");
        let replace = || {
            let mut file = File::create(&temporary)?;
            file.write_all(&serde_json::to_vec(value)?)?;
            file.sync_all()?;
            fs::rename(&temporary, path)?;
            File::open(&self.folder)?.sync_all()
        };
        replace().map_err(|source| Error::Io { path: path.into(), action: "written", source })
    }
}

fn read<T: for<'a> Deserialize<'a>>(path: &Path) -> Result<Option<T>, Error> {
    match fs::read(path) {
        Ok(bytes) => Ok(serde_json::from_slice(&bytes).ok()),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(source) => Err(Error::Io { path: path.into(), action: "read", source }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_release_reads_back_and_a_damaged_one_is_none() {
        let folder = tempfile::tempdir().unwrap();
        let disk = Disk::open(folder.path()).unwrap();
        assert_eq!(disk.copy().unwrap(), None);
        assert_eq!(disk.mark().unwrap(), Mark::default());
        let files = [("release.yaml".to_owned(), "text".to_owned())].into();
        let kept = ReleaseFolder { commit: "abc".into(), files };
        let mark = Mark { generation: 4, ..Mark::default() };
        disk.save_mark(&mark).unwrap();
        disk.save_copy(&kept).unwrap();
        assert_eq!(disk.copy().unwrap(), Some(kept.clone()));
        assert_eq!(disk.copy_before().unwrap(), None);
        assert_eq!(disk.mark().unwrap(), mark);
        let newer = ReleaseFolder { commit: "def".into(), ..kept.clone() };
        disk.save_copy(&newer).unwrap();
        assert_eq!((disk.copy().unwrap(), disk.copy_before().unwrap()), (Some(newer), Some(kept)));
        fs::write(disk.copy_path(), b"{\"commit\":").unwrap();
        assert_eq!(disk.copy().unwrap(), None);
        assert_eq!(disk.mark().unwrap(), mark, "the mark holds without the copy");

        let format = disk.format_path();
        assert_eq!(fs::read(&format).unwrap(), b"1");
        assert!(Disk::open(folder.path()).is_ok());
        fs::write(&format, b"2").unwrap();
        let error = Disk::open(folder.path()).unwrap_err().to_string();
        assert!(error.contains("newer version"), "{error}");
        assert_eq!(fs::read(&format).unwrap(), b"2", "nothing was changed");
    }
}
