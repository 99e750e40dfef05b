//! Adds routes to the HTTP API together with their OpenAPI description, so that no route lacks one.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::Router;
use axum::extract::{RawPathParams, Request, State};
use axum::http::{HeaderMap, StatusCode};
use axum::middleware::{Next, from_fn_with_state};
use axum::response::Response;
use axum::routing::{MethodRouter, get};
use qonnect_schema::api::{Item, List, Update};
use schemars::JsonSchema;
use schemars::generate::{SchemaGenerator, SchemaSettings};
use serde::Serialize;
use serde_json::{Value, json};

use super::access::{Access, Audience};
use super::feed::{Feed, RatedView, Source, View};
use super::problem::{HttpProblem, Query};
use super::readers::{self, ListQuery, Lists};
use super::shared::Shared;
use super::tls::CertificateIdentity;
use crate::identity::principal::Principal;
use crate::network::open_connections::{Credential, OpenConnection};

/// The name, type and description of a query parameter.
type QueryParameter = (&'static str, &'static str, &'static str);

/// Returns the schema of a body. The types that it refers to are added to the generator.
type Schema = fn(&mut SchemaGenerator) -> Value;

/// The query parameter of reads that can wait until this lead has caught up with the others.
pub(super) const CONSISTENCY: QueryParameter = (
    "consistency",
    "string",
    "`linearizable`: the answer includes everything that any lead acknowledged before. Otherwise it is what this lead knows.",
);

/// The description of a route.
pub(super) struct Operation {
    /// The HTTP method in lower case, as OpenAPI writes it.
    pub(super) method: &'static str,
    pub(super) path: &'static str,
    pub(super) summary: &'static str,
    pub(super) audience: Audience,
    /// The status of a successful response.
    pub(super) status: &'static str,
    pub(super) query: &'static [QueryParameter],
    /// The schema of the request body.
    pub(super) body: Option<Schema>,
    /// The schema of the response body. `None`: the response is plain text, or empty if the status is 202 or 204.
    pub(super) response: Option<Schema>,
}

impl Operation {
    /// Returns an operation that readers may call, without a query, a request body or a schema of the response.
    pub(super) fn new(method: &'static str, path: &'static str, summary: &'static str) -> Self {
        let audience = Audience::Readers;
        Self { method, path, summary, audience, status: "200", query: &[], body: None, response: None }
    }

    /// Sets the type of the request body.
    pub(super) fn takes<T: JsonSchema>(self) -> Self {
        Self { body: Some(reference::<T>), ..self }
    }

    /// Sets the type of the response body.
    pub(super) fn returns<T: JsonSchema>(self) -> Self {
        Self { response: Some(reference::<T>), ..self }
    }

    /// Returns the operation as OpenAPI describes it.
    fn describe(&self, schemas: &mut SchemaGenerator) -> Value {
        let content = |schema: &Value| json!({"application/json": {"schema": schema}});
        let names = self.path.split('/').filter_map(|part| part.strip_prefix('{')?.strip_suffix('}'));
        let parameter = |name: &str, place, required, kind, description: &str| json!({"name": name, "in": place, "required": required, "description": description, "schema": {"type": kind}});
        let mut parameters: Vec<_> =
            names.map(|name| parameter(name, "path", true, "string", "Its name.")).collect();
        parameters
            .extend(self.query.iter().map(|(name, kind, text)| parameter(name, "query", false, kind, text)));
        let mut described = json!({
            "summary": self.summary,
            "parameters": parameters,
            "responses": {
                self.status: {"description": "Done."},
                "default": {"description": "An error.", "content": content(&json!({"$ref": "#/components/schemas/Problem"}))},
            },
            "security": match self.audience {
                Audience::Anyone => json!([{}]),
                Audience::Agent | Audience::Readers | Audience::Hooks | Audience::Admins => json!([{"token": []}]),
            },
        });
        if let Some(schema) = self.body {
            described["requestBody"] = json!({"required": true, "content": content(&schema(schemas))});
        }
        described["responses"][self.status]["content"] = match self.response {
            Some(schema) => content(&schema(schemas)),
            None if matches!(self.status, "202" | "204") => json!({}),
            None => json!({"text/plain": {"schema": {"type": "string"}}}),
        };
        described
    }
}

/// A router and the OpenAPI document that describes it.
pub(super) struct Routes {
    pub(super) shared: Arc<Shared>,
    pub(super) router: Router<Arc<Shared>>,
    pub(super) document: Value,
    schemas: SchemaGenerator,
}

impl Routes {
    pub(super) fn new(shared: Arc<Shared>) -> Self {
        let mut settings = SchemaSettings::draft2020_12();
        settings.definitions_path = "/components/schemas".into();
        let mut schemas = settings.into_generator();
        schemas.subschema_for::<qonnect_schema::api::Problem>();
        let document = json!({
            "openapi": "3.1.0",
            "info": {"title": "QONNECT lead", "version": env!("CARGO_PKG_VERSION")},
            "paths": {},
            "components": {"securitySchemes": {"token": {"type": "http", "scheme": "bearer"}}},
        });
        Self { shared, router: Router::new(), document, schemas }
    }

    /// Adds a route and its description. The route refuses callers that are not in the operation's audience.
    pub(super) fn add(&mut self, operation: Operation, route: MethodRouter<Arc<Shared>>) {
        self.document["paths"][operation.path][operation.method] = operation.describe(&mut self.schemas);
        let definitions: BTreeMap<_, _> = self.schemas.definitions().iter().collect();
        self.document["components"]["schemas"] = json!(definitions);
        let guarded = route.layer(from_fn_with_state((self.shared.clone(), operation.audience), authorize));
        self.router = std::mem::take(&mut self.router).route(operation.path, guarded);
    }

    /// Adds a route that returns the list of `view`, or streams it with `?watch=true`.
    pub(super) fn list<T: JsonSchema + Item + Serialize + PartialEq + Send + Sync + 'static>(
        &mut self,
        path: &'static str,
        summary: &'static str,
        view: View<T>,
    ) {
        self.long_list(path, summary, view, view);
    }

    /// Does the same for a list whose items have more in them than most readers need. Updates have the items of `short`.
    pub(super) fn long_list<T: JsonSchema + Item + Serialize + PartialEq + Send + Sync + 'static>(
        &mut self,
        path: &'static str,
        summary: &'static str,
        view: View<T>,
        short: View<T>,
    ) {
        self.add_list(path, summary, Source::State(view), Source::State(short));
    }

    /// Does the same for a list that rests on rates, and so also changes with the clock.
    pub(super) fn rated_list<T: JsonSchema + Item + Serialize + PartialEq + Send + Sync + 'static>(
        &mut self,
        path: &'static str,
        summary: &'static str,
        view: RatedView<T>,
    ) {
        self.add_list(path, summary, Source::Rates(view), Source::Rates(view));
    }

    fn add_list<T: JsonSchema + Item + Serialize + PartialEq + Send + Sync + 'static>(
        &mut self,
        path: &'static str,
        summary: &'static str,
        whole: Source<T>,
        updates: Source<T>,
    ) {
        let response: Schema =
            |schemas| json!({"anyOf": [reference::<List<T>>(schemas), reference::<Update<T>>(schemas)]});
        let query = &[
            ("watch", "boolean", "Send the list again after each change, one list a line."),
            (
                "since",
                "string",
                "Send an update with what has changed since the one that had this in `next`; empty: with everything.",
            ),
            CONSISTENCY,
        ];
        let operation = Operation { response: Some(response), query, ..Operation::new("get", path, summary) };
        let lists = Arc::new(Lists { whole: Feed::new(whole), updates: Feed::new(updates) });
        let route =
            move |State(shared): State<Arc<Shared>>, headers: HeaderMap, Query(query): Query<ListQuery>| {
                let lists = lists.clone();
                async move { readers::list(shared, lists, &headers, query).await }
            };
        self.add(operation, get(route));
    }
}

/// Returns a reference to the schema of a type.
fn reference<T: JsonSchema>(schemas: &mut SchemaGenerator) -> Value {
    schemas.subschema_for::<T>().to_value()
}

/// Refuses callers that may not use the route.
async fn authorize(
    State((shared, audience)): State<(Arc<Shared>, Audience)>,
    params: RawPathParams,
    request: Request,
    next: Next,
) -> Result<Response, HttpProblem> {
    let open = request.extensions().get::<Arc<OpenConnection>>();
    match &shared.access {
        Some(access) if audience != Audience::Anyone => {
            let identity = identify(&shared, access, &request)?;
            // In the paths for agents, `{name}` is the cluster.
            let cluster = params.iter().find(|(name, _)| *name == "name").map(|(_, value)| value);
            if !audience.allows(&identity, cluster) {
                let message = audience.refusal(&identity);
                return Err(HttpProblem::new(StatusCode::FORBIDDEN, "Forbidden", message));
            }
            if let Some(open) = open {
                open.identified(&identity.to_string(), Credential::Token);
            }
        }
        Some(_) => {}
        None => {
            if let Some(open) = open {
                open.identified("anyone", Credential::None);
            }
        }
    }
    Ok(next.run(request).await)
}

/// Returns who has sent a request.
fn identify(shared: &Shared, access: &Access, request: &Request) -> Result<Principal, HttpProblem> {
    let refused = |message| HttpProblem::new(StatusCode::UNAUTHORIZED, "Unauthorized", message);
    let certificate = request.extensions().get::<CertificateIdentity>();
    if let Some(CertificateIdentity { identity: Some(identity), issued }) = certificate
        && shared.knowledge().is_revoked(&identity.to_string(), *issued)
    {
        return Err(refused(format!(
            "the certificate of `{identity}` is revoked; `qonnect cluster add`, `qonnect invite` or `qonnect certs` leads to a new one"
        )));
    }
    let named = certificate.and_then(|certificate| certificate.identity.clone());
    access.identify(named, request.headers()).ok_or_else(|| {
        let message = "show a certificate that names you, or send `Authorization: Bearer TOKEN` with a token of the lead's token file";
        refused(message.into())
    })
}
