//! The fleets of the example repository are placed as its README says.

use jiff::Timestamp;
use qonnect_core::placement::{plan, rates};
use qonnect_core_tests::example;
use qonnect_schema::api::Trust;
use qonnect_schema::tree::{Entry, Tree};
use qonnect_schema::{SnapshotSpec, validate};

const APPLICATION: &str = "apps/bookinfo/application.yaml";

/// Returns the clusters of productpage, reviews and ratings for one objective, each with the factor by which the next best is worse.
fn placed(mut tree: Tree, objective: &str) -> [(String, f64); 3] {
    let text = String::from_utf8(tree[APPLICATION].bytes().unwrap().to_vec()).unwrap();
    let text = text.replace("{energy: 1.0, cost: 0.0, performance: 0.0}", &format!("{{{objective}: 1}}"));
    tree.insert(APPLICATION.into(), Entry::file(text));
    let checked = validate::repository(&tree, "", Timestamp::UNIX_EPOCH);
    assert!(checked.findings.is_empty(), "{:?}", checked.findings);
    let planned = plan(&checked.revision, &SnapshotSpec::default());
    ["productpage", "reviews", "ratings"].map(|name| {
        let placement = &planned.applications["bookinfo"].components[name];
        let [here, there] = [&placement.score, &placement.others[0].score].map(|score| {
            score.as_ref().unwrap().terms.iter().find(|term| term.name == objective).unwrap().raw
        });
        (placement.cluster.clone().unwrap(), there / here)
    })
}

#[test]
fn each_objective_wins_by_a_margin_that_the_demo_can_rely_on() {
    for (objective, expected) in [
        ("energy", ["aws-frankfurt", "aws-paris", "shop-berlin"]),
        ("cost", ["gcp-finland", "gcp-warsaw", "shop-berlin"]),
        ("carbon", ["azure-sweden", "aws-paris", "office-lyon"]),
    ] {
        let found = placed(example::with_catalog(), objective);
        assert_eq!(found.clone().map(|(cluster, _)| cluster), expected, "{objective}");
        assert!(found.iter().all(|(_, factor)| *factor > 1.3), "{objective}: {found:?}");
    }
}

#[test]
fn no_rate_of_the_example_is_guessed() {
    let revision = validate::repository(&example::with_catalog(), "", Timestamp::UNIX_EPOCH).revision;
    let all = rates(&revision, &SnapshotSpec::default());
    assert!(all.len() >= 3 * revision.clusters.len(), "{all:?}");
    let guessed: Vec<_> = all.iter().filter(|view| view.trust > Trust::Estimate).collect();
    assert!(guessed.is_empty(), "{guessed:?}");
}

#[test]
fn on_the_testbed_each_objective_chooses_the_clusters_that_are_tuned_for_it() {
    for objective in ["energy", "cost", "performance"] {
        let expected = ["cloud", "fog", "edge"].map(|tier| format!("{tier}-{objective}"));
        assert_eq!(placed(example::tree(), objective).map(|(cluster, _)| cluster), expected);
    }
}
