//! `cratekeeper publish`: publishes all crates of a workspace in one step. cargo packages and verifies them.

mod destination;
mod same_files;
mod workspace;

use std::ffi::OsString;
use std::path::PathBuf;

use anyhow::{Context, anyhow, bail};
use bytes::Bytes;
use clap::Args;
use cratekeeper_api::{PackedVersion, PublishResponse, Version};
use cratekeeper_domain::words::some_of;
use reqwest::StatusCode;
use serde_json::json;

use self::destination::Destination;
use self::same_files::differences;
use self::workspace::{Member, Workspace};
use super::smoke::frame;
use super::{Output, print};
use crate::client::{Api, Retry, if_found, parse, status};

/// Maximum number of changed files that an error names.
const NAMED_FILES_MAX: usize = 10;

#[derive(Debug, Args)]
pub(super) struct PublishArguments {
    /// Name of the registry in cargo's configuration. It must be the one that this command calls. Default: cargo's default registry, or the one in
    /// `publish` of the manifests.
    #[arg(long, value_name = "NAME")]
    registry: Option<String>,
    /// Crate to publish; may be repeated. Default: all crates of the workspace.
    #[arg(short, long = "package", value_name = "CRATE")]
    packages: Vec<String>,
    /// People know this from `cargo publish`. Here, it is the default.
    #[arg(long, hide = true, conflicts_with = "packages")]
    workspace: bool,
    /// Crate to leave out; may be repeated.
    #[arg(long, value_name = "CRATE")]
    exclude: Vec<String>,
    /// Check everything, also whether the registry would accept the crates, but do not publish them.
    #[arg(short = 'n', long)]
    dry_run: bool,
    /// Also publish changes that are not committed.
    #[arg(long)]
    allow_dirty: bool,
    /// Do not build the crates before they are published.
    #[arg(long)]
    no_verify: bool,
    /// Cargo.toml of the workspace. Default: the one that cargo finds.
    #[arg(long, value_name = "FILE")]
    manifest_path: Option<PathBuf>,
    /// More options for `cargo package`, such as `-- --all-features`.
    #[arg(last = true, value_name = "CARGO_OPTIONS")]
    for_cargo: Vec<OsString>,
}

impl PublishArguments {
    /// Removes an option of cargo that we must check and pass ourselves, and returns its value.
    fn take_cargo_option(&mut self, name: &str) -> Option<String> {
        let words =
            Vec::from_iter(self.for_cargo.iter().map(|it| it.to_string_lossy().into_owned()));
        let at = words.iter().position(|it| it.split('=').next() == Some(name))?;
        let (value, last) = match words[at].split_once('=') {
            Some((_, value)) => (value, at),
            None => (words.get(at + 1)?.as_str(), at + 1),
        };

        self.for_cargo.drain(at..=last);
        Some(value.to_owned())
    }
}

pub(super) async fn run(
    mut arguments: PublishArguments,
    api: &Api,
    output: Output,
) -> anyhow::Result<()> {
    let mut warnings = Vec::new();
    let may_ask = match may_publish(api).await {
        Err(error) if arguments.dry_run && lacks_permission(&error, api) => {
            warnings.push(format!(
                "the registry was not asked whether it would accept the crates: {error:#}"
            ));
            false
        }
        asked => asked.map(|()| true)?,
    };

    let registry = arguments.registry.take().or_else(|| arguments.take_cargo_option("--registry"));
    let index = arguments.take_cargo_option("--index");
    let destination = Destination::find(api, registry.as_deref(), index).await?;

    let workspace = Workspace::read(&arguments, destination)?;
    let members = workspace.members(&arguments)?;
    // Their files show which versions are published already. For that, nothing has to be built or resolved.
    workspace.package(&members, &arguments, false)?;
    let (new, known) = compare_all(members, &workspace, api).await?;
    if !new.is_empty() {
        workspace.check_dependencies(&new, api).await?;
        // The registry can reject a crate for reasons that cargo does not know. It should not do so only after a long build.
        if may_ask && (arguments.dry_run || !arguments.no_verify) {
            warnings = send(&new, &workspace, api, true).await?;
        }
        // cargo takes the others from the registry, so lock files get the checksums that they have there.
        workspace.package(&new, &arguments, true)?;
        if !arguments.dry_run {
            warnings = send(&new, &workspace, api, false).await?;
        }
    }
    let outcome = match (arguments.dry_run, may_ask) {
        (false, _) => "published",
        (true, true) => "publishable",
        (true, false) => "packaged",
    };
    let answer = json!({ "registry": api.url(), outcome: new, "already_published": known, "warnings": warnings });
    print::answer(output, &answer, || {
        for warning in &warnings {
            print::note(format!("warning: {warning}"));
        }
        print::line(format!("Registry: {}", api.url()));
        report(&new, &known, outcome);
    });
    Ok(())
}

/// Fails early if the caller could publish nothing, because it can take minutes to package the crates.
async fn may_publish(api: &Api) -> anyhow::Result<()> {
    let call = api.put(&["publish"]).upload(Bytes::new()).retry(Retry::OUTAGES);
    call.await.map(drop).context("cannot publish")
}

/// Jobs for pull requests should not have a token that can publish. One that is invalid or has expired is a mistake.
fn lacks_permission(error: &anyhow::Error, api: &Api) -> bool {
    match status(error) {
        Some(StatusCode::UNAUTHORIZED) => api.token().is_none(),
        status => status == Some(StatusCode::FORBIDDEN),
    }
}

/// How a version differs from what is published.
enum Comparison {
    New,
    Same,
    /// It can never be published with these files.
    Conflict(String),
}

/// Returns the versions that are not published yet, and those that are.
async fn compare_all(
    members: Vec<Member>,
    workspace: &Workspace,
    api: &Api,
) -> anyhow::Result<(Vec<Member>, Vec<Member>)> {
    let (mut new, mut known, mut conflicts) = (Vec::new(), Vec::new(), Vec::new());
    for member in members {
        match compare(&member, workspace, api).await? {
            Comparison::New => new.push(member),
            Comparison::Same => known.push(member),
            Comparison::Conflict(why) => conflicts.push(format!("cannot publish {member}: {why}")),
        }
    }
    if !conflicts.is_empty() {
        bail!(conflicts.join("\n"));
    }
    Ok((new, known))
}

async fn compare(member: &Member, workspace: &Workspace, api: &Api) -> anyhow::Result<Comparison> {
    let Member { name, version } = member;
    let Some(answer) = if_found(api.get(&["crates", name, version]).retry(Retry::OUTAGES).await)?
    else {
        return Ok(Comparison::New);
    };
    if parse::<Version>(&answer)?.listed.summary.removed {
        let why = "an administrator has removed this version. Raise its number";
        return Ok(Comparison::Conflict(why.to_owned()));
    }
    let published =
        api.get(&["crates", name, version, "download"]).retry(Retry::OUTAGES).bytes().await;
    let published = published.with_context(|| format!("cannot download {member}"))?;
    let changes = differences(&workspace.tarball(member)?, &published)?;
    if changes.is_empty() {
        return Ok(Comparison::Same);
    }
    Ok(Comparison::Conflict(format!(
        "it is already published with other files: {}. Raise its version, or add `--exclude {name}`",
        some_of(changes, NAMED_FILES_MAX)
    )))
}

/// Publishes all versions or none, or only asks whether that is possible. Returns the warnings of the registry.
async fn send(
    new: &[Member],
    workspace: &Workspace,
    api: &Api,
    is_dry_run: bool,
) -> anyhow::Result<Vec<String>> {
    let mut body = Vec::new();
    for member in new {
        let packed = PackedVersion {
            name: member.name.clone(),
            vers: member.version.clone(),
            index_url: workspace.index.clone(),
        };
        let packed = serde_json::to_value(packed)?;
        body.extend(frame(&packed, &workspace.tarball(member)?));
    }
    let body = Bytes::from(body);
    // The registry leaves out what an earlier attempt has published.
    let sent =
        api.put(&["publish"]).query("dry_run", is_dry_run).upload(body).retry(Retry::OUTAGES).await;
    let sent = sent.map_err(|error| {
        // After any other error, the versions may have been published.
        if !status(&error).is_some_and(|status| status.is_client_error()) {
            return error.context("cannot publish; it is safe to run the command again");
        }
        let reasons = error.to_string().replace('\n', "\n  ");
        anyhow!("cannot publish this release. Nothing was published.\n  {reasons}")
    })?;
    let published: PublishResponse = parse(&sent)?;
    Ok(published.warnings.other)
}

fn report(new: &[Member], known: &[Member], outcome: &str) {
    let all = |members: &[Member]| {
        let members: Vec<String> = members.iter().map(ToString::to_string).collect();
        members.join(", ")
    };
    match (new, outcome) {
        ([], _) => {}
        (_, "publishable") => print::line(format!("Can be published: {}", all(new))),
        (_, "packaged") => print::line(format!("Packaged: {}", all(new))),
        ([one], _) => print::line(format!("Published {one}")),
        _ => print::line(format!("Published {} versions in one step: {}", new.len(), all(new))),
    }
    if !known.is_empty() {
        print::line(format!("Already published: {}", all(known)));
    }
}
