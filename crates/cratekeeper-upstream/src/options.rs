//! Configuration of an upstream, and its validation.

use std::path::PathBuf;

use cratekeeper_base::CaCertificates;
use cratekeeper_domain::Format;
use reqwest::header::HeaderValue;
use url::{Origin, Url};

use crate::audience::{Advice, Audience};

/// Configuration of one upstream, as the operator wrote it.
#[derive(Clone)]
pub struct Options {
    pub audience: Audience,
    pub format: Format,
    /// For crates, `crates.io`, or `sparse+` and the URL of a sparse index. For other formats, the URL that their clients use.
    pub index: String,
    /// File with the token for the index and [`Options::hosts`]. Read for every request, so it can change at any time.
    pub token_file: Option<PathBuf>,
    /// More hosts that get the token and may have private addresses. An entry without a scheme has that of the index.
    pub hosts: Vec<String>,
    /// Only for Go, with the syntax of `GOSUMDB`.
    pub checksum_database: Option<String>,
    /// How the upstream's operator can reach ours. Part of every request.
    pub contact: String,
    /// Proxy for all requests. `None` uses the environment: `HTTPS_PROXY`, `HTTP_PROXY`, `ALL_PROXY` and `NO_PROXY`.
    pub proxy: Option<String>,
    /// Trusted in addition to the system's.
    pub ca_certificates: CaCertificates,
    /// Maximum size of a tarball.
    pub tarball_bytes_max: u64,
    /// Maximum size of all tarballs that the mirror stores. This crate does not use it.
    pub stored_bytes_max: u64,
    /// Days without a download after which the mirror deletes a public file. 0 keeps all files. This crate does not use it.
    pub unused_days: u32,
    /// For Maven and Python: patterns of the only packages that come from this upstream. Without any, it has all others.
    pub packages: Vec<String>,
    /// For images: the hosts with which their names begin. Without any, it is that of the index.
    pub image_hosts: Vec<String>,
    /// For images: patterns of the tags that also resolve to digests which have left them during their waiting period.
    pub rolling_tags: Vec<String>,
    /// For plain files: the name of a [`FileKind`](crate::FileKind).
    pub kind: Option<String>,
    /// For plain files without a kind: patterns of the paths that can get other content. Without any, there is a default.
    pub changing: Vec<String>,
    /// Send no requests.
    pub offline: bool,
}

/// A value that the operator must correct.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{problem}")]
pub struct InvalidOption {
    /// Name of the configuration key in `[upstream.NAME]`.
    pub key: &'static str,
    problem: String,
}

impl InvalidOption {
    pub(crate) fn new(key: &'static str, problem: impl Into<String>) -> InvalidOption {
        InvalidOption { key, problem: problem.into() }
    }
}

impl Options {
    /// Returns the options for an index of crates, with nothing else set.
    pub fn for_crates(index: &str, contact: &str) -> Options {
        Options {
            audience: Audience::Operator,
            format: Format::Crate,
            index: index.to_owned(),
            token_file: None,
            hosts: Vec::new(),
            contact: contact.to_owned(),
            proxy: None,
            ca_certificates: CaCertificates::default(),
            tarball_bytes_max: 0,
            stored_bytes_max: 0,
            unused_days: 0,
            packages: Vec::new(),
            image_hosts: Vec::new(),
            rolling_tags: Vec::new(),
            kind: None,
            changing: Vec::new(),
            checksum_database: None,
            offline: false,
        }
    }

    /// Returns the URL of the index, with a slash at its end.
    pub(crate) fn index_url(&self) -> Result<Url, InvalidOption> {
        let Advice { index, token_file, .. } = self.audience.advice();
        let text = self.index.trim();
        let url = match self.format {
            Format::Crate => sparse_url(text),
            // `go env GOPROXY` prints a list, which would be a valid URL.
            Format::Go => web_url(text).filter(|_| !text.contains([',', '|'])),
            _ => web_url(text),
        };
        let expected = self.format.facts().expected_index;
        let mut url = url.ok_or_else(|| {
            let other = web_url(text).filter(|_| self.format == Format::Crate);
            let formats = format_words(|it| it != Format::Crate);
            let advice = other.map_or_else(String::new, |_| format!(", or a `format`: {formats}"));
            let problem = format!("invalid {index} {text:?}: expected {expected}{advice}");
            InvalidOption::new("index", problem)
        })?;
        if has_credentials(&url) {
            let problem = format!(
                "the {index} contains a user name or a password. Put the token into a file, and name it in {token_file}"
            );
            return Err(InvalidOption::new("index", problem));
        }
        if !url.path().ends_with('/') {
            let path = format!("{}/", url.path());
            url.set_path(&path);
        }
        Ok(url)
    }

    /// Returns the origins of the index and of all `hosts`.
    pub(crate) fn origins(&self, index: &Url) -> Result<Vec<Origin>, InvalidOption> {
        let mut origins = vec![index.origin()];
        for text in &self.hosts {
            let text = text.trim();
            // A pattern would be a valid URL, but match no host.
            let is_host =
                |url: &Url| url.path() == "/" && !has_credentials(url) && !text.contains('*');
            let valid = url_or_host(text, index.scheme()).filter(is_host);
            let url = valid.ok_or_else(|| {
                let host = self.audience.advice().host;
                let problem = format!(
                    "invalid {host} {text:?}: expected a host like \"crates.example.com\", \"crates.example.com:8443\" or \"https://crates.example.com\""
                );
                InvalidOption::new("hosts", problem)
            })?;
            origins.push(url.origin());
        }
        Ok(origins)
    }

    pub(crate) fn user_agent(&self) -> Result<HeaderValue, InvalidOption> {
        let contact = self.contact.trim();
        let text = format!("cratekeeper/{} ({contact})", env!("CARGO_PKG_VERSION"));
        let value = HeaderValue::from_bytes(text.as_bytes()).ok();
        value.filter(|_| !contact.is_empty()).ok_or_else(|| {
            let problem = format!(
                "invalid upstream contact {contact:?}: expected one line, such as an email address"
            );
            InvalidOption::new("contact", problem)
        })
    }

    /// The error does not contain the value, because proxy URLs can contain passwords.
    pub(crate) fn proxy_url(&self) -> Result<Option<Url>, InvalidOption> {
        let Some(text) = &self.proxy else {
            return Ok(None);
        };
        let url = url_or_host(text.trim(), "http");
        let problem =
            "invalid upstream proxy: expected a URL like \"http://proxy.example.com:3128\"";
        url.map(Some).ok_or_else(|| InvalidOption::new("proxy", problem))
    }
}

/// Lists values of the key `format` for an error message.
pub fn format_words(is_listed: impl Fn(Format) -> bool) -> String {
    let listed = Format::ALL.into_iter().filter(|it| is_listed(*it));
    let mut words = Vec::from_iter(listed.map(|it| format!("{:?}", it.word())));
    let last = words.pop().unwrap_or_default();
    format!("{} or {last}", words.join(", "))
}

fn sparse_url(text: &str) -> Option<Url> {
    let sparse =
        if text.eq_ignore_ascii_case("crates.io") { crates_index::sparse::URL } else { text };
    sparse.strip_prefix("sparse+").and_then(web_url)
}

/// Parses a URL that requests can be sent to. Queries have no meaning here, so they are mistakes.
pub(crate) fn web_url(text: &str) -> Option<Url> {
    let url = Url::parse(text).ok()?;
    let valid = matches!(url.scheme(), "http" | "https")
        && url.query().is_none()
        && url.fragment().is_none();
    valid.then_some(url)
}

/// Like [`web_url`], but a text without a scheme gets this one.
fn url_or_host(text: &str, scheme: &str) -> Option<Url> {
    if text.contains("://") {
        return web_url(text);
    }
    web_url(&format!("{scheme}://{text}"))
}

pub(crate) fn has_credentials(url: &Url) -> bool {
    !url.username().is_empty() || url.password().is_some()
}

#[cfg(test)]
mod tests {
    use insta::assert_snapshot;

    use super::*;

    fn options(index: &str) -> Options {
        Options::for_crates(index, "platform@example.com")
    }

    #[test]
    fn an_index_is_crates_io_or_a_sparse_url() {
        let url = |index: &str| options(index).index_url().map(String::from);
        let public = crates_index::sparse::URL.strip_prefix("sparse+").unwrap();
        assert_eq!(url("crates.io").as_deref(), Ok(public));
        assert_eq!(url(" Crates.IO\n").as_deref(), Ok(public));
        let expected = Ok("https://example.com/index/");
        assert_eq!(url("sparse+https://example.com/index/").as_deref(), expected);
        assert_eq!(url("sparse+https://example.com/index").as_deref(), expected);

        let refused = |index: &str| url(index).unwrap_err();
        assert_snapshot!(refused("crates.io/"), @r#"invalid upstream index "crates.io/": expected "crates.io" or "sparse+https://…/""#);
        assert_snapshot!(refused("https://example.com/"), @r#"invalid upstream index "https://example.com/": expected "crates.io" or "sparse+https://…/", or a `format`: "image", "npm", "pypi", "maven", "go", "gem" or "file""#);
        assert_snapshot!(refused("sparse+https://me:secret@example.com/"), @"the upstream index contains a user name or a password. Put the token into a file, and name it in `token_file`");
        for index in ["", "sparse+", "sparse+file:///index/", "sparse+https://"] {
            assert_eq!(refused(index).key, "index", "{index}");
        }
    }

    #[test]
    fn hosts_have_the_scheme_of_the_index_unless_they_name_one() {
        let origins = |host: &str| {
            let mut options = options("sparse+https://example.com/");
            options.hosts = vec![host.to_owned()];
            let origins = options.origins(&options.index_url()?)?;
            Ok::<_, InvalidOption>(origins[1].ascii_serialization())
        };
        for (host, origin) in [
            ("Cdn.example.com", "https://cdn.example.com"),
            ("10.0.0.5:8443", "https://10.0.0.5:8443"),
            ("[fd00::1]", "https://[fd00::1]"),
            ("http://cdn.example.com:80/", "http://cdn.example.com"),
        ] {
            assert_eq!(origins(host).as_deref(), Ok(origin));
        }
        assert_snapshot!(origins("cdn.example.com/crates").unwrap_err(), @r#"invalid upstream host "cdn.example.com/crates": expected a host like "crates.example.com", "crates.example.com:8443" or "https://crates.example.com""#);
        for host in ["", "*.example.com", "a b", "ftp://example.com", "me@example.com"] {
            let refused = origins(host);
            assert!(refused.is_err_and(|error| error.key == "hosts"), "{host} is accepted");
        }
    }

    #[test]
    fn the_user_agent_names_a_contact() {
        let user_agent = |contact: &str| {
            let mut options = options("crates.io");
            options.contact = contact.to_owned();
            options.user_agent()
        };
        let version = env!("CARGO_PKG_VERSION");
        let expected = format!("cratekeeper/{version} (Jürgen <j@example.com>)");
        assert_eq!(user_agent("Jürgen <j@example.com>").unwrap().as_bytes(), expected.as_bytes());
        assert_snapshot!(user_agent("a\nb").unwrap_err(), @r#"invalid upstream contact "a\nb": expected one line, such as an email address"#);
        assert!(user_agent(" ").is_err());
    }

    #[test]
    fn an_invalid_proxy_does_not_show_its_password() {
        let proxy = |text: &str| {
            let mut options = options("crates.io");
            options.proxy = Some(text.to_owned());
            options.proxy_url().map(|url| url.map(String::from))
        };
        let expected = Ok(Some("http://proxy.example.com:3128/".to_owned()));
        assert_eq!(proxy("proxy.example.com:3128"), expected);
        assert_eq!(proxy("http://proxy.example.com:3128"), expected);
        assert_snapshot!(proxy("socks5://me:secret@proxy.example.com").unwrap_err(), @r#"invalid upstream proxy: expected a URL like "http://proxy.example.com:3128""#);
    }
}
