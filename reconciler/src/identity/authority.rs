//! Signs the certificates of clusters and people for the leads: with the key of the authority, or by a program that has access to another one.

use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context as _, bail, ensure};
use jiff::{SignedDuration, Timestamp};
use qonnect_schema::units::Span;
use rcgen::{
    CertificateParams, CertificateSigningRequestParams, Issuer, KeyPair, PublicKeyData as _, date_time_ymd,
};
use rustls::crypto::CryptoProvider;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::sign::CertifiedKey;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};
use tokio::io::AsyncWriteExt as _;
use tokio::process::Command;

use super::issue::{CertificateRequest, leaf, write};
use super::principal::Principal;
use super::{dates, names};

/// How long a program may take to sign.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(30);

/// The authority of the leads and their clients.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Authority {
    /// PEM: its certificate.
    pub certificate: PathBuf,
    /// PEM: its key, with which this lead signs. Only the lead should be able to read it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<PathBuf>,
    /// A program that signs instead, with its arguments. It gets the signing request on its standard input. `QONNECT_OWNER` says whom the certificate
    /// is for, `QONNECT_DNS_NAME` the name that it must have, and `QONNECT_SECONDS` how long it is valid. For proxies, `QONNECT_PROXY_NAME` is a
    /// second DNS name, without which the certificate cannot be revoked. It prints the certificate as PEM.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub command: Vec<String>,
    /// How long certificates of clusters are valid. Agents renew them at half of that time.
    #[serde(default = "for_clusters")]
    pub clusters: Span,
    /// How long certificates of people are valid.
    #[serde(default = "for_people")]
    pub people: Span,
    /// The image of the agent, for clusters that join.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub agent_image: Option<String>,
}

fn for_clusters() -> Span {
    Span::from_secs(90 * 24 * 60 * 60)
}

fn for_people() -> Span {
    Span::from_secs(24 * 60 * 60)
}

/// A certificate signing request whose signature is right.
pub(crate) struct Requested {
    text: String,
    request: CertificateSigningRequestParams,
    issued: Timestamp,
}

impl Requested {
    /// Reads a request in PEM.
    pub(crate) fn read(text: &str) -> anyhow::Result<Self> {
        let request = CertificateSigningRequestParams::from_pem(text)
            .context("this is no certificate signing request in PEM, or its signature is wrong")?;
        Ok(Self { text: text.into(), request, issued: Timestamp::now() })
    }

    /// Sets the time of issue, which revocations compare. An external authority uses its own clock.
    pub(crate) fn issued_at(self, issued: Timestamp) -> Self {
        Self { issued, ..self }
    }

    /// Returns the SHA-256 of the key that gets the certificate.
    pub(crate) fn key(&self) -> String {
        hex::encode(Sha256::digest(self.request.public_key.der_bytes()))
    }
}

impl Authority {
    /// Returns the same authority for a certificate that is used at once.
    pub(crate) fn for_a_call(&self) -> Self {
        Self { people: Span::from_secs(60), ..self.clone() }
    }

    /// Returns how long the certificates of an owner are valid.
    pub(crate) fn validity(&self, owner: &Principal) -> Duration {
        match owner {
            Principal::Lead(_) | Principal::Cluster(_) | Principal::Application(_) => self.clusters,
            Principal::Reader | Principal::Hook | Principal::Admin => self.people,
        }
        .as_duration()
    }

    /// Signs a certificate, and returns it as PEM.
    pub(crate) async fn sign(&self, owner: &Principal, requested: Requested) -> anyhow::Result<String> {
        self.sign_with(owner, None, requested).await
    }

    /// Signs a certificate that also has `proxy_name`, which names the cluster of a proxy.
    pub(crate) async fn sign_with(
        &self,
        owner: &Principal,
        proxy_name: Option<String>,
        requested: Requested,
    ) -> anyhow::Result<String> {
        let request =
            CertificateRequest { owner: owner.clone(), hosts: proxy_name.iter().cloned().collect() };
        let validity = self.validity(owner);
        match &self.key {
            Some(key) => {
                let (certificate, key) = (self.certificate.clone(), key.clone());
                let sign = move || {
                    let Requested { request: mut signed, issued, .. } = requested;
                    // Nothing but the key is taken from the request.
                    signed.params = backdated(leaf(&request, validity)?, &certificate);
                    signed.params.serial_number = Some(rcgen::SerialNumber::from(dates::serial(issued)?));
                    Ok(signed.signed_by(&issuer(&certificate, &key)?).context("cannot sign")?.pem())
                };
                // It reads the files of the authority.
                tokio::task::spawn_blocking(sign).await.context("the lead is about to end")?
            }
            None => {
                let certificate = run(&self.command, owner, proxy_name, validity, &requested.text).await?;
                let der = CertificateDer::from_pem_slice(certificate.as_bytes())
                    .context("the command of `authority` has not printed a certificate")?;
                let (signed, expected) = (names::read(&der), [owner.dns_name()]);
                let signed: Vec<String> = signed.iter().map(Principal::dns_name).collect();
                ensure!(
                    signed == expected,
                    "the command of `authority` has signed a certificate for {signed:?} instead of {expected:?}"
                );
                Ok(certificate)
            }
        }
    }
}

/// The files of a certificate that a lead has issued for itself.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct OwnCertificate {
    pub(crate) certificate: PathBuf,
    pub(crate) key: PathBuf,
}

impl OwnCertificate {
    pub(crate) fn in_folder(folder: &Path) -> Self {
        Self { certificate: folder.join("lead.pem"), key: folder.join("lead.key") }
    }

    /// Issues the certificate unless a valid one for the same names exists with its key, half of whose time has not passed. Returns whether it is new.
    pub(crate) fn provide(
        &self,
        authority: &Authority,
        name: &str,
        hosts: &[String],
    ) -> anyhow::Result<bool> {
        let key = authority
            .key
            .as_ref()
            .context("a lead cannot issue its own certificate without `authority.key`")?;
        let request = CertificateRequest::lead(name, hosts);
        let validity = authority.clusters.as_duration();
        if self.is_current(&authority.certificate, name, hosts, validity) {
            return Ok(false);
        }
        let pair = KeyPair::generate().context("cannot make a key")?;
        let issuer = issuer(&authority.certificate, key)?;
        let params = backdated(leaf(&request, validity)?, &authority.certificate);
        let signed = params.signed_by(&pair, &issuer).context("cannot sign")?;
        let folder = self.certificate.parent().context("the certificate has no folder")?;
        std::fs::create_dir_all(folder).with_context(|| format!("cannot make {}", folder.display()))?;
        // A reader between the two writes finds a key that does not fit, and keeps what it has.
        write(&self.key, &pair.serialize_pem(), true, &mut Vec::new())?;
        write(&self.certificate, &signed.pem(), false, &mut Vec::new())?;
        Ok(true)
    }

    fn is_current(&self, authority: &Path, name: &str, hosts: &[String], validity: Duration) -> bool {
        let Ok(der) = CertificateDer::from_pem_file(&self.certificate) else { return false };
        let is_newer = |path: &Path| path.metadata().and_then(|metadata| metadata.modified());
        let fits_authority = is_newer(&self.certificate).ok() >= is_newer(authority).ok();
        let half = SignedDuration::try_from(validity / 2).unwrap_or_default();
        // One that ends too late was issued by a clock that was ahead.
        let left = half..half * 2 + SignedDuration::from_hours(1);
        let has_time =
            dates::end(&der).is_some_and(|end| left.contains(&end.duration_since(Timestamp::now())));
        let has_names = names::is_lead(&der, name) && names::has_hosts(&der, hosts);
        // A full disk or a crash may have left an empty key, or the key of a certificate that was never written.
        let key = PrivateKeyDer::from_pem_file(&self.key).ok().zip(CryptoProvider::get_default());
        let has_key =
            key.is_some_and(|(key, provider)| CertifiedKey::from_der(vec![der], key, provider).is_ok());
        has_key && fits_authority && has_time && has_names
    }
}

/// Lets a certificate begin when its authority does, so that it is valid even if the clock of this lead is ahead.
fn backdated(mut params: CertificateParams, authority: &Path) -> CertificateParams {
    if let Some(begin) = CertificateDer::from_pem_file(authority).ok().and_then(|der| dates::begin(&der)) {
        let begin = date_time_ymd(1970, 1, 1) + Duration::from_secs(begin.as_second().unsigned_abs());
        params.not_before = params.not_before.min(begin);
    }
    params
}

fn issuer(certificate: &Path, key: &Path) -> anyhow::Result<Issuer<'static, KeyPair>> {
    let read = |path: &Path| {
        std::fs::read_to_string(path).with_context(|| format!("cannot read {}", path.display()))
    };
    let pair = KeyPair::from_pem(&read(key)?)
        .with_context(|| format!("{} holds no usable private key", key.display()))?;
    Issuer::from_ca_cert_pem(&read(certificate)?, pair)
        .with_context(|| format!("{} holds no usable certificate", certificate.display()))
}

/// Runs the program of an external authority.
async fn run(
    command: &[String],
    owner: &Principal,
    proxy_name: Option<String>,
    validity: Duration,
    request: &str,
) -> anyhow::Result<String> {
    let (program, arguments) =
        command.split_first().context("`authority` has neither `key` nor `command`")?;
    let failed = || format!("cannot run `{program}`, the command of `authority`");
    let mut child = Command::new(program)
        .args(arguments)
        .env("QONNECT_OWNER", owner.to_string())
        .env("QONNECT_DNS_NAME", owner.dns_name())
        .envs(proxy_name.map(|name| ("QONNECT_PROXY_NAME", name)))
        .env("QONNECT_SECONDS", validity.as_secs().to_string())
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .kill_on_drop(true)
        .spawn()
        .with_context(failed)?;
    let mut input = child.stdin.take().with_context(failed)?;
    let answer = async {
        // A program that reads nothing closes its input early, which is no fault.
        input.write_all(request.as_bytes()).await.ok();
        drop(input);
        child.wait_with_output().await
    };
    let output = tokio::time::timeout(COMMAND_TIMEOUT, answer);
    let output = output.await.with_context(|| format!("`{program}` has not signed in time"))?;
    let output = output.with_context(failed)?;
    if !output.status.success() {
        let why = String::from_utf8_lossy(&output.stderr);
        bail!("`{program}`, the command of `authority`, has failed: {}", why.trim());
    }
    String::from_utf8(output.stdout).with_context(failed)
}

#[cfg(test)]
mod tests {
    use qonnect_core::knowledge::{Change, Command, Knowledge};
    use serde_json::json;

    use super::*;
    use crate::identity::issue::issue;

    /// Returns an authority that began in 2020.
    fn old_authority(folder: &Path) -> Authority {
        let (key, mut params) = (KeyPair::generate().unwrap(), CertificateParams::default());
        params.is_ca = rcgen::IsCa::Ca(rcgen::BasicConstraints::Unconstrained);
        params.not_before = date_time_ymd(2020, 1, 1);
        std::fs::write(folder.join("ca.pem"), params.self_signed(&key).unwrap().pem()).unwrap();
        std::fs::write(folder.join("ca.key"), key.serialize_pem()).unwrap();
        let files = json!({"certificate": folder.join("ca.pem"), "key": folder.join("ca.key")});
        serde_json::from_value(files).unwrap()
    }

    fn requested() -> Requested {
        let request = CertificateParams::default().serialize_request(&KeyPair::generate().unwrap()).unwrap();
        Requested::read(&request.pem().unwrap()).unwrap()
    }

    #[tokio::test]
    async fn certificates_begin_with_their_authority_whatever_the_clock_says() {
        let folder = tempfile::tempdir().unwrap();
        let authority = old_authority(folder.path());
        let own = OwnCertificate::in_folder(&folder.path().join("tls"));
        own.provide(&authority, "lead-1", &[]).unwrap();
        let signed = authority.sign(&Principal::Admin, requested()).await.unwrap();
        for pem in [signed, std::fs::read_to_string(&own.certificate).unwrap()] {
            let begin = dates::begin(&CertificateDer::from_pem_slice(pem.as_bytes()).unwrap());
            assert_eq!(begin.unwrap().to_string(), "2020-01-01T00:00:00Z");
        }
    }

    #[tokio::test]
    async fn a_revocation_between_the_check_and_the_signature_covers_the_certificate() {
        let folder = tempfile::tempdir().unwrap();
        let (mut knowledge, now) = (Knowledge::default(), Timestamp::from_second(1_000).unwrap());
        knowledge.apply(1, &Command::new("1".into(), now, Change::ReleaseBrake));
        let checked = requested().issued_at(knowledge.issue_time("admin"));
        knowledge.apply(2, &Command::new("2".into(), now, Change::Revoke { owner: "admin".into() }));

        let signed = old_authority(folder.path()).sign(&Principal::Admin, checked).await.unwrap();
        let issued = dates::issued(&CertificateDer::from_pem_slice(signed.as_bytes()).unwrap());
        assert!(issued.is_some() && knowledge.is_revoked("admin", issued), "{issued:?}");
    }

    #[test]
    fn a_lead_replaces_its_certificate_if_its_key_or_its_name_does_not_fit() {
        rustls::crypto::aws_lc_rs::default_provider().install_default().ok();
        let folder = tempfile::tempdir().unwrap();
        let folder = folder.path();
        issue(folder, &[], 1, false).unwrap();
        let files = json!({"certificate": folder.join("ca.pem"), "key": folder.join("ca.key")});
        let authority: Authority = serde_json::from_value(files).unwrap();
        let own = OwnCertificate::in_folder(&folder.join("tls"));
        let is_new = |name: &str| own.provide(&authority, name, &["localhost".to_owned()]).unwrap();
        assert_eq!([is_new("lead-1"), is_new("lead-1")], [true, false]);
        for key in [String::new(), KeyPair::generate().unwrap().serialize_pem()] {
            std::fs::write(&own.key, key).unwrap();
            assert_eq!([is_new("lead-1"), is_new("lead-1")], [true, false]);
        }
        assert_eq!([is_new("lead-2"), is_new("lead-2")], [true, false]);
        // It ends as late as one from a clock that was two days ahead.
        let longer = Authority { clusters: Span::from_secs(92 * 24 * 60 * 60), ..authority.clone() };
        own.provide(&longer, "lead-3", &["localhost".to_owned()]).unwrap();
        assert_eq!([is_new("lead-3"), is_new("lead-3")], [true, false]);
    }
}
