//! Which variables connect each client. Most name a copy of the user's file. Others hold the value, because they win over a project's files.

mod cargo;
mod javascript;
mod maven;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::{env, fs};

use anyhow::Context;
use cratekeeper_formats::client_settings::{
    Client, Setting, SettingsFile, Token, Value, rustup_variables,
};
use toml::Table;

use super::identity::{is_exchanged, is_of_job};
use super::overlay::link_missing;
use super::shell::{Shell, Values};
use crate::client::Api;
use crate::probes::is_installed;
use crate::text_file::read_text;
use crate::user_settings::{
    Access, Connection, Locations, Projects, copy_with, encode, mirror_problems, podman_machine,
    write_atomically,
};

/// Gradle compiles its scripts into a cache that CI systems save, so they must not contain the token.
const GRADLE_TOKEN: &str = "CRATEKEEPER_GRADLE_TOKEN";

pub(super) struct Variables<'a> {
    locations: &'a Locations,
    /// The temporary folder.
    folder: &'a Path,
    connection: &'a Connection,
    api: &'a Api,
    shell: Shell,
    projects: Projects,
    /// Only these get notes. Runners have many clients that a job never starts.
    needed: Vec<Client>,
    pub(super) values: Values,
    /// What can still bypass the registry.
    pub(super) notes: BTreeSet<String>,
    /// True if a name that cargo needs belongs to another registry.
    pub(super) lacks_cargo: bool,
}

/// The settings of all clients in one file.
struct FileSettings {
    file: SettingsFile,
    settings: Vec<Setting>,
}

impl FileSettings {
    fn value(&self, key: &[&str]) -> Option<&Value> {
        let found = self.settings.iter().find(|setting| setting.key == key);
        found.map(|setting| &setting.value)
    }

    fn text(&self, key: &[&str]) -> Option<&str> {
        self.settings.iter().find(|setting| setting.key == key)?.text()
    }

    fn secret(&self) -> Option<&str> {
        self.settings.iter().find(|setting| setting.has_token)?.text()
    }
}

impl<'a> Variables<'a> {
    pub(super) fn new(
        locations: &'a Locations,
        folder: &'a Path,
        connection: &'a Connection,
        api: &'a Api,
        shell: Shell,
    ) -> Variables<'a> {
        let projects = Projects::around(&env::current_dir().unwrap_or_default());
        Variables {
            locations,
            folder,
            connection,
            api,
            shell,
            needed: projects.clients(),
            projects,
            values: Values::new(),
            notes: BTreeSet::new(),
            lacks_cargo: false,
        }
    }

    /// Also connects clients that are not installed, because a later step can install them.
    pub(super) fn connect_clients(&mut self) -> anyhow::Result<()> {
        let Connection { registry, token, .. } = self.connection;
        let mut files: BTreeMap<SettingsFile, Vec<Setting>> = BTreeMap::new();
        for client in Client::ALL {
            let own = if client == Client::Gradle {
                token.as_ref().map(|_| Token::variable(GRADLE_TOKEN))
            } else {
                token.clone()
            };
            let needs = client.settings(registry, own.as_ref());
            let misses_mirror =
                needs.settings.is_empty() && registry.serves_public(client.format());
            for setting in needs.settings {
                let settings = files.entry(setting.file).or_default();
                if !settings.contains(&setting) {
                    settings.push(setting);
                }
            }
            if !self.concerns(client) {
                continue;
            }
            if let Some(file) =
                self.api.ca_file().filter(|_| client != Client::Cargo || cfg!(windows))
            {
                self.notes.insert(format!("Your clients must trust the CA in {}.", file.display()));
            }
            // The client is connected all the same, because a job must not bypass the rules.
            self.notes.extend(mirror_problems(registry, client));
            if misses_mirror || self.is_used(client) {
                self.notes.extend(needs.notes);
            }
        }

        for (file, settings) in files {
            let mut clients = Client::ALL.into_iter().filter(|it| it.files().contains(&file));
            let is_needed = clients.clone().any(|client| self.concerns(client));
            let is_used = clients.any(|client| self.is_used(client));
            let earlier_notes = self.notes.clone();
            match self.connect(&FileSettings { file, settings }) {
                Err(error) if is_used => return Err(error),
                _ if !is_needed => self.notes = earlier_notes,
                Err(error) => {
                    self.notes.insert(format!(
                        "A client that this job lacks is not connected: {error:#}."
                    ));
                }
                // Maven's notes are general advice.
                Ok(()) if !is_used && file == SettingsFile::MavenSettings => {
                    self.notes = earlier_notes
                }
                Ok(()) => {}
            }
        }
        self.rustup();
        Ok(())
    }

    /// Lets later commands of `cratekeeper` call the same registry. Other tokens stay where they are: in a variable, they would go to any URL.
    pub(super) fn connect_this_program(&mut self) -> anyhow::Result<()> {
        let api = self.api;
        self.set("CRATEKEEPER_SERVER", api.url());
        if let Some(token) = api.token().filter(|token| is_exchanged(token)) {
            self.set("CRATEKEEPER_TOKEN", token);
        }
        match api.ca_file() {
            Some(file) => self.set_path("CRATEKEEPER_CA_FILE", &std::path::absolute(file)?),
            None => Ok(()),
        }
    }

    pub(super) fn concerns(&self, client: Client) -> bool {
        self.needed.contains(&client)
    }

    fn is_used(&self, client: Client) -> bool {
        let wrappers: &[&str] = match client {
            Client::Maven => &["mvnw"],
            Client::Gradle => &["gradlew"],
            _ => &[],
        };
        is_installed(client) || !self.projects.files(wrappers).is_empty()
    }

    fn connect(&mut self, needs: &FileSettings) -> anyhow::Result<()> {
        match needs.file {
            SettingsFile::CargoConfig => self.cargo(),
            SettingsFile::CargoCredentials | SettingsFile::CargoAuthorities => Ok(()),
            SettingsFile::Npmrc => self.npm(needs),
            SettingsFile::YarnrcYml => self.yarn(needs),
            SettingsFile::Bunfig => self.bun(needs),
            SettingsFile::PipConf => self.pip(needs),
            SettingsFile::UvToml => self.uv(needs),
            SettingsFile::Netrc => self.name_copy(needs, "netrc", &["NETRC"]),
            SettingsFile::MavenSettings => self.maven(needs),
            SettingsFile::GradleInit => self.gradle(needs),
            SettingsFile::GoEnv => self.go(needs),
            SettingsFile::BundleConfig => {
                let copy = self.copy(needs, "bundler")?;
                self.replace(&["BUNDLE_CONFIG"], text_of(&copy)?);
                self.set_path("BUNDLE_USER_CONFIG", &copy)
            }
            SettingsFile::DockerConfig => self.name_home(needs, "docker", "DOCKER_CONFIG"),
            SettingsFile::PodmanAuth => self.name_copy(needs, "podman", &["REGISTRY_AUTH_FILE"]),
            SettingsFile::PodmanRegistries => self.podman(needs),
        }
    }

    fn gradle(&mut self, needs: &FileSettings) -> anyhow::Result<()> {
        if let Some(token) = self.api.token() {
            self.set(GRADLE_TOKEN, token);
        }
        if self.is_used(Client::Gradle) {
            let text = "Gradle gets a new home in each job, so its configuration cache does not work, and tasks can run again. To avoid that, use `cratekeeper setup --yes --client gradle` instead.";
            self.notes.insert(text.to_owned());
        }
        self.name_home(needs, "gradle/init.d", "GRADLE_USER_HOME")
    }

    fn rustup(&mut self) {
        let (registry, token) = (&self.connection.registry, self.connection.token.as_ref());
        let variables = rustup_variables(registry, token.filter(|_| registry.needs_token()));
        if !registry.needs_token() || self.api.token().is_some_and(is_of_job) {
            variables.iter().for_each(|(name, url)| self.set(name, url));
        } else if !variables.is_empty() && self.concerns(Client::Cargo) {
            let text = "rustup is not connected, because it would print your token in its errors. It gets only the short-lived token of a job.";
            self.notes.insert(text.to_owned());
        }
    }

    fn pip(&mut self, needs: &FileSettings) -> anyhow::Result<()> {
        if let Some(url) = needs.text(&["global", "index-url"]) {
            self.set("PIP_INDEX_URL", url);
            // pip ignores an empty value, and would keep the second index of the system or the virtual environment.
            self.set("PIP_EXTRA_INDEX_URL", url);
        }
        self.name_copy(needs, "pip", &["PIP_CONFIG_FILE"])
    }

    /// With `UV_CONFIG_FILE`, uv would ignore all settings of the project.
    fn uv(&mut self, needs: &FileSettings) -> anyhow::Result<()> {
        let Some(url) = needs.text(&["index-url"]) else {
            return Ok(());
        };
        self.set("UV_DEFAULT_INDEX", url);
        self.replace(&["UV_INDEX", "UV_INDEX_URL", "UV_EXTRA_INDEX_URL"], url);

        let file = self.locations.path(needs.file);
        let text = read_text(&file).unwrap_or_default();
        for key in ["[[index]]", "extra-index-url"] {
            if text.lines().any(|line| line.trim_start().starts_with(key)) {
                self.note_bypass("uv", key, &file);
            }
        }

        let index = self.connection.registry.index_url(Client::Uv.format());
        for (name, key) in [
            ("pyproject.toml", "[[tool.uv.index]]"),
            ("uv.toml", "[[index]]"),
            ("uv.lock", "source = { registry"),
        ] {
            let is_other =
                |text: &str| text.contains(key) && !text.contains(index.trim_end_matches('/'));
            let files = self.projects.files(&[name]);
            if let Some((file, _)) = files.iter().find(|(_, text)| is_other(text)) {
                self.note_bypass("uv", key.trim_end_matches(" = { registry"), file);
            }
        }
        Ok(())
    }

    fn go(&mut self, needs: &FileSettings) -> anyhow::Result<()> {
        // Without an upstream, Go keeps its other proxies, and only Go knows them.
        if needs.text(&["GOPROXY"]).is_none() && !is_installed(Client::Go) {
            return Ok(());
        }
        for name in ["GOPROXY", "GONOSUMDB"] {
            match needs.value(&[name]) {
                Some(Value::Text(text)) => self.set(name, text),
                Some(Value::Items(items)) if self.locations.variable(name).is_some() => {
                    self.set_list(name, items);
                }
                _ => {}
            }
        }
        self.name_copy(needs, "go", &["GOENV"])
    }

    /// The variable replaces the main file, so ours begins as a copy of it.
    fn podman(&mut self, needs: &FileSettings) -> anyhow::Result<()> {
        const VARIABLE: &str = "CONTAINERS_REGISTRIES_CONF";
        let places = [
            self.locations.variable(VARIABLE).map(PathBuf::from),
            Some(parent(&self.locations.path(needs.file)).with_extension("")),
            Some(PathBuf::from("/etc/containers/registries.conf")),
        ];
        let main = places.into_iter().flatten().find(|file| file.is_file());
        let theirs = main.as_deref().map(read_text).transpose();
        let merged = theirs.map_err(anyhow::Error::from).and_then(|theirs| {
            with_registries(&theirs.unwrap_or_default(), needs.text(&[]).unwrap_or_default())
        });

        let copy = self.folder.join("registries.conf");
        let text = merged.context("cannot use Podman's registries.conf")?;
        fs::write(&copy, text).with_context(|| format!("cannot write {}", copy.display()))?;
        if is_installed(Client::Podman) {
            self.notes.extend(podman_machine(self.locations, &copy));
        }
        self.set_path(VARIABLE, &copy)
    }

    /// Writes a copy of the user's file, with our settings, to a place in the temporary folder. Returns its path.
    fn copy(&mut self, needs: &FileSettings, place: &str) -> anyhow::Result<PathBuf> {
        let real = self.locations.path(needs.file);
        let name = real.file_name().unwrap_or("settings".as_ref());
        let copy = self.folder.join(place).join(name);
        let (editor, notes) = copy_with(self.locations, needs.file, &needs.settings)?;
        write_atomically(&copy, &encode(editor.text()), Access::Private)
            .with_context(|| format!("cannot write {}", copy.display()))?;
        self.notes.extend(notes);
        Ok(copy)
    }

    fn name_copy(
        &mut self,
        needs: &FileSettings,
        place: &str,
        names: &[&str],
    ) -> anyhow::Result<()> {
        let copy = self.copy(needs, place)?;
        names.iter().try_for_each(|name| self.set_path(name, &copy))
    }

    /// Gives a client a home, which is the first folder of `place`.
    fn name_home(&mut self, needs: &FileSettings, place: &str, name: &str) -> anyhow::Result<()> {
        let (mut real, mut home) = (self.locations.path(needs.file), self.copy(needs, place)?);
        for _ in place.split('/') {
            real.pop();
            home.pop();
        }
        link_missing(&real, &home)?;
        self.set_path(name, &home)
    }

    fn set(&mut self, name: &str, value: &str) {
        self.values.insert(name.to_owned(), value.to_owned());
    }

    fn set_path(&mut self, name: &str, path: &Path) -> anyhow::Result<()> {
        self.set(name, text_of(path)?);
        Ok(())
    }

    /// Keeps the items that the variable has, after ours.
    fn set_list(&mut self, name: &str, items: &[String]) {
        let present = self.locations.variable(name).unwrap_or_default();
        let others = present.split_terminator(',').map(str::to_owned);
        let mut all = items.to_vec();
        all.extend(others.filter(|item| !items.contains(item)));
        self.set(name, &all.join(","));
    }

    /// Changes only those variables that exist.
    fn replace(&mut self, names: &[&str], value: &str) {
        for name in names {
            if self.locations.variable(name).is_some() {
                self.set(name, value);
            }
        }
    }

    fn note_bypass(&mut self, client: &str, key: &str, file: &Path) {
        let shown = self.locations.shown(file);
        let text = format!("{client} prefers `{key}` in {shown} to the registry.");
        self.notes.insert(text);
    }
}

/// Adds our tables `[[registry]]` to Podman's file. They replace those for the same prefix.
fn with_registries(theirs: &str, ours: &str) -> anyhow::Result<String> {
    let (mut config, mut own): (Table, Table) = (theirs.parse()?, ours.parse()?);
    let take = |table: &mut Table| match table.remove("registry") {
        Some(toml::Value::Array(registries)) => registries,
        _ => Vec::new(),
    };
    let prefix = |registry: &toml::Value| {
        let named = registry.get("prefix").or(registry.get("location"));
        named.cloned()
    };

    let (mut registries, added) = (take(&mut config), take(&mut own));
    registries.retain(|other| !added.iter().any(|new| prefix(new) == prefix(other)));
    registries.extend(added);
    config.insert("registry".to_owned(), registries.into());
    Ok(config.to_string())
}

fn parent(path: &Path) -> &Path {
    path.parent().unwrap_or(path)
}

fn text_of(path: &Path) -> anyhow::Result<&str> {
    let text = path.to_str();
    text.with_context(|| format!("cannot use {}: it is not UTF-8", path.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn podman_keeps_the_settings_for_other_hosts() {
        let theirs = "short-name-mode = 'enforcing'\n[[registry]]\nlocation = 'a.example'\n[[registry]]\nlocation = 'b.example'\n";
        let ours = "[[registry]]\nprefix = 'a.example'\nlocation = 'c.example/a'\n";
        let expected =
            format!("short-name-mode = 'enforcing'\n[[registry]]\nlocation = 'b.example'\n{ours}");
        let merged = with_registries(theirs, ours).unwrap();
        assert_eq!(merged.parse::<Table>().unwrap(), expected.parse().unwrap());
    }
}
