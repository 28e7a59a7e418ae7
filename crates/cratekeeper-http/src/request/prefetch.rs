//! Recognizes the downloads of the CLI. `prefetch` promises that the store has a file, and checks want to know that, so no cache may answer them.

use cratekeeper_mirror::public::ReadFrom;
use cratekeeper_store::Memory;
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

pub(crate) fn memory_for(headers: &HeaderMap) -> Memory {
    match read_from(headers) {
        ReadFrom::Cache => Memory::Used,
        ReadFrom::Store => Memory::Bypassed,
    }
}
