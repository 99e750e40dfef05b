//! The level of the Pod Security Standards in the namespaces that the agent makes.
//!
//! A manifest can raise the level of the agent's configuration, but only that of a trusted application can lower it. A namespace that is
//! below it already stays so, because its pods could not be replaced otherwise.

use std::collections::BTreeSet;

use qonnect_schema::documents::tenant::PodSecurity;
use qonnect_schema::folder::{self, Desired};
use qonnect_schema::layout::POD_SECURITY;
use serde::Deserialize as _;
use serde_json::Value;

use crate::account::how_to_trust;
use crate::conflict::is_forced;
use crate::ownership::applies_label;

#[derive(Debug, Clone, Default)]
pub struct Floor {
    /// `None`: the manifests and the cluster decide.
    pub level: Option<PodSecurity>,
    pub trusted: BTreeSet<String>,
}

impl Floor {
    /// Returns a namespace with the label that it has to get; `None` if its manifest is right as it is.
    pub fn labelled(&self, desired: &Desired, live: Option<&Value>) -> Option<Desired> {
        let mut manifest = desired.object();
        let level = self.level_for(&desired.owner.application, &manifest, live)?;
        manifest["metadata"]["labels"][POD_SECURITY] = level.level().into();
        Some(Desired { body: folder::body(&manifest), ..desired.clone() })
    }

    fn level_for(&self, application: &str, manifest: &Value, live: Option<&Value>) -> Option<PodSecurity> {
        let floor = self.level?;
        let lowest = live.map_or(floor, |live| enforced(live).min(floor));
        match label(manifest) {
            // An apply without the label would remove it, unless a person has set it and the manifest does not take that over.
            Value::Null => {
                let is_ours = |live| applies_label(live, POD_SECURITY) || is_forced(manifest);
                live.is_none_or(is_ours).then_some(lowest)
            }
            _ => (named(manifest)? < lowest && !self.trusted.contains(application)).then_some(lowest),
        }
    }

    /// Returns whether the manifest of a namespace uses the trust in its application to go below the floor.
    pub fn is_lowered_by(&self, application: &str, manifest: &Value) -> bool {
        let levels = named(manifest).zip(self.level);
        self.trusted.contains(application) && levels.is_some_and(|(asked, floor)| asked < floor)
    }

    /// Returns a warning if a namespace is below the floor, or if the floor has overruled its manifest.
    pub fn warning(&self, application: &str, manifest: &Value, live: &Value) -> Option<String> {
        let floor = self.level.filter(|_| !self.trusted.contains(application))?;
        let (name, enforced) = (live["metadata"]["name"].as_str()?, enforced(live));
        let problem = match named(manifest) {
            Some(asked) if asked >= floor => return None,
            Some(asked) if asked < enforced => {
                format!("enforces `{}`, although its manifest asks for `{}`", enforced.level(), asked.level())
            }
            _ if enforced < floor => {
                format!("goes on to admit `{}` pods, but a new one would not", enforced.level())
            }
            _ => return None,
        };
        Some(format!(
            "the namespace {name} {problem}: `podSecurity` of this cluster's agent is `{floor}`. Give its \
             manifest the label {POD_SECURITY}={floor}. If the pods need more, {}",
            how_to_trust(application),
            floor = floor.level(),
        ))
    }
}

fn label(namespace: &Value) -> &Value {
    &namespace["metadata"]["labels"][POD_SECURITY]
}

fn named(namespace: &Value) -> Option<PodSecurity> {
    PodSecurity::deserialize(label(namespace)).ok()
}

/// Without the label, Kubernetes admits every pod by default.
fn enforced(namespace: &Value) -> PodSecurity {
    named(namespace).unwrap_or(PodSecurity::Privileged)
}

#[cfg(test)]
mod tests {
    use PodSecurity::{Baseline, Privileged, Restricted};
    use serde_json::json;

    use super::*;

    fn floor() -> Floor {
        Floor { level: Some(Baseline), trusted: ["cni".into()].into() }
    }

    fn namespace(level: Option<PodSecurity>, manager: &str) -> Value {
        let fields = json!({"f:metadata": {"f:labels": {format!("f:{POD_SECURITY}"): {}}}});
        let managers = json!([{"manager": manager, "operation": "Apply", "fieldsV1": fields}]);
        json!({"metadata": {"name": "shop", "labels": {POD_SECURITY: level}, "managedFields": managers}})
    }

    #[test]
    fn only_a_trusted_application_lowers_the_level() {
        for (application, asked, live, level) in [
            ("shop", None, None, Some(Baseline)),
            ("shop", Some(Privileged), None, Some(Baseline)),
            ("shop", Some(Restricted), None, None),
            ("shop", Some(Privileged), Some((Restricted, "qonnect")), Some(Baseline)),
            ("shop", None, Some((Restricted, "qonnect")), Some(Baseline)),
            ("shop", None, Some((Restricted, "kubectl")), None),
            ("shop", Some(Privileged), Some((Privileged, "qonnect")), None),
            ("cni", Some(Privileged), None, None),
            ("cni", None, None, Some(Baseline)),
        ] {
            let live = live.map(|(level, manager)| namespace(Some(level), manager));
            let found = floor().level_for(application, &namespace(asked, ""), live.as_ref());
            assert_eq!(found, level, "{application} asks for {asked:?} in {live:?}");
        }
    }

    #[test]
    fn a_manifest_that_takes_over_a_namespace_does_not_remove_its_label() {
        let forced = json!({"metadata": {"annotations": {"qonnect.io/force": "enabled"}}});
        let live = namespace(Some(Restricted), "kubectl");
        assert_eq!(floor().level_for("shop", &forced, Some(&live)), Some(Baseline));
    }

    #[test]
    fn an_overruled_manifest_and_a_namespace_below_the_floor_cause_warnings() {
        let warning = |application, asked, live| {
            floor().warning(application, &namespace(asked, ""), &namespace(live, "")).unwrap_or_default()
        };
        assert!(warning("shop", Some(Privileged), Some(Baseline)).contains("asks for `privileged`"));
        assert!(warning("shop", Some(Privileged), Some(Privileged)).contains("goes on to admit"));
        assert!(warning("shop", None, None).contains("--trust shop"));
        assert_eq!(warning("shop", None, Some(Baseline)), "");
        assert_eq!(warning("shop", Some(Restricted), Some(Privileged)), "", "it is about to be raised");
        assert_eq!(warning("cni", Some(Privileged), Some(Privileged)), "");
    }
}
