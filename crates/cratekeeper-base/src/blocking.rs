//! Runs blocking work so that it does not delay the runtime. A simulation runs it on the runtime, where everything happens in a fixed order.

use std::any::Any;
use std::marker::PhantomData;
use std::pin::Pin;
use std::task::{Context, Poll};

use tokio::runtime::{Handle, RuntimeFlavor};
use tokio::sync::Semaphore;
use tokio::task::{JoinError, JoinHandle};

/// The message of every error that stands for a [`JoinError`]. The log has the place of the panic.
pub const TASK_PANICKED: &str = "an internal task failed";

type AnyOutput = Box<dyn Any + Send>;
type AnyWork = Box<dyn FnOnce() -> AnyOutput + Send>;

/// Work on another thread. Awaiting it returns its result, or an error if it has panicked. Dropping it lets the work continue.
#[derive(Debug)]
pub struct BlockingTask<T> {
    task: JoinHandle<AnyOutput>,
    output: PhantomData<fn() -> T>,
}

impl<T: 'static> Future for BlockingTask<T> {
    type Output = Result<T, JoinError>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        Pin::new(&mut self.task)
            .poll(context)
            .map_ok(|output| *output.downcast().expect("the work has returned a `T`"))
    }
}

/// Starts `work` on a separate thread.
///
/// Unlike tokio's function, this one boxes the closure and its result. Otherwise, each caller would compile its own copy of tokio's task code.
pub fn spawn_blocking<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> BlockingTask<T> {
    BlockingTask { task: spawn_any(Box::new(move || Box::new(work()))), output: PhantomData }
}

#[cfg(not(feature = "simulation"))]
#[expect(clippy::disallowed_methods, reason = "the one copy of the task code")]
fn spawn_any(work: AnyWork) -> JoinHandle<AnyOutput> {
    tokio::task::spawn_blocking(work)
}

#[cfg(feature = "simulation")]
fn spawn_any(work: AnyWork) -> JoinHandle<AnyOutput> {
    tokio::spawn(async move { work() })
}

/// Limits how many pieces of one kind of blocking work run at the same time. Work must not wait for other work of its own pool.
pub struct BlockingPool(Semaphore);

impl BlockingPool {
    pub const fn new(permits: usize) -> BlockingPool {
        BlockingPool(Semaphore::const_new(permits))
    }

    /// Waits for a permit, and runs `work` on a separate thread. The work keeps the permit until it ends, even if the caller stops waiting.
    pub async fn run<T: Send + 'static>(
        &'static self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, JoinError> {
        let permit = self.0.acquire().await;
        spawn_blocking(move || {
            let _permit = permit;
            work()
        })
        .await
    }
}

/// Runs work that blocks for a while on this thread. Another one takes over the other tasks of the runtime, if it has several threads.
pub fn run_in_place<T>(work: impl FnOnce() -> T) -> T {
    match Handle::try_current().map(|runtime| runtime.runtime_flavor()) {
        Ok(RuntimeFlavor::MultiThread) => tokio::task::block_in_place(work),
        Ok(_) | Err(_) => work(),
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;
    use std::time::Duration;

    use futures::FutureExt;

    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 1)]
    async fn other_tasks_continue_during_long_work() {
        let (sender, receiver) = mpsc::channel();
        let waiting = async move {
            // The only thread of the runtime blocks here.
            let wait = || receiver.recv_timeout(Duration::from_secs(30));
            tokio::spawn(async move { sender.send("done") });
            run_in_place(wait)
        };
        let received = tokio::spawn(waiting).await.expect("it does not panic");
        assert_eq!(received, Ok("done"));
    }

    #[tokio::test]
    async fn each_task_returns_its_own_result() {
        let text = spawn_blocking(|| "done".to_owned());
        let number = spawn_blocking(|| 7_u8);
        let boxed = spawn_blocking(|| Box::new(7_u8) as AnyOutput);

        assert_eq!(number.await.expect("it does not panic"), 7);
        assert_eq!(text.await.expect("it does not panic"), "done");
        assert!(boxed.await.expect("it does not panic").is::<u8>());
    }

    #[tokio::test]
    async fn a_panic_reaches_the_caller_as_an_error() {
        let failed = spawn_blocking(|| panic!("a defect")).await;

        let panic = failed.expect_err("it panics").into_panic();
        assert_eq!(panic.downcast_ref(), Some(&"a defect"));
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn abandoned_work_keeps_its_permit_until_it_ends() {
        static POOL: BlockingPool = BlockingPool::new(1);
        let (release, released) = mpsc::channel();

        assert!(POOL.run(move || released.recv()).now_or_never().is_none());
        assert_eq!(POOL.0.available_permits(), 0);

        release.send(()).expect("the work still waits");
        assert_eq!(POOL.run(|| 7).await.expect("it does not panic"), 7);
    }

    #[tokio::test]
    async fn work_continues_after_its_task_is_dropped() {
        let (release, released) = mpsc::channel();
        let (report, reported) = tokio::sync::oneshot::channel();
        let task = spawn_blocking(move || report.send(released.recv()));

        drop(task);
        release.send("done").expect("the work still waits");

        assert_eq!(reported.await, Ok(Ok("done")));
    }
}
