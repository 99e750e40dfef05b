//! The real programs with real Git and simulated clusters. These tests need neither root nor an installation.

#![expect(clippy::unwrap_used, reason = "a case that panics has failed")]

mod api;
mod approval;
mod backup;
mod consensus;
mod demo;
mod failover;
mod feeds;
mod git;
mod group;
mod hanging;
mod lead;
mod leaders;
mod leaving;
mod names;
mod pins;
mod recovery;
mod sim;
mod stored;
mod traces;
