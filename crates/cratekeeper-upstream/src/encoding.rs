//! Unpacks files that arrive with `Content-Encoding: gzip`. Buckets send them so, although no request asks for it.

use std::io::Write;
use std::mem::take;

use bytes::Bytes;
use flate2::write::MultiGzDecoder;
use futures::TryStreamExt;
use futures::stream::try_unfold;
use reqwest::header::{CONTENT_ENCODING, CONTENT_TYPE, HeaderMap};

use crate::client::header;
use crate::fault::Fault;
use crate::tarball::{TarballStream, too_large};

/// Files with these endings are gzip themselves. Some servers also name that as their encoding.
const GZIP_ENDINGS: [&str; 6] = ["gz", "tgz", "svgz", "apk", "crate", "gzip"];
/// Size of the input for one step. It unpacks to at most 4 MiB.
const STEP_BYTES: usize = 4096;

struct Unpacking {
    packed: TarballStream,
    rest: Bytes,
    /// `None` after the end.
    decoder: Option<MultiGzDecoder<Vec<u8>>>,
    bytes: u64,
    bytes_max: u64,
}

/// Returns whether a response has other bytes than the file at this path. Fails for an unknown encoding.
pub(crate) fn is_packed(headers: &HeaderMap, path: &str) -> Result<bool, Fault> {
    let ending = path.rsplit('.').next().unwrap_or_default().to_ascii_lowercase();
    let encodings = header(headers, CONTENT_ENCODING).unwrap_or_default().to_ascii_lowercase();
    let is_gzip_itself = GZIP_ENDINGS.contains(&ending.as_str())
        || path.contains("by-hash/")
        || header(headers, CONTENT_TYPE).is_some_and(|it| it.ends_with("gzip"));
    // Apache also labels `a.tar.gz.sha256`, because it looks at each ending.
    let is_mislabeled = path.contains(".gz.") || path.contains(".tgz.");
    match encodings.split(',').next().unwrap_or_default().trim() {
        "gzip" | "x-gzip" => Ok(!is_gzip_itself && !is_mislabeled),
        name @ ("br" | "zstd" | "deflate") if !name.starts_with(&ending) => {
            Err(Fault::Unusable(format!(
                "the upstream compresses the file with `{name}`, although no request asks for that"
            )))
        }
        // Tools also store character sets and `aws-chunked` in this header.
        _ => Ok(false),
    }
}

pub(crate) fn unpack(packed: TarballStream, bytes_max: u64) -> TarballStream {
    let decoder = Some(MultiGzDecoder::new(Vec::new()));
    let unpacking = Unpacking { packed, rest: Bytes::new(), decoder, bytes: 0, bytes_max };
    Box::pin(try_unfold(unpacking, Unpacking::next))
}

impl Unpacking {
    async fn next(mut self) -> Result<Option<(Bytes, Unpacking)>, Fault> {
        let invalid = |_| Fault::Unusable("the upstream sent invalid gzip".to_owned());
        while let Some(mut decoder) = self.decoder.take() {
            let piece = if !self.rest.is_empty() {
                decoder
                    .write_all(&self.rest.split_to(self.rest.len().min(STEP_BYTES)))
                    .map_err(invalid)?;
                take(self.decoder.insert(decoder).get_mut())
            } else if let Some(chunk) = self.packed.try_next().await? {
                (self.rest, self.decoder) = (chunk, Some(decoder));
                continue;
            } else {
                decoder.finish().map_err(invalid)?
            };

            self.bytes += piece.len() as u64;
            if self.bytes > self.bytes_max {
                return Err(too_large(self.bytes_max));
            }
            if !piece.is_empty() {
                return Ok(Some((piece.into(), self)));
            }
        }
        Ok(None)
    }
}

#[cfg(test)]
mod tests {
    use futures::stream::iter;

    use super::*;
    use crate::test_upstream::gzip;

    async fn unpacked(packed: &[u8], bytes_max: u64) -> Result<Vec<u8>, Fault> {
        let chunks = Vec::from_iter(packed.chunks(5000).map(|it| Ok(Bytes::copy_from_slice(it))));
        unpack(Box::pin(iter(chunks)), bytes_max).map_ok(Vec::from).try_concat().await
    }

    #[tokio::test]
    async fn only_complete_files_within_the_limit_are_unpacked() {
        let content = Vec::from_iter((0..100_000_u32).flat_map(u32::to_le_bytes));
        let packed = gzip(&content);
        assert!(unpacked(&packed, 400_000).await.unwrap() == content);
        assert!(unpacked(&packed, 399_999).await.is_err());
        assert!(unpacked(&packed[..packed.len() - 1], 400_000).await.is_err());
        assert!(unpacked(b"this is not compressed", 400_000).await.is_err());
    }
}
