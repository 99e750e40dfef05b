//! What a pod requires of its node, beside resources: node selector, required node affinity, tolerations, and the rules between pods.

use serde_json::Value;

use super::Unfit;
use super::labels::{Labels, OS, Requirement};
use super::pods::{self, PodRule};
use super::taints::{self, NOT_READY, UNREACHABLE, UNSCHEDULABLE};
use crate::documents::cluster::{Taint, TaintEffect};
use crate::documents::component::{Toleration, TolerationOperator};
use crate::documents::snapshot::Resources;

/// The rules by which the pods of a workload choose their nodes. Most pods have none.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct NodeRules {
    /// A node must meet all of these.
    all: Vec<Requirement>,
    /// For each affinity, a node must match one term. There is one of the pod itself, and one of each volume.
    affinities: Vec<Terms>,
    /// The tolerations, except those for nodes that are not ready: no plan uses such a node.
    tolerations: Vec<Toleration>,
    /// The extended resources that the pods request, if any cluster adds tolerations for them.
    extended: Vec<String>,
    /// The rules between the pods of the workload.
    pub between: Vec<PodRule>,
}

/// The terms of a node affinity. A node matches a term if it meets all requirements of that term.
type Terms = Vec<Vec<Requirement>>;

impl NodeRules {
    /// Reads the rules of a pod template, or of a pod.
    pub fn of(template: &Value) -> Self {
        Self { between: pods::rules(template), ..Self::of_node(&template["spec"]) }
    }

    /// Reads the rules of a pod for a single node. `pod` is its `spec`.
    pub(super) fn of_node(pod: &Value) -> Self {
        let text = |value: &Value| value.as_str().map(str::to_owned);
        let selector = pod["nodeSelector"].as_object().into_iter().flatten();
        let mut all: Vec<Requirement> =
            selector.map(|(key, value)| Requirement::label(key, text(value).unwrap_or_default())).collect();
        all.extend(text(&pod["nodeName"]).map(Requirement::name));
        // The scheduler ignores this field, but a kubelet of another system refuses the pod.
        all.extend(text(&pod["os"]["name"]).map(|os| Requirement::label(OS, os)));
        all.sort();
        all.dedup();
        let required = &pod["affinity"]["nodeAffinity"]["requiredDuringSchedulingIgnoredDuringExecution"];
        let affinities = terms(required).into_iter().collect();
        let mut tolerations: Vec<Toleration> =
            pod["tolerations"].as_array().into_iter().flatten().filter_map(toleration).collect();
        tolerations.sort();
        tolerations.dedup();
        Self { all, affinities, tolerations, extended: Vec::new(), between: Vec::new() }
    }

    /// Adds the node affinity of a PersistentVolume that the pods mount.
    pub fn mount(&mut self, volume: &Value) {
        self.affinities.extend(terms(&volume["spec"]["nodeAffinity"]["required"]));
        self.affinities.sort();
        self.affinities.dedup();
    }

    /// Notes the extended resources that the pods request, for [`Self::not_admitted`].
    pub fn request(&mut self, pod: &Resources) {
        let requested = pod.extended.iter().filter(|(name, amount)| name.contains('/') && **amount > 0);
        self.extended = requested.map(|(name, _)| name.clone()).collect();
    }

    /// Returns the taints for which the admission plugin ExtendedResourceToleration adds no toleration to the pods.
    pub fn not_admitted(&self, taints: &[Taint]) -> Vec<Taint> {
        let stays =
            |taint: &&Taint| taint.effect != TaintEffect::NoSchedule || !self.extended.contains(&taint.key);
        taints.iter().filter(stays).cloned().collect()
    }

    /// Returns whether the pods take any node with enough resources and without taints, and no other.
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// Returns whether the pods may run on nodes that other pods may not.
    pub fn has_tolerations(&self) -> bool {
        !self.tolerations.is_empty() || !self.extended.is_empty()
    }

    /// Returns whether the pods must leave out nodes that other pods may use.
    pub fn has_requirements(&self) -> bool {
        !self.all.is_empty() || !self.affinities.is_empty() || !self.between.is_empty()
    }

    /// Returns whether pods that run on a node with these taints may stay there.
    pub fn stay(&self, taints: &[Taint]) -> bool {
        let mut evicting = taints.iter().filter(|taint| taint.effect == TaintEffect::NoExecute);
        evicting.all(|taint| taints::tolerates(&self.tolerations, taint))
    }

    /// Returns whether a node takes a new pod, or the first reason against it. Resources and the rules between pods are not considered.
    pub fn check(&self, taints: &[Taint], labels: &Labels<'_>) -> Result<(), Unfit> {
        if let Some(taint) = taints.iter().find(|taint| !taints::tolerates(&self.tolerations, taint)) {
            return Err(match taint.key == UNSCHEDULABLE {
                true => Unfit::Unschedulable,
                false => Unfit::Taint(taint.clone()),
            });
        }
        if let Some(unmet) = self.all.iter().find(|one| !one.is_met(labels)) {
            return Err(Unfit::Labels(unmet.to_string()));
        }
        let matches = |term: &Vec<Requirement>| term.iter().all(|one| one.is_met(labels));
        match self.affinities.iter().find(|terms| !terms.iter().any(matches)) {
            Some(terms) => Err(Unfit::Labels(told(terms))),
            None => Ok(()),
        }
    }

    /// Returns whether a node meets the node selector and the node affinity.
    pub fn select(&self, labels: &Labels<'_>) -> bool {
        self.check(&[], labels).is_ok()
    }
}

/// Reads the terms of a node selector, if there is one.
fn terms(selector: &Value) -> Option<Terms> {
    let terms = selector["nodeSelectorTerms"].as_array()?.iter().map(|term| {
        let of = |name: &str| term[name].as_array().into_iter().flatten();
        let labels = of("matchExpressions").map(|one| Requirement::of(one, false));
        labels.chain(of("matchFields").map(|one| Requirement::of(one, true))).collect::<Vec<_>>()
    });
    // A term without requirements matches no node.
    Some(terms.filter(|term| !term.is_empty()).collect())
}

/// Reads a toleration; `None` if it never makes a difference to a plan.
fn toleration(value: &Value) -> Option<Toleration> {
    let text = |name: &str| value[name].as_str().filter(|text| !text.is_empty()).map(str::to_owned);
    let effect = match value["effect"].as_str() {
        None | Some("") => None,
        Some("NoSchedule") => Some(TaintEffect::NoSchedule),
        Some("NoExecute") => Some(TaintEffect::NoExecute),
        Some(_) => return None,
    };
    let key = text("key");
    // The API server adds these two to each pod.
    if let Some(NOT_READY | UNREACHABLE) = key.as_deref() {
        return None;
    }
    let operator = match value["operator"].as_str() {
        Some("Exists") => TolerationOperator::Exists,
        None | Some("" | "Equal") => TolerationOperator::Equal,
        Some(_) => return None,
    };
    Some(Toleration { key, operator, value: text("value"), effect })
}

/// Returns the terms of a node affinity as text.
fn told(terms: &[Vec<Requirement>]) -> String {
    let term = |term: &Vec<Requirement>| {
        let all: Vec<String> = term.iter().map(ToString::to_string).collect();
        all.join(" and ")
    };
    match terms {
        [] => "an empty node affinity".into(),
        terms => terms.iter().map(term).collect::<Vec<_>>().join(", or "),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::documents::snapshot::Node;

    fn node(labels: &[(&str, &str)]) -> Node {
        let labels = labels.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned()));
        Node { name: "n1".into(), ready: true, labels: labels.collect(), ..Node::default() }
    }

    fn affinity(terms: Value) -> NodeRules {
        let required =
            json!({"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": terms}});
        NodeRules::of_node(&json!({"affinity": {"nodeAffinity": required}}))
    }

    #[test]
    fn each_operator_compares_as_in_kubernetes() {
        let node = node(&[("disk", "nvme"), ("cores", "8")]);
        for (key, operator, values, expected) in [
            ("disk", "In", json!(["ssd", "nvme"]), None),
            ("disk", "In", json!(["ssd"]), Some("disk=ssd")),
            ("disk", "NotIn", json!(["ssd"]), None),
            ("absent", "NotIn", json!(["ssd"]), None),
            ("disk", "NotIn", json!(["nvme", "a"]), Some("disk notin (nvme, a)")),
            ("disk", "Exists", json!([]), None),
            ("absent", "Exists", json!([]), Some("absent")),
            ("absent", "DoesNotExist", json!([]), None),
            ("disk", "DoesNotExist", json!([]), Some("!disk")),
            ("cores", "Gt", json!(["7"]), None),
            ("cores", "Gt", json!(["8"]), Some("cores>8")),
            ("cores", "Lt", json!(["8"]), Some("cores<8")),
            ("disk", "Lt", json!(["8"]), Some("disk<8")),
            ("cores", "Gt", json!(["many"]), Some("the invalid requirement for cores")),
        ] {
            let rules = affinity(
                json!([{"matchExpressions": [{"key": key, "operator": operator, "values": values}]}]),
            );
            let found = rules.check(&[], &Labels::all(&node)).err();
            assert_eq!(found, expected.map(|text| Unfit::Labels(text.into())), "{key} {operator} {values}");
        }
    }

    #[test]
    fn one_term_must_match_as_a_whole() {
        let node = node(&[("disk", "nvme")]);
        let has = |key: &str| json!({"key": key, "operator": "Exists"});
        let named = |name: &str| json!({"key": "metadata.name", "operator": "In", "values": [name]});
        for (terms, matches) in [
            (json!([{"matchExpressions": [has("disk"), has("gpu")]}]), false),
            (json!([{"matchExpressions": [has("gpu")]}, {"matchExpressions": [has("disk")]}]), true),
            (json!([{"matchFields": [named("n1")], "matchExpressions": [has("disk")]}]), true),
            (json!([{"matchFields": [named("n2")]}]), false),
            (json!([{}]), false),
        ] {
            assert_eq!(affinity(terms.clone()).select(&Labels::all(&node)), matches, "{terms}");
        }
    }

    #[test]
    fn labels_that_are_not_reported_refuse_nothing() {
        let node = node(&[("disk", "nvme")]);
        let rules = |key: &str| NodeRules::of_node(&json!({"nodeSelector": {key: "x"}}));
        assert!(rules("rack").select(&Labels::some(&node)));
        assert!(!rules("rack").select(&Labels::all(&node)));
        assert!(!rules("disk").select(&Labels::some(&node)), "the value is known");
    }

    #[test]
    fn former_names_of_labels_and_the_system_of_a_pod_count() {
        let node = node(&[("kubernetes.io/os", "linux"), ("kubernetes.io/arch", "arm64")]);
        let select = |pod: Value| NodeRules::of_node(&pod).select(&Labels::all(&node));
        assert!(select(json!({"nodeSelector": {"beta.kubernetes.io/os": "linux"}})));
        assert!(!select(json!({"nodeSelector": {"beta.kubernetes.io/arch": "amd64"}})));
        assert!(select(json!({"os": {"name": "linux"}})));
        assert!(!select(json!({"os": {"name": "windows"}})));
    }

    #[test]
    fn pods_without_rules_are_recognised() {
        let not_ready = json!({"key": "node.kubernetes.io/not-ready", "operator": "Exists", "effect": "NoExecute", "tolerationSeconds": 300});
        assert!(NodeRules::of(&json!({"spec": {"containers": [], "tolerations": [not_ready]}})).is_empty());
        let rules = NodeRules::of(&json!({"spec": {"tolerations": [{"key": "gpu", "operator": "Exists"}]}}));
        assert!(rules.has_tolerations() && !rules.has_requirements());
        assert!(rules.stay(&["gpu=a:NoExecute".parse().unwrap(), "b:NoSchedule".parse().unwrap()]));
        assert!(!rules.stay(&["b:NoExecute".parse().unwrap()]));
    }
}
