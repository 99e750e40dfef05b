//! Warns of the address of a node that two clusters report.

use qonnect_schema::api::{Details, EventSeverity, ReportedEvent};
use qonnect_schema::layout::CLUSTERS;
use qonnect_schema::routes::is_real;

use crate::knowledge::Knowledge;

impl Knowledge {
    /// Returns an event if a cluster begins to report an address that another one has.
    pub(super) fn shared_address_event(&self, cluster: &str, details: &Details) -> Option<ReportedEvent> {
        let known =
            self.details.get(cluster).map(|known| known.node_addresses.as_slice()).unwrap_or_default();
        let mut new =
            details.node_addresses.iter().filter(|address| !known.contains(*address) && is_real(address));
        // A renamed cluster has the same nodes as before.
        let is_same =
            |other: &Details| details.cluster_id.is_some() && other.cluster_id == details.cluster_id;
        let (address, other) = new.find_map(|address| {
            let mut all = self.details.iter();
            let (other, _) =
                all.find(|(_, other)| other.node_addresses.contains(address) && !is_same(other))?;
            Some((address, other))
        })?;
        Some(ReportedEvent {
            time: self.now,
            severity: EventSeverity::Warning,
            reason: "AddressShared".into(),
            regarding: format!("cluster/{cluster}"),
            message: format!(
                "its node {address} has the same address as a node of {other}, so calls may reach the wrong cluster; give each one \
                 `ingress` with an address of its own in {CLUSTERS}/, or `outboundOnly` if others cannot reach it"
            ),
        })
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;

    #[test]
    fn an_address_that_another_cluster_has_causes_one_warning() {
        let details = |id: &str, address: &str| Details {
            cluster_id: Some(id.into()),
            node_addresses: vec![address.into()],
            ..Details::default()
        };
        let mut knowledge = Knowledge::default();
        Arc::make_mut(&mut knowledge.details).insert("a".into(), Arc::new(details("one", "10.224.0.4")));
        let event = knowledge.shared_address_event("b", &details("two", "10.224.0.4")).unwrap();
        assert!(event.message.contains("10.224.0.4 has the same address as a node of a"), "{event:?}");
        assert!(knowledge.shared_address_event("b", &details("two", "10.224.0.5")).is_none());
        assert!(knowledge.shared_address_event("b", &details("one", "10.224.0.4")).is_none(), "renamed");
        Arc::make_mut(&mut knowledge.details).insert("b".into(), Arc::new(details("two", "10.224.0.4")));
        assert!(knowledge.shared_address_event("b", &details("two", "10.224.0.4")).is_none(), "known");
    }
}
