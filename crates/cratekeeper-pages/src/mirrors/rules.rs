//! The rules and exceptions in force, each with its author, its reason and its end.

use cratekeeper_domain::words::grouped;
use cratekeeper_domain::{AdvisoryKind, AdvisoryPattern, Condition, Effect, Login, Pattern, Rule};
use maud::{Html, html};

use super::MirrorsPage;
use crate::addresses::account;
use crate::krate::table;
use crate::moment::{ago, until};
use crate::package_list::cut;
use crate::public_package::younger;

/// Length from which on a name, a description or a reason is cut.
const TEXT_BYTES_MAX: usize = 220;

#[derive(Debug, Default)]
pub struct Rules {
    /// General rules first, and then exceptions and denials, the newest first.
    pub rows: Vec<RuleRow>,
    /// Number of rows on all pages.
    pub total: usize,
    /// Number of older denials that no page lists.
    pub unlisted: usize,
    /// Names that no mirror requests.
    pub private_names: Vec<Pattern>,
}

#[derive(Debug, Clone)]
pub struct RuleRow {
    pub rule: Rule,
    /// Its name, or what it is about if no one has chosen the name.
    pub title: String,
    /// The rules that it overrides. `None` stands for a denial.
    pub overridden: Vec<Option<String>>,
    pub author: RuleAuthor,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RuleAuthor {
    /// Every new registry has this rule.
    BuiltIn,
    /// With the time of the last change.
    Account(Option<Login>, u64),
    Unknown,
}

impl Rules {
    pub(super) fn card(&self, page: &MirrorsPage, now_ms: u64, onward: &Html) -> Html {
        let columns: &[&str] = if page.sees_details {
            &["Rule", "Effect", "Author", "Reason", "Ends"]
        } else {
            &["Rule", "Effect", "Ends"]
        };
        let lines = html! { @for row in &self.rows { (row.line(page.sees_details, now_ms)) } };
        let private_names = Vec::from_iter(self.private_names.iter().map(Pattern::as_str));
        html! {
            section.card.verdicts #rules {
                h2 { "Rules and exceptions" }
                @if page.shown().iter().any(|it| it.format.facts().mirrors_paths) {
                    p.muted {
                        "Rules about age, malware and removals never match plain files. Only a rule that names a path or the upstream does: "
                        code { "cratekeeper policy deny UPSTREAM/PATH" }
                    }
                }
                @if !self.rows.is_empty() { (table("Rules and exceptions", columns, &lines)) }
                @else if page.sees_details { p { "No rule applies, so builds can download every version, including malware." } }
                @else { p { "No rule that you may see applies." } }
                (onward)
                @if self.unlisted > 0 {
                    p.muted { "Older denials that are not listed here: " (grouped(self.unlisted)) ". " code { "cratekeeper policy show" } " prints all." }
                }
                @if !page.sees_details {
                    p.muted { "On this page, only administrators and accounts with the scope " code { "policy" } " see people, reasons and private names." }
                } @else if !private_names.is_empty() {
                    p.muted { "Private names, which no mirror requests: " (cut(&private_names.join(", "), 4 * TEXT_BYTES_MAX)) }
                }
            }
        }
    }
}

impl RuleRow {
    fn line(&self, sees_details: bool, now_ms: u64) -> Html {
        let rule = &self.rule;
        html! {
            tr {
                th scope="row" { (cut(&self.title, TEXT_BYTES_MAX)) small { (cut(&self.describe(), TEXT_BYTES_MAX)) } }
                td { (effect(rule)) }
                @if sees_details {
                    td { (self.author(now_ms)) }
                    td { @if let Some(reason) = &rule.reason { (cut(reason, TEXT_BYTES_MAX)) } }
                }
                td data-column="Ends" { @if let Some(time_ms) = rule.until_ms { (until(now_ms, time_ms)) } @else { span.muted { "never" } } }
            }
        }
    }

    /// Says which versions the rule is about.
    fn describe(&self) -> String {
        let mut conditions = Vec::from_iter(&self.rule.conditions);
        conditions.sort_by_key(|condition| match condition {
            Condition::Crate(_) | Condition::Package(_) => 0,
            Condition::Upstream(_) => 2,
            _ => 1,
        });
        let overridden = self.overridden.iter().map(|name| match name {
            Some(name) => format!("despite “{name}”"),
            None => "despite its denial".to_owned(),
        });
        let parts = conditions.into_iter().map(condition_in_words);
        let limit = self.rule.needs_upstream_for_crates().then(|| "except in crates".to_owned());
        Vec::from_iter(parts.chain(limit).chain(overridden)).join(", ")
    }

    fn author(&self, now_ms: u64) -> Html {
        html! {
            @match &self.author {
                RuleAuthor::BuiltIn => span.muted { "built in" },
                RuleAuthor::Account(login, time_ms) => {
                    @if let Some(login) = login { (account(login.as_str())) " " }
                    (ago(now_ms, *time_ms))
                }
                RuleAuthor::Unknown => span.muted { "not read yet" },
            }
        }
    }
}

fn effect(rule: &Rule) -> Html {
    html! {
        @match rule.effect {
            _ if rule.watch => span.badge { "only watches" },
            Effect::Allow => span.badge.good { "allows" },
            Effect::Deny => span.badge.bad { "blocks" },
            Effect::Hide => span.badge.warn { "holds back" },
        }
    }
}

fn condition_in_words(condition: &Condition) -> String {
    match condition {
        Condition::Upstream(name) => format!("from {name}"),
        Condition::Crate(pattern) | Condition::Package(pattern) => pattern.to_string(),
        Condition::Version(range) => format!("version {range}"),
        Condition::ExactVersion(version) => format!("version {version}"),
        Condition::PythonVersion(range) => format!("version {range}"),
        Condition::VersionRange(range) => format!("version {range}"),
        Condition::YoungerThan(age_ms) => format!("versions {}", younger(*age_ms)),
        Condition::NewPackage(age_ms) => format!("packages {}", younger(*age_ms)),
        Condition::RemovedUpstream => "versions that the upstream has removed".to_owned(),
        Condition::Advisory(AdvisoryPattern::Kind(AdvisoryKind::Malicious)) => {
            "versions that an advisory reports as malware".to_owned()
        }
        Condition::Advisory(pattern) => format!("versions with the advisory “{pattern}”"),
        Condition::Severity(least) => format!("vulnerabilities rated {least} or worse"),
        Condition::LicenseOutside(allowed) => format!("licenses other than {}", allowed.join(", ")),
        Condition::InstallScripts => "versions with install scripts".to_owned(),
        Condition::ProvenanceDropped => "versions that have dropped their provenance".to_owned(),
    }
}
