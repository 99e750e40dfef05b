//! A lead does not plan after every change, and keeps most of its plan when it does. These tests change every field of
//! documents and reports, and compare with a decision that is made from nothing.

use std::collections::BTreeMap;
use std::sync::Arc;

use jiff::Timestamp;
use qonnect_schema::api::ReleaseHint;
use qonnect_schema::documents::application::ClusterSelector;
use qonnect_schema::documents::maintenance::Maintenance;
use qonnect_schema::documents::measured::Measured;
use qonnect_schema::documents::placement::{ComponentPlacement, Score};
use qonnect_schema::documents::snapshot::{Brake, ClusterState, ClusterStatus, Health};
use qonnect_schema::revision::Revision;
use qonnect_schema::units::Span;
use qonnect_schema::{Epoch, Signals, SnapshotSpec};

use crate::decision::{Deployed, Draft, Input, PlacementChange, Rendered, decide};
use crate::knowledge::Knowledge;
use crate::lead::planning::Planning;
use crate::placement::{Plan, plan};
use crate::testing::{
    at, details, other_cluster, other_signals, other_state, revision, signals, state, status, with_each_field,
};

/// A published decision, with the Knowledge Base on which it was made.
#[derive(Clone)]
struct Published {
    revision: Revision,
    knowledge: Knowledge,
    deployed: Deployed,
}

impl Published {
    /// Returns a published decision with both components of `shop` Ready on `a`.
    fn new() -> Self {
        let mut revision = revision();
        revision.fleet.moves.residence = Span(0);
        let mut knowledge = Knowledge { now: at(1000), ..Knowledge::default() };
        let components = vec![status("web", Health::Ready), status("api", Health::Ready)];
        let states = ["a", "b"].map(|name| {
            (name.to_owned(), Arc::new(ClusterState { components: components.clone(), ..state() }))
        });
        knowledge.clusters = Arc::new(states.into());
        let mut published = Self { revision, knowledge, deployed: Deployed::default() };
        published.publish();
        published
    }

    fn decide(&self) -> Option<Draft> {
        let snapshot = self.knowledge.snapshot();
        let input = Input {
            revision: &self.revision,
            frozen: &Default::default(),
            plan: &plan(&self.revision, &snapshot),
            snapshot: &snapshot,
            releases: &self.knowledge.releases,
            deployed: &self.deployed,
            epoch: Epoch::default(),
            group: "g",
            withheld: &Default::default(),
        };
        decide(&input, &mut Rendered::default())
    }

    /// Returns the changes of placements and the clusters with new releases, without texts that describe the current
    /// state.
    fn decision(&self) -> Option<(Vec<PlacementChange>, Vec<String>)> {
        let draft = self.decide()?;
        Some((draft.changes, draft.releases.into_keys().collect()))
    }

    fn publish(&mut self) {
        let Some(draft) = self.decide() else { return };
        self.deployed.advance("d".into(), draft.time, &draft.files);
        let placements = draft.placements.into_iter();
        let placements = placements.filter_map(|(name, placement)| Some((name, Arc::new(placement?))));
        Arc::make_mut(&mut self.knowledge.placements).extend(placements);
        let releases = draft.releases.into_iter().map(|(cluster, new)| {
            let hint = ReleaseHint { commit: "d".into(), generation: new.generation, digest: new.digest };
            (cluster, hint)
        });
        Arc::make_mut(&mut self.knowledge.releases).extend(releases);
    }

    fn with_state(&self, cluster: &str, state: ClusterState) -> Self {
        let mut changed = self.clone();
        Arc::make_mut(&mut changed.knowledge.clusters).insert(cluster.into(), Arc::new(state));
        changed
    }
}

/// Returns the names of the changes after which the lead plans again. Checks that no other change leads to a different
/// decision.
fn reasons(before: &Published, changes: Vec<(String, Published)>) -> Vec<String> {
    let is_reason = |(field, after): (String, Published)| {
        let reason = after.knowledge.calls_for_plan(&before.knowledge);
        assert!(
            reason || before.decision() == after.decision(),
            "{field} is ignored, and changes the decision"
        );
        reason.then_some(field)
    };
    changes.into_iter().filter_map(is_reason).collect()
}

/// Changes each field of the state of each cluster.
fn states(before: &Published) -> Vec<(String, Published)> {
    let changes = before.knowledge.clusters.iter().flat_map(|(cluster, state)| {
        let fields = with_each_field(&**state, &other_state()).into_iter();
        fields.map(move |(field, state)| (format!("{cluster}.{field}"), before.with_state(cluster, state)))
    });
    changes.collect()
}

#[test]
fn a_report_that_changes_the_decision_is_a_reason_to_plan() {
    let settled = Published::new();
    let reasons_when_settled = reasons(&settled, states(&settled));
    assert!(!reasons_when_settled.contains(&"a.seq".to_owned()), "{reasons_when_settled:?}");

    let mut waiting = settled.clone();
    let shop = Arc::make_mut(waiting.revision.applications.get_mut("shop").unwrap());
    shop.application.spec.failover_after = Some(Span::from_secs(600));
    let lost = ClusterState {
        status: ClusterStatus::Lost,
        since: at(100),
        ..ClusterState::clone(&waiting.knowledge.clusters["a"])
    };
    let lost = waiting.with_state("a", lost);
    reasons(
        &lost,
        vec![("since".into(), {
            let state = ClusterState { since: at(900), ..ClusterState::clone(&lost.knowledge.clusters["a"]) };
            lost.with_state("a", state)
        })],
    );

    let mut moving = settled;
    moving.revision.clusters.get_mut("a").unwrap().spec.drain = true;
    moving.publish();
    assert!(moving.knowledge.is_moving());
    let reasons_when_moving = reasons(&moving, states(&moving));
    assert!(reasons_when_moving.len() > reasons_when_settled.len(), "{reasons_when_moving:?}");
}

#[test]
fn round_trips_are_a_reason_to_plan_and_the_usage_of_nodes_is_none() {
    let with = |measured: Measured| {
        let state = ClusterState { measured, ..ClusterState::default() };
        let mut knowledge = Knowledge::default();
        Arc::make_mut(&mut knowledge.clusters).insert("fog".into(), Arc::new(state));
        knowledge
    };
    let Measured { usage, round_trips } = other_state().measured;
    let before = with(Measured::default());
    assert!(!with(Measured { usage, ..Measured::default() }).calls_for_plan(&before));
    assert!(with(Measured { round_trips, ..Measured::default() }).calls_for_plan(&before));
}

#[test]
fn a_record_that_changes_the_decision_is_a_reason_to_plan() {
    let before = Published::new();
    let change = |field: &str, change: fn(&mut Knowledge)| {
        let mut after = before.clone();
        change(&mut after.knowledge);
        (field.to_owned(), after)
    };
    let changes = vec![
        change("brake", |kb| kb.brake = Some(Arc::new(Brake { since: at(1), ..Brake::default() }))),
        change("finished", |kb| {
            let jobs = BTreeMap::from([("web/migrate".to_owned(), "hash".to_owned())]);
            Arc::make_mut(&mut kb.finished).insert("shop".into(), jobs);
        }),
        change("approved", |kb| kb.approved = Some(Arc::default())),
        change("details", |kb| drop(Arc::make_mut(&mut kb.details).insert("a".into(), Arc::new(details())))),
        change("stalled", |kb| drop(Arc::make_mut(&mut kb.stalled).insert("a".into(), "why".into()))),
    ];
    assert_eq!(reasons(&before, changes), ["brake", "finished", "approved"]);
}

/// Returns the cluster and the score of each component of `shop` in a plan.
fn places(plan: &Plan) -> BTreeMap<String, (Option<String>, Option<Score>)> {
    let components = plan.applications["shop"].components.iter();
    let place = |placed: &ComponentPlacement| (placed.cluster.clone(), placed.score.clone());
    components.map(|(name, placed)| (name.clone(), place(placed))).collect()
}

/// Plans `before` and then `after`, and checks that the second plan is the same as one from scratch. Returns whether it
/// differs from the first one.
fn replans(before: (&Revision, &SnapshotSpec), after: (&Revision, &SnapshotSpec), change: &str) -> bool {
    let mut planning = Planning::default();
    let first = places(planning.plan(&Arc::new(before.0.clone()), before.1.clone()).0);
    let kept = places(planning.plan(&Arc::new(after.0.clone()), after.1.clone()).0);
    assert_eq!(kept, places(&plan(after.0, after.1)), "{change}");
    kept != first
}

fn snapshot(now: Timestamp) -> SnapshotSpec {
    let clusters = ["a", "b"].map(|name| (name.to_owned(), state()));
    SnapshotSpec { now, clusters: clusters.into(), ..SnapshotSpec::default() }
}

#[test]
fn a_kept_plan_follows_every_signal() {
    let (mut before, snapshot) = (revision(), snapshot(at(1000)));
    before.signals.insert("s".into(), Signals::new("s", signals()));
    let mut ignored = Vec::new();
    for (field, spec) in with_each_field(&signals(), &other_signals()) {
        let mut after = before.clone();
        after.signals.insert("s".into(), Signals::new("s", spec));
        let differs = replans((&before, &snapshot), (&after, &snapshot), &field);
        ignored.extend((!differs).then_some(field));
    }
    // Both components are on one cluster, so that nothing between clusters counts. No cluster buys electricity.
    assert_eq!(ignored, ["basis", "egress", "electricity", "roundTrips", "source", "time", "validUntil"]);
}

#[test]
fn a_kept_plan_follows_signals_that_begin_and_end() {
    let mut revision = revision();
    revision.signals.insert("s".into(), Signals::new("s", other_signals()));
    for (before, after) in [(400, 600), (8000, 9001)] {
        let [before, after] = [before, after].map(|now| snapshot(at(now)));
        assert!(replans((&revision, &before), (&revision, &after), "the time"));
    }
}

#[test]
fn a_kept_plan_follows_every_field_of_a_cluster() {
    let (before, snapshot) = (revision(), snapshot(at(1000)));
    for name in ["a", "b"] {
        for (field, spec) in with_each_field(&before.clusters[name].spec, &other_cluster()) {
            let mut after = before.clone();
            after.clusters.get_mut(name).unwrap().spec = spec;
            replans((&before, &snapshot), (&after, &snapshot), &format!("{name}.{field}"));
        }
        for (field, state) in with_each_field(&snapshot.clusters[name], &other_state()) {
            let mut after = snapshot.clone();
            after.clusters.insert(name.into(), state);
            replans((&before, &snapshot), (&before, &after), &format!("{name}.{field}"));
        }
    }
}

#[test]
fn a_kept_plan_follows_maintenance_and_failures() {
    let mut revision = revision();
    let only_a = ClusterSelector {
        match_fields: vec![
            serde_json::from_value(serde_json::json!(
                {"key": "metadata.name", "operator": "In", "values": ["a"]}
            ))
            .unwrap(),
        ],
        ..ClusterSelector::default()
    };
    revision.fleet.maintenance = vec![Maintenance {
        cluster_selector: only_a,
        schedule: "0 2 * * *".into(),
        time_zone: None,
        duration: Span::from_secs(3600),
        drain_before: Span(0),
    }];
    let [before, during] = [3600, 2 * 3600 + 60].map(|now| snapshot(at(now)));
    assert!(replans((&revision, &before), (&revision, &during), "maintenance"));

    let mut settled = Published::new();
    settled.knowledge.now = at(1000);
    let before = settled.knowledge.snapshot();
    let mut after = before.clone();
    after.clusters.get_mut("a").unwrap().failing.insert("shop/web".into(), at(0));
    assert!(replans((&settled.revision, &before), (&settled.revision, &after), "failing"));
}
