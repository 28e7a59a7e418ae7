//! Explains why a server cannot be reached, and what to do about it.

use cratekeeper_base::{CaSetting, ConnectionHints, Proxies, with_causes};
use cratekeeper_domain::is_loopback;
use reqwest::StatusCode;
use url::Url;

/// Returns advice for a call that got no answer.
pub(super) fn hint(error: &reqwest::Error, server: &Url) -> String {
    let hints = connection_hints(server, CaSetting::CommandLine);
    if let Some(why) = hints.explain(server.as_str(), &with_causes(error)) {
        return format!(", because {why}");
    }

    let hint = if error.is_timeout() {
        " in time"
    } else if server.port_or_known_default() == Some(8080) && server.host_str() == Some("127.0.0.1")
    {
        " (set the URL of yours with `cratekeeper login URL`, --server or CRATEKEEPER_SERVER)"
    } else {
        ""
    };
    hint.to_owned()
}

/// Returns the explanations for a client of this server from [`http_client`](super::http_client) or its variants.
pub fn connection_hints(server: &Url, ca_setting: CaSetting) -> ConnectionHints {
    ConnectionHints::new(ca_setting, proxies_for(server))
}

pub(crate) fn proxies_for(server: &Url) -> Proxies {
    if is_loopback(server) { Proxies::none() } else { Proxies::from_env() }
}

/// Explains a request to another server than the registry that got no answer. Omits the URL, which can contain a signature.
pub(crate) fn not_reached(error: reqwest::Error, url: &Url) -> anyhow::Error {
    let hints = connection_hints(url, CaSetting::CommandLine);
    let cause = hints.explain(url.as_str(), &with_causes(&error));
    let why = cause.map(|cause| format!(", because {cause}")).unwrap_or_default();
    anyhow::Error::new(error.without_url())
        .context(format!("cannot reach {}{why}", url.authority()))
}

/// Returns a further sentence if a proxy may have sent this status instead of the server.
pub(crate) fn status_hint(status: StatusCode, url: &Url) -> String {
    let hints = connection_hints(url, CaSetting::CommandLine);
    let explanation = hints.explain_status(url.as_str(), status.as_u16());
    explanation.map(|text| format!(". Your {text}")).unwrap_or_default()
}
