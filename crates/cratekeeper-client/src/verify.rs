//! `cratekeeper verify`: proves that the packages in a lock file are what was published, and that the registry still has the history that the
//! project has seen.

mod history;
mod locked;

use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use anyhow::{Context, bail};
use clap::Args;
use cratekeeper_api::{VersionProofs, WantedProofs};
use cratekeeper_domain::shown;
use cratekeeper_domain::words::{counted, grouped};
use cratekeeper_wire::checkpoint::Checkpoint;
use cratekeeper_wire::{LogEntry, LoggedJob};
use serde_json::{Value, json};

use self::history::{History, PublishedVersion};
use self::locked::LockedPackages;
use super::Global;
use super::lock_file::lock_file_here;
use super::print::{self, line, or_dash, table};
use crate::client::{Api, Retry, index_of, parse};
use crate::text_file::read_text;

const CHECKPOINT: &str = "Cargo.checkpoint";

#[derive(Debug, Args)]
pub(super) struct VerifyArguments {
    /// Lock file to verify. Default: the one that cargo uses here.
    #[arg(value_name = "CARGO.LOCK")]
    lock_file: Option<PathBuf>,
    /// File with the history that you have seen. Default: `Cargo.checkpoint` next to the lock file.
    #[arg(long, value_name = "FILE")]
    checkpoint: Option<PathBuf>,
    /// If everything is correct, save the history to this file. Commit it with the lock file.
    #[arg(long)]
    save: bool,
    /// Reject versions that were not published by a job of a trusted pipeline.
    #[arg(long)]
    only_jobs: bool,
    /// Accept that a restore of the registry has lost versions, and save the history. Ask an administrator first.
    #[arg(long)]
    accept_restore: bool,
    /// Another URL that the registry's index has in the lock file; may be repeated. Default: the one below --server.
    #[arg(long = "index", value_name = "URL")]
    indexes: Vec<String>,
    /// Write the answer of the registry to this file, for `--offline`.
    #[arg(long, value_name = "FILE")]
    export: Option<PathBuf>,
    /// Read the answer of the registry from this file. Nothing is sent.
    #[arg(long, value_name = "FILE", conflicts_with = "export")]
    offline: Option<PathBuf>,
}

pub(super) async fn run(arguments: VerifyArguments, global: &Global) -> anyhow::Result<()> {
    // The lock file may come from a stranger, so it never decides where the token is sent.
    let (server, _) = global.registry(None)?;
    let indexes = [vec![index_of(&server)], arguments.indexes.clone()].concat();
    let lock_file = match &arguments.lock_file {
        Some(file) => file.clone(),
        None => lock_file_here()?,
    };
    let locked = LockedPackages::read(&lock_file, indexes)?;
    let file = match &arguments.checkpoint {
        Some(file) => file.clone(),
        None => lock_file.with_file_name(CHECKPOINT),
    };
    let may_be_missing = arguments.checkpoint.is_none() || arguments.save;
    let seen = read_checkpoint(&file, may_be_missing)?;
    let answer = match &arguments.offline {
        Some(export) => read_export(export)?,
        None => ask(&global.api()?, seen.as_ref(), &locked).await?,
    };
    let proofs: VersionProofs = parse(&answer)?;
    let now = Checkpoint::parse(&proofs.checkpoint);
    let now = now.context("the registry sent an invalid checkpoint")?;
    if let Some(seen) = &seen {
        arguments.check_history(&History::of(seen, &now, &proofs), seen, &now, &file)?;
    }
    let versions = history::published_versions(&now, &proofs)?;
    let problems = locked.problems(&versions, arguments.only_jobs)?;
    let result = json!({
        "versions": versions,
        "problems": problems,
        "checkpoint": proofs.checkpoint,
        "seen": seen.as_ref().map(ToString::to_string),
        "not_checked": locked.others(),
    });
    if !problems.is_empty() {
        // Programs need more than the error.
        print::answer(global.output, &result, || {});
        bail!(
            "the verification of {} has failed\n  {}\n  Do not build with this lock file before you know the reason. If its Git history does not explain it, ask an administrator of the registry.",
            lock_file.display(),
            problems.join("\n  ")
        );
    }
    if let Some(export) = &arguments.export {
        write(export, &format!("{answer:#}\n"))?;
    }
    if arguments.saves() {
        write(&file, &now.to_string())?;
    }
    print::answer(global.output, &result, || {
        show(&versions);
        line(arguments.log_line(seen.as_ref(), &now, &file));
        show_others(&locked);
    });
    Ok(())
}

impl VerifyArguments {
    fn saves(&self) -> bool {
        self.save || self.accept_restore
    }

    fn log_line(&self, seen: Option<&Checkpoint>, now: &Checkpoint, file: &Path) -> String {
        let (size, file) = (counted(now.head.size, "version"), file.display());
        if self.saves() {
            return format!("The log has {size}. Commit {file}.");
        }
        match seen {
            Some(seen) => {
                let seen = grouped(seen.head.size);
                format!("The log has {size} and continues {file} ({seen}).")
            }
            None => format!(
                "The log has {size}. To notice later changes, run this with --save, and commit {file}."
            ),
        }
    }

    /// Fails if the registry does not have the history in the checkpoint any more.
    fn check_history(
        &self,
        history: &History<'_>,
        seen: &Checkpoint,
        now: &Checkpoint,
        file: &Path,
    ) -> anyhow::Result<()> {
        let file = file.display();
        if let (Some(export), false) = (&self.offline, matches!(history, History::Continued)) {
            bail!(
                "{} does not prove that the log continues {file}. Export it again",
                export.display()
            );
        }
        match history {
            History::Continued => Ok(()),
            History::Restored(_) if self.accept_restore => Ok(()),
            History::Restored(restore) => bail!(
                "the registry no longer has the history in {file}\n  {file} has {} versions. The registry reports that a restore on {} kept {} of them.\n  If an administrator confirms this, run `cratekeeper verify --accept-restore`, and commit {file}.",
                grouped(seen.head.size),
                restore.time.day(),
                grouped(restore.kept)
            ),
            History::Foreign => bail!(
                "{file} is about {}, and the registry is {}\n  Check --server. If an administrator confirms that the registry was set up again, delete {file} and run `cratekeeper verify --save`.",
                shown(&seen.origin),
                shown(&now.origin)
            ),
            History::Changed => bail!(
                "the registry has another history than {file}, and no restore explains that\n  Someone may have changed the history. Keep {file} as evidence, do not build with new versions, and ask an administrator."
            ),
        }
    }
}

/// Returns the history that the project has seen, unless there is none yet.
fn read_checkpoint(file: &Path, may_be_missing: bool) -> anyhow::Result<Option<Checkpoint>> {
    let text = match read_text(file) {
        Err(error) if error.kind() == ErrorKind::NotFound && may_be_missing => return Ok(None),
        read => read.with_context(|| format!("cannot read {}", file.display()))?,
    };
    let checkpoint = Checkpoint::parse(&text).with_context(|| {
        format!(
            "invalid checkpoint in {}. After a merge conflict, keep either side, and run `cratekeeper verify --save`",
            file.display()
        )
    })?;
    Ok(Some(checkpoint))
}

fn read_export(file: &Path) -> anyhow::Result<Value> {
    let text = read_text(file).with_context(|| format!("cannot read {}", file.display()))?;
    let answer = serde_json::from_str(&text);
    answer.with_context(|| format!("{} was not written by --export", file.display()))
}

async fn ask(
    api: &Api,
    seen: Option<&Checkpoint>,
    locked: &LockedPackages,
) -> anyhow::Result<Value> {
    let wanted = WantedProofs { seen: seen.map(ToString::to_string), versions: locked.wanted() };
    api.post(&["log", "proofs"]).body(&wanted).retry(Retry::OUTAGES).await
}

fn write(file: &Path, text: &str) -> anyhow::Result<()> {
    std::fs::write(file, text).with_context(|| format!("cannot write {}", file.display()))
}

fn show(versions: &[PublishedVersion]) {
    if versions.is_empty() {
        line("No package comes from this registry.");
        return;
    }
    let rows = versions.iter().map(|PublishedVersion { entry, .. }| {
        let time = entry.published.as_ref().unwrap_or(&entry.time);
        [
            entry.name.clone(),
            entry.version.clone(),
            date(time).to_owned(),
            or_dash(entry.by.as_ref()),
            origin(entry),
        ]
        .map(|cell| shown(&cell))
    });
    table(["crate", "version", "published", "by", "origin"], rows);
    line(match versions.len() {
        1 => "1 version is exactly as published.".to_owned(),
        count => format!("{} versions are exactly as published.", grouped(count)),
    });
    let yanked = versions.iter().filter(|it| it.yanked);
    let yanked: Vec<String> = yanked
        .map(|it| format!("{} {}", shown(&it.entry.name), shown(&it.entry.version)))
        .collect();
    if !yanked.is_empty() {
        line(format!(
            "Yanked since then: {}. `cargo update` selects other versions.",
            yanked.join(", ")
        ));
    }
}

fn show_others(locked: &LockedPackages) {
    let others = locked.others().into_iter();
    let others: Vec<String> = others.map(|(from, count)| format!("{from} ({count})")).collect();
    if !others.is_empty() {
        line(format!("Not checked: packages from {}.", others.join(", ")));
    }
}

/// Returns the day of a time such as `2026-12-01T10:02:11Z`.
fn date(time: &str) -> &str {
    time.split('T').next().unwrap_or_default()
}

/// Returns how a version got here.
fn origin(entry: &LogEntry) -> String {
    let LoggedJob { source, commit, run } = match (&entry.published, &entry.job) {
        (Some(_), _) => return "imported".to_owned(),
        (None, None) => return "with a token".to_owned(),
        (None, Some(job)) => job,
    };
    let commit = commit.as_ref().map(|commit| commit.chars().take(7).collect());
    let run = run.as_ref().map(|run| format!("job {run}"));
    let known = [source.clone(), commit, run];
    let known: Vec<String> = known.into_iter().flatten().collect();
    if known.is_empty() {
        return "by a job".to_owned();
    }
    known.join(" ")
}
