//! The client of GitHub's API: signs in, keeps within the rate limits, and translates error responses.

use std::path::Path;
use std::time::{Duration, Instant, SystemTime};

use axum::body::{Body, to_bytes};
use octocrab::Octocrab;
use octocrab::models::{AppId, InstallationId};
use octocrab::secrecy::ExposeSecret as _;
use qonnect_net::response::root_cause;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::limits::{CreateLimit, RateLimit};
use crate::forge::config::GithubConfig;

/// The timeout of a request. GitHub itself gives up after ten seconds.
const TIMEOUT: Duration = Duration::from_secs(15);

/// The pause before a refused credential is tried again. A changed credential is tried at once.
const REFUSED_PAUSE: Duration = Duration::from_secs(60);

/// Enough for some dozens of pull requests with the longest body that GitHub allows.
const RESPONSE_BYTES_MAX: usize = 8 << 20;

/// How much of GitHub's text appears in an error message.
const SHOWN_CHARS_MAX: usize = 300;

#[derive(Debug, thiserror::Error)]
pub(in crate::forge) enum Error {
    #[error("cannot read {path}: {source}")]
    Credential { path: String, source: std::io::Error },
    #[error("{0} holds no usable credential")]
    BadCredential(String),
    #[error("GitHub does not accept the credential in {0}: renew it")]
    Unauthorized(String),
    #[error("GitHub forbids {what}: {why}; review.md lists the permissions that are needed")]
    Forbidden { what: String, why: String },
    #[error("GitHub accepts no requests for {} seconds", .0.as_secs())]
    Limited(Duration),
    #[error("the repository has moved")]
    Moved(String),
    #[error("GitHub refuses {what} ({status}): {why}")]
    Refused { what: String, status: u16, why: String },
    /// The request may have arrived or not.
    #[error("GitHub does not answer {what}: {why}")]
    Unavailable { what: String, why: String },
}

impl Error {
    /// Returns the message without the remaining seconds, so that a repeated error has the same text.
    pub(in crate::forge) fn stable_text(&self) -> String {
        match self {
            Self::Limited(_) => "GitHub accepts no requests for a while".into(),
            error => error.to_string(),
        }
    }
}

pub(super) struct Client {
    config: GithubConfig,
    /// The signed-in client, with the content of the credential file that it was made from.
    signed_in: Option<(Vec<u8>, Octocrab)>,
    /// The credential that GitHub refused last, and when. GitHub locks out clients that repeat it too often.
    refused: Option<(Vec<u8>, Instant)>,
    create_limit: CreateLimit,
    started: Instant,
    /// The number of rate-limit responses in a row.
    refusals: u32,
    /// No request is sent before this time.
    paused_until: Option<Instant>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Method {
    Get,
    Post,
    Patch,
}

impl Client {
    pub(super) fn new(config: GithubConfig) -> Self {
        Self {
            config,
            signed_in: None,
            refused: None,
            create_limit: CreateLimit::default(),
            started: Instant::now(),
            refusals: 0,
            paused_until: None,
        }
    }

    /// Returns the configured name of the repository, which may be an old one.
    pub(super) fn repository(&self) -> &str {
        self.config.repository.as_deref().unwrap_or_default()
    }

    /// Returns the id of the GitHub App; `None` if a token is used.
    pub(super) fn app(&self) -> Option<u64> {
        self.config.app.as_ref().map(|app| app.id)
    }

    pub(super) async fn get<T: DeserializeOwned>(&mut self, path: &str) -> Result<T, Error> {
        self.call(Method::Get, path, None).await
    }

    /// Sends a request to a path below the base URL of the API.
    pub(super) async fn call<T: DeserializeOwned>(
        &mut self,
        method: Method,
        path: &str,
        body: Option<Value>,
    ) -> Result<T, Error> {
        self.check_limits(method)?;
        let client = self.sign_in().await?;
        let what = format!("{method:?} {}", path.split('?').next().unwrap_or_default());
        let response = send(&client, method, path, body.as_ref(), &what).await?;
        self.interpret(response, &what)
    }

    /// Sends a GraphQL query, for what the REST API cannot do.
    pub(super) async fn graphql(&mut self, query: &str, variables: Value) -> Result<Value, Error> {
        self.check_limits(Method::Post)?;
        let mut client = self.sign_in().await?;
        let what = "a query".to_owned();
        // GitHub Enterprise has the REST API at `/api/v3` and GraphQL at `/api/graphql`.
        if let Some(base) = self.config.api.as_str().trim_end_matches('/').strip_suffix("/v3") {
            let bad = |_| Error::BadCredential(credential(&self.config).display().to_string());
            let token = match (&self.config.app, &self.signed_in) {
                (None, Some((token, _))) => String::from_utf8_lossy(token).trim().to_owned().into(),
                _ => client.installation_token().await.map_err(bad)?,
            };
            let builder = Octocrab::builder().base_uri(base).map_err(bad)?;
            client = builder.personal_token(token).build().map_err(bad)?;
        }
        let body = json!({"query": query, "variables": variables});
        let mut response = send(&client, Method::Post, "/graphql", Some(&body), &what).await?;
        if is_limit(&response.text) {
            response.limit.status = 429;
        }
        let response: Value = self.interpret(response, &what)?;
        match response.pointer("/errors/0/message").and_then(Value::as_str) {
            Some(why) => Err(Error::Refused { what, status: 200, why: shown(why) }),
            None => Ok(response),
        }
    }

    /// Returns a token of the app that is valid for at least 30 seconds. Requests a new one only when needed.
    pub(super) async fn token(&mut self) -> Result<String, Error> {
        self.check_limits(Method::Get)?;
        let client = self.sign_in().await?;
        let what = "a token of the app";
        let token = tokio::time::timeout(TIMEOUT, client.installation_token()).await;
        match token.map_err(|_| unanswered(what))? {
            Ok(token) => Ok(token.expose_secret().to_owned()),
            Err(error) => {
                let refused = error_response(error, what)?;
                self.interpret::<Value>(refused, what)?;
                Err(Error::Unavailable { what: what.to_owned(), why: "the response holds no token".into() })
            }
        }
    }

    /// Returns an error if the rate limits do not allow a request now.
    fn check_limits(&mut self, method: Method) -> Result<(), Error> {
        let left = self.paused_until.and_then(|until| until.checked_duration_since(Instant::now()));
        if let Some(left) = left {
            return Err(Error::Limited(left));
        }
        if method != Method::Get {
            let now = self.started.elapsed();
            match self.create_limit.wait(now) {
                Duration::ZERO => self.create_limit.created(now),
                wait => return Err(Error::Limited(wait)),
            }
        }
        Ok(())
    }

    /// Returns a signed-in client. Reads the credential file each time, so that a renewed token needs no restart.
    async fn sign_in(&mut self) -> Result<Octocrab, Error> {
        let file = credential(&self.config).to_owned();
        let name = file.display().to_string();
        let read = tokio::fs::read(&file).await;
        let bytes = read.map_err(|source| Error::Credential { path: name.clone(), source })?;
        if let Some((known, client)) = &self.signed_in
            && *known == bytes
        {
            return Ok(client.clone());
        }
        if let Some((refused, at)) = &self.refused
            && *refused == bytes
            && at.elapsed() < REFUSED_PAUSE
        {
            return Err(Error::Unauthorized(name));
        }
        match self.sign_in_with(&bytes, &name).await {
            Ok(client) => Ok(self.signed_in.insert((bytes, client)).1.clone()),
            Err(error) => {
                if matches!(error, Error::Unauthorized(_)) {
                    self.refused = Some((bytes, Instant::now()));
                }
                Err(error)
            }
        }
    }

    async fn sign_in_with(&mut self, bytes: &[u8], name: &str) -> Result<Octocrab, Error> {
        let bad = || Error::BadCredential(name.to_owned());
        let mut base = self.config.api.to_string();
        base.truncate(base.trim_end_matches('/').len());
        let builder = || Octocrab::builder().base_uri(base.as_str()).map_err(|_| bad());
        let Some(app) = &self.config.app else {
            let token = std::str::from_utf8(bytes).map_err(|_| bad())?.trim().to_owned();
            if token.is_empty() || !token.bytes().all(|byte| byte.is_ascii_graphic()) {
                return Err(bad());
            }
            return builder()?.personal_token(token).build().map_err(|_| bad());
        };
        let builder = builder()?.app_from_rsa_pem(AppId(app.id), bytes).map_err(|_| bad())?;
        let signed = builder.build().map_err(|_| bad())?;
        let what = "the installation of the app";
        let path = format!("/repos/{}/installation", self.repository());
        let mut response = send(&signed, Method::Get, &path, None, what).await?;
        // A renamed repository redirects to its new name.
        if let Some(path) = response.location.as_deref().and_then(|to| self.path_of(to)) {
            response = send(&signed, Method::Get, &path, None, what).await?;
        }
        let installation: Value = self.interpret(response, what)?;
        let id = installation["id"].as_u64().ok_or_else(bad)?;
        signed.installation(InstallationId(id)).map_err(|_| bad())
    }

    /// Parses a successful response, or translates its status into an error. Remembers rate limits.
    fn interpret<T: DeserializeOwned>(&mut self, response: RawResponse, what: &str) -> Result<T, Error> {
        let RawResponse { limit, location, text } = response;
        let since = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
        let pause = limit.pause(since.as_secs(), self.refusals);
        self.paused_until = pause.map(|pause| Instant::now() + pause);
        let what = what.to_owned();
        let why = || {
            let body = serde_json::from_slice::<Value>(&text).unwrap_or_default();
            let errors = body["errors"].as_array().into_iter().flatten();
            let errors = errors.filter_map(|error| error["message"].as_str().or(error.as_str()));
            let messages: Vec<_> = body["message"].as_str().into_iter().chain(errors).collect();
            shown(&messages.join("; "))
        };
        match limit.status {
            200..=299 => {
                self.refusals = 0;
                let parsed = serde_json::from_slice(&text);
                parsed.map_err(|error| Error::Unavailable { what, why: error.to_string() })
            }
            301 | 302 | 307 | 308 => Err(Error::Moved(location.unwrap_or_default())),
            401 => {
                self.refused = self.signed_in.take().map(|(bytes, _)| (bytes, Instant::now()));
                Err(Error::Unauthorized(credential(&self.config).display().to_string()))
            }
            403 | 429 => match pause {
                Some(pause) => {
                    self.refusals += 1;
                    Err(Error::Limited(pause))
                }
                None => Err(Error::Forbidden { what, why: why() }),
            },
            404 => {
                // GitHub answers 404 instead of 403 to hide private repositories.
                let why = format!(
                    "not found, or the credential in {} has no access",
                    credential(&self.config).display()
                );
                Err(Error::Forbidden { what, why })
            }
            status @ 400..=499 => Err(Error::Refused { what, status, why: why() }),
            status => Err(Error::Unavailable { what, why: format!("it answered {status}") }),
        }
    }

    /// Returns the path of a redirect target below the base URL of the API.
    ///
    /// Returns `None` for other hosts, which must never get the credential.
    pub(super) fn path_of(&self, url: &str) -> Option<String> {
        let url = self.config.api.join(url).ok()?;
        let path = url.path().strip_prefix(self.config.api.path().trim_end_matches('/'))?;
        let query = url.query().map(|query| format!("?{query}")).unwrap_or_default();
        (url.origin() == self.config.api.origin()).then(|| format!("{path}{query}"))
    }
}

/// Returns the file with the credential.
fn credential(config: &GithubConfig) -> &Path {
    match (&config.app, &config.token_file) {
        (Some(app), _) => &app.key_file,
        (None, Some(token)) => token,
        (None, None) => Path::new(""),
    }
}

struct RawResponse {
    limit: RateLimit,
    /// The target of a redirect.
    location: Option<String>,
    text: Vec<u8>,
}

async fn send(
    client: &Octocrab,
    method: Method,
    path: &str,
    body: Option<&Value>,
    what: &str,
) -> Result<RawResponse, Error> {
    let unavailable = |why: String| Error::Unavailable { what: what.to_owned(), why: shown(&why) };
    let exchange = async {
        let response = match method {
            Method::Get => client._get(path).await,
            Method::Post => client._post(path, body).await,
            Method::Patch => client._patch(path, body).await,
        };
        let (head, body) = match response {
            Ok(response) => response.into_parts(),
            // octocrab first requests a token for the app. That request may be the one that was refused.
            Err(error) => return error_response(error, what),
        };
        let header = |name: &str| head.headers.get(name).and_then(|value| value.to_str().ok());
        let number = |name: &str| header(name).and_then(|value| value.parse().ok());
        let location = header("location").map(String::from);
        let (retry_after, remaining) = (number("retry-after"), number("x-ratelimit-remaining"));
        let reset = number("x-ratelimit-reset");
        let text = to_bytes(Body::new(body), RESPONSE_BYTES_MAX).await;
        let text = text.map_err(|error| unavailable(error.to_string()))?.to_vec();
        let names_limit = String::from_utf8_lossy(&text).to_lowercase().contains("rate limit");
        let limit = RateLimit { status: head.status.as_u16(), retry_after, remaining, reset, names_limit };
        Ok(RawResponse { limit, location, text })
    };
    let exchange = tokio::time::timeout(TIMEOUT, exchange).await;
    exchange.unwrap_or_else(|_| Err(unanswered(what)))
}

/// Returns GitHub's response from an error of octocrab, if there was one.
fn error_response(error: octocrab::Error, what: &str) -> Result<RawResponse, Error> {
    match error {
        octocrab::Error::GitHub { source, .. } => {
            let limit = RateLimit { status: source.status_code.as_u16(), ..RateLimit::default() };
            let text = json!({"message": source.message}).to_string().into_bytes();
            Ok(RawResponse { limit, location: None, text })
        }
        // Only the root cause is shown, because octocrab's own text holds a backtrace.
        error => Err(Error::Unavailable { what: what.to_owned(), why: shown(&root_cause(&error)) }),
    }
}

/// Returns whether the answer to a query says that a rate limit was exceeded. Its status is 200 then, too.
fn is_limit(text: &[u8]) -> bool {
    let answer: Value = serde_json::from_slice(text).unwrap_or_default();
    let mut errors = answer["errors"].as_array().into_iter().flatten();
    errors.any(|error| {
        let message = error["message"].as_str().unwrap_or_default().to_lowercase();
        error["type"] == "RATE_LIMITED" || message.contains("rate limit")
    })
}

fn unanswered(what: &str) -> Error {
    let why = format!("no answer in {} seconds", TIMEOUT.as_secs());
    Error::Unavailable { what: what.to_owned(), why }
}

/// Shortens a text of GitHub and removes control characters.
fn shown(text: &str) -> String {
    text.chars().filter(|one| !one.is_control()).take(SHOWN_CHARS_MAX).collect()
}

#[cfg(test)]
mod tests {
    use super::is_limit;

    #[test]
    fn a_rate_limit_in_the_answer_to_a_query_is_recognized() {
        assert!(is_limit(br#"{"errors": [{"type": "RATE_LIMITED", "message": "API rate limit exceeded"}]}"#));
        assert!(is_limit(br#"{"errors": [{"message": "You have exceeded a secondary rate limit"}]}"#));
        assert!(!is_limit(br#"{"errors": [{"message": "Pull request is in clean status"}]}"#));
        assert!(!is_limit(br#"{"data": {"body": "a rate limit"}}"#));
    }
}
