//! Says in plain words whether builds can use a version, why not, for how long, what to use instead, and whom to ask.

use cratekeeper_api::mirrored::denied_target;
use cratekeeper_domain::limits::DAY_MS;
use cratekeeper_domain::words::{counted, plural};
use cratekeeper_domain::{
    AdvisoryKind, Condition, Format, Login, PolicyVerdict, PublicAdvisory, Rule,
};
use maud::{Html, html};

use super::head::{MirroredHead, Part};
use super::{MirroredId, MirroredRow, Obstacle, version_address};
use crate::addresses::account;
use crate::krate::advisory;
use crate::moment::{minute, until};
use crate::package_list::cut;
use crate::setup::copyable;
use crate::words::{alternatives, named_rule};

/// Number of advisories, and of other rules, that the page names.
const NAMED_MAX: usize = 5;
/// Length from which on a text of the upstream or of an advisory is cut.
const TEXT_BYTES_MAX: usize = 200;
const HOUR_MS: u64 = DAY_MS / 24;

/// The reasons for the verdict on a version.
#[derive(Debug, Default)]
pub struct MirroredAnswer {
    /// True if the policy keeps clients away from the whole crate.
    pub is_private: bool,
    /// The rule that decides.
    pub rule: Option<Rule>,
    /// Names of all other rules that refuse the version.
    pub other_rules: Vec<String>,
    pub obstacle: Option<Obstacle>,
    pub problems: Vec<PublicAdvisory>,
    /// The warning of its authors.
    pub deprecation: Option<String>,
    /// True if a rule can still refuse its license, which is not known before the first download.
    pub needs_license: bool,
    /// The nearest better version, if builds cannot use this one, or if it is vulnerable.
    pub instead: Option<String>,
    /// `None` if no rule refuses the version, or if it is malware.
    pub allow_command: Option<String>,
    /// What administrators have written about whom to ask. It can be empty.
    pub contact: String,
    /// Whom to ask if there is no contact. Empty if the visitor may not know them.
    pub administrators: Vec<Login>,
    /// True if the visitor can run `allow_command`.
    pub may_allow: bool,
}

impl MirroredAnswer {
    pub(super) fn notice(&self, head: &MirroredHead, row: &MirroredRow, now_ms: u64) -> Html {
        let is_bad = row.is_malware || row.is_blocked();
        let has_warning = self.obstacle.is_some() || self.deprecation.is_some();
        let is_good = row.is_usable() && self.problems.is_empty() && !has_warning;
        html! {
            div.notice.answer.good[is_good].warn[!is_good && !is_bad].bad[is_bad] {
                p { strong { (self.headline(head, row)) } }
                @if row.is_malware { (self.about_malware(head, row)) }
                @else if self.is_private { p { "This name is private here, so no build gets it from " (head.id.upstream()) "." } }
                @else { (self.reasons(head, row, now_ms)) }
                @if let Some(obstacle) = self.obstacle.filter(|_| !is_bad) { p { (obstacle.words()) } }
                @if let Some(text) = self.deprecation.as_ref().filter(|it| !it.is_empty()) {
                    p { "Its authors have " (if row.is_yanked { "yanked" } else { "deprecated" }) " it: “" (cut(text, TEXT_BYTES_MAX)) "”" }
                }
                @if head.refused_files > 0 && !is_bad {
                    p { "A rule refuses " a href=(head.files_address()) { (head.refused_files) " of its " (head.files) " files" } ", so builds use the others." }
                }
                @if self.needs_license { p { "A rule checks its license at the first download, and can still block it then." } }
                @if let Some(version) = &self.instead {
                    p { "Use " a href=(version_address(version)) { "version " (version) } " instead." }
                } @else if !row.is_usable() && head.id.format() == Format::Image {
                    p { "A tag leads to the newest allowed image that this registry has seen with that tag." }
                } @else if !row.is_usable() && !self.is_private {
                    p { "There is no other version that new builds can use." }
                }
            }
        }
    }

    /// Returns whether downloads of the version fail whatever the rules say.
    pub(super) fn is_unavailable(&self) -> bool {
        self.obstacle.is_some_and(Obstacle::is_certain)
    }

    fn headline(&self, head: &MirroredHead, row: &MirroredRow) -> String {
        let version = &row.version;
        match &row.verdict {
            _ if row.is_malware => format!("Version {version} is malware."),
            PolicyVerdict::Hidden { .. } if keeps_working(head, row) => {
                format!("New builds avoid version {version}.")
            }
            PolicyVerdict::Hidden { until_ms: Some(_), .. } => {
                format!("Builds cannot use version {version} yet.")
            }
            PolicyVerdict::Hidden { .. } | PolicyVerdict::Denied { .. } => {
                format!("Builds cannot use version {version}.")
            }
            PolicyVerdict::Free if row.is_yanked => {
                format!("Its authors have yanked version {version}.")
            }
            PolicyVerdict::Free if self.is_unavailable() => {
                format!("Builds cannot download version {version} now.")
            }
            PolicyVerdict::Free if self.obstacle.is_some() => {
                format!("Builds may fail to get version {version}.")
            }
            PolicyVerdict::Free if self.problems.is_empty() => {
                format!("Builds can use version {version}.")
            }
            PolicyVerdict::Free => {
                let problems = counted(self.problems.len(), "known problem");
                format!("Builds can use version {version}, but it has {problems}.")
            }
        }
    }

    fn about_malware(&self, head: &MirroredHead, row: &MirroredRow) -> Html {
        let report = self.problems.iter().find(|it| it.is_malware());
        html! {
            p {
                @if let Some(report) = report { (link(report)) " reports it. " }
                @match &row.verdict {
                    PolicyVerdict::Denied { rule, .. } => { "The " (named_rule(rule)) " blocks all downloads." }
                    PolicyVerdict::Hidden { rule, .. } if !keeps_working(head, row) => { "The rule “" (rule) "” holds it back." }
                    PolicyVerdict::Hidden { .. } | PolicyVerdict::Free => { b { "No rule blocks it, so builds can still download it." } }
                }
                " " (head.malware_users(Part::Overview))
            }
            p {
                "If you have installed it, remove it, and replace all tokens and passwords on that computer."
                @if !self.contact.is_empty() { " " (self.contact) } @else if !self.may_allow { " Then tell " (self.whom()) "." }
            }
        }
    }

    fn reasons(&self, head: &MirroredHead, row: &MirroredRow, now_ms: u64) -> Html {
        let (PolicyVerdict::Hidden { rule, until_ms } | PolicyVerdict::Denied { rule, until_ms }) =
            &row.verdict
        else {
            return html! { @if row.is_yanked { p { "New builds avoid it. Lock files that contain it still work." } } };
        };
        let conditions = self.rule.iter().flat_map(|rule| &rule.conditions);
        let causes: Vec<String> =
            conditions.filter_map(|it| cause(it, row, head.id.format())).collect();
        let more = self.other_rules.len().saturating_sub(NAMED_MAX);
        // The reason for a written rule is advice for developers. That for a denial is a note about an incident.
        let explained =
            (self.rule.as_ref()).filter(|_| self.may_allow || denied_target(rule).is_none());
        html! {
            p {
                "The " (named_rule(rule)) " " (if row.is_blocked() { "blocks it" } else { "holds it back" })
                @if !causes.is_empty() { ", because " (causes.join(" and ")) }
                "."
                @if let Some(time_ms) = until_ms { " " (end(*time_ms, now_ms)) }
                @if keeps_working(head, row) { " Lock files that contain it still work." }
            }
            @if let Some(reason) = explained.and_then(|rule| rule.reason.as_ref()) { p { "The reason for this rule: “" (reason) "”" } }
            @if !self.other_rules.is_empty() {
                p {
                    "It is also refused by “" (self.other_rules[..self.other_rules.len() - more].join("”, “")) "”"
                    @if more > 0 { " and " (counted(more, "other rule")) }
                    "."
                }
            }
        }
    }

    /// Returns the card with the advisories. It is empty if it would add nothing.
    pub(super) fn problems(&self) -> Html {
        let more = self.problems.len().saturating_sub(NAMED_MAX);
        html! {
            // The notice has named the report of malware.
            @if self.problems.iter().any(|it| it.kind != AdvisoryKind::Malicious) {
                section.card.advisories {
                    h2 { "Known problems" }
                    ul {
                        @for problem in self.problems.iter().take(NAMED_MAX) {
                            li {
                                (link(problem)) " " (badge(problem))
                                @if !problem.summary.is_empty() { p { (cut(&problem.summary, TEXT_BYTES_MAX)) } }
                            }
                        }
                    }
                    @if more > 0 { p.muted { "And " (plural(more, "other advisory", "other advisories")) "." } }
                }
            }
        }
    }

    /// Returns the card that says how to get an exception. It is empty if there should be none.
    pub(super) fn exception(&self, row: &MirroredRow) -> Html {
        html! {
            @if let Some(command) = &self.allow_command {
                section.card.exception {
                    h2 { "Do you need version " (row.version) "?" }
                    @if self.may_allow { p { "You can allow it. Replace " code { "TICKET" } " with your reason." } }
                    @else if self.contact.is_empty() { p { "Ask " (self.whom()) " for an exception, and send them the address of this page." } }
                    @else { p { (self.contact) } }
                    div.command { (copyable(if self.may_allow { "Allow it" } else { "An administrator can allow it" }, command)) }
                }
            }
        }
    }

    fn whom(&self) -> Html {
        let named = self.administrators.iter();
        let named: Vec<Html> = named.map(|login| account(login.as_str())).collect();
        html! { @if named.is_empty() { "an administrator" } @else { (alternatives(&named)) } }
    }
}

/// A report without a time is not from OSV.
fn link(report: &PublicAdvisory) -> Html {
    html! {
        @if report.changed_s > 0 { a href=(report.url()) rel="nofollow noopener" { (report.id) } }
        @else { (advisory(&report.id)) }
    }
}

fn badge(report: &PublicAdvisory) -> Html {
    html! {
        @match report.kind {
            AdvisoryKind::Malicious => { span.badge.bad.malware { "malware" } }
            AdvisoryKind::Vulnerable => { span.badge.warn { "vulnerability, " (report.severity.map_or("unrated", |it| it.as_str())) } }
            kind => { span.badge { (kind.as_str()) } }
        }
    }
}

/// Returns whether a version that is held back can still be downloaded. That of a public package can only if it is already in use.
fn keeps_working(head: &MirroredHead, row: &MirroredRow) -> bool {
    matches!(row.verdict, PolicyVerdict::Hidden { .. })
        && (row.in_use || matches!(head.id, MirroredId::Crate(_)))
}

fn end(time_ms: u64, now_ms: u64) -> Html {
    html! {
        @if time_ms.saturating_sub(now_ms) < DAY_MS { "That ends " (until(now_ms, time_ms)) ", on " (minute(time_ms)) "." }
        @else { "That ends on " (minute(time_ms)) "." }
    }
}

/// Returns `None` for the conditions that only say which packages and versions a rule is about.
fn cause(condition: &Condition, row: &MirroredRow, format: Format) -> Option<String> {
    let words = match condition {
        Condition::YoungerThan(age_ms) if format == Format::Image => {
            return Some(format!(
                "it is {}, counted from its first request here",
                younger(*age_ms)
            ));
        }
        Condition::YoungerThan(age_ms) => return Some(format!("it is {}", younger(*age_ms))),
        Condition::NewPackage(age_ms) => {
            return Some(format!("the package is {}", younger(*age_ms)));
        }
        Condition::LicenseOutside(_) => match row.license.as_deref() {
            None | Some("") => "it names no license",
            Some(license) => {
                let license = cut(license, TEXT_BYTES_MAX);
                return Some(format!("its license, {license}, is not allowed"));
            }
        },
        Condition::RemovedUpstream => "the public registry has removed it",
        Condition::Advisory(_) => "an advisory reports a problem in it",
        Condition::Severity(least) => {
            return Some(format!("it has a vulnerability rated {least} or worse"));
        }
        Condition::InstallScripts => format.facts().install_scripts,
        Condition::ProvenanceDropped => "it lacks the proof of origin that earlier versions have",
        Condition::Upstream(_)
        | Condition::Crate(_)
        | Condition::Package(_)
        | Condition::Version(_)
        | Condition::PythonVersion(_)
        | Condition::VersionRange(_)
        | Condition::ExactVersion(_) => return None,
    };
    Some(words.to_owned())
}

/// Such as `less than 1 day old`.
pub(crate) fn younger(age_ms: u64) -> String {
    let units = [(DAY_MS, "day"), (HOUR_MS, "hour"), (60_000, "minute")];
    let fitting = units.into_iter().find(|(unit_ms, _)| age_ms.is_multiple_of(*unit_ms));
    let (unit_ms, unit) = fitting.unwrap_or((1000, "second"));
    format!("less than {} old", counted(age_ms / unit_ms, unit))
}

#[cfg(test)]
mod tests {
    use cratekeeper_domain::{Policy, PublicId, UpstreamName};

    use super::super::samples::{answer, denied, head, held_back, row};
    use super::*;
    use crate::Frame;

    fn notice(answer: &MirroredAnswer, row: &MirroredRow) -> String {
        let upstream = UpstreamName::parse("npm").unwrap();
        let id = PublicId::new(upstream, Format::Npm, "@types/node").unwrap();
        let head = MirroredHead { id: MirroredId::Public(id), ..head() };
        let notice = answer.notice(&head, row, Frame::EXAMPLE.now_ms);
        notice.into_string()
    }

    #[test]
    fn a_release_age_is_never_rounded() {
        assert_eq!(younger(60_000), "less than 1 minute old");
        assert_eq!(younger(36 * HOUR_MS), "less than 36 hours old");
    }

    #[test]
    fn a_waiting_period_has_a_cause_an_end_and_an_alternative() {
        let answer = MirroredAnswer {
            rule: Policy::default().rules.remove("a day old"),
            other_rules: vec!["no scripts".to_owned()],
            deprecation: Some("<script>".to_owned()),
            ..answer()
        };
        let young = row("2.0.0", held_back());
        let text = notice(&answer, &young);
        for part in [
            "Builds cannot use version 2.0.0 yet.",
            "The rule “a day old” holds it back, because it is less than 1 day old.",
            ">in 2 hours</time>, on <time",
            "It is also refused by “no scripts”.",
            "deprecated it: “&lt;script&gt;”",
            r#"Use <a href="?version=1.0.0">version 1.0.0</a> instead."#,
        ] {
            assert!(text.contains(part), "{part} in {text}");
        }
        assert!(!text.contains("Lock files"));
        let used = MirroredRow { in_use: true, ..young };
        let text = notice(&answer, &used);
        assert!(text.contains("New builds avoid") && text.contains("still work"));
    }

    #[test]
    fn malware_is_red_even_if_no_rule_blocks_it() {
        for (verdict, words) in [
            (denied("malware"), "blocks all downloads"),
            (PolicyVerdict::Free, "No rule blocks it"),
        ] {
            let malware = MirroredRow { is_malware: true, ..row("2.0.0", verdict) };
            let text = notice(&answer(), &malware);
            assert!(text.starts_with(r#"<div class="notice answer bad">"#));
            assert!(text.contains("Version 2.0.0 is malware.") && text.contains(words));
        }
    }

    #[test]
    fn the_contact_says_whom_to_ask() {
        let card = |contact: &str| {
            let answer = MirroredAnswer {
                allow_command: Some("cratekeeper policy allow".to_owned()),
                contact: contact.to_owned(),
                ..answer()
            };
            answer.exception(&row("2.0.0", held_back())).into_string()
        };
        assert!(card("").contains("Ask an administrator"));
        assert!(card("Ask #platform.").contains("<p>Ask #platform.</p>"));
    }
}
