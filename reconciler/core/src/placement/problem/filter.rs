//! The filters that look at one component and one cluster alone, whatever else is planned.
//!
//! The filters for capacity, latency, limits and the like depend on the other components: see [`solution`](crate::placement::solution).

use jiff::Timestamp;
use qonnect_schema::documents::application::Component;
use qonnect_schema::documents::cluster::{Taint, TaintEffect};
use qonnect_schema::documents::placement::{Filter, Refusal};
use qonnect_schema::documents::snapshot::ClusterStatus;
use qonnect_schema::{PartName, scheduling};

use super::Problem;
use super::bond::Kind;
use super::offers::Lack;
use crate::placement::fleet::cluster::PlannedCluster;
use crate::placement::fleet::labels::{self, FAILS_ON, Requirement, Unmet};
use crate::placement::ids::{ClusterId, ComponentId};
use crate::ties::Caution;

/// The reason why a filter refuses a cluster. [`Refused::refusal`] returns the message for people.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Refused<'a> {
    Tier {
        is: &'a str,
        wanted: &'a [String],
    },
    Selector(Unmet<'a>),
    Taint(&'a Taint),
    Residency {
        is: Option<&'a str>,
        allowed: &'a [String],
    },
    /// Other clusters cannot connect to this one, but call the component.
    OutboundOnly,
    Cordon,
    Drain,
    /// The cluster is in maintenance until this time.
    Maintenance(Timestamp),
    Fenced,
    Silent(ClusterStatus),
    Lacks(Lack<'a>),
    /// The component runs on the cluster `home`, which does not answer. It stays there until that cluster is lost.
    Pinned {
        home: &'a str,
        status: ClusterStatus,
    },
    /// The component has data on the cluster `home`, and stays there until a person moves it.
    Data {
        home: &'a str,
    },
    /// The component makes no move that only improves something.
    Caution(&'a Caution),
    /// All Jobs of the component have succeeded.
    Finished,
    /// Another part of the component still runs on the cluster, with the same objects.
    OtherPart {
        part: &'a str,
    },
    /// The component did not become Ready on the cluster, and is not tried there again until this time.
    GaveUp(Timestamp),
    /// The component has been Stalled on the cluster, or without a node, for too long.
    Fails,
}

/// The requirements of a component for its cluster, from the documents.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Requirements<'a> {
    pub(crate) component: &'a Component,
    /// The regions that its application must stay in; empty for all.
    pub(crate) residency: &'a [String],
    /// True if components call it that may run on other clusters.
    pub(crate) called: bool,
}

impl<'a> Requirements<'a> {
    pub(crate) fn of(problem: &'a Problem, component: ComponentId) -> Self {
        let residency = &problem.application(component).source.application.spec.constraints.regions;
        let together = |other: ComponentId| {
            let bonds = problem.components[component].bonds.iter();
            bonds.filter(|bond| bond.kind == Kind::Together).any(|bond| bond.other == other)
        };
        let mut calls = problem.components[component].calls.iter().filter(|call| !call.outgoing);
        let component = problem.spec(component);
        // Callers of a divided component use the part on their own cluster, if there is one.
        let is_whole = PartName::parse(&component.name).part.is_none();
        let called = is_whole && calls.any(|call| !together(call.other));
        Self { component, residency, called }
    }

    /// Returns the first filter that refuses a cluster, in the order of [`Filter`] from `Tier` to `Lease`. `runs` tells whether the component
    /// already runs there.
    pub(crate) fn refused(self, cluster: &'a PlannedCluster, runs: bool) -> Option<Refused<'a>> {
        let Self { component, residency, called } = self;
        let spec = &cluster.document.spec;
        let region = spec.region.as_deref();
        let lies_in = |regions: &[String]| {
            regions.is_empty() || regions.iter().any(|name| Some(name.as_str()) == region)
        };

        if !component.tiers.is_empty() && !component.tiers.contains(&spec.tier) {
            return Some(Refused::Tier { is: &spec.tier, wanted: &component.tiers });
        }
        if let Some(unmet) = labels::unmet(&component.cluster_selector, &cluster.document) {
            return Some(match unmet.requirement {
                Requirement::Expression(one) if one.key == FAILS_ON => Refused::Fails,
                _ => Refused::Selector(unmet),
            });
        }
        let binds = |taint: &&Taint| !runs || taint.effect == TaintEffect::NoExecute;
        let tolerated = |taint: &&Taint| scheduling::tolerates(&component.tolerations, taint);
        if let Some(taint) = spec.taints.iter().filter(binds).find(|taint| !tolerated(taint)) {
            return Some(Refused::Taint(taint));
        }
        if let Some(allowed) =
            [component.regions.as_slice(), residency].into_iter().find(|regions| !lies_in(regions))
        {
            return Some(Refused::Residency { is: region, allowed });
        }
        if cluster.is_closed && called && !runs {
            return Some(Refused::OutboundOnly);
        }
        if spec.fenced {
            return Some(Refused::Fenced);
        }
        if spec.drain {
            return Some(Refused::Drain);
        }
        if let Some(until) = cluster.maintenance {
            return Some(Refused::Maintenance(until));
        }
        if !runs && spec.cordon {
            return Some(Refused::Cordon);
        }
        match cluster.status {
            ClusterStatus::Lost => Some(Refused::Silent(cluster.status)),
            ClusterStatus::Suspect if !runs => Some(Refused::Silent(cluster.status)),
            ClusterStatus::Unknown | ClusterStatus::Ready | ClusterStatus::Suspect => None,
        }
    }
}

/// Returns the first filter that refuses a cluster to a component, given where the component runs.
pub(crate) fn refused(problem: &Problem, id: ComponentId, cluster: ClusterId) -> Option<Refused<'_>> {
    if let Some(refused) = refused_there(problem, id, cluster) {
        return Some(refused);
    }
    let component = &problem.components[id];
    let elsewhere = component.home != Some(cluster);
    if component.bound && elsewhere {
        if component.is_finished {
            return Some(Refused::Finished);
        }
        let home = component.home.map(|home| &problem.clusters[home].name);
        let home = home.or(component.unknown_home.as_ref());
        return Some(Refused::Data { home: home.map_or("", String::as_str) });
    }
    if let Some(home) = component.home.filter(|_| elsewhere && component.pinned) {
        let home = &problem.clusters[home];
        return Some(
            component
                .caution
                .as_ref()
                .map_or(Refused::Pinned { home: &home.name, status: home.status }, Refused::Caution),
        );
    }
    if let Some(part) = problem.part_on(id, cluster) {
        return Some(Refused::OtherPart { part: &problem.spec(part).name });
    }
    let gave_up = component.gave_up.filter(|(failed, _)| *failed == cluster);
    gave_up.map(|(_, until)| Refused::GaveUp(until))
}

/// Returns whether a component must stay on its cluster because the cluster does not answer. The component stays until the cluster is lost,
/// or until a person makes it leave.
pub(crate) fn is_pinned(problem: &Problem, component: ComponentId, home: ClusterId) -> bool {
    problem.clusters[home].status == ClusterStatus::Suspect
        && refused_there(problem, component, home).is_none()
}

/// Returns the first filter from `Tier` to `Quota` that refuses a cluster to a component.
pub(crate) fn refused_there(
    problem: &Problem,
    component: ComponentId,
    cluster: ClusterId,
) -> Option<Refused<'_>> {
    let runs = problem.components[component].home == Some(cluster);
    let refused = Requirements::of(problem, component).refused(&problem.clusters[cluster], runs);
    refused.or_else(|| problem.lack(component, cluster).map(Refused::Lacks))
}

impl Refused<'_> {
    /// Returns the filter and the message for people.
    pub(crate) fn refusal(&self) -> Refusal {
        let (filter, message) = match self {
            Self::Tier { is, wanted } => {
                (Filter::Tier, format!("wants tier {}, is {is}", wanted.join(" or ")))
            }
            Self::Lacks(lack) => return lack.refusal(),
            Self::Selector(unmet) => (Filter::Selector, unmet.message()),
            Self::Taint(taint) => (Filter::Taint, format!("does not tolerate the taint {taint}")),
            Self::Residency { is, allowed } => {
                let is = is.map_or("has no region".to_owned(), |region| format!("lies in {region}"));
                (Filter::Residency, format!("must stay in {}, {is}", allowed.join(" or ")))
            }
            Self::OutboundOnly => (
                Filter::Outbound,
                "other clusters cannot connect to it, and components there call this one".into(),
            ),
            Self::Cordon => (Filter::Cordon, "is cordoned: nothing new comes here".into()),
            Self::Fenced => (Filter::Cordon, "is fenced: nothing runs here".into()),
            Self::Drain => (Filter::Cordon, "is drained: everything moves away".into()),
            Self::Maintenance(until) => {
                (Filter::Cordon, format!("is worked on until {until}: everything moves away"))
            }
            Self::Silent(ClusterStatus::Lost) => (Filter::Lease, "is Lost: nothing can run here".into()),
            Self::Silent(status) => (Filter::Lease, format!("is {status:?}: nothing new comes here")),
            Self::Data { home } => (Filter::Data, format!("its data is on {home}: only a person moves it")),
            Self::Caution(caution) => {
                (Filter::Caution, format!("it does not move for a better score while {caution}"))
            }
            Self::Finished => (Filter::Finished, "its Jobs have succeeded: there is nothing to move".into()),
            Self::OtherPart { part } => {
                (Filter::Separation, format!("{part}, which has the same objects, has not left it yet"))
            }
            Self::GaveUp(until) => {
                (Filter::Failed, format!("it was not Ready here in time: tried again after {until}"))
            }
            Self::Fails => {
                (Filter::Failed, "it has been Stalled here, or without a node, for too long".into())
            }
            Self::Pinned { home, status } => {
                (Filter::Lease, format!("runs on {home}, which is {status:?}: it stays there for now"))
            }
        };
        Refusal { filter, message }
    }
}

#[cfg(test)]
mod tests {
    use qonnect_schema::documents::placement::{Candidate, ComponentPlacement};

    use super::*;

    #[test]
    fn protective_filters_are_stored_as_colocation_and_read_back() {
        for refused in [Refused::Data { home: "a" }, Refused::Caution(&Caution::RunningJob)] {
            let other = Candidate { cluster: "b".into(), score: None, refused: Some(refused.refusal()) };
            let placement = ComponentPlacement { others: vec![other], ..Default::default() };
            let stored = placement.clone().into_stored();
            assert_eq!(stored.others[0].refused.as_ref().unwrap().filter, Filter::Colocation);
            assert_eq!(ComponentPlacement::from_stored(&stored), placement);
        }
    }
}
