//! Reads the media types that a client accepts.

use http::HeaderMap;
use http::header::ACCEPT;

/// Returns whether one of the `Accept` headers contains this media type, or this part of one. Browsers name `text/html`.
pub fn accepts(headers: &HeaderMap, media_type: &str) -> bool {
    let mut lists = headers.get_all(ACCEPT).iter().filter_map(|value| value.to_str().ok());
    lists.any(|list| list.contains(media_type))
}
