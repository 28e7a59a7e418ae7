//! Dismisses advisories, names ecosystems, and records which findings were reported.

use std::collections::BTreeSet;

use super::{Caller, Decision, Settings, forbidden, missing};
use crate::access::{Grant, Scope};
use crate::audit::{Dismissal, FindingsReport};
use crate::command::AuditCommand;
use crate::event::{Actor, AuditEvent, Event, FindingsEvent};
use crate::format::Ecosystem;
use crate::limits::{
    DAY_MS, DISMISSAL_DAYS_MAX, DISMISSALS_PER_AUTHOR_MAX, DISMISSED_ID_CHARS_MAX,
    REPORTED_ADVISORIES_MAX, REPORTED_PACKAGES_MAX,
};
use crate::name::{Pattern, StreamId};
use crate::rejection::{Rejection, invalid, shown};
use crate::state::{Audit, RecordedDismissal, View};
use crate::withdrawal::validate_reason;

pub(super) fn decide(
    command: &AuditCommand,
    actor: &Actor,
    view: &View,
    settings: &Settings,
    now_ms: u64,
) -> Decision<(StreamId, Event)> {
    let caller = || Caller::of(actor, view, settings, now_ms);
    let initial = Audit::default();
    let audit = view.audit().unwrap_or(&initial);
    let events = match command {
        AuditCommand::NameEcosystems(named) => {
            if actor.login.is_some() {
                caller()?.authenticate()?;
            }
            let once = BTreeSet::from_iter(named.iter().copied());
            let new = once.difference(&audit.ecosystems);
            new.map(|&ecosystem| AuditEvent::EcosystemNamed { ecosystem })
                .collect()
        }
        AuditCommand::Dismiss(dismissal) => dismiss(dismissal, &caller()?, audit)?,
        AuditCommand::EndDismissal { advisory, packages } => {
            end(advisory, packages, &caller()?, audit)?
        }
        AuditCommand::ReportFindings(findings) => return report(findings, actor, view),
    };
    Ok(events.into_iter().map(AuditEvent::in_stream).collect())
}

/// Owners are not checked here, because a pattern also matches later packages, and owners change.
fn may_dismiss(packages: &Pattern, caller: &Caller<'_>) -> Result<(), Rejection> {
    let grant = caller.authenticate()?;
    let is_unlimited = caller.is_administrator() && grant.crates.is_empty();
    if !is_unlimited && !grant.covers(std::slice::from_ref(packages)) {
        return forbidden(format!(
            "your {} is not valid for `{packages}`; use one with that pattern",
            grant.source
        ));
    }
    let for_these = Grant {
        crates: &[],
        ..grant
    };
    caller.account.permits(for_these, Scope::Yank, None)
}

fn dismiss(dismissal: &Dismissal, caller: &Caller<'_>, audit: &Audit) -> Decision<AuditEvent> {
    may_dismiss(&dismissal.packages, caller)?;
    validate(dismissal, caller.now_ms)?;

    let as_administrator = caller.is_administrator();
    let in_force = audit.in_force(caller.now_ms);
    let (replaced, others): (Vec<&RecordedDismissal>, Vec<_>) = in_force
        .filter(|it| it.author == caller.account.login)
        .partition(|it| it.is_about(&dismissal.advisory, &dismissal.packages));
    let is_same = |it: &&RecordedDismissal| {
        it.dismissal == *dismissal && it.as_administrator == as_administrator
    };
    if replaced.iter().any(is_same) {
        return Ok(Vec::new());
    }
    if DISMISSALS_PER_AUTHOR_MAX <= others.len() {
        return invalid(format!(
            "you have {DISMISSALS_PER_AUTHOR_MAX} dismissals, which is the maximum; end some, or use a pattern such as `image:shop/*`"
        ));
    }
    Ok(vec![AuditEvent::Dismissed {
        dismissal: dismissal.clone(),
        as_administrator,
    }])
}

fn validate(dismissal: &Dismissal, now_ms: u64) -> Result<(), Rejection> {
    let id = &dismissal.advisory;
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "-_.:".contains(c);
    let is_id = id.contains('-') && id.len() <= DISMISSED_ID_CHARS_MAX && id.chars().all(is_plain);
    if !is_id && id != Dismissal::UNCHECKED {
        return invalid(format!(
            "invalid advisory `{}`: expected an ID such as `CVE-2026-1234`, or `unchecked`",
            shown(id)
        ));
    }
    let lasts_ms = dismissal.until_ms.saturating_sub(now_ms);
    // The extra hour tolerates the clock of the client.
    if !(1..=DISMISSAL_DAYS_MAX * DAY_MS + DAY_MS / 24).contains(&lasts_ms) {
        return invalid(format!(
            "invalid end of a dismissal: expected a time within the next {DISMISSAL_DAYS_MAX} days"
        ));
    }
    validate_reason(&dismissal.reason)
}

fn end(
    advisory: &str,
    packages: &Pattern,
    caller: &Caller<'_>,
    audit: &Audit,
) -> Decision<AuditEvent> {
    may_dismiss(packages, caller)?;
    let ended = audit
        .in_force(caller.now_ms)
        .filter(|it| it.is_about(advisory, packages))
        .filter(|it| it.author == caller.account.login || caller.is_administrator());
    let events = Vec::from_iter(ended.map(|it| AuditEvent::DismissalEnded {
        advisory: it.dismissal.advisory.clone(),
        packages: it.dismissal.packages.clone(),
        author: it.author.clone(),
    }));
    if events.is_empty() {
        return missing(format!(
            "you have no dismissal of `{}` for exactly `{packages}`; only its author or an administrator can end one",
            shown(advisory)
        ));
    }
    Ok(events)
}

fn report(report: &FindingsReport, actor: &Actor, view: &View) -> Decision<(StreamId, Event)> {
    if actor.login.is_some() {
        return forbidden("only the cluster itself reports findings");
    }
    if REPORTED_ADVISORIES_MAX < report.advisories.len()
        || REPORTED_PACKAGES_MAX < report.packages.len()
    {
        return invalid(format!(
            "the report is too large: maximum {REPORTED_ADVISORIES_MAX} advisories and {REPORTED_PACKAGES_MAX} packages"
        ));
    }

    let known = view.reported_findings();
    let is_reported = |id: &String| known.is_some_and(|it| it.advisories.contains(id));
    let is_compared =
        |ecosystem: &Ecosystem| known.is_some_and(|it| it.ecosystems.contains(ecosystem));
    if report.advisories.iter().all(is_reported) && report.ecosystems.iter().all(is_compared) {
        return Ok(Vec::new());
    }
    let reported = FindingsEvent::FindingsReported(Box::new(report.clone()));
    Ok(vec![reported.in_stream()])
}
