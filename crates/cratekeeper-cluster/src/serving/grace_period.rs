//! The time for which a node may serve reads without a quorum. It runs from the last confirmation, also across restarts.

use std::time::Duration;

use cratekeeper_state::clock::{TOLERANCE, millis};
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use super::signals::Moment;

/// A node may have served for this long after its last save, so each restart costs at least as much.
pub(crate) const SAVE_INTERVAL: Duration = Duration::from_secs(5);

/// A confirmation, which allows reads until its age reaches the limit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct GracePeriod {
    /// The quorum's time at the confirmation.
    confirmed_ms: u64,
    /// Age of the confirmation at `measured`.
    used: Duration,
    measured: Moment,
}

/// A grace period as it is stored.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(crate) struct SavedGracePeriod {
    confirmed_ms: u64,
    used_ms: u64,
    /// By the clock of this node.
    saved_ms: u64,
}

impl GracePeriod {
    /// `quorum_ms` is the quorum's time at `now`.
    pub(super) fn new(asked: Instant, quorum_ms: u64, now: Moment) -> GracePeriod {
        let used = now.monotonic.duration_since(asked);
        GracePeriod { confirmed_ms: quorum_ms.saturating_sub(millis(used)), used, measured: now }
    }

    /// Returns `None` after the limit.
    pub(super) fn left(&self, limit: Duration, now: Moment) -> Option<Duration> {
        limit.checked_sub(self.age(now))
    }

    /// Returns what the quorum's clocks would show now.
    pub(super) fn quorum_ms(&self, now: Moment) -> u64 {
        self.confirmed_ms.saturating_add(millis(self.age(now)))
    }

    fn age(&self, now: Moment) -> Duration {
        self.used + now.since(self.measured)
    }

    pub(crate) fn save(&self, now: Moment) -> SavedGracePeriod {
        let used_ms = millis(self.age(now));
        SavedGracePeriod { confirmed_ms: self.confirmed_ms, used_ms, saved_ms: now.wall_ms }
    }

    /// Returns `None` if the clock was set back, because the downtime is then unknown.
    pub(crate) fn restore(saved: SavedGracePeriod, now: Moment) -> Option<GracePeriod> {
        if saved.saved_ms.saturating_sub(now.wall_ms) > millis(TOLERANCE) {
            return None;
        }

        let unsaved = Duration::from_millis(now.wall_ms.saturating_sub(saved.saved_ms));
        let used = Duration::from_millis(saved.used_ms) + unsaved.max(SAVE_INTERVAL);
        Some(GracePeriod { confirmed_ms: saved.confirmed_ms, used, measured: now })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LIMIT: Duration = Duration::from_secs(100);

    /// Returns a confirmation that was requested at 0 s, and a function that advances both clocks by seconds.
    fn confirmed() -> (GracePeriod, impl Fn(u64, i64) -> Moment) {
        let asked = Instant::now();
        let after = move |monotonic: u64, wall: i64| Moment {
            monotonic: asked + Duration::from_secs(monotonic),
            wall_ms: 5_000_000_u64.saturating_add_signed(wall * 1000),
        };
        (GracePeriod::new(asked, 9_001_000, after(1, 1)), after)
    }

    #[test]
    fn the_clock_that_has_advanced_more_ends_the_limit() {
        let (period, after) = confirmed();
        let cases = [(30, 30, Some(70)), (30, -900, Some(70)), (101, 0, None), (2, 101, None)];
        for (monotonic, wall, seconds) in cases {
            let left = period.left(LIMIT, after(monotonic, wall));
            assert_eq!(left, seconds.map(Duration::from_secs), "{monotonic} {wall}");
        }
    }

    #[test]
    fn a_restart_never_extends_the_limit() {
        let (period, after) = confirmed();
        let saved = period.save(after(30, 30));
        for (wall, seconds) in
            [(60, Some(40)), (31, Some(65)), (25, Some(65)), (19, None), (101, None)]
        {
            let now = after(0, wall);
            let left = GracePeriod::restore(saved, now).and_then(|it| it.left(LIMIT, now));
            assert_eq!(left, seconds.map(Duration::from_secs), "{wall}");
        }
    }

    #[test]
    fn the_time_of_the_quorum_continues_after_a_restart() {
        let (period, after) = confirmed();
        let restored = GracePeriod::restore(period.save(after(30, 30)), after(0, 60)).unwrap();
        assert_eq!(restored.quorum_ms(after(10, -900)), 9_070_000);
    }
}
