//! After an outage of the leads, agents call again before a healthy cluster counts as silent.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use qonnect_agent_core::pacing::pause_after_failure;
use qonnect_core::knowledge::liveness::{Liveness, LivenessRules};
use qonnect_schema::documents::fleet::{Failover, Lease};
use qonnect_schema::documents::snapshot::{ClusterState, ClusterStatus};

const OUTAGE: Duration = Duration::from_secs(75);
/// The longest backoff of an agent.
const BACKOFF: Duration = Duration::from_secs(30);
const TICK: Duration = Duration::from_millis(500);

/// Returns when the calls of an agent first reach a lead. Of three leads, the one that it tries next stays away.
fn first_heard(first_call: Duration, took: Duration, lease: &Lease) -> Duration {
    let round = took + pause_after_failure(BACKOFF, lease.heartbeat.as_duration(), took);
    let mut call = first_call;
    while call < OUTAGE {
        call += round;
    }
    call + round
}

#[test]
fn an_outage_of_the_leads_makes_no_healthy_cluster_suspect_and_engages_no_brake() {
    let (lease, failover) = (Lease::default(), Failover::default());
    let ready = Arc::new(ClusterState { status: ClusterStatus::Ready, ..Default::default() });
    // A call is refused at once, or runs into the timeout for connections.
    for took in [Duration::from_millis(1), Duration::from_secs(5)] {
        let heard: BTreeMap<String, Duration> =
            (0..20_u32).map(|at| (format!("c{at}"), first_heard(TICK * at, took, &lease))).collect();
        let known: BTreeMap<String, Arc<ClusterState>> =
            heard.keys().map(|name| (name.clone(), ready.clone())).collect();
        let rules = LivenessRules {
            lease: &lease,
            failover: &failover,
            known: &known,
            brake: None,
            ends: BTreeMap::new(),
        };
        let mut liveness = Liveness::lead(OUTAGE, &lease, &known);
        for now in (1..120_u32).map(|tick| OUTAGE + TICK * tick) {
            for (cluster, _) in heard.iter().filter(|(_, first)| **first <= now) {
                liveness.heard(cluster, now);
            }
            let changes = liveness.tick(now, TICK, &rules);
            assert!(changes.is_empty(), "at {now:?}, with calls that take {took:?}: {changes:?}");
        }
    }
}
