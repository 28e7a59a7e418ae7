//! The answer of a recall, in the order of what to do: stop downloads, replace secrets, withdraw releases. What is not known stands next to it.

use std::ops::Range;

use cratekeeper_api::{Recall, RecalledRelease, WithdrawalAction};
use cratekeeper_domain::Rejection;
use cratekeeper_domain::words::{grouped, plural};
use maud::{Html, html};

use super::release::{TEXT_BYTES_MAX, user_row};
use super::withdrawal::describe;
use super::{REMEDIES, RecalledRow, question};
use crate::krate::table;
use crate::moment::{date, minute};
use crate::package::onward;
use crate::package_list::cut;
use crate::setup::{copyable, word};
use crate::words::with_code;
use crate::{Frame, Neighbors};

/// Number of versions that the first lines describe.
const VERSIONS_MAX: usize = 3;
/// Maximum size of the versions in the command that refuses them.
const COMMAND_BYTES_MAX: usize = 2_000;

#[derive(Debug, Default)]
pub struct RecallAnswer {
    pub recall: Recall,
    /// Public versions that builds may still download, such as `npm/debug@4.4.2`.
    pub unrefused: Vec<String>,
    pub releases: Vec<RecalledRow>,
    /// Releases that may be affected.
    pub unknown: Vec<RecalledRow>,
}

/// A list in the answer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RecallPart {
    Versions,
    Users,
    Warnings,
    Releases,
    Unknown,
}

#[derive(Debug)]
pub struct RecallPage<'a> {
    /// The question, with one version in each line, and its address.
    pub typed: &'a str,
    pub address: &'a str,
    pub answer: &'a RecallAnswer,
    /// False for an owner, who sees only their own releases, no people, and cannot change the policy.
    pub sees_all: bool,
    /// The only list on the page.
    pub only: Option<RecallPart>,
    /// The rows of each list that the page shows.
    pub shown: Range<usize>,
    pub neighbors: Neighbors,
}

impl RecallPart {
    pub const ALL: [RecallPart; 5] = [
        RecallPart::Versions,
        RecallPart::Users,
        RecallPart::Warnings,
        RecallPart::Releases,
        RecallPart::Unknown,
    ];

    /// Returns the value of the parameter `show`.
    pub fn word(self) -> &'static str {
        match self {
            RecallPart::Versions => "versions",
            RecallPart::Users => "users",
            RecallPart::Warnings => "warnings",
            RecallPart::Releases => "releases",
            RecallPart::Unknown => "unknown",
        }
    }
}

impl RecallAnswer {
    pub fn new(recall: Recall, unrefused: Vec<String>) -> Result<RecallAnswer, Rejection> {
        let rows = |all: &[RecalledRelease]| -> Result<Vec<_>, _> {
            all.iter().map(|it| RecalledRow::of(it, recall.versions.len() > 1)).collect()
        };
        let (releases, unknown) = (rows(&recall.releases)?, rows(&recall.unknown)?);
        Ok(RecallAnswer { recall, unrefused, releases, unknown })
    }

    pub fn count(&self, part: RecallPart) -> usize {
        match part {
            RecallPart::Versions => self.recall.versions.len(),
            RecallPart::Users => self.recall.users.len(),
            RecallPart::Warnings => self.recall.warnings.len(),
            RecallPart::Releases => self.releases.len(),
            RecallPart::Unknown => self.unknown.len(),
        }
    }

    fn unknown_total(&self) -> u64 {
        self.unknown.len() as u64 + self.recall.more_unknown
    }
}

impl RecallPage<'_> {
    pub fn render(&self, frame: &Frame<'_>) -> String {
        let content = html! {
            h1 { "Recall" }
            div.pile.recall {
                (question(self.typed, None, false))
                @if let Some(part) = self.only {
                    p.back { a href=(self.address) { "Back to the whole answer" } }
                    (self.card(part, frame))
                    (self.neighbors.render("First", "Next"))
                } @else {
                    (self.verdict())
                    @if !self.answer.unrefused.is_empty() { (self.denial()) }
                    div.halves { (self.card(RecallPart::Users, frame)) (self.card(RecallPart::Warnings, frame)) }
                    (self.card(RecallPart::Releases, frame))
                    (self.remedies(frame))
                    @if !self.answer.unknown.is_empty() { (self.card(RecallPart::Unknown, frame)) }
                }
            }
        };
        let first = self.typed.lines().next().unwrap_or("all known malware");
        frame.document(&format!("Recall of {}", cut(first, TEXT_BYTES_MAX)), &content)
    }

    fn card(&self, part: RecallPart, frame: &Frame<'_>) -> Html {
        let (content, is_unknown) = match part {
            RecallPart::Versions => (self.versions(), false),
            RecallPart::Users => (self.users(frame.now_ms), false),
            RecallPart::Warnings => (self.warnings(), true),
            RecallPart::Releases => (self.releases(frame.now_ms), false),
            RecallPart::Unknown => (self.unknown(frame.now_ms), true),
        };
        html! { section.card.verdicts.unknown[is_unknown] id=(part.word()) { (content) (self.all(part, self.shown.end)) } }
    }

    fn rows<'a, T>(&self, all: &'a [T]) -> &'a [T] {
        let end = self.shown.end.min(all.len());
        &all[self.shown.start.min(end)..end]
    }

    /// Leads to the whole list, if it has more than `shown` rows.
    fn all(&self, part: RecallPart, shown: usize) -> Html {
        let (total, address) =
            (self.answer.count(part), format!("{}&show={}", self.address, part.word()));
        html! { @if self.only.is_none() && total > shown { (onward(&address, &format!("Show all {}", grouped(total)))) } }
    }

    /// It is never green, because something is always unknown.
    fn verdict(&self) -> Html {
        let answer = self.answer;
        let is_bad = !answer.recall.users.is_empty() || !answer.releases.is_empty();
        html! {
            div.notice.answer.bad[is_bad].warn[!is_bad] {
                p { strong { (cut(&answer.recall.summary, TEXT_BYTES_MAX)) } }
                @for it in answer.recall.versions.iter().take(VERSIONS_MAX) { p { (with_code(&cut(&it.text, TEXT_BYTES_MAX))) } }
                (self.all(RecallPart::Versions, VERSIONS_MAX))
            }
        }
    }

    fn denial(&self) -> Html {
        let (all, mut bytes) = (&self.answer.unrefused, 0);
        let fitting = all.iter().map(|name| word(name)).take_while(|name| {
            bytes += name.len();
            bytes <= COMMAND_BYTES_MAX
        });
        let named: Vec<String> = fitting.collect();
        let command = format!("cratekeeper policy deny {} --reason TICKET", named.join(" "));
        html! {
            section.card.urgent #deny {
                h2 { "Stop the downloads" }
                p {
                    "No permanent rule is known to refuse "
                    @if self.answer.recall.versions.len() == 1 { "it" } @else { (all.len()) " of these versions" }
                    ". Without one, builds can get " (if all.len() == 1 { "it" } else { "them" }) ", now or later."
                }
                @if self.sees_all {
                    div.command {
                        (copyable("Run this, with your reason in place of TICKET", &command))
                        @if named.len() < all.len() { p { "Then load this page again for the other " (all.len() - named.len()) "." } }
                    }
                } @else { p { "Ask an administrator for a rule, and send them the address of this page." } }
            }
        }
    }

    fn versions(&self) -> Html {
        let shown = self.rows(&self.answer.recall.versions);
        html! { h2 { "Versions" } ul { @for it in shown { li { (with_code(&cut(&it.text, TEXT_BYTES_MAX))) } } } }
    }

    fn users(&self, now_ms: u64) -> Html {
        let answer = self.answer;
        let lines =
            html! { @for user in self.rows(&answer.recall.users) { (user_row(user, now_ms)) } };
        html! {
            h2 { "Who has it" }
            @if answer.recall.users.is_empty() { p { "The records show no download" @if !self.sees_all { " by your projects" } ". That does not prove that there was none." } }
            @else {
                p {
                    "If it is malware, " b { "replace all tokens and passwords" } " that these projects and computers can read."
                    @if let Some(time) = &answer.recall.first_download { " The first download was on " (minute(time.ms())) "." }
                }
                (table("Projects and people", &["Who", "First seen", "Last seen"], &lines))
            }
        }
    }

    fn warnings(&self) -> Html {
        let answer = self.answer;
        html! {
            h2 { "Not known" }
            ul {
                @if self.only.is_none() && !answer.unknown.is_empty() {
                    li { a href="#unknown" { b { (plural(answer.unknown_total(), "release", "releases")) } } " may be affected, too." }
                }
                @for it in self.rows(&answer.recall.warnings) { li { (with_code(&cut(&it.text, TEXT_BYTES_MAX))) } }
                li {
                    "The records show only what came through this registry"
                    @if let Some(since) = &answer.recall.recorded_since { " since " (date(*since)) }
                    ". Copies from a shared cache or from another registry can be missing."
                }
            }
        }
    }

    fn releases(&self, now_ms: u64) -> Html {
        let answer = self.answer;
        html! {
            h2 { "Affected releases " @if !answer.releases.is_empty() { small { (grouped(answer.releases.len() as u64 + answer.recall.more_releases)) } } }
            @if answer.releases.is_empty() { p { "The records lead to none. Read " a href="#warnings" { "what is not known" } " before you rely on that." } }
            @else { (self.table("Affected releases", &answer.releases, answer.recall.more_releases, now_ms)) }
        }
    }

    fn unknown(&self, now_ms: u64) -> Html {
        let answer = self.answer;
        html! {
            h2 { "Releases that may be affected " small { (grouped(answer.unknown_total())) } }
            p { "The records do not show what they contain. Check their lock files, or build them again." }
            (self.table("Releases that may be affected", &answer.unknown, answer.recall.more_unknown, now_ms))
        }
    }

    fn table(&self, label: &str, all: &[RecalledRow], unlisted: u64, now_ms: u64) -> Html {
        let rows = self.rows(all);
        let lines = html! { @for row in rows { (row.render(now_ms)) } };
        html! {
            div.releases { (table(label, &["Release", "Why", "Published", "State"], &lines)) }
            @if rows.iter().any(|row| row.found.library) {
                p.muted { "A library was only built with the version, because its users choose their own. That matters for malware, not for vulnerabilities." }
            }
            @if unlisted > 0 { p.state.warn { "The oldest " (grouped(unlisted)) " are not listed. " code { "cratekeeper recall" } " lists and withdraws all of them." } }
        }
    }

    /// Offers each remedy that would change a release.
    fn remedies(&self, frame: &Frame<'_>) -> Html {
        let all = self.answer.releases.iter().chain(&self.answer.unknown);
        let mut useful = Vec::from(REMEDIES);
        useful.retain(|remedy| all.clone().any(|row| row.is_changed_by(*remedy)));
        html! {
            @if !useful.is_empty() {
                section.card #withdraw {
                    h2 { "Withdraw releases " @if frame.administers() { small { "The next page shows what will change" } } }
                    @if frame.administers() {
                        div.remedies {
                            @for remedy in useful {
                                @let (title, effect) = describe(remedy);
                                a.button.main[remedy == WithdrawalAction::Yank] href={ (self.address) "&confirm=" (remedy.word()) } { (title) "…" }
                                p { (effect) }
                            }
                        }
                    } @else { p { "Administrators can yank or block them here. Owners can also yank a version under " b { "Versions" } " of its package." } }
                }
            }
        }
    }
}
