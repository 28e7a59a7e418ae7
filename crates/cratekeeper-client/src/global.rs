//! The options that every command accepts.

use std::path::{Path, PathBuf};

use clap::builder::{OsStringValueParser, TypedValueParser};
use clap::{Args, ValueEnum};
use url::Url;

use crate::client::{Api, CallerToken, StoredLogin, index_of, server_url};

/// Where `cratekeeper dev` listens.
const DEFAULT_SERVER: &str = "http://127.0.0.1:8080";

/// Heading in `--help` of the options that choose a registry. It separates them from those of the command.
const REGISTRY: &str = "Registry";

/// Address of the registry and the caller's token. Ignored by commands that do not call the registry.
#[derive(Debug, Args)]
pub struct Global {
    /// The registry's URL. Default: that of `cratekeeper login`, or else `http://127.0.0.1:8080`.
    #[arg(
        long,
        global = true,
        env = "CRATEKEEPER_SERVER",
        value_name = "URL",
        help_heading = REGISTRY
    )]
    server: Option<String>,
    /// File that contains your token. You can also set the token itself in CRATEKEEPER_TOKEN. Without both, the one that `cratekeeper login` or
    /// `cargo login` has stored for the registry is used.
    #[arg(
        long,
        global = true,
        env = "CRATEKEEPER_TOKEN_FILE",
        value_name = "FILE",
        value_parser = file_or_nothing(),
        help_heading = REGISTRY
    )]
    token_file: Option<PathBuf>,
    /// CA certificates to trust in addition to the system's (PEM), for a registry or a bucket with a private CA.
    #[arg(
        long,
        global = true,
        env = "CRATEKEEPER_CA_FILE",
        value_name = "FILE",
        value_parser = file_or_nothing(),
        help_heading = REGISTRY
    )]
    ca_file: Option<PathBuf>,
    /// Print readable tables, or the JSON of the API.
    #[arg(long, global = true, value_enum, default_value_t = Output::Text, display_order = 900)]
    pub output: Output,
}

/// Accepts an empty path. CI systems set variables to an empty text if a secret is missing.
fn file_or_nothing() -> impl TypedValueParser<Value = PathBuf> {
    OsStringValueParser::new().map(PathBuf::from)
}

fn if_set(file: Option<&Path>) -> Option<&Path> {
    file.filter(|file| !file.as_os_str().is_empty())
}

impl Global {
    /// Creates a client that calls the registry as the caller.
    pub fn api(&self) -> anyhow::Result<Api> {
        let (server, login) = self.registry(None)?;
        let ca_file = self.ca_file_or(login.as_ref());
        let of_login = login.map(|login| login.token);
        let token = CallerToken::find(self.token_file(), &index_of(&server), of_login)?;
        Api::new(server, ca_file, token)
    }

    /// Returns the URL of the registry, and the stored login if it is for this URL. `chosen` wins over `--server`.
    pub(crate) fn registry(
        &self,
        chosen: Option<&str>,
    ) -> anyhow::Result<(Url, Option<StoredLogin>)> {
        let named = chosen.or(self.server.as_deref());
        let login = match StoredLogin::find() {
            // The file may be about another registry, and `login URL` must be able to replace it.
            Err(_) if named.is_some() => None,
            found => found?,
        };

        let stored = login.as_ref().map(|login| login.server.as_str());
        let server = server_url(named.or(stored).unwrap_or(DEFAULT_SERVER))?;
        let own = login.filter(|login| login.is_for(&server));
        Ok((server, own))
    }

    pub(crate) fn token_file(&self) -> Option<&Path> {
        if_set(self.token_file.as_deref())
    }

    /// Returns the file of `--ca-file`.
    pub fn ca_file(&self) -> Option<&Path> {
        if_set(self.ca_file.as_deref())
    }

    /// Returns the CA file that [`Global::api`] uses.
    pub fn registry_ca_file(&self) -> anyhow::Result<Option<PathBuf>> {
        let (_, login) = self.registry(None)?;
        Ok(self.ca_file_or(login.as_ref()))
    }

    /// Returns the file of `--ca-file`, or else that of the login.
    pub(crate) fn ca_file_or(&self, login: Option<&StoredLogin>) -> Option<PathBuf> {
        let passed = self.ca_file().map(Path::to_owned);
        passed.or_else(|| login?.ca_file.clone())
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Output {
    Text,
    Json,
}
