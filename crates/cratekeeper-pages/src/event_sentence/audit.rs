//! Sentences for events about lists of contents, dismissals and reported findings.

use cratekeeper_domain::words::counted;
use cratekeeper_domain::{AuditEvent, Dismissal, FindingsEvent, Login, SbomEvent, Timestamp};
use maud::{Html, html};

use super::by;
use crate::addresses::account;
use crate::words::short_release;

pub(super) fn of_sbom(event: &SbomEvent, author: Option<&Login>, package: &Html) -> Html {
    let release = html! { (package) " " (short_release(event.release())) };
    match event {
        SbomEvent::Stored { list, .. } => html! {
            (by(author)) " stored an SBOM with " (counted(list.packages, "package")) " for " (release)
        },
        SbomEvent::Failed { reason, .. } => html! {
            (by(author)) " could not list the contents of " (release) ": " (reason)
        },
    }
}

pub(super) fn of_audit(event: &AuditEvent, author: Option<&Login>) -> Html {
    match event {
        AuditEvent::EcosystemNamed { ecosystem } => html! {
            "The registry now reads the advisories of " (ecosystem.title())
        },
        AuditEvent::Dismissed { dismissal, .. } => html! {
            (by(author)) " dismissed " (subject(&dismissal.advisory)) " for " code { (dismissal.packages) }
            " until " (Timestamp(dismissal.until_ms).day()) ": " (dismissal.reason)
        },
        AuditEvent::DismissalEnded { advisory, packages, author: dismissed_by } => html! {
            (by(author)) " ended the dismissal of " (subject(advisory)) " for " code { (packages) }
            @if author != Some(dismissed_by) { " by " (account(dismissed_by.as_str())) }
        },
    }
}

pub(super) fn of_findings(FindingsEvent::FindingsReported(report): &FindingsEvent) -> Html {
    let packages = counted(report.packages.len(), "package");
    html! {
        @if let Some(subject) = &report.subject { (subject.advisory) " affects " (packages) }
        @else if report.packages.is_empty() { "The registry compared the versions in use with new advisories" }
        @else { "New advisories affect " (packages) }
    }
}

fn subject(advisory: &str) -> &str {
    if advisory == Dismissal::UNCHECKED { "what was not checked" } else { advisory }
}
