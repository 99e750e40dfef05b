//! `qonnect upgrade`: brings the agent that `qonnect join` has installed to the version of this program.

use anyhow::{Context as _, bail, ensure};
use qonnect_schema::yaml;
use serde_json::Value;

use super::installation::{self, AGENT, Trust, read};
use crate::cli::shared::output;

#[derive(Debug, clap::Args)]
#[command(after_help = "\
The agent keeps its configuration, its certificate, and the rights that you have added to it. The
applications of the cluster go on running.

Examples:
  qonnect upgrade --image registry.example.org/qonnect-agent:2

  # Let an application install definitions, webhooks and other cluster-scoped objects
  qonnect upgrade --image registry.example.org/qonnect-agent:2 --trust cert-manager")]
pub(crate) struct Args {
    /// Image of the new agent
    #[arg(long, value_name = "IMAGE")]
    image: String,
    #[command(flatten)]
    trust: Trust,
    /// The image is older than version 0.3: run no standby, and leave the pod security to the agent
    #[arg(long)]
    old_image: bool,
    /// Context of the kubeconfig, if not the current one
    #[arg(long, value_name = "NAME")]
    context: Option<String>,
    /// Print the objects instead of applying them
    #[arg(long)]
    dry_run: bool,
}

pub(crate) fn run(args: Args) -> anyhow::Result<()> {
    let context = args.context.as_deref();
    let present = read(context, "deployment", AGENT)?;
    let Some(present) = present else {
        bail!("this cluster has no agent; `qonnect cluster add` prints the command that installs one");
    };
    ensure!(
        present["metadata"]["labels"]["app.kubernetes.io/managed-by"] != "Helm",
        "Helm has installed this agent; use `helm upgrade`"
    );
    let mut config = installation::present_config(context)?.context("the agent has no configuration")?;
    if !args.trust.is_empty() {
        let mut fields: Value = yaml::from_str(&config)?;
        args.trust.change(&mut fields)?;
        config = yaml::to_string(&fields)?;
    }
    let mut objects = installation::installed(&config, &args.image)?;
    installation::fit(context, &mut objects)?;
    if args.old_image {
        installation::for_old_image(&mut objects)?;
    }

    if args.dry_run {
        return output::print(&installation::text(&objects)?);
    }
    installation::install(context, &objects)?;
    let trusted = &yaml::from_str::<Value>(&config)?["trusted"];
    let trusted =
        if trusted.is_null() { String::new() } else { format!("it trusts the applications {trusted}\n") };
    output::print(&format!("the new agent is Ready\n{trusted}{}", args.trust.consequences()))
}
