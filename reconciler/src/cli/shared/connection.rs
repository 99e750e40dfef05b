//! The flags that connect a command to the leads.

use std::path::PathBuf;

use jiff::Timestamp;
use qonnect_net::enrol::{self, Credential, NewKey};

use super::session::Session;
use crate::api::client::{Client, Options};

// A doc comment here would replace the description of the command that uses these flags.
#[derive(Debug, Clone, clap::Args)]
#[command(next_help_heading = "Connection")]
pub(crate) struct Connection {
    /// Address of a lead; separate several with commas, they are tried in turn [default: those of `qonnect login`, or http://127.0.0.1:7480]
    #[arg(long, value_name = "URL", env = "QONNECT_LEAD", value_delimiter = ',')]
    lead: Vec<String>,
    /// File with a token that identifies you to the leads
    #[arg(long, value_name = "FILE", env = "QONNECT_TOKEN_FILE")]
    token_file: Option<PathBuf>,
    /// PEM file with the authority that signed the certificates of the leads
    #[arg(long, value_name = "FILE", env = "QONNECT_AUTHORITY")]
    authority: Option<PathBuf>,
    /// PEM file with a certificate that identifies you to the leads; needs `--key`
    #[arg(long, value_name = "FILE", env = "QONNECT_CERTIFICATE", requires = "key")]
    certificate: Option<PathBuf>,
    /// PEM file with the private key of `--certificate`
    #[arg(long, value_name = "FILE", env = "QONNECT_KEY", requires = "certificate")]
    key: Option<PathBuf>,
}

const LOOPBACK: &str = "http://127.0.0.1:7480";

impl Connection {
    pub(crate) fn client(&self) -> anyhow::Result<Client> {
        let Self { lead, token_file, authority, certificate, key } = self.complete();
        let certificate = certificate.zip(key);
        let _lock = self.session().and_then(|session| session.lock());
        Ok(Client::new(&Options { leads: lead, token_file, authority, certificate })?)
    }

    /// Returns the addresses of the leads.
    pub(crate) fn leads(&self) -> Vec<String> {
        self.complete().lead
    }

    /// Returns the addresses that flags or the environment name.
    pub(crate) fn given(&self) -> &[String] {
        &self.lead
    }

    /// Returns a connection to a single lead with the same credentials.
    pub(crate) fn to(&self, url: &str) -> Self {
        Self { lead: vec![url.into()], ..self.complete() }
    }

    /// Runs requests to the leads, and returns their result.
    pub(crate) fn run<T>(
        &self,
        requests: impl AsyncFnOnce(Client) -> anyhow::Result<T>,
    ) -> anyhow::Result<T> {
        let session = self.session();
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        runtime.block_on(async {
            if let Some((session, due)) = session.as_ref().and_then(|session| Some((session, session.due()?))) {
                // Without a new certificate, the present one goes on to work.
                let leads = session.leads();
                let credential = Credential::Certificate { certificate: &due.signed.certificate, key: &due.key };
                let renewed = enrol::certificate(leads, &due.authority, credential, NewKey::generate("person")?).await;
                renewed.and_then(|enrolled| Session::write(leads, &enrolled)).ok();
            }
            requests(self.client()?).await
        })
        .map_err(|error| match session.and_then(|session| session.end()) {
            Some(end) if end <= Timestamp::now() => {
                let end = end.strftime("%F %H:%MZ");
                error.context(format!(
                    "your login has ended at {end}; ask for a new token, which `qonnect invite` makes, and run `qonnect login`"
                ))
            }
            _ => error,
        })
    }

    /// Returns the login of this user, if no flag or environment variable replaces it.
    fn session(&self) -> Option<Session> {
        let Self { lead, token_file, authority, certificate, key: _ } = self;
        let is_given =
            !lead.is_empty() || token_file.is_some() || authority.is_some() || certificate.is_some();
        if is_given { None } else { Session::read() }
    }

    /// Returns the connection with the login of this user, or with the usual address, where flags leave it open.
    fn complete(&self) -> Self {
        if let Some(session) = self.session() {
            let (certificate, key) = session.certificate();
            return Self {
                lead: session.leads().to_vec(),
                token_file: None,
                authority: Some(session.authority()),
                certificate: Some(certificate),
                key: Some(key),
            };
        }
        let lead = if self.lead.is_empty() { vec![LOOPBACK.into()] } else { self.lead.clone() };
        Self { lead, ..self.clone() }
    }
}
