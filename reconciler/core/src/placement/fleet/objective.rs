//! The objective function of `strategy: optimal`: one sum in millionths, of which less is better.
//!
//! Each summand is rounded to a whole millionth, and none is negative. No summand depends on which other clusters exist, so a new cluster
//! never changes the choice between two others. [`objective.md`](../../../objective.md) lists all terms with their units and references.
//! This file has what a component adds by itself, [`communication`](crate::placement::problem::communication) what its dependencies add.
//!
//! To add an objective: add its weight to `Objectives` and its reference to `References` in the schema, a variant to [`Objective`], a row
//! to [`Objective::definition`], and its sources to [`answers::sources`](crate::placement::answers::sources).

use std::borrow::Cow;

use qonnect_schema::FleetSpec;
use qonnect_schema::api::RateKind;
use qonnect_schema::documents::application::Objectives;
use qonnect_schema::documents::fleet::References;
use qonnect_schema::documents::placement::{Score, Term};

use super::cluster::{NodeType, PlannedCluster};
use super::raw::{OBJECTIVES, Objective, Raw};
use super::requests::PodCount;
use super::resources::{Amounts, RESOURCES, holds};
use crate::rates::{Power, RateKinds};

/// Added to the share of performance in the weight of round trips. So components that call each other stay together even if their
/// application does not weigh performance, as long as everything else is equal.
const COMMUNICATION_SHARE: f64 = 0.05;

/// The share of what a component adds where it runs that a move has to save, unless `fleet.yaml` sets the price of moves or their payback.
pub(crate) const MOVE_SHARE: f64 = 0.2;

/// The name of the term for the part of a move's gain that cannot be relied on.
pub(crate) const UNCERTAIN_GAIN: &str = "uncertain gain";

/// The work of a standard request, in milliseconds of one vCPU.
const WORK_MS: f64 = 250.0;

/// The traffic of a standard request, in bits.
const TRAFFIC_BITS: f64 = 25e6;

/// Everything that defines one objective.
pub(crate) struct Definition {
    /// The name of its term in a score.
    pub(crate) name: &'static str,
    unit: &'static str,
    weight: fn(&Objectives) -> f64,
    /// The value that counts as 1 in the objective function.
    reference: fn(&References) -> f64,
    formula: Formula,
}

/// How the value of a component on a cluster is computed.
#[derive(Clone, Copy)]
enum Formula {
    /// The sum over all pods.
    Sum(OnNodes),
    /// The mean over all pods.
    Mean(OnNodes),
    /// Computed from the objectives that are a sum or a mean.
    Derived(fn(&Raw, &PlannedCluster) -> f64),
}

/// Returns the value of a pod on a node of this type, times the number of such nodes.
type OnNodes = fn(&Pod<'_>, &NodeType, &PlannedCluster) -> f64;

/// A pod on a node of one type.
struct Pod<'a> {
    requests: &'a Amounts,
    /// The requested share of the CPU of the node.
    cpu_share: f64,
    /// The largest share of any resource.
    dominant_share: f64,
}

impl Objective {
    /// Returns the rates that the value rests on. `pays_electricity` is true on machines whose electricity is paid for separately.
    pub(crate) fn rates(self, pays_electricity: bool) -> RateKinds {
        use RateKind::{Electricity, GridIntensity, Power, Price, Pue};
        match self {
            Self::Energy => RateKinds::of([Power]),
            Self::Cost if pays_electricity => RateKinds::of([Price, Electricity, Power, Pue]),
            Self::Cost => RateKinds::of([Price]),
            Self::Performance => RateKinds::default(),
            Self::Carbon => RateKinds::of([Power, Pue, GridIntensity]),
        }
    }

    /// Returns the definition of an objective, from the table of all objectives.
    pub(crate) fn definition(self) -> Definition {
        match self {
            Self::Energy => Definition {
                name: "energy",
                unit: "kWh/h",
                weight: |weights| weights.energy,
                reference: |references| references.energy,
                formula: Formula::Sum(energy),
            },
            Self::Cost => Definition {
                name: "cost",
                unit: "currency/h",
                weight: |weights| weights.cost,
                reference: |references| references.cost,
                formula: Formula::Sum(|pod, nodes, cluster| {
                    let of_electricity = |price: f64| energy(pod, nodes, cluster) * cluster.pue * price;
                    f64::from(nodes.count) * nodes.price * pod.dominant_share
                        + cluster.electricity.map_or(0.0, of_electricity)
                }),
            },
            Self::Performance => Definition {
                name: "performance",
                unit: "ms",
                weight: |weights| weights.performance,
                reference: |references| references.performance,
                formula: Formula::Mean(|_, nodes, _| f64::from(nodes.count) * standard_request(nodes)),
            },
            Self::Carbon => Definition {
                name: "carbon",
                unit: "gCO2e/h",
                weight: |weights| weights.carbon,
                reference: |references| references.carbon,
                formula: Formula::Derived(|raw, cluster| {
                    raw[Objective::Energy] * cluster.pue * cluster.intensity
                }),
            },
        }
    }
}

/// The terms of a score for egress, each with the objective that it belongs to.
const EGRESS: [(Objective, &str); 3] = [
    (Objective::Cost, "egress"),
    (Objective::Energy, "network energy"),
    (Objective::Carbon, "network carbon"),
];

fn energy(pod: &Pod<'_>, nodes: &NodeType, _: &PlannedCluster) -> f64 {
    let each = match nodes.power {
        Power::Model(power) => {
            ((power.max_watts - power.idle_watts) * pod.cpu_share + power.idle_watts * pod.dominant_share)
                / 1000.0
        }
        Power::PerVcpu(energy) => pod.requests[0] as f64 / 1000.0 * energy,
    };
    f64::from(nodes.count) * each
}

/// Returns the time of a standard request on a node, in milliseconds.
fn standard_request(node: &NodeType) -> f64 {
    let vcpus = f64::max(node.allocatable[0] as f64 / 1000.0, 0.001);
    let bandwidth = f64::max(node.bandwidth as f64, 1.0);
    WORK_MS / vcpus + TRAFFIC_BITS / bandwidth * 1000.0
}

impl<'a> Pod<'a> {
    fn new(requests: &'a Amounts, allocatable: &Amounts) -> Self {
        let share = |i: usize| match (requests[i], allocatable[i]) {
            (0, _) => 0.0,
            (_, 0) => 1.0,
            (wanted, all) => f64::min(wanted as f64 / all as f64, 1.0),
        };
        let dominant_share = (0..RESOURCES).map(share).fold(0.0, f64::max);
        Self { requests, cpu_share: share(0), dominant_share }
    }
}

/// Returns the value of each objective for some pods on a cluster.
///
/// Kubernetes chooses the node, so each pod counts with the mean over the nodes that are large enough for it.
pub(crate) fn raw(pods: &[(PodCount, Amounts)], cluster: &PlannedCluster) -> Raw {
    let mut sum = Raw::default();
    let mut counted = 0.0;
    for (count, pod) in pods {
        let large_enough = |nodes: &&NodeType| holds(&nodes.allocatable, pod);
        let some_hold_it = cluster.node_types.iter().any(|nodes| large_enough(&nodes));
        let (mut one, mut all_nodes) = (Raw::default(), 0.0);
        let counted_types = || cluster.node_types.iter().filter(|nodes| !some_hold_it || large_enough(nodes));
        // Nodes that the cluster may add count only if none exists for the pod.
        let least = u32::from(counted_types().all(|nodes| nodes.count == 0));
        for nodes in counted_types() {
            let nodes = &NodeType { count: nodes.count.max(least), ..*nodes };
            let pod = Pod::new(pod, &nodes.allocatable);
            for objective in OBJECTIVES {
                if let Formula::Sum(of) | Formula::Mean(of) = objective.definition().formula {
                    one[objective] += of(&pod, nodes, cluster);
                }
            }
            all_nodes += f64::from(nodes.count);
        }
        if all_nodes == 0.0 {
            continue;
        }
        let count = match *count {
            PodCount::Replicas(count) => f64::from(count),
            PodCount::PerNode => all_nodes,
        };
        for objective in OBJECTIVES {
            sum[objective] += one[objective] / all_nodes * count;
        }
        counted += count;
    }
    for objective in OBJECTIVES {
        if let Formula::Mean(_) = objective.definition().formula {
            sum[objective] /= f64::max(counted, 1.0);
        }
    }
    for objective in OBJECTIVES {
        if let Formula::Derived(of) = objective.definition().formula {
            sum[objective] = of(&sum, cluster);
        }
    }
    sum
}

/// Returns about how many nodes some pods are charged for.
pub(crate) fn nodes_charged(pods: &[(PodCount, Amounts)], cluster: &PlannedCluster) -> f64 {
    let count = |nodes: &NodeType| f64::from(nodes.count.max(1));
    let all_nodes = cluster.node_types.iter().map(count).sum::<f64>().max(1.0);
    let of_pods = |(pods, requests): &(PodCount, Amounts)| {
        let share = |nodes: &NodeType| count(nodes) * Pod::new(requests, &nodes.allocatable).dominant_share;
        let on_each_node: f64 = cluster.node_types.iter().map(share).sum();
        match *pods {
            PodCount::Replicas(pods) => on_each_node / all_nodes * f64::from(pods),
            PodCount::PerNode => on_each_node,
        }
    };
    pods.iter().map(of_pods).sum()
}

/// The factors that turn the values of one application into summands of the objective function.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Scales {
    /// For each objective, the share of its weight divided by its reference.
    own: Raw,
    /// The factor for the weighted round trips of dependencies, in milliseconds.
    communication: f64,
    /// The price of each move, if `fleet.yaml` sets it.
    move_price: Option<f64>,
    /// Otherwise the price is this share of what the component adds.
    move_share: f64,
}

impl Scales {
    pub(crate) fn new(objectives: &Objectives, fleet: &FleetSpec) -> Self {
        let weight = |objective: Objective| (objective.definition().weight)(objectives);
        let reference = |objective: Objective| (objective.definition().reference)(&fleet.references);
        let sum: f64 = OBJECTIVES.map(weight).iter().sum();
        // Validation refuses weights that are all zero; here they are equal.
        let equal = 1.0 / OBJECTIVES.len() as f64;
        let share = |objective| if sum > 0.0 { weight(objective) / sum } else { equal };
        let mut own = Raw::default();
        for objective in OBJECTIVES {
            own[objective] = share(objective) / reference(objective);
        }
        let communication = share(Objective::Performance) + COMMUNICATION_SHARE;
        Self {
            own,
            communication: communication / reference(Objective::Performance),
            move_price: fleet.moves.price,
            move_share: fleet.moves.payback.map_or(MOVE_SHARE, |payback| {
                payback.as_hours() / fleet.moves.horizon.as_hours().max(f64::MIN_POSITIVE)
            }),
        }
    }

    /// Returns the sum of the objectives: what a component adds by itself, or what egress adds.
    pub(crate) fn own(&self, raw: &Raw) -> i64 {
        OBJECTIVES.iter().map(|objective| millionths(self.own[*objective] * raw[*objective])).sum()
    }

    /// Returns what a move adds: its price plus `spread`. Both arguments are in millionths.
    ///
    /// `present` returns what the component adds where it runs, with its dependencies. It is not called if `fleet.yaml` sets the price.
    pub(crate) fn moving(&self, present: impl FnOnce() -> i64, spread: f64) -> i64 {
        let price = self.move_price.unwrap_or_else(|| self.move_share * present() as f64 / 1e6);
        millionths(price + spread / 1e6)
    }

    /// Returns the share of what a component adds that the disturbance of a move costs; `None` if that has a fixed price.
    pub(crate) fn move_share(&self) -> Option<f64> {
        self.move_price.is_none().then_some(self.move_share)
    }

    /// Returns the millionths that one unit of an objective adds.
    pub(crate) fn of(&self, objective: Objective) -> f64 {
        self.own[objective] * 1e6
    }

    /// Returns the rates that the weighted objectives rest on.
    pub(crate) fn rates(&self, pays_electricity: bool) -> RateKinds {
        let weighted = OBJECTIVES.into_iter().filter(|objective| self.own[*objective] > 0.0);
        weighted.fold(RateKinds::default(), |all, objective| all | objective.rates(pays_electricity))
    }

    /// Returns the factors for [`Self::own`] as bits, which can be compared. Applications with equal bits have equal costs.
    pub(crate) fn bits(&self) -> [u64; OBJECTIVES.len()] {
        OBJECTIVES.map(|objective| self.own[objective].to_bits())
    }

    /// Returns what one dependency adds by its round trip. `weighted_ms` is the round trip in milliseconds, times the weight of the
    /// dependency.
    pub(crate) fn communication(&self, weighted_ms: f64) -> i64 {
        millionths(self.communication * weighted_ms)
    }

    /// Returns what a component adds on a cluster, with a term for each part of the sum.
    ///
    /// `raw` has the values of the objectives for the component itself, and `exchanged` those for both ends of each dependency. `moving`
    /// is the price of a move, if the component runs; it counts if it `moves`, which has the uncertain part of its gain.
    pub(crate) fn score(
        &self,
        raw: &Raw,
        exchanged: &[[Raw; 2]],
        moving: Option<i64>,
        moves: Option<i64>,
    ) -> Score {
        let term = |name: &'static str, unit: &'static str, scale: f64, raw: &[f64]| Term {
            name: name.into(),
            raw: raw.iter().sum(),
            unit: unit.into(),
            value: raw.iter().map(|raw| millionths(scale * raw)).sum(),
            source: Cow::default(),
        };
        let own = |objective: Objective| {
            let Definition { name, unit, .. } = objective.definition();
            term(name, unit, self.own[objective], &[raw[objective]])
        };
        let mut terms: Vec<Term> = OBJECTIVES.map(own).into();
        let exchanged = exchanged.as_flattened();
        let of = |objective: Objective| exchanged.iter().map(|raw| raw[objective]).collect::<Vec<_>>();
        if !exchanged.is_empty() {
            terms.push(term("communication", "ms", self.communication, &of(Objective::Performance)));
        }
        if exchanged.iter().any(|raw| EGRESS.iter().any(|(objective, _)| raw[*objective] > 0.0)) {
            for (objective, name) in EGRESS {
                terms.push(term(name, objective.definition().unit, self.own[objective], &of(objective)));
            }
        }
        if let Some(moving) = moving {
            let (raw, value) = if moves.is_some() { (1.0, moving) } else { (0.0, 0) };
            let (name, unit) = ("move".into(), "moves".into());
            terms.push(Term { name, raw, unit, value, source: Cow::default() });
        }
        if let Some(value) = moves.filter(|uncertain| *uncertain > 0) {
            let (name, unit) = (UNCERTAIN_GAIN.into(), "moves".into());
            terms.push(Term { name, raw: 1.0, unit, value, source: Cow::default() });
        }
        // Plans keep a score for each component and for several other clusters.
        terms.shrink_to_fit();
        Score { total: terms.iter().map(|term| term.value).sum(), terms }
    }
}

/// Rounds to a whole millionth, halves up. The largest result is so small that sums stay within `i64`.
fn millionths(value: f64) -> i64 {
    // No value is negative, so that adding a half and cutting off rounds halves up.
    ((value * 1e6).clamp(0.0, 1e12) + 0.5) as i64
}
