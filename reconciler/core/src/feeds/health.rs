//! Tells people once when a feed fails, once when the catalog takes over, and once when the feed is back.

use std::collections::BTreeSet;

use jiff::{SignedDuration, Timestamp};
use qonnect_schema::api::EventSeverity;

use super::Zone;
use super::round::NAMED_MAX;
use super::state::{FeedState, Health, Notice, Status};
use crate::rates::{STALE_FOR, stale_since};
use crate::text::name_first;

/// How long the round may take that renews values which have just ended.
const RENEWAL_MAX: SignedDuration = SignedDuration::from_mins(1);

/// Another cause of the same outage is told after this time, and only so many causes are, each once.
const CAUSE_PAUSE: SignedDuration = SignedDuration::from_hours(1);
const CAUSES_MAX: usize = 3;

/// Zones that are lost within this time after an event about that belong to the same outage.
const LOST_TOGETHER: SignedDuration = SignedDuration::from_hours(24);

/// Notes the health of a feed in `status`, and returns the event if there is news.
pub(super) fn check(feed: &str, state: &FeedState, status: &mut Status, now: Timestamp) -> Option<Notice> {
    let mut stale: Vec<(Timestamp, Zone)> =
        state.all().filter_map(|(zone, series)| Some((stale_since(series, now)?, zone))).collect();
    stale.retain(|(since, zone)| status.failing.contains(zone) || now.duration_since(*since) >= RENEWAL_MAX);
    let (health, zones) = match &status.missing {
        _ if !stale.is_empty() => (Health::Stale, names(stale.iter().map(|(_, zone)| zone))),
        Some((_, zones)) => (Health::Missing, zones.clone()),
        None => (Health::Fresh, String::new()),
    };
    let before = std::mem::replace(&mut status.health, health);
    let cause = match status.problem.as_str() {
        "" => "no request has been answered since: check that the leads have run".to_owned(),
        problem => problem.to_owned(),
    };
    let notice = |severity: EventSeverity, reason: &str, message: String| {
        Some(Notice { severity, reason: reason.into(), feed: feed.into(), message })
    };

    let missing = status.failing.iter().filter(|zone| state.get(zone).is_none());
    let out: BTreeSet<Zone> = stale.iter().map(|(_, zone)| zone).chain(missing).cloned().collect();
    // The zones of one outage become stale one after the other, so its event is for all that fail.
    let affected: BTreeSet<Zone> = out.union(&status.failing).cloned().collect();
    let has_spread = health > before || !out.is_subset(&status.told);
    if !has_spread && (health < before || !status.told.is_subset(&affected)) {
        status.told.retain(|zone| health != Health::Fresh && affected.contains(zone));
        status.causes = if health == Health::Fresh { Vec::new() } else { vec![(now, cause.clone())] };
        let except = if zones.is_empty() { zones } else { format!(", except for {zones}; {cause}") };
        return notice(EventSeverity::Normal, "FeedFresh", format!("it has current values again{except}"));
    }
    if has_spread || (health != Health::Fresh && affected == status.told && has_new_cause(status, now)) {
        if has_spread {
            status.causes.clear();
        }
        status.causes.push((now, cause.clone()));
        let is_named = |zone: &Zone| match health {
            Health::Stale => stale.iter().any(|(_, one)| one == zone),
            _ => out.contains(zone),
        };
        let others = names(affected.iter().filter(|zone| !is_named(zone)));
        let others = if others.is_empty() { others } else { format!("; it gets none for {others} either") };
        status.told = affected;
        let what = match health {
            Health::Stale => format!(
                "it has no current values for {zones}, so the mean of their last week counts and moves nothing"
            ),
            _ => format!("it has never had values for {zones}, so the catalog or a default counts"),
        };
        return notice(EventSeverity::Warning, "FeedStale", format!("{what}{others}; {cause}"));
    }

    let is_lost = |since: Timestamp| now.duration_since(since) >= STALE_FOR;
    stale.retain(|(since, _)| is_lost(*since));
    let (since, zones) = match health {
        Health::Fresh => return None,
        Health::Missing => (status.missing.as_ref()?.0, zones),
        Health::Stale => (stale.iter().max()?.0, names(stale.iter().map(|(_, zone)| zone))),
    };
    let is_told = status.given_up.is_some_and(|at| at.duration_since(since) > STALE_FOR - LOST_TOGETHER);
    if is_told || !is_lost(since) {
        return None;
    }
    status.given_up = Some(now);
    let message = format!(
        "it has had no values for {zones} for seven days, so plans use the catalog or a default; {cause}"
    );
    notice(EventSeverity::Warning, "FeedLost", message)
}

fn has_new_cause(status: &Status, now: Timestamp) -> bool {
    let is_other = |(at, cause): &(Timestamp, String)| {
        *cause != status.problem && now.duration_since(*at) >= CAUSE_PAUSE
    };
    !status.problem.is_empty() && status.causes.len() < CAUSES_MAX && status.causes.iter().all(is_other)
}

fn names<'a>(zones: impl Iterator<Item = &'a Zone>) -> String {
    name_first(zones.map(|(_, name)| name.as_str()).collect::<BTreeSet<_>>(), NAMED_MAX)
}
