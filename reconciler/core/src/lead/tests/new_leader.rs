//! Tests of a new leadership: which revision it starts from, and how verdicts and consents carry over.

use super::*;
use crate::hold::{self, Consent};

/// Returns a lead that has read only `r1`, while another leader has accepted and published `r2`.
fn behind() -> Scene {
    let mut scene = Scene::running();
    scene.on(Event::Deposed);
    let r2 = candidate("r2", &["shop", "bank"]);
    let record = hold::judge(&r2, None, &scene.knowledge).record;
    let good = Good { commit: "r2".into(), applications: BTreeMap::new() };
    scene.apply(Change::Revision {
        record: Box::new(record),
        good: Some(good),
        waits: false,
        consents: Vec::new(),
    });
    scene.effects.clear();
    scene
}

fn restored(commit: &str, applications: &[&str]) -> Event {
    let revision = Arc::new(candidate(commit, applications).revision);
    Event::Restored(Some(Effective { revision, frozen: BTreeSet::new() }))
}

#[test]
fn a_new_leader_does_not_go_back_to_a_revision_that_it_had_read_before() {
    let mut scene = behind();
    scene.on(restored("r2", &["shop", "bank"]));
    scene.lead_at(TWO);
    assert!(scene.effects.iter().any(|effect| matches!(effect, Effect::ReadSpec(TWO))));
    // The spec branch cannot be read yet.
    scene.effects.retain(|effect| !matches!(effect, Effect::ReadSpec(_)));
    scene.settle();
    assert_eq!(scene.knowledge.good.as_ref().unwrap().commit, "r2");
    assert_eq!(
        scene.pushes[2..],
        ["begin epoch 0.2.2", "place bank: web -> fog"],
        "it continues from the good revision"
    );
    // An answer to an earlier leadership is ignored.
    scene.on(Event::SpecRead(ONE));
    scene.settle();
    assert_eq!(scene.knowledge.good.as_ref().unwrap().commit, "r2");
    scene.on(Event::Candidate(candidate("r3", &["shop", "bank", "news"])));
    scene.on(Event::SpecRead(TWO));
    scene.settle();
    assert_eq!(scene.knowledge.good.as_ref().unwrap().commit, "r3");
}

#[test]
fn a_new_leader_decides_nothing_before_it_has_read_the_good_revision() {
    let mut scene = behind();
    scene.lead_at(TWO);
    scene.settle();
    assert_eq!(scene.pushes[2..], ["begin epoch 0.2.2"]);
    scene.on(restored("r1", &["shop"]));
    scene.settle();
    assert_eq!(scene.pushes.len(), 3, "this answers an earlier request");
    scene.on(Event::Candidate(candidate("r2", &["shop", "bank"])));
    scene.on(restored("r2", &["shop", "bank"]));
    scene.settle();
    assert_eq!(scene.pushes[3..], ["place bank: web -> fog"]);
}

#[test]
fn an_older_commit_can_become_good_again() {
    let mut scene = Scene::running();
    scene.on(Event::Candidate(candidate("r2", &["shop", "bank"])));
    scene.settle();
    let mut back = candidate("r1", &["shop"]);
    back.consents = vec![Consent { id: "c".into(), components: 1 }];
    scene.on(Event::Candidate(back));
    scene.settle();
    assert_eq!(scene.knowledge.revisions.len(), 2, "its verdict is known");
    assert_eq!(scene.knowledge.good.as_ref().unwrap().commit, "r1");
}

#[test]
fn only_an_accepted_revision_uses_up_a_consent() {
    let with = |commit: &str, applications: &[&str]| {
        let consents = vec![Consent { id: "c".into(), components: 2 }];
        Box::new(Candidate { consents, ..*candidate(commit, applications) })
    };
    let mut scene = Scene::running();
    scene.on(Event::Candidate(candidate("r2", &["shop", "bank", "news"])));
    scene.settle();
    let verdict = |scene: &Scene| scene.knowledge.revisions.back().unwrap().verdict;

    scene.on(Event::Candidate(Box::new(Candidate { refused: true, ..*with("r3", &["shop"]) })));
    scene.settle();
    assert_eq!(verdict(&scene), Verdict::Refused);
    scene.on(Event::Candidate(with("r4", &["shop"])));
    scene.settle();
    assert_eq!(verdict(&scene), Verdict::Accepted, "the refused commit did not use it up");
    scene.on(Event::Candidate(candidate("r5", &["shop", "bank", "news"])));
    // The same commits come back before the Knowledge Base has recorded `r5` as good.
    scene.on(Event::Candidate(with("r6", &["shop"])));
    scene.settle();
    assert_eq!(verdict(&scene), Verdict::Waiting);
    let good = scene.knowledge.good.clone().unwrap();
    assert_eq!(
        (&*good.commit, good.applications.len()),
        ("r6", 2),
        "two applications stay as they are in r5"
    );
}

#[test]
fn a_decision_is_published_even_if_its_refusal_is_recorded_late() {
    let mut scene = Scene::running();
    scene.on(Event::Candidate(candidate("r2", &["shop", "bank"])));
    let (intent, ..) = scene.until_push().unwrap();
    scene.on(Event::Pushed { intent, result: Pushed::Refused("protected".into()) });
    assert!(matches!(scene.effects[..], [Effect::Propose(_), Effect::ReadTip { .. }]));
    // The tip is read before the Knowledge Base has recorded the refusal.
    scene.effects.swap(0, 1);
    scene.settle();
    assert_eq!(scene.pushes[2..], ["place bank: web -> fog"]);
    assert!(scene.knowledge.placements.contains_key("bank"));
}

#[test]
fn a_missing_spec_branch_is_told_once_and_removes_nothing() {
    let mut scene = Scene::running();
    let pushes = scene.pushes.clone();
    for event in [Event::SpecMissing("main".into()), Event::SpecMissing("main".into()), Event::Poll] {
        scene.on(event);
        scene.settle();
    }
    let told: Vec<_> = scene.messages("SpecBranchMissing").collect();
    assert!(told.len() == 1 && told[0].contains("`main`"), "{told:?}");
    assert_eq!(scene.pushes, pushes);

    // The next leader finds the branch.
    scene.on(Event::Deposed);
    scene.on(Event::Candidate(candidate("r1", &["shop"])));
    scene.lead_at(TWO);
    scene.settle();
    assert_eq!(scene.messages("SpecBranchFound").count(), 1);
}
