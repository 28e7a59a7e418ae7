//! Records which public versions the policy has refused, and to whom. Each node counts in a table of its own, and writes all of it to its own
//! record in the tarball store. So a repeated or late write doubles no count. Nodes read the other records only when someone asks.

mod table;

use std::cmp::Reverse;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use cratekeeper_base::spawn_blocking;
use cratekeeper_cluster::Cluster;
use cratekeeper_store::RecordStore;
use futures::future::{BoxFuture, try_join_all};
use parking_lot::Mutex;
pub use table::{ClientKind, RefusalEntry, RefusalKey};
use table::{KEPT_MS, Table};
use tokio::sync::Notify;
use tokio::time::{Instant, sleep, timeout};

/// Minimum time between two writes of a node, and between two reads of all records.
const PAUSE: Duration = Duration::from_secs(2);
const PAUSE_AFTER_FAILURE: Duration = Duration::from_secs(10);
const READ_TIMEOUT: Duration = Duration::from_secs(3);
/// Maximum number of records that a node reads. It prefers those that were written last.
const RECORDS_MAX: usize = 32;
const CLEANING_INTERVAL: Duration = Duration::from_secs(12 * 60 * 60);

pub struct Refusals {
    records: RecordStore,
    own: Mutex<Own>,
    changed: Notify,
    /// The value of [`Own::changes`] that the record has. Only the holder of this lock writes.
    written: tokio::sync::Mutex<u64>,
    stored: tokio::sync::Mutex<StoredRecords>,
}

/// What this node has counted.
#[derive(Default)]
struct Own {
    table: Table,
    changes: u64,
    /// Name of this node's record, as soon as the table includes what that had before the start.
    record: Option<String>,
}

/// The result of the last read.
#[derive(Default)]
struct StoredRecords {
    by_name: Vec<(String, Vec<Arc<RefusalEntry>>)>,
    is_complete: bool,
    read_at: Option<Instant>,
}

/// The entries of all nodes, in no order. Several can have the same key.
pub struct KnownRefusals {
    pub entries: Vec<Arc<RefusalEntry>>,
    /// False if the store has not answered.
    pub is_complete: bool,
}

impl Refusals {
    pub fn new(records: RecordStore) -> Refusals {
        Refusals {
            records,
            own: Mutex::default(),
            changed: Notify::new(),
            written: tokio::sync::Mutex::default(),
            stored: tokio::sync::Mutex::default(),
        }
    }

    /// Counts a refusal, and returns immediately.
    pub fn note(&self, entry: RefusalEntry) {
        let mut own = self.own.lock();
        own.table.add(entry);
        own.changes += 1;
        self.changed.notify_one();
    }

    /// Returns what this node has counted until now, and what the others had written a moment ago.
    pub fn all(&self, now_ms: u64) -> BoxFuture<'_, KnownRefusals> {
        Box::pin(self.combine(now_ms))
    }

    async fn combine(&self, now_ms: u64) -> KnownRefusals {
        let mut stored = self.stored.lock().await;
        if stored.read_at.is_none_or(|at| at.elapsed() >= PAUSE) {
            let reading = timeout(READ_TIMEOUT, self.read_records()).await;
            stored.read_at = Some(Instant::now());
            stored.is_complete = matches!(reading, Ok(Ok(_)));
            match reading.context("no answer").and_then(|read| read) {
                Ok(by_name) => stored.by_name = by_name,
                Err(error) => tracing::warn!(error = %format!("{error:#}"), "cannot read refusals"),
            }
        }

        let own = self.own.lock();
        let others = stored
            .by_name
            .iter()
            .filter(|(name, _)| own.record.as_ref() != Some(name))
            .flat_map(|(_, entries)| entries);
        let all = others.chain(own.table.entries());
        KnownRefusals {
            entries: all.filter(|it| it.is_recent(now_ms)).cloned().collect(),
            is_complete: stored.is_complete,
        }
    }

    async fn read_records(&self) -> anyhow::Result<Vec<(String, Vec<Arc<RefusalEntry>>)>> {
        let mut listed = self.records.list_all().await?;
        listed.retain(|record| record.name.parse::<u64>().is_ok());
        listed.sort_by_key(|record| Reverse(record.modified_ms));
        listed.truncate(RECORDS_MAX);

        let reading = listed.into_iter().map(|record| async move {
            let content = self.records.content(&record.name).await?;
            let entries = spawn_blocking(move || table::decode(&content.unwrap_or_default()));
            anyhow::Ok((record.name, entries.await?))
        });
        try_join_all(reading).await
    }

    /// Writes this node's record after each change. Never returns.
    pub async fn keep_sharing(&self, cluster: &Cluster) {
        let writing = async {
            loop {
                self.changed.notified().await;
                if self.share(cluster).await {
                    sleep(PAUSE).await;
                } else {
                    self.changed.notify_one();
                    sleep(PAUSE_AFTER_FAILURE).await;
                }
            }
        };
        let cleaning = async {
            loop {
                sleep(CLEANING_INTERVAL).await;
                if cluster.is_leader()
                    && let Err(error) = self.remove_expired(cluster.time_ms()).await
                {
                    tracing::warn!(error = %format!("{error:#}"), "cannot remove old refusals");
                }
            }
        };
        tokio::join!(writing, cleaning);
    }

    /// Writes this node's record, if it lacks something. Returns whether it is current.
    pub async fn share(&self, cluster: &Cluster) -> bool {
        let mut written = self.written.lock().await;
        let (changes, record) = {
            let own = self.own.lock();
            (own.changes, own.record.clone())
        };
        if changes == *written {
            return true;
        }

        let writing = async {
            let name = match record {
                Some(name) => name,
                None => cluster.status().await?.node.to_string(),
            };
            self.write(&name, cluster.time_ms()).await
        };
        match writing.await {
            Ok(()) => *written = changes,
            Err(error) => {
                tracing::warn!(error = %format!("{error:#}"), "cannot share refusals with other nodes");
            }
        }
        changes == *written
    }

    async fn write(&self, name: &str, now_ms: u64) -> anyhow::Result<()> {
        // With the stamp, a write that arrives late cannot replace a newer one.
        let (content, stamp) =
            (self.records.get(name).await?).map(|record| (record.bytes, record.stamp)).unzip();
        if self.own.lock().record.is_none() {
            let earlier = spawn_blocking(move || table::decode(&content.unwrap_or_default()));
            let entries = earlier.await?;
            let mut own = self.own.lock();
            for entry in entries {
                own.table.add(Arc::unwrap_or_clone(entry));
            }
            own.record = Some(name.to_owned());
        }

        let entries = self.own.lock().table.keep_recent(now_ms);
        let bytes = spawn_blocking(move || table::encode(&entries)).await??;
        self.records.replace(name, bytes.into(), stamp.as_ref()).await?;
        Ok(())
    }

    /// Nodes that have left, or refuse nothing any more, never replace their records. These contain the names of people.
    async fn remove_expired(&self, now_ms: u64) -> anyhow::Result<()> {
        for record in self.records.list_all().await? {
            if record.modified_ms.saturating_add(KEPT_MS) < now_ms {
                self.records.remove(&record.name).await?;
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use cratekeeper_base::now_ms;
    use tempfile::TempDir;

    use super::table::tests::entry;
    use super::*;

    fn node(store: &TempDir) -> Refusals {
        Refusals::new(RecordStore::directory(store.path().join("refusals")))
    }

    async fn total(node: &Refusals) -> u64 {
        node.stored.lock().await.read_at = None;
        node.all(0).await.entries.iter().map(|it| it.count).sum()
    }

    #[tokio::test]
    async fn repeated_writes_and_restarts_double_no_count() {
        let store = tempfile::tempdir().unwrap();
        let (first, second) = (node(&store), node(&store));
        first.note(entry("alice", "left-pad", 1));
        second.note(entry("alice", "left-pad", 2));
        for _ in 0..2 {
            first.write("1", 0).await.unwrap();
        }
        assert_eq!([total(&first).await, total(&second).await], [1, 2]);

        let restarted = node(&store);
        restarted.note(entry("alice", "left-pad", 3));
        assert_eq!(total(&restarted).await, 2);
        for _ in 0..2 {
            restarted.write("1", 0).await.unwrap();
        }
        assert_eq!([total(&restarted).await, total(&second).await], [2, 3]);
    }

    #[tokio::test]
    async fn a_corrupt_record_is_replaced_and_an_old_one_removed() {
        let store = tempfile::tempdir().unwrap();
        let (writer, reader) = (node(&store), node(&store));
        writer.records.put("1", "[{".into()).await.unwrap();
        writer.note(entry("alice", "left-pad", 1));
        writer.write("1", 0).await.unwrap();

        reader.remove_expired(now_ms()).await.unwrap();
        assert_eq!(total(&reader).await, 1);
        reader.remove_expired(now_ms() + 2 * KEPT_MS).await.unwrap();
        assert_eq!(total(&reader).await, 0);
    }

    #[tokio::test]
    async fn without_the_store_a_node_shows_its_own_refusals() {
        let store = tempfile::tempdir().unwrap();
        std::fs::write(store.path().join("refusals"), "not a directory").unwrap();
        let alone = node(&store);
        alone.note(entry("alice", "left-pad", 1));
        assert!(alone.write("1", 0).await.is_err());
        let known = alone.all(0).await;
        assert_eq!((known.entries.len(), known.is_complete), (1, false));
    }
}
