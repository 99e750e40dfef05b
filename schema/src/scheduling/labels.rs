//! The labels of nodes and pods, and single requirements for them.

use std::collections::BTreeMap;
use std::fmt;

use serde_json::Value;

use crate::documents::snapshot::Node;

pub const HOSTNAME: &str = "kubernetes.io/hostname";
pub const OS: &str = "kubernetes.io/os";

/// The names that some labels had before. Kubernetes keeps them equal to the present ones.
pub const FORMER_LABELS: [(&str, &str); 5] = [
    ("beta.kubernetes.io/arch", "kubernetes.io/arch"),
    ("beta.kubernetes.io/instance-type", "node.kubernetes.io/instance-type"),
    ("beta.kubernetes.io/os", OS),
    ("failure-domain.beta.kubernetes.io/region", "topology.kubernetes.io/region"),
    ("failure-domain.beta.kubernetes.io/zone", "topology.kubernetes.io/zone"),
];

/// A requirement for one label, or for the name of a node.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Requirement {
    subject: Subject,
    operator: Operator,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Subject {
    Label(String),
    /// The name of the node.
    Name,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Operator {
    In(Vec<String>),
    NotIn(Vec<String>),
    Exists,
    DoesNotExist,
    Above(i64),
    Below(i64),
    /// The API server refuses the requirement, so no node meets it.
    Invalid,
}

/// The labels of a node, as far as they are known.
#[derive(Debug, Clone, Copy)]
pub struct Labels<'a> {
    name: &'a str,
    labels: &'a BTreeMap<String, String>,
    /// True if the node has no further labels.
    are_all: bool,
}

impl<'a> Labels<'a> {
    /// Returns the labels of a node that has no others.
    pub fn all(node: &'a Node) -> Self {
        Self { name: &node.name, labels: &node.labels, are_all: true }
    }

    /// Returns the labels of a node that may have more. A requirement for a label that is not among these counts as met.
    pub fn some(node: &'a Node) -> Self {
        Self { are_all: false, ..Self::all(node) }
    }

    /// Returns the labels of a pod.
    pub(super) fn of_pod(labels: &'a BTreeMap<String, String>) -> Self {
        Self { name: "", labels, are_all: true }
    }

    /// Returns the value of a label.
    pub fn get(&self, key: &str) -> Option<&'a str> {
        let by = |key: &str| self.labels.get(key).map(String::as_str);
        let former = || FORMER_LABELS.iter().find(|(former, _)| *former == key).and_then(|(_, now)| by(now));
        by(key).or_else(former).or_else(|| (key == HOSTNAME && !self.are_all).then_some(self.name))
    }

    /// Returns whether the node may have a label with an unknown value.
    pub fn may_have(&self, key: &str) -> bool {
        !self.are_all && self.get(key).is_none()
    }
}

impl Requirement {
    /// Requires a label with this value.
    pub(super) fn label(key: &str, value: String) -> Self {
        Self { subject: Subject::Label(key.into()), operator: Operator::In(vec![value]) }
    }

    /// Requires the node with this name.
    pub(super) fn name(name: String) -> Self {
        Self { subject: Subject::Name, operator: Operator::In(vec![name]) }
    }

    /// Reads an entry of `matchExpressions` or `matchFields`.
    pub(super) fn of(value: &Value, is_field: bool) -> Self {
        let values = || {
            let values = value["values"].as_array().into_iter().flatten();
            values.filter_map(|value| value.as_str().map(str::to_owned)).collect::<Vec<_>>()
        };
        let number = || values().first().and_then(|value| value.parse().ok());
        let operator = match value["operator"].as_str() {
            Some("In") => Operator::In(values()),
            Some("NotIn") => Operator::NotIn(values()),
            Some("Exists") => Operator::Exists,
            Some("DoesNotExist") => Operator::DoesNotExist,
            Some("Gt") => number().map_or(Operator::Invalid, Operator::Above),
            Some("Lt") => number().map_or(Operator::Invalid, Operator::Below),
            _ => Operator::Invalid,
        };
        let key = value["key"].as_str().unwrap_or_default();
        let subject = match is_field && key == "metadata.name" {
            true => Subject::Name,
            false => Subject::Label(key.to_owned()),
        };
        Self { subject, operator }
    }

    pub(super) fn is_met(&self, labels: &Labels<'_>) -> bool {
        let found = match &self.subject {
            Subject::Name => Some(labels.name),
            Subject::Label(key) if labels.may_have(key) => return true,
            Subject::Label(key) => labels.get(key),
        };
        let listed = |values: &Vec<String>| found.is_some_and(|found| values.iter().any(|one| one == found));
        let number = || found.and_then(|found| found.parse::<i64>().ok());
        match &self.operator {
            Operator::In(values) => listed(values),
            Operator::NotIn(values) => !listed(values),
            Operator::Exists => found.is_some(),
            Operator::DoesNotExist => found.is_none(),
            Operator::Above(least) => number().is_some_and(|number| number > *least),
            Operator::Below(most) => number().is_some_and(|number| number < *most),
            Operator::Invalid => false,
        }
    }
}

/// As in a label selector of `kubectl`, such as `disk=nvme` or `zone in (a, b)`.
impl fmt::Display for Requirement {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let key = match &self.subject {
            Subject::Label(key) => key,
            Subject::Name => "metadata.name",
        };
        match &self.operator {
            Operator::In(values) if values.len() == 1 => write!(f, "{key}={}", values[0]),
            Operator::In(values) => write!(f, "{key} in ({})", values.join(", ")),
            Operator::NotIn(values) => write!(f, "{key} notin ({})", values.join(", ")),
            Operator::Exists => f.write_str(key),
            Operator::DoesNotExist => write!(f, "!{key}"),
            Operator::Above(least) => write!(f, "{key}>{least}"),
            Operator::Below(most) => write!(f, "{key}<{most}"),
            Operator::Invalid => write!(f, "the invalid requirement for {key}"),
        }
    }
}
