//! Round trips between clusters.
//!
//! The round trip inside one cluster is zero. Between two clusters, the first of these counts: a valid signal for the two
//! clusters, what their agents have measured, what their documents say of each other, a valid signal for their regions, what
//! their documents say of each other's region, the default of the fleet. Where two documents or two agents disagree, the
//! longer round trip counts, because a limit may depend on it.

use std::collections::{BTreeMap, BTreeSet};

use qonnect_schema::documents::fleet::FleetDefaults;
use qonnect_schema::{Cluster, ClusterSpec, SnapshotSpec};

use crate::placement::ids::{ClusterId, Id, IdVec, SiteId};
use crate::rates::CurrentSignals;

/// Round trips in microseconds.
///
/// Clusters with the same round trips to all others share a *site*. So the table stays small, and what a dependency adds to
/// the objective function is computed once for all of them.
#[derive(Debug, Clone)]
pub(crate) struct Latencies {
    site: IdVec<ClusterId, SiteId>,
    sites: usize,
    /// The round trip between two different clusters, by their sites: one row for each site.
    table: Vec<u64>,
    /// The pairs of clusters whose round trip was measured by agents, the smaller id first.
    measured: BTreeSet<(ClusterId, ClusterId)>,
}

impl Latencies {
    pub(crate) fn new(
        clusters: &[&Cluster],
        snapshot: &SnapshotSpec,
        signals: &CurrentSignals<'_>,
        defaults: &FleetDefaults,
    ) -> Self {
        let measured = measured(clusters, snapshot, signals);
        let known = known(clusters, &measured, signals);
        let mut sites: BTreeMap<Site<'_>, SiteId> = BTreeMap::new();
        // The first cluster of each site.
        let mut first: IdVec<SiteId, ClusterId> = IdVec::default();
        let mut site = IdVec::default();
        for (at, cluster) in known.ids().zip(clusters) {
            let key = Site {
                region: cluster.spec.region.as_deref(),
                to_regions: cluster
                    .spec
                    .latency
                    .regions
                    .iter()
                    .map(|(name, trip)| (name.as_str(), trip.0))
                    .collect(),
                alone: (!known[at].is_empty()).then_some(at),
            };
            site.push(*sites.entry(key).or_insert_with(|| first.push(at)));
        }
        let between = |a: ClusterId, b: ClusterId| {
            if let Ok(found) = known[a].binary_search_by_key(&b, |(other, _)| *other) {
                return known[a][found].1;
            }
            let [a, b] = [a, b].map(|at| &clusters[at.position()].spec);
            between_regions(a, b, signals, defaults)
        };
        let pairs = first.iter().flat_map(|a| first.iter().map(move |b| (*a, *b)));
        Self {
            site,
            sites: first.len(),
            table: pairs.map(|(a, b)| between(a, b)).collect(),
            measured: measured.into_keys().collect(),
        }
    }

    /// Returns the round trip between two clusters, in microseconds.
    pub(crate) fn between(&self, a: ClusterId, b: ClusterId) -> u64 {
        match a == b {
            true => 0,
            false => self.table[self.site[a].position() * self.sites + self.site[b].position()],
        }
    }

    /// Returns whether the round trip between two clusters was measured by their agents.
    pub(crate) fn is_measured(&self, a: ClusterId, b: ClusterId) -> bool {
        self.measured.contains(&(a.min(b), a.max(b)))
    }

    /// Returns the number of sites.
    pub(crate) fn sites(&self) -> usize {
        self.sites
    }

    pub(crate) fn site(&self, cluster: ClusterId) -> SiteId {
        self.site[cluster]
    }

    /// Returns the round trips from a cluster to the other clusters, by their site.
    pub(crate) fn from(&self, cluster: ClusterId) -> &[u64] {
        let row = self.site(cluster).position() * self.sites;
        &self.table[row..row + self.sites]
    }
}

/// Everything that decides the round trips of a cluster. Clusters with equal keys share a site.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Site<'a> {
    region: Option<&'a str>,
    to_regions: Vec<(&'a str, u64)>,
    /// The cluster itself, if a signal, an agent or a document gives a round trip for it by name.
    alone: Option<ClusterId>,
}

fn between_regions(
    a: &ClusterSpec,
    b: &ClusterSpec,
    signals: &CurrentSignals<'_>,
    defaults: &FleetDefaults,
) -> u64 {
    let regions = a.region.as_deref().zip(b.region.as_deref());
    if let Some(signal) = regions.and_then(|(a, b)| signals.round_trip(a, b)) {
        return signal;
    }
    let toward = |from: &ClusterSpec, to: &ClusterSpec| {
        from.latency.regions.get(to.region.as_deref()?).map(|latency| latency.0)
    };
    toward(a, b).max(toward(b, a)).unwrap_or(match regions {
        Some((a, b)) if a == b => defaults.same_region_latency.0,
        _ => defaults.other_region_latency.0,
    })
}

fn find(clusters: &[&Cluster], name: &str) -> Option<ClusterId> {
    clusters.binary_search_by(|cluster| cluster.name().cmp(name)).ok().map(ClusterId::new)
}

/// Round trips of pairs of clusters, the smaller id first.
type Pairs = BTreeMap<(ClusterId, ClusterId), u64>;

/// Returns the round trips that agents have measured, except where a signal gives the round trip.
fn measured(clusters: &[&Cluster], snapshot: &SnapshotSpec, signals: &CurrentSignals<'_>) -> Pairs {
    let mut pairs = Pairs::new();
    for (at, cluster) in clusters.iter().enumerate() {
        let a = ClusterId::new(at);
        let state = snapshot.clusters.get(cluster.name());
        for (name, trip) in state.iter().flat_map(|state| &state.measured.round_trips) {
            if let Some(b) = find(clusters, name).filter(|b| *b != a)
                && signals.round_trip(cluster.name(), name).is_none()
            {
                let longest = pairs.entry((a.min(b), a.max(b))).or_default();
                *longest = trip.0.max(*longest);
            }
        }
    }
    pairs
}

/// Returns, for each cluster, the round trips to others that documents, agents or signals give by the names of both.
fn known(
    clusters: &[&Cluster],
    measured: &Pairs,
    signals: &CurrentSignals<'_>,
) -> IdVec<ClusterId, Vec<(ClusterId, u64)>> {
    let mut pairs = Pairs::new();
    for (at, cluster) in clusters.iter().enumerate() {
        let a = ClusterId::new(at);
        for (name, latency) in &cluster.spec.latency.clusters {
            if let Some(b) = find(clusters, name).filter(|b| *b != a) {
                let longest = pairs.entry((a.min(b), a.max(b))).or_default();
                *longest = latency.0.max(*longest);
            }
        }
    }
    pairs.extend(measured);
    for ((a, b), latency) in &signals.round_trips {
        if let (Some(a), Some(b)) = (find(clusters, a), find(clusters, b)) {
            pairs.insert((a.min(b), a.max(b)), *latency);
        }
    }
    let mut known: IdVec<ClusterId, Vec<(ClusterId, u64)>> = IdVec::filled(clusters.len(), Vec::new());
    for ((a, b), latency) in pairs {
        known[a].push((b, latency));
        known[b].push((a, latency));
    }
    known.iter_mut().for_each(|others| others.sort_unstable());
    known
}

#[cfg(test)]
mod tests {
    use super::*;
    use qonnect_schema::documents::snapshot::ClusterState;
    use qonnect_schema::units::Latency;

    fn cluster(name: &str, region: &str) -> Cluster {
        Cluster::new(name, ClusterSpec { region: Some(region.into()), ..Default::default() })
    }

    fn between(clusters: &[&Cluster], signals: &CurrentSignals<'_>, a: usize, b: usize) -> u64 {
        let snapshot = SnapshotSpec::default();
        let latencies = Latencies::new(clusters, &snapshot, signals, &FleetDefaults::default());
        let [a, b] = [a, b].map(ClusterId::new);
        assert_eq!(latencies.between(a, b), latencies.between(b, a));
        latencies.between(a, b) / 1000
    }

    #[test]
    fn the_most_particular_source_counts() {
        let (mut a, b, c) = (cluster("a", "r1"), cluster("b", "r1"), cluster("c", "r2"));
        let none = CurrentSignals::default();
        assert_eq!(between(&[&a, &b, &c], &none, 0, 0), 0);
        assert_eq!(between(&[&a, &b, &c], &none, 0, 1), 2);
        assert_eq!(between(&[&a, &b, &c], &none, 0, 2), 40);

        a.spec.latency.regions.insert("r2".into(), Latency::from_ms(30));
        assert_eq!(between(&[&a, &b, &c], &none, 0, 2), 30);
        assert_eq!(between(&[&a, &b, &c], &none, 1, 2), 40);

        let mut signals = CurrentSignals::default();
        signals.round_trips.insert(("r1", "r2"), 25_000);
        assert_eq!(between(&[&a, &b, &c], &signals, 0, 2), 25);

        a.spec.latency.clusters.insert("c".into(), Latency::from_ms(20));
        assert_eq!(between(&[&a, &b, &c], &signals, 0, 2), 20);
        assert_eq!(between(&[&a, &b, &c], &signals, 1, 2), 25);

        signals.round_trips.insert(("a", "c"), 15_000);
        assert_eq!(between(&[&a, &b, &c], &signals, 0, 2), 15);
    }

    #[test]
    fn of_two_documents_the_longer_round_trip_counts() {
        let (mut a, mut b) = (cluster("a", "r1"), cluster("b", "r2"));
        a.spec.latency.clusters.insert("b".into(), Latency::from_ms(5));
        b.spec.latency.clusters.insert("a".into(), Latency::from_ms(9));
        assert_eq!(between(&[&a, &b], &CurrentSignals::default(), 0, 1), 9);
    }

    #[test]
    fn what_agents_measure_counts_before_documents_and_after_signals() {
        let (mut a, b) = (cluster("a", "r1"), cluster("b", "r2"));
        a.spec.latency.clusters.insert("b".into(), Latency::from_ms(5));
        let mut snapshot = SnapshotSpec::default();
        for (from, to, ms) in [("a", "b", 17), ("b", "a", 19), ("b", "gone", 1)] {
            let state: &mut ClusterState = snapshot.clusters.entry(from.into()).or_default();
            state.measured.round_trips.insert(to.into(), Latency::from_ms(ms));
        }
        let [first, second] = [0, 1].map(ClusterId::new);
        let latencies = |signals: &CurrentSignals<'_>| {
            Latencies::new(&[&a, &b], &snapshot, signals, &FleetDefaults::default())
        };
        let found = latencies(&CurrentSignals::default());
        assert_eq!((found.between(first, second), found.is_measured(second, first)), (19_000, true));
        let mut signals = CurrentSignals::default();
        signals.round_trips.insert(("a", "b"), 3_000);
        let found = latencies(&signals);
        assert_eq!((found.between(first, second), found.is_measured(first, second)), (3_000, false));
    }

    #[test]
    fn clusters_without_a_region_are_far_from_all() {
        let clusters = ["a", "b"].map(|name| Cluster::new(name, ClusterSpec::default()));
        assert_eq!(between(&[&clusters[0], &clusters[1]], &CurrentSignals::default(), 0, 1), 40);
    }
}
