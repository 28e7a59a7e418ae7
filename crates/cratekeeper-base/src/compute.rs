//! Runs requests that allocate much, two at a time, which limits their memory.

use tokio::runtime::{Handle, RuntimeFlavor};
use tokio::task::JoinError;

use crate::blocking::{BlockingPool, spawn_blocking};

static COMPUTING: BlockingPool = BlockingPool::new(2);

/// Waits for a permit. Once the work has begun, it continues even if the caller stops waiting.
pub async fn compute<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, JoinError> {
    // The nodes of a simulation share a process, and must not wait for each other.
    if Handle::current().runtime_flavor() != RuntimeFlavor::MultiThread {
        return spawn_blocking(work).await;
    }
    COMPUTING.run(work).await
}
