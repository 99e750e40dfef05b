//! Replays traces of rates through the planner and the rules for moves, and compares the result with fixed plans and with the optimum.
//!
//! | module | what it holds |
//! |---|---|
//! | [`timeline`] | the values of one trace, and the feed that a lead would have had of them |
//! | [`assign`] | which trace feeds which cluster |
//! | [`world`] | the copies of revision and snapshot that are replayed |
//! | [`replay`] | a leader whose moves take no time |
//! | [`optimum`] | the best path of each component in hindsight |
//! | [`report`] | the result |
//!
//! *Guarantees:* a decision depends only on the rows up to its time. Only the fixed plan in hindsight and the optimum read later ones.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use jiff::Timestamp;
use qonnect_schema::api::Trust;
use qonnect_schema::documents::series::{Feeds, Varying};
use qonnect_schema::revision::Revision;
use qonnect_schema::units::Span;
use qonnect_schema::{ComponentRef, SnapshotSpec};

use crate::placement::{self, Planner};

mod assign;
mod optimum;
mod replay;
mod report;
mod timeline;
mod world;

use assign::Fed;
use optimum::Optimum;
use replay::Replay;
pub use report::{Backtest, Case, Moved, Outcome, Source, Sums};
use timeline::{HOUR, STEP_MIN, WEEK, moment};

/// The longest period, in seconds. With [`STEP_MIN`] it has about a million steps.
const PERIOD_MAX: i64 = 3653 * 24 * HOUR;

/// A shorter period counts from its start, because too little would be left without the first week.
const WARMS_UP_FROM: i64 = 4 * WEEK;

/// The number of points in the history of each case: about one for each pixel of a chart.
const POINTS_MAX: i64 = 720;

/// The payback that is tried if the fleet has none.
const USUAL_PAYBACK: Span = Span::from_secs(3600);

/// The values of one rate for one cluster, region or zone.
#[derive(Debug, Clone, PartialEq)]
pub struct Trace {
    pub rate: Varying,
    /// The names that it may be for. Case does not matter. The first is the one to suggest.
    pub names: Vec<String>,
    /// The file and column, for people.
    pub label: String,
    /// The unit that the file was taken to have, for people.
    pub unit: String,
    /// `None`: that of the fleet.
    pub currency: Option<String>,
    /// In the units of [`Varying`], in any order. `None` is a gap.
    pub rows: Vec<(Timestamp, Option<f64>)>,
}

#[derive(Debug, Clone, Copy, Default)]
pub struct Options {
    /// When the replay and the sums begin. `None`: the replay begins with the traces, and the sums a week later.
    pub from: Option<Timestamp>,
    pub to: Option<Timestamp>,
    /// Another `moves.payback` to compare with.
    pub payback: Option<Span>,
}

#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error("no column names a cluster, or its region or zone; the columns are {columns}; {advice}")]
    NoMatch { columns: String, advice: String },
    #[error(
        "{name} has two values at {time}, in {first} and in {second}; if times are local, give `--time-zone`, and choose between columns with `--values`"
    )]
    TwoValues { name: String, time: Timestamp, first: String, second: String },
    #[error("{label} is in {from}, and other prices are in {to}; {advice}")]
    Currency { label: String, from: String, to: String, advice: String },
    #[error(
        "{0} has no value that can be used; a carbon intensity must be above 0 and at most 2000 gCO2e/kWh"
    )]
    NoValue(String),
    #[error("there is no period that all traces cover, within `--from` and `--to`: {0}")]
    NoPeriod(String),
    #[error(
        "the traces cover more than ten years, from {0} to {1}; choose a period with `--from` and `--to`"
    )]
    TooLong(Timestamp, Timestamp),
    #[error("no component has a cluster, so there is nothing to compare; `qonnect plan` says why")]
    NothingPlaced,
}

/// The replay runs from `start`, and counts from `from`. All are seconds since 1970.
#[derive(Debug, Clone, Copy)]
struct Period {
    start: i64,
    from: i64,
    to: i64,
}

/// Runs a backtest. `snapshot.now` is today: the signals that are valid then count for the whole period.
///
/// `progress` gets the share that is done after each step.
pub fn run(
    revision: &Revision,
    snapshot: &SnapshotSpec,
    traces: &[Trace],
    options: Options,
    progress: &mut dyn FnMut(f64),
) -> Result<Backtest, Error> {
    let (fed, currency) = assign::assign(revision, snapshot, traces)?;
    let period = Period::of(&fed, traces, options)?;
    let (revision, mut snapshot) = world::prepare(revision, snapshot, &fed, period);
    snapshot.now = moment(period.start);
    deliver(&fed, period.start, &mut snapshot.feeds);

    let present = Replay::new(revision.clone(), snapshot.clone());
    let unmoved = present.planner.ledger();
    if unmoved.per_hour(&present.planner).placed == 0 {
        return Err(Error::NothingPlaced);
    }
    let hindsight = world::in_hindsight(&revision, &snapshot, &fed, period, &present.planner.tied());
    let hindsight = Planner::new(&hindsight.0, &hindsight.1);
    let (fixed, mut optimum) = (hindsight.ledger(), Optimum::new(hindsight.choices()));
    let notes = notes(&revision, &snapshot, [&present.planner, &hindsight]);

    let own = revision.fleet.moves.payback;
    let mut replays = vec![(present, Outcome::new(Case::Present, own))];
    let other = options.payback.or(own.is_none().then_some(USUAL_PAYBACK));
    if other.is_some() && other != own {
        let mut revision = revision.clone();
        (revision.fleet.moves.payback, revision.fleet.moves.price) = (other, None);
        replays.push((Replay::new(revision, snapshot.clone()), Outcome::new(Case::OtherPayback, other)));
    }
    let [mut never, mut best, mut bound] =
        [Case::NeverMoving, Case::BestFixed, Case::Optimum].map(|case| Outcome::new(case, None));

    let (mut now, mut feeds, mut times) = (period.start, snapshot.feeds, vec![moment(period.from)]);
    let mut next_point = period.from;
    while now < period.to {
        deliver(&fed, now, &mut feeds);
        let next = next_step(&fed, now).min(period.to);
        let hours = (next - now.max(period.from)).max(0) as f64 / HOUR as f64;
        for (replay, outcome) in &mut replays {
            outcome.record(replay.step(moment(now), &feeds), now >= period.from);
            outcome.sums.book(&replay.planner.ledger().per_hour(&replay.planner), hours);
        }
        let rates = &replays[0].0.planner;
        never.sums.book(&unmoved.per_hour(rates), hours);
        best.sums.book(&fixed.per_hour(rates), hours);
        optimum.step(rates, hours);
        now = next;
        if now > next_point || now == period.to {
            next_point = now + (period.to - period.from) / POINTS_MAX;
            times.push(moment(now));
            (bound.sums, bound.moves) = optimum.best();
            let replayed = replays.iter_mut().map(|(_, outcome)| outcome);
            for outcome in replayed.chain([&mut never, &mut best, &mut bound]) {
                outcome.history.push(outcome.sums);
            }
        }
        progress((now - period.start) as f64 / (period.to - period.start) as f64);
    }

    let against = [never.sums, best.sums];
    let mut cases = vec![never, best];
    cases.extend(replays.into_iter().map(|(_, outcome)| outcome));
    cases.push(bound);
    cases.iter_mut().for_each(|case| case.compare(against, (period.to - period.from) as f64 / WEEK as f64));
    let used: BTreeSet<usize> = fed.iter().flat_map(|fed| &fed.traces).copied().collect();
    let unused = (0..traces.len()).filter(|nth| !used.contains(nth));
    let has_none = |name: &&String| fed.iter().all(|fed| fed.cluster != **name);
    Ok(Backtest {
        start: moment(period.start),
        from: moment(period.from),
        to: moment(period.to),
        currency,
        cases,
        sources: fed.iter().map(|fed| source(fed, traces, period)).collect(),
        unused: unused.map(|nth| traces[nth].label.clone()).collect(),
        without_trace: revision.clusters.keys().filter(has_none).cloned().collect(),
        notes,
        times,
    })
}

impl Period {
    /// Returns the time from when every cluster has had a value until the first rate runs out of rows.
    fn of(fed: &[Fed], traces: &[Trace], options: Options) -> Result<Self, Error> {
        let first = fed.iter().map(|fed| fed.timeline.first()).max().unwrap_or_default();
        let mut ends: BTreeMap<Varying, i64> = BTreeMap::new();
        for fed in fed {
            if let Some(end) = fed.timeline.end() {
                ends.entry(fed.rate).and_modify(|known| *known = end.max(*known)).or_insert(end);
            }
        }
        let held = fed.iter().map(|fed| fed.timeline.last() + HOUR).max();
        let end = ends.into_values().min().or(held).unwrap_or_default();
        let start = options.from.map_or(first, |from| from.as_second().max(first));
        let to = options.to.map_or(end, |to| to.as_second().min(end));
        if to <= start {
            let span = |fed: &Fed| {
                let (first, last) = (moment(fed.timeline.first()), moment(fed.timeline.last()));
                format!("{} goes from {first} to {last}", traces[fed.traces[0]].label)
            };
            let latest = fed.iter().max_by_key(|fed| fed.timeline.first());
            let earliest = fed.iter().min_by_key(|fed| fed.timeline.last());
            let spans: BTreeSet<String> = latest.into_iter().chain(earliest).map(span).collect();
            return Err(Error::NoPeriod(Vec::from_iter(spans).join(", and ")));
        }
        if to - start > PERIOD_MAX {
            return Err(Error::TooLong(moment(start), moment(to)));
        }
        let warms_up = options.from.is_none() && to - start >= WARMS_UP_FROM;
        Ok(Self { start, from: if warms_up { start + WEEK } else { start }, to })
    }
}

/// Returns the time of the next row, but at most an hour from now: forecasts and waits also change between rows.
fn next_step(fed: &[Fed], now: i64) -> i64 {
    let next = fed.iter().filter_map(|fed| fed.timeline.row_after(now)).min();
    next.unwrap_or(i64::MAX).clamp(now + STEP_MIN, now + HOUR)
}

/// Updates the feeds as a provider would at this time.
fn deliver(fed: &[Fed], now: i64, feeds: &mut Feeds) {
    for fed in fed {
        let Some(feed) = fed.timeline.feed(now) else { continue };
        feeds.entry(fed.rate).or_default().insert(fed.key.clone(), Arc::new(feed));
    }
}

fn source(fed: &Fed, traces: &[Trace], period: Period) -> Source {
    let (_, covered) = fed.timeline.mean(period.from, period.to, fed.floor);
    let units: BTreeSet<&str> = fed.traces.iter().map(|nth| traces[*nth].unit.as_str()).collect();
    Source {
        cluster: fed.cluster.clone(),
        rate: fed.rate,
        columns: fed.traces.iter().map(|nth| traces[*nth].label.clone()).collect(),
        unit: Vec::from_iter(units).join(", "),
        gap_hours: (period.to - period.from - covered) as f64 / HOUR as f64,
    }
}

/// Returns what makes the figures less reliable: guessed rates, and components that are left out.
fn notes(revision: &Revision, snapshot: &SnapshotSpec, planners: [&Planner; 2]) -> Vec<String> {
    let mut guessed: BTreeMap<_, BTreeSet<String>> = BTreeMap::new();
    for view in placement::rates(revision, snapshot).into_iter().filter(|view| view.trust == Trust::Guess) {
        guessed.entry(view.rate).or_default().insert(view.cluster);
    }
    let mut notes = Vec::new();
    for (rate, clusters) in guessed {
        let clusters = Vec::from_iter(clusters).join(", ");
        notes.push(format!("The {rate} of {clusters} is a guess. It enters the sums, but causes no move."));
    }
    let nowhere: BTreeSet<ComponentRef> = planners.into_iter().flat_map(Planner::without_cluster).collect();
    if !nowhere.is_empty() {
        let names: Vec<String> = nowhere.iter().map(ToString::to_string).collect();
        notes.push(format!("Components without a cluster are left out of the sums: {}.", names.join(", ")));
    }
    notes
}
