//! Tests of the log and the state machine without a running openraft.

use std::collections::{BTreeMap, BTreeSet};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::sync::Arc;

use jiff::Timestamp;
use openraft::storage::{IOFlushed, RaftLogStorage};
use openraft::testing::log::{StoreBuilder, Suite};
use openraft::type_config::alias::{EntryOf, LogIdOf, VoteOf};
use openraft::vote::RaftLeaderId;
use openraft::vote::leader_id_adv::CommittedLeaderId;
use openraft::{EntryPayload, Membership, RaftLogReader, StorageError};
use qonnect_core::knowledge::{Change, Command};
use tempfile::TempDir;
use tokio::runtime::Runtime;

use super::disk::Disk;
use super::log::{Log, decode};
use super::machine::Machine;
use super::types::{Member, Types};
use crate::consensus::folder::Folder;

struct Stores;

impl StoreBuilder<Types, Log, Machine, TempDir> for Stores {
    async fn build(&self) -> Result<(TempDir, Log, Machine), StorageError<Types>> {
        let folder = tempfile::tempdir().expect("a folder for the test");
        let log = Log::open(&folder.path().join("log.redb"), 0).expect("an empty folder opens");
        let (machine, _) = Machine::open(folder.path().join("snapshot.json"), Default::default())
            .expect("an empty folder opens");
        Ok((folder, log, machine))
    }
}

fn runtime() -> Runtime {
    tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build().unwrap()
}

#[test]
fn the_storage_passes_openrafts_own_suite() {
    runtime().block_on(Suite::test_all(Stores)).unwrap();
}

/// Everything that a restart reads.
type Content = (Option<VoteOf<Types>>, Option<LogIdOf<Types>>, Vec<EntryOf<Types>>);

async fn content(log: &mut Log) -> std::io::Result<Content> {
    Ok((log.read_vote().await?, log.get_log_state().await?.last_log_id, log.try_get_log_entries(..).await?))
}

pub(super) fn entry(index: u64) -> EntryOf<Types> {
    let change = Change::OpenEpoch { node: 1, term: index, group: "g".into() };
    let command = Command::new(format!("key-{index}"), Timestamp::UNIX_EPOCH, change);
    let log_id = LogIdOf::<Types>::new(CommittedLeaderId::new(1, 1), index);
    EntryOf::<Types> { log_id, payload: EntryPayload::Normal(Arc::new(command)) }
}

/// Writes a log of 200 entries and closes it.
async fn written(path: &Path) -> Content {
    let mut log = Log::open(path, 1).unwrap();
    log.save_vote(&VoteOf::<Types>::new(1, 1)).await.unwrap();
    for index in 1..=200 {
        log.append([entry(index)], IOFlushed::noop()).await.unwrap();
    }
    let content = content(&mut log).await.unwrap();
    log.close().await;
    content
}

#[test]
fn a_new_log_counts_only_once_its_folder_and_the_one_above_are_synced() {
    let data = tempfile::tempdir().unwrap();
    let path = Folder::open(data.path()).unwrap().log();
    let mut synced = Vec::new();
    let opened = Disk::open_durably(&path, &mut |folder| {
        assert!(path.exists());
        synced.push(folder.canonicalize()?);
        Ok(())
    });
    let data = data.path().canonicalize().unwrap();
    assert!(opened.is_ok());
    assert_eq!(synced, [data.join("knowledge"), data.clone()]);
    let full = Disk::open_durably(&data.join("other.redb"), &mut |_| Err(std::io::Error::other("full")));
    assert!(full.is_err());
}

#[test]
fn a_flipped_bit_is_detected_or_harmless() {
    let runtime = runtime();
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("log.redb");
    let before = runtime.block_on(written(&path));
    let bytes = std::fs::read(&path).unwrap();
    let mut refused = 0;
    for page in 0..bytes.len() / 4096 {
        for at in [8, 40, 1_000, 2_500, 4_000] {
            let mut flipped = bytes.clone();
            flipped[page * 4096 + at] ^= 0x10;
            std::fs::write(&path, flipped).unwrap();
            // redb panics in debug builds where it returns an error in release builds. Both count as detected.
            let opened = catch_unwind(AssertUnwindSafe(|| {
                runtime.block_on(async {
                    let mut log = Log::open(&path, 1).ok()?;
                    let after = content(&mut log).await.ok()?;
                    log.close().await;
                    Some(after)
                })
            }));
            match opened {
                Ok(Some(after)) => {
                    assert_eq!(after, before, "a flip in page {page} at {at} was not detected")
                }
                Ok(None) | Err(_) => refused += 1,
            }
        }
    }
    assert!(refused > 0, "no flip was detected");
}

#[test]
fn a_new_leader_completes_a_half_done_change_of_the_group() {
    let data = tempfile::tempdir().unwrap();
    let folder = || Folder::open(data.path()).unwrap();
    runtime().block_on(async {
        let joint = Membership::new(
            vec![BTreeSet::from([1]), BTreeSet::from([1])],
            BTreeMap::from([(1, Member::default())]),
        );
        let first = folder();
        let mut log = Log::open(&first.log(), 1).unwrap();
        let log_id = LogIdOf::<Types>::new(CommittedLeaderId::new(0, 0), 0);
        let payload = EntryPayload::Membership(joint.unwrap());
        log.append([EntryOf::<Types> { log_id, payload }], IOFlushed::noop()).await.unwrap();
        log.save_vote(&VoteOf::<Types>::new(1, 1)).await.unwrap();
        log.close().await;
        drop(first);

        let raft = super::Raft::start(folder(), 1, None, tokio::sync::mpsc::channel(1).0).await.unwrap();
        let whole = |metrics: &openraft::RaftMetrics<Types>| {
            metrics.membership_config.membership().get_joint_config().len() == 1
        };
        let wait = raft.raft.wait(Some(std::time::Duration::from_secs(30)));
        wait.metrics(whole, "the end of the change").await.unwrap();
        raft.stop().await;
    });
}

#[test]
fn data_of_a_newer_version_is_refused_with_the_reason() {
    let text = serde_json::to_string(&entry(1)).unwrap();
    let newer = text.replace(r#""change":{"OpenEpoch""#, r#""level":99,"change":{"Unheard""#);
    assert_ne!(text, newer);
    let error = decode::<EntryOf<Types>>(newer.as_bytes()).unwrap_err().to_string();
    assert!(error.contains("newer version") && error.contains("level 99"), "{error}");
}
