//! The settings that connect each client to a registry, as data. Pages, commands and guides get them from here.

mod cargo;
mod go;
mod images;
mod java;
mod javascript;
mod python;
mod registry;
mod ruby;
mod rustup;
mod setting;
mod text;

pub use cargo::CRATES_IO;
use cratekeeper_domain::Format;
pub use registry::{Registry, Token};
pub use rustup::rustup_variables;
pub use setting::{Setting, SettingsFile, Value};
pub use text::by_hand;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Client {
    Cargo,
    Npm,
    Pnpm,
    Yarn1,
    /// Yarn 2 and later.
    Yarn,
    Bun,
    Pip,
    Uv,
    Maven,
    Gradle,
    Go,
    Bundler,
    Docker,
    Podman,
}

/// What one client needs.
#[derive(Debug, Clone, Default)]
pub struct ClientSettings {
    /// Clients that share a file have equal settings in it.
    pub settings: Vec<Setting>,
    /// Sentences about what no setting can do. Code is between backticks.
    pub notes: Vec<String>,
}

impl Client {
    pub const ALL: [Client; 14] = [
        Client::Cargo,
        Client::Npm,
        Client::Pnpm,
        Client::Yarn1,
        Client::Yarn,
        Client::Bun,
        Client::Pip,
        Client::Uv,
        Client::Maven,
        Client::Gradle,
        Client::Go,
        Client::Bundler,
        Client::Docker,
        Client::Podman,
    ];

    /// Returns what people call the client.
    pub fn name(self) -> &'static str {
        match self {
            Client::Cargo => "cargo",
            Client::Npm => "npm",
            Client::Pnpm => "pnpm",
            Client::Yarn1 => "Yarn 1",
            Client::Yarn => "Yarn",
            Client::Bun => "Bun",
            Client::Pip => "pip",
            Client::Uv => "uv",
            Client::Maven => "Maven",
            Client::Gradle => "Gradle",
            Client::Go => "Go",
            Client::Bundler => "Bundler",
            Client::Docker => "Docker",
            Client::Podman => "Podman",
        }
    }

    pub fn format(self) -> Format {
        match self {
            Client::Cargo => Format::Crate,
            Client::Npm | Client::Pnpm | Client::Yarn1 | Client::Yarn | Client::Bun => Format::Npm,
            Client::Pip | Client::Uv => Format::Pypi,
            Client::Maven | Client::Gradle => Format::Maven,
            Client::Go => Format::Go,
            Client::Bundler => Format::Gem,
            Client::Docker | Client::Podman => Format::Image,
        }
    }

    /// Returns the files in which the client can get settings. Those with URLs come before those with only tokens.
    pub fn files(self) -> &'static [SettingsFile] {
        match self {
            Client::Cargo => &[
                SettingsFile::CargoConfig,
                SettingsFile::CargoAuthorities,
                SettingsFile::CargoCredentials,
            ],
            Client::Npm | Client::Pnpm | Client::Yarn1 => &[SettingsFile::Npmrc],
            Client::Yarn => &[SettingsFile::YarnrcYml],
            Client::Bun => &[SettingsFile::Bunfig],
            Client::Pip => &[SettingsFile::PipConf, SettingsFile::Netrc],
            Client::Uv => &[SettingsFile::UvToml, SettingsFile::Netrc],
            Client::Maven => &[SettingsFile::MavenSettings],
            Client::Gradle => &[SettingsFile::GradleInit],
            Client::Go => &[SettingsFile::GoEnv, SettingsFile::Netrc],
            Client::Bundler => &[SettingsFile::BundleConfig],
            Client::Docker => &[SettingsFile::DockerConfig],
            Client::Podman => &[SettingsFile::PodmanRegistries, SettingsFile::PodmanAuth],
        }
    }

    /// Returns nothing if the registry does not serve the client's format.
    pub fn settings(self, registry: &Registry, token: Option<&Token>) -> ClientSettings {
        let connect = match self {
            Client::Cargo => cargo::cargo,
            Client::Npm | Client::Pnpm => javascript::npm,
            Client::Yarn1 => javascript::yarn_1,
            Client::Yarn => javascript::yarn,
            Client::Bun => javascript::bun,
            Client::Pip => python::pip,
            Client::Uv => python::uv,
            Client::Maven => java::maven,
            Client::Gradle => java::gradle,
            Client::Go => go::go,
            Client::Bundler => ruby::bundler,
            Client::Docker => images::docker,
            Client::Podman => images::podman,
        };
        let mut needs = ClientSettings::default();
        if registry.serves(self.format()) {
            connect(&mut needs, registry, token);
        }
        needs
    }
}

impl ClientSettings {
    pub fn add(&mut self, file: SettingsFile, key: &[&str], value: Value) {
        self.push(file, key, value, false);
    }

    pub fn set(&mut self, file: SettingsFile, key: &[&str], text: &str) {
        self.add(file, key, Value::Text(text.to_owned()));
    }

    fn set_secret(&mut self, file: SettingsFile, key: &[&str], text: &str) {
        self.push(file, key, Value::Text(text.to_owned()), true);
    }

    pub fn push(&mut self, file: SettingsFile, key: &[&str], value: Value, has_token: bool) {
        self.settings.push(Setting {
            file,
            key: key.iter().copied().map(str::to_owned).collect(),
            value,
            has_token,
        });
    }

    fn set_netrc(&mut self, machine: &str, registry: &Registry, token: &Token) {
        let entry = format!("login {} password {}", registry.login(), token.text());
        self.set_secret(SettingsFile::Netrc, &[machine], &entry);
        if machine == registry.host() {
            self.note(format!(
                "Python programs send the token in `.netrc` to every port of `{machine}`."
            ));
        }
    }

    pub fn note(&mut self, note: impl Into<String>) {
        self.notes.push(note.into());
    }
}

#[cfg(test)]
mod tests;
