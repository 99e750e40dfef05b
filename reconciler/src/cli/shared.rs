//! What several commands use: the connection to the leads, the checkout, and output.

pub(super) mod connection;
pub(super) mod decisions;
pub(super) mod edit;
pub(super) mod files;
pub(super) mod gains;
pub(super) mod multicluster;
pub(super) mod output;
pub(super) mod rates;
pub(super) mod repository;
pub(super) mod session;
