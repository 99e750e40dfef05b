//! The pure core of the leads. It decides without I/O, clocks, randomness and `HashMap`, so the same input always gives the
//! same result.
//!
//! ```text
//! Event ─▶ lead::Lead::observe, lead::Lead::decide ─▶ Effects, which the shell carries out
//!
//! Revision + Knowledge ─▶ placement::plan ─▶ decision::decide ─▶ Draft of a commit
//!                                             │ moves::advance, routes, render::component, releases, placements, message
//!
//! Command ─▶ knowledge::Knowledge::apply ─▶ Answer
//! ```

pub mod audit;
pub mod backtest;
mod connectivity;
mod copies;
pub mod decision;
pub mod feeds;
pub mod finished;
pub mod forge;
pub mod hold;
pub mod knowledge;
pub mod lead;
pub mod moves;
pub mod placement;
pub mod rates;
pub mod render;
pub mod review;
mod text;
pub mod ties;

pub use connectivity::access::node_addresses;
pub use connectivity::{addresses, broken, node_ports};

#[cfg(test)]
mod testing;
