//! Runs requests that allocate much on the same two threads. The allocator keeps memory for each thread, and tokio's pool can have hundreds.

use std::sync::LazyLock;

use tokio::runtime::{Builder, Handle, Runtime, RuntimeFlavor};
use tokio::sync::Semaphore;
use tokio::task::JoinError;

use crate::blocking::spawn_blocking;

const THREADS: usize = 2;

static TURNS: Semaphore = Semaphore::const_new(THREADS);
/// Only its threads for blocking work are used. They end when they are idle, which frees their memory.
static POOL: LazyLock<Option<Runtime>> = LazyLock::new(|| {
    let mut builder = Builder::new_current_thread();
    builder.max_blocking_threads(THREADS).thread_name("compute");
    builder.build().ok()
});

/// Waits for a free thread. Once the work has begun, it continues even if the caller stops waiting.
pub async fn compute<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, JoinError> {
    let runtime = Handle::current();
    // A simulation has only one thread.
    if runtime.runtime_flavor() != RuntimeFlavor::MultiThread {
        return spawn_blocking(work).await;
    }

    let turn = TURNS.acquire().await;
    let task = {
        let _pool = POOL.as_ref().map(Runtime::enter);
        spawn_blocking(move || {
            let _turn = turn;
            // The pool has neither timers nor sockets.
            let _caller = runtime.enter();
            work()
        })
    };
    task.await
}

#[cfg(test)]
mod tests {
    use std::collections::HashSet;
    use std::thread;
    use std::time::Duration;

    use futures::future::try_join_all;

    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn all_work_runs_on_the_threads_of_the_pool() {
        let name = || thread::current().name().map(str::to_owned);
        let names = try_join_all((0..50).map(|_| compute(name))).await.unwrap();

        let distinct: HashSet<_> = names.into_iter().collect();
        assert_eq!(distinct, HashSet::from([Some("compute".to_owned())]));
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn work_can_use_the_timers_of_its_caller() {
        let wait = || Handle::current().block_on(tokio::time::sleep(Duration::from_millis(1)));
        assert!(compute(wait).await.is_ok());
    }
}
