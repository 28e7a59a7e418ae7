//! Explains errors of TLS and proxies: the cause in words, and the setting that repairs it.
//!
//! Causes are recognized by their text, because HTTP clients hide them in private types. Explanations name internal hosts, so they are only for
//! whoever runs the process.

use std::error::Error;

use http::StatusCode;

use crate::causes::with_causes;
use crate::proxies::{Proxies, ProxyRoute};

/// Maximum number of a certificate's hosts in an explanation.
const HOSTS_MAX: usize = 5;
/// Precedes errors of the connection to the proxy itself.
const PROXY_UNREACHED: &str = "failed to create underlying connection";

/// Parts of errors, and what they mean. The first match counts.
const TLS_PROBLEMS: [(&str, &str); 10] = [
    ("InvalidContentType", "it does not speak TLS (use http:// instead of https://)"),
    ("invalid HTTP version", "it speaks TLS (use https:// instead of http://)"),
    ("not valid for name", "its certificate names no host (issue another one)"),
    (
        "CaUsedAsEndEntity",
        "its certificate is that of a certificate authority (issue one for the server, for example with `cratekeeper certs new`)",
    ),
    ("certificate expired", "its certificate has expired (renew it, or correct the local clock)"),
    ("certificate not valid yet", "its certificate is not valid yet (check the local clock)"),
    ("extended key usage", "its certificate is not for servers (issue one with `serverAuth`)"),
    ("UnsupportedCertVersion", "its certificate is not X.509 version 3 (issue another one)"),
    (
        "UnsupportedSignatureAlgorithm",
        "its certificate has an unsupported signature, such as SHA-1 (issue another one)",
    ),
    ("CertificateRequired", "it demands a client certificate (exempt Cratekeeper from that)"),
];

type Cause = Box<dyn Error + Send + Sync>;

/// Where the reader of an error names a CA file.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum CaSetting {
    /// `node.ca_file`.
    #[default]
    Node,
    /// `--ca-file`.
    CommandLine,
}

/// Explains the failed requests of one HTTP client. Cheap to clone.
#[derive(Debug, Clone)]
pub struct ConnectionHints {
    ca_setting: CaSetting,
    proxies: Proxies,
}

/// An error of TLS or a proxy. It displays the explanation, and its source is the original error.
#[derive(Debug, thiserror::Error)]
#[error("{explanation}")]
struct ConnectionError {
    explanation: String,
    source: Cause,
}

impl ConnectionHints {
    /// `proxies` must be those of the HTTP client, which does not reveal its choice.
    pub fn new(ca_setting: CaSetting, proxies: Proxies) -> ConnectionHints {
        ConnectionHints { ca_setting, proxies }
    }

    /// Explains why a request to `url` got no response, as a clause in which "it" is the server. `causes` is the text of [`with_causes`].
    /// Returns `None` if neither TLS nor a proxy is involved. Of the URL, only the host appears.
    pub fn explain(&self, url: &str, causes: &str) -> Option<String> {
        let tls = tls_problem(causes, self.ca_setting);
        let Some(route) = self.proxies.route(url) else {
            return tls;
        };

        if causes.contains("proxy authorization required") {
            return Some(needs_password(&route));
        }

        let explanation = match tls {
            Some(problem) if causes.contains(PROXY_UNREACHED) || !route.is_tunnel => {
                format!("{route}, and TLS with that proxy failed: {problem}")
            }
            Some(problem) => format!("{problem}, and {route}"),
            None => format!("{route}, which {}", proxy_problem(causes, &route)),
        };
        Some(route.with_bypass_advice(explanation))
    }

    /// Makes the error the source of its explanation. Returns it unchanged if there is nothing to explain.
    pub fn wrap(&self, url: &str, error: impl Into<Cause>) -> Cause {
        let source: Cause = error.into();
        match self.explain(url, &with_causes(&*source)) {
            Some(explanation) => Box::new(ConnectionError { explanation, source }),
            None => source,
        }
    }

    /// Explains a status that can come from a proxy. For an http:// URL, its refusal looks like a response of the server.
    pub fn explain_status(&self, url: &str, status: u16) -> Option<String> {
        if !matches!(status, 403 | 407 | 502..=504) {
            return None;
        }

        let route = self.proxies.route(url).filter(|route| !route.is_tunnel)?;
        Some(match status {
            407 => needs_password(&route),
            _ => route.with_bypass_advice(format!("{route}, which may have sent this status")),
        })
    }

    /// Formats a status, followed by the result of [`ConnectionHints::explain_status`].
    pub fn describe_status(&self, url: &str, status: StatusCode) -> String {
        match self.explain_status(url, status.as_u16()) {
            Some(explanation) => format!("{status}; {explanation}"),
            None => status.to_string(),
        }
    }
}

/// Returns whether TLS has failed in a way that a retry does not repair.
pub fn is_tls_error(causes: &str) -> bool {
    tls_problem(causes, CaSetting::Node).is_some()
}

fn tls_problem(causes: &str, ca_setting: CaSetting) -> Option<String> {
    let hosts = certified_hosts(causes).join(" or ");
    if !hosts.is_empty() {
        return Some(format!("its certificate is for another host (use {hosts} in the URL)"));
    }
    if let Some((_, problem)) = TLS_PROBLEMS.into_iter().find(|(part, _)| causes.contains(part)) {
        return Some(problem.to_owned());
    }

    let advice = match ca_setting {
        CaSetting::Node => "add its CA certificate to `node.ca_file`",
        CaSetting::CommandLine => "pass its CA certificate with --ca-file or CRATEKEEPER_CA_FILE",
    };
    let is_untrusted = causes.contains("invalid peer certificate");
    is_untrusted.then(|| format!("its certificate cannot be verified ({advice})"))
}

/// Returns the hosts of a certificate that is for others. In errors, they are like `only valid for DnsName("a") or IpAddress(::1)`.
fn certified_hosts(causes: &str) -> Vec<&str> {
    let (_, names) = causes.split_once("only valid for ").unwrap_or_default();
    let names = names.split(['(', ')']).skip(1).step_by(2);
    names.map(|name| name.trim_matches('"')).take(HOSTS_MAX).collect()
}

fn proxy_problem(causes: &str, route: &ProxyRoute) -> String {
    let has = |parts: &[&str]| parts.iter().any(|part| causes.contains(part));
    let setting = route.setting;
    let is_refused = has(&["tunnel error: unsuccessful"]);
    let is_late = has(&["timed out", "timeout", "deadline has elapsed", " within "]);

    if is_refused && route.has_password {
        // tinyproxy answers a wrong password with 401, and the error omits the status.
        format!(
            "refuses the request or cannot reach this host (check the user name and password in {setting}, and that the proxy allows this host)"
        )
    } else if is_refused {
        format!("refuses or cannot reach this host (allow it there, or correct {setting})")
    } else if is_late && route.uses_tls {
        format!(
            "did not respond in time (check {setting}: most proxies need http://, not https://)"
        )
    } else if is_late {
        format!("did not respond in time (check {setting}, and that the proxy reaches this host)")
    } else if has(&[PROXY_UNREACHED, "tcp connect error", "dns error"]) {
        format!("cannot be reached (check {setting})")
    } else {
        format!("returned no response (check {setting}, and the proxy's log)")
    }
}

fn needs_password(route: &ProxyRoute) -> String {
    format!(
        "{route}, which demands a valid user name and password (put them into the URL in {})",
        route.setting
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    fn behind(proxy: &str) -> ConnectionHints {
        ConnectionHints::new(CaSetting::Node, Proxies::configured(proxy, "`proxy`"))
    }

    #[test]
    fn the_hosts_of_a_certificate_are_found_in_the_error() {
        let causes = r#"certificate not valid for name "a"; certificate is only valid for DnsName("b.example"), DnsName("c") or IpAddress(::1)"#;
        assert_eq!(certified_hosts(causes), ["b.example", "c", "::1"]);
        assert!(certified_hosts("certificate expired (5 s ago)").is_empty());
    }

    #[test]
    fn an_explanation_contains_no_part_of_a_password() {
        for password in ["4711", "a@4711", "4711/a", "4711#a", "a@4711?b"] {
            let hints = behind(&format!("http://me:{password}@proxy.test:3128"));
            let text = hints.explain("https://chat.test/4711", "dns error").unwrap();
            assert!(!format!("{text} {hints:?}").contains("4711"), "{text}");
        }
    }

    #[test]
    fn the_advice_depends_on_the_url_of_the_proxy() {
        for (proxy, causes, advice) in [
            ("http://me:a@proxy.test:3128", "tunnel error: unsuccessful", "password"),
            ("https://proxy.test:3128", "operation timed out", "most proxies need http://"),
        ] {
            let explain = |url: &str| behind(url).explain("https://a.test/", causes).unwrap();
            assert!(explain(proxy).contains(advice), "{proxy}");
            assert!(!explain("http://proxy.test:3128").contains(advice), "{causes}");
        }
    }

    #[test]
    fn a_status_inside_a_tunnel_is_not_blamed_on_the_proxy() {
        let hints = behind("http://proxy.test:3128");
        assert_eq!(hints.explain_status("https://a.test/", 503), None);
        assert_eq!(hints.explain_status("http://a.test/", 404), None);
        assert!(hints.explain_status("http://a.test/", 407).unwrap().contains("password"));
    }
}
