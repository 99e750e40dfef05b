//! Sums of what components cost, use and emit, by tier, region and application.

use std::collections::BTreeMap;

use qonnect_schema::SnapshotSpec;
use qonnect_schema::api::{Part, PerHour, Sample, TotalView};
use qonnect_schema::documents::snapshot::ClusterStatus;
use qonnect_schema::revision::Revision;

use crate::knowledge::FirstPlaces;
use crate::placement::fleet::raw::{Objective, Raw};
use crate::placement::ids::{ClusterId, ComponentId};
use crate::placement::problem::Problem;

/// Returns the sums for the whole fleet and for each of its parts that runs something.
pub fn totals(revision: &Revision, snapshot: &SnapshotSpec) -> Vec<TotalView> {
    let problem = Problem::new(revision, snapshot);
    let mut sums: BTreeMap<(Part, String), PerHour> = BTreeMap::new();
    sums.insert((Part::Fleet, String::new()), PerHour::default());
    for (id, here, per_hour) in each(&problem, |id| problem.components[id].home) {
        let cluster = &problem.clusters[here].document.spec;
        let application = &problem.application(id).name;
        let parts = [
            (Part::Fleet, String::new()),
            (Part::Tier, cluster.tier.clone()),
            (Part::Region, cluster.region.clone().unwrap_or_default()),
            (Part::Application, application.clone()),
            (Part::Component, format!("{application}/{}", problem.spec(id).name)),
        ];
        for part in parts {
            sums.entry(part).or_default().add(&per_hour);
        }
    }
    let currency = || revision.fleet.currency().map(str::to_owned);
    sums.into_iter()
        .map(|((by, name), per_hour)| TotalView { by, name, per_hour, currency: currency() })
        .collect()
}

/// Returns the sums of this moment by tier, and what they would be if each component still ran where it was first placed.
///
/// A component makes no difference while it could not have stayed, nor in an amount that rests on a guessed or stale rate.
///
/// The second value holds the first places for the next sample: without the components that are gone, and with those that are new.
pub fn sample(revision: &Revision, snapshot: &SnapshotSpec, first: &FirstPlaces) -> (Sample, FirstPlaces) {
    let problem = Problem::new(revision, snapshot);
    let mut tiers: BTreeMap<String, PerHour> = BTreeMap::new();
    let mut next = FirstPlaces::new();
    for (id, here, per_hour) in each(&problem, |id| problem.components[id].home) {
        let cluster = &problem.clusters[here];
        tiers.entry(cluster.document.spec.tier.clone()).or_default().add(&per_hour);
        let (application, component) = (&problem.application(id).name, &problem.spec(id).name);
        let known = first.get(application).and_then(|places| places.get(component));
        // A cluster that has left the fleet has no prices any more.
        let place = known.filter(|name| problem.find_cluster(name).is_some()).unwrap_or(&cluster.name);
        next.entry(application.clone()).or_default().insert(component.clone(), place.clone());
    }
    let stayed = |id: ComponentId| {
        let place = next.get(&problem.application(id).name)?.get(&problem.spec(id).name)?;
        let first = problem.find_cluster(place)?;
        let cluster = &problem.clusters[first];
        let spec = &cluster.document.spec;
        let is_out = cluster.status == ClusterStatus::Lost
            || cluster.maintenance.is_some()
            || spec.drain
            || spec.fenced;
        if is_out { problem.components[id].home } else { Some(first) }
    };
    let mut unmoved = PerHour::default();
    // Both yield the same components: those that have a cluster.
    let pairs = each(&problem, |id| problem.components[id].home).zip(each(&problem, stayed));
    for ((_, here, moved), (_, there, kept)) in pairs {
        let compared = |objective: Objective| {
            let is_sure = [here, there].into_iter().all(|end| {
                let cluster = &problem.clusters[end];
                (cluster.doubts.unsure() & objective.rates(cluster.electricity.is_some())).is_empty()
            });
            if is_sure { kept } else { moved }
        };
        unmoved.add(&PerHour {
            placed: 1,
            cost: compared(Objective::Cost).cost,
            energy: compared(Objective::Energy).energy,
            carbon: compared(Objective::Carbon).carbon,
        });
    }
    let sample = Sample { time: snapshot.now, tiers, unmoved: Some(unmoved) };
    (sample, next)
}

/// Returns the place of each component that has one, with what it costs there. That includes the traffic of its own calls.
fn each<'a>(
    problem: &'a Problem,
    place: impl Fn(ComponentId) -> Option<ClusterId> + 'a,
) -> impl Iterator<Item = (ComponentId, ClusterId, PerHour)> + 'a {
    problem.live().filter_map(move |id| {
        let here = place(id)?;
        let mut sum = per_hour(&problem.raw(id, here));
        for call in problem.components[id].calls.iter().filter(|call| call.outgoing) {
            let traffic = place(call.other).map(|there| problem.exchanged(call, here, there));
            traffic.iter().flatten().for_each(|raw| sum.add(&per_hour(raw)));
        }
        Some((id, here, PerHour { placed: 1, ..sum }))
    })
}

fn per_hour(raw: &Raw) -> PerHour {
    let (cost, energy, carbon) = (raw[Objective::Cost], raw[Objective::Energy], raw[Objective::Carbon]);
    PerHour { placed: 0, cost, energy, carbon }
}
