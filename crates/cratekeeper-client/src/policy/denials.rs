//! `cratekeeper policy deny`: refuses versions before any advisory names them.

mod in_steps;

use std::path::{Path, PathBuf};

use anyhow::{anyhow, bail, ensure};
use clap::Args;
use cratekeeper_api::mirrored::MirroredSelector;
use cratekeeper_api::{self as api, ChangedDenials, Rule};
use cratekeeper_domain::Format;
use cratekeeper_domain::limits::DENIALS_MAX;
use reqwest::StatusCode;
use serde_json::json;

use super::current;
use super::exceptions::{mirrors, report_other_rules, report_unknown_mirrors, with_digest};
use crate::client::{Api, status};
use crate::print::{self, line, note};
use crate::upstreams::MirroredVersion;
use crate::{Output, version_list};

#[derive(Debug, Args)]
pub(crate) struct DenyArguments {
    /// A version such as `crates-io/serde@1.0.0`, `npm/debug@4.4.2`, `maven/org.example:kit@1.0` or `hub/library/nginx:1.27`, a whole package, a path such as `debian/pool/a.deb`, or a prefix such as `npm/@evil/*`; may be repeated.
    #[arg(value_name = "UPSTREAM/NAME[@VERSION]", required_unless_present = "file")]
    mirrored: Vec<MirroredSelector>,
    /// Read the versions from a list, as for `cratekeeper recall --file`. `-` is standard input.
    #[arg(long, value_name = "FILE", conflicts_with = "mirrored", requires = "reason")]
    file: Option<PathBuf>,
    /// Look up names without an upstream in this one.
    #[arg(long, value_name = "NAME", requires = "file", conflicts_with = "mirrored")]
    upstream: Option<String>,
    /// Why, such as the number of a ticket.
    #[arg(long, required_unless_present = "undo")]
    reason: Option<String>,
    /// End these denials. With `--reason`, which `--file` needs, only those that have this reason.
    #[arg(long)]
    undo: bool,
}

impl DenyArguments {
    /// Rejects an undo of a typed version that has no denial. A list can have such versions, so that its undo can be repeated.
    fn check_undo(&self, without_denial: &[String]) -> anyhow::Result<()> {
        ensure!(
            !self.undo || self.file.is_some() || without_denial.is_empty(),
            "there is no denial of `{}`{}; `cratekeeper policy show` lists all",
            without_denial.join("`, `"),
            self.reason.as_ref().map_or("", |_| " with this reason")
        );
        Ok(())
    }
}

pub(super) async fn deny(
    arguments: &DenyArguments,
    api: &Api,
    output: Output,
) -> anyhow::Result<()> {
    let all = match &arguments.file {
        Some(file) => listed(file, arguments.upstream.as_deref(), api).await?,
        None => arguments.mirrored.clone(),
    };
    let mirrors = mirrors(api).await;
    let (mut named, mut denied, mut unknown_tags) = (Vec::new(), Vec::new(), Vec::new());
    for mirrored in all {
        let pinned = with_digest(&mirrored, mirrors.as_ref(), api).await;
        let is_unknown = pinned.as_ref().err().and_then(status) == Some(StatusCode::NOT_FOUND);
        if is_unknown && arguments.file.is_some() {
            unknown_tags.push(mirrored.text);
        } else {
            denied.push(pinned?);
            named.push(mirrored);
        }
    }

    let (policy, _) = current(api, true).await?;
    let changed = in_steps::change(arguments, &denied, &policy, api).await?;

    // Most versions of a list were never requested here, and each would need a request.
    for mirrored in denied.iter().filter(|_| arguments.file.is_none()) {
        if arguments.undo {
            report_other_rules(&mirrored.text, api).await;
        } else {
            confirm(&mirrored.text, api).await?;
        }
    }
    print_change(arguments, &denied, &changed, output);

    if arguments.undo && arguments.file.is_some() {
        note("if a later list has some of these versions, too, deny that list again");
    }
    if !arguments.undo {
        for ((typed, pinned), stored) in named.iter().zip(&denied).zip(&changed.denials) {
            if typed.format(mirrors.as_ref()) == Some(Format::Image) {
                report_other_images(typed, pinned, stored);
            }
        }
        report_unmatched(arguments, &changed, mirrors.as_ref());
        if let Some(list) = &mirrors {
            report_unknown_mirrors(&denied, list);
        }
        note("caches keep what they have downloaded; `cratekeeper recall` shows who has it");
    }
    ensure!(
        unknown_tags.is_empty(),
        "the rest of the list is done, but this registry knows no digest for these tags: {}. Replace them with their digests, or name the whole images",
        unknown_tags.join(", ")
    );
    Ok(())
}

async fn listed(
    file: &Path,
    upstream: Option<&str>,
    api: &Api,
) -> anyhow::Result<Vec<MirroredSelector>> {
    let versions = version_list::read(file, upstream, DENIALS_MAX, api).await?;
    let parsed = versions.iter().map(|it| {
        it.text.parse().map_err(|_| {
            anyhow!(
                "nothing was changed: `{}` in line {} of {} is not a version or a package of an upstream. Leave it out. For your own versions, use `cratekeeper recall`",
                it.text,
                it.line,
                file.display(),
            )
        })
    });
    parsed.collect()
}

fn print_change(
    arguments: &DenyArguments,
    denied: &[MirroredSelector],
    changed: &ChangedDenials,
    output: Output,
) {
    let (all, without) = (denied.len(), changed.without_denial.len());
    let before = all.saturating_sub(without);
    let answer = json!({"ok": true, "versions": all, "denied_before": before, "ended_exceptions": changed.ended_exceptions, "unmatched": changed.unmatched});
    let state = if arguments.undo { "no longer" } else { "now" };
    print::answer(output, &answer, || {
        match (&arguments.file, arguments.undo) {
            (Some(_), false) => line(format!("denied: {all}, of which new: {without}")),
            (Some(_), true) => {
                line(format!("ended: {before}, not denied for this reason: {without}"))
            }
            (None, _) => {
                for mirrored in denied {
                    line(format!("{} is {state} denied", mirrored.text));
                }
            }
        }
        for name in &changed.ended_exceptions {
            line(format!("removed exception: {name}"));
        }
    });
}

/// The denials stay, because they also apply to what no one has downloaded yet.
fn report_unmatched(
    arguments: &DenyArguments,
    changed: &ChangedDenials,
    mirrors: Option<&api::UpstreamList>,
) {
    let Some(unmatched) = &changed.unmatched else {
        return note(
            "warning: the registry has not checked whether these names match a cached package",
        );
    };
    if let (Some(_), Some(first)) = (&arguments.file, unmatched.first()) {
        return note(format!(
            "warning: no cached package matches {} of {} denials, such as {first}. If your builds use them, check the spelling; `--output json` lists all",
            unmatched.len(),
            changed.denials.len(),
        ));
    }

    // `confirm` has asked about single versions.
    let selectors = unmatched.iter().flat_map(|it| it.parse::<MirroredSelector>());
    for mirrored in selectors.filter(|it| it.conditions.version.is_none()) {
        let advice = if mirrored.format(mirrors).is_some_and(|it| it.facts().mirrors_paths) {
            "a denial needs the whole path of a file, or its beginning and `*`. The page of the mirror lists all paths except those of changing files"
        } else {
            "check the spelling"
        };
        note(format!("warning: {} matches no cached package; {advice}", mirrored.text));
    }
}

/// Warns if clients can still pull something under the name that the user has typed.
fn report_other_images(typed: &MirroredSelector, pinned: &MirroredSelector, stored: &Rule) {
    if typed.text != pinned.text {
        note(format!(
            "warning: only the newest digest of this tag is denied. If the tag has moved, clients get an earlier one; `cratekeeper recall {}` names these",
            typed.text.replace(':', "@")
        ));
    }
    let package = stored.deny.as_ref().and_then(|it| it.package.as_deref());
    let image = package.and_then(|it| it.strip_prefix("image:"));
    if let Some((upstream, name)) = image.and_then(|it| it.split_once('/'))
        && !name.contains('/')
        && name != "*"
    {
        note(format!(
            "warning: this denial does not include `{upstream}/library/{name}`. If you mean that name, deny it, too"
        ));
    }
}

/// Asks for the new verdict on a version. The name can be mistyped, and an exception can override the denial.
async fn confirm(text: &str, api: &Api) -> anyhow::Result<()> {
    let Ok(version) = text.parse::<MirroredVersion>() else {
        return Ok(());
    };
    match version.get(api).json::<api::MirroredVersion>().await {
        Ok(recorded) if recorded.verdict == "denied" => {}
        Ok(_) => bail!(
            "the denial of {text} is stored, but has no effect. See `cratekeeper policy explain {text}`"
        ),
        Err(error) if status(&error) == Some(StatusCode::NOT_FOUND) && text.contains("@sha") => {
            note(format!(
                "warning: no tag has led to {text} here. That is normal for the digest of one platform; otherwise, check the spelling"
            ))
        }
        Err(error) if status(&error) == Some(StatusCode::NOT_FOUND) => {
            note(format!("warning: this registry has not seen {text} yet; check the spelling"))
        }
        Err(error) => note(format!("warning: cannot check the spelling of {text}: {error}")),
    }
    Ok(())
}
