//! The versions of a mirrored package, each with whether builds can use it.

use cratekeeper_domain::PolicyVerdict;
use cratekeeper_domain::words::counted;
use maud::{Html, html};

use super::head::{MirroredHead, Part};
use super::version_address;
use crate::Neighbors;
use crate::addresses::encode_value;
use crate::krate::table;
use crate::moment::{ago, until};
use crate::package::onward;
use crate::package_list::cut;
use crate::words::named_rule;

/// Length from which on a license is cut. The upstream chooses this text.
const LICENSE_BYTES_MAX: usize = 32;

#[derive(Debug, Clone)]
pub struct MirroredRow {
    pub version: String,
    pub published_ms: Option<u64>,
    /// Empty if the version names none. `None` if it is not known yet.
    pub license: Option<String>,
    pub verdict: PolicyVerdict,
    /// True if an advisory calls it malware, whatever the rules say.
    pub is_malware: bool,
    /// True if an advisory reports a vulnerability in it.
    pub is_vulnerable: bool,
    pub is_yanked: bool,
    /// True if a build here has downloaded it.
    pub in_use: bool,
    /// Number of accounts that have downloaded it. Only the history of crates has it.
    pub accounts: usize,
    /// The version with which this one can be compared.
    pub previous: Option<String>,
}

impl MirroredRow {
    /// Returns whether pages may recommend this version.
    pub fn is_usable(&self) -> bool {
        self.verdict == PolicyVerdict::Free && !self.is_malware && !self.is_yanked
    }

    pub fn is_blocked(&self) -> bool {
        matches!(self.verdict, PolicyVerdict::Denied { .. })
    }

    fn status(&self, now_ms: u64) -> Html {
        html! {
            (badge(&self.verdict, self.is_malware, self.is_yanked))
            @if self.is_vulnerable && !self.is_malware { " " (vulnerable()) }
            @if self.is_malware && self.verdict == PolicyVerdict::Free { " " small { "not blocked" } }
            (rule(&self.verdict, now_ms))
        }
    }

    fn usage(&self) -> Html {
        let words = match self.accounts {
            0 => "in use".to_owned(),
            accounts => counted(accounts, "account"),
        };
        html! { @if self.in_use { a href={ "?tab=users&version=" (encode_value(&self.version)) } { (words) } } }
    }
}

pub(super) fn badge(verdict: &PolicyVerdict, is_malware: bool, is_yanked: bool) -> Html {
    html! {
        @match verdict {
            _ if is_malware => { span.badge.bad.malware { "malware" } }
            PolicyVerdict::Denied { .. } => { span.badge.bad { "blocked" } }
            PolicyVerdict::Hidden { .. } => { span.badge.warn { "held back" } }
            PolicyVerdict::Free if is_yanked => { span.badge { "yanked" } }
            PolicyVerdict::Free => { span.badge.good { "allowed" } }
        }
    }
}

/// Names the rule behind a refusal, and its end.
pub(super) fn rule(verdict: &PolicyVerdict, now_ms: u64) -> Html {
    html! {
        @if let PolicyVerdict::Hidden { rule, until_ms } | PolicyVerdict::Denied { rule, until_ms } = verdict {
            " " small {
                (named_rule(rule))
                @if let Some(time_ms) = until_ms { ", ends " (until(now_ms, *time_ms)) }
            }
        }
    }
}

pub(super) fn vulnerable() -> Html {
    html! { span.badge.warn { "vulnerable" } }
}

/// Returns the tab with all versions.
pub(super) fn all(
    head: &MirroredHead,
    rows: &[MirroredRow],
    neighbors: &Neighbors,
    now_ms: u64,
) -> Html {
    html! {
        section.card.verdicts {
            @if rows.is_empty() { p { "This package has no versions." } }
            @else {
                @if rows.len() < head.versions { (check(head)) }
                (wide_table(head, "Versions", rows, now_ms))
                p.muted { "No build can download a blocked version. New builds avoid a version that is held back." }
            }
        }
        (neighbors.render("Newer versions", "Older versions"))
    }
}

/// Returns the tab about users, for a visitor who may not know their names.
pub(super) fn used(
    head: &MirroredHead,
    rows: &[MirroredRow],
    neighbors: &Neighbors,
    now_ms: u64,
) -> Html {
    html! {
        section.card.verdicts {
            @if rows.is_empty() { p { "No build has downloaded " (head.name) " through this registry." } }
            @else { (wide_table(head, "Versions in use", rows, now_ms)) }
            p.muted { "Only administrators and accounts with the scope " code { "policy" } " see the names of people and projects." }
        }
        (neighbors.render("Newer versions", "Older versions"))
    }
}

/// Returns a few versions for the overview.
pub(super) fn card(head: &MirroredHead, rows: &[MirroredRow], now_ms: u64) -> Html {
    let lines = html! {
        @for row in rows {
            tr { (beginning(row, now_ms)) td { (row.usage()) } }
        }
    };
    html! {
        section.card.verdicts {
            h2 {
                "Versions"
                @if head.blocked > 0 { " " small { (head.blocked) " of " (head.versions) " blocked" } }
            }
            @if rows.is_empty() { p { "This package has no versions." } }
            @else { (table("Versions", &["Version", "Status", "Published", "Used here"], &lines)) }
            @if rows.len() < head.versions {
                div.further {
                    (onward(&head.address(Part::Versions), &format!("All {} versions", head.versions)))
                    (check(head))
                }
            }
        }
    }
}

/// Leads to a version that the table does not show.
fn check(head: &MirroredHead) -> Html {
    html! {
        form.check action=(head.address(Part::Overview)) {
            label { "Check a version" input name="version" required; }
            button { "Check" }
        }
    }
}

fn wide_table(head: &MirroredHead, label: &str, rows: &[MirroredRow], now_ms: u64) -> Html {
    let has_changes = rows.iter().any(|row| row.previous.is_some());
    let mut columns = vec!["Version", "Status", "Published", "License", "Used here"];
    columns.extend(has_changes.then_some("Changes"));
    let lines = html! {
        @for row in rows {
            tr {
                (beginning(row, now_ms))
                td { (license(row)) }
                td { (row.usage()) }
                @if has_changes {
                    td data-column="Changes" {
                        @if let Some(previous) = &row.previous {
                            a href=(head.comparison_address(previous, &row.version)) rel="nofollow" { "since " (previous) }
                        }
                    }
                }
            }
        }
    };
    table(label, &columns, &lines)
}

fn beginning(row: &MirroredRow, now_ms: u64) -> Html {
    html! {
        th scope="row" { a.name href=(version_address(&row.version)) { (row.version) } }
        td { (row.status(now_ms)) }
        td { @if let Some(time_ms) = row.published_ms { (ago(now_ms, time_ms)) } }
    }
}

fn license(row: &MirroredRow) -> String {
    match row.license.as_deref() {
        None => String::new(),
        Some("") => "none".to_owned(),
        Some(license) => cut(license, LICENSE_BYTES_MAX),
    }
}

#[cfg(test)]
mod tests {
    use super::super::samples::{denied, head, held_back, row};
    use super::*;
    use crate::Frame;

    fn render(rows: &[MirroredRow]) -> String {
        let now_ms = Frame::EXAMPLE.now_ms;
        all(&head(), rows, &Neighbors::default(), now_ms).into_string()
    }

    #[test]
    fn a_verdict_names_its_rule_and_end() {
        let text = render(&[row("2.0.0+a", held_back()), row("1.0.0", denied("<old>"))]);
        for part in [
            "blocked</span> <small>rule “&lt;old&gt;”</small>",
            "held back</span> <small>rule “a day old”, ends <time",
            ">in 2 hours</time>",
            r#"href="?version=2.0.0%2Ba""#,
        ] {
            assert!(text.contains(part), "{part} in {text}");
        }
    }

    #[test]
    fn malware_is_never_called_allowed() {
        let malware = MirroredRow { is_malware: true, ..row("1.0.0", PolicyVerdict::Free) };
        assert!(!malware.is_usable());
        let text = render(&[malware]);
        assert!(text.contains("malware</span> <small>not blocked") && !text.contains("allowed"));
    }
}
