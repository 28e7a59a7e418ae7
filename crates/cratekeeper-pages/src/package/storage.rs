//! `/packages/{id}?tab=storage`: the size of a package, and what retention does with its releases. Owners keep and remove them here.

use cratekeeper_api::UsageLine;
use cratekeeper_domain::limits::{FORECAST_DAYS, REASON_CHARS_MAX};
use cratekeeper_domain::words::{grouped, plural};
use cratekeeper_domain::{Day, Format, Keep, RetentionRule, format_size};
use maud::{Html, html};

use super::retention::keeper;
use super::{PackageHead, PackageTab};
use crate::addresses::encode_value;
use crate::changes::{ask_first, notice};
use crate::krate::table;
use crate::moment::{date, day};
use crate::package_list::beginning;
use crate::refused_form::form_name;
use crate::storage::{COMPUTING, figures, rule_list};
use crate::words::{short_release, with_code};
use crate::{Frame, Neighbors, RefusedForm, storage_address};

/// Number of tags of one image that are named.
const TAGS_MAX: usize = 3;
const MARKS_UNKNOWN: &str =
    "This node is still reading what is marked for deletion. Load this page again in a moment.";

#[derive(Debug)]
pub struct PackageStoragePage {
    pub head: PackageHead,
    /// `None` while it is not known.
    pub usage: Option<UsageLine>,
    pub notes: Vec<String>,
    /// The rules for this package, each with only the patterns that match it.
    pub rules: Vec<RetentionRule>,
    /// True if it has rules, but no forecast yet.
    pub is_computing: bool,
    /// Number of releases in each of [`ReleaseList::ALL`]. `None` while the node cannot list them.
    pub counts: Option<[usize; 3]>,
    pub list: ReleaseList,
    pub rows: Vec<ReleaseRow>,
    pub neighbors: Neighbors,
    /// The release with which the form for keeping begins.
    pub to_keep: Option<String>,
    /// When the newest tag was set that the visitor can know. The form that removes images sends it back.
    pub seen_ms: u64,
    /// What the visitor has just done: the name of a form, and a release or a number of them.
    pub done: Option<(String, String)>,
    pub refused: RefusedForm,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ReleaseList {
    All,
    Leaving,
    Kept,
}

/// A version with its platforms, or an image with its parts and signatures.
#[derive(Debug)]
pub struct ReleaseRow {
    /// A version, or a digest.
    pub release: String,
    pub tags: Vec<String>,
    pub used_on: u32,
    pub bytes: u64,
    pub status: ReleaseStatus,
}

#[derive(Debug)]
pub enum ReleaseStatus {
    Leaving {
        day: u32,
        rule: String,
    },
    /// The reason continues "stays, because it".
    Staying(String),
    /// With the version or digest that the owner has named, which can be that of one platform.
    Kept(String, Keep),
    /// A rule matches it, and it is not known yet whether others depend on it.
    Unknown,
}

impl ReleaseList {
    pub const ALL: [ReleaseList; 3] = [ReleaseList::All, ReleaseList::Leaving, ReleaseList::Kept];

    pub fn contains(self, row: &ReleaseRow) -> bool {
        match self {
            ReleaseList::All => true,
            ReleaseList::Leaving => matches!(row.status, ReleaseStatus::Leaving { .. }),
            ReleaseList::Kept => matches!(row.status, ReleaseStatus::Kept(..)),
        }
    }

    /// Returns the word for it in addresses.
    pub fn word(self) -> &'static str {
        self.names().0
    }

    fn names(self) -> (&'static str, &'static str) {
        match self {
            ReleaseList::All => ("all", "All"),
            ReleaseList::Leaving => ("leaving", "Will be deleted"),
            ReleaseList::Kept => ("kept", "Kept"),
        }
    }
}

impl PackageStoragePage {
    pub fn render(&self, frame: &Frame<'_>) -> String {
        let content = html! {
            @if self.may_change() { (self.confirmation()) }
            (self.refused.reason("remove"))
            (self.refused.reason("stop-keeping"))
            div.pile.storage {
                @if let Some(usage) = &self.usage { (self.summary(usage, frame)) }
                (self.releases())
                @if self.may_change() { (self.keep_form()) }
                section.card {
                    h2 { "Retention rules" }
                    @if self.rules.is_empty() {
                        p {
                            "No rule applies to this " (self.head.id.format().noun()) ", so nothing is removed automatically."
                            @if frame.administers() { " " a href="/storage#rules" { "Add a rule" } "." }
                        }
                    } @else { (rule_list(&self.rules)) }
                }
            }
        };
        self.head.document(frame, PackageTab::Storage, &content)
    }

    fn may_change(&self) -> bool {
        self.head.storage.may_change
    }

    fn is_image(&self) -> bool {
        self.head.id.format() == Format::Image
    }

    /// Says what the visitor has just changed.
    fn confirmation(&self) -> Html {
        let Some((change, release)) = &self.done else {
            return Html::default();
        };
        let name = beginning(short_release(release));
        let message = match change.as_str() {
            "keep" => html! { strong { (name) " is kept." } " No rule removes it." },
            "stop-keeping" => {
                html! { strong { (name) " is no longer kept." } " Rules can delete it. " a href=(self.head.keep_address(release)) { "Keep it again" } "." }
            }
            "remove" => {
                html! { strong { (plural(release.parse::<u64>().unwrap_or_default(), "image is", "images are")) " removed." } }
            }
            _ => return Html::default(),
        };
        notice(&message, None)
    }

    fn summary(&self, usage: &UsageLine, frame: &Frame<'_>) -> Html {
        html! {
            section.card {
                h2.hidden { "Size" }
                (figures(usage, &self.notes, !self.rules.is_empty()))
                @if let (Some(team), Some(_)) = (&usage.team, frame.visitor) {
                    p.footnote { "This counts for the " a href=(storage_address(Some(team), None)) { "storage of team " (team) } "." }
                }
            }
        }
    }

    fn releases(&self) -> Html {
        let Some(counts) = self.counts else {
            return html! { p.notice.warn role="status" { (MARKS_UNKNOWN) } };
        };

        let noun = if self.is_image() { "Image" } else { "Version" };
        let mut columns = vec![noun, "Retention", "Last use", "Size"];
        columns.extend(self.may_change().then_some("Action"));
        let rows = html! { @for row in &self.rows { (self.row(row)) } };
        let sheet = table(self.list.names().1, &columns, &rows);

        html! {
            section.card.sheet.fates {
                div.toolbar {
                    h2.hidden { (noun) "s" }
                    nav aria-label="Lists" {
                        @for (list, count) in ReleaseList::ALL.into_iter().zip(counts) {
                            a href={ "?tab=storage&show=" (list.word()) } aria-current=[(list == self.list).then_some("true")] {
                                (list.names().1)
                                @if !(list == ReleaseList::Leaving && self.is_computing) { " " span.count { (grouped(count)) } }
                            }
                        }
                    }
                }
                @if self.is_computing { p.footnote role="status" { (COMPUTING) } }
                @if !self.rows.is_empty() {
                    @if self.rows.iter().any(|row| ReleaseList::Leaving.contains(row)) {
                        p.footnote { "To cancel a deletion, download the " (noun.to_lowercase()) " before that day, and not from a cache. An owner can also keep it. Afterward, no one can bring it back." }
                    }
                    // Without an address, a form is sent to the address of the page.
                    @if self.may_change() { form method="post" { (form_name("stop-keeping")) (sheet) } } @else { (sheet) }
                    @if self.rows.iter().any(|row| self.may_remove(row)) { (self.removal_form()) }
                } @else if !self.is_computing { p.nothing { (self.nothing()) } }
                (self.neighbors.render("Previous", "Next"))
            }
        }
    }

    fn nothing(&self) -> String {
        match self.list {
            ReleaseList::All => "Everything has been removed.".to_owned(),
            ReleaseList::Leaving => format!("Nothing will be deleted within {FORECAST_DAYS} days."),
            ReleaseList::Kept => "No owner keeps anything here.".to_owned(),
        }
    }

    fn may_remove(&self, row: &ReleaseRow) -> bool {
        self.may_change() && self.is_image() && !ReleaseList::Kept.contains(row)
    }

    fn row(&self, row: &ReleaseRow) -> Html {
        html! {
            tr {
                th scope="row" {
                    @if self.may_remove(row) {
                        input type="checkbox" form="remove" name="digest" value=(row.release) aria-label={ "Choose " (row.name()) }; " "
                    }
                    (self.link(row))
                }
                td {
                    @match &row.status {
                        ReleaseStatus::Leaving { day: on, rule } => {
                            span.state.warn { "Will be deleted on " (date(Day(*on))) } " " small { "Rule: " (rule) }
                        }
                        ReleaseStatus::Staying(reason) => { "Stays: it " (with_code(&beginning(reason))) }
                        ReleaseStatus::Kept(_, keep) => {
                            "Kept by " (keeper(keep)) " since " (day(keep.kept_at_ms)) " " small { "“" (beginning(&keep.reason)) "”" }
                        }
                        ReleaseStatus::Unknown => "Being computed",
                    }
                }
                td data-column="Last use" { (date(Day(row.used_on))) }
                td { (format_size(row.bytes)) }
                @if self.may_change() { td { (row.action()) } }
            }
        }
    }

    fn link(&self, row: &ReleaseRow) -> Html {
        let release = encode_value(&row.release);
        if !self.is_image() {
            return html! { a.name href={ "?version=" (release) } { (row.release) } };
        }
        let tags = row.tags[..row.tags.len().min(TAGS_MAX)].join(", ");
        html! {
            a.name href={ "?tab=contents&digest=" (release) } { @if tags.is_empty() { "no tag" } @else { (beginning(&tags)) } }
            @if TAGS_MAX < row.tags.len() { " and " (row.tags.len() - TAGS_MAX) " more" }
            " " span.version { (short_release(&row.release)) }
        }
    }

    fn removal_form(&self) -> Html {
        let button = html! { button.danger { "Remove permanently" } };
        let consequence = "No one can pull them any more, not even by their digests. Their platforms and signatures are removed, too. \
                           You cannot undo this. The space is free some days later, because backups can still need it.";
        html! {
            form.manage #remove method="post" {
                (form_name("remove"))
                input type="hidden" name="seen" value=(self.seen_ms);
                (ask_first("Remove the chosen images now", "", consequence, &button))
            }
        }
    }

    fn keep_form(&self) -> Html {
        let release = self.refused.typed("keep", "release").or(self.to_keep.as_deref());
        html! {
            section.card #keep {
                h2 { @if self.is_image() { "Keep an image" } @else { "Keep a version" } }
                p.footnote { "Keep what is still needed although no one downloads it, such as what runs at a customer. No rule then removes it." }
                (self.refused.reason("keep"))
                form.line method="post" action="?tab=storage&show=kept" {
                    (form_name("keep"))
                    label {
                        @if self.is_image() { "Tag or digest" } @else { "Version" }
                        input name="release" value=[release] required autocomplete="off" autocapitalize="none" spellcheck="false";
                    }
                    label {
                        "Reason"
                        input name="reason" value=[self.refused.typed("keep", "reason")] required maxlength=(REASON_CHARS_MAX)
                            autocomplete="off" autofocus[self.to_keep.is_some()];
                    }
                    button.main[self.to_keep.is_some()] { "Keep" }
                }
            }
        }
    }
}

impl ReleaseRow {
    /// Returns about how many bytes the row needs. Its links repeat the release.
    pub fn bytes(&self) -> usize {
        let text = match &self.status {
            ReleaseStatus::Leaving { rule: text, .. } | ReleaseStatus::Staying(text) => {
                text.as_str()
            }
            ReleaseStatus::Kept(_, keep) => &keep.reason,
            ReleaseStatus::Unknown => "",
        };
        let tags: usize = self.tags.iter().take(TAGS_MAX).map(String::len).sum();
        // The page needs a third of its space for other cards.
        3 * (350 + 4 * self.release.len() + 3 * tags + text.len().min(300)) / 2
    }

    fn name(&self) -> &str {
        self.tags.first().map_or(short_release(&self.release), String::as_str)
    }

    fn action(&self) -> Html {
        html! {
            @if let ReleaseStatus::Kept(release, _) = &self.status {
                button.small name="release" value=(release) aria-label={ "Stop keeping " (self.name()) } { "Stop keeping" }
            } @else {
                a.button.small href={ "?tab=storage&keep=" (encode_value(&self.release)) } aria-label={ "Keep " (self.name()) } { "Keep" }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn page(id: &str, releases: &[&str], may_change: bool, is_computing: bool) -> String {
        PackageStoragePage { is_computing, ..example(id, releases, may_change) }
            .render(&Frame::EXAMPLE)
    }

    fn example(id: &str, releases: &[&str], may_change: bool) -> PackageStoragePage {
        let mut head = PackageHead::example(id);
        head.storage.may_change = may_change;
        let rows = releases.iter().map(|release| ReleaseRow {
            release: (*release).to_owned(),
            tags: (0..7).map(|number| format!("git-{number}")).collect(),
            used_on: 20_700,
            bytes: 2048,
            status: ReleaseStatus::Leaving { day: 20_780, rule: "nightlies".to_owned() },
        });
        PackageStoragePage {
            head,
            usage: None,
            notes: Vec::new(),
            rules: Vec::new(),
            is_computing: false,
            counts: Some([10_000, 10_000, 0]),
            list: ReleaseList::Leaving,
            rows: rows.collect(),
            neighbors: Neighbors::default(),
            to_keep: None,
            seen_ms: 7,
            done: None,
            refused: RefusedForm::default(),
        }
    }

    #[test]
    fn readers_see_date_and_rule_and_only_owners_can_keep() {
        for may_change in [false, true] {
            let text = page("npm:@acme/ui", &["1.0.0-rc.1+a"], may_change, false);
            assert!(text.contains("Nov 23, 2026") && text.contains("nightlies"), "{text}");
            assert_eq!(text.contains("keep=1.0.0-rc.1%2Ba"), may_change);
            assert_eq!(text.contains(r#"name="reason""#), may_change);
        }
    }

    #[test]
    fn only_owners_can_remove_images_and_are_asked_first() {
        let digest = format!("sha256:{}", "00".repeat(32));
        for may_change in [false, true] {
            let text = page("image:shop/api", &[digest.as_str(); 20], may_change, false);
            assert!(text.contains("git-0, git-1, git-2</a> and 4 more"), "{text}");
            for part in [r#"name="digest""#, r#"name="seen" value="7""#, "You cannot undo this."] {
                assert_eq!(text.contains(part), may_change, "{part} in {text}");
            }
            assert!(text.len() < 30_000, "{} bytes", text.len());
        }
    }

    #[test]
    fn unknown_marks_promise_nothing() {
        let page = PackageStoragePage { counts: None, ..example("npm:@acme/ui", &[], true) };
        let text = page.render(&Frame::EXAMPLE);
        assert!(text.contains(MARKS_UNKNOWN) && text.contains("Retention rules"), "{text}");
        assert!(!text.contains("Nothing will be deleted"), "{text}");
    }

    #[test]
    fn a_missing_forecast_promises_nothing() {
        let text = page("npm:@acme/ui", &[], true, true);
        assert!(text.contains(COMPUTING) && !text.contains("Nothing will be deleted"));
    }
}
