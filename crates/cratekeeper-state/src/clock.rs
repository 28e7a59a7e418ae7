//! The time of a quorum. Verdicts depend on it, so that one wrong clock changes none.

use std::time::Duration;

use cratekeeper_base::now_ms;
use parking_lot::Mutex;
use tokio::time::Instant;

/// Clocks that differ by less count as equal. Reports from other nodes can be late by a few seconds.
pub const TOLERANCE: Duration = Duration::from_secs(10);
/// A node that has not learned the time of a quorum for this long uses its own clock.
const AGREED_FOR: Duration = Duration::from_secs(60);

pub fn differ(one_ms: u64, other_ms: u64) -> bool {
    millis(TOLERANCE) < one_ms.abs_diff(other_ms)
}

/// The time of a quorum, as this node last learned it. It advances with the monotonic clock.
#[derive(Debug, Default)]
pub struct QuorumClock(Mutex<Option<Reading>>);

#[derive(Debug, Clone, Copy)]
struct Reading {
    time_ms: u64,
    at: Instant,
    is_estimate: bool,
}

impl Reading {
    fn now_ms(self) -> Option<u64> {
        let age = self.at.elapsed();
        (age < AGREED_FOR).then(|| self.time_ms.saturating_add(millis(age)))
    }
}

impl QuorumClock {
    pub fn set(&self, time_ms: Option<u64>) {
        let at = Instant::now();
        *self.0.lock() = time_ms.map(|time_ms| Reading { time_ms, at, is_estimate: false });
    }

    /// Takes over before the time from a leader expires. An estimate can jump with the clock of this node, so it never counts as agreed.
    pub fn set_estimate(&self, time_ms: u64) {
        let mut reading = self.0.lock();
        if reading.is_none_or(|it| it.is_estimate || AGREED_FOR / 2 <= it.at.elapsed()) {
            *reading = Some(Reading { time_ms, at: Instant::now(), is_estimate: true });
        }
    }

    pub fn agreed_ms(&self) -> Option<u64> {
        let reading = *self.0.lock();
        reading.filter(|it| !it.is_estimate)?.now_ms()
    }

    /// Returns the time of this node, unless it differs from that of a quorum.
    pub fn now_ms(&self) -> u64 {
        let own_ms = now_ms();
        let reading = *self.0.lock();
        let other = reading.and_then(Reading::now_ms).filter(|other| differ(own_ms, *other));
        other.unwrap_or(own_ms)
    }
}

pub fn millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use tokio::time::advance;

    use super::*;

    const NOW: u64 = 1_000_000;

    #[tokio::test(start_paused = true)]
    async fn an_estimate_never_replaces_a_recent_time_or_counts_as_agreed() {
        let clock = QuorumClock::default();
        clock.set(Some(NOW));
        clock.set_estimate(2 * NOW);
        assert_eq!((clock.now_ms(), clock.agreed_ms()), (NOW, Some(NOW)));

        advance(AGREED_FOR / 2).await;
        clock.set_estimate(2 * NOW);
        assert_eq!((clock.now_ms(), clock.agreed_ms()), (2 * NOW, None));
    }
}
