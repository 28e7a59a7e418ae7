//! Downloads tarballs from an upstream, as a stream with limits.

use std::pin::Pin;
use std::time::Duration;

use bytes::Bytes;
use cratekeeper_domain::{Checksum, Timestamp};
use futures::Stream;
use futures::future::BoxFuture;
use futures::stream::try_unfold;
use reqwest::header::{CONTENT_TYPE, HeaderMap, HeaderName, LAST_MODIFIED};
use time::OffsetDateTime;
use time::format_description::well_known::Rfc2822;
use tokio::time::{Instant, timeout_at};

use crate::client::{Answer, Upstream, header};
use crate::encoding::{is_packed, unpack};
use crate::fault::Fault;
use crate::meaning::{Resource, StatusMeaning};

/// Maximum time between two chunks.
const CHUNK_TIMEOUT: Duration = Duration::from_secs(20);
/// Maximum time for a tarball, and for each full GiB that it announces. Otherwise a few bytes from time to time could occupy a request forever.
const TRANSFER_TIMEOUT: Duration = Duration::from_secs(60 * 60);

pub type TarballStream = Pin<Box<dyn Stream<Item = Result<Bytes, Fault>> + Send>>;

/// A tarball that is being received. Its checksum is not verified yet.
pub struct Transfer {
    /// Size of the tarball, if the upstream has sent it.
    pub bytes: Option<u64>,
    /// When the file was changed last, if the upstream has sent it.
    pub modified_ms: Option<u64>,
    /// Whether `Content-Type` is that of a web page.
    pub is_html: bool,
    /// Ends with an error if the tarball is incomplete or too large. Dropping the stream cancels the download.
    pub stream: TarballStream,
}

impl Transfer {
    /// Returns a transfer of which only the size is known.
    pub fn of(bytes: u64, stream: TarballStream) -> Transfer {
        Transfer { bytes: Some(bytes), modified_ms: None, is_html: false, stream }
    }
}

struct Receiving {
    upstream: Upstream,
    answer: Answer,
    /// How many more bytes the tarball may have.
    allowed: u64,
    deadline: Instant,
}

impl Upstream {
    /// Requests the tarball of a version. `checksum` is the one in the index, which some upstreams need in the URL.
    pub fn tarball<'a>(
        &'a self,
        krate: &'a str,
        version: &'a str,
        checksum: &'a Checksum,
    ) -> BoxFuture<'a, Result<Transfer, Fault>> {
        Box::pin(async move {
            let url = self.downloads().await?.url(krate, version, checksum)?;
            let answer = self.get(Resource::File, url, HeaderMap::new()).await?;
            if answer.meaning == StatusMeaning::ProbablyAbsent {
                tracing::warn!(
                    krate,
                    version,
                    "the upstream returned 403 for a tarball, which counts as missing; if it exists, the upstream or a proxy refuses requests of this registry"
                );
                return Err(Fault::Missing);
            }
            self.transfer(answer.found()?)
        })
    }

    /// Like [`Upstream::transfer`], for the file at `path`, which the upstream may have compressed.
    pub(crate) fn transfer_file(&self, answer: Answer, path: &str) -> Result<Transfer, Fault> {
        // `download` can redirect to `tool.tar.gz`.
        let (headers, last) = (answer.response.headers(), answer.response.url().path());
        let must_unpack = is_packed(headers, path)? && is_packed(headers, last)?;
        let transfer = self.transfer(answer)?;
        if !must_unpack {
            return Ok(transfer);
        }
        let stream = unpack(transfer.stream, self.shared.tarball_bytes_max);
        Ok(Transfer { bytes: None, stream, ..transfer })
    }

    /// Starts to receive the body of a 200.
    pub(crate) fn transfer(&self, answer: Answer) -> Result<Transfer, Fault> {
        self.note_answer();
        let allowed = self.shared.tarball_bytes_max;
        let bytes = answer.response.content_length();
        if bytes.is_some_and(|bytes| bytes > allowed) {
            return Err(too_large(allowed));
        }
        let modified_ms = modified_ms(answer.response.headers());
        let content_type = header(answer.response.headers(), CONTENT_TYPE);
        let is_html =
            content_type.is_some_and(|it| it.to_ascii_lowercase().starts_with("text/html"));
        let periods = u32::try_from(1 + (bytes.unwrap_or(0) >> 30)).unwrap_or(1);
        let receiving = Receiving {
            upstream: self.clone(),
            answer,
            allowed,
            deadline: Instant::now() + TRANSFER_TIMEOUT * periods,
        };
        Ok(Transfer {
            bytes,
            modified_ms,
            is_html,
            stream: Box::pin(try_unfold(receiving, Receiving::next)),
        })
    }
}

impl Receiving {
    async fn next(mut self) -> Result<Option<(Bytes, Receiving)>, Fault> {
        let deadline = self.deadline.min(Instant::now() + CHUNK_TIMEOUT);
        let chunk = timeout_at(deadline, self.answer.response.chunk())
            .await
            .map_err(|_| self.upstream.note_failure("a tarball arrives too slowly"))?
            .map_err(|error| self.upstream.note_failure(error.without_url()))?;
        let Some(chunk) = chunk else {
            return Ok(None);
        };
        let Some(allowed) = self.allowed.checked_sub(chunk.len() as u64) else {
            return Err(too_large(self.upstream.shared.tarball_bytes_max));
        };
        self.allowed = allowed;
        Ok(Some((chunk, self)))
    }
}

pub(crate) fn modified_ms(headers: &HeaderMap) -> Option<u64> {
    time_ms(headers, LAST_MODIFIED)
}

/// Reads a header with a time such as `Sat, 21 Nov 2026 12:00:00 GMT`.
pub(crate) fn time_ms(headers: &HeaderMap, name: HeaderName) -> Option<u64> {
    let time = OffsetDateTime::parse(header(headers, name)?, &Rfc2822).ok()?;
    (time >= OffsetDateTime::UNIX_EPOCH).then(|| Timestamp::from(time).ms())
}

pub(crate) fn too_large(bytes_max: u64) -> Fault {
    Fault::Unusable(format!(
        "the tarball is larger than {bytes_max} bytes, the upstream's `tarball_bytes_max`"
    ))
}

#[cfg(test)]
mod tests {
    use futures::TryStreamExt;

    use super::*;
    use crate::test_upstream::{Reply, TestUpstream, with_token};

    /// Starts an upstream that answers downloads with `reply`.
    async fn upstream(reply: impl Fn() -> Reply + Send + Sync + 'static) -> TestUpstream {
        let upstream = TestUpstream::start(|_| Reply::new(500, "")).await;
        let config = format!(r#"{{"dl":"{}/crates"}}"#, upstream.url());
        upstream.answer(move |request| {
            if request.contains("config.json") { Reply::new(200, config.as_str()) } else { reply() }
        });
        upstream
    }

    async fn download(client: &Upstream) -> Result<Transfer, Fault> {
        client.tarball("foo", "1.0.0", &Checksum([0; 32])).await
    }

    #[tokio::test]
    async fn a_tarball_arrives_with_its_size() {
        let upstream = upstream(|| {
            let reply = Reply::new(200, "tarball").header("content-encoding", "gzip");
            reply.header("last-modified", "Sat, 21 Nov 2026 12:00:00 GMT")
        })
        .await;
        let transfer = download(&upstream.client()).await.unwrap();
        assert_eq!(transfer.bytes, Some(7));
        assert_eq!(transfer.modified_ms, Some(1_795_262_400_000));
        let chunks: Vec<Bytes> = transfer.stream.try_collect().await.unwrap();
        assert_eq!(chunks.concat(), b"tarball");
        let request = &upstream.requests()[1];
        assert!(request.starts_with("GET /crates/foo/1.0.0/download HTTP/1.1\r\n"));
        assert!(!request.contains("accept-encoding"));
    }

    #[tokio::test]
    async fn a_403_means_missing_only_without_a_token() {
        let upstream = upstream(|| Reply::new(403, "")).await;
        let fault = download(&upstream.client()).await.err();
        assert!(matches!(fault, Some(Fault::Missing)));

        let (client, _file) = with_token(upstream.options(), "secret");
        let fault = download(&client).await.err();
        assert!(matches!(fault, Some(Fault::Unusable(_))));
    }

    #[tokio::test]
    async fn a_refusal_names_the_host_that_did_not_get_the_token() {
        let proxy = TestUpstream::start(|request| match request {
            _ if request.contains("config.json") => {
                Reply::new(200, r#"{"dl":"http://files.test"}"#)
            }
            _ => Reply::new(401, ""),
        })
        .await;
        let mut options = proxy.options();
        options.proxy = Some(proxy.url());
        let (client, _file) = with_token(options, "secret");
        let fault = download(&client).await.err();
        let reason = "the upstream returned 401 Unauthorized. The token was not sent to http://files.test. If that host needs it, add it to the upstream's `hosts`";
        assert_eq!(fault.unwrap().to_string(), reason);
    }

    #[tokio::test]
    async fn a_tarball_that_is_too_large_is_refused() {
        let announced = upstream(|| Reply::new(200, vec![0; 1001])).await;
        let mut options = announced.options();
        options.tarball_bytes_max = 1000;
        let fault = download(&Upstream::new(&options).unwrap()).await.err();
        assert!(matches!(fault, Some(Fault::Unusable(_))));

        let endless = upstream(|| Reply::new(200, "").endless()).await;
        let transfer = download(&endless.client()).await.unwrap();
        assert_eq!(transfer.bytes, None);
        let received: Result<Vec<Bytes>, Fault> = transfer.stream.try_collect().await;
        assert!(matches!(received, Err(Fault::Unusable(_))));
    }

    #[tokio::test]
    async fn an_incomplete_tarball_is_an_error() {
        let silent = upstream(|| Reply::new(200, "half").silent()).await;
        let mut stream = download(&silent.client()).await.unwrap().stream;
        assert_eq!(stream.try_next().await.unwrap().unwrap(), "half");
        // Nothing else arrives, so the paused clock jumps to the timeout.
        tokio::time::pause();
        let fault = stream.try_next().await.unwrap_err();
        assert!(matches!(fault, Fault::Unavailable { .. }));
    }
}
