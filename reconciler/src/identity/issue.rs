//! Issues certificates and tokens for `qonnect certs`, by an authority that is kept in the same folder.

use std::fs;
use std::io::Write as _;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Context as _;
use rcgen::{
    BasicConstraints, CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair,
    KeyUsagePurpose, SerialNumber, date_time_ymd,
};

use super::dates;
use super::principal::Principal;
use super::random::random;

/// The name of the authority, which appears in every certificate that it signs.
const AUTHORITY: &str = "QONNECT development authority";

/// How long an authority is valid. It has to outlive the certificates that it signs, which `qonnect certs` limits to this time, too.
const AUTHORITY_DAYS: i64 = 3_650;

/// A certificate to issue.
#[derive(Debug)]
pub(crate) struct CertificateRequest {
    pub(crate) owner: Principal,
    /// Further host names and addresses.
    pub(crate) hosts: Vec<String>,
}

impl From<Principal> for CertificateRequest {
    fn from(owner: Principal) -> Self {
        Self { owner, hosts: Vec::new() }
    }
}

impl CertificateRequest {
    pub(crate) fn lead(name: &str, hosts: &[String]) -> Self {
        Self { owner: Principal::Lead(name.into()), hosts: hosts.into() }
    }

    /// Returns the name of its files, without an extension.
    fn file(&self) -> String {
        match (&self.owner, self.owner.parts()) {
            (Principal::Lead(name), _) => name.clone(),
            (_, (kind, Some(name))) => format!("{kind}-{name}"),
            (_, (kind, None)) => kind.into(),
        }
    }
}

/// Writes the files that do not exist yet, and returns their paths. Certificates are valid for `days` from today.
pub(crate) fn issue(
    folder: &Path,
    requests: &[CertificateRequest],
    days: i64,
    tokens: bool,
) -> anyhow::Result<Vec<PathBuf>> {
    fs::create_dir_all(folder).with_context(|| format!("cannot make {}", folder.display()))?;
    let mut written = Vec::new();
    let authority = authority(folder, &mut written)?;
    for request in requests {
        let certificate = folder.join(format!("{}.pem", request.file()));
        if !certificate.exists() {
            let key = KeyPair::generate().context("cannot make a key")?;
            let signed = leaf(request, of_days(days))?.signed_by(&key, &authority).context("cannot sign")?;
            let key_file = folder.join(format!("{}.key", request.file()));
            write(&key_file, &key.serialize_pem(), true, &mut written)?;
            write(&certificate, &signed.pem(), false, &mut written)?;
        }
    }
    if tokens {
        issue_tokens(folder, requests, &mut written)?;
    }
    Ok(written)
}

/// Reads the authority in the folder, or makes a new one.
fn authority(folder: &Path, written: &mut Vec<PathBuf>) -> anyhow::Result<Issuer<'static, KeyPair>> {
    let (certificate, key_file) = (folder.join("ca.pem"), folder.join("ca.key"));
    let mut params = CertificateParams::default();
    params.distinguished_name.push(DnType::CommonName, AUTHORITY);
    params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    valid_for(&mut params, of_days(AUTHORITY_DAYS))?;
    if certificate.exists() {
        let text = fs::read_to_string(&key_file).with_context(|| {
            format!(
                "{} exists, but {} cannot be read: restore the key, or choose an empty folder",
                certificate.display(),
                key_file.display()
            )
        })?;
        let key = KeyPair::from_pem(&text)
            .with_context(|| format!("{} holds no usable key", key_file.display()))?;
        return Ok(Issuer::new(params, key));
    }
    let key = KeyPair::generate().context("cannot make a key")?;
    let signed = params.self_signed(&key).context("cannot sign")?;
    write(&key_file, &key.serialize_pem(), true, written)?;
    write(&certificate, &signed.pem(), false, written)?;
    Ok(Issuer::new(params, key))
}

/// Returns the content of a certificate.
pub(super) fn leaf(request: &CertificateRequest, validity: Duration) -> anyhow::Result<CertificateParams> {
    let names = [&[request.owner.dns_name()], request.hosts.as_slice()].concat();
    let mut params = CertificateParams::new(names.clone())
        .with_context(|| format!("{names:?} are not valid names for a certificate"))?;
    params.distinguished_name.push(DnType::CommonName, request.file());
    params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
    // Leads and proxies connect to their own kind, so they are clients and servers.
    params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth];
    if !request.owner.is_api_client() {
        params.extended_key_usages.push(ExtendedKeyUsagePurpose::ServerAuth);
    }
    params.use_authority_key_identifier_extension = true;
    params.serial_number = Some(SerialNumber::from(dates::serial(jiff::Timestamp::now())?));
    valid_for(&mut params, validity)?;
    Ok(params)
}

fn of_days(days: i64) -> Duration {
    Duration::from_secs(days.unsigned_abs() * 24 * 60 * 60)
}

/// Sets the validity of a certificate. It begins a day early, because clocks differ.
fn valid_for(params: &mut CertificateParams, validity: Duration) -> anyhow::Result<()> {
    let now = Duration::from_secs(jiff::Timestamp::now().as_second().try_into()?);
    let epoch = date_time_ymd(1970, 1, 1);
    params.not_before = epoch + now.saturating_sub(of_days(1));
    params.not_after = epoch + now + validity;
    Ok(())
}

/// Writes the token file for leads, and for each identity a file with its token alone.
fn issue_tokens(
    folder: &Path,
    requests: &[CertificateRequest],
    written: &mut Vec<PathBuf>,
) -> anyhow::Result<()> {
    let mut lines = String::from("# IDENTITY TOKEN\n");
    for request in requests.iter().filter(|request| request.owner.is_api_client()) {
        let file = folder.join(format!("{}.token", request.file()));
        let token = match fs::read_to_string(&file) {
            Ok(token) => token.trim().to_owned(),
            Err(_) => {
                let token = hex::encode(random()?);
                write(&file, &format!("{token}\n"), true, written)?;
                token
            }
        };
        lines.push_str(&format!("{} {token}\n", request.owner));
    }
    write(&folder.join("tokens"), &lines, true, written)
}

/// Writes a file and adds its path to `written`. Only the owner can read a `secret` file.
pub(crate) fn write(path: &Path, text: &str, secret: bool, written: &mut Vec<PathBuf>) -> anyhow::Result<()> {
    let mode = if secret { 0o600 } else { 0o644 };
    let opened = fs::File::options().write(true).create(true).truncate(true).mode(mode).open(path);
    opened
        .and_then(|mut file| file.write_all(text.as_bytes()))
        .with_context(|| format!("cannot write {}", path.display()))?;
    written.push(path.to_owned());
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::identity::names;
    use rustls::pki_types::CertificateDer;
    use rustls::pki_types::pem::PemObject;

    #[test]
    fn certificates_name_their_owners_and_a_second_run_keeps_them() {
        rustls::crypto::aws_lc_rs::default_provider().install_default().ok();
        let folder = tempfile::tempdir().unwrap();
        let hosts = ["localhost".to_owned(), "127.0.0.1".to_owned()];
        let mut requests = vec![
            CertificateRequest::lead("lead-1", &hosts),
            Principal::Cluster("fog".into()).into(),
            Principal::Admin.into(),
        ];
        let first = issue(folder.path(), &requests, 30, true).unwrap();
        assert!(first.iter().any(|file| file.ends_with("ca.pem")), "{first:?}");
        let read = |name: &str| {
            let der = CertificateDer::from_pem_file(folder.path().join(name)).unwrap();
            (names::read(&der), names::is_lead(&der, "lead-1"))
        };
        assert_eq!(read("lead-1.pem"), (vec![Principal::Lead("lead-1".into())], true));
        assert_eq!(read("cluster-fog.pem"), (vec![Principal::Cluster("fog".into())], false));
        assert_eq!(read("admin.pem"), (vec![Principal::Admin], false));
        let end = |name: &str| {
            dates::end(&CertificateDer::from_pem_file(folder.path().join(name)).unwrap()).unwrap()
        };
        let years_later = end("admin.pem") + jiff::SignedDuration::from_hours(9 * 365 * 24);
        assert!(end("ca.pem") > years_later, "the authority outlives what it signs");
        let issued = dates::issued(&CertificateDer::from_pem_file(folder.path().join("admin.pem")).unwrap());
        let age = jiff::Timestamp::now().duration_since(issued.unwrap());
        assert!(age.abs() < jiff::SignedDuration::from_mins(1), "{age}");
        let tokens = fs::read_to_string(folder.path().join("tokens")).unwrap();
        assert!(tokens.contains("\ncluster/fog ") && tokens.contains("\nadmin "), "{tokens}");

        let kept = fs::read(folder.path().join("lead-1.pem")).unwrap();
        requests.push(Principal::Cluster("edge".into()).into());
        let second = issue(folder.path(), &requests, 30, true).unwrap();
        assert!(second.iter().any(|file| file.ends_with("cluster-edge.pem")), "{second:?}");
        assert!(!second.iter().any(|file| file.ends_with("ca.key")), "{second:?}");
        assert_eq!(fs::read(folder.path().join("lead-1.pem")).unwrap(), kept);
        assert!(fs::read_to_string(folder.path().join("tokens")).unwrap().starts_with(&tokens));
    }
}
