//! The HTTP server for liveness and readiness probes, and for metrics.

use std::collections::VecDeque;
use std::convert::Infallible;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use hyper::header::{CONTENT_TYPE, HeaderValue};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Response, StatusCode};
use hyper_util::rt::TokioIo;
use tokio::net::{TcpListener, TcpStream};
use tokio::task::AbortHandle;
use tracing::warn;

use crate::metrics::{Metrics, OPENMETRICS};

/// How long a connection may take; the client of a slower one has given up.
const CONNECTION_TIMEOUT: Duration = Duration::from_secs(5);
/// How many connections are served at once. The kubelet opens one at a time. Above this limit the oldest one ends, so idle
/// connections keep no probe out.
const CONNECTIONS_MAX: usize = 64;
/// How long to wait after a connection could not be accepted, as when the system has no file descriptor left.
const ACCEPT_RETRY: Duration = Duration::from_secs(1);

#[derive(Debug, thiserror::Error)]
#[error("probes: cannot listen on {address}; does another process use it?")]
pub(crate) struct Error {
    address: SocketAddr,
    source: std::io::Error,
}

/// Answers `/healthz`, `/readyz` and `/metrics`.
///
/// The server runs on the thread of the agent's loop, so `/healthz` does not answer while the loop hangs.
#[derive(Clone)]
pub(crate) struct Probes {
    /// What the agent waits for; `None` if it is ready.
    waits_for: Arc<Mutex<Option<String>>>,
    metrics: Metrics,
}

impl Probes {
    /// Listens on an address, if there is one, until the runtime ends.
    pub(crate) fn start(listen: Option<SocketAddr>, metrics: Metrics) -> Result<Self, Error> {
        let probes = Self { waits_for: Arc::new(Mutex::new(Some("the cluster".into()))), metrics };
        if let Some(address) = listen {
            let listener = qonnect_net::listen::bind(address)
                .and_then(TcpListener::from_std)
                .map_err(|source| Error { address, source })?;
            tokio::spawn(probes.clone().serve(listener));
        }
        Ok(probes)
    }

    pub(crate) fn waits_for(&self, what: String) {
        *self.lock() = Some(what);
    }

    pub(crate) fn ready(&self) {
        *self.lock() = None;
    }

    async fn serve(self, listener: TcpListener) {
        let mut connections: VecDeque<AbortHandle> = VecDeque::new();
        loop {
            match listener.accept().await {
                Ok((stream, _)) => {
                    let probes = self.clone();
                    let answer = tokio::spawn(async move {
                        // The kubelet reports probes that fail.
                        tokio::time::timeout(CONNECTION_TIMEOUT, probes.answer(stream)).await.ok();
                    });
                    connections.retain(|connection| !connection.is_finished());
                    connections.push_back(answer.abort_handle());
                    if connections.len() > CONNECTIONS_MAX
                        && let Some(oldest) = connections.pop_front()
                    {
                        oldest.abort();
                    }
                }
                Err(error) => {
                    warn!(%error, "connection of a probe not accepted, will retry");
                    tokio::time::sleep(ACCEPT_RETRY).await;
                }
            }
        }
    }

    async fn answer(self, stream: TcpStream) {
        let service = service_fn(|request| {
            let path = request.uri().path();
            let (status, text) = self.response(path);
            let mut response = Response::new(text);
            *response.status_mut() = status;
            let kind = if path == "/metrics" { OPENMETRICS } else { "text/plain; charset=utf-8" };
            response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static(kind));
            async move { Ok::<_, Infallible>(response) }
        });
        http1::Builder::new().keep_alive(false).serve_connection(TokioIo::new(stream), service).await.ok();
    }

    fn response(&self, path: &str) -> (StatusCode, String) {
        match (path, self.lock().as_ref()) {
            ("/healthz", _) | ("/readyz", None) => (StatusCode::OK, "ok\n".into()),
            ("/readyz", Some(what)) => (StatusCode::SERVICE_UNAVAILABLE, format!("waits for {what}\n")),
            ("/metrics", _) => (StatusCode::OK, self.metrics.text()),
            _ => (StatusCode::NOT_FOUND, "not found; there are /healthz, /readyz and /metrics\n".into()),
        }
    }

    fn lock(&self) -> std::sync::MutexGuard<'_, Option<String>> {
        self.waits_for.lock().expect("no thread panics while it holds this lock")
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    use super::*;

    async fn ask(address: SocketAddr, path: &str) -> String {
        let mut stream = TcpStream::connect(address).await.unwrap();
        stream.write_all(format!("GET {path} HTTP/1.1\r\nhost: x\r\n\r\n").as_bytes()).await.unwrap();
        let mut answer = String::new();
        stream.read_to_string(&mut answer).await.unwrap();
        answer
    }

    #[tokio::test]
    async fn ready_comes_after_alive() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let probes = Probes::start(None, Metrics::default()).unwrap();
        tokio::spawn(probes.clone().serve(listener));
        assert!(ask(address, "/healthz").await.starts_with("HTTP/1.1 200"));
        probes.waits_for("the cluster: refused".into());
        let unready = ask(address, "/readyz").await;
        assert!(unready.starts_with("HTTP/1.1 503") && unready.ends_with("waits for the cluster: refused\n"));
        probes.ready();
        assert!(ask(address, "/readyz").await.starts_with("HTTP/1.1 200"));
        assert!(ask(address, "/secrets").await.starts_with("HTTP/1.1 404"));
    }

    #[tokio::test]
    async fn idle_connections_keep_no_probe_out() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let probes = Probes::start(None, Metrics::default()).unwrap();
        tokio::spawn(probes.serve(listener));
        let mut idle = Vec::new();
        for _ in 0..2 * CONNECTIONS_MAX {
            idle.push(TcpStream::connect(address).await.unwrap());
        }
        let answer = tokio::time::timeout(CONNECTION_TIMEOUT / 2, ask(address, "/healthz")).await;
        assert!(answer.expect("the probe waits for idle connections").starts_with("HTTP/1.1 200"));
    }
}
