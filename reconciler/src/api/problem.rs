//! The error of request handlers, and the extractors for queries and JSON bodies.

use std::time::Duration;

use axum::Json;
use axum::body::Bytes;
use axum::extract::rejection::{BytesRejection, QueryRejection};
use axum::extract::{FromRequest, FromRequestParts, Request};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use qonnect_schema::api::Problem;
use serde::de::DeserializeOwned;

use crate::consensus;

/// The longest request body. A report of 5,000 nodes has about 3 MiB.
pub(super) const BODY_BYTES_MAX: usize = 8 << 20;

/// The longest body of a registration, a heartbeat or a signing request. Thousands of them may be read at once.
pub(super) const SHORT_BODY_BYTES_MAX: usize = 16 << 10;

/// The most entries of a JSON body, as [`entries`] counts them. A report with that many takes a lead to about 400 MiB. One of
/// 5,000 nodes with all their labels and 5,000 components has about 450,000.
pub(super) const BODY_ENTRIES_MAX: usize = 500_000;

/// How long a request body may take. The longest one takes about as long on a line of 1 Mbit/s.
const BODY_TIMEOUT: Duration = Duration::from_secs(60);

/// An error response: a status and a [`Problem`] as JSON.
#[derive(Debug)]
pub(super) struct HttpProblem {
    status: StatusCode,
    problem: Problem,
}

impl HttpProblem {
    pub(super) fn new(status: StatusCode, reason: &str, message: impl Into<String>) -> Self {
        Self { status, problem: Problem { reason: reason.into(), message: message.into(), successor: None } }
    }

    pub(super) fn with_successor(mut self, incarnation: Option<u64>) -> Self {
        self.problem.successor = incarnation;
        self
    }

    pub(super) fn not_found(message: impl Into<String>) -> Self {
        Self::new(StatusCode::NOT_FOUND, "NotFound", message)
    }

    pub(super) fn busy(message: &str) -> Self {
        Self::new(StatusCode::SERVICE_UNAVAILABLE, "Busy", message)
    }

    pub(super) fn not_ready(message: impl Into<String>) -> Self {
        Self::new(StatusCode::SERVICE_UNAVAILABLE, "NotReady", message)
    }

    pub(super) fn no_revision() -> Self {
        Self::not_ready("the spec branch was not read yet; try again in a moment")
    }
}

impl IntoResponse for HttpProblem {
    fn into_response(self) -> Response {
        (self.status, Json(self.problem)).into_response()
    }
}

impl From<consensus::Error> for HttpProblem {
    fn from(error: consensus::Error) -> Self {
        let reason = match error {
            consensus::Error::Refused(why) => return Self::new(StatusCode::CONFLICT, "Refused", why),
            consensus::Error::NotLeader { .. } => "NotLeader",
            consensus::Error::Unknown => "Unknown",
            _ => "Stopped",
        };
        Self::new(StatusCode::SERVICE_UNAVAILABLE, reason, error.to_string())
    }
}

impl From<QueryRejection> for HttpProblem {
    fn from(rejection: QueryRejection) -> Self {
        Self::new(StatusCode::BAD_REQUEST, "BadQuery", rejection.body_text())
    }
}

/// The parameters of a query. If they do not fit the type, the response is a [`Problem`].
#[derive(FromRequestParts)]
#[from_request(via(axum::extract::Query), rejection(HttpProblem))]
pub(super) struct Query<T>(pub(super) T);

/// A JSON body. If it does not fit the type, the response names the line and column.
pub(super) struct Body<T>(pub(super) T);

impl<S: Send + Sync, T: DeserializeOwned> FromRequest<S> for Body<T> {
    type Rejection = HttpProblem;

    async fn from_request(request: Request, _: &S) -> Result<Self, HttpProblem> {
        let body = serde_json::from_slice(&read_json(request).await?.0);
        body.map(Self)
            .map_err(|error| HttpProblem::new(StatusCode::BAD_REQUEST, "BadBody", error.to_string()))
    }
}

/// Reads a body within the limits of time, bytes and entries. Returns it with the number of its entries.
pub(super) async fn read_json(request: Request) -> Result<(Bytes, usize), HttpProblem> {
    let read = tokio::time::timeout(BODY_TIMEOUT, Bytes::from_request(request, &())).await;
    let read = read.map_err(|_| {
        HttpProblem::new(StatusCode::REQUEST_TIMEOUT, "TooSlow", "the request body took too long")
    })?;
    let bytes = read.map_err(|rejection: BytesRejection| {
        let reason = match rejection.status() {
            StatusCode::PAYLOAD_TOO_LARGE => "TooLarge",
            _ => "BadBody",
        };
        HttpProblem::new(rejection.status(), reason, rejection.body_text())
    })?;
    let entries = entries(&bytes);
    if entries > BODY_ENTRIES_MAX {
        let message = format!(
            "the request has more than {BODY_ENTRIES_MAX} entries; if it is a report, the cluster needs fewer nodes or components"
        );
        return Err(HttpProblem::new(StatusCode::PAYLOAD_TOO_LARGE, "TooLarge", message));
    }
    Ok((bytes, entries))
}

/// Counts the values of a JSON text without parsing it. Each takes far more memory than text, and a list or object as much as four.
fn entries(json: &[u8]) -> usize {
    let (mut count, mut in_string, mut bytes) = (0, false, json.iter());
    while let Some(byte) = bytes.next() {
        match (*byte, in_string) {
            (b'"', _) => in_string = !in_string,
            (b'\\', true) => {
                bytes.next();
            }
            (b',', false) => count += 1,
            (b'[' | b'{', false) => count += 4,
            _ => {}
        }
    }
    count
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn strings_neither_count_as_entries_nor_hide_them() {
        for text in ["", ",[{", "\"", "\\", "\\\",["] {
            assert_eq!(entries(json!([text, 1, {}]).to_string().as_bytes()), 10, "{text}");
        }
    }

    #[test]
    fn the_report_of_the_largest_cluster_is_within_the_limit() {
        let each = |count: usize, value: Value| -> Value {
            (0..count).map(|at| (at.to_string(), value.clone())).collect()
        };
        let resources = json!({"cpu": "4", "memory": "8Gi", "storage": "80Gi", "pods": 110});
        let node = json!({
            "name": "a", "allocatable": resources, "foreign": resources, "ready": true, "unschedulable": false,
            "labels": each(32, json!("a")),
        });
        let component =
            json!({"application": "a", "component": "a", "generation": 1, "health": "Ready", "objects": 1});
        let report = json!({
            "nodes": vec![node; 5_000],
            "components": vec![component; 5_000],
            "measured": {"usage": each(5_000, json!({"cpu": "1", "memory": "1Gi", "watts": 1}))},
            "details": {"nodes": each(5_000, json!({})), "observed": each(5_000, json!({"data": ["a"]}))},
        });
        assert!(entries(report.to_string().as_bytes()) <= BODY_ENTRIES_MAX);
    }
}
