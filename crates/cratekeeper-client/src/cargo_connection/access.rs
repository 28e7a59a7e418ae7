//! The connection as arguments and variables for a cargo that this program starts.

use std::io::Write;
use std::process::Command;

use anyhow::Context;
use cratekeeper_formats::client_settings::Registry;
use tempfile::NamedTempFile;

use super::{CA_VARIABLE, CargoConnection, PROVIDER, read_authorities};
use crate::client::{Api, CargoFiles, REGISTRIES, Retry, is_same_url};
use crate::user_settings::cause;

pub(crate) struct CargoAccess {
    /// The values of `--config`.
    settings: Vec<String>,
    /// They contain tokens.
    variables: Vec<(String, String)>,
    authorities: Option<NamedTempFile>,
    registry_name: String,
}

impl CargoAccess {
    /// Adds only what cargo's configuration lacks, so vendored sources stay. `url` is the address under which manifests know the registry.
    pub(crate) async fn fetch(api: &Api, url: &str) -> anyhow::Result<CargoAccess> {
        let names = api.get(&["setup"]).retry(Retry::OUTAGES).json().await?;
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
        let mut variables = Vec::new();
        for registry in registries.iter().filter(|it| it.gets_token) {
            let passed = files.passed_token(&registry.url).filter(|it| it.is_from_variable);
            let token = passed.as_ref().map(|it| it.token.as_str()).or(api.token());
            variables.extend(registry.variables(token));
        }

        let authorities = read_authorities(api.ca_file(), &files)?.map(write_temporary).transpose();
        Ok(CargoAccess {
            settings: settings.collect(),
            variables,
            authorities: authorities.context("cannot write a temporary file")?,
            registry_name: registries
                .first()
                .context("the registry serves no crates")?
                .name
                .clone(),
        })
    }

    /// Returns the name under which cargo then knows the registry.
    pub(crate) fn registry_name(&self) -> &str {
        &self.registry_name
    }

    /// Gives cargo the sources and the CA, but no token. cargo ignores `--config` before its subcommand if there is another after it.
    pub(crate) fn configure(&self, cargo: &mut Command) {
        cargo.args(self.settings.iter().flat_map(|setting| ["--config", setting]));
        cargo.envs(self.authorities.iter().map(|file| (CA_VARIABLE, file.path())));
    }

    /// Also gives cargo the token. Build scripts and macros do not inherit it.
    pub(crate) fn authorize(&self, cargo: &mut Command) {
        self.configure(cargo);
        cargo.envs(self.variables.iter().cloned());
        for (name, token) in self.variables.iter().filter(|(name, _)| name.ends_with("_TOKEN")) {
            // A build script that runs cargo may need the variable that the user has set.
            if std::env::var(name).as_ref() != Ok(token) {
                cargo
                    .args(["value=''", "force=true"].map(|it| format!("--config=env.{name}.{it}")));
            }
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

fn write_temporary(text: String) -> std::io::Result<NamedTempFile> {
    let mut file = NamedTempFile::new()?;
    file.write_all(text.as_bytes())?;
    Ok(file)
}
