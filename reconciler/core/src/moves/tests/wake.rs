//! Time alone changes a decision only at the moments that [`next_deadline`] names.

use jiff::SignedDuration;
use qonnect_schema::documents::application::ClusterSelector;
use qonnect_schema::documents::maintenance::Maintenance;
use qonnect_schema::documents::placement::{Arrival, Binding, Candidate, Cause, Filter, GaveUp, Move, Score};
use qonnect_schema::documents::waiting::{WaitingMove, WaitsFor};

use super::*;
use crate::testing::{other_signals, other_state, state, with_each_field};
use crate::{placement, testing};

/// Returns a revision whose plan wants everything on `b`, as soon as that is allowed.
fn eager() -> Revision {
    let mut revision = testing::revision();
    revision.fleet.moves.price = Some(0.0);
    revision.fleet.moves.per_hour = 1;
    revision.fleet.defaults.price.0 = 2.0;
    let prices = qonnect_schema::SignalsSpec {
        source: "meter".into(),
        prices: other_signals().prices,
        ..Default::default()
    };
    revision.signals.insert("prices".into(), qonnect_schema::Signals::new("prices", prices));
    revision
}

/// Returns a snapshot in which both components of `shop` have this placement.
fn snapshot(placed: &ComponentPlacement) -> SnapshotSpec {
    let components = ["web", "api"].map(|name| (name.to_owned(), placed.clone()));
    let spec = PlacementSpec { components: components.into(), ..PlacementSpec::default() };
    SnapshotSpec {
        now: at(500),
        clusters: ["a", "b"].map(|name| (name.to_owned(), state())).into(),
        placements: BTreeMap::from([("shop".into(), Placement::new("shop", spec))]),
        ..SnapshotSpec::default()
    }
}

/// Lets three hours pass in steps of five minutes. Returns how often the decision changes, each time at a moment that was named.
fn changes(revision: &Revision, snapshot: &SnapshotSpec, what: &str) -> usize {
    let decide = |snapshot: &SnapshotSpec| {
        let plan = placement::plan(revision, snapshot);
        let input = Input { revision, plan: &plan, snapshot, releases: &BTreeMap::new() };
        let components = advance(&input).0.into_values().flatten();
        components.map(|(name, progress)| (name, progress.transition)).collect::<Vec<_>>()
    };
    let (mut before, mut decided, mut changes) = (snapshot.clone(), decide(snapshot), 0);
    for _ in 0..36 {
        let now = before.now + SignedDuration::from_mins(5);
        let after = SnapshotSpec { now, ..before.clone() };
        let decision = decide(&after);
        if decision != decided {
            let named = next_deadline(&before, revision).is_some_and(|deadline| deadline <= now);
            assert!(named, "{what}: nobody wakes the lead until {now} for {decision:?} after {decided:?}");
            changes += 1;
        }
        (before, decided) = (after, decision);
    }
    changes
}

#[test]
fn every_moment_of_a_placement_is_named() {
    let revision = eager();
    let other = ComponentPlacement {
        cluster: None,
        moving: Some(Move { from: "b".into(), phase: MovePhase::Placing, deadline: at(1500) }),
        gave_up: Some(GaveUp {
            cluster: "b".into(),
            until: at(4000),
            manifests: revision.applications["shop"].fingerprint("web"),
        }),
        arrived: Some(Arrival { at: at(400), cause: Cause::New }),
        improved: vec![at(400)],
        tries: 1,
        stranded: true,
        score: Some(Score::default()),
        others: vec![Candidate { cluster: "b".into(), score: None, refused: None }],
        binding: vec![Binding { filter: Filter::Tier, cluster: "b".into(), gain: 1, cost_per_hour: 0.0 }],
        data: vec!["album".into()],
        notes: vec!["note".into()],
        waiting_move: Some(WaitingMove {
            to: "b".into(),
            waits_for: WaitsFor::Residence,
            until: Some(at(1600)),
            message: "m".into(),
        }),
    };
    let mut timed = BTreeSet::new();
    for revision in [eager(), testing::revision()] {
        for (field, placed) in with_each_field(&on("a"), &other) {
            timed.extend((changes(&revision, &snapshot(&placed), &field) > 0).then_some(field));
        }
    }
    assert_eq!(timed.into_iter().collect::<Vec<_>>(), ["arrived", "gaveUp", "improved", "moving"]);
}

#[test]
fn every_moment_of_a_cluster_is_named() {
    let mut timed = BTreeSet::new();
    for mut revision in [eager(), testing::revision()] {
        let source = Arc::make_mut(revision.applications.get_mut("shop").unwrap());
        source.application.spec.failover_after = Some(Span::from_secs(1800));
        for cluster in ["a", "b"] {
            for (field, state) in with_each_field(&state(), &other_state()) {
                let mut snapshot = snapshot(&on("a"));
                snapshot.clusters.insert(cluster.into(), state);
                let what = format!("{cluster}.{field}");
                timed.extend((changes(&revision, &snapshot, &what) > 0).then_some(what));
            }
        }
    }
    assert_eq!(timed.into_iter().collect::<Vec<_>>(), ["a.failing", "a.status", "b.back"]);
}

#[test]
fn maintenance_is_named() {
    let mut revision = testing::revision();
    revision.fleet.maintenance = vec![Maintenance {
        cluster_selector: ClusterSelector::default(),
        schedule: "0 1 * * *".into(),
        time_zone: None,
        duration: Span::from_secs(1800),
        drain_before: Span(0),
    }];
    let mut snapshot = snapshot(&on("a"));
    // The maintenance concerns only `a`.
    revision.fleet.maintenance[0].cluster_selector.match_fields = vec![
        serde_json::from_value(json!({"key": "metadata.name", "operator": "In", "values": ["a"]})).unwrap(),
    ];
    snapshot.now = at(0);
    assert!(changes(&revision, &snapshot, "maintenance") > 0);
}

#[test]
fn a_failover_from_a_cluster_that_left_the_fleet_is_named() {
    let mut revision = eager();
    let source = Arc::make_mut(revision.applications.get_mut("shop").unwrap());
    source.application.spec.failover_after = Some(Span::from_secs(1800));
    revision.clusters.remove("a");
    let mut snapshot = snapshot(&on("a"));
    snapshot.clusters.get_mut("a").unwrap().since = at(400);
    assert!(changes(&revision, &snapshot, "failoverAfter") > 0);
}

#[test]
fn the_begin_and_the_end_of_signals_are_named() {
    let mut revision = eager();
    for (time, valid_until) in [(at(3000), None), (at(0), Some(at(3000)))] {
        let spec = &mut revision.signals.get_mut("prices").unwrap().spec;
        (spec.time, spec.valid_until) = (time, valid_until);
        // The price of moves keeps components on `a` when both clusters cost the same.
        assert!(changes(&revision, &snapshot(&on("a")), "signals") > 0);
    }
}
