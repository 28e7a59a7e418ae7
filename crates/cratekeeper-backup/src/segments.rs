//! Packs the events of a source into segments, and stores them. The caller lists them in its manifest.

use anyhow::{Context, ensure};
use bytes::Bytes;
use cratekeeper_base::spawn_blocking;
use cratekeeper_client::backup_api::Batches;
use cratekeeper_cluster::HistoryHead;
use cratekeeper_store::RecordStore;
use cratekeeper_wire::CHAIN_START;
use cratekeeper_wire::backup::{SegmentBuilder, SegmentEntry};

use crate::source::Source;

pub(crate) struct SegmentWriter<'a> {
    head: &'a HistoryHead,
    batches: Batches,
    batch: std::vec::IntoIter<Bytes>,
    builder: SegmentBuilder,
}

impl<'a> SegmentWriter<'a> {
    /// Prepares to write the events that follow the segments `kept`, up to `head`.
    pub(crate) fn new(
        source: &Source,
        kept: &[SegmentEntry],
        head: &'a HistoryHead,
    ) -> SegmentWriter<'a> {
        let (after, chain) = kept.last().map_or((0, CHAIN_START), |it| (it.last, it.chain_after));
        SegmentWriter {
            head,
            batches: source.records(after, head.sequence),
            batch: Vec::new().into_iter(),
            builder: SegmentBuilder::new(after, chain),
        }
    }

    /// Stores the next segment. Returns `None` after the last one.
    pub(crate) async fn write_next(
        &mut self,
        to: &RecordStore,
    ) -> anyhow::Result<Option<SegmentEntry>> {
        self.fill().await?;
        if self.builder.is_empty() {
            return Ok(None);
        }

        let next = SegmentBuilder::new(self.builder.last(), self.builder.chain());
        let segment = std::mem::replace(&mut self.builder, next);
        let (entry, file) =
            spawn_blocking(move || segment.finish()).await?.context("pack a segment")?;
        to.put(&entry.file, file.into()).await.with_context(|| format!("store {}", entry.file))?;
        Ok(Some(entry))
    }

    async fn fill(&mut self) -> anyhow::Result<()> {
        while !self.builder.is_full() {
            if let Some(record) = self.batch.next() {
                self.builder.push(&record).context("read the event log")?;
            } else if let Some(batch) = self.batches.recv().await {
                self.batch = batch?.into_iter();
            } else {
                return self.must_end_at_head();
            }
        }
        Ok(())
    }

    fn must_end_at_head(&self) -> anyhow::Result<()> {
        let (builder, head) = (&self.builder, self.head);
        ensure!(
            (builder.last(), builder.chain()) == (head.sequence, head.chain),
            "the received events end at sequence {} with the chain hash {}, but the registry reported {} and {}",
            builder.last(),
            hex::encode(builder.chain()),
            head.sequence,
            hex::encode(head.chain)
        );
        Ok(())
    }
}
