//! Sends denials a thousand at a time. A list is checked completely before the first one changes.

use anyhow::{anyhow, ensure};
use cratekeeper_api::mirrored::MirroredSelector;
use cratekeeper_api::{ChangedDenials, DenialChange, Policy};
use cratekeeper_domain::limits::{DENIALS_MAX, DENIALS_PER_COMMAND_MAX, EXCEPTIONS_MAX};

use super::DenyArguments;
use crate::client::{Api, Retry};
use crate::policy::exceptions::is_exception;
use crate::signals::StopSignals;

/// `policy` lacks the denials of single packages and versions.
pub(super) async fn change(
    arguments: &DenyArguments,
    denied: &[MirroredSelector],
    policy: &Policy,
    api: &Api,
) -> anyhow::Result<ChangedDenials> {
    let (steps, mut all) = (denied.chunks(DENIALS_PER_COMMAND_MAX), ChangedDenials::default());
    for step in steps.clone() {
        let checked = send(arguments, step, true, api).await?;
        all.total_before = checked.total_before;
        all.denials.extend(checked.denials);
        all.without_denial.extend(checked.without_denial);
    }
    arguments.check_undo(&all.without_denial)?;
    if !arguments.undo {
        check_size(&all, policy)?;
    }

    if steps.len() == 1 {
        let ChangedDenials { ended_exceptions, unmatched, .. } =
            send(arguments, denied, false, api).await?;
        return Ok(ChangedDenials { ended_exceptions, unmatched, ..all });
    }

    let (mut done, mut signals) = (0, StopSignals::listen()?);
    all.unmatched = Some(Vec::new());
    for step in steps {
        let sent = tokio::select! {
            sent = send(arguments, step, false, api) => sent,
            () = signals.received() => Err(anyhow!("the command was interrupted")),
        };
        let changed = sent.map_err(|cause| unfinished(&cause, arguments, done, denied.len()))?;
        all.ended_exceptions.extend(changed.ended_exceptions);
        all.unmatched = all.unmatched.zip(changed.unmatched).map(|(old, new)| [old, new].concat());
        done += step.len();
    }
    Ok(all)
}

/// Rejects a list whose last steps the registry would refuse.
fn check_size(checked: &ChangedDenials, policy: &Policy) -> anyhow::Result<()> {
    let added = &checked.without_denial;
    let prefixes = added.iter().filter(|it| it.ends_with('*')).count();
    let denials = checked.total_before + added.len() - prefixes;
    ensure!(
        denials <= DENIALS_MAX,
        "nothing was denied: there would be {denials} denials, maximum {DENIALS_MAX}. End those that advisories now cover with `--undo`"
    );

    let exceptions = policy.rule.iter().filter(|it| is_exception(it)).count() + prefixes;
    ensure!(
        exceptions <= EXCEPTIONS_MAX,
        "nothing was denied: there would be {exceptions} exceptions and denials of prefixes, maximum {EXCEPTIONS_MAX}. Name the packages instead"
    );
    Ok(())
}

/// The last request may have succeeded without an answer.
fn unfinished(
    cause: &anyhow::Error,
    arguments: &DenyArguments,
    done: usize,
    all: usize,
) -> anyhow::Error {
    let state = if arguments.undo { "undone" } else { "denied" };
    anyhow!(
        "only the first {done} of {all} versions are known to be {state}: {cause:#}. Repeat the command to finish the list"
    )
}

async fn send(
    arguments: &DenyArguments,
    denied: &[MirroredSelector],
    dry_run: bool,
    api: &Api,
) -> anyhow::Result<ChangedDenials> {
    let body = DenialChange {
        versions: denied.iter().map(|it| it.text.clone()).collect(),
        reason: arguments.reason.clone(),
        undo: arguments.undo,
        keeps_existing: arguments.file.is_some(),
        dry_run,
    };
    api.post(&["policy", "denials"]).body(&body).retry(Retry::OUTAGES).json().await
}
