//! Validates `[old_tokens]`: where the old registry still checks its tokens, and until when.

use std::sync::Arc;

use anyhow::{Context, ensure};
use cratekeeper_base::CaSetting;
use cratekeeper_client::{connection_hints, http_client_trusting};
use cratekeeper_domain::Day;
use cratekeeper_services::addresses::host_in;
use cratekeeper_services::app::HttpSettings;
use cratekeeper_services::authentication::old_tokens::{OldRegistry, OldTokens};
use url::Url;

use super::node::ca_certificates_with;
use super::values::{incorrect, invalid, missing};
use crate::config::file::ConfigFile;

const URL_KEY: &str = "old_tokens.check_url";
const DAY_KEY: &str = "old_tokens.last_day";
const CA_KEY: &str = "old_tokens.ca_file";
const EXPECTED_URL: &str = "an http or https URL of the old registry without user and password, such as \"https://old-direct.example.com/@acme%2fui\"";
const EXPECTED_DAY: &str = "a day such as \"2027-03-31\"";

/// Reads the file with certificates. Sends no requests. A last day in the past is valid, because nodes must still start then.
pub(super) fn settings(
    config: &ConfigFile,
    http: &HttpSettings,
) -> anyhow::Result<Option<Arc<OldTokens>>> {
    let keys = &config.old_tokens;
    let (text, last_day) = match (&keys.check_url, &keys.last_day) {
        (None, None) if keys.ca_file.is_none() => return Ok(None),
        (None, _) => return Err(missing("URL for old tokens", EXPECTED_URL, URL_KEY)),
        (_, None) => return Err(missing("last day of old tokens", EXPECTED_DAY, DAY_KEY)),
        (Some(text), Some(last_day)) => (text, last_day),
    };
    ensure!(
        !http.old_addresses.is_empty(),
        "old tokens only read at old addresses. Set registry.old_addresses, or remove [old_tokens]."
    );
    let day: Day = last_day.parse().map_err(|_| invalid("day", last_day, EXPECTED_DAY, DAY_KEY))?;
    let url = check_url(text, http)?;

    let trusted = ca_certificates_with(&config.node, keys.ca_file.as_deref(), CA_KEY)?;
    let client = http_client_trusting(&url, &trusted).context(CA_KEY)?;
    let registry = OldRegistry::new(client, connection_hints(&url, CaSetting::Node), url);
    let tokens = OldTokens::new(registry, last_day.clone(), day.end().ms());
    Ok(Some(Arc::new(tokens)))
}

/// Errors do not contain the URL, because it may have a password.
fn check_url(text: &str, http: &HttpSettings) -> anyhow::Result<Url> {
    let refused =
        |problem: &str| incorrect(URL_KEY, format!("invalid URL for old tokens: {problem}"));
    let is_usable = |url: &Url| {
        let has_credential = !url.username().is_empty() || url.password().is_some();
        matches!(url.scheme(), "http" | "https") && !has_credential
    };
    let parsed = Url::parse(text).ok().filter(is_usable);
    let url = parsed.ok_or_else(|| refused(&format!("expected {EXPECTED_URL}")))?;
    let host = host_in(&url).unwrap_or_default();
    let own = Url::parse(&http.public_url).ok();
    let leads_here = own.as_ref().and_then(host_in).as_ref() == Some(&host)
        || http.other_urls.has_host(&host)
        || http.old_addresses.find(&host, url.path()).is_some();
    ensure!(
        !leads_here,
        refused(
            "it leads to this registry after the switch; give the old registry a second host name"
        )
    );
    Ok(url)
}
