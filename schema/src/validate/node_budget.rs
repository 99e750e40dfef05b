//! Limits the memory that the declared nodes of all clusters take in a plan, where each node holds a copy of its labels.
//!
//! Nodes beyond the limit do not count. An error would refuse the whole revision, also of a fleet that runs with it.

use std::collections::BTreeMap;

use super::findings::{Findings, Origin};
use crate::Cluster;
use crate::documents::cluster::{ADDED_MAX, DeclaredNode};
use crate::layout;

/// A quarter of the memory that the chart gives a lead, which may hold a plan, its successor and a what-if at once.
const BYTES_MAX: u64 = 128 << 20;

/// What a node takes besides its texts, with one block of a map for its labels.
const NODE_BYTES: u64 = 1_024;

/// What a label, taint or extended resource takes besides its texts.
const ENTRY_BYTES: u64 = 128;

/// A `count` is never lowered below this, so that the nodes keep the numbers in their names.
const COUNT_MIN: u32 = 2;

/// An entry of `nodes` or of `growth.nodes`.
struct Entry<'a> {
    cluster: &'a str,
    pointer: String,
    count: &'a mut u32,
    /// How many of its nodes a plan holds.
    planned: u32,
    bytes_each: u64,
}

/// Lowers the highest counts of the largest clusters until all nodes fit, with one warning for each cluster that loses some.
///
/// *Guarantees:* A cluster that needs no more than an equal share keeps all its nodes.
pub(super) fn limit(clusters: &mut BTreeMap<String, Cluster>, findings: &mut Findings) {
    let mut entries = Vec::new();
    for (cluster, Cluster { spec, .. }) in clusters {
        // An added node also gets the labels that all existing nodes share.
        let shared = spec.nodes.iter().map(bytes).min().unwrap_or_default();
        for (at, node) in spec.nodes.iter_mut().enumerate() {
            let pointer = format!("/spec/nodes/{at}/count");
            let (planned, bytes_each) = (node.count, NODE_BYTES + bytes(node));
            entries.push(Entry { cluster, pointer, count: &mut node.count, planned, bytes_each });
        }
        for (at, pool) in spec.growth.iter_mut().flat_map(|growth| &mut growth.nodes).enumerate() {
            let pointer = format!("/spec/growth/nodes/{at}/count");
            let (planned, bytes_each) = (pool.count.min(ADDED_MAX), NODE_BYTES + bytes(pool) + shared);
            entries.push(Entry { cluster, pointer, count: &mut pool.count, planned, bytes_each });
        }
    }
    let needed = total(&entries, u32::MAX);
    if needed <= BYTES_MAX {
        return;
    }
    let mut by_cluster: Vec<_> = entries.chunk_by_mut(|one, next| one.cluster == next.cluster).collect();
    by_cluster.sort_by_cached_key(|own| total(own, u32::MAX));
    let (mut left, count) = (BYTES_MAX, by_cluster.len());
    for (at, own) in by_cluster.into_iter().enumerate() {
        let most = highest_count(own, left / (count - at) as u64);
        left = left.saturating_sub(total(own, most));
        for (nth, entry) in own.iter_mut().filter(|entry| entry.planned > most).enumerate() {
            *entry.count = most;
            if nth == 0 {
                warn(entry, needed, findings);
            }
        }
    }
}

/// Returns the memory of the entries if each has at most so many nodes.
fn total(entries: &[Entry<'_>], most: u32) -> u64 {
    let each = entries.iter().map(|entry| entry.bytes_each.saturating_mul(entry.planned.min(most).into()));
    each.fold(0, u64::saturating_add)
}

/// Returns the highest count with which the entries fit, found bit by bit.
fn highest_count(entries: &[Entry<'_>], room: u64) -> u32 {
    let higher = |most: u32, bit: u32| {
        if total(entries, most | (1 << bit)) <= room { most | (1 << bit) } else { most }
    };
    (0..u32::BITS).rev().fold(0, higher).max(COUNT_MIN)
}

fn warn(entry: &Entry<'_>, needed: u64, findings: &mut Findings) {
    let file = format!("{}/{}.yaml", layout::CLUSTERS, entry.cluster);
    let message = format!(
        "only {} nodes of each entry count: the declared nodes of all clusters would take {} MiB in a plan, and the limit is {} MiB",
        entry.count,
        needed.div_ceil(1 << 20),
        BYTES_MAX >> 20
    );
    findings
        .warning(Origin::document(&file, None), "too-many-nodes", entry.pointer.clone(), message)
        .help("lower `count`, keep only the labels that pods ask for, or remove `nodes` where an agent reports them");
}

/// Estimates the memory of the texts, labels, taints and extended resources of one node.
fn bytes(node: &DeclaredNode) -> u64 {
    let entries = node.labels.len() + node.taints.len() + node.extended.len();
    let texts = serde_json::to_string(node).map_or(0, |text| text.len());
    entries as u64 * ENTRY_BYTES + texts as u64
}
