//! The comments of a pull request, as the REST API of GitHub serves them.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

use axum::extract::{Path, Query, Request, State};
use axum::http::{HeaderMap, StatusCode};
use axum::middleware::{Next, from_fn_with_state};
use axum::response::{IntoResponse as _, Response};
use axum::routing::{get, patch};
use axum::{Json, Router};
use serde::Deserialize;
use serde_json::{Value, json};

pub const TOKEN: &str = "ghs_of_the_job";
/// The number of comments by other users. They fill the first page, so that ours are on the second.
const OTHERS: u64 = 100;

type Comments = Arc<Mutex<Vec<(u64, String)>>>;
type Methods = Arc<Mutex<BTreeSet<String>>>;

#[derive(Debug, Clone)]
pub struct Forge {
    pub url: String,
    comments: Comments,
}

#[derive(Debug, Deserialize)]
struct Page {
    page: usize,
    per_page: usize,
}

#[derive(Debug, Deserialize)]
struct Body {
    body: String,
}

impl Forge {
    /// Starts the server, with a pull request that already has many comments.
    pub async fn start() -> Self {
        Self::failing_once(&[]).await
    }

    /// Starts a server that carries out the first request with each of these methods, but answers it with an error.
    pub async fn failing_once(methods: &[&str]) -> Self {
        let methods: Methods = Arc::new(Mutex::new(methods.iter().map(|name| (*name).to_owned()).collect()));
        let comments: Comments =
            Arc::new(Mutex::new((1..=OTHERS).map(|id| (id, "I see.".to_owned())).collect()));
        let routes = Router::new()
            .route("/repos/octo/fleet/issues/7/comments", get(list).post(create))
            .route("/repos/octo/fleet/issues/comments/{id}", patch(edit))
            .layer(from_fn_with_state(methods, fail_once))
            .with_state(comments.clone());
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("loopback has a free port");
        let url = format!("http://{}", listener.local_addr().expect("it is bound"));
        tokio::spawn(async { axum::serve(listener, routes).await });
        Self { url, comments }
    }

    /// Returns the comments that were added since the start.
    pub fn ours(&self) -> Vec<String> {
        let comments = self.comments.lock().expect("no thread panics while it holds the lock");
        comments.iter().skip(OTHERS as usize).map(|(_, body)| body.clone()).collect()
    }
}

async fn fail_once(State(methods): State<Methods>, request: Request, next: Next) -> Response {
    let method = request.method().to_string();
    let response = next.run(request).await;
    let fails = methods.lock().expect("no thread panics while it holds the lock").remove(&method);
    if fails { (StatusCode::BAD_GATEWAY, "<html>Bad Gateway</html>").into_response() } else { response }
}

type Answer = Result<(StatusCode, Json<Value>), (StatusCode, Json<Value>)>;

/// Checks the token. Jobs for branches of forks have one that cannot write.
fn may_write(headers: &HeaderMap) -> Result<(), (StatusCode, Json<Value>)> {
    let refusal = json!({"message": "Resource not accessible by integration", "status": "403"});
    let allowed = headers.get("authorization").is_some_and(|given| *given == format!("Bearer {TOKEN}"));
    allowed.then_some(()).ok_or((StatusCode::FORBIDDEN, Json(refusal)))
}

async fn list(State(comments): State<Comments>, Query(page): Query<Page>) -> Json<Value> {
    let comments = comments.lock().expect("no thread panics while it holds the lock");
    let there = comments.iter().skip((page.page - 1) * page.per_page).take(page.per_page);
    // A stranger has copied the marker of our comment.
    let copy = json!({
        "id": 0, "body": "<!-- qonnect: placement -->", "user": {"type": "User"}, "author_association": "NONE",
    });
    let bot = json!({"type": "Bot"});
    let there =
        there.map(|(id, body)| json!({"id": id, "body": body, "user": bot, "author_association": "NONE"}));
    let copies = (page.page == 1).then_some(copy);
    Json(there.chain(copies).collect())
}

async fn create(State(comments): State<Comments>, headers: HeaderMap, Json(given): Json<Body>) -> Answer {
    may_write(&headers)?;
    let mut comments = comments.lock().expect("no thread panics while it holds the lock");
    let id = comments.len() as u64 + 1;
    comments.push((id, given.body));
    Ok((StatusCode::CREATED, Json(json!({"id": id}))))
}

async fn edit(
    State(comments): State<Comments>,
    Path(id): Path<u64>,
    headers: HeaderMap,
    Json(given): Json<Body>,
) -> Answer {
    may_write(&headers)?;
    let mut comments = comments.lock().expect("no thread panics while it holds the lock");
    let known = comments.iter_mut().find(|(known, _)| *known == id).expect("it is a comment");
    known.1 = given.body;
    Ok((StatusCode::OK, Json(json!({"id": id}))))
}
