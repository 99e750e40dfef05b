//! Revoked certificates.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

use jiff::Timestamp;
use qonnect_schema::api::EventSeverity;

use super::{CommandResult, Knowledge};

/// How many revoked clusters the proxies refuse. Each adds about 200 bytes for each port to their ConfigMaps.
const REFUSED_CLUSTERS_MAX: usize = 100;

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

    /// Returns the clusters that were revoked last, with the time.
    pub(super) fn revoked_clusters(&self) -> BTreeMap<String, Timestamp> {
        let clusters =
            self.revoked.iter().filter_map(|(owner, at)| Some((owner.strip_prefix("cluster/")?, *at)));
        let mut clusters: Vec<(&str, Timestamp)> = clusters.collect();
        clusters.sort_by_key(|(_, at)| Reverse(*at));
        clusters.into_iter().take(REFUSED_CLUSTERS_MAX).map(|(name, at)| (name.to_owned(), at)).collect()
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

    #[test]
    fn decisions_know_the_newest_revocations_of_clusters() {
        let mut knowledge = Knowledge::default();
        let owners = (0..=REFUSED_CLUSTERS_MAX).map(|number| format!("cluster/c{number}"));
        for (index, owner) in (1_u32..).zip(owners.chain(["admin".to_owned()])) {
            let (before, now) = (knowledge.clone(), Timestamp::from_second(index.into()).unwrap());
            knowledge.apply(index.into(), &Command::new(index.to_string(), now, Change::Revoke { owner }));
            assert!(knowledge.calls_for_plan(&before));
        }
        let revoked = knowledge.snapshot().revoked;
        assert_eq!(revoked.len(), REFUSED_CLUSTERS_MAX);
        assert!(revoked.contains_key("c1") && !revoked.contains_key("c0"), "{revoked:?}");
    }
}
