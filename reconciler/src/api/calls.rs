//! Shows which components of an application call which.

use std::sync::Arc;

use axum::Json;
use axum::extract::{Path, State};
use jiff::Timestamp;
use qonnect_core::placement;
use qonnect_schema::api::ApplicationDetails;

use super::feed::in_background;
use super::problem::HttpProblem;
use super::shared::Shared;

/// Returns the components of an application, and which of them call which.
pub(super) async fn application(
    State(shared): State<Arc<Shared>>,
    Path(name): Path<String>,
) -> Result<Json<ApplicationDetails>, HttpProblem> {
    let (revision, knowledge) = (shared.require_revision()?, shared.knowledge());
    let newest = knowledge.revisions.back();
    let findings = newest.iter().flat_map(|record| &record.findings);
    let findings = findings.filter(|finding| finding.application.as_ref() == Some(&name)).cloned().collect();
    let application = name.clone();
    let calls = move || placement::calls(&revision, &knowledge.snapshot_at(Timestamp::now()), &application);
    match in_background(calls).await? {
        Some(components) => Ok(Json(ApplicationDetails { name, components, findings })),
        None => Err(HttpProblem::not_found(format!(
            "there is no application `{name}`; `qonnect get apps` lists them"
        ))),
    }
}
