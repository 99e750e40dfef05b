//! `qonnect get`: lists clusters, applications, placements and other resources from a lead.

use std::io::IsTerminal;

use anyhow::Context;
use clap::ValueEnum;
use futures::StreamExt;
use jiff::Timestamp;
use qonnect_schema::api::{
    AddressView, ApplicationView, ClusterView, Event, LeftClaim, List, NodeView, PlacementView, RateView,
    RevisionRecord,
};

use crate::api::client::{Client, Error};
use crate::cli::shared::connection::Connection;
use crate::cli::shared::output::{self, Format};

mod addresses;
mod applications;
mod clusters;
mod history;
mod left;
mod moves;
mod rates;
mod rows;
mod savings;

use moves::MoveRow;
use rows::Row;

#[derive(Debug, clap::Args)]
#[command(after_help = "\
Kinds:
  clusters    clusters with their status, release and capacity
  nodes       nodes with their resources
  apps        applications with their status and revision
  placements  components with their clusters
  addresses   where callers from outside the clusters reach components
  moves       components on their way to another cluster
  rates       prices, watts and carbon intensities that plans use, with their sources
  savings     estimated cost, energy and carbon, with moves and if nothing had moved
  data        PersistentVolumeClaims that components have left on other clusters
  revisions   commits that people pushed, with the verdict of the leads
  events      what happened, and why

Examples:
  # List all clusters
  qonnect get clusters

  # Show one application with more columns
  qonnect get apps bookinfo -o wide

  # Show where a component runs
  qonnect get placements bookinfo/reviews

  # Show the rates of a cluster, with their forecasts
  qonnect get rates fog-cost -o wide

  # Show what moves save in a month, and have saved so far
  qonnect get savings

  # Show whether a commit was accepted, and all errors in it
  qonnect get revisions 1a2b3c4

  # Follow the events of the fleet
  qonnect get events --watch")]
pub(crate) struct Args {
    /// Kind to list
    #[arg(hide_possible_values = true)]
    pub(super) kind: Kind,
    /// Name to select: of a cluster or an application, APP/COMPONENT, or the beginning of a commit
    pub(super) name: Option<String>,
    /// Output format; `wide` is a table with more columns
    #[arg(short, long, value_name = "FORMAT", default_value = "table")]
    pub(super) output: Format,
    /// Keep running, and print changes
    #[arg(short, long)]
    pub(super) watch: bool,
    #[command(flatten)]
    pub(super) connection: Connection,
}

// The help of `Args` describes the kinds.
#[derive(Debug, Clone, Copy, ValueEnum)]
pub(super) enum Kind {
    #[value(alias = "cluster")]
    Clusters,
    #[value(alias = "node")]
    Nodes,
    #[value(aliases = ["app", "application", "applications"])]
    Apps,
    #[value(alias = "placement")]
    Placements,
    #[value(alias = "address")]
    Addresses,
    #[value(alias = "move")]
    Moves,
    #[value(alias = "rate")]
    Rates,
    #[value(alias = "saving")]
    Savings,
    Data,
    #[value(alias = "revision")]
    Revisions,
    #[value(alias = "event")]
    Events,
}

pub(crate) fn run(args: Args) -> anyhow::Result<()> {
    args.connection.run(async |client| match args.kind {
        Kind::Clusters => show::<ClusterView>(&client, &args).await,
        Kind::Nodes => show::<NodeView>(&client, &args).await,
        Kind::Apps => show::<ApplicationView>(&client, &args).await,
        Kind::Placements => show::<PlacementView>(&client, &args).await,
        Kind::Addresses => show::<AddressView>(&client, &args).await,
        Kind::Moves => show::<MoveRow>(&client, &args).await,
        Kind::Rates => show::<RateView>(&client, &args).await.map_err(name_older_lead),
        Kind::Savings => savings::show(&client, &args).await,
        Kind::Data => show::<LeftClaim>(&client, &args).await,
        Kind::Revisions => show::<RevisionRecord>(&client, &args).await,
        Kind::Events => show::<Event>(&client, &args).await,
    })
}

/// Explains the error of a lead that does not have the list of rates.
fn name_older_lead(error: anyhow::Error) -> anyhow::Error {
    match error.downcast_ref::<Error>() {
        Some(Error::Refused { status: 404, .. }) => anyhow::anyhow!(
            "this lead is too old to list rates; upgrade it, or run `qonnect plan --rates --snapshot URL` in a checkout"
        ),
        _ => error,
    }
}

async fn show<T: Row>(client: &Client, args: &Args) -> anyhow::Result<()> {
    if args.watch {
        return watch::<T>(client, args).await;
    }
    let list = select(client.list::<T>().await?, args);
    if let (Some(name), true) = (&args.name, list.items.is_empty()) {
        let kind = args.kind.to_possible_value().expect("no kind is skipped");
        let (one, all) = (T::SINGULAR, kind.get_name());
        anyhow::bail!("there is no {one} that matches `{name}`; `qonnect get {all}` lists all");
    }
    output::print(&text(&list, args, output::terminal_width())?)
}

/// Prints the list after each change. A terminal shows the whole list again, and a pipe receives only changed rows.
async fn watch<T: Row>(client: &Client, args: &Args) -> anyhow::Result<()> {
    let mut lists = match args.output {
        Format::Table => client.watch_short::<T>().await?.boxed(),
        Format::Wide | Format::Json | Format::Yaml => client.watch::<T>().await?.boxed(),
    };
    let redraws = std::io::stdout().is_terminal() && !T::ONLY_GROWS;
    let mut before: Option<Vec<T>> = None;
    while let Some(list) = lists.next().await {
        let list = select(list.context("the connection to the lead ended; run the command again")?, args);
        let text = match (args.output, &before) {
            (Format::Json, _) => serde_json::to_string(&list)? + "\n",
            (Format::Yaml, _) => format!("---\n{}", output::document(Format::Yaml, &list)?),
            _ if redraws => format!("\x1b[H\x1b[2J{}", text(&list, args, output::terminal_width())?),
            (_, None) => text(&list, args, output::terminal_width())?,
            (format, Some(before)) => {
                let wide = format == Format::Wide;
                rows::changes(before, &list.items, wide, Timestamp::now(), output::terminal_width())
            }
        };
        output::print(&text)?;
        before = Some(list.items);
    }
    Ok(())
}

/// Returns the items that the arguments select.
fn select<T: Row>(list: List<T>, args: &Args) -> List<T> {
    let is_selected = |item: &T| item.is_listed() && args.name.as_ref().is_none_or(|name| item.matches(name));
    List { index: list.index, items: list.items.into_iter().filter(is_selected).collect() }
}

/// Returns the list in the output format.
fn text<T: Row>(list: &List<T>, args: &Args, width: Option<u16>) -> anyhow::Result<String> {
    let wide = match args.output {
        Format::Json | Format::Yaml => return output::document(args.output, list),
        Format::Table => false,
        Format::Wide => true,
    };
    let now = Timestamp::now();
    let mut text = rows::table(&list.items, wide, now, width);
    if args.name.is_some() {
        for line in list.items.iter().flat_map(|item| item.details(now)) {
            text.push_str(&line);
            text.push('\n');
        }
    }
    Ok(text + &T::footer(&list.items))
}
