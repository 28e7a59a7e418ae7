//! Time limits that count only the time in which this process runs. While its machine is paused, it can neither ask other nodes nor hear them.

use std::pin::pin;
use std::time::Duration;

use tokio::time::{Instant, timeout};

/// Interval in which a wait checks how much time has passed. A gap of more than two intervals means that the process has not run.
const INTERVAL: Duration = Duration::from_millis(50);

/// Returns the output of `future`, or `None` after the process has run for `limit`.
pub(crate) async fn timeout_while_running<F: Future>(
    limit: Duration,
    future: F,
) -> Option<F::Output> {
    let mut future = pin!(future);
    let mut left = limit;

    loop {
        let began = Instant::now();
        if let Ok(output) = timeout(left.min(INTERVAL), &mut future).await {
            return Some(output);
        }

        left = left.saturating_sub(began.elapsed().min(2 * INTERVAL));
        if left.is_zero() {
            return None;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::future::pending;

    use tokio::time::{advance, sleep};

    use super::*;

    const LIMIT: Duration = Duration::from_secs(1);

    #[tokio::test(start_paused = true)]
    async fn a_running_process_waits_exactly_for_the_limit() {
        let began = Instant::now();

        assert_eq!(timeout_while_running(LIMIT, pending::<()>()).await, None);
        assert_eq!(began.elapsed(), LIMIT);
    }

    #[tokio::test(start_paused = true)]
    async fn a_pause_of_the_process_does_not_use_up_the_limit() {
        let answer_after_a_pause = async {
            advance(10 * LIMIT).await;
            sleep(LIMIT / 2).await;
            "an answer"
        };

        let answer = timeout_while_running(LIMIT, answer_after_a_pause).await;
        assert_eq!(answer, Some("an answer"));
    }
}
