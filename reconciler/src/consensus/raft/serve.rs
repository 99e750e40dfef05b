//! Serves the requests of the other leads.

use std::sync::atomic::{AtomicU8, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use openraft::raft::ReadPolicy;
use openraft::type_config::alias::SnapshotOf;
use qonnect_core::knowledge::Level;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{Semaphore, mpsc};

use super::connections::{Connections, too_old};
use super::handle::Handle;
use super::members::{self, read_refusal};
use super::snapshot::Bytes;
use super::transport::PeerIdentity;
use super::types::Types;
use super::wire::{
    self, FRAME_BYTES_MAX, HELLO_BYTES_MAX, Hello, JoinState, PROTOCOL, Request, Response, Stream,
};
use super::write::write;
use crate::consensus::error::Error;
use crate::consensus::leadership::Note;
use crate::identity::principal::Principal;
use crate::network::open_connections::{OpenConnection, OpenConnections};

/// Enough for seven other leads with a dozen connections each.
const CONNECTIONS_MAX: usize = 128;

/// The most connections whose other side has not identified itself yet.
const NEWCOMERS_MAX: usize = 128;

/// A caller has to identify itself within this time.
const HELLO_TIMEOUT: Duration = Duration::from_secs(5);

/// Heartbeats come many times a second, so a connection that is silent for this long is not used any more.
const IDLE_TIMEOUT: Duration = Duration::from_secs(60);

/// The pause after a connection could not be accepted, for example because too many files are open.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// The server for other leads. It starts before this lead belongs to a group, so that leads can find each other.
pub(super) struct PeerServer {
    /// The connections to the other leads. They have the same transport, and the same view of the group.
    connections: Arc<Connections>,
    /// Set once this lead takes part in Raft.
    raft: OnceLock<Handle>,
    /// A [`JoinState`] as a number.
    join_state: AtomicU8,
    notes: mpsc::Sender<Note>,
}

impl PeerServer {
    pub(super) fn new(connections: Arc<Connections>, state: JoinState, notes: mpsc::Sender<Note>) -> Self {
        Self { connections, raft: OnceLock::new(), join_state: AtomicU8::new(state as u8), notes }
    }

    /// Lets this lead take part in Raft.
    pub(super) fn set_raft(&self, raft: Handle, state: JoinState) {
        self.raft.set(raft).ok();
        self.join_state.store(state as u8, Ordering::Release);
    }

    async fn join_state(&self) -> JoinState {
        if let Some(raft) = self.raft.get()
            && raft.is_initialized().await.unwrap_or(true)
        {
            return JoinState::Member;
        }
        match self.join_state.load(Ordering::Acquire) {
            0 => JoinState::Empty,
            1 => JoinState::Ready,
            _ => JoinState::Member,
        }
    }

    /// Answers a request, as far as this lead can before it takes part in Raft.
    async fn answer(
        &self,
        request: Request,
        caller: &Hello,
        stream: &mut Stream,
    ) -> std::io::Result<Response> {
        if let Request::JoinState = request {
            return Ok(Response::JoinState(self.join_state().await));
        }
        let state = match request {
            Request::Snapshot { .. } => Some(wire::receive_bytes(stream, FRAME_BYTES_MAX).await?),
            _ => None,
        };
        // With an empty disk this lead must not vote, because it may have lost an earlier vote of the same term.
        let Some(raft) = self.raft.get() else {
            return Ok(Response::Refused(
                "it does not take part yet: it is starting, or its disk is empty".into(),
            ));
        };
        if changes_knowledge(&request) && !members::is_member(raft, caller.from, &caller.name) {
            tracing::warn!(name = caller.name, node = caller.from, "a request of a foreign lead was refused");
            let name = &caller.name;
            return Ok(Response::Refused(format!(
                "{name} does not belong to the group; add it with `qonnect raft add {name}`"
            )));
        }
        Ok(self.answer_as_member(raft, request, state).await.unwrap_or_else(Response::Refused))
    }

    async fn answer_as_member(
        &self,
        raft: &Handle,
        request: Request,
        state: Option<Vec<u8>>,
    ) -> Result<Response, String> {
        Ok(match request {
            Request::Append(request) => Response::Append(raft.append_entries(request).await.map_err(text)?),
            Request::Vote(request) => Response::Vote(raft.vote(request).await.map_err(text)?),
            Request::PreVote(request) => Response::Vote(raft.pre_vote(request).await.map_err(text)?),
            Request::Transfer(request) => {
                Response::Transfer(raft.handle_transfer_leader(request).await.map_err(text)?)
            }
            Request::Snapshot { vote, meta } => {
                let snapshot: Bytes = state.unwrap_or_default().into();
                let snapshot = SnapshotOf::<Types, Bytes> { meta, snapshot };
                Response::Snapshot(raft.install_full_snapshot(vote, snapshot).await.map_err(text)?)
            }
            Request::JoinState => Response::JoinState(self.join_state().await),
            Request::Propose(mut command) => {
                command.restamp(self.connections.known().now());
                match write(raft, &self.connections, Arc::new(command), None).await {
                    Ok((answer, index)) => Response::Written { answer, index },
                    Err(Error::NotLeader { leader }) => Response::NotLeader { leader },
                    Err(Error::Unknown | Error::Stopped(_)) => Response::Unknown,
                    Err(error) => return Err(error.to_string()),
                }
            }
            Request::ReadIndex => match raft.get_read_log_id(ReadPolicy::ReadIndex).await {
                Ok((read, _)) => Response::Index(read.index()),
                Err(error) => read_refusal(error),
            },
            Request::Note(_) if !raft.is_leader() => {
                Response::NotLeader { leader: raft.current_leader().await }
            }
            // A follower repeats what was refused in its next note.
            Request::Note(note) => match self.notes.try_send(note) {
                Ok(()) => Response::Index(0),
                Err(_) => return Err("too many notes are waiting".into()),
            },
            Request::Votes(node) => members::votes(raft, node).await,
            Request::Members => members::list(raft).await,
            Request::Hashes => Response::Hashes(self.connections.known().hashes()),
            Request::Checkpoint => Response::Checkpoint(self.connections.known().checkpoints.newest().await),
            Request::Membership(change) => members::change(raft, change).await,
        })
    }
}

/// Returns whether only members of the group may send this request.
///
/// All other requests are also valid from a lead that this one does not know yet: a follower may learn late that a lead was
/// added, and a lead with an empty disk has to ask for its place.
fn changes_knowledge(request: &Request) -> bool {
    match request {
        Request::Propose(_) | Request::Note(_) => true,
        Request::Append(_)
        | Request::Vote(_)
        | Request::PreVote(_)
        | Request::Transfer(_)
        | Request::Snapshot { .. }
        | Request::JoinState
        | Request::ReadIndex
        | Request::Votes(_)
        | Request::Members
        | Request::Hashes
        | Request::Checkpoint
        | Request::Membership(_) => false,
    }
}

fn text(error: impl ToString) -> String {
    error.to_string()
}

/// Accepts connections until the task is aborted.
pub(super) async fn serve(listener: TcpListener, server: Arc<PeerServer>) {
    let connections = Arc::new(Semaphore::new(CONNECTIONS_MAX));
    let open = OpenConnections::new(NEWCOMERS_MAX);
    loop {
        match listener.accept().await {
            Ok((socket, from)) => {
                let (server, connections, newcomer) = (server.clone(), connections.clone(), open.enter(from));
                tokio::spawn(async move {
                    if let Err(error) = serve_connection(socket, &server, newcomer, &connections).await {
                        tracing::debug!(%from, %error, "a connection of a peer has ended");
                    }
                });
            }
            Err(error) => {
                tracing::warn!(%error, "a connection of a peer cannot be accepted");
                tokio::time::sleep(ACCEPT_PAUSE).await;
            }
        }
    }
}

async fn serve_connection(
    socket: TcpStream,
    server: &PeerServer,
    newcomer: OpenConnection,
    connections: &Semaphore,
) -> std::io::Result<()> {
    socket.set_nodelay(true)?;
    let accepted = tokio::select! {
        accepted = tokio::time::timeout(HELLO_TIMEOUT, accept(socket, server)) => accepted,
        () = newcomer.ended() => return Err(std::io::Error::other("too many new connections")),
    };
    let Some((mut stream, identity, caller)) = accepted.map_err(|_| std::io::ErrorKind::TimedOut)?? else {
        return Ok(());
    };
    drop(newcomer);
    let Ok(_permit) = connections.try_acquire() else {
        return Err(std::io::Error::other("too many connections of leads"));
    };
    loop {
        let received = tokio::time::timeout(IDLE_TIMEOUT, wire::receive(&mut stream, FRAME_BYTES_MAX)).await;
        let Ok(received) = received else { return Ok(()) };
        if let Some(why) = refusal(server, &identity, &caller) {
            tracing::warn!(name = caller.name, node = caller.from, why, "the connection of a peer was ended");
            return wire::send(&mut stream, &Response::Refused(why)).await;
        }
        if !server.connections.transport().trusts(&identity) {
            // The caller connects again, and is then verified by the new authorities.
            return Ok(());
        }
        let response = match received {
            Ok(request) => server.answer(request, &caller, &mut stream).await?,
            Err(error) if error.kind() == std::io::ErrorKind::UnexpectedEof => return Ok(()),
            Err(error) => return Err(error),
        };
        wire::send(&mut stream, &response).await?;
    }
}

/// Reads the first message of a caller; returns `None` if the caller is refused.
async fn accept(
    socket: TcpStream,
    server: &PeerServer,
) -> std::io::Result<Option<(Stream, PeerIdentity, Hello)>> {
    let (mut stream, identity) = server.connections.transport().accept(socket).await?;
    let hello: Hello = wire::receive(&mut stream, HELLO_BYTES_MAX).await?;
    let refused = if hello.protocol != PROTOCOL {
        Some(format!("it speaks protocol {PROTOCOL}, not {}: run the same version", hello.protocol))
    } else if !identity.is_lead(&hello.name) {
        Some(format!("the certificate does not name {}", Principal::Lead(hello.name.clone()).dns_name()))
    } else {
        refusal(server, &identity, &hello)
    };
    let Some(why) = refused else {
        let welcome = match hello.level.is_first() {
            true => Response::Welcome,
            false => Response::WelcomeAt(Level::NEWEST),
        };
        wire::send(&mut stream, &welcome).await?;
        return Ok(Some((stream, identity, hello)));
    };
    tracing::warn!(name = hello.name, node = hello.from, why, "a peer was refused");
    wire::send(&mut stream, &Response::Refused(why)).await?;
    Ok(None)
}

/// Returns why a caller may not take part in the group, if so. This can change while it is connected.
fn refusal(server: &PeerServer, identity: &PeerIdentity, caller: &Hello) -> Option<String> {
    let (known, node) = (server.connections.known(), server.connections.node());
    // After the loss of its disk, a lead gets a new number while others are connected.
    if caller.to != node {
        return Some(format!(
            "it is node {node}, not {}: correct `peers`, unless it has just lost its disk",
            caller.to
        ));
    }
    if known.is_revoked(&caller.name, identity) {
        return Some(format!("the certificate of {} is revoked", caller.name));
    }
    let group = known.level();
    (group > caller.level).then(|| too_old(&caller.name, caller.level, group))
}

#[cfg(test)]
mod tests {
    use openraft::raft::VoteRequest;
    use openraft::type_config::alias::VoteOf;
    use qonnect_core::knowledge::{Change, Command, Knowledge};
    use tokio::sync::watch;

    use super::*;
    use crate::consensus::group::Peer;
    use crate::consensus::raft::connections::PeerError;
    use crate::consensus::raft::transport::Transport;

    #[tokio::test]
    async fn a_lead_with_an_empty_disk_says_so_and_does_not_vote() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let transport = Transport::new(None).unwrap();
        let own = Connections::new(2, "lead-2".into(), &[], transport.clone());
        let server = PeerServer::new(Arc::new(own), JoinState::Empty, mpsc::channel(1).0);
        let server = tokio::spawn(serve(listener, Arc::new(server)));
        let peer =
            |node| Peer { name: format!("lead-{node}"), node, peer: address.clone(), api: String::new() };
        let connections = Connections::new(1, "lead-1".into(), &[peer(2), peer(3)], transport);
        let within = Duration::from_secs(10);

        let state = connections.ask(2, None, &Request::JoinState, None, within).await;
        assert!(matches!(state, Ok(Response::JoinState(JoinState::Empty))), "{state:?}");
        for request in [Request::Vote, Request::PreVote] {
            let request = request(VoteRequest::new(VoteOf::<Types>::new(7, 1), None));
            let vote = connections.ask(2, None, &request, None, within).await;
            assert!(
                matches!(&vote, Err(PeerError::Refused { why, .. }) if why.contains("empty")),
                "{vote:?}"
            );
        }
        // The address of lead-3 now belongs to lead-2.
        let moved = connections.ask(3, None, &Request::JoinState, None, within).await;
        let why = moved.err().map(|error| error.to_string()).unwrap_or_default();
        assert!(why.contains("node 2, not 3"), "{why}");
        server.abort();
    }

    #[tokio::test]
    async fn silent_connections_keep_no_lead_out() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let transport = Transport::new(None).unwrap();
        let own = Connections::new(2, "lead-2".into(), &[], transport.clone());
        let server = PeerServer::new(Arc::new(own), JoinState::Empty, mpsc::channel(1).0);
        let server = tokio::spawn(serve(listener, Arc::new(server)));
        let mut silent = Vec::new();
        for _ in 0..2 * NEWCOMERS_MAX {
            silent.push(TcpStream::connect(address).await.unwrap());
        }
        let peer = Peer { name: "lead-2".into(), node: 2, peer: address.to_string(), api: String::new() };
        let connections = Connections::new(1, "lead-1".into(), &[peer], transport);
        let answer = connections.ask(2, None, &Request::JoinState, None, HELLO_TIMEOUT / 2).await;
        assert!(matches!(answer, Ok(Response::JoinState(JoinState::Empty))), "{answer:?}");
        server.abort();
    }

    #[tokio::test]
    async fn a_lead_that_cannot_read_the_log_of_the_group_is_refused() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let own = Connections::new(2, "lead-2".into(), &[], Transport::new(None).unwrap());
        let mut knowledge = Knowledge::default();
        let revoke = Change::Revoke { owner: "reader".into() };
        knowledge.apply(1, &Command::new("1".into(), Default::default(), revoke));
        own.known().open(watch::channel(Arc::new(knowledge)).1);
        let server = PeerServer::new(Arc::new(own), JoinState::Member, mpsc::channel(1).0);
        let server = tokio::spawn(serve(listener, Arc::new(server)));
        // Leads of version 1 name no level.
        for (hello, welcome) in [
            (r#"{"protocol":1,"from":1,"name":"lead-1","to":2}"#, "install a newer version"),
            (r#"{"protocol":1,"from":1,"name":"lead-1","to":2,"level":2}"#, r#"{"WelcomeAt":"#),
        ] {
            let mut stream: Stream = Box::new(TcpStream::connect(address).await.unwrap());
            wire::send_bytes(&mut stream, hello.as_bytes()).await.unwrap();
            let answer = wire::receive_bytes(&mut stream, HELLO_BYTES_MAX).await.unwrap();
            let answer = String::from_utf8(answer).unwrap();
            assert!(answer.contains(welcome), "{hello} got {answer}");
        }
        server.abort();
    }
}
