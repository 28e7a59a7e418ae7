//! Reads the version log into memory after the start, so that no client waits until the node has read all versions.

use std::sync::Arc;
use std::time::Duration;

use cratekeeper_base::spawn_blocking;
use cratekeeper_state::StorageError;
use tokio::time::sleep;

use crate::node::Node;

/// Size of the events that are read in one step. Clients that need the log wait for the step, and then read the rest themselves.
const STEP_BYTES: usize = 4 << 20;
/// Limits the speed, because requests need the disk and the processor at the same time.
const PAUSE: Duration = Duration::from_millis(50);
/// Time between two looks for new events.
const INTERVAL: Duration = Duration::from_secs(10);
const READY_CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Runs until the node stops.
pub(crate) async fn keep_current(node: Arc<Node>) {
    let mut pause = Duration::ZERO;
    loop {
        tokio::select! {
            () = node.stopping.cancelled() => return,
            () = sleep(pause) => {}
        }
        if !node.readiness().ready {
            pause = READY_CHECK_INTERVAL;
            continue;
        }
        let reading = node.clone();
        pause = match spawn_blocking(move || reading.read_version_log()).await {
            Ok(Ok(true)) => PAUSE,
            Ok(Ok(false)) => INTERVAL,
            // The next client that needs the log tries again, and gets the error.
            Ok(Err(error)) => {
                return tracing::error!(%error, "cannot read the version log");
            }
            Err(error) => {
                return tracing::error!(%error, "reading the version log ended unexpectedly");
            }
        };
    }
}

impl Node {
    /// Returns false if nothing is left to read.
    fn read_version_log(&self) -> Result<bool, StorageError> {
        let mut log = self.state.version_log.lock();
        log.catch_up_by(&self.state.live(), STEP_BYTES)
    }
}
