//! The one input of rates: prices, watts and intensities, each with its source and age.
//!
//! The first of these that has a rate counts: a signal in Git, the node, the `Cluster`, a measurement or a feed, the catalog, an estimate
//! by size, the fleet's default. Plans, explanations and lists all ask [`ClusterRates`].

mod catalog;
mod cluster;
mod forecast;
mod nodes;
mod rate;
mod signals;
mod track;

mod advice;

use jiff::Timestamp;
use qonnect_schema::documents::series::Varying;
use qonnect_schema::revision::Revision;
use qonnect_schema::{Cluster, SnapshotSpec};

pub(crate) use cluster::{ClusterRates, MOMENTS_MAX};
pub(crate) use nodes::Power;
pub(crate) use rate::{Rate, RateKinds, Source};
pub(crate) use signals::{CurrentSignals, PowerModel, valid};
pub use track::{STALE_FOR, stale_since};

/// Returns the names under which a series counts for a cluster. The first that has one wins.
pub fn names(revision: &Revision, snapshot: &SnapshotSpec, cluster: &Cluster, rate: Varying) -> Vec<String> {
    let region = cluster::region(&revision.fleet, snapshot, cluster);
    let mut names: Vec<String> = Vec::new();
    for name in cluster::names(cluster, region, rate) {
        if !names.iter().any(|known| known == name) {
            names.push(name.into());
        }
    }
    names
}

/// Returns the grid of a cluster, by the name that a provider is asked for.
pub fn grid_zone(revision: &Revision, snapshot: &SnapshotSpec, cluster: &Cluster) -> Option<String> {
    let typed = cluster.spec.grid_zone.clone().or_else(|| cluster.spec.country.clone());
    typed.or_else(|| Some(cluster::region(&revision.fleet, snapshot, cluster)?.zone.into()))
}

/// Returns the next moment at which a signal, a feed or a measurement begins, steps, ends or ceases to be stale.
pub fn next_change(revision: &Revision, snapshot: &SnapshotSpec) -> Option<Timestamp> {
    let now = snapshot.now;
    let of_signals = revision.signals.values().flat_map(|signals| {
        let series = signals.spec.series.iter().flat_map(move |one| track::changes(&one.series, now));
        track::edges(&signals.spec).chain(series)
    });
    let feeds = snapshot.feeds.values().flat_map(|feeds| feeds.values());
    let of_feeds = feeds.flat_map(|feed| track::feed_changes(feed, now));
    let prices = snapshot.clusters.values().filter_map(|state| state.details.prices.as_deref());
    let of_agents = prices.filter(|prices| !prices.nodes.is_empty()).map(nodes::stale_from);
    of_signals.chain(of_feeds).chain(of_agents).filter(|time| *time > now).min()
}
