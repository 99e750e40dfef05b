//! Answers, watches and lists that arrive in another order than the changes happened, and storage that was restored.

use super::*;

#[test]
fn a_revert_is_applied_although_the_saved_inventory_does_not_know_the_change() {
    let (first, second) = (config("web", "a", "1"), config("web", "a", "2"));
    let saved = installed(vec![first.clone()]).inventory().clone();
    // The agent before has applied the second release, and ended.
    let mut state = State::new(saved, Limits::default());
    state.adopt(release(2, vec![second.clone()], &[]));
    state.observe(&second.id, &live(&second, 2, "2"));
    state.adopt(release(3, vec![first.clone()], &[]));
    assert!(state.applied_hash(&first).is_some(), "it is no new installation");
    assert_eq!(apply_all(&mut state, 3, 0), ["a"]);
}

#[test]
fn an_answer_that_is_older_than_the_deletion_does_not_count() {
    let mut state = State::default();
    let web = config("web", "a", "1");
    state.adopt(release(1, vec![web.clone()], &[]));
    let apply = apply_one(&mut state, 0);
    assert!(!state.observe_deletion(&web.id, &with_uid(&web, 7, "first", true)), "it was not known to exist");
    state.applied(&apply, &with_uid(&web, 6, "first", true), 0);
    let again = apply_one(&mut state, 0);
    assert_eq!(again.repair, None, "the deletion is no drift");
    state.applied(&again, &with_uid(&web, 9, "second", false), 0);
    assert!(state.to_apply(0).is_empty() && state.is_complete());
    // The watch reports the first object again. The second one is not affected.
    assert!(!state.observe_deletion(&web.id, &with_uid(&web, 7, "first", true)));
    assert!(!state.observe(&web.id, &with_uid(&web, 6, "first", true)));
    assert!(state.to_apply(0).is_empty());
}

#[test]
fn an_object_that_has_lost_our_label_still_exists() {
    let mut state = State::default();
    let web = config("web", "a", "1");
    state.adopt(release(1, vec![web.clone()], &[]));
    let apply = apply_one(&mut state, 0);
    state.applied(&apply, &with_uid(&web, 3, "first", false), 0);
    // For a watch that selects by the label, the object is deleted.
    assert!(state.observe_deletion(&web.id, &with_uid(&web, 5, "first", false)));
    let again = apply_one(&mut state, 0);
    state.applied(&again, &with_uid(&web, 6, "first", false), 0);
    assert!(state.to_apply(0).is_empty() && state.is_complete());
}

#[test]
fn a_component_that_is_wanted_again_during_its_deletion_is_applied() {
    let mut state = State::default();
    let web = config("web", "a", "1");
    state.adopt(release(1, vec![web.clone()], &[]));
    let apply = apply_one(&mut state, 0);
    state.applied(&apply, &with_uid(&web, 3, "first", false), 0);
    state.adopt(release(2, vec![], &["web"]));
    let deletion = state.to_delete(0).remove(0);
    state.adopt(release(3, vec![web.clone()], &[]));
    state.observe_deletion(&web.id, &with_uid(&web, 5, "first", true));
    state.deleted(
        &deletion,
        Deleted::Pending(PendingDeletion { uid: "first".into(), finalizers: vec![] }),
        0,
    );
    assert_eq!(apply_one(&mut state, 0).desired.id, web.id);
}

#[test]
fn a_list_counts_even_if_restored_storage_has_older_versions() {
    let mut state = State::default();
    let web = config("web", "a", "1");
    state.adopt(release(1, vec![web.clone()], &[]));
    apply_all(&mut state, 900, 0);
    assert!(!state.observe(&web.id, &live(&web, 40, "old")), "a watch that lags behind");
    state.list_begins("v1", "ConfigMap");
    assert!(state.observe(&web.id, &live(&web, 40, "old")));
    state.list_ends("v1", "ConfigMap");
    assert_eq!(apply_all(&mut state, 41, 0), ["a"], "the restored object is corrected");
}

#[test]
fn a_list_that_was_read_before_an_apply_does_not_replace_its_answer() {
    let mut state = State::default();
    let web = config("web", "a", "1");
    state.adopt(release(1, vec![web.clone()], &[]));
    state.list_begins("v1", "ConfigMap");
    apply_all(&mut state, 50, 0);
    assert!(!state.observe(&web.id, &live(&web, 49, "before")));
    state.list_ends("v1", "ConfigMap");
    assert!(state.to_apply(0).is_empty());
}

#[test]
fn each_version_of_a_kind_is_compared_with_its_own_manifests() {
    let scaler = |version: &str, name: &str, spec: Value| {
        wanted(
            name,
            json!({"apiVersion": version, "kind": "Scaler", "metadata": {"name": name, "namespace": "shop"}, "spec": spec}),
        )
    };
    let (old, new) = (
        scaler("example.com/v1", "old", json!({"cpu": 80})),
        scaler("example.com/v2", "new", json!({"metrics": ["cpu"]})),
    );
    let mut state = installed(vec![new.clone(), old.clone()]);
    // The watch of each version also shows the object of the other version, converted to its own.
    let shown = |version: &str, name: &str, spec: Value| json!({"apiVersion": version, "kind": "Scaler", "metadata": {"name": name, "namespace": "shop", "resourceVersion": "9"}, "spec": spec});
    assert!(!state.observe(&new.id, &shown("example.com/v1", "new", json!({"cpu": 50}))));
    assert!(!state.observe(&old.id, &shown("example.com/v2", "old", json!({"metrics": ["memory"]}))));
    assert!(state.to_apply(0).is_empty());
    // A list of one version does not count for objects of the other.
    state.list_begins("example.com/v1", "Scaler");
    state.observe(&old.id, &shown("example.com/v1", "old", json!({"cpu": 80})));
    assert!(!state.list_ends("example.com/v1", "Scaler"));
    assert!(state.to_apply(0).is_empty());
}

#[test]
fn an_answer_that_is_older_than_the_watch_changes_nothing() {
    let object = json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "album", "namespace": "shop"}});
    let claim = wanted("web", object.clone());
    let shown = |version: u64, uid: &str, phase: &str| {
        let mut object = object.clone();
        object["metadata"]["resourceVersion"] = version.to_string().into();
        object["metadata"]["uid"] = uid.into();
        object["status"]["phase"] = phase.into();
        object
    };
    let mut state = State::default();
    state.adopt(release(1, vec![claim.clone()], &[]));
    let apply = apply_one(&mut state, 0);
    // The volume is bound before the apply is answered, and no later event reports it again.
    state.observe(&claim.id, &shown(7, "first", "Bound"));
    state.applied(&apply, &shown(6, "first", "Pending"), 0);
    assert_eq!(state.components(&Default::default())[0].health, Health::Ready);
    // An answer with a newer object of the same name counts, whatever its version is.
    state.applied(&apply, &shown(5, "second", "Pending"), 0);
    assert_eq!(state.components(&Default::default())[0].health, Health::Reconciling);
}

#[test]
fn a_late_answer_tells_which_fields_the_server_changes() {
    let mut state = State::default();
    let web = config("web", "a", "1");
    state.adopt(release(1, vec![web.clone()], &[]));
    let apply = apply_one(&mut state, 0);
    state.observe(&web.id, &live(&web, 7, "normalised"));
    state.applied(&apply, &live(&web, 6, "normalised"), 0);
    assert!(state.to_apply(0).is_empty() && state.is_complete());
    // A field of the manifest was changed after the answer: that is drift.
    state.adopt(release(2, vec![config("web", "a", "2")], &[]));
    let apply = apply_one(&mut state, 0);
    state.observe(&web.id, &live(&web, 9, "meddled"));
    state.applied(&apply, &live(&web, 8, "2"), 0);
    assert!(apply_one(&mut state, 0).repair.is_some());
}
