//! Distinguishes a stop from a crash. A node that stops leaves a file with the time up to which the records have its downloads. It serves nothing
//! until its next start, so it continues from that time. Without the file, the records get a gap.
//!
//! If the store was too slow for the last write, the missing downloads follow that line, as records with their lengths before them.

use std::fs::{self, File};
use std::io;
use std::path::Path;

use cratekeeper_store::RecordStore;
use time::OffsetDateTime;
use zstd::zstd_safe::DCtx;

use super::header::TICK;
use super::record::Reader;
use super::table::Table;
use super::{Batch, DownloadedBy};

/// In the data directory.
const FILE: &str = "downloads-written-until";

impl DownloadedBy {
    /// Call this before the node serves anything.
    pub fn resume(records: RecordStore, data_dir: &Path) -> DownloadedBy {
        let now = OffsetDateTime::now_utc();
        // Records count in seconds, and a crash must leave a gap however soon the node returns.
        let batch = take_file(data_dir).and_then(|content| batch_in(&content, now));
        DownloadedBy::with(records, batch.unwrap_or_else(|| Batch::new(now + TICK)))
    }

    /// Call this when the node no longer serves anything.
    pub async fn pause(&self, data_dir: &Path) {
        let Some(content) = self.pause_file() else {
            return;
        };
        if let Err(error) = tokio::fs::write(data_dir.join(FILE), content).await {
            tracing::warn!(%error, "cannot note which downloads are recorded");
        }
    }

    pub(super) fn pause_file(&self) -> Option<Vec<u8>> {
        let (from, has_entries) = {
            let unwritten = self.unwritten.lock();
            let from = unwritten.batches().map(|batch| batch.from).min()?;
            (from, unwritten.batches().any(Batch::has_entries))
        };
        let seconds = from.unix_timestamp();
        if !has_entries {
            return Some(format!("{seconds}\n").into());
        }

        let records = self.unwritten_records(OffsetDateTime::now_utc()).ok()?;
        let mut content = format!("{seconds} {}\n", records.len()).into_bytes();
        for record in records {
            content.extend(u32::try_from(record.len()).ok()?.to_be_bytes());
            content.extend_from_slice(&record);
        }
        Some(content)
    }
}

/// Returns `None` if the file is incomplete or corrupt.
pub(super) fn batch_in(content: &[u8], now: OffsetDateTime) -> Option<Batch> {
    let end = content.iter().position(|byte| *byte == b'\n')?;
    let (line, mut rest) = (str::from_utf8(&content[..end]).ok()?, &content[end + 1..]);
    let (seconds, count) = line.split_once(' ').unwrap_or((line, "0"));
    let from = OffsetDateTime::from_unix_timestamp(seconds.parse().ok()?).ok()?;

    let (mut batch, mut context) = (Batch::new(from.min(now)), DCtx::create());
    for _ in 0..count.parse::<usize>().ok()? {
        let (length, after) = rest.split_first_chunk()?;
        let record;
        (record, rest) = after.split_at_checked(u32::from_be_bytes(*length) as usize)?;
        let (header, reader) = Reader::open(&mut context, record, None).ok()?;
        let table = batch.days.entry(header.day).or_default();
        table.add_all(&Table::read(reader).ok()?);
        table.lacks_downloads |= header.lacks_downloads;
        table.lacks_audits |= header.lacks_audits;
    }
    Some(batch)
}

fn take_file(data_dir: &Path) -> Option<Vec<u8>> {
    let content = fs::read(data_dir.join(FILE)).ok()?;
    if let Err(error) = remove_durably(data_dir) {
        tracing::warn!(%error, file = FILE, "cannot remove a file from the data directory");
        return None;
    }
    Some(content)
}

/// A file that returns after a power failure would hide it.
fn remove_durably(data_dir: &Path) -> io::Result<()> {
    fs::remove_file(data_dir.join(FILE))?;
    File::open(data_dir)?.sync_all()
}
