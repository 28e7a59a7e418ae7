//! Records which projects and people have which versions: of public packages, own packages, images and crates. Nodes share the records of each day
//! (`record.rs`, `parts.rs`). Adding a name twice changes nothing, so a node repeats a write until it succeeds (`writer.rs`).
//!
//! A node keeps only what it has not written yet. Questions are rare, and read the records from the store (`queries.rs`, `scan.rs`).

mod downloader;
mod first_days;
mod header;
mod parts;
mod pause;
mod queries;
mod record;
mod scan;
mod sources;
mod space;
mod table;
#[cfg(test)]
mod tests;
mod writer;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::Arc;

use bytes::Bytes;
use cratekeeper_base::spawn_blocking;
use cratekeeper_cluster::Cluster;
use cratekeeper_domain::{PackageId, PublicId, UpstreamCrateId};
use cratekeeper_store::RecordStore;
use downloader::subject;
pub use downloader::{Downloader, UNNAMED, UNRECORDED_PERSON, is_project};
pub use first_days::FirstDays;
use futures::FutureExt;
pub use header::DownloadLogGap;
use header::{Header, Span, TICK};
use parking_lot::Mutex;
pub use parts::Part;
pub use queries::{Usage, Users};
pub use record::{Evidence, Line, Numbering};
pub use scan::{Coverage, Scope};
use sources::Sources;
use table::{Form, Table, pack};
use time::{Date, OffsetDateTime};
use writer::Writer;

/// Number of days before today that have a record.
pub const RECORDED_DAYS: u32 = 90;
/// Maximum length of a version in an audit.
const AUDITED_VERSION_BYTES_MAX: usize = 64;

/// The ID of something that clients download. IDs of different kinds never look the same: only those of an upstream have a slash before any colon.
pub trait Downloadable: std::fmt::Display {}

impl Downloadable for PackageId {}
impl Downloadable for PublicId {}
impl Downloadable for UpstreamCrateId {}

pub struct DownloadedBy {
    records: RecordStore,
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
    days: BTreeMap<Date, Table>,
}

impl DownloadedBy {
    fn with(records: RecordStore, open: Batch) -> DownloadedBy {
        let unwritten = Unwritten { open, closed: None };
        DownloadedBy {
            records,
            unwritten: Mutex::new(unwritten),
            writer: tokio::sync::Mutex::default(),
            sources: Mutex::default(),
        }
    }

    /// Notes a download, and returns immediately. For an image, `version` is the digest of the manifest.
    pub fn note(&self, id: &impl Downloadable, version: &str, by: &Downloader) {
        let text = subject(id, version);
        let (package, _version) = text.split_once(' ').unwrap_or_default();
        self.sources.lock().add(by.as_str(), parts::source_of(package));
        self.add(&text, by, Evidence::Download, today);
    }

    /// Notes that an audit has named a version. The client can have made it up.
    pub fn note_audit(&self, id: &impl Downloadable, version: &str, by: &Downloader) {
        if by.has_name() && can_be_version(version) {
            self.add(&subject(id, version), by, Evidence::Audit, today);
        }
    }

    /// Asks for the day while it has the lock, so that no entry is older than its batch.
    fn add(&self, subject: &str, by: &Downloader, evidence: Evidence, day: impl FnOnce() -> Date) {
        let mut unwritten = self.unwritten.lock();
        let table = unwritten.open.days.entry(day()).or_default();
        table.add(subject, by.as_str(), evidence);
    }

    /// From now on, nodes can ask this one.
    pub fn answer_nodes(self: &Arc<DownloadedBy>, cluster: &Cluster) {
        let shared = Arc::clone(self);
        cluster.answer_new_downloaders(Arc::new(move || {
            let own = Arc::clone(&shared);
            let pack = move || own.unwritten_records(OffsetDateTime::now_utc());
            spawn_blocking(pack).map(|packed| packed.ok()?.ok()).boxed()
        }));
    }

    /// Returns what this node has not written yet, as a record for each day of a batch.
    fn unwritten_records(&self, now: OffsetDateTime) -> io::Result<Vec<Bytes>> {
        // Downloads wait for the lock, so it is only held for the open batch, and not for the compression.
        let (mut texts, closed) = {
            let unwritten = self.unwritten.lock();
            let Unwritten { open, closed } = &*unwritten;
            (open.texts(open.end_at(now))?, closed.clone())
        };
        if let Some(batch) = closed {
            texts.splice(..0, batch.texts(batch.until)?);
        }
        texts.iter().map(|text| pack(text)).collect()
    }
}

impl Unwritten {
    fn batches(&self) -> impl Iterator<Item = &Batch> {
        self.closed.as_deref().into_iter().chain([&self.open])
    }

    /// Ends the open batch, and begins the next one.
    fn close(&mut self, now: impl Fn() -> OffsetDateTime) -> Arc<Batch> {
        let until = self.open.end_at(now());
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
        Batch { from, until: from, days: BTreeMap::new() }
    }

    /// The first batch of a node can begin in the next second. An earlier end must not move that.
    fn end_at(&self, now: OffsetDateTime) -> OffsetDateTime {
        if self.from - TICK <= now { now.max(self.from) } else { now }
    }

    fn has_entries(&self) -> bool {
        self.days.values().any(|table| !table.is_empty())
    }

    fn texts(&self, until: OffsetDateTime) -> io::Result<Vec<Vec<u8>>> {
        /// The node that asks knows whom it has asked.
        const ANY_NODE: u64 = 0;
        let (ends, empty) = ([self.from.date(), until.date()], Table::default());
        let days = BTreeSet::from_iter(self.days.keys().copied().chain(ends));
        let text = |day: Date| {
            let mut header = Header::new(day, false);
            header.add(ANY_NODE, Span::within(day, self.from, until));
            self.days.get(&day).unwrap_or(&empty).text(header, Form::Numbers)
        };
        days.into_iter().map(text).collect()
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
fn name_of(day: Date, part: Option<Part>) -> String {
    let place = i64::from(day.to_julian_day()).rem_euclid(i64::from(RECORDED_DAYS) + 1);
    match part {
        Some(part) => format!("{place:02}-{part}"),
        None => format!("{place:02}"),
    }
}
