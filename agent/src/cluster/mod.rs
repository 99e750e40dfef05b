//! The cluster, as the rest of the agent sees it. Only this folder uses the types of `kube`.

mod accounts;
mod apply;
mod client;
mod connection;
mod delete;
mod discovery;
mod election;
mod error;
mod failure;
mod granted;
mod guard;
mod identity;
mod inventory;
mod kinds;
mod lookup;
mod namespace;
mod polling;
mod proxy;
mod rights;
mod survey;
mod usage;
mod watch;

pub(crate) use apply::Outcome;
pub(crate) use client::Cluster;
pub(crate) use error::Error;
pub(crate) use failure::ObjectFailure;
pub(crate) use rights::{DryRun, ManagedKind, Right};
pub(crate) use watch::{Selection, WatchEvent};
