//! Explains plans: reasons, sources of figures, reports, comparisons, and what another price or a loss would change.

pub(super) mod calls;
pub(super) mod difference;
pub(super) mod ledger;
pub(super) mod notes;
pub(super) mod rates;
pub(super) mod reason;
pub(super) mod report;
pub(super) mod running;
pub(super) mod sources;
pub(super) mod survive;
pub(super) mod totals;
pub(super) mod tradeoff;
pub(super) mod what_if;
pub(super) mod world;
