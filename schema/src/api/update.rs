//! Updates of lists: what has changed since an earlier call.

use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{
    AddressView, ApplicationView, ClusterView, Decision, Event, LeadView, LeftClaim, NodeView, PlacementView,
    RateView, RevisionRecord, Revocation, Sample, StateHash, TotalView,
};
use crate::documents::snapshot::Brake;

/// What has changed in a list since an earlier call.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Update<T> {
    pub index: u64,
    /// The value of `since` that returns the next update.
    pub next: String,
    /// True if `changed` is the whole list, and replaces everything that was known before.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub complete: bool,
    /// The items that are new or have changed.
    pub changed: Vec<T>,
    /// The keys of the items that are gone: the name of a cluster, or `APPLICATION/COMPONENT`, among others.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub deleted: Vec<String>,
}

/// An item of a list of the API.
pub trait Item {
    /// True if new items are always the last ones of the list. Other lists are sorted by their keys.
    const IS_LOG: bool = false;

    /// Returns the text that tells the item apart from all others of its list.
    fn key(&self) -> String;
}

impl<T: Item> Update<T> {
    /// Changes a list, so that it is what the lead has now.
    pub fn apply(self, items: &mut Vec<T>) {
        if self.complete {
            *items = self.changed;
            return;
        }
        let deleted: BTreeSet<String> = self.deleted.into_iter().collect();
        let mut changed: BTreeMap<String, (usize, T)> =
            self.changed.into_iter().enumerate().map(|(at, item)| (item.key(), (at, item))).collect();
        items.retain_mut(|item| {
            let key = item.key();
            if let Some((_, new)) = changed.remove(&key) {
                *item = new;
            }
            !deleted.contains(&key)
        });
        let mut new: Vec<(usize, T)> = changed.into_values().collect();
        if new.is_empty() {
            return;
        }
        new.sort_by_key(|(at, _)| *at);
        items.extend(new.into_iter().map(|(_, item)| item));
        if !T::IS_LOG {
            items.sort_by_cached_key(|item| item.key().split('/').map(str::to_owned).collect::<Vec<_>>());
        }
    }
}

macro_rules! items {
    ($($item:ty => $key:expr),* $(,)?) => {$(
        impl Item for $item {
            fn key(&self) -> String {
                let key: fn(&Self) -> String = $key;
                key(self)
            }
        }
    )*};
}

items! {
    ClusterView => |cluster| cluster.name.clone(),
    NodeView => |node| format!("{}/{}", node.cluster, node.node.name),
    ApplicationView => |application| application.name.clone(),
    PlacementView => |placement| format!("{}/{}", placement.application, placement.component),
    AddressView => |address| format!("{}/{}", address.application, address.component),
    LeftClaim => |left| format!("{}/{}", left.cluster, left.claim.uid),
    LeadView => |lead| lead.name.clone(),
    Revocation => |revocation| revocation.owner.clone(),
    TotalView => |total| format!("{}/{}", total.by, total.name),
    RateView => |rate| format!("{}/{}/{}/{}", rate.cluster, rate.rate, rate.of, rate.source),
    // There is at most one.
    Brake => |_| "brake".into(),
}

macro_rules! logs {
    ($($item:ty => $key:expr),* $(,)?) => {$(
        impl Item for $item {
            const IS_LOG: bool = true;

            fn key(&self) -> String {
                let key: fn(&Self) -> String = $key;
                key(self)
            }
        }
    )*};
}

logs! {
    RevisionRecord => |record| record.commit.clone(),
    Decision => |decision| decision.intent.clone(),
    Event => |event| event.id.to_string(),
    StateHash => |hash| hash.index.to_string(),
    Sample => |sample| sample.time.to_string(),
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn update<T: serde::de::DeserializeOwned>(changed: serde_json::Value, deleted: &[&str]) -> Update<T> {
        serde_json::from_value(json!({"index": 1, "next": "", "changed": changed, "deleted": deleted}))
            .unwrap()
    }

    #[test]
    fn an_update_changes_only_what_it_names() {
        let hash = |index: u64, hash: &str| json!({"index": index, "hash": hash});
        let mut log: Vec<StateHash> = Vec::new();
        update(json!([hash(9, "a"), hash(10, "b")]), &[]).apply(&mut log);
        update(json!([hash(10, "c"), hash(11, "d")]), &["9"]).apply(&mut log);
        let found: Vec<_> = log.iter().map(|one| (one.index, one.hash.as_str())).collect();
        assert_eq!(found, [(10, "c"), (11, "d")]);

        let owner = |name: &str| json!({"owner": name, "issuedUntil": "2026-01-01T00:00:00Z"});
        let mut owners: Vec<Revocation> = Vec::new();
        update(json!([owner("cluster/a-b"), owner("reader")]), &[]).apply(&mut owners);
        update(json!([owner("cluster/a")]), &["reader"]).apply(&mut owners);
        let found: Vec<_> = owners.iter().map(|one| one.owner.as_str()).collect();
        assert_eq!(found, ["cluster/a", "cluster/a-b"]);
        let whole = Update { complete: true, ..update(json!([owner("hook")]), &[]) };
        whole.apply(&mut owners);
        assert_eq!(owners.len(), 1);
    }
}
