//! The client of the API server, and its calls for single objects.

use std::future::Future;
use std::time::Duration;

use k8s_openapi::api::core::v1::Node;
use kube::api::{Api, DeleteParams, ListParams, Patch, PatchParams};
use kube::config::{KubeConfigOptions, Kubeconfig};
use kube::core::{DynamicObject, Request, Resource};
use kube::{Client, ResourceExt};
use qonnect_agent_core::pod_security::Floor;
use qonnect_agent_core::state::FIELD_MANAGER;
use qonnect_schema::layout::SIMULATED;
use qonnect_schema::manifest::ObjectId;
use serde_json::Value;
use tokio::sync::OnceCell;

use super::accounts::{Accounts, as_user};
use super::error::Error;
use super::failure::{NOT_SERVED, ObjectFailure, failure, lasting, transient};
use super::kinds::{Kinds, ServedKind};
use super::{connection, proxy};
use crate::config::Config;
use crate::network::Network;

/// How long the work for one object may take, with all its requests.
const CALL_TIMEOUT: Duration = Duration::from_secs(30);
/// How long a connection may be silent. The server ends each watch before that, so a watch that is silent for longer has
/// lost its connection.
pub(super) const SILENCE_MAX: Duration = Duration::from_secs(90);
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);

pub(crate) struct Cluster {
    pub(super) client: Client,
    pub(super) kinds: Kinds,
    pub(super) accounts: Accounts,
    pub(crate) pod_security: Floor,
    /// Set once the agent's own namespace exists, or its creation was tried.
    pub(super) home: OnceCell<()>,
    pub(crate) network: Network,
}

impl Cluster {
    /// Connects by a kubeconfig, or by the service account of the pod if there is none.
    pub(crate) async fn connect(Config { kubeconfig, context, .. }: &Config) -> Result<Self, Error> {
        let mut proxy = None;
        let mut config = match kubeconfig {
            Some(path) => {
                let unusable = |error| Error::Kubeconfig(format!("{}: {error}", path.display()));
                let file = Kubeconfig::read_from(path).map_err(unusable)?;
                let options = KubeConfigOptions { context: context.clone(), ..Default::default() };
                let context = context.clone().or_else(|| file.current_context.clone());
                let configured = proxy::configured(&file, context.as_deref());
                let config = kube::Config::from_custom_kubeconfig(file, &options).await.map_err(unusable)?;
                proxy = proxy::find(configured.as_deref(), &config.cluster_url);
                config
            }
            // In a pod, no proxy stands between the agent and its API server.
            None => kube::Config::incluster().map_err(|error| {
                Error::Kubeconfig(format!("{error}; outside of a pod, set `kubeconfig` in the configuration"))
            })?,
        };
        config.connect_timeout = Some(CONNECT_TIMEOUT);
        config.read_timeout = Some(SILENCE_MAX);
        Ok(Self {
            client: connection::client(config, proxy)?,
            kinds: Kinds::default(),
            accounts: Accounts::default(),
            pod_security: Floor::default(),
            home: OnceCell::new(),
            network: Network::Real,
        })
    }

    /// Finds out whether the nodes are simulated. Nodes that the agent may not list count as real.
    pub(crate) async fn with_network(self) -> Result<Self, Error> {
        let nodes =
            Api::<Node>::all(self.client.clone()).list_metadata(&ListParams::default().limit(1)).await;
        match nodes {
            Ok(nodes) if nodes.iter().any(|node| node.annotations().contains_key(SIMULATED)) => {
                Ok(Self { network: Network::Simulated, ..self })
            }
            Ok(_) => Ok(self),
            Err(kube::Error::Api(status)) if status.code == 403 => Ok(self),
            Err(error) => Err(error.into()),
        }
    }

    pub(crate) async fn version(&self) -> Result<String, Error> {
        Ok(self.client.apiserver_version().await?.git_version)
    }

    /// Finds the API resource of an object. Fails if the cluster does not serve its kind, or if the namespace is missing
    /// or superfluous.
    pub(super) async fn served(&self, api_version: &str, id: &ObjectId) -> Result<ServedKind, ObjectFailure> {
        let found = self.kinds.find(&self.client, api_version, &id.kind).await.map_err(failure)?;
        let Some(served) = found else { return Err(self.not_served(api_version, id).await) };
        match (served.namespaced, id.namespace.is_empty()) {
            (true, true) => Err(lasting("Invalid", format!("{} needs metadata.namespace", id.kind))),
            (false, false) => {
                let message = format!(
                    "{} is cluster-scoped in this cluster: add clusterScoped: [{}] to fleet.yaml",
                    id.kind,
                    id.group_kind()
                );
                Err(lasting("Invalid", message))
            }
            _ => Ok(served),
        }
    }

    /// Says that a kind is not served, and in which other version it is, if there is one.
    async fn not_served(&self, api_version: &str, id: &ObjectId) -> ObjectFailure {
        let missing = format!("this cluster serves no {} of {api_version}", id.kind);
        let message = match self.kinds.in_any_version(&self.client, &id.group, &id.kind).await {
            Ok(Some(other)) => {
                let version = &other.resource.api_version;
                format!("{missing} any more; it serves {version}: write `apiVersion: {version}`")
            }
            _ => format!("{missing}; install what defines it"),
        };
        lasting(NOT_SERVED, message)
    }

    /// Returns the object as the cluster has it; `None` if it does not exist.
    pub(super) async fn live(
        &self,
        served: &ServedKind,
        id: &ObjectId,
    ) -> Result<Option<Value>, ObjectFailure> {
        let request =
            objects(served, id).get(&id.name, &Default::default()).map_err(kube::Error::BuildRequest);
        let request = request.and_then(|request| as_user(request, served.user.as_ref()));
        match self.client.request(request.map_err(failure)?).await {
            Ok(object) => Ok(Some(object)),
            // The status names the object if only the object is missing, and no object if its kind is not served.
            Err(kube::Error::Api(status)) if status.code == 404 => {
                match status.details.as_ref().is_some_and(|details| !details.name.is_empty()) {
                    true => Ok(None),
                    false => Err(lasting(NOT_SERVED, status.message.clone())),
                }
            }
            Err(error) => Err(failure(error)),
        }
    }

    /// Changes some fields of an object.
    pub(super) async fn merge(
        &self,
        served: &ServedKind,
        id: &ObjectId,
        change: Value,
    ) -> Result<Value, ObjectFailure> {
        let params = PatchParams { field_manager: Some(FIELD_MANAGER.into()), ..PatchParams::default() };
        let request = objects(served, id).patch(&id.name, &params, &Patch::Merge(change));
        let request = request.map_err(kube::Error::BuildRequest);
        let request = request.and_then(|request| as_user(request, served.user.as_ref()));
        self.client.request(request.map_err(failure)?).await.map_err(failure)
    }

    /// Sends a server-side apply. The body is JSON, which the API server reads as YAML.
    pub(super) async fn send_apply(
        &self,
        served: &ServedKind,
        id: &ObjectId,
        body: &[u8],
        params: &PatchParams,
    ) -> Result<Value, kube::Error> {
        let mut request = objects(served, id)
            .patch(&id.name, params, &Patch::Apply(Value::Null))
            .map_err(kube::Error::BuildRequest)?;
        *request.body_mut() = as_yaml(body);
        self.client.request(as_user(request, served.user.as_ref())?).await
    }

    /// Deletes an object. Returns whether it is gone already.
    pub(super) async fn remove(
        &self,
        served: &ServedKind,
        id: &ObjectId,
        params: &DeleteParams,
    ) -> Result<bool, kube::Error> {
        let request = objects(served, id).delete(&id.name, params).map_err(kube::Error::BuildRequest)?;
        let request = as_user(request, served.user.as_ref())?;
        Ok(self.client.request_status::<DynamicObject>(request).await?.is_right())
    }

    /// Returns the objects of a kind, in one namespace or, for an empty name, in all.
    pub(super) fn api(&self, served: &ServedKind, namespace: &str) -> Api<DynamicObject> {
        match served.namespaced && !namespace.is_empty() {
            true => Api::namespaced_with(self.client.clone(), namespace, &served.resource),
            false => Api::all_with(self.client.clone(), &served.resource),
        }
    }
}

/// Begins a request for objects of the same kind and namespace as `id`.
fn objects(served: &ServedKind, id: &ObjectId) -> Request {
    let namespace = served.namespaced.then_some(id.namespace.as_str());
    Request::new(DynamicObject::url_path(&served.resource, namespace))
}

/// Escapes the characters in JSON that the YAML reader of API servers refuses, or takes for line breaks.
fn as_yaml(json: &[u8]) -> Vec<u8> {
    let special =
        |c: char| matches!(c, '\u{7f}'..='\u{9f}' | '\u{2028}' | '\u{2029}' | '\u{fffe}' | '\u{ffff}');
    match std::str::from_utf8(json) {
        // They only occur in texts and names, where JSON allows escapes.
        Ok(text) if text.contains(special) => {
            let escaped = |c: char| if special(c) { format!("\\u{:04x}", u32::from(c)) } else { c.into() };
            text.chars().map(escaped).collect::<String>().into_bytes()
        }
        _ => json.to_vec(),
    }
}

/// Limits the time for the work on one object.
pub(super) async fn within<T>(
    call: impl Future<Output = Result<T, ObjectFailure>>,
) -> Result<T, ObjectFailure> {
    let timeout = || {
        transient("Unreachable", format!("the API server did not answer within {} s", CALL_TIMEOUT.as_secs()))
    };
    tokio::time::timeout(CALL_TIMEOUT, call).await.unwrap_or_else(|_| Err(timeout()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn characters_that_yaml_treats_differently_are_escaped() {
        let text = "a\u{7f}b\u{85}c\u{2028}d\u{ffff} ä\u{a0}\u{1f600}";
        let json = serde_json::to_vec(&text).unwrap();
        let sent = String::from_utf8(as_yaml(&json)).unwrap();
        assert_eq!(sent, "\"a\\u007fb\\u0085c\\u2028d\\uffff ä\u{a0}\u{1f600}\"");
        assert_eq!(serde_json::from_str::<String>(&sent).unwrap(), text);
    }
}
