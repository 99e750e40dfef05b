//! The names that leads, agents and proxies share for calls between clusters.

use core::net::IpAddr;

use jiff::Timestamp;

/// The reason in the status of an application's routes, if one of them has never answered. The status stays Ready, because only the agent
/// may be blocked, and then no move must wait.
pub const ROUTE_BROKEN: &str = "RouteBroken";

/// The annotation of a Secret with the keys of proxies: when its cluster was revoked last. The agent gets new keys when it changes.
pub const KEYS_AFTER: &str = "qonnect.io/keys-after";

/// Returns the DNS name by which the certificate of a proxy names its cluster. It changes with each revocation of the cluster.
pub fn proxy_name(cluster: &str, revoked: Option<Timestamp>) -> String {
    format!("{}{}", revoked.map_or(0, Timestamp::as_millisecond), proxy_suffix(cluster))
}

/// Returns the end of each [`proxy_name`] of a cluster.
pub fn proxy_suffix(cluster: &str) -> String {
    format!(".{cluster}.proxy.qonnect.internal")
}

/// Returns whether the address of a node is a real IP address. Simulated nodes share a few that are reserved for documentation.
pub fn is_real(address: &str) -> bool {
    match address.parse() {
        Ok(IpAddr::V4(address)) => !address.is_documentation(),
        Ok(IpAddr::V6(_)) => true,
        Err(_) => false,
    }
}
