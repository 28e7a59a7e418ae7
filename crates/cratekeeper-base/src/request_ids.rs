//! The headers in which a node names the ID of a request.

use http::{HeaderMap, HeaderName};

pub const REQUEST_ID: HeaderName = HeaderName::from_static("x-request-id");
/// One of the few headers that cargo prints when a request failed.
pub const REQUEST_ID_FOR_CARGO: HeaderName = HeaderName::from_static("x-amz-request-id");

/// A proxy may replace the first header. Some stores of files send both, too, but their IDs have another form.
pub fn is_answer_of_a_node(headers: &HeaderMap) -> bool {
    let is_ours = |id: &[u8]| id.len() == 32 && id.iter().all(u8::is_ascii_hexdigit);
    headers.contains_key(REQUEST_ID)
        && headers.get(REQUEST_ID_FOR_CARGO).is_some_and(|it| is_ours(it.as_bytes()))
}
