//! Label selectors of clusters, with the meaning that Kubernetes gives them.

use std::borrow::Cow;

use qonnect_schema::Cluster;
use qonnect_schema::documents::application::{ClusterSelector, LabelOperator, LabelRequirement};

/// Labels that every cluster has, without an entry in its document.
const TIER: &str = "qonnect.io/tier";
const REGION: &str = "qonnect.io/region";
pub(crate) const CLUSTER: &str = "qonnect.io/cluster";
/// The name of the cluster once more, for the requirement that keeps a component off the cluster on which it fails.
pub(crate) const FAILS_ON: &str = "qonnect.io/fails-on";

/// Returns the value of a label of a cluster.
pub(crate) fn label<'a>(cluster: &'a Cluster, key: &str) -> Option<&'a str> {
    match key {
        TIER => Some(&cluster.spec.tier),
        REGION => cluster.spec.region.as_deref(),
        CLUSTER | FAILS_ON => Some(cluster.name()),
        _ => cluster.metadata.labels.get(key).map(String::as_str),
    }
}

/// Returns the value of a field of the document of a cluster, for `matchFields`.
fn field<'a>(cluster: &'a Cluster, name: &str) -> Option<&'a str> {
    match name {
        "metadata.name" => Some(cluster.name()),
        "spec.tier" => Some(&cluster.spec.tier),
        "spec.region" => cluster.spec.region.as_deref(),
        _ => None,
    }
}

/// Returns the value of a label of a cluster. `by` is the key of the label, or `tier`, `region` or `cluster`, as in the
/// fields `by` of documents.
pub(crate) fn place<'a>(cluster: &'a Cluster, by: &str) -> Option<&'a str> {
    match by {
        "tier" => label(cluster, TIER),
        "region" => label(cluster, REGION),
        "cluster" => label(cluster, CLUSTER),
        key => label(cluster, key),
    }
}

/// A requirement of a selector that a cluster does not meet, with the value that the cluster has.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Unmet<'a> {
    pub(crate) requirement: Requirement<'a>,
    pub(crate) found: Option<&'a str>,
}

#[derive(Debug, Clone, Copy)]
pub(crate) enum Requirement<'a> {
    Label { key: &'a str, value: &'a str },
    Expression(&'a LabelRequirement),
    Field(&'a LabelRequirement),
}

/// Returns the first requirement of a selector that a cluster does not meet.
pub(crate) fn unmet<'a>(selector: &'a ClusterSelector, cluster: &'a Cluster) -> Option<Unmet<'a>> {
    for (key, value) in &selector.match_labels {
        let found = label(cluster, key);
        if found != Some(value) {
            return Some(Unmet { requirement: Requirement::Label { key, value }, found });
        }
    }
    let labels = selector.match_expressions.iter().map(|one| (one, label(cluster, &one.key), true));
    let fields = selector.match_fields.iter().map(|one| (one, field(cluster, &one.key), false));
    for (requirement, found, is_label) in labels.chain(fields) {
        let listed = || found.is_some_and(|found| requirement.values.iter().any(|value| value == found));
        let met = match requirement.operator {
            LabelOperator::In => listed(),
            LabelOperator::NotIn => !listed(),
            LabelOperator::Exists => found.is_some(),
            LabelOperator::DoesNotExist => found.is_none(),
        };
        if !met {
            let requirement = match is_label {
                true => Requirement::Expression(requirement),
                false => Requirement::Field(requirement),
            };
            return Some(Unmet { requirement, found });
        }
    }
    None
}

impl Unmet<'_> {
    /// Returns the message for people.
    pub(crate) fn message(&self) -> String {
        let (key, wanted): (_, Cow<'_, str>) = match self.requirement {
            Requirement::Label { key, value } => (key, value.into()),
            Requirement::Expression(LabelRequirement { key, operator, values })
            | Requirement::Field(LabelRequirement { key, operator, values }) => {
                let wanted = match operator {
                    LabelOperator::In => format!("one of {}", values.join(", ")),
                    LabelOperator::NotIn => format!("none of {}", values.join(", ")),
                    LabelOperator::Exists => "any value".into(),
                    LabelOperator::DoesNotExist => "no value".into(),
                };
                (key.as_str(), wanted.into())
            }
        };
        let kind = if matches!(self.requirement, Requirement::Field(_)) { "field" } else { "label" };
        match self.found {
            Some(found) => format!("wants {wanted} in {kind} {key}, found {found}"),
            None => format!("wants {wanted} in {kind} {key}, which is absent"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use qonnect_schema::ClusterSpec;

    #[test]
    fn a_selector_names_what_it_misses() {
        let mut cluster = Cluster::new("fog-1", ClusterSpec { tier: "fog".into(), ..Default::default() });
        cluster.metadata.labels.insert("disk".into(), "ssd".into());
        let case = |key: &str, operator, values: &[&str]| {
            let values = values.iter().map(ToString::to_string).collect();
            let requirement = LabelRequirement { key: key.into(), operator, values };
            let selector = ClusterSelector { match_expressions: vec![requirement], ..Default::default() };
            unmet(&selector, &cluster).map(|unmet| unmet.message())
        };
        use LabelOperator::{DoesNotExist, Exists, In, NotIn};
        assert_eq!(case("qonnect.io/tier", In, &["fog", "edge"]), None);
        assert_eq!(case("qonnect.io/cluster", In, &["fog-1"]), None);
        assert_eq!(case("absent", NotIn, &["x"]), None);
        assert_eq!(case("disk", Exists, &[]), None);
        assert_eq!(case("disk", In, &["hdd"]).unwrap(), "wants one of hdd in label disk, found ssd");
        assert_eq!(case("disk", NotIn, &["ssd"]).unwrap(), "wants none of ssd in label disk, found ssd");
        assert_eq!(case("gpu", Exists, &[]).unwrap(), "wants any value in label gpu, which is absent");
        assert_eq!(case("disk", DoesNotExist, &[]).unwrap(), "wants no value in label disk, found ssd");
    }
}
