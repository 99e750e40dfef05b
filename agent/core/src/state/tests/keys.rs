//! Secrets with the keys of proxies.

use qonnect_schema::layout::KEYS;

use super::*;

fn secret() -> Desired {
    let metadata = json!({"name": "db-qonnect-in", "namespace": "shop", "annotations": {KEYS: "shop"}});
    wanted("db", json!({"apiVersion": "v1", "kind": "Secret", "metadata": metadata}))
}

fn keys(number: u8) -> Keys {
    let text = |what: &str| format!("{what} {number}");
    Keys { authorities: text("authority"), certificate: text("certificate"), key: text("key") }
}

#[test]
fn a_revocation_of_the_cluster_asks_for_new_keys() {
    let mut object = secret().object();
    object["metadata"]["annotations"][qonnect_schema::routes::KEYS_AFTER] = "then".into();
    let mut state = State::default();
    state.adopt(release(1, vec![wanted("db", object)], &[]));
    assert_eq!(state.applications_with_keys()["shop"].as_deref(), Some("then"));
}

#[test]
fn a_secret_waits_for_its_certificate_and_follows_the_next_one() {
    let mut state = State::default();
    state.adopt(release(1, vec![secret()], &[]));
    assert_eq!(state.applications_with_keys(), [("shop".to_owned(), None)].into());
    assert!(apply_all(&mut state, 1, 0).is_empty() && state.trials().is_empty());
    assert!(
        state.issued("shop", Err("no authority".into())) && !state.issued("shop", Err("no authority".into()))
    );
    let (health, reason, message) = status_of(&state, "db");
    assert_eq!((health, reason.as_str()), (Health::Reconciling, "NoCertificate"));
    assert!(message.ends_with("no authority"), "{message}");

    assert!(state.issued("shop", Ok(keys(1))) && !state.issued("shop", Ok(keys(1))));
    assert_eq!(apply_all(&mut state, 1, 1), ["db-qonnect-in"]);
    let data = state.release().unwrap().objects[0].object()["data"].clone();
    assert_eq!(
        data,
        json!({"ca.crt": "YXV0aG9yaXR5IDE=", "tls.crt": "Y2VydGlmaWNhdGUgMQ==", "tls.key": "a2V5IDE="})
    );

    // A failed renewal and the next release keep what is there.
    state.issued("shop", Err("no lead answers".into()));
    state.adopt(release(2, vec![secret()], &[]));
    assert!(apply_all(&mut state, 1, 2).is_empty());
    assert!(state.issued("shop", Ok(keys(2))));
    assert_eq!(apply_all(&mut state, 2, 3), ["db-qonnect-in"]);

    // After a restart of the agent, the proxies go on with their keys until there are new ones.
    let mut restarted = State::new(state.inventory().clone(), Limits::default());
    restarted.adopt(release(2, vec![secret()], &[]));
    restarted.observe(&secret().id, &live(&secret(), 3, "1"));
    assert!(apply_all(&mut restarted, 3, 4).is_empty());
    assert_eq!(status_of(&restarted, "db").0, Health::Ready);
    assert!(restarted.issued("shop", Ok(keys(3))));
    assert_eq!(apply_all(&mut restarted, 4, 5), ["db-qonnect-in"]);
}
