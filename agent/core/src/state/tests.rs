use std::hash::{DefaultHasher, Hash, Hasher};

use qonnect_schema::documents::release::{ReleaseSpec, ReleasedApplication, Removal, RemovalCause};
use qonnect_schema::documents::snapshot::Health;
use serde_json::{Value, json};

use super::*;

mod claims;
mod completion;
mod deadline;
mod deletion;
mod dependencies;
mod hosts;
mod keys;
mod order;
mod ports;
mod retention;
mod rights;
mod scaling;

/// An object of a release.
fn wanted(component: &str, object: Value) -> Desired {
    let body = serde_json::to_vec(&object).unwrap();
    let mut hash = DefaultHasher::new();
    body.hash(&mut hash);
    Desired {
        unfilled: None,
        id: ObjectId::of(&object).unwrap(),
        owner: Owner::new("shop", component),
        api_version: object["apiVersion"].as_str().unwrap().into(),
        hash: format!("{:x}", hash.finish()).into(),
        body: body.into(),
    }
}

fn config(component: &str, name: &str, value: &str) -> Desired {
    let object = json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name, "namespace": "shop"}, "data": {"key": value}});
    wanted(component, object)
}

fn release(generation: u64, objects: Vec<Desired>, removals: &[&str]) -> Verified {
    let mut components: Vec<String> =
        objects.iter().map(|object| object.owner.component.to_string()).collect();
    components.dedup();
    let order = match components.is_empty() {
        true => vec![],
        false => {
            vec![ReleasedApplication {
                application: "shop".into(),
                namespace: "shop".into(),
                components,
                depends_on: Default::default(),
            }]
        }
    };
    let removals = removals.iter().map(|component| Removal {
        application: "shop".into(),
        component: component.to_string(),
        cause: RemovalCause::ComponentDeleted,
        intent: "1".into(),
    });
    let spec = ReleaseSpec {
        generation,
        epoch: Default::default(),
        revision: String::new(),
        order,
        removals: removals.collect(),
        digest: String::new(),
        decommissioned: false,
    };
    Verified { spec, objects, accounts: BTreeMap::new() }
}

/// Applies all objects that are due, on a server that stores them without changes. Returns their names.
fn apply_all(state: &mut State, version: u64, now: u64) -> Vec<String> {
    let stages = state.to_apply(now);
    state.register(&stages);
    let mut names = Vec::new();
    for apply in stages.iter().flatten() {
        state.applying(apply);
        let mut object = apply.desired.object();
        object["metadata"]["resourceVersion"] = version.to_string().into();
        state.applied(apply, &object, now);
        names.push(apply.desired.id.name.clone());
    }
    names
}

/// Returns a state whose first release is applied.
fn installed(objects: Vec<Desired>) -> State {
    let mut state = State::default();
    state.adopt(release(1, objects, &[]));
    apply_all(&mut state, 1, 0);
    state
}

fn live(desired: &Desired, version: u64, value: &str) -> Value {
    let mut object = desired.object();
    object["metadata"]["resourceVersion"] = version.to_string().into();
    object["data"]["key"] = value.into();
    object
}

/// A live object with a UID. An object that is deleted and created again has another UID.
fn with_uid(desired: &Desired, version: u64, uid: &str, is_terminating: bool) -> Value {
    let mut object = live(desired, version, "1");
    object["metadata"]["uid"] = uid.into();
    if is_terminating {
        object["metadata"]["deletionTimestamp"] = "2026-01-01T00:00:00Z".into();
    }
    object
}

/// Sends the first apply, and leaves it without an answer.
fn apply_one(state: &mut State, now: u64) -> Apply {
    let phases = state.to_apply(now);
    state.register(&phases);
    let apply = phases[0][0].clone();
    state.applying(&apply);
    apply
}

fn status_of(state: &State, component: &str) -> (Health, String, String) {
    let all = state.components(&Default::default());
    let status = all.into_iter().find(|status| status.component == component).unwrap();
    (status.health, status.reason, status.message)
}

fn failure(reason: &str) -> ObjectFailure {
    ObjectFailure { reason: reason.into(), message: "why".into(), transient: false }
}

#[test]
fn a_change_applies_only_what_changed() {
    let mut state = State::default();
    state.adopt(release(1, vec![config("web", "a", "1"), config("web", "b", "1")], &[]));
    assert_eq!(apply_all(&mut state, 1, 0), ["a", "b"]);
    assert!(state.is_complete());
    state.adopt(release(2, vec![config("web", "a", "1"), config("web", "b", "2")], &[]));
    assert_eq!(apply_all(&mut state, 2, 0), ["b"]);
    assert_eq!(state.components(&Default::default())[0].generation, 2);
}

#[test]
fn after_a_restart_only_what_differs_is_applied_again() {
    let objects = vec![config("web", "a", "1"), config("web", "b", "1"), config("web", "c", "1")];
    let state = installed(objects.clone());
    let mut state = State::new(state.inventory().clone(), Limits::default());
    state.adopt(release(1, objects.clone(), &[]));
    state.observe(&objects[0].id, &live(&objects[0], 1, "1"));
    state.observe(&objects[1].id, &live(&objects[1], 7, "changed"));
    assert_eq!(apply_all(&mut state, 9, 0), ["b", "c"]);
}

#[test]
fn after_a_restart_objects_of_an_earlier_release_are_still_ours() {
    let mut state = State::default();
    let (old, new) = (config("web", "a", "1"), config("web", "a", "2"));
    state.remember(release(1, vec![old.clone(), config("web", "gone", "1")], &[]));
    state.adopt(release(2, vec![new.clone(), config("web", "b", "2")], &[]));
    let stages = state.to_apply(0);
    let previous: Vec<_> = stages
        .iter()
        .flatten()
        .map(|apply| (apply.desired.id.name.as_str(), apply.previous.clone()))
        .collect();
    assert_eq!(previous, [("a", Some(old.body)), ("b", None)]);
    assert!(state.objects.get(&config("web", "gone", "1").id).previous.is_none());
}

#[test]
fn drift_is_corrected_at_once_and_with_growing_delays_if_it_comes_back() {
    let object = config("web", "a", "1");
    let mut state = installed(vec![object.clone()]);
    let mut version = 1;
    let mut change_by_hand = |state: &mut State, now| {
        version += 2;
        assert!(state.observe(&object.id, &live(&object, version, "2")));
        apply_all(state, version + 1, now).len()
    };
    assert_eq!(
        [change_by_hand(&mut state, 10), change_by_hand(&mut state, 20), change_by_hand(&mut state, 30)],
        [1, 1, 1]
    );
    assert_eq!(change_by_hand(&mut state, 40), 0);
    assert_eq!(state.next_due(40), Some(1030));
    assert_eq!(apply_all(&mut state, 100, 1030), ["a"]);
    let reasons: Vec<&str> = state.take_notices().iter().map(|notice| notice.reason).collect();
    assert_eq!(reasons, ["DriftCorrected", "DriftCorrected", "DriftFight"]);
}

#[test]
fn a_deleted_object_is_created_again() {
    let object = config("web", "a", "1");
    let mut state = installed(vec![object.clone()]);
    assert!(state.disappeared(&object.id));
    assert_eq!(apply_all(&mut state, 3, 0), ["a"]);
}

#[test]
fn an_older_version_does_not_replace_a_newer_one() {
    let mut state = State::default();
    let object = config("web", "a", "1");
    state.adopt(release(1, vec![object.clone()], &[]));
    apply_all(&mut state, 5, 0);
    assert!(!state.observe(&object.id, &live(&object, 4, "before")));
    assert!(state.to_apply(0).is_empty());
}

#[test]
fn changes_by_the_server_are_no_drift() {
    let mut state = State::default();
    let object = config("web", "a", "1");
    state.adopt(release(1, vec![object.clone()], &[]));
    let stages = state.to_apply(0);
    state.applied(&stages[0][0], &live(&object, 5, "normalised"), 0);
    assert!(state.to_apply(0).is_empty());
    state.observe(&object.id, &live(&object, 6, "normalised"));
    assert!(state.to_apply(0).is_empty());
}

#[test]
fn after_a_restart_changes_by_the_server_are_no_drift() {
    let object = config("web", "a", "1");
    let state = installed(vec![object.clone()]);
    let mut state = State::new(state.inventory().clone(), Limits::default());
    state.adopt(release(1, vec![object.clone()], &[]));
    state.observe(&object.id, &live(&object, 2, "normalised"));
    let stages = state.to_apply(0);
    state.applied(&stages[0][0], &live(&object, 2, "normalised"), 0);
    assert!(state.take_notices().is_empty() && state.to_apply(0).is_empty());
}

#[test]
fn objects_that_are_missing_in_a_list_do_not_exist() {
    let objects = [config("web", "a", "1"), config("web", "b", "1")];
    let mut state = installed(objects.to_vec());
    state.list_begins("v1", "ConfigMap");
    state.observe(&objects[1].id, &live(&objects[1], 1, "1"));
    assert!(state.list_ends("v1", "ConfigMap"));
    assert_eq!(apply_all(&mut state, 2, 0), ["a"]);
}

#[test]
fn a_failed_object_is_reported_and_retried_and_does_not_delay_others() {
    let mut state = State::default();
    state.adopt(release(1, vec![config("web", "a", "1"), config("db", "b", "1")], &[]));
    let stages = state.to_apply(0);
    state.register(&stages);
    state.failed(&stages[0][0].desired.id, failure("Forbidden"), 0);
    assert_eq!(apply_all(&mut state, 1, 0), ["b"]);
    let status = state.components(&Default::default());
    assert_eq!((status[0].health, status[0].generation), (Health::Ready, 1));
    assert_eq!(
        (status[1].health, status[1].reason.as_str(), status[1].generation),
        (Health::Stalled, "Forbidden", 0)
    );
    assert!(!state.is_complete());
    assert_eq!(state.next_due(0), Some(1000));
    state.adopt(release(2, vec![config("web", "a", "2"), config("db", "b", "1")], &[]));
    assert_eq!(
        apply_all(&mut state, 2, 0),
        ["a"],
        "a newer release does not wait for the older one's backoff"
    );
}

#[test]
fn a_removed_component_is_reported_until_it_is_gone() {
    let mut state = installed(vec![config("web", "a", "1"), config("db", "b", "1")]);
    state.adopt(release(2, vec![config("web", "a", "1")], &["db"]));
    let deletions = state.to_delete(0);
    assert_eq!(deletions.len(), 1);
    state.deleted(&deletions[0], Deleted::Pending(PendingDeletion::default()), 0);
    assert!(state.to_delete(0).is_empty(), "it is sent once");
    assert_eq!(state.components(&Default::default())[0].health, Health::Terminating);
    state.disappeared(&deletions[0].id);
    let again = state.to_delete(0);
    assert_eq!(again, deletions, "the shell looks whether it is really gone");
    state.deleted(&again[0], Deleted::Done, 0);
    assert_eq!(state.components(&Default::default()).len(), 1);
}

#[test]
fn without_a_release_no_component_counts_as_removed() {
    let mut before = State::default();
    let wanted = config("web", "a", "1");
    before.adopt(release(1, vec![wanted.clone()], &[]));
    apply_all(&mut before, 1, 0);
    let mut state = State::new(before.inventory().clone(), Limits::default());
    let health = |state: &State| state.components(&Default::default())[0].health;
    assert_eq!(health(&state), Health::Reconciling, "its health is unknown");
    state.observe(&wanted.id, &live(&wanted, 1, "1"));
    assert_eq!(health(&state), Health::Ready);
    state.adopt(release(2, vec![], &["web"]));
    assert_eq!(health(&state), Health::Terminating);
}

#[test]
fn a_denied_deletion_is_reported_and_retried() {
    let mut state = installed(vec![config("db", "b", "1")]);
    state.adopt(release(2, vec![], &["db"]));
    let deletions = state.to_delete(0);
    state.deleted(&deletions[0], Deleted::Failed(failure("Forbidden")), 0);
    let status = &state.components(&Default::default())[0];
    assert_eq!((status.health, status.reason.as_str()), (Health::Stalled, "Forbidden"));
    assert!(state.to_delete(500).is_empty());
    assert_eq!(state.to_delete(1000), deletions);
}

#[test]
fn a_renamed_object_is_deleted_after_the_new_one_is_applied() {
    let mut state = installed(vec![config("web", "old", "1")]);
    state.adopt(release(2, vec![config("web", "new", "1")], &[]));
    let stages = state.to_apply(0);
    state.register(&stages);
    state.failed(&stages[0][0].desired.id, failure("Invalid"), 0);
    assert!(state.to_delete(0).is_empty());
    assert_eq!(apply_all(&mut state, 2, 1000), ["new"]);
    assert_eq!(state.to_delete(1000)[0].id.name, "old");
}

#[test]
fn an_object_that_moves_between_components_is_not_deleted() {
    let mut state = installed(vec![config("web", "a", "1"), config("db", "b", "1")]);
    state.adopt(release(2, vec![config("web", "b", "2")], &["db"]));
    state.objects.update_all(|_, tracked| tracked.previous = None);
    assert_eq!(apply_all(&mut state, 2, 0), ["b"]);
    let names: Vec<_> = state.to_delete(0).into_iter().map(|deletion| deletion.id.name).collect();
    assert_eq!(names, ["a"]);
}

#[test]
fn a_namespace_that_existed_before_is_used_and_not_changed() {
    let namespace = json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "shop"}});
    let desired = wanted("", namespace);
    let mut state = State::default();
    state.adopt(release(1, vec![desired.clone(), config("web", "a", "1")], &[]));
    let stages = state.to_apply(0);
    state.register(&stages);
    state.namespace_existed(&desired, false, 0);
    assert!(state.to_apply(1).is_empty(), "nobody has allowed it");
    state.retry_now();
    assert_eq!(state.to_apply(1)[0][0].desired.id, desired.id, "the agent looks again");
    state.namespace_existed(&desired, true, 1);
    assert_eq!(apply_all(&mut state, 1, 1), ["a"]);
    assert!(state.is_complete());
    state.failed(&config("web", "a", "1").id, failure("NotFound"), 0);
    assert_eq!(state.to_apply(1)[0][0].desired.id, desired.id, "it does not exist any more and is created");
    // Objects that an earlier version has put there stay in use.
    state.namespace_existed(&desired, false, 1);
    assert!(state.objects.get(&desired.id).failure.is_none());
}

#[test]
fn a_deletion_that_a_watch_reports_before_its_answer_is_checked_again() {
    let doomed = config("web", "a", "1");
    let mut state = installed(vec![doomed.clone()]);
    state.adopt(release(2, vec![], &["web"]));
    let deletion = state.to_delete(0).remove(0);
    state.disappeared(&doomed.id);
    state.deleted(&deletion, Deleted::Pending(PendingDeletion::default()), 0);
    assert!(state.to_delete(0).is_empty());
    let due = state.next_due(0).unwrap();
    let again = state.to_delete(due).remove(0);
    state.deleted(&again, Deleted::Done, due);
    assert!(state.inventory().is_empty() && state.next_due(due).is_none());
}

fn leased(name: &str, replicas: u64) -> Desired {
    let annotations = json!({"qonnect.io/on-lost": "afterLease"});
    let object = json!({
        "apiVersion": "apps/v1", "kind": "Deployment",
        "metadata": {"name": name, "namespace": "shop", "annotations": annotations},
        "spec": {"replicas": replicas},
    });
    wanted(name, object)
}

/// The objects to apply, in their order, with their replicas.
fn due(state: &mut State) -> Vec<(String, Value)> {
    let stages = state.to_apply(0);
    let applies = stages.iter().flatten();
    applies
        .map(|apply| (apply.desired.id.name.clone(), apply.desired.object()["spec"]["replicas"].clone()))
        .collect()
}

#[test]
fn without_a_lease_a_custom_resource_with_replicas_is_scaled_to_zero() {
    let mut rollout = leased("store", 2).object();
    (rollout["apiVersion"], rollout["kind"]) = ("argoproj.io/v1alpha1".into(), "Rollout".into());
    let mut state = State::default();
    state.adopt(release(1, vec![wanted("store", rollout)], &[]));
    assert_eq!(due(&mut state), [("store".into(), json!(0))]);
}

#[test]
fn an_object_that_no_lease_can_stop_is_reported() {
    let mut worker = leased("store", 2).object();
    (worker["apiVersion"], worker["kind"]) = ("example.org/v1".into(), "Worker".into());
    let mut state = installed(vec![wanted("store", worker)]);
    state.update_usage();
    assert!(state.details().observed("shop", "store").unwrap().outlives_lease);
}

#[test]
fn without_a_lease_a_leased_workload_is_scaled_to_zero_first() {
    let mut state = State::default();
    state.adopt(release(1, vec![config("web", "a", "1"), leased("store", 2)], &[]));
    assert!(state.is_leased());
    assert_eq!(due(&mut state).last(), Some(&("store".into(), json!(0))), "there is no lease yet");
    assert!(state.lease(true));
    assert_eq!(due(&mut state).last(), Some(&("store".into(), json!(2))));
    apply_all(&mut state, 1, 0);
    assert!(due(&mut state).is_empty());

    assert!(!state.lease(true), "it is no news");
    assert!(state.lease(false));
    let stages = state.to_apply(0);
    assert!(stages[0].iter().all(|apply| apply.stops && apply.desired.id.name == "store"));
    apply_all(&mut state, 2, 0);
    let status = &state.components(&Default::default())[0];
    assert_eq!(
        (status.component.as_str(), status.health, status.reason.as_str()),
        ("store", Health::Reconciling, "NoLease")
    );

    // A new release does not start it.
    state.adopt(release(2, vec![config("web", "a", "2"), leased("store", 3)], &[]));
    assert!(due(&mut state).contains(&("store".into(), json!(0))));
    apply_all(&mut state, 3, 0);
    assert!(state.lease(true));
    assert_eq!(due(&mut state), [("store".into(), json!(3))]);
}

#[test]
fn workloads_without_a_lease_ignore_leases() {
    let mut state = State::default();
    state.adopt(release(1, vec![config("web", "a", "1")], &[]));
    assert!(!state.is_leased());
    apply_all(&mut state, 1, 0);
    assert!(!state.lease(true));
    assert!(!state.lease(false));
    assert!(due(&mut state).is_empty());
}
