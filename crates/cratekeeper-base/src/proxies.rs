//! Finds the proxy that a request goes through, with the same rules as reqwest and the AWS SDK.

use std::net::IpAddr;
use std::sync::Arc;
use std::{env, fmt};

use http::Uri;
use hyper_util::client::proxy::matcher::Matcher;

/// In each pair, the first variable that is set counts.
const HTTP: [&str; 2] = ["HTTP_PROXY", "http_proxy"];
const HTTPS: [&str; 2] = ["HTTPS_PROXY", "https_proxy"];
const ALL: [&str; 2] = ["ALL_PROXY", "all_proxy"];
const BYPASS: [&str; 2] = ["NO_PROXY", "no_proxy"];

/// The proxies of one HTTP client. Cheap to clone.
#[derive(Clone)]
pub struct Proxies {
    rules: Arc<Matcher>,
    /// The key that replaces the environment.
    key: Option<Setting>,
}

#[derive(Clone)]
struct Setting {
    name: &'static str,
    value: Arc<str>,
}

/// The route of one request through a proxy. Displays as a clause.
pub(crate) struct ProxyRoute {
    /// Only host and port. `None` if they can be parts of a password.
    address: Option<String>,
    /// The server's host, if `NO_PROXY` applies.
    bypass: Option<String>,
    pub(crate) setting: &'static str,
    /// The proxy only passes on encrypted bytes.
    pub(crate) is_tunnel: bool,
    pub(crate) has_password: bool,
    /// The proxy's own URL begins with `https://`.
    pub(crate) uses_tls: bool,
}

impl Proxies {
    /// Follows `HTTPS_PROXY`, `HTTP_PROXY`, `ALL_PROXY` and `NO_PROXY`.
    pub fn from_env() -> Proxies {
        Proxies::from(Matcher::from_env())
    }

    pub fn none() -> Proxies {
        Proxies::from(Matcher::builder().build_lossy())
    }

    /// Uses the proxy at `url` for all requests. Errors call the setting `name`.
    pub fn configured(url: &str, name: &'static str) -> Proxies {
        let rules = Arc::new(Matcher::builder().all(url).build_lossy());
        Proxies { rules, key: Some(Setting { name, value: url.into() }) }
    }

    /// Returns whether a request to `url` goes through a proxy.
    pub fn intercepts(&self, url: &str) -> bool {
        url.parse::<Uri>().is_ok_and(|server| self.rules.intercept(&server).is_some())
    }

    pub(crate) fn route(&self, url: &str) -> Option<ProxyRoute> {
        let server: Uri = url.parse().ok()?;
        let proxy = self.rules.intercept(&server)?;
        let is_tunnel = server.scheme_str() == Some("https");
        let names = if is_tunnel { HTTPS } else { HTTP };
        let setting = self.key.clone().or_else(|| variable(names)).or_else(|| variable(ALL))?;

        let port = proxy.uri().port_u16().map(|port| format!(":{port}")).unwrap_or_default();
        let host = proxy.uri().host().filter(|_| !has_unescaped_password(&setting.value));
        let bypass = server.host().filter(|_| self.key.is_none());
        Some(ProxyRoute {
            address: host.map(|host| format!("{host}{port}")),
            bypass: bypass.map(|host| host.trim_matches(['[', ']']).to_owned()),
            setting: setting.name,
            is_tunnel,
            has_password: proxy.basic_auth().is_some(),
            uses_tls: proxy.uri().scheme_str() == Some("https"),
        })
    }
}

impl From<Matcher> for Proxies {
    fn from(rules: Matcher) -> Proxies {
        Proxies { rules: Arc::new(rules), key: None }
    }
}

/// Omits the URLs, which can contain passwords.
impl fmt::Debug for Proxies {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("Proxies").finish_non_exhaustive()
    }
}

impl ProxyRoute {
    /// Appends how to bypass the proxy, if `NO_PROXY` applies and the proxy's URL is valid.
    pub(crate) fn with_bypass_advice(&self, explanation: String) -> String {
        let (Some(host), Some(_)) = (&self.bypass, &self.address) else {
            return explanation;
        };
        let name = variable(BYPASS).map_or(BYPASS[0], |list| list.name);
        format!("{explanation}; to bypass the proxy, add `{host}` to {name}")
    }
}

impl fmt::Display for ProxyRoute {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Some(address) = &self.address else {
            return formatter.write_str(
                "requests go through a proxy with an invalid URL (percent-encode its password)",
            );
        };

        write!(formatter, "requests go through the proxy {address}")
    }
}

/// Returns a warning about a proxy's URL, or about entries of `NO_PROXY`, that HTTP clients silently ignore.
pub fn proxy_warning() -> Option<String> {
    invalid_url_warning().or_else(bypass_warning)
}

/// Omits the URL, which can contain a password.
fn invalid_url_warning() -> Option<String> {
    let is_invalid = |url: &Setting| Matcher::builder().all(&*url.value).build_strict().is_err();
    let name = [HTTPS, HTTP, ALL].into_iter().filter_map(variable).find(is_invalid)?.name;
    Some(format!(
        "{name} is ignored, because it is not a URL like `http://proxy.example.com:3128`. Remove quotes and spaces, and percent-encode the user name and password"
    ))
}

fn bypass_warning() -> Option<String> {
    [HTTPS, HTTP, ALL].into_iter().find_map(variable)?;
    let Setting { name, value } = variable(BYPASS)?;

    let ignored = ignored_entries(&value).join("`, `");
    (!ignored.is_empty()).then(|| {
        format!(
            "{name} has entries that match no host: `{ignored}`. Write entries like `.corp.example` or `10.0.0.0/8`, separated by commas, without wildcards, schemes or ports"
        )
    })
}

fn ignored_entries(list: &str) -> Vec<&str> {
    let entries = Vec::from_iter(list.split(',').map(str::trim));
    // Lists that serve many programs often contain both spellings.
    let has_twin = |entry: &str| {
        let host = entry.rsplit_once(':').map_or(entry, |(host, _)| host);
        let host = host.trim_start_matches(['*', '.']);
        entries.iter().any(|other| other.trim_start_matches('.') == host && can_match(other))
    };
    entries.iter().copied().filter(|entry| !can_match(entry) && !has_twin(entry)).collect()
}

fn can_match(entry: &str) -> bool {
    let (address, bits) = entry.split_once('/').unwrap_or((entry, "0"));
    let is_network = address.parse::<IpAddr>().is_ok() && bits.parse::<u8>().is_ok();
    let is_name = entry.chars().all(|it| it.is_ascii_alphanumeric() || "._-".contains(it));
    is_network || is_name || entry == "*"
}

fn variable(names: [&'static str; 2]) -> Option<Setting> {
    let (name, value) = names.into_iter().find_map(|name| Some((name, env::var(name).ok()?)))?;
    (!value.is_empty()).then(|| Setting { name, value: value.into() })
}

/// Returns whether parsers would take a part of the password for the host or the port.
fn has_unescaped_password(url: &str) -> bool {
    let rest = url.split_once("://").map_or(url, |(_, rest)| rest);
    rest.rsplit_once('@').is_some_and(|(credentials, _)| credentials.contains(['/', '?', '#']))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn entries_are_reported_exactly_if_they_match_nothing() {
        for (list, host) in [
            ("*", "s3.corp.test"),
            ("a.test, .corp.test,", "s3.corp.test"),
            ("*.corp.test", "s3.corp.test"),
            ("*.corp.test,corp.test", "s3.corp.test"),
            ("s3.corp.test:9000", "s3.corp.test"),
            ("https://s3.corp.test", "s3.corp.test"),
            ("a.test s3.corp.test", "s3.corp.test"),
            ("10.0.0.0/8", "10.0.0.1"),
            ("10.*", "10.0.0.1"),
            ("fd00::1", "[fd00::1]"),
            ("[fd00::1]", "[fd00::1]"),
        ] {
            let rules = Matcher::builder().all("proxy.test:3128").no(list).build_lossy();
            let is_bypassed = !Proxies::from(rules).intercepts(&format!("https://{host}:9000/"));
            assert_eq!(ignored_entries(list).is_empty(), is_bypassed, "{list}");
        }
    }
}
