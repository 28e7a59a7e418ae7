//! Limits how many requests of one kind an upstream gets at a time. Index files and tarballs have separate limits. Otherwise, many slow
//! downloads would delay all index files, as if the upstream did not answer.

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::timeout;

/// With HTTP/2, all requests to a host share one connection, which usually carries 100 or more of them. hyper queues the others.
pub(crate) const INDEX_FILES_MAX: usize = 128;
/// Fewer, because a host can send both kinds, and downloads must not occupy its whole connection.
pub(crate) const TARBALLS_MAX: usize = 64;
/// Maximum number of requests that wait for a slot.
pub(crate) const WAITING_MAX: usize = 1_000;
/// Time without a response after which a request counts as waiting.
const SILENCE_MAX: Duration = Duration::from_secs(10);

pub(crate) struct Slots {
    /// Permits for active requests.
    active: Arc<Semaphore>,
    /// Permits for active and waiting requests.
    accepted: Arc<Semaphore>,
}

/// Counts a request as active until it is dropped.
pub(crate) struct Slot {
    _accepted: OwnedSemaphorePermit,
    active: Option<OwnedSemaphorePermit>,
}

impl Slot {
    /// Waits for a response. If it is late, others can use the slot until it begins. Otherwise, requests that hang since an outage would
    /// block all new ones for minutes.
    pub(crate) async fn wait_for<T>(&mut self, response: impl Future<Output = T>) -> T {
        let mut response = pin!(response);
        if let Ok(prompt) = timeout(SILENCE_MAX, &mut response).await {
            return prompt;
        }

        let semaphore = self.active.take().map(|it| Arc::clone(it.semaphore()));
        let late = response.await;
        if let Some(semaphore) = semaphore {
            self.active = semaphore.acquire_owned().await.ok();
        }
        late
    }
}

impl Slots {
    pub(crate) fn new(active_max: usize) -> Slots {
        Slots {
            active: Arc::new(Semaphore::new(active_max)),
            accepted: Arc::new(Semaphore::new(active_max + WAITING_MAX)),
        }
    }

    /// Waits until another request may start. Returns `None` if too many are already waiting.
    pub(crate) async fn take(&self) -> Option<Slot> {
        Some(Slot {
            _accepted: Arc::clone(&self.accepted).try_acquire_owned().ok()?,
            active: Arc::clone(&self.active).acquire_owned().await.ok(),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn requests_at_a_time_are_limited() {
        let slots = Slots::new(2);
        let first = slots.take().await;
        let _second = slots.take().await.unwrap();
        let mut waiting: Vec<_> = (0..WAITING_MAX).map(|_| Box::pin(slots.take())).collect();
        for request in &mut waiting {
            assert!(futures::poll!(request).is_pending());
        }
        assert!(slots.take().await.is_none());
        drop(first);
        assert!(waiting.remove(0).await.is_some());
    }

    #[tokio::test(start_paused = true)]
    async fn a_silent_request_lends_its_slot_until_it_is_answered() {
        let slots = Slots::new(1);
        let mut silent = slots.take().await.unwrap();
        let response = silent.wait_for(tokio::time::sleep(3 * SILENCE_MAX));
        let other = async { timeout(2 * SILENCE_MAX, slots.take()).await.is_ok() };

        assert!(tokio::join!(response, other).1);
        assert!(futures::poll!(pin!(slots.take())).is_pending());
    }
}
