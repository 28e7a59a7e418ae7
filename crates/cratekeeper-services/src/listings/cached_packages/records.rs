//! Adds what only the store knows to the index: the last downloads, and the sizes of crates.

use std::sync::Arc;
use std::time::Duration;

use cratekeeper_base::spawn_blocking;
use cratekeeper_downloads::RECORDED_DAYS;
use time::{Date, OffsetDateTime};
use tokio::time::Instant;

use super::index::Index;
use crate::app::{App, UNLIMITED};

/// Number of sizes that are read in one step.
const STEP_ITEMS: usize = 500;
/// Time between two readings. Nodes write the records of downloads as often.
pub(super) const INTERVAL: Duration = Duration::from_secs(60);

#[derive(Default)]
pub(super) struct RecordReader {
    /// The index includes the downloads of all days before this one.
    complete_before: Option<Date>,
    /// End of the last attempt.
    ended: Option<Instant>,
    pub(super) has_succeeded: bool,
}

impl RecordReader {
    /// Reads the store, unless that was just tried.
    pub(super) async fn refresh(&mut self, app: &Arc<App>) -> anyhow::Result<()> {
        if self.ended.is_some_and(|it| it.elapsed() < INTERVAL) {
            return Ok(());
        }
        let read = tokio::try_join!(self.read_downloads(app), measure(app, 0));
        (self.ended, self.has_succeeded) = (Some(Instant::now()), read.is_ok());
        read.map(drop)
    }

    /// Reads all records the first time, and then only those that can have changed.
    async fn read_downloads(&mut self, app: &Arc<App>) -> anyhow::Result<()> {
        let now = OffsetDateTime::now_utc();
        let passed = |first: Date| u32::try_from((now.date() - first).whole_days()).unwrap_or(0);
        let days = self.complete_before.map_or(RECORDED_DAYS, passed);
        let (downloads, coverage) = app.downloaded_by.last_days(days).await;

        change(app, move |index| {
            for (key, day) in downloads {
                index.add_download(&key, day.into());
            }
        })
        .await?;
        anyhow::ensure!(!coverage.store_failed, "cannot read the records of downloads");
        // Nodes still add to the record of yesterday for some minutes.
        self.complete_before = Some((now - time::Duration::HOUR).date());
        Ok(())
    }
}

/// Asks the store for the missing sizes of the crates that were used since then.
pub(super) async fn measure(app: &Arc<App>, since_ms: u64) -> anyhow::Result<()> {
    let unmeasured = app.read(&UNLIMITED, move |app| {
        anyhow::Ok(app.listings.cached_packages.index().unmeasured(since_ms))
    });
    let sizes = &app.listings.tarball_sizes;
    for tarballs in unmeasured.await?.chunks(STEP_ITEMS) {
        let checksums = tarballs.iter().map(|(_, checksum)| *checksum);
        sizes.measure(&app.store, checksums.collect()).await?;
        let measured = Vec::from_iter(tarballs.iter().map(|it| (it.clone(), sizes.get(&it.1))));
        change(app, move |index| {
            for ((key, checksum), size) in measured {
                if let Some(bytes) = size {
                    index.add_size(&key, checksum, bytes);
                }
            }
        })
        .await?;
    }
    Ok(())
}

/// Changes the index on another thread, because a query can have its lock.
async fn change(
    app: &Arc<App>,
    edit: impl FnOnce(&mut Index) + Send + 'static,
) -> anyhow::Result<()> {
    let shared = Arc::clone(app);
    Ok(spawn_blocking(move || edit(&mut shared.listings.cached_packages.index.write())).await?)
}
