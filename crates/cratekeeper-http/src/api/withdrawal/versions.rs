//! Yanks and restores the versions of one crate or file package, with the commands that their owners use.

use cratekeeper_api::{ReleaseOutcome, WithdrawalAction};
use cratekeeper_cluster::ExecuteError;
use cratekeeper_domain::{Format, Mark, PackageChange, PackageId, RejectionKind, VersionMark};

use super::standing::{self, YankStatus};
use super::{Finding, Work, interrupted};
use crate::api::package::versions::marking;
use crate::error::ApiError;
use crate::request::read_blocking::read_blocking;

/// Maximum number of attempts for a package that others change at the same time.
const ATTEMPTS_MAX: usize = 8;

const RESTORED: &str = "Builds can choose a restored version again.";
const REMOVED: &str = "it was removed permanently";

/// What a version needs.
enum Step {
    Mark(VersionMark),
    Nothing(Finding),
}

/// Returns one finding for each version.
pub(super) async fn change(
    work: &Work<'_>,
    id: &PackageId,
    versions: &[&str],
) -> Result<Vec<Finding>, ApiError> {
    let effect = match (work.action, id.format().facts().yank_effect) {
        (WithdrawalAction::Yank, Some(effect)) => effect,
        (WithdrawalAction::Undo, _) => RESTORED,
        _ => {
            let finding = Finding::impossible("only images have blocks; other versions are yanked");
            return Ok(vec![finding; versions.len()]);
        }
    };
    for _ in 0..ATTEMPTS_MAX {
        let package = id.clone();
        let wanted: Vec<String> = versions.iter().map(|it| (*it).to_owned()).collect();
        let (position, standings) = read_blocking(work.app, move |app| {
            Ok(standing::read(&app.cluster, &package, &wanted)?)
        })
        .await?;
        let steps = standings.into_iter().map(|it| step(work, it, effect));
        if id.format() == Format::Crate {
            return one_by_one(work, id, steps.collect(), effect).await;
        }
        if let Some(findings) = together(work, id, position, steps.collect(), effect).await? {
            return Ok(findings);
        }
        work.catch_up().await?;
    }
    Err(interrupted(&ExecuteError::Busy))
}

fn step(work: &Work<'_>, standing: Option<YankStatus>, effect: &str) -> Step {
    let Some(known) = standing else {
        return Step::Nothing(Finding::impossible("the registry has no such version"));
    };
    let change = |mark, message: &str| {
        Step::Mark(VersionMark {
            version: known.version.clone(),
            mark,
            message: message.to_owned(),
        })
    };
    let yank = known.yank.as_ref();
    let own = yank.filter(|yank| work.id.has_made(yank.request));
    let is_undo = work.action == WithdrawalAction::Undo;
    Step::Nothing(match (known.mark, own) {
        (Mark::Usable, _) if is_undo => Finding::unchanged("it is not yanked"),
        (Mark::Usable, _) => return change(Mark::Yanked, work.reason),
        (Mark::Yanked, Some(own)) if is_undo => return change(Mark::Usable, &own.warning),
        (Mark::Yanked, Some(_)) => Finding(ReleaseOutcome::ChangedEarlier, effect.to_owned()),
        (Mark::Yanked, None) => Finding::by_another("yanked", yank.and_then(|it| it.by.as_ref())),
        (Mark::Removed, _) => Finding::impossible(REMOVED),
    })
}

async fn one_by_one(
    work: &Work<'_>,
    id: &PackageId,
    steps: Vec<Step>,
    effect: &str,
) -> Result<Vec<Finding>, ApiError> {
    let mut findings = Vec::new();
    for step in steps {
        findings.push(match step {
            Step::Nothing(finding) => finding,
            Step::Mark(wanted) => {
                // Crates keep no reason.
                let command = marking(id.clone(), wanted.version, wanted.mark, String::new())?;
                Finding::of(work.execute(command).await?, effect)
            }
        });
    }
    Ok(findings)
}

/// Returns `None` if the package no longer has this position. A mark replaces the message, so it could take over the yank of someone else.
async fn together(
    work: &Work<'_>,
    id: &PackageId,
    position: u64,
    steps: Vec<Step>,
    effect: &str,
) -> Result<Option<Vec<Finding>>, ApiError> {
    let (mut marks, mut findings) = (Vec::new(), Vec::new());
    for step in steps {
        findings.push(match step {
            Step::Nothing(finding) => Some(finding),
            Step::Mark(mark) => {
                marks.push(mark);
                None
            }
        });
    }
    if marks.is_empty() {
        return Ok(Some(findings.into_iter().flatten().collect()));
    }
    let seen = Some(position);
    let command = PackageChange::Mark { marks, seen }.of(id.clone());
    let marked = match work.execute(command).await? {
        Err(rejection) if rejection.kind == RejectionKind::Outdated => return Ok(None),
        executed => Finding::of(executed, effect),
    };
    let all = findings.into_iter();
    Ok(Some(all.map(|it| it.unwrap_or_else(|| marked.clone())).collect()))
}
