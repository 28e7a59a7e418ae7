//! Regularly reads everything on this node's disk. Otherwise, corruption in data that no client requests could remain unnoticed until no
//! intact copy is left. After a read error, this also finds out when the disk works again.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use cratekeeper_base::{spawn_blocking, with_causes};
use cratekeeper_state::{Family, StorageError};
use rocksdb::{DB, IteratorMode, ReadOptions};
use tokio::time::{Instant, sleep};

use crate::node::Node;
use crate::raft::log_rows;
use crate::snapshot::same_inode;

/// Time between the end of a pass and the start of the next one. The first pass starts when the node is ready.
const SCRUB_INTERVAL: Duration = Duration::from_secs(24 * 60 * 60);
const DUE_CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// Minimum time between a read error and the next pass. A pass does not read every block, so it clears only errors from before this pause.
const RECHECK_PAUSE: Duration = Duration::from_secs(10);
/// Limits the speed, because requests need the disk at the same time.
const BYTES_PER_SECOND: u64 = 64 << 20;
const PAUSE_AFTER_BYTES: u64 = 1 << 20;
/// Raft would try again only after thousands of log entries. Until then, the log could fill the disk.
const SNAPSHOT_RETRY_INTERVAL: Duration = Duration::from_secs(60);

/// Runs until the node stops. Corruption that it finds is recorded like that of any other read. `watch_storage` then stops the node, or
/// replaces the snapshot if only that is corrupt.
pub(crate) async fn keep_scrubbing(node: Arc<Node>) {
    let (mut due, mut recheck_pause) = (Instant::now(), RECHECK_PAUSE);
    loop {
        let (since, has_failed) = (Instant::now(), node.read_error().is_some());
        let pause = if has_failed { recheck_pause } else { DUE_CHECK_INTERVAL };
        tokio::select! {
            () = node.stopping.cancelled() => return,
            () = sleep(pause) => {}
        }
        if !has_failed && (Instant::now() < due || !node.readiness().ready) {
            continue;
        }

        let (began, reading) = (Instant::now(), node.clone());
        let result = spawn_blocking(move || reading.read_everything(since)).await;
        due = Instant::now() + SCRUB_INTERVAL;
        // This limits the load on a failing disk.
        recheck_pause =
            node.read_error().map_or(RECHECK_PAUSE, |_| RECHECK_PAUSE.max(began.elapsed()));
        match result {
            Ok(Ok(bytes)) => {
                let ms = began.elapsed().as_millis();
                tracing::info!(bytes, ms, "disk scrub finished: all data is intact");
            }
            Ok(Err(error)) => tracing::error!(error = with_causes(&error), "disk scrub failed"),
            Err(error) => tracing::error!(%error, "disk scrub ended unexpectedly"),
        }
    }
}

impl Node {
    /// Reads the log, the state and the newest snapshot. Returns the number of bytes read from the log and the state. If these are
    /// readable, errors from before `since` no longer count.
    fn read_everything(&self, since: Instant) -> Result<u64, StorageError> {
        let mut pace = Pace::default();
        if let Some(log) = self.log_database() {
            for family in log_rows::FAMILIES {
                read_family(&log, family, &mut pace)
                    .inspect_err(|error| self.log_failures.note(error))?;
            }
        }
        let live = self.state.live();
        for family in Family::ALL {
            read_family(live.raw(), family.name(), &mut pace)
                .inspect_err(|error| live.failures().note(error))?;
        }
        self.log_failures.forget_io_error_before(since);
        live.failures().forget_io_error_before(since);

        let newest = self.member().and_then(|member| member.snapshots.newest_directory());
        if let Some(snapshot) = newest {
            snapshot.verify()?;
        }
        Ok(pace.bytes)
    }

    /// Replaces a corrupt snapshot with a new one, and repeats a build that has failed. If the corrupt file is also part of the state, it
    /// reports the state as corrupt instead.
    pub(crate) async fn mend_snapshot(&self) {
        let Some(member) = self.member() else { return };
        let failure = member.snapshots.failure();
        if failure.is_some_and(|failure| failure.at.elapsed() >= SNAPSHOT_RETRY_INTERVAL) {
            // An error means that Raft has stopped, which `watch_raft` reports.
            let _ = member.raft.trigger().snapshot().await;
        }
        let Some(file) = member.snapshots.corrupt_file() else {
            return;
        };
        let live = self.state.live();
        let shared =
            file.file_name().is_some_and(|name| same_inode(&file, &live.path().join(name)));
        if shared {
            let what = format!("the content of {} has changed", file.display());
            self.state.note(&StorageError::Damaged(what));
            return;
        }
        tracing::error!(file = %file.display(), "a snapshot is corrupt; rebuilding it");
        if let Err(error) = member.raft.trigger().snapshot().await {
            tracing::warn!(%error, "cannot rebuild a corrupt snapshot yet");
        }
    }
}

#[derive(Default)]
struct Pace {
    bytes: u64,
    unslept: u64,
}

impl Pace {
    fn read(&mut self, bytes: usize) {
        self.bytes += bytes as u64;
        self.unslept += bytes as u64;
        if self.unslept >= PAUSE_AFTER_BYTES {
            std::thread::sleep(Duration::from_secs_f64(
                self.unslept as f64 / BYTES_PER_SECOND as f64,
            ));
            self.unslept = 0;
        }
    }
}

/// Reads all tables of a column family, so that RocksDB verifies the checksum of each block.
fn read_family(db: &DB, name: &str, pace: &mut Pace) -> Result<(), StorageError> {
    let family = db
        .cf_handle(name)
        .ok_or_else(|| io::Error::other(format!("there is no column family {name}")))?;
    let mut options = ReadOptions::default();
    options.set_total_order_seek(true);
    // The scrub must not replace the cached blocks that clients need.
    options.fill_cache(false);
    for item in db.iterator_cf_opt(family, options, IteratorMode::Start) {
        let (key, value) = item?;
        pace.read(key.len() + value.len());
    }
    Ok(())
}
