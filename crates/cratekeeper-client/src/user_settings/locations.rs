//! Where each client looks for the user's settings.

use std::collections::BTreeMap;
use std::env;
use std::path::{Path, PathBuf};

use anyhow::Context;
use cratekeeper_formats::client_settings::SettingsFile;

use super::disk::resolve;
use crate::client::file_in;

/// The variables that pass options to Java, for each client. A later option wins.
const MAVEN_OPTIONS: [&str; 3] = ["JAVA_TOOL_OPTIONS", "MAVEN_OPTS", "_JAVA_OPTIONS"];
const GRADLE_OPTIONS: [&str; 4] =
    ["JAVA_TOOL_OPTIONS", "JAVA_OPTS", "GRADLE_OPTS", "_JAVA_OPTIONS"];

/// The folder in the user's cargo home with those of `env`. Each of them has an empty file with this name.
pub(crate) const CARGO_HOMES: &str = "cratekeeper";

pub(crate) struct Locations {
    home: PathBuf,
    /// Those that are not empty.
    variables: BTreeMap<String, String>,
    /// As in [`env::consts::OS`].
    system: &'static str,
}

impl Locations {
    /// Returns the places that clients would use for this process.
    pub(crate) fn here() -> anyhow::Result<Locations> {
        let home = env::home_dir().filter(|home| home.is_absolute());
        let variables = env::vars_os().filter(|(_, value)| !value.is_empty());
        let texts = variables.filter_map(|(name, value)| {
            Some((key(env::consts::OS, name.to_str()?), value.into_string().ok()?))
        });
        let variable = if cfg!(windows) { "USERPROFILE" } else { "HOME" };
        Ok(Locations {
            home: home.with_context(|| {
                format!("cannot find your home folder: {variable} is not an absolute path")
            })?,
            variables: texts.collect(),
            system: env::consts::OS,
        })
    }

    pub(crate) fn home(&self) -> &Path {
        &self.home
    }

    pub(crate) fn variable(&self, name: &str) -> Option<&str> {
        self.variables.get(&key(self.system, name)).map(String::as_str)
    }

    pub(super) fn is_linux(&self) -> bool {
        self.system == "linux"
    }

    /// Returns the user's file, which may not exist. The path is relative if a variable is.
    pub(crate) fn path(&self, file: SettingsFile) -> PathBuf {
        let named = |name| self.variable(name).map(PathBuf::from);
        let below = |name, rest| Some(named(name)?.join(rest));
        // On Windows, only some clients prefer this to the home folder.
        let in_home = || below("HOME", file.usual_path()).filter(|it| it.is_absolute());
        let chosen = match file {
            SettingsFile::CargoConfig => Some(file_in(&self.cargo_home(), "config")),
            SettingsFile::CargoCredentials => Some(file_in(&self.cargo_home(), "credentials")),
            SettingsFile::CargoAuthorities => Some(self.cargo_home().join("cratekeeper-ca.pem")),
            SettingsFile::Npmrc => named("npm_config_userconfig")
                .or_else(|| named("NPM_CONFIG_USERCONFIG"))
                .or_else(in_home),
            SettingsFile::Bunfig => below("XDG_CONFIG_HOME", ".bunfig.toml"),
            SettingsFile::PipConf => named("PIP_CONFIG_FILE").or_else(|| Some(self.of_pip())),
            SettingsFile::UvToml => {
                named("UV_CONFIG_FILE").or_else(|| Some(self.configuration().join("uv/uv.toml")))
            }
            SettingsFile::Netrc => named("NETRC").or_else(|| self.netrc_of_windows()),
            SettingsFile::MavenSettings | SettingsFile::GradleInit => self.of_java(file),
            SettingsFile::GoEnv => named("GOENV").or_else(|| Some(self.native().join("go/env"))),
            SettingsFile::BundleConfig => named("BUNDLE_CONFIG")
                .or_else(|| named("BUNDLE_USER_CONFIG"))
                .or_else(|| below("BUNDLE_USER_HOME", "config"))
                .or_else(in_home),
            SettingsFile::DockerConfig => below("DOCKER_CONFIG", "config.json"),
            SettingsFile::PodmanAuth => named("REGISTRY_AUTH_FILE")
                .or_else(|| below("XDG_CONFIG_HOME", "containers/auth.json")),
            SettingsFile::YarnrcYml | SettingsFile::PodmanRegistries => None,
        };
        chosen.unwrap_or_else(|| self.home.join(file.usual_path()))
    }

    /// Returns the file in which `setup` records its changes. People often keep `~/.config` in a git repository, so it is not there.
    pub(crate) fn setup_record(&self) -> PathBuf {
        let state = self.folder("XDG_STATE_HOME", "LOCALAPPDATA", ".local/state");
        state.join("cratekeeper").join("setup.json")
    }

    /// Writes `~` for the home folder.
    pub(crate) fn shown(&self, path: &Path) -> String {
        let below =
            path.strip_prefix(&self.home).or_else(|_| path.strip_prefix(resolve(&self.home)));
        let short = below.map(|it| Path::new("~").join(it));
        short.as_deref().unwrap_or(path).display().to_string()
    }

    /// Returns the file of Maven or Gradle, if a variable names its place. Java ignores HOME.
    pub(super) fn of_java(&self, file: SettingsFile) -> Option<PathBuf> {
        let is_gradle = file == SettingsFile::GradleInit;
        if let Some(folder) = self.variable("GRADLE_USER_HOME").filter(|_| is_gradle) {
            let script = file.usual_path().trim_start_matches(".gradle/");
            return Some(Path::new(folder).join(script));
        }
        let names: &[&str] = if is_gradle { &GRADLE_OPTIONS } else { &MAVEN_OPTIONS };
        let mut values = names.iter().rev().filter_map(|name| self.variable(name));
        Some(Path::new(values.find_map(home_in_options)?).join(file.usual_path()))
    }

    /// Returns the user's own folder, also if `env` has named one inside of it.
    pub(crate) fn cargo_home(&self) -> PathBuf {
        let named = self.variable("CARGO_HOME").map_or(self.home.join(".cargo"), PathBuf::from);
        let homes = named
            .parent()
            .filter(|it| it.ends_with(CARGO_HOMES) && named.join(CARGO_HOMES).is_file());
        homes.and_then(Path::parent).unwrap_or(&named).to_owned()
    }

    fn of_pip(&self) -> PathBuf {
        let native = self.native().join("pip");
        match self.system {
            "windows" => native.join("pip.ini"),
            "macos" if !native.is_dir() => self.home.join(SettingsFile::PipConf.usual_path()),
            _ => native.join("pip.conf"),
        }
    }

    /// Go prefers `_netrc`, and pip `.netrc`. Each also reads the other.
    fn netrc_of_windows(&self) -> Option<PathBuf> {
        let is_usual = self.system == "windows" && !self.home.join(".netrc").exists();
        is_usual.then(|| self.home.join("_netrc"))
    }

    fn native(&self) -> PathBuf {
        match self.system {
            "macos" => self.home.join("Library/Application Support"),
            _ => self.configuration(),
        }
    }

    fn configuration(&self) -> PathBuf {
        self.folder("XDG_CONFIG_HOME", "APPDATA", ".config")
    }

    fn folder(&self, on_unix: &str, on_windows: &str, usual: &str) -> PathBuf {
        let name = match self.system {
            "windows" => on_windows,
            _ => on_unix,
        };
        let named = self.variable(name).map(PathBuf::from);
        let absolute = named.filter(|folder| folder.is_absolute());
        absolute.unwrap_or_else(|| self.home.join(usual))
    }
}

/// Windows ignores the case of a variable's name.
fn key(system: &str, name: &str) -> String {
    if system == "windows" { name.to_uppercase() } else { name.to_owned() }
}

/// Returns the value of the last `-Duser.home`. Quotes can surround the option, or its value.
fn home_in_options(options: &str) -> Option<&str> {
    const QUOTES: [char; 2] = ['"', '\''];
    let (before, after) = options.rsplit_once("-Duser.home=")?;
    let neighbors = [before.chars().last(), after.chars().next()];
    match neighbors.into_iter().flatten().find(|it| QUOTES.contains(it)) {
        Some(quote) => after.trim_start_matches(quote).split(quote).next(),
        None => after.split(char::is_whitespace).next(),
    }
}

#[cfg(test)]
impl Locations {
    pub(crate) fn with(system: &'static str, variables: &[(&str, &str)]) -> Locations {
        let owned = variables.iter().map(|it| (key(system, it.0), it.1.into()));
        Locations { home: PathBuf::from("/no/home"), variables: owned.collect(), system }
    }
}

#[cfg(test)]
mod tests {
    use SettingsFile::*;

    use super::*;

    #[test]
    fn each_file_is_where_its_client_looks() {
        for (system, variable, file, expected) in [
            ("linux", "CARGO_HOME=/c", CargoConfig, "/c/config.toml"),
            ("linux", "NPM_CONFIG_USERCONFIG=/n", Npmrc, "/n"),
            ("linux", "XDG_CONFIG_HOME=/x", PipConf, "/x/pip/pip.conf"),
            ("linux", "XDG_CONFIG_HOME=x", GoEnv, "~/.config/go/env"),
            ("linux", "GOENV=/g", GoEnv, "/g"),
            ("linux", "NETRC=/n", Netrc, "/n"),
            ("linux", "DOCKER_CONFIG=/d", DockerConfig, "/d/config.json"),
            ("linux", "GRADLE_USER_HOME=/g", GradleInit, "/g/init.d/cratekeeper.gradle"),
            ("linux", "MAVEN_OPTS=-ea -Duser.home=/j", MavenSettings, "/j/.m2/settings.xml"),
            ("macos", "A=a", GoEnv, "~/Library/Application Support/go/env"),
            ("macos", "A=a", PipConf, "~/.config/pip/pip.conf"),
            ("macos", "A=a", UvToml, "~/.config/uv/uv.toml"),
            ("windows", "APPDATA=/a", PipConf, "/a/pip/pip.ini"),
            ("windows", "APPDATA=/a", GoEnv, "/a/go/env"),
            ("windows", "Cargo_Home=/c", CargoConfig, "/c/config.toml"),
            ("windows", "HOME=/h", Npmrc, "/h/.npmrc"),
            ("windows", "HOME=/h", BundleConfig, "/h/.bundle/config"),
            ("windows", "HOME=/h", CargoConfig, "~/.cargo/config.toml"),
            (
                "windows",
                r#"MAVEN_OPTS="-Duser.home=/a b" -ea"#,
                MavenSettings,
                "/a b/.m2/settings.xml",
            ),
            (
                "windows",
                r#"MAVEN_OPTS=-Duser.home="/a b" -ea"#,
                MavenSettings,
                "/a b/.m2/settings.xml",
            ),
            ("windows", "A=a", Netrc, "~/_netrc"),
        ] {
            let locations = Locations::with(system, &Vec::from_iter(variable.split_once('=')));
            assert_eq!(locations.shown(&locations.path(file)), expected);
        }
    }
}
