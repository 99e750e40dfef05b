//! Signed commits in the whole system: people sign the spec branch and leads the deploy branch.

use std::path::{Path, PathBuf};
use std::process::Command;

use qonnect_schema::api::{RevisionRecord, Verdict};
use qonnect_tests::git::Checkout;
use qonnect_tests::process::{run, run_command};
use qonnect_tests::simulated::{PATIENCE, Simulated};
use qonnect_tests::wait::wait_for;
use qonnect_tests::world::{DEPLOY, Trust, World};
use qonnect_tests::{folder, programs};

const BOOKINFO: &str = "apps/bookinfo/application.yaml";

/// The keys of two people and of two leads. One of each is allowed.
struct Keys {
    folder: PathBuf,
}

impl Keys {
    fn new() -> (Self, Trust) {
        let keys = Self { folder: folder::fresh("trust-keys") };
        for person in ["ann", "bob"] {
            let file = keys.path(person);
            run("ssh-keygen", &["-q", "-t", "ed25519", "-N", "", "-C", person, "-f", file.to_str().unwrap()]);
        }
        let ann = std::fs::read_to_string(keys.path("ann.pub")).unwrap();
        std::fs::write(keys.path("people"), format!("ann@example.org {ann}")).unwrap();
        keys.certs("certs", "lead-1");
        keys.certs("others", "lead-2");
        std::fs::copy(keys.path("certs/lead-1.signing"), keys.path("signing")).unwrap();
        let trust = Trust {
            people: keys.path("people"),
            leads: keys.path("certs/allowed_signers"),
            signing_key: keys.path("signing"),
        };
        (keys, trust)
    }

    fn certs(&self, out: &str, lead: &str) {
        let mut certs = Command::new(programs::qonnect());
        certs.args(["certs", "--lead", lead, "--out"]).arg(self.path(out));
        run_command(certs);
    }

    fn path(&self, name: &str) -> PathBuf {
        self.folder.join(name)
    }
}

fn sign_as(world: &World, key: Option<&Path>) {
    let set = |name: &str, value: &str| drop(world.checkout.git(&["config", name, value]));
    set("gpg.format", "ssh");
    set("commit.gpgSign", if key.is_some() { "true" } else { "false" });
    if let Some(key) = key {
        set("user.signingKey", &key.display().to_string());
    }
}

async fn verdict(world: &World, commit: &str, wanted: Verdict) -> RevisionRecord {
    wait_for(&format!("{wanted:?} for {commit}"), PATIENCE, async || {
        let records = world.revisions().await?;
        let found = records.iter().find(|record| record.commit == commit && record.verdict == wanted);
        found.cloned().ok_or_else(|| format!("{records:?}\n{}", world.tails()))
    })
    .await
}

/// Waits until the errors that the clusters report meet a condition.
async fn stalled(world: &World, what: &str, holds: impl Fn(&[String]) -> bool) {
    wait_for(what, PATIENCE, async || {
        let clusters = world.clusters().await?;
        let stalled: Vec<_> = clusters.into_iter().map(|cluster| cluster.stalled).collect();
        if holds(&stalled) { Ok(()) } else { Err(format!("{stalled:?}\n{}", world.tails())) }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn unsigned_commits_have_no_effect_until_they_are_replaced() {
    let (keys, trust) = Keys::new();
    let leads = trust.leads.clone();
    let world = World::signed("trust", trust);
    sign_as(&world, Some(&keys.path("ann")));
    let fleet = Simulated::start_in(world, "trust", |_| {}).await;
    let world = &fleet.world;
    fleet.first_deployment().await;

    // The program `git` accepts the signatures of the lead on all commits.
    let checkout = &world.checkout;
    let allowed = format!("gpg.ssh.allowedSignersFile={}", leads.display());
    let verify = |commit: &str| checkout.git(&["-c", &allowed, "verify-commit", commit]);
    let history = checkout.history(DEPLOY);
    assert!(history.len() > 1);
    history.iter().for_each(|entry| drop(verify(&entry.commit)));

    // An unsigned commit and one of an unknown signer are both refused completely, with the reason.
    let (tip, placed) = (checkout.tip(DEPLOY), fleet.deployments());
    sign_as(world, None);
    checkout.edit(BOOKINFO, "energy: 1.0", "energy: 0.0");
    checkout.edit(BOOKINFO, "cost: 0.0", "cost: 1.0");
    let unsigned = verdict(world, &checkout.push("by nobody"), Verdict::Refused).await;
    assert!(
        unsigned.message.contains("it is not signed") && unsigned.message.contains("stays at"),
        "{unsigned:?}"
    );
    sign_as(world, Some(&keys.path("bob")));
    let by_bob = checkout.push("by bob");
    let refused = verdict(world, &by_bob, Verdict::Refused).await;
    assert!(refused.message.contains("not among the allowed signers"), "{refused:?}");
    let events = world.events().await.unwrap();
    assert!(
        events.iter().any(|event| event.reason == "RevisionRefused" && event.message.contains("not signed"))
    );
    assert_eq!((checkout.tip(DEPLOY), fleet.deployments()), (tip, placed));

    // In the meantime the lead gets a new key, which no agent knows yet.
    std::fs::copy(keys.path("others/lead-2.signing"), keys.path("signing")).unwrap();
    // Bob becomes an allowed signer. His commit is accepted without another push.
    let people =
        [keys.path("ann.pub"), keys.path("bob.pub")].map(|path| std::fs::read_to_string(path).unwrap());
    std::fs::write(keys.path("people"), format!("ann {}bob {}", people[0], people[1])).unwrap();
    verdict(world, &by_bob, Verdict::Accepted).await;
    stalled(world, "agents that refuse the new key", |said| {
        said.iter().any(|why| why.contains("is not trusted: it is signed by SHA256:"))
    })
    .await;
    assert_eq!(
        fleet.deployments()["productpage"],
        ["cloud-energy".to_owned()].into(),
        "running components are not affected"
    );

    let known = std::fs::read_to_string(&leads).unwrap();
    let new = std::fs::read_to_string(keys.path("others/allowed_signers")).unwrap();
    std::fs::write(&leads, known + &new).unwrap();
    stalled(world, "agents that know the new key", |said| said.iter().all(String::is_empty)).await;
    let settled = world.settled(PATIENCE).await;
    assert_ne!(settled["bookinfo/productpage"], "cloud-energy");
    verify(&checkout.history(DEPLOY).last().unwrap().commit);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_spec_branch_goes_back_only_with_a_signed_word() {
    let (keys, trust) = Keys::new();
    let mut world = World::signed("goes-back", trust);
    sign_as(&world, Some(&keys.path("ann")));
    world.checkout.copy_testbed();
    let old = world.checkout.push("An old version");
    world.start_lead().await;
    verdict(&world, &old, Verdict::Accepted).await;
    world.checkout.write("notes.txt", "mended");
    let new = world.checkout.push("The version without the hole");
    verdict(&world, &new, Verdict::Accepted).await;

    // Whoever controls the host can set the branch back to a commit that somebody has signed.
    world.checkout.git(&["push", "--quiet", "--force", "origin", &format!("{old}:main")]);
    let refused = verdict(&world, &old, Verdict::Refused).await;
    assert!(refused.message.contains("Qonnect-Goes-Back"), "{}", refused.message);
    world.checkout.git(&["reset", "--quiet", "--hard", &old]);
    let wanted = world.checkout.push(&format!("Back on purpose\n\nQonnect-Goes-Back: {}", &new[..7]));
    verdict(&world, &wanted, Verdict::Accepted).await;
}

/// Returns a lead that signs and has published Bookinfo, which is suspended now.
async fn suspended(name: &str) -> (Keys, World) {
    let (keys, trust) = Keys::new();
    let mut world = World::signed(name, trust);
    sign_as(&world, Some(&keys.path("ann")));
    world.checkout.copy_testbed();
    world.checkout.push("The fleet");
    world.start_lead().await;
    wait_for("a published revision", PATIENCE, async || {
        world.revisions().await?.into_iter().find_map(|record| record.published).ok_or_else(|| world.tails())
    })
    .await;
    world.checkout.edit(BOOKINFO, "spec:\n", "spec:\n  suspend: true\n");
    verdict(&world, &world.checkout.push("Suspend"), Verdict::Accepted).await;
    (keys, world)
}

/// Pushes an unsigned commit to the deploy branch that changes the files whose paths end with `suffix`, and adds two.
fn tamper(world: &World, suffix: &str, how: &[&str]) -> String {
    let stranger = Checkout::new(world.repository());
    let files = stranger.files(DEPLOY);
    stranger.git(&["checkout", "--quiet", "--detach", &format!("origin/{DEPLOY}")]);
    for (path, text) in files.iter().filter(|(path, _)| path.ends_with(suffix)) {
        stranger.write(path, format!("{text}# stranger\n"));
    }
    stranger.write("clusters/fog-cost/bookinfo/reviews/99-added.yaml", "# stranger\n");
    stranger.write("README.md", "# stranger\n");
    stranger.git(&["add", "--all"]);
    stranger.git(&[&["commit", "--quiet", "--allow-empty"], how].concat());
    stranger.git(&["push", "--quiet", "--force", "origin", &format!("HEAD:refs/heads/{DEPLOY}")]);
    stranger.git(&["rev-parse", "HEAD"]).trim().into()
}

/// Waits for commits above a foreign one, and checks that none of them has its changes.
async fn replaced(world: &World, foreign: &str, commits: usize) {
    let above = wait_for("commits of the lead", PATIENCE, async || {
        let history = world.checkout.history(DEPLOY).into_iter().map(|entry| entry.commit);
        let above: Vec<_> = history.skip_while(|commit| commit != foreign).skip(1).collect();
        if above.len() >= commits { Ok(above) } else { Err(world.tails()) }
    })
    .await;
    for commit in above {
        let found = world.checkout.command("git").args(["grep", "-l", "stranger", &commit]).output().unwrap();
        assert_eq!(found.status.code(), Some(1), "{}", String::from_utf8_lossy(&found.stdout));
    }
}

/// Waits for an event and returns its message.
async fn event(world: &World, reason: &str) -> String {
    wait_for(reason, PATIENCE, async || {
        let found = world.events().await?.into_iter().find(|event| event.reason == reason);
        found.map(|event| event.message).ok_or_else(|| world.tails())
    })
    .await
}

#[tokio::test(flavor = "multi_thread")]
async fn leads_sign_no_foreign_change_of_a_suspended_application() {
    let (_, mut world) = suspended("foreign").await;
    let files = world.checkout.files(DEPLOY);
    replaced(&world, &tamper(&world, ".yaml", &["--message", "Mine"]), 1).await;
    assert_eq!(world.checkout.files(DEPLOY), files);

    // A new leader finds a commit that has the trailers and the place of the last published one.
    world.kill_lead();
    let foreign = tamper(&world, ".yaml", &["--amend", "--no-edit"]);
    world.start_lead().await;
    replaced(&world, &foreign, 1).await;
    assert_eq!(world.checkout.files(DEPLOY), files);
}

#[tokio::test(flavor = "multi_thread")]
async fn without_the_published_commit_leads_sign_only_objects_with_known_digests() {
    let (_, mut world) = suspended("digests").await;
    let objects = |world: &World| {
        let files = world.checkout.files(DEPLOY).into_iter();
        files.filter(|(path, _)| !path.ends_with("release.yaml")).collect::<Vec<_>>()
    };
    let before = objects(&world);
    world.kill_lead();
    let foreign = tamper(&world, "release.yaml", &["--amend", "--no-edit"]);
    world.checkout.git(&["-C", &world.repository_folder(), "gc", "--quiet", "--prune=now"]);
    world.lose_clones();

    world.start_lead().await;
    replaced(&world, &foreign, 2).await;
    assert_eq!(objects(&world), before);
    let release = world.checkout.git(&["show", &format!("origin/{DEPLOY}:clusters/fog-energy/release.yaml")]);
    assert!(release.contains("reviews") && !release.contains("removals"), "{release}");
}

#[tokio::test(flavor = "multi_thread")]
async fn new_leads_take_over_only_what_a_known_lead_has_signed() {
    for with_own_key in [true, false] {
        let (keys, mut world) = suspended("taken-over").await;
        let files = world.checkout.files(DEPLOY);
        world.kill_lead();
        world.lose_disk();
        let foreign = tamper(&world, ".yaml", &["--message", "Mine"]);
        let copy = |from: &str, to: &str| std::fs::copy(keys.path(from), keys.path(to)).unwrap();
        copy("certs/allowed_signers", "earlier");
        copy("others/allowed_signers", "certs/allowed_signers");
        copy("others/lead-2.signing", "signing");

        world.launch_lead();
        let message = event(&world, "BranchOfOthers").await;
        let group = message.split([' ', ',']).find(|word| word.len() == 16).unwrap();
        let mut recover = Command::new(programs::qonnect());
        recover.args(["raft", "recover", "--adopt", group, "--lead", &world.url()]);
        run_command(recover);
        event(&world, "BranchUnverified").await;
        assert_eq!(world.tip(DEPLOY).as_ref(), Some(&foreign));

        match with_own_key {
            true => copy("certs/lead-1.signing", "signing"),
            false => copy("earlier", "certs/allowed_signers"),
        };
        replaced(&world, &foreign, 1).await;
        assert_eq!(world.checkout.files(DEPLOY), files);
    }
}
