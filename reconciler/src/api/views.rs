//! Makes the lists for readers, from the Knowledge Base and the revision in effect.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use qonnect_core::knowledge::{Knowledge, Running};
use qonnect_core::placement::CurrentMaintenance;
use qonnect_core::ties::Ties;
use qonnect_core::{addresses, audit, broken, node_ports};
use qonnect_schema::api::{
    AddressView, ApplicationView, ClusterView, Decision, Event, LeftClaim, NodeView, PlacementView,
    RevisionRecord, Sample, StateHash,
};
use qonnect_schema::documents::cluster::DeclaredNode;
use qonnect_schema::documents::placement::{Candidate, ComponentPlacement, Filter, Score};
use qonnect_schema::documents::snapshot::{Brake, ClusterState, ComponentStatus, Health, Node, Resources};
use qonnect_schema::revision::{ApplicationSource, Revision};
use qonnect_schema::{ClusterSpec, layout};

pub(super) fn clusters(knowledge: &Knowledge, revision: Option<&Revision>) -> Vec<ClusterView> {
    let waiting = waiting(knowledge, revision);
    let mut ready: BTreeMap<&str, u32> = BTreeMap::new();
    for ((cluster, ..), status) in statuses(knowledge, revision) {
        *ready.entry(cluster).or_default() += u32::from(status.health == Health::Ready);
    }
    let unknown = ClusterState::default();
    let under_way = revision.map(|revision| CurrentMaintenance::at(knowledge.now, &revision.fleet));
    let view = |name: &str| {
        let spec = spec(revision, name);
        let cluster = revision.and_then(|revision| revision.clusters.get(name));
        let state = knowledge.clusters.get(name).map_or(&unknown, |state| state);
        let nodes = nodes_of(spec, state);
        ClusterView {
            name: name.into(),
            tier: spec.map(|spec| spec.tier.clone()).unwrap_or_default(),
            region: spec.and_then(|spec| spec.region.clone()),
            status: state.status,
            since: state.since,
            cordon: spec.is_some_and(|spec| spec.cordon || spec.drain || spec.fenced),
            fenced: spec.is_some_and(|spec| spec.fenced),
            maintenance: under_way.as_ref().zip(cluster).and_then(|(all, cluster)| all.until(cluster)),
            nodes: u32::try_from(nodes.len()).unwrap_or(u32::MAX),
            capacity: {
                let open = nodes.iter().filter(|node| taints(knowledge, name, &node.name).is_empty());
                open.map(free).fold(Resources::default(), |sum, one| sum.plus(&one))
            },
            components: count(state.components.iter()),
            components_ready: match state.stale() {
                None => ready.get(name).copied().unwrap_or(0),
                Some(_) => 0,
            },
            wanted: knowledge.releases.get(name).cloned(),
            applied: state.release.clone(),
            stalled: knowledge.stalled.get(name).cloned().unwrap_or_default(),
            agent_version: state.agent_version.clone(),
            kubernetes_version: state.kubernetes_version.clone(),
            waits: waiting.get(name).cloned().unwrap_or_default(),
        }
    };
    names(knowledge, revision).into_iter().map(view).collect()
}

pub(super) fn nodes(knowledge: &Knowledge, revision: Option<&Revision>) -> Vec<NodeView> {
    let unknown = ClusterState::default();
    let nodes = |cluster: &str| {
        let state = knowledge.clusters.get(cluster).map_or(&unknown, |state| state);
        let view = |node: Node| {
            let usage = state.measured.usage.get(&node.name).copied();
            let taints = taints(knowledge, cluster, &node.name).to_vec();
            NodeView { cluster: cluster.into(), reported: state.nodes.is_some(), node, usage, taints }
        };
        nodes_of(spec(revision, cluster), state).into_iter().map(view).collect::<Vec<_>>()
    };
    names(knowledge, revision).into_iter().flat_map(nodes).collect()
}

pub(super) fn applications(knowledge: &Knowledge, revision: Option<&Revision>) -> Vec<ApplicationView> {
    let Some(revision) = revision else { return Vec::new() };
    let statuses = statuses(knowledge, Some(revision));
    let view = |(name, source): (&String, &std::sync::Arc<ApplicationSource>)| {
        let spec = &source.application.spec;
        let placement = knowledge.placements.get(name);
        let placed = || placement.into_iter().flat_map(|placement| &placement.spec.components);
        // A component on several clusters has the health of its worst part.
        let health = |component: &str| {
            let parts = placed().filter(|(part, _)| layout::whole(part) == component);
            let health = |(part, placed): (&String, &ComponentPlacement)| {
                let status = statuses.get(&(placed.cluster.as_deref()?, name.as_str(), part.as_str()));
                // The cluster has not reported the component yet, so it is still being rolled out.
                Some(status.map_or(Health::Reconciling, |status| status.health))
            };
            parts.filter_map(health).max()
        };
        let stale = |component: &str| {
            let parts = placed().filter(|(part, _)| layout::whole(part) == component);
            parts.filter_map(|(part, _)| knowledge.running(name, part).silent_since).min()
        };
        let shared = placed().flat_map(|(_, placed)| {
            let of = |owner| Some(statuses.get(&(placed.cluster.as_deref()?, name.as_str(), owner))?.health);
            [layout::SHARED, layout::SERVICES].into_iter().filter_map(of).collect::<Vec<_>>()
        });
        let components = spec.components.iter().filter_map(|component| health(&component.name));
        let healths: Vec<_> = components.chain(shared).collect();
        let ready = |component: &str| health(component) == Some(Health::Ready) && stale(component).is_none();
        ApplicationView {
            name: name.clone(),
            namespace: source.namespace().into(),
            objectives: spec.objectives,
            components: count(spec.components.iter()),
            components_ready: count(spec.components.iter().filter(|component| ready(&component.name))),
            stale: spec.components.iter().filter_map(|component| stale(&component.name)).min(),
            health: healths.iter().max().copied(),
            commit: source.commit.clone(),
            held: source.commit != revision.commit,
            suspended: spec.suspend,
            ran_before: knowledge.ran_before(name).cloned().unwrap_or_default(),
        }
    };
    revision.applications.iter().map(view).collect()
}

pub(super) fn placements(knowledge: &Knowledge, revision: Option<&Revision>) -> Vec<PlacementView> {
    placements_with(knowledge, revision, |placed| (placed.score.clone(), placed.others.clone()))
}

/// Returns the placements with the sums of their scores only.
pub(super) fn short_placements(knowledge: &Knowledge, revision: Option<&Revision>) -> Vec<PlacementView> {
    placements_with(knowledge, revision, |placed| {
        let total = placed.score.as_ref().map(|score| score.total);
        (total.map(|total| Score { total, terms: Vec::new() }), Vec::new())
    })
}

fn placements_with(
    knowledge: &Knowledge,
    revision: Option<&Revision>,
    reasons: fn(&ComponentPlacement) -> (Option<Score>, Vec<Candidate>),
) -> Vec<PlacementView> {
    let statuses = statuses(knowledge, revision);
    let mut views = Vec::new();
    for (application, placement) in &*knowledge.placements {
        let source = revision.and_then(|revision| revision.applications.get(application));
        let chosen = placement.node_ports();
        for (component, placed) in &placement.spec.components {
            let data =
                source.map(|source| Ties::Knowledge(knowledge).data(source, component)).unwrap_or_default();
            let node_ports = source.and_then(|source| {
                let components = &source.application.spec.components;
                let whole = components.iter().find(|one| one.name == layout::whole(component));
                let manifests = source.manifests_of(layout::whole(component));
                whole.map(|whole| node_ports::numbers(whole, manifests, &chosen))
            });
            let status = placed
                .cluster
                .as_deref()
                .and_then(|cluster| statuses.get(&(cluster, application.as_str(), component.as_str())));
            let Running { cluster, moving, arrived, stranded, silent_since, waiting_move } =
                knowledge.running(application, component);
            let (score, others) = reasons(placed);
            views.push(PlacementView {
                application: application.clone(),
                component: component.clone(),
                cluster,
                moving,
                arrived,
                stranded,
                status: status.map(|status| ComponentStatus::clone(status)),
                stale: status.and(silent_since),
                score,
                others,
                revision: placement.spec.revision.clone(),
                waits: if data.is_empty() { None } else { refusal(placed) },
                data,
                node_ports: node_ports.unwrap_or_default(),
                waiting_move,
            });
        }
    }
    views
}

pub(super) fn addresses(knowledge: &Knowledge, revision: Option<&Revision>) -> Vec<AddressView> {
    revision.map(|revision| addresses::addresses(knowledge, revision)).unwrap_or_default()
}

pub(super) fn claims(knowledge: &Knowledge, _: Option<&Revision>) -> Vec<LeftClaim> {
    let left = knowledge.details.iter().flat_map(|(cluster, details)| {
        let deleting = knowledge.delete_claims.get(cluster);
        details.kept_claims.iter().map(move |claim| LeftClaim {
            cluster: cluster.clone(),
            claim: claim.clone(),
            deleting: deleting.is_some_and(|deleting| deleting.contains(&claim.uid)),
        })
    });
    left.collect()
}

pub(super) fn samples(knowledge: &Knowledge, _: Option<&Revision>) -> Vec<Sample> {
    knowledge.samples().collect()
}

pub(super) fn revisions(knowledge: &Knowledge, _: Option<&Revision>) -> Vec<RevisionRecord> {
    knowledge.revisions.iter().map(|record| RevisionRecord::clone(record)).collect()
}

pub(super) fn hashes(knowledge: &Knowledge, _: Option<&Revision>) -> Vec<StateHash> {
    knowledge.hashes().map(|(index, hash)| StateHash { index: *index, hash: hash.clone() }).collect()
}

pub(super) fn decisions(knowledge: &Knowledge, _: Option<&Revision>) -> Vec<Decision> {
    audit::decisions(knowledge)
}

pub(super) fn brakes(knowledge: &Knowledge, _: Option<&Revision>) -> Vec<Brake> {
    knowledge.brake.iter().map(|brake| Brake::clone(brake)).collect()
}

pub(super) fn events(knowledge: &Knowledge, _: Option<&Revision>) -> Vec<Event> {
    knowledge.events.iter().map(|event| Event::clone(event)).collect()
}

/// The status of each component, by cluster, application and component.
type Statuses<'a> = BTreeMap<(&'a str, &'a str, &'a str), Cow<'a, ComponentStatus>>;

/// Returns the statuses that readers get: as reported, but a caller whose route is broken is Stalled.
pub(super) fn statuses<'a>(knowledge: &'a Knowledge, revision: Option<&Revision>) -> Statuses<'a> {
    let mut statuses = Statuses::new();
    for (cluster, state) in &*knowledge.clusters {
        for status in &state.components {
            statuses.insert((cluster, &status.application, &status.component), Cow::Borrowed(status));
        }
    }
    for caller in revision.map(|revision| broken::callers(knowledge, revision)).unwrap_or_default() {
        let ComponentStatus { application, component, .. } = caller.reported;
        statuses
            .insert((caller.cluster, application.as_str(), component.as_str()), Cow::Owned(caller.status()));
    }
    statuses
}

/// Returns why a component may not run on its cluster, if the last plan found such a reason in the documents and does not move it.
///
/// Other reasons, such as a lost cluster, pass by themselves, and a published placement may outlast them.
fn refusal(placed: &ComponentPlacement) -> Option<String> {
    let own = placed.others.iter().find(|other| Some(&other.cluster) == placed.cluster.as_ref())?;
    let refused =
        own.refused.as_ref().filter(|refused| placed.moving.is_none() && refused.filter <= Filter::Cordon)?;
    Some(format!("{} {}", own.cluster, refused.message))
}

/// Returns the components with data that should leave their cluster but wait for a person, by cluster.
fn waiting<'a>(knowledge: &'a Knowledge, revision: Option<&Revision>) -> BTreeMap<&'a str, Vec<String>> {
    let mut waiting: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    for (application, placement) in &*knowledge.placements {
        let source = revision.and_then(|revision| revision.applications.get(application));
        let refused = placement.spec.components.iter().filter(|(_, placed)| refusal(placed).is_some());
        for (component, placed) in refused {
            let has_data =
                source.is_some_and(|source| !Ties::Knowledge(knowledge).data(source, component).is_empty());
            if let Some(cluster) = placed.cluster.as_deref().filter(|_| has_data) {
                waiting.entry(cluster).or_default().push(format!("{application}/{component}"));
            }
        }
    }
    waiting
}

/// Returns the clusters of the fleet, and those that still report although they were removed from it.
fn names<'a>(knowledge: &'a Knowledge, revision: Option<&'a Revision>) -> BTreeSet<&'a str> {
    let fleet = revision.into_iter().flat_map(|revision| revision.clusters.keys());
    fleet.chain(knowledge.clusters.keys()).map(String::as_str).collect()
}

fn spec<'a>(revision: Option<&'a Revision>, cluster: &str) -> Option<&'a ClusterSpec> {
    Some(&revision?.clusters.get(cluster)?.spec)
}

/// Returns the nodes that the agent reported, or those that the cluster document declares if there is no report yet.
fn nodes_of(spec: Option<&ClusterSpec>, state: &ClusterState) -> Vec<Node> {
    match &state.nodes {
        Some(nodes) => nodes.clone(),
        None => spec.into_iter().flat_map(|spec| &spec.nodes).flat_map(DeclaredNode::nodes).collect(),
    }
}

/// Returns the taints of a node, as far as its agent reports them.
fn taints<'a>(knowledge: &'a Knowledge, cluster: &str, node: &str) -> &'a [String] {
    let details = knowledge.details.get(cluster).and_then(|details| details.nodes.as_ref()?.get(node));
    details.map_or(&[], |details| &details.taints)
}

/// Returns the resources of a node that other workloads do not request; none if the node accepts no pods.
fn free(node: &Node) -> Resources {
    match node.ready && !node.unschedulable && node.real_pressures().next().is_none() {
        true => node.allocatable.minus(&node.foreign),
        false => Resources::default(),
    }
}

fn count(items: impl Iterator) -> u32 {
    u32::try_from(items.count()).unwrap_or(u32::MAX)
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use jiff::Timestamp;
    use qonnect_schema::documents::placement::PlacementSpec;
    use qonnect_schema::documents::snapshot::ClusterStatus;
    use qonnect_schema::routes::ROUTE_BROKEN;
    use qonnect_schema::{Application, ApplicationSpec, Placement};
    use serde_json::json;

    use super::*;

    /// Returns a Knowledge Base with one cluster in this status, whose last report has one ready component.
    fn knowledge(status: ClusterStatus) -> Knowledge {
        let web = json!({
            "application": "shop", "component": "web", "generation": 1, "health": "Ready", "objects": 1,
        });
        let state = ClusterState {
            status,
            since: Timestamp::UNIX_EPOCH,
            components: vec![serde_json::from_value(web).unwrap()],
            ..Default::default()
        };
        let placed = ComponentPlacement { cluster: Some("fog".into()), ..Default::default() };
        let spec = PlacementSpec { components: [("web".into(), placed)].into(), ..Default::default() };
        let mut knowledge = Knowledge::default();
        knowledge.clusters = Arc::new([("fog".into(), Arc::new(state))].into());
        knowledge.placements = Arc::new([("shop".into(), Arc::new(Placement::new("shop", spec)))].into());
        knowledge
    }

    fn revision() -> Revision {
        let component = json!({"name": "web", "manifests": ["web.yaml"]});
        let components = vec![serde_json::from_value(component).unwrap()];
        let application = Application::new("shop", ApplicationSpec { components, ..Default::default() });
        let source = ApplicationSource { commit: "c".into(), application, manifests: Arc::default() };
        Revision {
            commit: "c".into(),
            time: Timestamp::UNIX_EPOCH,
            fleet: Default::default(),
            clusters: BTreeMap::new(),
            signals: BTreeMap::new(),
            tenants: Default::default(),
            held: Default::default(),
            applications: [("shop".into(), Arc::new(source))].into(),
        }
    }

    #[test]
    fn reports_of_a_silent_cluster_are_stale_and_never_counted_as_ready() {
        let revision = revision();
        for (status, stale) in [
            (ClusterStatus::Ready, None),
            (ClusterStatus::Suspect, Some(Timestamp::UNIX_EPOCH)),
            (ClusterStatus::Lost, Some(Timestamp::UNIX_EPOCH)),
        ] {
            let knowledge = knowledge(status);
            let ready = u32::from(stale.is_none());
            let cluster = &clusters(&knowledge, Some(&revision))[0];
            assert_eq!((cluster.components_ready, cluster.components), (ready, 1), "{status:?}");
            let application = &applications(&knowledge, Some(&revision))[0];
            assert_eq!((application.components_ready, application.stale), (ready, stale), "{status:?}");
            let placement = &placements(&knowledge, Some(&revision))[0];
            assert_eq!(placement.stale, stale, "{status:?}");
            assert_eq!(placement.status.as_ref().unwrap().health, Health::Ready, "the last report is kept");
        }
    }

    #[test]
    fn a_caller_whose_route_is_broken_is_not_counted_as_ready_on_its_cluster() {
        let mut revision = revision();
        let components = json!([
            {"name": "web", "manifests": ["web.yaml"], "dependsOn": [{"component": "db"}]},
            {"name": "db", "manifests": ["db.yaml"], "expose": ["db"]},
        ]);
        let shop = Arc::make_mut(revision.applications.get_mut("shop").unwrap());
        shop.application.spec.components = serde_json::from_value(components).unwrap();
        let mut knowledge = knowledge(ClusterStatus::Ready);
        let placement = Arc::make_mut(Arc::make_mut(&mut knowledge.placements).get_mut("shop").unwrap());
        let elsewhere = ComponentPlacement { cluster: Some("edge".into()), ..Default::default() };
        placement.spec.components.insert("db".into(), elsewhere);
        let fog = Arc::make_mut(Arc::make_mut(&mut knowledge.clusters).get_mut("fog").unwrap());
        let (component, reason) = (layout::SERVICES.into(), ROUTE_BROKEN.into());
        let routes = ComponentStatus { component, reason, ..fog.components[0].clone() };
        fog.components.push(routes);
        let cluster = &clusters(&knowledge, Some(&revision))[0];
        assert_eq!((cluster.components_ready, cluster.components), (1, 2));
    }

    #[test]
    fn only_a_refusal_by_documents_asks_a_person_to_move_data() {
        let advice = |filter: &str| {
            let own = json!({"cluster": "a", "refused": {"filter": filter, "message": "refuses"}});
            refusal(&serde_json::from_value(json!({"cluster": "a", "others": [own]})).unwrap())
        };
        assert_eq!(["cordon", "lease", "capacity"].map(advice), [Some("a refuses".into()), None, None]);
    }
}
