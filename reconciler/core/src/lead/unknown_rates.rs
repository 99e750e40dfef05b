//! Tells users once when an objective rests on guesses, and which line would end that.

use std::collections::BTreeSet;

use qonnect_schema::api::EventSeverity;

use super::messages::Effect;
use super::planning::Planning;
use crate::knowledge::{Change, Knowledge};
use crate::placement::{self, UnknownRate};

const REASON: &str = "RatesUnknown";

/// What was unknown at the last decision. One more cluster with the same gap raises no further event.
#[derive(Debug, Default)]
pub(super) struct UnknownRates(BTreeSet<UnknownRate>);

impl UnknownRates {
    pub(super) fn report(&mut self, planning: &Planning, knowledge: &Knowledge, effects: &mut Vec<Effect>) {
        let Some((planner, revision, snapshot)) = planning.last() else { return };
        let unknown = planner.unknown_rates();
        let objectives: BTreeSet<&str> = unknown.difference(&self.0).map(|new| new.objective).collect();
        for objective in objectives {
            let Some(message) = placement::describe_unknown(revision, snapshot, objective) else { continue };
            // An earlier leader may have said the same.
            if !knowledge.events.iter().any(|event| event.reason == REASON && event.message == message) {
                let (severity, reason, regarding) = (EventSeverity::Warning, REASON.into(), "fleet".into());
                effects.push(Effect::Propose(Change::Event { severity, reason, regarding, message }));
            }
        }
        self.0 = unknown;
    }
}
