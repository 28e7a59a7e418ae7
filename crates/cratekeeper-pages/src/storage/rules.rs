//! The retention rules in plain sentences, and their last run.

use cratekeeper_domain::limits::NOTICE_DAYS;
use cratekeeper_domain::{Format, Login, RetentionRule, RunSummary, VersionSelection, format_size};
use maud::{Markup, html};

use crate::Frame;
use crate::diff::fitting;
use crate::moment::ago;
use crate::package_list::beginning;
use crate::setup::copyable;
use crate::words::{alternatives, counted, crates_in_words, number};

/// Maximum size of the sentences about all rules.
const RULES_BYTES_MAX: usize = 3_000;
/// Number of patterns of tags that a sentence names.
const TAGS_MAX: usize = 4;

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
    pub(super) fn card(&self, frame: &Frame<'_>) -> Markup {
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

    fn run(&self, now_ms: u64) -> Markup {
        html! {
            "The rules run once a day. "
            @if let Some(time_ms) = self.last_run_ms { "Last run: " (ago(now_ms, time_ms)) "." } @else { "No run has been recorded yet." }
            @if let Some(run) = &self.last_run {
                @if run.retired() == 0 { " It removed nothing." }
                @else { " It removed " (counted(run.retired(), "version")) " of " (counted(run.packages, "package")) ", with " (format_size(run.retired_bytes())) "." }
                @if run.restored > 0 { " It restored " (number(run.restored)) " that others need." }
                @if run.expired > 0 { " " (counted(run.expired, "earlier removal")) " became final." }
                @if run.postponed > 0 { " It left " (number(run.postponed)) " for the next run." }
            }
        }
    }
}

fn first_steps(frame: &Frame<'_>) -> Markup {
    html! {
        p {
            "There are no rules yet, so every version stays forever. A rule removes old builds that no one downloads any more. "
            "It removes nothing in its first " (NOTICE_DAYS) " days, and owners can keep or restore each version."
        }
        @if frame.administers() {
            (copyable("1. Save this as rules.toml, and adapt it", FIRST_RULES))
            (copyable("2. See what it would remove. Without --dry-run, the rules apply", "cratekeeper retention apply rules.toml --dry-run"))
        } @else {
            p { "Ask an administrator for a rule, and name the tags or prereleases that your team no longer needs." }
        }
    }
}

pub(crate) fn rule_list(rules: &[RetentionRule]) -> Markup {
    let (items, others) = fitting(rules.iter().map(item).collect(), RULES_BYTES_MAX);
    html! {
        ul.rules { @for rule in items { (rule) } }
        @if others > 0 { p { "And " (counted(others as u64, "other rule")) "." } }
        p.footnote {
            "These always stay: crates, the highest release, what has another tag, what an owner keeps, and what the remaining versions depend on. "
            "If several rules match a version, all must agree."
        }
    }
}

fn item(rule: &RetentionRule) -> Markup {
    let has_images = rule.packages.iter().any(|it| it.format() == Format::Image);
    html! {
        li {
            strong { (rule.name) } " removes " (selection(rule, has_images)) " that no one has downloaded for "
            (counted(rule.unused_days.into(), "day")) ". It keeps the newest " (number(rule.keep.into())) " of each package"
            @if has_images { ", and as many images that were pulled last" } ". "
            small { "Applies to " (beginning(&crates_in_words(&rule.packages))) }
        }
    }
}

/// Returns what a rule matches, such as `prereleases, and images tagged git-*`.
fn selection(rule: &RetentionRule, has_images: bool) -> Markup {
    let has_files = rule.packages.iter().any(|it| it.format() != Format::Image);
    let first = rule.tags.iter().take(TAGS_MAX);
    let mut tags: Vec<Markup> = first.map(|tag| html! { code { (tag) } }).collect();
    if TAGS_MAX < rule.tags.len() {
        tags.push(html! { (counted((rule.tags.len() - TAGS_MAX) as u64, "other pattern")) });
    }
    html! {
        @if has_files { @if rule.versions == VersionSelection::All { "releases and prereleases" } @else { "prereleases" } }
        @if has_files && has_images { " and " }
        @if has_images {
            "images"
            @if !tags.is_empty() { " tagged " (alternatives(&tags)) @if rule.untagged { " or" } }
            @if rule.untagged { " without a tag" }
        }
    }
}
