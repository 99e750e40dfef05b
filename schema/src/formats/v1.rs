//! Version 1, commit 6820aab. Its types are frozen in `v1.yaml`, so a new field needs no code to be left out.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use schemars::JsonSchema;
use serde::Serialize;
use serde_json::Value;

use crate::documents::placement::{ComponentPlacement, Filter};
use crate::yaml;

/// The fields of a type, each with its own type if that has fields.
type Fields = BTreeMap<String, Option<String>>;

static TYPES: LazyLock<BTreeMap<String, Fields>> =
    LazyLock::new(|| yaml::from_str(include_str!("v1.yaml")).expect("a test reads this file"));

/// Returns a message without the fields that version 1 lacks. A message of a newer type stays whole.
pub(super) fn convert<T: Serialize + JsonSchema>(message: &T) -> serde_json::Result<Value> {
    let mut value = serde_json::to_value(message)?;
    restrict(&mut value, &T::schema_name());
    Ok(value)
}

fn restrict(value: &mut Value, type_name: &str) {
    match (value, type_name.strip_prefix("map of "), TYPES.get(type_name)) {
        (Value::Array(items), ..) => items.iter_mut().for_each(|item| restrict(item, type_name)),
        (Value::Object(map), Some(inner), _) => map.values_mut().for_each(|item| restrict(item, inner)),
        (Value::Object(object), None, Some(fields)) => object.retain(|name, field| {
            if let Some(Some(inner)) = fields.get(name) {
                restrict(field, inner);
            }
            fields.contains_key(name)
        }),
        _ => {}
    }
}

/// Returns a placement with the filters of versions 1 and 2. The log and the deploy branch have only those.
pub fn write_filters(mut placement: ComponentPlacement) -> ComponentPlacement {
    use Filter::*;
    let refusals = placement.others.iter_mut().filter_map(|other| Some(&mut other.refused.as_mut()?.filter));
    for filter in refusals.chain(placement.binding.iter_mut().map(|binding| &mut binding.filter)) {
        match filter {
            Data | Caution | Finished => *filter = Colocation,
            Outbound => *filter = Latency,
            Kind | Class | Quota => *filter = Capacity,
            Tier | Selector | Taint | Residency | Cordon | Lease | Failed | Capacity | Colocation
            | Separation | Latency | Reserve | Limit => {}
        }
    }
    placement
}

/// Finds newer filters in a stored placement or one of an older lead. Only their messages tell them apart there.
pub fn read_filters(mut placement: ComponentPlacement) -> ComponentPlacement {
    for refusal in placement.others.iter_mut().filter_map(|other| other.refused.as_mut()) {
        let begins = |text: &str| refusal.message.starts_with(text);
        refusal.filter = match refusal.filter {
            Filter::Colocation if begins("its data is on") => Filter::Data,
            Filter::Colocation if begins("it does not move for a better score") => Filter::Caution,
            Filter::Capacity if begins("has no kind ") => Filter::Kind,
            Filter::Capacity if begins("has no ") && refusal.message.contains("Class") => Filter::Class,
            Filter::Capacity if begins("has a ResourceQuota") => Filter::Quota,
            other => other,
        };
    }
    placement
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::api::*;
    use crate::documents::snapshot::Brake;
    use crate::{Placement, Snapshot};

    #[test]
    fn new_fields_are_left_out_at_every_depth() {
        let cluster =
            json!({"seq": 1, "details": {}, "nodes": [{"name": "n", "later": 1, "labels": {"later": "x"}}]});
        let mut snapshot = json!({"spec": {"finished": {}, "clusters": {"details": cluster}}});
        restrict(&mut snapshot, "Snapshot");
        let cluster = json!({"seq": 1, "nodes": [{"name": "n", "labels": {"later": "x"}}]});
        assert_eq!(snapshot, json!({"spec": {"clusters": {"details": cluster}}}));
    }

    #[test]
    fn the_messages_of_version_1_keep_their_names() {
        for name in [
            Registration::schema_name(),
            Heartbeat::schema_name(),
            Report::schema_name(),
            Grant::schema_name(),
            ReleaseFolder::schema_name(),
            Neighbours::schema_name(),
            Recovered::schema_name(),
            Snapshot::schema_name(),
            Placement::schema_name(),
            ApplicationView::schema_name(),
            Brake::schema_name(),
            ClusterView::schema_name(),
            Decision::schema_name(),
            Event::schema_name(),
            NodeView::schema_name(),
            PlacementView::schema_name(),
            RevisionRecord::schema_name(),
            StateHash::schema_name(),
        ] {
            assert!(TYPES.contains_key(&*name), "{name} needs `schemars(rename)`");
        }
    }
}
