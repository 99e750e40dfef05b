//! Reads and writes the Lease by which the agents of a cluster elect the one that acts.

use std::collections::BTreeMap;

use jiff::Timestamp;
use k8s_openapi::api::coordination::v1::{Lease, LeaseSpec};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::MicroTime;
use kube::api::{Api, PostParams};
use kube::core::ObjectMeta;
use qonnect_agent_core::election::{DURATION, LEASE, Record};
use qonnect_agent_core::inventory::NAMESPACE;

use super::client::Cluster;
use super::failure::{ObjectFailure, failure};

/// The annotation with the incarnation of the last holder.
const INCARNATION: &str = "qonnect.io/incarnation";

impl Cluster {
    pub(crate) async fn read_lease(&self) -> Result<Option<Record>, ObjectFailure> {
        let Some(Lease { metadata, spec }) = self.leases().get_opt(LEASE).await.map_err(failure)? else {
            return Ok(None);
        };
        let annotations = metadata.annotations.unwrap_or_default();
        Ok(Some(Record {
            holder: spec.and_then(|spec| spec.holder_identity).filter(|holder| !holder.is_empty()),
            incarnation: annotations.get(INCARNATION).and_then(|text| text.parse().ok()).unwrap_or_default(),
            version: metadata.resource_version.unwrap_or_default(),
        }))
    }

    /// Replaces the Lease if it still has the version of `record`. An empty version creates it.
    pub(crate) async fn write_lease(&self, record: Record) -> Result<(), ObjectFailure> {
        let exists = !record.version.is_empty();
        let lease = Lease {
            metadata: ObjectMeta {
                name: Some(LEASE.into()),
                annotations: Some(BTreeMap::from([(INCARNATION.into(), record.incarnation.to_string())])),
                resource_version: exists.then_some(record.version),
                ..ObjectMeta::default()
            },
            spec: Some(LeaseSpec {
                holder_identity: record.holder,
                lease_duration_seconds: i32::try_from(DURATION.as_secs()).ok(),
                // No agent reads this date. It makes each renewal a change, which gives the Lease a new version.
                renew_time: Some(MicroTime(Timestamp::now())),
                ..LeaseSpec::default()
            }),
        };
        let (leases, params) = (self.leases(), PostParams::default());
        match exists {
            true => leases.replace(LEASE, &params, &lease).await.map_err(failure)?,
            false => leases.create(&params, &lease).await.map_err(failure)?,
        };
        Ok(())
    }

    fn leases(&self) -> Api<Lease> {
        Api::namespaced(self.client.clone(), NAMESPACE)
    }
}
