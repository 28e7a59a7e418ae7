//! Continues a download with a range after its connection has broken.

use std::io;
use std::ops::Range;

use aws_sdk_s3::operation::get_object::GetObjectOutput;
use aws_sdk_s3::primitives::ByteStream;
use bytes::Bytes;
use cratekeeper_base::with_causes;
use futures::StreamExt;
use futures::stream::{BoxStream, try_unfold};

use super::Bucket;

/// Maximum number of additional requests for one download.
const RESUMPTIONS_MAX: u32 = 10;

struct Transfer {
    bucket: Bucket,
    name: String,
    etag: Option<String>,
    body: ByteStream,
    /// The bytes that have not arrived yet.
    missing: Range<u64>,
    resumptions: u32,
    resumed_at: Option<u64>,
}

impl Bucket {
    /// Returns the body of a response that contains this range of the object.
    pub(crate) fn resumable_body(
        &self,
        name: String,
        range: Range<u64>,
        response: GetObjectOutput,
    ) -> BoxStream<'static, io::Result<Bytes>> {
        let started = Transfer {
            bucket: self.clone(),
            name,
            etag: response.e_tag,
            body: response.body,
            missing: range,
            resumptions: 0,
            resumed_at: None,
        };
        try_unfold(started, Transfer::receive).boxed()
    }
}

impl Transfer {
    async fn receive(mut self) -> io::Result<Option<(Bytes, Transfer)>> {
        while let Some(received) = self.body.next().await {
            match received {
                Ok(chunk) => {
                    self.missing.start += chunk.len() as u64;
                    return Ok(Some((chunk, self)));
                }
                Err(error) => {
                    let cause = with_causes(&error);
                    let rest = Box::pin(self.request_rest()).await;
                    self.body = rest.ok_or_else(|| io::Error::other(error))?;
                    tracing::info!(name = %self.name, cause, "resumed a download from the bucket");
                }
            }
        }
        Ok(None)
    }

    async fn request_rest(&mut self) -> Option<ByteStream> {
        let (start, end) = (self.missing.start, self.missing.end);
        let is_stuck = self.resumed_at.replace(start) == Some(start);
        if start >= end || is_stuck || self.resumptions == RESUMPTIONS_MAX {
            return None;
        }
        self.resumptions += 1;

        let request = self.bucket.request(&self.name).range(format!("bytes={start}-{}", end - 1));
        let rest = request.send().await.ok()?;
        // The server may ignore ranges, and a repair may have replaced the object.
        let has_length = rest.content_length.map(i64::cast_unsigned) == Some(end - start);
        (has_length && rest.e_tag == self.etag).then_some(rest.body)
    }
}
