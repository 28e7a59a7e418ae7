//! Explains why a server cannot be reached, and what to do about it.

use cratekeeper_base::with_causes;
use cratekeeper_domain::is_loopback;
use hyper_util::client::proxy::matcher::Matcher;
use url::Url;

/// Returns advice for a call that got no answer.
pub(super) fn hint(error: &reqwest::Error, server: &Url) -> String {
    if let Some(why) = tls_problem(&with_causes(error)) {
        return format!(", because {why}");
    }
    if let Some(proxy) = proxy_of(server).filter(|_| error.is_connect()) {
        return format!(
            " through the proxy {proxy}. Correct the variable `{0}_proxy`, or add the host to `no_proxy`",
            server.scheme()
        );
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

/// Returns why a server and this client do not agree about TLS, and what to do. `None` if the error has another cause.
pub(crate) fn tls_problem(causes: &str) -> Option<String> {
    let hosts = certified_hosts(causes);
    if !hosts.is_empty() {
        let hosts = hosts.join(" or ");
        return Some(format!("its certificate is for another host (use {hosts} in the URL)"));
    }
    let problems = [
        ("InvalidContentType", "it does not speak TLS (use http:// instead of https://)"),
        ("invalid HTTP version", "it speaks TLS (use https:// instead of http://)"),
        ("not valid for name", "its certificate names no host (issue another one)"),
        (
            "CaUsedAsEndEntity",
            "its certificate is that of a certificate authority (issue one for the server, for example with `cratekeeper certs new`)",
        ),
        ("certificate expired", "its certificate has expired"),
        (
            "certificate",
            "its certificate cannot be verified (pass its CA certificate with --ca-file or CRATEKEEPER_CA_FILE)",
        ),
    ];
    let mut problems = problems.into_iter();
    let found = problems.find(|(part, _)| causes.contains(part));
    found.map(|(_, problem)| problem.to_owned())
}

/// Returns the address of the proxy that the environment names for a server.
pub(crate) fn proxy_of(server: &Url) -> Option<String> {
    if is_loopback(server) {
        return None;
    }
    let server: http::Uri = server.as_str().parse().ok()?;
    let proxy = Matcher::from_system().intercept(&server)?;
    // The rest of the URL can contain a password.
    let (host, port) = (proxy.uri().host()?, proxy.uri().port());
    Some(port.map_or_else(|| host.to_owned(), |port| format!("{host}:{port}")))
}

/// Returns the hosts of a certificate that is for others. In errors, they are like `only valid for DnsName("a") or IpAddress(::1)`.
fn certified_hosts(causes: &str) -> Vec<&str> {
    let (_, names) = causes.split_once("only valid for ").unwrap_or_default();
    let names = names.split(['(', ')']).skip(1).step_by(2);
    names.map(|name| name.trim_matches('"')).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_hosts_of_a_certificate_are_found_in_the_error() {
        let causes = r#"certificate not valid for name "a"; certificate is only valid for DnsName("b.example"), DnsName("c") or IpAddress(::1)"#;
        assert_eq!(certified_hosts(causes), ["b.example", "c", "::1"]);
        assert!(certified_hosts("certificate expired (5 s ago)").is_empty());
    }
}
