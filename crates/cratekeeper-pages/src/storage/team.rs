//! The card about space on the page of a team. Administrators set the quota here.

use cratekeeper_api::UsageLine;
use cratekeeper_domain::words::counted;
use cratekeeper_domain::{TeamName, format_size};
use maud::{Html, html};

use super::{LeavingPackages, QuotaUse, figures, storage_address};
use crate::html_size::HtmlSize;
use crate::package::onward;
use crate::refused_form::form_name;
use crate::{Frame, RefusedForm};

#[derive(Debug, Default)]
pub struct TeamStorage {
    /// `None` for visitors who are signed out, and while it is not known.
    pub total: Option<UsageLine>,
    pub notes: Vec<String>,
    pub has_rules: bool,
    /// Only for members and administrators, because it includes hidden packages.
    pub quota: Option<QuotaUse>,
    pub leaving: LeavingPackages,
}

impl TeamStorage {
    /// Empty if there is nothing to show.
    pub(crate) fn card(
        &self,
        frame: &Frame<'_>,
        team: &TeamName,
        quota_bytes: Option<u64>,
        refused: &RefusedForm,
    ) -> Html {
        let leaving = &self.leaving;
        let growth_bytes = self.total.as_ref().map_or(0, |it| it.growth_bytes);
        let others = leaving.total.saturating_sub(leaving.packages.len());
        let content = html! {
            @if let Some(total) = &self.total { (figures(total, &self.notes, self.has_rules)) }
            @if let Some(quota) = &self.quota { (quota.outlook(growth_bytes)) }
            @if leaving.is_computing || leaving.total > 0 {
                h3 { "Will be deleted soon" }
                (leaving.list())
                @if others > 0 { p.footnote { "And versions of " (counted(others, "other package")) "." } }
            }
            @if frame.visitor.is_some() { (onward(&storage_address(Some(team.as_str()), None), "All about the team's storage")) }
            @if frame.administers() { (quota_form(quota_bytes, refused)) }
        };
        html! { @if !content.is_empty() { section.card.leaving #storage { h2 { "Storage" } (content) } } }
    }
}

fn quota_form(quota_bytes: Option<u64>, refused: &RefusedForm) -> Html {
    html! {
        (refused.reason("quota"))
        // The field stays empty, because the size that pages show is rounded.
        form.line #quota method="post" {
            (form_name("quota"))
            label {
                @if let Some(bytes) = quota_bytes { "New quota, instead of " (format_size(bytes)) } @else { "Quota" }
                input name="size" value=[refused.typed("quota", "size")] required placeholder="200 GiB" autocomplete="off" spellcheck="false";
            }
            button { "Set quota" }
            @if quota_bytes.is_some() { button.quiet.danger name="unlimited" value="true" formnovalidate { "Remove the quota" } }
        }
    }
}
