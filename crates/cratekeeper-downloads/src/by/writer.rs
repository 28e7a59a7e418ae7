//! Adds what a node has noted to the records, once a minute: first to the parts, and then to the header of the day, which confirms them.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use cratekeeper_base::spawn_blocking;
use cratekeeper_cluster::Cluster;
use cratekeeper_store::RecordStoreError;
use futures::{StreamExt, stream};
use time::{Date, OffsetDateTime};
use tokio::time::sleep;
use zstd::zstd_safe::DCtx;

use super::header::{Header, Span};
use super::parts::{Part, Parts};
use super::record::{Reader, read_header};
use super::table::{Form, Table, pack};
use super::{Batch, DownloadedBy, name_of};
use crate::known::Nodes;
use crate::{ATTEMPTS_MAX, SHARE_INTERVAL};

/// Time between two checks whether a write is due.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// Time between two writes if the space in memory is running out.
const HURRIED_INTERVAL: Duration = Duration::from_secs(5);
const INTERVAL_SECONDS: i64 = SHARE_INTERVAL.as_secs() as i64;
/// Maximum number of parts that a node changes at the same time.
const WRITES_MAX: usize = 6;

#[derive(Default)]
pub(super) struct Writer {
    pub(super) nodes: Option<Nodes>,
    /// The day of the last successful write.
    written: Option<Date>,
    /// The parts that have the closed batch. They need no second write.
    done: BTreeSet<(Date, Part)>,
    /// How full the fullest record was that this node has written on that day.
    used_ratio: f64,
}

/// What a write finds in the store.
enum Content {
    Intact(Header, Box<Table>),
    /// The record is missing, or that of another day.
    Absent,
    Corrupt,
}

impl DownloadedBy {
    /// Never returns.
    pub async fn keep_sharing(&self, cluster: &Cluster) {
        // Before a node belongs to a cluster, its store may be that of another one.
        while !cluster.is_confirmed() {
            sleep(CHECK_INTERVAL).await;
        }
        loop {
            self.note_cluster(cluster).await;
            let begin = OffsetDateTime::now_utc();
            self.share().await;
            let offset = self.writer.lock().await.nodes.as_ref().map_or(0, offset_of);
            sleep(CHECK_INTERVAL).await;
            while !self.is_due(begin, OffsetDateTime::now_utc(), offset) {
                sleep(CHECK_INTERVAL).await;
            }
        }
    }

    async fn note_cluster(&self, cluster: &Cluster) {
        if let Ok(current) = Nodes::of(cluster).await {
            self.writer.lock().await.nodes = Some(current);
        }
    }

    /// `begin` is that of the last write.
    pub(super) fn is_due(&self, begin: OffsetDateTime, now: OffsetDateTime, offset: i64) -> bool {
        let unwritten = self.unwritten.lock();
        let mut tables = unwritten.open.days.values();
        let is_hurried = tables.any(|table| table.space.is_half_full());

        let minute =
            |time: OffsetDateTime| (time.unix_timestamp() - offset).div_euclid(INTERVAL_SECONDS);
        let has_turn = minute(begin + SHARE_INTERVAL - HURRIED_INTERVAL) < minute(now);
        HURRIED_INTERVAL <= (now - begin).unsigned_abs() && (is_hurried || has_turn || now < begin)
    }

    /// Writes what is left before the node stops.
    pub async fn share_last(&self, cluster: &Cluster) {
        if !self.unwritten.lock().batches().any(Batch::has_entries) {
            return;
        }
        // A node can serve clients, and stop, before its first write.
        if self.writer.lock().await.nodes.is_none() {
            self.note_cluster(cluster).await;
        }
        self.share().await;
    }

    async fn share(&self) {
        if let Err(error) = self.share_at(OffsetDateTime::now_utc).await {
            tracing::warn!(
                error = %format!("{error:#}"),
                "cannot record who has downloaded what; trying again soon"
            );
        }

        let in_store = self.writer.lock().await.used_ratio;
        let unwritten = self.unwritten.lock();
        let waiting = unwritten.open.days.values();
        let fullest = waiting.fold(in_store, |ratio, table| table.space.used_ratio().max(ratio));
        metrics::gauge!("cratekeeper_download_records_used_ratio").set(fullest);
    }

    /// Can be canceled at any time without a loss.
    pub(super) async fn share_at(&self, now: impl Fn() -> OffsetDateTime) -> anyhow::Result<()> {
        let mut writer = self.writer.lock().await;
        let Some(nodes) = writer.nodes.clone() else {
            return Ok(());
        };
        let left_over = self.unwritten.lock().closed.clone();
        if let Some(batch) = left_over {
            self.write(&batch, &nodes, &mut writer).await?;
        }
        let batch = self.unwritten.lock().close(now);
        self.write(&batch, &nodes, &mut writer).await
    }

    async fn write(
        &self,
        batch: &Arc<Batch>,
        nodes: &Nodes,
        writer: &mut Writer,
    ) -> anyhow::Result<()> {
        for day in batch.days.keys().copied() {
            if writer.written != Some(day) {
                writer.used_ratio = 0.0;
                self.clear_expired_parts(day).await?;
            }
            let parts = self.write_parts(day, batch, nodes.own, writer).await?;

            let (batch, nodes) = (Arc::clone(batch), nodes.clone());
            let has_existed = writer.written == Some(day);
            let confirm = move |header: &mut Header, _: &mut Table| {
                let (span, noted) = (Span::within(day, batch.from, batch.until), &batch.days[&day]);
                // The answer to an earlier attempt may have been lost.
                let is_repeated = header.covers(nodes.own, span);
                for part in &parts {
                    if !is_repeated || !header.writes.contains_key(part) {
                        header.count_write(*part);
                    }
                }
                header.lacks_downloads |= noted.lacks_downloads;
                header.lacks_audits |= noted.lacks_audits;
                header.add_members(&nodes.all);
                header.add(nodes.own, span);
            };
            self.change(day, None, has_existed, confirm).await?;
            writer.written = Some(day);
        }
        self.unwritten.lock().closed = None;
        writer.done.clear();
        Ok(())
    }

    /// Returns the parts to which the batch belongs.
    async fn write_parts(
        &self,
        day: Date,
        batch: &Arc<Batch>,
        node: u64,
        writer: &mut Writer,
    ) -> anyhow::Result<Parts> {
        let (shared, span) = (Arc::clone(batch), Span::within(day, batch.from, batch.until));
        let mut tables = spawn_blocking(move || shared.days[&day].split()).await?;
        let parts = tables.keys().copied().collect();
        tables.retain(|part, _| !writer.done.contains(&(day, *part)));

        let write = |(part, noted): (Part, Table)| async move {
            let add = move |header: &mut Header, table: &mut Table| {
                header.count_write_of(part, node, span);
                table.add_all(&noted);
            };
            (part, self.change(day, Some(part), false, add).await)
        };
        let mut writes = stream::iter(tables).map(write).buffer_unordered(WRITES_MAX);
        let mut outcome = Ok(parts);
        while let Some((part, written)) = writes.next().await {
            match written {
                Ok(used_ratio) => {
                    writer.used_ratio = writer.used_ratio.max(used_ratio);
                    writer.done.insert((day, part));
                }
                Err(error) => outcome = Err(error),
            }
        }
        outcome
    }

    /// Empties the parts of the expired day that had the name of this one. Otherwise, a part without new downloads would keep old names forever.
    async fn clear_expired_parts(&self, day: Date) -> anyhow::Result<()> {
        let Some(stored) = self.records.content(&name_of(day, None)).await? else {
            return Ok(());
        };
        let expired = read_header(&stored).filter(|header| header.day != day);
        for part in expired.into_iter().flat_map(|header| header.writes.into_keys()) {
            self.change(day, Some(part), false, |_, _| {}).await?;
        }
        Ok(())
    }

    /// Edits a record, and repeats that if another node was faster. Returns how full the record is.
    async fn change(
        &self,
        day: Date,
        part: Option<Part>,
        has_existed: bool,
        edit: impl Fn(&mut Header, &mut Table) + Send + Sync + 'static,
    ) -> anyhow::Result<f64> {
        let (name, edit) = (name_of(day, part), Arc::new(edit));
        let form = part.map_or(Form::Names, |_| Form::Numbers);
        for _ in 0..ATTEMPTS_MAX {
            let stored = self.records.get(&name).await?;
            let (bytes, stamp) = stored.map(|entry| (entry.bytes, entry.stamp)).unzip();
            let edit = Arc::clone(&edit);
            let editing = spawn_blocking(move || {
                let (mut header, mut table) = match Content::of(bytes.as_deref(), day) {
                    Content::Intact(header, table) => (header, *table),
                    Content::Absent => (Header::new(day, has_existed), Table::default()),
                    Content::Corrupt => (Header::new(day, true), Table::default()),
                };
                edit(&mut header, &mut table);
                let packed = pack(&table.text(header, form)?)?;
                anyhow::Ok((packed, table.space.used_ratio()))
            });
            let (packed, used_ratio) = editing.await??;

            match self.records.replace(&name, packed, stamp.as_ref()).await {
                Ok(_) => return Ok(used_ratio),
                Err(RecordStoreError::Changed(_)) => {}
                Err(error) => return Err(error.into()),
            }
        }
        Err(RecordStoreError::Changed(name)).context("other nodes were faster each time")
    }
}

/// Returns the second of each minute in which a node writes. Some S3 servers lose one of two concurrent writes, so the nodes take turns.
fn offset_of(nodes: &Nodes) -> i64 {
    let earlier = nodes.all.iter().filter(|node| **node < nodes.own).count();
    INTERVAL_SECONDS * earlier as i64 / nodes.all.len().max(1) as i64
}

impl Content {
    fn of(bytes: Option<&[u8]>, day: Date) -> Content {
        let Some(bytes) = bytes else {
            return Content::Absent;
        };
        match Reader::open(&mut DCtx::create(), bytes, None) {
            Ok((header, _)) if header.day != day => Content::Absent,
            Ok((header, reader)) => Table::read(reader)
                .map_or(Content::Corrupt, |table| Content::Intact(header, table.into())),
            Err(_) => Content::Corrupt,
        }
    }
}
