//! What the head of a package says about retention and quotas.

use std::collections::BTreeMap;

use cratekeeper_domain::{Day, Keep, Retirement};
use maud::{Html, html};

use super::{PackageHead, PackageTab};
use crate::addresses::{account, encode_value};
use crate::moment::{date, day};
use crate::package_list::beginning;
use crate::storage::{COMPUTING, releases, storage_tab};
use crate::{Frame, QuotaUse};

#[derive(Debug, Clone, Default)]
pub struct StorageNotices {
    /// Only for members of the package's team, and for administrators.
    pub quota: Option<QuotaUse>,
    /// The number of releases that go soon, and the day of the first.
    pub leaving: Option<(u64, u32)>,
    /// True if the package has rules, but no forecast yet.
    pub is_computing: bool,
    /// The day and the rule of each version or tag that goes soon, if the page shows such ones.
    pub due: BTreeMap<String, (u32, String)>,
    /// Set if an owner keeps the shown version.
    pub keep: Option<Keep>,
    /// True if the visitor may keep releases, and remove images.
    pub may_change: bool,
}

/// The removal of a version by a rule.
#[derive(Debug, Clone)]
pub struct RuleRemoval {
    pub retirement: Retirement,
    /// True if release 0.5.0 has hidden it, and no run has brought it back yet.
    pub is_restorable: bool,
}

impl PackageHead {
    pub(super) fn storage_notices(&self, frame: &Frame<'_>, tab: PackageTab) -> Html {
        let notices = &self.storage;
        let shown = self.version().filter(|_| tab == PackageTab::Overview);
        let due = shown.and_then(|version| notices.due.get_key_value(version));
        html! {
            @if let Some(quota) = &notices.quota { (quota.warning(frame, true)) }
            @if let (Some(keep), Some(version)) = (&notices.keep, shown) {
                p.notice { "No retention rule removes " (version) ", because " (keeper(keep)) " keeps it: “" (beginning(&keep.reason)) "”" }
            }
            @if notices.is_computing { p.notice role="status" { (COMPUTING) } }
            @if let Some((version, (on, rule))) = due {
                p.notice.warn {
                    strong { "The retention rule “" (rule) "” will delete " (version) " on " (date(Day(*on))) "." }
                    " It stays if someone downloads it before that day, or if "
                    @if notices.may_change { a href=(self.keep_address(version)) { "you keep it" } } @else { "an owner keeps it" } ". Afterward, no one can bring it back."
                }
            } @else if let Some((count, first)) = notices.leaving.filter(|_| !self.is_chosen) {
                p.notice.warn[notices.may_change] {
                    "Retention rules will delete " (releases(self.id.format(), count)) ", starting "
                    (date(Day(first))) ". " a href=(storage_tab(&self.id)) { "See which, and how to keep them" } "."
                }
            }
        }
    }

    /// Says which rule has removed a version, and when.
    pub(super) fn removal_notice(&self, version: &str, removal: &RuleRemoval) -> Html {
        let retirement = &removal.retirement;
        html! {
            p.notice.bad {
                "The retention rule “" (retirement.rule) "” removed version " (version) " on " (day(retirement.retired_at_ms))
                ", so it cannot be downloaded."
                @if removal.is_restorable { " An owner can undo that with " code { "cratekeeper package restore " (self.id) " " (version) } "." }
            }
        }
    }

    /// Marks a version or a tag that goes soon.
    pub(super) fn due_badge(&self, version: &str) -> Html {
        html! { @if let Some((on, _)) = self.storage.due.get(version) { " " span.badge.warn { "will be deleted " (date(Day(*on))) } } }
    }

    /// Returns the address of the form that keeps this release.
    pub(super) fn keep_address(&self, release: &str) -> String {
        format!("{}&keep={}", storage_tab(&self.id), encode_value(release))
    }
}

pub(super) fn keeper(keep: &Keep) -> Html {
    html! { @if let Some(login) = &keep.kept_by { (account(login.as_str())) } @else { "an owner" } }
}
