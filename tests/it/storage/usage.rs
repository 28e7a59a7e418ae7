//! Usage is what the files in the store really occupy, and people see only their part of it.

use std::path::Path;

use cratekeeper_api::{NO_TEAM, Usage, UsageLine};
use cratekeeper_tests::{
    Client, Cluster, FORMATS, NpmPackage, NpmUpstream, Package, Upstream, digest_of, docs_archive,
    mirrored_crate_path, mirroring_crates, previous_release, sample_id, serving_everything,
    small_image, small_index, wait_for, wait_until,
};
use reqwest::Method;
use serde_json::json;

use super::calendar::{Calendar, WAITING_DAYS};

const UI: &str = "npm:@acme/ui";
const RULES: &str = r#"rule = [
    { name = "nightlies", packages = ["npm:*"], versions = "prereleases", keep = 1, unused = "7d" },
    { name = "commits", packages = ["image:*"], tags = "git-*", keep = 1, unused = "7d" },
]"#;

/// Waits until nothing in the answer is unknown.
async fn usage(client: &Client, query: &str) -> Usage {
    wait_for("complete usage", async || {
        let answer = client.get(&format!("/api/v1/usage?{query}")).await;
        let usage: Usage = serde_json::from_value(answer.expect_ok(query).json()).expect("usage");
        let is_pending = usage.notes.iter().any(|note| note.contains("Try again"));
        (!is_pending).then_some(usage)
    })
    .await
}

fn names(lines: &[UsageLine]) -> Vec<&str> {
    let mut names: Vec<&str> = lines.iter().map(|line| line.name.as_str()).collect();
    names.sort_unstable();
    names
}

/// Returns the size of all objects, and of all files under their checksums.
fn stored_bytes(cluster: &Cluster) -> u64 {
    let store = std::fs::read_dir(cluster.store()).expect("the store");
    let folders = store.flatten().filter(|entry| {
        let name = entry.file_name();
        name == "images" || name.len() == 2
    });
    folders.map(|entry| bytes_below(&entry.path())).sum()
}

fn bytes_below(path: &Path) -> u64 {
    match std::fs::read_dir(path) {
        Ok(entries) => entries.flatten().map(|it| bytes_below(&it.path())).sum(),
        Err(_) => path.metadata().map_or(0, |file| file.len()),
    }
}

/// Returns the bytes that are in use, and those that can be restored. Together, they must be all that the store has.
async fn equals_the_store(cluster: &Cluster, when: &str) -> (u64, u64) {
    let total = usage(&cluster.admin(), "").await.store.expect("a total");
    let bytes = total.bytes + total.restorable_bytes;
    assert_eq!(bytes, stored_bytes(cluster), "{when}");
    (total.bytes, total.restorable_bytes)
}

/// Publishes two versions in each format.
async fn publish_everything(admin: &Client) {
    for (version, seed) in [("1.0.0", 10), ("1.1.0", 20)] {
        for format in FORMATS {
            admin.must_publish(&sample_id(format, "kit"), version).await;
        }
        admin.must_publish("anvils", version).await;
        let archive = docs_archive(&[("anvils/news.html", version)]);
        admin.store_docs(&format!("anvils/{version}"), archive).await.expect_ok("documentation");
        admin.image("api").push(version, &small_index(seed)).await;
    }
}

/// Lets days pass until the sweep has deleted what usage no longer counts.
async fn sweep(calendar: &mut Calendar) {
    let total = usage(&calendar.cluster.admin(), "").await.store;
    let needed = total.expect("a total").bytes;
    assert!(needed < stored_bytes(&calendar.cluster));

    for _ in 0..5 {
        calendar.sweep_after(2).await;
        if stored_bytes(&calendar.cluster) <= needed {
            break;
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn usage_equals_the_store() {
    let (crates, npm) = (Upstream::start().await, NpmUpstream::start().await);
    let setup = mirroring_crates(1, &crates)
        .with_docs_host()
        .set("upstream.npm", npm.settings())
        .set("images.restorable_days", 0);
    let mut calendar = Calendar::start(setup).await;
    let admin = calendar.cluster.admin();

    let left_pad = NpmPackage::new("left-pad", "1.0.0");
    let mirrored = [npm.add(&left_pad), crates.add(&Package::new("cogs", "1.0.0"))];
    calendar.cluster.use_version(&left_pad).await;
    admin.get(&mirrored_crate_path("cogs", "1.0.0")).await.expect_ok("a mirrored crate");
    let mirrored_bytes: u64 = mirrored.iter().map(|it| it.len() as u64).sum();
    let is_counted = async || usage(&admin, "").await.total.bytes == mirrored_bytes;
    wait_until("the mirrors count", is_counted).await;

    publish_everything(&admin).await;
    let (all, _) = equals_the_store(&calendar.cluster, "after publishes").await;
    let first = usage(&admin, "").await;
    assert_eq!((first.total.bytes, first.total.growth_bytes), (all, all as i64));
    assert_eq!(names(&first.mirrors), ["crates-io", "npm"]);
    assert_eq!(first.formats.len(), FORMATS.len() + 2);

    // The layers count for both names, but the store has them once.
    let (image, copy) = (small_image(10), admin.image("copy"));
    for blob in &image.blobs {
        let digest = digest_of(blob);
        copy.mount(&digest, Some("api")).await.expect_status(201);
    }
    copy.push_manifest("1", &image).await.expect_status(201);
    let (with_copy, _) = equals_the_store(&calendar.cluster, "after a mount").await;
    assert_eq!(with_copy - all, image.manifest.len() as u64);
    let whole: usize = image.everything().iter().map(|it| it.len()).sum();
    let of_copy = usage(&admin, "packages=image:copy").await;
    assert_eq!(of_copy.total.bytes, whole as u64);

    for package in ["npm:@acme/kit", "maven:com.acme:kit", "anvils", "image:api"] {
        let removal = ["package", "remove", package, "1.0.0", "--message", "old"];
        calendar.cluster.cli(&removal).ok().await;
    }
    sweep(&mut calendar).await;
    equals_the_store(&calendar.cluster, "after removals and a sweep").await;

    mark_and_delete(&mut calendar).await;

    let before = usage(&admin, "").await.total.bytes;
    calendar.jump(40);
    admin.must_publish(UI, "2.0.0").await;
    let last = usage(&admin, "").await;
    let series: Vec<u64> = last.days.iter().map(|day| day.bytes).collect();
    assert_eq!(last.total.growth_bytes as u64, last.total.bytes - before);
    assert_eq!(series[0], 0);
    assert!(series.ends_with(&[before, last.total.bytes]), "{series:?}");
}

async fn mark_and_delete(calendar: &mut Calendar) {
    let admin = calendar.cluster.admin();
    for number in 1..=2 {
        admin.must_publish(UI, &format!("1.0.0-rc.{number}")).await;
        let (tag, content) = (format!("git-{number}"), small_image(30 + number));
        admin.image("shop").push(&tag, &content).await;
    }
    let (all, _) = equals_the_store(&calendar.cluster, "before the rules").await;

    calendar.apply(RULES).await;
    let freed = wait_for("the forecast for the rules", async || {
        let total = usage(&admin, "").await.total;
        total.freed_bytes.filter(|bytes| *bytes > 0)
    })
    .await;
    calendar.run_after(9).await;
    assert_eq!(equals_the_store(&calendar.cluster, "after the marks").await, (all, 0));

    calendar.run_after(WAITING_DAYS).await;
    sweep(calendar).await;
    assert_eq!(equals_the_store(&calendar.cluster, "after the deletions").await, (all - freed, 0));
    calendar.apply("rule = []").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn usage_equals_the_store_after_an_upgrade() {
    let Some(previous) = previous_release() else {
        return;
    };
    let mut cluster = serving_everything().with_docs_host().binary(previous).start().await;
    publish_everything(&cluster.admin()).await;
    let before = stored_bytes(&cluster);

    let node = &mut cluster.nodes[0];
    node.stop().await;
    node.use_binary(None);
    node.start_and_wait().await;

    assert_eq!(equals_the_store(&cluster, "after an upgrade").await, (before, 0));
}

#[tokio::test(flavor = "multi_thread")]
async fn packages_count_for_their_teams_and_only_for_those_who_may_read_them() {
    let setup = serving_everything();
    let cluster = setup.start().await;
    let admin = cluster.admin();
    let (alice, bob) = (admin.publisher("alice").await, admin.publisher("bob").await);
    let run = async |line: &str| cluster.cli(line).ok().await;
    run("team create web").await;
    run("team add web alice").await;
    run("namespace claim web-* --team web").await;
    for (client, name) in [(&alice, "web-ui"), (&alice, "secret"), (&bob, "ballast")] {
        client.must_publish(name, "1.0.0").await;
    }
    for (client, name) in [(&alice, "secret"), (&bob, "ballast")] {
        let owners = json!({"users": ["team:web"]}).to_string().into();
        let path = format!("/api/v1/crates/{name}/owners");
        client.send(Method::PUT, &path, Some(owners)).await.expect_ok("a team as an owner");
    }
    run("team remove web alice").await;
    run("team quota web 1MiB").await;
    run("limit secret --to alice").await;

    let of_web = usage(&admin, "team=web").await;
    assert_eq!(names(&of_web.packages), ["secret", "web-ui"]);
    assert_eq!(of_web.teams[0].quota_bytes, Some(1 << 20));
    let without_team = usage(&admin, "team=no+team").await;
    assert_eq!(names(&without_team.teams), [NO_TEAM]);
    assert_eq!(names(&without_team.packages), ["ballast"]);

    let (all, visible) = (usage(&alice, "").await, usage(&bob, "").await);
    let hidden = usage(&alice, "packages=secret").await.total.bytes;
    assert!(hidden > 0 && all.store.is_none());
    assert_eq!(names(&visible.packages), ["ballast", "web-ui"]);
    let sum = |lines: &[UsageLine]| lines.iter().map(|it| it.bytes).sum::<u64>();
    let today = visible.days.last().expect("today").bytes;
    let sums = [visible.total.bytes, sum(&visible.teams), sum(&visible.formats), today];
    assert_eq!(sums, [all.total.bytes - hidden; 4]);
    assert_eq!(usage(&bob, "packages=secret").await.package_count, 0);

    let printed = run("usage --team web --format crate").await;
    assert!(printed.contains("web-ui") && !printed.contains("ballast"), "{printed}");
    let as_json: Usage = serde_json::from_str(&run("usage --no-team --json").await).expect("JSON");
    assert_eq!(names(&as_json.packages), ["ballast"]);
    let refusal = cluster.cli("usage --team shop").fails().await;
    assert!(refusal.contains("there is no team `shop`"), "{refusal}");
}
