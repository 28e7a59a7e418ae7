//! Sentences for events about retention rules, their runs, and quotas.

use cratekeeper_domain::words::{counted, grouped};
use cratekeeper_domain::{Day, Login, QuotaLevel, RunSummary, StorageEvent, format_size};
use maud::{Html, html};

use super::by;
use crate::addresses::team as team_link;
use crate::moment::date;

pub(super) fn of_storage(event: &StorageEvent, author: Option<&Login>) -> Html {
    match event {
        StorageEvent::RulesApplied { rules } if rules.rules.is_empty() => {
            html! { (by(author)) " removed all retention rules" }
        }
        StorageEvent::RulesApplied { rules } => {
            html! { (by(author)) " applied " (counted(rules.rules.len(), "retention rule")) }
        }
        StorageEvent::RunCompleted { summary } => html! {
            "The daily run of the retention rules " (run_results(summary))
        },
        StorageEvent::QuotaLevelChanged { team, level: QuotaLevel::Normal, .. } => {
            html! { "The warning about the quota of the team " (team_link(team)) " has ended" }
        }
        StorageEvent::QuotaLevelChanged { team, used_bytes, quota_bytes, .. } => html! {
            "The team " (team_link(team)) " uses " (format_size(*used_bytes)) " of " (format_size(*quota_bytes))
        },
    }
}

/// Continues a sentence whose subject is the run.
pub(crate) fn run_results(run: &RunSummary) -> Html {
    html! {
        @if run.retired() == 0 { "removed nothing" }
        @else { "removed " (counted(run.retired(), "version")) " of " (counted(run.packages, "package")) ", with " (format_size(run.retired_bytes())) }
        @if run.scheduled > 0 { ". It marked " (counted(run.scheduled, "version")) " for deletion on " (date(Day(run.delete_on))) }
        @if run.restored > 0 { ". It canceled " (counted(run.restored, "deletion")) }
        @if run.postponed > 0 { ". It left " (grouped(run.postponed)) " for the next run" }
    }
}
