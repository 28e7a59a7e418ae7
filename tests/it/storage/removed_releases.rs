//! What release 0.5.0 has hidden survives an upgrade, and is seen by recalls and backups. Readers learn which rule has removed a release.

use cratekeeper_tests::{
    Client, FORMATS, ImageContent, Setup, kit_address, older_release, path_text, prerelease,
    sample_id, small_image, small_index,
};
use reqwest::Method;
use time::{Date, Duration};

use super::calendar::Calendar;
use crate::previous_release::LEVEL_OF_0_5_0;
use crate::recall::withdrawal::withdraw;

pub(super) const RULES: &str = r#"rule = [
  { name = "nightlies", packages = ["npm:*", "pypi:*", "maven:*", "go:*", "gem:*", "file:*"], versions = "prereleases", keep = 1, unused = "7d" },
  { name = "commits", packages = ["image:*"], tags = "git-*", keep = 1, unused = "7d" },
]"#;
pub(super) const IMAGE: &str = "image:shop/api";
pub(super) const NPM: &str = "npm:@acme/kit";

#[tokio::test(flavor = "multi_thread")]
async fn what_release_0_5_0_has_hidden_is_planned_like_marked_versions() {
    let Some((mut calendar, alice)) = with_data_of_0_5_0().await else {
        return;
    };
    let hidden_on = calendar.today();
    let node = &mut calendar.cluster.nodes[0];
    node.stop().await;
    node.use_binary(None);
    node.set("cluster.feature_level_max", LEVEL_OF_0_5_0);
    node.start_and_wait().await;

    // Release 0.5.0 would delete them by now.
    calendar.sweep_after(7).await;
    calendar.sweep_after(2).await;
    readers_learn_the_rule(&alice, hidden_on, "cratekeeper package restore").await;
    recalls_withdraw_removed_releases(&calendar).await;
    a_deprecation_includes_removed_versions(&alice).await;
    let backup = calendar.cluster.scratch.path().join("backup");
    let created = calendar.cluster.cli("backup create --to").arg(&backup).ok().await;
    assert!(created.contains(" 0 missing"), "{created}");

    let node = &mut calendar.cluster.nodes[0];
    node.stop().await;
    node.verify_derived_data("a rebuild").await;
    node.unset("cluster.feature_level_max");
    node.start_and_wait().await;
    calendar.run_after(1).await;
    only_what_no_one_has_asked_for_is_deleted(&calendar, hidden_on).await;
    calendar.cluster.assert_explained().await;

    calendar.cluster.nodes[0].stop().await;
    calendar.cluster.nodes[0].verify_derived_data("a rebuild").await;
    owners_restore_below_the_level(&mut calendar, path_text(&backup)).await;
}

/// The first releases of the packages `old` have expired. Of the others, the first two are hidden, and some third ones are restored.
async fn with_data_of_0_5_0() -> Option<(Calendar, Client)> {
    // The sweep deletes as early as it can.
    let setup =
        Setup::nodes(1).set("images.restorable_days", 0).set("node.drain_linger_seconds", 0);
    let mut calendar = Calendar::start(setup.binary(&older_release("0.5.0")?)).await;
    let alice = calendar.publisher("alice").await;
    for number in 1..=2 {
        alice.must_publish("npm:@acme/old", &format!("2.0.0-rc.{number}")).await;
        alice.image("shop/old").push(&format!("git-{number}"), &small_image(number)).await;
    }
    calendar.apply(RULES).await;
    calendar.run_after(9).await;

    publish_all(&alice).await;
    calendar.run_after(9).await;
    for (package, release) in [(IMAGE, "git-3"), (NPM, "2.0.0-rc.3")] {
        calendar.cluster.cli(&["package", "restore", package, release]).ok().await;
    }
    Some((calendar, alice))
}

async fn only_what_no_one_has_asked_for_is_deleted(calendar: &Calendar, hidden_on: Date) {
    let (cluster, admin) = (&calendar.cluster, calendar.cluster.admin());
    for format in FORMATS {
        admin.get(&kit_address(format, &prerelease(format, 1))).await.expect_ok(format);
        let refusal = admin.get(&kit_address(format, &prerelease(format, 2))).await.text();
        assert!(refusal.contains("can no longer be restored"), "{format}: {refusal}");
    }
    assert_eq!(calendar.versions(NPM).await, ["1.0.0", "2.0.0-rc.1", "2.0.0-rc.3", "2.0.0-rc.4"]);
    assert_eq!(
        calendar.versions(IMAGE).await,
        ["git-1", "git-1-again", "git-3", "git-3-again", "git-4"]
    );
    withdrawals_are_back(calendar).await;

    let history = cluster.cli("package history").arg(NPM).ok().await;
    assert!(
        history.contains(&format!("deletion on {}", hidden_on + Duration::days(8))),
        "{history}"
    );
    for (package, release) in [("npm:@acme/old", "2.0.0-rc.1"), ("image:shop/old", "git-1")] {
        let refusal = cluster.cli(&["package", "restore", package, release]).fails().await;
        assert!(
            refusal.contains(&format!("on {}, and can no", hidden_on - Duration::days(9))),
            "{refusal}"
        );
    }
}

fn signature(of: &ImageContent) -> ImageContent {
    ImageContent::about(of, "application/vnd.cncf.notary.signature", b"signed")
}

/// The rules leave only the last prerelease of each package, and the last image.
async fn publish_all(alice: &Client) {
    for format in FORMATS {
        alice.must_publish(&sample_id(format, "kit"), "1.0.0").await;
        for number in 1..=4 {
            let version = prerelease(format, number);
            alice.must_publish(&sample_id(format, "kit"), version.trim_start_matches('v')).await;
        }
    }
    let image = alice.image("shop/api");
    for number in 1..=3 {
        let index = small_index(number * 10);
        let tags = format!("git-{number}?tag=git-{number}-again");
        image.push(&tags, &index).await;
        let signed = signature(&index);
        image.push(&signed.digest(), &signed).await;
    }
    image.push("git-4", &small_image(40)).await;
}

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

async fn recalls_withdraw_removed_releases(calendar: &Calendar) {
    let admin = calendar.cluster.admin();
    let digest = small_index(10).digest();
    for (action, package, typed, release, state) in [
        ("yank", NPM, "2.0.0-rc.1", "2.0.0-rc.1", "yanked"),
        ("block", IMAGE, "git-1", &digest, "blocked"),
    ] {
        assert_eq!(withdraw(&admin, action, &[(package, release)]).await, ["changed"]);

        let path = format!("/api/v1/recall?version={package}@{typed}");
        let recall = admin.get(&path).await.expect_ok(&path).json();
        let mut releases = recall["releases"].as_array().expect("a list").iter();
        let found = releases.find(|it| it["version"] == typed);
        assert!(found.is_some_and(|it| it["restorable"] == true && it[state] == true), "{recall}");
    }
}

async fn a_deprecation_includes_removed_versions(alice: &Client) {
    let (path, version) = ("/npm/@acme%2fkit", "2.0.0-rc.2");
    let writable = format!("{path}?write=true");
    let read = async |command: &str| {
        let headers = [("npm-command", command)];
        let answer = alice.try_send(Method::GET, &writable, None, &headers).await;
        answer.expect("an answer").expect_ok(&writable).json()
    };
    assert!(read("unpublish").await["versions"][version].is_null());

    let mut document = read("deprecate").await;
    assert_eq!(document["versions"][version]["version"], version);
    document["versions"][version]["deprecated"] = "use 3".into();
    alice.put_json(path, &document).await.expect_ok("a warning");
    let changed = read("deprecate").await;
    assert_eq!(changed["versions"][version]["deprecated"], "use 3");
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

async fn owners_restore_below_the_level(calendar: &mut Calendar, backup: &str) {
    let cluster = &mut calendar.cluster;
    cluster.nodes[0].set("cluster.feature_level_max", LEVEL_OF_0_5_0);
    cluster.lose_and_restore(backup).await;
    cluster.nodes[0].start_and_wait().await;

    let admin = cluster.admin();
    for format in FORMATS {
        let version = prerelease(format, 1);
        cluster.cli(&["package", "restore", &sample_id(format, "kit"), &version]).ok().await;
        admin.get(&kit_address(format, &version)).await.expect_ok(format);
    }
    cluster.cli(&["package", "restore", IMAGE, "git-1"]).ok().await;
    withdrawals_are_back(calendar).await;
}

async fn withdrawals_are_back(calendar: &Calendar) {
    let (cluster, admin) = (&calendar.cluster, calendar.cluster.admin());
    let shown = cluster.cli(&["package", "show", NPM, "2.0.0-rc.1"]).ok().await;
    assert!(shown.contains("yanked, SEC-77"), "{shown}");

    let image = admin.image("shop/api");
    image.get("manifests/git-1").await.expect_status(403);
    assert_eq!(withdraw(&admin, "unblock", &[(IMAGE, "git-1")]).await, ["changed"]);
    image.assert_has("git-1", &small_index(10)).await;
    let signed = signature(&small_index(10));
    image.assert_has(&signed.digest(), &signed).await;
}
