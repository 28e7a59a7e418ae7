//! Addresses that file packages had in a registry from which they were imported. Lock files and the settings of clients still contain them, so the
//! node changes requests for them into requests for its own paths.

mod paths;

use std::sync::Arc;

use cratekeeper_domain::Format;
use cratekeeper_formats::npm::tarball_url::Layout;
use http::Method;
pub use paths::python_names;
use url::Url;

use super::TrailingSlash;
use super::aliases::{host_in, plain_host, requested_host, set_path};

#[derive(Debug, PartialEq, Eq)]
pub struct OldAddress {
    pub format: Format,
    /// Without a slash at the end.
    pub url: String,
    /// As [`plain_host`] returns it.
    pub host: String,
    /// Without a slash at the end, so it is empty for the root of the host.
    pub path: String,
    /// Only matters for npm.
    pub layout: Layout,
}

impl OldAddress {
    /// Returns `None` for a URL without a host.
    pub fn new(format: Format, url: &Url, layout: Layout) -> Option<OldAddress> {
        // Requests have no empty segments either.
        let segments = url.path().split('/').filter(|it| !it.is_empty());
        let path: String = segments.flat_map(|segment| ["/", segment]).collect();
        Some(OldAddress {
            format,
            url: url.origin().ascii_serialization() + &path,
            host: host_in(url)?,
            path,
            layout,
        })
    }

    /// Returns the part of a path below this address, without a slash at its beginning.
    fn rest_of<'a>(&self, path: &'a str) -> Option<&'a str> {
        let rest = path.strip_prefix(&self.path)?;
        rest.strip_prefix('/').or(rest.is_empty().then_some(rest))
    }
}

/// Marks a request that was sent to an old address.
#[derive(Debug, Clone)]
pub struct OldRequest {
    pub address: Arc<OldAddress>,
    /// False if no client of the format requests such a path.
    pub is_known: bool,
    /// The path that the client has requested.
    pub path: String,
}

#[derive(Debug, Clone, Default)]
pub struct OldAddresses(Vec<Arc<OldAddress>>);

impl OldAddresses {
    pub fn new(addresses: Vec<OldAddress>) -> OldAddresses {
        OldAddresses(addresses.into_iter().map(Arc::new).collect())
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the longest address that contains a path, and the rest of the path. `host` is as [`plain_host`] returns it.
    pub fn find<'a>(&self, host: &str, path: &'a str) -> Option<(&Arc<OldAddress>, &'a str)> {
        let on_host = self.0.iter().filter(|address| address.host == host);
        let found = on_host.filter_map(|address| Some((address, address.rest_of(path)?)));
        found.max_by_key(|(address, _)| address.path.len())
    }

    /// Changes the path of a request to one of these addresses, and marks it. Headers such as `X-Forwarded-Host` do not count, because caches ignore
    /// them.
    pub(crate) fn resolve<B>(&self, request: &mut hyper::Request<B>) {
        if self.is_empty() {
            return;
        }
        let host = requested_host(request.uri(), request.headers()).map(plain_host);
        let found = host.and_then(|host| self.find(&host, request.uri().path()));
        let Some((address, rest)) = found else {
            return;
        };
        let slash = request.extensions().get::<TrailingSlash>().map_or("", |_| "/");
        let requested = format!("{}{slash}", request.uri().path().trim_end_matches('/'));

        let here = paths::here(address.format, rest, request.method() == Method::POST);
        // Relative links in the list of a Python package only fit below `simple/`.
        if address.format == Format::Pypi && !rest.contains('/') {
            request.extensions_mut().remove::<TrailingSlash>();
        }
        // The root of a format gives an error the form that its clients expect.
        let path = here.as_deref().unwrap_or(address.format.facts().root);
        set_path(request.uri_mut(), path);
        let is_known = here.is_some_and(|here| here == request.uri().path());
        let address = Arc::clone(address);
        let mark = OldRequest { address, is_known, path: requested };
        request.extensions_mut().insert(mark);
    }
}

#[cfg(test)]
mod tests {
    use http::header::HOST;

    use super::*;

    /// Returns the path of a request here, or `None` if it is refused.
    fn resolved(host: &str, path: &str) -> Option<String> {
        let addresses = [
            (Format::Npm, "https://old.example.com/"),
            (Format::Maven, "https://old.example.com/repository//jars"),
            (Format::Gem, "http://old.example.com:9292/"),
        ];
        let parse = |(format, url)| OldAddress::new(format, &Url::parse(url).ok()?, Layout::Usual);
        let addresses = OldAddresses::new(addresses.into_iter().filter_map(parse).collect());
        let builder = hyper::Request::builder().uri(path).header(HOST, host);
        let mut request = builder.body(()).expect("a request");
        addresses.resolve(&mut request);
        let mark = request.extensions().get::<OldRequest>();
        let is_answered = mark.is_none_or(|mark| mark.is_known);
        is_answered.then(|| request.uri().to_string())
    }

    #[test]
    fn the_longest_address_on_the_host_wins() {
        for (host, path, here) in [
            ("OLD.example.com:443", "/docs?a=b", Some("/npm/docs?a=b")),
            ("old.example.com", "/repository/jars/a", Some("/maven/a")),
            ("old.example.com", "/repository/jars2", Some("/npm/repository/jars2")),
            ("old.example.com", "/repository/jars", None),
            ("old.example.com", "/", None),
            ("old.example.com:9292", "/", Some("/gems")),
            ("old.example.com:9293", "/docs", Some("/docs")),
            ("new.example.com", "/docs", Some("/docs")),
        ] {
            assert_eq!(resolved(host, path).as_deref(), here, "{host}{path}");
        }
    }
}
