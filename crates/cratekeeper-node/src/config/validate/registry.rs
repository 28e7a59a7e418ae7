//! Validates `[registry]`: what may be published, and who may read.

use std::time::Duration;

use anyhow::ensure;
use cratekeeper_domain::{CrateName, Rules};
use cratekeeper_services::app::ReadAccess;
use url::Url;

use super::values::{incorrect, invalid, seconds};
use crate::config::file::{ConfigFile, Registry};

/// A node hears from a majority once a second, and after an election. A shorter time would be too strict.
const TOKEN_TRUST_MIN: Duration = Duration::from_secs(3);
const WITHOUT_QUORUM_SECONDS_MAX: u64 = 7 * 24 * 60 * 60;

/// Accepts the names that cargo accepts for a registry, as far as they also work in environment variables.
pub(super) fn name(registry: &Registry) -> anyhow::Result<String> {
    let name = &registry.name;
    let allowed = |letter: char| letter.is_ascii_alphanumeric() || "-_".contains(letter);
    let expected = "letters, digits, \"-\" and \"_\", starting with a letter";
    ensure!(
        name.starts_with(|first: char| first.is_ascii_alphabetic()) && name.chars().all(allowed),
        invalid("registry name", name, expected, "registry.name")
    );
    Ok(name.clone())
}

pub(super) fn read_access(registry: &Registry) -> anyhow::Result<ReadAccess> {
    match registry.read_access.as_str() {
        "public" => Ok(ReadAccess::Public),
        "authenticated" => Ok(ReadAccess::Authenticated),
        other => Err(invalid(
            "read access",
            other,
            "\"public\" or \"authenticated\"",
            "registry.read_access",
        )),
    }
}

pub(super) fn rules(
    config: &ConfigFile,
    public_url: &str,
    other_urls: &[Url],
) -> anyhow::Result<Rules> {
    let registry = &config.registry;
    let aliases = &registry.own_index_aliases;
    index_urls("registry.own_index_aliases", aliases)?;
    let allowed = registry.allowed_registries.as_deref().unwrap_or_default();
    index_urls("registry.allowed_registries", allowed)?;
    let mut own_index_urls = vec![format!("sparse+{public_url}/index/")];
    own_index_urls.extend(aliases.iter().cloned());
    let other_urls = other_urls.iter().map(|url| url.as_str().trim_end_matches('/'));
    own_index_urls.extend(other_urls.map(|url| format!("sparse+{url}/index/")));
    let reserved_names = registry.reserved_names.iter().map(|name| {
        let name =
            CrateName::parse(name).map_err(|error| incorrect("registry.reserved_names", error))?;
        Ok(name.canonical().as_str().to_owned())
    });
    Ok(Rules {
        own_index_urls,
        upstream_index_urls: config.upstream.values().filter_map(|it| it.index.clone()).collect(),
        allowed_registries: registry.allowed_registries.clone(),
        unpacked_bytes_max: registry.unpacked_bytes_max,
        entries_max: registry.entries_max,
        features_max: registry.features_max,
        dependencies_max: registry.dependencies_max,
        require_description: registry.require_description,
        require_license: registry.require_license,
        allow_wildcard_requirements: registry.allow_wildcard_requirements,
        reserved_names: reserved_names.collect::<anyhow::Result<_>>()?,
    })
}

fn index_urls(key: &str, urls: &[String]) -> anyhow::Result<()> {
    for url in urls {
        let bare = url.strip_prefix("sparse+").unwrap_or(url);
        let expected = "the same URL as in cargo's configuration, such as \"sparse+https://crates.example.org/index/\"";
        ensure!(Url::parse(bare).is_ok(), invalid("index URL", url, expected, key));
    }
    Ok(())
}

pub(super) fn token_trust(registry: &Registry) -> anyhow::Result<Duration> {
    let key = "registry.token_trust_seconds";
    let trust = seconds(key, registry.token_trust_seconds)?;
    let expected = format!(
        "at least {} seconds, or every election would look like a lost quorum",
        TOKEN_TRUST_MIN.as_secs()
    );
    ensure!(trust >= TOKEN_TRUST_MIN, invalid("time", trust.as_secs(), &expected, key));
    Ok(trust)
}

pub(super) fn reads_without_quorum(registry: &Registry) -> anyhow::Result<Duration> {
    let key = "registry.reads_without_quorum_seconds";
    let limit = registry.reads_without_quorum_seconds;
    let expected = format!("at most {WITHOUT_QUORUM_SECONDS_MAX} seconds");
    ensure!(limit <= WITHOUT_QUORUM_SECONDS_MAX, invalid("time", limit, &expected, key));
    Ok(Duration::from_secs(limit))
}
