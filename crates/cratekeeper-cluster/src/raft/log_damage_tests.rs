//! Logs that were truncated or changed while the node was stopped. Each is either refused or complete.

use std::path::{Path, PathBuf};

use bytes::Bytes;
use cratekeeper_state::is_damage;
use openraft::EntryPayload;
use openraft::storage::{RaftLogStorage, RaftLogStorageExt};
use openraft::vote::RaftLeaderId;
use rocksdb::DB;
use tempfile::TempDir;

use super::log_rows::{FAMILIES, META, PROMISES, PURGED, database_options, family};
use super::log_store::LogStore;
use crate::identity::Identity;
use crate::raft_types::{Entry, LogId, Proposal, TypeConfig, Vote};

const ENTRIES: u64 = 24;

pub(super) fn log_id(term: u64, index: u64) -> LogId {
    type LeaderId = openraft::type_config::alias::LeaderIdOf<TypeConfig>;
    LogId::new(LeaderId::new(term, 1), index)
}

fn entries(term: u64, from: u64, to: u64) -> Vec<Entry> {
    let entry = |index| Entry {
        log_id: log_id(term, index),
        payload: EntryPayload::Normal(Proposal {
            bytes: Bytes::from(format!("proposal {index} of term {term}")),
        }),
    };
    (from..to).map(entry).collect()
}

/// Writes a log with a vote and entries, and closes it. Returns its directory and the entries.
async fn written() -> (TempDir, Vec<Entry>) {
    let directory = tempfile::tempdir().expect("a directory");
    let mut log = LogStore::open(&directory.path().join("raftlog")).expect("opens");
    let written = entries(2, 0, ENTRIES);
    for half in written.chunks(ENTRIES as usize / 2) {
        log.blocking_append(half.to_vec()).await.expect("appends");
    }
    log.save_vote(&Vote::new(3, 2)).await.expect("votes");
    (directory, written)
}

fn write_ahead_log(log: &Path) -> PathBuf {
    let entries = std::fs::read_dir(log).expect("reads").flatten();
    let logs = entries.filter(|entry| entry.path().extension().is_some_and(|it| it == "log"));
    let newest = logs.max_by_key(|entry| entry.metadata().map_or(0, |it| it.len()));
    newest.expect("a log has a write-ahead log").path()
}

/// Copies a log and its PROMISE.
pub(super) fn copy(directory: &Path) -> TempDir {
    let copy = tempfile::tempdir().expect("a directory");
    let raftlog = copy.path().join("raftlog");
    std::fs::create_dir(&raftlog).expect("creates");
    for entry in std::fs::read_dir(directory.join("raftlog")).expect("reads").flatten() {
        std::fs::copy(entry.path(), raftlog.join(entry.file_name())).expect("copies");
    }
    std::fs::copy(directory.join("PROMISE"), copy.path().join("PROMISE")).expect("copies");
    copy
}

/// Copies a log and its PROMISE, but `file` contains `bytes`.
pub(super) fn copy_with(directory: &Path, file: &Path, bytes: &[u8]) -> TempDir {
    let copy = copy(directory);
    let file = file.file_name().expect("a name");
    std::fs::write(copy.path().join("raftlog").join(file), bytes).expect("writes");
    copy
}

/// Opens a copy of the log in which `file` contains `bytes`.
pub(super) fn open_with(directory: &Path, file: &Path, bytes: &[u8]) -> Result<Vec<Entry>, String> {
    let copy = copy_with(directory, file, bytes);
    match LogStore::open(&copy.path().join("raftlog")) {
        Ok(log) => Ok(log.read(0, u64::MAX, usize::MAX).expect("reads")),
        Err(error) => {
            assert!(is_damage(&error), "not reported as corruption: {error}");
            Err(error.to_string())
        }
    }
}

#[tokio::test]
async fn a_log_that_lost_its_end_is_refused() {
    let (directory, written) = written().await;
    let file = write_ahead_log(&directory.path().join("raftlog"));
    let whole = std::fs::read(&file).expect("reads");
    assert_eq!(open_with(directory.path(), &file, &whole), Ok(written));
    for length in (0..whole.len()).step_by(47) {
        let opened = open_with(directory.path(), &file, &whole[..length]);
        assert!(opened.is_err(), "cut to {length} of {} bytes", whole.len());
    }
}

#[tokio::test]
async fn a_flipped_bit_never_silently_loses_log_entries() {
    let (directory, written) = written().await;
    let file = write_ahead_log(&directory.path().join("raftlog"));
    let whole = std::fs::read(&file).expect("reads");
    let mut refused = 0;
    for byte in (0..whole.len()).step_by(31) {
        let mut flipped = whole.clone();
        flipped[byte] ^= 1 << (byte % 8);
        match open_with(directory.path(), &file, &flipped) {
            Ok(held) => assert_eq!(held, written, "byte {byte}"),
            Err(_) => refused += 1,
        }
    }
    assert!(refused > whole.len() / 62, "{refused} of {} bytes", whole.len());
}

/// After a power failure, blocks that were never synced may be missing, even if later blocks are there.
#[tokio::test]
async fn holes_after_the_promised_end_of_a_log_are_accepted() {
    let (directory, written) = written().await;
    let raftlog = directory.path().join("raftlog");
    let file = write_ahead_log(&raftlog);
    let promised = std::fs::metadata(&file).expect("reads").len();
    let promise = std::fs::read(directory.path().join("PROMISE")).expect("reads");
    let mut log = LogStore::open(&raftlog).expect("opens");
    drop(log.blocking_append(entries(3, ENTRIES, 2 * ENTRIES)).await);
    drop(log);
    std::fs::write(directory.path().join("PROMISE"), promise).expect("writes");
    let file = write_ahead_log(&raftlog);
    let whole = std::fs::read(&file).expect("reads");
    assert!(promised > 0 && !whole.is_empty());
    let hole = whole.len() / 4..whole.len() / 2;
    let mut torn = whole.clone();
    torn[hole].fill(0);
    let held = open_with(directory.path(), &file, &torn).expect("it opens");
    assert!(held.starts_with(&written), "something promised is missing");
    assert!(held.len() < 2 * ENTRIES as usize, "the hole was in nothing");
}

#[tokio::test]
async fn a_truncated_or_purged_log_opens_again() {
    let directory = tempfile::tempdir().expect("a directory");
    let path = directory.path().join("raftlog");
    let mut log = LogStore::open(&path).expect("opens");
    log.blocking_append(entries(2, 0, 20)).await.expect("appends");
    log.truncate_after(Some(log_id(2, 9))).await.expect("truncates");
    drop(log);
    let mut log = LogStore::open(&path).expect("a shorter log is no damage");
    assert_eq!(log.last(), Some(log_id(2, 9)));
    log.blocking_append(entries(3, 10, 15)).await.expect("appends");
    log.purge(log_id(3, 12)).await.expect("purges");
    drop(log);
    let mut log = LogStore::open(&path).expect("a purged log is no damage");
    assert_eq!(log.last(), Some(log_id(3, 14)));
    // A snapshot that extends beyond the end of the log.
    log.purge(log_id(4, 50)).await.expect("purges");
    drop(log);
    let log = LogStore::open(&path).expect("opens");
    assert_eq!(log.last(), Some(log_id(4, 50)));
}

/// A corrupt list of tables has this effect.
#[tokio::test]
async fn a_log_without_its_purge_position_is_refused() {
    let (directory, _) = written().await;
    let path = directory.path().join("raftlog");
    let mut log = LogStore::open(&path).expect("opens");
    log.purge(log_id(2, 12)).await.expect("purges");
    drop(log);
    delete_meta(&path, PURGED);
    let refused = LogStore::open(&path).map(|_| ()).expect_err("refused");
    assert!(is_damage(&refused), "{refused}");
}

#[tokio::test]
async fn only_logs_of_older_releases_may_lack_a_promise_file() {
    let (directory, written) = written().await;
    let (path, promise) = (directory.path().join("raftlog"), directory.path().join("PROMISE"));
    std::fs::remove_file(&promise).expect("removes");
    let refused = LogStore::open(&path).map(|_| ()).expect_err("refused");
    assert!(refused.to_string().contains("PROMISE"), "{refused}");
    assert!(is_damage(&refused));

    let older = tempfile::tempdir().expect("a directory");
    let path = older.path().join("raftlog");
    drop(LogStore::open(&path).expect("opens"));
    delete_meta(&path, PROMISES);
    std::fs::remove_file(older.path().join("PROMISE")).expect("removes");
    let mut log = LogStore::open(&path).expect("an older release's log");
    log.blocking_append(written).await.expect("appends");
    assert!(older.path().join("PROMISE").exists());
}

/// Deletes a row of a closed log. Without `PROMISES`, the log looks like one from an older release.
fn delete_meta(directory: &Path, row: &[u8]) {
    let db = DB::open_cf(&database_options(true), directory, FAMILIES).expect("opens");
    let meta = family(&db, META).expect("the family is there");
    db.delete_cf(meta, row).expect("deletes");
    db.flush_wal(true).expect("flushes");
}

#[tokio::test]
async fn a_log_belongs_to_one_node_permanently() {
    let (directory, _) = written().await;
    let log = LogStore::open(&directory.path().join("raftlog")).expect("opens");
    let me = Identity { cluster: "mine".to_owned(), node: 3, incarnation: "v".to_owned() };
    log.belong_to(&me).await.expect("it belongs to no node yet");
    log.belong_to(&me).await.expect("it is the same node");
    for other in [
        Identity { node: 7, ..me.clone() },
        Identity { cluster: "nine".to_owned(), ..me.clone() },
        Identity { incarnation: "w".to_owned(), ..me },
    ] {
        let refused = log.belong_to(&other).await.expect_err("another node");
        assert!(is_damage(&refused), "{refused}");
    }
}
