//! Live carbon intensities and prices: which provider the leader asks for what and when, and what their answers mean.
//!
//! ```text
//! Feeds + Zones + Fetched ─ begin ─▶ Update, Rounds ─▶ Requests ─▶ Answers ─ Round::end ─▶ Update ─▶ log ─▶ Fetched
//! ```
//!
//! *Guarantees:* A round is recorded before its first request, so elections and restarts repeat no request. A failure changes no value.
//! No URL and no text of a provider gets into an update, because either may contain a token. The exception is the `source` of a
//! document, from which the secrets of its request are removed.

mod config;
mod grid;
mod health;
mod parse;
mod plausible;
mod providers;
mod round;
mod schedule;
mod state;
#[cfg(test)]
mod tests;

pub use config::{Feed, Provider};
pub(crate) use plausible::{is_plausible, per_dollar_at_most};
pub use providers::Request;
pub use round::{Answer, Round};
pub(crate) use schedule::await_first_values;
pub use schedule::{Zones, begin};
pub use state::{Fetched, Notice, Update};

/// A rate, and the zone, region or cluster that it is for.
type Zone = (qonnect_schema::documents::series::Varying, String);
