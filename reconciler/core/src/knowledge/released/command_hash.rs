//! The hash after each command, as versions 1 and 2 compute it. It shows since when two leads differ, also leads of different versions.
//!
//! It is frozen: new state does not enter it. [`Knowledge::hash`] covers all state.

use qonnect_schema::formats::v2;
use serde::Serialize;
use sha2::{Digest, Sha256};

use crate::knowledge::{Change, Command, CommandResult, Knowledge};

impl Knowledge {
    /// Returns the index and the hash after each of the newest commands, the newest last.
    ///
    /// *Guarantees:* Two leads have the same hash at an index if and only if every command up to there has left the same records and
    /// got the same answer.
    pub fn hashes(&self) -> impl Iterator<Item = &(u64, String)> {
        self.hashes.iter()
    }

    /// Computes and keeps the hash of the state after a command. To take the same time in a fleet of any size, the hash covers only
    /// the previous hash and the records that the command may have changed. At the first level it leaves out what version 1 does not
    /// have, so that leads of both versions get the same hash.
    pub(in crate::knowledge) fn remember_hash(&mut self, command: &Command, answer: &CommandResult) {
        let mut hash = JsonHash(Sha256::new());
        hash.add(&(self.hashes.newest(), &command.key, self.index, self.now, answer));
        hash.add(&(self.epoch, &self.group, &self.succeeds, &self.blocked));
        hash.add(&(self.events.back(), self.clusters.len(), self.placements.len(), self.intents.len()));
        self.add_touched(&command.change, &mut hash);
        self.hashes.push(self.index, hex::encode(hash.0.finalize()));
    }

    /// Adds the records that a change may have touched.
    fn add_touched(&self, change: &Change, hash: &mut JsonHash) {
        let mut cluster = |name: &String| {
            hash.add(&(name, self.clusters.get(name), self.stalled.get(name)));
            if !self.level.is_first() {
                // Leads of version 2 are at the same level, and must get the same hash.
                let details = self.details.get(name).map(|details| v2::details(details));
                hash.add(&(details, self.delete_claims.get(name)));
            }
        };
        match change {
            Change::Register { cluster: name, .. }
            | Change::Report { cluster: name, .. }
            | Change::DeleteClaims { cluster: name, .. }
            | Change::DeleteLeftovers { cluster: name, .. }
            | Change::Reconcile { cluster: name, .. } => cluster(name),
            Change::Status { .. } | Change::Waiting(_) | Change::Sample(_) => {
                if let Change::Status { clusters } = change {
                    clusters.keys().for_each(cluster);
                }
                if !self.level.is_first() {
                    hash.add(&self.waiting);
                }
            }
            Change::Forget { clusters } | Change::Expired { clusters } => clusters.iter().for_each(cluster),
            Change::Revision { record, .. } => {
                let known = self.revisions.iter().rev().find(|known| known.commit == record.commit);
                hash.add(&(known, &self.good, &self.approved));
            }
            Change::Settled { .. } => hash.add(&self.approved),
            Change::Proposed(_) | Change::Reviewed { .. } => hash.add(&self.proposal),
            Change::Intent(intent) => self.add_intent_and_placements(&intent.id, hash),
            Change::Outcome { intent, .. } => self.add_intent_and_placements(intent, hash),
            Change::Deployed { .. } => hash.add(&(&self.placements, &self.releases)),
            Change::Brake { .. } | Change::ReleaseBrake => hash.add(&self.brake),
            Change::Revoke { owner } => hash.add(&self.revoked.get(owner)),
            Change::Invite { token, .. }
            | Change::InviteAnother { token, .. }
            | Change::Enrol { token, .. } => {
                hash.add(&(self.invitations.len(), self.invitations.get(token)));
            }
            Change::Rates(_) => hash.add(&self.feeds),
            Change::Restore { .. } => hash.add(self),
            Change::OpenEpoch { .. }
            | Change::Blocked { .. }
            | Change::SetClock { .. }
            | Change::SkipTime { .. }
            | Change::Recover { .. }
            | Change::Event { .. } => {}
        }
    }

    fn add_intent_and_placements(&self, id: &str, hash: &mut JsonHash) {
        let intent = self.intents.iter().rev().find(|intent| intent.id == id);
        hash.add(&(intent, &self.releases, &self.approved, &self.proposal));
        for (name, placement) in &*self.placements {
            hash.add(&(name, &placement.spec.revision, placement.spec.kb_index, placement.spec.epoch));
        }
    }
}

/// A hash of values in their JSON form.
struct JsonHash(Sha256);

impl JsonHash {
    fn add(&mut self, value: &impl Serialize) {
        serde_json::to_writer(&mut self.0, value)
            .expect("the state has text for keys and no infinite number");
        self.0.update([0]);
    }
}
