//! `cratekeeper upstream …`.

mod export;
mod import;
mod list;
mod prefetch;
mod show;
mod users;

use std::fmt;
use std::str::FromStr;

use clap::Subcommand;
pub(super) use cratekeeper_api::mirrored::{split_upstream, split_version};
use cratekeeper_api::{self as api, AcceptedChecksum};
use cratekeeper_domain::{Format, split_at_colon};
use cratekeeper_wire::bundle::BundledTarball;
use export::ExportArguments;
use import::ImportArguments;
use serde_json::Value;

use super::print::{self, line};
use super::{Global, Output};
use crate::client::{Api, Call, parse};

#[derive(Debug, Subcommand)]
pub(super) enum UpstreamCommand {
    /// List the mirrored registries, with their last answers and failures.
    List,
    /// Show whether a mirror works, what it has cached and refused, and which rules apply.
    Show(show::ShowArguments),
    /// Show who has downloaded a mirrored version, and since when. Needs the scope `policy`.
    Users {
        /// Version in a mirror, such as `crates-io/serde@1.0.0`, `npm/axios@1.14.1` or `maven/org.example:kit@1.0`.
        #[arg(value_name = "NAME/CRATE@VERSION")]
        mirrored: MirroredVersion,
    },
    /// Accept the checksum that an upstream has changed, after you have checked the new tarball.
    Accept {
        /// Version in a mirror, such as `crates-io/serde@1.0.0`, `npm/axios@1.14.1` or `maven/org.example:kit@1.0`. A plain file needs no version: `debian/pool/a.deb`.
        #[arg(value_name = "NAME/CRATE@VERSION")]
        mirrored: String,
    },
    /// Store all packages and images that lock files need, so that builds work while an upstream is down.
    Prefetch(prefetch::PrefetchArguments),
    /// Write what has changed in all mirrors, with their files, to a bundle for an air-gapped network. Needs an admin token.
    Export(ExportArguments),
    /// Import a file that `upstream export` has written in another registry. Needs an admin token.
    Import(ImportArguments),
}

/// A mirrored version, written as `crates-io/serde@1.0.0`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct MirroredVersion {
    upstream: String,
    pub(super) krate: String,
    pub(super) version: String,
}

impl MirroredVersion {
    /// Begins a call for what the registry has recorded about the version.
    pub(super) fn get<'a>(&self, api: &'a Api) -> Call<'a> {
        api.get(&self.path())
    }

    fn path(&self) -> [&str; 5] {
        let (upstream, krate, version) = (&self.upstream, &self.krate, &self.version);
        ["upstreams", upstream, "crates", krate, version]
    }

    /// Returns the path at which cargo downloads the version.
    fn download_path(&self) -> [&str; 6] {
        let (upstream, krate, version) = (&self.upstream, &self.krate, &self.version);
        ["upstream", upstream, "crates", krate, version, "download"]
    }

    /// Returns the path of the stored tarball.
    fn tarball_path(&self) -> [&str; 8] {
        let [upstreams, upstream, crates, krate, version] = self.path();
        ["api", "v1", upstreams, upstream, crates, krate, version, "tarball"]
    }

    fn of(tarball: &BundledTarball) -> MirroredVersion {
        MirroredVersion {
            upstream: tarball.upstream.clone(),
            krate: tarball.name.clone(),
            version: tarball.version.clone(),
        }
    }
}

impl fmt::Display for MirroredVersion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}@{}", self.upstream, self.krate, self.version)
    }
}

/// Returns the path of one part of what bundles carry for an upstream of public packages.
fn bundle_path<'a>(upstream: &'a str, part: &'a str) -> [&'a str; 4] {
    ["upstreams", upstream, "bundle", part]
}

fn advisories_path(ecosystem: &str) -> [&str; 3] {
    ["advisories", ecosystem, "bundle"]
}

impl FromStr for MirroredVersion {
    type Err = String;

    fn from_str(text: &str) -> Result<MirroredVersion, String> {
        let (upstream, rest) = split_upstream(text)?;
        // A version is required, so `hub/nginx:1.27` is not a Maven artifact.
        let is_tag = |it: &str| it == "latest" || it.starts_with(|c: char| c.is_ascii_digit());
        let colon = rest.rsplit_once(':');
        let tagged = colon.filter(|(_, end)| split_at_colon(text).is_some() || is_tag(end));
        let (krate, version) = split_version(rest).or(tagged).ok_or_else(|| {
            let advice = format!(
                "add a version, such as `{text}@1.0.0`; the page `/upstream/{text}` of your registry lists all of them"
            );
            if rest.starts_with('@') || !rest.contains('/') {
                return advice;
            }
            format!(
                "{advice}. For a plain file, add its `Last-Modified`, as in `@20261230.080000`, or run `cratekeeper recall {text}`"
            )
        })?;
        Ok(MirroredVersion {
            upstream: upstream.to_owned(),
            krate: krate.to_owned(),
            version: version.to_owned(),
        })
    }
}

pub(super) async fn run(command: UpstreamCommand, global: &Global) -> anyhow::Result<()> {
    let api = &global.api()?;
    let output = global.output;
    match command {
        UpstreamCommand::List => {
            let upstreams = api.get(&["upstreams"]).await?;
            print::answer_as(output, &upstreams, list::list)?;
        }
        UpstreamCommand::Show(arguments) => show::show(&arguments, api, output).await?,
        UpstreamCommand::Users { mirrored } => users::users(&mirrored, api, output).await?,
        UpstreamCommand::Accept { mirrored } => accept(&mirrored, api, output).await?,
        UpstreamCommand::Prefetch(arguments) => prefetch::prefetch(arguments, api, output).await?,
        UpstreamCommand::Export(arguments) => export::export(&arguments, global).await?,
        UpstreamCommand::Import(arguments) => import::import(&arguments, api, output).await?,
    }
    Ok(())
}

/// The path of a plain file can contain `@` and `:`, so only the format of the upstream shows whether `typed` has a version.
async fn accept(typed: &str, api: &Api, output: Output) -> anyhow::Result<()> {
    let (upstream, name) = split_upstream(typed).map_err(anyhow::Error::msg)?;
    let all: api::UpstreamList = api.get(&["upstreams"]).json().await?;
    let is_plain = |it: &api::Upstream| {
        it.name == upstream && it.format.as_deref() == Some(Format::File.word())
    };
    if !all.upstreams.iter().any(is_plain) {
        let wanted = MirroredVersion::from_str(typed).map_err(anyhow::Error::msg)?;
        return accept_version(&wanted, api, output).await;
    }

    // Recalls and pages show a path with its date.
    let (file, _) = api::mirrored::split_date(name);
    let checksum = String::new();
    let done = api
        .put(&["upstreams", upstream, "crates", file, "-", "checksum"])
        .body(&AcceptedChecksum { checksum })
        .await?;
    let text = format!("clients get the file that the upstream now has for {typed}");
    print::answer(output, &done, || line(text));
    Ok(())
}

async fn accept_version(wanted: &MirroredVersion, api: &Api, output: Output) -> anyhow::Result<()> {
    let answer = wanted.get(api).await?;
    let recorded: api::MirroredVersion = parse(&answer)?;
    let path = [&wanted.path()[..], &["checksum"]].concat();
    // Only the node can compare the tarballs of a public package, and it may not have noticed the change yet.
    if recorded.in_use.is_some() {
        let what = if recorded.files.is_empty() { "tarball" } else { "files" };
        let changed = recorded.files.into_iter().filter_map(|it| it.received_checksum);
        let first = recorded.received_checksum.unwrap_or_default();
        let mut done = Value::Null;
        for checksum in std::iter::once(first).chain(changed.skip(1)) {
            done = api.put(&path).body(&AcceptedChecksum { checksum }).await?;
        }
        let text = format!("clients get the {what} that the upstream now has for {wanted}");
        print::answer(output, &done, || line(text));
        return Ok(());
    }
    let Some(checksum) = recorded.received_checksum else {
        print::answer(output, &answer, || {
            line(format!("the upstream has not changed the checksum of {wanted}"));
        });
        return Ok(());
    };
    let text = format!("{wanted} now has the checksum {checksum} instead of {}", recorded.checksum);
    let answer = api.put(&path).body(&AcceptedChecksum { checksum }).await?;
    print::answer(output, &answer, || line(text));
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mirrored_version_has_three_parts() {
        let parsed: MirroredVersion = "crates-io/serde@1.0.0+a".parse().unwrap();
        assert_eq!(
            [parsed.upstream, parsed.krate, parsed.version],
            ["crates-io", "serde", "1.0.0+a"]
        );
        for wrong in ["serde@1.0.0", "crates-io/serde", ""] {
            assert!(wrong.parse::<MirroredVersion>().is_err(), "{wrong}");
        }
    }
}
