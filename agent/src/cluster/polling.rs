//! Lists the kinds that the agent may not watch, with the rights of the accounts of applications.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use kube::api::ListParams;
use kube::core::{ApiResource, DynamicObject, ObjectList, Request, Resource};
use qonnect_net::retry::Backoff;
use qonnect_schema::layout::label;
use serde::de::DeserializeOwned;
use tokio::sync::mpsc;
use tracing::warn;

use super::accounts::{Grant, as_user};
use super::client::Cluster;
use super::failure;
use super::kinds::ServedKind;
use super::rights::Right;
use super::watch::{End, WatchEvent, changed, list_begins, list_ends};

/// How often to list the objects of a kind that the agent may not watch, such as Secrets.
const LIST_INTERVAL: Duration = Duration::from_secs(15);

impl Cluster {
    /// Returns whether the agent itself may not read a kind, so that the accounts of applications do it.
    pub(super) fn reads_by_accounts(&self, api_version: &str, kind: &str) -> bool {
        self.accounts.are_made_by_agent() && (api_version, kind) == ("v1", "Secret")
    }

    /// Lists the objects of a kind again and again, for as long as the cluster serves it and the agent may not watch it.
    pub(super) async fn follow_by_accounts(
        &self,
        served: &ServedKind,
        events: &mpsc::Sender<WatchEvent>,
    ) -> End {
        let ApiResource { api_version, kind, group, plural, .. } = &served.resource;
        let watching = Right::new(group, plural, None, &["list", "watch"]);
        let ours = ListParams::default().labels(&format!("{}={}", label::MANAGED_BY, label::QONNECT));
        // New objects get their first status soon.
        let mut pauses = Backoff::new(Duration::from_secs(1), LIST_INTERVAL);
        // The account that was allowed to list a cluster-scoped kind last time.
        let mut reader = None;
        loop {
            let grants = self.accounts.granted();
            // The state learns of the list before it is read, so that it keeps objects that are applied meanwhile.
            if events.send(list_begins(served)).await.is_err() {
                return End::ReceiverDropped;
            }
            let found = match served.namespaced {
                true => self.list_in_namespaces(served, grants, &ours).await,
                false => self.list_in_cluster(served, grants, &ours, &mut reader).await,
            };
            let Some(found) = found else { return End::Unserved };
            for event in found {
                if events.send(event).await.is_err() {
                    return End::ReceiverDropped;
                }
            }
            tokio::time::sleep(if served.namespaced { LIST_INTERVAL } else { pauses.failed() }).await;
            // An API server that is starting refuses everybody for a moment.
            if !self.reads_by_accounts(api_version, kind)
                && self.refused(&watching).await.is_ok_and(|verbs| verbs.is_empty())
            {
                return End::Allowed;
            }
        }
    }

    /// Returns the objects in all namespaces of applications, and the end of their list; `None` if the kind is not served.
    async fn list_in_namespaces(
        &self,
        served: &ServedKind,
        grants: BTreeSet<Grant>,
        params: &ListParams,
    ) -> Option<Vec<WatchEvent>> {
        // One account is enough for each namespace.
        let users: BTreeMap<_, _> = grants.into_iter().map(|grant| (grant.namespace, grant.user)).collect();
        let mut found = Vec::new();
        for (namespace, user) in users.iter().filter(|(namespace, _)| !namespace.is_empty()) {
            match self.list_as::<ObjectList<DynamicObject>>(served, namespace, Some(user), params).await {
                Ok(list) => found.extend(list.items.iter().map(|object| changed(served, object))),
                Err(kube::Error::Api(status)) if status.code == 404 => return None,
                Err(_) if self.is_namespace_gone(namespace).await => {
                    self.accounts.forget_namespace(namespace)
                }
                Err(error) => {
                    if matches!(&error, kube::Error::Api(status) if status.code == 403) {
                        self.repair_account(&Some(user.clone()), namespace).await.ok();
                    }
                    let ApiResource { api_version, kind, .. } = served.resource.clone();
                    warn!(kind, namespace, error = failure::message(&error), "not listed, will retry");
                    found.push(WatchEvent::ListSkips { api_version, kind, namespace: namespace.clone() });
                }
            }
        }
        found.push(list_ends(served));
        Some(found)
    }

    /// Returns the objects of a cluster-scoped kind and the end of their list, as the agent or the first account that may read them.
    async fn list_in_cluster(
        &self,
        served: &ServedKind,
        grants: BTreeSet<Grant>,
        params: &ListParams,
        reader: &mut Option<Arc<str>>,
    ) -> Option<Vec<WatchEvent>> {
        let (kind, mut message) = (served.resource.kind.clone(), String::new());
        let users: BTreeSet<_> = grants.into_iter().map(|grant| Some(grant.user)).chain([None]).collect();
        for user in reader.take().map(Some).into_iter().chain(users) {
            match self.list_as::<ObjectList<DynamicObject>>(served, "", user.as_ref(), params).await {
                Ok(list) => {
                    *reader = user;
                    let found = list.items.iter().map(|object| changed(served, object));
                    return Some(found.chain([list_ends(served)]).collect());
                }
                Err(kube::Error::Api(status)) if status.code == 403 && user.is_none() => {
                    message = status.message
                }
                Err(kube::Error::Api(status)) if status.code == 403 => {}
                Err(kube::Error::Api(status)) if status.code == 404 => return None,
                Err(error) => {
                    warn!(kind, error = failure::message(&error), "not listed, will retry");
                    return Some(Vec::new());
                }
            }
        }
        let message = format!("{message}; trust their application, at least until it has been removed");
        Some(vec![WatchEvent::Denied { kind, message }])
    }

    /// Lists objects with the rights of an account, in one namespace or, for an empty name, in all.
    pub(super) async fn list_as<L: DeserializeOwned>(
        &self,
        served: &ServedKind,
        namespace: &str,
        user: Option<&Arc<str>>,
        params: &ListParams,
    ) -> Result<L, kube::Error> {
        let namespace = Some(namespace).filter(|name| !name.is_empty());
        let request = Request::new(DynamicObject::url_path(&served.resource, namespace)).list(params);
        let request = request.map_err(kube::Error::BuildRequest)?;
        self.client.request(as_user(request, user)?).await
    }
}
