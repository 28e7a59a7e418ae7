//! Validates `registry.old_addresses`: where imported file packages were before.

use anyhow::ensure;
use cratekeeper_domain::Format;
use cratekeeper_formats::npm::tarball_url::Layout;
use cratekeeper_services::addresses::docs_url::{self, DocsUrl};
use cratekeeper_services::addresses::{OldAddress, OldAddresses, host_in};
use url::Url;

use super::http::registry_url;
use super::values::{incorrect, invalid};

const KEY: &str = "registry.old_addresses";
/// Each request is compared with all of them, and each has its own metrics.
const ADDRESSES_MAX: usize = 1000;
/// Where the paths of this registry begin. The root of a later format only counts if it is served, so that no configuration becomes invalid.
const OWN_PATHS: &str = "/- /_ /admin /api/openapi.json /api/v1 /assets /at /crates /docs /feed.atom /gems /go /index /invitation /login /logout /maven /me /npm /packages /pypi /recall /search /setup /teams /upstream /users /v2";

/// What this registry has itself.
pub(super) struct Own<'a> {
    pub(super) urls: &'a [&'a str],
    pub(super) docs_url: Option<&'a DocsUrl>,
    pub(super) formats: &'a [Format],
}

pub(super) fn parse(texts: &[String], own: &Own<'_>) -> anyhow::Result<OldAddresses> {
    let expected = format!("up to {ADDRESSES_MAX}");
    ensure!(
        texts.len() <= ADDRESSES_MAX,
        invalid("number of old addresses", texts.len(), &expected, KEY)
    );
    let mut addresses: Vec<OldAddress> = Vec::new();
    for text in texts {
        let refused = |problem| incorrect(KEY, format!("invalid old address {text:?}: {problem}"));
        let address = address(text).map_err(refused)?;
        must_fit(&address, own).map_err(refused)?;
        let is_same = |it: &&OldAddress| it.host == address.host && it.path == address.path;
        match addresses.iter().find(is_same) {
            // The lists of several imports can repeat an address.
            Some(earlier) if *earlier == address => {}
            Some(earlier) => return Err(refused(conflict(earlier, &address))),
            None => addresses.push(address),
        }
    }
    Ok(OldAddresses::new(addresses))
}

fn address(text: &str) -> Result<OldAddress, String> {
    let (prefix, rest) = text.split_once('+').unwrap_or_default();
    let format = format(prefix)?;
    let (plain, example) = rest.split_once('#').unwrap_or((rest, ""));
    let expected = || {
        format!(
            "expected an http or https URL without user, password and query, such as \"{prefix}+https://old.example.com/repository/main/\""
        )
    };
    let url = registry_url(plain).filter(|url| url.password().is_none());
    let found = url.as_ref().ok_or_else(expected)?;
    let layout = match example {
        "" => layout_of_product(found),
        _ if format == Format::Npm => layout_like(example)?,
        _ => return Err("only an address of npm can have something after `#`".to_owned()),
    };
    let address = OldAddress::new(format, found, layout).ok_or_else(expected)?;
    match address.url.rsplit_once('/') {
        Some((above, "simple" | "+simple")) if format == Format::Pypi => {
            Err(format!("files and uploads are not below the index, so write \"pypi+{above}/\""))
        }
        _ => Ok(address),
    }
}

fn format(prefix: &str) -> Result<Format, String> {
    let found = Format::of_file_packages().find(|it| it.as_str() == prefix);
    let problem = match prefix {
        "image" | "helm" => {
            "images and charts cannot have old addresses; change their names in the projects"
        }
        "sparse" | "crate" | "cargo" => {
            "the old index of crates belongs in registry.own_index_aliases"
        }
        _ => {
            let all = Vec::from_iter(Format::of_file_packages().map(Format::as_str));
            &format!("expected `{}+` before the URL", all.join("+`, `"))
        }
    };
    found.ok_or_else(|| problem.to_owned())
}

/// Recognizes Gitea, Artifactory and GitLab by their paths.
fn layout_of_product(url: &Url) -> Layout {
    let segments: Vec<&str> = url.path().split('/').filter(|it| !it.is_empty()).collect();
    match segments[..] {
        [.., "api", "packages", _, "npm"] => Layout::VersionFolder,
        [.., "api", "npm", _] | [.., "packages", "npm"] => Layout::RepeatedScope,
        _ => Layout::Usual,
    }
}

fn layout_like(example: &str) -> Result<Layout, String> {
    let found = Layout::ALL.into_iter().find(|it| it.example() == example);
    found.ok_or_else(|| {
        let examples = Layout::ALL.map(Layout::example).join("`, `");
        format!(
            "after `#`, expected how lock files spell the path of a tarball: one of `{examples}`"
        )
    })
}

/// Fails if the registry cannot serve an address, or if that would hide something else.
fn must_fit(address: &OldAddress, own: &Own<'_>) -> Result<(), String> {
    if !own.formats.contains(&address.format) {
        let format = address.format.as_str();
        return Err(format!("packages.formats does not contain \"{format}\""));
    }
    let host_name = docs_url::plain_host(&address.host);
    if own.docs_url.is_some_and(|docs| docs.has(&host_name)) {
        return Err("its host is that of docs.url, which only serves documentation".to_owned());
    }
    let mut urls = own.urls.iter().flat_map(|url| Url::parse(url));
    let on_host = urls.find(|url| host_in(url).as_ref() == Some(&address.host));
    match on_host.and_then(|url| hidden(address, &url, own.formats)) {
        Some(url) => Err(format!(
            "it would hide {url}, which this registry needs itself; give the registry a host name of its own"
        )),
        None => Ok(()),
    }
}

/// Returns one of our own URLs that overlaps with an address on the same host.
fn hidden(address: &OldAddress, own: &Url, formats: &[Format]) -> Option<String> {
    // A proxy removes the path of our URL from requests.
    let prefix = Some(own.path().trim_end_matches('/')).filter(|it| !it.is_empty());
    // Our address of the same format keeps working.
    let is_replaced = |path: &str| path == address.path && path == address.format.facts().root;
    let contains = |outer: &str, inner: &str| format!("{inner}/").starts_with(&format!("{outer}/"));
    let overlaps = |path: &&str| contains(path, &address.path) || contains(&address.path, path);
    if address.path.is_empty() {
        return Some(own.to_string());
    }
    let roots = formats.iter().map(|format| format.facts().root);
    let paths = OWN_PATHS.split(' ').chain(roots).filter(|path| !is_replaced(path));
    let path = paths.chain(prefix).find(overlaps)?;
    Some(own.origin().ascii_serialization() + path)
}

fn conflict(earlier: &OldAddress, address: &OldAddress) -> String {
    let other = format!("\"{}+{}/\"", earlier.format.as_str(), earlier.url);
    if earlier.format == address.format {
        format!("requests to it look like those to {other}; keep the one that lock files contain")
    } else {
        format!("{other} has the same host and path, but each address can only have one format")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parsed(texts: &[&str]) -> anyhow::Result<OldAddresses> {
        let own = Own {
            urls: &["https://new.example.com", "http://inner.example.com/all"],
            docs_url: None,
            formats: &[Format::Npm, Format::Pypi, Format::Maven, Format::Go],
        };
        let owned: Vec<String> = texts.iter().map(|it| (*it).to_owned()).collect();
        parse(&owned, &own)
    }

    #[test]
    fn formats_can_share_a_host_with_each_other_and_with_the_registry() {
        let addresses = parsed(&[
            "npm+https://old.example.com",
            "npm+https://old.example.com:443/",
            "maven+https://old.example.com/jars/",
            "go+https://old.example.com:8443/",
            "maven+https://new.example.com/maven/",
            "npm+https://new.example.com/api/packages/acme/npm/",
            "npm+https://new.example.com/artifactory/api/npm/main/",
            "npm+https://new.example.com/x/#@scope%2Fname/-/1.0.0/name-1.0.0.tgz",
            "npm+https://new.example.com:4873/",
        ])
        .expect("they are valid");
        for (path, layout) in [
            ("/api/packages/acme/npm", Layout::VersionFolder),
            ("/artifactory/api/npm/main", Layout::RepeatedScope),
            ("/x", Layout::VersionFolderWithAt),
        ] {
            let (found, _) = addresses.find("new.example.com", path).expect("it exists");
            assert_eq!(found.layout, layout);
        }
    }

    #[test]
    fn a_later_format_reserves_its_root_only_if_it_is_served() {
        let old = address("npm+https://new.example.com/files/npm/").expect("it is valid");
        let own = Url::parse("https://new.example.com").expect("a URL");
        assert_eq!(hidden(&old, &own, &[Format::Npm]), None);
        assert!(hidden(&old, &own, &[Format::Npm, Format::File]).is_some());
    }

    #[test]
    fn no_route_of_the_api_can_be_hidden() {
        let document = crate::openapi::document();
        let paths = document["paths"].as_object().expect("it has paths");
        for path in paths.keys() {
            let address = format!("npm+https://new.example.com{path}");
            assert!(parsed(&[&address]).is_err(), "add {path} to OWN_PATHS");
        }
    }

    #[test]
    fn a_mistake_in_an_old_address_is_explained() {
        for (text, advice) in [
            ("https://old.example.com/", "expected `npm+`"),
            ("https://old.example.com/a/+simple/", "expected `npm+`"),
            ("image+https://old.example.com/", "images and charts"),
            ("helm+https://old.example.com/", "images and charts"),
            ("sparse+https://old.example.com/", "own_index_aliases"),
            ("npm+old.example.com", "an http or https URL"),
            ("npm+https://:a@old.example.com/", "without user, password"),
            ("npm+https://old.example.com/#a", "@scope/name/-/name-1"),
            ("go+https://old.example.com/#a", "only an address of npm"),
            ("pypi+https://a.example/b/simple/", "https://a.example/b/\""),
            ("gem+https://old.example.com/gems/", "packages.formats"),
            ("npm+http://new.example.com/", "hide https://new.example.com/,"),
            ("npm+https://new.example.com/api/", "example.com/api/"),
            ("go+https://new.example.com/npm/", "example.com/npm,"),
            ("npm+https://new.example.com/docs/a", "example.com/docs,"),
            ("npm+http://inner.example.com/all/a", "example.com/all,"),
            ("npm+http://old.example.com/a", "keep the one"),
            ("go+https://old.example.com/a", "only have one format"),
        ] {
            let error = parsed(&["npm+https://old.example.com/a/", text]).expect_err(text);
            assert!(error.to_string().contains(advice), "{error}");
        }
    }
}
