//! HTTP calls to the leads: all go to one lead until a call fails, then to the next one.

use std::path::PathBuf;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use qonnect_net::response;
use qonnect_schema::api::{Grant, Problem};
use qonnect_schema::features::{self, Features};
use qonnect_schema::formats::Formatted;
use reqwest::{Method, RequestBuilder, Response};
use serde::Serialize;
use tokio::sync::Notify;
use url::Url;

use super::client::ReloadingClient;
use super::lock;
use super::reports::PendingReports;
use crate::config::Config;
use crate::http;

#[derive(Debug, thiserror::Error)]
pub(super) enum Error {
    #[error(transparent)]
    Http(#[from] http::Error),
    #[error("no lead answers: {0}")]
    Unreachable(String),
    #[error("the lead refuses ({code}): {message}")]
    Refused { code: u16, message: String, successor: Option<u64> },
}

pub(super) struct Leads {
    client: ReloadingClient,
    urls: Vec<Url>,
    /// Counts failovers: the lead in use is the one at this position, modulo the number of leads.
    current: AtomicUsize,
    token_file: Option<PathBuf>,
    cluster: String,
    answered_at: Mutex<Option<Instant>>,
    answered: Notify,
    reports: Arc<PendingReports>,
}

impl Leads {
    pub(super) fn new(config: &Config, reports: Arc<PendingReports>) -> Result<Self, http::Error> {
        Ok(Self {
            client: ReloadingClient::new(config)?,
            urls: config.leads.clone(),
            current: AtomicUsize::new(0),
            token_file: config.token_file.clone(),
            cluster: config.cluster.clone(),
            answered_at: Mutex::new(None),
            answered: Notify::new(),
            reports,
        })
    }

    pub(super) fn is_empty(&self) -> bool {
        self.urls.is_empty()
    }

    /// Returns how long no lead has answered; `None` before the first answer.
    pub(super) fn silence(&self) -> Option<Duration> {
        lock(&self.answered_at).map(|at| at.elapsed())
    }

    /// Waits before the next attempt, but no longer than until another call succeeds. Otherwise a cluster whose reports
    /// arrive could count as lost because its heartbeats wait.
    pub(super) async fn back_off(&self, pause: Duration) {
        tokio::time::timeout(pause, self.answered.notified()).await.ok();
    }

    /// Sends a body to the lead in use, and turns to the next lead if that fails.
    pub(super) async fn send<T>(
        &self,
        method: Method,
        path: &str,
        body: T,
        timeout: Duration,
    ) -> Result<Grant, Error>
    where
        Formatted<T>: Serialize,
    {
        let (current, url) = self.url(path)?;
        let body = self.reports.format().apply(body);
        let call = async {
            let request = self.client.get().request(method, url).json(&body).timeout(timeout);
            let response = self.exchange(request).await?;
            let header = response.headers().get(features::HEADER).and_then(|value| value.to_str().ok());
            let features = Features::read(header);
            let grant: Grant =
                response.json().await.map_err(|error| Error::Unreachable(response::describe(&error)))?;
            self.reports.answered(features, grant.epoch);
            Ok(grant)
        };
        let grant = call.await;
        if grant.is_ok() {
            *lock(&self.answered_at) = Some(Instant::now());
            self.answered.notify_waiters();
        } else {
            // Several calls to one lead may fail together: only the first of them moves on.
            self.current.compare_exchange(current, current + 1, Ordering::Relaxed, Ordering::Relaxed).ok();
        }
        grant
    }

    /// Gets a document from the lead in use. A failure has no effect on other calls.
    pub(super) async fn get(&self, path: &str, timeout: Duration) -> Result<Response, Error> {
        let (_, url) = self.url(path)?;
        self.exchange(self.client.get().get(url).timeout(timeout)).await
    }

    /// Sends a body to the lead in use, and returns what it answers. A failure has no effect on other calls.
    pub(super) async fn post(
        &self,
        path: &str,
        body: &impl Serialize,
        timeout: Duration,
    ) -> Result<Response, Error> {
        let (_, url) = self.url(path)?;
        self.exchange(self.client.get().post(url).json(body).timeout(timeout)).await
    }

    /// Returns the position of the lead in use, and the URL of a call to it. A path without `/` before it is about this cluster.
    fn url(&self, path: &str) -> Result<(usize, Url), Error> {
        let current = self.current.load(Ordering::Relaxed);
        let lead = current.checked_rem(self.urls.len());
        let lead = lead.ok_or_else(|| Error::Unreachable("the configuration names none".into()))?;
        let base = self.urls[lead].as_str().trim_end_matches('/');
        let url = Url::parse(&match path.strip_prefix('/') {
            Some(path) => format!("{base}/v1alpha1/{path}"),
            None => format!("{base}/v1alpha1/clusters/{}/{path}", self.cluster),
        });
        Ok((current, url.map_err(|error| Error::Unreachable(error.to_string()))?))
    }

    async fn exchange(&self, mut request: RequestBuilder) -> Result<Response, Error> {
        if let Some(path) = &self.token_file {
            request = request.bearer_auth(http::token(path)?);
        }
        let request = request.header(features::HEADER, Features::ours().to_string());
        let response =
            request.send().await.map_err(|error| Error::Unreachable(response::describe(&error)))?;
        let status = response.status();
        if status.is_success() {
            return Ok(response);
        }
        let (message, successor) = match response.json::<Problem>().await {
            Ok(problem) => (format!("{}: {}", problem.reason, problem.message), problem.successor),
            Err(_) => (status.canonical_reason().unwrap_or("no reason given").into(), None),
        };
        Err(Error::Refused { code: status.as_u16(), message, successor })
    }
}
