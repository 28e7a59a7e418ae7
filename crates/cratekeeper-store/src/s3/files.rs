//! Files by checksum in an S3 bucket, as `<prefix>/ab/<checksum>.crate`. Only bytes that this process has hashed count as correct, because a
//! server may ignore the checksum or the condition of a put.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use aws_sdk_s3::error::SdkError;
use aws_sdk_s3::operation::head_object::HeadObjectOutput;
use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use cratekeeper_base::spawn_blocking;
use cratekeeper_domain::Checksum;
use futures::TryStreamExt;

use super::sizes::length;
use super::{S3, body_of};
use crate::error::{StoreError, StoreResult};
use crate::record_store::{Place, RecordStore};
use crate::source::Source;
use crate::verified::{self, ChunkStream};

const CONTENT_TYPE: &str = "application/gzip";
/// Metadata key for the checksum, for stores that do not accept checksum headers.
const SHA256: &str = "sha256";
/// For fewer files of a folder, a request about each costs less than a listing.
const LISTED_FILES_MIN: usize = 8;

impl S3 {
    pub(crate) async fn put(
        &self,
        checksum: &Checksum,
        source: Source,
        bytes: u64,
    ) -> StoreResult<()> {
        verify(checksum, source.clone(), bytes).await?;
        let is_unreadable = self.unreadable.peek(checksum).is_some();
        let name = name(checksum);
        match self.head(&self.bucket.key(&name)).await {
            Ok(found) if !is_unreadable && is_same(&found, checksum, bytes) => return Ok(()),
            Ok(_) => {}
            // The server responds, so an upload may succeed even if the key's policy does not allow HEAD.
            Err(SdkError::ServiceError(refused)) if refused.raw().status().is_client_error() => {}
            Err(error) => return Err(StoreError::Unavailable(self.bucket.explain(error))),
        }
        let put = self
            .bucket
            .client
            .put_object()
            .content_type(CONTENT_TYPE)
            .set_content_length(i64::try_from(bytes).ok())
            .body(body_of(source).await?);
        let request = if self.bucket.checksums {
            put.checksum_sha256(BASE64_STANDARD.encode(checksum.0))
        } else {
            put.metadata(SHA256, checksum.to_string())
        };
        let stored = self.bucket.upload(&name, request, bytes).await;
        stored.map_err(|error| StoreError::Unavailable(self.bucket.explain_write(error)))?;
        self.unreadable.remove(checksum);
        Ok(())
    }

    pub(crate) async fn presign(
        &self,
        checksum: &Checksum,
        validity: Duration,
    ) -> StoreResult<String> {
        self.bucket.presign(&name(checksum), validity).await
    }

    pub(crate) async fn read(&self, checksum: &Checksum) -> StoreResult<(u64, ChunkStream)> {
        let (checksum, unreadable) = (*checksum, Arc::clone(&self.unreadable));
        let failed = move || unreadable.put(checksum, ());
        let found = self
            .bucket
            .open(&name(&checksum))
            .await
            .inspect_err(|_| failed())
            .map_err(StoreError::Unavailable)?
            .ok_or(StoreError::Absent(checksum.into()))?;
        let key = self.bucket.key(&name(&checksum));
        let bytes = length(&key, found.content_length)?;
        if bytes == 0 && checksum != Checksum::of(b"") {
            return Err(StoreError::Corrupt(checksum.into()));
        }
        let chunks = self.bucket.resumable_body(name(&checksum), 0..bytes, found);
        let stream = verified::stream(checksum.into(), checksum, &self.proven, chunks);
        Ok((bytes, Box::pin(stream.inspect_err(move |_| failed()))))
    }

    /// Lists a folder if enough files in a row are in it. So thousands of sorted checksums need two requests for each of the 256 folders.
    pub(crate) async fn sizes(&self, checksums: Vec<Checksum>) -> StoreResult<Vec<Option<u64>>> {
        let mut sizes = Vec::with_capacity(checksums.len());
        let mut rest = &checksums[..];
        while let Some(first) = rest.first() {
            let count = rest.iter().take_while(|it| it.0[0] == first.0[0]).count();
            if count < LISTED_FILES_MIN {
                sizes.push(self.size_of(&self.bucket.key(&name(first))).await?);
                rest = &rest[1..];
            } else {
                let listed = self.sizes_in(&first.to_string()[..2]).await?;
                sizes.extend(rest[..count].iter().map(|it| listed.get(&name(it)).copied()));
                rest = &rest[count..];
            }
        }
        Ok(sizes)
    }

    /// Returns the sizes of all files in a folder, by [`name`].
    async fn sizes_in(&self, folder: &str) -> StoreResult<HashMap<String, u64>> {
        let files = RecordStore(Place::S3(self.bucket.within(folder)));
        let listed = files.list_all().await.map_err(StoreError::unavailable)?;
        let named = listed.into_iter().map(|it| (format!("{folder}/{}", it.name), it.bytes));
        Ok(named.collect())
    }
}

fn name(checksum: &Checksum) -> String {
    let name = checksum.to_string();
    format!("{}/{name}.crate", &name[..2])
}

/// Returns whether the object contains these bytes. If the server stores neither the checksum nor the metadata, the answer is no
/// and the bytes are sent again.
fn is_same(found: &HeadObjectOutput, checksum: &Checksum, bytes: u64) -> bool {
    let length = found.content_length.and_then(|it| u64::try_from(it).ok());
    let verified = found.checksum_sha256.as_ref() == Some(&BASE64_STANDARD.encode(checksum.0));
    let named = found.metadata().and_then(|it| it.get(SHA256)) == Some(&checksum.to_string());
    length == Some(bytes) && (verified || named)
}

/// Verifies the bytes before an upload, because some servers ignore the checksum header.
async fn verify(checksum: &Checksum, source: Source, bytes: u64) -> StoreResult<()> {
    let hashed = spawn_blocking(move || verified::copy(&mut source.open()?, &mut std::io::sink()))
        .await
        .map_err(StoreError::unavailable)?;
    if hashed.map_err(StoreError::unavailable)? != (*checksum, bytes) {
        return Err(StoreError::Corrupt((*checksum).into()));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;
    use crate::faulty_s3::FaultyS3;

    #[tokio::test]
    async fn the_sizes_of_many_files_in_a_folder_need_one_listing() {
        let server = FaultyS3::start();
        let mut checksums = Vec::from_iter((0..20).map(|it| Checksum([it; 32])));
        for checksum in &mut checksums[1..] {
            checksum.0[0] = 0xab;
        }
        for (bytes, checksum) in checksums[..19].iter().enumerate() {
            let path = server.directory().join(name(checksum));
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, vec![7; bytes]).unwrap();
        }

        let sizes = server.store(None).sizes(checksums).await.unwrap();
        assert_eq!(sizes, Vec::from_iter((0..19).map(Some).chain([None])));
        // One for the file in another folder, and two pages, of which the last is empty.
        assert_eq!(server.seen().len(), 3, "{:#?}", server.seen());
    }
}
