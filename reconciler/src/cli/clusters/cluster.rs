//! `qonnect cluster`: adds a cluster to the fleet, shuts its agent out, or takes it out of the fleet.

use anyhow::{Context as _, ensure};
use qonnect_schema::api::{AgentDefaults, ClusterView, Invitation};
use qonnect_schema::documents::fleet::Branches;
use qonnect_schema::documents::snapshot::ClusterStatus;
use qonnect_schema::layout::CLUSTERS;
use qonnect_schema::validate::is_dns_label;
use qonnect_schema::{Cluster, yaml};
use serde_json::{Value, json};

use super::remove;
use crate::cli::shared::connection::Connection;
use crate::cli::shared::edit::{Checkout, one_line};
use crate::cli::shared::output;
use crate::identity::principal::Principal;

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, clap::Subcommand)]
enum Command {
    /// Describe a cluster in your checkout, and print the command with which it joins the fleet.
    Add(Add),
    /// Shut out the agent of a cluster, on all leads within seconds.
    Revoke(Revoke),
    /// Take a cluster out of the fleet, empty or with what runs there.
    Remove(remove::Args),
}

#[derive(Debug, clap::Args)]
#[command(after_help = "\
The command that this one prints contains a token. It is valid for half an hour, and for one cluster.
Run `qonnect cluster add NAME` again for a new one: the document of the cluster stays as it is.

Examples:
  # Add a cluster at the edge
  qonnect cluster add home --tier edge --country DE --push")]
struct Add {
    /// Name of the new cluster
    #[arg(value_name = "NAME")]
    name: String,
    /// Tier of the cluster, such as cloud, fog or edge; needed unless the cluster is described already
    #[arg(long, value_name = "TIER")]
    tier: Option<String>,
    #[command(flatten)]
    place: Place,
    #[command(flatten)]
    checkout: Checkout,
    #[command(flatten)]
    connection: Connection,
}

#[derive(Debug, Default, clap::Args)]
pub(crate) struct Place {
    /// Region of the cluster, such as eu-west
    #[arg(long, value_name = "REGION")]
    region: Option<String>,
    /// Country of a cluster outside AWS, Google and Azure, such as DE or US-CA; it selects the carbon intensity
    #[arg(long, value_name = "CODE")]
    country: Option<String>,
    /// Address at which other clusters reach its node ports [default: its nodes]
    #[arg(long, value_name = "ADDRESS")]
    ingress: Option<String>,
}

#[derive(Debug, clap::Args)]
#[command(after_help = "\
The components of the cluster go on running, and move after some time as if it were lost. To let the
cluster take part again, run `qonnect cluster add NAME`, and `qonnect join` on it.")]
struct Revoke {
    /// Name of the cluster
    #[arg(value_name = "NAME")]
    name: String,
    #[command(flatten)]
    connection: Connection,
}

pub(crate) fn run(args: Args) -> anyhow::Result<()> {
    match args.command {
        Command::Add(args) => add(args),
        Command::Remove(args) => remove::run(args),
        Command::Revoke(Revoke { name, connection }) => {
            connection.run(async |client| {
                let clusters = client.list::<ClusterView>().await?.items;
                ensure!(
                    clusters.iter().any(|cluster| cluster.name == name),
                    "the fleet has no cluster `{name}`, so nothing was revoked; `qonnect get clusters` lists them. \
                     For one that has left, run `qonnect revoke cluster/{name}`"
                );
                Ok(client.revoke(&Principal::Cluster(name.to_string()).to_string()).await?)
            })?;
            output::print(&format!("the leads refuse the agent of {name}\n"))
        }
    }
}

fn add(args: Add) -> anyhow::Result<()> {
    let Add { name, tier, place, checkout, connection } = args;
    let file = file(&name)?;
    let mut alive = None;
    if checkout.root()?.join(&file).exists() {
        let state = connection.run(async |client| Ok(client.snapshot().await?))?.spec.clusters.remove(&name);
        alive = state
            .filter(|state| state.status != ClusterStatus::Lost)
            .and_then(|state| state.details.cluster_id);
        output::print(&format!("{file} exists and stays as it is\n"))?;
    } else {
        let Some(tier) = tier else {
            anyhow::bail!("{file} does not exist yet; say which tier {name} has, such as --tier edge");
        };
        let text = document(&name, &tier, &place)?;
        output::print(&checkout.create(&file, &text, &format!("Add {name}"))?)?;
        output::print(&needs(&name))?;
    }
    let invited = connection.run(async |client| {
        // The leads read the new document at once, instead of at the next poll. Until then they would refuse the agent.
        client.hook().await.ok();
        Ok(client.invite(&Principal::Cluster(name.to_string()).to_string()).await?)
    })?;
    output::print(&join_command(&name, &connection.leads().join(","), &invited, alive))
}

/// Returns the path of the document of a cluster.
pub(crate) fn file(name: &str) -> anyhow::Result<String> {
    ensure!(
        is_dns_label(name),
        "`{name}` cannot be the name of a cluster; use a-z, 0-9 and - between them, 63 at most"
    );
    Ok(format!("{CLUSTERS}/{name}.yaml"))
}

/// Returns the line that says which rates the catalog cannot know.
pub(super) fn needs(name: &str) -> String {
    format!(
        "outside AWS, Google and Azure, {CLUSTERS}/{name}.yaml needs `country`, and `defaults.price` or `power` with `electricity`\n"
    )
}

/// Returns the document of a cluster, with the fields that people have given.
pub(crate) fn document(name: &str, tier: &str, place: &Place) -> anyhow::Result<String> {
    let (region, ingress) = (place.region.as_deref(), place.ingress.as_deref());
    let country = place.country.as_deref().map(str::to_ascii_uppercase);
    if let Some(code) = &country {
        ensure!(is_country(code), "`{code}` is no country; use its code of ISO 3166, such as DE or US-CA");
    }
    let line = |field: &str, value: &Value| format!("  {field}: {}\n", one_line(value));
    let mut text = format!(
        "apiVersion: qonnect.io/v1alpha1\nkind: Cluster\nmetadata: {{name: {}}}\nspec:\n",
        one_line(&name.into())
    );
    text += &line("tier", &tier.into());
    text.extend(region.map(|region| line("region", &region.into())));
    // In quotes, because readers of YAML 1.1 take the code of Norway for `false`.
    text.extend(country.map(|code| format!("  country: \"{code}\"\n")));
    text.extend(ingress.map(|address| line("ingress", &json!({"address": address}))));
    // A value that is no valid one is refused here, and not after the push.
    yaml::from_str::<Cluster>(&text).context("this is no valid cluster")?;
    Ok(text)
}

/// Returns whether a text has the form that `country` of a `Cluster` allows.
fn is_country(code: &str) -> bool {
    let (country, part) = code.split_once('-').map_or((code, None), |(country, part)| (country, Some(part)));
    let is_part =
        |part: &str| (1..=3).contains(&part.len()) && part.bytes().all(|byte| byte.is_ascii_alphanumeric());
    country.len() == 2 && country.bytes().all(|byte| byte.is_ascii_uppercase()) && part.is_none_or(is_part)
}

/// Returns the command to print. `alive` identifies the Kubernetes cluster that has the name and is not lost.
fn join_command(name: &str, leads: &str, invited: &Invitation, alive: Option<String>) -> String {
    let Invitation { token, until, authority, agent } = invited;
    let AgentDefaults { repository, branch, image } = agent;
    let is_usual = branch.is_empty() || *branch == Branches::default().deploy;
    let branch = if is_usual { String::new() } else { format!(" --branch {branch}") };
    let image = image.as_deref().unwrap_or("IMAGE");
    let id = alive.map(|id| format!(" --cluster-id {id}")).unwrap_or_default();
    let mut text = format!(
        "\nConnect kubectl to {name}, and run this until {}:\n\n  qonnect join {leads} --cluster {name}{id} \\\n    \
         --token {token} \\\n    --authority {authority} \\\n    --git {repository}{branch} \\\n    --image {image}\n",
        until.strftime("%H:%MZ")
    );
    if agent.image.is_none() {
        text += "\nReplace IMAGE by the image of `qonnect-agent`, or name it in `authority.agentImage` of the leads.\n";
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_cluster_gets_a_country_only_as_a_code() {
        let country = |code: &str| {
            let text =
                document("home", "edge", &Place { country: Some(code.into()), ..Place::default() }).ok()?;
            yaml::from_str::<Cluster>(&text).unwrap().spec.country
        };
        assert_eq!(country("NO").as_deref(), Some("NO"));
        assert_eq!(country("us-ca").as_deref(), Some("US-CA"));
        for wrong in ["Germany", "DEU", "US-", ""] {
            assert_eq!(country(wrong), None, "{wrong}");
        }
    }
}
