//! Reads the records from a day on, line by line, together with what the nodes have not written yet. So an answer includes the last minute.

use std::collections::BTreeMap;
use std::io;
use std::iter::successors;
use std::ops::ControlFlow;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bytes::Bytes;
use cratekeeper_base::spawn_blocking;
use cratekeeper_cluster::{Cluster, DownloadersOfNodes};
use cratekeeper_store::Shelf;
use futures::{FutureExt, StreamExt, stream};
use time::{Date, OffsetDateTime};
use tokio::task::JoinError;
use tokio::time::timeout;
use zstd::zstd_safe::DCtx;

use super::header::{Header, Lack};
use super::queries::Coverage;
use super::record::{COMPRESSION_LEVEL, Line, Reader, write_entry};
use super::{Batch, DownloadedBy, RECORDED_DAYS, first_day, name_of};
use crate::causes::with_causes;
use crate::downloads::READS_MAX;

/// If the store needs longer for a record, the scan continues without the store.
const READ_TIMEOUT: Duration = Duration::from_secs(5);

/// Gets each line with its day. It can skip the rest of a record, whose lines are sorted.
pub(crate) type Visit<T> = fn(&mut T, Date, Line<'_>) -> ControlFlow<()>;

/// What a scan has not seen.
#[derive(Debug, Default)]
pub(crate) struct Scanned {
    pub(crate) coverage: Coverage,
    /// Records that exist may be among the missing ones.
    pub(crate) store_failed: bool,
    /// Nodes that have not answered, each with the time up to which the records have its downloads.
    pub(crate) silent: BTreeMap<u64, Option<OffsetDateTime>>,
}

/// What moves to another thread for each record.
struct Visitor<T> {
    found: T,
    visit: Visit<T>,
    context: DCtx<'static>,
}

impl DownloadedBy {
    /// From now on, nodes can ask this one.
    pub(crate) fn answer_nodes(self: &Arc<DownloadedBy>, cluster: &Cluster) {
        let shared = Arc::clone(self);
        cluster.answer_new_downloaders(Arc::new(move || {
            let own = Arc::clone(&shared);
            let packing = spawn_blocking(move || own.unwritten_records());
            packing.map(|packed| packed.ok()?.ok()).boxed()
        }));
    }

    /// Returns what this node has not written yet, as records.
    pub(super) fn unwritten_records(&self) -> io::Result<Vec<Bytes>> {
        let mut texts = Vec::new();
        // Downloads wait for the lock, so it is not held for the compression.
        for batch in self.unwritten.lock().batches() {
            texts.extend(texts_of(batch)?);
        }
        // With a known length, zstd needs no megabytes for a few lines.
        let pack = |text: Vec<u8>| zstd::bulk::compress(&text, COMPRESSION_LEVEL).map(Bytes::from);
        texts.into_iter().map(pack).collect()
    }

    /// Visits the records from `first` on in order, and then those of `nodes`. Ask the nodes first, because entries move from them to the store.
    pub(crate) async fn scan<T: Send + 'static>(
        &self,
        first: Date,
        nodes: &DownloadersOfNodes,
        found: T,
        visit: Visit<T>,
    ) -> Result<(T, Scanned), JoinError> {
        let mut visitor = Visitor {
            found,
            visit,
            context: DCtx::create(),
        };
        let now = OffsetDateTime::now_utc();
        let oldest = first.max(first_day(now.date(), RECORDED_DAYS));
        let days = successors(Some(oldest), |day| day.next_day());
        let wanted: Vec<Date> = days.take_while(|day| *day <= now.date()).collect();
        let (mut scanned, failed) = (Scanned::default(), Arc::new(AtomicBool::new(false)));
        let silent = nodes.iter().filter(|(_, answer)| answer.is_err());
        scanned.silent = silent.map(|(node, _)| (*node, None)).collect();
        // As tasks, the reads continue while a record is visited. Otherwise, that time would count against them.
        let mut records = stream::iter(wanted)
            .map(|day| tokio::spawn(fetch(self.records.clone(), day, Arc::clone(&failed))))
            .buffered(READS_MAX);
        while let Some((day, stored)) = records.next().await.transpose()? {
            let header;
            (visitor, header) = visitor.read(stored, move |it| it == day).await?;
            for (node, until) in &mut scanned.silent {
                *until = (*until).max(header.as_ref().and_then(|it| it.written_until(*node)));
            }
            scanned.coverage.add(day, header, now);
        }
        let unwritten: Vec<Bytes> = nodes.values().flatten().flatten().cloned().collect();
        for record in unwritten {
            let header;
            (visitor, header) = visitor.read(Some(record), move |it| oldest <= it).await?;
            scanned.add_unwritten(header, now);
        }
        scanned.store_failed = failed.load(Ordering::Relaxed);
        Ok((visitor.found, scanned))
    }
}

async fn fetch(records: Shelf, day: Date, failed: Arc<AtomicBool>) -> (Date, Option<Bytes>) {
    // Each further attempt would delay the answer.
    if failed.load(Ordering::Relaxed) {
        return (day, None);
    }
    let error = match timeout(READ_TIMEOUT, records.content(&name_of(day))).await {
        Ok(Ok(stored)) => return (day, stored),
        Ok(Err(error)) => with_causes(&error),
        Err(elapsed) => elapsed.to_string(),
    };
    tracing::warn!(%day, error, "cannot read who has downloaded what");
    failed.store(true, Ordering::Relaxed);
    (day, None)
}

impl Scanned {
    fn add_unwritten(&mut self, header: Option<Header>, now: OffsetDateTime) {
        let gaps = &mut self.coverage.gaps;
        match header {
            Some(header) => {
                gaps.extend(header.lacks(now, now).iter().map(|it| (header.day, *it)));
            }
            None => gaps.extend([(now.date(), Lack::Downloads)]),
        }
    }
}

/// Returns the text of a record for each day of a batch.
fn texts_of(batch: &Batch) -> io::Result<Vec<Vec<u8>>> {
    let mut texts = Vec::new();
    for (day, entries) in &batch.days {
        let mut header = Header::new(*day, entries.lacks_downloads);
        header.lacks_audits = entries.lacks_audits;
        let mut text = format!("{header}\n").into_bytes();
        for entry in entries.iter() {
            write_entry(&mut text, entry)?;
        }
        texts.push(text);
    }
    Ok(texts)
}

impl<T: Send + 'static> Visitor<T> {
    /// Returns no header if the record is missing, corrupt, or that of another day.
    async fn read(
        mut self,
        record: Option<Bytes>,
        is_wanted: impl Fn(Date) -> bool + Send + 'static,
    ) -> Result<(Visitor<T>, Option<Header>), JoinError> {
        let Some(record) = record else {
            return Ok((self, None));
        };
        let reading = spawn_blocking(move || {
            let header = self.visit_lines(&record, is_wanted);
            (self, header)
        });
        reading.await
    }

    fn visit_lines(&mut self, record: &[u8], is_wanted: impl Fn(Date) -> bool) -> Option<Header> {
        let opened = Reader::open_in(&mut self.context, record).ok();
        let (header, reader) = opened.filter(|(header, _)| is_wanted(header.day))?;
        let read = reader.until(|line| Ok((self.visit)(&mut self.found, header.day, line)));
        read.ok().map(|()| header)
    }
}
