//! Gives certificates to clusters and people: the first one for a token, later ones for the certificate that they replace.

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::http::header::AUTHORIZATION;
use axum::http::{HeaderMap, StatusCode};
use axum::{Extension, Json};
use jiff::{SignedDuration, Timestamp};
use qonnect_core::knowledge::{Change, CommandResult, Knowledge};
use qonnect_schema::api::{
    AgentDefaults, Invitation, Invite, ProxyCertificate, SignedCertificate, SigningRequest,
};
use qonnect_schema::documents::placement::ComponentPlacement;
use qonnect_schema::routes::proxy_name;
use sha2::{Digest as _, Sha256};

use super::problem::{Body, HttpProblem};
use super::shared::Shared;
use super::tls::CertificateIdentity;
use crate::identity::authority::{Authority, Requested};
use crate::identity::principal::Principal;
use crate::identity::{certificates, random};

/// Long enough to fetch the credentials of a cluster, and too short to be worth stealing.
const TOKEN_LASTS: SignedDuration = SignedDuration::from_mins(30);

pub(super) async fn invite(
    State(shared): State<Arc<Shared>>,
    Body(Invite { owner }): Body<Invite>,
) -> Result<Json<Invitation>, HttpProblem> {
    let (authority, repository) = enrolment(&shared)?;
    if !Principal::parse(&owner).is_some_and(|owner| owner.is_api_client()) {
        let message =
            format!("`{owner}` gets no certificate: expected `cluster/NAME`, `reader`, `hook` or `admin`");
        return Err(HttpProblem::new(StatusCode::BAD_REQUEST, "BadOwner", message));
    }
    let fingerprint = fingerprint(authority)?;
    let token = hex::encode(random::random().map_err(fault)?);
    // A cluster has one agent, but several people share a role. Older leads know only the change that replaces.
    shared.parts.consensus.linearizable().await?;
    let now = shared.parts.consensus.now();
    let until = now + TOKEN_LASTS;
    let is_person = !matches!(Principal::parse(&owner), Some(Principal::Cluster(_)));
    let change = match is_person && shared.knowledge().has_unused_token(&owner, now) {
        true => Change::InviteAnother { token: digest(&token), owner, until },
        false => Change::Invite { token: digest(&token), owner, until },
    };
    if shared.propose(change).await? == CommandResult::Unchanged {
        return Err(HttpProblem::busy("too many tokens wait for their use; try again when some have ended"));
    }
    let branch = shared.revision().map(|revision| revision.fleet.branches.deploy.clone()).unwrap_or_default();
    let agent =
        AgentDefaults { repository: repository.clone(), branch, image: authority.agent_image.clone() };
    Ok(Json(Invitation { token, until, authority: fingerprint, agent }))
}

pub(super) async fn authority(
    State(shared): State<Arc<Shared>>,
) -> Result<Json<qonnect_schema::api::Authority>, HttpProblem> {
    let certificates = trusted(&enrolment(&shared)?.0).await?;
    Ok(Json(qonnect_schema::api::Authority { certificates }))
}

pub(super) async fn sign(
    State(shared): State<Arc<Shared>>,
    certificate: Option<Extension<CertificateIdentity>>,
    headers: HeaderMap,
    Body(SigningRequest { request }): Body<SigningRequest>,
) -> Result<Json<SignedCertificate>, HttpProblem> {
    let (authority, _) = enrolment(&shared)?;
    let requested = read_request(&request)?;
    let token = headers.get(AUTHORIZATION).and_then(|value| value.to_str().ok()?.strip_prefix("Bearer "));
    // The time of issue comes from the state that was checked, so that every later revocation covers the certificate.
    let (owner, checked) = match (token, certificate) {
        (Some(token), _) => redeem(&shared, token, &requested.key()).await?,
        (None, Some(Extension(CertificateIdentity { identity: Some(owner), issued }))) => {
            let knowledge = shared.knowledge();
            if knowledge.is_revoked(&owner.to_string(), issued) {
                return Err(refused(&format!("the certificate of `{owner}` is revoked")));
            }
            // Only the backup knows what was revoked, and a new certificate would outlast that.
            if knowledge.blocked.is_some() {
                let message = "these leads renew no certificate until they have taken over the deploy branch";
                return Err(HttpProblem::not_ready(message));
            }
            (owner, knowledge)
        }
        (None, _) => return Err(refused("send a token, or show the certificate that you want to replace")),
    };
    let requested = requested.issued_at(checked.issue_time(&owner.to_string()));
    let signed = authority.sign(&owner, requested).await.map_err(fault)?;
    tracing::info!(%owner, by_token = token.is_some(), "a certificate was signed");
    Ok(Json(SignedCertificate { certificate: signed, renew_at: renewal(authority, &owner) }))
}

/// Gives the agent of a cluster a certificate for the proxies of an application that runs there, or whose calls this cluster passes on.
pub(super) async fn for_proxies(
    State(shared): State<Arc<Shared>>,
    Path((cluster, application)): Path<(String, String)>,
    caller: Option<Extension<CertificateIdentity>>,
    Body(SigningRequest { request }): Body<SigningRequest>,
) -> Result<Json<ProxyCertificate>, HttpProblem> {
    let (authority, _) = enrolment(&shared)?;
    let requested = read_request(&request)?;
    // The certificate names the last revocation of the cluster, and proxies refuse any other. So this lead must not lag behind, and a
    // caller that was revoked during its request must not get the new name.
    shared.parts.consensus.linearizable().await?;
    let knowledge = shared.knowledge();
    if let Some(Extension(CertificateIdentity { identity: Some(owner), issued })) = caller
        && knowledge.is_revoked(&owner.to_string(), issued)
    {
        return Err(refused(&format!("the certificate of `{owner}` is revoked")));
    }
    let revoked = knowledge.revoked.get(&Principal::Cluster(cluster.clone()).to_string()).copied();
    let placement = knowledge.placements.get(&application).cloned();
    let revision = shared.require_revision()?;
    let has_relay_here = |name: &String| {
        let document = revision.clusters.get(name);
        document.is_some_and(|document| document.spec.relay.as_ref() == Some(&cluster))
    };
    let is_there = |place: &ComponentPlacement| {
        let copies = place.cluster.iter().chain(place.moving.iter().map(|moving| &moving.from));
        copies.into_iter().any(|name| *name == cluster || has_relay_here(name))
    };
    if !placement.is_some_and(|placement| placement.spec.components.values().any(is_there)) {
        let message = format!("the application `{application}` does not run on `{cluster}`");
        return Err(HttpProblem::not_found(message));
    }
    let owner = Principal::Application(application);
    let name = proxy_name(&cluster, revoked);
    let certificate = authority.sign_with(&owner, Some(name), requested).await.map_err(fault)?;
    let renew_at = renewal(authority, &owner);
    Ok(Json(ProxyCertificate { certificate, authorities: trusted(authority).await?, renew_at }))
}

/// Returns the certificates of the authorities as PEM.
async fn trusted(authority: &Authority) -> Result<String, HttpProblem> {
    tokio::fs::read_to_string(&authority.certificate).await.map_err(|error| fault(error.into()))
}

/// Returns the owner of a token, which no other key can use from now on, and the state in which the token was not revoked.
async fn redeem(shared: &Shared, token: &str, key: &str) -> Result<(Principal, Arc<Knowledge>), HttpProblem> {
    let token = digest(token);
    // This lead may be behind the others. A wrong token must not add to the log.
    shared.parts.consensus.linearizable().await?;
    let knowledge = shared.knowledge();
    let ended = || refused("this token is unknown or has ended; an administrator makes a new one");
    let invited = knowledge.invitations.get(&token).ok_or_else(ended)?;
    let owner = Principal::parse(&invited.owner).ok_or_else(ended)?;
    if knowledge.is_token_revoked(&invited.owner, invited.until - TOKEN_LASTS) {
        return Err(refused(&format!(
            "`{owner}` was revoked after this token was made; an administrator makes a new one"
        )));
    }
    match shared.propose(Change::Enrol { token, key: key.into() }).await? {
        CommandResult::Done => Ok((owner, knowledge)),
        CommandResult::Superseded => Err(refused(
            "this token was used already; if it was not you, run `qonnect revoke` for its owner, and make a new token",
        )),
        _ => Err(ended()),
    }
}

fn read_request(pem: &str) -> Result<Requested, HttpProblem> {
    Requested::read(pem)
        .map_err(|error| HttpProblem::new(StatusCode::BAD_REQUEST, "BadRequest", error.to_string()))
}

/// Returns when to renew a certificate that is signed now: after half of its validity.
fn renewal(authority: &Authority, owner: &Principal) -> Timestamp {
    Timestamp::now() + SignedDuration::try_from(authority.validity(owner) / 2).unwrap_or_default()
}

fn enrolment(shared: &Shared) -> Result<&(Authority, String), HttpProblem> {
    shared.enrolment.as_ref().ok_or_else(|| {
        let message =
            "this lead signs no certificates; set `authority` in its configuration, or use `qonnect certs`";
        HttpProblem::new(StatusCode::NOT_IMPLEMENTED, "NoAuthority", message)
    })
}

/// Returns the SHA-256 of the authority's first certificate, as `sha256:…`.
fn fingerprint(authority: &Authority) -> Result<String, HttpProblem> {
    let all = certificates(&authority.certificate).map_err(|error| fault(error.into()))?;
    let first = all.first().ok_or_else(|| fault(anyhow::anyhow!("the file of the authority is empty")))?;
    Ok(format!("sha256:{}", hex::encode(Sha256::digest(first))))
}

fn digest(token: &str) -> String {
    hex::encode(Sha256::digest(token.as_bytes()))
}

fn refused(message: &str) -> HttpProblem {
    HttpProblem::new(StatusCode::UNAUTHORIZED, "Unauthorized", message)
}

fn fault(error: anyhow::Error) -> HttpProblem {
    HttpProblem::new(StatusCode::INTERNAL_SERVER_ERROR, "Fault", format!("{error:#}"))
}
