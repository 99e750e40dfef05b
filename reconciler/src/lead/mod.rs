//! A lead: reads the spec branch, decides where components run, and publishes the decision on the deploy branch.
//!
//! ```text
//! thread `spec-branch` ─▶ ┐                              ┌ ─▶ thread `deploy-branch` (read, write, push)
//! consensus            ─▶ ├ events ─▶ core ─▶ effects ─▶ ┼ ─▶ proposals to the Knowledge Base, in order
//! timers               ─▶ ┘   (thread `lead`)            └ ─▶ the revision that the API shows
//! ```

mod certificate;
pub mod config;
mod run;
mod samples;

mod effects;
mod events;
mod trace;

mod deploy;
mod git;
mod review;
mod spec;
mod watch;

mod agreement;
pub mod backups;
mod clock;
mod feeds;
mod forge;
mod notes;
mod propose;

pub use config::Config;
pub use run::{Lead, start};
