//! One deadline for all waits of a request for background work. After it, the request uses what is known so far, and the work continues.

use std::time::Duration;

use tokio::time::Instant;

/// Even after the deadline, quick work gets this long. Otherwise, one slow part of a page would hide all later ones.
const WAIT_MIN: Duration = Duration::from_millis(50);

tokio::task_local! {
    static DEADLINE: Instant;
}

/// Runs a request whose waits share `total`. Tasks that it spawns have no deadline.
pub fn with_patience<F: Future>(total: Duration, request: F) -> impl Future<Output = F::Output> {
    DEADLINE.scope(Instant::now() + total, request)
}

/// Returns how long to wait for background work: `limit`, or less within [`with_patience`].
pub fn patience(limit: Duration) -> Duration {
    DEADLINE
        .try_with(|deadline| deadline.saturating_duration_since(Instant::now()))
        .map_or(limit, |remaining| limit.min(remaining.max(WAIT_MIN)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn waits_share_a_deadline_that_spawned_work_ignores() {
        let (total, limit) = (4 * WAIT_MIN, 40 * WAIT_MIN);
        let request = async {
            assert_eq!(patience(limit), total);
            tokio::time::advance(total).await;
            assert_eq!(patience(limit), WAIT_MIN);
            assert_eq!(patience(Duration::ZERO), Duration::ZERO);
            tokio::spawn(async move { patience(limit) }).await.unwrap()
        };
        assert_eq!(with_patience(total, request).await, limit);
    }
}
