//! The HTTP API of a lead, for agents and readers. Its documents are defined in `qonnect_schema::api`.
//!
//! On loopback addresses the API is served over plain HTTP, and without authentication unless a token file is given.
//! On other addresses it needs a certificate, and either a token file or an authority for client certificates (see
//! [`access`]). All these files are read again when they change.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use axum::middleware::from_fn_with_state;
use axum_server::Handle;
use hyper_util::rt::TokioTimer;
use qonnect_core::knowledge::Knowledge;
use tokio::sync::watch;

mod accept;
mod access;
mod browsers;
mod config;
mod negotiation;
mod problem;
mod shared;
mod tls;

mod openapi;
mod routes;

mod agents;
mod backups;
mod bodies;
mod brake;
mod budget;
mod certificates;
mod leads;
mod neighbours;
mod recovery;
mod revocations;

mod calls;
mod consistency;
mod explain;
mod explanations;
mod feed;
mod gzip;
mod metrics;
mod readers;
mod views;
mod what_if;

mod deliveries;
mod hooks;

pub mod client;
pub mod liveness;
pub mod relay;

pub use config::{Config, Error, GithubWebhook, Tls};
pub use shared::Parts;

use accept::LimitingAcceptor;
use access::Access;
use browsers::refuse_pages;
use deliveries::Deliveries;
use shared::Shared;
use tls::IdentifyingAcceptor;

use crate::identity::expiry::Expiry;
use crate::network::open_connections::OpenConnections;
use crate::network::open_files;

/// Another name of [`GithubWebhook`].
pub type Github = GithubWebhook;

/// How long requests may go on after [`Server::stop`].
const STOP_GRACE: Duration = Duration::from_millis(300);

/// How long a client may take to send the header of a request. A connection without a request ends after this time, too.
const HEADER_TIMEOUT: Duration = Duration::from_secs(60);

/// A running server.
pub struct Server {
    url: String,
    handle: Handle<SocketAddr>,
}

/// Starts the server. It accepts connections when this returns.
pub async fn serve(config: &Config, parts: Parts) -> Result<Server, Error> {
    let certifies = config.tls.as_ref().is_some_and(|tls| tls.client_authority.is_some());
    let identifies = config.tokens.is_some() || certifies;
    if !config.listen.ip().is_loopback() && (config.tls.is_none() || !identifies) {
        return Err(Error::Open(config.listen));
    }
    let access = identifies.then(|| Access::new(config.tokens.as_deref())).transpose()?;
    let deliveries = config.github.as_ref().map(Deliveries::new).transpose()?;
    let limit = LimitingAcceptor::new(open_files::raise_limit());
    tokio::spawn(end_revoked(parts.consensus.changes(), limit.0.clone()));
    let tls = config.tls.as_ref().map(|tls| IdentifyingAcceptor::new(tls, limit.clone())).transpose()?;
    let own =
        config.tls.iter().flat_map(|tls| std::iter::once(&tls.certificate).chain(&tls.client_authority));
    let files: Arc<[PathBuf]> = own.chain(&config.certificates).cloned().collect();
    let expiry = Expiry { files, clients: limit.0.clone() };
    tokio::spawn(expiry.clone().warn());
    let enrolment = config.authority.clone().map(|authority| (authority, config.repository.clone()));
    let host_names = access.is_none().then(|| config.host_names.as_slice().into());
    let failed = |source| Error::Listen { address: config.listen, source };
    let listener = qonnect_net::listen::bind(config.listen).map_err(failed)?;
    let address = listener.local_addr().map_err(failed)?;
    let handle = Handle::new();
    let service = Shared::new(parts, access, enrolment, deliveries, expiry);
    let service =
        routes::router(service).layer(from_fn_with_state(host_names, refuse_pages)).into_make_service();
    let mut server = axum_server::from_tcp(listener).map_err(failed)?.handle(handle.clone());
    server.http_builder().http1().timer(TokioTimer::new()).header_read_timeout(HEADER_TIMEOUT);
    let scheme = if tls.is_some() { "https" } else { "http" };
    tokio::spawn(async move {
        let ended = match tls {
            Some(tls) => server.acceptor(tls).serve(service).await,
            None => server.acceptor(limit).serve(service).await,
        };
        if let Err(error) = ended {
            tracing::error!(%error, "the API has ended");
        }
    });
    Ok(Server { url: format!("{scheme}://{address}"), handle })
}

/// The time in which whoever has revoked their own certificate gets the response. New requests are refused at once.
const LAST_RESPONSE: Duration = Duration::from_secs(1);

/// Ends open connections whose certificate is revoked.
async fn end_revoked(mut changes: watch::Receiver<Arc<Knowledge>>, open: OpenConnections) {
    let mut revoked = changes.borrow_and_update().revoked.clone();
    while changes.changed().await.is_ok() {
        let knowledge = changes.borrow_and_update().clone();
        if !Arc::ptr_eq(&revoked, &knowledge.revoked) {
            tokio::time::sleep(LAST_RESPONSE).await;
            open.end_certified(|client, issued| knowledge.is_revoked(client, issued));
            revoked = knowledge.revoked.clone();
        }
    }
}

impl Server {
    pub fn url(&self) -> String {
        self.url.clone()
    }

    pub fn stop(&self) {
        self.handle.graceful_shutdown(Some(STOP_GRACE));
    }
}
