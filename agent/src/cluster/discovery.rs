//! Follows the kinds that the cluster serves, and the rights of applications.

use std::sync::Arc;
use std::time::Duration;

use futures::{StreamExt, stream};
use kube::core::Request;
use qonnect_agent_core::facts::offers::{Discovery, Resource};
use qonnect_agent_core::state::Reply;
use tokio::sync::watch;
use tokio::time::Instant;
use tracing::debug;

use super::client::{Cluster, within};
use super::failure::{ObjectFailure, failure};
use super::kinds;
use crate::sync::PARALLEL;

/// The pause between two looks at the API groups and the role. A watch on definitions would load megabytes of schemas.
const LOOK_EVERY: Duration = Duration::from_secs(5);

/// How often the kinds of all groups are read although the list of groups is the same. It takes a request for each version.
const READ_EVERY: Duration = Duration::from_secs(120);

/// For how long they are read at each look after the list has changed. The definitions of a group come one after another.
const SETTLE: Duration = Duration::from_secs(15);

/// How long one group may take to answer. The server of an aggregated API may hang.
const GROUP_TIMEOUT: Duration = Duration::from_secs(3);

impl Cluster {
    /// Looks until the receiver is dropped. After an error, the last result stays.
    pub(crate) async fn discover(self: Arc<Self>, sender: watch::Sender<Option<Discovery>>) {
        let (mut found, mut versions) = (Discovery::default(), Vec::new());
        let (mut read_at, mut settled_at) = (Instant::now(), Instant::now());
        while !sender.is_closed() {
            match within(self.versions_and_role()).await {
                Ok((current, role)) => {
                    let now = Instant::now();
                    if !versions.is_empty() && current != versions {
                        settled_at = now + SETTLE;
                    }
                    versions = current;
                    if now >= read_at || now < settled_at {
                        found = self.read_kinds(versions.clone()).await;
                        read_at = now + READ_EVERY;
                    }
                    found.role = role;
                    if sender.borrow().as_ref() != Some(&found) {
                        sender.send_replace(Some(found.clone()));
                    }
                }
                Err(failure) => debug!(error = failure.message, "kinds not read, will retry"),
            }
            tokio::time::sleep(LOOK_EVERY).await;
        }
    }

    async fn versions_and_role(&self) -> Result<(Vec<String>, Option<serde_json::Value>), ObjectFailure> {
        let versions = kinds::versions(&self.client, None).await.map_err(failure)?;
        let Some(name) = &self.accounts.cluster_role else { return Ok((versions, None)) };
        let request =
            Request::new("/apis/rbac.authorization.k8s.io/v1/clusterroles").get(name, &Default::default());
        let Reply::Found(role) = self.read(request, &None).await? else { return Ok((versions, None)) };
        Ok((versions, Some(role)))
    }

    async fn read_kinds(&self, versions: Vec<String>) -> Discovery {
        let read = |version: String| {
            let client = self.client.clone();
            async move {
                let served = tokio::time::timeout(GROUP_TIMEOUT, kinds::resources(&client, &version)).await;
                (version, served.ok().and_then(Result::ok).unwrap_or_default())
            }
        };
        let requests: Vec<_> = versions.into_iter().map(read).collect();
        let answers: Vec<_> = stream::iter(requests).buffer_unordered(PARALLEL).collect().await;
        let mut found = Discovery::default();
        for (version, served) in answers {
            if served.is_empty() {
                found.silent.insert(version.split_once('/').map_or("", |(group, _)| group).to_owned());
            }
            found.kinds.extend(served.into_iter().map(|served| Resource {
                group: served.resource.group,
                kind: served.resource.kind,
                plural: served.resource.plural,
                namespaced: served.namespaced,
            }));
        }
        found.kinds.sort();
        found.kinds.dedup();
        found
    }
}
