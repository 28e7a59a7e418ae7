//! Dismisses advisories, names ecosystems, and records which findings were reported.

use std::collections::BTreeSet;

use super::{Caller, Context, Decision};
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
use crate::rejection::{Rejection, forbidden, invalid, missing, shown};
use crate::state::{Audit, RecordedDismissal, View};
use crate::withdrawal::validate_reason;

pub(super) fn decide(command: &AuditCommand, context: Context<'_>) -> Decision<(StreamId, Event)> {
    let Context { actor, view, .. } = context;
    let initial = Audit::default();
    let audit = view.audit().unwrap_or(&initial);
    let events = match command {
        AuditCommand::NameEcosystems(named) => {
            if !context.is_cluster() {
                context.caller()?.authenticate()?;
            }
            let once = BTreeSet::from_iter(named.iter().copied());
            let new = once.difference(&audit.ecosystems);
            new.map(|&ecosystem| AuditEvent::EcosystemNamed { ecosystem }).collect()
        }
        AuditCommand::Dismiss(dismissal) => dismiss(dismissal, &context.caller()?, audit)?,
        AuditCommand::EndDismissal { advisory, packages } => {
            end(advisory, packages, &context.caller()?, audit)?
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
    let for_these = Grant { crates: &[], ..grant };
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
    Ok(vec![AuditEvent::Dismissed { dismissal: dismissal.clone(), as_administrator }])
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

#[cfg(test)]
mod tests {
    use insta::assert_snapshot;

    use super::*;
    use crate::test_registry::{NOW_MS, Registry};
    use crate::{AccountEvent, Role};

    const CVE: &str = "CVE-2026-1";

    fn dismiss_until(advisory: &str, packages: &str, until_ms: u64) -> AuditCommand {
        AuditCommand::Dismiss(Dismissal {
            advisory: advisory.to_owned(),
            packages: Pattern::parse(packages).unwrap(),
            reason: "not reachable".to_owned(),
            until_ms,
        })
    }

    fn dismiss(advisory: &str, packages: &str) -> AuditCommand {
        dismiss_until(advisory, packages, NOW_MS + DAY_MS)
    }

    /// Returns the authors, and whether they have acted as administrators.
    fn authors(registry: &Registry) -> Vec<(&str, bool)> {
        let in_force = registry.view.audit().unwrap().in_force(registry.now_ms);
        in_force.map(|it| (it.author.as_str(), it.as_administrator)).collect()
    }

    #[test]
    fn a_dismissal_has_only_the_rights_of_its_token() {
        let mut registry = Registry::with(&[("reader", Role::Reader), ("root", Role::Admin)]);
        registry.token("root", "reads", |_| {});
        registry.token("root", "ci", |token| {
            if let AccountEvent::TokenIssued { scopes, crates, .. } = token {
                (*scopes, *crates) =
                    (vec![Scope::Yank], vec![Pattern::parse("image:shop/*").unwrap()]);
            }
        });
        assert!(registry.ask("reader", dismiss(CVE, "foo")).contains("does not allow `yank`"));
        assert!(
            registry.ask_with("root", "reads", dismiss(CVE, "foo")).contains("the scope `yank`")
        );
        assert!(
            registry
                .ask_with("root", "ci", dismiss(CVE, "image:*"))
                .contains("is not valid for `image:*`")
        );

        registry.ask_with("root", "ci", dismiss(CVE, "image:shop/api"));
        registry.ask("root", dismiss("unchecked", "image:*"));
        assert_eq!(authors(&registry), [("root", false), ("root", true)]);
    }

    #[test]
    fn a_dismissal_needs_an_id_and_a_near_end() {
        let mut registry = Registry::with_three_accounts();
        for invalid in [
            dismiss("lodash", "foo"),
            dismiss("CVE-<b>", "foo"),
            dismiss_until(CVE, "foo", NOW_MS),
            dismiss_until(CVE, "foo", NOW_MS + 367 * DAY_MS),
        ] {
            assert!(registry.ask("alice", invalid).starts_with("Invalid"));
        }
    }

    #[test]
    fn authors_replace_and_end_only_their_own_dismissals() {
        let mut registry = Registry::with_three_accounts();
        let end = || AuditCommand::EndDismissal {
            advisory: CVE.to_lowercase(),
            packages: Pattern::parse("foo").unwrap(),
        };
        registry.ask("alice", dismiss_until(CVE, "Foo", NOW_MS + 1));
        assert!(registry.ask("bob", end()).starts_with("Missing"));
        for login in ["alice", "bob"] {
            assert_eq!(registry.ask(login, dismiss(CVE, "foo")), "audit Dismissed");
        }
        assert_snapshot!(registry.ask("bob", dismiss(CVE, "foo")), @"nothing to do");
        assert_eq!(authors(&registry), [("alice", false), ("bob", false)]);

        registry.ask("bob", end());
        assert_eq!(authors(&registry), [("alice", false)]);
        registry.ask("root", end());
        assert!(authors(&registry).is_empty());
    }

    #[test]
    fn expired_dismissals_do_not_count_for_the_limit() {
        let mut registry = Registry::with_three_accounts();
        for number in 0..DISMISSALS_PER_AUTHOR_MAX {
            let dismissed = AuditEvent::Dismissed {
                dismissal: Dismissal {
                    advisory: format!("CVE-2025-{number}"),
                    packages: Pattern::all_crates(),
                    reason: String::new(),
                    until_ms: NOW_MS + 1,
                },
                as_administrator: false,
            }
            .in_stream();
            let login = Some(crate::test_registry::login("alice"));
            registry.happened(dismissed, Actor { login, ..Actor::default() });
        }
        assert!(registry.ask("alice", dismiss(CVE, "foo")).contains("which is the maximum"));
        assert_snapshot!(registry.ask("bob", dismiss(CVE, "foo")), @"audit Dismissed");

        registry.now_ms += 1;
        assert_snapshot!(registry.ask("alice", dismiss(CVE, "foo")), @"audit Dismissed");
        assert_eq!(registry.view.audit().unwrap().dismissals.len(), 2);
    }

    #[test]
    fn ecosystems_are_named_and_findings_reported_once() {
        let mut registry = Registry::with_three_accounts();
        let name = || AuditCommand::NameEcosystems(vec![Ecosystem::Debian; 2]);
        assert_snapshot!(registry.ask("alice", name()), @"audit EcosystemNamed");
        assert_snapshot!(registry.ask_itself(name()), @"nothing to do");

        let report = |ecosystems| {
            AuditCommand::ReportFindings(Box::new(FindingsReport {
                advisories: vec![CVE.to_owned()],
                ecosystems,
                ..FindingsReport::default()
            }))
        };
        assert_snapshot!(registry.ask("root", report(Vec::new())), @"Forbidden: only the cluster itself reports findings");
        assert_snapshot!(registry.ask_itself(report(Vec::new())), @"findings FindingsReported");
        assert_snapshot!(registry.ask_itself(report(Vec::new())), @"nothing to do");
        assert_snapshot!(registry.ask_itself(report(vec![Ecosystem::Debian])), @"findings FindingsReported");
    }
}
