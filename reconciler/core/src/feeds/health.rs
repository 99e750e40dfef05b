//! Tells people once when a feed fails, once when the catalog takes over, and once when the feed is back.

use std::collections::BTreeSet;

use jiff::{SignedDuration, Timestamp};
use qonnect_schema::api::EventSeverity;

use super::round::NAMED_MAX;
use super::state::{FeedState, Health, Notice, Status};
use crate::rates::{STALE_FOR, stale_since};
use crate::text::name_first;

/// How long the round may take that renews values which have just ended.
const RENEWAL_MAX: SignedDuration = SignedDuration::from_mins(1);

/// Notes the health of a feed in `status`, and returns the event if it has changed.
pub(super) fn check(feed: &str, state: &FeedState, status: &mut Status, now: Timestamp) -> Option<Notice> {
    let mut stale: Vec<(Timestamp, String)> =
        state.all().filter_map(|((_, name), series)| Some((stale_since(series, now)?, name))).collect();
    stale.retain(|(since, _)| !status.problem.is_empty() || now.duration_since(*since) >= RENEWAL_MAX);
    let (health, since, zones) = match (stale.iter().min(), &status.missing) {
        (Some((since, _)), _) => {
            let names: BTreeSet<&str> = stale.iter().map(|(_, name)| name.as_str()).collect();
            (Health::Stale, *since, name_first(names, NAMED_MAX))
        }
        (None, Some((since, zones))) => (Health::Missing, *since, zones.clone()),
        (None, None) => (Health::Fresh, now, String::new()),
    };
    let before = std::mem::replace(&mut status.health, health);
    let cause = match status.problem.as_str() {
        "" => "no request has been answered since: check that the leads have run",
        problem => problem,
    };
    let notice = |severity: EventSeverity, reason: &str, message: String| {
        Some(Notice { severity, reason: reason.into(), feed: feed.into(), message })
    };
    if health < before {
        status.is_given_up = false;
        let except = if zones.is_empty() { zones } else { format!(", except for {zones}") };
        return notice(EventSeverity::Normal, "FeedFresh", format!("it has current values again{except}"));
    }
    if health > before {
        status.is_given_up = false;
        let message = match health {
            Health::Stale => format!(
                "it has no current values for {zones}, so the mean of their last week counts and moves nothing; {cause}"
            ),
            _ => format!("it has never had values for {zones}, so the catalog or a default counts; {cause}"),
        };
        return notice(EventSeverity::Warning, "FeedStale", message);
    }
    if health == Health::Fresh || status.is_given_up || now.duration_since(since) < STALE_FOR {
        return None;
    }
    status.is_given_up = true;
    let message = format!(
        "it has had no values for {zones} for seven days, so plans use the catalog or a default; {cause}"
    );
    notice(EventSeverity::Warning, "FeedLost", message)
}
