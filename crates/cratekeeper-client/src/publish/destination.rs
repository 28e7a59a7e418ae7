//! Decides whether a name in cargo's configuration means the registry that this command calls.

use anyhow::{anyhow, bail};
use cratekeeper_api::IndexConfig;
use cratekeeper_formats::client_settings::CRATES_IO;
use reqwest::Method;

use crate::cargo_connection::CargoAccess;
use crate::client::{Api, CargoFiles, REGISTRIES, Retry, is_same_url, server_url};

pub(super) struct Destination {
    pub(super) files: CargoFiles,
    /// The address that the caller has named, and the public one. They differ behind a port forward.
    urls: Vec<String>,
    /// The value of `--registry`.
    flag: Option<String>,
    /// The value of cargo's option `--index`.
    index: Option<String>,
    pub(super) access: CargoAccess,
}

impl Destination {
    /// Fails if `--registry` or `--index` names another registry. A project can define that name, so the caller's token must not follow it.
    pub(super) async fn find(
        api: &Api,
        flag: Option<&str>,
        index: Option<String>,
    ) -> anyhow::Result<Destination> {
        let call = api.at_root(Method::GET, &["index", "config.json"]).retry(Retry::OUTAGES);
        let config: IndexConfig = call.json().await?;
        let (files, urls) = (CargoFiles::here(), vec![api.url().to_owned(), config.api]);

        let defined = files.definitions(REGISTRIES);
        let names = flag.into_iter().chain(defined.iter().map(|it| it.name.as_str()));
        let mut indexes =
            index.as_deref().into_iter().chain(names.filter_map(|name| files.index_of(name)));
        let url = indexes.find_map(|index| find_url(&urls, index)).unwrap_or(api.url());

        let mut access = CargoAccess::fetch(api, url).await?;
        access.keep_credentials(&files);
        let destination = Destination { files, urls, flag: flag.map(str::to_owned), index, access };
        match (flag, &destination.index) {
            (_, Some(other)) if !destination.has_index(other) => {
                bail!("cannot publish: `--index` is {other}, but this command calls {}", api.url())
            }
            (Some(name), _) if !destination.has_name(name) => {
                bail!("cannot publish: {}", destination.explain(name))
            }
            _ => Ok(destination),
        }
    }

    /// Fails unless a crate with this `publish` in its manifest is meant for this registry.
    pub(super) fn check(&self, allowed: Option<&[String]>) -> anyhow::Result<()> {
        let allows = |name: &str| allowed.is_none_or(|all| all.iter().any(|it| it == name));
        let forbidden = || anyhow!("`publish` in its Cargo.toml does not allow it");
        if let Some(name) = &self.flag {
            return allows(name).then_some(()).ok_or_else(forbidden);
        }

        let default = self
            .files
            .text(&["registry", "default"])
            .filter(|it| self.index.is_none() && *it != CRATES_IO && allows(it));
        match (default, allowed) {
            (Some(name), _) if !self.has_name(name) => bail!(
                "cargo's default registry {}. To publish here, add `--registry {}`",
                self.explain(name),
                self.name()
            ),
            (_, Some(names)) if !names.iter().any(|name| self.has_name(name)) => {
                let private = names.iter().find(|it| *it != CRATES_IO);
                bail!(
                    "its registry {}",
                    self.explain(private.or(names.first()).ok_or_else(forbidden)?)
                )
            }
            _ => Ok(()),
        }
    }

    /// Returns whether one of these names is undefined, and could therefore mean this registry.
    pub(super) fn is_unclear(&self, allowed: &[String]) -> bool {
        let is_undefined = |name: &String| name != CRATES_IO && self.files.index_of(name).is_none();
        self.flag.is_none() && allowed.iter().any(is_undefined)
    }

    /// Returns the name that manifests should use.
    pub(super) fn name(&self) -> String {
        let defined = self.files.definitions(REGISTRIES).into_iter().map(|it| it.name);
        let known = self.flag.clone().into_iter().chain(defined).find(|name| self.has_name(name));
        known.unwrap_or_else(|| self.access.registry_name().to_owned())
    }

    /// Returns the index for which cargo packages. If cargo knows several of ours, `--registry` decides, and then the workspace's dependencies.
    pub(super) fn choose_index<'a>(&self, mut used: impl Iterator<Item = &'a str>) -> String {
        let of_dependency = used.find(|index| self.flag.is_none() && self.has_index(index));
        let known =
            self.index.as_deref().or(of_dependency).or_else(|| self.files.index_of(&self.name()));
        known.map_or_else(|| format!("sparse+{}/index/", self.urls[0]), str::to_owned)
    }

    fn has_index(&self, index: &str) -> bool {
        self.access.is_own_index(index) || find_url(&self.urls, index).is_some()
    }

    fn has_name(&self, name: &str) -> bool {
        match self.files.index_of(name) {
            _ if name == CRATES_IO => false,
            Some(index) => self.has_index(index),
            None => name == self.access.registry_name(),
        }
    }

    /// Returns what a name of another registry means.
    fn explain(&self, name: &str) -> String {
        let (here, own) = (&self.urls[0], self.name());
        match self.files.index_of(name) {
            _ if name == CRATES_IO => format!("`{name}` is crates.io, which needs `cargo publish`"),
            Some(index) => format!(
                "`{name}` is {}, but this command calls {here}. Choose the registry with `--server` or `cratekeeper login`",
                index.escape_debug()
            ),
            None => {
                format!("`{name}` is not in cargo's configuration. The name of {here} is `{own}`")
            }
        }
    }
}

fn find_url<'a>(urls: &'a [String], index: &str) -> Option<&'a str> {
    let server = server_url(index).ok()?;
    urls.iter().map(String::as_str).find(|url| is_same_url(url, server.as_str()))
}
