//! Sends single files of documentation.

use std::io::Read;
use std::iter;

use axum::body::Body;
use axum::response::Response;
use bytes::{Buf, Bytes};
use cratekeeper_base::spawn_blocking;
use cratekeeper_domain::{Checksum, StoredArchive};
use cratekeeper_formats::docs::STATIC_FILES;
use cratekeeper_http::error::{ApiError, not_modified};
use cratekeeper_http::response::caching::revalidated;
use cratekeeper_http::response::compressed::accepts_gzip;
use cratekeeper_http::response::held::held;
use cratekeeper_http::response::{etag, set_header};
use cratekeeper_pages::image_type;
use cratekeeper_services::app::ReadAccess;
use flate2::read::GzDecoder;
use futures::stream;
use http::header::{
    ACCESS_CONTROL_ALLOW_ORIGIN, CACHE_CONTROL, CONTENT_ENCODING, CONTENT_LENGTH, CONTENT_TYPE,
    ETAG, VARY,
};
use http::{HeaderMap, HeaderValue};

use super::bar::with_bar;

const PIECE_BYTES: u64 = 64 * 1024;

/// A file of documentation that a client wants.
pub(super) struct WantedFile<'a> {
    pub(super) path: &'a str,
    /// The archive that contains it.
    pub(super) stored: StoredArchive,
    /// HTML to add to a page of rustdoc.
    pub(super) bar: Option<String>,
    pub(super) headers: &'a HeaderMap,
    pub(super) access: ReadAccess,
}

impl WantedFile<'_> {
    /// Answers that the client's copy is current, if it is.
    pub(super) fn unless_known(&self) -> Option<Response> {
        let is_known = etag::matches(self.headers, &self.etag());
        is_known.then(|| self.cached(not_modified()))
    }

    /// A file is the same as long as its archive and the bar are.
    fn etag(&self) -> String {
        let archive = &self.stored.checksum;
        let bar = self.bar.as_deref();
        let sent = bar.map(|bar| Checksum::of(&[&archive.0[..], bar.as_bytes()].concat()));
        sent.as_ref().unwrap_or(archive).to_string()
    }

    /// Sends the file, which is compressed with gzip in the archive.
    pub(super) async fn send(&self, packed: &[u8]) -> Result<Response, ApiError> {
        let mut packed = held(packed.to_vec())?;
        if let Some(bar) = self.bar.clone() {
            packed = add_bar(packed, bar).await?;
        }
        let accepts_gzip = accepts_gzip(self.headers);
        let length = packed.len();
        let mut response = Response::new(if accepts_gzip {
            Body::from(packed)
        } else {
            streamed(GzDecoder::new(packed.reader()))
        });
        let (content_type, headers) = (content_type(self.path), response.headers_mut());
        if accepts_gzip {
            headers.insert(CONTENT_ENCODING, HeaderValue::from_static("gzip"));
            headers.insert(CONTENT_LENGTH, HeaderValue::from(length));
        }
        headers.insert(CONTENT_TYPE, HeaderValue::from_static(content_type));
        if content_type.starts_with("font/") {
            // Browsers load fonts for an isolated page as if it were on another host.
            let everyone = HeaderValue::from_static("*");
            headers.insert(ACCESS_CONTROL_ALLOW_ORIGIN, everyone);
        }
        Ok(self.cached(response))
    }

    /// Says how long browsers may keep the file, and whether other caches may.
    fn cached(&self, mut response: Response) -> Response {
        let headers = response.headers_mut();
        // It stands for both forms of the file.
        set_header(headers, ETAG, &format!("W/\"{}\"", self.etag()));
        if self.path.starts_with(STATIC_FILES) {
            let lasting = match self.access {
                // A cache in front of the nodes must ask each time, because the documentation can be removed or hidden.
                ReadAccess::Public => "public, max-age=31536000, s-maxage=0, immutable",
                ReadAccess::Authenticated => "private, max-age=31536000, immutable",
            };
            headers.insert(CACHE_CONTROL, HeaderValue::from_static(lasting));
        } else {
            // The documentation can be replaced or removed.
            revalidated(self.access, headers);
        }
        headers.append(VARY, HeaderValue::from_static("accept-encoding"));
        response
    }
}

/// Returns the page with the bar, if it gets one.
async fn add_bar(page: Bytes, bar: String) -> Result<Bytes, ApiError> {
    // On a thread of its own, a large page does not delay other requests.
    spawn_blocking(move || match with_bar(&page, &bar) {
        Ok(Some(page)) => held(page),
        Ok(None) => Ok(page),
        Err(fault) => Err(ApiError::broken("cannot read this page", fault)),
    })
    .await?
}

/// Reads a file while it is sent, because it can be very large.
fn streamed(mut file: impl Read + Send + 'static) -> Body {
    let pieces = iter::from_fn(move || {
        let mut piece = Vec::new();
        match file.by_ref().take(PIECE_BYTES).read_to_end(&mut piece) {
            Ok(0) => None,
            Ok(_) => Some(Ok(Bytes::from(piece))),
            Err(error) => Some(Err(error)),
        }
    });
    Body::from_stream(stream::iter(pieces))
}

/// Browsers run scripts and apply styles only with the right type.
fn content_type(path: &str) -> &'static str {
    let extension = path.rsplit_once('.').map_or("", |(_, extension)| extension);
    match extension {
        "html" => "text/html; charset=utf-8",
        "js" => "text/javascript; charset=utf-8",
        "css" => "text/css; charset=utf-8",
        "txt" | "md" => "text/plain; charset=utf-8",
        "json" => "application/json",
        "woff2" => "font/woff2",
        "woff" => "font/woff",
        "ttf" => "font/ttf",
        _ => image_type(path).unwrap_or("application/octet-stream"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_browsers_keep_scripts_after_documentation_is_removed() {
        let lasting = |access| {
            let file = WantedFile {
                path: "static.files/main-1a2b.js",
                stored: StoredArchive { checksum: Checksum([0; 32]), bytes: 1, object: None },
                bar: None,
                headers: &HeaderMap::new(),
                access,
            };
            let response = file.cached(Response::new(Body::empty()));
            let lasting = response.headers()[CACHE_CONTROL].to_str();
            lasting.expect("it is text").to_owned()
        };
        assert!(lasting(ReadAccess::Public).contains("s-maxage=0"));
        assert!(lasting(ReadAccess::Authenticated).contains("private"));
    }
}
