//! The files of one version of a public Python package or Maven artifact. Authors can add a wheel years later, so each file has its own age.

use cratekeeper_domain::{Format, PolicyVerdict, format_size};
use maud::{Html, html};

use super::head::MirroredHead;
use super::versions::{badge, rule};
use crate::Neighbors;
use crate::krate::table;
use crate::moment::ago;

#[derive(Debug, Clone)]
pub struct MirroredFile {
    pub name: String,
    pub bytes: Option<u64>,
    pub published_ms: Option<u64>,
    /// `None` if it is that of its version.
    pub verdict: Option<PolicyVerdict>,
    pub is_yanked: bool,
    /// True if the upstream names other content for it.
    pub is_replaced: bool,
    /// True if a build here has downloaded it.
    pub in_use: bool,
}

impl MirroredFile {
    /// Returns whether a rule refuses it for a reason of its own.
    pub fn is_refused(&self) -> bool {
        self.verdict.as_ref().is_some_and(|it| *it != PolicyVerdict::Free)
    }

    fn status(&self, head: &MirroredHead, now_ms: u64) -> Html {
        let of_version = head.shown.as_ref().map(|it| &it.verdict);
        let verdict = self.verdict.as_ref().or(of_version).unwrap_or(&PolicyVerdict::Free);
        let is_malware = head.shown.as_ref().is_some_and(|it| it.is_malware);
        html! {
            (badge(verdict, is_malware, self.is_yanked))
            @if self.is_replaced { " " span.badge.warn { "replaced" } }
            (rule(verdict, now_ms))
        }
    }
}

pub(super) fn all(
    head: &MirroredHead,
    rows: &[MirroredFile],
    neighbors: &Neighbors,
    now_ms: u64,
) -> Html {
    let lines = html! {
        @for row in rows {
            tr {
                th scope="row" { (row.name) }
                td { (row.status(head, now_ms)) }
                td { @if let Some(time_ms) = row.published_ms { (ago(now_ms, time_ms)) } }
                td { (row.bytes.map(format_size).unwrap_or_default()) }
                td { @if row.in_use { "in use" } }
            }
        }
    };
    html! {
        section.card.verdicts {
            (table("Files", &["File", "Status", "Published", "Size", "Used here"], &lines))
            @if head.id.format() == Format::Maven { p.muted { "Maven repositories list no files, so these are only the ones that builds have requested." } }
            @else { p.muted { "Rules look at each file. A wheel that was added later has its own age." } }
        }
        (neighbors.render("Previous", "Next"))
    }
}
