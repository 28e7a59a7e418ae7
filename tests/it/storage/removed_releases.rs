//! Readers learn which rule has removed a release.

use cratekeeper_tests::{Client, FORMATS, kit_address, prerelease, sample_id, small_index};
use time::Date;

use super::calendar::Calendar;

pub(super) const RULES: &str = r#"rule = [
  { name = "nightlies", packages = ["npm:*", "pypi:*", "maven:*", "go:*", "gem:*", "file:*"], versions = "prereleases", keep = 1, unused = "7d" },
  { name = "commits", packages = ["image:*"], tags = "git-*", keep = 1, unused = "7d" },
]"#;
pub(super) const IMAGE: &str = "image:shop/api";
pub(super) const NPM: &str = "npm:@acme/kit";

/// Asks for the first release of each format in all ways.
pub(super) async fn readers_learn_the_rule(alice: &Client, removed_on: Date, advice: &str) {
    let is_explained = async |path: &str, package: &str, release: &str| {
        let answer = alice.get(path).await;
        // After a 404, `go` would ask a public proxy.
        let status = if path.starts_with("/go/") { 403 } else { 404 };
        let rule = if package == IMAGE { "commits" } else { "nightlies" };
        let message = answer.text();
        assert_eq!(answer.status, status, "{path}: {message}");
        for part in [
            format!(
                "{package} {release} was removed by the retention rule `{rule}` on {removed_on}"
            ),
            advice.to_owned(),
        ] {
            assert!(message.contains(&part), "{path}: {message}");
        }
    };

    for format in FORMATS {
        let version = prerelease(format, 1);
        let file = kit_address(format, &version);
        let others = match format {
            "npm" => vec![format!("/npm/@acme/kit/{version}")],
            "pypi" => vec![format!("{file}.metadata")],
            "maven" => vec![
                format!("{file}.sha1"),
                format!("/maven/com/acme/kit/{version}/maven-metadata.xml"),
            ],
            "go" => vec![file.replace(".mod", ".info"), file.replace(".mod", ".zip")],
            "file" => vec![file.replace("kit.bin", "SHA256SUMS")],
            _ => vec![format!("/gems/quick/Marshal.4.8/acme_kit-{version}.gemspec.rz")],
        };
        for path in others.iter().chain([&file]) {
            is_explained(path, &sample_id(format, "kit"), &version).await;
        }
    }
    for reference in ["git-1", &small_index(10).digest()] {
        is_explained(&format!("/v2/shop/api/manifests/{reference}"), IMAGE, reference).await;
        is_explained(
            &format!("/api/v1/package?id={IMAGE}&reference={reference}"),
            IMAGE,
            reference,
        )
        .await;
    }
}

pub(super) async fn hidden_packages_reveal_nothing(calendar: &Calendar) {
    let bob = calendar.publisher("bob").await;
    let files = FORMATS.map(|it| (sample_id(it, "kit"), kit_address(it, &prerelease(it, 1))));
    let manifest = (IMAGE.to_owned(), "/v2/shop/api/manifests/git-1".to_owned());
    for (package, path) in files.into_iter().chain([manifest]) {
        calendar.cluster.cli(&["limit", &package, "--to", "alice"]).ok().await;
        let answer = bob.get(&path).await;
        answer.expect_status(404);
        assert!(!answer.text().contains("rule"), "{}", answer.text());
    }
}
