//! Records which projects and people have which versions: of public packages, own packages, images and crates. Nodes share one record for each day
//! (`record.rs`). Adding a name twice changes nothing, so a node repeats a write until it succeeds.
//!
//! A node keeps only what it has not written yet. Questions are rare, and read the records from the store (`queries.rs`, `scan.rs`).

mod audited;
mod downloader;
mod entries;
mod first_days;
mod header;
mod pause;
mod queries;
mod record;
mod scan;
mod sources;
mod space;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use cratekeeper_base::spawn_blocking;
use cratekeeper_cluster::Cluster;
use cratekeeper_domain::{PackageId, PublicId, UpstreamCrateId};
use cratekeeper_store::{Shelf, ShelfError};
use parking_lot::Mutex;
use time::{Date, OffsetDateTime};
use tokio::time::sleep;

use super::known::Nodes;
use super::{ATTEMPTS_MAX, SHARE_INTERVAL, nodes};
pub(crate) use downloader::Downloader;
pub(crate) use entries::Evidence;
use entries::{Entries, entry};
pub(crate) use first_days::FirstDays;
pub(crate) use header::Lack;
use header::{Header, Span};
pub(crate) use queries::{Coverage, Usage, Users};
pub(crate) use record::Line;
use record::Record;
pub(crate) use scan::Scanned;
use sources::Sources;
use space::Space;

/// Number of days before today that have a record.
pub(crate) const RECORDED_DAYS: u32 = 90;
/// Time between two checks whether a write is due.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// Time between two writes if the space for entries is running out.
const HURRIED_INTERVAL: Duration = Duration::from_secs(5);
/// Maximum length of a version in an audit.
const AUDITED_VERSION_BYTES_MAX: usize = 64;

/// The ID of something that clients download. IDs of different kinds never look the same: only those of an upstream have a slash before any colon.
pub(crate) trait Downloadable: std::fmt::Display {}

impl Downloadable for PackageId {}
impl Downloadable for PublicId {}
impl Downloadable for UpstreamCrateId {}

pub(crate) struct DownloadedBy {
    records: Shelf,
    unwritten: Mutex<Unwritten>,
    writer: tokio::sync::Mutex<Writer>,
    sources: Mutex<Sources>,
}

struct Unwritten {
    open: Batch,
    /// Stays until all of it is written.
    closed: Option<Arc<Batch>>,
}

/// Everything that this node has noted in a period.
struct Batch {
    from: OffsetDateTime,
    /// Set when the batch is closed.
    until: OffsetDateTime,
    days: BTreeMap<Date, Entries>,
    space: Space,
}

#[derive(Default)]
struct Writer {
    nodes: Option<Nodes>,
    /// The day of the last successful write.
    written: Option<Date>,
}

impl DownloadedBy {
    fn since(records: Shelf, start: OffsetDateTime) -> DownloadedBy {
        let unwritten = Unwritten {
            open: Batch::new(start),
            closed: None,
        };
        DownloadedBy {
            records,
            unwritten: Mutex::new(unwritten),
            writer: tokio::sync::Mutex::default(),
            sources: Mutex::default(),
        }
    }

    /// Notes a download, and returns immediately. For an image, `version` is the digest of the manifest.
    pub(crate) fn note(&self, id: &impl Downloadable, version: &str, by: &Downloader) {
        let text = entry(id, version, by);
        self.sources.lock().add(by.as_str(), &text);
        self.add(text, Evidence::Download, today);
    }

    /// Notes that an audit has named a version. The client can have made it up.
    pub(crate) fn note_audit(&self, id: &impl Downloadable, version: &str, by: &Downloader) {
        if by.has_name() && can_be_version(version) {
            self.add(entry(id, version, by), Evidence::Audit, today);
        }
    }

    /// Asks for the day while it has the lock, so that no entry is older than its batch.
    fn add(&self, entry: String, evidence: Evidence, day: impl FnOnce() -> Date) {
        let mut unwritten = self.unwritten.lock();
        let Batch { days, space, .. } = &mut unwritten.open;
        days.entry(day()).or_default().add(entry, evidence, space);
    }

    /// Writes what this node notes, once a minute. Never returns.
    pub(crate) async fn keep_sharing(&self, cluster: &Cluster) {
        // Before a node belongs to a cluster, its store may be that of another one.
        while !cluster.has_majority() {
            sleep(CHECK_INTERVAL).await;
        }
        loop {
            self.note_nodes(cluster).await;
            let begin = OffsetDateTime::now_utc();
            self.share().await;
            sleep(CHECK_INTERVAL).await;
            while (OffsetDateTime::now_utc() - begin).unsigned_abs() < self.interval() {
                sleep(CHECK_INTERVAL).await;
            }
        }
    }

    async fn note_nodes(&self, cluster: &Cluster) {
        if let Ok(current) = nodes(cluster).await {
            self.writer.lock().await.nodes = Some(current);
        }
    }

    fn interval(&self) -> Duration {
        if self.unwritten.lock().open.space.is_half_full() {
            HURRIED_INTERVAL
        } else {
            SHARE_INTERVAL
        }
    }

    /// Writes what is left before the node stops.
    pub(crate) async fn share_last(&self, cluster: &Cluster) {
        if !self.unwritten.lock().batches().any(Batch::has_entries) {
            return;
        }
        // A node can serve clients, and stop, before its first write.
        if self.writer.lock().await.nodes.is_none() {
            self.note_nodes(cluster).await;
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
    }

    /// Can be canceled at any time without a loss.
    async fn share_at(&self, now: impl Fn() -> OffsetDateTime) -> anyhow::Result<()> {
        let mut writer = self.writer.lock().await;
        let Some(nodes) = writer.nodes.clone() else {
            return Ok(());
        };
        let left_over = self.unwritten.lock().closed.clone();
        if let Some(batch) = left_over {
            self.write(&batch, &nodes, &mut writer.written).await?;
        }
        let batch = self.unwritten.lock().close(now);
        self.write(&batch, &nodes, &mut writer.written).await
    }

    async fn write(
        &self,
        batch: &Arc<Batch>,
        nodes: &Nodes,
        written: &mut Option<Date>,
    ) -> anyhow::Result<()> {
        for day in batch.days.keys().copied() {
            let mut attempts = 1;
            while let Err(error) = self.add_to(day, batch, nodes, *written == Some(day)).await {
                let was_slower = matches!(error.downcast_ref(), Some(ShelfError::Changed(_)));
                if !was_slower || attempts == ATTEMPTS_MAX {
                    return Err(error);
                }
                attempts += 1;
            }
            *written = Some(day);
        }
        self.unwritten.lock().closed = None;
        Ok(())
    }

    /// Adds a part of a batch to the record of its day.
    async fn add_to(
        &self,
        day: Date,
        batch: &Arc<Batch>,
        nodes: &Nodes,
        has_existed: bool,
    ) -> anyhow::Result<()> {
        let name = name_of(day);
        let stored = self.records.get(&name).await?;
        let (bytes, stamp) = stored.map(|it| (it.bytes, it.stamp)).unzip();
        let (batch, nodes) = (Arc::clone(batch), nodes.clone());
        let merging = spawn_blocking(move || {
            let mut record = match bytes.map(Record::read) {
                Some(Ok(record)) if record.header.day == day => record,
                Some(Err(_corrupt)) => Record::empty(Header::new(day, true)),
                Some(Ok(_)) | None => Record::empty(Header::new(day, has_existed)),
            };
            let span = Span::within(day, batch.from, batch.until);
            record.header.add(&nodes, span);
            record.merged(batch.days.get(&day).unwrap_or(&Entries::default()))
        });
        let merged = merging.await??;
        self.records.replace(&name, merged, stamp.as_ref()).await?;
        Ok(())
    }
}

impl Unwritten {
    fn batches(&self) -> impl Iterator<Item = &Batch> {
        self.closed.as_deref().into_iter().chain([&self.open])
    }

    /// Ends the open batch, and begins the next one.
    fn close(&mut self, now: impl Fn() -> OffsetDateTime) -> Arc<Batch> {
        let until = now();
        let mut batch = std::mem::replace(&mut self.open, Batch::new(until));
        batch.until = until;
        // A node also writes if it has noted nothing: only this shows that nothing is missing.
        for time in [batch.from, until] {
            batch.days.entry(time.date()).or_default();
        }
        // Other days come from a wrong clock, and would replace records that are still needed.
        let tomorrow = until.date().next_day().unwrap_or(Date::MAX);
        let days = first_day(until.date(), RECORDED_DAYS)..=tomorrow;
        batch.days.retain(|day, _| days.contains(day));
        Arc::clone(self.closed.insert(Arc::new(batch)))
    }
}

impl Batch {
    fn new(from: OffsetDateTime) -> Batch {
        Batch {
            from,
            until: from,
            days: BTreeMap::new(),
            space: Space::for_batch(),
        }
    }

    fn has_entries(&self) -> bool {
        self.days.values().any(|entries| !entries.is_empty())
    }
}

fn can_be_version(text: &str) -> bool {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b".-+".contains(&byte);
    text.len() <= AUDITED_VERSION_BYTES_MAX
        && text.starts_with(|first: char| first.is_ascii_digit())
        && text.bytes().all(is_allowed)
}

fn today() -> Date {
    OffsetDateTime::now_utc().date()
}

fn first_day(today: Date, days_before: u32) -> Date {
    today.saturating_sub(time::Duration::days(days_before.into()))
}

/// Records are never deleted. Each is used again when its day is too old.
fn name_of(day: Date) -> String {
    let place = i64::from(day.to_julian_day()).rem_euclid(i64::from(RECORDED_DAYS) + 1);
    format!("{place:02}")
}
