//! Hashes of public files in the algorithms that Maven clients request. The history has only SHA-256, so others come from the stored bytes.

use std::sync::Arc;

use cratekeeper_base::spawn_blocking;
use cratekeeper_domain::{FetchedFile, PublicId};
use cratekeeper_formats::public::Algorithm;
use futures::TryStreamExt;
use futures::future::BoxFuture;

use super::ReadFrom;
use crate::failure::MirrorFailure;
use crate::public::PublicMirror;
use crate::public::documents::Need;

/// Smaller pieces are hashed immediately. That takes less time than to hand them to another thread.
const THREAD_BYTES_MIN: usize = 64 << 10;

impl PublicMirror {
    /// Returns a hash of a file in use, if that costs nothing.
    pub fn kept_hash(&self, file: &FetchedFile, algorithm: Algorithm) -> Option<String> {
        match algorithm {
            Algorithm::Sha256 => Some(file.checksum.to_string()),
            _ => self.files.hashes.get(&(file.checksum, algorithm)),
        }
    }

    /// Returns the hash that the upstream names for a file that no one has downloaded.
    pub async fn listed_hash(
        &self,
        id: &PublicId,
        name: &str,
        algorithm: Algorithm,
    ) -> Result<Option<String>, MirrorFailure> {
        let versions = self.documents.versions(id, Need::File(name)).await?;
        let listed = versions.by_file(name).and_then(|(_, file)| file.integrity);
        let fitting = listed.filter(|it| it.algorithm() == Some(algorithm));
        Ok(fitting.map(|it| it.hex()))
    }

    /// Reads a file, and returns its hash. The file is in use from then on. The caller has applied the rules to it.
    pub fn hash<'a>(
        self: &'a Arc<Self>,
        id: &'a PublicId,
        name: &'a str,
        algorithm: Algorithm,
    ) -> BoxFuture<'a, Result<String, MirrorFailure>> {
        Box::pin(async move {
            let before = self.files.known(id, name)?.map(|it| it.checksum);
            let (_, mut chunks) = self.open(id, name, None, ReadFrom::Cache).await?;
            let mut hasher = algorithm.hasher();
            while let Some(chunk) = chunks.try_next().await? {
                if chunk.len() < THREAD_BYTES_MIN {
                    hasher.update(&chunk);
                    continue;
                }
                let hashing = spawn_blocking(move || {
                    hasher.update(&chunk);
                    hasher
                });
                hasher = hashing.await.map_err(|_| MirrorFailure::interrupted())?;
            }
            let hash = hasher.finish();
            // An administrator may have accepted another file in the meantime.
            let after = self.files.known(id, name)?.map(|it| it.checksum);
            if let Some(checksum) = before.filter(|_| before == after) {
                self.files.hashes.insert((checksum, algorithm), hash.clone(), hash.len());
            }
            Ok(hash)
        })
    }
}
