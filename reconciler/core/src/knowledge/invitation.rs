//! Tokens with which clusters and people get their first certificate.

use std::sync::Arc;

use jiff::Timestamp;
use qonnect_schema::api::EventSeverity;
use serde::{Deserialize, Serialize};

use super::{CommandResult, Knowledge};

/// How many tokens there may be at the same time.
const INVITATIONS_MAX: usize = 1_000;

/// A token for one use. The Knowledge Base has only its digest.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Invited {
    /// Who gets a certificate, such as `cluster/fog-1`.
    pub owner: String,
    /// When the token ends.
    pub until: Timestamp,
    /// The digest of the key that got the certificate. It may ask again, because the answer may have been lost.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
}

impl Knowledge {
    /// Returns whether a token of `owner` waits for its use.
    pub fn has_unused_token(&self, owner: &str, now: Timestamp) -> bool {
        self.invitations
            .values()
            .any(|known| known.owner == owner && known.key.is_none() && known.until > now)
    }

    /// Records a token for `owner`, in place of its earlier ones.
    pub(super) fn invite(&mut self, token: &str, owner: &str, until: Timestamp) -> CommandResult {
        Arc::make_mut(&mut self.invitations).retain(|_, known| known.owner != owner);
        self.invite_another(token, owner, until)
    }

    /// Records a token for `owner`, beside its earlier ones.
    pub(super) fn invite_another(&mut self, token: &str, owner: &str, until: Timestamp) -> CommandResult {
        let now = self.now;
        let invitations = Arc::make_mut(&mut self.invitations);
        invitations.retain(|_, known| known.until > now);
        if invitations.len() >= INVITATIONS_MAX {
            return CommandResult::Unchanged;
        }
        invitations.insert(token.into(), Invited { owner: owner.into(), until, key: None });
        let message = format!("whoever has the new token gets its certificate until {until}");
        self.tell(EventSeverity::Normal, "Invited", owner.into(), &message);
        CommandResult::Done
    }

    /// Uses a token for the certificate of a key.
    ///
    /// `Done`: the owner in [`Self::invitations`] may have it. `NotFound`: there is no such token any more. `Superseded`: another key has used it.
    pub(super) fn enrol(&mut self, token: &str, key: &str) -> CommandResult {
        let now = self.now;
        let Some(known) = self.invitations.get(token).filter(|known| known.until > now) else {
            return CommandResult::NotFound;
        };
        let owner = known.owner.clone();
        match known.key.as_deref() {
            Some(first) if first == key => CommandResult::Done,
            Some(_) => {
                let message = "somebody has tried to use a token a second time, with another key";
                self.tell(EventSeverity::Warning, "TokenRefused", owner, message);
                CommandResult::Superseded
            }
            None => {
                if let Some(known) = Arc::make_mut(&mut self.invitations).get_mut(token) {
                    known.key = Some(key.into());
                }
                let message = "it has got its first certificate with a token";
                self.tell(EventSeverity::Normal, "Enrolled", owner, message);
                CommandResult::Done
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::knowledge::{Change, Command};

    fn at(second: i64) -> Timestamp {
        Timestamp::from_second(second).unwrap()
    }

    fn apply(knowledge: &mut Knowledge, second: i64, change: Change) -> CommandResult {
        let index = knowledge.index + 1;
        knowledge.apply(index, &Command::new(index.to_string(), at(second), change))
    }

    fn invite(token: &str, owner: &str, until: i64) -> Change {
        Change::Invite { token: token.into(), owner: owner.into(), until: at(until) }
    }

    fn enrol(token: &str, key: &str) -> Change {
        Change::Enrol { token: token.into(), key: key.into() }
    }

    #[test]
    fn a_token_serves_one_key_until_it_ends() {
        let mut knowledge = Knowledge::default();
        assert_eq!(apply(&mut knowledge, 0, invite("t", "cluster/fog", 100)), CommandResult::Done);
        assert_eq!(apply(&mut knowledge, 1, enrol("other", "k")), CommandResult::NotFound);
        assert_eq!(apply(&mut knowledge, 1, enrol("t", "k")), CommandResult::Done);
        assert_eq!(apply(&mut knowledge, 2, enrol("t", "k")), CommandResult::Done, "the answer was lost");
        assert_eq!(apply(&mut knowledge, 2, enrol("t", "thief")), CommandResult::Superseded);
        assert_eq!(apply(&mut knowledge, 100, enrol("t", "k")), CommandResult::NotFound);
        let reasons: Vec<&str> = knowledge.events.iter().map(|event| event.reason.as_str()).collect();
        assert_eq!(reasons, ["Invited", "Enrolled", "TokenRefused"]);
    }

    #[test]
    fn a_new_token_replaces_the_old_one_of_its_owner() {
        let mut knowledge = Knowledge::default();
        apply(&mut knowledge, 0, invite("first", "cluster/fog", 100));
        apply(&mut knowledge, 0, invite("other", "cluster/edge", 100));
        apply(&mut knowledge, 1, invite("second", "cluster/fog", 100));
        let tokens: Vec<&str> = knowledge.invitations.keys().map(String::as_str).collect();
        assert_eq!(tokens, ["other", "second"]);
    }
}
