//! The certificate by which the leads recognize this cluster, if the agent gets it itself.
//!
//! The agent makes the key. It gets the first certificate with a token that `qonnect join` has put into a Secret, and replaces it at half of its time.
//! The Secret holds the newest one, so that a pod with an empty disk goes on with it.
//!
//! The agent also follows the leads to a new authority. It trusts only leads whose certificates an authority has signed that it knows already.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{self, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::{Context as _, bail};
use jiff::Timestamp;
use qonnect_git::private_folder;
use qonnect_net::enrol::{self, Credential, Enrolled, NewKey};
use qonnect_net::retry::Backoff;
use tracing::{debug, info, warn};

use crate::cluster::Cluster;
use crate::config::Config;
use crate::probes::Probes;

/// How often to ask the leads for their authorities. The agent also does so after each renewal.
const FOLLOW: Duration = Duration::from_secs(60 * 60);
/// How often to look whether the certificate is due, and whether the Secret has a new token. One long timer would be late after the
/// machine has slept.
const LOOK: Duration = Duration::from_secs(30);
/// How often to offer the leads one token while there is a certificate. They record an event each time if it was used already.
const TOKEN_ATTEMPTS_MAX: u32 = 5;

// The keys of the Secret. The first one is removed when it has been used.
const TOKEN: &str = "token";
const AUTHORITY: &str = "ca.crt";
const CERTIFICATE: &str = "tls.crt";
const KEY: &str = "tls.key";
const RENEW_AT: &str = "renew-at";

/// The certificate of this cluster, and where it is kept.
pub(crate) struct Identity {
    config: Config,
    secret: String,
    folder: PathBuf,
    /// The key for the next certificate. It stays the same until the leads have answered, because they give a token to one key only.
    next_key: Option<NewKey>,
    /// The last token that has brought no certificate, and how often.
    useless: (String, u32),
}

/// What the Secret contains.
type Kept = BTreeMap<String, String>;

impl Identity {
    /// Returns the identity that the configuration asks for, and lets the configuration use its files. `None`: people provide a certificate or a token.
    pub(crate) fn configure(config: &mut Config) -> Option<Self> {
        let secret = config.enrolment.as_ref()?.secret_name.clone();
        let folder = config.data.join("identity");
        config.authority = Some(folder.join(AUTHORITY));
        config.certificate = Some(folder.join(CERTIFICATE));
        config.key = Some(folder.join(KEY));
        Some(Self { config: config.clone(), secret, folder, next_key: None, useless: Default::default() })
    }

    /// Waits until there is a certificate.
    pub(crate) async fn provide(&mut self, probes: &Probes) {
        let mut backoff = Backoff::default();
        while let Err(error) = self.attempt().await {
            if self.has_files() {
                warn!(
                    error = format!("{error:#}"),
                    "the newest certificate is not known; using the last one"
                );
                return;
            }
            warn!(error = format!("{error:#}"), "this cluster has no certificate yet, will retry");
            probes.waits_for(format!("a certificate: {error:#}"));
            tokio::time::sleep(backoff.failed()).await;
        }
    }

    /// Uses the certificate in the Secret, for `qonnect-agent check`. A token that is there stays unused.
    pub(crate) async fn borrow(&self) -> anyhow::Result<String> {
        let kept = Cluster::connect(&self.config).await?.own_secret(&self.secret).await.map_err(described)?;
        if !kept.contains_key(CERTIFICATE) {
            bail!("the Secret {} has none; the agent gets one when it runs", self.secret);
        }
        self.write(&kept)?;
        Ok(format!("the agent renews it at {}", self.renewal()))
    }

    /// Replaces the certificate whenever that is due, and follows the leads to new authorities.
    pub(crate) async fn renew(mut self) {
        let mut backoff = Backoff::new(Duration::from_secs(1), LOOK);
        let mut too_soon = pauses_when_ahead();
        let mut followed: Option<Instant> = None;
        loop {
            if followed.is_none_or(|at| at.elapsed() >= FOLLOW) {
                if let Err(error) = self.follow().await {
                    warn!(error = format!("{error:#}"), "the authorities of the leads are not known");
                }
                followed = Some(Instant::now());
            }
            let pause = match self.until_renewal() {
                Some(wait) => wait.min(LOOK),
                None => match self.replace().await {
                    Ok(()) if self.until_renewal().is_none() => {
                        warn!(
                            "the new certificate is due already, so the clock of this machine is ahead; set it by NTP"
                        );
                        too_soon.failed()
                    }
                    Ok(()) => {
                        backoff.succeeded();
                        too_soon.succeeded();
                        followed = None;
                        continue;
                    }
                    Err(error) => {
                        warn!(error = format!("{error:#}"), "the certificate cannot be renewed, will retry");
                        backoff.failed()
                    }
                },
            };
            tokio::time::sleep(pause).await;
            // A person may let the cluster join again, after its certificate has ended or was revoked.
            if let Err(error) = self.attempt().await {
                debug!(error = format!("{error:#}"), "the Secret of the certificate cannot be read");
            }
        }
    }

    /// Returns the time until the certificate has to be replaced; `None` if that is due.
    fn until_renewal(&self) -> Option<Duration> {
        self.renewal().duration_since(Timestamp::now()).try_into().ok()
    }

    fn has_files(&self) -> bool {
        [AUTHORITY, CERTIFICATE, KEY].iter().all(|name| self.folder.join(name).exists())
    }

    /// Returns when the certificate has to be replaced.
    fn renewal(&self) -> Timestamp {
        let text = std::fs::read_to_string(self.folder.join(RENEW_AT)).unwrap_or_default();
        text.trim().parse().unwrap_or_default()
    }

    /// Takes the certificate from the Secret, or gets one with the token that is there.
    async fn attempt(&mut self) -> anyhow::Result<()> {
        let cluster = Cluster::connect(&self.config).await?;
        let kept = cluster.own_secret(&self.secret).await.map_err(described)?;
        if let Some(token) = kept.get(TOKEN).filter(|token| self.failures(token) < TOKEN_ATTEMPTS_MAX) {
            let authority = kept.get(AUTHORITY).context("the Secret has a token, but no `ca.crt`")?;
            match self.request(authority, Credential::Token(token)).await {
                Ok(new) => return self.keep(&cluster, new).await,
                // The token may have been written a second time.
                Err(error) if kept.contains_key(CERTIFICATE) => {
                    warn!(error = format!("{error:#}"), "the token is of no use; keeping the certificate");
                    self.useless = (token.clone(), self.failures(token) + 1);
                }
                Err(error) => return Err(error),
            }
        }
        if !kept.contains_key(CERTIFICATE) {
            bail!(
                "the Secret {} has neither a token nor a certificate; run `qonnect join` again",
                self.secret
            );
        }
        self.write(&kept)
    }

    fn failures(&self, token: &str) -> u32 {
        if self.useless.0 == token { self.useless.1 } else { 0 }
    }

    /// Gets a new certificate with the present one.
    async fn replace(&mut self) -> anyhow::Result<()> {
        let read = |name| {
            let path = self.folder.join(name);
            std::fs::read_to_string(&path).with_context(|| format!("cannot read {}", path.display()))
        };
        let (authority, certificate, key) = (read(AUTHORITY)?, read(CERTIFICATE)?, read(KEY)?);
        let credential = Credential::Certificate { certificate: &certificate, key: &key };
        let new = self.request(&authority, credential).await?;
        let cluster = Cluster::connect(&self.config).await?;
        self.keep(&cluster, new).await
    }

    /// Trusts the authorities that the leads publish, and no others.
    async fn follow(&self) -> anyhow::Result<()> {
        let path = self.folder.join(AUTHORITY);
        let text =
            std::fs::read_to_string(&path).with_context(|| format!("cannot read {}", path.display()))?;
        let known = enrol::certificates(&text);
        let (mut published, all_answer) = self.published(&known).await?;
        // A lead may be the last one that still uses an old authority, or has not got its new certificate yet.
        if !all_answer || !self.published(&published).await.is_ok_and(|(_, all_answer)| all_answer) {
            published.extend(known.iter().cloned());
        }
        if published == known {
            return Ok(());
        }
        let text: String = published.iter().map(String::as_str).collect();
        let changes = BTreeMap::from([(AUTHORITY, Some(text.as_str()))]);
        let cluster = Cluster::connect(&self.config).await?;
        cluster.change_own_secret(&self.secret, changes).await.map_err(described)?;
        write_private(&path, &text).context("the data folder")?;
        info!(
            authorities = published.len(),
            "the leads have changed their authorities, and this agent follows"
        );
        Ok(())
    }

    /// Returns the authorities that the leads publish, and whether all leads have answered. Leads count only if one of the `known` authorities has
    /// signed their certificates.
    async fn published(&self, known: &BTreeSet<String>) -> anyhow::Result<(BTreeSet<String>, bool)> {
        let pem: String = known.iter().map(String::as_str).collect();
        let (mut published, mut silent) = (BTreeSet::new(), None);
        for lead in &self.config.leads {
            match enrol::authorities(lead.as_str(), &pem).await {
                Ok(more) => published.extend(more),
                Err(error) => silent = Some(error),
            }
        }
        match silent {
            Some(error) if published.is_empty() => Err(error),
            silent => Ok((published, silent.is_none())),
        }
    }

    /// Asks the leads for a certificate.
    async fn request(&mut self, authority: &str, credential: Credential<'_>) -> anyhow::Result<Kept> {
        let key = self.next_key.take().map_or_else(|| NewKey::generate("agent"), Ok)?;
        self.next_key = Some(key.clone());
        let Enrolled { authority, key, signed } =
            enrol::certificate(&self.config.leads, authority, credential, key).await?;
        let files = [
            (AUTHORITY, authority),
            (CERTIFICATE, signed.certificate),
            (KEY, key),
            (RENEW_AT, signed.renew_at.to_string()),
        ];
        Ok(files.into_iter().map(|(name, text)| (name.into(), text)).collect())
    }

    /// Keeps a new certificate: first in the Secret, so that it is never lost.
    async fn keep(&mut self, cluster: &Cluster, new: Kept) -> anyhow::Result<()> {
        let mut changes: BTreeMap<&str, Option<&str>> =
            new.iter().map(|(name, text)| (name.as_str(), Some(text.as_str()))).collect();
        changes.insert(TOKEN, None);
        cluster.change_own_secret(&self.secret, changes).await.map_err(described)?;
        self.write(&new)?;
        self.next_key = None;
        info!(renew_at = new[RENEW_AT], "this cluster has a new certificate");
        Ok(())
    }

    /// Writes the files that the connection to the leads uses.
    fn write(&self, kept: &Kept) -> anyhow::Result<()> {
        private_folder(&self.folder).context("the data folder")?;
        for name in [AUTHORITY, CERTIFICATE, KEY, RENEW_AT] {
            let text = kept.get(name).map_or("", String::as_str);
            let path = self.folder.join(name);
            // A file that is written again would end the connections to the leads.
            if !std::fs::read(&path).is_ok_and(|present| present == text.as_bytes()) {
                write_private(&path, text).context("the data folder")?;
            }
        }
        Ok(())
    }
}

/// Returns the pauses between renewals while the clock is so far ahead that each new certificate is due at once.
fn pauses_when_ahead() -> Backoff {
    Backoff::new(Duration::from_secs(2), FOLLOW)
}

/// Replaces a file that only the user of this process can read.
fn write_private(path: &Path, text: &str) -> io::Result<()> {
    let draft = path.with_extension("new");
    let mut file = File::options().write(true).create(true).truncate(true).mode(0o600).open(&draft)?;
    file.write_all(text.as_bytes())?;
    file.sync_all()?;
    std::fs::rename(draft, path)
}

fn described(failure: crate::cluster::ObjectFailure) -> anyhow::Error {
    anyhow::anyhow!("{}", failure.message)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_agent_whose_clock_is_far_ahead_renews_at_most_sixty_times_a_day_and_every_hour() {
        let mut backoff = pauses_when_ahead();
        let pauses: Vec<Duration> = (0..60).map(|_| backoff.failed()).collect();
        assert!(pauses.iter().sum::<Duration>() >= Duration::from_secs(24 * 60 * 60), "{pauses:?}");
        assert!(pauses.iter().all(|pause| (1..=60 * 60).contains(&pause.as_secs())), "{pauses:?}");
    }
}
