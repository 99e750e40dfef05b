//! Levels, by which leads of different versions share a log.
//!
//! Every change has the level of the first leads that can read it. The level of a group is the highest one in its log. A leader writes a
//! change of a higher level only once all leads of the group have said that they can read it. So a group whose leads are upgraded one by
//! one can also go back, until somebody uses what the older version lacks.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::Change;

/// A level of the replicated log.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Level(u32);

impl Level {
    /// The level of version 1, whose leads name no level.
    pub const FIRST: Self = Self(1);

    /// Revoked certificates. Hashes also cover the details of reports and the moves that wait.
    pub const REVOCATIONS: Self = Self(2);

    /// Tokens with which clusters and people get certificates.
    pub const INVITATIONS: Self = Self(3);

    /// Restored backups.
    pub const BACKUPS: Self = Self(4);

    /// Deletions of left objects other than claims.
    pub const LEFTOVERS: Self = Self(5);

    /// Several tokens of one role at a time.
    pub const SEVERAL_TOKENS: Self = Self(6);

    /// A clock that is set back.
    pub const CLOCK: Self = Self(7);

    /// A clock that jumps forward.
    pub const CLOCK_JUMPS: Self = Self(8);

    /// Values of feeds.
    pub const RATES: Self = Self(8);

    /// The highest level that this program can read.
    pub const NEWEST: Self = Self::RATES;

    pub fn is_first(&self) -> bool {
        *self == Self::FIRST
    }
}

impl Default for Level {
    fn default() -> Self {
        Self::FIRST
    }
}

impl fmt::Display for Level {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.0)
    }
}

impl Change {
    /// Returns the level of the first leads that can read this change.
    pub fn level(&self) -> Level {
        match self {
            Self::Rates(_) => Level::RATES,
            Self::SkipTime { .. } => Level::CLOCK_JUMPS,
            Self::SetClock { .. } => Level::CLOCK,
            Self::InviteAnother { .. } => Level::SEVERAL_TOKENS,
            Self::DeleteLeftovers { .. } => Level::LEFTOVERS,
            Self::Revoke { .. } => Level::REVOCATIONS,
            Self::Invite { .. } | Self::Enrol { .. } => Level::INVITATIONS,
            // The state may contain what only leads of its own level can read.
            Self::Restore { backup, .. } => Level::BACKUPS.max(backup.level),
            Self::OpenEpoch { .. }
            | Self::Blocked { .. }
            | Self::Recover { .. }
            | Self::Register { .. }
            | Self::Report { .. }
            | Self::Reconcile { .. }
            | Self::DeleteClaims { .. }
            | Self::Status { .. }
            | Self::Waiting(_)
            | Self::Sample(_)
            | Self::Expired { .. }
            | Self::Brake { .. }
            | Self::ReleaseBrake
            | Self::Forget { .. }
            | Self::Revision { .. }
            | Self::Settled { .. }
            | Self::Proposed(_)
            | Self::Reviewed { .. }
            | Self::Intent(_)
            | Self::Outcome { .. }
            | Self::Deployed { .. }
            | Self::Event { .. } => Level::FIRST,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::knowledge::{Command, Knowledge};

    #[test]
    fn a_group_keeps_its_level_until_a_change_needs_a_higher_one() {
        let mut knowledge = Knowledge::default();
        let mut apply = |index, change| {
            knowledge.apply(index, &Command::new(index.to_string(), Default::default(), change));
            (knowledge.level, serde_json::to_value(&knowledge).unwrap().get("level").cloned())
        };
        assert_eq!(apply(1, Change::ReleaseBrake), (Level::FIRST, None), "version 1 writes no level");
        let revoke = Change::Revoke { owner: "cluster/fog".into() };
        assert_eq!(apply(2, revoke), (Level::REVOCATIONS, Some(2.into())));
        assert_eq!(apply(3, Change::ReleaseBrake).0, Level::REVOCATIONS);
    }
}
