//! `qonnect invite`: makes a token with which a person gets a certificate.

use std::path::PathBuf;

use anyhow::Context as _;
use qonnect_net::enrol::NewKey;
use qonnect_schema::api::Invitation;

use crate::api::client::{Client, Options};
use crate::cli::shared::connection::Connection;
use crate::cli::shared::output;
use crate::identity::authority::Requested;
use crate::identity::issue::write;
use crate::identity::principal::Principal;
use crate::lead::config::{Config, Overrides};

#[derive(Debug, clap::Args)]
#[command(after_help = "\
The token is valid for half an hour, and for one certificate. `qonnect cluster add` makes tokens for
clusters.

Examples:
  # Invite yourself, on the machine of a lead
  qonnect invite admin --config /etc/qonnect/lead.yaml

  # The same for leads in Kubernetes
  kubectl -n qonnect exec qonnect-0 -- qonnect invite admin --config /etc/qonnect/lead.yaml

  # Say at which address others reach the leads, if the configuration does not
  qonnect invite admin --config /etc/qonnect/lead.yaml --lead https://leads.example.org

  # Let somebody read everything
  qonnect invite reader")]
pub(crate) struct Args {
    /// What the person may do: read everything (reader), report commits (hook), or everything (admin)
    #[arg(value_name = "ROLE", value_parser = ["reader", "hook", "admin"])]
    role: String,
    /// Configuration of the lead on this machine, whose authority signs instead of your certificate
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// Name of that lead, if several share the file
    #[arg(long, value_name = "NAME", env = "QONNECT_NAME", requires = "config")]
    name: Option<String>,
    /// Port at which others reach the leads, such as a node port [default: that of `listen` in the configuration]
    #[arg(long, value_name = "PORT", env = "QONNECT_INVITE_PORT")]
    public_port: Option<u16>,
    #[command(flatten)]
    connection: Connection,
}

pub(crate) fn run(args: Args) -> anyhow::Result<()> {
    let Args { role, config, name, public_port, connection } = args;
    let (invitation, leads) = match config {
        None => {
            let invited = connection.run(async |client| Ok(client.invite(&role).await?))?;
            (invited, connection.leads().join(","))
        }
        Some(path) => {
            let config = Config::read(Some(&path), Overrides { name, ..Overrides::default() })?;
            let given = connection.given();
            let url = if given.is_empty() { public_url(&config, public_port) } else { given.join(",") };
            (by_authority(&config, &role)?, url)
        }
    };
    let Invitation { token, until, authority, .. } = invitation;
    output::print(&format!(
        "Until {}, this command logs somebody in as {role}:\n\n  qonnect login {leads} \\\n    --token {token} \\\n    \
         --authority {authority}\n",
        until.strftime("%H:%MZ")
    ))
}

/// A date in the year 8307.
const FAR_FUTURE: jiff::Timestamp = jiff::Timestamp::constant(200_000_000_000, 0);

/// Asks the lead on this machine, with a certificate that lasts for this call only.
fn by_authority(config: &Config, role: &str) -> anyhow::Result<Invitation> {
    let authority = config.authority.as_ref().context("this lead has no `authority` in its configuration")?;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(async {
        let NewKey { key, request } = NewKey::generate("admin")?;
        // No revocation may shut out the holder of the authority's key, whatever clock has dated it.
        let requested = Requested::read(&request)?.issued_at(FAR_FUTURE);
        let signed = authority.for_a_call().sign(&Principal::Admin, requested).await?;
        let folder = tempfile::tempdir().context("no temporary folder can be made")?;
        let files = (folder.path().join("certificate.pem"), folder.path().join("key.pem"));
        write(&files.0, &signed, true, &mut Vec::new())?;
        write(&files.1, &key, true, &mut Vec::new())?;
        let client = Client::new(&Options {
            leads: vec![format!("https://localhost:{}", config.listen.port())],
            authority: Some(authority.certificate.clone()),
            certificate: Some(files),
            ..Options::default()
        })?;
        Ok(client.invite(role).await?)
    })
}

/// Returns the URL at which people reach the leads, or those of all leads with commas between them.
fn public_url(config: &Config, port: Option<u16>) -> String {
    let port = port.unwrap_or(config.listen.port());
    let own = config.peers.iter().find(|peer| peer.name == config.name);
    match (config.host_names.first(), own) {
        (Some(host), _) => format!("https://{host}:{port}"),
        (None, Some(_)) => config.peers.iter().map(|peer| peer.api.as_str()).collect::<Vec<_>>().join(","),
        (None, None) => format!("https://localhost:{port}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_invitation_names_the_port_at_which_others_reach_the_leads() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("lead.yaml");
        let text =
            "{name: a, data: data, hostNames: [leads.example.org], repository: {url: 'file:///fleet.git'}}";
        std::fs::write(&path, text).unwrap();
        let config = Config::read(Some(&path), Overrides::default()).unwrap();
        assert_eq!(public_url(&config, None), "https://leads.example.org:7480");
        assert_eq!(public_url(&config, Some(30480)), "https://leads.example.org:30480");
    }
}
