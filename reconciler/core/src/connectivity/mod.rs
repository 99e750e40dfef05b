//! How components call each other across clusters: `connectivity` in `fleet.yaml`.
//!
//! ```text
//! documents, reports ─▶ access ─▶ moves ─▶ copies ─▶ node_ports ─▶ table of routes ─▶ modes ─▶ render
//! ```
//!
//! Moves decide which copy a route goes to, so they read only the part that does not depend on copies: `access`.

pub(crate) mod access;
pub mod addresses;
pub mod broken;
pub(crate) mod modes;
pub mod node_ports;
pub(crate) mod route;
pub(crate) mod service;
pub(crate) mod table;
