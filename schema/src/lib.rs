//! The formats of QONNECT: all documents in Git, and all messages between its programs.
//!
//! - Users write [`Application`], [`Cluster`], [`Fleet`], [`Signals`] and [`Tenant`] documents.
//! - Leads write [`Placement`] and [`Release`] documents.
//! - A [`Snapshot`] contains the state of the Knowledge Base.
//! - The module [`api`] has the messages that leads exchange with agents and other clients.

pub mod api;
pub mod backoff;
pub mod claims;
pub mod documents;
pub mod epoch;
pub mod features;
pub mod folder;
pub mod formats;
pub mod hooks;
pub mod json_schema;
pub mod kinds;
pub mod kubernetes;
pub mod layout;
pub mod manifest;
pub mod money;
pub mod names;
pub mod pointer;
pub mod revision;
pub mod routes;
pub mod scheduling;
pub mod scope;
pub mod substitution;
pub mod tree;
pub mod units;
pub mod volumes;
mod words;
pub mod yaml;

#[cfg(test)]
mod growth;

pub mod diagnostic;
#[cfg(feature = "validate")]
pub mod validate;

pub use documents::{
    application::{Application, ApplicationSpec},
    cluster::{Cluster, ClusterSpec},
    fleet::{Fleet, FleetSpec},
    placement::{Placement, PlacementSpec},
    release::{Release, ReleaseSpec},
    signals::{Signals, SignalsSpec},
    snapshot::{Snapshot, SnapshotSpec},
    tenant::{Tenant, TenantSpec},
};
pub use epoch::{Epoch, Origin};
pub use names::{ComponentRef, PartName};

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}
