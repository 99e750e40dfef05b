//! The filters for what a cluster offers beside its nodes: kinds, classes, and room in the quotas of namespaces.
//!
//! *Guarantees:* What is unknown refuses nothing. A component has to leave only if its agent reports that it cannot start.

use qonnect_schema::ComponentRef;
use qonnect_schema::documents::offers::{ClassKind, Offers, Quota};
use qonnect_schema::documents::placement::{Filter, Refusal};

use super::Problem;
use crate::placement::fleet::needs::Need;
use crate::placement::ids::{ClusterId, ComponentId};

/// What a cluster lacks for a component.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Lack<'a> {
    Need(&'a Need),
    /// The account of the application may not write a kind.
    Restricted {
        kind: &'a str,
        application: &'a str,
    },
    /// The configuration of the agent does not allow a kind.
    Forbidden {
        kind: &'a str,
    },
    /// The components of the application would use more of something than the quota of a namespace leaves them.
    Quota {
        namespace: &'a str,
        name: &'a str,
        wanted: u64,
        left: u64,
    },
}

impl Problem {
    /// Returns the first thing that a cluster lacks for a component, whatever else is planned.
    pub(crate) fn lack(&self, id: ComponentId, cluster: ClusterId) -> Option<Lack<'_>> {
        let offers = self.clusters[cluster].offers.as_deref()?;
        let component = &self.components[id];
        let may_stay = match component.home == Some(cluster) {
            true => !self.is_stuck(id, cluster),
            false => component.leaving == Some(cluster) && self.is_ready(id, cluster),
        };
        if may_stay {
            return None;
        }
        // A controller may serve a class that has no object. So what a component does without where it is Ready refuses no other cluster.
        let does_without = |lacks: &dyn Fn(&Offers) -> bool| {
            component.occupied().any(|runs| {
                self.clusters[runs].offers.as_deref().is_some_and(lacks) && self.is_ready(id, runs)
            })
        };
        let need = component.needs.of_others.iter().find(|need| {
            lacks(offers, need)
                && !self.is_brought(need, cluster)
                && (matches!(need, Need::Kind { .. }) || !does_without(&|there: &Offers| lacks(there, need)))
        });
        if let Some(need) = need {
            return Some(Lack::Need(need));
        }
        let application = self.application(id).name.as_str();
        let may_have_more = offers.trusted.contains(application)
            || offers.granted.contains(self.application(id).source.namespace());
        for (group, kind) in &component.needs.writes {
            let kinds = offers.groups.as_ref().and_then(|groups| groups.get(group));
            if kinds.is_some_and(|kinds| kinds.forbidden.contains(kind)) {
                return Some(Lack::Forbidden { kind });
            }
            if !may_have_more && kinds.is_some_and(|kinds| kinds.restricted.contains(kind)) {
                return Some(Lack::Restricted { kind, application });
            }
        }
        self.over_quota(id, cluster, |_| false)
    }

    /// Returns the first quota that has no room for a component beside the others of its application: those that run on the cluster,
    /// and those for which `is_placed` is true.
    pub(crate) fn over_quota(
        &self,
        id: ComponentId,
        cluster: ClusterId,
        is_placed: impl Fn(ComponentId) -> bool,
    ) -> Option<Lack<'_>> {
        let quotas = &self.clusters[cluster].offers.as_deref()?.quotas;
        for (namespace, own) in &self.components[id].needs.uses {
            let Some(quota) = quotas.get(namespace) else { continue };
            let counts = |other: &ComponentId| match self.has_pods_on(*other, cluster) {
                _ if *other == id => true,
                true => !self.is_stuck(*other, cluster),
                false => is_placed(*other),
            };
            let there = self.application(id).components.clone().filter(counts);
            let used: Vec<&Quota> =
                there.filter_map(|one| self.components[one].needs.uses.get(namespace)).collect();
            for (name, left) in quota.iter().filter(|(name, _)| own.get(name) > 0) {
                let wanted = used.iter().map(|used| used.get(name)).fold(0, u64::saturating_add);
                if wanted > left {
                    return Some(Lack::Quota { namespace, name, wanted, left });
                }
            }
        }
        None
    }

    /// Returns whether a cluster reports that nothing of a component runs there, and that it does not get on.
    pub(crate) fn is_stuck(&self, id: ComponentId, cluster: ClusterId) -> bool {
        let stuck = &self.clusters[cluster].stuck;
        !stuck.is_empty()
            && stuck.contains(&ComponentRef::new(&self.application(id).name, &self.spec(id).name))
    }

    /// Returns what an application brings for others.
    pub(crate) fn brought_by(&self, application: &str) -> impl Iterator<Item = &Need> {
        let components =
            self.names.get(application).into_iter().flat_map(|id| self.applications[*id].components.clone());
        components.flat_map(|id| &self.components[id].brings)
    }

    /// Returns whether a component that is on a cluster brings something.
    fn is_brought(&self, need: &Need, cluster: ClusterId) -> bool {
        self.bringers.iter().flat_map(|id| self.applications[*id].components.clone()).any(|id| {
            let component = &self.components[id];
            component.home == Some(cluster) && component.brings.contains(need) && !self.is_stuck(id, cluster)
        })
    }
}

fn lacks(offers: &Offers, need: &Need) -> bool {
    match need {
        Need::Kind { group, kind } => offers
            .groups
            .as_ref()
            .is_some_and(|groups| !groups.get(group).is_some_and(|kinds| kinds.may_serve(kind))),
        Need::Class(kind, name) => offers.classes(*kind).is_some_and(|classes| !classes.names.contains(name)),
        // A cluster without any class may have volumes that people made.
        Need::DefaultStorageClass => offers
            .classes(ClassKind::Storage)
            .is_some_and(|classes| classes.default.is_none() && !classes.names.is_empty()),
    }
}

impl Lack<'_> {
    /// Returns the filter and the message for people. [`qonnect_schema::formats::v1::read_filters`] knows how the messages begin.
    pub(crate) fn refusal(&self) -> Refusal {
        let (filter, message) = match *self {
            Self::Need(Need::Kind { group, kind }) => (
                Filter::Kind,
                format!("has no kind {kind}.{group}: install its definition or its operator there"),
            ),
            Self::Restricted { kind, application } => (
                Filter::Kind,
                format!(
                    "has no kind {kind} that {application} may write: add a rule for it to the ClusterRole `qonnect-application`, \
                     or, if the application manages the cluster, trust it by `qonnect upgrade --image IMAGE --trust {application}` \
                     or `applications.trusted` of the agent's chart"
                ),
            ),
            Self::Forbidden { kind } => {
                (Filter::Kind, format!("has no kind {kind} in `allow.kinds` of its agent: add it there"))
            }
            Self::Need(Need::Class(kind, name)) => (
                Filter::Class,
                format!("has no {} {name}: create it there, or name another class", kind.kind()),
            ),
            Self::Need(Need::DefaultStorageClass) => (
                Filter::Class,
                "has no default StorageClass: mark one there, or write `storageClassName`".to_owned(),
            ),
            Self::Quota { namespace, name, wanted, left } => {
                let [wanted, left] = [wanted, left].map(|amount| Quota::text(name, amount));
                let message = format!(
                    "has a ResourceQuota in {namespace} that leaves {left} of {name}, and the application needs {wanted} there: \
                     raise the quota, or ask for less"
                );
                (Filter::Quota, message)
            }
        };
        Refusal { filter, message }
    }
}
