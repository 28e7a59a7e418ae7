//! A value that is expensive to read, and that many requests share. In a large registry, they get a slightly older one instead of waiting.

use std::sync::{Arc, Weak};
use std::time::Duration;

use futures::future::BoxFuture;
use parking_lot::Mutex;
use tokio::task::JoinError;
use tokio::time::{Instant, timeout};

use crate::patience::patience;

/// If a refresh took longer, requests do not wait for the next one.
const SLOW: Duration = Duration::from_millis(50);

/// When a value is refreshed, and how long requests wait for that.
#[derive(Debug, Clone, Copy)]
pub struct Freshness {
    /// Age at which a value is refreshed even without a new revision. Up to twice this age, requests get a slow value without waiting.
    pub fresh_for: Duration,
    /// Maximum age of a value that requests get if the refresh fails or is late.
    pub usable_for: Duration,
    /// Maximum time from the beginning of a refresh until requests stop waiting for it.
    pub wait: Duration,
    /// A slow value lasts this many times as long as its refresh took, which limits the share of a core that refreshing needs.
    pub pause_factor: u32,
}

impl Freshness {
    /// For a value that is never used after this age, and whose callers wait for the next one.
    pub const fn lasting(fresh_for: Duration) -> Freshness {
        Freshness { fresh_for, usable_for: fresh_for, wait: Duration::MAX, pause_factor: 0 }
    }
}

/// What a request gets that does not wait indefinitely.
#[derive(Debug, PartialEq, Eq)]
pub enum Reading<T> {
    Fresh(Arc<T>),
    /// The refresh has failed or is late, so this is an older value.
    Stale(Arc<T>),
    /// Nothing is known yet. Never show this as an empty value.
    Pending,
}

impl<T> Reading<T> {
    pub fn value(self) -> Option<Arc<T>> {
        match self {
            Reading::Fresh(value) | Reading::Stale(value) => Some(value),
            Reading::Pending => None,
        }
    }

    pub fn is_stale(&self) -> bool {
        matches!(self, Reading::Stale(_))
    }
}

/// Only one refresh runs at a time, and it continues even if its caller stops waiting. One that is not needed is never polled.
pub struct Latest<T> {
    freshness: Freshness,
    /// Held during a refresh.
    turn: Arc<tokio::sync::Mutex<()>>,
    state: Arc<Mutex<State<T>>>,
}

struct State<T> {
    entry: Option<Entry<T>>,
    /// The refresh owns this time, so it is gone even after a panic.
    refreshing_since: Weak<Instant>,
}

struct Entry<T> {
    value: Arc<T>,
    revision: u64,
    read_at: Instant,
    took: Duration,
}

impl<T: Send + Sync + 'static> Latest<T> {
    pub fn new(freshness: Freshness) -> Latest<T> {
        let state = State { entry: None, refreshing_since: Weak::new() };
        Latest { freshness, turn: Arc::default(), state: Arc::new(Mutex::new(state)) }
    }

    /// Waits for a fresh value that includes `revision`. Revisions must only grow.
    pub async fn current<E: From<JoinError> + Send + 'static>(
        &self,
        revision: u64,
        refresh: BoxFuture<'static, Result<T, E>>,
    ) -> Result<Arc<T>, E> {
        let turn = Arc::clone(&self.turn).lock_owned().await;
        if let Some(value) = self.value_if(|it| self.includes(it, revision)) {
            return Ok(value);
        }

        let since = Arc::new(Instant::now());
        let state = Arc::clone(&self.state);
        state.lock().refreshing_since = Arc::downgrade(&since);
        tokio::spawn(async move {
            let _turn = turn;
            let value = Arc::new(refresh.await?);
            state.lock().entry = Some(Entry {
                value: Arc::clone(&value),
                revision,
                read_at: Instant::now(),
                took: since.elapsed(),
            });
            Ok::<_, E>(value)
        })
        .await?
    }

    /// Like [`Latest::current`], but returns an older value if the refresh is slow or fails. The refresh must log its own error.
    pub async fn get<E: From<JoinError> + Send + 'static>(
        &self,
        revision: u64,
        refresh: BoxFuture<'static, Result<T, E>>,
    ) -> Reading<T> {
        let Freshness { fresh_for, usable_for, .. } = self.freshness;
        if let Some(value) =
            self.value_if(|it| self.includes(it, revision) || self.pauses_after(it))
        {
            return Reading::Fresh(value);
        }

        let stand_in = self.value_if(|it| it.took > SLOW && it.age() / 2 < fresh_for);
        let wait = if stand_in.is_some() { Duration::ZERO } else { self.remaining_wait() };
        if let Ok(Ok(value)) = timeout(wait, self.current(revision, refresh)).await {
            return Reading::Fresh(value);
        }

        match self.value_if(|it| it.age() < usable_for) {
            Some(value) if stand_in.is_some() => Reading::Fresh(value),
            Some(value) => Reading::Stale(value),
            None => Reading::Pending,
        }
    }

    /// Like [`Latest::get`], but also waits for a slow value. Every older value is stale, and is returned however old it is.
    pub async fn exact<E: From<JoinError> + Send + 'static>(
        &self,
        revision: u64,
        refresh: BoxFuture<'static, Result<T, E>>,
    ) -> Reading<T> {
        match timeout(self.remaining_wait(), self.current(revision, refresh)).await {
            Ok(Ok(value)) => Reading::Fresh(value),
            _ => self.last().map_or(Reading::Pending, Reading::Stale),
        }
    }

    /// Returns the value that was read last, however old.
    pub fn last(&self) -> Option<Arc<T>> {
        self.value_if(|_| true)
    }

    fn includes(&self, entry: &Entry<T>, revision: u64) -> bool {
        revision <= entry.revision && entry.age() < self.freshness.fresh_for
    }

    fn pauses_after(&self, entry: &Entry<T>) -> bool {
        let pause = entry.took * self.freshness.pause_factor;
        entry.took > SLOW && entry.age() < pause.min(self.freshness.fresh_for)
    }

    fn remaining_wait(&self) -> Duration {
        let waited = self.state.lock().refreshing_since.upgrade().map(|since| since.elapsed());
        patience(self.freshness.wait.saturating_sub(waited.unwrap_or_default()))
    }

    fn value_if(&self, fits: impl Fn(&Entry<T>) -> bool) -> Option<Arc<T>> {
        self.state.lock().entry.as_ref().filter(|it| fits(it)).map(|it| Arc::clone(&it.value))
    }
}

impl<T> Entry<T> {
    fn age(&self) -> Duration {
        self.read_at.elapsed()
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::sleep;

    use super::*;
    use crate::with_patience;

    const FRESHNESS: Freshness = Freshness {
        fresh_for: Duration::from_secs(60),
        usable_for: Duration::from_secs(600),
        wait: Duration::from_secs(2),
        pause_factor: 10,
    };

    /// Asks for the value after so many changes, which is their number.
    async fn ask(latest: &Latest<u64>, changes: u64, takes: Duration) -> Option<u64> {
        let read = async move {
            sleep(takes).await;
            std::io::Result::Ok(changes)
        };
        latest.get(changes, Box::pin(read)).await.value().map(|it| *it)
    }

    #[tokio::test(start_paused = true)]
    async fn a_fast_value_includes_every_change() {
        let latest = Latest::new(FRESHNESS);
        for changes in [1, 2, 3] {
            assert_eq!(ask(&latest, changes, SLOW / 2).await, Some(changes));
        }
        assert_eq!(ask(&latest, 2, SLOW / 2).await, Some(3));
    }

    #[tokio::test(start_paused = true)]
    async fn only_the_first_request_waits_for_a_slow_value() {
        let (latest, takes) = (Latest::new(FRESHNESS), 2 * FRESHNESS.wait);
        assert_eq!(ask(&latest, 1, takes).await, None);
        let before = Instant::now();
        assert_eq!(ask(&latest, 1, takes).await, None);
        assert!(before.elapsed() < SLOW);
        sleep(FRESHNESS.fresh_for).await;
        let before = Instant::now();
        assert_eq!(ask(&latest, 2, takes).await, Some(1));
        assert!(before.elapsed() < SLOW);
        sleep(2 * takes).await;
        assert_eq!(ask(&latest, 3, takes).await, Some(2));
        sleep(FRESHNESS.usable_for).await;
        assert_eq!(ask(&latest, 3, takes).await, None);
    }

    #[tokio::test(start_paused = true)]
    async fn a_visitor_who_returns_later_gets_the_current_value() {
        let latest = Latest::new(FRESHNESS);
        assert_eq!(ask(&latest, 1, 2 * SLOW).await, Some(1));
        sleep(2 * FRESHNESS.fresh_for).await;
        assert_eq!(ask(&latest, 2, 2 * SLOW).await, Some(2));
    }

    #[tokio::test(start_paused = true)]
    async fn requests_still_wait_after_a_refresh_has_panicked() {
        let latest = Latest::new(FRESHNESS);
        let panicking = Box::pin(async { panic!("planted") });
        assert_eq!(latest.get::<JoinError>(1, panicking).await, Reading::Pending);
        sleep(FRESHNESS.wait).await;
        assert_eq!(ask(&latest, 1, SLOW / 2).await, Some(1));
    }

    #[tokio::test(start_paused = true)]
    async fn a_refresh_continues_after_the_deadline_of_its_request() {
        let latest = Latest::new(FRESHNESS);
        assert_eq!(with_patience(2 * SLOW, ask(&latest, 1, 4 * SLOW)).await, None);
        sleep(4 * SLOW).await;
        assert_eq!(latest.last(), Some(Arc::new(1)));
    }

    #[tokio::test(start_paused = true)]
    async fn after_a_failure_the_old_value_is_marked() {
        let latest = Latest::new(FRESHNESS);
        assert_eq!(ask(&latest, 1, SLOW / 2).await, Some(1));
        let failing = async { Err(std::io::Error::other("not now")) };
        assert_eq!(latest.get(2, Box::pin(failing)).await, Reading::Stale(Arc::new(1)));
    }
}
