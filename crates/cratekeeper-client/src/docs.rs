//! `cratekeeper docs …`: builds the documentation of crates with cargo, uploads it, and removes it.

mod build;
mod cargo;
mod package;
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

use std::fmt;
use std::path::PathBuf;
use std::str::FromStr;

use anyhow::Context;
use bytes::Bytes;
use clap::{Args, Subcommand};
use cratekeeper_api::{IndexConfig, Version as ApiVersion};
use cratekeeper_domain::{CrateName, Version};
use reqwest::{Method, StatusCode};
use serde_json::json;

use self::cargo::Cargo;
use self::package::Package;
use super::Global;
use super::print::{self, line};
use crate::client::{Api, Retry, is_rejected};

#[derive(Debug, Subcommand)]
pub(super) enum DocsCommand {
    /// Build the documentation of a published version, and upload it.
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
    /// Published version. Default: that of the package in this folder, with its configuration of cargo and its compiled dependencies.
    #[arg(value_name = "CRATE@VERSION", conflicts_with = "follow")]
    published: Option<CrateVersion>,
    /// Keep running, and document versions that have no documentation 15 minutes after they were published. It needs a token with only the
    /// scopes `read` and `docs`, and keeps its files in the folder `cratekeeper-docs`.
    #[arg(long)]
    follow: bool,
    /// Accept that build scripts of all authors can read the token and change each other's documentation. Only for systems that cannot
    /// confine them.
    #[arg(long, requires = "follow")]
    unconfined: bool,
}

/// A version of a crate, written as `anvils@1.2.0`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct CrateVersion {
    krate: String,
    version: String,
}

impl CrateVersion {
    /// Returns the path of its documentation in the API.
    fn docs_path(&self) -> [&str; 4] {
        ["crates", &self.krate, &self.version, "docs"]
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
        DocsCommand::Publish(arguments) => publish(arguments.published.as_ref(), global).await,
        DocsCommand::Remove { published } => {
            let answer = global.api()?.delete(&published.docs_path()).await?;
            print::answer(output, &answer, || {
                line(format!("removed the documentation of {published}"));
            });
            Ok(())
        }
    }
}

async fn publish(wanted: Option<&CrateVersion>, global: &Global) -> anyhow::Result<()> {
    let api = &global.api()?;
    let registry = registry_url(api).await?;
    let folder = tempfile::tempdir().context("cannot create a temporary folder")?;
    let (cargo, manifest) = match wanted {
        Some(wanted) => {
            let cargo = Cargo::default().reading(&registry, api.token());
            let cargo = cargo.trusting(api.ca_file())?;
            (cargo, source::download(wanted, api, folder.path()).await?)
        }
        None => (Cargo::default(), manifest_here()?),
    };
    let package = Package::read(&manifest, &cargo).await?;
    let published = package.published();
    must_accept(&published, api).await?;
    let archive = build::documentation(&package, &cargo).await?;
    upload(&published, archive, api).await?;

    let version: ApiVersion =
        api.get(&["crates", &published.krate, &published.version]).json().await?;
    let page = format!("{registry}{}", version.listed.docs.unwrap_or_default());
    let answer = json!({ "crate": published.krate, "version": published.version, "docs": page });
    print::answer(global.output, &answer, || {
        line(format!("documented {published}: {page}"));
    });
    Ok(())
}

/// Returns the URL that people use, without a trailing slash.
async fn registry_url(api: &Api) -> anyhow::Result<String> {
    let config = api.at_root(Method::GET, &["index", "config.json"]).bytes().await?;
    let config: IndexConfig = serde_json::from_slice(&config)
        .context("the registry returned an invalid `index/config.json`")?;
    Ok(config.api.trim_end_matches('/').to_owned())
}

/// Finds the manifest that cargo would use.
fn manifest_here() -> anyhow::Result<PathBuf> {
    let folder = std::env::current_dir().context("cannot find the current folder")?;
    let mut manifests = folder.ancestors().map(|folder| folder.join("Cargo.toml"));
    manifests.find(|manifest| manifest.is_file()).context(
        "there is no `Cargo.toml` here. Run this command in the folder of a package, or name a published version, such as `anvils@1.2.0`",
    )
}

/// Fails if the registry would reject the documentation of this version, before it is built. The registry looks at the archive last.
async fn must_accept(published: &CrateVersion, api: &Api) -> anyhow::Result<()> {
    match upload(published, Bytes::new(), api).await {
        Err(error) if is_rejected(&error, &[StatusCode::BAD_REQUEST]) => Ok(()),
        answered => answered.with_context(|| format!("cannot document {published}")),
    }
}

async fn upload(published: &CrateVersion, archive: Bytes, api: &Api) -> anyhow::Result<()> {
    api.put(&published.docs_path()).upload(archive).retry(Retry::FAULTS).send().await.map(drop)
}
