//! Fetches and verifies releases of the deploy branch, and keeps the last one on the disk.
//!
//! All of this runs on one thread of its own, because Git and the disk block.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use qonnect_git::signature::{Distrust, Signer, Signers};
use qonnect_git::{Depth, Limits, Mirror};
use qonnect_schema::api::ReleaseFolder;
use qonnect_schema::documents::release::Mark;
use qonnect_schema::folder::{Desired, Refusal, Verified, verify};
use qonnect_schema::tree::Tree;
use qonnect_schema::{folder, layout};
use tokio::sync::{Mutex, Notify, mpsc, oneshot};
use tracing::warn;

use crate::config::Config;
use crate::disk::{self, Disk};

pub(crate) const FETCH_TIMEOUT: Duration = Duration::from_secs(60);
/// How long a report waits for a disk that hangs.
const DISK_TIMEOUT: Duration = Duration::from_secs(5);
/// The limits on the folder of a cluster.
pub(crate) const LIMITS: Limits = Limits {
    files: folder::FILES_MAX,
    file_bytes: folder::FILE_BYTES_MAX,
    total_bytes: folder::TOTAL_BYTES_MAX,
    depth: 4,
};

#[derive(Debug, thiserror::Error)]
pub(crate) enum Error {
    #[error(transparent)]
    Git(#[from] qonnect_git::Error),
    #[error("the repository has no branch {branch}; the leads create it when they first publish")]
    NoBranch { branch: String },
    #[error("commit {commit} of the deploy branch: {refusal}")]
    Refused { commit: String, refusal: Refusal },
    #[error("commit {commit} of the deploy branch is only a proposal, which nobody has approved yet")]
    Proposal { commit: String },
    #[error("commit {commit} of the deploy branch is not trusted: {distrust}")]
    Distrusted { commit: String, distrust: Distrust },
    #[error("{}", disk::text(.0))]
    Disk(#[from] disk::Error),
    #[error("the thread that fetches has ended")]
    Ended,
}

impl Error {
    /// Returns whether a release was read but must not be applied.
    pub(crate) fn is_refusal(&self) -> bool {
        matches!(self, Self::Refused { .. } | Self::Distrusted { .. } | Self::Proposal { .. })
    }

    /// Returns whether the Git host asks for a token, or does not accept it.
    pub(crate) fn is_no_access(&self) -> bool {
        matches!(self, Self::Git(qonnect_git::Error::Auth { .. }))
    }

    /// Returns whether the leads have published nothing for this cluster, which is no fault before the first release.
    pub(crate) fn means_nothing_published(&self) -> bool {
        matches!(self, Self::NoBranch { .. } | Self::Refused { refusal: Refusal::Missing, .. })
    }
}

/// A verified release. Its mark is on the disk, so the agent accepts nothing older from now on.
pub(crate) struct Fetched {
    pub(crate) commit: String,
    pub(crate) release: Verified,
}

/// Checks that a commit is a decision of the leads. Returns its signer, or `None` if commits need no signature.
pub(crate) fn check_commit(
    mirror: &Mirror,
    signers: Option<&Signers>,
    commit: &str,
) -> Result<Option<Signer>, Error> {
    let signer =
        signers.map(|signers| mirror.signer(commit, &signers.read()?).map_err(Error::from)).transpose()?;
    let signer =
        signer.transpose().map_err(|distrust| Error::Distrusted { commit: commit.into(), distrust })?;
    // Leads sign proposals with the same key as decisions.
    if layout::is_proposal(&mirror.commit(commit)?.message) {
        return Err(Error::Proposal { commit: commit.into() });
    }
    Ok(signer)
}

/// The handle of the thread, which ends when the last handle is dropped.
#[derive(Clone)]
pub(crate) struct Repository {
    requests: mpsc::Sender<Request>,
    copy: DiskCopy,
    new_copy: Arc<Notify>,
}

/// The mark of the release whose copy is on the disk. The lock is held while the next copy is written.
type DiskCopy = Arc<Mutex<Option<Mark>>>;

struct Request {
    input: Input,
    /// The highest release that was accepted.
    accepted: Mark,
    response: oneshot::Sender<Result<Fetched, Error>>,
}

enum Input {
    /// Fetch this commit from Git, or the tip of the branch.
    Commit(Option<String>),
    /// Verify the files that a lead has handed on.
    Folder(ReleaseFolder),
}

impl Repository {
    pub(crate) fn start(config: Config, disk: Disk) -> io::Result<Self> {
        let (requests, mut inbox) = mpsc::channel::<Request>(1);
        let copy = DiskCopy::default();
        let mut reader = Reader { config, disk, mirror: None, copy: copy.clone(), previous: Vec::new() };
        let new_copy = Arc::new(Notify::new());
        let saved = new_copy.clone();
        let work = move || {
            while let Some(request) = inbox.blocking_recv() {
                let (result, new_copy) = match reader.read(request.input, &request.accepted) {
                    Ok((fetched, new_copy)) => (Ok(fetched), new_copy),
                    Err(error) => (Err(error), None),
                };
                let mut copy = reader.copy.blocking_lock();
                // The caller may have given up.
                drop(request.response.send(result));
                // Written after the response, so that the cluster is updated at the same time.
                if let Some((mark, folder)) = new_copy
                    && save(&reader.disk, &folder)
                {
                    *copy = Some(mark);
                    saved.notify_one();
                }
            }
        };
        std::thread::Builder::new().name("git".into()).spawn(work)?;
        Ok(Self { requests, copy, new_copy })
    }

    /// Notes the release that the disk held when the agent started.
    pub(crate) async fn found(&self, release: Mark) {
        *self.copy.lock().await = Some(release);
        self.new_copy.notify_one();
    }

    /// Waits until the disk holds a verified copy that the one caller has not heard of.
    pub(crate) async fn new_copy(&self) {
        self.new_copy.notified().await;
    }

    /// Waits until the copy of the last fetched release is written, but not forever.
    pub(crate) async fn copied(&self) {
        tokio::time::timeout(DISK_TIMEOUT, self.copy.lock()).await.ok();
    }

    /// Fetches the release at a commit, or at the tip of the branch. Refuses one that is older than `accepted`.
    pub(crate) async fn fetch(&self, commit: Option<String>, accepted: Mark) -> Result<Fetched, Error> {
        self.request(Input::Commit(commit), accepted).await
    }

    /// Verifies the files of a release that a lead has handed on. Refuses one that is older than `accepted`.
    pub(crate) async fn take(&self, folder: ReleaseFolder, accepted: Mark) -> Result<Fetched, Error> {
        self.request(Input::Folder(folder), accepted).await
    }

    async fn request(&self, input: Input, accepted: Mark) -> Result<Fetched, Error> {
        let (response, result) = oneshot::channel();
        self.requests.send(Request { input, accepted, response }).await.map_err(|_| Error::Ended)?;
        result.await.map_err(|_| Error::Ended)?
    }
}

/// The state of the thread.
struct Reader {
    config: Config,
    disk: Disk,
    mirror: Option<Mirror>,
    copy: DiskCopy,
    /// The objects of the last release. The next release shares the bodies of those that have not changed.
    previous: Vec<Desired>,
}

impl Reader {
    /// Returns a verified release, and its copy if the disk does not hold it yet.
    fn read(
        &mut self,
        input: Input,
        accepted: &Mark,
    ) -> Result<(Fetched, Option<(Mark, ReleaseFolder)>), Error> {
        let (commit, tree) = match input {
            Input::Commit(commit) => self.fetch(commit.as_deref())?,
            Input::Folder(folder) => (folder.commit.clone(), folder.tree()),
        };
        let release = match verify(&tree, &self.config.cluster, accepted, &self.previous) {
            Ok(release) => release,
            Err(refusal) => return Err(Error::Refused { commit, refusal }),
        };
        self.previous.clone_from(&release.objects);
        let mark = release.mark();
        if mark != *accepted {
            self.disk.save_mark(&mark)?;
        }
        let is_copied = self.copy.blocking_lock().as_ref() == Some(&mark);
        let folder = if is_copied { None } else { ReleaseFolder::new(&commit, &tree) };
        Ok((Fetched { commit, release }, folder.map(|folder| (mark, folder))))
    }

    fn fetch(&mut self, commit: Option<&str>) -> Result<(String, Tree), Error> {
        let Config { cluster, repository, .. } = &self.config;
        let branch = &repository.branch;
        let mirror = match &mut self.mirror {
            Some(mirror) => mirror,
            none => none.insert(Mirror::open(&self.disk.clone_folder(), self.config.remote())?),
        };
        let tip = match commit {
            Some(commit) => mirror.fetch_commit(branch, commit, Depth::Shallow, FETCH_TIMEOUT)?,
            None => mirror.fetch(branch, Depth::Shallow, FETCH_TIMEOUT)?,
        };
        let commit = tip.ok_or_else(|| Error::NoBranch { branch: branch.clone() })?;
        check_commit(mirror, repository.signers.as_ref(), &commit)?;
        let tree = mirror.tree(&commit, &layout::cluster_folder(cluster), &LIMITS)?;
        Ok((commit, tree))
    }
}

/// Returns whether the copy was saved.
fn save(disk: &Disk, copy: &ReleaseFolder) -> bool {
    let saved = disk.save_copy(copy);
    if let Err(error) = &saved {
        let error = disk::text(error);
        warn!(error, "no copy of the release is saved; after a restart the agent needs Git or a lead");
    }
    saved.is_ok()
}
