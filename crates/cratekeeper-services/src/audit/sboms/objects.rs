//! Reads lists of contents from blob storage.

use std::io;

use cratekeeper_base::compute;
use cratekeeper_domain::SbomObject;
use cratekeeper_formats::sbom::Sbom;
use cratekeeper_store::{CachedStore, StoreError};
use futures::TryStreamExt;
use futures::future::BoxFuture;

/// The reason why a stored list cannot be read.
#[derive(Debug, thiserror::Error)]
pub enum SbomReadError {
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error("cannot decode an SBOM")]
    Content(#[from] io::Error),
}

/// Reads and verifies a list. It can name hidden packages.
pub fn load(store: &CachedStore, list: SbomObject) -> BoxFuture<'_, Result<Sbom, SbomReadError>> {
    Box::pin(async move {
        let (_, pieces) = store.read_cached(list.into(), None).await?;
        let bytes: Vec<u8> = pieces.map_ok(Vec::from).try_concat().await?;
        let decoded = compute(move || Sbom::from_stored(&bytes)).await;
        Ok(decoded.map_err(io::Error::other)??)
    })
}
