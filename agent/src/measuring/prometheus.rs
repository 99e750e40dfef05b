//! Asks Prometheus for a number of each node, such as its power or its price.

use std::collections::BTreeMap;
use std::time::Duration;

use qonnect_agent_core::measured;
use qonnect_net::response;
use reqwest::Client;
use url::Url;

use crate::config::Query;
use crate::http;

/// Prometheus usually answers within a second.
const TIMEOUT: Duration = Duration::from_secs(10);
/// Enough for a cluster of 5,000 nodes, each of which takes some 200 bytes.
const RESPONSE_MAX: usize = 1 << 20;

pub(super) struct Prometheus {
    client: Client,
    query: Query,
}

impl Prometheus {
    pub(super) fn new(query: &Query) -> Result<Self, http::Error> {
        // A redirect could send the token to another server.
        let mut client = http::client(std::iter::once(&query.url))
            .connect_timeout(TIMEOUT)
            .timeout(TIMEOUT)
            .redirect(reqwest::redirect::Policy::none())
            .http1_only();
        if let Some(path) = &query.authority {
            client = client.tls_certs_only(http::authorities(path)?);
        }
        Ok(Self { client: http::build(client)?, query: query.clone() })
    }

    /// Returns the value of each node.
    pub(super) async fn by_node(&self) -> Result<BTreeMap<String, f64>, String> {
        let Query { url, query, token_file, .. } = &self.query;
        let base = url.as_str().trim_end_matches('/');
        let mut endpoint = Url::parse(&format!("{base}/api/v1/query")).map_err(|error| error.to_string())?;
        endpoint.query_pairs_mut().append_pair("query", query);
        let mut request = self.client.get(endpoint);
        if let Some(path) = token_file {
            request = request.bearer_auth(http::token(path).map_err(|error| error.to_string())?);
        }
        let response = request.send().await.map_err(|error| response::describe(&error))?;
        let status = response.status();
        let body = response::body(response, RESPONSE_MAX).await?;
        let body = serde_json::from_slice(&body)
            .map_err(|_| format!("{} answers {status}, but no JSON", url.origin().ascii_serialization()))?;
        measured::by_node(&body)
    }
}
