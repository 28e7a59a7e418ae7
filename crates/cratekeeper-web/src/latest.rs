//! A value that is expensive to read, and that many requests share. In a large registry, they get a slightly older one instead of waiting.

use std::sync::Arc;
use std::time::Duration;

use cratekeeper_http::error::ApiError;
use parking_lot::Mutex;
use tokio::time::{Instant, timeout};

/// A value also depends on downloads and on the time, so it is read again even without a change.
const CURRENT_FOR: Duration = Duration::from_secs(60);
/// Maximum age of a slow value that requests get without waiting for the current one.
const STANDS_IN_FOR: Duration = Duration::from_secs(120);
/// Maximum age of a value that they get if the current one cannot be read in time.
const USABLE_FOR: Duration = Duration::from_secs(600);
/// If reading took longer, requests do not wait for the next time.
const SLOW: Duration = Duration::from_millis(50);
/// A slow value lasts this many times as long as it took, which limits the share of a core that reading needs.
const SLOW_LASTS: u32 = 10;
/// Maximum time from the beginning of a read until requests stop waiting for it.
const PATIENCE: Duration = Duration::from_secs(2);

pub(super) struct Latest<T> {
    /// Held while the value is read.
    turn: Arc<tokio::sync::Mutex<()>>,
    state: Arc<Mutex<State<T>>>,
}

pub(super) struct Recent<T> {
    pub(super) value: Arc<T>,
    /// True if reading has failed or takes too long, so that the value can be some minutes old.
    pub(super) is_outdated: bool,
}

struct State<T> {
    known: Option<Known<T>>,
    reading_since: Option<Instant>,
}

struct Known<T> {
    value: Arc<T>,
    changes: u64,
    read_at: Instant,
    took: Duration,
}

impl<T> Default for Latest<T> {
    fn default() -> Latest<T> {
        Latest {
            turn: Arc::default(),
            state: Arc::new(Mutex::new(State { known: None, reading_since: None })),
        }
    }
}

impl<T: Send + Sync + 'static> Latest<T> {
    /// Returns a value that includes so many changes. The number must only grow. `read` continues even if the caller gives up.
    async fn current(
        &self,
        changes: u64,
        read: impl Future<Output = Result<T, ApiError>> + Send + 'static,
    ) -> Result<Arc<T>, ApiError> {
        let turn = Arc::clone(&self.turn).lock_owned().await;
        if let Some(value) = self.known_if(|known| known.includes(changes)) {
            return Ok(value);
        }
        let (state, since) = (Arc::clone(&self.state), Instant::now());
        state.lock().reading_since = Some(since);
        let reading = tokio::spawn(async move {
            let _turn = turn;
            let value = read.await.map(Arc::new);
            let mut state = state.lock();
            state.reading_since = None;
            if let Ok(value) = &value {
                state.known = Some(Known {
                    value: Arc::clone(value),
                    changes,
                    read_at: Instant::now(),
                    took: since.elapsed(),
                });
            }
            value
        });
        let value = reading.await;
        value.map_err(|fault| ApiError::broken("cannot collect the data of this page", fault))?
    }

    /// Like [`Latest::current`], but returns an older value if reading is slow or fails. `None` if there is none.
    pub(super) async fn recent(
        &self,
        changes: u64,
        read: impl Future<Output = Result<T, ApiError>> + Send + 'static,
    ) -> Option<Recent<T>> {
        let recent = |value, is_outdated| Recent { value, is_outdated };
        if let Some(value) = self.known_if(|known| known.includes(changes) || known.lasts()) {
            return Some(recent(value, false));
        }
        let stand_in = self.known_if(Known::stands_in);
        let patience = if stand_in.is_some() { Duration::ZERO } else { self.patience() };
        match timeout(patience, self.current(changes, read)).await {
            Ok(Ok(value)) => return Some(recent(value, false)),
            Ok(Err(error)) => {
                let error = error.described();
                tracing::debug!(error, "cannot read a part of the start page");
            }
            Err(_) => {}
        }
        Some(recent(self.known_if(Known::is_usable)?, stand_in.is_none()))
    }

    /// Like [`Latest::recent`], but also waits for a slow value, and marks every older value as outdated.
    pub(super) async fn exact(
        &self,
        changes: u64,
        read: impl Future<Output = Result<T, ApiError>> + Send + 'static,
    ) -> Option<Recent<T>> {
        match timeout(self.patience(), self.current(changes, read)).await {
            Ok(Ok(value)) => Some(Recent { value, is_outdated: false }),
            _ => Some(Recent { value: self.last()?, is_outdated: true }),
        }
    }

    /// Returns the value that was read last, however old.
    pub(super) fn last(&self) -> Option<Arc<T>> {
        self.known_if(|_| true)
    }

    fn patience(&self) -> Duration {
        self.state.lock().reading_since.map_or(PATIENCE, |it| PATIENCE.saturating_sub(it.elapsed()))
    }

    fn known_if(&self, fits: impl Fn(&Known<T>) -> bool) -> Option<Arc<T>> {
        let state = self.state.lock();
        let known = state.known.as_ref().filter(|known| fits(known));
        known.map(|known| Arc::clone(&known.value))
    }
}

impl<T> Known<T> {
    fn includes(&self, changes: u64) -> bool {
        changes <= self.changes && self.read_at.elapsed() < CURRENT_FOR
    }

    fn lasts(&self) -> bool {
        self.took > SLOW && self.read_at.elapsed() < CURRENT_FOR.min(self.took * SLOW_LASTS)
    }

    fn stands_in(&self) -> bool {
        self.took > SLOW && self.read_at.elapsed() < STANDS_IN_FOR
    }

    fn is_usable(&self) -> bool {
        self.read_at.elapsed() < USABLE_FOR
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::sleep;

    use super::*;

    /// Asks for the value after so many changes, which is their number.
    async fn ask(latest: &Latest<u64>, changes: u64, takes: Duration) -> Option<u64> {
        let read = async move {
            sleep(takes).await;
            Ok(changes)
        };
        latest.recent(changes, read).await.map(|it| *it.value)
    }

    #[tokio::test(start_paused = true)]
    async fn a_fast_value_includes_every_change() {
        let latest = Latest::default();
        for changes in [1, 2, 3] {
            assert_eq!(ask(&latest, changes, SLOW / 2).await, Some(changes));
        }
        assert_eq!(ask(&latest, 2, SLOW / 2).await, Some(3));
    }

    #[tokio::test(start_paused = true)]
    async fn only_the_first_request_waits_for_a_slow_value() {
        let (latest, takes) = (Latest::default(), 2 * PATIENCE);
        assert_eq!(ask(&latest, 1, takes).await, None);
        let before = Instant::now();
        assert_eq!(ask(&latest, 1, takes).await, None);
        assert!(before.elapsed() < SLOW);
        sleep(CURRENT_FOR).await;
        let before = Instant::now();
        assert_eq!(ask(&latest, 2, takes).await, Some(1));
        assert!(before.elapsed() < SLOW);
        sleep(2 * takes).await;
        assert_eq!(ask(&latest, 3, takes).await, Some(2));
        sleep(USABLE_FOR).await;
        assert_eq!(ask(&latest, 3, takes).await, None);
    }

    #[tokio::test(start_paused = true)]
    async fn a_visitor_who_returns_later_gets_the_current_value() {
        let latest = Latest::default();
        assert_eq!(ask(&latest, 1, 2 * SLOW).await, Some(1));
        sleep(STANDS_IN_FOR).await;
        assert_eq!(ask(&latest, 2, 2 * SLOW).await, Some(2));
    }

    #[tokio::test(start_paused = true)]
    async fn after_a_failure_the_old_value_is_marked() {
        let latest = Latest::default();
        assert_eq!(ask(&latest, 1, SLOW / 2).await, Some(1));
        let failing = async { Err(ApiError::unavailable("not now")) };
        let old = latest.recent(2, failing).await.unwrap();
        assert_eq!((*old.value, old.is_outdated), (1, true));
    }
}
