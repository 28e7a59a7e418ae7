//! Decides which hosts may receive a request, how the node connects to them, and which of them get the token.

use cratekeeper_base::Proxies;
use url::{Origin, Url};

use crate::addresses;

/// The hosts that the operator has configured, compared by scheme, name and port.
pub(crate) struct Hosts {
    configured: Vec<Origin>,
    proxies: Proxies,
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Route {
    /// Also to private addresses, and through a proxy if there is one.
    Configured,
    /// Directly, and only to public addresses.
    Public,
}

impl Hosts {
    /// `configured` contains the index and the operator's `hosts`. `proxies` selects the URLs that a proxy receives.
    pub(crate) fn new(configured: Vec<Origin>, proxies: Proxies) -> Hosts {
        Hosts { configured, proxies }
    }

    /// Returns whether this host gets the token.
    pub(crate) fn is_configured(&self, url: &Url) -> bool {
        self.configured.contains(&url.origin())
    }

    /// Returns `None` if the host must not receive requests.
    pub(crate) fn route(&self, url: &Url) -> Option<Route> {
        if self.is_configured(url) {
            return Some(Route::Configured);
        }
        if addresses::names_private_address(url) {
            return None;
        }
        if self.proxies.intercepts(url.as_str()) {
            // The proxy resolves the name, so this node cannot check its addresses. Registries change the hosts of their CDNs without notice.
            let is_allowed = !addresses::is_internal_name(url);
            return is_allowed.then_some(Route::Configured);
        }
        Some(Route::Public)
    }
}

#[cfg(test)]
mod tests {
    use hyper_util::client::proxy::matcher::Matcher;

    use super::*;

    fn url(text: &str) -> Url {
        Url::parse(text).unwrap()
    }

    fn hosts(proxy: &str) -> Hosts {
        let configured = ["https://crates.example.test/", "http://10.0.0.5:8081/"]
            .map(|text| url(text).origin());
        let proxies = Matcher::builder().all(proxy).no("direct.test").build_lossy();
        Hosts::new(configured.to_vec(), proxies.into())
    }

    #[test]
    fn similar_hosts_are_not_configured() {
        let hosts = hosts("");
        assert!(hosts.is_configured(&url("https://CRATES.example.test:443/any/path?query")));
        assert!(hosts.is_configured(&url("http://10.0.0.5:8081/")));
        for other in [
            "http://crates.example.test/",
            "https://crates.example.test:8443/",
            "https://crates.example.test.evil.test/",
            "https://crates.example.test@evil.test/",
            "https://evil.test/crates.example.test",
            "https://evil-crates.example.test/",
            "https://example.test/",
            "http://10.0.0.5:8082/",
        ] {
            assert!(!hosts.is_configured(&url(other)), "{other}");
        }
    }

    #[test]
    fn only_configured_hosts_may_be_private() {
        let hosts = hosts("");
        let route = |text: &str| hosts.route(&url(text));
        assert_eq!(route("http://10.0.0.5:8081/"), Some(Route::Configured));
        assert_eq!(route("http://10.0.0.5:8082/"), None);
        assert_eq!(route("http://169.254.169.254/latest"), None);
        assert_eq!(route("https://static.example.test/"), Some(Route::Public));
    }

    #[test]
    fn a_proxy_receives_requests_to_all_public_names() {
        let hosts = hosts("http://proxy.test:3128");
        let route = |text: &str| hosts.route(&url(text));
        let configured = Some(Route::Configured);
        assert_eq!(route("https://crates.example.test/"), configured);
        assert_eq!(route("https://static.example.test/foo.crate"), configured);
        assert_eq!(route("http://10.0.0.5:8082/"), None);
        assert_eq!(route("https://direct.test/"), Some(Route::Public));
    }

    #[test]
    fn a_proxy_receives_no_requests_to_internal_names() {
        let hosts = hosts("http://proxy.test:3128");
        for (text, is_allowed) in [
            ("http://intranet/foo.crate", false),
            ("http://localhost:8080/", false),
            ("http://wiki.corp/", false),
            ("http://wiki.INTERNAL./", false),
            ("http://minio.storage.svc:9000/", false),
            ("https://internal.example.test/", true),
        ] {
            let route = hosts.route(&url(text));
            assert_eq!(route.is_some(), is_allowed, "{text}");
        }
    }
}
