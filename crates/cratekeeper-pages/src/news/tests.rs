//! Tests with the kinds of changelogs that people write.

use std::time::{Duration, Instant};

use super::*;
use crate::random_texts::random_texts;

fn find(path: &str, text: &str, version: &str, since: Option<&str>) -> Option<News> {
    let changelog = Changelog { path: path.to_owned(), content: text.as_bytes().to_vec() };
    let id = PackageId::parse("npm:kit").expect("an ID");
    let scope = NewsScope {
        version: version.to_owned(),
        since: since.map(str::to_owned),
        url: Some(VersionUrl::of_package(&id, version)),
    };
    News::find(&[changelog], &scope)
}

fn of(path: &str, text: &str) -> News {
    find(path, text, "1.2.3", None).unwrap_or_else(|| panic!("no news in {text}"))
}

#[test]
fn every_common_style_of_heading_is_understood() {
    for heading in [
        "## [V] - 2020-01-01\n\n### Added",
        "## vV",
        "# [V](https://git.example.com/compare/v0.0.1...vV) (2020-01-01)\n\n\n### Features",
        "### [V](https://git.example.com/V) (2020-01-01)\n\n### Bug Fixes",
        "<a name=\"V\"></a>\n## @acme/kit@V",
        "Version V (May 1, 2020)\n-----------\n\nReleased 2020-05-01\n\nFixes\n~~~~~",
        "=======\nV\n=======",
        "V / 2020-01-01\n==================",
        "V / 2020-01-01",
        "=== V / 2020-01-01\n\n* Bug fixes:",
        "2020.01.01, Version V",
        "**V**",
    ] {
        let sections = ["1.2.30", "1.2.3-beta", "11.2.3", "1.2.3", "1.2.2"].map(|version| {
            let entry = if version == "1.2.3" { "Right" } else { "Wrong" };
            let title = heading.replace("Version", "version").replace('V', version);
            format!("{title}\n\n  * {entry} one\n\n")
        });
        let text = format!("\u{feff}{}", sections.concat()).replace('\n', "\r\n");
        for path in ["CHANGELOG.md", "CHANGES"] {
            let news = of(path, &text);
            let line = news.headline().map(|it| it.trim_start_matches("Fixed: "));
            assert_eq!(line, Some("Right one"), "{heading}");
            assert!(!news.html.contains("Wrong"), "{heading}: {}", news.html);
        }
    }
}

#[test]
fn spellings_of_a_version_are_equal() {
    for (heading, version, is_found) in [
        ("1.2", "1.2.0", true),
        ("1.2.0", "v1.2.0", true),
        ("1.2.0-rc.1", "1.2.0rc1", true),
        ("1.2.0", "1.2.0+linux", true),
        ("1.2.0 beta 1", "1.2.0", false),
        ("1.20", "1.2.0", false),
        ("Migrating from 1.2.0", "1.2.0", false),
        ("1.3.0\n```\n# 1.2.0\n```", "1.2.0", false),
    ] {
        let found = find("NEWS.md", &format!("## {heading}\n- News"), version, None);
        assert_eq!(found.is_some(), is_found, "{heading}");
    }
    assert!(find("NEWS.md", "## 1.0\n### Added\n## 0.9\n- Old", "1.0", None).is_none());
}

#[test]
fn the_first_line_is_plain_and_says_something() {
    let long = "word ".repeat(100);
    for (entry, expected) in [
        ("- 1a2b3c4: Add **Toast**\n  and `Tab` (#12), closes #3", "Add Toast and Tab"),
        ("- [#1](a) [`1a2b3c4`](b) Thanks [@ana](c)! - Faster", "Faster"),
        ("- [Fix][a] \u{202e}it ([#2][a])\n\n[a]: https://a.example", "Fix it"),
        ("- HTTP/2 is the default", "HTTP/2 is the default"),
        (&long, &format!("{}…", long[..115].trim())),
    ] {
        let news = of("CHANGELOG.md", &format!("## 1.2.3\n\n### Patch\n\n{entry}"));
        assert_eq!(news.headline(), Some(expected));
    }
    let fixed = of("NEWS.md", "## 1.2.3\n### Bug fixes\n- Crash on start");
    assert_eq!(fixed.headline(), Some("Fixed: Crash on start"));
    let one_line = of("NEWS", "1.2.3: Fix a crash on start\n1.2.2: Add a new thing");
    assert_eq!(one_line.headline(), Some("Fix a crash on start"));
}

#[test]
fn other_markup_keeps_its_characters_and_links() {
    let text =
        "1.2.3\n-----\n- ``Vec<T>``, __init__, <b>, :issue:`7`, `docs <https://a.example/b_c>`_";
    let html = of("CHANGES.rst", text).html;
    let expected =
        r#"<code>Vec&lt;T&gt;</code>, __init__, &lt;b&gt;, #7, <a href="https://a.example/b_c""#;
    assert!(html.contains(expected), "{html}");
}

#[test]
fn a_comparison_has_all_versions_after_the_older_one() {
    let text = "## 3.0\n- Three\n## [2.0] - May\n- Two\n## 1.5\n- Half\n## 1.0\n- One\n";
    let since = |since| find("NEWS.md", text, "2.0", Some(since)).expect("news").html;
    let html = since("1.0");
    assert!(html.contains("2.0 - May</h3>") && html.contains("Half"), "{html}");
    assert!(!html.contains("One") && !html.contains("Three"), "{html}");
    assert!(!since("0.1").contains("Half"));
}

#[test]
fn the_card_is_safe_and_small_for_any_changelog() {
    let id = PackageId::parse("npm:kit").expect("an ID");
    let linked =
        format!("{}\n\n[a]: https://a.example/{}", "- [a] b\n".repeat(99), "c".repeat(1_500));
    for entries in [
        "- <script>alert(1)</script> [a](javascript:alert(1)) & more\n".repeat(5_000),
        format!("Many {}", "&\"".repeat(100_000)),
        linked,
    ] {
        let news = of("CHANGELOG.md", &format!("## 1.2.3\n{}", entries.replace("- <", "- a <")));
        let text = card(&id, "1.2.3", Some("1.2.2"), Some(&news)).into_string();
        assert!(text.len() < 4_000, "{} bytes", text.len());
        assert!(!text.contains("<script") && !text.contains("javascript:"));
        assert!(text.contains("More in the changelog") && text.contains("Compare with 1.2.2"));
    }
    assert_eq!(card(&id, "1.2.3", None, None).into_string(), "");
}

#[test]
fn any_text_has_small_news_or_none() {
    let parts = [
        "\n", "\n", "\n\n", " ", "  ", "\t", "## ", "1.2.3", "1.2", "v", ".", "- ", "---", "```",
        "`", "``", ":pr:", "_", "<", ">", "[", "]", "]: ", "(", " (", ")", "#1", "word", "beta",
    ];
    for (place, text) in random_texts(&parts).take(3_000).enumerate() {
        let heading = ["", "## 1.2.3\n", "1.2.3 "][place % 3];
        let path = ["NEWS.md", "NEWS"][place % 2];
        let since = (place % 5 == 0).then_some("1.2");
        if let Some(news) = find(path, &format!("{heading}{text}"), "1.2.3", since) {
            let line = news.headline().unwrap_or_default();
            assert!(line.chars().count() <= 120 && !line.contains(['\n', '\u{202e}']), "{text:?}");
            assert!(news.html.len() <= ON_COMPARISON.1, "{text:?}");
        }
    }
}

/// Each takes a fraction of a second. Quadratic work would take minutes.
#[test]
fn repetitive_changelogs_are_read_quickly() {
    let digits = format!("{}\n", "1-".repeat(249));
    for part in [
        &digits, "## 1.5\n", "### a\n", "1.5\n", "[a]: b\n", "- [a]\n", "`", ":a", "- a (#1)", "[",
        "```\n",
    ] {
        let text = format!("1.2.3\n{}\n1.0\n", part.repeat(250_000 / part.len()));
        let began = Instant::now();
        find("NEWS", &text, "1.2.3", Some("1.0"));
        assert!(began.elapsed() < Duration::from_secs(20), "{part}");
    }
}
