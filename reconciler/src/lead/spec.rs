//! Fetches and checks the spec branch, on a thread of its own, and gives each new commit to the core as a candidate.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::{Arc, mpsc};

use jiff::Timestamp;
use qonnect_core::hold::{Candidate, Consent, Effective};
use qonnect_core::knowledge::{Good, Knowledge};
use qonnect_core::lead::Event;
use qonnect_git::signature::{Distrust, Signers};
use qonnect_git::{Commit, Depth, Error, Limits, Mirror, Remote};
use qonnect_schema::diagnostic::{Diagnostic, Severity};
use qonnect_schema::revision::short_commit;
use qonnect_schema::tree::Tree;
use qonnect_schema::validate::{self, Checked, Checker};
use qonnect_schema::{Epoch, layout};
use tokio::sync::oneshot;
use tokio_util::sync::CancellationToken;

use super::events::Events;
use super::git::{self, EXCHANGE_TIMEOUT};

/// How many of the newest commits are searched for consents to removals.
const CONSENTS_DEPTH_MAX: usize = 1_000;

/// The trailer of a signed commit that leaves the last good one. Its value is the id of that commit.
const GOES_BACK: &str = "Qonnect-Goes-Back";

/// After this many failures in a row, an event tells people that the spec branch cannot be read.
const FAILURES_BEFORE_EVENT: u32 = 3;

/// Work for the thread.
pub(super) enum Work {
    /// Looks for a new commit and sends `done` whether the remote answered. `counted`: see [`Knowledge::counted`].
    ///
    /// `good` is the last good commit. If commits need signatures, the branch leaves it only with a signed word.
    Fetch { counted: Vec<String>, good: Option<String>, done: oneshot::Sender<bool>, end: CancellationToken },
    /// Confirms the next successful fetch to the leadership with this epoch.
    Confirm(Epoch),
    /// Reads the revision again that was in effect before a restart.
    Restore { good: Good, knowledge: Arc<Knowledge> },
    /// Reads the approved revision again, while a newer one waits for approval.
    ReadApproved { good: Good, knowledge: Arc<Knowledge> },
}

/// Starts the thread. It ends when every sender is dropped.
pub(super) fn start(
    path: &Path,
    remote: Remote,
    branch: String,
    signers: Option<Signers>,
    events: Events,
) -> anyhow::Result<mpsc::Sender<Work>> {
    let (sender, work) = mpsc::channel();
    git::start("spec-branch", path, remote, move |mut mirror| {
        mirror.only(layout::is_read);
        let checker = Checker::default();
        let mut spec = Spec { mirror, branch, signers, checker, seen: None, confirm: None, failures: 0 };
        for work in work {
            spec.carry_out(work, &events);
        }
    })?;
    Ok(sender)
}

struct Spec {
    mirror: Mirror,
    branch: String,
    /// `None`: commits need no signature.
    signers: Option<Signers>,
    /// Keeps the last checked tree, so that a push only costs what it changes.
    checker: Checker,
    /// The newest commit that the core got, and the reason if it is not trusted.
    seen: Option<(String, Option<Distrust>)>,
    /// The leadership that waits for the next successful fetch.
    confirm: Option<Epoch>,
    /// The number of failures in a row. Only the first one is logged.
    failures: u32,
}

impl Spec {
    fn carry_out(&mut self, work: Work, events: &Events) {
        match work {
            Work::Fetch { counted, good, done, end } => {
                self.mirror.end_with(end);
                let result = self.fetch(&counted, good.as_deref(), events);
                if !matches!(result, Err(Error::Ended)) {
                    self.report(result.as_ref().err(), events);
                }
                // The receiver is gone when the lead is stopping.
                let _ = done.send(result.is_ok());
            }
            Work::Confirm(epoch) => self.confirm = Some(epoch),
            Work::Restore { good, knowledge } => {
                events.send(Event::Restored(self.read_again(&good, &knowledge)));
            }
            Work::ReadApproved { good, knowledge } => {
                let effective = self.read_again(&good, &knowledge);
                events.send(Event::Approved { good, effective });
            }
        }
    }

    /// Fetches the branch and gives its tip to the core if the tip, or the trust in it, has changed.
    fn fetch(&mut self, counted: &[String], good: Option<&str>, events: &Events) -> Result<(), Error> {
        let Some(tip) = self.mirror.fetch(&self.branch, Depth::Following, EXCHANGE_TIMEOUT)? else {
            if self.seen.take().is_some() || self.failures == 0 {
                tracing::warn!(
                    branch = self.branch,
                    "the spec branch does not exist; nothing changes until it does"
                );
            }
            self.failures += 1;
            events.send(Event::SpecMissing(self.branch.clone()));
            return Ok(());
        };
        // Only the history tells which consents to removals are new. A first revision needs none, nor does one that has counted.
        let needs_history = !counted.is_empty() && !counted.contains(&tip);
        if needs_history {
            self.complete(&tip)?;
        }
        // The allowed signers may change without a new commit.
        let distrust = self.distrust(&tip, good)?;
        let seen = (tip, distrust);
        if self.seen.as_ref() != Some(&seen) {
            let candidate = match &seen {
                (tip, None) => self.read(tip, counted)?,
                (tip, Some(distrust)) => untrusted(self.mirror.commit(tip)?, distrust),
            };
            events.send(Event::Candidate(Box::new(candidate)));
            self.seen = Some(seen);
        }
        if let Some(epoch) = self.confirm.take() {
            events.send(Event::SpecRead(epoch));
        }
        // The next commit needs the history. The leads plan from this one meanwhile, however long it takes.
        if let Some((tip, _)) = self.seen.clone()
            && !needs_history
        {
            self.complete(&tip)?;
        }
        Ok(())
    }

    /// Fetches the history of a commit. If that fails, the commit counts anyway: see [`Self::consents`].
    fn complete(&mut self, commit: &str) -> Result<(), Error> {
        match self.mirror.complete(commit, EXCHANGE_TIMEOUT) {
            Err(error) if !matches!(error, Error::Ended) => {
                tracing::warn!(%error, "the history of the spec branch cannot be fetched; this is tried again");
                Ok(())
            }
            result => result,
        }
    }

    /// Returns why a commit is not trusted; `None` if it is.
    fn distrust(&self, commit: &str, good: Option<&str>) -> Result<Option<Distrust>, Error> {
        let Some(signers) = &self.signers else { return Ok(None) };
        if let Err(distrust) = self.mirror.signer(commit, &signers.read()?)? {
            return Ok(Some(distrust));
        }
        // Whoever controls the Git host could bring back an old commit that somebody has signed.
        let Some(good) = good.filter(|good| !good.is_empty()) else { return Ok(None) };
        let goes_on =
            self.mirror.descends(commit, good)? || allows_return(&self.mirror.commit(commit)?.message, good);
        Ok((!goes_on).then(|| Distrust::GoesBack { from: short_commit(good).into() }))
    }

    fn read(&mut self, tip: &str, counted: &[String]) -> Result<Candidate, Error> {
        let commit = self.mirror.commit(tip)?;
        let tree = self.tree(&commit)?;
        let checked = self.checker.check(&tree, &commit.id, committed(&commit));
        tracing::info!(
            revision = tip,
            subject = commit.subject,
            findings = checked.findings.len(),
            "a revision was read"
        );
        let refuses =
            |finding: &&Diagnostic| finding.severity == Severity::Error && finding.application.is_none();
        if let Some(Diagnostic { file, message, .. }) = checked.findings.iter().find(refuses) {
            tracing::warn!(revision = tip, file, error = message, "this revision cannot be used");
        }
        let consents = self.consents(&commit, counted)?;
        Ok(candidate(checked, commit, consents))
    }

    /// Logs when the branch becomes unreadable or readable, and tells people if it stays unreadable.
    fn report(&mut self, error: Option<&Error>, events: &Events) {
        match error {
            Some(error) => {
                if self.failures == 0 {
                    tracing::warn!(%error, "the spec branch cannot be read; running components are not affected");
                }
                self.failures += 1;
                if self.failures == FAILURES_BEFORE_EVENT {
                    events.send(Event::SpecUnreadable(error.to_string()));
                }
            }
            None if self.seen.is_some() && self.failures > 0 => {
                self.failures = 0;
                tracing::info!("the spec branch can be read again");
            }
            None => {}
        }
    }

    fn check(&mut self, commit: &Commit) -> Result<Checked, Error> {
        Ok(validate::repository(&self.tree(commit)?, &commit.id, committed(commit)))
    }

    fn tree(&mut self, commit: &Commit) -> Result<Tree, Error> {
        self.mirror.selected(&commit.id, layout::is_read, &Limits::default(), EXCHANGE_TIMEOUT)
    }

    /// Returns the consents to removals in the newest commits.
    ///
    /// A consent is used up once a revision that contains it has taken effect. Where the clone lacks the history that tells
    /// this, only the tip can allow removals.
    fn consents(&self, tip: &Commit, counted: &[String]) -> Result<Vec<Consent>, Error> {
        let read = |commit: &Commit| Consent::read(&commit.author, commit.authored_secs, &commit.message);
        // Usually all commits since the last good revision are in one line, and none has a consent. Only other cases need the history.
        if !counted.is_empty()
            && let Some(line) = self.mirror.line_since(&tip.id, counted, CONSENTS_DEPTH_MAX)?
            && line.iter().all(|commit| read(commit).is_none())
        {
            return Ok(Vec::new());
        }
        let newest = |tips: &[String], known: &[String]| self.mirror.since(tips, known, CONSENTS_DEPTH_MAX);
        let is_complete = |id: &String| self.mirror.is_complete(id).unwrap_or(false);
        let old: Vec<String> = counted.iter().filter(|id| self.mirror.commit(id).is_ok()).cloned().collect();
        let tips = std::slice::from_ref(&tip.id);
        let all = if is_complete(&tip.id) { newest(tips, &[])? } else { vec![tip.clone()] };
        let fresh = if counted.contains(&tip.id) {
            Vec::new()
        } else if counted.is_empty() || !old.iter().chain(tips).all(is_complete) {
            vec![tip.clone()]
        } else {
            newest(tips, &old)?
        };
        let mut fresh: BTreeSet<String> = fresh.iter().filter_map(read).map(|consent| consent.id).collect();
        if !fresh.is_empty() {
            // A rebase copies commits. Copies of those that have counted give no new consent.
            let old: Vec<String> = old.into_iter().filter(is_complete).collect();
            for consent in newest(&old, &[])?.iter().filter_map(read) {
                fresh.remove(&consent.id);
            }
        }
        let all = all.iter().filter_map(read);
        Ok(all.map(|one| if fresh.contains(&one.id) { one } else { one.used_up() }).collect())
    }

    /// Reads a revision that was in effect before; returns `None` if that fails.
    fn read_again(&mut self, good: &Good, knowledge: &Knowledge) -> Option<Effective> {
        self.mirror.end_with(CancellationToken::new());
        self.restore(good, knowledge).unwrap_or_else(|error| {
            tracing::error!(%error, commit = good.commit, "a revision that was in effect cannot be read again");
            None
        })
    }

    fn restore(&mut self, good: &Good, knowledge: &Knowledge) -> Result<Option<Effective>, Error> {
        if good.applications.values().chain([&good.commit]).any(|id| self.mirror.commit(id).is_err()) {
            self.mirror.fetch(&self.branch, Depth::Full, EXCHANGE_TIMEOUT)?;
        }
        let commit = self.mirror.commit(&good.commit)?;
        let base = self.check(&commit)?;
        if base.refused {
            return Ok(None);
        }
        let mut older = BTreeMap::new();
        for commit in good.applications.values().collect::<BTreeSet<_>>() {
            // An application whose commit cannot be read is left out. The core then keeps it as it is deployed.
            let Ok(mut checked) = self.mirror.commit(commit).and_then(|commit| self.check(&commit)) else {
                continue;
            };
            // These were accepted at that commit, although the commit alone does not tell it.
            checked.revision.applications.append(&mut checked.conflicting);
            for (name, _) in good.applications.iter().filter(|(_, at)| *at == commit) {
                let source = base.revision.carry_over(name, &checked.revision);
                older.extend(source.map(|source| (name.clone(), source)));
            }
        }
        Ok(Some(Effective::restored(candidate(base, commit, Vec::new()), older, knowledge)))
    }
}

/// Returns whether a message has the trailer by which its author leaves the commit `from`.
fn allows_return(message: &str, from: &str) -> bool {
    let trailers = message.lines().filter_map(|line| line.trim().split_once(':'));
    let mut named = trailers.filter(|(key, _)| key.eq_ignore_ascii_case(GOES_BACK)).map(|(_, id)| id.trim());
    named.any(|id| id.len() >= short_commit(from).len() && from.starts_with(id))
}

fn committed(commit: &Commit) -> Timestamp {
    Timestamp::from_second(commit.time_secs).unwrap_or_default()
}

fn candidate(checked: Checked, commit: Commit, consents: Vec<Consent>) -> Candidate {
    let Checked { revision, findings, refused, faulty, conflicting, notes: _ } = checked;
    Candidate {
        revision,
        subject: commit.subject,
        seen: Timestamp::now(),
        findings,
        refused,
        distrust: None,
        faulty,
        conflicting,
        consents,
    }
}

/// Returns a refused candidate for a commit that no trusted signer has signed. Its files are not read.
fn untrusted(commit: Commit, distrust: &Distrust) -> Candidate {
    tracing::warn!(revision = commit.id, subject = commit.subject, %distrust, "a revision is not trusted");
    let nothing = validate::repository(&Tree::new(), &commit.id, committed(&commit));
    let distrust = Some(format!("the commit is not trusted: {distrust}"));
    Candidate { findings: Vec::new(), refused: true, distrust, ..candidate(nothing, commit, Vec::new()) }
}
