//! Runs work that reads many packages on another thread, so that it delays no other request.

use cratekeeper_base::compute;
use cratekeeper_base::spawn_blocking;
use tokio::sync::Semaphore;

use crate::error::ApiError;
use crate::limits::SEARCHES_MAX;

static SEARCHES: Semaphore = Semaphore::const_new(SEARCHES_MAX);

/// Runs such work. Only a few such calls run at the same time.
pub async fn read_blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, ApiError> + Send + 'static,
) -> Result<T, ApiError> {
    let turn = SEARCHES.acquire().await;
    let searching = spawn_blocking(move || {
        // Held until the search is finished, even if the client has disconnected.
        let _turn = turn;
        work()
    });
    let found = searching.await;
    found.map_err(|fault| ApiError::broken("the search failed", fault))?
}

/// Runs work that allocates much, such as parsing or auditing a list of contents.
pub(crate) async fn compute_answer<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, ApiError> + Send + 'static,
) -> Result<T, ApiError> {
    let computed = compute(work).await;
    computed.map_err(|fault| ApiError::broken("cannot compute the answer", fault))?
}

pub fn not_prepared() -> ApiError {
    ApiError::unavailable("search is being prepared on this node; try again in a moment")
}
