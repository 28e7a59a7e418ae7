//! What administrators must know about space: why retention removes nothing, full quotas, and requests for what was removed.

use cratekeeper_domain::{PackageId, start_of_day};
use maud::{Markup, html};

use super::{QuotaUse, storage_address, storage_tab};
use crate::Neighbors;
use crate::diff::fitting;
use crate::krate::table;
use crate::moment::{ago, day};
use crate::package_list::{NAME_BYTES_MAX, cut};
use crate::words::{counted, number, sentence, short_release};

/// Maximum size of the reasons, and of the list of teams.
const LIST_BYTES_MAX: usize = 2_500;

#[derive(Debug, Default)]
pub struct StorageProblems {
    /// Why rules remove less than they could. Each can have the first day without it.
    pub obstacles: Vec<(String, Option<u32>)>,
    /// Teams from 80% on, the fullest first.
    pub quotas: Vec<QuotaUse>,
    /// Those on this page, the most recent first.
    pub requests: Vec<RemovedRequestRow>,
    pub request_pages: Neighbors,
    /// True if older requests, or those to other nodes, are missing.
    pub lacks_requests: bool,
}

/// All requests for a release that a rule has removed.
#[derive(Debug)]
pub struct RemovedRequestRow {
    pub package: PackageId,
    /// A version, a tag or a digest.
    pub release: String,
    pub rule: String,
    pub count: u64,
    pub last_ms: u64,
    /// `None` stands for clients without a name.
    pub clients: Vec<Option<String>>,
    pub more_clients: usize,
    pub state: ReleaseState,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ReleaseState {
    Available,
    Restorable,
    Gone,
}

impl StorageProblems {
    /// Empty if all is well.
    pub(crate) fn cards(&self, now_ms: u64) -> Markup {
        html! { (self.obstacles()) (self.requests(now_ms)) (self.quotas()) }
    }

    fn obstacles(&self) -> Markup {
        let all = self.obstacles.iter().map(|(reason, until)| {
            let reason_shown = sentence(&cut(reason, LIST_BYTES_MAX / 4));
            html! { li { (reason_shown) @if let Some(until) = until { " " strong { "This ends on " (day(start_of_day(*until))) "." } } } }
        });
        let (items, others) = fitting(all.collect(), LIST_BYTES_MAX);
        html! {
            @if !self.obstacles.is_empty() {
                section.card #storage {
                    h2 { "Retention is held back " small { "Whatever is unknown stays" } }
                    ul { @for item in items { (item) } @if others > 0 { li { "And " (counted(others as u64, "other reason")) "." } } }
                }
            }
        }
    }

    fn quotas(&self) -> Markup {
        let all = self.quotas.iter().map(|quota| {
            let address = storage_address(Some(&quota.team), None);
            html! { li { div.about { a.name href=(address) { (quota.team) } } (quota.bar()) } }
        });
        let (items, others) = fitting(all.collect(), LIST_BYTES_MAX);
        html! {
            @if !self.quotas.is_empty() {
                section.card #quotas {
                    h2 { "Teams near their quota " small { "At 100%, their uploads fail" } }
                    ul.rows { @for item in items { (item) } }
                    @if others > 0 { p { a href="/storage" { "Storage" } " shows " (counted(others as u64, "other team")) "." } }
                }
            }
        }
    }

    fn requests(&self, now_ms: u64) -> Markup {
        let rows = html! { @for request in &self.requests { (request.row(now_ms)) } };
        let title = "Requests for removed versions";
        html! {
            @if !self.requests.is_empty() {
                section.card.sheet.fates #requests {
                    h2 { (title) " " small { "They have failed, so a rule may be too strict" } }
                    (table(title, &["Version", "Rule", "Requests", "State"], &rows))
                    (self.request_pages.render("Newer", "Older"))
                    @if self.lacks_requests { p.footnote { "There may have been further requests." } }
                }
            }
        }
    }
}

impl RemovedRequestRow {
    fn row(&self, now_ms: u64) -> Markup {
        let (name, release) =
            (cut(self.package.name(), NAME_BYTES_MAX), short_release(&self.release));
        let clients = self.clients.iter().map(|it| it.as_deref().unwrap_or("unnamed clients"));
        let names = clients.collect::<Vec<_>>().join(", ");
        html! {
            tr {
                th scope="row" { a.name href={ (storage_tab(&self.package)) "&show=removed" } { (name) } " " span.version { (release) } }
                td data-column="Rule" { (self.rule) }
                td data-column="Requests" {
                    (number(self.count)) " by " (cut(&names, NAME_BYTES_MAX))
                    @if self.more_clients > 0 { " and " (self.more_clients) " more" }
                    " " small { "Last: " (ago(now_ms, self.last_ms)) }
                }
                td {
                    @match self.state {
                        ReleaseState::Available => span.badge.good { "available again" },
                        ReleaseState::Gone => span.badge.bad { "removed for good" },
                        ReleaseState::Restorable => form method="post" action="/admin/problems#requests" {
                            input type="hidden" name="package" value=(self.package);
                            button.small name="release" value=(self.release) aria-label={ "Restore " (name) " " (release) } { "Restore" }
                        },
                    }
                }
            }
        }
    }
}
