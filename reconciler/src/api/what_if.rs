//! Answers what a plan would change if clusters or prices were different.

use std::sync::Arc;

use axum::Json;
use axum::extract::{RawQuery, State};
use axum::http::StatusCode;
use jiff::Timestamp;
use qonnect_core::placement::{self, Report, WhatIf};
use url::form_urlencoded;

use super::feed::in_background;
use super::problem::HttpProblem;
use super::shared::Shared;

/// The most changes in one question.
const CHANGES_MAX: usize = 100;

/// Takes each `change` of the query in the words of `qonnect plan --what-if`.
pub(super) async fn what_if(
    State(shared): State<Arc<Shared>>,
    RawQuery(query): RawQuery,
) -> Result<Json<Report>, HttpProblem> {
    let bad = |message: String| HttpProblem::new(StatusCode::BAD_REQUEST, "BadQuery", message);
    let mut changes = Vec::new();
    for (name, text) in form_urlencoded::parse(query.unwrap_or_default().as_bytes()) {
        match &*name {
            "change" => changes.push(text.parse::<WhatIf>().map_err(|error| bad(error.to_string()))?),
            other => return Err(bad(format!("unknown parameter `{other}`; expected `change`"))),
        }
    }
    if changes.is_empty() || changes.len() > CHANGES_MAX {
        return Err(bad(format!("name 1 to {CHANGES_MAX} changes, such as `?change=drain cluster=fog-1`")));
    }
    // A plan of a large fleet takes a processor for a second. More of them at once would take it from agents.
    let _turn = shared.hypotheses.acquire().await;
    let (revision, knowledge) = (shared.require_revision()?, shared.knowledge());
    let plan = move || placement::what_if(&revision, &knowledge.snapshot_at(Timestamp::now()), &changes);
    in_background(plan).await?.map(Json).map_err(|error| bad(error.to_string()))
}
