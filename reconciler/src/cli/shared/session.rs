//! The login of a person: the leads and a certificate for them, in `~/.config/qonnect`.

use std::fs::File;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use jiff::Timestamp;
use qonnect_git::private_folder;
use qonnect_net::enrol::Enrolled;
use qonnect_schema::api::SignedCertificate;
use serde::{Deserialize, Serialize};

use crate::identity;

const AUTHORITY: &str = "ca.pem";
const CERTIFICATE: &str = "certificate.pem";
const KEY: &str = "key.pem";
const LOGIN: &str = "login.json";

/// What the file [`LOGIN`] contains.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Login {
    leads: Vec<String>,
    renew_at: Timestamp,
}

#[derive(Debug, Clone)]
pub(crate) struct Session {
    folder: PathBuf,
    login: Login,
}

impl Session {
    /// Returns the login of this user; `None` if there is none.
    pub(crate) fn read() -> Option<Self> {
        let folder = folder()?;
        let _lock = lock(&folder);
        let login = serde_json::from_slice(&std::fs::read(folder.join(LOGIN)).ok()?).ok()?;
        Some(Self { folder, login })
    }

    /// Replaces the login of this user.
    pub(crate) fn write(leads: &[String], enrolled: &Enrolled) -> anyhow::Result<Self> {
        let folder = folder()
            .context("neither XDG_CONFIG_HOME nor HOME is set, so there is no place for the login")?;
        let failed = || format!("cannot write into {}", folder.display());
        private_folder(&folder).with_context(failed)?;
        let _lock = lock(&folder);
        let login = Login { leads: leads.into(), renew_at: enrolled.signed.renew_at };
        for (name, text) in [
            (AUTHORITY, enrolled.authority.clone()),
            (CERTIFICATE, enrolled.signed.certificate.clone()),
            (KEY, enrolled.key.clone()),
            (LOGIN, serde_json::to_string(&login)?),
        ] {
            identity::issue::write(&folder.join(name), &text, true, &mut Vec::new()).with_context(failed)?;
        }
        Ok(Self { folder, login })
    }

    /// Keeps other commands from replacing the files, until the result is dropped.
    pub(crate) fn lock(&self) -> Option<File> {
        lock(&self.folder)
    }

    pub(crate) fn leads(&self) -> &[String] {
        &self.login.leads
    }

    pub(crate) fn authority(&self) -> PathBuf {
        self.folder.join(AUTHORITY)
    }

    /// Returns the files of the certificate and its key.
    pub(crate) fn certificate(&self) -> (PathBuf, PathBuf) {
        (self.folder.join(CERTIFICATE), self.folder.join(KEY))
    }

    /// Returns when the certificate ends.
    pub(crate) fn end(&self) -> Option<Timestamp> {
        identity::certificates(&self.folder.join(CERTIFICATE)).ok()?.first().and_then(identity::dates::end)
    }

    /// Returns the certificate if it is time to replace it.
    pub(crate) fn due(&self) -> Option<Enrolled> {
        let _lock = self.lock();
        let read = |name| std::fs::read_to_string(self.folder.join(name)).ok();
        let Login { renew_at, .. } = self.login;
        let now = Timestamp::now();
        if now < renew_at || self.end().is_none_or(|end| end <= now) {
            return None;
        }
        let signed = SignedCertificate { certificate: read(CERTIFICATE)?, renew_at };
        Some(Enrolled { authority: read(AUTHORITY)?, key: read(KEY)?, signed })
    }
}

/// Commands that run at the same time may all renew the certificate, and none may read one with the key of another. `None`: the file
/// system has no locks.
fn lock(folder: &Path) -> Option<File> {
    File::open(folder).ok().filter(|folder| folder.lock().is_ok())
}

fn folder() -> Option<PathBuf> {
    let set = |name| std::env::var_os(name).filter(|value| !value.is_empty());
    let config = set("XDG_CONFIG_HOME").map(PathBuf::from);
    Some(config.or_else(|| Some(Path::new(&set("HOME")?).join(".config")))?.join("qonnect"))
}
