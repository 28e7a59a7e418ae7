//! Runs long work that both blocks and awaits on a separate thread, so that it does not delay downloads.

use futures::future::BoxFuture;
use tokio::runtime::{Handle, RuntimeFlavor};
use tokio::sync::oneshot;
use tokio::task::JoinError;

use crate::blocking::spawn_blocking;

/// The work may block. If the caller stops waiting, it ends at its next `await`.
pub async fn on_own_thread<T: Send + 'static, E: From<JoinError> + Send + 'static>(
    work: BoxFuture<'static, Result<T, E>>,
) -> Result<T, E> {
    let runtime = Handle::current();
    // A simulation has only one thread.
    if runtime.runtime_flavor() != RuntimeFlavor::MultiThread {
        return work.await;
    }

    let (_waiting, abandoned) = oneshot::channel::<()>();
    let working = async move {
        tokio::select! {
            biased;
            _ = abandoned => None,
            result = work => Some(result),
        }
    };
    spawn_blocking(move || runtime.block_on(working)).await?.expect("the caller still waits")
}
