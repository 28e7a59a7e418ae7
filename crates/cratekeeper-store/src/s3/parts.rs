//! Uploads objects to S3. A small object needs one call. A larger one is sent in parts: while one is sent, the next one arrives in a file.

use std::mem;
use std::path::{Path, PathBuf};

use aws_sdk_s3::config::Builder;
use aws_sdk_s3::error::ProvideErrorMetadata;
use aws_sdk_s3::types::{CompletedMultipartUpload, CompletedPart};
use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use cratekeeper_base::with_causes;
use cratekeeper_domain::ObjectId;
use md5::{Digest, Md5};
use tokio::runtime::Handle;
use tokio::task::JoinSet;

use super::{S3, S3Error, body_of};
use crate::bucket::client::part as timeouts;
use crate::error::{StoreError, StoreResult};
use crate::incoming::{Content, Draft};
use crate::layout::name_of;

/// Size of all parts except for the last one. Some servers want equal parts, and none smaller than 5 MiB, which are quicker to test. A
/// simulation has its own server, and little time for each byte.
pub(crate) const PART_BYTES: u64 = if cfg!(feature = "simulation") {
    2 * 1024
} else if cfg!(test) {
    5 * 1024 * 1024
} else {
    16 * 1024 * 1024
};
/// Maximum number of parts that servers accept.
pub(crate) const PARTS_MAX: u64 = 10_000;
const CONTENT_TYPE: &str = "application/octet-stream";

/// An object that is being uploaded.
pub(crate) struct Upload {
    s3: S3,
    name: String,
    uploads: PathBuf,
    /// The part that is arriving.
    part: Part,
    /// Exists if there is more than one part.
    earlier: Option<Parts>,
    bytes: u64,
}

impl Upload {
    pub(crate) fn new(s3: &S3, object: ObjectId, uploads: &Path) -> Upload {
        Upload {
            s3: s3.clone(),
            name: name_of(&object),
            uploads: uploads.to_owned(),
            part: Part::new(s3, uploads),
            earlier: None,
            bytes: 0,
        }
    }

    pub(crate) async fn write(&mut self, mut piece: &[u8]) -> StoreResult<()> {
        self.bytes += piece.len() as u64;
        while !piece.is_empty() {
            if self.part.bytes == PART_BYTES {
                self.send_part().await?;
            }
            let free = usize::try_from(PART_BYTES - self.part.bytes).unwrap_or(usize::MAX);
            let (now, later) = piece.split_at(piece.len().min(free));
            self.part.write(now).await?;
            piece = later;
        }
        Ok(())
    }

    pub(crate) async fn finish(mut self) -> StoreResult<()> {
        match self.earlier.take() {
            Some(mut parts) => {
                parts.send(self.part).await?;
                parts.complete(self.bytes, false).await
            }
            None => self.put().await,
        }
    }

    async fn put(self) -> StoreResult<()> {
        let (mut draft, checksum) = self.part.finish();
        let body = body_of(draft.work(Content::source).await?).await?;
        let objects = &self.s3.objects;
        let put = objects
            .client
            .put_object()
            .content_type(CONTENT_TYPE)
            .set_content_md5(checksum)
            .set_content_length(i64::try_from(self.bytes).ok());
        let stored = objects.upload(&self.name, put.body(body), self.bytes);
        stored
            .await
            .map(drop)
            .map_err(|error| StoreError::Unavailable(objects.explain_write(error)))
    }

    async fn send_part(&mut self) -> StoreResult<()> {
        let parts = match &mut self.earlier {
            Some(parts) => parts,
            None => {
                let parts = Parts::begin(self.s3.clone(), self.name.clone()).await?;
                self.earlier.insert(parts)
            }
        };
        let next = Part::new(&self.s3, &self.uploads);
        parts.send(mem::replace(&mut self.part, next)).await
    }
}

/// Uploads a few bytes with the same calls as a large object.
pub(super) async fn upload_as_part(s3: S3, name: String, bytes: &[u8]) -> StoreResult<()> {
    // So few bytes need no file.
    let mut part = Part::new(&s3, Path::new(""));
    part.write(bytes).await?;

    let mut parts = Parts::begin(s3, name).await?;
    parts.send(part).await?;
    parts.complete(bytes.len() as u64, true).await
}

/// A part that is arriving. Its checksum is computed meanwhile, so that the server also detects errors of this node's disk.
struct Part {
    draft: Draft,
    /// More servers accept MD5 for parts than SHA-256. `None` if the server gets no checksums.
    hasher: Option<Md5>,
    bytes: u64,
}

impl Part {
    fn new(s3: &S3, uploads: &Path) -> Part {
        Part { draft: Draft::new(uploads), hasher: s3.objects.checksums.then(Md5::new), bytes: 0 }
    }

    async fn write(&mut self, piece: &[u8]) -> StoreResult<()> {
        if let Some(hasher) = &mut self.hasher {
            hasher.update(piece);
        }
        self.bytes += piece.len() as u64;
        self.draft.write(piece).await
    }

    /// Returns the content, and the value for `Content-MD5`.
    fn finish(self) -> (Draft, Option<String>) {
        (self.draft, self.hasher.map(|hasher| BASE64_STANDARD.encode(hasher.finalize())))
    }
}

/// An upload in parts. It is ended on drop unless it was completed.
struct Parts {
    s3: S3,
    name: String,
    /// Name that the server has given to this upload.
    id: String,
    sent: Vec<CompletedPart>,
    /// At most one part, which is being sent.
    sending: JoinSet<StoreResult<CompletedPart>>,
    completed: bool,
}

impl Parts {
    async fn begin(s3: S3, name: String) -> StoreResult<Parts> {
        let key = s3.objects.key(&name);
        let begin = s3
            .objects
            .client
            .create_multipart_upload()
            .bucket(&s3.objects.name)
            .key(&key)
            .content_type(CONTENT_TYPE)
            .customize()
            // Google Cloud Storage requires a length even without a body.
            .mutate_request(|request| drop(request.headers_mut().insert("content-length", "0")));
        let begun = begin
            .send()
            .await
            .map_err(|error| StoreError::Unavailable(s3.objects.explain_write(error)))?;
        let unnamed = || StoreError::unavailable(S3Error::NoUpload(key));
        Ok(Parts {
            id: begun.upload_id.ok_or_else(unnamed)?,
            s3,
            name,
            sent: Vec::new(),
            sending: JoinSet::new(),
            completed: false,
        })
    }

    /// Waits for the part before this one, and then sends this one in the background.
    async fn send(&mut self, part: Part) -> StoreResult<()> {
        self.wait().await?;
        let number = i32::try_from(self.sent.len() + 1).map_err(StoreError::unavailable)?;
        let (s3, key) = (self.s3.clone(), self.s3.objects.key(&self.name));
        let sent = send_part(s3, key, self.id.clone(), number, part);
        self.sending.spawn(sent);
        Ok(())
    }

    async fn wait(&mut self) -> StoreResult<()> {
        while let Some(sent) = self.sending.join_next().await {
            self.sent.push(sent.map_err(StoreError::unavailable)??);
        }
        Ok(())
    }

    /// `overwrites`: an older object of this size may have the same name.
    async fn complete(mut self, bytes: u64, overwrites: bool) -> StoreResult<()> {
        self.wait().await?;
        let objects = &self.s3.objects;
        // Servers may need time to join the parts. They get a second for each.
        let timeouts = timeouts(objects.timeout, bytes / 16);
        let parts = CompletedMultipartUpload::builder().set_parts(Some(mem::take(&mut self.sent)));
        let complete = objects
            .client
            .complete_multipart_upload()
            .bucket(&objects.name)
            .key(objects.key(&self.name))
            .upload_id(&self.id)
            .multipart_upload(parts.build())
            .customize()
            .config_override(Builder::new().timeout_config(timeouts));
        if let Err(error) = complete.send().await {
            // If an answer was lost, the next attempt finds no upload. But then the object exists.
            let size = self.s3.size_of(&objects.key(&self.name)).await;
            if (overwrites && error.code() == Some("AccessDenied"))
                || !matches!(size, Ok(Some(size)) if size == bytes)
            {
                return Err(StoreError::Unavailable(objects.explain_write(error)));
            }
        }
        self.completed = true;
        Ok(())
    }
}

async fn send_part(
    s3: S3,
    key: String,
    upload: String,
    number: i32,
    part: Part,
) -> StoreResult<CompletedPart> {
    let bytes = part.bytes;
    let (mut draft, checksum) = part.finish();
    let body = body_of(draft.work(Content::source).await?).await?;
    let timeouts = timeouts(s3.objects.timeout, bytes);
    let send = s3.objects.client.upload_part().bucket(&s3.objects.name).key(key).upload_id(upload);
    let sent = send
        .part_number(number)
        .set_content_length(i64::try_from(bytes).ok())
        .set_content_md5(checksum)
        .body(body)
        .customize()
        .config_override(Builder::new().timeout_config(timeouts))
        .send()
        .await
        .map_err(|error| StoreError::Unavailable(s3.objects.explain_write(error)))?;
    let completed = CompletedPart::builder().set_e_tag(sent.e_tag);
    Ok(completed.part_number(number).build())
}

impl Drop for Parts {
    fn drop(&mut self) {
        let (false, Ok(runtime)) = (self.completed, Handle::try_current()) else {
            return;
        };
        let mut sending = mem::take(&mut self.sending);
        let (s3, name, id) = (self.s3.clone(), self.name.clone(), self.id.clone());
        runtime.spawn(async move {
            // A part that arrives afterwards would stay.
            sending.shutdown().await;
            if let Err(error) = s3.abort(&name, &id).await {
                let cause = with_causes(&*s3.objects.explain(error));
                tracing::info!(name, cause, "cannot end an upload now; the sweep will do it");
            }
        });
    }
}
