//! Competes for the Lease of the cluster, and lets the agent write only while it holds that.

use std::future::{pending, poll_fn};
use std::pin::pin;
use std::task::Poll;
use std::time::Duration;

use jiff::Timestamp;
use qonnect_agent_core::election::{EVERY, Election, Record, Step, Term};
use tokio::sync::{OnceCell, watch};
use tokio::time::{Instant, sleep_until, timeout};
use tracing::{debug, info, warn};

use crate::cluster::{Cluster, ObjectFailure};
use crate::config::Config;
use crate::disk::{self, Disk};
use crate::lease::now;
use crate::probes::Probes;

/// How long it may take to read and write the Lease. After one round that hangs, the next one is still in time.
const ROUND_TIMEOUT: Duration = Duration::from_secs(5);

pub(super) struct Candidate {
    config: Config,
    disk: Disk,
    cluster: OnceCell<Cluster>,
    term: watch::Sender<Option<Term>>,
}

/// The result of a round. Only its changes are logged.
#[derive(Clone, PartialEq, Eq)]
enum Status {
    Holds,
    StandsBy { holder: String, is_alive: bool },
    Replaced,
    Failed,
}

impl Candidate {
    pub(super) fn new(config: Config, disk: Disk) -> Self {
        Self { config, disk, cluster: OnceCell::new(), term: watch::Sender::new(None) }
    }

    pub(super) fn permit(&self) -> Permit {
        Permit(self.term.subscribe())
    }

    /// Takes the Lease when it is free, and renews it. Returns when another agent has replaced this one.
    pub(super) async fn compete(&self, probes: &Probes) {
        let Some(name) = &self.config.elect_as else {
            self.term.send_replace(Some(Term::endless(date())));
            return pending().await;
        };
        let mut election = Election::new(name.clone(), self.disk.incarnation());
        let mut last = None;
        loop {
            let next = Instant::now() + EVERY;
            let result = timeout(ROUND_TIMEOUT, self.round(name, &mut election)).await;
            let late = || "the API server does not answer in time".to_owned();
            let (status, why) = match result.unwrap_or_else(|_| Err(late())) {
                Ok(Status::Replaced) => return,
                Ok(status) => (status, String::new()),
                Err(why) => {
                    election.failed(now());
                    (Status::Failed, why)
                }
            };
            if last.as_ref() != Some(&status) {
                log(&status, &why);
            }
            match (election.term(), &status) {
                (Some(term), _) => self.act(term, probes),
                (None, Status::StandsBy { is_alive: true, .. }) => probes.ready(),
                (None, Status::Failed) => probes.waits_for(format!("the Lease: {why}")),
                (None, _) => probes.waits_for("the Lease, or for its holder to renew it".into()),
            }
            last = Some(status);
            sleep_until(next).await;
        }
    }

    async fn round(&self, name: &str, election: &mut Election) -> Result<Status, String> {
        let cluster = self.cluster.get_or_try_init(|| Cluster::connect(&self.config)).await;
        let cluster = cluster.map_err(|error| error.to_string())?;
        let record = cluster.read_lease().await.map_err(|failure| failure.message)?;
        let asked = now();
        let step = election.read(record.as_ref(), asked, date());
        let Record { holder, version, .. } = record.unwrap_or_default();
        match step {
            Step::Write(incarnation) => {
                let record = Record { holder: Some(name.into()), incarnation, version };
                cluster.write_lease(record).await.map_err(|failure| failure.message)?;
                election.written(incarnation, asked);
                Ok(Status::Holds)
            }
            Step::Wait { is_alive } => Ok(Status::StandsBy { holder: holder.unwrap_or_default(), is_alive }),
            Step::End => Ok(Status::Replaced),
        }
    }

    /// Begins or extends the term of this agent.
    fn act(&self, term: Term, probes: &Probes) {
        if self.term.send_replace(Some(term)).is_some() {
            return;
        }
        probes.waits_for("the cluster".into());
        if let Err(error) = self.disk.save_incarnation(term.incarnation) {
            let error = disk::text(&error);
            warn!(error, "after a restart, this agent sends heartbeats only once the API server answers");
        }
    }

    /// Releases the Lease, so that another agent need not wait for its end.
    pub(super) async fn resign(&self) {
        self.term.send_replace(None);
        let Some(cluster) = self.cluster.get() else { return };
        let release = async {
            match cluster.read_lease().await? {
                Some(record) if record.holder == self.config.elect_as => {
                    cluster.write_lease(Record { holder: None, ..record }).await
                }
                _ => Ok(()),
            }
        };
        if !matches!(timeout(ROUND_TIMEOUT, release).await, Ok(Ok(()))) {
            debug!("the Lease was not released, and ends by itself");
        }
    }
}

fn log(status: &Status, why: &str) {
    match status {
        Status::Holds => info!("this agent holds the Lease, and acts for the cluster"),
        Status::StandsBy { holder, is_alive: true } => {
            info!(holder, "this agent stands by; the log of the holder says what happens in the cluster")
        }
        Status::StandsBy { holder, is_alive: false } => info!(holder, "another agent has the Lease"),
        Status::Failed => warn!(why, "the Lease cannot be read or written, will retry"),
        Status::Replaced => {}
    }
}

/// Returns the date in milliseconds.
fn date() -> u64 {
    u64::try_from(Timestamp::now().as_millisecond()).unwrap_or_default()
}

/// Says whether this agent acts for its cluster, and whether it may write there.
#[derive(Clone)]
pub(super) struct Permit(watch::Receiver<Option<Term>>);

impl Permit {
    /// Waits until this agent acts, and returns its incarnation.
    pub(super) async fn incarnation(&mut self) -> u64 {
        let term = self.0.wait_for(Option::is_some).await.ok().and_then(|term| *term);
        term.map_or(0, |term| term.incarnation)
    }

    /// Waits until this agent may write.
    pub(super) async fn granted(&mut self) {
        while !self.is_granted() && self.0.changed().await.is_ok() {}
    }

    fn is_granted(&self) -> bool {
        self.0.borrow().is_some_and(|term| now() < term.until)
    }

    /// Runs `work`, and drops it when this agent may write no more.
    ///
    /// The clock is read before each step of the work, because a timer could come too late in a process that was frozen.
    pub(super) async fn guard(
        mut self,
        work: impl Future<Output = Result<(), ObjectFailure>>,
    ) -> Result<(), ObjectFailure> {
        // After an outage of the API server, the next renewal is about to come.
        timeout(ROUND_TIMEOUT, self.granted()).await.ok();
        let mut work = pin!(work);
        poll_fn(move |context| match self.is_granted() {
            true => work.as_mut().poll(context),
            false => Poll::Ready(Err(ObjectFailure {
                reason: "Unreachable".into(),
                message: "the agent writes nothing until the API server lets it renew its Lease".into(),
                transient: true,
            })),
        })
        .await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn work_does_not_go_on_after_the_end_of_the_term() {
        let term = watch::Sender::new(Some(Term::endless(1)));
        let work = async {
            term.send_replace(Some(Term { incarnation: 1, until: Duration::ZERO }));
            tokio::task::yield_now().await;
            Ok(())
        };
        assert!(Permit(term.subscribe()).guard(work).await.is_err());
    }
}
