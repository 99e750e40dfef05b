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

    async fn from_request(request: Request, state: &S) -> Result<Self, HttpProblem> {
        let read = tokio::time::timeout(BODY_TIMEOUT, Bytes::from_request(request, state)).await;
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
        let body = serde_json::from_slice(&bytes);
        body.map(Self)
            .map_err(|error| HttpProblem::new(StatusCode::BAD_REQUEST, "BadBody", error.to_string()))
    }
}
