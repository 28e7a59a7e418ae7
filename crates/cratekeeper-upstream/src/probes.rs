//! Asks Maven repositories, Go proxies and gem servers about single paths below their index. All paths are already encoded.

use std::time::Duration;

use bytes::Bytes;
use futures::future::BoxFuture;
use reqwest::Method;
use reqwest::header::{CONTENT_LENGTH, HeaderMap, IF_NONE_MATCH, RANGE};

use crate::body::{BodyLimits, DocumentBody};
use crate::client::{Answer, Request, Upstream, header};
use crate::documents::{DOCUMENT, DocumentAnswer, below};
use crate::encoding::is_packed;
use crate::fault::Fault;
use crate::index::{conditional, etag_of};
use crate::meaning::{Resource, StatusMeaning, blames_origin};
use crate::public_files::sent_range;
use crate::tarball::modified_ms;

/// The largest POMs have some hundred KB.
const SMALL_FILE: BodyLimits = BodyLimits::new("answer", 1 << 20, Duration::from_secs(15));

/// What an upstream has at a path.
#[derive(Debug, Clone)]
pub struct ProbeResponse {
    /// Not validated. Empty for HEAD.
    pub body: Bytes,
    /// Size of the file, if the upstream has sent it.
    pub bytes: Option<u64>,
    /// When the file was changed last, if the upstream has sent it.
    pub modified_ms: Option<u64>,
    pub headers: HeaderMap,
}

/// The answer to a request for the end of a file that grows.
#[derive(Debug)]
pub enum Tail {
    NotModified,
    Missing,
    /// The bytes from the requested start.
    Part {
        bytes: Bytes,
        etag: Option<String>,
    },
    /// The upstream does not support ranges, or the file has become shorter.
    Whole {
        body: DocumentBody,
        etag: Option<String>,
    },
}

impl ProbeResponse {
    fn of(headers: HeaderMap) -> ProbeResponse {
        ProbeResponse {
            body: Bytes::new(),
            bytes: header(&headers, CONTENT_LENGTH).and_then(|it| it.parse().ok()),
            modified_ms: modified_ms(&headers),
            headers,
        }
    }
}

impl Upstream {
    /// Reads a file of up to 1 MiB. Returns `None` if the upstream does not have it.
    pub fn get_small<'a>(
        &'a self,
        path: &'a str,
    ) -> BoxFuture<'a, Result<Option<ProbeResponse>, Fault>> {
        Box::pin(async move {
            let answer = self.get_path(path, conditional(None)).await?;
            let Some(found) = answer.if_found()? else {
                return Ok(None);
            };
            let head = ProbeResponse::of(found.response.headers().clone());
            let body = self.small_body(found, &SMALL_FILE).await?;
            Ok(Some(ProbeResponse { bytes: Some(body.len() as u64), body, ..head }))
        })
    }

    /// Returns whether a Go proxy has a small file. Fails if the proxy could not find that out.
    pub fn has_go_file<'a>(&'a self, path: &'a str) -> BoxFuture<'a, Result<bool, Fault>> {
        Box::pin(async move {
            let answer = self.get_path(path, conditional(None)).await?;
            if answer.meaning != StatusMeaning::Absent {
                return Ok(answer.if_found()?.is_some());
            }

            let text = self.small_body(answer, &SMALL_FILE).await?;
            if blames_origin(&String::from_utf8_lossy(&text)) {
                return Err(Fault::Missing);
            }
            Ok(false)
        })
    }

    /// Asks for a file without its content. Returns `None` if the upstream does not have it.
    pub fn head<'a>(
        &'a self,
        path: &'a str,
    ) -> BoxFuture<'a, Result<Option<ProbeResponse>, Fault>> {
        Box::pin(async move {
            let mut answer = self.ask_for_head(Method::HEAD, path).await?;
            // Signed URLs of object stores often refuse all other methods.
            if matches!(answer.response.status().as_u16(), 403 | 405 | 501) {
                drop(answer);
                answer = self.ask_for_head(Method::GET, path).await?;
            }
            Ok(answer.if_found()?.map(|it| {
                self.note_answer();
                let head = ProbeResponse::of(it.response.headers().clone());
                let has_size = matches!(is_packed(&head.headers, path), Ok(false));
                ProbeResponse { bytes: head.bytes.filter(|_| has_size), ..head }
            }))
        })
    }

    /// Reads a large file from `start` on, unless it still has this ETag.
    pub fn get_from<'a>(
        &'a self,
        path: &'a str,
        start: u64,
        etag: Option<&'a str>,
    ) -> BoxFuture<'a, Result<Tail, Fault>> {
        Box::pin(async move {
            if start == 0 {
                return self.whole(path, etag).await;
            }
            // Without compression, because the range would refer to the compressed bytes.
            let wanted = [
                (RANGE, Some(format!("bytes={start}-"))),
                (IF_NONE_MATCH, etag.map(str::to_owned)),
            ];
            let parse = |(name, text): (_, Option<String>)| Some((name, text?.parse().ok()?));
            let headers: HeaderMap = wanted.into_iter().filter_map(parse).collect();
            let answer = self.get_path(path, headers).await?;
            let sent = sent_range(&answer);
            let is_tail = sent.is_some_and(|(range, file_bytes)| range == (start..file_bytes));
            let (sent_etag, room) = (etag_of(&answer), Some(&self.shared.documents));
            match answer.response.status().as_u16() {
                304 if etag.is_some() => return Ok(Tail::NotModified),
                200 => {
                    let (body, etag) =
                        (self.receive_body(answer, &DOCUMENT, room).await?, sent_etag);
                    return Ok(Tail::Whole { body, etag });
                }
                206 if is_tail => {
                    let body = self.receive_body(answer, &DOCUMENT, room).await?;
                    if !body.is_gzip {
                        let (bytes, etag) = (body.bytes, sent_etag);
                        return Ok(Tail::Part { bytes, etag });
                    }
                }
                _ => drop(answer),
            }
            self.whole(path, None).await
        })
    }

    async fn whole(&self, path: &str, etag: Option<&str>) -> Result<Tail, Fault> {
        Ok(match self.list(path, etag, || {}).await? {
            DocumentAnswer::NotModified => Tail::NotModified,
            DocumentAnswer::Missing => Tail::Missing,
            DocumentAnswer::Document { body, etag, .. } => Tail::Whole { body, etag },
        })
    }

    /// Requests metadata at a path below the index.
    pub(crate) async fn get_path(&self, path: &str, headers: HeaderMap) -> Result<Answer, Fault> {
        let url = below(&self.shared.index, path).ok_or(Fault::Missing)?;
        self.get(Resource::Metadata, url, headers).await
    }

    async fn ask_for_head(&self, method: Method, path: &str) -> Result<Answer, Fault> {
        let url = below(&self.shared.index, path).ok_or(Fault::Missing)?;
        let request =
            Request { method, token: self.token(&url).await?, url, headers: HeaderMap::new() };
        self.send(Resource::FileHead, request).await
    }
}

#[cfg(test)]
mod tests {
    use cratekeeper_domain::Format;

    use super::*;
    use crate::test_upstream::{Reply, TestUpstream, with_token};

    #[tokio::test]
    async fn a_server_without_head_is_asked_with_get() {
        let upstream = TestUpstream::start(|request| match request {
            _ if request.starts_with("HEAD ") => Reply::new(405, ""),
            _ if request.contains("/a.pom ") => {
                Reply::new(200, "pom").header("last-modified", "Thu, 01 Jan 1970 00:00:07 GMT")
            }
            _ => Reply::new(404, ""),
        })
        .await;
        let client = upstream.npm_client();
        let probed = client.head("a.pom").await.unwrap().unwrap();
        assert_eq!(probed.modified_ms, Some(7000));
        let read = client.get_small("a.pom").await.unwrap().unwrap();
        assert_eq!((&*read.body, read.bytes), (&b"pom"[..], Some(3)));
        assert!(client.head("b.pom").await.unwrap().is_none());
    }

    #[tokio::test]
    async fn a_wrong_part_is_replaced_by_the_whole_file() {
        let upstream = TestUpstream::start(|request| match request {
            _ if request.contains("range: ") => {
                Reply::new(206, "cd").header("content-range", "bytes 2-3/4")
            }
            _ => Reply::new(200, "abcd"),
        })
        .await;
        let client = upstream.npm_client();
        let right = client.get_from("versions", 2, None).await.unwrap();
        assert!(matches!(right, Tail::Part { bytes, .. } if bytes == "cd"));
        let wrong = client.get_from("versions", 1, None).await.unwrap();
        assert!(matches!(wrong, Tail::Whole { body, .. } if body.bytes == "abcd"));
    }

    #[tokio::test]
    async fn a_user_name_and_a_password_are_sent_as_basic() {
        let upstream = TestUpstream::start(|_| Reply::new(200, "")).await;
        let mut options = upstream.npm_options();
        options.format = Format::Maven;
        let (client, file) = with_token(options, "");
        for (token, sent) in [
            ("a:b c\n", "Basic YTpiIGM="),
            ("secret", "Bearer secret"),
            ("Bearer a:b", "Bearer a:b"),
        ] {
            std::fs::write(&file, token).unwrap();
            client.get_small("a").await.unwrap();
            let request = upstream.requests().pop().unwrap();
            assert!(request.contains(&format!("authorization: {sent}\r\n")));
        }
    }
}
