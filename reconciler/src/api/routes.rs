//! Lists all routes of the API, each with its description for `/openapi.json`.

use std::sync::Arc;

use axum::extract::{DefaultBodyLimit, Request, State};
use axum::http::StatusCode;
use axum::middleware::{Next, from_fn_with_state, map_response};
use axum::response::{IntoResponse, Response};
use axum::routing::{delete, get, post, put};
use axum::{Json, Router};
use qonnect_core::placement;
use qonnect_schema::Snapshot;
use qonnect_schema::api::{
    ApplicationDetails, Authority, DeleteClaims, Explanation, Grant, Heartbeat, Invitation, Invite,
    LeadAddress, LeadView, List, Neighbours, ProxyCertificate, Recovered, Recovery, Registration,
    ReleaseFolder, Report, Revoke, SignedCertificate, SigningRequest,
};
use serde_json::Value;
use tower_http::catch_panic::CatchPanicLayer;

use super::access::Audience;
use super::bodies::{self, Bodies};
use super::explain::explain;
use super::openapi::{CONSISTENCY, Operation, Routes};
use super::problem::{BODY_BYTES_MAX, HttpProblem, SHORT_BODY_BYTES_MAX};
use super::shared::{REQUESTS_MAX, Shared};
use super::{
    agents, backups, brake, calls, certificates, hooks, leads, metrics, negotiation, readers, recovery,
    revocations, views, what_if,
};
use crate::consensus::backup::BACKUP_BYTES_MAX;

const SHORT_BODY: DefaultBodyLimit = DefaultBodyLimit::max(SHORT_BODY_BYTES_MAX);

pub(super) fn router(shared: Arc<Shared>) -> Router {
    let mut routes = Routes::new(shared.clone());
    agent_routes(&mut routes);
    reader_routes(&mut routes);
    lead_routes(&mut routes);
    certificate_routes(&mut routes);
    group_routes(&mut routes);
    let Routes { router, document, .. } = routes;
    let document = Arc::new(document);
    router
        .route("/openapi.json", get(move || async move { Json(Value::clone(&document)) }))
        .fallback(async || HttpProblem::not_found("unknown path; GET /openapi.json lists the API"))
        .method_not_allowed_fallback(async || {
            let message = "this path does not support that method; GET /openapi.json lists the API";
            HttpProblem::new(StatusCode::METHOD_NOT_ALLOWED, "MethodNotAllowed", message)
        })
        .layer(DefaultBodyLimit::max(BODY_BYTES_MAX))
        .layer(CatchPanicLayer::custom(|_| {
            tracing::error!("a request made the API panic");
            let message = "internal error; see the log of the lead";
            HttpProblem::new(StatusCode::INTERNAL_SERVER_ERROR, "Fault", message).into_response()
        }))
        .layer(map_response(negotiation::announce))
        .layer(from_fn_with_state(shared.clone(), limit_requests))
        .with_state(shared)
}

/// Refuses requests beyond [`REQUESTS_MAX`] at the same time.
async fn limit_requests(
    State(shared): State<Arc<Shared>>,
    request: Request,
    next: Next,
) -> Result<Response, HttpProblem> {
    let Ok(_permit) = shared.requests.try_acquire() else {
        tracing::warn!(limit = REQUESTS_MAX, "too many requests at once");
        return Err(HttpProblem::busy("too many requests at once; try again in a second"));
    };
    Ok(next.run(request).await)
}

/// Routes for agents.
fn agent_routes(routes: &mut Routes) {
    let agent = |method, path, summary| Operation {
        audience: Audience::Agent,
        ..Operation::new(method, path, summary)
    };
    let operation = agent("put", "/v1alpha1/clusters/{name}/registration", "An agent starts.");
    routes.add(operation.takes::<Registration>().returns::<Grant>(), put(agents::register).layer(SHORT_BODY));
    let query = &[(
        "wait",
        "string",
        "Wait this long, such as 25s, for a new release; at most one heartbeat interval.",
    )];
    let operation = agent("post", "/v1alpha1/clusters/{name}/heartbeat", "A sign of life.");
    let operation = Operation { query, ..operation };
    routes.add(operation.takes::<Heartbeat>().returns::<Grant>(), post(agents::heartbeat).layer(SHORT_BODY));
    let path = "/v1alpha1/clusters/{name}/release";
    let summary = "The folder of a cluster on the deploy branch, at the commit that the last grant named.";
    routes.add(agent("get", path, summary).returns::<ReleaseFolder>(), get(agents::release));
    let path = "/v1alpha1/clusters/{name}/neighbours";
    let summary = "The other clusters to which the agent measures the round-trip time.";
    routes.add(agent("get", path, summary).returns::<Neighbours>(), get(agents::neighbours));
    let operation = agent("put", "/v1alpha1/clusters/{name}/report", "The state of a cluster.");
    let room = from_fn_with_state(Arc::new(Bodies::default()), bodies::limit);
    routes.add(operation.takes::<Report>().returns::<Grant>(), put(agents::report).layer(room));
    let path = "/v1alpha1/clusters/{name}/applications/{application}/certificate";
    let summary = "Sign a certificate for the proxies of an application on a cluster.";
    let operation = agent("post", path, summary).takes::<SigningRequest>().returns::<ProxyCertificate>();
    routes.add(operation, post(certificates::for_proxies).layer(SHORT_BODY));
}

/// Routes for people and programs that read the state of the fleet.
fn reader_routes(routes: &mut Routes) {
    routes.list("/v1alpha1/clusters", "Clusters and their status.", views::clusters);
    routes.list("/v1alpha1/nodes", "Nodes and their resources.", views::nodes);
    routes.list("/v1alpha1/applications", "Applications and their health.", views::applications);
    routes.long_list(
        "/v1alpha1/placements",
        "Where each component runs, and why. Updates lack the terms of the scores and the other clusters.",
        views::placements,
        views::short_placements,
    );
    routes.rated_list(
        "/v1alpha1/totals",
        "What the fleet, each tier, region and application cost, use and emit in an hour.",
        placement::totals,
    );
    routes.rated_list(
        "/v1alpha1/rates",
        "The prices, watts and carbon intensities that plans use, each with its source.",
        placement::rates,
    );
    routes.list(
        "/v1alpha1/samples",
        "What the tiers cost, used and emitted at earlier moments, the newest last.",
        views::samples,
    );
    routes.list(
        "/v1alpha1/addresses",
        "Where callers from outside the clusters reach each component that is open to them.",
        views::addresses,
    );
    routes.list("/v1alpha1/revisions", "Commits of the spec branch, the newest last.", views::revisions);
    routes.list(
        "/v1alpha1/decisions",
        "Commits of the deploy branch and their outcomes, the newest last.",
        views::decisions,
    );
    routes.list(
        "/v1alpha1/hashes",
        "Hashes of the state after the newest commands: equal on every lead at each index.",
        views::hashes,
    );
    routes.list("/v1alpha1/brakes", "Why no component moves; empty if the brake is off.", views::brakes);
    routes.list(
        "/v1alpha1/claims",
        "PersistentVolumeClaims that components have left behind.",
        views::claims,
    );
    routes.list("/v1alpha1/revocations", "Owners whose older certificates are refused.", revocations::list);
    routes.list("/v1alpha1/events", "Events, the newest last.", views::events);
    let operation = Operation::new(
        "get",
        "/v1alpha1/applications/{name}",
        "The components of an application, and the round trips of their calls.",
    );
    routes.add(operation.returns::<ApplicationDetails>(), get(calls::application));
    let operation = Operation::new(
        "get",
        "/v1alpha1/what-if",
        "What a new plan would change if clusters or prices were different, like `qonnect plan --what-if`.",
    );
    let query =
        &[("change", "string", "A change, such as `drain cluster=fog-1`. The parameter can be repeated.")];
    let operation = Operation { query, ..operation }.returns::<placement::Report>();
    routes.add(operation, get(what_if::what_if));
    let operation = Operation::new("get", "/v1alpha1/snapshot", "The Knowledge Base as planning sees it.");
    let operation = Operation { query: &[CONSISTENCY], ..operation };
    routes.add(operation.returns::<Snapshot>(), get(readers::snapshot));
    let operation = Operation::new(
        "get",
        "/v1alpha1/explain/{application}",
        "A new plan for an application, with its scores.",
    );
    let query = &[("unpinned", "boolean", "Plan as if no component were pinned."), CONSISTENCY];
    routes.add(Operation { query, ..operation }.returns::<Explanation>(), get(explain));
}

/// Routes by which clusters and people get certificates.
fn certificate_routes(routes: &mut Routes) {
    let summary = "Make a token for one use, with which an owner gets its first certificate.";
    let operation = Operation::new("post", "/v1alpha1/invitations", summary);
    let operation = Operation { audience: Audience::Admins, ..operation };
    routes.add(operation.takes::<Invite>().returns::<Invitation>(), post(certificates::invite));
    // The next two need no identity: they are for those who have none yet.
    let summary = "The authority that signs the certificates of leads and clients.";
    let operation = public("get", "/v1alpha1/authority", summary);
    routes.add(operation.returns::<Authority>(), get(certificates::authority));
    let summary =
        "Sign a certificate: for the owner of a token, or of the certificate that the caller shows.";
    let operation = public("post", "/v1alpha1/certificates", summary);
    routes.add(
        operation.takes::<SigningRequest>().returns::<SignedCertificate>(),
        post(certificates::sign).layer(SHORT_BODY),
    );
}

/// Webhooks, metrics and probes.
fn lead_routes(routes: &mut Routes) {
    let summary = "The spec branch has new commits: fetch it now.";
    let operation = Operation::new("post", "/hooks/git", summary);
    routes.add(Operation { audience: Audience::Hooks, status: "202", ..operation }, post(hooks::git));
    let summary = "A delivery of a GitHub webhook, signed with the secret of the leads.";
    // Needs no identity, because the signature authenticates the caller.
    routes.add(public("post", "/hooks/github", summary), post(hooks::github));
    let operation = Operation::new("get", "/metrics", "Metrics as OpenMetrics text.");
    routes.add(operation, get(metrics::serve));
    routes.add(public("get", "/healthz", "The process is running."), get(readers::healthz));
    let summary = "The lead can serve agents and has read the spec branch.";
    routes.add(public("get", "/readyz", summary), get(readers::readyz));
}

/// Routes that administrators use to change the group of leads, the brake, and clusters.
fn group_routes(routes: &mut Routes) {
    let operation = Operation::new("get", "/v1alpha1/leads", "The group of leads, as this one sees it.");
    routes.add(operation.returns::<List<LeadView>>(), get(leads::list));
    let admin = |method, path, summary| Operation {
        audience: Audience::Admins,
        status: "204",
        ..Operation::new(method, path, summary)
    };
    let path = "/v1alpha1/leads/{name}";
    let operation = admin("put", path, "Add a lead; answered once it has caught up and votes.");
    routes.add(operation.takes::<LeadAddress>(), put(leads::add));
    routes.add(admin("delete", path, "Remove a lead, even the leader."), delete(leads::remove));
    let path = "/v1alpha1/leads/{name}/leadership";
    routes.add(admin("post", path, "Make this lead the leader."), post(leads::transfer));
    let path = "/v1alpha1/clusters/{name}/reconcile";
    let summary = "Make the agent fetch now, and retry at once what waits for its next attempt.";
    routes.add(admin("post", path, summary), post(agents::reconcile));
    let path = "/v1alpha1/clusters/{name}/claims/deletion";
    let summary = "Make the agent delete claims that components have left behind there, with their data.";
    routes.add(admin("post", path, summary).takes::<DeleteClaims>(), post(agents::delete_claims));
    let path = "/v1alpha1/brake";
    let summary = "Release the brake: the silent clusters are lost.";
    routes.add(admin("delete", path, summary), delete(brake::release));
    let path = "/v1alpha1/revocations";
    let summary = "Refuse the certificates of an owner that were issued up to now.";
    routes.add(admin("post", path, summary).takes::<Revoke>(), post(revocations::revoke));
    let summary = "A backup of the Knowledge Base, as a file for `qonnect restore`.";
    routes.add(Operation::new("get", "/v1alpha1/backup", summary), get(backups::write));
    let summary = "Let this new group take over the backup in the body; a new era begins.";
    let operation = Operation { status: "200", ..admin("put", "/v1alpha1/backup", summary) };
    let query = &[("adopt", "string", "The group of the deploy branch, if it is not that of the backup.")];
    let restore = put(backups::restore).layer(DefaultBodyLimit::max(BACKUP_BYTES_MAX));
    routes.add(Operation { query, ..operation }.returns::<Recovered>(), restore);
    let summary = "Let this group take over the deploy branch; a new era begins.";
    let operation = Operation { status: "200", ..admin("post", "/v1alpha1/recovery", summary) };
    routes.add(operation.takes::<Recovery>().returns::<Recovered>(), post(recovery::recover));
}

/// Returns an operation that needs no identity.
fn public(method: &'static str, path: &'static str, summary: &'static str) -> Operation {
    Operation { audience: Audience::Anyone, ..Operation::new(method, path, summary) }
}
