//! Deletes objects that no image names any more. Deletion is the only thing here that can lose data, so it has several conditions:
//! - An object is deleted only if it was found without a name at least twice, a day apart. An upload that is in progress is named within 12
//!   hours, or never. So younger objects do not count.
//! - It stays for as long as backups must be restorable. Only a restore can name it again.
//! - Immediately before, the leader asks a majority whether it has missed anything, reads all names again, and checks that the store still
//!   belongs to this history.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context, bail, ensure};
use cratekeeper_cluster::{Cluster, HistoryHead};
use cratekeeper_domain::limits::UPLOAD_LASTS_MS;
use cratekeeper_domain::{Checksum, ObjectId};
use cratekeeper_store::{Shelf, Stamp, Store};
use futures::{StreamExt, TryStreamExt};
use tokio::time::Instant;

use super::Timer;
use crate::serve::store::why_taken;

/// Record with the objects that were found without a name.
const RECORD: &str = "unnamed";
const SWEEP_INTERVAL_MS: u64 = 24 * 60 * 60 * 1000;
const RETRY_INTERVAL_MS: u64 = 10 * 60 * 1000;
/// Minimum time between the first sweep that finds an object without a name, and the one that deletes it.
const DELETED_AFTER_MS_MIN: u64 = 24 * 60 * 60 * 1000;
/// An object that is younger may still get a name. This is longer than the leader accepts one, because clocks differ.
const NAMED_WITHIN_MS: u64 = 2 * UPLOAD_LASTS_MS;
/// Uploads are finished or abandoned much earlier.
const UPLOAD_AGE: Duration = Duration::from_secs(24 * 60 * 60);
/// Maximum number of objects in the record. The others wait until these are deleted.
const RECORDED_MAX: usize = 200_000;
/// Number of objects that are deleted after one check.
const DELETED_AT_ONCE_MAX: usize = 1_000;
const CONCURRENT_DELETIONS_MAX: usize = 8;
const BARRIER_TIMEOUT: Duration = Duration::from_secs(10);

/// Objects without a name, each with the time of the sweep that found it first.
type Unnamed = BTreeMap<ObjectId, u64>;

/// What a sweep has recorded for the next one, which another node may do.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
struct Record {
    history: String,
    swept_at_ms: u64,
    unnamed: Unnamed,
}

impl Record {
    /// The first line has the history and the time, the last one a checksum, and all others an object and its time. A wrong time could delete
    /// an object too early.
    fn encode(&self) -> String {
        let mut text = format!("{} {}\n", self.history, self.swept_at_ms);
        for (object, first_ms) in &self.unnamed {
            text.push_str(&format!("{object} {first_ms}\n"));
        }
        let checksum = Checksum::of(text.as_bytes());
        format!("{text}{checksum}\n")
    }

    fn decode(text: &str) -> Option<Record> {
        let content = text.trim_end().rfind('\n')? + 1;
        let (text, checksum) = text.split_at(content);
        if Checksum::of(text.as_bytes()).to_string() != checksum.trim_end() {
            return None;
        }
        let mut lines = text.lines();
        let (history, swept_at_ms) = lines.next()?.split_once(' ')?;
        let unnamed = lines.map(|line| {
            let (object, first_ms) = line.split_once(' ')?;
            Some((ObjectId::parse(object).ok()?, first_ms.parse().ok()?))
        });
        Some(Record {
            history: history.to_owned(),
            swept_at_ms: swept_at_ms.parse().ok()?,
            unnamed: unnamed.collect::<Option<_>>()?,
        })
    }

    /// Returns what the last sweep of this history has recorded. After a restore, everything begins again, because older events name
    /// objects again.
    fn of(history: &str, text: &str) -> Record {
        let record = Record::decode(text).filter(|record| record.history == history);
        record.unwrap_or_else(|| Record {
            history: history.to_owned(),
            ..Record::default()
        })
    }

    /// Returns how long the next sweep has to wait.
    fn pause_ms(&self, now_ms: u64) -> u64 {
        // A time in the future comes from a wrong clock.
        let age_ms = now_ms.checked_sub(self.swept_at_ms);
        age_ms.map_or(0, |age_ms| SWEEP_INTERVAL_MS.saturating_sub(age_ms))
    }

    /// Returns the record of a sweep that has found `objects`, and has read all names afterwards.
    fn next(&self, objects: Vec<ObjectId>, named: &[ObjectId], now_ms: u64) -> Record {
        // Otherwise, an object that gets a name after the first sweep, and loses it before the second, would be deleted too early.
        let can_get_name =
            |object: &ObjectId| object.created_ms().abs_diff(now_ms) <= NAMED_WITHIN_MS;
        let unnamed = without_name(objects, named).filter(|object| !can_get_name(object));
        let unnamed = unnamed.map(|object| {
            let first_ms = self.unnamed.get(&object).copied();
            (object, first_ms.unwrap_or(now_ms).min(now_ms))
        });
        Record {
            history: self.history.clone(),
            swept_at_ms: now_ms,
            unnamed: unnamed.take(RECORDED_MAX).collect(),
        }
    }

    /// Returns the objects that may be deleted.
    fn due(&self, restorable: Duration) -> Vec<ObjectId> {
        let restorable_ms = u64::try_from(restorable.as_millis()).unwrap_or(u64::MAX);
        let kept_ms = restorable_ms.max(DELETED_AFTER_MS_MIN);
        let unnamed = self.unnamed.iter();
        let due = unnamed.filter(|(_, first_ms)| {
            let age_ms = self.swept_at_ms.checked_sub(**first_ms);
            age_ms.is_some_and(|age_ms| age_ms >= kept_ms)
        });
        due.map(|(object, _)| *object).collect()
    }
}

/// Returns those of these objects that are not in `named`, which is in order.
fn without_name(objects: Vec<ObjectId>, named: &[ObjectId]) -> impl Iterator<Item = ObjectId> {
    let objects = objects.into_iter();
    objects.filter(|object| named.binary_search(object).is_err())
}

/// Looks for objects without a name, unless another leader did it lately. Deletes those that have had none for long enough, and sets the timer
/// for the next sweep.
pub(super) async fn sweep(
    cluster: &Cluster,
    store: &Store,
    restorable: Duration,
    timer: &mut Timer,
) -> anyhow::Result<()> {
    let began_ms = time_ms(cluster)?;
    *timer = Timer::new(began_ms, RETRY_INTERVAL_MS);
    let here = owned_history(cluster, store).await?;
    let records = store.sweep_records();
    let (last, stamp) = read(&records, &here).await?;
    let pause_ms = last.pause_ms(began_ms);
    if pause_ms > 0 {
        // The leader of that time may have stopped.
        report(last.swept_at_ms);
        *timer = Timer::new(began_ms, pause_ms);
        return Ok(());
    }
    let objects = list(store).await?;
    // The names are read afterwards, because an object exists before it gets one.
    let named = named(cluster).await?;
    let now_ms = time_ms(cluster)?;
    let next = last.next(objects, &named, now_ms);
    // Fails if another node has swept in the meantime. The next sweep finds what is left, so nothing has to be recorded afterwards.
    let text = next.encode().into();
    let written = records.replace(RECORD, text, stamp.as_ref()).await;
    written.context("record the objects that are not in use")?;
    *timer = Timer::new(now_ms, SWEEP_INTERVAL_MS);
    let deleted = delete(cluster, store, &here, &next.due(restorable)).await?;
    store.end_old_uploads(UPLOAD_AGE).await?;
    report(now_ms);
    tracing::info!(
        deleted,
        waiting = next.unnamed.len() - deleted,
        "looked for objects of images that are not in use"
    );
    Ok(())
}

fn time_ms(cluster: &Cluster) -> anyhow::Result<u64> {
    let time_ms = cluster.deletion_time_ms();
    time_ms.context("another node leads the cluster now")
}

/// Sets the metric with the time of the last sweep.
fn report(swept_at_ms: u64) {
    let seconds = swept_at_ms as f64 / 1e3;
    metrics::gauge!("cratekeeper_image_last_sweep_timestamp_seconds").set(seconds);
}

async fn read(records: &Shelf, here: &HistoryHead) -> anyhow::Result<(Record, Option<Stamp>)> {
    let Some(found) = records.get(RECORD).await? else {
        return Ok((Record::of(&here.history, ""), None));
    };
    let text = String::from_utf8_lossy(&found.bytes);
    Ok((Record::of(&here.history, &text), Some(found.stamp)))
}

/// Fails unless this leader knows everything that was acknowledged, and the store belongs to its history.
async fn owned_history(cluster: &Cluster, store: &Store) -> anyhow::Result<HistoryHead> {
    let deadline = Instant::now() + BARRIER_TIMEOUT;
    cluster.barrier(deadline).await?;
    let here = cluster.history()?;
    ensure!(cluster.is_leader(), "another node leads the cluster now");
    if let Some(problem) = why_taken(store, &here).await? {
        bail!("{problem}");
    }
    Ok(here)
}

/// Returns all objects in the store.
async fn list(store: &Store) -> anyhow::Result<Vec<ObjectId>> {
    let mut objects = Vec::new();
    loop {
        let next = store.list_objects(objects.last().copied()).await?;
        if next.is_empty() {
            return Ok(objects);
        }
        objects.extend(next);
    }
}

/// Returns the objects that an image names, in order.
async fn named(cluster: &Cluster) -> anyhow::Result<Vec<ObjectId>> {
    let reading = cluster.clone();
    let named = crate::blocking::spawn_blocking(move || reading.image_objects());
    Ok(named.await??)
}

/// Deletes those of these objects that still have no name, and returns their number.
async fn delete(
    cluster: &Cluster,
    store: &Store,
    expected: &HistoryHead,
    objects: &[ObjectId],
) -> anyhow::Result<usize> {
    let mut deleted = 0;
    for objects in objects.chunks(DELETED_AT_ONCE_MAX) {
        let here = owned_history(cluster, store).await?;
        ensure!(here.history == expected.history, "the history has changed");
        let named = named(cluster).await?;
        let deletions = without_name(objects.to_vec(), &named)
            .map(async |object| store.delete_object(&object).await);
        let mut deletions = futures::stream::iter(deletions).buffered(CONCURRENT_DELETIONS_MAX);
        while deletions.try_next().await?.is_some() {
            metrics::counter!("cratekeeper_image_deleted_objects_total").increment(1);
            deleted += 1;
        }
    }
    Ok(deleted)
}

#[cfg(test)]
mod random_tests;

#[cfg(test)]
mod tests {
    use super::*;

    const DAY_MS: u64 = 24 * 60 * 60 * 1000;

    fn object(number: u8) -> ObjectId {
        ObjectId([number; 16])
    }

    fn record(swept_at_ms: u64, unnamed: &[(u8, u64)]) -> Record {
        let unnamed = unnamed.iter().map(|(number, ms)| (object(*number), *ms));
        Record {
            history: "019a9f8c".to_owned(),
            swept_at_ms,
            unnamed: unnamed.collect(),
        }
    }

    #[test]
    fn a_record_keeps_what_a_sweep_has_found() {
        let record = record(5, &[(1, 2), (3, 4)]);
        let text = record.encode();
        assert_eq!(Record::decode(&text), Some(record));
        for place in 0..text.len() - 1 {
            let (before, after) = text.split_at(place);
            assert_eq!(Record::decode(before), None, "{before}");
            let changed = format!("{before}x{}", &after[1..]);
            assert_eq!(Record::decode(&changed), None, "{changed}");
        }
    }

    #[test]
    fn an_object_is_never_deleted_when_it_is_first_found() {
        let record = record(
            10 * DAY_MS,
            &[
                (1, 10 * DAY_MS),
                (2, 9 * DAY_MS + 1),
                (3, 9 * DAY_MS),
                (4, 2 * DAY_MS),
                // The clock was wrong.
                (5, 11 * DAY_MS),
            ],
        );
        assert_eq!(record.due(Duration::ZERO), [object(3), object(4)]);
        let week = Duration::from_secs(7 * 24 * 60 * 60);
        assert_eq!(record.due(week), [object(4)]);
    }

    #[test]
    fn an_object_does_not_count_while_it_can_get_a_name() {
        let [old, new, named] = [0, 10 * DAY_MS, 1].map(|created_ms: u64| {
            let mut id = [0; 16];
            id[..6].copy_from_slice(&created_ms.to_be_bytes()[2..]);
            ObjectId(id)
        });
        let last = record(9 * DAY_MS, &[]);
        let next = last.next(vec![old, new, named], &[named], 10 * DAY_MS + 1);
        assert_eq!(next.unnamed, Unnamed::from([(old, 10 * DAY_MS + 1)]));
        let after = next.next(vec![old, new], &[], 12 * DAY_MS);
        let expected = [(old, 10 * DAY_MS + 1), (new, 12 * DAY_MS)];
        assert_eq!(after.unnamed, Unnamed::from(expected));
        // If the clock was ahead, everything begins again.
        let corrected = after.next(vec![old], &[], 5 * DAY_MS);
        assert_eq!(corrected.unnamed, Unnamed::from([(old, 5 * DAY_MS)]));
    }

    #[test]
    fn a_record_counts_only_for_its_history() {
        let record = record(5, &[(1, 2)]);
        let text = record.encode();
        assert_eq!(Record::of("019a9f8c", &text), record);
        for (history, text) in [
            ("019b0000", &*text),
            ("019a9f8c", "corrupt"),
            ("019a9f8c", ""),
        ] {
            let empty = Record::of(history, text);
            assert_eq!((&*empty.history, empty.unnamed.len()), (history, 0));
            assert_eq!(empty.pause_ms(SWEEP_INTERVAL_MS), 0);
        }
        assert_eq!(record.pause_ms(6), SWEEP_INTERVAL_MS - 1);
        assert_eq!(record.pause_ms(4), 0);
    }
}
