//! The variables of cargo. Its builds depend on the path of its home, so that changes only for a source replacement, which no variable can hold.

use std::path::{Path, PathBuf};
use std::{env, fs};

use anyhow::Context;
use cratekeeper_formats::client_settings::SettingsFile::CargoConfig;
use cratekeeper_formats::client_settings::{Setting, by_hand};
use sha2::{Digest, Sha256};
use toml::Table;

use super::{Variables, parent, text_of};
use crate::cargo_connection::{CA_VARIABLE, CargoConnection, NamedUrl, PROVIDER, read_authorities};
use crate::client::{CargoFiles, REGISTRIES, SOURCES, cargo_variable, env_marker};
use crate::environment::overlay::{link_missing, link_once};
use crate::user_settings::{Access, CARGO_HOMES, copy_with, encode, resolve, write_atomically};

/// What cargo and rustup create when they need it. It belongs in the user's home, which CI systems cache and other jobs lock.
const SHARED_FOLDERS: [&str; 3] = ["bin", "git", "registry"];
const SHARED_FILES: [&str; 7] = [
    ".crates.toml",
    ".crates2.json",
    ".global-cache",
    ".package-cache",
    ".package-cache-mutate",
    "credentials.toml",
    "env",
];

impl Variables<'_> {
    pub(super) fn cargo(&mut self) -> anyhow::Result<()> {
        let home = self.locations.cargo_home();
        let files = CargoFiles::read(Some(&env::current_dir()?), Some(&home)).with_variables();
        let mut connection = CargoConnection::new(&self.connection.registry, &[&files]);

        for registry in connection.registries() {
            let name = registry.name.as_str();
            if let Some(place) = self.find_namesake(&registry, &files) {
                self.notes.insert(format!("cargo's registry `{name}` stays as it is, because it has another URL in {place}."));
                self.lacks_cargo |= registry.gets_token;
                connection.needs.settings.retain(|it| it.key[1] != name && it.text() != Some(name));
            } else if registry.gets_token {
                self.cargo_registry(&registry, &files);
            }
        }
        connection.explain_mirrors(&self.connection.registry);
        self.note_cargo_projects(&connection);
        self.notes.extend(connection.needs.notes);

        if let Some(authorities) = read_authorities(self.api.ca_file(), &files)? {
            let file = self.folder.join("cargo-ca.pem");
            fs::write(&file, authorities)
                .with_context(|| format!("cannot write {}", file.display()))?;
            self.set_path(CA_VARIABLE, &file)?;
        }

        let (own, mut settings) = (CargoFiles::read(None, Some(&home)), connection.needs.settings);
        let mut sources = settings.iter().filter(|it| it.key[0] == SOURCES);
        if sources.all(|setting| own.text(&setting.parts()) == setting.text()) {
            self.replace(&["CARGO_HOME"], text_of(&home)?);
            return Ok(());
        }
        settings.retain(|it| it.key[2] != PROVIDER);
        self.cargo_home(&settings)
    }

    /// Returns the place that gives this name another URL. The variables of an earlier `env` do not count.
    fn find_namesake(&self, ours: &NamedUrl, files: &CargoFiles) -> Option<String> {
        files.namesakes(REGISTRIES, &ours.name, &ours.url).iter().find_map(|it| match it.file {
            Some(file) => Some(self.locations.shown(file)),
            None => (!files.is_from_env(&it.name)).then(|| cargo_variable(&it.name, "INDEX")),
        })
    }

    fn note_cargo_projects(&mut self, connection: &CargoConnection) {
        for (file, config) in self.projects.cargo_configs() {
            for ours in connection.registries().iter().filter(|it| it.gets_token) {
                if let Some(place) = self.find_namesake(ours, &config) {
                    self.notes.insert(format!(
                        "cargo ignores the other URL of `{}` in {place}.",
                        ours.name
                    ));
                }
            }
            let differs = |ours: &Setting| {
                config.text(&ours.parts()).is_some_and(|it| Some(it) != ours.text())
            };
            if connection.needs.settings.iter().any(|it| it.key[2] == "replace-with" && differs(it))
            {
                self.note_bypass("cargo", "replace-with", &file);
            }
        }
    }

    fn cargo_registry(&mut self, registry: &NamedUrl, files: &CargoFiles) {
        let (name, variable) = (&registry.name, cargo_variable(&registry.name, "TOKEN"));
        // A job can have a token of its own for publishing.
        let own = files.variable(name, "TOKEN").filter(|_| !files.is_from_env(name));
        self.replace(&[&variable], "");
        self.values.extend(registry.variables(own.or(self.api.token())));

        if own.is_some() {
            // It must not appear in the output, or reach later steps.
            self.values.remove(&variable);
            self.notes.insert(format!("cargo sends the token in `{variable}` to this registry. Unset it if it belongs to another one."));
        } else {
            self.values.extend([env_marker(name, self.api.token())]);
        }
    }

    /// Gives cargo a home with these settings. It lacks our token, so all jobs with equal settings share it, and with it their builds.
    fn cargo_home(&mut self, settings: &[Setting]) -> anyhow::Result<()> {
        let real = std::path::absolute(self.locations.path(CargoConfig))?;
        let (editor, notes) = copy_with(self.locations, CargoConfig, settings)?;
        let mut config: Table =
            editor.text().parse().ok().context("cannot copy cargo's configuration")?;

        // Then cargo also reads the user's own file, and joins the lists of both.
        let is_above = env::current_dir()?
            .ancestors()
            .any(|it| resolve(&it.join(".cargo")) == resolve(parent(&real)));
        if is_above {
            let complete = config.clone();
            remove_lists(&mut config);
            if config != complete {
                let shown = self.locations.shown(&real);
                self.notes.insert(format!("The lists in {shown} now apply only to projects next to or below its folder. To build elsewhere, run `env` there."));
            }
        } else {
            self.notes.extend(notes);
        }

        let digest = Sha256::digest(format!("{is_above}{}", by_hand(CargoConfig, settings)));
        let lasting = parent(&real).join(CARGO_HOMES).join(hex::encode(&digest[..4]));
        let home = create_home(lasting, &real, &config).or_else(|error| {
            self.notes.insert(format!(
                "cargo compiles all dependencies in each job: cannot write to {}: {error}.",
                parent(&real).display()
            ));
            create_home(self.folder.join("cargo"), &real, &config)
        })?;
        self.set_path("CARGO_HOME", &home)
    }
}

fn create_home(home: PathBuf, real_config: &Path, config: &Table) -> anyhow::Result<PathBuf> {
    let real = parent(real_config);
    let copy = home.join(real_config.file_name().unwrap_or_default());
    write_atomically(&copy, &encode(&config.to_string()), Access::Private)?;

    if home.starts_with(real) {
        // Jobs on GitLab have cargo's home in the project, and `cargo publish` needs a clean one.
        fs::write(parent(&home).join(".gitignore"), "*\n")?;
        // A link in this place would form a cycle.
        fs::write(home.join(CARGO_HOMES), "")?;
        for name in SHARED_FOLDERS {
            fs::create_dir_all(real.join(name))?;
        }
        for name in SHARED_FILES {
            link_once(&real.join(name), &home.join(name))?;
        }
    }
    link_missing(real, &home)?;
    Ok(home)
}

fn remove_lists(table: &mut Table) {
    table.retain(|_, value| !value.is_array());
    table.iter_mut().filter_map(|(_, value)| value.as_table_mut()).for_each(remove_lists);
}
