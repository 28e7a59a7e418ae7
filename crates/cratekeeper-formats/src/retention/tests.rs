//! Examples and properties of the planner.

use std::collections::BTreeSet;

use cratekeeper_domain::{PackageId, RetentionRule, VersionSelection, start_of_day};

use super::{
    ManifestGraph, ReleaseFacts, ReleaseTag, RetentionOutcome, Unit, first_day_unused, plan,
    rules_file,
};

/// A rule for everything, with these further keys.
fn rule(name: &str, keys: &str) -> RetentionRule {
    let packages = if keys.contains("tag") {
        "'image:*'"
    } else {
        "['npm:*', 'pypi:*', 'maven:*', 'go:*', 'gem:*', 'file:*']"
    };
    let text = format!("rule = [{{ name = '{name}', packages = {packages}, {keys} }}]");
    rules_file::parse(&text).unwrap().rules.remove(0)
}

/// The words after the name are tags.
fn release(words: &str, day: u32) -> ReleaseFacts {
    let (mut names, time_ms) = (words.split(' ').map(str::to_owned), start_of_day(day));
    ReleaseFacts {
        name: names.next().unwrap(),
        published_at_ms: time_ms,
        tags: Vec::from_iter(names.map(|name| ReleaseTag { name, set_at_ms: time_ms })),
        ..ReleaseFacts::default()
    }
}

/// One release on each day, from day 1 on.
fn daily(releases: &str) -> Vec<ReleaseFacts> {
    let days = releases.split(", ").zip(1..);
    days.map(|(words, day)| release(words, day)).collect()
}

/// Returns a line for each unit.
fn described(
    id: &str,
    releases: &[ReleaseFacts],
    rules: &[RetentionRule],
    known_since: u32,
) -> String {
    let line = |unit: Unit| {
        let names: Vec<&str> = unit.releases.iter().map(|at| &*releases[*at].name).collect();
        match unit.fate {
            RetentionOutcome::Goes { day, rule } => {
                format!("{}: day {day} by {rule}\n", names.join(" "))
            }
            RetentionOutcome::Stays(reason) => format!("{}: {reason}\n", names.join(" ")),
        }
    };
    let units = plan(&PackageId::parse(id).unwrap(), releases, rules, known_since, &[]);
    units.into_iter().map(line).collect()
}

fn by_one_rule(id: &str, releases: &[ReleaseFacts], keys: &str) -> String {
    described(id, releases, &[rule("r", keys)], 0)
}

#[test]
fn a_version_goes_on_the_day_after_its_unused_days() {
    let mut versions =
        daily("1.0.0, 2.0.0-a, 2.0.0-b, 2.0.0-c, 2.0.0-d, 2.0.0-e next, 2.0.0-f, 2.0.0-g, 2.0.0-h");
    versions[2].downloaded_on = Some(40);
    versions[3].imported_on = Some(50);
    versions[4].restored_on = Some(60);
    versions[6].kept = Some("at a customer".to_owned());
    versions[8].is_withdrawn = true;
    let rules = [rule("r", "keep = 1, unused = '30d'")];
    insta::assert_snapshot!(described("npm:ui", &versions, &rules, 10), @"
    1.0.0: matches no rule
    2.0.0-a: day 41 by r
    2.0.0-b: day 71 by r
    2.0.0-c: day 81 by r
    2.0.0-d: day 91 by r
    2.0.0-e: has the tag `next`
    2.0.0-f: is kept by an owner: at a customer
    2.0.0-g: is one of the newest for the rule `r`
    2.0.0-h: is one of the newest for the rule `r`
    ");
}

#[test]
fn a_pause_adds_only_its_own_length() {
    let week = rule("r", "keep = 1, unused = '7d'");
    assert_eq!(first_day_unused(10, &week, &[2..5, 12..15, 20..21, 30..40]), 22);
}

#[test]
fn what_any_client_regards_as_the_highest_version_stays() {
    for (id, versions, highest) in [
        ("npm:ui", "10.0.0, 9.0.0, 11.0.0-a, 1.0.0", "10.0.0"),
        ("npm:ui", "2.0.0-a, 1.0.0-a, 1.0.0-b", "2.0.0-a"),
        ("pypi:kit", "1.0+cpu, 1.0, 0.9, 0.8", "1.0 1.0+cpu"),
        ("maven:com.acme:kit", "2.0-rc1, 1.9, 1.8, 1.7", "1.9 2.0-rc1"),
        ("gem:kit", "2.0-java, 1.9, 1.8, 1.7", "1.9 2.0-java"),
        (
            "go:example.com/kit",
            "v2.0.0+incompatible, v1.2.0-rc.1, v1.1.0, v1.0.0",
            "v1.1.0 v2.0.0+incompatible",
        ),
    ] {
        let text = by_one_rule(id, &daily(versions), "versions = 'all', keep = 1, unused = '90d'");
        let found = text.lines().filter_map(|it| it.strip_suffix(": is the highest version"));
        assert_eq!(found.collect::<Vec<_>>().join(" "), highest, "{text}");
    }
}

#[test]
fn spellings_go_together_and_prereleases_displace_no_release() {
    let mut versions = daily("old, 4.0, 3.0, 1.0, 1.0.0, 2.0, 5.0a1, 5.0a2");
    versions[1].is_withdrawn = true;
    versions[3].downloaded_on = Some(9);
    insta::assert_snapshot!(by_one_rule("pypi:kit", &versions, "versions = 'all', keep = 1, unused = '90d'"), @"
    old: is not a valid version
    1.0 1.0.0: day 100 by r
    2.0: is one of the newest for the rule `r`
    3.0: is the highest version
    4.0: is the highest version
    5.0a1: day 98 by r
    5.0a2: is one of the newest for the rule `r`
    ");
}

#[test]
fn plain_files_keep_the_latest_version_and_lose_those_of_any_name() {
    let versions = daily("1.10, v7, 1.9, 3f2a9c1, 2.0-rc1, 2.0-rc2, main");
    insta::assert_snapshot!(by_one_rule("file:pump", &versions, "versions = 'all', keep = 1, unused = '90d'"), @"
    2.0-rc1: day 96 by r
    2.0-rc2: is one of the newest for the rule `r`
    3f2a9c1: day 95 by r
    main: is one of the newest for the rule `r`
    1.9: day 94 by r
    1.10: day 92 by r
    v7: is the highest version
    ");
}

#[test]
fn the_highest_version_of_plain_files_is_not_found_by_text() {
    let keys = "versions = 'all', keep = 1, unused = '90d'";
    insta::assert_snapshot!(by_one_rule("file:pump", &daily("v9.1, v10, 4821907"), keys), @"
    4821907: is one of the newest for the rule `r`
    v9.1: day 92 by r
    v10: is the highest version
    ");
    insta::assert_snapshot!(by_one_rule("file:pump", &daily("f3a9c01, 3f2a9c1"), keys), @"
    3f2a9c1: is the highest version
    f3a9c01: day 92 by r
    ");
}

#[test]
fn all_rules_must_agree() {
    let both = [rule("few", "keep = 1, unused = '30d'"), rule("short", "keep = 2, unused = '7d'")];
    insta::assert_snapshot!(described("npm:ui", &daily("1.0.0-a, 1.0.0-b, 1.0.0-c"), &both, 0), @"
    1.0.0-a: day 32 by few
    1.0.0-b: is one of the newest for the rule `short`
    1.0.0-c: is the highest version
    ");
}

/// Returns the sorted names of the images that a rule removes.
fn going(images: &[ReleaseFacts], keys: &str) -> String {
    let text = by_one_rule("image:api", images, &format!("{keys}, keep = 1, unused = '90d'"));
    let mut names = Vec::from_iter(text.lines().filter_map(|it| Some(it.split_once(": day")?.0)));
    names.sort_unstable();
    names.join(" ")
}

#[test]
fn tags_like_versions_go_only_with_all_versions() {
    for (tags, by_default, with_all) in [
        ("3f2a9c1 4821907 20261230.4 2026-12-30 1.3-rc.1 vendor", "a", "a"),
        ("1.3 v1.3 V1.3 1.3-alpine 1.3.Final 15 2026.11", "", "a"),
        ("latest 1.5 v20261230", "", ""),
    ] {
        for tag in tags.split(' ') {
            let images = daily(&format!("a {tag}, b 1.4 16 2026.12 20261231.1 new"));
            assert_eq!(going(&images, "tags = '*'"), by_default, "{tag}");
            assert_eq!(going(&images, "tags = '*', versions = 'all'"), with_all, "{tag}");
        }
    }
}

#[test]
fn a_scan_of_all_images_holds_only_the_newest() {
    let scanned =
        |at| ReleaseFacts { pulled_on: Some(50), ..release(&format!("{at:x} git-{at}"), at) };
    let mut images = Vec::from_iter((0..12).map(scanned));
    images.push(release("later git-later", 60));
    assert_eq!(going(&images, "tags = 'git-*'"), "0 1 2 3 4 5 6 7 8 9 a");

    // These can all be running.
    assert_eq!(going(&images[8..], "tags = 'git-*'"), "");
    images[11].pulled_on = None;
    assert_eq!(going(&images, "tags = 'git-*'"), "b");
}

#[test]
fn a_scan_displaces_no_image() {
    let id = PackageId::parse("image:api").unwrap();
    for seed in 0..500 {
        let mut random = fastrand::Rng::with_seed(seed);
        let mut images = random_releases(&mut random, true);
        images.iter_mut().for_each(|it| it.pulled_alone_on = it.pulled_on);
        let rules = [random_rule(&mut random, true)];
        let before = removals(&plan(&id, &images, &rules, 0, &[]), images.len());

        for image in &mut images {
            (image.pulled_on, image.downloaded_on) = (Some(300), Some(300));
        }
        let after = removals(&plan(&id, &images, &rules, 0, &[]), images.len());
        for (earlier, later) in before.into_iter().zip(after) {
            let day = |removal: Option<(u32, usize)>| removal.map_or(u32::MAX, |it| it.0);
            assert!(day(earlier) <= day(later), "{seed}");
        }
    }
}

#[test]
fn only_what_no_other_manifest_needs_is_left_over() {
    let mut all =
        daily("sha256:1 git-1, two git-2, own, shared, arm git-arm, sig sha256-1.sig, sbom");
    all[0].parts = ["own", "shared", "arm"].map(str::to_owned).into();
    all[1].parts = vec!["shared".to_owned()];
    all[6].subject = Some("own".to_owned());
    all.push(release("copy sha256-1.backup", 9));

    let graph = ManifestGraph::new(&all);
    assert_eq!(graph.left_over(0, &[0].into()), BTreeSet::from([2, 5]));
    assert_eq!(graph.left_over(2, &[0, 2].into()), BTreeSet::from([6]));
    assert_eq!(graph.left_over(1, &[0, 1].into()), BTreeSet::from([3]));
}

#[test]
fn images_stay_for_their_tags_and_their_last_pulls() {
    let mut images =
        daily("a git-a, b git-b, c git-c prod, d git-d 1.10, e 1.9, f, g git-g, h git-h");
    images[0].pulled_on = Some(18);
    images[1].downloaded_on = Some(19);
    insta::assert_snapshot!(by_one_rule("image:api", &images, "tags = ['g*t-*', '*.9'], keep = 1, unused = '7d'"), @"
    g: day 15 by r
    b: day 27 by r
    h: is one of the newest for the rule `r`
    f: matches no rule
    e: matches no rule
    d: is the highest version
    c: has the tag `prod`
    a: is one of those pulled last for the rule `r`
    ");
}

#[test]
fn the_highest_chart_stays_also_with_build_metadata() {
    let charts = daily("a 2.0.0_b7, b 1.9.0_b8, c 1.9.1_b9");
    let text =
        by_one_rule("image:api", &charts, "tags = '*', versions = 'all', keep = 1, unused = '90d'");
    assert!(text.contains("a: is the highest version"), "{text}");
}

#[test]
fn parts_and_signatures_go_with_their_last_holder() {
    let mut all = daily(
        "shared, sha256:a, one git-1, two git-2, sig sha256-a.sig, sbom, arm git-arm, new git-3, far sha256-f.sig, sha256:c sha256-c.sig",
    );
    all[2].parts = vec!["shared".to_owned(), "sha256:a".to_owned()];
    all[3].parts = vec!["shared".to_owned(), "absent".to_owned()];
    all[5].subject = Some("one".to_owned());
    all[7].parts = vec!["arm".to_owned()];
    all[1].restored_on = Some(20);
    let text = by_one_rule("image:api", &all, "tags = '*', keep = 1, unused = '90d'");
    let sorted: BTreeSet<&str> = text.lines().collect();
    insta::assert_snapshot!(Vec::from_iter(sorted).join("\n"), @"
    arm: belongs to new
    far: describes a manifest that is elsewhere
    new: is one of the newest for the rule `r`
    one sha256:a sbom sig shared: day 111 by r
    sha256:c: has manifests that belong to each other
    two: day 95 by r
    ");
}

#[test]
fn a_pull_of_a_shared_part_displaces_no_running_image() {
    let mut all = daily("running git-1, shared, two git-2, three git-3");
    all[0].pulled_on = Some(5);
    all[1].pulled_on = Some(50);
    all[2].parts = vec!["shared".to_owned()];
    all[3].parts = vec!["shared".to_owned()];
    let text = by_one_rule("image:api", &all, "tags = 'git-*', keep = 1, unused = '7d'");
    assert!(text.contains("running: is one of those pulled last"), "{text}");
}

/// Manifests with random links, including circles, or versions of npm.
fn random_releases(random: &mut fastrand::Rng, is_image: bool) -> Vec<ReleaseFacts> {
    let count = random.usize(1..25);
    let mut releases = Vec::new();
    for at in 0..count {
        let other = random.usize(..=count);
        let tag = match random.u8(..12) {
            0..6 if is_image => format!(" git-{at}"),
            6 if is_image => format!(" sha256-{other}.sig{at}"),
            7 => format!(" prod{at}"),
            _ => String::new(),
        };
        let name = match random.u8(..2) {
            _ if is_image => format!("sha256:{at}"),
            0 => format!("1.{at}.0"),
            _ => format!("1.{at}.0-rc"),
        };

        let mut facts = release(&(name + &tag), random.u32(..100));
        facts.downloaded_on = random.bool().then(|| random.u32(..200));
        facts.pulled_on = facts.downloaded_on.filter(|_| random.bool());
        facts.kept = (random.u8(..20) == 0).then(String::new);
        facts.is_withdrawn = random.u8(..5) == 0;
        if is_image {
            let parts = (0..at).filter(|_| random.u8(..15) == 0);
            facts.parts = parts.map(|part| format!("sha256:{part}")).collect();
            facts.subject = (random.u8(..8) == 0).then(|| format!("sha256:{other}"));
        }
        releases.push(facts);
    }
    releases
}

fn random_rule(random: &mut fastrand::Rng, is_image: bool) -> RetentionRule {
    let keys = if is_image { "tags = 'git-*', " } else { "" };
    RetentionRule {
        versions: [VersionSelection::All, VersionSelection::Prereleases][random.usize(..2)],
        untagged: random.bool(),
        keep: random.u32(1..3),
        unused_days: random.u32(7..40),
        ..rule("r", &format!("{keys}keep = 1, unused = '7d'"))
    }
}

/// Returns for each release its day, and its place in the order of removal. Checks that it is in exactly one unit.
fn removals(units: &[Unit], count: usize) -> Vec<Option<(u32, usize)>> {
    let mut all = Vec::new();
    for unit in units {
        for at in &unit.releases {
            all.push((*at, unit.fate.day().zip(Some(all.len()))));
        }
    }
    all.sort_unstable();
    assert!(all.iter().map(|(at, _)| *at).eq(0..count));
    all.into_iter().map(|(_, removal)| removal).collect()
}

#[test]
fn nothing_goes_that_is_used_kept_or_needed() {
    let mut gone = 0;
    for seed in 0..1000 {
        let (mut random, is_image) = (fastrand::Rng::with_seed(seed), seed % 4 != 0);
        let id = PackageId::parse(if is_image { "image:api" } else { "npm:ui" }).unwrap();
        let releases = random_releases(&mut random, is_image);
        let rules = [(); 2].map(|()| random_rule(&mut random, is_image));
        let known_since = random.u32(..150);
        let found = removals(&plan(&id, &releases, &rules, known_since, &[]), releases.len());

        let unused_days = rules[0].unused_days.min(rules[1].unused_days);
        for (release, removal) in releases.iter().zip(&found) {
            let Some((day, _)) = *removal else { continue };
            gone += 1;
            assert!(day > release.used_on().max(known_since) + unused_days, "{seed}");
            assert!(release.kept.is_none(), "{seed}");
            assert!(release.tags.iter().all(|tag| !tag.name.starts_with("prod")), "{seed}");

            for (other, its_removal) in releases.iter().zip(&found) {
                let tag_start = other.name.replace(':', "-") + ".";
                let is_holder = other.parts.contains(&release.name)
                    || release.subject.as_ref() == Some(&other.name)
                    || release.tags.iter().any(|tag| tag.name.starts_with(&tag_start));
                let is_earlier = its_removal
                    .zip(*removal)
                    .is_some_and(|(its, own)| its.0 <= own.0 && its.1 < own.1);
                assert!(!is_holder || is_earlier, "{seed}");
            }
        }

        let is_usable = |at: usize| !releases[at].is_withdrawn;
        let mut usable = (0..releases.len()).filter(|at| is_usable(*at)).peekable();
        let has_none = usable.peek().is_none();
        assert!(is_image || has_none || usable.any(|at| found[at].is_none()), "{seed}");
    }
    assert!(gone > 1000, "{gone}");
}

/// A quadratic planner would need minutes for this, and a recursive one would overflow its stack.
#[test]
fn long_chains_of_indexes_can_be_planned() {
    let mut chain = Vec::from_iter((0..50_000).map(|at| release(&format!("{at} git-{at}"), 1)));
    for (at, index) in chain.iter_mut().enumerate().skip(1) {
        index.parts = vec![(at - 1).to_string()];
    }
    chain.push(release("new git-new", 2));
    let rules = [rule("r", "tags = 'git-*', keep = 1, unused = '7d'")];
    let units = plan(&PackageId::parse("image:api").unwrap(), &chain, &rules, 0, &[]);
    let going = units.iter().filter(|unit| unit.fate.day().is_some());
    assert!(going.map(|unit| unit.releases[0]).eq((0..50_000).rev()));
}
