//! Sends a file of any format: chooses between 304, HEAD, a range and the whole content. Rights, counts and caching stay with the callers.

use std::convert::Infallible;
use std::fmt::Display;
use std::ops::Range;

use axum::BoxError;
use axum::body::Body;
use axum::response::Response;
use bytes::Bytes;
use cratekeeper_domain::{Checksum, PublicId, Rejection};
use cratekeeper_formats::image::range::{RangeRequest, wanted};
use cratekeeper_store::{CachedStore, ChunkStream, Edition, FileKey, StoreError};
use futures::{Stream, TryStreamExt, stream};
use http::header::{
    CONTENT_LENGTH, ETAG, IF_MODIFIED_SINCE, IF_NONE_MATCH, IF_RANGE, LAST_MODIFIED, RANGE,
};
use http::{HeaderMap, HeaderName, Method};

use super::ranges::{content, wanted_part};
use super::{HEADERS_CAPACITY, etag, set_header};
use crate::error::{ApiError, not_modified};
use crate::time::{http_date, parse_http_date};

/// A node reads further ahead than this, so it has verified a download that lacks no more.
const VERIFIED_REST_BYTES_MAX: u64 = 64 * 1024;

/// A request for a file, and what is known about the file before it is opened.
pub struct FileResponse<'a> {
    pub store: &'a CachedStore,
    pub method: &'a Method,
    pub headers: &'a HeaderMap,
    pub checksum: Option<Checksum>,
    /// With quotes.
    pub etag: Option<String>,
    /// A file whose size is unknown is always sent completely.
    pub bytes: Option<u64>,
    /// The upstream's `Last-Modified`. apt knows no other validator.
    pub modified_ms: Option<u64>,
    pub is_fixed: bool,
    /// Whether the mirror must fetch the file, even if the client has it.
    pub is_new: bool,
    pub has_ranges: bool,
    /// Whether its clients verify what they have put together from ranges.
    pub is_layer: bool,
    /// The package and the name of a public file.
    pub public: Option<(&'a PublicId, &'a str)>,
}

/// An open file.
pub enum Content {
    /// The size of the whole file, and the requested bytes.
    Body(Option<u64>, Body),
    Redirect(Response),
}

pub(super) fn etag_of(checksum: Checksum) -> String {
    format!("\"{checksum}\"")
}

impl Content {
    pub fn new<E: Into<BoxError>>(
        bytes: Option<u64>,
        chunks: impl Stream<Item = Result<Bytes, E>> + Send + 'static,
    ) -> Content {
        Content::Body(bytes, Body::from_stream(chunks))
    }

    /// Logs a failure, because the status is already sent then. The connection closes before the announced length.
    pub fn stored(
        checksum: impl Display + Send + 'static,
        (bytes, chunks): (u64, ChunkStream),
    ) -> Content {
        let logged = chunks
            .inspect_err(move |error| tracing::error!(%checksum, %error, "a download broke off"));
        Content::new(Some(bytes), logged)
    }
}

impl<'a> FileResponse<'a> {
    /// Describes a file that never changes, and whose ETag is its checksum.
    pub fn new(
        store: &'a CachedStore,
        method: &'a Method,
        headers: &'a HeaderMap,
        checksum: Option<Checksum>,
        bytes: Option<u64>,
    ) -> FileResponse<'a> {
        FileResponse {
            store,
            method,
            headers,
            checksum,
            etag: checksum.map(etag_of),
            bytes,
            modified_ms: None,
            is_fixed: true,
            is_new: false,
            has_ranges: true,
            is_layer: false,
            public: None,
        }
    }

    /// Answers GET and HEAD. `open` returns a part of the file, or all of it.
    pub async fn send<F: Future<Output = Result<Content, ApiError>>>(
        self,
        open: impl FnMut(Option<Range<u64>>) -> F,
    ) -> Result<Response, ApiError> {
        let mut response = if self.is_current() {
            not_modified()
        } else if self.method == Method::HEAD {
            // An empty body would announce the length 0.
            let unsent = stream::empty::<Result<Bytes, Infallible>>();
            self.with_body(Body::from_stream(unsent), None, self.bytes)
        } else {
            match self.open_wanted(open).await? {
                (Content::Body(bytes, body), part) => self.with_body(body, part, bytes),
                (Content::Redirect(response), _) => return Ok(response),
            }
        };

        if let Some(tag) = &self.etag {
            set_header(response.headers_mut(), ETAG, tag);
        }
        if let Some(time_ms) = self.modified_ms {
            set_header(response.headers_mut(), LAST_MODIFIED, &http_date(time_ms));
        }
        Ok(response)
    }

    /// Returns whether the client has this content. An upstream can go back to an older changing file, so a later date proves nothing for that.
    pub(crate) fn is_current(&self) -> bool {
        if self.headers.contains_key(IF_NONE_MATCH) {
            let matches = |tag: &String| etag::matches(self.headers, tag);
            return !self.is_new && self.etag.as_ref().is_some_and(matches);
        }
        let dates = self.date_in(IF_MODIFIED_SINCE).zip(self.modified_ms);
        dates.is_some_and(|(theirs, ours)| theirs == ours || (self.is_fixed && theirs > ours))
    }

    async fn open_wanted<F: Future<Output = Result<Content, ApiError>>>(
        &self,
        mut open: impl FnMut(Option<Range<u64>>) -> F,
    ) -> Result<(Content, Option<Range<u64>>), ApiError> {
        let part = match self.part() {
            // wget and curl read 416 as "complete".
            Err(beyond) if !self.must_restart().await? => return Err(beyond),
            part => part.unwrap_or(None),
        };
        // A client that has left early can have corrupt bytes that no node has noticed.
        if let (Some(rest), Some(checksum)) = (&part, &self.checksum)
            && !self.is_layer
            && rest.start > 0
            && rest.end - rest.start > VERIFIED_REST_BYTES_MAX
            && self.open_start().is_some()
        {
            self.store.forget_scan(checksum);
        }
        let opened = open(part.clone()).await?;

        // An upstream's document can name a wrong size.
        let has_other_size = matches!(opened, Content::Body(Some(it), _) if Some(it) != self.bytes);
        // Opening can find and repair a corrupt file, so it comes first.
        if (self.must_restart().await? || has_other_size) && part.is_some() {
            return Ok((open(None).await?, None));
        }
        Ok((opened, part))
    }

    fn part(&self) -> Result<Option<Range<u64>>, ApiError> {
        let Some(bytes) = self.bytes.filter(|_| self.has_ranges) else {
            return Ok(None);
        };
        let date = self.date_in(IF_RANGE).and(self.modified_ms).map(http_date);
        let validator = date.as_deref().or(self.etag.as_deref());
        wanted_part(self.headers, validator.unwrap_or_default(), bytes)
    }

    /// Returns whether the client resumes a download whose beginning may be wrong. That is an error without `If-Range`, because wget would
    /// keep its beginning even if it got the whole file.
    async fn must_restart(&self) -> Result<bool, ApiError> {
        if self.is_layer || !self.is_resumed() {
            return Ok(false);
        }
        let sentence = "cannot resume the download: its beginning may be corrupt. Delete the partial file, and download it again";
        match Box::pin(self.is_suspect()).await {
            Ok(false) => Ok(false),
            _ if self.headers.contains_key(IF_RANGE) => Ok(true),
            Ok(true) => Err(Rejection::outdated(sentence).into()),
            // Readers of ZIP files name both ends, and must work during an outage of the store.
            Err(_) if self.open_start().is_none() => Ok(false),
            Err(error) => Err(error.into()),
        }
    }

    /// A download that has broken off lacks the last byte. Its client names a position, and not a length as in `bytes=-100`.
    fn is_resumed(&self) -> bool {
        let bytes = self.bytes.unwrap_or(u64::MAX);
        match self.text_in(RANGE).filter(|it| !it.contains("=-")).map(|it| wanted(it, bytes)) {
            Some(RangeRequest::Part(part)) => part.start > 0 && part.end == bytes,
            Some(RangeRequest::Nothing) => self.open_start().is_some_and(|start| start > bytes),
            Some(RangeRequest::Everything) | None => false,
        }
    }

    /// Returns the position in a range such as `bytes=100-`.
    fn open_start(&self) -> Option<u64> {
        self.text_in(RANGE)?.strip_prefix("bytes=")?.strip_suffix('-')?.parse().ok()
    }

    async fn is_suspect(&self) -> Result<bool, StoreError> {
        let name = self.public.map(|(id, file)| FileKey::Public(id, file));
        let edition = Edition { modified_ms: self.modified_ms, bytes: self.bytes };
        for key in [self.checksum.map(FileKey::Content), name] {
            if let Some(key) = key
                && self.store.uncached().is_suspect(key, edition).await?
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn with_body(&self, body: Body, part: Option<Range<u64>>, opened: Option<u64>) -> Response {
        match if part.is_some() { self.bytes } else { opened } {
            Some(bytes) if self.has_ranges => content(body, part, bytes),
            bytes => {
                let mut response = Response::new(body);
                response.headers_mut().reserve(HEADERS_CAPACITY);
                response.headers_mut().extend(bytes.map(|it| (CONTENT_LENGTH, it.into())));
                response
            }
        }
    }

    fn text_in(&self, name: HeaderName) -> Option<&str> {
        self.headers.get(name)?.to_str().ok()
    }

    fn date_in(&self, name: HeaderName) -> Option<u64> {
        parse_http_date(self.text_in(name)?)
    }
}
