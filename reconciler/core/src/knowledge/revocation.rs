//! Revoked certificates.

use std::sync::Arc;

use jiff::Timestamp;
use qonnect_schema::api::EventSeverity;

use super::{CommandResult, Knowledge};

impl Knowledge {
    /// Revokes all certificates of an owner that were issued up to now.
    pub(super) fn revoke(&mut self, owner: &str) -> CommandResult {
        let until = self.begin_revocation(owner);
        Arc::make_mut(&mut self.revoked).insert(owner.into(), until);
        let message = "its certificates that were issued before are refused";
        self.tell(EventSeverity::Warning, "CertificatesRevoked", owner.into(), message);
        CommandResult::Done
    }

    /// Returns whether a certificate of `owner`, such as `cluster/fog-1` or `lead/lead-2`, is revoked. `issued` is `None` if the
    /// certificate does not say when it was issued.
    pub fn is_revoked(&self, owner: &str, issued: Option<Timestamp>) -> bool {
        self.revoked.get(owner).is_some_and(|revoked| issued.is_none_or(|issued| issued <= *revoked))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::knowledge::{Change, Command};

    #[test]
    fn only_older_certificates_of_the_same_owner_are_revoked() {
        let at = |second| Timestamp::from_second(second).unwrap();
        let mut knowledge = Knowledge::default();
        let change = Change::Revoke { owner: "cluster/fog".into() };
        knowledge.apply(1, &Command::new("1".into(), at(100), change));
        assert!(knowledge.is_revoked("cluster/fog", Some(at(99))));
        assert!(knowledge.is_revoked("cluster/fog", None));
        assert!(!knowledge.is_revoked("cluster/fog", Some(at(101))));
        assert!(!knowledge.is_revoked("cluster/edge", Some(at(99))));
    }
}
