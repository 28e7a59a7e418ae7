//! Decides when an upstream may receive the next request: not during an outage, except for probes, and not before the end of a 429.

use std::time::{Duration, SystemTime};

use time::OffsetDateTime;
use time::format_description::well_known::Rfc2822;
use tokio::time::Instant;
use url::Url;

use crate::meaning::Resource;

/// Time between two requests during an outage.
pub(crate) const PROBE_INTERVAL: Duration = Duration::from_secs(5);
/// Consecutive failures that start an outage.
const FAILURES_MAX: u32 = 5;
/// Maximum pause that an upstream can ask for.
const THROTTLE_MAX: Duration = Duration::from_secs(60 * 60);
/// Minimum pause after a 429. ECR Public allows one pull in this time, and sends no `Retry-After`.
const THROTTLE_MIN: Duration = Duration::from_secs(1);
/// Without `Retry-After`, the pause doubles up to this. Maven Central's FAQ about 429 asks tools to back off.
const BACKOFF_MAX: Duration = Duration::from_secs(2 * 60);

/// State of the connection to one upstream, as this node sees it.
#[derive(Debug, Clone, Default)]
pub struct Health {
    /// Time of the last usable answer since the node started.
    pub last_contact: Option<SystemTime>,
    /// Requests without a usable answer since then. Those that end during a pause do not count.
    pub failures: u32,
    not_before: Option<Instant>,
    /// The first URLs that have failed since the last usable answer.
    failed: Vec<Url>,
    /// From a 429 until the next usable answer.
    backoff: Option<Backoff>,
    /// Whether the last 429 was for the metadata of an image. Docker Hub limits only that (docker/hub-feedback#2093).
    pub(crate) spares_layers: bool,
}

#[derive(Debug, Clone)]
struct Backoff {
    pause: Duration,
    /// Waiting requests start one by one. Together, they would exceed the limit again.
    next_turn: Instant,
}

impl Health {
    /// Returns how long no request may be sent. Zero means that one may be sent now.
    pub fn pause(&self) -> Duration {
        self.pause_at(Instant::now())
    }

    /// Returns whether so many requests have failed that only single probes are sent.
    pub fn is_outage(&self) -> bool {
        self.failures >= FAILURES_MAX
    }

    /// Returns whether the current pause does not apply to requests for this resource.
    pub(crate) fn spares(&self, resource: Resource) -> bool {
        resource == Resource::File && self.spares_layers && !self.is_outage()
    }

    pub(crate) fn pause_at(&self, now: Instant) -> Duration {
        let not_before = self.not_before.unwrap_or(now);
        not_before.saturating_duration_since(now)
    }

    /// Allows a request, or returns how long to wait. During an outage it allows one probe per [`PROBE_INTERVAL`].
    pub(crate) fn admit(&mut self, now: Instant) -> Result<(), Duration> {
        let pause = self.pause_at(now);
        if !pause.is_zero() {
            return Err(pause);
        }
        if self.failures >= FAILURES_MAX {
            self.not_before = Some(now + PROBE_INTERVAL);
        } else if let Some(backoff) = &mut self.backoff {
            if now < backoff.next_turn {
                return Err(backoff.next_turn - now);
            }
            backoff.next_turn = now + THROTTLE_MIN;
            backoff.pause = BACKOFF_MAX.min(2 * backoff.pause);
        }
        Ok(())
    }

    /// Records a usable answer. It ends an outage, but not the pause after a 429, which an earlier request may not shorten.
    pub(crate) fn note_answer(&mut self) {
        if self.failures >= FAILURES_MAX {
            self.not_before = None;
        }
        self.backoff = None;
        self.note_contact();
    }

    fn note_contact(&mut self) {
        self.failures = 0;
        self.failed.clear();
        self.last_contact = Some(SystemTime::now());
    }

    /// Like [`Health::note_failure`], but one URL that keeps failing does not start an outage.
    pub(crate) fn note_failure_of(&mut self, url: &Url, now: Instant) {
        if self.failures < FAILURES_MAX && self.pause_at(now).is_zero() {
            if self.failed.contains(url) {
                return;
            }
            self.failed.push(url.clone());
        }
        self.note_failure(now);
    }

    /// Records a request without a usable answer.
    pub(crate) fn note_failure(&mut self, now: Instant) {
        if !self.pause_at(now).is_zero() {
            return;
        }
        self.failures = self.failures.saturating_add(1);
        if self.failures >= FAILURES_MAX {
            self.not_before = Some(now + PROBE_INTERVAL);
        }
    }

    /// Records a 429 and returns how long no request may be sent. `wanted` is the upstream's `Retry-After`.
    pub(crate) fn note_throttling(&mut self, now: Instant, wanted: Option<Duration>) -> Duration {
        let backoff = self.backoff.get_or_insert(Backoff { pause: THROTTLE_MIN, next_turn: now });
        let pause = wanted.unwrap_or(backoff.pause).clamp(THROTTLE_MIN, THROTTLE_MAX);
        self.not_before = self.not_before.max(Some(now + pause));
        self.note_contact();
        self.pause_at(now)
    }
}

/// Reads the header `Retry-After`: seconds or a date.
pub fn retry_after(value: &str, now: OffsetDateTime) -> Option<Duration> {
    let value = value.trim();
    if let Ok(seconds) = value.parse() {
        return Some(Duration::from_secs(seconds));
    }
    let date = OffsetDateTime::parse(value, &Rfc2822).ok()?;
    // Both are full seconds, rounded down. So the pause is never too short.
    let seconds = (date - now.replace_nanosecond(0).ok()?).whole_seconds();
    Some(Duration::from_secs(u64::try_from(seconds).unwrap_or(0)))
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    #[test]
    fn an_outage_allows_one_probe_per_interval() {
        let now = Instant::now();
        let mut health = Health::default();
        for _ in 1..FAILURES_MAX {
            health.note_failure(now);
            assert_eq!(health.admit(now), Ok(()));
        }
        health.note_failure(now);
        assert_eq!(health.admit(now), Err(PROBE_INTERVAL));

        let later = now + PROBE_INTERVAL;
        assert_eq!(health.admit(later), Ok(()));
        assert_eq!(health.admit(later + SECOND), Err(PROBE_INTERVAL - SECOND));
        health.note_failure(later + 2 * SECOND);
        assert_eq!(health.admit(later + PROBE_INTERVAL), Ok(()));
        health.note_answer();
        assert_eq!(health.admit(later + PROBE_INTERVAL), Ok(()));
        assert_eq!(health.admit(later + PROBE_INTERVAL), Ok(()));
        assert!(health.last_contact.is_some());
    }

    #[test]
    fn nothing_shortens_the_pause_after_a_429() {
        let now = Instant::now();
        let mut health = Health::default();
        assert_eq!(health.note_throttling(now, Some(60 * SECOND)), 60 * SECOND);
        for _ in 0..=FAILURES_MAX {
            health.note_failure(now);
        }
        health.note_answer();
        assert_eq!(health.note_throttling(now, None), 60 * SECOND);
        assert_eq!(health.admit(now + 59 * SECOND), Err(SECOND));
        assert_eq!(health.admit(now + 60 * SECOND), Ok(()));
        let forever = Some(Duration::from_secs(u64::MAX));
        assert_eq!(health.note_throttling(now, forever), THROTTLE_MAX);
    }

    #[test]
    fn pauses_grow_until_the_upstream_answers() {
        let (mut now, mut health) = (Instant::now(), Health::default());
        for seconds in [1, 2, 4, 8, 16, 32, 64, 120, 120] {
            // Requests that were sent together count once.
            health.note_throttling(now, None);
            assert_eq!(health.note_throttling(now, None), seconds * SECOND);
            now += seconds * SECOND;
            assert_eq!(health.admit(now), Ok(()));
            assert_eq!(health.admit(now), Err(SECOND));
        }
        health.note_answer();
        assert_eq!(health.admit(now), Ok(()));
        assert_eq!(health.note_throttling(now, None), SECOND);
    }

    #[test]
    fn retry_after_has_seconds_or_a_date() {
        let now = OffsetDateTime::from_unix_timestamp(784_111_777).unwrap();
        assert_eq!(retry_after(" 120 ", now), Some(120 * SECOND));
        assert_eq!(retry_after("Sun, 06 Nov 1994 08:50:07 GMT", now), Some(30 * SECOND));
        assert_eq!(retry_after("Sun, 06 Nov 1994 08:00:00 GMT", now), Some(Duration::ZERO));
        assert_eq!(retry_after("soon", now), None);
        assert_eq!(retry_after("-1", now), None);
    }
}
