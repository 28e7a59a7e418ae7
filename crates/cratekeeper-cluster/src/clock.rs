//! Time as events record it, and the clocks of the other nodes.

use std::collections::{BTreeMap, BTreeSet};

pub(crate) use cratekeeper_base::now_ms;
use cratekeeper_state::clock::{differ, millis};
use parking_lot::Mutex;
use tokio::time::Instant;

/// How far a clock is ahead of the time of a quorum. 0 within the tolerance.
pub(crate) fn offset_seconds(clock_ms: u64, agreed_ms: u64) -> i64 {
    if differ(clock_ms, agreed_ms) {
        clock_ms.wrapping_sub(agreed_ms).cast_signed() / 1000
    } else {
        0
    }
}

/// The clocks of the other nodes, as they reported them to this one. In between, each advances with the monotonic clock of this node, which
/// never jumps.
#[derive(Debug, Default)]
pub(crate) struct Clocks(Mutex<BTreeMap<u64, Report>>);

#[derive(Debug, Clone, Copy)]
struct Report {
    time_ms: u64,
    at: Instant,
}

impl Clocks {
    pub(crate) fn hear(&self, node: u64, time_ms: u64) {
        let at = Instant::now();
        self.0.lock().insert(node, Report { time_ms, at });
    }

    /// Lets the time of a quorum stand for each voter until it reports. Otherwise, a new leader with a slow clock would revive expired tokens.
    pub(crate) fn hear_quorum(&self, voters: &BTreeSet<u64>, time_ms: u64) {
        for voter in voters {
            self.hear(*voter, time_ms);
        }
    }

    /// Returns what the clock of `node` shows now.
    pub(crate) fn read(&self, node: u64) -> Option<u64> {
        let Report { time_ms, at } = *self.0.lock().get(&node)?;
        Some(time_ms.saturating_add(millis(at.elapsed())))
    }

    /// Returns the latest time that a quorum of the voters has reached. A clock that is wrong cannot change it. `None` until a quorum
    /// has reported. `own_ms` is the clock of this node, `me`.
    pub(crate) fn agreed(&self, me: u64, own_ms: u64, voters: &BTreeSet<u64>) -> Option<u64> {
        let clock = |voter: &u64| {
            if *voter == me { Some(own_ms) } else { self.read(*voter) }
        };
        let mut times: Vec<u64> = voters.iter().filter_map(clock).collect();
        times.sort_unstable_by(|one, other| other.cmp(one));
        times.get(voters.len() / 2).copied()
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use tokio::time::advance;

    use super::*;

    const NOW: u64 = 1_000_000;

    fn agreed(own_ms: u64, others: &[u64], voters: u64) -> Option<u64> {
        let clocks = Clocks::default();
        for (node, time_ms) in (2..).zip(others) {
            clocks.hear(node, *time_ms);
        }
        clocks.agreed(1, own_ms, &(1..=voters).collect())
    }

    #[tokio::test(start_paused = true)]
    async fn one_wrong_clock_never_changes_the_time_of_a_quorum() {
        for wrong in [0, NOW - 60_000, NOW + 60_000, u64::MAX] {
            assert_eq!(agreed(wrong, &[NOW, NOW], 3), Some(NOW));
            assert_eq!(agreed(NOW, &[wrong, NOW], 3), Some(NOW));
        }
        assert_eq!(agreed(NOW, &[], 1), Some(NOW), "a single node is right");
        // Without a quorum that agrees, no event is dated in the future.
        assert_eq!(agreed(NOW + 60_000, &[NOW], 3), Some(NOW));
        assert_eq!(agreed(NOW, &[NOW + 60_000], 2), Some(NOW));
        assert_eq!(agreed(NOW, &[], 3), None, "no quorum has reported yet");
    }

    #[tokio::test(start_paused = true)]
    async fn a_new_leader_continues_the_time_of_the_quorum() {
        let (clocks, voters) = (Clocks::default(), BTreeSet::from([1, 2, 3]));
        // This report is from an earlier term.
        clocks.hear(3, 0);
        clocks.hear_quorum(&voters, NOW);
        assert_eq!(clocks.agreed(1, 0, &voters), Some(NOW));

        clocks.hear(3, 0);
        assert_eq!(clocks.agreed(1, 0, &voters), Some(0), "two clocks are a quorum");
    }

    #[tokio::test(start_paused = true)]
    async fn reported_clocks_advance() {
        let clocks = Clocks::default();
        clocks.hear(2, NOW);
        advance(Duration::from_secs(30)).await;
        assert_eq!(clocks.read(2), Some(NOW + 30_000));
        assert!(differ(NOW, NOW + 30_000) && !differ(NOW, NOW + 10_000));
    }
}
