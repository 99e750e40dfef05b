//! Writes `placements/<application>.yaml` for each application whose decision changes.

use std::collections::BTreeMap;
use std::sync::Arc;

use qonnect_schema::documents::placement::{Candidate, ComponentPlacement, PlacementSpec};
use qonnect_schema::documents::snapshot::Brake;
use qonnect_schema::documents::waiting::WaitsFor;
use qonnect_schema::revision::ApplicationSource;
use qonnect_schema::{ComponentRef, Placement, layout};

use super::{Files, Input, Rendered, document, licence};
use crate::connectivity::node_ports::{NodePorts, are_recorded};
use crate::moves::{AllProgress, Progress, Transition, Waiting};

/// How many runners-up a placement keeps for each component. `qonnect explain` shows all of them.
pub(super) const RUNNERS_UP_MAX: usize = 5;

/// How many refused clusters a placement keeps for each component.
pub(super) const REFUSED_MAX: usize = 20;

/// Adds all placements to the tree, and returns the changed ones; `None` for an application that was removed.
pub(super) fn write(
    input: &Input<'_>,
    decided: (AllProgress, BTreeMap<String, NodePorts>),
    (waiting, rendered): (&Waiting, &mut Rendered),
    tree: &mut Files,
) -> BTreeMap<String, Option<Placement>> {
    let changed = changed(input, decided, waiting, rendered);
    for (name, placement) in &changed {
        if let Some(placement) = placement {
            tree.insert(layout::placement(name), document(placement));
        }
    }
    for (name, placement) in &input.snapshot.placements {
        if changed.contains_key(name) {
            continue;
        }
        let path = layout::placement(name);
        // Reuses the deployed bytes, which is faster than writing the document again. Bytes that another writer may
        // have changed are not reused.
        let deployed = input.deployed.files.get(&path).filter(|_| !input.deployed.foreign).cloned();
        tree.insert(path, deployed.unwrap_or_else(|| document(placement)));
    }
    changed
}

fn changed(
    input: &Input<'_>,
    (progress, mut node_ports): (AllProgress, BTreeMap<String, NodePorts>),
    waiting: &Waiting,
    rendered: &mut Rendered,
) -> BTreeMap<String, Option<Placement>> {
    let known = &input.snapshot.placements;
    let gone = known.keys().filter(|name| !progress.contains_key(*name) && !input.frozen.contains(*name));
    let mut changed: BTreeMap<_, _> = gone.map(|name| (name.clone(), None)).collect();
    for (name, components) in progress {
        let source = input.revision.applications.get(&name);
        let asked = match source {
            Some(source) => asked(input, source, waiting, rendered),
            None => "",
        };
        let node_ports = node_ports.remove(&name).unwrap_or_default();
        let same = known.get(&name).is_some_and(|placement| {
            (placement.spec.asked == asked || placement.spec.asked.is_empty())
                && are_recorded(&placement.node_ports(), &node_ports, source.map(Arc::as_ref))
                && placement.spec.components.len() == components.len()
                && components.values().all(|progress| progress.transition == Transition::Stayed)
        });
        if same {
            continue;
        }
        let mut spec = PlacementSpec {
            revision: input.revision.commit.clone(),
            kb_index: input.snapshot.index,
            epoch: input.epoch,
            strategy: source.map(|source| source.application.spec.strategy).unwrap_or_default(),
            asked: asked.into(),
            components: components.into_iter().map(|(name, progress)| (name, shortened(progress))).collect(),
        };
        if licence::hides_figures(input.snapshot) {
            spec.components.values_mut().for_each(licence::hide_figures);
        }
        let placement = Placement::new(name.clone(), spec).with_node_ports(&node_ports);
        changed.insert(name, Some(placement));
    }
    changed
}

/// Returns the hash of the application that its placement fulfils.
///
/// The decision after a person has changed an application begins all moves that the change causes. From then on the hash is
/// the new one, so that later moves have other causes. It stays the old one only while the brake is engaged, or while a move waits
/// for other moves or for people, so that this move keeps the cause `asked`.
fn asked<'a>(
    input: &Input<'a>,
    source: &Arc<ApplicationSource>,
    waiting: &Waiting,
    rendered: &'a mut Rendered,
) -> &'a str {
    let name = source.application.name();
    let components = source.application.spec.components.iter();
    let mut moves = components.filter_map(|component| waiting.get(&ComponentRef::new(name, &component.name)));
    let is_braked = input.snapshot.brake.as_ref().is_some_and(Brake::is_engaged);
    let is_kept_back = is_braked
        || moves.any(|waiting| match waiting.waits_for {
            WaitsFor::InFlight
            | WaitsFor::MinAvailable
            | WaitsFor::Room
            | WaitsFor::Brake
            | WaitsFor::Approval => true,
            WaitsFor::Leader
            | WaitsFor::Residence
            | WaitsFor::Failback
            | WaitsFor::PerHour
            | WaitsFor::FailoverAfter
            | WaitsFor::Retry
            | WaitsFor::Data
            | WaitsFor::Proof => false,
        });
    let before = input.snapshot.placements.get(name).map(|placement| &placement.spec.asked);
    match before.filter(|before| !before.is_empty() && is_kept_back) {
        Some(before) => before,
        None => rendered.asked(source),
    }
}

/// Returns the placement with only the best runners-up and the first refused clusters. In a fleet of thousands of
/// clusters the others would fill the file.
pub(super) fn shortened(progress: Progress) -> ComponentPlacement {
    let (mut runners_up, mut refused): (Vec<Candidate>, Vec<Candidate>) =
        progress.placement.others.into_iter().partition(|other| other.refused.is_none());
    runners_up.truncate(RUNNERS_UP_MAX);
    refused.truncate(REFUSED_MAX);
    runners_up.append(&mut refused);
    ComponentPlacement { others: runners_up, ..progress.placement }.into_stored()
}
