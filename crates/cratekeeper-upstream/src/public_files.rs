//! Requests files of public packages, at the URLs that their documents name.

use std::ops::Range;

use bytes::Bytes;
use cratekeeper_domain::Format;
use futures::TryStreamExt;
use futures::future::BoxFuture;
use reqwest::header::{CONTENT_RANGE, HeaderMap, HeaderValue, RANGE};
use url::Url;

use crate::client::{Answer, Upstream, header};
use crate::fault::Fault;
use crate::meaning::Resource;
use crate::tarball::Transfer;

/// The answer to a request for a part of a file.
pub enum FilePart {
    Part {
        content: Bytes,
        /// Size of the whole file.
        file_bytes: u64,
    },
    /// The upstream does not support ranges.
    Whole(Transfer),
}

impl Upstream {
    /// Starts the download of a file.
    pub fn file<'a>(&'a self, url: &'a str) -> BoxFuture<'a, Result<Transfer, Fault>> {
        Box::pin(async move {
            let address = self.file_url(url)?;
            let answer = self.get(Resource::File, address.clone(), HeaderMap::new()).await?;
            // Only Maven has text files without a checksum. The URL of an npm tarball need not have an ending.
            match self.format() {
                Format::Maven => self.transfer_file(answer.found()?, address.path()),
                _ => self.transfer(answer.found()?),
            }
        })
    }

    /// Downloads a file that must fit into memory.
    pub fn small_file<'a>(
        &'a self,
        url: &'a str,
        bytes_max: u64,
    ) -> BoxFuture<'a, Result<Bytes, Fault>> {
        Box::pin(async move { collect(self.file(url).await?, bytes_max).await })
    }

    /// Downloads a range that is not empty, or what the file has of it. No range counts from the end, because the hosts of PyPI refuse that.
    pub fn file_part<'a>(
        &'a self,
        url: &'a str,
        range: Range<u64>,
    ) -> BoxFuture<'a, Result<FilePart, Fault>> {
        Box::pin(async move {
            let text = format!("bytes={}-{}", range.start, range.end.saturating_sub(1));
            let value = HeaderValue::try_from(text).ok();
            let headers = HeaderMap::from_iter(value.map(|it| (RANGE, it)));
            let request = self.get(Resource::File, self.file_url(url)?, headers);
            let answer = request.await?;
            match answer.response.status().as_u16() {
                206 => self.part_of_file(answer, range).await,
                // Some servers refuse a range that ends after the file, or all ranges.
                400 | 416 | 501 => {
                    drop(answer);
                    self.file(url).await.map(FilePart::Whole)
                }
                _ => self.transfer(answer.found()?).map(FilePart::Whole),
            }
        })
    }

    async fn part_of_file(&self, answer: Answer, asked: Range<u64>) -> Result<FilePart, Fault> {
        let other = || Fault::Unusable("the upstream has sent another part of the file".to_owned());
        let (range, file_bytes) = sent_range(&answer).ok_or_else(other)?;
        if range.is_empty() || range != (asked.start..asked.end.min(file_bytes)) {
            return Err(other());
        }
        let bytes = range.end - range.start;
        let content = collect(self.transfer(answer)?, bytes).await?;
        if content.len() as u64 != bytes {
            return Err(other());
        }
        Ok(FilePart::Part { content, file_bytes })
    }

    /// Old versions name their files with `http`. If the index is encrypted, so are they, unless the operator has configured their host without.
    fn file_url(&self, text: &str) -> Result<Url, Fault> {
        let invalid =
            || Fault::Unusable("the upstream names an invalid URL for this file".to_owned());
        let mut url = self.shared.index.join(text).map_err(|_| invalid())?;
        match (url.scheme(), self.shared.index.scheme()) {
            ("http", "https") if !self.shared.hosts.is_configured(&url) => {
                url.set_scheme("https").map_err(|()| invalid())?;
                Ok(url)
            }
            ("http" | "https", _) => Ok(url),
            _ => Err(invalid()),
        }
    }
}

/// Reads `Content-Range: bytes 0-99/1000`.
pub(crate) fn sent_range(answer: &Answer) -> Option<(Range<u64>, u64)> {
    let text = header(answer.response.headers(), CONTENT_RANGE)?;
    let (range, file_bytes) = text.trim().strip_prefix("bytes ")?.split_once('/')?;
    let (first, last) = range.split_once('-')?;
    let end = last.parse::<u64>().ok()?.checked_add(1)?;
    Some((first.parse().ok()?..end, file_bytes.parse().ok()?))
}

async fn collect(mut transfer: Transfer, bytes_max: u64) -> Result<Bytes, Fault> {
    let mut content = Vec::new();
    while let Some(chunk) = transfer.stream.try_next().await? {
        if (content.len() + chunk.len()) as u64 > bytes_max {
            let problem = format!("the upstream has sent more than {bytes_max} bytes");
            return Err(Fault::Unusable(problem));
        }
        content.extend_from_slice(&chunk);
    }
    Ok(content.into())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_upstream::{Reply, TestUpstream};

    #[tokio::test]
    async fn only_some_statuses_mean_that_a_file_is_gone() {
        let upstream = TestUpstream::start(|request| {
            let status = request.split(['/', ' ']).nth(2).unwrap();
            Reply::new(status.parse().unwrap(), "tarball")
        })
        .await;
        let client = upstream.npm_client();
        let url = |status: u16| format!("{}/{status}", upstream.url());
        let transfer = client.file(&url(200)).await.unwrap();
        let chunks: Vec<Bytes> = transfer.stream.try_collect().await.unwrap();
        assert_eq!(chunks.concat(), b"tarball");
        assert!(matches!(client.file(&url(404)).await, Err(Fault::Missing)));
        assert!(matches!(client.file(&url(403)).await, Err(Fault::Unusable(_))));
    }

    #[tokio::test]
    async fn a_part_must_be_the_one_that_was_requested() {
        for (range, body, file_bytes) in [
            ("bytes 2-5/9", "abcd", Some(9)),
            ("bytes 2-3/4", "ab", Some(4)),
            ("bytes 0-3/9", "abcd", None),
            ("bytes 2-5/*", "abcd", None),
            ("bytes 2-1/2", "", None),
            ("bytes 2-5/9", "abc", None),
            ("bytes 2-5/9", "abcde", None),
        ] {
            let reply = move |_: &str| Reply::new(206, body).header("content-range", range);
            let upstream = TestUpstream::start(reply).await;
            let client = upstream.npm_client();
            let found = match client.file_part(&upstream.url(), 2..6).await {
                Ok(FilePart::Part { file_bytes, .. }) => Some(file_bytes),
                _ => None,
            };
            assert_eq!(found, file_bytes, "{range} {body}");
        }
    }

    #[tokio::test]
    async fn a_file_on_a_private_address_is_never_requested() {
        let private = TestUpstream::start(|_| Reply::new(200, "secret")).await;
        let upstream = TestUpstream::start(|_| Reply::never()).await;
        let client = upstream.npm_client();
        assert!(matches!(client.file(&private.url()).await, Err(Fault::Unusable(_))));
        assert_eq!(private.requests().len(), 0);
    }

    #[tokio::test]
    async fn files_are_as_encrypted_as_the_index() {
        let mut options = TestUpstream::start(|_| Reply::never()).await.npm_options();
        options.index = "https://npm.example.net/all/".to_owned();
        options.hosts = vec!["http://plain.example.net".to_owned()];
        let client = Upstream::new(&options).unwrap();
        for (named, requested) in [
            ("http://npm.example.net/a.tgz", Some("https://npm.example.net/a.tgz")),
            ("http://npm.example.net:80/a", Some("https://npm.example.net/a")),
            ("http://plain.example.net/a", Some("http://plain.example.net/a")),
            ("ui/-/a.tgz", Some("https://npm.example.net/all/ui/-/a.tgz")),
            ("file:///a.tgz", None),
        ] {
            let url = client.file_url(named).ok();
            assert_eq!(url.as_ref().map(Url::as_str), requested);
        }
    }
}
