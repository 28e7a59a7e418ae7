//! Tests of the page Storage, and of its parts on other pages.

use cratekeeper_api::{StoreTotal, UsageDay};
use cratekeeper_domain::{Day, Pattern, RetentionRule, VersionSelection, day_of};

use super::*;
use crate::samples::login;

const GIB: u64 = 1 << 30;

fn line(name: &str, gib: u64) -> UsageLine {
    UsageLine {
        name: name.to_owned(),
        bytes: gib * GIB,
        growth_bytes: 3 << 30,
        freed_bytes: Some(GIB),
        unused_bytes: Some(2 * GIB),
        quota_bytes: Some(200 * GIB),
        team: None,
    }
}

fn rule(name: &str) -> RetentionRule {
    RetentionRule {
        name: name.to_owned(),
        packages: ["image:*", "npm:@acme/*"]
            .map(|it| Pattern::parse(it).expect("a pattern"))
            .into(),
        versions: VersionSelection::Prereleases,
        tags: vec!["git-*".to_owned()],
        untagged: true,
        keep: 20,
        unused_days: 90,
    }
}

/// Each list is as long as the handler makes it at most.
fn full_page() -> StoragePage {
    let today = day_of(Frame::EXAMPLE.now_ms);
    let days = (0..371).rev().filter(|ago| *ago <= 30 || ago % 7 == 0);
    let dated =
        days.map(|ago| UsageDay { date: Day(today - ago), bytes: u64::from(500 - ago) * GIB });
    let lines =
        |prefix: &str, count| (0..count).map(|it| line(&format!("{prefix}{it}"), 170)).collect();
    let leaving = (0..StoragePage::LEAVING_MAX).map(|number| LeavingPackage {
        id: PackageId::parse(&format!("image:platform/service-{number}")).expect("an ID"),
        releases: 10_000,
        first_day: today + 3,
        freed_bytes: GIB,
        rules: vec!["commits".to_owned()],
    });
    StoragePage {
        team: None,
        format: None,
        usage: Usage {
            known: true,
            total: line("total", 500),
            teams: lines("payments-", StoragePage::TEAMS_MAX),
            formats: Format::ALL.map(|it| line(it.word(), 70)).into(),
            mirrors: lines("mirror-", 30),
            packages: lines("maven:com.acme.platform:service-", StoragePage::PACKAGES_MAX),
            package_count: 10_000,
            days: dated.collect(),
            store: Some(StoreTotal { bytes: 400 * GIB, growth_bytes: 0, restorable_bytes: GIB }),
            notes: Vec::new(),
        },
        team_pages: Neighbors::numbered("/storage?page=", 1, 9),
        quota: None,
        leaving: LeavingPackages {
            packages: leaving.collect(),
            total: 900,
            ..LeavingPackages::default()
        },
        retention: RetentionOverview {
            has_rules: true,
            rules: (0..100).map(|number| rule(&format!("rule {number}"))).collect(),
            ..RetentionOverview::default()
        },
    }
}

fn assert_has(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "{part} in {text}");
    }
}

#[test]
fn a_large_registry_fits_on_the_page() {
    let text = full_page().render(&Frame::example_for(&login("root"), true));
    let parts = [
        "<dt>Size now</dt><dd>500 GiB</dd>",
        "<dd>+3 GiB</dd>",
        "Size over time: 136 GiB on Nov 22, 2025, and 500 GiB today.",
        "<span>600 GiB</span><span>300 GiB</span>",
        r#"class="portion quota warn""#,
        "85% of 200 GiB",
        "10,000 images, starting Nov 24, 2026. Rule: commits",
        "the largest of 10,000",
        "packages = [&quot;image:*&quot;, &quot;npm:@acme/*&quot;]",
        "keep = 20, unused = &quot;90d&quot;",
        "more lines",
    ];
    assert_has(&text, &parts);
    assert!(text.len() < 30_000, "{} bytes", text.len());
}

#[test]
fn without_rules_the_page_leads_to_the_first_one() {
    let mut page = full_page();
    page.retention = RetentionOverview::default();
    for admin in [false, true] {
        let text = page.render(&Frame::example_for(&login("alice"), admin));
        assert!(text.contains("There are no rules yet") && !text.contains("will free"));
        assert_eq!(text.contains("retention apply rules.toml --dry-run"), admin);
    }
}

#[test]
fn what_is_not_computed_yet_is_not_shown_as_nothing() {
    let mut page = full_page();
    page.usage.total.freed_bytes = None;
    page.leaving = LeavingPackages { is_computing: true, ..LeavingPackages::default() };
    assert_has(&page.render(&Frame::EXAMPLE), &["Being computed", COMPUTING]);

    page.usage = Usage::default();
    assert!(!page.render(&Frame::EXAMPLE).contains("Size now"));
}

#[test]
fn a_quota_warns_from_80_percent_and_names_the_day() {
    let quota = |used_bytes| QuotaUse { team: "web".to_owned(), used_bytes, quota_bytes: 1000 };
    let warning = |used| quota(used).warning(&Frame::EXAMPLE, true).into_string();
    assert_eq!(warning(799), "");
    assert_has(&warning(999), &["uses 99% of its quota", "An hour after 100%"]);
    assert_has(
        &warning(1000),
        &["New uploads fail", "Only administrators", "ask an administrator"],
    );

    let outlook = |growth| quota(800).outlook(growth).into_string();
    assert_has(&outlook(300), &["full in about 20 days"]);
    assert!(![-5, 0, 1].into_iter().any(|growth| outlook(growth).contains("full in")));
}
