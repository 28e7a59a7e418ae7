//! Keeps a [`Record`] for each of the 256 folders of objects. A record is read only if its folder has objects, and written only if it changes.

use std::time::Duration;

use anyhow::Context;
use cratekeeper_domain::ObjectId;
use cratekeeper_store::{RecordStore, Stamp, folder_of};
use futures::{StreamExt, TryStreamExt};

use super::record::{Names, Record};

const CONCURRENT_RECORDS_MAX: usize = 8;

pub(super) struct Records {
    record_store: RecordStore,
    history: String,
}

/// What some folders contain.
#[derive(Debug, Default)]
pub(super) struct FolderScan {
    /// Number of recorded objects.
    pub(super) unnamed: usize,
    /// Those of them that may be deleted, in the order of their folders.
    pub(super) due: Vec<ObjectId>,
}

impl Records {
    pub(super) fn new(record_store: RecordStore, history: &str) -> Records {
        Records { record_store, history: history.to_owned() }
    }

    /// Records which of these objects have no name. They must be complete folders, in order.
    pub(super) async fn update(
        &self,
        objects: &[ObjectId],
        names: Names,
        restorable: Duration,
    ) -> anyhow::Result<FolderScan> {
        let updates: Vec<_> = objects
            .chunk_by(|one, other| folder_of(one) == folder_of(other))
            .map(|folder| self.update_folder(folder, &names))
            .collect();
        let mut records = futures::stream::iter(updates).buffered(CONCURRENT_RECORDS_MAX);
        let mut found = FolderScan::default();
        while let Some(record) = records.try_next().await? {
            found.unnamed += record.unnamed.len();
            found.due.extend(record.due(restorable));
        }
        Ok(found)
    }

    /// Deleted objects leave the record in the next sweep. If they were the last ones of their folder, they stay until it gets another one, which
    /// is harmless because no ID is used twice.
    async fn update_folder(&self, objects: &[ObjectId], names: &Names) -> anyhow::Result<Record> {
        let folder = objects.first().map_or(0, folder_of);
        let name = format!("unnamed-{folder:02x}");
        let (last, stamp) = read(&self.record_store, &name, &self.history).await?;
        let next = last.next(objects, names);
        if next.unnamed != last.unnamed {
            self.write(&name, &next, stamp.as_ref()).await?;
        }
        if next.is_full() {
            tracing::warn!(
                record = name,
                "too many unused objects are waiting for their deletion, so further ones stay longer; lower images.restorable_days"
            );
        }
        Ok(next)
    }

    /// Fails if another node has swept in the meantime.
    async fn write(
        &self,
        name: &str,
        record: &Record,
        stamp: Option<&Stamp>,
    ) -> anyhow::Result<()> {
        let written = self.record_store.replace(name, record.encode().into(), stamp).await;
        written.context("record the objects that are not in use")?;
        Ok(())
    }
}

async fn read(
    record_store: &RecordStore,
    name: &str,
    history: &str,
) -> anyhow::Result<(Record, Option<Stamp>)> {
    let Some(found) = record_store.get(name).await? else {
        return Ok((Record::of(history, ""), None));
    };
    let text = String::from_utf8_lossy(&found.bytes);
    Ok((Record::of(history, &text), Some(found.stamp)))
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    const HISTORY: &str = "019a9f8c";
    const DAY_MS: u64 = 24 * 60 * 60 * 1000;
    const WEEK: Duration = Duration::from_secs(7 * 24 * 60 * 60);

    /// Returns old objects, equally many in each of the first folders.
    fn objects(folders: u128, each: u128) -> Vec<ObjectId> {
        let in_folder = |folder| (0..each).map(move |number| number << 8 | folder);
        let ids = (0..folders).flat_map(in_folder);
        ids.map(|id| ObjectId(id.to_be_bytes())).collect()
    }

    fn names_on(day: u64, named: &[ObjectId]) -> Names {
        Names::new(named.to_vec(), day * DAY_MS, day * DAY_MS)
    }

    /// Returns the objects that are due.
    async fn sweep(root: &Path, objects: &[ObjectId], names: Names) -> Vec<ObjectId> {
        let record_store = RecordStore::directory(root.to_owned());
        Records::new(record_store, HISTORY).update(objects, names, WEEK).await.unwrap().due
    }

    #[tokio::test]
    async fn more_objects_than_fit_into_a_record_wait_at_the_same_time() {
        let directory = tempfile::tempdir().unwrap();
        let (root, objects) = (directory.path(), objects(16, 13_000));
        assert_eq!(sweep(root, &objects, names_on(10, &[])).await, []);
        assert!(sweep(root, &objects, names_on(17, &[])).await == objects);
    }

    #[tokio::test]
    async fn only_folders_with_unnamed_objects_get_a_record() {
        let directory = tempfile::tempdir().unwrap();
        let (root, objects) = (directory.path(), objects(2, 1));
        let stored = |name: &str| std::fs::read(root.join(name)).ok();
        sweep(root, &objects, names_on(10, &objects[..1])).await;
        let first = stored("unnamed-01");
        assert!(first.is_some() && stored("unnamed-00").is_none());
        sweep(root, &objects, names_on(11, &objects[..1])).await;
        assert_eq!(stored("unnamed-01"), first);
    }

    #[tokio::test]
    async fn an_object_waits_again_after_it_has_had_a_name() {
        let directory = tempfile::tempdir().unwrap();
        let (root, objects) = (directory.path(), objects(2, 1));
        assert_eq!(sweep(root, &objects, names_on(10, &[])).await, []);
        assert_eq!(sweep(root, &objects, names_on(16, &objects[..1])).await, []);
        assert_eq!(sweep(root, &objects, names_on(17, &[])).await, objects[1..]);
        assert_eq!(sweep(root, &objects, names_on(18, &objects[1..])).await, []);
        assert_eq!(sweep(root, &objects, names_on(24, &[])).await, objects[..1]);
    }
}
