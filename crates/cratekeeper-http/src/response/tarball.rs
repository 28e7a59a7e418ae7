//! The headers of a response that contains a tarball.

use bytes::Bytes;
use cratekeeper_domain::Checksum;
use cratekeeper_domain::page_address::encode;
use http::header::{CONTENT_DISPOSITION, CONTENT_TYPE, ETAG};
use http::{HeaderValue, Response};
use http_body_util::Full;

use super::file::etag_of;
use super::{HEADERS_CAPACITY, set_header};

/// Returns what [`super::file::FileResponse`] answers to a plain request for a tarball.
pub(crate) fn whole_tarball(checksum: Checksum, bytes: Bytes) -> Response<Full<Bytes>> {
    let mut response = Response::new(Full::new(bytes));
    response.headers_mut().reserve(HEADERS_CAPACITY);
    set_header(response.headers_mut(), ETAG, &etag_of(checksum));
    response
}

/// Adds the type and the name, if the response has content. Never sets `content-encoding: gzip`, because curl would decompress the file, and its
/// checksum would not match.
pub(crate) fn name_tarball<B>(response: &mut Response<B>, file_name: &str) {
    if !response.status().is_success() {
        return;
    }
    let headers = response.headers_mut();
    headers.insert(CONTENT_TYPE, HeaderValue::from_static("application/gzip"));
    // Without this header, browsers save every tarball as `download`.
    headers.insert(CONTENT_DISPOSITION, disposition(file_name));
}

/// Returns the header with which browsers save a file under this name. Plain files can have quotes and any Unicode in theirs.
pub fn disposition(file_name: &str) -> HeaderValue {
    let is_plain = |letter: char| letter.is_ascii_graphic() && !matches!(letter, '"' | '\\' | '%');
    let text = if file_name.chars().all(is_plain) {
        ["attachment; filename=\"", file_name, "\""].concat()
    } else {
        let encoded = encode(file_name).replace('@', "%40");
        format!("attachment; filename*=UTF-8''{encoded}")
    };
    HeaderValue::try_from(text).unwrap_or(HeaderValue::from_static("attachment"))
}
