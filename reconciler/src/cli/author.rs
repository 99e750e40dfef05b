//! Commands that write and check a repository.

pub(super) mod backtest;
pub(super) mod import;
pub(super) mod init;
pub(super) mod plan;
pub(super) mod schema;
pub(super) mod validate;
