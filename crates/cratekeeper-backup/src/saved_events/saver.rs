//! Saves a node's events in its blob storage, and repairs what is lost there. It deletes nothing, and saves only committed events. So two
//! nodes can save at the same time: at worst, the shorter manifest stays until the next save.

use std::time::Duration;

use anyhow::{Context, ensure};
use cratekeeper_cluster::{Cluster, HistoryHead, RELEASE};
use cratekeeper_store::{RecordStore, Stamp, Store};
use cratekeeper_wire::backup::{BrokenBackup, MANIFEST, Manifest};
use cratekeeper_wire::decode_record;
use time::OffsetDateTime;
use tokio::time::Instant;

use super::merging::{FINAL_BYTES, kept_segments};
use super::{CURRENT, saved_history};
use crate::archive::read_segment;
use crate::segments::SegmentWriter;
use crate::source::{BATCH_BYTES, Source};

const BARRIER_TIMEOUT: Duration = Duration::from_secs(2);
/// Maximum number of segments that one call verifies, so that it does not delay the next save.
const VERIFIED_SEGMENTS_MAX: usize = 8;

/// The saved events of this node's history.
pub struct EventSaver {
    cluster: Cluster,
    source: Source,
    parent: RecordStore,
    folder: RecordStore,
    manifest: Manifest,
    stamp: Option<Stamp>,
}

impl EventSaver {
    /// Reads what is saved. The caller must have checked that the store belongs to `history`.
    pub async fn open(
        cluster: &Cluster,
        store: &Store,
        history: &str,
    ) -> anyhow::Result<EventSaver> {
        let folder = store.saved_events(history);
        let entry = folder.get(MANIFEST).await?;
        let decoded = entry.as_ref().map(|it| Manifest::decode(&it.bytes)).transpose();
        let manifest = decoded.unwrap_or_else(|error| {
            tracing::warn!(%error, "the manifest of the saved events is corrupt; saving all events again");
            None
        });

        let saver = EventSaver {
            cluster: cluster.clone(),
            source: Source::Here(cluster.clone(), store.clone()),
            parent: store.all_saved_events(),
            folder,
            manifest: manifest
                .unwrap_or_else(|| Manifest::empty(RELEASE, OffsetDateTime::now_utc())),
            stamp: entry.map(|it| it.stamp),
        };
        saver.must_have_saved_events().await?;
        Ok(saver)
    }

    /// Returns the time of the oldest event up to `head` that is not saved.
    pub fn oldest_unsaved_ms(&self, head: &HistoryHead) -> anyhow::Result<Option<u64>> {
        let saved = self.manifest.last_sequence;
        if head.sequence <= saved {
            return Ok(None);
        }

        let records = self.cluster.records(saved, saved + 1, BATCH_BYTES)?;
        let oldest = records.first().map(|record| decode_record(record)).transpose()?;
        Ok(oldest.map(|event| event.time_ms))
    }

    /// Saves the events up to `head`. Writes nothing if they are there.
    pub async fn save(&mut self, head: &HistoryHead) -> anyhow::Result<()> {
        if self.manifest.last_sequence < head.sequence {
            let sizes =
                Vec::from_iter(self.manifest.segments.iter().map(|it| it.totals.record_bytes));
            let new_bytes = self.new_bytes(head).await?;
            self.write(kept_segments(&sizes, new_bytes), head).await?;
        }

        // Until now, a restore needed the events of the previous history.
        if saved_history(&self.parent).await?.as_ref() != Some(&head.history) {
            self.parent.put(CURRENT, format!("{}\n", head.history).into()).await?;
        }
        Ok(())
    }

    /// Reads some segments with events after `after`, and replaces those that are missing or corrupt. Returns the last verified event.
    pub async fn verify(&mut self, mut after: u64) -> anyhow::Result<u64> {
        let first = self.manifest.segments.partition_point(|it| it.last <= after);
        for index in first..self.manifest.segments.len().min(first + VERIFIED_SEGMENTS_MAX) {
            let segment = &self.manifest.segments[index];
            let is_intact = match read_segment(&self.folder, segment).await {
                Ok(records) => records.is_some(),
                Err(error) if error.is::<BrokenBackup>() => false,
                Err(error) => return Err(error),
            };
            if !is_intact {
                tracing::warn!(
                    file = segment.file,
                    "saved events are missing or corrupt; saving them again"
                );
                let head = self.cluster.history()?;
                self.write(index, &head).await?;
                break;
            }
            after = segment.last;
        }
        Ok(after)
    }

    /// Fails unless this node has all saved events. Others are never replaced, because they may be the last copy of acknowledged changes.
    async fn must_have_saved_events(&self) -> anyhow::Result<()> {
        let saved = self.manifest.last_sequence;
        if self.cluster.history()?.sequence < saved {
            // Another leader may have saved them.
            self.cluster.barrier(Instant::now() + BARRIER_TIMEOUT).await?;
        }
        ensure!(
            saved == 0 || self.cluster.chain_hash_at(saved)? == Some(self.manifest.chain),
            "the {saved} events at {} differ from those of this cluster. Find out who wrote them, and keep a copy. Then delete {MANIFEST} there",
            self.folder.describe()
        );
        Ok(())
    }

    /// Returns the size of the unsaved events, as far as it matters for merging.
    async fn new_bytes(&self, head: &HistoryHead) -> anyhow::Result<u64> {
        let mut batches = self.source.records(self.manifest.last_sequence, head.sequence);
        let mut bytes = 0;
        while bytes < FINAL_BYTES
            && let Some(batch) = batches.recv().await
        {
            bytes += batch?.iter().map(|record| record.len() as u64).sum::<u64>();
        }
        Ok(bytes)
    }

    /// Writes all events after the first `kept` segments. The manifest is written only once, so that it never ends inside a change.
    async fn write(&mut self, kept: usize, head: &HistoryHead) -> anyhow::Result<()> {
        let mut manifest = self.manifest.clone();
        let mut writer = SegmentWriter::new(&self.source, &manifest.segments[..kept], head);
        while let Some(segment) = writer.write_next(&self.folder).await? {
            manifest.push(segment);
        }

        manifest.release = RELEASE.to_owned();
        manifest.updated_at = OffsetDateTime::now_utc();
        let written =
            self.folder.replace(MANIFEST, manifest.encode().into(), self.stamp.as_ref()).await;
        self.stamp = Some(written.context("write the manifest")?);
        self.manifest = manifest;
        tracing::info!(sequence = head.sequence, chain = hex::encode(head.chain), "events saved");
        Ok(())
    }
}
