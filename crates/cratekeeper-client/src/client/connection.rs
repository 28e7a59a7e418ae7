//! Creates HTTP clients, with their time limits, proxies and certificates.

use std::time::Duration;

use anyhow::Context;
use cratekeeper_base::CaCertificates;
use cratekeeper_domain::is_loopback;
use cratekeeper_upstream::ConfiguredResolver;
use reqwest::Certificate;
use tokio::time::timeout;
use url::Url;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// Longer than the registry needs for any answer, so that its own explanation arrives. Adding a node takes longest, up to 120 s.
const CALL_TIMEOUT: Duration = Duration::from_secs(130);

/// Creates a client that ignores proxies from the environment for addresses of this machine.
pub fn http_client(server: &Url) -> anyhow::Result<reqwest::Client> {
    built(base(server, &CaCertificates::default()))
}

/// Like [`http_client`]. Also trusts these CA certificates.
pub fn http_client_trusting(
    server: &Url,
    trusted: &CaCertificates,
) -> anyhow::Result<reqwest::Client> {
    built(base(server, trusted).dns_resolver(ConfiguredResolver))
}

/// Waits for the next part of an answer.
pub async fn in_time<T>(part: impl Future<Output = T>) -> anyhow::Result<T> {
    let part = timeout(CALL_TIMEOUT, part).await;
    part.with_context(|| format!("nothing has arrived for {} s", CALL_TIMEOUT.as_secs()))
}

pub(super) fn built(builder: reqwest::ClientBuilder) -> anyhow::Result<reqwest::Client> {
    builder.build().context("cannot create the HTTP client")
}

pub(super) fn base(server: &Url, trusted: &CaCertificates) -> reqwest::ClientBuilder {
    let mut builder = reqwest::Client::builder()
        .connect_timeout(CONNECT_TIMEOUT)
        .timeout(CALL_TIMEOUT)
        // Redirects are followed only where they are expected, with a new client for their target.
        .redirect(reqwest::redirect::Policy::none())
        .user_agent(concat!("cratekeeper/", env!("CARGO_PKG_VERSION")));
    // No proxy can reach a server on this machine.
    if is_loopback(server) {
        builder = builder.no_proxy();
    }
    if server.scheme() == "http" {
        // Plain text needs no certificates, and a container image may have none.
        builder = builder.tls_certs_only([]);
    }
    builder.tls_certs_merge(trusted.der().flat_map(Certificate::from_der))
}
