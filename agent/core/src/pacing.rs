//! How soon an agent calls the leads again after a heartbeat has failed.

use std::time::Duration;

/// Returns the pause after a call that took `took` to fail.
///
/// Calls begin at most one heartbeat `interval` apart, however long the `backoff` has become. Otherwise a healthy cluster could count as
/// silent when the leads return.
pub fn pause_after_failure(backoff: Duration, interval: Duration, took: Duration) -> Duration {
    backoff.min(interval).saturating_sub(took)
}
