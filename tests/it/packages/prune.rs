//! `cratekeeper package prune` removes only what no one needs, in all formats.

use std::fmt::Write;
use std::fs;
use std::path::PathBuf;
use std::sync::LazyLock;

use cratekeeper_tests::{
    Cli, Cluster, FORMATS, NpmPackage, Outcome, Setup, kit_address, objects_in, prerelease,
    sample_id, small_image, wait_until,
};
use reqwest::Method;
use serde_json::{Value, json};
use time::{Date, OffsetDateTime};

const IMAGE: &str = "image:platform/api";
const OLD_IMAGES: &str = "image:* --unpulled 2d --force";
/// The time to which the clocks jump. No test runs until the end of this day.
static LATER: LazyLock<OffsetDateTime> = LazyLock::new(|| {
    let midnight = OffsetDateTime::now_utc().date().midnight();
    midnight.assume_utc() + time::Duration::days(6) + time::Duration::HOUR
});

/// Nodes for which days can pass.
struct Registry {
    cluster: Cluster,
}

impl Registry {
    async fn start(nodes: usize) -> Registry {
        Registry::start_with(Setup::nodes(nodes)).await
    }

    async fn start_with(nodes: Setup) -> Registry {
        let formats = [&FORMATS[..], &["image"]].concat();
        let cluster = nodes.set("packages.formats", formats).with_clocks().start().await;
        let image = cluster.admin().image("platform/api");
        for (tag, content) in [("v1", 10), ("v2", 20)] {
            image.push(tag, &small_image(content)).await;
        }
        Registry { cluster }
    }

    fn record_of(&self, day: Date) -> PathBuf {
        let records = self.cluster.scratch.path().join("tarballs/downloads");
        fs::create_dir_all(&records).expect("it is writable");
        records.join(format!("{:02}", day.to_julian_day() % 90))
    }

    /// Stops the nodes, and leaves the records of five days without downloads, except for these lines on the last day.
    fn pass_days(&mut self, lines: &str) {
        for node in &mut self.cluster.nodes {
            node.kill();
        }
        for days_ago in 0..5 {
            let time = *LATER - time::Duration::days(days_ago);
            let (day, ms) = (time.date(), (time.unix_timestamp() - 1) * 1000);
            let downloads = if days_ago == 0 { lines } else { "" };
            let text = format!("{day} 1={ms} 2={ms} 3={ms}{downloads}");
            let record = zstd::encode_all(text.as_bytes(), 1).expect("it is compressed");
            fs::write(self.record_of(day), record).expect("it is writable");
        }
        self.jump_to(*LATER);
    }

    fn jump_to(&self, time: OffsetDateTime) {
        self.cluster.jump((time - OffsetDateTime::now_utc()).whole_seconds() + 1);
    }

    async fn start_again(&mut self) {
        for node in &mut self.cluster.nodes {
            node.start();
        }
        for node in &mut self.cluster.nodes {
            node.wait_ready().await;
        }
    }

    /// Lets days pass, and waits until all nodes know that no download of the last ones is missing.
    async fn days_later(&mut self, lines: &str) {
        self.pass_days(lines);
        self.start_again().await;
        self.wait_for_records().await;
    }

    async fn wait_for_records(&self) {
        for place in 0..self.cluster.nodes.len() {
            let what = format!("node {place} knows all downloads");
            wait_until(&what, async || {
                self.package(place, IMAGE).await["downloads"]["complete_since"].is_string()
            })
            .await;
        }
    }

    async fn package(&self, place: usize, id: &str) -> Value {
        let path = format!("/api/v1/package?id={id}");
        let node = self.cluster.admin_at(place);
        node.get(&path).await.expect_ok(id).json()
    }

    /// Returns the versions that are not removed, in the order of their texts.
    async fn versions(&self, id: &str) -> Vec<String> {
        let package = self.package(0, id).await;
        let all = package["versions"].as_array().expect("versions").iter();
        let left = all.filter(|it| it["state"] != "removed");
        let text = |it: &Value| it["version"].as_str().expect("a version").to_owned();
        let mut versions: Vec<String> = left.map(text).collect();
        versions.sort();
        versions
    }

    async fn tags(&self) -> Vec<String> {
        let image = self.cluster.admin_at(0).image("platform/api");
        image.tags(None).await
    }

    /// Runs the command through the first node.
    async fn prune_as(&self, token: &str, line: &str) -> Outcome {
        let token_file = self.cluster.scratch.path().join("token-for-prune");
        fs::write(&token_file, token).expect("it is writable");
        Cli::new(&format!("package prune {line}"))
            .args(["--server", &self.cluster.nodes[0].url(), "--token-file"])
            .arg(token_file)
            .run()
            .await
    }

    async fn prune(&self, line: &str) -> Outcome {
        let outcome = self.prune_as(&self.cluster.admin_token, line).await;
        assert!(outcome.success, "{line}: {}", outcome.stderr);
        outcome
    }

    async fn assert_fails(&self, line: &str, part: &str) -> Outcome {
        let outcome = self.prune_as(&self.cluster.admin_token, line).await;
        let Outcome { stdout, stderr, .. } = &outcome;
        assert!(!outcome.success, "{line}: {stdout}");
        assert!(stderr.contains(part), "{line}: no `{part}` in {stderr}");
        outcome
    }
}

/// Returns versions that must stay although they are old.
pub(crate) fn finals(format: &str) -> [&'static str; 2] {
    match format {
        "pypi" => ["1.0.0", "1.0.0.post1"],
        "maven" => ["1.0.0", "1.1-rc1"],
        "go" => ["v1.0.0", "v1.1.0-rc.1"],
        _ => ["0.1.0", "1.0.0"],
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn prune_spares_final_and_used_versions() {
    let mut registry = Registry::start(1).await;
    let admin = registry.cluster.admin();
    let publish = async |format: &str, name: &str, version: &str| {
        admin.must_publish(&sample_id(format, name), version.trim_start_matches('v')).await;
    };
    // The first build of this snapshot is the oldest of all.
    publish("maven", "kit", &prerelease("maven", 5)).await;
    for format in FORMATS {
        publish(format, "other", &prerelease(format, 1)).await;
        for version in finals(format) {
            publish(format, "kit", version).await;
        }
        for number in 1..=4 {
            publish(format, "kit", &prerelease(format, number)).await;
        }
    }
    let (tag, tagged) = ("/npm/-/package/@acme%2fkit/dist-tags/next", "2.0.0-rc.3");
    admin.put_json(tag, &json!(tagged)).await.expect_ok("a tag");
    registry.days_later("").await;

    for format in FORMATS {
        let [unused, used, older, newest, fresh] = [1, 2, 3, 4, 5].map(|it| prerelease(format, it));
        publish(format, "kit", &fresh).await;
        admin.get(&kit_address(format, &used)).await.expect_ok(&used);
        let (kit, pattern) = (sample_id(format, "kit"), sample_id(format, "k*"));
        let before = registry.versions(&kit).await;
        let plan = format!("{pattern} --unpulled 2d --dry-run");
        let planned = registry.prune(&plan).await.stdout;
        for reason in ["stays: was downloaded on", "of 7 versions would be removed"] {
            assert!(planned.contains(reason), "{planned}");
        }
        let is_fresh = |row: &str| row.contains(&fresh) && row.contains("stays");
        assert!(planned.lines().any(is_fresh), "{planned}");
        // No one knows what was downloaded a month ago.
        registry.prune(&format!("{pattern} --unpulled 30d")).await;
        assert_eq!(registry.versions(&kit).await, before);

        let rule = format!("{pattern} --keep 2 --unpulled 2d --output json");
        let pruned = registry.prune(&rule).await;
        assert_eq!(pruned.stderr, "", "one node needs no wait");
        let mut gone = vec![older, unused.clone()];
        gone.retain(|version| version != tagged);
        let removed = gone.iter().map(|it| json!({"package": kit, "version": it}));
        let answer: Value = serde_json::from_str(&pruned.stdout).expect("JSON");
        assert_eq!(answer["removed"], removed.collect::<Value>(), "{answer:#}");
        let left = registry.versions(&kit).await;
        assert_eq!(left.len() + gone.len(), before.len());
        assert!([used, newest, fresh].iter().all(|it| left.contains(it)));
        assert!(admin.get(&kit_address(format, &unused)).await.status >= 400);
        assert_eq!(registry.versions(&sample_id(format, "other")).await, [unused]);
    }
    assert_eq!(registry.tags().await, ["v1", "v2"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn prune_spares_what_clients_only_check_and_the_last_usable_version() {
    let mut registry = Registry::start(1).await;
    let admin = registry.cluster.admin();
    let [maven, pypi, gem] = ["maven", "pypi", "gem"].map(|format| sample_id(format, "kit"));
    let snapshots = [1, 2, 3, 4].map(|number| prerelease("maven", number));
    for version in &snapshots {
        admin.must_publish(&maven, version).await;
    }
    for version in ["1.0", "2.0rc1", "2.0rc2"] {
        admin.must_publish(&pypi, version).await;
    }
    for version in ["1.0", "2.0.rc1", "2.0.rc2", "2.0.rc3"] {
        admin.must_publish(&gem, version).await;
    }
    for version in ["1.0", "2.0.rc3"] {
        let path = format!("/api/v1/package/version?id={gem}&version={version}");
        let yanked = Some(json!({"yanked": true}).to_string().into());
        admin.send(Method::PATCH, &path, yanked).await.expect_ok("a yank");
    }
    registry.days_later("").await;

    let [listed, checked, hashed, _] = &snapshots;
    for (method, path) in [
        (Method::GET, format!("/maven/com/acme/kit/{listed}/maven-metadata.xml")),
        (Method::HEAD, kit_address("maven", checked)),
        (Method::GET, kit_address("maven", hashed) + ".sha1"),
        (Method::GET, kit_address("pypi", "2.0rc1") + ".metadata"),
    ] {
        admin.send(method, &path, None).await.expect_ok(&path);
    }
    registry.prune("maven:* --keep 0 --unpulled 2d --force").await;
    assert_eq!(registry.versions(&maven).await, snapshots[..3]);
    assert_eq!(registry.package(0, &maven).await["downloads"]["days"], json!([]));
    registry.prune("pypi:Acme_Kit --unpulled 2d").await;
    assert_eq!(registry.versions(&pypi).await, ["1.0", "2.0rc1"]);

    registry.prune("gem:* --unpulled 2d").await;
    assert_eq!(registry.versions(&gem).await, ["1.0", "2.0.rc2", "2.0.rc3"]);
    registry.prune("gem:* --keep 0 --unpulled 2d --force").await;
    assert_eq!(registry.versions(&gem).await, ["1.0"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn prune_trusts_only_the_days_after_an_upgrade() {
    // At this level, nodes record only downloads, and not the other uses.
    let Some(setup) = Setup::nodes(1).at_old_level(12) else { return };
    let mut registry = Registry::start_with(setup).await;
    let (admin, kit) = (registry.cluster.admin(), sample_id("maven", "kit"));
    admin.must_publish(&kit, "1-SNAPSHOT").await;

    registry.cluster.nodes[0].use_this_release();
    registry.days_later("").await;
    let rule = "maven:* --keep 0 --unpulled 2d --force";
    registry.prune(rule).await;
    assert_eq!(registry.versions(&kit).await, ["1-SNAPSHOT"]);

    let next_day = *LATER + time::Duration::DAY;
    registry.cluster.nodes[0].kill();
    registry.jump_to(next_day);
    registry.start_again().await;
    registry.wait_for_records().await;
    let planned_later = registry.prune(rule).await.stdout;
    let reason = format!("stays: downloads before {} are not known", next_day.date());
    assert!(planned_later.contains(&reason), "{planned_later}");
}

#[tokio::test(flavor = "multi_thread")]
async fn only_administrators_prune_versions_that_have_not_changed() {
    let registry = Registry::start(1).await;
    let (admin, kit) = (registry.cluster.admin(), sample_id("maven", "kit"));
    let alice = admin.publisher_of_everything("alice").await;
    alice.must_publish(&kit, "1-SNAPSHOT").await;
    let refused = registry.prune_as(alice.token(), "maven:* --keep 0").await;
    assert!(!refused.success && refused.stdout.is_empty());
    assert!(refused.stderr.contains("only administrators"));
    let dry_run = "maven:* --keep 0 --force --dry-run";
    let planned = registry.prune_as(alice.token(), dry_run).await;
    assert!(planned.success && planned.stdout.contains("1 of 1 versions"));
    let with_tags = "maven:* --keep 0 --tags git-*";
    registry.assert_fails(with_tags, "only for images").await;

    let seen = registry.package(0, &kit).await["position"].clone();
    alice.must_publish(&kit, "1-SNAPSHOT").await;
    let path = format!("/api/v1/package/version?id={kit}&version=1-SNAPSHOT&position={seen}");
    let reason = Some(json!({"reason": "old"}).to_string().into());
    admin.send(Method::DELETE, &path, reason).await.expect_status(412);
    assert_eq!(registry.versions(&kit).await, ["1-SNAPSHOT"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn prune_spares_what_another_node_has_just_served() {
    let mut registry = Registry::start(3).await;
    let (admin, kit) = (registry.cluster.admin(), sample_id("gem", "kit"));
    for version in ["1.0.rc1", "1.0.rc2"] {
        admin.must_publish(&kit, version).await;
    }
    registry.days_later("").await;

    let other = registry.cluster.admin_at(1);
    let image = other.image("platform/api");
    image.get("manifests/v1").await.expect_ok("a pull");
    registry.prune(OLD_IMAGES).await;
    assert_eq!(registry.tags().await, ["v1"]);
    let file = kit_address("gem", "1.0.rc1");
    other.get(&file).await.expect_ok("a download");
    registry.prune("gem:* --keep 0 --unpulled 2d --force").await;
    assert_eq!(registry.versions(&kit).await, ["1.0.rc1"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn prune_removes_nothing_unpulled_while_a_node_is_down() {
    let mut registry = Registry::start(3).await;
    registry.days_later("").await;
    let follower = 1 + usize::from(registry.cluster.leader().await == 1);
    registry.cluster.nodes[follower].kill();
    let line = format!("{OLD_IMAGES} --wait 5");
    let failed = registry.assert_fails(&line, "(no answer) within 5 s").await;
    let announced = "waiting up to 5 s for the last downloads of node";
    assert!(failed.stderr.contains(announced), "{}", failed.stderr);
    assert_eq!(registry.tags().await, ["v1", "v2"]);

    // This rule does not depend on pulls.
    registry.prune("image:* --keep 1").await;
    assert_eq!(registry.tags().await, ["v2"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn prune_spares_what_rules_spare_unless_it_is_forced() {
    let mut registry = Registry::start(1).await;
    let admin = registry.cluster.admin();
    for (name, version, needs) in [
        ("base", "2.0.0-rc.1", json!({})),
        ("base", "2.0.0-rc.2", json!({})),
        ("base", "2.0.0", json!({})),
        ("ui", "1.0.0-rc.1", json!({"@acme/base": "2.0.0-rc.2"})),
        ("ui", "1.0.0", json!({"@acme/base": "2.0.0-rc.1"})),
    ] {
        let package =
            NpmPackage::new(&format!("@acme/{name}"), version).field("dependencies", needs);
        admin.publish(&package).await.expect_ok(name);
    }
    let image = admin.image("platform/api");
    for (tag, content) in [("latest", 30), ("git-1", 40), ("prod", 40), ("git-2", 50)] {
        image.push(tag, &small_image(content)).await;
    }
    for force in ["", "--force"] {
        let planned =
            registry.prune(format!("{IMAGE} --keep 3 --dry-run {force}").trim()).await.stdout;
        let is_spared = |row: &str| row.contains(" v2 ") && row.contains("stays");
        assert!(planned.lines().any(is_spared), "`latest` has displaced it: {planned}");
    }
    registry.days_later("").await;
    image.push("prod", &small_image(60)).await;

    let (versions, images) = ("npm:@acme/* --unpulled 2d", "image:* --unpulled 2d");
    let printed = registry.prune(versions).await.stdout + &registry.prune(images).await.stdout;
    for reason in
        ["is needed by npm:@acme/ui 1.0.0", "has the tag `latest`", "is the highest version"]
    {
        assert!(printed.contains(&format!("stays: {reason} (see --force)")), "{printed}");
    }
    assert_eq!(registry.versions("npm:@acme/base").await, ["2.0.0", "2.0.0-rc.1"]);
    assert_eq!(registry.tags().await, ["git-1", "latest", "prod", "v2"]);

    for line in [versions, images] {
        registry.prune(&format!("{line} --force")).await;
    }
    assert_eq!(registry.versions("npm:@acme/base").await, ["2.0.0"]);
    assert_eq!(registry.tags().await, ["prod"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn there_is_no_plan_while_dependencies_cannot_be_read() {
    let registry = Registry::start(1).await;
    let (admin, kit) = (registry.cluster.admin(), sample_id("maven", "kit"));
    for version in ["1-SNAPSHOT", "2.0"] {
        admin.must_publish(&kit, version).await;
    }
    let store = registry.cluster.store();
    for object in objects_in(&store) {
        fs::remove_file(store.join("images").join(object)).expect("it is writable");
    }

    let path = format!("/api/v1/package/prune-plan?id={kit}");
    admin.get(&path).await.expect_status(503);
    admin.get(&format!("{path}&force=true")).await.expect_ok("a forced plan");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_busy_day_loses_no_pull_and_does_not_stop_prune() {
    let mut registry = Registry::start(1).await;
    let mut lines = format!("\nanvils 1.0.0=1/0\n{IMAGE} {}=7/0", small_image(10).digest());
    lines.push_str("\nimage:zoo");
    for number in 0..60_000 {
        write!(lines, " sha256:{number:064}=1/0").expect("it is a text");
    }
    registry.days_later(&lines).await;
    registry.prune(OLD_IMAGES).await;
    assert_eq!(registry.tags().await, ["v1"]);
}
