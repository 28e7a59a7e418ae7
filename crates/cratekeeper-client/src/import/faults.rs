//! Failed requests: which ones are repeated, which ones stop an import, and how they are explained.

use std::time::Duration;

use cratekeeper_base::{is_tls_error, with_causes};
use cratekeeper_upstream::{Fault, Postponement};
use reqwest::StatusCode;
use tokio::time::sleep;

use crate::client::{Retry, status};

/// How often a request is sent to a registry that does not answer.
const ATTEMPTS_MAX: u32 = 6;
/// How long a request waits for a registry that accepts only a few at a time.
const WAIT_MAX: Duration = Duration::from_secs(10 * 60);

/// Repeats a request while the other registry does not answer, or does not accept it yet.
pub(super) async fn patient<T>(call: impl AsyncFn() -> Result<T, Fault>) -> Result<T, Fault> {
    let (mut attempts, mut waited) = (1, Duration::ZERO);
    loop {
        let fault = match call().await {
            Err(fault) => fault,
            answered => return answered,
        };
        let Fault::Unavailable { retry_after, cause } = &fault else {
            return Err(fault);
        };
        let pause = (*retry_after).max(Duration::from_secs(1));
        let is_attempt = !cause.is::<Postponement>();
        if waited + pause > WAIT_MAX || (is_attempt && attempts == ATTEMPTS_MAX) {
            return Err(fault);
        }
        attempts += u32::from(is_attempt);
        waited += pause;
        sleep(pause).await;
    }
}

/// Sends a change to this registry. Returns the reason if it is refused because of its content. Everything else would also happen to the next one.
pub(super) async fn refusal<T>(
    call: impl AsyncFn() -> anyhow::Result<T>,
) -> anyhow::Result<Option<String>> {
    let general = [StatusCode::UNAUTHORIZED, StatusCode::REQUEST_TIMEOUT];
    let is_refusal = |status: StatusCode| status.is_client_error() && !general.contains(&status);
    match Retry::OUTAGES.run(call).await {
        Ok(_) => Ok(None),
        Err(error) if status(&error).is_some_and(is_refusal) => Ok(Some(error.to_string())),
        Err(error) => Err(error),
    }
}

/// Returns the whole reason for a fault.
pub(super) fn unreadable(fault: Fault) -> anyhow::Error {
    let text = in_words(&fault);
    let Fault::Unavailable { retry_after, cause } = fault else {
        return anyhow::anyhow!("{text}");
    };
    let causes = with_causes(&*cause);
    if is_tls_error(&causes) {
        return anyhow::anyhow!("{text}, because {causes}");
    }
    let minutes = retry_after.as_secs().div_ceil(60);
    let when = if minutes > 1 { format!("in {minutes} minutes") } else { "later".to_owned() };
    let causes = in_words(&causes);
    anyhow::anyhow!("{text}: {causes}. Run the command again {when}")
}

/// Returns an error of the mirror's client, which calls the other registry its upstream.
pub(super) fn in_words(error: &impl ToString) -> String {
    error.to_string().replace("the upstream", "the old registry")
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;
    use std::error::Error;

    use cratekeeper_upstream::{Audience, Options, Upstream};

    use super::*;

    /// Returns how often a request is sent that always fails for this reason.
    async fn attempts(cause: impl Fn() -> Box<dyn Error + Send + Sync>) -> usize {
        let sent = Cell::new(0);
        let fails = async || -> Result<(), Fault> {
            sent.set(sent.get() + 1);
            Err(Fault::Unavailable { retry_after: Duration::from_secs(5), cause: cause() })
        };
        assert!(patient(fails).await.is_err());
        sent.get()
    }

    #[test]
    fn errors_name_the_options_of_the_command() {
        let connect = |index| {
            Upstream::new(&Options {
                audience: Audience::Importer,
                ..Options::for_crates(index, "a test")
            })
        };
        let with_user = connect("sparse+https://me@old.example/").err().unwrap();
        insta::assert_snapshot!(with_user, @"the index URL contains a user name or a password. Put the token into a file, and name it in `--from-token-file`");
        insta::assert_snapshot!(in_words(&Fault::Missing), @"the old registry does not have this file");
    }

    #[tokio::test(start_paused = true)]
    async fn an_import_waits_longer_for_a_registry_that_limits_requests() {
        assert_eq!(attempts(|| "no answer".into()).await, 6);
        assert!(attempts(|| Postponement::Throttled.into()).await > 100);
    }
}
