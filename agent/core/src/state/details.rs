//! Reports what leads need to know of components, beside their health, to move them without harm.

use std::collections::BTreeMap;

use qonnect_schema::ComponentRef;
use qonnect_schema::api::{ComponentDetails, Details};
use qonnect_schema::documents::details::Observed;
use qonnect_schema::documents::offers::Offers;
use qonnect_schema::features::{Feature, Features};
use qonnect_schema::folder::Owner;

use super::State;
use super::ports::is_followed;
use super::tracked::Tracked;
use crate::facts::offers::Discovery;

impl State {
    /// Returns the details of all components that have any, and the claims that no component needs any more. The
    /// reporter adds those of nodes.
    pub fn details(&self) -> Details {
        let mut components: BTreeMap<ComponentRef, ComponentDetails> = BTreeMap::new();
        for desired in self.wanted_objects() {
            let id = &desired.id;
            let tracked = self.objects.get(id);
            let scaled_by_others =
                || self.is_autoscaled(id) || tracked.server_fields.iter().any(|one| one == "/spec/replicas");
            let replicas =
                tracked.live.as_ref().and_then(|live| live.replicas).filter(|_| scaled_by_others());
            let succeeded = self.completion.succeeded().get(id).filter(|_| self.completion.has_succeeded(id));
            let lacks_address = tracked.live.as_ref().is_some_and(|live| {
                live.lacks_address || (is_followed(desired, live) && !self.ports.are_open(&desired.owner))
            });
            let addresses = tracked.live.as_ref().map_or(&[][..], |live| &live.addresses);
            if replicas.is_none() && succeeded.is_none() && !lacks_address && addresses.is_empty() {
                continue;
            }
            let details = components.entry(desired.owner.to_ref()).or_default();
            if let Some(replicas) = replicas {
                details.scaled.insert(id.short(), replicas);
            }
            if let Some(run) = succeeded {
                details.succeeded.insert(id.name.clone(), run.clone());
            }
            if lacks_address {
                details.without_address.push(format!("{} {}", id.kind, id.name));
            }
            details.addresses.extend(addresses.iter().cloned());
        }
        for (owner, id) in self.closing_routes() {
            let details = components.entry(owner.to_ref()).or_default();
            details.without_address.push(format!("{} {}", id.kind, id.name));
        }
        Details {
            features: match self.routes_elsewhere {
                true => Features::ours(),
                false => Features::ours().without(Feature::EndpointSlices),
            },
            components,
            kept_claims: self.kept_claims().into_values().collect(),
            refused_node_ports: self.refused_node_ports.clone(),
            observed: self.observed(),
            cluster_id: self.cluster_id.clone(),
            ..Details::default()
        }
    }

    /// Returns the kinds of the cluster, and which applications may write them.
    pub fn offers(&self, discovery: &Discovery) -> Offers {
        // People grant further rights to the accounts that they name.
        let trusted = self.accounts.trusted.iter().chain(self.accounts.applications.keys());
        discovery.offers(&self.allowed, trusted.cloned().collect())
    }

    /// Returns what manifests do not show of each component; `None` while that is unknown.
    fn observed(&self) -> Option<BTreeMap<ComponentRef, Observed>> {
        if !self.knows_usage() || (self.release.is_none() && !self.inventory.is_empty()) {
            return None;
        }
        let mut all = self.usage.found.observed.clone();
        for desired in self.wanted_objects() {
            if desired.id.is_cron_job() && self.live(&desired.id).is_none_or(|live| live.runs_job) {
                all.entry(desired.owner.clone()).or_default().cron_jobs.insert(desired.id.name.clone());
            }
            // An object that cannot be applied has no conditions either, so a move does not wait for those of its new copy.
            let Tracked { live, failure, .. } = self.objects.get(&desired.id);
            if desired.id.is_custom() && live.is_none() && failure.is_some() {
                all.entry(desired.owner.clone()).or_default().without_status.insert(desired.id.short());
            }
            if super::lease::outlives(desired) {
                all.entry(desired.owner.clone()).or_default().outlives_lease = true;
            }
            if let Some(live) = self.live(&desired.id).filter(|live| live.runs_job || live.lacks_status) {
                let observed = all.entry(desired.owner.clone()).or_default();
                observed.runs_job |= live.runs_job;
                observed.without_status.extend(live.lacks_status.then(|| desired.id.short()));
            }
        }
        let held =
            self.inventory.owners().flat_map(|(owner, held)| held.objects.keys().map(move |id| (id, owner)));
        for (id, user) in held.chain(self.leftovers().map(|(id, retained, _)| (id, &retained.owner))) {
            let has_data = all.get(user).is_some_and(|observed| !observed.data.is_empty());
            let is_needed = |operator: &&Owner| {
                operator.application != user.application || (has_data && *operator != user)
            };
            for operator in self.custom.operators(id).filter(is_needed) {
                all.entry(operator.clone()).or_default().operates.insert(user.to_ref());
            }
        }
        Some(all.into_iter().map(|(owner, observed)| (owner.to_ref(), observed)).collect())
    }
}
