//! Checks that the applications of a tenant request no more than its quota.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::application::Read;
use super::findings::{Findings, Origin};
use super::fleet::Declared;
use crate::layout;
use crate::revision::quota::{self, Demand};

/// Reports the applications that exceed the quota of their tenant, or whose pods it cannot count. One commit does not tell what runs, so
/// the first ones by name get their share first.
pub(super) fn check(applications: &BTreeMap<String, Arc<Read>>, fleet: &Declared, findings: &mut Findings) {
    for tenant in fleet.tenants.values().filter(|tenant| tenant.spec.quota.is_some()) {
        let own = applications.iter().filter(|(name, _)| tenant.has_application(name));
        for (name, read) in own.clone() {
            let file = layout::application(name);
            let origin = Origin::document(&file, Some(name.as_str()));
            for (id, why) in quota::unbounded(tenant, &read.application, &read.manifests, &fleet.clusters) {
                let message = format!(
                    "the quota of the tenant `{}` cannot count the pods of the {} `{}`: {}",
                    tenant.name(),
                    id.kind,
                    id.name,
                    why.reason
                );
                findings.error(origin, quota::UNBOUNDED, "/metadata/name", message).help(why.help);
            }
        }
        let demands = own.map(|(name, read)| Demand {
            application: name.as_str(),
            runs: None,
            wants: quota::requested(&read.application, &read.manifests, &fleet.clusters),
        });
        for (name, message) in quota::admit(tenant, demands.collect()).refused {
            let file = layout::application(&name);
            let origin = Origin::document(&file, Some(name.as_str()));
            findings.error(origin, quota::OVER_QUOTA, "/metadata/name", message).help(quota::HELP);
        }
    }
}
