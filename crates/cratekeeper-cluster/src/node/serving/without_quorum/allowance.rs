//! How much of its limit a node has used since its last confirmation, also across restarts.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use crate::clock::{TOLERANCE, millis, now_ms};

/// A node may have served for this long after its last save, so each restart costs at least as much.
pub(super) const SAVE_INTERVAL: Duration = Duration::from_secs(5);

/// Both clocks of this node. The monotonic one stands still on a suspended machine, and the time of day can be set back.
#[derive(Debug, Clone, Copy)]
pub(super) struct Moment {
    monotonic: Instant,
    wall_ms: u64,
}

impl Moment {
    pub(super) fn now() -> Moment {
        Moment { monotonic: Instant::now(), wall_ms: now_ms() }
    }

    fn since(self, earlier: Moment) -> Duration {
        let wall = Duration::from_millis(self.wall_ms.saturating_sub(earlier.wall_ms));
        self.monotonic.duration_since(earlier.monotonic).max(wall)
    }
}

/// A confirmation, which allows reads until its age reaches the limit.
#[derive(Debug, Clone, Copy)]
pub(super) struct Allowance {
    /// The quorum's time at the confirmation.
    confirmed_ms: u64,
    /// Age of the confirmation at `measured`.
    used: Duration,
    measured: Moment,
}

/// An allowance as it is stored.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(super) struct SavedAllowance {
    confirmed_ms: u64,
    used_ms: u64,
    /// By the clock of this node.
    saved_ms: u64,
}

impl Allowance {
    /// `quorum_ms` is the quorum's time at `now`.
    pub(super) fn new(asked: Instant, quorum_ms: u64, now: Moment) -> Allowance {
        let used = now.monotonic.duration_since(asked);
        Allowance { confirmed_ms: quorum_ms.saturating_sub(millis(used)), used, measured: now }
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

    pub(super) fn save(&self, now: Moment) -> SavedAllowance {
        let used_ms = millis(self.age(now));
        SavedAllowance { confirmed_ms: self.confirmed_ms, used_ms, saved_ms: now.wall_ms }
    }

    /// Returns `None` if the clock was set back, because the downtime is then unknown.
    pub(super) fn restore(saved: SavedAllowance, now: Moment) -> Option<Allowance> {
        if saved.saved_ms.saturating_sub(now.wall_ms) > millis(TOLERANCE) {
            return None;
        }

        let unsaved = Duration::from_millis(now.wall_ms.saturating_sub(saved.saved_ms));
        let used = Duration::from_millis(saved.used_ms) + unsaved.max(SAVE_INTERVAL);
        Some(Allowance { confirmed_ms: saved.confirmed_ms, used, measured: now })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LIMIT: Duration = Duration::from_secs(100);

    /// Returns a confirmation that was requested at 0 s, and a function that advances both clocks by seconds.
    fn confirmed() -> (Allowance, impl Fn(u64, i64) -> Moment) {
        let asked = Instant::now();
        let after = move |monotonic: u64, wall: i64| Moment {
            monotonic: asked + Duration::from_secs(monotonic),
            wall_ms: 5_000_000_u64.saturating_add_signed(wall * 1000),
        };
        (Allowance::new(asked, 9_001_000, after(1, 1)), after)
    }

    #[test]
    fn the_clock_that_has_advanced_more_ends_the_limit() {
        let (allowance, after) = confirmed();
        let cases = [(30, 30, Some(70)), (30, -900, Some(70)), (101, 0, None), (2, 101, None)];
        for (monotonic, wall, seconds) in cases {
            let left = allowance.left(LIMIT, after(monotonic, wall));
            assert_eq!(left, seconds.map(Duration::from_secs), "{monotonic} {wall}");
        }
    }

    #[test]
    fn a_restart_never_extends_the_limit() {
        let (allowance, after) = confirmed();
        let saved = allowance.save(after(30, 30));
        for (wall, seconds) in
            [(60, Some(40)), (31, Some(65)), (25, Some(65)), (19, None), (101, None)]
        {
            let now = after(0, wall);
            let left = Allowance::restore(saved, now).and_then(|it| it.left(LIMIT, now));
            assert_eq!(left, seconds.map(Duration::from_secs), "{wall}");
        }
    }

    #[test]
    fn the_time_of_the_quorum_continues_after_a_restart() {
        let (allowance, after) = confirmed();
        let restored = Allowance::restore(allowance.save(after(30, 30)), after(0, 60)).unwrap();
        assert_eq!(restored.quorum_ms(after(10, -900)), 9_070_000);
    }
}
