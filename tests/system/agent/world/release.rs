//! The files of a release, as leads write them.

use std::collections::BTreeMap;

use qonnect_schema::documents::release::{ReleasedApplication, Removal, RemovalCause};
use qonnect_schema::{layout, yaml};
use serde_json::{Value, json};

use super::Wanted;

/// Adds the labels that leads add. Each file has one object.
pub(super) fn render(wanted: &Wanted) -> BTreeMap<String, String> {
    let mut files = BTreeMap::new();
    for (application, component, objects) in &wanted.components {
        let namespace = json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": application}});
        let path = format!("{application}/{}", layout::NAMESPACE);
        files.insert(path, yaml::to_string(&labelled(namespace, application, None)).unwrap());
        for (at, object) in objects.iter().enumerate() {
            let mut object = labelled(object.clone(), application, Some(component));
            let is_namespaced = object["kind"] != "CustomResourceDefinition" && object["kind"] != "Blueprint";
            if is_namespaced && object["metadata"]["namespace"].is_null() {
                object["metadata"]["namespace"] = (*application).into();
            }
            let path = format!("{application}/{component}/{at:02}.yaml");
            files.insert(path, yaml::to_string(&object).unwrap());
        }
    }
    files
}

fn labelled(mut object: Value, application: &str, component: Option<&str>) -> Value {
    let labels = &mut object["metadata"]["labels"];
    labels[layout::label::MANAGED_BY] = layout::label::QONNECT.into();
    labels[layout::label::APPLICATION] = application.into();
    if let Some(component) = component.filter(|name| !layout::is_for_all(name)) {
        labels[layout::label::COMPONENT] = component.into();
        if object["kind"] == "Deployment" {
            let labels = &mut object["spec"]["template"]["metadata"]["labels"];
            labels[layout::label::APPLICATION] = application.into();
            labels[layout::label::COMPONENT] = component.into();
        }
    }
    object
}

pub(super) fn order(wanted: &Wanted) -> Vec<ReleasedApplication> {
    let mut order: Vec<ReleasedApplication> = Vec::new();
    for (application, component, _) in &wanted.components {
        match order.iter_mut().find(|released| released.application == *application) {
            Some(released) => released.components.push(component.to_string()),
            None => order.push(ReleasedApplication {
                application: application.to_string(),
                namespace: application.to_string(),
                components: vec![component.to_string()],
                depends_on: BTreeMap::new(),
            }),
        }
    }
    order
}

pub(super) fn removal((application, component): &(&str, &str)) -> Removal {
    Removal {
        application: application.to_string(),
        component: component.to_string(),
        cause: RemovalCause::ComponentDeleted,
        intent: "1".into(),
    }
}
