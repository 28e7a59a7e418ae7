//! Gives a node with a bucket its disk cache, keeps it within the space that the volume can spare, and fills it with crates.

mod directory;
mod limit;
mod prefetch;

use std::fs::File;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use cratekeeper_base::spawn_blocking;
use cratekeeper_cluster::Cluster;
use cratekeeper_services::app::App;
use cratekeeper_store::{DiskCache, Store};
use tokio::time::sleep;

use self::directory::DirectoryError;
use self::limit::{LimitRule, Volume};
use self::prefetch::Prefetcher;
use crate::config::{Settings, TarballSettings};

/// No upload uses up the space that the cache leaves free in this time.
const CHECK_INTERVAL: Duration = Duration::from_millis(250);
/// Number of checks between measurements of the state, which list its files.
const CHECKS_PER_MEASUREMENT: u32 = 120;

/// The disk cache of this node, and its place.
pub(super) struct CacheSpace {
    pub(super) cache: DiskCache,
    directory: PathBuf,
    rule: LimitRule,
    is_on_data_volume: bool,
    prefetches: bool,
    /// Keeps other nodes out of the directory.
    _lock: File,
}

impl CacheSpace {
    /// Opens the configured cache for a store. Fails only if `cache.directory` belongs to someone else.
    pub(super) async fn open(
        settings: &Settings,
        store: &Store,
    ) -> anyhow::Result<Option<Arc<CacheSpace>>> {
        let directory = &settings.cache.directory;
        let is_off = settings.cache.bytes_max == Some(0);
        // A cache that was turned off still has to delete its copies.
        if store.is_directory() || (is_off && !directory.exists()) {
            return Ok(None);
        }

        let lock = match directory::lock(directory) {
            Ok(lock) => lock,
            Err(error)
                if is_off
                    || settings.cache.is_default_directory
                    || matches!(error, DirectoryError::Unusable(..)) =>
            {
                tracing::warn!(%error, "this node runs without a disk cache");
                return Ok(None);
            }
            Err(error) => return Err(error.into()),
        };

        let rule = LimitRule {
            bytes_max: settings.cache.bytes_max,
            reserve_bytes: settings.disk_reserve_bytes,
        };
        let cache = DiskCache::open(directory.clone(), rule.highest_limit());
        // Redirected clients never use the cache.
        let redirects =
            matches!(&settings.tarballs, TarballSettings::S3(s3) if s3.redirect.is_some());
        let prefetches = settings.cache.prefetch_crates && !is_off && !redirects;
        cache.set_awaits_crates(prefetches);

        let space = CacheSpace {
            cache,
            directory: directory.clone(),
            rule,
            is_on_data_volume: device(directory) == device(&settings.data_dir),
            prefetches,
            _lock: lock,
        };
        if space.is_on_data_volume {
            space.yield_before_start().await;
        }
        Ok(Some(Arc::new(space)))
    }

    /// Returns the cache if it uses space that the node's own data can have.
    pub(super) fn on_data_volume(&self) -> Option<DiskCache> {
        self.is_on_data_volume.then(|| self.cache.clone())
    }

    /// Adjusts the limit and prefetches crates for as long as the node runs.
    pub(super) async fn maintain(self: Arc<Self>, app: Arc<App>) {
        self.cache.loaded().await;
        if !self.prefetches {
            return self.keep_adjusting(&app.cluster).await;
        }

        let prefetcher = Prefetcher::new(Arc::clone(&app), self.cache.clone());
        tokio::join!(self.keep_adjusting(&app.cluster), Box::pin(prefetcher.run()));
    }

    async fn keep_adjusting(&self, cluster: &Cluster) {
        loop {
            let state_bytes = self.state_bytes(cluster).await;
            for _ in 0..CHECKS_PER_MEASUREMENT {
                self.adjust(state_bytes).await;
                sleep(CHECK_INTERVAL).await;
            }
        }
    }

    /// The databases cannot be opened on a volume that has filled up while the node was stopped.
    async fn yield_before_start(&self) {
        let volume = self.volume().await;
        if volume.is_some_and(|it| it.free_bytes < self.rule.needed_bytes(0)) {
            self.cache.loaded().await;
            self.adjust(0).await;
        }
    }

    async fn adjust(&self, state_bytes: u64) {
        if let Some(volume) = self.volume().await {
            let written_bytes = self.cache.written_bytes();
            let mut limit = self.rule.limit(volume, written_bytes, state_bytes);
            // Until the crates are pinned, they are the first to be evicted.
            if self.cache.awaits_crates()
                && self.rule.needed_bytes(state_bytes) <= volume.free_bytes
            {
                limit = limit.max(self.cache.used_bytes());
            }
            self.cache.set_limit(limit).await;
        }
    }

    async fn state_bytes(&self, cluster: &Cluster) -> u64 {
        if !self.is_on_data_volume {
            return 0;
        }
        let directories = cluster.gauges().await.directories;
        let state = directories.iter().find(|(name, _)| *name == "state");
        state.map_or(0, |(_, bytes)| *bytes)
    }

    async fn volume(&self) -> Option<Volume> {
        let directory = self.directory.clone();
        // The directory may have been deleted.
        let measuring = spawn_blocking(move || directory.ancestors().find_map(Volume::of));
        measuring.await.ok()?
    }
}

fn device(path: &Path) -> Option<u64> {
    Some(path.metadata().ok()?.dev())
}
