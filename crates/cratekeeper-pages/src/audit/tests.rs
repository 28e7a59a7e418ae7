//! What the pages about vulnerabilities must show, and must not claim.

use cratekeeper_api::audit_overview::{AuditOverview, OverviewGap, PackageOverview, ReleaseCounts};
use cratekeeper_api::{AuditGap, AuditReport, Finding, Upgrade};

use super::*;
use crate::{Frame, Neighbors, PackageHead, RefusedForm, StorageProblems};

fn tab(audit: &AuditReport, done: &str) -> String {
    let page = AuditPage {
        head: &PackageHead::example("image:shop/api"),
        address: "/packages/image:shop/api?tab=vulnerabilities&",
        audit,
        is_itemized: false,
        rows: &audit.upgrades,
        neighbors: Neighbors::default(),
        to_dismiss: Some(""),
        done,
        refused: &RefusedForm::default(),
    };
    page.render(&Frame::EXAMPLE)
}

fn problems(overview: &AuditOverview, rows: &[ProblemRow]) -> String {
    let page = ProblemsPage {
        filter: &ProblemFilter::default(),
        teams: &[],
        formats: &[],
        overview,
        rows,
        neighbors: Neighbors::default(),
        malware: &Default::default(),
        gaps: &Gaps::default(),
        storage: &StorageProblems::default(),
    };
    page.render(&Frame::EXAMPLE)
}

#[test]
fn gaps_come_before_findings_and_reports_link_only_to_the_web() {
    let finding = Finding {
        advisory: "MAL-1".to_owned(),
        malware: true,
        url: "javascript:alert(1)".to_owned(),
        ..Finding::default()
    };
    let audit = AuditReport {
        upgrades: vec![Upgrade { findings: vec![finding], ..Upgrade::default() }],
        gaps: vec![AuditGap::default()],
        ..AuditReport::default()
    };
    let page = tab(&audit, "");
    let (_, after_gaps) = page.split_once("<h2>Not checked</h2>").expect("gaps");
    assert!(after_gaps.contains(">malware<") && after_gaps.contains("remove it"), "{page}");
    assert!(!page.contains("javascript:"), "{page}");
}

#[test]
fn a_dismissal_without_effect_is_reported_as_such() {
    let page = tab(&AuditReport::default(), "CVE-2026-0");
    assert!(page.contains("That changes nothing in this release."), "{page}");
}

#[test]
fn the_overview_links_to_an_unchecked_image_without_a_tag() {
    let digest = format!("sha256:{}", "a".repeat(64));
    let package = PackageOverview {
        package: "image:shop/api".to_owned(),
        releases: ReleaseCounts { unchecked: 1, ..ReleaseCounts::default() },
        gaps: vec![OverviewGap { message: "No list.".to_owned(), release: digest.clone() }],
        ..PackageOverview::default()
    };
    let id = PackageId::parse(&package.package).expect("an ID");
    let row = ProblemRow { id, package, owners: Vec::new(), problems: Vec::new() };
    let text = problems(&AuditOverview::default(), &[row]);
    let link = format!("/packages/image:shop/api?tab=vulnerabilities&amp;digest={digest}");
    assert!(text.contains(&link) && text.contains(">not completely checked<"), "{text}");
}

#[test]
fn a_pending_search_comes_before_the_empty_list() {
    let gaps = vec!["Malware may be missing.".to_owned()];
    let text = problems(&AuditOverview { gaps, ..AuditOverview::default() }, &[]);
    let (above, _) = text.split_once("No package matches.").expect("an empty list");
    assert!(above.contains("<h2>Not checked</h2><p>Malware may be missing."), "{text}");
}
