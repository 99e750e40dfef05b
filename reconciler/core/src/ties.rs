//! What ties a component to its cluster, by its manifests, its author's word and the observations of agents.
//!
//! Data allows no move without a person. An unknown kind or a running Job allows no move that only improves something.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use qonnect_schema::documents::details::{Details, Observed};
use qonnect_schema::documents::placement::ComponentPlacement;
use qonnect_schema::documents::snapshot::ClusterStatus;
use qonnect_schema::manifest::ObjectId;
use qonnect_schema::revision::ApplicationSource;
use qonnect_schema::{ComponentRef, SnapshotSpec, kinds, layout, volumes};
use serde_json::Value;

use crate::finished::is_finished;
use crate::knowledge::Knowledge;

/// A reason against moves that only improve something.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Caution {
    UnknownKind(String),
    RunningJob,
    /// It has Jobs or custom resources, and its agent reports neither runs nor claims.
    OlderAgent,
}

impl Caution {
    pub(crate) fn of(snapshot: &SnapshotSpec, source: &ApplicationSource, component: &str) -> Option<Self> {
        let (ties, application) = (Ties::Snapshot(snapshot), source.application.name());
        if let Some(kind) = objects(source, component).find_map(kinds::unknown) {
            return Some(Self::UnknownKind(kind));
        }
        let state = snapshot.clusters.get(ties.home(application, component)?)?;
        if !state.has_older_agent() {
            return state.details.observed(application, component)?.runs_job.then_some(Self::RunningJob);
        }
        let finished = snapshot.finished.get(application);
        let unfinished = objects(source, component)
            .filter(|object| !finished.is_some_and(|finished| is_finished(finished, component, object)));
        unfinished
            .filter_map(ObjectId::of)
            .any(|id| id.group == "batch" || id.is_custom())
            .then_some(Self::OlderAgent)
    }
}

impl fmt::Display for Caution {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::UnknownKind(kind) => write!(f, "the kind {kind} is unknown"),
            Self::OlderAgent => f.write_str("its agent is too old to report Jobs and claims; upgrade it"),
            Self::RunningJob => f.write_str("one of its Jobs is running"),
        }
    }
}

/// The placements and reports of a fleet. Plans read them from a snapshot, and views from the Knowledge Base itself.
#[derive(Debug, Clone, Copy)]
pub enum Ties<'a> {
    Snapshot(&'a SnapshotSpec),
    Knowledge(&'a Knowledge),
}

impl<'a> Ties<'a> {
    /// Returns the names of the data of a component or a part; none if it has no data.
    pub fn data(self, source: &ApplicationSource, component: &str) -> Vec<String> {
        let users =
            self.users_of(source, component).into_iter().map(|user| format!("custom resources of {user}"));
        self.own_data(source, component).into_iter().chain(users).collect()
    }

    /// Returns the data that stays behind when a component leaves.
    pub(crate) fn own_data(self, source: &ApplicationSource, component: &str) -> Vec<String> {
        let declared = source.component(component).and_then(|component| component.declares_data());
        let application = source.application.name();
        let mut data = BTreeSet::new();
        for owner in [component, layout::SHARED] {
            let mut shown = volumes::data(source.objects(owner));
            if let Some(unbound) = self.unbound(application, component, owner) {
                for claim in source.claims(owner) {
                    if unbound.iter().any(|name| claim.is(name)) {
                        shown.remove(&claim.to_string());
                    }
                }
            }
            data.append(&mut shown);
        }
        for (_, observed) in self.observed(application, component) {
            // A bound claim is always data. It is left out only if it is listed already.
            let mut claims = source.claims(component);
            claims.retain(|claim| data.contains(&claim.to_string()));
            data.extend(
                observed.data.iter().filter(|name| !claims.iter().any(|claim| claim.is(name))).cloned(),
            );
        }
        match declared {
            Some(false) => data.clear(),
            Some(true) if data.is_empty() => drop(data.insert("declared by `data`".into())),
            Some(true) | None => {}
        }
        data.into_iter().collect()
    }

    /// Returns the components that need this one as their operator.
    pub(crate) fn users_of(self, source: &ApplicationSource, component: &str) -> BTreeSet<&'a ComponentRef> {
        let observed = self.observed(source.application.name(), component);
        observed.flat_map(|(cluster, observed)| self.users(cluster, observed)).collect()
    }

    pub(crate) fn has_data(self, source: &ApplicationSource, component: &str) -> bool {
        !self.data(source, component).is_empty()
    }

    /// Returns the components that need an operator on a cluster. Those that have failed over do not.
    pub(crate) fn users(
        self,
        cluster: &'a str,
        observed: &'a Observed,
    ) -> impl Iterator<Item = &'a ComponentRef> {
        let is_lost = self.report(cluster).is_some_and(|(status, _)| status == ClusterStatus::Lost);
        observed.operates.iter().filter(move |user| {
            let (application, component) = user.parts();
            let mut placed = self.placements(application).into_iter().flatten();
            !is_lost
                || placed.any(|(name, placed)| {
                    (name == component || component == layout::SHARED)
                        && placed.cluster.as_deref() == Some(cluster)
                })
        })
    }

    /// Returns what was observed of a component, and of the shared objects beside it.
    fn observed(self, application: &str, component: &str) -> impl Iterator<Item = (&'a str, &'a Observed)> {
        let home = self.home(application, component);
        [component, layout::SHARED]
            .into_iter()
            .filter_map(move |name| Some((home?, self.report(home?)?.1.observed(application, name)?)))
    }

    /// Returns the claims of `owner` on the cluster of a component, if none was ever bound. A silent cluster may have bound them since.
    fn unbound(self, application: &str, component: &str, owner: &str) -> Option<&'a BTreeSet<String>> {
        let (status, details) = self.report(self.home(application, component)?)?;
        let unstarted = details.unstarted.get(&ComponentRef::new(application, owner))?;
        (status == ClusterStatus::Ready).then_some(&unstarted.unbound)
    }

    /// Returns the cluster of a component; during a move, the one that it is leaving.
    fn home(self, application: &str, component: &str) -> Option<&'a str> {
        let placed = self.placements(application)?.get(component)?;
        placed.moving.as_ref().map(|moving| moving.from.as_str()).or(placed.cluster.as_deref())
    }

    fn placements(self, application: &str) -> Option<&'a BTreeMap<String, ComponentPlacement>> {
        Some(match self {
            Self::Snapshot(snapshot) => &snapshot.placements.get(application)?.spec.components,
            Self::Knowledge(knowledge) => &knowledge.placements.get(application)?.spec.components,
        })
    }

    fn report(self, cluster: &str) -> Option<(ClusterStatus, &'a Details)> {
        match self {
            Self::Snapshot(snapshot) => {
                snapshot.clusters.get(cluster).map(|state| (state.status, &state.details))
            }
            Self::Knowledge(knowledge) => {
                Some((knowledge.clusters.get(cluster)?.status, knowledge.details.get(cluster)?))
            }
        }
    }
}

/// Returns the objects that a move of a component creates anew: its own, and the shared ones.
pub(crate) fn objects<'a>(
    source: &'a ApplicationSource,
    component: &str,
) -> impl Iterator<Item = &'a Value> + use<'a> {
    source.objects(component).chain(source.objects(layout::SHARED))
}
