//! Mirrors the copy of the release in a Secret, so that an agent in another pod can go on while neither Git nor a lead answers.
//!
//! One Secret is written as a whole or not at all. The mark of a release is saved in the cluster before the release is applied, so no
//! agent takes an older copy for the newest.

use std::fs::File;
use std::io::{self, BufReader, Read};
use std::sync::Arc;
use std::time::Duration;

use flate2::Compression;
use flate2::read::{GzDecoder, GzEncoder};
use qonnect_agent_core::election::COPY;
use qonnect_agent_core::inventory::NAMESPACE;
use qonnect_net::retry::Backoff;
use qonnect_schema::api::ReleaseFolder;
use qonnect_schema::documents::release::Mark;
use qonnect_schema::folder::TOTAL_BYTES_MAX;
use sha2::{Digest as _, Sha256};
use tokio::sync::{Mutex, mpsc};
use tracing::warn;

use super::election::Permit;
use crate::cluster::{Cluster, ObjectFailure};
use crate::disk::Disk;
use crate::repository::Repository;

const KEY: &str = "release.json.gz";
/// A Secret holds 1 MiB.
const BYTES_MAX: usize = 1_000_000;
/// The reason of a failure that only another release can end.
const TOO_LARGE: &str = "TooLarge";
/// How often a starting agent tries to read the Secret, and the pause in between. Git and the leads have to wait meanwhile.
const READS_MAX: u32 = 3;
const READ_PAUSE: Duration = Duration::from_secs(1);

pub(super) struct Store {
    cluster: Arc<Cluster>,
    /// The mark that the cluster has.
    mark: Mutex<Mark>,
    /// The hash of the copy that the cluster has; empty if it is unknown.
    stored: Mutex<Vec<u8>>,
}

impl Store {
    pub(super) fn new(cluster: Arc<Cluster>, mark: Mark) -> Self {
        Self { cluster, mark: Mutex::new(mark), stored: Mutex::default() }
    }

    /// Returns the copy in the cluster; `None` if there is none, or if it is damaged. The caller has to verify it.
    pub(super) async fn copy(&self) -> Option<ReleaseFolder> {
        for _ in 0..READS_MAX {
            match self.cluster.own_bytes(COPY, KEY).await {
                Ok(packed) => {
                    *self.stored.lock().await = Sha256::digest(&packed).to_vec();
                    return unpack(&packed);
                }
                Err(failure) => {
                    warn!(why = failure.message, "the copy of the release in the cluster cannot be read");
                    if !failure.transient {
                        break;
                    }
                }
            }
            tokio::time::sleep(READ_PAUSE).await;
        }
        None
    }

    /// Saves the mark of a release that is about to be applied, unless the cluster has it.
    pub(super) async fn advance(&self, mark: Mark) -> Result<(), ObjectFailure> {
        let mut saved = self.mark.lock().await;
        let mark = saved.clone().stricter(mark);
        if mark != *saved {
            self.cluster.save_mark(&mark).await?;
            *saved = mark;
        }
        Ok(())
    }

    /// Writes each new copy on the disk to the cluster. Sends each new problem that needs a person to `problems`.
    pub(super) async fn mirror(
        self: Arc<Self>,
        repository: Repository,
        disk: Disk,
        permit: Permit,
        problems: mpsc::Sender<String>,
    ) {
        let mut backoff = Backoff::default();
        let mut told: Option<String> = None;
        loop {
            repository.new_copy().await;
            while let Err(failure) = permit.clone().guard(self.write(disk.clone())).await {
                let may_pass = failure.reason != TOO_LARGE;
                if !failure.transient && told.as_ref() != Some(&failure.reason) {
                    let why = &failure.message;
                    let problem = format!(
                        "the Secret {NAMESPACE}/{COPY} has no copy of the release, so a new pod of the agent needs Git or a lead: {why}"
                    );
                    problems.send(problem).await.ok();
                    told = Some(failure.reason);
                }
                tokio::select! {
                    () = tokio::time::sleep(backoff.failed()), if may_pass => {}
                    () = repository.new_copy() => {}
                }
            }
            backoff.succeeded();
            told = None;
        }
    }

    async fn write(&self, disk: Disk) -> Result<(), ObjectFailure> {
        let failure =
            |reason: &str, message| ObjectFailure { reason: reason.into(), message, transient: false };
        let packed = tokio::task::spawn_blocking(move || pack(File::open(disk.copy_path())?)).await;
        let packed = packed.unwrap_or_else(|error| Err(io::Error::other(error)));
        let packed = packed.map_err(|error| failure("Unreadable", format!("the data folder: {error}")))?;
        // The copy of an older release is of no use, and may hold Secrets that were deleted.
        let bytes = packed.as_deref().unwrap_or_default();
        let hash = Sha256::digest(bytes).to_vec();
        let mut stored = self.stored.lock().await;
        if *stored != hash {
            // The outcome of a request that fails is unknown.
            stored.clear();
            self.cluster.set_own_bytes(COPY, KEY, bytes).await?;
            *stored = hash;
        }
        let too_large = format!(
            "compressed, it has more than {BYTES_MAX} bytes; give the agent a token for Git, or a volume by `persistence.enabled` of its chart"
        );
        packed.map(drop).ok_or_else(|| failure(TOO_LARGE, too_large))
    }
}

/// Compresses a copy. `None`: the result does not fit into a Secret.
fn pack(copy: impl Read) -> io::Result<Option<Vec<u8>>> {
    let mut packed = Vec::new();
    GzEncoder::new(copy, Compression::default()).take(BYTES_MAX as u64 + 1).read_to_end(&mut packed)?;
    Ok((packed.len() <= BYTES_MAX).then_some(packed))
}

fn unpack(packed: &[u8]) -> Option<ReleaseFolder> {
    // The escapes of JSON make the files longer.
    serde_json::from_reader(BufReader::new(GzDecoder::new(packed).take(2 * TOTAL_BYTES_MAX))).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_copy_reads_back_and_a_torn_one_is_none() {
        let files = [("release.yaml".to_owned(), "text".repeat(BYTES_MAX))].into();
        let copy = ReleaseFolder { commit: "abc".into(), files };
        let packed = pack(serde_json::to_vec(&copy).unwrap().as_slice()).unwrap().unwrap();
        assert!(unpack(&packed) == Some(copy));
        assert!(unpack(&packed[..packed.len() / 2]).is_none() && unpack(&[]).is_none());
    }

    #[test]
    fn a_copy_that_does_not_fit_is_not_cut() {
        let noise: Vec<u8> =
            (0..40_000_u32).flat_map(|at| Sha256::digest(at.to_le_bytes()).to_vec()).collect();
        assert!(pack(noise.as_slice()).unwrap().is_none());
    }
}
