//! Repeats calls to the registry, so that a long command survives the restart of a node.

use std::time::Duration;

use tokio::time::sleep;

use super::{TryAgain, Unreachable, status};

/// When and how often a failed call is repeated. Only for calls that can be repeated.
#[derive(Clone, Copy)]
pub(crate) struct Retry {
    pub(crate) attempts_max: u32,
    pub(crate) delay: Duration,
    pub(crate) is_temporary: fn(&anyhow::Error) -> bool,
}

impl Retry {
    pub(super) const NEVER: Retry = Retry { attempts_max: 1, ..Retry::OUTAGES };

    /// While the registry cannot answer, for example because a node restarts or this client is too fast.
    pub(crate) const OUTAGES: Retry = Retry {
        attempts_max: 6,
        delay: Duration::from_secs(3),
        is_temporary: |error| error.is::<TryAgain>() || error.is::<Unreachable>(),
    };

    /// Like [`Retry::OUTAGES`], and also after a fault of a node.
    pub(crate) const FAULTS: Retry =
        Retry { attempts_max: 5, delay: Duration::from_secs(2), is_temporary };

    /// Repeats work that is more than one call, or whose body is a stream. Returns the result of the last attempt.
    pub(crate) async fn run<T>(
        mut self,
        mut work: impl AsyncFnMut() -> anyhow::Result<T>,
    ) -> anyhow::Result<T> {
        loop {
            match work().await {
                Err(error) if self.continues_after(&error) => sleep(self.delay).await,
                result => return result,
            }
        }
    }

    /// Counts a failed attempt, and returns whether another one follows.
    pub(super) fn continues_after(&mut self, error: &anyhow::Error) -> bool {
        self.attempts_max = self.attempts_max.saturating_sub(1);
        self.attempts_max > 0 && (self.is_temporary)(error)
    }
}

/// Returns whether the same call can succeed later.
pub(crate) fn is_temporary(error: &anyhow::Error) -> bool {
    error.is::<Unreachable>()
        || error.is::<TryAgain>()
        || error.is::<reqwest::Error>()
        || status(error).is_some_and(|status| status.is_server_error())
}
