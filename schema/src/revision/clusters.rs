//! The clusters that a component may run on, as far as the documents tell.

use crate::Cluster;
use crate::documents::application::{
    ClusterSelector, Component, Division, LabelOperator, LabelRequirement, PACKED_MAX, Replicas,
};

/// Returns the highest number of clusters that the component may run on at once.
pub(crate) fn clusters_max(component: &Component, possible: usize) -> u32 {
    let Replicas { division, clusters, weights } = component.replicas.clone().unwrap_or_default();
    let spread = component.spread.as_ref().map_or(1, |spread| spread.min);
    match division {
        Division::All => u32::try_from(possible).unwrap_or(u32::MAX),
        Division::Weighted => clusters.unwrap_or(weights.len() as u32).max(spread),
        Division::Packed => clusters.unwrap_or(PACKED_MAX).max(spread),
    }
}

/// Returns whether a cluster has the tier, region and labels that a component requires.
pub(crate) fn fits(component: &Component, cluster: &Cluster) -> bool {
    let allows = |list: &[String], name: &str| list.is_empty() || list.iter().any(|allowed| allowed == name);
    allows(&component.tiers, &cluster.spec.tier)
        && allows(&component.regions, cluster.spec.region.as_deref().unwrap_or_default())
        && selects(&component.cluster_selector, cluster)
}

fn selects(selector: &ClusterSelector, cluster: &Cluster) -> bool {
    let value_of = |key: &str| match key {
        "metadata.name" | "qonnect.io/cluster" => Some(cluster.name()),
        "spec.tier" | "qonnect.io/tier" => Some(cluster.spec.tier.as_str()),
        "spec.region" | "qonnect.io/region" => cluster.spec.region.as_deref(),
        key => cluster.metadata.labels.get(key).map(String::as_str),
    };
    let meets = |requirement: &LabelRequirement| {
        let value = value_of(&requirement.key);
        let listed = value.is_some_and(|value| requirement.values.iter().any(|one| one == value));
        match requirement.operator {
            LabelOperator::In => listed,
            LabelOperator::NotIn => !listed,
            LabelOperator::Exists => value.is_some(),
            LabelOperator::DoesNotExist => value.is_none(),
        }
    };
    selector.match_labels.iter().all(|(key, value)| value_of(key) == Some(value))
        && selector.match_expressions.iter().chain(&selector.match_fields).all(meets)
}

/// Replaces the requirements of a tenant in the selector of a component. They come after the component's own.
pub(crate) fn restrict(selector: &mut ClusterSelector, old: &ClusterSelector, new: &ClusterSelector) {
    let ClusterSelector { match_expressions: expressions, match_fields: fields, .. } = selector;
    expressions
        .truncate(expressions.len().saturating_sub(old.match_labels.len() + old.match_expressions.len()));
    fields.truncate(fields.len().saturating_sub(old.match_fields.len()));
    let labels = new.match_labels.iter().map(|(key, value)| LabelRequirement {
        key: key.clone(),
        operator: LabelOperator::In,
        values: vec![value.clone()],
    });
    expressions.extend(labels.chain(new.match_expressions.iter().cloned()));
    fields.extend(new.match_fields.iter().cloned());
}
