//! Serves lists, the snapshot of the Knowledge Base, and the probes of the lead.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Instant;

use axum::body::{Body, Bytes};
use axum::extract::State;
use axum::http::header::{CONTENT_ENCODING, CONTENT_TYPE, VARY};
use axum::http::{HeaderMap, HeaderValue};
use axum::response::{IntoResponse, Response};
use futures::{StreamExt as _, stream};
use jiff::Timestamp;
use qonnect_core::lead::lacks_spec_branch;
use qonnect_schema::Snapshot;
use qonnect_schema::api::Item;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::consistency::Consistency;
use super::feed::{Feed, Reader, Reads};
use super::gzip;
use super::negotiation::{Caller, Reply};
use super::problem::{HttpProblem, Query};
use super::shared::Shared;

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct ListQuery {
    /// Sends the list again after each change, one list a line.
    #[serde(default)]
    watch: bool,
    /// Sends only what has changed since the update that had this in `next`. Everything, if it is empty or not known any more.
    since: Option<String>,
    consistency: Option<Consistency>,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct ConsistencyQuery {
    consistency: Option<Consistency>,
}

/// The list of a route.
pub(super) struct Lists<T> {
    /// For readers who want the whole list.
    pub(super) whole: Feed<T>,
    /// For readers who want updates. The items may have less in them.
    pub(super) updates: Feed<T>,
}

pub(super) async fn list<T: Item + JsonSchema + Serialize + PartialEq + Send + Sync + 'static>(
    shared: Arc<Shared>,
    lists: Arc<Lists<T>>,
    headers: &HeaderMap,
    ListQuery { watch: watches, since, consistency }: ListQuery,
) -> Result<Response, HttpProblem> {
    shared.catch_up(consistency).await?;
    let feed = if since.is_some() { &lists.updates } else { &lists.whole };
    let reads = since.as_ref().map_or(Reads::List, |since| feed.reads(since));

    let reader = Reader { format: Caller::of(headers).format(), gzip: gzip::is_accepted(headers), reads };
    if watches {
        return watch(shared, lists, reader);
    }
    // Who asks for updates will come back.
    let pieces = feed.newest(&shared, since.is_some()).await?.render(&reader).await?;
    let body = [gzip::head(reader.gzip), pieces[0].bytes(), pieces[1].bytes(), &gzip::end(&pieces)].concat();
    Ok(respond("application/json", reader.gzip, Body::from(body)))
}

fn respond(kind: &'static str, gzip: bool, body: Body) -> Response {
    let mut response = ([(CONTENT_TYPE, kind), (VARY, "accept-encoding")], body).into_response();
    if gzip {
        response.headers_mut().insert(CONTENT_ENCODING, HeaderValue::from_static("gzip"));
    }
    response
}

/// Streams the list or its updates: first one at once, then one after each change.
fn watch<T: Item + JsonSchema + Serialize + PartialEq + Send + Sync + 'static>(
    shared: Arc<Shared>,
    lists: Arc<Lists<T>>,
    reader: Reader,
) -> Result<Response, HttpProblem> {
    let permit = shared.watchers.clone().try_acquire_owned();
    let permit = permit.map_err(|_| {
        HttpProblem::busy("too many readers watch; try again later, or read without watching")
    })?;
    let feeds = (shared.parts.consensus.changes(), shared.parts.revision.clone());
    let state = (shared, lists, feeds, None, permit);
    let (gzip, reads) = (reader.gzip, reader.reads);
    let lines = stream::unfold(state, move |(shared, lists, mut feeds, sent, permit)| {
        let reader = reader.clone();
        async move {
            let feed = if reads == Reads::List { &lists.whole } else { &lists.updates };
            loop {
                feeds.0.borrow_and_update();
                feeds.1.borrow_and_update();
                let version = feed.at(&shared, Instant::now()).await.ok()?;
                let wanted = match (sent, reads) {
                    (Some(sent), _) if sent == version.number() => None,
                    (None, _) | (Some(_), Reads::List) => Some(reads),
                    (Some(sent), Reads::Everything | Reads::After(_)) => Some(Reads::After(sent)),
                };
                if let Some(wanted) = wanted {
                    let [index, rest] = version.render(&Reader { reads: wanted, ..reader }).await.ok()?;
                    let line = Bytes::from([index.bytes(), &**rest.bytes()].concat());
                    let sent = Some(version.number());
                    return Some((Ok::<_, Infallible>(line), (shared, lists, feeds, sent, permit)));
                }
                let changed = tokio::select! {
                    changed = feeds.0.changed() => changed,
                    changed = feeds.1.changed() => changed,
                    () = version.may_have_ended() => Ok(()),
                };
                changed.ok()?;
            }
        }
    });
    let head = stream::iter([Ok(Bytes::from_static(gzip::head(gzip)))]);
    Ok(respond("application/x-ndjson", gzip, Body::from_stream(head.chain(lines))))
}

pub(super) async fn snapshot(
    State(shared): State<Arc<Shared>>,
    caller: Caller,
    Query(ConsistencyQuery { consistency }): Query<ConsistencyQuery>,
) -> Reply<Snapshot> {
    shared.catch_up(consistency).await?;
    Ok(caller.json(Snapshot::new("knowledge", shared.knowledge().snapshot_at(Timestamp::now()))))
}

pub(super) async fn healthz() -> &'static str {
    "ok\n"
}

/// Reports ready if this lead can serve agents: it reaches the leader and has read the spec branch. The leader has to have opened its
/// epoch.
///
/// A lead that waits for a restore or for the spec branch is ready, too, although it has no revision: behind a Service nobody could
/// reach it otherwise.
pub(super) async fn readyz(State(shared): State<Arc<Shared>>) -> Result<&'static str, HttpProblem> {
    shared.check_leader()?;
    if shared.parts.consensus.is_wrong() {
        let why = "the state of this lead differs from that of the leader; the event StateDiffers says more";
        return Err(HttpProblem::not_ready(why));
    }
    let epoch = shared.knowledge().epoch;
    if let Some(leadership) = *shared.parts.consensus.leadership().borrow()
        && (epoch.term, epoch.node) != (leadership.term, leadership.node)
    {
        return Err(HttpProblem::not_ready("this lead leads but has not opened its epoch yet"));
    }
    if shared.knowledge().blocked.is_some() {
        return Ok(
            "waits for `qonnect restore` or `qonnect raft recover`; the event BranchOfOthers says more\n",
        );
    }
    match shared.require_revision() {
        Err(_) if lacks_spec_branch(&shared.knowledge()) => {
            Ok("waits for the spec branch; the event SpecBranchMissing says more\n")
        }
        revision => revision.map(|_| "ok\n"),
    }
}
