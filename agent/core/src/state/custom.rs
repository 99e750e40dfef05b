//! The custom resources of a release, and the operators that define their kinds.

use std::collections::{BTreeMap, BTreeSet};

use qonnect_schema::folder::{Desired, Owner};
use qonnect_schema::kinds;
use qonnect_schema::layout::is_for_all;
use qonnect_schema::manifest::{ObjectId, items};
use serde_json::Value;

#[derive(Debug, Default)]
pub(super) struct CustomResources {
    /// Those with a pod template, whose pods plans count.
    planned: BTreeSet<ObjectId>,
    /// By group and kind: the components that bring its definition and its controller.
    operators: BTreeMap<(String, String), BTreeSet<Owner>>,
    /// By API group: the components that have the rights of its operator. Its definitions may come from elsewhere.
    controllers: BTreeMap<String, BTreeSet<Owner>>,
}

impl CustomResources {
    pub(super) fn of(objects: &[Desired]) -> Self {
        let custom = objects.iter().filter(|desired| desired.id.is_custom());
        let planned = custom.filter(|desired| kinds::pod_template(&desired.object()).is_some());
        let definitions = objects.iter().filter(|desired| desired.id.kind == "CustomResourceDefinition");
        let operators = definitions.filter_map(|desired| {
            Some((kinds::defined(&desired.object())?, operator(&desired.owner, objects)))
        });
        let mut controllers: BTreeMap<String, BTreeSet<Owner>> = BTreeMap::new();
        for role in objects.iter().filter(|desired| desired.id.kind == "ClusterRole") {
            for group in operated_groups(&role.object()) {
                controllers.entry(group.into()).or_default().extend(operator(&role.owner, objects));
            }
        }
        Self {
            planned: planned.map(|desired| desired.id.clone()).collect(),
            operators: operators.collect(),
            controllers,
        }
    }

    pub(super) fn is_planned(&self, id: &ObjectId) -> bool {
        self.planned.contains(id)
    }

    /// Returns whether the release has the definition of an object's kind.
    pub(super) fn defines(&self, id: &ObjectId) -> bool {
        self.operators.contains_key(&(id.group.clone(), id.kind.clone()))
    }

    /// Returns the components that operate an object.
    pub(super) fn operators(&self, id: &ObjectId) -> impl Iterator<Item = &Owner> {
        let kind = id.is_custom().then(|| (id.group.clone(), id.kind.clone()));
        kind.into_iter()
            .flat_map(|kind| [self.operators.get(&kind), self.controllers.get(&kind.0)])
            .flatten()
            .flatten()
    }
}

/// Returns the owner of a definition or a role. If that has no pods, any component of its application may be the controller.
fn operator(definer: &Owner, objects: &[Desired]) -> BTreeSet<Owner> {
    let workloads = objects
        .iter()
        .filter(|desired| desired.owner.application == definer.application && desired.id.runs_pods());
    let mut owners: BTreeSet<Owner> = workloads.map(|desired| desired.owner.clone()).collect();
    if owners.contains(definer) {
        owners.clear();
    }
    owners.insert(definer.clone());
    owners.retain(|owner| !is_for_all(&owner.component));
    owners
}

/// Returns the API groups in which a role may do what only operators do: write a status, or define the kinds that it writes.
pub(super) fn operated_groups(role: &Value) -> impl Iterator<Item = &str> {
    fn words<'a>(rule: &'a Value, field: &str) -> impl Iterator<Item = &'a str> + use<'a> {
        items(&rule[field]).filter_map(Value::as_str)
    }
    let writing = || {
        items(&role["rules"]).filter(|rule| {
            words(rule, "verbs").any(|verb| matches!(verb, "create" | "update" | "patch" | "*"))
        })
    };
    let defines =
        writing().any(|rule| words(rule, "resources").any(|name| name == "customresourcedefinitions"));
    writing()
        .filter(move |rule| {
            defines || words(rule, "resources").any(|name| name == "*" || name.ends_with("/status"))
        })
        .flat_map(|rule| words(rule, "apiGroups"))
}
