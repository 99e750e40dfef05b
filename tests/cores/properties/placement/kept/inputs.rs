//! A planner that is reused gives the same plan as a new one, after changes of each input.

use std::ops::Range;
use std::sync::Arc;

use jiff::{SignedDuration, Timestamp};
use proptest::prelude::*;
use proptest::sample::select;
use qonnect_core::placement::{Plan, Planner, Touched, plan};
use qonnect_schema::api::NodeDetails;
use qonnect_schema::documents::application::Objectives;
use qonnect_schema::documents::cluster::{DeclaredNode, Taint, TaintEffect};
use qonnect_schema::documents::fleet::Connectivity;
use qonnect_schema::documents::measured::Usage;
use qonnect_schema::documents::placement::{Arrival, Cause, ComponentPlacement, GaveUp, Move, MovePhase};
use qonnect_schema::documents::series::{Series, Varying};
use qonnect_schema::documents::signals::SignalSeries;
use qonnect_schema::documents::signals::{
    Egress, FamilyPower, GridIntensity, PowerModel, Price, Pue, RoundTrip,
};
use qonnect_schema::documents::snapshot::{ClusterStatus, ComponentStatus, Health, Node, Resources};
use qonnect_schema::manifest::job_hash;
use qonnect_schema::revision::Revision;
use qonnect_schema::units::Span;
use qonnect_schema::units::{Cpu, Latency, Money};
use qonnect_schema::{ClusterSpec, Signals, SignalsSpec, SnapshotSpec};

use crate::placement::{REGIONS, TIERS, World, cluster, config, placements, places, status};

use calm::{egress_price, make_roomy, with_one_best_plan};

mod calm;

/// A change of one input of planning.
#[derive(Debug, Clone)]
enum Input {
    /// Another document of signals. It replaces the last one with the same number.
    Signals(usize, Box<SignalsSpec>),
    Nodes(usize, Vec<DeclaredNode>),
    /// The nodes that an agent reports: which of the declared ones are ready, and the CPU that other pods request.
    Reported(usize, Option<(Vec<bool>, u64)>),
    /// The agent reports a taint of the first node, or that no node has any.
    NodeTaint(usize, Option<TaintEffect>),
    Status(usize, ClusterStatus),
    /// Agents have measured the round trip between two clusters, and the usage of a node.
    Measured(usize, usize, u64),
    Taint(usize, Option<TaintEffect>),
    Label(usize, Option<&'static str>),
    Tier(usize, &'static str),
    Region(usize, &'static str),
    Processor(usize, &'static str),
    Cordon(usize, bool),
    Drain(usize, bool),
    /// No other cluster can connect to this one, except through the relay on another one.
    Closed(usize, Option<usize>),
    EgressPrice(usize, u32),
    /// The document of a cluster gives the round trip to another one.
    Latency(usize, usize, u64),
    /// The weights of cost, performance and carbon of an application, in tenths.
    Weights(usize, [u32; 3]),
    Fleet(FleetSetting),
    /// The Jobs of an application have succeeded, or not.
    Finished(usize, bool),
    /// All planned moves are completed.
    Settled,
    /// A component runs on another cluster than planned, and may still be leaving a further one.
    Runs(usize, usize, Option<usize>),
    /// The move of a component was rolled back, or not.
    RolledBack(usize, bool),
    /// A component was tried on so many clusters because it failed.
    Tries(usize, u32),
    /// A component did not become Ready on a cluster, which is excluded for some minutes.
    GaveUp(usize, usize, i64),
    /// A component has been Stalled for some minutes, or is no longer.
    Failing(usize, Option<i64>),
    /// A cluster reports a component Ready.
    Ready(usize, usize),
    Minutes(i64),
}

#[derive(Debug, Clone, Copy)]
enum FleetSetting {
    PriceOfMoves(u32),
    Pue(u32),
    ReferenceOfCost(u32),
    RoundTrip(u64),
}

const CLUSTERS: Range<usize> = 0..7;
const COMPONENTS: Range<usize> = 0..20;
const DISKS: [&str; 2] = ["ssd", "hdd"];
const PROCESSORS: [&str; 2] = ["arm", "x86"];

fn signals() -> impl Strategy<Value = SignalsSpec> {
    fn at_most_one<T: std::fmt::Debug>(signal: impl Strategy<Value = T>) -> impl Strategy<Value = Vec<T>> {
        prop::collection::vec(signal, 0..=1)
    }
    let name = |at: usize| format!("k{at}");
    let rate = || (CLUSTERS, 1..40u32).prop_map(|(at, tenths)| (at, f64::from(tenths) / 10.0));
    let price = rate().prop_map(move |(at, rate)| Price { cluster: name(at), price: Money(rate) });
    let power = rate().prop_map(move |(at, watts)| PowerModel {
        cluster: name(at),
        idle_watts: watts,
        max_watts: 50.0 + 10.0 * watts,
    });
    let processor = (select(&PROCESSORS[..]), 1..9u32).prop_map(|(family, watts)| FamilyPower {
        family: family.into(),
        idle_watts: f64::from(watts),
        max_watts: f64::from(2 * watts),
    });
    let grid = (select(&REGIONS[..]), 1..600u32)
        .prop_map(|(region, grams)| GridIntensity { region: region.into(), grams_per_kwh: f64::from(grams) });
    let pue = rate().prop_map(move |(at, rate)| Pue { cluster: name(at), pue: 1.0 + rate / 4.0 });
    let egress = (CLUSTERS, 1..40u32).prop_map(move |(at, tenths)| Egress {
        from: name(at),
        price: Some(egress_price(at, tenths)),
        energy: Some(f64::from(tenths) / 1000.0),
    });
    let trip = (CLUSTERS, CLUSTERS, 1..60u64).prop_filter("two clusters", |(a, b, _)| a != b).prop_map(
        move |(a, b, ms)| RoundTrip { between: vec![name(a), name(b)], latency: Latency::from_ms(ms) },
    );
    let trips = prop_oneof![4 => Just(Vec::new()), 1 => at_most_one(trip)];
    let lists = (
        at_most_one(price),
        at_most_one(power),
        at_most_one(processor),
        at_most_one(grid),
        at_most_one(pue),
        at_most_one(egress),
        trips,
    );
    // Minutes from the start of the test.
    let valid = (prop_oneof![3 => Just(0), 1 => 0..20i64], prop::option::of(10..60i64));
    let values = prop::collection::vec(prop::option::weighted(0.9, (1..600u32).prop_map(f64::from)), 1..9);
    let series = (select(&REGIONS[..]), values).prop_map(|(region, values)| SignalSeries {
        rate: Varying::GridIntensity,
        name: region.into(),
        series: Series { start: Timestamp::UNIX_EPOCH, step: Span::from_secs(300), values },
    });
    (lists, valid, at_most_one(series)).prop_map(|(lists, (time, until), series)| {
        let minute = |minute: i64| Timestamp::UNIX_EPOCH + SignedDuration::from_mins(minute);
        let (prices, power_models, processors, grid_intensity, pue, egress, round_trips) = lists;
        SignalsSpec {
            source: "test".into(),
            basis: None,
            time: minute(time),
            valid_until: until.map(minute),
            prices,
            power_models,
            processors,
            grid_intensity,
            electricity: Vec::new(),
            series,
            pue,
            egress,
            round_trips,
        }
    })
}

fn input() -> impl Strategy<Value = Input> {
    let clusters = || {
        prop_oneof![
            1 => (CLUSTERS, cluster()).prop_map(|(at, cluster)| Input::Nodes(at, cluster.nodes)),
            1 => (CLUSTERS, prop::option::weighted(0.8, (prop::collection::vec(any::<bool>(), 3), 0..2000u64)))
                .prop_map(|(at, reported)| Input::Reported(at, reported)),
            1 => (CLUSTERS, prop::option::of(select(&[TaintEffect::NoSchedule, TaintEffect::NoExecute][..])))
                .prop_map(|(at, effect)| Input::NodeTaint(at, effect)),
            4 => (CLUSTERS, status()).prop_map(|(at, status)| Input::Status(at, status)),
            1 => (CLUSTERS, CLUSTERS, 1..60u64).prop_map(|(at, to, ms)| Input::Latency(at, to, ms)),
            1 => (CLUSTERS, CLUSTERS, 1..60u64).prop_map(|(from, to, ms)| Input::Measured(from, to, ms)),
            1 => (CLUSTERS, prop::option::of(select(&[TaintEffect::NoSchedule, TaintEffect::NoExecute][..])))
                .prop_map(|(at, effect)| Input::Taint(at, effect)),
            1 => (CLUSTERS, prop::option::of(select(&DISKS[..]))).prop_map(|(at, disk)| Input::Label(at, disk)),
            1 => (CLUSTERS, select(&TIERS[..])).prop_map(|(at, tier)| Input::Tier(at, tier)),
            1 => (CLUSTERS, select(&REGIONS[..])).prop_map(|(at, region)| Input::Region(at, region)),
            1 => (CLUSTERS, select(&PROCESSORS[..])).prop_map(|(at, family)| Input::Processor(at, family)),
            1 => (CLUSTERS, any::<bool>()).prop_map(|(at, cordon)| Input::Cordon(at, cordon)),
            1 => (CLUSTERS, any::<bool>()).prop_map(|(at, drain)| Input::Drain(at, drain)),
            1 => (CLUSTERS, prop::option::of(CLUSTERS)).prop_map(|(at, relay)| Input::Closed(at, relay)),
            1 => (CLUSTERS, 0..40u32).prop_map(|(at, price)| Input::EgressPrice(at, price)),
        ]
    };
    let applications = prop_oneof![
        1 => Just(Input::Settled),
        1 => (0..5usize, prop::array::uniform3(1..10u32)).prop_map(|(at, weights)| Input::Weights(at, weights)),
        1 => (0..5usize, any::<bool>()).prop_map(|(at, finished)| Input::Finished(at, finished)),
        3 => (COMPONENTS, CLUSTERS, prop::option::of(CLUSTERS))
            .prop_map(|(at, cluster, from)| Input::Runs(at, cluster, from)),
        3 => (COMPONENTS, any::<bool>()).prop_map(|(at, rolled_back)| Input::RolledBack(at, rolled_back)),
        3 => (COMPONENTS, 0..5u32).prop_map(|(at, tries)| Input::Tries(at, tries)),
        3 => (COMPONENTS, CLUSTERS, 1..10i64)
            .prop_map(|(at, cluster, minutes)| Input::GaveUp(at, cluster, minutes)),
        4 => (COMPONENTS, prop::option::weighted(0.8, 0..20i64))
            .prop_map(|(at, since)| Input::Failing(at, since)),
        3 => (COMPONENTS, CLUSTERS).prop_map(|(at, cluster)| Input::Ready(at, cluster)),
    ];
    let setting = prop_oneof![
        (0..50u32).prop_map(FleetSetting::PriceOfMoves),
        (0..10u32).prop_map(FleetSetting::Pue),
        (1..20u32).prop_map(FleetSetting::ReferenceOfCost),
        (1..90u64).prop_map(FleetSetting::RoundTrip),
    ];
    prop_oneof![
        4 => (0..3usize, signals()).prop_map(|(at, signals)| Input::Signals(at, Box::new(signals))),
        6 => clusters(),
        8 => applications,
        1 => setting.prop_map(Input::Fleet),
        3 => (1..20i64).prop_map(Input::Minutes),
    ]
}

fn spec<'a>(revision: &'a mut Revision, cluster: &str) -> &'a mut ClusterSpec {
    &mut revision.clusters.get_mut(cluster).unwrap().spec
}

/// Returns the placement of a component, if it runs.
fn placed<'a>(
    snapshot: &'a mut SnapshotSpec,
    (application, component): &(String, String),
) -> Option<&'a mut ComponentPlacement> {
    snapshot.placements.get_mut(application)?.spec.components.get_mut(component)
}

impl Input {
    fn change(&self, world: &mut World, plan: &Plan) {
        let World { revision, snapshot } = world;
        let names: Vec<String> = revision.clusters.keys().cloned().collect();
        let name = |at: &usize| names[at % names.len()].clone();
        let now = snapshot.now;
        let minutes = |minutes: &i64| SignedDuration::from_mins(*minutes);
        // The component with this number, as `(application, component)`.
        let components = plan.applications.iter().flat_map(|(name, plan)| {
            plan.components.keys().map(move |component| (name.clone(), component.clone()))
        });
        let components: Vec<(String, String)> = components.collect();
        let component = |at: &usize| components[at % components.len()].clone();
        match self {
            Self::Signals(at, signals) => {
                let path = format!("signals/{at}.yaml");
                revision.signals.insert(path, Signals::new("signals", SignalsSpec::clone(signals)));
            }
            Self::Nodes(at, nodes) => {
                spec(revision, &name(at)).nodes.clone_from(nodes);
                make_roomy(spec(revision, &name(at)));
            }
            Self::Reported(at, reported) => {
                let declared = spec(revision, &name(at)).nodes.iter().flat_map(DeclaredNode::nodes);
                let nodes = reported.as_ref().map(|(ready, foreign)| {
                    let node = |(node, ready): (Node, &bool)| {
                        let foreign = Resources { cpu: Cpu(*foreign), ..Resources::default() };
                        Node { ready: *ready, foreign, ..node }
                    };
                    declared.zip(ready.iter().cycle()).map(node).collect()
                });
                snapshot.clusters.entry(name(at)).or_default().nodes = nodes;
            }
            Self::NodeTaint(at, effect) => {
                let state = snapshot.clusters.entry(name(at)).or_default();
                let first = state.nodes.iter().flatten().next().map(|node| node.name.clone());
                let details = |effect: &TaintEffect| NodeDetails {
                    taints: vec![format!("gpu:{effect:?}")],
                    ..NodeDetails::default()
                };
                state.details.nodes = Some(first.into_iter().zip(effect.iter().map(details)).collect());
            }
            Self::Status(at, status) => snapshot.clusters.entry(name(at)).or_default().status = *status,
            Self::Measured(from, to, ms) => {
                let measured = &mut snapshot.clusters.entry(name(from)).or_default().measured;
                measured.round_trips.insert(name(to), Latency::from_ms(*ms));
                let usage = Usage { watts: Some(*ms as f64), ..Usage::default() };
                measured.usage.insert("node".into(), usage);
            }
            Self::Taint(at, effect) => {
                let taint = |effect: &TaintEffect| Taint { key: "gpu".into(), value: None, effect: *effect };
                spec(revision, &name(at)).taints = effect.iter().map(taint).collect();
            }
            Self::Label(at, disk) => {
                let labels = &mut revision.clusters.get_mut(&name(at)).unwrap().metadata.labels;
                labels.remove("disk");
                labels.extend(disk.map(|disk| ("disk".to_owned(), disk.to_owned())));
            }
            Self::Tier(at, tier) => spec(revision, &name(at)).tier = (*tier).into(),
            Self::Region(at, region) => spec(revision, &name(at)).region = Some((*region).into()),
            Self::Processor(at, family) => spec(revision, &name(at)).processor = Some((*family).into()),
            Self::Cordon(at, cordon) => spec(revision, &name(at)).cordon = *cordon,
            Self::Drain(at, drain) => spec(revision, &name(at)).drain = *drain,
            Self::Closed(at, relay) => {
                revision.fleet.connectivity = Connectivity::Tls;
                let closed = spec(revision, &name(at));
                (closed.outbound_only, closed.relay) = (true, relay.as_ref().map(name));
            }
            Self::EgressPrice(at, price) => {
                spec(revision, &name(at)).egress.price = Some(egress_price(at % names.len(), *price));
            }
            Self::Latency(at, to, ms) => {
                let latency = Latency::from_ms(*ms);
                spec(revision, &name(at)).latency.clusters.insert(name(to), latency);
            }
            Self::Weights(at, weights) => {
                let Some(source) = revision.applications.get_mut(&format!("a{at}")) else { return };
                let [cost, performance, carbon] = weights.map(|tenths| f64::from(tenths) / 10.0);
                let objectives = &mut Arc::make_mut(source).application.spec.objectives;
                *objectives = Objectives { cost, performance, carbon, ..*objectives };
            }
            Self::Fleet(setting) => {
                let fleet = &mut revision.fleet;
                match setting {
                    FleetSetting::PriceOfMoves(price) => fleet.moves.price = Some(f64::from(*price) / 100.0),
                    FleetSetting::Pue(pue) => fleet.defaults.pue = 1.0 + f64::from(*pue) / 10.0,
                    FleetSetting::ReferenceOfCost(cost) => fleet.references.cost = f64::from(*cost) / 4.0,
                    FleetSetting::RoundTrip(ms) => {
                        fleet.defaults.other_region_latency = Latency::from_ms(*ms);
                    }
                }
            }
            Self::Finished(at, finished) => {
                let name = format!("a{at}");
                let Some(source) = revision.applications.get(&name) else { return };
                let jobs = source.manifests.iter().flat_map(|(component, manifests)| {
                    let jobs = manifests.iter().filter(|manifest| manifest.object["kind"] == "Job");
                    jobs.map(move |job| (format!("{component}/migrate"), job_hash(&job.object)))
                });
                let jobs = jobs.filter(|_| *finished).collect();
                snapshot.finished.insert(name, jobs);
            }
            Self::Settled => snapshot.placements = placements(plan),
            Self::Runs(at, cluster, from) => {
                let Some(placed) = placed(snapshot, &component(at)) else { return };
                placed.cluster = Some(name(cluster));
                placed.moving = from.as_ref().filter(|from| name(from) != name(cluster)).map(|from| Move {
                    from: name(from),
                    phase: MovePhase::Placing,
                    deadline: now,
                });
            }
            Self::RolledBack(at, rolled_back) => {
                let Some(placed) = placed(snapshot, &component(at)) else { return };
                let cause = if *rolled_back { Cause::RolledBack } else { Cause::Asked };
                placed.arrived = Some(Arrival { at: now, cause });
            }
            Self::Tries(at, tries) => {
                let Some(placed) = placed(snapshot, &component(at)) else { return };
                placed.tries = *tries;
            }
            Self::GaveUp(at, to, until) => {
                let component = component(at);
                let Some(placed) = placed(snapshot, &component) else { return };
                let manifests = revision.applications[&component.0].fingerprint(&component.1);
                placed.gave_up = Some(GaveUp { cluster: name(to), until: now + minutes(until), manifests });
            }
            Self::Failing(at, since) => {
                let component = component(at);
                let home = placed(snapshot, &component).and_then(|placed| placed.cluster.clone());
                let Some(home) = home else { return };
                let state = snapshot.clusters.entry(home).or_default();
                let key = qonnect_schema::ComponentRef::new(&component.0, &component.1);
                match since {
                    Some(since) => state.failing.insert(key, now - minutes(since)),
                    None => state.failing.remove(&key),
                };
            }
            Self::Ready(at, cluster) => {
                let (application, component) = component(at);
                let status = ComponentStatus {
                    application,
                    component,
                    generation: 1,
                    health: Health::Ready,
                    reason: String::new(),
                    message: String::new(),
                    objects: 1,
                };
                snapshot.clusters.entry(name(cluster)).or_default().components = vec![status];
            }
            Self::Minutes(by) => snapshot.now += minutes(by),
        }
    }
}

proptest! {
    #![proptest_config(config(192))]

    /// It fails if `Touched` overlooks a change, or if the planner keeps anything that depends on what changed.
    #[test]
    fn a_reused_planner_gives_the_same_plan_as_a_new_one(
        mut world in with_one_best_plan(),
        // Changes before the first plan, which cost no time: many faults need two of them together.
        first in prop_oneof![Just(Vec::new()), prop::collection::vec(input(), 0..100)],
        inputs in prop::collection::vec(input(), 1..10),
    ) {
        let before = plan(&world.revision, &world.snapshot);
        first.iter().for_each(|input| input.change(&mut world, &before));
        let mut planner = Planner::new(&world.revision, &world.snapshot);
        let mut reported = planner.plan();
        for input in inputs {
            let before = world.clone();
            input.change(&mut world, &reported);
            let World { revision, snapshot } = &world;
            match Touched::between((&before.revision, &before.snapshot), (revision, snapshot)) {
                Some(touched) => {
                    for (name, planned) in planner.replan(revision, snapshot, &touched) {
                        reported.applications.insert(name, planned.unwrap());
                    }
                }
                None => {
                    planner = Planner::new(revision, snapshot);
                    reported = planner.plan();
                }
            }
            let expected = plan(revision, snapshot);
            prop_assert_eq!(places(&reported), places(&expected), "after {:?}", input);
            prop_assert_eq!(planner.plan(), expected, "after {:?}", input);
        }
    }
}
