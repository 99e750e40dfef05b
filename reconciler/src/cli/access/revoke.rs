//! `qonnect revoke`: makes the leads refuse certificates.

use qonnect_schema::api::Revocation;

use crate::cli::shared::connection::Connection;
use crate::cli::shared::output;

#[derive(Debug, clap::Args)]
#[command(after_help = "\
All leads refuse the certificates at once, and end open connections. Certificates that are issued
later are valid. Tokens of `invite` and `cluster add` end, too. Those in the token file of the leads
are not affected: delete their lines.

With `connectivity: tls`, the proxies of all applications also refuse the calls of a revoked cluster.
They restart for that.

Examples:
  # Shut out the agent of a cluster whose key was stolen, then give it a new certificate
  qonnect revoke cluster/fog-1
  rm certs/cluster-fog-1.*
  qonnect certs --cluster fog-1

  # List whose certificates were revoked
  qonnect revoke")]
pub(crate) struct Args {
    /// Owners of the certificates: cluster/NAME, lead/NAME, reader, hook or admin; without any, list the revocations
    #[arg(value_name = "OWNER")]
    owners: Vec<String>,
    #[command(flatten)]
    connection: Connection,
}

pub(crate) fn run(mut args: Args) -> anyhow::Result<()> {
    if args.owners.is_empty() {
        let revoked = args.connection.run(async |client| Ok(client.list::<Revocation>().await?.items))?;
        let rows: Vec<_> =
            revoked.iter().map(|one| vec![one.owner.clone(), one.issued_until.to_string()]).collect();
        return output::print(&output::table(&["OWNER", "ISSUED UNTIL"], &rows, output::terminal_width()));
    }
    // The caller is an administrator.
    args.owners.sort_by_key(|owner| owner == "admin");
    for owner in &args.owners {
        args.connection.run(async |client| Ok(client.revoke(owner).await?))?;
        output::print(&format!("the certificates of {owner} that were issued until now are revoked\n"))?;
    }
    Ok(())
}
