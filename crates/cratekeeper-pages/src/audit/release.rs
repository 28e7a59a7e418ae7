//! The tab "Vulnerabilities" of a package: what to upgrade in a release, what was not checked, and the form to dismiss.

use cratekeeper_api::{AuditReport, Upgrade};
use cratekeeper_domain::limits::REASON_CHARS_MAX;
use maud::{Html, html};

use super::{foreign, gaps_card, severity_badge};
use crate::addresses::encode_value;
use crate::changes::notice;
use crate::krate::table;
use crate::package::PackageTab;
use crate::refused_form::form_name;
use crate::words::sentence;
use crate::{Frame, Neighbors, PackageHead, RefusedForm};

/// Number of advisories that a row names.
const ADVISORIES_NAMED_MAX: usize = 2;

#[derive(Debug)]
pub struct AuditPage<'a> {
    pub head: &'a PackageHead,
    /// Address of the tab for this release. It ends with `?` or `&`.
    pub address: &'a str,
    /// It must include the folded findings.
    pub audit: &'a AuditReport,
    /// True if each finding has a row, instead of each upgrade.
    pub is_itemized: bool,
    pub rows: &'a [Upgrade],
    pub neighbors: Neighbors,
    /// The advisory with which the form begins. `None` if the visitor may not dismiss.
    pub to_dismiss: Option<&'a str>,
    /// The advisory that the visitor has just dismissed.
    pub done: &'a str,
    pub refused: &'a RefusedForm,
}

impl AuditPage<'_> {
    pub fn render(&self, frame: &Frame<'_>) -> String {
        let audit = self.audit;
        let fixable: usize = audit.upgrades.iter().map(|it| it.findings.len()).sum();
        let findings = fixable + audit.folded.len() + audit.dismissed.len();
        let gaps = audit.gaps.iter().map(|gap| &gap.text);
        let terms = audit.gaps_dismissal.as_ref().map(|it| it.terms());
        let body = html! {
            @if !self.done.is_empty() { (self.outcome()) }
            div.pile.audit {
                section.card {
                    div.heading {
                        h2 { (sentence(&audit.summary)) }
                        @if audit.has_sbom { a.button href={ (self.address) "as=cyclonedx" } rel="nofollow" { "Download the SBOM" } }
                    }
                    @if let Some(folded) = &audit.folded_summary { p { (sentence(folded)) } }
                    @for note in &audit.notes { p.footnote { (sentence(note)) } }
                    @if let (None, Some(digest)) = (self.head.version(), &audit.release) { p.footnote { code { (digest) } } }
                }
                (gaps_card(&Vec::from_iter(gaps), terms.as_deref()))
                @if findings > 0 { (self.table(findings)) (self.neighbors.render("First rows", "More rows")) }
                @if let Some(advisory) = self.to_dismiss.filter(|_| findings + audit.gaps.len() > 0) { (self.form(advisory)) }
            }
        };
        self.head.document(frame, PackageTab::Vulnerabilities, &body)
    }

    fn table(&self, findings: usize) -> Html {
        let (address, current) = (self.address, |is_open: bool| is_open.then_some("true"));
        let rows = html! { @for row in self.rows { (self.row(row)) } };
        html! {
            section.card.sheet {
                div.toolbar {
                    nav aria-label="Findings" {
                        a href=(address) aria-current=[current(!self.is_itemized)] { "Upgrades " span.count { (self.audit.upgrades.len()) } }
                        a href={ (address) "show=all" } aria-current=[current(self.is_itemized)] { "All findings " span.count { (findings) } }
                    }
                }
                @if self.rows.is_empty() { p.nothing { "There is nothing to upgrade." } }
                @else { (table("Packages", &["Package", "Severity", "Has", "Fixed in", "Advisories"], &rows)) }
            }
        }
    }

    fn row(&self, upgrade: &Upgrade) -> Html {
        let (package, (severity, fix)) = (&upgrade.package, upgrade.verdict());
        let more = upgrade.findings.len().saturating_sub(ADVISORIES_NAMED_MAX);
        let earlier = (self.audit.upgrades.iter()).take_while(|it| it.package != *package);
        let skip: usize = earlier.map(|it| it.findings.len()).sum();
        html! {
            tr {
                th scope="row" { (foreign(&package.name)) " " span.version { (package.kind) } @if let Some(owner) = &package.part_of { " " small { "in " (foreign(owner)) } } }
                td { (severity_badge(severity)) }
                td data-column="Has" { (foreign(&package.version)) }
                td data-column=[upgrade.fixed_in.as_ref().map(|_| "Fixed in")] { strong { (foreign(fix)) } }
                td.wide {
                    @for finding in upgrade.findings.iter().take(ADVISORIES_NAMED_MAX) {
                        p {
                            a href=[finding.url.starts_with("https://").then_some(&finding.url)] rel="nofollow noopener" { (foreign(&finding.advisory)) }
                            " " span.muted { (foreign(&finding.remark())) } " "
                            @if self.is_itemized && self.to_dismiss.is_some() && finding.dismissal.is_none() {
                                a.muted href={ (self.address) "dismiss=" (encode_value(&finding.advisory)) "#dismiss" } { "Dismiss" }
                            }
                        }
                    }
                    @if more > 0 { p { a href={ (self.address) "show=all&skip=" (skip) } { (more) " more" } } }
                }
            }
        }
    }

    fn form(&self, advisory: &str) -> Html {
        let typed = |field| self.refused.typed("dismiss", field);
        html! {
            section.card #dismiss {
                h2 { "Dismiss a finding" }
                p.footnote { "A dismissed finding no longer fails audits of this package. To accept everything that was not checked, enter " code { "unchecked" } " as the advisory. Only administrators can dismiss malware and refusals." }
                (self.refused.reason("dismiss"))
                form.line method="post" action=(self.address) {
                    (form_name("dismiss"))
                    label { "Advisory" input name="advisory" value=(typed("advisory").unwrap_or(advisory)) required placeholder="CVE-2026-1234" autocomplete="off" spellcheck="false"; }
                    label { "Reason" input name="reason" value=[typed("reason")] required maxlength=(REASON_CHARS_MAX) autocomplete="off"; }
                    label { "Days" input name="days" type="number" min="1" max="365" value=(typed("days").unwrap_or("30")) required; }
                    button { "Dismiss" }
                }
            }
        }
    }

    /// Reports what the form has done. A mistyped ID must not look like a success.
    fn outcome(&self) -> Html {
        let of_findings = self.audit.dismissed.iter().flat_map(|it| &it.dismissal);
        let mut applied = of_findings.chain(&self.audit.gaps_dismissal);
        let has_effect = applied.any(|it| it.advisory.eq_ignore_ascii_case(self.done));
        let message = html! { strong { (foreign(self.done)) " is dismissed." } @if !has_effect { " That changes nothing in this release." } };
        let undo = html! { (form_name("end")) button name="advisory" value=(self.done) { "Undo" } };
        notice(&message, Some(&undo))
    }
}
