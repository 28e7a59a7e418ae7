//! How pages get the results of background work, and how long they wait for them.

use std::time::Duration;

use axum::extract::Request;
use axum::middleware::Next;
use axum::response::Response;
use cratekeeper_base::{Freshness, Latest, with_patience};
use cratekeeper_faults::has_patient_pages;
use cratekeeper_http::error::ApiError;
use futures::TryFutureExt;
use futures::future::BoxFuture;

/// Time for which a page waits for all background work together.
const PAGE_PATIENCE: Duration = Duration::from_millis(200);

/// Gives each page its deadline. Forms have none, because they act on what they read.
pub(crate) async fn limit_waits(request: Request, next: Next) -> Response {
    if !request.method().is_safe() || has_patient_pages() {
        return next.run(request).await;
    }
    with_patience(PAGE_PATIENCE, next.run(request)).await
}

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
