//! Other URLs at which clients reach this registry, such as its name inside of a container network. Their answers lead back to the same address.

use http::{HeaderMap, Uri};
use url::Url;

use crate::addresses::{host_in, plain_host, requested_host};

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct OtherUrls(Vec<OtherUrl>);

#[derive(Debug, Clone, PartialEq, Eq)]
struct OtherUrl {
    /// As [`plain_host`] returns it.
    host: String,
    /// Without a slash at the end.
    url: String,
}

impl OtherUrls {
    pub fn new(urls: &[Url]) -> OtherUrls {
        let urls = urls.iter().filter_map(|url| {
            Some(OtherUrl {
                host: host_in(url)?,
                url: url.as_str().trim_end_matches('/').to_owned(),
            })
        });
        OtherUrls(urls.collect())
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// `host` is as [`plain_host`] returns it.
    pub fn has_host(&self, host: &str) -> bool {
        self.0.iter().any(|known| known.host == host)
    }

    /// Returns the URL to which a request was sent. `None` unless it is one of these: clients can send any host, and a cache could then give the answer
    /// to others.
    pub fn of(&self, uri: &Uri, headers: &HeaderMap) -> Option<&str> {
        if self.0.is_empty() {
            return None;
        }
        let host = plain_host(requested_host(uri, headers)?);
        let known = self.0.iter().find(|known| known.host == host)?;
        Some(&known.url)
    }
}

#[cfg(test)]
mod tests {
    use http::HeaderValue;
    use http::header::HOST;

    use super::*;

    #[test]
    fn only_configured_hosts_are_repeated() {
        let urls = ["http://registry:8080/", "https://crates.internal/packages"];
        let urls = urls.map(|url| Url::parse(url).expect("a URL"));
        let urls = OtherUrls::new(&urls);
        let sent_to = |host: &'static str| {
            let headers = HeaderMap::from_iter([(HOST, HeaderValue::from_static(host))]);
            urls.of(&Uri::from_static("/npm/@acme/ui"), &headers)
        };
        assert_eq!(sent_to("Registry:8080"), Some("http://registry:8080"));
        let internal = Some("https://crates.internal/packages");
        assert_eq!(sent_to("crates.internal"), internal);
        assert_eq!(sent_to("crates.internal:443"), internal);
        for other in ["registry", "registry:8081", "evil.example", ""] {
            assert_eq!(sent_to(other), None, "{other}");
        }
        // HTTP/2 has no header for it.
        let complete = Uri::from_static("https://crates.internal/npm/@acme/ui");
        assert_eq!(urls.of(&complete, &HeaderMap::new()), internal);
        assert_eq!(OtherUrls::default().of(&complete, &HeaderMap::new()), None);
    }
}
