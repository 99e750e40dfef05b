//! The input of the search: clusters, applications and components, with ids instead of names.
//!
//! A [`Problem`] borrows nothing, so that a [`Planner`](super::Planner) can keep it. [`Problem::add_application`],
//! [`Problem::remove_application`] and [`Problem::update_cluster`] apply a change without looking at the other applications.

pub(super) mod bond;
pub(super) mod call;
pub(super) mod communication;
pub(super) mod component;
pub(super) mod data;
pub(super) mod doubt;
pub(super) mod feasible;
pub(super) mod filter;
pub(super) mod headroom;
pub(super) mod narrow;
pub(super) mod offers;
pub(super) mod parts;
pub(super) mod usage;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use qonnect_schema::documents::application::{Component, Strategy};
use qonnect_schema::documents::fleet::Domain;
use qonnect_schema::documents::snapshot::{ClusterState, Health};
use qonnect_schema::revision::{ApplicationSource, Revision};
use qonnect_schema::{Cluster, FleetSpec, SnapshotSpec, layout};

use crate::connectivity::access::is_closed;
use crate::finished::{Finished, is_finished, is_over};
use crate::placement::fleet::cluster::PlannedCluster;
use crate::placement::fleet::latency::Latencies;
use crate::placement::fleet::limit::{Limits, Usage};
use crate::placement::fleet::maintenance::CurrentMaintenance;
use crate::placement::fleet::needs::{Brought, Needs};
use crate::placement::fleet::nodes::KnownRules;
use crate::placement::fleet::objective::{self, Scales};
use crate::placement::fleet::raw::Raw;
use crate::placement::fleet::requests::{PodGroup, proxies, requests};
use crate::placement::fleet::resources::ExtendedResources;
use crate::placement::ids::{ApplicationId, ClusterId, ComponentId, Id, IdVec, Ids};
use crate::rates::{ClusterRates, CurrentSignals};
use crate::ties::{self, Caution, Ties};
use bond::Topology;
use component::PlannedComponent;
use feasible::FeasibleClusters;

#[derive(Debug, Clone)]
pub(crate) struct Problem {
    pub(crate) fleet: FleetSpec,
    /// The time of the plan, in milliseconds since 1970.
    pub(crate) now: i64,
    pub(crate) clusters: IdVec<ClusterId, PlannedCluster>,
    pub(crate) latencies: Latencies,
    /// All applications. Those that were removed stay until another one with as many components takes their place.
    pub(crate) applications: IdVec<ApplicationId, PlannedApplication>,
    /// The applications that were not removed, by name.
    pub(crate) names: BTreeMap<String, ApplicationId>,
    /// The components of all applications, also of removed ones.
    pub(crate) components: IdVec<ComponentId, PlannedComponent>,
    pub(crate) feasible: FeasibleClusters,
    pub(crate) extended: ExtendedResources,
    /// The rules by which pods choose their nodes.
    pub(crate) rules: KnownRules,
    /// The labels by which components are separated.
    pub(crate) topologies: Vec<Topology>,
    /// For each cluster, the components that it reports Ready, as `(application, component)`.
    ready: IdVec<ClusterId, BTreeSet<(String, String)>>,
    /// The applications that bring kinds or classes.
    bringers: BTreeSet<ApplicationId>,
    /// The ids of removed applications, which new applications with as many components reuse.
    vacant: Vec<ApplicationId>,
    /// The number of applications that must survive the loss of a cluster or region.
    guarded: usize,
    /// The number of clusters that each component with `division: packed` is divided over, if a plan needed more than the minimum.
    /// The key is `(application, component)`.
    pub(crate) grown: BTreeMap<(String, String), usize>,
}

#[derive(Debug, Clone)]
pub(crate) struct PlannedApplication {
    pub(crate) name: String,
    pub(crate) source: Arc<ApplicationSource>,
    /// The source with parts in the place of divided components; `None` if no component is divided.
    pub(crate) divided: Option<Arc<ApplicationSource>>,
    pub(crate) scales: Scales,
    /// Its components, in the order of their names.
    pub(crate) components: Ids<ComponentId>,
    pub(crate) limits: Limits,
    /// The loss that its components must survive.
    pub(crate) guard: Option<Domain>,
}

/// The pods of an application, by component.
type Pods = BTreeMap<String, Vec<PodGroup>>;

impl PlannedApplication {
    pub(crate) fn strategy(&self) -> Strategy {
        self.source.application.spec.strategy
    }

    pub(crate) fn priority(&self) -> i32 {
        self.source.application.spec.priority
    }
}

impl Problem {
    pub(crate) fn new(revision: &Revision, snapshot: &SnapshotSpec) -> Self {
        let signals = CurrentSignals::at(snapshot.now, &revision.signals);
        let fleet = &revision.fleet;
        let documents: Vec<_> = revision.clusters.values().collect();
        let state = |name: &str| snapshot.clusters.get(name);
        let maintenance = CurrentMaintenance::at(snapshot.now, fleet);
        // The requests of all pods decide which extended resources are counted on nodes, so they are read first.
        let mut pods: BTreeMap<&String, Pods> =
            revision.applications.iter().map(|(name, source)| (name, requests(source))).collect();
        let mut extended = ExtendedResources::default();
        let mut rules = KnownRules::default();
        for group in pods.values().flat_map(BTreeMap::values).flatten() {
            extended.add(&group.pod);
            rules.add(&group.rules);
        }
        let info = |cluster: &&Cluster| {
            let state = state(cluster.name());
            let known = (&extended, &rules);
            let closed = is_closed(fleet.connectivity, &revision.clusters, &snapshot.clusters, cluster);
            let rates = ClusterRates::new(fleet, &signals, snapshot, cluster);
            PlannedCluster::new(cluster, &rates, state, &maintenance, known, closed)
        };
        let clusters: IdVec<ClusterId, PlannedCluster> = documents.iter().map(info).collect();
        let mut problem = Self {
            fleet: fleet.clone(),
            now: snapshot.now.as_millisecond(),
            latencies: Latencies::new(&documents, snapshot, &signals, &fleet.defaults),
            feasible: FeasibleClusters::new(&clusters),
            ready: clusters.iter().map(|cluster| ready(state(&cluster.name))).collect(),
            clusters,
            extended,
            rules,
            topologies: Vec::new(),
            applications: IdVec::default(),
            names: BTreeMap::new(),
            components: IdVec::default(),
            bringers: BTreeSet::new(),
            vacant: Vec::new(),
            guarded: 0,
            grown: BTreeMap::new(),
        };
        for (name, source) in &revision.applications {
            problem.add(name, source, pods.remove(name).unwrap_or_default(), snapshot);
        }
        // An application that was added later may bring what a component lacks.
        let lacks =
            |id: &ComponentId| problem.components[*id].home.is_some_and(|home| problem.is_stuck(*id, home));
        let stuck: Vec<ComponentId> = problem.live().filter(lacks).collect();
        stuck.into_iter().for_each(|id| problem.update_home(id));
        problem
    }

    /// Adds an application.
    ///
    /// *Assumptions:* there is no application with this name, and its extended resources are in [`Self::extended`].
    pub(crate) fn add_application(
        &mut self,
        name: &str,
        source: &Arc<ApplicationSource>,
        snapshot: &SnapshotSpec,
    ) {
        self.add(name, source, requests(source), snapshot);
    }

    /// Adds an application whose pods are known.
    fn add(&mut self, name: &str, whole: &Arc<ApplicationSource>, mut pods: Pods, snapshot: &SnapshotSpec) {
        let divided = &parts::divide(whole, |component| self.extent(name, whole, component, snapshot));
        let source = &narrow::application(self, name, divided, snapshot);
        let brought = Brought::by(whole.manifests.values().flatten().map(|manifest| &manifest.object));
        let spec = &source.application.spec;
        let count = spec.components.len();
        let same_size = |id: &ApplicationId| self.applications[*id].components.len() == count;
        let reused = self.vacant.iter().position(same_size).map(|at| self.vacant.swap_remove(at));
        let components = match reused {
            Some(id) => self.applications[id].components.clone(),
            None => Ids::new(self.components.len()..self.components.len() + count),
        };
        let info = PlannedApplication {
            name: name.to_owned(),
            source: source.clone(),
            divided: (!Arc::ptr_eq(whole, divided)).then(|| divided.clone()),
            scales: Scales::new(&spec.objectives, &self.fleet),
            components: components.clone(),
            limits: Limits::new(&spec.constraints),
            guard: spec.constraints.survive.or(self.fleet.survive),
        };
        self.guarded += usize::from(info.guard.is_some());
        let application = reused.unwrap_or(Id::new(self.applications.len()));
        self.applications.set(application, info);
        self.names.insert(name.to_owned(), application);
        self.bringers.extend((!brought.named.is_empty()).then_some(application));
        if !Arc::ptr_eq(whole, divided) {
            pods = requests(divided);
        }
        let nothing = Finished::new();
        let finished = snapshot.finished.get(name).unwrap_or(&nothing);
        if !finished.is_empty() {
            pods = requests(&unfinished(divided, finished));
        }
        for group in pods.values_mut().flatten().filter(|group| !group.pod.extended.is_empty()) {
            if self.clusters.iter().any(|cluster| cluster.document.spec.extended_resource_toleration) {
                group.rules.request(&group.pod);
            }
        }
        self.learn_rules(&pods);
        let mut positions: Vec<usize> = (0..count).collect();
        positions.sort_by(|a, b| spec.components[*a].name.cmp(&spec.components[*b].name));
        for (id, position) in components.clone().zip(positions) {
            let name = &spec.components[position].name;
            let mut groups = pods.remove(name).unwrap_or_default();
            groups.extend(proxies(&self.fleet, source, position));
            let mut component =
                PlannedComponent::new(id, application, position, &groups, &self.extended, &self.rules);
            let own = source.objects(name).filter(|object| !is_finished(finished, name, object));
            component.needs = Needs::of(own, source.objects(layout::SHARED), source.namespace(), &brought);
            if !brought.named.is_empty() {
                component.brings = Brought::by(ties::objects(source, name)).named;
            }
            component.data = Ties::Snapshot(snapshot).data(source, name).into();
            component.caution = Caution::of(snapshot, source, name);
            component.is_finished =
                source.manifests.get(name).is_some_and(|all| is_over(finished, name, all));
            self.components.set(id, component);
        }
        self.connect(components.clone());
        for id in components {
            self.components[id].feasible = FeasibleClusters::acquire(self, id);
        }
        self.update_placements(name, snapshot);
    }

    /// Finds the nodes of all clusters for the rules of these pods that are new.
    fn learn_rules(&mut self, pods: &Pods) {
        let Self { rules, clusters, .. } = self;
        let groups = pods.values().flatten();
        if groups.filter(|group| rules.add(&group.rules).1).count() > 0 {
            for PlannedCluster { sets, nodes, .. } in clusters.iter_mut() {
                sets.extend(nodes, rules);
            }
        }
    }

    /// Reads from the snapshot where the components of an application run.
    fn update_placements(&mut self, name: &str, snapshot: &SnapshotSpec) {
        let placed = snapshot.placements.get(name).map(|placement| &placement.spec.components);
        for id in self.applications[self.names[name]].components.clone() {
            let placed = placed.and_then(|components| components.get(&self.spec(id).name));
            let cluster = placed.and_then(|placed| placed.cluster.as_deref());
            let home = cluster.and_then(|cluster| self.find_cluster(cluster));
            let moving = placed.and_then(|placed| placed.moving.as_ref());
            let leaving = moving.and_then(|moving| self.find_cluster(&moving.from));
            // The pin that caused the move is gone, so the component returns to its data.
            let called_back = placed.is_some_and(|placed| self.is_called_back(id, placed));
            let (home, leaving) =
                if called_back && leaving.is_some() { (leaving, home) } else { (home, leaving) };
            let source = &self.application(id).source;
            let gave_up = placed.and_then(|placed| placed.gave_up.as_ref()).and_then(|gave_up| {
                let binds = snapshot.now < gave_up.until
                    && gave_up.manifests == source.fingerprint(&self.spec(id).name);
                let cluster = self.find_cluster(&gave_up.cluster);
                Some((cluster.filter(|cluster| binds && Some(*cluster) != home)?, gave_up.until))
            });
            let component = &mut self.components[id];
            (component.home, component.leaving, component.gave_up) = (home, leaving, gave_up);
            component.unknown_home = cluster.filter(|_| home.is_none()).map(str::to_owned);
        }
        // The price of a move depends on where the neighbours run.
        for id in self.applications[self.names[name]].components.clone() {
            self.update_home(id);
        }
        self.update_limits(self.names[name]);
    }

    /// Removes an application.
    pub(crate) fn remove_application(&mut self, name: &str) {
        if let Some(application) = self.names.remove(name) {
            self.guarded -= usize::from(self.applications[application].guard.is_some());
            for id in self.applications[application].components.clone() {
                self.feasible.release(self.components[id].feasible);
                let idle = &mut self.components[id];
                (idle.home, idle.leaving, idle.unknown_home, idle.gave_up) = (None, None, None, None);
                (idle.pod_sets, idle.calls, idle.bonds) = (Vec::new(), Vec::new(), Vec::new());
            }
            self.bringers.remove(&application);
            self.vacant.push(application);
        }
    }

    /// Reads a cluster again: its document, its state, its maintenance and the signals for it.
    pub(crate) fn update_cluster(&mut self, id: ClusterId, revision: &Revision, snapshot: &SnapshotSpec) {
        let signals = CurrentSignals::at(snapshot.now, &revision.signals);
        let document = &revision.clusters[&self.clusters[id].name];
        let state = snapshot.clusters.get(document.name());
        let maintenance = CurrentMaintenance::at(snapshot.now, &self.fleet);
        let rates = ClusterRates::new(&revision.fleet, &signals, snapshot, document);
        let known = (&self.extended, &self.rules);
        let closed = is_closed(self.fleet.connectivity, &revision.clusters, &snapshot.clusters, document);
        let info = PlannedCluster::new(document, &rates, state, &maintenance, known, closed);
        self.feasible.update(id, &info);
        self.topologies.iter_mut().for_each(|topology| topology.update(id, document));
        self.clusters[id] = info;
        self.ready[id] = ready(state);
    }

    /// Computes again everything about a component that depends on the cluster that it runs on.
    pub(crate) fn update_home(&mut self, id: ComponentId) {
        let bound = self.is_bound(id);
        let may_stay = |home: &ClusterId| bound || filter::refused_there(self, id, *home).is_none();
        let home = self.components[id].home.filter(may_stay);
        let home_cost = home.map(|home| self.scales(id).own(&self.raw(id, home)));
        let is_silent = || self.components[id].home.is_some_and(|home| filter::is_pinned(self, id, home));
        let component = &self.components[id];
        let is_cautious = component.caution.is_some() && component.leaving.is_none() && home.is_some();
        let pinned = bound || is_cautious || is_silent();
        let limited = self.application(id).limits.on_sums();
        let least_usage = if limited { self.least_usage(id) } else { Usage::default() };
        let move_cost = self.move_cost(id);
        let component = &mut self.components[id];
        (component.home_cost, component.bound, component.pinned) = (home_cost, bound, pinned);
        (component.least_usage, component.move_cost) = (least_usage, move_cost);
    }

    /// Returns what a move of a component adds to the objective function: the price of the disturbance, and the costs that arise once,
    /// spread over `moves.horizon`. These are the cost of both copies while they overlap, and the egress of the state that is copied.
    fn move_cost(&self, id: ComponentId) -> i64 {
        if !self.runs(id) {
            return 0;
        }
        let (scales, moves) = (self.scales(id), &self.fleet.moves);
        let home = self.components[id].home;
        let own = home.map_or(0, |home| scales.own(&self.raw(id, home)));
        let once = home.map_or(0.0, |home| {
            let gigabytes = self.spec(id).state.map_or(0.0, |state| state.0 as f64 / 1e9);
            let copied = scales.own(&self.clusters[home].egress.times(gigabytes));
            own as f64 * moves.overlap.as_hours() + copied as f64
        });
        let rest = |home| self.communication_at_home(id, home).saturating_add(self.expected_rise(id, home));
        let present = || own.saturating_add(home.map_or(0, rest)).max(0);
        scales.moving(present, once / moves.horizon.as_hours().max(f64::MIN_POSITIVE))
    }

    /// Returns the cluster with a name.
    pub(crate) fn find_cluster(&self, name: &str) -> Option<ClusterId> {
        self.clusters.search(|cluster| cluster.name.as_str().cmp(name))
    }

    /// Returns the application of a component.
    pub(crate) fn application(&self, component: ComponentId) -> &PlannedApplication {
        &self.applications[self.components[component].application]
    }

    /// Returns the weights and references of the application of a component.
    pub(crate) fn scales(&self, component: ComponentId) -> &Scales {
        &self.application(component).scales
    }

    /// Returns a component as its document describes it.
    pub(crate) fn spec(&self, component: ComponentId) -> &Component {
        &self.application(component).source.application.spec.components[self.components[component].position]
    }

    /// Returns whether the components of an application have to be planned together, because limits, colocations or separations
    /// make the place of one depend on the others.
    pub(crate) fn is_planned_together(&self, application: ApplicationId) -> bool {
        let PlannedApplication { limits, components, .. } = &self.applications[application];
        let has_bonds = |id: ComponentId| !self.components[id].bonds.is_empty();
        limits.on_sums() || limits.path.is_some() || components.clone().any(has_bonds)
    }

    /// Returns whether any application must survive the loss of a cluster or region.
    pub(crate) fn has_guards(&self) -> bool {
        self.guarded > 0
    }

    /// Returns whether the application of a component was not removed.
    pub(crate) fn is_live(&self, component: ComponentId) -> bool {
        self.names.get(&self.application(component).name) == Some(&self.components[component].application)
    }

    /// Returns the components of all applications that were not removed, in the order of the names of these.
    pub(crate) fn live(&self) -> impl Iterator<Item = ComponentId> + '_ {
        self.names.values().flat_map(|application| self.applications[*application].components.clone())
    }

    /// Returns the value of each objective for a component on a cluster, without its dependencies.
    pub(crate) fn raw(&self, component: ComponentId, cluster: ClusterId) -> Raw {
        objective::raw(&self.components[component].pods, &self.clusters[cluster])
    }

    /// Returns whether a component runs anywhere.
    pub(crate) fn runs(&self, component: ComponentId) -> bool {
        let component = &self.components[component];
        component.home.is_some() || component.unknown_home.is_some()
    }

    /// Returns whether a component runs, and would have to move if it were placed on this cluster.
    pub(crate) fn would_move(&self, component: ComponentId, cluster: ClusterId) -> bool {
        self.runs(component) && self.components[component].home != Some(cluster)
    }

    /// Returns whether a cluster has pods of the component, whatever is planned.
    pub(crate) fn has_pods_on(&self, component: ComponentId, cluster: ClusterId) -> bool {
        let component = &self.components[component];
        component.home == Some(cluster) || component.leaving == Some(cluster)
    }

    /// Returns whether a cluster reports a component Ready.
    pub(crate) fn is_ready(&self, component: ComponentId, cluster: ClusterId) -> bool {
        let key = (self.application(component).name.clone(), self.spec(component).name.clone());
        self.ready[cluster].contains(&key)
    }
}

/// Returns the components that a cluster reports Ready, as `(application, component)`.
fn ready(state: Option<&ClusterState>) -> BTreeSet<(String, String)> {
    let components = state.into_iter().flat_map(|state| &state.components);
    components
        .filter(|status| status.health == Health::Ready)
        .map(|status| (status.application.clone(), status.component.clone()))
        .collect()
}

/// Returns an application without the Jobs that have succeeded, which need no room any more.
fn unfinished(source: &ApplicationSource, finished: &Finished) -> ApplicationSource {
    let mut source = source.clone();
    for (component, manifests) in Arc::make_mut(&mut source.manifests) {
        manifests.retain(|manifest| !is_finished(finished, component, &manifest.object));
    }
    source
}
