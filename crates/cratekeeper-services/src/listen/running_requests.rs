//! Tracks the requests that have no answer yet, so that a node can finish them before it is removed from its cluster.

use parking_lot::Mutex;
use tokio_util::task::TaskTracker;
use tokio_util::task::task_tracker::TaskTrackerToken;

#[derive(Default)]
pub struct RunningRequests(Mutex<TaskTracker>);

impl RunningRequests {
    /// Counts a request until the result is dropped.
    pub fn begin(&self) -> TaskTrackerToken {
        self.0.lock().token()
    }

    /// Waits for the requests that are running now. Later ones do not count, because some clients may never stop sending them.
    pub async fn answered(&self) {
        let running = {
            let mut current = self.0.lock();
            let running = std::mem::take(&mut *current);
            // If this wait is abandoned, the next one must still include these requests.
            let (earlier, token) = (running.clone(), current.token());
            tokio::spawn(async move {
                earlier.wait().await;
                drop(token);
            });
            running
        };
        running.close();
        running.wait().await;
    }
}
