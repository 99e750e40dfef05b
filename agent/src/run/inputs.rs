//! The inputs of the agent's loop that come from outside: watches, measurements, and requests of leads.

use std::collections::BTreeSet;
use std::sync::Arc;

use jiff::Timestamp;
use qonnect_agent_core::inventory;
use qonnect_agent_core::prices::Reading;
use qonnect_agent_core::state::{Lookup, Reply, Subject, Targets, WantedKeys};
use qonnect_schema::api::ReleaseHint;
use qonnect_schema::documents::measured::Measured;
use tokio::sync::{mpsc, watch};
use tracing::warn;

use super::watches::EVENTS_MAX;
use crate::cluster::{Cluster, Selection, WatchEvent};
use crate::config::Measure;
use crate::facts::{Offered, follow_offers};
use crate::keys;
use crate::lookups::look_up;
use crate::measuring::{measure, read_prices};
use crate::names::{Answer, resolve};
use crate::silent::{Silence, find_silent};
use crate::uplink::Uplink;

pub(super) struct Inputs {
    /// The newest release that a lead has announced.
    pub(super) hints: watch::Receiver<Option<ReleaseHint>>,
    /// Nodes, pods and claims.
    pub(super) facts: mpsc::Receiver<WatchEvent>,
    /// The agent's own namespace, whose annotations hold requests of people.
    pub(super) home: mpsc::Receiver<WatchEvent>,
    pub(super) measured: watch::Receiver<Measured>,
    pub(super) prices: mpsc::Receiver<Result<Reading, String>>,
    pub(super) offered: watch::Receiver<Offered>,
    /// When a person last asked the leads to reconcile this cluster now.
    pub(super) reconcile: watch::Receiver<Option<Timestamp>>,
    /// UIDs of the PersistentVolumeClaims that a person has told the leads to delete.
    pub(super) delete_claims: watch::Receiver<BTreeSet<String>>,
    /// The addresses of the host names that the release contains.
    pub(super) names: mpsc::Receiver<Answer>,
    /// The nodes of other clusters, and their ports, that do not answer.
    pub(super) silent: watch::Receiver<Silence>,
    /// Certificates for the proxies of applications.
    pub(super) keys: mpsc::Receiver<keys::Answer>,
    pub(super) replies: mpsc::Receiver<(Subject, Reply)>,
}

/// What the agent wants to know for its release.
pub(super) struct Questions {
    pub(super) names: watch::Receiver<BTreeSet<String>>,
    pub(super) nodes: watch::Receiver<Targets>,
    pub(super) proxies: watch::Receiver<WantedKeys>,
}

impl Inputs {
    /// Starts the watches and the measuring. They end when the inputs are dropped.
    pub(super) fn start(
        hints: watch::Receiver<Option<ReleaseHint>>,
        config: Measure,
        cluster: &Arc<Cluster>,
        uplink: &Arc<Uplink>,
        Questions { names, nodes, proxies }: Questions,
        lookups: watch::Receiver<BTreeSet<Lookup>>,
    ) -> Self {
        let watch = |kind: &str, selection, sender| {
            tokio::spawn(cluster.clone().watch("v1".into(), kind.into(), selection, sender));
        };
        let (facts_sender, facts) = mpsc::channel(EVENTS_MAX);
        watch("Node", Selection::All, facts_sender.clone());
        watch("PersistentVolumeClaim", Selection::All, facts_sender.clone());
        watch("Pod", Selection::All, facts_sender);
        let (home_sender, home) = mpsc::channel(EVENTS_MAX);
        watch("Namespace", Selection::Metadata(inventory::NAMESPACE), home_sender);
        let (offered_sender, offered) = watch::channel(Offered::default());
        tokio::spawn(follow_offers(cluster.clone(), offered_sender));
        let (readings, prices) = mpsc::channel(1);
        if let Some(price) = config.price.clone() {
            tokio::spawn(read_prices(price, config.every, readings));
        }
        let (measured_sender, measured) = watch::channel(Measured::default());
        let probes_nodes = config.reachability;
        let measuring = measure(config, cluster.clone(), uplink.clone(), measured_sender);
        tokio::spawn(async move {
            if let Err(error) = measuring.await {
                warn!(%error, "nothing is measured; correct the configuration and restart the agent");
            }
        });
        let (answers, resolved) = mpsc::channel(EVENTS_MAX);
        tokio::spawn(resolve(cluster.network, names, answers));
        let (answers, keys) = mpsc::channel(EVENTS_MAX);
        tokio::spawn(keys::provide(proxies, uplink.clone(), answers));
        let (silent_sender, silent) = watch::channel(Silence::default());
        if probes_nodes {
            tokio::spawn(find_silent(cluster.network, nodes, uplink.clone(), silent_sender));
        }
        let (answers, replies) = mpsc::channel(EVENTS_MAX);
        tokio::spawn(look_up(cluster.clone(), lookups, answers));
        Self {
            names: resolved,
            replies,
            silent,
            keys,
            hints,
            facts,
            home,
            measured,
            prices,
            offered,
            reconcile: uplink.reconcile(),
            delete_claims: uplink.delete_claims(),
        }
    }
}
