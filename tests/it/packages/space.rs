//! Files that no package or documentation needs are deleted, and no others. The clocks of the nodes jump ahead, so that no test waits for days.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, Ordering};

use bytes::Bytes;
use cratekeeper_domain::limits::SNAPSHOT_BUILDS_MAX;
use cratekeeper_tests::lab::{DAY, HOUR};
use cratekeeper_tests::{
    Client, FORMATS, Package, S3Server, Scratch, Setup, SweptCluster, docs_archive, sample_id,
    sample_paths, serving_all_formats, wait_until,
};
use futures::future::join_all;
use reqwest::Method;
use serde_json::json;

const DOCS_PAGE: &str = "/docs/anvils/1.0.0/anvils/news.html";

async fn must_publish(client: &Client, format: &str, name: &str) {
    client.publish_sample(format, name).await.expect_success();
}

/// Removes the only version of a package.
async fn remove(admin: &Client, format: &str, name: &str) {
    let id = sample_id(format, name);
    let package = admin.get(&format!("/api/v1/package?id={id}")).await;
    let versions = &package.expect_ok(&id).json()["versions"];
    let version = versions[0]["version"].as_str().expect("a version");
    let path = format!("/api/v1/package/version?id={id}&version={version}");
    let reason = json!({"reason": "no longer needed"}).to_string();
    admin.send(Method::DELETE, &path, Some(reason.into())).await.expect_ok("a removal");
}

/// Deploys a build of a snapshot, and returns the path of its file. All builds have the same content.
async fn deploy(admin: &Client, artifact: &str, build: usize) -> String {
    let file = format!("{artifact}-1.0-20250101.120000-{build}.jar");
    let path = format!("/maven/com/acme/{artifact}/1.0-SNAPSHOT/{file}");
    let content = Bytes::from_static(b"the same classes");
    admin.send(Method::PUT, &path, Some(content)).await.expect_status(201);
    path
}

async fn document(admin: &Client, news: &str) {
    let archive = docs_archive(&[("anvils/news.html", news)]);
    admin.store_docs("anvils/1.0.0", archive).await.expect_ok("documentation");
}

async fn download(client: &Client, paths: &[String]) -> Vec<Bytes> {
    let mut contents = Vec::new();
    for path in paths {
        contents.push(client.get(path).await.expect_ok(path).body);
    }
    contents
}

/// Publishes a version of each format, documentation and a snapshot build, and returns their objects.
async fn publish_what_gets_old(registry: &SweptCluster) -> BTreeSet<String> {
    let admin = &registry.admin;
    admin.publish(&Package::new("anvils", "1.0.0")).await.expect_ok("a crate");
    document(admin, "old").await;
    deploy(admin, "nightly", 1).await;
    assert_eq!(registry.objects().len(), 2);
    for format in FORMATS {
        let before = registry.objects();
        must_publish(admin, format, "removed").await;
        assert_ne!(registry.objects(), before, "{format} stores no object");
    }
    registry.objects()
}

pub(crate) async fn only_unused_files_are_deleted(registry: &SweptCluster) {
    let admin = &registry.admin;
    let unused = publish_what_gets_old(registry).await;
    document(admin, "new").await;
    let krate = "/api/v1/crates/anvils/1.0.0/download";
    let mut needed = vec![krate.to_owned(), DOCS_PAGE.to_owned()];
    for build in 0..SNAPSHOT_BUILDS_MAX {
        needed.push(deploy(admin, "nightly", 2 + build).await);
    }
    for format in FORMATS {
        must_publish(admin, format, "kept").await;
        needed.extend(sample_paths(format, "kept"));
        remove(admin, format, "removed").await;
    }
    let yank = ["package", "yank", "pypi:acme-kept", "1.0"];
    registry.cluster.cli(&yank).ok().await;
    let (all, contents) = (registry.objects(), download(admin, &needed).await);

    registry.sweep_after(26 * HOUR).await;
    registry.sweep_after(25 * HOUR + 7 * DAY).await;
    assert_eq!(registry.objects(), all, "backups still need them");
    registry.sweep_after(26 * HOUR + 8 * DAY).await;
    let (left, named) = (registry.objects(), &all - &unused);
    assert!(left.is_superset(&named), "a file in use is deleted");
    assert_eq!(left, named, "unused files stay");
    assert_eq!(download(admin, &needed).await, contents);
}

#[tokio::test(flavor = "multi_thread")]
async fn unused_files_leave_a_directory_after_restorable_days() {
    let registry =
        SweptCluster::start(serving_all_formats(1).with_docs_host(), Scratch::new()).await;
    only_unused_files_are_deleted(&registry).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn unused_files_leave_a_bucket_after_restorable_days() {
    let scratch = Scratch::new();
    let s3 = S3Server::accepting_any_time(&scratch).await;
    let setup = serving_all_formats(1).with_docs_host().store(s3.store());
    let registry = SweptCluster::start(setup, scratch).await;
    only_unused_files_are_deleted(&registry.stored_in(s3.data())).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_publish_during_the_sweep_loses_nothing() {
    let setup = serving_all_formats(1).set("images.restorable_days", 0);
    let registry = SweptCluster::start(setup, Scratch::new()).await;
    let admin = &registry.admin;
    for build in 1..=SNAPSHOT_BUILDS_MAX {
        deploy(admin, "old", build).await;
    }
    remove(admin, "maven", "old").await;
    let unused = registry.objects();
    // The clock of the node is ahead of that of the file system.
    let arriving = registry.store().join("incoming/upload");
    std::fs::write(&arriving, "").expect("the store is writable");
    registry.sweep_after(26 * HOUR).await;
    assert!(arriving.exists(), "an upload in progress was ended");

    registry.jump(52 * HOUR);
    let is_swept = AtomicBool::new(false);
    let sweep = async {
        registry.sweep_after(52 * HOUR).await;
        is_swept.store(true, Ordering::Relaxed);
    };
    let publishers = FORMATS.map(async |format| {
        let mut published = Vec::new();
        for number in 0.. {
            let name = format!("new{number}");
            must_publish(admin, format, &name).await;
            published.extend(sample_paths(format, &name));
            if format == "maven" {
                // It has the same content as the files that are being deleted.
                published.push(deploy(admin, &name, 1).await);
            }
            if is_swept.load(Ordering::Relaxed) {
                break;
            }
        }
        published
    });
    let (published, ()) = tokio::join!(join_all(publishers), sweep);
    let left = registry.objects();
    assert!(left.is_disjoint(&unused), "unused files stay");
    for hours in [78, 104] {
        registry.sweep_after(hours * HOUR).await;
    }
    assert_eq!(registry.objects(), left);
    download(admin, &published.concat()).await;
}

/// Three nodes that keep removed files for a day.
pub(crate) fn restorable_for_a_day() -> Setup {
    serving_all_formats(3).set("images.restorable_days", 1)
}

/// A file is stored before a sweep, gets its name after it, and loses that just before the next one.
pub(crate) async fn a_late_event_counts(registry: &SweptCluster) {
    let cluster = &registry.cluster;
    must_publish(&registry.admin, "npm", "first").await;
    registry.sweep_after(26 * HOUR).await;
    let (slow, before) = ((cluster.leader().await + 1) % 3, registry.objects());
    let client = cluster.admin_at(slow);
    registry.jump(46 * HOUR);
    let node = &cluster.nodes[slow];
    node.hold_up("forward-before-call=1*pause").await;
    let sweep = async {
        wait_until("the file is stored", async || registry.objects() != before).await;
        registry.sweep_without(slow, 51 * HOUR).await;
        node.disarm().await;
    };
    tokio::join!(must_publish(&client, "npm", "late"), sweep);
    download(&client, &sample_paths("npm", "late")).await;

    let all = registry.objects();
    registry.jump(74 * HOUR);
    remove(&client, "npm", "late").await;
    registry.sweep_after(76 * HOUR).await;
    assert_eq!(registry.objects(), all, "a new backup lacks a file");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_file_that_is_named_between_two_sweeps_stays_restorable() {
    let registry = SweptCluster::start(restorable_for_a_day().faulty(), Scratch::new()).await;
    a_late_event_counts(&registry).await;
}
