//! Fetches live rates while this lead leads. `qonnect_core::feeds` decides what to ask and what the answers mean.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use qonnect_core::feeds::{self, Answer, Feed, Round, Update, Zones};
use qonnect_core::knowledge::{Change, Knowledge};
use qonnect_net::loopback::{is_loopback, keeps_secrets};
use qonnect_net::response::{self, root_cause};
use qonnect_schema::api::EventSeverity;
use qonnect_schema::revision::Revision;
use reqwest::Client;
use reqwest::header::{HeaderMap, HeaderValue, RETRY_AFTER};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};
use url::Url;

use super::propose::propose;
use crate::consensus::{Consensus, Error, RaftLeadership};

/// How often the leader looks at the schedule.
const LOOK: Duration = Duration::from_secs(1);

/// The least time until the zones are taken from new reports. That copies the state of all clusters.
const ZONES_PAUSE: Duration = Duration::from_secs(10);

/// The pause before the leader asks again whether all leads can read the values of feeds.
const LEVEL_PAUSE: Duration = Duration::from_secs(10);

/// The time for one request with its body.
const TIMEOUT: Duration = Duration::from_secs(30);

/// The largest answer. Nine days of one zone have about 100 KiB.
const BODY_BYTES_MAX: usize = 2 << 20;

type Revisions = watch::Receiver<Option<Arc<Revision>>>;

/// Returns what is wrong with an entry of the configuration. The text leaves out the URL, which may contain a token.
pub(super) fn check(feed: &Feed) -> Result<(), &'static str> {
    feed.check()?;
    let Some(url) = &feed.url else { return Ok(()) };
    let url = Url::parse(url).ok().filter(|url| matches!(url.scheme(), "http" | "https"));
    let url = url.ok_or("`url` is no URL that begins with https:// or http://")?;
    let has_login = !url.username().is_empty() || url.password().is_some();
    if (feed.token_file.is_some() || has_login) && !keeps_secrets(&url) {
        return Err("a token or password needs a `url` with https");
    }
    Ok(())
}

/// Runs until the lead ends. It also runs without feeds, to drop those of an earlier configuration.
pub(super) async fn run(feeds: Vec<Feed>, consensus: Consensus, revision: Revisions) {
    let mut leaderships = consensus.leadership();
    loop {
        let leadership = *leaderships.borrow_and_update();
        let work = async {
            match leadership {
                Some(leadership) => lead(&feeds, &consensus, leadership, &revision).await,
                None => std::future::pending::<()>().await,
            }
        };
        let change = async { leaderships.wait_for(|now| *now != leadership).await.is_ok() };
        // The end of a leadership drops its requests.
        tokio::select! {
            () = work => {}
            goes_on = change => if !goes_on { return },
        }
    }
}

async fn lead(feeds: &[Feed], consensus: &Consensus, leadership: RaftLeadership, revision: &Revisions) {
    let (mut rounds, mut running) = (JoinSet::<Round>::new(), BTreeSet::<String>::new());
    let (mut zones, mut is_current) = (KnownZones::default(), false);
    loop {
        let ended = tokio::select! {
            Some(ended) = rounds.join_next() => Some(ended),
            () = sleep(LOOK) => None,
        };
        match ended {
            Some(Ok(round)) => {
                running.remove(round.name());
                let update = round.end(&consensus.knowledge().feeds, Timestamp::now());
                propose(consensus, leadership, Change::Rates(Box::new(update))).await;
            }
            // The schedule in the log says when to try again.
            Some(Err(error)) => {
                tracing::error!(%error, "a round of a feed has ended early");
                return;
            }
            None => {}
        }
        if feeds.is_empty() && consensus.knowledge().feeds.is_empty() {
            continue;
        }
        // The last leader may have recorded a round that is not applied here yet.
        is_current = is_current || consensus.linearizable().await.is_ok();
        let (knowledge, shown) = (consensus.knowledge(), revision.borrow().clone());
        let Some(shown) = shown.filter(|_| is_current && knowledge.blocked.is_none()) else { continue };
        zones.refresh(shown, &knowledge).await;
        let (update, due) = feeds::begin(feeds, &zones.zones, &knowledge.feeds, &running, Timestamp::now());
        if update.is_empty() {
            continue;
        }
        is_current = record(consensus, leadership, update).await;
        if is_current {
            for round in due {
                running.insert(round.name().into());
                rounds.spawn(fetch(round));
            }
        }
    }
}

/// The zones of the fleet, with what they were taken from.
#[derive(Default)]
struct KnownZones {
    zones: Zones,
    from: Option<(Arc<Revision>, u64, Instant)>,
}

impl KnownZones {
    async fn refresh(&mut self, revision: Arc<Revision>, knowledge: &Arc<Knowledge>) {
        let is_current = self.from.as_ref().is_some_and(|(known, index, at)| {
            Arc::ptr_eq(known, &revision) && (*index == knowledge.index || at.elapsed() < ZONES_PAUSE)
        });
        if is_current {
            return;
        }
        self.from = Some((revision.clone(), knowledge.index, Instant::now()));
        let knowledge = knowledge.clone();
        if let Ok(zones) =
            tokio::task::spawn_blocking(move || Zones::of(&revision, &knowledge.snapshot())).await
        {
            self.zones = zones;
        }
    }
}

/// Returns whether an update is in the log. Only then may its rounds begin.
async fn record(consensus: &Consensus, leadership: RaftLeadership, update: Update) -> bool {
    let notices = update.notices.clone();
    let command = consensus.command(Change::Rates(Box::new(update)));
    match consensus.propose_as(leadership, command).await {
        Ok(_) => {
            for notice in notices {
                tracing::info!(
                    feed = notice.feed,
                    reason = notice.reason,
                    why = notice.message,
                    "a feed has changed"
                );
            }
            return true;
        }
        Err(Error::Refused(why)) => {
            // A group reaches the level only once, so one event is enough for all its leaders.
            let (severity, reason) = (EventSeverity::Warning, "FeedsWait".to_owned());
            if !consensus.knowledge().told.contains_key(&reason) {
                tracing::warn!(why, "feeds are not fetched yet, will retry");
                let message = format!("feeds are not fetched yet: {why}");
                let event = Change::Event { severity, reason, regarding: "fleet".into(), message };
                propose(consensus, leadership, event).await;
            }
            sleep(LEVEL_PAUSE).await;
        }
        Err(error) => tracing::debug!(%error, "a round of a feed was not recorded"),
    }
    false
}

async fn fetch(mut round: Round) -> Round {
    let feed = round.feed().clone();
    let client = tokio::task::spawn_blocking(move || client(&feed)).await;
    let client = client.unwrap_or_else(|error| Err(error.to_string()));
    if let Ok((_, Some(token))) = &client {
        round.hide(token.clone());
    }
    while let Some(request) = round.next_request() {
        sleep(request.pause).await;
        let answer = match &client {
            Ok((client, _)) => get(client, &request.url).await,
            Err(why) => Answer::Failed(why.clone()),
        };
        round.answered(&request, answer, Timestamp::now());
    }
    round
}

/// Returns the client for one round, and its token. So a new token counts without a restart.
fn client(feed: &Feed) -> Result<(Client, Option<String>), String> {
    let (mut headers, mut secret) = (HeaderMap::new(), None);
    if let Some(path) = &feed.token_file {
        let unusable = |why: String| format!("`tokenFile` {} cannot be used: {why}", path.display());
        let token = std::fs::read_to_string(path).map_err(|error| unusable(error.to_string()))?;
        let (name, value) = feed.header(token.trim());
        let value = HeaderValue::from_str(&value).ok().filter(|_| !token.trim().is_empty());
        let mut value = value.ok_or_else(|| unusable("it must have the token as its only line".into()))?;
        value.set_sensitive(true);
        headers.insert(name, value);
        secret = Some(token.trim().to_owned());
    }
    let mut client = Client::builder()
        .user_agent(concat!("qonnect/", env!("CARGO_PKG_VERSION")))
        .default_headers(headers)
        // A redirect would take the token to a host that the configuration does not name.
        .redirect(reqwest::redirect::Policy::none())
        .timeout(TIMEOUT);
    if feed.url.as_deref().and_then(|url| Url::parse(url).ok()).is_some_and(|url| is_loopback(&url)) {
        client = client.no_proxy();
    }
    let client =
        client.build().map_err(|error| format!("this lead cannot make requests: {}", root_cause(&error)))?;
    Ok((client, secret))
}

async fn get(client: &Client, url: &str) -> Answer {
    let response = match client.get(url).send().await {
        Ok(response) => response,
        Err(error) => {
            let cause = root_cause(&error.without_url());
            return Answer::Failed(format!(
                "the provider does not answer ({cause}): check the network of the leader, and HTTPS_PROXY"
            ));
        }
    };
    if !response.status().is_success() {
        let retry_after = response.headers().get(RETRY_AFTER).and_then(|header| header.to_str().ok());
        return Answer::Status { code: response.status().as_u16(), retry_after: retry_after.map(Into::into) };
    }
    match response::body(response, BODY_BYTES_MAX).await {
        Ok(body) => Answer::Body(body),
        // The error may name the URL.
        Err(_) => Answer::Failed(format!(
            "the answer broke off or has more than {} MiB: check `url`, and proxies on the way",
            BODY_BYTES_MAX >> 20
        )),
    }
}
