//! The result of a backtest, as `qonnect backtest -o json` prints it.

use jiff::Timestamp;
use qonnect_schema::ComponentRef;
use qonnect_schema::api::PerHour;
use qonnect_schema::documents::series::Varying;
use qonnect_schema::units::Span;
use serde::Serialize;

/// The most moves of one case that are listed. All are counted.
const LISTED_MAX: usize = 200_000;

#[derive(Debug, Clone, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Backtest {
    /// When the replay began. The time until `from` is not counted.
    pub start: Timestamp,
    pub from: Timestamp,
    pub to: Timestamp,
    /// `None`: neither the fleet nor a trace names one.
    pub currency: Option<String>,
    /// In the order of [`Case`].
    pub cases: Vec<Outcome>,
    pub sources: Vec<Source>,
    /// The columns that fed no cluster.
    pub unused: Vec<String>,
    /// The clusters that no column fed.
    pub without_trace: Vec<String>,
    pub notes: Vec<String>,
    /// The times of the points in [`Outcome::history`], from `from` to `to`.
    #[serde(skip)]
    pub times: Vec<Timestamp>,
}

/// A way to place the components.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum Case {
    /// Each component stays where it is at the start.
    NeverMoving,
    /// Each component stays where the planner would put it if it knew the mean rates of the period.
    BestFixed,
    /// The settings of the repository.
    Present,
    /// The same with another `moves.payback`.
    OtherPayback,
    /// Each component knows all rates in advance, and has the fleet for itself.
    Optimum,
}

#[derive(Debug, Clone, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Outcome {
    pub case: Case,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub payback: Option<Span>,
    #[serde(flatten)]
    pub sums: Sums,
    pub moves: u64,
    pub moves_per_week: f64,
    /// What it saves against never moving, in percent.
    pub saved_against_never_moving: Sums,
    /// What it saves against the best fixed plan, in percent.
    pub saved_against_best_fixed: Sums,
    /// The moves of a replay, also those before the sums begin.
    pub decisions: Vec<Moved>,
    /// The sums up to each of [`Backtest::times`].
    #[serde(skip)]
    pub history: Vec<Sums>,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize)]
pub struct Sums {
    pub cost: f64,
    /// kWh.
    pub energy: f64,
    /// gCO₂e.
    pub carbon: f64,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Moved {
    pub time: Timestamp,
    pub component: ComponentRef,
    pub from: String,
    pub to: String,
}

/// The columns that fed one rate of one cluster.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Source {
    pub cluster: String,
    pub rate: Varying,
    pub columns: Vec<String>,
    /// The unit that the columns were taken to have.
    pub unit: String,
    /// The counted hours without a value.
    pub gap_hours: f64,
}

impl Backtest {
    pub fn case(&self, case: Case) -> Option<&Outcome> {
        self.cases.iter().find(|outcome| outcome.case == case)
    }
}

impl Outcome {
    pub(super) fn new(case: Case, payback: Option<Span>) -> Self {
        Self {
            case,
            payback,
            sums: Sums::default(),
            moves: 0,
            moves_per_week: 0.0,
            saved_against_never_moving: Sums::default(),
            saved_against_best_fixed: Sums::default(),
            decisions: Vec::new(),
            history: vec![Sums::default()],
        }
    }

    pub(super) fn record(&mut self, moved: Vec<Moved>, counts: bool) {
        if counts {
            self.moves += moved.len() as u64;
        }
        let room = LISTED_MAX - self.decisions.len();
        self.decisions.extend(moved.into_iter().take(room));
    }

    pub(super) fn compare(&mut self, [never_moving, best_fixed]: [Sums; 2], weeks: f64) {
        self.moves_per_week = self.moves as f64 / weeks;
        self.saved_against_never_moving = self.sums.saved_against(never_moving);
        self.saved_against_best_fixed = self.sums.saved_against(best_fixed);
    }
}

impl Sums {
    pub(super) fn book(&mut self, per_hour: &PerHour, hours: f64) {
        self.cost += per_hour.cost * hours;
        self.energy += per_hour.energy * hours;
        self.carbon += per_hour.carbon * hours;
    }

    fn saved_against(self, other: Self) -> Self {
        let percent = |own: f64, other: f64| if other > 0.0 { 100.0 * (1.0 - own / other) } else { 0.0 };
        Self {
            cost: percent(self.cost, other.cost),
            energy: percent(self.energy, other.energy),
            carbon: percent(self.carbon, other.carbon),
        }
    }
}
