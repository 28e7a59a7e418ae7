//! The page Problems: malware that someone has downloaded, and the packages whose releases in use have findings or were not checked.

use cratekeeper_api::audit_overview::{AuditOverview, PackageOverview};
use cratekeeper_domain::words::{counted, grouped};
use cratekeeper_domain::{Format, Owner, PackageId, Problem};
use maud::{Html, html};

use super::{Gaps, ProblemFilter, foreign, gaps_card, severity_badge, verdict_badge};
use crate::formats::tile;
use crate::html_size::HtmlSize;
use crate::krate::in_words;
use crate::owners::first_owners;
use crate::words::{sentence, short_release};
use crate::{Frame, Malware, Neighbors, PackageHead, StorageProblems};

/// Number of owners that a row names, and of its problems with yanks and rules.
const NAMED_MAX: usize = 2;

#[derive(Debug)]
pub struct ProblemsPage<'a> {
    pub filter: &'a ProblemFilter,
    /// The choices of the filters.
    pub teams: &'a [&'a str],
    pub formats: &'a [Format],
    pub overview: &'a AuditOverview,
    /// Those of its packages that are on this page.
    pub rows: &'a [ProblemRow],
    pub neighbors: Neighbors,
    pub malware: &'a (Vec<Malware>, Neighbors),
    /// Both are only for administrators.
    pub gaps: &'a Gaps,
    pub storage: &'a StorageProblems,
}

#[derive(Debug)]
pub struct ProblemRow {
    pub id: PackageId,
    pub package: PackageOverview,
    pub owners: Vec<Owner>,
    /// Yanked dependencies, licenses and refusals of the newest release.
    pub problems: Vec<Problem>,
}

impl ProblemsPage<'_> {
    pub fn render(&self, frame: &Frame<'_>) -> String {
        let (malware, more_malware) = self.malware;
        let of_registry = html! { (self.gaps.card()) (self.storage.cards()) };
        let content = html! {
            div.title-row { h1 { "Problems" } a.button href="/recall" { "Recall a version" } }
            p.lead {
                "Malware, vulnerabilities and other problems of the releases in use."
                @if !of_registry.is_empty() { " " a href="#registry" { "The registry itself needs attention, too." } }
            }
            div.pile.audit.start.start-problems {
                (gaps_card(&Vec::from_iter(&self.overview.gaps), None))
                @if !malware.is_empty() {
                    section.card #malware {
                        h2 { "Downloaded malware " small { "Check each computer that has it, and replace its secrets" } }
                        ul.rows { @for case in malware { (case.row()) } }
                        (more_malware.render("Previous", "Next"))
                    }
                }
                (self.packages())
                (self.neighbors.render("First packages", "More packages"))
                div.pile #registry { (of_registry) }
            }
        };
        frame.document("Problems", &content)
    }

    fn packages(&self) -> Html {
        let (overview, releases) = (self.overview, self.overview.releases);
        let unchecked = releases.not_completely_checked();
        html! {
            section.card #packages aria-label="Packages" {
                (self.filter.form(self.teams, self.formats))
                dl.counts {
                    div { dt { "releases in use" } dd { (grouped(releases.in_use)) } }
                    div { dt { "with open findings" } dd.state.bad[releases.affected > 0] { (grouped(releases.affected)) } }
                    div { dt { "not completely checked" } dd.state.warn[unchecked > 0] { (grouped(unchecked)) } }
                    div { dt { "not in use, but may still run" } dd { (grouped(releases.not_in_use)) } }
                }
                @if self.rows.is_empty() { p.nothing { "No package matches." } }
                @else { ul.findings { @for row in self.rows { (row.render()) } } }
                p.footnote {
                    @if overview.total > overview.packages.len() { "Only the first " (overview.packages.len()) " of " (overview.total) " packages are listed. " }
                    "A release is in use if it is the newest of its package, is tagged latest, is kept, or was downloaded within 30 days."
                }
            }
        }
    }
}

impl ProblemRow {
    fn render(&self) -> Html {
        let (package, releases) = (&self.package, self.package.releases);
        html! {
            li {
                (tile(self.id.format()))
                div {
                    a.name href=(self.address(&package.release)) { (foreign(self.id.name())) } " "
                    span.version { (foreign(short_release(&package.release))) } " "
                    (verdict_badge(&self.id, &package.release, package.verdict))
                    p.footnote {
                        @if !self.owners.is_empty() { span { (first_owners(&self.owners, NAMED_MAX)) } " " }
                        @if releases.affected > 0 && releases.in_use > 1 { span { (releases.affected) " of " (releases.in_use) " releases affected" } }
                    }
                }
                div { (self.details()) }
            }
        }
    }

    fn details(&self) -> Html {
        let package = &self.package;
        let if_other = |release: &str| {
            html! { @if release != package.release { a href=(self.address(release)) { (short_release(release)) } ": " } }
        };
        let more = package.vulnerabilities.saturating_sub(package.worst.len())
            + self.problems.len().saturating_sub(NAMED_MAX);
        html! {
            @for it in &package.worst {
                p {
                    (severity_badge(it.label())) " " (if_other(&it.release)) (foreign(&it.advisory))
                    span.muted { " in " (foreign(&it.component)) "." @if let Some(fix) = it.fix_bound.as_ref().or(it.fixed_in.as_ref()) { " Fixed in " (foreign(fix)) "." } }
                }
            }
            @for problem in self.problems.iter().take(NAMED_MAX) { p { (in_words(problem)) } }
            @for gap in &package.gaps { p.muted { (if_other(&gap.release)) (sentence(&gap.message)) } }
            p.footnote {
                @if more > 0 { span { (counted(more, "more problem")) } " " }
                @if package.folded > 0 { span { (package.folded) " unfixed or unimportant" } " " }
                @if package.releases.unchecked_dismissed > 0 { span { "What was not checked is dismissed" } " " }
                @if package.dismissed > 0 { span { (package.dismissed) " dismissed" } }
            }
        }
    }

    fn address(&self, release: &str) -> String {
        PackageHead::new(self.id.clone()).audit_address(Some(release))
    }
}
