//! Keeps long work on one thread. Otherwise, its steps would wander over hundreds of threads, which all keep memory, and would displace downloads.

use anyhow::bail;
use cratekeeper_base::spawn_blocking;
use futures::future::BoxFuture;
use tokio::runtime::{Handle, RuntimeFlavor};
use tokio::sync::oneshot;

/// The work may block. If the caller stops waiting, it ends at its next `await`.
pub(crate) async fn on_own_thread<T: Send + 'static>(
    work: BoxFuture<'static, anyhow::Result<T>>,
) -> anyhow::Result<T> {
    let runtime = Handle::current();
    // A simulation has only one thread.
    if runtime.runtime_flavor() != RuntimeFlavor::MultiThread {
        return work.await;
    }

    let (_waiting, abandoned) = oneshot::channel::<()>();
    let working = async move {
        tokio::select! {
            biased;
            _ = abandoned => bail!("the node is stopping"),
            result = work => result,
        }
    };
    spawn_blocking(move || runtime.block_on(working)).await?
}
