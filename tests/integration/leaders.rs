//! Leaders that fail or hang under load. Fifty agents report and users push, and no acknowledged report is lost.

use std::time::{Duration, Instant};

use qonnect_schema::api::LeadRole;
use qonnect_tests::fake_agents::FakeAgents;
use qonnect_tests::leads::{Leads, PATIENCE};
use qonnect_tests::revisions::{add_application, number, revise};
use qonnect_tests::wait::wait_for;

const AGENTS: usize = 50;

/// The time between two reports of an agent, which causes about 200 commands per second.
const PAUSE: Duration = Duration::from_millis(250);

/// More acknowledgements than can be in transit when a leader ends.
const FURTHER: u64 = 2 * AGENTS as u64;

async fn under_load(name: &str, count: usize) -> (Leads, FakeAgents) {
    let mut leads = Leads::new(name, count);
    let clusters = leads.add_clusters(AGENTS);
    add_application(&leads);
    leads.start_all().await;
    let fake_agents = leads.fake_agents(&clusters, PAUSE);
    fake_agents.wait_for_reports(FURTHER, PATIENCE).await;
    (leads, fake_agents)
}

async fn nothing_is_lost(leads: &Leads, fake_agents: &FakeAgents, revision: &str) {
    fake_agents.wait_for_reports(FURTHER, PATIENCE).await;
    leads.published(revision).await;
    leads.verify_knowledge(&fake_agents.acknowledged()).await;
    leads.verify_history();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_killed_leader_is_replaced_and_returns_as_follower() {
    let kills = number("QONNECT_KILLS").unwrap_or(4);
    for (count, kills) in [(3, kills.div_ceil(2)), (5, kills / 2)] {
        let (mut leads, fake_agents) = under_load("killed", count).await;
        for kill in 0..kills {
            let killed = leads.leader().await;
            // The leader is often killed during a decision.
            let revision = revise(&leads, kill);
            leads.kill(&killed);
            fake_agents.wait_for_reports(FURTHER, PATIENCE).await;
            leads.leader().await;
            leads.start(&killed);
            // On a busy machine, yet another one may lead by now.
            leads.leader().await;
            nothing_is_lost(&leads, &fake_agents, &revision).await;
        }
        let pause = fake_agents.longest_pause();
        assert!(pause < Duration::from_secs(20), "nothing was acknowledged for {pause:?}");
        let status = leads.raft(&["status"]);
        assert!(status.contains("agree at index"), "{status}");
    }
}

/// Returns a duration from 1 to 30 s. The test waits for a new leader in any case.
fn hang_length(hang: u64) -> Duration {
    Duration::from_secs(1 + hang * 7 % 30)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_suspended_leader_is_replaced_and_resumes_as_follower() {
    let hangs = number("QONNECT_HANGS").unwrap_or(2);
    for (count, hangs) in [(3, hangs.div_ceil(2)), (5, hangs / 2)] {
        let (leads, fake_agents) = under_load("hung", count).await;
        for hang in 0..hangs {
            let hung = leads.leader().await;
            let others: Vec<_> = leads.names().into_iter().filter(|name| *name != hung).collect();
            let revision = revise(&leads, hang);
            leads.signal(&hung, "STOP");
            let hung_until = Instant::now() + hang_length(hang);
            wait_for("another leader", PATIENCE, async || {
                for name in &others {
                    if leads.role(name, name).await? == LeadRole::Leader {
                        return Ok(());
                    }
                }
                Err(leads.tails())
            })
            .await;
            fake_agents.wait_for_reports(FURTHER, PATIENCE).await;
            tokio::time::sleep_until(hung_until.into()).await;
            leads.signal(&hung, "CONT");
            // The old leader detects that it was replaced, and it has written nothing in the meantime.
            assert_ne!(leads.leader().await, hung);
            nothing_is_lost(&leads, &fake_agents, &revision).await;
        }
    }
}
