//! Connects to the cluster when the agent starts.

use std::sync::Arc;
use std::time::Duration;

use qonnect_agent_core::inventory::{SUCCEEDED, decode_succeeded};
use qonnect_agent_core::retained::{self, RETAINED};
use qonnect_agent_core::state::State;
use qonnect_net::retry::Backoff;
use qonnect_schema::documents::release::Mark;
use tracing::warn;

use super::name::{self, Records};
use crate::cluster::{Cluster, Error};
use crate::config::Config;
use crate::disk::Disk;
use crate::probes::Probes;
use crate::uplink::Uplink;

const WITHOUT_ACCOUNTS: &str = "this agent writes the objects of all applications with its own rights, so an application can take over the cluster; \
     apply kind-clusters/agent/rbac.yaml and restart the agent, and each application gets an account of its own";

/// How long the first check of the name may delay the heartbeats.
const NAME_TIMEOUT: Duration = Duration::from_secs(3);

/// Fails if the cluster has another name, before the agent uses a token or displaces the agent of that name at the leads.
///
/// If the API server does not answer now, [`connect`] finds that out later.
pub(super) async fn refuse_other_name(config: &Config, disk: &Disk) -> Result<(), Error> {
    let check = async { name::check(config, &Cluster::connect(config).await?, disk).await };
    match tokio::time::timeout(NAME_TIMEOUT, check).await {
        Ok(Err(error @ Error::OtherName { .. })) => Err(error),
        _ => Ok(()),
    }
}

/// Connects to the API server and loads the inventory, and retries until both succeed. Returns the cluster, the state
/// with its inventory, and the mark of the last release.
pub(super) async fn connect(
    config: &Config,
    uplink: &Uplink,
    probes: &Probes,
    disk: &Disk,
) -> Result<(Arc<Cluster>, State, Mark), Error> {
    let mut backoff = Backoff::default();
    loop {
        match attempt(config, uplink, disk).await {
            result @ (Ok(_) | Err(Error::OtherName { .. })) => return result,
            Err(error) => {
                warn!(%error, "cluster not ready, will retry");
                probes.waits_for(format!("the cluster: {error}"));
            }
        }
        tokio::time::sleep(backoff.failed()).await;
    }
}

async fn attempt(
    config: &Config,
    uplink: &Uplink,
    disk: &Disk,
) -> Result<(Arc<Cluster>, State, Mark), Error> {
    let cluster = Cluster::connect(config).await?.with_network().await?;
    let (cluster, accounts) = cluster.grant(config).await?;
    if accounts.service_account_name.is_none() && accounts.applications.is_empty() {
        warn!("{WITHOUT_ACCOUNTS}");
    }
    uplink.set_kubernetes_version(&cluster.version().await?);
    let (inventory, mark) = cluster.load_inventory().await?;
    let records = name::check(config, &cluster, disk).await?;
    let inventory = if records == Records::Former { Default::default() } else { inventory };
    let state = config.state(inventory, accounts).with_cluster_id(cluster.id().await?);
    let mut state = state
        .with_pod_security(cluster.pod_security.clone())
        .with_endpoint_slices(cluster.may_write_endpoint_slices().await?)
        .with_exports(cluster.exports().await?);
    state.restore_succeeded(decode_succeeded(&cluster.load(SUCCEEDED).await?));
    state.restore_retained(retained::decode(&cluster.load(RETAINED).await?));
    if records != Records::Own {
        name::claim(&config.cluster, &cluster, records, &mut state).await?;
    }
    state.dependents_begin("Pod");
    state.dependents_begin("PersistentVolumeClaim");
    Ok((Arc::new(cluster), state, mark))
}
