//! Headers that make browsers save a file instead of opening it. Plain files can be anything, and none may run at the registry's address.

use http::header::{CONTENT_DISPOSITION, CONTENT_SECURITY_POLICY, CONTENT_TYPE};
use http::{HeaderMap, HeaderValue};

pub(crate) const BINARY: &str = "application/octet-stream";

/// Marks a response as a binary attachment in a sandbox. The envelope adds `nosniff` to every response.
///
/// It names no file. Clients take the name from the end of the URL, so no text of a stranger is in a header.
pub fn make_attachment(headers: &mut HeaderMap) {
    let policy = HeaderValue::from_static("sandbox; default-src 'none'");
    headers.insert(CONTENT_TYPE, HeaderValue::from_static(BINARY));
    headers.insert(CONTENT_DISPOSITION, HeaderValue::from_static("attachment"));
    headers.insert(CONTENT_SECURITY_POLICY, policy);
}
