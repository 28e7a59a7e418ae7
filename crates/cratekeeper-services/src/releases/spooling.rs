//! Fetches a file of a release for the node's own work.

use std::path::Path;

use cratekeeper_store::spool::{Spool, SpooledFile};
use cratekeeper_store::{Store, StoredFile};
use futures::TryStreamExt;
use futures::future::BoxFuture;

/// Reads and verifies a file past the disk cache. That is not a download, so it does not count as a use.
pub(crate) fn spool_file<'a>(
    store: &'a Store,
    directory: &'a Path,
    file: StoredFile,
) -> BoxFuture<'a, anyhow::Result<SpooledFile>> {
    Box::pin(async move {
        let mut spool = Spool::new(directory);
        let mut pieces = store.read_file(file).await?;
        while let Some(piece) = pieces.try_next().await? {
            spool.write_shared(piece).await?;
        }
        Ok(spool.finish().await?)
    })
}
