//! Finds the nodes of other clusters that have stopped to answer. Calls would wait for them until a lead has noticed it too.
//!
//! Kubernetes also remembers each attempt to reach such a node for two minutes, and sends later connections there that happen to have the same port.
//!
//! Also finds the node ports that have never answered: a firewall may block them although their node answers, and the reverse.

use std::collections::{BTreeMap, BTreeSet};
use std::future::ready;
use std::io::ErrorKind;
use std::net::{IpAddr, SocketAddr};
use std::pin::pin;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures::{StreamExt, stream};
use qonnect_agent_core::state::Targets;
use tokio::net::TcpStream;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};
use tracing::{info, warn};

use crate::network::Network;
use crate::uplink::Uplink;

/// The time between two tries of a node.
const INTERVAL: Duration = Duration::from_millis(250);
/// How long a node may take for its first answer: more than a round trip to any place on earth.
const TIMEOUT: Duration = Duration::from_millis(400);
/// A try makes several attempts, because two lost packets are no failure.
const ATTEMPTS: u32 = 3;
const BETWEEN_ATTEMPTS: Duration = Duration::from_millis(100);
/// How long a node may take for an answer that is usually fast. Each call until then leads nowhere, and so do later ones from the same ports.
const LIMIT: Duration = Duration::from_millis(500);
/// The same for the slowest nodes. Answers through a busy mobile network take many times as long as usual.
const LIMIT_MAX: Duration = Duration::from_secs(1);
/// How long a node may count as silent. A lead has noticed it by then, unless only this agent cannot reach the node.
const SILENT_MAX: Duration = Duration::from_secs(60);
/// How many nodes are tried at once.
const PARALLEL: usize = 32;

/// The ports to try, the best one first: a refused connection is an answer, and only a firewall gives none. Few clusters give the last node port to a
/// Service, so that it refuses, which takes two small packets and leaves no message in the log of a server. The ports of components are tried only until
/// their first answer, because many programs complain of connections without a request.
const PORTS: [u16; 3] = [32767, 10250, 443];

/// How long a node port may take to answer, and the time between two tries of one that never did.
const PORT_TIMEOUT: Duration = Duration::from_secs(3);
const PORT_INTERVAL: Duration = Duration::from_secs(5);
/// After how many tries a node port counts as unanswered. They take half a minute, in which a new Service opens.
const PORT_TRIES: u32 = 7;

/// What does not answer on other clusters.
#[derive(Debug, Clone, Default)]
pub(crate) struct Silence {
    /// The nodes that have stopped to answer.
    pub(crate) nodes: BTreeSet<IpAddr>,
    /// The node ports that have never answered.
    pub(crate) ports: BTreeSet<SocketAddr>,
}

/// Tries the wanted nodes and their ports, and sends those that are silent. Ends with its receiver.
pub(crate) async fn find_silent(
    network: Network,
    wanted: watch::Receiver<Targets>,
    uplink: Arc<Uplink>,
    sender: watch::Sender<Silence>,
) {
    futures::join!(
        try_nodes(network, wanted.clone(), &uplink, &sender),
        try_ports(network, wanted, &uplink, &sender)
    );
}

/// Tries each wanted node port until it has answered once.
async fn try_ports(
    network: Network,
    mut wanted: watch::Receiver<Targets>,
    uplink: &Uplink,
    sender: &watch::Sender<Silence>,
) {
    let mut ports = Ports::default();
    while !sender.is_closed() {
        let mut targets = wanted.borrow_and_update().clone();
        targets.retain(|address, _| network.allows(*address));
        let pending = ports.pending(&targets);
        let is_idle = pending.is_empty();
        let tries = pending.into_iter().map(|target| async move {
            (target, timeout(PORT_TIMEOUT, answers(target.ip(), target.port())).await.unwrap_or(false))
        });
        let results: Vec<_> = stream::iter(tries).buffer_unordered(PARALLEL).collect().await;
        // If no lead answers either, the network of this cluster is broken.
        let is_connected = uplink.silence().is_some_and(|silence| silence < 2 * PORT_INTERVAL);
        let unanswered = ports.tried(results, is_connected);
        sender.send_if_modified(|known| std::mem::replace(&mut known.ports, unanswered) != known.ports);
        if !is_idle {
            sleep(PORT_INTERVAL).await;
        } else if wanted.changed().await.is_err() {
            return;
        }
    }
}

/// The failed tries of each wanted node port; `None` once it has answered.
#[derive(Debug, Default)]
struct Ports(BTreeMap<SocketAddr, Option<u32>>);

impl Ports {
    /// Forgets all but the wanted ports, and returns those to try.
    fn pending(&mut self, wanted: &Targets) -> Vec<SocketAddr> {
        let all = wanted
            .iter()
            .flat_map(|(node, ports)| ports.iter().map(move |port| SocketAddr::new(*node, *port)));
        self.0 = all.map(|target| (target, self.0.get(&target).copied().unwrap_or(Some(0)))).collect();
        self.failed(0).collect()
    }

    /// Takes which ports have answered a try, and returns those that count as unanswered.
    fn tried(&mut self, results: Vec<(SocketAddr, bool)>, is_connected: bool) -> BTreeSet<SocketAddr> {
        for (target, has_answered) in results {
            let failures = self.0.entry(target).or_default();
            *failures =
                failures.filter(|_| !has_answered).map(|count| count.saturating_add(is_connected.into()));
        }
        self.failed(PORT_TRIES).collect()
    }

    fn failed(&self, tries: u32) -> impl Iterator<Item = SocketAddr> {
        let failed = self.0.iter().filter(move |(_, failures)| failures.is_some_and(|count| count >= tries));
        failed.map(|(target, _)| *target)
    }
}

/// Tries all wanted nodes four times a second.
async fn try_nodes(
    network: Network,
    mut wanted: watch::Receiver<Targets>,
    uplink: &Uplink,
    sender: &watch::Sender<Silence>,
) {
    let send = |silent: BTreeSet<IpAddr>| {
        sender.send_if_modified(|known| std::mem::replace(&mut known.nodes, silent) != known.nodes);
    };
    let mut nodes: BTreeMap<IpAddr, Node> = BTreeMap::new();
    while !sender.is_closed() {
        let mut addresses: BTreeSet<IpAddr> = wanted.borrow_and_update().keys().copied().collect();
        addresses.retain(|address| network.allows(*address));
        nodes.retain(|address, _| addresses.contains(address));
        if addresses.is_empty() {
            send(BTreeSet::new());
            if wanted.changed().await.is_err() {
                return;
            }
            continue;
        }
        let began = Instant::now();
        let tries = addresses.into_iter().map(|address| {
            let node = nodes.get(&address);
            let (known, attempts) = node.map_or((None, ATTEMPTS), |node| (node.port, node.attempts()));
            let limit = node.map_or(TIMEOUT, Node::limit);
            async move {
                let began = Instant::now();
                let port = match known {
                    None => best_port(address).await,
                    Some(port) => timeout(limit, reach(address, port, attempts)).await.ok().flatten(),
                };
                (address, port.map(|port| Answer { port, after: began.elapsed() }))
            }
        });
        let answers: Vec<_> = stream::iter(tries).buffer_unordered(PARALLEL).collect().await;
        let is_new = |(address, answer): &(IpAddr, Option<Answer>)| {
            answer.is_none()
                && nodes.get(address).is_some_and(|node| node.port.is_some() && !node.is_silent())
        };
        // If no lead answers either, the network of this cluster is broken.
        let is_connected = answers.iter().any(is_new) && uplink.is_answered_within(TIMEOUT).await;
        let now = Instant::now();
        for (address, answer) in answers {
            let node = nodes.entry(address).or_default();
            let before = node.is_silent();
            node.tried(answer, now, is_connected);
            match (before, node.is_silent()) {
                (false, true) => warn!(%address, "a node of another cluster does not answer; calls avoid it"),
                (true, false) => info!(%address, "a node of another cluster gets calls again"),
                _ => {}
            }
        }
        let silent = nodes.iter().filter(|(_, node)| node.is_silent()).map(|(address, _)| *address).collect();
        send(silent);
        sleep(INTERVAL.saturating_sub(began.elapsed())).await;
    }
}

/// Returns the best port at which a node answers.
async fn best_port(address: IpAddr) -> Option<u16> {
    let tries = PORTS.map(|port| timeout(TIMEOUT, answers(address, port)));
    let answered = futures::future::join_all(tries).await.into_iter().zip(PORTS);
    answered.filter_map(|(answered, port)| answered.is_ok_and(|answered| answered).then_some(port)).next()
}

/// Tries to reach a node, and returns the port at which it answers first. Later attempts also try the other ports, because a firewall may have closed
/// the known one. They do not wait for the end of the earlier ones.
async fn reach(address: IpAddr, known: u16, attempts: u32) -> Option<u16> {
    let tries = (0..attempts).flat_map(|attempt| {
        let ports = PORTS.into_iter().filter(move |port| attempt > 0 && *port != known);
        std::iter::once(known).chain(ports).map(move |port| async move {
            sleep(BETWEEN_ATTEMPTS * attempt).await;
            answers(address, port).await.then_some(port)
        })
    });
    let mut answers = pin!(stream::iter(tries).buffer_unordered(usize::MAX).filter_map(ready));
    answers.next().await
}

async fn answers(address: IpAddr, port: u16) -> bool {
    match TcpStream::connect((address, port)).await {
        Ok(_) => true,
        Err(error) => error.kind() == ErrorKind::ConnectionRefused,
    }
}

#[derive(Debug, Clone, Copy)]
struct Answer {
    port: u16,
    after: Duration,
}

/// What is known of a node.
#[derive(Debug, Default)]
struct Node {
    /// The port at which it has answered. A node that never did is not tried in vain: a firewall may stand before it.
    port: Option<u16>,
    /// How long the slowest of the last answers took.
    answers_after: Duration,
    silent_since: Option<Instant>,
}

impl Node {
    fn is_silent(&self) -> bool {
        self.silent_since.is_some()
    }

    fn attempts(&self) -> u32 {
        if self.is_silent() { 1 } else { ATTEMPTS }
    }

    /// Returns how long to wait for an answer.
    fn limit(&self) -> Duration {
        if self.is_silent() { TIMEOUT } else { (LIMIT + 10 * self.answers_after).min(LIMIT_MAX) }
    }

    /// Takes the result of a try. `is_connected`: whether a lead answers this agent.
    fn tried(&mut self, answer: Option<Answer>, now: Instant, is_connected: bool) {
        match (answer, self.silent_since) {
            (Some(Answer { port, after }), _) => {
                let answers_after = after.max(self.answers_after.mul_f64(0.9));
                *self = Self { port: Some(port), answers_after, silent_since: None };
            }
            (None, Some(since)) if now - since > SILENT_MAX => *self = Self::default(),
            (None, None) if self.port.is_some() && is_connected => self.silent_since = Some(now),
            (None, _) => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::net::TcpListener;

    use super::*;

    #[test]
    fn a_node_is_silent_if_it_has_answered_before_and_a_lead_still_does() {
        let start = Instant::now();
        let silent = |known: Option<u16>, is_connected: bool, seconds: &[u64]| {
            let mut node = Node::default();
            node.tried(known.map(|port| Answer { port, after: Duration::ZERO }), start, true);
            for at in seconds {
                node.tried(None, start + Duration::from_secs(*at), is_connected);
            }
            node.is_silent()
        };
        assert!(silent(Some(443), true, &[1]));
        assert!(!silent(None, true, &[1]), "a firewall");
        assert!(!silent(Some(443), false, &[1]), "no network");
        assert!(silent(Some(443), true, &[1, 60]));
        assert!(!silent(Some(443), true, &[1, 62, 63]), "leads hear the cluster all the time");
    }

    #[test]
    fn a_node_may_take_longer_if_its_answers_are_slow() {
        let mut node = Node::default();
        let mut limit_after = |milliseconds| {
            let after = Duration::from_millis(milliseconds);
            node.tried(Some(Answer { port: 443, after }), Instant::now(), true);
            node.limit()
        };
        assert_eq!(limit_after(0), LIMIT);
        assert_eq!(limit_after(200), LIMIT_MAX);
        assert_eq!(limit_after(1), LIMIT_MAX, "the next answer may be slow again");
    }

    #[test]
    fn a_node_port_is_unanswered_after_many_tries_and_is_left_alone_after_its_first_answer() {
        let target: SocketAddr = "10.0.0.1:30080".parse().unwrap();
        let wanted = Targets::from([(target.ip(), [target.port()].into())]);
        let mut ports = Ports::default();
        let mut counts = |has_answered: bool, is_connected: bool| {
            let results = ports.pending(&wanted).into_iter().map(|one| (one, has_answered)).collect();
            ports.tried(results, is_connected).contains(&target)
        };
        assert!((0..2 * PORT_TRIES).all(|_| !counts(false, false)), "no network");
        assert!((1..PORT_TRIES).all(|_| !counts(false, true)), "its Service may be new");
        assert!(counts(false, true) && !counts(true, true));
        assert!(ports.pending(&wanted).is_empty());
    }

    #[tokio::test]
    async fn a_refused_connection_is_an_answer() {
        let listener = TcpListener::bind(("127.0.0.1", 0)).await.unwrap();
        let address = listener.local_addr().unwrap();
        assert_eq!(reach(address.ip(), address.port(), 1).await, Some(address.port()));
        drop(listener);
        assert_eq!(reach(address.ip(), address.port(), 1).await, Some(address.port()));
    }
}
