//! One setting: its file, its key and its value.

/// A file with settings of the user. The comments say what the parts of a key mean.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum SettingsFile {
    /// TOML: the tables, and the key.
    CargoConfig,
    /// TOML.
    CargoCredentials,
    /// A file of our own, with CA certificates.
    CargoAuthorities,
    /// Lines `key=value`: one part.
    Npmrc,
    /// YAML: the mappings, and the key.
    YarnrcYml,
    /// TOML.
    Bunfig,
    /// INI: the section, and the key. Lists are separated by white space.
    PipConf,
    /// TOML.
    UvToml,
    /// The name of a machine. The value is the rest of its entry: `login NAME password TOKEN`.
    Netrc,
    /// XML: a list such as `mirrors`, and the `<id>` of an element in it. The value is that entire element.
    MavenSettings,
    /// A file of our own: the key is empty, and the value is its content.
    GradleInit,
    /// Lines `KEY=value`: one part. Lists are separated by commas, and a missing one counts as what `go env KEY` prints.
    GoEnv,
    /// Lines `KEY: "value"` below `---`: one part, as the file spells it.
    BundleConfig,
    /// JSON: the objects, and the key. Docker ignores `auths` if the file names a `credsStore`.
    DockerConfig,
    /// JSON.
    PodmanAuth,
    /// A file of our own.
    PodmanRegistries,
}

/// What a key in a file must be.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Setting {
    pub file: SettingsFile,
    pub key: Vec<String>,
    pub value: Value,
    /// True if the value contains the token.
    pub has_token: bool,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Value {
    Text(String),
    True,
    /// Items that a list must contain. Missing ones come first, and all others stay.
    Items(Vec<String>),
    /// The key must not exist, because the client would bypass the registry.
    Absent,
}

impl Setting {
    /// Returns the key in a form that patterns can match.
    pub fn parts(&self) -> Vec<&str> {
        self.key.iter().map(String::as_str).collect()
    }

    pub fn text(&self) -> Option<&str> {
        match &self.value {
            Value::Text(text) => Some(text),
            _ => None,
        }
    }
}

impl SettingsFile {
    /// Returns where the file is on Linux, below the home folder, unless a variable names another place.
    pub fn usual_path(self) -> &'static str {
        match self {
            SettingsFile::CargoConfig => ".cargo/config.toml",
            SettingsFile::CargoCredentials => ".cargo/credentials.toml",
            SettingsFile::CargoAuthorities => ".cargo/cratekeeper-ca.pem",
            SettingsFile::Npmrc => ".npmrc",
            SettingsFile::YarnrcYml => ".yarnrc.yml",
            SettingsFile::Bunfig => ".bunfig.toml",
            SettingsFile::PipConf => ".config/pip/pip.conf",
            SettingsFile::UvToml => ".config/uv/uv.toml",
            SettingsFile::Netrc => ".netrc",
            SettingsFile::MavenSettings => ".m2/settings.xml",
            SettingsFile::GradleInit => ".gradle/init.d/cratekeeper.gradle",
            SettingsFile::GoEnv => ".config/go/env",
            SettingsFile::BundleConfig => ".bundle/config",
            SettingsFile::DockerConfig => ".docker/config.json",
            SettingsFile::PodmanAuth => ".config/containers/auth.json",
            SettingsFile::PodmanRegistries => {
                ".config/containers/registries.conf.d/cratekeeper.conf"
            }
        }
    }
}
