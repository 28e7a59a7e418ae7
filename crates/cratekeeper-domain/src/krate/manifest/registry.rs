//! Determines which registry a dependency comes from. Without a registry, it comes from crates.io in a manifest, but from this
//! registry in the index.
//! A registry can have several URLs, and cargo treats each spelling as a separate registry. The index therefore uses one spelling for each.

use std::collections::BTreeSet;

use url::Url;

use super::Rules;
use crate::krate::version_facts::Dependency;
use crate::rejection::{Rejection, invalid, shown};

/// URL by which cargo identifies crates.io, even when it reads the sparse index.
pub const CRATES_IO: &str = "https://github.com/rust-lang/crates.io-index";

/// Returns the registry as the index stores it: `None` for this registry, one spelling for crates.io, and any other URL unchanged.
pub(super) fn in_index_terms(url: &str, own_urls: &[String]) -> Option<String> {
    if own_urls.iter().any(|own| is_same(own, url)) {
        return None;
    }
    if is_crates_io(url) {
        return Some(CRATES_IO.to_owned());
    }
    Some(url.to_owned())
}

impl Rules {
    /// Returns whether this is an index URL of this registry.
    pub fn is_own_index(&self, url: &str) -> bool {
        self.own_index_urls.iter().any(|own| is_same(own, url))
    }
}

/// Returns the name of a mirror if this is its index URL, such as `sparse+https://crates.example.org/upstream/crates-io/index/`. The host does not
/// matter, because a registry can have several.
pub fn mirror_at(url: &str) -> Option<String> {
    let url = Url::parse(url.strip_prefix("sparse+").unwrap_or(url)).ok()?;
    let segments: Vec<&str> = url.path_segments()?.filter(|segment| !segment.is_empty()).collect();
    match segments[..] {
        [.., "upstream", name, "index"] => Some(name.to_owned()),
        _ => None,
    }
}

/// Returns whether this is a URL of crates.io, in any of the spellings that cargo accepts.
pub fn is_crates_io(url: &str) -> bool {
    let sparse = url.strip_prefix("sparse+").map(Url::parse);
    let parsed = sparse.and_then(Result::ok);
    let host = parsed.as_ref().and_then(Url::host_str);
    host.is_some_and(|host| host.ends_with(".crates.io"))
        || is_same(url.trim_end_matches('/').trim_end_matches(".git"), CRATES_IO)
}

/// Compares URLs and ignores differences that lead to the same place: case of the host, the default port, a slash at the end.
pub fn is_same(one: &str, other: &str) -> bool {
    let plain = |url: &str| {
        let (protocol, url) = match url.strip_prefix("sparse+") {
            Some(url) => ("sparse+", url),
            None => ("", url),
        };
        let url = Url::parse(url).map_or_else(|_| url.to_owned(), String::from);
        format!("{protocol}{}", url.trim_end_matches('/'))
    };
    one == other || plain(one) == plain(other)
}

/// Decides about registries that neither this configuration nor cargo knows. `is_from_here` returns whether the request takes a
/// dependency from this registry. If so, the URL in the manifest is another address of this registry.
pub(super) fn settle(
    dependencies: &mut [Dependency],
    is_from_here: impl Fn(&Dependency) -> bool,
    rules: &Rules,
    warnings: &mut Vec<String>,
) -> Result<(), Rejection> {
    let mut unknown = BTreeSet::new();
    for dependency in dependencies {
        let Some(url) = dependency.registry.clone() else {
            continue;
        };
        let is_listed = |listed: &Vec<String>| listed.iter().any(|other| is_same(other, &url));
        if url == CRATES_IO || rules.allowed_registries.as_ref().is_some_and(is_listed) {
            continue;
        }
        if let Err(error) = Url::parse(&url) {
            return invalid(format!(
                "the dependency `{}` has an invalid registry URL `{}`: {error}",
                dependency.name,
                shown(&url),
            ));
        }
        if is_from_here(dependency) {
            dependency.registry = None;
        } else if rules.allowed_registries.is_some() {
            return invalid(format!(
                "the dependency `{}` comes from the registry `{}`: only this registry, crates.io and registries on the allowlist are accepted; publish it here, or ask an administrator",
                dependency.name,
                shown(&url),
            ));
        } else if is_listed(&rules.upstream_index_urls) {
            continue;
        }
        unknown.insert(url);
    }
    warnings.extend(unknown.iter().map(|url| {
        format!(
            "Cargo.toml names the registry `{}`; if that is another address of this registry, an administrator should add it to `registry.own_index_aliases`, because cargo treats each address as a different registry",
            shown(url),
        )
    }));
    Ok(())
}
