//! The client of the API, for the command line, the demo and tests.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use bytes::Bytes;
use qonnect_net::loopback::keeps_secrets;
use qonnect_net::proxy::ProxyFallback;
use qonnect_net::response::root_cause;
use qonnect_schema::api::{
    AddressView, ApplicationView, ClusterView, Decision, DeleteClaims, Event, Explanation, Invitation,
    Invite, Item, LeadAddress, LeadRole, LeadView, LeftClaim, List, NodeView, PlacementView, Problem,
    RateView, Recovered, Recovery, RevisionRecord, Revocation, Revoke, Sample, StateHash, TotalView,
};
use qonnect_schema::documents::snapshot::Brake;
use qonnect_schema::features::{self, Features};
use qonnect_schema::formats::v1;
use qonnect_schema::{Placement, Snapshot};
use reqwest::{ClientBuilder, Method, RequestBuilder, Response};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use url::{Url, form_urlencoded};

mod streams;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(30);

/// The timeout for changes of the group: a new lead first has to catch up.
const GROUP_TIMEOUT: Duration = Duration::from_secs(90);

/// The timeout for a backup, which may have a hundred MiB.
const BACKUP_TIMEOUT: Duration = Duration::from_secs(180);

#[derive(Debug, Clone, Default)]
pub struct Options {
    /// The URLs of the leads. They are tried in turn, beginning with the one that answered last.
    pub leads: Vec<String>,
    pub token_file: Option<PathBuf>,
    /// A PEM file with an authority to trust, besides those of this system.
    pub authority: Option<PathBuf>,
    /// The PEM files of the client certificate and its key.
    pub certificate: Option<(PathBuf, PathBuf)>,
}

#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error("cannot read {}", .path.display())]
    Read { path: PathBuf, source: std::io::Error },
    #[error("{} is not a certificate in PEM", .path.display())]
    Authority { path: PathBuf, source: reqwest::Error },
    #[error("{} and its key are not a certificate and a key in PEM", .path.display())]
    Certificate { path: PathBuf, source: reqwest::Error },
    #[error("{0}: a token is sent over https only, except on loopback")]
    Open(String),
    #[error("cannot set up HTTP")]
    Http(#[source] reqwest::Error),
    #[error(
        "no lead answers at {leads} ({why}); start one with `qonnect lead --config FILE`, or say where it is \
         with --lead URL or QONNECT_LEAD"
    )]
    Nobody { leads: String, why: String },
    #[error("{message}")]
    Refused { reason: String, message: String, status: u16 },
    #[error("the response of {lead} cannot be read: {why}; do both run the same version?")]
    Nonsense { lead: String, why: String },
    #[error("the connection to {lead} broke: {why}")]
    Broken { lead: String, why: String },
}

/// An item of which the API serves a list, and the path of that list.
pub trait Listed: Item + DeserializeOwned + Send + 'static {
    const PATH: &'static str;
}

macro_rules! listed {
    ($($item:ty => $path:literal),* $(,)?) => {$(
        impl Listed for $item {
            const PATH: &'static str = concat!("/v1alpha1/", $path);
        }
    )*};
}

listed! {
    ClusterView => "clusters",
    NodeView => "nodes",
    ApplicationView => "applications",
    PlacementView => "placements",
    AddressView => "addresses",
    LeftClaim => "claims",
    RevisionRecord => "revisions",
    Decision => "decisions",
    StateHash => "hashes",
    Brake => "brakes",
    Event => "events",
    Revocation => "revocations",
    LeadView => "leads",
    TotalView => "totals",
    RateView => "rates",
    Sample => "samples",
}

/// The client. Clones share its connections.
#[derive(Debug, Clone)]
pub struct Client {
    http: ProxyFallback,
    leads: Arc<[String]>,
    token: Option<Arc<str>>,
    /// The position of the lead that answered last.
    current: Arc<AtomicUsize>,
}

impl Client {
    pub fn new(options: &Options) -> Result<Self, Error> {
        let read =
            |path: &PathBuf| std::fs::read(path).map_err(|source| Error::Read { path: path.clone(), source });
        let authorities = options.authority.as_ref().map(|path| {
            let unusable = |source| Error::Authority { path: path.clone(), source };
            reqwest::Certificate::from_pem_bundle(&read(path)?).map_err(unusable)
        });
        let authorities = authorities.transpose()?.unwrap_or_default();
        let identity = options.certificate.as_ref().map(|(certificate, key)| {
            let unusable = |source| Error::Certificate { path: certificate.clone(), source };
            let both = [read(certificate)?, b"\n".to_vec(), read(key)?].concat();
            reqwest::Identity::from_pem(&both).map_err(unusable)
        });
        let identity = identity.transpose()?;
        let http = ProxyFallback::new(|| {
            let http = reqwest::Client::builder().connect_timeout(CONNECT_TIMEOUT).tcp_nodelay(true);
            let http = authorities.iter().cloned().fold(http, ClientBuilder::add_root_certificate);
            identity.iter().cloned().fold(http, ClientBuilder::identity)
        });
        let token = options.token_file.as_ref().map(read).transpose()?;
        let token = token.map(|bytes| String::from_utf8_lossy(&bytes).trim().into());
        let leads = options.leads.iter().map(|lead| lead.trim_end_matches('/').to_owned());
        if token.is_some()
            && let Some(open) =
                options.leads.iter().find(|lead| Url::parse(lead).is_ok_and(|url| !keeps_secrets(&url)))
        {
            return Err(Error::Open(open.clone()));
        }
        Ok(Self { http: http.map_err(Error::Http)?, leads: leads.collect(), token, current: Arc::default() })
    }

    /// Returns the URL of the lead that answered last.
    pub fn current(&self) -> &str {
        self.leads.get(self.current.load(Ordering::Relaxed)).map_or("", String::as_str)
    }

    /// Returns the body of a response as the lead has sent it.
    pub async fn read(&self, path: &str) -> Result<Bytes, Error> {
        let (lead, response) = self.send(Method::GET, path, None::<&()>, Some(RESPONSE_TIMEOUT)).await?;
        response.bytes().await.map_err(|error| Error::Broken { lead, why: root_cause(&error) })
    }

    pub async fn list<T: Listed>(&self) -> Result<List<T>, Error> {
        self.get(T::PATH).await
    }

    /// Returns a list that includes everything that any lead acknowledged before the call.
    pub async fn list_linearizable<T: Listed>(&self) -> Result<List<T>, Error> {
        self.get(&format!("{}?consistency=linearizable", T::PATH)).await
    }

    /// Returns the group as its leader sees it, or as another lead does if the leader does not answer.
    pub async fn group(&self) -> Result<Vec<LeadView>, Error> {
        let group = self.list::<LeadView>().await?.items;
        let leader = group.iter().find(|lead| lead.role == LeadRole::Leader && !lead.api.is_empty());
        let Some(leader) = leader.and_then(|lead| self.of_lead(&lead.api)) else { return Ok(group) };
        let answer = tokio::time::timeout(CONNECT_TIMEOUT, leader.list()).await;
        Ok(answer.ok().and_then(Result::ok).map_or(group, |list| list.items))
    }

    /// Returns a client of one other lead, if that may see the token of this client.
    fn of_lead(&self, lead: &str) -> Option<Self> {
        let lead = lead.trim_end_matches('/');
        let is_safe = self.token.is_none() || keeps_secrets(&Url::parse(lead).ok()?);
        let client = Self { leads: [lead.to_owned()].into(), current: Arc::default(), ..self.clone() };
        (lead != self.current() && is_safe).then_some(client)
    }

    pub async fn snapshot(&self) -> Result<Snapshot, Error> {
        self.get("/v1alpha1/snapshot").await
    }

    pub async fn explain(&self, application: &str) -> Result<Placement, Error> {
        Ok(self.explanation(application, "").await?.placement)
    }

    /// Returns the same as [`Self::explain`], with the currency and with what the weights pay.
    pub async fn explain_in_money(&self, application: &str) -> Result<Explanation, Error> {
        self.explanation(application, "").await
    }

    async fn explanation(&self, application: &str, query: &str) -> Result<Explanation, Error> {
        let mut explained: Explanation = self.get(&format!("/v1alpha1/explain/{application}{query}")).await?;
        let components = explained.placement.spec.components.values_mut();
        components.for_each(|one| *one = v1::read_filters(std::mem::take(one)));
        Ok(explained)
    }

    /// Explains an application as if none of its components were pinned.
    ///
    /// A lead of version 1 does not support that, and explains the application with its pins.
    pub async fn explain_unpinned(&self, application: &str) -> Result<Explanation, Error> {
        match self.explanation(application, "?unpinned=true").await {
            Ok(explained) => Ok(explained),
            Err(_) => self.explain_in_money(application).await,
        }
    }

    /// Reports that the spec branch has new commits.
    pub async fn hook(&self) -> Result<(), Error> {
        self.send(Method::POST, "/hooks/git", None::<&()>, Some(RESPONSE_TIMEOUT)).await.map(drop)
    }

    /// Adds a lead to the group, and returns once it votes.
    pub async fn add_lead(&self, name: &str, address: &LeadAddress) -> Result<(), Error> {
        let path = format!("/v1alpha1/leads/{name}");
        self.send(Method::PUT, &path, Some(address), Some(GROUP_TIMEOUT)).await.map(drop)
    }

    /// Removes a lead from the group.
    pub async fn remove_lead(&self, name: &str) -> Result<(), Error> {
        let path = format!("/v1alpha1/leads/{name}");
        self.send(Method::DELETE, &path, None::<&()>, Some(GROUP_TIMEOUT)).await.map(drop)
    }

    /// Lets this group of leads take over the deploy branch.
    pub async fn recover(&self, recovery: &Recovery) -> Result<Recovered, Error> {
        self.call(Method::POST, "/v1alpha1/recovery", recovery).await
    }

    /// Returns a backup of the Knowledge Base.
    pub async fn backup(&self) -> Result<Vec<u8>, Error> {
        let (lead, response) =
            self.send(Method::GET, "/v1alpha1/backup", None::<&()>, Some(BACKUP_TIMEOUT)).await?;
        let bytes =
            response.bytes().await.map_err(|error| Error::Broken { lead, why: root_cause(&error) })?;
        Ok(bytes.into())
    }

    /// Lets this new group of leads take over a backup. `adopt` names the group of the deploy branch, if it is not that of the backup.
    pub async fn restore(&self, backup: Bytes, adopt: Option<&str>) -> Result<Recovered, Error> {
        let query = form_urlencoded::Serializer::new(String::new())
            .extend_pairs(adopt.map(|group| ("adopt", group)))
            .finish();
        let path = format!("/v1alpha1/backup?{query}");
        let add_body = |request: RequestBuilder| request.body(backup.clone());
        let (lead, response) = self.send_with(Method::PUT, &path, add_body, Some(BACKUP_TIMEOUT)).await?;
        response.json().await.map_err(|error| Error::Nonsense { lead, why: root_cause(&error) })
    }

    /// Releases the brake, because the silent clusters are lost.
    pub async fn release_brake(&self) -> Result<(), Error> {
        self.send(Method::DELETE, "/v1alpha1/brake", None::<&()>, Some(RESPONSE_TIMEOUT)).await.map(drop)
    }

    /// Makes the agent of a cluster fetch now, and retry at once what waits for its next attempt.
    pub async fn reconcile(&self, cluster: &str) -> Result<(), Error> {
        let path = format!("/v1alpha1/clusters/{cluster}/reconcile");
        self.send(Method::POST, &path, None::<&()>, Some(RESPONSE_TIMEOUT)).await.map(drop)
    }

    /// Makes the agent of a cluster delete claims that components have left behind there, by UID.
    pub async fn delete_claims(&self, cluster: &str, uids: BTreeSet<String>) -> Result<(), Error> {
        let path = format!("/v1alpha1/clusters/{cluster}/claims/deletion");
        self.send(Method::POST, &path, Some(&DeleteClaims { uids }), Some(RESPONSE_TIMEOUT)).await.map(drop)
    }

    /// Makes the leads refuse the certificates of an owner that were issued up to now.
    pub async fn revoke(&self, owner: &str) -> Result<(), Error> {
        let body = Revoke { owner: owner.into() };
        self.send(Method::POST, "/v1alpha1/revocations", Some(&body), Some(RESPONSE_TIMEOUT)).await.map(drop)
    }

    /// Makes a token with which an owner gets its first certificate.
    pub async fn invite(&self, owner: &str) -> Result<Invitation, Error> {
        self.call(Method::POST, "/v1alpha1/invitations", &Invite { owner: owner.into() }).await
    }

    /// Makes a lead the leader, and returns once it leads.
    pub async fn transfer(&self, name: &str) -> Result<(), Error> {
        let path = format!("/v1alpha1/leads/{name}/leadership");
        self.send(Method::POST, &path, None::<&()>, Some(GROUP_TIMEOUT)).await.map(drop)
    }

    /// Returns the version of a lead. Every version names it in the description of its API.
    pub async fn version(&self) -> Result<String, Error> {
        let document: Value = self.get("/openapi.json").await?;
        Ok(document["info"]["version"].as_str().unwrap_or_default().to_owned())
    }

    /// Returns whether a lead can serve agents.
    pub async fn ready(&self) -> bool {
        self.send(Method::GET, "/readyz", None::<&()>, Some(RESPONSE_TIMEOUT)).await.is_ok()
    }

    /// Sends a JSON body and returns the JSON response.
    pub async fn call<B: Serialize, A: DeserializeOwned>(
        &self,
        method: Method,
        path: &str,
        body: &B,
    ) -> Result<A, Error> {
        let (lead, response) = self.send(method, path, Some(body), Some(RESPONSE_TIMEOUT)).await?;
        response.json().await.map_err(|error| Error::Nonsense { lead, why: root_cause(&error) })
    }

    async fn get<T: DeserializeOwned>(&self, path: &str) -> Result<T, Error> {
        let (lead, response) = self.send(Method::GET, path, None::<&()>, Some(RESPONSE_TIMEOUT)).await?;
        response.json().await.map_err(|error| Error::Nonsense { lead, why: root_cause(&error) })
    }

    /// Sends a request with a JSON body; see [`Self::send_with`].
    async fn send(
        &self,
        method: Method,
        path: &str,
        body: Option<&impl Serialize>,
        timeout: Option<Duration>,
    ) -> Result<(String, Response), Error> {
        let add_body = |request| body.into_iter().fold(request, RequestBuilder::json);
        self.send_with(method, path, add_body, timeout).await
    }

    /// Sends a request to one lead after the other until one can answer it. Also returns the URL of that lead.
    async fn send_with(
        &self,
        method: Method,
        path: &str,
        add_body: impl Fn(RequestBuilder) -> RequestBuilder,
        timeout: Option<Duration>,
    ) -> Result<(String, Response), Error> {
        let first = self.current.load(Ordering::Relaxed);
        let mut last = Error::Nobody { leads: self.leads.join(", "), why: "no lead is configured".into() };
        for turn in 0..self.leads.len() {
            let number = (first + turn) % self.leads.len();
            let lead = &self.leads[number];
            let request = |http: &reqwest::Client, url: &str| {
                let request = http.request(method.clone(), url);
                let request = add_body(self.token.iter().fold(request, RequestBuilder::bearer_auth));
                let request = timeout.into_iter().fold(request, RequestBuilder::timeout);
                request.header(features::HEADER, Features::ours().to_string())
            };
            match self.http.send(&format!("{lead}{path}"), request).await {
                Ok(response) if response.status().is_success() => {
                    self.current.store(number, Ordering::Relaxed);
                    return Ok((lead.clone(), response));
                }
                Ok(response) => {
                    last = error_of(lead, response).await;
                    if !last.another_may_answer() {
                        return Err(last);
                    }
                }
                Err(why) => last = Error::Nobody { leads: self.leads.join(", "), why },
            }
        }
        Err(last)
    }
}

impl Error {
    /// Returns whether another lead may be able to answer the same request.
    fn another_may_answer(&self) -> bool {
        matches!(self, Self::Refused { status: 500.., .. } | Self::Nobody { .. })
    }
}

/// Converts an error response.
async fn error_of(lead: &str, response: Response) -> Error {
    let status = response.status();
    match response.json::<Problem>().await {
        Ok(Problem { reason, message, .. }) => Error::Refused { reason, message, status: status.as_u16() },
        Err(_) => Error::Nonsense { lead: lead.into(), why: format!("it answered {status}") },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn without_a_lead_the_error_says_how_to_start_one() {
        let closed = std::net::TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
        let options = Options { leads: vec![format!("http://{closed}/")], ..Default::default() };
        let error = Client::new(&options).unwrap().list::<ClusterView>().await.unwrap_err().to_string();
        assert!(error.contains("no lead answers at http://127.0.0.1"), "{error}");
        assert!(error.contains("QONNECT_LEAD"), "{error}");
    }
}
