//! `cratekeeper docs …`: builds the documentation of crates with cargo, uploads it, and removes it.

mod build;
mod cargo;
mod package;
mod publish;
mod source;
mod toolchain;
#[cfg(target_os = "linux")]
mod worker;
#[cfg(not(target_os = "linux"))]
mod worker {
    pub(super) async fn run(_: bool, _: &super::Global) -> anyhow::Result<()> {
        anyhow::bail!("`--follow` needs Linux, which confines the build scripts of all authors")
    }
}
mod workspace;

use std::fmt;
use std::path::PathBuf;
use std::str::FromStr;

use anyhow::Context;
use bytes::Bytes;
use clap::{Args, Subcommand};
use cratekeeper_api::{IndexConfig, Version as ApiVersion};
use cratekeeper_domain::{CrateName, Version};
use reqwest::{Method, StatusCode};

use super::Global;
use super::print::{self, line};
use crate::client::{Api, Call, Retry, if_found, is_rejected};

#[derive(Debug, Subcommand)]
pub(super) enum DocsCommand {
    /// Build documentation from the published sources, and upload it.
    Publish(PublishArguments),
    /// Remove the documentation of a version.
    Remove {
        /// Published version, such as `anvils@1.2.0`.
        #[arg(value_name = "CRATE@VERSION")]
        published: CrateVersion,
    },
    /// Build the documentation of a package, and print it as an archive. The worker starts this.
    #[command(hide = true)]
    Build { manifest: PathBuf },
}

#[derive(Debug, Args)]
pub(super) struct PublishArguments {
    /// Published version. Default: that of the package in this folder, or of all libraries at a workspace's root.
    #[arg(value_name = "CRATE@VERSION", conflicts_with = "follow")]
    published: Option<CrateVersion>,
    /// Keep running, and document new versions that have no documentation. It needs a token with only the
    /// scopes `read` and `docs`, and keeps its files in the folder `cratekeeper-docs`.
    #[arg(long)]
    follow: bool,
    /// Accept that build scripts of all authors can read the token and change each other's documentation. Only for systems that cannot
    /// confine them.
    #[arg(long, requires = "follow")]
    unconfined: bool,
}

/// A version of a crate, written as `anvils@1.2.0`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct CrateVersion {
    krate: String,
    version: String,
}

impl CrateVersion {
    /// Returns the path of its documentation in the API.
    fn docs_path(&self) -> [&str; 4] {
        ["crates", &self.krate, &self.version, "docs"]
    }

    /// Returns `None` if the registry does not have this version, or hides it.
    async fn look_up(&self, api: &Api) -> anyhow::Result<Option<ApiVersion>> {
        if_found(api.get(&["crates", &self.krate, &self.version]).retry(Retry::FAULTS).json().await)
    }
}

impl fmt::Display for CrateVersion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}@{}", self.krate, self.version)
    }
}

impl FromStr for CrateVersion {
    type Err = String;

    fn from_str(text: &str) -> Result<CrateVersion, String> {
        let parts = text.split_once('@');
        let (krate, version) = parts.ok_or("expected something like `anvils@1.2.0`")?;
        CrateName::parse(krate).map_err(|error| error.to_string())?;
        Version::parse(version).map_err(|error| error.to_string())?;
        Ok(CrateVersion { krate: krate.to_owned(), version: version.to_owned() })
    }
}

pub(super) async fn run(command: DocsCommand, global: &Global) -> anyhow::Result<()> {
    let output = global.output;
    match command {
        DocsCommand::Build { manifest } => build::print(&manifest).await,
        DocsCommand::Publish(arguments) if arguments.follow => {
            worker::run(!arguments.unconfined, global).await
        }
        DocsCommand::Publish(arguments) => publish::run(arguments.published, global).await,
        DocsCommand::Remove { published } => {
            let answer = global.api()?.delete(&published.docs_path()).await?;
            print::answer(output, &answer, || {
                line(format!("removed the documentation of {published}"));
            });
            Ok(())
        }
    }
}

/// Returns the URL that people use, without a trailing slash.
async fn registry_url(api: &Api) -> anyhow::Result<String> {
    let config = api.at_root(Method::GET, &["index", "config.json"]).bytes().await?;
    let config: IndexConfig = serde_json::from_slice(&config)
        .context("the registry returned an invalid `index/config.json`")?;
    Ok(config.api.trim_end_matches('/').to_owned())
}

/// Fails if the registry would reject the documentation of this version, before it is built. The registry looks at the archive last.
async fn must_accept(
    published: &CrateVersion,
    keep_existing: bool,
    api: &Api,
) -> anyhow::Result<()> {
    match upload(published, Bytes::new(), api).query("keep_existing", keep_existing).send().await {
        Err(error) if is_rejected(&error, &[StatusCode::BAD_REQUEST]) => Ok(()),
        answered => answered.map(drop).with_context(|| format!("cannot document {published}")),
    }
}

fn upload<'a>(published: &CrateVersion, archive: Bytes, api: &'a Api) -> Call<'a> {
    api.put(&published.docs_path()).upload(archive).retry(Retry::FAULTS)
}
