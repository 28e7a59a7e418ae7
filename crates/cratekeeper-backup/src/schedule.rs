//! Automatic backups, which the leader creates. A new leader continues where the backup ends. Two nodes that both consider
//! themselves the leader do no harm, because the manifest is replaced conditionally.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::time::Duration;

use cratekeeper_cluster::{Cluster, LeaderTask, LeaderTurn};
use cratekeeper_store::{RecordStore, Store};
use cratekeeper_wire::backup::Manifest;
use futures::future::BoxFuture;
use time::OffsetDateTime;
use tokio::time::timeout;

use crate::archive::Archive;
use crate::copies::{CopyProgress, CopySpace};
use crate::create::{CreateOptions, CreatedBackup, create};
use crate::place::PlaceSettings;
use crate::source::Source;
use crate::tarballs::CheckTarballs;

/// Delay after a failure, unless the next backup is due earlier.
const RETRY_DELAY: Duration = Duration::from_secs(60);
/// How often a long backup logs its progress.
const LOGGED_EVERY: Duration = Duration::from_secs(60);
const MISSING_LISTED_MAX: usize = 10;

#[derive(Clone)]
pub struct BackupSettings {
    pub to: PlaceSettings,
    pub every: Duration,
    /// Whether backups contain the packages.
    pub packages: bool,
    /// Space that must stay free in a directory with backups. This node may need the same disk.
    pub reserve_bytes: u64,
}

/// Runs until it is aborted. The next backup continues one that was aborted.
pub async fn run_scheduled_backups(
    cluster: Cluster,
    store: Store,
    spool: PathBuf,
    settings: BackupSettings,
) {
    let record_store = match settings.to.open().await {
        Ok(record_store) => record_store,
        Err(error) => {
            tracing::error!(error = %format!("{error:#}"), "scheduled backups are disabled");
            return;
        }
    };
    // Create both metrics now, so that alerts can use them before the first backup.
    metrics::counter!("cratekeeper_backup_failures_total").increment(0);
    metrics::counter!("cratekeeper_backup_events_total").increment(0);

    let source = Source::Here(cluster.clone(), store);
    let task = ScheduledBackups { cluster: &cluster, source, record_store, spool, settings };
    cluster.run_as_leader(task).await;
}

struct ScheduledBackups<'a> {
    cluster: &'a Cluster,
    source: Source,
    record_store: RecordStore,
    spool: PathBuf,
    settings: BackupSettings,
}

impl ScheduledBackups<'_> {
    async fn back_up(&self) -> anyhow::Result<CreatedBackup> {
        let BackupSettings { every, packages, reserve_bytes, .. } = self.settings;
        let (sequence, copied) = (AtomicU64::new(0), Arc::new(CopyProgress::default()));
        let options = CreateOptions {
            check: CheckTarballs::New,
            every,
            take_over: false,
            packages,
            space: CopySpace { spool: self.spool.clone(), reserve_bytes },
            copied: Arc::clone(&copied),
        };

        let mut creating = Box::pin(create(&self.source, &self.record_store, options, &sequence));
        loop {
            if let Ok(created) = timeout(LOGGED_EVERY, creating.as_mut()).await {
                return created;
            }
            tracing::info!(?sequence, progress = %copied, "backup in progress");
        }
    }
}

impl LeaderTask for ScheduledBackups<'_> {
    fn time_ms(&self, cluster: &Cluster) -> Option<u64> {
        cluster.is_ready_leader().then(|| cluster.time_ms())
    }

    fn run(&mut self, turn: LeaderTurn) -> BoxFuture<'_, Duration> {
        Box::pin(async move {
            let BackupSettings { every, packages, .. } = self.settings;
            if turn.is_first
                && let Some(manifest) = find_own_manifest(self.cluster, &self.record_store).await
                && let Some(last) = manifest.succeeded_at()
            {
                succeeded_at(last);
                // The last backup may have been made without packages.
                if !packages || manifest.packages_until == Some(manifest.last_sequence) {
                    return remaining(every, OffsetDateTime::now_utc() - last);
                }
            }

            match self.back_up().await {
                Ok(created) => {
                    log_created(&created, &self.record_store);
                    every
                }
                Err(error) => {
                    tracing::error!(place = self.record_store.describe(), error = %format!("{error:#}"), "backup failed");
                    metrics::counter!("cratekeeper_backup_failures_total").increment(1);
                    every.min(RETRY_DELAY)
                }
            }
        })
    }
}

/// Ignores errors and backups of another cluster, because the next backup reports these problems.
async fn find_own_manifest(cluster: &Cluster, record_store: &RecordStore) -> Option<Manifest> {
    let manifest = Archive::find(record_store).await.ok()??.manifest;
    let is_ours = manifest.owner.history == cluster.history().ok()?.history;
    is_ours.then_some(manifest)
}

/// Returns the time until the next backup. A negative age of the last one comes from a wrong clock.
fn remaining(every: Duration, age: time::Duration) -> Duration {
    every.saturating_sub(age.try_into().unwrap_or(every))
}

fn log_created(created: &CreatedBackup, record_store: &RecordStore) {
    succeeded_at(created.manifest.updated_at);
    metrics::histogram!("cratekeeper_backup_duration_seconds").record(created.took.as_secs_f64());
    metrics::counter!("cratekeeper_backup_events_total").increment(created.events);
    let missing: Vec<String> = created.missing().iter().map(ToString::to_string).collect();
    if !missing.is_empty() {
        metrics::counter!("cratekeeper_backup_failures_total").increment(1);
        let named = &missing[..missing.len().min(MISSING_LISTED_MAX)];
        tracing::error!(
            missing = missing.len(),
            named = named.join("; "),
            "the events are backed up, but some of their tarballs are missing from the store"
        );
    }
    tracing::info!(
        place = record_store.describe(),
        events = created.events,
        packages = created.packages.as_ref().map(|it| it.packages),
        sequence = created.manifest.last_sequence,
        chain = hex::encode(created.manifest.chain),
        ms = created.took.as_millis(),
        "backup finished"
    );
}

fn succeeded_at(time: OffsetDateTime) {
    let seconds = (time - OffsetDateTime::UNIX_EPOCH).as_seconds_f64();
    metrics::gauge!("cratekeeper_backup_last_success_timestamp_seconds").set(seconds);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wrong_clock_never_delays_backups_for_long() {
        let hour = Duration::from_secs(3600);
        for (age, left) in [(2, Duration::ZERO), (0, hour), (-2, Duration::ZERO)] {
            assert_eq!(remaining(hour, time::Duration::hours(age)), left, "{age}");
        }
    }
}
