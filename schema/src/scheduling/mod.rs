//! The rules by which the Kubernetes scheduler chooses a node for a pod.
//!
//! Leads plan with these rules, so that a cluster's scheduler does not refuse what a plan promises. Agents count the requests of pods by
//! them.

use std::fmt;

use serde_json::Value;

use crate::documents::cluster::Taint;
use crate::documents::snapshot::{Node, Resources};

mod labels;
mod pods;
mod quota;
mod requests;
mod rules;
mod taints;

pub use labels::{FORMER_LABELS, HOSTNAME, Labels, OS};
pub use pods::{Kind, PodRule, neighbours, selects_pods};
pub use requests::{amounts, quantity, requests};
pub use rules::NodeRules;
pub use taints::{is_for_state, keeps_new_pods_off, tolerates};

/// The reason why a node takes no such pod.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Unfit {
    /// The node is cordoned.
    Unschedulable,
    /// The pod does not tolerate this taint.
    Taint(Taint),
    /// The node does not meet this part of the node selector or the node affinity.
    Labels(String),
    /// The node has too little left of this resource.
    Resource(String),
}

/// Returns whether the scheduler would bind a pod to a node, or else the first reason against it, in the order of its filters.
///
/// `pod` is the `spec` of a pod or of a pod template. `node.foreign` holds the requests of all pods on the node. `taints` are the taints of
/// the node with the effects `NoSchedule` and `NoExecute`. Pressures and other conditions of the node count as the taints that Kubernetes
/// adds for them.
pub fn fits(pod: &Value, node: &Node, taints: &[Taint]) -> Result<(), Unfit> {
    let rules = NodeRules::of_node(pod);
    let taints = keeps_new_pods_off(node, taints);
    rules.check(&taints, &Labels::all(node))?;
    let (wanted, free) = (requests(pod), node.allocatable.minus(&node.foreign));
    match lacking(&wanted, &free) {
        Some(resource) => Err(Unfit::Resource(resource)),
        None => Ok(()),
    }
}

/// Returns the first resource of which more is wanted than free.
fn lacking(wanted: &Resources, free: &Resources) -> Option<String> {
    let native = [
        ("pods", u64::from(wanted.pods), u64::from(free.pods)),
        ("cpu", wanted.cpu.0, free.cpu.0),
        ("memory", wanted.memory.0, free.memory.0),
        ("ephemeral-storage", wanted.storage.0, free.storage.0),
    ];
    let extended = wanted.extended.iter().map(|(name, wanted)| {
        let free = free.extended.get(name).copied().unwrap_or(0);
        (name.as_str(), *wanted, free)
    });
    let mut all = native.into_iter().chain(extended);
    all.find(|(_, wanted, free)| wanted > free).map(|(name, ..)| name.to_owned())
}

impl Unfit {
    /// Returns the reason of a node that is not ready.
    pub fn not_ready() -> Self {
        Self::Taint(taints::not_ready())
    }

    /// Returns the reason as the end of a sentence about some nodes, such as `has the taint gpu:NoSchedule`.
    pub fn told(&self, nodes: usize) -> String {
        let (has, is, does) = if nodes == 1 { ("has", "is", "does") } else { ("have", "are", "do") };
        match self {
            Self::Unschedulable => format!("{is} unschedulable"),
            Self::Taint(taint) if *taint == taints::not_ready() => format!("{is} not ready"),
            Self::Taint(taint) => match taints::pressure(taint) {
                Some(condition) => format!("{has} {condition}"),
                None => format!("{has} the taint {taint}"),
            },
            Self::Labels(requirement) => format!("{does} not match {requirement}"),
            Self::Resource(resource) => format!("{has} too little {resource} left"),
        }
    }
}

impl fmt::Display for Unfit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.told(1))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::units::{Bytes, Cpu};

    fn node() -> Node {
        let allocatable =
            Resources { cpu: Cpu(4000), memory: Bytes(8 << 30), pods: 110, ..Resources::default() };
        let labels = [("kubernetes.io/arch", "arm64"), ("disk", "nvme"), ("cores", "4")];
        let labels = labels.map(|(key, value)| (key.to_owned(), value.to_owned()));
        Node { name: "n1".into(), ready: true, allocatable, labels: labels.into(), ..Node::default() }
    }

    fn taint(text: &str) -> Taint {
        text.parse().unwrap()
    }

    #[test]
    fn the_first_filter_that_refuses_a_node_is_named() {
        let cordoned = Node { unschedulable: true, ..node() };
        let pressed = Node { pressures: vec!["DiskPressure".into()], ..node() };
        let full = Node { foreign: Resources { cpu: Cpu(3500), ..Resources::default() }, ..node() };
        let pod = json!({"containers": [{"resources": {"requests": {"cpu": 1}}}]});
        let amd64 = json!({"nodeSelector": {"kubernetes.io/arch": "amd64"}, "containers": []});
        let gpu = json!({"containers": [{"resources": {"limits": {"nvidia.com/gpu": 1}}}]});
        let any = json!({"tolerations": [{"operator": "Exists"}], "containers": []});
        for (pod, node, taints, expected) in [
            (&pod, node(), vec![], None),
            (&pod, cordoned.clone(), vec![taint("a:NoSchedule")], Some("is unschedulable")),
            (&any, cordoned, vec![taint("a:NoSchedule")], None),
            (&pod, pressed, vec![], Some("has DiskPressure")),
            (&amd64, node(), vec![taint("a=b:NoExecute")], Some("has the taint a=b:NoExecute")),
            (&amd64, node(), vec![], Some("does not match kubernetes.io/arch=amd64")),
            (&pod, full, vec![], Some("has too little cpu left")),
            (&gpu, node(), vec![], Some("has too little nvidia.com/gpu left")),
        ] {
            let found = fits(pod, &node, &taints).err().map(|unfit| unfit.to_string());
            assert_eq!(found.as_deref(), expected, "{pod}");
        }
    }
}
