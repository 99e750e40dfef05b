//! Decides which of the agents of one cluster acts, by a Lease of Kubernetes.
//!
//! As in client-go, an agent trusts no date in the Lease. It measures on its own clock for how long the Lease has not changed.
//!
//! ```text
//! holder    asks to renew ─────── WRITES_FOR ───────┤ writes no more
//! standby        sees the change ─────────────── DURATION ───────┤ takes the Lease
//! ```
//!
//! *Guarantees:* two agents never write at the same time, and each holder has a higher incarnation than the one before, whatever their dates.
//!
//! *Assumptions:* clocks run at about the same speed, and a request reaches the API server within the difference of the two times.

use std::time::Duration;

/// The name of the Lease.
pub const LEASE: &str = "qonnect-agent";
/// The name of the Secret in which the agents share their release.
pub const COPY: &str = "qonnect-release";

/// How often each agent reads the Lease, and the holder renews it.
pub const EVERY: Duration = Duration::from_secs(2);
/// How long the Lease has to stay unchanged before another agent takes it. With two rounds and a heartbeat, it is well below `lostAfter`.
pub const DURATION: Duration = Duration::from_secs(12);
/// How long the holder may write after it has asked for a renewal.
const WRITES_FOR: Duration = Duration::from_secs(9);
/// After an outage of the API server, the holder has this time to renew first.
const GRACE: Duration = Duration::from_secs(5);
/// The distance between the incarnations of two holders. The former one counts its restarts in this gap while it cannot read the Lease.
const INCARNATION_GAP: u64 = 1_000;

/// What the Lease says.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Record {
    /// `None`: the last holder has released the Lease.
    pub holder: Option<String>,
    /// The incarnation of the last holder.
    pub incarnation: u64,
    /// The `resourceVersion`.
    pub version: String,
}

/// The time in which one agent acts for its cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Term {
    /// Leads accept the agent with the highest one.
    pub incarnation: u64,
    /// The agent writes to the cluster only before this time. It sends heartbeats afterwards, too.
    pub until: Duration,
}

impl Term {
    /// Returns the term of an agent that has no rival.
    pub fn endless(incarnation: u64) -> Self {
        Self { incarnation, until: Duration::MAX }
    }
}

/// What to do with the Lease that was read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Step {
    /// Take or renew it with this incarnation, unless it has changed meanwhile.
    Write(u64),
    /// Another agent holds it. `is_alive`: that agent was seen to renew it.
    Wait { is_alive: bool },
    /// Another agent has held it since this one began to act, so this one's state is out of date.
    End,
}

/// The view of one agent. `now` is a time of its monotonic clock, and `date` its date in milliseconds.
#[derive(Debug)]
pub struct Election {
    name: String,
    /// The incarnation with which this agent acted before its process restarted.
    former: Option<u64>,
    term: Option<Term>,
    rival: Option<Rival>,
}

/// The Lease as another agent has last written it.
#[derive(Debug)]
struct Rival {
    version: String,
    expires: Duration,
    is_alive: bool,
}

impl Election {
    pub fn new(name: String, former: Option<u64>) -> Self {
        Self { name, former, term: None, rival: None }
    }

    /// Returns the term of this agent; `None` while it stands by.
    pub fn term(&self) -> Option<Term> {
        self.term
    }

    /// Takes the Lease as it was read; `None` if it does not exist.
    pub fn read(&mut self, record: Option<&Record>, now: Duration, date: u64) -> Step {
        let is_own = record.is_some_and(|record| record.holder.as_ref() == Some(&self.name));
        if let Some(term) = self.term {
            // A term that began without the API server may have an incarnation that the leads refuse.
            let is_current = record.is_none_or(|record| is_own && record.incarnation <= term.incarnation);
            return if is_current { Step::Write(term.incarnation) } else { Step::End };
        }
        match record {
            Some(record) if is_own || record.holder.is_none() => self.rival = None,
            Some(record) if self.rival.as_ref().is_none_or(|rival| rival.version != record.version) => {
                let (version, expires) = (record.version.clone(), now.saturating_add(DURATION));
                self.rival = Some(Rival { version, expires, is_alive: self.rival.is_some() });
            }
            // The holder of a Lease that was deleted may still write.
            _ => {}
        }
        match &self.rival {
            Some(rival) if now < rival.expires => Step::Wait { is_alive: rival.is_alive },
            _ => {
                let last = record.map(|record| record.incarnation).max(self.former).unwrap_or_default();
                Step::Write(date.max(last.saturating_add(INCARNATION_GAP)))
            }
        }
    }

    /// Records that the Lease was written. `asked` is a time before the request was sent.
    pub fn written(&mut self, incarnation: u64, asked: Duration) {
        self.term = Some(Term { incarnation, until: asked.saturating_add(WRITES_FOR) });
    }

    /// Records that the Lease could not be read or written. A refusal proves nothing more: an API server that starts refuses everybody.
    ///
    /// An agent that acted before its restart resumes its heartbeats, because the workloads of a cluster run on without the API server.
    pub fn failed(&mut self, now: Duration) {
        if let Some(rival) = &mut self.rival {
            rival.expires = rival.expires.max(now.saturating_add(GRACE));
        } else if let (None, Some(former)) = (self.term, self.former) {
            self.term = Some(Term { incarnation: former.saturating_add(1), until: Duration::ZERO });
        }
    }
}

#[cfg(test)]
mod tests {
    use qonnect_schema::documents::fleet::Lease;

    use super::*;

    const DATE: u64 = 1_000_000;

    fn secs(secs: u64) -> Duration {
        Duration::from_secs(secs)
    }

    fn held(holder: &str, version: u32) -> Record {
        Record { holder: Some(holder.into()), incarnation: DATE, version: version.to_string() }
    }

    fn released() -> Record {
        Record { holder: None, ..held("", 9) }
    }

    fn holder() -> Election {
        let mut election = Election::new("a".into(), None);
        assert_eq!(election.read(None, secs(0), DATE), Step::Write(DATE));
        election.written(DATE, secs(0));
        election
    }

    fn standby() -> Election {
        let mut election = Election::new("b".into(), None);
        assert_eq!(election.read(Some(&held("a", 1)), secs(0), DATE), Step::Wait { is_alive: false });
        election
    }

    #[test]
    fn the_standby_takes_over_after_the_holder_has_stopped_to_write_even_if_its_date_is_behind() {
        let (until, mut standby) = (holder().term().unwrap().until, standby());
        assert!(matches!(standby.read(Some(&held("a", 1)), until + EVERY, 0), Step::Wait { .. }));
        assert_eq!(standby.read(Some(&held("a", 1)), DURATION, 0), Step::Write(DATE + INCARNATION_GAP));
        assert_eq!(standby.term(), None, "it acts only once it has written the Lease");
    }

    #[test]
    fn the_standby_takes_over_before_the_cluster_is_lost() {
        let (lease, start) = (Lease::default(), secs(5));
        let silence = lease.heartbeat.as_duration() + EVERY + DURATION + EVERY + start;
        assert!(silence < lease.lost_after.as_duration());
    }

    #[test]
    fn a_renewal_keeps_the_standby_waiting() {
        let mut standby = standby();
        assert_eq!(standby.read(Some(&held("a", 2)), secs(100), DATE), Step::Wait { is_alive: true });
    }

    #[test]
    fn a_released_lease_and_an_own_one_are_taken_at_once_but_not_a_deleted_one() {
        let next = Step::Write(DATE + INCARNATION_GAP);
        assert_eq!(standby().read(Some(&released()), secs(1), DATE), next);
        assert_eq!(Election::new("a".into(), None).read(Some(&held("a", 1)), secs(0), DATE), next);
        assert!(matches!(standby().read(None, secs(1), DATE), Step::Wait { .. }));
        assert_eq!(holder().read(None, secs(1), 2 * DATE), Step::Write(DATE));
    }

    #[test]
    fn the_holder_keeps_the_lease_through_an_outage_of_the_api_server() {
        let (mut holder, mut standby) = (holder(), standby());
        holder.failed(secs(600));
        standby.failed(secs(600));
        assert_eq!(holder.term(), Some(Term { incarnation: DATE, until: WRITES_FOR }));
        assert!(matches!(standby.read(Some(&held("a", 1)), secs(602), DATE), Step::Wait { .. }));
        assert_eq!(holder.read(Some(&held("a", 1)), secs(602), 2 * DATE), Step::Write(DATE));
    }

    #[test]
    fn a_holder_ends_if_another_agent_has_acted_meanwhile() {
        for record in [held("b", 2), released(), Record { incarnation: 2 * DATE, ..held("a", 2) }] {
            assert_eq!(holder().read(Some(&record), secs(60), DATE), Step::End);
        }
    }

    #[test]
    fn only_the_former_holder_sends_heartbeats_after_a_restart_without_the_api_server() {
        for (former, incarnation) in [(Some(DATE), Some(DATE + 1)), (None, None)] {
            let mut election = Election::new("a".into(), former);
            election.failed(secs(0));
            let term = incarnation.map(|incarnation| Term { incarnation, until: Duration::ZERO });
            assert_eq!(election.term(), term);
        }
    }
}
