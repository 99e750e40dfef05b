//! What a component needs of its cluster beside nodes, and what an application brings there: kinds, classes, and room in quotas.

use std::collections::{BTreeMap, BTreeSet};

use qonnect_schema::documents::offers::{ClassKind, Quota, is_default_class};
use qonnect_schema::manifest::{ObjectId, items};
use qonnect_schema::scope::is_namespace;
use qonnect_schema::volumes::is_claim;
use qonnect_schema::{hooks, kinds};
use serde_json::Value;

use super::requests::{PodCount, workload};

/// Something that objects need, and that other objects bring.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Need {
    /// The definition of a custom resource.
    Kind {
        group: String,
        kind: String,
    },
    Class(ClassKind, String),
    DefaultStorageClass,
}

/// The needs of one component.
#[derive(Debug, Clone, Default)]
pub(crate) struct Needs {
    /// What its application does not bring.
    pub(crate) of_others: BTreeSet<Need>,
    /// The group and the kind of each object.
    pub(crate) writes: BTreeSet<(String, String)>,
    /// What it uses of quotas, by namespace.
    pub(crate) uses: BTreeMap<String, Quota>,
}

/// What some objects bring to a cluster.
#[derive(Debug, Clone, Default)]
pub(crate) struct Brought {
    pub(crate) named: BTreeSet<Need>,
    /// The API groups of APIServices.
    groups: BTreeSet<String>,
    /// The resources that ClusterRoles may create. Some operators create their definitions and classes when they start.
    creates: BTreeSet<String>,
}

impl Needs {
    /// `own` are the objects of a component that still have to run, `shared` those that accompany it.
    pub(crate) fn of<'a>(
        own: impl Iterator<Item = &'a Value>,
        shared: impl Iterator<Item = &'a Value>,
        namespace: &str,
        brought: &Brought,
    ) -> Self {
        let mut needs = Self::default();
        for (object, is_own) in own.map(|object| (object, true)).chain(shared.map(|object| (object, false))) {
            // The agent itself writes namespaces.
            let Some(id) =
                ObjectId::of(object).filter(|id| !is_namespace(id) && hooks::left_out(object).is_none())
            else {
                continue;
            };
            let claims = claims(&id, object);
            needs.of_others.extend(claims.iter().copied().filter_map(storage_class));
            needs.of_others.extend(route_class(&id, object));
            if id.is_custom() {
                needs.of_others.insert(Need::Kind { group: id.group.clone(), kind: id.kind.clone() });
            }
            if is_own {
                needs.count(if id.namespace.is_empty() { namespace } else { &id.namespace }, object, &claims);
            }
            needs.writes.insert((id.group, id.kind));
        }
        needs.of_others.retain(|need| !brought.may_meet(need));
        needs
    }

    fn count(&mut self, namespace: &str, object: &Value, claims: &[&Value]) {
        let times = match (kinds::pod_template(object), workload(object)) {
            (None, _) => 1,
            (Some(_), None) => 0,
            (Some(template), Some(pods)) => {
                let times = if let PodCount::Replicas(count) = pods.count { u64::from(count) } else { 1 };
                self.uses
                    .entry(namespace.into())
                    .or_default()
                    .count(&Quota::of_pod(&template["spec"]), times);
                times
            }
        };
        for claim in claims {
            self.uses.entry(namespace.into()).or_default().count(&Quota::of_claim(claim), times);
        }
    }
}

impl Brought {
    pub(crate) fn by<'a>(objects: impl Iterator<Item = &'a Value>) -> Self {
        let mut brought = Self::default();
        for object in objects {
            let text = |value: &Value| value.as_str().map(str::to_owned);
            match object["kind"].as_str().unwrap_or_default() {
                "CustomResourceDefinition" => {
                    brought
                        .named
                        .extend(kinds::defined(object).map(|(group, kind)| Need::Kind { group, kind }));
                }
                "APIService" => brought.groups.extend(text(&object["spec"]["group"])),
                "ClusterRole" => {
                    let creates =
                        |rule: &&Value| items(&rule["verbs"]).any(|verb| verb == "create" || verb == "*");
                    let resources =
                        items(&object["rules"]).filter(creates).flat_map(|rule| items(&rule["resources"]));
                    brought.creates.extend(resources.filter_map(text));
                }
                // A claim binds to such a volume although no class of that name exists.
                "PersistentVolume" => {
                    let class = class(ClassKind::Storage, &object["spec"]["storageClassName"]);
                    brought.named.insert(class.unwrap_or(Need::DefaultStorageClass));
                }
                other => {
                    let Some(kind) = ClassKind::ALL.into_iter().find(|kind| kind.kind() == other) else {
                        continue;
                    };
                    brought.named.extend(class(kind, &object["metadata"]["name"]));
                    let is_default = kind == ClassKind::Storage && is_default_class(object);
                    brought.named.extend(is_default.then_some(Need::DefaultStorageClass));
                }
            }
        }
        brought
    }

    fn may_meet(&self, need: &Need) -> bool {
        let creates = |resource: &str| self.creates.contains(resource) || self.creates.contains("*");
        self.named.contains(need)
            || match need {
                Need::Kind { group, .. } => {
                    self.groups.contains(group) || creates("customresourcedefinitions")
                }
                Need::Class(kind, _) => creates(&kind.plural()),
                Need::DefaultStorageClass => creates(&ClassKind::Storage.plural()),
            }
    }
}

/// Returns the `spec` of a claim, or those of the claims that each pod of a workload gets.
fn claims<'a>(id: &ObjectId, object: &'a Value) -> Vec<&'a Value> {
    if is_claim(id) {
        return vec![&object["spec"]];
    }
    let Some(template) = kinds::pod_template(object) else { return Vec::new() };
    let ephemeral =
        items(&template["spec"]["volumes"]).map(|volume| &volume["ephemeral"]["volumeClaimTemplate"]);
    let templates = items(&object["spec"]["volumeClaimTemplates"]).chain(ephemeral);
    templates.map(|template| &template["spec"]).filter(|spec| spec.is_object()).collect()
}

fn storage_class(claim: &Value) -> Option<Need> {
    match &claim["storageClassName"] {
        // It asks for a volume that exists.
        _ if claim["volumeName"].is_string() || claim["selector"].is_object() => None,
        Value::Null => Some(Need::DefaultStorageClass),
        name => class(ClassKind::Storage, name),
    }
}

/// Returns the class of an Ingress or a Gateway. Many controllers take an Ingress that names none.
fn route_class(id: &ObjectId, object: &Value) -> Option<Need> {
    let (kind, field) = match id.kind.as_str() {
        "Ingress" => (ClassKind::Ingress, "ingressClassName"),
        "Gateway" => (ClassKind::Gateway, "gatewayClassName"),
        _ => return None,
    };
    class(kind, &object["spec"][field]).filter(|_| id.group == kind.group())
}

/// A name with a variable differs between clusters, so it is not checked.
fn class(kind: ClassKind, name: &Value) -> Option<Need> {
    let name = name.as_str().filter(|name| !name.is_empty() && !name.contains("${"))?;
    Some(Need::Class(kind, name.to_owned()))
}
