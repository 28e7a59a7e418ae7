//! The registry that is imported: the index of a running one, the clone of a Git index, or a folder with tarballs.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use anyhow::{Context, ensure};
use bytes::{Bytes, BytesMut};
use cratekeeper_api::IndexConfig;
use cratekeeper_domain::{
    CRATES_IO, Checksum, Dependency, Format, Listing, UpstreamLine, Version, parse_upstream_file,
};
use cratekeeper_upstream::{Fault, IndexAnswer, Upstream};
use futures::TryStreamExt;
use url::Url;

use super::TARBALL_BYTES_MAX;
use crate::client::Api;
use crate::import::faults::{patient, unreadable};
use crate::import::sources::Access;
use crate::import::{leads_here, own_config, switched};
use crate::text_file::read_text;

pub(super) struct OldRegistry {
    /// `None` for a folder with tarballs.
    pub(super) upstream: Option<Upstream>,
    /// Index URL in cargo's configuration, if it is known.
    pub(super) index_url: Option<String>,
    /// The clone of a Git index, or the folder with tarballs.
    pub(super) folder: Option<PathBuf>,
    has_token: bool,
}

/// All crates, by their names in lower case.
pub(super) type Catalog = BTreeMap<String, OldCrate>;

/// Why crates cannot be read, by their names in lower case, or by the paths of their tarballs.
pub(super) type ReadFailures = BTreeMap<String, String>;

pub(super) struct OldCrate {
    pub(super) name: String,
    pub(super) versions: Vec<OldVersion>,
}

pub(super) struct OldVersion {
    pub(super) version: Version,
    pub(super) checksum: Checksum,
    /// `None` if there is no index that says it.
    pub(super) yanked: Option<bool>,
    pub(super) published_ms: Option<u64>,
    pub(super) listing: Option<Listing>,
    /// Names of the crates from the same registry that its users need, in lower case.
    pub(super) needs: BTreeSet<String>,
    /// Where the tarball is, if it is in a folder.
    pub(super) file: Option<PathBuf>,
}

impl OldRegistry {
    pub(super) async fn open(
        source: &str,
        access: &Access,
        api: &Api,
    ) -> anyhow::Result<OldRegistry> {
        let has_token = access.token_file.is_some();
        let connect = |index: &str| access.connect(Format::Crate, index, TARBALL_BYTES_MAX);
        if let Some(url) = source.strip_prefix("sparse+") {
            let upstream = connect(source)?;
            let index_url = upstream.lock_source();
            ensure!(
                index_url != format!("registry+{CRATES_IO}"),
                "crates.io is too large to import. `docs/cargo/mirror.md` shows how to mirror it"
            );
            if let Err(fault) = upstream.check().await {
                // After the switch, this registry refuses the old token.
                if let Ok(own) = own_config(api).await
                    && let Ok(true) =
                        switched::leads_to(&url.parse()?, &own, &access.ca_certificates).await
                {
                    return Err(leads_here(&own));
                }
                return Err(unreadable(fault));
            }
            return Ok(OldRegistry {
                upstream: Some(upstream),
                index_url: Some(index_url),
                folder: None,
                has_token,
            });
        }
        let folder = PathBuf::from(source);
        ensure!(
            folder.is_dir(),
            "invalid source `{source}`: expected the kind of a registry and its URL, such as `nexus+https://old.example.com`. For crates, name the URL of a sparse index, such as `sparse+https://old.example.com/index/`, the folder with the clone of a Git index, or a folder with `.crate` files. `cratekeeper import --help` lists all kinds"
        );
        let config = folder.join("config.json");
        let upstream = if config.exists() {
            let config = read_text(&config)?;
            let upstream = connect(&format!("sparse+{}", host_in(&config)?))?;
            upstream.use_config(config.as_bytes()).map_err(unreadable)?;
            Some(upstream)
        } else {
            None
        };
        Ok(OldRegistry { upstream, index_url: None, folder: Some(folder), has_token })
    }

    /// Reads the index file of a crate.
    pub(super) fn krate(&self, file: &[u8], lower_name: &str) -> anyhow::Result<OldCrate> {
        let lines = parse_upstream_file(file, lower_name)?;
        let name = lines.first().map(|line| line.name.clone());
        let versions = lines.into_iter().map(|line| self.version(line));
        let mut versions: Vec<OldVersion> = versions.collect::<anyhow::Result<_>>()?;
        in_order(&mut versions);
        Ok(OldCrate { name: name.unwrap_or_default(), versions })
    }

    fn version(&self, line: UpstreamLine) -> anyhow::Result<OldVersion> {
        let own_urls: Vec<String> = self.index_url.iter().cloned().collect();
        let listing = Listing::read(&line, &own_urls)?;
        let needs = listing.dependencies.iter().filter(|it| must_exist(it));
        let needs = needs.map(|it| it.crate_name().to_lowercase()).collect();
        Ok(OldVersion {
            version: line.version,
            checksum: line.checksum,
            yanked: Some(line.yanked),
            published_ms: line.published_ms,
            needs,
            listing: Some(listing),
            file: None,
        })
    }

    /// Returns the tarball of a version, and when it was published, if the registry knows that.
    pub(super) async fn tarball(
        &self,
        krate: &OldCrate,
        version: &OldVersion,
    ) -> Result<(Bytes, Option<u64>), Fault> {
        let (content, published_ms) = match (&version.file, &self.upstream) {
            (None, Some(upstream)) => {
                let receive = async || download(upstream, krate, version).await;
                let (content, modified_ms) = match patient(receive).await {
                    Err(Fault::Missing) if self.has_token => {
                        let problem = "the old registry does not have this file, or its host needs the token. In that case, name the host in `--host`";
                        return Err(Fault::Unusable(problem.to_owned()));
                    }
                    received => received?,
                };
                (content, version.published_ms.or(modified_ms))
            }
            (file, _) => {
                let file = file.clone().unwrap_or_default();
                let content = std::fs::read(&file).map_err(|error| {
                    Fault::Unusable(format!("cannot read {}: {error}", file.display()))
                })?;
                (content.into(), version.published_ms)
            }
        };
        let checksum = Checksum::of(&content);
        if checksum != version.checksum {
            return Err(Fault::Unusable(format!(
                "its tarball has the checksum {checksum}, but the index says {}",
                version.checksum
            )));
        }
        Ok((content, published_ms))
    }

    /// Returns the owners of a crate.
    pub(super) async fn owners(&self, krate: &OldCrate) -> Result<Vec<String>, Fault> {
        let Some(upstream) = &self.upstream else {
            return Ok(Vec::new());
        };
        patient(async || upstream.owners(&krate.name).await).await
    }

    /// Returns whether the registry works and accepts the token, so that a failed request concerns only one crate.
    pub(super) async fn works(&self) -> bool {
        let Some(upstream) = &self.upstream else {
            return true;
        };
        match patient(async || upstream.check().await).await {
            Ok(()) => true,
            Err(Fault::Unavailable { .. }) => false,
            // Next to a Git index, there may be no `config.json`. Then any answer is enough.
            Err(_) => self.folder.is_some(),
        }
    }

    /// Returns whether the index URL already leads to the registry with this configuration.
    pub(super) async fn leads_to(&self, config: &IndexConfig) -> bool {
        let Some(upstream) = self.upstream.as_ref().filter(|_| self.folder.is_none()) else {
            return false;
        };
        let answer = upstream.index("config.json", None).await;
        let Ok(IndexAnswer::File { bytes, .. }) = answer else {
            return false;
        };
        let found = serde_json::from_slice::<IndexConfig>(&bytes);
        found.is_ok_and(|found| found.dl == config.dl)
    }
}

/// Sorts versions by date, or else by number. Pages show the last one as the newest, and the index of some registries has no such order.
pub(super) fn in_order(versions: &mut [OldVersion]) {
    versions.sort_by(|one, other| {
        let by_number = one.version.semver().cmp(other.version.semver());
        one.published_ms.cmp(&other.published_ms).then(by_number)
    });
}

/// Returns whether a dependency belongs to the same registry, so that it must be imported first.
fn must_exist(dependency: &Dependency) -> bool {
    dependency.registry.is_none()
}

async fn download(
    upstream: &Upstream,
    krate: &OldCrate,
    version: &OldVersion,
) -> Result<(Bytes, Option<u64>), Fault> {
    let number = version.version.to_string();
    let transfer = upstream.tarball(&krate.name, &number, &version.checksum);
    let mut transfer = transfer.await?;
    let mut content = BytesMut::new();
    while let Some(chunk) = transfer.stream.try_next().await? {
        content.extend_from_slice(&chunk);
    }
    Ok((content.freeze(), transfer.modified_ms))
}

/// Returns the host that a clone's `config.json` names for the API, or else for downloads. It gets the token, as from cargo.
fn host_in(config: &str) -> anyhow::Result<String> {
    let config: serde_json::Value =
        serde_json::from_str(config).context("invalid `config.json`")?;
    let url = config["api"].as_str().or(config["dl"].as_str());
    // The rest of `dl` can contain markers, such as `{crate}`.
    let url = url.and_then(|url| Url::parse(url).ok());
    let url = url.filter(|url| matches!(url.scheme(), "http" | "https"));
    let url = url.context("`config.json` contains no URL for downloads")?;
    Ok(format!("{}/", url.origin().ascii_serialization()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_token_for_a_clone_belongs_to_the_host_of_its_api() {
        let host = |config: &str| host_in(config).ok();
        let found = |host: &str| Some(host.to_owned());
        let both =
            r#"{"dl":"https://cdn.example.com/{crate}","api":"https://a.example.com:8443/x"}"#;
        assert_eq!(host(both), found("https://a.example.com:8443/"));
        let only_downloads = r#"{"dl":"https://cdn.example.com/{crate}-{version}.crate"}"#;
        assert_eq!(host(only_downloads), found("https://cdn.example.com/"));
        assert_eq!(host(r#"{"dl":"/crates"}"#), None);
    }
}
