//! Decides which component runs on which cluster, and says why.
//!
//! Each module imports only from those above it in this table:
//!
//! | module | what it holds |
//! |---|---|
//! | [`ids`] | typed ids, and vectors that are indexed by them |
//! | [`fleet`] | clusters with their capacity, prices, round trips and labels; requests of pods; the objective function |
//! | [`problem`] | applications and components, with the filters and the feasible clusters of each |
//! | [`solution`] | the place of each component, and the room that is left on each cluster |
//! | [`search`] | finds a good solution for both strategies, and a bound that no solution is below |
//! | [`planner`] | plans everything, or again what a change touches; the result is a [`Plan`] |
//! | [`answers`] | explanations, reports, comparisons, and plans for hypothetical changes |
//!
//! A cluster must pass the filters for tier, selector, taints, residency, cordon and lease ([`problem::filter`]), and for kinds,
//! classes and quotas ([`problem::offers`]). It must also pass those
//! that depend on the other components: capacity, latency, reserves and limits ([`solution::verdict`]). Of the clusters that are left, the
//! objective function ([`fleet::objective`]) chooses the best.
//!
//! *Guarantees:* Planning never fails, and never evicts a component: one that runs stays on its cluster until another one can take it. The
//! same input gives the same plan on every machine. Planning again after all moves are completed moves nothing.
//!
//! *Assumptions:* The revision passed validation, so that names are unique and dependencies exist.

mod ids;

mod fleet;
mod problem;
mod solution;

mod search;

mod grow;
mod outcome;
mod plan;
mod planner;
mod touched;

mod answers;

pub use answers::calls::calls;
pub use answers::difference::difference;
pub(crate) use answers::ledger::Choices;
pub use answers::rates::rates;
pub(crate) use answers::rates::{UnknownRate, describe_unknown};
pub use answers::reason::{micro, reason, worse_by};
pub use answers::report::{Line, LineChange, Report, Totals};
pub use answers::running::explain_running;
pub use answers::sources::explain;
pub use answers::survive::{Loss, survive};
pub use answers::totals::{sample, totals};
pub use answers::tradeoff::tradeoff;
pub use answers::what_if::{Error as WhatIfError, WhatIf, what_if};
pub use fleet::maintenance::CurrentMaintenance;
pub(crate) use fleet::maintenance::next_change as next_maintenance_change;
pub use fleet::requests::{PodCount, PodGroup, requests};
pub use plan::{ApplicationPlan, Plan};
pub use planner::{Planner, plan};
pub(crate) use problem::narrow::{has_failed, patience_ends};
pub use search::bound::Quality;
pub use touched::Touched;
