//! The host names of documentation, if it has some of its own. Its scripts come from the authors of crates, so in a registry that needs a
//! sign-in they must not run on the registry's own host.

use cratekeeper_domain::{CanonicalName, Checksum, CrateName};
use percent_encoding::percent_decode_str;
use url::Url;

/// Query of the first request after a browser was admitted. If its cookie is still missing then, the browser does not keep it.
pub const SIGNED_IN: &str = "signed-in";

/// Maximum length of a part of a host name.
const LABEL_CHARS_MAX: usize = 63;

/// Where browsers read documentation. The paths are the same as on the registry's own host.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DocsUrl {
    /// Host name in lower case.
    pub host: String,
    pub port: Option<u16>,
    /// Whether each crate has a host name of its own, below `host`. Otherwise, scripts of one crate can read the documentation of all others.
    pub by_crate: bool,
    /// Host name of the registry, which is above `host`. Cookies for documentation belong to it.
    pub registry_host: String,
}

impl DocsUrl {
    /// Returns whether documentation is at this host, as [`plain_host`] returns it.
    pub fn has(&self, host: &str) -> bool {
        if self.by_crate {
            let below = host.strip_suffix(&self.host);
            below.is_some_and(|below| below.ends_with('.'))
        } else {
            host == self.host
        }
    }

    /// Returns the URL of documentation. `None` if `path`, which can have a query, is not that of a crate's documentation.
    pub fn at(&self, path: &str) -> Option<Url> {
        let host = self.host_of(&krate_at(path)?);
        let mut url = Url::parse(&format!("https://{host}{path}")).ok()?;
        url.set_port(self.port).ok()?;
        Some(url)
    }

    fn host_of(&self, krate: &CanonicalName) -> String {
        if self.by_crate { format!("{}.{}", label(krate), self.host) } else { self.host.clone() }
    }
}

/// Returns the crate in a path such as `/docs/anvils/1.0.0/anvils/index.html`.
pub fn krate_at(path: &str) -> Option<CanonicalName> {
    let name = path.strip_prefix("/docs/")?.split(['/', '?', '#']).next()?;
    // The router decodes names, too. Otherwise, the registry's own host would show documentation at `/docs/%61nvils`.
    let name = percent_decode_str(name).decode_utf8().ok()?;
    Some(CrateName::parse(&name).ok()?.canonical())
}

/// Returns a host name without its port, in lower case.
pub fn plain_host(host: &str) -> String {
    let name = host.split(':').next().unwrap_or_default();
    name.trim_end_matches('.').to_ascii_lowercase()
}

/// Returns the part of a host name that belongs to a crate alone. Names that browsers would not accept there are replaced by a hash. It begins with a
/// digit, so it is never the name of another crate.
fn label(krate: &CanonicalName) -> String {
    let name = krate.as_str().replace('_', "-");
    // `xn--` begins a name in another alphabet.
    let fits = name.len() <= LABEL_CHARS_MAX && !name.ends_with('-') && !name.starts_with("xn--");
    if fits { name } else { format!("0{:.40}", Checksum::of(name.as_bytes()).to_string()) }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn docs(by_crate: bool) -> DocsUrl {
        DocsUrl {
            host: "docs.crates.example.com".to_owned(),
            port: None,
            by_crate,
            registry_host: "crates.example.com".to_owned(),
        }
    }

    fn at(docs: &DocsUrl, path: &str) -> String {
        let url = docs.at(path);
        url.map_or_else(|| "nowhere".to_owned(), |url| url.to_string())
    }

    #[test]
    fn each_crate_can_have_its_own_host() {
        let (one, many) = (docs(false), docs(true));
        let path = "/docs/Forge_Metal/1.0.0/forge_metal/?search=a b";
        let below = "docs.crates.example.com/docs/Forge_Metal/1.0.0/forge_metal/?search=a%20b";
        assert_eq!(at(&one, path), format!("https://{below}"));
        assert_eq!(at(&many, path), format!("https://forge-metal.{below}"));
        assert_eq!(
            at(&many, "/docs/%46orge%5fmetal"),
            "https://forge-metal.docs.crates.example.com/docs/%46orge%5fmetal"
        );
        let with_port = DocsUrl { port: Some(8443), ..one };
        assert_eq!(at(&with_port, "/docs/a"), "https://docs.crates.example.com:8443/docs/a");
        for elsewhere in
            ["", "/docs", "/docs/", "/docs//evil.example", "/me", "//evil.example/docs/a"]
        {
            assert_eq!(at(&many, elsewhere), "nowhere", "{elsewhere}");
        }
    }

    #[test]
    fn two_crates_never_share_a_host() {
        let label_of = |name: &str| label(&CrateName::parse(name).expect("a name").canonical());
        let long = "a".repeat(64);
        for odd in ["a_", "xn--a", "a__", &long] {
            let label = label_of(odd);
            assert!(label.starts_with('0') && label.len() == 41, "{label}");
        }
        assert_ne!(label_of("a_"), label_of("a__"));
        assert_eq!(label_of("A_b"), "a-b");
    }

    #[test]
    fn requests_are_recognized_by_their_host() {
        let (one, many) = (docs(false), docs(true));
        let has = |docs: &DocsUrl, host: &str| docs.has(&plain_host(host));
        for host in ["docs.crates.example.com", "DOCS.crates.example.com.:443"] {
            assert!(has(&one, host) && !has(&many, host), "{host}");
        }
        let host = "anvils.docs.crates.example.com:8443";
        assert!(has(&many, host) && !has(&one, host));
        for other in ["crates.example.com", "evildocs.crates.example.com", ""] {
            assert!(!has(&one, other) && !has(&many, other), "{other}");
        }
    }
}
