//! Reads some parts of the records from a day on, line by line, together with what nodes have not written yet. So an answer includes the last minute.

use std::collections::{BTreeMap, BTreeSet};
use std::iter::successors;
use std::ops::ControlFlow;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use bytes::Bytes;
use cratekeeper_base::spawn_blocking;
use cratekeeper_base::with_causes;
use cratekeeper_cluster::DownloadersOfNodes;
use cratekeeper_store::RecordStore;
use futures::{StreamExt, stream};
use time::{Date, OffsetDateTime, Time};
use tokio::task::JoinError;
use tokio::time::timeout;
use zstd::zstd_safe::DCtx;

use super::header::{DownloadLogGap, Header};
use super::parts::{Part, Parts};
use super::record::{Line, Reader, read_header};
use super::{DownloadedBy, RECORDED_DAYS, first_day, name_of};
use crate::known::CURRENT_FOR;

/// If the store needs longer for a record, the read fails.
const READ_TIMEOUT: Duration = Duration::from_secs(5);
/// After so many failed reads, a scan continues without the store. Each further attempt would delay the answer.
const FAILURES_MAX: usize = 3;
/// Maximum number of records that a scan reads ahead. In a company of 3,000, a part has about 400 KB.
const READS_MAX: usize = 18;

/// Gets each line with its day. It can skip the rest of a record, whose lines are sorted.
pub(crate) type Visit<T> = fn(&mut T, Date, Line<'_>) -> ControlFlow<()>;

/// What a scan reads.
pub struct Scope {
    pub first: Date,
    /// Lines of other parts can appear, too.
    pub parts: Parts,
}

/// How complete an answer is.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Coverage {
    /// Beginning of the oldest record that was asked for and exists.
    pub since: Option<OffsetDateTime>,
    /// Includes the days before `since`.
    pub gaps: BTreeSet<(Date, DownloadLogGap)>,
    /// Records that exist may be among the missing ones.
    pub store_failed: bool,
    /// Nodes that have not answered, each with the time up to which the records have its downloads.
    pub silent: BTreeMap<u64, Option<OffsetDateTime>>,
}

/// A record with what a node has not written yet.
pub(super) struct UnwrittenRecord {
    pub(super) node: Option<u64>,
    pub(super) bytes: Bytes,
}

/// What moves to another thread for each day.
struct Visitor<T> {
    found: T,
    visit: Visit<T>,
    context: DCtx<'static>,
}

/// Reads from the store for one scan.
#[derive(Clone)]
struct Fetcher {
    records: RecordStore,
    failures: Arc<AtomicUsize>,
}

/// The records of a day, as they are stored.
struct Day {
    record: Bytes,
    parts: Vec<(Part, Option<Bytes>)>,
}

impl DownloadedBy {
    /// Visits the days in order, and then what `nodes` have not written. Ask the nodes first, because downloads move from them to the store.
    pub async fn scan<T: Send + 'static>(
        &self,
        scope: Scope,
        nodes: &DownloadersOfNodes,
        found: T,
        visit: Visit<T>,
    ) -> Result<(T, Coverage), JoinError> {
        let (mut unwritten, mut coverage) = (Vec::new(), Coverage::default());
        for (node, answer) in nodes {
            match answer {
                Ok(records) => unwritten.extend(
                    records
                        .iter()
                        .map(|bytes| UnwrittenRecord { node: Some(*node), bytes: bytes.clone() }),
                ),
                Err(_) => drop(coverage.silent.insert(*node, None)),
            }
        }

        let now = OffsetDateTime::now_utc();
        let first = scope.first.max(first_day(now.date(), RECORDED_DAYS));
        let scope = Scope { first, ..scope };
        let scanning = self.scan_at(now, scope, unwritten, &mut coverage, (found, visit));
        let found = scanning.await?;
        Ok((found, coverage))
    }

    pub(super) async fn scan_at<T: Send + 'static>(
        &self,
        now: OffsetDateTime,
        scope: Scope,
        unwritten: Vec<UnwrittenRecord>,
        coverage: &mut Coverage,
        (found, visit): (T, Visit<T>),
    ) -> Result<T, JoinError> {
        let context = DCtx::create();
        let mut visitor = Visitor { found, visit, context };
        let fetcher = Fetcher { records: self.records.clone(), failures: Arc::default() };

        let Scope { first, parts } = scope;
        let days_ahead = (READS_MAX / parts.len().max(1)).max(2);
        let days = successors(Some(first), |day| day.next_day());
        let wanted = Vec::from_iter(days.take_while(|day| *day <= now.date()));
        // As tasks, the reads continue while a day is visited. Otherwise, that time would count against them.
        let mut stored = stream::iter(wanted)
            .map(|day| tokio::spawn(fetcher.clone().day(day, parts.clone())))
            .buffered(days_ahead);
        let mut headers = BTreeMap::new();
        while let Some((day, records)) = stored.next().await.transpose()? {
            let mut header = None;
            if let Some(records) = records {
                (header, visitor) =
                    spawn_blocking(move || (visitor.visit_day(day, &records), visitor)).await?;
            }
            headers.insert(day, header);
        }
        coverage.store_failed = fetcher.failures.load(Ordering::Relaxed) > 0;

        for UnwrittenRecord { node, bytes } in unwritten {
            let header;
            let read = move || (visitor.visit(&bytes, None, |day| first <= day), visitor);
            (header, visitor) = spawn_blocking(read).await?;
            coverage.add_unwritten(node, header, &mut headers, now);
        }
        for (day, header) in headers {
            coverage.add(day, header, now);
        }
        Ok(visitor.found)
    }
}

impl Fetcher {
    /// Returns nothing if the day has no record.
    async fn day(self, day: Date, mut parts: Parts) -> (Date, Option<Day>) {
        let Some(record) = self.fetch(day, None).await else {
            return (day, None);
        };
        let Some(header) = read_header(&record).filter(|header| header.day == day) else {
            return (day, None);
        };

        parts.retain(|part| header.writes.contains_key(part));
        let reads = parts.iter().map(|part| self.fetch(day, Some(*part)));
        let contents = futures::future::join_all(reads).await;
        let parts = parts.into_iter().zip(contents).collect();
        (day, Some(Day { record, parts }))
    }

    async fn fetch(&self, day: Date, part: Option<Part>) -> Option<Bytes> {
        if self.failures.load(Ordering::Relaxed) >= FAILURES_MAX {
            return None;
        }
        let error = match timeout(READ_TIMEOUT, self.records.content(&name_of(day, part))).await {
            Ok(Ok(stored)) => return stored,
            Ok(Err(error)) => with_causes(&error),
            Err(elapsed) => elapsed.to_string(),
        };
        tracing::warn!(%day, error, "cannot read who has downloaded what");
        self.failures.fetch_add(1, Ordering::Relaxed);
        None
    }
}

impl<T> Visitor<T> {
    /// Returns the header of the day, with what its parts lack.
    fn visit_day(&mut self, day: Date, records: &Day) -> Option<Header> {
        let mut header = self.visit(&records.record, None, |_| true)?;
        for (part, bytes) in &records.parts {
            let read = bytes.as_ref();
            match read.and_then(|bytes| self.visit(bytes, Some(*part), |other| other == day)) {
                Some(own) => {
                    let is_behind = own.writes.get(part) < header.writes.get(part);
                    header.lacks_downloads |= own.lacks_downloads || is_behind;
                    header.lacks_audits |= own.lacks_audits;
                }
                None => header.lacks_downloads = true,
            }
        }
        Some(header)
    }

    /// Returns no header if the record is corrupt. Skips its lines if its day is not wanted.
    fn visit(
        &mut self,
        record: &[u8],
        part: Option<Part>,
        is_wanted: impl Fn(Date) -> bool,
    ) -> Option<Header> {
        let (header, reader) = Reader::open(&mut self.context, record, part).ok()?;
        if !is_wanted(header.day) {
            return part.is_none().then_some(header);
        }
        let read = reader.for_each(|line| (self.visit)(&mut self.found, header.day, line));
        read.ok().map(|()| header)
    }
}

impl Coverage {
    /// Returns the last day on which any version may have been downloaded without a trace. Nodes are sometimes down for some hours, so that
    /// does not count.
    pub fn missing_day(&self) -> Option<Date> {
        let mut gaps = self.gaps.iter();
        let last = gaps.rfind(|(_, lack)| {
            !matches!(lack, DownloadLogGap::PartOfNode(_) | DownloadLogGap::Audits)
        });
        last.map(|(day, _)| *day)
    }

    /// Completes the header of a day as the next write of a node will. So a restart shows a gap only after a crash, and then immediately.
    fn add_unwritten(
        &mut self,
        node: Option<u64>,
        unwritten: Option<Header>,
        headers: &mut BTreeMap<Date, Option<Header>>,
        now: OffsetDateTime,
    ) {
        let Some(unwritten) = unwritten else {
            self.gaps.insert((now.date(), DownloadLogGap::Downloads));
            return;
        };
        let day = unwritten.day;
        let Some(stored) = headers.get_mut(&day) else {
            return;
        };
        self.gaps.extend(unwritten.lacks_downloads.then_some((day, DownloadLogGap::Downloads)));
        self.gaps.extend(unwritten.lacks_audits.then_some((day, DownloadLogGap::Audits)));

        let Some((node, span)) = node.zip(unwritten.spans().next()) else {
            return;
        };
        // Such a node has never written this record, so it need not exist yet.
        if stored.is_none() && !self.store_failed && unwritten.begin().time() == Time::MIDNIGHT {
            *stored = Some(Header::new(day, false));
        }
        if let Some(header) = stored {
            header.add(node, span);
        }
    }

    /// The oldest day must come first.
    fn add(&mut self, day: Date, header: Option<Header>, now: OffsetDateTime) {
        let lacks = match &header {
            Some(header) => header.lacks(*self.since.get_or_insert(header.begin()), now),
            // Nodes create the record of today within a minute after midnight.
            None if day > (now - CURRENT_FOR).date() => Vec::new(),
            None => vec![DownloadLogGap::Record],
        };
        self.gaps.extend(lacks.into_iter().map(|lack| (day, lack)));
        for (node, until) in &mut self.silent {
            *until = (*until).max(header.as_ref().and_then(|it| it.written_until(*node)));
        }
    }
}
