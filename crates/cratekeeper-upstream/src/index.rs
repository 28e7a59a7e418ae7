//! Reads files of an upstream's index with conditional requests.

use std::time::Duration;

use bytes::Bytes;
use cratekeeper_base::spawn_blocking;
use cratekeeper_domain::limits::UPSTREAM_FILE_BYTES_MAX;
use futures::future::BoxFuture;
use reqwest::Response;
use reqwest::header::{ACCEPT_ENCODING, ETAG, HeaderMap, HeaderValue, IF_NONE_MATCH};

use crate::body::{BodyLimits, DocumentBody};
use crate::client::{Answer, Upstream, header};
use crate::fault::Fault;
use crate::meaning::Resource;

const INDEX_FILE: BodyLimits = BodyLimits {
    noun: "index file",
    bytes_max: UPSTREAM_FILE_BYTES_MAX,
    packed_bytes_max: 4 << 20,
    timeout: Duration::from_secs(15),
};
/// Smaller files, as most are, are unpacked immediately. That takes less time than to hand them to another thread.
const THREAD_BYTES_MIN: usize = 8 << 10;

/// What an upstream returned for an index file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum IndexAnswer {
    /// The file still has the ETag of the request.
    NotModified,
    /// The upstream has no such crate.
    Missing,
    /// Unpacked, but not validated. A proxy can return a login page, for example.
    File { bytes: Bytes, etag: Option<String> },
}

impl Upstream {
    /// Reads the index file at `path`, such as `se/rd/serde`. `etag` is the one of the last answer.
    pub fn index<'a>(
        &'a self,
        path: &'a str,
        etag: Option<&'a str>,
    ) -> BoxFuture<'a, Result<IndexAnswer, Fault>> {
        Box::pin(async move {
            let etag = etag.and_then(|etag| HeaderValue::from_str(etag).ok());
            let answer = self.index_file(path, etag.as_ref()).await?;
            match answer.response.status().as_u16() {
                200 => {}
                304 if etag.is_some() => return Ok(IndexAnswer::NotModified),
                _ if answer.is_absent() => return Ok(IndexAnswer::Missing),
                _ => return Err(answer.refused()),
            }
            let etag = etag_of(&answer);
            let bytes = self.body(answer).await?;
            Ok(IndexAnswer::File { bytes, etag })
        })
    }

    /// Requests a file of the index.
    pub(crate) async fn index_file(
        &self,
        path: &str,
        etag: Option<&HeaderValue>,
    ) -> Result<Answer, Fault> {
        let mut url = self.shared.index.clone();
        if let Ok(mut segments) = url.path_segments_mut() {
            segments.pop_if_empty().extend(path.split('/'));
        }
        self.get(Resource::Metadata, url, conditional(etag)).await
    }

    /// Receives and unpacks a file of the index.
    pub(crate) async fn body(&self, answer: Answer) -> Result<Bytes, Fault> {
        let body = self.receive_body(answer, &INDEX_FILE, None).await?;
        if !body.is_gzip {
            return Ok(body.bytes);
        }
        unpack_index_file(body.bytes).await
    }
}

/// Returns the headers that request a compressed file, unless it still has this ETag.
pub(crate) fn conditional(etag: Option<&HeaderValue>) -> HeaderMap {
    let mut headers = HeaderMap::new();
    headers.insert(ACCEPT_ENCODING, HeaderValue::from_static("gzip"));
    if let Some(etag) = etag {
        headers.insert(IF_NONE_MATCH, etag.clone());
    }
    headers
}

pub(crate) fn etag_of(answer: &Answer) -> Option<String> {
    header(answer.response.headers(), ETAG).map(str::to_owned)
}

/// Unpacks an index file that is compressed with gzip.
pub fn unpack_index_file(packed: Bytes) -> BoxFuture<'static, Result<Bytes, Fault>> {
    Box::pin(async move {
        let body = DocumentBody { bytes: packed, is_gzip: true };
        if body.bytes.len() < THREAD_BYTES_MIN {
            return body.unpack_within(&INDEX_FILE);
        }
        spawn_blocking(move || body.unpack_within(&INDEX_FILE)).await?
    })
}

/// Returns `None` if the body has more than `bytes_max` bytes.
pub(crate) async fn receive(
    response: &mut Response,
    bytes_max: usize,
) -> reqwest::Result<Option<Vec<u8>>> {
    let mut body = Vec::new();
    while let Some(chunk) = response.chunk().await? {
        if body.len() + chunk.len() > bytes_max {
            return Ok(None);
        }
        body.extend_from_slice(&chunk);
    }
    Ok(Some(body))
}

#[cfg(test)]
mod tests {

    use super::*;
    use crate::test_upstream::{Reply, TestUpstream, gzip};

    fn file(bytes: &'static [u8], etag: Option<&str>) -> IndexAnswer {
        IndexAnswer::File { bytes: Bytes::from_static(bytes), etag: etag.map(str::to_owned) }
    }

    #[tokio::test]
    async fn a_known_etag_saves_the_transfer() {
        let upstream = TestUpstream::start(|request| {
            if request.contains("if-none-match") {
                Reply::new(304, "")
            } else {
                Reply::new(200, "{}\n").header("etag", "W/\"abc\"")
            }
        })
        .await;
        let client = upstream.client();
        let first = client.index("se/rd/serde", None).await.unwrap();
        assert_eq!(first, file(b"{}\n", Some("W/\"abc\"")));
        let second = client.index("se/rd/serde", Some("W/\"abc\"")).await;
        assert_eq!(second.unwrap(), IndexAnswer::NotModified);

        let requests = upstream.requests();
        assert!(requests[0].starts_with("GET /index/se/rd/serde HTTP/1.1\r\n"));
        assert!(requests[0].contains("accept-encoding: gzip\r\n"));
        assert!(requests[0].contains(" (platform@example.com)\r\n"));
        assert!(requests[1].contains("if-none-match: W/\"abc\"\r\n"));
    }

    #[tokio::test]
    async fn only_some_statuses_mean_that_a_crate_is_missing() {
        let upstream = TestUpstream::start(|request| {
            let status = request.split(['/', ' ']).nth(3).unwrap();
            Reply::new(status.parse().unwrap(), "")
        })
        .await;
        let client = upstream.client();
        for status in ["404", "410", "451"] {
            let answer = client.index(status, None).await.unwrap();
            assert_eq!(answer, IndexAnswer::Missing);
        }
        for (status, reason) in [
            (
                "401",
                "the upstream returned 401 Unauthorized. If it needs a token, set its `token_file`",
            ),
            (
                "403",
                "the upstream returned 403 Forbidden. If it needs a token, set its `token_file`",
            ),
            ("204", "the upstream returned 204 No Content"),
            ("501", "the upstream returned 501 Not Implemented"),
            ("304", "the upstream returned 304 Not Modified"),
        ] {
            let fault = client.index(status, None).await.unwrap_err();
            assert!(matches!(fault, Fault::Unusable(_)));
            assert_eq!(fault.to_string(), reason);
        }
        let fault = client.index("500", None).await.unwrap_err();
        assert!(matches!(fault, Fault::Unavailable { .. }));
        assert_eq!(fault.to_string(), "the upstream does not answer");
    }

    #[tokio::test]
    async fn index_files_are_unpacked_within_limits() {
        let upstream = TestUpstream::start(|request| {
            let packed = match request {
                _ if request.contains("/good") => gzip(b"{}\n"),
                _ if request.contains("/bomb") => gzip(&vec![b' '; 33 << 20]),
                _ if request.contains("/half") => gzip(b"{}\n")[..12].to_vec(),
                _ => b"<html>".to_vec(),
            };
            Reply::new(200, packed).header("content-encoding", "gzip")
        })
        .await;
        let client = upstream.client();
        let good = client.index("good", None).await.unwrap();
        assert_eq!(good, file(b"{}\n", None));
        for path in ["bomb", "half", "html"] {
            let fault = client.index(path, None).await;
            assert!(matches!(fault, Err(Fault::Unusable(_))), "{path}");
        }
        assert_eq!(client.health().failures, 0);
    }

    #[tokio::test]
    async fn an_endless_index_file_is_refused() {
        for encoding in ["identity", "gzip"] {
            let reply = move |_: &str| {
                let endless = Reply::new(200, "").endless();
                endless.header("content-encoding", encoding)
            };
            let upstream = TestUpstream::start(reply).await;
            let fault = upstream.client().index("foo", None).await.unwrap_err();
            assert_eq!(fault.to_string(), INDEX_FILE.too_large().to_string(), "{encoding}");
        }
    }

    #[tokio::test]
    async fn an_incomplete_index_file_is_refused() {
        let upstream = TestUpstream::start(|_| Reply::new(200, "{").silent()).await;
        let client = upstream.client();
        let answer = client.index_file("foo", None).await.unwrap();
        // Nothing else arrives, so the paused clock jumps to the timeout.
        tokio::time::pause();
        let fault = client.body(answer).await.unwrap_err();
        assert!(matches!(fault, Fault::Unavailable { .. }));
        assert_eq!(client.health().failures, 1);
    }
}
