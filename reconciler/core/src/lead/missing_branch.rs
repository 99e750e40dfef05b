//! Tells people when the spec branch does not exist, and when it does again.

use qonnect_schema::api::EventSeverity;

use super::Lead;
use super::messages::tell;
use crate::knowledge::Knowledge;

/// The newer of these two events says how things stand, to the next leader and to the console.
const MISSING: &str = "SpecBranchMissing";
const FOUND: &str = "SpecBranchFound";

/// Returns whether a leader has said that the spec branch does not exist.
pub fn lacks_spec_branch(knowledge: &Knowledge) -> bool {
    let mut reasons = knowledge.events.iter().rev().map(|event| event.reason.as_str());
    reasons.find(|reason| [MISSING, FOUND].contains(reason)) == Some(MISSING)
}

impl Lead {
    /// Records an event if the events do not say what this leader has seen.
    pub(super) fn tell_of_branch(&mut self) {
        if self.leadership.is_none() {
            return;
        }
        let is_told = lacks_spec_branch(&self.knowledge);
        match &self.missing {
            Some(branch) if !is_told => {
                let message = format!(
                    "the repository has no branch `{branch}`: push it, or correct `repository.branch` in the configuration of the \
                     leads; running components are not affected"
                );
                self.effects.push(tell(EventSeverity::Warning, MISSING, message));
            }
            None if is_told && self.spec_read => {
                self.effects.push(tell(EventSeverity::Normal, FOUND, "the spec branch exists now".into()));
            }
            _ => {}
        }
    }
}
