//! The Raft log and vote in their own RocksDB, with one synced write-ahead log, one flusher thread and group commit. Implements openraft's
//! `RaftLogStorage`: what is reported as flushed survives a power failure.

use std::fmt::Debug;
use std::io;
use std::ops::{Bound, RangeBounds};
use std::path::Path;
use std::sync::{Arc, Weak};
use std::time::Instant;

use cratekeeper_faults::point;
use cratekeeper_state::{ReadFailures, opening_error};
use cratekeeper_wire::pb::peer as pb;
use openraft::storage::{IOFlushed, LogState, RaftLogStorage};
use openraft::{OptionalSend, RaftLogReader};
use parking_lot::Mutex;
use rocksdb::{ColumnFamilyDescriptor, DB, WriteBatch};

use super::flusher::{Flusher, LogChange};
use super::frame::encode_frame;
use super::log_ends::mark_ends;
use super::log_rows::{
    LOG, META, OWNER, PURGED, VOTE, database_options, decode_entry, family, log_iterator,
    log_options, put_meta, read_meta,
};
use super::log_tail::{Tail, weight};
use super::opening::{check_continuity, open_promise};
use super::promise::PROMISE_FILE;
use crate::disk_condition::PendingWrites;
use crate::identity::Identity;
use crate::raft_types::convert;
use crate::raft_types::{Entry, LogId, TypeConfig, Vote};

/// Maximum size of the entries in one AppendEntries, so that a single message never blocks a slow link.
const READ_BYTES_MAX: usize = 2 << 20;

#[derive(Clone)]
pub(crate) struct LogStore {
    inner: Arc<Inner>,
}

struct Inner {
    db: Arc<DB>,
    flusher: Flusher,
    writes: PendingWrites,
    tail: Mutex<Tail>,
    failures: ReadFailures,
}

impl LogStore {
    /// Opens or creates the log, up to where it can be read. Refuses a log that has a hole, whose terms decrease, or that ends before what
    /// was promised. Such a volume is lost, and the node is replaced, never repaired.
    pub(crate) fn open(directory: &Path) -> io::Result<LogStore> {
        let families = [
            ColumnFamilyDescriptor::new(LOG, log_options()),
            ColumnFamilyDescriptor::new(META, log_options()),
        ];
        let promise = directory.with_file_name(PROMISE_FILE);
        let promised = promise.try_exists()?;
        let new = !directory.join("CURRENT").try_exists()?;
        if promised && !new {
            mark_ends(directory)?;
        }
        let options = database_options(promised || new);
        let db = DB::open_cf_descriptors(&options, directory, families);
        let db = Arc::new(db.map_err(|error| opening_error(directory, error))?);
        let vote = read_meta::<pb::Vote>(&db, VOTE)?.map(|vote| convert::vote_from_pb(&vote));
        let last_purged =
            read_meta::<pb::LogId>(&db, PURGED)?.map(|id| convert::log_id_from_pb(&id));
        let last = check_continuity(&db, last_purged)?;
        let promise = open_promise(&db, &promise, vote, last)?;
        let writes = PendingWrites::default();
        let flusher = Flusher::start(db.clone(), promise, writes.clone())?;
        let tail = Tail::new(vote, last_purged, last);
        Ok(LogStore {
            inner: Arc::new(Inner {
                db,
                flusher,
                writes,
                tail: Mutex::new(tail),
                failures: ReadFailures::default(),
            }),
        })
    }

    /// What has failed while the log was read.
    pub(crate) fn failures(&self) -> ReadFailures {
        self.inner.failures.clone()
    }

    pub(crate) fn writes(&self) -> PendingWrites {
        self.inner.writes.clone()
    }

    /// For inspection only, so it does not keep the log open.
    pub(crate) fn database(&self) -> Weak<DB> {
        Arc::downgrade(&self.inner.db)
    }

    pub(crate) fn last(&self) -> Option<LogId> {
        self.inner.tail.lock().last
    }

    pub(crate) fn vote(&self) -> Option<Vote> {
        self.inner.tail.lock().vote
    }

    /// Term of the vote; 0 for a new log.
    pub(crate) fn term(&self) -> u64 {
        self.vote().map_or(0, |vote| vote.leader_id.term)
    }

    pub(crate) fn purged(&self) -> Option<LogId> {
        self.inner.tail.lock().last_purged
    }

    /// Records which node this log belongs to, and fails if it belongs to another one. A NODE file that was changed, or copied from another
    /// volume, must not make this node vote under another identity.
    pub(crate) async fn belong_to(&self, identity: &Identity) -> io::Result<()> {
        let owner = pb::LogOwner {
            cluster: identity.cluster.clone(),
            node: identity.node,
            incarnation: identity.incarnation.clone(),
        };
        match read_meta::<pb::LogOwner>(&self.inner.db, OWNER)? {
            Some(noted) if noted == owner => Ok(()),
            Some(noted) => Err(io::Error::new(
                io::ErrorKind::InvalidData,
                format!(
                    "the file NODE is from node {} of the cluster `{}` with the incarnation {}, but the Raft log next to it belongs to node {} of `{}` with the incarnation {}",
                    owner.node,
                    owner.cluster,
                    owner.incarnation,
                    noted.node,
                    noted.cluster,
                    noted.incarnation
                ),
            )),
            None => {
                put_meta(&self.inner.db, OWNER, &owner)?;
                self.inner.flusher.wait_flushed(LogChange::Nothing).await
            }
        }
    }

    /// Makes an empty log look as if it was purged up to `id` and written by the leader in `id`. The change is on disk when this returns.
    pub(crate) async fn begin_at(&self, id: LogId) -> io::Result<()> {
        let mut log = self.clone();
        let leader = id.leader_id;
        log.save_vote(&Vote::new_committed(leader.term, leader.node_id)).await?;
        log.purge(id).await
    }

    /// Returns the entries in `[start, end)`: at least one if there is any, then as many as fit into `bytes_max`.
    pub(crate) fn read(&self, start: u64, end: u64, bytes_max: usize) -> io::Result<Vec<Entry>> {
        let read = self.read_checked(start, end, bytes_max);
        read.inspect_err(|error| self.inner.failures.note(error))
    }

    fn read_checked(&self, start: u64, end: u64, bytes_max: usize) -> io::Result<Vec<Entry>> {
        if let Some(entries) = self.inner.tail.lock().read(start, end, bytes_max) {
            return Ok(entries);
        }
        let mut entries = Vec::new();
        let mut bytes = 0;
        // Seek to the first wanted key, never to the start of the log. This avoids the tombstones that a purge leaves.
        for item in log_iterator(&self.inner.db, start)? {
            let (key, value) = item.map_err(io::Error::other)?;
            let entry = decode_entry(&key, value)?;
            bytes += weight(&entry);
            if entry.log_id.index >= end || (!entries.is_empty() && bytes > bytes_max) {
                break;
            }
            // The requested range may begin before the log does, but within the log no entry may be missing.
            if entries
                .last()
                .is_some_and(|last: &Entry| last.log_id.index + 1 != entry.log_id.index)
            {
                return Err(io::Error::new(
                    io::ErrorKind::InvalidData,
                    format!("the Raft log is corrupt: entries are missing before {}", entry.log_id),
                ));
            }
            entries.push(entry);
        }
        Ok(entries)
    }
}

impl RaftLogReader<TypeConfig> for LogStore {
    async fn try_get_log_entries<RB: RangeBounds<u64> + Clone + Debug + OptionalSend>(
        &mut self,
        range: RB,
    ) -> Result<Vec<Entry>, io::Error> {
        let start = match range.start_bound() {
            Bound::Included(index) => *index,
            Bound::Excluded(index) => index + 1,
            Bound::Unbounded => self.inner.tail.lock().last_purged.map_or(0, |id| id.index + 1),
        };
        let end = match range.end_bound() {
            Bound::Included(index) => index + 1,
            Bound::Excluded(index) => *index,
            Bound::Unbounded => u64::MAX,
        };
        self.read(start, end, usize::MAX)
    }

    async fn read_vote(&mut self) -> Result<Option<Vote>, io::Error> {
        Ok(self.inner.tail.lock().vote)
    }

    async fn limited_get_log_entries(
        &mut self,
        start: u64,
        end: u64,
    ) -> Result<Vec<Entry>, io::Error> {
        self.read(start, end, READ_BYTES_MAX)
    }
}

impl RaftLogStorage<TypeConfig> for LogStore {
    type LogReader = LogStore;

    async fn get_log_state(&mut self) -> Result<LogState<TypeConfig>, io::Error> {
        let tail = self.inner.tail.lock();
        Ok(LogState { last_purged_log_id: tail.last_purged, last_log_id: tail.last })
    }

    async fn get_log_reader(&mut self) -> LogStore {
        self.clone()
    }

    async fn save_vote(&mut self, vote: &Vote) -> Result<(), io::Error> {
        point!("vote-before-write");
        put_meta(&self.inner.db, VOTE, &convert::vote_to_pb(vote))?;
        point!("vote-written");
        self.inner.flusher.wait_flushed(LogChange::Vote(*vote)).await?;
        point!("vote-synced");
        self.inner.tail.lock().vote = Some(*vote);
        Ok(())
    }

    async fn append<I>(
        &mut self,
        entries: I,
        callback: IOFlushed<TypeConfig>,
    ) -> Result<(), io::Error>
    where
        I: IntoIterator<Item = Entry> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        let log = family(&self.inner.db, LOG)?;
        let entries: Vec<Entry> = entries.into_iter().collect();
        let mut batch = WriteBatch::default();
        for entry in &entries {
            batch.put_cf(
                log,
                entry.log_id.index.to_be_bytes(),
                encode_frame(&convert::entry_to_pb(entry)),
            );
        }
        // The entries can be read from the memtable immediately. They are durable when the flusher reports it.
        let started = Instant::now();
        let _pending = self.inner.writes.begin();
        point!("log-before-write");
        self.inner.db.write(batch).map_err(io::Error::other)?;
        point!("log-written");
        metrics::histogram!("cratekeeper_raft_log_append_duration_seconds")
            .record(started.elapsed().as_secs_f64());
        metrics::histogram!("cratekeeper_raft_log_append_entries").record(entries.len() as f64);
        let last = entries.last().map(|entry| entry.log_id);
        let mut tail = self.inner.tail.lock();
        for entry in entries {
            tail.push(entry);
        }
        drop(tail);
        let wrote = last.map_or(LogChange::Nothing, LogChange::UpTo);
        self.inner.flusher.flush(wrote, callback);
        Ok(())
    }

    async fn truncate_after(&mut self, last_log_id: Option<LogId>) -> Result<(), io::Error> {
        let (first, end) = {
            let tail = self.inner.tail.lock();
            let first = last_log_id.map_or(0, |id| id.index + 1);
            let purged = tail.last_purged.map_or(0, |id| id.index + 1);
            (first.max(purged), tail.last.map_or(0, |id| id.index + 1))
        };
        if end <= first {
            return Ok(());
        }
        let last = last_log_id.max(self.inner.tail.lock().last_purged);
        self.inner.flusher.shorten(last).await?;
        let log = family(&self.inner.db, LOG)?;
        let mut batch = WriteBatch::default();
        for index in first..end {
            batch.delete_cf(log, index.to_be_bytes());
        }
        point!("truncate-before-write");
        self.inner.db.write(batch).map_err(io::Error::other)?;
        point!("truncate-written");
        self.inner.flusher.wait_flushed(LogChange::Nothing).await?;
        let mut tail = self.inner.tail.lock();
        tail.truncate_after(last_log_id.map(|id| id.index));
        tail.last = last;
        Ok(())
    }

    async fn purge(&mut self, log_id: LogId) -> Result<(), io::Error> {
        let log = family(&self.inner.db, LOG)?;
        let meta = family(&self.inner.db, META)?;
        let first = self.inner.tail.lock().last_purged.map_or(0, |id| id.index);
        let mut batch = WriteBatch::default();
        batch.put_cf(meta, PURGED, encode_frame(&convert::log_id_to_pb(&log_id)));
        batch.delete_range_cf(log, first.to_be_bytes(), (log_id.index + 1).to_be_bytes());
        point!("purge-before-write");
        self.inner.db.write(batch).map_err(io::Error::other)?;
        point!("purge-written");
        self.inner.flusher.wait_flushed(LogChange::UpTo(log_id)).await?;
        self.inner.tail.lock().purge(log_id);
        Ok(())
    }
}
