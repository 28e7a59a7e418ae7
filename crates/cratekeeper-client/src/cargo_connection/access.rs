//! The connection as arguments and variables for a cargo that this program starts.

use std::io::Write;
use std::process::Command;

use anyhow::Context;
use cratekeeper_api::SetupNames;
use cratekeeper_domain::is_same_index;
use cratekeeper_formats::client_settings::Registry;
use tempfile::{NamedTempFile, TempPath};

use super::{CA_VARIABLE, CargoConnection, NamedUrl, PLAIN_PROVIDER, PROVIDER, read_authorities};
use crate::client::{Api, CargoFiles, REGISTRIES, Retry, is_same_url};
use crate::user_settings::cause;

pub(crate) struct CargoAccess {
    /// The values of `--config`.
    settings: Vec<String>,
    /// The registry and its mirrors, each with its token.
    tokens: Vec<(NamedUrl, Option<String>)>,
    authorities: Option<TempPath>,
    registry_name: String,
    /// They include aliases, which get no token: during a migration, another product can still answer there.
    indexes: Vec<String>,
}

impl CargoAccess {
    /// Adds only what cargo's configuration lacks, so vendored sources stay. `url` is the address under which manifests know the registry.
    pub(crate) async fn fetch(api: &Api, url: &str) -> anyhow::Result<CargoAccess> {
        let names: SetupNames = api.get(&["setup"]).retry(Retry::OUTAGES).json().await?;
        let files = CargoFiles::here();
        let mut connection =
            CargoConnection::new(&Registry::new(url, &names).map_err(cause)?, &[&files]);
        connection.avoid_namesakes(&files);

        let missing = connection
            .needs
            .settings
            .iter()
            .filter(|it| it.key[2] != PROVIDER && files.text(&it.parts()).is_none());
        // Names and URLs are validated, so they contain no quotes.
        let settings =
            missing.filter_map(|it| Some(format!("'{}'='{}'", it.key.join("'.'"), it.text()?)));

        let registries = connection.registries();
        let own = registries.first().context("the registry serves no crates")?;
        let (registry_name, named) = (own.name.clone(), [own.url.clone(), api.index_url()]);
        let tokens = registries.into_iter().filter(|it| it.gets_token).map(|registry| {
            let passed = files.passed_token(&registry.url).filter(|it| it.is_from_variable);
            (registry, passed.map(|it| it.token).or_else(|| api.token().map(str::to_owned)))
        });

        let authorities = read_authorities(api.ca_file(), &files)?.map(write_temporary).transpose();
        Ok(CargoAccess {
            settings: settings.collect(),
            tokens: tokens.collect(),
            authorities: authorities.context("cannot write a temporary file")?,
            registry_name,
            indexes: names.indexes.into_iter().chain(named).collect(),
        })
    }

    /// Leaves cargo the credentials that it has. Build scripts that run cargo need them, and do not get ours.
    pub(crate) fn keep_credentials(&mut self, files: &CargoFiles) {
        self.tokens.retain(|(NamedUrl { name, url, .. }, _)| {
            let has_token = files.token(url).is_some_and(|it| !it.is_from_variable);
            let has_keyring =
                files.text(&[REGISTRIES, name, PROVIDER]).is_some_and(|it| it != PLAIN_PROVIDER);
            files.index_of(name).is_none() || !(has_token || has_keyring)
        });
    }

    /// Returns whether an index URL means this registry.
    pub(crate) fn is_own_index(&self, index: &str) -> bool {
        self.indexes.iter().any(|own| is_same_index(own, index))
    }

    /// Returns the name under which cargo then knows the registry.
    pub(crate) fn registry_name(&self) -> &str {
        &self.registry_name
    }

    /// Gives cargo the sources and the CA, but no token. cargo ignores `--config` before its subcommand if there is another after it.
    pub(crate) fn configure(&self, cargo: &mut Command) {
        cargo.args(self.settings.iter().flat_map(|setting| ["--config", setting]));
        cargo.envs(self.authorities.iter().map(|file| (CA_VARIABLE, file)));
    }

    /// Also gives cargo the token. Build scripts and macros do not inherit it.
    pub(crate) fn authorize(&self, cargo: &mut Command) {
        self.configure(cargo);
        for (name, value) in
            self.tokens.iter().flat_map(|(it, token)| it.variables(token.as_deref()))
        {
            // A build script that runs cargo may need the variable that the user has set.
            if name.ends_with("_TOKEN") && std::env::var(&name).as_ref() != Ok(&value) {
                cargo
                    .args(["value=''", "force=true"].map(|it| format!("--config=env.{name}.{it}")));
            }
            cargo.env(name, value);
        }
    }
}

impl CargoConnection {
    /// Published crates name a registry by its URL, so any free name works for them.
    fn avoid_namesakes(&mut self, files: &CargoFiles) {
        for ours in self.urls() {
            let field = if ours.table == REGISTRIES { "index" } else { "registry" };
            let known = files.text(&[ours.table, &ours.name, field]);
            if known.is_some_and(|url| !is_same_url(url, &ours.url)) {
                self.rename(&ours, &format!("cratekeeper-{}", ours.name));
            }
        }
    }
}

/// Closes the file, because curl on Windows may not be able to open it otherwise.
fn write_temporary(text: String) -> std::io::Result<TempPath> {
    let mut file = NamedTempFile::new()?;
    file.write_all(text.as_bytes())?;
    Ok(file.into_temp_path())
}
