//! What the scheduled backup and the saved events contain. Every node reads their manifests, because only the leader writes them.

use std::sync::Arc;
use std::time::Duration;

use cratekeeper_api::DataAtRisk;
use cratekeeper_base::{Freshness, Latest, Reading, with_patience};
use cratekeeper_cluster::ClusterStatus;
use cratekeeper_domain::Timestamp;
use cratekeeper_store::{RecordStore, Store};
use cratekeeper_wire::backup::Manifest;
use futures::future::{BoxFuture, join};
use tokio::time::{Instant, timeout};

use crate::archive::Archive;
use crate::packages::PackageArchive;
use crate::risk::{Coverage, Protection, StorageLayout};
use crate::schedule::BackupSettings;

/// A page that refreshes must not read the location each time. The manifest of a slow location is used for twice as long.
const KEPT_FOR: Duration = Duration::from_secs(30);
const SAVED_EVENTS_KEPT_FOR: Duration = Duration::from_secs(10);
/// The first backup of a new leader is finished soon.
const NOTHING_KEPT_FOR: Duration = Duration::from_secs(2);
/// How long a backup may take, including a few attempts after failures.
const GRACE: Duration = Duration::from_secs(2 * 60 * 60);
const READ_TIMEOUT: Duration = Duration::from_secs(2);
/// Operators need the status most when the blob storage hangs.
const SAVED_EVENTS_WAIT: Duration = Duration::from_millis(500);
const NO_RESPONSE: &str = "the location did not respond within 2 seconds";

/// The manifest at a location, if it has one, or why that is unknown.
type Lookup = Result<Option<Arc<Manifest>>, String>;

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

impl BackupStatus {
    fn new(location: String, lookup: Lookup, history: &str) -> BackupStatus {
        let (manifest, problem) = match lookup {
            Ok(Some(manifest)) if manifest.owner.history != history => {
                (None, Some("the location contains a backup of another history (use an empty location; if this cluster was restored from that backup and the old one is gone, run `cratekeeper backup create --to PLACE --take-over-place`)".to_owned()))
            }
            Ok(manifest) => (manifest, None),
            Err(problem) => (None, Some(problem)),
        };
        // The first backup is not finished until it has all packages.
        let finished = manifest.and_then(|it| Some((it.succeeded_at()?, it.last_sequence)));
        BackupStatus {
            location,
            finished_at_ms: finished.map(|(at, _)| Timestamp::from(at).ms()),
            sequence: finished.map(|(_, sequence)| sequence),
            problem,
        }
    }
}

/// Keeps the state of the backups for up to a minute.
#[derive(Default)]
pub struct BackupStatusCache {
    layout: StorageLayout,
    backup: Option<(BackupSettings, ManifestCache)>,
    saved_events: Option<ManifestCache>,
}

impl BackupStatusCache {
    pub fn new(
        settings: Option<BackupSettings>,
        events_in_bucket: bool,
        layout: StorageLayout,
    ) -> BackupStatusCache {
        let backup = settings.map(|settings| {
            let kept_for = settings.every.clamp(NOTHING_KEPT_FOR, KEPT_FOR);
            (settings, ManifestCache::new(kept_for, READ_TIMEOUT))
        });
        let saved_events =
            events_in_bucket.then(|| ManifestCache::new(SAVED_EVENTS_KEPT_FOR, SAVED_EVENTS_WAIT));
        BackupStatusCache { layout, backup, saved_events }
    }

    /// Returns the age of the last backup from which on a newer one should exist.
    pub fn overdue_after(&self) -> Duration {
        self.backup.as_ref().map_or(GRACE, |(settings, _)| settings.every.saturating_add(GRACE))
    }

    /// Returns the state of the automatic backups, if they are configured, and what a loss would cost.
    pub fn status<'a>(
        &'a self,
        cluster: &'a ClusterStatus,
        store: &'a Store,
    ) -> BoxFuture<'a, (Option<BackupStatus>, DataAtRisk)> {
        Box::pin(async move {
            let reads = join(
                self.read_backup(&cluster.history),
                self.read_saved_events(store, &cluster.history),
            );
            // With the shorter deadline of a page, a distant location would look broken.
            let (backup, saved_events) = with_patience(READ_TIMEOUT, reads).await;

            let protection = Protection {
                layout: self.layout,
                newest: newest_sequence(cluster),
                backup: backup.as_ref().map(|(_, lookup)| coverage(lookup, cluster)),
                saved_events: saved_events.map(|lookup| coverage(&lookup, cluster)),
            };
            let status = backup.map(|(at, lookup)| BackupStatus::new(at, lookup, &cluster.history));
            (status, protection.assess())
        })
    }

    async fn read_backup(&self, history: &str) -> Option<(String, Lookup)> {
        let (settings, cache) = self.backup.as_ref()?;
        let place = settings.to.clone();
        let read = Box::pin(async move { read_manifest(place.open().await?).await });
        Some((settings.to.describe(), cache.get(history, read).await))
    }

    async fn read_saved_events(&self, store: &Store, history: &str) -> Option<Lookup> {
        let cache = self.saved_events.as_ref()?;
        Some(cache.get(history, Box::pin(read_manifest(store.saved_events(history)))).await)
    }
}

/// The manifest of one location. While that is known to hang, callers do not wait for it.
struct ManifestCache {
    known: Latest<Lookup>,
    began: Instant,
}

impl ManifestCache {
    fn new(fresh_for: Duration, wait: Duration) -> ManifestCache {
        let freshness = Freshness { fresh_for, usable_for: 2 * fresh_for, wait, pause_factor: 0 };
        ManifestCache { known: Latest::new(freshness), began: Instant::now() }
    }

    async fn get(
        &self,
        history: &str,
        read: BoxFuture<'static, anyhow::Result<Option<Manifest>>>,
    ) -> Lookup {
        // Without a finished backup of this history, a growing revision makes the value expire early.
        let revision = match self.known.last().as_deref() {
            Some(Ok(Some(it))) if it.owner.history == history && it.succeeded_at().is_some() => 0,
            _ => self.began.elapsed().as_secs() / NOTHING_KEPT_FOR.as_secs(),
        };
        let refresh = Box::pin(async move {
            anyhow::Ok(match timeout(READ_TIMEOUT, read).await {
                Ok(Ok(manifest)) => Ok(manifest.map(Arc::new)),
                Ok(Err(error)) => Err(format!("{error:#}")),
                Err(_) => Err(NO_RESPONSE.to_owned()),
            })
        });
        match self.known.get(revision, refresh).await {
            Reading::Fresh(lookup) => Arc::unwrap_or_clone(lookup),
            Reading::Stale(_) | Reading::Pending => Err(NO_RESPONSE.to_owned()),
        }
    }
}

async fn read_manifest(record_store: RecordStore) -> anyhow::Result<Option<Manifest>> {
    let Some(Archive { mut manifest, .. }) = Archive::find(&record_store).await? else {
        return Ok(None);
    };
    // The backup may have been moved without its packages.
    if manifest.packages_until > Some(0) && !PackageArchive::exists(&record_store).await? {
        manifest.set_packages_until(Some(0));
    }
    Ok(Some(manifest))
}

/// Returns `None` if the cluster can have events that this node has not heard of.
fn newest_sequence(cluster: &ClusterStatus) -> Option<u64> {
    let leader = cluster.members.iter().find(|member| member.leader)?;
    Some(cluster.sequence.max(leader.sequence?))
}

fn coverage(lookup: &Lookup, cluster: &ClusterStatus) -> Coverage {
    let manifest = match lookup {
        Ok(Some(manifest)) => manifest,
        Ok(None) => return Coverage::Empty,
        Err(_) => return Coverage::Unreadable,
    };
    let ends_differently =
        manifest.last_sequence == cluster.sequence && hex::encode(manifest.chain) != cluster.chain;
    if manifest.owner.history != cluster.history || ends_differently {
        return Coverage::OtherHistory;
    }
    Coverage::Until {
        sequence: manifest.last_sequence,
        time: manifest.segments.last().map(|segment| segment.last_time.into()),
        packages_until: manifest.packages_until,
    }
}

#[cfg(test)]
mod tests {
    use std::future::pending;

    use cratekeeper_wire::backup::MANIFEST;
    use time::OffsetDateTime;
    use tokio::time::sleep;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn the_first_backup_of_this_history_is_shown_soon() {
        let directory = tempfile::tempdir().expect("a directory");
        let cache = ManifestCache::new(KEPT_FOR, READ_TIMEOUT);
        let status = async |history: &str| {
            sleep(NOTHING_KEPT_FOR).await;
            let read = read_manifest(RecordStore::directory(directory.path().to_owned()));
            BackupStatus::new(String::new(), cache.get(history, Box::pin(read)).await, history)
        };
        let before = status("").await;
        assert_eq!((before.finished_at_ms, before.problem), (None, None));

        let file = directory.path().join(MANIFEST);
        std::fs::write(&file, "{").expect("can be written");
        assert!(status("").await.problem.is_some_and(|why| why.contains(MANIFEST)));

        let manifest = Manifest::empty("0.3.0", OffsetDateTime::UNIX_EPOCH);
        std::fs::write(&file, manifest.encode()).expect("can be written");
        let after = status("").await;
        assert_eq!((after.finished_at_ms, after.sequence), (Some(0), Some(0)));

        let other = status("h2").await;
        assert_eq!(other.finished_at_ms, None);
        assert!(other.problem.is_some_and(|why| why.contains("another")));

        // The manifest of another history expires early, too.
        std::fs::remove_file(&file).expect("can be removed");
        assert_eq!(status("h2").await.problem, None);
    }

    #[tokio::test(start_paused = true)]
    async fn only_the_first_request_waits_for_a_hanging_location() {
        let cache = ManifestCache::new(SAVED_EVENTS_KEPT_FOR, SAVED_EVENTS_WAIT);
        let began = Instant::now();
        for _ in 0..60 {
            assert!(cache.get("", Box::pin(pending())).await.is_err());
            sleep(Duration::from_secs(1)).await;
        }
        assert!(began.elapsed() < Duration::from_secs(60) + 2 * SAVED_EVENTS_WAIT);
    }
}
