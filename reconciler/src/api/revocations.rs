//! Revokes certificates.

use std::sync::Arc;

use axum::extract::State;
use axum::http::StatusCode;
use qonnect_core::knowledge::{Change, Knowledge};
use qonnect_schema::api::{Revocation, Revoke};
use qonnect_schema::revision::Revision;

use super::problem::{Body, HttpProblem};
use super::shared::Shared;
use crate::identity::principal::Principal;

pub(super) fn list(knowledge: &Knowledge, _: Option<&Revision>) -> Vec<Revocation> {
    let revocation = |(owner, until): (&String, &jiff::Timestamp)| Revocation {
        owner: owner.clone(),
        issued_until: *until,
    };
    knowledge.revoked.iter().map(revocation).collect()
}

pub(super) async fn revoke(
    State(shared): State<Arc<Shared>>,
    Body(Revoke { owner }): Body<Revoke>,
) -> Result<StatusCode, HttpProblem> {
    let refusal = match Principal::parse(&owner) {
        None => Some(format!(
            "`{owner}` has no certificates: expected `cluster/NAME`, `lead/NAME`, `reader`, `hook` or `admin`"
        )),
        Some(Principal::Application(_)) => Some(format!(
            "nothing was revoked: the proxies of `{owner}` have a certificate for each cluster, which is revoked with that cluster; \
             run `qonnect revoke cluster/NAME` for the one whose key was stolen, and let it join again"
        )),
        Some(_) => None,
    };
    if let Some(message) = refusal {
        return Err(HttpProblem::new(StatusCode::BAD_REQUEST, "BadOwner", message));
    }
    shared.propose(Change::Revoke { owner }).await?;
    Ok(StatusCode::NO_CONTENT)
}
