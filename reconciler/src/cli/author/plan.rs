//! `qonnect plan`: shows where the leads would place components, without changing anything.

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::Context;
use clap::ValueEnum;
use jiff::Timestamp;
use qonnect_core::placement::{self, LineChange, Report, WhatIf, difference, survive, what_if};
use qonnect_git::checkout;
use qonnect_schema::api::List;
use qonnect_schema::diagnostic::{self, Severity};
use qonnect_schema::documents::fleet::Domain;
use qonnect_schema::revision::Revision;
use qonnect_schema::{Snapshot, SnapshotSpec, layout, validate, yaml};

use crate::cli::Status;
use crate::cli::shared::connection::Connection;
use crate::cli::shared::repository::locate;
use crate::cli::shared::{decisions, files, output, rates};

#[derive(Debug, clap::Args)]
#[command(after_help = "\
The plan uses the capacity that the documents of the clusters declare. With --snapshot it uses
the real state of the fleet.

Examples:
  # Plan a fleet in which nothing runs yet; this needs no lead
  qonnect plan

  # Show what a push of this checkout would change in the running fleet
  qonnect plan --snapshot http://127.0.0.1:7480

  # Show what this branch changes compared with main
  qonnect plan --base main

  # Show what would move if a cluster were lost and others became more expensive
  qonnect plan --what-if 'lose cluster=fog-cost' --what-if 'price edge-*=0.1'

  # Show what the built-in catalog of prices, watts and grids would change in the running fleet
  qonnect plan --snapshot http://127.0.0.1:7480 --what-if catalog=2026-12

  # List the prices, watts and carbon intensities that the plan uses, with their sources
  qonnect plan --rates

  # List the components that would have no cluster if any single cluster were lost
  qonnect plan --survive cluster

Changes for --what-if; `*` in a name stands for any characters:
  lose cluster=NAME      the cluster is lost with all that runs there
  lose region=NAME       all clusters of the region are lost
  drain cluster=NAME     all components leave the cluster
  price CLUSTER=NUMBER   price of a node, in currency per hour
  carbon REGION=NUMBER   gCO2e per kWh in a region, grid zone or country
  catalog=EDITION        the catalog is on; outside USD add `,perDollar=NUMBER`

Exit status:
  0  nothing changes; with --survive, no component would lose its place; always with --rates
  1  something changes; with --survive, a component would lose its place
  2  error")]
pub(crate) struct Args {
    /// Repository, or a folder in it
    #[arg(value_name = "PATH", default_value = ".")]
    path: PathBuf,
    /// State of the fleet: a file from `qonnect export`, or the URL of a lead [default: an empty fleet]
    #[arg(long, value_name = "FILE|URL")]
    snapshot: Option<String>,
    /// Show only what changed since HEAD left this branch; needs a checkout with its history
    #[arg(long, value_name = "BRANCH", conflicts_with_all = ["what_if", "survive"])]
    base: Option<String>,
    /// Change to assume, as listed below; repeatable
    #[arg(long, value_name = "CHANGE")]
    what_if: Vec<WhatIf>,
    /// List components that would have no cluster if any single cluster or region were lost
    #[arg(long, value_enum, value_name = "WHAT", conflicts_with = "what_if")]
    survive: Option<Survive>,
    /// List the rates that the plan uses, with their sources
    #[arg(long, conflicts_with_all = ["base", "what_if", "survive"])]
    rates: bool,
    /// Output format; `markdown` is for pull requests
    #[arg(long, short, value_name = "FORMAT", value_enum, default_value_t = Output::Text)]
    output: Output,
    #[command(flatten)]
    connection: Connection,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Survive {
    Cluster,
    Region,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Output {
    Text,
    Json,
    Markdown,
}

pub(crate) fn run(args: Args) -> Status {
    let Some(revision) = revision(&args.path)? else { return Ok(ExitCode::from(2)) };
    let snapshot = snapshot(args.snapshot.as_deref(), &args.connection)?;
    if args.rates {
        let used = placement::rates(&revision, &snapshot);
        output::print(&match args.output {
            Output::Text => rates::text(&used, snapshot.now, output::terminal_width()),
            Output::Json => {
                output::document(output::Format::Json, &List { index: snapshot.index, items: used })?
            }
            Output::Markdown => rates::markdown(&used, snapshot.now),
        })?;
        return Ok(ExitCode::SUCCESS);
    }
    if let Some(domain) = args.survive {
        let domain = match domain {
            Survive::Cluster => Domain::Cluster,
            Survive::Region => Domain::Region,
        };
        let losses = survive(&revision, &snapshot, domain);
        output::print(&match args.output {
            Output::Text => decisions::losses(&losses, output::terminal_width()),
            Output::Json => output::document(output::Format::Json, &losses)?,
            Output::Markdown => decisions::losses_markdown(&losses),
        })?;
        return Ok(ExitCode::from(u8::from(losses.iter().any(|loss| !loss.missing.is_empty()))));
    }
    let mut report = match (&args.base, args.what_if.as_slice()) {
        (Some(base), _) => difference(&base_revision(&args.path, base)?, &revision, &snapshot),
        (None, []) => Report::planned(&revision, &snapshot),
        (None, changes) => what_if(&revision, &snapshot, changes)?,
    };
    if args.snapshot.is_none() && report.count(LineChange::Unplaced) > 0 {
        report.notes.extend(undeclared_nodes(&revision));
    }
    output::print(&match args.output {
        Output::Text => decisions::changes(&report, output::terminal_width()),
        Output::Json => output::document(output::Format::Json, &report)?,
        Output::Markdown => decisions::markdown(&report),
    })?;
    Ok(ExitCode::from(u8::from(report.changes().next().is_some())))
}

/// Returns a note if clusters declare no nodes, because they have no room in a plan without a snapshot.
fn undeclared_nodes(revision: &Revision) -> Option<String> {
    let empty = revision.clusters.iter().filter(|(_, cluster)| cluster.spec.nodes.is_empty());
    let names: Vec<&str> = empty.map(|(name, _)| name.as_str()).collect();
    (!names.is_empty()).then(|| {
        format!(
            "no nodes are declared for {}: add `--snapshot URL` with the address of a lead, which knows the real nodes, \
             or write `nodes:` in the Cluster",
            output::name_first(&names)
        )
    })
}

/// Returns the checked repository. If it has errors, prints them and returns `None`.
pub(super) fn revision(path: &Path) -> anyhow::Result<Option<Revision>> {
    let (root, _) = locate(path)?;
    let tree = files::tree(&root)?;
    let checked = validate::repository(&tree, "", Timestamp::UNIX_EPOCH);
    let has_errors = checked.findings.iter().any(|finding| finding.severity == Severity::Error);
    if has_errors {
        anstream::eprint!("{}", diagnostic::text(&checked.findings, &tree, true));
        output::print_error("cannot plan a repository with errors; correct them first");
    }
    Ok((!has_errors).then_some(checked.revision))
}

/// Returns the repository at the commit where the current branch left `branch`.
///
/// Errors in that commit are allowed, because the current branch may correct them. Like the leads, this leaves out
/// the documents that have errors.
fn base_revision(path: &Path, branch: &str) -> anyhow::Result<Revision> {
    let (root, _) = locate(path)?;
    let base = checkout::base(&root, branch, layout::is_read)?;
    Ok(validate::repository(&base.tree, &base.commit, Timestamp::UNIX_EPOCH).revision)
}

/// Returns the state of the fleet from `--snapshot`, or an empty fleet.
pub(super) fn snapshot(source: Option<&str>, connection: &Connection) -> anyhow::Result<SnapshotSpec> {
    let Some(source) = source else {
        return Ok(SnapshotSpec { now: Timestamp::now(), ..Default::default() });
    };
    if source.starts_with("http://") || source.starts_with("https://") {
        return Ok(connection.to(source).run(async |client| Ok(client.snapshot().await?))?.spec);
    }
    let text = std::fs::read_to_string(source).with_context(|| format!("cannot read {source}"))?;
    let invalid = || format!("{source} is not a snapshot; create one with `qonnect export`");
    let snapshot: Snapshot = match text.trim_start().starts_with('{') {
        true => serde_json::from_str(&text).with_context(invalid)?,
        false => yaml::from_str(&text).with_context(invalid)?,
    };
    Ok(snapshot.spec)
}
