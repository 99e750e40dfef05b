//! Checks the Kubernetes objects in manifests.

use serde_json::{Map, Value};

use super::findings::{Findings, Origin};
use super::words::{excerpt, quoted};
use crate::layout::{self, label};
use crate::manifest::ObjectId;
use crate::pointer::escape;
use crate::units::Span;

/// The position of an object.
#[derive(Clone, Copy)]
pub(super) struct ObjectPlace<'a> {
    pub(super) origin: Origin<'a>,
    /// The pointer to the object in its document.
    pub(super) pointer: &'a str,
}

impl ObjectPlace<'_> {
    pub(super) fn at(&self, pointer: &str) -> String {
        format!("{}{pointer}", self.pointer)
    }
}

/// An object with its position.
#[derive(Debug)]
pub(super) struct Object {
    /// Once all manifests are read, [`Scopes::check`](super::scope::Scopes::check) sets the namespace that the object gets in a cluster.
    pub(super) id: ObjectId,
    pub(super) component: String,
    /// The position among the manifests of the component.
    pub(super) at: usize,
    pub(super) file: String,
    pub(super) document: usize,
    /// The pointer to the object in the document. Not empty for an item of a `List`.
    pub(super) pointer: String,
}

pub(super) enum Flat {
    One(Value),
    Items(Vec<Value>),
}

/// Splits a list into its items, as kubectl does: a `kind: List`, or one of a single kind, such as a `RoleList`.
pub(super) fn flatten(document: Value, origin: Origin<'_>, findings: &mut Findings) -> Flat {
    let kind = document.get("kind").and_then(Value::as_str).unwrap_or_default();
    let version = document.get("apiVersion").and_then(Value::as_str).unwrap_or_default();
    let is_list = match kind.strip_suffix("List") {
        Some("") => version == "v1",
        Some(item) => {
            let named = document.pointer("/metadata/name").is_some();
            if let Some(Value::Array(items)) = document.get("items").filter(|_| !named) {
                let items = items.iter().map(|one| typed(one, version, item));
                return Flat::Items(items.collect());
            }
            false
        }
        None => false,
    };
    match document {
        Value::Object(mut list) if is_list => match list.remove("items") {
            Some(Value::Array(items)) => Flat::Items(items),
            _ => {
                findings.error(origin, "not-an-object", "", "a List without `items`");
                Flat::Items(Vec::new())
            }
        },
        other => Flat::One(other),
    }
}

/// Returns an item of a list of one kind with its version and kind, which the API server leaves out there.
fn typed(item: &Value, version: &str, kind: &str) -> Value {
    let mut item = item.clone();
    if let Value::Object(fields) = &mut item {
        fields.entry("apiVersion").or_insert_with(|| version.into());
        fields.entry("kind").or_insert_with(|| kind.into());
    }
    item
}

/// Checks an object, and returns its identity if it has one. The namespace is the one in the manifest.
pub(super) fn check(object: &Value, place: ObjectPlace<'_>, findings: &mut Findings) -> Option<ObjectId> {
    let Value::Object(map) = object else {
        findings
            .error(place.origin, "not-an-object", place.at(""), "not a Kubernetes object")
            .help("each document is a map with `apiVersion`, `kind` and `metadata`");
        return None;
    };
    if is_encrypted(object, place, findings) {
        return None;
    }
    let complete = identity_fields(map, place, findings);
    metadata(object, place, findings);
    if !complete {
        return None;
    }
    let id = ObjectId::of(object)?;
    kind(&id, object, place, findings);
    Some(id)
}

/// Reports objects that SOPS has encrypted. They would be applied as they are, because QONNECT does not decrypt them.
fn is_encrypted(object: &Value, place: ObjectPlace<'_>, findings: &mut Findings) -> bool {
    // An operator decrypts objects of this kind in the cluster.
    if object.get("kind").and_then(Value::as_str) == Some("SopsSecret") {
        return false;
    }
    let mut pointer = object.get("sops").filter(|sops| sops.is_object()).map(|_| "/sops".to_owned());
    walk(object, &mut Vec::new(), &mut |steps, text| {
        if pointer.is_none() && text.starts_with("ENC[AES256_GCM,") && text.trim_end().ends_with(']') {
            pointer = Some(steps.iter().map(|step| format!("/{}", escape(step))).collect());
        }
    });
    let Some(pointer) = pointer else { return false };
    let name = object.pointer("/metadata/name").and_then(Value::as_str).unwrap_or_default();
    let message = format!("`{name}` is encrypted by SOPS, and would be applied as the encrypted text");
    findings.error(place.origin, "encrypted", place.at(&pointer), message).help(
        "use a SealedSecret, an ExternalSecret or a SopsSecret, whose controllers decrypt in the cluster, or create it there: \
         `sops decrypt FILE | kubectl apply -f -`",
    );
    true
}

/// Checks that `apiVersion`, `kind` and `metadata.name` are strings without variables.
fn identity_fields(map: &Map<String, Value>, place: ObjectPlace<'_>, findings: &mut Findings) -> bool {
    let mut complete = true;
    let metadata = map.get("metadata");
    let fields = [
        ("apiVersion", "/apiVersion", map.get("apiVersion")),
        ("kind", "/kind", map.get("kind")),
        ("metadata.name", "/metadata/name", metadata.and_then(|metadata| metadata.get("name"))),
        (
            "metadata.namespace",
            "/metadata/namespace",
            metadata.and_then(|metadata| metadata.get("namespace")),
        ),
    ];
    for (field, pointer, value) in fields {
        let mut say = |code: &str, message: String, help: &str| {
            complete = false;
            findings.error(place.origin, code, place.at(pointer), message).help(help);
        };
        match value {
            None if field == "metadata.namespace" => {}
            None if field == "metadata.name"
                && metadata.is_some_and(|it| it.get("generateName").is_some()) =>
            {
                say(
                    "missing-field",
                    "an object with `generateName` has no identity".into(),
                    "give it a `name`",
                );
            }
            None | Some(Value::Null) => {
                let help = "Kubernetes objects have `apiVersion`, `kind` and `metadata.name`";
                say("missing-field", format!("the object has no `{field}`"), help);
            }
            Some(Value::String(text)) if text.is_empty() => {
                say("empty", format!("`{field}` is empty"), "give it a value");
            }
            Some(Value::String(text)) if text.contains("${") => {
                let message = format!(
                    "`{field}` has a variable, but an object must have the same name on every cluster"
                );
                say("variable-in-identity", message, "write a fixed value");
            }
            Some(Value::String(_)) => {}
            Some(other) => {
                let message = format!("`{field}` is {}, expected a text", excerpt(other));
                say("wrong-type", message, "put it in quotes")
            }
        }
    }
    complete
}

/// Checks the metadata for fields that server-side apply refuses, and for labels that QONNECT sets.
fn metadata(object: &Value, place: ObjectPlace<'_>, findings: &mut Findings) {
    for field in ["resourceVersion", "uid", "managedFields", "creationTimestamp", "generation"] {
        let pointer = format!("/metadata/{field}");
        if object.pointer(&pointer).is_some_and(|value| !value.is_null()) {
            findings
                .error(
                    place.origin,
                    "server-field",
                    place.at(&pointer),
                    format!("`{field}` is set by the API server"),
                )
                .at_key()
                .help("remove it: it comes from an export of a running object");
        }
    }
    let limit = format!("/metadata/annotations/{}", escape(layout::READY_WITHIN));
    if let Some(text) = object.pointer(&limit).and_then(Value::as_str)
        && let Err(why) = text.parse::<Span>()
    {
        let message = format!("`{}` is {}: {why}", layout::READY_WITHIN, quoted(text));
        findings
            .error(place.origin, "invalid-value", place.at(&limit), message)
            .help("write a duration, such as `5m`");
    }
    let account = format!("/metadata/annotations/{}", escape(layout::SERVICE_ACCOUNT));
    if object.pointer(&account).is_some() {
        let message = format!("the annotation `{}` is set by QONNECT", layout::SERVICE_ACCOUNT);
        findings
            .error(place.origin, "reserved-annotation", place.at(&account), message)
            .at_key()
            .help("remove it: the `Tenant` of the application names the service account");
    }
    for name in [label::APPLICATION, label::COMPONENT] {
        let at = format!("/metadata/labels/{}", escape(name));
        if object.pointer(&at).is_some() {
            let message = format!("the label `{name}` is set by QONNECT");
            findings
                .warning(place.origin, "reserved-label", place.at(&at), message)
                .at_key()
                .help("remove it");
        }
    }
}

/// Reports kinds that a manifest must not contain.
fn kind(id: &ObjectId, object: &Value, place: ObjectPlace<'_>, findings: &mut Findings) {
    let mut refuse = |message: String, help: &str| {
        findings.error(place.origin, "refused-kind", place.at("/kind"), message).help(help);
    };
    match (id.group.as_str(), id.kind.as_str()) {
        ("kustomize.config.k8s.io", _) => {
            refuse(
                "QONNECT does not run kustomize".into(),
                "use plain manifests, such as the output of `kustomize build`",
            );
        }
        ("qonnect.io", kind) => {
            refuse(format!("`{kind}` is a document of QONNECT, not a Kubernetes object"), "remove it");
        }
        (_, kind) if kind.ends_with("List") && object.get("items").is_some_and(Value::is_array) => {
            let help = "write each item as a separate document, or use `kind: List`";
            refuse(format!("the API server returns a `{kind}`, but does not accept one"), help);
        }
        _ => {}
    }
    retention(id, object, place, findings);
    let secret = id.group.is_empty() && id.kind == "Secret";
    let filled =
        |field: &str| object.get(field).and_then(Value::as_object).is_some_and(|map| !map.is_empty());
    if secret && (filled("data") || filled("stringData")) {
        let message = format!("the Secret `{}` can be read by all users of this repository", id.name);
        findings
            .warning(place.origin, "plain-secret", place.at("/kind"), message)
            .help("use a SealedSecret or an ExternalSecret, or create it in the clusters by other means");
    }
}

/// Warns of a StatefulSet whose claims Kubernetes should delete. QONNECT deletes claims only at the request of a user.
fn retention(id: &ObjectId, object: &Value, place: ObjectPlace<'_>, findings: &mut Findings) {
    if (id.group.as_str(), id.kind.as_str()) != ("apps", "StatefulSet") {
        return;
    }
    for field in ["whenDeleted", "whenScaled"] {
        let pointer = format!("/spec/persistentVolumeClaimRetentionPolicy/{field}");
        if object.pointer(&pointer).and_then(Value::as_str) == Some("Delete") {
            let message =
                format!("`{field}: Delete` would delete data whenever the component moves or shrinks");
            findings.warning(place.origin, "data-kept", place.at(&pointer), message).help(
                "it is applied as `Retain`; `qonnect delete data` deletes claims that were left behind",
            );
        }
    }
}

/// Visits all texts of a value, each with the steps that lead to it.
pub(super) fn walk<'v>(
    value: &'v Value,
    steps: &mut Vec<String>,
    visit: &mut impl FnMut(&[String], &'v str),
) {
    match value {
        Value::String(text) => visit(steps, text),
        Value::Array(items) => {
            for (index, item) in items.iter().enumerate() {
                steps.push(index.to_string());
                walk(item, steps, visit);
                steps.pop();
            }
        }
        Value::Object(map) => {
            for (key, value) in map {
                steps.push(key.clone());
                walk(value, steps, visit);
                steps.pop();
            }
        }
        _ => {}
    }
}
