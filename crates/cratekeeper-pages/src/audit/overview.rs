//! `/vulnerabilities`: the packages whose releases in use have findings, or were not checked.

use cratekeeper_api::audit_overview::{AuditOverview, PackageOverview};
use cratekeeper_domain::PackageId;
use maud::{Markup, html};

use super::{foreign, gaps_card, severity_badge};
use crate::krate::table;
use crate::words::{number, sentence, short_release};
use crate::{Frame, Neighbors, PackageHead};

#[derive(Debug)]
pub struct AuditOverviewPage<'a> {
    /// Without one, the page is about all packages that the visitor can read.
    pub team: Option<&'a str>,
    pub overview: &'a AuditOverview,
    /// Those of its packages that are on this page.
    pub packages: &'a [PackageOverview],
    pub neighbors: Neighbors,
}

impl AuditOverviewPage<'_> {
    pub fn render(&self, frame: &Frame<'_>) -> String {
        let (overview, releases) = (self.overview, self.overview.releases);
        let unchecked = releases.unchecked + releases.unchecked_dismissed;
        let of_team = self.team.map(|team| format!(" of team {team}"));
        let title = format!("Vulnerabilities{}", of_team.unwrap_or_default());
        let rows = html! { @for package in self.packages { (row(package)) } };
        let content = html! {
            div.title-row { h1 { (title) } a.button href="/recall" { "Recall a version" } }
            p.lead { "A release is in use if it is the newest of its package, or was downloaded within 30 days." }
            div.pile.audit {
                (gaps_card(&Vec::from_iter(&overview.gaps), None))
                dl.card.counts {
                    div { dt { "Releases in use" } dd { (number(releases.in_use as u64)) } }
                    div { dt { "With vulnerabilities to fix" } dd.state.bad[releases.affected > 0] { (number(releases.affected as u64)) } }
                    div { dt { "Not completely checked" } dd.state.warn[unchecked > 0] { (number(unchecked as u64)) } }
                    div { dt { "Not in use, but may still run" } dd { (number(releases.not_in_use as u64)) } }
                }
                @if !self.packages.is_empty() { section.card.sheet { (table("Packages", &["Package", "Severity", "Findings", "Details"], &rows)) } }
                (self.neighbors.render("First packages", "More packages"))
                @if overview.total > overview.packages.len() { p.footnote { "Only the first " (overview.packages.len()) " of " (overview.total) " packages are listed." } }
            }
        };
        frame.document(&title, &content)
    }
}

fn row(package: &PackageOverview) -> Markup {
    let (releases, worst) = (package.releases, package.worst.first());
    let head = PackageId::parse(&package.package).map(PackageHead::new);
    let address = |release: Option<&str>| Some(head.as_ref().ok()?.audit_address(release));
    let link =
        |release: &str| html! { a href=[address(Some(release))] { (short_release(release)) } ": " };
    html! {
        tr {
            th scope="row" {
                a.name href=[address(worst.map(|it| it.release.as_str()))] { (foreign(&package.package)) }
                @if releases.affected > 0 { small { (releases.affected) " of " (releases.in_use) " in use affected" } }
            }
            td {
                @if let Some(finding) = worst { (severity_badge(&finding.severity)) " " }
                @if releases.unchecked + releases.unchecked_dismissed > 0 { span.badge.warn { "not checked" } }
            }
            td {
                @if worst.is_some() { (package.vulnerabilities) " to fix " }
                @if package.folded > 0 { small { (package.folded) " unfixed or unimportant " } }
                @if package.dismissed > 0 { small { (package.dismissed) " dismissed" } }
            }
            td.wide {
                @for it in &package.worst {
                    p { (link(&it.release)) (foreign(&it.advisory)) span.muted { " in " (foreign(&it.component)) @if let Some(fix) = &it.fixed_in { ", fixed in " (foreign(fix)) } } }
                }
                @for gap in &package.gaps { p { (link(&gap.release)) span.muted { (sentence(&gap.message)) } } }
            }
        }
    }
}
