//! Recognizes the downloads of `prefetch`. It promises that the store has a file, so the disk cache must not answer them.

use cratekeeper_mirror::public::ReadFrom;
use http::header::USER_AGENT;
use http::{HeaderMap, HeaderValue};

/// `prefetch` cannot ask for the store with `Cache-Control: no-cache`, because Maven always sends this.
pub(crate) fn read_from(headers: &HeaderMap) -> ReadFrom {
    let agent = headers.get(USER_AGENT).map(HeaderValue::as_bytes);
    // Another mirror adds its contact after a space.
    if agent.is_some_and(|it| it.starts_with(b"cratekeeper/") && !it.contains(&b' ')) {
        ReadFrom::Store
    } else {
        ReadFrom::Cache
    }
}
