//! Remembers the Jobs that have succeeded, because a lost cluster cannot report them. They are forgotten with their application.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use qonnect_schema::Placement;
use qonnect_schema::api::Details;
use qonnect_schema::layout::is_for_all;

use super::{Intent, Knowledge};

/// The number of Jobs of one component. Helm charts often give the Jobs of each upgrade new names.
///
/// Only the clusters of a component are believed about its Jobs, so no cluster can displace those of another one.
const JOBS_MAX: usize = 200;

impl Knowledge {
    /// Remembers the succeeded Jobs of a report. Above the limit, drops those of removed components, and those that are no
    /// longer reported.
    pub(super) fn remember_finished(&mut self, details: &Details) {
        for (component, reported) in
            details.components.iter().filter(|(_, reported)| !reported.succeeded.is_empty())
        {
            let (application, component) = component.parts();
            let placement = placement_of(&self.placements, &self.intents, application);
            let Some(placement) = placement.filter(|_| !component.is_empty()) else { continue };
            let known = self.finished.get(application);
            let jobs =
                reported.succeeded.iter().map(|(job, run)| (format!("{component}/{job}"), run.clone()));
            let fresh: BTreeMap<String, String> =
                jobs.filter(|(job, run)| known.and_then(|known| known.get(job)) != Some(run)).collect();
            if fresh.is_empty() {
                continue;
            }
            let known = Arc::make_mut(&mut self.finished).entry(application.into()).or_default();
            known.extend(fresh);
            if known.len() > JOBS_MAX {
                let components = &placement.spec.components;
                known.retain(|job, _| {
                    job.split_once('/')
                        .is_some_and(|(name, _)| components.contains_key(name) || is_for_all(name))
                });
            }
            let prefix = format!("{component}/");
            let own = known.keys().filter_map(|job| job.strip_prefix(&prefix));
            let excess = own.clone().count().saturating_sub(JOBS_MAX);
            let old = own.filter(|job| !reported.succeeded.contains_key(*job)).take(excess);
            let old: Vec<String> = old.map(|job| format!("{prefix}{job}")).collect();
            for job in old {
                known.remove(&job);
            }
        }
    }

    /// Forgets the Jobs of applications that were removed.
    pub(super) fn forget_finished(&mut self) {
        let (placements, intents) = (&self.placements, &self.intents);
        let stays = |name: &String| placement_of(placements, intents, name).is_some();
        if !self.finished.keys().all(stays) {
            Arc::make_mut(&mut self.finished).retain(|name, _| stays(name));
        }
    }
}

/// Returns the placement of an application, or else the one in a commit whose outcome is unknown.
///
/// An agent can apply a commit, and its Job can succeed, before the leads know that it is published.
fn placement_of<'a>(
    placements: &'a BTreeMap<String, Arc<Placement>>,
    intents: &'a VecDeque<Arc<Intent>>,
    application: &str,
) -> Option<&'a Placement> {
    let intended = || intents.iter().rev().find_map(|intent| intent.placements.get(application)?.as_ref());
    placements.get(application).map(|placement| &**placement).or_else(intended)
}

#[cfg(test)]
mod tests {
    use qonnect_schema::documents::details::ComponentDetails;
    use qonnect_schema::documents::placement::ComponentPlacement;
    use qonnect_schema::{Epoch, PlacementSpec};
    use serde_json::json;

    use super::*;
    use crate::knowledge::{Change, Command, Outcome};

    fn apply(knowledge: &mut Knowledge, change: Change) {
        let index = knowledge.index + 1;
        knowledge.apply(index, &Command::new(index.to_string(), Default::default(), change));
    }

    fn intend(knowledge: &mut Knowledge, id: &str, shop: Option<Placement>) {
        let intent = json!({
            "id": id, "epoch": Epoch::default(), "base": null, "commit": id, "revision": "r", "kb_index": 1, "message": "",
            "time": knowledge.now, "placements": {"shop": shop}, "releases": {}, "notes": [], "outcome": "Unknown",
        });
        apply(knowledge, Change::Intent(serde_json::from_value(intent).unwrap()));
    }

    #[test]
    fn a_job_is_remembered_that_succeeds_before_its_first_placement_is_recorded() {
        let published = |id: &str| Change::Outcome { intent: id.into(), outcome: Outcome::Published };
        let mut knowledge = Knowledge::default();
        intend(&mut knowledge, "first", Some(Placement::new("shop", PlacementSpec::default())));
        let job = ComponentDetails { succeeded: [("seed".into(), "1".into())].into(), ..Default::default() };
        let details = Details { components: [("shop/db".into(), job)].into(), ..Default::default() };
        knowledge.remember_finished(&details);
        // Another commit may be settled first.
        knowledge.forget_finished();
        apply(&mut knowledge, published("first"));
        assert_eq!(knowledge.finished["shop"]["db/seed"], "1");

        intend(&mut knowledge, "removal", None);
        apply(&mut knowledge, published("removal"));
        assert!(knowledge.finished.is_empty());
    }

    #[test]
    fn the_jobs_of_a_component_displace_only_its_own() {
        let components = ["db", "web"].map(|name| (name.to_owned(), ComponentPlacement::default())).into();
        let placement = Placement::new("shop", PlacementSpec { components, ..Default::default() });
        let placements = Arc::new(BTreeMap::from([("shop".to_owned(), Arc::new(placement))]));
        let mut knowledge = Knowledge { placements, ..Default::default() };
        for (component, jobs) in [
            ("shop/_shared", 0..1),
            ("shop/db", 0..1),
            ("shop/web", 0..JOBS_MAX),
            ("shop/web", JOBS_MAX..2 * JOBS_MAX),
        ] {
            let succeeded = jobs.map(|job| (job.to_string(), "run".to_owned())).collect();
            let components =
                [(component.into(), ComponentDetails { succeeded, ..Default::default() })].into();
            knowledge.remember_finished(&Details { components, ..Default::default() });
        }
        assert!(knowledge.finished["shop"].contains_key("db/0"));
        assert_eq!(knowledge.finished["shop"].len(), 2 + JOBS_MAX);
    }
}
