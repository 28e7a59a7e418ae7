//! The reasons why a request to an upstream has no usable result.

use std::error::Error;
use std::time::Duration;

use tokio::task::JoinError;
use url::Url;

use crate::audience::Advice;

/// A failed request to an upstream. Each variant needs its own status.
#[derive(Debug, thiserror::Error)]
pub enum Fault {
    /// The upstream does not have the file: 404.
    #[error("the upstream does not have this file")]
    Missing,
    /// The upstream has blocked the package as malware: 403. Contains its reason, as one short line of printable characters.
    #[error("the upstream has taken it down: {0}")]
    TakenDown(String),
    /// The upstream does not answer, or no request may be sent now: 503 with `Retry-After`. The cause is for the log.
    #[error("the upstream does not answer")]
    Unavailable {
        retry_after: Duration,
        #[source]
        cause: Cause,
    },
    /// The upstream's answer cannot be used, or our configuration does not fit it: 502. An operator must know the reason.
    #[error("{0}")]
    Unusable(String),
}

/// The cause of [`Fault::Unavailable`] if the upstream works, but accepts no requests for a while. Also if this request was therefore not sent.
#[derive(Debug, thiserror::Error)]
pub enum Postponement {
    #[error("the upstream returned 429")]
    Throttled,
    #[error("requests are paused for {0:.0?}")]
    Paused(Duration),
}

pub(crate) type Cause = Box<dyn Error + Send + Sync>;

impl From<JoinError> for Fault {
    fn from(panic: JoinError) -> Fault {
        Fault::Unusable(panic.to_string())
    }
}

impl Fault {
    /// Returns whether the upstream works, but its rate limit lasts longer than a request waits.
    pub fn is_throttled(&self) -> bool {
        let Fault::Unavailable { cause, .. } = self else {
            return false;
        };
        matches!(cause.downcast_ref(), Some(Postponement::Throttled))
    }

    /// Rejects a host that the upstream names, but that the operator has not configured.
    pub(crate) fn forbidden(url: &Url, advice: &Advice) -> Fault {
        let host = url.origin().ascii_serialization();
        Fault::Unusable(format!(
            "the upstream uses {host:.200}, which is not allowed. To allow it, {}",
            advice.allow_host
        ))
    }
}
