//! What the connections between leads need from the Knowledge Base.

use std::sync::{Arc, OnceLock};

use jiff::Timestamp;
use qonnect_core::knowledge::{Knowledge, Level};
use tokio::sync::watch;

use super::checkpoint::Checkpoints;
use super::clock::Clock;
use super::transport::PeerIdentity;
use crate::identity::principal::Principal;

/// The Knowledge Base of this lead, once it is open. Clones share it.
#[derive(Clone, Default)]
pub(super) struct Known {
    state: Arc<OnceLock<watch::Receiver<Arc<Knowledge>>>>,
    pub(super) checkpoints: Checkpoints,
    pub(super) clock: Clock,
}

impl Known {
    pub(super) fn open(&self, knowledge: watch::Receiver<Arc<Knowledge>>) {
        self.state.set(knowledge).ok();
    }

    /// Returns the time for a new command.
    pub(super) fn now(&self) -> Timestamp {
        self.state.get().map_or_else(Timestamp::now, |knowledge| self.clock.now(&knowledge.borrow()))
    }

    /// Returns the level of the group, which all its leads have to be able to read.
    pub(super) fn level(&self) -> Level {
        self.state.get().map(|knowledge| knowledge.borrow().level).unwrap_or_default()
    }

    /// Returns the newest hashes of the state, each with its index.
    pub(super) fn hashes(&self) -> Vec<(u64, String)> {
        self.state.get().map(|knowledge| knowledge.borrow().hashes().cloned().collect()).unwrap_or_default()
    }

    /// Returns whether the certificate of a lead is revoked.
    pub(super) fn is_revoked(&self, lead: &str, identity: &PeerIdentity) -> bool {
        let owner = Principal::Lead(lead.into()).to_string();
        let revoked = |knowledge: &watch::Receiver<Arc<Knowledge>>| {
            knowledge.borrow().is_revoked(&owner, identity.issued())
        };
        identity.has_certificate() && self.state.get().is_some_and(revoked)
    }
}
