//! Loads and saves the inventory and the mark of the last release, in ConfigMaps of the cluster itself.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::{ConfigMap, Namespace};
use kube::api::{Api, ListParams, Patch, PatchParams, PostParams};
use kube::core::ObjectMeta;
use qonnect_agent_core::inventory::{self, Inventory, NAMESPACE, RELEASE};
use qonnect_agent_core::state::FIELD_MANAGER;
use qonnect_schema::documents::release::Mark;

use super::client::{Cluster, within};
use super::error::Error;
use super::failure::{ObjectFailure, failure};

/// The label of the ConfigMaps of the inventory.
const LABEL: &str = "qonnect.io/inventory";
/// The key of the mark in its ConfigMap.
const MARK: &str = "mark";

impl Cluster {
    /// Loads the inventory, and the mark of the last release: the last complete one, or the last that elected agents began to apply.
    ///
    /// An incomplete response is an error, because the agent must not take its inventory for empty.
    pub(crate) async fn load_inventory(&self) -> Result<(Inventory, Mark), Error> {
        let list = self.maps().list(&ListParams::default().labels(LABEL)).await?;
        if !list.items.is_empty() {
            self.home.set(()).ok();
        }
        let mut inventory = Inventory::default();
        let mut mark = Mark::default();
        for map in list.items {
            let name = map.metadata.name.unwrap_or_default();
            let data = map.data.unwrap_or_default();
            if name != RELEASE {
                inventory.decode(&name, &data)?;
            } else if let Some(found) = data.get(MARK).and_then(|text| serde_json::from_str(text).ok()) {
                mark = found;
            }
        }
        Ok((inventory, mark))
    }

    pub(crate) async fn save_mark(&self, mark: &Mark) -> Result<(), ObjectFailure> {
        let text = serde_json::to_string(mark).expect("a mark is always JSON");
        self.save(RELEASE, BTreeMap::from([(MARK.into(), text)])).await
    }

    /// Loads a record beside the inventory; an empty one if it does not exist.
    pub(crate) async fn load(&self, name: &str) -> Result<BTreeMap<String, String>, Error> {
        Ok(self.maps().get_opt(name).await?.and_then(|map| map.data).unwrap_or_default())
    }

    /// Saves a ConfigMap of the inventory.
    pub(crate) async fn save(&self, name: &str, data: BTreeMap<String, String>) -> Result<(), ObjectFailure> {
        // Older agents would take other records with the label for damaged parts of the inventory.
        let is_inventory =
            name == RELEASE || (0..inventory::SHARDS).any(|shard| inventory::shard_name(shard) == name);
        let labels = is_inventory.then(|| BTreeMap::from([(LABEL.into(), "true".into())]));
        let map = ConfigMap {
            metadata: ObjectMeta {
                name: Some(name.into()),
                namespace: Some(NAMESPACE.into()),
                labels,
                ..ObjectMeta::default()
            },
            data: Some(data),
            ..ConfigMap::default()
        };
        let params = PatchParams::apply(FIELD_MANAGER).force();
        within(async {
            // Once per process, because the API server delays each write into a missing namespace. If the agent may not
            // create the namespace, the write fails and says why.
            self.home.get_or_init(async || drop(self.create_namespace().await)).await;
            let save = async || self.maps().patch(name, &params, &Patch::Apply(&map)).await;
            match save().await {
                Err(kube::Error::Api(status)) if status.code == 404 => {
                    self.create_namespace().await.map_err(failure)?;
                    save().await
                }
                answer => answer,
            }
            .map(drop)
            .map_err(failure)
        })
        .await
    }

    async fn create_namespace(&self) -> Result<(), kube::Error> {
        let namespace = Namespace {
            metadata: ObjectMeta { name: Some(NAMESPACE.into()), ..ObjectMeta::default() },
            ..Namespace::default()
        };
        let namespaces: Api<Namespace> = Api::all(self.client.clone());
        // The admission policy would refuse the request before the API server finds that the namespace exists.
        if matches!(namespaces.get_metadata_opt(NAMESPACE).await, Ok(Some(_))) {
            return Ok(());
        }
        match namespaces.create(&PostParams::default(), &namespace).await {
            Err(kube::Error::Api(status)) if status.is_already_exists() => Ok(()),
            answer => answer.map(drop),
        }
    }

    fn maps(&self) -> Api<ConfigMap> {
        Api::namespaced(self.client.clone(), NAMESPACE)
    }
}
