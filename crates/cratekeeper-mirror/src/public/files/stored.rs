//! Reads the file of a public package from the store, and finds out whether the upstream must replace it.

use std::ops::Range;
use std::sync::Arc;

use cratekeeper_base::with_causes;
use cratekeeper_domain::{FetchedFile, Format, ObjectId, PublicId};
use cratekeeper_store::{ChunkStream, StoreError, StoredFile};
use futures::{StreamExt, TryStreamExt, stream};

use super::OpenFile;
use crate::failure::MirrorFailure;
use crate::measures::Origin;
use crate::public::PublicMirror;

/// A response starts when this much was read. Most files are smaller, so their clients do not notice a corrupt object. That matters, because
/// npm does not repeat a download that breaks off.
const READ_AHEAD_BYTES: usize = 256 * 1024;

/// Where a stored file is read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ReadFrom {
    /// The disk cache, or else the store.
    Cache,
    /// The store itself, so that a lost or corrupt object is repaired.
    Store,
}

/// Why a file cannot be read from the store.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum CacheMiss {
    /// The file is new or was cleaned, or there was no space for it.
    NoObject,
    /// Its object is missing or corrupt.
    Lost(ObjectId),
    /// The store does not answer. The object is probably intact.
    Unreachable,
}

impl CacheMiss {
    fn after(error: &StoreError, id: &PublicId, file: &FetchedFile, object: ObjectId) -> CacheMiss {
        tracing::warn!(package = %id, file = file.name, error = with_causes(error), "cannot read a public file from the store");
        match error {
            StoreError::Absent(_) | StoreError::Corrupt(_) => CacheMiss::Lost(object),
            StoreError::Unavailable(_) | StoreError::NotShared(_) | StoreError::NoSpace { .. } => {
                CacheMiss::Unreachable
            }
        }
    }
}

impl PublicMirror {
    /// Opens an object, and reads its beginning.
    pub(in crate::public) async fn read_ahead(
        &self,
        stored: StoredFile,
        part: Option<Range<u64>>,
        from: ReadFrom,
    ) -> Result<ChunkStream, StoreError> {
        // The store has verified the beginning of a part, or sends it very slowly.
        let is_part = part.is_some();
        let mut rest = match (from, part) {
            (ReadFrom::Store, None) => {
                let store = self.files.store.uncached();
                store.mark_if_corrupt(stored.checksum, store.read_file(stored).await?).fuse()
            }
            (_, part) => self.files.store.read_cached(stored, part).await?.1.fuse(),
        };
        let (mut first, mut bytes) = (Vec::new(), 0);
        while !is_part
            && bytes < READ_AHEAD_BYTES
            && let Some(chunk) = rest.try_next().await?
        {
            bytes += chunk.len();
            first.push(Ok(chunk));
        }
        Ok(stream::iter(first).chain(rest).boxed())
    }

    pub(super) async fn read_stored(
        self: &Arc<Self>,
        id: &PublicId,
        file: &FetchedFile,
        part: Option<Range<u64>>,
        from: ReadFrom,
    ) -> Result<OpenFile, CacheMiss> {
        let object = file.object.ok_or(CacheMiss::NoObject)?;
        let stored = StoredFile::in_object(file.checksum, object, file.bytes);
        let begun = match part.filter(|it| *it != (0..file.bytes)) {
            part @ Some(_) if id.format() == Format::Image => {
                self.files.store.read_layer(stored, part).await
            }
            part => self.read_ahead(stored, part, from).await,
        };
        let chunks = begun.map_err(|error| CacheMiss::after(&error, id, file, object))?;
        self.measures.tarballs.count(Origin::Cache);
        let (mirror, package, sent) = (Arc::clone(self), id.clone(), file.clone());
        let counted = chunks.map(move |read| match read {
            Ok(chunk) => {
                mirror.measures.cached_bytes.increment(chunk.len() as u64);
                Ok(chunk)
            }
            Err(error) => {
                let lack = CacheMiss::after(&error, &package, &sent, object);
                // Replaces a corrupt object, so that the next download succeeds.
                if lack != CacheMiss::Unreachable {
                    drop(mirror.fetch(&package, &sent.name, Some(sent.clone()), lack, None));
                }
                Err(MirrorFailure::interrupted())
            }
        });
        Ok((Some(file.bytes), Box::pin(counted)))
    }
}
