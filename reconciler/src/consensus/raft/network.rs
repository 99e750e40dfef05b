//! Implements the network interface of openraft.

use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use openraft::errors::{RPCError, ReplicationClosed, StreamingError, Unreachable};
use openraft::network::{RPCOption, RaftNetworkFactory, RaftNetworkV2};
use openraft::raft::{
    AppendEntriesRequest, AppendEntriesResponse, SnapshotResponse, TransferLeaderRequest,
    TransferLeaderResponse, VoteRequest, VoteResponse,
};
use openraft::type_config::alias::{EntryOf, SnapshotOf, VoteOf};
use openraft::{EntryPayload, OptionalSend};
use qonnect_core::knowledge::Change;

use super::connections::Connections;
use super::snapshot::Bytes;
use super::types::{Member, Types};
use super::wire::{Request, Response};

/// The timeout for entries. The follower syncs them to its disk before it answers, which may take long.
///
/// The `soft_ttl` of openraft is less than one heartbeat, so a follower with a slow disk would never catch up. openraft itself does not
/// cut off a request with entries.
const ENTRIES_TIMEOUT: Duration = Duration::from_secs(5);

/// The timeout for a snapshot or a restored backup, which is sent, written and synced.
const SNAPSHOT_TIMEOUT: Duration = Duration::from_secs(120);

pub(super) struct Network(pub(super) Arc<Connections>);

/// Sends the requests of openraft to one lead.
pub(super) struct Client {
    connections: Arc<Connections>,
    target: u64,
    member: Member,
}

impl Client {
    /// Sends a request. Every error becomes `Unreachable`, after which openraft pauses before the next attempt.
    async fn ask(
        &self,
        request: Request,
        state: Option<&[u8]>,
        within: Duration,
    ) -> Result<Response, Unreachable<Types>> {
        let answer = self.connections.ask(self.target, Some(&self.member), &request, state, within).await;
        answer.map_err(|error| Unreachable::new(&error))
    }
}

/// Returns whether an entry restores a backup, and may be as long as a snapshot.
fn holds_backup(entry: &EntryOf<Types>) -> bool {
    matches!(&entry.payload, EntryPayload::Normal(command) if matches!(command.change, Change::Restore { .. }))
}

fn unexpected(response: &Response) -> Unreachable<Types> {
    Unreachable::from_string(format!("unexpected response {response:?} of another lead"))
}

impl RaftNetworkFactory<Types> for Network {
    type Network = Client;

    async fn new_client(&mut self, target: u64, member: &Member) -> Client {
        Client { connections: self.0.clone(), target, member: member.clone() }
    }
}

impl RaftNetworkV2<Types> for Client {
    type SnapshotData = Bytes;

    async fn append_entries(
        &mut self,
        request: AppendEntriesRequest<Types>,
        option: RPCOption,
    ) -> Result<AppendEntriesResponse<Types>, RPCError<Types>> {
        let within = match &request.entries[..] {
            [] => option.soft_ttl(),
            entries if entries.iter().any(holds_backup) => SNAPSHOT_TIMEOUT,
            _ => ENTRIES_TIMEOUT,
        };
        match self.ask(Request::Append(request), None, within).await? {
            Response::Append(response) => Ok(response),
            other => Err(unexpected(&other).into()),
        }
    }

    async fn vote(
        &mut self,
        request: VoteRequest<Types>,
        option: RPCOption,
    ) -> Result<VoteResponse<Types>, RPCError<Types>> {
        match self.ask(Request::Vote(request), None, option.soft_ttl()).await? {
            Response::Vote(response) => Ok(response),
            other => Err(unexpected(&other).into()),
        }
    }

    async fn pre_vote(
        &mut self,
        request: VoteRequest<Types>,
        option: RPCOption,
    ) -> Result<VoteResponse<Types>, RPCError<Types>> {
        match self.ask(Request::PreVote(request), None, option.soft_ttl()).await? {
            Response::Vote(response) => Ok(response),
            other => Err(unexpected(&other).into()),
        }
    }

    async fn transfer_leader(
        &mut self,
        request: TransferLeaderRequest<Types>,
        option: RPCOption,
    ) -> Result<TransferLeaderResponse<Types>, RPCError<Types>> {
        match self.ask(Request::Transfer(request), None, option.soft_ttl()).await? {
            Response::Transfer(response) => Ok(response),
            other => Err(unexpected(&other).into()),
        }
    }

    async fn full_snapshot(
        &mut self,
        vote: VoteOf<Types>,
        snapshot: SnapshotOf<Types, Bytes>,
        cancel: impl Future<Output = ReplicationClosed> + OptionalSend + 'static,
        _: RPCOption,
    ) -> Result<SnapshotResponse<Types>, StreamingError<Types>> {
        let request = Request::Snapshot { vote, meta: snapshot.meta };
        let sent = tokio::select! {
            sent = self.ask(request, Some(&snapshot.snapshot), SNAPSHOT_TIMEOUT) => sent?,
            closed = cancel => return Err(closed.into()),
        };
        match sent {
            Response::Snapshot(response) => Ok(response),
            other => Err(unexpected(&other).into()),
        }
    }
}
