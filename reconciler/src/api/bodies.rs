//! Limits the bytes and entries of the reports that a lead reads and holds at the same time. Other bodies are short, or come from administrators.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError, Weak};
use std::time::Duration;

use axum::body::HttpBody as _;
use axum::extract::{Path, Request, State};
use axum::middleware::Next;
use axum::response::Response;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, SemaphorePermit};

use super::problem::{BODY_BYTES_MAX, BODY_ENTRIES_MAX, HttpProblem, SHORT_BODY_BYTES_MAX, read_json};

/// The bytes of all long reports together. One cluster has at most a quarter, so that it cannot keep the others waiting.
const BYTES_MAX: usize = 4 * BODY_BYTES_MAX;

/// How long a report waits for room. Agents give up later than this.
const WAIT_MAX: Duration = Duration::from_secs(5);

/// The room for reports.
pub(super) struct Bodies {
    /// In bytes.
    all: Arc<Semaphore>,
    /// In entries: all parsed reports together take no more memory than the largest one.
    parsed: Semaphore,
    /// By cluster, while it has a report under way.
    clusters: Mutex<BTreeMap<String, Weak<Semaphore>>>,
}

impl Default for Bodies {
    fn default() -> Self {
        Self {
            all: Arc::new(Semaphore::new(BYTES_MAX)),
            parsed: Semaphore::new(BODY_ENTRIES_MAX),
            clusters: Mutex::default(),
        }
    }
}

/// Keeps room for a report from before it is read until it is answered. Short ones, which tell only changes, never wait.
pub(super) async fn limit(
    State(bodies): State<Arc<Bodies>>,
    Path(cluster): Path<String>,
    request: Request,
    next: Next,
) -> Result<Response, HttpProblem> {
    let length = request.body().size_hint().upper();
    let bytes = length.and_then(|length| usize::try_from(length).ok()).unwrap_or(BODY_BYTES_MAX);
    if bytes <= SHORT_BODY_BYTES_MAX {
        return Ok(next.run(request).await);
    }
    let _room = in_time(bodies.reserve(cluster, bytes)).await?;
    // Only after the reading, so that a slow sender keeps nobody from being parsed.
    let (head, body) = request.into_parts();
    let (json, entries) = read_json(Request::from_parts(head.clone(), body)).await?;
    let _parsed = in_time(bodies.reserve_entries(entries)).await?;
    Ok(next.run(Request::from_parts(head, json.into())).await)
}

async fn in_time<T>(room: impl Future<Output = Option<T>>) -> Result<T, HttpProblem> {
    let room = tokio::time::timeout(WAIT_MAX, room).await.ok().flatten();
    room.ok_or_else(|| HttpProblem::busy("too many long reports at once; try again in a moment"))
}

impl Bodies {
    /// Waits for room. Of a body that is too long, no more than the limit is read.
    async fn reserve(&self, cluster: String, bytes: usize) -> Option<[OwnedSemaphorePermit; 2]> {
        let bytes = u32::try_from(bytes.min(BODY_BYTES_MAX)).ok()?;
        let own = self.share(cluster).acquire_many_owned(bytes).await.ok()?;
        Some([own, self.all.clone().acquire_many_owned(bytes).await.ok()?])
    }

    async fn reserve_entries(&self, entries: usize) -> Option<SemaphorePermit<'_>> {
        self.parsed.acquire_many(u32::try_from(entries).ok()?).await.ok()
    }

    fn share(&self, cluster: String) -> Arc<Semaphore> {
        let mut clusters = self.clusters.lock().unwrap_or_else(PoisonError::into_inner);
        clusters.retain(|_, share| share.strong_count() > 0);
        let known = clusters.entry(cluster).or_default();
        let share = known.upgrade().unwrap_or_else(|| Arc::new(Semaphore::new(BODY_BYTES_MAX)));
        *known = Arc::downgrade(&share);
        share
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;

    use super::*;

    #[test]
    fn reports_wait_for_room_and_one_cluster_cannot_take_it_all() {
        let bodies = Bodies::default();
        let reserve = |cluster: &str| bodies.reserve(cluster.into(), BODY_BYTES_MAX).now_or_never().flatten();
        let first = reserve("a").unwrap();
        assert!(reserve("a").is_none());
        let _others = ["b", "c", "d"].map(|cluster| reserve(cluster).unwrap());
        assert!(reserve("e").is_none());
        drop(first);
        assert!(reserve("e").is_some());
    }

    #[test]
    fn dense_reports_are_parsed_one_after_the_other() {
        let bodies = Bodies::default();
        let reserve = || bodies.reserve_entries(BODY_ENTRIES_MAX / 2 + 1).now_or_never().flatten();
        let first = reserve().unwrap();
        assert!(reserve().is_none());
        drop(first);
        assert!(reserve().is_some());
    }
}
