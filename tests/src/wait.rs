//! Waits for a condition, with a deadline.

use std::time::{Duration, Instant};

use time::OffsetDateTime;

use crate::effort::prove_time;

const PAUSE_MIN: Duration = Duration::from_millis(40);
const PAUSE_MAX: Duration = Duration::from_millis(200);

/// Time limit for whatever must happen eventually. Only a test that hangs reaches it, however busy the machine is.
pub const WAIT_TIMEOUT: Duration = Duration::from_secs(120);

/// Time limit for a reaction that periodic work would also bring, at the earliest after a minute. A longer wait would hide that it is missing.
pub const BEFORE_FALLBACK: Duration = Duration::from_secs(30);

/// Polls `probe` until it returns a value. Panics and names `what` after [`WAIT_TIMEOUT`].
pub async fn wait_for<T>(what: &str, probe: impl AsyncFnMut() -> Option<T>) -> T {
    wait_for_within(what, WAIT_TIMEOUT, probe).await
}

/// Polls `holds` until it returns true. Panics and names `what` after [`WAIT_TIMEOUT`].
pub async fn wait_until(what: &str, holds: impl AsyncFnMut() -> bool) {
    wait_until_within(what, WAIT_TIMEOUT, holds).await;
}

/// Like [`wait_for`], for a test that is about the time limit itself.
pub async fn wait_for_within<T>(
    what: &str,
    limit: Duration,
    mut probe: impl AsyncFnMut() -> Option<T>,
) -> T {
    let began = Instant::now();
    loop {
        let probed = Instant::now();
        if let Some(value) = probe().await {
            return value;
        }
        assert!(began.elapsed() < limit, "not within {limit:?}: {what}");
        tokio::time::sleep(pause(probed.elapsed())).await;
    }
}

/// Tests share few processors, and a probe such as all metrics is expensive. So slow probes run less often, except in
/// `scripts/prove`, which measures times.
fn pause(probe: Duration) -> Duration {
    match prove_time() {
        None => (4 * probe).clamp(PAUSE_MIN, PAUSE_MAX),
        Some(_) => PAUSE_MIN,
    }
}

/// Like [`wait_until`], for a test that is about the time limit itself.
pub async fn wait_until_within(what: &str, limit: Duration, mut holds: impl AsyncFnMut() -> bool) {
    wait_for_within(what, limit, async || holds().await.then_some(())).await;
}

/// Waits for the next day if this one ends soon, in UTC. A test that expects something to have happened "today" calls this first.
pub async fn avoid_midnight() {
    wait_until_within("a new day", 2 * WAIT_TIMEOUT, async || {
        let now = OffsetDateTime::now_utc();
        now.date() == (now + WAIT_TIMEOUT).date()
    })
    .await;
}
