//! Repeats calls to the registry, so that a long command survives the restart of a node.

use std::time::Duration;

use reqwest::StatusCode;
use tokio::time::sleep;

use crate::client::{TryAgain, Unreachable, status};

const ATTEMPTS_MAX: u32 = 6;
const RETRY_DELAY: Duration = Duration::from_secs(3);
const PATIENT_ATTEMPTS_MAX: u32 = 5;
const PATIENT_DELAY: Duration = Duration::from_secs(2);

/// Repeats a call while the registry cannot answer, for example because a node restarts. Only for calls that can be repeated.
pub(super) async fn persistent<T>(call: impl AsyncFn() -> anyhow::Result<T>) -> anyhow::Result<T> {
    let is_temporary = |error: &anyhow::Error| error.is::<TryAgain>() || error.is::<Unreachable>();
    retry(ATTEMPTS_MAX, RETRY_DELAY, is_temporary, call).await
}

/// Repeats a call while it fails with a temporary error, and returns the result of the last attempt.
pub(super) async fn retry<T>(
    attempts_max: u32,
    delay: Duration,
    is_temporary: fn(&anyhow::Error) -> bool,
    mut call: impl AsyncFnMut() -> anyhow::Result<T>,
) -> anyhow::Result<T> {
    for _ in 1..attempts_max {
        match call().await {
            Err(error) if is_temporary(&error) => sleep(delay).await,
            answered => return answered,
        }
    }
    call().await
}

/// Repeats a call while nodes restart, or if this client is too fast for them. Also repeats it after a fault of a node.
pub(super) async fn patient<T>(call: impl AsyncFn() -> anyhow::Result<T>) -> anyhow::Result<T> {
    retry(PATIENT_ATTEMPTS_MAX, PATIENT_DELAY, is_temporary, call).await
}

pub(super) fn is_rejected(error: &anyhow::Error, statuses: &[StatusCode]) -> bool {
    status(error).is_some_and(|status| statuses.contains(&status))
}

/// Returns whether the same call can succeed later.
pub(super) fn is_temporary(error: &anyhow::Error) -> bool {
    error.is::<Unreachable>()
        || error.is::<TryAgain>()
        || error.is::<reqwest::Error>()
        || status(error).is_some_and(|status| status.is_server_error())
}
