//! The decisions of a cluster agent, without I/O and clocks.
//!
//! [`state::State`] compares a verified release ([`qonnect_schema::folder::Verified`]) with the cluster, and decides what to
//! apply, to delete and to report. The other modules are the rules that it follows, and what the agent reports beside it.

// The state of the cluster and the release.
pub mod inventory;
pub mod lineage;
pub mod retained;
pub mod state;

// Rules for applying and deleting objects.
pub mod account;
pub mod allow;
mod annotation;
pub mod conflict;
pub mod drift;
pub mod guard;
pub mod hooks;
pub mod immutable;
pub mod needs;
pub mod order;
pub mod ownership;
pub mod pod_security;
pub mod prune;
pub mod spelling;

// Which agent acts, and when it calls the leads.
pub mod election;
pub mod pacing;

// Reports.
pub mod external;
pub mod facts;
pub mod health;
pub mod measured;
pub mod outbox;
pub mod prices;
