//! Commands that add, maintain and remove clusters.

pub(super) mod brake;
pub(super) mod cluster;
pub(super) mod cordon;
mod installation;
pub(super) mod join;
pub(super) mod reconcile;
pub(super) mod remove;
pub(super) mod upgrade;
