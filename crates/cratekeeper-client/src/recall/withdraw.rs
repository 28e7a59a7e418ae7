//! `--yank`, `--block`, `--undo` and `--unblock`: chooses the releases, and sends them to the registry.

use std::io::IsTerminal;
use std::path::Path;

use anyhow::{Context, bail};
use cratekeeper_api::{
    NamedRelease, Recall, RecalledRelease, Withdrawal, WithdrawalAction, WithdrawalReport,
};
use cratekeeper_base::{now_ms, random_bytes};
use cratekeeper_domain::words::counted;
use cratekeeper_domain::{Timestamp, WithdrawalId, shown};
use serde_json::{Value, json};

use super::answer::pulls;
use super::journal::{self, Entry};
use super::outcomes::Outcomes;
use super::words::{note, release_name, say};
use super::{RecallArguments, commands};
use crate::Output;
use crate::client::{Api, Retry};
use crate::print;

/// Number of releases in one request. While a node is down, each change can take half a second, and proxies do not wait long.
const BATCH: usize = 25;

/// Withdraws the releases of an answer. `received` is its JSON.
pub(super) async fn withdraw(
    recall: &Recall,
    mut received: Value,
    arguments: &RecallArguments,
    api: &Api,
    output: Output,
) -> anyhow::Result<()> {
    let (images, packages) = chosen(recall, arguments)?;
    let reason = arguments.reason.as_deref().unwrap_or_default();
    let mut outcomes = Outcomes::new(output);
    let mut list = None;
    if !(images.is_empty() && packages.is_empty()) {
        must_administer(api).await?;
        confirm(&images, arguments.yes)?;
        let file = journal::path(recall, arguments);
        let entries = journal::add(&file, packages.iter().chain(&images).map(|it| named(it)))?;
        let (to_yank, to_block) = entries.split_at(packages.len());
        // Now, because the command may not reach its end.
        outcomes.tell(format!("The list of this recall is {}.", file.display()));
        let sending = async {
            send(WithdrawalAction::Yank, reason, to_yank, api, &mut outcomes).await?;
            send(WithdrawalAction::Block, reason, to_block, api, &mut outcomes).await
        };
        sending.await.with_context(|| {
            let undo = commands::undo(&file);
            format!("the withdrawal is incomplete. Repeat this command to continue it, or undo it with `{undo}`")
        })?;
        list = Some(file);
    }
    let shown_list = list.as_ref().map(|file| file.display().to_string());
    received["withdrawal"] = json!({"list": shown_list, "releases": outcomes.reports});
    print::answer(output, &received, || {
        outcomes.print_totals();
        if !recall.unknown.is_empty() && !arguments.include_unknown {
            say(
                "Releases that are not known stay as they are. `--include-unknown` withdraws them, too.",
            );
        }
        commands::print_next(recall, arguments);
        if let Some(file) = &list {
            say(format!("To undo this recall: {}", commands::undo(file)));
        }
    });
    outcomes.finish()
}

/// Returns the images to block, and the other releases to yank. Those that are withdrawn already are included: the registry reports by whom.
fn chosen<'a>(
    recall: &'a Recall,
    arguments: &RecallArguments,
) -> anyhow::Result<(Vec<&'a RecalledRelease>, Vec<&'a RecalledRelease>)> {
    let unknown = recall.unknown.iter().filter(|_| arguments.include_unknown);
    let is_wanted = |release: &&RecalledRelease| match release.digest {
        _ if release.removed && !release.restorable => false,
        Some(_) => arguments.block,
        None => arguments.yank,
    };
    let wanted = recall.releases.iter().chain(unknown).filter(is_wanted);
    let only = &arguments.only;
    let is_unmatched = |name: &&String| !wanted.clone().any(|release| has_name(release, name));
    if let Some(name) = only.iter().find(is_unmatched) {
        bail!(
            "`--only {}` names no release that this command would withdraw, so nothing was changed",
            shown(name)
        );
    }
    Ok(wanted
        .filter(|release| only.is_empty() || only.iter().any(|name| has_name(release, name)))
        .partition(|release| release.digest.is_some()))
}

/// Returns whether a text is the ID of the release, alone or with its version, tag or digest.
fn has_name(release: &RecalledRelease, name: &str) -> bool {
    let rest = name.strip_prefix(release.id.as_str());
    let version = rest.and_then(|rest| rest.strip_prefix('@'));
    let mut known = release.tags.iter().chain(&release.digest).chain([&release.version]);
    rest == Some("") || known.any(|it| Some(it.as_str()) == version)
}

fn named(release: &RecalledRelease) -> (String, NamedRelease) {
    let id = release.id.clone();
    let version = release.digest.as_ref().unwrap_or(&release.version).clone();
    (release_name(release), NamedRelease { id, version })
}

/// Sends an empty request, so that a caller without permission is not asked, and gets no list.
async fn must_administer(api: &Api) -> anyhow::Result<()> {
    let nothing = Withdrawal {
        id: WithdrawalId(random_bytes()).to_string(),
        action: WithdrawalAction::Undo,
        reason: String::new(),
        releases: Vec::new(),
    };
    let answer = request(&nothing, api).await;
    answer.map(drop).context("cannot withdraw releases")
}

/// Names those who would miss the images, and asks. Uses standard error, which people also see if a program reads the output.
fn confirm(images: &[&RecalledRelease], is_confirmed: bool) -> anyhow::Result<()> {
    let open: Vec<&RecalledRelease> = images.iter().copied().filter(|it| !it.blocked).collect();
    if open.is_empty() {
        return Ok(());
    }
    let count = counted(open.len(), "image");
    note("");
    note(format!(
        "After the block of {count}, pods and containers that need one cannot start on another machine."
    ));
    let recent = pulls(open, Timestamp(now_ms()).day().minus(7));
    note(if recent.is_empty() {
        "No pull is known within a week. Pods that started earlier may still run."
    } else {
        "Within a week:"
    });
    for pull in recent {
        note(format!("  {pull}"));
    }
    if is_confirmed {
        return Ok(());
    }
    let input = std::io::stdin();
    if !input.is_terminal() {
        bail!(
            "cannot ask whether to block, because standard input is not a terminal. Nothing was changed; add `--yes` to block without asking"
        );
    }
    note(format!("Block {count}? [y/N]"));
    let mut answer = String::new();
    input.read_line(&mut answer).context("cannot read your answer")?;
    if !matches!(answer.trim().to_lowercase().as_str(), "y" | "yes") {
        bail!("you have not confirmed the block, so nothing was changed");
    }
    Ok(())
}

pub(super) async fn undo(file: &Path, api: &Api, output: Output) -> anyhow::Result<()> {
    let entries = journal::read(file)?;
    if entries.is_empty() {
        bail!(
            "{} names no release; use the list that `recall --yank` or `--block` has written",
            file.display()
        );
    }
    restore(WithdrawalAction::Undo, &entries, api, output).await
}

pub(super) async fn unblock(images: &[String], api: &Api, output: Output) -> anyhow::Result<()> {
    let withdrawal = WithdrawalId(random_bytes()).to_string();
    let mut entries = Vec::new();
    for image in images {
        let parts = image.split_once('@').filter(|it| it.0.starts_with("image:"));
        let Some((id, version)) = parts else {
            bail!(
                "invalid image `{}`: expected something like `image:shop/api@1.0`, with a tag or a digest",
                shown(image)
            );
        };
        entries.push(Entry {
            name: format!("{id} {version}"),
            release: NamedRelease { id: id.to_owned(), version: version.to_owned() },
            withdrawal: withdrawal.clone(),
        });
    }
    restore(WithdrawalAction::Unblock, &entries, api, output).await
}

async fn restore(
    action: WithdrawalAction,
    entries: &[Entry],
    api: &Api,
    output: Output,
) -> anyhow::Result<()> {
    let mut outcomes = Outcomes::new(output);
    let sent = send(action, "", entries, api, &mut outcomes).await;
    sent.context("cannot restore all releases. It is safe to repeat this command")?;
    let answer = json!({"releases": outcomes.reports});
    print::answer(output, &answer, || outcomes.print_totals());
    outcomes.finish()
}

async fn send(
    action: WithdrawalAction,
    reason: &str,
    entries: &[Entry],
    api: &Api,
    outcomes: &mut Outcomes,
) -> anyhow::Result<()> {
    let withdrawals = entries.chunk_by(|one, next| one.withdrawal == next.withdrawal);
    for batch in withdrawals.flat_map(|entries| entries.chunks(BATCH)) {
        let withdrawal = Withdrawal {
            id: batch[0].withdrawal.clone(),
            action,
            reason: reason.to_owned(),
            releases: batch.iter().map(|it| it.release.clone()).collect(),
        };
        for report in request(&withdrawal, api).await?.releases {
            let is_meant = |it: &&Entry| {
                (&it.release.id, &it.release.version) == (&report.id, &report.version)
            };
            let name = batch.iter().find(is_meant).map_or("", |it| &it.name);
            outcomes.add(action, name, report);
        }
    }
    Ok(())
}

async fn request(withdrawal: &Withdrawal, api: &Api) -> anyhow::Result<WithdrawalReport> {
    api.post(&["recall"]).body(withdrawal).retry(Retry::OUTAGES).json().await
}
