//! Keeps the state of the cluster for the header, so that no page waits for other nodes or for the location of the backups.

use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;

use cratekeeper_backup::BackupStatusCache;
use cratekeeper_http::error::ApiError;
use cratekeeper_pages::{ClusterPage, ClusterState};
use cratekeeper_services::app::App;
use cratekeeper_services::tasks::{Task, keep_running};
use parking_lot::Mutex;
use tokio::time::{Instant, sleep};

use super::cluster::inspect;

const PAUSE: Duration = Duration::from_secs(5);
/// An older state is unknown. One slow check does not take so long.
const VALID_FOR: Duration = Duration::from_secs(15);

/// Begins to watch when an administrator opens the first page. So nodes whose pages no one uses send no requests for this.
pub(crate) struct ClusterWatch {
    backups: Arc<BackupStatusCache>,
    task: OnceLock<Task>,
    /// With the time at which its check began.
    last: Mutex<Option<(Instant, ClusterState)>>,
}

impl ClusterWatch {
    pub(crate) fn new(backups: Arc<BackupStatusCache>) -> ClusterWatch {
        ClusterWatch { backups, task: OnceLock::new(), last: Mutex::default() }
    }

    /// Returns the state without waiting, unless it is unknown or old.
    pub(crate) fn state(self: &Arc<Self>, app: &Arc<App>) -> Option<ClusterState> {
        self.task.get_or_init(|| {
            let node = Arc::downgrade(app);
            keep_running("cluster_page", self, move |this| this.watch(node.clone()))
        });
        if !app.cluster.has_quorum() {
            return Some(ClusterState::without_majority());
        }
        self.recent()
    }

    fn recent(&self) -> Option<ClusterState> {
        let (begun, state) = self.last.lock().clone()?;
        (begun.elapsed() < VALID_FOR).then_some(state)
    }

    /// Finds out the state now, and keeps it for other pages.
    pub(super) async fn look(&self, app: &App) -> Result<(ClusterPage, ClusterState), ApiError> {
        let begun = Instant::now();
        let page = inspect(app, &self.backups).await?;
        let state = page.state(app.cluster.time_ms());
        self.keep(begun, state.clone());
        Ok((page, state))
    }

    /// A slow check must not replace the result of a later one.
    fn keep(&self, begun: Instant, state: ClusterState) {
        let mut last = self.last.lock();
        if last.as_ref().is_none_or(|(other, _)| *other <= begun) {
            *last = Some((begun, state));
        }
    }

    /// Runs until the node has stopped.
    async fn watch(self: Arc<Self>, node: Weak<App>) {
        while let Some(app) = node.upgrade() {
            if self.look(&app).await.is_err() {
                *self.last.lock() = None;
            }
            drop(app);
            sleep(PAUSE).await;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn an_old_state_is_unknown() {
        let watch = ClusterWatch::new(Arc::default());
        assert_eq!(watch.recent(), None);
        let earlier = Instant::now();
        tokio::time::advance(PAUSE).await;
        watch.keep(Instant::now(), ClusterState::without_majority());
        watch.keep(earlier, ClusterState::Healthy);
        assert_eq!(watch.recent(), Some(ClusterState::without_majority()));
        tokio::time::advance(VALID_FOR).await;
        assert_eq!(watch.recent(), None);
    }
}
