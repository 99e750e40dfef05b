//! The routes of the console: the page, the stream of changes, and what the page asks for when a person opens a view.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use axum::extract::{Path, RawQuery, State};
use axum::http::StatusCode;
use axum::http::header::{CACHE_CONTROL, CONTENT_TYPE};
use axum::middleware::from_fn_with_state;
use axum::response::sse::{self, KeepAlive, Sse};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use axum::{Json, Router};
use futures::{Stream, StreamExt, stream};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use qonnect_schema::api::Problem;
use tokio::sync::broadcast::error::RecvError;

use super::assets;
use super::auth::{Auth, guard};
use super::mirror::{Message, Mirror};
use crate::api::client::{Client, Error};

/// How often an idle stream shows that it still works.
const KEEP_ALIVE: Duration = Duration::from_secs(10);

#[derive(Clone)]
struct Served {
    client: Client,
    mirror: Arc<Mirror>,
}

pub(super) fn router(client: Client, mirror: Arc<Mirror>, auth: Auth) -> Router {
    Router::new()
        .route("/api/changes", get(changes))
        .route(
            "/api/explain/{name}",
            get(|state, Path(name): Path<String>| read(state, format!("explain/{}", segment(&name)))),
        )
        .route(
            "/api/applications/{name}",
            get(|state, Path(name): Path<String>| read(state, format!("applications/{}", segment(&name)))),
        )
        .route(
            "/api/what-if",
            get(|state, RawQuery(query): RawQuery| {
                read(state, format!("what-if?{}", query.unwrap_or_default()))
            }),
        )
        .route("/assets/{name}", get(asset))
        .route("/api/samples", get(|state| read(state, "samples".into())))
        // All other paths are views of the page.
        .fallback(get(page))
        .layer(from_fn_with_state(auth, guard))
        .with_state(Served { client, mirror })
}

async fn page() -> Response {
    file(assets::PAGE)
}

async fn asset(Path(name): Path<String>) -> Response {
    file(&name)
}

fn file(name: &str) -> Response {
    match assets::read(name) {
        Some((kind, bytes)) => {
            // The next version of this program may have other files under the same names.
            ([(CONTENT_TYPE, kind), (CACHE_CONTROL, "no-cache")], bytes).into_response()
        }
        None => problem(StatusCode::NOT_FOUND, "NotFound", format!("the page has no file `{name}`")),
    }
}

/// Encodes a name, so that it stays one part of a path whatever is in it.
fn segment(name: &str) -> String {
    const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_');
    utf8_percent_encode(name, RESERVED).to_string()
}

/// Asks a lead.
async fn read(State(served): State<Served>, path: String) -> Response {
    match served.client.read(&format!("/v1alpha1/{path}")).await {
        Ok(json) => ([(CONTENT_TYPE, "application/json")], json).into_response(),
        Err(Error::Refused { reason, message, status }) => {
            problem(StatusCode::from_u16(status).unwrap_or(StatusCode::BAD_GATEWAY), &reason, message)
        }
        Err(error) => problem(StatusCode::BAD_GATEWAY, "NoLead", error.to_string()),
    }
}

fn problem(status: StatusCode, reason: &str, message: String) -> Response {
    (status, Json(Problem { reason: reason.into(), message, successor: None })).into_response()
}

/// Streams everything that the page has to know, and then each change.
async fn changes(State(served): State<Served>) -> Sse<impl Stream<Item = Result<sse::Event, Infallible>>> {
    let (known, receiver) = served.mirror.subscribe();
    let later = stream::unfold((served.mirror, receiver), async |(mirror, mut receiver)| {
        let messages = match receiver.recv().await {
            Ok(message) => vec![message],
            Err(RecvError::Lagged(_)) => mirror.everything(),
            Err(RecvError::Closed) => return None,
        };
        Some((stream::iter(messages), (mirror, receiver)))
    });
    let event = |Message { event, data }: Message| Ok(sse::Event::default().event(event).data(data));
    let stream = stream::iter(known).chain(later.flatten()).map(event);
    Sse::new(stream).keep_alive(KeepAlive::new().interval(KEEP_ALIVE))
}
