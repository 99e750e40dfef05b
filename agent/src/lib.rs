//! The agent of one cluster: fetches its release, applies it, keeps it in place, and reports to the leads.
//!
//! This crate does the I/O around `qonnect-agent-core`: [`run()`] turns watches, announced releases and timers into
//! calls of the core, and carries out what the core decides.

mod ask;
mod cluster;
mod config;
mod disk;
mod facts;
mod http;
mod identity;
mod keys;
mod lease;
mod lookups;
mod measuring;
mod memory;
mod metrics;
mod names;
mod network;
mod probes;
mod repository;
mod run;
mod shared;
mod silent;
mod sync;
mod uplink;

pub use ask::{check, diff};
pub use config::{Config, Error as ConfigError, Measure, Overrides, Price, Query, Repository, load};
pub use memory::tune as tune_memory;
pub use run::run;
