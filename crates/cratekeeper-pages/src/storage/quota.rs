//! How much of its quota a team uses: a bar, an outlook and a warning.

use cratekeeper_api::{UsageLine, WAYS_TO_FREE_SPACE};
use cratekeeper_domain::words::counted;
use cratekeeper_domain::{QuotaLevel, format_size};
use maud::{Html, html};

use super::storage_address;
use crate::Frame;

/// The growth of a month says little about a later time.
const OUTLOOK_DAYS_MAX: u64 = 180;

#[derive(Debug, Clone)]
pub struct QuotaUse {
    pub team: String,
    pub used_bytes: u64,
    pub quota_bytes: u64,
}

impl QuotaUse {
    /// Returns `None` unless the line is that of a team with a quota.
    pub fn of(line: &UsageLine) -> Option<QuotaUse> {
        Some(QuotaUse {
            team: line.name.clone(),
            used_bytes: line.bytes,
            quota_bytes: line.quota_bytes?,
        })
    }

    pub fn level(&self) -> QuotaLevel {
        QuotaLevel::of(self.used_bytes, self.quota_bytes)
    }

    pub fn percent(&self) -> u64 {
        match self.quota_bytes {
            0 => 100,
            quota_bytes => percent(self.used_bytes, quota_bytes),
        }
    }

    pub(super) fn bar(&self) -> Html {
        let level = self.level();
        html! {
            div.portion.quota.warn[level == QuotaLevel::Warning].bad[level == QuotaLevel::Full] {
                progress max="100" value=(self.percent().min(100)) aria-hidden="true" {}
                span { (self.percent()) "% of " (format_size(self.quota_bytes)) }
            }
        }
    }

    /// Returns the bar, and when the quota will be full.
    pub(super) fn outlook(&self, growth_bytes: i64) -> Html {
        let left_bytes = self.quota_bytes.saturating_sub(self.used_bytes);
        let growth = u64::try_from(growth_bytes).unwrap_or_default();
        let days = left_bytes.saturating_mul(30).checked_div(growth);
        html! {
            (self.bar())
            @if let Some(days) = days.filter(|days| left_bytes > 0 && *days <= OUTLOOK_DAYS_MAX) {
                p.footnote { "At the rate of the last 30 days, the quota is full in about " (counted(days.max(1), "day")) "." }
            }
        }
    }

    /// Empty while the team has enough space. `with_link` leads to the page Storage of the team.
    pub(crate) fn warning(&self, frame: &Frame<'_>, with_link: bool) -> Html {
        let is_full = self.level() == QuotaLevel::Full;
        html! {
            @if self.level() != QuotaLevel::Normal {
                p.notice.warn[!is_full].bad[is_full] {
                    strong { "Team " (self.team) " uses " (self.percent()) "% of its quota of " (format_size(self.quota_bytes)) "." }
                    @if is_full { " New uploads fail from an hour after it became full. " } @else { " An hour after 100%, new uploads fail. " }
                    (WAYS_TO_FREE_SPACE) " For more space, "
                    @if frame.administers() { a href={ "/teams/" (self.team) "#quota" } { "raise the quota" } "." }
                    @else { "ask an administrator." }
                    @if with_link { " " a href=(storage_address(Some(&self.team), None)) { "See what uses the space" } }
                }
            }
        }
    }
}

/// Rounds down, so that only a full quota has 100%.
pub(super) fn percent(part: u64, whole: u64) -> u64 {
    let share = (u128::from(part) * 100).checked_div(u128::from(whole));
    u64::try_from(share.unwrap_or_default()).unwrap_or(u64::MAX)
}
