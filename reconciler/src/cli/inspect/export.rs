//! `qonnect export`: writes the state of a running lead as a file for `qonnect plan`, or as objects for other tools.

use qonnect_schema::api::ClusterView;
use serde_json::{Value, json};

use crate::cli::shared::connection::Connection;
use crate::cli::shared::output::{self, Format};

mod multicluster;

#[derive(Debug, clap::Args)]
#[command(after_help = "\
What to export:
  snapshot    clusters, nodes and placements, for `qonnect plan --snapshot`
  clusters    ClusterProfile objects of SIG Multicluster (KEP-4322)
  placements  PlacementDecision objects of SIG Multicluster (KEP-5313)

Examples:
  # Save the state of the fleet, and plan with it later
  qonnect export > snapshot.yaml
  qonnect plan --snapshot snapshot.yaml

  # Show other tools the clusters, and prune former ones; the status needs a second call
  qonnect export clusters | kubectl apply -n fleet -f - \\
    --prune -l x-k8s.io/cluster-manager=qonnect \\
    --prune-allowlist multicluster.x-k8s.io/v1alpha1/ClusterProfile
  qonnect export clusters | kubectl apply -n fleet --server-side --subresource=status -f -

  # Show other tools where components run, and prune former decisions
  qonnect export placements | kubectl apply -n fleet -f - \\
    --prune -l qonnect.io/component \\
    --prune-allowlist multicluster.x-k8s.io/v1alpha1/PlacementDecision")]
pub(crate) struct Args {
    /// What to export
    #[arg(value_enum, value_name = "WHAT", default_value = "snapshot")]
    what: What,
    /// Output format
    #[arg(short, long, value_name = "FORMAT", default_value = "yaml", value_parser = ["yaml", "json"])]
    output: String,
    #[command(flatten)]
    connection: Connection,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
enum What {
    Snapshot,
    Placements,
    Clusters,
}

pub(crate) fn run(args: Args) -> anyhow::Result<()> {
    let format = if args.output == "json" { Format::Json } else { Format::Yaml };
    let text = args.connection.run(async |client| {
        Ok(match args.what {
            What::Snapshot => output::document(format, &client.snapshot().await?)?,
            What::Placements => list(format, multicluster::placement_decisions(&client.snapshot().await?))?,
            What::Clusters => {
                let clusters = client.list::<ClusterView>().await?.items;
                list(format, multicluster::cluster_profiles(&clusters))?
            }
        })
    })?;
    output::print(&text)
}

/// Returns the objects as one `List`, which `kubectl apply` reads.
fn list(format: Format, items: Vec<Value>) -> anyhow::Result<String> {
    output::document(format, &json!({"apiVersion": "v1", "kind": "List", "items": items}))
}

#[cfg(test)]
mod tests {
    use qonnect_schema::layout::label;

    use crate::cli::shared::multicluster::{API, MANAGER, MANAGER_LABEL};

    #[test]
    fn the_examples_prune_only_exported_objects() {
        let command = <super::Args as clap::Args>::augment_args(clap::Command::new("export"));
        let help = command.get_after_help().unwrap().to_string();
        let ours = format!("{MANAGER_LABEL}={MANAGER}");
        for (selector, kind) in [(ours.as_str(), "ClusterProfile"), (label::COMPONENT, "PlacementDecision")] {
            let prunes = format!("--prune -l {selector} \\\n    --prune-allowlist {API}/{kind}");
            assert!(help.contains(&prunes), "{help}");
        }
    }
}
