//! A report about a plan: what it changes, with the costs before and after.

use std::borrow::Cow;
use std::collections::BTreeSet;

use qonnect_schema::api::Tradeoff;
use qonnect_schema::documents::catalog::Edition;
use qonnect_schema::documents::node::INSTANCE_TYPE;
use qonnect_schema::revision::Revision;
use qonnect_schema::{Cluster, FleetSpec, SnapshotSpec};
use schemars::JsonSchema;
use serde::Serialize;

use super::notes::notes;
use super::reason::reason;
use super::survive::{self, Loss};
use super::tradeoff::tradeoffs;
use crate::placement::fleet::raw::{Objective, Raw};
use crate::placement::ids::ComponentId;
use crate::placement::plan::{ApplicationPlan, Plan};
use crate::placement::planner::Planner;
use crate::placement::problem::Problem;
use crate::placement::search::bound::Quality;

/// What distributions of Kubernetes write into the label of the machine type on any machine.
const NO_MACHINE_TYPES: [&str; 2] = ["k3s", "rke2"];

#[derive(Debug, Clone, PartialEq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[schemars(rename = "PlanReport")]
pub struct Report {
    /// The components of the plan and of the snapshot, by application and name.
    pub components: Vec<Line>,
    /// The totals of the components that run now, as the revision describes them.
    pub before: Totals,
    pub after: Totals,
    /// The currency of all costs, such as `USD`. Absent: the fleet has none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub currency: Option<String>,
    /// What mixed weights pay to save carbon and energy.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub tradeoffs: Vec<Tradeoff>,
    /// The value of the plan with its bound, if the caller asked for it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub quality: Option<Quality>,
    /// The largest losses of clusters or regions among those that the applications must survive.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub losses: Vec<Loss>,
    /// Notes about signals that are not valid and about missing values.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Line {
    pub application: String,
    pub component: String,
    pub change: LineChange,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub from: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub to: Option<String>,
    pub reason: String,
    /// The PersistentVolumeClaims of the component. They stay on their cluster, even if the component leaves.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub data: Vec<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum LineChange {
    /// The component is new.
    Place,
    Move,
    /// The component is not in the revision.
    Remove,
    /// No cluster takes the component.
    Unplaced,
    Stay,
}

/// Sums over all components that have a place, and over their dependencies.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Totals {
    pub placed: usize,
    /// Currency per hour.
    pub cost: f64,
    /// kWh per hour.
    pub energy: f64,
    /// gCO₂e per hour.
    pub carbon: f64,
    /// The round trips of all dependencies together, in milliseconds.
    pub latency: f64,
}

impl Totals {
    fn add(&mut self, raw: &Raw) {
        self.cost += raw[Objective::Cost];
        self.energy += raw[Objective::Energy];
        self.carbon += raw[Objective::Carbon];
    }
}

impl Report {
    /// Plans a revision, and reports what that changes, with the bound and the largest losses.
    pub fn planned(revision: &Revision, snapshot: &SnapshotSpec) -> Self {
        let mut planner = Planner::new(revision, snapshot);
        let plan = planner.plan();
        let mut report = Self {
            quality: Some(planner.quality()),
            losses: survive::required(revision, snapshot, &plan),
            ..Self::new(revision, snapshot, &plan)
        };
        report.notes.extend(unused_catalog(revision, snapshot));
        report
    }

    /// Reports what a plan changes.
    pub fn new(revision: &Revision, snapshot: &SnapshotSpec, plan: &Plan) -> Self {
        let revision = &*plan.divided(revision);
        let problem = Problem::new(revision, snapshot);
        let before = |application: &str, component: &str| home(snapshot, application, component);
        Self {
            components: lines(revision, snapshot, plan),
            before: totals(&problem, before),
            after: totals(&problem, |application, component| planned(plan, application, component)),
            currency: revision.fleet.currency().map(Into::into),
            tradeoffs: tradeoffs(revision),
            quality: None,
            losses: Vec::new(),
            notes: notes(revision, snapshot),
        }
    }

    /// Reports what a plan changes if the clusters or prices also change: `before` has the old ones, and `after` the
    /// new ones.
    ///
    /// Both sides are valued with the catalog of `after`. The catalog changes what is known of the prices and not the prices, so a
    /// default that it replaces is no saving.
    pub fn between(
        before: (&Revision, &SnapshotSpec),
        after: (&Revision, &SnapshotSpec),
        plan: &Plan,
    ) -> Self {
        let after = (&*plan.divided(after.0), after.1);
        let runs = |application: &str, component: &str| home(before.1, application, component);
        let there = |application: &str, component: &str| planned(plan, application, component);
        let (old, new) = (&before.0.fleet, &after.0.fleet);
        let mut valued = Cow::Borrowed(before.0);
        if old.catalog != new.catalog {
            let fleet = &mut valued.to_mut().fleet;
            fleet.catalog.clone_from(&new.catalog);
            fleet.currency.clone_from(&new.currency);
        }
        Self {
            components: lines(after.0, after.1, plan),
            before: totals(&Problem::new(&valued, before.1), runs),
            after: totals(&Problem::new(after.0, after.1), there),
            currency: new.currency().map(Into::into),
            tradeoffs: tradeoffs(after.0),
            quality: None,
            losses: Vec::new(),
            notes: valuation(old, new).chain(notes(after.0, after.1)).collect(),
        }
    }

    /// Returns the components that are placed, moved or removed. Components without a place do not count.
    pub fn changes(&self) -> impl Iterator<Item = &Line> {
        self.components
            .iter()
            .filter(|line| matches!(line.change, LineChange::Place | LineChange::Move | LineChange::Remove))
    }

    pub fn count(&self, change: LineChange) -> usize {
        self.components.iter().filter(|line| line.change == change).count()
    }
}

/// Returns a note if the catalog is off although it could know the machines of the fleet.
fn unused_catalog(revision: &Revision, snapshot: &SnapshotSpec) -> Option<String> {
    let is_type = |name: Option<&String>| name.is_some_and(|name| !NO_MACHINE_TYPES.contains(&name.as_str()));
    let has_types = |cluster: &Cluster| match snapshot
        .clusters
        .get(cluster.name())
        .and_then(|state| state.nodes.as_ref())
    {
        Some(_) if cluster.spec.limits.ignore_rates => false,
        Some(nodes) => nodes.iter().any(|node| is_type(node.labels.get(INSTANCE_TYPE))),
        None => {
            let mut nodes = cluster.spec.nodes.iter();
            nodes.any(|node| is_type(node.machine_type.as_ref().or(node.labels.get(INSTANCE_TYPE))))
        }
    };
    (revision.fleet.catalog.is_none() && revision.clusters.values().any(has_types)).then(|| {
        format!(
            "nodes name their machine types: `qonnect plan --what-if catalog={}` shows what the built-in catalog would change",
            Edition::default()
        )
    })
}

/// Returns notes on how to read the totals of two fleets with different catalogs or currencies.
fn valuation(old: &FleetSpec, new: &FleetSpec) -> impl Iterator<Item = String> + use<> {
    let catalog = (old.catalog != new.catalog).then(|| match &new.catalog {
        Some(catalog) => format!("before and after are both valued with the catalog {}", catalog.edition),
        None => "before and after are both valued without the catalog".to_owned(),
    });
    let currency = new.currency().filter(|currency| old.currency() != Some(*currency));
    let currency = currency.map(|currency| format!("typed prices count as {currency}, before and after"));
    catalog.into_iter().chain(currency)
}

/// Returns the cluster that a plan has for a component.
fn planned<'a>(plan: &'a Plan, application: &str, component: &str) -> Option<&'a str> {
    plan.applications.get(application)?.components.get(component)?.cluster.as_deref()
}

/// Returns the cluster that a component runs on.
fn home<'a>(snapshot: &'a SnapshotSpec, application: &str, component: &str) -> Option<&'a str> {
    snapshot.placements.get(application)?.spec.components.get(component)?.cluster.as_deref()
}

fn lines(revision: &Revision, snapshot: &SnapshotSpec, plan: &Plan) -> Vec<Line> {
    let planned =
        plan.applications.iter().flat_map(|(name, plan)| plan.components.keys().map(move |c| (name, c)));
    let running = snapshot
        .placements
        .iter()
        .flat_map(|(name, placement)| placement.spec.components.keys().map(move |c| (name, c)));
    let all: BTreeSet<(&String, &String)> = planned.chain(running).collect();
    all.into_iter()
        .map(|(application, component)| {
            let plan = plan.applications.get(application);
            let mut line = line(snapshot, plan, application, component);
            // The component ran on a cluster that is not in the fleet any more, and no other one takes it.
            if line.to.as_ref().is_some_and(|to| !revision.clusters.contains_key(to)) {
                (line.to, line.change) = (None, LineChange::Unplaced);
            }
            line
        })
        .collect()
}

fn line(snapshot: &SnapshotSpec, plan: Option<&ApplicationPlan>, application: &str, component: &str) -> Line {
    let from = home(snapshot, application, component);
    let planned = plan.and_then(|plan| Some((plan.components.get(component)?, plan.strategy)));
    let to = planned.and_then(|(placement, _)| placement.cluster.as_deref());
    let change = match (from, to, planned) {
        (_, _, None) => LineChange::Remove,
        (_, None, Some(_)) => LineChange::Unplaced,
        (None, Some(_), Some(_)) => LineChange::Place,
        (Some(from), Some(to), Some(_)) if from != to => LineChange::Move,
        (Some(_), Some(_), Some(_)) => LineChange::Stay,
    };
    let data = planned.map(|(placement, _)| placement.data.clone()).unwrap_or_default();
    let mut reason = match planned {
        Some((placement, strategy)) => reason(placement, strategy, from),
        None => "it is no longer in the repository".into(),
    };
    if let (LineChange::Move, Some(from), false) = (change, from, data.is_empty()) {
        reason.push_str(&format!("; its data stays on {from} ({})", data.join(", ")));
    }
    Line {
        application: application.into(),
        component: component.into(),
        change,
        from: from.map(Into::into),
        to: to.map(Into::into),
        reason,
        data,
    }
}

fn totals<'a>(problem: &Problem, cluster: impl Fn(&str, &str) -> Option<&'a str>) -> Totals {
    let mut totals = Totals::default();
    let place = |id: ComponentId| {
        let name = cluster(&problem.application(id).name, &problem.spec(id).name)?;
        problem.find_cluster(name)
    };
    for id in problem.live() {
        let Some(here) = place(id) else { continue };
        let raw = problem.raw(id, here);
        totals.placed += 1;
        totals.add(&raw);
        for call in problem.components[id].calls.iter().filter(|call| call.outgoing) {
            let Some(there) = place(call.other) else { continue };
            totals.latency += problem.latencies.between(here, there) as f64 / 1000.0;
            for traffic in problem.exchanged(call, here, there) {
                totals.add(&traffic);
            }
        }
    }
    totals
}
