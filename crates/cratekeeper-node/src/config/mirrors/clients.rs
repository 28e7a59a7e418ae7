//! Asks the clients on this machine from which URL they get public packages. None of these commands sends a request.

use std::env;
use std::io::ErrorKind;
use std::path::PathBuf;
use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context, ensure};
use cratekeeper_client::text_file::read_text_lossy;
use cratekeeper_formats::client_settings::{CRATES_IO, SettingsFile};
use cratekeeper_formats::settings_editor::{Editor, Syntax};
use tokio::io::AsyncReadExt;
use tokio::process::Command;
use tokio::time::timeout;
use toml::{Table, Value};

use super::{cargo, maven};
use crate::config::file::Upstream;
use crate::config::presets::{PRESETS, Preset, expanded};

/// Clients need about a second, but much longer on a busy machine.
pub(super) const ANSWER_TIMEOUT: Duration = Duration::from_secs(30);
const OUTPUT_BYTES_MAX: u64 = 1 << 20;

/// Keeps clients from downloading themselves, reading a workspace, and breaking or coloring lines.
const VARIABLES: [(&str, &str); 6] = [
    ("npm_config_update_notifier", "false"),
    ("COREPACK_ENABLE_NETWORK", "0"),
    ("GOTOOLCHAIN", "local"),
    ("GOWORK", "off"),
    ("COLUMNS", "10000"),
    ("NO_COLOR", "1"),
];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Client {
    Npm,
    Python,
    Maven,
    Go,
    Cargo,
    Bundler,
}

/// Not validated, and can contain a password.
#[derive(Default)]
pub(super) struct ClientAnswer {
    pub(super) program: &'static str,
    /// Empty if the client has no URL that replaces its preset.
    pub(super) url: String,
    pub(super) checksum_database: Option<String>,
    /// True if the client has a token outside of the URL.
    pub(super) has_token: bool,
    /// The presets whose packages the client also gets from this URL.
    pub(super) covers: Vec<String>,
}

impl Client {
    pub(super) const ALL: [Client; 6] =
        [Client::Npm, Client::Python, Client::Maven, Client::Go, Client::Cargo, Client::Bundler];

    /// Returns the name of its upstream.
    pub(super) fn upstream(self) -> &'static str {
        match self {
            Client::Npm => "npm",
            Client::Python => "pypi",
            Client::Maven => "maven",
            Client::Go => "go",
            Client::Cargo => CRATES_IO,
            Client::Bundler => "gems",
        }
    }

    pub(super) fn preset(self) -> Option<&'static Preset> {
        PRESETS.iter().find(|it| it.upstream == self.upstream())
    }

    pub(super) fn section(self) -> Upstream {
        match self.preset() {
            Some(preset) => expanded(&preset.section()),
            None => Upstream { format: self.upstream().to_owned(), ..Upstream::default() },
        }
    }

    pub(super) async fn ask(self) -> anyhow::Result<ClientAnswer> {
        let answer = timeout(ANSWER_TIMEOUT, Box::pin(self.answer())).await.ok();
        answer
            .with_context(|| format!("its client took more than {} s", ANSWER_TIMEOUT.as_secs()))?
    }

    async fn answer(self) -> anyhow::Result<ClientAnswer> {
        match self {
            Client::Npm => npm().await,
            Client::Python => python().await,
            Client::Maven => {
                let version = output("mvn --batch-mode --version").await;
                let (url, covers) = maven::central(version)?;
                Ok(ClientAnswer { covers, ..ClientAnswer::new("Maven", &url) })
            }
            Client::Go => go().await,
            Client::Cargo => {
                let cargo::Replacement { index, has_token } =
                    cargo::replacement()?.unwrap_or_default();
                Ok(ClientAnswer { has_token, ..ClientAnswer::new("cargo", &index) })
            }
            Client::Bundler => {
                Ok(ClientAnswer::new("Bundler", &bundler_mirror().unwrap_or_default()))
            }
        }
    }
}

impl ClientAnswer {
    fn new(program: &'static str, url: &str) -> ClientAnswer {
        ClientAnswer { program, url: url.trim().to_owned(), ..ClientAnswer::default() }
    }
}

async fn npm() -> anyhow::Result<ClientAnswer> {
    // `npm config get registry` refuses a URL with a password.
    let list = output("npm config list --long").await?;
    let url = npm_registry(&list.context("npm is not installed")?);
    Ok(ClientAnswer::new("npm", &url.context("npm names no registry")?))
}

/// Values that others override are comments.
fn npm_registry(list: &str) -> Option<String> {
    let mut values = list.lines().filter_map(|it| it.strip_prefix("registry = "));
    serde_json::from_str(values.next_back()?).ok()
}

/// Unlike `pip config`, the help has the result of all files, sections and variables, and the default.
async fn python() -> anyhow::Result<ClientAnswer> {
    for pip in ["pip", "pip3"] {
        // The shims of version managers exist even if their program does not.
        if let Ok(Some(help)) = output(&format!("{pip} install --help")).await {
            let url = url_in_help(&help, "-i, --index-url", "--extra-index-url");
            return Ok(ClientAnswer::new("pip", url.unwrap_or_default()));
        }
    }

    let uv_help = output("uv pip install --help").await?;
    let help = uv_help.context("neither pip nor uv is installed and answers")?;
    let default = url_in_help(&help, "--default-index <", "--index-url <");
    let url = uv_setting().or(default.map(str::to_owned));
    Ok(ClientAnswer::new("uv", &url.unwrap_or_default()))
}

/// Returns the first URL between two options.
fn url_in_help<'a>(help: &'a str, option: &str, next: &str) -> Option<&'a str> {
    let (_, rest) = help.split_once(option)?;
    let mut words = rest.split(next).next()?.split_whitespace();
    let url = words.find(|word| word.contains("://"))?;
    Some(url.trim_matches(['<', '>', ')', '.']))
}

/// No command of uv prints its settings.
fn uv_setting() -> Option<String> {
    let folder = variable("XDG_CONFIG_HOME").map(PathBuf::from);
    let of_user = folder.or_else(|| Some(env::home_dir()?.join(".config")));
    let files = [
        variable("UV_CONFIG_FILE").map(PathBuf::from),
        of_user.map(|folder| folder.join("uv/uv.toml")),
        Some("/etc/uv/uv.toml".into()),
    ];
    let mut texts = files.iter().flatten().flat_map(|file| read_text_lossy(file));

    let in_variable = variable("UV_DEFAULT_INDEX").or_else(|| variable("UV_INDEX_URL"));
    in_variable.or_else(|| texts.find_map(|text| uv_index(&text)))
}

fn uv_index(text: &str) -> Option<String> {
    let settings: Table = text.parse().ok()?;
    let indexes = settings.get("index").and_then(Value::as_array);
    let is_default = |index: &&Value| index.get("default") == Some(&Value::Boolean(true));
    let default = indexes.into_iter().flatten().find(is_default);
    let url = default
        .and_then(|index| index.get("url"))
        .or_else(|| settings.get("index-url"))
        .or_else(|| settings.get("pip")?.get("index-url"))?;
    url.as_str().map(str::to_owned)
}

async fn go() -> anyhow::Result<ClientAnswer> {
    let printed = output("go env GOPROXY GOSUMDB").await?;
    let values = printed.context("go is not installed")?;
    let (proxies, database) = values.split_once('\n').unwrap_or_default();
    let first = proxies.split([',', '|']).next().unwrap_or_default();
    Ok(ClientAnswer {
        checksum_database: Some(database.trim().to_owned()),
        ..ClientAnswer::new("go", first)
    })
}

/// The mirror of all sources wins over that of one, and a variable over the file.
fn bundler_mirror() -> Option<String> {
    let kind = SettingsFile::BundleConfig;
    let named = |name| variable(name).map(PathBuf::from);
    let file = named("BUNDLE_CONFIG")
        .or_else(|| named("BUNDLE_USER_CONFIG"))
        .or_else(|| Some(named("BUNDLE_USER_HOME")?.join("config")))
        .or_else(|| Some(env::home_dir()?.join(kind.usual_path())))?;
    let text = read_text_lossy(&file).unwrap_or_default();
    let settings = Editor::new(Syntax::of(kind), &text, Vec::new()).ok()?;

    ["ALL", "HTTPS://RUBYGEMS__ORG/", "HTTPS://RUBYGEMS__ORG", "RUBYGEMS__ORG"].iter().find_map(
        |source| {
            let key = format!("BUNDLE_MIRROR__{source}");
            variable(&key).or_else(|| settings.get(&[&key])?.as_str().map(str::to_owned))
        },
    )
}

fn variable(name: &str) -> Option<String> {
    env::var(name).ok().filter(|value| !value.is_empty())
}

/// Runs a command outside of any project. Returns `None` if the program is not installed. Its errors can contain passwords, and are dropped.
async fn output(line: &str) -> anyhow::Result<Option<String>> {
    let mut words = line.split(' ');
    let started = Command::new(words.next().unwrap_or_default())
        .args(words)
        .current_dir("/")
        .envs(VARIABLES)
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .kill_on_drop(true)
        .spawn();
    let mut child = match started {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
        other => other.with_context(|| format!("`{line}` does not start"))?,
    };

    let mut bytes = Vec::new();
    if let Some(stdout) = child.stdout.take() {
        stdout.take(OUTPUT_BYTES_MAX).read_to_end(&mut bytes).await?;
    }
    ensure!(child.wait().await?.success(), "`{line}` failed");
    Ok(Some(String::from_utf8_lossy(&bytes).into_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_url_is_found_among_other_output() {
        let list = "; registry = \"https://a.example/\" ; overridden by user\r\n@x:registry = \"https://b.example/\"\r\nregistry = \"https://c.example/\"\r\n";
        assert_eq!(npm_registry(list).unwrap(), "https://c.example/");

        let pip = |default: &str| {
            let help = format!(
                "-i, --index-url <url>  Base URL (default {default}). This\n--extra-index-url like https://b.example"
            );
            url_in_help(&help, "-i, --index-url", "--extra-index-url").map(str::to_owned)
        };
        assert_eq!(pip("https://a.example/simple").unwrap(), "https://a.example/simple");
        assert_eq!(pip("/srv/wheels"), None);
    }

    #[test]
    fn only_the_default_index_of_uv_counts() {
        let extra = "[[index]]\nurl = 'extra'\n";
        let both = format!("{extra}[[index]]\nurl = 'main'\ndefault = true");
        assert_eq!(uv_index(extra), None);
        assert_eq!(uv_index(&both).unwrap(), "main");
        assert_eq!(uv_index("[pip]\nindex-url = 'old'").unwrap(), "old");
    }

    #[tokio::test]
    async fn missing_and_failing_programs_differ() {
        assert_eq!(output("no-such-client --help").await.unwrap(), None);
        assert_eq!(output("false").await.unwrap_err().to_string(), "`false` failed");
        assert_eq!(output("pwd").await.unwrap().unwrap(), "/\n");
    }
}
