//! Tests of the verdicts on commits of the spec branch.

use qonnect_schema::documents::application::{ApplicationSpec, Objectives};
use qonnect_schema::documents::placement::{ComponentPlacement, PlacementSpec};
use qonnect_schema::manifest::Manifest;
use qonnect_schema::{Application, Cluster, ClusterSpec, Epoch, Placement};
use serde_json::json;

use super::*;

mod tenants;

fn source(name: &str, commit: &str, components: &[&str]) -> Arc<ApplicationSource> {
    let component = |name: &&str| serde_json::from_value(json!({"name": name, "manifests": ["m"]})).unwrap();
    let spec = ApplicationSpec {
        objectives: Objectives { energy: 1.0, ..Default::default() },
        components: components.iter().map(component).collect(),
        ..Default::default()
    };
    let application = Application::new(name, spec);
    Arc::new(ApplicationSource { commit: commit.into(), application, manifests: Arc::default() })
}

/// Returns a commit with one cluster and these applications, which have one component each.
fn candidate(commit: &str, applications: &[&str]) -> Candidate {
    let applications = applications.iter().map(|name| ((*name).to_owned(), source(name, commit, &["web"])));
    Candidate {
        revision: Revision {
            commit: commit.into(),
            clusters: BTreeMap::from([("fog".into(), Cluster::new("fog", ClusterSpec::default()))]),
            applications: applications.collect(),
            ..Revision::default()
        },
        subject: "subject".into(),
        seen: Timestamp::UNIX_EPOCH,
        findings: Vec::new(),
        refused: false,
        distrust: None,
        faulty: BTreeSet::new(),
        conflicting: BTreeMap::new(),
        consents: Vec::new(),
    }
}

fn effective(commit: &str, applications: &[&str]) -> Effective {
    judge(&candidate(commit, applications), None, &Knowledge::default()).effective.unwrap()
}

fn placed(application: &str, cluster: &str) -> Knowledge {
    let component = ComponentPlacement { cluster: Some(cluster.into()), ..Default::default() };
    let spec = PlacementSpec {
        revision: "r".into(),
        kb_index: 1,
        epoch: Epoch::default(),
        components: BTreeMap::from([("web".into(), component)]),
        ..Default::default()
    };
    let placement = Arc::new(Placement::new(application, spec));
    let mut knowledge = Knowledge::default();
    knowledge.placements = Arc::new(BTreeMap::from([(application.into(), placement)]));
    knowledge
}

const FIVE: &[&str] = &["a", "b", "c", "d", "e"];

#[test]
fn a_commit_without_errors_is_accepted() {
    let judged = judge(&candidate("r1", FIVE), None, &Knowledge::default());
    assert_eq!(judged.record.verdict, Verdict::Accepted);
    assert_eq!(judged.effective.unwrap().good(), Good { commit: "r1".into(), applications: BTreeMap::new() });
}

#[test]
fn a_faulty_application_stays_at_its_last_good_commit_and_others_go_on() {
    let before = effective("r1", FIVE);
    let faulty = BTreeSet::from(["e".to_owned()]);
    let judged =
        judge(&Candidate { faulty, ..candidate("r2", &FIVE[..4]) }, Some(&before), &Knowledge::default());
    assert_eq!((judged.record.verdict, &judged.record.held[..]), (Verdict::Held, &["e".to_owned()][..]));
    let effective = judged.effective.unwrap();
    assert_eq!(effective.revision.applications["e"].commit, "r1");
    assert_eq!(effective.revision.applications["a"].commit, "r2");
    assert_eq!(effective.good().applications, BTreeMap::from([("e".into(), "r1".into())]));
}

#[test]
fn held_applications_never_count_as_removed() {
    let before = effective("r1", FIVE);
    let faulty = FIVE.iter().map(|name| (*name).to_owned()).collect();
    let judged = judge(&Candidate { faulty, ..candidate("r2", &[]) }, Some(&before), &Knowledge::default());
    assert_eq!(judged.record.verdict, Verdict::Held);
    assert_eq!(judged.effective.unwrap().revision.applications, before.revision.applications);
}

#[test]
fn a_faulty_application_that_runs_without_a_readable_source_is_frozen() {
    let faulty = BTreeSet::from(["a".to_owned(), "new".to_owned()]);
    let judged = judge(&Candidate { faulty, ..candidate("r2", &[]) }, None, &placed("a", "fog"));
    assert_eq!(judged.effective.unwrap().frozen, BTreeSet::from(["a".to_owned()]));
}

fn with_service(source: &ApplicationSource) -> Arc<ApplicationSource> {
    let object = json!({"apiVersion": "v1", "kind": "Service", "metadata": {"name": "db"}});
    let mut source = source.clone();
    source.application.spec.namespace = Some("shared".into());
    source.manifests =
        BTreeMap::from([("web".into(), vec![Manifest { path: "m".into(), document: 0, object }])]).into();
    Arc::new(source)
}

#[test]
fn an_application_that_takes_an_object_of_a_held_one_is_held_too() {
    let mut first = candidate("r1", &["a", "b"]);
    first.revision.applications.insert("b".into(), with_service(&source("b", "r1", &["web"])));
    let before = judge(&first, None, &Knowledge::default()).effective.unwrap();

    let mut second = candidate("r2", &["a"]);
    second.revision.applications.insert("a".into(), with_service(&source("a", "r2", &["web"])));
    second.faulty = BTreeSet::from(["b".to_owned()]);
    let judged = judge(&second, Some(&before), &Knowledge::default());

    assert_eq!(judged.record.held, ["a", "b"]);
    let effective = judged.effective.unwrap();
    assert_eq!(effective.revision.applications["a"].commit, "r1");
    let older = before.revision.applications.clone();
    assert_eq!(Effective::restored(second, older, &Knowledge::default()), effective);
}

#[test]
fn an_error_outside_of_apps_refuses_the_commit() {
    let before = effective("r1", FIVE);
    let candidate = Candidate { refused: true, ..candidate("r2", FIVE) };
    let judged = judge(&candidate, Some(&before), &Knowledge::default());
    assert_eq!((judged.record.verdict, judged.effective), (Verdict::Refused, None));
}

#[test]
fn a_commit_without_a_trusted_signature_is_refused_with_the_reason() {
    let before = effective("1234567890", FIVE);
    let distrust = Some("the commit is not trusted: it is not signed".to_owned());
    let candidate = Candidate { refused: true, distrust, ..candidate("r2", &[]) };
    let judged = judge(&candidate, Some(&before), &Knowledge::default());
    assert_eq!((judged.record.verdict, judged.effective), (Verdict::Refused, None));
    assert_eq!(judged.record.message, "the commit is not trusted: it is not signed, stays at 1234567");
}

#[test]
fn removing_one_of_five_applications_is_accepted_but_two_need_consent() {
    let before = effective("r1", FIVE);
    let verdict = |left: &[&str], components| {
        let consents = vec![Consent { id: "c".into(), components }];
        let candidate = Candidate { consents, ..candidate("r2", left) };
        judge(&candidate, Some(&before), &Knowledge::default()).record
    };
    assert_eq!(verdict(&FIVE[..4], 0).verdict, Verdict::Accepted);
    let waiting = verdict(&FIVE[..3], 1);
    assert_eq!(waiting.verdict, Verdict::Waiting);
    assert!(waiting.message.contains("`Qonnect-Allow-Removals: 2`"), "{}", waiting.message);
    assert_eq!(verdict(&FIVE[..3], 2).verdict, Verdict::Accepted);
}

#[test]
fn a_consent_and_its_copies_count_once() {
    let before = effective("r1", FIVE);
    let consent = Consent::read("A <a@b>", 7, "away\n\nQonnect-Allow-Removals: 2\n").unwrap();
    let copy = Consent::read("A <a@b>", 7, "away\n\nQonnect-Allow-Removals: 2").unwrap();
    assert_eq!(consent, copy);
    assert_ne!(consent.id, Consent::read("A <a@b>", 8, "away\n\nQonnect-Allow-Removals: 2").unwrap().id);
    let mut knowledge = Knowledge::default();
    let candidate = Candidate { consents: vec![copy], ..candidate("r2", &FIVE[..3]) };
    assert_eq!(judge(&candidate, Some(&before), &knowledge).record.verdict, Verdict::Accepted);
    Arc::make_mut(&mut knowledge.consents).push_back(consent.id);
    assert_eq!(judge(&candidate, Some(&before), &knowledge).record.verdict, Verdict::Waiting);
}

#[test]
fn more_than_a_quarter_of_the_components_waits_even_in_one_application() {
    let with = |commit: &str, components: &[&str]| {
        let mut candidate = candidate(commit, &[]);
        candidate.revision.applications.insert("a".into(), source("a", commit, components));
        candidate
    };
    let before = judge(&with("r1", FIVE), None, &Knowledge::default()).effective.unwrap();
    let verdict =
        |left: &[&str]| judge(&with("r2", left), Some(&before), &Knowledge::default()).record.verdict;
    assert_eq!(verdict(&FIVE[..4]), Verdict::Accepted);
    assert_eq!(verdict(&FIVE[..3]), Verdict::Waiting);
}

#[test]
fn placed_components_count_even_if_their_source_is_unknown() {
    let judged = judge(&candidate("r2", &["b"]), None, &placed("a", "fog"));
    assert_eq!(judged.record.verdict, Verdict::Waiting);
}

#[test]
fn only_an_empty_cluster_can_be_removed() {
    let before = effective("r1", &["a"]);
    let mut candidate = candidate("r2", &["a"]);
    candidate.revision.clusters.clear();
    let judged = judge(&candidate, Some(&before), &placed("a", "fog"));
    assert_eq!((judged.record.verdict, judged.provisional), (Verdict::Refused, true));
    assert!(judged.record.findings[0].message.contains("a/web"));
    assert_eq!(judge(&candidate, Some(&before), &Knowledge::default()).record.verdict, Verdict::Accepted);
}

#[test]
fn the_trailer_is_read_from_any_line_of_the_message() {
    assert_eq!(allowed_removals("remove\n\nQonnect-Allow-Removals: 12\nSigned-off-by: a"), 12);
    assert_eq!(allowed_removals("remove\n\nqonnect-allow-removals:3"), 3);
    assert_eq!(allowed_removals("remove Qonnect-Allow-Removals"), 0);
    assert_eq!(allowed_removals("x\n\nQonnect-Allow-Removals: all"), 0);
}

/// Returns an application with a Service of this name in this namespace.
fn bringing(name: &str, commit: &str, namespace: Option<&str>, service: &str) -> Arc<ApplicationSource> {
    let mut source = ApplicationSource::clone(&source(name, commit, &["web"]));
    source.application.spec.namespace = namespace.map(Into::into);
    let object = json!({"apiVersion": "v1", "kind": "Service", "metadata": {"name": service}});
    let manifest = Manifest { path: "web.yaml".into(), document: 0, object };
    source.manifests = Arc::new(BTreeMap::from([("web".into(), vec![manifest])]));
    Arc::new(source)
}

fn of(commit: &str, applications: &[&Arc<ApplicationSource>]) -> Candidate {
    let mut candidate = candidate(commit, &[]);
    let named = applications.iter().map(|source| (source.application.name().to_owned(), (*source).clone()));
    candidate.revision.applications = named.collect();
    candidate
}

#[test]
fn who_has_an_object_keeps_it_whatever_the_names_are() {
    let shared = Some("shared");
    let (victim, thief) = (bringing("victim", "r1", shared, "web"), bringing("aaa", "r1", shared, "other"));
    let before = judge(&of("r1", &[&thief, &victim]), None, &Knowledge::default()).effective.unwrap();
    // The validation holds the later one by name, which is the victim.
    let (victim, thief) = (bringing("victim", "r2", shared, "web"), bringing("aaa", "r2", shared, "web"));
    let mut candidate = of("r2", &[&thief]);
    candidate.faulty.insert("victim".into());
    candidate.conflicting.insert("victim".into(), victim);
    let judged = judge(&candidate, Some(&before), &Knowledge::default());
    assert_eq!((judged.record.verdict, &*judged.record.held), (Verdict::Held, &["aaa".to_owned()][..]));
    assert_eq!(judged.record.findings.len(), 1, "{:?}", judged.record.findings);
    assert!(judged.record.findings[0].message.contains("of `victim`"), "{:?}", judged.record.findings);
    let effective = judged.effective.unwrap();
    let commits = |effective: &Effective| {
        let commits = effective.revision.applications.iter();
        commits.map(|(name, source)| (name.clone(), source.commit.clone())).collect::<Vec<_>>()
    };
    let expected = [("aaa".to_owned(), "r1".to_owned()), ("victim".to_owned(), "r2".to_owned())];
    assert_eq!(commits(&effective), expected);
    // Another lead reads the same from the commits.
    let older = BTreeMap::from([("aaa".to_owned(), before.revision.applications["aaa"].clone())]);
    assert_eq!(commits(&Effective::restored(candidate, older, &placed("victim", "fog"))), expected);
}

#[test]
fn a_new_application_does_not_enter_the_namespace_of_another_one() {
    let victim = bringing("victim", "r1", None, "web");
    let friend = bringing("friend", "r1", Some("victim"), "friend");
    // When the leads read the repository for the first time, both are there already, and stay.
    let first = judge(&of("r1", &[&victim, &friend]), None, &Knowledge::default());
    assert_eq!(first.record.verdict, Verdict::Accepted);
    let before = first.effective.unwrap();
    let evil = bringing("evil", "r2", Some("victim"), "evil");
    let mut second = of("r2", &[&victim, &friend, &evil]);
    let judged = judge(&second, Some(&before), &Knowledge::default());
    assert_eq!(judged.record.held, ["evil"]);
    assert!(judged.record.findings[0].message.contains("belongs to the application"), "{:?}", judged.record);

    // A tenant that has both may let them share it.
    let spec = serde_json::from_value(json!({"applications": ["victim", "friend", "evil"]})).unwrap();
    second.revision.tenants.insert("mall".into(), qonnect_schema::Tenant::new("mall", spec));
    assert_eq!(judge(&second, Some(&before), &Knowledge::default()).record.verdict, Verdict::Accepted);
}

#[test]
fn a_removal_that_waits_holds_only_its_own_applications() {
    let before = effective("r1", FIVE);
    let mut candidate = candidate("r2", &FIVE[..3]);
    let judged = judge(&candidate, Some(&before), &Knowledge::default());
    assert_eq!((judged.record.verdict, judged.record.held.len()), (Verdict::Waiting, 2));
    let commit = |effective: &Effective, name: &str| effective.revision.applications[name].commit.clone();
    let effective = judged.effective.unwrap();
    assert_eq!((commit(&effective, FIVE[0]), commit(&effective, FIVE[4])), ("r2".into(), "r1".into()));
    // It stays after a restart, too, and goes with the consent.
    let good = effective.good();
    let older =
        good.applications.keys().map(|name| (name.clone(), before.revision.applications[name].clone()));
    let restored = Effective::restored(candidate.clone(), older.collect(), &Knowledge::default());
    assert_eq!(restored.revision.applications.len(), 5);
    candidate.consents = vec![Consent { id: "c".into(), components: 2 }];
    let judged = judge(&candidate, Some(&effective), &Knowledge::default());
    assert_eq!(
        (judged.record.verdict, judged.effective.unwrap().revision.applications.len()),
        (Verdict::Accepted, 3)
    );
}
