//! Placement decisions: each test has a scenario as input and a readable plan as output.

#![expect(clippy::unwrap_used, reason = "a case that panics has failed")]

mod backtest;
mod bad_cases;
mod bonds;
mod borda;
mod capacity;
mod causes;
mod data;
mod differences;
mod examples;
mod filters;
mod growth;
mod jobs;
mod limits;
mod maintenance;
mod money;
mod moves;
mod nodes;
mod objective;
mod offers;
mod optima;
mod parts;
mod price_of_moves;
mod priority;
mod rates;
mod reserve;
mod rollout_bookinfo;
mod samples;
mod scenario;
mod sources;
mod ties;
mod traffic;
mod what_if;
