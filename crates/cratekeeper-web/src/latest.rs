//! How pages use [`Latest`] for the values that are expensive to read.

use std::time::Duration;

use cratekeeper_base::{Freshness, Latest};
use cratekeeper_http::error::ApiError;
use futures::TryFutureExt;
use futures::future::BoxFuture;

pub(crate) fn for_pages<T: Send + Sync + 'static>() -> Latest<T> {
    Latest::new(Freshness {
        // A value also depends on downloads and on the time, so it is read again even without a change.
        fresh_for: Duration::from_secs(60),
        usable_for: Duration::from_secs(600),
        wait: Duration::from_secs(2),
        pause_factor: 10,
    })
}

/// Logs why a refresh has failed. The page only shows that something is missing.
pub(crate) fn logged<T: 'static>(
    refresh: impl Future<Output = Result<T, ApiError>> + Send + 'static,
) -> BoxFuture<'static, Result<T, ApiError>> {
    Box::pin(refresh.inspect_err(|error| {
        tracing::debug!(error = error.described(), "cannot read a part of the start page");
    }))
}
