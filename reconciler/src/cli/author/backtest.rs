//! `qonnect backtest`: replays past prices and carbon intensities, and shows what the fleet would have saved.

use std::io::IsTerminal as _;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::{Duration, Instant};

use anyhow::Context;
use jiff::Timestamp;
use jiff::civil::DateTime;
use jiff::tz::TimeZone;
use qonnect_core::backtest::{self, Options};
use qonnect_schema::documents::series::Varying;
use qonnect_schema::units::Span;

use super::plan;
use crate::cli::Status;
use crate::cli::shared::connection::Connection;
use crate::cli::shared::output::{self, Format, TextOrJson};

mod chart;
mod column;
mod doubt;
mod number;
mod table;
mod text;
mod time;
mod traces;
mod unit;

/// How long a backtest runs before it shows progress.
const QUIET_FOR: Duration = Duration::from_secs(1);

#[derive(Debug, clap::Args)]
#[command(
    group(clap::ArgGroup::new("traces").required(true).multiple(true).args(["carbon", "electricity", "prices"])),
    after_help = "\
A trace is a CSV file with a column of times, and a column of values for each cluster, region or
zone. The real planner and the rules for moves decide at each row, and see no later one.

Examples:
  # Show what following the carbon intensity would have saved, and draw it
  qonnect backtest --carbon grids.csv --chart saving.svg

  # Use prices in German local time, from two files
  qonnect backtest --electricity 2023.csv --electricity 2024.csv --time-zone Europe/Berlin

  # Use the nodes and placements of the running fleet, and try a longer payback
  qonnect backtest --prices spot.csv --snapshot http://127.0.0.1:7480 --payback 4h"
)]
pub(crate) struct Args {
    /// Repository, or a folder in it
    #[arg(value_name = "PATH", default_value = ".")]
    path: PathBuf,
    /// Carbon intensities in gCO2e/kWh; repeatable
    #[arg(long, value_name = "FILE")]
    carbon: Vec<PathBuf>,
    /// Prices of electricity, per MWh unless the header says otherwise; repeatable
    #[arg(long, value_name = "FILE")]
    electricity: Vec<PathBuf>,
    /// Prices of a node for an hour; repeatable
    #[arg(long, value_name = "FILE")]
    prices: Vec<PathBuf>,
    /// State of the fleet: a file from `qonnect export`, or the URL of a lead [default: an empty fleet]
    #[arg(long, value_name = "FILE|URL")]
    snapshot: Option<String>,
    /// Start of the period, such as 2024-03-01 [default: a week after the traces begin]
    #[arg(long, value_name = "TIME")]
    from: Option<String>,
    /// End of the period, which is not included [default: the end of the traces]
    #[arg(long, value_name = "TIME")]
    to: Option<String>,
    /// Also replay with this `moves.payback` [default: 1h if the fleet has none]
    #[arg(long, value_name = "DURATION", value_parser = span)]
    payback: Option<Span>,
    /// Draw the savings over time into this SVG file
    #[arg(long, value_name = "FILE")]
    chart: Option<PathBuf>,
    /// Output format
    #[arg(long, short, value_name = "FORMAT", value_enum, default_value_t = TextOrJson::Text)]
    output: TextOrJson,
    #[command(flatten)]
    reading: traces::Reading,
    #[command(flatten)]
    connection: Connection,
}

pub(crate) fn run(args: Args) -> Status {
    if let Some(path) = &args.chart {
        let is_svg = path.extension().is_some_and(|extension| extension.eq_ignore_ascii_case("svg"));
        anyhow::ensure!(
            is_svg,
            "the chart is drawn as SVG; name the file {}",
            path.with_extension("svg").display()
        );
    }
    let zone = args.reading.time_zone.clone().unwrap_or(TimeZone::UTC);
    let options = Options {
        from: args.from.as_deref().map(|text| moment("--from", text, &zone)).transpose()?,
        to: args.to.as_deref().map(|text| moment("--to", text, &zone)).transpose()?,
        payback: args.payback,
    };
    let Some(revision) = plan::revision(&args.path)? else { return Ok(ExitCode::from(2)) };
    let snapshot = plan::snapshot(args.snapshot.as_deref(), &args.connection)?;
    let (mut all, mut findings) = (Vec::new(), traces::Findings::default());
    for (rate, paths) in [
        (Varying::GridIntensity, &args.carbon),
        (Varying::Electricity, &args.electricity),
        (Varying::Price, &args.prices),
    ] {
        for path in paths {
            all.extend(traces::read(path, rate, &args.reading, &mut findings)?);
        }
    }
    args.reading.check(&findings)?;
    for warning in &findings.warnings {
        eprintln!("warning: {warning}");
    }

    let mut progress =
        Progress { next: Instant::now() + QUIET_FOR, is_terminal: std::io::stderr().is_terminal() };
    let result = backtest::run(&revision, &snapshot, &all, options, &mut |done| progress.show(done))?;
    if progress.is_terminal {
        eprint!("\r{:20}\r", "");
    }
    output::print(&match args.output {
        TextOrJson::Text => text::report(&result, output::terminal_width()),
        TextOrJson::Json => output::document(Format::Json, &result)?,
    })?;
    if let Some(path) = &args.chart {
        std::fs::write(path, chart::draw(&result))
            .with_context(|| format!("cannot write {}", path.display()))?;
    }
    Ok(ExitCode::SUCCESS)
}

/// Shows on standard error how far the replay is: in one line on a terminal, and in few lines in a log.
struct Progress {
    next: Instant,
    is_terminal: bool,
}

impl Progress {
    fn show(&mut self, done: f64) {
        let now = Instant::now();
        if now >= self.next {
            let (end, pause_ms) = if self.is_terminal { ('\r', 100) } else { ('\n', 5000) };
            eprint!("replaying: {:.0} %{end}", done * 100.0);
            self.next = now + Duration::from_millis(pause_ms);
        }
    }
}

fn span(text: &str) -> Result<Span, String> {
    text.parse().map_err(|_| "write a duration such as 30m or 4h".to_owned())
}

fn moment(flag: &str, text: &str, zone: &TimeZone) -> anyhow::Result<Timestamp> {
    let local = || zone.to_timestamp(text.parse::<DateTime>().ok()?).ok();
    let moment = text.parse::<Timestamp>().ok().or_else(local);
    moment.with_context(|| format!("{flag} {text} is not a time; write 2024-03-01 or 2024-03-01T06:00:00Z"))
}
