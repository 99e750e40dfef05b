//! The command line, with one module for each group of commands and one file for each command.
//!
//! The description of a command stands at its variant of `Command`. Its file holds the flags and the examples.

use std::process::ExitCode;

use clap::{Parser, Subcommand};

mod access;
mod applications;
mod author;
mod clusters;
mod inspect;
mod leads;
mod shared;
mod tools;

/// GitOps for many clusters: places the components of applications by energy, cost and performance.
#[derive(Debug, Parser)]
#[command(
    name = "qonnect",
    version,
    propagate_version = true,
    help_template = help_template(),
    after_help = "`qonnect COMMAND --help` shows the flags of a command and examples."
)]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Create a repository with an example cluster and an example application.
    Init(author::init::Args),
    /// Convert applications or clusters of other tools.
    Import(author::import::Args),
    /// Check a repository, a folder or single files for errors.
    Validate(author::validate::Args),
    /// Show where components would be placed, without changing anything.
    Plan(author::plan::Args),
    /// Replay past prices and carbon intensities, and show what would have been saved.
    Backtest(Box<author::backtest::Args>),
    /// Print the JSON Schema of a kind of document.
    Schema(author::schema::Args),

    /// List clusters, applications, placements and more.
    Get(inspect::get::Args),
    /// Explain why components run where they do.
    Explain(inspect::explain::Args),
    /// Print the address at which an application is reached.
    Address(inspect::address::Args),
    /// Show the events of an application, a cluster or the whole fleet.
    Events(inspect::events::Args),
    /// List all decisions, and compare them with the deploy branch.
    Log(inspect::log::Args),
    /// Show the fleet and the decisions of the leads in a web browser.
    Console(inspect::console::Args),
    /// Export the state of a running lead, for `qonnect plan` or other tools.
    Export(inspect::export::Args),

    /// Pin a component to a cluster, or show what that would cost.
    Move(applications::relocate::Args),
    /// Remove the pin of a component, so that it can move and fail over again.
    Unpin(applications::unpin::Args),
    /// Pin an application to its last placement that was Ready.
    Rollback(applications::rollback::Args),
    /// Delete data that components have left on other clusters.
    Delete(applications::delete::Args),

    /// Add a cluster to the fleet, shut its agent out, or take it out of the fleet.
    Cluster(clusters::cluster::Args),
    /// Install the agent in the cluster that kubectl is connected to.
    Join(clusters::join::Args),
    /// Bring the agent in the cluster that kubectl is connected to up to date.
    Upgrade(clusters::upgrade::Args),
    /// Keep new components away from a cluster.
    Cordon(clusters::cordon::Args),
    /// Move all components away from a cluster.
    Drain(clusters::cordon::Args),
    /// Confirm that nothing runs on a cluster any more.
    Fence(clusters::cordon::Args),
    /// Let a cluster take components again.
    Uncordon(clusters::cordon::Args),
    /// Show whether moves are frozen, or release them.
    Brake(clusters::brake::Args),
    /// Make the agent of a cluster fetch its release and retry at once.
    Reconcile(clusters::reconcile::Args),

    /// Make a token with which somebody can log in.
    Invite(access::invite::Args),
    /// Log in, so that all commands know the leads.
    Login(access::login::Args),
    /// Create certificates, tokens and signing keys for leads, agents and people.
    Certs(access::certs::Args),
    /// Refuse certificates whose keys were stolen.
    Revoke(access::revoke::Args),

    /// Run a lead: it plans placements, publishes them to Git and serves the API.
    Lead(leads::lead::Args),
    /// Show and change the group of leads.
    Raft(leads::raft::Args),
    /// Save the state of the leads in a file.
    Backup(leads::backup::SaveArgs),
    /// Let new leads continue from a backup after all disks were lost.
    Restore(leads::backup::RestoreArgs),

    /// Run leads, agents and simulated clusters on this machine, and show them at work.
    Demo(tools::demo::Args),
    /// Serve simulated clusters as Kubernetes APIs on this machine.
    Sim(tools::sim::Args),
    /// Show the versions of this program, the leads and the agents.
    Version(tools::version::Args),
    /// Print a completion script for a shell.
    Completions(tools::completions::Args),
    /// Write the manual pages.
    #[command(hide = true)]
    Man(tools::man::Args),
}

/// The groups of `qonnect --help`, each with its first command. The following variants of [`Command`] belong to it, too.
const GROUPS: [(&str, &str); 7] = [
    ("Repository", "init"),
    ("Inspection", "get"),
    ("Application", "move"),
    ("Cluster", "cluster"),
    ("Access", "invite"),
    ("Lead", "lead"),
    ("Other", "demo"),
];

/// The result of a command. An error is printed and becomes exit status 2.
type Status = anyhow::Result<ExitCode>;

/// Runs the command that the arguments of the program name.
pub fn main() -> ExitCode {
    run(Cli::parse().command).unwrap_or_else(|error| {
        shared::output::print_error(&format!("{error:#}"));
        ExitCode::from(2)
    })
}

/// Runs a command. Only commands that choose their exit status return one.
fn run(command: Command) -> Status {
    match command {
        Command::Init(args) => author::init::run(args)?,
        Command::Import(args) => return author::import::run(args),
        Command::Validate(args) => return author::validate::run(args),
        Command::Plan(args) => return author::plan::run(args),
        Command::Backtest(args) => return author::backtest::run(*args),
        Command::Schema(args) => author::schema::run(args)?,
        Command::Get(args) => inspect::get::run(args)?,
        Command::Explain(args) => inspect::explain::run(args)?,
        Command::Address(args) => return inspect::address::run(args),
        Command::Events(args) => inspect::events::run(args)?,
        Command::Log(args) => return inspect::log::run(args),
        Command::Console(args) => inspect::console::run(args)?,
        Command::Export(args) => inspect::export::run(args)?,
        Command::Move(args) => return applications::relocate::run(args),
        Command::Unpin(args) => applications::unpin::run(args)?,
        Command::Rollback(args) => applications::rollback::run(args)?,
        Command::Delete(args) => return applications::delete::run(args),
        Command::Cluster(args) => clusters::cluster::run(args)?,
        Command::Join(args) => clusters::join::run(args)?,
        Command::Upgrade(args) => clusters::upgrade::run(args)?,
        Command::Cordon(args) => clusters::cordon::cordon(args)?,
        Command::Drain(args) => clusters::cordon::drain(args)?,
        Command::Fence(args) => clusters::cordon::fence(args)?,
        Command::Uncordon(args) => clusters::cordon::uncordon(args)?,
        Command::Brake(args) => return clusters::brake::run(args),
        Command::Reconcile(args) => clusters::reconcile::run(args)?,
        Command::Invite(args) => access::invite::run(args)?,
        Command::Login(args) => access::login::run(args)?,
        Command::Certs(args) => access::certs::run(args)?,
        Command::Revoke(args) => access::revoke::run(args)?,
        Command::Lead(args) => leads::lead::run(args)?,
        Command::Raft(args) => return leads::raft::run(args),
        Command::Backup(args) => leads::backup::save(args)?,
        Command::Restore(args) => leads::backup::restore(args)?,
        Command::Demo(args) => return tools::demo::run(args),
        Command::Sim(args) => tools::sim::run(args)?,
        Command::Version(args) => tools::version::run(args)?,
        Command::Completions(args) => tools::completions::run(args),
        Command::Man(args) => tools::man::run(args)?,
    }
    Ok(ExitCode::SUCCESS)
}

/// Returns the layout of `qonnect --help`. By itself, clap lists all commands under one heading.
fn help_template() -> String {
    let all = Command::augment_subcommands(clap::Command::default());
    let mut groups = String::new();
    for command in all.get_subcommands().filter(|command| !command.is_hide_set()) {
        if let Some((title, _)) = GROUPS.iter().find(|(_, first)| *first == command.get_name()) {
            groups += &heading(&format!("{title} Commands"));
        }
        groups += &format!("  {:<13}{}\n", command.get_name(), command.get_about().unwrap_or_default());
    }
    let options = heading("Options");
    format!("{{about}}\n\n{{usage-heading}} {{usage}}\n{groups}{options}{{options}}{{after-help}}")
}

fn heading(text: &str) -> String {
    let style = *clap::builder::Styles::default().get_header();
    format!("\n{style}{text}:{style:#}\n")
}
