//! Runs blocking work on a separate thread. In a simulation it runs immediately on the same thread, so that the order of events is fixed.

#[cfg(not(feature = "simulation"))]
pub(crate) use tokio::task::spawn_blocking;

#[cfg(feature = "simulation")]
pub(crate) fn spawn_blocking<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> tokio::task::JoinHandle<T> {
    tokio::spawn(async move { work() })
}
