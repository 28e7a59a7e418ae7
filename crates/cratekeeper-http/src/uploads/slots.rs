//! Limits how many uploads are received, validated or stored at the same time, and with them the use of disk, memory and processors.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::OwnedSemaphorePermit;
use tokio::time::{Instant, timeout};

use super::Uploads;
use crate::error::ApiError;
use crate::limits::PUBLISH_WAIT_MAX;

/// The permit for one upload. It is held until the file is in the store.
pub(crate) struct Slot {
    _permit: OwnedSemaphorePermit,
    /// Time from the end of the body to the answer.
    pub(crate) answer_within: Duration,
}

impl Uploads {
    /// Waits for a slot. The wait is subtracted from `time_max`: cargo may have sent a small body already, and then its timeout
    /// includes the wait.
    pub(crate) async fn slot(&self, time_max: Duration) -> Result<Slot, ApiError> {
        let started = Instant::now();
        let wait_max = PUBLISH_WAIT_MAX.min(time_max / 2);
        match timeout(wait_max, Arc::clone(&self.slots).acquire_owned()).await {
            Ok(Ok(permit)) => Ok(Slot {
                _permit: permit,
                answer_within: time_max.saturating_sub(started.elapsed()),
            }),
            Ok(Err(_)) | Err(_) => Err(ApiError::unavailable(
                "this node is busy with other uploads. Nothing was published; try again in a moment",
            )),
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::sleep;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn the_publish_deadline_includes_the_wait_for_a_slot() {
        const DEADLINE: Duration = Duration::from_secs(25);
        let uploads = Uploads::new(1);
        let first = uploads.slot(DEADLINE).await.expect("a free slot");
        assert_eq!(first.answer_within, DEADLINE);
        let waited = Duration::from_secs(8);
        let release = async {
            sleep(waited).await;
            drop(first);
        };
        let (second, ()) = tokio::join!(uploads.slot(DEADLINE), release);
        let second = second.expect("a slot after 8 s");
        assert!(second.answer_within <= DEADLINE - waited);

        let started = Instant::now();
        let short = Duration::from_secs(4);
        assert!(uploads.slot(short).await.is_err(), "there is no third slot");
        assert!(started.elapsed() < short, "cargo is answered in time");
    }
}
