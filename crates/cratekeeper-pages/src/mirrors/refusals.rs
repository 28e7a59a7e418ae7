//! The downloads that rules have refused, each with the command that allows it.

use cratekeeper_api::Refusal;
use cratekeeper_api::mirrored::denied_target;
use cratekeeper_domain::Format;
use cratekeeper_domain::words::counted;
use maud::{Html, html};

use super::MirrorsPage;
use crate::formats::tile;
use crate::moment::ago;
use crate::package_list::{NAME_BYTES_MAX, VERSION_BYTES_MAX, cut};
use crate::setup::copyable;

/// Number of people and projects that a row names.
const NAMED_MAX: usize = 3;

#[derive(Debug, Default)]
pub struct Refusals {
    /// The newest first.
    pub rows: Vec<RefusalRow>,
    /// Number of rows on all pages.
    pub total: usize,
    /// True if some are missing, because the store has not answered.
    pub is_incomplete: bool,
    /// What administrators have written about whom to ask. It can be empty.
    pub contact: String,
}

#[derive(Debug, Clone)]
pub struct RefusalRow {
    pub format: Format,
    pub refusal: Refusal,
    pub remedy: RefusalRemedy,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RefusalRemedy {
    /// This command allows the version.
    Command(String),
    /// No page offers to allow malware.
    Malware,
    /// The rules no longer refuse the version.
    AllowedNow,
    /// Only the page of the version can tell.
    Unknown,
}

impl Refusals {
    pub(super) fn card(&self, page: &MirrorsPage, now_ms: u64, onward: &Html) -> Html {
        let has_command = |row: &RefusalRow| matches!(row.remedy, RefusalRemedy::Command(_));
        let first = self.rows.iter().position(has_command);
        html! {
            section.card #refused {
                h2 { "Refused " small { "Last 30 days, newest first" } }
                @if self.is_incomplete { p.state.warn role="status" { "Some refusals may be missing. Load this page again in a moment." } }
                @if self.rows.is_empty() {
                    p.muted {
                        "No download was refused in the last 30 days. A client that skips a refused version, or reports it as yanked or missing, has not requested it. "
                        a href="/search" { "Search for the package" } " to see which rule applies."
                    }
                }
                ul.refusals {
                    @for (place, row) in self.rows.iter().enumerate() {
                        li { (row.about(page, now_ms)) (self.exception(row, page, first == Some(place))) }
                    }
                }
                (onward)
            }
        }
    }

    /// Only the first command is open, so that the list stays calm.
    fn exception(&self, row: &RefusalRow, page: &MirrorsPage, is_open: bool) -> Html {
        let RefusalRemedy::Command(command) = &row.remedy else {
            return Html::default();
        };
        let caption = match self.contact.as_str() {
            _ if page.sees_details => "Replace TICKET with your reason",
            "" => "Send this command to an administrator",
            contact => contact,
        };
        html! {
            details.command open[is_open] {
                summary { @if page.sees_details { "Allow it" } @else { "Ask for an exception" } }
                (copyable(caption, command))
            }
        }
    }
}

impl RefusalRow {
    fn about(&self, page: &MirrorsPage, now_ms: u64) -> Html {
        let refusal = &self.refusal;
        html! {
            (tile(self.format))
            div.about {
                a.name href=(refusal.page) { (cut(&refusal.name, NAME_BYTES_MAX)) " " (cut(&refusal.version, VERSION_BYTES_MAX)) }
                " " (self.badge())
                p {
                    // No one has chosen the name of a denial.
                    @if denied_target(&refusal.rule).is_none() { "Rule “" (cut(&refusal.rule, NAME_BYTES_MAX)) "”" } @else { "Denied by an administrator" }
                    " · "
                    @if refusal.withheld { "left out of " (counted(refusal.count, "version list")) } @else { (counted(refusal.count, "request")) }
                    @if page.sees_details { " · " (self.who()) }
                }
            }
            (ago(now_ms, refusal.last_at.ms()))
        }
    }

    fn badge(&self) -> Html {
        html! {
            @match self.remedy {
                RefusalRemedy::Malware => span.badge.bad.malware { "malware" },
                RefusalRemedy::AllowedNow => span.badge.good { "allowed now" },
                RefusalRemedy::Command(_) | RefusalRemedy::Unknown => span.badge.bad { "refused" },
            }
        }
    }

    fn who(&self) -> String {
        let first = self.refusal.clients.iter().filter_map(|it| it.name.as_deref()).take(NAMED_MAX);
        let named: Vec<String> = first.map(|name| cut(name, NAME_BYTES_MAX)).collect();
        if named.is_empty() {
            "anonymous".to_owned()
        } else if named.len() < self.refusal.clients.len() + self.refusal.more_clients {
            format!("{} and others", named.join(", "))
        } else {
            named.join(", ")
        }
    }
}
