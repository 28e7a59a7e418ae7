//! The tokio runtime of Raft and the peer service. Clients are served by another one, so that a flood of requests does not cause an
//! election. In a simulation, each node has only one runtime.

use std::future::Future;
use std::io;

#[cfg(not(feature = "simulation"))]
use tokio::runtime::Builder;
use tokio::runtime::Handle;
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

/// Handle of the runtime, which ends when this is dropped.
pub(crate) struct RaftThread {
    handle: Handle,
    stop: CancellationToken,
}

impl RaftThread {
    #[cfg(not(feature = "simulation"))]
    pub(crate) fn start() -> io::Result<RaftThread> {
        // A task often wakes one on another thread, which costs more than the task. But with a single thread, a long write to the state would
        // delay heartbeats.
        let processors = std::thread::available_parallelism().map_or(3, usize::from);
        let runtime = Builder::new_multi_thread()
            .worker_threads(processors.clamp(2, 3))
            .thread_name("raft")
            .enable_all()
            .build()?;
        let handle = runtime.handle().clone();
        let stop = CancellationToken::new();
        let stopped = stop.clone();
        // A runtime must not be dropped inside another one, so it runs and ends on its own thread.
        std::thread::Builder::new().name("raft-runtime".into()).spawn(move || {
            runtime.block_on(stopped.cancelled());
            runtime.shutdown_background();
        })?;
        Ok(RaftThread { handle, stop })
    }

    #[cfg(feature = "simulation")]
    pub(crate) fn start() -> io::Result<RaftThread> {
        Ok(RaftThread { handle: Handle::current(), stop: CancellationToken::new() })
    }

    pub(crate) fn spawn<F>(&self, future: F) -> JoinHandle<F::Output>
    where
        F: Future + Send + 'static,
        F::Output: Send + 'static,
    {
        self.handle.spawn(future)
    }
}

impl Drop for RaftThread {
    fn drop(&mut self) {
        self.stop.cancel();
    }
}
