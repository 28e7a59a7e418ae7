//! When the last backup was created. Every node reads it from the backup itself, because only the leader creates backups.

use std::sync::Arc;
use std::time::Duration;

use cratekeeper_base::{Freshness, Latest, TASK_PANICKED};
use cratekeeper_domain::Timestamp;
use tokio::time::timeout;

use crate::archive::Archive;
use crate::place::PlaceSettings;
use crate::schedule::BackupSettings;

/// Backups are rarely more frequent, and a page that refreshes must not read the location each time.
const KEPT_FOR: Duration = Duration::from_secs(60);
/// The first backup of a new leader is finished soon.
const NOTHING_KEPT_FOR: Duration = Duration::from_secs(2);
/// How long a backup may take, including a few attempts after failures.
const GRACE: Duration = Duration::from_secs(2 * 60 * 60);
const READ_TIMEOUT: Duration = Duration::from_secs(2);

/// State of the automatic backups.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BackupStatus {
    /// Directory, or `s3://bucket/prefix`.
    pub location: String,
    /// End of the last successful backup, in milliseconds since 1970. `None` if there is none, or if it is unknown.
    pub finished_at_ms: Option<u64>,
    /// Newest event in the backup.
    pub sequence: Option<u64>,
    /// Why the last backup is unknown.
    pub problem: Option<String>,
}

/// Reads the state of the backups at most once a minute, or more often while there is none.
pub struct BackupStatusCache {
    /// `None` without automatic backups.
    place: Option<PlaceSettings>,
    every: Duration,
    known: Latest<BackupStatus>,
}

impl BackupStatusCache {
    pub fn new(settings: Option<&BackupSettings>) -> BackupStatusCache {
        BackupStatusCache {
            place: settings.map(|settings| settings.to.clone()),
            every: settings.map(|settings| settings.every).unwrap_or_default(),
            known: Latest::new(Freshness::lasting(KEPT_FOR)),
        }
    }

    /// Returns the age of the last backup from which on a newer one should exist.
    pub fn overdue_after(&self) -> Duration {
        self.every.saturating_add(GRACE)
    }

    /// Returns the state of the backups of `history`, or `None` if automatic backups are not configured.
    pub async fn status(&self, history: &str) -> Option<BackupStatus> {
        let place = self.place.as_ref()?;
        self.known.expire_if(|it, age| it.finished_at_ms.is_none() && age >= NOTHING_KEPT_FOR);
        let (location, history) = (place.clone(), history.to_owned());
        let refresh = Box::pin(async move { anyhow::Ok(read(&location, &history).await) });
        Some(match self.known.current(0, refresh).await {
            Ok(status) => Arc::unwrap_or_clone(status),
            Err(_) => unknown(place, TASK_PANICKED.to_owned()),
        })
    }
}

fn unknown(place: &PlaceSettings, problem: String) -> BackupStatus {
    BackupStatus {
        location: place.describe(),
        finished_at_ms: None,
        sequence: None,
        problem: Some(problem),
    }
}

async fn read(place: &PlaceSettings, history: &str) -> BackupStatus {
    let finding = async {
        let record_store = place.open().await?;
        Archive::find(&record_store).await
    };
    let found = match timeout(READ_TIMEOUT, finding).await {
        Ok(Ok(found)) => found,
        Ok(Err(error)) => return unknown(place, format!("{error:#}")),
        Err(_) => {
            return unknown(place, "the location did not respond within 2 seconds".to_owned());
        }
    };
    let manifest = found.map(|archive| archive.manifest);
    if let Some(manifest) = &manifest
        && manifest.owner.history != history
    {
        return unknown(place, "the location contains a backup of another history".to_owned());
    }
    // The first backup is not finished until it has all packages.
    let finished = manifest.and_then(|it| Some((it.succeeded_at()?, it.last_sequence)));
    BackupStatus {
        location: place.describe(),
        finished_at_ms: finished.map(|(at, _)| Timestamp::from(at).ms()),
        sequence: finished.map(|(_, sequence)| sequence),
        problem: None,
    }
}

#[cfg(test)]
mod tests {
    use cratekeeper_wire::backup::{MANIFEST, Manifest};
    use time::OffsetDateTime;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn the_first_backup_is_shown_soon() {
        let directory = tempfile::tempdir().expect("a directory");
        let place = PlaceSettings::Directory(directory.path().to_owned());
        let cache = BackupStatusCache { place: Some(place), ..BackupStatusCache::new(None) };
        let before = cache.status("").await.expect("backups are configured");
        assert_eq!(before.finished_at_ms, None);
        let manifest = Manifest::empty("0.3.0", OffsetDateTime::UNIX_EPOCH);
        let file = directory.path().join(MANIFEST);
        std::fs::write(&file, manifest.encode()).expect("can be written");
        tokio::time::advance(2 * NOTHING_KEPT_FOR).await;
        let after = cache.status("").await.expect("backups are configured");
        assert_eq!(after.finished_at_ms, Some(0));
    }

    #[tokio::test]
    async fn only_a_backup_of_this_history_counts() {
        let directory = tempfile::tempdir().expect("a directory");
        let place = PlaceSettings::Directory(directory.path().to_owned());
        let status = read(&place, "").await;
        assert_eq!((status.finished_at_ms, status.problem), (None, None));

        let manifest = Manifest::empty("0.3.0", OffsetDateTime::UNIX_EPOCH);
        let file = directory.path().join(MANIFEST);
        std::fs::write(&file, manifest.encode()).expect("can be written");
        let status = read(&place, "").await;
        assert_eq!((status.finished_at_ms, status.sequence), (Some(0), Some(0)));
        let other = read(&place, "h2").await;
        assert_eq!(other.finished_at_ms, None);
        assert!(other.problem.is_some_and(|why| why.contains("another")));

        std::fs::write(&file, "{").expect("can be written");
        let damaged = read(&place, "").await;
        assert!(damaged.problem.is_some_and(|why| why.contains(MANIFEST)));
    }
}
