//! Index files of offline mirrors. Versions whose tarball is not stored look yanked, so that cargo selects others.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use cratekeeper_base::spawn_blocking;
use cratekeeper_cluster::UpstreamFile;
use cratekeeper_domain::{Checksum, UpstreamCrateId, Version, yank_lines};
use cratekeeper_services::app::App;
use cratekeeper_store::{CachedStore, Store, StoreError};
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
    if let Some(marked) = file.offline.get() {
        return Ok(Arc::clone(marked));
    }
    let exact = || exact_file(app.cached_store.clone(), krate.clone(), Arc::clone(file));
    let Some(cache) = app.cached_store.disk_cache() else {
        return Box::pin(exact()).await;
    };
    // The lookups for a crate with many versions continue after the timeout, so that later requests get their result.
    if !app.cluster.lacks_blob_storage()
        && let Ok(Ok(Ok(marked))) = timeout(LOOKUP_TIME_MAX, tokio::spawn(exact())).await
    {
        return Ok(marked);
    }

    // A mirror records the license of each tarball that it stores. Such a version stays visible, or an outage would make cargo select an older one.
    let (cluster, id) = (app.cluster.clone(), krate.clone());
    let recorded =
        spawn_blocking(move || cluster.read().upstream_crate(&id)).await??.unwrap_or_default();
    let candidates = without_copy(&app.cached_store, file);
    let missing = candidates.into_iter().filter_map(|(version, checksum)| {
        let lacks_license = recorded.versions.get(&version).is_some_and(|it| it.license.is_none());
        (lacks_license || cache.is_unstored_crate(&checksum)).then_some(version)
    });
    with_yanked(krate, file, missing.collect()).await
}

/// Asks blob storage, and keeps the result with the file.
async fn exact_file(
    store: CachedStore,
    krate: UpstreamCrateId,
    file: Arc<UpstreamFile>,
) -> Result<Arc<UpstreamFile>, ApiError> {
    let marked = file.offline.get_or_try_init(|| async {
        let missing = missing_tarballs(store.uncached(), without_copy(&store, &file)).await?;
        with_yanked(&krate, &file, missing).await
    });
    marked.await.cloned()
}

/// Returns the versions without a copy in the disk cache.
fn without_copy(store: &CachedStore, file: &UpstreamFile) -> Vec<(Version, Checksum)> {
    let versions = file.tarballs.iter().map(|(version, it)| (version.clone(), it.checksum));
    versions.filter(|(_, checksum)| store.cached_bytes((*checksum).into()).is_none()).collect()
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
