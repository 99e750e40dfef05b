//! Properties that hold for any input.

#![expect(clippy::unwrap_used, reason = "a case that panics has failed")]

mod agent;
mod fencing;
mod outage;
mod placement;
mod validate;
mod yaml;
