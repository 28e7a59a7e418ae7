//! Recognizes the downloads of the CLI. `prefetch` promises that the store has a public file, so the disk cache must not answer them.
//! Checks download crates, so memory must not answer those.

use cratekeeper_mirror::public::ReadFrom;
use cratekeeper_store::MemoryUse;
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

pub(crate) fn memory_for(headers: &HeaderMap) -> MemoryUse {
    match read_from(headers) {
        ReadFrom::Cache => MemoryUse::Allowed,
        ReadFrom::Store => MemoryUse::Bypassed,
    }
}
