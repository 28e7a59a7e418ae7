//! `cratekeeper sbom …`.

#[cfg(target_os = "linux")]
mod worker;
#[cfg(not(target_os = "linux"))]
mod worker {
    pub(super) async fn run(_: super::WorkerArguments, _: &super::Global) -> anyhow::Result<()> {
        anyhow::bail!("the worker needs Linux, which confines syft")
    }
}

use std::path::PathBuf;

use clap::{Args, Subcommand};
use cratekeeper_api::SbomUpload;
use cratekeeper_domain::words::counted;

use crate::client::whole_body;
use crate::global::Global;
use crate::print::{self, line};
use crate::release_name::ReleaseName;
use crate::sbom_files::read_files;

const PATH: [&str; 2] = ["package", "sbom"];

#[derive(Debug, Subcommand)]
pub(crate) enum SbomCommand {
    /// Store what a release contains, from its lock files or SBOMs.
    ///
    /// Replaces what you have uploaded before, so pass all files in one call. The worker's SBOM stays. Only names, versions and licenses are sent.
    Upload {
        #[command(flatten)]
        target: ReleaseArguments,
        /// Lock files with their usual names, CycloneDX as JSON or XML, or SPDX 2 as JSON.
        #[arg(required = true, value_name = "FILE")]
        files: Vec<PathBuf>,
    },
    /// Print the SBOM of a release as CycloneDX.
    Get(ReleaseArguments),
    /// Keep running, and list the contents of each image with syft.
    ///
    /// It needs syft on the PATH, and a token with only the scopes `read` and `sbom`. It keeps its files in the folder `cratekeeper-sbom`.
    Worker(WorkerArguments),
}

#[derive(Debug, Args)]
pub(crate) struct WorkerArguments {
    /// Accept that an image that exploits syft can read the token and use the network. Only for systems that cannot confine syft.
    #[arg(long)]
    unconfined: bool,
    /// Stop when standard input ends.
    #[arg(long, hide = true)]
    stop_with_input: bool,
}

#[derive(Debug, Args)]
pub(crate) struct ReleaseArguments {
    /// Package and its version, tag or digest, such as `acme-kit@1.4.0`, `npm:@acme/app@1.4.0` or `image:shop/api@1.4`.
    release: ReleaseName,
    /// Choose one platform of an image, such as `linux/arm64`. Default: all of them.
    #[arg(long)]
    platform: Option<String>,
}

impl ReleaseArguments {
    fn query(&self) -> Vec<(&'static str, String)> {
        let mut query = self.release.query();
        query.extend(self.platform.clone().map(|it| ("platform", it)));
        query
    }
}

pub(crate) async fn run(command: SbomCommand, global: &Global) -> anyhow::Result<()> {
    match command {
        SbomCommand::Worker(arguments) => worker::run(arguments, global).await,
        SbomCommand::Upload { target, files } => {
            let list = read_files(&files)?;
            let (document, has_project) =
                (list.to_cyclonedx(None), !list.local_crates().is_empty());
            let answer =
                global.api()?.put(&PATH).query_pairs(&target.query()).upload(document).await?;
            print::answer_as(global.output, &answer, |it| report(&target.release, it, has_project))
        }
        SbomCommand::Get(target) => {
            let answer = global.api()?.get(&PATH).query_pairs(&target.query()).stream().await?;
            line(String::from_utf8(whole_body(answer).await?)?.trim_end());
            Ok(())
        }
    }
}

/// Returns the file of syft, if it is on the PATH.
pub fn syft_program() -> Option<PathBuf> {
    let path = std::env::var_os("PATH")?;
    let mut places = std::env::split_paths(&path);
    places.find_map(|place| place.join("syft").canonicalize().ok().filter(|it| it.is_file()))
}

fn report(name: &ReleaseName, upload: SbomUpload, has_project: bool) {
    let packages = counted(upload.packages, "package");
    for release in upload.releases {
        let platform = release.platform.map(|it| format!(" ({it})"));
        let what = format!("{name}{}", platform.unwrap_or_default());
        if release.unchanged {
            line(format!("{what} already has this SBOM with {packages}"));
        } else {
            line(format!("stored an SBOM with {packages} for {what}"));
        }
        if let Some(old) = release.replaced {
            let had = counted(old.packages, "package");
            let (author, time) = (print::or_dash(old.stored_by), old.stored_at);
            line(format!("  it replaces the SBOM with {had} that {author} uploaded at {time}"));
        }
    }

    if upload.packages == 0 && !has_project {
        line("the SBOM is empty, so `cratekeeper audit` reports it as not checked");
    } else if upload.unchecked > 0 {
        let unchecked = counted(upload.unchecked, "package");
        line(format!("{unchecked} cannot be checked. `cratekeeper audit {name}` has the reasons"));
    }
}
