//! Keeps figures out of Git while a feed has no open licence, because its values can be computed from them.
//!
//! This covers all applications: they share clusters, so the score of one may give away the rate that another one weighs.

use qonnect_schema::SnapshotSpec;
use qonnect_schema::documents::placement::{ComponentPlacement, Filter};

pub(super) fn hides_figures(snapshot: &SnapshotSpec) -> bool {
    snapshot.feeds.values().flat_map(|named| named.values()).any(|series| !series.is_open)
}

/// Removes the scores, and the sums by which a cluster exceeds a limit. The order of the clusters stays.
pub(super) fn hide_figures(placement: &mut ComponentPlacement) {
    placement.score = None;
    placement.binding.clear();
    for other in &mut placement.others {
        other.score = None;
        if let Some(refused) = other.refused.as_mut().filter(|refused| refused.filter == Filter::Limit) {
            refused.message = "is above a limit of the application".into();
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::sync::Arc;

    use qonnect_schema::documents::placement::{Binding, Candidate};
    use qonnect_schema::documents::series::{FeedSeries, Varying};

    use super::*;
    use crate::decision::{Deployed, Input, Rendered, decide};
    use crate::placement::{Report, plan, reason};
    use crate::review::{Bindings, pull_request_body};
    use crate::testing::revision;

    /// Returns the placement file and the pull request of a first decision.
    fn published(is_open: bool) -> (String, String) {
        let series = Arc::new(FeedSeries { is_open, ..FeedSeries::default() });
        let feeds = BTreeMap::from([(Varying::GridIntensity, BTreeMap::from([("DE".to_owned(), series)]))]);
        let (revision, snapshot) = (revision(), SnapshotSpec { feeds, ..SnapshotSpec::default() });
        let (plan, deployed) = (plan(&revision, &snapshot), Deployed::default());
        let input = Input {
            revision: &revision,
            frozen: &Default::default(),
            plan: &plan,
            snapshot: &snapshot,
            releases: &Default::default(),
            deployed: &deployed,
            epoch: Default::default(),
            group: "g",
            withheld: &Default::default(),
        };
        let draft = decide(&input, &mut Rendered::default()).unwrap();
        let binding = Binding { filter: Filter::Tier, cluster: "b".into(), gain: 1, cost_per_hour: 12.34 };
        let bindings = Bindings::from([("shop/web".into(), vec![binding])]);
        let report = Report::new(&revision, &snapshot, &plan);
        let text = pull_request_body(&draft, &deployed, &report, &bindings, &revision.fleet.branches);
        let file = draft.files["placements/shop.yaml"].as_deref().unwrap();
        (String::from_utf8_lossy(file).into_owned(), text)
    }

    #[test]
    fn a_cluster_without_a_score_is_not_called_refused() {
        let others = vec![Candidate { cluster: "b".into(), score: None, refused: None }];
        let placed = ComponentPlacement { cluster: Some("a".into()), others, ..Default::default() };
        assert_eq!(reason(&placed, Default::default(), None), "the best cluster for its objectives");
    }

    #[test]
    fn a_closed_licence_keeps_figures_out_of_placements_and_pull_requests() {
        for is_open in [true, false] {
            let (file, text) = published(is_open);
            assert!(file.contains("others:") && file.contains("score:") == is_open, "{file}");
            for figure in ["gCO2e", "12.34", "next best"] {
                assert_eq!(text.contains(figure), is_open, "{figure} in {text}");
            }
        }
    }
}
