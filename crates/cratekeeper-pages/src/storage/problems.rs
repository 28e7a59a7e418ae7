//! What administrators must know about space: why retention removes nothing, and full quotas.

use cratekeeper_domain::Day;
use cratekeeper_domain::words::counted;
use maud::{Html, html};

use super::{QuotaUse, storage_address};
use crate::diff::fitting;
use crate::moment::date;
use crate::package_list::cut;
use crate::words::sentence;

/// Maximum size of the reasons, and of the list of teams.
const LIST_BYTES_MAX: usize = 2_500;

#[derive(Debug, Default)]
pub struct StorageProblems {
    /// Why rules remove less than they could. Each can have the first day without it.
    pub obstacles: Vec<(String, Option<u32>)>,
    /// Teams from 80% on, the fullest first.
    pub quotas: Vec<QuotaUse>,
}

impl StorageProblems {
    /// Empty if all is well.
    pub(crate) fn cards(&self) -> Html {
        html! { (self.obstacles()) (self.quotas()) }
    }

    fn obstacles(&self) -> Html {
        let all = self.obstacles.iter().map(|(reason, until)| {
            let reason_shown = sentence(&cut(reason, LIST_BYTES_MAX / 4));
            html! { li { (reason_shown) @if let Some(until) = until { " " strong { "This ends on " (date(Day(*until))) "." } } } }
        });
        let (items, others) = fitting(all.collect(), LIST_BYTES_MAX);
        html! {
            @if !self.obstacles.is_empty() {
                section.card #storage {
                    h2 { "Retention is held back " small { "Whatever is unknown stays" } }
                    ul { @for item in items { (item) } @if others > 0 { li { "And " (counted(others, "other reason")) "." } } }
                }
            }
        }
    }

    fn quotas(&self) -> Html {
        let all = self.quotas.iter().map(|quota| {
            let address = storage_address(Some(&quota.team), None);
            html! { li { div.about { a.name href=(address) { (quota.team) } } (quota.bar()) } }
        });
        let (items, others) = fitting(all.collect(), LIST_BYTES_MAX);
        html! {
            @if !self.quotas.is_empty() {
                section.card #quotas {
                    h2 { "Teams near their quota " small { "An hour after 100%, their uploads fail" } }
                    ul.rows { @for item in items { (item) } }
                    @if others > 0 { p { a href="/storage" { "Storage" } " shows " (counted(others, "other team")) "." } }
                }
            }
        }
    }
}
