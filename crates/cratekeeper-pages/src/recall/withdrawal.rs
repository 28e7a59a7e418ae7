//! Withdrawing releases: one page shows exactly what will change, and the next one what has changed, with a button that undoes it.

use std::collections::BTreeSet;

use cratekeeper_api::ReleaseOutcome::{self, Changed, ChangedEarlier, Impossible, Unchanged};
use cratekeeper_api::WithdrawalAction::{self, Block, Unblock, Undo, Yank};
use cratekeeper_domain::limits::REASON_CHARS_MAX;
use cratekeeper_domain::words::{counted, grouped, plural};
use maud::{Html, html};

use super::release::TEXT_BYTES_MAX;
use super::{RecalledRow, Release};
use crate::Frame;
use crate::krate::table;
use crate::package_list::cut;
use crate::refused_form::form_name;
use crate::words::{sentence, with_code};

/// The actions that an answer can lead to.
pub const REMEDIES: [WithdrawalAction; 3] = [Yank, Block, Unblock];

#[derive(Debug, Clone, Copy)]
pub struct ConfirmWithdrawalPage<'a> {
    /// That of the answer.
    pub address: &'a str,
    pub remedy: WithdrawalAction,
    /// Names the withdrawal, so that sending the form again continues it.
    pub id: &'a str,
    /// Each with whether it is chosen at first. Those come first.
    pub rows: &'a [(RecalledRow, bool)],
    /// Number of further releases, for which the page has no space.
    pub more: usize,
    /// Number of older releases, which the answer only counts.
    pub unlisted: u64,
    pub reason: &'a str,
    /// Why the form has failed.
    pub error: Option<&'a str>,
}

#[derive(Debug)]
pub struct WithdrawalPage<'a> {
    /// That of the answer.
    pub address: &'a str,
    pub remedy: WithdrawalAction,
    pub id: &'a str,
    /// Those that have not changed come first.
    pub rows: &'a [WithdrawalRow],
    /// Number of rows that the table shows.
    pub shown: usize,
}

#[derive(Debug)]
pub struct WithdrawalRow {
    pub release: Release,
    pub outcome: ReleaseOutcome,
    pub detail: String,
}

impl RecalledRow {
    /// Returns whether a remedy would change this release.
    pub fn is_changed_by(&self, remedy: WithdrawalAction) -> bool {
        let (is_image, is_available) =
            (self.release.is_image(), !self.is_withdrawn() && !self.is_removed());
        match remedy {
            Yank => !is_image && is_available,
            Block => is_image && is_available,
            Unblock => is_image && self.is_withdrawn(),
            Undo => self.is_withdrawn(),
        }
    }
}

/// Returns the title of a remedy, and its effect.
pub(super) fn describe(remedy: WithdrawalAction) -> (&'static str, &'static str) {
    match remedy {
        Yank => ("Yank versions", "New builds avoid them. Images stay as they are."),
        Block => (
            "Block images",
            "No one can pull them. Running containers continue, but cannot start on another machine.",
        ),
        Unblock => ("Unblock images", "Everyone who can read them can pull them again."),
        Undo => ("Restore releases", "They become as they were before this withdrawal."),
    }
}

impl ConfirmWithdrawalPage<'_> {
    pub fn render(&self, frame: &Frame<'_>) -> String {
        let (title, effect) = describe(self.remedy);
        let content = html! {
            h1 { (title) }
            p.lead { (effect) @if self.remedy.withdraws() { " You can undo this on the next page." } }
            @if let Some(error) = self.error { p.notice.bad role="alert" tabindex="-1" autofocus { (sentence(error)) } }
            @if self.unlisted > 0 {
                p.notice.warn {
                    "This page leaves out the oldest " (counted(self.unlisted, "release")) ". "
                    code { "cratekeeper recall" } " withdraws them, too."
                }
            }
            @if self.rows.is_empty() {
                p.notice { "This would change no release. " a href=(self.address) { "Back to the answer" } }
            } @else {
                form.pile.recall method="post" action=(self.address) {
                    (form_name(self.remedy.word()))
                    input type="hidden" name="id" value=(self.id);
                    (self.releases(frame.now_ms))
                    (self.decision())
                }
            }
        };
        frame.document(title, &content)
    }

    /// Those that are not chosen come last. They are folded, so that the button stays near the others.
    fn releases(&self, now_ms: u64) -> Html {
        let (chosen, others) = self.rows.split_at(self.rows.partition_point(|it| it.1));
        let more = html! {
            @if self.more > 0 {
                p.state.warn {
                    (grouped(self.more)) " more do not fit on this page. Repeat this step for them, or use "
                    code { "cratekeeper recall" } ", which handles all in one call."
                }
            }
        };
        html! {
            section.card.verdicts {
                h2 { "Only the checked ones change" }
                @if !chosen.is_empty() { (choices("Affected releases", chosen, now_ms)) }
                @if others.is_empty() { (more) } @else {
                    details.others open[chosen.is_empty()] {
                        summary { (counted((others.len() + self.more) as u64, "release")) " may be affected, too" }
                        (choices("Releases that may be affected", others, now_ms))
                        (more)
                    }
                }
            }
        }
    }

    fn decision(&self) -> Html {
        let formats: BTreeSet<_> =
            self.rows.iter().map(|(row, _)| row.release.id.format()).collect();
        let effects =
            formats.into_iter().filter_map(|it| Some((it.facts().title, it.facts().yank_effect?)));
        html! {
            section.card.decision {
                @if self.remedy == Yank { ul { @for (format, effect) in effects { li { b { (format) ": " } (with_code(effect)) } } } }
                @if self.remedy.withdraws() {
                    label {
                        b { "Reason" }
                        input name="reason" value=(self.reason) maxlength=(REASON_CHARS_MAX) required autocomplete="off";
                        small { "Clients and the audit log show it, for example the number of your incident." }
                    }
                }
                @if self.remedy == Block {
                    label.consent { input type="checkbox" required; "Deployments that use these images may fail" }
                }
                p { button.main { (describe(self.remedy).0) } " " a.button href=(self.address) { "Cancel" } }
            }
        }
    }
}

fn choices(label: &str, rows: &[(RecalledRow, bool)], now_ms: u64) -> Html {
    let lines = html! {
        @for (row, is_chosen) in rows {
            tr {
                th scope="row" {
                    label.release { input type="checkbox" name="release" value=(row.release.value()) checked[*is_chosen]; (row.release.render(false)) }
                }
                td { (row.reason(now_ms)) }
            }
        }
    };
    html! { div.releases { (table(label, &["Release", "Why"], &lines)) } }
}

impl WithdrawalPage<'_> {
    pub fn render(&self, frame: &Frame<'_>) -> String {
        let count = |outcome| self.rows.iter().filter(|it| it.outcome == outcome).count() as u64;
        let (changed, failed) = (count(Changed) + count(ChangedEarlier), count(Impossible));
        let lines =
            html! { @for row in self.rows.iter().take(self.shown) { (row.render(self.remedy)) } };
        let more = self.rows.len().saturating_sub(self.shown) as u64;
        let content = html! {
            h1 { (describe(self.remedy).0) }
            div.notice.done.good[failed == 0].warn[failed > 0] role="status" tabindex="-1" autofocus {
                p {
                    strong { (plural(changed, "release is", "releases are")) " " (self.remedy.result()) "." }
                    @if failed > 0 { " " strong { (counted(failed, "release")) " could not be changed." } }
                    @if self.remedy.withdraws() { " Copies that others have stay as they are." }
                }
                @if changed > 0 && self.remedy.withdraws() { (self.undo()) }
            }
            div.pile.recall {
                section.card.verdicts {
                    div.releases { (table("Releases", &["Release", "Result"], &lines)) }
                    @if more > 0 { p.muted { "And " (counted(more, "other release")) "." } }
                }
                p.back { a href=(self.address) { "Back to the answer" } }
            }
        };
        frame.document(describe(self.remedy).0, &content)
    }

    fn undo(&self) -> Html {
        let changed = self.rows.iter().filter(|it| matches!(it.outcome, Changed | ChangedEarlier));
        html! {
            form method="post" action=(self.address) {
                (form_name(Undo.word()))
                input type="hidden" name="id" value=(self.id);
                @for row in changed { input type="hidden" name="release" value=(row.release.value()); }
                button { "Undo" }
            }
        }
    }
}

impl WithdrawalRow {
    fn render(&self, remedy: WithdrawalAction) -> Html {
        html! {
            tr {
                th scope="row" { div.release { (self.release.render(true)) } }
                td {
                    @match self.outcome {
                        Impossible => { span.badge.bad { "failed" } }
                        Unchanged => { span.badge { "unchanged" } }
                        Changed | ChangedEarlier => { span.badge.good { (remedy.result()) } }
                    }
                    " " (with_code(&cut(&self.detail, TEXT_BYTES_MAX)))
                }
            }
        }
    }
}
