//! Tests the log against power cuts, torn sectors, flipped bits, full disks and failed syncs. After each of them, either
//! everything that was acknowledged is still there, or opening the file fails.
//!
//! A file in memory records every operation of redb. From these records the tests build what a disk may hold after a
//! power cut: all operations up to the last sync, and any part of the later ones.

use std::panic::{AssertUnwindSafe, catch_unwind};

use fastrand::Rng;
use openraft::storage::RaftLogStorage;
use openraft::type_config::alias::VoteOf;
use tokio::runtime::Runtime;

use super::types::Types;

mod file;
mod work;

use file::{Failure, File, Unsynced, image};
use work::{Content, WriteRecord, open, work};

/// Returns the number of cases to test. CI and `make soak` set more.
fn cases() -> u64 {
    let cases = std::env::var("QONNECT_CRASH_CASES").ok();
    cases.map_or(500, |cases| cases.parse().expect("QONNECT_CRASH_CASES is a number"))
}

/// How many writes to make to each log: enough for the file to grow, to shrink, and to use both commit slots of redb.
const WRITES: usize = 12;

fn runtime() -> Runtime {
    tokio::runtime::Builder::new_current_thread().build().expect("a runtime needs no more than memory")
}

/// Returns the contents that are allowed after `cut` operations: that of the newest acknowledged write, and those of the
/// later writes that had begun.
fn possible(records: &[WriteRecord], cut: usize) -> impl Iterator<Item = &Content> {
    let acknowledged =
        records.iter().rposition(|record| record.acknowledged.is_some_and(|at| at <= cut)).unwrap_or(0);
    records[acknowledged..]
        .iter()
        .enumerate()
        .filter(move |(n, record)| *n == 0 || record.begun <= cut)
        .map(|(_, record)| &record.content)
}

/// Returns whether `found` is allowed after `cut` operations.
///
/// Entries that are appended without waiting are synced one by one. So a part of an unacknowledged write is allowed, too.
fn is_possible(records: &[WriteRecord], cut: usize, found: &Content) -> bool {
    let candidates: Vec<&Content> = possible(records, cut).collect();
    candidates.contains(&found) || candidates.windows(2).any(|pair| found.is_between(pair[0], pair[1]))
}

/// Opens the file that a crash has left, and reads the log. Returns `None` if that fails.
///
/// Debug builds of redb panic where release builds return an error.
fn reopen(runtime: &Runtime, bytes: Vec<u8>) -> Option<Content> {
    let file = File::holding(bytes);
    let read = || {
        runtime.block_on(async {
            let mut log = open(&file).ok()?;
            let content = Content::read(&mut log).await.ok()?;
            log.close().await;
            Some(content)
        })
    };
    catch_unwind(AssertUnwindSafe(read)).ok().flatten()
}

#[test]
fn after_a_power_cut_the_log_holds_all_that_was_acknowledged() {
    let runtime = runtime();
    let mut left = cases() / 2;
    let mut seed = 0;
    let mut shorter = 0;
    while left > 0 {
        seed += 1;
        let mut rng = Rng::with_seed(seed);
        let file = File::default();
        let records = runtime.block_on(async {
            let mut log = open(&file).unwrap();
            let records = work(&mut log, &file, WRITES, &mut rng).await;
            log.close().await;
            records
        });
        let journal = file.journal();
        for cut in 0..=journal.len() {
            let kinds = [Unsynced::Dropped, Unsynced::Kept, Unsynced::Some, Unsynced::Torn];
            // Tests each prefix without the unsynced operations, and with one of the other cases.
            for unsynced in [Unsynced::Dropped, kinds[rng.usize(1..4)]] {
                let found = reopen(&runtime, image(&journal, cut, unsynced, &mut rng));
                left = left.saturating_sub(1);
                let Some(found) = found else {
                    // Only a file whose creation was not finished may be unreadable, as nothing was acknowledged yet.
                    let finished = records[0].acknowledged <= Some(cut);
                    assert!(!finished, "seed {seed}, {cut} operations, {unsynced:?}: refused");
                    continue;
                };
                assert!(
                    is_possible(&records, cut, &found),
                    "seed {seed}, {cut} operations, {unsynced:?}: {found:?}"
                );
                shorter += u64::from(Some(&found) != records.last().map(|record| &record.content));
            }
        }
    }
    assert!(shorter > 0, "no cut has lost anything");
}

#[test]
fn a_flipped_bit_after_a_crash_is_detected_or_harmless() {
    let runtime = runtime();
    let (mut left, mut seed, mut refused) = (cases() / 4, 1_000_000, 0);
    while left > 0 {
        seed += 1;
        let mut rng = Rng::with_seed(seed);
        let file = File::default();
        let records = runtime.block_on(async {
            let mut log = open(&file).unwrap();
            work(&mut log, &file, WRITES, &mut rng).await
        });
        let journal = file.journal();
        for _ in 0..50 {
            let cut = rng.usize(journal.len() / 2..=journal.len());
            let mut bytes = image(&journal, cut, Unsynced::Dropped, &mut rng);
            if bytes.is_empty() {
                continue;
            }
            let at = rng.usize(..bytes.len());
            bytes[at] ^= 1 << rng.u8(..8);
            match reopen(&runtime, bytes) {
                Some(found) => assert!(
                    is_possible(&records, cut, &found),
                    "seed {seed}, {cut} operations, byte {at}: {found:?}"
                ),
                None => refused += 1,
            }
            left = left.saturating_sub(1);
        }
    }
    assert!(refused > 0, "no flip was detected");
}

#[test]
fn a_full_disk_or_a_failed_sync_ends_the_writer_and_loses_nothing_that_was_acknowledged() {
    let runtime = runtime();
    let (mut left, mut seed, mut failed) = (cases() / 4, 2_000_000, 0);
    while left > 0 {
        seed += 1;
        let mut rng = Rng::with_seed(seed);
        let failure = if rng.bool() { Failure::NoSpace } else { Failure::SyncFailed };
        let file = File::failing(rng.usize(1..400), failure);
        let records = runtime.block_on(async {
            let mut log = open(&file).ok()?;
            let records = work(&mut log, &file, WRITES, &mut rng).await;
            if file.has_failed() {
                // After a failure no write may be acknowledged.
                assert!(records.last().is_some_and(|record| record.acknowledged.is_none()), "seed {seed}");
                assert!(
                    log.save_vote(&VoteOf::<Types>::new(99, 1)).await.is_err(),
                    "seed {seed}: written after a failure"
                );
            }
            Some(records)
        });
        failed += u64::from(file.has_failed());
        let Some(records) = records else { continue };
        let journal = file.journal();
        for unsynced in [Unsynced::Dropped, Unsynced::Kept, Unsynced::Some, Unsynced::Torn] {
            let found = reopen(&runtime, image(&journal, journal.len(), unsynced, &mut rng));
            let found = found.unwrap_or_else(|| panic!("seed {seed}, {failure:?}, {unsynced:?}: refused"));
            assert!(
                is_possible(&records, journal.len(), &found),
                "seed {seed}, {failure:?}, {unsynced:?}: {found:?}"
            );
            left = left.saturating_sub(1);
        }
    }
    assert!(failed > 0, "nothing has failed");
}
