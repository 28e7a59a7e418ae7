//! Runs work that reads many packages on another thread, so that it delays no other request.

use std::sync::Arc;

use cratekeeper_base::BlockingPool;
use cratekeeper_services::app::App;
use futures::future::BoxFuture;

use crate::error::ApiError;
use crate::limits::SEARCHES_MAX;

/// The pool that handlers and pages share for such work.
static SEARCHES: BlockingPool = BlockingPool::new(SEARCHES_MAX);

/// Calls [`App::read`] with that pool. The fixed error type lets `work` use `?` without an annotation.
pub fn read_blocking<T: Send + 'static>(
    app: &Arc<App>,
    work: impl FnOnce(&App) -> Result<T, ApiError> + Send + 'static,
) -> BoxFuture<'static, Result<T, ApiError>> {
    app.read(&SEARCHES, work)
}

pub fn not_prepared() -> ApiError {
    ApiError::unavailable("search is being prepared on this node; try again in a moment")
}
