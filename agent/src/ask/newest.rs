//! Fetches the newest release without touching the files of an agent that runs with the same configuration.

use std::path::PathBuf;

use anyhow::anyhow;
use qonnect_git::signature::Signer;
use qonnect_git::{Depth, Mirror};
use qonnect_schema::documents::release::Mark;
use qonnect_schema::folder::{Refusal, Verified, verify};
use qonnect_schema::layout;

use crate::config::Config;
use crate::repository::{Error, FETCH_TIMEOUT, LIMITS, check_commit};
use crate::uplink::release_of_leads;

pub(super) struct Newest {
    pub(super) release: Verified,
    /// `None` if commits need no signature.
    pub(super) signer: Option<Signer>,
}

/// Returns the newest release; `None` if the leads have published nothing for this cluster yet.
pub(super) async fn newest(config: &Config) -> anyhow::Result<Option<Newest>> {
    match from_git(config).await {
        Err(error)
            if error.is_no_access()
                && !config.repository.has_credentials()
                && config.repository.signers.is_none() =>
        {
            let folder = release_of_leads(config).await;
            let folder = folder.map_err(|why| anyhow!("{error}; and the leads hand on no release: {why}"))?;
            let release = folder.map(|folder| verify(&folder.tree(), &config.cluster, &Mark::default(), &[]));
            Ok(release.transpose()?.map(|release| Newest { release, signer: None }))
        }
        found => Ok(found?),
    }
}

async fn from_git(config: &Config) -> Result<Option<Newest>, Error> {
    let clone = TemporaryClone(config.data.join(format!("asked-{}.git", std::process::id())));
    let (remote, cluster) = (config.remote(), config.cluster.clone());
    let (branch, signers) = (config.repository.branch.clone(), config.repository.signers.clone());
    let fetch = move || {
        let mut mirror = Mirror::open(&clone.0, remote)?;
        let Some(commit) = mirror.fetch(&branch, Depth::Shallow, FETCH_TIMEOUT)? else { return Ok(None) };
        let signer = check_commit(&mirror, signers.as_ref(), &commit)?;
        let tree = mirror.tree(&commit, &layout::cluster_folder(&cluster), &LIMITS)?;
        match verify(&tree, &cluster, &Mark::default(), &[]) {
            Ok(release) => Ok(Some(Newest { release, signer })),
            Err(Refusal::Missing) => Ok(None),
            Err(refusal) => Err(Error::Refused { commit, refusal }),
        }
    };
    tokio::task::spawn_blocking(fetch).await.map_err(|_| Error::Ended)?
}

/// The folder of a clone, which is removed when this is dropped.
struct TemporaryClone(PathBuf);

impl Drop for TemporaryClone {
    fn drop(&mut self) {
        std::fs::remove_dir_all(&self.0).ok();
    }
}
