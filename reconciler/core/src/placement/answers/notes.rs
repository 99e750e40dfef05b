//! Notes about the input of a plan: signals that are not valid, and values that are missing, so that defaults count instead.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use qonnect_schema::documents::component::Component;
use qonnect_schema::revision::{ApplicationSource, Revision};
use qonnect_schema::{SnapshotSpec, kinds};

use super::rates;
use crate::rates::{ClusterRates, CurrentSignals, Source};
use crate::render::startup;
use crate::text::name_first;
use crate::ties::{self, Ties};

/// The number of clusters or regions that a note names.
const NAMED_MAX: usize = 3;

/// Returns the notes, one sentence each. Values that no application weighs or limits are left out.
pub(crate) fn notes(revision: &Revision, snapshot: &SnapshotSpec) -> Vec<String> {
    let mut notes = silent(revision, snapshot.now);
    notes.extend(data(revision, snapshot));
    notes.extend(of_components(revision));
    notes.extend(rates::notes(revision, snapshot));
    if sends(revision) {
        notes.extend(egress(revision, snapshot));
    }
    notes
}

/// Returns a note about each rate of egress that only the fleet's default gives.
fn egress(revision: &Revision, snapshot: &SnapshotSpec) -> Vec<String> {
    let signals = CurrentSignals::at(snapshot.now, &revision.signals);
    let of = |cluster| ClusterRates::new(&revision.fleet, &signals, snapshot, cluster).egress();
    let all: Vec<_> = revision.clusters.iter().map(|(name, cluster)| (name, of(cluster))).collect();
    let note = |(at, (what, unit)): (usize, (&str, &str))| {
        let missing = || all.iter().filter(move |(_, rates)| matches!(rates[at].source, Source::Fleet));
        let default = missing().next()?.1[at].value;
        let clusters = name_first(missing().map(|(name, _)| name), NAMED_MAX);
        Some(format!(
            "the {what} of egress is unknown for {clusters}: the fleet's default of {default} {unit} counts"
        ))
    };
    [("price", "per GB"), ("energy", "kWh per GB")].into_iter().enumerate().filter_map(note).collect()
}

/// Returns what is unknown about a component, each with the line that would make it known.
pub(crate) fn of_component(source: &ApplicationSource, component: &Component) -> Vec<String> {
    let unknown: BTreeSet<String> =
        ties::objects(source, &component.name).filter_map(kinds::unknown).collect();
    let unknown = unknown.iter().map(|kind| {
        format!(
            "the kind {kind} is unknown, so the component does not move for a better score, and other moves \
             leave the old object behind; {}",
            kinds::advice(kind)
        )
    });
    let is_unprobed =
        source.objects(&component.name).any(|object| startup::probe(source, component, object).is_some());
    let unprobed = "called without a readiness probe, so a move waits only until the new pods accept connections; \
         give them a `readinessProbe`";
    unknown.chain(is_unprobed.then(|| unprobed.into())).collect()
}

/// Returns each note about components once, with the components that it concerns.
fn of_components(revision: &Revision) -> Vec<String> {
    let mut concerned: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    for (name, source) in &revision.applications {
        for component in &source.application.spec.components {
            for note in of_component(source, component) {
                concerned.entry(note).or_default().insert(format!("{name}/{}", component.name));
            }
        }
    }
    concerned.iter().map(|(note, all)| format!("{}: {note}", name_first(all, NAMED_MAX))).collect()
}

/// Returns a note about the components that have data.
fn data(revision: &Revision, snapshot: &SnapshotSpec) -> Option<String> {
    let components = revision.applications.iter().flat_map(|(name, source)| {
        let components = source.application.spec.components.iter();
        let with_data =
            components.filter(|component| Ties::Snapshot(snapshot).has_data(source, &component.name));
        with_data.map(move |component| format!("{name}/{}", component.name))
    });
    let components: BTreeSet<String> = components.collect();
    let named = name_first(&components, NAMED_MAX);
    match components.len() {
        0 => None,
        1 => Some(format!("{named} has data: once it runs, only a person moves it")),
        _ => Some(format!("{named} have data: once they run, only a person moves them")),
    }
}

/// Returns a note about each document of signals that is not valid at this moment.
fn silent(revision: &Revision, now: Timestamp) -> Vec<String> {
    let signals = revision.signals.iter();
    signals
        .filter_map(|(path, signals)| match signals.spec.valid_until {
            Some(until) if until <= now => {
                Some(format!("{path} ended at {until}: what else is known of the same counts"))
            }
            _ if signals.spec.time > now => {
                Some(format!("{path} counts from {} on, and not yet", signals.spec.time))
            }
            _ => None,
        })
        .collect()
}

/// Returns whether any component has traffic, or state that a move copies.
fn sends(revision: &Revision) -> bool {
    let mut components =
        revision.applications.values().flat_map(|source| &source.application.spec.components);
    components.any(|component| {
        let mut traffic = component.depends_on.iter().filter_map(|dependency| dependency.traffic);
        component.state.is_some() || traffic.any(|traffic| traffic.sends.0 + traffic.receives.0 > 0)
    })
}
