//! Checks of components that are divided over several clusters.

use super::findings::{Findings, Origin};
use super::fleet::Declared;
use crate::documents::application::{Component, Division, Replicas};
use crate::manifest::Manifest;
use crate::revision::clusters::clusters_max;
use crate::{PartName, kinds};

/// The maximum length of the value of a label. Each part of a divided component has its name as a label.
const NAME_CHARS_MAX: usize = 63;

pub(super) fn check(components: &[Component], fleet: &Declared, origin: Origin<'_>, findings: &mut Findings) {
    for (index, component) in components.iter().enumerate() {
        let most = clusters_max(component, fleet.clusters.len());
        if let Some(least) = component.min_available.filter(|least| *least > most) {
            let pointer = format!("/spec/components/{index}/minAvailable");
            let message =
                format!("the component runs on at most {most} clusters, so it can never be Ready on {least}");
            findings.error(origin, "contradiction", pointer, message);
        }
    }
    for (index, component) in components.iter().enumerate().filter(|(_, component)| component.is_divided()) {
        let at = format!("/spec/components/{index}");
        check_one(component, fleet, origin, &at, findings);
        let asked = components.iter().any(|other| other.colocate.contains(&component.name));
        if asked || !component.colocate.is_empty() {
            let message = format!(
                "`{}` runs on several clusters, but must also run on the same one as other components",
                component.name
            );
            findings
                .error(origin, "contradiction", format!("{at}/name"), message)
                .help("remove `colocate`, or `replicas` and `spread`");
        }
    }
}

fn check_one(component: &Component, fleet: &Declared, origin: Origin<'_>, at: &str, findings: &mut Findings) {
    let Replicas { division, clusters, weights } = component.replicas.clone().unwrap_or_default();
    let mut contradiction = |field: &str, message: String| {
        findings.error(origin, "contradiction", format!("{at}/{field}"), message);
    };
    if division != Division::Weighted && !weights.is_empty() {
        contradiction("replicas/weights", "only `division: weighted` has weights".into());
    }
    if division == Division::All && clusters.is_some() {
        let message = "with `division: all` it runs on every possible cluster";
        contradiction("replicas/clusters", message.into());
    }
    if division == Division::Weighted
        && clusters.is_none()
        && weights.is_empty()
        && component.spread.is_none()
    {
        contradiction("replicas", "the number of clusters is missing: set `clusters` or `weights`".into());
    }
    let weighted = division == Division::Weighted && !weights.is_empty();
    if let Some(clusters) = clusters.filter(|clusters| weighted && *clusters as usize != weights.len()) {
        let message = format!("there are {} weights for {clusters} clusters", weights.len());
        contradiction("replicas/weights", message);
    }
    if let Some(spread) = &component.spread {
        let most = clusters.or((!weights.is_empty()).then_some(weights.len() as u32));
        if division == Division::All {
            let message = "with `division: all` it already runs on every possible cluster";
            contradiction("spread", message.into());
        } else if let Some(most) = most.filter(|most| *most < spread.min) {
            contradiction(
                "spread/min",
                format!("{most} clusters cannot be in {} different places", spread.min),
            );
        }
        fleet.expect_label(&spread.by, origin, format!("{at}/spread/by"), findings);
    }
    let longest = match division {
        Division::All => fleet.clusters.keys().map(|name| name.len()).max().unwrap_or(0),
        Division::Weighted | Division::Packed => 2,
    };
    let name = PartName::new(&component.name, "").to_string().len() + longest;
    if name > NAME_CHARS_MAX {
        let message = format!(
            "the names of its parts would have {name} characters, but a label has at most {NAME_CHARS_MAX}"
        );
        findings.error(origin, "invalid-value", format!("{at}/name"), message).help("give it a shorter name");
    }
}

/// Returns the numbers of clusters and replicas if there are fewer replicas than clusters.
pub(super) fn too_few_replicas(component: &Component, manifests: &[Manifest]) -> Option<(u64, u64)> {
    let replicas = component.replicas.clone().unwrap_or_default();
    if !component.is_divided() || replicas.division == Division::All {
        return None;
    }
    let least = component.spread.as_ref().map_or(1, |spread| spread.min);
    let wanted = match replicas.division {
        Division::Packed => least,
        _ => replicas.clusters.unwrap_or(replicas.weights.len() as u32).max(least),
    };
    let counts = manifests.iter().filter_map(|manifest| kinds::divisible_replicas(&manifest.object));
    let there = counts.min()?;
    (there < u64::from(wanted)).then_some((u64::from(wanted), there))
}
