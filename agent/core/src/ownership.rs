//! Decides who owns which fields of an object, by its `metadata.managedFields`.
//!
//! The manifest owns the fields that it names. If a controller owns one of them, as an autoscaler owns the replicas of a
//! Deployment, the controller keeps it and the other fields are applied. Changes by users, as with `kubectl`, are reverted.

use serde_json::{Map, Value, json};

use crate::conflict::{self, Conflict};

/// The field manager of our server-side apply.
pub const FIELD_MANAGER: &str = "qonnect";

/// Prefixes of the field managers of programs with which users change objects by hand. Programs that do not set a field
/// manager appear as `unknown` or with an empty name.
const BY_HAND: [&str; 6] = ["kubectl", "k9s", "Mozilla", "node-fetch", "before-first-apply", "unknown"];

/// The field that autoscalers change, as the API server writes it in a conflict.
pub const REPLICAS: &str = ".spec.replicas";

/// Returns true if a field manager is a program for users, and no controller.
pub fn is_by_hand(manager: &str) -> bool {
    manager.is_empty() || BY_HAND.iter().any(|name| manager.starts_with(name))
}

fn managers(object: &Value) -> impl Iterator<Item = &Value> {
    object["metadata"]["managedFields"].as_array().into_iter().flatten()
}

/// Returns the field manager that changed an object last, besides the agent.
pub fn last_manager(object: &Value) -> Option<&str> {
    // Controllers write the status through its subresource. That is no change of the object.
    let others =
        managers(object).filter(|entry| entry["manager"] != FIELD_MANAGER && entry["subresource"].is_null());
    others.max_by_key(|entry| entry["time"].as_str())?["manager"].as_str()
}

/// Returns true if the agent has applied this object before, so that it does not belong to others.
pub fn is_applied_by_us(object: &Value) -> bool {
    managers(object).any(is_our_apply)
}

fn is_our_apply(entry: &Value) -> bool {
    entry["manager"] == FIELD_MANAGER && entry["operation"] == "Apply"
}

/// Returns true if the agent's last apply has set this label, so that an apply without it would remove it.
pub fn applies_label(object: &Value, label: &str) -> bool {
    let has_label =
        |entry: &Value| !entry["fieldsV1"]["f:metadata"]["f:labels"][format!("f:{label}")].is_null();
    managers(object).any(|entry| is_our_apply(entry) && has_label(entry))
}

/// How to resolve conflicts with other field managers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Resolution {
    /// The fields that controllers own. They are not applied.
    pub leave: Vec<Conflict>,
    /// Users have changed the other fields by hand. The manifest takes them back.
    pub take: bool,
}

/// Decides how to resolve the conflicts of an apply; `None` if a user has to decide.
///
/// `scaled` means that an autoscaler scales the object, also if another manager wrote its replicas last.
pub fn resolve(conflicts: &[Conflict], live: &Value, scaled: bool) -> Option<Resolution> {
    if conflicts.is_empty() || !is_applied_by_us(live) {
        return None;
    }
    // What the agent has patched conflicts with what it applies, although the manager has the same name.
    let is_controller = |manager: &str| manager != FIELD_MANAGER && !is_by_hand(manager);
    let stays =
        |conflict: &&Conflict| is_controller(&conflict.manager) || (scaled && conflict.field == REPLICAS);
    let leave: Vec<Conflict> = conflicts.iter().filter(stays).cloned().collect();
    let take = leave.len() < conflicts.len();
    Some(Resolution { leave, take })
}

/// Returns a manifest without the fields that other managers keep.
pub fn without(mut object: Value, fields: &[Conflict]) -> Value {
    for conflict in fields {
        conflict::remove(&mut object, &conflict.field);
    }
    object
}

/// Returns `managedFields` in which the agent owns all fields that users have set by hand. The next apply then removes those
/// that the manifest lacks. Returns `None` if there are no such fields.
///
/// The status belongs to controllers and is never taken over.
pub fn taken_over(live: &Value) -> Option<Vec<Value>> {
    let by_hand = |entry: &&Value| {
        is_by_hand(entry["manager"].as_str().unwrap_or_default()) && entry["subresource"].is_null()
    };
    let (taken, mut others): (Vec<&Value>, Vec<&Value>) = managers(live).partition(by_hand);
    if taken.is_empty() {
        return None;
    }
    let ours = |entry: &&Value| is_our_apply(entry) && entry["subresource"].is_null();
    let mut fields = Map::new();
    for entry in others.iter().filter(|entry| ours(entry)).chain(&taken) {
        unite(&mut fields, &entry["fieldsV1"]);
    }
    others.retain(|entry| !ours(entry));
    let newest = taken.iter().max_by_key(|entry| entry["time"].as_str())?;
    let entry = json!({
        "manager": FIELD_MANAGER, "operation": "Apply", "apiVersion": newest["apiVersion"], "time": newest["time"],
        "fieldsType": "FieldsV1", "fieldsV1": fields,
    });
    Some(others.into_iter().cloned().chain([entry]).collect())
}

/// Adds the fields of one `fieldsV1` to another.
fn unite(into: &mut Map<String, Value>, more: &Value) {
    for (name, below) in more.as_object().into_iter().flatten() {
        let slot = into.entry(name.clone()).or_insert_with(|| json!({}));
        if let Value::Object(slot) = slot {
            unite(slot, below);
        }
    }
}

/// Returns true if one manager owns a list as a whole, such as the subjects of a RoleBinding, so that others cannot add items.
///
/// `path` consists of the names of fields, and of positions in the lists of `live`.
pub fn is_atomic(live: &Value, path: &[String]) -> bool {
    managers(live).any(|entry| is_leaf(&entry["fieldsV1"], live, path))
}

/// Returns true if a user changed a field by hand. `pointer` is its JSON pointer in the live object.
pub fn is_changed_by_hand(live: &Value, pointer: &str) -> bool {
    let path: Vec<String> = qonnect_schema::pointer::steps(pointer).collect();
    let mut by_hand =
        managers(live).filter(|entry| is_by_hand(entry["manager"].as_str().unwrap_or_default()));
    by_hand.any(|entry| (0..=path.len()).any(|end| is_leaf(&entry["fieldsV1"], live, &path[..end])))
}

/// Returns true if `fields`, a part of `fieldsV1`, has no more specific field than the one at `path`.
fn is_leaf(fields: &Value, live: &Value, path: &[String]) -> bool {
    let Some((name, rest)) = path.split_first() else {
        return fields.as_object().is_some_and(Map::is_empty);
    };
    match live {
        Value::Array(items) => {
            let Some(item) = name.parse().ok().and_then(|at: usize| items.get(at)) else { return false };
            let mut below = fields.as_object().into_iter().flatten();
            below.any(|(key, below)| is_key_of(key, item) && is_leaf(below, item, rest))
        }
        _ => is_leaf(&fields[format!("f:{name}")], &live[name.as_str()], rest),
    }
}

/// Returns true if a key of `fieldsV1`, such as `k:{"name":"web"}`, means this item of a list.
fn is_key_of(key: &str, item: &Value) -> bool {
    let keys = key.strip_prefix("k:").and_then(|keys| serde_json::from_str::<Map<String, Value>>(keys).ok());
    keys.is_some_and(|keys| keys.iter().all(|(name, value)| item.get(name) == Some(value)))
}

/// Returns the keys of a live Secret that the earlier manifest had, the new one lacks, and no manager owns. An apply of
/// `stringData` leaves keys without an owner.
pub fn orphaned_keys(before: &Value, desired: &Value, live: &Value) -> Vec<String> {
    let owned =
        |key: &str| managers(live).any(|entry| !entry["fieldsV1"]["f:data"][format!("f:{key}")].is_null());
    let keys = before["data"].as_object().into_iter().flat_map(Map::keys);
    keys.filter(|key| {
        desired["data"].get(key.as_str()).is_none() && live["data"].get(key.as_str()).is_some() && !owned(key)
    })
    .cloned()
    .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entry(manager: &str, operation: &str, fields: Value) -> Value {
        json!({"manager": manager, "operation": operation, "apiVersion": "apps/v1", "time": "2026-01-01T00:00:00Z",
            "fieldsType": "FieldsV1", "fieldsV1": fields})
    }

    fn live(entries: Vec<Value>) -> Value {
        json!({"metadata": {"managedFields": entries}, "subjects": [{"name": "a"}, {"name": "b"}],
            "spec": {"containers": [{"name": "x"}, {"name": "web", "rules": [1]}]}})
    }

    fn conflict(manager: &str, field: &str) -> Conflict {
        Conflict { manager: manager.into(), field: field.into() }
    }

    #[test]
    fn controllers_keep_their_fields_and_users_do_not() {
        let ours = live(vec![entry("qonnect", "Apply", json!({}))]);
        let (scaler, edit) = (conflict("hpa", ".spec.replicas"), conflict("kubectl-edit", ".spec.paused"));
        let both = resolve(&[scaler.clone(), edit.clone()], &ours, false).unwrap();
        assert_eq!(both, Resolution { leave: vec![scaler], take: true });
        assert_eq!(
            resolve(std::slice::from_ref(&edit), &ours, false).unwrap(),
            Resolution { leave: vec![], take: true }
        );
        let by_hand = conflict("kubectl", ".spec.replicas");
        assert!(resolve(std::slice::from_ref(&by_hand), &ours, false).unwrap().leave.is_empty());
        let autoscaled = resolve(std::slice::from_ref(&by_hand), &ours, true).unwrap();
        assert_eq!(autoscaled, Resolution { leave: vec![by_hand], take: false });
        let theirs = live(vec![entry("kubectl", "Update", json!({}))]);
        assert_eq!(resolve(&[edit], &theirs, false), None, "the agent never applied it");
        assert_eq!(resolve(&[], &ours, false), None);
    }

    #[test]
    fn fields_set_by_hand_are_taken_over_except_for_the_status() {
        let mut status = entry("kubectl", "Update", json!({"f:status": {}}));
        status["subresource"] = "status".into();
        let object = live(vec![
            entry("kubectl-client-side-apply", "Update", json!({"f:spec": {"f:old": {}}})),
            entry("qonnect", "Apply", json!({"f:spec": {"f:new": {}}})),
            entry("controller", "Update", json!({"f:spec": {"f:theirs": {}}})),
            status.clone(),
        ]);
        let managed = taken_over(&object).unwrap();
        assert_eq!(managed.len(), 3);
        assert_eq!(managed[1], status);
        assert_eq!(managed[2]["fieldsV1"], json!({"f:spec": {"f:new": {}, "f:old": {}}}));
        assert_eq!(taken_over(&live(vec![entry("controller", "Update", json!({}))])), None);
    }

    #[test]
    fn a_list_without_keys_belongs_to_one_manager() {
        let fields = json!({"f:subjects": {}, "f:spec": {"f:containers": {
            "k:{\"name\":\"web\"}": {".": {}, "f:name": {}, "f:rules": {}}}}});
        let object = live(vec![entry("x", "Update", fields)]);
        let path = |names: &[&str]| names.iter().map(ToString::to_string).collect::<Vec<_>>();
        assert!(is_atomic(&object, &path(&["subjects"])));
        assert!(!is_atomic(&object, &path(&["spec", "containers"])));
        assert!(is_atomic(&object, &path(&["spec", "containers", "1", "rules"])));
        assert!(!is_atomic(&object, &path(&["spec", "containers", "0", "rules"])));
        assert!(!is_atomic(&object, &path(&["metadata"])));
    }

    #[test]
    fn fields_that_users_changed_are_found_by_their_pointers() {
        let fields = json!({"f:subjects": {}, "f:metadata": {"f:labels": {"f:a/b": {}}},
            "f:spec": {"f:containers": {"k:{\"name\":\"web\"}": {"f:image": {}}}}});
        let by_hand = live(vec![entry("kubectl-edit", "Update", fields.clone())]);
        for (pointer, changed) in [
            ("/subjects/0/name", true),
            ("/metadata/labels/a~1b", true),
            ("/spec/containers/1/image", true),
            ("/spec/containers/0/image", false),
            ("/spec/replicas", false),
        ] {
            assert_eq!(is_changed_by_hand(&by_hand, pointer), changed, "{pointer}");
        }
        assert!(!is_changed_by_hand(&live(vec![entry("injector", "Update", fields)]), "/subjects"));
    }

    #[test]
    fn keys_without_an_owner_are_found() {
        let data = |keys: &[&str]| json!({"data": keys.iter().map(|key| (key.to_string(), json!("eA=="))).collect::<Map<_, _>>()});
        let mut live = data(&["old", "new", "theirs"]);
        live["metadata"]["managedFields"] =
            json!([entry("x", "Update", json!({"f:data": {"f:theirs": {}}}))]);
        assert_eq!(orphaned_keys(&data(&["old", "theirs", "gone"]), &data(&["new"]), &live), ["old"]);
    }
}
