//! Other addresses of the index, such as that of a registry whose crates were imported. Old lock files and cargo's configuration contain them, so
//! the node answers there as if they were `/index/`.

use cratekeeper_domain::{CrateName, Version, index_path, name_at_index_path};
use http::header::HOST;
use http::{HeaderMap, Uri};
use url::Url;

#[derive(Debug, Default)]
pub struct IndexAliases(Vec<Alias>);

#[derive(Debug)]
struct Alias {
    /// As [`plain_host`] returns it.
    host: String,
    /// Begins and ends with a slash.
    path: String,
}

impl IndexAliases {
    /// `urls` are index URLs as in cargo's configuration.
    pub fn new<'a>(urls: impl IntoIterator<Item = &'a String>) -> IndexAliases {
        let aliases = urls.into_iter().filter_map(|url| {
            let url = Url::parse(url.strip_prefix("sparse+").unwrap_or(url)).ok()?;
            Some(Alias {
                host: host_in(&url)?,
                path: format!("{}/", url.path().trim_end_matches('/')),
            })
        });
        IndexAliases(aliases.collect())
    }

    /// Changes the path of a request to one of these addresses, and returns whether it is one.
    pub(crate) fn resolve<B>(&self, request: &mut hyper::Request<B>) -> bool {
        if self.0.is_empty() {
            return false;
        }
        let Some(host) = requested_host(request.uri(), request.headers()).map(plain_host) else {
            return false;
        };
        let path = request.uri().path();
        let mut aliases = self.0.iter().filter(|alias| alias.host == host);
        if let Some(path) = aliases.find_map(|alias| path_here(path.strip_prefix(&alias.path)?)) {
            set_path(request.uri_mut(), &path);
            return true;
        }
        false
    }
}

/// Returns the host to which a client has sent a request, with its port, if it names one.
pub fn requested_host<'a>(uri: &'a Uri, headers: &'a HeaderMap) -> Option<&'a str> {
    let header = || headers.get(HOST)?.to_str().ok();
    uri.authority().map(|it| it.as_str()).or_else(header)
}

/// Returns the path at which this registry has a file of an index. `None` for everything else, because our own API and pages can be below the same
/// address.
fn path_here(path: &str) -> Option<String> {
    if matches!(path, "config.json" | "info/refs") {
        return Some(format!("/index/{path}"));
    }
    let name = name_at_index_path(path);
    if name.is_some_and(|name| index_path(&name).eq_ignore_ascii_case(path)) {
        return Some(format!("/index/{path}"));
    }
    // Where cargo has kept the old `config.json`, it continues to use its address for downloads.
    let mut parts = path.rsplit('/');
    let (end, version, name) = (parts.next()?, parts.next()?, parts.next()?);
    let is_download = end == "download"
        && Version::parse(&version.replace("%2B", "+")).is_ok()
        && CrateName::parse(name).is_ok()
        && !path.starts_with("upstream/");
    is_download.then(|| format!("/api/v1/crates/{name}/{version}/download"))
}

/// Returns the host of a URL, as [`plain_host`] does.
pub fn host_in(url: &Url) -> Option<String> {
    let host = url.host_str()?;
    Some(match url.port() {
        Some(port) => plain_host(&format!("{host}:{port}")),
        None => plain_host(host),
    })
}

/// Returns a host in lower case, without the usual ports. A proxy may have removed the encryption, so the scheme of the request is unknown.
pub fn plain_host(host: &str) -> String {
    let usual = host.strip_suffix(":443").or(host.strip_suffix(":80"));
    usual.unwrap_or(host).to_ascii_lowercase()
}

/// Replaces the path of a URI, and keeps its query.
pub(crate) fn set_path(uri: &mut Uri, path: &str) {
    let query = uri.query().map(|query| format!("?{query}"));
    let changed = format!("{path}{}", query.unwrap_or_default());
    let mut parts = uri.clone().into_parts();
    parts.path_and_query = changed.parse().ok();
    if let Ok(changed) = Uri::from_parts(parts) {
        *uri = changed;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the path of a request after the aliases were applied.
    fn resolved(host: &str, path: &str) -> String {
        let urls = [
            "sparse+https://old.example.com/api/v1/crates/",
            "sparse+http://old.example.com:8000/git/index",
        ];
        let aliases = IndexAliases::new(&urls.map(str::to_owned));
        let request = hyper::Request::builder().uri(path).header(HOST, host);
        let mut request = request.body(()).expect("a request");
        aliases.resolve(&mut request);
        request.uri().to_string()
    }

    #[test]
    fn only_the_old_host_has_the_old_index() {
        for (path, here) in [
            ("/api/v1/crates/config.json", "/index/config.json"),
            ("/api/v1/crates/an/vi/anvils", "/index/an/vi/anvils"),
            ("/api/v1/crates/3/a/abc", "/index/3/a/abc"),
            ("/api/v1/crates/dl/anvils/1.0.0/download", "/api/v1/crates/anvils/1.0.0/download"),
            (
                "/api/v1/crates/info/refs?service=git-upload-pack",
                "/index/info/refs?service=git-upload-pack",
            ),
        ] {
            for host in ["old.example.com", "OLD.example.com:443"] {
                assert_eq!(resolved(host, path), here);
            }
            for host in ["new.example.com", "old.example.com:8000"] {
                assert_eq!(resolved(host, path), path, "{host}");
            }
        }
        let other = resolved("old.example.com:8000", "/git/index/an/vi/anvils");
        assert_eq!(other, "/index/an/vi/anvils");
    }

    #[test]
    fn an_alias_hides_no_call_of_the_api() {
        for path in [
            "/api/v1/crates?q=anvils",
            "/api/v1/crates/new",
            "/api/v1/crates/anvils",
            "/api/v1/crates/anvils/versions",
            "/api/v1/crates/anvils/owners",
            "/api/v1/crates/anvils/1.0.0/yank",
            "/api/v1/crates/anvils/1.0.0/download",
            "/api/v1/accounts",
            "/crates/anvils",
        ] {
            assert_eq!(resolved("old.example.com", path), path);
        }
    }
}
