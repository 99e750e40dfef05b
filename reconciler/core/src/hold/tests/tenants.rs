//! What runs keeps its quota, its namespace and its hosts, and the newcomer is held.

use serde_json::Value;

use super::*;
use crate::knowledge::{Change, Command};

fn with(name: &str, commit: &str, object: Value) -> Arc<ApplicationSource> {
    let mut source = ApplicationSource::clone(&source(name, commit, &["web"]));
    let manifest = Manifest { path: "web.yaml".into(), document: 0, object };
    source.manifests = Arc::new(BTreeMap::from([("web".into(), vec![manifest])]));
    Arc::new(source)
}

fn pods(name: &str, commit: &str, replicas: u64) -> Arc<ApplicationSource> {
    let spec = json!({"replicas": replicas, "template": {"spec": {"containers": []}}});
    with(
        name,
        commit,
        json!({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "web"}, "spec": spec}),
    )
}

fn under(spec: Value, mut candidate: Candidate) -> Candidate {
    let tenant = qonnect_schema::Tenant::new("mall", serde_json::from_value(spec).unwrap());
    candidate.revision.tenants.insert("mall".into(), tenant);
    candidate
}

fn two_pods(candidate: Candidate) -> Candidate {
    under(json!({"applications": ["*"], "quota": {"pods": 2}}), candidate)
}

/// Adds the application `a` with an error that depends on what ran before.
fn with_error(code: &str, source: Arc<ApplicationSource>, mut candidate: Candidate) -> Candidate {
    candidate.faulty.insert("a".into());
    candidate.conflicting.insert("a".into(), source);
    candidate.findings.push(Diagnostic {
        severity: Severity::Error,
        code: code.into(),
        file: String::new(),
        place: None,
        pointer: String::new(),
        message: String::new(),
        help: None,
        application: Some("a".into()),
    });
    candidate
}

fn first(candidate: &Candidate) -> Effective {
    judge(candidate, None, &Knowledge::default()).effective.unwrap()
}

fn names_of(effective: &Effective) -> Vec<&str> {
    effective.revision.applications.keys().map(String::as_str).collect()
}

#[test]
fn the_newcomer_is_held_when_a_quota_is_full_also_after_a_change_of_leader() {
    let (before, knowledge) = (first(&two_pods(of("r1", &[&pods("z", "r1", 2)]))), placed("z", "fog"));
    // The validation holds the later one by name.
    let mut second = two_pods(of("r2", &[&pods("a", "r2", 2)]));
    second.faulty.insert("z".into());
    second.conflicting.insert("z".into(), pods("z", "r2", 2));
    assert_eq!(judge(&second, Some(&before), &knowledge).record.held, ["a"]);
    assert_eq!(names_of(&Effective::restored(second, BTreeMap::new(), &knowledge)), ["z"]);
}

#[test]
fn held_versions_and_removals_that_wait_count_towards_a_quota() {
    let (before, knowledge) = (first(&two_pods(of("r1", &[&pods("z", "r1", 2)]))), placed("z", "fog"));
    let removed = two_pods(of("r2", &[&pods("a", "r2", 2)]));
    let broken = Candidate { faulty: BTreeSet::from(["z".to_owned()]), ..removed.clone() };
    for candidate in [removed, broken] {
        assert_eq!(names_of(&judge(&candidate, Some(&before), &knowledge).effective.unwrap()), ["z"]);
    }
}

#[test]
fn what_runs_above_its_quota_goes_on_with_a_warning_but_cannot_grow() {
    let knowledge = placed("z", "fog");
    let before = Effective::restored(two_pods(of("r1", &[&pods("z", "r1", 5)])), BTreeMap::new(), &knowledge);
    assert_eq!(names_of(&before), ["z"]);
    let record = |replicas| {
        judge(&two_pods(of("r2", &[&pods("z", "r2", replicas)])), Some(&before), &knowledge).record
    };
    let same = record(5);
    assert_eq!((same.verdict, same.findings.len()), (Verdict::Accepted, 1));
    assert_eq!(record(6).verdict, Verdict::Held);
}

#[test]
fn a_held_version_stays_held_when_the_one_that_runs_cannot_be_read_any_more() {
    let (before, mut knowledge) = (first(&two_pods(of("r1", &[&pods("z", "r1", 2)]))), placed("z", "fog"));
    let grown = |commit| two_pods(of(commit, &[&pods("z", commit, 3)]));
    let record = Box::new(judge(&grown("r2"), Some(&before), &knowledge).record);
    let change = Change::Revision { record, good: None, waits: false, consents: Vec::new() };
    knowledge.apply(1, &Command::new("1".into(), Timestamp::UNIX_EPOCH, change));

    let restored = Effective::restored(grown("r2"), BTreeMap::new(), &knowledge);
    assert!(restored.frozen.contains("z"));
    assert_eq!(judge(&grown("r3"), Some(&restored), &knowledge).record.held, ["z"]);
}

#[test]
fn a_held_application_keeps_its_namespace() {
    let before = first(&of("r1", &[&bringing("bank", "r1", None, "web")]));
    let mut second = of("r2", &[&bringing("evil", "r2", Some("bank"), "evil")]);
    second.faulty.insert("bank".into());
    assert_eq!(judge(&second, Some(&before), &Knowledge::default()).record.held, ["bank", "evil"]);
}

#[test]
fn the_name_of_an_application_does_not_open_the_namespace_of_another_one() {
    let bank = bringing("bank", "r2", Some("vault"), "web");
    let second = of("r2", &[&bank, &bringing("vault", "r2", None, "evil")]);
    let (before, knowledge) = (first(&of("r1", &[&bank])), placed("bank", "fog"));
    assert_eq!(judge(&second, Some(&before), &knowledge).record.held, ["vault"]);
    assert_eq!(names_of(&Effective::restored(second, BTreeMap::new(), &knowledge)), ["bank"]);
}

#[test]
fn a_wide_host_holds_only_an_application_that_did_not_serve_it() {
    let serving = |commit: &str, host: &str| {
        let (version, spec) = ("networking.k8s.io/v1", json!({"rules": [{"host": host}]}));
        with(
            "a",
            commit,
            json!({"apiVersion": version, "kind": "Ingress", "metadata": {"name": "web"}, "spec": spec}),
        )
    };
    let second = with_error("wide-host", serving("r2", "*.example.org"), of("r2", &[]));
    for (host, verdict) in [("*.example.org", Verdict::Accepted), ("a.example.org", Verdict::Held)] {
        let before = first(&of("r1", &[&serving("r1", host)]));
        let record = judge(&second, Some(&before), &Knowledge::default()).record;
        assert_eq!((record.verdict, record.findings.len()), (verdict, 1));
    }
}

#[test]
fn unbounded_pods_hold_only_an_application_that_did_not_have_them() {
    let cron_job = |commit: &str, policy: &str| {
        let job = json!({"spec": {"template": {"spec": {"containers": []}}}});
        let spec = json!({"schedule": "* * * * *", "concurrencyPolicy": policy, "jobTemplate": job});
        with(
            "a",
            commit,
            json!({"apiVersion": "batch/v1", "kind": "CronJob", "metadata": {"name": "web"}, "spec": spec}),
        )
    };
    let second = with_error("unbounded-pods", cron_job("r2", "Allow"), two_pods(of("r2", &[])));
    for (policy, verdict) in [("Allow", Verdict::Accepted), ("Forbid", Verdict::Held)] {
        let before = first(&two_pods(of("r1", &[&cron_job("r1", policy)])));
        let record = judge(&second, Some(&before), &Knowledge::default()).record;
        assert_eq!((record.verdict, record.findings.len()), (verdict, 1));
    }
    assert_eq!(names_of(&Effective::restored(second, BTreeMap::new(), &placed("a", "fog"))), ["a"]);
}

#[test]
fn the_cluster_scoped_kind_of_another_application_holds_only_one_that_adds_such_an_object() {
    let definition = json!({
        "apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition", "metadata": {"name": "issuers.pki.org"},
        "spec": {"scope": "Cluster", "group": "pki.org", "names": {"kind": "Issuer"}},
    });
    let operator = with("operator", "r2", definition);
    let issuer = |commit: &str, name: &str| {
        with("a", commit, json!({"apiVersion": "pki.org/v1", "kind": "Issuer", "metadata": {"name": name}}))
    };
    let second = with_error("cluster-scoped", issuer("r2", "one"), of("r2", &[&operator]));
    for (name, verdict) in [("one", Verdict::Accepted), ("other", Verdict::Held)] {
        let before = first(&of("r1", &[&issuer("r1", name)]));
        let record = judge(&second, Some(&before), &Knowledge::default()).record;
        assert_eq!((record.verdict, record.findings.len()), (verdict, 1));
    }
    assert_eq!(judge(&second, None, &Knowledge::default()).record.held, ["a"]);
    let restored = Effective::restored(second, BTreeMap::new(), &placed("a", "fog"));
    assert_eq!(names_of(&restored), ["a", "operator"]);
}

#[test]
fn a_held_application_follows_the_cluster_selector_of_its_tenant() {
    let mut before = effective("r1", &["a"]);
    for site in ["berlin", "paris"] {
        let spec = json!({"applications": ["a"], "clusterSelector": {"matchLabels": {"site": site}}});
        let broken =
            Candidate { faulty: BTreeSet::from(["a".to_owned()]), ..under(spec, candidate(site, &[])) };
        before = judge(&broken, Some(&before), &Knowledge::default()).effective.unwrap();
        let selector = &before.revision.applications["a"].application.spec.components[0].cluster_selector;
        assert_eq!(selector.match_expressions.len(), 1);
        assert_eq!(selector.match_expressions[0].values, [site]);
    }
    let without_tenant = Candidate { faulty: BTreeSet::from(["a".to_owned()]), ..candidate("r4", &[]) };
    let after = judge(&without_tenant, Some(&before), &Knowledge::default()).effective.unwrap();
    assert_eq!(after.revision.applications["a"], before.revision.applications["a"]);
}
