//! The objects that are deleted, their order, and the objects that stay.

use super::*;

#[test]
fn new_objects_are_applied_before_old_ones_are_deleted_unless_these_block_them() {
    let service = |name: &str| {
        wanted(
            "web",
            json!({"apiVersion": "v1", "kind": "Service", "metadata": {"name": name, "namespace": "shop"}}),
        )
    };
    let mut state = installed(vec![service("old"), config("web", "map", "1")]);
    state.adopt(release(2, vec![service("new")], &[]));
    let apply = apply_one(&mut state, 0);
    assert!(state.to_delete(0).is_empty(), "the old Service does not block the new one yet");
    state.failed(&apply.desired.id, failure(IN_USE), 0);
    let doomed = state.to_delete(0);
    assert_eq!(
        doomed.iter().map(|one| one.id.name.as_str()).collect::<Vec<_>>(),
        ["old"],
        "the ConfigMap waits"
    );
    state.deleted(&doomed[0], Deleted::Done, 0);
    assert_eq!(apply_all(&mut state, 2, 0), ["new"], "without a delay");
    assert_eq!(state.to_delete(0)[0].id.name, "map");
}

#[test]
fn an_object_is_deleted_again_while_an_unanswered_apply_may_create_it() {
    for restarts in [false, true] {
        let mut state = installed(vec![config("web", "a", "1"), config("web", "b", "1")]);
        state.adopt(release(2, vec![config("web", "a", "2"), config("web", "b", "1")], &[]));
        apply_one(&mut state, 0);
        if restarts {
            state = State::new(state.inventory().clone(), Limits::default());
        }
        state.adopt(release(3, vec![], &["web"]));
        let mut deleted = Vec::new();
        for second in 0..20 {
            for deletion in state.to_delete(second * 1_000) {
                state.deleted(&deletion, Deleted::Done, second * 1_000);
                deleted.push(format!("{} at {second}", deletion.id.name));
            }
            match second < 7 {
                true => assert_eq!(status_of(&state, "web").0, Health::Terminating),
                false => assert!(state.inventory().is_empty()),
            }
        }
        assert_eq!(deleted, ["a at 0", "b at 0", "a at 1", "a at 3", "a at 7"]);
    }
}

#[test]
fn an_object_that_two_api_groups_show_is_not_deleted() {
    let ingress = |version: &str| {
        wanted(
            "web",
            json!({"apiVersion": version, "kind": "Ingress", "metadata": {"name": "web", "namespace": "shop"}}),
        )
    };
    let mut state = State::default();
    state.adopt(release(1, vec![ingress("extensions/v1beta1")], &[]));
    let apply = apply_one(&mut state, 0);
    state.applied(&apply, &with_uid(&apply.desired, 1, "u", false), 0);
    state.adopt(release(2, vec![ingress("networking.k8s.io/v1")], &[]));
    let apply = apply_one(&mut state, 0);
    state.applied(&apply, &with_uid(&apply.desired, 2, "u", false), 0);
    let deletion = state.to_delete(0).remove(0);
    assert_eq!((deletion.id.group.as_str(), deletion.spared.as_deref()), ("extensions", Some("u")));
}

#[test]
fn a_hanging_deletion_is_reported_once_with_its_finalizers() {
    let web = config("web", "a", "1");
    let mut state = installed(vec![web.clone()]);
    state.adopt(release(2, vec![], &["web"]));
    let ending = PendingDeletion { uid: "1".into(), finalizers: vec!["example.com/hold".into()] };
    let mut now = 0;
    for _ in 0..8 {
        let deletion = state.to_delete(now).remove(0);
        state.deleted(&deletion, Deleted::Pending(ending.clone()), now);
        now = state.next_due(now).unwrap();
    }
    let notices = state.take_notices();
    assert_eq!(notices.len(), 1);
    assert_eq!(notices[0].reason, "DeletionHangs");
    assert!(notices[0].message.contains("example.com/hold"), "{}", notices[0].message);
}

#[test]
fn a_controller_stays_until_it_has_cleaned_up_its_resources_or_a_minute_has_passed() {
    let object = |version: &str, kind: &str, name: &str| {
        wanted(
            "web",
            json!({"apiVersion": version, "kind": kind, "metadata": {"name": name, "namespace": "shop"}}),
        )
    };
    let operator = vec![
        object("apiextensions.k8s.io/v1", "CustomResourceDefinition", "lamps.example.org"),
        object("apps/v1", "Deployment", "operator"),
        object("example.org/v1", "Lamp", "desk"),
    ];
    let names = |state: &mut State, now| {
        state.to_delete(now).into_iter().map(|deletion| deletion.id.name).collect::<Vec<_>>()
    };
    let removed = || {
        let mut state = installed(operator.clone());
        state.adopt(release(2, vec![], &["web"]));
        let lamp = state.to_delete(0).remove(0);
        assert_eq!(names(&mut state, 0), ["desk"]);
        let ending = PendingDeletion { uid: "1".into(), finalizers: vec!["example.org/off".into()] };
        state.deleted(&lamp, Deleted::Pending(ending.clone()), 0);
        assert!(state.to_delete(0).is_empty(), "the operator switches the lamp off");
        (state, lamp, ending)
    };
    let (mut state, lamp, _) = removed();
    state.deleted(&lamp, Deleted::Done, 0);
    assert_eq!(names(&mut state, 0), ["operator", "lamps.example.org"]);

    let (mut state, lamp, ending) = removed();
    let mut now = state.next_due(0).unwrap();
    while names(&mut state, now) == ["desk"] {
        state.deleted(&lamp, Deleted::Pending(ending.clone()), now);
        now = state.next_due(now).unwrap();
    }
    assert!((30_000..90_000).contains(&now), "{now}");
    assert_eq!(names(&mut state, now), ["desk", "operator", "lamps.example.org"]);
}

#[test]
fn claims_of_a_removed_component_stay_until_a_user_wants_them_deleted() {
    let object = json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "album", "namespace": "shop"}});
    let claim = wanted("web", object.clone());
    let mut shown = json!({"apiVersion": "v1", "metadata": {"uid": "u1", "resourceVersion": "3",
        "labels": {"qonnect.io/application": "shop", "qonnect.io/component": "web"}},
        "spec": {"resources": {"requests": {"storage": "5Gi"}}}});
    let mut state = installed(vec![claim.clone(), config("web", "a", "1")]);
    state.observe(&claim.id, &shown);
    assert!(state.details().kept_claims.is_empty());
    state.adopt(release(2, vec![], &["web"]));
    let deletions = state.to_delete(0);
    assert_eq!(deletions.iter().map(|one| one.id.name.as_str()).collect::<Vec<_>>(), ["a"]);
    assert_eq!(state.take_notices()[0].reason, "DataKept");
    state.deleted(&deletions[0], Deleted::Done, 0);
    assert!(state.components(&Default::default()).is_empty(), "the component is gone, and may run elsewhere");
    let kept = state.details().kept_claims;
    assert_eq!(
        (kept[0].name.as_str(), kept[0].size.as_str(), kept[0].component.as_str()),
        ("album", "5Gi", "web")
    );

    assert!(!state.delete_claims(BTreeSet::new()) && state.to_delete(0).is_empty());
    assert!(state.delete_claims(BTreeSet::from(["u1".into(), "another".into()])));
    let asked = state.to_delete(0).remove(0);
    assert_eq!((asked.id.name.as_str(), asked.uid.as_deref()), ("album", Some("u1")));
    // A component needs it again before it is deleted.
    state.adopt(release(3, vec![claim.clone()], &[]));
    assert!(state.to_delete(0).is_empty());
    shown["metadata"]["uid"] = "u2".into();
    state.adopt(release(4, vec![], &["web"]));
    state.to_delete(0);
    state.observe(&claim.id, &shown);
    assert!(state.to_delete(0).is_empty(), "the user meant another claim of the same name");
}
