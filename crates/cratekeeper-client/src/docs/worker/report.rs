//! Sends the end of a failed build's log to the registry, which shows it to the crate's owners.

use cratekeeper_api::DocsFailure;
use cratekeeper_domain::limits::DOCS_LOG_BYTES_MAX;

use super::builder::is_private;
use crate::client::{Api, Retry, if_found};
use crate::docs::CrateVersion;

/// Shorter values are settings such as `true`, which also occur in ordinary text.
const SECRET_BYTES_MIN: usize = 8;

/// Returns false if the version is gone.
pub(super) async fn send(published: &CrateVersion, log: &str, api: &Api) -> anyhow::Result<bool> {
    // Builds get none of these, but the cargo that downloads their dependencies does.
    let variables =
        std::env::vars_os().filter(|(name, _)| is_private(name) && name != "CRATEKEEPER_SERVER");
    let values = variables.filter_map(|(_, value)| value.into_string().ok());
    let failure =
        DocsFailure { log: redact(log, api.token().map(str::to_owned).into_iter().chain(values)) };

    let path = ["crates", &published.krate, &published.version, "docs", "failure"];
    Ok(if_found(api.put(&path).body(&failure).retry(Retry::FAULTS).await)?.is_some())
}

/// Returns the end of the log, without these secrets.
fn redact(log: &str, secrets: impl Iterator<Item = String>) -> String {
    let mut text = secrets
        .filter(|secret| secret.len() >= SECRET_BYTES_MIN)
        .fold(log.to_owned(), |text, secret| text.replace(&secret, "[redacted]"));
    text.split_off(text.ceil_char_boundary(text.len().saturating_sub(DOCS_LOG_BYTES_MAX)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_report_is_short_and_has_no_secrets() {
        let log = "€".repeat(DOCS_LOG_BYTES_MAX) + " true ck_password";
        let text = redact(&log, ["true", "ck_password"].map(str::to_owned).into_iter());
        assert!(text.len() <= DOCS_LOG_BYTES_MAX);
        assert_eq!(text.trim_start_matches('€'), " true [redacted]");
    }
}
