//! The retention rules, and their last run.

use cratekeeper_domain::words::counted;
use cratekeeper_domain::{Login, RetentionRule, RetentionRules, RunSummary};
use cratekeeper_formats::retention::rules_file;
use maud::{Html, html};

use crate::Frame;
use crate::diff::fitting;
use crate::event_sentence::run_results;
use crate::moment::ago;
use crate::package_list::{beginning, cut};
use crate::setup::copyable;

/// Maximum size of the text of all rules.
const RULES_BYTES_MAX: usize = 3_000;

const FIRST_RULES: &str = r#"[[rule]]
name = "commits"
packages = ["image:*"]
tags = "git-*"
keep = 20
unused = "30d"

[[rule]]
name = "nightlies"
packages = ["npm:*", "maven:*"]
versions = "prereleases"
keep = 10
unused = "60d""#;

#[derive(Debug, Default)]
pub struct RetentionOverview {
    /// True if there are rules, even if the visitor sees none of them.
    pub has_rules: bool,
    /// With only those patterns that the visitor may know.
    pub rules: Vec<RetentionRule>,
    pub last_run_ms: Option<u64>,
    /// The remaining fields are only for administrators. This one includes hidden packages.
    pub last_run: Option<RunSummary>,
    pub ignored_accounts: Vec<Login>,
    /// True if something keeps the rules from removing versions.
    pub has_obstacles: bool,
}

impl RetentionOverview {
    pub(super) fn card(&self, frame: &Frame<'_>) -> Html {
        html! {
            section.card #rules {
                h2 { "Retention rules" }
                @if !self.has_rules { (first_steps(frame)) }
                @else {
                    @if self.rules.is_empty() { p { "No rule applies to the packages that you can see." } }
                    @else { (rule_list(&self.rules)) }
                    @if !self.ignored_accounts.is_empty() {
                        @let logins: Vec<&str> = self.ignored_accounts.iter().map(Login::as_str).collect();
                        p.footnote { "Downloads by these accounts do not count: " (beginning(&logins.join(", "))) }
                    }
                    p { (self.run(frame.now_ms)) }
                    @if self.has_obstacles {
                        p.notice.warn { "The rules are held back at the moment. " a href="/admin/problems#storage" { "See why, and until when" } "." }
                    }
                }
            }
        }
    }

    fn run(&self, now_ms: u64) -> Html {
        html! {
            "The rules run once a day. "
            @if let Some(time_ms) = self.last_run_ms { "Last run: " (ago(now_ms, time_ms)) "." } @else { "No run has been recorded yet." }
            @if let Some(run) = &self.last_run { " It " (run_results(run)) "." }
        }
    }
}

fn first_steps(frame: &Frame<'_>) -> Html {
    html! {
        p {
            "There are no rules yet, so every version stays forever. A rule removes old builds that no one downloads any more. "
            "These pages announce each deletion at least a week ahead, and a download cancels it."
        }
        @if frame.administers() {
            (copyable("1. Save this as rules.toml, and adapt it", FIRST_RULES))
            (copyable("2. See what it would remove. Without --dry-run, the rules apply", "cratekeeper retention apply rules.toml --dry-run"))
        } @else {
            p { "Ask an administrator for a rule, and name the tags or prereleases that your team no longer needs." }
        }
    }
}

/// Shows rules as `retention show` prints them.
pub(crate) fn rule_list(rules: &[RetentionRule]) -> Html {
    let file = rules_file::render(&RetentionRules {
        ignore_downloads_by: Vec::new(),
        rules: rules.to_vec(),
    });
    let lines = file.lines().map(|line| html! { (cut(line, RULES_BYTES_MAX / 4)) "\n" });
    let (shown, others) = fitting(lines.collect(), RULES_BYTES_MAX);
    html! {
        pre.rules { code { @for line in shown { (line) } @if others > 0 { "# and " (counted(others, "more line")) } } }
        p.footnote {
            "A rule deletes what no one has used for the time in " code { "unused" } ", except for the " code { "keep" } " newest of each package. "
            "These always stay: crates, the highest release, what has another tag, what an owner keeps, and what the remaining versions depend on. "
            "A Helm chart does not keep its images. If several rules match a version, all must agree."
        }
    }
}
