//! The command line of `qonnect-agent`, which runs the agent until it gets a signal to stop.

use std::io::IsTerminal as _;
use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::Context;
use clap::{Parser, Subcommand};
use qonnect_agent::{Overrides, check, diff, load, run, tune_memory};
use tokio::signal::unix::{SignalKind, signal};
use tracing_subscriber::EnvFilter;
use url::Url;

/// Applies the releases that the leads publish for one cluster
///
/// Pulls clusters/NAME of the deploy branch, verifies it, applies it by server-side apply, prunes removed objects,
/// corrects drift, and reports health and nodes to the leads. While neither Git nor a lead answers, the agent continues
/// with its copy of the release on the disk.
#[derive(Debug, Parser)]
#[command(version, after_help = EXAMPLE)]
struct Cli {
    #[command(subcommand)]
    command: Option<Command>,
    /// The configuration file, in YAML
    #[arg(long, value_name = "FILE", env = "QONNECT_AGENT_CONFIG")]
    config: PathBuf,
    /// The folder for files that outlive a restart; replaces `data` of the file
    #[arg(long, value_name = "DIR", env = "QONNECT_AGENT_DATA")]
    data: Option<PathBuf>,
    /// The URL of the repository; replaces `repository.url` of the file
    #[arg(long, value_name = "URL", env = "QONNECT_AGENT_REPOSITORY")]
    repository: Option<String>,
    /// The URL of a lead; can be repeated; replaces `leads` of the file
    #[arg(long, value_name = "URL", env = "QONNECT_AGENT_LEADS", value_delimiter = ',')]
    lead: Vec<Url>,
    /// The kubeconfig of the cluster; replaces `kubeconfig` of the file
    #[arg(long, value_name = "FILE", env = "QONNECT_AGENT_KUBECONFIG")]
    kubeconfig: Option<PathBuf>,
    /// The name of this agent among several that elect the one that acts; replaces `electAs` of the file
    #[arg(long, value_name = "NAME", env = "QONNECT_AGENT_ELECT_AS")]
    elect_as: Option<String>,
    /// Write the log as JSON lines
    #[arg(long)]
    log_json: bool,
}

/// Commands that end, instead of running the agent.
#[derive(Debug, Clone, Copy, Subcommand)]
enum Command {
    /// Test the disk, the cluster and the rights in it, Git, the leads and the clock; exits with 1 if anything fails
    Check,
    /// Show what the newest release would change in the cluster; exits with 1 if there are changes
    Diff,
}

/// The default log filter. kube logs each error once more, which the agent logs with its meaning.
const LOG_FILTER: &str = "info,kube_client=off";

const EXAMPLE: &str = "\
Example of a configuration:

  cluster: fog-cost
  data: /var/lib/qonnect-agent
  repository:
    url: https://git.example.org/fleet.git
    branch: qonnect/deploy
    tokenFile: /etc/qonnect/git-token
  leads: [https://lead-1.example.org:7480, https://lead-2.example.org:7480]
  authority: /etc/qonnect/ca.pem
  tokenFile: /etc/qonnect/token

The environment variable RUST_LOG sets the level of the log, such as RUST_LOG=debug.";

fn main() -> ExitCode {
    match start(Cli::parse()) {
        Ok(code) => code,
        Err(error) => {
            eprintln!("qonnect-agent: {error:#}");
            ExitCode::from(2)
        }
    }
}

fn start(cli: Cli) -> anyhow::Result<ExitCode> {
    tune_memory();
    let filter = EnvFilter::try_from_default_env().unwrap_or_else(|_| EnvFilter::new(LOG_FILTER));
    // A log that is collected or written to a file must not contain colour codes.
    let colours =
        std::io::stderr().is_terminal() && std::env::var_os("NO_COLOR").is_none_or(|set| set.is_empty());
    let log =
        tracing_subscriber::fmt().with_env_filter(filter).with_writer(std::io::stderr).with_ansi(colours);
    match cli.log_json {
        true => log.json().init(),
        false => log.init(),
    }
    rustls::crypto::aws_lc_rs::default_provider().install_default().ok();
    let overrides = Overrides {
        data: cli.data,
        repository: cli.repository,
        leads: cli.lead,
        kubeconfig: cli.kubeconfig,
        elect_as: cli.elect_as,
    };
    let config = load(&cli.config, overrides)?;
    // One thread is enough, because an agent mostly waits, and each thread costs memory.
    let runtime =
        tokio::runtime::Builder::new_current_thread().enable_all().build().context("the runtime")?;
    let one_if = |condition: bool| ExitCode::from(u8::from(condition));
    runtime.block_on(async {
        match cli.command {
            Some(Command::Check) => return Ok(one_if(!check(&config).await)),
            Some(Command::Diff) => return diff(&config).await.map(one_if),
            None => {}
        }
        let mut terminate = signal(SignalKind::terminate()).context("SIGTERM cannot be caught")?;
        let mut interrupt = signal(SignalKind::interrupt()).context("SIGINT cannot be caught")?;
        let stop = async move {
            tokio::select! {
                _ = terminate.recv() => {}
                _ = interrupt.recv() => {}
            }
        };
        run(config, stop).await.map(|()| ExitCode::SUCCESS)
    })
}
