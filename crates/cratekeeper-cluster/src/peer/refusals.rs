//! Logs refused connections and the reason. The same node and reason are logged once a minute, because nodes keep retrying. What a
//! restart can cause, too, is logged only if it lasts.

use std::collections::HashMap;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

const LOG_INTERVAL: Duration = Duration::from_secs(60);
/// Longer than a node needs to start or stop, and than the DNS of Kubernetes caches an old address (30 seconds).
const LASTING_AFTER: Duration = Duration::from_secs(45);
/// Nodes retry more often than this. After a longer pause, the fault was gone.
const RETRY_PAUSE_MAX: Duration = Duration::from_secs(15);
/// When this many refusals are known, all are forgotten and may be logged again.
const KNOWN_MAX: usize = 256;

#[derive(Debug, Default)]
pub(super) struct Refusals {
    logged: Mutex<HashMap<(String, String), Instant>>,
    /// Refusals that are logged only if they last: when each was seen first and last.
    seen: Mutex<HashMap<(String, String), (Instant, Instant)>>,
}

impl Refusals {
    /// `why` continues "the other node …".
    pub(super) fn log(&self, node: &str, why: &str) {
        if self.must_be_logged(node, why) {
            tracing::warn!(node, "refused a connection between nodes: the other node {why}");
        }
    }

    /// Like `log`, for a call on an accepted connection.
    pub(super) fn log_call(&self, refusal: &str) {
        if self.must_be_logged("", refusal) {
            tracing::warn!(refusal, "refused a call from a peer");
        }
    }

    /// Like `log`, for a refusal that is normal while a node starts, stops or moves to another address.
    pub(super) fn log_if_lasting(&self, node: &str, why: &str) {
        if self.has_lasted(node, why) {
            self.log(node, why);
        } else {
            tracing::debug!(node, "a connection failed: the other node {why}");
        }
    }

    fn has_lasted(&self, node: &str, why: &str) -> bool {
        let now = Instant::now();
        let mut seen = self.seen.lock();
        seen.retain(|_, (_, last)| now.duration_since(*last) <= RETRY_PAUSE_MAX);
        if seen.len() >= KNOWN_MAX {
            seen.clear();
        }
        let key = (node.to_owned(), why.to_owned());
        let (first, last) = seen.entry(key).or_insert((now, now));
        *last = now;
        now.duration_since(*first) >= LASTING_AFTER
    }

    fn must_be_logged(&self, node: &str, why: &str) -> bool {
        let now = Instant::now();
        let mut logged = self.logged.lock();
        if logged.len() >= KNOWN_MAX {
            logged.clear();
        }
        let last = logged.insert((node.to_owned(), why.to_owned()), now);
        if let Some(last) = last
            && now.duration_since(last) < LOG_INTERVAL
        {
            logged.insert((node.to_owned(), why.to_owned()), last);
            return false;
        }
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn the_same_refusal_is_logged_once_a_minute() {
        let refusals = Refusals::default();
        assert!(refusals.must_be_logged("a", "is late"));
        assert!(!refusals.must_be_logged("a", "is late"));
        assert!(refusals.must_be_logged("b", "is late"));
        assert!(refusals.must_be_logged("a", "is another"));
        tokio::time::advance(LOG_INTERVAL).await;
        assert!(refusals.must_be_logged("a", "is late"));
    }

    #[tokio::test(start_paused = true)]
    async fn a_refusal_lasts_only_if_it_repeats_without_a_long_pause() {
        let refusals = Refusals::default();
        for _ in 0..LASTING_AFTER.as_secs() {
            assert!(!refusals.has_lasted("a", "closes"));
            tokio::time::advance(Duration::from_secs(1)).await;
        }
        assert!(refusals.has_lasted("a", "closes"));
        assert!(!refusals.has_lasted("b", "closes"));
        tokio::time::advance(RETRY_PAUSE_MAX * 2).await;
        assert!(!refusals.has_lasted("a", "closes"));
    }
}
