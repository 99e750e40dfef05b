//! `qonnect demo`: shows a fleet at work on this machine.

use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::Context as _;

use crate::cli::Status;
use crate::cli::shared::output;
use crate::demo::{self, Options};

#[derive(Debug, clap::Args)]
#[command(after_help = "\
The demo serves a Git repository, and starts three leads and nine agents with simulated clusters.
Step by step it places an application, moves it, stops a cluster and the leader, and follows
a day of a generated carbon curve.
It needs `git`, and `qonnect-agent` in the folder of this program.

Examples:
  # Show all steps, then keep everything running until Ctrl-C
  qonnect demo

  # Stop after the last step, and write how long each step took
  qonnect demo --exit --timeline times.json

Exit status:
  0  all steps succeeded
  1  a step failed")]
pub(crate) struct Args {
    /// Stop after the last step instead of running until Ctrl-C
    #[arg(long)]
    exit: bool,
    /// JSON file to write the duration of each step to
    #[arg(long, value_name = "FILE")]
    timeline: Option<PathBuf>,
    /// Repository to copy; it must contain `apps/bookinfo` [default: the example of QONNECT]
    #[arg(long, value_name = "DIR")]
    example: Option<PathBuf>,
}

pub(crate) fn run(args: Args) -> Status {
    let options = Options { example: args.example, exit: args.exit, timeline: args.timeline };
    let runtime = tokio::runtime::Runtime::new().context("cannot start the runtime")?;
    match runtime.block_on(demo::run(options)) {
        Ok(()) => Ok(ExitCode::SUCCESS),
        Err(error) => {
            output::print_error(&format!("{error:#}"));
            Ok(ExitCode::from(1))
        }
    }
}
