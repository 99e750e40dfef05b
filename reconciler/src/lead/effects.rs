//! Carries out the effects that the core returns.

use std::sync::{Arc, mpsc};
use std::time::Duration;

use jiff::Timestamp;
use qonnect_core::forge::ForgeState;
use qonnect_core::knowledge::Change;
use qonnect_core::lead::{Effect, Event};
use qonnect_schema::revision::Revision;
use tokio::runtime::Handle;
use tokio::sync::{Notify, mpsc as queue, watch};
use tokio::task::JoinHandle;
use tracing::{Span, info_span};

use super::events::{ActiveLeadership, Events};
use super::propose::Proposal;
use super::trace::Trace;
use super::{deploy, spec};
use crate::consensus::Consensus;
use crate::forge;

/// The parts of the lead that carry out effects.
pub(super) struct Effects {
    pub(super) runtime: Handle,
    pub(super) consensus: Consensus,
    pub(super) events: Events,
    pub(super) deploy: mpsc::Sender<deploy::Task>,
    pub(super) spec: mpsc::Sender<spec::Work>,
    pub(super) fetch: Arc<Notify>,
    pub(super) proposals: queue::UnboundedSender<Proposal>,
    /// `None`: no forge is configured.
    pub(super) forge: Option<watch::Sender<Option<forge::Order>>>,
    pub(super) revision: watch::Sender<Option<Arc<Revision>>>,
    /// `None` while another lead leads: effects of an older leadership are then dropped.
    pub(super) leadership: Option<ActiveLeadership>,
    /// The timer for the next [`Event::Tick`].
    pub(super) alarm: Option<JoinHandle<()>>,
    pub(super) trace: Trace,
}

/// The error that a part of the lead has ended. The core then ends as well.
#[derive(Debug)]
pub(super) struct Gone;

impl<T> From<mpsc::SendError<T>> for Gone {
    fn from(_: mpsc::SendError<T>) -> Self {
        Self
    }
}

impl Effects {
    pub(super) fn carry_out(&mut self, effect: Effect) -> Result<(), Gone> {
        match effect {
            Effect::Propose(change) => {
                let span = match &change {
                    Change::Outcome { intent, outcome } => {
                        info_span!(parent: &self.trace.end(intent, outcome), "settle")
                    }
                    _ => Span::none(),
                };
                self.propose(change, span)?;
            }
            Effect::Record(intent) => {
                let span = info_span!(parent: self.trace.of(&intent.id), "record");
                self.propose(Change::Intent(intent), span)?;
            }
            Effect::Restore(good) => {
                let knowledge = self.consensus.knowledge();
                self.spec.send(spec::Work::Restore { good, knowledge })?;
            }
            Effect::ReadApproved(good) => {
                let knowledge = self.consensus.knowledge();
                self.spec.send(spec::Work::ReadApproved { good, knowledge })?;
            }
            Effect::Review(ask) => self.deploy(deploy::Work::Review(ask), Span::none())?,
            Effect::ReadSpec(epoch) => {
                self.spec.send(spec::Work::Confirm(epoch))?;
                self.fetch.notify_one();
            }
            Effect::Show(revision) => drop(self.revision.send_replace(Some(revision))),
            Effect::ReadTip { branch, after, asks, expected } => {
                self.deploy_later(after, deploy::Work::Read { branch, asks, expected })?;
            }
            Effect::Write(draft) => {
                self.trace.begin(&draft);
                let span = info_span!(parent: self.trace.of(&draft.intent), "write");
                self.deploy(deploy::Work::Write(draft), span)?;
            }
            Effect::Push { branch, intent, commit, base } => {
                let span = info_span!(parent: self.trace.of(&intent), "push", commit);
                self.deploy(deploy::Work::Push { branch, intent, commit, base }, span)?;
            }
            Effect::Forge(wanted) => self.show(wanted),
            Effect::WakeAt(at) => self.wake(at),
        }
        Ok(())
    }

    fn propose(&self, change: Change, span: Span) -> Result<(), Gone> {
        let Some(ActiveLeadership { raft, .. }) = self.leadership else { return Ok(()) };
        self.proposals.send(Proposal { leadership: raft, change, span }).map_err(|_| Gone)
    }

    /// Tells the forge what to show.
    fn show(&self, wanted: Arc<ForgeState>) {
        if let (Some(forge), Some(ActiveLeadership { end, .. })) = (&self.forge, &self.leadership) {
            forge.send_replace(Some(forge::Order { wanted, end: end.clone() }));
        }
    }

    fn deploy(&self, work: deploy::Work, span: Span) -> Result<(), Gone> {
        let Some(ActiveLeadership { end, .. }) = &self.leadership else { return Ok(()) };
        Ok(self.deploy.send(deploy::Task { work, end: end.clone(), span })?)
    }

    /// Sends work to the thread of the deploy branch after a pause.
    fn deploy_later(&self, after: Duration, work: deploy::Work) -> Result<(), Gone> {
        if after.is_zero() {
            return self.deploy(work, Span::none());
        }
        let Some(ActiveLeadership { end, .. }) = &self.leadership else { return Ok(()) };
        let task = deploy::Task { work, end: end.clone(), span: Span::none() };
        let deploy = self.deploy.clone();
        self.runtime.spawn(async move {
            tokio::time::sleep(after).await;
            // If that thread has ended, the next effect fails and ends the core.
            drop(deploy.send(task));
        });
        Ok(())
    }

    /// Sets the timer for the next tick. It replaces the previous one, because each decision names the next moment.
    fn wake(&mut self, at: Timestamp) {
        let until = at.duration_since(self.consensus.now()).max(jiff::SignedDuration::ZERO);
        let events = self.events.clone();
        let alarm = self.runtime.spawn(async move {
            tokio::time::sleep(until.unsigned_abs()).await;
            events.send(Event::Tick);
        });
        if let Some(previous) = self.alarm.replace(alarm) {
            previous.abort();
        }
    }
}
