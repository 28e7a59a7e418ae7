//! The objects of lists stay as long as their releases, in the store, in backups and in caches, and no longer.

use std::collections::BTreeSet;
use std::fs;
use std::path::PathBuf;

use cratekeeper_tests::{
    Answer, Client, Cluster, ImageContent, NpmPackage, OsvDatabase, S3Server, Scratch, Setup,
    cyclonedx, objects_in, small_image, small_index, wait_until,
};
use reqwest::Method;
use serde_json::json;

use super::Registry;
use crate::recall::recall;
use crate::storage::calendar::Calendar;

const NAME: &str = "shop/api";
const IMAGE: &str = "image:shop/api";
const APP: &str = "npm:@acme/app";
const RULES: &str = r#"rule = [{ name = "commits", packages = ["image:*"], tags = "git-*", keep = 1, unused = "7d" }]"#;
const OF_PUBLISHER: &str = "package/sbom";
const OF_WORKER: &str = "sbom/result";

type Objects = BTreeSet<PathBuf>;

/// Stores a list with one package of this name.
async fn put(client: &Client, route: &str, (id, version): (&str, &str), name: &str) {
    let path = format!("/api/v1/{route}?id={id}&version={version}");
    let list = cyclonedx(&[&format!("pkg:npm/{name}@1.0.0")]);
    client.put_json(&path, &list).await.expect_ok(&path);
}

/// Like [`put`], and returns the new objects.
async fn store(cluster: &Cluster, route: &str, release: (&str, &str), name: &str) -> Objects {
    let before = objects(cluster);
    put(&cluster.admin(), route, release, name).await;
    &objects(cluster) - &before
}

fn objects(cluster: &Cluster) -> Objects {
    objects_in(&cluster.store())
}

async fn get(client: &Client, (id, version): (&str, &str)) -> Answer {
    let path = format!("/api/v1/package/sbom?id={id}&version={version}");
    client.get(&path).await
}

async fn assert_names(client: &Client, release: (&str, &str), name: &str) {
    let text = get(client, release).await.expect_ok(release.1).text();
    assert!(text.contains(&format!("pkg:npm/{name}@")), "{text}");
}

async fn remove_manifest(admin: &Client, content: &ImageContent) {
    let path = format!("manifests/{}", content.digest());
    admin.image(NAME).delete(&path).await.expect_status(202);
}

/// Stores lists, and returns the objects of those that were replaced or removed since.
async fn store_and_discard(cluster: &Cluster, backup: &[&str]) -> Objects {
    let admin = cluster.admin();
    let (image, again, index) = (admin.image(NAME), small_image(10), small_index(20));
    image.push("again", &again).await;
    image.push("both", &index).await;
    for version in ["1.0.0", "1.1.0"] {
        let package = NpmPackage::new("@acme/app", version);
        admin.publish(&package).await.expect_ok(APP);
    }

    let mut unused = store(cluster, OF_PUBLISHER, (APP, "1.0.0"), "removed").await;
    unused.extend(store(cluster, OF_PUBLISHER, (APP, "1.1.0"), "replaced").await);
    unused.extend(store(cluster, OF_PUBLISHER, (IMAGE, "again"), "again").await);
    unused.extend(store(cluster, OF_WORKER, (IMAGE, &again.digest()), "scanned").await);
    let shared = store(cluster, OF_PUBLISHER, (IMAGE, "both"), "shared").await;
    assert_eq!((unused.len(), shared.len()), (4, 1));
    cluster.cli(backup).ok().await;

    store(cluster, OF_PUBLISHER, (APP, "1.1.0"), "current").await;
    let (path, reason) =
        (format!("/api/v1/package/version?id={APP}&version=1.0.0"), json!({"reason": "a mistake"}));
    admin.send(Method::DELETE, &path, Some(reason.to_string().into())).await.expect_ok(&path);
    // The other platform still needs the shared object.
    for content in [&index, &index.parts[0], &again] {
        remove_manifest(&admin, content).await;
    }

    // The old object can be deleted at any time, so the same list needs a new one.
    image.push("again", &again).await;
    get(&admin, (IMAGE, "again")).await.expect_status(404);
    let new = store(cluster, OF_PUBLISHER, (IMAGE, "again"), "again").await;
    let lost = new.first().expect("a new object");

    // A repeated upload stores nothing, except to repair the object.
    fs::remove_file(cluster.store().join("images").join(lost)).expect("it is writable");
    let repaired = store(cluster, OF_PUBLISHER, (IMAGE, "again"), "again").await;
    assert_eq!(repaired, new);
    unused
}

/// Lets a rule mark two images, although the worker pulls them, and restores one. Returns the list of the other.
async fn mark_and_delete(calendar: &mut Calendar) -> Objects {
    let admin = calendar.cluster.admin();
    let mut lists = Vec::new();
    for number in 1..=3 {
        let tag = format!("git-{number}");
        admin.image(NAME).push(&tag, &small_image(number)).await;
        lists.push(store(&calendar.cluster, OF_PUBLISHER, (IMAGE, &tag), &tag).await);
    }
    calendar.apply(RULES).await;
    admin.create_account("lister", "publisher").await;
    let token = json!({"name": "worker", "scopes": ["sbom", "read"]});
    let worker = admin.with_token(&admin.create_token("lister", &token).await.1);
    let alice = calendar.publisher("alice").await;

    calendar.pass_days(4).await;
    worker.image(NAME).assert_has("git-1", &small_image(1)).await;
    worker.image(NAME).assert_has("git-3", &small_image(3)).await;
    alice.image(NAME).assert_has("git-3", &small_image(3)).await;
    let users = recall(&admin, &format!("{IMAGE}@git-3")).await.to_string();
    assert!(users.contains("alice") && !users.contains("lister"), "{users}");
    calendar.run_after(4).await;
    assert_eq!(calendar.marked(IMAGE).await.len(), 2);

    for _ in 0..2 {
        calendar.sweep_after(2).await;
    }
    let left = objects(&calendar.cluster);
    assert!(lists.iter().all(|it| it.is_subset(&left)), "a marked image has lost its list");
    calendar.cluster.cli(&["package", "restore", IMAGE, "git-2"]).ok().await;
    calendar.run_after(5).await;
    assert_eq!(calendar.versions(IMAGE).await, ["again", "git-2", "git-3"]);

    calendar.apply("rule = []").await;
    lists.swap_remove(0)
}

async fn assert_all_lists(admin: &Client) {
    let platform = small_index(20).parts[1].digest();
    assert_names(admin, (APP, "1.1.0"), "current").await;
    assert_names(admin, (IMAGE, &platform), "shared").await;
    for tag in ["again", "git-2", "git-3"] {
        assert_names(admin, (IMAGE, tag), tag).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn sweep_and_backups_keep_exactly_the_lists_in_use() {
    let osv = OsvDatabase::start().await;
    // The sweep deletes as early as it can.
    let setup = Setup::nodes(1).set("images.restorable_days", 0);
    let mut calendar = Calendar::start(setup.set("policy.osv", osv.url())).await;
    let scratch = calendar.cluster.scratch.path().to_owned();
    let places = ["continued", "new"].map(|name| scratch.join(name).display().to_string());
    let create = |place| ["backup", "create", "--check-tarballs", "all", "--to", place];

    let mut unused = store_and_discard(&calendar.cluster, &create(&places[0])).await;
    unused.extend(mark_and_delete(&mut calendar).await);
    for _ in 0..5 {
        if !objects(&calendar.cluster).is_disjoint(&unused) {
            calendar.sweep_after(2).await;
        }
    }
    let cluster = &mut calendar.cluster;
    assert!(objects(cluster).is_disjoint(&unused), "unused lists stay");
    assert_all_lists(&cluster.admin()).await;
    cluster.assert_explained().await;

    let config = cluster.nodes[0].config().display().to_string();
    for place in &places {
        cluster.cli(&create(place)).ok().await;
        let verify = ["backup", "verify", "--tarballs", "--config", &config, place];
        cluster.cli(&verify).ok().await;
    }
    assert!(objects_in(&scratch.join("new/packages")).is_disjoint(&unused));

    cluster.nodes[0].stop().await;
    cluster.nodes[0].verify_derived_data("rows of lists").await;
    let restored = cluster.lose_and_restore(&places[0]).await;
    assert!(!restored.contains("missing"), "{restored}");
    assert!(objects(cluster).is_disjoint(&unused), "unused lists return");
    cluster.nodes[0].start_and_wait().await;
    assert_all_lists(&cluster.admin()).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn replaced_and_removed_lists_leave_the_disk_cache() {
    let scratch = Scratch::new();
    let s3 = S3Server::start(&scratch).await;
    let registry = Registry::start_with(Setup::nodes(1).store(s3.store())).await;
    let (admin, content) = (registry.cluster.admin(), small_image(1));
    let is_cached = |checksum: &str| {
        let cached = registry.cluster.nodes[0].cached_copies();
        cached.iter().any(|(known, _)| known == checksum)
    };
    let store_and_read = async |name: &str| {
        put(&admin, OF_PUBLISHER, (IMAGE, "1"), name).await;
        let history = admin.history().await;
        let last = history.iter().rfind(|it| it["type"] == "sbom_stored");
        let checksum = last.and_then(|it| it["content"]["checksum"].as_str()).expect("an event");
        wait_until("the list is cached", async || {
            assert_names(&admin, (IMAGE, "1"), name).await;
            is_cached(checksum)
        })
        .await;
        checksum.to_owned()
    };

    registry.push(NAME, "1", &content).await;
    let (first, second) = (store_and_read("first").await, store_and_read("second").await);
    wait_until("the replaced list is purged", async || !is_cached(&first)).await;
    assert!(is_cached(&second));

    remove_manifest(&admin, &content).await;
    wait_until("the removed list is purged", async || !is_cached(&second)).await;
}
