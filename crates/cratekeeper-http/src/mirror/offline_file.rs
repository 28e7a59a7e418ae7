//! Index files of offline mirrors. Versions whose tarball is not stored look yanked, so that cargo selects others.

use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;
use cratekeeper_base::spawn_blocking;
use cratekeeper_cluster::UpstreamFile;
use cratekeeper_domain::{Checksum, UpstreamCrateId, Version, yank_lines};
use cratekeeper_store::{Store, StoreError};
use cratekeeper_upstream::unpack_index_file;
use futures::{StreamExt, TryStreamExt, stream};

use crate::error::ApiError;

/// Maximum number of tarballs that a request looks up at the same time.
const LOOKUPS_MAX: usize = 32;

/// Returns the index file as clients of an offline mirror get it. All clients share the work.
pub(super) async fn offline_file(
    store: &Store,
    krate: &UpstreamCrateId,
    file: &Arc<UpstreamFile>,
) -> Result<Arc<UpstreamFile>, ApiError> {
    let marked = file.offline.get_or_try_init(|| async {
        let missing = missing_tarballs(store, file).await?;
        let lines = unpack(file.bytes.clone()).await?;
        let (krate, file) = (krate.clone(), Arc::clone(file));
        let marking = spawn_blocking(move || {
            let lines = yank_lines(&lines, krate.lower_name(), &missing)?;
            anyhow::Ok(Arc::new(file.with_lines(&lines, &missing)?))
        });
        marking.await?.map_err(|error| ApiError::broken("cannot read the index file", error))
    });
    marked.await.cloned()
}

/// Decompresses an index file, for example for the few clients that do not accept gzip.
pub(super) async fn unpack(packed: Bytes) -> Result<Bytes, ApiError> {
    let unpacked = unpack_index_file(packed).await;
    unpacked.map_err(|fault| ApiError::broken("cannot decompress the index file", fault))
}

async fn missing_tarballs(
    store: &Store,
    file: &UpstreamFile,
) -> Result<BTreeSet<Version>, StoreError> {
    let versions = file.tarballs.iter();
    let versions = versions.map(|(version, tarball)| (version.clone(), tarball.checksum));
    let versions: Vec<(Version, Checksum)> = versions.collect();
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
