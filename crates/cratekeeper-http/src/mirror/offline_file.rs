//! Index files of offline mirrors. Versions whose tarball is not stored look yanked, so that cargo selects others.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use cratekeeper_base::spawn_blocking;
use cratekeeper_cluster::UpstreamFile;
use cratekeeper_domain::{Checksum, UpstreamCrateId, Version, yank_lines};
use cratekeeper_services::app::App;
use cratekeeper_store::{Store, StoreError};
use cratekeeper_upstream::unpack_index_file;
use futures::{StreamExt, TryStreamExt, stream};
use tokio::time::timeout;

use crate::error::ApiError;

/// Maximum number of tarballs that a request looks up at the same time.
const LOOKUPS_MAX: usize = 32;
/// How long a node with a disk cache waits for the bucket.
const LOOKUP_TIME_MAX: Duration = Duration::from_secs(3);

/// Returns the index file as clients of an offline mirror get it. All clients share the work.
pub(super) async fn offline_file(
    app: &App,
    krate: &UpstreamCrateId,
    file: &Arc<UpstreamFile>,
) -> Result<Arc<UpstreamFile>, ApiError> {
    let exact = Box::pin(file.offline.get_or_try_init(|| async {
        let Uncached { mut missing, unknown } = Uncached::of(app, krate, file).await?;
        let absent = missing_tarballs(&app.store, unknown).await?;
        missing.extend(absent);
        with_yanked(krate, file, missing).await
    }));
    let Some(cache) = app.store.cache() else {
        return exact.await.cloned();
    };
    if let Ok(Ok(marked)) = timeout(LOOKUP_TIME_MAX, exact).await {
        return Ok(Arc::clone(marked));
    }

    // In doubt, a version stays visible. Otherwise, an outage would make cargo select an older one.
    let Uncached { mut missing, mut unknown } = Uncached::of(app, krate, file).await?;
    unknown.retain(|(_, checksum)| cache.is_unstored_crate(checksum));
    missing.extend(unknown.into_iter().map(|(version, _)| version));
    with_yanked(krate, file, missing).await
}

/// The versions without a copy in the disk cache.
#[derive(Default)]
struct Uncached {
    missing: BTreeSet<Version>,
    /// Only the store knows whether it has these.
    unknown: Vec<(Version, Checksum)>,
}

impl Uncached {
    /// A mirror records the license of each tarball that it stores. So a node that has prefetched them all needs no bucket.
    async fn of(
        app: &App,
        krate: &UpstreamCrateId,
        file: &UpstreamFile,
    ) -> Result<Uncached, ApiError> {
        let recorded = if app.store.cache().is_some() {
            let (cluster, id) = (app.cluster.clone(), krate.clone());
            spawn_blocking(move || cluster.upstream_crate(&id)).await??
        } else {
            None
        };

        let mut uncached = Uncached::default();
        for (version, tarball) in &file.tarballs {
            if app.store.cached_bytes(tarball.checksum.into()).is_some() {
                continue;
            }
            let known = recorded.as_ref().and_then(|it| it.versions.get(version));
            if known.is_some_and(|it| it.license.is_none()) {
                uncached.missing.insert(version.clone());
            } else {
                uncached.unknown.push((version.clone(), tarball.checksum));
            }
        }
        Ok(uncached)
    }
}

async fn with_yanked(
    krate: &UpstreamCrateId,
    file: &Arc<UpstreamFile>,
    missing: BTreeSet<Version>,
) -> Result<Arc<UpstreamFile>, ApiError> {
    let lines = unpack(file.bytes.clone()).await?;
    let (krate, file) = (krate.clone(), Arc::clone(file));
    let marking = spawn_blocking(move || {
        let lines = yank_lines(&lines, krate.lower_name(), &missing)?;
        anyhow::Ok(Arc::new(file.with_lines(&lines, &missing)?))
    });
    marking.await?.map_err(|error| ApiError::broken("cannot read the index file", error))
}

/// Decompresses an index file, for example for the few clients that do not accept gzip.
pub(super) async fn unpack(packed: Bytes) -> Result<Bytes, ApiError> {
    let unpacked = unpack_index_file(packed).await;
    unpacked.map_err(|fault| ApiError::broken("cannot decompress the index file", fault))
}

async fn missing_tarballs(
    store: &Store,
    versions: Vec<(Version, Checksum)>,
) -> Result<BTreeSet<Version>, StoreError> {
    let lookups = versions.into_iter().map(async |(version, checksum)| {
        let is_stored = store.contains(&checksum).await?;
        Ok::<_, StoreError>((!is_stored).then_some(version))
    });
    let mut lookups = stream::iter(lookups).buffer_unordered(LOOKUPS_MAX);
    let mut missing = BTreeSet::new();
    while let Some(version) = lookups.try_next().await? {
        missing.extend(version);
    }
    Ok(missing)
}
