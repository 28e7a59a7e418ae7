//! Decides when this node saves its events in the blob storage, for `backup.events_in_bucket`.

use std::time::Duration;

use anyhow::{Context, ensure};
use cratekeeper_backup::EventSaver;
use cratekeeper_cluster::{Cluster, HistoryHead, LeaderTask, LeaderTurn};
use cratekeeper_store::Store;
use futures::future::BoxFuture;
use tokio::time::{Instant, timeout};

use super::refill_claim::provisional_history;
use super::store::current_owner;

/// Pause after a save or a failure. A change after the pause is saved within a second.
const SAVE_INTERVAL: Duration = Duration::from_secs(10);
/// How often a leader without new events checks that the manifest is still there.
const IDLE_INTERVAL: Duration = Duration::from_secs(15);
/// How often the leader reads all saved events again.
const VERIFY_INTERVAL: Duration = Duration::from_secs(6 * 60 * 60);
const LAST_SAVE_TIMEOUT: Duration = Duration::from_secs(5);

pub(super) struct EventSaving {
    cluster: Cluster,
    store: Store,
    /// The last event and the time of the last successful run.
    saved: Option<(u64, Instant)>,
    /// The end of a failed save. Repeating exactly that save writes the same segments, so retries need no further space.
    unfinished: Option<HistoryHead>,
    failing_since: Option<Instant>,
    /// Time of the oldest event that a failed save has left. The next leader finds the same time, if it can read the bucket.
    oldest_unsaved_ms: Option<u64>,
    verified_until: u64,
    verifying_since: Instant,
}

impl EventSaving {
    pub(super) fn new(cluster: Cluster, store: Store) -> EventSaving {
        metrics::counter!("cratekeeper_saved_events_failures_total").increment(0);
        EventSaving {
            cluster,
            store,
            saved: None,
            unfinished: None,
            failing_since: None,
            oldest_unsaved_ms: None,
            verified_until: 0,
            verifying_since: Instant::now(),
        }
    }

    async fn save(&mut self) -> anyhow::Result<EventSaver> {
        let head = self.cluster.history()?;
        self.must_own_store(&head).await?;
        let mut saver = EventSaver::open(&self.cluster, &self.store, &head.history).await?;
        self.oldest_unsaved_ms = saver.oldest_unsaved_ms(&head)?;

        if let Some(unfinished) = &self.unfinished {
            saver.save(unfinished).await?;
        }
        saver.save(self.unfinished.insert(head)).await?;
        (self.unfinished, self.oldest_unsaved_ms) = (None, None);
        Ok(saver)
    }

    async fn save_and_verify(&mut self) -> anyhow::Result<()> {
        let mut saver = Box::pin(self.save()).await?;

        // During a failure, someone may have emptied or replaced the bucket.
        if self.failing_since.is_some() || VERIFY_INTERVAL <= self.verifying_since.elapsed() {
            (self.verified_until, self.verifying_since) = (0, Instant::now());
        }
        self.verified_until = saver.verify(self.verified_until).await?;
        Ok(())
    }

    fn lag(&self) -> Duration {
        let now_ms = self.cluster.time_ms();
        let age_ms = self.oldest_unsaved_ms.map_or(0, |time_ms| now_ms.saturating_sub(time_ms));
        let age = Duration::from_millis(age_ms);
        self.failing_since.map_or(Duration::ZERO, |since| since.elapsed().max(age))
    }

    async fn must_own_store(&self, head: &HistoryHead) -> anyhow::Result<()> {
        let store = &self.store;
        let owner = current_owner(store)
            .await?
            .with_context(|| format!("{} has no file CLUSTER", store.name()))?;
        ensure!(
            provisional_history(&owner).is_none(),
            "{} was refilled, and this registry has not claimed it yet",
            store.name()
        );
        ensure!(
            self.cluster.lineage()?.owns(&owner),
            "{} belongs to another registry. If that one is permanently gone, write `{} {}` to the file CLUSTER there",
            store.name(),
            head.cluster,
            head.history
        );
        Ok(())
    }
}

impl LeaderTask for EventSaving {
    /// Needs no quorum: applied events are committed, and matter most when the other nodes are lost.
    fn time_ms(&self, cluster: &Cluster) -> Option<u64> {
        let saves = cluster.is_leader();
        let lag = if saves { self.lag().as_secs_f64() } else { 0.0 };
        metrics::gauge!("cratekeeper_saved_events_lag_seconds").set(lag);
        saves.then(|| cluster.time_ms())
    }

    fn run(&mut self, turn: LeaderTurn) -> BoxFuture<'_, Duration> {
        Box::pin(async move {
            if turn.is_first {
                *self = EventSaving::new(self.cluster.clone(), self.store.clone());
            }

            let sequence = *self.cluster.sequence().borrow();
            let unchanged = self.saved.filter(|(saved, _)| *saved == sequence);
            if unchanged.is_some_and(|(_, at)| at.elapsed() < IDLE_INTERVAL) {
                return Duration::ZERO;
            }

            let began = Instant::now();
            if let Err(error) = Box::pin(self.save_and_verify()).await {
                tracing::error!(error = %format!("{error:#}"), "cannot save events in the blob storage");
                metrics::counter!("cratekeeper_saved_events_failures_total").increment(1);
                self.failing_since.get_or_insert(began);
                return SAVE_INTERVAL;
            }
            (self.saved, self.failing_since) = (Some((sequence, began)), None);
            if unchanged.is_some() { Duration::ZERO } else { SAVE_INTERVAL }
        })
    }
}

/// Saves the last events before this node stops. Followers do it, too, because there may be no leader when all nodes stop together.
pub(super) async fn save_last_events(cluster: Cluster, store: Store) {
    let mut task = EventSaving::new(cluster, store);
    let saving = Box::pin(async {
        // The first attempt fails if another node saves at the same time.
        if task.save().await.is_err() {
            task.save().await?;
        }
        anyhow::Ok(())
    });
    if let Err(error) =
        timeout(LAST_SAVE_TIMEOUT, saving).await.map_err(anyhow::Error::new).flatten()
    {
        tracing::warn!(error = %format!("{error:#}"), "cannot save the last events in the blob storage");
    }
}
