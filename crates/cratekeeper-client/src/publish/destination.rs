//! Decides whether a name in cargo's configuration means the registry that this command calls.

use anyhow::{anyhow, bail};
use cratekeeper_api::IndexConfig;
use cratekeeper_formats::client_settings::CRATES_IO;
use reqwest::Method;

use crate::cargo_connection::CargoAccess;
use crate::client::{Api, CargoFiles, REGISTRIES, Retry, is_same_url, server_url};

pub(super) struct Destination {
    files: CargoFiles,
    /// The address that the caller has named, and the public one. They differ behind a port forward.
    urls: Vec<String>,
    /// The value of `--registry`.
    flag: Option<String>,
    /// The index as cargo knows it.
    pub(super) index: String,
    pub(super) access: CargoAccess,
}

impl Destination {
    /// Fails if `--registry` names another registry. A project can define that name, so the caller's token must not follow it.
    pub(super) async fn find(api: &Api, flag: Option<&str>) -> anyhow::Result<Destination> {
        let call = api.at_root(Method::GET, &["index", "config.json"]).retry(Retry::OUTAGES);
        let config: IndexConfig = call.json().await?;
        let (files, urls) = (CargoFiles::here(), vec![api.url().to_owned(), config.api]);

        let defined = files.definitions(REGISTRIES);
        let names = flag.into_iter().chain(defined.iter().map(|it| it.name.as_str()));
        let mut indexes = names.filter_map(|name| files.index_of(name));
        let known = indexes.find_map(|index| Some((index.to_owned(), find_url(&urls, index)?)));
        let (index, url) = known.unwrap_or_else(|| (api.index_url(), api.url()));

        let access = CargoAccess::fetch(api, url).await?;
        let destination = Destination { files, urls, flag: flag.map(str::to_owned), index, access };
        match flag {
            Some(name) if !destination.has_name(name) => {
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

        let default =
            self.files.text(&["registry", "default"]).filter(|it| *it != CRATES_IO && allows(it));
        match (default, allowed) {
            (Some(name), _) if !self.has_name(name) => bail!(
                "cargo's default registry {}. To publish here, add `--registry {}`",
                self.explain(name),
                self.access.registry_name()
            ),
            (_, Some(names)) if !names.iter().any(|name| self.has_name(name)) => {
                bail!("its registry {}", self.explain(names.first().ok_or_else(forbidden)?))
            }
            _ => Ok(()),
        }
    }

    fn has_name(&self, name: &str) -> bool {
        match self.files.index_of(name) {
            _ if name == CRATES_IO => false,
            Some(index) => find_url(&self.urls, index).is_some(),
            None => name == self.access.registry_name(),
        }
    }

    /// Returns what a name of another registry means.
    fn explain(&self, name: &str) -> String {
        let (here, own) = (&self.urls[0], self.access.registry_name());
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
