//! `qonnect explain`: shows why components run where they do, and what the other clusters would cost.

use crate::cli::shared::connection::Connection;
use crate::cli::shared::output::TextOrJson;
use crate::cli::shared::{decisions, output};

#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  # Explain the placement of all components of an application
  qonnect explain bookinfo

  # Explain one component
  qonnect explain bookinfo/reviews

  # Print the scores of all clusters for a script
  qonnect explain bookinfo -o json")]
pub(crate) struct Args {
    /// Application, or one of its components
    #[arg(value_name = "APP[/COMPONENT]")]
    name: String,
    /// Output format
    #[arg(long, short, value_name = "FORMAT", value_enum, default_value_t = TextOrJson::Text)]
    output: TextOrJson,
    #[command(flatten)]
    connection: Connection,
}

pub(crate) fn run(args: Args) -> anyhow::Result<()> {
    let (application, component) = match args.name.split_once('/') {
        Some((application, component)) => (application, Some(component)),
        None => (args.name.as_str(), None),
    };
    let mut explained =
        args.connection.run(async |client| Ok(client.explain_in_money(application).await?))?;
    if let Some(wanted) = component {
        decisions::component(&explained.placement, wanted)?;
        explained.placement.spec.components.retain(|name, _| name == wanted);
    }
    output::print(&match args.output {
        TextOrJson::Text => decisions::explain(&explained, output::terminal_width()),
        TextOrJson::Json => output::document(output::Format::Json, &explained)?,
    })
}
