//! The Secrets in the agent's own namespace, with the certificate of this cluster and the copy of its release.

use std::collections::BTreeMap;

use k8s_openapi::ByteString;
use k8s_openapi::api::core::v1::Secret;
use kube::api::{Api, Patch, PatchParams};
use qonnect_agent_core::inventory::NAMESPACE;
use qonnect_agent_core::state::FIELD_MANAGER;
use serde_json::{Value, json};

use super::client::{Cluster, within};
use super::failure::{ObjectFailure, failure, lasting};

impl Cluster {
    /// Returns the texts in a Secret of the agent's own namespace.
    pub(crate) async fn own_secret(&self, name: &str) -> Result<BTreeMap<String, String>, ObjectFailure> {
        let found = within(async { self.secrets().get_opt(name).await.map_err(failure) }).await?;
        let missing = || {
            lasting(
                "NotFound",
                format!("there is no Secret {NAMESPACE}/{name}; `qonnect join` creates it with a token"),
            )
        };
        let data = found.ok_or_else(missing)?.data.unwrap_or_default();
        let text = |(key, ByteString(value))| Some((key, String::from_utf8(value).ok()?));
        Ok(data.into_iter().filter_map(text).collect())
    }

    /// Sets texts in such a Secret. `None` removes one.
    pub(crate) async fn change_own_secret(
        &self,
        name: &str,
        changes: BTreeMap<&str, Option<&str>>,
    ) -> Result<(), ObjectFailure> {
        let encoded = changes.into_iter().map(|(key, text)| (key, text.map(|text| ByteString(text.into()))));
        self.merge_secret(name, json!({"data": encoded.collect::<BTreeMap<_, _>>()})).await
    }

    /// Returns one value of such a Secret; an empty one if the Secret or the key is missing.
    pub(crate) async fn own_bytes(&self, name: &str, key: &str) -> Result<Vec<u8>, ObjectFailure> {
        let found = within(async { self.secrets().get_opt(name).await.map_err(failure) }).await?;
        Ok(found.and_then(|secret| secret.data?.remove(key)).map(|bytes| bytes.0).unwrap_or_default())
    }

    pub(crate) async fn set_own_bytes(
        &self,
        name: &str,
        key: &str,
        bytes: &[u8],
    ) -> Result<(), ObjectFailure> {
        self.merge_secret(name, json!({"data": {key: ByteString(bytes.to_vec())}})).await
    }

    async fn merge_secret(&self, name: &str, patch: Value) -> Result<(), ObjectFailure> {
        let params = PatchParams { field_manager: Some(FIELD_MANAGER.into()), ..PatchParams::default() };
        within(async {
            self.secrets().patch(name, &params, &Patch::Merge(patch)).await.map(drop).map_err(failure)
        })
        .await
    }

    fn secrets(&self) -> Api<Secret> {
        Api::namespaced(self.client.clone(), NAMESPACE)
    }
}
